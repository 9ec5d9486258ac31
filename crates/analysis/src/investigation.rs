//! Gathers the evidence for the failure of a run.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use anachron_checker::{Budget, Guarantee};
use anachron_experiment::Experiment;
use anachron_experiment::assess::{Finding, Kind, LINEARIZABILITY};
use anachron_experiment::watch::Investigator;
use anachron_history::History;
use anachron_report::Failure;
use anachron_strategies::Mode;
use anachron_trace::Investigation;
use anachron_vocabulary::{OperationId, VirtualTime};

use crate::ScenarioRun;

/// Repeats the run to find what conflicts in its failure, and the replicas' calls in the `traced` interval.
pub fn investigate(
    run: &ScenarioRun<'_>,
    experiment: &Experiment,
    traced: Option<(VirtualTime, VirtualTime)>,
    interrupted: &AtomicBool,
) -> Arc<Investigation> {
    let mut investigator =
        Investigator::new(run.leading_violation().map(|violation| violation.invariant), traced);
    experiment.strategy.simulate(&experiment.environment(run.trial.seed), &mut investigator, interrupted);
    let workload_end = Some(VirtualTime::ZERO + experiment.world.duration);
    Arc::new(Investigation { workload_end, ..investigator.finish() })
}

/// Returns a failure of a run, which is traced in full, with its evidence.
pub fn with_evidence(run: &ScenarioRun<'_>, failure: Failure, experiment: &Experiment) -> Failure {
    let investigation = investigate(run, experiment, None, &AtomicBool::new(false));
    // The reader has the source code at hand only if the protocol is not built in.
    failure.with_investigation(investigation, experiment.strategy.declared().built_in_name().is_none())
}

/// Returns the counterexample to linearizability as a failure, whose trace has the steps behind its results.
pub fn counterexample(run: &ScenarioRun<'_>) -> Option<Failure> {
    let explanation = run.explanation?;
    Some(Failure::guarantee(LINEARIZABILITY, explanation.numbered.clone(), &explanation.headline))
}

/// Returns the violation of the guarantee of a mode that does not promise linearizability, with its own counterexample.
pub fn broken_guarantee(run: &ScenarioRun<'_>, mode: &Mode) -> Option<Failure> {
    let finding = run.trial.assessment.find(Kind::Consistency).filter(|_| !mode.is_linearizable())?;
    let history = &run.trial.run.history;
    // A promise of the configuration, unlike the level of its mode, is among the run's failures.
    if run.trial.failures().iter().any(|failure| failure.rule == finding.rule) {
        let operations = operations_of(finding, history);
        return (!operations.is_empty()).then(|| Failure::guarantee(finding.rule, operations, &finding.text));
    }
    let guarantee = Guarantee::from(mode.checker_level(history.keys.len())?);
    let result =
        guarantee.check(history, run.options, Some(&run.trial.verdict), &mut Budget::default()).ok()?;
    let text = format!("{}:\n{}", finding.text, result.evidence.join("\n"));
    Some(Failure::guarantee(mode.promise.label(), result.operations, &text))
}

/// Returns the operations that show a finding.
fn operations_of(finding: &Finding, history: &History) -> Vec<OperationId> {
    let find = |&(client, position): &(usize, usize)| {
        let mut own = history.iter().filter(|(_, record)| record.client.index() == client);
        own.nth(position).map(|(id, _)| id)
    };
    finding.operations.iter().filter_map(find).collect()
}
