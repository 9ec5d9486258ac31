//! Shrinks a failing run by removing operations, faults, nodes and clients while it fails in the same way.
//!
//! ```text
//! 983 operations, 14 faults, 5 nodes   →   3 operations, 1 fault, 3 nodes
//! ```
//!
//! The run's random operations and faults are first [made explicit](make_explicit), so that each can be
//! removed separately. A candidate is accepted if its assessment reproduces that of the original run. If an injected bug
//! causes the failure, the candidate must also pass without the bug. Plain deletion comes first. Later passes try each
//! candidate with several seeds, because removing an event changes the timing of the others.
//!
//! The result does not depend on the number of threads.

mod budgeted;
mod declare;
mod describe;
mod edit;
mod explicit;
mod failure;
mod losses;
mod passes;
mod schedule;
mod search;
mod shortcuts;
mod strategy;
mod values;

use std::fmt;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_scenario::{Scenario, Variant};
use anachron_sim::Run;

pub use declare::{KEPT_BY_SHRINKING, declare_results};
pub use describe::expect_observed;
pub(crate) use describe::{describe_scenario, expecting_success};
pub(crate) use edit::relabel_faults;
pub(crate) use explicit::effective_faults;
pub use explicit::make_explicit;
pub use failure::Failure;
pub use schedule::shrink_schedule;
pub use strategy::Constraints;
pub(crate) use strategy::without_bug;

use crate::assess::{Assessment, LINEARIZABILITY, Severity};
use crate::check::Limits;
pub use crate::run::Prepare;
use crate::{Experiment, ExperimentError};
use search::Search;

/// The suffix of the ID of a shrunk scenario that is checked against a mode.
pub(crate) const REDUCED_SUFFIX: &str = "-reduced";

/// The suffix of the ID of any other shrunk scenario.
pub(crate) const SMALLEST_SUFFIX: &str = "-smallest";

/// A function that runs and assesses a candidate with a seed. It returns `None` for one that cannot or must not be used.
pub type Assess<'a> = &'a (dyn Fn(&Scenario, u64) -> Option<Assessment> + Sync);

/// What the shrinker may change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// Anything, including times and settings.
    Everything,
    /// Only which faults, operator actions, operations and nodes there are. The nodes keep their time to recover.
    Elements,
}

/// The resource limits for shrinking.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The number of worker threads.
    pub threads: NonZeroUsize,
    /// The limits for checking one history.
    pub limits: Limits,
    /// The number of runs after which the search stops. The last batch of candidates may exceed it.
    pub most_runs: u64,
}

impl Default for Settings {
    fn default() -> Self {
        let limits = Limits::default();
        Self { threads: limits.threads, limits, most_runs: 30_000 }
    }
}

/// The size of a scenario, ordered primarily by the total number of operations and faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Size {
    /// The number of operations.
    pub operations: usize,
    /// The number of faults.
    pub faults: usize,
    /// The number of nodes.
    pub nodes: usize,
    /// The number of clients.
    pub clients: usize,
}

impl Size {
    /// Returns the size of a scenario whose operations and faults are all scripted.
    pub fn of(scenario: &Scenario) -> Self {
        Self {
            operations: edit::operation_count(scenario),
            faults: scenario.faults.len(),
            nodes: scenario.cluster.nodes.len(),
            clients: scenario.clients.len(),
        }
    }

    /// Returns whether the scenario is small enough to understand at a glance.
    fn is_small(self) -> bool {
        self.operations <= 6 && self.faults <= 3
    }
}

impl Ord for Size {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        let key = |size: &Self| (size.operations + size.faults, size.nodes, size.clients, size.faults);
        key(self).cmp(&key(other))
    }
}

impl PartialOrd for Size {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

/// Formats as `3 operations, 1 fault, 3 nodes, 2 clients`.
impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { operations, faults, nodes, clients } = *self;
        let mut parts = Vec::new();
        for (count, noun) in
            [(operations, "operation"), (faults, "fault"), (nodes, "node"), (clients, "client")]
        {
            parts.push(format!("{count} {noun}{}", if count == 1 { "" } else { "s" }));
        }
        f.write_str(&parts.join(", "))
    }
}

/// The result of shrinking a failing run.
#[derive(Clone, PartialEq, Debug)]
pub struct Shrunk {
    /// The smallest scenario found. Its first variant fails with its default seed. If an injected bug causes
    /// the failure and the scenario passes without it, a second variant omits the bug.
    pub scenario: Scenario,
    /// The failure.
    pub failure: Failure,
    /// The size before shrinking.
    pub before: Size,
    /// The size after shrinking.
    pub after: Size,
    /// The number of runs used.
    pub runs: u64,
    /// Whether the search was interrupted or used up its runs, so that a smaller scenario may exist.
    pub is_cut_short: bool,
}

/// The reason why a run cannot be shrunk.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ShrinkError {
    /// The variant cannot be run.
    #[error(transparent)]
    Experiment(ExperimentError),
    /// The run does not fail.
    #[error("nothing to shrink: the run is linearizable, violates no invariant and has no liveness failure")]
    Sound,
    /// The checker did not reach a verdict.
    #[error("cannot shrink an undecided run: the checker reached its time or memory limit")]
    Undecided,
    /// The first run was interrupted.
    #[error("interrupted before a failing scenario was found")]
    Interrupted,
}

