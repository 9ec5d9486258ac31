//! Memory limits, tested against the peak resident set size that the kernel reports.
//!
//! The size of the binary depends on its profile, so no limit or measurement includes it.

use std::fmt::Write as _;
use std::fs;
use std::io::Read as _;
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use anachron_checker::Model;
use anachron_checker::testing::{Shape, initial, linearizable};
use anachron_formats::write_json_lines;
use flate2::Compression;
use flate2::read::GzEncoder;

use crate::harness::{TestDir, cases};
use crate::input_paths::gzip;
use crate::signals::{send_signal, shell_exit_code};

const MEGABYTE: usize = 1 << 20;

/// An allowance for fixed memory use: relocations, threads and a small history.
const BASE_MEMORY: usize = 16 * MEGABYTE;

/// The address space that the binary needs in order to start, in MiB.
static LOAD_SIZE: LazyLock<usize> = LazyLock::new(|| {
    let dir = TestDir::new();
    let fails = |&megabytes: &usize| {
        let output = with_total_ulimit(megabytes, &dir, "--version").output().expect("the shell starts");
        !output.status.success()
    };
    let limits: Vec<usize> = (1..1024).collect();
    limits[limits.partition_point(fails)]
});

/// Writes `wide.jsonl`, a queue history that takes gigabytes to search: it has many clients, few distinct values and many
/// unknown outcomes.
pub(crate) fn write_highly_concurrent_history(dir: &TestDir) {
    dir.write("queue.json", include_str!("../data/queue.json"));
    dir.anachron("run queue.json --seed 1 --budget 1ms --history wide.jsonl --output jsonl")
        .run()
        .assert_code(3);
}

fn open(dir: &TestDir, name: &str) -> fs::File {
    fs::File::open(dir.path().join(name)).expect("the file exists")
}

/// Builds a command that `ulimit -v` allows `megabytes` MiB of address space beyond what it needs in order to start.
pub(crate) fn with_ulimit(megabytes: usize, dir: &TestDir, args: &str) -> Command {
    with_total_ulimit(*LOAD_SIZE + megabytes, dir, args)
}

fn with_total_ulimit(megabytes: usize, dir: &TestDir, args: &str) -> Command {
    let script = format!("ulimit -c 0 && ulimit -v {} && exec \"$0\" {args}", megabytes * 1024);
    let mut command = Command::new("sh");
    command.args(["-c", &script]).arg(dir.anachron("").into_command().get_program());
    command.current_dir(dir.path()).env_clear();
    command
}

/// The exit code, peak memory in bytes, and combined stdout and stderr of a command.
struct Measurement {
    code: Option<i32>,
    peak: usize,
    printed: String,
}

/// Runs a command to completion, polling the kernel's high-water mark of its resident memory.
fn measure(mut command: Command) -> Measurement {
    let mut child =
        command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("the process starts");
    let mut peak = 0;
    while child.try_wait().expect("the child can be polled").is_none() {
        peak = peak.max(peak_memory(&child).unwrap_or(0));
        std::thread::sleep(Duration::from_millis(2));
    }
    let output = child.wait_with_output().expect("the process has exited");
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    Measurement { code: output.status.code(), peak, printed }
}

/// Returns the peak resident memory so far, without the pages of the binary and its libraries.
fn peak_memory(child: &Child) -> Option<usize> {
    let status = fs::read_to_string(format!("/proc/{}/status", child.id())).ok()?;
    let kilobytes = |field: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(field))?;
        line.split_whitespace().next()?.parse::<usize>().ok()
    };
    Some(kilobytes("VmHWM:")?.saturating_sub(kilobytes("RssFile:")?) * 1024)
}

#[test]
fn search_respects_memory_limit() {
    let dir = TestDir::new();
    write_highly_concurrent_history(&dir);
    for (input, limit) in [("wide.jsonl", cases(30, 150)), ("-", cases(10, 100))] {
        let args = format!("check {input} --model queue --memory {limit}MB --budget 1h");
        let mut command = dir.anachron(&args).into_command();
        command.stdin(open(&dir, "wide.jsonl"));
        let Measurement { code, peak, printed } = measure(command);
        assert!(
            code == Some(3) && printed.contains("stopped by the memory limit"),
            "{args}: {code:?} {printed}"
        );
        assert!(peak <= limit * MEGABYTE + BASE_MEMORY, "{args}: {} MB", peak / MEGABYTE);
    }
}

