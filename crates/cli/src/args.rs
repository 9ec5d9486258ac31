//! What can be asked on the command line.

use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use anachron_experiment::ENGINE;
use anachron_experiment::matrix::SEEDS;
use anachron_experiment::measure::Own;
use anachron_experiment::memory::most_memory;
use anachron_scenario::Change;
use anachron_trace::Fingerprint;
use clap::{Args, Parser, Subcommand, ValueEnum};
use clap_complete::Shell;

use crate::exit;

mod check;
mod explore;
mod shrink;
mod site;
mod sweep;
mod test;
mod values;

use check::{CHECK_HELP, VERIFY_HELP, check_long_help, verify_long_help};
pub(crate) use check::{CheckArgs, Reading, VerifyArgs};
pub(crate) use explore::{Clocks, ExploreArgs};
pub(crate) use shrink::{ArtefactArgs, MutantsArgs, ReproduceArgs, ShrinkArgs};
pub(crate) use site::SiteArgs;
pub(crate) use sweep::{CompareArgs, MergeArgs, PlotArgs, SweepArgs};
pub(crate) use test::{Concurrency, TestArgs};
pub(crate) use values::{Expected, Initial, Seeds, Shard, parse_expected};
use values::{parse_change, parse_count, parse_seeds, parse_size, parse_threads, parse_time, parse_whole};

/// A laboratory for linearizable storage: runs replication strategies in a simulated world, records what clients
/// saw, decides whether it is linearizable, and proves the answer.
#[derive(Parser, Debug)]
#[command(name = "anachron", version, long_version = long_version(), after_help = exit::TABLE, max_term_width = 100)]
pub(crate) struct Cli {
    /// What to do.
    #[command(subcommand)]
    pub command: Option<Command>,
    /// How results look.
    #[command(flatten)]
    pub look: Look,
}

/// The commit that the program was built from, if that was known: in a release build within a checkout, or as the variable
/// `ANACHRON_COMMIT` said it.
pub(crate) const COMMIT: Option<&str> = option_env!("ANACHRON_COMMIT");

/// What `--version` says: the version, and below it the engine, which decides what a seed does, and the commit.
fn long_version() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let commit = COMMIT.map_or(String::new(), |commit| format!("\ncommit {commit}"));
        format!("{}\nengine {ENGINE}{commit}", env!("CARGO_PKG_VERSION"))
    });
    &TEXT
}

/// How results look.
#[derive(Args, Debug)]
pub(crate) struct Look {
    /// For whom results are
    #[arg(long, global = true, value_enum, default_value_t = Format::Human, value_name = "FORMAT", help_heading = "Output")]
    pub output: Format,
    /// When to use colour (`NO_COLOR` and `CLICOLOR_FORCE` count)
    #[arg(long, global = true, value_enum, default_value_t = Colour::Auto, value_name = "WHEN", help_heading = "Output")]
    pub color: Colour,
    /// Draw with ASCII characters only
    #[arg(long, global = true, help_heading = "Output")]
    pub ascii: bool,
    /// Columns to draw on [default: the terminal's, or 80]
    #[arg(long, global = true, value_name = "COLUMNS", value_parser = clap::value_parser!(u16).range(40..=1000), help_heading = "Output")]
    pub width: Option<u16>,
}

/// For whom results are.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    /// Text for people.
    Human,
    /// JSON Lines for programs: one object a line, with `v` and `kind`.
    Jsonl,
}

/// When to use colour.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Colour {
    /// On a terminal that knows colours.
    Auto,
    /// Everywhere.
    Always,
    /// Nowhere.
    Never,
}

/// The commands.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Run a story: simulate it, judge what its clients saw, and explain the verdict
    #[command(after_help = "\
Examples:
  anachron run lost-acked-write-on-failover
  anachron run lost-acked-write-on-failover --variant raft
  anachron run my-scenario.json --seed 42 --history what-clients-saw.jsonl
  anachron run lamport-1-5-1 --expect not-linearizable:stale-read
  anachron run lost-acked-write-on-failover --bin ./node")]
    Run(RunArgs),
    /// Test a program of your own as the nodes of a store, in any language: it speaks Maelstrom's protocol
    #[command(after_help = test::EXAMPLES)]
    Test(TestArgs),
    /// Judge histories of real systems: JSON Lines, Jepsen logs, EDN, Porcupine's key-value text
    #[command(after_help = CHECK_HELP, after_long_help = check_long_help())]
    Check(CheckArgs),
    /// Re-check a certificate that `check --certificate` wrote, without any search
    #[command(after_help = VERIFY_HELP, after_long_help = verify_long_help())]
    Verify(VerifyArgs),
    /// List the stories, the strategies, or the kinds of anomaly
    #[command(after_help = "\
