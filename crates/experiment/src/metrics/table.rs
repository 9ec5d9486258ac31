//! The built-in metrics: their names, descriptions and definitions.
//!
//! ```text
//! run_metric("stuck", "fraction of runs in which no operation completed …", |set| …)
//! ```
//!
//! Commands, sweeps, plots, scenarios and the Python package all use this table. Data that is not in the
//! history comes from the trace metrics in [`RunResult::trace_metrics`](crate::RunResult::trace_metrics), which `crates/monitor/src/metrics.rs` collects
//! during the run.
//!
//! # Add a metric
//!
//! Append a row to `TABLE`. Use `run_metric` or `client_metric` for a proportion, and `distribution` for a distribution, which
//! gets a mean and percentiles. Its name on a plot's axis is in `crates/sweep-output/src/plot/names.rs`.
//!
//! A row can use the history, the verdict and the `TraceMetrics`. Wrap it in `with_message_sizes` if it needs the number or
//! size of messages, in `cost` if it measures speed, and in `only_if_named` if `Experiment::metrics` should leave it out. `with_outcomes` follows the requests
//! that are in flight at the end. Add a naive version to `python/tests/metric_oracle.py`, and a known value to
//! `python/tests/test_metric_truths.py`. If you change a definition, add to `REVISIONS` in `crates/sweep-output/src/header.rs`, so
//! that old and new figures are not merged.

use anachron_checker::VerdictKind;
use anachron_checker::census::is_acknowledged_write;
use anachron_findings::Finding;
use anachron_findings::metrics::{ANOMALY_RATE, FIRST_ANOMALY, LATENCY};
use anachron_monitor::metrics::{IDLE_PERIOD, Sent, Side};
use anachron_vocabulary::VirtualDuration;

use super::clients::{OperationSet, completed, faulty, queued, throughput};
use super::first_anomaly::{anomaly_rate, first_anomaly};
use super::scope::{Group, Scope};
use super::sides::completed_on;
use super::versions::{siblings, version_bytes};
use super::waits::{available, longest_outage};
use super::{MetricValue, Unit, idle};

/// The definition of a built-in metric.
#[derive(Clone, Copy, Debug)]
#[allow(clippy::struct_excessive_bools)] // the properties are independent
pub struct MetricDoc {
    /// The name. For `latency`, the operation and outcome are appended.
    pub name: &'static str,
    /// A description of the metric.
    pub says: &'static str,
    /// Whether the metric is a distribution, with a mean and percentiles.
    pub has_values: bool,
    /// Whether the metric is also available per group of operations, such as those of one client or region.
    pub of_clients: bool,
    /// Whether the metric requires counting and sizing every message, which slows the run down.
    pub(crate) needs_message_sizes: bool,
    /// The unit of its statistics.
    pub(super) unit: Unit,
    /// Whether the metric is computed only if it is selected by name.
    pub(crate) must_be_named: bool,
    /// Whether the metric needs the outcomes of the requests that the end of the run cuts off.
    pub(super) needs_outcomes: bool,
    /// Whether the metric measures speed or traffic.
    pub(super) is_cost: bool,
    pub(super) compute: Compute,
}

/// A function that computes a metric, or returns `None` if it does not apply.
pub(super) type Compute = fn(&OperationSet<'_>) -> Option<MetricValue>;

impl MetricDoc {
    /// Returns whether the metric can be restricted to a scope.
    pub(super) fn applies_to(&self, scope: &Scope) -> bool {
        self.of_clients
            || match (&scope.group, &scope.window) {
                (Group::All, None) => true,
                (Group::All, Some(_)) => matches!(self.name, "faulty" | "siblings" | "version-bytes"),
                (Group::Node(_), None) => matches!(self.name, "messages" | "bytes"),
                _ => false,
            }
    }
}

const fn run_metric(name: &'static str, description: &'static str, compute: Compute) -> MetricDoc {
    MetricDoc {
        name,
        says: description,
        has_values: false,
        of_clients: false,
        needs_message_sizes: false,
        unit: Unit::Share,
        must_be_named: false,
        needs_outcomes: false,
        is_cost: false,
        compute,
    }
}

const fn client_metric(name: &'static str, description: &'static str, compute: Compute) -> MetricDoc {
    MetricDoc { of_clients: true, ..run_metric(name, description, compute) }
}

const fn only_if_named(doc: MetricDoc) -> MetricDoc {
    MetricDoc { must_be_named: true, ..doc }
}

const fn with_outcomes(doc: MetricDoc) -> MetricDoc {
    MetricDoc { needs_outcomes: true, ..doc }
}

const fn cost(doc: MetricDoc) -> MetricDoc {
    MetricDoc { is_cost: true, ..doc }
}

/// Marks a metric as a distribution of durations.
const fn distribution(doc: MetricDoc) -> MetricDoc {
    MetricDoc { has_values: true, unit: Unit::Time, ..doc }
}

/// Marks a metric as a distribution of counts.
const fn count_distribution(doc: MetricDoc) -> MetricDoc {
    MetricDoc { unit: Unit::Count, ..distribution(doc) }
}

/// Marks a metric as requiring message counts and sizes, which are collected only on demand.
const fn with_message_sizes(doc: MetricDoc) -> MetricDoc {
    MetricDoc { needs_message_sizes: true, unit: Unit::Count, ..cost(doc) }
}

/// Returns the built-in metrics, in the order in which they are listed.
pub fn built_in_metrics() -> &'static [MetricDoc] {
    TABLE
}

