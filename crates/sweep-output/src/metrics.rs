//! Selects among the metrics that a sweep has collected, and formats their values.
//!
//! ```
//! # mod anachron { pub use anachron_sweep_output as sweeps; }
//! use anachron::sweeps::metrics::{self, Estimate, Unit};
//!
//! let latency = Estimate { value: 4.1e6, interval: Some((3.9e6, 4.3e6)) };
//! assert_eq!(metrics::format(Unit::Time, latency, "–"), "4.1 ms (3.9–4.3)");
//! let narrow = Estimate { value: 141.66e6, interval: Some((141.62e6, 141.72e6)) };
//! assert_eq!(metrics::format(Unit::Time, narrow, "–"), "141.66 ms (141.62–141.72)");
//! ```
//!
//! A [`Statistic`] stores times in nanoseconds and proportions as fractions. Files and JSON give times in
//! milliseconds.

pub mod anomalies;
pub(super) mod counts;
pub(super) mod missing;

use anachron_findings::metrics::{
    Metrics, OVERALL, Sums, collected_statistics, distribution_name, exact_name,
};
pub use anachron_findings::metrics::{Statistic, Unit};
use anachron_report::notice::{Failure, Notice};
use anachron_report::number::significant_digits;
use anachron_report::{Style, text};
pub use anachron_statistics::Estimate;
use anachron_vocabulary::VirtualDuration;
use serde_json::Value as Json;

use super::{Error, Results};

/// The statistics that the name of a distribution selects.
const WHOLE_DISTRIBUTION: [&str; 6] = [".mean", ".p50", ".p90", ".p99", ".p99.9", ".max"];

const MAX_DECIMALS: u8 = 6;

/// Selects from what a sweep has collected or counted. Returns the metrics, and the statistics that they stand for.
pub(super) fn select_saved(results: &Results, names: &[String]) -> Result<(Vec<String>, Vec<String>), Error> {
    let header = &results.header;
    let mut metrics = Vec::new();
    let mut statistics = Vec::new();
    for name in names {
        let mut found = if name == "all" {
            header.statistics.clone()
        } else {
            collected_statistics(&header.statistics, name)
        };
        // A table abridges a distribution that is selected as a whole, but not a statistic that is named.
        metrics.extend(found.iter().map(|statistic| {
            if exact_name(name).is_some() {
                return format!("{statistic}{OVERALL}");
            }
            if let Some(group) = anomalies::group_of(statistic)
                && (name == group || name == "all" && header.metrics.iter().any(|metric| metric == group))
            {
                return group.to_owned();
            }
            let whole = whole_distribution(statistic, &found).filter(|_| distribution_name(name).is_none());
            whole.unwrap_or(statistic).to_owned()
        }));
        if found.is_empty() && counts::exists(results, name) {
            found.push(name.clone());
        }
        if found.is_empty() {
            let available = header.metrics.iter().map(|name| text::sanitize(name, Style::default()));
            return Err(Error::MetricNotCollected { name: name.clone(), available: available.collect() });
        }
        found.retain(|statistic| !statistics.contains(statistic));
        statistics.extend(found);
    }
    metrics.dedup();
    Ok((metrics, statistics))
}

/// Returns the distribution of a statistic, if its name selects that statistic and only others in `selected`.
pub(super) fn whole_distribution<'a>(statistic: &'a str, selected: &[String]) -> Option<&'a str> {
    let metric = distribution_name(statistic)?;
    let is_whole = WHOLE_DISTRIBUTION.contains(&&statistic[metric.len()..])
        && WHOLE_DISTRIBUTION.iter().all(|suffix| selected.contains(&format!("{metric}{suffix}")));
    is_whole.then_some(metric)
}

/// Returns a failure for each custom metric that had a negative value, and therefore has no statistics.
pub fn negative_value_failures(sums: &Sums) -> Vec<Notice> {
    let mut names: Vec<&str> = sums.negative_metrics().filter_map(|name| name.rsplit(':').next()).collect();
    anachron_sorted::ascending(&mut names);
    names.dedup();

    let failure = |name| {
        let text = format!("metric `{name}` has a negative value, which cannot be measured");
        Notice::failure(Failure::Invalid, "negative-metric", text)
            .with_hint("swap the operands of its `-`, add a constant, or exclude such values with `where`")
    };
    names.into_iter().map(failure).collect()
}

/// Returns a sentence that states the threshold of `available`.
pub fn describe_max_wait(max_wait: VirtualDuration) -> String {
    format!("A wait of {max_wait} or more counts as unavailable (`measurement.max_wait`).")
}

pub(super) fn statistics(metrics: &Metrics, selected: &[String]) -> Vec<Statistic> {
    let mut sums = Sums::default();
    sums.add(metrics);
    sums.statistics(selected)
}

/// Returns a JSON object with the value of each statistic.
pub fn to_json(statistics: &[Statistic]) -> Json {
    statistics.iter().map(|statistic| (&statistic.name, export_values(statistic)[0])).collect()
}

