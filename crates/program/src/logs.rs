//! Surfaces what the nodes wrote to standard error: log lines, tracebacks and sanitizer reports.

use anachron_experiment::watch::InvariantViolation;
use anachron_program_output::{describe_time, format_time};
use anachron_report::notice::Notice;
use anachron_run::Severity;

use super::TestRun;
use super::invariants::Evidence;
use crate::runtime::{Diagnostic, DiagnosticKind};

/// The reports that prove a bug, each with its invariant and a description.
const SANITIZERS: [(DiagnosticKind, &str, &str); 2] = [
    (DiagnosticKind::DataRace, "Data Race Freedom", "a data race"),
    (DiagnosticKind::Sanitizer, "No Sanitizer Errors", "a sanitizer error"),
];

impl TestRun<'_> {
    /// Like [`logs`](Self::logs), but each line starts with its virtual time, as in `120.000 ms  elected`.
    pub fn timed_logs(&self) -> Vec<(&str, String)> {
        self.shared_state.with_log(|log| {
            let name = |node: anachron_vocabulary::NodeId| &*self.config.nodes[node.index()];
            log.iter()
                .map(|line| (name(line.node), format!("{}  {}", format_time(line.time), line.text)))
                .collect()
        })
    }

    /// Returns the first uncaught exception. If there is none and the run did not pass, returns the first traceback.
    fn first_exception(&self) -> Option<Diagnostic> {
        let diagnostics = self.shared_state.diagnostics();
        let first = |kind| diagnostics.iter().find(|report| report.kind == kind).cloned();
        first(DiagnosticKind::Uncaught)
            .or_else(|| first(DiagnosticKind::Traceback).filter(|_| self.status() != Severity::Pass))
    }

    /// Returns whether a thread or a task died while its node kept running.
    pub(super) fn has_uncaught_exception(&self) -> bool {
        self.first_exception().is_some_and(|report| report.kind == DiagnosticKind::Uncaught)
    }

    /// Returns a note on the first exception that did not end its node. Its details are what the node logged.
    pub(super) fn exception_note(&self) -> Option<Notice> {
        let report = self.first_exception()?;
        let (time, node) = (describe_time(report.time), &self.config.nodes[report.node.index()]);
        let what = if report.kind == DiagnosticKind::Uncaught { "an uncaught" } else { "an" };
        let text = format!("At {time}, {node} logged {what} exception");
        Some(Notice::note("exception", text).with_details(report.lines.join("\n")))
    }
}

impl Evidence<'_> {
    /// Returns a violation for the first report of a race detector, and for that of any other sanitizer.
    pub(super) fn sanitizer_violations(&self) -> Vec<InvariantViolation> {
        let mut violations = Vec::new();
        let diagnostics = self.shared_state.diagnostics();
        for (kind, invariant, description) in SANITIZERS {
            let mut reports = diagnostics.iter().filter(|report| report.kind == kind);
            let Some(first) = reports.next() else { continue };
            let node = &self.config.nodes[first.node.index()];
            let text = format!("{node} reported {description}:\n{}", first.lines.join("\n"));
            let times = 1 + reports.count() as u64;
            violations.push(InvariantViolation {
                invariant,
                at: first.time,
                node: Some(first.node),
                text,
                location: None,
                times,
            });
        }
        violations
    }
}
