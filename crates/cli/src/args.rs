//! The command-line arguments.
//!
//! The first paragraph of a doc comment appears in `-h` if [`short_help`] keeps the option, and the entire comment in `--help` and
//! the manual pages.

use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::Duration;

use anachron::check::Limits;
use anachron::memory::memory_allowance;
use anachron::{ENGINE, LATEST_ENGINE};
use clap::{Args, FromArgMatches as _, Parser, Subcommand, ValueEnum};

mod campaign;
mod catalogue;
mod chaos;
mod check;
mod cluster;
mod environment;
mod explore;
mod files;
mod flags;
mod grade;
mod guess;
mod overview;
#[cfg(windows)]
mod patterns;
mod plot_size;
mod program;
mod run;
mod search;
mod serve;
mod short_help;
mod shrink;
#[cfg(feature = "site")]
mod site;
mod sweep;
#[cfg(feature = "programs")]
mod test;
mod typed_values;
mod values;

pub(crate) use campaign::{CampaignArgs, MatrixArgs};
pub(crate) use catalogue::{CatalogueArgs, ExplainArgs, Language, ListArgs, NewArgs};
pub(crate) use chaos::ChaosArg;
use check::{CHECK_HELP, VERIFY_HELP, check_long_help, verify_long_help};
pub(crate) use check::{CheckArgs, VerifyArgs};
pub(crate) use cluster::ClusterArgs;
pub(crate) use explore::{Clocks, ExploreArgs};
pub(crate) use flags::FlagArgs;
pub(crate) use grade::GradeArgs;
pub(crate) use guess::suggest;
pub(crate) use overview::command;
pub(crate) use program::ProgramArgs;
pub(crate) use run::{OverrideArgs, RunArgs};
pub(crate) use search::DEFAULT_SEEDS;
pub(crate) use serve::ServeArgs;
pub(crate) use shrink::{ArtefactArgs, MutantsArgs, ReproduceArgs, ShrinkArgs};
pub(crate) use site::SiteArgs;
pub(crate) use sweep::{CompareArgs, MergeArgs, PlotArgs, SweepArgs};
#[cfg(feature = "programs")]
pub(crate) use test::Concurrency;
pub(crate) use test::TestArgs;
pub(crate) use values::{Expected, Initial, VariedParameter, parse_expected};
use values::{parse_size, parse_threads, parse_time};

#[cfg(not(feature = "site"))]
use crate::features::placeholder as site;
#[cfg(not(feature = "programs"))]
use crate::features::placeholder as test;

/// Deterministic simulator and linearizability checker for distributed systems
#[derive(Parser, Debug)]
#[command(name = "anachron", version, long_version = long_version(), after_help = EXAMPLES, max_term_width = 100)]
pub(crate) struct Cli {
    /// The command, or `None` for a bare `anachron`.
    #[command(subcommand)]
    pub command: Option<Command>,
    /// Output options.
    #[command(flatten)]
    pub output: OutputArgs,
}

/// The first command of a student, of a researcher and of a maintainer of CI.
const EXAMPLES: &str = "\
Examples:
  anachron run lecture-7-failover                       # replay a failure
  anachron sweep --strategy single-leader,raft --chaos  # search many seeds
  anachron catalogue --junit results.xml                # verify in CI";

/// Parses a command line, including the program name.
pub(crate) fn parse(arguments: impl IntoIterator<Item = OsString>) -> Result<Cli, clap::Error> {
    let arguments = program::name_arguments(arguments.into_iter().collect());
    let arguments = typed_values::protect(arguments);
    crate::features::refuse_missing_command(&arguments)?;
    let matches = match check_matches(&arguments) {
        Some(matches) => matches,
        None if arguments.iter().any(|word| word == "-h") => {
            overview::with_short_help().try_get_matches_from(arguments)?
        }
        None => command().try_get_matches_from(arguments).map_err(program::explain_maelstrom_command)?,
    };
    let mut cli = Cli::from_arg_matches(&matches)?;
    cli.command.iter_mut().for_each(program::collect_arguments);
    cli.command.iter().try_for_each(Command::refuse_lists)?;
    cli.command.iter_mut().for_each(Command::complete_flags);
    #[cfg(feature = "programs")]
    if let Some(Command::Test(args)) = &mut cli.command {
        args.expand_node_count()?;
    }
    #[cfg(windows)]
    if let Some(command) = &mut cli.command {
        patterns::expand_files(command);
    }
    Ok(cli)
}

