//! Checks that nodes make progress. A cluster that rejects or ignores requests satisfies any safety property.
//!
//! | Rule | Violation |
//! |---|---|
//! | Jepsen's `stats` | A kind of operation never succeeds |
//! | Maelstrom's `echo` checker | An echo gets no response, although its node is up |
//! | Responsiveness | A node responds to none of its clients while the rest of the cluster works |
//!
//! With `--scenario`, the first rule applies only if two such operations failed at least 5 s apart, and neither overlapped with a
//! fault. Malformed responses fail the test if no request of that type succeeds, except for `list_committed_offsets`.
//!
//! Unlike in Maelstrom, a node that never answers a client fails the test if two requests to it were sent at least 5 s apart and
//! were not affected by a fault, and another node had responded successfully before the second request. The rule does not apply
//! with `--loss`.

use std::collections::BTreeSet;

use anachron_history::{History, Record, Timestamp};
use anachron_sim::{Environment, Fault, NodeChoice, Run, ScheduledFault};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{
    ClientId, Endpoint, NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime,
};

use super::Finding;
use crate::runtime::disruption::{is_disruptive, stopped_node};
use crate::runtime::{SharedState, Workload};

/// The rule of the findings of [`check_liveness`].
pub(crate) const LIVENESS: &str = "Liveness";

/// How far apart two failed requests must be to show a lasting problem, in nanoseconds. A node may drop or
/// reject requests during an election.
const MIN_SPAN: i64 = 5_000_000_000;

/// How long a request that is pending at the end of the run must have waited to count as unanswered, in nanoseconds.
const MIN_WAIT: i64 = 1_000_000_000;

/// The outcomes of one kind of operation, as Jepsen's `stats` checker counts them.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub(crate) struct OperationStats {
    /// Maelstrom's name for the operation.
    pub name: &'static str,
    /// The number that succeeded.
    pub ok: u64,
    /// The number that had no effect.
    pub fail: u64,
    /// The number whose outcome is unknown.
    pub info: u64,
    /// Whether at least one operation of this kind returned a result. That includes a missing key and a failed comparison:
    /// they count under `fail`, but the linearizability checker checks them like any other result.
    pub is_valid: bool,
}

/// Counts the outcomes of each kind of operation. The result is sorted by name.
pub(crate) fn operation_stats(workload: Workload, history: &History) -> Vec<OperationStats> {
    let mut kinds: SortedMap<&str, OperationStats> = SortedMap::new();
    for record in &history.records {
        let name = workload.operation_name(&record.operation);
        // Maelstrom's final `assign` sends no request, so it always succeeds.
        let is_valid = record.operation == Operation::Peek;
        let stats =
            kinds.entry(name).or_insert(OperationStats { name, is_valid, ..OperationStats::default() });
        stats.is_valid |= is_ok(record);
        match record.outcome {
            Outcome::Ok(Reply::Answer(false) | Reply::Value(Value::Null)) if workload == Workload::LinKv => {
                stats.fail += 1;
            }
            Outcome::Ok(_) => stats.ok += 1,
            Outcome::Unknown if record.operation != Operation::Read => stats.info += 1,
            Outcome::Failed | Outcome::Unknown => stats.fail += 1,
        }
    }
    kinds.into_values().collect()
}

/// The input of [`check_liveness`].
#[derive(Clone, Copy)]
pub(crate) struct Liveness<'a> {
    /// The workload.
    pub workload: Workload,
    /// The environment of the run.
    pub environment: &'a Environment,
    /// The run.
    pub run: &'a Run,
    /// The state that the nodes shared.
    pub shared: &'a SharedState,
    /// The node names.
    pub node_names: &'a [String],
    /// Whether the operations were generated. A shrunk or hand-written scenario may have so few operations that a
    /// correct node fails all of one kind. In such a scenario, a violation requires two failures that are at least
    /// 5 s apart and overlap no fault.
    pub is_generated: bool,
}

