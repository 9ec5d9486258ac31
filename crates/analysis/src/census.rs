//! Takes the census of a run: its kinds of anomaly, the weaker levels that it violates, and the kinds of its cause.
//!
//! `run` reports all of it, and a sweep computes only the parts that it counts. The checker defines the anomalies and the levels.

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_checker::Budget;
use anachron_checker::census::{self, Kind, WeakerLevel};
use anachron_checker::levels::State;
use anachron_experiment::{Experiment, RunResult};
use anachron_report::{Cause, CauseKind};

/// The limit of each search. Unlike a limit on time, it gives a seed the same census on every machine.
const MAX_CONFIGURATIONS: u64 = 200_000;

/// The name for a violation whose cause is of no known kind.
pub const UNKNOWN_CAUSE: &str = "unknown";

/// Returns the kinds of anomaly that a run's history shows, followed by a lost write if the run `has_lost_write`.
pub fn anomalies(
    experiment: &Experiment,
    result: &RunResult,
    has_lost_write: bool,
    interrupted: &AtomicBool,
) -> Vec<Kind> {
    let observed = with_budget(interrupted, |budget| {
        census::anomalies(&result.run.history, &experiment.options, &result.verdict, budget)
    });
    observed.into_iter().map(Kind::Observed).chain(has_lost_write.then_some(Kind::LostWrite)).collect()
}

/// Checks the weaker levels that are defined for a run's history.
pub fn levels(
    experiment: &Experiment,
    result: &RunResult,
    interrupted: &AtomicBool,
) -> Vec<(WeakerLevel, State)> {
    with_budget(interrupted, |budget| {
        WeakerLevel::check_all(&result.run.history, &experiment.options, &result.verdict, budget)
    })
}

/// Returns the names of the kinds in the cause of a violation. There is at least one.
pub fn cause_names(cause: Option<&Cause>) -> Vec<&'static str> {
    let names: Vec<&str> = cause.into_iter().flat_map(Cause::kinds).map(CauseKind::name).collect();
    if names.is_empty() { vec![UNKNOWN_CAUSE] } else { names }
}

fn with_budget<T>(interrupted: &AtomicBool, check: impl FnOnce(&mut Budget<'_>) -> T) -> T {
    let mut stop = || interrupted.load(Ordering::Relaxed);
    check(&mut Budget::with_stop(&mut stop).configurations(MAX_CONFIGURATIONS))
}
