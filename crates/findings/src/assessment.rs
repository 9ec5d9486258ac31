//! The findings of a run, whether it ran a strategy, a node program or a cluster.

use std::fmt;

use anachron_checker::HistoryVerdict;
use anachron_checker::explain::AnomalyKind;
use anachron_history::History;
use anachron_monitor::invariant_title;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Evidence;
use crate::judge::{Findings, Policy, Problem, Severity, judge};

/// The rule of a finding about the linearizability verdict.
pub const LINEARIZABILITY: &str = "Linearizability";

/// The rule of the finding that two runs of a seed differ.
pub const DETERMINISM: &str = "determinism";

/// The rule of the finding that the servers or the client of a cluster did not run properly.
pub const TEST_ERROR: &str = "test-error";

/// The rule of the finding that a client received no response, although it does in another variant.
pub const UNANSWERED: &str = "unanswered";

/// The class of a finding. A run's findings are reported in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// Two runs of the seed differ.
    Nondeterminism,
    /// A replica panicked.
    Panic,
    /// The history violates the required consistency model or the workload's specification.
    Consistency,
    /// A node violated an invariant or the protocol, or exited.
    Invariant,
    /// A replica no longer stores a write that nothing superseded.
    LostWrite,
    /// The test did not run to its end, for example because its client exited with an error.
    BrokenTest,
    /// Operations that had to succeed did not.
    Liveness,
    /// The fraction of successful operations is too low.
    Availability,
    /// The replicas do not converge after healing.
    Divergence,
    /// A check reached no verdict.
    Undecided,
    /// There was nothing to check.
    Empty,
}

impl Kind {
    /// Returns the result of a run whose only finding is of this kind.
    pub fn severity(self) -> Severity {
        self.problem().severity()
    }

    fn problem(self) -> Problem {
        match self {
            Self::Consistency => Problem::Inconsistent,
            Self::Panic => Problem::Panic,
            Self::Undecided => Problem::Undecided,
            Self::Empty => Problem::Empty,
            _ => Problem::Failure,
        }
    }

    /// Returns whether such a finding is a bug under any timing and any faults.
    pub fn is_safety(self) -> bool {
        matches!(self, Self::Panic | Self::Consistency | Self::Invariant)
    }
}

/// One reason why a run does not pass.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// The class.
    pub kind: Kind,
    /// The name of the invariant, model or check.
    pub rule: &'static str,
    /// What distinguishes findings of one rule, such as a panic's location. It does not change when a run shrinks.
    pub detail: String,
    /// The anomaly that clients observed, if it is known.
    pub anomaly: Option<AnomalyKind>,
    /// A description for people. No decision depends on it.
    pub text: String,
    /// The time by which the finding is evident, or zero if that is unknown.
    pub at: VirtualTime,
    /// The operations that demonstrate it, each as a client index and an index into that client's operations.
    pub operations: Vec<(usize, usize)>,
    /// The nodes that are at fault, if the check names any.
    pub nodes: Vec<NodeId>,
    /// What the check has observed, if the other fields do not say it all.
    pub evidence: Option<Evidence>,
}

impl Finding {
    /// Creates a finding without evidence.
    pub fn new(kind: Kind, rule: &'static str, text: impl Into<String>) -> Self {
        let (detail, text) = (String::new(), text.into());
        Self {
            kind,
            rule,
            detail,
            anomaly: None,
            text,
            at: VirtualTime::ZERO,
            operations: Vec::new(),
            nodes: Vec::new(),
            evidence: None,
        }
    }

    /// Creates the finding for a history without successful operations.
    pub fn empty() -> Self {
        Self::new(Kind::Empty, "empty", "no operation succeeded")
    }

    /// Creates the finding for a check of `rule` that ran out of time or memory.
    pub fn undecided(rule: &'static str) -> Self {
        Self::new(Kind::Undecided, rule, "undecided: the checker reached its time or memory limit")
    }

