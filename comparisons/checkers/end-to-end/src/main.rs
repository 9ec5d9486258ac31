//! Times `anachron check` against porcupine-rs, whole process against whole process. Runs on Unix.
//!
//! ```text
//! end-to-end-benchmark ANACHRON           rewrites reports/end-to-end.md
//! end-to-end-benchmark ANACHRON FILTER    only prints the rows that contain FILTER
//! ```
//!
//! A number after the filter replaces 1 as the first seed.

mod formats;
mod history;
mod model;
mod peer;
mod recordings;
mod stores;

use std::fmt::Write as _;
use std::fs::{self, File};
use std::io::BufWriter;
use std::path::Path;
use std::process::{Command, ExitCode, Stdio};
use std::time::Duration;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;

use history::{FORGOTTEN, Fault, STALE_PERCENT, Workload};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const CHECK: [&str; 3] = ["check", "--threads", "1"];
const HEADING: &str = "# End-to-end time\n";
/// A process that takes at most this long is run [`RUNS`] times, and the fastest run counts.
const SHORT_RUN: Duration = Duration::from_secs(5);
const RUNS: usize = 3;
/// Anachron's exit code if no file fails, but one has nothing to check. The peer calls such a file linearizable.
const NO_SUCCESSFUL_OPERATIONS: i32 = 5;
/// The number of seeds to try for a rollback that the clients can observe.
const MAX_SEEDS: u64 = 20;
/// The model that is written in Python, as a file in this crate.
const PYTHON_MODEL: &str = "register.py";
/// The models that the peer has no equivalent of.
const WITHOUT_PEER: [&str; 3] = ["etcd", "watch", PYTHON_MODEL];

fn workloads() -> Vec<Workload> {
    let base = |model, names, values| Workload {
        model,
        names,
        values,
        operations: 1_000,
        clients: 5,
        keys: 1,
        timeout_percent: 0,
        tick: 1,
        fault: Fault::Rollback,
    };
    let lock = &["acquire", "release"];
    let register = base("register", &["read", "write"], None);
    let cas = base("cas-register", &["read", "write", "cas"], Some(5));
    let store = base("key-value", &["read", "write", "append"], None);
    let counter = base("counter", &["read", "increment"], Some(5));
    let set = base("set", &["add", "remove", "contains", "read"], Some(20));
    let queue = base("queue", &["enqueue", "dequeue"], None);
    let deque = base("deque", &["push-front", "push-back", "pop-front", "pop-back"], None);
    let multi = base("multi-register", &["multi-read", "multi-write"], None);
    let transactions = base("transactions", &["txn"], None);
    let string = Workload { names: &["read", "append"], operations: 5_000, ..store };
    let list = base("list", &["read", "append"], None);
    vec![
        register,
        Workload { operations: 10_000, clients: 10, ..register },
        Workload { operations: 500_000, clients: 50, keys: 1_000, ..register },
        Workload { operations: 50_000, clients: 50, keys: 100, fault: Fault::Lag, ..register },
        Workload { operations: 500_000, clients: 50, keys: 1_000, fault: Fault::Lag, ..register },
        Workload { operations: 200_000, clients: 20, keys: 2_000, fault: Fault::StaleRead, ..register },
        cas,
        Workload { operations: 10_000, clients: 50, ..cas },
        Workload { names: &["read", "append"], clients: 3, ..store },
        Workload { operations: 1_000_000, clients: 50, keys: 1_000, ..store },
        string,
        Workload { fault: Fault::Retry, ..string },
        multi,
        Workload { operations: 2_000, clients: 20, timeout_percent: 5, ..multi },
        Workload { values: Some(5), tick: 100, ..multi },
        transactions,
        Workload { values: Some(5), tick: 100, ..transactions },
        Workload { values: Some(5), tick: 1_000, ..transactions },
        base("mutex", lock, None),
        base("owned-lock", lock, Some(5)),
        base("reentrant-lock", lock, Some(5)),
        base("fencing-lock", lock, None),
        base("semaphore", lock, None),
        base("leader-register", &["read", "claim", "resign"], Some(3)),
        counter,
        Workload { operations: 5_000, fault: Fault::Retry, ..counter },
        Workload { operations: 5_000, clients: 10, timeout_percent: 5, ..counter },
        set,
        Workload { names: &["add", "add", "read"], values: None, operations: 5_000, ..set },
        Workload { operations: 3_000, clients: 10, timeout_percent: 5, ..set },
        Workload { model: "multiset", ..set },
        list,
        Workload { fault: Fault::Retry, ..list },
        queue,
        Workload { values: Some(5), ..queue },
        base("stack", &["push", "pop"], None),
        base("priority-queue", &["insert", "extract-min"], None),
        Workload { operations: 500, clients: 3, ..deque },
        Workload { model: "etcd", keys: 10, ..register },
        Workload { model: "watch", keys: 10, ..register },
        Workload { model: PYTHON_MODEL, ..register },
    ]
}

