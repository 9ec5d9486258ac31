//! Bounded model checking: explores every interleaving of a scenario's operations, messages, timeouts and crashes.
//!
//! ```text
//! ABD, 6 operations            → no violation in all 76,912 states
//! ABD without write-back       → a shortest counterexample, as a scenario that `anachron run` replays
//! ```
//!
//! The scenario supplies the nodes, their clock offsets, the strategy and each client's sequence of operations. Its timing and
//! faults are ignored: [`Settings`] bounds the faults instead. A script also supplies its promotions, timeouts and restarts.

mod checker;
mod invariants;
mod schedule;
mod scope;
mod script;
mod simplify;
mod trace;

use std::fmt::Write as _;

use anachron_explore::{Bounds, Call, Input, Nodes, Plan, Search, Setup};
pub use anachron_explore::{Clocks, Outcome, PathStep, Progress, Report, Violation};
use anachron_node::{Answer, Request, RequestId};
use anachron_scenario::{NodeChoice, Scenario, Variant};
use anachron_sim::Workload;
use anachron_sorted::SortedSet;
use anachron_strategies::mode::{Consistency, Level, Mode, options};
use anachron_strategies::obligations::{includes_obligations, script_expects_obligation};
use anachron_strategies::{StrategyEntry, mode};
use anachron_trace::Event;
use anachron_vocabulary::{ClientId, NodeId, Operation, OperatorCommand, Reply, Value};
use checker::IncrementalChecker;
use invariants::InvariantScope;
use schedule::{Path, schedule_path};
use script::ScriptModel;
pub use script::ScriptScope;
use simplify::simplify_scenario;
use trace::PathTracer;

use crate::check::Limits;
use crate::run::check_options;
use crate::shrink::Failure;
use crate::{Experiment, ExperimentError};

/// The number of states after which a search with delayed syncs stops, unless crashes are allowed.
const DELAYED_SYNC_STATES: usize = 50_000;

/// The bounds and options of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // independent switches
pub struct Settings {
    /// The maximum number of timers that fire, across all nodes. With `None`, the search uses a bound of 0,
    /// and is repeated with 1 if an operation completes on no path.
    pub timeouts: Option<u8>,
    /// The maximum number of crashes.
    pub crashes: u8,
    /// The clock model. `None` selects the one that the strategy assumes.
    pub clocks: Option<Clocks>,
    /// Whether each link delivers messages in the order sent.
    pub links_keep_order: bool,
    /// Whether to ignore invariant violations and stop only at an anomaly that clients observe. A panic is still reported.
    pub only_clients: bool,
    /// Whether to disable both state-space reductions: discarding messages that have no effect, and sleep sets.
    pub keeps_spent: bool,
    /// Whether to disable sleep sets only.
    pub takes_all_steps: bool,
    /// The checker's limits when it replays a counterexample.
    pub limits: Limits,
}

/// The state from which a search starts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Start {
    /// All nodes have just booted.
    Boot,
    /// The nodes have elected a leader without faults.
    Elected,
}

/// The reason why a search has no result.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExploreError {
    /// The variant cannot be run.
    #[error(transparent)]
    Experiment(ExperimentError),
    /// The named client has a random workload instead of a fixed list of operations.
    #[error("model checking requires a fixed list of operations, but client {0} has a random workload")]
    Drawn(String),
    /// The named client runs transactions.
    #[error("model checking does not support transactions, which client {0} uses")]
    Interactive(String),
    /// The named strategy cannot be stepped one node at a time.
    #[error("strategy `{0}` does not support model checking")]
    NoNodes(String),
    /// A script has something that the search cannot follow.
    #[error("model checking does not support {what}")]
    Step {
        /// The index of the line, if it is one step.
        line: Option<usize>,
        /// A noun phrase for it.
        what: String,
    },
    /// The search was to start from an elected cluster, but there is none.
    #[error(
        "the nodes do not elect a single leader without a violation, so the search cannot start after an election"
    )]
    NoLeader,
    /// The search finished, but an operation completed on no path, so the absence of violations proves little.
    ///
    /// The usual cause is that [`Settings::timeouts`] is too low for the nodes to elect a leader.
    #[non_exhaustive]
    #[error(
        "an operation completes in no interleaving with the number of timeouts limited to {timeouts}, so it was not checked"
    )]
    Vacuous {
        /// The number of client operations in the scenario.
        operations: usize,
        /// The bound on timeouts that was used.
        timeouts: u8,
        /// The clock model that was used.
        clocks: Clocks,
        /// The statistics of the search.
        report: Box<Report>,
    },
}

