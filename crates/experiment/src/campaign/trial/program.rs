//! Measures a node program once, in a form that a replay command or a saved scenario can carry.
//!
//! ```text
//! election=2310ms,response=104ms,forwards=yes,roles=no,first=n1,restart=lost
//! ```
//!
//! Times are those of the program's own clocks. Whatever the trial could not observe is `unknown`, and is treated like the result
//! that allows the fewest faults.
//!
//! The trial makes a few runs before the first seed, with the scenario's nodes or else three. If the nodes do not start, the
//! search ends there. A row of `--vary` that changes one of the program's arguments has its own trial, which its replay repeats.
//!
//! - `startup`
//!   - What the trial measures: The time until a new cluster acknowledges a write.
//!   - Effect: Sets `warm_up` and `clock_speed`.
//! - `election`
//!   - What the trial measures: That time, or the time to do so after the leader is cut off, if it is longer.
//!   - Effect: `--chaos` stretches its faults and deadlines.
//! - `response`
//!   - What the trial measures: The longest time in which a healthy cluster serves a write or a read.
//!   - Effect: Clients wait twice that long in addition to their drawn timeout. Above 50 ms, `--chaos` also stretches the run.
//! - `forwards`
//!   - What the trial measures: Whether every node acknowledges writes.
//!   - Effect: If not, clients and probes try other nodes.
//! - `roles`
//!   - What the trial measures: Whether a node reports that it leads.
//!   - Effect: If so, faults are aimed at the leader.
//! - `first`
//!   - What the trial measures: Whether the program works with the names `n1` to `n3`, or only with `n0` to `n2`.
//!   - Effect: Names the nodes.
//! - `restart`
//!   - What the trial measures: The time until a write is read back after all nodes restart. It is `lost` if the read returns
//!     another value, `unknown` if none succeeds within 20 s, and `elsewhere` if the write also survives erased disks, as in a
//!     service.
//!   - Effect: Nodes crash only if the write was read back from a disk.

use std::fmt;
use std::str::FromStr;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_history::Record;
use anachron_scenario::{Model, Scenario, Variant, parse_duration};
use anachron_sim::{Distribution, Environment, Fault, UnsyncedTail};
use anachron_trace::{Event, EventKind, Observer};
use anachron_vocabulary::{Endpoint, NodeId, Operation, Outcome, Reply, VirtualDuration, VirtualTime};

use super::{Bench, MAX_NOMINAL_ELECTION, MIN_GAP, NOMINAL_ELECTION, Trial, has_succeeded};
use crate::campaign::program::{arguments, number_from_zero};
use crate::campaign::support::Prepare;
use crate::events::scheduled;

/// The time for which the trial waits for a success after a start or a failure.
const HORIZON: VirtualDuration = VirtualDuration::secs(20);

/// The longest response time that the generator's durations allow for.
const NOMINAL_RESPONSE: VirtualDuration = VirtualDuration::millis(50);

/// The times of the requests whose responses are measured, in milliseconds. Uneven gaps meet a periodic task in different phases.
const ROUNDS: [u64; 5] = [0, 37, 111, 263, 419];

/// The value of every write.
const VALUE: i64 = 7;

/// What became of an acknowledged write when all nodes restarted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::campaign) enum Restart {
    /// A read returned it after this time.
    Kept(VirtualDuration),
    /// A read returned it even after the disks were erased, so the program need not have been written to restart.
    Elsewhere,
    /// A read returned something else.
    Lost,
    /// The write or the read did not succeed.
    Unknown,
}

/// The results of a node program's trial.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ProgramTrial {
    /// The longer of the times until a new cluster serves a write, and until it does so without its leader.
    election: Option<VirtualDuration>,
    /// The longest time that a healthy cluster took to serve a write or a read.
    pub(in crate::campaign) response: Option<VirtualDuration>,
    /// Whether every node acknowledged a write.
    pub(in crate::campaign) forwards: bool,
    /// Whether a node has reported that it leads.
    pub reports_roles: bool,
    /// Whether the program works only if its nodes are named from `n0`.
    pub(in crate::campaign) needs_node_zero: bool,
    pub(in crate::campaign) restart: Restart,
}

impl ProgramTrial {
    /// The name of the strategy option that has the results.
    pub const OPTION: &'static str = "trial";

