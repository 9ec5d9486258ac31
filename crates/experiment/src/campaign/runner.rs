//! Runs, checks and shrinks the seeds of a campaign.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::AtomicBool;

use anachron_scenario::{Check, Model, Scenario, Variant};
use anachron_strategies::obligations::may_lose_synced_data;
use anachron_strategies::{Declared, Mode, StrategyEntry, configure};

use super::chaos::{Chaos, Drawn, Given, find_excess};
use super::generator::{Cache, SwarmScenarios};
use super::program::{self, CLOCK_SPEED};
use super::trial::{ProgramTrial, Trial};
use super::{CampaignScenario, ClusterConfig, Generator, cluster_configs, scenario, scenario_index};
use crate::assess::{AssessedRun, Assessment, Assessor, Recording, Requirements};
use crate::check::Limits;
use crate::requirements::agenda::agenda_of_run;
use crate::shrink::{Settings, ShrinkError, Shrinker, Shrunk, Size, without_bug};
use crate::{Experiment, ExperimentError};

type Prepare<'a> = Box<dyn Fn(&Scenario, &Variant) -> Result<Experiment, ExperimentError> + Send + Sync + 'a>;

/// A mode and a generator, ready to run any seed.
///
/// ```
/// use std::sync::atomic::AtomicBool;
/// use anachron_experiment::campaign::{Cause, Generator, Runner, find};
/// use anachron_experiment::check::Limits;
///
/// let (entry, mode) = find("abd").unwrap();
/// let runner = Runner::new(entry, mode, Some("abd-writer-skips-query"), Generator::Swarm)?;
/// let run = |seed| runner.assess(&runner.case(seed), Limits::default(), &AtomicBool::new(false)).unwrap();
/// assert!((0..10).any(|seed| Cause::of(&run(seed).result.assessment).is_some()));
/// # Ok::<(), anachron_experiment::ExperimentError>(())
/// ```
pub struct Runner<'a> {
    mode: Mode,
    generator: Generator,
    /// The classic scenarios, from which the swarm scenarios are derived.
    templates: Vec<CampaignScenario>,
    prepare: Prepare<'a>,
    cache: Cache,
    /// What the user has fixed in a chaos run.
    given: Option<Given>,
    /// The warnings that the user's scenario accepts, each with the reason.
    accepted: BTreeMap<String, String>,
}

/// The scenario of one seed, prepared to run.
pub struct Case<'r> {
    pub(crate) seed: u64,
    prepared: Prepared<'r>,
}

enum Prepared<'r> {
    Shared(&'r CampaignScenario),
    Generated(Box<CampaignScenario>),
}

impl Deref for Case<'_> {
    type Target = CampaignScenario;

    fn deref(&self) -> &CampaignScenario {
        match &self.prepared {
            Prepared::Shared(prepared) => prepared,
            Prepared::Generated(prepared) => prepared,
        }
    }
}

impl Case<'_> {
    /// Returns the name under which `anachron run` finds the scenario, including any injected bug.
    pub fn name(&self) -> String {
        let bugs = self.variant().strategy.weakenings.iter();
        bugs.fold(self.scenario.id.clone(), |name, bug| format!("{name}+{bug}"))
    }
}

impl<'a> Runner<'a> {
    /// Creates the runner for a mode of a built-in or custom strategy, optionally with an injected bug.
    ///
    /// # Errors
    /// Fails if the strategy rejects the mode's options, the bug or the campaign's clusters.
    pub fn new(
        entry: &StrategyEntry,
        mode: &Mode,
        bug: Option<&str>,
        generator: Generator,
    ) -> Result<Self, ExperimentError> {
        let table = [*entry];
        let mut scenarios = templates(entry, mode, bug, generator, None)?;
        let (first, variant) = (&scenarios[0], &scenarios[0].variants[0]);
        let narrowed = declared_by(&table, first, variant).narrow(*mode, first, variant);
        if (narrowed.retries, narrowed.at_rest) != (mode.retries, mode.at_rest) {
            scenarios = templates(entry, &narrowed, bug, generator, None)?;
        }
        Self::with_scenarios(&narrowed, generator, scenarios, move |scenario, variant| {
            Experiment::with_strategies(&table, scenario, variant)
        })
    }

