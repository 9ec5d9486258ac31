//! The guarantees that each mode was seen to provide, and their text and JSON.

mod report;
mod svg;

use anachron_report::matrix::Mark;
use anachron_report::notice::{Account, Failure, Notice, Shown, Subject};
use anachron_report::text::{self, paragraph, table};
use anachron_report::{Style, jsonl};
pub use report::{ScenarioOutcomes, VariantOutcome};
use serde_json::json;

use crate::{Render, Status};

/// The number of guarantees.
const COLUMNS: usize = 12;

/// The result of `Evaluator::matrix`: a row per mode, and a column per guarantee.
pub struct Matrix {
    #[doc(hidden)] // only for `anachron-studies`
    pub columns: [Column; COLUMNS],
    #[doc(hidden)] // only for `anachron-studies`
    pub rows: Vec<Row>,
    #[doc(hidden)] // only for `anachron-studies`
    pub seeds: u64,
    #[doc(hidden)] // only for `anachron-studies`
    pub executable: String,
    /// Whether the text lists the evidence for each cell.
    #[doc(hidden)] // only for `anachron-studies`
    pub is_detailed: bool,
    #[doc(hidden)] // only for `anachron-studies`
    pub is_complete: bool,
    /// A note for each mode that was skipped.
    #[doc(hidden)] // only for `anachron-studies`
    pub skipped: Vec<Notice>,
}

/// A guarantee that the matrix tests.
#[derive(Clone, Copy)]
pub struct Column {
    /// The stable name used in JSON output.
    pub name: &'static str,
    /// The full heading.
    pub title: &'static str,
    /// The heading in a terminal.
    pub abbreviation: &'static str,
    /// The heading of the group of columns that begins with this one.
    pub begins: Option<&'static str>,
    /// Whether the cells give a number of crashes, which a terminal shows instead of their symbol.
    pub counts_crashes: bool,
}

/// The results for one mode.
pub struct Row {
    /// The name of the mode.
    pub mode: &'static str,
    /// The options that the mode sets.
    pub options: &'static str,
    /// The guarantee that it claims, for display.
    pub guarantee: &'static str,
    /// The name of its strategy.
    pub strategy: &'static str,
    /// The family of that strategy.
    pub family: &'static str,
    /// The description of that strategy.
    pub summary: &'static str,
    /// The ID of the scenario that tests the mode with random faults.
    pub scenario: String,
    /// The result for each column.
    pub cells: Vec<Cell>,
}

/// The result for one mode and one guarantee.
pub struct Cell {
    /// The guarantee.
    pub column: Column,
    /// Whether it holds.
    pub mark: Mark,
    /// The stable name of that answer.
    pub answer: &'static str,
    /// A short summary: `60 runs`, `seed 3`, `12 of 20`, `f = 2`.
    pub said: String,
    /// The number of runs.
    pub runs: u64,
    /// Whether the mode claims the guarantee.
    pub is_claimed: bool,
    /// Whether the mode claims it, but was not seen to provide it.
    pub is_unmet: bool,
    /// The command that reproduces the result, unless the guarantee does not apply to the mode.
    pub replay: Option<String>,
}

/// The `cell` records of one row of a matrix.
pub struct RowResult<'a>(pub &'a Matrix, pub &'a Row);

impl Matrix {
    /// Returns the overall result, which is a pass if every mode provides the guarantees that it claims.
    pub fn status(&self) -> Status {
        match self.account().failure() {
            _ if !self.is_complete => Status::Interrupted,
            None => Status::Pass,
            Some(Failure::Undecided) => Status::Undecided,
            Some(_) => Status::Violation,
        }
    }

    /// Returns the account of the matrix. Each mode is a subject, with a failure for each guarantee that it claims but lacks.
    pub fn account(&self) -> Account {
        self.account_of(self.rows.iter().map(|row| Subject::new(row.mode, "", failures(row, None))).collect())
    }

    fn account_of(&self, subjects: Vec<Subject>) -> Account {
        let mut account = Account::new("", "", subjects);
        account.notices.clone_from(&self.skipped);
        account
    }

