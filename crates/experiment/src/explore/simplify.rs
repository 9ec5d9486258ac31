//! Makes a counterexample's scenario readable by removing unnecessary faults and generating its description.

use std::sync::atomic::AtomicBool;

use anachron_explore::Violation;
use anachron_history::Record;
use anachron_scenario::{Scenario, Variant};
use anachron_strategies::StrategyEntry;

use crate::Experiment;
use crate::check::Limits;
use crate::shrink::{Failure, declare_results, describe_scenario};

/// Returns the simplified scenario and its failure, or `None` if its run does not reproduce the violation.
pub(super) fn simplify_scenario(
    strategies: &'static [StrategyEntry],
    original: &Scenario,
    scheduled: Scenario,
    violation: &Violation,
    steps: &[String],
    limits: Limits,
) -> Option<(Scenario, Failure)> {
    let (failure, records) = reproduce(strategies, &scheduled, violation, limits)?;
    let mut scenario = scheduled;
    // Drop the faults that affect neither the failure nor the history, such as freezing a clock that has no
    // timer about to fire.
    for index in (0..scenario.faults.len()).rev() {
        let mut candidate = scenario.clone();
        candidate.faults.remove(index);
        if reproduce(strategies, &candidate, violation, limits)
            .is_some_and(|replayed| replayed == (failure, records.clone()))
        {
            scenario = candidate;
        }
    }
    let prepare =
        &|scenario: &Scenario, variant: &Variant| Experiment::with_strategies(strategies, scenario, variant);
    let mut scenario = describe_scenario(prepare, scenario, failure, true, limits);
    scenario.id = format!("{}-found", original.id);
    scenario.source = format!("{}Found by model checking `{}`.", scenario.source, original.id);
    scenario.why = Some(format!("A shortest counterexample: {}.", steps.join(", then ")));
    declare_results(strategies, &mut scenario, limits);
    Some((scenario, failure))
}

/// Runs the first variant of a scenario and returns its failure and history, if it fails with this kind of
/// violation.
fn reproduce(
    strategies: &'static [StrategyEntry],
    scenario: &Scenario,
    violation: &Violation,
    limits: Limits,
) -> Option<(Failure, Vec<Record>)> {
    let variant = &scenario.variants[0];
    let experiment = Experiment::with_strategies(strategies, scenario, variant).ok()?;
    let result = experiment.run(variant.seed, limits, &AtomicBool::new(false));
    let failure = Failure::of(&experiment, &result)?;
    let is_same_kind = match violation {
        Violation::Answers => failure.anomaly.is_some(),
        Violation::Invariant { .. } => failure.breaks.is_some(),
    };
    is_same_kind.then(|| (failure, result.run.history.records.clone()))
}
