//! Completes a draft with its title, its outcomes and its verdict, and verifies the result.

use anachron_history::Timestamp;
use anachron_monitor::invariant_title;
use anachron_scenario::{StepOutcome, script_value};
use anachron_sim::script::StepAction;
use anachron_trace::StepProblem;
use anachron_vocabulary::{Outcome, Reply, VirtualTime};

use super::WrittenScript;
use super::draft::Draft;
use super::judge::{Judge, Trial, violation_line};
use super::wording::Names;

/// Returns the whole script. Returns `None` unless all that it states is true, and none of its runs gets a warning.
pub(super) fn complete(judge: &mut Judge<'_>, draft: &Draft, names: &Names) -> Option<WrittenScript> {
    // The script may pass without its bugs even if that is not known of its run.
    if !judge.target.needs_bugs && !draft.strategy.weakenings.is_empty() {
        judge.target.needs_bugs = true;
        let (header, steps) = draft.lines(names)?;
        let passes = judge.passes_control(&[header, steps, vec![judge.control_line()]].concat());
        let script = if passes { complete(judge, draft, names) } else { None };
        judge.target.needs_bugs = false;
        if script.is_some() {
            return script;
        }
    }

    let draft = &without_idle_options(judge, draft, names);
    let (header, steps) = draft.lines(names)?;
    let mut verdicts: Vec<String> = judge.target.invariant.map(violation_line).into_iter().collect();
    let trial = judge.run(&[&header[..], &steps, &verdicts].concat(), false)?;

    // Each step has its own line, followed by the lines that are about it.
    let outcomes = &trial.run.result.run.step_outcomes;
    let state = |(step, outcome): (String, &Option<StepOutcome>)| match outcome {
        Some(outcome) => Some(vec![format!("{step}: {}", outcome_text(outcome)?)]),
        None => Some(vec![step]),
    };
    let mut steps: Vec<Vec<String>> = steps.into_iter().zip(outcomes).map(state).collect::<Option<_>>()?;
    state_late_results(&trial, &mut steps);

    for line in trial.run.result.invariant_violations().map(|violation| violation_line(violation.invariant)) {
        if !verdicts.contains(&line) {
            verdicts.push(line);
        }
    }
    verdicts.splice(..0, trial.run.anomaly.map(|kind| format!("expect {}", kind.name())));
    let title = title(judge, &trial, draft);
    let heading = [format!("# {title}")];
    let all = |steps: &[Vec<String>], verdicts: &[String]| {
        [&heading[..], &header, &steps.concat(), verdicts].concat()
    };

    let mut runs = vec![false];
    if judge.target.needs_bugs {
        verdicts.push(judge.control_line());
        state_control(&judge.run(&all(&steps, &verdicts), true)?, &mut steps)?;
        runs.push(true);
    }
    let lines = all(&steps, &verdicts);
    let is_sound = |trial: Trial| {
        let warnings = trial.run.observed.account.warnings();
        trial.has_true_statements() && warnings.is_empty()
    };
    let is_verified = runs.into_iter().all(|is_control| judge.run(&lines, is_control).is_some_and(is_sound));
    is_verified.then_some(WrittenScript { lines, steps: draft.steps.len(), anomaly: trial.run.anomaly })
}

/// Removes the options without which the runs are the same. Any other option may be the reason why the user has chosen the strategy,
/// even if a weaker one fails too.
fn without_idle_options(judge: &mut Judge<'_>, draft: &Draft, names: &Names) -> Draft {
    let mut fingerprints = |draft: &Draft| {
        let (header, steps) = draft.lines(names)?;
        let control = judge.target.needs_bugs.then(|| judge.control_line());
        let lines = [&header, &steps, control.as_slice()].concat();
        let mut of_run = |is_control| Some(judge.run(&lines, is_control)?.run.result.run.fingerprint);
        Some((of_run(false)?, of_run(control.is_some())?))
    };
    let (original, mut best) = (fingerprints(draft), draft.clone());
    for name in draft.strategy.options.keys() {
        let candidate = best.edited(|draft| _ = draft.strategy.options.shift_remove(name));
        if fingerprints(&candidate) == original {
            best = candidate;
        }
    }
    best
}

fn outcome_text(outcome: &StepOutcome) -> Option<String> {
    match outcome {
        StepOutcome::Returns(value) => Some(format!("returns {}", script_value(value)?)),
        other => Some(other.to_string()),
    }
}

fn title(judge: &mut Judge<'_>, trial: &Trial, draft: &Draft) -> String {
    let first_violation = trial.run.result.invariant_violations().next().map(|violation| violation.invariant);
    let finding = match trial.run.anomaly {
        Some(kind) => kind.title().to_owned(),
        None => format!(
            "{} violated",
            invariant_title(judge.target.invariant.or(first_violation).unwrap_or_default())
        ),
    };
    let cause = if judge.target.needs_bugs {
        format!("the injected bug {}", draft.strategy.weakenings.join(" with "))
    } else {
        judge.cause(trial, None).map(|cause| cause.mechanism()).unwrap_or_default()
    };
    if cause.is_empty() { finding } else { format!("{finding}: {cause}") }
}

/// States the result of each operation that a later step completes, after that step.
fn state_late_results(trial: &Trial, steps: &mut [Vec<String>]) {
    let Some(script) = trial.scenario.script() else { return };
    for record in &trial.run.result.run.history.records {
        let step_at = |time: Timestamp| script.step_at(VirtualTime(time.0.unsigned_abs()));
        let (Some(end), Outcome::Ok(reply)) = (record.end.map(step_at), &record.outcome) else {
            continue;
        };
        let is_own_step = matches!(&script.steps[end - 1].action, StepAction::Call(attempt) | StepAction::Retry(attempt) if attempt.client == record.client);
        let outcome = match reply {
            Reply::Done => Some(StepOutcome::Acknowledged),
            Reply::Value(value) if record.operation.is_read() => Some(StepOutcome::Returns(value.clone())),
            _ => None,
        };
        if let (Some(outcome), Some(lines), false) =
            (outcome.as_ref().and_then(outcome_text), steps.get_mut(end - 1), is_own_step)
        {
            lines.push(format!("expect {} {outcome}", script.clients[record.client.index()]));
        }
    }
}

/// States the outcomes of the steps that do not succeed without the bug.
fn state_control(control: &Trial, steps: &mut [Vec<String>]) -> Option<()> {
    let script = control.scenario.script()?;
    for finding in control.run.observed.account.step_findings() {
        let StepProblem::Unstated { .. } = finding.problem else { continue };
        let index = finding.step - 1;
        let claim = match (control.run.result.run.step_outcomes[index].as_ref()?, &script.steps[index].action)
        {
            (StepOutcome::NoEffect, _) => "no effect".to_owned(),
            (StepOutcome::NotElected, _) => "not elected".to_owned(),
            (outcome, StepAction::Call(attempt) | StepAction::Retry(attempt)) => {
                format!("{} {}", script.clients[attempt.client.index()], outcome_text(outcome)?)
            }
            _ => return None,
        };
        steps.get_mut(index)?.push(format!("expect {claim} without the bug"));
    }
    Some(())
}
