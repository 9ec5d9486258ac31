//! The record of one run: its findings, how it ended, and what it has measured.
//!
//! Strategies, campaigns, node programs and clusters all give this record. `fields.rs` writes it as JSON and CSV.
//!
//! The tables of a sweep separate the verdict from the other findings, so the record does too:
//!
//! ```text
//! assessment ─┬▶ verdict:  stale read          ─▶ violations, anomalies
//!             ├▶ failures: Log Matching, stuck ─▶ other failures
//!             └▶ judge ─▶ severity             ─▶ the result of the row
//! ```

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_findings::metrics::Metrics;
use anachron_findings::records::ModeRun;
use anachron_findings::{
    Assessment, Coverage, Expectation, Finding, Findings, Kind, Policy, Problem, SameRun, Severity, Summary,
    UNANSWERED, judge,
};
use anachron_scenario::Scenario;
use anachron_trace::Fingerprint;

use super::provenance::{FileHashes, RunIdentity};
use super::tally::SavedCase;

/// The record of one run, whatever has run.
#[derive(Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct RunRecord {
    pub seed: u64,
    pub fingerprint: Fingerprint,
    pub assessment: Assessment,
    /// The finding that the history is inconsistent or undecided. For a drawn scenario, it is about linearizability, which the
    /// assessment omits if the strategy promises less.
    pub verdict: Option<Finding>,
    /// The findings that count as run failures.
    pub failures: Vec<Finding>,
    /// The number of operations in the counterexample.
    pub counterexample_size: usize,
    pub ending: Ending,
    /// The result under the sweep's policy.
    pub severity: Severity,
    pub metrics: Metrics,
    /// What the run has exercised.
    pub coverage: Coverage,
    /// The group of a run that does not pass. A scenario's runs have none, because their summary already groups them.
    pub cause: Option<String>,
    /// The labels of the findings that a retry excused.
    pub excused: Vec<String>,
    /// Further numbers to add up, by name.
    pub counts: Vec<(&'static str, u64)>,
    /// The names of what the run has reached, for each of which the first seed is kept.
    pub milestones: Vec<String>,
    /// The binaries and other files that a run of programs has read.
    pub binaries: FileHashes,
    /// The identity of a run of programs that has a cause and can be replayed.
    pub identity: Option<RunIdentity>,
    pub saved: Option<SavedCase>,
    /// The scenario that the seed has drawn, if the run has a cause.
    pub scenario: Option<Box<Scenario>>,
    /// Whether the configuration lets replicas differ after healing.
    pub may_diverge: bool,
    /// The run of a mode.
    pub mode_run: Option<Box<ModeRun>>,
}

/// How a run ended, which is counted even where it is no failure.
#[derive(Clone, Copy, Debug)]
pub struct Ending {
    /// Whether the replicas converged after healing, if that is known.
    pub has_converged: Option<bool>,
    /// Whether an operation succeeded after healing, if that is known.
    pub has_progressed: Option<bool>,
    /// Whether the run reached the step limit.
    pub is_cut_off: bool,
    /// Whether no operation succeeded.
    pub is_empty: bool,
}

impl RunRecord {
    /// Creates the record of a run that has only an assessment, such as that of a node program.
    pub fn new(seed: u64, fingerprint: Fingerprint, assessment: &Assessment) -> Self {
        let verdict = assessment.find(Kind::Consistency).or(assessment.find(Kind::Undecided)).cloned();

        // Without its evidence, a failure is named after its rule in a sweep file.
        let failures =
            assessment.findings().iter().filter(|finding| finding.kind.severity() == Severity::Failure);
        let mut failures: Vec<Finding> =
            failures.map(|finding| Finding { evidence: None, ..finding.clone() }).collect();
        failures.dedup_by_key(|failure| failure.rule);
        Self {
            seed,
            fingerprint,
            assessment: assessment.clone(),
            counterexample_size: verdict.as_ref().map_or(0, |verdict| verdict.operations.len()),
            verdict,
            failures,
            ending: Ending {
                has_converged: assessment.find(Kind::Divergence).map(|_| false),
                has_progressed: assessment.find(Kind::Liveness).map(|_| false),
                is_cut_off: false,
                is_empty: assessment.find(Kind::Empty).is_some(),
            },
            severity: assessment.severity(),
            metrics: Metrics::default(),
            coverage: Coverage::default(),
            cause: assessment.cause().map(Finding::label),
            excused: assessment.excused(),
            counts: Vec::new(),
            milestones: Vec::new(),
            binaries: FileHashes::default(),
            identity: None,
            saved: None,
            scenario: None,
            may_diverge: false,
            mode_run: None,
        }
    }

    /// Returns the verdict on the run's history.
    pub fn verdict_kind(&self) -> VerdictKind {
        match &self.verdict {
            None => VerdictKind::Linearizable,
            Some(finding) if finding.kind == Kind::Undecided => VerdictKind::Undecided,
            Some(_) => VerdictKind::NotLinearizable,
        }
    }

    pub(crate) fn anomaly(&self) -> Option<AnomalyKind> {
        self.verdict.as_ref()?.anomaly
    }

    /// Returns whether the run has the warning that a client received no response.
    pub(super) fn is_unanswered(&self) -> bool {
        self.counts.iter().any(|&(name, _)| name == UNANSWERED)
    }

    /// Returns whether the run failed for another reason than its verdict, so that it would fail a sweep that expects this verdict.
    pub(super) fn has_run_failure(&self) -> bool {
        let verdict = self.verdict_kind();
        let problem = |failure: &Finding| if failure.is_panic() { Problem::Panic } else { Problem::Failure };
        let findings = Findings { verdict: Some(verdict), ..Findings::of(self.failures.iter().map(problem)) };
        judge(&findings, Policy::SWEEP.expecting(Some(Expectation { verdict, anomaly: None })))
            == Severity::Failure
    }

    /// Returns the summary of a sweep that has only this run.
    pub(super) fn summary(&self) -> Summary {
        let seed_if = |has_occurred: bool| has_occurred.then_some(self.seed);
        let is_violation = self.verdict_kind() == VerdictKind::NotLinearizable;
        let is_undecided = self.verdict_kind() == VerdictKind::Undecided;
        let has_diverged = self.ending.has_converged == Some(false);
        let is_stuck = self.ending.has_progressed == Some(false);
        let mut summary = Summary {
            seeds: 1,
            violations: is_violation.into(),
            undecided: is_undecided.into(),
            diverged: has_diverged.into(),
            stuck: is_stuck.into(),
            cut_off: self.ending.is_cut_off.into(),
            nothing_observed: self.ending.is_empty.into(),
            unsound: self.has_run_failure().into(),
            first_violation: seed_if(is_violation),
            first_undecided: seed_if(is_undecided),
            first_diverged: seed_if(has_diverged),
            first_stuck: seed_if(is_stuck),
            smallest_core: is_violation.then_some(self.counterexample_size),
            kinds: self.anomaly().map(|kind| (kind, (1, self.seed))).into_iter().collect(),
            same_run: SameRun::All(self.fingerprint),
            ..Summary::default()
        };
        for failure in &self.failures {
            let text = failure.evidence.as_ref().map_or_else(|| failure.text.clone(), ToString::to_string);
            summary.troubles.entry(failure.rule).or_insert((0, self.seed, text)).0 += 1;
        }
        summary
    }
}
