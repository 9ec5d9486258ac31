//! The results of a sweep: the record of each run, the totals of each row, their file, and their text, plots and HTML report.
//!
//! ```text
//! RunRecord ─▶ Tally ─▶ Results ─┬▶ sweep file (JSON Lines or CSV)
//!                            └▶ notices ─▶ text, plots, HTML report
//! ```
//!
//! The crate cannot simulate. Whatever needs a scenario, a strategy or a run, such as a replay command, comes from
//! `anachron-sweep` as data. The notices follow from the totals and the notes in the header, so a sweep's file and a merge of its
//! shards have the same ones.
//!
//! This crate is internal to Anachron, and may change in any release. Programs should depend on `anachron`.
//!
//! # Source files
//!
//! | Topic | Location |
//! |---|---|
//! | What one run contributes, and the totals of a row | `run_record.rs`, `tally.rs` |
//! | The table of the fields in JSON and CSV | `fields.rs` |
//! | Sweep files | `file.rs`, `header.rs`, `migrate.rs` |
//! | Notices | `account.rs` |
//! | Text, plots and the HTML report | `text.rs`, `plot.rs`, `report.rs` |

mod account;
mod comparison;
pub mod coverage_text;
pub mod criterion;
mod error;
mod fields;
pub mod file;
pub mod grouping;
pub mod header;
pub mod metrics;
mod migrate;
pub mod modes;
pub mod notes;
mod plot;
pub mod provenance;
mod records;
pub mod replay;
pub mod report;
pub mod results;
pub mod run_record;
pub mod samples;
pub mod saved_notes;
mod scales;
mod seeds;
mod selection;
pub mod tally;
pub mod text;
mod varied_faults;
mod warnings;

pub use anachron_findings::Summary;
pub use comparison::{ComparedMode, Comparison};
pub use criterion::Criterion;
pub use error::{Error, Mismatch};
#[doc(hidden)] // the manual's list of fields is generated from it
pub use fields::field_meanings;
pub use modes::{FALLBACKS, RecordedModes};
pub use plot::{ImageFile, PlotFiles, PlotStyle};
pub use provenance::{FileHashes, RunIdentity, is_script};
pub use records::RunInRow;
pub use replay::Recorded;
pub use results::{Results, Row};
pub use run_record::RunRecord;
pub use seeds::{Shard, StopAt};
pub use tally::{SavedCase, Tally};