    /// Creates a runner from the result of [`scenarios`](super::scenarios). `prepare` builds the experiment for
    /// each scenario.
    ///
    /// The classic generator also accepts any other scenarios, and cycles through them.
    ///
    /// # Errors
    /// Fails if `prepare` rejects a scenario.
    pub fn with_scenarios(
        mode: &Mode,
        generator: Generator,
        scenarios: Vec<Scenario>,
        prepare: impl Fn(&Scenario, &Variant) -> Result<Experiment, ExperimentError> + Send + Sync + 'a,
    ) -> Result<Self, ExperimentError> {
        let template = |scenario: Scenario| {
            let mut experiment = prepare(&scenario, &scenario.variants[0])?;
            experiment.hold_to(mode, &scenario);
            experiment.review.agenda = agenda_of_run(experiment.strategy.declared(), &scenario, false);
            Ok(CampaignScenario { scenario, experiment })
        };
        let templates = scenarios.into_iter().map(template).collect::<Result<_, ExperimentError>>()?;
        Ok(Self {
            mode: *mode,
            generator,
            templates,
            prepare: Box::new(prepare),
            cache: Cache::default(),
            given: None,
            accepted: BTreeMap::new(),
        })
    }

    /// Creates a chaos runner that keeps the `named` fields of a variant. Their paths omit the selectors of variants and clients.
    ///
    /// # Errors
    /// Fails if the strategy rejects the campaign's clusters.
    pub fn around(
        entry: &StrategyEntry,
        scenario: &Scenario,
        variant: &Variant,
        named: Vec<String>,
    ) -> Result<Self, ExperimentError> {
        let generator = Generator::Chaos;
        let table = [*entry];
        let given = Given::new(entry, declared_by(&table, scenario, variant), scenario, variant, named);
        let templates =
            templates(entry, &given.mode, None, generator, given.size().map(scenario::cluster_of))?;
        let runner = Self::with_scenarios(&given.mode, generator, templates, move |scenario, variant| {
            Experiment::with_strategies(&table, scenario, variant)
        })?;
        Ok(Self { given: Some(given), accepted: scenario.allow_idle.clone(), ..runner })
    }

