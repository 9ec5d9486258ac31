//! Runs a row whose seeds each draw a scenario: all of it for a mode, or else whatever the user has not named.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_analysis::Replayer;
use anachron_checker::VerdictKind;
use anachron_experiment::assess::{Assessor, Recording};
use anachron_experiment::campaign::{Case, NamedSubjects, Runner};
use anachron_experiment::shrink::{Settings, ShrinkError, Size, declare_results};
use anachron_loader as scenarios;
use anachron_loader::{chaos_runner, undrawable, without_operator_of_flags};
use anachron_scenario::Check;
use anachron_strategies::{Mode, StrategyEntry};
use anachron_trace::Fingerprint;

use super::fixed::FixedRow;
use super::modes::{self, ModeSettings};
use super::rows::{RunSettings, SmallCase};
use super::simulated::{record_of_drawn, record_of_mode};
use super::{Error, Row, RunRecord};
use crate::context::StrategyMode;

/// The number of seeds that are drawn in search of a scenario in which an injected bug can act.
const SAMPLED_SEEDS: u64 = 300;

pub struct DrawnRow {
    pub runner: Runner<'static>,
    pub strategy: &'static StrategyEntry,
    origin: Origin,
    /// The reason why a seed could not run, which ends the sweep.
    error: OnceLock<scenarios::Error>,
}

/// What the seeds of a row start from.
enum Origin {
    Mode(&'static Mode),
    Scenario { own: Box<FixedRow>, named: NamedSubjects, names_faults: bool },
}

impl DrawnRow {
    pub(super) fn of_mode((strategy, mode): StrategyMode, settings: ModeSettings<'_>) -> Result<Self, Error> {
        let runner = Runner::new(strategy, mode, settings.bug, settings.generator)
            .map_err(|error| Error::UnsupportedMode { mode: mode.name, reason: error.message() })?;
        Ok(Self { runner, strategy, origin: Origin::Mode(mode), error: OnceLock::new() })
    }

    pub(super) fn of_scenario(own: FixedRow) -> Result<Self, Error> {
        // The seed draws the operator's commands.
        let source = without_operator_of_flags(&own.source);
        let variant = source.variant(Some(&own.variant.name))?;
        let experiment = source.experiment(variant)?;
        let runner = chaos_runner(&source, variant)?;
        let strategy = source.strategies.iter().find(|entry| entry.name == variant.strategy.name);
        let strategy = strategy.expect("the runner has found the strategy");
        let names_faults = runner
            .case(0)
            .scenario
            .option_checks()
            .is_some_and(|checks| checks.require.contains(&Check::FaultsAct));
        let named = experiment.named_subjects(names_faults, &|bug| {
            let mut cases = (0..SAMPLED_SEEDS).map(|seed| runner.case(seed));
            let declared = experiment.strategy.declared();
            cases.any(|case| {
                declared.inactive_names(&case.scenario, case.variant()).iter().all(|name| name != bug)
            })
        });
        let origin = Origin::Scenario { own: Box::new(own), named, names_faults };
        Ok(Self { runner, strategy, origin, error: OnceLock::new() })
    }

    /// Returns the mode of a row of a campaign of modes.
    pub fn mode(&self) -> &'static Mode {
        let Origin::Mode(mode) = self.origin else { panic!("the sweep is not one of modes") };
        mode
    }

    /// Returns the user's own scenario, if there is one.
    pub(super) fn own(&self) -> Option<&FixedRow> {
        if let Origin::Scenario { own, .. } = &self.origin { Some(own) } else { None }
    }

