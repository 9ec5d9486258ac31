//! The fields that a sweep writes for each run and for each row.
//!
//! A field is one entry of a table. The JSON record, the header and the cells of a CSV file, and the field's part of
//! `docs/output-fields.json` all follow from that entry. The tables are in the order of the JSON records.

use anachron_checker::explain::AnomalyKind;
use anachron_experiment::assess::UNANSWERED;
use anachron_report::number::{Rate, wilson};
use serde_json::{Value as Json, json};

use super::header::{Case, Header};
use super::metrics::{self, Statistic, Unit};
use super::{Row, RunRecord};
use crate::records::failures_json;

/// The meaning of a field that many commands write, and that `docs/output-fields.json` describes under `common`.
const COMMON: &str = "";

/// Returns the fields of a record of kind `seed`.
pub(super) fn of_run<'a>() -> Vec<Field<RunRecord<'a>>> {
    let field = Field::<RunRecord<'a>>::new;
    vec![
        field("variant", COMMON, |run| some(run.variant())).csv(Column::First),
        field("point", "A map of the varied fields, with their values in this row.", |run| point(run.case())).csv(Column::Parameters),
        field("seed", COMMON, |run| some(run.seed())).csv(Column::Plain),
        field("verdict", "`linearizable`, `not-linearizable` or `undecided`.", |run| some(if run.entry.ending.is_empty { "nothing-observed" } else { run.entry.verdict_kind().name() })).csv(Column::Plain),
        field("anomaly", COMMON, |run| some(run.entry.anomaly().map(AnomalyKind::name))).csv(Column::Plain),
        field("core", "The number of operations in the counterexample.", |run| some(Some(run.entry.counterexample_size).filter(|&size| size > 0))).csv(Column::Plain),
        field("converged", COMMON, |run| some(run.entry.ending.has_converged)).csv(Column::Plain),
        field("progressed", COMMON, |run| some(run.entry.ending.has_progressed)).csv(Column::Plain),
        field("troubles", "The run failures. In JSON, each has its name in `trouble` and a `text`, and a violated `invariant` has \
             `at_ns` and the number of `times`.", |run| some(failures_json(&run.entry.failures))).csv(Column::Plain).cell(failure_names),
        field("cause", "The name by which the failure is grouped.", |run| run.entry.cause.as_deref().map(Json::from)),
        field("warnings", "The names of the run's warnings.", |run| run.entry.is_unanswered().then(|| json!([UNANSWERED]))),
        field("result", "`pass`, `empty`, `undecided`, `failure` or `violation`.", |run| Some(json!(run.entry.severity))),
        field("fingerprint", COMMON, |run| some(run.entry.fingerprint.to_string())).csv(Column::Plain),
        field("engine", COMMON, |run| run.case().parameters.get("engine").cloned().or(some(run.header.engine))),
        field("measures", "A map of the metrics, with their values.", run_metrics).csv(Column::Metrics),
    ]
}

