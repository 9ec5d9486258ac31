//! Runs, judges and sweeps replicated stores in a simulated world: the front door for programs.
//!
//! ```
//! use anachron::{Operation, VirtualTime, script};
//!
//! let mut scenario = anachron::scenario(anachron::Model::Register, 3, "raft");
//! let asks = script([(VirtualTime(1_000_000), Operation::Write(5.into())), (VirtualTime(9_000_000), Operation::Read)]);
//! scenario.clients.push(scenario.cluster.client("A", asks));
//! let run = anachron::run(&scenario, "raft", 1).unwrap();
//! assert!(run.is_linearizable());
//! assert_eq!(run.history().records.len(), 2);
//! ```
//!
//! - [`run`] gives a [`Run`]: its history, its trace, its verdict, and why it is not linearizable.
//! - [`sweep`] runs many seeds on all cores, and takes a closure for what is to be measured.
//! - [`smallest`] makes a failing run smaller.
//! - A [`Scenario`] is read from a file's text by [`Scenario::parse`], and written by [`Scenario::to_json`].
//!
//! The same engine, scenario, variant and seed give the same run on any machine. `docs/reference/rust.md` has three programs.
//! Each part has a crate of its own below this one (`anachron-checker` judges histories and needs no simulator).

#![warn(missing_docs)]

use std::fmt;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::AtomicBool;

use anachron_checker::Decision;
use anachron_checker::explain::Explanation;
use anachron_experiment::judge::Limits;
use anachron_experiment::shrink::{self, ShrinkError, Shrunk};
use anachron_experiment::soundness::Trouble;
use anachron_experiment::sweep::sweep_together;
use anachron_history::History;
use anachron_trace::{Event, Fingerprint};

pub use anachron_experiment::measure::{Measures, Sums};
pub use anachron_experiment::sweep::Outcome;
pub use anachron_experiment::{ENGINE, Experiment, ExperimentError, Trial};
pub use anachron_scenario::{
    ClientPlan, Cluster, Model, NodeChoice, Scenario, ScheduledFault, ScriptedOperation, Strategy, Variant,
};
pub use anachron_vocabulary::{Endpoint, Key, NodeId, Operation, Value, VirtualDuration, VirtualTime};
pub use anachron_world::{Distribution, Fault, Workload};

/// Why a scenario can't be run.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Error {
    /// It has no variant of this name.
    NoVariant(String),
    /// The variant, or its world, makes no sense.
    Experiment(ExperimentError),
    /// The run can't be made smaller.
    Shrink(ShrinkError),
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoVariant(name) => write!(f, "the scenario has no variant `{name}`"),
            Self::Experiment(error) => error.fmt(f),
            Self::Shrink(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for Error {}

/// What became of one variant under one seed, with everything that happened.
#[derive(Clone, Debug)]
pub struct Run {
    /// The run and its verdict, with the certificate.
    pub trial: Trial,
    events: Vec<Event>,
    explanation: Option<Explanation>,
}

impl Run {
    /// What the clients saw.
    pub fn history(&self) -> &History {
        &self.trial.run.history
    }

    /// What an omniscient observer saw.
    pub fn trace(&self) -> &[Event] {
        &self.events
    }

    /// Whether the history is linearizable, if that could be decided.
    pub fn verdict(&self) -> Decision {
        self.trial.decision()
    }

    /// True if some order explains what the clients saw.
    pub fn is_linearizable(&self) -> bool {
        self.verdict() == Decision::Linearizable
    }

    /// Why no order does.
    pub fn explanation(&self) -> Option<&Explanation> {
        self.explanation.as_ref()
    }

    /// What else went wrong: a broken invariant, clients that are not answered any more.
    pub fn troubles(&self) -> &[Trouble] {
        &self.trial.troubles
    }

    /// Names the run: equal for equal engine, scenario, variant and seed.
    pub fn fingerprint(&self) -> Fingerprint {
        self.trial.run.fingerprint
    }
}

/// A scenario with one variant, which runs this strategy as it is by default, named after it. It has no clients yet, and lasts a
/// second.
pub fn scenario(model: Model, nodes: usize, strategy: &str) -> Scenario {
    Scenario::new(model, nodes, strategy)
}

/// Operations on the scenario's first object, each called at its time, or once the one before has ended.
pub fn script(operations: impl IntoIterator<Item = (VirtualTime, Operation)>) -> Workload {
    let scripted = |(at, operation)| ScriptedOperation { at, key: Key::from_index(0), operation, node: None };
    Workload::Script(operations.into_iter().map(scripted).collect())
}

/// A fault that begins at a time and ends at another one, or never.
pub fn fault(at: VirtualTime, until: Option<VirtualTime>, fault: Fault) -> ScheduledFault {
    let label = fault.label(&|end| end.to_string());
    ScheduledFault { at, until, fault, label }
}

fn lowered<'s>(scenario: &'s Scenario, variant: &str) -> Result<(&'s Variant, Experiment), Error> {
    let variant = scenario.variant(variant).ok_or_else(|| Error::NoVariant(variant.to_owned()))?;
    let mut experiment = Experiment::new(scenario, variant).map_err(Error::Experiment)?;
    // A closure may ask for any measure, and doesn't say so beforehand.
    experiment.weighs_messages = true;
    Ok((variant, experiment))
}

/// Runs a variant under one seed, judges what its clients saw, and keeps everything that happened.
///
/// # Errors
/// When there is no such variant, or it can't be run.
pub fn run(scenario: &Scenario, variant: &str, seed: u64) -> Result<Run, Error> {
    let (_, experiment) = lowered(scenario, variant)?;
    let (trial, events) = experiment.observed_trial(seed, Limits::default(), &AtomicBool::new(false));
    let explanation = experiment.explain_with_extent(&trial);
    Ok(Run { trial, events, explanation })
}

/// Runs a variant under every seed of a range, on all cores. `measure` says what is of interest in each run; what it says comes in
/// the order of the seeds, with what became of each.
///
/// # Errors
/// When there is no such variant, or it can't be run.
pub fn sweep<M: Send + Clone>(
    scenario: &Scenario,
    variant: &str,
    seeds: Range<u64>,
    measure: impl Fn(&Experiment, &Trial) -> M + Sync,
) -> Result<Vec<(Outcome, M)>, Error> {
    let (_, experiment) = lowered(scenario, variant)?;
    let limits = Limits::default();
    let mut found = Vec::new();
    let never = AtomicBool::new(false);
    sweep_together(&[&experiment], seeds, limits.threads, limits, &never, &measure, &mut |outcomes| {
        found.extend_from_slice(outcomes);
        ControlFlow::Continue(())
    });
    Ok(found)
}

/// The smallest story that still fails in the same way as a variant does under this seed.
///
/// # Errors
/// When there is no such variant, it can't be run, or it does not fail.
pub fn smallest(scenario: &Scenario, variant: &str, seed: u64) -> Result<Shrunk, Error> {
    let (variant, _) = lowered(scenario, variant)?;
    let settings = shrink::Settings::default();
    shrink::shrink(scenario, variant, seed, settings, &AtomicBool::new(false), &|_, _| {})
        .map_err(Error::Shrink)
}