/// Parses a valid `check` command without building the other commands, which takes longer than checking a small history.
/// Help and errors are left to the full parser.
fn check_matches(arguments: &[OsString]) -> Option<clap::ArgMatches> {
    arguments.get(1).filter(|name| *name == "check")?;
    let check = CheckArgs::augment_args(clap::Command::new("check"));
    let parser = OutputArgs::augment_args(clap::Command::new(crate::DEFAULT_NAME)).subcommand(check);
    parser.try_get_matches_from(arguments).ok()
}

/// The commit that Anachron was built from. A release build detects it in a checkout or a packaged crate, unless
/// `ANACHRON_COMMIT` is set.
pub(crate) const COMMIT: Option<&str> = option_env!("ANACHRON_COMMIT");

/// Returns the text of `--version`: the version, the engine version and the commit.
fn long_version() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| {
        let commit = COMMIT.map_or(String::new(), |commit| format!("\ncommit {commit}"));
        format!("{}\nengine {ENGINE}\nengine {LATEST_ENGINE}{commit}", env!("CARGO_PKG_VERSION"))
    });
    &TEXT
}

/// Output options, which every command accepts.
#[derive(Args, Debug)]
pub(crate) struct OutputArgs {
    /// Output format: human or jsonl
    ///
    /// `jsonl` prints one JSON object per line, each with a format version `v` and a `kind`.
    #[arg(
        id = "output",
        long = "output",
        global = true,
        value_enum,
        default_value_t = Format::Human,
        value_name = "FORMAT",
        hide_possible_values = true,
        help_heading = "Output"
    )]
    pub format: Format,
    /// When to use color: auto, always or never
    ///
    /// `auto` uses color on terminals that support it, and respects `NO_COLOR` and `CLICOLOR_FORCE`.
    #[arg(
        long,
        global = true,
        value_enum,
        default_value_t = Color::Auto,
        value_name = "WHEN",
        hide_possible_values = true,
        help_heading = "Output"
    )]
    pub color: Color,
    /// Use only ASCII characters
    #[arg(long, global = true, help_heading = "Output")]
    pub ascii: bool,
    /// Output width [default: terminal width, or 80]
    #[arg(long, global = true, value_name = "COLUMNS", value_parser = clap::value_parser!(u16).range(40..=1000), help_heading = "Output")]
    pub width: Option<u16>,
}

/// The values of `--output`.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    /// Human-readable text.
    Human,
    /// One JSON object per line.
    Jsonl,
}

/// The values of `--color`.
#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Color {
    /// Use color if the terminal supports it.
    Auto,
    /// Always use color.
    Always,
    /// Never use color.
    Never,
}

