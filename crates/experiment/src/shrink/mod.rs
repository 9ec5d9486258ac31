//! Shrinks a failing run by removing operations, faults, nodes and clients while it fails in the same way.
//!
//! ```text
//! 983 operations, 14 faults, 5 nodes   →   3 operations, 1 fault, 3 nodes
//! ```
//!
//! The run's random operations and faults are first [made explicit](make_explicit), so that each can be
//! removed separately. A candidate is accepted if it has the same [`Failure`] and, for a panic, the same
//! location. If an injected bug causes the failure, the candidate must also be linearizable and violate no
//! invariant without the bug. Most passes try each candidate with several seeds, because removing an event
//! changes the timing of the others.
//!
//! The result does not depend on the number of threads.

mod custom;
mod describe;
mod edit;
mod explicit;
mod failure;
mod passes;
mod search;

use std::fmt;
use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::VerdictKind;
use anachron_scenario::{Scenario, Variant};

pub use custom::{CustomChecker, RuleViolation, shrink_by, shrink_faults};
pub(crate) use describe::{describe_scenario, expecting_success};
pub use explicit::make_explicit;
pub use failure::Failure;

use crate::check::Limits;
#[cfg(feature = "simulation")]
pub use crate::renamed::shrink::*;
use crate::strategy::{STRATEGIES, StrategyEntry};
use crate::{ENGINE, Experiment, ExperimentError};
use search::{Search, is_safe, without_bug};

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

/// The strategy table that the shrinker uses, and whether its runs are slow.
#[derive(Clone, Copy)]
pub struct ShrinkTarget {
    /// The strategies that the scenario may name.
    pub strategies: &'static [StrategyEntry],
    /// Whether runs are so slow that only hundreds can be tried, instead of thousands.
    pub is_slow: bool,
}

impl Default for ShrinkTarget {
    fn default() -> Self {
        Self { strategies: &STRATEGIES, is_slow: false }
    }
}

/// The number of runs to spend on one failing seed before trying another that fails in the same way.
const RUNS_PER_ATTEMPT: u64 = 8_000;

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
}

impl Size {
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

/// Returns a copy of `scenario` with only this variant and seed.
fn single_variant(scenario: &Scenario, variant: &Variant, seed: u64) -> Scenario {
    Scenario { variants: vec![Variant { seed, ..variant.clone() }], ..scenario.clone() }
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
    shrink_with(ShrinkTarget::default(), scenario, variant, seed, settings, interrupted, observe)
}

/// Like [`shrink`], with a custom table of strategies.
///
/// # Errors
/// See [`shrink`].
pub fn shrink_with(
    target: ShrinkTarget,
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
    settings: Settings,
    interrupted: &AtomicBool,
    observe: &(dyn Fn(u64, Size) + Sync),
) -> Result<Shrunk, ShrinkError> {
    let prepare = &|scenario: &Scenario, variant: &Variant| {
        Experiment::with_strategies(target.strategies, scenario, variant)
    };
    Shrinker { prepare, is_slow: target.is_slow, settings, interrupted, observe }
        .shrink(scenario, variant, seed)
}

/// A function that prepares a variant to run. The shrinker skips candidates for which it fails.
pub type Prepare<'a> = &'a (dyn Fn(&Scenario, &Variant) -> Result<Experiment, ExperimentError> + Sync);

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

impl Shrinker<'_> {
    /// Shrinks the run of a variant with one seed.
    ///
    /// # Errors
    /// Fails if the variant cannot be run, or if the first run passes, is undecided or is interrupted.
    pub fn shrink(self, scenario: &Scenario, variant: &Variant, seed: u64) -> Result<Shrunk, ShrinkError> {
        let Self { prepare, is_slow, settings, interrupted, observe } = self;
        let is_interrupted = || interrupted.load(Ordering::Relaxed);
        let variant = &describe::expecting_success(variant);
        let experiment = prepare(scenario, variant).map_err(ShrinkError::Experiment)?;
        let result = experiment.run(seed, settings.limits, interrupted);
        if is_interrupted() {
            return Err(ShrinkError::Interrupted);
        }
        let failure = Failure::of(&experiment, &result).ok_or(match result.verdict_kind() {
            VerdictKind::Undecided => ShrinkError::Undecided,
            _ => ShrinkError::Sound,
        })?;
        let caused_by_bug = !variant.strategy.weakenings.is_empty() && {
            let fixed = prepare(scenario, &without_bug(variant)).map_err(ShrinkError::Experiment)?;
            is_safe(&fixed, &fixed.run(seed, settings.limits, interrupted))
        };
        let search = |best: Scenario, runs: u64| Search {
            best,
            failure,
            panic_location: failure::panic_location(&result),
            custom_checker: None,
            caused_by_bug,
            runs,
            max_runs: settings.most_runs.min(runs + RUNS_PER_ATTEMPT),
            max_steps: result.run.statistics.steps * 4 + 100_000,
            settings,
            prepare: Some(prepare),
            is_slow,
            interrupted,
            on_progress: observe,
        };
        let mut smallest = search(explicit::from_run(scenario, variant, &experiment, seed, &result.run), 2);
        let before = Size::of(&smallest.best);
        passes::run_all(&mut smallest);
        // A failure that depends on rare timing may shrink further when starting from another seed.
        let (mut runs, mut latest_seed, mut source_seed) = (smallest.runs, seed, seed);
        while !is_slow
            && !Size::of(&smallest.best).is_small()
            && runs < settings.most_runs
            && !is_interrupted()
        {
            let mut attempt = search(single_variant(scenario, variant, latest_seed), runs);
            let Some(other) = attempt.next_failing_seed(latest_seed) else { break };
            latest_seed = other;
            let run = experiment.run_unobserved(other, interrupted);
            attempt.best = explicit::from_run(scenario, variant, &experiment, other, &run);
            passes::run_all(&mut attempt);
            runs = attempt.runs;
            if Size::of(&attempt.best) < Size::of(&smallest.best) {
                (smallest, source_seed) = (attempt, other);
            }
        }
        let stopped_early = is_interrupted() || runs >= settings.most_runs;
        let after = Size::of(&smallest.best);
        let mut scenario = describe::finish_scenario(scenario, source_seed, smallest);
        // With another engine version, the same seed may give a run that does not fail.
        scenario.engine = Some(ENGINE);
        Ok(Shrunk { scenario, failure, before, after, runs, is_cut_short: stopped_early })
    }
}
