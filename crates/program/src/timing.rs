//! Measures how long a program takes to serve its first update, and derives the options that fit it to a scenario.
//!
//! A lecture scenario lasts about 200 ms and starts with a leader, whereas a program may need seconds to elect one. The options
//! are explicit in the variant, so a shrunk scenario keeps them.

use std::fmt;
use std::sync::PoisonError;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_experiment::campaign::ProgramTrial;
use anachron_experiment::{Experiment, ExperimentError};
use anachron_scenario::{Scenario, Variant, parse_duration};
use anachron_sim::Workload as ClientWorkload;
use anachron_strategies::find;
use anachron_trace::{Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{Diagnostic, Outcome, Reply, Value, VirtualDuration, VirtualTime};
use serde_json::{Map, Value as Json, json};

use super::strategy::{CLOCK_SPEED, INITIAL_LEADER, INTEGERS, MAX_CLOCK_SPEED, RETRY_UNAVAILABLE, WARM_UP};
use super::{Error, Program, Topology, Workload};
use crate::runtime::{RunOptions, SharedState, variant};

/// The number of nodes in a trial that has no scenario, and of those that get requests while the startup is measured.
const DEFAULT_NODES: usize = 3;

/// The time of the trial's first requests, in milliseconds. Each further round is a fifth later.
const FIRST_ROUND: u64 = 10;

/// The length of the trial, in milliseconds.
const TRIAL_LENGTH: u64 = 15_000;

/// A program that serves an update within this time has waited for no timeout.
const IMMEDIATE: VirtualDuration = VirtualDuration::millis(25);

/// The length of a warm-up in startup times, which allows for split votes.
const WARM_UP_ELECTIONS: u64 = 8;

/// Its length for a program that does not report its leader, and so always uses all of it.
const BLIND_WARM_UP_ELECTIONS: u64 = 3;

/// The longest election timeout that the scenarios of a campaign allow for.
const CAMPAIGN_ELECTION: VirtualDuration = VirtualDuration::millis(600);

/// The number of elections that a script must have time for.
const ELECTIONS_PER_SCRIPT: u64 = 5;

/// The number of message delays below which an election timeout would keep deposing leaders.
const MIN_DELAYS_PER_ELECTION: u64 = 6;

/// The time until a new cluster serves an update. It is `None` if the cluster does so at once, or never.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct StartupTime(Option<VirtualDuration>);

/// Everything that trial runs have measured. It displays as the value of `--trial`.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Measurements {
    startup: StartupTime,
    /// What a campaign or `--chaos` needs in addition.
    search: Option<ProgramTrial>,
}

impl fmt::Display for Measurements {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "startup={}ms", self.startup.0.unwrap_or_default().0 / 1_000_000)?;
        self.search.map_or(Ok(()), |search| write!(f, ",{search}"))
    }
}

impl Program {
    /// Adopts the results of an earlier trial, as [`command_line`](Self::command_line) prints them.
    ///
    /// # Errors
    /// Fails if the text is not such a list of results.
    pub fn with_trial(mut self, text: &str) -> Result<Self, Error> {
        let invalid = |problem| {
            Error::Invalid(
                Diagnostic::new(format!("invalid `--trial`: {problem}"))
                    .with_hint("omit the option to run the trial again"),
            )
        };
        let (first, rest) = text.split_once(',').map_or((text, None), |(first, rest)| (first, Some(rest)));
        let startup = first.strip_prefix("startup=").and_then(|time| parse_duration(time).ok());
        let Some(startup) = startup.filter(|&time| time <= VirtualDuration::millis(TRIAL_LENGTH)) else {
            return Err(invalid(
                "it must start with a time of at most 15 s, such as `startup=300ms`".to_owned(),
            ));
        };
        let search = rest.map(str::parse).transpose().map_err(invalid)?;
        self.measured = Some(Measurements { startup: StartupTime::new(startup), search });
        Ok(self)
    }

