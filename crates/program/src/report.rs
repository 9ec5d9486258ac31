//! Renders a test's verdict and its messages as text.

use std::ops::RangeInclusive;
use std::time::Duration;

use anachron_experiment::watch::InvariantViolation;
use anachron_history::Record;
use anachron_history_check::check::analysis::{Evidence, Wording};
use anachron_report::number::{count, thousands};
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{ReportInput, Style, Window, timeline, verdict};
use anachron_run::Severity;
use anachron_scenario::NodeChoice;
use anachron_sorted::SortedSet;
use anachron_trace::Loss;
use anachron_vocabulary::{Operation, OperationId, Outcome, Value, VirtualTime};

use super::recording::Divergence;
use super::run::{Verdict, ViolatedModel};
use super::{Error, TestRun, Workload};
use crate::runtime::{
    Finding, IDLE_INVARIANT, JournalEntry, awaited_messages, causal_messages, summarize_message,
};

/// The maximum number of incorrect responses that the text describes. The rest are only counted.
const MAX_FINDINGS: usize = 3;
/// The number of messages that are kept when a long list of causes is shortened.
const MAX_MESSAGES: usize = 12;
/// The number of a counterexample's last operations whose messages are listed, and the number of messages for each.
const MAX_OPERATIONS: usize = 4;
const MAX_AWAITED_MESSAGES: usize = 24;
/// The maximum number of faults that the text lists. The rest are only counted.
const MAX_FAULTS: usize = 6;
/// The number of characters shown on each side of a difference between two messages.
const EXCERPT_CONTEXT: usize = 100;