/// Returns the first cells of a workload's rows.
fn describe(workload: &Workload) -> String {
    let &Workload { model, operations, clients, keys, values, timeout_percent, tick, fault, .. } = workload;
    let details = [
        Some(format!("`{model}`")),
        values.map(|values| format!("{values} values")),
        (keys > 1).then(|| format!("{keys} keys")),
        (timeout_percent > 0).then(|| format!("{timeout_percent}% timeouts")),
        (tick > 1).then(|| format!("clock ticks of {tick}")),
        (fault == Fault::Retry).then(|| "retry".to_owned()),
        (fault == Fault::Lag).then(|| "lag".to_owned()),
        (fault == Fault::StaleRead).then(|| "one stale read".to_owned()),
    ];
    format!("| {} | {operations} | {clients} |", details.into_iter().flatten().collect::<Vec<_>>().join(", "))
}

struct Measurement {
    /// `None` if the process reached its limit.
    passes: Option<bool>,
    time: Duration,
}

impl std::fmt::Display for Measurement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.passes {
            Some(_) => write!(f, "{:.3} s", self.time.as_secs_f64()),
            None => write!(f, "> {:.0} s", self.time.as_secs_f64()),
        }
    }
}

fn cpu_time_of_children() -> Result<Duration> {
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    Ok(Duration::from_micros((usage.user_time() + usage.system_time()).num_microseconds().try_into()?))
}

/// Runs a checker on `file` for at most `limit` CPU seconds.
fn measure(program: &Path, arguments: &[&str], file: &Path, limit: u64) -> Result<Measurement> {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("ulimit -c 0; ulimit -t {limit}; exec \"$@\""), "sh"]);
    command.arg(program).args(arguments).arg(file).stdin(Stdio::null());
    let mut fastest = Measurement { passes: None, time: Duration::MAX };
    for _ in 0..RUNS {
        let before = cpu_time_of_children()?;
        let output = command.output()?;
        let time = cpu_time_of_children()?.saturating_sub(before);
        let passes = match output.status.code() {
            Some(code @ (0 | 1)) => Some(code == 0),
            Some(NO_SUCCESSFUL_OPERATIONS) => Some(true),
            None if time > Duration::from_secs(limit) / 2 => None,
            _ => {
                let message = String::from_utf8_lossy(&output.stderr);
                return Err(format!("{command:?} failed ({})\n{message}", output.status).into());
            }
        };
        fastest = Measurement { passes, time: fastest.time.min(time) };
        if time > SHORT_RUN || passes.is_none() {
            break;
        }
    }
    Ok(fastest)
}

/// Times Anachron and any peer on one history. Returns `None` if no seed makes the fault observable.
fn compare(
    anachron: &Path,
    workload: &Workload,
    is_faulty: bool,
    first_seed: u64,
    file: &Path,
) -> Result<Option<(Measurement, Option<Measurement>)>> {
    let permits = model::PERMITS.to_string();
    let model_file = format!("{}/{PYTHON_MODEL}", env!("CARGO_MANIFEST_DIR"));
    let mut arguments = CHECK.to_vec();
    match workload.model {
        // The history's format or operations select these models.
        "etcd" | "watch" => {}
        PYTHON_MODEL => arguments.extend(["--model-file", &model_file]),
        "semaphore" => arguments.extend(["--model", "semaphore", "--initial", &permits]),
        model => arguments.extend(["--model", model]),
    }
    for seed in first_seed..first_seed.saturating_add(MAX_SEEDS) {
        workload.write(seed, is_faulty, BufWriter::new(File::create(file)?))?;
        let ours = measure(anachron, &arguments, file, 10)?;
        if is_faulty && ours.passes == Some(true) {
            continue;
        }
        // The peer always gets longer than Anachron took, and enough for the rows that the README quotes.
        let is_quoted = workload.model == "register" || workload.keys > 1;
        let limit = ours.time.as_secs() + if is_quoted { 8 } else { 1 };
        let measure_peer = || measure(&std::env::current_exe()?, &["--peer", workload.model], file, limit);
        let peer = (!WITHOUT_PEER.contains(&workload.model)).then(measure_peer).transpose()?;
        // The peer ignores the order of a client's transactions if their timestamps are equal.
        let ignores_sessions = workload.model == "transactions" && workload.tick > 1;
        if is_faulty && ignores_sessions && peer.as_ref().is_some_and(|peer| peer.passes == Some(true)) {
            continue;
        }
        if [ours.passes, peer.as_ref().and_then(|peer| peer.passes)].contains(&Some(is_faulty)) {
            return Err(format!(
                "wrong or conflicting verdicts on `{}` as {}",
                file.display(),
                workload.model
            )
            .into());
        }
        return Ok(Some((ours, peer)));
    }
    Ok(None)
}