Examples:
  anachron list
  anachron list --strategies
  anachron list --strategies raft
  anachron list --anomalies")]
    List(ListArgs),
    /// Explain a word of the course or a kind of anomaly, or tell a story as a textbook would
    #[command(after_help = "\
Examples:
  anachron explain quorum
  anachron explain split brain
  anachron explain stale-read
  anachron explain lost-acked-write-on-failover")]
    Explain(ExplainArgs),
    /// Try every order of a story's operations, deliveries, time-outs and crashes: can any of them go wrong?
    #[command(after_help = explore::EXAMPLES)]
    Explore(ExploreArgs),
    /// Run a story under many seeds: how often does it go wrong, how, and where first?
    #[command(after_help = sweep::EXAMPLES)]
    Sweep(SweepArgs),
    /// Draw the price of linearizability: latency, availability and staleness of every strategy under the same faults
    #[command(after_help = "\
Examples:
  anachron compare my-scenario.json
  anachron compare my-scenario.json raft-read-index abd lamport-one --plot price.svg")]
    Compare(CompareArgs),
    /// Put the files of several sweeps together: shards of one range, or ranges that follow each other
    #[command(after_help = "\
Example:
  anachron merge shard-*.jsonl --out all.jsonl")]
    Merge(MergeArgs),
    /// Make a failing run smaller: the fewest operations and faults that still fail in the same way, as a story
    #[command(after_help = "\
Examples:
  anachron shrink campaign-raft-log+raft-no-uptodate-check --seed 0
  anachron shrink my-scenario.json --variant weak --seed 4711 --out smallest.json
  anachron run smallest.json")]
    Shrink(ShrinkArgs),
    /// Plant known bugs in the strategies: how soon does a campaign find each, and what is its smallest case?
    #[command(after_help = "\
Examples:
  anachron mutants raft-no-uptodate-check
  anachron mutants abd --seeds 1000 --cases smallest-cases")]
    Mutants(MutantsArgs),
    /// Put the figures of a paper together, so that others can make them again: stories, commands, checksums, a container
    #[command(after_help = "\
Example:
  anachron artefact my-artefact figures.txt

figures.txt has a command a line, each below its title:
  # Figure 1: stale reads over the delay
  anachron sweep my-scenario.json --vary cluster.network.latency=1ms,5ms --plot lag.pdf")]
    Artefact(ArtefactArgs),
    /// Measure published numbers again: partial quorums, elections; or make the figures of an artefact again
    #[command(after_help = "\
Examples:
  anachron reproduce
  anachron reproduce election
  anachron reproduce my-artefact
  anachron reproduce --figures my-figures.json")]
    Reproduce(ReproduceArgs),
    /// Run strategies under everything that their fault models allow: does what they promise hold?
    #[command(after_help = "\
Examples:
  anachron campaign --seeds 0..100
  anachron campaign raft-lease chain --seeds 0..10_000
  anachron campaign --seeds 0..10_000 --report reports/strategy-campaign.md")]
    Campaign(CampaignArgs),
    /// Find out which guarantee holds for which strategy: each answer comes with the run that shows it
    #[command(after_help = "\
Columns:
  lin       linearizable            seq  sequential
  CM        causal memory           CCv  causal convergence
  RYW, MR   read your writes, monotonic reads
  MW, WFR   monotonic writes, writes follow reads
  conv      replicas hold the same once all is healed
  r<, w<    any 2 of 5 nodes are cut off: reads and writes are answered there
  f         the most of 5 nodes that may crash for good, so that the others answer

Examples:
  anachron matrix
  anachron matrix abd chain --seeds 1000
  anachron matrix --report reports")]
    Matrix(MatrixArgs),
    /// Verify stories: does every variant still come out as its story says?
    #[command(after_help = "\
