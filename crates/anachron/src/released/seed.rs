//! The released forms of one run of a sweep: its [`Outcome`], and the fields of its `seed` record.

use std::sync::OnceLock;

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::run_failure::RunFailure;
use anachron_experiment::sweep::Outcome;
use serde_json::Value as Json;

use super::failures_json;
use crate::sweeps::RunRecord;

/// The place of an outcome, which is built only on request.
pub(crate) type OutcomeCell = OnceLock<Outcome>;

impl<'a> RunRecord<'a> {
    /// Returns the seed, the verdict and any run failures.
    pub fn outcome(self) -> &'a Outcome {
        let entry = self.entry;
        entry.outcome.get_or_init(|| Outcome {
            seed: entry.seed,
            fingerprint: entry.fingerprint,
            decision: entry.verdict_kind(),
            kind: entry.anomaly(),
            core: entry.counterexample_size,
            converged: entry.ending.has_converged,
            progressed: entry.ending.has_progressed,
            cut_off: entry.ending.is_cut_off,
            observes_nothing: entry.ending.is_empty,
            troubles: entry.failures.iter().map(RunFailure::of).collect(),
        })
    }

    /// Adds the fields from `seed` to `troubles` to a JSON object.
    pub(crate) fn write_outcome(self, fields: &mut Json) {
        let outcome = self.outcome();
        fields["seed"] = outcome.seed.into();
        fields["verdict"] =
            if outcome.observes_nothing { "nothing-observed" } else { outcome.decision.name() }.into();
        fields["anomaly"] = outcome.kind.map(AnomalyKind::name).into();
        fields["core"] = (outcome.core > 0).then_some(outcome.core).into();
        fields["converged"] = outcome.converged.into();
        fields["progressed"] = outcome.progressed.into();
        fields["troubles"] = failures_json(&outcome.troubles).into();
    }
}
