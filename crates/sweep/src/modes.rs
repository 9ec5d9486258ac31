//! The generator of a sweep of modes, and what it cannot test.

use anachron_experiment::campaign::{Case, Generator, Runner};
use anachron_loader::MissingGenerator;
use anachron_sweep_output::modes::{FALLBACKS, RecordedModes, warn_about_models};
use anachron_sweep_output::{RunRecord, coverage_text};

/// What the rows of a sweep of modes have in common.
#[derive(Clone, Copy, Debug)]
pub struct ModeSettings<'a> {
    /// The fault generator.
    pub generator: Generator,
    /// The injected bug.
    pub bug: Option<&'a str>,
}

impl<'a> ModeSettings<'a> {
    /// Returns the settings that a file records, if this build has their generator.
    pub(super) fn of_recorded(recorded: &'a RecordedModes) -> Result<Self, MissingGenerator> {
        Ok(Self {
            generator: MissingGenerator::find_stored(&recorded.generator)?,
            bug: recorded.bug.as_deref(),
        })
    }

    /// Returns the header's digest. `program` is the end of a command line that selects a node program.
    pub(super) fn digest(self, program: &str) -> String {
        let bug = self.bug.map(|bug| format!("+{bug}")).unwrap_or_default();
        format!("{}{bug}{program}", self.generator.stored_name())
    }

    pub(super) fn to_stored(self) -> RecordedModes {
        RecordedModes { generator: self.generator.stored_name(), bug: self.bug.map(str::to_owned) }
    }
}

/// Adds to the entry of a case what the generator could not test.
pub(super) fn add_gaps(entry: &mut RunRecord, runner: &Runner<'_>, case: &Case<'_>) {
    entry.counts.push((FALLBACKS, runner.is_fallback(case).into()));
    let untested = runner.untested_models().into_iter().map(coverage_text::describe_untested);
    warn_about_models(&mut entry.coverage, &untested.collect::<Vec<_>>());
}
