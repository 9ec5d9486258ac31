//! Deprecated aliases of released names.

#![allow(deprecated, missing_docs, clippy::pedantic, clippy::disallowed_types)]

/// Deprecated conversions from scenarios to simulator inputs.
pub mod lower {
    use anachron_scenario::{Scenario, Variant};
    use anachron_sim::Environment;
    use anachron_sim::plan::FaultPlan;

    /// Returns the environment of a scenario's variant.
    #[deprecated(since = "0.1.0", note = "use `Scenario::environment_and_settings` instead")]
    pub fn world(scenario: &Scenario, variant: &Variant) -> Environment {
        scenario.environment_and_settings(variant).0
    }

    /// Returns a copy of the fault plan.
    #[deprecated(
        since = "0.1.0",
        note = "no conversion is needed: scenarios and the simulator share one fault plan type"
    )]
    pub fn fault_plan(plan: &FaultPlan) -> FaultPlan {
        plan.clone()
    }
}

pub(crate) mod root {
    #[deprecated(since = "0.1.0", note = "renamed to `RunResult`")]
    #[doc(hidden)]
    pub type Trial = crate::RunResult;

    #[deprecated(since = "0.1.0", note = "renamed to `strategy_overview`")]
    #[doc(hidden)]
    pub mod figures {
        pub use crate::strategy_overview::*;
    }

    #[deprecated(since = "0.1.0", note = "renamed to `check`")]
    #[doc(hidden)]
    pub mod judge {
        pub use crate::check::*;
    }

    #[deprecated(since = "0.1.0", note = "renamed to `large_file`")]
    #[doc(hidden)]
    pub mod long {
        pub use crate::large_file::*;
    }

    #[deprecated(since = "0.1.0", note = "renamed to `metrics`")]
    #[doc(hidden)]
    pub mod measure {
        pub use crate::metrics::*;
    }

    #[deprecated(since = "0.1.0", note = "renamed to `run_failure`")]
    #[doc(hidden)]
    pub mod soundness {
        pub use crate::run_failure::*;
    }
}

pub(crate) mod campaign {
    #[deprecated(since = "0.1.0", note = "renamed to `CampaignScenario`")]
    #[doc(hidden)]
    pub type CampaignWorld = crate::campaign::CampaignScenario;

    #[deprecated(since = "0.1.0", note = "renamed to `SeedResult`")]
    #[doc(hidden)]
    pub type Finding = crate::campaign::SeedResult;

    #[deprecated(since = "0.1.0", note = "renamed to `ClusterConfig`")]
    #[doc(hidden)]
    pub type Setting = crate::campaign::ClusterConfig;

