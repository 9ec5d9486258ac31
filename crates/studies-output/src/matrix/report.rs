//! The Markdown report of the guarantee matrix and the built-in scenarios. Its contents are the same on every
//! machine.

use anachron_checker::VerdictKind;
use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::Level;
use anachron_report::Style;
use anachron_report::matrix::Mark;
use anachron_report::notice::markdown::{header, row};

use super::{Matrix, Row, symbol};

/// The result of `Evaluator::scenario_outcomes`: each variant of the built-in scenarios, run with its default seed.
pub struct ScenarioOutcomes {
    /// The number of scenarios.
    #[doc(hidden)] // only for `anachron-studies`
    pub scenarios: usize,
    /// The number of those that have the operations of their reference history.
    #[doc(hidden)] // only for `anachron-studies`
    pub same_operations: usize,
    #[doc(hidden)] // only for `anachron-studies`
    pub variants: Vec<VariantOutcome>,
}

/// The result of one variant with its default seed.
#[derive(Clone)]
pub struct VariantOutcome {
    /// The ID of the scenario.
    pub scenario: String,
    /// Its file, relative to the repository.
    pub file: String,
    /// Whether it has the operations of its reference history. Only the first variant is compared with one.
    pub matches_reference: Option<bool>,
    /// The name of the variant.
    pub variant: String,
    /// The name of its strategy, followed by the injected bugs.
    pub strategy: Vec<String>,
    /// The verdict on linearizability.
    pub decision: VerdictKind,
    /// The anomaly, if there is one.
    pub kind: Option<AnomalyKind>,
    /// The weaker levels that hold.
    pub holds: Vec<Level>,
    /// The weaker levels that are undecided.
    pub undecided: Vec<Level>,
    /// The smallest k for which the history is k-atomic.
    pub k: Option<u64>,
    /// Whether the replicas converged after healing.
    pub converged: Option<bool>,
    /// Whether an operation completed after healing.
    pub progressed: Option<bool>,
    /// The command that repeats the run.
    pub command: String,
}

impl Matrix {
    /// Formats the matrix and the results of the built-in scenarios as Markdown.
    pub fn markdown(&self, outcomes: &ScenarioOutcomes) -> String {
        let titles = self.columns.map(|column| column.title);
        let mut report = format!(
            include_str!("report.md.in"),
            seeds = self.seeds,
            summary_header = header(&[&["mode", "guarantee"], &titles[..]].concat()),
            summary = self.rows.iter().map(summary_row).collect::<String>(),
            scenario = self.rows.first().map_or("", |row| &row.scenario),
            evidence = self.rows.iter().map(evidence).collect::<String>(),
            scenarios = outcomes.scenarios,
            variants = outcomes.variants.len(),
            same_operations = outcomes.same_operations,
        );
        report.extend(outcomes.variants.iter().map(scenario_row));
        report
    }
}

fn summary_row(results: &Row) -> String {
    let mode = results.mode;
    let cells = results.cells.iter().map(|cell| match cell.mark {
        Mark::NotDefined => "–".to_owned(),
        // Non-breaking spaces keep each cell on one line.
        status => {
            format!("[{} {}](#{mode})", symbol(status, Style::default()), cell.said).replace(' ', "\u{a0}")
        }
    });
    row(&[&format!("[{mode}](#{mode})"), results.guarantee, &cells.collect::<Vec<_>>().join(" | ")])
}

fn evidence(results: &Row) -> String {
    let rows = results.cells.iter().map(|cell| match &cell.replay {
        Some(command) => row(&[
            cell.column.title,
            &format!("{} {}", symbol(cell.mark, Style::default()), cell.said),
            &format!("`{command}`"),
        ]),
        None => row(&[cell.column.title, "–", "–"]),
    });
    format!(
        "#### {}\n\nStrategy `{}` with options `{}`: {}. Guarantee: {}.\n\n{}{}\n",
        results.mode,
        results.strategy,
        results.options,
        results.summary.trim_end_matches('.'),
        results.guarantee,
        header(&["guarantee", "result", "command"]),
        rows.collect::<String>()
    )
}

fn scenario_row(outcome: &VariantOutcome) -> String {
    let reference = match outcome.matches_reference {
        Some(true) => "same operations",
        Some(false) => "different operations",
        None => "–",
    };
    let yes_or_no = |result: Option<bool>| result.map_or("–", |yes| if yes { "yes" } else { "no" });
    row(&[
        &format!("[{}](../{})", outcome.scenario, outcome.file),
        reference,
        &outcome.variant,
        &outcome.strategy.join(" with "),
        &outcome.decision.to_string(),
        outcome.kind.map_or("–", AnomalyKind::name),
        &strongest_levels(outcome),
        &outcome.k.map_or("–".to_owned(), |k| k.to_string()),
        yes_or_no(outcome.converged),
        yes_or_no(outcome.progressed),
        &format!("`{}`", outcome.command),
    ])
}

/// Lists the strongest levels that hold, followed by the undecided ones.
fn strongest_levels(outcome: &VariantOutcome) -> String {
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
