//! The released result types at the root of the crate, and the functions that return them.

use std::ops::{ControlFlow, Range};
use std::sync::atomic::AtomicBool;

use anachron_experiment::check::Limits;
pub use anachron_experiment::run_failure::RunFailure;
pub use anachron_experiment::sweep::Outcome;
use anachron_experiment::sweep::sweep_together;

use crate::simulation::prepare;
use crate::{Error, Experiment, Run, RunResult, Scenario};

impl Run {
    /// Returns the run's other failures, such as panics, invariant violations and liveness failures.
    pub fn failures(&self) -> &[RunFailure] {
        &self.trial.troubles
    }
}

/// Runs a variant with every seed in a range, using all cores. Returns each run's outcome and the value that `measure` computed
/// for it, in seed order.
///
/// # Errors
/// Fails if the variant does not exist or is invalid.
pub fn sweep<M: Send + Clone>(
    scenario: &Scenario,
    variant: &str,
    seeds: Range<u64>,
    measure: impl Fn(&Experiment, &RunResult) -> M + Sync,
) -> Result<Vec<(Outcome, M)>, Error> {
    let (_, experiment) = prepare(scenario, variant)?;
    let limits = Limits::default();
    let mut results = Vec::new();
    let never_interrupted = AtomicBool::new(false);
    sweep_together(
        &[&experiment],
        seeds,
        limits.threads,
        limits,
        &never_interrupted,
        &measure,
        &mut |outcomes| {
            results.extend_from_slice(outcomes);
            ControlFlow::Continue(())
        },
    );
    Ok(results)
}
