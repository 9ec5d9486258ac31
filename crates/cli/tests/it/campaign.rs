//! Tests `anachron campaign`.

use crate::harness::{TestDir, anachron};

const BUGGY: &str = "campaign abd --inject-bug abd-writer-skips-query";

#[test]
fn replay_commands_reproduce_the_failures_of_both_generators() {
    for (generator, scenario) in [("swarm", "swarm-abd-"), ("classic", "campaign-abd")] {
        let output = anachron(&format!("{BUGGY} --seeds 0..6 --generator {generator} --output jsonl"))
            .run()
            .assert_code(1);
        let summary = output.json_objects().into_iter().find(|object| object["causes"].is_array()).unwrap();
        let replay = summary["causes"][0]["replay"].as_str().unwrap();
        assert!(summary["generator"] == generator && replay.contains(scenario), "{summary}");
        anachron(replay.strip_prefix("anachron ").unwrap())
            .run()
            .assert_code(1)
            .assert_stdout_has("NOT LINEARIZABLE");
    }
}

#[test]
fn a_time_budget_ends_an_unbounded_search_after_testing_every_mode() {
    let dir = TestDir::new();
    let output = dir.anachron("campaign abd chain --time 1ms --output jsonl").run();
    assert!([0, 5].contains(&output.code), "{}", output.stderr);
    let seeds: Vec<_> = output.json_objects().iter().filter_map(|object| object["seeds"].as_u64()).collect();
    assert!(seeds.len() == 2 && !seeds.contains(&0), "{seeds:?}");
    assert!(!dir.path().join("failures").exists());
}

#[test]
fn a_clean_campaign_reports_its_coverage_and_names_the_gaps() {
    let output = anachron("campaign raft-log --seeds 0..25 -v")
        .run()
        .assert_code(0)
        .assert_stdout_has("States reached:");
    assert!(
        output.stdout.contains("snapshot installed (") && !output.stderr.contains("warning"),
        "{}",
        output.stdout
    );
    let has_gap = |seed| {
        anachron(&format!("campaign raft-log --seed {seed}"))
            .run()
            .stderr
            .contains("note: not tested, because no run reached it: ")
    };
    assert!((0..5).any(has_gap));
}

#[test]
fn a_mode_without_a_successful_operation_does_not_pass() {
    let output = anachron("campaign raft-log --seeds 0..30 --output jsonl").run().assert_code(0);
    let empty = output.json_objects().into_iter().find(|object| object["answered"] == 0).unwrap();
    let campaign = format!("campaign raft-log --seed {}", empty["seed"]);
    anachron(&campaign).run().assert_code(5).assert_stdout_has("raft-log was not tested");
}

#[test]
fn the_command_in_a_report_of_mutants_keeps_the_seed_limit() {
    // The default `--max-seeds` would find this bug.
    let bug = "abd-async-write-back";
    let dir = TestDir::new();
    dir.anachron(&format!("mutants {bug} --seeds 2 --max-seeds 3 --report first.md")).run().assert_code(0);
    let report = dir.read("first.md");
    assert!(report.contains("**0 of 1 bugs**"), "{report}");
    let command = report.split('`').find(|text| text.starts_with("anachron mutants")).unwrap();
    dir.anachron(&format!("{} {bug}", command.strip_prefix("anachron ").unwrap())).run().assert_code(0);
    assert_eq!(dir.read("FILE"), report);
}

#[test]
fn a_merge_agrees_with_its_campaign() {
    for (target, code) in [
        ("single-leader --chaos", 0),
        ("lamport-one --chaos --nodes 3", 0),
        ("abd --chaos --nodes 3 --inject-bug abd-writer-skips-query", 1),
        ("abd", 0),
        ("abd --inject-bug abd-writer-skips-query", 1),
        ("raft-lease --chaos --clock-drift 30%", 5),
    ] {
        let dir = TestDir::new();
        let seeds = if code == 5 { 2 } else { 10 };
        let campaign =
            |options: &str| dir.anachron(&format!("campaign {target} --seed-count {seeds} {options}")).run();
        campaign("--strict --out all.jsonl").assert_code(code);
        for shard in [1, 2] {
            campaign(&format!("--shard {shard}/2 --out {shard}.jsonl")).assert_code(0);
        }
        dir.anachron("merge 1.jsonl 2.jsonl --out merged.jsonl --strict --junit m.xml")
            .run()
            .assert_code(code);
        assert_eq!(dir.read("merged.jsonl"), dir.read("all.jsonl"), "{target}");
        assert_eq!(dir.read("m.xml").contains("<failure"), code == 1, "{target}");
    }
}

