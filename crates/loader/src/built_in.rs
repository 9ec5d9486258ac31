//! The one set of built-in scenarios, which `list`, `catalogue`, the manual's index and the site all take from here.
//!
//! A scenario that one of them shows and another skips would look verified without having run.
//!
//! ```
//! # mod anachron { pub use anachron_loader as scenarios; }
//! let sources = anachron::scenarios::built_in_sources()?;
//! assert_eq!(sources.iter().filter(|source| source.is_described_by("lecture")).count(), 11);
//! # Ok::<(), anachron::scenarios::Error>(())
//! ```

use anachron_scenario::{ExpectedVerdict, Strategy};
use anachron_strategies::{StrategyEntry, built_in_strategies};
use serde::Deserialize;

use super::scripts::{self, LECTURE_SCRIPTS, OTHER_SCRIPTS};
use super::{BuiltIn, CATALOGUE, Error, INJECTED_BUGS, Source};

/// The theme of the scripts that belong to the course.
pub const LECTURE_THEME: &str = "The lecture's scripts, in its order";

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
    built_in_sources_matching(built_in_strategies(), &[])
}

/// Like [`built_in_sources`], but looks up each variant's strategy in `strategies`. If there are any `filters`, it does not
/// parse the scenarios that none of them can select, by describing the scenario or as a part of `SCENARIO/VARIANT`.
pub fn built_in_sources_matching(
    strategies: &'static [StrategyEntry],
    filters: &[&str],
) -> Result<Vec<Source>, Error> {
    let mut sources = Vec::new();
    for (files, theme) in GROUPS {
        for file in files {
            if !filters.is_empty() && !filters.iter().any(|filter| may_match(file, theme, filter)) {
                continue;
            }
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

/// Returns whether each part of a filter occurs in a file's ID, in the `theme` of its group, or in a line that can hold a title,
/// a theme or a name. A test checks that these lines spell out everything that a filter is compared with.
fn may_match(file: &BuiltIn, theme: Option<&str>, filter: &str) -> bool {
    let filter = filter.to_lowercase();
    let has_label =
        |line: &&str| ["#", "\"title\"", "\"theme\"", "\"name\""].iter().any(|start| line.contains(start));
    // A file with a single strategy does not name its variant.
    let mut labels = vec![file.id, theme.unwrap_or_default(), "default"];
    labels.extend(file.text.lines().filter(has_label));
    let labels = labels.join("\n").to_lowercase();
    filter == "course" || filter.split('/').all(|part| labels.contains(part))
}

/// A variant in the catalogue that is not linearizable, although it has no injected bug.
pub struct KnownViolation {
    /// The arguments of `run` that select it.
    pub arguments: String,
    pub strategy: Strategy,
}

/// Returns the catalogue's violations of the strategy with this name, in order.
///
/// This decodes only the strategies and verdicts of a file, and skips the rest. That needs plain JSON without shorthands, which a
/// test checks.
pub fn known_violations(strategy: &str) -> Vec<KnownViolation> {
    #[derive(Deserialize)]
    struct File {
        variants: Vec<Variant>,
    }
    #[derive(Deserialize)]
    struct Variant {
        name: String,
        strategy: Strategy,
        expect: Expectation,
    }
    #[derive(Deserialize)]
    struct Expectation {
        verdict: ExpectedVerdict,
    }

    let quoted_name = format!("\"{strategy}\"");
    let mut violations = Vec::new();
    for file in CATALOGUE.iter().filter(|file| file.text.contains(&quoted_name)) {
        let Ok(File { variants }) = serde_json::from_str(file.text) else { continue };
        for (index, variant) in variants.into_iter().enumerate() {
            if variant.strategy.name == strategy
                && variant.strategy.weakenings.is_empty()
                && variant.expect.verdict == ExpectedVerdict::NotLinearizable
            {
                let option = if index == 0 { String::new() } else { format!(" --variant {}", variant.name) };
                violations.push(KnownViolation {
                    arguments: format!("{}{option}", file.id),
                    strategy: variant.strategy,
                });
            }
        }
    }
    violations
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_violations_are_those_of_the_parsed_catalogue() {
        let scenarios: Vec<_> = CATALOGUE.iter().map(|file| file.scenario().expect(file.id)).collect();
        for entry in built_in_strategies() {
            let variants = scenarios.iter().flat_map(|scenario| &scenario.variants);
            let violating =
                variants.filter(|variant| variant.expect.verdict == ExpectedVerdict::NotLinearizable);
            let strategies = violating.map(|variant| variant.strategy.clone());
            let expected: Vec<_> =
                strategies.filter(|other| other.name == entry.name && other.weakenings.is_empty()).collect();
            let found: Vec<_> =
                known_violations(entry.name).into_iter().map(|violation| violation.strategy).collect();
            assert_eq!(found, expected);
        }
    }

    #[test]
    fn a_filter_skips_no_scenario_that_it_selects() {
        let files = GROUPS.iter().flat_map(|&(files, theme)| files.iter().map(move |file| (file, theme)));
        for ((file, theme), source) in files.zip(built_in_sources().expect("valid scenarios")) {
            let scenario = source.scenario;
            let variants =
                scenario.variants.iter().map(|variant| format!("{}/{}", scenario.id, variant.name));
            for filter in variants.chain([scenario.title.clone()]).chain(scenario.theme.clone()) {
                assert!(may_match(file, theme, &filter), "{}: {filter}", file.id);
            }
        }
    }
}