Examples:
  anachron catalogue
  anachron catalogue lamport-1-5-1 raft
  anachron catalogue my-scenario.json --output jsonl
  anachron catalogue --junit catalogue.xml")]
    Catalogue(CatalogueArgs),
    /// Begin a story of your own, or a node: writes a file that runs as it stands
    #[command(after_help = "\
Examples:
  anachron new my-scenario --schema
  anachron new my-node --node go")]
    New(NewArgs),
    /// Write the course and the catalogue as a static site, in which every run can be changed
    #[command(after_help = "\
Examples:
  anachron site public && python3 -m http.server --directory public
  anachron site public --scenarios my-scenarios --course 1-3")]
    Site(SiteArgs),
    /// Print a completion script for a shell
    #[command(after_help = "\
Example:
  anachron completions bash > ~/.local/share/bash-completion/completions/anachron")]
    Completions(CompletionsArgs),
    /// Print the manual page, or write all of them into a folder
    #[command(after_help = "\
Examples:
  anachron man | man -l -
  anachron man --dir ~/.local/share/man/man1")]
    Man(ManArgs),
}

/// `run`
#[allow(clippy::struct_excessive_bools)] // each is a flag of its own on the command line
#[derive(Args, Debug)]
pub(crate) struct RunArgs {
    /// A story of the catalogue (see `anachron list`), or a scenario file
    #[arg(value_name = "SCENARIO")]
    pub story: OsString,
    /// Under which strategy [default: the story's first, which shows the anomaly]
    #[arg(long, value_name = "NAME")]
    pub variant: Option<String>,
    /// The seed of every random choice [default: the variant's own]
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_whole)]
    pub seed: Option<u64>,
    /// End with 0 if this comes out and with 1 if not: `linearizable`, `not-linearizable` or `not-linearizable:KIND`
    #[arg(long, value_name = "VERDICT[:KIND]", value_parser = parse_expected)]
    pub expect: Option<Expected>,
    /// End with 4 if the run's fingerprint is not this one
    #[arg(long, value_name = "FINGERPRINT")]
    pub expect_run: Option<Fingerprint>,
    /// The engine of the run that is replayed, as its replay line says [default with `--expect-run`: 1]
    #[arg(long, value_name = "N")]
    pub engine: Option<u32>,
    /// Change a field of the story first: `cluster.network.latency=5ms`; may be given more than once
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = parse_change)]
    pub set: Vec<Change>,
    /// Give the strategy a known bug (see `anachron list --strategies`); may be given more than once
    #[arg(long = "inject-bug", aliases = ["weaken", "weakening"], value_name = "NAME")]
    pub weaken: Vec<String>,
    /// Measure this: `stale-reads,latency.read.ok.p99`, `all` (see `anachron list --metrics`)
    #[arg(long = "metric", aliases = ["measure", "metrics", "measures"], value_name = "NAMES", value_delimiter = ',')]
    pub measure: Vec<String>,
    /// Measure something of your own: `slow = took > 50ms where f = read` (docs/guides/measure-and-plot.md); may be given more than once
    #[arg(long, value_name = "NAME=VALUE", value_parser = Own::parse)]
    pub define: Vec<Own>,
    /// Run twice, and end with 4 if anything differs
    #[arg(long)]
    pub self_check: bool,
    /// Re-check the certificate with code of its own
    #[arg(long)]
    pub verify: bool,
    /// Grade the history down the ladder of consistency models, with evidence; each level gets the budget anew
    #[arg(long)]
    pub levels: bool,
    /// Draw the whole run, even where only a small part matters
    #[arg(long)]
    pub whole: bool,
    /// Tell the run moment by moment, a sentence each, in place of the picture and the proof
    #[arg(long, conflicts_with = "whole")]
    pub steps: bool,
    /// Write a page that opens in a browser: the run, its proof, and the story's other variants beside it
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// Leave the simulator out of the page: some 150 KB instead of 3 MB, to be looked at, not changed
    #[arg(long, requires = "report")]
    pub small: bool,
    /// Write what the clients saw to a file, as JSON Lines that `anachron check` reads
    #[arg(long, value_name = "FILE")]
    pub history: Option<PathBuf>,
    /// Write everything that happened to a file, as JSON Lines: one event a line, with `at_ns`, `step`, `what`
    #[arg(long, value_name = "FILE")]
    pub trace: Option<PathBuf>,
    /// A program in place of a strategy.
    #[command(flatten)]
    pub played: Played,
    /// What the search may take.
    #[command(flatten)]
    pub budget: Budget,
}

