//! Detects when a workload, rather than the strategy, accounts for part of a metric.
//!
//! The clients that are best at finding bugs visit every node, give up early and stop when they are done. Each run that
//! is measured therefore also measures these effects, and the sums decide whether they matter:
//!
//! ```text
//! note: abd loss=30%: the latency omits the 34% of `write` operations that did not succeed
//! hint: for a workload that is meant for measuring, add `--benchmark`
//! ```
//!
//! A *figure* is a ratio that each run collects beside the selected metrics, such as the share of its operations without a
//! result. The figures are the [`Context`] of those metrics: a sweep adds them up and saves them, but does not print them.

use std::collections::BTreeMap;

use anachron_sim::{ClientPlan, NodeChoice, Workload};
use anachron_strategies::description::Routing;
use anachron_vocabulary::{Operation, Outcome, VirtualDuration};

use super::caveats::{CONTEXT, Context};
use super::clients::OperationSet;
use super::observed::MeasuredOperation;
use super::scope::{split_prefix, split_window};
use super::table::{Compute, LATENCY, proportion};
use super::{MetricValue, Metrics, Sums};
use crate::Experiment;

/// The figure whose presence says that `--benchmark` would change the workload. It is a figure because a merge has only the sums.
const HAS_REMEDY: &str = "has-remedy";

/// The figure of the mean time between a response and the client's next request, in microseconds.
const THINK_TIME: &str = "think-time";

/// Two rows have another pace if one's think time exceeds the other's by this many percent.
const PACE_TOLERANCE_PERCENT: u64 = 30;

/// A way in which the workload has affected a selected metric.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Distortion {
    /// A stable name for programs.
    pub code: &'static str,
    /// The effect and its size.
    pub text: String,
    /// The effect in a few words, for a plot.
    pub brief: &'static str,
    /// The remedy, or an empty string if the workload is already the one for measuring.
    pub hint: &'static str,
}

/// A cause of distortions: its [`code`](Distortion::code), and its [`brief`](Distortion::brief) description.
struct Cause(&'static str, &'static str);

const ELECTION: Cause = Cause("first-election", "the first election is included");
const IDLE: Cause = Cause("idle-clients", "clients finish early");

/// An effect that is measured as a share.
struct Effect {
    /// The name of the figure in a sweep file.
    figure: &'static str,
    cause: Cause,
    /// Returns whether the effect is part of a selected metric.
    affects: fn(&str) -> bool,
    share: Compute,
    /// The description, in which `SHARE` stands for the percentage, and `OPERATIONS` for what it is a share of.
    text: &'static str,
}

/// The share up to which an effect is negligible, in percent.
const TOLERATED_PERCENT: u128 = 5;

/// The figures of success rates and of availability. These are compared close to 100%, where one point is a real difference.
const SENSITIVE_FIGURES: [&str; 2] = ["early-failures", "early-time"];

const EFFECTS: [Effect; 9] = [
    Effect {
        figure: "omitted",
        cause: Cause("omitted-operations", "latencies omit unsuccessful operations"),
        affects: is_latency_of_successes,
        share: |set| proportion(set.count(has_no_result), set.operations.len() as u64),
        text: "the latency omits the SHARE of OPERATIONS that did not succeed",
    },
    Effect {
        figure: "redirected",
        cause: Cause("redirects", "latencies include redirects"),
        affects: is_latency_of_successes,
        share: |set| share_of_latency(set, time_in_redirects(set)),
        text: "redirects account for SHARE of the latency of OPERATIONS",
    },
    Effect {
        figure: "forwarded",
        cause: Cause("forwarding", "latencies include forwarding"),
        affects: is_latency_of_successes,
        share: forwarding_share,
        text: "forwarding between nodes accounts for SHARE of the latency of OPERATIONS",
    },
    Effect {
        figure: "early-wait",
        cause: ELECTION,
        affects: is_latency_of_successes,
        share: |set| share_of_latency(set, time_before_first_leader(set)),
        text: "the first election accounts for SHARE of the latency of OPERATIONS",
    },
    Effect {
        figure: "early-failures",
        cause: ELECTION,
        affects: |name| is_one_of(name, &["completed"]),
        share: early_failures,
        text: "SHARE of OPERATIONS failed during the first election",
    },
    Effect {
        figure: "early-time",
        cause: ELECTION,
        affects: |name| is_one_of(name, &["available", "outage", "throughput"]),
        share: |set| proportion(set.overlap(&(0..first_leader_at(set))), set.overlap(&set.period)),
        text: "the first election takes SHARE of the measured time",
    },
    Effect {
        figure: "idle-in-period",
        cause: IDLE,
        affects: |name| split_window(name).is_none() && is_one_of(name, &["throughput"]),
        share: |set| idle_share(set, set.period.end),
        text: "clients that have finished their operations are idle for SHARE of the measured time",
    },
    Effect {
        figure: "late",
        cause: Cause("late-responses", "throughput omits late responses"),
        affects: |name| split_window(name).is_none() && is_one_of(name, &["throughput"]),
        share: late_operations,
        text: "the throughput omits the SHARE of OPERATIONS that were still pending at the end of the run",
    },
    Effect {
        figure: "idle-in-run",
        cause: IDLE,
        affects: |name| split_window(name).is_some(),
        share: |set| idle_share(set, set.run.experiment.world.duration.0),
        text: "clients that have finished their operations are idle for the last SHARE of the run",
    },
];

