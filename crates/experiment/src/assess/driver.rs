//! Runs the seeds of a search, and decides what a retry may change about the assessment of a run.

use std::num::NonZeroUsize;
use std::ops::{ControlFlow, Range};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use super::{Assessment, Excused, Finding, Kind, Severity};
use crate::sweep::{in_batches, with_lookahead};

/// A system under test whose runs may need a retry.
pub trait Subject {
    /// Everything that determines a run.
    type Case;
    /// What a run produced.
    type Run;
    /// The reason why there is no run.
    type Error;

    /// Runs the case of a retry.
    ///
    /// # Errors
    /// Fails if the case cannot be run.
    fn execute(&self, case: Self::Case) -> Result<Self::Run, Self::Error>;

    /// Returns the findings of every check.
    fn assess(&self, run: &Self::Run) -> Assessment;

    /// Returns a second case to run, if the schedule of `run` was unsuitable for the subject.
    fn retry(&self, run: &Self::Run, assessment: &Assessment) -> Option<Retry<Self::Case>>;

    /// Returns whether `second` tested what failed in `first`, so that the absence of `finding` means something.
    fn retests(&self, _first: &Self::Run, _finding: &Finding, _second: &Self::Run) -> bool {
        true
    }
}

/// A second run of a seed, with an adjusted schedule.
pub struct Retry<C> {
    /// The case to run.
    pub case: C,
    /// The adjustment, as a phrase that follows "a rerun with".
    pub change: &'static str,
    /// The kinds of finding that the original schedule can cause in a correct subject.
    pub may_excuse: &'static [Kind],
    /// Whether the second run is a test in its own right, which is reported instead of the first.
    pub replaces_run: bool,
}

/// Assesses a run, retries it at most once, and returns the run to report with its assessment.
///
/// # Errors
/// Fails if the retry cannot be run.
pub fn assess_with_retry<S: Subject>(subject: &S, run: S::Run) -> Result<(S::Run, Assessment), S::Error> {
    let first = subject.assess(&run);
    let is_allowed =
        |retry: &Retry<_>| first.findings().iter().all(|finding| retry.may_excuse.contains(&finding.kind));
    let Some(Retry { case, change, replaces_run, .. }) = subject.retry(&run, &first).filter(is_allowed)
    else {
        return Ok((run, first));
    };
    let rerun = subject.execute(case)?;
    let second = subject.assess(&rerun);
    let recurs = |finding: &Finding| second.findings().iter().any(|other| other.matches(finding));
    let is_refuted = |finding: &Finding| !recurs(finding) && subject.retests(&run, finding, &rerun);
    let (refuted, standing): (Vec<_>, Vec<_>) = first.findings().iter().cloned().partition(is_refuted);
    let standing = Assessment::from_iter(standing);
    let excused = refuted.into_iter().map(|finding| Excused { finding, change }).collect();
    let supersedes = second.severity() > standing.severity() || standing.findings().iter().all(recurs);
    Ok(if replaces_run && supersedes {
        (rerun, second.excusing(excused))
    } else if !replaces_run && second.severity() <= Severity::Empty {
        (run, standing.excusing(excused))
    } else {
        (run, first)
    })
}

/// A search over a range of seeds.
pub struct SeedSearch<'a> {
    /// The seeds.
    pub seeds: Range<u64>,
    /// The number of runs per seed, such as one for each variant.
    pub rows: usize,
    /// The time after which no further seed starts. The first seed always runs, so that nothing passes untested.
    pub time: Option<Duration>,
    /// The number of runs in parallel.
    pub threads: NonZeroUsize,
    /// Stops the search when set.
    pub interrupted: &'a AtomicBool,
}

