//! Completes and renders the account of what a run has exercised.

use std::sync::atomic::AtomicBool;

use anachron_experiment::{Coverage, CoverageWarning, Ending, RunResult};
use anachron_page::notices;
use anachron_report::Style;
use anachron_report::notice::{Level, Notice};
use anachron_report::text::paragraph;
use anachron_scenario::Variant;

use super::advice::MAX_STEPS;
use super::notes::notes_text;
use super::{Report, Status};
use crate::scenarios::Source;

/// Returns whether `control` gives another run than `result` with the same seed, or `None` if it cannot run.
pub(crate) fn differs(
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

impl Report<'_> {
    /// Returns what the run has exercised. Unless the run is long, this repeats it without each option and injected bug, to see
    /// whether that has changed it.
    pub fn coverage(&self) -> Coverage {
        self.coverage_with_controls(true)
    }

    /// Returns the reasons to doubt that the run has tested its scenario.
    pub fn warnings(&self) -> Vec<CoverageWarning> {
        self.coverage.warnings()
    }

    fn coverage_with_controls(&self, includes_options: bool) -> Coverage {
        let mut coverage = self.coverage.clone();
        let result = &self.run.trial;
        if result.run.statistics.steps <= MAX_STEPS {
            coverage.run_controls(self.variant(), includes_options, &|control| {
                differs(self.source(), control, result, self.interrupt)
            });
        }
        coverage
    }

    /// Renders the summary of a passing run.
    pub(super) fn coverage_text(&self, style: Style) -> String {
        if self.status() != Status::Pass {
            return String::new();
        }
        let summary = paragraph("  Exercised: ", &self.coverage_with_controls(false).summary(), style);
        summary + &notes_text(&self.coverage_notes(), style)
    }

    /// Returns the notes on what a passing run has not exercised.
    pub(super) fn coverage_notes(&self) -> Vec<Notice> {
        if self.status() != Status::Pass {
            return Vec::new();
        }
        // The other notes are about what a search has not reached, which one run cannot be expected to.
        let notes = self.coverage.notes().into_iter();
        let notes = notes.filter(|note| note.name == "crashes" || self.coverage.is_observation(note));
        notes.map(|note| notices::of_coverage(&self.coverage, &note, Level::Note)).collect()
    }
}