/// The result of a search.
#[derive(Clone, PartialEq, Debug)]
pub struct Exploration {
    /// The number of client operations in the scenario.
    pub operations: usize,
    /// The bound on timeouts that was used.
    pub timeouts: u8,
    /// The clock model that was used.
    pub clocks: Clocks,
    /// The outcome and statistics.
    pub report: Report,
    /// A description of each step of the counterexample. Empty if there is no counterexample.
    pub steps: Vec<String>,
    /// The counterexample as a scenario with one variant, if the simulator can replay these exact steps.
    pub story: Option<Scenario>,
    /// How the scenario in [`story`](Self::story) fails, if there is one.
    pub failure: Option<Failure>,
    /// The events of the counterexample, from which a script can be written. Those of a script's first election are left out.
    pub events: Vec<Event>,
}

/// What a search did and did not cover.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Scope {
    /// The operations that complete on no path, such as `A's write 1`, according to the last exhaustive search.
    pub incomplete: Vec<String>,
    /// The scenario's settings that had no effect.
    pub ignored: Vec<&'static str>,
    /// The nodes' clock offsets in each search, in nanoseconds. A counterexample has the last ones.
    pub clock_offsets: Vec<Vec<i64>>,
    /// What the steps have allowed, if the scenario is a script.
    pub script: Option<ScriptScope>,
    /// The indices of the calls in `incomplete`.
    incomplete_calls: Vec<usize>,
    invariants: InvariantScope,
}

impl Scope {
    /// Returns sentences that name the invariants which a search with invariants has not checked, or not on every path.
    pub fn unchecked_invariants(&self) -> Vec<String> {
        self.invariants.describe()
    }
}

/// One operation of a client.
#[derive(Clone)]
struct ClientCall {
    /// The client in the search.
    client: usize,
    /// The client in the scenario, which differs if that abandons the operation.
    owner: usize,
    request: Request,
    nodes: Vec<NodeId>,
}

impl ClientCall {
    /// Describes the operation, such as `write 1`.
    fn describe(&self) -> String {
        let operation = &self.request.operation;
        format!("{}{}", operation.name(), operation.format_arguments(Value::to_string))
    }

    /// Describes the operation with its client, such as `A's write 1`.
    fn label(&self, scenario: &Scenario) -> String {
        format!("{}'s {}", scenario.clients[self.owner].name, self.describe())
    }
}

/// Model-checks one variant of a scenario.
///
/// `strategies` is [`built_in_strategies`](anachron_strategies::built_in_strategies) or a custom table. `should_continue` is called
/// periodically, and stops the search by returning `false`. A result of [`Outcome::Sound`] implies that
/// every operation completed on some path.
///
/// # Errors
/// Fails if the variant cannot be run or its workload is unsupported, and with [`ExploreError::Vacuous`] if
/// an operation cannot complete within the bounds.
pub fn explore(
    strategies: &'static [StrategyEntry],
    scenario: &Scenario,
    variant: &Variant,
    settings: Settings,
    should_continue: &mut dyn FnMut(Progress) -> bool,
) -> Result<Exploration, ExploreError> {
    let (exploration, scope) =
        explore_with_scope(strategies, scenario, variant, (settings, Start::Boot), should_continue)?;
    if exploration.report.outcome != Outcome::Sound
        || exploration.report.answered && scope.incomplete.is_empty()
    {
        return Ok(exploration);
    }
    let Exploration { operations, timeouts, clocks, report, .. } = exploration;
    Err(ExploreError::Vacuous { operations, timeouts, clocks, report: Box::new(report) })
}

