//! Notes a fault that acts in almost no run.

use anachron_run::Coverage;
use serde_json::Value as Json;

/// A fault is rare if it acts in fewer than one in this many runs.
const RARE_ONE_IN: u64 = 20;

/// Returns a note for each fault that has acted in `own` runs, but rarely, and is not common in any of the scenario's `variants`.
pub(super) fn notes(own: &Coverage, variants: &[&Coverage]) -> Vec<String> {
    let warnings = own.warnings();
    let mut notes = Vec::new();
    for (index, fault) in faults(own).iter().enumerate() {
        let name = fault["name"].as_str().unwrap_or_default();
        let acted = fault["acted"].as_u64().unwrap_or_default();
        let is_reported =
            fault.get("allowed_idle").is_some() || warnings.iter().any(|warning| warning.name == name);
        if acted == 0 || !is_rare(own, fault) || is_reported {
            continue;
        }

        if variants.iter().all(|other| faults(other).get(index).is_none_or(|fault| is_rare(other, fault))) {
            notes.push(format!("the fault `{name}` acted in only {acted} of {} runs", own.runs()));
        }
    }
    notes
}

fn is_rare(coverage: &Coverage, fault: &Json) -> bool {
    fault["acted"].as_u64().unwrap_or_default() * RARE_ONE_IN < coverage.runs()
}

/// Returns the accounts of the scheduled and the random faults, in the order of the scenario.
fn faults(coverage: &Coverage) -> Vec<Json> {
    let account = coverage.to_json();
    ["faults", "random_faults"]
        .iter()
        .filter_map(|kind| account[kind].as_array())
        .flatten()
        .cloned()
        .collect()
}
