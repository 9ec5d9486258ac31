//! `campaign`, `sweep`, `run` and `shrink` agree on a seed, and the searches share their options.

mod agreement;
mod saved_cases;

use serde_json::Value as Json;

use crate::harness::{TestDir, TestOutput, anachron};

fn record(output: &TestOutput, kind: &str) -> Json {
    output.json_objects().into_iter().find(|object| object["kind"] == kind).expect(&output.stdout)
}

#[test]
fn an_injected_bug_selects_every_mode_that_has_it() {
    let output = anachron("campaign --inject-bug redlock-delete-without-compare --fail-fast").run();
    output.assert_code(1).assert_stdout_has("redlock-empty: ");
}

#[test]
fn a_slow_recovery_is_excused_and_reported_by_every_command() {
    // Correct Raft rarely recovers late. Without a no-op, a new leader commits old entries only with its next write.
    let flags = "--inject-bug raft-no-no-op --seed 31";
    for command in [
        "campaign raft-follower-read-index --generator swarm",
        "run swarm-raft-follower-read-index-31",
        "sweep swarm-raft-follower-read-index-31",
    ] {
        for format in ["--width 500", "--output jsonl"] {
            let output = anachron(&format!("{command} {flags} {format}")).run().assert_code(0);
            output.assert_stdout_has("replica divergence, absent from a rerun with 10 s more");
        }
    }
    anachron(&format!("shrink swarm-raft-follower-read-index-31 {flags}")).run().assert_code(5);
}

#[test]
fn a_campaign_can_be_sharded_resumed_and_stopped() {
    let dir = TestDir::new();
    let campaign = |flags: &str| {
        dir.anachron(&format!("campaign abd --inject-bug abd-writer-skips-query --output jsonl {flags}"))
            .run()
    };
    let whole = record(&campaign("--seed-count 12 --out all.jsonl").assert_code(1), "campaign");
    for shard in [1, 2] {
        campaign(&format!("--seed-count 12 --shard {shard}/2 --out {shard}.jsonl")).assert_code(0);
    }
    dir.anachron("merge 1.jsonl 2.jsonl --out merged.jsonl").run().assert_code(1);
    assert_eq!(dir.read("merged.jsonl"), dir.read("all.jsonl"));
    let resumed = record(&campaign("--resume merged.jsonl").assert_code(1), "campaign");
    for field in ["seeds", "called", "violations", "causes"] {
        assert_eq!(resumed[field], whole[field], "{field}");
    }
    let stopped = record(&campaign("--fail-fast").assert_code(1), "campaign");
    assert_eq!(stopped["seeds"], whole["causes"][0]["first_seed"].as_u64().unwrap() + 1);
    campaign("--shard 1/2").assert_code(2);
    campaign("--resume all.jsonl --generator classic").assert_code(2);
}

#[test]
fn a_sweep_takes_a_seed_or_a_count_or_a_time() {
    let sweep = |flags| anachron(&format!("sweep lost-acked-write-on-failover --variant raft {flags}")).run();
    for (flags, text) in
        [("--seed 20", "in 1 run"), ("--seeds 20", "in 20 runs"), ("--time 1ms", "No violations")]
    {
        assert!(!sweep(flags).assert_code(0).assert_stdout_has(text).stderr.contains("warning"));
    }
    sweep("--seeds 0..5 --seed 5").assert_code(2);
}

#[test]
fn a_report_omits_the_variants_that_lack_an_injected_bug() {
    let dir = TestDir::new();
    let command = "run lost-acked-write-on-failover --inject-bug raft-vote-not-persisted --report r.html";
    dir.anachron(command).run().assert_code(2);
    dir.anachron(&format!("{command} --variant raft")).run().assert_code(0);
    assert!(dir.read("r.html").contains("<html"));
}

mod slow {
    use super::*;

