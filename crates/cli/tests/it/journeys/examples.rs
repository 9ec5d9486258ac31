//! What the laws cannot say, because it compares two journeys or needs a rare input.

use std::fs;
use std::process::Command;
#[cfg(unix)]
use std::time::{Duration, SystemTime};

use anachron::Scenario;
use anachron::scenarios::Source;
use serde_json::Value as Json;

use super::shell::records;
#[cfg(unix)]
use crate::harness::TestOutput;
use crate::harness::{TestDir, anachron};

fn fingerprints(arguments: &str) -> Vec<Json> {
    let output = anachron(&format!("sweep {arguments} --output jsonl")).run();
    records(&output.stdout, "seed").iter().map(|run| run["fingerprint"].clone()).collect()
}

#[test]
fn row_of_a_list_is_the_run_of_its_flags() {
    for start in
        ["--strategy single-leader-semi-synchronous", "--strategy lease-lock-raft", "--strategy raft --chaos"]
    {
        let start = format!("{start} --operations 4 --seed 3");
        let mut expected = Vec::new();
        for flags in ["3 --latency 2ms", "3 --latency 60ms", "7 --latency 2ms", "7 --latency 60ms"] {
            expected.extend(fingerprints(&format!("{start} --nodes {flags}")));
        }
        assert_eq!(expected.len(), 4);
        assert_eq!(fingerprints(&format!("{start} --nodes 3,7 --latency 2ms,60ms")), expected, "{start}");
    }
}

#[test]
fn list_is_refused_where_it_would_mislead() {
    for (command, error) in [
        ("run --strategy raft --nodes 3,5", "try `anachron sweep --strategy raft --nodes 3,5`"),
        ("sweep --strategy raft --nodes 3,5 --set cluster.nodes=4", "overrides the values of `--nodes`"),
        ("sweep --strategy raft --nodes 3,5 --vary cluster.nodes=4,6", "vary the same field"),
        ("sweep --strategy raft --loss 0.05,5%", "duplicate value"),
        ("sweep --strategy raft --operations 1,000", "write a number without one"),
    ] {
        anachron(command).run().assert_code(2).assert_stderr_has(error);
    }
}

#[test]
fn saved_sweep_is_selected_by_value() {
    let dir = TestDir::new();
    let search = "sweep --strategy lamport,abd --loss 0,5% --operations 4 --seed-count 2 --every-run";
    for file in ["all.jsonl", "all.csv"] {
        dir.anachron(&format!("{search} --out {file}")).run();
        let selected = format!("some-{file}");
        let output =
            dir.anachron(&format!("merge {file} --variant loss=0.05 --out {selected} --output jsonl")).run();
        let points: Vec<Json> =
            records(&output.stdout, "sweep").iter().map(|row| row["point"]["loss"].clone()).collect();
        assert_eq!(points, ["5%", "5%"]);

        let run =
            dir.anachron(&format!("run {selected} --strategy abd --loss 5% --seed 1 --output jsonl")).run();
        let fingerprint = records(&run.stdout, "run")[0]["fingerprint"].clone();
        assert_eq!(
            fingerprints("--strategy abd --loss 5% --operations 4 --seed 1"),
            std::slice::from_ref(&fingerprint)
        );
        assert!(dir.read(&selected).contains(fingerprint.as_str().unwrap()));
    }
    assert_eq!(dir.read("some-all.csv").lines().count(), 5);
    dir.anachron("merge all.jsonl --variant loss=7%").run().assert_code(2).assert_stderr_has("`abd loss=5%`");
}

#[test]
fn sweep_file_opens_no_path_that_it_names() {
    let dir = TestDir::new();
    dir.write(
        "timed.json",
        r#"{"strategy": "abd", "clients": [{"name": "c", "workload": {"operations": 5}}]}"#,
    );
    dir.write("delays", "1\n2\n");
    let set = r#"--set cluster.network.latency={"empirical":{"file":"delays"}}"#;
    dir.anachron(&format!("sweep timed.json {set} --seed-count 2 --out all.jsonl")).run().assert_code(0);

    // Opening either would block for good.
    for name in ["timed.json", "delays"] {
        fs::remove_file(dir.path().join(name)).unwrap();
        assert!(Command::new("mkfifo").arg(dir.path().join(name)).status().unwrap().success());
    }
    for command in ["merge all.jsonl --report r.html", "sweep --resume all.jsonl", "run all.jsonl --seed 1"] {
        let output = dir.anachron(command).run().assert_code(0);
        assert!(!output.stderr.contains("cannot open its runs"), "{}", output.stderr);
    }

    let mut lines: Vec<Json> =
        dir.read("all.jsonl").lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    lines[0]["replay"].as_object_mut().unwrap().remove("delays").unwrap();
    lines.last_mut().unwrap().as_object_mut().unwrap().remove("checksum");
    dir.write("bare.jsonl", lines.iter().map(|line| line.to_string() + "\n").collect::<String>());
    dir.anachron("sweep --resume bare.jsonl").run().assert_code(2).assert_stderr_has("no copy of the delays");

    // Neither a row's values nor the search for a suggested command may lead to the path.
    lines[0]["arms"][0]["point"] =
        serde_json::json!({"cluster.network.latency": {"empirical": {"file": "delays"}}});
    dir.write("edited.jsonl", lines.iter().map(|line| line.to_string() + "\n").collect::<String>());
    for command in [
        "run edited.jsonl --sede 1",
        "sweep edited.jsonl",
        "sweep --resume edited.jsonl --sede 1",
        "sweep --strategy abd --resume edited.jsonl",
    ] {
        dir.anachron(command).run().assert_code(2);
    }
}

