//! Reduces a simulated run to the record that a sweep keeps of it.

use anachron_experiment::assess::AssessedRun;
use anachron_experiment::campaign::Case;
use anachron_findings::records::ModeRun;
use anachron_findings::{Assessment, Cause, Finding, Kind, Policy, Severity};
use anachron_sweep_output::run_record::{Ending, RunRecord};
use anachron_sweep_output::tally::{BROKEN_GUARANTEE, EMPTY_RUN, FALSE_STATEMENT, STEP_LIMIT};
use anachron_trace::Fingerprint;

/// Creates the record of a scenario's run, whose verdict is about linearizability unless `is_about_guarantee`.
pub(super) fn record_of_run(run: &AssessedRun, policy: Policy, is_about_guarantee: bool) -> RunRecord {
    let result = &run.result;
    let mut record = RunRecord::new(result.seed, result.run.fingerprint, &run.result.assessment);
    if !is_about_guarantee {
        record.verdict = result.verdict_finding(run.anomaly);
        record.counterexample_size = record.verdict.as_ref().map_or(0, |verdict| verdict.operations.len());
    }

    let final_state = result.run.rest.as_ref();
    let ending = Ending {
        has_converged: final_state.and_then(anachron_sim::FinalState::convergence),
        has_progressed: final_state.map(|state| state.progressed),
        is_cut_off: result.run.step_limit_reached,
        is_empty: result.run.history.is_vacuous(),
    };
    let has_false_statement = !run.observed.account.false_statements().is_empty();
    let milestones = [
        (EMPTY_RUN, ending.is_empty),
        (STEP_LIMIT, ending.is_cut_off),
        (FALSE_STATEMENT, has_false_statement),
    ];
    let reached = milestones.into_iter().filter(|(_, is_reached)| *is_reached);
    RunRecord {
        failures: result.failures().to_vec(),
        ending,
        severity: run.severity(policy),
        cause: None,
        counts: has_false_statement.then_some((FALSE_STATEMENT, 1)).into_iter().collect(),
        milestones: reached.map(|(name, _)| name.to_owned()).collect(),
        ..record
    }
}

/// Creates the record of a drawn scenario's run, or of the panic that has aborted it.
pub(super) fn record_of_drawn(seed: u64, run: &Result<AssessedRun, Assessment>, policy: Policy) -> RunRecord {
    let mut record = match run {
        Ok(run) => record_of_drawn_run(run, policy),
        Err(panic) => RunRecord::new(seed, Fingerprint(0), panic),
    };
    record.counts.push((BROKEN_GUARANTEE, record.cause.is_some().into()));
    record
}

fn record_of_drawn_run(run: &AssessedRun, policy: Policy) -> RunRecord {
    let assessment = &run.result.assessment;
    let record = record_of_run(run, policy, false);

    // Replicas that differ, or recover late, are counted only if the configuration promises otherwise.
    let ending = Ending {
        has_converged: record.ending.has_converged.map(|_| assessment.find(Kind::Divergence).is_none()),
        has_progressed: record.ending.has_progressed.map(|_| assessment.find(Kind::Liveness).is_none()),
        ..record.ending
    };
    let record = RunRecord { ending, coverage: run.observed.states.clone(), ..record };

    // The result under the configuration's own guarantees selects the group in which the run is counted.
    match assessment.severity() {
        Severity::Pass | Severity::Empty => record,
        Severity::Undecided => {
            RunRecord { verdict: assessment.find(Kind::Undecided).cloned(), failures: Vec::new(), ..record }
        }
        Severity::Failure | Severity::Violation => {
            RunRecord { cause: assessment.cause().map(Finding::label), ..record }
        }
    }
}

/// Creates the record of a run of a campaign, whether that tests a mode or a replica type.
pub fn record_of_mode(
    case: &Case<'_>,
    seed: u64,
    run: &Result<AssessedRun, Assessment>,
    policy: Policy,
) -> RunRecord {
    let mut record = record_of_drawn(seed, run, policy);
    let assessed = RunRecord::new(seed, record.fingerprint, &record.assessment);
    record.failures = assessed.failures;
    record.cause = Cause::of(&record.assessment).as_ref().map(ToString::to_string);
    // Only a whole row, not each run, needs a successful operation.
    record.ending = Ending { is_cut_off: record.ending.is_cut_off, is_empty: false, ..assessed.ending };
    record.milestones.clear();

    let details = mode_run(case, seed, run);
    record.counts.extend(details.counts());
    record.mode_run = Some(Box::new(details));
    record
}

fn mode_run(case: &Case<'_>, seed: u64, run: &Result<AssessedRun, Assessment>) -> ModeRun {
    match run {
        Ok(AssessedRun { result, anomaly, level, observed, .. }) => {
            ModeRun::new(seed, case.name(), observed.faults, result.failures()).with_history(
                &result.run.history,
                result.run.fingerprint,
                result.verdict_kind(),
                *anomaly,
                *level,
            )
        }
        Err(panic) => {
            ModeRun::new(seed, case.name(), case.experiment.environment(seed).faults.len(), panic.findings())
        }
    }
}
