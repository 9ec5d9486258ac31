//! The fields that a sweep writes for each run and for each row.
//!
//! A field is one entry of a table. The JSON record, the header and the cells of a CSV file, and the field's part of
//! `docs/output-fields.json` all follow from that entry. The tables are in the order of the JSON records.

use anachron_checker::explain::AnomalyKind;
use anachron_findings::UNANSWERED;
use anachron_findings::records::failures_json;
use anachron_report::number::{Rate, wilson};
use serde_json::{Value as Json, json};

use super::header::{Case, Header};
use super::metrics::{self, Statistic, Unit, missing};
use super::tally::BROKEN_GUARANTEE;
use super::{Row, RunInRow};

/// The [`counts`](super::RunRecord::counts) of a run that have a column of their own. A chaos sweep lists all others among the states that it has reached.
pub(super) const COLUMN_COUNTS: &[&str] = &[BROKEN_GUARANTEE];

/// Returns the fields of a record of kind `seed`.
pub(super) fn of_run<'a>() -> Vec<Field<RunInRow<'a>>> {
    let field = Field::<RunInRow<'a>>::new;
    vec![
        field("variant", |run| some(run.variant())).csv(Column::First),
        field("point", |run| point(run.case()))
            .csv(Column::Parameters)
            .meaning("A map of the varied fields, with their values in this row."),
        field("seed", |run| some(run.seed())).csv(Column::Plain),
        field("verdict", |run| some(verdict_name(run)))
            .csv(Column::Plain)
            .meaning("`linearizable`, `not-linearizable` or `undecided`."),
        field("anomaly", |run| some(run.entry.anomaly().map(AnomalyKind::name))).csv(Column::Plain),
        field("core", |run| some(Some(run.entry.counterexample_size).filter(|&size| size > 0)))
            .csv(Column::Plain)
            .meaning("The number of operations in the counterexample."),
        field("converged", |run| some(run.entry.ending.has_converged)).csv(Column::Plain),
        field("progressed", |run| some(run.entry.ending.has_progressed)).csv(Column::Plain),
        field("troubles", |run| some(failures_json(&run.entry.failures)))
            .csv(Column::Plain)
            .cell(failure_names)
            .meaning(
                "The run failures. In JSON, each has its name in `trouble` and a `text`, and a violated \
                 `invariant` has `at_ns` and the number of `times`.",
            ),
        field("cause", |run| run.entry.cause.as_deref().map(Json::from))
            .meaning("The name by which the failure is grouped."),
        field("warnings", |run| run.entry.is_unanswered().then(|| json!([UNANSWERED])))
            .meaning("The names of the run's warnings."),
        field("result", |run| Some(json!(run.entry.severity)))
            .meaning("`pass`, `empty`, `undecided`, `failure` or `violation`."),
        field("fingerprint", |run| some(run.entry.fingerprint.to_string())).csv(Column::Plain),
        field("engine", |run| run.case().parameters.get("engine").cloned().or(some(run.header.engine))),
        field("measures", run_metrics)
            .csv(Column::Metrics)
            .meaning("A map of the metrics, with their values."),
    ]
}