/// Returns the fields of a record of kind `sweep`.
#[allow(clippy::too_many_lines)] // it is a table
pub(super) fn of_row<'a>() -> Vec<Field<Row<'a>>> {
    let field = Field::<Row<'a>>::new;
    vec![
        field("scenario", COMMON, |row| some(&*row.header().scenario)),
        field("variant", COMMON, |row| some(row.variant())).csv(Column::First),
        field("first_seed", "The first seed of the range.", |row| some(row.header().first_seed)),
        field("end_seed", "The seed after its last.", |row| some(row.header().end_seed)),
        field("judged", "The number of seeds that ran.", |row| some(row.summary().seeds)).csv(Column::Plain).heading("seeds"),
        field("violations", "The number of runs that were not linearizable, even if their mode permits that.", |row| some(row.summary().violations)).csv(Column::Plain),
        field("undecided", "The number of runs without a verdict.", |row| some(row.summary().undecided)).csv(Column::Plain),
        field("rate", "The share of the decided runs that were not linearizable.", |row| some(rate(row).estimate)).csv(Column::Plain),
        field("rate_low", "The lower end of its 95% interval. It is empty if all runs were identical.", |row| some(interval(row).map(|rate| rate.low))).csv(Column::Plain),
        field("rate_high", "The upper end of that interval.", |row| some(interval(row).map(|rate| rate.high))).csv(Column::Plain),
        field("first_violation", "The first seed with a violation, if there is one.", |row| some(row.first_violation())).csv(Column::Plain),
        field("point", "A map of the varied fields, with their values in this row.", |row| point(row.case())).csv(Column::Parameters),
        field("measures", "A map of the metrics. Each has a `value`, the `low` and `high` ends of its interval, and a `unit`.", row_metrics).csv(Column::Metrics),
        field("baseline", "The row with which this one is compared.", |row| compared_row(row).map(|baseline| baseline.label().into())),
        field("differences", "A map of the differences from that row, in the form of `measures`.", differences),
        field("chaos", "The version of `--chaos`.", |row| row.header().chaos.map(Json::from)),
        field("broken_guarantees", "For a campaign or `--chaos`, the number of runs that broke a guarantee.", |row| row.broken_guarantees().map(Json::from)).csv(Column::Appended).csv_if(Header::checks_guarantees),
        field("states", "A map of the rare states, with the number of runs that reached each.", |row| row.header().chaos.map(|_| row.states().collect())),
        field("result", "The result of the row, which is at least as severe as that of each run: `pass`, `empty`, `undecided`, \
             `failure` or `violation`.", |row| row.header().stated_criterion.map(|_| json!(row.severity()))),
        field("max_wait_ns", "The threshold of the metric `available`.", |row| row.max_wait().map(|wait| wait.0.into())),
        field("unfinished", "True if the search has not run all its seeds.", |row| (row.header().is_partial || row.unfinished_note().is_some()).then_some(Json::Bool(true))),
        field("caveats", "Reasons to doubt the figures.", |row| unless_empty(row.caveats().into())),
        field("causes", "Each `cause` of failures, with its number of `runs` and its `first_seed`.", |row| unless_empty(row.causes().into_iter().map(cause_json).collect())),
        field("first_seeds", "A map of what the runs have reached, such as the step limit, a false statement, or a cluster's assertions \
             and known failures, with the first seed of each.", |row| unless_empty(json!(row.first_seeds()))),
        field("excused", "A map of the failures that did not recur with longer to recover, with their numbers of runs.", |row| unless_empty(row.excused().collect())),
        field("failed", "The number of runs that had a run failure or were empty.", |row| some(row.failed())).only_with_coverage(),
        field("no_pass_without_violation", "The number of runs that failed for a reason other than their verdict, such as a violated invariant.", |row| some(row.summary().unsound)).csv(Column::Plain).only_with_coverage(),
        field("nothing_observed", "The number of runs in which no operation succeeded.", |row| some(row.summary().nothing_observed)).csv(Column::Plain).only_with_coverage(),
        field("diverged", "The number of runs whose replicas did not converge.", |row| some(row.summary().diverged)).csv(Column::Plain).only_with_coverage(),
        field("stuck", "The number of runs in which no operation completed after the faults had healed.", |row| some(row.summary().stuck)).csv(Column::Plain).only_with_coverage(),
        field("anomalies", "A map of the anomalies that were reported. CSV has their numbers of runs, as in `stale-read=51 flip-flop=2`. \
             JSON has `runs`, `first_seed`, and the share of the decided runs in `value`, `low` and `high`.", |row| Some(metrics::anomalies::to_json(row))).csv(Column::Appended).cell(anomaly_counts).only_with_coverage(),
        field("coverage", COMMON, |row| Some(row.coverage().to_json())).only_with_coverage(),
        field("notices", COMMON, |row| Some(row.notices_json())).csv(Column::Appended).cell(length),
    ]
}

/// Returns the name and the meaning of each field of the records of a `kind`, which is `seed` or `sweep`. A field that other
/// commands write too has no meaning of its own.
pub fn field_meanings(kind: &str) -> Vec<(&'static str, Option<&'static str>)> {
    match kind {
        "seed" => of_run().iter().map(Field::documentation).collect(),
        "sweep" => of_row().iter().map(Field::documentation).collect(),
        _ => Vec::new(),
    }
}

/// One field of the record of a `T`.
pub(super) struct Field<T> {
    pub name: &'static str,
    meaning: &'static str,
    /// Returns the value, or `None` to leave the field out of the JSON record.
    pub value: fn(T) -> Option<Json>,
    /// Whether the JSON record omits the field if the totals have no coverage. Those are from a release that may not have counted it.
    pub needs_coverage: bool,
    /// Where a CSV file has the field, if at all.
    pub column: Option<Column>,
    /// The name of its column.
    pub heading: &'static str,
    /// Returns whether the CSV file of a sweep has the column.
    pub has_column: fn(&Header) -> bool,
    /// Converts the value to the text of a cell.
    pub cell: fn(&Json) -> String,
}

