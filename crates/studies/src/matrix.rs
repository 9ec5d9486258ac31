//! Determines by simulation which guarantees each mode provides, and the results of the built-in scenarios for its report.

use std::num::NonZeroUsize;
use std::ops::ControlFlow;

use anachron_checker::levels::Level;
use anachron_experiment::catalogue::{Case, Outcome, has_reference_operations, outcome};
use anachron_experiment::matrix::{
    Cell, CellStatus, FaultPattern, Guarantee, Row, SEEDS, check_support, row,
};
use anachron_experiment::sweep::{in_order, over_seeds};
use anachron_history_check::check::Limits;
use anachron_loader::{CATALOGUE, Source};
use anachron_report::matrix::Mark;
use anachron_report::notice::Notice;
use anachron_scenario::Variant;
use anachron_studies_output::matrix::{
    self as output, Column, Matrix, RowResult, ScenarioOutcomes, VariantOutcome,
};

use super::{Error, Evaluator, Event, StrategyMode};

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
            columns: Guarantee::ALL.map(column),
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
                    let row = self.describe_row(&row, seeds);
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

    /// Runs every built-in scenario with its default seed, for [`Matrix::markdown`]. Returns `None` if interrupted.
    ///
    /// # Errors
    /// Fails if a run does not fit in memory.
    pub fn scenario_outcomes(&self) -> Result<Option<ScenarioOutcomes>, Error> {
        let sources =
            CATALOGUE.iter().map(|built_in| self.load(built_in.id)).collect::<Result<Vec<_>, _>>()?;
        let mut cases = Vec::new();
        for source in &sources {
            for variant in &source.scenario.variants {
                cases.push((source, Case { variant, experiment: source.experiment(variant)? }));
            }
        }
        let limits = Limits { time: None, threads: NonZeroUsize::MIN, ..Limits::default() };
        let run = |index: u64| {
            let (source, case) = &cases[usize::try_from(index).ok()?];
            Some(describe_outcome(source, case.variant, outcome(case, limits, self.interrupted)))
        };
        let mut variants = Vec::new();
        over_seeds(0..cases.len() as u64, self.limits.threads, self.interrupted, &run, &mut |outcome| {
            variants.push(outcome.clone());
        });

        let same_operations =
            sources.iter().filter(|source| has_reference_operations(&source.scenario)).count();
        Ok((!self.is_interrupted()).then_some(ScenarioOutcomes {
            scenarios: sources.len(),
            same_operations,
            variants,
        }))
    }

    /// Completes the results of a mode with its names, its claims and the replay commands.
    fn describe_row(&self, row: &Row, seeds: u64) -> output::Row {
        let claimed = row.claimed_guarantees();
        let unmet = row.unmet_guarantees();
        let cells = row.columns().map(|(guarantee, cell)| output::Cell {
            column: column(guarantee),
            mark: mark(cell.answer),
            answer: cell.answer.name(),
            said: cell.said.clone(),
            runs: cell.runs,
            is_claimed: claimed.contains(&guarantee),
            is_unmet: unmet.iter().any(|&(other, _)| other == guarantee),
            replay: self.replay_cell(row, guarantee, cell, seeds),
        });
        let Row { entry, mode, .. } = row;
        output::Row {
            mode: mode.name,
            options: mode.options,
            guarantee: mode.promise.label(),
            strategy: entry.name,
            family: entry.family,
            summary: entry.summary,
            scenario: row.scenario(FaultPattern::Faults).id(),
            cells: cells.collect(),
        }
    }

    /// Returns the command that reproduces a cell: a single run if one demonstrates the result, and otherwise all the runs.
    /// Returns `None` if the guarantee does not apply to the mode.
    fn replay_cell(&self, row: &Row, guarantee: Guarantee, cell: &Cell, seeds: u64) -> Option<String> {
        let mode = row.mode.name;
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
}

fn describe_outcome(source: &Source, variant: &Variant, outcome: Outcome) -> VariantOutcome {
    let scenario = &source.scenario;
    let matches_reference =
        match (variant.name == scenario.variants[0].name, has_reference_operations(scenario)) {
            (true, true) => Some(true),
            (true, false) if scenario.number.is_some() => Some(false),
            _ => None,
        };
    let Outcome { decision, kind, holds, undecided, k, converged, progressed } = outcome;
    VariantOutcome {
        scenario: scenario.id.clone(),
        file: source.file.clone(),
        matches_reference,
        variant: variant.name.clone(),
        strategy: [std::slice::from_ref(&variant.strategy.name), &variant.strategy.weakenings].concat(),
        decision,
        kind,
        holds,
        undecided,
        k,
        converged,
        progressed,
        command: format!(
            "{} run {} --variant {} --seed {}",
            source.executable, source.name, variant.name, variant.seed
        ),
    }
}

fn mark(status: CellStatus) -> Mark {
    match status {
        CellStatus::Holds => Mark::Holds,
        CellStatus::Partly => Mark::Partly,
        CellStatus::Broken => Mark::Broken,
        CellStatus::Undecided => Mark::Undecided,
        CellStatus::NotDefined => Mark::NotDefined,
    }
}

fn column(guarantee: Guarantee) -> Column {
    let begins = match guarantee {
        Guarantee::Level(Level::Linearizable) => Some("consistency"),
        Guarantee::Convergence => Some("liveness"),
        Guarantee::MinorityReads => Some("availability"),
        _ => None,
    };
    Column {
        name: guarantee.name(),
        title: guarantee.title(),
        abbreviation: abbreviation(guarantee),
        begins,
        counts_crashes: guarantee == Guarantee::Crashes,
    }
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
