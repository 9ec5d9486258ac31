//! Generates a test's client operations and faults from a seed.
//!
//! ```text
//! lin-kv, 5 nodes, 10 s, 100 operations per second, partitions, seed 17
//! → 1,000 scheduled operations from 5 clients; a partition from 0.1 s to 4.2 s; …
//! ```
//!
//! The result is an ordinary [`Scenario`], which can be saved, rerun and shrunk.
//!
//! # Differences from Maelstrom
//!
//! **Maelstrom:** The next operation goes to any free client, and none starts after `--time-limit`. After an indefinite result, a
//! client gets a new ID, except in `lin-kv`, `unique-ids` and the transaction workloads.
//!
//! **Anachron:** Client IDs are fixed, and operations and keys are assigned in advance. If a node has several clients, about a
//! quarter of its operations start together with the previous one.
//!
//! Maelstrom stops the nodes when the last operation completes. Anachron stops them one client timeout after the final reads
//! start or, without any, after `--time-limit`. A node error before then fails the test.

mod backlog;
mod faults;

use anachron_environment::Workload as ClientWorkload;
use anachron_history::{History, Record};
use anachron_node::Random;
use anachron_scenario::{
    AfterTimeout, ClientPlan, Cluster, Link, NodeChoice, Recovery, Retry, Scenario, ScriptedOperation,
    Strategy, Variant,
};
use anachron_sim::Distribution;
use anachron_vocabulary::{Key, NodeId, Operation, Outcome, Ratio, VirtualDuration, VirtualTime};

use crate::runtime::check::timestamp;
use crate::runtime::consumer::FINAL_POLL_LIMIT;
use crate::runtime::generator::OperationGenerator;
use crate::runtime::{SharedState, Workload};

/// A class of faults to inject.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Nemesis {
    /// Partitions the network into two sides, possibly with a bridge node, or isolates one node.
    Partition,
    /// Kills nodes and restarts them later.
    Kill,
    /// Kills nodes and restarts them immediately.
    Restart,
    /// Pauses nodes temporarily.
    Pause,
    /// Makes clocks jump and drift.
    Clock,
    /// Duplicates messages.
    Duplicate,
}

impl Nemesis {
    /// All nemeses, with their command-line names.
    pub const ALL: [(&'static str, Self); 6] = [
        ("partition", Self::Partition),
        ("kill", Self::Kill),
        ("restart", Self::Restart),
        ("pause", Self::Pause),
        ("clock", Self::Clock),
        ("duplicate", Self::Duplicate),
    ];
}

/// The parameters of a test, as given on the command line.
#[derive(Clone, Debug)]
pub(crate) struct Test {
    /// The workload.
    pub workload: Workload,
    /// The node names.
    pub nodes: Vec<String>,
    /// The number of clients. Each sends its requests to one node.
    pub clients: usize,
    /// The mean interval between operations, or `None` to generate none.
    pub pause: Option<VirtualDuration>,
    /// How long clients send requests.
    pub time: VirtualDuration,
    /// The latency between nodes.
    pub latency: Distribution,
    /// The probability that a message between nodes is dropped.
    pub loss: Ratio,
    /// The faults to inject.
    pub nemeses: Vec<Nemesis>,
    /// The mean interval between faults.
    pub nemesis_interval: VirtualDuration,
    /// The number of keys that are active at a time.
    pub keys: usize,
    /// The maximum number of steps in a transaction.
    pub steps: usize,
    /// The number of writes to a key before it is replaced, in the transaction and `kafka` workloads.
    pub writes: usize,
}

/// The ID of the random stream for test generation, which is distinct from the simulator's streams.
const STREAM: u64 = 0x74 << 56;

/// The time allowed for nodes to converge after all faults end, before each client's final read.
pub(crate) const QUIET_PERIOD: VirtualDuration = VirtualDuration::secs(10);

/// The minimum time allowed for slow nodes to converge after the last acknowledged write.
pub(crate) const MIN_QUIET_PERIOD: VirtualDuration = VirtualDuration::secs(5);

/// Returns whether `operation` is a write that final reads must reflect.
pub(crate) fn is_update(operation: &Operation) -> bool {
    matches!(operation, Operation::Add(_) | Operation::Increment(_) | Operation::Enqueue(_))
}

/// Returns the acknowledgement time if `record` is an acknowledged update.
pub(crate) fn update_ack_time(record: &Record) -> Option<VirtualTime> {
    let end =
        record.end.filter(|_| is_update(&record.operation) && matches!(record.outcome, Outcome::Ok(_)))?;
    u64::try_from(end.0).ok().map(VirtualTime)
}

/// The time at which clients start, unless the nodes need longer to answer `init` and `topology`.
const CLIENT_START: VirtualTime = VirtualTime(100_000_000);

/// On average, one operation in this many is called at the same time as the previous one, by another client of the
/// same node, if there is one.
const BURST_ODDS: u64 = 4;

impl Test {
    /// Returns the clients' timeout.
    fn timeout(&self) -> VirtualDuration {
        match self.workload {
            // The cast is safe, because a mean latency is a few seconds at most.
            #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
            Workload::LinKv => {
                VirtualDuration::secs(1).max(VirtualDuration(self.latency.mean() as u64).saturating_mul(10))
            }
            // One operation may involve several requests.
            Workload::Kafka => FINAL_POLL_LIMIT + VirtualDuration::secs(1),
            _ => VirtualDuration::secs(5),
        }
    }

