//! Describes what the runs of a variant have shown, as the lines of a baseline.

use anachron_report::number::count;
use serde_json::{Value as Json, json};

use super::lines::Lines;
use crate::catalogue::VariantResult;

/// Adds the number of runs, their failures, and what they have exercised. A baseline records only the seeds that the file
/// states, so the size of a random variant's sample is never a difference.
pub(super) fn add_results(lines: &mut Lines, result: &VariantResult<'_>) {
    let verification = result.verification.own_seed.as_deref().unwrap_or(&result.verification);
    let limit = result.seed_limit.map(|limit| format!(", limited by --max-seeds {limit}"));
    lines.add_text("runs", &format!("{}{}", verification.runs, limit.unwrap_or_default()));

    let failures: Vec<String> = verification
        .failures
        .iter()
        .map(|(name, &runs)| format!("{name} in {}", count(runs, "run")))
        .collect();
    let failures = if failures.is_empty() { "no failure".to_owned() } else { failures.join(", ") };
    let expectation = if verification.is_met() { "as expected" } else { "not as expected" };
    lines.add_text("result", &format!("{failures}, {expectation}"));

    // Only the variant's own seed is checked for responses. A known failure says itself what is wrong with the run.
    let unanswered = &result.verification.unanswered;
    if !unanswered.is_empty() && !result.source.scenario.known_failures.contains_key(&result.variant.name) {
        lines.add("unanswered", &json!(unanswered.clients));
    }

    // The JSON form is promised not to change between releases, so a baseline survives an upgrade.
    add_coverage(lines, &verification.coverage.to_json());
}

/// Adds the counts of operations, faults and commands in a `coverage` object.
fn add_coverage(lines: &mut Lines, coverage: &Json) {
    let operations = coverage["operations"].as_object().into_iter().flatten();
    let operations = operations.map(|(name, counts)| (name.as_str(), counts));
    let mut parts: Vec<String> = operations
        .chain([("final read", &coverage["final_reads"])])
        .filter(|(_, counts)| !counts.is_null())
        .map(|(name, counts)| format!("{name} {}/{}", counts["succeeded"], counts["called"]))
        .collect();
    for (field, noun) in [("faults", "fault"), ("commands", "command")] {
        parts.extend(elements(&coverage[field]).map(|subject| format!("{noun} {}", acted_runs(subject))));
    }
    lines.add_text("exercised", &if parts.is_empty() { "nothing".to_owned() } else { parts.join(", ") });

    for fault in elements(&coverage["random_faults"]) {
        let label = format!("random fault {}", fault["name"].as_str().unwrap_or_default());
        lines.add_text(&label, &format!("acted in {} runs", acted_runs(fault)));
    }
}

/// Returns the number of runs in which a fault or command has acted, out of those that have examined it.
fn acted_runs(subject: &Json) -> String {
    let acted = subject["acted"].as_u64().unwrap_or_default();
    let idle: u64 =
        subject["idle"].as_object().into_iter().flatten().filter_map(|(_, runs)| runs.as_u64()).sum();
    format!("{acted}/{}", acted + idle)
}

fn elements(list: &Json) -> impl Iterator<Item = &Json> {
    list.as_array().into_iter().flatten()
}
