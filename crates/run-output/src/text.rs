//! Renders a run as text: the verdict, any other failures, the timeline, the counterexample and its cause.

use anachron_history::Record;
use anachron_history_check::check::analysis::{Evidence, Isolation, Wording};
use anachron_history_check::check::{IsolationLevel, Model, Verdict, VerdictKind};
use anachron_report::notice::Notice;
use anachron_report::number::count;
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{
    Cause, Failure, FailureTrace, ReportContent, Style, Window, cropped_timeline, detailed_timeline,
    timeline, verdict, walkthrough,
};
use anachron_trace::EventKind;
use anachron_vocabulary::VirtualTime;

use crate::operations::unsuccessful_text;
use crate::script::script_text;
use crate::{Analysis, Background, Body, Failures, Layout, Run, TimedRun};

/// A run with more operations than this gets a timeline only if it has a counterexample or the layout asks for one.
const MAX_OPERATIONS_DRAWN: usize = 40;

/// The timeline of a run with up to this many operations may leave out the final reads. Longer runs have their own window.
const MAX_OPERATIONS_CROPPED: usize = 16;

/// The size of a counterexample that its headline and its cause retell.
const MAX_OPERATIONS_RETOLD: usize = 3;

/// The isolation levels that a summary names first if they are violated.
const FAMILIAR_LEVELS: [IsolationLevel; 2] =
    [IsolationLevel::SERIALIZABLE, IsolationLevel::SNAPSHOT_ISOLATION];

/// Renders the verdict and its evidence. Failures of any kind are shown in every layout.
pub fn text(run: &Run<'_>, analysis: &Analysis<'_>, layout: Layout, wording: Wording) -> String {
    let style = wording.style;
    let content = &run.input.content(analysis.cause, style);
    let result = match (&analysis.body, &analysis.leading_failure) {
        (Body::Script(script), _) => script_text(run, analysis, script, content, layout, wording),
        (Body::Timed(timed), Some(failure)) => {
            failure_text(run, analysis, timed, failure, content, layout, style)
        }
        (Body::Timed(timed), None) => verdict_text(run, analysis, timed, content, layout, wording),
    };
    join(vec![result, notes_text(analysis.truncation.as_slice(), style)])
}

/// Renders only the verdict, the timeline, the evidence and the cause, to illustrate a scenario's description.
/// The other arguments are those of an [`Analysis`].
pub fn summary(run: &Run<'_>, cause: Option<&Cause>, unkept_promise: Option<&str>, style: Style) -> String {
    let content = &run.input.content(cause, style);
    let (mut verdict, evidence) =
        verdict_and_evidence(run, content, false, Wording { style, ..Wording::default() });
    if run.is_linearizable() {
        verdict += &(caveat(run, unkept_promise, true, style) + &isolation_summary(run, None, style));
    }
    join(vec![
        verdict,
        timeline_text(run, Layout::default(), style),
        evidence,
        cause.map_or_else(|| key_events(run, content, false, style), |cause| cause.text(style)),
    ])
}

/// Renders a timed run under the verdict on its history.
fn verdict_text(
    run: &Run<'_>,
    analysis: &Analysis<'_>,
    timed: &TimedRun,
    content: &ReportContent,
    layout: Layout,
    wording: Wording,
) -> String {
    let style = wording.style;
    let mut cause = analysis.cause.cloned();
    if layout.brief
        && let Some(cause) = &mut cause
    {
        shorten(run, cause);
    }
    let (verdict, mut evidence) = verdict_and_evidence(run, content, layout.verbose, wording);
    if layout.brief && cause.as_ref().is_some_and(|cause| retells_counterexample(run, cause)) {
        evidence = labelled("", &run.input.later_back_in_time(style).unwrap_or_default(), style);
    }

    let exercised = timed.exercised.as_ref().map(|summary| paragraph("  Exercised: ", summary, style));
    let mut sections = vec![
        guarantee_headline(&analysis.failures, style)
            + &verdict
            + &caveat(run, analysis.unkept_promise, timed.nearby.is_empty(), style)
            + &isolation_summary(run, analysis.isolation, style)
            + &exercised.unwrap_or_default()
            + &notes_text(&timed.coverage_notes, style)
            + &unsuccessful_text(&timed.unsuccessful, layout.verbose, style)
            + &timed.nearby
            + &other_failures(run, analysis, style)
            + &notes_text(&timed.notes, style),
    ];
    sections.extend(analysis.background.as_ref().map(|background| background_text(background, style)));
    if layout.walkthrough {
        sections.push(walkthrough::text(content, style));
        sections.extend(cause.map(|cause| cause.text(style)));
    } else {
        let cause =
            cause.map_or_else(|| key_events(run, content, layout.verbose, style), |cause| cause.text(style));
        sections.extend([timeline_text(run, layout, style), evidence + &versions_text(run, style), cause]);
        let trace =
            analysis.traced_failure.as_ref().map(|failure| FailureTrace::new(&run.input, failure, style));
        sections.extend(trace.map(|trace| trace.cause_text(style)));
    }
    join(sections)
}

