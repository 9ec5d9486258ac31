//! Arguments of `campaign` and `matrix`.

use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::PathBuf;

use anachron::scenarios::Change;
use anachron::studies::{Generator, MATRIX_SEEDS};
use clap::Args;

use super::Budget;
use super::search::{SearchArgs, SeedArgs};
use super::sweep::PlotArgs;
use super::values::{
    VariedParameter, named_value_parser, parse_change, parse_seed_count, parse_threads, parse_vary,
};

pub(super) const CAMPAIGN_HELP: &str = "\
Examples:
  anachron campaign raft
  anachron campaign raft-lease chain --time 10min
  anachron campaign raft --nodes 5 --loss 0.05
  anachron campaign --seeds 10_000 --report campaign.html

Exit codes: 0 all guarantees held, 1 a run failed, 2 invalid input,
3 undecided, 5 no seeds, or a mode with no successful operations";

/// Arguments of `campaign`.
#[derive(Args, Debug)]
pub(crate) struct CampaignArgs {
    /// Modes to test (see `anachron list --modes`) [default: all]
    ///
    /// A scenario or strategies may take their place.
    #[arg(value_name = "MODE")]
    pub mode: Vec<OsString>,
    /// The flags that are held fixed.
    #[command(flatten)]
    pub flags: super::FlagArgs,
    /// Hold a field fixed, e.g. strategy.options.pre_vote=false
    ///
    /// `--set allow_idle.NAME=REASON` accepts the warning of that name.
    #[arg(long, value_name = "PATH=VALUE", value_parser = parse_change)]
    pub set: Vec<Change>,
    /// Vary a field, e.g. loss=0,5%
    #[arg(long, value_name = "PATH=VALUES", value_parser = parse_vary)]
    pub vary: Vec<VariedParameter>,
    /// Variant of the scenario to test [default: all]
    #[arg(long, value_name = "NAME")]
    pub variant: Vec<String>,
    /// A node program.
    #[command(flatten)]
    pub program: super::ProgramArgs,
    /// Test all modes, also with --bin or another --generator
    ///
    /// The other generators skip the modes whose guarantee cannot be checked from a history, such as eventual consistency.
    #[arg(long, conflicts_with = "mode")]
    pub all: bool,
    /// Inject a known bug, to see whether the campaign finds it
    ///
    /// Unless modes are given, every mode whose strategy has the bug is tested. `anachron list --strategies <NAME>` lists a
    /// strategy's bugs.
    #[arg(long = "inject-bug", aliases = ["weaken", "weakening"], value_name = "BUG")]
    pub bug: Option<String>,
    /// The seeds.
    #[command(flatten)]
    pub seeds: SeedArgs,
    /// The options of a search.
    #[command(flatten)]
    pub search: SearchArgs,
    /// Directory for the shrunk scenarios [default with --time: failures]
    ///
    /// Failing runs are grouped by panic location, violated invariant, or kind of anomaly or other failure. One run from each
    /// group is reduced to a small scenario.
    #[arg(long, value_name = "DIR")]
    pub cases: Option<PathBuf>,
    /// Algorithm for generating random faults [default: chaos]
    ///
    /// `chaos` is the strongest, and includes runs like those of all the others. `swarm` picks a small random subset of the fault types for each seed, and mixes short and long runs. `classic` injects
    /// most fault types in every run, at fixed rates. `full` adds to `swarm` every operation that the strategy supports,
    /// several keys, process kills followed by a power loss, and disk loss where the strategy tolerates it.
    #[arg(long, value_name = "NAME", value_parser = named_value_parser(Generator::NAMED), conflicts_with = "chaos")]
    pub generator: Option<Generator>,
    /// Whether the seed draws the scenario.
    #[command(flatten)]
    pub chaos: super::ChaosArg,
    /// Write a report: an .html file in which each cell opens its run, or else Markdown
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Write the results as JUnit XML, with replay commands
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Also list the states and operations that the runs reached
    #[arg(short, long)]
    pub verbose: bool,
    /// The options with which an artefact runs the command.
    #[command(flatten)]
    pub tables: super::sweep::TableArgs,
    /// Exit with code 5 if a pass has a warning, such as an operation that never succeeded
    #[arg(long)]
    pub strict: bool,
    /// Plot the share of the runs that break a guarantee, as .svg, .pdf or .png
    #[arg(long, value_name = "FILE", help_heading = "Plot")]
    pub plot: Option<PathBuf>,
    /// Plot options.
    #[command(flatten)]
    pub style: PlotArgs,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

pub(super) const MATRIX_HELP: &str = "\
Examples:
  anachron matrix
  anachron matrix abd chain --seeds 0..1000
  anachron matrix --report reports

Exit codes: 0 all claimed guarantees held, 1 violation, 2 invalid input,
3 undecided";

const COLUMNS: &str = "\
Columns:
  lin   linearizability
  seq   sequential consistency
  CM    causal memory
  CCv   causal convergence
  RYW   read-your-writes
  MR    monotonic reads
  MW    monotonic writes
  WFR   writes follow reads
  conv  replicas converge after all faults have ended
  r<    reads succeed on any 2 of 5 nodes that are partitioned from the other 3
  w<    writes succeed on any 2 of 5 nodes that are partitioned from the other 3
  f     number of permanent node crashes that a 5-node cluster tolerates";

pub(super) fn matrix_long_help() -> String {
    format!("{COLUMNS}\n\n{MATRIX_HELP}")
}

/// Arguments of `matrix`.
#[derive(Args, Debug)]
pub(crate) struct MatrixArgs {
    /// Modes to test (see `anachron list --modes`) [default: all]
    #[arg(value_name = "MODE")]
    pub mode: Vec<OsString>,
    /// Refused, with the reason
    #[arg(long, hide = true, alias = "arg")]
    pub bin: Vec<OsString>,
    /// Seeds to run with random faults: 0..N, or just the count N
    #[arg(long, visible_alias = "seed-count", value_name = "RANGE", default_value_t = MATRIX_SEEDS, value_parser = parse_seed_count)]
    pub seeds: u64,
    /// Write strategy-matrix.svg and catalogue.md to this directory
    ///
    /// catalogue.md gives the command for each run in the matrix, and the result of every built-in scenario.
    #[arg(long, value_name = "DIR", conflicts_with = "mode")]
    pub report: Option<PathBuf>,
    /// Number of threads [default: one per core]
    #[arg(long, value_name = "N", value_parser = parse_threads, help_heading = "Limits")]
    pub threads: Option<NonZeroUsize>,
}
