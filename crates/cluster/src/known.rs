//! Sets aside the failures of a run that its cluster file marks as known. Its other failures still count.

use anachron_sorted::SortedMap;
use anachron_trace::EventKind;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::ClusterRun;
use super::diagnostics::failed_tests;
use super::run::{Finding, could_not_execute, log_lines};
use crate::hosts::{Command, Termination};

/// The time within which a program that stops because of a failed assertion or a sanitizer's report is assumed to exit.
const STOP_DELAY: VirtualDuration = VirtualDuration::secs(1);

/// A known failure's name in the cluster file, and its description.
type Found = (String, String);

/// The known failures of a run.
#[derive(Debug, Default)]
pub(super) struct KnownFailures {
    pub(super) found: Vec<Found>,
    /// Whether the history's violation is one of them.
    pub(super) has_violation: bool,
    /// Whether one of them cut the run short.
    pub(super) has_ended_run: bool,
}

impl ClusterRun {
    /// Moves the failures that are known from the run's findings to `known`.
    ///
    /// `stop` is the error in the test that a failed assertion or a report has excused. A known one excuses it only if its host
    /// stopped right after it, at the `end` of the run.
    pub(super) fn set_known_failures_aside(&mut self, stop: Option<Finding>, end: VirtualTime) {
        if self.cluster.file.known.is_empty() {
            return;
        }
        let has_stopped = stop.is_some() && self.has_stopped_at_failure(end);
        let mut found = self.take_known_assertions();
        found.extend(self.take_known_reports());
        let (violation, ending) = (self.known_violation(), self.known_ending());
        let (has_violation, has_ended_run) =
            (violation.is_some(), ending.is_some() && self.outcome.finish.is_none() || has_stopped);
        let is_excused =
            has_stopped || !self.assertions.failed.is_empty() || !self.sanitizer_reports.is_empty();
        if ending.is_some() {
            self.finding = None;
        } else if stop.is_some() && !is_excused {
            self.finding = stop;
        }
        found.extend(violation.into_iter().chain(ending));
        anachron_sorted::by(&mut found, |left, right| left.0.cmp(&right.0));
        found.dedup_by(|next, previous| next.0 == previous.0);
        self.known = KnownFailures { found, has_violation, has_ended_run };
    }

    /// Returns whether the command that ended the run did so just after a failed assertion or a report on its own host.
    fn has_stopped_at_failure(&self, end: VirtualTime) -> bool {
        let host = match &self.outcome.termination {
            Some(exit) if exit.exceeded_limit || could_not_execute(exit) => return false,
            Some(exit) => exit.node,
            None => NodeId::from_index(self.scenario.cluster.nodes.len() - 1),
        };
        let assertions = self.assertions.failed.iter().map(|failed| (failed.node, failed.time));
        let mut failures =
            assertions.chain(self.sanitizer_reports.iter().map(|report| (report.node, report.time)));
        failures.any(|(node, time)| node == host && end <= time + STOP_DELAY)
    }

    /// Returns the known failure that matches a failure's label or headline, and the `lines` that accompany it.
    fn find_known(&self, label: &str, headline: String, lines: &[&str]) -> Option<Found> {
        let known = self.cluster.file.known.iter().find(|known| known.matches(&[label, &headline], lines))?;
        Some((known.name.clone(), headline))
    }

    fn take_known_assertions(&mut self) -> Vec<Found> {
        let (mut failed, mut logs) = (std::mem::take(&mut self.assertions.failed), SortedMap::new());
        let found = take_known(&mut failed, |failed| {
            let lines =
                logs.entry(failed.node).or_insert_with(|| self.lines(Some(failed.node), VirtualTime::ZERO));
            self.find_known(&self.assertion_finding(failed).label(), self.assertion_headline(failed), lines)
        });
        self.assertions.failed = failed;
        found
    }

    fn take_known_reports(&mut self) -> Vec<Found> {
        let mut reports = std::mem::take(&mut self.sanitizer_reports);
        let found = take_known(&mut reports, |report| {
            self.find_known(
                &format!("{} violated", report.rule()),
                self.sanitizer_headline(report),
                &report.lines(),
            )
        });
        self.sanitizer_reports = reports;
        found
    }

    fn known_violation(&self) -> Option<Found> {
        let label = self.violation()?.label();
        self.find_known(&label, label.clone(), &self.lines(None, VirtualTime::ZERO))
    }

    /// Returns the failure that ended the run, if it is known.
    fn known_ending(&self) -> Option<Found> {
        let lines = match self.finding.as_ref()? {
            Finding::Exit(exit) if exit.command == Command::Child => {
                self.lines(Some(exit.node), VirtualTime::ZERO)
            }
            Finding::Exit(exit) => self.lines(Some(exit.node), self.last_start(exit.node)),
            // An error in the test is not a failure of the servers.
            Finding::Broken(_) => return None,
            _ => self.lines(None, VirtualTime::ZERO),
        };
        let label = self.run_failure()?.label();
        self.find_known(&label, self.ending_headline()?, &lines)
    }

    /// Returns the name of the first test that has failed before an `exit`, preferring one that is not a known failure.
    pub(super) fn failed_test(&self, exit: &Termination) -> Option<String> {
        let (names, lines) = (failed_tests(&self.outcome, exit.node), self.lines(None, VirtualTime::ZERO));
        let is_known = |name: &String| {
            self.find_known(
                &format!("Test Success violated: {name}"),
                format!("after `{name}` failed"),
                &lines,
            )
            .is_some()
        };
        // Any other exit code means that the test runner did not finish, which a known test does not explain.
        names.iter().find(|name| !is_known(name)).or(names.first().filter(|_| exit.code == Some(1))).cloned()
    }

    /// Returns the lines that one host or all of them have logged since a time.
    pub(super) fn lines(&self, host: Option<NodeId>, since: VirtualTime) -> Vec<&str> {
        let lines = log_lines(&self.outcome)
            .filter(|(time, node, _)| *time >= since && host.is_none_or(|host| host == *node));
        lines.map(|(.., line)| line).collect()
    }

    /// Returns the time of a host's last boot, or of the last exit after which its server was started again.
    fn last_start(&self, host: NodeId) -> VirtualTime {
        let mut events = self.outcome.events.iter();
        let boot = events.rfind(|event| matches!(event.what, EventKind::Booted { node, .. } if node == host));
        let exit = self.outcome.allowed_exits.iter().rfind(|(_, node, _)| *node == host);
        boot.map(|event| event.time).max(exit.map(|&(time, ..)| time)).unwrap_or(VirtualTime::ZERO)
    }
}

/// Removes the failures that `find` recognizes, and returns its results.
fn take_known<T>(failures: &mut Vec<T>, mut find: impl FnMut(&T) -> Option<Found>) -> Vec<Found> {
    let mut found = Vec::new();
    failures.retain(|failure| find(failure).map(|known| found.push(known)).is_none());
    found
}
