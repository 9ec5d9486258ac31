//! The values of a run's metrics, their sums over many runs, and the reasons why those may mislead.
//!
//! `crates/experiment/src/metrics/table.rs` defines each metric, and explains how to add one.

mod caveats;
mod names;
pub mod omissions;
mod sums;

use std::collections::BTreeMap;

pub use caveats::CONTEXT;
use names::matches_prefix;
pub use names::{
    ANOMALY_RATE, FIRST_ANOMALY, LATENCY, OVERALL, collected_statistics, distribution_name, exact_name,
    is_related, split_prefix, split_window, window_length,
};
pub use omissions::Omission;
pub use sums::{Pairs, Statistic, Sums, Unit, selected_statistics};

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

impl Metrics {
    /// Removes the metrics that do not match `wanted`. See [`Sums::statistics`].
    pub fn retain(&mut self, wanted: &[String]) {
        self.0.retain(|name, _| wanted.iter().any(|wanted| is_related(name, wanted)));
    }
}
