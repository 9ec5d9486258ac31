//! What can be asked of a test of one's own program: Maelstrom's flags, and a few more.

use std::ffi::OsString;
use std::path::PathBuf;

use anachron_checker::transactions::IsolationLevel;
use anachron_program::{Nemesis, Topology, Workload};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};

use super::Budget;
use super::values::{Seeds, parse_count, parse_seeds};

/// How `test` is called.
pub(super) const EXAMPLES: &str = "\
Examples:
  anachron test -w lin-kv --bin ./node --node-count 5 --time-limit 10 --rate 100 --nemesis partition
  anachron test -w broadcast --bin ./node --seeds 200
  anachron test -w lin-kv --bin ./node --seed 17 --report run.html
  anachron test -w echo --bin python3 -- node.py

The flags are Maelstrom's: replace the word `maelstrom`. docs/guides/test-a-node-program.md has a complete node.";

/// The flags that say how a test is drawn.
const DRAWN: [&str; 13] = [
    "node_count",
    "nodes",
    "concurrency",
    "time_limit",
    "rate",
    "latency",
    "latency_dist",
    "loss",
    "nemesis",
    "nemesis_interval",
    "key_count",
    "max_txn_length",
    "max_writes_per_key",
];

/// `test`
#[allow(clippy::struct_excessive_bools)] // each is a flag of its own on the command line
#[derive(Args, Debug)]
pub(crate) struct TestArgs {
    /// The program that each node runs
    #[arg(long, value_name = "PROGRAM")]
    pub bin: PathBuf,
    /// What the program is started with: after `--`, if it begins with a dash
    #[arg(value_name = "ARGUMENT")]
    pub arguments: Vec<OsString>,
    /// What clients ask, and what the answers are held against
    #[arg(short, long, value_name = "NAME", default_value = "lin-kv", value_parser = named(Workload::ALL.map(|one| (one.name(), one))))]
    pub workload: Workload,
    /// Take nodes, clients and faults from a story, such as one that `--shrink` has written
    #[arg(long = "scenario", alias = "story", value_name = "SCENARIO", conflicts_with_all = DRAWN)]
    pub story: Option<OsString>,
    /// How many nodes: n0, n1, …
    #[arg(long, value_name = "N", value_parser = parse_nodes)]
    pub node_count: Option<u16>,
    /// The names of the nodes, if `--node-count` doesn't say how many [default: n1,n2,n3,n4,n5]
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = parse_node)]
    pub nodes: Vec<String>,
    /// How many clients: a number, or `2n` for two a node
    #[arg(long, value_name = "N", default_value = "1n", value_parser = parse_concurrency)]
    pub concurrency: Concurrency,
    /// For how many seconds clients ask; the time is virtual
    #[arg(long, value_name = "SECONDS", default_value = "60", value_parser = parse_positive)]
    pub time_limit: f64,
    /// How many operations a second there are, of all clients together
    #[arg(long, value_name = "RATE", default_value = "5", value_parser = parse_not_negative)]
    pub rate: f64,

    /// How many milliseconds a message between nodes takes on average
    #[arg(long, value_name = "MILLISECONDS", default_value = "0", value_parser = parse_not_negative, help_heading = "Network and faults")]
    pub latency: f64,
    /// How these times are distributed
    #[arg(long, value_name = "NAME", default_value = "constant", value_parser = ["constant", "uniform", "exponential"], help_heading = "Network and faults")]
    pub latency_dist: String,
    /// Which part of the messages between nodes is lost: `1/100`
    #[arg(long, value_name = "N/M", default_value = "0", help_heading = "Network and faults")]
    pub loss: anachron_vocabulary::Ratio,
    /// What goes wrong, separated by commas
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = named(Nemesis::ALL), help_heading = "Network and faults")]
    pub nemesis: Vec<Nemesis>,
    /// How many seconds pass between faults, on average; at most a quarter of the time limit
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = parse_positive, help_heading = "Network and faults")]
    pub nemesis_interval: f64,
    /// Whom `broadcast` tells each node to talk to
    #[arg(long, value_name = "NAME", default_value = "grid", value_parser = named(Topology::ALL), help_heading = "Network and faults")]
    pub topology: Topology,

    /// How many objects are in use at a time [default: 2 of lin-kv, 10 of others]
    #[arg(long, value_name = "N", value_parser = parse_few, help_heading = "Workload")]
    pub key_count: Option<u16>,
    /// How many steps a transaction has at most
    #[arg(long, value_name = "N", default_value = "4", value_parser = parse_few, help_heading = "Workload")]
    pub max_txn_length: u16,
    /// How often a log or an object of transactions is written, until another one takes its place
    #[arg(long, value_name = "N", default_value = "16", value_parser = parse_few, help_heading = "Workload")]
    pub max_writes_per_key: u16,
    /// Isolation level that transactions must satisfy, by its name in Maelstrom or in `anachron check`
    #[arg(long, value_name = "LEVEL", default_value = "strict-serializable", value_parser = super::values::parse_level, help_heading = "Workload")]
    pub consistency_models: IsolationLevel,
    /// Which part of the operations has to be answered: `total`, or a number from 0 to 1
    #[arg(long, value_name = "PART", value_parser = parse_availability, help_heading = "Workload")]
    pub availability: Option<f64>,

    /// The seed of everything that is chance [default: 0, or the story's]
    #[arg(long, value_name = "N", conflicts_with = "seeds")]
    pub seed: Option<u64>,
    /// Try many seeds, and stop at the first that fails: `200`, or `1000..2000`
    #[arg(long, visible_alias = "test-count", value_name = "SEEDS", value_parser = parse_many)]
    pub seeds: Option<Seeds>,
    /// Run in real time, where programs can't run in virtual time. No such run can be replayed
    #[arg(long, conflicts_with = "shrink")]
    pub live: bool,
    /// Write a page that opens in a browser: every message, time-out and crash
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Write what the clients saw to a file, as JSON Lines that `anachron check` reads
    #[arg(long, value_name = "FILE")]
    pub history: Option<PathBuf>,
    /// If the test fails: look for the fewest operations, faults and nodes with which it fails in the same way, and write them to a
    /// file, as a story
    #[arg(long, value_name = "FILE")]
    pub shrink: Option<PathBuf>,
    /// Write what each node wrote to its standard error into this folder: `n1.log`
    #[arg(long, value_name = "DIR")]
    pub logs: Option<PathBuf>,
    /// Print what nodes wrote to their standard errors
    #[arg(long)]
    pub log_stderr: bool,
    /// Print each message when a node sends it
    #[arg(long)]
    pub log_net_send: bool,
    /// Print each message when a node gets it
    #[arg(long)]
    pub log_net_recv: bool,
    /// What the judge may take.
    #[command(flatten)]
    pub budget: Budget,
}