    /// Returns the scenario in which `seed` runs.
    pub fn case(&self, seed: u64) -> Case<'_> {
        let classic = &self.templates[scenario_index(seed, self.templates.len())];
        let classic = Case { seed, prepared: Prepared::Shared(classic) };
        if self.generator == Generator::Classic {
            return classic;
        }
        // A custom strategy may reject the generated scenario, for example because of a short timeout. In that
        // case, fall back to the classic one.
        self.generated_case(seed).unwrap_or(classic)
    }

    /// Like [`case`](Self::case), without falling back to a classic scenario.
    ///
    /// # Errors
    /// Fails if the strategy rejects the generated scenario.
    pub fn generated_case(&self, seed: u64) -> Result<Case<'_>, ExperimentError> {
        let first = &self.templates[0];
        let prepare_without_bugs = &|| (self.prepare)(&first.scenario, &without_bug(first.variant())).ok();
        let declared = first.experiment.strategy.declared();
        let (declared, trial) = if declared.is_program {
            (declared, self.program_trial().at_speed(self.clock_speed()))
        } else if self.generator.is_chaos() {
            (declared, *self.cache.trial.get_or_init(|| self.run_trial()))
        } else {
            (Declared::of_name(&first.variant().strategy.name), Trial::ASSUMED)
        };
        let scenarios = SwarmScenarios {
            mode: &self.mode,
            templates: &self.templates,
            prepare_without_bugs,
            cache: &self.cache,
            declared,
            trial,
        };
        if !self.generator.is_chaos() {
            let mut scenario = scenarios.generate(self.generator, seed, &*self.prepare);
            if let Some(trial) = trial.program {
                self.fit_program(&mut scenario, trial, &|_| false);
                self.cache.notes.get_or_init(|| trial.notes().into());
            }
            return self.prepare_case(scenario, seed);
        }

        let chaos = Chaos {
            full: &scenarios,
            support: scenarios.support(&*self.prepare),
            given: self.given.as_ref(),
            prepare: &*self.prepare,
        };
        let Drawn { mut scenario, states } = chaos.generate(seed);
        for (name, reason) in &self.accepted {
            scenario.allow_idle.insert(name.to_owned(), reason.to_owned());
        }
        if let Some(trial) = trial.program {
            self.fit_program(&mut scenario, trial, &|field| chaos.names(field));
        }

        let mut checks = scenario.option_checks().cloned().expect("a drawn scenario has checks");
        // A user's own faults may replace those that ruled this check out.
        if self.given.is_some()
            && !checks.require.contains(&Check::Promises)
            && !may_lose_synced_data(&scenario)
        {
            checks.require.push(Check::Promises);
        }
        if chaos.has_named_faults() {
            let experiment = (self.prepare)(&scenario, &scenario.variants[0])?;
            checks.outside_fault_model = find_excess(&self.mode, &experiment, seed, trial.is_persistent);
        }
        scenario.checks = Some(checks);

        self.cache.notes.get_or_init(|| {
            let restrictions = trial.program.filter(|_| !chaos.has_named_faults()).map(ProgramTrial::notes);
            restrictions.into_iter().flatten().chain(chaos.notes()).collect()
        });
        let mut case = self.prepare_case(scenario, seed)?;
        if let Prepared::Generated(generated) = &mut case.prepared {
            generated.experiment.review.states = states;
        }
        Ok(case)
    }

    /// Returns the scenario with the user's options and cluster, if those are not drawn.
    fn trial_scenario(&self) -> &Scenario {
        let own = self.given.as_ref().and_then(Given::own_cluster);
        // The second template, if there is one, is the smallest.
        own.unwrap_or(&self.templates[1 % self.templates.len()].scenario)
    }

    fn run_trial(&self) -> Trial {
        Trial::run(&self.mode, self.trial_scenario(), &*self.prepare)
    }

    /// Returns the results that the mode's options carry. If there are none, or the user's variant changes the program's
    /// arguments, this runs the trial.
    fn program_trial(&self) -> ProgramTrial {
        *self.cache.program_trial.get_or_init(|| {
            let variant = &self.trial_scenario().variants[0];
            let option = self.templates[0].variant().strategy.options.get(ProgramTrial::OPTION);
            match option.and_then(|option| option.as_str()?.parse().ok()) {
                Some(known) if program::arguments(variant).is_empty() => known,
                _ => ProgramTrial::run(variant, 3, &*self.prepare, &AtomicBool::new(false), &|_| {}),
            }
        })
    }

    fn clock_speed(&self) -> u64 {
        let option = self.trial_scenario().variants[0].strategy.options.get(CLOCK_SPEED);
        option.and_then(serde_json::Value::as_u64).unwrap_or(1).max(1)
    }

    /// Restricts a program's scenario, and records in it what its times are based on.
    fn fit_program(&self, scenario: &mut Scenario, trial: ProgramTrial, is_named: &dyn Fn(&str) -> bool) {
        trial.restrict(scenario, is_named);
        let options = &mut scenario.variants[0].strategy.options;
        options.insert(ProgramTrial::OPTION.to_owned(), self.program_trial().to_string().into());
        match self.clock_speed() {
            1 => options.remove(CLOCK_SPEED),
            speed => options.insert(CLOCK_SPEED.to_owned(), speed.into()),
        };
    }

    fn prepare_case(&self, scenario: Scenario, seed: u64) -> Result<Case<'_>, ExperimentError> {
        let mut experiment = (self.prepare)(&scenario, &scenario.variants[0])?;
        experiment.hold_to(&self.mode, &scenario);
        experiment.review.notes = self.cache.notes.get().cloned().unwrap_or_default();
        experiment.review.agenda =
            agenda_of_run(experiment.strategy.declared(), &scenario, self.generator.is_chaos());
        Ok(Case { seed, prepared: Prepared::Generated(Box::new(CampaignScenario { scenario, experiment })) })
    }

    /// Returns the same case without its injected bug, or `None` if the strategy rejects the resulting scenario.
    pub(crate) fn without_bug(&self, case: &Case<'_>) -> Option<Case<'_>> {
        let scenario = Scenario { variants: vec![without_bug(case.variant())], ..case.scenario.clone() };
        self.prepare_case(scenario, case.seed).ok()
    }

    /// Runs a case and checks the mode's guarantees.
    ///
    /// Except with the classic generator, a liveness or convergence failure of a run that may merely be slow to recover counts
    /// only if it recurs in a second run that has longer.
    ///
    /// # Errors
    /// See [`Assessor::try_run`].
    pub fn assess(
        &self,
        case: &Case<'_>,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> Result<AssessedRun, Assessment> {
        let assessor =
            Assessor { recording: Recording::States, ..Assessor::new(&case.experiment, limits, interrupted) };
        assessor.try_run(&case.experiment, case.seed)
    }

    /// Returns what the campaign requires of a case.
    pub fn requirements(&self, case: &Case<'_>) -> Requirements {
        case.experiment.requirements.unwrap_or_else(|| Requirements::of_mode(&self.mode))
    }

    /// Returns whether a case is a classic scenario only because the strategy rejected the generated one.
    pub fn is_fallback(&self, case: &Case<'_>) -> bool {
        self.generator != Generator::Classic && matches!(case.prepared, Prepared::Shared(_))
    }

    /// Returns the models that the cases so far have left out, although the strategy accepts their operations, because its
    /// trial of them was not linearizable.
    pub fn untested_models(&self) -> Vec<Model> {
        self.cache.support.get().map(|support| support.untested.clone()).unwrap_or_default()
    }

    /// Shrinks a failing case to a small scenario that fails with the same cause.
    ///
    /// # Errors
    /// Fails if the case passes or is undecided.
    pub fn shrink(
        &self,
        case: &Case<'_>,
        settings: Settings,
        interrupted: &AtomicBool,
        observe: &(dyn Fn(u64, Size) + Sync),
    ) -> Result<Shrunk, ShrinkError> {
        let is_slow = case.experiment.strategy.declared().is_program;
        let shrinker = Shrinker { prepare: &self.prepare, is_slow, settings, interrupted, observe };
        shrinker.shrink_case(&case.scenario, case.variant(), case.seed, Some(self.requirements(case)))
    }
}

