//! Saved files: compatibility with older versions, corruption, durability and protection against overwriting.

use std::fs;
use std::hash::Hasher as _;
use std::io::{BufRead as _, BufReader, Read as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anachron_experiment::ENGINE;
use anachron_trace::FingerprintHasher;

use crate::harness::{TestDir, report_skip};
use crate::signals::{ProcessGroup, interrupt, spawn_piped, wait_for_exit};

/// The scenario of the sweep files that engine version 2 wrote. The `cut` files come from a killed sweep.
const SCENARIO: &str = include_str!("../data/sweeps-engine-2/story.json");
const SWEEP: &str = "sweep scenario.json --seeds 0..12";

fn fixture() -> TestDir {
    let dir = TestDir::new();
    dir.write("scenario.json", SCENARIO);
    dir
}

/// Replaces the first `from` at or after the last occurrence of `marker` with `to`.
fn replace_after_last(text: &str, marker: &str, from: &str, to: &str) -> String {
    let position = text.rfind(marker).unwrap_or_else(|| panic!("no {marker} in {text}"));
    let (before, after) = text.split_at(position);
    assert!(after.contains(from), "{after}");
    format!("{before}{}", after.replacen(from, to, 1))
}

#[test]
fn old_sweep_files_can_be_merged() {
    let dir = fixture();
    let read_old = |name: &str| {
        let path = format!("{}/tests/data/sweeps-engine-2/{name}", env!("CARGO_MANIFEST_DIR"));
        fs::read_to_string(path).expect("the file exists")
    };
    for extension in ["jsonl", "csv"] {
        let (first_shard, second_shard, partial) =
            (format!("part-1.{extension}"), format!("part-2.{extension}"), format!("cut.{extension}"));
        dir.write(&first_shard, read_old(&first_shard)).write(&second_shard, read_old(&second_shard));
        dir.anachron(&format!("merge {first_shard} {second_shard} --out merged.{extension}"))
            .run()
            .assert_code(1);
        dir.write(&partial, read_old(&partial));
        let resumed = dir.anachron(&format!("sweep scenario.json --resume {partial}")).run();
        resumed.assert_code(2).assert_stderr_has("engine version 2");
    }
    let merge =
        dir.write("whole.jsonl", read_old("whole.jsonl")).anachron("merge whole.jsonl --out again.jsonl");
    merge
        .run()
        .assert_code(1)
        .assert_stdout_has("followers, leader: an earlier release measured stale-reads");
}

#[test]
fn old_and_corrected_definitions_are_not_merged() {
    let dir = fixture();
    let old = include_str!("../data/sweeps-engine-2/part-1.jsonl");
    dir.write("old.jsonl", old.replace("\"engine\":2,", &format!("\"engine\":{ENGINE},")));
    dir.anachron("sweep scenario.json --resume old.jsonl")
        .run()
        .assert_code(0)
        .assert_stdout_has("earlier release measured");
    dir.anachron(&format!("{SWEEP} --metric stale-reads --shard 2/2 --out new.jsonl")).run().assert_code(0);
    let merged = dir.anachron("merge old.jsonl new.jsonl --out all.jsonl").run();
    merged.assert_code(2).assert_stderr_has("other definitions of these metrics: stale-reads");
}

/// The shards have only a hash of the text of `lamport-1-5-1`, whose prose has changed since.
#[test]
fn a_file_without_a_behavior_hash_opens_after_its_scenario_is_reworded() {
    for text in [
        include_str!("../data/sweeps-released-scenario/shard-1.jsonl"),
        include_str!("../data/sweeps-released-scenario/shard-1-with-set.jsonl"),
    ] {
        let dir = TestDir::new();
        dir.write("old.jsonl", text);
        let results = anachron::sweeps::Results::open(dir.path().join("old.jsonl")).expect("the file opens");
        assert_eq!(results.runs(), 6);

        let resumed = dir.anachron("sweep lamport-1-5-1 --seeds 0..4 --shard 1/2 --resume old.jsonl").run();
        resumed.assert_code(2).assert_stderr_has("a different scenario");
        assert_eq!(dir.read("old.jsonl"), text);
    }
}

/// Returns a copy of an artefact that uses every command allowed in one. Its recorded output and scenario
/// descriptions are worded differently from this build's.
fn old_artefact() -> TestDir {
    let dir = TestDir::new();
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/artefact-text-format-1");
    for entry in fs::read_dir(directory).expect("the artefact exists") {
        let entry = entry.expect("a directory entry");
        fs::copy(entry.path(), dir.path().join(entry.file_name())).expect("the file is copied");
    }
    dir
}

#[test]
fn artefact_with_different_wording_is_compared_by_its_data() {
    old_artefact()
        .anachron("reproduce .")
        .run()
        .assert_stdout_has("8 of 14 figures reproduced, 6 not compared")
        .assert_stdout_has("matrix: not compared\n    its results are only in text")
        .assert_stdout_has("its command needs `compare --rewrite-scenario`, which release 2eaee26b")
        .assert_code(3);
}

#[test]
fn artefact_with_different_results_fails() {
    let checksum = |text: &str| {
        let mut hasher = FingerprintHasher::default();
        hasher.write(text.as_bytes());
        hasher.fingerprint().to_string()
    };
    let edits = [
        ("output-2.txt", "\"lost\":3", "\"lost\":4"),
        ("all.csv", "not-linearizable", "linearizable"),
        ("all.jsonl", "\"stale-read\"", "\"phantom\""),
        ("small.json", "\"nodes\": 2", "\"nodes\": 3"),
    ];
    let dir = old_artefact();
    for (name, from, to) in edits {
        let old = dir.read(name);
        assert!(old.contains(from), "{name} has no {from}");
        let new = old.replace(from, to);
        // Update the manifest, so that the artefact looks as if it had recorded these results.
        let manifest = dir.read("artefact.json").replace(&checksum(&old), &checksum(&new));
        dir.write(name, new).write("artefact.json", manifest);
    }
    let output = dir.anachron("reproduce .").run().assert_code(4);
    for (name, ..) in edits {
        assert!(output.stdout.contains(&format!("{name} differs")), "{name}: {}", output.stdout);
    }
}

/// Usage errors are detected before the file is modified, and repeating a command does not rerun a finished
/// sweep.
#[test]
fn finished_sweep_is_not_overwritten() {
    let dir = fixture();
    for name in ["all.jsonl", "all.csv"] {
        let sweep = format!("{SWEEP} --measure violations --out {name}");
        let first = dir.anachron(&sweep).run().assert_code(1);
        let complete = dir.read(name);
        let assert_unchanged = || assert_eq!(dir.read(name), complete);
        let again = dir
            .anachron(&sweep)
            .run()
            .assert_code(1)
            .assert_stderr_has("already contains this sweep, so no seed was added");
        assert_eq!(again.stdout, first.stdout);
        assert_unchanged();
        let assert_rejected = |args: &str| dir.anachron(args).run().assert_code(2);
        assert_rejected(&format!("{sweep} --plot nowhere/a.svg")).assert_stderr_has("directory not found");
        assert_rejected(&format!("{sweep} --replace --plot nowhere/a.svg"))
            .assert_stderr_has("directory not found");
        assert_rejected(&sweep.replace("0..12", "0..9")).assert_stderr_has("it covers seeds 0..12");
        assert_rejected(&format!("{sweep} --variant leader")).assert_stderr_has("--replace");
        assert_rejected(&format!("run scenario.json --history {name}"))
            .assert_stderr_has("is not a simulated history");
        assert_unchanged();
        dir.anachron(&format!("sweep scenario.json --seeds 0..9 --out {name} --replace"))
            .run()
            .assert_code(1);
        assert_ne!(dir.read(name), complete);
    }
    dir.write("notes.jsonl", "mine\n");
    dir.anachron(&format!("{SWEEP} --out notes.jsonl --replace"))
        .run()
        .assert_code(2)
        .assert_stderr_has("is not a sweep file");
    assert_eq!(dir.read("notes.jsonl"), "mine\n");
    // The plot's data would go to `all.csv`, which already holds a sweep.
    dir.anachron(&format!("{SWEEP} --plot all.svg"))
        .run()
        .assert_code(2)
        .assert_stderr_has("`all.csv`: it exists, and is not a plot's data");
}

#[test]
fn merge_overwrites_only_results_it_includes() {
    let dir = fixture();
    for (name, seeds) in [("one.jsonl", "0..6"), ("two.jsonl", "6..12"), ("late.jsonl", "50..52")] {
        dir.anachron(&format!("sweep scenario.json --seeds {seeds} --out {name}")).run();
    }
    dir.anachron("merge one.jsonl --out all.jsonl").run().assert_code(1);
    dir.anachron("merge one.jsonl two.jsonl --out all.jsonl").run().assert_code(1);
    let all = dir.read("all.jsonl");
    dir.anachron("merge late.jsonl --out all.jsonl")
        .run()
        .assert_code(2)
        .assert_stderr_has("it covers seeds 0..12");
    dir.anachron("merge two.jsonl --out one.jsonl").run().assert_code(2).assert_stderr_has("--replace");
    assert_eq!(dir.read("all.jsonl"), all);
    dir.anachron("merge late.jsonl --out all.jsonl --replace").run().assert_code(0);
    assert_ne!(dir.read("all.jsonl"), all);
}

#[test]
fn corruption_is_detected_and_file_is_unchanged() {
    let dir = fixture();
    dir.anachron(&format!("{SWEEP} --every-run --out whole.jsonl")).run().assert_code(1);
    dir.anachron(&format!("{SWEEP} --every-run --out whole.csv")).run().assert_code(1);
    let complete = dir.read("whole.jsonl");
    // Corrupt a run record, the summary, a record's kind and the checksum's name, and delete a line.
    let lines: Vec<&str> = complete.lines().collect();
    for corrupted in [
        replace_after_last(&complete, "\"seed\":7", "\"core\":", "\"cora\":"),
        replace_after_last(&complete, "\"kind\":\"end\"", "\"seeds\":12", "\"seeds\":13"),
        replace_after_last(&complete, "\"kind\":\"end\"", "end", "and"),
        replace_after_last(&complete, "\"checksum\"", "checksum", "checkbum"),
        [&lines[..3], &lines[4..]].concat().join("\n"),
    ] {
        assert_ne!(corrupted, complete);
        dir.write("damaged.jsonl", &corrupted);
        dir.anachron("merge damaged.jsonl --out all.jsonl")
            .run()
            .assert_code(2)
            .assert_stderr_has("corrupted");
        dir.anachron("sweep scenario.json --resume damaged.jsonl")
            .run()
            .assert_code(2)
            .assert_stderr_has("corrupted");
        assert_eq!(dir.read("damaged.jsonl"), corrupted);
    }
    let table = dir.read("whole.csv");
    dir.write("whole.csv", table.replacen("linearizable", "linearisable", 1));
    dir.anachron("merge whole.csv --out all.csv")
        .run()
        .assert_code(2)
        .assert_stderr_has("its rows do not match their checksum");
    // An editor may strip the final line feed. That is not corruption.
    dir.write("whole.csv", table.trim_end()).write("short.jsonl", complete.trim_end());
    dir.anachron("merge whole.csv --out all.csv").run().assert_code(1);
    dir.anachron("merge short.jsonl --out all.jsonl").run().assert_code(1);
    assert_eq!((dir.read("all.csv"), dir.read("all.jsonl")), (table, complete.clone()));
    let newer = complete.replacen("{\"v\":1,", "{\"v\":2,", 1);
    dir.write("newer.jsonl", newer)
        .anachron("merge newer.jsonl --out b.jsonl")
        .run()
        .assert_code(2)
        .assert_stderr_has("version 2");
}

/// A killed sweep has several checkpoints, and one intact checkpoint is enough to resume.
#[test]
fn resume_uses_last_checkpoint_before_corruption() {
    let dir = fixture();
    // Checkpoints are written at intervals of real time, so the sweep must not finish on a fast machine.
    let sweep = "sweep scenario.json --seeds 0..100_000_000 --threads 1";
    let mut child = spawn_piped(dir.anachron(&format!("{sweep} --out cut.jsonl")).into_command());
    let start = Instant::now();
    let checkpoints = || {
        let text = fs::read_to_string(dir.path().join("cut.jsonl")).unwrap_or_default();
        text.matches("\"kind\":\"checkpoint\"").count()
    };
    while checkpoints() < 2 {
        assert!(start.elapsed() < Duration::from_mins(1), "the sweep did not write two checkpoints in time");
        std::thread::sleep(Duration::from_millis(50));
    }
    child.kill().expect("the child can be killed");
    child.wait().expect("the process exits");
    let partial = dir.read("cut.jsonl");
    dir.write(
        "cut.jsonl",
        replace_after_last(&partial, "\"kind\":\"checkpoint\"", "\"seeds\":", "\"seeds\":1"),
    );
    let child = spawn_piped(dir.anachron(&format!("{sweep} --resume cut.jsonl")).into_command());
    std::thread::sleep(Duration::from_millis(300));
    interrupt(&child);
    let (code, _, stderr) = wait_for_exit(child);
    assert!(code != Some(2) && stderr.contains("resuming from seed "), "{code:?} {stderr}");
}

/// Only data that has been synced is certain to survive a power failure.
#[test]
fn checkpoints_are_synced() {
    let dir = fixture();
    let sweep =
        dir.anachron("sweep scenario.json --seeds 0..100_000_000 --threads 1 --out all.jsonl").into_command();
    let mut command = Command::new("strace");
    command.args(["-f", "-y", "-o", "calls", "-e", "trace=fsync,fdatasync"]);
    command.arg(sweep.get_program()).args(sweep.get_args()).current_dir(dir.path()).process_group(0);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let Ok(mut child) = command.spawn() else { return report_skip("strace is not installed") };
    let group = ProcessGroup(child.id());
    let has_checkpoint = || {
        let text = fs::read_to_string(dir.path().join("all.jsonl"));
        text.is_ok_and(|text| text.contains("\"kind\":\"checkpoint\""))
    };
    while !has_checkpoint() {
        if child.try_wait().expect("the child can be polled").is_some() {
            return report_skip("strace cannot trace processes on this machine");
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    assert!(group.signal("INT"));
    child.wait().expect("the process exits");
    let syscalls = dir.read("calls");
    // The file is unnamed when it is opened, so strace shows only its directory.
    let is_output_sync = |line: &&str| line.contains("sync(") && line.contains("anachron-cli-");
    let synced = syscalls.lines().filter(is_output_sync).filter(|line| line.ends_with("= 0")).count();
    assert!(synced > 1, "expected one sync for the checkpoint and one for the end record: {syscalls}");
}

/// After either failure, the sweep can be resumed and produces the same bytes.
#[test]
fn sweep_resumes_after_full_disk_or_closed_pipe() {
    let dir = fixture();
    let sweep = "sweep scenario.json --seeds 0..400 --every-run";
    dir.anachron(&format!("{sweep} --out whole.jsonl")).run().assert_code(1);
    let complete = dir.read("whole.jsonl");
    let program = env!("CARGO_BIN_EXE_anachron");
    let script = format!(
        "mkdir small && mount -t tmpfs -o size=64k none small || exit 9
         {program} {sweep} --out small/all.jsonl > /dev/null; echo \"code $?\"
         mount -t tmpfs -o remount,size=9m none small && {program} {sweep} --resume small/all.jsonl > /dev/null
         cmp small/all.jsonl whole.jsonl && echo same"
    );
    let result = Command::new("unshare").args(["-rm", "sh", "-c", &script]).current_dir(dir.path()).output();
    match result {
        Ok(output) if !output.stdout.is_empty() => {
            let streams =
                [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
            assert_eq!(streams[0], "code 70\nsame\n", "{}", streams[1]);
            assert!(
                streams[1].contains("small/all.jsonl") && streams[1].contains("continue with `--resume`"),
                "{}",
                streams[1]
            );
        }
        _ => report_skip("cannot mount a file system"),
    }
    let mut child =
        spawn_piped(dir.anachron(&format!("{sweep} --output jsonl --out all.jsonl")).into_command());
    let mut line = String::new();
    BufReader::new(child.stdout.take().expect("piped")).read_line(&mut line).expect("a line");
    let (code, _, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(141), "{stderr}");
    dir.anachron(&format!("{sweep} --resume all.jsonl")).run().assert_code(1);
    assert!(dir.read("all.jsonl") == complete, "the resumed output differs");
}

/// The output exceeds the pipe's capacity, so the interrupt arrives after the last run, while the sweep is
/// blocked on stdout.
#[test]
fn interrupt_after_last_seed_is_ignored() {
    let dir = fixture();
    let latencies: Vec<String> = (1..=30).map(|latency| format!("{latency}us")).collect();
    let vary = format!("--vary cluster.network.latency={}", latencies.join(","));
    let args = format!(
        "sweep scenario.json --seeds 0..1 --variant leader {vary} --measure all --out all.jsonl --plot all.svg"
    );
    let mut child = spawn_piped(dir.anachron(&args).into_command());
    let start = Instant::now();
    let is_complete = || {
        fs::read_to_string(dir.path().join("all.jsonl")).is_ok_and(|text| text.contains("\"kind\":\"end\""))
    };
    while !is_complete() {
        assert!(start.elapsed() < Duration::from_mins(1), "the sweep did not finish in time");
        std::thread::sleep(Duration::from_millis(20));
    }
    std::thread::sleep(Duration::from_millis(200));
    interrupt(&child);
    std::thread::sleep(Duration::from_millis(200));
    let mut stdout = String::new();
    child.stdout.take().expect("piped").read_to_string(&mut stdout).expect("UTF-8");
    assert_eq!(child.wait().expect("the process exits").code(), Some(0), "{}", stdout.len());
    assert!(dir.read("all.svg").contains("</svg>"));
}

/// Scenarios that `new` created in earlier versions have no `engine` field and must keep their meaning.
#[test]
fn old_scenarios_meet_their_expectations() {
    let dir = fixture();
    for (name, scenario) in [
        ("first.json", include_str!("../data/scenarios/7cbd060.json")),
        ("second.json", include_str!("../data/scenarios/75e585e.json")),
        ("outcomes.steps", include_str!("../data/scenarios/78a96d8f.steps")),
    ] {
        dir.write(name, scenario).anachron(&format!("catalogue {name}")).run().assert_code(0);
    }
    dir.anachron("new mine").run().assert_code(0);
    let template = dir.read("mine.json");
    let engine = format!("\"engine\": {},", anachron::LATEST_ENGINE);
    assert!(template.contains(&engine), "{template}");
    let other = template.replace(&engine, "\"engine\": 1,");
    dir.write("old.json", other)
        .anachron("run old.json")
        .run()
        .assert_code(1)
        .assert_stderr_has("was written for engine version 1");
}

/// The earliest versions of `run --history` wrote no time unit, and later ones wrote no format version.
#[test]
fn histories_of_each_version_are_read() {
    let dir = TestDir::new();
    dir.anachron("run lost-acked-write-on-failover --history today.jsonl").run().assert_code(1);
    let current = dir.read("today.jsonl");
    assert!(current.starts_with("{\"v\":1,\"time_unit\":\"ns\",\"client\":\"A\""), "{current}");
    for (text, code, expected) in [
        (include_str!("../data/histories/7cbd060.jsonl"), 1, "B read X=5"),
        (include_str!("../data/histories/75e585e.jsonl"), 0, "141 operations · 17 clients · 1 object"),
        (current.as_str(), 1, "22.1 ms"),
    ] {
        let output = dir.write("old.jsonl", text).anachron("check old.jsonl --model register").run();
        assert_eq!(output.assert_code(code).assert_stdout_has(expected).stderr, "");
    }
    let newer = current.replacen("\"v\":1", "\"v\":2", 1);
    dir.write("newer.jsonl", newer)
        .anachron("check newer.jsonl")
        .run()
        .assert_code(2)
        .assert_stderr_has("version 1");
}