    #[deprecated(since = "0.1.0", note = "renamed to `mode_options`")]
    #[doc(hidden)]
    pub fn options_of(mode: &crate::strategy::Mode, nodes: u16) -> serde_json::Value {
        crate::campaign::mode_options(mode, nodes)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `replay_args`")]
    #[doc(hidden)]
    pub fn replay(mode: &crate::strategy::Mode, seed: u64) -> String {
        crate::campaign::replay_args(mode, seed)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `cluster_configs`")]
    #[doc(hidden)]
    pub fn settings(entry: &crate::strategy::StrategyEntry) -> &'static [crate::campaign::ClusterConfig] {
        crate::campaign::cluster_configs(entry)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `builtin_scenario_text`")]
    #[doc(hidden)]
    pub fn story(id: &str) -> Option<String> {
        crate::campaign::builtin_scenario_text(id)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `cluster_scenario_id`")]
    #[doc(hidden)]
    pub fn story_id(mode: &crate::strategy::Mode, cluster: crate::campaign::ClusterConfig) -> String {
        crate::campaign::cluster_scenario_id(mode, cluster)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `builtin_scenario_id`")]
    #[doc(hidden)]
    pub fn story_of(mode: &crate::strategy::Mode, seed: u64) -> String {
        crate::campaign::builtin_scenario_id(mode, seed)
    }
}

pub(crate) mod catalogue {
    #[deprecated(since = "0.1.0", note = "renamed to `Mismatch`")]
    #[doc(hidden)]
    pub type Missed = crate::catalogue::Mismatch;

    #[deprecated(since = "0.1.0", note = "renamed to `has_reference_operations`")]
    #[doc(hidden)]
    pub fn has_operations_of_entry(scenario: &anachron_scenario::Scenario) -> bool {
        crate::catalogue::has_reference_operations(scenario)
    }
}

pub(crate) mod cost {
    #[deprecated(since = "0.1.0", note = "renamed to `CostRange`")]
    #[doc(hidden)]
    pub type Spread = crate::cost::CostRange;
}

pub(crate) mod explore {
    #[deprecated(since = "0.1.0", note = "renamed to `PathStep`")]
    #[doc(hidden)]
    pub type Moment = crate::explore::PathStep;

    #[deprecated(since = "0.1.0", note = "renamed to `Violation`")]
    #[doc(hidden)]
    pub use crate::explore::Violation as Wrong;
}

pub(crate) mod strategy_overview {
    #[deprecated(since = "0.1.0", note = "renamed to `CostComparison`")]
    #[doc(hidden)]
    pub type Figure = crate::strategy_overview::CostComparison;

    #[deprecated(since = "0.1.0", note = "renamed to `ModeCosts`")]
    #[doc(hidden)]
    pub type Figures = crate::strategy_overview::ModeCosts;

    #[deprecated(since = "0.1.0", note = "renamed to `measure_all`")]
    #[doc(hidden)]
    pub fn all() -> Result<Vec<crate::strategy_overview::ModeCosts>, crate::ExperimentError> {
        crate::strategy_overview::measure_all()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `render_markdown`")]
    #[doc(hidden)]
    pub fn page(rows: &[crate::strategy_overview::ModeCosts]) -> String {
        crate::strategy_overview::render_markdown(rows)
    }
}

pub(crate) mod matrix {
    #[deprecated(since = "0.1.0", note = "renamed to `CellStatus`")]
    #[doc(hidden)]
    pub use crate::matrix::CellStatus as Answer;

    #[deprecated(since = "0.1.0", note = "renamed to `Witness`")]
    #[doc(hidden)]
    pub type Shown = crate::matrix::Witness;

    #[deprecated(since = "0.1.0", note = "renamed to `FaultPattern`")]
    #[doc(hidden)]
    pub use crate::matrix::FaultPattern as Trouble;

    #[deprecated(since = "0.1.0", note = "renamed to `MatrixScenario`")]
    #[doc(hidden)]
    pub type World = crate::matrix::MatrixScenario;
}

pub(crate) mod metrics {
    #[deprecated(since = "0.1.0", note = "renamed to `METRICS`")]
    #[doc(hidden)]
    pub const MEASURES: [crate::metrics::MetricDoc; 19] = crate::metrics::METRICS;

    #[deprecated(since = "0.1.0", note = "renamed to `MetricDoc`")]
    #[doc(hidden)]
    pub type MeasureDoc = crate::metrics::MetricDoc;

    #[deprecated(since = "0.1.0", note = "renamed to `Metrics`")]
    #[doc(hidden)]
    pub use crate::metrics::Metrics as Measures;

    #[deprecated(since = "0.1.0", note = "renamed to `MetricValue`")]
    #[doc(hidden)]
    pub use crate::metrics::MetricValue as Observed;

    #[deprecated(since = "0.1.0", note = "renamed to `CustomMetric`")]
    #[doc(hidden)]
    pub type Own = crate::metrics::CustomMetric;

    #[deprecated(since = "0.1.0", note = "renamed to `TraceMetrics`")]
    #[doc(hidden)]
    pub type Seen = crate::metrics::TraceMetrics;

    #[deprecated(since = "0.1.0", note = "renamed to `expand_groups`")]
    #[doc(hidden)]
    pub fn each(experiment: &crate::Experiment, wanted: &[String]) -> Vec<String> {
        crate::metrics::expand_groups(experiment, wanted)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `statistic_names`")]
    #[doc(hidden)]
    pub fn names(experiment: &crate::Experiment, wanted: &[String]) -> Vec<String> {
        crate::metrics::statistic_names(experiment, wanted)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `distribution_name`")]
    #[doc(hidden)]
    pub fn whole(name: &str) -> Option<&str> {
        crate::metrics::distribution_name(name)
    }
}

pub(crate) mod mutants {
    #[deprecated(since = "0.1.0", note = "use `meets_expectations` instead")]
    #[doc(hidden)]
    pub fn is_as_told(
        scenario: &anachron_scenario::Scenario,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> bool {
        crate::mutants::meets_expectations(&crate::strategy::STRATEGIES, scenario, limits, interrupted)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `Detection`")]
    #[doc(hidden)]
    pub type Caught = crate::mutants::Detection;

    #[deprecated(since = "0.1.0", note = "renamed to `LateDetection`")]
    #[doc(hidden)]
    pub type Later = crate::mutants::LateDetection;

    #[deprecated(since = "0.1.0", note = "renamed to `Undetected`")]
    #[doc(hidden)]
    pub type Missed = crate::mutants::Undetected;

    #[deprecated(since = "0.1.0", note = "renamed to `fault_kinds`")]
    #[doc(hidden)]
    pub fn needs(
        scenario: &anachron_scenario::Scenario,
    ) -> Result<Vec<String>, anachron_scenario::WriteError> {
        crate::mutants::fault_kinds(scenario)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `seeds_to_detect`")]
    #[doc(hidden)]
    pub fn until_found(detections: u64, seeds: u64) -> Option<(u64, u64)> {
        crate::mutants::seeds_to_detect(detections, seeds)
    }
}

pub(crate) mod reproduce {
    #[deprecated(since = "0.1.0", note = "renamed to `parse_figures`")]
    #[doc(hidden)]
    pub fn figures(text: &str) -> Result<Vec<crate::reproduce::Figure>, String> {
        crate::reproduce::parse_figures(text)
    }
}

pub(crate) mod shrink {
    #[deprecated(since = "0.1.0", note = "renamed to `RuleViolation`")]
    #[doc(hidden)]
    pub type Broken = crate::shrink::RuleViolation;

    #[deprecated(since = "0.1.0", note = "renamed to `ShrinkTarget`")]
    #[doc(hidden)]
    pub type Means = crate::shrink::ShrinkTarget;

    #[deprecated(since = "0.1.0", note = "renamed to `CustomChecker`")]
    #[doc(hidden)]
    pub use crate::shrink::CustomChecker as OwnJudge;

    #[deprecated(since = "0.1.0", note = "renamed to `make_explicit`")]
    #[doc(hidden)]
    pub fn written_out(
        scenario: &anachron_scenario::Scenario,
        variant: &anachron_scenario::Variant,
        seed: u64,
    ) -> Result<anachron_scenario::Scenario, crate::ExperimentError> {
        crate::shrink::make_explicit(scenario, variant, seed)
    }
}

pub(crate) mod run_failure {
    #[deprecated(since = "0.1.0", note = "renamed to `RunFailure`")]
    #[doc(hidden)]
    pub use crate::run_failure::RunFailure as Trouble;
}

pub(crate) mod strategy {
    #[deprecated(since = "0.1.0", note = "renamed to `BugDoc`")]
    #[doc(hidden)]
    pub type WeakeningDoc = crate::strategy::BugDoc;

    #[deprecated(since = "0.1.0", note = "renamed to `option_warning`")]
    #[doc(hidden)]
    pub fn doubt(spec: &anachron_scenario::Strategy) -> Option<String> {
        crate::strategy::option_warning(spec)
    }
}

pub(crate) mod strategy_mode {
    #[deprecated(since = "0.1.0", note = "renamed to `RequestTargets`")]
    #[doc(hidden)]
    pub type Asks = crate::strategy::mode::RequestTargets;

    #[deprecated(since = "0.1.0", note = "renamed to `Convergence`")]
    #[doc(hidden)]
    pub use crate::strategy::mode::Convergence as AtRest;

    #[deprecated(since = "0.1.0", note = "renamed to `RequiredLinks`")]
    #[doc(hidden)]
    pub use crate::strategy::mode::RequiredLinks as GoesOn;

    #[deprecated(since = "0.1.0", note = "renamed to `NodePosition`")]
    #[doc(hidden)]
    pub use crate::strategy::mode::NodePosition as Place;

    #[deprecated(since = "0.1.0", note = "renamed to `Consistency`")]
    #[doc(hidden)]
    pub use crate::strategy::mode::Consistency as Promise;
}

pub(crate) mod sweep {
    #[deprecated(since = "0.1.0", note = "renamed to `SeedCallback`")]
    #[doc(hidden)]
    pub use crate::sweep::SeedCallback as Take;
}

impl crate::Experiment {
    #[deprecated(since = "0.1.0", note = "renamed to `environment`")]
    #[doc(hidden)]
    pub fn world(&self, seed: u64) -> anachron_sim::Environment {
        self.environment(seed)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `run`")]
    #[doc(hidden)]
    pub fn trial(
        &self,
        seed: u64,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> crate::RunResult {
        self.run(seed, limits, interrupted)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `run_with_events`")]
    #[doc(hidden)]
    pub fn observed_trial(
        &self,
        seed: u64,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> (crate::RunResult, Vec<anachron_trace::Event>) {
        self.run_with_events(seed, limits, interrupted)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `run_with_trace`")]
    #[doc(hidden)]
    pub fn told_trial(
        &self,
        seed: u64,
        limits: crate::check::Limits,
        trace_limits: anachron_trace::TraceLimits,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> (crate::RunResult, anachron_trace::Trace) {
        self.run_with_trace(seed, limits, trace_limits, interrupted)
    }
}

impl crate::RunResult {
    #[deprecated(since = "0.1.0", note = "renamed to `invariant_violations`")]
    #[doc(hidden)]
    pub fn broken(&self) -> impl Iterator<Item = &crate::watch::InvariantViolation> {
        self.invariant_violations()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `verdict_kind`")]
    #[doc(hidden)]
    pub fn decision(&self) -> anachron_checker::VerdictKind {
        self.verdict_kind()
    }
}

impl crate::campaign::Campaign {
    #[deprecated(since = "0.1.0", note = "renamed to `inject_bug`")]
    #[doc(hidden)]
    pub fn weaken(&mut self, bug: &str) -> Result<(), crate::strategy::OptionError> {
        self.inject_bug(bug)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `scenario_for`")]
    #[doc(hidden)]
    pub fn world(&self, seed: u64) -> &crate::campaign::CampaignScenario {
        self.scenario_for(seed)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `run_seed`")]
    #[doc(hidden)]
    pub fn finding(
        &self,
        seed: u64,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> crate::campaign::SeedResult {
        self.run_seed(seed, limits, interrupted)
    }
}

impl crate::catalogue::Plan {
    #[deprecated(since = "0.1.0", note = "renamed to `max_runs`")]
    #[doc(hidden)]
    pub fn most_runs(self, cases: &[crate::catalogue::Case<'_>]) -> u64 {
        self.max_runs(cases)
    }
}

impl crate::catalogue::Verification {
    #[deprecated(since = "0.1.0", note = "renamed to `check_responses`")]
    #[doc(hidden)]
    pub fn look_for_answers(
        &mut self,
        scenario: &anachron_scenario::Scenario,
        case: &crate::catalogue::Case<'_>,
    ) {
        self.check_responses(scenario, case);
    }

    #[deprecated(since = "0.1.0", note = "renamed to `is_vacuous`")]
    #[doc(hidden)]
    pub fn observes_nothing(&self) -> bool {
        self.is_vacuous()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `is_undecided`")]
    #[doc(hidden)]
    pub fn is_open(&self) -> bool {
        self.is_undecided()
    }
}

impl crate::strategy_overview::CostComparison {
    #[deprecated(since = "0.1.0", note = "renamed to `matches_paper`")]
    #[doc(hidden)]
    pub fn is_as_written(&self) -> bool {
        self.matches_paper()
    }
}

impl crate::matrix::Row {
    #[deprecated(since = "0.1.0", note = "renamed to `scenario`")]
    #[doc(hidden)]
    pub fn world(&self, faults: crate::matrix::FaultPattern) -> crate::matrix::MatrixScenario {
        self.scenario(faults)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `claimed_guarantees`")]
    #[doc(hidden)]
    pub fn promised(&self) -> Vec<crate::matrix::Guarantee> {
        self.claimed_guarantees()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `unmet_guarantees`")]
    #[doc(hidden)]
    pub fn broken_promises(&self) -> Vec<(crate::matrix::Guarantee, &crate::matrix::Cell)> {
        self.unmet_guarantees()
    }
}

impl crate::metrics::Metrics {
    #[deprecated(since = "0.1.0", note = "renamed to `from_run`")]
    #[doc(hidden)]
    pub fn of(experiment: &crate::Experiment, result: &crate::RunResult) -> Self {
        Self::from_run(experiment, result)
    }
}

impl crate::metrics::Selection {
    #[deprecated(since = "0.1.0", note = "use `compute`")]
    #[doc(hidden)]
    pub fn measure(
        &self,
        experiment: &crate::Experiment,
        result: &crate::RunResult,
        details: Option<&anachron_watch::metrics::TraceDetails>,
    ) -> crate::metrics::Metrics {
        self.compute(experiment, result, details.cloned(), &false.into())
    }

    #[deprecated(since = "0.1.0", note = "use `compute`")]
    #[doc(hidden)]
    pub fn measure_again(
        &self,
        experiment: &crate::Experiment,
        result: &crate::RunResult,
        interrupted: &std::sync::atomic::AtomicBool,
    ) -> crate::metrics::Metrics {
        self.compute(experiment, result, None, interrupted)
    }
}

impl crate::metrics::CustomMetric {
    #[deprecated(since = "0.1.0", note = "renamed to `default_statistic`")]
    #[doc(hidden)]
    pub fn usual(&self) -> String {
        self.default_statistic()
    }
}

impl crate::metrics::Sums {
    #[deprecated(since = "0.1.0", note = "renamed to `cdf`")]
    #[doc(hidden)]
    pub fn steps(&self, name: &str) -> Option<Vec<(f64, f64)>> {
        self.cdf(name)
    }
}

/// Returns a search whose seeds match `Campaign` and `scenario_id`.
fn classic_search<'a>(
    limits: crate::check::Limits,
    interrupted: &'a std::sync::atomic::AtomicBool,
    on_run: &'a (dyn Fn() + Sync),
) -> crate::mutants::MutantSearch<'a> {
    let mut search = crate::mutants::MutantSearch::new(limits, interrupted);
    (search.generator, search.on_run) = (crate::campaign::Generator::Classic, on_run);
    search
}

impl crate::mutants::Mutant {
    #[deprecated(since = "0.1.0", note = "use `MutantSearch::measure_detection` instead")]
    #[doc(hidden)]
    pub fn caught(
        &self,
        seeds: u64,
        threads: std::num::NonZeroUsize,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
        on_run: &(dyn Fn() + Sync),
    ) -> Option<crate::mutants::Detection> {
        classic_search(crate::check::Limits { threads, ..limits }, interrupted, on_run)
            .measure_detection(self, seeds)
    }

    #[deprecated(since = "0.1.0", note = "use `MutantSearch::investigate_undetected` instead")]
    #[doc(hidden)]
    pub fn missed(
        &self,
        seeds: u64,
        max_seeds: u64,
        threads: std::num::NonZeroUsize,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
        on_run: &(dyn Fn() + Sync),
    ) -> crate::mutants::Undetected {
        classic_search(crate::check::Limits { threads, ..limits }, interrupted, on_run)
            .investigate_undetected(self, seeds, max_seeds)
    }

    #[deprecated(since = "0.1.0", note = "use `MutantSearch::shrink_failures` instead")]
    #[doc(hidden)]
    pub fn smallest(
        &self,
        detection: &crate::mutants::Detection,
        settings: crate::shrink::Settings,
        interrupted: &std::sync::atomic::AtomicBool,
        observe: &(dyn Fn(u64, crate::shrink::Size) + Sync),
    ) -> Option<crate::shrink::Shrunk> {
        classic_search(settings.limits, interrupted, &|| ())
            .shrink_failures(self, detection, settings, observe)
    }
}

impl crate::reproduce::Figure {
    #[deprecated(since = "0.1.0", note = "renamed to `run`")]
    #[doc(hidden)]
    pub fn runs(
        &self,
        scenario: &str,
        seeds: u64,
        threads: std::num::NonZeroUsize,
        limits: crate::check::Limits,
        interrupted: &std::sync::atomic::AtomicBool,
        on_run: &(dyn Fn() + Sync),
    ) -> Result<crate::metrics::Sums, String> {
        self.run(scenario, seeds, threads, limits, interrupted, on_run)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `evaluate`")]
    #[doc(hidden)]
    pub fn found(&self, sums: &crate::metrics::Sums) -> Option<crate::reproduce::Reproduced> {
        self.evaluate(sums)
    }
}

impl crate::shrink::Failure {
    #[deprecated(since = "0.1.0", note = "renamed to `occurs_in`")]
    #[doc(hidden)]
    pub fn shows_in(self, experiment: &crate::Experiment, result: &crate::RunResult) -> bool {
        self.occurs_in(experiment, result)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `is_safety_violation`")]
    #[doc(hidden)]
    pub fn is_of_the_run(self) -> bool {
        self.is_safety_violation()
    }
}

impl crate::run_failure::Unanswered {
    #[deprecated(since = "0.1.0", note = "renamed to `find`")]
    #[doc(hidden)]
    pub fn of(
        scenario: &anachron_scenario::Scenario,
        variant: &anachron_scenario::Variant,
        history: &anachron_history::History,
    ) -> Self {
        Self::find(scenario, variant, history)
    }
}

impl<'s> crate::strategy::Options<'s> {
    #[deprecated(since = "0.1.0", note = "renamed to `injected_bugs`")]
    #[doc(hidden)]
    pub fn weakenings(&self) -> impl Iterator<Item = &'s str> {
        self.injected_bugs()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `error`")]
    #[doc(hidden)]
    pub fn wrong(&self, name: &str, message: impl Into<String>) -> crate::strategy::OptionError {
        self.error(name, message)
    }

    #[deprecated(since = "0.1.0", note = "renamed to `node_list`")]
    #[doc(hidden)]
    pub fn nodes_named(
        &self,
        name: &'static str,
    ) -> Result<Vec<anachron_vocabulary::NodeId>, crate::strategy::OptionError> {
        self.node_list(name)
    }
}

impl crate::strategy::mode::Convergence {
    #[deprecated(since = "0.1.0", note = "renamed to `description`")]
    #[doc(hidden)]
    pub fn words(self) -> &'static str {
        self.description()
    }
}

impl crate::strategy::mode::Cluster {
    #[deprecated(since = "0.1.0", note = "renamed to `entry_nodes`")]
    #[doc(hidden)]
    pub fn asked(self, nodes: u16) -> Vec<String> {
        self.entry_nodes(nodes)
    }
}

impl crate::strategy::mode::Crashes {
    #[deprecated(since = "0.1.0", note = "renamed to `description`")]
    #[doc(hidden)]
    pub fn words(self) -> &'static str {
        self.description()
    }
}

impl crate::strategy::mode::RequiredLinks {
    #[deprecated(since = "0.1.0", note = "renamed to `description`")]
    #[doc(hidden)]
    pub fn words(self) -> &'static str {
        self.description()
    }
}

impl crate::strategy::mode::Level {
    #[deprecated(since = "0.1.0", note = "renamed to `checker_level`")]
    #[doc(hidden)]
    pub fn judged(self) -> Option<anachron_checker::levels::Level> {
        self.checker_level()
    }
}

impl crate::strategy::mode::Consistency {
    #[deprecated(since = "0.1.0", note = "renamed to `checker_level`")]
    #[doc(hidden)]
    pub fn judged_level(self) -> Option<anachron_checker::levels::Level> {
        self.checker_level()
    }

    #[deprecated(since = "0.1.0", note = "renamed to `is_checkable`")]
    #[doc(hidden)]
    pub fn is_judged(self) -> bool {
        self.is_checkable()
    }
}

impl crate::strategy::mode::Retries {
    #[deprecated(since = "0.1.0", note = "renamed to `name`")]
    #[doc(hidden)]
    pub fn words(self) -> &'static str {
        self.name()
    }
}

impl crate::sweep::Outcome {
    #[deprecated(since = "0.1.0", note = "renamed to `has_run_failure`")]
    #[doc(hidden)]
    pub fn is_unsound(&self) -> bool {
        self.has_run_failure()
    }
}

impl crate::sweep::Summary {
    #[deprecated(since = "0.1.0", note = "renamed to `all_runs_identical`")]
    #[doc(hidden)]
    pub fn is_one_run(&self) -> bool {
        self.all_runs_identical()
    }
}
