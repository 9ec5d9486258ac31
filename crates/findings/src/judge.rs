//! Decides whether a run passes, by comparing what was found with what is expected.
//!
//! ```text
//! checks, coverage, saved records ─▶ Findings ─┬▶ judge ─▶ Severity ─▶ status, exit code
//! command, `--expect`, scenario   ─▶ Policy   ─┘
//! ```
//!
//! Commands differ only in the [`Policy`] that they supply. The row numbers in this file refer to the table "What each command
//! counts as a pass" in `docs/output.md`, which `crates/experiment/tests/it/judge.rs` reads and tests.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use serde::{Deserialize, Serialize};

/// Returns the result of a run, or of the totals of a search.
pub fn judge(findings: &Findings, policy: Policy) -> Severity {
    let is_empty = findings.problems.contains(&Problem::Empty);
    let is_violation = findings.verdict == Some(VerdictKind::NotLinearizable);
    let expects_verdict = !policy.permits_weak_histories;
    let expected = policy.expectation.unwrap_or_default();

    // Row 2. An undecided guarantee takes the place of the verdict.
    let is_undecided = policy.checks_guarantees && findings.is_only_undecided();
    let verdict = if is_undecided { Some(VerdictKind::Undecided) } else { findings.verdict };

    let of_verdict = match verdict {
        None => Severity::Pass,
        // Row 1.
        Some(VerdictKind::Undecided) if !expects_verdict && policy.needs_verdict => Severity::Undecided,
        Some(_) if !expects_verdict => Severity::Pass,
        // Row 6.
        Some(_) if is_empty && !policy.tests_empty_verdict => Severity::Pass,
        Some(verdict) => expected.severity(verdict, findings.anomaly),
    };

    let weigh = |&problem: &Problem| match problem {
        // Expecting a violation does not excuse a broken guarantee.
        Problem::NotLinearizable if expects_verdict && policy.checks_guarantees => Severity::Failure,
        // The comparison with the expected verdict has covered these.
        Problem::NotLinearizable | Problem::NoVerdict if expects_verdict => Severity::Pass,
        Problem::Undecided | Problem::Empty if expects_verdict && is_undecided => Severity::Pass,
        // Row 2. The bug behind a violation may have other symptoms.
        Problem::Failure | Problem::Undecided if is_violation && !is_empty && policy.excuses_symptoms => {
            Severity::Pass
        }
        // Row 3.
        Problem::Unanswered if !policy.fails_unanswered => Severity::Pass,
        // Row 5. The rest of the run could add a violation, but could not undo one.
        Problem::CutShort if expected.verdict == VerdictKind::NotLinearizable => Severity::Pass,
        // Row 6.
        Problem::Failure | Problem::Undecided if is_empty && !policy.fails_empty_stall => Severity::Pass,
        // Row 7.
        Problem::OutsideFaultModel if !policy.needs_tolerable_run => Severity::Pass,
        _ => problem.severity(),
    };
    findings.problems.iter().map(weigh).fold(of_verdict, Ord::max)
}

/// The overall result of one or more runs. Later variants take precedence.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// There is no finding.
    #[default]
    Pass,
    /// There was nothing to check.
    Empty,
    /// A check reached no verdict.
    Undecided,
    /// A check failed, but the history is consistent.
    Failure,
    /// The history is not consistent.
    Violation,
}

/// What was found in a run, as far as its result depends on it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Findings {
    /// The verdict on linearizability, if there is one to compare with the expected one.
    pub verdict: Option<VerdictKind>,
    /// The anomaly of a history that is not linearizable, if it is known.
    pub anomaly: Option<AnomalyKind>,
    /// What the checks have found, in any order.
    pub problems: Vec<Problem>,
}

impl Findings {
    /// Returns the findings that consist of these problems, without a verdict.
    pub fn of(problems: impl IntoIterator<Item = Problem>) -> Self {
        Self { problems: problems.into_iter().collect(), ..Self::default() }
    }

    /// Returns whether a check is undecided, and none has failed.
    fn is_only_undecided(&self) -> bool {
        self.problems.iter().any(|problem| matches!(problem, Problem::NoVerdict | Problem::Undecided))
            && self.problems.iter().all(|problem| problem.severity() < Severity::Failure)
    }
}

/// A class of findings that every policy treats alike.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Problem {
    /// The history is not linearizable, although it has to be.
    NotLinearizable,
    /// The history violates another guarantee.
    Inconsistent,
    /// A statement of a script is false, or a variant's `expect` does not hold.
    FalseStatement,
    /// A replica panicked.
    Panic,
    /// A client got no response, although the scenario requires one.
    Unanswered,
    /// There is another run failure, such as a violated invariant.
    Failure,
    /// The history has to be linearizable, and the check of that is undecided.
    NoVerdict,
    /// Another check is undecided.
    Undecided,
    /// The run stopped at its step limit.
    CutShort,
    /// The run or the search has tested nothing.
    Empty,
    /// Every run of the search had faults that the mode does not tolerate.
    OutsideFaultModel,
}

impl Problem {
    /// Returns the result of a run with this problem, unless the policy excuses it.
    pub(crate) fn severity(self) -> Severity {
        match self {
            Self::NotLinearizable | Self::Inconsistent | Self::FalseStatement => Severity::Violation,
            Self::Panic | Self::Unanswered | Self::Failure => Severity::Failure,
            Self::NoVerdict | Self::Undecided | Self::CutShort => Severity::Undecided,
            Self::Empty | Self::OutsideFaultModel => Severity::Empty,
        }
    }
}