/// Exceeding `ulimit -v` would abort the process.
#[test]
fn search_respects_ulimit() {
    let dir = TestDir::new();
    write_highly_concurrent_history(&dir);
    for input in ["wide.jsonl", "-"] {
        let args = format!("check {input} --model queue --budget 1h");
        let mut command = with_ulimit(cases(40, 620), &dir, &args);
        command.stdin(open(&dir, "wide.jsonl"));
        let Measurement { code, printed, .. } = measure(command);
        assert!(
            code == Some(3) && printed.contains("stopped by the memory limit"),
            "{args}: {code:?} {printed}"
        );
    }
}

/// The parsed list would fit, but not together with the buffer from which it is copied.
#[test]
fn one_long_list_respects_ulimit() {
    let dir = TestDir::new();
    let list = format!("[{}1]", "1,".repeat(9_000_000));
    for text in [
        format!(r#"{{"f":"write","call":0,"return":1,"arg":{list}}}"#),
        format!("f,call,return,arg\nwrite,0,1,\"{list}\"\n"),
    ] {
        dir.write("long", text);
        let Measurement { code, printed, .. } = measure(with_ulimit(520, &dir, "check long"));
        assert_eq!(code, Some(70), "{printed}");
    }
}

#[test]
fn highly_compressed_lists_respect_ulimit() {
    let list = format!("[{}1]", "1,".repeat(1_500_000));
    let line = format!(r#"{{"f":"write","call":0,"return":1,"arg":{list}}}"#) + "\n";
    let mut compressed = Vec::new();
    GzEncoder::new(line.repeat(3).as_bytes(), Compression::best()).read_to_end(&mut compressed).unwrap();
    let dir = TestDir::new();
    dir.write("long.gz", compressed);

    let Measurement { code, printed, .. } = measure(with_ulimit(70, &dir, "check long.gz"));
    assert_eq!(code, Some(70), "{printed}");
}

/// The last line is cut, so the file is read at once. Its number of events is just above a power of two.
#[test]
fn short_events_respect_ulimit() {
    let read = "{:process 0 :type :invoke :f :read :value nil}\n{:process 0 :type :ok :f :read :value nil}\n";
    let dir = TestDir::new();
    dir.write("short.edn", read.repeat(132_000) + "{:process 0 :ty");

    for (limit, expected) in [(70, 70), (250, 3)] {
        let Measurement { code, printed, .. } = measure(with_ulimit(limit, &dir, "check short.edn"));
        assert_eq!(code, Some(expected), "{limit} MB: {printed}");
    }
}

/// Events in tables and in vectors have no braces to count.
#[test]
fn short_rows_respect_ulimit() {
    let dir = TestDir::new();
    dir.write(
        "short.csv",
        "process,type,f,value\n".to_owned() + &"0,invoke,read,\n0,ok,read,\n".repeat(132_000),
    );
    dir.write("short.edn", "[0 :invoke :read] [0 :ok :read nil] ".repeat(132_000));

    for (limit, expected) in [(40, 70), (55, 70), (70, 70), (250, 0)] {
        for file in ["short.csv", "short.edn"] {
            let Measurement { code, printed, .. } =
                measure(with_ulimit(limit, &dir, &format!("check {file}")));
            assert_eq!(code, Some(expected), "{file}, {limit} MB: {printed}");
        }
    }
}

#[test]
fn endless_and_huge_inputs_are_refused_unread() {
    let dir = TestDir::new();
    dir.write("h.jsonl", register_history(2)).write("huge.json", "{");
    let file = fs::File::options().write(true).open(dir.path().join("huge.json")).expect("the file exists");
    file.set_len(1 << 30).expect("a sparse file");
    for args in [
        "merge /dev/zero",
        "run /dev/zero",
        "check /dev/zero",
        "verify /dev/zero h.jsonl",
        "check h.jsonl --mapping /dev/zero",
        "catalogue lamport-1-5-1 --baseline /dev/zero",
        "run huge.json",
    ] {
        let Measurement { code, peak, printed } = measure(with_ulimit(2_000, &dir, args));
        assert_eq!(code, Some(2), "{args}: {printed}");
        assert!(peak < 4 * BASE_MEMORY, "{args}: {} MB", peak / MEGABYTE);
        assert_eq!(printed.contains("limit of 256 MiB"), args == "run huge.json", "{args}: {printed}");
    }
}

/// The trace is truncated to fit the limit, and the output reports the truncation.
#[test]
fn trace_respects_memory_limit() {
    let dir = TestDir::new();
    let scenario = r#"{"id": "long", "title": "t", "story": "s", "notice": "n", "source": "-", "model": "register", "duration": "10min",
        "cluster": {"nodes": 5, "network": {"latency": "5ms"}},
        "clients": [{"name": "c", "node": {"leader": "nodes"}, "timeout": "1s",
            "workload": {"operations": 50, "mix": {"read": 1, "write": 1}, "think_time": "5s"}}],
        "variants": [{"name": "raft", "title": "t", "strategy": {"name": "raft"}, "expect": {"verdict": "linearizable"}}]}"#;
    let (duration, think_time, limit) = cases(("2min", "1s", 4), ("10min", "5s", 40));
    dir.write("long.json", scenario.replace("10min", duration).replace("5s", think_time));
    let unlimited = measure(dir.anachron("run long.json --trace whole.jsonl").into_command());
    let args = format!("run long.json --trace part.jsonl --memory {limit}MB");
    let Measurement { code, peak, printed } = measure(dir.anachron(&args).into_command());
    assert_eq!((code, unlimited.code), (Some(0), Some(0)), "{printed}");
    assert!(peak <= limit * MEGABYTE + BASE_MEMORY && peak < unlimited.peak, "{} MB", peak / MEGABYTE);
    assert!(printed.contains("The trace was truncated"), "{printed}");
    assert!(!unlimited.printed.contains("The trace was truncated"), "{}", unlimited.printed);
}

/// Each client has a link to every node and a name in the report. Neither may take memory quadratic in the
/// number of clients.
#[test]
fn run_with_many_clients_uses_as_little_memory_as_sweep() {
    let dir = TestDir::new();
    let scenario = r#"{"id": "many", "title": "t", "story": "s", "notice": "n", "source": "-", "model": "register", "duration": "2s",
        "afterwards": {"heal": false}, "cluster": {"nodes": 3},
        "clients": [{"name": "c", "count": 10000, "node": {"leader": "nodes"}, "timeout": "1s", "retry": {"attempts": 100},
            "workload": {"operations": 2, "mix": {"read": 4, "write": 1}, "think_time": "300ms"}}],
        "variants": [{"name": "raft", "title": "t", "strategy": {"name": "raft", "options": {"reads": "lease"}},
            "expect": {"verdict": "linearizable"}}]}"#;
    dir.write("many.json", scenario);
    let sweep = measure(dir.anachron("sweep many.json --seeds 0..1").into_command());
    let Measurement { code, peak, printed } = measure(dir.anachron("run many.json --seed 0").into_command());
    assert_eq!((code, sweep.code), (Some(0), Some(0)), "{printed}");
    assert!(printed.contains("20,000 operations") && printed.lines().count() < 200, "{printed}");
    assert!(
        peak <= sweep.peak + BASE_MEMORY,
        "{} MB, and {} MB for the sweep",
        peak / MEGABYTE,
        sweep.peak / MEGABYTE
    );
}