    /// Returns the time at which the final reads start in the result of [`Self::scenario_with_operations`].
    pub(crate) fn final_reads_start(&self) -> VirtualTime {
        CLIENT_START + self.time + QUIET_PERIOD
    }

    /// Returns the time at which the final reads start in a scenario of this test, whose clients may start
    /// later than usual.
    pub(crate) fn final_reads_start_in(&self, scenario: &Scenario) -> VirtualTime {
        self.final_reads_start() + self.start_delay(scenario)
    }

    /// Returns the time from which the reads in a run of `scenario` must reflect every update.
    ///
    /// This is later than the start of the final reads if an update was acknowledged too late for nodes to
    /// converge, which can happen in real time even [without a backlog](Self::without_backlog).
    pub(crate) fn convergence_deadline(&self, scenario: &Scenario, history: &History) -> VirtualTime {
        let start = self.final_reads_start_in(scenario);
        // A final poll waits for the messages that have been acknowledged.
        if self.workload == Workload::Kafka {
            return start;
        }
        let acknowledged = history.records.iter().filter_map(update_ack_time);
        acknowledged.map(|time| time + MIN_QUIET_PERIOD).fold(start, VirtualTime::max)
    }

    /// Returns the duration of a scenario whose clients start at [`CLIENT_START`].
    fn duration(&self) -> VirtualDuration {
        let end =
            if self.workload.has_final_reads() { self.final_reads_start() } else { CLIENT_START + self.time };
        // Leave time for the last operation to complete.
        end.since(VirtualTime::ZERO) + self.timeout()
    }

    fn start_delay(&self, scenario: &Scenario) -> VirtualDuration {
        VirtualDuration(scenario.duration.0.saturating_sub(self.duration().0))
    }

    /// Returns a copy of `scenario` whose clients and faults start after the nodes' setup, or `None` if the run
    /// that produced `shared` was not stopped by [`RunOptions::stop_if_late`](crate::runtime::RunOptions::stop_if_late).
    pub(crate) fn with_later_start(&self, scenario: &Scenario, shared: &SharedState) -> Option<Scenario> {
        let delay = VirtualDuration(shared.lock().setup_time?.0.next_multiple_of(CLIENT_START.0));
        let mut later = scenario.clone();
        for scripted in crate::runtime::scenario::scripted_operations(&mut later) {
            scripted.at += delay;
        }
        for fault in &mut later.faults {
            fault.at += delay;
            fault.until = fault.until.map(|until| until + delay);
        }
        if !later.fault_plan.is_empty() {
            later.fault_plan.from += delay;
            later.fault_plan.until += delay;
        }
        later.duration = self.duration() + self.start_delay(scenario) + delay;
        Some(later)
    }

    #[cfg(test)]
    pub(crate) fn scenario(&self, seed: u64) -> Scenario {
        self.scenario_with_operations(seed, self.workload.operation_names())
    }

    /// Generates the scenario for `seed`, with only the operations that have these `names`. They keep their
    /// relative frequencies, and the workload keeps its final reads.
    ///
    /// # Panics
    /// Panics if `names` has none of the workload's [operations](Workload::operation_names).
    pub(crate) fn scenario_with_operations(&self, seed: u64, names: &[&str]) -> Scenario {
        assert!(
            self.workload.operation_names().iter().any(|name| names.contains(name)),
            "`names` must include an operation of the workload"
        );
        let mut random = Random::new(seed, STREAM);
        let mut generator = OperationGenerator::new(self);
        let mut scripts = vec![Vec::new(); self.clients];
        let mut time = CLIENT_START;
        // The time and first client of the current burst, in which clients of one node call concurrently.
        let mut burst: Option<(VirtualTime, usize)> = None;
        let mut client = 0;
        while let Some(pause) = self.pause.filter(|_| time < CLIENT_START + self.time) {
            let nodes = self.nodes.len();
            let next_client_of_node =
                if client + nodes < self.clients { client + nodes } else { client % nodes };
            let at = if let Some((at, first)) = burst
                && first != next_client_of_node
                && random.below(BURST_ODDS) == 0
            {
                client = next_client_of_node;
                at
            } else {
                client = usize::try_from(random.below(self.clients as u64))
                    .expect("the index is less than the number of clients");
                burst = Some((time, client));
                time
            };
            let (key, operation) = generator.generate_one_of(names, &mut random);
            scripts[client].push(ScriptedOperation { at, key, operation, node: None });
            time += VirtualDuration(1 + random.below(pause.0.saturating_mul(2)));
        }
        if self.workload.has_final_reads() {
            for script in &mut scripts {
                let read = if self.workload == Workload::Kafka { Operation::Drain } else { Operation::Read };
                let at = self.final_reads_start();
                script.push(ScriptedOperation { at, key: Key(0), operation: read, node: None });
            }
        }
        let clients = scripts.into_iter().enumerate().map(|(number, script)| self.client(number, script));
        let seconds = self.time.0 / 1_000_000_000;
        let mut scenario = Scenario::new(self.workload.model(), self.nodes.len(), "program");
        scenario.id = format!("test-{}", self.workload);
        scenario.title = format!("{} on {} nodes for {seconds} s", self.workload, self.nodes.len());
        "Clients send the workload's requests to nodes that run the program under test."
            .clone_into(&mut scenario.setup);
        anachron_scenario::DEPENDS_ON_PROGRAM.clone_into(&mut scenario.result);
        "Generated by `anachron test`.".clone_into(&mut scenario.source);
        scenario.keys = generator.keys();
        scenario.cluster = self.cluster();
        scenario.clients = clients.collect();
        faults::add_faults(self, seed, &mut scenario);
        // A nemesis kills processes, as in Maelstrom, and cuts no power.
        scenario.simulation.program_disk = Some(false);
        scenario.duration = self.duration();
        scenario.recovery = Recovery { heal: false, settle: VirtualDuration::secs(2) };
        scenario.variants = vec![variant(seed)];
        scenario
    }

