//! Renders a test's run as an HTML report.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use anachron_checker::HistoryVerdict;
use anachron_monitor::invariant_title;
use anachron_page::{Coverage, LoggedMessage, Page, PropertyVerdict};
use anachron_program_output::{Verdict, ViolatedModel, omitted_findings};
use anachron_report::notice::{Account, Subject};
use anachron_report::number::count;
use anachron_report::{Failure, FailureTrace, NodeName, ReportInput, Style};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::runtime::with_service_messages;

mod relevance;

use anachron_history_check::check::Limits;
use anachron_history_check::check::analysis::Wording;
use anachron_run::Severity;
use anachron_sweep::text::capitalize;

use super::{TestRun, Workload};

/// The maximum number of incorrect responses that the report describes.
const MAX_FINDINGS: usize = 20;

impl TestRun<'_> {
    /// Writes the HTML report, which shows `command` as the way to replay the run. This may
    /// [repeat](Self::repeat) the run, to record all of its messages.
    ///
    /// # Errors
    /// Fails if writing fails, or on an interrupt.
    pub fn write_html(&self, command: String, out: &mut impl Write) -> io::Result<()> {
        self.write_report(command, &self.own_account(), out)
    }

    /// Like [`write_html`](Self::write_html), with the account of the command that has made the run.
    pub fn write_report(&self, command: String, account: &Account, out: &mut impl Write) -> io::Result<()> {
        self.full_recording();
        self.write_recorded_html(command, account, out)
    }

    pub(super) fn own_account(&self) -> Account {
        Account::of("", Subject::new("", "", self.notices()))
    }

    /// Writes the HTML report with the messages that have been recorded so far.
    pub(super) fn write_recorded_html(
        &self,
        command: String,
        account: &Account,
        out: &mut impl Write,
    ) -> io::Result<()> {
        let text = account.qualify(&self.result_text()?, Wording::default().style);
        let property_verdict = self.property_verdict();
        // Spend no time on linearizability if another verdict replaces it.
        let time = if property_verdict.is_some() { Some(Duration::ZERO) } else { self.test.limits.time };
        let written = self.with_report(Limits { time, ..self.test.limits }, |mut report| {
            if property_verdict.is_some() {
                report.replace_verdict(HistoryVerdict { parts: Vec::new() });
            }
            let mut view = report.view(command);
            view.ruling = property_verdict;
            // The notes on a strategy's run define liveness differently from the test.
            view.telling.run_failures = &[];
            view.summary.clear();
            if let Verdict::ConsistencyViolation(Some(ViolatedModel {
                explanation: Some(explanation), ..
            })) = &self.verdict
            {
                view.telling.explanation = Some(explanation);
            }
            let (events, nodes) = self.with_services(&view.telling);
            (view.telling.events, view.telling.nodes) = (&events, &nodes);
            let mut coverage = self.coverage(&view.telling);
            (coverage.text, coverage.account) = (text, account.clone());
            let title = self.scenario().title.clone();
            Page { title, views: vec![view], open: 0, source: None }.write(&[coverage], out)
        });
        written.map_err(io::Error::other)?
    }

    /// Returns the result as `anachron test` prints it.
    fn result_text(&self) -> io::Result<String> {
        let wording = Wording::default();
        let mut text =
            self.recorded_text(wording).map_err(io::Error::other)? + &self.statistics(wording.style);
        if self.status() == Severity::Pass {
            text +=
                &anachron_report::text::paragraph("Exercised: ", &self.account().summary(), wording.style);
        }
        Ok(text)
    }

    /// Returns the first invariant violation or, unless the responses are incorrect, the first liveness or availability failure.
    fn failure(&self) -> Option<Failure> {
        if let Some(violation) = self.violations.iter().min_by_key(|violation| violation.at) {
            return Some(Failure::invariant(
                invariant_title(violation.invariant),
                violation.at,
                &violation.text,
            ));
        }
        if matches!(self.verdict, Verdict::Incorrect(_) | Verdict::ConsistencyViolation(_)) {
            return None;
        }
        let liveness = self.liveness_failures.first();
        liveness
            .map(|failure| Failure::liveness(failure.operations.first().copied(), &failure.text))
            .or_else(|| Some(Failure::liveness(None, &self.availability_failure()?)))
    }

    /// Returns the trace and the nodes, extended by the services that the nodes used.
    fn with_services(&self, input: &ReportInput<'_>) -> (Vec<Event>, Vec<NodeName>) {
        let names = &self.scenario().cluster.nodes;
        let (mut events, services) =
            with_service_messages(input.events.to_vec(), &self.recording().journal, names);
        let starts = (names.len()..names.len() + services.len()).map(NodeId::from_index).map(|node| {
            let what = EventKind::Role { node, role: "service", term: 0, commit: 0, leads: false };
            Event { time: VirtualTime::ZERO, step: 0, what }
        });
        events.splice(0..0, starts);
        let services = services.into_iter().map(|name| NodeName { name, note: None });
        (events, input.nodes.iter().cloned().chain(services).collect())
    }

    /// Returns what the recording covers: the traced part of the run, the messages (marking those that led to the
    /// counterexample), and a note if any messages were not recorded.
    fn coverage(&self, input: &ReportInput<'_>) -> Coverage {
        let recording = self.recording();
        let failure = self.failure();
        let request = failure.as_ref().and_then(Failure::request);
        let (operations, value) = match &self.verdict {
            Verdict::Incorrect(findings) => (&findings[0].operations[..], findings[0].about.as_ref()),
            Verdict::ConsistencyViolation(_) => (input.marks().numbered, None),
            _ => (request.as_slice(), None),
        };
        let mut relevant = relevance::relevant_messages(&recording.journal, input.history, operations, value);
        let steps = failure.as_ref().map(|failure| FailureTrace::new(input, failure, Style::default()));
        let handled = steps.map(|steps| steps.messages).unwrap_or_default();
        let is_handled =
            |&index: &usize| recording.journal[index].trace_id.is_some_and(|id| handled.contains(&id));
        relevant.extend((0..recording.journal.len()).filter(is_handled));
        let messages = recording.journal.iter().enumerate().map(|(index, entry)| {
            let mut message = LoggedMessage::default();
            (message.from, message.to) = (Arc::clone(&entry.sender), Arc::clone(&entry.dest));
            (message.kind, message.body) = (Arc::clone(&entry.kind), Arc::clone(&entry.body));
            (message.sent, message.received, message.loss) = (entry.sent, entry.received, entry.loss);
            message.causes.clone_from(&entry.causes);
            message.is_relevant = relevant.contains(&index);
            message
        });
        let mut coverage = Coverage::default();
        coverage.traced = recording.trace.part;
        coverage.messages = messages.collect();
        coverage.state_changes.clone_from(&recording.state_changes);
        coverage.failure = failure;
        if recording.omitted_messages > 0 {
            coverage.note =
                format!("The recording lacks the last {}.", count(recording.omitted_messages, "message"));
        }
        coverage
    }

    /// Returns the verdict to show, or `None` if the report should show the linearizability checker's verdict.
    fn property_verdict(&self) -> Option<PropertyVerdict> {
        let verdict = |passed, headline: &str, sentences| {
            Some(PropertyVerdict {
                is_right: passed,
                headline: capitalize(headline),
                sentences,
                operations: Vec::new(),
            })
        };
        let protocol_errors = self.violations.iter().map(ToString::to_string);
        let liveness_failures = self.liveness_failures.iter().map(|failure| failure.text.clone());
        let failures: Vec<String> =
            protocol_errors.chain(liveness_failures).chain(self.availability_failure()).collect();
        match &self.verdict {
            Verdict::ConsistencyViolation(_) => None,
            Verdict::Incorrect(findings) => {
                let first = &findings[0];
                let labels: Vec<String> =
                    (1..=first.operations.len()).map(|number| format!("op{number}")).collect();
                let mut sentences: Vec<String> =
                    findings.iter().take(MAX_FINDINGS).map(|f| f.text.clone()).collect();
                sentences[0] = format!("{}: {}", labels.join(", "), first.text);
                sentences.extend(omitted_findings(findings, MAX_FINDINGS));
                Some(PropertyVerdict {
                    is_right: Some(false),
                    headline: "A response is incorrect".to_owned(),
                    sentences,
                    operations: first.operations.clone(),
                })
            }
            _ if !failures.is_empty() => {
                Some(PropertyVerdict { sentences: failures, ..PropertyVerdict::from(&self.failure()?) })
            }
            Verdict::Pass if self.test.workload == Workload::LinKv => None,
            Verdict::Pass => verdict(Some(true), &self.pass_headline(), vec![self.workload_rule()]),
            _ => verdict(None, self.undecided_reason()?.trim_end_matches('.'), vec![self.workload_rule()]),
        }
    }

    /// Returns a sentence that states the property that the workload's checker tests.
    fn workload_rule(&self) -> String {
        match self.test.workload {
            Workload::LinKv => "The history of each key must be linearizable.",
            Workload::TxnListAppend | Workload::TxnRwRegister => {
                return format!("Transactions must satisfy {}.", self.required_models());
            }
            Workload::Echo => "Each response must echo its request.",
            Workload::UniqueIds => "Every generated ID must be unique.",
            Workload::Broadcast | Workload::GSet => {
                "From 10 s after the last fault, every node must return each acknowledged value, and no value that was never \
                 added."
            }
            Workload::GCounter | Workload::PnCounter => {
                "From 10 s after the last fault, every node must return the sum of all increments."
            }
            Workload::Kafka => {
                "Each log must contain every acknowledged message in a single order, and polls must not skip messages."
            }
        }
        .to_owned()
    }
}
