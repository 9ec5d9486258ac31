//! Tries the steps of a script in every order, with the search of `anachron explore`.
//!
//! The search is one request. The page cancels it by ending the worker.

use anachron_experiment::check::Limits;
use anachron_loader::Source;
use anachron_studies::{Evaluator, ExploreSettings, Status};
use serde_json::{Value as Json, json};

use super::saved::SavedScript;
use crate::explore::MEMORY_LIMIT;
use crate::requests::limits;

/// Returns the result in one line, the sentences that qualify it, and a script that shows any violation.
pub(super) fn explore(saved: &SavedScript) -> Result<Json, String> {
    let source = Source::parse(&*saved.text).map_err(|error| error.to_string())?;
    let mut evaluator = Evaluator::default();
    evaluator.limits = Limits { memory: MEMORY_LIMIT, ..limits() };
    let settings = ExploreSettings { limits: limits(), ..ExploreSettings::default() };
    let exploration = evaluator
        .explore(&source, &saved.run.finished.prepared.variant, settings)
        .map_err(|error| error.to_string())?;

    let sign = match exploration.status() {
        Status::Pass => "✓",
        Status::Violation | Status::Failure => "✗",
        _ => "?",
    };
    let subject = exploration.account().subjects.remove(0);
    let notes = subject.notices.into_iter().map(|notice| notice.text);
    let mut remarks: Vec<String> = notes.filter(|text| *text != subject.summary).collect();
    let script = match exploration.script {
        Some(Ok(lines)) => Some(lines.join("\n") + "\n"),
        Some(Err(reason)) => {
            remarks.push(format!("It cannot be played: {reason}."));
            None
        }
        None => None,
    };
    Ok(json!({ "summary": format!("{sign} {}", subject.summary), "remarks": remarks, "script": script }))
}
