//! Metrics of a run, such as latency, stale reads, time without a leader and messages per operation.
//!
//! ```text
//! latency.read.ok   distribution   latency of each successful read, in nanoseconds
//! stale-reads       proportion     reads whose value was provably overwritten before they began
//! messages          ratio          messages between nodes per operation
//! ```
//!
//! [`Experiment::metrics`] computes them from a [`RunResult`]. [`Sums`] aggregates many runs and gives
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
mod first_anomaly;
mod idle;
pub(crate) mod observed;
mod omissions;
mod scope;
mod selection;
mod sides;
mod table;
mod threshold;
mod versions;
mod waits;

use std::sync::atomic::AtomicBool;

use anachron_findings::metrics::{LATENCY, is_related, selected_statistics, split_prefix};
pub use anachron_findings::metrics::{MetricValue, Metrics, Statistic, Sums, Unit};
pub use anachron_monitor::metrics::TraceMetrics;
use anachron_sim::{OperationKind, Workload};
use anachron_sorted::SortedSet;
use clients::OUTCOMES;
pub use scope::expand_groups;
use scope::{Group, Scope};
pub use selection::Selection;
pub use table::{MetricDoc, built_in_metrics};

pub use crate::measurement::CustomMetric;
use crate::{Experiment, RunResult};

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
            names.extend(selected_statistics(&format!("{prefix}{metric}"), is_distribution, &wanted));
        };
        for doc in unshadowed_metrics(experiment).filter(|doc| doc.applies_to(&scope)) {
            if doc.name != LATENCY {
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

/// Returns whether there are metrics, and all of them measure speed or traffic, which faults would distort.
pub fn measures_only_cost(wanted: &[String]) -> bool {
    let is_cost = |name: &String| {
        built_in_metrics().iter().any(|doc| doc.is_cost && is_related(doc.name, split_prefix(name).1))
    };
    !wanted.is_empty() && wanted.iter().all(is_cost)
}

/// Returns whether a statistic is about the operations of one node, such as `n2:completed`.
pub fn is_about_requests_to_node(experiment: &Experiment, statistic: &str) -> bool {
    let (prefix, metric) = split_prefix(statistic);
    let is_node = Scope::find(experiment, prefix).is_some_and(|scope| matches!(scope.group, Group::Node(_)));
    is_node && !matches!(metric, "messages" | "bytes")
}

impl Experiment {
    /// Computes the metrics of a run, and those of each group or window that `wanted` names, as in
    /// `tokyo:latency`. A group is a client, a node, a region, `reads` or `writes`.
    pub fn metrics_with_groups(&self, result: &RunResult, wanted: &[String]) -> Metrics {
        let mut names = wanted.to_vec();
        let prefixes: SortedSet<&str> =
            wanted.iter().map(|name| split_prefix(name).0).filter(|prefix| !prefix.is_empty()).collect();
        for prefix in prefixes {
            let docs = built_in_metrics().iter().filter(|doc| doc.of_clients);
            let metrics = docs.map(|doc| doc.name).chain(self.own.iter().map(|custom| &*custom.name));
            names.extend(metrics.map(|metric| format!("{prefix}{metric}")));
        }
        let selection = Selection::all(self).with(self, &names);
        selection.compute(self, result, &AtomicBool::new(false))
    }

    /// Computes the metrics of a run. Metrics that do not apply to the run are omitted, and so are `faulty`, `idle-messages`,
    /// `unfinished-elections`, `siblings`, `version-bytes`, `lost-writes`, `first-anomaly` and `anomaly-rate`, which must be named.
    ///
    /// The seed is simulated again for metrics over events, for the sides of a partition, and to follow requests that the end of the run has cut off. To compare
    /// `available` between experiments, give their scenarios the same `measurement.max_wait`.
    pub fn metrics(&self, result: &RunResult) -> Metrics {
        Selection::all(self).compute(self, result, &AtomicBool::new(false))
    }
}
