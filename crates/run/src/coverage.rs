//! Completes the account of what a run has exercised.

use std::sync::atomic::AtomicBool;

use anachron_experiment::{Ending, RunResult};
use anachron_loader::Source;
use anachron_report::notice::{Level, Notice};
use anachron_run_output::notices;
use anachron_scenario::Variant;

use super::{Report, Severity};

/// Returns whether `control` gives another run than `result` with the same seed, or `None` if it cannot run.
pub fn differs(
    source: &Source,
    control: &Variant,
    result: &RunResult,
    interrupt: &AtomicBool,
) -> Option<bool> {
    let mut experiment = source.prepare(&source.scenario, control).ok()?;
    // A longer run differs, however it goes on.
    experiment.world.step_limit = result.run.statistics.steps + 1;
    let run = experiment.run_unobserved(result.seed, interrupt);
    (run.ending != Ending::Interrupted).then_some(run.fingerprint != result.run.fingerprint)
}

/// Returns the notes on what a passing run has not exercised.
pub(super) fn coverage_notes(report: &Report<'_>) -> Vec<Notice> {
    if report.status() != Severity::Pass {
        return Vec::new();
    }
    // The other notes are about what a search has not reached, which one run cannot be expected to.
    let notes = report.coverage.notes().into_iter();
    let notes = notes.filter(|note| note.name == "crashes" || report.coverage.is_observation(note));
    notes.map(|note| notices::of_coverage(&report.coverage, &note, Level::Note)).collect()
}
