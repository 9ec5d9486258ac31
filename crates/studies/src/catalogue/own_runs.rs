//! Runs each variant's own seed again, so that the HTML report can tell whether the browser reproduces it.

use std::sync::atomic::AtomicBool;

use anachron_loader::embedded::browser_obstacle;
use anachron_run::Fingerprint;

use super::{CatalogueResults, VariantResult};

/// The fingerprint of each variant's own seed, for the variants that a report can run.
pub struct OwnRuns(pub(super) Vec<Option<Fingerprint>>);

impl OwnRuns {
    /// Simulates those seeds.
    pub fn simulate(results: &CatalogueResults<'_>) -> Self {
        Self(results.variants.iter().map(fingerprint).collect())
    }
}

fn fingerprint(VariantResult { source, variant, .. }: &VariantResult<'_>) -> Option<Fingerprint> {
    if browser_obstacle(variant).is_some() {
        return None;
    }
    let experiment = source.experiment(variant).ok()?;
    Some(experiment.run_unobserved(variant.seed, &AtomicBool::new(false)).fingerprint)
}
