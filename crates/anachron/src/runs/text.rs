//! Renders a run as text: the verdict, any other failures, the timeline, the counterexample and its cause.

use std::collections::BTreeSet;
use std::fmt;

use anachron_experiment::assess::{self, Kind};
use anachron_history::Record;
use anachron_report::number::{count, thousands};
use anachron_report::text::{paragraph, sanitize};
use anachron_report::{
    Cause, Failure, FailureTrace, ReportContent, Style, Window, cropped_timeline, detailed_timeline,
    timeline, verdict, walkthrough,
};
use anachron_trace::EventKind;
use anachron_vocabulary::{Outcome, VirtualTime};

use super::Report;
use super::notes::notes_text;
use crate::check::analysis::{Evidence, Wording};
use crate::check::{IsolationLevel, Model, Verdict, VerdictKind};

/// A run with more operations than this gets a timeline only if it has a counterexample or the layout asks for one.
const MAX_OPERATIONS_DRAWN: usize = 40;

/// The timeline of a run with up to this many operations may leave out the final reads. Longer runs have their own window.
const MAX_OPERATIONS_CROPPED: usize = 16;

/// The size of a counterexample that its headline and its cause retell.
const MAX_OPERATIONS_RETOLD: usize = 3;

/// The isolation levels that a summary names first if they are violated.
const FAMILIAR_LEVELS: [IsolationLevel; 2] =
    [IsolationLevel::SERIALIZABLE, IsolationLevel::SNAPSHOT_ISOLATION];

/// Options that select the sections of a run's text.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
#[allow(clippy::struct_excessive_bools)] // the sections are independent
pub struct Layout {
    /// Adds the scenario's description, protocol details and the full explanation.
    pub verbose: bool,
    /// Draws the entire timeline instead of the relevant part.
    pub full_timeline: bool,
    /// Replaces the timeline and the explanation with a step-by-step walkthrough.
    pub walkthrough: bool,
    /// Adds the smallest edit that makes a passing script fail, which takes several hundred further runs.
    pub nearby: bool,
    /// Leaves out what only confirms the headline and the cause, such as a short counterexample and the results of replays.
    pub brief: bool,
}

impl fmt::Display for Report<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let account = self.plain_account();
        let text = account.qualify(&self.text(Layout::default(), Wording::default()), Style::default());
        f.write_str(&(text + &account.all_remarks()))
    }
}