    const UNKNOWN: Self = Self {
        election: None,
        response: None,
        forwards: false,
        reports_roles: false,
        needs_node_zero: false,
        restart: Restart::Unknown,
    };

    /// Tries a variant on a number of nodes, calling `on_phase` before each run. The results are meaningless after an interrupt.
    pub fn run(
        variant: &Variant,
        nodes: usize,
        prepare: Prepare<'_>,
        interrupted: &AtomicBool,
        on_phase: &dyn Fn(&str),
    ) -> Self {
        let mut scenario = Scenario::new(Model::Register, nodes, &variant.strategy.name);
        scenario.engine = Some(anachron_scenario::LATEST_ENGINE);
        scenario.keys = vec!["0".to_owned()];
        let network = &mut scenario.cluster.network;
        network.between_nodes.latency = Distribution::Constant(VirtualDuration::micros(500));
        network.with_clients.latency = Distribution::Constant(VirtualDuration::micros(100));
        scenario.variants[0].strategy.options = arguments(variant);

        let (trial, has_error) = Self::run_on(&scenario, prepare, interrupted, on_phase);
        if trial.response.is_some() && !has_error {
            return trial;
        }
        // Maelstrom's `--node-count` starts at `n0`, and some programs rely on that.
        number_from_zero(&mut scenario);
        match Self::run_on(&scenario, prepare, interrupted, on_phase) {
            (other, false) if other.response.is_some() => Self { needs_node_zero: true, ..other },
            // A trial that has learned nothing keeps Maelstrom's names.
            _ => Self { needs_node_zero: trial.response.is_none(), ..trial },
        }
    }

    /// Returns the results, and whether a node broke the protocol in a healthy cluster.
    fn run_on(
        scenario: &Scenario,
        prepare: Prepare<'_>,
        interrupted: &AtomicBool,
        on_phase: &dyn Fn(&str),
    ) -> (Self, bool) {
        let Ok(experiment) = prepare(scenario, &scenario.variants[0]) else { return (Self::UNKNOWN, false) };
        let entry_nodes = scenario.node_ids().collect();
        let bench = Bench { experiment: &experiment, scenario, entry_nodes, timeout: Some(HORIZON) };
        let runs = Runs { bench, interrupted };
        let write = Operation::Write(VALUE.into());

        on_phase("waiting for the first response");
        let first = runs.until_success(runs.empty(), VirtualTime::ZERO + MIN_GAP, &write);
        let Some((startup, _)) = first.success else { return (Self::UNKNOWN, first.has_error) };

        on_phase("measuring responses and a restart");
        let settled = VirtualTime::ZERO + startup.saturating_mul(2) + NOMINAL_ELECTION;
        let mut environment = runs.empty();
        for offset in ROUNDS {
            runs.bench.add_round(&mut environment, settled + VirtualDuration::millis(offset), &write);
        }
        // The first response took no longer than the startup. A kill keeps unsynced data, so a missing sync remains a bug for the
        // search to find.
        let killed = settled + startup + VirtualDuration::secs(1);
        let restarted = killed + MIN_GAP;
        let read_back = |fault: fn(NodeId) -> Fault| {
            let faults = scenario.node_ids().map(|node| scheduled(fault(node), killed, Some(restarted)));
            let environment = Environment { faults: faults.collect(), ..environment.clone() };
            runs.until_success(environment, restarted, &Operation::Read)
        };
        let second = read_back(|node| Fault::Kill { node });
        let acknowledged =
            second.records.iter().filter(|record| !record.operation.is_read() && has_succeeded(record));
        let responses: Vec<(VirtualDuration, NodeId)> =
            acknowledged.filter_map(|record| runs.response(record)).collect();
        let wipe = |node| Fault::Crash { node, tail: UnsyncedTail::Lose, wipe: true };
        let restart = match &second.success {
            _ if responses.is_empty() => Restart::Unknown,
            Some(_) if second.has_read_value() && read_back(wipe).has_read_value() => Restart::Elsewhere,
            Some((time, _)) if second.has_read_value() => Restart::Kept(*time),
            Some(_) => Restart::Lost,
            None => Restart::Unknown,
        };

        on_phase("measuring reads");
        let write_time = responses.iter().map(|&(time, _)| time).max();
        let response = write_time.map(|time| time.max(runs.read_time(settled, time).unwrap_or_default()));

        on_phase("measuring a failover");
        let failover = runs.failover(&responses, settled);
        let trial = Self {
            election: failover.max(Some(startup)),
            response,
            forwards: scenario.node_ids().all(|node| responses.iter().any(|&(_, other)| other == node)),
            reports_roles: first.has_leader,
            needs_node_zero: false,
            restart,
        };
        (trial, first.has_error || second.has_error)
    }

