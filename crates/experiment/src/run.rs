//! A variant of a scenario that is ready to be simulated. `prepare` builds one, and `assess` checks its runs.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron_checker::explain::AnomalyKind;
use anachron_checker::{CheckOptions, Model};
use anachron_findings::coverage::{Checklist, Coverage, NamedSubjects};
use anachron_monitor::RunObserver;
use anachron_monitor::metrics::{MetricsCollector, TraceMetrics};
use anachron_scenario::{Endpoint, Expectation, Scenario, Variant};
use anachron_sim::plan::{FaultPlan, RandomSchedule, Topology};
use anachron_sim::{ClientPlan, Environment, FinalProbes, Run, SimulationSettings};
use anachron_strategies::mode::Convergence;
use anachron_strategies::{Mode, OptionError, Strategy, StrategyEntry, did_you_mean};
use anachron_trace::{BoundedRecorder, NoopObserver};
use anachron_vocabulary::{Diagnostic, VirtualDuration, VirtualTime};

use crate::measurement::{CustomMetric, Setup};
use crate::requirements::{Requirements, Review};
use crate::watch::{InvariantMonitor, InvariantViolation};
use crate::workload::workload_end;

/// A variant of a scenario that is configured and ready to run with any seed.
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub struct Experiment {
    /// The configured strategy.
    pub strategy: Box<dyn Strategy>,
    /// The environment, including scripted faults. The seed and the random faults are set for each run.
    pub world: Environment,
    /// The plan from which random faults are generated.
    pub fault_plan: FaultPlan,
    /// The options for checking histories.
    pub options: CheckOptions,
    /// Whether to count messages and measure their sizes, which slows runs down.
    pub weighs_messages: bool,
    /// The custom metrics.
    pub own: Vec<CustomMetric>,
    /// What the runs must satisfy, if the scenario is checked against a mode.
    pub requirements: Option<Requirements>,
    /// The node names.
    pub(crate) nodes: Vec<String>,
    /// The members of each region.
    pub(crate) regions: BTreeMap<String, Vec<Endpoint>>,
    /// The strategy's table entry, if it has one.
    pub(crate) entry: Option<StrategyEntry>,
    /// Whether nodes guarantee never to retract a committed entry.
    pub(crate) keeps_commits: bool,
    /// The variant's expectations.
    pub(crate) expect: Expectation,
    /// The variant's entry in `known_failures`.
    pub(crate) known_failures: Vec<String>,
    /// Whether the scenario states its `checks`, as one does that a search has drawn or saved for one seed.
    pub(crate) is_case: bool,
    pub(crate) checklist: Checklist,
    pub(crate) review: Review,
    pub(crate) measurement: Setup,
    /// The probes of a scenario without a recovery phase, unless its variant expects a stall.
    pub(crate) skipped_probes: Option<FinalProbes>,
    /// The probes with which a replay looks for lost writes, unless the strategy cannot run again.
    pub(crate) recovery_probes: Option<FinalProbes>,
    /// Whether the replicas must converge although the variant does not say so.
    pub(crate) implies_convergence: bool,
}

/// A function that prepares a variant to run. The shrinker skips candidates for which it fails.
pub type Prepare<'a> = &'a (dyn Fn(&Scenario, &Variant) -> Result<Experiment, ExperimentError> + Sync);

/// The reason why a variant cannot be run.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExperimentError {
    /// The strategy does not exist or rejects its options.
    #[error(transparent)]
    Strategy(OptionError),
    /// The expected kind of anomaly does not exist.
    #[error("{}", unknown_kind(.0))]
    Kind(String),
    /// Any other problem, described by a message: for example, an invalid environment or an unavailable metric.
    #[error("{0}")]
    World(Diagnostic),
    /// The expected bounds do not suit a metric. The fields are its name and the message.
    #[error("{1}")]
    Bounds(String, Diagnostic),
    /// The same for the bounds over a range of seeds.
    #[error("{1}")]
    RangeBounds(String, Diagnostic),
}

impl ExperimentError {
    /// Returns the path to the invalid field, relative to the variant. It is empty for [`World`](Self::World).
    pub fn fields(&self) -> Vec<&str> {
        match self {
            Self::Strategy(error) => std::iter::once("strategy").chain(error.fields()).collect(),
            Self::Kind(_) => vec!["expect", "anomaly"],
            Self::Bounds(metric, _) => vec!["expect", "metrics", metric],
            Self::RangeBounds(metric, _) => vec!["expect", "seeds", "metrics", metric],
            Self::World(_) => Vec::new(),
        }
    }

