//! The Markdown report of the guarantee matrix and the built-in scenarios. Its contents are the same on every
//! machine.

use std::num::NonZeroUsize;

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_experiment::catalogue::{Case, Outcome, has_reference_operations, outcome};
use anachron_experiment::matrix::{CellStatus, FaultPattern, Guarantee, Row};
use anachron_experiment::sweep::over_seeds;
use anachron_history_check::check::Limits;
use anachron_loader::{CATALOGUE, Source};
use anachron_report::Style;
use anachron_scenario::Variant;

use super::{Matrix, symbol};
use crate::markdown::{header, row};
use crate::{Error, Evaluator};

impl Evaluator<'_> {
    /// Runs every built-in scenario, and formats their results and `matrix` as Markdown. Returns `None` if interrupted.
    ///
    /// # Errors
    /// Fails if a run does not fit in memory.
    pub fn matrix_markdown(&self, matrix: &Matrix) -> Result<Option<String>, Error> {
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
            Some(scenario_row(source, case.variant, &outcome(case, limits, self.interrupted)))
        };
        let mut scenario_rows = String::new();
        over_seeds(0..cases.len() as u64, self.limits.threads, self.interrupted, &run, &mut |row| {
            scenario_rows += row;
        });
        let titles = Guarantee::ALL.map(Guarantee::title);
        let report = format!(
            include_str!("report.md.in"),
            seeds = matrix.seeds,
            summary_header = header(&[&["mode", "guarantee"], &titles[..]].concat()),
            summary = matrix.rows.iter().map(summary_row).collect::<String>(),
            scenario =
                matrix.rows.first().map(|row| row.scenario(FaultPattern::Faults).id()).unwrap_or_default(),
            evidence = matrix.rows.iter().map(|row| evidence(matrix, row)).collect::<String>(),
            scenarios = sources.len(),
            variants = cases.len(),
            same_operations =
                sources.iter().filter(|source| has_reference_operations(&source.scenario)).count(),
        );
        Ok((!self.is_interrupted()).then(|| report + &scenario_rows))
    }
}

fn summary_row(results: &Row) -> String {
    let mode = results.mode.name;
    let cells = results.cells.each_ref().map(|cell| match cell.answer {
        CellStatus::NotDefined => "–".to_owned(),
        // Non-breaking spaces keep each cell on one line.
        status => {
            format!("[{} {}](#{mode})", symbol(status, Style::default()), cell.said).replace(' ', "\u{a0}")
        }
    });
    row(&[&format!("[{mode}](#{mode})"), results.mode.promise.label(), &cells.join(" | ")])
}

fn evidence(matrix: &Matrix, results: &Row) -> String {
    let Row { entry, mode, .. } = results;
    let rows = results.columns().map(|(guarantee, cell)| match matrix.replay(results, guarantee, cell) {
        Some(command) => row(&[
            guarantee.title(),
            &format!("{} {}", symbol(cell.answer, Style::default()), cell.said),
            &format!("`{command}`"),
        ]),
        None => row(&[guarantee.title(), "–", "–"]),
    });
    format!(
        "#### {}\n\nStrategy `{}` with options `{}`: {}. Guarantee: {}.\n\n{}{}\n",
        mode.name,
        entry.name,
        mode.options,
        entry.summary.trim_end_matches('.'),
        mode.promise.label(),
        header(&["guarantee", "result", "command"]),
        rows.collect::<String>()
    )
}

fn scenario_row(source: &Source, variant: &Variant, outcome: &Outcome) -> String {
    let scenario = &source.scenario;
    let reference = match (variant.name == scenario.variants[0].name, has_reference_operations(scenario)) {
        (true, true) => "same operations",
        (true, false) if scenario.number.is_some() => "different operations",
        _ => "–",
    };
    let yes_or_no = |result: Option<bool>| result.map_or("–", |yes| if yes { "yes" } else { "no" });
    row(&[
        &format!("[{}](../{})", scenario.id, source.file),
        reference,
        &variant.name,
        &[std::slice::from_ref(&variant.strategy.name), &variant.strategy.weakenings].concat().join(" with "),
        &outcome.decision.to_string(),
        outcome.kind.map_or("–", AnomalyKind::name),
        &strongest_levels(outcome),
        &outcome.k.map_or("–".to_owned(), |k| k.to_string()),
        yes_or_no(outcome.converged),
        yes_or_no(outcome.progressed),
        &format!(
            "`{} run {} --variant {} --seed {}`",
            source.executable, source.name, variant.name, variant.seed
        ),
    ])
}

/// Lists the strongest levels that hold, followed by the undecided ones.
fn strongest_levels(outcome: &Outcome) -> String {
    if outcome.decision == VerdictKind::Linearizable {
        return "all".to_owned();
    }
    let strongest = outcome
        .holds
        .iter()
        .filter(|level| !level.implied_by().iter().any(|stronger| outcome.holds.contains(stronger)));
    let mut levels: Vec<String> = strongest.map(|level| level.title().to_owned()).collect();
    levels.extend(outcome.undecided.iter().map(|level| format!("{}?", level.title())));
    if levels.is_empty() { "none".to_owned() } else { levels.join(", ") }
}
