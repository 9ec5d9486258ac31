//! Arguments of `explore`.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

use super::run::OverrideArgs;
use super::values::{parse_size, parse_time};

pub(super) const HELP: &str = "\
Examples:
  anachron explore new-old-inversion-strict-quorum
  anachron explore lecture-7-failover --strategy raft
  anachron explore my-scenario.json --variant raft --timeouts 2 --crashes 1
  anachron explore my-scenario.json --inject-bug abd-async-write-back --out found.json
  anachron run found.json

Exit codes: 0 no violation within the bounds, 1 not linearizable, 2 invalid
input, 3 search incomplete, 5 an operation never completes, 6 invariant violated";

/// Arguments of `explore`.
#[derive(Args, Debug)]
pub(crate) struct ExploreArgs {
    /// Built-in scenario (see `anachron list`), scenario file or script
    #[arg(value_name = "SCENARIO")]
    pub scenario: OsString,
    /// Scenario variant to explore [default: the first]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// Strategy or mode that replaces that of the scenario
    #[arg(long, value_name = "NAME", conflicts_with = "variant")]
    pub strategy: Option<String>,
    /// Changes to the scenario.
    #[command(flatten)]
    pub overrides: OverrideArgs,
    /// Refused, with the reason
    #[arg(long, hide = true, alias = "arg")]
    pub bin: Vec<OsString>,
    /// Ignore invariant violations and report only client-visible anomalies
    #[arg(long)]
    pub only_clients: bool,
    /// Write the counterexample as a scenario (.json) or a script (.steps)
    ///
    /// The default is SCENARIO-found.json or, for a script, SCENARIO-found.steps.
    #[arg(short, long, value_name = "FILE")]
    pub out: Option<PathBuf>,

    /// Maximum number of timeouts, across all nodes
    ///
    /// The default is 0. If a timeout must fire before some operation can complete, the default is 1.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(..=100), help_heading = "Bounds")]
    pub timeouts: Option<u8>,
    /// Maximum number of crashes
    ///
    /// A crashed node may restart at any time.
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u8).range(..=100), help_heading = "Bounds")]
    pub crashes: u8,
    /// Clock model: independent or shared [default: depends on the strategy]
    ///
    /// With `independent` clocks, any node's next timer may fire at any time. With `shared` clocks, all nodes' timers fire in
    /// order of their deadlines. Leases depend on this ordering, so the default is `shared` if the strategy uses leases, and
    /// `independent` otherwise.
    #[arg(long, value_enum, value_name = "MODEL", hide_possible_values = true, help_heading = "Bounds")]
    pub clocks: Option<Clocks>,
    /// Start from a cluster that has elected a leader
    ///
    /// The timeouts of that election do not count towards `--timeouts`. Other ways in which it could go are not explored.
    #[arg(long, help_heading = "Bounds")]
    pub elected: bool,
    /// Deliver the messages on each link in FIFO order, without loss
    #[arg(long, help_heading = "Bounds")]
    pub in_order: bool,

    /// Time limit for the search
    ///
    /// If the time runs out, the command reports the depth that the search reached.
    #[arg(long = "budget", value_name = "TIME", default_value = "60s", value_parser = parse_time, help_heading = "Limits")]
    pub time: Duration,
    /// Memory limit for the search [default: half of free RAM]
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = "Limits")]
    pub memory: Option<usize>,
}

/// The values of `--clocks`.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Clocks {
    /// Any node's next timer may fire at any time.
    #[value(alias = "own")]
    Independent,
    /// Timers fire in order of their deadlines.
    Shared,
}