    /// Returns the error message without the path to the field.
    pub fn message(&self) -> String {
        self.problem().to_string()
    }

    /// Returns what `Display` prints, with its hints apart.
    pub fn diagnostic(&self) -> Diagnostic {
        match self {
            Self::Strategy(error) => error.diagnostic(),
            _ => self.problem(),
        }
    }

    /// Returns the [message](Self::message) with its hints apart.
    pub fn problem(&self) -> Diagnostic {
        match self {
            Self::Strategy(error) => error.diagnostic.clone(),
            Self::Kind(name) => unknown_kind(name),
            Self::World(message) | Self::Bounds(_, message) | Self::RangeBounds(_, message) => {
                message.clone()
            }
        }
    }
}

/// Finds a kind of anomaly by its identifier, or by a title under which explanations print it, such as `sibling-read`.
pub fn find_anomaly(name: &str) -> Option<AnomalyKind> {
    let kebab_case = |title: &str| title.to_lowercase().replace(' ', "-");
    match &*kebab_case(name) {
        "sibling-read" | "skipped-message" | "non-monotonic-poll" => Some(AnomalyKind::Phantom),
        name => AnomalyKind::from_name(name)
            .or_else(|| AnomalyKind::ALL.into_iter().find(|kind| kebab_case(kind.title()) == name)),
    }
}

fn unknown_kind(name: &str) -> Diagnostic {
    let hint = did_you_mean(name, AnomalyKind::ALL.iter().map(|kind| kind.name()));
    Diagnostic::new(format!("unknown anomaly kind `{name}`"))
        .with_hints(hint)
        .with_hint("run `anachron list --anomalies` to see them all")
}

/// Returns the options for checking a scenario's histories.
pub(crate) fn check_options(scenario: &Scenario) -> CheckOptions {
    let model = Model::from_name(scenario.model.name()).expect("the checker supports every scenario model");
    let options = CheckOptions::new(model).initial(scenario.initial.clone());
    CheckOptions { own_initial: scenario.initial_by_key.clone(), ..options }
}

/// The invariant that every reply has the type that the model requires.
pub(crate) const REPLY_INVARIANT: &str = "Well-Typed Replies";

/// Returns a number of steps that only a storm of messages reaches, so that a search reports one instead of hanging.
pub(crate) fn storm_limit(environment: &Environment) -> u64 {
    let operations: u64 = environment.clients.iter().map(|client| client.workload.operations() as u64).sum();
    let endpoints = u64::from(environment.nodes) + environment.clients.len() as u64;
    // Each link may carry a message every millisecond, and several for each operation.
    let per_link = environment.duration.0 / 1_000_000 + 10 * operations;
    per_link.saturating_mul(endpoints * u64::from(environment.nodes)).saturating_add(1_000_000)
}

/// Returns an environment that ends at its [`storm_limit`], for a trial of a strategy that may never let time pass.
pub(crate) fn with_storm_limit(environment: &Environment) -> Environment {
    Environment { step_limit: environment.step_limit.min(storm_limit(environment)), ..environment.clone() }
}

impl Experiment {
    /// Declares that the scenario's duration is only a default, on which no metric may depend.
    pub fn ignore_duration(&mut self) {
        self.measurement.collector.scripted_faults = Some(self.world.faults.len());
    }

    /// Returns the name of a node or client. The clients that probe for liveness have an empty name.
    pub(crate) fn endpoint_name(&self, endpoint: Endpoint) -> &str {
        let name = match endpoint {
            Endpoint::Node(node) => self.nodes.get(node.index()),
            Endpoint::Client(client) => self.world.clients.get(client.index()).map(|client| &client.name),
        };
        name.map_or("", |name| name)
    }

    /// Returns the environment for a seed, including the random faults generated from that seed.
    pub fn environment(&self, seed: u64) -> Environment {
        self.environment_with_origins(seed).0
    }

    /// Returns whether no operation of a run succeeded. A script without clients is about the nodes, and needs none.
    pub(crate) fn observes_nothing(&self, run: &Run) -> bool {
        run.history.is_vacuous() && !(self.world.settings.script.is_some() && self.world.clients.is_empty())
    }