    /// Returns a copy of `scenario` without the operations that clients could not start in time, or `None` if
    /// there was no backlog that could affect the verdict.
    ///
    /// If nodes are slower than the request rate, clients would otherwise still be working through their
    /// scripts when the final reads should start. In `lin-kv` and the transaction workloads, they would use
    /// keys that faster clients have retired.
    pub(crate) fn without_backlog(&self, scenario: &Scenario, history: &History) -> Option<Scenario> {
        let called_at_or_after = |time: VirtualTime, record: &Record| record.call >= timestamp(time.0);
        if !self.workload.has_dedicated_checker() {
            return backlog::thin_slow_clients(scenario, history, self.time);
        }
        if !self.workload.has_final_reads() {
            return None;
        }
        let cutoff = VirtualTime(self.final_reads_start_in(scenario).0 - MIN_QUIET_PERIOD.0);
        let time_limit = CLIENT_START + self.start_delay(scenario) + self.time;
        let mut has_backlog = history.records.iter().filter_map(update_ack_time).any(|end| end > cutoff);
        let mut shorter = scenario.clone();
        for (index, client) in shorter.clients.iter_mut().enumerate() {
            let ClientWorkload::Script(script) = &mut client.workload else { continue };
            let called: Vec<&Record> =
                history.records.iter().filter(|record| record.client.index() == index).collect();
            let in_time = called.iter().filter(|record| !called_at_or_after(time_limit, record)).count();
            let scheduled = script.len() - 1;
            has_backlog |= called.len() < scheduled
                || called[..scheduled].iter().any(|record| called_at_or_after(cutoff, record));
            script.drain(in_time.min(scheduled)..scheduled);
        }
        has_backlog.then_some(shorter)
    }

    fn client(&self, index: usize, script: Vec<ScriptedOperation>) -> ClientPlan {
        ClientPlan {
            name: format!("c{}", index + 1),
            workload: ClientWorkload::Script(script),
            choice: NodeChoice::Fixed(NodeId::from_index(index % self.nodes.len())),
            timeout: self.timeout(),
            retry: Retry {
                attempts: 1,
                backoff: Distribution::ZERO,
                backoff_multiplier: None,
                max_backoff: None,
                after_timeout: AfterTimeout::GiveUp,
                lock_retry_interval: None,
                deadline: None,
            },
        }
    }

    fn cluster(&self) -> Cluster {
        let mut cluster = Cluster::with_nodes(self.nodes.len());
        cluster.nodes.clone_from(&self.nodes);
        // With a constant latency, Maelstrom delivers messages in order. A link whose latency is a fixed delay plus
        // jitter is therefore FIFO too.
        let fifo = match self.latency {
            Distribution::Constant(_) | Distribution::Shifted { .. } => true,
            Distribution::Uniform { low, .. } => low > VirtualDuration::ZERO,
            _ => false,
        };
        cluster.network.between_nodes =
            Link { drop: self.loss, fifo, ..Link::reliable(self.latency.clone()) };
        // The link between a client and its node has no latency, because longer operations can hide anomalies.
        cluster.network.with_clients = Link::reliable(Distribution::ZERO);
        cluster
    }
}

/// Returns a test scenario's only variant, in which the nodes run the program.
pub(crate) fn variant(seed: u64) -> Variant {
    let mut variant = Variant::new("program", Strategy::named("program"));
    "The node program passed with `--bin`".clone_into(&mut variant.title);
    variant.result = Some(anachron_scenario::DEPENDS_ON_PROGRAM.to_owned());
    variant.seed = seed;
    variant
}
