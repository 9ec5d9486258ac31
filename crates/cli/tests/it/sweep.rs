//! `anachron sweep`: one scenario with many seeds.

mod answers;
mod figures;
mod labels;
mod notices;
mod numbers;
mod partial;
mod removed_generators;
mod roles;
mod saved;
mod sequences;
mod survival;
mod tables;

use crate::harness::{TestDir, anachron, assert_golden, cases};

const SCENARIO: &str = "lost-acked-write-on-failover";

#[test]
fn small_seed_ranges_match_golden() {
    let cases = [
        (format!("sweep {SCENARIO} --seeds 0..20"), 1),
        (format!("sweep {SCENARIO} --seed 5 --variant raft"), 0),
        (format!("sweep {SCENARIO} --seeds 0..=9 --variant raft --variant asynchronous --ascii"), 1),
        (format!("sweep {SCENARIO} --seeds 9..9"), 5),
        (format!("sweep {SCENARIO} --seeds 9..1"), 5),
    ];
    assert_golden("sweep", &cases.map(|(args, code)| anachron(&args).run().assert_code(code)));
}

#[test]
fn reversed_seed_range_is_explained() {
    for command in [format!("sweep {SCENARIO}"), format!("compare {SCENARIO} abd")] {
        let output = anachron(&format!("{command} --seeds 5..1")).run().assert_code(5);
        output.assert_stderr_has(
            "the seed range 5..1 is empty: it ends before it starts\nhint: put the lower seed first",
        );
    }
}

#[test]
fn duplicate_variant_is_swept_once() {
    let twice = anachron(&format!("sweep {SCENARIO} --seeds 0..9 --variant raft --variant raft"))
        .run()
        .assert_code(0);
    assert_eq!(twice.stdout.lines().filter(|line| line.starts_with("raft ")).count(), 1, "{}", twice.stdout);
}

#[test]
fn verdict_precedes_the_table() {
    for (arguments, verdict) in [
        ("", "✗ NOT LINEARIZABLE in 2 of 6 runs"),
        ("--variant raft", "✓ No violations in 2 runs"),
        ("--variant asynchronous --expect not-linearizable", "✓ Expected verdict in 2 of 2 runs"),
        ("--expect not-linearizable", "✗ Unexpected verdict in 4 of 6 runs"),
    ] {
        let output = anachron(&format!("sweep {SCENARIO} --seeds 0..2 --width 120 {arguments}")).run();
        assert_eq!(output.stdout.lines().nth(1), Some(verdict), "{}", output.stdout);
    }
}

#[test]
fn exit_code_follows_expected_verdict() {
    for (arguments, code) in [
        ("--variant asynchronous --expect not-linearizable:stale-read", 0),
        ("--variant asynchronous --expect not-linearizable", 0),
        ("--variant asynchronous --expect linearizable", 1),
        ("--variant asynchronous --expect not-linearizable:phantom", 1),
        ("--variant raft --expect linearizable", 0),
        ("--variant raft --expect not-linearizable", 1),
        ("--expect linearizable", 1),
    ] {
        anachron(&format!("sweep {SCENARIO} --seeds 0..10 {arguments}")).run().assert_code(code);
    }
}

/// The replay command is for the first seed with an unexpected verdict.
#[test]
fn prints_replay_command() {
    let output =
        anachron(&format!("sweep {SCENARIO} --seeds 3..10 --variant asynchronous")).run().assert_code(1);
    let replay =
        output.find_line("Replay: ").strip_prefix("Replay: anachron ").expect("the prefix").to_owned();
    assert!(replay.contains("--seed 3 --engine ") && replay.contains(" --expect-run "), "{replay}");
    anachron(&replay).run().assert_code(1);
}

#[test]
fn output_is_independent_of_thread_count() {
    for format in ["human", "jsonl"] {
        let stdouts = ["1", "2", "7"].map(|threads| {
            let args = format!(
                "sweep {SCENARIO} --seeds 0..{} --threads {threads} --output {format}",
                cases(60, 300)
            );
            anachron(&args).run().assert_code(1).stdout
        });
        assert_eq!(stdouts[0], stdouts[1]);
        assert_eq!(stdouts[0], stdouts[2]);
    }
}

#[test]
fn handles_largest_seeds() {
    let range = "18446744073709551590..18446744073709551615";
    let output = anachron(&format!("sweep {SCENARIO} --variant raft --seeds {range} --output jsonl"))
        .run()
        .assert_code(0);
    let seeds: Vec<u64> = output.json_objects().iter().filter_map(|object| object["seed"].as_u64()).collect();
    let expected: Vec<u64> = (u64::MAX - 25..u64::MAX).collect();
    assert_eq!(seeds.into_iter().skip(1).collect::<Vec<_>>(), expected);
    anachron(&format!("sweep {SCENARIO} --seed 18446744073709551615"))
        .run()
        .assert_code(2)
        .assert_stderr_has("seeds must not exceed 18446744073709551614");
}

#[test]
fn sweeps_scenario_file() {
    let dir = TestDir::new();
    dir.write("my scenario.json", include_str!("../../../../scenarios/lost-acked-write-on-failover.json"));
    let command = dir.anachron("sweep --seeds 0..5 --variant asynchronous").arg("my scenario.json");
    assert!(
        command
            .run()
            .assert_code(1)
            .find_line("Replay: ")
            .starts_with("Replay: anachron run 'my scenario.json' --variant ")
    );
}