/// The kinds of CSV column. A file has them in this order, and those of one kind in the order of the table.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Column {
    /// The column that names the variant.
    First,
    /// A column for each varied field.
    Parameters,
    /// One column before the metrics.
    Plain,
    /// The columns of each statistic.
    Metrics,
    /// One column after the metrics. A new column goes here, because scripts may select the others by position.
    Appended,
}

impl<T> Field<T> {
    /// Creates a field that only JSON has.
    fn new(name: &'static str, meaning: &'static str, value: fn(T) -> Option<Json>) -> Self {
        Self {
            name,
            meaning,
            value,
            needs_coverage: false,
            column: None,
            heading: name,
            has_column: |_| true,
            cell: plain_cell,
        }
    }

    fn only_with_coverage(self) -> Self {
        Self { needs_coverage: true, ..self }
    }

    fn csv(self, column: Column) -> Self {
        Self { column: Some(column), ..self }
    }

    fn csv_if(self, has_column: fn(&Header) -> bool) -> Self {
        Self { has_column, ..self }
    }

    fn heading(self, heading: &'static str) -> Self {
        Self { heading, ..self }
    }

    fn cell(self, cell: fn(&Json) -> String) -> Self {
        Self { cell, ..self }
    }

    fn documentation(&self) -> (&'static str, Option<&'static str>) {
        (self.name, (self.meaning != COMMON).then_some(self.meaning))
    }
}

/// Returns the value of a field that every record has. `None` becomes null.
#[allow(clippy::unnecessary_wraps)] // every getter has this type
fn some(value: impl Into<Json>) -> Option<Json> {
    Some(value.into())
}

fn unless_empty(value: Json) -> Option<Json> {
    (value != json!([]) && value != json!({})).then_some(value)
}

fn point(case: &Case) -> Option<Json> {
    unless_empty(case.parameters.clone().into())
}

fn rate(row: Row<'_>) -> Rate {
    let summary = row.summary();
    wilson(summary.violations, summary.seeds - summary.undecided)
}

/// Returns the rate if it has a confidence interval. Identical runs are not a random sample, so theirs has none.
fn interval(row: Row<'_>) -> Option<Rate> {
    (!row.summary().all_runs_identical()).then(|| rate(row))
}

fn cause_json((cause, runs, seed): (&str, u64, u64)) -> Json {
    json!({ "cause": cause, "runs": runs, "first_seed": seed })
}

fn run_metrics(run: RunRecord<'_>) -> Option<Json> {
    let names = &run.header.metrics;
    (!names.is_empty()).then(|| metrics::to_json(&metrics::statistics(&run.entry.metrics, names)))
}

fn row_metrics(row: Row<'_>) -> Option<Json> {
    (!row.header().metrics.is_empty()).then(|| row.statistics().into_iter().map(statistic_entry).collect())
}

/// Returns the row with whose metrics those of `row` are compared.
fn compared_row(row: Row<'_>) -> Option<Row<'_>> {
    if row.header().metrics.is_empty() { None } else { row.baseline() }
}

fn differences(row: Row<'_>) -> Option<Json> {
    compared_row(row)?;
    let difference =
        |statistic: Statistic| Some(Statistic { estimate: row.difference(&statistic.name)?, ..statistic });
    Some(row.statistics().into_iter().filter_map(difference).map(statistic_entry).collect())
}

fn statistic_entry(statistic: Statistic) -> (String, Json) {
    let [value, low, high] = metrics::export_values(&statistic);
    let unit = match statistic.unit {
        Unit::Share => "share",
        Unit::Time => "ms",
        Unit::Count => "count",
    };
    (statistic.name, json!({ "value": value, "low": low, "high": high, "unit": unit }))
}

/// Formats a value without quotes, and a whole number without a fraction.
fn plain_cell(value: &Json) -> String {
    match (value, value.as_f64()) {
        (Json::Null, _) => String::new(),
        (Json::String(text), _) => text.clone(),
        (_, Some(number)) if value.is_f64() => number.to_string(),
        _ => value.to_string(),
    }
}

fn failure_names(failures: &Json) -> String {
    let names = failures.as_array().into_iter().flatten().filter_map(|failure| failure["trouble"].as_str());
    names.collect::<Vec<_>>().join(" ")
}

fn anomaly_counts(anomalies: &Json) -> String {
    let occurred = anomalies.as_object().into_iter().flatten().filter(|(_, anomaly)| anomaly["runs"] != 0);
    occurred.map(|(name, anomaly)| format!("{name}={}", anomaly["runs"])).collect::<Vec<_>>().join(" ")
}

fn length(list: &Json) -> String {
    list.as_array().map_or(0, Vec::len).to_string()
}
