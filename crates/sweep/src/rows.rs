//! The source of each row's runs: one scenario, or a generator that draws one for each seed.

use std::sync::atomic::AtomicBool;

use anachron_experiment::assess::Policy;
use anachron_experiment::shrink::{Settings, ShrinkError, Shrunk, Size};
use anachron_loader::PROGRAM_STRATEGY;
use anachron_strategies::StrategyEntry;

use super::drawn::DrawnRow;
use super::fixed::FixedRow;
use super::{Limits, RunRecord, Sweep};
use crate::context::is_custom;

/// The maximum number of runs for shrinking one failure.
const MAX_SHRINK_RUNS: u64 = 10_000;

/// How the seeds of a row become runs.
pub(super) enum Cases {
    /// Every seed runs the same variant.
    Fixed(Box<FixedRow>),
    /// Each seed draws a scenario.
    Drawn(Box<DrawnRow>),
}

/// What all the runs of a sweep have in common.
#[derive(Clone, Copy)]
pub(super) struct RunSettings<'a> {
    pub policy: Policy,
    /// The limits of one thread.
    pub limits: Limits,
    pub interrupted: &'a AtomicBool,
    /// The first seed of a search that tests whether custom strategies are deterministic.
    pub determinism_from: Option<u64>,
}

impl RunSettings<'_> {
    /// Returns the value of [`Assessor::determinism_index`](anachron_experiment::assess::Assessor::determinism_index).
    pub(super) fn determinism_index(&self, strategy: &StrategyEntry, seed: u64) -> Option<u64> {
        let first = self.determinism_from?;
        is_custom(strategy).then(|| seed.saturating_sub(first))
    }
}

/// A shrunk failure, and a name for its file.
pub struct SmallCase {
    /// The name of the file.
    pub file_name: String,
    /// The result of shrinking.
    pub shrunk: Shrunk,
}

impl Cases {
    /// Runs and checks a seed. Returns `None` if the sweep must end, as after an interrupt.
    pub(super) fn run(&self, seed: u64, settings: RunSettings<'_>) -> Option<RunRecord> {
        match self {
            Self::Fixed(row) => row.run(seed, settings),
            Self::Drawn(row) => row.run(seed, settings),
        }
    }

    /// Returns the user's own scenario, unless the row is that of a mode.
    pub(super) fn own(&self) -> Option<&FixedRow> {
        match self {
            Self::Fixed(row) => Some(row),
            Self::Drawn(row) => row.own(),
        }
    }
}

impl Sweep {
    /// Shrinks the run of a row and a seed, calling `progress` with the best size so far.
    pub fn shrink(
        &self,
        row: usize,
        seed: u64,
        interrupted: &AtomicBool,
        progress: &(dyn Fn(Size) + Sync),
    ) -> Result<SmallCase, ShrinkError> {
        let limits = self.limits;
        let most_runs = |strategy: &str| MAX_SHRINK_RUNS / if strategy == PROGRAM_STRATEGY { 10 } else { 1 };
        match &self.rows[row] {
            Cases::Fixed(row) => {
                row.shrink(seed, most_runs(&row.variant.strategy.name), limits, interrupted, progress)
            }
            Cases::Drawn(row) => {
                let settings =
                    Settings { threads: limits.threads, limits, most_runs: most_runs(row.strategy.name) };
                row.shrink(seed, settings, interrupted, progress)
            }
        }
    }
}
