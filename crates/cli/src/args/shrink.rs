//! Arguments of `shrink`, `mutants`, `artefact` and `reproduce`.

use std::ffi::OsString;
use std::path::PathBuf;

use anachron::runs::Fingerprint;
use anachron::studies::Generator;
use clap::Args;

use super::run::OverrideArgs;
use super::values::{named_value_parser, parse_count, parse_integer, parse_seed_count};
use super::{Budget, ProgramArgs};

pub(super) const SHRINK_HELP: &str = "\
Examples:
  anachron shrink campaign-raft-log+raft-no-uptodate-check --seed 0
  anachron shrink my-scenario.json --variant async --seed 42 --out small.json
  anachron shrink my-scenario.json --variant async --seed 42 --out bug.steps
  anachron run bug.steps

Exit codes: 0 success, 2 invalid input, 3 undecided or no script found,
4 replay differs, 5 the run does not fail";

/// Arguments of `shrink`.
#[derive(Args, Debug)]
pub(crate) struct ShrinkArgs {
    /// Built-in scenario (see `anachron list`), scenario file or sweep file; optional with --strategy or --bin
    #[arg(value_name = "SCENARIO", required_unless_present_any = ["strategy", "bin"])]
    pub scenario: Option<OsString>,
    /// The flags that build or modify the scenario.
    #[command(flatten)]
    pub flags: super::FlagArgs,
    /// Whether the seed draws the scenario.
    #[command(flatten)]
    pub chaos: super::ChaosArg,
    /// Scenario variant of the failing run [default: the first]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// Seed of the failing run [default: the variant's seed]
    #[arg(long, value_name = "N", value_parser = parse_integer)]
    pub seed: Option<u64>,
    /// Changes to the scenario.
    #[command(flatten)]
    pub overrides: OverrideArgs,
    /// A node program that replaces the strategy.
    #[command(flatten)]
    pub program: ProgramArgs,
    /// Arguments for the `--bin` program
    ///
    /// If any argument starts with a dash, or if there is no scenario, put `--` before the arguments.
    #[arg(value_name = "ARGS")]
    pub(super) arguments: Vec<OsString>,
    /// Write a scenario (.json) or a script (.steps) [default: standard output]
    #[arg(short, long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// Accept a smaller run in which the anomaly has another cause
    #[arg(long)]
    pub any_cause: bool,
    /// Exit with code 4 unless the failing run has this fingerprint
    ///
    /// To shrink the run of a replay command, replace its `run` with `shrink`.
    #[arg(long, value_name = "FINGERPRINT", help_heading = "Replay")]
    pub expect_run: Option<Fingerprint>,
    /// Version of the simulation engine that produced the failing run
    #[arg(long, value_name = "VERSION", help_heading = "Replay")]
    pub engine: Option<u32>,
    /// Maximum number of runs [default: 30000, or 1000 with `--bin`]
    ///
    /// If the limit is reached, the result is the smallest scenario found so far.
    #[arg(long = "max-runs", alias = "most-runs", value_name = "N", value_parser = parse_count, help_heading = "Limits")]
    pub max_runs: Option<u64>,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

pub(super) const MUTANTS_HELP: &str = "\
Examples:
  anachron mutants raft-no-uptodate-check
  anachron mutants abd --seeds 0..1000 --cases reduced

Exit codes: 0 finished (even if some bugs were not found), 2 invalid input";

/// Arguments of `mutants`.
#[derive(Args, Debug)]
pub(crate) struct MutantsArgs {
    /// Bugs to inject; a strategy name selects all of its bugs [default: all]
    ///
    /// `anachron list --strategies <NAME>` lists a strategy's bugs.
    #[arg(value_name = "BUG")]
    pub bugs: Vec<String>,
    /// Seeds to run for each mode (strategy configuration): 0..N, or just the count N
    #[arg(long, visible_alias = "seed-count", value_name = "RANGE", default_value_t = 200, value_parser = parse_seed_count)]
    pub seeds: u64,
    /// Algorithm for generating random faults (see `anachron help campaign`)
    #[arg(long, value_name = "NAME", default_value = "chaos", value_parser = named_value_parser(Generator::NAMED))]
    pub generator: Generator,
    /// Write a reduced scenario for each detected bug to this directory
    #[arg(long, value_name = "DIR")]
    pub cases: Option<PathBuf>,
    /// Write the results as a Markdown report
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Maximum number of seeds to try if a bug is not found within `--seeds`
    #[arg(
        long = "max-seeds",
        alias = "most-seeds",
        value_name = "N",
        default_value_t = 2_000,
        value_parser = parse_count,
        help_heading = "Limits"
    )]
    pub max_seeds: u64,
    /// Maximum number of runs to spend on shrinking each failure
    #[arg(
        long = "max-runs",
        alias = "most-runs",
        value_name = "N",
        default_value_t = 20_000,
        value_parser = parse_count,
        help_heading = "Limits"
    )]
    pub max_runs: u64,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

pub(super) const ARTEFACT_HELP: &str = "\
Examples:
  anachron artefact my-artefact figures.txt

Command file:
  # Figure 1: stale reads by network latency
  anachron sweep my-scenario.json --vary cluster.network.latency=1ms,5ms --plot lag.pdf";

/// Arguments of `artefact`.
#[derive(Args, Debug)]
pub(crate) struct ArtefactArgs {
    /// Directory to create
    #[arg(value_name = "DIR")]
    pub dir: PathBuf,
    /// File with one command per line; a `#` line gives the title of the next command
    #[arg(value_name = "FILE")]
    pub command_file: PathBuf,
    /// Grant this licence on the data, as an SPDX identifier such as CC-BY-4.0
    #[arg(long = "license", alias = "licence", value_name = "ID")]
    pub license: Option<String>,
    /// Omit the Anachron binary and the Containerfile
    ///
    /// Rerunning the artefact then requires an installation of Anachron. A binary that was built from source is always
    /// omitted, because it has the paths of the builder's home directory.
    #[arg(long = "without-binary", alias = "without-program")]
    pub without_binary: bool,
}

pub(super) const REPRODUCE_HELP: &str = "\
Examples:
  anachron reproduce
  anachron reproduce election
  anachron reproduce my-artefact
  anachron reproduce --figures my-figures.json

Exit codes: 0 reproduced, 1 a result differs from the published value,
2 invalid input, 3 a result needs more seeds, 4 an artefact's output differs,
5 no match";

/// Arguments of `reproduce`.
#[derive(Args, Debug)]
pub(crate) struct ReproduceArgs {
    /// Artefact directory (optional), followed by filters that select experiments by name [default: all]
    #[arg(value_name = "DIR|FILTER")]
    pub filter: Vec<String>,
    /// Read the published values from this file
    ///
    /// The file must have the same format as scenarios/published/figures.json in Anachron's repository.
    #[arg(long, value_name = "FILE")]
    pub figures: Option<PathBuf>,
    /// Seeds to run: 0..N, or just the count N [default: depends on the experiment]
    #[arg(long, visible_alias = "seed-count", value_name = "RANGE", value_parser = parse_seed_count)]
    pub seeds: Option<u64>,
    /// Write the results as a Markdown report
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Draw the experiments that have a curve, as SVG files in this existing directory
    #[arg(long, value_name = "DIR")]
    pub plots: Option<PathBuf>,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}
