//! Measures how much of a metric is due to the workload. [`Sums::distortions`](super::Sums::distortions) decides whether that matters.

use std::collections::BTreeMap;

use anachron_findings::metrics::CONTEXT;
use anachron_findings::metrics::distortions::{
    HAS_REMEDY, Share, THINK_TIME, depends_on_pace, needed_shares,
};
use anachron_sim::{ClientPlan, NodeChoice, Workload};
use anachron_strategies::description::Routing;
use anachron_vocabulary::{Operation, Outcome};

use super::caveats::Context;
use super::clients::OperationSet;
use super::observed::MeasuredOperation;
use super::table::{Compute, proportion};
use super::{MetricValue, Metrics};
use crate::Experiment;
/// Returns the figures that tell whether the workload has distorted these metrics.
pub(super) fn context_for(wanted: &[String]) -> Vec<Context<'_>> {
    needed_shares(wanted)
        .map(|(share, operation)| Context { operation, ..Context::of_run(share.name(), definition(share)) })
        .collect()
}

fn definition(share: Share) -> Compute {
    match share {
        Share::Omitted => |set| proportion(set.count(has_no_result), set.operations.len() as u64),
        Share::Redirected => |set| share_of_latency(set, time_in_redirects(set)),
        Share::Forwarded => forwarding_share,
        Share::EarlyWait => |set| share_of_latency(set, time_before_first_leader(set)),
        Share::EarlyFailures => early_failures,
        Share::EarlyTime => {
            |set| proportion(set.overlap(&(0..first_leader_at(set))), set.overlap(&set.period))
        }
        Share::IdleInPeriod => |set| idle_share(set, set.period.end),
        Share::Late => late_operations,
        Share::IdleInRun => |set| idle_share(set, set.run.experiment.world.duration.0),
    }
}

/// Returns the figures that are the same in every run of a row. The pace is one only if the rows differ in it.
pub(super) fn constants(row: &Experiment, has_other_paces: bool, wanted: &[String]) -> Metrics {
    let own = think_time(row);
    let compares_pace = has_other_paces && depends_on_pace(wanted);

    let mut figures = Metrics::default();
    if let Some(think_time) = own.filter(|_| compares_pace) {
        figures.0.insert(format!("{CONTEXT}{THINK_TIME}"), MetricValue::Ratio { total: think_time, of: 1 });
    }
    if own.is_some() && !row.world.settings.benchmark && (compares_pace || !context_for(wanted).is_empty()) {
        figures.0.insert(format!("{CONTEXT}{HAS_REMEDY}"), MetricValue::Share { hits: 1, of: 1 });
    }
    figures
}

pub(super) fn have_other_paces(rows: &[&Experiment]) -> bool {
    rows.windows(2).any(|pair| think_time(pair[0]) != think_time(pair[1]))
}

/// Returns the longest mean pause of a generated client, in microseconds.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)] // the mean of a heavy tail saturates
fn think_time(experiment: &Experiment) -> Option<u64> {
    let pauses = experiment.world.clients.iter().filter_map(|client| match &client.workload {
        Workload::Generated(workload) => Some((workload.think_time.mean() / 1e3) as u32),
        Workload::Script(_) => None,
    });
    pauses.max().map(u64::from)
}

/// A compare-and-set or an acquire that is refused has its result, whereas a read or a write that fails has none.
fn has_no_result(operation: &MeasuredOperation<'_>) -> bool {
    match operation.record.outcome {
        Outcome::Ok(_) => false,
        Outcome::Failed => matches!(operation.record.operation, Operation::Read | Operation::Write(_)),
        Outcome::Unknown => operation.record.end.is_some(),
    }
}

/// The share is the same whether or not another metric has followed the last requests to their end.
fn late_operations(set: &OperationSet<'_>) -> Option<MetricValue> {
    let late = set.count(|operation| operation.record.end.is_none() || operation.end > set.period.end);
    proportion(late + set.unsent(), set.operations.len() as u64 + set.unsent())
}