/// Returns the value and the bounds of its confidence interval, in the units that files use. An infinite
/// bound is `None`.
pub(super) fn export_values(statistic: &Statistic) -> [Option<f64>; 3] {
    let Estimate { value, interval } = statistic.estimate;
    let (low, high) = interval.unzip();
    let convert = |value: f64| if statistic.unit == Unit::Time { value / 1e6 } else { value };
    [Some(value), low, high.filter(|high| high.is_finite())].map(|value| value.map(convert))
}

/// Returns the factor and the suffix with which values are displayed.
pub(super) fn display_unit(unit: Unit) -> (f64, &'static str) {
    match unit {
        Unit::Share => (100.0, " %"),
        Unit::Time => (1e-6, " ms"),
        Unit::Count => (1.0, ""),
    }
}

/// Formats a value and its confidence interval, whose ends are separated by `dash`. It has enough digits to distinguish them.
pub fn format(unit: Unit, estimate: Estimate, dash: &str) -> String {
    format_parts(unit, estimate, dash).join(" ").trim_end().to_owned()
}

/// Like [`format()`], but returns the value and the interval separately. The second is empty if there is no interval.
pub(super) fn format_parts(unit: Unit, estimate: Estimate, dash: &str) -> [String; 2] {
    let (factor, suffix) = display_unit(unit);
    let Some((low, high)) = estimate.interval else {
        return [format!("{}{suffix}", significant_digits(estimate.value * factor)), String::new()];
    };
    let numbers = [estimate.value, low, high].map(|number| number * factor);
    let mut texts =
        numbers.map(|number| if number.is_infinite() { "?".to_owned() } else { significant_digits(number) });
    // With these decimals, the interval is at least three units of the last one wide.
    let decimals =
        (0..=6_u8).find(|&decimals| (high - low) * factor * f64::from(10_u32.pow(decimals.into())) >= 3.0);
    let hides_bound =
        (low < estimate.value && texts[0] == texts[1]) || (high > estimate.value && texts[0] == texts[2]);
    let largest = low.abs().max(high.abs()) * factor;
    let adds_digits =
        |decimals: &u8| *decimals > 0 && largest * f64::from(10_u32.pow((*decimals).into())) >= 1000.0;
    if hides_bound && let Some(decimals) = decimals.filter(adds_digits) {
        texts = numbers.map(|number| format!("{number:.*}", usize::from(decimals)));
    }
    let [value, low_text, high] = texts;
    // A dash next to a minus sign would be hard to read.
    let dash = if low < 0.0 || high.starts_with('-') { " to " } else { dash };
    [format!("{value}{suffix}"), format!("({low_text}{dash}{high})")]
}

/// Like [`format()`], but without the digits that the interval does not support, as in `14 % (10–20)`.
///
/// Returns the text without the interval, and with it.
pub(super) fn format_rounded(unit: Unit, estimate: Estimate, dash: &str) -> [String; 2] {
    let parts = rounded_parts(unit, estimate, dash);
    [parts[0].clone(), parts.join(" ").trim_end().to_owned()]
}

/// Like [`format_rounded`], but returns the value and the interval separately.
pub(super) fn rounded_parts(unit: Unit, estimate: Estimate, dash: &str) -> [String; 2] {
    let (factor, suffix) = display_unit(unit);
    let value = estimate.value * factor;
    let (low, high) = estimate.interval.map_or((value, value), |(low, high)| (low * factor, high * factor));
    if !high.is_finite() || low >= high || low.abs().max(high.abs()) >= 1000.0 {
        return format_parts(unit, estimate, dash);
    }

    let is_enough = |decimals: &u8| {
        let scale = f64::from(10_u32.pow((*decimals).into()));
        // The interval spans three units of the last digit, unless that takes more than four digits.
        let is_resolved = (high - low) * scale >= 3.0 || value.abs() * scale >= 1000.0;
        // Rounding must not turn a rare event into none, or into all.
        let hides = |distance: f64| distance != 0.0 && distance.abs() * scale < 1.0;
        is_resolved && !hides(value) && !(unit == Unit::Share && hides(100.0 - value))
    };
    let decimals = (0..MAX_DECIMALS).find(is_enough).unwrap_or(MAX_DECIMALS);
    let dash = if low < 0.0 { " to " } else { dash };
    let [value, low, high] = [value, low, high].map(|number| {
        let text = format!("{number:.*}", usize::from(decimals));
        if text.trim_matches(['-', '0', '.']).is_empty() { "0".to_owned() } else { text }
    });
    [format!("{value}{suffix}"), format!("({low}{dash}{high})")]
}

/// Changes the unit of a formatted proportion to percentage points.
pub(super) fn in_points(text: &str) -> String {
    let is_one = text.trim_start_matches('-').starts_with("1 %");
    text.replace(" %", if is_one { " point" } else { " points" })
}
