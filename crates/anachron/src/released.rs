//! Builds the released result types and records from assessments.
//!
//! Inside the program, the result of a run is an [`Assessment`]. `clippy.toml` bans the released types from every other module.

#![expect(clippy::disallowed_types)]

mod campaign;
pub(crate) mod root;
mod seed;

use anachron_experiment::RunResult;
use anachron_experiment::assess::{Assessment, UNANSWERED};
use anachron_experiment::run_failure::RunFailure;
use serde_json::{Value as Json, json};

pub(crate) use campaign::{ModeRun, markdown_report, totals_json};
pub(crate) use seed::OutcomeCell;

/// Converts a run's failures to the objects of the JSON field `troubles`.
pub fn failures_json(failures: &[RunFailure]) -> Vec<Json> {
    let to_json = |failure: &RunFailure| {
        let mut object = json!({ "trouble": failure.name(), "text": failure.to_string() });
        if let RunFailure::Broken(violation) = failure {
            object["invariant"] = violation.invariant.into();
            object["at_ns"] = violation.at.0.into();
            object["times"] = violation.times.into();
        }
        object
    };
    failures.iter().map(to_json).collect()
}

/// Returns the field `troubles` of a `run` record. Unlike the record of a sweep's seed, it includes the unanswered clients.
pub(crate) fn troubles_json(result: &RunResult, assessment: &Assessment) -> Vec<Json> {
    let unanswered = assessment.findings().iter().filter(|finding| finding.rule == UNANSWERED);
    let failures: Vec<RunFailure> =
        result.failures().iter().cloned().chain(unanswered.map(RunFailure::of)).collect();
    failures_json(&failures)
}