/// The commands. [`overview`] groups them for `--help`.
#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Run a scenario once and check its history
    ///
    /// A scenario specifies a cluster, client operations and faults, and has one or more variants, each of which selects a
    /// replication strategy. This command simulates one variant with one seed, checks the history that the clients observed,
    /// and explains the verdict. The verdict applies to this run only; use `anachron sweep` or `anachron explore` to test other
    /// interleavings.
    #[command(after_help = run::HELP)]
    Run(RunArgs),
    /// Test a Maelstrom-compatible node program under faults
    ///
    /// Runs one copy of the program per node, on a simulated network and in virtual time, and checks the responses. The program
    /// may be written in any language. Maelstrom's options are accepted: replace `maelstrom test` with `anachron test`. See
    /// docs/node-programs.md for a complete example.
    #[command(after_help = test::HELP, args_override_self = true)]
    Test(Box<TestArgs>),
    /// Browse the saved results of node program tests
    ///
    /// Starts a read-only web server that lists the runs saved by `anachron test`, with their reports, histories and logs.
    #[command(after_help = serve::HELP)]
    Serve(ServeArgs),
    /// Test unmodified database servers under faults
    ///
    /// Runs real servers, such as etcd, Redis or PostgreSQL, and their clients on simulated hosts in virtual time, and checks
    /// the history. A seed replays on the same machine and in the same environment, unless the run reaches its CPU limit.
    /// The cluster file contains shell commands, so run only files that you trust.
    /// See docs/clusters.md for a complete example.
    #[command(after_help = cluster::HELP)]
    Cluster(Box<ClusterArgs>),
    /// Grade a node program with a test suite
    ///
    /// Runs each test case in a suite file, and awards points for the cases that pass. A case is either a scenario or a
    /// randomized test. See docs/teaching.md for the file format.
    #[command(after_help = grade::HELP)]
    Grade(GradeArgs),
    /// Check a recorded history for linearizability or isolation
    #[command(after_help = CHECK_HELP, after_long_help = check_long_help())]
    Check(CheckArgs),
    /// Verify a certificate against its history
    #[command(after_help = VERIFY_HELP, after_long_help = verify_long_help())]
    Verify(VerifyArgs),
    /// List scenarios, strategies, anomalies or metrics
    #[command(after_help = catalogue::LIST_HELP)]
    List(ListArgs),
    /// Explain a scenario, anomaly or term
    #[command(after_help = catalogue::EXPLAIN_HELP)]
    Explain(ExplainArgs),
    /// Model-check a scenario: try every interleaving, within bounds
    ///
    /// Explores every interleaving of the scenario's operations, message deliveries, timeouts and crashes, and reports the shortest
    /// counterexample. The scenario's timings and faults are ignored; `--timeouts` and `--crashes` bound the search.
    #[command(after_help = explore::HELP)]
    Explore(ExploreArgs),
    /// Run a scenario with many seeds and summarize the results
    ///
    /// Reports how often each of the scenario's variants fails, which anomalies occur, and the first failing seed. A sweep can
    /// also vary parameters, and collect and plot metrics; see docs/sweeps.md.
    #[command(after_help = sweep::SWEEP_HELP)]
    Sweep(Box<SweepArgs>),
    /// Compare latency, availability and staleness under the same faults
    ///
    /// Runs the scenario's workload and faults with each mode (a named configuration of a replication strategy), to show the
    /// cost of stronger consistency.
    #[command(after_help = sweep::COMPARE_HELP)]
    Compare(CompareArgs),
    /// Combine, select from or plot the files of sweeps
    ///
    /// The files must either be shards of one sweep (see `anachron sweep --shard`) or cover consecutive seed ranges. The result
    /// is identical to the output of a single sweep over all the seeds.
    #[command(after_help = sweep::MERGE_HELP)]
    Merge(MergeArgs),
    /// Reduce a failing run to a small scenario
    ///
    /// Removes operations and faults as long as the run still fails in the same way.
    #[command(after_help = shrink::SHRINK_HELP)]
    Shrink(ShrinkArgs),
    /// Inject known bugs and measure how quickly they are found
    ///
    /// Enables each bug in turn in its replication strategy, and runs the strategy under random faults, as `anachron campaign`
    /// does. If the bug is detected, a failing run is reduced to a small scenario.
    #[command(after_help = shrink::MUTANTS_HELP)]
    Mutants(MutantsArgs),
    /// Package a paper's experiments so that others can rerun them
    ///
    /// Runs the commands in FILE and creates a directory with the scenarios, results, checksums and a Containerfile.
    /// Pass this directory to `anachron reproduce` to rerun the experiments.
    #[command(after_help = shrink::ARTEFACT_HELP)]
    Artefact(ArtefactArgs),
    /// Rerun an artefact or a published experiment
    ///
    /// Given a directory created by `anachron artefact`, this command reruns the artefact's commands and compares their output
    /// with the saved results. Without a directory, it simulates published experiments on partial quorums, leader election,
    /// load and availability, and compares the measurements with the published values.
    #[command(after_help = shrink::REPRODUCE_HELP)]
    Reproduce(ReproduceArgs),
    /// Test each strategy's guarantees under random faults
    ///
    /// Runs each mode (a named configuration of a replication strategy) with many seeds, and injects every kind of fault that
    /// the mode is designed to tolerate.
    #[command(after_help = campaign::CAMPAIGN_HELP)]
    Campaign(CampaignArgs),
    /// Tabulate which guarantees each strategy provides
    ///
    /// Every entry is determined by simulation. Specify a mode (a named configuration of a replication strategy) to see the
    /// commands that replay the runs behind its entries.
    #[command(after_help = campaign::MATRIX_HELP, after_long_help = campaign::matrix_long_help())]
    Matrix(MatrixArgs),
    /// Confirm that every scenario produces its expected result
    #[command(after_help = catalogue::CATALOGUE_HELP)]
    Catalogue(CatalogueArgs),
    /// Create a scenario file or a starter node program
    ///
    /// The new file runs without changes. Existing files are never overwritten.
    #[command(after_help = catalogue::NEW_HELP)]
    New(NewArgs),
    /// Build the course and catalogue as a static website
    ///
    /// Readers can edit and rerun every simulation in the browser.
    #[command(after_help = site::HELP)]
    Site(SiteArgs),
    /// Print a shell completion script
    #[command(after_help = "\
