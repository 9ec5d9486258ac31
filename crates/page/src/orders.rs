//! Whether any order of a run's operations can fail: `anachron explore` within the page.
//!
//! ```text
//! {"do":"explore","story":"{…}","variant":"abd","seed":"7","states":20000}   ─▶ {"states":20000,"depth":9,"over":false,"said":"…"}
//! {…,"states":80000}   ─▶ {"states":24500,"depth":17,"over":true,"said":"No violation: …"}   or   {…,"said":"Found a violation …","report":{…}}
//! ```
//!
//! The engine answers once it is done, so the page asks for few states first, and then for more: that is how it knows how far the
//! search is.

use anachron_experiment::explore::{Exploration, ExploreError, Outcome, Progress, Settings, explore};
use anachron_experiment::judge::Limits;
use anachron_experiment::strategy::STRATEGIES;
use anachron_report::number::count;
use anachron_scenario::{Scenario, Variant};
use serde_json::{Value as Json, json};

use crate::apart;

/// What the search may take, in bytes.
const MEMORY: usize = 256 << 20;

/// Tries all orders, until so many states were seen.
///
/// # Errors
/// When the story can't be explored, with the reason.
pub(crate) fn orders(
    scenario: &Scenario,
    variant: &Variant,
    states: usize,
    limits: Limits,
) -> Result<Json, String> {
    // The page tells what clients see. An invariant that is broken without their noticing is no answer to its question.
    let settings = Settings { only_clients: true, limits, ..Settings::default() };
    let goes_on = &mut |far: Progress| far.states < states && far.bytes < MEMORY;
    let found = match explore(&STRATEGIES, scenario, variant, settings, goes_on) {
        Ok(found) => found,
        Err(ExploreError::Vacuous { timeouts, report, .. }) => {
            let Progress { states, depth, .. } = report.progress;
            let said =
                format!("Inconclusive: no operation succeeds in any interleaving. {}", bounds(timeouts));
            return Ok(
                json!({ "states": states, "depth": depth, "over": true, "said": said, "report": null }),
            );
        }
        Err(error) => return Err(error.to_string()),
    };
    let Progress { states, depth, .. } = found.report.progress;
    let report = found.story.as_ref().map(|story| apart::report(story, limits)).transpose()?;
    let is_over = found.report.outcome != Outcome::Stopped;
    Ok(json!({ "states": states, "depth": depth, "over": is_over, "said": said(&found), "report": report }))
}

/// The answer in words.
fn said(found: &Exploration) -> String {
    let Exploration { operations, timeouts, report, steps, story, .. } = found;
    let Progress { states, depth, .. } = report.progress;
    let (states, depth) = (count(states as u64, "state"), count(depth as u64, "step"));
    match &report.outcome {
        Outcome::Sound => {
            let operations = count(*operations as u64, "operation");
            format!(
                "No violation: explored every interleaving of {operations} and their messages ({states}). {}",
                bounds(*timeouts)
            )
        }
        Outcome::Stopped => {
            format!("Undecided: no violation within {depth}. Run `anachron explore` to search further.")
        }
        Outcome::Wrong(moments, _) => {
            let way = count(moments.len() as u64, "step");
            let told = if story.is_some() { String::new() } else { format!(" {}.", steps.join(". ")) };
            format!("Found a violation after {way}. No shorter interleaving fails.{told}")
        }
    }
}

/// States the bounds of the search and how to widen them.
fn bounds(timeouts: u8) -> String {
    let allowed = match timeouts {
        0 => "no timeouts".to_owned(),
        _ => format!("at most {}", count(timeouts.into(), "timeout")),
    };
    let more = timeouts + 1;
    format!(
        "The search allowed {allowed} and no crashes; widen it with `anachron explore --timeouts {more} --crashes 1`."
    )
}
