//! Shrinks a run that fails a custom checker, for properties other than linearizability.
//!
//! ```text
//! 1,012 operations, 6 faults, 5 nodes: a broadcast is lost   →   2 operations, 1 fault, 2 nodes
//! ```
//!
//! [`shrink_by`] only removes faults, operator actions, clients, operations and nodes, adjusting quorum
//! sizes to match. It does not change times or other settings, because the checker may allow the nodes some
//! time to converge. [`shrink_faults`] shrinks only the faults and the duration.

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_scenario::{Scenario, Variant};

use super::search::Search;
use super::{
    Failure, Settings, ShrinkError, ShrinkTarget, Shrinker, Shrunk, Size, describe, explicit, passes,
};
use crate::{ENGINE, Experiment};

/// A violation that a custom checker reports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RuleViolation {
    /// The name of the violated rule, such as `Durability`.
    pub rule: &'static str,
    /// The operations that demonstrate it, each as a client index and an index into that client's operations.
    pub operations: Vec<(usize, usize)>,
}

/// A function that runs the only variant of a scenario with a seed, and returns the violations.
pub type CustomChecker<'a> = &'a (dyn Fn(&Scenario, u64) -> Vec<RuleViolation> + Sync);

/// Like [`shrink_with`](super::shrink_with), for the first variant of a scenario. A candidate is accepted if
/// it violates the first rule that `checker` reports for the original run.
///
/// # Errors
/// Fails if the variant cannot be run, if `checker` reports no violation, or if the first run is interrupted.
pub fn shrink_by(
    checker: CustomChecker<'_>,
    target: ShrinkTarget,
    scenario: &Scenario,
    settings: Settings,
    interrupted: &AtomicBool,
    observe: &(dyn Fn(u64, Size) + Sync),
) -> Result<Shrunk, ShrinkError> {
    let prepare = &|scenario: &Scenario, variant: &Variant| {
        Experiment::with_strategies(target.strategies, scenario, variant)
    };
    Shrinker { prepare, is_slow: target.is_slow, settings, interrupted, observe }.shrink_by(checker, scenario)
}

/// Shrinks only the faults and the duration of a scenario whose first variant violates `rule`, and returns the result with the
/// number of runs. `checker` runs each candidate itself, so the scenario's strategy and clients are ignored.
pub fn shrink_faults(
    scenario: &Scenario,
    rule: &'static str,
    checker: CustomChecker<'_>,
    settings: Settings,
    interrupted: &AtomicBool,
    observe: &(dyn Fn(u64, Size) + Sync),
) -> (Scenario, u64) {
    let mut search = Search {
        best: scenario.clone(),
        failure: Failure { anomaly: None, breaks: Some(rule), trouble: None },
        panic_location: None,
        custom_checker: Some(checker),
        caused_by_bug: false,
        runs: 0,
        max_runs: settings.most_runs,
        max_steps: u64::MAX,
        settings,
        prepare: None,
        is_slow: true,
        interrupted,
        on_progress: observe,
    };
    passes::run_fault_passes(&mut search);
    (search.best, search.runs)
}

impl Shrinker<'_> {
    /// Shrinks the run of a scenario's first variant, keeping the first violation that a custom checker
    /// reports.
    ///
    /// # Errors
    /// Fails if the variant cannot be run, if `checker` reports no violation, or if the first run is
    /// interrupted.
    pub fn shrink_by(self, checker: CustomChecker<'_>, scenario: &Scenario) -> Result<Shrunk, ShrinkError> {
        let Self { prepare, is_slow, settings, interrupted, observe } = self;
        let variant = &scenario.variants[0];
        let experiment = prepare(scenario, variant).map_err(ShrinkError::Experiment)?;
        let run = experiment.run_unobserved(variant.seed, interrupted);
        let best = explicit::from_run(scenario, variant, &experiment, variant.seed, &run);
        let violations = checker(&best, variant.seed);
        if interrupted.load(Ordering::Relaxed) {
            return Err(ShrinkError::Interrupted);
        }
        let RuleViolation { rule, operations } = violations.first().ok_or(ShrinkError::Sound)?;
        let failure = Failure { anomaly: None, breaks: Some(rule), trouble: None };
        let before = Size::of(&best);
        let mut search = Search {
            best,
            failure,
            panic_location: None,
            custom_checker: Some(checker),
            caused_by_bug: false,
            runs: 2,
            max_runs: settings.most_runs,
            max_steps: u64::MAX,
            settings,
            prepare: Some(prepare),
            is_slow,
            interrupted,
            on_progress: observe,
        };
        passes::run_removal_passes(&mut search, operations);
        let (after, runs, stopped_early) = (Size::of(&search.best), search.runs, search.should_stop());
        let mut smallest = describe::finish_custom_scenario(scenario, variant.seed, search.best, failure);
        smallest.engine = Some(ENGINE);
        Ok(Shrunk { scenario: smallest, failure, before, after, runs, is_cut_short: stopped_early })
    }
}
