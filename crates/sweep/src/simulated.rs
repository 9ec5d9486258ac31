//! Reduces a simulated run to the entry that a sweep keeps of it.

use anachron_experiment::assess::AssessedRun;
use anachron_experiment::campaign::Case;
use anachron_findings::records::ModeRun;
use anachron_findings::{Assessment, Cause, Finding, Kind, Policy, Severity};
use anachron_sweep_output::entry::{Ending, Entry};
use anachron_sweep_output::tally::{BROKEN_GUARANTEE, EMPTY_RUN, FALSE_STATEMENT, STEP_LIMIT};
use anachron_trace::Fingerprint;

/// Creates the entry of a scenario's run, whose verdict is about linearizability unless `is_about_guarantee`.
pub(super) fn entry_of_run(run: &AssessedRun, policy: Policy, is_about_guarantee: bool) -> Entry {
    let result = &run.result;
    let mut entry = Entry::new(result.seed, result.run.fingerprint, &run.result.assessment);
    if !is_about_guarantee {
        entry.verdict = result.verdict_finding(run.anomaly);
        entry.counterexample_size = entry.verdict.as_ref().map_or(0, |verdict| verdict.operations.len());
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
    Entry {
        failures: result.failures().to_vec(),
        ending,
        severity: run.severity(policy),
        cause: None,
        counts: has_false_statement.then_some((FALSE_STATEMENT, 1)).into_iter().collect(),
        milestones: reached.map(|(name, _)| name.to_owned()).collect(),
        ..entry
    }
}

/// Creates the entry of a drawn scenario's run, or of the panic that has aborted it.
pub(super) fn entry_of_drawn(seed: u64, run: &Result<AssessedRun, Assessment>, policy: Policy) -> Entry {
    let mut entry = match run {
        Ok(run) => entry_of_drawn_run(run, policy),
        Err(panic) => Entry::new(seed, Fingerprint(0), panic),
    };
    entry.counts.push((BROKEN_GUARANTEE, entry.cause.is_some().into()));
    entry
}

fn entry_of_drawn_run(run: &AssessedRun, policy: Policy) -> Entry {
    let assessment = &run.result.assessment;
    let entry = entry_of_run(run, policy, false);

    // Replicas that differ, or recover late, are counted only if the configuration promises otherwise.
    let ending = Ending {
        has_converged: entry.ending.has_converged.map(|_| assessment.find(Kind::Divergence).is_none()),
        has_progressed: entry.ending.has_progressed.map(|_| assessment.find(Kind::Liveness).is_none()),
        ..entry.ending
    };
    let entry = Entry { ending, coverage: run.observed.states.clone(), ..entry };

    // The result under the configuration's own guarantees selects the group in which the run is counted.
    match assessment.severity() {
        Severity::Pass | Severity::Empty => entry,
        Severity::Undecided => {
            Entry { verdict: assessment.find(Kind::Undecided).cloned(), failures: Vec::new(), ..entry }
        }
        Severity::Failure | Severity::Violation => {
            Entry { cause: assessment.cause().map(Finding::label), ..entry }
        }
    }
}

/// Creates the entry of a run of a campaign, whether that tests a mode or a replica type.
pub fn entry_of_mode(
    case: &Case<'_>,
    seed: u64,
    run: &Result<AssessedRun, Assessment>,
    policy: Policy,
) -> Entry {
    let mut entry = entry_of_drawn(seed, run, policy);
    let assessed = Entry::new(seed, entry.fingerprint, &entry.assessment);
    entry.failures = assessed.failures;
    entry.cause = Cause::of(&entry.assessment).as_ref().map(ToString::to_string);
    // Only a whole row, not each run, needs a successful operation.
    entry.ending = Ending { is_cut_off: entry.ending.is_cut_off, is_empty: false, ..assessed.ending };
    entry.milestones.clear();

    let record = mode_run(case, seed, run);
    entry.counts.extend(record.counts());
    entry.mode_run = Some(Box::new(record));
    entry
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
