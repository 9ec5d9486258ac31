//! Warnings about sums that would mislead on their own.

use anachron_vocabulary::VirtualDuration;

use super::{ANOMALY_RATE, FIRST_ANOMALY, Sums, is_related, split_prefix, split_window};

/// Starts the key of a metric that was collected only as context for others. No requested name matches such a key.
pub const CONTEXT: char = '#';

/// Open-loop load gets a warning if more than one in this many operations are queued or do not succeed.
const TOLERATED_ONE_IN: u128 = 20;

/// Rows get a warning if one's `available` covers more time than the other's, by over one part in this many.
const PERIOD_TOLERANCE: u64 = 10;

/// The number of percentiles that a warning names.
const MAX_LISTED: usize = 6;

impl Sums {
    /// Returns the name, numerator and denominator of each metric that was collected as context.
    pub(super) fn context(&self) -> impl Iterator<Item = (&str, u128, u128)> {
        self.ratios().filter_map(|(key, ratio)| Some((key.strip_prefix(CONTEXT)?, ratio.total, ratio.of)))
    }

    /// Returns the length from which a wait has counted against `available`, if the runs recorded it.
    pub fn max_wait(&self) -> Option<VirtualDuration> {
        let (_, total, runs) = self.context().find(|(name, ..)| *name == "max-wait")?;
        Some(VirtualDuration(total.checked_div(runs)?.try_into().ok()?))
    }

    /// Returns a sentence if `available` covers another length of time than in the row that it is compared with.
    pub fn comparison_caveat(&self, baseline: &Self, wanted: &[String]) -> Option<String> {
        self.max_wait()?;
        wanted.iter().filter(|name| split_prefix(name).1 == "available").find_map(|name| {
            let own = self.period(name)?;
            let other = baseline.period(name)?;
            (own.0.abs_diff(other.0) > other.0 / PERIOD_TOLERANCE).then(|| {
                format!(
                    "`{name}` covers {own} per run, but {other} in the baseline, so the same outage weighs differently; \
                     keep the clients busy for the same `duration`, with more `operations` or a higher `rate`"
                )
            })
        })
    }

    /// Returns the mean denominator of a fraction of time, in whole milliseconds.
    fn period(&self, metric: &str) -> Option<VirtualDuration> {
        let (_, ratio) = self.ratios().find(|(name, _)| *name == metric)?;
        let nanos = u64::try_from(ratio.of.checked_div(ratio.runs.into())?).ok()?;
        Some(VirtualDuration::millis(nanos / 1_000_000))
    }

