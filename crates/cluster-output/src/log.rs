//! Renders the logs of a cluster's hosts.

use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_scenario::Scenario;
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::VirtualTime;

use crate::PowerLoss;

/// Returns the logs of all hosts and the faults as lines on one timeline, whose times are relative to `start`.
pub fn merged_log<'a>(
    scenario: &'a Scenario,
    events: &'a [Event],
    power_losses: &[PowerLoss],
    start: VirtualTime,
) -> impl Iterator<Item = String> + use<'a> {
    let width = scenario.cluster.nodes.iter().map(String::len).max().unwrap_or(0);
    let label = |fault: usize| &scenario.faults[fault].label;
    let start = start.0.cast_signed();
    let events = events.iter().filter_map(move |event| {
        let (source, text) = match &event.what {
            EventKind::Note { node, text } => (scenario.node_name(*node), printable(text)),
            EventKind::FaultBegins { fault, .. } => ("FAULT", format!("starts: {}", label(*fault))),
            EventKind::FaultEnds { fault } => ("FAULT", format!("ends: {}", label(*fault))),
            _ => return None,
        };
        Some((event.time, source, text))
    });
    let losses = power_losses.iter().flat_map(|PowerLoss { time, host, changes }| {
        let host = scenario.node_name(*host);
        changes.iter().map(move |change| (*time, "FAULT", printable(&format!("{host} loses {change}"))))
    });
    let mut lines: Vec<_> = events.chain(losses).collect();
    anachron_sorted::by_key(&mut lines, |(time, ..)| *time);
    lines.into_iter().map(move |(time, source, text)| {
        format!("{:>9}  {source:width$}  {text}", seconds(time.0.cast_signed() - start))
    })
}

/// Formats nanoseconds as seconds, with milliseconds.
pub fn seconds(nanoseconds: i64) -> String {
    let millis = nanoseconds.unsigned_abs() / 1_000_000;
    format!("{}{}.{:03} s", if nanoseconds < 0 { "-" } else { "" }, millis / 1_000, millis % 1_000)
}

/// Escapes the control characters in a log line, except that tabs, which indent stack traces, become spaces.
pub fn printable(line: &str) -> String {
    sanitize(&line.replace('\t', "  "), Style::default())
}
