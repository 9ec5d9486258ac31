//! Configures and runs a campaign for a replica type.

use std::ops::{ControlFlow, Range};
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anachron_experiment::assess::{Assessor, Policy, Recording, Requirements, SeedSearch};
use anachron_experiment::campaign::{Case, Generator, Runner, scenarios, with_stated_checks};
use anachron_experiment::check::Limits;
use anachron_experiment::{Experiment, ExperimentError};
use anachron_scenario::{Against, Expectation, ExpectedVerdict, Variant};
use anachron_sim::{Control, Environment};
use anachron_strategies::Description;
use anachron_strategies::mode::Convergence;
use anachron_sweep::{ANSWERED, Tally, record_of_mode};
use anachron_trace::NoopObserver;

use super::{Configured, Declared, Failure, Findings, Mode, Model, Replica, Retries, Scenario, Strategy};

/// The number of seeds that are run unless [`Campaign::seeds`] is called.
const DEFAULT_SEEDS: u64 = 1_000;

/// The strategy's name in generated scenarios, until it is replaced by the name of the replica type.
const PLACEHOLDER: &str = "custom";

/// Creates a fault-injection campaign in which every node is an `R` with this configuration.
pub fn campaign<R>(config: R::Config) -> Campaign
where
    R: Replica + 'static,
    R::Config: Send + Sync,
{
    Campaign {
        replica: Box::new(Configured::<R>(config)),
        name: strategy_name(std::any::type_name::<R>()),
        seeds: None,
        time: None,
        generator: None,
        nodes: None,
        model: None,
        scenario: None,
        retries: true,
        convergence: true,
        mode: Mode::BASE,
        declared: Declared::new(),
        limits: Limits::default(),
    }
}

/// A test of a strategy with many seeds, created by [`campaign`].
///
/// By default, clients read and write a register that starts as [`Value::Null`](super::Value::Null), on clusters of five, three
/// and four nodes. The seed determines the partitions, message faults, crashes, pauses, disk faults, clock faults and operator
/// commands. Data that was synced is never lost.
///
/// A run passes if its history is linearizable, no replica panics or violates an invariant, and after healing, operations complete
/// and the replicas converge. Every failing seed and some passing ones are run twice to detect nondeterminism.
#[must_use = "a campaign does nothing until `assert` or `run` is called"]
pub struct Campaign {
    pub(super) replica: Box<dyn AnyReplica>,
    pub(super) name: String,
    seeds: Option<Range<u64>>,
    time: Option<Duration>,
    /// The generator, if the user chose one.
    pub(super) generator: Option<Generator>,
    nodes: Option<u16>,
    model: Option<Model>,
    scenario: Option<Scenario>,
    retries: bool,
    convergence: bool,
    mode: Mode,
    declared: Declared,
    pub(super) limits: Limits,
}

