//! Sets aside the failures of a run that its cluster file marks as known. Its other failures still count.

use std::collections::BTreeMap;

use anachron_cluster::Command;
use anachron_trace::EventKind;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::ClusterRun;
use super::diagnostics::failed_tests;
use super::run::{Finding, log_lines};

/// The time within which a program that stops because of a failed assertion or a sanitizer's report is assumed to exit.
const STOP_DELAY: VirtualDuration = VirtualDuration::secs(1);

/// The known failures of a run.
#[derive(Debug, Default)]
pub(super) struct KnownFailures {
    /// For each, its name in the cluster file and its description.
    pub(super) found: Vec<(String, String)>,
    /// Whether the history's violation is one of them.
    pub(super) has_violation: bool,
    /// Whether one of them cut the run short.
    pub(super) has_ended_run: bool,
}

impl ClusterRun {
    /// Moves the failures that are known from the run's findings to `known`.
    ///
    /// `stop` is the error in the test that a failed assertion or a report has excused. A known one excuses it only if it directly
    /// precedes the `end` of the run.
    pub(super) fn set_known_failures_aside(&mut self, stop: Option<Finding>, end: VirtualTime) {
        if self.cluster.file.known.is_empty() {
            return;
        }
        let (mut failed, mut reports) =
            (std::mem::take(&mut self.assertions.failed), std::mem::take(&mut self.sanitizer_reports));
        let times = failed.iter().map(|failed| failed.time).chain(reports.iter().map(|report| report.time));
        let has_stopped = stop.is_some() && times.max().is_some_and(|last| end <= last + STOP_DELAY);
        let (mut found, mut logs) = (Vec::new(), BTreeMap::new());
        let mut is_known = |label: String, headline: String, lines: &[&str]| {
            let known =
                self.cluster.file.known.iter().find(|known| known.matches(&[&label, &headline], lines));
            found.extend(known.map(|known| (known.name.clone(), headline)));
            known.is_some()
        };
        failed.retain(|failed| {
            let lines =
                logs.entry(failed.node).or_insert_with(|| self.lines(Some(failed.node), VirtualTime::ZERO));
            !is_known(self.assertion_finding(failed).label(), self.assertion_headline(failed), lines)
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
        let has_known_ending =
            ending.is_some_and(|((label, headline), lines)| is_known(label, headline, &lines));
        if has_known_ending {
            self.finding = None;
        } else if stop.is_some() && !has_stopped && failed.is_empty() && reports.is_empty() {
            self.finding = stop;
        }
        anachron_sorted::by(&mut found, |left, right| left.0.cmp(&right.0));
        found.dedup_by(|next, previous| next.0 == previous.0);
        (self.assertions.failed, self.sanitizer_reports) = (failed, reports);
        self.known = KnownFailures { found, has_violation, has_ended_run: has_known_ending || has_stopped };
    }

    /// Returns the name of the first test that has failed on a host, preferring one that is not a known failure.
    pub(super) fn failed_test(&self, host: NodeId) -> Option<String> {
        let (names, lines) = (failed_tests(&self.outcome, host), self.lines(None, VirtualTime::ZERO));
        let is_known = |name: &String| {
            let (cause, headline) =
                (format!("Test Success violated: {name}"), format!("after `{name}` failed"));
            self.cluster.file.known.iter().any(|known| known.matches(&[&cause, &headline], &lines))
        };
        names.iter().find(|name| !is_known(name)).or(names.first()).cloned()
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
