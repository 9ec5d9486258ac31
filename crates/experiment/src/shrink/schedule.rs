//! Shrinks the faults of a run whose clients are not simulated, such as that of a cluster.

use std::sync::atomic::AtomicBool;

use anachron_scenario::Scenario;

use super::search::Search;
use super::{Assess, Settings, Size, passes};
use crate::assess::Assessment;

/// Shrinks only the faults and the duration of a scenario while it keeps the failure in `original`, and returns the result with
/// the number of runs. `assess` runs each candidate itself, so the scenario's strategy and clients are ignored.
pub fn shrink_schedule(
    scenario: &Scenario,
    original: &Assessment,
    assess: Assess<'_>,
    settings: Settings,
    interrupted: &AtomicBool,
    observe: &(dyn Fn(u64, Size) + Sync),
) -> (Scenario, u64) {
    let mut search = Search::new(scenario.clone(), original, assess, settings, interrupted, observe);
    passes::run_fault_passes(&mut search);
    (search.best, search.runs)
}
