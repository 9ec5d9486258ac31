//! Draws the guarantee matrix.

use anachron_checker::levels::Level;
use anachron_experiment::matrix::{CellStatus, Guarantee, Row};
use anachron_report::matrix::{self as chart, Cell, Column, Group, Mark};

use super::Matrix;

impl Matrix {
    /// Draws the matrix as SVG. Each row links to its evidence in `catalogue.md`, the [Markdown report](crate::Evaluator::matrix_markdown).
    pub fn svg(&self) -> String {
        let groups = self.rows.chunk_by(|a, b| a.entry.family == b.entry.family).map(|rows| Group {
            name: rows[0].entry.family.to_owned(),
            lines: rows.iter().map(|row| self.chart_row(row)).collect(),
        });
        let columns = Guarantee::ALL.map(|guarantee| {
            let heading = match guarantee {
                Guarantee::Level(Level::Linearizable) => Some("consistency"),
                Guarantee::Convergence => Some("liveness"),
                Guarantee::MinorityReads => Some("availability"),
                _ => None,
            };
            Column { title: guarantee.title().to_owned(), begins: heading.map(str::to_owned) }
        });
        let legend = [
            CellStatus::Holds,
            CellStatus::Partly,
            CellStatus::Broken,
            CellStatus::Undecided,
            CellStatus::NotDefined,
        ]
        .map(appearance);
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
            legend: legend.map(|(mark, label)| (mark, label.to_owned())).to_vec(),
            promised: "guaranteed by the mode".to_owned(),
        })
    }

    fn chart_row(&self, row: &Row) -> chart::Row {
        let (mode, claimed) = (row.mode.name, row.claimed_guarantees());
        let cells = row.columns().map(|(guarantee, cell)| {
            let (mark, label) = appearance(cell.answer);
            let applies = cell.answer != CellStatus::NotDefined;
            let replay =
                self.replay(row, guarantee, cell).map(|command| format!("\n{command}")).unwrap_or_default();
            Cell {
                mark,
                said: if applies { cell.said.clone() } else { String::new() },
                is_promised: applies && claimed.contains(&guarantee),
                hint: format!("{mode}, {}: {label} ({}){replay}", guarantee.title(), cell.said),
            }
        });
        chart::Row { name: mode.to_owned(), link: format!("catalogue.md#{mode}"), cells: cells.collect() }
    }
}

/// Returns the symbol for a cell's status, and its label in the legend and in tooltips.
fn appearance(status: CellStatus) -> (Mark, &'static str) {
    match status {
        CellStatus::Holds => (Mark::Holds, "holds in every run"),
        CellStatus::Partly => (Mark::Partly, "holds in some cases"),
        CellStatus::Broken => (Mark::Broken, "violated"),
        CellStatus::Undecided => (Mark::Undecided, "undecided"),
        CellStatus::NotDefined => (Mark::NotDefined, "not applicable"),
    }
}