Examples:
  anachron completions bash > ~/.local/share/bash-completion/completions/anachron")]
    Completions(CompletionsArgs),
    /// Print the manual page, or write one page per command
    #[command(after_help = "\
Examples:
  anachron man | man -l -
  anachron man --dir ~/.local/share/man/man1")]
    Man(ManArgs),
}

/// Time, memory and thread limits.
#[derive(Args, Debug, Clone, Copy)]
pub(crate) struct Budget {
    /// Time limit for checking each history
    ///
    /// The limit includes the time spent finding and explaining a counterexample and checking weaker consistency levels. If the
    /// limit is reached before the checker has a result, the verdict is undecided.
    #[arg(
        long = "budget",
        value_name = "TIME",
        default_value = "60s",
        value_parser = parse_time,
        help_heading = "Limits"
    )]
    pub time: Duration,
    /// Memory limit for the checker [default: half of free RAM]
    ///
    /// If the process or its container has a memory limit, the checker uses at most half of the memory that remains under that
    /// limit.
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = "Limits")]
    pub memory: Option<usize>,
    /// Number of threads [default: one per core]
    #[arg(long, value_name = "N", value_parser = parse_threads, help_heading = "Limits")]
    pub threads: Option<NonZeroUsize>,
}

impl Budget {
    /// Converts the arguments to limits for the checker.
    pub(crate) fn limits(self) -> Limits {
        let defaults = Limits::default();
        Limits {
            time: Some(self.time),
            memory: self.memory.map_or(defaults.memory, |memory| memory.min(memory_allowance() / 2)),
            threads: self.threads.unwrap_or(defaults.threads),
        }
    }
}

/// Arguments of `completions`.
#[derive(Args, Debug)]
pub(crate) struct CompletionsArgs {
    /// Shell to generate the script for
    #[cfg(feature = "shell")]
    #[arg(value_enum)]
    pub shell: clap_complete::Shell,
}

/// Arguments of `man`.
#[derive(Args, Debug)]
pub(crate) struct ManArgs {
    /// Write one page per command to this directory
    #[arg(long = "dir", alias = "folder", value_name = "DIR")]
    pub dir: Option<PathBuf>,
}