impl SeedSearch<'_> {
    /// Calls `work` for each row and seed, and passes the results of each seed to `consume`, in seed order. Stops early if
    /// `work` returns `None` or `consume` breaks. Returns whether the time ran out.
    pub fn run<T: Send>(
        &self,
        work: &(dyn Fn(usize, u64) -> Option<T> + Sync),
        consume: &mut (dyn FnMut(Vec<T>) -> ControlFlow<()> + Send),
    ) -> bool {
        self.run_dependent(None, work, consume)
    }

    /// Like [`run`](Self::run), for a search with one row whose seeds depend on earlier ones. A seed starts only once all earlier
    /// ones but the last `lookahead(seed)` have been consumed.
    pub fn run_dependent<T: Send>(
        &self,
        lookahead: Option<&(dyn Fn(u64) -> u64 + Sync)>,
        work: &(dyn Fn(usize, u64) -> Option<T> + Sync),
        consume: &mut (dyn FnMut(Vec<T>) -> ControlFlow<()> + Send),
    ) -> bool {
        let deadline = self.time.and_then(|time| Instant::now().checked_add(time));
        let (rows, is_out_of_time) = (self.rows as u64, AtomicBool::new(false));
        let work = |index: u64| {
            let row = usize::try_from(index % rows).ok()?;
            if row == 0 && index > 0 && deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                is_out_of_time.store(true, Ordering::Relaxed);
                return None;
            }
            work(row, self.seeds.start + index / rows)
        };
        let mut results = Vec::new();
        let mut collect = |result| {
            results.push(result);
            if results.len() < self.rows {
                ControlFlow::Continue(())
            } else {
                consume(std::mem::take(&mut results))
            }
        };
        let runs = 0..self.seeds.end.saturating_sub(self.seeds.start).saturating_mul(rows);
        if let Some(lookahead) = lookahead {
            let lookahead = |index| lookahead(self.seeds.start + index);
            with_lookahead(1, &lookahead, runs, self.threads, self.interrupted, &work, &mut collect);
        } else {
            // In a larger batch, a failure would be reported only after the batch's other runs.
            in_batches(1, runs, self.threads, self.interrupted, &work, &mut collect);
        }
        is_out_of_time.into_inner() && !self.interrupted.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A subject whose runs are lists of findings.
    struct Scripted {
        second: &'static [Kind],
        retests: bool,
        replaces_run: bool,
    }

    impl Subject for Scripted {
        type Case = ();
        type Run = &'static [Kind];
        type Error = ();

        fn execute(&self, (): ()) -> Result<Self::Run, ()> {
            Ok(self.second)
        }

        fn assess(&self, run: &Self::Run) -> Assessment {
            run.iter().map(|&kind| Finding::new(kind, "rule", "")).collect()
        }

        fn retry(&self, _: &Self::Run, _: &Assessment) -> Option<Retry<()>> {
            Some(Retry {
                case: (),
                change: "more time",
                may_excuse: &[Kind::Liveness],
                replaces_run: self.replaces_run,
            })
        }

        fn retests(&self, _: &Self::Run, _: &Finding, _: &Self::Run) -> bool {
            self.retests
        }
    }

    #[test]
    fn no_seed_runs_after_the_one_that_ends_a_search() {
        for last in [0, 5, 200] {
            let runs = std::sync::atomic::AtomicU64::new(0);
            let interrupted = &AtomicBool::new(false);
            let search =
                SeedSearch { seeds: 0..1_000, rows: 2, time: None, threads: NonZeroUsize::MIN, interrupted };
            let work = |_, seed| {
                runs.fetch_add(1, Ordering::Relaxed);
                Some(seed)
            };
            search.run(&work, &mut |seeds| {
                if seeds[0] == last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            });
            assert_eq!(runs.into_inner(), 2 * (last + 1));
        }
    }

    #[test]
    fn a_retry_excuses_only_what_it_names_and_retests() {
        for replaces_run in [false, true] {
            let result = |first, second, retests| {
                let (_, assessment) =
                    assess_with_retry(&Scripted { second, retests, replaces_run }, first).unwrap();
                (assessment.severity(), assessment.excused().len())
            };
            assert_eq!(result(&[Kind::Liveness], &[], true), (Severity::Pass, 1));
            assert_eq!(result(&[Kind::Liveness], &[], false), (Severity::Failure, 0));
            assert_eq!(result(&[Kind::Liveness], &[Kind::Liveness], true), (Severity::Failure, 0));
            assert_eq!(result(&[Kind::Liveness, Kind::Invariant], &[], true), (Severity::Failure, 0));
            assert_eq!(result(&[Kind::Consistency], &[], true), (Severity::Violation, 0));
            assert_ne!(result(&[Kind::Liveness], &[Kind::Undecided], true).0, Severity::Pass);
        }
    }
}
