//! Resolves the names of metrics once, so that each run computes only what they need.

use std::cell::OnceCell;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use anachron_findings::metrics::{LATENCY, split_prefix};

use super::clients::{Members, OperationSet, latencies};
use super::observed::{Observed, Requests};
use super::scope::{Group, Scope};
use super::table::Compute;
use super::{
    MetricDoc, MetricValue, Metrics, caveats, continuation, custom, is_related, threshold, unshadowed_metrics,
};
use crate::{Experiment, RunResult};

/// The metrics to compute for the runs of one experiment.
#[derive(Default)]
pub struct Selection {
    groups: Vec<(Group, Vec<Item>)>,
    /// The indices of the custom metrics over events.
    over_events: Vec<usize>,
    needs_outcomes: bool,
    /// The default `max_wait` of all the rows that are compared, in nanoseconds.
    shared_max_wait: Option<u64>,
    /// The same for groups, whose sparser requests must not raise the threshold of all clients together.
    shared_group_max_wait: Option<u64>,
}

struct Item {
    key: String,
    window: Option<Range<u64>>,
    definition: Definition,
}

enum Definition {
    BuiltIn(&'static MetricDoc),
    /// The latencies that these names select.
    Latency(Vec<String>),
    /// The index of a custom metric.
    Custom(usize),
    /// A figure that only qualifies the others, and the only operation that it is about.
    Context(Compute, Option<String>),
}

impl Selection {
    /// Selects every metric of the whole run that need not be named.
    pub(crate) fn all(experiment: &Experiment) -> Self {
        let built_in =
            unshadowed_metrics(experiment).filter(|doc| !doc.must_be_named).map(|doc| doc.name.to_owned());
        let names: Vec<String> =
            built_in.chain(experiment.own.iter().map(|custom| custom.name.clone())).collect();
        Self::default().with(experiment, &names)
    }

    /// Adds the metrics that `wanted` names.
    pub(crate) fn with(mut self, experiment: &Experiment, wanted: &[String]) -> Self {
        for name in wanted {
            let (prefix, metric) = split_prefix(name);
            let Some(scope) = Scope::find(experiment, prefix) else { continue };
            for doc in unshadowed_metrics(experiment)
                .filter(|doc| is_related(doc.name, metric) && doc.applies_to(&scope))
            {
                let key = format!("{prefix}{}", doc.name);
                let definition = match doc.name {
                    LATENCY => Definition::Latency(
                        wanted.iter().filter(|name| name.starts_with(&key)).cloned().collect(),
                    ),
                    _ => Definition::BuiltIn(doc),
                };
                self.needs_outcomes |= doc.needs_outcomes;
                self.add(&scope, key, definition);
            }
            for (index, custom) in experiment.own.iter().enumerate() {
                if !is_related(&custom.name, metric) {
                    continue;
                }
                if !custom.of_events {
                    self.needs_outcomes = true;
                    self.add(&scope, format!("{prefix}{}", custom.name), Definition::Custom(index));
                } else if prefix.is_empty() && !self.over_events.contains(&index) {
                    self.over_events.push(index);
                }
            }
        }
        self
    }

    /// Selects the metrics that `wanted` names, and those that their caveats and plots need.
    pub fn with_context(experiment: &Experiment, wanted: &[String]) -> Self {
        let mut selection = Self::default().with(experiment, wanted);
        for context in caveats::context_for(experiment, wanted, selection.needs_outcomes) {
            if let Some(scope) = Scope::find(experiment, context.prefix) {
                let definition = Definition::Context(context.compute, context.operation.map(str::to_owned));
                selection.add(&scope, context.key(), definition);
            }
        }
        selection
    }

    /// Like [`with_context`](Self::with_context), for rows that are compared and so must share their thresholds.
    pub fn for_rows(rows: &[&Experiment], wanted: &[String], interrupted: &AtomicBool) -> Vec<Self> {
        let selections: Vec<Self> = rows.iter().map(|row| Self::with_context(row, wanted)).collect();
        let with_default = selections.iter().zip(rows).filter(|(_, row)| row.measurement.max_wait.is_none());
        let [shared_max_wait, shared_group_max_wait] = [false, true].map(|is_group| {
            with_default
                .clone()
                .filter_map(|(selection, row)| selection.max_wait(row, is_group, interrupted))
                .max()
        });
        selections
            .into_iter()
            .map(|selection| Self { shared_max_wait, shared_group_max_wait, ..selection })
            .collect()
    }

