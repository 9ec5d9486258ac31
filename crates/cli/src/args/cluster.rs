//! Arguments of `cluster`.

use std::path::PathBuf;
use std::time::Duration;

use anachron::check::{Guarantee, Naming};
use clap::Args;

use super::Budget;
use super::search::{ReplayArgs, SEARCH_IDS, SearchArgs};
use super::values::{Seeds, parse_guarantee, parse_integer, parse_seeds, parse_time};

pub(super) const HELP: &str = "\
Examples:
  anachron cluster etcd.toml --seeds 200
  anachron cluster etcd.toml --guided --time 10m
  anachron cluster etcd.toml --seed 17 --report run.html
  anachron cluster etcd.toml --seed 17 --shrink smallest.toml
  anachron cluster etcd.toml --seed 17 --until 8s --data disks
  anachron cluster etcd.toml --seed 17 --attach etcd2@8s

Exit codes: 0 passed, 1 violation, 2 invalid input or setup error, 3 undecided,
4 the seed does not replay or the run is not that of `--expect-run`, 5 no
successful operations, no fault reached or a warning with --strict, 6 a server
exited or the cluster did not recover";

/// Arguments of `cluster`.
#[derive(Args, Debug)]
pub(crate) struct ClusterArgs {
    /// Cluster file, which specifies the commands that start the servers and clients
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Override a variable in the file's `env` table
    ///
    /// May be repeated.
    #[arg(long = "env", value_name = "NAME=VALUE", value_parser = parse_variable)]
    pub variables: Vec<(String, String)>,
    /// Guarantee to require, such as `causal` or `serializable` [default: the file's `expect`]
    #[arg(long, visible_alias = "consistency-models", value_name = "GUARANTEE", value_parser = parse_guarantee)]
    pub expect: Option<Guarantee>,
    /// Map the fields of the client's history, as for `check`
    #[arg(long, value_name = "NAMES")]
    pub names: Vec<Naming>,
    /// Random seed [default: the file's seed, or 0 if it has none]
    #[arg(long, value_name = "N", value_parser = parse_integer, conflicts_with_all = SEARCH_IDS)]
    pub seed: Option<u64>,
    /// Number of seeds, or a range A..B
    ///
    /// `--seed-count` is also accepted.
    #[arg(long, alias = "seed-count", value_name = "N|RANGE", value_parser = parse_seeds, help_heading = "Search")]
    pub seeds: Option<Seeds>,
    /// Search from the rare states that earlier runs have reached
    ///
    /// Some runs repeat an earlier one up to a rare assertion, log line, file access or leader change, and continue with new
    /// faults. This finds bugs that need several events in order. A failure is saved as a cluster file.
    #[arg(long, conflicts_with_all = ["seed", "expect_run", "attach", "until", "data"], help_heading = "Search")]
    pub guided: bool,
    /// Directory for the cluster files that --guided and --keep-going save [default: cluster-runs]
    #[arg(long, value_name = "DIR", conflicts_with = "seed", help_heading = "Search")]
    pub save: Option<PathBuf>,
    /// Exit with code 5 if a pass has a warning, such as a listed fault that never occurred
    #[arg(long)]
    pub strict: bool,
    /// The option that confirms a replay.
    #[command(flatten)]
    pub replay: ReplayArgs,

    /// Write an HTML report, or an .svg, .pdf or .png timeline
    #[arg(long, value_name = "FILE", help_heading = "Inspect a run")]
    pub report: Option<PathBuf>,
    /// Write the history of client operations
    #[arg(long, value_name = "FILE", help_heading = "Inspect a run")]
    pub history: Option<PathBuf>,
    /// Write all host logs and fault events, ordered by virtual time
    #[arg(long, value_name = "FILE", help_heading = "Inspect a run")]
    pub log: Option<PathBuf>,
    /// Write each host's log to DIR/HOST.log
    #[arg(long, value_name = "DIR", help_heading = "Inspect a run")]
    pub logs: Option<PathBuf>,
    /// Write the system calls of all hosts, ordered by virtual time
    #[arg(long, value_name = "FILE", help_heading = "Inspect a run")]
    pub strace: Option<PathBuf>,
    /// Write the packets between hosts in the pcap format, for Wireshark
    #[arg(long, value_name = "FILE", help_heading = "Inspect a run")]
    pub pcap: Option<PathBuf>,
    /// Attach a debugger to a host's server at a time, such as etcd2@8s
    ///
    /// The debugger sees a separate replay that ends at that time, so it cannot change the run that is reported.
    #[arg(long, value_name = "HOST@TIME", value_parser = parse_attachment, conflicts_with_all = SEARCH_IDS, help_heading = "Inspect a run")]
    pub attach: Option<(String, Duration)>,
    /// Shell command for --attach, with the process ID in $PID [default: gdb]
    #[arg(long, value_name = "COMMAND", requires = "attach", help_heading = "Inspect a run")]
    pub debugger: Option<String>,
    /// Minimize the faults of a failing run, and write a cluster file that replays it
    #[arg(long, value_name = "FILE", help_heading = "Inspect a run")]
    pub shrink: Option<PathBuf>,
    /// Stop at this time, measured from the first operation, and save the hosts' disks
    #[arg(long, value_name = "TIME", value_parser = parse_time, conflicts_with_all = SEARCH_IDS, conflicts_with = "shrink", help_heading = "Inspect a run")]
    pub until: Option<Duration>,
    /// Save the hosts' disks to this directory [default with --until: cluster-data]
    #[arg(long, value_name = "DIR", conflicts_with_all = SEARCH_IDS, help_heading = "Inspect a run")]
    pub data: Option<PathBuf>,

    /// The options of a search.
    #[command(flatten)]
    pub search: SearchArgs,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
}

fn parse_attachment(text: &str) -> Result<(String, Duration), String> {
    let (host, time) = text.split_once('@').ok_or("expected HOST@TIME, such as etcd2@8s")?;
    Ok((host.to_owned(), parse_time(time)?))
}

fn parse_variable(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}
