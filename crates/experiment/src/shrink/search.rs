//! Tries candidate scenarios, and replaces the best so far with the first one that still fails.
//!
//! Candidates run in parallel, each with the current failing seed and optionally with others. The first
//! failing candidate by index is accepted, so the result does not depend on the number of threads.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;

use anachron_scenario::{Scenario, Variant};
use anachron_sim::{Ending, catch_panic};

use super::failure::panic_location;
use super::{CustomChecker, Failure, Prepare, Settings, Size};
use crate::check::Limits;
use crate::run_failure::RunFailure;
use crate::{Experiment, RunResult};

/// The state of a search for a smaller failing scenario.
pub(super) struct Search<'a> {
    /// The smallest failing scenario so far. It has one variant, with the failing seed.
    pub best: Scenario,
    /// The failure to preserve.
    pub failure: Failure,
    /// The location of the panic, if the failure is one.
    pub panic_location: Option<&'a str>,
    /// Replaces the linearizability checker and the invariant monitor, if set.
    pub custom_checker: Option<CustomChecker<'a>>,
    /// Whether an injected bug causes the failure, so that the same run passes without it.
    pub caused_by_bug: bool,
    /// The number of runs so far: one per candidate and seed tried, even if the candidate was invalid.
    /// Speculative runs by other threads and reruns without the injected bug are not counted.
    pub runs: u64,
    /// The number of runs after which no further batch of candidates starts. Unless runs are slow, the last
    /// batch may exceed it.
    pub max_runs: u64,
    /// The step limit of a run. A run that reaches it does not count as failing.
    pub max_steps: u64,
    pub settings: Settings,
    /// Prepares a candidate. `None` if only `custom_checker` can run it.
    pub prepare: Option<Prepare<'a>>,
    /// See [`ShrinkTarget::is_slow`](super::ShrinkTarget::is_slow).
    pub is_slow: bool,
    pub interrupted: &'a AtomicBool,
    pub on_progress: &'a (dyn Fn(u64, Size) + Sync),
}

/// The number of seeds to try when looking for another run with the same failure.
const MAX_SEEDS_SEARCHED: usize = 500;

/// A candidate that is ready to run.
struct Candidate {
    scenario: Scenario,
    experiment: Option<Experiment>,
    /// The same experiment without the injected bug, if that bug causes the failure.
    fixed: Option<Experiment>,
}

