//! The JSON Lines and CSV records for a sweep's individual runs and its summaries.
//!
//! ```text
//! {"v":1,"kind":"seed","variant":"raft","seed":0,"verdict":"linearizable",…}
//! {"v":1,"kind":"sweep","scenario":"…","variant":"raft","judged":1000,…}
//! ```
//!
//! A CSV file holds only one kind of record: individual runs if `every_run` is set, and otherwise summaries.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::assess::{Severity, UNANSWERED};
use anachron_report::jsonl;
use anachron_report::number::wilson;
use serde_json::{Value as Json, json};

use super::header::{Case, Header};
use super::metrics::{self, Statistic, Unit};
use super::{Criterion, Entry, Row};
use crate::records::failures_json;
use crate::scenarios::Number;

const RUN_COLUMNS: &str = "seed verdict anomaly core converged progressed troubles fingerprint";
const SUMMARY_COLUMNS: &str = "seeds violations undecided rate rate_low rate_high first_violation \
                               no_pass_without_violation nothing_observed diverged stuck";

/// One run of a sweep.
#[derive(Clone, Copy, Debug)]
pub struct RunRecord<'a> {
    pub(super) header: &'a Header,
    pub(crate) row: usize,
    pub(crate) entry: &'a Entry,
}

impl<'a> RunRecord<'a> {
    /// Returns the seed.
    pub fn seed(self) -> u64 {
        self.entry.seed
    }

    /// Returns the name of the variant.
    pub fn variant(self) -> &'a str {
        &self.header.cases[self.row].variant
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
        jsonl::line("seed", self.fields())
    }

    pub(super) fn to_csv(self) -> String {
        run_csv(self.header, &self.header.cases[self.row], &self.fields())
    }

    fn fields(self) -> Json {
        let Self { header, entry, .. } = self;
        let case = &header.cases[self.row];
        let mut fields = json!({ "variant": case.variant });
        if !case.parameters.is_empty() {
            fields["point"] = case.parameters.clone().into();
        }
        fields["seed"] = entry.seed.into();
        fields["verdict"] =
            if entry.ending.is_empty { "nothing-observed" } else { entry.verdict_kind().name() }.into();
        fields["anomaly"] = entry.anomaly().map(AnomalyKind::name).into();
        fields["core"] = (entry.counterexample_size > 0).then_some(entry.counterexample_size).into();
        fields["converged"] = entry.ending.has_converged.into();
        fields["progressed"] = entry.ending.has_progressed.into();
        fields["troubles"] = failures_json(&entry.failures).into();
        if let Some(cause) = &entry.cause {
            fields["cause"] = cause.as_str().into();
        }
        if self.entry.is_unanswered() {
            fields["warnings"] = json!([UNANSWERED]);
        }
        fields["result"] = json!(entry.severity);
        fields["fingerprint"] = entry.fingerprint.to_string().into();
        fields["engine"] = case.parameters.get("engine").cloned().unwrap_or(header.engine.into());
        if !header.metrics.is_empty() {
            fields["measures"] = metrics::to_json(&metrics::statistics(&entry.metrics, &header.metrics));
        }
        fields
    }
}

/// Converts the JSON record of a run to CSV.
pub(super) fn run_csv(header: &Header, case: &Case, record: &Json) -> String {
    let cells = RUN_COLUMNS.split(' ').map(|column| match &record[column] {
        Json::Null => String::new(),
        Json::Array(failures) => {
            failures.iter().filter_map(|failure| failure["trouble"].as_str()).collect::<Vec<_>>().join(" ")
        }
        value => unquoted(value),
    });
    let values = header.statistics.iter().map(|name| cell(record["measures"][name].as_f64()));
    csv_line(case_cells(header, case).chain(cells).chain(values))
}

