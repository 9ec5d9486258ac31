//! Arguments of `test`, which include Maelstrom's options.

use std::ffi::OsString;
use std::path::PathBuf;

use anachron::Diagnostic;
use anachron::check::{Guarantee, Model};
use anachron::programs::{ConsistencyModel, Generator, Latency, Nemesis, Ratio, Topology, Workload};
use clap::error::ErrorKind;
use clap::{ArgAction, Args};

use super::Budget;
use super::search::{ReplayArgs, SEARCH_IDS, SearchArgs};
use super::values::{Seeds, named_value_parser, parse_integer, parse_seeds, parse_time, unknown_guarantee};

pub(super) const HELP: &str = "\
Examples:
  anachron test -w lin-kv --bin ./node --nodes 5 --time-limit 10 --rate 100 --nemesis partition
  anachron test -w broadcast --bin ./node --seeds 200
  anachron test -w lin-kv --bin ./node --seed 17 --report run.html
  anachron test -w echo --bin python3 -- node.py

Exit codes: 0 passed, 1 violation, 2 invalid input, 3 undecided,
4 the run is not that of `--expect-run`, 5 no successful operations,
6 node error, liveness failure or low availability";

/// The options that describe a generated test, which `--scenario` replaces.
const GENERATED_TEST_OPTIONS: [&str; 17] = [
    "node_count",
    "nodes",
    "node",
    "nodes_file",
    "concurrency",
    "time_limit",
    "rate",
    "operations",
    "latency",
    "latency_dist",
    "loss",
    "nemesis",
    "nemesis_interval",
    "generator",
    "key_count",
    "max_txn_length",
    "max_writes_per_key",
];

/// Arguments of `test`.
#[allow(clippy::struct_excessive_bools)] // each is a separate command-line flag
#[derive(Args, Debug)]
#[command(mut_arg("bin", |bin| bin.required(true)))]
pub(crate) struct TestArgs {
    /// A node program.
    #[command(flatten)]
    pub program: super::ProgramArgs,
    /// Arguments for the program
    ///
    /// If any argument starts with a dash, put `--` before the arguments.
    #[arg(value_name = "ARGS")]
    pub(super) arguments: Vec<OsString>,
    /// Workload to run and check
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv", value_parser = named_value_parser(Workload::ALL.map(|workload| (workload.name(), workload))))]
    pub workload: Workload,
    /// Number of nodes, or their names [default: n1,n2,n3,n4,n5]
    ///
    /// If you pass a number, the nodes are named n0, n1 and so on, as in Maelstrom. Maelstrom's `--node-count`, `--node` (`-n`)
    /// and `--nodes-file` options are also accepted.
    #[arg(long, value_name = "N|NAMES", value_delimiter = ',', value_parser = parse_node)]
    pub nodes: Vec<String>,
    /// Name of a node; may be repeated, as in Maelstrom
    #[arg(short, long, value_name = "NAME", hide = true)]
    pub node: Vec<String>,
    /// File with one node name per line, as in Maelstrom
    #[arg(long, value_name = "FILE", hide = true)]
    pub nodes_file: Option<PathBuf>,
    /// Number of nodes; overrides `--nodes`, as in Maelstrom
    #[arg(long, value_name = "N", value_parser = parse_node_count, hide = true)]
    pub node_count: Option<u16>,
    /// Take the nodes, clients and faults from a scenario
    ///
    /// Use this to rerun a scenario written by `--shrink`.
    #[arg(long = "scenario", alias = "story", value_name = "SCENARIO", conflicts_with_all = GENERATED_TEST_OPTIONS)]
    pub scenario: Option<OsString>,
    /// Random seed [default: the scenario's seed with `--scenario`, otherwise 0]
    #[arg(long, value_name = "N", value_parser = parse_integer, conflicts_with_all = SEARCH_IDS)]
    pub seed: Option<u64>,
    /// Exit with code 5 if a pass has a warning, such as a listed fault that never occurred
    #[arg(long)]
    pub strict: bool,
    /// The option that confirms a replay.
    #[command(flatten)]
    pub replay: ReplayArgs,
    /// Number of seeds, or a range A..B
    ///
    /// `--seed-count` and Maelstrom's `--test-count` are also accepted.
    #[arg(long, aliases = ["seed-count", "test-count"], value_name = "N|RANGE", value_parser = parse_seeds, help_heading = "Search")]
    pub seeds: Option<Seeds>,
    /// The options of a search.
    #[command(flatten)]
    pub search: SearchArgs,
    /// Run in real time instead of virtual time
    ///
    /// Use this if the program or platform does not support virtual time. A run in real time cannot be replayed.
    #[arg(long, conflicts_with_all = ["shrink", "lockstep"])]
    pub live: bool,

