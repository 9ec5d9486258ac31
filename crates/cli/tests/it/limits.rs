//! Memory limits, measured from outside: what the system says that the program took.

use std::fmt::Write as _;
use std::fs;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anachron_checker::Model;
use anachron_checker::testing::{Shape, initial, linearizable};
use anachron_history::write_json_lines;

use crate::harness::Folder;
use crate::streams::{code as ended, signal};

const MEGABYTE: usize = 1 << 20;

/// What the program takes whatever it does: its code, its threads, a small history.
const PROGRAM: usize = 24 * MEGABYTE;

/// A history that takes a search gigabytes: many clients, few values, and some outcomes that nobody knows.
fn wide(model: Model) -> Vec<u8> {
    let shape = Shape {
        model,
        operations: 1_500,
        concurrency: 60,
        values: 3,
        keys: 1,
        unknown_permille: 60,
        seed: 3,
    };
    let mut text = Vec::new();
    write_json_lines(&linearizable(&shape), &mut text).expect("memory takes everything");
    text
}

fn open(folder: &Folder, name: &str) -> fs::File {
    fs::File::open(folder.path().join(name)).expect("it was written")
}

/// A call for which the shell leaves so many KiB of address space.
fn within(kilobytes: usize, folder: &Folder, call: &str) -> Command {
    let program = env!("CARGO_BIN_EXE_anachron");
    let mut command = Command::new("sh");
    command.args(["-c", &format!("ulimit -v {kilobytes} && exec {program} {call}")]);
    command.current_dir(folder.path()).env_clear();
    command
}

/// What became of a call: its exit code, the most memory that it had, and what it said.
struct Measured {
    code: Option<i32>,
    peak: usize,
    said: String,
}

/// Runs a call to its end. Its memory is looked at every few milliseconds; the system remembers the most that it was.
fn measure(mut command: Command) -> Measured {
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    let mut peak = 0;
    while child.try_wait().expect("it can be waited for").is_none() {
        peak = peak.max(peak_of(&child).unwrap_or(0));
        std::thread::sleep(Duration::from_millis(2));
    }
    let output = child.wait_with_output().expect("it ended");
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    Measured { code: output.status.code(), peak, said }
}

fn peak_of(child: &Child) -> Option<usize> {
    let status = fs::read_to_string(format!("/proc/{}/status", child.id())).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    line.split_whitespace().next()?.parse::<usize>().ok()?.checked_mul(1024)
}

#[test]
fn a_search_stays_within_its_memory() {
    let folder = Folder::new();
    for model in [Model::Queue, Model::Stack] {
        folder.file("wide.jsonl", wide(model));
        for (input, limit) in [("wide.jsonl", 50), ("wide.jsonl", 150), ("-", 100)] {
            let call = format!("check {input} --model {model} --memory {limit}MB --budget 8s");
            let mut command = folder.anachron(&call).command();
            command.stdin(open(&folder, "wide.jsonl"));
            let Measured { code, peak, said } = measure(command);
            assert!(matches!(code, Some(0 | 3)), "{call}: {code:?} {said}");
            assert!(peak <= limit * MEGABYTE + PROGRAM, "{call}: {} MB", peak / MEGABYTE);
        }
    }
}

/// The same where the shell sets the limit, which ends a program that goes beyond it.
#[test]
fn a_limit_of_the_shell_is_no_crash() {
    let folder = Folder::new();
    for model in [Model::Queue, Model::Stack] {
        folder.file("wide.jsonl", wide(model));
        for input in ["wide.jsonl", "-"] {
            let call = format!("check {input} --model {model} --budget 8s");
            let mut command = within(700_000, &folder, &call);
            command.stdin(open(&folder, "wide.jsonl"));
            let Measured { code, said, .. } = measure(command);
            assert!(matches!(code, Some(0 | 3)), "{call}: {code:?} {said}");
        }
    }
}

/// What runs a story and judges it, with a queue that no search decides.
#[test]
fn every_command_that_judges_stays_within_its_memory() {
    let folder = Folder::new();
    folder.file("queue.json", include_str!("../data/queue.json"));
    for call in [
        "run queue.json --seed 1",
        "sweep queue.json --seeds 0..3",
        "shrink queue.json --seed 1",
        "catalogue queue.json",
    ] {
        let call = format!("{call} --budget 2s");
        let limited = measure(folder.anachron(&format!("{call} --memory 60MB")).command());
        assert!(limited.peak <= 60 * MEGABYTE + PROGRAM, "{call}: {} MB", limited.peak / MEGABYTE);
        for Measured { code, said, .. } in [limited, measure(within(600_000, &folder, &call))] {
            assert_eq!(code, Some(3), "{call}: {said}");
        }
    }
}