/// A program that is the nodes of a story.
#[derive(Args, Debug)]
pub(crate) struct Played {
    /// Let a program of yours be the nodes: it speaks Maelstrom's protocol, as for `anachron test`
    #[arg(long, value_name = "PROGRAM")]
    pub bin: Option<PathBuf>,
    /// What the program is started with: after `--`, if it begins with a dash
    #[arg(value_name = "ARGUMENT", requires = "bin")]
    pub arguments: Vec<OsString>,
}

/// What a search may take.
#[derive(Args, Debug, Clone, Copy)]
pub(crate) struct Budget {
    /// Time limit per history, including the counterexample, its explanation and `--levels`
    #[arg(
        long = "budget",
        value_name = "TIME",
        default_value = "60s",
        value_parser = parse_time,
        help_heading = "Budget"
    )]
    pub time: Duration,
    /// How much memory the search may take [default: half of what is free; never more than half of what a limit on
    /// this process or its container leaves]
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = "Budget")]
    pub memory: Option<usize>,
    /// How many threads work [default: one a core]
    #[arg(long, value_name = "N", value_parser = parse_threads, help_heading = "Budget")]
    pub threads: Option<NonZeroUsize>,
}

/// `list`
#[allow(clippy::struct_excessive_bools)] // each is a flag of its own on the command line
#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// List the strategies: what each promises, survives and costs, and what can be set and broken
    #[arg(long, conflicts_with = "anomalies")]
    pub strategies: bool,
    /// Only these strategies, without the table of promises
    #[arg(value_name = "STRATEGY", requires = "strategies")]
    pub names: Vec<String>,
    /// List the kinds of anomaly
    #[arg(long)]
    pub anomalies: bool,
    /// List what a run can measure
    #[arg(long = "metrics", alias = "measures", conflicts_with_all = ["anomalies", "strategies"])]
    pub measures: bool,
    /// List the published round trips between regions that a story can take (`round_trips`)
    #[arg(long, conflicts_with_all = ["anomalies", "strategies", "measures"])]
    pub regions: bool,
    /// Measure how many bytes a stamp or a vector adds to a value, for more and more nodes and clients
    #[arg(long, conflicts_with_all = ["anomalies", "strategies"])]
    pub clocks: bool,
}

/// `explain`
#[derive(Args, Debug)]
pub(crate) struct ExplainArgs {
    /// A word of the glossary, a kind of anomaly, an invariant, a story, or a scenario file [default: list what can be
    /// explained]
    #[arg(value_name = "TOPIC")]
    pub topic: Vec<OsString>,
    /// A story's page in Markdown; without a topic, the pages of the whole catalogue
    #[arg(long)]
    pub markdown: bool,
}

/// `campaign`
#[derive(Args, Debug)]
pub(crate) struct CampaignArgs {
    /// Modes of strategies (see `anachron list --strategies`) [default: all whose promise the judge can check]
    #[arg(value_name = "MODE")]
    pub mode: Vec<OsString>,
    /// Every mode, whatever it claims
    #[arg(long, conflicts_with = "mode")]
    pub all: bool,
    /// Give the strategy a known bug (see `anachron list --strategies`), to see whether the campaign finds it
    #[arg(long = "inject-bug", aliases = ["weaken", "weakening"], value_name = "NAME", conflicts_with = "report")]
    pub weakening: Option<String>,
    /// Which seeds: `A..B` (without B), `A..=B` (with B), or one
    #[arg(long, value_name = "SEEDS", default_value = "0..100", value_parser = parse_seeds)]
    pub seeds: Seeds,
    /// Write the figures into this file, as a page in Markdown
    #[arg(long, value_name = "FILE")]
    pub report: Option<PathBuf>,
    /// What the search may take for each seed.
    #[command(flatten)]
    pub budget: Budget,
}

