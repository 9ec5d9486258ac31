//! Runs one variant of a scenario with one seed, checks its history and explains any violation.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicBool;

use anachron_check_runner::runs::CheckedRuns;
use anachron_checker::explain::{AnomalyKind, Explanation, explain_within};
use anachron_checker::{Budget, CheckOptions, HistoryVerdict, Model, partition};
use anachron_history::History;
use anachron_scenario::{Bounds, Endpoint, Expectation, Recovery, Scenario, Variant};
use anachron_sim::plan::{FaultPlan, PlanSupplement, RandomSchedule, Topology};
use anachron_sim::{ClientPlan, Environment, FinalProbes, PANIC_INVARIANT, Run, SimulationSettings};
use anachron_trace::{Activity, BoundedRecorder, Event, MAX_EVENTS, NoopObserver, Trace, TraceLimits};
use anachron_vocabulary::{Outcome, Reply, Value, VirtualDuration, VirtualTime};
use anachron_watch::RunObserver;
use anachron_watch::metrics::{MetricsCollector, TraceDetails};

use crate::RunResult;
use crate::assess::{Backlog, Evidence, Finding, Observed, Requirements, convergence};
use crate::campaign::{CoverageObserver, with_stated_checks};
use crate::check::{Limits, check_history};
use crate::coverage::{ActivityObserver, Checklist, Coverage};
use crate::metrics::observed::{Setup, workload_end};
use crate::metrics::{self, CustomMetric, TraceMetrics};
use crate::run_failure::{declares_silence, response_stats, silent_since, unexpected_failures};
use crate::strategy::{
    OptionError, Strategy, StrategyEntry, Survives, benchmark, bind, bind_settings, built_in_strategies,
    configure, did_you_mean, names,
};
use crate::watch::{InvariantMonitor, InvariantViolation, invariant_title};

/// A variant of a scenario that is configured and ready to run with any seed.
pub struct Experiment {
    /// The configured strategy.
    pub strategy: Box<dyn Strategy>,
    /// The environment, including scripted faults. The seed and the random faults are set for each run.
    pub world: Environment,
    /// The plan from which random faults are generated.
    pub fault_plan: Option<FaultPlan>,
    /// The options for checking histories.
    pub options: CheckOptions,
    /// Whether to count messages and measure their sizes, which slows runs down.
    pub weighs_messages: bool,
    /// The custom metrics.
    pub own: Vec<CustomMetric>,
    /// What the runs must satisfy, if the scenario is checked against a mode.
    #[doc(hidden)]
    pub requirements: Option<Requirements>,
    /// The node names.
    pub(crate) nodes: Vec<String>,
    /// The members of each region.
    pub(crate) regions: BTreeMap<String, Vec<Endpoint>>,
    /// The strategy's table entry, if it has one.
    pub(crate) entry: Option<StrategyEntry>,
    /// Whether nodes guarantee never to retract a committed entry.
    keeps_commits: bool,
    /// The variant's expectations.
    expect: Expectation,
    /// The variant's entry in `known_failures`.
    pub(crate) known_failure: Option<String>,
    pub(crate) checklist: Checklist,
    pub(crate) review: crate::assess::Review,
    plan_supplement: PlanSupplement,
    settings: SimulationSettings,
    pub(crate) measurement: Setup,
    /// The probes of a scenario without a recovery phase, unless its variant expects a stall.
    skipped_probes: Option<FinalProbes>,
    /// Whether the replicas must converge although the variant does not say so.
    implies_convergence: bool,
}

/// The reason why a variant cannot be run.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ExperimentError {
    /// The strategy does not exist or rejects its options.
    #[error(transparent)]
    Strategy(OptionError),
    /// The expected kind of anomaly does not exist.
    #[error("{}", unknown_kind_message(.0))]
    Kind(String),
    /// Any other problem, described by a message: for example, an invalid environment or an unavailable metric.
    #[error("{0}")]
    World(String),
    /// The expected bounds do not suit a metric. The fields are its name and the message.
    #[error("{1}")]
    Bounds(String, String),
}

