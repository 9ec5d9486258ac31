//! The released form of a run that exposes an injected bug.

use std::sync::atomic::AtomicBool;

use crate::campaign::{Runner, SeedResult};
use crate::check::Limits;
use crate::mutants::exposing_run;

/// Runs a seed, and returns its result if it fails with the runner's bug and passes without it.
pub fn expose(
    runner: &Runner<'_>,
    seed: u64,
    limits: Limits,
    interrupted: &AtomicBool,
) -> Option<SeedResult> {
    let case = runner.case(seed);
    let run = exposing_run(runner, &case, limits, interrupted)?;
    Some(SeedResult::new(&case.experiment, seed, &run))
}