/// What a limit once ended ends at the same seed no more, nor when it goes on.
#[test]
fn a_sweep_within_a_limit_goes_on() {
    let folder = Folder::new();
    folder.file("queue.json", include_str!("../data/queue.json"));
    let limited = |call: &str| within(600_000, &folder, &format!("{call} --budget 1s"));
    let mut sweep = limited("sweep queue.json --seeds 0..4 --threads 1 --out all.jsonl");
    let mut child = sweep.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
    while !folder.path().join("all.jsonl").exists() {
        assert_eq!(child.try_wait().expect("it can be waited for"), None);
        std::thread::sleep(Duration::from_millis(10));
    }
    std::thread::sleep(Duration::from_millis(500));
    signal(&child, "KILL");
    assert_eq!(ended(child.wait().expect("it ends")), Some(137));
    let Measured { code, said, .. } = measure(limited("sweep queue.json --resume all.jsonl"));
    assert_eq!(code, Some(3), "{said}");
    assert!(folder.read("all.jsonl").contains("\"complete\":true"), "{}", folder.read("all.jsonl"));
}

/// A trace that is written down is kept as far as the memory goes; the run says what it left out.
#[test]
fn a_run_keeps_its_trace_within_its_memory() {
    let folder = Folder::new();
    let story = r#"{"id": "long", "title": "t", "story": "s", "notice": "n", "source": "-", "model": "register", "duration": "10min",
        "cluster": {"nodes": 5, "network": {"latency": "5ms"}},
        "clients": [{"name": "c", "node": {"leader": "nodes"}, "timeout": "1s",
            "workload": {"operations": 50, "mix": {"read": 1, "write": 1}, "think_time": "5s"}}],
        "variants": [{"name": "raft", "title": "t", "strategy": {"name": "raft"}, "expect": {"verdict": "linearizable"}}]}"#;
    folder.file("long.json", story);
    let whole = measure(folder.anachron("run long.json --trace whole.jsonl").command());
    let call = "run long.json --trace part.jsonl --memory 40MB";
    let Measured { code, peak, said } = measure(folder.anachron(call).command());
    assert_eq!((code, whole.code), (Some(0), Some(0)), "{said}");
    assert!(peak <= 40 * MEGABYTE + PROGRAM && peak < whole.peak, "{} MB", peak / MEGABYTE);
    assert!(said.contains("The trace was truncated"), "{said}");
    assert!(!whole.said.contains("The trace was truncated"), "{}", whole.said);
}

/// Each client has links of its own to every node, and a name in every text: neither may grow with the square of their number.
#[test]
fn a_run_of_ten_thousand_clients_is_told_in_the_memory_of_its_sweep() {
    let folder = Folder::new();
    let story = r#"{"id": "many", "title": "t", "story": "s", "notice": "n", "source": "-", "model": "register", "duration": "2s",
        "afterwards": {"heal": false}, "cluster": {"nodes": 3},
        "clients": [{"name": "c", "count": 10000, "node": {"leader": "nodes"}, "timeout": "1s", "retry": {"attempts": 100},
            "workload": {"operations": 2, "mix": {"read": 4, "write": 1}, "think_time": "300ms"}}],
        "variants": [{"name": "raft", "title": "t", "strategy": {"name": "raft", "options": {"reads": "lease"}},
            "expect": {"verdict": "linearizable"}}]}"#;
    folder.file("many.json", story);
    let swept = measure(folder.anachron("sweep many.json --seeds 0..1").command());
    let Measured { code, peak, said } = measure(folder.anachron("run many.json --seed 0").command());
    assert_eq!((code, swept.code), (Some(0), Some(0)), "{said}");
    assert!(said.contains("20,000 operations") && said.lines().count() < 200, "{said}");
    assert!(peak <= swept.peak + PROGRAM, "{} MB, and {} MB swept", peak / MEGABYTE, swept.peak / MEGABYTE);
}

/// Each thread would set 64 MiB of address space aside for itself.
#[test]
fn threads_share_a_small_address_space() {
    let folder = Folder::new();
    let shrink = "shrink campaign-abd+abd-writer-skips-query --seed 0 --most-runs 100 --out small.json";
    for call in
        ["catalogue lamport-1-5-1", "campaign raft-lease --seeds 0..2", "matrix raft-lease --seeds 1", shrink]
    {
        let Measured { code, said, .. } = measure(within(250_000, &folder, call));
        assert_eq!(code, Some(0), "{call}: {said}");
    }
    // What can't be done with less is not begun.
    let story = include_str!("../data/queue.json").replace("\"operations\": ", "\"operations\": 1000");
    folder.file("long.json", story);
    for call in [shrink, "site public", "run long.json", "sweep long.json --seeds 0..2"] {
        let Measured { code, said, .. } = measure(within(80_000, &folder, call));
        assert!(code == Some(70) && said.contains("not enough memory"), "{call}: {code:?} {said}");
    }
}

