//! What an experiment is asked to measure: the settings of its metrics, and the user's own metrics. `metrics` computes the values.

pub(crate) mod expression;

use std::sync::OnceLock;

use anachron_monitor::metrics::CollectorOptions;
use anachron_scenario::{Scenario, Variant};
use anachron_vocabulary::{Endpoint, VirtualDuration, VirtualTime};
use expression::{Expression, Kind};

/// The parts of a scenario that only metrics need.
pub(crate) struct Setup {
    pub(crate) collector: CollectorOptions,
    pub(crate) max_wait: Option<VirtualDuration>,
    /// The calibrated threshold for all clients together, once it has been needed.
    pub(crate) default_max_wait: OnceLock<u64>,
    /// Whether a caller may read [`RunResult::events`](crate::RunResult::events).
    pub(crate) keeps_events: bool,
}

impl Setup {
    pub(crate) fn new(
        declared: anachron_strategies::Declared,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Self {
        let mut collector = CollectorOptions::default();
        collector.start = VirtualTime::ZERO + scenario.measurement.warm_up.unwrap_or_default();
        collector.servers = declared.lock_servers(scenario, variant);
        for (ends, link) in &scenario.cluster.network.exceptions {
            if let (Endpoint::Node(from), Endpoint::Node(to)) = *ends
                && link.drop.happens(u64::MAX)
            {
                collector.dead_links.push((from, to));
            }
        }
        Self {
            collector,
            max_wait: scenario.measurement.max_wait,
            default_max_wait: OnceLock::new(),
            keeps_events: true,
        }
    }
}

/// A user-defined metric.
#[derive(Clone, PartialEq, Debug)]
pub struct CustomMetric {
    /// The definition, as the user wrote it.
    pub text: String,
    /// The name.
    pub name: String,
    /// Whether the metric is defined over trace events instead of operations.
    pub of_events: bool,
    /// How the values of one run are combined.
    pub(crate) aggregation: Aggregation,
    pub(crate) value: Expression,
    pub(crate) kind: Kind,
    pub(crate) condition: Option<Expression>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Aggregation {
    None,
    Count,
    Sum,
    First,
    Last,
}
