//! Reproduces the run of a cell in the WebAssembly module.

use anachron_experiment::campaign::{self, Generator, Runner};
use anachron_strategies as strategy;
use serde_json::{Value as Json, json};

use crate::requests::PreparedRun;

/// Returns the scenario that a seed draws: with a `generator`, that of a campaign of the variant's mode, and otherwise that of
/// `--chaos`, which keeps the `named` fields.
pub(crate) fn draw(run: &PreparedRun, named: Vec<String>, generator: Option<&str>) -> Result<Json, String> {
    let variant = &run.variant;
    let runner = if let Some(name) = generator {
        let generator = Generator::from_name(name).ok_or_else(|| format!("unknown generator `{name}`"))?;
        let (entry, mode) =
            campaign::find(&variant.name).ok_or_else(|| format!("unknown mode `{}`", variant.name))?;
        Runner::new(entry, mode, variant.strategy.weakenings.first().map(String::as_str), generator)
    } else {
        let name = &variant.strategy.name;
        let entry = strategy::built_in_strategies().iter().find(|entry| entry.name == name);
        let entry = entry.ok_or_else(|| format!("unknown strategy `{name}`"))?;
        Runner::around(entry, &run.scenario, variant, named)
    };
    let runner = runner.map_err(|error| error.message())?;
    let case = runner.case(run.seed);
    let text = case.scenario.to_json().map_err(|error| error.to_string())?;
    Ok(json!({ "scenario": text }))
}