impl Report<'_> {
    /// Renders the verdict and its evidence. Failures of any kind are shown in every layout.
    pub fn text(&self, layout: Layout, wording: Wording) -> String {
        self.text_with_cause(self.tested_cause(wording.style), layout, wording)
    }

    pub(super) fn text_with_cause(&self, cause: Option<Cause>, layout: Layout, wording: Wording) -> String {
        join(vec![
            self.result_sections(cause, layout, wording),
            notes_text(self.truncation_note().as_slice(), wording.style),
        ])
    }

    fn result_sections(&self, mut cause: Option<Cause>, layout: Layout, wording: Wording) -> String {
        let style = wording.style;
        let content = &self.report_input().content(cause.as_ref(), style);
        if let Some(script) = self.experiment().simulation_settings().script.as_ref() {
            return self.script_text(script, cause.as_ref(), content, layout, wording);
        }

        // That no edit fails says little once the strategy is known not to promise a pass.
        let promise = self.caveat(false, style);
        let nearby = if layout.nearby {
            self.nearby_text(!layout.brief || promise.is_empty(), style)
        } else {
            String::new()
        };
        if let Some(failure) = self.leading_failure() {
            return self.failure_text(
                &self.with_evidence(failure, layout.verbose),
                content,
                &nearby,
                layout,
                style,
            );
        }
        if layout.brief
            && let Some(cause) = &mut cause
        {
            self.shorten(cause);
        }
        let (mut verdict, mut evidence) = self.verdict_and_evidence(content, layout.verbose, wording);
        if layout.brief && cause.as_ref().is_some_and(|cause| self.retells_counterexample(cause)) {
            evidence =
                labelled("", &self.report_input().later_back_in_time(style).unwrap_or_default(), style);
        }
        verdict += &if promise.is_empty() { self.caveat(nearby.is_empty(), style) } else { promise };
        let unsuccessful = if self.run.is_linearizable() {
            self.unsuccessful_text(layout.verbose, style)
        } else {
            String::new()
        };
        let verdict = self.guarantee_headline(style) + &verdict;
        let mut sections = vec![
            verdict
                + &self.isolation_summary(style)
                + &self.coverage_text(style)
                + &unsuccessful
                + &nearby
                + &self.failures(None, style)
                + &notes_text(&self.notes(style), style),
        ];
        if layout.verbose {
            sections.push(self.background(style));
        }
        if layout.walkthrough {
            sections.push(walkthrough::text(content, style));
            sections.extend(cause.map(|cause| cause.text(style)));
        } else {
            let cause = cause
                .map_or_else(|| self.key_events(content, layout.verbose, style), |cause| cause.text(style));
            sections.extend([self.timeline(layout, style), evidence + &self.versions_text(style), cause]);
            let invariant = self
                .explained_failure(layout.verbose)
                .map(|failure| self.with_evidence(failure, layout.verbose));
            let trace = invariant.map(|failure| FailureTrace::new(&self.report_input(), &failure, style));
            sections.extend(trace.map(|trace| trace.cause_text(style)));
        }
        join(sections)
    }

    /// Removes the replays that confirm the cited faults, and the events after the counterexample that cite nothing.
    fn shorten(&self, cause: &mut Cause) {
        let input = self.report_input();
        let end = input.marks().numbered.iter().filter_map(|&id| input.history.record(id).end).max();
        cause.shorten(end.map_or(VirtualTime::MAX, |end| VirtualTime(end.0.unsigned_abs())));
    }

    fn retells_counterexample(&self, cause: &Cause) -> bool {
        !cause.lines.is_empty()
            && self.experiment().options.model != Model::Transactions
            && self.report_input().marks().numbered.len() <= MAX_OPERATIONS_RETOLD
    }

    /// Lists the timestamps or version vectors of a short scripted run.
    fn versions_text(&self, style: Style) -> String {
        let is_short = self.is_scripted() && self.run.history().records.len() <= MAX_OPERATIONS_CROPPED;
        if is_short && self.traced_interval().is_none() {
            self.report_input().versions_text(style)
        } else {
            String::new()
        }
    }

    /// Renders a run under the headline of a failure that its history does not show.
    fn failure_text(
        &self,
        failure: &Failure,
        content: &ReportContent,
        nearby: &str,
        layout: Layout,
        style: Style,
    ) -> String {
        let input = self.report_input();
        let trace = FailureTrace::new(&input, failure, style);
        let history = match self.run.verdict() {
            _ if input.history.is_vacuous() => "No operation succeeded.",
            VerdictKind::Linearizable => "The history is linearizable.",
            VerdictKind::NotLinearizable => "The history is not linearizable.",
            VerdictKind::Undecided => "The check of the history is undecided.",
        };
        let notes = notes_text(&self.notes(style), style);
        let mut sections = vec![
            failure.verdict_text(style)
                + &paragraph("  ", history, style)
                + nearby
                + &self.failures(Some(failure), style)
                + &notes,
        ];

        // A note has already given the cause of such a stall.
        let is_stall = self.violated_invariants().next().is_none() && self.run.is_linearizable();
        if layout.brief && is_stall && !notes.is_empty() && self.failover_note().is_some() {
            sections.push(self.timeline(layout, style));
            return join(sections);
        }
        sections.extend(layout.verbose.then(|| self.background(style)));
        if layout.walkthrough {
            let mut content = content.clone();
            trace.redirect(&mut content.moments, usize::MAX, style);
            sections.push(walkthrough::text(&content, style));
        } else {
            sections.extend([trace.timeline(&input, layout.full_timeline, style), trace.cause_text(style)]);
        }
        sections.push(trace.states_text(style));
        join(sections)
    }

    /// Returns a headline if the history violates the guarantee of a mode that does not promise linearizability.
    fn guarantee_headline(&self, style: Style) -> String {
        let Some((mode, finding)) = self.weaker_mode().zip(self.run.trial.assessment.find(Kind::Consistency))
        else {
            return String::new();
        };
        // A promise of the configuration, unlike the level of its mode, is among the run's failures.
        let is_promise = self.run.trial.failures().iter().any(|failure| failure.name() == finding.rule);
        let lead = format!("{} GUARANTEE VIOLATED: ", style.verdict(false));
        paragraph(&lead, if is_promise { finding.rule } else { mode.promise.label() }, style)
    }

    /// Renders only the verdict, the timeline, the evidence and the cause, to illustrate a scenario's description.
    pub fn summary(&self, style: Style) -> String {
        let cause = self.tested_cause(style);
        let content = &self.report_input().content(cause.as_ref(), style);
        let (mut verdict, evidence) =
            self.verdict_and_evidence(content, false, Wording { style, ..Wording::default() });
        if self.run.is_linearizable() {
            verdict += &(self.caveat(true, style) + &self.isolation_summary(style));
        }
        join(vec![
            verdict,
            self.timeline(Layout::default(), style),
            evidence,
            cause.map_or_else(|| self.key_events(content, false, style), |cause| cause.text(style)),
        ])
    }

    /// Renders the numbers of operations and messages, and whether the replicas converge and make progress after healing.
    pub fn statistics(&self, style: Style) -> String {
        let result = &self.run.trial;
        let ((sent, lost), period) = match self.traced_interval() {
            Some(_) => ((result.run.statistics.sent, result.run.statistics.lost()), "in total"),
            None => (self.messages_until_last_response(), "up to the last response"),
        };
        let messages = format!("{} {period}, {} lost", count(sent, "message"), thousands(lost));
        let mut text = verdict::footer(&[result.summary_lines[0].clone(), messages], style);
        if let Some(state) = &result.run.rest {
            let replicas = match state.convergence() {
                Some(true) => "the replicas converge",
                Some(false) => "the replicas diverge",
                None => "convergence is not checked",
            };
            let requests =
                if state.progressed { "operations complete" } else { "a new request does not complete" };
            text += &verdict::footer(&[format!("after all faults heal, {replicas} and {requests}")], style);
        }
        text
    }

    pub(super) fn verdict_and_evidence(
        &self,
        content: &ReportContent,
        is_verbose: bool,
        wording: Wording,
    ) -> (String, String) {
        let (input, style) = (self.report_input(), wording.style);
        if input.history.is_vacuous() {
            let reason = "No operation succeeded, so linearizability is neither confirmed nor violated.";
            let election = self.late_election(style).unwrap_or_default();
            return (
                format!("? NO SUCCESSFUL OPERATIONS\n{}{election}", paragraph("  ", reason, style)),
                String::new(),
            );
        }
        let text = if self.unanswered.is_empty() {
            // The cause is rendered as a separate section.
            let extent = content.extent.clone().filter(|_| is_verbose);
            let content = &ReportContent { causes: Vec::new(), extent, ..content.clone() };
            Evidence { input, content }.text(wording)
        } else {
            verdict::unavailable(input.history, &self.unanswered.clients, &input.linearizations(), style)
        };
        let (verdict, evidence) = verdict::split(&text);
        let evidence = if is_verbose {
            evidence.to_owned()
        } else if self.run.is_linearizable() {
            // The timeline's labels are numbered in the order of the linearization.
            let drawn = (1..)
                .zip(input.marks().numbered)
                .filter(|&(_, &id)| self.is_drawn(input.history.record(id).call.0));
            let labels: Vec<String> = drawn.map(|(number, _)| style.mark(number)).collect();
            labelled("Linearization: ", &labels.join(", "), style)
        } else {
            input.counterexample_table(style).unwrap_or_else(|| evidence.to_owned())
        };
        (verdict.to_owned(), evidence)
    }

    /// Qualifies a pass. Without `is_general`, does so only if the strategy does not promise linearizability.
    pub(super) fn caveat(&self, is_general: bool, style: Style) -> String {
        match self.unkept_promise() {
            Some(sentence) => paragraph("  ", &sentence, style),
            None if is_general && self.has_passing_verdict() => {
                paragraph("  ", "This holds for this run only; another seed or interleaving may fail.", style)
            }
            None => String::new(),
        }
    }

    /// Returns a sentence if the history of the user's own scenario passes, although its strategy does not promise that.
    pub(super) fn unkept_promise(&self) -> Option<String> {
        if self.has_passing_verdict() && self.is_own_scenario() { self.broken_promise() } else { None }
    }

    fn has_passing_verdict(&self) -> bool {
        self.run.is_linearizable() && self.unanswered.is_empty() && !self.run.history().is_vacuous()
    }

    /// Names the strongest isolation levels that hold and the weakest that are violated.
    pub(super) fn isolation_summary(&self, style: Style) -> String {
        if self.experiment().options.model != Model::Transactions || self.run.history().is_vacuous() {
            return String::new();
        }
        if self.run.is_linearizable() {
            let sentence = "Strict serializability holds, and so does every weaker isolation level.";
            return paragraph("  ", sentence, style);
        }
        let Some(isolation) = self.isolation() else { return String::new() };
        let clause = |verb, verdict, subsumes: fn(IsolationLevel, IsolationLevel) -> bool| {
            let levels = || {
                IsolationLevel::STANDARD.iter().copied().filter(|&level| isolation.verdict(level) == verdict)
            };
            let extremes =
                levels().filter(|&level| !levels().any(|other| other != level && subsumes(other, level)));
            let familiar = FAMILIAR_LEVELS
                .into_iter()
                .filter(|&level| verdict == Verdict::Violation && isolation.verdict(level) == verdict);
            let others =
                extremes.filter(|level| verdict == Verdict::Pass || !FAMILIAR_LEVELS.contains(level));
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

    /// Describes what went wrong after healing without being a finding, because the scenario does not require it.
    pub(super) fn unrequired_failures(&self) -> Vec<&'static str> {
        let mut failures = Vec::new();
        if let Some(state) =
            self.run.trial.run.rest.as_ref().filter(|_| self.run.trial.assessment.excused().is_empty())
        {
            if !state.converged && !self.run.trial.assessment.has(&assess::Evidence::Diverged) {
                failures.push("the replicas did not converge after all faults healed");
            }
            if !state.progressed && !self.run.trial.assessment.has(&assess::Evidence::Stuck) {
                failures.push("a new request did not complete after all faults healed");
            }
        }
        failures
    }

    /// Lists every failure that the verdict does not cover, whether or not the scenario expects it, except the one in
    /// the headline.
    pub(super) fn failures(&self, leading: Option<&Failure>, style: Style) -> String {
        let mut lines = self.failure_descriptions();
        lines.retain(|line| leading.is_none_or(|failure| !failure.is_quoted_in(line)));
        let mut failures: Vec<&str> = lines.iter().map(String::as_str).collect();
        let excused = self.run.trial.assessment.excused();
        failures.extend(self.unrequired_failures());
        if !self.unanswered.is_told {
            failures.push("the scenario does not expect this unavailability; if it is intended, declare it in `expect.available`");
        }
        let mut text: String = failures.iter().map(|failure| failure_lines(failure, style)).collect();
        if let Some(mode) = self.weaker_mode().filter(|_| !self.run.is_linearizable()) {
            text += &if let Some(finding) = self.run.trial.assessment.find(Kind::Consistency) {
                let is_leading = leading.is_some_and(|failure| !failure.operations().is_empty());
                if is_leading || failures.contains(&finding.text.as_str()) {
                    String::new()
                } else {
                    paragraph("! ", &finding.text, style)
                }
            } else {
                paragraph(
                    "  ",
                    &format!("The run needs only the guarantee of {}: {}.", mode.name, mode.promise.label()),
                    style,
                )
            };
        }
        text.extend(excused.iter().map(|label| paragraph("Excused: ", label, style)));
        text
    }

    /// Renders the scenario's lesson, setup and outcome.
    pub(super) fn background(&self, style: Style) -> String {
        let lesson = self.source().scenario.lesson.as_deref().unwrap_or_default();
        let outcome = match self.scenario_run().outcome(style) {
            Ok(outcome) => labelled("Result:  ", &outcome, style),
            Err(caveat) => labelled("Note:    ", &caveat, style),
        };
        labelled("Lesson:  ", lesson, style) + &labelled("Setup:   ", &self.setup(style), style) + &outcome
    }

    pub(super) fn timeline(&self, Layout { verbose, full_timeline, .. }: Layout, style: Style) -> String {
        let input = self.report_input();
        let operations = input.history.records.len();
        if operations > MAX_OPERATIONS_DRAWN
            && input.anomalous_operation().is_none()
            && !full_timeline
            && !verbose
        {
            let operations = count(operations as u64, "operation");
            return paragraph(
                "",
                &format!("The timeline of {operations} is omitted; `--full` draws it."),
                style,
            );
        }
        let cropped = self.before_final_reads().filter(|_| !full_timeline);
        let window = cropped.unwrap_or(if full_timeline { Window::Whole } else { Window::Auto });
        let timeline_input = input.timeline_input(window, style);
        match cropped {
            Some(_) => cropped_timeline(&timeline_input, verbose),
            None if verbose => detailed_timeline(&timeline_input),
            None => timeline(&timeline_input),
        }
    }

    /// Returns whether the default timeline includes a time, and does not omit it with the final reads.
    fn is_drawn(&self, time: i64) -> bool {
        !matches!(self.before_final_reads(), Some(Window::Between(_, end)) if time > end)
    }

    /// Returns the part of a short run that has the scenario's own operations, unless a final read is wrong. The final reads come
    /// much later, and would squeeze those operations into one column.
    fn before_final_reads(&self) -> Option<Window> {
        let (input, clients) = (self.report_input(), &self.source().scenario.clients);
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
    fn late_election(&self, style: Style) -> Option<String> {
        let is_election = |what: &EventKind| matches!(what, EventKind::Role { leads: true, .. });
        let elected = self.run.trace().iter().find(|event| is_election(&event.what))?.time;
        let last_call = self.run.history().records.iter().map(|record| record.call.0).max()?;
        if i128::from(elected.0) <= i128::from(last_call) {
            return None;
        }
        Some(paragraph("  ", &format!("There was no leader until {elected}."), style))
    }

    fn key_events(&self, content: &ReportContent, is_verbose: bool, style: Style) -> String {
        let mut events =
            if is_verbose { content.causes.clone() } else { self.report_input().brief_cause(style) };
        events.retain(|event| is_verbose || self.is_drawn(event.at.0.cast_signed()));
        if events.is_empty() { String::new() } else { verdict::key_events(&events, style) }
    }

    /// Counts the messages sent up to the last response, and how many of them were lost.
    ///
    /// Later messages, such as those of the convergence check, are not needed to complete the operations.
    fn messages_until_last_response(&self) -> (u64, u64) {
        let completed = self.run.history().records.iter().filter(|record| record.outcome != Outcome::Unknown);
        let end = completed
            .filter_map(|record| record.end)
            .max()
            .map_or(0, |end| u64::try_from(end.0).unwrap_or(0));
        let (mut sent, mut lost) = (BTreeSet::new(), 0);
        for event in self.run.trace() {
            match &event.what {
                EventKind::Sent { message, .. } if event.time.0 <= end => drop(sent.insert(*message)),
                EventKind::Lost { message, .. } if sent.contains(message) => lost += 1,
                _ => {}
            }
        }
        (sent.len() as u64, lost)
    }
}

/// Renders a failure, followed by any output that it quotes, such as a stack trace.
fn failure_lines(failure: &str, style: Style) -> String {
    let mut lines = failure.lines();
    let mut text = paragraph("! ", lines.next().unwrap_or_default(), style);
    text.extend(lines.map(|line| format!("    {}\n", sanitize(line, style))));
    text
}

/// Joins the non-empty sections with blank lines.
pub(super) fn join(mut sections: Vec<String>) -> String {
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

/// Returns a labelled paragraph, or an empty string if `text` is blank.
fn labelled(label: &str, text: &str, style: Style) -> String {
    if text.trim().is_empty() { String::new() } else { paragraph(label, text, style) }
}
