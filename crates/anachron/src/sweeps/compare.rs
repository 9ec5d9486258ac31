//! Compares the cost of strategies under the same operations and faults.

use std::ops::Range;
use std::sync::LazyLock;

use anachron_experiment::metrics::statistic_names;
use anachron_experiment::strategy::mode::{Cluster, Object, Retries};
use anachron_experiment::strategy::{Mode, STRATEGIES, StrategyEntry, modes_in};
use anachron_experiment::{Experiment, campaign};
use anachron_report::number::count;
use anachron_report::plot::{Chart, Panel, Plot, svg};
use anachron_scenario::Model;
use serde_json::{Value as Json, json};

use super::header::{Case, Header};
use super::options::change;
use super::plot::display_estimate;
use super::{Error, Limits, Options, Results, Row, Sweep};
use crate::scenarios::Source;

/// The titles of [`Comparison::METRICS`] in the plot.
const TITLES: [&str; 6] = [
    "median read (ms)",
    "median write (ms)",
    "messages per operation",
    "availability (%)",
    "minority availability (%)",
    "stale reads (%)",
];

/// A sweep in which strategy modes replace the scenario's variants. The cluster, workload and faults stay the same.
/// Operator actions are removed, and clients route and retry their requests to suit each mode.
#[derive(Clone)]
#[non_exhaustive]
pub struct Comparison {
    /// The mode of each row of the sweep.
    pub modes: Vec<&'static Mode>,
    /// The modes that cannot run the scenario, each with the reason.
    pub skipped: Vec<(&'static str, String)>,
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

    /// Plans a comparison of the named modes. If `modes` is empty, all modes that replicate registers are compared.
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
        let (mut comparison, mut experiments) = (Self { modes: Vec::new(), skipped: Vec::new() }, Vec::new());
        for (strategy, mode) in select_modes(source.strategies, modes)? {
            match build_experiment(source, strategy, mode) {
                Ok(experiment) => {
                    experiments.push(experiment);
                    comparison.modes.push(mode);
                }
                Err(reason) => comparison.skipped.push((mode.name, reason)),
            }
        }
        let Some((_, first)) = experiments.first() else {
            return Err(Error::NoModes { scenario: source.name.clone(), skipped: comparison.skipped });
        };
        header.titles.clear();
        header.metrics = Self::METRICS.map(str::to_owned).into();
        header.statistics = statistic_names(first, &header.metrics);
        let case = |mode: &&Mode| Case::new(mode.name);
        header.cases = comparison.modes.iter().map(case).collect();
        Ok((comparison, Sweep::from_experiments(header, experiments, limits)?))
    }

    /// Plots the results of this comparison's sweep.
    pub fn to_svg(&self, results: &Results) -> String {
        let statistics: Vec<_> = results.rows().map(Row::statistics).collect();
        let columns = Self::METRICS.into_iter().zip(TITLES).map(|(name, title)| {
            let values = statistics
                .iter()
                .map(|row| row.iter().find(|statistic| statistic.name == name).map(display_estimate));
            (title.to_owned(), values.collect())
        });
        let names =
            self.modes.iter().map(|mode| (mode.name.to_owned(), usize::from(!mode.is_linearizable())));
        let chart = Chart::Rows { names: names.collect(), columns: columns.collect() };
        let seeds = results.seeds();
        svg(&Plot {
            title: format!("The cost of linearizability: {}", results.scenario()),
            notes: vec![format!(
                "Circles are linearizable modes, and squares have weaker guarantees. Every mode runs the same operations and \
                 faults ({}). Intervals show 95% confidence.",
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

/// Returns the modes that early releases compared by default, for rerunning their artefacts.
pub(crate) fn released_comparison_modes() -> Vec<&'static str> {
    let names = select_modes(&STRATEGIES, &[]).into_iter().flatten().map(|(_, mode)| mode.name);
    names.filter(|&name| name != PIPELINED_RAFT.name).collect()
}

fn select_modes(
    strategies: &'static [StrategyEntry],
    names: &[String],
) -> Result<Vec<(&'static StrategyEntry, &'static Mode)>, Error> {
    if names.is_empty() {
        let mut modes: Vec<_> = all_modes(strategies)
            .filter(|(_, mode)| mode.object == Object::Register && mode.cluster == Cluster::Alike)
            .collect();
        anachron_sorted::by_key(&mut modes, |(_, mode)| !mode.is_linearizable());
        return Ok(modes);
    }
    let distinct = names.iter().enumerate().filter(|&(index, name)| !names[..index].contains(name));
    let find = |(_, name): (usize, &String)| {
        all_modes(strategies).find(|(_, mode)| mode.name == name).ok_or_else(|| Error::UnknownMode {
            name: name.clone(),
            available: all_modes(strategies).map(|(_, mode)| mode.name).collect(),
        })
    };
    distinct.map(find).collect()
}

/// Builds the experiment in which `mode` replaces the scenario's variants. Clients follow the leader if the mode
/// is linearizable and has a leader. Otherwise, each client stays with one node.
fn build_experiment(
    source: &Source,
    strategy: &StrategyEntry,
    mode: &Mode,
) -> Result<(Source, Experiment), String> {
    let nodes = &source.scenario.cluster.nodes;
    let options = campaign::mode_options(mode, u16::try_from(nodes.len()).map_err(|_| "too many nodes")?);
    let follows_leader = mode.is_linearizable() && strategy.family != "leaderless";
    let variants = json!([{
        "name": mode.name,
        "title": strategy.summary,
        "strategy": {"name": strategy.name, "options": rename_nodes(options, nodes)},
        "client_nodes": {"clients": if follows_leader { json!({"leader": "nodes"}) } else { json!({"sticky": "nodes"}) }},
        "expect": {"verdict": if mode.is_linearizable() { "linearizable" } else { "not-linearizable" }},
    }]);
    // Operator actions are specific to one strategy.
    let mut changes = vec![change("variants", variants), change("operator", json!([]))];
    if mode.retries == Retries::GiveUp {
        // Without deduplication, a retry would execute the operation twice.
        changes.push(change("clients.*.retry", json!({"attempts": 1})));
    }
    let source = source.with_changes(&changes, &[]).map_err(|error| error.to_string())?;
    let experiment =
        Experiment::with_strategies(source.strategies, &source.scenario, &source.scenario.variants[0]);
    let mut experiment = experiment.map_err(|error| error.message())?;
    experiment.weighs_messages = true;
    Ok((source, experiment))
}

/// Replaces `n1`, `n2` and so on in a mode's options with the scenario's node names.
fn rename_nodes(options: Json, nodes: &[String]) -> Json {
    match options {
        Json::String(text) => {
            let index =
                text.strip_prefix('n').and_then(|number| number.parse::<usize>().ok()?.checked_sub(1));
            Json::String(index.and_then(|index| nodes.get(index)).cloned().unwrap_or(text))
        }
        Json::Array(items) => items.into_iter().map(|item| rename_nodes(item, nodes)).collect(),
        Json::Object(fields) => {
            fields.into_iter().map(|(name, value)| (name, rename_nodes(value, nodes))).collect()
        }
        other => other,
    }
}