/// Returns whether a custom metric may not have this name. It may hide a metric that is further down in the table, so that adding
/// one rejects no stored definition.
pub(super) fn is_reserved(name: &str) -> bool {
    const RESERVED_ROWS: usize = 19;
    TABLE[..RESERVED_ROWS].iter().any(|doc| doc.name == name)
}

const TABLE: &[MetricDoc] = &[
    run_metric("broken-invariants", "fraction of runs that violate a protocol invariant", |set| {
        proportion(set.run.result.failures().iter().any(Finding::is_violation).into(), 1)
    }),
    with_message_sizes(run_metric(
        "bytes",
        "payload bytes sent between nodes until the last response, per operation",
        |set| per_operation(set, set.run.result.trace_metrics.bytes, |sent| sent.bytes),
    )),
    with_outcomes(client_metric("completed", "fraction of operations that returned a result", completed)),
    with_outcomes(run_metric(
        "completed.majority",
        "fraction of the operations sent to the majority side of a partition that this side answered with a result",
        |set| completed_on(set, Side::Majority),
    )),
    with_outcomes(run_metric(
        "completed.minority",
        "fraction of the operations sent to the minority side of a partition that this side answered with a result",
        |set| completed_on(set, Side::Minority),
    )),
    run_metric(
        "diverged",
        "fraction of runs in which replicas did not converge after all faults healed",
        |set| proportion((!set.run.result.run.rest.as_ref()?.convergence()?).into(), 1),
    ),
    distribution(run_metric(
        "election",
        "time from the loss of a leader until there is one again, if that happens",
        |set| times(&set.run.result.trace_metrics.elections),
    )),
    cost(with_outcomes(distribution(client_metric(
        LATENCY,
        "time from arrival to return, by operation and outcome, such as latency.read.ok",
        |_| None,
    )))),
    distribution(run_metric(
        "leaderless",
        "time per run without a running leader that has two-way links with a running majority, counted after the first leader takes over",
        |set| {
            if set.run.result.trace_metrics.has_led {
                times(&[set.run.result.trace_metrics.leaderless])
            } else {
                None
            }
        },
    )),
    with_message_sizes(run_metric(
        "messages",
        "messages sent between nodes until the last response, per operation",
        |set| per_operation(set, set.run.result.trace_metrics.messages, |sent| sent.messages),
    )),
    distribution(client_metric(
        "outage",
        "longest interval per run in which clients sent requests and none succeeded; without a fault, about one latency",
        |set| Some(MetricValue::Times(vec![longest_outage(set)?.length])),
    )),
    client_metric("stale-by-2", "fraction of reads that are provably stale by at least 2 writes", |set| {
        set.stale_reads(2)
    }),
    client_metric("stale-by-3", "fraction of reads that are provably stale by at least 3 writes", |set| {
        set.stale_reads(3)
    }),
    client_metric("stale-by-4", "fraction of reads that are provably stale by at least 4 writes", |set| {
        set.stale_reads(4)
    }),
    client_metric(
        "stale-reads",
        "fraction of reads that provably miss an update which had returned before they began",
        |set| set.stale_reads(1),
    ),
    run_metric("stuck", "fraction of runs in which no operation completed after all faults healed", |set| {
        proportion((!set.run.result.run.rest.as_ref()?.progressed).into(), 1)
    }),
    distribution(client_metric(
        "time-behind",
        "lower bound on the time since the first update that a read misses; 0 for a fresh read",
        |set| set.staleness_distribution(MetricValue::Times, |staleness| staleness.time),
    )),
    count_distribution(client_metric(
        "versions-behind",
        "lower bound on the number of writes by which a read is stale",
        |set| set.staleness_distribution(MetricValue::Counts, |staleness| staleness.versions),
    )),
    run_metric("violations", "fraction of decided runs whose history is not linearizable", |set| {
        let verdict = set.run.result.verdict_kind();
        proportion(
            (verdict == VerdictKind::NotLinearizable).into(),
            (verdict != VerdictKind::Undecided).into(),
        )
    }),
    client_metric(
        "available",
        "fraction of time outside long intervals in which clients sent requests and none succeeded",
        available,
    ),
    only_if_named(run_metric(
        "faulty",
        "fraction of time with an active fault, except for faults that last the whole run",
        faulty,
    )),
    only_if_named(with_message_sizes(run_metric(
        "idle-messages",
        "messages sent between nodes per second, in the second after the last response",
        idle_messages,
    ))),
    cost(with_outcomes(client_metric(
        "queued",
        "fraction of open-loop arrivals that had to wait for a stream of their client",
        queued,
    ))),
    MetricDoc {
        unit: Unit::Count,
        ..cost(client_metric("throughput", "operations that returned a result, per second", throughput))
    },
    only_if_named(run_metric(
        "unfinished-elections",
        "fraction of the losses of a leader after which there was none again",
        |set| {
            let unfinished = set.run.result.trace_metrics.has_unfinished_election.into();
            proportion(unfinished, unfinished + set.run.result.trace_metrics.elections.len() as u64)
        },
    )),
    client_metric("unfinished-outages", "fraction of runs whose longest outage did not end", |set| {
        proportion(longest_outage(set)?.is_unfinished.into(), 1)
    }),
    only_if_named(count_distribution(run_metric(
        "siblings",
        "number of concurrent versions that a read of a written key finds, in leaderless and multi-leader replication",
        siblings,
    ))),
    only_if_named(count_distribution(run_metric(
        "version-bytes",
        "size of the timestamp or vectors that a write replicates, in leaderless and multi-leader replication",
        version_bytes,
    ))),
    only_if_named(run_metric(
        "lost-writes",
        "fraction of acknowledged writes that the replicas provably discarded, whether or not a read shows it",
        lost_writes,
    )),
    only_if_named(distribution(run_metric(
        FIRST_ANOMALY,
        "time until the history is no longer linearizable, estimated from the runs with and without an anomaly",
        first_anomaly,
    ))),
    only_if_named(MetricDoc {
        unit: Unit::Count,
        ..run_metric(
            ANOMALY_RATE,
            "first anomalies per simulated hour in which a run had none yet",
            anomaly_rate,
        )
    }),
];