/// Returns the fields of a record of kind `sweep`.
#[allow(clippy::too_many_lines)] // it is a table
pub(super) fn of_row<'a>() -> Vec<Field<Row<'a>>> {
    let field = Field::<Row<'a>>::new;
    vec![
        field("scenario", |row| some(&*row.header().scenario)),
        field("variant", |row| some(row.variant())).csv(Column::First),
        field("first_seed", |row| some(row.header().first_seed)).meaning("The first seed of the range."),
        field("end_seed", |row| some(row.header().end_seed)).meaning("The seed after its last."),
        field("judged", |row| some(row.summary().seeds))
            .csv(Column::Plain)
            .heading("seeds")
            .meaning("The number of seeds that ran."),
        field("violations", |row| some(row.summary().violations))
            .csv(Column::Plain)
            .meaning("The number of runs that were not linearizable, even if their mode permits that."),
        field("undecided", |row| some(row.summary().undecided))
            .csv(Column::Plain)
            .meaning("The number of runs without a verdict."),
        field("rate", |row| some(rate(row).estimate))
            .csv(Column::Plain)
            .meaning("The share of the decided runs that were not linearizable."),
        field("rate_low", |row| some(interval(row).map(|rate| rate.low)))
            .csv(Column::Plain)
            .meaning("The lower end of its 95% interval. It is empty if all runs were identical."),
        field("rate_high", |row| some(interval(row).map(|rate| rate.high)))
            .csv(Column::Plain)
            .meaning("The upper end of that interval."),
        field("first_violation", |row| some(row.first_violation()))
            .csv(Column::Plain)
            .meaning("The first seed with a violation, if there is one."),
        field("point", |row| point(row.case()))
            .csv(Column::Parameters)
            .meaning("A map of the varied fields, with their values in this row."),
        field("measures", row_metrics).csv(Column::Metrics).meaning(
            "A map of the metrics. Each has a `value`, the `low` and `high` ends of its interval, and \
             a `unit`. A custom metric, `outage` and `leaderless` also have the number of `runs` with a value.",
        ),
        field("baseline", |row| compared_row(row).map(|baseline| baseline.label().into()))
            .meaning("The row with which this one is compared."),
        field("differences", differences)
            .meaning("A map of the differences from that row, in the form of `measures`."),
        field("chaos", |row| row.header().chaos.map(Json::from)).meaning("The version of `--chaos`."),
        field("broken_guarantees", |row| row.broken_guarantees().map(Json::from))
            .csv(Column::Appended)
            .csv_if(Header::checks_guarantees)
            .meaning("For a campaign or `--chaos`, the number of runs that broke a guarantee."),
        field("states", |row| row.header().chaos.map(|_| row.states().collect()))
            .meaning("A map of the rare states, with the number of runs that reached each."),
        field("result", |row| row.header().stated_criterion.map(|_| json!(row.severity()))).meaning(
            "The result of the row, which is at least as severe as that of each run: `pass`, `empty`, \
             `undecided`, `failure` or `violation`.",
        ),
        field("max_wait_ns", |row| row.max_wait().map(|wait| wait.0.into()))
            .meaning("The threshold of the metric `available`."),
        field("unfinished", |row| {
            (row.header().is_partial || row.unfinished_note().is_some()).then_some(Json::Bool(true))
        })
        .meaning("True if the search has not run all its seeds."),
        field("caveats", |row| unless_empty(row.caveats().into())).meaning("Reasons to doubt the figures."),
        field("causes", |row| unless_empty(row.causes().into_iter().map(cause_json).collect()))
            .meaning("Each `cause` of failures, with its number of `runs` and its `first_seed`."),
        field("first_seeds", |row| unless_empty(json!(row.first_seeds()))).meaning(
            "A map of what the runs have reached, such as the step limit, a false statement, or a \
             cluster's assertions and known failures, with the first seed of each.",
        ),
        field("excused", |row| unless_empty(row.excused().collect())).meaning(
            "A map of the failures that did not recur with longer to recover, with their numbers of \
             runs.",
        ),
        field("failed", |row| some(row.failed()))
            .only_with_coverage()
            .meaning("The number of runs that had a run failure or were empty."),
        field("no_pass_without_violation", |row| some(row.summary().unsound))
            .csv(Column::Plain)
            .only_with_coverage()
            .meaning(
                "The number of runs that failed for a reason other than their verdict, such as a violated \
                 invariant.",
            ),
        field("nothing_observed", |row| some(row.summary().nothing_observed))
            .csv(Column::Plain)
            .only_with_coverage()
            .meaning("The number of runs in which no operation succeeded."),
        field("diverged", |row| some(row.summary().diverged))
            .csv(Column::Plain)
            .only_with_coverage()
            .meaning("The number of runs whose replicas did not converge."),
        field("stuck", |row| some(row.summary().stuck))
            .csv(Column::Plain)
            .only_with_coverage()
            .meaning("The number of runs in which no operation completed after the faults had healed."),
        field("anomalies", |row| Some(metrics::anomalies::to_json(row)))
            .csv(Column::Appended)
            .cell(anomaly_counts)
            .only_with_coverage()
            .meaning(
                "A map of the anomalies that the verdicts name, one per run. CSV has their numbers of runs, as in \
                 `stale-read=51 flip-flop=2`. JSON has `runs`, `first_seed`, and the share of the decided \
                 runs in `value`, `low` and `high`.",
            ),
        field("coverage", |row| Some(row.coverage_json())).only_with_coverage(),
        field("notices", |row| Some(row.notices_json())).csv(Column::Appended).cell(length),
    ]
}

/// Returns the name and the meaning of each field of the records of a `kind`, which is `seed` or `sweep`. A field that other
/// commands write too has no meaning of its own.
pub fn field_meanings(kind: &str) -> Vec<(&'static str, Option<&'static str>)> {
    match kind {
        "seed" => of_run().iter().map(|field| (field.name, field.meaning)).collect(),
        "sweep" => of_row().iter().map(|field| (field.name, field.meaning)).collect(),
        _ => Vec::new(),
    }
}

/// One field of the record of a `T`.
pub(super) struct Field<T> {
    pub name: &'static str,
    /// The meaning, unless many commands write the field and `docs/output-fields.json` describes it under `common`.
    meaning: Option<&'static str>,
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
    fn new(name: &'static str, value: fn(T) -> Option<Json>) -> Self {
        Self {
            name,
            meaning: None,
            value,
            needs_coverage: false,
            column: None,
            heading: name,
            has_column: |_| true,
            cell: plain_cell,
        }
    }

    fn meaning(self, meaning: &'static str) -> Self {
        Self { meaning: Some(meaning), ..self }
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

fn verdict_name(run: RunInRow<'_>) -> &'static str {
    if run.entry.ending.is_empty { "nothing-observed" } else { run.entry.verdict_kind().name() }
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

fn run_metrics(run: RunInRow<'_>) -> Option<Json> {
    let names = &run.header.metrics;
    (!names.is_empty()).then(|| metrics::to_json(&metrics::statistics(&run.entry.metrics, names)))
}

fn row_metrics(row: Row<'_>) -> Option<Json> {
    let entry = |statistic| {
        let (name, mut fields) = statistic_entry(statistic);
        if let Some(runs) = missing::runs_with_value(row, missing::metric_of(&name)) {
            fields["runs"] = runs.into();
        }
        (name, fields)
    };
    (!row.header().metrics.is_empty()).then(|| row.statistics().into_iter().map(entry).collect())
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
