//! Renders a run's cost and latency.

use anachron_report::number::{count, thousands};
use anachron_report::{Style, verdict};
use anachron_vocabulary::VirtualDuration;

use super::TestRun;

/// The quantiles that Maelstrom reports, in percent.
const PERCENTILES: [usize; 5] = [0, 50, 95, 99, 100];

impl TestRun<'_> {
    /// Renders the number of operations, their cost in messages, their latency, and the fingerprint.
    ///
    /// For `broadcast` and `g-set`, it adds the stable latency: the time from the acknowledgement of a value
    /// to the last read that does not contain it.
    pub fn statistics(&self, style: Style) -> String {
        let history = self.history();
        let operations = count(history.records.len() as u64, "operation");
        let mut lines = Vec::new();
        if let Some([_, median, p95, _, max]) = self.latencies() {
            let messages = self.shared_state.net_stats().servers.per_operation(history).unwrap_or_default();
            lines.push(vec![
                format!("{operations}, {} successful", thousands(self.success_count() as u64)),
                format!("{messages:.2} server messages per operation"),
                format!("response latency: median {median}, p95 {p95}, max {max}"),
            ]);
        } else {
            lines.push(vec![format!("{operations}, none successful")]);
        }
        if self.unsent_operations > 0 {
            let unsent = count(self.unsent_operations as u64, "more operation");
            lines.push(vec![format!("{unsent} not sent, because clients were still waiting for responses")]);
        }
        if let Some(stats) = self.set_stats()
            && let [_, (_, median), (_, p95), (_, p99), (_, max)] = stats.stable_latencies[..]
        {
            lines.push(vec![format!(
                "stable latency: median {median} ms, p95 {p95} ms, p99 {p99} ms, max {max} ms"
            )]);
        }
        lines.push(vec![format!("run {}", self.fingerprint())]);
        lines.iter().map(|parts| verdict::footer(parts, style)).collect()
    }

    /// Returns the minimum, median, 95th and 99th percentile and maximum latency of successful operations.
    pub(super) fn latencies(&self) -> Option<[VirtualDuration; 5]> {
        let mut latencies: Vec<u64> =
            self.successes().filter_map(|record| u64::try_from(record.end?.0 - record.call.0).ok()).collect();
        anachron_sorted::ascending(&mut latencies);
        let last = latencies.len().checked_sub(1)?;
        Some(PERCENTILES.map(|percent| VirtualDuration(latencies[last.min(latencies.len() * percent / 100)])))
    }
}
