//! `reports/strategy-matrix.svg`: the matrix at a glance.

use std::io::{self, Write};

use anachron_experiment::matrix::{Answer, Guarantee, Row};
use anachron_report::matrix::{Cell, Column, Group, Line, Mark, Matrix, svg};

use super::replay;

/// The page that says more, beside the picture.
const PAGE: &str = "catalogue.md";

/// Writes the picture.
pub(super) fn write(file: &mut impl Write, rows: &[Row], seeds: u64) -> io::Result<()> {
    let mut groups: Vec<Group> = Vec::new();
    for row in rows {
        if groups.last().is_none_or(|group| group.name != row.entry.family) {
            groups.push(Group { name: row.entry.family.to_owned(), lines: Vec::new() });
        }
        groups.last_mut().expect("there is one now").lines.push(line(row, seeds));
    }
    let columns = Guarantee::ALL.map(|guarantee| Column {
        title: guarantee.title().to_owned(),
        begins: begins(guarantee).map(str::to_owned),
    });
    let matrix = Matrix {
        title: "Guarantees of each strategy, tested by simulation".to_owned(),
        description: format!(
            "Each test uses five nodes with one client session per node; lock services add three workers. Consistency and convergence are \
             checked for {seeds} seeds, with the faults that every strategy's fault model allows. A cross shows the first seed with a \
             violation. The minority columns partition each pair of nodes from the rest, and count how many of the 20 isolated nodes \
             (10 for lock services) still serve requests. After any f nodes crash permanently, all remaining nodes still serve requests. \
             Each cell links to the command that reproduces it."
        ),
        columns: columns.to_vec(),
        groups,
        legend: [
            (Mark::Holds, Answer::Holds),
            (Mark::Partly, Answer::Partly),
            (Mark::Broken, Answer::Broken),
            (Mark::Undecided, Answer::Undecided),
            (Mark::NotDefined, Answer::NotDefined),
        ]
        .map(|(mark, answer)| (mark, label(answer).to_owned()))
        .to_vec(),
        promised: "guaranteed by the mode".to_owned(),
    };
    file.write_all(svg(&matrix).as_bytes())
}

/// The heading above the columns that begin here.
fn begins(guarantee: Guarantee) -> Option<&'static str> {
    match guarantee {
        Guarantee::Level(anachron_checker::levels::Level::Linearizable) => Some("consistency"),
        Guarantee::Convergence => Some("liveness"),
        Guarantee::MinorityReads => Some("availability"),
        _ => None,
    }
}

/// Describes a result in the legend and in tooltips.
fn label(answer: Answer) -> &'static str {
    match answer {
        Answer::Holds => "holds in every run",
        Answer::Partly => "holds in some cases",
        Answer::Broken => "violated",
        Answer::Undecided => "undecided",
        Answer::NotDefined => "not applicable",
    }
}

fn line(row: &Row, seeds: u64) -> Line {
    let promised = row.promised();
    let cells = row.columns().map(|(guarantee, cell)| Cell {
        mark: match cell.answer {
            Answer::Holds => Mark::Holds,
            Answer::Partly => Mark::Partly,
            Answer::Broken => Mark::Broken,
            Answer::Undecided => Mark::Undecided,
            Answer::NotDefined => Mark::NotDefined,
        },
        said: if cell.answer == Answer::NotDefined { String::new() } else { cell.said.clone() },
        is_promised: promised.contains(&guarantee) && cell.answer != Answer::NotDefined,
        hint: [
            Some(format!("{}, {}: {} ({})", row.mode.name, guarantee.title(), label(cell.answer), cell.said)),
            replay(row, guarantee, cell, seeds),
        ]
        .into_iter()
        .flatten()
        .collect::<Vec<_>>()
        .join("\n"),
    });
    Line { name: row.mode.name.to_owned(), link: format!("{PAGE}#{}", row.mode.name), cells: cells.collect() }
}
