//! Sweep results: metrics, plots, artefacts, and output files that are unaffected by thread count, sharding
//! or interruption.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command};
use std::time::{Duration, Instant};

use anachron_experiment::metrics::{MetricDoc, built_in_metrics};

use crate::harness::{TestDir, anachron, cases, report_skip};
use crate::signals::{interrupt, send_signal, shell_exit_code, spawn_piped};

/// A scenario in which the variant `weak` has stale reads for some seeds and the variant `sound` has none.
const SCENARIO: &str = include_str!("../../../experiment/tests/data/rough.json");

fn fixture() -> TestDir {
    let dir = TestDir::new();
    dir.write("rough.json", SCENARIO);
    dir
}

#[test]
fn a_run_that_only_diverged_is_not_called_a_failure() {
    let dir = TestDir::new();
    let sweep =
        dir.anachron("sweep --strategy abd --nodes 5 --seed-count 1 --out abd.jsonl").run().assert_code(0);
    sweep
        .assert_stdout_has("Replay: ")
        .assert_stderr_has("note: the replay of `abd` shows a run that diverged");
    let merged = dir.anachron("merge abd.jsonl --out all.jsonl --strict").run().assert_code(0);
    assert!(!merged.stderr.contains("failure"), "{}", merged.stderr);
}

#[test]
fn merge_says_how_to_replay_a_failure() {
    let dir = fixture();
    dir.anachron("sweep rough.json --seeds 12..24 --vary cluster.nodes=3,4 --out one.csv")
        .run()
        .assert_code(1);
    let discard = if cfg!(windows) { "NUL" } else { "/dev/null" };
    let merged = dir.anachron(&format!("merge one.csv --out {discard}")).run().assert_code(1);
    let command = merged.find_line("Replay: ");
    let (_, arguments) = command.split_once(" run ").expect("a command");
    assert!(arguments.contains("--set cluster.nodes=") && arguments.contains("--expect-run"), "{arguments}");
    dir.anachron(&format!("run {arguments}")).run().assert_code(1);
}

/// Two read policies are compared seed by seed under the same partitions. The table shows the paired
/// difference, and the output file has the confidence intervals.
#[test]
fn metrics_have_intervals_and_paired_differences() {
    let dir = fixture();
    let args = "sweep rough.json --seeds 0..60 --measure violations,latency.read.ok,completed.minority --out all.jsonl";
    let output = dir.anachron(&format!("{args} --against weak --width 200")).run().assert_code(1);
    let mut table = output.stdout.lines().skip_while(|line| !line.contains("latency.read.ok.mean"));
    let row = table.find(|line| line.starts_with("sound")).expect("a mean latency");
    // Contacting a majority costs an extra round trip for every seed.
    assert!(row.matches(" ms (").count() >= 2, "{row}");
    let summaries = dir.read("all.jsonl");
    let summaries =
        summaries.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    let summaries: Vec<_> = summaries.filter(|object| object["kind"] == "sweep").collect();
    let latency = |row: usize, field: &str| {
        summaries[row]["measures"]["latency.read.ok.mean"][field].as_f64().expect("a number of milliseconds")
    };
    assert!(latency(0, "high") < latency(1, "low") && latency(1, "value") < 100.0);
    assert_eq!(summaries[0]["measures"]["violations"]["low"], summaries[0]["rate_low"]);
    dir.anachron("run rough.json --measure latency.read.ok.p50,messages")
        .run()
        .assert_stdout_has("latency.read.ok.p50  ");
    dir.anachron("sweep rough.json --measure latency.read.ok.p999").run().assert_code(2).assert_stderr_has(
        "this scenario has no metric named `latency.read.ok.p999`\nhint: did you mean `latency.read.ok.p9",
    );
    // A metric that involves no randomness has no confidence interval.
    let deterministic =
        "sweep lost-acked-write-on-failover --variant asynchronous --seeds 0..9 --measure completed";
    anachron(deterministic).run().assert_stdout_has("completed           asynchronous  100 %\n");
}

