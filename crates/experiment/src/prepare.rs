//! Prepares a variant of a scenario as an [`Experiment`]: it configures the strategy, builds the environment, and attaches the
//! requirements and the metrics.
//!
//! Every constructor ends in `Experiment::build`, which attaches the requirements that the scenario's `checks` state for its
//! strategy's mode. A campaign also holds each case to the mode under test (`hold_to`), which is how a strategy outside any
//! table gets them.

use anachron_scenario::{Bounds, Recovery, Scenario, Variant};
use anachron_sim::SimulationSettings;
use anachron_strategies::{
    OptionError, Strategy, StrategyEntry, Survives, benchmark, built_in_strategies, configure, names,
    obligations,
};
use anachron_vocabulary::Diagnostic;

use crate::campaign::migrate::with_stated_checks;
use crate::checklist::checklist;
use crate::measurement::Setup;
use crate::requirements::{Requirements, Review, convergence};
use crate::run::{check_options, find_anomaly, storm_limit};
use crate::workload::declares_silence;
use crate::{Experiment, ExperimentError, metrics};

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
        Self::build(scenario, variant, None, |_| Ok(strategy))
    }

    /// Builds every experiment, and attaches the checks that its scenario states.
    fn build(
        scenario: &Scenario,
        variant: &Variant,
        entry: Option<StrategyEntry>,
        configure: impl FnOnce(&Scenario) -> Result<Box<dyn Strategy>, OptionError>,
    ) -> Result<Self, ExperimentError> {
        let scenario = &*with_stated_checks(entry.as_ref(), scenario, variant);
        if let Some(kind) = variant.expect.anomaly.as_ref().filter(|kind| find_anomaly(kind).is_none()) {
            return Err(ExperimentError::Kind(kind.clone()));
        }
        let keeps_commits = entry.is_some_and(|entry| entry.modes.iter().any(|mode| mode.keeps_commits));
        let mut environment = scenario.environment(variant);
        scenario
            .validate_steps()
            .and_then(|()| Ok(environment.validate()?))
            .map_err(ExperimentError::World)?;
        // A strategy without an entry may be a recording, which cannot run again with probes.
        let needs_probes = !scenario.recovery.heal
            && environment.settings.script.is_none()
            && entry.is_some()
            && !declares_silence(&variant.expect, scenario.duration);

        let strategy = configure(scenario).map_err(ExperimentError::Strategy)?;
        fit_settings(&mut environment.settings, &*strategy, scenario).map_err(ExperimentError::Strategy)?;
        let declared = strategy.declared();
        if environment.settings.benchmark {
            let problem = "the standard clients need the modes of a strategy that is in a table";
            let entry = entry.ok_or_else(|| ExperimentError::World(problem.into()))?;
            benchmark::adapt(
                &entry,
                declared,
                (scenario, variant),
                &mut environment.settings,
                &mut environment.clients,
            );
        }
        anachron_strategies::lists::validate(declared, scenario).map_err(ExperimentError::World)?;

        let probes = scenario.final_probes(scenario.recovery.settle.max(Recovery::default().settle));
        let mut experiment = Self {
            strategy,
            world: environment,
            fault_plan: scenario.fault_plan.clone(),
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
            known_failures: scenario.known_failures.get(&variant.name).cloned().unwrap_or_default(),
            is_case: scenario.checks.clone().is_some(),
            checklist: checklist(declared, scenario, variant),
            review: Review::new(declared, scenario, variant),
            measurement: Setup::new(declared, scenario, variant),
            skipped_probes: needs_probes.then(|| probes.clone()),
            recovery_probes: entry.is_some().then_some(probes),
        };

        if scenario.option_checks().is_some() {
            experiment.fit_to_search(scenario, variant);
        }
        let all_bounds = variant.expect.metrics.iter().chain(&variant.expect.range_metrics);
        experiment.prepare_for(all_bounds.map(|bounds| &*bounds.metric));
        experiment.validate_bounds()?;
        Ok(experiment)
    }

    /// Adapts the limit and the promises of an experiment whose scenario a search has drawn.
    fn fit_to_search(&mut self, scenario: &Scenario, variant: &Variant) {
        self.world.step_limit = self.world.step_limit.min(storm_limit(&self.world));
        // Unlike those of its modes, the strategy's drawn options may let a crash lose committed entries.
        let promises = self.strategy.declared().promises(scenario, variant);
        self.keeps_commits &= promises.is_none_or(|promises| {
            promises.ordered_updates || promises.writes_survive > Survives::NetworkFaults
        });
    }

    /// Checks that each expected bound suits a metric of this experiment.
    fn validate_bounds(&self) -> Result<(), ExperimentError> {
        for bounds @ Bounds { metric, .. } in self.expect.metrics.iter().chain(&self.expect.range_metrics) {
            if !metrics::statistic_names(self, std::slice::from_ref(metric)).contains(metric) {
                return Err(ExperimentError::World(
                    Diagnostic::new(format!(
                        "metric `{metric}` is not available in this \
                    scenario"
                    ))
                    .with_hint("run `anachron list --metrics` to see the built-in metrics"),
                ));
            }
            if let Some(message) = metrics::bounds::problem(bounds) {
                let is_per_run = self.expect.metrics.contains(bounds);
                let error = if is_per_run { ExperimentError::Bounds } else { ExperimentError::RangeBounds };
                return Err(error(metric.clone(), message));
            }
        }
        Ok(())
    }

    /// Enables message counting and sizing if any of these metrics needs it.
    pub(crate) fn prepare_for<'m>(&mut self, metric_names: impl IntoIterator<Item = &'m str>) {
        let needs_sizes = |name: &str| {
            let name = name.rsplit(':').next().unwrap_or(name);
            metrics::built_in_metrics().iter().any(|metric| metric.needs_message_sizes && metric.name == name)
        };
        self.weighs_messages |= metric_names.into_iter().any(needs_sizes);
    }

    /// Like `prepare_for`, for runs of which no other metric is computed.
    pub fn prepare_only_for(&mut self, metric_names: &[String]) {
        self.measurement.keeps_events = false;
        self.measurement.collector.skips_sizes = !metric_names.iter().any(|name| name.ends_with("bytes"));
        self.prepare_for(metric_names.iter().map(String::as_str));
    }
}

/// Completes a scenario's settings with those that depend on its strategy. Fails if the strategy cannot follow the script.
fn fit_settings(
    settings: &mut SimulationSettings,
    strategy: &dyn Strategy,
    scenario: &Scenario,
) -> Result<(), OptionError> {
    if settings.script.as_ref().is_some_and(|script| script.start.is_some()) && !strategy.accepts_logs() {
        let message = Diagnostic::new("this strategy cannot start from given logs")
            .with_hint("use `raft`, or remove the `log` and `term` lines");
        return Err(OptionError { option: "name".to_owned(), diagnostic: message });
    }

    settings.initial_as_null = strategy.initial_as_null().cloned();
    settings.check_obligations = match &settings.script {
        Some(script) => obligations::script_expects_obligation(script),
        None => obligations::includes_obligations(scenario),
    };
    if settings.check_obligations {
        settings.duties = strategy.declared().duties;
    }
    Ok(())
}
