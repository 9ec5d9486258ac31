//! Classifies one run of a sweep, whether it has just ended or comes from a sweep file.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::assess::{Expectation, Severity, UNANSWERED};
use anachron_experiment::watch::invariant_title;
use anachron_page::grid::Status;
use anachron_trace::{Fingerprint, PANIC_INVARIANT};
use serde::Deserialize as _;
use serde_json::Value as Json;

use crate::sweeps::RunRecord;
use crate::sweeps::header::Header;
use crate::sweeps::tally::{FALSE_STATEMENT, STEP_LIMIT};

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

pub(super) struct RunResult<'a> {
    pub seed: u64,
    pub fingerprint: Fingerprint,
    pub cause: Option<&'a str>,
    pub is_empty: bool,
    severity: Severity,
    is_unanswered: bool,
    verdict: VerdictKind,
    anomaly: Option<AnomalyKind>,
    /// The keys of its run failures in a [`Summary`](crate::sweeps::Summary).
    failures: Vec<&'a str>,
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

pub(super) fn status_of_cause(cause: &str) -> Status {
    // A campaign's label is shorter than an assessment's.
    if cause.starts_with("undecided") || cause.starts_with(EMPTY) {
        Status::Inconclusive
    } else {
        Status::Failed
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
}

impl<'a> RunResult<'a> {
    pub(super) fn new(record: RunRecord<'a>) -> Self {
        let entry = record.entry;
        Self {
            seed: entry.seed,
            fingerprint: entry.fingerprint,
            cause: entry.cause.as_deref(),
            severity: entry.severity,
            is_unanswered: record.is_unanswered(),
            is_empty: entry.ending.is_empty,
            verdict: entry.verdict_kind(),
            anomaly: entry.anomaly(),
            failures: entry.failures.iter().map(|failure| failure.rule).collect(),
        }
    }

    /// Reads a stored record. In one from a CSV file, every field is a string.
    pub(super) fn parse(record: &'a Json, rules: Rules) -> Option<Self> {
        let name = record["verdict"].as_str()?;
        let mut verdicts = [VerdictKind::NotLinearizable, VerdictKind::Undecided].into_iter();
        let failures = match &record["troubles"] {
            Json::Array(failures) => failures
                .iter()
                .filter_map(|failure| failure["invariant"].as_str().or(failure["trouble"].as_str()))
                .collect(),
            names => names.as_str().unwrap_or_default().split_whitespace().collect(),
        };
        let run = Self {
            severity: Severity::Pass,
            is_unanswered: record["warnings"][0] == UNANSWERED,
            seed: record["seed"].as_u64().or_else(|| record["seed"].as_str()?.parse().ok())?,
            fingerprint: record["fingerprint"].as_str()?.parse().ok()?,
            cause: record["cause"].as_str(),
            is_empty: name == "nothing-observed",
            verdict: verdicts.find(|verdict| verdict.name() == name).unwrap_or(VerdictKind::Linearizable),
            anomaly: record["anomaly"].as_str().and_then(AnomalyKind::from_name),
            failures,
        };
        let severity =
            Severity::deserialize(&record["result"]).unwrap_or_else(|_| run.implied_severity(rules));
        Some(Self { severity, ..run })
    }

    /// Derives the result of a run that a CSV file or an earlier release has recorded without one.
    fn implied_severity(&self, rules: Rules) -> Severity {
        let has_failure = self
            .failures
            .iter()
            .any(|&key| self.verdict != VerdictKind::NotLinearizable || key == PANIC_INVARIANT);
        let least = match self.cause.map(status_of_cause) {
            _ if has_failure => Severity::Failure,
            Some(Status::Failed) => Severity::Failure,
            Some(_) => Severity::Undecided,
            None if self.is_empty => Severity::Empty,
            None => Severity::Pass,
        };
        least.max(rules.expectation.unwrap_or_default().severity(self.verdict, self.anomaly))
    }

    pub(super) fn status(&self, rules: Rules) -> Status {
        let is_permitted_anomaly =
            self.cause.is_none() && rules.status_of_verdict(self.verdict, self.anomaly) == Status::Expected;
        match self.severity {
            Severity::Pass | Severity::Violation if is_permitted_anomaly => Status::Expected,
            Severity::Pass if !self.is_unanswered => Status::Passed,
            Severity::Pass | Severity::Empty | Severity::Undecided => Status::Inconclusive,
            Severity::Failure | Severity::Violation => Status::Failed,
        }
    }

    /// Returns the causes of the findings that count this run.
    pub(super) fn labels(&self, rules: Rules) -> Vec<String> {
        let mut labels = Vec::new();
        if rules.expectation.is_some()
            && rules.status_of_verdict(self.verdict, self.anomaly) != Status::Passed
        {
            labels.push(UNEXPECTED.to_owned());
        }
        if let Some(cause) = self.cause {
            labels.push(cause.to_owned());
            return labels;
        }
        match self.verdict {
            VerdictKind::NotLinearizable => labels.push(anomaly_label(self.anomaly)),
            VerdictKind::Undecided => labels.push(UNDECIDED.to_owned()),
            VerdictKind::Linearizable if self.is_empty => labels.push(EMPTY.to_owned()),
            VerdictKind::Linearizable => {}
        }
        labels.extend(self.failures.iter().map(|key| failure_label(key)));
        // A record has no field for these two, which are the only other reasons for such a result.
        match self.severity {
            Severity::Violation if labels.is_empty() => labels.push(FALSE_STATEMENT.to_owned()),
            Severity::Undecided if labels.is_empty() => labels.push(STEP_LIMIT.to_owned()),
            _ => {}
        }
        labels.extend(self.is_unanswered.then(|| UNANSWERED_CLIENT.to_owned()));
        labels.dedup();
        labels
    }
}
