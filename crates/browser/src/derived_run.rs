//! Builds the report for a scenario found by shrinking or model checking. The browser shows it instead of the
//! original run.

use anachron_analysis::{ScenarioRun, node_names, views};
use anachron_experiment::Experiment;
use anachron_page::{Page, data};
use anachron_scenario::Scenario;
use serde_json::Value as Json;

use crate::requests::{Detail, assess};

/// Runs every variant of a scenario and returns the report data.
///
/// # Errors
/// Returns an error if a variant cannot be run.
pub(crate) fn report(scenario: &Scenario) -> Result<Json, String> {
    let text = scenario.to_json().map_err(|error| error.to_string())?;
    let mut results = Vec::new();
    for variant in &scenario.variants {
        let experiment = Experiment::new(scenario, variant).map_err(|error| error.message())?;
        results.push((variant, assess(&experiment, variant.seed, Detail::Trace), experiment.options));
    }
    let nodes = node_names(&scenario.cluster);
    let tabs = results.iter().map(|(variant, assessed, options)| {
        let run = ScenarioRun {
            scenario,
            variant,
            options,
            trial: &assessed.result,
            events: &assessed.observed.trace.events,
            explanation: assessed.explanation.as_ref(),
            original: None,
        };
        let command = format!("anachron run {}.json --variant {}", scenario.id, variant.name);
        views::view(
            &run,
            &nodes,
            run.unanswered().clients,
            command + "  # download the file with “Save scenario”",
        )
    });
    let page = Page {
        title: scenario.title.clone(),
        views: tabs.collect(),
        open: 0,
        source: Some(views::scenario_source(scenario, &text, &scenario.id)),
    };
    Ok(data::report(&page, &[]))
}