/// Writes of new values, each read by the next client.
fn register(operations: usize) -> String {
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
        .expect("a string");
    }
    text
}

/// A value, and a client's name: what they take is their text a few times, what is said of them stays short, and Ctrl-C ends it.
#[test]
fn a_text_of_any_length_is_read_and_no_more() {
    const LENGTH: usize = 30 * MEGABYTE;
    let folder = Folder::new();
    let long = "a".repeat(LENGTH);
    for (client, value) in [("x", &*long), (&*long, "x")] {
        let written =
            format!(r#"{{"client":"{client}","f":"write","arg":"{value}","ret":null,"call":1,"return":2}}"#);
        let read = r#"{"client":"y","f":"read","arg":null,"ret":5,"call":3,"return":4}"#;
        folder.file("long.jsonl", format!("{written}\n{read}\n"));
        let call = |input: &str| {
            let call = format!("check {input} --model register --certificate proof.json");
            let mut command = folder.anachron(&call).command();
            command.stdin(open(&folder, "long.jsonl"));
            command
        };
        for input in ["long.jsonl", "-"] {
            let Measured { code, peak, said } = measure(call(input));
            assert!(code == Some(1) && said.len() < 5_000, "{input}: {code:?} {}", said.len());
            // The proof replays the operations, and keeps what each leaves.
            assert!(peak <= 7 * LENGTH + PROGRAM, "{input}: {} MB", peak / MEGABYTE);
            let mut command = call(input);
            let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
            std::thread::sleep(Duration::from_millis(30));
            signal(&child, "INT");
            assert_eq!(ended(child.wait().expect("it ends")), Some(130), "{input}");
        }
    }
}

/// A file that the shell opens comes as fast as it is read, and takes little more than a few lines.
#[test]
fn a_redirected_file_is_not_kept() {
    let folder = Folder::new();
    for model in [Model::Register, Model::Queue] {
        let initial =
            if model.has_initial() { format!(" --initial {}", initial(model)) } else { String::new() };
        let peak_of = |operations| {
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
            write_json_lines(&linearizable(&shape), &mut text).expect("memory takes everything");
            folder.file("long.jsonl", text);
            // A quarter of the memory is what may be kept of a queue.
            let mut command =
                folder.anachron(&format!("check - --model {model}{initial} --memory 40MB")).command();
            command.stdin(open(&folder, "long.jsonl"));
            let Measured { code, peak, said } = measure(command);
            assert_eq!(code, Some(0), "{said}");
            assert_eq!(said.contains("checked incrementally"), operations > 1_000, "{said}");
            peak
        };
        let (short, long) = (peak_of(100), peak_of(250_000));
        assert!(long <= short + 12 * MEGABYTE, "{model}: {} and {} MB", short / MEGABYTE, long / MEGABYTE);
    }
}

#[test]
fn a_file_that_needs_more_memory_than_there_is_is_refused() {
    let folder = Folder::new();
    folder.file("long.jsonl", register(300_000));
    let call = "check long.jsonl --model register --initial 0";
    let Measured { code, said, .. } = measure(within(110_000, &folder, call));
    assert_eq!(code, Some(70), "{said}");
    assert!(said.contains("not enough memory to read long.jsonl"), "{said}");
}

/// A file above 64 MB is judged while it is read.
#[test]
fn a_long_history_is_not_kept() {
    let folder = Folder::new();
    let mut text = register(1_000_000);
    folder.file("long.jsonl", &text);
    let call = "check long.jsonl --model register --initial 0";
    let Measured { code, peak, said } = measure(folder.anachron(call).command());
    assert_eq!(code, Some(0), "{said}");
    assert!(said.contains("1,000,000 operations") && said.contains("linearizable"), "{said}");
    assert!(peak <= text.len(), "{} MB", peak / MEGABYTE);
    text.push_str(
        "{\"client\":1,\"f\":\"read\",\"arg\":null,\"ret\":7,\"call\":90000000,\"return\":90000001}\n",
    );
    folder.file("long.jsonl", &text);
    let Measured { code, peak, said } = measure(folder.anachron(call).command());
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("among 1,000,001 operations;") && said.contains("NOT LINEARIZABLE"), "{said}");
    assert!(peak <= text.len(), "{} MB", peak / MEGABYTE);
}
