//! The JSON Lines and CSV records for a sweep's individual runs and its summaries.
//!
//! ```text
//! {"v":1,"kind":"seed","variant":"raft","seed":0,"verdict":"linearizable",…}
//! {"v":1,"kind":"sweep","scenario":"…","variant":"raft","judged":1000,…}
//! ```
//!
//! A CSV file holds only one kind of record: individual runs if `every_run` is set, and otherwise summaries. The [tables of
//! fields](super::fields) say what each has.

use anachron_checker::VerdictKind;
use anachron_findings::Severity;
use anachron_report::jsonl;
use serde_json::Value as Json;

use super::fields::{self, Column, Field};
use super::header::{Case, Header};
use super::metrics::{self, Statistic};
use super::{Criterion, Row, RunRecord};

/// The record of a run, together with its row of the sweep.
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct RunInRow<'a> {
    #[doc(hidden)] // only for `anachron-sweep`
    pub header: &'a Header,
    #[doc(hidden)] // only for `anachron-sweep`
    pub row: usize,
    pub entry: &'a RunRecord,
}

impl<'a> RunInRow<'a> {
    /// Returns the seed.
    pub fn seed(self) -> u64 {
        self.entry.seed
    }

    /// Returns the name of the variant.
    pub fn variant(self) -> &'a str {
        &self.case().variant
    }

    pub(super) fn case(self) -> &'a Case {
        &self.header.cases[self.row]
    }

    /// Returns whether the history is not linearizable.
    pub fn is_violation(self) -> bool {
        self.entry.verdict_kind() == VerdictKind::NotLinearizable
    }

    /// Returns whether the sweep counts the run as a failure.
    pub fn has_failed(self) -> bool {
        self.entry.severity >= Severity::Failure
    }

    /// Returns whether a file records the run even if it does not record every run.
    pub(super) fn is_notable(self) -> bool {
        self.entry.severity > Severity::Empty
            || self.entry.cause.is_some()
            || self.entry.is_unanswered()
            || self.is_violation() && self.header.criterion == Criterion::Guarantees
    }

    /// Returns the run as a JSON Lines record of kind `seed`.
    pub fn to_json(self) -> String {
        jsonl::line("seed", record(self, fields::of_run()))
    }

    pub(super) fn to_csv(self) -> String {
        run_csv(self.header, self.case(), &record(self, fields::of_run()))
    }
}

/// Returns a JSON object with those of the `fields` that `source` has.
fn record<T: Copy>(source: T, fields: impl IntoIterator<Item = Field<T>>) -> Json {
    fields.into_iter().filter_map(|field| Some((field.name, (field.value)(source)?))).collect()
}