    /// Runs the trials that a scenario needs and that have no results yet, calling `on_phase` before each run. `is_search` is set
    /// if seeds will draw the faults. Replay commands then carry the results. The trials have three nodes, unless `nodes` names
    /// those of the scenario.
    ///
    /// # Errors
    /// Fails if the program does not start, if a search needs another workload than the program's, or on an interrupt.
    pub fn run_trial(
        mut self,
        workload: Workload,
        nodes: Option<&[String]>,
        is_search: bool,
        interrupted: &AtomicBool,
        on_phase: &dyn Fn(&str),
    ) -> Result<Self, Error> {
        let mut measured = self.measured.unwrap_or_default();
        let nodes = nodes.map_or_else(|| numbered_nodes(1, DEFAULT_NODES), <[String]>::to_vec);
        let mut failed_start = None;
        if self.measured.is_none() {
            on_phase("measuring its startup");
            (measured.startup, failed_start) = self.try_start(workload, &nodes, interrupted)?;
        }
        // A search names the nodes from `n0` if the program needs that.
        if is_search && failed_start.is_some() {
            (measured.startup, failed_start) =
                self.try_start(workload, &numbered_nodes(0, nodes.len()), interrupted)?;
        }
        // The trial has the program's own arguments, and it may work with those that `--set` or `--vary` give it.
        let has_other_arguments = !self.trusted_options.is_empty();
        if is_search && workload == Workload::LinKv && measured.search.is_none() {
            if failed_start.is_none() && !has_other_arguments {
                on_phase("trying a read and a write");
                self.ensure_key_value_store(&nodes, interrupted)?;
            }
            let prepare = |scenario: &Scenario, variant: &Variant| {
                let strategy = self.strategy(scenario, variant, workload, Topology::Grid, None);
                let strategy = strategy.map_err(|error| ExperimentError::World(error.diagnostic()))?;
                Experiment::with_strategy(Box::new(strategy), scenario, variant)
            };
            measured.search =
                Some(ProgramTrial::run(&variant(0), nodes.len(), &prepare, interrupted, on_phase));
        }
        if interrupted.load(Ordering::Relaxed) {
            return Err(Error::Interrupted);
        }
        self.progress.end_trial(if has_other_arguments { None } else { failed_start });
        self.measured = Some(measured);
        Ok(self)
    }

    /// Returns the results of the trial, and measures the startup if there are none.
    pub(super) fn measurements(&self, workload: Workload) -> Result<Measurements, Error> {
        match self.measured {
            Some(measured) => Ok(measured),
            None => Ok(Measurements { startup: self.startup_time(workload)?, search: None }),
        }
    }

    /// Measures the startup of three nodes, once for each workload.
    fn startup_time(&self, workload: Workload) -> Result<StartupTime, Error> {
        let mut known = self.startup_times.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (workload.name(), self.command_line(anachron_report::Style::default()));
        if let Some(&time) = known.get(&key) {
            return Ok(time);
        }
        let (time, _) =
            self.try_start(workload, &numbered_nodes(1, DEFAULT_NODES), &AtomicBool::new(false))?;
        known.insert(key, time);
        Ok(time)
    }

    /// Runs some nodes without faults. Also describes the first that fails during its setup.
    fn try_start(
        &self,
        workload: Workload,
        nodes: &[String],
        interrupted: &AtomicBool,
    ) -> Result<(StartupTime, Option<String>), Error> {
        let update = match workload {
            Workload::LinKv => "write",
            Workload::GSet => "add",
            Workload::PnCounter => "increment",
            _ => return Ok((StartupTime::default(), None)),
        };
        let (successes, shared_state) = self.try_operations(workload, &[update], nodes, interrupted)?;
        Ok((StartupTime::new(successes.update.unwrap_or_default()), shared_state.failed_setup()))
    }

    /// Fails if the program is a node of another workload, which a search would accuse of breaking a promise that it never made.
    fn ensure_key_value_store(&self, nodes: &[String], interrupted: &AtomicBool) -> Result<(), Error> {
        if self.is_key_value_store(nodes, interrupted)?
            || self.is_key_value_store(&numbered_nodes(0, nodes.len()), interrupted)?
        {
            return Ok(());
        }
        Err(Error::Invalid(
            Diagnostic::new("this search needs a node of the workload `lin-kv`, but the program did not answer `read` and `write` like one, so no \
             seed was run").with_hint("`anachron test -w lin-kv` shows its responses").with_hint("to search another workload, use `anachron test` \
             with `-w` and `--seeds`"),
        ))
    }

