//! A sweep file is enough to resume, select from and convert its sweep, and is trusted only if its seeds still give its runs.

use std::fs;

use serde_json::Value as Json;

use crate::harness::{TestDir, TestOutput};

const SCENARIO: &str = include_str!("../../../../experiment/tests/data/rough.json");

fn summaries(output: &TestOutput) -> Vec<Json> {
    output.json_objects().into_iter().filter(|object| object["kind"] == "sweep").collect()
}

#[test]
fn the_wrong_command_is_corrected() {
    let dir = TestDir::new();
    dir.anachron("sweep --strategy abd --seed-count 1 --out sweep.jsonl").run().assert_code(0);
    dir.anachron("campaign abd --seed-count 1 --out campaign.jsonl").run().assert_code(0);
    for command in [
        "campaign --resume sweep.jsonl",
        "campaign abd --resume sweep.jsonl",
        "sweep --resume campaign.jsonl",
    ] {
        let refused = dir.anachron(command).run().assert_code(2);
        let advice =
            refused.stderr.split_once("continue it with `anachron ").unwrap().1.split_once('`').unwrap().0;
        dir.anachron(advice).run().assert_code(0);
    }
    dir.anachron("sweep --resume missing.jsonl").run().assert_code(2).assert_stderr_has("does not exist yet");
    dir.anachron("sweep --resume sweep.jsonl --nodes 5")
        .run()
        .assert_code(2)
        .assert_stderr_has("remove the flags");
}

#[test]
fn a_saved_sweep_can_be_selected_from_and_converted() {
    let dir = TestDir::new();
    dir.write("rough.json", SCENARIO);
    let sweep = |options: &str| {
        dir.anachron(&format!(
            "sweep rough.json --seed-count 8 --metric latency.read.ok.mean --every-run {options}"
        ))
        .run()
    };
    sweep("--out all.jsonl");
    sweep("--out all.csv");
    sweep("--variant sound --out sound.csv");
    sweep("--variant sound --out sound.jsonl");
    for (input, options, output, expected) in [
        ("all.jsonl", "", "a.csv", "all.csv"),
        ("all.jsonl", "--variant sound", "b.csv", "sound.csv"),
        ("all.csv", "--variant sound", "c.csv", "sound.csv"),
        ("all.jsonl", "--variant sound", "d.jsonl", "sound.jsonl"),
    ] {
        dir.anachron(&format!("merge {input} {options} --out {output}")).run().assert_code(0);
        assert_eq!(dir.read(output), dir.read(expected), "{output}");
    }

    let paired = summaries(&sweep("--against sound --output jsonl"));
    let saved = dir.read("all.jsonl");
    for command in ["merge all.jsonl", "sweep --resume all.jsonl"] {
        let rows =
            summaries(&dir.anachron(&format!("{command} --against sound --plot p.svg --output jsonl")).run());
        let difference =
            |rows: &[Json]| rows[0]["differences"]["latency.read.ok.mean"]["value"].as_f64().unwrap();
        assert!((difference(&rows) - difference(&paired)).abs() < 1e-9, "{command}");
        assert!(rows[0]["caveats"].to_string().contains("not paired"), "{command}");

        let selected =
            dir.anachron(&format!("{command} --variant sound --output jsonl")).run().assert_code(0);
        assert_eq!(summaries(&selected).len(), 1);
        dir.anachron(&format!("{command} --variant other")).run().assert_code(2);
    }
    assert_eq!(dir.read("all.jsonl"), saved);
}