    /// Returns a stable name and a sentence for each reason why the statistics that `wanted` selects may mislead.
    pub fn named_caveats(&self, wanted: &[String]) -> Vec<(&str, String)> {
        let wants = |metric| wanted.iter().any(|name| is_related(metric, split_prefix(name).1));
        let describe = |(name, hits, total): (&str, u128, u128)| {
            let misses = total.saturating_sub(hits);
            Some(match split_prefix(name) {
                (_, "unfinished-elections") if hits > 0 && (wants("election") || wants("leaderless")) => {
                    format!(
                        "{hits} of {total} elections did not finish; `election` omits them, and `leaderless` is a lower bound"
                    )
                }
                (group, "unfinished-outages") if hits > 0 && wants("outage") => {
                    format!(
                        "the longest outage did not end in {hits} of {total} runs, so `{group}outage` is a lower bound"
                    )
                }
                (group, "uncertain-outages") if hits > total / TOLERATED_ONE_IN && wants("outage") => {
                    format!(
                        "requests are too sparse to measure `{group}outage` in {hits} of {total} runs; send them more often"
                    )
                }
                (group, "unobserved") if hits > total / 4 && wants("available") => format!(
                    "requests are too sparse to measure `{group}available` closely: a long wait would have gone unnoticed for {}% of \
                     the time; send them more often",
                    hits.saturating_mul(100).checked_div(total)?
                ),
                (_, "never-idle") if hits > 0 && wants("idle-messages") => format!(
                    "`idle-messages` omits {hits} of {total} runs, which had no idle second; limit the clients' `operations`, \
                     and raise `duration`"
                ),
                (_, "late-anomalies") if hits > 0 && (wants(FIRST_ANOMALY) || wants(ANOMALY_RATE)) => {
                    format!(
                        "in {hits} of {total} runs, only the final reads showed an anomaly; `{FIRST_ANOMALY}` and `{ANOMALY_RATE}` \
                     count those as runs without one"
                    )
                }
                (_, "cut-off") => format!(
                    "{hits} of the requests could not be followed to their end, so `completed` and `latency` are lower bounds"
                ),
                (_, "growing-backlog") if hits > total / TOLERATED_ONE_IN => format!(
                    "the backlog was still growing at the end of {hits} of {total} runs, so latencies depend on `duration`"
                ),
                (_, "queued") if hits > total / TOLERATED_ONE_IN => format!(
                    "overloaded: {hits} of {total} arrivals had to wait because all `streams` of their client were busy"
                ),
                (group, "max-wait") if wants("available") => {
                    let own = VirtualDuration(hits.checked_div(total)?.try_into().ok()?);
                    if Some(own) == self.max_wait() {
                        return None;
                    }
                    format!(
                        "`{group}available` counts only waits of at least {own}, because a group sends fewer requests"
                    )
                }
                (_, "hidden-waits") if hits > total / 100 && wants("available") => format!(
                    "`available` is an upper bound: a slower row has raised the threshold above waits that take {}% of this row's \
                     time; add clients, or set `measurement.max_wait`",
                    hits.saturating_mul(100).checked_div(total)?
                ),
                // If the totals do not count the requests that were cut off, those are among the misses.
                (_, "completed") if misses > total / TOLERATED_ONE_IN => format!(
                    "{misses} of {total} arrivals did not succeed: the system is overloaded or unavailable, or the run is too short"
                ),
                // No run collects this figure, but a sweep file may have it.
                (_, "not-failed") if misses > total / TOLERATED_ONE_IN && wants("latency") => format!(
                    "{misses} of {total} arrivals did not succeed, so `latency.*.ok` omits them: the system is overloaded or \
                     unavailable"
                ),
                _ => return None,
            })
        };
        let caveats = self.context().filter_map(|figure| Some((split_prefix(figure.0).1, describe(figure)?)));
        let censoring = self.censoring_caveat(wanted).map(|text| ("censored-runs", text));
        caveats.chain(censoring).collect()
    }

    /// Returns a sentence if `first-anomaly` is selected, and some runs have ended without an anomaly.
    fn censoring_caveat(&self, wanted: &[String]) -> Option<String> {
        wanted.iter().find(|name| is_related(FIRST_ANOMALY, name))?;
        let exposure = self.survival(FIRST_ANOMALY)?.exposure;
        if exposure.total == 0 {
            return Some(format!("`{FIRST_ANOMALY}` has no value, because no workload showed an anomaly"));
        }

        let censored = u128::from(exposure.runs).saturating_sub(exposure.total);
        (censored > 0).then(|| {
            format!(
                "{censored} of {} runs ended without an anomaly, so the mean of `{FIRST_ANOMALY}` assumes a constant rate, \
                 and a percentile that is not reached has no value",
                exposure.runs
            )
        })
    }

    /// Returns a sentence if there are too few runs for the interval of a percentile that `wanted` selects.
    pub fn interval_caveat(&self, wanted: &[String]) -> Option<String> {
        let names = self.doubtful_percentiles(wanted);
        let listed = match names.len() {
            0 => return None,
            1..=MAX_LISTED => names.join(", "),
            count => format!("{} and {} more", names[..MAX_LISTED].join(", "), count - MAX_LISTED),
        };
        Some(format!(
            "too few runs for {listed}: high values come in bursts, so the interval may be too low; run more seeds"
        ))
    }

    /// Returns the start and end of each measured window, in nanoseconds, and the fraction of it in which a fault was active.
    #[allow(clippy::cast_precision_loss)] // only for plots
    pub fn faulty_windows(&self) -> impl Iterator<Item = (std::ops::Range<u64>, f64)> {
        self.context()
            .filter_map(|(name, hits, total)| Some((split_window(name)?.0, hits as f64 / total as f64)))
    }
}
