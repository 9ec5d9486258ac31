//! Turns the editor's text and its chosen strategy into a script that says only what is true of their run.
//!
//! ```text
//! # n1 acknowledges X=1.                     under raft     strategy raft
//! # under raft: n1 waits for a majority.        ─▶          # n1 waits for a majority.
//! A writes X=1 reaching n1: is acknowledged                  A writes X=1 reaching n1: stays open
//! expect linearizable under raft                            expect linearizable
//! ```

use std::collections::BTreeMap;

use anachron_analysis::fix::Fix;
use anachron_analysis::strategy_line;
use anachron_analysis::views::{self, Caption};
use anachron_experiment::Experiment;
use anachron_report::Style;
use anachron_scenario::Claim;
use anachron_strategies::built_in_strategies;
use anachron_trace::StepProblem;
use serde_json::Value as Json;

use super::runs::{Problem, ScriptRun};

/// The script that the page shows and saves.
pub(super) struct SavedScript {
    pub(super) text: String,
    /// The run of that text, under its own strategy.
    pub(super) run: ScriptRun,
    /// The `ScriptSource` of the editor's text.
    pub(super) source: Json,
    /// The indices of the editor's lines that do not apply to the run, among those that are not blank.
    pub(super) unused_lines: Vec<usize>,
    /// The run under the strategy of the editor's text, if another one has replaced that.
    pub(super) original: Option<ScriptRun>,
    /// What that other strategy has fixed.
    pub(super) fix: Option<Fix>,
    /// Whether the editor's text has a lesson for that other strategy.
    pub(super) has_lesson: bool,
}

/// The lines that take the place of some lines of a script, by their index.
type Replacements = BTreeMap<usize, Vec<String>>;

impl SavedScript {
    /// Runs a text under the strategy of a `strategy` line, or under its own if that is empty.
    pub(super) fn new(typed: &str, strategy: &str, style: Style) -> Result<Self, Problem> {
        let original = ScriptRun::new(typed, "")?;
        if strategy.is_empty() {
            return Ok(Self::under_own_strategy(typed, original));
        }
        let other = ScriptRun::new(typed, strategy)?;
        if other.strategy() == original.strategy() {
            return Ok(Self::under_own_strategy(typed, original));
        }
        if !consists_of_lines(typed) {
            let message = "a scenario in JSON has its own strategy\nhint: choose “as in the script”";
            return Err(Problem::unlocated(message));
        }
        Self::under_other_strategy(typed, original, &other, style)
    }

    /// Keeps the text, except for the captions that the run has disproved. Comments do not change a run.
    fn under_own_strategy(typed: &str, run: ScriptRun) -> Self {
        let disproved = run.captions().into_iter().filter(|caption| !caption.holds);
        let mut unused_lines: Vec<usize> = disproved.flat_map(|caption| caption.lines).collect();
        let text = if consists_of_lines(typed) {
            replace_lines(typed, &unused_lines.iter().map(|&index| (index, Vec::new())).collect())
        } else {
            unused_lines.clear();
            typed.to_owned()
        };
        let source = views::script_source(&run.finished.scenario_run(), &run.script);
        Self { text, run, source, unused_lines, original: None, fix: None, has_lesson: false }
    }

    fn under_other_strategy(
        typed: &str,
        original: ScriptRun,
        other: &ScriptRun,
        style: Style,
    ) -> Result<Self, Problem> {
        let fix = describe_fix(&original, other, style);
        let mut rewriting = Rewriting::new(other, fix.as_ref());

        // A script gets a warning for a step that stays open under its own strategy, but not always under another one.
        let mut warned_steps = other.coverage().warned_steps();
        warned_steps.retain(|step| fix.as_ref().is_none_or(|fix| !fix.intended_steps.contains(step)));
        for finding in ScriptRun::new(&rewriting.apply(typed), "")?.coverage().step_findings() {
            if let StepProblem::Unstated { statement, .. } = &finding.problem
                && !warned_steps.contains(&finding.step)
            {
                rewriting.outcomes.entry(finding.step).or_insert_with(|| statement.clone());
            }
        }

        let text = rewriting.apply(typed);
        Ok(Self {
            run: ScriptRun::new(&text, "")?,
            text,
            source: views::script_source(&other.finished.scenario_run(), &other.script),
            unused_lines: rewriting.unused_lines(),
            has_lesson: rewriting.captions.last().is_some_and(|lesson| !lesson.lines.is_empty()),
            original: Some(original),
            fix,
        })
    }
}

/// Describes how `other` fixes the original run. A withheld result counts only if no strategy is known to give the right one.
fn describe_fix(original: &ScriptRun, other: &ScriptRun, style: Style) -> Option<Fix> {
    let (before, after) = (&original.finished.scenario_run(), &other.finished.assessed);
    let accounts = other.plain_accounts(style);
    Fix::new(before, after, &other.script, &accounts).or_else(|| {
        let fix = Fix::without_result(before, after, &other.script, &accounts)?;
        original.suggest(|suggester| suggester.fix().is_none()).then_some(fix)
    })
}

