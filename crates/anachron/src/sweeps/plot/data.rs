//! The data files that accompany a plot. Times are in milliseconds.

use super::series::{Window, over_time};
use super::{distinct, plotted_names, plotted_statistics, sort_by_parameters};
use crate::sweeps::records::{
    case_cells, cell, csv_line, statistic_values, value_columns, with_metric_columns,
};
use crate::sweeps::{Results, Row, metrics};

/// Returns a CSV table with one line per row and statistic.
pub(super) fn csv(results: &Results) -> String {
    let header_row =
        ["measure", "variant"].into_iter().chain(results.header.parameters()).chain(["value", "low", "high"]);
    let mut text = csv_line(header_row) + "\n";
    for row in results.rows() {
        for statistic in plotted_statistics(row) {
            let values = metrics::export_values(&statistic).map(cell);
            text += &csv_line(
                [statistic.name].into_iter().chain(case_cells(&results.header, row.case())).chain(values),
            );
            text.push('\n');
        }
    }
    text
}

/// Returns a tab-separated table for pgfplots or pandas, with one line per combination of parameter values or, if nothing is
/// varied, per variant. Missing values are `nan`.
pub(super) fn tsv(results: &Results) -> String {
    let (header, variants, statistics) = (&results.header, results.variants(), plotted_names(results));
    let series = over_time(&statistics);
    if series.iter().map(|(_, windows)| windows.len()).sum::<usize>() == statistics.len() {
        return tsv_over_time(results, &series);
    }
    let cells = |row: Row<'_>| {
        let values = statistic_values(&statistics, &plotted_statistics(row)).into_iter().flatten();
        values.map(number)
    };
    if header.parameters().next().is_none() {
        let names = statistics.iter().flat_map(|name| value_columns(name));
        let lines = results.rows().map(|row| line([row.variant().to_owned()].into_iter().chain(cells(row))));
        return line(with_metric_columns(vec!["variant".to_owned()], names).into_iter())
            + &lines.collect::<String>();
    }
    let series = |variant: &str, statistic: &str| match (variants.len(), statistics.len()) {
        (1, _) => value_columns(statistic),
        (_, 1) => value_columns(variant),
        _ => value_columns(&format!("{variant}:{statistic}")),
    };
    let names = variants.iter().flat_map(|variant| statistics.iter().flat_map(|name| series(variant, name)));
    let parameter_names = header.parameters().map(|path| header.cases[0].short_path(path).to_owned());
    let mut text = line(with_metric_columns(parameter_names.collect(), names).into_iter());
    let mut cases: Vec<_> = header.cases.iter().filter(|case| case.variant == variants[0]).collect();
    sort_by_parameters(header, &mut cases);
    for case in distinct(cases.into_iter()) {
        let (position, parameters) = (case_cells(header, case).skip(1), &case.parameters);
        text += &line(
            position.chain(results.rows().filter(|row| row.parameters() == parameters).flat_map(cells)),
        );
    }
    text
}

/// Returns a table with one line per window, for a sweep that has only metrics over time.
fn tsv_over_time(results: &Results, series: &[(&str, Vec<Window<'_>>)]) -> String {
    let rows: Vec<_> = results.rows().map(|row| (row.label(), row.statistics())).collect();
    let names = rows.iter().flat_map(|(row, _)| {
        series.iter().flat_map(move |(name, _)| value_columns(&format!("{row}:{name}")))
    });
    let mut text = line(["start", "end"].map(str::to_owned).into_iter().chain(names));
    for window in distinct(series.iter().flat_map(|(_, windows)| windows).map(|(window, _)| window)) {
        let name_in = |windows: &[Window<'_>]| {
            windows.iter().find(|(other, _)| other == window).map_or("", |(_, name)| name).to_owned()
        };
        let names: Vec<String> = series.iter().map(|(_, windows)| name_in(windows)).collect();
        #[allow(clippy::cast_precision_loss)] // exact for the first 100 days
        let times = [window.start, window.end].map(|nanos| Some(nanos as f64 / 1e6));
        let values = rows.iter().flat_map(|(_, statistics)| statistic_values(&names, statistics)).flatten();
        text += &line(times.into_iter().chain(values).map(number));
    }
    text
}

fn number(value: Option<f64>) -> String {
    value.map_or_else(|| "nan".to_owned(), |value| value.to_string())
}

/// Formats a tab-separated line. Whitespace within a cell is replaced, because pgfplots splits at any
/// whitespace and has no quoting.
fn line(cells: impl Iterator<Item = String>) -> String {
    cells.map(|cell| cell.replace(char::is_whitespace, "_")).collect::<Vec<_>>().join("\t") + "\n"
}