    /// Returns the number of modes that were tested.
    pub fn modes(&self) -> u64 {
        self.rows.len() as u64
    }
}

impl Row {
    /// Lists the cells, each with its replay command.
    fn evidence(&self, style: Style) -> String {
        let title = format!("{} (strategy: {}, guarantee: {})", self.mode, self.strategy, self.guarantee);
        let mut out = format!("\n{}", paragraph("", &title, style));
        out.extend(self.cells.iter().map(|cell| {
            let symbol = symbol(cell.mark, style);
            let summary = text::pad(if cell.mark == Mark::NotDefined { symbol } else { &cell.said }, 9);
            let replay = cell.replay.as_deref().unwrap_or_default();
            format!("  {symbol} {}  {summary}  {replay}", text::pad(cell.column.title, 24))
                .trim_end()
                .to_owned()
                + "\n"
        }));
        out
    }
}

impl Render for Matrix {
    fn text(&self, style: Style) -> String {
        let line = |first: &str, cell: &dyn Fn(usize) -> String| -> [String; COLUMNS + 1] {
            std::array::from_fn(|column| column.checked_sub(1).map_or_else(|| first.to_owned(), cell))
        };
        let mut lines = vec![line("mode", &|column| self.columns[column].abbreviation.to_owned())];
        lines.extend(self.rows.iter().map(|row| {
            line(row.mode, &|column| match &row.cells[column] {
                cell if cell.column.counts_crashes => cell.said.replace("f = ", ""),
                cell => symbol(cell.mark, style).to_owned(),
            })
        }));
        let [holds, partly, violated] =
            [Mark::Holds, Mark::Partly, Mark::Broken].map(|status| symbol(status, style));
        let legend = format!(
            "{holds} holds in every run, {partly} holds in some cases, {violated} violated, ? undecided. The columns are \
             consistency levels, convergence, reads and writes in a minority (r<, w<), and the number of crashes tolerated (f). \
             Run `{} matrix <MODE>` for their full names and the evidence for each result.",
            self.executable
        );
        let mut out = format!("{}\n{}", table(&lines, style), paragraph("", &legend, style));
        for row in &self.rows {
            if self.is_detailed {
                out += &row.evidence(style);
            }
            out.extend(failures(row, None).map(|failure| paragraph("", &failure.text, style)));
        }
        out
    }
}

impl Render for RowResult<'_> {
    fn json_lines(&self) -> Vec<String> {
        let Self(matrix, row) = self;
        let records = row.cells.iter().map(|cell| {
            let subject = Subject::new(row.mode, "", failures(row, Some(cell.column.name)));
            json!({
                "mode": row.mode, "strategy": row.strategy, "guarantee": cell.column.name,
                "answer": cell.answer, "said": cell.said, "runs": cell.runs,
                "promised": cell.is_claimed, "replay": cell.replay,
                "notices": matrix.account_of(vec![subject]).to_json(None),
            })
        });
        records.map(|fields| jsonl::line("cell", fields)).collect()
    }
}

/// Returns a failure for each guarantee that a mode claims but was not seen to provide, or `only` for one.
fn failures(row: &Row, only: Option<&'static str>) -> impl Iterator<Item = Notice> {
    let unmet = row.cells.iter().filter(|cell| cell.is_unmet);
    unmet.filter(move |cell| only.is_none_or(|only| only == cell.column.name)).map(|cell| {
        let (failure, result) = match cell.mark {
            Mark::Undecided => (Failure::Undecided, "the result is undecided"),
            _ => (Failure::Violation, "the guarantee does not hold"),
        };
        let text = format!("{} claims \"{}\", but {result} ({})", row.mode, cell.column.title, cell.said);
        Notice::failure(failure, "unmet-guarantee", text).shown(Shown::InResult)
    })
}

fn symbol(status: Mark, style: Style) -> &'static str {
    let (unicode, ascii) = match status {
        Mark::Holds => ("✓", "+"),
        Mark::Partly => ("◐", "~"),
        Mark::Broken => ("✗", "X"),
        Mark::NotDefined => ("–", "-"),
        Mark::Undecided => ("?", "?"),
    };
    if style.ascii { ascii } else { unicode }
}