/// Renders a timed run under the headline of a failure that its history does not show.
fn failure_text(
    run: &Run<'_>,
    analysis: &Analysis<'_>,
    timed: &TimedRun,
    failure: &Failure,
    content: &ReportContent,
    layout: Layout,
    style: Style,
) -> String {
    let input = &run.input;
    let history = match input.judgement.kind() {
        _ if input.history.is_vacuous() => "No operation succeeded.",
        VerdictKind::Linearizable => "The history is linearizable.",
        VerdictKind::NotLinearizable => "The history is not linearizable.",
        VerdictKind::Undecided => "The check of the history is undecided.",
    };
    let mut sections = vec![
        failure.verdict_text(style)
            + &paragraph("  ", history, style)
            + &timed.nearby
            + &other_failures(run, analysis, style)
            + &notes_text(&timed.notes, style),
    ];
    if layout.brief && timed.is_explained_stall {
        sections.push(timeline_text(run, layout, style));
        return join(sections);
    }

    let trace = FailureTrace::new(input, failure, style);
    sections.extend(analysis.background.as_ref().map(|background| background_text(background, style)));
    if layout.walkthrough {
        let mut content = content.clone();
        trace.redirect(&mut content.moments, usize::MAX, style);
        sections.push(walkthrough::text(&content, style));
    } else {
        sections.extend([trace.timeline(input, layout.full_timeline, style), trace.cause_text(style)]);
    }
    sections.push(trace.states_text(style));
    join(sections)
}

/// Removes the replays that confirm the cited faults, and the events after the counterexample that cite nothing.
fn shorten(run: &Run<'_>, cause: &mut Cause) {
    let input = run.input;
    let end = input.marks().numbered.iter().filter_map(|&id| input.history.record(id).end).max();
    cause.shorten(end.map_or(VirtualTime::MAX, |end| VirtualTime(end.0.unsigned_abs())));
}

fn retells_counterexample(run: &Run<'_>, cause: &Cause) -> bool {
    !cause.lines.is_empty()
        && run.input.options.model != Model::Transactions
        && run.input.marks().numbered.len() <= MAX_OPERATIONS_RETOLD
}

/// Lists the timestamps or version vectors of a short scripted run.
fn versions_text(run: &Run<'_>, style: Style) -> String {
    let is_short = run.is_scripted() && run.input.history.records.len() <= MAX_OPERATIONS_CROPPED;
    if is_short && !run.is_truncated { run.input.versions_text(style) } else { String::new() }
}

/// Returns a headline if the history violates the guarantee of a mode that does not promise linearizability.
fn guarantee_headline(failures: &Failures, style: Style) -> String {
    let Some(violation) = failures.weaker_mode.as_ref().and_then(|mode| mode.violation.as_ref()) else {
        return String::new();
    };
    paragraph(&format!("{} GUARANTEE VIOLATED: ", style.verdict(false)), violation.title, style)
}

pub(crate) fn verdict_and_evidence(
    run: &Run<'_>,
    content: &ReportContent,
    is_verbose: bool,
    wording: Wording,
) -> (String, String) {
    let (input, style) = (run.input, wording.style);
    if input.history.is_vacuous() {
        let reason = "No operation succeeded, so linearizability is neither confirmed nor violated.";
        let election = late_election(run, style).unwrap_or_default();
        return (
            format!("? NO SUCCESSFUL OPERATIONS\n{}{election}", paragraph("  ", reason, style)),
            String::new(),
        );
    }
    let text = if run.unanswered.is_empty() {
        // The cause is rendered as a separate section.
        let extent = content.extent.clone().filter(|_| is_verbose);
        let content = &ReportContent { causes: Vec::new(), extent, ..content.clone() };
        Evidence { input, content }.text(wording)
    } else {
        verdict::unavailable(input.history, run.unanswered, &input.linearizations(), style)
    };
    let (verdict, evidence) = verdict::split(&text);
    let evidence = if is_verbose {
        evidence.to_owned()
    } else if run.is_linearizable() {
        // The timeline's labels are numbered in the order of the linearization.
        let drawn = (1..)
            .zip(input.marks().numbered)
            .filter(|&(_, &id)| is_drawn(run, input.history.record(id).call.0));
        let labels: Vec<String> = drawn.map(|(number, _)| style.mark(number)).collect();
        labelled("Linearization: ", &labels.join(", "), style)
    } else {
        input.counterexample_table(style).unwrap_or_else(|| evidence.to_owned())
    };
    (verdict.to_owned(), evidence)
}