/// The changes that make another strategy a script's own.
struct Rewriting<'a> {
    run: &'a ScriptRun,
    /// The captions under that strategy.
    captions: Vec<Caption>,
    /// The outcomes that the steps state, by their number.
    outcomes: BTreeMap<usize, String>,
    /// The indices of the `expect` lines about that strategy.
    statement_lines: Vec<usize>,
}

impl<'a> Rewriting<'a> {
    fn new(run: &'a ScriptRun, fix: Option<&Fix>) -> Self {
        let mut captions = run.captions();
        for caption in captions.iter_mut().filter(|caption| !caption.holds) {
            *caption = Caption::default();
        }
        if let Some(lesson) = captions.last_mut().filter(|lesson| lesson.text.is_empty()) {
            lesson.text = fix.map(|fix| fix.takeaway.clone()).unwrap_or_default();
        }

        let mut outcomes = BTreeMap::new();
        let mut statement_lines = Vec::new();
        for stated in run.script.expectations.iter().filter(|stated| stated.is_alternative) {
            statement_lines.push(stated.line);
            if let Claim::Outcome(outcome) = &stated.claim {
                outcomes.insert(stated.step, outcome.to_string());
            }
        }
        let scenario = run.scenario();
        let alternatives =
            Experiment::alternatives(built_in_strategies(), scenario, &scenario.variants[0].strategy);
        let stated = alternatives.iter().filter(|other| other.variant.strategy == *run.strategy());
        statement_lines.extend(stated.map(|other| other.line));
        Self { run, captions, outcomes, statement_lines }
    }

    /// Returns the indices of the comments, the strategy and the statements, which are all about one strategy.
    fn specific_lines(&self) -> Vec<usize> {
        let (lines, mut indices) = self.run.scenario().script_lines();
        indices.extend((0..lines.len()).filter(|&index| is_comment(&lines[index])));
        indices.extend(self.run.scenario().script_statements().into_iter().map(|(index, _)| index));
        indices
    }

    fn unused_lines(&self) -> Vec<usize> {
        let mut indices = self.specific_lines();
        indices.retain(|index| {
            !self.statement_lines.contains(index)
                && self.captions.iter().all(|caption| !caption.lines.contains(index))
        });
        anachron_sorted::ascending(&mut indices);
        indices
    }

    fn apply(&self, typed: &str) -> String {
        let Self { run, captions, outcomes, statement_lines } = self;
        let mut replacements: Replacements =
            self.specific_lines().into_iter().map(|index| (index, Vec::new())).collect();

        // The outcome of a step goes on the step's own line.
        let mut outcome_lines = run.script.expectations.clone();
        outcome_lines.retain(|stated| matches!(stated.claim, Claim::Outcome(_)));
        for (index, statement) in run.scenario().script_statements() {
            if statement_lines.contains(&index) && outcome_lines.iter().all(|stated| stated.line != index) {
                replacements.insert(index, vec![statement.to_owned()]);
            }
        }
        for (number, step) in (1..).zip(&run.script.steps) {
            let outcome = outcomes.get(&number).map(|outcome| format!(": {outcome}")).unwrap_or_default();
            let mut lines = Vec::from_iter(comment_line(&captions[number]));
            lines.push(format!("{}{outcome}", step.text));
            replacements.insert(step.line, lines);
        }

        // The old title may name the anomaly that this strategy prevents.
        let mut lines = vec![format!("# The same steps under {}", strategy_line(run.strategy()))];
        lines.extend(views::setup_lines(run.strategy()));
        lines.push(replace_lines(typed, &replacements).trim().to_owned());
        lines.extend(captions.last().and_then(comment_line));
        lines.join("\n") + "\n"
    }
}

fn is_comment(line: &str) -> bool {
    line.trim_start().starts_with('#') || line.trim_start().starts_with("//")
}

fn comment_line(caption: &Caption) -> Option<String> {
    (!caption.text.is_empty()).then(|| format!("# {}", caption.text))
}

/// Returns whether a text is the lines of its script, as opposed to a scenario in JSON that has `steps`.
fn consists_of_lines(text: &str) -> bool {
    text.lines().all(|line| !line.trim_start().starts_with('{'))
}

/// Replaces lines, whose indices count only those that are not blank. It also omits the empty comments that no title depends on.
fn replace_lines(text: &str, replacements: &Replacements) -> String {
    let mut lines: Vec<&str> = Vec::new();
    let mut index = 0;
    for line in text.lines() {
        if line.trim().is_empty() {
            lines.push(line);
            continue;
        }
        match replacements.get(&index) {
            Some(replacement) => lines.extend(replacement.iter().map(String::as_str)),
            None if index > 0 && line.trim() == "#" => {}
            None => lines.push(line),
        }
        index += 1;
    }
    lines.join("\n").trim_end().to_owned() + "\n"
}