/// The verdict on linearizability that counts as a pass. By default, that is `linearizable`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Expectation {
    /// The verdict.
    pub verdict: VerdictKind,
    /// The anomaly, or `None` to accept any.
    pub anomaly: Option<AnomalyKind>,
}

impl Default for Expectation {
    fn default() -> Self {
        Self { verdict: VerdictKind::Linearizable, anomaly: None }
    }
}

impl Expectation {
    /// Returns the result of a history with this verdict and anomaly.
    pub fn severity(self, verdict: VerdictKind, anomaly: Option<AnomalyKind>) -> Severity {
        match verdict {
            _ if verdict == self.verdict && (self.anomaly.is_none() || self.anomaly == anomaly) => {
                Severity::Pass
            }
            VerdictKind::Undecided => Severity::Undecided,
            _ => Severity::Violation,
        }
    }
}

/// How many runs of a search may have no successful operation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum EmptyRuns {
    None,
    OneFifth,
    AllButOne,
}

/// What a command expects of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(clippy::struct_excessive_bools)] // each decides about a row of the table
pub struct Policy {
    /// The verdict that the user expects instead of `linearizable`.
    pub expectation: Option<Expectation>,
    /// Whether an anomaly passes if the mode does not promise to prevent it. No verdict is expected then.
    permits_weak_histories: bool,
    /// Whether the check of linearizability must end even if no verdict is expected.
    needs_verdict: bool,
    /// Whether the mode's guarantees must be shown to hold even if the verdict is the expected one.
    checks_guarantees: bool,
    /// Whether a run failure or an undecided check is ignored beside a history that is not linearizable.
    excuses_symptoms: bool,
    /// Whether a client without a response is a failure rather than a warning.
    fails_unanswered: bool,
    /// Whether a run without a successful operation fails if it is stuck after healing, rather than being empty.
    fails_empty_stall: bool,
    /// Whether a run without a successful operation must have the expected verdict, rather than being empty.
    tests_empty_verdict: bool,
    /// Whether a search is inconclusive if all its runs are outside the fault model.
    needs_tolerable_run: bool,
    empty_runs: EmptyRuns,
    strict_empty_runs: EmptyRuns,
}

impl Policy {
    /// The policy of `run`.
    pub const RUN: Self = Self {
        expectation: None,
        permits_weak_histories: false,
        needs_verdict: false,
        checks_guarantees: false,
        excuses_symptoms: true,
        fails_unanswered: true,
        fails_empty_stall: false,
        tests_empty_verdict: false,
        needs_tolerable_run: false,
        empty_runs: EmptyRuns::None,
        strict_empty_runs: EmptyRuns::None,
    };

    /// The policy of `sweep`.
    pub const SWEEP: Self = Self {
        fails_unanswered: false,
        fails_empty_stall: true,
        tests_empty_verdict: true,
        empty_runs: EmptyRuns::OneFifth,
        ..Self::RUN
    };

    /// The policy of `sweep --chaos`.
    pub const CHAOS_SWEEP: Self = Self {
        checks_guarantees: true,
        excuses_symptoms: false,
        strict_empty_runs: EmptyRuns::OneFifth,
        ..Self::SWEEP
    };

    /// The policy of `campaign`.
    pub const CAMPAIGN: Self = Self {
        permits_weak_histories: true,
        needs_verdict: true,
        needs_tolerable_run: true,
        empty_runs: EmptyRuns::AllButOne,
        strict_empty_runs: EmptyRuns::AllButOne,
        ..Self::CHAOS_SWEEP
    };

    /// The policy that excuses no finding. It is that of `test` and `cluster`, and of what `catalogue` finds unmet.
    pub const EVERY_FINDING: Self =
        Self { permits_weak_histories: true, excuses_symptoms: false, fails_empty_stall: true, ..Self::RUN };

    /// Returns this policy with an expected verdict.
    #[must_use]
    pub fn expecting(self, expectation: Option<Expectation>) -> Self {
        Self { expectation, ..self }
    }

    /// Returns this policy for a scenario that is checked against a mode, whose runs must recover even if they are empty.
    #[must_use]
    pub fn requiring_recovery(self) -> Self {
        Self { fails_empty_stall: true, ..self }
    }

    /// Returns this policy for a weak mode, which must keep its promises in a run that is not linearizable.
    #[must_use]
    pub fn requiring_promises(self) -> Self {
        Self { excuses_symptoms: false, ..self }
    }

    /// Returns this policy for a scenario that asks only for its mode's guarantee. An expected verdict takes precedence.
    #[must_use]
    pub fn requiring_only_guarantee(self) -> Self {
        match self.expectation {
            Some(_) => self,
            None => Self { permits_weak_histories: true, ..self.requiring_promises() },
        }
    }

    /// Returns whether a search can pass although `empty` of its `runs` had no successful operation, which is row 8.
    pub fn tolerates_empty_runs(self, empty: u64, runs: u64, is_strict: bool) -> bool {
        match if is_strict { self.strict_empty_runs } else { self.empty_runs } {
            EmptyRuns::None => empty == 0,
            EmptyRuns::OneFifth => empty.saturating_mul(5) <= runs,
            EmptyRuns::AllButOne => empty < runs.max(1),
        }
    }
}