fn describe_machine() -> String {
    let info = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let name = info.lines().find_map(|line| line.strip_prefix("model name")?.split_once(": "));
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    format!("{}, {cores} cores", name.map_or("an unknown processor", |(_, name)| name))
}

/// Measures the rows that contain `filter`, printing each, and returns the report.
fn benchmark(anachron: &Path, filter: &str, first_seed: u64) -> Result<String> {
    let file = std::env::temp_dir().join(format!("end-to-end-benchmark-{}.jsonl", std::process::id()));
    let mut table = String::new();
    let mut by_format = String::new();
    for workload in workloads() {
        if workload.model == "register"
            && workload.keys > 1
            && workload.fault == Fault::Rollback
            && "formats".contains(filter)
        {
            by_format = formats::benchmark(anachron, &workload, &file)?;
            by_format += &formats::benchmark_failures(anachron, &workload, first_seed, &file)?;
            println!("{by_format}");
        }
        for (is_faulty, verdict) in [(false, "passes"), (true, "fails")] {
            let label = format!("{} {verdict} |", describe(&workload));
            // With so many clients on so few values, concurrent writes explain any rollback.
            let hides_faults = workload.clients >= 50 && workload.values.is_some();
            if !label.contains(filter) || is_faulty && hides_faults {
                continue;
            }
            let (ours, peer) = compare(anachron, &workload, is_faulty, first_seed, &file)?
                .ok_or_else(|| format!("no seed gives a violation for {label}"))?;
            fs::remove_file(&file)?;
            let row = if let Some(peer) = peer {
                format!("{label} {ours} | {peer} |")
            } else {
                format!("{label} {ours} | no peer |")
            };
            println!("{row}");
            writeln!(table, "{row}")?;
        }
    }
    let recordings =
        if "recordings".contains(filter) { recordings::benchmark(anachron)? } else { String::new() };
    print!("{recordings}");

    Ok(format!(
        "{HEADING}\n\
         Generated by `cargo run --release --manifest-path comparisons/checkers/end-to-end/Cargo.toml -- {}` \
         on {}.\n\n\
         Each figure is the CPU time of a whole process that reads a JSON Lines file and prints its result. \
         `anachron check --threads 1 --model MODEL` also prints a linearization or an explained counterexample. The peer, \
         porcupine-rs 0.3.0 with `serde_json` and each model's own state, prints only a verdict. It stops at the first key that fails, whereas Anachron \
         examines every key to find the earliest violation. A time under 5 s is the fastest of {RUNS} runs, and `>` marks a process that was stopped without a verdict.\n\n\
         The histories come from an atomic object, with unique values unless a row says otherwise. In a failing history, the \
         object forgets its last {FORGOTTEN} operations once, three quarters of the way through. In a row marked \
         \"retry\", it applies one update twice instead. In a row marked \"lag\", {STALE_PERCENT}% of the reads miss the last update, \
         so most keys fail. With \"one stale read\", a single read does. An operation lasts about 1,000 units of time, so coarse clock ticks \
         make many timestamps equal. The `etcd` and `watch` \
         histories end with a watch on every key. `{PYTHON_MODEL}` is a model in Python, whose time includes the interpreter's.\n\n\
         | model | operations | clients | history | anachron | porcupine-rs |\n\
         |---|---|---|---|---|---|\n{table}{by_format}{recordings}",
        anachron.display(),
        describe_machine()
    ))
}

fn update_report(report: &str) -> Result<()> {
    let path = "reports/end-to-end.md";
    fs::write(path, report)
        .map_err(|error| format!("cannot write `{path}`: {error}\nhint: run from the repository root").into())
}

fn run(arguments: &[&str]) -> Result<ExitCode> {
    match *arguments {
        ["--peer", reader, ref files @ ..] => {
            let mut all_pass = true;
            for file in files {
                let passes = peer::is_linearizable(reader, &fs::read_to_string(file)?)?;
                println!("{}", if passes { "linearizable" } else { "not linearizable" });
                all_pass &= passes;
            }
            return Ok(u8::from(!all_pass).into());
        }
        ["--parse", file] => println!("{}", formats::sum_numbers(file)?),
        [anachron] if !anachron.starts_with('-') => update_report(&benchmark(anachron.as_ref(), "", 1)?)?,
        [anachron, filter] => drop(benchmark(anachron.as_ref(), filter, 1)?),
        [anachron, filter, seed] => drop(benchmark(anachron.as_ref(), filter, seed.parse()?)?),
        _ => return Err("usage: end-to-end-benchmark ANACHRON [FILTER [SEED]]".into()),
    }
    Ok(ExitCode::SUCCESS)
}

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    run(&arguments.iter().map(String::as_str).collect::<Vec<_>>()).unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::from(2)
    })
}
