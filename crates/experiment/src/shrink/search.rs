//! Tries candidate scenarios, and replaces the best so far with the first one that still fails.
//!
//! Candidates run in parallel, each with the current failing seed and optionally with others. The first
//! failing candidate by index is accepted, so the result does not depend on the number of threads.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::thread;

use anachron_scenario::Scenario;
use anachron_strategies::Declared;

use super::{Assess, Settings, Size, budgeted};
use crate::assess::{Assessment, Finding};

/// The state of a search for a smaller failing scenario.
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Search<'a> {
    /// The smallest failing scenario so far. It has one variant, with the failing seed.
    pub best: Scenario,
    /// The assessment of `best`, or `None` until a run has reproduced the failure.
    pub evidence: Option<Assessment>,
    /// The assessment of the run whose failure is preserved.
    pub original: &'a Assessment,
    pub assess: Assess<'a>,
    /// What the strategy declares about its options and the roles of its nodes.
    pub declared: Declared,
    /// Whether an injected bug causes the failure, so that the same run passes without it.
    pub caused_by_bug: bool,
    /// The number of runs so far: one per candidate and seed tried. Speculative runs by other threads and reruns without the
    /// injected bug are not counted.
    pub runs: u64,
    /// The number of runs after which no further batch of candidates starts. Unless runs are slow, the last
    /// batch may exceed it.
    pub max_runs: u64,
    /// See [`Shrinker::is_slow`](super::Shrinker::is_slow).
    pub is_slow: bool,
    /// Whether the nodes are processes, so that the search has a `budget`.
    pub is_program: bool,
    /// The total [cost](budgeted::cost) of rejected candidates after which no further one starts.
    pub budget: Option<u64>,
    /// The cost of the rejected candidates so far, if there is a budget.
    spent: u64,
    /// Whether candidates must have the original's cause, which few random subsets do.
    pub keeps_cause: bool,
    /// Returns whether a limit on simulation steps has been reached.
    pub is_out_of_steps: &'a (dyn Fn() -> bool + Sync),
    /// Receives the number of operations and faults from which each candidate is built, even if it is never run.
    pub on_build: &'a (dyn Fn(usize) + Sync),
    /// If runs are slow, the candidates and seeds that were tried since `best` last changed.
    rejected: Vec<(Scenario, u64)>,
    /// The smallest size so far. A new attempt starts from a larger scenario.
    smallest: Option<Size>,
    settings: Settings,
    interrupted: &'a AtomicBool,
    on_progress: &'a (dyn Fn(u64, Size) + Sync),
}

/// The number of seeds to try when looking for another run with the same failure.
const MAX_SEEDS_SEARCHED: usize = 500;

/// The maximum number of rejected candidates that are remembered.
const MAX_REJECTED: usize = 100;

impl<'a> Search<'a> {
    /// Creates a search with slow runs, which starts from `best`.
    pub(super) fn new(
        best: Scenario,
        original: &'a Assessment,
        assess: Assess<'a>,
        settings: Settings,
        interrupted: &'a AtomicBool,
        on_progress: &'a (dyn Fn(u64, Size) + Sync),
    ) -> Self {
        Self {
            best,
            evidence: None,
            original,
            assess,
            declared: Declared::new(),
            caused_by_bug: false,
            runs: 0,
            max_runs: settings.most_runs,
            is_slow: true,
            is_program: false,
            budget: None,
            spent: 0,
            keeps_cause: false,

            is_out_of_steps: &|| false,
            on_build: &|_| {},
            rejected: Vec::new(),
            smallest: None,
            settings,
            interrupted,
            on_progress,
        }
    }

    /// Returns whether the failure can be detected without healing.
    pub(super) fn is_safety_violation(&self) -> bool {
        self.original.symptoms().all(|finding| finding.kind.is_safety())
    }

    /// Returns the findings of the best scenario that correspond to the original failure.
    pub(super) fn symptoms(&self) -> impl Iterator<Item = &Finding> {
        let find =
            |symptom| self.evidence.as_ref()?.findings().iter().find(|finding| finding.matches(symptom));
        self.original.symptoms().filter_map(find)
    }