/// Covers every row of `crates/experiment/src/metrics/table.rs`.
#[test]
fn every_metric_is_documented_printed_and_has_a_column() {
    let dir = fixture();
    // The first 19 metrics have a value in this scenario.
    let args = "sweep campaign-raft-local --seeds 0..2 --measure all --out all.csv";
    let printed = dir.anachron(args).run().assert_code(1).stdout;
    let csv = dir.read("all.csv");
    let columns: Vec<&str> = csv.lines().next().expect("a header").split(',').collect();
    for &MetricDoc { name, .. } in &built_in_metrics()[..19] {
        let matches_metric =
            |word: &str| word.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'));
        let has_row =
            |text: &str| text.lines().any(|line| line.split(' ').next().is_some_and(matches_metric));
        assert!(has_row(&printed), "{name} is not printed");
        assert!(columns.iter().any(|column| matches_metric(column)), "{name} has no column");
        let alone = format!("sweep campaign-raft-local --seeds 0..2 --measure {name}");
        assert!(
            has_row(&dir.anachron(&alone).run().stdout),
            "{name} is not printed when it is the only metric requested"
        );
    }
}

#[test]
fn plot_is_written_with_csv_data() {
    let dir = fixture();
    let sweep = "sweep rough.json --seeds 0..12 --measure stale-reads,election";
    for (vary, panels) in [
        ("", ["Stale reads (%)", "Election time (ms)"]),
        ("--vary cluster.nodes=3,5", ["Stale reads (%)", "Election time, p99 (ms)"]),
        (
            "--vary cluster.nodes=3,5 --vary clients.c.timeout=50ms,100ms --heatmap",
            ["weak: Stale reads (%)", "sound: Election time, p50 (ms)"],
        ),
    ] {
        dir.anachron(&format!("{sweep} {vary} --plot picture.svg")).run();
        let svg = dir.read("picture.svg");
        assert!(panels.iter().all(|panel| svg.contains(panel)), "{vary}: {svg}");
        let csv = dir.read("picture.csv");
        assert!(csv.starts_with("measure,variant,") && csv.contains("\nelection.p99,sound,"), "{csv}");
    }
    dir.anachron(&format!("{sweep} --plot picture.gif")).run().assert_code(2).assert_stderr_has(".svg");
    // PDF and PNG need `rsvg-convert`, which may not be installed.
    for (name, magic) in [("figure.pdf", "%PDF"), ("figure.png", "\u{89}PNG")] {
        let output = dir.anachron(&format!("{sweep} --plot {name}")).run();
        if output.code == 2 {
            output.assert_stderr_has("rsvg-convert");
            report_skip(&format!("{name} needs rsvg-convert"));
            continue;
        }
        let bytes = std::fs::read(dir.path().join(name)).expect("the plot");
        let start: String = bytes.iter().take(magic.chars().count()).map(|&byte| char::from(byte)).collect();
        assert_eq!(start, magic);
    }
    dir.anachron(&format!("{sweep} --out a.csv --plot a.svg")).run().assert_code(2);
}

/// A mismatch is reported with its line number, and a modified scenario is named.
#[test]
fn reproduce_reports_differences() {
    let dir = fixture();
    dir.write("figures.txt", "# Rough reads\nanachron sweep rough.json --seeds 0..5 --measure latency.read.ok.mean --plot rough.svg\n");
    let created = dir.anachron("artefact paper figures.txt --without-program").run().assert_code(0);
    created.assert_stdout_has("Wrote 1 figure to paper");
    dir.anachron("reproduce paper").run().assert_code(0).assert_stdout_has("Rough reads: reproduced");
    dir.anachron("reproduce paper other").run().assert_code(5);
    dir.anachron("artefact paper figures.txt").run().assert_code(2).assert_stderr_has("already exists");
    dir.write("paper/rough.json", dir.read("paper/rough.json").replacen("{\"nodes\": 3", "{\"nodes\": 5", 1));
    let reproduced = dir.anachron("reproduce paper").run().assert_code(4);
    assert!(reproduced.stdout.contains("output-1.txt differs in line "), "{}", reproduced.stdout);
    reproduced.assert_stderr_has("`rough.json` has changed");
    dir.write("figures.txt", "anachron test --bin ./node");
    dir.anachron("artefact other figures.txt")
        .run()
        .assert_code(2)
        .assert_stderr_has("`anachron test` is not allowed");
}

