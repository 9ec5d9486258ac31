//! Chooses the variants to suggest after a run, by running them.

use std::time::Duration;

use anachron_experiment::catalogue::check_expectations;
use anachron_page::ScenarioRun;
use anachron_scenario::{ExpectedVerdict, Strategy, Variant};

use super::{Report, Runner, Status};
use crate::check::{Limits, VerdictKind};

/// After a run with more steps than this, which take about a tenth of a second, no other variant is tried.
pub(super) const MAX_STEPS: u64 = 500_000;

/// The time limit for checking the history of another variant.
const MAX_CHECK_TIME: Duration = Duration::from_secs(5);

/// The maximum number of other variants that are run unasked.
pub const MAX_OTHER_VARIANTS: usize = 20;

/// The maximum number of variants to suggest.
const MAX_SUGGESTIONS: usize = 2;

/// Variants that have been seen to do what `purpose` says.
#[derive(Debug)]
#[non_exhaustive]
pub struct Advice<'a> {
    /// The variants, with the best first. Never empty.
    pub variants: Vec<&'a Variant>,
    /// The end of a sentence that starts with "Try" and the variants, such as `for a fix`.
    pub purpose: &'static str,
}

impl<'a> Report<'a> {
    /// Suggests a fix after a failure, or a variant that shows the anomaly after a pass.
    ///
    /// `seed` is the seed that the user chose, if any. Without one, following the advice uses the other variant's own
    /// seed, so a fix must pass with that seed as well as with this run's.
    pub fn advice(&self, seed: Option<u64>) -> Option<Advice<'a>> {
        let verdict = self.run.verdict();
        let (candidates, purpose) = match verdict {
            VerdictKind::NotLinearizable => self.candidate_fixes(),
            VerdictKind::Undecided => return None,
            VerdictKind::Linearizable if self.shows_expected_outage() => {
                (self.candidate_fixes().0, "to avoid this failure")
            }
            VerdictKind::Linearizable => return self.anomaly_advice(seed),
        };
        let passes = |variant, seed| {
            self.run_variant(variant, seed).is_some_and(|other| {
                other.run.is_linearizable()
                    && other.status() == Status::Pass
                    && (!self.source().scenario.has_steps()
                        || self.scenario_run().is_answered_in(other.run.history()))
                    && (verdict == VerdictKind::NotLinearizable || other.meets_expectations())
            })
        };
        let this_seed = self.run.trial.seed;
        // Scenarios list their fixes from the weakest to the strongest.
        let fixes = candidates.into_iter().rev().take(MAX_OTHER_VARIANTS).filter(|&variant| {
            let next_seed = seed.unwrap_or(variant.seed);
            passes(variant, this_seed) && (next_seed == this_seed || passes(variant, next_seed))
        });
        let variants: Vec<_> = fixes.take(MAX_SUGGESTIONS).collect();
        (!variants.is_empty()).then_some(Advice { variants, purpose })
    }

    /// Suggests a strategy that has been seen to prevent a script's violation.
    pub fn strategy_to_try(&self) -> Option<&'static str> {
        ScenarioRun::SUGGESTED_STRATEGIES.into_iter().find(|name| {
            let variant = Variant::new(name, Strategy::named(name));
            let other = self.run_variant(&variant, variant.seed);
            other.is_some_and(|other| {
                other.status() == Status::Pass && self.scenario_run().is_answered_in(other.run.history())
            })
        })
    }

    /// Runs another variant of this scenario, with the same overrides. Returns `None` if it cannot run, if this run
    /// was too long to repeat unasked, or if it would start a node program.
    pub fn run_variant(&self, variant: &'a Variant, seed: u64) -> Option<Self> {
        if self.run.trial.run.statistics.steps > MAX_STEPS || self.source().program.is_some() {
            return None;
        }
        let time = self.runner.limits.time.map_or(MAX_CHECK_TIME, |time| time.min(MAX_CHECK_TIME));
        let runner = Runner::new(self.source(), variant).ok()?.seed(seed).full_trace(false);
        runner.limits(Limits { time: Some(time), ..self.runner.limits }).run(self.interrupt).ok()
    }

    fn anomaly_advice(&self, seed: Option<u64>) -> Option<Advice<'a>> {
        let candidates = self
            .other_variants()
            .filter(|variant| variant.expect.verdict == ExpectedVerdict::NotLinearizable);
        let variant = candidates.take(MAX_OTHER_VARIANTS).find(|&variant| {
            self.run_variant(variant, seed.unwrap_or(variant.seed))
                .is_some_and(|other| other.run.verdict() == VerdictKind::NotLinearizable)
        })?;
        Some(Advice { variants: vec![variant], purpose: "to see the anomaly" })
    }

    /// Returns the claimed fixes or, if there are none, the variants that are expected to pass and to stay available.
    fn candidate_fixes(&self) -> (Vec<&'a Variant>, &'static str) {
        let claimed = self.claimed_fixes();
        let is_claimed = |variant: &&Variant| claimed.iter().flatten().any(|fix| fix.name == variant.name);
        let fixes: Vec<_> = self.other_variants().filter(is_claimed).collect();
        if !fixes.is_empty() {
            return (fixes, "for a fix");
        }
        let mut passing: Vec<_> =
            self.other_variants().filter(|variant| !variant.expect.is_anomaly()).collect();
        // A variant that is tested on a single seed may pass by luck.
        let has_ranges = passing.iter().any(|variant| variant.expect.seeds.is_some());
        passing.retain(|variant| !has_ranges || variant.expect.seeds.is_some());
        let purpose = match claimed {
            Some(_) => "for a partial fix",
            None if has_ranges || self.variant().expect.is_anomaly() => "for a fix",
            None => "to see this seed pass",
        };
        (passing, purpose)
    }

    fn other_variants(&self) -> impl Iterator<Item = &'a Variant> {
        self.source().scenario.variants.iter().filter(|variant| variant.name != self.variant().name)
    }

    /// Returns whether the scenario demonstrates a loss of availability or convergence, and this run has it. In a
    /// scenario about a violation, such a loss is the price of a fix.
    fn shows_expected_outage(&self) -> bool {
        let first = &self.source().scenario.variants[0].expect;
        let is_fix = self.claimed_fixes().iter().flatten().any(|fix| fix.name == self.variant().name);
        first.verdict == ExpectedVerdict::Linearizable
            && self.variant().expect.is_anomaly()
            && !is_fix
            && self.meets_expectations()
    }

    fn meets_expectations(&self) -> bool {
        check_expectations(self.variant(), self.experiment(), &self.run.trial).is_empty()
    }
}
