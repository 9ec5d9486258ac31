//! Builds the report for a scenario found by shrinking or model checking. The browser shows it instead of the
//! original run.

use anachron_checker::CheckOptions;
use anachron_checker::explain::Explanation;
use anachron_experiment::assess::AssessedRun;
use anachron_experiment::{Experiment, RunResult};
use anachron_scenario::{Scenario, Variant};
use anachron_trace::Event;
use serde_json::Value as Json;

use crate::requests::{Detail, assess};
use crate::{Page, ScenarioRun, Source, data, node_names};

/// A variant and the results of running it.
struct VariantRun<'a> {
    variant: &'a Variant,
    options: CheckOptions,
    result: RunResult,
    events: Vec<Event>,
    explanation: Option<Explanation>,
}

/// Runs every variant of a scenario and returns the report data.
///
/// # Errors
/// Returns an error if a variant cannot be run.
pub(crate) fn report(scenario: &Scenario) -> Result<Json, String> {
    let text = scenario.to_json().map_err(|error| error.to_string())?;
    let results = scenario.variants.iter().map(|variant| {
        let experiment = Experiment::new(scenario, variant).map_err(|error| error.message())?;
        let AssessedRun { result, explanation, observed, .. } =
            assess(&experiment, variant.seed, Detail::Trace);
        Ok(VariantRun {
            variant,
            options: experiment.options,
            result,
            events: observed.trace.events,
            explanation,
        })
    });
    let results = results.collect::<Result<Vec<_>, String>>()?;
    let runs: Vec<ScenarioRun<'_>> = results
        .iter()
        .map(|VariantRun { variant, options, result, events, explanation }| ScenarioRun {
            scenario,
            variant,
            options,
            trial: result,
            events,
            explanation: explanation.as_ref(),
            original: None,
        })
        .collect();
    let nodes = node_names(&scenario.cluster);
    let command = |run: &ScenarioRun<'_>| {
        format!(
            "anachron run {}.json --variant {}  # download the file with “Save scenario”",
            scenario.id, run.variant.name
        )
    };
    let page = Page {
        title: scenario.title.clone(),
        views: runs.iter().map(|run| run.view(&nodes, command(run))).collect(),
        open: 0,
        source: Some(Source::Story { text: &text, name: &scenario.id }),
    };
    Ok(data::report(&page, &[]))
}