/// Qualifies a pass. Without `is_general`, does so only if the strategy does not promise linearizability.
pub(crate) fn caveat(run: &Run<'_>, unkept_promise: Option<&str>, is_general: bool, style: Style) -> String {
    match unkept_promise {
        Some(sentence) => paragraph("  ", sentence, style),
        None if is_general && run.has_passing_verdict() => {
            paragraph("  ", "This holds for this run only; another seed or interleaving may fail.", style)
        }
        None => String::new(),
    }
}

/// Names the strongest isolation levels that hold and the weakest that are violated.
pub(crate) fn isolation_summary(run: &Run<'_>, isolation: Option<&Isolation>, style: Style) -> String {
    if run.input.options.model != Model::Transactions || run.input.history.is_vacuous() {
        return String::new();
    }
    if run.is_linearizable() {
        let sentence = "Strict serializability holds, and so does every weaker isolation level.";
        return paragraph("  ", sentence, style);
    }
    let Some(isolation) = isolation else { return String::new() };
    let clause = |verb, verdict, subsumes: fn(IsolationLevel, IsolationLevel) -> bool| {
        let levels =
            || IsolationLevel::STANDARD.iter().copied().filter(|&level| isolation.verdict(level) == verdict);
        let extremes =
            levels().filter(|&level| !levels().any(|other| other != level && subsumes(other, level)));
        let familiar = FAMILIAR_LEVELS
            .into_iter()
            .filter(|&level| verdict == Verdict::Violation && isolation.verdict(level) == verdict);
        let others = extremes.filter(|level| verdict == Verdict::Pass || !FAMILIAR_LEVELS.contains(level));
        let titles: Vec<_> = familiar.chain(others).map(IsolationLevel::title).collect();
        Some(match titles.split_last()? {
            (only, []) => format!("{verb} {only}"),
            (last, rest) => format!("{verb} {} and {last}", rest.join(", ")),
        })
    };
    let clauses = [
        clause("violates", Verdict::Violation, |a, b| b.implies(a)),
        clause("satisfies", Verdict::Pass, IsolationLevel::implies),
    ];
    let clauses: Vec<String> = clauses.into_iter().flatten().collect();
    if clauses.is_empty() {
        return String::new();
    }
    paragraph("  ", &format!("The history {}.", clauses.join(", but ")), style)
}

/// Lists every failure that the verdict does not cover, whether or not the scenario expects it, except the one in
/// the headline.
pub(crate) fn other_failures(run: &Run<'_>, analysis: &Analysis<'_>, style: Style) -> String {
    let (failures, leading) = (&analysis.failures, analysis.leading_failure.as_ref());
    let mut lines: Vec<&str> = failures.descriptions.iter().map(String::as_str).collect();
    lines.retain(|line| leading.is_none_or(|failure| !failure.is_quoted_in(line)));
    lines.extend(analysis.lost_writes.as_deref());
    lines.extend(&failures.unrequired);
    if failures.is_outage_undeclared {
        lines.push("the scenario does not expect this unavailability; if it is intended, declare it in `expect.available`");
    }

    let mut text: String = lines.iter().map(|line| failure_lines(line, style)).collect();
    if let Some(mode) = failures.weaker_mode.as_ref().filter(|_| !run.is_linearizable()) {
        if let Some(violation) = &mode.violation {
            let is_leading = leading.is_some_and(|failure| !failure.operations().is_empty());
            if !is_leading && !lines.contains(&violation.text.as_str()) {
                text += &paragraph("! ", &violation.text, style);
            }
        } else {
            let sentence = format!("The run needs only the guarantee of {}: {}.", mode.name, mode.guarantee);
            text += &paragraph("  ", &sentence, style);
        }
    }
    if analysis.anomalies.len() > 1 {
        text += &paragraph("  Anomalies: ", &analysis.anomalies.join(", "), style);
    }
    text.extend(failures.excused.iter().map(|label| paragraph("Excused: ", label, style)));
    text
}