    /// Returns whether the nodes treat requests as a key-value store does, even one that is unavailable or has a bug.
    fn is_key_value_store(&self, nodes: &[String], interrupted: &AtomicBool) -> Result<bool, Error> {
        let (_, both) = self.try_operations(Workload::LinKv, &["write", "read"], nodes, interrupted)?;
        if let Some(understands_write) = both.understands("write") {
            return Ok(understands_write && both.understands("read") != Some(false));
        }

        // A write may have ended the process, so the reads need their own run. A counter or a set answers them too, but does not
        // say that the key is missing.
        let (successes, reads) = self.try_operations(Workload::LinKv, &["read"], nodes, interrupted)?;
        Ok(reads.understands("read") == Some(true) && successes.read.is_none_or(|value| value == Value::Null))
    }

    /// Runs some nodes without faults, until each of the operations has succeeded. At most one of them may be an update.
    fn try_operations(
        &self,
        workload: Workload,
        operations: &[&str],
        nodes: &[String],
        interrupted: &AtomicBool,
    ) -> Result<(Successes, SharedState), Error> {
        let scenario = trial(workload, operations, nodes);
        let strategy = self.strategy(&scenario, &scenario.variants[0], workload, Topology::Grid, None)?;
        let environment = scenario.environment(&variant(0));
        let is_done = AtomicBool::new(false);
        let mut observer = FirstSuccess {
            successes: Successes::default(),
            expected: operations.len(),
            is_done: &is_done,
            interrupted,
        };
        let (_, shared_state) =
            strategy.execute(&environment, &mut observer, &is_done, RunOptions::default());
        self.check_start(&shared_state)?;
        if interrupted.load(Ordering::Relaxed) {
            return Err(Error::Interrupted);
        }
        Ok((observer.successes, shared_state))
    }
}

fn numbered_nodes(first: usize, count: usize) -> Vec<String> {
    (first..first + count).map(|number| format!("n{number}")).collect()
}

/// Returns a scenario that keeps sending the operations to the first nodes, one kind in each round. Each request has its own client,
/// because a node may drop or hold it.
fn trial(workload: Workload, operations: &[&str], nodes: &[String]) -> Scenario {
    let duration = format!("{TRIAL_LENGTH}ms");
    let mut clients = Vec::new();
    let mut time = FIRST_ROUND;
    for &name in operations.iter().cycle() {
        if time >= TRIAL_LENGTH {
            break;
        }
        for node in nodes.iter().take(DEFAULT_NODES) {
            let number = clients.len() + 1;
            let mut operation = json!({"at": format!("{time}ms"), "f": name, "key": "0"});
            if name != "read" {
                operation["arg"] = number.into();
            }
            clients.push(json!({
                "name": format!("trial-client-{number}"), "node": node, "timeout": duration, "retry": {"attempts": 1},
                "operations": [operation],
            }));
        }
        time += (time / 5).max(FIRST_ROUND);
    }
    let file = json!({
        "model": workload.model().to_string(), "strategy": "program", "duration": duration, "clients": clients,
        "cluster": {"nodes": nodes, "network": {"latency": "500us"}}, "recovery": {"heal": false},
    });
    Scenario::resolve(&file).expect("the trial is a valid scenario")
}

/// The first success of each kind of operation.
#[derive(Default)]
struct Successes {
    /// The time at which an update was acknowledged.
    update: Option<VirtualDuration>,
    /// The value that a read returned.
    read: Option<Value>,
}

struct FirstSuccess<'a> {
    successes: Successes,
    /// The number of kinds of operation that the run waits for.
    expected: usize,
    /// Ends the run.
    is_done: &'a AtomicBool,
    interrupted: &'a AtomicBool,
}

impl Observer for FirstSuccess<'_> {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Everything
    }

    fn observe(&mut self, event: Event) {
        let Successes { update, read } = &mut self.successes;
        match event.what {
            EventKind::Return { outcome: Outcome::Ok(Reply::Value(value)), .. } => {
                read.get_or_insert(value);
            }
            EventKind::Return { outcome: Outcome::Ok(_), .. } => {
                update.get_or_insert(event.time.since(VirtualTime::ZERO));
            }
            _ => {}
        }
        let count = usize::from(update.is_some()) + usize::from(read.is_some());
        if count == self.expected || self.interrupted.load(Ordering::Relaxed) {
            self.is_done.store(true, Ordering::Relaxed);
        }
    }
}

