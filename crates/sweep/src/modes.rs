//! What a sweep of modes records beyond any other sweep.

use anachron_experiment::assess::{AssessedRun, Assessment, Policy};
use anachron_experiment::campaign::{Case, Cause, Generator, Runner};
use anachron_loader::MissingGenerator;
use anachron_run::Coverage;
pub use anachron_run::records::ANSWERED;
use anachron_run::records::ModeRun;
use serde::{Deserialize, Serialize};

use super::entry::Ending;
use super::{Entry, Row};
use crate::coverage_text;

/// The name of a sweep of modes.
pub(super) const CAMPAIGN: &str = "campaign";

/// The count of the seeds whose generated scenario the strategy rejected.
pub const FALLBACKS: &str = "fallbacks";

/// What the rows of a sweep of modes have in common.
#[derive(Clone, Copy, Debug)]
pub struct ModeSettings<'a> {
    /// The fault generator.
    pub generator: Generator,
    /// The injected bug.
    pub bug: Option<&'a str>,
}

/// What a file records of a sweep of modes.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct RecordedModes {
    /// The name of the fault generator, which this build may not have.
    pub generator: String,
    /// The injected bug.
    pub bug: Option<String>,
}

impl ModeSettings<'_> {
    /// Returns the header's digest. `program` is the end of a command line that selects a node program.
    pub(super) fn digest(self, program: &str) -> String {
        let bug = self.bug.map(|bug| format!("+{bug}")).unwrap_or_default();
        format!("{}{bug}{program}", self.generator.name())
    }

    pub(super) fn to_stored(self) -> RecordedModes {
        RecordedModes { generator: self.generator.name().to_owned(), bug: self.bug.map(str::to_owned) }
    }
}

impl RecordedModes {
    pub(super) fn settings(&self) -> Result<ModeSettings<'_>, MissingGenerator> {
        Ok(ModeSettings { generator: MissingGenerator::find(&self.generator)?, bug: self.bug.as_deref() })
    }
}

impl Row<'_> {
    /// Returns the first seed that is not linearizable, unless the totals count some such runs without their seeds.
    pub(super) fn first_violation(self) -> Option<u64> {
        let summary = self.summary();
        let with_seeds = summary.kinds.values().fold(0, |sum: u64, &(runs, _)| sum.saturating_add(runs));
        if self.header().campaign.is_some() && with_seeds < summary.violations {
            None
        } else {
            summary.first_violation
        }
    }
}

impl Entry {
    /// Creates the entry of a run of a campaign, whether that tests a mode or a replica type.
    pub fn of_mode(
        case: &Case<'_>,
        seed: u64,
        run: &Result<AssessedRun, Assessment>,
        policy: Policy,
    ) -> Self {
        let mut entry = Self::of_drawn(seed, run, policy);
        let assessed = Self::new(seed, entry.fingerprint, &entry.assessment);
        entry.failures = assessed.failures;
        entry.cause = Cause::of(&entry.assessment).as_ref().map(ToString::to_string);
        // Only a whole row, not each run, needs a successful operation.
        entry.ending = Ending { is_cut_off: entry.ending.is_cut_off, is_empty: false, ..assessed.ending };
        entry.milestones.clear();

        let mode_run = ModeRun::new(case, seed, run);
        entry.counts.extend(mode_run.counts());
        entry.mode_run = Some(Box::new(mode_run));
        entry
    }
}

/// Adds to the entry of a case what the generator could not test.
pub(super) fn add_gaps(entry: &mut Entry, runner: &Runner<'_>, case: &Case<'_>) {
    entry.counts.push((FALLBACKS, runner.is_fallback(case).into()));
    let untested = runner.untested_models().into_iter().map(coverage_text::describe_untested);
    warn_about_models(&mut entry.coverage, &untested.collect::<Vec<_>>());
}

pub(super) fn warn_about_models(coverage: &mut Coverage, texts: &[String]) {
    if !texts.is_empty() {
        coverage.warn_about_search(
            "untested-models",
            &texts.join("; "),
            "reject the operations that it does not support",
        );
    }
}
