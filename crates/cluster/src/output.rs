//! Describes the failures of a run, and gathers the input of its text, JSON Lines, logs and HTML report.

use std::io::{self, Write};

use anachron_checker::HistoryVerdict;
use anachron_cluster_output::{
    self as output, Analysis, Details, HistoryResult, InjectedFault, PowerLoss, printable, seconds,
};
use anachron_files::display_path;
use anachron_history_check::check::Verdict;
use anachron_history_check::cluster_support;
use anachron_page::{PropertyVerdict, View};
use anachron_report::notice::{Account, Notice, Shown, Subject};
use anachron_report::number::count;
use anachron_report::text::{sanitize, truncate};
use anachron_report::{CauseLine, NodeName, ReportInput, Style};
use anachron_run::{Severity, warning_notices};
use anachron_run_output::notices;
use anachron_scenario::Scenario;
use anachron_vocabulary::{NodeId, VirtualTime};

use super::assertions::FailedAssertion;
use super::diagnostics::{EXCERPT_COLUMNS, EXCERPT_LINES, SanitizerReport, log_excerpt};
use super::run::{Finding, StartedFault};
use super::{ClusterRun, history};
use crate::hosts::{Command, Outcome};

/// Returns notes on the features that programs tried to use and that are not simulated, and on the supervisor's limitations.
pub(super) fn unsupported_notes(outcome: &Outcome) -> impl Iterator<Item = Notice> {
    let features = outcome.unsupported.iter().copied().collect::<Vec<_>>().join(", ");
    let unsupported = (!features.is_empty()).then(|| {
        let text = format!("these features are not simulated, so attempts to use them failed: {features}");
        Notice::note("unsupported-features", text)
    });
    unsupported
        .into_iter()
        .chain(outcome.limitations.iter().map(|text| Notice::note("supervisor-limit", &**text)))
}

/// Returns a warning and a hint about the machine's files that programs have tried to change, if there are any.
pub(super) fn shared_files_warning(outcome: &Outcome) -> Option<(String, &'static str)> {
    let paths =
        outcome.outside_writes.iter().take(5).map(|path| format!("`{}`", printable(&display_path(path))));
    let paths = paths.reduce(|text, path| format!("{text}, {path}"))?;
    Some((
        format!("programs tried to change files outside their hosts' disks: {paths}"),
        "all hosts and runs share such files, and faults do not affect them; move them to `$DATA`, or give each host its own \
         with `root = \"/\"` at the top of the cluster file",
    ))
}

/// Returns the logs of all hosts and the faults as lines on one timeline.
pub(super) fn merged_log<'a>(
    scenario: &'a Scenario,
    outcome: &'a Outcome,
) -> impl Iterator<Item = String> + 'a {
    let start = outcome.start.unwrap_or(VirtualTime::ZERO);
    output::merged_log(scenario, &outcome.events, &power_losses(outcome), start)
}

fn power_losses(outcome: &Outcome) -> Vec<PowerLoss> {
    let losses = outcome.power_losses.iter().map(|(time, host, changes)| PowerLoss {
        time: *time,
        host: *host,
        changes: changes.iter().map(ToString::to_string).collect(),
    });
    losses.collect()
}

impl ClusterRun {
    fn host(&self, node: NodeId) -> &str {
        self.scenario.node_name(node)
    }

    fn node_names(&self) -> Vec<NodeName> {
        self.scenario.cluster.nodes.iter().map(|name| NodeName { name: name.clone(), note: None }).collect()
    }

    /// Formats a virtual time relative to the start of the workload. Earlier times are negative.
    pub(super) fn format_time(&self, time: VirtualTime) -> String {
        seconds(time.0.cast_signed() - self.start.0.cast_signed())
    }

    pub(super) fn assertion_headline(&self, failed: &FailedAssertion) -> String {
        let FailedAssertion { name, details, node, time } = failed;
        let (host, time, colon) =
            (self.host(*node), self.format_time(*time), if details.is_empty() { "" } else { ": " });
        let text = printable(&format!("assertion `{name}` failed on {host} at {time}{colon}{details}"));
        truncate(&text, 2 * EXCERPT_COLUMNS, Style::default())
    }

