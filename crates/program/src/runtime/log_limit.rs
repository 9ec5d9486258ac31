//! Bounds the memory for the nodes' logs, without dropping a line on which a verdict depends.

use anachron_supervisor::diagnostics::find_reports;

use crate::runtime::last_lines::MAX_LINES;
use crate::runtime::stderr::{LogLine, STATE_PREFIX};

/// The memory for the ordinary lines of one run.
const MAX_BYTES: usize = 32 << 20;

/// The number of sanitizer reports, and that of stack traces, that are kept beyond the limit.
const MAX_LATE_REPORTS: usize = 50;

/// The line that replaces the first omitted one.
const NOTICE: &str = "[the logs have reached 32 MiB, so only states, reports and a node's last lines follow]";

/// What the logs of a run have used so far.
#[derive(Default)]
pub(crate) struct LogLimit {
    bytes: usize,
    /// The numbers of stack traces and of sanitizer reports beyond the limit.
    late_reports: [usize; 2],
}

impl LogLimit {
    /// Returns the lines to keep of one step. `has_ended` says whether the node has exited or was killed in it.
    pub(crate) fn apply(&mut self, mut lines: Vec<String>, has_ended: bool) -> Vec<String> {
        let was_full = self.bytes > MAX_BYTES;
        // A node that has ended fails the test anyway, and may have reported its state in an endless loop.
        let is_needed = |line: &str| !has_ended && line.starts_with(STATE_PREFIX);
        let Some(cut) = lines.iter().position(|line| {
            if !is_needed(line) {
                self.bytes = self.bytes.saturating_add(size_of::<LogLine>() + line.len());
            }
            self.bytes > MAX_BYTES
        }) else {
            return lines;
        };
        let end = if has_ended { lines.len().saturating_sub(MAX_LINES).max(cut) } else { lines.len() };
        let reports = find_reports(&lines.iter().map(String::as_str).collect::<Vec<_>>());
        let last = lines.split_off(end);
        let mut kept: Vec<String> = lines.drain(cut..).filter(|line| is_needed(line)).collect();
        // A report that starts before the cut may need its later lines to be recognized.
        for report in
            reports.into_iter().filter(|report| report.start + report.lines.len() > cut && report.start < end)
        {
            let count = &mut self.late_reports[usize::from(report.kind.is_bug())];
            *count += 1;
            if *count <= MAX_LATE_REPORTS {
                kept.extend(report.lines);
            }
        }
        lines.extend((!was_full).then(|| NOTICE.to_owned()));
        lines.extend(kept);
        lines.extend(last.iter().map(|line| crate::runtime::message::truncate(line)));
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_reports_and_last_lines_survive_the_limit() {
        let mut limit = LogLimit::default();
        let mut apply = |lines: &[&str], has_ended| {
            limit.apply(lines.iter().map(|&line| line.to_owned()).collect(), has_ended)
        };
        let report = "node.c:12:7: runtime error: signed integer overflow";
        assert_eq!(apply(&["first", &"x".repeat(MAX_BYTES), "lost"], false), ["first", NOTICE]);
        assert_eq!(apply(&["lost", "@state {}", report, "lost"], false), ["@state {}", report]);
        assert_eq!(apply(&["@state {}"; 100], true).len(), MAX_LINES);
    }
}
