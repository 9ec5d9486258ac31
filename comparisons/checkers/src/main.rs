//! Runs the checker benchmarks and writes the report.
//!
//! ```text
//! cargo run --release --manifest-path comparisons/checkers/Cargo.toml
//! ```

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use checker_benchmarks::checkers::{Checker, Limits};
use checker_benchmarks::family::{Family, all_families, find_family};
use checker_benchmarks::job::Job;
use checker_benchmarks::report::{self, RunMetadata};
use checker_benchmarks::runner::{Benchmark, Outcome, Row};
use checker_benchmarks::{format, plot};
use clap::{Args, Parser, Subcommand};

/// Benchmark Anachron against other linearizability checkers and write a report
#[derive(Parser, Debug)]
#[command(name = "checker-benchmarks", version, after_help = after_help())]
struct Arguments {
    #[command(subcommand)]
    subcommand: Option<Mode>,
    /// Report file, or `-` for standard output [default: reports/checker-benchmarks.md in the repository]
    #[arg(long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Run a smoke test with small histories and a short time limit
    #[arg(long)]
    quick: bool,
    /// Run only this family of histories (repeatable)
    #[arg(long = "family", value_name = "NAME", value_parser = parse_family)]
    families: Vec<&'static Family>,
    /// Run only this checker (repeatable)
    #[arg(long = "checker", value_name = "NAME", value_parser = parse_checker)]
    checkers: Vec<Checker>,
    /// Comma-separated numbers of concurrent clients [default: depends on the family]
    #[arg(long, value_name = "N", value_delimiter = ',')]
    concurrency: Vec<usize>,
    /// Comma-separated history sizes, in operations [default: depends on the family]
    #[arg(long, value_name = "N", value_delimiter = ',')]
    operations: Vec<usize>,
    /// Omit histories with more operations
    #[arg(long, value_name = "N")]
    max_operations: Option<usize>,
    #[command(flatten)]
    common: CommonOptions,
}

/// Options shared by all runs.
#[derive(Args, Clone, Copy, Debug)]
struct CommonOptions {
    /// Seed for generating histories
    #[arg(long, default_value_t = 1, global = true)]
    seed: u64,
    /// CPU time limit per check [default: 1, or 0.2 with --quick]
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds, global = true)]
    time_limit: Option<Duration>,
    /// Resident memory limit per check, in MiB
    #[arg(long, value_name = "MIB", default_value_t = 1024, global = true)]
    memory_limit: u64,
}

impl CommonOptions {
    fn limits(self, is_quick: bool) -> Limits {
        let default_time = Duration::from_millis(if is_quick { 200 } else { 1_000 });
        Limits { time: self.time_limit.unwrap_or(default_time), memory: self.memory_limit << 20 }
    }
}

#[derive(Subcommand, Clone, Debug)]
enum Mode {
    /// Run one checker on one history, in this process
    Job {
        /// Checker to run
        #[arg(value_parser = parse_checker)]
        checker: Checker,
        /// Family of histories
        #[arg(value_parser = parse_family)]
        family: &'static Family,
        /// Number of concurrent clients
        concurrency: usize,
        /// Number of operations
        operations: usize,
    },
}

fn join_names<'n>(names: impl Iterator<Item = &'n str>) -> String {
    names.collect::<Vec<_>>().join(", ")
}

fn after_help() -> String {
    format!(
        "Families: {}.\nCheckers: {}.",
        join_names(all_families().map(|family| family.name)),
        join_names(Checker::ALL.iter().map(|checker| checker.name()))
    )
}

fn parse_family(name: &str) -> Result<&'static Family, String> {
    find_family(name)
        .ok_or_else(|| format!("expected one of {}", join_names(all_families().map(|family| family.name))))
}

fn parse_checker(name: &str) -> Result<Checker, String> {
    Checker::from_name(name).ok_or_else(|| {
        format!("expected one of {}", join_names(Checker::ALL.iter().map(|checker| checker.name())))
    })
}

