//! The lines that nodes write to standard error, and the crash and race reports among them.

use std::sync::Arc;

use anachron_sorted::SortedMap;
use anachron_supervisor::diagnostics::{ReportKind, find_reports};
use anachron_vocabulary::{NodeId, VirtualTime};

/// The prefix of a line in which a node reports its state.
pub(crate) const STATE_PREFIX: &str = "@state ";

/// A line of a node's standard error.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub(crate) struct LogLine {
    /// The node.
    pub node: NodeId,
    /// The simulator's time, which the node's clock faults do not affect.
    pub time: VirtualTime,
    /// The text, without the newline.
    pub text: String,
    /// The number of times that the node's process has started, including this one.
    pub incarnation: usize,
    /// The number of steps that the process has started. A step lasts until the process blocks.
    pub step: u64,
    /// For an `@state` line, the sender and body of each message that the node was handling.
    pub inputs: Vec<(Arc<str>, Arc<str>)>,
}

impl LogLine {
    /// Returns the text after `@state`, if the line starts with that.
    pub(crate) fn state(&self) -> Option<&str> {
        self.text.strip_prefix(STATE_PREFIX)
    }
}

/// The source of a [`Diagnostic`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub(crate) enum DiagnosticKind {
    /// Go's race detector or ThreadSanitizer.
    DataRace,
    /// Another sanitizer.
    Sanitizer,
    /// An exception or a panic that ended a thread or a task.
    Uncaught,
    /// A stack trace, which the program may have caught and logged.
    Traceback,
}

/// A report of a bug that a language runtime or a sanitizer wrote to standard error.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub(crate) struct Diagnostic {
    /// The source.
    pub kind: DiagnosticKind,
    /// The node.
    pub node: NodeId,
    /// The time of the first line.
    pub time: VirtualTime,
    /// The lines. A long report is shortened.
    pub lines: Vec<String>,
    /// The position of the first line in the log.
    pub(crate) position: usize,
}

/// Returns the reports that start at `start` or later, in the order written.
pub(crate) fn diagnostics(log: &[LogLine], start: usize) -> impl Iterator<Item = Diagnostic> {
    let mut by_process: SortedMap<(NodeId, usize), Vec<usize>> = SortedMap::new();
    for (position, line) in log.iter().enumerate().skip(start).filter(|(_, line)| line.state().is_none()) {
        by_process.entry((line.node, line.incarnation)).or_default().push(position);
    }
    let mut found = Vec::new();
    for positions in by_process.values() {
        let texts: Vec<&str> = positions.iter().map(|&position| &*log[position].text).collect();
        found.extend(find_reports(&texts).into_iter().map(|report| {
            let position = positions[report.start];
            let LogLine { node, time, .. } = log[position];
            let kind = match report.kind {
                ReportKind::DataRace => DiagnosticKind::DataRace,
                ReportKind::Sanitizer => DiagnosticKind::Sanitizer,
                ReportKind::Uncaught => DiagnosticKind::Uncaught,
                _ => DiagnosticKind::Traceback,
            };
            let lines = report.lines.iter().map(|line| crate::runtime::message::truncate(line)).collect();
            Diagnostic { kind, node, time, lines, position }
        }));
    }
    anachron_sorted::by_key(&mut found, |diagnostic| diagnostic.position);
    found.into_iter()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_has_only_the_lines_of_its_own_process() {
        let log = [
            (1, 1, "Traceback (most recent call last):"),
            (0, 1, "Exception in thread \"main\" java.lang.Error"),
            (1, 1, "  File \"a.py\", line 3, in f"),
            (1, 1, "@state {}"),
            (0, 2, "  started again"),
            (1, 1, "KeyError: 1"),
        ];
        let log = log.map(|(node, incarnation, text)| LogLine {
            node: NodeId(node),
            time: VirtualTime::ZERO,
            text: text.to_owned(),
            incarnation,
            step: 0,
            inputs: Vec::new(),
        });
        let found: Vec<_> = diagnostics(&log, 0).map(|report| (report.node.0, report.lines)).collect();
        let lines =
            |positions: &[usize]| positions.iter().map(|&at| log[at].text.clone()).collect::<Vec<_>>();
        assert_eq!(found, [(1, lines(&[0, 2, 5])), (0, lines(&[1]))]);
    }
}