/// Returns the parser's error on one line, without its usage text.
pub(crate) fn describe_error(error: &clap::Error) -> String {
    let text = error.to_string();
    let problem = text.trim_start_matches("error: ").split("\n\n").next().unwrap_or_default();
    anachron::output::display_path(problem.split_whitespace().collect::<Vec<_>>().join(" ").as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::CommandFactory;

    fn parse_line(line: &str) -> Result<String, clap::Error> {
        parse(line.split_whitespace().map(OsString::from)).map(|cli| format!("{cli:?}"))
    }

    #[test]
    fn clap_definition_is_valid() {
        Cli::command().debug_assert();
    }

    #[test]
    #[cfg(all(feature = "programs", feature = "clusters"))]
    fn old_option_names_are_hidden_aliases() {
        for (command, old, new) in [
            ("run s @ b", "--weaken", "--inject-bug"),
            ("sweep s @ b", "--weaken", "--inject-bug"),
            ("explore s @ b", "--weaken", "--inject-bug"),
            ("campaign @ b", "--weakening", "--inject-bug"),
            ("run s @ m", "--measure", "--metric"),
            ("sweep s @ m", "--measure", "--metric"),
            ("list @", "--measures", "--metrics"),
            ("run s @", "--whole", "--full"),
            ("test --bin b @ s", "--story", "--scenario"),
            ("test --bin b @ 5", "--test-count", "--seeds"),
            ("site d @ s", "--stories", "--scenarios"),
            ("catalogue @ 1", "--most-seeds", "--max-seeds"),
            ("mutants @ 1", "--most-seeds", "--max-seeds"),
            ("mutants @ 1", "--most-runs", "--max-runs"),
            ("shrink s @ 1", "--most-runs", "--max-runs"),
            ("artefact d f @", "--without-program", "--without-binary"),
            ("artefact d f @ MIT", "--licence", "--license"),
            ("explore s --clocks @", "own", "independent"),
            ("man @ d", "--folder", "--dir"),
        ] {
            let parse_with =
                |name| parse_line(&format!("anachron {}", command.replace('@', name))).expect(name);
            assert_eq!(parse_with(old), parse_with(new));
            let name = command.split(' ').next().expect("a command");
            let help = parse_line(&format!("anachron {name} --help")).expect_err("help").to_string();
            let mentions = |option| help.split([' ', '\n', ',', ']']).any(|word| word == option);
            assert!(mentions(new) && !mentions(old), "{help}");
        }
    }

    #[test]
    fn a_number_of_seeds_is_a_count() {
        for command in ["sweep s", "compare s", "campaign"] {
            let selected = |option: &str| {
                let line = format!("anachron {command} {option}");
                match parse(line.split_whitespace().map(OsString::from)).expect(option).command {
                    Some(Command::Sweep(args)) => args.seeds.selected(),
                    Some(Command::Compare(args)) => args.seeds.selected(),
                    Some(Command::Campaign(args)) => args.seeds.selected(),
                    other => panic!("unexpected command: {other:?}"),
                }
            };
            for (option, seeds) in
                [("--seed 7", 7..8), ("--seeds 7..8", 7..8), ("--seeds 7", 0..7), ("--seed-count 7", 0..7)]
            {
                assert_eq!(
                    selected(option).map(|seeds| seeds.first..seeds.end),
                    Some(seeds),
                    "{command} {option}"
                );
            }
        }
    }

    #[test]
    #[cfg(all(feature = "programs", feature = "clusters"))]
    fn equivalent_option_spellings_parse_identically() {
        for (command, left, right) in [
            ("matrix", "--seeds 0..50", "--seeds 50"),
            ("mutants", "--seeds 0..50", "--seeds 50"),
            ("reproduce", "--seeds 0..=49", "--seeds 50"),
            ("test --bin b", "--seeds 0..50", "--seeds 50"),
            ("test --bin b", "--seed 1_000", "--seed 1000"),
            ("test --bin b", "--nodes 3", "--nodes n0,n1,n2"),
            ("test --bin b", "--time-limit 2min", "--time-limit 120"),
            ("test --bin b", "--nemesis-interval 500ms", "--nemesis-interval 0.5"),
            ("test --bin b", "--latency 1s", "--latency 1000"),
            ("test --bin b", "--availability 3/4", "--availability 0.75"),
            ("test --bin b", "--nemesis-interval 1/2", "--nemesis-interval 0.5"),
            ("test --bin b", "--rate 1 --rate 2", "--rate 2"),
            ("sweep s", "-o f", "--out f"),
            ("shrink s", "-o f", "--out f"),
            ("explore s", "-o f", "--out f"),
            ("merge a", "-o f", "--out f"),
        ] {
            let parse_with = |option| parse_line(&format!("anachron {command} {option}")).expect(option);
            assert_eq!(parse_with(left), parse_with(right), "{command}");
        }
        for line in ["matrix --seeds 5..50", "matrix --seeds 0..0", "test --bin b --nodes 3,n1"] {
            assert!(parse_line(&format!("anachron {line}")).is_err(), "{line}");
        }
    }

    #[test]
    #[cfg(all(feature = "programs", feature = "clusters"))]
    fn maelstrom_options_are_accepted() {
        let line = "anachron test -w txn-list-append --bin b --node-count 3 --nodes n1,n2 --concurrency 2n --time-limit 10 \
                    --rate 100 --latency 5 --latency-dist uniform --nemesis partition --nemesis-interval 2 --topology line \
                    --key-count 3 --max-txn-length 2 --max-writes-per-key 4 --consistency-models serializable \
                    --availability total --test-count 2 --log-stderr --log-net-send --log-net-recv \
                    -n a --node b --nodes-file f --username u --password p --ssh-private-key k --no-ssh \
                    --strict-host-key-checking --leave-db-running --logging-json --rate 50";
        assert!(parse_line(line).expect("valid").contains("node_count: Some(3)"));
    }

    mod slow {
        use super::*;

        #[test]
        fn every_command_has_examples_that_parse() {
            let cli = Cli::command();
            for command in cli.get_subcommands().chain([&cli]) {
                let help = command.get_after_help().expect("examples").to_string();
                let examples: Vec<&str> =
                    help.lines().filter(|line| line.starts_with("  anachron ")).collect();
                assert!(!examples.is_empty(), "{}", command.get_name());
                for example in examples {
                    let line = example.split(['|', '>', '&', '#']).next().expect("a command");
                    parse_line(line).expect(example);
                }
            }
        }
    }
}
