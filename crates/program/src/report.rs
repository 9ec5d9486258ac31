//! Describes a test's result, and computes the input of its text and JSON.
//!
//! Each method first does all the work that it needs: the second run of the seed, and the report on the recorded run. It then
//! passes the results to `anachron-program-output`, which can do neither.

use std::path::Path;
use std::time::Duration;

use anachron_experiment::watch::InvariantViolation;
use anachron_history::Record;
use anachron_history_check::check::Limits;
use anachron_history_check::check::analysis::Wording;
use anachron_program_output::{
    self as output, Analysis, Counterexample, Details, Statistics, Summary, Verdict, describe_time,
};
use anachron_report::text::sanitize;
use anachron_report::{ReportInput, Style};
use anachron_run::{Report, Severity};
use anachron_scenario::NodeChoice;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, Outcome, VirtualTime};

use super::{Error, TestRun, Workload};
use crate::runtime::{IDLE_INVARIANT, awaited_messages, causal_messages};

/// The maximum number of incorrect responses that the text describes. The rest are only counted.
const MAX_FINDINGS: usize = 3;
/// The number of a counterexample's last operations whose messages are listed.
const MAX_OPERATIONS: usize = 4;

impl TestRun<'_> {
    /// Renders a line with the workload, the numbers of nodes and clients, the duration and the seed.
    pub fn header(&self, style: Style) -> String {
        output::header(&self.recorded(), self.test.workload_duration(), style)
    }

    /// Renders the verdict with its evidence, and any other failures. Unless the run passed, this
    /// [repeats](Self::repeat) it and reports a difference between the two runs.
    ///
    /// # Errors
    /// Fails on an interrupt.
    pub fn text(&self, wording: Wording) -> Result<String, Error> {
        if self.status() != Severity::Pass {
            self.repeat();
        }
        self.recorded_text(wording)
    }

    /// Like [`text`](Self::text), but does not repeat the run.
    pub(super) fn recorded_text(&self, wording: Wording) -> Result<String, Error> {
        let run = self.recorded();
        match (&self.verdict, self.failed_request()) {
            (Verdict::ConsistencyViolation(_), _) => self.with_report(self.test.limits, |report| {
                let details = Details::Counterexample(self.counterexample(&report, wording));
                output::text(&run, &self.analysis(details), wording)
            }),
            (Verdict::Incorrect(findings), _) => {
                let messages = findings
                    .iter()
                    .take(MAX_FINDINGS)
                    .map(|finding| causal_messages(run.journal, &finding.operations, finding.about.as_ref()));
                Ok(output::text(&run, &self.analysis(Details::Incorrect(messages.collect())), wording))
            }
            (_, Some(id)) => {
                // The timeline needs no verdict.
                let limits = Limits { time: Some(Duration::ZERO), ..self.test.limits };
                self.with_report(limits, |report| {
                    let details = Details::FailedRequest(self.analyze_request(id, &report.report_input()));
                    output::text(&run, &self.analysis(details), wording)
                })
            }
            (_, None) => Ok(output::text(&run, &self.analysis(Details::None), wording)),
        }
    }

    /// Renders the number of operations, their cost in messages, their latency, and the fingerprint.
    ///
    /// For `broadcast` and `g-set`, it adds the stable latency: the time from the acknowledgement of a value
    /// to the last read that does not contain it.
    pub fn statistics(&self, style: Style) -> String {
        output::statistics_text(&self.recorded(), &self.counts(), style)
    }

    /// Returns the `test` record. `runs` is the number of seeds that ran, `replay` the command that replays
    /// this one, and `store` the directory that it was [saved](Self::save) in.
    ///
    /// Unless the run passed, this [repeats](Self::repeat) it.
    pub fn json_summary(&self, runs: u64, replay: Option<&str>, store: Option<&Path>) -> String {
        if self.status() != Severity::Pass {
            self.repeat();
        }
        let summary = Summary {
            runs,
            replay,
            store,
            anomaly: self.anomaly(),
            is_lockstep: self.test.is_lockstep(),
            is_deterministic: self.is_deterministic(),
            coverage: self.account(),
        };
        output::json_summary(&self.recorded(), &self.counts(), &summary)
    }

    /// Returns a line for each send (if `sent` is set) and each delivery (if `received` is set), such as
    /// `120.000 ms  sent      n1 → n2  {"type":"gossip"}`. The messages of clients and services are included.
    /// This may [repeat](Self::repeat) the run.
    pub fn render_messages(&self, sent: bool, received: bool) -> Vec<String> {
        if self.first.omitted_messages > 0 {
            self.repeat();
        }
        let recording = self.recording();
        output::message_lines(&recording.journal, recording.omitted_messages, sent, received)
    }

    /// Returns the input that all renderers share, with the messages that have been recorded so far.
    fn recorded(&self) -> output::Run<'_> {
        output::Run {
            workload: self.test.workload.name(),
            scenario: self.scenario(),
            seed: self.seed(),
            fingerprint: self.fingerprint(),
            history: self.history(),
            journal: &self.recording().journal,
            faults: self.run.settled_faults.as_ref().unwrap_or(&self.environment.faults),
            assessment: &self.assessment,
            verdict: &self.verdict,
            undecided_reason: self.undecided_reason(),
            violations: &self.violations,
            state_violation: self.state_violation.as_ref(),
            protocol_errors: self.protocol_errors().collect(),
            liveness_failures: &self.liveness_failures,
            availability_failure: self.availability_failure(),
            warnings: self.warnings(),
            divergence: self.divergence(),
        }
    }

    fn analysis<'r>(&self, details: Details<'r>) -> Analysis<'r> {
        Analysis {
            pass_headline: self.pass_headline(),
            exception: self.exception_note(),
            operations_hint: self.operations_hint(),
            first_unsuccessful: self.first_unsuccessful().map(|id| self.describe_result(id)),
            was_killed: self.violations.iter().any(|violation| violation.invariant == IDLE_INVARIANT),
            details,
        }
    }

    fn counterexample<'r>(&'r self, report: &'r Report<'_>, wording: Wording) -> Counterexample<'r> {
        let input = report.report_input();
        // The run's own explanation may show an anomaly that the required model allows.
        let explanation = self.verdict.violated_model().and_then(|violated| violated.explanation.as_deref());
        let input = ReportInput { explanation: explanation.or(input.explanation), ..input };

        let numbered = input.marks().numbered;
        let last = &numbered[numbered.len().saturating_sub(MAX_OPERATIONS)..];
        let awaited = last.iter().map(|&id| awaited_messages(&self.recording().journal, id)).collect();
        Counterexample { input, awaited, budget_warning: report.budget_warning(wording.syntax) }
    }

    fn counts(&self) -> Statistics<'_> {
        Statistics {
            successful: self.success_count(),
            unsent: self.unsent_operations,
            net: self.shared_state.net_stats(),
            messages_between_nodes: self.shared_state.messages_between_nodes(),
            stable_latencies: self.set_stats().map_or(&[], |stats| &stats.stable_latencies),
        }
    }

    /// Returns the headline of a violation of linearizability or of a consistency model.
    pub(super) fn anomaly(&self) -> Option<String> {
        let Verdict::ConsistencyViolation(violated) = &self.verdict else { return None };
        if let Some(explanation) = violated.as_ref().and_then(|violated| violated.explanation.as_ref()) {
            return Some(explanation.headline.clone());
        }
        self.with_report(self.test.limits, |report| Some(report.report_input().explanation?.headline.clone()))
            .ok()?
    }

    /// Returns the sentence that reports low availability, if any.
    pub(super) fn availability_failure(&self) -> Option<String> {
        Some(output::describe_low_availability(self.low_availability()?, self.test.availability))
    }

    /// Returns the violations other than that of a reported state.
    pub(super) fn protocol_errors(&self) -> impl Iterator<Item = &InvariantViolation> {
        self.violations.iter().filter(|violation| self.state_violation.as_ref() != Some(violation))
    }

    /// Describes the problems that do not affect the verdict.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.shared_state.warnings().into_iter().chain(self.unchecked_logs.clone()).collect()
    }

    /// Describes on one line why the run did not pass.
    pub(super) fn failure_message(&self) -> String {
        let first = self.assessment.findings().first();
        let message = match (self.anomaly(), self.violations.first()) {
            (Some(headline), _) => format!("{}: {headline}", self.verdict.violation_badge()),
            (None, Some(violation)) => format!("At {}, {}", describe_time(violation.at), violation.text),
            (None, None) => first.map(|finding| finding.text.clone()).unwrap_or_default(),
        };
        sanitize(&message.replace('\n', " "), Style::default())
    }

    /// Returns the headline of a run that passes.
    pub(super) fn pass_headline(&self) -> String {
        let (read, nodes) = (self.count_nodes_read(), self.scenario().cluster.nodes.len());
        let partial = |property| format!("every final read {property} ({read} of {nodes} nodes read)");
        match self.test.workload {
            Workload::Broadcast | Workload::GSet if read < nodes => {
                return partial("contains every acknowledged value");
            }
            Workload::GCounter | Workload::PnCounter if read < nodes => {
                return partial("returns the correct sum");
            }
            Workload::LinKv => "LINEARIZABLE",
            Workload::Echo => "every response echoes its request",
            Workload::UniqueIds => "all IDs are unique",
            Workload::Broadcast => "every node received every acknowledged broadcast",
            Workload::GSet => "every node has every acknowledged element",
            Workload::GCounter | Workload::PnCounter => "every node returns the correct sum",
            Workload::Kafka => "no message was lost, reordered or skipped",
            Workload::TxnListAppend | Workload::TxnRwRegister => {
                return format!("transactions satisfy {}", self.required_models());
            }
        }
        .to_owned()
    }

    /// Returns whether an operation is a read that starts at or after the convergence deadline.
    pub(super) fn is_final_read(&self, record: &Record) -> bool {
        let is_after = |start: VirtualTime| u64::try_from(record.call.0).is_ok_and(|call| call >= start.0);
        record.operation == Operation::Read && self.final_reads_start.is_some_and(is_after)
    }

    /// Returns the number of nodes that are known to have responded to a final read, or 1 if none is known.
    fn count_nodes_read(&self) -> usize {
        let final_reads = self.successes().filter(|record| self.is_final_read(record));
        let nodes =
            final_reads.map(|record| match self.scenario().clients.get(record.client.index())?.choice {
                NodeChoice::Fixed(node) => Some(node),
                _ => None,
            });
        // A client without a fixed node is not counted above, but it has read from at least one node.
        nodes.flatten().collect::<SortedSet<_>>().len().max(1)
    }

    pub(super) fn required_models(&self) -> String {
        self.test.models.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ")
    }

    /// Explains why the workload's checker has no verdict, or returns `None` if it has one.
    pub(super) fn undecided_reason(&self) -> Option<String> {
        Some(match &self.verdict {
            Verdict::Pass | Verdict::Incorrect(_) | Verdict::ConsistencyViolation(_) => return None,
            Verdict::Undecided => "Undecided: the checker ran out of time or memory.".to_owned(),
            Verdict::Inconclusive(reason) => format!("Undecided: {reason}."),
            Verdict::Aborted => "The run ended early, so its history was not checked.".to_owned(),
            Verdict::Empty => "No operation succeeded, so there is nothing to check.".to_owned(),
            Verdict::NoFinalRead => {
                format!("Undecided: {}, so lost updates cannot be detected.", self.no_final_read_reason())
            }
        })
    }

    fn no_final_read_reason(&self) -> String {
        let Some(deadline) = self.final_reads_start else {
            return "a fault lasts until the end of the run".to_owned();
        };
        let mut final_reads = self
            .history()
            .records
            .iter()
            .filter(|record| {
                matches!(record.operation, Operation::Read | Operation::Drain)
                    && u64::try_from(record.call.0).is_ok_and(|call| call >= deadline.0)
            })
            .peekable();
        if final_reads.peek().is_none() {
            let read = if self.test.workload == Workload::Kafka { "read of all logs" } else { "read" };
            format!("no {read} starts after the convergence deadline of {deadline}")
        } else if final_reads.any(|record| matches!(record.outcome, Outcome::Ok(_))) {
            "no final poll reached the end of the logs in time".to_owned()
        } else {
            "none of the final reads succeeded".to_owned()
        }
    }
}
