//! Finds a scenario among the built-in ones or in a file, and applies the user's changes.
//!
//! The module `anachron::scenarios` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Loading a scenario, and preparing its variants | `source.rs` |
//! | The one set of built-in scenarios | `built_in.rs` |
//! | Building a scenario from flags | `flags.rs`, `flag_lists.rs` |
//! | Changing a field by its path | `overrides.rs` |
//! | The fields that a seed may draw | `chaos.rs` |
//!
//! # Embedded files
//!
//! Each crate can be published alone, so except in tests none reads outside its directory. This crate embeds `scenarios/`
//! through a symbolic link in `embedded/`, which `cargo package` replaces with a copy. A clone on Windows has no links, so
//! always embed a file with the `embedded!` macro, which then reads the original. `site` embeds parts of `docs/` through such a
//! link, and `cluster` and `history-check` embed Python files.

/// Includes a text file, given its path from the top of the repository (see `build.rs`).
macro_rules! embedded {
    ($path:expr) => {
        include_str!(concat!(env!("ANACHRON_EMBEDDED"), "/", $path))
    };
}

mod built_in;
mod chaos;
mod conflicts;
mod delays;
mod directory;
pub mod embedded;
mod error;
mod flag_lists;
mod flags;
mod names;
mod operator;
mod overrides;
mod program;
pub(crate) mod scripts;
mod source;

pub use anachron_experiment::campaign::CHAOS_VERSION;
pub use anachron_files::shell::{quote, quote_path, split_quoted, split_words};
#[doc(hidden)] // only for `anachron-cli`
pub use anachron_scenario::counts;
pub use anachron_scenario::{
    Change, Delays, ExpectedVerdict, FlagList, Number, ScenarioError, closest, did_you_mean, parse_duration,
};
use anachron_scenario::{Scenario, ScenarioErrors};
pub use built_in::LECTURE_THEME;
pub use built_in::built_in_sources_matching;
pub use built_in::known_violations;
pub use built_in::{built_in_ids, built_in_sources};
pub use chaos::MissingGenerator;
pub use chaos::chaos_runner;
pub use chaos::held_fixed;
pub use chaos::named_assumptions;
pub use chaos::undrawable;
pub use conflicts::ensure_independent;
pub use conflicts::overridden_flags;
pub use delays::delay_files;
pub use directory::{check_extension, is_path, scenario_files};
pub use error::{Error, Suggestion};
pub use flag_lists::{is_list_overridden, source_of_flag_lists};
pub use flags::possible_modes;
use flags::without_defaults_of_flags;
pub use flags::{Flags, pipeline, replaced_options};
pub use names::{name_after_file, related};
pub use operator::failover_hint;
pub use operator::missing_promotion;
pub use operator::without_operator_of_flags;
pub use overrides::PROGRAM_ARGUMENT;
pub use overrides::inline_delays;
pub use overrides::varied_change;
pub use overrides::{changeable_fields, varies_program_argument};
pub use program::PROGRAM_STRATEGY;
pub use program::ProgramInfo;
pub use source::strategy_warning;
pub use source::{Source, ensure_memory};

/// The JSON Schema of scenario files.
pub const SCHEMA: &str = embedded!("scenarios/schema.json");

/// The list of the published figures that the built-in scenarios reproduce.
pub const FIGURES: &str = embedded!("scenarios/published/figures.json");

/// The top-level fields, in canonical form, that cannot affect a run or its verdict. All other fields are
/// assumed to affect them.
pub const DESCRIPTION_FIELDS: [&str; 15] = [
    "$schema",
    "number",
    "title",
    "course",
    "theme",
    "lesson",
    "setup",
    "result",
    "why",
    "rule",
    "fix",
    "in_practice",
    "question",
    "answer",
    "source",
];

/// A scenario file that is compiled into the library.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct BuiltIn {
    /// The file name without `.json`.
    pub id: &'static str,
    /// The contents of the file.
    pub text: &'static str,
}

/// The timed scenarios among the [built-in ones](built_in_sources), ordered by scenario number. Scenarios without a number come last.
pub const CATALOGUE: &[BuiltIn] = include!(concat!(env!("OUT_DIR"), "/catalogue.rs"));

/// A shrunk scenario for each injectable bug that a fault-injection campaign finds.
pub const INJECTED_BUGS: &[BuiltIn] = include!(concat!(env!("OUT_DIR"), "/injected_bugs.rs"));

/// The scenarios that reproduce published measurements.
pub const PUBLISHED: &[BuiltIn] = include!(concat!(env!("OUT_DIR"), "/published.rs"));

impl BuiltIn {
    /// Parses the scenario.
    ///
    /// # Errors
    /// Fails only if the library was built with an invalid scenario file.
    pub fn scenario(&self) -> Result<Scenario, ScenarioErrors> {
        Scenario::parse(self.text)
    }

    /// Returns the path of the file, relative to the root of the repository.
    fn repository_path(&self) -> String {
        let directory = if INJECTED_BUGS.contains(self) {
            "scenarios/weakenings"
        } else if PUBLISHED.contains(self) {
            "scenarios/published"
        } else {
            "scenarios"
        };
        format!("{directory}/{}.json", self.id)
    }
}

/// Returns the JSON file with this ID that is compiled into the library. A script has none.
pub fn built_in(id: &str) -> Option<&'static BuiltIn> {
    CATALOGUE.iter().chain(INJECTED_BUGS).chain(PUBLISHED).find(|scenario| scenario.id == id)
}

/// Returns the IDs of the catalogue's scenarios, in order.
pub fn catalogue_ids() -> Vec<&'static str> {
    CATALOGUE.iter().map(|scenario| scenario.id).collect()
}
