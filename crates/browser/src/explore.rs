//! Model-checks a scenario in the browser, like `anachron explore`.
//!
//! ```text
//! {"do":"explore","story":"{…}","variant":"abd","seed":"7","states":20000}   ─▶ {"states":20000,"depth":9,"over":false,"said":"…"}
//! {…,"states":80000}   ─▶ {"states":24500,"depth":17,"over":true,"said":"No violation: …"}   or   {…,"said":"Found a violation …","report":{…}}
//! ```
//!
//! The WebAssembly module cannot report progress during a request, so the browser repeats the request with a
//! growing state limit.

use anachron_experiment::check::Limits;
use anachron_experiment::explore::{Exploration, ExploreError, Outcome, Progress, Settings, explore};
use anachron_report::number::count;
use anachron_scenario::{Scenario, Variant};
use anachron_strategies::built_in_strategies;
use serde_json::{Value as Json, json};

use crate::derived_run;

/// The memory limit of the search, in bytes.
pub(crate) const MEMORY_LIMIT: usize = 256 << 20;

/// Explores the scenario's interleavings, stopping at the first violation, after `states` states or at the
/// memory limit.
///
/// # Errors
/// Returns the reason if the scenario cannot be explored.
pub(crate) fn explore_scenario(
    scenario: &Scenario,
    variant: &Variant,
    states: usize,
    limits: Limits,
) -> Result<Json, String> {
    // The report shows what clients observe, so ignore invariant violations that are invisible to them.
    let settings = Settings { only_clients: true, limits, ..Settings::default() };
    let should_continue = &mut |progress: Progress| progress.states < states && progress.bytes < MEMORY_LIMIT;
    let exploration = match explore(built_in_strategies(), scenario, variant, settings, should_continue) {
        Ok(exploration) => exploration,
        Err(ExploreError::Vacuous { timeouts, report, .. }) => {
            let Progress { states, depth, .. } = report.progress;
            let message = format!(
                "Inconclusive: {} in any interleaving. {}",
                if report.answered { "some operations do not complete" } else { "no operation succeeds" },
                describe_bounds(timeouts)
            );
            return Ok(
                json!({ "states": states, "depth": depth, "over": true, "said": message, "report": null }),
            );
        }
        Err(error) => return Err(error.to_string()),
    };
    let Progress { states, depth, .. } = exploration.report.progress;
    let report = exploration.story.as_ref().map(derived_run::report).transpose()?;
    let is_finished = exploration.report.outcome != Outcome::Stopped;
    Ok(
        json!({ "states": states, "depth": depth, "over": is_finished, "said": summarize(&exploration), "report": report }),
    )
}

/// Summarizes the result of an exploration for the user.
fn summarize(exploration: &Exploration) -> String {
    let Exploration { operations, timeouts, report, steps, story: failing_scenario, .. } = exploration;
    let Progress { states, depth, .. } = report.progress;
    let (states, depth) = (count(states as u64, "state"), count(depth as u64, "step"));
    match &report.outcome {
        Outcome::Sound => {
            let operations = count(*operations as u64, "operation");
            format!(
                "No violation: explored every interleaving of {operations} and their messages ({states}). {}",
                describe_bounds(*timeouts)
            )
        }
        Outcome::Stopped => {
            format!("Undecided: no violation within {depth}. Run `anachron explore` to search further.")
        }
        Outcome::Wrong(path, _) => {
            let length = count(path.len() as u64, "step");
            let details =
                if failing_scenario.is_some() { String::new() } else { format!(" {}.", steps.join(". ")) };
            format!("Found a violation after {length}. No shorter interleaving fails.{details}")
        }
    }
}

/// States the bounds of the search and how to widen them.
fn describe_bounds(timeouts: u8) -> String {
    let allowed = match timeouts {
        0 => "no timeouts".to_owned(),
        _ => format!("at most {}", count(timeouts.into(), "timeout")),
    };
    let more = timeouts + 1;
    format!(
        "The search allowed {allowed} and no crashes; widen it with `anachron explore --timeouts {more} --crashes 1`."
    )
}