#[cfg(unix)]
const STALE_READS: &str = r#"{"strategy": "lamport", "clients": [
    {"name": "a", "node": "n1", "operations": [{"at": "1ms", "f": "write", "arg": 1}]},
    {"name": "b", "node": "n2", "operations": [{"at": "90ms", "f": "read"}]}
], "faults": [{"at": "0ms", "partition": [["n1"], ["n2", "n3"]]}]}"#;

/// Runs the replay command that a command has printed, and expects its violation.
#[cfg(unix)]
fn assert_replays(dir: &TestDir, output: &TestOutput) {
    let arguments = output.find_line("Replay: ").split_once("anachron ").unwrap().1;
    let mut shell = Command::new("sh");
    shell.current_dir(dir.path()).arg("-c").arg(format!("\"$0\" {arguments}"));
    let replay = shell.arg(dir.anachron("").into_command().get_program()).output().unwrap();
    assert_eq!(replay.status.code(), Some(1), "{arguments}\n{}", String::from_utf8_lossy(&replay.stderr));
}

#[cfg(unix)]
#[test]
fn a_replay_does_not_name_a_scenario_that_is_edited_missing_or_piped() {
    let dir = TestDir::new();
    dir.write("s.json", STALE_READS);
    dir.anachron("sweep s.json --seed-count 2 --out first.jsonl").run().assert_code(1);
    dir.anachron("sweep s.json --seed-count 2 --out resumed.jsonl").run().assert_code(1);

    dir.write("s.json", STALE_READS.replace("90ms", "80ms"));
    dir.anachron("merge resumed.jsonl --out merged.jsonl").run().assert_code(1);
    assert_replays(&dir, &dir.anachron("run merged.jsonl").run());
    dir.anachron("sweep --resume resumed.jsonl --seed-count 3").run().assert_code(1);
    assert_replays(&dir, &dir.anachron("run resumed.jsonl").run());
    assert_replays(&dir, &dir.anachron("merge resumed.jsonl").run());

    fs::remove_file(dir.path().join("s.json")).unwrap();
    assert_replays(&dir, &dir.anachron("merge first.jsonl").run());
    assert_replays(&dir, &dir.anachron("sweep /dev/stdin --seed-count 2").stdin(STALE_READS).run());
}

#[cfg(unix)]
#[test]
fn dates_change_no_output_and_are_never_set() {
    let dir = TestDir::new();
    dir.write("s.json", STALE_READS);
    dir.anachron("sweep s.json --seed-count 2 --out all.jsonl").run().assert_code(1);
    let modified = |name: &str| fs::metadata(dir.path().join(name)).unwrap().modified().unwrap();

    let mut outputs = Vec::new();
    for date in [SystemTime::UNIX_EPOCH, SystemTime::now() + Duration::from_hours(1)] {
        fs::File::options().write(true).open(dir.path().join("s.json")).unwrap().set_modified(date).unwrap();
        let merged = dir.anachron("merge all.jsonl --out copy.jsonl --replace --strict").run().assert_code(1);
        assert!(merged.find_line("Replay: ").contains(" run copy.jsonl:scenario "), "{}", merged.stdout);
        assert!(modified("copy.jsonl") >= modified("all.jsonl"));
        assert_replays(&dir, &merged);
        outputs.push((merged.stdout, merged.stderr));
    }
    assert_eq!(outputs[0], outputs[1]);
}

