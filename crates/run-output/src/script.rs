//! Renders the run of a script of steps.

use anachron_history_check::check::analysis::Wording;
use anachron_report::script::{events_text, qualification, steps_text};
use anachron_report::text::paragraph;
use anachron_report::{Cause, FailureTrace, ReportContent, Style};
use anachron_scenario::Script;

use crate::text::{
    background_text, caveat, isolation_summary, join, other_failures, timeline_text, verdict_and_evidence,
};
use crate::{Analysis, Layout, Run, ScriptRun};

/// Renders the verdict, what each step did, the cause of a violation, and the difference that another strategy makes.
pub(crate) fn script_text(
    run: &Run<'_>,
    analysis: &Analysis<'_>,
    ScriptRun { script, steps, doubtful_steps, comparison }: &ScriptRun<'_>,
    content: &ReportContent,
    layout: Layout,
    wording: Wording,
) -> String {
    let (input, style) = (&run.input, wording.style);
    let (verdict, evidence) = match &analysis.leading_failure {
        Some(failure) => (failure.clone().in_script(script).verdict_text(style), String::new()),
        None if input.history.records.is_empty() => {
            (format!("{} NO INVARIANT VIOLATED\n", style.verdict(true)), String::new())
        }
        None => {
            let (mut verdict, evidence) = verdict_and_evidence(run, content, layout.verbose, wording);
            verdict.extend(input.later_back_in_time(style).map(|sentence| paragraph("  ", &sentence, style)));
            verdict += &caveat(run, analysis.unkept_promise, false, style);
            (verdict + &isolation_summary(run, analysis.isolation, style), evidence)
        }
    };

    let mut sections = vec![
        qualified(verdict, doubtful_steps) + &other_failures(run, analysis, style),
        steps_text(steps, style) + &script_cause_text(script, analysis.cause, style),
    ];
    sections.extend(comparison.as_ref().map(|comparison| comparison.text(style)));
    if layout.full_timeline {
        sections.push(timeline_text(run, layout, style));
    }
    if layout.verbose {
        let trace = analysis.traced_failure.as_ref().map(|failure| FailureTrace::new(input, failure, style));
        sections.extend(trace.map(|trace| events_text("Cause:", &trace.cause, script, style)));
        sections.extend(analysis.background.as_ref().map(|background| background_text(background, style)));
        sections.extend([evidence, input.final_states_text(style)]);
    }
    join(sections)
}

/// Renders the cause of a violation in a script, after an empty line. Empty if there is none.
pub fn script_cause_text(script: &Script, cause: Option<&Cause>, style: Style) -> String {
    let Some(cause) = cause.filter(|cause| !cause.lines.is_empty()) else { return String::new() };
    let replays = cause.replays.iter().map(|sentence| paragraph("  ", sentence, style));
    format!("\n{}{}", events_text("Cause:", &cause.lines, script, style), replays.collect::<String>())
}

/// Points from the headline of a pass to the steps that make it doubtful.
fn qualified(verdict: String, doubtful_steps: &[usize]) -> String {
    match qualification(doubtful_steps) {
        Some(remark) => verdict.replacen('\n', &format!(", BUT {}\n", remark.to_uppercase()), 1),
        None => verdict,
    }
}

/// Returns the lines of a script, indented. A long title is cut, because the rest of it would be read as a step.
pub fn script_listing(lines: &[String], style: Style) -> String {
    let listed = lines.iter().map(|line| {
        let line = anachron_report::text::sanitize(line, style);
        let width = if line.starts_with('#') { style.width - 2 } else { usize::MAX };
        format!("  {}\n", anachron_report::text::truncate(&line, width, style))
    });
    listed.collect()
}