/// How many clients there are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Concurrency {
    /// So many.
    Clients(u16),
    /// So many for each node.
    ANode(u16),
}

/// One of several names.
fn named<T: Clone + Send + Sync + 'static, const N: usize>(
    all: [(&'static str, T); N],
) -> impl TypedValueParser<Value = T> {
    let names = PossibleValuesParser::new(all.iter().map(|(name, _)| *name).collect::<Vec<_>>());
    names.map(move |name| {
        let found = all.iter().find(|(known, _)| *known == name);
        found.expect("the names are those of the table").1.clone()
    })
}

/// Reads `200` as the first 200 seeds.
fn parse_many(text: &str) -> Result<Seeds, String> {
    match parse_count(text) {
        Ok(end) => Ok(Seeds { first: 0, end }),
        Err(_) => parse_seeds(text),
    }
}

fn parse_few(text: &str) -> Result<u16, String> {
    text.parse().ok().filter(|number| (1..=1_000).contains(number)).ok_or("expected 1 to 1000".to_owned())
}

fn parse_nodes(text: &str) -> Result<u16, String> {
    text.parse().ok().filter(|number| (1..=100).contains(number)).ok_or("expected 1 to 100 nodes".to_owned())
}

/// Clients are called c1, c2, …, and services have names of their own.
fn parse_node(text: &str) -> Result<String, String> {
    let is_name = text.strip_prefix('n').is_some_and(|number| number.parse::<u32>().is_ok());
    if is_name { Ok(text.to_owned()) } else { Err("expected names such as n1,n2,n3".to_owned()) }
}

fn parse_concurrency(text: &str) -> Result<Concurrency, String> {
    let wrong = |_| "expected a number of clients, or such as `2n` for two a node".to_owned();
    match text.strip_suffix('n') {
        Some("") => Ok(Concurrency::ANode(1)),
        Some(number) => parse_few(number).map(Concurrency::ANode).map_err(wrong),
        None => parse_few(text).map(Concurrency::Clients).map_err(wrong),
    }
}

fn parse_not_negative(text: &str) -> Result<f64, String> {
    let number = text.parse::<f64>().ok().filter(|number| (0.0..=1e6).contains(number));
    number.ok_or_else(|| "expected a number from 0 to a million".to_owned())
}

fn parse_positive(text: &str) -> Result<f64, String> {
    parse_not_negative(text).and_then(|number| {
        if number >= 0.001 { Ok(number) } else { Err("expected a number above zero".to_owned()) }
    })
}

fn parse_availability(text: &str) -> Result<f64, String> {
    let part = if text == "total" { Some(1.0) } else { text.parse().ok() };
    part.filter(|part| (0.0..=1.0).contains(part))
        .ok_or_else(|| "expected `total`, or a number from 0 to 1".to_owned())
}