    /// Returns the operations of the best scenario that demonstrate the failure, as client and script indices.
    pub(super) fn counterexample(&self) -> Vec<(usize, usize)> {
        self.symptoms().flat_map(|finding| finding.operations.iter().copied()).collect()
    }

    /// Runs a candidate, and returns its assessment if it fails in the same way as the original.
    pub(super) fn reproduce(&self, candidate: &Scenario, seed: u64) -> Option<Assessment> {
        (self.assess)(candidate, seed).filter(|assessment| assessment.reproduces(self.original))
    }

    /// Returns whether the search was interrupted or has used up its runs.
    pub(super) fn should_stop(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
            || self.runs >= self.max_runs
            || (self.is_out_of_steps)()
            || self.is_over_budget()
    }

    pub(super) fn is_over_budget(&self) -> bool {
        self.budget.is_some_and(|budget| self.spent >= budget)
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
        let seeds_per_candidate = 1 + usize::try_from(other_seeds).unwrap_or(0);
        let prepared: Vec<OnceLock<Option<Scenario>>> = (0..candidates).map(|_| OnceLock::new()).collect();
        let case = |job: usize| {
            let index = job / seeds_per_candidate;
            let candidate = prepared[index].get_or_init(|| {
                let size = Size::of(&self.best);
                (self.on_build)(size.operations + size.faults);
                make(&self.best, index)
            });
            let candidate = candidate.as_ref()?;
            let seed = match job % seeds_per_candidate {
                0 => candidate.variants[0].seed,
                other => other as u64,
            };
            let is_new =
                !self.rejected.iter().any(|(other, other_seed)| *other_seed == seed && other == candidate);
            is_new.then_some((candidate, seed))
        };
        let (next, found) = (AtomicUsize::new(0), AtomicUsize::new(usize::MAX));
        let failing = Mutex::new(Vec::new());
        let mut jobs = candidates * seeds_per_candidate;
        if self.is_slow {
            jobs = jobs.min(usize::try_from(self.max_runs - self.runs).unwrap_or(usize::MAX));
        }
        if let Some(budget) = self.budget {
            let affordable = (budget - self.spent).div_ceil(budgeted::cost(&self.best));
            jobs = jobs.min(usize::try_from(affordable).unwrap_or(usize::MAX));
        }
        let work = || {
            while !self.interrupted.load(Ordering::Relaxed) && !(self.is_out_of_steps)() {
                let job = next.fetch_add(1, Ordering::Relaxed);
                if job >= jobs || job > found.load(Ordering::Relaxed) {
                    break;
                }
                if let Some(assessment) =
                    case(job).and_then(|(candidate, seed)| self.reproduce(candidate, seed))
                {
                    found.fetch_min(job, Ordering::Relaxed);
                    failing.lock().unwrap_or_else(PoisonError::into_inner).push((job, assessment));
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
        let started = found.into_inner().saturating_add(1).min(jobs).min(next.into_inner());
        let tried: Vec<(&Scenario, u64)> = (0..started).filter_map(case).collect();
        self.runs += tried.len() as u64;
        let failing = failing.into_inner().unwrap_or_else(PoisonError::into_inner);
        if self.budget.is_some() {
            let misses = &tried[..tried.len().saturating_sub(usize::from(!failing.is_empty()))];
            self.spent += misses.iter().map(|(candidate, _)| budgeted::cost(candidate)).sum::<u64>();
        }
        let Some((job, assessment)) = failing.into_iter().min_by_key(|(job, _)| *job) else {
            let room = if self.is_slow { MAX_REJECTED - self.rejected.len() } else { 0 };
            self.rejected
                .extend(tried.into_iter().take(room).map(|(candidate, seed)| (candidate.clone(), seed)));
            return None;
        };
        let &(candidate, seed) = tried.last()?;
        self.best.clone_from(candidate);
        self.best.variants[0].seed = seed;
        self.evidence = Some(assessment);
        self.rejected.clear();
        let size = Size::of(&self.best);
        let smallest = *self.smallest.insert(self.smallest.map_or(size, |smallest| smallest.min(size)));
        (self.on_progress)(self.runs, smallest);
        Some(job / seeds_per_candidate)
    }
}