impl StartupTime {
    /// Rounds down to whole milliseconds, so that a replay command has the exact value.
    fn new(time: VirtualDuration) -> Self {
        let time = VirtualDuration::millis(time.0 / 1_000_000);
        Self((time > IMMEDIATE).then_some(time))
    }
}

impl Measurements {
    /// Returns the results for a drawn scenario, whose options already allow for the startup.
    pub(super) fn of_search(search: ProgramTrial) -> Self {
        Self { startup: StartupTime::default(), search: Some(search) }
    }

    /// Returns the options for the scenarios that campaigns and `--chaos` generate.
    pub(super) fn campaign_options(self) -> Map<String, Json> {
        let mut options = self.options(self.startup.0.map_or(1, |time| time.0.div_ceil(CAMPAIGN_ELECTION.0)));
        options
            .extend(self.search.map(|search| (ProgramTrial::OPTION.to_owned(), search.to_string().into())));
        options
    }

    /// Returns the options for a scenario that was not written for a program.
    pub(super) fn scenario_options(self, scenario: &Scenario) -> Map<String, Json> {
        let Some(time) = self.startup.0 else { return self.options(1) };
        // A random workload is a measurement, which faster clocks would falsify.
        let is_scripted =
            scenario.clients.iter().all(|client| matches!(client.workload, ClientWorkload::Script(_)));
        let is_too_short = is_scripted && scenario.duration < time.saturating_mul(ELECTIONS_PER_SCRIPT);
        let mut options =
            self.options(if is_too_short { time.0 / election_time(scenario).0.max(1) } else { 1 });
        let leader = option_values(scenario, INITIAL_LEADER).next();
        if leader.is_none() && !is_scripted && scenario.variants.iter().any(elects_leader) {
            // The program must not have a head start on the strategies that it is compared with.
            options.remove(WARM_UP);
        } else {
            let first = || scenario.cluster.nodes[0].as_str().into();
            options.insert(INITIAL_LEADER.to_owned(), leader.cloned().unwrap_or_else(first));
        }
        options
    }

    fn options(self, clock_speed: u64) -> Map<String, Json> {
        let mut options = Map::new();
        options.insert(RETRY_UNAVAILABLE.to_owned(), true.into());
        options.insert(INTEGERS.to_owned(), true.into());
        if let Some(time) = self.startup.0 {
            let is_blind = self.search.is_some_and(|search| !search.reports_roles);
            let millis =
                time.0 / 1_000_000 * if is_blind { BLIND_WARM_UP_ELECTIONS } else { WARM_UP_ELECTIONS };
            options.insert(WARM_UP.to_owned(), format!("{millis}ms").into());
        }
        if clock_speed > 1 {
            options.insert(CLOCK_SPEED.to_owned(), clock_speed.min(MAX_CLOCK_SPEED.into()).into());
        }
        options
    }
}

#[allow(clippy::disallowed_methods)] // the variants that a program replaces are built in
fn elects_leader(variant: &Variant) -> bool {
    find(&variant.strategy.name).is_some_and(|entry| {
        entry.options.iter().any(|doc| doc.name == INITIAL_LEADER && doc.default == "none")
    })
}

fn option_values<'a>(scenario: &'a Scenario, name: &'a str) -> impl Iterator<Item = &'a Json> {
    scenario.variants.iter().filter_map(move |variant| variant.strategy.options.get(name))
}

/// Returns how long a scenario expects an election to take.
fn election_time(scenario: &Scenario) -> VirtualDuration {
    let stated = option_values(scenario, "election_timeout").find_map(|timeout| {
        let bound = |index| parse_duration(timeout.get(index).unwrap_or(timeout).as_str()?).ok();
        // The first of three uniform timeouts expires a quarter into their range.
        Some(VirtualDuration(bound(0_usize)?.0 / 4 * 3 + bound(1)?.0 / 4))
    });
    let median_delay = scenario.cluster.network.between_nodes.latency.sample([u64::MAX / 2; 2]);
    let fitting = VirtualDuration(scenario.duration.0 / ELECTIONS_PER_SCRIPT);
    stated.unwrap_or(fitting).max(median_delay.saturating_mul(MIN_DELAYS_PER_ELECTION))
}