    pub(super) fn sanitizer_headline(&self, report: &SanitizerReport) -> String {
        report.headline(self.host(report.node), &self.format_time(report.time))
    }

    /// Describes the failures that the history does not show.
    pub(super) fn finding_headline(&self) -> Option<String> {
        let assertions =
            self.assertions.failed.iter().take(EXCERPT_LINES).map(|failed| self.assertion_headline(failed));
        let reports = self.sanitizer_reports.iter().map(|report| self.sanitizer_headline(report));
        reports.chain(assertions).chain(self.ending_headline()).reduce(|text, next| format!("{text}; {next}"))
    }

    pub(super) fn ending_headline(&self) -> Option<String> {
        Some(match self.finding.as_ref()? {
            Finding::NoRecovery => "the cluster did not recover after all faults had healed".to_owned(),
            Finding::Broken(breakage) => breakage.problem.clone(),
            Finding::TestFailed(exit) => {
                let name = self.failed_test(exit).map(|name| format!(", after `{name}` failed"));
                format!(
                    "the test {} at {}{}",
                    exit.description,
                    self.format_time(exit.time),
                    name.unwrap_or_default()
                )
            }
            Finding::Exit(exit) => {
                let context = if exit.command == Command::Restart { ", after a restart" } else { "" };
                format!(
                    "{} {} at {}{context}",
                    self.host(exit.node),
                    exit.description,
                    self.format_time(exit.time)
                )
            }
        })
    }

    /// Returns the sanitizers' reports or, if there are none, the last log lines of the hosts involved in the finding.
    fn finding_logs(&self) -> String {
        if !self.sanitizer_reports.is_empty() {
            return self
                .sanitizer_reports
                .iter()
                .map(|report| report.excerpt(self.host(report.node)))
                .collect();
        }
        let nodes = match &self.finding {
            Some(Finding::Exit(exit) | Finding::TestFailed(exit)) => vec![exit.node],
            Some(Finding::NoRecovery) => self.scenario.node_ids().collect(),
            Some(Finding::Broken(breakage)) => return format!("{}\n", breakage.details.trim_end()),
            None => self.assertions.failed.first().map(|failed| failed.node).into_iter().collect(),
        };
        nodes.into_iter().map(|node| log_excerpt(&self.outcome, node, self.host(node))).collect()
    }

    /// Returns the faults that have started.
    fn injected_faults(&self) -> Vec<InjectedFault> {
        let planned_end = |index: usize| self.scenario.faults[index].until.map(|until| until.0);
        let to_row = |StartedFault { index, at, until, label }| {
            let until = until.map(|until| until.0).or(planned_end(index)).map(|until| until.max(at.0));
            InjectedFault { at: at.0, until, label }
        };
        let splits = Some(self.outcome.split_sends).filter(|&sends| sends > 0);
        let splits = splits.map(|sends| InjectedFault {
            at: 0,
            until: None,
            label: format!("{} split in two (`split-sends`)", count(sends, "TCP send")),
        });
        splits.into_iter().chain(self.started_faults().into_iter().map(to_row)).collect()
    }

