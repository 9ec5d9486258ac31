//! Parses the record of one run in a sweep file.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_findings::{
    Assessment, Expectation, Finding, Findings, Kind, LINEARIZABILITY, Policy, Problem, Severity, UNANSWERED,
    intern, judge,
};
use anachron_trace::PANIC_INVARIANT;
use serde::Deserialize as _;
use serde_json::Value as Json;

use crate::RunRecord;

/// Parses a `seed` record, in which every field is a string if it comes from a CSV file.
///
/// The entry has the run's result, verdict, cause and warning, and the rules of its failures. It has no totals.
pub(crate) fn parse_entry(record: &Json, expectation: Option<Expectation>) -> Option<RunRecord> {
    let seed = record["seed"].as_u64().or_else(|| record["seed"].as_str()?.parse().ok())?;
    let fingerprint = record["fingerprint"].as_str()?.parse().ok()?;
    let verdict = parse_verdict(record["verdict"].as_str()?);
    let anomaly = record["anomaly"].as_str().and_then(AnomalyKind::from_name);
    let assessment: Assessment = verdict.map(|finding| Finding { anomaly, ..finding }).into_iter().collect();

    let mut entry = RunRecord {
        failures: parse_failures(&record["troubles"]),
        cause: record["cause"].as_str().map(str::to_owned),
        counts: (record["warnings"][0] == UNANSWERED).then_some((UNANSWERED, 1)).into_iter().collect(),
        ..RunRecord::new(seed, fingerprint, &assessment)
    };
    entry.severity =
        Severity::deserialize(&record["result"]).unwrap_or_else(|_| judge_again(&entry, expectation));
    Some(entry)
}

/// Parses the label of a cause, which is all that a file has of it. These labels are part of the format.
pub(crate) fn parse_cause(label: &str) -> Problem {
    match label.split_once(':').map_or(label, |(name, _detail)| name) {
        "undecided" | "undecided result" => Problem::Undecided,
        "nothing to check" => Problem::Empty,
        _ => Problem::Failure,
    }
}

fn parse_verdict(name: &str) -> Option<Finding> {
    if name == VerdictKind::NotLinearizable.name() {
        Some(Finding::new(Kind::Consistency, LINEARIZABILITY, ""))
    } else if name == VerdictKind::Undecided.name() {
        Some(Finding::undecided(LINEARIZABILITY))
    } else {
        (name == "nothing-observed").then(Finding::empty)
    }
}

/// Parses the field `troubles`. A record does not have the kind of a failure, so only a panic is told from the others.
fn parse_failures(field: &Json) -> Vec<Finding> {
    let rules: Vec<&str> = match field {
        Json::Array(failures) => failures
            .iter()
            .filter_map(|failure| failure["invariant"].as_str().or(failure["trouble"].as_str()))
            .collect(),
        names => names.as_str().unwrap_or_default().split_whitespace().collect(),
    };
    let failure = |rule: &str| {
        let kind = if rule == PANIC_INVARIANT { Kind::Panic } else { Kind::Invariant };
        Finding::new(kind, intern(rule.to_owned()), "")
    };
    rules.into_iter().map(failure).collect()
}

/// Returns the result of a run whose record, such as a CSV row, does not state it.
fn judge_again(entry: &RunRecord, expectation: Option<Expectation>) -> Severity {
    let cause = entry.cause.as_deref().map(parse_cause);
    let mut problems: Vec<Problem> = entry.failures.iter().map(Finding::problem).chain(cause).collect();
    problems.extend(entry.ending.is_empty.then_some(Problem::Empty));

    // A failure is recorded as a cause only by a search that checks guarantees.
    let policy = if cause == Some(Problem::Failure) { Policy::CHAOS_SWEEP } else { Policy::SWEEP };
    let findings = Findings { verdict: Some(entry.verdict_kind()), anomaly: entry.anomaly(), problems };
    judge(&findings, policy.expecting(expectation))
}