    /// Number of clients; add `n` for a number per node, as in `2n`
    #[arg(long, value_name = "N", default_value = "1n", value_parser = parse_concurrency, help_heading = "Workload")]
    pub concurrency: Concurrency,
    /// Duration of the workload, in virtual time
    ///
    /// A number of seconds, or a duration with a unit, such as `2min`.
    #[arg(long, value_name = "SECONDS", default_value = "60", value_parser = parse_seconds, help_heading = "Workload")]
    pub time_limit: f64,
    /// Operations per second, across all clients
    #[arg(long, value_name = "RATE", default_value = "5", value_parser = parse_rate, help_heading = "Workload")]
    pub rate: f64,
    /// Operations to generate, separated by commas [default: all]
    ///
    /// For example, `read,write` tests `lin-kv` without compare-and-set. The selected operations keep their relative
    /// frequencies. If the workload ends with final reads, they are performed regardless of this option.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', help_heading = "Workload")]
    pub operations: Vec<String>,
    /// Number of keys in use at a time [default: 2 for lin-kv, otherwise 10]
    #[arg(long, value_name = "N", value_parser = parse_small_count, help_heading = "Workload")]
    pub key_count: Option<u16>,
    /// Maximum number of reads and writes per transaction
    #[arg(long, value_name = "N", default_value = "4", value_parser = parse_small_count, help_heading = "Workload")]
    pub max_txn_length: u16,
    /// Maximum number of writes to each key
    ///
    /// When a key reaches this limit, the workload replaces it with a new key. This applies only to the `kafka` and transaction
    /// workloads.
    #[arg(long, value_name = "N", default_value = "16", value_parser = clap::value_parser!(u32).range(1..), help_heading = "Workload")]
    pub max_writes_per_key: u32,
    /// Consistency models that transactions must satisfy, separated by commas
    ///
    /// Accepts the names used by Jepsen's Elle checker and by `anachron check`.
    #[arg(long, visible_alias = "expect", value_name = "MODELS", default_value = "strict-serializable", action = ArgAction::Set, value_delimiter = ',', value_parser = parse_model, help_heading = "Workload")]
    pub consistency_models: Vec<ConsistencyModel>,
    /// Fraction of operations that must succeed: 0 to 1, or `total` for all
    #[arg(long, value_name = "FRACTION", value_parser = parse_availability, help_heading = "Workload")]
    pub availability: Option<f64>,
    /// Fail if a node uses a Maelstrom service, such as lin-kv
    #[arg(long, help_heading = "Workload")]
    pub no_services: bool,

