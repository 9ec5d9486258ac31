//! Renders a test's verdict and its evidence as text.

use std::ops::RangeInclusive;
use std::time::Duration;

use anachron_findings::Severity;
use anachron_history_check::check::analysis::{Evidence, Wording};
use anachron_monitor::InvariantViolation;
use anachron_report::notice::Notice;
use anachron_report::number::{count, thousands};
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{Style, Window, timeline, verdict};
use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::liveness::render_failed_request;
use crate::messages::{render_divergence, summarize_message};
use crate::{Analysis, Counterexample, Details, Finding, JournalEntry, Run, Verdict};

/// The number of messages that are kept when a long list of causes is shortened.
const MAX_MESSAGES: usize = 12;
/// The number of messages that are listed for each operation of a counterexample.
const MAX_AWAITED_MESSAGES: usize = 24;
/// The maximum number of faults that the text lists. The rest are only counted.
const MAX_FAULTS: usize = 6;

/// Renders a line with the workload, the numbers of nodes and clients, the duration and the seed.
pub fn header(run: &Run<'_>, duration: VirtualDuration, style: Style) -> String {
    let duration = Duration::from_millis(duration.0.div_ceil(1_000_000));
    let parts = [
        run.workload.to_owned(),
        count(run.scenario.cluster.nodes.len() as u64, "node"),
        count(run.scenario.clients.len() as u64, "client"),
        format!("{} s", duration.as_secs_f64()),
        format!("seed {}", run.seed),
    ];
    verdict::footer(&parts, style)
}

/// Renders the verdict with its evidence, and any other failures.
pub fn text(run: &Run<'_>, analysis: &Analysis<'_>, wording: Wording) -> String {
    let style = wording.style;
    let (pass, fail) = if style.ascii { ("OK", "X ") } else { ("✓", "✗ ") };
    let render = |violation| render_violation(violation, fail, style);
    let state = run.state_violation.into_iter().filter(|_| run.assessment.severity() != Severity::Pass);
    let mut causes: String = state.map(render).collect();
    causes.extend(analysis.exception.iter().map(|note| render_exception(note, style)));
    let mut failures: String = run.protocol_errors.iter().copied().map(render).collect();
    failures.extend(run.liveness_failures.iter().map(|failure| paragraph(fail, &failure.text, style)));
    failures.extend(analysis.operations_hint.iter().map(|hint| paragraph("  ", hint, style)));
    if !matches!(run.verdict, Verdict::ConsistencyViolation(_)) {
        failures.insert_str(0, &causes);
    }
    let mut text = match (run.verdict, &analysis.details) {
        (_, Details::Counterexample(counterexample)) => {
            render_counterexample(run, counterexample, &causes, wording) + &failures
        }
        (_, Details::Incorrect(messages)) => {
            failures + &render_incorrect_responses(run, messages, fail, style)
        }
        // Omit the pass headline, which would be misleading after another failure.
        (Verdict::Pass, _) if run.assessment.has_failed() => failures,
        // The availability failure below says the same.
        (Verdict::Empty, _) if run.availability_failure.is_some() => failures,
        (Verdict::Pass, _) => format!("{failures}{pass} {}\n", analysis.pass_headline),
        _ => failures + &paragraph("? ", run.undecided_reason.as_deref().unwrap_or_default(), style),
    };
    if let Some(failure) = &run.availability_failure {
        text += &paragraph(fail, failure, style);
        text.extend(analysis.first_unsuccessful.iter().map(|result| paragraph("  ", result, style)));
    }
    text.extend(run.warnings.iter().map(|warning| paragraph("! ", warning, style)));
    text.extend(run.assessment.excused().iter().map(|label| paragraph("Excused: ", label, style)));
    text.extend(
        run.divergence.iter().map(|divergence| render_divergence(divergence, analysis.was_killed, style)),
    );
    if let Details::FailedRequest(request) = &analysis.details {
        text += &render_failed_request(run, request, style);
    }
    text
}

fn render_exception(note: &Notice, style: Style) -> String {
    let heading = paragraph("! ", &format!("{}:", note.text), style);
    note.details.lines().fold(heading, |text, line| text + &indented(line, style))
}

