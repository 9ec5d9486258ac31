//! Finds, loads and modifies scenarios, both built-in ones and files.
//!
//! ```
//! use anachron::scenarios::{Change, Source};
//!
//! let source = Source::load("lost-acked-write-on-failover")?;
//! let slower = source.with_changes(&[Change::new("cluster.network.latency", "2ms")], &[])?;
//! assert_eq!(slower.variant(None)?.name, "asynchronous");
//! assert_eq!(slower.variant(Some("raft"))?.strategy.name, "raft");
//!
//! let error = Source::load("lamport-151").unwrap_err();
//! assert_eq!(error.to_string(), "scenario `lamport-151` not found\nhint: did you mean `lamport-1-5-1`?");
//! # Ok::<(), anachron::scenarios::Error>(())
//! ```
//!
//! A [`Source`] is a scenario together with the fields of its file and the strategies that it may name. The file is parsed once.
//! A change by path edits those fields, from which the scenario is resolved again, and an injected bug edits only the scenario.
//! The built-in scenarios are compiled into the library, so they need no files at run time.

mod built_in;
mod chaos;
mod conflicts;
mod delays;
mod directory;
pub(crate) mod embedded;
mod error;
mod flag_lists;
mod flags;
mod names;
mod number;
mod operator;
mod overrides;
mod program;
pub(crate) mod scripts;
mod shell;
mod source;

use anachron_scenario::{Scenario, ScenarioErrors};

pub use anachron_experiment::campaign::CHAOS_VERSION;
#[doc(hidden)] // only for `anachron-cli`
pub use anachron_scenario::counts;
pub use anachron_scenario::{Change, ExpectedVerdict, ScenarioError, parse_duration};
pub(crate) use built_in::{LECTURE_THEME, built_in_sources_matching, known_violations};
pub use built_in::{built_in_ids, built_in_sources};
pub use chaos::MissingGenerator;
pub(crate) use chaos::{chaos_runner, held_fixed, named_assumptions, undrawable};
pub(crate) use conflicts::ensure_independent;
pub use conflicts::overridden_flags;
pub use delays::Delays;
pub use delays::delay_files;
pub use directory::scenario_files;
pub use directory::{check_extension, is_path};
pub use error::{Error, Suggestion};
pub use flag_lists::{FlagList, is_list_overridden, side_effects_of_flag, source_of_flag_lists};
pub(crate) use flags::possible_modes;
pub use flags::{Flags, replaced_options};
pub use names::{closest, did_you_mean, name_after_file, related};
pub use number::Number;
pub(crate) use operator::{failover_hint, missing_promotion, without_operator_of_flags};
#[cfg(feature = "programs")]
pub(crate) use overrides::PROGRAM_ARGUMENT;
pub use overrides::{changeable_fields, varies_program_argument};
pub(crate) use overrides::{inline_delays, varied_change};
pub(crate) use program::{PROGRAM_STRATEGY, ProgramInfo};
pub use shell::{quote, quote_path};
pub(crate) use shell::{split_quoted, split_words};
pub(crate) use source::strategy_warning;
pub use source::{Source, ensure_memory};

/// The JSON Schema of scenario files.
pub const SCHEMA: &str = embedded!("scenarios/schema.json");

/// The list of the published figures that the built-in scenarios reproduce.
pub(crate) const FIGURES: &str = embedded!("scenarios/published/figures.json");

/// The top-level fields, in canonical form, that cannot affect a run or its verdict. All other fields are
/// assumed to affect them.
pub(crate) const DESCRIPTION_FIELDS: [&str; 15] = [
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
