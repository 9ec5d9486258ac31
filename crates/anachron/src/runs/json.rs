//! The JSON Lines output of a run.

use anachron_experiment::assess::Finding;
use anachron_report::{FailureTrace, Style, jsonl};
use anachron_vocabulary::{Outcome, VirtualTime};
use serde_json::json;

use super::Report;
use crate::check::analysis::Evidence;
use crate::records::run_failures_json;

impl Report<'_> {
    /// Returns a JSON record for each operation and each step of the walkthrough, and then for the explanation.
    pub fn json_details(&self) -> impl Iterator<Item = String> {
        let (history, input) = (self.run.history(), self.report_input());
        let cause = self.tested_cause(Style::default());
        let content = &input.content(cause.as_ref(), Style::default());
        let steps = (1..).zip(&content.moments.all);
        let mut trailing: Vec<String> =
            steps.map(|(n, step)| jsonl::walkthrough_step(n, step, &content.moments.orders)).collect();
        trailing.extend(Evidence { input, content }.json_lines(cause.as_ref()));
        if let Some(failure) = self.explained_failure(false) {
            let trace = FailureTrace::new(&input, &self.with_evidence(failure, false), Style::default());
            trailing.push(trace.json_line(&input));
        }
        history.iter().map(|(id, _)| jsonl::operation(history, id, None)).chain(trailing)
    }

    /// Returns the `run` record, which has the verdict, the failures and the replay command.
    pub fn json_summary(&self) -> String {
        let result = &self.run.trial;
        let (run, records) = (&result.run, &result.run.history.records);
        let end = records.iter().filter_map(|record| record.end).max().map_or(0, |end| end.0);
        let summary = jsonl::Run {
            scenario: &self.source().scenario.id,
            variant: &self.variant().name,
            seed: result.seed,
            verdict: if run.history.is_vacuous() { "nothing-observed" } else { result.verdict_kind().name() },
            anomaly: self.run.explanation().map(|explanation| explanation.kind.name()),
            fingerprint: &run.fingerprint.to_string(),
            engine: self.source().scenario.engine_version(),
            operations: records.len(),
            unknown: records.iter().filter(|record| record.outcome == Outcome::Unknown).count(),
            messages: run.statistics.sent,
            lost: run.statistics.lost(),
            end: VirtualTime(u64::try_from(end).unwrap_or(0)),
            converged: run.rest.as_ref().and_then(anachron_sim::FinalState::convergence),
            progressed: run.rest.as_ref().map(|state| state.progressed),
            replay: &self.replay_command(),
        };
        let mut extra_fields = json!({
            "answered": result.responses.answered,
            "none_answered_since_ns": result.responses.none_since.map(|since| since.0),
            "unanswered": self.unanswered.clients,
            "troubles": run_failures_json(result),
            "coverage": self.coverage().to_json(),
        });
        if self.experiment().requirements.is_some() {
            extra_fields["cause"] = result.assessment.cause().map(Finding::label).into();
            extra_fields["excused"] = result.assessment.excused().into();
        }
        jsonl::run(&summary, extra_fields)
    }
}
