//! Runs, sweeps and shrinks scenarios.

use std::ops::Range;
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_checker::explain::{AnomalyKind, Explanation};
pub use anachron_environment::{
    AfterTimeout, ClockSettings, DiskSettings, Distribution, Fault, FaultKind, FaultPlan, Generated, Link,
    OperationKind, OperatorAction, Retry, SimulationSettings, UnsyncedTail, Values, Workload,
};
use anachron_experiment::assess::{
    AssessedRun, Assessment, Assessor, Evidence, Finding, Recording, Variants,
};
use anachron_experiment::check::Limits;
pub use anachron_experiment::metrics::{Metrics, Sums};
use anachron_experiment::shrink::{Settings, ShrinkError, Shrinker, Shrunk, declare_results};
pub use anachron_experiment::{ENGINE, Experiment, ExperimentError, LATEST_ENGINE, RunResult};
use anachron_history::History;
pub use anachron_scenario::{
    Available, Bounds, ClientPlan, Cluster, Completes, Expectation, ExpectedLevel, InPractice, LinkChange,
    Model, Network, NodeChoice, Occurs, Presets, Quantity, Recovery, Regions, Scenario, ScheduledFault,
    ScriptedOperation, SeedRange, Strategy, Variant,
};
use anachron_strategies::built_in_strategies;
pub use anachron_strategies::mode::Consistency;
use anachron_trace::{Event, Fingerprint, MAX_EVENTS, TraceLimits};
pub use anachron_vocabulary::{
    Endpoint, Key, NodeId, Operation, Ratio, RatioError, Value, VirtualDuration, VirtualTime,
};

/// An error from running or shrinking a scenario.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The scenario has no variant with this name.
    #[error("variant `{0}` not found in the scenario")]
    NoVariant(String),
    /// The variant or its environment is invalid.
    #[error(transparent)]
    Experiment(ExperimentError),
    /// The run cannot be shrunk.
    #[error(transparent)]
    Shrink(ShrinkError),
}

/// The result and trace of running one variant with one seed.
#[derive(Clone, Debug)]
pub struct Run {
    /// The result of the run: its history, statistics, verdict and certificate.
    pub trial: RunResult,
    pub(crate) events: Vec<Event>,
    pub(crate) explanation: Option<Explanation>,
}

impl Run {
    /// Returns the operations that the clients observed.
    pub fn history(&self) -> &History {
        &self.trial.run.history
    }

    /// Returns the recorded events. The trace of a long run may be truncated.
    pub fn trace(&self) -> &[Event] {
        &self.events
    }

    /// Returns the checker's verdict on the history.
    pub fn verdict(&self) -> VerdictKind {
        self.trial.verdict_kind()
    }

    /// Returns whether the checker found a linearization.
    pub fn is_linearizable(&self) -> bool {
        self.verdict() == VerdictKind::Linearizable
    }

    /// Returns the run's other failures, such as panics, invariant violations and liveness failures.
    pub fn failures(&self) -> &[Finding] {
        self.trial.failures()
    }

    /// Returns the explanation of the violation, if the history is not linearizable.
    pub fn explanation(&self) -> Option<&Explanation> {
        self.explanation.as_ref()
    }

    /// Returns the hash of the run, which is determined by the engine version, scenario, variant and seed.
    pub fn fingerprint(&self) -> Fingerprint {
        self.trial.run.fingerprint
    }
}

/// What [`sweep`] keeps of the result of one seed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// The run's fingerprint.
    pub fingerprint: Fingerprint,
    /// The verdict on linearizability.
    pub verdict: VerdictKind,
    /// The kind of anomaly, if there is one.
    pub kind: Option<AnomalyKind>,
    /// The findings of every check.
    pub assessment: Assessment,
}

/// Creates a one-second scenario with no clients. Its only variant is named after `strategy` and uses the default options.
pub fn scenario(model: Model, nodes: usize, strategy: &str) -> Scenario {
    Scenario::new(model, nodes, strategy)
}