    /// Mean message latency between nodes
    ///
    /// A number of milliseconds, or a duration with a unit, such as `1s`.
    #[arg(long, value_name = "MS", default_value = "0", value_parser = parse_milliseconds, help_heading = "Network and faults")]
    pub latency: f64,
    /// Latency distribution
    #[arg(long, value_name = "NAME", default_value = "constant", value_parser = named_value_parser(Latency::ALL), help_heading = "Network and faults")]
    pub latency_dist: Latency,
    /// Fraction of inter-node messages to drop, e.g. 1/100
    #[arg(long, value_name = "N/M", default_value = "0", help_heading = "Network and faults")]
    pub loss: Ratio,
    /// Faults to inject, separated by commas
    #[arg(long, value_name = "FAULTS", value_delimiter = ',', value_parser = named_value_parser(Nemesis::ALL), help_heading = "Network and faults")]
    pub nemesis: Vec<Nemesis>,
    /// Mean time between faults; implies `--generator classic` [default: 10]
    ///
    /// A number of seconds, or a duration with a unit. The interval is capped at a quarter of `--time-limit`.
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds, help_heading = "Network and faults")]
    pub nemesis_interval: Option<f64>,
    /// Algorithm for generating random faults [default: swarm]
    ///
    /// `swarm` randomizes fault rates and durations for each seed, and makes faults overlap. `classic` injects each fault type
    /// independently, at a fixed rate. If `partition` is the only fault in `--nemesis`, both generators alternate between
    /// partitioned and healthy periods, as Maelstrom does.
    #[arg(long, value_name = "NAME", value_parser = named_value_parser(Generator::PLAIN), help_heading = "Network and faults")]
    pub generator: Option<Generator>,
    /// Topology that the broadcast workload suggests to the nodes
    #[arg(long, value_name = "NAME", default_value = "grid", value_parser = named_value_parser(Topology::ALL), help_heading = "Network and faults")]
    pub topology: Topology,

    /// Directory for the results, history, HTML report and node logs
    ///
    /// Each test is saved in DIR/WORKLOAD/TIME, and DIR/latest links to the most recent test. With `--seeds`, only the run that
    /// is shown in the output is saved. Use `anachron serve` to browse the directory.
    #[arg(long, value_name = "DIR", default_value = "store", help_heading = "Debugging")]
    pub store: PathBuf,
    /// Do not save the run to the `--store` directory
    #[arg(long, overrides_with = "store", help_heading = "Debugging")]
    pub no_store: bool,
    /// Write an HTML report, or an .svg, .pdf or .png timeline
    #[arg(long, value_name = "FILE", help_heading = "Debugging")]
    pub report: Option<PathBuf>,
    /// Write the history as JSON Lines, for `anachron check`
    #[arg(long, value_name = "FILE", help_heading = "Debugging")]
    pub history: Option<PathBuf>,
    /// If the test fails, write a reduced scenario to this file
    ///
    /// Removes operations, faults and nodes as long as the test still fails in the same way.
    #[arg(long, value_name = "FILE", help_heading = "Debugging")]
    pub shrink: Option<PathBuf>,
    /// Write each node's standard error to DIR/NODE.log
    #[arg(long, value_name = "DIR", help_heading = "Debugging")]
    pub logs: Option<PathBuf>,
    /// Write the standard error of all nodes to one file, ordered by virtual time
    #[arg(long, value_name = "FILE", help_heading = "Debugging")]
    pub log: Option<PathBuf>,
    /// Start each line of a saved log with its virtual time
    #[arg(long, help_heading = "Debugging")]
    pub log_times: bool,
    /// Print each node's standard error, with virtual times
    #[arg(long, help_heading = "Debugging")]
    pub log_stderr: bool,
    /// Print each message when it is sent
    #[arg(long, help_heading = "Debugging")]
    pub log_net_send: bool,
    /// Print each message when it is received
    #[arg(long, help_heading = "Debugging")]
    pub log_net_recv: bool,
    /// Time, memory and thread limits.
    #[command(flatten)]
    pub budget: Budget,
    /// Options that are accepted and ignored.
    #[command(flatten)]
    pub ignored: IgnoredArgs,
}

/// The options that Maelstrom inherits from Jepsen and that have no effect here.
#[allow(clippy::struct_excessive_bools)] // each is a separate command-line flag
#[derive(Args, Debug)]
pub(crate) struct IgnoredArgs {
    #[arg(long, hide = true)]
    pub leave_db_running: bool,
    #[arg(long, hide = true)]
    pub logging_json: bool,
    #[arg(long, hide = true)]
    no_ssh: bool,
    #[arg(long, hide = true)]
    strict_host_key_checking: bool,
    #[arg(long, hide = true)]
    username: Option<OsString>,
    #[arg(long, hide = true)]
    password: Option<OsString>,
    #[arg(long, hide = true)]
    ssh_private_key: Option<OsString>,
}

