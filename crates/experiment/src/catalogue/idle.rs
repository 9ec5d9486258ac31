//! Finds the parts of a scenario that its runs have not exercised.
//!
//! A variant that fixes an anomaly often ignores the fault that causes it, as Lamport clocks ignore a step of the wall clock.
//! A fault has therefore been exercised if it acts in any variant. Likewise, a part that a variant's own seed has exercised is
//! not idle just because it misses its moment in a sample of other seeds.

use anachron_findings::coverage::CUT_SHORT;
use anachron_sorted::SortedSet;

use super::Verification;
use crate::CoverageWarning;

/// Returns the idle parts of each of a scenario's variants, except those that `allow_idle` accepts.
pub fn idle_parts(variants: &[&Verification]) -> Vec<Vec<CoverageWarning>> {
    let exercised: SortedSet<String> =
        variants.iter().flat_map(|variant| exercised_faults(variant)).collect();
    let of_variant = |variant: &&Verification| {
        let mut warnings = own_warnings(variant);
        warnings.retain(|warning| !(warning.is_about_idle_fault() && exercised.contains(&warning.name)));
        warnings
    };
    variants.iter().map(of_variant).collect()
}

/// Returns the idle parts of one variant, regardless of the others.
fn own_warnings(variant: &Verification) -> Vec<CoverageWarning> {
    let mut warnings = variant.coverage.warnings();
    // A run that was cut short has missed its expectation, unless that is its known failure.
    warnings.retain(|warning| warning.name != CUT_SHORT);
    if let Some(own_seed) = &variant.own_seed {
        let doubted = own_seed.coverage.warnings();
        let has_acted =
            |name: &str| own_seed.coverage.has_exercised(name) && doubted.iter().all(|own| own.name != name);
        let is_idle =
            |warning: &CoverageWarning| warning.is_about_idle_fault() || warning.is_about_operations();
        warnings.retain(|warning| !(is_idle(warning) && has_acted(&warning.name)));
    }
    warnings
}

/// Returns the names of the faults that have acted. Several faults may share a name, which counts only if all of them have.
fn exercised_faults(variant: &Verification) -> Vec<String> {
    let warnings = own_warnings(variant);
    let names =
        variant.coverage.acting_faults().filter(|&name| warnings.iter().all(|warning| warning.name != name));
    names.map(str::to_owned).collect()
}
