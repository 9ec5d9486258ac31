//! The results of a campaign: the totals of its sweep, and what each mode adds to them.

mod render;
mod totals;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use anachron_checker::VerdictKind;
use anachron_findings::{Cause, Coverage, Severity};
use anachron_scenario::Scenario;
use anachron_sweep_output::{Results, Row};
use anachron_trace::Fingerprint;
pub use render::{FindingRecord, ModeRecord};
pub use totals::REPORT_HEAD;

use crate::Status;

/// The results of `Evaluator::campaign`.
pub struct CampaignResults {
    modes: Vec<ModeResult>,
    /// The name of the fault generator.
    generator: &'static str,
    /// The injected bug.
    bug: Option<String>,
    is_complete: bool,
    /// The results of the sweep, unless there was no seed or no mode.
    totals: Option<Results>,
}

/// What the records of a mode need beyond its row of the sweep.
pub struct ModeResult {
    /// The mode that was tested.
    pub mode: Mode,
    /// A hash of the fingerprints of the runs.
    pub digest: Fingerprint,
    /// The first run of each cause, in seed order.
    pub failures: Vec<FirstFailure>,
    /// The shrunk failures, by seed.
    pub shrunk: BTreeMap<u64, ShrunkCase>,
    /// The number of seeds that were loaded from a file. The digest omits them.
    pub resumed: u64,
    /// The remedy for violations that occur only if clients retry.
    pub retry_hint: Option<String>,
}

/// The name and guarantee of a mode.
#[derive(Clone, Copy)]
pub struct Mode {
    /// The name of the mode.
    pub name: &'static str,
    /// The stable name of its guarantee.
    pub guarantee: &'static str,
    /// Its guarantee with any conditions, for display.
    pub guarantee_label: &'static str,
    /// Whether it guarantees linearizability.
    pub is_linearizable: bool,
}

/// A failing run that has been shrunk.
pub struct ShrunkCase {
    /// The name under which to save the scenario.
    pub file_name: String,
    /// The small scenario.
    pub scenario: Scenario,
    /// The number of its operations.
    pub operations: usize,
    /// The number of its faults.
    pub faults: usize,
}

/// The first run that fails with some cause.
pub struct FirstFailure {
    /// The group of failures that the run belongs to.
    pub cause: Cause,
    /// The seed of the run.
    pub seed: u64,
    /// The verdict on linearizability.
    pub verdict: VerdictKind,
    /// The command that replays the run.
    pub replay: String,
}

impl CampaignResults {
    /// Creates the results. `modes` are in the order of the rows of `totals`.
    #[doc(hidden)] // only for `anachron-studies`
    pub fn new(
        modes: Vec<ModeResult>,
        totals: Option<Results>,
        generator: &'static str,
        bug: Option<String>,
        is_complete: bool,
    ) -> Self {
        Self { modes, generator, bug, is_complete, totals }
    }

    /// Returns the overall result. Any failed run gives [`Status::Violation`], even if its history is consistent.
    pub fn status(&self) -> Status {
        match self.totals.as_ref().map_or(Severity::Empty, Results::status) {
            _ if !self.is_complete => Status::Interrupted,
            Severity::Violation | Severity::Failure => Status::Violation,
            Severity::Undecided => Status::Undecided,
            Severity::Empty => Status::Empty,
            Severity::Pass => Status::Pass,
        }
    }

    /// Returns the results of the sweep, unless there was nothing to run.
    pub fn totals(&self) -> Option<&Results> {
        self.totals.as_ref()
    }

    /// Returns the number of runs, over all modes.
    pub fn runs(&self) -> u64 {
        self.totals.iter().flat_map(Results::rows).map(|row| row.summary().seeds).sum()
    }

    /// Returns the name of each mode and its coverage: the states of interest that its runs reached.
    pub fn coverage(&self) -> impl Iterator<Item = (&'static str, &Coverage)> {
        static NONE: LazyLock<Coverage> = LazyLock::new(Coverage::default);
        self.rows().map(|(result, row)| (result.mode.name, row.map_or(&*NONE, Row::coverage)))
    }

    /// Returns each mode with its row of the sweep, which it lacks if there was no seed to run.
    fn rows(&self) -> impl Iterator<Item = (&ModeResult, Option<Row<'_>>)> {
        let mut rows = self.totals.iter().flat_map(Results::rows);
        self.modes.iter().map(move |result| (result, rows.next()))
    }

    /// Returns the shrunk scenario of each mode and cause, with a file name for it.
    pub fn shrunk_scenarios(&self) -> impl Iterator<Item = (String, &Scenario)> {
        let cases = self.modes.iter().flat_map(|mode| mode.shrunk.values());
        cases.map(|case| (case.file_name.clone(), &case.scenario))
    }
}
