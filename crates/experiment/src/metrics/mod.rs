//! Metrics of a run, such as latency, stale reads, time without a leader and messages per operation.
//!
//! ```text
//! latency.read.ok   distribution   latency of each successful read, in nanoseconds
//! stale-reads       proportion     reads whose value was provably overwritten before they began
//! messages          ratio          messages between nodes per operation
//! ```
//!
//! [`Metrics::from_run`] computes them from a [`RunResult`]. [`Sums`] aggregates many runs and gives
//! estimates whose confidence intervals are clustered by run. [`built_in_metrics`] describes each metric.
//!
//! Client metrics are also available per group. `tokyo:latency.read.ok` covers the region, client or node
//! named `tokyo`, and `regions:latency` expands to one metric per region. `reads:` and `writes:` select
//! operations by their kind. `1s..2s:` selects a window of time, and `every-1s:` expands to consecutive windows.
//!
//! `table.rs` explains how to add a metric.

pub(crate) mod bounds;
mod caveats;
mod clients;
mod continuation;
mod custom;
mod distortions;
mod first_anomaly;
pub(crate) mod observed;
mod scope;
mod selection;
mod sides;
mod sums;
mod table;
mod threshold;
mod versions;
mod waits;

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

pub use anachron_monitor::metrics::TraceMetrics;
use anachron_sim::{OperationKind, Workload};
use anachron_sorted::SortedSet;
use clients::OUTCOMES;
pub use distortions::Distortion;
pub use first_anomaly::{ANOMALY_RATE, FIRST_ANOMALY};
use scope::{Group, Scope, split_prefix};
pub use scope::{expand_groups, split_window};
pub use selection::Selection;
pub use sums::{Pairs, Statistic, Sums, Unit};
pub use table::{MetricDoc, built_in_metrics};

pub use crate::measurement::CustomMetric;
use crate::{Experiment, RunResult};

/// The value of one metric in one run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum MetricValue {
    /// A proportion.
    Share {
        /// The number of matching items.
        hits: u64,
        /// The total number of items.
        of: u64,
    },
    /// A ratio of two totals.
    Ratio {
        /// The numerator.
        total: u64,
        /// The denominator.
        of: u64,
    },
    /// Durations in nanoseconds.
    Times(Vec<u64>),
    /// Counts.
    Counts(Vec<u64>),
    /// The time until an event that need not occur.
    TimeToEvent {
        /// The time of the event, or else the time until which there was none, in nanoseconds.
        time: u64,
        /// Whether the event has occurred.
        has_occurred: bool,
    },
    /// The rate of rare events, which is reported per simulated hour.
    HourlyRate {
        /// The number of events.
        events: u64,
        /// The time in which they could occur, in nanoseconds.
        time: u64,
    },
    /// A value of a custom metric was negative. No statistic is then reported, because the totals cannot hold it.
    Negative,
}

/// The metrics of one run, by name.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Metrics(pub BTreeMap<String, MetricValue>);

/// Returns the built-in metrics, except for any whose name a custom metric has taken.
fn unshadowed_metrics(experiment: &Experiment) -> impl Iterator<Item = &'static MetricDoc> {
    built_in_metrics().iter().filter(|doc| experiment.own.iter().all(|custom| custom.name != doc.name))
}

/// Returns the names of all statistics that an experiment can produce and that match `wanted`. See
/// [`Sums::statistics`].
pub fn statistic_names(experiment: &Experiment, wanted: &[String]) -> Vec<String> {
    let wanted = expand_groups(experiment, wanted);
    let mut operations: Vec<&'static str> = Vec::new();
    for client in &experiment.world.clients {
        match &client.workload {
            Workload::Script(script) => operations.extend(script.iter().map(|step| step.operation.name())),
            Workload::Generated(generator) => {
                for (_, kind) in &generator.mix {
                    match kind {
                        OperationKind::Lock => operations.extend(["acquire", "release"]),
                        kind => operations.push(kind.name()),
                    }
                }
            }
        }
    }
    operations.sort_unstable();
    operations.dedup();
    let mut prefixes = vec![""];
    for (prefix, _) in wanted.iter().map(|name| split_prefix(name)) {
        if !prefixes.contains(&prefix) {
            prefixes.push(prefix);
        }
    }
    let mut names = Vec::new();
    for prefix in prefixes {
        let Some(scope) = Scope::find(experiment, prefix) else { continue };
        let wanted: Vec<String> =
            wanted.iter().filter(|name| split_prefix(name).0 == prefix).cloned().collect();
        let mut add = |metric: &str, is_distribution| {
            names.extend(sums::selected_statistics(&format!("{prefix}{metric}"), is_distribution, &wanted));
        };
        for doc in unshadowed_metrics(experiment).filter(|doc| doc.applies_to(&scope)) {
            if doc.name != table::LATENCY {
                add(doc.name, doc.has_values);
                continue;
            }
            for operation in &operations {
                for outcome in OUTCOMES {
                    add(&format!("latency.{operation}.{outcome}"), true);
                }
            }
        }
        for custom in experiment.own.iter().filter(|custom| prefix.is_empty() || !custom.of_events) {
            add(&custom.name, custom.is_distribution());
        }
    }
    names
}

