//! The share of the operations that each side of a partition has served.
//!
//! An operation counts for every side that it was sent to, and is served by the side of the node that answered it. A client
//! that gives up on the minority and succeeds at the majority therefore counts against the one, and for the other. An answer
//! that comes only after the partition has healed is no credit to either.

use anachron_monitor::metrics::{Attempt, Side};

use super::MetricValue;
use super::clients::OperationSet;
use super::observed::{MeasuredOperation, Observed};
use super::table::proportion;

/// A request is overdue once it has waited this many times as long as any undisturbed operation of its run.
const OVERDUE_FACTOR: u64 = 2;

/// Returns the proportion of the operations sent to a side that it answered with a result.
pub(super) fn completed_on(set: &OperationSet<'_>, side: Side) -> Option<MetricValue> {
    // The attempts may require another simulation.
    if set.run.result.trace_metrics.sides.is_empty() {
        return None;
    }

    let overdue_after = OVERDUE_FACTOR.saturating_mul(longest_undisturbed_latency(set.run));
    let mut served = 0;
    let mut unserved = 0;
    for operation in set.operations {
        let mut attempts = set.run.attempts(operation).iter().filter(|attempt| attempt.side == Some(side));
        let Some(first) = attempts.clone().next() else { continue };
        if attempts.any(|attempt| is_served(operation, attempt)) {
            served += 1;
        } else if !is_cut_short(operation, first, overdue_after) {
            unserved += 1;
        }
    }
    proportion(served, served + unserved)
}

/// Returns whether the node of an attempt gave the result, before its side changed.
fn is_served(operation: &MeasuredOperation<'_>, attempt: &Attempt) -> bool {
    operation.is_ok()
        && operation.node == Some(attempt.node)
        && attempt.side_until.is_none_or(|change| operation.end <= change.0)
}

/// Returns whether the partition changed so soon after an attempt that it says nothing about the side.
fn is_cut_short(operation: &MeasuredOperation<'_>, attempt: &Attempt, overdue_after: u64) -> bool {
    attempt
        .side_until
        .is_some_and(|change| change.0 <= operation.end && change.since(attempt.sent).0 <= overdue_after)
}

/// Returns the longest time that a node took to serve an operation without changing sides.
fn longest_undisturbed_latency(run: &Observed<'_>) -> u64 {
    let latencies = run.requests.operations.iter().filter_map(|operation| {
        let last = run.attempts(operation).iter().rfind(|attempt| is_served(operation, attempt))?;
        Some(operation.end - last.sent.0)
    });
    latencies.max().unwrap_or(0)
}