/// Returns the parts of a metric's name without its group or window, such as `latency`, `write` and `ok`.
fn parts(name: &str) -> impl Iterator<Item = &str> {
    split_prefix(name).1.split('.')
}

fn is_one_of(name: &str, metrics: &[&str]) -> bool {
    parts(name).next().is_some_and(|metric| metrics.contains(&metric))
}

fn is_latency_of_successes(name: &str) -> bool {
    is_one_of(name, &[LATENCY]) && parts(name).nth(2).is_none_or(|outcome| outcome == "ok")
}

/// Returns whether the results depend on how often the clients send requests. The time that something takes hardly does.
/// Without a metric, the result is the rate of violations, which does.
fn depends_on_pace(wanted: &[String]) -> bool {
    let unaffected = [LATENCY, "election", "leaderless", "idle-messages", "version-bytes"];
    wanted.is_empty() || !wanted.iter().all(|name| is_one_of(name, &unaffected))
}

/// Returns each effect that is part of a selected metric, as the figure that measures it.
fn selected_effects(wanted: &[String]) -> Vec<(&'static Effect, Context<'_>)> {
    let mut selected: Vec<(&Effect, Context<'_>)> = Vec::new();
    for effect in &EFFECTS {
        for name in wanted.iter().filter(|name| (effect.affects)(name)) {
            let operation = if is_one_of(name, &[LATENCY]) { parts(name).nth(1) } else { None };
            let context = Context { operation, ..Context::of_run(effect.figure, effect.share) };
            if selected.iter().all(|(_, other)| other.key() != context.key()) {
                selected.push((effect, context));
            }
        }
    }
    selected
}

/// Returns the figures that a run must collect for [`Sums::distortions`].
pub(super) fn context_for(wanted: &[String]) -> Vec<Context<'_>> {
    selected_effects(wanted).into_iter().map(|(_, context)| context).collect()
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

impl Sums {
    /// Returns the ways in which the workload accounts for a real share of the statistics that `wanted` selects.
    ///
    /// `reference` has the runs that these are compared with, if their clients should have the same pace.
    pub fn distortions(&self, wanted: &[String], reference: Option<&Self>) -> Vec<Distortion> {
        let hint = match self.figure(HAS_REMEDY) {
            Some(_) => "for a workload that is meant for measuring, add `--benchmark`",
            None => "",
        };
        let mut found = Vec::new();
        for (effect, context) in selected_effects(wanted) {
            let Some((part, whole)) = self.figure(&context.name()) else { continue };
            let tolerated = if SENSITIVE_FIGURES.contains(&effect.figure) { 1 } else { TOLERATED_PERCENT };
            if part.saturating_mul(100) > whole.saturating_mul(tolerated) {
                let percent = part.saturating_mul(100).saturating_add(whole / 2) / whole;
                let operations =
                    context.operation.map_or("operations".to_owned(), |name| format!("`{name}` operations"));
                let text =
                    effect.text.replace("SHARE", &format!("{percent}%")).replace("OPERATIONS", &operations);
                found.push(Distortion { code: effect.cause.0, text, brief: effect.cause.1, hint });
            }
        }

        if let Some((own, other)) = self.think_time().zip(reference.and_then(Self::think_time))
            && depends_on_pace(wanted)
            && own.0.abs_diff(other.0) > own.0.min(other.0) / 100 * PACE_TOLERANCE_PERCENT
        {
            let text = format!(
                "the clients pause for {own} between operations, but for {other} in the variant's first row, so the rows \
                 have different workloads"
            );
            found.push(Distortion { code: "different-pace", text, brief: "the clients' pace differs", hint });
        }
        found
    }

    /// Returns the numerator and the denominator of a figure that was collected as context.
    fn figure(&self, name: &str) -> Option<(u128, u128)> {
        self.context()
            .find(|&(other, _, whole)| other == name && whole > 0)
            .map(|(_, part, whole)| (part, whole))
    }

    fn think_time(&self) -> Option<VirtualDuration> {
        let (total, runs) = self.figure(THINK_TIME)?;
        Some(VirtualDuration(u64::try_from(total / runs).ok()?.saturating_mul(1_000)))
    }
}