impl ExperimentError {
    /// Returns the path to the invalid field, relative to the variant. It is empty for [`World`](Self::World).
    pub fn fields(&self) -> Vec<&str> {
        match self {
            Self::Strategy(error) => std::iter::once("strategy").chain(error.fields()).collect(),
            Self::Kind(_) => vec!["expect", "kind"],
            Self::Bounds(metric, _) => vec!["expect", "measures", metric],
            Self::World(_) => Vec::new(),
        }
    }

    /// Returns the error message without the path to the field.
    pub fn message(&self) -> String {
        match self {
            Self::Strategy(error) => error.message.clone(),
            Self::Kind(name) => unknown_kind_message(name),
            Self::World(message) | Self::Bounds(_, message) => message.clone(),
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

fn unknown_kind_message(name: &str) -> String {
    let hint = did_you_mean(name, AnomalyKind::ALL.iter().map(|kind| kind.name()));
    format!("unknown anomaly kind `{name}`{hint}\nhint: run `anachron list --anomalies` to see them all")
}

/// Returns the options for checking a scenario's histories.
pub(crate) fn check_options(scenario: &Scenario) -> CheckOptions {
    let model = Model::from_name(scenario.model_name()).expect("the checker supports every scenario model");
    let options = CheckOptions::new(model).initial(scenario.initial.clone());
    CheckOptions { own_initial: scenario.own_initial.clone(), ..options }
}

/// The invariant that every reply has the type that the model requires.
pub(crate) const REPLY_INVARIANT: &str = "Well-Typed Replies";

/// Makes the outcome of each operation unknown whose reply has the wrong type for the model, so that the rest can be
/// checked. Returns the violation with which such a run fails.
fn discard_invalid_replies(history: &mut History, options: &CheckOptions) -> Option<InvariantViolation> {
    let mut violation: Option<InvariantViolation> = None;
    for record in &mut history.records {
        let alone = History { records: vec![record.clone()], ..History::default() };
        let (Outcome::Ok(reply), Err(_)) = (&record.outcome, partition(&alone, options)) else { continue };
        let (client, name) = (history.clients.name(record.client.0), record.operation.name());
        let result = match reply {
            Reply::Value(value) => value.to_string(),
            Reply::Answer(answer) => answer.to_string(),
            Reply::Done => "no result".to_owned(),
        };
        // The built-in stores concatenate strings that are appended to null.
        let advice = match (options.model, reply) {
            (Model::List, Reply::Value(Value::Text(_))) => "; to append strings, use `key-value`",
            _ => "",
        };
        let text = format!(
            "{client}'s {name} returned {result}, but the `{}` model requires another type{advice}",
            options.model
        );
        let at = VirtualTime(u64::try_from(record.end.unwrap_or(record.call).0).unwrap_or(0));
        violation
            .get_or_insert(InvariantViolation { invariant: REPLY_INVARIANT, at, text, times: 0 })
            .times += 1;
        record.outcome = Outcome::Unknown;
    }
    violation
}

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

/// A run with at most this many operations is short enough to show all of them.
const MAX_SHOWN_OPERATIONS: usize = 40;

impl Experiment {
    /// Prepares a variant that uses a built-in strategy.
    ///
    /// # Errors
    /// Fails if the variant's strategy, environment or expectations are invalid.
    pub fn new(scenario: &Scenario, variant: &Variant) -> Result<Self, ExperimentError> {
        Self::with_strategies(built_in_strategies(), scenario, variant)
    }

    /// Prepares a variant whose strategy is in `strategies`, which may include custom strategies.
    ///
    /// # Errors
    /// Fails if the variant's strategy, environment or expectations are invalid.
    pub fn with_strategies(
        strategies: &[StrategyEntry],
        scenario: &Scenario,
        variant: &Variant,
    ) -> Result<Self, ExperimentError> {
        let resolved = Self::resolve_strategy(strategies, &variant.strategy, scenario)
            .map(|strategy| Variant { strategy, ..variant.clone() });
        let variant = resolved.as_ref().unwrap_or(variant);
        let entry = strategies.iter().find(|entry| entry.name == variant.strategy.name).copied();
        Self::build(scenario, variant, entry, |scenario| configure(strategies, scenario, &variant.strategy))
    }

    /// Returns what a variant's `strategy` stands for, if it names a mode or an alias. In a script, all names of a strategy give
    /// its defaults, because the steps do what a mode's options would automate.
    #[doc(hidden)]
    pub fn resolve_strategy(
        strategies: &[StrategyEntry],
        written: &anachron_scenario::Strategy,
        scenario: &Scenario,
    ) -> Option<anachron_scenario::Strategy> {
        let mut resolved = names::resolve(strategies, written, &scenario.cluster.nodes)?;
        if let Some((_, None)) = names::find(strategies, &written.name)
            && scenario.has_steps()
        {
            resolved.options.clone_from(&written.options);
        }
        Some(resolved)
    }

    /// Prepares a variant to run with `strategy` instead of the strategy that it names.
    ///
    /// # Errors
    /// Fails if the variant's environment or expectations are invalid.
    pub fn with_strategy(
        strategy: Box<dyn Strategy>,
        scenario: &Scenario,
        variant: &Variant,
    ) -> Result<Self, ExperimentError> {
        Self::build(scenario, variant, None, |scenario| bind(strategy, scenario))
    }

    /// Builds every experiment, and attaches the checks that its scenario states.
    fn build(
        scenario: &Scenario,
        variant: &Variant,
        entry: Option<StrategyEntry>,
        configure: impl FnOnce(&Scenario) -> Result<Box<dyn Strategy>, OptionError>,
    ) -> Result<Self, ExperimentError> {
        let scenario = &*with_stated_checks(entry.as_ref(), scenario, variant);
        if let Some(kind) = variant.expect.kind.as_ref().filter(|kind| find_anomaly(kind).is_none()) {
            return Err(ExperimentError::Kind(kind.clone()));
        }
        let keeps_commits = entry.is_some_and(|entry| entry.modes.iter().any(|mode| mode.keeps_commits));
        let (mut environment, mut settings) = scenario.environment_and_settings(variant);
        scenario.validate_steps().and_then(|()| environment.validate()).map_err(ExperimentError::World)?;
        // A strategy without an entry may be a recording, which cannot run again with probes.
        let needs_probes = !scenario.afterwards.heal
            && settings.script.is_none()
            && entry.is_some()
            && !declares_silence(&variant.expect, scenario.duration);
        let mut strategy = configure(scenario).map_err(ExperimentError::Strategy)?;
        let declared = strategy.declared();
        if settings.benchmark {
            let problem = "`simulation.benchmark` needs the modes of a strategy that is in a table";
            let entry = entry.ok_or_else(|| ExperimentError::World(problem.to_owned()))?;
            benchmark::adapt(&entry, declared, (scenario, variant), &mut settings, &mut environment.clients);
            strategy =
                bind_settings(strategy, scenario, settings.clone()).map_err(ExperimentError::Strategy)?;
        }
        crate::strategy::lists::validate(declared, scenario).map_err(ExperimentError::World)?;
        let mut experiment = Self {
            strategy,
            world: environment,
            fault_plan: scenario.fault_plan.clone(),
            plan_supplement: scenario.plan_supplement(),
            settings,
            options: check_options(scenario),
            weighs_messages: false,
            own: Vec::new(),
            requirements: entry
                .and_then(|entry| Requirements::of_variant(&entry, declared, scenario, variant)),
            nodes: scenario.cluster.nodes.clone(),
            regions: scenario.cluster.network.regions.members.clone(),
            entry,
            keeps_commits,
            implies_convergence: entry
                .is_some_and(|entry| convergence::is_implied(&entry, declared, scenario, variant)),
            expect: variant.expect.clone(),
            known_failure: scenario.known_failures().remove(&variant.name),
            checklist: Checklist::new(declared, scenario, variant),
            review: crate::assess::Review::new(declared, scenario, variant),
            measurement: Setup::new(declared, scenario, variant),
            skipped_probes: needs_probes
                .then(|| scenario.final_probes(scenario.afterwards.settle.max(Recovery::default().settle))),
        };
        if scenario.checks().is_some() {
            experiment.world.step_limit = experiment.world.step_limit.min(storm_limit(&experiment.world));
            // Unlike those of its modes, the strategy's drawn options may let a crash lose committed entries.
            let promises = declared.promises(scenario, variant);
            experiment.keeps_commits &= promises.is_none_or(|promises| {
                promises.ordered_updates || promises.writes_survive > Survives::NetworkFaults
            });
        }
        experiment.prepare_for(variant.expect.measures.iter().map(|bounds| &*bounds.measure));
        for bounds @ Bounds { measure: metric, .. } in &experiment.expect.measures {
            if !metrics::statistic_names(&experiment, std::slice::from_ref(metric)).contains(metric) {
                return Err(ExperimentError::World(format!(
                    "metric `{metric}` is not available in this \
                    scenario\nhint: run `anachron list --metrics` to see the built-in metrics"
                )));
            }
            if let Some(message) = metrics::bounds::problem(bounds) {
                return Err(ExperimentError::Bounds(metric.clone(), message));
            }
        }
        Ok(experiment)
    }

    /// Enables message counting and sizing if any of these metrics needs it.
    pub fn prepare_for<'m>(&mut self, metric_names: impl IntoIterator<Item = &'m str>) {
        let needs_sizes = |name: &str| {
            let name = name.rsplit(':').next().unwrap_or(name);
            metrics::built_in_metrics().iter().any(|metric| metric.needs_message_sizes && metric.name == name)
        };
        self.weighs_messages |= metric_names.into_iter().any(needs_sizes);
    }

    /// Like [`prepare_for`](Self::prepare_for), for runs of which no other metric is computed.
    #[doc(hidden)]
    pub fn prepare_only_for(&mut self, metric_names: &[String]) {
        self.measurement.keeps_events = false;
        self.measurement.collector.skips_sizes = !metric_names.iter().any(|name| name.ends_with("bytes"));
        self.prepare_for(metric_names.iter().map(String::as_str));
    }

    /// Leaves the requests that are in flight at the end unfinished, as the releases did whose artefacts must still be reproduced.
    #[doc(hidden)]
    pub fn cut_off_requests(&mut self) {
        self.measurement.follows_requests = false;
    }

    /// Declares that the scenario's duration is only a default, on which no metric may depend.
    #[doc(hidden)]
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
    ///
    /// [`strategy`](Self::strategy) adds the scenario's settings to it. To simulate it in another way, pass the
    /// [`simulation_settings`](Self::simulation_settings) along.
    pub fn environment(&self, seed: u64) -> Environment {
        self.environment_with_origins(seed).0
    }

    /// Returns whether no operation of a run succeeded. A script without clients is about the nodes, and needs none.
    pub(crate) fn observes_nothing(&self, run: &Run) -> bool {
        run.history.is_vacuous() && !(self.settings.script.is_some() && self.world.clients.is_empty())
    }

    /// Returns the settings that accompany an [`environment`](Self::environment).
    pub fn simulation_settings(&self) -> &SimulationSettings {
        &self.settings
    }

    /// Also returns the schedule from which the random faults have been moved to the environment.
    fn environment_with_origins(&self, seed: u64) -> (Environment, RandomSchedule) {
        let mut environment = self.world.clone();
        environment.seed = seed;
        let Some(plan) = &self.fault_plan else { return (environment, RandomSchedule::default()) };
        let topology = Topology {
            nodes: environment.nodes,
            clients: &ClientPlan::group_by_process(&environment.clients),
            regions: self.regions.values().map(Vec::as_slice).collect(),
            name: &|endpoint| self.endpoint_name(endpoint).to_owned(),
        };
        let mut random = plan.view(&self.plan_supplement).generate(seed, &topology);
        environment.faults.append(&mut random.faults);
        (environment, random)
    }

    /// Runs and checks one seed. Setting `interrupted` stops both steps early, and [`Run::ending`] shows
    /// whether the run was cut short.
    pub fn run(&self, seed: u64, limits: Limits, interrupted: &AtomicBool) -> RunResult {
        self.run_accounted(seed, limits, interrupted).0
    }

    /// Like [`run`](Self::run), but also returns what the run has exercised.
    pub fn run_accounted(
        &self,
        seed: u64,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Coverage) {
        let (result, observed) = self.run_observed(seed, limits, false, interrupted);
        (result, observed.account)
    }

    /// Runs the strategy in `environment` without checking it, and returns what the trace shows for metrics.
    pub(crate) fn run_metered(
        &self,
        environment: &Environment,
        interrupted: &AtomicBool,
    ) -> (Run, TraceMetrics, TraceDetails) {
        let mut observer = self.observer(None, environment.duration);
        let run = self.strategy.run_until(environment, &mut observer, interrupted);
        let (metrics, details) =
            observer.meter.finish_workload(workload_end(&run.history, self.world.duration));
        (run, metrics, details)
    }

    pub(crate) fn run_observed(
        &self,
        seed: u64,
        limits: Limits,
        counts_states: bool,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let needs_events = self.measurement.keeps_events && self.own.iter().any(|metric| metric.of_events);
        let trace_limits =
            needs_events.then_some(TraceLimits { events: MAX_EVENTS, bytes: usize::MAX, in_words: false });
        let (result, mut observed) =
            self.run_recorded(seed, limits, trace_limits, counts_states, interrupted);
        (RunResult { events: std::mem::take(&mut observed.trace.events), ..result }, observed)
    }

    /// Gives a saved account of this experiment's runs the scenario's current labels and `allow_idle`.
    #[doc(hidden)]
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
        let run = self.strategy.run_until(environment, &mut monitor, interrupted);
        (run, self.review.violations(monitor, self.keeps_commits))
    }

    /// Runs and checks the strategy in `environment`, and returns the result with the run's coverage.
    ///
    /// Setting `interrupted` stops only the check, because a truncated run would look like a liveness failure.
    pub fn run_with_coverage(
        &self,
        environment: &Environment,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Coverage) {
        let (result, observed) = self.run_counting_states(environment, limits, interrupted);
        (result, observed.states)
    }

    pub(crate) fn run_counting_states(
        &self,
        environment: &Environment,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let mut observer = self.states_observer(environment);
        if self.requirements.is_some_and(|requirements| requirements.promised.is_some()) {
            observer.backlog = Backlog::new(self.strategy.declared(), environment);
        }
        // Only a program's run is long enough to be worth interrupting.
        let stop = if self.strategy.declared().is_program { interrupted } else { &AtomicBool::new(false) };
        let run = self.strategy.run_until(environment, &mut observer, stop);
        let mut states = observer.finish(&run);
        let violations = self.review.violations(observer.monitor, self.keeps_commits);
        let (result, failures) = self.check_run(environment.seed, run, violations, limits, interrupted);
        self.review.add_notes(self, environment, &result, &failures, &mut states);
        let (faults, is_backlog_done) = (environment.faults.len(), observer.is_backlog_done);
        (result, Observed { states, faults, failures, is_backlog_done, ..Observed::default() })
    }

    /// Runs one seed without monitoring or checking it.
    #[doc(hidden)]
    pub fn run_unobserved(&self, seed: u64, interrupted: &AtomicBool) -> Run {
        self.strategy.run_until(&self.environment(seed), &mut NoopObserver, interrupted)
    }

    /// Like [`run`](Self::run), but also returns the events of the trace, up to [`MAX_EVENTS`].
    pub fn run_with_events(
        &self,
        seed: u64,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Vec<Event>) {
        let trace_limits = TraceLimits { events: MAX_EVENTS, bytes: usize::MAX, in_words: true };
        let (result, observed) = self.run_recorded(seed, limits, Some(trace_limits), false, interrupted);
        (result, observed.trace.events)
    }

    /// Like [`run`](Self::run), but also returns a trace that is bounded by `trace_limits`.
    ///
    /// If the trace reaches its limits before the relevant operations end, the run is repeated to record the
    /// interval around them. The relevant operations are those in the explanation of the violation or, for a
    /// short history without a violation, all operations.
    pub fn run_with_trace(
        &self,
        seed: u64,
        limits: Limits,
        trace_limits: TraceLimits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Trace) {
        let (result, observed) = self.run_traced(seed, limits, trace_limits, interrupted);
        (result, observed.trace)
    }

    /// Like [`run_with_trace`](Self::run_with_trace), but also returns what the run has exercised.
    pub(crate) fn run_traced(
        &self,
        seed: u64,
        limits: Limits,
        trace_limits: TraceLimits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let (result, observed) = self.run_recorded(seed, limits, Some(trace_limits), false, interrupted);
        let Some((_, until)) = observed.trace.part else { return (result, observed) };
        let history = &result.run.history;
        let relevant = match self.explain(&result) {
            Some(explanation) => explanation.numbered,
            None if history.records.len() <= MAX_SHOWN_OPERATIONS => {
                history.iter().map(|(id, _)| id).collect()
            }
            None => Vec::new(),
        };
        let times = relevant.iter().map(|&id| history.record(id)).flat_map(|record| {
            let times = [record.call, record.returned().unwrap_or(record.call)];
            times.map(|time| VirtualTime(u64::try_from(time.0).unwrap_or(0)))
        });
        let trace = match times.clone().min().zip(times.max()) {
            Some(interval) if interval.1 > until => {
                observed.trace.splice(self.record_interval(seed, interval, until, trace_limits, interrupted))
            }
            _ => observed.trace,
        };
        (result, Observed { trace, ..observed })
    }

    /// Repeats a run and records the events around the interval from `first` to `last`.
    ///
    /// The first recording started at time zero and reached its limits at `recorded_until`, which gives an
    /// estimate of how much time a trace can cover. Recording therefore starts at most that long before `last`.
    fn record_interval(
        &self,
        seed: u64,
        (first, last): (VirtualTime, VirtualTime),
        recorded_until: VirtualTime,
        trace_limits: TraceLimits,
        interrupted: &AtomicBool,
    ) -> Trace {
        let margin = VirtualDuration(last.since(first).0 / 4) + VirtualDuration::millis(1);
        let earliest = VirtualTime(first.0.saturating_sub(margin.0));
        let since = earliest.max(VirtualTime(last.0.saturating_sub(recorded_until.0)));
        let mut environment = self.environment(seed);
        let mut until = last + margin;
        // Final reads follow the workload, and need the recovery phase.
        if last.since(VirtualTime::ZERO) <= environment.duration {
            environment.duration = environment.duration.min(until.since(VirtualTime::ZERO));
            environment.afterwards = None;
            until = VirtualTime::ZERO + environment.duration;
        }
        // Events may be denser in this interval than at the start of the run.
        let trace_limits = TraceLimits { events: 4 * trace_limits.events, ..trace_limits };
        let mut recorder = BoundedRecorder::starting_at(since, trace_limits);
        self.strategy.run_until(&environment, &mut recorder, interrupted);
        let trace = recorder.into_trace();
        Trace { part: Some((since, trace.part.map_or(until, |(_, until)| until))), ..trace }
    }

    fn run_recorded(
        &self,
        seed: u64,
        limits: Limits,
        trace_limits: Option<TraceLimits>,
        counts_states: bool,
        interrupted: &AtomicBool,
    ) -> (RunResult, Observed) {
        let (environment, random) = self.environment_with_origins(seed);
        let inner = self.observer(trace_limits.map(BoundedRecorder::new), environment.duration);
        let states = counts_states.then(|| self.states_observer(&environment));
        let mut observer = ActivityObserver { inner, activity: Activity::default(), states };
        let run = self.strategy.run_until(&environment, &mut observer, interrupted);
        let ActivityObserver { inner: observer, activity, states } = observer;
        let mut states = states.map(|mut states| states.finish(&run)).unwrap_or_default();
        let violations = self.review.violations(observer.watch, self.keeps_commits);
        let trace_bytes = observer.chronicle.as_ref().map_or(0, BoundedRecorder::bytes);
        let limits = Limits { memory: limits.memory.saturating_sub(trace_bytes), ..limits };
        let (result, failures) = self.check_run(seed, run, violations, limits, interrupted);
        let trace = observer.chronicle.map(BoundedRecorder::into_trace).unwrap_or_default();
        let mut account = self.checklist.account(&result, activity, &random);
        let coverage = if counts_states { &mut states } else { &mut account };
        self.review.add_notes(self, &environment, &result, &failures, coverage);
        let (collected, details) =
            observer.meter.finish_workload(workload_end(&result.run.history, self.world.duration));
        let recorded =
            Observed { account, states, trace, details: Some(details), failures, ..Observed::default() };
        (RunResult { seen: collected, ..result }, recorded)
    }

    fn states_observer(&self, environment: &Environment) -> CoverageObserver {
        let mut observer =
            CoverageObserver::new(InvariantMonitor::with_names(self.nodes.clone()), environment.nodes);
        for &(state, is_reached) in &self.review.states {
            anachron_trace::Observer::sometimes(&mut observer, state, is_reached);
        }
        observer
    }

    fn observer(&self, recorder: Option<BoundedRecorder>, duration: VirtualDuration) -> RunObserver {
        let collector = MetricsCollector::with_options(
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

    /// Checks a run's history, and returns the result with the failures that its scenario does not expect.
    fn check_run(
        &self,
        seed: u64,
        mut run: Run,
        mut violations: Vec<InvariantViolation>,
        limits: Limits,
        interrupted: &AtomicBool,
    ) -> (RunResult, Vec<Finding>) {
        let stats = response_stats(&run, self.world.duration);
        if self.skipped_probes.is_some() && silent_since(&run, self.world.duration).is_some() {
            // The clients may only have contacted a node that was down. Ruling that out requires probing every node.
            let environment =
                Environment { afterwards: self.skipped_probes.clone(), ..self.environment(seed) };
            let probed = self.strategy.run_until(&environment, &mut NoopObserver, interrupted);
            run.asked.progressed_in_trouble = Some(silent_since(&probed, self.world.duration).is_none());
        }
        let check = |history: &History| check_history(history, &self.options, limits, interrupted);
        let verdict = check(&run.history).unwrap_or_else(|_| {
            violations.extend(discard_invalid_replies(&mut run.history, &self.options));
            check(&run.history).expect("a scenario's model supports its operations")
        });
        let is_expected = |violation: &InvariantViolation| {
            self.expect
                .breaks
                .iter()
                .any(|name| invariant_title(name) == invariant_title(violation.invariant))
        };
        let has_panicked = violations.iter().any(|violation| violation.invariant == PANIC_INVARIANT);
        let (expected_violations, violations) = violations.into_iter().partition(is_expected);
        let mut failures = unexpected_failures(&run, self.world.duration, violations, &self.expect);
        if self.implies_convergence && convergence::never_converges(self, seed, &mut run, interrupted) {
            failures.push(Evidence::Diverged.into());
        }
        // Nothing recovers in a script unless a step says so.
        failures.retain(|failure| {
            self.settings.script.is_none() || !matches!(failure.evidence, Some(Evidence::Silent { .. }))
        });
        if has_panicked {
            // The run ended early, so it says nothing about liveness or convergence.
            failures.retain(Finding::is_violation);
        }
        let mut result = RunResult {
            seed,
            run,
            judgement: verdict,
            answering: stats,
            troubles: Vec::new(),
            expected_breaches: expected_violations,
            beside: Vec::new(),
            seen: TraceMetrics::default(),
            events: Vec::new(),
        };
        result.set_failures(&failures);
        (result, failures)
    }

    /// Explains why a run's history is not linearizable. Returns `None` if no violation was found.
    pub fn explain(&self, result: &RunResult) -> Option<Explanation> {
        self.explain_within(result, &mut Budget::default())
    }

    /// Like [`explain`](Self::explain), but returns a summary if the budget's callback asks to stop.
    pub fn explain_within(&self, result: &RunResult, budget: &mut Budget<'_>) -> Option<Explanation> {
        let (subject, counterexample) = self.first_violation(result)?;
        explain_within(&subject, counterexample, budget)
    }

    /// Like [`explain`](Self::explain), but adds the number of anomalous results and the interval in which
    /// they occurred.
    pub fn explain_with_extent(&self, result: &RunResult) -> Option<Explanation> {
        let explanation = self.explain(result)?;
        Some(explanation.with_extent(&result.run.history, &self.options, result.verdict()))
    }
}

impl CheckedRuns for Experiment {
    type Run = RunResult;

    fn checked_history<'a>(
        &'a self,
        run: &'a RunResult,
    ) -> (&'a History, &'a CheckOptions, &'a HistoryVerdict) {
        (&run.run.history, &self.options, run.verdict())
    }
}
