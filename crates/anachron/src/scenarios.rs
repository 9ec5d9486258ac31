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

pub use anachron_loader::{
    BuiltIn, CATALOGUE, CHAOS_VERSION, Change, Delays, Error, ExpectedVerdict, FlagList, Flags,
    INJECTED_BUGS, MissingGenerator, Number, PUBLISHED, SCHEMA, ScenarioError, Source, Suggestion, built_in,
    built_in_ids, built_in_sources, catalogue_ids, changeable_fields, check_extension, closest, counts,
    delay_files, did_you_mean, ensure_memory, is_list_overridden, is_path, name_after_file, overridden_flags,
    parse_duration, quote, quote_path, related, replaced_options, scenario_files, source_of_flag_lists,
    varies_program_argument,
};