/// The reason why a campaign cannot start.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CampaignError {
    /// The range of seeds is empty.
    #[error("the seed range {0:?} is empty, so nothing would be tested")]
    NoSeeds(Range<u64>),
    /// The named setting was combined with [`Campaign::scenario`].
    #[error("`{0}` cannot be combined with `scenario`; set it in the scenario instead")]
    ConflictsWithScenario(&'static str),
    /// The scenario cannot be run.
    #[error(transparent)]
    InvalidScenario(#[from] ExperimentError),
}

impl Campaign {
    /// Sets the seeds. The default is 1,000 seeds, starting from 0 or from the seed of the given [`scenario`](Self::scenario).
    pub fn seeds(self, seeds: Range<u64>) -> Self {
        Self { seeds: Some(seeds), ..self }
    }

    /// Makes the campaign run seeds until `time` has passed. If [`seeds`](Self::seeds) is set, it also stops after the last seed.
    pub fn time(self, time: Duration) -> Self {
        Self { time: Some(time), ..self }
    }

    /// Sets the fault generator. The default is that of [`Generator`].
    pub fn generator(self, generator: Generator) -> Self {
        Self { generator: Some(generator), ..self }
    }

    /// Sets the number of nodes for every seed. Shrinking keeps that number.
    pub fn nodes(self, nodes: u16) -> Self {
        Self { nodes: Some(nodes), ..self }
    }

    /// Sets the data type that the replicas implement. The default is [`Model::Register`].
    pub fn model(self, model: Model) -> Self {
        Self { model: Some(model), ..self }
    }

    /// Uses the cluster, clients, faults and `checks` of `scenario` and its first variant instead of generated ones.
    ///
    /// The variant's strategy and expectations are ignored, so a shrunk scenario works as a regression test. If the scenario sets
    /// initial values, the replica's configuration must match them.
    pub fn scenario(self, scenario: Scenario) -> Self {
        let stated = match scenario.variants.first() {
            Some(variant) => with_stated_checks(None, &scenario, variant).into_owned(),
            None => scenario,
        };
        Self { scenario: Some(stated), ..self }
    }

    /// Stops clients from resending a request that timed out while faults are injected. Use this if the strategy does not
    /// deduplicate requests by their [`RequestId`](super::RequestId).
    pub fn without_retries(self) -> Self {
        Self { retries: false, ..self }
    }

    /// Allows the replicas' [`contents`](Replica::contents) to differ after healing, as they may in quorum protocols.
    pub fn without_convergence(self) -> Self {
        Self { convergence: false, ..self }
    }

    /// Takes the fault model and the liveness guarantee from a mode: its `crashes`, `clocks`, `goes_on`, `retries` and `at_rest`.
    pub fn mode(self, Mode { crashes, clocks, goes_on, retries, at_rest, .. }: Mode) -> Self {
        Self {
            mode: Mode { crashes, clocks, goes_on, ..Mode::BASE },
            retries: self.retries && retries == Retries::SameRequest,
            convergence: self.convergence && at_rest == Convergence::AllAgree,
            ..self
        }
    }

    /// Sets the liveness checks that the strategy must pass.
    pub fn declare(self, declared: Declared) -> Self {
        Self { declared, ..self }
    }

    /// Takes the mode, its costs and the promises from the description that the command line uses, in place of [`mode`](Self::mode) and
    /// [`declare`](Self::declare). The campaign's configuration must match the defaults of its options, which are not drawn.
    pub fn description(self, description: &'static Description) -> Self {
        let described @ Mode { write, read, asks, .. } = description.entry.campaign_modes()[0];
        let campaign = self.mode(described).declare(Declared::of_defaults(description));
        Self { mode: Mode { write, read, asks, ..campaign.mode }, ..campaign }
    }

    /// Sets the time limit for checking one history. The default is one minute.
    pub fn time_limit(self, limit: Duration) -> Self {
        Self { limits: Limits { time: Some(limit), ..self.limits }, ..self }
    }

    /// Runs every seed, using all cores, and returns the results without shrinking them or writing files.
    ///
    /// # Errors
    /// Fails if the range of seeds is empty or the settings are invalid.
    pub fn run(&self) -> Result<Findings, CampaignError> {
        let plan = self.plan(self.generator.unwrap_or_default())?;
        Ok(self.run_seeds(&plan, plan.seeds.clone(), false))
    }

    pub(super) fn plan(&self, generator: Generator) -> Result<Plan<'_>, CampaignError> {
        let first = self
            .scenario
            .as_ref()
            .and_then(|scenario| scenario.variants.first())
            .map_or(0, |variant| variant.seed);
        let count = if self.time.is_some() { u64::MAX } else { DEFAULT_SEEDS };
        let seeds = self.seeds.clone().unwrap_or(first..first.saturating_add(count));
        if seeds.is_empty() {
            return Err(CampaignError::NoSeeds(seeds));
        }
        let mode = self.tested_mode()?;
        let scenarios = self.scenarios(&mode)?.into_iter().map(|mut scenario| {
            let strategy = anachron_scenario::Strategy::named(&self.name);
            let variant = Variant::new(&self.name, strategy);
            let Variant { node_choices, operator, .. } =
                scenario.variants.first().unwrap_or(&variant).clone();
            scenario.variants = vec![Variant { node_choices, operator, ..variant }];
            scenario
        });
        // A scenario supplied by the user must run unchanged, and only the classic generator leaves it unchanged.
        let generator = if self.scenario.is_some() { Generator::Classic } else { generator };
        let prepare = |scenario: &Scenario, variant: &Variant| self.prepare(scenario, variant);
        Ok(Plan { seeds, runner: Runner::with_scenarios(&mode, generator, scenarios.collect(), prepare)? })
    }

    /// Returns the mode without the retries and the convergence that any setting has disclaimed.
    fn tested_mode(&self) -> Result<Mode, CampaignError> {
        let retries = if self.retries { Retries::SameRequest } else { Retries::GiveUp };
        let at_rest = if self.convergence { Convergence::AllAgree } else { Convergence::MayDiffer };
        let mode = Mode { name: PLACEHOLDER, retries, at_rest, ..self.mode };
        let first = self.scenarios(&mode)?.swap_remove(0);
        Ok(first.variants.first().map_or(mode, |variant| self.declared.narrow(mode, &first, variant)))
    }

    fn scenarios(&self, mode: &Mode) -> Result<Vec<Scenario>, CampaignError> {
        if let Some(scenario) = &self.scenario {
            let settings = [
                ("nodes", self.nodes.is_some()),
                ("model", self.model.is_some()),
                ("without_retries", !self.retries),
                ("generator", self.generator.is_some()),
            ];
            return match settings.into_iter().find(|(_, is_set)| *is_set) {
                Some((name, _)) => Err(CampaignError::ConflictsWithScenario(name)),
                None => Ok(vec![scenario.clone()]),
            };
        }
        let mut scenarios = scenarios(mode, self.model.unwrap_or(Model::Register), self.nodes)?;
        for scenario in &mut scenarios {
            scenario.id = scenario.id.replace(PLACEHOLDER, &self.name);
            scenario.title = scenario.title.replace(PLACEHOLDER, &self.name);
        }
        Ok(scenarios)
    }

    /// Prepares a scenario, or a smaller version of it, to run with this campaign's replica and criteria.
    pub(super) fn prepare(
        &self,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Result<Experiment, ExperimentError> {
        // The configuration may depend on the size of the cluster, for example through a quorum size.
        let required =
            self.scenario.as_ref().map(|given| given.cluster.nodes.len()).or(self.nodes.map(usize::from));
        if let Some(nodes) = required.filter(|&nodes| nodes != scenario.cluster.nodes.len()) {
            return Err(ExperimentError::World(
                format!("the strategy is configured for {nodes} nodes").into(),
            ));
        }
        // No strategy stays available under every fault, so liveness is checked only after healing, or if
        // there are no faults.
        let may_stall =
            scenario.recovery.heal || !scenario.faults.is_empty() || scenario.fault_plan.has_recurring();
        let catches_up = self.declared.promises(scenario, variant).is_none_or(|promises| promises.catches_up);
        let expect = Expectation {
            converges: (self.convergence && catches_up).then_some(true),
            stalls: may_stall.then_some(true),
            ..Expectation::new(ExpectedVerdict::Linearizable)
        };
        Experiment::with_strategy(
            self.declared.attach(self.replica.strategy()),
            scenario,
            &Variant { expect, ..variant.clone() },
        )
    }

    pub(super) fn requirements(&self, plan: &Plan<'_>, case: &Case<'_>) -> Requirements {
        // A generated scenario keeps its probes when it is saved, unless it was shrunk to a safety violation.
        let mut requirements = Requirements { serves_every_client: true, ..plan.runner.requirements(case) };
        requirements.has_probes &=
            self.scenario.as_ref().is_none_or(|given| given.checked_against() != Against::Expect);
        requirements
    }

    pub(super) fn run_seeds(&self, plan: &Plan<'_>, seeds: Range<u64>, stop_at_failure: bool) -> Findings {
        let (interrupted, first, limits) = (&AtomicBool::new(false), seeds.start, self.limits.per_thread());
        let run = |_, seed| {
            let case = plan.runner.case(seed);
            let assessor = Assessor {
                requirements: Some(self.requirements(plan, &case)),
                recording: Recording::States,
                determinism_index: Some(seed - first),
                ..Assessor::new(&case.experiment, limits, interrupted)
            };
            Some(record_of_mode(&case, seed, &assessor.try_run(&case.experiment, seed), Policy::CAMPAIGN))
        };
        let mut tally = Tally::default();
        let mut failures = Vec::new();
        let search =
            SeedSearch { seeds, rows: 1, time: self.time, threads: self.limits.threads, interrupted };
        search.run(&run, &mut |entries| {
            let entry = &entries[0];
            tally.add_totals(entry);
            failures.extend(Failure::of_entry(entry));
            if stop_at_failure && !failures.is_empty() {
                ControlFlow::Break(())
            } else {
                ControlFlow::Continue(())
            }
        });

        Findings {
            runs: tally.summary.seeds,
            successful_operations: tally.count(ANSWERED),
            failures,
            coverage: tally.coverage,
            excused: tally.excused,
            untested_models: plan.runner.untested_models(),
        }
    }
}

/// A validated campaign.
pub(super) struct Plan<'a> {
    pub(super) seeds: Range<u64>,
    pub(super) runner: Runner<'a>,
}

