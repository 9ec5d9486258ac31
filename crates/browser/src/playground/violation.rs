//! Finds the response that makes a history non-linearizable.
//!
//! Linearizability is prefix-closed, so a binary search over the return times finds that response.

use std::sync::atomic::AtomicBool;

use anachron_analysis::{ScenarioRun, tested_cause};
use anachron_checker::explain::{Explanation, explain_first};
use anachron_checker::{HistoryVerdict, Verdict, VerdictKind};
use anachron_experiment::Experiment;
use anachron_experiment::check::{Limits, check_history};
use anachron_history::{History, Timestamp};
use anachron_page::{Coverage, View, data};
use anachron_report::{ReportInput, Style};
use anachron_vocabulary::Outcome;
use serde_json::Value as Json;

/// The fields of a view that explain its violation.
const EXPLANATION_FIELDS: [&str; 6] = ["headline", "deck", "proof", "cause", "numbered", "tones"];

/// Returns the time of the first response after which the history is not linearizable, and an explanation that uses
/// nothing later. Returns `None` if the checker found no violation.
pub(super) fn first_violation(
    run: &ScenarioRun<'_>,
    experiment: &Experiment,
    view: &View<'_>,
    limits: Limits,
) -> Option<Json> {
    let input = &view.telling;
    if input.judgement.kind() != VerdictKind::NotLinearizable {
        return None;
    }
    let check =
        |history: &History| check_history(history, input.options, limits, &AtomicBool::new(false)).ok();
    let mut returns: Vec<Timestamp> = input.history.records.iter().filter_map(|record| record.end).collect();
    anachron_sorted::by_key(&mut returns, |&time| time);
    let first = returns.partition_point(|&time| {
        check(&prefix(input.history, time))
            .is_none_or(|verdict| verdict.kind() != VerdictKind::NotLinearizable)
    });
    let time = *returns.get(first)?;
    let history = prefix(input.history, time);
    let verdict = check(&history)?;
    let explanation = explain_first(&history, input.options, &verdict);
    let event_count =
        input.events.partition_point(|event| i64::try_from(event.time.0).is_ok_and(|at| at <= time.0));
    let input = ReportInput {
        history: &history,
        events: &input.events[..event_count],
        judgement: &verdict,
        explanation: explanation.as_ref(),
        responses: None,
        run_failures: &[],
        ..*input
    };
    let mut coverage = Coverage::default();
    coverage.cause = tested_cause(run, &input, experiment, true, Style::default());
    let mut view = data::view(&View { telling: input, ..view.clone() }, &coverage, Some(0));
    let fields = EXPLANATION_FIELDS.map(|name| (name, view[name].take()));
    let before = check(&prefix(&history, Timestamp(time.0 - 1)));
    let others = [
        ("at", time.0.into()),
        ("anomaly", explanation.as_ref().map(Explanation::title).into()),
        ("orders", before.as_ref().map_or_else(|| Json::Array(Vec::new()), orders)),
    ];
    Some(fields.into_iter().chain(others).collect())
}

/// Returns the linearization of each object that has one, as lists of operation IDs.
pub(super) fn orders(verdict: &HistoryVerdict) -> Json {
    let orders = verdict.parts.iter().filter_map(|part| match &part.verdict {
        Verdict::Linearizable(order) => Some(order.0.iter().map(|id| id.0).collect::<Json>()),
        _ => None,
    });
    orders.collect()
}

/// Returns the history as it was at `time`. A simulated history is in call order, so operations keep their IDs.
fn prefix(history: &History, time: Timestamp) -> History {
    let mut prefix = history.clone();
    prefix.records.retain(|record| record.call <= time);
    for record in prefix.records.iter_mut().filter(|record| record.end.is_some_and(|end| end > time)) {
        (record.end, record.outcome) = (None, Outcome::Unknown);
    }
    prefix
}
