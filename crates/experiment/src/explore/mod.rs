//! Tries every order of a story's operations, deliveries, time-outs and crashes, in a small world.
//!
//! ```text
//! ABD, 6 operations            → no violation in all 76,912 states
//! ABD without write-back       → the shortest way to a stale read, as a story that `anachron run` replays
//! ```
//!
//! The story says who asks what, whom, and under which strategy. Its times and faults don't count: each client's operations keep their
//! order, and what may go wrong is said by [`Settings`].

mod judge;
mod staged;
mod told;

use std::fmt::{self, Write as _};

use anachron_explore::{Bounds, Call, Input, Nodes, Plan, Search, Setup};
use anachron_node::{Answer, Request, RequestId};
use anachron_scenario::{NodeChoice, Scenario, Variant};
use anachron_sim::Workload;
use anachron_vocabulary::{ClientId, NodeId, Operation, OperatorCommand, Reply, Value};

use crate::campaign::options;
use crate::judge::Limits;
use crate::shrink::Failure;
use crate::strategy::mode::{self, Level, Mode, Promise};
use crate::strategy::{StrategyEntry, configure};
use crate::trial::check_options;
use crate::{Experiment, ExperimentError};
use judge::Judge;
use staged::{Path, staged};
use told::told;

pub use anachron_explore::{Clocks, Moment, Outcome, Progress, Report, Wrong};

/// What may happen, and how much memory there is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[allow(clippy::struct_excessive_bools)] // each is a switch of its own
pub struct Settings {
    /// So many timers go off, on all nodes together. `None`: none, or one if no client is answered without.
    pub timeouts: Option<u8>,
    /// So many crashes.
    pub crashes: u8,
    /// How the nodes' clocks run; `None`: as the strategy needs it, with its options.
    pub clocks: Option<Clocks>,
    /// True if messages on one link arrive in the order in which they were sent.
    pub links_keep_order: bool,
    /// True if the search ends only where clients see something wrong, whatever invariant is broken before.
    pub only_clients: bool,
    /// True if spent messages, whose delivery would change nothing, are kept, and no step sleeps: for tests, and to see how much that costs.
    pub keeps_spent: bool,
    /// True if no step sleeps, although spent messages are dropped: for tests.
    pub takes_all_steps: bool,
    /// What judging a run may take, once a way to a violation is told as a story.
    pub limits: Limits,
}

/// Why a story can't be explored.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ExploreError {
    /// It can't be run.
    Experiment(ExperimentError),
    /// This client's operations are drawn, and there is no end to what could be drawn.
    Drawn(String),
    /// This client decides by what it reads.
    Interactive(String),
    /// The strategy only runs whole worlds.
    NoNodes(String),
}

impl fmt::Display for ExploreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Experiment(error) => error.fmt(f),
            Self::Drawn(client) => write!(
                f,
                "client {client}'s operations are drawn from the seed; only a story that lists its operations can be explored"
            ),
            Self::Interactive(client) => {
                write!(f, "client {client} runs transactions, and these can't be explored")
            }
            Self::NoNodes(strategy) => write!(f, "the strategy `{strategy}` does not offer its nodes"),
        }
    }
}

impl std::error::Error for ExploreError {}

/// What came out.
#[derive(Clone, PartialEq, Debug)]
pub struct Exploration {
    /// How many operations the clients call.
    pub operations: usize,
    /// So many timers could go off.
    pub timeouts: u8,
    /// How the nodes' clocks ran.
    pub clocks: Clocks,
    /// How far the search came, and what it found.
    pub report: Report,
    /// The way to what is wrong, one step a line.
    pub steps: Vec<String>,
    /// The same as a story, with one variant. It is missing if no run takes these very steps.
    pub story: Option<Scenario>,
    /// How that story fails.
    pub failure: Option<Failure>,
}

/// One operation of a client.
struct Called {
    client: usize,
    request: Request,
    nodes: Vec<NodeId>,
}

/// Explores a variant of a scenario whose strategy is one of a table: [`STRATEGIES`](crate::strategy::STRATEGIES), or one's own.
/// `goes_on` is asked now and then whether there is still time and memory.
///
/// # Errors
/// When the variant can't be run, or its clients do what has no end.
pub fn explore(
    strategies: &'static [StrategyEntry],
    scenario: &Scenario,
    variant: &Variant,
    settings: Settings,
    goes_on: &mut dyn FnMut(Progress) -> bool,
) -> Result<Exploration, ExploreError> {
    let with = |timeouts| Settings { timeouts: Some(timeouts), ..settings };
    let found = explore_within(strategies, scenario, variant, with(settings.timeouts.unwrap_or(0)), goes_on)?;
    let is_idle = found.report.outcome == Outcome::Sound && !found.report.answered;
    if settings.timeouts.is_none() && is_idle {
        return explore_within(strategies, scenario, variant, with(1), goes_on);
    }
    Ok(found)
}