/// Shrinks the run of a variant with one seed. `observe` receives the number of runs and the size after each
/// improvement.
///
/// # Errors
/// Fails if the variant cannot be run, or if the first run passes, is undecided or is interrupted.
pub fn shrink(
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
    settings: Settings,
    interrupted: &AtomicBool,
    observe: &(dyn Fn(u64, Size) + Sync),
) -> Result<Shrunk, ShrinkError> {
    Shrinker { prepare: &Experiment::new, is_slow: false, settings, interrupted, observe }
        .shrink(scenario, variant, seed)
}

/// A shrinker whose experiments are built by a closure, so that the strategy need not be in a table.
#[derive(Clone, Copy)]
pub struct Shrinker<'a> {
    /// Prepares each candidate.
    pub prepare: Prepare<'a>,
    /// Whether runs are so slow that only hundreds can be tried.
    pub is_slow: bool,
    /// The resource limits.
    pub settings: Settings,
    /// Stops the search when set.
    pub interrupted: &'a AtomicBool,
    /// Receives the number of runs and the smallest size so far.
    pub observe: &'a (dyn Fn(u64, Size) + Sync),
}

impl<'a> Shrinker<'a> {
    /// Shrinks the run of a variant with one seed.
    ///
    /// # Errors
    /// Fails if the variant cannot be run, or if the first run passes, is undecided or is interrupted.
    pub fn shrink(self, scenario: &Scenario, variant: &Variant, seed: u64) -> Result<Shrunk, ShrinkError> {
        self.shrink_case(scenario, variant, seed, None)
    }

    /// Shrinks `run`, a run of the scenario's first variant, while `assess` finds the failure in `original`.
    ///
    /// # Errors
    /// Fails if the run has not failed, or if its failure cannot be reproduced.
    pub fn shrink_assessed(
        self,
        scenario: &Scenario,
        run: &Run,
        original: &'a Assessment,
        assess: Assess<'a>,
        scope: Scope,
    ) -> Result<Shrunk, ShrinkError> {
        require_failure(original)?;
        let variant = &scenario.variants[0];
        let experiment = (self.prepare)(scenario, variant).map_err(ShrinkError::Experiment)?;
        let explicit = explicit::from_run(scenario, variant, &experiment, variant.seed, run);
        let before = Size::of(&explicit);
        let mut search = self.search(explicit, original, assess);
        search.declared = experiment.strategy.declared();
        passes::run(&mut search, scope);
        let is_ordinary = original.findings()[0].rule == LINEARIZABILITY && scope == Scope::Everything;
        self.finish(search, before, |search| {
            if is_ordinary {
                describe::finish_scenario(self, scenario, variant.seed, search)
            } else {
                describe::finish_custom_scenario(scenario, variant.seed, search)
            }
        })
    }

    fn search(self, start: Scenario, original: &'a Assessment, assess: Assess<'a>) -> Search<'a> {
        let is_program = self.is_slow
            && (self.prepare)(&start, &start.variants[0])
                .is_ok_and(|first| first.strategy.declared().is_program);
        if is_program {
            (self.observe)(1, Size::of(&start));
        }
        let mut search = Search::new(start, original, assess, self.settings, self.interrupted, self.observe);
        (search.is_slow, search.runs) = (self.is_slow, 1);
        search.is_program = is_program;
        search
    }

    /// Returns the best scenario of a search, even if that was interrupted.
    fn finish(
        self,
        search: Search<'_>,
        before: Size,
        describe: impl FnOnce(Search<'_>) -> Scenario,
    ) -> Result<Shrunk, ShrinkError> {
        let is_interrupted = self.interrupted.load(Ordering::Relaxed);
        if search.evidence.is_none() {
            return Err(if is_interrupted {
                ShrinkError::Interrupted
            } else {
                ShrinkError::not_reproduced()
            });
        }
        let (failure, after, runs) =
            (Failure::from_symptoms(search.original), Size::of(&search.best), search.runs);
        let is_cut_short = is_interrupted
            || runs >= self.settings.most_runs
            || (search.is_out_of_steps)()
            || search.is_over_budget();
        // With another engine version, the same seed may give a run that does not fail.
        let scenario = Scenario { engine: Some(search.best.engine_version()), ..describe(search) };
        Ok(Shrunk { scenario, failure, before, after, runs, is_cut_short })
    }
}

impl ShrinkError {
    /// Returns the error for a failure that a saved scenario would not show.
    pub fn not_reproduced() -> Self {
        let message = "cannot shrink the run: its failure does not recur in a saved scenario";
        Self::Experiment(ExperimentError::World(message.into()))
    }
}

impl Shrunk {
    /// Describes the size after shrinking, including any operator actions.
    pub fn size_text(&self) -> String {
        match self.scenario.operator.len() {
            0 => self.after.to_string(),
            1 => format!("{}, 1 operator action", self.after),
            actions => format!("{}, {actions} operator actions", self.after),
        }
    }
}

fn require_failure(assessment: &Assessment) -> Result<(), ShrinkError> {
    match assessment.severity() {
        Severity::Pass | Severity::Empty => Err(ShrinkError::Sound),
        Severity::Undecided => Err(ShrinkError::Undecided),
        Severity::Failure | Severity::Violation => Ok(()),
    }
}
