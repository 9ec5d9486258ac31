//! Runs many seeds, and saves, resumes, merges, summarizes and plots their results.
//!
//! The module `anachron::sweeps` has its public names, and an example.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! A sweep plans its rows and loads what its file already holds, opens its outputs, and runs the seeds in parallel. The command
//! then prints its account, and saves the shrunk cases and the reports. The notices follow from the saved totals and the notes
//! in the header, so a sweep's file and a merge of its shards have the same ones.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | Planning the rows, and running their seeds | `plan.rs`, `run.rs` |
//! | A row with one scenario, or with one for each seed | `fixed.rs`, `drawn.rs` |
//! | What one run contributes, and the totals of a row | `entry.rs`, `tally.rs` |
//! | The table of the fields in JSON and CSV | `fields.rs` |
//! | Sweep files, and merging those of shards | `file.rs`, `header.rs`, `merge.rs` |
//! | Notices | `account.rs` |
//! | Text, plots and the HTML report | `text.rs`, `plot.rs`, `report.rs` |

mod account;
mod build_id;
mod compare;
mod context;
pub mod coverage_text;
mod criterion;
mod drawn;
mod entry;
mod error;
mod examples;
mod fields;
mod file;
mod fixed;
pub mod grouping;
mod header;
mod identity;
pub mod in_tests;
mod merge;
pub mod metrics;
mod migrate;
mod modes;
mod notes;
mod options;
mod plan;
mod plot;
mod provenance;
mod records;
mod replay;
mod report;
mod results;
mod rows;
mod run;
mod saved;
mod saved_notes;
mod selection;
mod tally;
pub mod text;
mod varied_faults;
mod warnings;

pub use anachron_experiment::check::Limits;
pub use anachron_experiment::intern;
pub use anachron_experiment::sweep::Summary;
#[doc(hidden)] // a module of an internal crate, which the command line shares
pub use anachron_page::grid;
pub use anachron_report::plot::{Axis, Size as PlotSize};
pub use compare::Comparison;
pub use context::{Context, StrategyMode, is_custom};
pub use criterion::Criterion;
pub use entry::Entry;
pub use error::{Error, MergeProblem, Mismatch};
#[doc(hidden)] // the manual's list of fields is generated from it
pub use fields::field_meanings;
pub use merge::Merge;
pub use modes::ANSWERED;
pub use modes::FALLBACKS;
pub use modes::ModeSettings;
pub use modes::RecordedModes;
pub use options::{Options, Parameter, Shard, StopAt, Storage};
pub use plot::{ImageFile, PlotFiles, PlotStyle};
pub use provenance::FileHashes;
use provenance::HOST_SIMULATION;
pub use provenance::RunIdentity;
pub use provenance::is_script;
pub use records::RunRecord;
pub use replay::Recorded;
pub use results::{Results, Row};
pub use rows::SmallCase;
pub use run::Repeat;
pub use run::Sweep;
pub use saved::Programs;
pub use saved::Repeatability;
pub use tally::SavedCase;
pub use tally::Tally;