/// Creates a workload on the scenario's first object. Each operation starts at its given time, or when the previous one
/// finishes if that is later.
pub fn script(operations: impl IntoIterator<Item = (VirtualTime, Operation)>) -> Workload {
    let scripted = |(at, operation)| ScriptedOperation { at, key: Key::from_index(0), operation, node: None };
    Workload::Script(operations.into_iter().map(scripted).collect())
}

/// Schedules a fault from `at` to `until`, or permanently if `until` is `None`.
pub fn fault(at: VirtualTime, until: Option<VirtualTime>, fault: Fault) -> ScheduledFault {
    let label = fault.label(&|endpoint| endpoint.to_string());
    ScheduledFault { at, until, fault, label }
}

fn prepare<'s>(scenario: &'s Scenario, variant: &str) -> Result<(&'s Variant, Experiment), Error> {
    let variant = scenario.variant(variant).ok_or_else(|| Error::NoVariant(variant.to_owned()))?;
    let mut experiment = Experiment::new(scenario, variant).map_err(Error::Experiment)?;
    // The caller may compute any metric, including those that need message sizes.
    experiment.weighs_messages = true;
    Ok((variant, experiment))
}

/// Runs a variant with one seed, records its trace and checks its history. The run has the same failures as in
/// `anachron run`, so a saved case of a campaign is checked against the requirements of that campaign.
///
/// # Errors
/// Fails if the variant does not exist or is invalid.
pub fn run(scenario: &Scenario, variant: &str, seed: u64) -> Result<Run, Error> {
    let (own, experiment) = prepare(scenario, variant)?;
    let never_interrupted = AtomicBool::new(false);
    let assessor = Assessor {
        recording: Recording::Trace(TraceLimits { events: MAX_EVENTS, bytes: usize::MAX, in_words: true }),
        variants: Some(Variants { scenario, own, prepare: &Experiment::new }),
        explain: Some(&Experiment::explain_with_extent),
        ..Assessor::new(&experiment, Limits::default(), &never_interrupted)
    };
    let AssessedRun { mut result, explanation, unanswered, observed, .. } = assessor.run(&experiment, seed);
    if !unanswered.is_told {
        result.add_failure(Evidence::Unanswered(unanswered).into());
    }
    Ok(Run { trial: result, events: observed.trace.events, explanation })
}

/// Runs a variant with every seed in a range, using all cores. Returns each run's outcome and the value that `measure` computed
/// for it, in seed order.
///
/// # Errors
/// Fails if the variant does not exist or is invalid.
pub fn sweep<M: Send>(
    scenario: &Scenario,
    variant: &str,
    seeds: Range<u64>,
    measure: impl Fn(&Experiment, &RunResult) -> M + Sync,
) -> Result<Vec<(Outcome, M)>, Error> {
    let (_, experiment) = prepare(scenario, variant)?;
    let summarize = |AssessedRun { result, anomaly, .. }| {
        let measured = measure(&experiment, &result);
        let outcome = Outcome {
            seed: result.seed,
            fingerprint: result.run.fingerprint,
            verdict: result.verdict_kind(),
            kind: anomaly,
            assessment: result.assessment,
        };
        (outcome, measured)
    };

    let mut results = Vec::new();
    let never_interrupted = AtomicBool::new(false);
    experiment.assess_seeds(seeds, Limits::default(), &never_interrupted, &summarize, &mut |result| {
        results.push(result);
    });
    Ok(results)
}

/// Shrinks a failing run to a small scenario that fails in the same way.
///
/// # Errors
/// Fails if the variant does not exist or is invalid, or if the run passes or is undecided.
pub fn shrink(scenario: &Scenario, variant: &str, seed: u64) -> Result<Shrunk, Error> {
    let (variant, experiment) = prepare(scenario, variant)?;
    let settings = Settings::default();
    let shrinker = Shrinker {
        prepare: &Experiment::new,
        is_slow: false,
        settings,
        interrupted: &AtomicBool::new(false),
        observe: &|_, _| {},
    };
    let mut shrunk =
        shrinker.shrink_case(scenario, variant, seed, experiment.requirements).map_err(Error::Shrink)?;
    declare_results(built_in_strategies(), &mut shrunk.scenario, settings.limits);
    Ok(shrunk)
}