/// By default, glibc reserves 64 MiB of address space for each thread's malloc arena.
#[test]
fn multithreaded_commands_run_under_small_ulimit() {
    let dir = TestDir::new();
    let shrink = "shrink campaign-abd+abd-writer-skips-query --seed 0 --most-runs 100 --out small.json";
    for args in
        ["catalogue lamport-1-5-1", "campaign raft-lease --seeds 0..2", "matrix raft-lease --seeds 1", shrink]
    {
        let Measurement { code, printed, .. } = measure(with_ulimit(180, &dir, args));
        assert_eq!(code, Some(0), "{args}: {printed}");
    }
    // A command that cannot fit within the limit fails before it starts work.
    let scenario = include_str!("../data/queue.json").replace("\"operations\": ", "\"operations\": 1000");
    dir.write("long.json", scenario);
    for args in [shrink, "site public", "run long.json", "sweep long.json --seeds 0..2"] {
        let Measurement { code, printed, .. } = measure(with_ulimit(30, &dir, args));
        assert!(code == Some(70) && printed.contains("not enough memory"), "{args}: {code:?} {printed}");
    }
}

/// Returns a history of unique writes, each followed by a read from the next client.
fn register_history(operations: usize) -> String {
    let mut text = String::new();
    for number in 0..operations {
        let (client, value, call) = (number % 10, number / 2 + 1, number * 10);
        let (f, arg, ret) = if number % 2 == 0 {
            ("write", value.to_string(), "null".to_owned())
        } else {
            ("read", "null".to_owned(), value.to_string())
        };
        let end = call + 9;
        writeln!(
            text,
            r#"{{"client":{client},"f":"{f}","arg":{arg},"ret":{ret},"call":{call},"return":{end}}}"#
        )
        .expect("writing to a String cannot fail");
    }
    text
}