/// Like [`explore`], but describes what the search left out instead of failing with [`ExploreError::Vacuous`].
///
/// # Errors
/// Fails if the variant cannot be run or its workload is unsupported.
pub fn explore_with_scope(
    strategies: &'static [StrategyEntry],
    scenario: &Scenario,
    variant: &Variant,
    (settings, start): (Settings, Start),
    should_continue: &mut dyn FnMut(Progress) -> bool,
) -> Result<(Exploration, Scope), ExploreError> {
    let explorer = Explorer { strategies, scenario, variant, settings, start, script: None };
    let Some(script) = scenario.script() else { return explorer.explore(should_continue) };

    let experiment =
        Experiment::with_strategies(strategies, scenario, variant).map_err(ExploreError::Experiment)?;
    let model = ScriptModel::new(&experiment, scenario, variant, &script)?;
    let settings = Settings {
        timeouts: settings.timeouts.or(Some(model.scope.waits)),
        links_keep_order: settings.links_keep_order || scenario.cluster.network.between_nodes.fifo,
        ..settings
    };
    let (exploration, scope) =
        Explorer { settings, script: Some(&model), ..explorer }.explore(should_continue)?;
    match model.rerouting(scenario, &scope.incomplete_calls) {
        Some(wider) => Explorer { settings, script: Some(&wider), ..explorer }.explore(should_continue),
        None => Ok((exploration, scope)),
    }
}

/// What to search, and within which bounds.
#[derive(Clone, Copy)]
struct Explorer<'a> {
    strategies: &'static [StrategyEntry],
    scenario: &'a Scenario,
    variant: &'a Variant,
    settings: Settings,
    start: Start,
    /// The model of the scenario, if that is a script. It takes the place of `start`.
    script: Option<&'a ScriptModel>,
}

