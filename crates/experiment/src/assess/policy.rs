//! Decides whether the findings of a run are a pass. The commands differ only in the constants of [`Policy`].

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;

use super::{AssessedRun, Expectation, Finding, Kind, LINEARIZABILITY, Requirements, Severity, UNANSWERED};
use crate::coverage::Doubt;
use crate::{Coverage, CoverageWarning, RunResult};

/// How many runs of a search may have no successful operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum EmptyRuns {
    None,
    OneFifth,
    AllButOne,
}

/// What a command counts as a pass. `docs/output.md` has the same table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(clippy::struct_excessive_bools)] // each is a row of the table
pub struct Policy {
    /// The verdict that the user expects instead of `linearizable`.
    pub expectation: Option<Expectation>,
    /// Whether an anomaly passes if the mode does not promise to prevent it.
    permits_weak_histories: bool,
    /// The same for a campaign's case, unless it [rejects weak histories](Requirements::rejects_weak_histories) or a verdict is expected.
    permits_weak_cases: bool,
    /// Whether the mode's guarantees must be shown to hold even if the verdict is the expected one.
    checks_guarantees: bool,
    /// Whether [`UNANSWERED`] is a failure rather than a warning.
    fails_unanswered: bool,
    /// Whether a run without a successful operation fails if it is stuck after healing, rather than being empty.
    fails_empty_stall: bool,
    /// Whether a search is inconclusive if all its runs are outside the fault model.
    pub needs_tolerable_run: bool,
    empty_runs: EmptyRuns,
    strict_empty_runs: EmptyRuns,
}

impl Policy {
    /// The policy of `run`.
    pub const RUN: Self = Self {
        expectation: None,
        permits_weak_histories: false,
        permits_weak_cases: true,
        checks_guarantees: false,
        fails_unanswered: true,
        fails_empty_stall: false,
        needs_tolerable_run: false,
        empty_runs: EmptyRuns::None,
        strict_empty_runs: EmptyRuns::None,
    };

    /// The policy of `sweep`.
    pub const SWEEP: Self = Self {
        fails_unanswered: false,
        fails_empty_stall: true,
        empty_runs: EmptyRuns::OneFifth,
        ..Self::RUN
    };

    /// The policy of `sweep --chaos`.
    pub const CHAOS_SWEEP: Self =
        Self { checks_guarantees: true, strict_empty_runs: EmptyRuns::OneFifth, ..Self::SWEEP };

    /// The policy of `campaign`.
    pub const CAMPAIGN: Self = Self {
        permits_weak_histories: true,
        needs_tolerable_run: true,
        empty_runs: EmptyRuns::AllButOne,
        strict_empty_runs: EmptyRuns::AllButOne,
        ..Self::CHAOS_SWEEP
    };

    /// Returns this policy with an expected verdict.
    #[must_use]
    pub fn expecting(self, expectation: Option<Expectation>) -> Self {
        Self { expectation, ..self }
    }

    /// Returns the result of a run.
    pub fn severity(self, run: &AssessedRun) -> Severity {
        self.severity_of(&run.result, run.anomaly, run.requirements)
            .max(self.severity_of_coverage(&run.observed.account))
            .max(self.severity_of_coverage(&run.observed.states))
    }

    /// Returns the best result that runs can have, given their false statements and whether they were cut short.
    pub fn severity_of_coverage(self, coverage: &Coverage) -> Severity {
        if !coverage.false_statements().is_empty() {
            Severity::Violation
        } else if coverage.is_cut_short() {
            self.severity_if_cut_short()
        } else {
            Severity::Pass
        }
    }

    /// Returns the best result that a run with this warning can have.
    pub fn severity_of_warning(self, warning: &CoverageWarning) -> Severity {
        match warning.doubt {
            Doubt::Remark => Severity::Pass,
            Doubt::CutShort => self.severity_if_cut_short(),
            Doubt::FalseStatement => Severity::Violation,
        }
    }

    /// Returns the best result of a run that has stopped at its step limit. The rest of the run could add a violation, but could
    /// not undo one.
    pub fn severity_if_cut_short(self) -> Severity {
        match self.expectation {
            Some(Expectation { verdict: VerdictKind::NotLinearizable, .. }) => Severity::Pass,
            _ => Severity::Undecided,
        }
    }

    /// Returns the result of a run's verdict and findings alone.
    pub fn severity_of(
        self,
        result: &RunResult,
        anomaly: Option<AnomalyKind>,
        requirements: Option<Requirements>,
    ) -> Severity {
        let (assessment, verdict) = (&result.assessment, result.verdict_kind());
        if self.permits_weak_histories {
            let is_undecided = verdict == VerdictKind::Undecided;
            return assessment.severity().max(if is_undecided {
                Severity::Undecided
            } else {
                Severity::Pass
            });
        }
        let is_lenient_case = requirements.is_some_and(|required| !required.rejects_weak_histories);
        if self.permits_weak_cases && is_lenient_case && self.expectation.is_none() {
            return assessment.severity();
        }
        if self.checks_guarantees && assessment.severity() == Severity::Undecided {
            return self.expectation.unwrap_or_default().severity(VerdictKind::Undecided, None);
        }

        let is_empty =
            assessment.find(Kind::Empty).is_some() && result.invariant_violations().next().is_none();
        let has_weak_promises = requirements
            .is_some_and(|required| required.promised.is_some() && !required.mode.is_linearizable());
        let counts = |finding: &&Finding| match finding.kind {
            // The expectation decides about the verdict.
            _ if finding.rule == LINEARIZABILITY => false,
            Kind::Liveness if finding.rule == UNANSWERED => self.fails_unanswered,
            Kind::Panic | Kind::Consistency => true,
            Kind::Empty => is_empty,
            _ if is_empty => self.fails_empty_stall || requirements.is_some(),
            // The bug behind a violation may have other symptoms, but a weak mode must keep its promises.
            _ => verdict != VerdictKind::NotLinearizable || has_weak_promises,
        };
        let findings = assessment.findings().iter().filter(counts).map(|finding| finding.kind.severity());

        let of_verdict = if is_empty && !self.fails_empty_stall {
            Severity::Pass
        } else {
            self.expectation.unwrap_or_default().severity(verdict, anomaly)
        };
        let is_breach = self.checks_guarantees && assessment.has_failed();
        findings.chain(is_breach.then_some(Severity::Failure)).fold(of_verdict, Ord::max)
    }

    /// Returns whether a search can pass although `empty` of its `runs` had no successful operation.
    pub fn tolerates_empty_runs(self, empty: u64, runs: u64, is_strict: bool) -> bool {
        match if is_strict { self.strict_empty_runs } else { self.empty_runs } {
            EmptyRuns::None => empty == 0,
            EmptyRuns::OneFifth => empty.saturating_mul(5) <= runs,
            EmptyRuns::AllButOne => empty < runs.max(1),
        }
    }
}