impl TestArgs {
    /// Replaces a count in `--nodes` with that many names. Fails if the count is combined with other values.
    pub(super) fn expand_node_count(&mut self) -> Result<(), clap::Error> {
        let Some(count) = self.nodes.iter().find_map(|node| parse_node_count(node).ok()) else {
            return Ok(());
        };
        if self.nodes.len() > 1 {
            let message = "`--nodes` takes either a single count or a list of names\n\
                           hint: for example, use `--nodes 3` or `--nodes n1,n2,n3`\n";
            return Err(clap::Error::raw(ErrorKind::ValueValidation, message));
        }
        self.nodes = (0..count).map(|number| format!("n{number}")).collect();
        Ok(())
    }
}

/// The number of clients.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Concurrency {
    /// In total.
    Clients(u16),
    /// For each node.
    PerNode(u16),
}

fn parse_small_count(text: &str) -> Result<u16, String> {
    let number = text.parse().ok().filter(|number| (1..=1_000).contains(number));
    number.ok_or_else(|| "expected an integer from 1 to 1000".to_owned())
}

fn parse_node_count(text: &str) -> Result<u16, String> {
    let number = text.parse().ok().filter(|number| (1..=100).contains(number));
    number.ok_or_else(|| "expected an integer from 1 to 100".to_owned())
}

/// Accepts a node count or a node name. Names are validated later, by the `anachron` crate.
fn parse_node(text: &str) -> Result<String, String> {
    let text = text.trim();
    // A mistyped count, such as `3n`, must not become the name of a single node.
    let looks_like_count = text.starts_with(|first: char| first.is_ascii_digit() || first == '-');
    if !looks_like_count || parse_node_count(text).is_ok() {
        Ok(text.to_owned())
    } else {
        Err("expected a count from 1 to 100, or names such as `n1,n2,n3`".to_owned())
    }
}

fn parse_model(text: &str) -> Result<ConsistencyModel, Diagnostic> {
    let text = text.trim();
    let choices = Guarantee::standard().filter(|guarantee| guarantee.applies_to(Model::Transactions));
    ConsistencyModel::from_name(text).ok_or_else(|| match Guarantee::from_name(text) {
        Some(guarantee) => format!("`{guarantee}` does not apply to transactions").into(),
        None => unknown_guarantee(text, choices),
    })
}

/// Parses a decimal number, or a ratio such as `9/10`, which Maelstrom also accepts.
fn parse_number(text: &str) -> Option<f64> {
    let (numerator, denominator) = text.split_once('/').unwrap_or((text, "1"));
    Some(numerator.parse::<f64>().ok()? / denominator.parse::<f64>().ok()?)
}

fn parse_concurrency(text: &str) -> Result<Concurrency, String> {
    let invalid =
        |_| "expected a number of clients from 1 to 1000, or a number per node such as `2n`".to_owned();
    match text.strip_suffix('n') {
        Some("") => Ok(Concurrency::PerNode(1)),
        Some(number) => parse_small_count(number).map(Concurrency::PerNode).map_err(invalid),
        None => parse_small_count(text).map(Concurrency::Clients).map_err(invalid),
    }
}

fn parse_rate(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|number| (0.0..=1e6).contains(number));
    number.ok_or_else(|| "expected a number from 0 to 1000000".to_owned())
}

/// Parses a bare number, as Maelstrom does, or a duration with a unit, which is converted using `units_per_second`.
fn number_or_duration(text: &str, units_per_second: f64) -> Option<f64> {
    parse_number(text).or_else(|| Some(parse_time(text).ok()?.as_secs_f64() * units_per_second))
}

fn parse_seconds(text: &str) -> Result<f64, String> {
    let seconds = number_or_duration(text, 1.0).filter(|seconds| (0.001..=1e6).contains(seconds));
    seconds.ok_or_else(|| "expected 0.001 to 1000000 seconds, such as `10` or `500ms`".to_owned())
}

fn parse_milliseconds(text: &str) -> Result<f64, String> {
    let millis = number_or_duration(text, 1e3).filter(|millis| (0.0..=1e6).contains(millis));
    millis.ok_or_else(|| "expected 0 to 1000000 milliseconds, such as `20` or `1s`".to_owned())
}

fn parse_availability(text: &str) -> Result<f64, String> {
    let fraction = if text == "total" { Some(1.0) } else { parse_number(text) };
    fraction
        .filter(|fraction| (0.0..=1.0).contains(fraction))
        .ok_or_else(|| "expected a number from 0 to 1, or `total`".to_owned())
}
