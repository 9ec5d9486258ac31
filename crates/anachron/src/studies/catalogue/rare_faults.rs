//! Excuses a fault that is idle in some variants of a scenario, and notes one that acts in almost no run.
//!
//! A variant that fixes an anomaly often ignores the fault that causes it, as Lamport clocks ignore a step of the wall clock.
//! A fault has therefore been exercised if it acts in any variant.

use anachron_sorted::SortedSet;
use serde_json::Value as Json;

use crate::runs::{Coverage, CoverageWarning};

/// A fault is rare if it acts in fewer than one in this many runs.
const RARE_ONE_IN: u64 = 20;

/// Returns the names of the faults that have acted in some variant.
pub(super) fn exercised<'a>(variants: impl Iterator<Item = &'a Coverage>) -> SortedSet<String> {
    let mut names = SortedSet::new();
    for coverage in variants {
        // Several faults may have one name. A variant vouches for it only if it has no doubt about any of them.
        let doubtful: SortedSet<String> =
            coverage.warnings().into_iter().map(|warning| warning.name).collect();
        for fault in faults(coverage) {
            let name = fault["name"].as_str().unwrap_or_default();
            if fault["acted"].as_u64() > Some(0) && !doubtful.contains(name) {
                names.insert(name.to_owned());
            }
        }
    }
    names
}

/// Returns a variant's warnings, except those that an `exercised` fault was idle.
pub(super) fn doubts(coverage: &Coverage, exercised: &SortedSet<String>) -> Vec<CoverageWarning> {
    let mut warnings = coverage.warnings();
    warnings.retain(|warning| !(warning.is_about_idle_fault() && exercised.contains(&warning.name)));
    warnings
}

/// Returns a note for each fault that has acted in `own` runs, but rarely, and is not common in any of the scenario's `variants`.
pub(super) fn rare_fault_notes(own: &Coverage, variants: &[&Coverage]) -> Vec<String> {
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
