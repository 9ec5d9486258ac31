//! The results of checking scenarios against their expectations, their claims and a baseline.
//!
//! `account` states every failure and remark once. `render` formats the results as text and JSON Lines, and `report` as HTML.

mod account;
mod baseline;
mod claims;
mod render;
mod report;

use std::path::{Path, PathBuf};

use anachron_findings::{Coverage, Unanswered};
use anachron_report::notice::{Failure, Level, Location, Notice};
use anachron_scenario::{Scenario, Variant};
use anachron_trace::Fingerprint;
pub use baseline::{Change, Comparison, Difference, UPDATE_HINT};
pub use claims::{ClaimKind, ClaimResult, Finding};
pub use render::{HardCodedResult, Header, ScenarioResult};

use crate::Status;

/// The results of a catalogue.
pub struct Catalogue<'s> {
    /// The number of selected scenarios.
    pub scenarios: usize,
    /// The inputs that cannot be run.
    pub invalid: &'s [UnmetExpectation],
    /// The variants that have run, grouped by scenario.
    pub variants: Vec<VariantRecord<'s>>,
    /// The claims that have been tested, grouped by scenario.
    pub claims: Vec<ClaimResult<'s>>,
    /// The hard-coded results in captions that count as errors.
    pub hard_coded: Vec<HardCodedResult<'s>>,
    /// The notices that concern no single variant, claim or difference.
    pub notices: Vec<Notice>,
    /// The result of comparing the catalogue with a baseline, if it has one.
    pub comparison: Option<Comparison>,
    /// Whether the work ended without an interrupt.
    pub is_complete: bool,
}

/// A selected scenario and its file.
#[derive(Clone, Copy)]
pub struct ScenarioFile<'s> {
    /// The scenario. Its address identifies it, because two files may have the same content.
    pub scenario: &'s Scenario,
    /// The path, for display.
    pub file: &'s str,
}

/// What the runs of one variant have shown.
pub struct VariantRecord<'s> {
    /// The scenario.
    pub source: ScenarioFile<'s>,
    /// The scenario's ID, or its file if another selected scenario has the same ID.
    pub label: &'s str,
    /// The variant.
    pub variant: &'s Variant,
    /// The number of runs.
    pub runs: u64,
    /// Whether the seeds are a sample, because the variant is random and has no range of its own.
    pub is_sampled: bool,
    /// The fields of `expect` that are not met.
    pub missed: Vec<Unmet>,
    /// The statements of a script that do not hold.
    pub false_statements: Vec<Unmet>,
    /// The run failures that no expectation declares.
    pub warnings: Vec<RunFailure>,
    /// The clients that get no response with the variant's own seed.
    pub unanswered: Unanswered,
    /// The first seed of a `within` range that has the expected result.
    pub found_at: Option<u64>,
    /// What the runs have exercised.
    pub coverage: Coverage,
    /// Whether an interrupt stopped the runs.
    pub interrupted: bool,
    /// Whether the expectations are missed only because nothing was observed.
    pub is_vacuous: bool,
    /// The failures, warnings and notes. They depend on what the scenario's other variants have exercised.
    pub remarks: Vec<Remark>,
}

/// A difference between a run and what its scenario states.
pub struct Unmet {
    /// The field of `expect`, or `steps`.
    pub field: &'static str,
    /// What the scenario states.
    pub expected: String,
    /// What the run did.
    pub found: String,
    /// Whether the check reached a limit before it had a result.
    pub is_undecided: bool,
    /// The seed of the run.
    pub seed: u64,
    /// The command that replays the run.
    pub replay: String,
    /// The line of the file, for a statement of a script.
    pub line: Option<usize>,
}

/// The first run with some failure that no expectation declares.
pub struct RunFailure {
    /// The failure.
    pub finding: anachron_findings::Finding,
    /// The seed of the run.
    pub seed: u64,
    /// The command that replays the run.
    pub replay: String,
}