impl Explorer<'_> {
    fn calls(self) -> Result<Vec<ClientCall>, ExploreError> {
        self.script
            .map_or_else(|| client_calls(self.scenario, self.variant), |script| Ok(script.calls.clone()))
    }

    /// Moves a search to the state from which it starts.
    fn start(self, search: &mut Search<'_>) -> Result<(), ExploreError> {
        let has_started = match (self.script, self.start) {
            (Some(script), _) => search.start_scripted(script.first_candidate),
            (None, Start::Elected) => search.start_elected(),
            (None, Start::Boot) => true,
        };
        if has_started { Ok(()) } else { Err(ExploreError::NoLeader) }
    }

    /// Runs a search for each set of clock offsets, and any further search that their results call for.
    fn explore(
        self,
        should_continue: &mut dyn FnMut(Progress) -> bool,
    ) -> Result<(Exploration, Scope), ExploreError> {
        let Self { scenario, settings, script, .. } = self;
        let delays_syncs = settings.crashes > 0 || script.is_some_and(|script| script.delays_syncs);
        let mut scope = Scope {
            incomplete: Vec::new(),
            ignored: if script.is_some() { Vec::new() } else { scope::ignored(scenario) },
            clock_offsets: Vec::new(),
            script: script.map(|script| script.scope.clone()),
            incomplete_calls: Vec::new(),
            invariants: InvariantScope { delays_syncs, ..InvariantScope::default() },
        };
        let mut completed = SortedSet::new();
        let mut total: Option<Exploration> = None;
        for offsets in
            script.map_or_else(|| scope::clock_offsets(scenario), |script| vec![script.clock_offsets.clone()])
        {
            let mut next = self.search(&offsets, (&mut completed, &mut scope.invariants), should_continue)?;
            scope.clock_offsets.push(offsets);
            if let Some(Exploration { report, .. }) = &total {
                next.report.progress.states += report.progress.states;
                next.report.steps += report.steps;
                next.report.answered |= report.answered;
            }
            if next.report.outcome != Outcome::Sound {
                return Ok((next, scope));
            }
            total = Some(next);
        }
        for (call, index) in self.calls()?.iter().zip(0..) {
            if !completed.contains(&index) {
                scope.incomplete.push(call.label(scenario));
                scope.incomplete_calls.push(index.into());
            }
        }
        if scope.incomplete.is_empty() || settings.timeouts.is_some() {
            let delayed = self.search_delayed_syncs(&mut scope, should_continue)?;
            return Ok((delayed.or(total).expect("there is at least one search"), scope));
        }
        let settings = Settings { timeouts: Some(1), ..settings };
        let (wider, mut wider_scope) = Self { settings, ..self }.explore(should_continue)?;
        if wider.report.outcome == Outcome::Stopped {
            wider_scope.incomplete = scope.incomplete;
        }
        Ok((wider, wider_scope))
    }

    /// Repeats the last search that has passed, now with each sync as a step of its own, and returns it if it finds a violation.
    ///
    /// An acknowledgement that precedes its sync violates an invariant of logs even without a crash. Delaying syncs multiplies the
    /// states by ten or more, so this search stops after [`DELAYED_SYNC_STATES`], and the scope then says so.
    fn search_delayed_syncs(
        self,
        scope: &mut Scope,
        should_continue: &mut dyn FnMut(Progress) -> bool,
    ) -> Result<Option<Exploration>, ExploreError> {
        if self.settings.only_clients || !scope.invariants.has_log || scope.invariants.delays_syncs {
            return Ok(None);
        }
        let offsets = scope.clock_offsets.last().expect("there is at least one search");
        let found =
            (&mut SortedSet::new(), &mut InvariantScope { delays_syncs: true, ..scope.invariants.clone() });
        let within_budget =
            &mut |progress: Progress| progress.states < DELAYED_SYNC_STATES && should_continue(progress);
        let search = self.search(offsets, found, within_budget)?;

        scope.invariants.delays_syncs = search.report.outcome == Outcome::Sound;
        Ok(matches!(search.report.outcome, Outcome::Wrong(..)).then_some(search))
    }

    /// Runs one search, and adds the calls that return a result to `completed`. Records in `invariants` how far it checks those.
    fn search(
        self,
        clock_offsets: &[i64],
        (completed, invariants): (&mut SortedSet<u16>, &mut InvariantScope),
        should_continue: &mut dyn FnMut(Progress) -> bool,
    ) -> Result<Exploration, ExploreError> {
        let Self { strategies, scenario, variant, settings, script, .. } = self;
        let timeouts = settings.timeouts.unwrap_or(0);
        let clocks = settings.clocks.unwrap_or_else(|| clocks_for(strategies, &variant.strategy));
        let entry = strategies.iter().find(|entry| entry.name == variant.strategy.name);
        let declared = entry.map(StrategyEntry::declared).unwrap_or_default();
        scope::ensure_supported(declared, scenario, variant).map_err(ExploreError::Experiment)?;
        let variant = &scope::without_work_time(declared, scenario, variant, timeouts);
        let Experiment { strategy, keeps_commits, .. } =
            Experiment::with_strategies(strategies, scenario, variant).map_err(ExploreError::Experiment)?;
        let calls = self.calls()?;
        let operator = scenario.operator_for(variant).iter();
        let commands: Vec<(NodeId, OperatorCommand)> =
            operator.map(|action| (action.node, action.command.clone())).collect();
        let setup = Setup {
            nodes: u16::try_from(scenario.cluster.nodes.len()).expect("a scenario's cluster is small"),
            requests: calls.iter().map(|call| call.request.clone()).collect(),
            commands: commands.iter().map(|(_, command)| command.clone()).collect(),
            slow_disks: invariants.delays_syncs,
        };
        let plan = Plan {
            nodes: setup.nodes,
            calls: calls.iter().map(|call| Call { client: call.client, nodes: call.nodes.clone() }).collect(),
            commands: if script.is_some() {
                Vec::new()
            } else {
                commands.iter().map(|(node, _)| *node).collect()
            },
            incidents: script.map(|script| script.incidents.clone()).unwrap_or_default(),
            bounds: Bounds { timeouts, crashes: settings.crashes },
            clocks,
            links_keep_order: settings.links_keep_order,
            invariants: !settings.only_clients,
        };
        let mut nodes = strategy
            .nodes(setup)
            .and_then(|mut nodes| nodes.set_clock_offsets(clock_offsets).then_some(nodes))
            .ok_or_else(|| ExploreError::NoNodes(variant.strategy.name.clone()))?;
        let invocations =
            calls.iter().map(|call| (call.request.key, call.request.operation.clone())).collect();
        let mut checker = IncrementalChecker::new(&check_options(scenario), invocations);
        let mut search = Search::new(&mut *nodes, &mut checker, &plan, !settings.keeps_spent);
        if settings.takes_all_steps {
            search.take_all_steps();
        }
        invariants.duties = strategy.declared().duties;
        invariants.has_obligations = includes_obligations(scenario)
            || scenario.script().as_ref().is_some_and(script_expects_obligation);
        if invariants.has_obligations {
            search.require_obligations();
        }
        if keeps_commits {
            search.require_monotonic_commits();
        }
        self.start(&mut search)?;
        let mut report = search.run(should_continue);
        if let (Outcome::Wrong(path, _), Some(_)) = (&mut report.outcome, script) {
            path.drain(..search.start_length());
        }
        let timers = search.fired_timers().to_vec();
        let initial_sends = search.initial_messages();
        search.claims().for_each(|claim| invariants.add_claim(claim));
        invariants.has_log |= search.has_log();
        drop(search);
        let operations = calls.len();
        completed.extend(checker.completed.iter().copied());
        let (steps, events) = (Vec::new(), Vec::new());
        let mut exploration =
            Exploration { operations, timeouts, clocks, report, steps, story: None, failure: None, events };
        let Outcome::Wrong(path_steps, violation) = &exploration.report.outcome else {
            return Ok(exploration);
        };
        exploration.events = PathTracer::new(&*nodes, &calls, &commands, &timers).trace(path_steps);
        let mut describer =
            StepDescriber { scenario, calls: &calls, nodes: &*nodes, timers: timers.into_iter() };
        let steps: Vec<String> = path_steps.iter().map(|step| describer.describe_step(step)).collect();
        if script.is_some() {
            return Ok(Exploration { steps, ..exploration });
        }
        let path = Path {
            strategies,
            scenario,
            variant,
            nodes: &*nodes,
            calls: &calls,
            commands: &commands,
            clocks,
            clock_offsets,
            fifo_links: settings.links_keep_order,
            initial_sends: &initial_sends,
            steps: path_steps,
        };
        // A panic at startup has no steps to replay.
        let replayed = schedule_path(&path).filter(|_| !path_steps.is_empty()).and_then(|counterexample| {
            simplify_scenario(strategies, scenario, counterexample, violation, &steps, settings.limits)
        });
        (exploration.story, exploration.failure) = replayed.unzip();
        Ok(Exploration { steps, ..exploration })
    }
}