/// A [`Replica`] implementation and its configuration, with the type erased.
pub(super) trait AnyReplica: Send + Sync {
    fn strategy(&self) -> Box<dyn Strategy>;

    /// Simulates `environment` without intercepting panics, so that the panic hook sees them.
    fn simulate_unguarded(&self, environment: &Environment);
}

impl<R> AnyReplica for Configured<R>
where
    R: Replica + 'static,
    R::Config: Send + Sync,
{
    fn strategy(&self) -> Box<dyn Strategy> {
        Box::new(Self(self.0.clone()))
    }

    fn simulate_unguarded(&self, environment: &Environment) {
        anachron_sim::simulate::<R>(environment, &self.0, &mut NoopObserver, Control::default());
    }
}

/// Converts a type's name to a strategy name that is valid in scenario files and differs from the built-in ones.
fn strategy_name(type_name: &str) -> String {
    let path = type_name.split('<').next().unwrap_or_default();
    let mut name = String::new();
    for character in path.rsplit("::").next().unwrap_or_default().chars().filter(char::is_ascii_alphanumeric)
    {
        if character.is_ascii_uppercase() && !name.is_empty() {
            name.push('-');
        }
        name.push(character.to_ascii_lowercase());
    }
    if anachron_strategies::is_built_in(&name) {
        format!("{PLACEHOLDER}-{name}")
    } else if name.is_empty() {
        PLACEHOLDER.to_owned()
    } else {
        name
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strategies_are_named_after_their_type() {
        assert_eq!(strategy_name("app::PrimaryBackup<app::Disk>"), "primary-backup");
        assert_eq!(strategy_name("app::Raft"), "custom-raft");
    }
}
