//! Compares the cost of strategies under the same operations and faults.

mod adapt;

use std::ops::Range;
use std::sync::LazyLock;

use anachron_experiment::metrics::statistic_names;
use anachron_experiment::{Experiment, campaign};
use anachron_loader::Source;
use anachron_scenario::{Change, Model};
use anachron_strategies::mode::{Cluster, Object};
use anachron_strategies::{Mode, StrategyEntry, modes_in};
use anachron_sweep_output::grouping::group;
use anachron_sweep_output::header::Case;

use super::describe::header_of_scenario;
use super::fixed::FixedRow;
use super::{ComparedMode, Comparison, Error, Limits, Options, Sweep};

impl Sweep {
    /// Plans a comparison of the named modes. A strategy's name stands for all its modes.
    /// If `modes` is empty, all modes that replicate registers are compared.
    ///
    /// # Errors
    /// Fails if a mode is unknown, if there are no seeds, if the scenario's model is neither a register nor a key-value
    /// store, or if no mode can run the scenario.
    pub fn comparing(
        source: &Source,
        modes: &[String],
        seeds: Range<u64>,
        limits: Limits,
    ) -> Result<(Comparison, Self), Error> {
        let mut header =
            header_of_scenario(source, &Options { seeds: Some(seeds), ..Options::default() }, None)?;
        if !matches!(source.scenario.model, Model::Register | Model::CasRegister | Model::KeyValue) {
            return Err(Error::UnsupportedModel(source.scenario.model));
        }
        let mut comparison = Comparison::default();
        let mut experiments = Vec::new();
        let mut all_overrides = Vec::new();
        let mut selected = select_modes(source.strategies, modes)?;
        // Flags make every mode of Raft pipeline.
        selected.retain(|(_, mode)| {
            !source.is_from_flags()
                || mode.name != PIPELINED_RAFT.name
                || modes.iter().any(|name| name == mode.name)
        });
        for (strategy, mode) in selected {
            let (changes, overrides) = adapt::adapt(source, strategy, mode);
            match build_experiment(source, &changes) {
                Ok(experiment) => {
                    experiments.push(experiment);
                    comparison.modes.push(ComparedMode {
                        name: mode.name,
                        guarantee: mode.promise.label(),
                        is_linearizable: mode.is_linearizable(),
                    });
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
        header.metrics = Comparison::METRICS.map(str::to_owned).into();
        header.statistics = statistic_names(first, &header.metrics);
        let case = |mode: &ComparedMode| Case::new(mode.name);
        header.cases = comparison.modes.iter().map(case).collect();
        let mut rows = Vec::new();
        for ((source, mut experiment), case) in experiments.into_iter().zip(&header.cases) {
            let variant = source.variant(Some(&case.variant))?.clone();
            // A mode is not meant to meet the expectations of the scenario's own variants.
            experiment.waive_stated_outcomes();
            rows.push(FixedRow { compares_variants: false, ..FixedRow::new(source, variant, experiment) });
        }
        Ok((comparison, Self::from_rows(header, rows, limits)?))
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
