//! What the released sweep files and summaries say about one run.
//!
//! The meaning of some fields depends on the kind of search, so each kind has a constructor. None of them decides whether
//! a run passes: that is the severity which a policy gives to the run's assessment.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::assess::{AssessedRun, Assessment, Kind, Policy, Severity};
use anachron_experiment::run_failure::RunFailure;
use anachron_experiment::sweep::{Outcome, Summary};
use anachron_trace::Fingerprint;
use serde_json::Value as Json;

use super::failures_json;
use crate::sweeps::RunRecord;

/// The fields of a `seed` record that describe the run's result.
#[derive(Debug)]
pub(crate) struct SeedRecord(Outcome);

impl SeedRecord {
    /// Describes a run that has only an assessment, such as that of a node program.
    pub(crate) fn new(seed: u64, fingerprint: Fingerprint, assessment: &Assessment) -> Self {
        Self(Outcome::from_assessment(seed, fingerprint, assessment))
    }

    /// Describes a run of a fixed scenario.
    pub(crate) fn of_scenario(run: &AssessedRun, policy: Policy) -> Self {
        let outcome = Outcome::of_run(run);
        let has_weaker_guarantee = run
            .requirements
            .is_some_and(|required| !required.rejects_weak_histories && !required.mode.is_linearizable());
        if !has_weaker_guarantee || policy.expectation.is_some() {
            return Self(outcome);
        }

        // The record of a weak mode's case refers to its own guarantee, unless a verdict on linearizability is expected.
        let Outcome { decision, kind, core, .. } =
            Outcome::from_assessment(outcome.seed, outcome.fingerprint, &run.assessment);
        Self(Outcome { decision, kind, core, ..outcome })
    }

    /// Describes a run of a drawn scenario. The verdict is about linearizability.
    pub(crate) fn of_drawn(run: &AssessedRun) -> Self {
        let assessment = &run.assessment;
        let mut outcome = Outcome::of_run(run);

        // Replicas that differ, or recover late, matter only if the configuration promises otherwise.
        outcome.converged = outcome.converged.map(|_| assessment.find(Kind::Divergence).is_none());
        outcome.progressed = outcome.progressed.map(|_| assessment.find(Kind::Liveness).is_none());
        if assessment.severity() == Severity::Undecided {
            outcome.decision = VerdictKind::Undecided;
            outcome.troubles.clear();
        }
        Self(outcome)
    }

    /// Converts the record of a drawn scenario to that of a mode, which names each failure after its rule.
    pub(crate) fn into_mode_record(self, assessment: &Assessment) -> Self {
        let Outcome { converged, progressed, troubles, .. } =
            Outcome::from_assessment(self.0.seed, self.0.fingerprint, assessment);
        // Only a whole row, not each run, needs a successful operation.
        Self(Outcome { converged, progressed, troubles, observes_nothing: false, ..self.0 })
    }

    /// Converts a record to that of a cluster, whose `failures` are those that its history does not show.
    #[cfg(feature = "clusters")]
    pub(crate) fn into_cluster_record(
        self,
        counterexample_size: usize,
        has_recovered: bool,
        failures: &[anachron_experiment::assess::Finding],
    ) -> Self {
        let mut troubles: Vec<RunFailure> = failures.iter().map(RunFailure::of).collect();
        troubles.dedup_by_key(|failure| failure.name());
        let progressed = self.0.progressed.or(has_recovered.then_some(true));
        Self(Outcome { core: counterexample_size, progressed, troubles, ..self.0 })
    }

    pub(crate) fn seed(&self) -> u64 {
        self.0.seed
    }

    pub(crate) fn fingerprint(&self) -> Fingerprint {
        self.0.fingerprint
    }

    pub(crate) fn verdict(&self) -> VerdictKind {
        self.0.decision
    }

    pub(crate) fn anomaly(&self) -> Option<AnomalyKind> {
        self.0.kind
    }

    /// Returns whether the run counts as one without a successful operation.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.observes_nothing
    }

    pub(crate) fn is_stuck(&self) -> bool {
        self.0.progressed == Some(false)
    }

    pub(crate) fn has_diverged(&self) -> bool {
        self.0.converged == Some(false)
    }

    /// See [`Outcome::has_run_failure`].
    pub(crate) fn has_run_failure(&self) -> bool {
        self.0.has_run_failure()
    }

    /// Returns the name under which a summary counts each failure.
    pub(crate) fn failure_keys(&self) -> Vec<&'static str> {
        let keys = self.0.troubles.iter().map(|failure| match failure {
            RunFailure::Broken(violation) => violation.invariant,
            other => other.name(),
        });
        keys.collect()
    }

    pub(crate) fn add_to(&self, summary: &mut Summary) {
        summary.add(&self.0);
    }

    /// Adds the fields from `seed` to `troubles` to a JSON object.
    pub(crate) fn write_fields(&self, fields: &mut Json) {
        let outcome = &self.0;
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

impl<'a> RunRecord<'a> {
    /// Returns the seed, the verdict and any run failures.
    pub fn outcome(self) -> &'a Outcome {
        &self.entry.record.0
    }
}
