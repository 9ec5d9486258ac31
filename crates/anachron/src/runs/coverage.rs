//! Completes and renders the account of what a run has exercised.

use std::sync::atomic::AtomicBool;

use anachron_experiment::{Coverage, CoverageWarning, Ending, RunResult};
use anachron_report::Style;
use anachron_report::text::{paragraph, sanitize};
use anachron_scenario::Variant;
use anachron_sorted::SortedMap;

use super::advice::MAX_STEPS;
use super::{Report, Status};
use crate::scenarios::Source;

impl Source {
    /// Returns whether `control` gives another run than `result` with the same seed, or `None` if it cannot run.
    pub(crate) fn differs(
        &self,
        control: &Variant,
        result: &RunResult,
        interrupt: &AtomicBool,
    ) -> Option<bool> {
        let mut experiment = self.prepare(&self.scenario, control).ok()?;
        // A longer run differs, however it goes on.
        experiment.world.step_limit = result.run.statistics.steps + 1;
        let run = experiment.run_unobserved(result.seed, interrupt);
        (run.ending != Ending::Interrupted).then_some(run.fingerprint != result.run.fingerprint)
    }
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
                self.source().differs(control, result, self.interrupt)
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

        // The other notes are about what a search has not reached, which one run cannot be expected to.
        let notes = self.coverage.notes().into_iter();
        let notes = notes.filter(|note| note.name == "crashes" || self.coverage.is_observation(note));
        notes.fold(summary, |text, note| {
            text + &paragraph("Note: ", &format!("{}; {}", note.text, note.hint), style)
        })
    }
}

/// Keeps one warning for idle faults that have the same name and the same hint, and counts the others in it.
#[doc(hidden)]
pub fn without_repetitions(mut warnings: Vec<CoverageWarning>) -> Vec<CoverageWarning> {
    let key = |warning: &CoverageWarning| (warning.name.clone(), warning.hint.clone());
    let mut counts: SortedMap<_, usize> = SortedMap::new();
    for warning in warnings.iter().filter(|warning| warning.is_about_idle_fault()) {
        *counts.entry(key(warning)).or_default() += 1;
    }

    warnings.retain_mut(|warning| {
        let count = if warning.is_about_idle_fault() { counts.remove(&key(warning)) } else { Some(1) };
        if let Some(count @ 2..) = count {
            warning.text = format!("{}; {} more with `-v`", warning.text, count - 1);
        }
        count.is_some()
    });
    warnings
}

/// Renders warnings with their hints. `subject` names the runs that they are about, and may be empty.
#[doc(hidden)]
pub fn warnings_text(subject: &str, warnings: &[CoverageWarning]) -> String {
    let separator = if subject.is_empty() { "" } else { ": " };
    let lines = warnings.iter().flat_map(|warning| {
        [format!("warning: {subject}{separator}{}", warning.text), format!("hint: {}", warning.hint)]
    });
    lines.map(|line| sanitize(&line, Style::default()) + "\n").collect()
}
