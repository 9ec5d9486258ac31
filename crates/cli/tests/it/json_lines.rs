//! `--output jsonl`: every line of stdout is an object with `v` and `kind`, and there is nothing else.

use serde_json::Value;

use crate::harness::{TestCommand, TestDir, anachron, assert_golden};

const SCENARIO: &str = "lost-acked-write-on-failover";

fn kinds(objects: &[Value]) -> Vec<&str> {
    let mut kinds: Vec<&str> =
        objects.iter().map(|object| object["kind"].as_str().expect("a kind")).collect();
    kinds.dedup();
    kinds
}

#[test]
fn commands_emit_expected_kinds() {
    let dir = TestDir::new();
    dir.write("read.jsonl", "{\"client\":0,\"f\":\"read\",\"ret\":5,\"call\":0,\"return\":1}\n");
    dir.write("broken.jsonl", "{\"client\":0,\n");
    for (args, code, expected) in [
        ("", 0, vec!["welcome"]),
        ("list", 0, vec!["story", "script", "story"]),
        ("list --strategies", 0, vec!["mode", "strategy"]),
        ("list --anomalies", 0, vec!["anomaly"]),
        ("explain", 0, vec!["anomaly"]),
        ("explain stale-read", 0, vec!["page"]),
        ("explain lamport-1-5-1", 0, vec!["page"]),
        (
            &format!("run {SCENARIO}"),
            1,
            vec!["start", "operation", "moment", "object", "explanation", "extent", "run"],
        ),
        (&format!("run {SCENARIO} --variant raft --verify"), 0, vec!["start", "operation", "moment", "run"]),
        (&format!("sweep {SCENARIO} --seeds 0..9 --variant raft"), 0, vec!["start", "seed", "sweep"]),
        ("check read.jsonl --initial 0", 1, vec!["operation", "object", "explanation", "extent", "verdict"]),
        ("check read.jsonl --initial 5", 0, vec!["verdict"]),
        ("check read.jsonl --model mutex", 2, vec!["error"]),
        ("check broken.jsonl gone.jsonl . read.jsonl --initial 5", 2, vec!["error", "verdict"]),
        ("man", 0, vec!["man"]),
        ("completions zsh", 0, vec!["completions"]),
    ] {
        let objects = dir.anachron(&format!("{args} --output jsonl")).run().assert_code(code).json_objects();
        assert_eq!(kinds(&objects), expected, "{args}");
    }
}

#[test]
fn early_errors_leave_stdout_empty() {
    for (args, code) in [
        ("run zebra", 2),
        ("explain zebra", 2),
        ("frobnicate", 2),
        (&format!("sweep {SCENARIO} --seeds 1..1"), 5),
    ] {
        let output = anachron(&format!("{args} --output jsonl")).run().assert_code(code);
        assert_eq!(output.stdout, "");
        assert!(!output.stderr.is_empty());
    }
}

/// Pins the fields that downstream tools rely on.
#[test]
fn output_matches_golden() {
    let dir = TestDir::new();
    dir.write(
        "stale.jsonl",
        "{\"client\":0,\"f\":\"write\",\"arg\":1,\"call\":0,\"return\":1}\n\
         {\"client\":1,\"f\":\"read\",\"ret\":null,\"call\":2,\"return\":3}\n",
    );
    let outputs = [
        dir.anachron("check stale.jsonl --output jsonl").run().assert_code(1),
        dir.anachron(&format!("run {SCENARIO} --output jsonl")).run().assert_code(1),
        dir.anachron(&format!("sweep {SCENARIO} --seeds 0..3 --variant asynchronous --output jsonl"))
            .run()
            .assert_code(1),
        dir.anachron("check gone.jsonl --output jsonl").run().assert_code(2),
    ];
    assert_golden("json-lines", &outputs);
}

#[test]
fn output_is_independent_of_locale_and_terminal() {
    let dir = TestDir::new();
    let history = "{\"client\":\"हिन्दी\",\"key\":\"Zoë\",\"f\":\"read\",\"ret\":5,\"call\":0,\"return\":1}\n";
    dir.write("naïve.jsonl", history)
        .write("naïve.json", include_str!("../../../../scenarios/lamport-1-5-1.json"));
    for args in [
        "check naïve.jsonl --levels",
        "run naïve.json --levels",
        "sweep naïve.json --seeds 0..3",
        "list",
        "explain stale-read",
    ] {
        let json_lines = |command: TestCommand| {
            let output = command.arg("--output").arg("jsonl").run();
            output.stdout.lines().map(crate::harness::mask_volatile).collect::<Vec<_>>()
        };
        let expected = json_lines(dir.anachron(args));
        assert_eq!(json_lines(dir.anachron(args).env("LC_ALL", "C")), expected);
        assert_eq!(json_lines(dir.anachron(&format!("{args} --ascii --width 40 --color always"))), expected);
    }
}
