//! Runs a row whose seeds draw whatever the user has not named.

use std::sync::OnceLock;
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_experiment::assess::{Assessor, Finding, Kind, Recording, Severity};
use anachron_experiment::campaign::{NamedSubjects, Runner};
use anachron_experiment::strategy::{StrategyEntry, inactive_names};
use anachron_scenario::Check;
use anachron_trace::Fingerprint;

use super::fixed::FixedRow;
use super::rows::RunSettings;
use super::tally::{BROKEN_GUARANTEE, Entry};
use super::{Error, Row};
use crate::scenarios::{self, undrawable};

/// The number of seeds that are drawn in search of a scenario in which an injected bug can act.
const SAMPLED_SEEDS: u64 = 300;

pub(super) struct ChaosRow {
    /// The user's own scenario.
    pub own: FixedRow,
    pub runner: Runner<'static>,
    strategy: &'static StrategyEntry,
    named: NamedSubjects,
    names_faults: bool,
    /// The reason why a seed could not run, which ends the sweep.
    error: OnceLock<scenarios::Error>,
}

impl ChaosRow {
    pub(super) fn new(own: FixedRow) -> Result<Self, Error> {
        let FixedRow { source, variant, experiment, .. } = &own;
        let runner = source.chaos_runner(variant)?;
        let strategy = source.strategies.iter().find(|entry| entry.name == variant.strategy.name);
        let strategy = strategy.expect("the runner has found the strategy");
        let names_faults =
            runner.case(0).scenario.checks().is_some_and(|checks| checks.require.contains(&Check::FaultsAct));
        let named = NamedSubjects::new(experiment, names_faults, &|bug| {
            let mut cases = (0..SAMPLED_SEEDS).map(|seed| runner.case(seed));
            cases.any(|case| inactive_names(&case.scenario, case.variant()).iter().all(|name| name != bug))
        });
        Ok(Self { own, runner, strategy, named, names_faults, error: OnceLock::new() })
    }

    /// Runs and checks a seed. The verdict is about linearizability, and the cause about the configuration's own guarantees.
    pub(super) fn run(&self, seed: u64, settings: RunSettings<'_>) -> Option<Entry> {
        let case = self
            .runner
            .generated_case(seed)
            .map_err(|error| self.error.get_or_init(|| undrawable(seed, &error)))
            .ok()?;
        let assessor = Assessor {
            requirements: Some(self.runner.requirements(&case)),
            recording: if self.names_faults { Recording::AccountAndStates } else { Recording::States },
            determinism_index: settings.determinism_index(self.strategy, seed),
            ..Assessor::new(&case.experiment, settings.limits, settings.interrupted)
        };
        let run = assessor.run_to_end(&case.experiment, seed)?;
        let mut entry = Entry::of_run(&run, settings.policy);

        // Replicas that differ, or recover late, matter only if the configuration promises otherwise.
        let (assessment, outcome) = (&run.assessment, &mut entry.outcome);
        outcome.converged = outcome.converged.map(|_| assessment.find(Kind::Divergence).is_none());
        outcome.progressed = outcome.progressed.map(|_| assessment.find(Kind::Liveness).is_none());
        if assessment.severity() == Severity::Undecided {
            outcome.decision = VerdictKind::Undecided;
            outcome.troubles.clear();
        }
        if assessment.has_failed() {
            entry.cause = assessment.cause().map(Finding::label);
        }

        entry.coverage = run.observed.states;
        self.named.add_to(&mut entry.coverage, &run.observed.account);
        entry.counts =
            entry.coverage.states().chain([(BROKEN_GUARANTEE, entry.cause.is_some().into())]).collect();
        Some(entry)
    }

    /// Returns the command that replays the row's first broken guarantee, or else its `example`. Fails if a seed could not run.
    pub(super) fn replay_command(
        &mut self,
        row: Row<'_>,
        example: Option<(u64, Fingerprint)>,
    ) -> Result<Option<String>, Error> {
        if let Some(error) = self.error.take() {
            return Err(error.into());
        }
        let broken = row.causes().first().map(|&(.., seed)| {
            (
                seed,
                self.runner.case(seed).experiment.run_unobserved(seed, &AtomicBool::new(false)).fingerprint,
            )
        });
        let FixedRow { source, variant, .. } = &self.own;
        Ok(broken
            .or(example)
            .map(|(seed, fingerprint)| source.chaos_replay_command(variant, seed, fingerprint)))
    }
}