#[test]
fn artefact_can_be_verified_with_sha256sum() {
    let dir = fixture();
    dir.write("figures.txt", "anachron sweep rough.json --seeds 0..2 --plot rough.svg\n");
    dir.anachron("artefact paper figures.txt --without-binary").run().assert_code(0);
    let paper = dir.path().join("paper");
    let checksums = dir.read("paper/SHA256SUMS");
    assert_eq!(
        checksums.lines().count() + 1,
        fs::read_dir(&paper).expect("a directory").count(),
        "{checksums}"
    );
    let plot_checksum =
        checksums.lines().find_map(|line| line.strip_suffix("  rough.svg")).expect("the plot's checksum");
    assert!(dir.read("paper/artefact.json").contains(plot_checksum));
    let verify = || Command::new("sha256sum").args(["-c", "SHA256SUMS"]).current_dir(&paper).output();
    let Ok(intact) = verify() else { return report_skip("sha256sum is not installed") };
    assert!(intact.status.success(), "{intact:?}");
    dir.write("paper/rough.svg", "<svg/>");
    assert!(!verify().expect("sha256sum runs").status.success());
    dir.anachron("reproduce paper").run().assert_stderr_has("`rough.svg` has changed");
}

#[test]
fn artefact_reproduces_despite_varying_run_times() {
    let dir = fixture();
    let history = |value: u8| {
        format!(
            "{{\"client\":0,\"f\":\"write\",\"arg\":1,\"call\":0,\"return\":1}}\n\
             {{\"client\":1,\"f\":\"read\",\"ret\":{value},\"call\":2,\"return\":3}}\n"
        )
    };
    dir.write("good.jsonl", history(1)).write("bad.jsonl", history(2));
    let commands = [
        "check good.jsonl --certificate good.json --report good.html --small",
        "check bad.jsonl --levels --verify",
        "check good.jsonl bad.jsonl",
        "check good.jsonl bad.jsonl --ascii --color always",
        "check good.jsonl bad.jsonl --output jsonl",
        "run rough.json --verbose",
    ];
    dir.write("figures.txt", commands.map(|command| format!("anachron {command}\n")).concat());
    dir.anachron("artefact paper figures.txt --without-binary").run().assert_code(0);
    dir.anachron("reproduce paper").run().assert_stdout_has("6 of 6 figures reproduced").assert_code(0);
    // The verdict stays the same, but the counterexample does not.
    dir.write("paper/bad.jsonl", history(3));
    dir.anachron("reproduce paper").run().assert_stdout_has("output-2.txt differs in line ").assert_code(4);
}

#[test]
fn path_is_not_treated_as_figure_filter() {
    let dir = fixture();
    fs::create_dir(dir.path().join("quorum")).expect("a directory");
    for path in [".", "./quorum", "quorum/"] {
        let message = format!("`{path}` is not an artefact: it has no `artefact.json`");
        assert_eq!(
            dir.anachron(&format!("reproduce {path} --seeds 1"))
                .run()
                .assert_code(2)
                .assert_stderr_has(&message)
                .stdout,
            ""
        );
    }
    dir.anachron("reproduce quorum --seeds 1").run().assert_stdout_has(": published ");
}

#[test]
fn strategies_are_compared_under_the_same_faults() {
    let dir = fixture();
    let args =
        "compare rough.json raft-read-index abd raft-local --seeds 0..20 --plot price.svg --width 120 -v";
    let routing = r#"clients.c.node={"round-robin":"nodes"}"#;
    let compared = dir.anachron(args).arg("--set").arg(routing).run().assert_code(0);
    let stale = |name: &str| compared.find_line(name).split_whitespace().rev().nth(3).map(str::to_owned);
    assert_eq!((stale("raft-read-index"), stale("abd")), (Some("0".into()), Some("0".into())));
    assert_ne!(stale("raft-local"), Some("0".into()));
    assert!(dir.read("price.svg").contains("raft-local"));
    // Custom node names work even though the modes refer to nodes by their default names.
    let named = SCENARIO.replacen("{\"nodes\": 3", "{\"nodes\": [\"x\", \"y\", \"z\"]", 1);
    assert_ne!(named, SCENARIO);
    dir.write("named.json", named);
    let compared = dir.anachron("compare named.json raft-read-index abd --seeds 0..2").run().assert_code(0);
    assert!(!compared.stderr.contains("skipping"), "{}", compared.stderr);
    // The scenario uses a lock, but the modes implement registers.
    anachron("compare redlock-clock-jump --seeds 0..2").run().assert_code(2);
}