/// Returns whether a statistic is about the operations of one node, such as `n2:completed`.
pub fn is_about_requests_to_node(experiment: &Experiment, statistic: &str) -> bool {
    let (prefix, metric) = split_prefix(statistic);
    let is_node = Scope::find(experiment, prefix).is_some_and(|scope| matches!(scope.group, Group::Node(_)));
    is_node && !matches!(metric, "messages" | "bytes")
}

/// Returns the statistics that `wanted` names among those that a sweep has collected. A distribution has all its percentiles.
pub fn collected_statistics(collected: &[String], wanted: &str) -> Vec<String> {
    let (pattern, wanted) = split_prefix(wanted);
    let mut names = Vec::new();
    for statistic in collected {
        let (prefix, _) = split_prefix(statistic);
        let name = format!("{prefix}{wanted}");
        if !scope::may_expand_to(pattern, prefix) {
            continue;
        }
        if matches_prefix(statistic, &name) {
            names.push(statistic.clone());
        } else if distribution_name(&name).is_some_and(|metric| distribution_name(statistic) == Some(metric))
        {
            names.push(name);
        }
    }
    names.dedup();
    names
}

/// Returns the distribution that a statistic belongs to, such as `election` for `election.p99.9`.
pub fn distribution_name(name: &str) -> Option<&str> {
    let percentile = || Some(sums::split_percentile(name)?.0);
    name.strip_suffix(".mean").or_else(|| name.strip_suffix(".max")).or_else(percentile)
}

/// The suffix with which `completed` selects only itself, and not the sides of a partition too.
pub const OVERALL: &str = ".overall";

/// Returns the only metric that a name such as `completed.overall` selects.
pub fn exact_name(wanted: &str) -> Option<&str> {
    wanted.strip_suffix(OVERALL).filter(|name| split_prefix(name).1 == "completed")
}

/// Returns whether `name` equals `prefix` or extends it with further dot-separated components. For example,
/// `latency.read.ok` matches `latency`.
fn matches_prefix(name: &str, prefix: &str) -> bool {
    if let Some(exact) = exact_name(prefix) {
        return name == exact;
    }

    // `p99.9` must not match `p99`.
    let is_component =
        |rest: &str| rest.strip_prefix('.').is_some_and(|rest| !rest.starts_with(char::is_numeric));
    name.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || is_component(rest))
}

/// Returns whether `wanted` selects a metric or one of its statistics.
fn is_related(metric: &str, wanted: &str) -> bool {
    matches_prefix(metric, wanted) || matches_prefix(wanted, metric)
}

impl Metrics {
    /// Removes the metrics that do not match `wanted`. See [`Sums::statistics`].
    pub fn retain(&mut self, wanted: &[String]) {
        self.0.retain(|name, _| wanted.iter().any(|wanted| is_related(name, wanted)));
    }

    /// Computes the metrics of a run, and those of each group or window that `wanted` names, as in
    /// `tokyo:latency`. A group is a client, a node, a region, `reads` or `writes`.
    pub fn with_groups(experiment: &Experiment, result: &RunResult, wanted: &[String]) -> Self {
        let mut names = wanted.to_vec();
        let prefixes: SortedSet<&str> =
            wanted.iter().map(|name| split_prefix(name).0).filter(|prefix| !prefix.is_empty()).collect();
        for prefix in prefixes {
            let docs = built_in_metrics().iter().filter(|doc| doc.of_clients);
            let metrics = docs.map(|doc| doc.name).chain(experiment.own.iter().map(|custom| &*custom.name));
            names.extend(metrics.map(|metric| format!("{prefix}{metric}")));
        }
        let selection = Selection::all(experiment).with(experiment, &names);
        selection.compute(experiment, result, &AtomicBool::new(false))
    }

    /// Computes the metrics of a run. Metrics that do not apply to the run are omitted, and so are `faulty`, `idle-messages`,
    /// `unfinished-elections`, `siblings`, `version-bytes`, `first-anomaly` and `anomaly-rate`, which must be named.
    ///
    /// The seed is simulated again for metrics over events, for the sides of a partition, and to follow requests that the end of the run has cut off. To compare
    /// `available` between experiments, give their scenarios the same `measurement.max_wait`.
    pub fn from_run(experiment: &Experiment, result: &RunResult) -> Self {
        Selection::all(experiment).compute(experiment, result, &AtomicBool::new(false))
    }
}