/// Returns the classic scenarios from which a generator derives its own, for one cluster or for all that suit the strategy.
fn templates(
    entry: &StrategyEntry,
    mode: &Mode,
    bug: Option<&str>,
    generator: Generator,
    cluster: Option<ClusterConfig>,
) -> Result<Vec<Scenario>, ExperimentError> {
    let has_learners = scenario::has_learners_option(entry);
    let clusters = match &cluster {
        Some(cluster) => std::slice::from_ref(cluster),
        None if generator.is_chaos() => scenario::accepted_clusters(entry, has_learners),
        None => cluster_configs(entry),
    };

    let files = clusters.iter().map(|&cluster| {
        if generator.is_chaos() {
            scenario::template_fields(entry, mode, cluster, bug, has_learners)
        } else {
            scenario::mode_scenario_fields(entry, mode, cluster, bug)
        }
    });
    files.map(|file| scenario::resolve_template(&file, mode)).collect()
}

fn declared_by(table: &[StrategyEntry], scenario: &Scenario, variant: &Variant) -> Declared {
    configure(table, scenario, &variant.strategy)
        .map_or_else(|_| Declared::of_name(&variant.strategy.name), |strategy| strategy.declared())
}

#[cfg(test)]
mod tests {
    use anachron_scenario::Checks;
    use anachron_vocabulary::VirtualTime;

    use super::*;
    use crate::campaign::Cause;

    /// In these runs, a delayed message or sync, a backlog of requests or an exponential backoff outlasts the faults by seconds.
    #[test]
    fn slow_recovery_is_not_a_failure() {
        for (text, faults_end_ns) in [
            (include_str!("../../tests/data/campaign/slow-recovery-raft.json"), 3_110_091_000),
            (include_str!("../../tests/data/campaign/slow-recovery-total-order.json"), 3_700_336_000),
            (include_str!("../../tests/data/campaign/lock-backlog.json"), 4_500_000_000),
            (include_str!("../../tests/data/campaign/snapshot-backoff.json"), 3_640_379_000),
        ] {
            let scenario = Scenario::parse(text).unwrap();
            let (entry, mode) = crate::campaign::find(&scenario.variants[0].name).unwrap();
            let runner = Runner::new(entry, mode, None, Generator::Swarm).unwrap();
            let cause = |faults_end| {
                let mut stated = scenario.clone();
                stated.checks =
                    Some(Checks::of_mode(mode.name, faults_end, vec![Check::Probes, Check::Promises]));
                let case = runner.prepare_case(stated, scenario.variants[0].seed).unwrap();
                Cause::of(
                    &runner
                        .assess(&case, Limits::default(), &AtomicBool::new(false))
                        .unwrap()
                        .result
                        .assessment,
                )
            };
            // In one Raft run, the only replica that lags is not a member. In the other, the snapshot is resent in time.
            let is_late = matches!(cause(None), Some(Cause::Liveness | Cause::Divergence));
            assert_eq!(is_late, entry.name != "raft", "{}", scenario.id);
            assert_eq!(cause(Some(VirtualTime(faults_end_ns))), None, "{}", scenario.id);
        }
    }
}