/// With a huge value or client name, memory use is a small multiple of its length, the output stays short and
/// Ctrl-C still works.
#[test]
fn huge_strings_use_bounded_memory() {
    let length = cases(6, 30) * MEGABYTE;
    let dir = TestDir::new();
    let long = "a".repeat(length);
    for (client, value) in [("x", &*long), (&*long, "x")] {
        let write =
            format!(r#"{{"client":"{client}","f":"write","arg":"{value}","ret":null,"call":1,"return":2}}"#);
        let read = r#"{"client":"y","f":"read","arg":null,"ret":5,"call":3,"return":4}"#;
        dir.write("long.jsonl", format!("{write}\n{read}\n"));
        let check = |input: &str| {
            let args = format!("check {input} --model register --certificate proof.json");
            let mut command = dir.anachron(&args).into_command();
            command.stdin(open(&dir, "long.jsonl"));
            command
        };
        for input in ["long.jsonl", "-"] {
            let Measurement { code, peak, printed } = measure(check(input));
            assert!(code == Some(1) && printed.len() < 5_000, "{input}: {code:?} {}", printed.len());
            // The verifier replays the operations and stores the state after each one.
            assert!(peak <= 7 * length + BASE_MEMORY, "{input}: {} MB", peak / MEGABYTE);
            let mut command = check(input);
            let mut child =
                command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the process starts");
            std::thread::sleep(Duration::from_millis(30));
            send_signal(&child, "INT");
            assert_eq!(shell_exit_code(child.wait().expect("the process exits")), Some(130), "{input}");
        }
    }
}

#[test]
fn file_too_large_for_memory_is_rejected() {
    let dir = TestDir::new();
    dir.write("long.jsonl", register_history(300_000));
    let args = "check long.jsonl --model register --initial 0 --verify";
    let Measurement { code, printed, .. } = measure(with_ulimit(50, &dir, args));
    assert_eq!(code, Some(70), "{printed}");
    assert!(printed.contains("not enough memory to read long.jsonl"), "{printed}");
}

#[test]
fn transactions_are_checked_if_their_shared_lists_fit() {
    let mut text = String::new();
    for number in 0..40_000 {
        let key = number / 40;
        let value = number % 40;
        let list = (0..=value).map(|element| element.to_string()).collect::<Vec<_>>().join(" ");
        for (kind, result) in [("invoke", "nil".to_owned()), ("ok", format!("[{list}]"))] {
            let reads = format!(" [:r {key} {result}]").repeat(3);
            writeln!(text, "{{:type :{kind}, :process 0, :f :txn, :value [[:append {key} {value}]{reads}]}}")
                .unwrap();
        }
    }
    let dir = TestDir::new();
    dir.write("append.edn", &text);

    for (limit, expected) in [(85, 0), (45, 70)] {
        let Measurement { code, peak, printed } =
            measure(dir.anachron(&format!("check append.edn --memory {limit}MB")).into_command());
        assert_eq!(code, Some(expected), "{limit} MB: {printed}");
        assert!(peak <= limit * MEGABYTE / 4 * 5, "{} MB", peak / MEGABYTE);
    }
}

/// Starting again with other settings for the allocator must lose neither an argument nor a pipe's contents.
#[test]
fn large_file_is_checked_with_a_mapping_from_a_pipe() {
    let padding = " ".repeat(9 * MEGABYTE);
    let dir = TestDir::new();
    dir.write("large.jsonl", register_history(2).replace("write", "frob") + &padding);
    let program = dir.anachron("").into_command().get_program().to_owned();
    let mut command = Command::new("sh");
    command
        .args(["-c", "echo write=frob | \"$0\" check large.jsonl --mapping /dev/stdin"])
        .arg(program)
        .current_dir(dir.path());

    let Measurement { code, printed, .. } = measure(command);
    assert_eq!(code, Some(0), "{printed}");
}

/// Writes a history with a watch, an etcd report, and a history with a model in Python, each of sequential writes.
fn write_raw_histories(dir: &TestDir, writes: usize) {
    let mut watched =
        r#"{"client":"w","f":"watch","arg":{"from":1},"ret":[],"call":0,"return":1}"#.to_owned();
    let mut etcd = String::new();
    for number in 1..=writes {
        let (call, end, revision) = (10 * number, 10 * number + 5, number + 1);
        let write =
            format!(r#"{{"client":0,"key":"k","f":"write","arg":{number},"call":{call},"return":{end}}}"#);
        watched.extend(["\n", &write]);
        let put = format!(r#"{{"Type":"put-operation","Put":{{"Key":"k","Value":{{"Value":"{number}"}}}}}}"#);
        writeln!(
            etcd,
            r#"{{"ClientId":0,"Input":{{"Type":"txn","Txn":{{"OperationsOnSuccess":[{put}]}}}},"Call":{call},"Output":{{"Txn":{{"Results":[{{}}]}},"Revision":{revision}}},"Return":{end}}}"#
        )
        .expect("writing to memory");
    }
    dir.write("watch.jsonl", watched);
    fs::create_dir_all(dir.path().join("report/client-0")).expect("the directory is writable");
    dir.write("report/client-0/operations.json", etcd);
    dir.write("plain.jsonl", register_history(writes));
    dir.write("model.py", "initial = None\nstep = lambda state, op: (state, op.ret)\n");
}

/// Such histories take several times the memory of others, and cannot be streamed.
#[test]
fn raw_histories_respect_memory_limits() {
    let dir = TestDir::new();
    write_raw_histories(&dir, 40_000);
    for (input, stdin) in [
        ("watch.jsonl", "watch.jsonl"),
        ("-", "watch.jsonl"),
        ("- --verify", "watch.jsonl"),
        ("report", "watch.jsonl"),
        ("report/client-0/operations.json", "watch.jsonl"),
        ("plain.jsonl --model-file model.py", "watch.jsonl"),
        ("- --model-file model.py", "plain.jsonl"),
    ] {
        let args = format!("check {input} --threads 1");
        let mut commands = vec![with_ulimit(40, &dir, &args)];
        // `--memory` does not limit how much of standard input is read for `--verify`.
        commands.extend(
            (input != "- --verify").then(|| dir.anachron(&format!("{args} --memory 32MiB")).into_command()),
        );
        for mut command in commands {
            command.stdin(open(&dir, stdin));
            let Measurement { code, peak, printed } = measure(command);
            assert!(code == Some(70) && printed.contains("not enough memory"), "{args}: {code:?} {printed}");
            assert!(
                peak <= 32 * MEGABYTE + BASE_MEMORY && !printed.contains("check - <"),
                "{args}: {peak} {printed}"
            );
        }
    }
    write_raw_histories(&dir, 3_000);
    for input in ["watch.jsonl", "report"] {
        let Measurement { code, printed, .. } =
            measure(dir.anachron(&format!("check {input} --memory 32MiB")).into_command());
        assert_eq!(code, Some(0), "{input}: {printed}");
    }
}

/// Neither the errors in a scenario nor the edits of the nearby search may take memory quadratic in its size.
#[test]
fn scenarios_with_many_keys_or_errors_need_little_memory() {
    let dir = TestDir::new();
    let operations = vec![serde_json::json!({"f": "write", "arg": 1}); 90];
    let mut scenario =
        serde_json::json!({"strategy": "abd", "clients": [{"name": "A", "operations": operations}]});
    let keys: Vec<String> = (0..5_000).map(|number| format!("k{number}")).chain(["x".to_owned()]).collect();

    scenario["initial"] = keys.iter().map(|key| (key, 0)).collect();
    dir.write("errors.json", scenario.to_string());
    let output = with_ulimit(100, &dir, "run errors.json").output().expect("the shell starts");
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert_eq!((output.status.code(), stderr.matches("error: ").count()), (Some(2), 20), "{stderr}");
    assert!(stderr.contains("further errors are not shown"), "{stderr}");

    scenario["initial"] = 0.into();
    scenario["keys"] = keys.into();
    dir.write("keys.json", scenario.to_string());
    let Measurement { code, printed, .. } = measure(with_ulimit(100, &dir, "run keys.json"));
    assert!(code == Some(0) && printed.contains("Nearby"), "{printed}");
}

mod slow {
    use super::*;

    /// With seed 1, the scenario produces a queue history that is still undecided after 25 times this budget.
    #[test]
    fn simulation_commands_respect_memory_limit() {
        let dir = TestDir::new();
        dir.write("queue.json", include_str!("../data/queue.json"));
        let (limit, ulimit) = cases((16, 80), (60, 520));
        for args in [
            "run queue.json --seed 1",
            "sweep queue.json --seeds 0..2",
            "shrink queue.json --seed 1",
            "catalogue queue.json --max-seeds 2",
        ] {
            let args = format!("{args} --budget 1s");
            let limited = measure(dir.anachron(&format!("{args} --memory {limit}MB")).into_command());
            assert!(limited.peak <= limit * MEGABYTE + BASE_MEMORY, "{args}: {} MB", limited.peak / MEGABYTE);
            for Measurement { code, printed, .. } in [limited, measure(with_ulimit(ulimit, &dir, &args))] {
                assert_eq!(code, Some(3), "{args}: {printed}");
            }
        }
    }

    /// Each read returns the whole list, so the history grows with the square of the operations.
    #[test]
    fn run_that_outgrows_its_memory_names_the_limit() {
        let dir = TestDir::new();
        let run = |operations: usize| {
            let args = format!(
                "run --strategy raft --model list --faults none --report r.html --operations {operations}"
            );
            measure(with_ulimit(400, &dir, &args))
        };
        assert_eq!(run(100).code, Some(0));
        let Measurement { code, printed, .. } = run(30_000);
        assert_eq!(code, Some(70), "{printed}");
        assert!(printed.contains("not enough memory") && printed.contains("MiB"), "{printed}");
        assert!(!dir.path().join("r.html").exists());
    }

    /// After a kill, the sweep resumes and finishes under the same limit.
    #[test]
    fn sweep_resumes_under_ulimit() {
        let dir = TestDir::new();
        dir.write("queue.json", include_str!("../data/queue.json"));
        let limited = |args: &str| with_ulimit(520, &dir, &format!("{args} --budget 1s"));
        let mut sweep = limited("sweep queue.json --seeds 0..4 --threads 1 --out all.jsonl");
        let mut child =
            sweep.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("the process starts");
        while !dir.path().join("all.jsonl").exists() {
            assert_eq!(child.try_wait().expect("the child can be polled"), None);
            std::thread::sleep(Duration::from_millis(10));
        }
        std::thread::sleep(Duration::from_millis(500));
        send_signal(&child, "KILL");
        assert_eq!(shell_exit_code(child.wait().expect("the process exits")), Some(137));
        let Measurement { code, printed, .. } = measure(limited("sweep queue.json --resume all.jsonl"));
        assert_eq!(code, Some(3), "{printed}");
        assert!(dir.read("all.jsonl").contains("\"complete\":true"), "{}", dir.read("all.jsonl"));
    }

    /// A redirected file never makes the checker wait for input. Memory use must still not grow with its length.
    #[test]
    fn redirected_file_is_not_buffered() {
        let dir = TestDir::new();
        for model in [Model::Register, Model::Queue] {
            let initial =
                if model.has_initial() { format!(" --initial {}", initial(model)) } else { String::new() };
            let measure_peak = |operations| {
                let shape = Shape {
                    model,
                    operations,
                    concurrency: 10,
                    values: 0,
                    keys: 1,
                    unknown_permille: 0,
                    seed: 1,
                };
                let mut text = Vec::new();
                write_json_lines(&linearizable(&shape), &mut text).expect("writing to memory");
                dir.write("long.jsonl", text);
                // The checker may buffer up to a quarter of the memory limit.
                let mut command =
                    dir.anachron(&format!("check - --model {model}{initial} --memory 40MB")).into_command();
                command.stdin(open(&dir, "long.jsonl"));
                let Measurement { code, peak, printed } = measure(command);
                assert_eq!(code, Some(0), "{printed}");
                assert_eq!(printed.contains("checked incrementally"), operations > 1_000, "{printed}");
                peak
            };
            let (small_peak, large_peak) = (measure_peak(100), measure_peak(250_000));
            assert!(
                large_peak <= small_peak + 12 * MEGABYTE,
                "{model}: {} and {} MB",
                small_peak / MEGABYTE,
                large_peak / MEGABYTE
            );
        }
    }

    #[test]
    fn events_are_checked_if_their_operations_fit() {
        let mut text = String::new();
        for value in 0..80_000 {
            let key = value % 1_000;
            for (f, argument) in [("write", value.to_string()), ("read", "nil".to_owned())] {
                writeln!(text, "{{:type :invoke, :process 0, :f :{f}, :value [{key} {argument}]}}").unwrap();
                writeln!(text, "{{:type :ok, :process 0, :f :{f}, :value [{key} {value}]}}").unwrap();
            }
        }
        let dir = TestDir::new();
        dir.write("correct.edn", &text);
        dir.write("correct.edn.gz", gzip(&text));
        dir.write("stale.edn", text.replace(":read, :value [0 79000]", ":read, :value [0 0]"));

        for (args, limit, expected) in [
            ("correct.edn --threads 1", 30, 0),
            ("stale.edn --threads 2", 30, 1),
            ("correct.edn", 16, 70),
            ("correct.edn.gz --threads 2", 30, 0),
            ("correct.edn.gz", 16, 70),
        ] {
            let Measurement { code, peak, printed } =
                measure(dir.anachron(&format!("check {args} --memory {limit}MB")).into_command());
            assert_eq!(code, Some(expected), "{args}: {printed}");
            assert!(peak <= limit * MEGABYTE / 4 * 5, "{args}: {} MB", peak / MEGABYTE);
        }
    }

    /// A file larger than 64 MB is checked while it is being read.
    #[test]
    fn large_file_is_checked_incrementally() {
        let dir = TestDir::new();
        let mut text = register_history(1_000_000);
        dir.write("long.jsonl", &text);
        let args = "check long.jsonl --model register --initial 0";
        let Measurement { code, peak, printed } = measure(dir.anachron(args).into_command());
        assert_eq!(code, Some(0), "{printed}");
        assert!(printed.contains("1,000,000 operations") && printed.contains("linearizable"), "{printed}");
        assert!(peak <= text.len(), "{} MB", peak / MEGABYTE);
        text.push_str(
            "{\"client\":1,\"f\":\"read\",\"arg\":null,\"ret\":7,\"call\":90000000,\"return\":90000001}\n",
        );
        dir.write("long.jsonl", &text);
        let Measurement { code, peak, printed } = measure(dir.anachron(args).into_command());
        assert_eq!(code, Some(1), "{printed}");
        assert!(
            printed.contains("among 1,000,001 operations;") && printed.contains("NOT LINEARIZABLE"),
            "{printed}"
        );
        assert!(peak <= text.len(), "{} MB", peak / MEGABYTE);
    }

    /// Each history is linearizable, and has state that grows with every line.
    #[test]
    fn growing_state_respects_memory_limit() {
        let dir = TestDir::new();
        let wide = format!(r#""key":N,"f":"write","arg":"N{}""#, "y".repeat(3_000));
        dir.write("small.jsonl", register_history(10));
        let base = measure(dir.anachron("check small.jsonl").into_command()).peak.max(BASE_MEMORY / 4);
        for (fields, lines) in [
            (r#""key":"kN","f":"write","arg":1"#, 70_000),
            (r#""key":N,"f":"cas","arg":[null,2],"ret":true"#, 50_000),
            (r#""f":"add","arg":"eN""#, 50_000),
            (r#""f":"push","arg":"eN""#, 70_000),
            (r#""f":"txn","arg":[["w","aN",1],["w","bN",1]],"ret":[null,null]"#, 30_000),
            (&wide, 8_000),
        ] {
            let mut text = String::new();
            for line in 0..lines {
                let (fields, call, end) = (fields.replace('N', &line.to_string()), 3 * line, 3 * line + 1);
                writeln!(text, r#"{{"client":1,{fields},"call":{call},"return":{end}}}"#)
                    .expect("writing to memory");
            }
            dir.write("long.jsonl", text);
            for (input, at_limit) in [("-", 3), ("long.jsonl", 70)] {
                let mut command = dir.anachron(&format!("check {input} --memory 16MB")).into_command();
                command.stdin(open(&dir, "long.jsonl"));
                let Measurement { code, peak, printed } = measure(command);
                assert!(
                    code == Some(0) || code == Some(at_limit) && printed.contains("--memory"),
                    "{printed}"
                );
                assert!(peak <= base + 20 * MEGABYTE, "{input} {fields:.40}: {} MB", peak / MEGABYTE);
            }
        }
    }
}
