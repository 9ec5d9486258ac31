//! Measures in a few short runs what the chaos generator must know about a strategy: how fast it reacts to failures, and whether
//! its nodes lead a client to the leader. A node program has a [trial of its own](program).
//!
//! The runs depend only on the strategy and its options, so every machine measures the same.

mod program;

use anachron_history::Record;
use anachron_scenario::Scenario;
use anachron_sim::{
    AfterTimeout, ClientPlan, Distribution, Environment, Fault, NodeChoice, ScheduledFault,
    ScriptedOperation, Workload,
};
use anachron_strategies::Mode;
use anachron_strategies::mode::Cluster;
use anachron_trace::TraceLevel;
use anachron_vocabulary::{Endpoint, Key, NodeId, Operation, Outcome, Ratio, VirtualDuration, VirtualTime};
pub use program::ProgramTrial;
pub(super) use program::Restart;

use super::behavior::run_observed;
use super::support::Prepare;
use crate::Experiment;
use crate::events::scheduled;
use crate::shrink::without_bug;

/// The time to elect a leader for which the generator's durations are written.
const NOMINAL_ELECTION: VirtualDuration = VirtualDuration::millis(200);

/// The longest time to elect a leader that those durations still allow for.
const MAX_NOMINAL_ELECTION: VirtualDuration = VirtualDuration::millis(450);

/// The time within which they expect a lost message to be sent again.
const NOMINAL_RESEND: VirtualDuration = VirtualDuration::millis(100);

/// The times for which a trial waits for a success. The longer one is tried only if the shorter one is not enough.
const HORIZONS: [VirtualDuration; 2] = [VirtualDuration::secs(1), VirtualDuration::secs(30)];

/// The time after which the periodic work of a slow strategy has also been done.
const LONG_WAIT: VirtualDuration = VirtualDuration::secs(10);

/// The shortest time between two rounds of requests. Later rounds are a tenth of the elapsed time apart.
const MIN_GAP: VirtualDuration = VirtualDuration::millis(25);

/// The number of seeds of whose times the median is taken, so that a split vote does not count.
const SEEDS: u64 = 3;

/// The results of the trial.
#[derive(Clone, Copy, Debug)]
pub(super) struct Trial {
    /// The factor by which the strategy is slower than the generator's durations assume.
    pub(super) time_scale: u64,
    /// The time until a new cluster serves an update.
    pub(super) startup: VirtualDuration,
    /// Whether every node serves, forwards or redirects a request.
    pub(super) reaches_leader: bool,
    /// Whether an update survives the restart of all nodes. It is measured only for a program, since a mode declares it.
    pub(super) is_persistent: bool,
    /// The results for a node program, in the scenario's time.
    pub(super) program: Option<ProgramTrial>,
}

impl Trial {
    /// What the generators without a trial assume.
    pub(super) const ASSUMED: Self = Self {
        time_scale: 1,
        startup: VirtualDuration::ZERO,
        reaches_leader: true,
        is_persistent: true,
        program: None,
    };

    /// Tries the strategy of a scenario's first variant, without its injected bugs, on that scenario's cluster.
    pub(super) fn run(mode: &Mode, scenario: &Scenario, prepare: Prepare<'_>) -> Self {
        let Ok(experiment) = prepare(scenario, &without_bug(&scenario.variants[0])) else {
            return Self::ASSUMED;
        };
        let mut entry_nodes: Vec<NodeId> = scenario.node_ids().collect();
        if mode.cluster == Cluster::Locks {
            // The workers contend for one lock, so only the last is asked.
            entry_nodes.drain(..entry_nodes.len() - 1);
        }
        let bench = Bench { experiment: &experiment, scenario, entry_nodes, timeout: None };

        let mut trial = bench.measure_times();
        let settled = VirtualTime::ZERO + HORIZONS[0].saturating_mul(trial.time_scale);
        trial.reaches_leader = mode.cluster == Cluster::Locks || bench.reaches_leader(settled);
        trial
    }
}

/// A healthy cluster, in which clients and faults are tried.
struct Bench<'a> {
    experiment: &'a Experiment,
    scenario: &'a Scenario,
    entry_nodes: Vec<NodeId>,
    /// The timeout of each request in a round, or `None` for the duration of the run.
    timeout: Option<VirtualDuration>,
}

