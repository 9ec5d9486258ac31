//! Turns the names of metrics and the paths of fields into the names of axes.

use anachron_findings::metrics::distribution_name;

use crate::header::Header;
use crate::text::capitalize;
use crate::varied_faults::is_mean;

/// The segments of a path that only say where a file keeps a field.
const CONTAINERS: [&str; 7] = ["cluster", "variants", "strategy", "options", "workload", "kinds", "*"];

/// The names of the metrics whose own name is not a noun phrase.
const METRIC_NAMES: [(&str, &str); 15] = [
    ("available", "availability"),
    ("broken-guarantees", "runs that broke a guarantee"),
    ("completed", "completed operations"),
    ("completed.majority", "completed by the majority"),
    ("completed.minority", "completed by the minority"),
    ("diverged", "diverged runs"),
    ("election", "election time"),
    ("failed", "failed runs"),
    ("faulty", "time with a fault"),
    ("first-anomaly", "time to the first anomaly"),
    ("leaderless", "time without a leader"),
    ("queued", "queued arrivals"),
    ("stuck", "stuck runs"),
    ("undecided", "undecided runs"),
    ("unexpected", "unexpected verdicts"),
];

/// The units of the metrics that are neither times nor shares.
const COUNT_UNITS: [(&str, &str); 5] = [
    ("anomaly-rate", "per hour"),
    ("bytes", "per operation"),
    ("idle-messages", "per second"),
    ("messages", "per operation"),
    ("throughput", "ops/s"),
];

/// Returns `Read latency, p99` for `latency.read.ok.p99`.
pub(super) fn metric(name: &str) -> String {
    let metric = distribution_name(name).unwrap_or(name);
    let subject = match metric.split('.').collect::<Vec<_>>()[..] {
        ["anomalies", kind] => format!("runs with {}", words(kind)),
        ["violated", level] => format!("runs that violate {}", words(level)),
        ["causes", kind] => format!("runs with cause: {}", words(kind)),
        ["latency", operation, "ok"] => format!("{operation} latency"),
        ["latency", operation, outcome] => format!("{operation} latency, {outcome}"),
        _ => METRIC_NAMES
            .iter()
            .find(|(known, _)| *known == metric)
            .map_or_else(|| words(metric), |(_, text)| (*text).to_owned()),
    };
    capitalize(&subject) + &name[metric.len()..].replacen('.', ", ", 1)
}

/// Returns the unit of a metric that counts something, or an empty string.
pub(super) fn count_unit(name: &str) -> &'static str {
    COUNT_UNITS.iter().find(|(known, _)| *known == name).map_or("", |(_, unit)| unit)
}

/// Returns `Network latency` for `cluster.network.latency`.
pub(super) fn field(path: &str) -> String {
    let segments: Vec<&str> = path.split('.').filter(|segment| !CONTAINERS.contains(segment)).collect();
    capitalize(&words(&if segments.is_empty() { path.to_owned() } else { segments.join(" ") }))
}

/// Like [`field`], but names the size in which faults differ, and says if a time is a mean.
pub(super) fn varied_field(header: &Header, path: &str) -> String {
    match header.varied_size(path).and_then(|size| size.name(&header.cases[0].parameters[path])) {
        Some(size) => capitalize(&size),
        None if is_mean(header, path) => field(path) + ", mean",
        None => field(path),
    }
}

pub(super) fn words(name: &str) -> String {
    name.replace(['.', '-', '_'], " ")
}