    /// Returns why a run that found no problem does not count as a pass, unless its history is simply empty.
    fn inconclusive_reason(&self) -> Option<&'static str> {
        match self.status() {
            Severity::Empty if self.has_missed_every_fault() => Some("the test ended before the first fault"),
            Severity::Empty if self.verdict() == Verdict::Pass => {
                Some("no write succeeded, so the reads prove nothing")
            }
            _ => None,
        }
    }

    fn history_result(&self, style: Style) -> HistoryResult {
        if let Some(reason) = self.inconclusive_reason() {
            let client = NodeId::from_index(self.scenario.cluster.nodes.len() - 1);
            let client_log = log_excerpt(&self.outcome, client, self.host(client));
            return HistoryResult::Inconclusive { reason, client_log };
        }
        if self.needs_no_history() || !self.known.found.is_empty() && self.verdict() == Verdict::Empty {
            let has_test_succeeded = self.cluster.file.workload.is_test && self.outcome.finish.is_some();
            return HistoryResult::Unneeded { has_test_succeeded };
        }
        let is_bank = history::count_transfers(&self.outcome.history).0 > 0;
        HistoryResult::Checked { cause: self.cause(style), is_bank }
    }

    /// Returns the servers that handled a counterexample to linearizability, and the faults that affected them. Empty if the
    /// run has no such counterexample, or if its servers are unknown.
    fn cause(&self, style: Style) -> Vec<CauseLine> {
        if self.verdict() != Verdict::Violation {
            return Vec::new();
        }
        let (nodes, (events, _)) = (self.node_names(), self.trace());
        let no_verdict = HistoryVerdict { parts: Vec::new() };
        ReportInput {
            nodes: &nodes,
            events: &events,
            ..cluster_support::report_input(&self.report, &no_verdict)
        }
        .cause(style)
    }

    /// Returns the input that the text and the JSON record share.
    fn recorded(&self) -> output::Run<'_> {
        output::Run {
            name: self.cluster.name(),
            scenario: &self.scenario,
            servers: self.cluster.file.server_count(),
            seed: self.seed,
            fingerprint: self.fingerprint(),
            start: self.start,
            end: self.end(),
            packets: self.outcome.packets,
            status: self.status(),
            report: &self.report,
            failure: self.finding_headline(),
            nondeterminism: self.nondeterminism(),
            known_failures: &self.known.found,
            faults: self.injected_faults(),
            power_losses: power_losses(&self.outcome),
            damages: &self.outcome.damages,
            coverage: self.coverage(),
        }
    }

    /// Renders the verdict, any failure outside the history, and a summary of the run. Also lists what a passing run has covered,
    /// or the faults and the lost data of any other.
    pub fn text(&self, style: Style) -> String {
        let run = self.recorded();
        // The error of a broken test has the same logs, unless a violation takes its place.
        let is_error = self.test_error().is_some() && run.status != Severity::Violation;
        let failure_logs = (!is_error).then(|| self.finding_logs());
        output::text(&run, &Analysis { failure_logs, history: self.history_result(style) }, style)
    }

    /// Returns the checker's notes, followed by notes and warnings on what the simulation does not cover. Each starts with `note:`
    /// or `warning:`.
    pub fn remarks(&self) -> Vec<String> {
        self.notices().iter().filter(|notice| notice.shown != Shown::InResult).map(Notice::lines).collect()
    }

    /// Returns the run's findings, warnings and notes.
    pub fn notices(&self) -> Vec<Notice> {
        let assessment = self.assess();
        let mut found = notices::of_findings(&assessment, assessment.severity(), None);
        let known = self.known.found.iter().map(|(name, headline)| {
            Notice::note("known-failure", printable(&format!("known failure `{name}`: {headline}")))
        });
        found.extend(known.map(|notice| notice.shown(Shown::InResult)));
        found.extend(self.report.notes().iter().map(|note| Notice::note("history", note)));
        found.extend(unsupported_notes(&self.outcome));
        let coverage = self.account_for_warnings();
        found.extend(warning_notices(
            &coverage,
            &coverage.warnings(),
            anachron_experiment::assess::Policy::RUN,
        ));

        if matches!(self.finding, Some(Finding::TestFailed(_))) && !self.has_started_fault() {
            let hint =
                "check that it passes outside Anachron, and raise `settle` if the servers were not ready";
            found.push(
                Notice::note("failed-before-faults", "the test failed before any fault").with_hint(hint),
            );
        }
        if self.finding == Some(Finding::NoRecovery) {
            let timeout = self.cluster.file.times.recovery_timeout;
            let text = format!(
                "if a correct cluster needs more than {timeout} to recover, raise `recovery_timeout`"
            );
            found.push(Notice::note("recovery-timeout", text));
            if self.outcome.damages.iter().any(|(.., description)| description.is_some()) {
                let text = "a damaged server may stay down, so the clients must fail over to the others";
                found.push(Notice::note("damaged-server", text));
            }
        }
        found
    }

    /// Returns the run as a JSON Lines record of kind `cluster`.
    pub fn json_summary(&self, replay: Option<&str>, is_deterministic: Option<bool>) -> String {
        let details = Details {
            replay,
            is_deterministic,
            expectation: self
                .cluster
                .file
                .workload
                .expectation
                .as_ref()
                .map(|expectation| &*expectation.name),
            cause: self.assess().cause().map(anachron_experiment::assess::Finding::label),
            failed_assertions: self.assertions.failed.iter().map(|failed| &*failed.name).collect(),
            warnings: self.account_for_warnings().warnings(),
            unsupported: &self.outcome.unsupported,
            limitations: &self.outcome.limitations,
            outside_writes: &self.outcome.outside_writes,
        };
        output::json_summary(&self.recorded(), &details)
    }

    /// Writes the logs of all hosts, merged in the order of virtual time and interleaved with the faults and lost data.
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write_log(&self, out: &mut impl Write) -> io::Result<()> {
        merged_log(&self.scenario, &self.outcome).try_for_each(|line| writeln!(out, "{line}"))
    }

    /// Returns the name of each host, and the lines that it has logged.
    pub fn logs(&self) -> impl Iterator<Item = (&str, Vec<&str>)> {
        self.scenario.node_ids().map(|host| (self.host(host), self.lines(Some(host), VirtualTime::ZERO)))
    }

    /// Describes the first difference in the logs, or else in the histories, of two runs of one seed.
    pub fn first_difference(&self, other: &Self) -> Option<String> {
        let lines = |run: &Self| {
            merged_log(&run.scenario, &run.outcome)
                .chain(run.outcome.history.lines().map(str::to_owned))
                .chain(["(end)".to_owned()])
                .collect::<Vec<_>>()
        };
        let (first, second) =
            lines(self).into_iter().zip(lines(other)).find(|(first, second)| first != second)?;
        let [first, second] = [first, second].map(|line| sanitize(&line, Style::default()));
        Some(format!("  first run:  {first}\n  second run: {second}\n"))
    }

    /// Like [`write_html`](Self::write_html), with a note if a second run of the seed has differed.
    ///
    /// # Errors
    /// Fails if writing to `out` fails.
    pub fn write_html_with(
        &self,
        command: &str,
        is_deterministic: Option<bool>,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let account = Account::of("", Subject::new("", "", self.notices()));
        self.write_report(command, is_deterministic, &account, out)
    }

    /// Like [`write_html_with`](Self::write_html_with), with the account of the command that has made the run.
    pub fn write_report(
        &self,
        command: &str,
        is_deterministic: Option<bool>,
        account: &Account,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let nodes = self.node_names();
        let property_verdict =
            self.finding_headline().filter(|_| self.verdict() != Verdict::Violation).map(|headline| {
                PropertyVerdict {
                    is_right: Some(false),
                    headline: format!("Failed: {headline}"),
                    sentences: self.finding_logs().lines().map(|line| line.trim().to_owned()).collect(),
                    operations: Vec::new(),
                }
            });
        let property_verdict = property_verdict.or_else(|| {
            self.inconclusive_reason().map(|reason| PropertyVerdict {
                is_right: None,
                headline: format!("Inconclusive: {reason}"),
                sentences: Vec::new(),
                operations: Vec::new(),
            })
        });
        let property_verdict = property_verdict.or_else(|| cluster_support::guarantee_ruling(&self.report));
        let (name, no_verdict) = (self.cluster.name(), HistoryVerdict { parts: Vec::new() });
        let input = cluster_support::report_input(&self.report, &no_verdict);
        let summary = format!(
            "{} under {}, with {}.",
            count(self.cluster.file.server_count() as u64, "server"),
            count(self.injected_faults().len() as u64, "fault"),
            count(input.history.records.len() as u64, "operation"),
        );
        let view = View {
            name: name.clone(),
            title: name,
            summary,
            telling: ReportInput { nodes: &nodes, ..input },
            unanswered: Vec::new(),
            command: command.to_owned(),
            run: Some((self.seed, self.fingerprint())),
            ruling: property_verdict,
            invariant_titles: anachron_experiment::watch::INVARIANT_TITLES,
        };
        self.write_page(view, is_deterministic, account, out)
    }
}
