//! Reports the census of one run: all its anomalies, its lost writes, the levels that it violates and its cause.

use anachron_analysis::census;
use anachron_checker::VerdictKind;
use anachron_checker::census::Kind;
use anachron_checker::levels::State;
use anachron_experiment::assess;
use anachron_report::{Style, describe_lost_writes};
use anachron_vocabulary::OperationId;
use serde_json::{Value as Json, json};

use super::advice::MAX_STEPS;
use super::{Report, analysis};

/// The size of the longest history whose census is taken unasked. Some levels take quadratic time and memory.
const MAX_OPERATIONS: usize = 2_000;

fn is_short(report: &Report<'_>) -> bool {
    let run = &report.run.trial.run;
    run.statistics.steps <= MAX_STEPS && run.history.records.len() <= MAX_OPERATIONS
}

/// Returns the writes that the run has lost, unless that is unknown or the run is too long to repeat.
fn lost_writes<'r>(report: &'r Report<'_>) -> Option<&'r [OperationId]> {
    let find =
        || is_short(report).then(|| report.experiment().lost_writes(&report.run.trial, report.interrupt))?;
    report.cache.lost_writes.get_or_init(find).as_deref()
}

/// Names the lost writes, unless the scenario's own expectation has already reported a loss.
pub(super) fn lost_write_sentence(report: &Report<'_>, style: Style) -> Option<String> {
    if report.run.trial.assessment.find(assess::Kind::LostWrite).is_some() {
        return None;
    }
    describe_lost_writes(&report.report_input(), lost_writes(report)?, style)
}

/// Returns the name of every kind of anomaly in the run, unless it is too long.
pub(super) fn anomaly_names(report: &Report<'_>) -> Option<Vec<&'static str>> {
    is_short(report).then(|| {
        let has_lost_write = lost_writes(report).is_some_and(|lost| !lost.is_empty());
        let kinds =
            census::anomalies(report.experiment(), &report.run.trial, has_lost_write, report.interrupt);
        kinds.into_iter().map(Kind::name).collect()
    })
}

fn violated_levels(report: &Report<'_>) -> Option<Vec<&'static str>> {
    if report.run.is_linearizable() {
        return Some(Vec::new());
    }
    is_short(report).then(|| {
        let levels = census::levels(report.experiment(), &report.run.trial, report.interrupt).into_iter();
        levels.filter(|&(_, state)| state == State::Violated).map(|(level, _)| level.name()).collect()
    })
}

/// Returns the fields that the census adds to the `run` record.
pub(super) fn json_fields(report: &Report<'_>) -> [(&'static str, Json); 4] {
    let causes = match report.run.verdict() {
        VerdictKind::NotLinearizable => census::cause_names(analysis::cause(report, Style::default())),
        VerdictKind::Linearizable | VerdictKind::Undecided => Vec::new(),
    };
    let lost = lost_writes(report).map(|lost| lost.iter().map(|id| id.0).collect::<Vec<_>>());
    [
        ("anomalies", json!(anomaly_names(report))),
        ("lost_writes", json!(lost)),
        ("violated_levels", json!(violated_levels(report))),
        ("causes", json!(causes)),
    ]
}
