//! Gathers the fields of the `run` record, which ends the JSON Lines output of a run.

use anachron_experiment::RunResult;
use anachron_experiment::assess::Finding;
use anachron_findings::UNANSWERED;
use anachron_findings::records::failure_json;
use anachron_report::jsonl;
use anachron_vocabulary::{Outcome, VirtualTime};
use serde_json::{Value as Json, json};

use super::{Report, analysis, census};

/// Implements [`Report::json_summary`].
pub(super) fn json_summary(report: &Report<'_>) -> String {
    let result = &report.run.trial;
    let (run, records) = (&result.run, &result.run.history.records);
    let end = records.iter().filter_map(|record| record.end).max().map_or(0, |end| end.0);
    let summary = jsonl::Run {
        scenario: &report.source().scenario.id,
        variant: &report.variant().name,
        seed: result.seed,
        verdict: if run.history.is_vacuous() { "nothing-observed" } else { result.verdict_kind().name() },
        anomaly: report.run.explanation().map(|explanation| explanation.kind.name()),
        fingerprint: &run.fingerprint.to_string(),
        engine: report.source().scenario.engine_version(),
        operations: records.len(),
        unknown: records.iter().filter(|record| record.outcome == Outcome::Unknown).count(),
        messages: run.statistics.sent,
        lost: run.statistics.lost(),
        end: VirtualTime(u64::try_from(end).unwrap_or(0)),
        converged: run.rest.as_ref().and_then(anachron_sim::FinalState::convergence),
        progressed: run.rest.as_ref().map(|state| state.progressed),
        replay: &report.replay_command(),
    };
    let mut extra_fields = json!({
        "answered": result.responses.answered,
        "none_answered_since_ns": result.responses.none_since.map(|since| since.0),
        "unanswered": report.unanswered.clients,
        "troubles": run_failures_json(result),
        "coverage": analysis::coverage(report, true).to_json(),
    });
    for (name, value) in census::json_fields(report) {
        extra_fields[name] = value;
    }
    if report.experiment().requirements.is_some() {
        extra_fields["cause"] = result.assessment.cause().map(Finding::label).into();
        extra_fields["excused"] = result.assessment.excused().into();
    }
    jsonl::run(&summary, extra_fields)
}

/// Returns the field `troubles` of a `run` record. Unlike the record of a sweep's seed, it includes the unanswered clients.
fn run_failures_json(result: &RunResult) -> Vec<Json> {
    let unanswered = result.assessment.findings().iter().filter(|finding| finding.rule == UNANSWERED);
    result.failures().iter().chain(unanswered).map(failure_json).collect()
}
