//! Writes the findings of a run as the JSON field `troubles`, and a campaign's run as a `finding` record.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::State;
use anachron_history::History;
use anachron_trace::Fingerprint;
use anachron_vocabulary::Outcome;
use serde_json::{Value as Json, json};

use crate::{Assessment, Cause, Evidence, Finding, Kind};

/// The number of operations that were called. A sweep file has the totals of a mode under this name and the following ones.
pub const CALLED: &str = "called";
/// The number of operations that were answered.
pub const ANSWERED: &str = "answered";
/// The number of faults.
pub const FAULTS: &str = "faults";
/// The runs in which the promised level was checked.
pub const GRADED: &str = "graded";
/// The runs in which that level holds.
pub const HOLDS: &str = "holds";
/// The runs that have a safety failure.
pub const BROKEN: &str = "broken";
/// The runs whose replicas have diverged.
pub const DIVERGED: &str = "diverged";
/// The runs that have a liveness failure.
pub const STUCK: &str = "stuck";

/// Converts a run's failures to the objects of the JSON field `troubles`.
pub fn failures_json(failures: &[Finding]) -> Vec<Json> {
    failures.iter().map(failure_json).collect()
}

/// Converts one failure to an object of the JSON field `troubles`.
pub fn failure_json(failure: &Finding) -> Json {
    let mut object = json!({ "trouble": failure.name(), "text": failure.to_string() });
    if let Some(Evidence::Violation(violation)) = &failure.evidence {
        object["invariant"] = violation.invariant.into();
        object["at_ns"] = violation.at.0.into();
        object["times"] = violation.times.into();
    }
    object
}

/// What a campaign's records say about one run.
#[derive(Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct ModeRun {
    pub seed: u64,
    /// The name under which `anachron run` finds the scenario.
    pub scenario: String,
    /// The fingerprint, unless a panic has aborted the run.
    pub fingerprint: Option<Fingerprint>,
    /// The verdict on linearizability.
    verdict: VerdictKind,
    /// Whether the history satisfies the mode's weaker guarantee, if it has one that can be checked.
    level: Option<State>,
    anomaly: Option<AnomalyKind>,
    /// The descriptions of panics, invariant violations and lost writes.
    safety_failures: Vec<String>,
    /// The descriptions of what did not succeed after healing.
    liveness_failures: Vec<String>,
    has_diverged: bool,
    operations: usize,
    successes: usize,
    faults: usize,
}

impl ModeRun {
    /// Describes a run of `scenario` that had this many `faults`. It counts as aborted unless it is given [its
    /// history](Self::with_history).
    pub fn new(seed: u64, scenario: String, faults: usize, failures: &[Finding]) -> Self {
        let mut record = Self {
            seed,
            scenario,
            fingerprint: None,
            verdict: VerdictKind::Undecided,
            level: None,
            anomaly: None,
            safety_failures: Vec::new(),
            liveness_failures: Vec::new(),
            has_diverged: false,
            operations: 0,
            successes: 0,
            faults,
        };
        for failure in failures {
            record.add_failure(failure);
        }
        record
    }

    /// Adds the history of a run that has ended, and what the checks have made of it.
    #[must_use]
    pub fn with_history(
        self,
        history: &History,
        fingerprint: Fingerprint,
        verdict: VerdictKind,
        anomaly: Option<AnomalyKind>,
        level: Option<State>,
    ) -> Self {
        let operations = history.records.len();
        let successes =
            history.records.iter().filter(|record| matches!(record.outcome, Outcome::Ok(_))).count();
        Self { fingerprint: Some(fingerprint), verdict, level, anomaly, operations, successes, ..self }
    }

    fn add_failure(&mut self, failure: &Finding) {
        match (&failure.evidence, failure.kind) {
            (Some(Evidence::Diverged), _) => self.has_diverged = true,
            (Some(Evidence::Incomplete(operations)), _) => {
                self.liveness_failures.splice(0..0, operations.iter().cloned());
            }
            (Some(Evidence::Stuck), _) => self.liveness_failures.push("the final liveness probe".to_owned()),
            (_, Kind::Liveness) => self.liveness_failures.push(failure.to_string()),
            (_, Kind::Undecided) => {}
            _ => self.safety_failures.push(failure.to_string()),
        }
    }

    /// Returns what the run adds to the totals of its mode.
    pub fn counts(&self) -> [(&'static str, u64); 8] {
        [
            (CALLED, self.operations as u64),
            (ANSWERED, self.successes as u64),
            (FAULTS, self.faults as u64),
            (GRADED, self.level.is_some().into()),
            (HOLDS, (self.level == Some(State::Holds)).into()),
            (BROKEN, (!self.safety_failures.is_empty()).into()),
            (DIVERGED, self.has_diverged.into()),
            (STUCK, (!self.liveness_failures.is_empty()).into()),
        ]
    }

    /// Returns the fields of the `finding` record.
    pub fn to_json(&self, mode: &str, engine: u32, assessment: &Assessment) -> Json {
        let cause = Cause::of(assessment);
        json!({
            "mode": mode, "seed": self.seed, "verdict": self.verdict.name(),
            "promised": self.level.map(State::name), "anomaly": self.anomaly.map(AnomalyKind::name),
            "broken": self.safety_failures, "at_rest": !self.has_diverged, "stuck": self.liveness_failures,
            "called": self.operations, "answered": self.successes, "faults": self.faults,
            "fingerprint": self.fingerprint.map(|fingerprint| fingerprint.to_string()), "engine": engine,
            "clean": cause.is_none(), "scenario": self.scenario, "cause": cause.as_ref().map(ToString::to_string),
            "excused": assessment.excused(),
        })
    }
}