    /// Returns the settings that the environments of all seeds share.
    pub fn simulation_settings(&self) -> &SimulationSettings {
        &self.world.settings
    }

    /// Also returns the schedule from which the random faults have been moved to the environment.
    pub(crate) fn environment_with_origins(&self, seed: u64) -> (Environment, RandomSchedule) {
        let mut environment = self.world.clone();
        environment.seed = seed;
        if self.fault_plan.is_empty() {
            return (environment, RandomSchedule::default());
        }
        let topology = Topology {
            nodes: environment.nodes,
            clients: &ClientPlan::group_by_process(&environment.clients),
            regions: self.regions.values().map(Vec::as_slice).collect(),
            name: &|endpoint| self.endpoint_name(endpoint).to_owned(),
        };
        let mut random = self.fault_plan.generate(seed, &topology);
        environment.faults.append(&mut random.faults);
        (environment, random)
    }

    /// Runs the strategy in `environment` without checking it, and returns what the trace shows for metrics.
    pub(crate) fn run_metered(
        &self,
        environment: &Environment,
        interrupted: &AtomicBool,
    ) -> (Run, TraceMetrics) {
        let mut observer = self.observer(None, environment.duration);
        let run = self.strategy.simulate(environment, &mut observer, interrupted);
        let metrics = observer.meter.finish(workload_end(&run.history, self.world.duration));
        (run, metrics)
    }

    /// Gives a saved account of this experiment's runs the scenario's current labels and `allow_idle`.
    pub fn update_coverage(&self, coverage: &mut Coverage) {
        self.checklist.update(coverage);
    }

    /// Runs the strategy in `environment` and returns the run with its invariant violations.
    pub(crate) fn run_monitored(
        &self,
        environment: &Environment,
        interrupted: &AtomicBool,
    ) -> (Run, Vec<InvariantViolation>) {
        let mut monitor = InvariantMonitor::with_names(self.nodes.clone());
        let run = self.strategy.simulate(environment, &mut monitor, interrupted);
        (run, self.review.violations(monitor, self.keeps_commits))
    }

    /// Runs one seed without monitoring or checking it.
    pub fn run_unobserved(&self, seed: u64, interrupted: &AtomicBool) -> Run {
        self.strategy.simulate(&self.environment(seed), &mut NoopObserver, interrupted)
    }

    pub(crate) fn observer(
        &self,
        recorder: Option<BoundedRecorder>,
        duration: VirtualDuration,
    ) -> RunObserver {
        let collector = MetricsCollector::new(
            self.world.nodes,
            VirtualTime::ZERO + duration,
            self.measurement.collector.clone(),
        );
        let monitor = InvariantMonitor::with_names(self.nodes.clone());
        RunObserver {
            watch: monitor,
            meter: collector,
            weighs_messages: self.weighs_messages,
            chronicle: recorder,
        }
    }

    /// Makes this experiment, which runs the first variant of `scenario`, a case of a campaign. The campaign's mode may be in no
    /// table, and applies even if the scenario names none.
    pub(crate) fn hold_to(&mut self, mode: &Mode, scenario: &Scenario) {
        let stated = Requirements::stated(mode, self.strategy.declared(), scenario, &scenario.variants[0]);
        self.requirements = Some(stated.unwrap_or_else(|| Requirements::of_mode(mode)));
        self.review.is_drawn = true;
    }

    /// Returns whether a variant's mode lets its replicas differ for ever, and the variant does not expect otherwise.
    pub fn may_diverge(&self, scenario: &Scenario, variant: &Variant) -> bool {
        let declared = self.strategy.declared();
        let mode = self.entry.map(|entry| entry.mode_of(declared, scenario, variant));
        let mode = mode.map(|mode| declared.narrow(mode, scenario, variant));
        variant.expect.converges.is_none() && mode.is_some_and(|mode| mode.at_rest == Convergence::MayDiffer)
    }

    /// Declares that this is not the strategy whose outcomes a script states, so that a difference is no failure.
    pub fn waive_stated_outcomes(&mut self) {
        self.checklist.waive_stated_outcomes();
    }

    /// Returns the user's faults, commands and injected bugs. A bug has no effect only if it `can_act` in no drawn scenario.
    pub fn named_subjects(&self, names_faults: bool, can_act: &dyn Fn(&str) -> bool) -> NamedSubjects {
        NamedSubjects::new(&self.checklist, names_faults, can_act)
    }
}
