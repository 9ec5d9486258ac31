//! Determines by simulation which guarantees each mode provides.

mod report;
mod svg;

use std::ops::ControlFlow;

use anachron_checker::levels::Level;
use anachron_experiment::matrix::{
    Cell, CellStatus, FaultPattern, Guarantee, Row, SEEDS, check_support, row,
};
use anachron_experiment::sweep::in_order;
use anachron_report::notice::{Account, Failure, Notice, Shown, Subject};
use anachron_report::text::{self, paragraph, table};
use anachron_report::{Style, jsonl};
use serde_json::json;

use super::{Error, Evaluator, Event, Render, Status, StrategyMode};

/// The result of [`Evaluator::matrix`]: a row per mode, and a column per guarantee.
pub struct Matrix {
    rows: Vec<Row>,
    seeds: u64,
    executable: String,
    /// Whether the text lists the evidence for each cell.
    is_detailed: bool,
    is_complete: bool,
    /// A note for each mode that was skipped.
    skipped: Vec<Notice>,
}

struct RowResult<'a>(&'a Matrix, &'a Row);

impl Evaluator<'_> {
    /// Tests every guarantee for each mode, using `seeds` runs with random faults and some runs with scripted faults.
    ///
    /// If `modes` is empty, all modes are tested, and any custom mode that cannot be run is skipped with a warning. If `modes` is
    /// not empty, the text of the result also includes the command that reproduces each cell. Checks are limited by work and not
    /// by time, so the result is the same on every machine.
    ///
    /// # Errors
    /// Fails if a replica panics, or if one of `modes` does not support the matrix's five nodes, data type or faults.
    pub fn matrix(&self, modes: &[StrategyMode], seeds: u64) -> Result<Matrix, Error> {
        let is_detailed = !modes.is_empty();
        let mut supported = Vec::new();
        let mut skipped = Vec::new();
        for (entry, mode) in if is_detailed { modes.to_vec() } else { self.modes() } {
            match check_support(entry, mode)
                .map_err(|error| Error::UnsupportedMode { mode: mode.name, reason: error.message() })
            {
                Ok(()) => supported.push((entry, mode)),
                Err(error) if is_detailed => return Err(error),
                Err(_) if entry.has_manual_failover(mode) => {}
                Err(error) => skipped.push(Notice::note("skipped-mode", error.to_string())),
            }
        }
        for note in &skipped {
            self.notify(note);
        }
        let mut matrix = Matrix {
            rows: Vec::new(),
            seeds,
            executable: self.executable.to_owned(),
            is_detailed,
            is_complete: false,
            skipped,
        };
        let test_mode = |index: u64| {
            let (entry, mode) = supported[usize::try_from(index).ok()?];
            let row = row(entry, mode, seeds, self.interrupted);
            row.map_err(|error| Error::Panicked { mode: mode.name, details: error.message() }).transpose()
        };
        let (total, mut result) = (supported.len() as u64, Ok(()));
        self.task("testing guarantees", Some((total, "mode")), || {
            in_order(0..total, self.limits.threads, self.interrupted, &test_mode, &mut |row| {
                result = row.map(|row| {
                    self.emit(Event::Advanced);
                    self.emit(Event::Result(&RowResult(&matrix, &row)));
                    matrix.rows.push(row);
                });
                if result.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
            });
        });
        matrix.is_complete = matrix.rows.len() == supported.len();
        result.map(|()| matrix)
    }
}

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
        self.account_of(
            self.rows.iter().map(|row| Subject::new(row.mode.name, "", failures(row, None))).collect(),
        )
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

    /// Returns the command that reproduces a cell: a single run if one demonstrates the result, and otherwise all the runs.
    /// Returns `None` if the guarantee does not apply to the mode.
    fn replay(&self, row: &Row, guarantee: Guarantee, cell: &Cell) -> Option<String> {
        let (mode, seeds) = (row.mode.name, self.seeds);
        let flag = match guarantee {
            Guarantee::Level(Level::Linearizable) | Guarantee::Convergence => "",
            Guarantee::Level(_) => " --levels",
            Guarantee::MinorityReads | Guarantee::MinorityWrites | Guarantee::Crashes => " --full",
        };
        let arguments = match cell.shown {
            Some(run) => format!("run {} --variant {mode} --seed {}{flag}", run.world.id(), run.seed),
            None if cell.answer == CellStatus::NotDefined => return None,
            None if flag.is_empty() => {
                format!(
                    "sweep {} --variant {mode} --seeds 0..{seeds}",
                    row.scenario(FaultPattern::Faults).id()
                )
            }
            None if seeds == SEEDS => format!("matrix {mode}"),
            None => format!("matrix {mode} --seeds {seeds}"),
        };
        Some(format!("{} {arguments}", self.executable))
    }

    /// Lists a row's cells, each with its replay command.
    fn evidence(&self, row: &Row, style: Style) -> String {
        let title = format!(
            "{} (strategy: {}, guarantee: {})",
            row.mode.name,
            row.entry.name,
            row.mode.promise.label()
        );
        let mut out = format!("\n{}", paragraph("", &title, style));
        out.extend(row.columns().map(|(guarantee, cell)| {
            let symbol = symbol(cell.answer, style);
            let summary =
                text::pad(if cell.answer == CellStatus::NotDefined { symbol } else { &cell.said }, 9);
            let replay = self.replay(row, guarantee, cell).unwrap_or_default();
            format!("  {symbol} {}  {summary}  {replay}", text::pad(guarantee.title(), 24))
                .trim_end()
                .to_owned()
                + "\n"
        }));
        out
    }
}

