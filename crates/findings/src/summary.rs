//! The counts of verdicts and failures in a range of seeds.
//!
//! Counts are additive, and the first seed of each kind is the smallest one. The summaries of two shards therefore merge into the
//! summary of the entire range.

use std::collections::BTreeMap;

use anachron_checker::explain::AnomalyKind;
use anachron_trace::Fingerprint;

/// The aggregated results of a range of seeds.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Summary {
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The number of runs that were not linearizable.
    pub violations: u64,
    /// The number of undecided runs.
    pub undecided: u64,
    /// The number of runs whose replicas did not converge after healing.
    pub diverged: u64,
    /// The number of runs in which no probe operation succeeded after healing.
    pub stuck: u64,
    /// The number of runs that reached the step limit.
    pub cut_off: u64,
    /// The number of runs with no successful operations.
    pub nothing_observed: u64,
    /// The count, smallest seed and that seed's message for each kind of run failure. Invariant violations
    /// are keyed by the name of the invariant.
    pub troubles: BTreeMap<&'static str, (u64, u64, String)>,
    /// The number of runs that failed for a reason other than their verdict. For a run that is not
    /// linearizable, only a panic counts.
    pub unsound: u64,
    /// The smallest seed whose history is not linearizable.
    pub first_violation: Option<u64>,
    /// The smallest undecided seed.
    pub first_undecided: Option<u64>,
    /// The smallest seed whose replicas did not converge after healing.
    pub first_diverged: Option<u64>,
    /// The smallest seed for which no probe operation succeeded after healing.
    pub first_stuck: Option<u64>,
    /// The number of operations in the smallest counterexample.
    pub smallest_core: Option<usize>,
    /// The count and the smallest seed for each kind of anomaly.
    pub kinds: BTreeMap<AnomalyKind, (u64, u64)>,
    /// Whether all runs were identical. If so, the seed had no effect and rates are meaningless.
    pub same_run: SameRun,
    /// Whether the sweep was interrupted before it reached the end of the seed range.
    pub interrupted: bool,
}

/// Whether all runs of a sweep were identical.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum SameRun {
    /// There were no runs.
    #[default]
    NoRun,
    /// All runs had this fingerprint.
    All(Fingerprint),
    /// At least two runs differed.
    No,
}

impl Summary {
    /// Merges the summary of other seeds into this one.
    pub fn merge(&mut self, other: &Self) {
        let keep_min = |slot: &mut Option<u64>, other: Option<u64>| *slot = min_option(*slot, other);
        self.seeds += other.seeds;
        self.violations += other.violations;
        self.undecided += other.undecided;
        self.diverged += other.diverged;
        self.stuck += other.stuck;
        self.cut_off += other.cut_off;
        self.nothing_observed += other.nothing_observed;
        self.unsound += other.unsound;
        keep_min(&mut self.first_violation, other.first_violation);
        keep_min(&mut self.first_undecided, other.first_undecided);
        keep_min(&mut self.first_diverged, other.first_diverged);
        keep_min(&mut self.first_stuck, other.first_stuck);
        self.smallest_core = min_option(self.smallest_core, other.smallest_core);
        for (kind, &(count, first)) in &other.kinds {
            let entry = self.kinds.entry(*kind).or_insert((0, first));
            *entry = (entry.0 + count, entry.1.min(first));
        }
        for (kind, (count, first, text)) in &other.troubles {
            let entry = self.troubles.entry(kind).or_insert((0, *first, text.clone()));
            entry.0 += count;
            if *first < entry.1 {
                (entry.1, entry.2) = (*first, text.clone());
            }
        }
        self.same_run = match (self.same_run, other.same_run) {
            (SameRun::NoRun, same_run) | (same_run, SameRun::NoRun) => same_run,
            (SameRun::All(fingerprint), SameRun::All(other)) if fingerprint == other => {
                SameRun::All(fingerprint)
            }
            _ => SameRun::No,
        };
        self.interrupted |= other.interrupted;
    }

    /// Returns whether several seeds were run and all produced the same run.
    pub fn all_runs_identical(&self) -> bool {
        self.seeds > 1 && matches!(self.same_run, SameRun::All(_))
    }
}

/// Returns the smaller of two optional values, ignoring `None`.
fn min_option<T: Ord>(left: Option<T>, right: Option<T>) -> Option<T> {
    left.into_iter().chain(right).min()
}