/// Renders the scenario's lesson, setup and outcome.
pub(crate) fn background_text(
    Background { lesson, setup, outcome }: &Background<'_>,
    style: Style,
) -> String {
    let outcome = match outcome {
        Ok(outcome) => labelled("Result:  ", outcome, style),
        Err(caveat) => labelled("Note:    ", caveat, style),
    };
    labelled("Lesson:  ", lesson, style) + &labelled("Setup:   ", setup, style) + &outcome
}

pub(crate) fn timeline_text(
    run: &Run<'_>,
    Layout { verbose, full_timeline, .. }: Layout,
    style: Style,
) -> String {
    let input = run.input;
    let operations = input.history.records.len();
    if operations > MAX_OPERATIONS_DRAWN
        && input.anomalous_operation().is_none()
        && !full_timeline
        && !verbose
    {
        let operations = count(operations as u64, "operation");
        return paragraph("", &format!("The timeline of {operations} is omitted; `--full` draws it."), style);
    }
    let cropped = before_final_reads(run).filter(|_| !full_timeline);
    let window = cropped.unwrap_or(if full_timeline { Window::Whole } else { Window::Auto });
    let timeline_input = input.timeline_input(window, style);
    match cropped {
        Some(_) => cropped_timeline(&timeline_input, verbose),
        None if verbose => detailed_timeline(&timeline_input),
        None => timeline(&timeline_input),
    }
}

/// Returns whether the default timeline includes a time, and does not omit it with the final reads.
fn is_drawn(run: &Run<'_>, time: i64) -> bool {
    !matches!(before_final_reads(run), Some(Window::Between(_, end)) if time > end)
}

/// Returns the part of a short run that has the scenario's own operations, unless a final read is wrong. The final reads come
/// much later, and would squeeze those operations into one column.
fn before_final_reads(run: &Run<'_>) -> Option<Window> {
    let (input, clients) = (run.input, run.clients);
    let history = input.history;
    let is_own =
        |record: &&Record| clients.iter().any(|client| client.name == history.client_name(record.client));
    let is_wrong = input.anomalous_operation().is_some_and(|id| !is_own(&history.record(id)));
    if history.records.len() > MAX_OPERATIONS_CROPPED || is_wrong {
        return None;
    }
    let end = |record: &Record| record.end.unwrap_or(record.call).0;
    let own_end = history.records.iter().filter(is_own).map(end).max()?;
    let has_late_reads = history.records.iter().map(end).max()? / 2 > own_end;
    has_late_reads.then_some(Window::Between(0, own_end + own_end / 4))
}

/// Says when the first leader was elected, if that was after the last operation had been called.
fn late_election(run: &Run<'_>, style: Style) -> Option<String> {
    let is_election = |what: &EventKind| matches!(what, EventKind::Role { leads: true, .. });
    let elected = run.input.events.iter().find(|event| is_election(&event.what))?.time;
    let last_call = run.input.history.records.iter().map(|record| record.call.0).max()?;
    if i128::from(elected.0) <= i128::from(last_call) {
        return None;
    }
    Some(paragraph("  ", &format!("There was no leader until {elected}."), style))
}

fn key_events(run: &Run<'_>, content: &ReportContent, is_verbose: bool, style: Style) -> String {
    let mut events = if is_verbose { content.causes.clone() } else { run.input.brief_cause(style) };
    events.retain(|event| is_verbose || is_drawn(run, event.at.0.cast_signed()));
    if events.is_empty() { String::new() } else { verdict::key_events(&events, style) }
}

/// Renders notes as paragraphs of a run's text.
fn notes_text(notes: &[Notice], style: Style) -> String {
    let render = |Notice { text, hint, .. }: &Notice| {
        let separator = if hint.is_empty() { "" } else { "; " };
        paragraph("Note: ", &format!("{text}{separator}{hint}"), style)
    };
    notes.iter().map(render).collect()
}

/// Renders a failure, followed by any output that it quotes, such as a stack trace.
fn failure_lines(failure: &str, style: Style) -> String {
    let mut lines = failure.lines();
    let mut text = paragraph("! ", lines.next().unwrap_or_default(), style);
    text.extend(lines.map(|line| format!("    {}\n", sanitize(line, style))));
    text
}

/// Joins the non-empty sections with blank lines.
pub(crate) fn join(mut sections: Vec<String>) -> String {
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Returns a labelled paragraph, or an empty string if `text` is blank.
fn labelled(label: &str, text: &str, style: Style) -> String {
    if text.trim().is_empty() { String::new() } else { paragraph(label, text, style) }
}
