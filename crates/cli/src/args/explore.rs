//! What `explore` can be asked.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use anachron_scenario::Change;
use clap::{Args, ValueEnum};

use super::values::{parse_change, parse_size, parse_time};

pub(super) const EXAMPLES: &str = "\
Examples:
  anachron explore new-old-inversion-strict-quorum
  anachron explore my-scenario.json --variant raft --timeouts 2 --crashes 1
  anachron explore my-scenario.json --inject-bug abd-async-write-back --out found.json
  anachron run found.json";

/// `explore`
#[derive(Args, Debug)]
pub(crate) struct ExploreArgs {
    /// A story of the catalogue (see `anachron list`), or a scenario file. Its times and faults don't count
    #[arg(value_name = "SCENARIO")]
    pub story: OsString,
    /// Under which strategy [default: the story's first]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// So many timers may go off, on all nodes together [default: none, or one if no client is answered without]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(..=100))]
    pub timeouts: Option<u8>,
    /// So many crashes may come; a node that is down may start again at any time
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u8).range(..=100))]
    pub crashes: u8,
    /// How the nodes' clocks run [default: shared where the strategy has leases, else own]
    #[arg(long, value_enum, value_name = "HOW")]
    pub clocks: Option<Clocks>,
    /// Let messages on one link arrive in the order in which they were sent
    #[arg(long)]
    pub in_order: bool,
    /// End only where clients see something wrong, whatever invariant is broken before
    #[arg(long)]
    pub only_clients: bool,
    /// Change a field of the story first: `cluster.nodes=5`; may be given more than once
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = parse_change)]
    pub set: Vec<Change>,
    /// Give the strategy a known bug (see `anachron list --strategies`); may be given more than once
    #[arg(long = "inject-bug", aliases = ["weaken", "weakening"], value_name = "NAME")]
    pub weaken: Vec<String>,
    /// Write the shortest way to something wrong into this file, as a story [default: STORY-found.json]
    #[arg(long, value_name = "FILE")]
    pub out: Option<PathBuf>,
    /// How long the search may take; then it says how deep it got
    #[arg(long = "budget", value_name = "TIME", default_value = "60s", value_parser = parse_time, help_heading = "Budget")]
    pub time: Duration,
    /// How much memory the search may take [default: half of what is free]
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = "Budget")]
    pub memory: Option<usize>,
}

/// How the nodes' clocks run.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Clocks {
    /// Each as fast as it likes: any node's next timer can go off at any moment.
    Own,
    /// All alike: timers go off in the order in which they are due. Leases need it.
    Shared,
}
