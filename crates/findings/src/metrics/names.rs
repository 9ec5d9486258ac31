//! The names of metrics and of their statistics, `[WINDOW:][GROUP:]METRIC[.STATISTIC]`, and which of them a name selects.

use std::ops::Range;

use anachron_scenario::parse_duration;

use super::sums;

/// The name of the time until the first anomaly.
pub const FIRST_ANOMALY: &str = "first-anomaly";
/// The name of the rate of first anomalies.
pub const ANOMALY_RATE: &str = "anomaly-rate";

/// The metric that has one distribution per operation and outcome.
pub const LATENCY: &str = "latency";

/// Returns the statistics that `wanted` names among those that a sweep has collected. A distribution has all its percentiles.
pub fn collected_statistics(collected: &[String], wanted: &str) -> Vec<String> {
    let (pattern, wanted) = split_prefix(wanted);
    let mut names = Vec::new();
    for statistic in collected {
        let (prefix, _) = split_prefix(statistic);
        let name = format!("{prefix}{wanted}");
        if !may_expand_to(pattern, prefix) {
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
pub(super) fn matches_prefix(name: &str, prefix: &str) -> bool {
    if let Some(exact) = exact_name(prefix) {
        return name == exact;
    }

    // `p99.9` must not match `p99`.
    let is_component =
        |rest: &str| rest.strip_prefix('.').is_some_and(|rest| !rest.starts_with(char::is_numeric));
    name.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || is_component(rest))
}

/// Returns whether `wanted` selects a metric or one of its statistics.
pub fn is_related(metric: &str, wanted: &str) -> bool {
    matches_prefix(metric, wanted) || matches_prefix(wanted, metric)
}

/// Splits a name after its last colon.
pub fn split_prefix(name: &str) -> (&str, &str) {
    name.split_at(name.rfind(':').map_or(0, |colon| colon + 1))
}

/// Splits a name such as `1s..2s:throughput` into its window, in nanoseconds, and the rest.
pub fn split_window(name: &str) -> Option<(Range<u64>, &str)> {
    let (window, rest) = name.split_once(':')?;
    let (start, end) = window.split_once("..")?;
    let window = parse_duration(start).ok()?.0..parse_duration(end).ok()?.0;
    (!window.is_empty()).then_some((window, rest))
}

/// Returns the length of the windows of a name such as `every-1s:throughput`, in nanoseconds.
pub fn window_length(name: &str) -> Option<u64> {
    let (length, _) = name.strip_prefix("every-")?.split_once(':')?;
    Some(parse_duration(length).ok()?.0).filter(|&length| length > 0)
}

/// Returns whether a prefix is one of those that `pattern` may expand to. Without the scenario, all kinds of group look alike.
fn may_expand_to(pattern: &str, prefix: &str) -> bool {
    let matches = |(pattern, part): (&str, &str)| {
        pattern == part
            || match split_window(part) {
                Some((window, _)) => {
                    window_length(pattern) == Some(window.end - window.start)
                        || split_window(pattern) == Some((window, ""))
                }
                None => {
                    matches!(pattern, "clients:" | "nodes:" | "regions:")
                        && !matches!(part, "reads:" | "writes:")
                }
            }
    };
    pattern.matches(':').count() == prefix.matches(':').count()
        && pattern.split_inclusive(':').zip(prefix.split_inclusive(':')).all(matches)
}
