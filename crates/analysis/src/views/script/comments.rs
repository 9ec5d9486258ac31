//! Reads a script's comments as captions, because the simulator's account says what a step did, but not what it means.
//!
//! ```text
//! # A failover                      the title
//! # The leader crashes.             the caption of step 1
//! # under raft: Nobody leads now.   its caption under a strategy that an `expect` line names
//! crash n1
//! # Nothing is lost.                the caption of the verdict
//! expect linearizable under raft
//! ```

use std::ops::Range;

use anachron_experiment::catalogue::{Mismatch, check_expectations};
use anachron_experiment::{Coverage, Experiment};
use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_scenario::{Alternative, SAVED_SCRIPT, Script, Strategy, Variant};
use anachron_strategies::built_in_strategies;
use anachron_trace::StepProblem;

use super::source::is_own_strategy;
use crate::ScenarioRun;

/// A script's own words for its start, for a step or for its verdict.
#[derive(Clone, Default, Debug)]
pub struct Caption {
    /// The text. It is empty where the script has no comment.
    pub text: String,
    /// The indices of its lines.
    pub lines: Vec<usize>,
    /// Whether the run has gone as the script states, up to this point. If not, the text describes another run.
    pub holds: bool,
}

fn comment(line: &str) -> Option<&str> {
    let line = line.trim();
    if line == SAVED_SCRIPT {
        return None;
    }
    Some(line.strip_prefix('#').or(line.strip_prefix("//"))?.trim_start_matches('#').trim())
}

/// Returns the index of the first of the comments directly above a line, or else of that line. The title is not among them.
pub(super) fn start_above(lines: &[String], line: usize) -> usize {
    line - (1..line).rev().take_while(|&index| comment(&lines[index]).is_some()).count()
}

/// Returns the captions for the strategy of a run: one for the start, one for each step and one for the verdict.
pub fn script_captions(
    run: &ScenarioRun<'_>,
    experiment: &Experiment,
    script: &Script,
    coverage: &Coverage,
) -> Vec<Caption> {
    let (lines, _) = run.scenario.script_lines();
    let own = &run.scenario.variants[0].strategy;
    let reader = CaptionReader {
        run,
        is_own: is_own_strategy(&lines, &run.variant.strategy),
        alternatives: &Experiment::alternatives(built_in_strategies(), run.scenario, own),
        lines: &lines,
    };

    let mut captions = vec![Caption::default()];
    captions.extend(script.steps.iter().map(|step| reader.read(start_above(&lines, step.line)..step.line)));
    captions.push(reader.read(script.steps.last().map_or(lines.len(), |step| step.line)..lines.len()));

    // Under another strategy, the script's own statements may differ, but those about that strategy may not.
    let false_lines = coverage.false_statements();
    let first_difference = coverage.step_findings().iter().find(|finding| {
        matches!(finding.problem, StepProblem::Differs { .. })
            && (reader.is_own || false_lines.contains(&finding.line))
    });
    let stated = if reader.is_own { Some(run.variant) } else { reader.stated_variant(&run.variant.strategy) };
    let has_other_verdict = stated.and_then(|it| false_verdict(run, it, experiment, script)).is_some();
    let count = first_difference.map_or(captions.len() - usize::from(has_other_verdict), |first| first.step);
    for caption in captions.iter_mut().take(count) {
        caption.holds = true;
    }
    captions
}

/// Returns how a run differs from the verdict or the anomaly that its script states for a variant, if it states one.
pub fn false_verdict(
    run: &ScenarioRun<'_>,
    stated: &Variant,
    experiment: &Experiment,
    script: &Script,
) -> Option<Mismatch> {
    if !script.states_verdict {
        return None;
    }
    let mut mismatches = check_expectations(stated, experiment, run.trial).into_iter();
    mismatches.find(|mismatch| matches!(mismatch.field, "verdict" | "anomaly"))
}

/// Selects the comments that are about the strategy of a run.
struct CaptionReader<'a> {
    run: &'a ScenarioRun<'a>,
    /// Whether the run has the script's own strategy.
    is_own: bool,
    alternatives: &'a [Alternative],
    lines: &'a [String],
}

impl CaptionReader<'_> {
    fn stated_variant(&self, strategy: &Strategy) -> Option<&Variant> {
        self.alternatives.iter().map(|other| &other.variant).find(|variant| variant.strategy == *strategy)
    }

    /// Splits a comment such as `under raft: Nobody leads.`, if the script makes statements about that strategy.
    fn split_strategy<'c>(&self, comment: &'c str) -> Option<(&Strategy, &'c str)> {
        let (clause, text) = comment.split_once(':')?;
        let (_, name) = clause.split_once(' ').filter(|(word, _)| word.eq_ignore_ascii_case("under"))?;
        let written = Strategy::from_line(name)?;
        let resolved = Experiment::resolve_strategy(built_in_strategies(), &written, self.run.scenario);
        Some((&self.stated_variant(&resolved.unwrap_or(written))?.strategy, text.trim()))
    }

    /// Joins the comments among some lines.
    fn read(&self, indices: Range<usize>) -> Caption {
        let mut texts = Vec::new();
        let mut lines = Vec::new();
        for index in indices {
            let Some(comment) = comment(&self.lines[index]) else { continue };
            let (applies, text) = match self.split_strategy(comment) {
                Some((strategy, text)) => (!self.is_own && *strategy == self.run.variant.strategy, text),
                None => (self.is_own, comment),
            };
            if applies {
                texts.push(text);
                lines.push(index);
            }
        }
        Caption { text: sanitize(texts.join(" ").trim(), Style::default()), lines, holds: false }
    }
}