#[test]
fn copy_of_a_scenario_is_an_ordinary_scenario() {
    let dir = TestDir::new();
    dir.write("s.json", r#"{"strategy": "abd", "clients": [{"name": "c", "workload": {"operations": 5}}]}"#);
    dir.anachron("sweep s.json --seed-count 2 --out all.jsonl").run().assert_code(0);
    fs::remove_file(dir.path().join("s.json")).unwrap();

    dir.anachron("sweep all.jsonl:scenario --seed-count 2 --out again.jsonl").run().assert_code(0);
    assert_eq!(
        records(&dir.read("again.jsonl"), "end")[0]["sums"],
        records(&dir.read("all.jsonl"), "end")[0]["sums"]
    );
    dir.anachron("run all.jsonl:scenario --history all.jsonl").run().assert_code(2);
    fs::remove_file(dir.path().join("all.jsonl")).unwrap();
    dir.anachron("run again.jsonl").run().assert_code(0);

    dir.anachron("sweep --strategy abd --seed-count 1 --out flags.jsonl").run().assert_code(0);
    dir.anachron("run flags.jsonl:scenario").run().assert_code(2).assert_stderr_has("has no copy");
    dir.anachron("run missing.jsonl:scenario").run().assert_code(2).assert_stderr_has("missing.jsonl");
}

#[test]
fn sweep_file_with_the_line_ends_of_windows_resumes() {
    for files in [&["all.jsonl"][..], &["all.csv", "all.csv.state"]] {
        let (dir, whole) = (TestDir::new(), TestDir::new());
        let search = format!("sweep --strategy lamport --operations 6 --every-run --out {}", files[0]);
        dir.anachron(&format!("{search} --seed-count 2")).run();
        whole.anachron(&format!("{search} --seed-count 4")).run();
        for file in files {
            dir.write(file, dir.read(file).replace('\n', "\r\n"));
        }

        let output = dir.anachron(&format!("sweep --resume {} --seed-count 4", files[0])).run();
        assert!(!output.stderr.contains("corrupted"), "{}", output.stderr);
        assert_eq!(dir.read(files[0]), whole.read(files[0]));
    }
}

#[test]
fn merge_accepts_a_warning_by_its_name() {
    let dir = TestDir::new();
    let sweep =
        "sweep --strategy raft --operations 8 --seed-count 3 --nodes 1 --faults partition --out all.jsonl";
    dir.anachron(sweep).run().assert_code(0);
    dir.anachron("merge all.jsonl --strict").run().assert_code(5);
    dir.anachron("merge all.jsonl --strict --set allow_idle.partition=ok --out ok.jsonl")
        .run()
        .assert_code(0);
    dir.anachron("merge ok.jsonl --strict").run().assert_code(0);
    dir.anachron("merge all.jsonl --set loss=5%").run().assert_code(2).assert_stderr_has("cannot set `loss`");
}

#[test]
fn a_run_of_a_sweep_file_keeps_its_generator_and_takes_any_variant() {
    let dir = TestDir::new();
    dir.anachron("sweep --strategy abd,raft --variant abd --chaos --seed-count 1 --out all.jsonl").run();
    dir.anachron("run all.jsonl --chaos=3").run().assert_code(0);
    dir.anachron("run all.jsonl --variant raft").run().assert_code(0).assert_stdout_has("Variant: raft");
    dir.anachron("run all.jsonl --variant rfat").run().assert_code(2);
}

#[test]
fn run_that_was_cut_short_is_undecided() {
    let dir = TestDir::new();
    let steps = ["A writes X=1", "A reads X", "wait 300s"];
    let scenario = serde_json::json!({
        "strategy": {"name": "raft", "options": {"heartbeat_interval": "1ms"}},
        "steps": steps, "allow_idle": {"cut-short": "This has no effect."},
    });
    dir.write("long.json", scenario.to_string());
    let command = "sweep long.json --seed 0 --out all.jsonl";
    let swept = dir.anachron(command).run().assert_code(3).assert_stderr_has("step limit");
    swept.assert_stdout_has("? Step limit reached in 1 of 1 run").assert_stdout_has("Replay: ");
    dir.anachron("merge all.jsonl").run().assert_code(3);
    dir.anachron("run long.json --output jsonl --memory 64MiB").run().assert_code(3);

    dir.write("short.json", scenario.to_string().replace("300s", "1s"));
    dir.anachron("run short.json").run().assert_code(0);
}

#[test]
fn check_that_the_flags_rule_out_is_named_and_passes_strict() {
    anachron("sweep --strategy raft --chaos --loss 1% --seed-count 2 --strict")
        .run()
        .assert_code(0)
        .assert_stderr_has("not tested");
}

#[test]
fn faults_that_are_out_of_order_keep_their_run_when_saved() {
    let mut scenario = Source::load("lost-acked-write-on-failover").unwrap().scenario;
    let mut early = scenario.faults[0].clone();
    early.at = anachron::VirtualTime::ZERO;
    early.fault = anachron::Fault::Isolate { alone: vec![anachron::Endpoint::Node(anachron::NodeId(2))] };
    scenario.faults.push(early);
    assert!(!scenario.faults.is_sorted_by_key(|fault| fault.at));
    assert_eq!(Scenario::parse(&scenario.to_json().unwrap()).unwrap(), scenario);
}

#[test]
fn every_mode_that_can_run_a_script_is_compared() {
    let dir = TestDir::new();
    dir.write("script.steps", "strategy raft\nA writes X=1\nB reads X at n2\n");
    let output =
        dir.anachron("compare script.steps --seed-count 1").run().assert_code(0).assert_stdout_has("abd");
    assert!(!output.stderr.contains("clients"), "{}", output.stderr);
}
