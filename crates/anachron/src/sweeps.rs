//! Runs a scenario with many seeds, saves the results to a resumable file, and summarizes them.
//!
//! ```
//! use anachron::scenarios::Source;
//! use anachron::sweeps::{Merge, Options, Results, Shard, Storage, Sweep};
//!
//! # let directory = tempfile::tempdir()?;
//! # let [first, second, all] = ["1.jsonl", "2.jsonl", "all.jsonl"].map(|name| directory.path().join(name));
//! let source = Source::load("lost-acked-write-on-failover")?;
//! for (number, path) in [(1, &first), (2, &second)] {
//!     let mut options = Options::default();
//!     options.seeds = Some(0..10);
//!     options.shard = Shard::new(number, 2);
//!     options.storage = Storage::Resume(path.clone());
//!     Sweep::new(&source, &options)?.run()?;
//! }
//! Merge::new(&[first, second], &all, false)?.write(None)?;
//!
//! let results = Results::open(&all)?;
//! let violations: Vec<_> = results.rows().map(|row| (row.variant(), row.summary().violations)).collect();
//! assert_eq!(violations, [("asynchronous", 10), ("semi-synchronous", 0), ("raft", 0)]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! A sweep has one [`Row`] per variant and combination of parameter values. A seed is recorded only once every row has run it,
//! so rows can be compared seed by seed, even after an interrupt. Strategies come from the [`Source`](crate::scenarios::Source).
//!
//! A complete sweep file has the same bytes regardless of the number of threads, shards and interrupts. A crash loses about a
//! second of work. Memory use does not grow with the number of seeds.

mod account;
mod build_id;
mod compare;
mod criterion;
mod drawn;
mod entry;
mod error;
mod examples;
mod fields;
mod file;
mod fixed;
mod header;
mod identity;
pub(crate) mod in_tests;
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
mod warnings;

pub use anachron_experiment::check::Limits;
#[cfg(feature = "clusters")]
pub(crate) use anachron_experiment::intern;
pub use anachron_experiment::sweep::Summary;
#[doc(hidden)] // a module of an internal crate, which the command line shares
pub use anachron_page::grid;
pub use anachron_report::plot::{Axis, Size as PlotSize};
pub use compare::Comparison;
pub use criterion::Criterion;
pub(crate) use entry::Entry;
pub use error::{Error, MergeProblem, Mismatch};
#[doc(hidden)] // the manual's list of fields is generated from it
pub use fields::field_meanings;
pub use merge::Merge;
pub use modes::RecordedModes;
pub(crate) use modes::{ANSWERED, FALLBACKS, ModeSettings};
pub use options::{Options, Parameter, Shard, StopAt, Storage};
pub use plot::{ImageFile, PlotFiles, PlotStyle};
pub(crate) use provenance::FileHashes;
use provenance::HOST_SIMULATION;
pub use provenance::RunIdentity;
#[cfg(any(feature = "programs", feature = "clusters"))]
pub(crate) use provenance::is_script;
pub use records::RunRecord;
pub use replay::Recorded;
pub use results::{Results, Row};
pub use rows::SmallCase;
#[cfg(feature = "clusters")]
pub(crate) use run::Repeat;
pub use run::Sweep;
#[cfg(any(feature = "programs", feature = "clusters"))]
pub(crate) use saved::{Programs, Repeatability};
#[cfg(feature = "clusters")]
pub(crate) use tally::SavedCase;
pub(crate) use tally::Tally;
