//! The data that the output of a test is rendered from.

use std::path::Path;

use anachron_environment::ScheduledFault;
use anachron_findings::{Assessment, Coverage};
use anachron_history::History;
use anachron_monitor::InvariantViolation;
use anachron_report::ReportInput;
use anachron_report::notice::Notice;
use anachron_scenario::Scenario;
use anachron_trace::Fingerprint;
use anachron_vocabulary::{OperationId, VirtualTime};

use crate::{Divergence, Finding, JournalEntry, NetStats, Verdict};

/// What was recorded of one seed of a test, and what its checks have found.
pub struct Run<'a> {
    /// The name of the workload.
    pub workload: &'static str,
    /// The scenario that ran.
    pub scenario: &'a Scenario,
    /// The seed.
    pub seed: u64,
    /// The hash of the run.
    pub fingerprint: Fingerprint,
    /// The clients' operations.
    pub history: &'a History,
    /// The recorded messages, in the order sent.
    pub journal: &'a [JournalEntry],
    /// The faults, with the targets that they had in this run.
    pub faults: &'a [ScheduledFault],
    /// The findings of every check.
    pub assessment: &'a Assessment,
    /// The result of the workload's checker.
    pub verdict: &'a Verdict,
    /// Why that checker has no verdict, unless it has one.
    pub undecided_reason: Option<String>,
    /// All violations of the protocol and of invariants that count.
    pub violations: &'a [InvariantViolation],
    /// The first reported state that breaks an invariant, whether or not it counts.
    pub state_violation: Option<&'a InvariantViolation>,
    /// The violations other than that of a reported state.
    pub protocol_errors: Vec<&'a InvariantViolation>,
    /// Kinds of operations that never succeeded, nodes that never responded, and unmet `available` expectations.
    pub liveness_failures: &'a [Finding],
    /// The sentence that reports low availability.
    pub availability_failure: Option<String>,
    /// The problems that do not affect the verdict.
    pub warnings: Vec<String>,
    /// How a second run of the seed has differed.
    pub divergence: Option<Divergence<'a>>,
}

/// The evidence and the explanations that the text shows.
pub struct Analysis<'a> {
    /// What the workload's checker has shown, if the run passes.
    pub pass_headline: String,
    /// The note on the first exception that did not end its node.
    pub exception: Option<Notice>,
    /// The suggestion to leave out the kinds of operation that never succeeded.
    pub operations_hint: Option<String>,
    /// A sentence on the first operation that did not succeed, if the availability is too low.
    pub first_unsuccessful: Option<String>,
    /// Whether a node was killed for exceeding a limit on CPU time.
    pub was_killed: bool,
    /// The evidence for the verdict.
    pub details: Details<'a>,
}

/// The evidence for a [`Verdict`].
pub enum Details<'a> {
    /// The evidence for [`Verdict::ConsistencyViolation`].
    Counterexample(Counterexample<'a>),
    /// For each of the first findings of [`Verdict::Incorrect`], the indices of the messages that led to it.
    Incorrect(Vec<Vec<usize>>),
    /// The evidence for a liveness failure or low availability, under any other verdict.
    FailedRequest(FailedRequest<'a>),
    /// There is nothing to show.
    None,
}

/// A violation of linearizability or of a consistency model.
pub struct Counterexample<'a> {
    /// The history, the explanation and the trace.
    pub input: ReportInput<'a>,
    /// For each of the last numbered operations, the indices of the messages that it waited for.
    pub awaited: Vec<Vec<usize>>,
    /// The warning that a limit has cut the explanation short.
    pub budget_warning: Option<String>,
}

/// A request that did not succeed, and what the nodes did while its client waited.
pub struct FailedRequest<'a> {
    /// The operation.
    pub id: OperationId,
    /// The time of its call.
    pub call: VirtualTime,
    /// The time at which it ended, or else the run did.
    pub end: VirtualTime,
    /// The history and the trace.
    pub input: ReportInput<'a>,
    /// Whether the workload is `unique-ids`, whose operations the history records under another name.
    pub is_unique_ids: bool,
    /// The first lines that the nodes logged in that time.
    pub log: Vec<NodeLine<'a>>,
    /// A summary of the last state that each of the first nodes reported.
    pub states: Vec<NodeLine<'a>>,
}

/// Something that a node has written.
pub struct NodeLine<'a> {
    /// The time at which it was written.
    pub time: VirtualTime,
    /// The name of the node.
    pub node: &'a str,
    /// The text.
    pub text: String,
}

/// The counts of a run's operations and messages.
pub struct Statistics<'a> {
    /// The number of operations that succeeded.
    pub successful: usize,
    /// The number of generated operations that never started, because their clients were still waiting.
    pub unsent: usize,
    /// The messages until the last operation ended.
    pub net: NetStats,
    /// The number of messages that nodes sent to nodes.
    pub messages_between_nodes: u64,
    /// Five quantiles, each with its stable latency in milliseconds. Empty unless the workload is a set.
    pub stable_latencies: &'a [(f64, u64)],
}

/// The fields that only the JSON record has.
pub struct Summary<'a> {
    /// The number of seeds that ran.
    pub runs: u64,
    /// The command that replays this one.
    pub replay: Option<&'a str>,
    /// The directory in which the run was saved.
    pub store: Option<&'a Path>,
    /// The headline of a violation of linearizability or of a consistency model.
    pub anomaly: Option<String>,
    /// Whether the program uses the lockstep protocol.
    pub is_lockstep: bool,
    /// Whether a second run has matched, if there was one.
    pub is_deterministic: Option<bool>,
    /// What the run has exercised.
    pub coverage: Coverage,
}