fn early_failures(set: &OperationSet<'_>) -> Option<MetricValue> {
    let elected = first_leader_at(set);
    let failures = set.count(|operation| operation.arrival < elected && has_no_result(operation));
    proportion(failures, set.operations.len() as u64)
}

/// Returns the time at which the first election ended, which is zero for a strategy without a leader.
fn first_leader_at(set: &OperationSet<'_>) -> u64 {
    set.run.result.trace_metrics.first_leader_at.map_or(0, |time| time.0)
}

/// Returns the share of the successful operations' total latency that `time` accounts for.
fn share_of_latency(set: &OperationSet<'_>, time: u64) -> Option<MetricValue> {
    let total = successes(set).filter_map(MeasuredOperation::latency).sum();
    proportion(time.min(total), total)
}

fn successes<'a>(set: &OperationSet<'a>) -> impl Iterator<Item = &'a MeasuredOperation<'a>> {
    set.operations.iter().copied().filter(|operation| operation.is_ok())
}

fn client_of<'a>(set: &OperationSet<'a>, operation: &MeasuredOperation<'_>) -> Option<&'a ClientPlan> {
    set.run.experiment.world.clients.get(operation.record.client.index())
}

fn time_before_first_leader(set: &OperationSet<'_>) -> u64 {
    let elected = first_leader_at(set);
    successes(set).map(|operation| elected.min(operation.end).saturating_sub(operation.arrival)).sum()
}

/// A client that moves to another node before its timeout has been turned away.
fn time_in_redirects(set: &OperationSet<'_>) -> u64 {
    let waits = successes(set).flat_map(|operation| {
        let timeout = client_of(set, operation).map_or(0, |client| client.timeout.0);
        let moves = set.run.attempts(operation).windows(2).filter(|pair| pair[0].node != pair[1].node);
        moves.map(|pair| pair[1].sent.0 - pair[0].sent.0).filter(move |&wait| wait < timeout)
    });
    waits.sum()
}

/// Returns the share of the latency that clients which visit every node owe to nodes that pass a request on to a leader.
///
/// The history does not show that, but even the fastest response of such a node is slower than the fastest of all.
fn forwarding_share(set: &OperationSet<'_>) -> Option<MetricValue> {
    if set.run.experiment.entry?.routing() != Routing::Leader {
        return None;
    }

    // For each kind of operation and each node, the number of its responses and the time of the fastest.
    let mut served: BTreeMap<_, BTreeMap<_, (u64, u64)>> = BTreeMap::new();
    for operation in successes(set) {
        if client_of(set, operation).is_some_and(|client| matches!(client.choice, NodeChoice::RoundRobin(_)))
            && let Some(attempt) = set.run.attempts(operation).last()
        {
            let by_node = served.entry(operation.record.operation.name()).or_default();
            let (count, fastest) = by_node.entry(attempt.node).or_insert((0, u64::MAX));
            *count += 1;
            *fastest = operation.end.saturating_sub(attempt.sent.0).min(*fastest);
        }
    }

    let mut excess = 0;
    for by_node in served.values() {
        let best = by_node.values().map(|&(_, fastest)| fastest).min()?;
        excess += by_node.values().map(|(count, fastest)| count * (fastest - best)).sum::<u64>();
    }
    share_of_latency(set, excess)
}

/// Returns the share of the time until `end` that follows the last operation of a generated client without a rate.
fn idle_share(set: &OperationSet<'_>, end: u64) -> Option<MetricValue> {
    let mut finishes = BTreeMap::new();
    for operation in set.operations.iter().filter(|operation| !operation.is_open_loop) {
        if client_of(set, operation).is_some_and(|client| matches!(client.workload, Workload::Generated(_))) {
            finishes.insert(operation.record.client, operation.end);
        }
    }
    let idle = finishes.values().map(|&finish| end.saturating_sub(finish)).sum();
    proportion(idle, finishes.len() as u64 * end.saturating_sub(set.period.start))
}