fn render_counterexample(
    run: &Run<'_>,
    counterexample: &Counterexample<'_>,
    causes: &str,
    wording: Wording,
) -> String {
    let (input, style) = (counterexample.input, wording.style);
    let text = Evidence { input, content: &input.content(None, style) }.text(wording);
    let (verdict, evidence) = verdict::split(&text);
    let verdict = verdict.replacen(verdict::NOT_LINEARIZABLE, &run.verdict.violation_badge(), 1);
    let model = run
        .verdict
        .violated_model()
        .map(|violated| paragraph("  ", &format!("This violates {}.", violated.model), style));
    let warning = counterexample.budget_warning.as_ref().map(|warning| paragraph("Note: ", warning, style));
    let timeline = timeline(&input.timeline_input(Window::Auto, style));
    let messages = render_awaited_messages(run, counterexample, style);
    format!(
        "{verdict}{}{causes}\n{timeline}\n{evidence}{messages}{}\n",
        model.unwrap_or_default(),
        warning.unwrap_or_default()
    )
}

/// Describes the first incorrect responses, each with the messages that led to it, and then lists the faults.
fn render_incorrect_responses(run: &Run<'_>, messages: &[Vec<usize>], marker: &str, style: Style) -> String {
    let findings = run.verdict.findings();
    let mut out = String::new();
    for (finding, messages) in findings.iter().zip(messages) {
        out += &paragraph(marker, &finding.text, style);
        out += &render_message_list(run.journal, messages, MAX_MESSAGES, style);
    }
    out.extend(omitted_findings(findings, messages.len()).map(|text| paragraph("  ", &text, style)));
    out + &render_faults(run, VirtualTime::ZERO..=VirtualTime::MAX, style)
}

/// Lists the first faults that overlap `period`.
pub(crate) fn render_faults(run: &Run<'_>, period: RangeInclusive<VirtualTime>, style: Style) -> String {
    let mut faults: Vec<_> = run.faults.iter().collect();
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

/// Lists the messages that each of a counterexample's last operations waited for.
fn render_awaited_messages(run: &Run<'_>, counterexample: &Counterexample<'_>, style: Style) -> String {
    let numbered = counterexample.input.marks().numbered;
    let skipped = numbered.len().saturating_sub(counterexample.awaited.len());
    let operations = numbered.iter().enumerate().skip(skipped);
    let sections = operations.zip(&counterexample.awaited).map(|((index, &id), messages)| {
        let list = render_message_list(run.journal, messages, MAX_AWAITED_MESSAGES, style);
        let note = if run.history.record(id).returned().is_some() { "" } else { " (outcome unknown)" };
        if list.is_empty() { list } else { format!("  op{}{note}:\n{list}", index + 1) }
    });
    let sections: String = sections.collect();
    if sections.is_empty() {
        return sections;
    }
    let title = "Messages that each response waited for, and those that were lost:";
    format!("\n{}{sections}", paragraph("", title, style))
}

/// Lists messages of the journal. A list that is longer than `limit` keeps its start and its end.
fn render_message_list(journal: &[JournalEntry], messages: &[usize], limit: usize, style: Style) -> String {
    let mut lines: Vec<String> = messages.iter().map(|&index| summarize_message(&journal[index])).collect();
    if let omitted @ 2.. = lines.len().saturating_sub(limit) {
        let note = format!("({omitted} more messages; see the HTML report)");
        lines.splice(limit / 2..limit / 2 + omitted, [note]);
    }
    lines.iter().map(|line| indented(line, style)).collect()
}

/// Formats a time for a sentence, in which time zero is "startup".
pub fn describe_time(time: VirtualTime) -> String {
    if time == VirtualTime::ZERO { "startup".to_owned() } else { time.to_string() }
}

/// Describes a protocol error, followed by the last lines that the node wrote.
pub fn render_protocol_error(at: VirtualTime, text: &str, marker: &str, style: Style) -> String {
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

pub(crate) fn indented(line: &str, style: Style) -> String {
    format!("    {}\n", sanitize(line, style))
}

/// Returns a sentence that counts the findings after the first `shown`, if there are any.
pub fn omitted_findings(findings: &[Finding], shown: usize) -> Option<String> {
    match findings.len().saturating_sub(shown) {
        0 => None,
        1 => Some("One more finding is not shown.".to_owned()),
        omitted => Some(format!("{} more findings are not shown.", thousands(omitted as u64))),
    }
}

/// Returns the sentence that reports that too small a fraction of the operations succeeded.
pub fn describe_low_availability(actual: f64, required: f64) -> String {
    let [actual, required] = format_availability(actual, required);
    format!("Only {actual}% of operations succeeded, but the required availability is {required}%.")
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