/// Writes the file of a build that has a bug, by saving a search with the bug injected and removing every trace of that option.
fn save_with_hidden_bug(dir: &TestDir, command: &str, bug: &str, name: &str) {
    dir.anachron(&format!("{command} --inject-bug {bug} --out buggy.jsonl --replace")).run();
    let text = dir.read("buggy.jsonl");
    let text =
        text.replace(&format!(r#""--inject-bug","{bug}""#), "").replace(&format!(r#"["{bug}"]"#), "[]");
    let text = text.replace(&format!(r#""bug":"{bug}""#), r#""bug":null"#);
    let (without_checksum, _) = text.rsplit_once(",\"checksum\"").unwrap();
    dir.write(name, format!("{}}}\n", without_checksum.replace(&format!("+{bug}\""), "\"")));
}

/// Files of that release name their scenario's file, and have no copy of it.
#[test]
fn a_missing_file_is_replaced_only_by_the_same_built_in_scenario() {
    let dir = TestDir::new();
    dir.anachron("sweep lost-acked-write-on-failover --seeds 0..2 --out new.jsonl").run();
    let text = dir.read("new.jsonl").replace(r#"["lost-acked-write-on-failover"]"#, r#"["gone/s.json"]"#);
    let (without_checksum, _) = text.rsplit_once(",\"checksum\"").unwrap();
    assert!(without_checksum.contains("gone/s.json"));
    dir.write("same.jsonl", format!("{without_checksum}}}\n"));
    dir.anachron("sweep --resume same.jsonl --seeds 0..4").run().assert_code(1);
    assert_eq!(summaries(&dir.anachron("merge same.jsonl --output jsonl").run())[0]["judged"], 4);

    let edited = include_str!("../../data/sweeps-by-release/09d7463a-file.jsonl");
    dir.write("other.jsonl", edited.replace("abd-half-is-majority", "not-built-in"));
    dir.anachron("sweep --resume other.jsonl")
        .run()
        .assert_code(2)
        .assert_stderr_has("hint: use the directory");
}

#[test]
fn a_shard_that_saves_nothing_has_its_own_verdict() {
    let dir = TestDir::new();
    let shard = |options: &str| {
        dir.anachron(&format!("sweep lost-acked-write-on-failover --seed-count 2 --shard 1/2 {options}"))
            .run()
    };
    shard("").assert_code(1).assert_stderr_has("saves nothing");
    for options in ["--variant raft", "--output jsonl", "--out s.jsonl"] {
        shard(options).assert_code(0);
    }
    shard("--variant raft --strict --against raft")
        .assert_stderr_has("`--strict` has no effect")
        .assert_stderr_has("`--against` has no effect");
}

mod slow {
    use super::*;

    #[test]
    fn resuming_needs_only_the_file() {
        let inline = r#"{"id": "inline", "title": "It's $5",
        "strategy": "abd", "clients": [{"name": "c", "workload": {"operations": 5}}]}"#;
        for (command, scenario, options) in [
            (
                "sweep",
                "rough.json",
                "--variant weak --nodes 4 --set initial=1 --vary loss=0,0.10 --metric completed",
            ),
            ("sweep", "lamport-1-5-1", "--expect not-linearizable"),
            ("sweep", inline, ""),
            ("sweep", "--strategy=lamport,abd", "--chaos --keys 2"),
            ("campaign", "abd", "--generator swarm --inject-bug abd-writer-skips-query"),
            ("campaign", "lamport", "--chaos --nodes 3"),
        ] {
            let dir = TestDir::new();
            dir.write("rough.json", SCENARIO);
            let start = |more: &str| dir.anachron(&format!("{command} {options} {more}")).arg(scenario).run();
            let whole = start("--seed-count 4 --out whole.jsonl");
            start("--seed-count 2 --out part.jsonl");

            // Neither a missing scenario nor an edited one matters.
            dir.write("rough.json", "{}");
            let resumed = dir.anachron(&format!("{command} --resume part.jsonl --seed-count 4")).run();
            assert_eq!(resumed.code, whole.code, "{scenario}: {}", resumed.stderr);
            assert_eq!(dir.read("part.jsonl"), dir.read("whole.jsonl"), "{scenario}");
            let merged = dir.anachron("merge part.jsonl --report r.html").run().assert_code(whole.code);
            assert!(dir.read("r.html").contains("<script id=\"engine\""), "{scenario}: {}", merged.stderr);
        }
    }

    #[test]
    fn a_file_whose_runs_differ_is_refused() {
        // In the second search, the bug changes the runs without making any of them fail.
        let bug = "abd-writer-skips-query";
        for command in [
            "sweep --strategy abd",
            "sweep --strategy abd --faults none --clients 1",
            "sweep --strategy abd --chaos",
            "campaign abd",
        ] {
            let dir = TestDir::new();
            save_with_hidden_bug(&dir, &format!("{command} --seeds 0..3"), bug, "old.jsonl");
            let before = dir.read("old.jsonl");
            dir.anachron(&format!("{command} --seeds 3..5 --out new.jsonl")).run().assert_code(0);
            for refused in [
                format!("{command} --seeds 0..5 --resume old.jsonl"),
                format!("{command} --seeds 0..3 --out old.jsonl"),
                "merge old.jsonl new.jsonl --out all.jsonl".to_owned(),
            ] {
                dir.anachron(&refused)
                    .run()
                    .assert_code(2)
                    .assert_stderr_has("`old.jsonl`: seed 0 gives a different run");
            }
            assert_eq!(dir.read("old.jsonl"), before);
            assert!(!dir.path().join("all.jsonl").exists());
            dir.anachron("merge old.jsonl").run().assert_code(1);
        }
    }

    /// `commands.txt` lists each file, whose name starts with its release, and the command that ran seeds 0 to 2 for it.
    #[test]
    fn files_of_every_release_open_merge_and_resume() {
        let root = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data/sweeps-by-release");
        let mut files = 0;
        for line in fs::read_to_string(root.join("commands.txt")).unwrap().lines() {
            let (name, command) = line.split_once(' ').unwrap();
            let dir = TestDir::new();
            dir.write("s.json", fs::read(root.join("s.json")).unwrap());
            dir.write("old.jsonl", fs::read(root.join(name)).unwrap());
            let search = |options: &str| dir.anachron(&format!("{command} {options}")).run();
            let totals = |file: &str| {
                let merged = dir.anachron(&format!("merge {file} --output jsonl")).run();
                let rows = summaries(&merged);
                assert!(!rows.is_empty(), "{file} of {name}: {}", merged.stderr);
                // A campaign of that release saved how many anomalies its mode permits, but not their seeds.
                let has_first = !(name.starts_with("85231092") && command.starts_with("campaign"));
                let first = if has_first { "first_violation" } else { "broken_guarantees" };
                rows.iter()
                    .map(|row| ["variant", "judged", "violations", first].map(|field| row[field].clone()))
                    .collect::<Vec<_>>()
            };
            assert!(totals("old.jsonl").iter().all(|row| row[1] == 3), "{name}");
            files += 1;
            // That release had engine 2, whose runs no later build repeats.
            if name.starts_with("75e585e") {
                search("--seeds 0..5 --resume old.jsonl")
                    .assert_code(2)
                    .assert_stderr_has("engine version 2");
                assert_eq!(dir.read("old.jsonl"), fs::read_to_string(root.join(name)).unwrap());
                continue;
            }

            if name.ends_with("-flags.jsonl") {
                // Flags build another workload than in those releases.
                search("--seeds 0..5 --resume old.jsonl")
                    .assert_code(2)
                    .assert_stderr_has("different scenario");
                assert_eq!(dir.read("old.jsonl"), fs::read_to_string(root.join(name)).unwrap());
                continue;
            }

            if command.contains("--chaos") {
                // The tests of removed generators cover the rest.
                continue;
            }

            let whole = search("--seeds 0..5 --out whole.jsonl");
            search("--seeds 3..5 --out new.jsonl");
            assert_eq!(totals("old.jsonl new.jsonl"), totals("whole.jsonl"), "{name}");
            let resumed = search("--seeds 0..5 --resume old.jsonl").assert_code(whole.code);
            // The files of those releases name only their version, as does a build without optimization.
            if !name.starts_with("85231092") && !name.starts_with("78a96d8f") {
                resumed.assert_stderr_has("a sample of its seeds runs again");
            }
            assert_eq!(totals("old.jsonl"), totals("whole.jsonl"), "{name}");
        }
        assert_eq!(files, 23);
    }
}