/// Returns the fields that the JSON record of a row has.
fn json_fields(row: Row<'_>) -> impl Iterator<Item = Field<Row<'_>>> {
    let has_coverage = row.coverage().runs() > 0;
    fields::of_row().into_iter().filter(move |field| has_coverage || !field.needs_coverage)
}

/// Returns the record of kind `sweep`.
pub(super) fn row_json(row: Row<'_>) -> String {
    jsonl::line("sweep", record(row, json_fields(row)))
}

/// Returns the record of kind `sweep` without its `notices`, for a command that has further ones.
pub fn summary_json(row: Row<'_>) -> String {
    jsonl::line("sweep", record(row, json_fields(row).filter(|field| field.name != "notices")))
}

/// Returns the fields that the CSV file of a sweep has, in the order of its columns.
fn columns<T>(mut fields: Vec<Field<T>>, header: &Header) -> Vec<Field<T>> {
    fields.retain(|field| field.column.is_some() && (field.has_column)(header));
    anachron_sorted::by_key(&mut fields, |field| field.column);
    fields
}

pub(super) fn csv_header_row(header: &Header) -> String {
    if header.every_run {
        csv_line(headings(fields::of_run(), header, header.statistics.iter().cloned()))
    } else {
        csv_line(headings(
            fields::of_row(),
            header,
            header.statistics.iter().flat_map(|name| value_columns(name)),
        ))
    }
}

fn headings<T>(
    fields: Vec<Field<T>>,
    header: &Header,
    mut metrics: impl Iterator<Item = String>,
) -> Vec<String> {
    let mut names = Vec::new();
    for field in columns(fields, header) {
        match field.column {
            Some(Column::Parameters) => names.extend(header.parameters().map(str::to_owned)),
            Some(Column::Metrics) => names = with_metric_columns(names, &mut metrics),
            _ => names.push(field.heading.to_owned()),
        }
    }
    names
}

/// Converts the JSON record of a run to CSV.
pub(super) fn run_csv(header: &Header, case: &Case, record: &Json) -> String {
    let metrics = header.statistics.iter().map(|name| record["measures"][name].as_f64());
    csv_row(fields::of_run(), header, case, metrics, |field| record[field.name].clone())
}

pub(super) fn summary_csv(row: Row<'_>) -> String {
    let metrics = statistic_values(&row.header().statistics, &row.statistics()).into_iter().flatten();
    csv_row(fields::of_row(), row.header(), row.case(), metrics, |field| {
        (field.value)(row).unwrap_or_default()
    })
}

/// Formats a line of a CSV file, given the values of the `metrics` and the `value` of each other field.
fn csv_row<T>(
    fields: Vec<Field<T>>,
    header: &Header,
    case: &Case,
    mut metrics: impl Iterator<Item = Option<f64>>,
    value: impl Fn(&Field<T>) -> Json,
) -> String {
    let mut cells = Vec::new();
    for field in columns(fields, header) {
        match field.column {
            Some(Column::Parameters) => cells.extend(parameter_cells(header, case)),
            Some(Column::Metrics) => cells.extend(metrics.by_ref().map(cell)),
            _ => cells.push((field.cell)(&value(&field))),
        }
    }
    csv_line(cells)
}

/// Appends the columns of metrics to a header row. One whose name is taken, such as `violations`, gets the prefix `metric.`.
pub(super) fn with_metric_columns(
    mut names: Vec<String>,
    metrics: impl Iterator<Item = String>,
) -> Vec<String> {
    for name in metrics {
        names.push(if names.contains(&name) { format!("metric.{name}") } else { name });
    }
    names
}

/// Returns the column names for a value and the bounds of its confidence interval.
pub(super) fn value_columns(name: &str) -> [String; 3] {
    ["", "_low", "_high"].map(|suffix| format!("{name}{suffix}"))
}

/// Returns the value and confidence interval of each named statistic.
pub(super) fn statistic_values(names: &[String], statistics: &[Statistic]) -> Vec<[Option<f64>; 3]> {
    let find = |name: &String| statistics.iter().find(|statistic| statistic.name == *name);
    names.iter().map(|name| find(name).map_or([None; 3], metrics::export_values)).collect()
}

/// Returns the variant and the parameter values of a row.
pub(super) fn case_cells<'a>(header: &'a Header, case: &'a Case) -> impl Iterator<Item = String> + 'a {
    [case.variant.clone()].into_iter().chain(parameter_cells(header, case))
}

fn parameter_cells<'a>(header: &'a Header, case: &'a Case) -> impl Iterator<Item = String> + 'a {
    case.parameters.iter().map(|(path, value)| match header.parameter_number(path, value) {
        // A program's argument `1.10` is not `1.1`.
        Some(_) if header.program.is_some() && unquoted(value).parse::<f64>().is_ok() => unquoted(value),
        Some(number) if value.is_string() => number.value.to_string(),
        _ => unquoted(value),
    })
}

/// Formats a JSON value, omitting the quotes around a string.
pub(super) fn unquoted(value: &Json) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

pub(super) fn cell(value: Option<impl ToString>) -> String {
    value.map_or_else(String::new, |value| value.to_string())
}

/// Formats a CSV record without its line feed.
///
/// Line breaks become spaces, because sweep files are checksummed and merged line by line. Text that a spreadsheet would
/// evaluate as a formula gets a leading apostrophe, because `=HYPERLINK(…)` can leak the neighbouring cells.
pub(super) fn csv_line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut writer =
        csv::WriterBuilder::new().comment(Some(b'#')).buffer_capacity(256).from_writer(Vec::new());
    writer
        .write_record(cells.into_iter().map(|cell| escape_formula(cell.as_ref()).replace(['\n', '\r'], " ")))
        .expect("writing to memory succeeds");
    let mut line = writer.into_inner().expect("writing to memory succeeds");
    line.pop();
    String::from_utf8(line).expect("the cells are UTF-8")
}

/// Prefixes a cell that a spreadsheet would evaluate with an apostrophe.
pub(super) fn escape_formula(cell: &str) -> String {
    let is_formula = cell.starts_with(['=', '+', '-', '@', '\t', '\r']) && cell.parse::<f64>().is_err();
    format!("{}{cell}", if is_formula { "'" } else { "" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_always_one_line() {
        let line = csv_line(["a", "", "1,2", "say \"x\"", "two\nlines", "# {"]);
        assert_eq!(line, "a,,\"1,2\",\"say \"\"x\"\"\",two lines,\"# {\"");
    }

    #[test]
    fn formulas_are_escaped_but_numbers_are_not() {
        assert_eq!(csv_line(["=2+3", "+a", "-b", "@c", "\td", "\re"]), "'=2+3,'+a,'-b,'@c,'\td,' e");
        assert_eq!(csv_line(["-1", "-2.5e-3", "+4", "a=b", ""]), "-1,-2.5e-3,+4,a=b,");
        assert_eq!(csv_line(["=a,b"]), "\"'=a,b\"");
    }
}
