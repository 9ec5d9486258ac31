//! Runs the rows of a sweep whose seeds draw their own scenarios.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::VerdictKind;
use anachron_experiment::Experiment;
use anachron_experiment::assess::{Finding, Kind, Severity};
use anachron_experiment::campaign::{Coverage, NamedSubjects, Runner};
use anachron_experiment::strategy::inactive_names;
use anachron_experiment::sweep::summarize;
use anachron_scenario::{Check, Variant};

use super::header::Header;
use super::tally::{BROKEN_GUARANTEE, Entry};
use super::{Error, Limits, Results};
use crate::scenarios::{self, Source, undrawable};

/// The number of seeds that are drawn in search of a scenario in which an injected bug can act.
const SAMPLED_SEEDS: u64 = 300;

pub(super) struct ChaosRow {
    named: NamedSubjects,
    names_faults: bool,
    source: Source,
    variant: Variant,
    runner: Runner<'static>,
    /// The reason why a seed could not run, which ends the sweep.
    error: OnceLock<scenarios::Error>,
}

/// Returns the rows of a chaos sweep, or none for any other sweep.
pub(super) fn rows(header: &Header, experiments: &[(Source, Experiment)]) -> Result<Vec<ChaosRow>, Error> {
    if header.chaos.is_none() {
        return Ok(Vec::new());
    }
    if !header.metrics.is_empty() || !header.custom_metrics.is_empty() {
        let message = "metrics and plots need the same environment for every seed\nhint: remove `--chaos`";
        return Err(Error::Syntax(message.to_owned()));
    }
    let rows = header.cases.iter().zip(experiments).map(|(case, (source, own))| {
        let variant = source.variant(Some(&case.variant))?.clone();
        let runner = source.chaos_runner(&variant)?;
        let names_faults =
            runner.case(0).scenario.checks().is_some_and(|checks| checks.require.contains(&Check::FaultsAct));
        let named = NamedSubjects::new(own, names_faults, &|bug| {
            let mut cases = (0..SAMPLED_SEEDS).map(|seed| runner.case(seed));
            cases.any(|case| inactive_names(&case.scenario, case.variant()).iter().all(|name| name != bug))
        });
        Ok(ChaosRow {
            named,
            names_faults,
            source: source.with_chaos_option(),
            variant,
            runner,
            error: OnceLock::new(),
        })
    });
    rows.collect()
}

impl ChaosRow {
    /// Runs and checks a seed. The verdict is about linearizability, and the cause about the configuration's own guarantees.
    pub(super) fn run(&self, seed: u64, limits: Limits, interrupted: &AtomicBool) -> Option<Entry> {
        let case = self
            .runner
            .generated_case(seed)
            .map_err(|error| self.error.get_or_init(|| undrawable(seed, &error)))
            .ok()?;
        let experiment = &case.experiment;
        let (result, mut coverage) =
            experiment.run_with_coverage(&experiment.environment(seed), limits, interrupted);
        let account = if self.names_faults {
            experiment.run_accounted(seed, limits, interrupted).1
        } else {
            Coverage::default()
        };
        self.named.add_to(&mut coverage, &account);
        let (checked, assessment) =
            experiment.assess(result, Some(self.runner.requirements(&case)), limits, interrupted);
        let mut outcome = summarize(&checked);
        // Replicas that differ, or recover late, matter only if the configuration promises otherwise.
        outcome.converged = outcome.converged.map(|_| assessment.find(Kind::Divergence).is_none());
        outcome.progressed = outcome.progressed.map(|_| assessment.find(Kind::Liveness).is_none());
        if assessment.severity() == Severity::Undecided {
            outcome.decision = VerdictKind::Undecided;
            outcome.troubles.clear();
        }
        let failure = if assessment.has_failed() { assessment.cause().map(Finding::label) } else { None };
        let counts = coverage.states().chain([(BROKEN_GUARANTEE, failure.is_some().into())]).collect();
        let entry = Entry {
            coverage,
            cause: failure,
            excused: assessment.excused(),
            counts,
            ..Entry::of_scenario(outcome)
        };
        (!interrupted.load(Ordering::Relaxed)).then_some(entry)
    }
}

/// Returns a replay command for each row that had a problem. A broken guarantee takes precedence over an expected anomaly.
pub(super) fn replay_commands(results: &Results, rows: Vec<ChaosRow>) -> Result<Vec<String>, Error> {
    let mut commands = Vec::new();
    for (row, ChaosRow { source, variant, runner, error, .. }) in results.rows().zip(rows) {
        if let Some(error) = error.into_inner() {
            return Err(error.into());
        }
        let broken = row.causes().first().map(|&(.., seed)| {
            (seed, runner.case(seed).experiment.run_unobserved(seed, &AtomicBool::new(false)).fingerprint)
        });
        if let Some((seed, fingerprint)) = broken.or(row.tally().examples.into_iter().flatten().next()) {
            commands.push(source.replay_command(&variant, seed, fingerprint));
        }
    }
    Ok(commands)
}

impl Results {
    /// Returns the result of a chaos sweep if an anomaly that a weak strategy permits is not a failure.
    #[doc(hidden)]
    pub fn severity_of_guarantees(&self) -> Severity {
        let severities = self.rows().map(|row| {
            let summary = row.summary();
            if row.broken_guarantees() > Some(0) {
                Severity::Failure
            } else if summary.undecided > 0 {
                Severity::Undecided
            } else if summary.nothing_observed == summary.seeds {
                Severity::Empty
            } else {
                Severity::Pass
            }
        });
        severities.max().unwrap_or(Severity::Empty)
    }
}