impl TestRun<'_> {
    /// Renders a line with the workload, the numbers of nodes and clients, the duration and the seed.
    pub fn header(&self, style: Style) -> String {
        let duration = Duration::from_millis(self.test.workload_duration().0.div_ceil(1_000_000));
        let parts = [
            self.test.workload.to_string(),
            count(self.scenario().cluster.nodes.len() as u64, "node"),
            count(self.scenario().clients.len() as u64, "client"),
            format!("{} s", duration.as_secs_f64()),
            format!("seed {}", self.seed()),
        ];
        verdict::footer(&parts, style)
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
        let style = wording.style;
        let (pass, fail) = if style.ascii { ("OK", "X ") } else { ("✓", "✗ ") };
        let render = |violation| render_violation(violation, fail, style);
        let state = self.state_violation.iter().filter(|_| self.status() != Severity::Pass);
        let mut causes: String = state.map(render).collect();
        causes += &self.render_exception(style);
        let mut failures: String = self.protocol_errors().map(render).collect();
        failures.extend(self.liveness_failures.iter().map(|failure| paragraph(fail, &failure.text, style)));
        failures.extend(self.operations_hint().map(|hint| paragraph("  ", &hint, style)));
        if !matches!(self.verdict, Verdict::ConsistencyViolation(_)) {
            failures.insert_str(0, &causes);
        }
        let mut text = match &self.verdict {
            Verdict::ConsistencyViolation(violated) => {
                self.render_counterexample(violated.as_ref(), &causes, wording)? + &failures
            }
            Verdict::Incorrect(findings) => {
                failures + &self.render_incorrect_responses(findings, fail, style)
            }
            // Omit the pass headline, which would be misleading after another failure.
            Verdict::Pass if self.assessment.has_failed() => failures,
            // The availability failure below says the same.
            Verdict::Empty if self.low_availability().is_some() => failures,
            Verdict::Pass => format!("{failures}{pass} {}\n", self.pass_headline()),
            _ => failures + &paragraph("? ", &self.undecided_reason().unwrap_or_default(), style),
        };
        if let Some(failure) = self.availability_failure() {
            text += &paragraph(fail, &failure, style);
            let first = self.history().iter().find(|(_, record)| !matches!(record.outcome, Outcome::Ok(_)));
            text.extend(first.map(|(id, _)| paragraph("  ", &self.describe_result(id), style)));
        }
        text.extend(self.warnings().iter().map(|warning| paragraph("! ", warning, style)));
        text.extend(self.assessment.excused().iter().map(|label| paragraph("Excused: ", label, style)));
        let was_killed = self.violations.iter().any(|violation| violation.invariant == IDLE_INVARIANT);
        text.extend(self.divergence().map(|divergence| render_divergence(&divergence, was_killed, style)));
        if !matches!(self.verdict, Verdict::ConsistencyViolation(_) | Verdict::Incorrect(_)) {
            text += &self.render_failed_request(style)?;
        }
        Ok(text)
    }

    /// Returns the violations other than that of a reported state.
    pub(super) fn protocol_errors(&self) -> impl Iterator<Item = &InvariantViolation> {
        self.violations.iter().filter(|violation| self.state_violation.as_ref() != Some(violation))
    }

    /// Describes the problems that do not affect the verdict.
    pub(super) fn warnings(&self) -> Vec<String> {
        self.shared_state.warnings().into_iter().chain(self.unchecked_logs.clone()).collect()
    }

    /// Returns the words that open the verdict on an inconsistent history.
    pub(super) fn violation_badge(&self) -> String {
        match &self.verdict {
            Verdict::ConsistencyViolation(Some(violated)) => {
                format!("violates {}", violated.model).to_uppercase()
            }
            _ => verdict::NOT_LINEARIZABLE.to_owned(),
        }
    }

    /// Returns a line for each send (if `sent` is set) and each delivery (if `received` is set), such as
    /// `120.000 ms  sent      n1 → n2  {"type":"gossip"}`. The messages of clients and services are included.
    /// This may [repeat](Self::repeat) the run.
    pub fn render_messages(&self, sent: bool, received: bool) -> Vec<String> {
        if self.first.omitted_messages > 0 {
            self.repeat();
        }
        let recording = self.recording();
        let mut events = Vec::new();
        for message in &recording.journal {
            events.extend(sent.then_some((message.sent, "sent    ", message)));
            events.extend(message.received.filter(|_| received).map(|time| (time, "received", message)));
        }
        // The sort is stable, and a message is sent after those that caused it, so causes stay first.
        anachron_sorted::by_key(&mut events, |&(time, ..)| time);
        let lines = events.iter().map(|(time, action, message)| {
            let loss = message.loss.map(|loss| match loss {
                Loss::Dropped => "  (dropped at random)".to_owned(),
                _ => format!("  (dropped: {loss})"),
            });
            let loss = loss.unwrap_or_default();
            format!("{}  {action}  {message}{loss}", format_time(*time))
        });
        let omitted = Some(recording.omitted_messages).filter(|omitted| *omitted > 0);
        lines
            .chain(omitted.map(|omitted| format!("({} not recorded)", count(omitted, "later message"))))
            .collect()
    }

    fn render_counterexample(
        &self,
        violated: Option<&ViolatedModel>,
        causes: &str,
        wording: Wording,
    ) -> Result<String, Error> {
        let style = wording.style;
        self.with_report(self.test.limits, |report| {
            let input = report.report_input();
            // The run's own explanation may show an anomaly that the required model allows.
            let explanation = violated.and_then(|violated| violated.explanation.as_deref());
            let input = ReportInput { explanation: explanation.or(input.explanation), ..input };
            let text = Evidence { input, content: &input.content(None, style) }.text(wording);
            let (verdict, evidence) = verdict::split(&text);
            let verdict = verdict.replacen(verdict::NOT_LINEARIZABLE, &self.violation_badge(), 1);
            let model = violated
                .map(|violated| paragraph("  ", &format!("This violates {}.", violated.model), style));
            let warning =
                report.budget_warning(wording.syntax).map(|warning| paragraph("Note: ", &warning, style));
            let timeline = timeline(&input.timeline_input(Window::Auto, style));
            let messages = self.render_awaited_messages(input.marks().numbered, style);
            format!(
                "{verdict}{}{causes}\n{timeline}\n{evidence}{messages}{}\n",
                model.unwrap_or_default(),
                warning.unwrap_or_default()
            )
        })
    }

    /// Describes on one line why the run did not pass.
    pub(super) fn failure_message(&self) -> String {
        let first = self.assessment.findings().first();
        let message = match (self.anomaly(), self.violations.first()) {
            (Some(headline), _) => format!("{}: {headline}", self.violation_badge()),
            (None, Some(violation)) => format!("At {}, {}", describe_time(violation.at), violation.text),
            (None, None) => first.map(|finding| finding.text.clone()).unwrap_or_default(),
        };
        sanitize(&message.replace('\n', " "), Style::default())
    }

    /// Returns the sentence that reports low availability, if any.
    pub(super) fn availability_failure(&self) -> Option<String> {
        let [actual, required] = format_availability(self.low_availability()?, self.test.availability);
        Some(format!("Only {actual}% of operations succeeded, but the required availability is {required}%."))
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

    /// Describes the first incorrect responses, each with the messages that led to it, and then lists the faults.
    fn render_incorrect_responses(&self, findings: &[Finding], marker: &str, style: Style) -> String {
        let mut out = String::new();
        for finding in findings.iter().take(MAX_FINDINGS) {
            out += &paragraph(marker, &finding.text, style);
            out += &self.render_causal_messages(&finding.operations, finding.about.as_ref(), style);
        }
        out.extend(omitted_findings(findings, MAX_FINDINGS).map(|text| paragraph("  ", &text, style)));
        out + &self.render_faults(VirtualTime::ZERO..=VirtualTime::MAX, style)
    }

    /// Lists the first faults that overlap `period`.
    pub(super) fn render_faults(&self, period: RangeInclusive<VirtualTime>, style: Style) -> String {
        let mut faults: Vec<_> =
            self.run.settled_faults.as_ref().unwrap_or(&self.environment.faults).iter().collect();
        faults.retain(|fault| {
            fault.at <= *period.end() && fault.until.is_none_or(|until| until >= *period.start())
        });
        if faults.is_empty() {
            return String::new();
        }
        anachron_sorted::by_key(&mut faults, |fault| fault.at);
        let lines = faults.iter().take(MAX_FAULTS).map(|fault| match fault.until {
            Some(until) => format!("{} to {until}  {}", fault.at, fault.label),
            None => format!("{}  {}", fault.at, fault.label),
        });
        let omitted = Some(faults.len().saturating_sub(MAX_FAULTS)).filter(|omitted| *omitted > 0);
        let note = omitted.map(|omitted| format!("({omitted} more; see the HTML report)"));
        let lines: String = lines.chain(note).map(|line| indented(&line, style)).collect();
        format!("  Faults:\n{lines}")
    }

    /// Lists the messages that led to the results of `operations`.
    fn render_causal_messages(
        &self,
        operations: &[OperationId],
        value: Option<&Value>,
        style: Style,
    ) -> String {
        let messages = causal_messages(&self.recording().journal, operations, value);
        self.render_message_list(&messages, MAX_MESSAGES, style)
    }

    /// Lists the messages that each of a counterexample's operations waited for.
    fn render_awaited_messages(&self, numbered: &[OperationId], style: Style) -> String {
        let section = |(index, &id): (usize, &OperationId)| {
            let messages = awaited_messages(&self.recording().journal, id);
            let list = self.render_message_list(&messages, MAX_AWAITED_MESSAGES, style);
            let note = if self.history().record(id).returned().is_some() { "" } else { " (outcome unknown)" };
            if list.is_empty() { list } else { format!("  op{}{note}:\n{list}", index + 1) }
        };
        let skipped = numbered.len().saturating_sub(MAX_OPERATIONS);
        let sections: String = numbered.iter().enumerate().skip(skipped).map(section).collect();
        if sections.is_empty() {
            return sections;
        }
        let title = "Messages that each response waited for, and those that were lost:";
        format!("\n{}{sections}", paragraph("", title, style))
    }

    /// Lists messages of the journal. A list that is longer than `limit` keeps its start and its end.
    fn render_message_list(&self, messages: &[usize], limit: usize, style: Style) -> String {
        let journal = &self.recording().journal;
        let mut lines: Vec<String> =
            messages.iter().map(|&index| summarize_message(&journal[index])).collect();
        if let omitted @ 2.. = lines.len().saturating_sub(limit) {
            let note = format!("({omitted} more messages; see the HTML report)");
            lines.splice(limit / 2..limit / 2 + omitted, [note]);
        }
        lines.iter().map(|line| indented(line, style)).collect()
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

pub(super) fn describe_time(time: VirtualTime) -> String {
    if time == VirtualTime::ZERO { "startup".to_owned() } else { time.to_string() }
}

/// Describes a protocol error, followed by the last lines that the node wrote.
pub(super) fn render_protocol_error(at: VirtualTime, text: &str, marker: &str, style: Style) -> String {
    let mut lines = text.lines();
    let when = describe_time(at);
    let mut out = paragraph(marker, &format!("At {when}, {}", lines.next().unwrap_or_default()), style);
    out.extend(lines.map(|line| indented(line, style)));
    out
}

fn render_violation(violation: &InvariantViolation, marker: &str, style: Style) -> String {
    let mut out = render_protocol_error(violation.at, &violation.text, marker, style);
    if violation.times > 1 {
        out +=
            &paragraph("  ", &format!("This happened {} in total.", count(violation.times, "time")), style);
    }
    out
}

/// Reports that two runs of the seed differ, and where.
fn render_divergence(divergence: &Divergence<'_>, was_killed: bool, style: Style) -> String {
    let problem = "The node program is not deterministic: a second run of this seed differs from the first, which is the \
                   one reported above.";
    let mut out = paragraph("! ", problem, style);
    if let Some((first, second)) = divergence.messages {
        out += &paragraph("  ", "The first difference:", style);
        let [first, second] = excerpts([first, second].map(describe_message));
        out += &(indented(&format!("run 1: {first}"), style) + &indented(&format!("run 2: {second}"), style));
    } else {
        out += &paragraph(
            "  ",
            "The recorded messages agree, so a timer, an exit or a later message differs.",
            style,
        );
    }
    let cause = if was_killed {
        "The moment at which a node exceeds a limit on CPU time varies between runs."
    } else {
        "The program may depend on state outside the simulation, such as a file from an earlier run or a file's timestamp."
    };
    out + &paragraph("  ", cause, style)
}

fn describe_message(message: Option<&JournalEntry>) -> String {
    let Some(message) = message else { return "no further message".to_owned() };
    let delivery = match (message.received, message.loss) {
        (Some(time), _) => format!("received at {}", format_time(time)),
        (None, Some(loss)) => format!("lost: {loss}"),
        (None, None) => "not received".to_owned(),
    };
    format!("{}  {message}, {delivery}", format_time(message.sent))
}

/// Formats a time in milliseconds with microsecond precision, to distinguish consecutive messages.
pub(super) fn format_time(time: VirtualTime) -> String {
    let micros = time.0 / 1_000;
    format!("{}.{:03} ms", micros / 1_000, micros % 1_000)
}

/// Shortens two long lines to their start and the text around their first difference.
fn excerpts(lines: [String; 2]) -> [String; 2] {
    let common = lines[0].chars().zip(lines[1].chars()).take_while(|(a, b)| a == b).count();
    lines.map(|line| {
        let chars: Vec<char> = line.chars().collect();
        let end = chars.len().min(common + EXCERPT_CONTEXT);
        let ellipsis = |is_cut: bool| if is_cut { &['…'][..] } else { &[] };
        let head = EXCERPT_CONTEXT.min(end);
        let resume = head.max(common.saturating_sub(EXCERPT_CONTEXT));
        let parts =
            [&chars[..head], ellipsis(resume > head), &chars[resume..end], ellipsis(end < chars.len())];
        parts.concat().into_iter().collect()
    })
}

pub(super) fn indented(line: &str, style: Style) -> String {
    format!("    {}\n", sanitize(line, style))
}

pub(super) fn omitted_findings(findings: &[Finding], shown: usize) -> Option<String> {
    match findings.len().saturating_sub(shown) {
        0 => None,
        1 => Some("One more finding is not shown.".to_owned()),
        omitted => Some(format!("{} more findings are not shown.", thousands(omitted as u64))),
    }
}

/// Formats two fractions as percentages, with as many decimal places as `required` needs (from 1 to 6).
fn format_availability(actual: f64, required: f64) -> [String; 2] {
    let exact = format!("{:.6}", required * 100.0);
    let decimals = exact.trim_end_matches('0').split_once('.').map_or(1, |(_, digits)| digits.len().max(1));
    let scale = (0..decimals).fold(1.0, |scale, _| scale * 10.0);
    // Round down, so that one failure among thousands of operations is not shown as 100%. The small offset
    // absorbs floating-point error: 0.29 * 100 is just below 29.
    let actual = (actual * 100.0 * scale + 1e-7).floor() / scale;
    [actual, required * 100.0].map(|percent| format!("{percent:.decimals$}"))
}

#[cfg(test)]
mod tests {
    use super::format_availability;

    #[test]
    fn availability_is_rounded_down_to_the_required_precision() {
        assert_eq!(format_availability(0.29, 0.5), ["29.0", "50.0"]);
        assert_eq!(format_availability(0.9999, 1.0), ["99.9", "100.0"]);
        assert_eq!(format_availability(0.9998, 0.9999), ["99.98", "99.99"]);
        assert_eq!(format_availability(0.0, 0.07), ["0.0", "7.0"]);
    }
}
