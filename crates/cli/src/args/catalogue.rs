//! Arguments of `list`, `explain`, `catalogue` and `new`.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Args, ValueEnum};

use super::Budget;
use super::values::parse_integer;

pub(super) const LIST_HELP: &str = "\
Examples:
  anachron list
  anachron list course
  anachron list --strategies
  anachron list --strategies raft
  anachron list --anomalies";

/// Arguments of `list`.
#[allow(clippy::struct_excessive_bools)] // each is a separate command-line flag
#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Search terms for scenarios, or strategy names with `--strategies`
    ///
    /// A scenario matches if its name, title or topic contains every word. `course` selects the scenarios used in Anachron's
    /// course (docs/course).
    #[arg(value_name = "FILTER", conflicts_with_all = ["modes", "anomalies", "metrics", "regions"])]
    pub names: Vec<String>,
    /// List replication strategies
    ///
    /// Add a strategy's name to see its modes (named configurations), guarantees, costs, options and injectable bugs.
    #[arg(long, conflicts_with = "anomalies")]
    pub strategies: bool,
    /// List modes (named configurations of strategies) and their guarantees
    #[arg(long, conflicts_with_all = ["anomalies", "strategies", "metrics", "regions", "clocks"])]
    pub modes: bool,
    /// List the faults that scenarios and `--faults` accept
    #[arg(long, conflicts_with_all = ["names", "strategies", "modes", "anomalies", "metrics", "regions", "clocks"])]
    pub faults: bool,
    /// List the anomalies that the checker reports
    #[arg(long)]
    pub anomalies: bool,
    /// List the metrics that `run --metric` and `sweep --metric` accept
    #[arg(long = "metrics", alias = "measures", conflicts_with_all = ["anomalies", "strategies"])]
    pub metrics: bool,
    /// List cloud regions with published round-trip times
    ///
    /// To use these times in a scenario, select one of the listed tables with the `round_trips` field.
    #[arg(long, conflicts_with_all = ["anomalies", "strategies", "metrics"])]
    pub regions: bool,
    /// Compare the sizes of timestamps and version vectors as a cluster grows
    #[arg(long, conflicts_with_all = ["anomalies", "strategies", "names"])]
    pub clocks: bool,
}

pub(super) const EXPLAIN_HELP: &str = "\
Examples:
  anachron explain quorum
  anachron explain split brain
  anachron explain stale-read
  anachron explain lost-acked-write-on-failover";

/// Arguments of `explain`.
#[derive(Args, Debug)]
pub(crate) struct ExplainArgs {
    /// Glossary term, anomaly, invariant, scenario or scenario file [default: list the topics]
    #[arg(value_name = "TOPIC")]
    pub topic: Vec<OsString>,
    /// Describe a scenario in Markdown (an index of all built-in ones if none is given)
    #[arg(long)]
    pub markdown: bool,
}

pub(super) const CATALOGUE_HELP: &str = "\
Examples:
  anachron catalogue
  anachron catalogue lecture
  anachron catalogue anomalies/
  anachron catalogue anomalies/ --baseline anomalies/baseline.txt
  anachron catalogue my-scenario.json --output jsonl
  anachron catalogue --junit catalogue.xml
  anachron catalogue --max-seeds 10

Exit codes: 0 all as expected, 1 unexpected result or false claim,
2 invalid input, 3 undecided, 5 no match or a part without effect,
6 invariant, liveness or convergence failure";

/// Arguments of `catalogue`.
#[derive(Args, Debug)]
pub(crate) struct CatalogueArgs {
    /// Scenario files, directories, or filters for the built-in scenarios [default: all built-in scenarios]
    ///
    /// A directory stands for the scenario files in it and in its subdirectories. An argument that is not an existing path and
    /// does not end in a slash is a filter, which selects the built-in scenarios that `anachron list` shows for it, and
    /// each built-in variant whose full name, SCENARIO/VARIANT, contains it.
    #[arg(value_name = "PATH|FILTER")]
    pub filter: Vec<OsString>,
    /// A node program.
    #[command(flatten)]
    pub program: super::ProgramArgs,
    /// Do not shorten the tests of `claims`
    ///
    /// Claims are always tested. Without this option, --max-seeds also shortens their model checking, and those of the whole
    /// built-in catalogue get only a short test.
    #[arg(long)]
    pub claims: bool,
    /// Has no effect, because a part of a scenario that was not exercised is always a failure.
    #[arg(long = "strict", hide = true)]
    _strict: bool,
    /// Exit with code 1 if what is tested, or its result, differs from this file
    ///
    /// The file records what each scenario and variant does, expects and exercises. A scenario that is missing, new or changed
    /// is a difference. Layout, comments, descriptive fields, the spelling of a step and the names of files and variants
    /// are not. Only the entries under the named paths are compared.
    #[arg(long, value_name = "FILE")]
    pub baseline: Option<PathBuf>,
    /// Accept the differences from the baseline and write it, if the catalogue passes
    #[arg(long, requires = "baseline")]
    pub update_baseline: bool,
    /// Write the results as JUnit XML
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Write an HTML report in which each cell opens its run
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Maximum number of seeds to run for each variant
    ///
    /// A variant runs the seeds in its `expect.seeds`, or 100 if it is random and expects to pass. One that is expected to
    /// produce its result for only some of its seeds, or that bounds the metrics of its range, is exempt from this limit.
    #[arg(long = "max-seeds", alias = "most-seeds", value_name = "N", value_parser = parse_integer)]
    pub max_seeds: Option<u64>,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

pub(super) const NEW_HELP: &str = "\
Examples:
  anachron new my-scenario --schema
  anachron new my-experiment --strategy raft --nodes 5 --faults partition
  anachron new my-node --node go
  anachron new my-strategy --crate";

/// Arguments of `new`.
#[derive(Args, Debug)]
pub(crate) struct NewArgs {
    /// Name of the scenario, program or crate in kebab-case, or path of the file to create (`.steps` for a script)
    #[arg(value_name = "NAME")]
    pub name: OsString,
    /// Create a node program for `anachron test` instead of a scenario
    #[arg(long, value_enum, value_name = "LANGUAGE", conflicts_with_all = ["schema", "regions", "FlagArgs", "OverrideArgs"])]
    pub node: Option<Language>,
    /// Create a crate for a strategy in Rust, with a replica, a test and a command line
    #[arg(long = "crate", conflicts_with_all = ["node", "schema", "regions", "FlagArgs", "OverrideArgs"])]
    pub is_crate: bool,
    /// Clone of Anachron for the crate to depend on [default: the source of this executable]
    #[arg(long, value_name = "DIR", requires = "is_crate")]
    pub clone: Option<std::path::PathBuf>,
    /// Also write the JSON Schema, for validation and completion in editors
    #[arg(long)]
    pub schema: bool,
    /// Start from a scenario with nodes and clients in three regions
    #[arg(long)]
    pub regions: bool,
    /// The flags that build or modify the scenario.
    #[command(flatten)]
    pub flags: super::FlagArgs,
    /// Changes to the scenario.
    #[command(flatten)]
    pub overrides: super::run::OverrideArgs,
}

/// The languages that have a starter node program.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Language {
    Python,
    Go,
    Rust,
    Javascript,
}