/// Returns the clock model that a strategy needs with these options. Leases are safe only with bounded clock
/// drift.
fn clocks_for(strategies: &[StrategyEntry], strategy: &anachron_scenario::Strategy) -> Clocks {
    let modes =
        || strategies.iter().filter(|entry| entry.name == strategy.name).flat_map(|entry| entry.modes);
    let relies_on_clocks = |mode: &Mode| {
        mode.clocks != mode::Clocks::Anything
            || matches!(mode.promise, Consistency::Less { level: Level::OnTime, .. })
    };
    // A string option needs shared clocks if some mode uses the same value, and all such modes rely on clocks.
    let needs_shared_clocks = |(name, value): (&String, &serde_json::Value)| {
        let selects = |mode: &&Mode| options(mode, 3)[name] == *value;
        value.is_string()
            && modes().any(|mode| selects(&mode))
            && modes().filter(selects).all(relies_on_clocks)
    };
    let all_rely_on_clocks = modes().next().is_some() && modes().all(relies_on_clocks);
    if all_rely_on_clocks || strategy.options.iter().any(needs_shared_clocks) {
        Clocks::Shared
    } else {
        Clocks::Own
    }
}

/// Returns the operations of all clients, each with the nodes that it may be sent to.
fn client_calls(scenario: &Scenario, variant: &Variant) -> Result<Vec<ClientCall>, ExploreError> {
    let mut calls = Vec::new();
    for (client, plan) in scenario.clients_for(variant).into_iter().enumerate() {
        let Workload::Script(operations) = plan.workload else {
            return Err(ExploreError::Drawn(plan.name));
        };
        for (operation, serial) in operations.into_iter().zip(1..) {
            if matches!(operation.operation, Operation::Interactive(_) | Operation::Transaction(_)) {
                return Err(ExploreError::Interactive(plan.name));
            }
            let id = RequestId { client: ClientId::from_index(client), serial };
            let request = Request { id, key: operation.key, operation: operation.operation };
            let nodes = match (operation.node, &plan.choice) {
                (Some(node), _) | (None, &NodeChoice::Fixed(node)) => vec![node],
                (None, NodeChoice::Nearest) => scenario.node_ids().collect(),
                (
                    None,
                    NodeChoice::RoundRobin(nodes) | NodeChoice::Sticky(nodes) | NodeChoice::Leader(nodes),
                ) => nodes.clone(),
            };
            calls.push(ClientCall { client, owner: client, request, nodes });
        }
    }
    Ok(calls)
}