impl Bench<'_> {
    fn measure_times(&self) -> Trial {
        let Some(startup) = median(&|seed| self.time_to_serve(seed, VirtualTime::ZERO, &[])) else {
            return Trial::ASSUMED;
        };

        let settled = VirtualTime::ZERO + startup.saturating_mul(3) + NOMINAL_ELECTION;
        // A slow strategy may serve requests long before it is ready for a failover.
        let failover = [settled, settled + LONG_WAIT]
            .into_iter()
            .find_map(|at| median(&|seed| self.time_to_fail_over(seed, at)));

        let election = startup.max(failover.unwrap_or_default());
        let time_scale = if election > MAX_NOMINAL_ELECTION {
            election.0.div_ceil(NOMINAL_ELECTION.0)
        } else if election > NOMINAL_RESEND {
            1
        } else {
            // The strategy has waited for no timeout so far.
            self.time_to_resend(settled).map_or(1, |time| time.0 / NOMINAL_RESEND.0)
        };
        Trial { time_scale: time_scale.max(1), startup, ..Trial::ASSUMED }
    }

    fn time_to_fail_over(&self, seed: u64, at: VirtualTime) -> Option<VirtualDuration> {
        let (observer, _) =
            run_observed(self.experiment, &self.environment(seed, at), TraceLevel::Invariants);
        let isolation = Fault::Isolate { alone: vec![Endpoint::Node(observer.leader.unwrap_or(NodeId(0)))] };
        self.time_to_serve(seed, at, &[scheduled(isolation, at, None)])
    }

    /// Returns the time from `start` until an update succeeds. Each has its own client, because a node may drop or hold it.
    fn time_to_serve(
        &self,
        seed: u64,
        start: VirtualTime,
        faults: &[ScheduledFault],
    ) -> Option<VirtualDuration> {
        HORIZONS.into_iter().find_map(|horizon| {
            let mut environment = self.environment(seed, start + horizon);
            environment.faults = faults.to_vec();

            let mut elapsed = VirtualDuration::millis(1);
            while elapsed < horizon {
                self.add_round(&mut environment, start + elapsed, &self.scenario.model.probe());
                elapsed = elapsed + MIN_GAP.max(VirtualDuration(elapsed.0 / 10));
            }
            self.first_success(&environment, start)
        })
    }

    /// Returns the time that an update takes if the first messages for it are lost.
    fn time_to_resend(&self, start: VirtualTime) -> Option<VirtualDuration> {
        let nodes: Vec<Endpoint> = self.scenario.node_ids().map(Endpoint::Node).collect();
        let outage = Fault::Cut { from: nodes.clone(), to: nodes };
        let mut environment = self.environment(0, start + LONG_WAIT);
        environment.faults.push(scheduled(outage, start, Some(start + MIN_GAP)));
        self.add_round(&mut environment, start, &self.scenario.model.probe());
        self.first_success(&environment, start)
    }

    fn reaches_leader(&self, start: VirtualTime) -> bool {
        let mut environment = self.environment(0, start + start.since(VirtualTime::ZERO));
        for &node in &self.entry_nodes {
            let mut client = self.client(start, self.scenario.model.probe());
            client.choice = NodeChoice::Leader(vec![node]);
            client.timeout = VirtualDuration::millis(300);
            client.retry.attempts = 60;
            client.retry.after_timeout = AfterTimeout::SameRequest;
            client.retry.backoff = Distribution::Constant(VirtualDuration::millis(50));
            add_client(&mut environment, client);
        }

        // If nothing succeeds, the reason is not the routing.
        let records = self.simulate(&environment);
        records.iter().all(has_succeeded) || !records.iter().any(has_succeeded)
    }

    fn environment(&self, seed: u64, end: VirtualTime) -> Environment {
        let mut environment = Environment {
            seed,
            duration: end.since(VirtualTime::ZERO),
            recovery: None,
            clients: Vec::new(),
            faults: Vec::new(),
            operator: Vec::new(),
            link_overrides: Vec::new(),
            ..self.experiment.world.clone()
        };
        environment.network.drop = Ratio::ZERO;
        environment.client_network.drop = Ratio::ZERO;
        environment
    }

    /// Sends one update to each node, and waits for the responses until the end.
    fn add_round(&self, environment: &mut Environment, at: VirtualTime, operation: &Operation) {
        for &node in &self.entry_nodes {
            let mut client = self.client(at, operation.clone());
            client.choice = NodeChoice::Fixed(node);
            client.timeout = self.timeout.unwrap_or(environment.duration);
            client.retry.attempts = 1;
            add_client(environment, client);
        }
    }

    fn client(&self, at: VirtualTime, operation: Operation) -> ClientPlan {
        let script = vec![ScriptedOperation { at, key: Key(0), operation, node: None }];
        self.scenario.cluster.client("trial", Workload::Script(script))
    }

    fn first_success(&self, environment: &Environment, start: VirtualTime) -> Option<VirtualDuration> {
        let records = self.simulate(environment);
        let end =
            records.iter().filter(|record| has_succeeded(record)).filter_map(|record| record.end).min()?;
        Some(VirtualTime(end.0.unsigned_abs()).since(start))
    }

    /// Returns the operations of a run. A panic ends it, and is left for the search to report.
    fn simulate(&self, environment: &Environment) -> Vec<Record> {
        let (_, run) = run_observed(self.experiment, environment, TraceLevel::Invariants);
        run.map(|run| run.history.records).unwrap_or_default()
    }
}

/// Returns the median of a time over several seeds, or `None` if the first has none.
fn median(measure: &dyn Fn(u64) -> Option<VirtualDuration>) -> Option<VirtualDuration> {
    let mut times = vec![measure(0)?];
    times.extend((1..SEEDS).filter_map(measure));
    anachron_sorted::by_key(&mut times, |time| *time);
    Some(times[(times.len() - 1) / 2])
}

fn add_client(environment: &mut Environment, client: ClientPlan) {
    let name = format!("{}{}", client.name, environment.clients.len());
    environment.clients.push(ClientPlan { name, ..client });
}

fn has_succeeded(record: &Record) -> bool {
    matches!(record.outcome, Outcome::Ok(_))
}
