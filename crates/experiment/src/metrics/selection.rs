//! Resolves the names of metrics once, so that each run computes only what they need.

use std::ops::Range;
use std::sync::atomic::AtomicBool;

use anachron_watch::metrics::TraceDetails;

use super::clients::{Members, latencies};
use super::observed::Observed;
use super::scope::{Group, Scope, split_prefix, split_window};
use super::table::LATENCY;
use super::{MetricDoc, MetricValue, Metrics, built_in_metrics, caveats, is_related, unshadowed_metrics};
use crate::{Experiment, RunResult};

/// The metrics to compute for the runs of one experiment.
#[derive(Default)]
pub struct Selection {
    groups: Vec<(Group, Vec<Item>)>,
    needs_details: bool,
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
}

impl Selection {
    /// Selects every metric of the whole run that needs no details.
    pub(super) fn all(experiment: &Experiment) -> Self {
        let built_in =
            unshadowed_metrics(experiment).filter(|doc| !doc.needs_details).map(|doc| match doc.name {
                LATENCY => (doc.name, Definition::Latency(vec![LATENCY.to_owned()])),
                _ => (doc.name, Definition::BuiltIn(doc)),
            });
        let custom = experiment
            .own
            .iter()
            .enumerate()
            .map(|(index, custom)| (&*custom.name, Definition::Custom(index)));
        let items = built_in.chain(custom).map(|(name, definition)| Item {
            key: name.to_owned(),
            window: None,
            definition,
        });
        Self { groups: vec![(Group::All, items.collect())], needs_details: false }
    }

    /// Adds the metrics that `wanted` names.
    pub(super) fn with(mut self, experiment: &Experiment, wanted: &[String]) -> Self {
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
                self.add(&scope, key, definition);
            }
            for (index, custom) in experiment.own.iter().enumerate() {
                if is_related(&custom.name, metric) && (prefix.is_empty() || !custom.of_events) {
                    self.add(&scope, format!("{prefix}{}", custom.name), Definition::Custom(index));
                }
            }
        }
        self
    }

    /// Selects the metrics that `wanted` names, and those that [`Sums::caveats`](super::Sums::caveats) and plots need.
    pub fn with_context(experiment: &Experiment, wanted: &[String]) -> Self {
        let mut selection = Self::default().with(experiment, wanted);
        let mut add = |prefix: &str, metric: &str| {
            let doc = built_in_metrics().iter().find(|doc| doc.name == metric).expect("a built-in metric");
            if let Some(scope) = Scope::find(experiment, prefix) {
                selection.add(&scope, caveats::context_key(prefix, metric), Definition::BuiltIn(doc));
            }
        };
        for name in wanted {
            let (prefix, metric) = split_prefix(name);
            if let Some((_, rest)) = split_window(name) {
                add(&name[..name.len() - rest.len()], "faulty");
            } else if is_related("election", metric) || is_related("leaderless", metric) {
                add(prefix, "unfinished-elections");
            } else if is_related("outage", metric) {
                add(prefix, "unfinished-outages");
            }
        }
        if experiment.measurement.has_rate() {
            add("", "queued");
            add("", "completed");
        }
        selection
    }

    fn add(&mut self, scope: &Scope, key: String, definition: Definition) {
        if let Definition::BuiltIn(doc) = definition {
            self.needs_details |= doc.needs_details || doc.needs_message_sizes && scope.group != Group::All;
        }
        let item = Item { key, window: scope.window.clone(), definition };
        match self.groups.iter_mut().find(|(group, _)| *group == scope.group) {
            Some((_, items)) if items.iter().any(|other| other.key == item.key) => {}
            Some((_, items)) => items.push(item),
            None => self.groups.push((scope.group.clone(), vec![item])),
        }
    }

    /// Computes the metrics of a run, and simulates it again if they need more of its trace than the result holds.
    pub fn measure_again(
        &self,
        experiment: &Experiment,
        result: &RunResult,
        interrupted: &AtomicBool,
    ) -> Metrics {
        let details = self.needs_details.then(|| experiment.trace_details(result.seed, interrupted));
        self.measure(experiment, result, details.as_ref())
    }

    /// Computes the metrics of a run.
    pub fn measure(
        &self,
        experiment: &Experiment,
        result: &RunResult,
        details: Option<&TraceDetails>,
    ) -> Metrics {
        let mut metrics = Metrics::default();
        if self.groups.is_empty() {
            return metrics;
        }
        let run = Observed::new(experiment, result, details);
        for (group, items) in &self.groups {
            let members = Members::new(&run, group);
            for Item { key, window, definition } in items {
                let set = members.during(window.as_ref());
                let value = match definition {
                    Definition::BuiltIn(doc) => (doc.compute)(&set),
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
