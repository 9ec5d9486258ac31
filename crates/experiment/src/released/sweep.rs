//! The released result of one seed of a sweep, and the functions that deliver such results.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::AtomicBool;

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_trace::Fingerprint;

use crate::assess::{AssessedRun, Assessor, SeedSearch};
use crate::check::Limits;
use crate::run_failure::RunFailure;
use crate::sweep::{SameRun, Summary};
use crate::{Experiment, RunResult};

/// The result of one seed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// The run's fingerprint.
    pub fingerprint: Fingerprint,
    /// The verdict.
    pub decision: VerdictKind,
    /// The kind of anomaly, if there is one.
    pub kind: Option<AnomalyKind>,
    /// The number of operations in the counterexample, or 0 if there is none.
    pub core: usize,
    /// Whether the replicas converged after healing, if that was checked.
    pub converged: Option<bool>,
    /// Whether a probe operation succeeded after healing, if that was checked.
    pub progressed: Option<bool>,
    /// Whether the run ended early because it reached the step limit.
    pub cut_off: bool,
    /// Whether the history is vacuous: it has no successful operations.
    pub observes_nothing: bool,
    /// The failures of the run other than its verdict.
    pub troubles: Vec<RunFailure>,
}

impl Outcome {
    /// Summarizes a run. The verdict refers to linearizability.
    fn of_run(AssessedRun { result, anomaly, .. }: &AssessedRun) -> Self {
        let violation = result.verdict().first_violation(&result.run.history);
        let final_state = result.run.rest.as_ref();
        Self {
            seed: result.seed,
            fingerprint: result.run.fingerprint,
            decision: result.verdict_kind(),
            kind: *anomaly,
            core: violation.map_or(0, |(_, counterexample)| counterexample.operations.len()),
            converged: final_state.and_then(anachron_sim::FinalState::convergence),
            progressed: final_state.map(|final_state| final_state.progressed),
            cut_off: result.run.step_limit_reached,
            observes_nothing: result.run.history.is_vacuous(),
            troubles: result.failures().to_vec(),
        }
    }

    /// Returns whether the run failed for a reason other than its verdict. If the history is not
    /// linearizable, only a panic counts.
    pub fn has_run_failure(&self) -> bool {
        self.troubles
            .iter()
            .any(|failure| self.decision != VerdictKind::NotLinearizable || failure.is_panic())
    }
}

impl Summary {
    /// Adds one outcome. The order of calls does not matter.
    pub fn add(&mut self, outcome: &Outcome) {
        self.merge(&Self::of_outcome(outcome));
    }

    /// Returns the summary of a single seed.
    fn of_outcome(outcome: &Outcome) -> Self {
        let seed = outcome.seed;
        let is_violation = outcome.decision == VerdictKind::NotLinearizable;
        let is_undecided = outcome.decision == VerdictKind::Undecided;
        let has_diverged = outcome.converged == Some(false);
        let is_stuck = outcome.progressed == Some(false);
        let anomaly = if is_violation { outcome.kind } else { None };

        let mut troubles = BTreeMap::new();
        for failure in &outcome.troubles {
            let kind = if let RunFailure::Broken(violation) = failure {
                violation.invariant
            } else {
                failure.name()
            };
            troubles.entry(kind).or_insert((0, seed, failure.to_string())).0 += 1;
        }
        Self {
            seeds: 1,
            violations: is_violation.into(),
            undecided: is_undecided.into(),
            diverged: has_diverged.into(),
            stuck: is_stuck.into(),
            cut_off: outcome.cut_off.into(),
            nothing_observed: outcome.observes_nothing.into(),
            troubles,
            unsound: outcome.has_run_failure().into(),
            first_violation: is_violation.then_some(seed),
            first_undecided: is_undecided.then_some(seed),
            first_diverged: has_diverged.then_some(seed),
            first_stuck: is_stuck.then_some(seed),
            smallest_core: is_violation.then_some(outcome.core),
            kinds: anomaly.into_iter().map(|kind| (kind, (1, seed))).collect(),
            same_run: SameRun::All(outcome.fingerprint),
            interrupted: false,
        }
    }
}

/// Runs and checks every seed in a range.
///
/// `observe` is called with each outcome in seed order, regardless of the number of threads. Setting
/// `interrupted` stops the sweep early, and the reported seeds are then a prefix of the range.
pub fn sweep(
    experiment: &Experiment,
    seeds: Range<u64>,
    threads: NonZeroUsize,
    limits: Limits,
    interrupted: &AtomicBool,
    observe: &mut (dyn FnMut(&Outcome) + Send),
) -> Summary {
    let mut summary = Summary::default();
    let mut on_seed = |outcomes: &[(Outcome, ())]| {
        for (outcome, ()) in outcomes {
            summary.add(outcome);
            observe(outcome);
        }
        ControlFlow::Continue(())
    };
    let no_metrics = |_: &Experiment, _: &RunResult| ();
    sweep_together(&[experiment], seeds.clone(), threads, limits, interrupted, &no_metrics, &mut on_seed);
    summary.interrupted = summary.seeds < seeds.end.saturating_sub(seeds.start);
    summary
}

/// A callback that receives one seed's outcome in each experiment and decides whether to continue.
pub type SeedCallback<'t, M> = dyn FnMut(&[(Outcome, M)]) -> ControlFlow<()> + Send + 't;

/// Runs and checks several experiments with every seed in a range, so that the experiments can be compared
/// seed by seed.
///
/// `measure` extracts additional data from each run, for example with
/// [`Metrics::from_run`](crate::metrics::Metrics::from_run). `on_seed` is called in seed order, with the
/// outcomes in the order of `experiments`. The sweep stops early if `on_seed` breaks or `interrupted` is set.
pub fn sweep_together<M: Send>(
    experiments: &[&Experiment],
    seeds: Range<u64>,
    threads: NonZeroUsize,
    limits: Limits,
    interrupted: &AtomicBool,
    measure: &(dyn Fn(&Experiment, &RunResult) -> M + Sync),
    on_seed: &mut SeedCallback<'_, M>,
) {
    let per_thread_limits = Limits { threads, ..limits }.per_thread();
    let work = |row: usize, seed| {
        let experiment = experiments[row];
        let run = Assessor::new(experiment, per_thread_limits, interrupted).run_to_end(experiment, seed)?;
        Some((Outcome::of_run(&run), measure(experiment, &run.result)))
    };
    SeedSearch { seeds, rows: experiments.len(), time: None, threads, interrupted }
        .run(&work, &mut |outcomes| on_seed(&outcomes));
}
