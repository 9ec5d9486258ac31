//! Excuses a fault that is idle in some variants of a scenario.
//!
//! A variant that fixes an anomaly often ignores the fault that causes it, as Lamport clocks ignore a step of the wall clock.
//! A fault has therefore been exercised if it acts in any variant.

use anachron_sorted::SortedSet;

use crate::runs::{Coverage, CoverageWarning};

/// Returns the names of the faults that have acted in some variant.
pub(super) fn exercised<'a>(variants: impl Iterator<Item = &'a Coverage>) -> SortedSet<String> {
    let mut names = SortedSet::new();
    for coverage in variants {
        let account = coverage.to_json();
        let faults = ["faults", "random_faults"].map(|kind| account[kind].as_array());
        // Several faults may have one name. A variant vouches for it only if it has no doubt about any of them.
        let doubtful: SortedSet<String> =
            coverage.warnings().into_iter().map(|warning| warning.name).collect();
        for fault in faults.into_iter().flatten().flatten() {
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