/// Returns the record of kind `sweep` without its `notices`, for a command that has further ones.
pub fn summary_json(row: Row<'_>) -> String {
    let (header, summary) = (row.header(), row.summary());
    let sweep = jsonl::Sweep {
        scenario: &header.scenario,
        variant: row.variant(),
        seeds: (header.first_seed, header.end_seed),
        judged: summary.seeds,
        violations: summary.violations,
        undecided: summary.undecided,
        first_violation: row.first_violation(),
    };
    // Identical runs are not a random sample, so their rate has no confidence interval.
    let mut extra_fields =
        if summary.all_runs_identical() { json!({ "rate_low": null, "rate_high": null }) } else { json!({}) };
    if !row.parameters().is_empty() {
        extra_fields["point"] = row.parameters().clone().into();
    }
    if !header.metrics.is_empty() {
        let entry = |statistic: Statistic| {
            let [value, low, high] = metrics::export_values(&statistic);
            let unit = match statistic.unit {
                Unit::Share => "share",
                Unit::Time => "ms",
                Unit::Count => "count",
            };
            (statistic.name, json!({ "value": value, "low": low, "high": high, "unit": unit }))
        };
        let statistics = row.statistics();
        extra_fields["measures"] = statistics.iter().cloned().map(entry).collect();
        if let Some(baseline) = row.baseline() {
            let difference = |statistic: Statistic| {
                Some(Statistic { estimate: row.difference(&statistic.name)?, ..statistic })
            };
            extra_fields["baseline"] = baseline.label().into();
            extra_fields["differences"] = statistics.into_iter().filter_map(difference).map(entry).collect();
        }
    }
    if let Some(version) = header.chaos {
        extra_fields["chaos"] = version.into();
    }
    if let Some(broken) = row.broken_guarantees() {
        extra_fields["broken_guarantees"] = broken.into();
    }
    if header.chaos.is_some() {
        extra_fields["states"] = row.states().collect();
    }
    if header.stated_criterion.is_some() {
        extra_fields["result"] = json!(row.severity());
    }
    if let Some(max_wait) = row.max_wait() {
        extra_fields["max_wait_ns"] = max_wait.0.into();
    }
    if header.is_partial || row.unfinished_note().is_some() {
        extra_fields["unfinished"] = true.into();
    }
    if !row.caveats().is_empty() {
        extra_fields["caveats"] = row.caveats().into();
    }
    if !row.causes().is_empty() {
        let to_json = |(cause, runs, seed)| json!({ "cause": cause, "runs": runs, "first_seed": seed });
        extra_fields["causes"] = row.causes().into_iter().map(to_json).collect();
    }
    if !row.first_seeds().is_empty() {
        extra_fields["first_seeds"] = json!(row.first_seeds());
    }
    if row.excused().next().is_some() {
        extra_fields["excused"] = row.excused().collect();
    }
    // Totals without coverage may not have counted these either.
    if row.coverage().runs() > 0 {
        extra_fields["failed"] = row.failed().into();
        extra_fields["no_pass_without_violation"] = summary.unsound.into();
        extra_fields["nothing_observed"] = summary.nothing_observed.into();
        extra_fields["diverged"] = summary.diverged.into();
        extra_fields["stuck"] = summary.stuck.into();
        extra_fields["anomalies"] = metrics::anomalies::to_json(row);
        extra_fields["coverage"] = row.coverage().to_json();
    }
    jsonl::sweep_with_fields(&sweep, extra_fields)
}

pub(super) fn summary_csv(row: Row<'_>) -> String {
    let summary = row.summary();
    let rate = wilson(summary.violations, summary.seeds - summary.undecided);
    let interval_end = |end: f64| cell((!summary.all_runs_identical()).then_some(end));
    let cells = [
        summary.seeds.to_string(),
        summary.violations.to_string(),
        summary.undecided.to_string(),
        rate.estimate.to_string(),
        interval_end(rate.low),
        interval_end(rate.high),
        cell(row.first_violation()),
        summary.unsound.to_string(),
        summary.nothing_observed.to_string(),
        summary.diverged.to_string(),
        summary.stuck.to_string(),
    ];
    let values =
        statistic_values(&row.header().statistics, &row.statistics()).into_iter().flatten().map(cell);
    let anomalies: Vec<String> =
        summary.kinds.iter().map(|(kind, (runs, _))| format!("{}={runs}", kind.name())).collect();
    let notices = (row.results.saved_notes().len() + row.subject().notices.len()).to_string();
    let broken = row.broken_guarantees().map(|runs| runs.to_string());
    csv_line(
        case_cells(row.header(), row.case())
            .chain(cells)
            .chain(values)
            .chain(broken)
            .chain([anomalies.join(" "), notices]),
    )
}

pub(super) fn csv_header_row(header: &Header) -> String {
    let (fixed, columns_per_statistic) =
        if header.every_run { (RUN_COLUMNS, 1) } else { (SUMMARY_COLUMNS, 3) };
    let names = ["variant"].into_iter().chain(header.parameters()).chain(fixed.split(' '));
    let statistics =
        header.statistics.iter().flat_map(|name| value_columns(name).into_iter().take(columns_per_statistic));
    let mut names = with_metric_columns(names.map(str::to_owned).collect(), statistics);
    // These come last, because scripts may select the other columns by position.
    if !header.every_run {
        names.extend(header.checks_guarantees().then(|| "broken_guarantees".to_owned()));
        names.extend(["anomalies", "notices"].map(str::to_owned));
    }
    csv_line(names)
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
    let parameters =
        case.parameters.iter().map(|(path, value)| match parameter_number(header, path, value) {
            // A program's argument `1.10` is not `1.1`.
            Some(_) if header.program.is_some() && unquoted(value).parse::<f64>().is_ok() => unquoted(value),
            Some(number) if value.is_string() => number.value.to_string(),
            _ => unquoted(value),
        });
    [case.variant.clone()].into_iter().chain(parameters)
}

/// Returns a parameter's value as a number, provided that all its values are durations or all are plain numbers.
pub(super) fn parameter_number(header: &Header, path: &str, value: &Json) -> Option<Number> {
    let parse = |value: &Json| Number::parse(&unquoted(value));
    let number = parse(value)?;
    let is_alike = |case: &Case| {
        parse(&case.parameters[path]).is_some_and(|other| other.is_duration == number.is_duration)
    };
    header.cases.iter().all(is_alike).then_some(number)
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
