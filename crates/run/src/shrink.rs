//! Shrinks a run while keeping the cause of its violation.

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_analysis::Replayer;
use anachron_experiment::assess::{Assessor, UNANSWERED, Variants};
use anachron_experiment::shrink::{Constraints, declare_results};
use anachron_report::Cause;
use anachron_scenario::{Scenario, Variant};

use super::{Runner, ShrinkError, Shrunk, Size};

/// The options of [`Runner::shrink_with`].
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct ShrinkOptions {
    /// See [`Runner::shrink`].
    pub max_runs: Option<u64>,
    /// Whether the anomaly may come to have another cause.
    pub any_cause: bool,
    pub(super) total_steps: Option<u64>,
}

/// A shrunk run, and what became of its cause.
#[derive(Debug)]
#[non_exhaustive]
pub struct Reduction {
    /// The shrunk run.
    pub shrunk: Shrunk,
    /// Sentences that say how the cause has changed, if it has.
    pub change: Option<String>,
    /// The cause that a script of the run must have, unless any will do.
    pub(super) cause: Option<Cause>,
}

impl Runner<'_> {
    /// Reduces the run to a small scenario that fails in the same way, calling `progress` with the best size so far.
    /// If the cause of a violation cannot be kept, the scenario's `source` says so.
    ///
    /// `max_runs` defaults to 30,000, or to 1,000 for a node program.
    ///
    /// # Errors
    /// Fails if the run passes or is undecided, or if `interrupt` is set before its failure is known.
    pub fn shrink(
        &self,
        max_runs: Option<u64>,
        interrupt: &AtomicBool,
        progress: &(dyn Fn(Size) + Sync),
    ) -> Result<Shrunk, ShrinkError> {
        Ok(self
            .shrink_with(ShrinkOptions { max_runs, ..ShrinkOptions::default() }, interrupt, progress)?
            .shrunk)
    }

    /// Like [`shrink`](Self::shrink), with more options.
    ///
    /// # Errors
    /// See [`shrink`](Self::shrink).
    pub fn shrink_with(
        &self,
        options: ShrinkOptions,
        interrupt: &AtomicBool,
        progress: &(dyn Fn(Size) + Sync),
    ) -> Result<Reduction, ShrinkError> {
        let scenario = &self.source.scenario;
        let original = self.cause(scenario, self.variant, self.seed, None, interrupt).unwrap_or_default();
        let is_known = !original.mechanism().is_empty();
        let has_same_cause = |candidate: &Scenario, seed| {
            self.cause(candidate, &candidate.variants[0], seed, Some(&original), interrupt)
                .is_some_and(|cause| cause.keeps_mechanism_of(&original))
        };
        let mut shrunk = self.with_shrinker(options.max_runs, interrupt, progress, |shrinker| {
            let requirements = self.experiment.requirements;
            let free = Constraints { has_same_cause: None, total_steps: options.total_steps };
            if is_known && !options.any_cause {
                let constraints = Constraints { has_same_cause: Some(&has_same_cause), ..free };
                let result =
                    shrinker.shrink_within(scenario, self.variant, self.seed, requirements, constraints);
                // After a search that may have run out of steps, a second one would differ from that of an unlimited call.
                if result != Err(ShrinkError::not_reproduced()) || options.total_steps.is_some() {
                    return result;
                }
            }
            shrinker.shrink_within(scenario, self.variant, self.seed, requirements, free)
        })?;
        let small = &mut shrunk.scenario;
        // This takes further runs, which would delay an interrupted program by seconds.
        if self.source.program.is_none() || !interrupt.load(Ordering::Relaxed) {
            declare_results(self.source.strategies, small, self.limits);
        }
        let mut change = None;
        let mut kept = is_known.then(|| original.clone());
        // A second variant shows that the injected bug is still the cause.
        if let [variant] = &small.variants[..]
            && is_known
            && shrunk.failure.anomaly.is_some()
            && let Some(cause) = self.cause(small, variant, variant.seed, None, interrupt)
            && !cause.keeps_mechanism_of(&original)
        {
            let now = cause.mechanism();
            let now = if now.is_empty() { "another" } else { &now };
            let text = format!("The cause has changed: it was {}, and is now {now}.", original.mechanism());
            small.source = format!("{} {text}", small.source);
            change = Some(text);
            kept = Some(cause).filter(|cause| !cause.mechanism().is_empty());
        }
        Ok(Reduction { shrunk, change, cause: kept.filter(|_| !options.any_cause) })
    }

    /// Describes the run's failure if it only has one that shrinking cannot keep.
    pub fn obstacle_to_shrinking(&self, interrupt: &AtomicBool) -> Option<String> {
        let Scenario { variants, .. } = &self.source.scenario;
        if variants.len() == 1 && self.variant.expect.available.is_empty() {
            return None;
        }
        let prepare = &|scenario: &_, variant: &_| self.source.prepare(scenario, variant);
        let assessor = Assessor {
            variants: Some(Variants { scenario: &self.source.scenario, own: self.variant, prepare }),
            ..Assessor::new(&self.experiment, self.limits, interrupt)
        };
        match assessor.run_to_end(&self.experiment, self.seed)?.result.assessment.findings() {
            [finding] if finding.rule == UNANSWERED => Some(finding.text.clone()),
            _ => None,
        }
    }

    /// Returns the cause of a run's violation, unless it clearly differs from a `wanted` one.
    /// A node program is too slow to replay, and so has none.
    fn cause(
        &self,
        scenario: &Scenario,
        variant: &Variant,
        seed: u64,
        wanted: Option<&Cause>,
        interrupt: &AtomicBool,
    ) -> Option<Cause> {
        if self.source.program.is_some() {
            return None;
        }
        let experiment = self.source.prepare(scenario, variant).ok()?;
        Replayer { scenario, variant, experiment: &experiment, limits: self.limits, interrupted: interrupt }
            .cause(seed, wanted)
    }
}
