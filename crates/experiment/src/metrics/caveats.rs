//! Warnings about figures that would mislead on their own, and errors for those that cannot be measured.

use anachron_sim::Fault;
use anachron_vocabulary::VirtualDuration;

use super::scope::{MAX_WINDOWS, split_prefix, split_window, window_length};
use super::{Sums, is_related};
use crate::Experiment;

/// Starts the key of a metric that was collected only as context for others. No requested name matches such a key.
const CONTEXT: char = '#';

/// Open-loop load gets a warning if more than one in this many operations are queued or do not succeed.
const TOLERATED_ONE_IN: u128 = 20;

pub(super) fn context_key(prefix: &str, metric: &str) -> String {
    format!("{CONTEXT}{prefix}{metric}")
}

impl Sums {
    /// Returns the name, numerator and denominator of each metric that was collected as context.
    fn context(&self) -> impl Iterator<Item = (&str, u128, u128)> {
        self.ratios().filter_map(|(key, ratio)| Some((key.strip_prefix(CONTEXT)?, ratio.total, ratio.of)))
    }

    /// Returns a sentence for each reason why the statistics may mislead.
    #[doc(hidden)]
    pub fn caveats(&self) -> Vec<String> {
        let describe = |(name, hits, total): (&str, u128, u128)| {
            let misses = total.saturating_sub(hits);
            Some(match split_prefix(name) {
                (_, "unfinished-elections") if hits > 0 => format!(
                    "{hits} of {total} elections did not finish; `election` omits them, and `leaderless` is a lower bound"
                ),
                (group, "unfinished-outages") if hits > 0 => {
                    format!(
                        "the longest outage did not end in {hits} of {total} runs, so `{group}outage` is a lower bound"
                    )
                }
                (_, "queued") if hits > total / TOLERATED_ONE_IN => format!(
                    "overloaded: {hits} of {total} arrivals had to wait because all `streams` of their client were busy"
                ),
                (_, "completed") if misses > total / TOLERATED_ONE_IN => format!(
                    "{misses} of {total} arrivals did not succeed, so `latency.*.ok` omits them: the system is overloaded or \
                     unavailable, or the run is too short"
                ),
                _ => return None,
            })
        };
        self.context().filter_map(describe).collect()
    }

    /// Returns the start and end of each measured window, in nanoseconds, and the fraction of it in which a fault was active.
    #[doc(hidden)]
    #[allow(clippy::cast_precision_loss)] // only for plots
    pub fn faulty_windows(&self) -> impl Iterator<Item = (std::ops::Range<u64>, f64)> {
        self.context()
            .filter_map(|(name, hits, total)| Some((split_window(name)?.0, hits as f64 / total as f64)))
    }
}

impl Experiment {
    /// Returns the reason why these metrics cannot be measured, if there is one other than an unknown name.
    #[doc(hidden)]
    pub fn measurement_error(&self, wanted: &[String]) -> Option<String> {
        let duration = self.world.duration;
        let warm_up = VirtualDuration(self.measurement.collector.start.0);
        if !wanted.is_empty() && warm_up >= duration {
            return Some(format!(
                "the warm-up of {warm_up} leaves nothing of a run of {duration} to measure\n\
                 hint: lower `measurement.warm_up` or raise `duration`"
            ));
        }
        let windows = duration.0.div_ceil(wanted.iter().filter_map(|name| window_length(name)).min()?);
        (windows > MAX_WINDOWS).then(|| {
            format!(
                "a run of {duration} has {windows} such windows, but the limit is {MAX_WINDOWS}\n\
                 hint: use longer windows or a shorter `duration`"
            )
        })
    }

    /// Returns a warning if these metrics include a latency that omits the processing time of the request itself.
    #[doc(hidden)]
    pub fn measurement_warning(&self, wanted: &[String]) -> Option<&'static str> {
        let mut faults = self.world.faults.iter().flat_map(|scheduled| scheduled.fault.parts());
        let is_misleading = !self.measurement.settings.service_time
            && wanted.iter().any(|name| is_related("latency", split_prefix(name).1))
            && faults.any(|fault| matches!(fault, Fault::Busy { .. }));
        is_misleading.then_some(
            "warning: `busy` delays only later requests, so a latency omits the request's own processing time\n\
             hint: to include it, as engine 4 does, pass `--set simulation.service_time=true`",
        )
    }
}