    #[test]
    fn a_campaign_failure_recurs_until_its_bug_is_removed() {
        for (mode, bug, seed, text) in [
            // The node votes twice only later. Shrinking keeps the first violation, and may remove its consequences.
            ("raft-log", "raft-vote-not-persisted", 46, "Promise Keeping"),
            ("raft-read-index", "raft-no-no-op", 4, "operations do not complete after the time for recovery"),
        ] {
            let dir = TestDir::new();
            let campaign = |flags: String| {
                let command =
                    format!("campaign {mode} --generator swarm --inject-bug {bug} --output jsonl {flags}");
                record(&dir.anachron(&command).run().assert_code(1), "campaign")["causes"][0].clone()
            };
            let single = campaign(format!("--seed {seed} --cases cases"));
            let range = campaign(format!("--seeds {}..{}", seed - 1, seed + 2));
            assert_eq!((&single["cause"], &single["replay"]), (&range["cause"], &range["replay"]));
            let shrunk = &single["shrunk"];
            assert!(
                shrunk["operations"].as_u64().max(shrunk["operator_actions"].as_u64()).unwrap() <= 2,
                "{shrunk}"
            );
            let (file, case) =
                (format!("cases/{}", shrunk["file"].as_str().unwrap()), format!("swarm-{mode}-{seed}+{bug}"));
            dir.anachron(&format!("shrink {file} --out again.json")).run().assert_code(0);
            let replay = single["replay"].as_str().unwrap().strip_prefix("anachron ").unwrap();
            for command in
                [replay, &format!("sweep {case} --seed {seed}"), &format!("run {file}"), "run again.json"]
            {
                let output = dir.anachron(command).run().assert_code(6);
                assert!(
                    output.stdout.split_whitespace().collect::<Vec<_>>().join(" ").contains(text),
                    "{}",
                    output.stdout
                );
                let again = output.stdout.rsplit_once("Replay: anachron ").unwrap().1;
                dir.anachron(again).run().assert_code(6);
            }
            let mut fixed = anachron::Scenario::parse(&dir.read(&file)).unwrap();
            fixed.variants[0].strategy.weakenings.clear();
            dir.write("fixed.json", fixed.to_json().unwrap()).anachron("run fixed.json").run().assert_code(0);
        }
    }

    #[test]
    fn a_weaker_mode_is_held_to_its_own_guarantee_by_every_command() {
        let dir = TestDir::new();
        // This history is not linearizable with or without the bug, which violates an invariant.
        let (mode, seed, bug) = ("leaderless-siblings", 56, "vv-actor-reuse");
        let campaign = |flags: &str| {
            dir.anachron(&format!("campaign {mode} --generator full --seed {seed} --output jsonl {flags}"))
                .run()
        };
        assert_eq!(record(&campaign("").assert_code(0), "campaign")["violations"], 1);
        let failed = record(&campaign(&format!("--inject-bug {bug} --cases .")).assert_code(1), "campaign");
        let file = failed["causes"][0]["shrunk"]["file"].as_str().unwrap();
        for command in ["run", "sweep"] {
            let run = |scenario: &str| dir.anachron(&format!("{command} {scenario} --width 500")).run();
            run(&format!("full-{mode}-{seed} --seed {seed}")).assert_code(0);
            run(&format!("full-{mode}-{seed} --seed {seed} --expect not-linearizable")).assert_code(0);
            run(&format!("full-{mode}-{seed}+{bug} --seed {seed}"))
                .assert_code(6)
                .assert_stdout_has("Version Uniqueness");
        }
        dir.anachron(&format!("run {file}")).run().assert_code(6).assert_stdout_has("Version Uniqueness");

        for command in ["run", "sweep"] {
            let causal = |case: &str| anachron(&format!("{command} {case} --seed 2")).run();
            causal("full-multi-leader-causal-2").assert_code(0);
            causal("full-multi-leader-causal-2+lww-wall-clock").assert_code(1);
            anachron(&format!("{command} swarm-multi-leader-causal-0 --seed 0")).run().assert_code(1);
        }
    }
}
