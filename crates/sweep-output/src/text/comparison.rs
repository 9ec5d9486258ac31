//! Formats the table of `compare`, which has a line for each mode. By default, it omits the columns that say nothing:
//!
//! ```text
//! mode     guarantee     read     write    msgs/op  success  stale  violations
//! abd      linearizable  12.1 ms  12.2 ms  8        100 %    0 %    0
//! lamport  eventual      4 ms     4.1 ms   2.1      100 %    14 %   19
//! ```

use anachron_report::Style;
use anachron_report::text::{paragraph, split_table};

use super::counts::{self, Column};
use super::{Layout, dash, notes};
use crate::{Comparison, Results, Row, metrics};

/// The heading of each of [`Comparison::METRICS`], with its meaning unless that is obvious.
const HEADINGS: [(&str, &str); 6] = [
    ("read", ""),
    ("write", ""),
    ("msgs/op", ""),
    ("success", ""),
    ("minority", "success rate on the minority side of a partition"),
    ("stale", "stale reads"),
];

/// Returns the table of a comparison, with its legend and its notes.
pub fn comparison(comparison: &Comparison, results: &Results, layout: Layout, style: Style) -> String {
    let guarantee = |row: Row<'_>| comparison.modes[row.index].guarantee.to_owned();
    let mut columns = vec![Column::of_text(results, "guarantee", guarantee)];
    for (name, (heading, meaning)) in Comparison::METRICS.into_iter().zip(HEADINGS) {
        let cell = |row: Row<'_>| value(row, name, layout).unwrap_or_else(|| dash(style).to_owned());
        columns.push(Column::of_text(results, heading, cell).meaning(meaning));
    }
    columns.retain(|column| layout.is_full || column.cells.iter().any(|cell| cell != dash(style)));

    // No headline counts the violations, so their column stays even if there are none.
    let violations = Column::of_runs(results, "violations", |row| row.summary().violations);
    columns.push(violations.meaning("runs that are not linearizable"));
    let failures = Column::of_runs(results, "other failures", Row::failed);
    if layout.is_full || failures.is_unusual {
        columns.push(
            failures.meaning("runs with an invariant or liveness failure, or without successful operations"),
        );
    }

    let mut cells = vec![vec!["mode".to_owned()]];
    cells.extend(results.rows().map(|row| vec![Comparison::marked_name(row)]));
    counts::append(&mut cells, &columns);
    let mut legend = [vec!["read, write: median latency".to_owned()], counts::legend(&columns)].concat();
    legend.extend((!results.is_fully_exercised()).then(|| Comparison::MARK_LEGEND.to_owned()));

    // A table that is too wide continues below, unless it must keep the form that artefacts have.
    let keys = if layout.is_full { cells[0].len() } else { 1 };
    let table = split_table(&cells, keys, std::slice::from_ref(&(keys..cells[0].len())), style);
    table + &paragraph("", &format!("({})", legend.join("; ")), style) + &notes(results, style)
}

/// Formats a statistic without its interval, with the digits that the interval supports.
fn value(row: Row<'_>, name: &str, layout: Layout) -> Option<String> {
    let statistic = row.statistics().into_iter().find(|statistic| statistic.name == name)?;
    let estimate = if layout.is_full { statistic.estimate.without_interval() } else { statistic.estimate };
    let [value, _] = metrics::format_rounded(statistic.unit, estimate, "");
    Some(value)
}
