//! Draws the guarantee matrix.

use anachron_report::matrix::{self as chart, Cell, Column, Group, Mark};

use super::{Matrix, Row};

impl Matrix {
    /// Draws the matrix as SVG. Each row links to its evidence in `catalogue.md`, the [Markdown report](Self::markdown).
    pub fn svg(&self) -> String {
        let groups = self.rows.chunk_by(|a, b| a.family == b.family).map(|rows| Group {
            name: rows[0].family.to_owned(),
            lines: rows.iter().map(chart_row).collect(),
        });
        let columns = self.columns.map(|column| Column {
            title: column.title.to_owned(),
            begins: column.begins.map(str::to_owned),
        });
        let legend = [Mark::Holds, Mark::Partly, Mark::Broken, Mark::Undecided, Mark::NotDefined];
        chart::svg(&chart::Matrix {
            title: "Guarantees of each strategy, tested by simulation".to_owned(),
            description: format!(
                "Each test uses five nodes with one client session per node; lock services add three workers. Consistency and convergence are \
                 checked for {} seeds, with the faults that every strategy's fault model allows. A cross shows the first seed with a \
                 violation. The minority columns partition each pair of nodes from the rest, and count how many of the 20 isolated nodes \
                 (10 for lock services) still serve requests. The value f is the largest number of nodes that can crash permanently while all \
                 others still serve requests. Each cell links to the command that reproduces it.",
                self.seeds
            ),
            columns: columns.to_vec(),
            groups: groups.collect(),
            legend: legend.map(|mark| (mark, label(mark).to_owned())).to_vec(),
            promised: "guaranteed by the mode".to_owned(),
        })
    }
}

fn chart_row(row: &Row) -> chart::Row {
    let mode = row.mode;
    let cells = row.cells.iter().map(|cell| {
        let label = label(cell.mark);
        let applies = cell.mark != Mark::NotDefined;
        let replay = cell.replay.as_ref().map(|command| format!("\n{command}")).unwrap_or_default();
        Cell {
            mark: cell.mark,
            said: if applies { cell.said.clone() } else { String::new() },
            is_promised: applies && cell.is_claimed,
            hint: format!("{mode}, {}: {label} ({}){replay}", cell.column.title, cell.said),
        }
    });
    chart::Row { name: mode.to_owned(), link: format!("catalogue.md#{mode}"), cells: cells.collect() }
}

/// Returns the label of a cell's symbol in the legend and in tooltips.
fn label(mark: Mark) -> &'static str {
    match mark {
        Mark::Holds => "holds in every run",
        Mark::Partly => "holds in some cases",
        Mark::Broken => "violated",
        Mark::Undecided => "undecided",
        Mark::NotDefined => "not applicable",
    }
}
