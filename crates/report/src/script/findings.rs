//! Marks the accounts of a script's steps with what the simulator has found: differences from what the script states, and steps
//! that the trace cannot describe.

use std::collections::BTreeSet;

use anachron_environment::script::{Claim, Expectation, Script, ScriptStep, StepAction};
use anachron_trace::{StepFinding, StepProblem};
use anachron_vocabulary::VirtualTime;

use super::StepAccount;
use crate::Style;
use crate::phrases::list;
use crate::text::sanitize;

/// The number of steps that a verdict names.
const MAX_NAMED_STEPS: usize = 3;

/// Adds a run's findings to its accounts. A difference is marked as a failure only if its line is among the `false_statements`.
/// `traced` is the interval in which the trace is complete, if it was truncated.
pub fn add_findings(
    accounts: &mut [StepAccount],
    script: &Script,
    findings: &BTreeSet<StepFinding>,
    false_statements: &BTreeSet<usize>,
    traced: Option<(VirtualTime, VirtualTime)>,
    style: Style,
) {
    let stop = findings.iter().find(|finding| finding.problem == StepProblem::Stopped);
    let stop = stop.map_or(usize::MAX, |finding| finding.step);
    for ((number, account), step) in (1..).zip(accounts.iter_mut()).zip(&script.steps) {
        if number > stop {
            account.replace_with("did not run");
        } else if number == stop {
            account.replace_with("did not finish: the run stopped at its limit");
        } else if traced.is_some_and(|(from, until)| step.at < from || until < step.end) {
            account.replace_with("ran, but was not traced");
        }
    }

    let mut differences = Vec::new();
    for finding in findings {
        match &finding.problem {
            StepProblem::Differs { found } => differences.push((finding.line, found)),
            StepProblem::Unstated { hint, .. } => {
                accounts[finding.step - 1].clauses.extend(hint.iter().map(|hint| sanitize(hint, style)));
            }
            StepProblem::Stopped => {}
        }
    }

    for group in script.expectations.chunk_by(|a, b| a.step == b.step).filter(|group| group[0].step < stop) {
        // What is stated of the start has no step of its own.
        let index = group[0].step.saturating_sub(1);
        accounts[index].mark(&script.steps[index], group, &differences, false_statements, style);
    }
}

/// Returns the end of a verdict that these steps make doubtful, such as `see steps 3 and 4`.
pub fn qualification(steps: &[usize]) -> Option<String> {
    let mut names: Vec<String> =
        steps.iter().take(MAX_NAMED_STEPS).map(|&step| step.max(1).to_string()).collect();
    names.dedup();
    if steps.len() > MAX_NAMED_STEPS {
        names.push(format!("{} more", steps.len() - MAX_NAMED_STEPS));
    }
    let noun = if names.len() == 1 { "step" } else { "steps" };
    (!names.is_empty()).then(|| format!("see {noun} {}", list(&names)))
}

impl StepAccount {
    /// Adds a clause for the `expect` lines that hold after a step, and a line for each difference.
    fn mark(
        &mut self,
        step: &ScriptStep,
        group: &[Expectation],
        differences: &[(usize, &String)],
        false_statements: &BTreeSet<usize>,
        style: Style,
    ) {
        let when = if group[0].step == 0 { "at the start, " } else { "" };
        let mut met = Vec::new();
        for Expectation { line, text, claim, .. } in group {
            if let Some((_, found)) = differences.iter().find(|(other, _)| other == line) {
                let detail = if false_statements.contains(line) {
                    let sentence = format!("{when}the script states `{text}`, but {found}");
                    format!("{} {}", style.verdict(false), sanitize(&sentence, style))
                } else {
                    sanitize(&format!("{when}in place of the script's `{text}`, {found}"), style)
                };
                self.details.push(detail);
                continue;
            }

            // The account already shows the step's own outcome.
            let is_shown = match (claim, &step.action) {
                (Claim::Operation(client, _), StepAction::Call(attempt)) => *client == attempt.client,
                _ => matches!(claim, Claim::Outcome(_)),
            };
            if !is_shown {
                met.push(sanitize(text, style));
            }
        }
        if !met.is_empty() {
            self.clauses.push(format!("{} {when}{}", style.verdict(true), met.join("; ")));
        }
    }

    /// Discards what has been read from a trace that lacks the step.
    fn replace_with(&mut self, clause: &str) {
        let text = std::mem::take(&mut self.text);
        *self = Self { text, is_read: self.is_read, clauses: vec![clause.to_owned()], ..Self::default() };
    }
}