    /// Creates the finding for a seed whose two runs differ.
    pub fn nondeterminism(difference: impl Into<String>) -> Self {
        Self::new(Kind::Nondeterminism, DETERMINISM, difference)
    }

    /// Creates the finding for a history that `verdict` shows not to be linearizable.
    pub fn not_linearizable(
        history: &History,
        verdict: &HistoryVerdict,
        anomaly: Option<AnomalyKind>,
    ) -> Self {
        let name = anomaly.map_or(String::new(), |kind| format!(" ({})", kind.title().to_lowercase()));
        let text = format!("the history is not linearizable{name}");
        let violation = verdict.first_violation(history);
        let operations = violation.iter().flat_map(|(_, counterexample)| &counterexample.operations);
        Self { anomaly, ..Self::new(Kind::Consistency, LINEARIZABILITY, text) }
            .shown_by(history, operations.map(|operation| operation.id))
    }

    /// Adds the operations of `history` that demonstrate the finding.
    #[must_use]
    pub fn shown_by(mut self, history: &History, operations: impl IntoIterator<Item = OperationId>) -> Self {
        let mut indices: Vec<usize> = operations.into_iter().map(OperationId::index).collect();
        anachron_sorted::ascending(&mut indices);
        let mut counts: Vec<usize> = Vec::new();
        let length = indices.last().map_or(0, |last| last + 1);
        for (index, record) in history.records.iter().enumerate().take(length) {
            let client = record.client.index();
            counts.resize(counts.len().max(client + 1), 0);
            if indices.binary_search(&index).is_ok() {
                self.operations.push((client, counts[client]));
                let end = record.end.unwrap_or(record.call).0;
                self.at = self.at.max(VirtualTime(u64::try_from(end).unwrap_or(0)));
            }
            counts[client] += 1;
        }
        self
    }

    /// Returns the class in which the judge sees this finding.
    pub fn problem(&self) -> Problem {
        match (self.kind, self.rule) {
            (Kind::Consistency, LINEARIZABILITY) => Problem::NotLinearizable,
            (Kind::Undecided, LINEARIZABILITY) => Problem::NoVerdict,
            (Kind::Liveness, UNANSWERED) => Problem::Unanswered,
            (kind, _) => kind.problem(),
        }
    }

    /// Returns whether the invariant monitor has reported this finding.
    pub fn is_violation(&self) -> bool {
        matches!(self.evidence, Some(Evidence::Violation(_)))
    }

    /// Returns whether the simulator has caught a replica's panic, which ends a run early and fails it whatever its verdict.
    pub fn is_panic(&self) -> bool {
        self.kind == Kind::Panic && self.is_violation()
    }

    /// Returns the name under which JSON and CSV list the finding. It is the rule, except that all invariants share one name.
    pub fn name(&self) -> &'static str {
        if self.is_violation() { "broken-invariant" } else { self.rule }
    }

    /// Returns whether two findings, usually of different runs, describe the same failure.
    pub fn matches(&self, other: &Self) -> bool {
        (self.kind, self.rule, &self.detail, self.anomaly)
            == (other.kind, other.rule, &other.detail, other.anomaly)
    }

    /// Returns a noun phrase that all matching findings share, such as `stale read`.
    pub fn label(&self) -> String {
        let name = match (self.kind, self.anomaly) {
            (_, Some(anomaly)) => &anomaly.title().to_lowercase(),
            (Kind::Consistency | Kind::Invariant, _) => &format!("{} violated", invariant_title(self.rule)),
            (Kind::Nondeterminism, _) => "nondeterminism",
            (Kind::Panic, _) => "panic",
            (Kind::LostWrite, _) => "lost write",
            (Kind::BrokenTest, _) => "test error",
            (Kind::Liveness, _) => "liveness failure",
            (Kind::Availability, _) => "low availability",
            (Kind::Divergence, _) => "replica divergence",
            (Kind::Undecided, _) => "undecided result",
            (Kind::Empty, _) => "nothing to check",
        };
        if self.detail.is_empty() { name.to_owned() } else { format!("{name}: {}", self.detail) }
    }
}

