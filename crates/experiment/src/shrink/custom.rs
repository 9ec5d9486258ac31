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
use super::{Assess, Scope, Settings, ShrinkError, ShrinkTarget, Shrinker, Shrunk, Size, explicit, passes};
use crate::Experiment;
use crate::assess::{Assessment, Finding, Kind};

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
    let original = to_assessment(vec![RuleViolation { rule, operations: Vec::new() }]);
    let assess = |scenario: &Scenario, seed| Some(to_assessment(checker(scenario, seed)));
    shrink_schedule(scenario, &original, &assess, settings, interrupted, observe)
}

fn to_assessment(violations: Vec<RuleViolation>) -> Assessment {
    let to_finding = |RuleViolation { rule, operations }| Finding {
        operations,
        ..Finding::new(Kind::Consistency, rule, rule)
    };
    violations.into_iter().map(to_finding).collect()
}

/// Like [`shrink_faults`], but preserves the failure in `original`.
#[doc(hidden)]
pub fn shrink_schedule(
    scenario: &Scenario,
    original: &Assessment,
    assess: Assess<'_>,
    settings: Settings,
    interrupted: &AtomicBool,
    observe: &(dyn Fn(u64, Size) + Sync),
) -> (Scenario, u64) {
    let mut search = Search::new(scenario.clone(), original, assess, settings, interrupted, observe);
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
        let variant = &scenario.variants[0];
        let experiment = (self.prepare)(scenario, variant).map_err(ShrinkError::Experiment)?;
        let run = experiment.run_unobserved(variant.seed, self.interrupted);
        let explicit = explicit::from_run(scenario, variant, &experiment, variant.seed, &run);
        let original = to_assessment(checker(&explicit, variant.seed));
        if self.interrupted.load(Ordering::Relaxed) {
            return Err(ShrinkError::Interrupted);
        }
        let assess = |scenario: &Scenario, seed| Some(to_assessment(checker(scenario, seed)));
        self.shrink_assessed(scenario, &run, &original, &assess, Scope::Elements)
    }
}
