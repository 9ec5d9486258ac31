//! Arguments of `run`.

use std::ffi::OsString;
use std::ops::RangeInclusive;
use std::path::PathBuf;

use anachron::VirtualTime;
use anachron::runs::{CustomMetric, Fingerprint};
use anachron::scenarios::{Change, parse_duration};
use clap::Args;

use super::values::{Expected, parse_change, parse_expected, parse_integer};
use super::{Budget, ProgramArgs};

pub(super) const HELP: &str = "\
Examples:
  anachron run lost-acked-write-on-failover
  anachron run lost-acked-write-on-failover --variant raft
  anachron run --strategy raft --nodes 5 --loss 0.05 --faults partition,crash
  anachron run my-scenario.json --seed 42 --report run.html
  anachron run lamport-1-5-1 --expect not-linearizable:stale-read
  anachron run lost-acked-write-on-failover --bin ./node

Exit codes: 0 linearizable, 1 violation or false statement in a script,
2 invalid input, 3 undecided or step limit reached, 4 replay differs,
5 no successful operations, 6 invariant, liveness or convergence failure";

/// Arguments of `run`.
#[allow(clippy::struct_excessive_bools)] // each is a separate command-line flag
#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    /// Built-in scenario (see `anachron list`), scenario file, script of steps or sweep file; optional with --strategy or --bin
    #[arg(value_name = "SCENARIO", required_unless_present_any = ["strategy", "bin"])]
    pub scenario: Option<OsString>,
    /// The flags that build or modify the scenario.
    #[command(flatten)]
    pub flags: super::FlagArgs,
    /// Whether the seed draws the scenario.
    #[command(flatten)]
    pub chaos: super::ChaosArg,
    /// Variant to run [default: the first]
    ///
    /// In a built-in scenario, the first variant is the one that demonstrates the failure. `anachron explain <SCENARIO>` lists
    /// all variants. For a sweep file, name a variant or the label of a row, such as 'raft loss=5%'.
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// Random seed [default: the variant's seed]
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_integer)]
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
    /// Also show the setup, messages, logs, events, statistics and paths for --set
    #[arg(short, long)]
    pub verbose: bool,
    /// List the messages of an interval, e.g. 10ms..50ms, and the logs at its end
    #[arg(long, value_name = "FROM..TO", value_parser = parse_interval)]
    pub between: Option<RangeInclusive<VirtualTime>>,
    /// Draw the entire timeline, not just the relevant part
    #[arg(long = "full", alias = "whole")]
    pub full: bool,
    /// Print a step-by-step walkthrough instead of the timeline
    #[arg(long, conflicts_with = "full")]
    pub steps: bool,

    /// Also check weaker consistency levels
    ///
    /// Reports whether each consistency level holds, and shows the evidence.
    #[arg(long, help_heading = "Checks")]
    pub levels: bool,
    /// Exit with 0 only if the run has this verdict
    ///
    /// The verdict is `linearizable`, `not-linearizable` or `undecided`. To require a specific anomaly, append its name, as in
    /// `not-linearizable:stale-read`.
    #[arg(long, value_name = "VERDICT[:KIND]", value_parser = parse_expected, help_heading = "Checks")]
    pub expect: Option<Expected>,
    /// Exit with code 5 if a fault, command, option or operation was not exercised
    ///
    /// Without this option, that is a warning. A scenario can accept it in its `allow_idle` field.
    #[arg(long, help_heading = "Checks")]
    pub strict: bool,
    /// Generate a certificate for the verdict and verify it independently of the checker
    #[arg(long, help_heading = "Checks")]
    pub verify: bool,

    /// Report metrics, e.g. stale-reads,latency.read.ok.p99 or `all`
    ///
    /// `anachron list --metrics` lists the metrics.
    #[arg(
        long = "metric",
        aliases = ["measure", "metrics", "measures"],
        value_name = "NAMES",
        value_delimiter = ',',
        help_heading = "Metrics"
    )]
    pub metrics: Vec<String>,
    /// Define a custom metric, e.g. 'slow = took > 50ms where f = read'
    ///
    /// May be repeated. See docs/metrics.md for the syntax.
    #[arg(long, value_name = "NAME=EXPR", value_parser = CustomMetric::parse, help_heading = "Metrics")]
    pub define: Vec<CustomMetric>,

    /// Write an HTML report, or an .svg, .pdf or .png timeline
    ///
    /// The report shows this run and its explanation, alongside the scenario's other variants.
    #[arg(long, value_name = "FILE", help_heading = "Files")]
    pub report: Option<PathBuf>,
    /// Write a 16:9 SVG slide for each step of a script
    #[arg(long, value_name = "DIR", help_heading = "Files")]
    pub slides: Option<PathBuf>,
    /// Do not embed the simulator in the HTML report
    ///
    /// This reduces the report to about a twentieth of its size, but you cannot edit the scenario in the report.
    #[arg(long, requires = "report", help_heading = "Files")]
    pub small: bool,
    /// Write the history as JSON Lines, for `anachron check`
    #[arg(long, value_name = "FILE", help_heading = "Files")]
    pub history: Option<PathBuf>,
    /// Write every simulation event as JSON Lines
    ///
    /// Each line has the fields `at_ns`, `step` and `what`.
    #[arg(long, value_name = "FILE", help_heading = "Files")]
    pub trace: Option<PathBuf>,

    /// Exit with code 4 unless the run has this fingerprint
    ///
    /// A fingerprint is a hash of all events in a run. The replay command printed after each run includes it.
    #[arg(long, value_name = "FINGERPRINT", help_heading = "Replay")]
    pub expect_run: Option<Fingerprint>,
    /// Version of the simulation engine that produced the run being replayed
    ///
    /// The replay command printed after each run includes this option. If you pass `--expect-run` without `--engine`, version 1
    /// is assumed.
    #[arg(long, value_name = "VERSION", help_heading = "Replay")]
    pub engine: Option<u32>,
    /// Repeat the run to check determinism, and exit with code 4 if the runs differ
    #[arg(long, help_heading = "Replay")]
    pub self_check: bool,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

fn parse_interval(text: &str) -> Result<RangeInclusive<VirtualTime>, String> {
    let (from, to) = text.split_once("..").ok_or("expected two times, as in `10ms..50ms`")?;
    let interval = VirtualTime(parse_duration(from)?.0)..=VirtualTime(parse_duration(to)?.0);
    if interval.is_empty() { Err("the interval ends before it starts".to_owned()) } else { Ok(interval) }
}

/// The options that modify a scenario, shared by `run`, `sweep`, `explore`, `shrink` and `new`.
#[derive(Args, Debug)]
pub(crate) struct OverrideArgs {
    /// Override a scenario field, e.g. cluster.network.latency=5ms
    ///
    /// May be repeated, in any order. `anachron run <SCENARIO> -v` lists a scenario's times and options with their paths.
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = parse_change)]
    pub set: Vec<Change>,
    /// Inject a known bug into the replication strategy
    ///
    /// May be repeated. `anachron list --strategies <NAME>` lists a strategy's bugs.
    #[arg(long = "inject-bug", aliases = ["weaken", "weakening"], value_name = "BUG")]
    pub bugs: Vec<String>,
}
