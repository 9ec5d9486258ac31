//! Explains terms, anomalies and scenarios, for `anachron explain` and for the site. The module `anachron::site` has its public names.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.

mod glossary;
mod scenario_page;
mod topics;

use std::sync::atomic::{AtomicBool, Ordering};

use anachron_loader::Source;
use anachron_run as runs;
pub use scenario_page::{ScenarioPage, catalogue_markdown};
pub use topics::{Topic, TopicIndex};

/// An error from running the example of a scenario's page.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The scenario is invalid.
    #[error(transparent)]
    Scenario(#[from] anachron_loader::Error),
    /// The interrupt flag was set.
    #[error("interrupted")]
    Interrupted,
}

/// Runs a variant with its default seed, and passes the report to `render`.
///
/// # Errors
/// Fails if the variant is invalid, or if `interrupted` is set.
pub fn with_run<T>(
    source: &Source,
    variant: Option<&str>,
    interrupted: &AtomicBool,
    render: impl FnOnce(&runs::Report<'_>) -> Result<T, runs::Error>,
) -> Result<T, Error> {
    match runs::Runner::new(source, source.variant(variant)?)?
        .run(interrupted)
        .and_then(|report| render(&report))
    {
        // An interrupt during the check leaves an undecided verdict, which must not be published.
        Ok(rendered) if !interrupted.load(Ordering::Relaxed) => Ok(rendered),
        Err(runs::Error::Scenario(error)) => Err(error.into()),
        _ => Err(Error::Interrupted),
    }
}

/// Returns a scenario's title, or its ID if it has none.
pub fn title(source: &Source) -> &str {
    let scenario = &source.scenario;
    if scenario.title.is_empty() { &scenario.id } else { &scenario.title }
}