    /// Returns the results for a scenario in which the program's clocks run `clock_speed` times as fast.
    pub(in crate::campaign) fn at_speed(self, clock_speed: u64) -> Trial {
        let scaled = |time: VirtualDuration| VirtualDuration(time.0 / 1_000 / clock_speed * 1_000);
        let response = self.response.map(scaled);
        let restart =
            if let Restart::Kept(time) = self.restart { Restart::Kept(scaled(time)) } else { self.restart };
        // Every simulated second is costly, so a run is stretched no more than its deadlines require.
        let election_scale = self.election.map_or(1, |time| scaled(time).0.div_ceil(MAX_NOMINAL_ELECTION.0));
        let response_scale = response.map_or(1, |time| time.0.div_ceil(NOMINAL_RESPONSE.0));
        Trial {
            time_scale: election_scale.max(response_scale).max(1),
            // A warm-up precedes the run.
            startup: VirtualDuration::ZERO,
            reaches_leader: self.forwards,
            is_persistent: matches!(restart, Restart::Kept(_) | Restart::Elsewhere),
            program: Some(Self { response, restart, ..self }),
        }
    }
}

/// The runs of a trial, in which each request has its own client, because a node may drop or hold it.
struct Runs<'a> {
    bench: Bench<'a>,
    interrupted: &'a AtomicBool,
}

impl Runs<'_> {
    fn empty(&self) -> Environment {
        self.bench.environment(0, VirtualTime::ZERO)
    }

    /// Returns the duration of an operation, and the node that it was sent to.
    fn response(&self, record: &Record) -> Option<(VirtualDuration, NodeId)> {
        let nodes = &self.bench.entry_nodes;
        let time = round_up(VirtualDuration(record.end?.0.abs_diff(record.call.0)));
        Some((time, nodes[record.client.index() % nodes.len()]))
    }

    /// Writes a value to a healthy cluster, reads it back, and returns the duration of the slowest successful read.
    fn read_time(&self, at: VirtualTime, write_time: VirtualDuration) -> Option<VirtualDuration> {
        let mut environment = self.empty();
        self.bench.add_round(&mut environment, at, &Operation::Write(VALUE.into()));
        let records = self.until_success(environment, at + write_time, &Operation::Read).records;
        let reads = records.iter().filter(|record| record.operation.is_read() && has_succeeded(record));
        reads.filter_map(|record| Some(self.response(record)?.0)).max()
    }

    /// Returns the time to serve a write after the leader is cut off. Nodes need not report who leads, so this tries each in turn,
    /// starting with the one that responded fastest, until an outage is noticeable.
    fn failover(&self, responses: &[(VirtualDuration, NodeId)], at: VirtualTime) -> Option<VirtualDuration> {
        let slowest = responses.iter().map(|&(time, _)| time).max()?;
        let mut nodes = self.bench.entry_nodes.clone();
        anachron_sorted::by_key(&mut nodes, |&node| {
            let times = responses.iter().filter(|&&(_, other)| other == node).map(|&(time, _)| time);
            times.min().unwrap_or(HORIZON)
        });
        for node in nodes {
            let mut environment = self.empty();
            let isolation = Fault::Isolate { alone: vec![Endpoint::Node(node)] };
            environment.faults.push(scheduled(isolation, at, None));
            let (time, _) = self.until_success(environment, at, &Operation::Write(VALUE.into())).success?;
            if time > (slowest + MIN_GAP).saturating_mul(2) {
                return Some(time);
            }
        }
        None
    }

    /// Keeps sending an operation to every node from `start`, until one of those succeeds.
    fn until_success(
        &self,
        mut environment: Environment,
        start: VirtualTime,
        operation: &Operation,
    ) -> Observed {
        let first_client = environment.clients.len();
        environment.duration = (start + HORIZON).since(VirtualTime::ZERO);
        let mut elapsed = VirtualDuration::millis(1);
        while elapsed < HORIZON {
            self.bench.add_round(&mut environment, start + elapsed, operation);
            elapsed = elapsed + MIN_GAP.max(VirtualDuration(elapsed.0 / 5));
        }

        let is_done = AtomicBool::new(self.interrupted.load(Ordering::Relaxed));
        let mut watcher = Watcher {
            start,
            first_client,
            is_done: &is_done,
            interrupted: self.interrupted,
            observed: Observed::default(),
        };
        let run = self.bench.experiment.strategy.simulate(&environment, &mut watcher, &is_done);
        Observed { records: run.history.records, ..watcher.observed }
    }
}