/// Checks that the nodes made progress.
///
/// Returns no findings if no operation succeeded, because such a history is already reported as vacuous.
pub(crate) fn check_liveness(input: Liveness<'_>) -> Vec<Finding> {
    let Liveness { workload, environment, run, shared, node_names, is_generated } = input;
    let successes = run.history.records.iter().filter(|record| is_ok(record));
    let Some(first_success) = successes.filter_map(|record| record.end).min() else { return Vec::new() };
    let checker = Checker {
        environment,
        history: &run.history,
        node_names,
        faults: run.settled_faults.as_deref().unwrap_or(&environment.faults),
        held_operations: shared.lock().held_operations.clone(),
    };
    let mut findings = checker.failing_kinds(workload, is_generated);
    if workload == Workload::Echo {
        findings.extend(checker.unanswered_echoes());
    } else {
        let nodes = (0..environment.nodes).map(NodeId);
        findings.extend(nodes.filter_map(|node| checker.unresponsive_node(node, first_success)));
    }
    findings
}

/// Returns the node to which a client sends all its requests, if there is one.
pub(crate) fn fixed_node(environment: &Environment, client: ClientId) -> Option<NodeId> {
    match environment.clients.get(client.index())?.choice {
        NodeChoice::Fixed(node) => Some(node),
        _ => None,
    }
}

fn is_ok(record: &Record) -> bool {
    matches!(record.outcome, Outcome::Ok(_))
}

/// Returns whether the run ended before the request completed or timed out.
fn is_pending_at_end(record: &Record) -> bool {
    record.end.is_none()
}

fn is_client(endpoint: Endpoint) -> bool {
    matches!(endpoint, Endpoint::Client(_))
}

/// Returns whether `fault` can keep a client from getting a response that requires no other node. `node` is the client's
/// node, or `None` if it may use any.
fn is_outage(fault: &Fault, node: Option<NodeId>) -> bool {
    match (fault, stopped_node(fault)) {
        (_, Some(stopped)) => node.is_none_or(|node| node == stopped),
        (Fault::Partition { .. } | Fault::Cut { .. }, _) => fault.endpoints().into_iter().any(is_client),
        _ => is_disruptive(fault),
    }
}

pub(crate) fn timestamp(nanos: u64) -> Timestamp {
    Timestamp(i64::try_from(nanos).unwrap_or(i64::MAX))
}

fn finding(text: String, operation: OperationId) -> Finding {
    Finding { rule: LIVENESS, text, operations: vec![operation], about: None }
}

struct Checker<'a> {
    environment: &'a Environment,
    history: &'a History,
    node_names: &'a [String],
    faults: &'a [ScheduledFault],
    /// The operations that had to wait for a node's setup.
    held_operations: BTreeSet<OperationId>,
}

