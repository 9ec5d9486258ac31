//! What a sweep of modes records beyond any other sweep, and how the files of earlier releases recorded it.

use anachron_experiment::assess::{AssessedRun, Assessment, Policy};
use anachron_experiment::campaign::{Case, Cause, Generator, Runner};
use serde::{Deserialize, Serialize};

use super::entry::Ending;
use super::header::Header;
use super::tally::{BROKEN_GUARANTEE, Tally};
use super::{Entry, Row};
use crate::coverage_text;
pub(crate) use crate::records::ANSWERED;
use crate::records::ModeRun;
use crate::runs::Coverage;

/// The name of a sweep of modes.
pub(super) const CAMPAIGN: &str = "campaign";

/// The count of the seeds whose generated scenario the strategy rejected.
pub(crate) const FALLBACKS: &str = "fallbacks";

/// What the rows of a sweep of modes have in common.
#[derive(Clone, Copy, Debug)]
#[doc(hidden)]
pub struct ModeSettings<'a> {
    /// The fault generator.
    pub generator: Generator,
    /// The injected bug.
    pub bug: Option<&'a str>,
}

/// The [`ModeSettings`] in a header.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct StoredModes {
    generator: String,
    bug: Option<String>,
}

impl ModeSettings<'_> {
    /// Returns the header's digest. `program` is the end of a command line that selects a node program.
    pub(super) fn digest(self, program: &str) -> String {
        let bug = self.bug.map(|bug| format!("+{bug}")).unwrap_or_default();
        format!("{}{bug}{program}", self.generator.name())
    }

    pub(super) fn to_stored(self) -> StoredModes {
        StoredModes { generator: self.generator.name().to_owned(), bug: self.bug.map(str::to_owned) }
    }
}

impl Header {
    /// Returns the settings of a sweep of modes.
    pub(super) fn modes(&self) -> Option<ModeSettings<'_>> {
        let StoredModes { generator, bug } = self.campaign.as_ref()?;
        Some(ModeSettings { generator: Generator::from_name(generator)?, bug: bug.as_deref() })
    }

    /// Completes the header of an earlier release, in which only the digest has the settings of a sweep of modes.
    pub(super) fn upgrade_modes(&mut self) {
        if self.campaign.is_some() || self.scenario != CAMPAIGN || self.behavior_hash.is_some() {
            return;
        }
        let mut names = self.text_hash.split(' ').next().unwrap_or_default().split('+');
        let generator = names.next().and_then(Generator::from_name);
        self.campaign = generator.map(|generator| ModeSettings { generator, bug: names.next() }.to_stored());
    }
}

impl Tally {
    /// Corrects the totals of a mode from an earlier release, whose summary counted only the anomalies that the mode forbids.
    /// The totals of this release are left as they are.
    pub(super) fn upgrade_mode(&mut self, header: &Header) {
        let causes = self.causes.iter().filter(|(cause, _)| **cause != Cause::Undecided.to_string());
        let broken = causes.fold(0, |sum: u64, (_, &(runs, _))| sum.saturating_add(runs));
        if broken > 0 {
            self.counts.entry(BROKEN_GUARANTEE.to_owned()).or_insert(broken);
        }

        if let Some(violations) = self.counts.remove("violations") {
            self.severities = Some(self.severities(header));
            self.summary.violations = violations.min(self.summary.seeds);
            for sample in &mut self.samples {
                sample.forget_pass();
            }
        }
        let undecided = self.summary.undecided.max(self.counts.remove("undecided").unwrap_or(0));
        self.summary.undecided = undecided.min(self.summary.seeds - self.summary.violations);

        let warnings = self.first_seeds.keys().filter_map(|name| name.strip_prefix("warning:"));
        warn_about_models(&mut self.coverage, &warnings.map(str::to_owned).collect::<Vec<_>>());
        self.first_seeds.retain(|name, _| !name.starts_with("warning:"));
    }
}

impl Row<'_> {
    /// Returns the first seed that is not linearizable, unless an earlier release has counted some runs without their seeds.
    pub(super) fn first_violation(self) -> Option<u64> {
        let summary = self.summary();
        let with_seeds = summary.kinds.values().fold(0, |sum: u64, &(runs, _)| sum.saturating_add(runs));
        if self.header().modes().is_some() && with_seeds < summary.violations {
            None
        } else {
            summary.first_violation
        }
    }
}

impl Entry {
    /// Creates the entry of a run of a campaign, whether that tests a mode or a replica type.
    pub(crate) fn of_mode(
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

fn warn_about_models(coverage: &mut Coverage, texts: &[String]) {
    if !texts.is_empty() {
        coverage.warn_about_search(
            "untested-models",
            &texts.join("; "),
            "reject the operations that it does not support",
        );
    }
}
