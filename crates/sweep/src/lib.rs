//! Plans and runs many seeds, and resumes and merges their files. `anachron-sweep-output` holds and renders the results.
//!
//! The module `anachron::sweeps` has the public names of both crates, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A sweep plans its rows and loads what its file already holds, opens its outputs, and runs the seeds in parallel. The command
//! then prints its account, and saves the shrunk cases and the reports.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Planning the rows, and running their seeds | `plan.rs`, `describe.rs`, `run.rs` |
//! | A row with one scenario, or with one for each seed | `fixed.rs`, `drawn.rs` |
//! | What is kept of a simulated run | `simulated.rs` |
//! | Confirming saved results, and merging the files of shards | `saved.rs`, `merge.rs` |
//! | What the output needs of a scenario or of another run | `rerun.rs`, `subjects.rs`, `examples.rs` |

mod build_id;
mod census;
mod compare;
mod context;
mod describe;
mod drawn;
mod error;
mod examples;
mod fault_names;
mod fixed;
mod identity;
pub mod in_tests;
pub mod measure;
mod merge;
mod migrate;
mod modes;
mod options;
mod plan;
mod rerun;
mod rows;
mod run;
mod saved;
mod simulated;
mod subjects;

pub use anachron_experiment::check::Limits;
pub use anachron_findings::intern;
pub use anachron_findings::records::ANSWERED;
#[doc(hidden)] // a module of an internal crate, which the command line shares
pub use anachron_page::grid;
pub use anachron_report::plot::{Axis, Size as PlotSize};
pub use anachron_sweep_output::{
    ComparedMode, Comparison, Criterion, Error as ResultsError, FALLBACKS, FileHashes, ImageFile, Mismatch,
    PlotFiles, PlotStyle, Recorded, RecordedModes, Results, Row, RunIdentity, RunInRow, RunRecord, SavedCase,
    Shard, StopAt, Summary, Tally, coverage_text, grouping, is_script, metrics, text,
};
pub use context::{Context, StrategyMode, is_custom};
pub use error::{Error, MergeProblem};
pub use examples::{first_example, small_examples};
pub use merge::Merge;
pub use modes::ModeSettings;
pub use options::{Options, Parameter, Storage};
pub use rerun::{case_name, ensure_generator, open_scenario_copy, row_source};
pub use rows::SmallCase;
pub use run::{Repeat, Sweep};
pub use saved::{Programs, Repeatability};
pub use simulated::record_of_mode;
pub use subjects::{is_sweep_of, report_grid};
