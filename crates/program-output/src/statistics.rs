//! Renders a run's cost and latency.

use anachron_history::History;
use anachron_report::number::{count, thousands};
use anachron_report::{Style, verdict};
use anachron_vocabulary::{Outcome, VirtualDuration};

use crate::{Run, Statistics};

/// The quantiles that Maelstrom reports, in percent.
const PERCENTILES: [usize; 5] = [0, 50, 95, 99, 100];

/// Renders the number of operations, their cost in messages, their latency, and the fingerprint.
///
/// For `broadcast` and `g-set`, it adds the stable latency: the time from the acknowledgement of a value
/// to the last read that does not contain it.
pub fn statistics_text(run: &Run<'_>, statistics: &Statistics<'_>, style: Style) -> String {
    let history = run.history;
    let operations = count(history.records.len() as u64, "operation");
    let mut lines = Vec::new();
    if let Some([_, median, p95, _, max]) = latencies(history) {
        let messages = statistics.net.servers.per_operation(history).unwrap_or_default();
        lines.push(vec![
            format!("{operations}, {} successful", thousands(statistics.successful as u64)),
            format!("{messages:.2} server messages per operation"),
            format!("response latency: median {median}, p95 {p95}, max {max}"),
        ]);
    } else {
        lines.push(vec![format!("{operations}, none successful")]);
    }
    if statistics.unsent > 0 {
        let unsent = count(statistics.unsent as u64, "more operation");
        lines.push(vec![format!("{unsent} not sent, because clients were still waiting for responses")]);
    }
    if let [_, (_, median), (_, p95), (_, p99), (_, max)] = *statistics.stable_latencies {
        lines.push(vec![format!(
            "stable latency: median {median} ms, p95 {p95} ms, p99 {p99} ms, max {max} ms"
        )]);
    }
    lines.push(vec![format!("run {}", run.fingerprint)]);
    lines.iter().map(|parts| verdict::footer(parts, style)).collect()
}

/// Returns the minimum, median, 95th and 99th percentile and maximum latency of successful operations.
pub(crate) fn latencies(history: &History) -> Option<[VirtualDuration; 5]> {
    let successes = history.records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_)));
    let mut latencies: Vec<u64> =
        successes.filter_map(|record| u64::try_from(record.end?.0 - record.call.0).ok()).collect();
    anachron_sorted::ascending(&mut latencies);
    let last = latencies.len().checked_sub(1)?;
    Some(PERCENTILES.map(|percent| VirtualDuration(latencies[last.min(latencies.len() * percent / 100)])))
}