/// Formats the finding as a line of a run's failures.
impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.evidence {
            Some(evidence) => evidence.fmt(f),
            None => f.write_str(&self.text),
        }
    }
}

/// A finding that a retry under easier conditions showed to be a false alarm.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Excused {
    /// The finding.
    pub finding: Finding,
    /// What the retry has changed, such as `10 s more to recover`.
    pub change: &'static str,
}

impl Excused {
    /// Returns a phrase such as `replica divergence, absent from a rerun with 10 s more to recover`.
    pub fn label(&self) -> String {
        format!("{}, absent from a rerun with {}", self.finding.label(), self.change)
    }
}

/// The result of every check of one run.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Assessment {
    /// Sorted by kind, and invariant violations by time.
    findings: Vec<Finding>,
    excused: Vec<Excused>,
}

impl Extend<Finding> for Assessment {
    fn extend<I: IntoIterator<Item = Finding>>(&mut self, findings: I) {
        let key = |finding: &Finding| (finding.kind, (finding.kind == Kind::Invariant).then_some(finding.at));
        for finding in findings {
            let index = self.findings.partition_point(|other| key(other) <= key(&finding));
            self.findings.insert(index, finding);
        }
    }
}

impl FromIterator<Finding> for Assessment {
    fn from_iter<I: IntoIterator<Item = Finding>>(findings: I) -> Self {
        let mut assessment = Self::default();
        assessment.extend(findings);
        assessment
    }
}

impl Assessment {
    /// Returns the findings that count, in the order of [`Kind`].
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// Records the findings that a retry has shown to be false alarms.
    #[must_use]
    pub fn excusing(self, excused: Vec<Excused>) -> Self {
        Self { excused, ..self }
    }

    /// Returns the distinct labels of the findings that a retry excused.
    pub fn excused(&self) -> Vec<String> {
        let mut labels: Vec<String> = self.excused.iter().map(Excused::label).collect();
        anachron_sorted::ascending(&mut labels);
        labels.dedup();
        labels
    }

    /// Returns the first finding of a kind.
    pub fn find(&self, kind: Kind) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.kind == kind)
    }

    /// Returns whether a finding has this evidence.
    pub fn has(&self, evidence: &Evidence) -> bool {
        self.findings.iter().any(|finding| finding.evidence.as_ref() == Some(evidence))
    }

    /// Returns the overall result, if every finding counts.
    pub fn severity(&self) -> Severity {
        judge(&Findings::of(self.findings.iter().map(Finding::problem)), Policy::EVERY_FINDING)
    }

    /// Returns whether a check failed. An undecided or empty run has neither failed nor passed.
    pub fn has_failed(&self) -> bool {
        self.severity() >= Severity::Failure
    }

    /// Returns the finding by which runs are grouped. A violated invariant is closer to the bug than the anomaly that follows.
    pub fn cause(&self) -> Option<&Finding> {
        self.symptoms().last()
    }

    /// Returns the findings that characterize the run: the first one and, after an anomaly, the first violated invariant.
    pub fn symptoms(&self) -> impl Iterator<Item = &Finding> {
        let first = self.findings.first();
        let anomaly = first.filter(|first| first.kind == Kind::Consistency);
        first.into_iter().chain(anomaly.and_then(|_| self.find(Kind::Invariant)))
    }

    /// Returns whether this run fails in the same way as `original`.
    ///
    /// Except after a panic, a run that has become undecided or empty does not, because it could not confirm a fix.
    pub fn reproduces(&self, original: &Self) -> bool {
        let first_kind = |assessment: &Self| assessment.findings.first().map(|finding| finding.kind);
        let is_new = |kind| self.find(kind).is_some() && original.find(kind).is_none();
        first_kind(self) == first_kind(original)
            && original.symptoms().all(|symptom| self.findings.iter().any(|finding| finding.matches(symptom)))
            && (first_kind(self) == Some(Kind::Panic) || !(is_new(Kind::Empty) || is_new(Kind::Undecided)))
    }
}