/// A notice about a variant, with what a reader needs to see it happen.
pub struct Remark {
    /// The notice, with its place in the file.
    pub notice: Notice,
    /// The field of `expect` that is not met, if there is one.
    pub field: Option<&'static str>,
    /// The seed and fingerprint of the run that shows it, unless it concerns all runs.
    pub run: Option<(u64, Fingerprint)>,
    /// The command that repeats that run.
    pub replay: String,
}

/// An expectation that was not met, and its location in the scenario file.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct UnmetExpectation {
    /// The scenario file.
    pub file: PathBuf,
    /// The line, starting at 1.
    pub line: usize,
    /// The column, starting at 1.
    pub column: usize,
    /// The scenario and variant.
    pub title: String,
    /// The expected and actual results, or the evidence against a claim, followed by a replay command if there is one.
    pub message: String,
}

impl UnmetExpectation {
    /// Describes an input that cannot be run.
    #[doc(hidden)] // only for `anachron-studies`
    pub fn of_input(path: &Path, line: usize, column: usize, message: String) -> Self {
        Self { file: path.to_owned(), line, column, title: path.display().to_string(), message }
    }
}

impl ScenarioFile<'_> {
    fn is(self, other: ScenarioFile<'_>) -> bool {
        std::ptr::eq(self.scenario, other.scenario)
    }
}

impl<'s> Catalogue<'s> {
    /// Returns the overall result.
    pub fn status(&self) -> Status {
        if !self.is_complete {
            return Status::Interrupted;
        }
        status_of(self.account().failure())
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> u64 {
        total_runs(&self.variants)
    }

    /// Returns the failures that have a place in a file.
    pub fn unmet(&self) -> Vec<UnmetExpectation> {
        let account = self.account();
        let unmet = account.annotations().into_iter().filter_map(|(title, notice)| {
            account.failure_at(notice.level)?;
            let Location { file, line, column, .. } = notice.location.clone()?;
            Some(UnmetExpectation { file, line, column, title, message: notice.in_full() })
        });
        unmet.collect()
    }

    fn differences(&self) -> &[Difference] {
        self.comparison.as_ref().map_or(&[], |comparison| &comparison.differences)
    }

    fn failed_claims(&self) -> impl Iterator<Item = &ClaimResult<'s>> {
        self.claims.iter().filter(|claim| claim.finding.status != Status::Pass)
    }

    fn claims_of(&self, results: &[VariantRecord<'_>]) -> impl Iterator<Item = &ClaimResult<'s>> {
        self.claims.iter().filter(|claim| claim.source.is(results[0].source))
    }

    fn by_scenario(&self) -> impl Iterator<Item = &[VariantRecord<'s>]> {
        self.variants.chunk_by(|a, b| a.source.is(b.source))
    }
}

impl VariantRecord<'_> {
    /// Returns the number of seeds that have run, if the variant is random and has no range of its own.
    fn sample_size(&self) -> Option<u64> {
        self.is_sampled.then_some(self.runs)
    }

    fn is_met(&self) -> bool {
        self.missed.is_empty() && !self.interrupted
    }

    fn is_undecided(&self) -> bool {
        !self.missed.is_empty() && self.missed.iter().all(|unmet| unmet.is_undecided)
    }

    fn status(&self) -> Status {
        if self.interrupted && self.missed.is_empty() {
            return Status::Interrupted;
        }
        status_of(self.failures().map(|(_, failure)| failure).max())
    }

    /// Returns every reason why the variant did not pass.
    fn failures(&self) -> impl Iterator<Item = (&Remark, Failure)> {
        self.remarks.iter().filter_map(|remark| match remark.notice.level {
            Level::Failure(failure) => Some((remark, failure)),
            _ => None,
        })
    }
}

fn status_of(failure: Option<Failure>) -> Status {
    match failure {
        None => Status::Pass,
        Some(Failure::Empty) => Status::Empty,
        Some(Failure::Undecided) => Status::Undecided,
        Some(Failure::Run) => Status::Failure,
        Some(_) => Status::Violation,
    }
}

fn total_runs(results: &[VariantRecord<'_>]) -> u64 {
    results.iter().map(|result| result.runs).sum()
}