/// A scenario can set bounds on its metrics, and load empirical latencies from a file next to it.
#[test]
fn scenario_with_metric_bounds_and_latency_file() {
    let dir = fixture();
    dir.write("delays.txt", "1\n1.5ms # as measured\n");
    let bounded = |max: &str| {
        let expected = format!(
            r#""expect": {{"verdict": "linearizable", "measures": {{"latency.read.ok.p99": {{"most": "{max}"}}}}}}"#
        );
        let fault_free = SCENARIO.split_once("\"fault_plan\"").expect("a plan").0.to_owned();
        let latency = r#"{"uniform": {"low": "1ms", "high": "10ms"}}"#;
        let fault_free = fault_free.replace(latency, r#"{"empirical": {"file": "delays.txt"}}"#);
        format!(
            r#"{fault_free} "variants": [{{"name": "sound", "title": "-", "strategy": {{"name": "raft"}}, {expected}}}]}}"#
        )
    };
    // The first reads wait for a leader.
    dir.write("slow.json", bounded("400ms")).write("fast.json", bounded("1ms"));
    dir.anachron("catalogue slow.json").run().assert_code(0);
    dir.anachron("catalogue fast.json")
        .run()
        .assert_code(1)
        .assert_stdout_has("latency.read.ok.p99 at most 1 ms");
    dir.write("odd.json", bounded("1ms").replace(".p99", ".p980"));
    dir.anachron("catalogue odd.json")
        .run()
        .assert_code(2)
        .assert_stderr_has("metric `latency.read.ok.p980` is not available");
}

/// Removes the checksum from a sweep file, so that a test can edit it as a third party might.
fn strip_checksum(text: &str) -> String {
    let (before, _) = text.rsplit_once(",\"checksum\"").expect("a checksum");
    format!("{before}}}\n")
}

/// Starts a sweep, and returns once it has printed a run of `seed` or a later one. The sweep cannot get far beyond that run,
/// because it blocks when the pipe of its output is full.
fn start_until_seed(dir: &TestDir, sweep: &str, seed: u64) -> Child {
    let mut child = spawn_piped(dir.anachron(&format!("{sweep} --threads 1 --output jsonl")).into_command());
    let lines = BufReader::new(child.stdout.as_mut().expect("stdout is piped")).lines();
    let mut records = lines.map(|line| line.expect("UTF-8").parse::<serde_json::Value>().expect("JSON"));
    assert!(
        records.any(|record| record["kind"] == "seed" && record["seed"].as_u64() >= Some(seed)),
        "{sweep}"
    );
    child
}

/// Pauses a sweep until its first checkpoint is due, and waits until shortly after the file gets it.
fn wait_for_checkpoint(dir: &TestDir, sweep: &Child, name: &str) {
    send_signal(sweep, "STOP");
    std::thread::sleep(Duration::from_secs(1));
    send_signal(sweep, "CONT");

    let start = Instant::now();
    while !fs::read_to_string(dir.path().join(name)).is_ok_and(|text| text.contains("\"checkpoint\"")) {
        assert!(start.elapsed() < Duration::from_mins(1), "{name} has no checkpoint");
        std::thread::sleep(Duration::from_millis(2));
    }
    std::thread::sleep(Duration::from_millis(50));
}

#[test]
fn incompatible_files_are_rejected() {
    let dir = fixture();
    dir.write("other.json", SCENARIO.replace("\"high\": \"10ms\"", "\"high\": \"11ms\""));
    for (scenario, shard) in [("rough", 1), ("rough", 2), ("other", 2)] {
        let args =
            format!("sweep {scenario}.json --seeds 0..9 --shard {shard}/3 --out {scenario}-{shard}.jsonl");
        dir.anachron(&args).run().assert_code(0);
    }
    let merge = |files: &str| dir.anachron(&format!("merge {files} --out all.jsonl")).run().assert_code(2);
    merge("rough-1.jsonl other-2.jsonl")
        .assert_stderr_has("cannot merge `other-2.jsonl`: it was created from a different scenario");
    merge("rough-1.jsonl rough-2.jsonl").assert_stderr_has("seeds 6..9 are missing");
    merge("rough-2.jsonl").assert_stderr_has("seeds 0..3 are missing");
    merge("rough-1.jsonl rough-1.jsonl")
        .assert_stderr_has("`rough-1.jsonl`: its seeds overlap those of another file, starting at seed 0");
    merge("rough.json").assert_stderr_has("rough.json: not a sweep file");
    merge("nowhere.jsonl").assert_stderr_has("`nowhere.jsonl` is missing or empty");
    let other_engine = strip_checksum(&dir.read("rough-2.jsonl")).replacen("\"engine\":", "\"engine\":9", 1);
    dir.write("older.jsonl", other_engine);
    merge("rough-1.jsonl older.jsonl").assert_stderr_has("`older.jsonl`: it was created by engine version 9");
    assert!(!dir.path().join("all.jsonl").exists());
    dir.anachron("sweep other.json --resume rough-1.jsonl")
        .run()
        .assert_code(2)
        .assert_stderr_has("cannot resume `rough-1.jsonl`: it was created from a different scenario");
    dir.anachron("sweep rough.json --seeds 0..9 --resume rough-1.jsonl").run().assert_code(2);
    dir.anachron("sweep rough.json --seeds 0..9 --out rough.txt")
        .run()
        .assert_code(2)
        .assert_stderr_has(".jsonl or .csv");
}

/// Names in a sweep file are untrusted input.
#[test]
fn names_in_sweep_files_are_escaped() {
    let dir = fixture();
    dir.anachron("sweep rough.json --seeds 0..3 --measure completed --out one.jsonl").run();
    let evil = strip_checksum(&dir.read("one.jsonl"))
        .replace("\"sound\"", r#""so\u001b[2Jund""#)
        .replace("\"rough\"", r#""ro\u001b[2Jugh""#);
    dir.write("evil.jsonl", evil);
    let merged =
        dir.anachron("merge evil.jsonl --out all.jsonl").run().assert_code(0).assert_stdout_has("u{1b}");
    assert!(!merged.stdout.contains('\u{1b}'), "{}", merged.stdout);
}

/// With more shards than seeds, some shards are empty. They still count as complete.
#[test]
fn empty_shards_can_be_merged() {
    let dir = fixture();
    let sweep = "sweep rough.json --seeds 7..9 --variant sound";
    dir.anachron(&format!("{sweep} --out whole.jsonl")).run().assert_code(0);
    for shard in 1..=4 {
        dir.anachron(&format!("{sweep} --shard {shard}/4 --out {shard}.jsonl")).run().assert_code(0);
    }
    dir.anachron("merge 1.jsonl 2.jsonl 3.jsonl 4.jsonl --out all.jsonl").run().assert_code(0);
    assert_eq!(dir.read("whole.jsonl"), dir.read("all.jsonl"));
}

#[test]
fn sweep_can_stop_at_first_violation() {
    let dir = fixture();
    let full_sweep = dir.anachron("sweep rough.json --seeds 0..100 --variant weak --output jsonl").run();
    let summary = full_sweep.json_objects().pop().expect("a summary");
    let first = summary["first_violation"].as_u64().expect("a violation");
    for (option, threads) in [("--until-violation", 1), ("--until-violation", 4), ("--fail-fast", 2)] {
        let args = format!("sweep rough.json --variant weak {option} --threads {threads} --output jsonl");
        let stopped = dir.anachron(&args).run().assert_code(1).json_objects().pop().expect("a summary");
        assert_eq!(
            (stopped["judged"].as_u64(), stopped["first_violation"].as_u64()),
            (Some(first + 1), Some(first))
        );
    }
    dir.anachron("sweep rough.json --variant sound --seeds 0..30 --until-violation").run().assert_code(0);
}

/// Returns the `sweep` objects of a sweep of the fixture.
fn summaries(dir: &TestDir, options: &str) -> Vec<serde_json::Value> {
    let output = dir.anachron(&format!("sweep rough.json --seeds 0..8 --output jsonl {options}")).run();
    assert!(output.code < 2, "{}", output.stderr);
    output.json_objects().into_iter().filter(|object| object["kind"] == "sweep").collect()
}

#[test]
fn extra_nodes_enlarge_only_the_named_variant() {
    let dir = fixture();
    let metrics = |options: &str| -> Vec<_> {
        let summaries = summaries(&dir, &format!("--metric messages {options}"));
        summaries
            .iter()
            .map(|row| (row["variant"].clone(), row["measures"]["messages"]["value"].as_f64().unwrap()))
            .collect()
    };
    let [small, large] = ["--set cluster.nodes=3", "--set cluster.nodes=4"].map(metrics);
    let expected: Vec<_> = small
        .iter()
        .zip(&large)
        .map(|(small, large)| if small.0 == "sound" { large } else { small }.clone())
        .collect();
    assert_ne!(small, expected);
    assert_eq!(metrics("--set cluster.nodes=3 --extra-nodes sound=1"), expected);
    dir.anachron("sweep rough.json --extra-nodes none=1").run().assert_code(2);
}

#[test]
fn percentiles_have_differences_and_metrics_select_writes() {
    let sweep = "sweep rough.json --seeds 0..8 --width 200 --metric latency.read.ok.p50,writes:completed";
    let baseline = "--against weak --against cluster.network.drop=0";
    let output = fixture().anachron(&format!("{sweep} --vary cluster.network.drop=0,1/100 {baseline}")).run();
    let table = output.stdout.lines().skip_while(|line| !line.contains("writes:completed"));
    let rows: Vec<&str> = table.skip(1).take(4).collect();
    assert!(rows.iter().all(|row| row.contains(" %")), "{}{}", output.stdout, output.stderr);
    // Every row but the baseline has a value and a difference.
    let units = rows.iter().map(|row| row.matches(" ms").count());
    assert_eq!(units.collect::<Vec<_>>(), [1, 2, 2, 2], "{}", output.stdout);
}

mod slow {
    use super::*;

    #[test]
    fn output_is_identical_across_threads_and_shards() {
        let metrics = "--measure stale-reads,latency,messages,election.mean";
        for (extension, options) in [
            ("jsonl", ""),
            ("jsonl", &*format!("--every-run {metrics}")),
            ("csv", metrics),
            ("csv", "--every-run"),
        ] {
            let dir = fixture();
            let sweep = format!(
                "sweep rough.json --seeds {} --vary cluster.nodes=3,4 {options}",
                cases("13..19", "12..24")
            );
            let unsharded =
                dir.anachron(&format!("{sweep} --threads 1 --out one.{extension}")).run().assert_code(1);
            dir.anachron(&format!("{sweep} --threads 2 --out two.{extension}")).run().assert_code(1);
            let expected = dir.read(&format!("one.{extension}"));
            assert_eq!(expected, dir.read(&format!("two.{extension}")));
            for shard in 1..=3 {
                let args = format!("{sweep} --shard {shard}/3 --out part-{shard}.{extension}");
                dir.anachron(&args).run().assert_code(0);
            }
            let shards = format!("part-2.{extension} part-3.{extension} part-1.{extension}");
            let merged =
                dir.anachron(&format!("merge {shards} --out merged.{extension}")).run().assert_code(1);
            assert_eq!(expected, dir.read(&format!("merged.{extension}")));
            let last_row = |text: &str| text.lines().rfind(|line| line.contains("weak  ")).map(str::to_owned);
            assert!(last_row(&merged.stdout).is_some(), "{}", merged.stdout);
            assert_eq!(last_row(&unsharded.stdout), last_row(&merged.stdout));
        }
    }

    #[test]
    fn resumed_sweep_matches_uninterrupted_sweep() {
        let dir = fixture();
        for (extension, options, state_file) in
            [("jsonl", "", "cut.jsonl"), ("csv", "--every-run", "cut.csv.state")]
        {
            // The sweep is stopped twice, so its output must fill a pipe more than twice.
            let sweep = format!("sweep rough.json --seeds 0..{} {options}", cases(300, 1_800));
            let (complete, partial) = (format!("whole.{extension}"), format!("cut.{extension}"));
            let uninterrupted = dir.anachron(&format!("{sweep} --out {complete}")).run().assert_code(1);
            let mut child = start_until_seed(&dir, &format!("{sweep} --out {partial}"), 20);
            wait_for_checkpoint(&dir, &child, state_file);
            child.kill().expect("the child can be killed");
            child.wait().expect("the process exits");
            assert_ne!(dir.read(&complete), dir.read(&partial));
            // Starting again without `--resume` would discard the partial results.
            dir.anachron(&format!("{sweep} --out {partial}"))
                .run()
                .assert_code(2)
                .assert_stderr_has("--resume");
            // An interrupt writes a summary and an `end` record that is marked incomplete.
            let child = start_until_seed(&dir, &format!("sweep rough.json --resume {partial}"), 40);
            interrupt(&child);
            assert_eq!(
                shell_exit_code(child.wait_with_output().expect("the process exits").status),
                Some(130)
            );
            let last = dir.read(state_file).lines().last().map(str::to_owned).expect("an end record");
            assert!(last.contains(r#""kind":"end","complete":false"#), "{last}");
            let resumed = dir.anachron(&format!("sweep rough.json --resume {partial}")).run().assert_code(1);
            assert_eq!(dir.read(&complete), dir.read(&partial));
            assert_eq!(resumed.stdout, uninterrupted.stdout);

            // Resuming a complete sweep runs nothing, so it prints the example only with `-v`.
            let reopen = |arguments: &str| {
                dir.anachron(&format!("sweep rough.json --resume {arguments}")).run().assert_code(1)
            };
            let (table, rest) = resumed.stdout.split_once("Example: ").expect("an example");
            let (example, replay) = rest.split_once("Replay: ").expect("a replay command");
            let again = reopen(&partial).stdout;
            assert!(
                again.starts_with(table) && again.ends_with(replay) && !again.contains(example),
                "{again}"
            );
            assert_eq!(again, reopen(&complete).stdout);
            reopen(&format!("{partial} -v")).assert_stdout_has(example).assert_stderr_has("0 runs in ");
            assert_eq!(dir.read(&complete), dir.read(&partial));
        }
    }

    #[test]
    fn grid_sweep_shares_seeds_and_replays() {
        let dir = fixture();
        let args = "sweep rough.json --seeds 0..60 --variant weak --vary cluster.nodes=3,5 \
                --vary cluster.network.latency=2ms,{\"uniform\":{\"low\":\"1ms\",\"high\":\"10ms\"}}";
        let output = dir
            .anachron(args)
            .run()
            .assert_code(1)
            .assert_stdout_has("1 variant · 4 configurations · faults: isolate · 60 seeds");
        let replay =
            output.find_line("Replay: ").strip_prefix("Replay: anachron ").expect("a command").to_owned();
        assert!(replay.contains("--set cluster.nodes=3 --set cluster.network.latency=2ms"), "{replay}");
        dir.anachron(&replay).run().assert_code(1);
        for (vary, message) in [
            ("cluster.nods=3", "cannot set `cluster.nods=3`: unknown field `nods`"),
            ("clients.d.timeout=1s", "array element `d` not found"),
            ("cluster.nodes=3,many", "cannot set `cluster.nodes=many`: expected a count"),
            ("strategy.options.colour=red", "colour"),
        ] {
            dir.anachron(&format!("sweep rough.json --vary {vary}"))
                .run()
                .assert_code(2)
                .assert_stderr_has(message);
        }
        let inject = "sweep rough.json --variant sound --seeds 0..20 --weaken";
        dir.anachron(&format!("{inject} no-such-bug")).run().assert_code(2).assert_stderr_has("no-such-bug");
        anachron("sweep raft-lease --seeds 0..3 --weaken forgets-its-vote").run();
    }
}
