//! The values of a run's metrics, their sums over many runs, and the reasons why those may mislead.
//!
//! `crates/experiment/src/metrics/table.rs` defines each metric, and explains how to add one.

mod caveats;
pub mod distortions;
mod names;
mod sums;

use std::collections::BTreeMap;

pub use caveats::CONTEXT;
pub use distortions::Distortion;
use names::matches_prefix;
pub use names::{
    LATENCY, OVERALL, collected_statistics, distribution_name, exact_name, is_related, split_prefix,
    split_window, window_length,
};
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
