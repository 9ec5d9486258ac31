//! Builds the report for a scenario found by shrinking or model checking. The browser shows it instead of the
//! original run.

use anachron_analysis::views;
use anachron_page::{Page, data};
use anachron_scenario::Scenario;
use serde_json::Value as Json;

use crate::report::{load, view};

/// Runs every variant of a scenario and returns the report data.
///
/// # Errors
/// Returns an error if a variant cannot be run.
pub(crate) fn report(scenario: &Scenario) -> Result<Json, String> {
    let text = scenario.to_json().map_err(|error| error.to_string())?;
    let source = load(&text)?;
    let tabs = source.scenario.variants.iter().map(|variant| view(&source, variant, variant.seed));

    let page = Page {
        title: scenario.title.clone(),
        views: Vec::new(),
        open: 0,
        source: Some(views::scenario_source(scenario, &text, &scenario.id)),
    };
    let mut report = data::report(&page, &[]);
    report["views"] = tabs.collect::<Result<_, _>>()?;
    Ok(report)
}
