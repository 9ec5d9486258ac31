//! The scenario file format: parsing, validation and serialization.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A scenario describes a cluster, its clients, the faults to inject and one or more strategies to run. The file is JSON with
//! optional comments and trailing commas; `scenarios/schema.json` describes it for editors.
//!
//! ```
//! let scenario = anachron_scenario::Scenario::parse(
//!     r#"{"strategy": "raft", "clients": [{"name": "A", "operations": [{"f": "write", "arg": 1}]}]}"#,
//! )?;
//! assert_eq!(scenario.cluster.nodes, ["n1", "n2", "n3"]);
//! # Ok::<(), anachron_scenario::ScenarioErrors>(())
//! ```
//!
//! - [`Scenario::parse`] reports each error with its line, column and path. It does not panic on any input.
//! - A [`Scenario`] is complete and consistent: names are resolved, defaults are applied, and all times are in order and within
//!   the run.
//! - [`Scenario::to_json`] produces a file that parses to the same scenario.
//! - A [`Document`] keeps the fields as they were written, so that they can be changed by path without parsing the text again.
//! - Quantities are exact: durations are integer nanoseconds, and probabilities are ratios of integers.
//!
//! This crate does not depend on the simulator, the strategies or the checker. Strategy options are kept as raw JSON and validated
//! when the strategy is built.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Parsing a script, and expanding it to an ordinary scenario | `steps/` |

mod canonical;
mod caption;
mod caption_lint;
mod change;
mod checks;
mod claims;
mod cluster;
pub mod counts;
mod document;
mod error;
pub mod fault_request;
mod flags;
mod json;
pub mod migrate;
mod model;
mod number;
mod path;
mod quantity;
mod raw;
mod regions;
mod resolve;
mod scenario;
#[cfg(test)]
mod schema_tests;
mod serialize;
mod simulation;
mod steps;
mod suggest;
mod variant;

pub use anachron_environment::script::{Claim, Script, StepOutcome};
pub use anachron_environment::{
    AfterTimeout, ClientPlan, ClockSettings, DiskSettings, FaultPlan, LATEST_ENGINE, Link, NodeChoice,
    OperationKind, OperatorAction, Retry, ScheduledFault, ScriptedOperation, SimulationSettings,
};
// Re-exports of the shared types that appear in a scenario.
pub use anachron_vocabulary::{CaptionSegment, Endpoint, OperationFact, Placeholder};
pub use canonical::canonical_json;
pub use change::Change;
pub use checks::{Against, Check, Checks};
pub use claims::Claims;
pub use cluster::{Cluster, LinkChange, Network};
pub use document::Document;
pub use error::{ScenarioError, ScenarioErrors};
pub use flags::{Delays, FlagList, path_of_flag};
pub use json::strip_comments;
pub use model::Model;
pub use number::{Number, without_percent};
pub use quantity::{Fraction, parse_duration};
pub use regions::{PublishedTable, Regions};
pub use resolve::load::default_streams;
pub use scenario::{InPractice, Presets, Recovery, Scenario};
pub use serialize::WriteError;
pub use serialize::layout::format_file;
pub use simulation::{Measurement, SimulationOverrides};
pub use steps::{Alternative, SAVED_SCRIPT, script_value, script_word};
pub use suggest::{closest, did_you_mean, nearest};
pub use variant::{
    Available, Bounds, Completes, Expectation, ExpectedLevel, ExpectedVerdict, Occurs, Quantity, SeedRange,
    Strategy, Variant,
};

/// The `result` text of a scenario that was generated for a node program, whose result is not known in advance.
pub const DEPENDS_ON_PROGRAM: &str = "The result depends on the program under test.";