impl Search<'_> {
    /// Returns whether the search was interrupted or has used up its runs.
    pub(super) fn should_stop(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed) || self.runs >= self.max_runs
    }

    /// Switches the best scenario to the next seed after `seed` that has the same failure, and returns that
    /// seed. Returns `None` if none is found within [`MAX_SEEDS_SEARCHED`] seeds.
    pub(super) fn next_failing_seed(&mut self, seed: u64) -> Option<u64> {
        let found = self.try_candidates(MAX_SEEDS_SEARCHED, 0, &|best, index| {
            let mut other = best.clone();
            other.variants[0].seed = seed + 1 + index as u64;
            Some(other)
        });
        found.map(|index| seed + 1 + index as u64)
    }

    /// Accepts the first of `candidates` candidates that has the same failure, and returns its index.
    ///
    /// `make` derives each candidate from the best scenario. Each candidate is tried with its own seed and with
    /// `other_seeds` more, or with a sixteenth as many if runs are slow.
    pub(super) fn try_candidates(
        &mut self,
        candidates: usize,
        other_seeds: u64,
        make: &(dyn Fn(&Scenario, usize) -> Option<Scenario> + Sync),
    ) -> Option<usize> {
        if self.should_stop() || candidates == 0 {
            return None;
        }
        let other_seeds = if self.is_slow { other_seeds.div_ceil(16) } else { other_seeds };
        let others: Vec<u64> = (1..=other_seeds).collect();
        let seed_of = |candidate: &Candidate, index: usize| match index {
            0 => candidate.scenario.variants[0].seed,
            other => others[other - 1],
        };
        let seeds_per_candidate = 1 + others.len();
        let prepared: Vec<OnceLock<Option<Candidate>>> = (0..candidates).map(|_| OnceLock::new()).collect();
        let (next, found) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
        let mut jobs = candidates * seeds_per_candidate;
        if self.is_slow {
            jobs = jobs.min(usize::try_from(self.max_runs - self.runs).unwrap_or(usize::MAX));
        }
        let work = || {
            while !self.interrupted.load(Ordering::Relaxed) {
                let job = next.fetch_add(1, Ordering::Relaxed);
                if job >= jobs || job > found.load(Ordering::Relaxed) {
                    break;
                }
                let index = job / seeds_per_candidate;
                let candidate = prepared[index].get_or_init(|| self.candidate(make(&self.best, index)?));
                let fails = |candidate: &Candidate| {
                    self.fails(candidate, seed_of(candidate, job % seeds_per_candidate))
                };
                if candidate.as_ref().is_some_and(fails) {
                    found.fetch_min(job, Ordering::Relaxed);
                }
            }
        };
        let threads = self.settings.threads.get().min(jobs);
        if threads == 1 {
            work();
        } else {
            thread::scope(|scope| {
                for _ in 0..threads {
                    scope.spawn(work);
                }
            });
        }
        let found = found.into_inner();
        self.runs += found.saturating_add(1).min(jobs) as u64;
        if found == usize::MAX {
            return None;
        }
        let index = found / seeds_per_candidate;
        let candidate = prepared.into_iter().nth(index).and_then(OnceLock::into_inner).flatten()?;
        let seed = seed_of(&candidate, found % seeds_per_candidate);
        self.best = candidate.scenario;
        self.best.variants[0].seed = seed;
        (self.on_progress)(self.runs, Size::of(&self.best));
        Some(index)
    }

    fn candidate(&self, scenario: Scenario) -> Option<Candidate> {
        let Some(prepare) = self.prepare else {
            return Some(Candidate { scenario, experiment: None, fixed: None });
        };
        let prepare_variant = |variant: &Variant| {
            let mut experiment = prepare(&scenario, variant).ok()?;
            experiment.world.step_limit = self.max_steps;
            Some(experiment)
        };
        let experiment = Some(prepare_variant(&scenario.variants[0])?);
        let fixed = if self.caused_by_bug {
            Some(prepare_variant(&without_bug(&scenario.variants[0]))?)
        } else {
            None
        };
        Some(Candidate { scenario, experiment, fixed })
    }

    fn fails(&self, candidate: &Candidate, seed: u64) -> bool {
        if let Some(checker) = self.custom_checker {
            return checker(&candidate.scenario, seed)
                .iter()
                .any(|violation| Some(violation.rule) == self.failure.breaks);
        }
        let Some(experiment) = &candidate.experiment else { return false };
        let run = |experiment: &Experiment| self.run_candidate(experiment, seed);
        let fails = run(experiment).is_some_and(|result| {
            // Except for a panic, a failure in a run without successful operations is too degenerate to be useful.
            (self.panic_location.is_some() || !result.run.history.is_vacuous())
                && panic_location(&result) == self.panic_location
                && self.failure.occurs_in(experiment, &result)
        });
        fails
            && candidate
                .fixed
                .as_ref()
                .is_none_or(|fixed| run(fixed).is_some_and(|result| is_safe(fixed, &result)))
    }

    /// Runs a candidate. Returns `None` if the run reaches its step limit or is interrupted, or if a panic
    /// escapes the simulator. A replica's panic that the simulator catches is reported in the result.
    pub(super) fn run_candidate(&self, experiment: &Experiment, seed: u64) -> Option<RunResult> {
        let limits = Limits { threads: std::num::NonZeroUsize::MIN, ..self.settings.limits };
        let run = || experiment.run(seed, limits, self.interrupted);
        let result = catch_panic(run).ok()?;
        (result.run.ending == Ending::TimeUp).then_some(result)
    }
}

/// Returns the variant without its injected bugs.
pub(super) fn without_bug(variant: &Variant) -> Variant {
    let mut fixed = variant.clone();
    fixed.strategy.weakenings.clear();
    fixed
}

/// Returns whether a run is linearizable and violates no invariant. Other run failures are ignored, because
/// shrinking can cause them by ending a scenario too early.
pub(super) fn is_safe(experiment: &Experiment, result: &RunResult) -> bool {
    let violates_invariant = result.failures().iter().any(|failure| matches!(failure, RunFailure::Broken(_)));
    !violates_invariant
        && experiment.explain(result).is_none()
        && result.verdict_kind() == anachron_checker::VerdictKind::Linearizable
}