    /// Returns the threshold of `available` for all clients or for the groups, if that metric is selected.
    fn max_wait(&self, experiment: &Experiment, is_group: bool, interrupted: &AtomicBool) -> Option<u64> {
        let is_available =
            |item: &Item| matches!(item.definition, Definition::BuiltIn(doc) if doc.name == "available");
        let mut groups: Vec<&Group> = self
            .groups
            .iter()
            .filter(|(_, items)| items.iter().any(is_available))
            .map(|(group, _)| group)
            .collect();
        if groups.is_empty() {
            return None;
        }
        if !is_group && groups.contains(&&Group::All) {
            groups = vec![&Group::All];
        }
        let shared = if is_group { self.shared_group_max_wait } else { self.shared_max_wait };
        let chosen = experiment.measurement.max_wait.map(|time| time.0).or(shared);
        Some(chosen.unwrap_or_else(|| threshold::calibrate(experiment, &groups, interrupted)))
    }

    fn add(&mut self, scope: &Scope, key: String, definition: Definition) {
        let item = Item { key, window: scope.window.clone(), definition };
        match self.groups.iter_mut().find(|(group, _)| *group == scope.group) {
            Some((_, items)) if items.iter().any(|other| other.key == item.key) => {}
            Some((_, items)) => items.push(item),
            None => self.groups.push((scope.group.clone(), vec![item])),
        }
    }

    /// Computes the metrics of a run, and simulates it again if they need more than the result holds.
    /// They may be wrong if `interrupted` has been set.
    pub fn compute(&self, experiment: &Experiment, result: &RunResult, interrupted: &AtomicBool) -> Metrics {
        let mut metrics = Metrics::default();
        if self.groups.is_empty() && self.over_events.is_empty() {
            return metrics;
        }
        let requests =
            Requests::new(experiment, result.seed, &result.run.history, &result.trace_metrics.asked);
        let continued = if self.needs_outcomes {
            continuation::follow(experiment, result, &requests, interrupted)
        } else {
            None
        };
        let [max_wait, group_max_wait] =
            [false, true].map(|is_group| self.max_wait(experiment, is_group, interrupted));
        let mut run = Observed {
            experiment,
            result,
            requests: continued.as_ref().map_or(requests, |longer| {
                Requests::new(experiment, result.seed, &longer.history, &longer.nodes)
            }),
            max_wait,
            interrupted,
            staleness: OnceCell::new(),
            continued_attempts: continued.as_ref().map(|longer| &longer.attempts[..]),
            versions: OnceCell::new(),
            attempts: OnceCell::new(),
        };
        metrics.0.extend(custom::events::measure(&run, &self.over_events));
        for (group, items) in &self.groups {
            run.max_wait = if *group == Group::All { max_wait } else { group_max_wait };
            let abandoned = if let Group::Node(node) = group { run.abandoned_at(*node) } else { Vec::new() };
            let members = Members::new(&run, group, &abandoned);
            for Item { key, window, definition } in items {
                let set = members.during(window.as_ref());
                let value = match definition {
                    Definition::BuiltIn(doc) => (doc.compute)(&set),
                    Definition::Context(compute, None) => compute(&set),
                    Definition::Context(compute, Some(name)) => {
                        let mut operations = set.operations.to_vec();
                        operations.retain(|operation| operation.record.operation.name() == name);
                        compute(&OperationSet { operations: &operations, ..set })
                    }
                    Definition::Custom(index) => experiment.own[*index].measure(&set),
                    Definition::Latency(wanted) => {
                        for ([operation, outcome], values) in latencies(set.operations.iter().copied()) {
                            let name = [key, operation, outcome].join(".");
                            if wanted.iter().any(|wanted| is_related(&name, wanted)) {
                                metrics.0.insert(name, MetricValue::Times(values));
                            }
                        }
                        continue;
                    }
                };
                metrics.0.extend(value.map(|value| (key.clone(), value)));
            }
        }
        metrics
    }
}
