//! Describes one run of a sweep in the report, by the result that the judge has given it.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_findings::{Expectation, Severity};
use anachron_monitor::invariant_title;
use anachron_page::grid::Status;

use crate::RunRecord;
use crate::header::Header;
use crate::tally::{FALSE_STATEMENT, STEP_LIMIT};

/// The labels that an assessment also gives to these findings.
pub(super) const UNDECIDED: &str = "undecided result";
pub(super) const EMPTY: &str = "nothing to check";

pub(super) const UNEXPECTED: &str = "unexpected verdict";
pub(super) const UNANSWERED_CLIENT: &str = "unanswered client";

/// What a sweep requires of a run.
#[derive(Clone, Copy, Debug)]
pub(super) struct Rules {
    pub expectation: Option<Expectation>,
    /// Whether a run without a cause has kept its own guarantees, even if it is not linearizable.
    pub permits_anomalies: bool,
}

pub(super) fn anomaly_label(anomaly: Option<AnomalyKind>) -> String {
    match anomaly {
        Some(AnomalyKind::Phantom) => "sibling read or garbage read".to_owned(),
        Some(kind) => kind.title().to_lowercase(),
        None => "consistency violation".to_owned(),
    }
}

pub(super) fn failure_label(key: &str) -> String {
    match invariant_title(key) {
        title if title == key => format!("run failure ({key})"),
        title => format!("{title} violated"),
    }
}

impl Rules {
    pub(super) fn new(header: &Header) -> Self {
        Self { expectation: header.policy().expectation, permits_anomalies: header.checks_guarantees() }
    }

    pub(super) fn status_of_verdict(self, verdict: VerdictKind, anomaly: Option<AnomalyKind>) -> Status {
        match self.expectation.unwrap_or_default().severity(verdict, anomaly) {
            Severity::Pass => Status::Passed,
            Severity::Undecided => Status::Inconclusive,
            _ if self.permits_anomalies && self.expectation.is_none() => Status::Expected,
            _ => Status::Failed,
        }
    }

    /// Returns the status of a run's cell.
    pub(super) fn status(self, entry: &RunRecord) -> Status {
        let is_permitted_anomaly = entry.cause.is_none()
            && self.status_of_verdict(entry.verdict_kind(), entry.anomaly()) == Status::Expected;
        match entry.severity {
            Severity::Pass | Severity::Violation if is_permitted_anomaly => Status::Expected,
            Severity::Pass if !entry.is_unanswered() => Status::Passed,
            Severity::Pass | Severity::Empty | Severity::Undecided => Status::Inconclusive,
            Severity::Failure | Severity::Violation => Status::Failed,
        }
    }

    /// Returns the causes of the findings that count a run.
    pub(super) fn labels(self, entry: &RunRecord) -> Vec<String> {
        let mut labels = Vec::new();
        if self.expectation.is_some()
            && self.status_of_verdict(entry.verdict_kind(), entry.anomaly()) != Status::Passed
        {
            labels.push(UNEXPECTED.to_owned());
        }
        if let Some(cause) = &entry.cause {
            labels.push(cause.clone());
            return labels;
        }
        match entry.verdict_kind() {
            VerdictKind::NotLinearizable => labels.push(anomaly_label(entry.anomaly())),
            VerdictKind::Undecided => labels.push(UNDECIDED.to_owned()),
            VerdictKind::Linearizable if entry.ending.is_empty => labels.push(EMPTY.to_owned()),
            VerdictKind::Linearizable => {}
        }
        labels.extend(entry.failures.iter().map(|failure| failure_label(failure.rule)));
        // A record has no field for these two, which are the only other reasons for such a result.
        match entry.severity {
            Severity::Violation if labels.is_empty() => labels.push(FALSE_STATEMENT.to_owned()),
            Severity::Undecided if labels.is_empty() => labels.push(STEP_LIMIT.to_owned()),
            _ => {}
        }
        labels.extend(entry.is_unanswered().then(|| UNANSWERED_CLIENT.to_owned()));
        labels.dedup();
        labels
    }
}