/// Describes the steps of a counterexample.
struct StepDescriber<'a> {
    scenario: &'a Scenario,
    calls: &'a [ClientCall],
    nodes: &'a dyn Nodes,
    /// The names of the timers that have yet to fire.
    timers: std::vec::IntoIter<Option<String>>,
}

impl StepDescriber<'_> {
    /// Describes one step, such as `A calls write 1 at n1; A receives ok`.
    fn describe_step(&mut self, step: &PathStep) -> String {
        let node = self.scenario.node_name(step.node);
        let mut text = match step.input {
            Input::Boot => format!("{node} restarts"),
            Input::Crash => format!("{node} crashes"),
            Input::Sync => format!("{node} syncs its disk"),
            Input::Timer => match self.timers.next().flatten() {
                Some(name) => format!("the timer `{name}` fires on {node}"),
                None => format!("a timer fires on {node}"),
            },
            Input::Message(message) => {
                let (from, _) = self.nodes.ends(message);
                format!("{node} receives {} from {}", self.nodes.kind(message), self.scenario.node_name(from))
            }
            Input::Request(call) => format!("{} at {node}", self.describe_call(call)),
            Input::Command(_) => format!("the operator sends a command to {node}"),
            Input::Suspect => format!("{node} times out"),
            Input::Wait(_) | Input::Postpone(_) => "time passes".to_owned(),
        };
        for (call, result) in &step.answers {
            let client = &self.scenario.clients[self.calls[usize::from(*call)].owner].name;
            let response = match result {
                Answer::Ok(Reply::Done) => "ok".to_owned(),
                Answer::Ok(Reply::Value(value)) => format!("the result {value}"),
                Answer::Ok(Reply::Answer(flag)) => format!("the result {flag}"),
                Answer::Refused(reason) => format!("an error ({reason})"),
                Answer::Unknown => "an unknown outcome".to_owned(),
            };
            write!(text, "; {client} receives {response}").expect("writing to a `String` cannot fail");
        }
        text
    }

    /// Describes one call, such as `A calls write 1`.
    fn describe_call(&self, call_index: u16) -> String {
        let call = &self.calls[usize::from(call_index)];
        format!("{} calls {}", self.scenario.clients[call.owner].name, call.describe())
    }
}
