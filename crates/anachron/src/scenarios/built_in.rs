//! The one set of built-in scenarios, which `list`, `catalogue`, the manual's index and the site all take from here.
//!
//! A scenario that one of them shows and another skips would look verified without having run.
//!
//! ```
//! let sources = anachron::scenarios::built_in_sources()?;
//! assert_eq!(sources.iter().filter(|source| source.is_described_by("lecture")).count(), 11);
//! # Ok::<(), anachron::scenarios::Error>(())
//! ```

use anachron_experiment::strategy::{StrategyEntry, built_in_strategies};

use super::scripts::{self, LECTURE_SCRIPTS, OTHER_SCRIPTS};
use super::{BuiltIn, CATALOGUE, Error, INJECTED_BUGS, Source};

/// The theme of the scripts that belong to the course.
pub(crate) const LECTURE_THEME: &str = "The lecture's scripts, in its order";

/// The tables of scenarios, each with the theme of all its scenarios unless each has its own. The published experiments are
/// left out. They measure figures, which `reproduce` checks.
const GROUPS: [(&[BuiltIn], Option<&str>); 4] = [
    (CATALOGUE, None),
    (LECTURE_SCRIPTS, Some(LECTURE_THEME)),
    (OTHER_SCRIPTS, Some("Other scripts")),
    (INJECTED_BUGS, Some("Injected bugs")),
];

/// Returns the IDs of the [built-in scenarios](built_in_sources), in order.
pub fn built_in_ids() -> Vec<&'static str> {
    GROUPS.iter().flat_map(|(files, _)| *files).map(|file| file.id).collect()
}

/// Returns every built-in scenario, each with a theme: the timed ones, the scripts, and those that expose an injected bug.
///
/// # Errors
/// Fails only if the library was built with an invalid scenario.
pub fn built_in_sources() -> Result<Vec<Source>, Error> {
    built_in_sources_with(built_in_strategies())
}

/// Like [`built_in_sources`], but looks up each variant's strategy in `strategies`.
pub(crate) fn built_in_sources_with(strategies: &'static [StrategyEntry]) -> Result<Vec<Source>, Error> {
    let mut sources = Vec::new();
    for (files, theme) in GROUPS {
        for file in files {
            // Loading a script by name would prefer a file in the working directory.
            let is_script = scripts::all().any(|script| script == file);
            let mut source = if is_script { Source::of_script(file)? } else { Source::load(file.id)? };
            source.strategies = strategies;
            source.resolve_strategy_names();
            if let Some(theme) = theme {
                source.scenario.theme = Some(theme.to_owned());
                source.scenario.course = theme == LECTURE_THEME;
            }
            sources.push(source);
        }
    }
    Ok(sources)
}

impl Source {
    /// Returns whether the scenario's ID, title or theme contains a word, in any case. The word `course` instead describes
    /// the scenarios that the course uses.
    pub fn is_described_by(&self, word: &str) -> bool {
        let scenario = &self.scenario;
        let word = word.to_lowercase();
        if word == "course" {
            return scenario.course;
        }
        let mut texts = [&scenario.id, &scenario.title].into_iter().chain(&scenario.theme);
        texts.any(|text| text.to_lowercase().contains(&word))
    }
}
