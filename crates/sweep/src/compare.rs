//! Compares the cost of strategies under the same operations and faults.

mod adapt;

use std::ops::Range;
use std::sync::LazyLock;

use anachron_experiment::metrics::statistic_names;
use anachron_experiment::{Experiment, campaign};
use anachron_loader::Source;
use anachron_report::notice::{Account, Failure, Level, Notice};
use anachron_report::number::count;
use anachron_report::plot::{Chart, Panel, Plot, svg};
use anachron_scenario::{Change, Model};
use anachron_strategies::mode::{Cluster, Object};
use anachron_strategies::{Mode, StrategyEntry, modes_in};

use super::fixed::FixedRow;
use super::header::{Case, Header};
use super::plot::{display_estimate, distortion_note};
use super::{Error, Limits, Options, Results, Row, Sweep};
use crate::grouping::group;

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
#[derive(Clone)]
#[non_exhaustive]
pub struct Comparison {
    /// The mode of each row of the sweep.
    pub modes: Vec<&'static Mode>,
    /// The modes that cannot run the scenario, each with the reason.
    pub skipped: Vec<(&'static str, String)>,
    /// Each unavoidable change to the scenario, with the modes that need it.
    pub overrides: Vec<(String, Vec<&'static str>)>,
}

impl Comparison {
    /// The statistics that are compared.
    pub(crate) const METRICS: [&str; 6] = [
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
        row.variant().to_owned() + if row.coverage().warnings().is_empty() { "" } else { "*" }
    }

    /// Plans a comparison of the named modes. A strategy's name stands for all its modes.
    /// If `modes` is empty, all modes that replicate registers are compared.
    ///
    /// # Errors
    /// Fails if a mode is unknown, if there are no seeds, if the scenario's model is neither a register nor a key-value
    /// store, or if no mode can run the scenario.
    pub fn plan(
        source: &Source,
        modes: &[String],
        seeds: Range<u64>,
        limits: Limits,
    ) -> Result<(Self, Sweep), Error> {
        let mut header = Header::new(source, &Options { seeds: Some(seeds), ..Options::default() }, None)?;
        if !matches!(source.scenario.model, Model::Register | Model::CasRegister | Model::KeyValue) {
            return Err(Error::UnsupportedModel(source.scenario.model));
        }
        let mut comparison = Self { modes: Vec::new(), skipped: Vec::new(), overrides: Vec::new() };
        let mut experiments = Vec::new();
        let mut all_overrides = Vec::new();
        for (strategy, mode) in select_modes(source.strategies, modes)? {
            let (changes, overrides) = adapt::adapt(source, strategy, mode);
            match build_experiment(source, &changes) {
                Ok(experiment) => {
                    experiments.push(experiment);
                    comparison.modes.push(mode);
                    all_overrides.extend(overrides.into_iter().map(|change| (change, mode.name)));
                }
                Err(reason) => comparison.skipped.push((mode.name, reason)),
            }
        }
        comparison.overrides = group(all_overrides);
        let Some((_, first)) = experiments.first() else {
            return Err(Error::NoModes { scenario: source.name.clone(), skipped: comparison.skipped });
        };
        header.titles.clear();
        header.metrics = Self::METRICS.map(str::to_owned).into();
        header.statistics = statistic_names(first, &header.metrics);
        let case = |mode: &&Mode| Case::new(mode.name);
        header.cases = comparison.modes.iter().map(case).collect();
        let mut rows = Vec::new();
        for ((source, mut experiment), case) in experiments.into_iter().zip(&header.cases) {
            let variant = source.variant(Some(&case.variant))?.clone();
            // A mode is not meant to meet the expectations of the scenario's own variants.
            experiment.waive_stated_outcomes();
            rows.push(FixedRow { compares_variants: false, ..FixedRow::new(source, variant, experiment) });
        }
        Ok((comparison, Sweep::from_rows(header, rows, limits)?))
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
            .map(|(mode, row)| (Self::marked_name(row), usize::from(!mode.is_linearizable())));
        let chart = Chart::Rows { names: names.collect(), columns: columns.collect() };
        let seeds = results.seeds();
        let caveat = if results.is_fully_exercised() {
            String::new()
        } else {
            format!(" However, {}.", Self::MARK_LEGEND)
        };
        let caveat = distortion_note(results).into_iter().fold(caveat, |caveat, note| caveat + " " + &note);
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

/// Raft with pipelining, as production systems run it. Without pipelining, its tail latency under loss is unrealistically high.
static PIPELINED_RAFT: LazyLock<Mode> = LazyLock::new(|| Mode {
    name: "raft-pipelined",
    options: r#"{"reads": "read-index", "pipelining": true, "initial_leader": "n1"}"#,
    ..*campaign::find("raft-read-index").expect("the mode is built in").1
});

/// Returns the modes of `strategies`, with [`PIPELINED_RAFT`] after the mode that it is based on.
fn all_modes(
    strategies: &'static [StrategyEntry],
) -> impl Iterator<Item = (&'static StrategyEntry, &'static Mode)> {
    modes_in(strategies).flat_map(|(entry, mode)| {
        std::iter::once((entry, mode))
            .chain((mode.name == "raft-read-index").then(|| (entry, &*PIPELINED_RAFT)))
    })
}

fn select_modes(
    strategies: &'static [StrategyEntry],
    names: &[String],
) -> Result<Vec<(&'static StrategyEntry, &'static Mode)>, Error> {
    if names.is_empty() {
        let mut modes: Vec<_> = all_modes(strategies)
            .filter(|(_, mode)| mode.object == Object::Register && mode.cluster == Cluster::Alike)
            // Its figures would depend on the commands of the scenario.
            .filter(|(entry, mode)| !entry.has_manual_failover(mode))
            .collect();
        anachron_sorted::by_key(&mut modes, |(_, mode)| !mode.is_linearizable());
        return Ok(modes);
    }
    let mut modes: Vec<(_, &Mode)> = Vec::new();
    for name in names {
        let alias = anachron_strategies::names::find(strategies, name);
        let name = alias.map_or(name.as_str(), |(entry, mode)| mode.map_or(entry.name, |mode| mode.name));
        let is_mode = all_modes(strategies).any(|(_, mode)| mode.name == name);
        let mut found: Vec<_> = all_modes(strategies)
            .filter(|(entry, mode)| name == if is_mode { mode.name } else { entry.name })
            .collect();
        if found.is_empty() {
            let available = all_modes(strategies).map(|(_, mode)| mode.name).collect();
            return Err(Error::UnknownMode { name: name.to_owned(), available });
        }
        found.retain(|(_, mode)| modes.iter().all(|(_, known)| known.name != mode.name));
        modes.extend(found);
    }
    Ok(modes)
}

/// Builds the experiment of the only variant that `changes` leave.
fn build_experiment(source: &Source, changes: &[Change]) -> Result<(Source, Experiment), String> {
    let source = source.with_changes(changes, &[]).map_err(|error| error.to_string())?;
    let experiment =
        Experiment::with_strategies(source.strategies, &source.scenario, &source.scenario.variants[0]);
    let mut experiment = experiment.map_err(|error| error.message())?;
    experiment.weighs_messages = true;
    Ok((source, experiment))
}