fn parse_seconds(text: &str) -> Result<Duration, String> {
    let seconds: f64 = text.parse().map_err(|_| "expected a number of seconds")?;
    let time = Duration::try_from_secs_f64(seconds).map_err(|error| error.to_string())?;
    if time.is_zero() { Err("the time limit must be greater than zero".to_owned()) } else { Ok(time) }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let result = match &arguments.subcommand {
        Some(Mode::Job { checker, family, concurrency, operations }) => {
            let CommonOptions { seed, .. } = arguments.common;
            let (checker, family) = (*checker, *family);
            let job = Job { checker, family, concurrency: *concurrency, operations: *operations, seed };
            job.run(arguments.common.limits(arguments.quick)).map_err(|error| error.to_string())
        }
        None => run_benchmarks(&arguments),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run_benchmarks(arguments: &Arguments) -> Result<(), String> {
    let started = Instant::now();
    let limits = arguments.common.limits(arguments.quick);
    let or_quick_default = |selected: &[usize], quick: &[usize]| {
        if selected.is_empty() && arguments.quick { quick.to_vec() } else { selected.to_vec() }
    };
    let mut families = arguments.families.clone();
    if families.is_empty() {
        families = all_families().collect();
    }
    let mut checkers = arguments.checkers.clone();
    if checkers.is_empty() {
        checkers = Checker::ALL.to_vec();
    }
    let benchmark = Benchmark {
        executable: std::env::current_exe()
            .map_err(|error| format!("cannot locate the current executable: {error}"))?,
        checkers,
        families,
        concurrencies: or_quick_default(&arguments.concurrency, &[5, 20]),
        sizes: or_quick_default(&arguments.operations, &[1_000, 10_000]),
        max_size: arguments.max_operations.unwrap_or(usize::MAX),
        seed: arguments.common.seed,
        limits,
    };
    let rows = benchmark.run(|job, outcome| {
        let seconds = started.elapsed().as_secs();
        let Job { checker, family, concurrency, operations, .. } = job;
        let size = format::count(*operations);
        eprintln!(
            "{seconds:4} s  {:31} {concurrency:3} {size:>9}  {checker:13} {}",
            family.name,
            format_outcome(outcome)
        );
    })?;
    let metadata = RunMetadata {
        command: command_line(),
        is_quick: arguments.quick,
        machine: describe_machine(),
        commit: commit(),
        seed: arguments.common.seed,
        limits,
    };
    let text = report::render(&rows, &benchmark.checkers, &metadata);
    let destination = match &arguments.output {
        Some(file) if file == Path::new("-") => {
            io::stdout()
                .write_all(text.as_bytes())
                .map_err(|error| format!("cannot write to standard output: {error}"))?;
            "standard output".to_owned()
        }
        Some(file) => save(file, &text, &rows, limits)?,
        None => save(&root().join("reports/checker-benchmarks.md"), &text, &rows, limits)?,
    };
    eprintln!("{}; report written to {destination}", report::format_totals(&rows));
    Ok(())
}

/// Writes the report to `file`, and its data and plot beside it. Returns the path for display.
fn save(file: &Path, text: &str, rows: &[Row], limits: Limits) -> Result<String, String> {
    for (path, contents) in [
        (file.to_owned(), text),
        (file.with_file_name(report::CSV_FILE), &report::csv(rows)),
        (file.with_file_name(report::PLOT_FILE), &plot::render(rows, limits.time)),
    ] {
        fs::write(&path, contents).map_err(|error| format!("cannot write `{}`: {error}", path.display()))?;
    }
    Ok(file.display().to_string())
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn format_outcome(outcome: &Outcome) -> String {
    match outcome {
        Outcome::Decided { verdict, time, peak_kib } => {
            format!("{verdict}, {}, {}", format::time(*time), format::memory(*peak_kib))
        }
        other => report::describe(other),
    }
}

/// Returns the command that repeats this run.
fn command_line() -> String {
    let mut command = "cargo run --release --manifest-path comparisons/checkers/Cargo.toml".to_owned();
    for (index, argument) in std::env::args().skip(1).enumerate() {
        command.push_str(if index == 0 { " -- " } else { " " });
        command.push_str(&argument);
    }
    command
}

/// Describes the processor, core count and memory, as far as they are known.
fn describe_machine() -> String {
    let read = |path: &str| fs::read_to_string(path).unwrap_or_default();
    let processors = read("/proc/cpuinfo");
    let model = processors.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    let memory = read("/proc/meminfo");
    let kib = memory.lines().find_map(|line| line.strip_prefix("MemTotal:")?.split_whitespace().next());
    let gib = kib.and_then(|kib| kib.parse::<u64>().ok()).map_or(0, |kib| kib >> 20);
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    format!("{}, {cores} cores, {gib} GiB", model.unwrap_or("unknown processor"))
}

/// Returns the current commit, with the suffix `-dirty` if there are uncommitted changes, or `unknown` if `git` fails.
fn commit() -> String {
    let git = Command::new("git")
        .args(["describe", "--always", "--dirty", "--exclude=*"])
        .current_dir(root())
        .output();
    match git {
        Ok(output) if output.status.success() => String::from_utf8_lossy(&output.stdout).trim().to_owned(),
        _ => "unknown".to_owned(),
    }
}
