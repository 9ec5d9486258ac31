//! Sets aside the failures of a run that its cluster file marks as known. Its other failures still count.

use anachron_cluster::Command;
use anachron_trace::EventKind;
use anachron_vocabulary::{NodeId, VirtualTime};

use super::ClusterRun;
use super::run::{Finding, log_lines};

/// The known failures of a run.
#[derive(Debug, Default)]
pub(super) struct KnownFailures {
    /// For each, its name in the cluster file and its description.
    pub(super) found: Vec<(String, String)>,
    /// Whether the history's violation is one of them.
    pub(super) has_violation: bool,
}

impl ClusterRun {
    /// Moves the failures that are known from the run's findings to `known`.
    pub(super) fn set_known_failures_aside(&mut self) {
        if self.cluster.file.known.is_empty() {
            return;
        }
        let (mut failed, mut reports) =
            (std::mem::take(&mut self.assertions.failed), std::mem::take(&mut self.sanitizer_reports));
        let mut found = Vec::new();
        let mut is_known = |label: String, headline: String, lines: &[&str]| {
            let known =
                self.cluster.file.known.iter().find(|known| known.matches(&[&label, &headline], lines));
            found.extend(known.map(|known| (known.name.clone(), headline)));
            known.is_some()
        };
        failed.retain(|failed| {
            let lines = self.lines(Some(failed.node), VirtualTime::ZERO);
            !is_known(self.assertion_finding(failed).label(), self.assertion_headline(failed), &lines)
        });
        reports.retain(|report| {
            !is_known(format!("{} violated", report.rule()), self.sanitizer_headline(report), &report.lines())
        });
        let all_lines = self.lines(None, VirtualTime::ZERO);
        let has_violation = self
            .violation()
            .is_some_and(|violation| is_known(violation.label(), violation.label(), &all_lines));
        let lines = match &self.finding {
            Some(Finding::Exit(exit)) if exit.command == Command::Child => {
                Some(self.lines(Some(exit.node), VirtualTime::ZERO))
            }
            Some(Finding::Exit(exit)) => Some(self.lines(Some(exit.node), self.last_boot(exit.node))),
            // An error in the test is not a failure of the servers.
            Some(Finding::Broken(_)) | None => None,
            Some(_) => Some(all_lines),
        };
        let label =
            self.run_failure().map(|failure| anachron_experiment::assess::Finding::from(&failure).label());
        let ending = label.zip(self.ending_headline()).zip(lines);
        if ending.is_some_and(|((label, headline), lines)| is_known(label, headline, &lines)) {
            self.finding = None;
        }
        anachron_sorted::by(&mut found, |left, right| left.0.cmp(&right.0));
        found.dedup_by(|next, previous| next.0 == previous.0);
        (self.assertions.failed, self.sanitizer_reports) = (failed, reports);
        self.known = KnownFailures { found, has_violation };
    }

    /// Returns the lines that one host or all of them have logged since a time.
    fn lines(&self, host: Option<NodeId>, since: VirtualTime) -> Vec<&str> {
        let lines = log_lines(&self.outcome)
            .filter(|(time, node, _)| *time >= since && host.is_none_or(|host| host == *node));
        lines.map(|(.., line)| line).collect()
    }

    fn last_boot(&self, host: NodeId) -> VirtualTime {
        let mut events = self.outcome.events.iter();
        let boot = events.rfind(|event| matches!(event.what, EventKind::Booted { node, .. } if node == host));
        boot.map_or(VirtualTime::ZERO, |event| event.time)
    }
}