/// `matrix`
#[derive(Args, Debug)]
pub(crate) struct MatrixArgs {
    /// Modes of strategies (see `anachron list --strategies`) [default: all]
    #[arg(value_name = "MODE")]
    pub mode: Vec<OsString>,
    /// With how many seeds the world of drawn faults is run
    #[arg(long, value_name = "N", default_value_t = SEEDS, value_parser = parse_count)]
    pub seeds: u64,
    /// Write `strategy-matrix.svg`, and `catalogue.md` with every run's command and what becomes of every story, into
    /// this folder
    #[arg(long, value_name = "DIR", conflicts_with = "mode")]
    pub report: Option<PathBuf>,
    /// How many threads work [default: one a core]
    #[arg(long, value_name = "N", value_parser = parse_threads)]
    pub threads: Option<NonZeroUsize>,
}

/// `catalogue`
#[derive(Args, Debug)]
pub(crate) struct CatalogueArgs {
    /// What to verify: a part of STORY/VARIANT, or a scenario file [default: the whole catalogue]
    #[arg(value_name = "FILTER")]
    pub filter: Vec<OsString>,
    /// Write the results to a file as JUnit XML, for CI
    #[arg(long, value_name = "FILE")]
    pub junit: Option<PathBuf>,
    /// Of a range of seeds, verify so many at most; the search for one seed among many is not cut short
    #[arg(long = "max-seeds", alias = "most-seeds", value_name = "N", value_parser = parse_whole)]
    pub most_seeds: Option<u64>,
    /// What the search may take for each seed.
    #[command(flatten)]
    pub budget: Budget,
}

/// `new`
#[derive(Args, Debug)]
pub(crate) struct NewArgs {
    /// The story's name in kebab-case, or its file; or the node's
    #[arg(value_name = "SCENARIO")]
    pub story: OsString,
    /// Write a node of your own instead, for `anachron test`
    #[arg(long, value_enum, value_name = "LANGUAGE", conflicts_with = "schema")]
    pub node: Option<Language>,
    /// Write the format's JSON Schema beside it, for editors that check and complete while you type
    #[arg(long)]
    pub schema: bool,
    /// Begin with a world to measure in: servers and clients in three regions
    #[arg(long)]
    pub regions: bool,
}

/// A language in which a node can begin.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Language {
    /// Python
    Python,
    /// Go
    Go,
    /// Rust
    Rust,
    /// JavaScript
    Javascript,
}

/// `completions`
#[derive(Args, Debug)]
pub(crate) struct CompletionsArgs {
    /// The shell
    #[arg(value_enum)]
    pub shell: Shell,
}

/// `man`
#[derive(Args, Debug)]
pub(crate) struct ManArgs {
    /// Write one page a command into this folder
    #[arg(long = "dir", alias = "folder", value_name = "DIR")]
    pub folder: Option<PathBuf>,
}

impl Budget {
    /// The same for the libraries.
    pub(crate) fn limits(self) -> anachron_experiment::judge::Limits {
        let usual = anachron_experiment::judge::Limits::default();
        anachron_experiment::judge::Limits {
            time: Some(self.time),
            memory: self.memory.map_or(usual.memory, |memory| memory.min(most_memory() / 2)),
            threads: self.threads.unwrap_or(usual.threads),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    #[test]
    fn the_command_line_is_consistent() {
        Cli::command().debug_assert();
    }

    #[test]
    fn old_option_names_are_aliases() {
        let parse = |line: String| format!("{:?}", Cli::try_parse_from(line.split(' ')).expect(&line));
        for (command, old, new) in [
            ("run s @ b", "--weaken", "--inject-bug"),
            ("sweep s @ b", "--weaken", "--inject-bug"),
            ("explore s @ b", "--weaken", "--inject-bug"),
            ("campaign @ b", "--weakening", "--inject-bug"),
            ("run s @ m", "--measure", "--metric"),
            ("sweep s @ m", "--measure", "--metric"),
            ("list @", "--measures", "--metrics"),
            ("test --bin b @ s", "--story", "--scenario"),
            ("site d @ s", "--stories", "--scenarios"),
            ("catalogue @ 1", "--most-seeds", "--max-seeds"),
            ("mutants @ 1", "--most-seeds", "--max-seeds"),
            ("mutants @ 1", "--most-runs", "--max-runs"),
            ("shrink s @ 1", "--most-runs", "--max-runs"),
            ("man @ d", "--folder", "--dir"),
        ] {
            let [old, new] = [old, new].map(|name| parse(format!("anachron {}", command.replace('@', name))));
            assert_eq!(old, new);
        }
    }
}
