//! Tests the cause of a violation by repeating its run without some faults, settings or injected bugs.

use anachron_experiment::Experiment;
use anachron_report::{BugReplay, Cause, ReportInput, Style};
use anachron_vocabulary::VirtualDuration;

use crate::ScenarioRun;

/// Derives the cause of the violation in `input`, which is the run or a prefix of it, and tests it if the run `can_replay`.
pub fn tested_cause(
    run: &ScenarioRun<'_>,
    input: &ReportInput<'_>,
    experiment: &Experiment,
    can_replay: bool,
    style: Style,
) -> Option<Cause> {
    input.violation()?;
    let mut environment = experiment.environment(run.trial.seed);
    if let Some(faults) = &run.trial.run.settled_faults {
        environment.faults.clone_from(faults);
    }
    let returns = input.marks().numbered.iter().filter_map(|&id| input.history.record(id).returned());
    let end = returns
        .max()
        .and_then(|last| experiment.replay_end(run.trial, VirtualDuration(last.0.unsigned_abs())));
    let (mut rerunner, mut has_replayed) = (experiment.rerunner(run.trial, end), false);
    let rerun =
        &mut |edit: &dyn Fn(&mut _)| can_replay.then(|| rerunner(edit))?.inspect(|_| has_replayed = true);
    let controls =
        if can_replay { experiment.without_each_bug(run.scenario, run.variant) } else { Vec::new() };
    let bugs: Vec<_> = controls
        .into_iter()
        .map(|(bug, control)| BugReplay {
            name: bug.name,
            summary: bug.summary,
            first_effect: experiment.first_difference(&control, run.trial.seed),
            result: control.rerunner(run.trial, end)(&|_| {}),
        })
        .collect();
    let is_built_in = experiment.strategy.declared().built_in_name().is_some();
    let mut cause = Cause::tested(input, &environment, rerun, &bugs, is_built_in, style);
    if run.scenario.has_steps() {
        // A replay without faults would mislead, because the other steps hold messages back too.
        cause.retain_bug_replays();
    }
    cause.replays.extend(
        end.filter(|_| has_replayed || !bugs.is_empty())
            .map(|end| format!("Each replay covers the first {end}.")),
    );
    Some(cause)
}