impl Checker<'_> {
    /// Returns the time at which the operation ended, or the end of the run if it was still pending.
    fn end(&self, record: &Record) -> Timestamp {
        record.end.unwrap_or(timestamp(self.environment.duration.0))
    }

    /// Returns whether a link between a client and a node loses messages even without a fault.
    fn has_lossy_clients(&self) -> bool {
        let Environment { client_network, link_overrides, .. } = self.environment;
        !client_network.drop.is_zero()
            || link_overrides.iter().any(|special| {
                !special.link.drop.is_zero() && [special.from, special.to].into_iter().any(is_client)
            })
    }

    /// Returns whether any link loses messages even without a fault.
    fn has_lossy_links(&self) -> bool {
        let Environment { network, client_network, link_overrides, .. } = self.environment;
        let link_overrides = link_overrides.iter().map(|special| &special.link);
        link_overrides.chain([network, client_network]).any(|link| !link.drop.is_zero())
    }

    /// Returns the last of the failed `operations` that ran in a healthy cluster, provided that the first such
    /// operation started at least [`MIN_SPAN`] earlier. Returns `None` if any link is lossy.
    fn lasting_failure(&self, operations: impl Iterator<Item = OperationId>) -> Option<OperationId> {
        if self.has_lossy_links() {
            return None;
        }
        let mut witnesses = operations.filter(|id| {
            !self.held_operations.contains(id)
                && !self.faults_during(self.history.record(*id)).any(is_disruptive)
        });
        let (first, last) = (witnesses.next()?, witnesses.last()?);
        (self.history.record(last).call.0 - self.history.record(first).call.0 >= MIN_SPAN).then_some(last)
    }

    /// Returns the faults that were active during an operation.
    fn faults_during(&self, record: &Record) -> impl Iterator<Item = &Fault> {
        let (call, end) = (record.call, self.end(record));
        let overlaps = move |fault: &&ScheduledFault| {
            let is_over = match fault.until {
                Some(until) => timestamp(until.0) < call,
                None => fault.fault.is_instantaneous(),
            };
            timestamp(fault.at.0) <= end && !is_over
        };
        self.faults.iter().filter(overlaps).flat_map(|fault| fault.fault.parts())
    }

    fn failing_kinds(&self, workload: Workload, is_generated: bool) -> Vec<Finding> {
        let failing = operation_stats(workload, self.history).into_iter().filter(|stats| !stats.is_valid);
        let describe = |OperationStats { name, fail, info, .. }| {
            let mut failed = self.history.iter().filter_map(|(id, record)| {
                (workload.operation_name(&record.operation) == name && !is_pending_at_end(record))
                    .then_some(id)
            });
            let id = if is_generated { failed.next() } else { self.lasting_failure(failed) }?;
            let text = format!(
                "No `{name}` operation succeeded ({fail} failed, {info} with an unknown outcome). Each kind of \
                 operation must succeed at least once."
            );
            Some(finding(text, id))
        };
        failing.filter_map(describe).collect()
    }

    fn unanswered_echoes(&self) -> Option<Finding> {
        if self.has_lossy_clients() {
            return None;
        }
        let mut unanswered = self.history.iter().filter(|(id, record)| {
            let node = fixed_node(self.environment, record.client);
            !is_ok(record)
                && !is_pending_at_end(record)
                && !self.held_operations.contains(id)
                && !self.faults_during(record).any(|fault| is_outage(fault, node))
        });
        let (id, record) = unanswered.next()?;
        let node = fixed_node(self.environment, record.client)
            .map_or("A node", |node| &self.node_names[node.index()]);
        let text = format!(
            "{node} did not echo the request that {} sent at {}. Every request must be echoed, but {} of {} were not.",
            self.history.client_name(record.client),
            VirtualTime(record.call.0.unsigned_abs()),
            1 + unanswered.count(),
            self.history.records.len()
        );
        Some(finding(text, id))
    }

    /// Reports a node that let every request time out, including two sent while the cluster was healthy.
    fn unresponsive_node(&self, node: NodeId, first_success: Timestamp) -> Option<Finding> {
        let is_for_node =
            |(_, record): &(_, &Record)| fixed_node(self.environment, record.client) == Some(node);
        let requests: Vec<(OperationId, &Record)> = self.history.iter().filter(is_for_node).collect();
        let is_answered = |record: &Record| {
            let timeout = timestamp(self.environment.clients[record.client.index()].timeout.0);
            record.outcome != Outcome::Unknown
                || record.end.is_some_and(|end| end.0 - record.call.0 < timeout.0)
        };
        if requests.iter().any(|(_, record)| is_answered(record)) {
            return None;
        }
        let has_waited =
            |record: &Record| !is_pending_at_end(record) || self.end(record).0 - record.call.0 >= MIN_WAIT;
        let id = self
            .lasting_failure(requests.iter().filter(|(_, record)| has_waited(record)).map(|(id, _)| *id))?;
        let text = format!(
            "{} never responded to a client, although other nodes did. Unanswered requests: {}.",
            self.node_names[node.index()],
            requests.len()
        );
        (self.history.record(id).call >= first_success).then(|| finding(text, id))
    }
}