impl Render for Matrix {
    fn text(&self, style: Style) -> String {
        let line = |first: &str, cell: &dyn Fn(usize) -> String| -> [String; Guarantee::ALL.len() + 1] {
            std::array::from_fn(|column| column.checked_sub(1).map_or_else(|| first.to_owned(), cell))
        };
        let mut lines = vec![line("mode", &|column| abbreviation(Guarantee::ALL[column]).to_owned())];
        lines.extend(self.rows.iter().map(|row| {
            line(row.mode.name, &|column| match Guarantee::ALL[column] {
                Guarantee::Crashes => row.cells[column].said.replace("f = ", ""),
                _ => symbol(row.cells[column].answer, style).to_owned(),
            })
        }));
        let [holds, partly, violated] =
            [CellStatus::Holds, CellStatus::Partly, CellStatus::Broken].map(|status| symbol(status, style));
        let legend = format!(
            "{holds} holds in every run, {partly} holds in some cases, {violated} violated, ? undecided. The columns are \
             consistency levels, convergence, reads and writes in a minority (r<, w<), and the number of crashes tolerated (f). \
             Run `{} matrix <MODE>` for their full names and the evidence for each result.",
            self.executable
        );
        let mut out = format!("{}\n{}", table(&lines, style), paragraph("", &legend, style));
        for row in &self.rows {
            if self.is_detailed {
                out += &self.evidence(row, style);
            }
            out.extend(failures(row, None).map(|failure| paragraph("", &failure.text, style)));
        }
        out
    }
}

impl Render for RowResult<'_> {
    fn json_lines(&self) -> Vec<String> {
        let Self(matrix, row) = self;
        let claimed = row.claimed_guarantees();
        let records = row.columns().map(|(guarantee, cell)| {
            let subject = Subject::new(row.mode.name, "", failures(row, Some(guarantee)));
            json!({
                "mode": row.mode.name, "strategy": row.entry.name, "guarantee": guarantee.name(),
                "answer": cell.answer.name(), "said": cell.said, "runs": cell.runs,
                "promised": claimed.contains(&guarantee), "replay": matrix.replay(row, guarantee, cell),
                "notices": matrix.account_of(vec![subject]).to_json(None),
            })
        });
        records.map(|fields| jsonl::line("cell", fields)).collect()
    }
}

/// Returns a failure for each guarantee that a mode claims but was not seen to provide, or `only` for one.
fn failures(row: &Row, only: Option<Guarantee>) -> impl Iterator<Item = Notice> {
    let unmet = row.unmet_guarantees().into_iter();
    unmet.filter(move |(guarantee, _)| only.is_none_or(|only| only == *guarantee)).map(|(guarantee, cell)| {
        let (failure, result) = match cell.answer {
            CellStatus::Undecided => (Failure::Undecided, "the result is undecided"),
            _ => (Failure::Violation, "the guarantee does not hold"),
        };
        let text =
            format!("{} claims \"{}\", but {result} ({})", row.mode.name, guarantee.title(), cell.said);
        Notice::failure(failure, "unmet-guarantee", text).shown(Shown::InResult)
    })
}

fn symbol(status: CellStatus, style: Style) -> &'static str {
    let (unicode, ascii) = match status {
        CellStatus::Holds => ("✓", "+"),
        CellStatus::Partly => ("◐", "~"),
        CellStatus::Broken => ("✗", "X"),
        CellStatus::NotDefined => ("–", "-"),
        CellStatus::Undecided => ("?", "?"),
    };
    if style.ascii { ascii } else { unicode }
}

fn abbreviation(guarantee: Guarantee) -> &'static str {
    match guarantee {
        Guarantee::Level(Level::Linearizable) => "lin",
        Guarantee::Level(Level::Sequential) => "seq",
        Guarantee::Level(Level::CausalMemory) => "CM",
        Guarantee::Level(Level::CausalConvergence) => "CCv",
        Guarantee::Level(Level::ReadYourWrites) => "RYW",
        Guarantee::Level(Level::MonotonicReads) => "MR",
        Guarantee::Level(Level::MonotonicWrites) => "MW",
        Guarantee::Level(Level::WritesFollowReads) => "WFR",
        Guarantee::Level(other) => other.name(),
        Guarantee::Convergence => "conv",
        Guarantee::MinorityReads => "r<",
        Guarantee::MinorityWrites => "w<",
        Guarantee::Crashes => "f",
    }
}