#[derive(Default)]
struct Observed {
    /// The time until the first success, and its result.
    success: Option<(VirtualDuration, Reply)>,
    has_leader: bool,
    /// Whether a node broke the protocol before any fault.
    has_error: bool,
    records: Vec<Record>,
}

impl Observed {
    fn has_read_value(&self) -> bool {
        self.success.as_ref().is_some_and(|(_, reply)| *reply == Reply::Value(VALUE.into()))
    }
}

/// Ends a run at the first success of a client from `first_client` on.
struct Watcher<'a> {
    start: VirtualTime,
    first_client: usize,
    is_done: &'a AtomicBool,
    interrupted: &'a AtomicBool,
    observed: Observed,
}

impl Observer for Watcher<'_> {
    fn reads(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        let observed = &mut self.observed;
        match event.what {
            EventKind::Role { leads, .. } => observed.has_leader |= leads,
            EventKind::Broken { .. } => {
                observed.has_error |= self.first_client == 0 || event.time < self.start;
            }
            EventKind::Return { client, outcome: Outcome::Ok(reply), .. }
                if client.index() >= self.first_client =>
            {
                observed.success.get_or_insert((round_up(event.time.since(self.start)), reply));
            }
            _ => {}
        }
        if observed.success.is_some() || self.interrupted.load(Ordering::Relaxed) {
            self.is_done.store(true, Ordering::Relaxed);
        }
    }
}

/// Rounds to whole milliseconds, so that the text of the results is exact.
fn round_up(time: VirtualDuration) -> VirtualDuration {
    VirtualDuration::millis(time.0.div_ceil(1_000_000))
}

impl fmt::Display for ProgramTrial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = |time: Option<VirtualDuration>| {
            time.map_or("unknown".to_owned(), |time| format!("{}ms", time.0 / 1_000_000))
        };
        let answer = |is_true| if is_true { "yes" } else { "no" };
        let restart = match self.restart {
            Restart::Kept(after) => time(Some(after)),
            Restart::Elsewhere => "elsewhere".to_owned(),
            Restart::Lost => "lost".to_owned(),
            Restart::Unknown => time(None),
        };
        write!(
            f,
            "election={},response={},forwards={},roles={},first={},restart={restart}",
            time(self.election),
            time(self.response),
            answer(self.forwards),
            answer(self.reports_roles),
            if self.needs_node_zero { "n0" } else { "n1" }
        )
    }
}

impl FromStr for ProgramTrial {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut trial = Self::UNKNOWN;
        for field in text.split(',') {
            let (name, value) = field.split_once('=').unwrap_or((field, ""));
            let time = parse_duration(value).ok().filter(|&time| time <= HORIZON).map(round_up);
            match (name, value, time) {
                ("election" | "response" | "restart", "unknown", _) => {}
                ("election", _, Some(_)) => trial.election = time,
                ("response", _, Some(_)) => trial.response = time,
                ("restart", _, Some(time)) => trial.restart = Restart::Kept(time),
                ("restart", "elsewhere", _) => trial.restart = Restart::Elsewhere,
                ("restart", "lost", _) => trial.restart = Restart::Lost,
                ("forwards", "yes" | "no", _) => trial.forwards = value == "yes",
                ("roles", "yes" | "no", _) => trial.reports_roles = value == "yes",
                ("first", "n0" | "n1", _) => trial.needs_node_zero = value == "n0",
                _ => return Err(format!("`{}` is not a result of a trial", field.escape_debug())),
            }
        }
        Ok(trial)
    }
}
