//! The account and the plot of a comparison of strategies.

use anachron_report::notice::{Account, Failure, Level, Notice};
use anachron_report::number::count;
use anachron_report::plot::{Chart, Panel, Plot, svg};

use super::plot::{display_estimate, omission_note};
use super::{Results, Row};

/// The titles of [`Comparison::METRICS`] in the plot.
const TITLES: [&str; 6] = [
    "median read (ms)",
    "median write (ms)",
    "messages per operation",
    "availability (%)",
    "minority availability (%)",
    "stale reads (%)",
];

/// A sweep in which strategy modes replace the scenario's variants. The cluster, clients, faults and operator commands stay the
/// same, except for the [`overrides`](Self::overrides).
#[derive(Clone, Default)]
#[non_exhaustive]
pub struct Comparison {
    /// The mode of each row of the sweep.
    pub modes: Vec<ComparedMode>,
    /// The modes that cannot run the scenario, each with the reason.
    pub skipped: Vec<(&'static str, String)>,
    /// Each unavoidable change to the scenario, with the modes that need it.
    pub overrides: Vec<(String, Vec<&'static str>)>,
}

/// A mode of a [`Comparison`].
#[derive(Clone, Copy, Debug)]
pub struct ComparedMode {
    /// The name.
    pub name: &'static str,
    /// What it guarantees, in a word or two.
    pub guarantee: &'static str,
    /// Whether that is linearizability.
    pub is_linearizable: bool,
}

impl Comparison {
    /// The statistics that are compared.
    pub const METRICS: [&str; 6] = [
        "latency.read.ok.p50",
        "latency.write.ok.p50",
        "messages",
        "completed",
        "completed.minority",
        "stale-reads",
    ];

    /// The meaning of the mark in a [`marked_name`](Self::marked_name).
    pub(super) const MARK_LEGEND: &str = "a mode that is marked with * has not exercised the whole scenario, so its figures may not be comparable";

    /// Returns the name of a row's mode, with a mark if it has a warning.
    pub(super) fn marked_name(row: Row<'_>) -> String {
        row.variant().to_owned() + if row.doubts().is_empty() { "" } else { "*" }
    }

    /// Returns the account of this comparison's sweep. Violations are among its results, so only a panic or the step
    /// limit fails it: those end a run early, and so distort the metrics.
    pub fn account(&self, results: &Results, is_strict: bool) -> Account {
        let mut account = results.account(is_strict);
        for (row, subject) in results.rows().zip(&mut account.subjects) {
            let warnings = row.coverage_warnings();
            for notice in &mut subject.notices {
                if warnings.iter().all(|warning| warning.code != notice.code) {
                    notice.level = Level::Note;
                }
            }
            if let Some((seed, message)) = row.first_panic() {
                let text = format!("`{}` failed with seed {seed}: {message}", row.variant());
                subject.notices.insert(0, Notice::failure(Failure::Run, "panic", text));
            }
        }
        for (change, modes) in &self.overrides {
            let text = format!("{}: {change}", modes.join(", "));
            account.notices.push(Notice::note("adapted-scenario", text));
        }
        account
    }

    /// Plots the results of this comparison's sweep.
    pub fn to_svg(&self, results: &Results) -> String {
        let statistics: Vec<_> = results.rows().map(Row::displayed_statistics).collect();
        let columns = Self::METRICS.into_iter().zip(TITLES).map(|(name, title)| {
            let values = statistics
                .iter()
                .map(|row| row.iter().find(|statistic| statistic.name == name).map(display_estimate));
            (title.to_owned(), values.collect())
        });
        let names = self
            .modes
            .iter()
            .zip(results.rows())
            .map(|(mode, row)| (Self::marked_name(row), usize::from(!mode.is_linearizable)));
        let chart = Chart::Rows { names: names.collect(), columns: columns.collect() };
        let seeds = results.seeds();
        let caveat = if results.is_fully_exercised() {
            String::new()
        } else {
            format!(" However, {}.", Self::MARK_LEGEND)
        };
        let caveat = omission_note(results).into_iter().fold(caveat, |caveat, note| caveat + " " + &note);
        svg(&Plot {
            title: format!("The cost of linearizability: {}", results.scenario()),
            notes: vec![format!(
                "Circles are linearizable modes, and squares have weaker guarantees. Every mode runs the same operations and \
                 faults ({}). Intervals show 95% confidence.{caveat}",
                count(seeds.end - seeds.start, "seed")
            )],
            panels: vec![Panel { title: String::new(), chart }],
        })
    }
}
