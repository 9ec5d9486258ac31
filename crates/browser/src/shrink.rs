//! Shrinks a failing run in the browser, like `anachron shrink`.
//!
//! ```text
//! {"do":"shrink","story":"{…}","variant":"raft","seed":"7"}   ─▶ {"report":{…},"before":"9 operations, …","after":"2 …","runs":940,…}
//! ```

use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use anachron_experiment::check::Limits;
use anachron_experiment::shrink::{Settings, Shrunk, shrink};
use anachron_scenario::{Scenario, Variant};
use serde_json::{Value as Json, json};

use crate::derived_run;

/// The number of runs after which the search stops, once its current batch is complete. This many take a few
/// seconds in a browser. The catalogue's scenarios need fewer.
pub(crate) const MAX_RUNS: u64 = 10_000;

/// Shrinks a failing run and returns the report of the result, with statistics.
///
/// # Errors
/// Returns an error if the run does not fail or the scenario cannot be run.
pub(crate) fn shrink_run(
    scenario: &Scenario,
    variant: &Variant,
    seed: u64,
    limits: Limits,
) -> Result<Json, String> {
    let settings = Settings { threads: NonZeroUsize::MIN, limits, most_runs: MAX_RUNS };
    let Shrunk { scenario, before, after, runs, is_cut_short, .. } =
        shrink(scenario, variant, seed, settings, &AtomicBool::new(false), &|_, _| ())
            .map_err(|error| error.to_string())?;
    Ok(json!({
        "report": derived_run::report(&scenario)?,
        "before": before.to_string(),
        "after": after.to_string(),
        "runs": runs,
        "cut_short": is_cut_short,
    }))
}
