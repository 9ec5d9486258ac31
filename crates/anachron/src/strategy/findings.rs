//! The results of a campaign.

use std::collections::BTreeMap;
use std::fmt;

use anachron_experiment::assess::{Assessment, Finding, Kind, LINEARIZABILITY, Severity};
use anachron_experiment::campaign::{Cause, Coverage};
use anachron_report::number::{count, thousands};
use anachron_sweep::coverage_text::coverage_lines;
use anachron_sweep::grouping::group;
use anachron_sweep::{RunRecord, coverage_text};

use super::Model;

/// The results of a campaign.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
#[must_use = "a campaign's failures do not fail a test unless they are checked"]
pub struct Findings {
    /// The number of seeds that were run.
    pub runs: u64,
    /// The number of client operations that succeeded, across all runs.
    pub successful_operations: u64,
    /// The runs that did not pass, in seed order.
    pub failures: Vec<Failure>,
    /// The number of runs that reached each state of interest.
    pub coverage: Coverage,
    /// The number of runs for each kind of liveness or convergence failure that did not recur with longer to recover.
    pub excused: BTreeMap<String, u64>,
    /// The models that no run used, because the strategy accepts their operations but is not linearizable even without
    /// faults. Pass one to [`Campaign::model`](super::Campaign::model) to test it regardless.
    pub untested_models: Vec<Model>,
}

impl Findings {
    /// Returns whether `anachron campaign` would exit with 0: every run passed, an operation succeeded, and a run was within the fault
    /// model.
    pub fn passed(&self) -> bool {
        self.failures.is_empty() && self.reason_untested().is_none()
    }

    /// Returns why the runs show nothing, if they do not.
    pub(super) fn reason_untested(&self) -> Option<&'static str> {
        if self.successful_operations == 0 {
            Some("no operation succeeded")
        } else if self.coverage.runs_outside_fault_model() == self.runs {
            Some("the faults exceeded the fault model")
        } else {
            None
        }
    }

    /// Groups the failures by cause, in the order of each cause's first seed.
    pub fn by_cause(&self) -> Vec<(&Cause, Vec<&Failure>)> {
        group(self.failures.iter().map(|failure| (&failure.cause, failure)))
    }
}

/// Lists the first failure of each cause, and then the coverage with a warning about each state that no run reached.
impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}, {} failed", count(self.runs, "run"), thousands(self.failures.len() as u64))?;
        for (label, runs) in &self.excused {
            writeln!(f, "  excused in {}: {label}", count(*runs, "run"))?;
        }
        for (cause, failures) in self.by_cause() {
            writeln!(f, "  {cause} ({}), first at {}", count(failures.len() as u64, "run"), failures[0])?;
        }
        f.write_str(&coverage_lines(
            self.coverage.states().map(|(state, runs)| (state, runs, self.coverage.runs())),
        ))?;
        f.write_str(&coverage_text::operation_lines(&self.coverage))?;
        for gap in coverage_text::gaps(&self.coverage, &self.untested_models) {
            writeln!(f, "warning: {gap}")?;
        }
        for note in self.coverage.notes() {
            writeln!(f, "note: {note}")?;
        }
        self.coverage.unreached().try_for_each(|state| writeln!(f, "warning: no run reached: {state}"))
    }
}

/// A run that did not pass.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Failure {
    /// The run's seed.
    pub seed: u64,
    /// The kind of failure. If several apply, this is the first in the order of [`FailureKind`].
    pub kind: FailureKind,
    /// The details, such as the anomaly or a panic's location and message.
    pub message: String,
    /// The symptom by which failures are grouped, such as a panic's location or the first violated invariant.
    pub cause: Cause,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}: {}", self.seed, self.message)
    }
}

/// The ways in which a run can fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum FailureKind {
    /// Two runs of the seed differ.
    Nondeterminism,
    /// A replica panicked.
    Panic,
    /// The history is not linearizable.
    NotLinearizable,
    /// An invariant was violated, for example by two leaders in one term.
    Invariant,
    /// Operations do not complete after all faults are healed, or the run reached its step limit.
    Liveness,
    /// The replicas do not converge after all faults are healed.
    Divergence,
    /// The checker reached its time or memory limit.
    Undecided,
}

impl Failure {
    /// Returns how the run of an entry failed, if it did.
    pub(super) fn of_entry(entry: &RunRecord) -> Option<Self> {
        let failure = Self::new(entry.seed, &entry.assessment);
        if failure.is_some() || entry.severity != Severity::Undecided {
            return failure;
        }

        // The run has no finding, but was cut short, or has no verdict under a mode that promises less than linearizability.
        let mut finding = Finding::undecided(LINEARIZABILITY);
        if entry.ending.is_cut_off {
            "the run reached its step limit".clone_into(&mut finding.text);
        }
        Self::new(entry.seed, &Assessment::from_iter([finding]))
    }

    /// Returns the first failure of an assessment, if it has one.
    pub(super) fn new(seed: u64, assessment: &Assessment) -> Option<Self> {
        let (cause, first) = (Cause::of(assessment)?, assessment.findings().first()?);
        let kind = match first.kind {
            Kind::Nondeterminism => FailureKind::Nondeterminism,
            Kind::Panic => FailureKind::Panic,
            Kind::Consistency => FailureKind::NotLinearizable,
            Kind::Invariant | Kind::LostWrite | Kind::BrokenTest => FailureKind::Invariant,
            Kind::Liveness | Kind::Availability => FailureKind::Liveness,
            Kind::Divergence => FailureKind::Divergence,
            Kind::Undecided | Kind::Empty => FailureKind::Undecided,
        };
        let empty = assessment.find(Kind::Empty).filter(|_| kind == FailureKind::Liveness);
        Some(Self { seed, kind, message: empty.unwrap_or(first).text.clone(), cause })
    }
}