/// Returns the proportion `hits / total`, or `None` if `total` is zero.
pub(super) fn proportion(hits: u64, total: u64) -> Option<MetricValue> {
    (total > 0).then_some(MetricValue::Share { hits, of: total })
}

fn times(times: &[VirtualDuration]) -> Option<MetricValue> {
    (!times.is_empty()).then(|| MetricValue::Times(times.iter().map(|time| time.0).collect()))
}

/// Returns the rate of `count` events in `nanos` nanoseconds, or `None` if that is no time.
pub(super) fn per_second(count: u64, nanos: u64) -> Option<MetricValue> {
    (nanos > 0)
        .then_some(MetricValue::Ratio { total: count.saturating_mul(VirtualDuration::secs(1).0), of: nanos })
}

/// Returns the number of operations after the warm-up, unless there are none or no messages can have been counted.
fn operations_with_traffic(set: &OperationSet<'_>) -> Option<u64> {
    let run = set.run;
    let measured = run.requests.period.start..=run.experiment.world.duration.0;
    let count =
        run.requests.operations.iter().filter(|operation| measured.contains(&operation.call())).count();
    (count > 0 && run.experiment.weighs_messages && run.experiment.world.nodes > 1).then_some(count as u64)
}

/// Returns the `total` traffic, or a node's part of it, per operation of the whole cluster.
fn per_operation(set: &OperationSet<'_>, total: u64, part: fn(&Sent) -> u64) -> Option<MetricValue> {
    let total = match set.members.group {
        Group::Node(node) => set.run.result.trace_metrics.sent.get(node.index()).map_or(0, part),
        _ => total,
    };
    Some(MetricValue::Ratio { total, of: operations_with_traffic(set)? })
}

fn lost_writes(set: &OperationSet<'_>) -> Option<MetricValue> {
    let run = set.run;
    let lost = run.experiment.lost_writes(run.result, run.interrupted)?;
    let is_write =
        |index: usize| run.result.run.history.records.get(index).is_some_and(is_acknowledged_write);
    let is_lost = |index: usize| lost.iter().any(|id| id.index() == index);
    proportion(
        set.count(|operation| is_lost(operation.index)),
        set.count(|operation| is_write(operation.index)),
    )
}

fn idle_messages(set: &OperationSet<'_>) -> Option<MetricValue> {
    operations_with_traffic(set)?;
    per_second(idle::messages(set.run)?, IDLE_PERIOD.0)
}