fn explore_within(
    strategies: &'static [StrategyEntry],
    scenario: &Scenario,
    variant: &Variant,
    settings: Settings,
    goes_on: &mut dyn FnMut(Progress) -> bool,
) -> Result<Exploration, ExploreError> {
    let timeouts = settings.timeouts.unwrap_or(0);
    // What a run would complain about is wrong here too.
    Experiment::with_strategies(strategies, scenario, variant).map_err(ExploreError::Experiment)?;
    let strategy = configure(strategies, scenario, &variant.strategy)
        .map_err(|error| ExploreError::Experiment(ExperimentError::Strategy(error)))?;
    let calls = calls(scenario, variant)?;
    let clocks = settings.clocks.unwrap_or_else(|| clocks_for(strategies, &variant.strategy));
    let operator = scenario.operator_under(variant).iter();
    let commands: Vec<(NodeId, OperatorCommand)> =
        operator.map(|action| (action.node, action.command.clone())).collect();
    let setup = Setup {
        nodes: u16::try_from(scenario.cluster.nodes.len()).expect("a scenario's cluster is small"),
        requests: calls.iter().map(|called| called.request.clone()).collect(),
        commands: commands.iter().map(|(_, command)| command.clone()).collect(),
        slow_disks: settings.crashes > 0,
    };
    let plan = Plan {
        nodes: setup.nodes,
        calls: calls
            .iter()
            .map(|called| Call { client: called.client, nodes: called.nodes.clone() })
            .collect(),
        commands: commands.iter().map(|(node, _)| *node).collect(),
        bounds: Bounds { timeouts, crashes: settings.crashes },
        clocks,
        links_keep_order: settings.links_keep_order,
        invariants: !settings.only_clients,
    };
    let mut nodes =
        strategy.nodes(setup).ok_or_else(|| ExploreError::NoNodes(variant.strategy.name.clone()))?;
    let asked = calls.iter().map(|called| (called.request.key, called.request.operation.clone())).collect();
    let mut judge = Judge::new(&check_options(scenario), asked);
    let mut search = Search::new(&mut *nodes, &mut judge, &plan, !settings.keeps_spent);
    if settings.takes_all_steps {
        search.take_all_steps();
    }
    let report = search.run(goes_on);
    let first = search.sent_at_first();
    drop(search);
    let operations = calls.len();
    let Outcome::Wrong(moments, wrong) = &report.outcome else {
        return Ok(Exploration {
            operations,
            timeouts,
            clocks,
            report,
            steps: Vec::new(),
            story: None,
            failure: None,
        });
    };
    let words = Words { scenario, calls: &calls, nodes: &*nodes };
    let steps: Vec<String> = moments.iter().map(|moment| words.moment(moment)).collect();
    let path = Path {
        strategies,
        scenario,
        variant,
        nodes: &*nodes,
        calls: &calls,
        commands: &commands,
        clocks,
        links_keep_order: settings.links_keep_order,
        first: &first,
        moments,
    };
    let found =
        staged(&path).and_then(|story| told(strategies, scenario, story, wrong, &steps, settings.limits));
    let (story, failure) = found.unzip();
    Ok(Exploration { operations, timeouts, clocks, report, steps, story, failure })
}

/// The clocks that a strategy needs with its options: leases are worth as much as the clocks that measure them.
fn clocks_for(strategies: &[StrategyEntry], named: &anachron_scenario::Strategy) -> Clocks {
    let modes = || strategies.iter().filter(|entry| entry.name == named.name).flat_map(|entry| entry.modes);
    let on_time = |mode: &Mode| {
        mode.clocks != mode::Clocks::Anything
            || matches!(mode.promise, Promise::Less { level: Level::OnTime, .. })
    };
    // A choice that is made by no mode but those which look at clocks.
    let needs = |(name, value): (&String, &serde_json::Value)| {
        let makes = |mode: &&Mode| options(mode, 3)[name] == *value;
        value.is_string() && modes().any(|mode| makes(&mode)) && modes().filter(makes).all(on_time)
    };
    let all = modes().next().is_some() && modes().all(on_time);
    if all || named.options.iter().any(needs) { Clocks::Shared } else { Clocks::Own }
}

/// The operations of all clients, each with the nodes that may be asked.
fn calls(scenario: &Scenario, variant: &Variant) -> Result<Vec<Called>, ExploreError> {
    let mut calls = Vec::new();
    for (client, plan) in scenario.clients_under(variant).into_iter().enumerate() {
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
            calls.push(Called { client, request, nodes });
        }
    }
    Ok(calls)
}

/// Tells what happened.
struct Words<'a> {
    scenario: &'a Scenario,
    calls: &'a [Called],
    nodes: &'a dyn Nodes,
}

impl Words<'_> {
    /// `A calls write 1 at n1, which sends Store to n2 and n3`
    fn moment(&self, moment: &Moment) -> String {
        let node = self.scenario.node_name(moment.node);
        let mut text = match moment.input {
            Input::Boot => format!("{node} starts again"),
            Input::Crash => format!("{node} crashes"),
            Input::Sync => format!("{node}'s disk has written"),
            Input::Timer => format!("{node}'s next timer goes off"),
            Input::Message(message) => {
                let (from, _) = self.nodes.ends(message);
                format!("{node} hears {} from {}", self.nodes.kind(message), self.scenario.node_name(from))
            }
            Input::Request(call) => format!("{} at {node}", self.call(call)),
            Input::Command(_) => format!("the operator tells {node} what to do"),
            Input::Wait(_) => "time passes".to_owned(),
        };
        for (call, answer) in &moment.answers {
            let client = &self.scenario.clients[self.calls[usize::from(*call)].client].name;
            let told = match answer {
                Answer::Ok(Reply::Done) => "its answer".to_owned(),
                Answer::Ok(Reply::Value(value)) => value.to_string(),
                Answer::Ok(Reply::Answer(answer)) => if *answer { "yes" } else { "no" }.to_owned(),
                Answer::Refused(why) => format!("a refusal ({why})"),
                Answer::Unknown => "no clear answer".to_owned(),
            };
            write!(text, "; {client} gets {told}").expect("a string takes everything");
        }
        text
    }

    /// `A calls write x 1`
    fn call(&self, call: u16) -> String {
        let Called { client, request, .. } = &self.calls[usize::from(call)];
        let operation = &request.operation;
        let arguments = operation.arguments_shown(Value::to_string);
        format!("{} calls {}{arguments}", self.scenario.clients[*client].name, operation.name())
    }
}