#[test]
fn a_mode_flags_and_a_merge_have_the_same_verdict_and_coverage() {
    let dir = TestDir::new();
    for command in [
        "campaign abd --chaos --seed-count 3 --out c.jsonl -v",
        "campaign abd --chaos --seed-count 3 --nodes 3 -v",
        "merge c.jsonl",
    ] {
        dir.anachron(command)
            .run()
            .assert_code(0)
            .assert_stdout_has("✓ No guarantee violated in 3 runs\n")
            .assert_stdout_has("Successful operations");
    }
}

#[test]
fn runs_outside_the_fault_model_are_no_pass() {
    let dir = TestDir::new();
    for (nodes, code, summary) in
        [(&["n1"][..], 0, "passed"), (&["n1", "n2"], 5, "2 runs outside the fault model")]
    {
        let crash = |node| serde_json::json!({"at": "300ms", "crash": {"nodes": node, "restart": "400ms"}});
        let faults: Vec<_> = nodes.iter().map(crash).collect();
        let scenario = serde_json::json!({"strategy": "viewstamped", "cluster": {"nodes": 3}, "faults": faults,
            "clients": [{"name": "c", "workload": {"operations": 100}}]});
        dir.write("s.json", scenario.to_string());
        dir.anachron("campaign s.json --chaos --seed-count 2")
            .run()
            .assert_code(code)
            .assert_stdout_has(summary);
    }
}

#[test]
fn a_broken_promise_is_shrunk_with_the_check_that_reports_it() {
    let dir = TestDir::new();
    dir.anachron("campaign multi-paxos --chaos --inject-bug paxos-promise-not-persisted --seed 4 --cases c")
        .run()
        .assert_code(1);
    let case = "c/chaos-multi-paxos-4-paxos-promise-not-persisted.json";
    dir.anachron(&format!("run {case}")).run().assert_stdout_has("INVARIANT VIOLATED: Promise Keeping");
}

mod slow {
    use super::*;

    #[test]
    fn a_time_budget_groups_failures_and_shrinks_one_of_each() {
        let dir = TestDir::new();
        let output = dir
            .anachron(&format!("{BUGGY} --generator full --time 10min --seeds 0..4 --output jsonl"))
            .run()
            .assert_code(1);
        let objects = output.json_objects();
        let causes = objects.iter().find_map(|object| object["causes"].as_array()).unwrap();
        let failed = objects.iter().filter(|object| object["clean"] == false).count();
        assert_eq!(causes.iter().map(|cause| cause["runs"].as_u64().unwrap()).sum::<u64>(), failed as u64);
        for cause in causes {
            assert!(cause["shrunk"]["operations"].as_u64().unwrap() < 10, "{cause}");
            dir.anachron(&format!("run failures/{}", cause["shrunk"]["file"].as_str().unwrap()))
                .run()
                .assert_code(1);
        }
    }

    #[test]
    fn every_form_of_a_search_saves_cases_and_writes_reports() {
        let scenario = r#"{"strategy": "abd", "clients": [{"name": "c", "count": 3, "node": "round-robin", "workload": {"operations": 10}}]}"#;
        for search in ["campaign abd --generator swarm", "campaign s.json --chaos", "sweep s.json"] {
            let dir = TestDir::new();
            dir.write("s.json", scenario);
            let outputs = "--seed-count 2 --cases cases --report r.html --junit r.xml --plot r.svg";
            dir.anachron(&format!("{search} {outputs}")).run().assert_code(0);
            assert!(
                !dir.read("r.xml").contains("<failure") && dir.read("r.html").contains("<h1>✓"),
                "{search}"
            );
            assert!(!dir.path().join("cases").exists(), "{search}");

            dir.anachron(&format!("{search} {outputs} --inject-bug abd-writer-skips-query"))
                .run()
                .assert_code(1);
            assert!(
                dir.read("r.xml").contains("<failure") && dir.read("r.html").contains("<h1>✗"),
                "{search}"
            );
            assert!(dir.read("r.svg").contains("<svg"), "{search}");
            let cases: Vec<_> = std::fs::read_dir(dir.path().join("cases"))
                .unwrap()
                .map(|file| file.unwrap().path())
                .collect();
            assert!(!cases.is_empty(), "{search}");
            for case in cases {
                assert!(
                    [1, 6].contains(&dir.anachron("run").arg(case.to_str().unwrap()).run().code),
                    "{search}"
                );
            }
        }
    }
}
