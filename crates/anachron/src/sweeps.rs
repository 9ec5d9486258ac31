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

pub use anachron_sweep::{
    Axis, ComparedMode, Comparison, Context, Criterion, Error, ImageFile, Limits, Merge, MergeProblem,
    Mismatch, Options, Parameter, PlotFiles, PlotSize, PlotStyle, Recorded, RecordedModes, Results,
    ResultsError, Row, RunIdentity, RunInRow, Shard, SmallCase, StopAt, Storage, Summary, Sweep, case_name,
    ensure_generator, first_example, grid, is_sweep_of, open_scenario_copy, report_grid, row_source,
    small_examples, text,
};
#[doc(hidden)] // the manual's list of fields is generated from it
pub use anachron_sweep_output::field_meanings;

/// Selects metrics, computes them for a single run, and formats their values.
pub mod metrics {
    pub use anachron_experiment::metrics::{CustomMetric, built_in_metrics, measures_only_cost};
    pub use anachron_sweep::measure::{select, sums_of_run};
    pub use anachron_sweep_output::metrics::{
        Estimate, Statistic, Unit, describe_max_wait, format, negative_value_failures, to_json,
    };
}