    /// Runs and checks a seed. The verdict is about linearizability, and the cause about the configuration's own guarantees.
    pub(super) fn run(&self, seed: u64, settings: RunSettings<'_>) -> Option<RunRecord> {
        let case = self.draw(seed)?;
        let names_faults = matches!(self.origin, Origin::Scenario { names_faults: true, .. });
        let assessor = Assessor {
            recording: if names_faults { Recording::AccountAndStates } else { Recording::States },
            determinism_index: settings.determinism_index(self.strategy, seed),
            ..Assessor::new(&case.experiment, settings.limits, settings.interrupted)
        };
        let run = assessor.try_run(&case.experiment, seed);
        if settings.interrupted.load(Ordering::Relaxed) {
            return None;
        }

        let Origin::Scenario { own, named, .. } = &self.origin else {
            let mut entry = record_of_mode(&case, seed, &run, settings.policy);
            modes::add_gaps(&mut entry, &self.runner, &case);
            return Some(with_scenario(entry, &case, self.own().is_some()));
        };
        let mut entry = record_of_drawn(seed, &run, settings.policy);
        if let Ok(run) = run {
            named.add_to(&mut entry.coverage, &run.observed.account);
            entry.counts.extend(entry.coverage.states());

            let RunSettings { limits, interrupted, .. } = settings;
            let (scenario, variant, experiment) = (&case.scenario, case.variant(), &case.experiment);
            let replayer = Replayer { scenario, variant, experiment, limits, interrupted };
            own.census.measure(&replayer, &run.result, &mut entry.metrics);
        }
        (!settings.interrupted.load(Ordering::Relaxed))
            .then(|| with_scenario(entry, &case, self.own().is_some()))
    }

    /// A mode falls back to a classic scenario, which would ignore what a user has named.
    fn draw(&self, seed: u64) -> Option<Case<'_>> {
        if let Origin::Mode(_) = self.origin {
            return Some(self.runner.case(seed));
        }
        self.runner
            .generated_case(seed)
            .map_err(|error| self.error.get_or_init(|| undrawable(seed, error.diagnostic())))
            .ok()
    }

    /// Shrinks the run of a seed, calling `progress` with the best size so far.
    pub(super) fn shrink(
        &self,
        seed: u64,
        settings: Settings,
        interrupted: &AtomicBool,
        progress: &(dyn Fn(Size) + Sync),
    ) -> Result<SmallCase, ShrinkError> {
        let case = self.runner.case(seed);
        let mut shrunk = self.runner.shrink(&case, settings, interrupted, &|_, size| progress(size))?;
        declare_results(&[*self.strategy], &mut shrunk.scenario, settings.limits);
        Ok(SmallCase { file_name: file_name(&case, seed), shrunk })
    }

    /// Returns the command that replays the first broken guarantee of a scenario's row, or else its `example` or its first
    /// observation. Fails if a seed could not run.
    pub(super) fn replay_command(
        &mut self,
        row: Row<'_>,
        example: Option<(u64, Fingerprint)>,
    ) -> Result<Option<String>, Error> {
        if let Some(error) = self.error.take() {
            return Err(error.into());
        }
        let Some(FixedRow { source, variant, .. }) = self.own() else { return Ok(None) };
        let first_broken = row.causes().first().map(|&(.., seed)| seed);
        let broken =
            first_broken.or(row.coverage().observed_seed().filter(|_| example.is_none())).map(|seed| {
                let case = self.runner.case(seed);
                (seed, case.experiment.run_unobserved(seed, &AtomicBool::new(false)).fingerprint)
            });
        Ok(broken
            .or(example)
            .map(|(seed, fingerprint)| source.chaos_replay_command(variant, seed, fingerprint)))
    }
}

/// Adds its scenario to the record of a run that fails its search. Any violation fails a sweep, whose row has its `own` scenario.
fn with_scenario(mut entry: RunRecord, case: &Case<'_>, has_own: bool) -> RunRecord {
    if entry.cause.is_some() || has_own && entry.verdict_kind() == VerdictKind::NotLinearizable {
        let mut scenario = case.scenario.clone();
        scenario.variants[0].seed = entry.seed;
        entry.scenario = Some(Box::new(scenario));
    }
    entry
}

/// Returns a name that has the case's ID, its seed and its injected bugs.
fn file_name(case: &Case<'_>, seed: u64) -> String {
    let seed = format!("-{seed}");
    let id = &case.scenario.id;
    let bugs = case.variant().strategy.weakenings.iter();
    let stem = format!("{}{seed}", id.strip_suffix(&seed).unwrap_or(id));
    bugs.fold(stem, |stem, bug| format!("{stem}-{bug}")) + ".json"
}
