//! Hostile input can neither inject terminal control sequences nor flood the output.

use crate::harness::{TestDir, anachron, cases, report_skip};

/// JSON escapes for a clear-screen sequence, a bell, a line feed, a carriage return, a C1 control and a
/// right-to-left override.
const EVIL: &str = "\\u001b[2J\\u0007\\nx\\r\\u009b31m\\u202eabc";

/// Asserts that `text` has no bidirectional overrides and no control characters other than line feeds.
#[track_caller]
fn assert_escaped(text: &str) {
    let bad = text.chars().find(|&c| c != '\n' && (c.is_control() || ('\u{202a}'..='\u{202e}').contains(&c)));
    assert_eq!(bad, None, "{text:?}");
}

#[test]
fn history_names_and_values_are_escaped() {
    let dir = TestDir::new();
    let history = format!(
        "{{\"client\":\"{EVIL}\",\"key\":\"{EVIL}\",\"f\":\"write\",\"arg\":\"{EVIL}\",\"call\":0,\"return\":1}}\n\
         {{\"client\":\"--help\",\"key\":\"{EVIL}\",\"f\":\"read\",\"ret\":[\"{EVIL}\"],\"call\":2,\"return\":3}}\n"
    );
    dir.write("evil.jsonl", history).write("other.jsonl", "\u{1b}[2J{");
    for args in [
        "check evil.jsonl",
        "check evil.jsonl --model register",
        "check evil.jsonl evil.jsonl --model register --explain",
        "check other.jsonl",
    ] {
        for format in ["human", "jsonl"] {
            let output = dir.anachron(&format!("{args} --output {format}")).run();
            assert_escaped(&output.stdout);
            assert_escaped(&output.stderr);
        }
    }
    dir.anachron("check evil.jsonl --model register")
        .run()
        .assert_code(1)
        .assert_stdout_has("NOT LINEARIZABLE: ");
}

#[test]
fn scenario_text_is_escaped() {
    let scenario = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    let title = "\"title\": \"";
    assert!(scenario.contains(title));
    let dir = TestDir::new();
    dir.write("evil.json", scenario.replace(title, &format!("{title}{EVIL}")))
        .write("error.json", scenario.replace("\"single-leader\"", &format!("\"{EVIL}\"")))
        .write("raw.json", scenario.replace(title, "\"title\": \u{1b}[2J\""));
    for args in [
        "run evil.json",
        "run evil.json -v",
        "explain evil.json",
        "sweep evil.json --seeds 0..3",
        "run error.json",
        "run raw.json",
    ] {
        for format in ["human", "jsonl"] {
            let output = dir.anachron(&format!("{args} --output {format}")).run();
            assert_escaped(&output.stdout);
            assert_escaped(&output.stderr);
        }
    }
}

#[test]
fn file_names_are_escaped() {
    let dir = TestDir::new();
    let name = "a\u{1b}[2J\nerror: b.jsonl";
    dir.write(name, "{\"client\":0,\"f\":\"read\",\"ret\":5,\"call\":0,\"return\":1}\n");
    dir.write("c\nd.json", include_str!("../../../../scenarios/lost-acked-write-on-failover.json"));
    for command in [
        dir.anachron("check").arg(name),
        dir.anachron("check").arg(name).arg(name),
        dir.anachron("check").arg("gone\u{1b}[2J\nerror: x.jsonl"),
        dir.anachron("run").arg("c\nd.json"),
        dir.anachron("run").arg("gone\nd.json"),
        dir.anachron("run").arg("gone\nd"),
        dir.anachron("explain").arg("gone\u{7}d"),
        dir.anachron("run lamport-1-5-1 --variant").arg("ra\u{1b}ft"),
    ] {
        let output = command.run();
        assert_escaped(&output.stdout);
        assert_escaped(&output.stderr);
        assert!(!output.stderr.lines().skip(1).any(|line| line.starts_with("error")), "{}", output.stderr);
    }
    let output = dir.anachron("run").arg("c\nd.json").run().assert_code(1);
    assert!(
        output.find_line("Replay: ").starts_with("Replay: anachron run $'c\\012d.json' --variant"),
        "{}",
        output.stdout
    );
}

// The file systems of macOS and Windows reject such a name.
#[cfg(target_os = "linux")]
#[test]
fn non_utf8_file_name_is_quoted_in_replay_command() {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt as _;
    let name = OsStr::from_bytes(b"caf\xe9.json");
    let dir = TestDir::new();
    let scenario = include_str!("../../../../scenarios/lost-acked-write-on-failover.json");
    std::fs::write(dir.path().join(name), scenario).expect("the file system accepts non-UTF-8 names");
    let mut command = dir.anachron("run").into_command();
    let output = command.arg(name).args(["--history", "seen.jsonl"]).output().expect("the process runs");
    assert_eq!(output.status.code(), Some(1));
    let stdout = String::from_utf8(output.stdout).expect("UTF-8");
    let replay = stdout.lines().find(|line| line.starts_with("Replay: ")).expect("a replay line");
    assert!(replay.starts_with("Replay: anachron run $'caf\\351.json' --variant"), "{replay}");
    // The command works in a shell that supports `$'...'` quoting.
    let script =
        format!("{} {}", env!("CARGO_BIN_EXE_anachron"), replay.trim_start_matches("Replay: anachron "));
    let Ok(replayed) =
        std::process::Command::new("bash").args(["-c", &script]).current_dir(dir.path()).output()
    else {
        report_skip("bash is not installed");
        return;
    };
    assert_eq!(replayed.status.code(), Some(1), "{replayed:?}");
}

#[test]
fn deep_expression_is_refused_with_its_limit() {
    let define = |expression: String| {
        let mut command =
            anachron("run --strategy raft --faults none --operations 1 --define").into_command();
        let output = command.arg(format!("x = {expression}")).output().expect("the process runs");
        (output.status.code(), String::from_utf8_lossy(&output.stderr).contains("limit of 1000"))
    };
    let nested = |depth: usize| format!("{}took{}", "(".repeat(depth), ")".repeat(depth));
    assert_eq!(define(nested(490)), (Some(0), false));
    assert_eq!(define(nested(5_000)), (Some(2), true));
    assert_eq!(define(format!("{}took > 1ms", "not ".repeat(20_000))), (Some(2), true));
}

#[test]
fn huge_value_is_truncated() {
    let value = "y".repeat(cases(1, 10) << 20);
    let history = format!(
        "{{\"client\":0,\"key\":\"x\",\"f\":\"write\",\"arg\":1,\"call\":0,\"return\":1}}\n\
         {{\"client\":1,\"key\":\"x\",\"f\":\"read\",\"ret\":\"{value}\",\"call\":2,\"return\":3}}\n"
    );
    let output = anachron("check -")
        .stdin(history.clone())
        .run()
        .assert_code(1)
        .assert_stdout_has("NOT LINEARIZABLE: ");
    assert!(output.stdout.len() < 10_000, "{} bytes", output.stdout.len());
    anachron("check - --output jsonl").stdin(history).run().assert_code(1).json_objects();
    // A parse error shows only an excerpt of a huge line.
    let broken = anachron("check -").stdin(format!("{{\"{value}\":1}}\n")).run().assert_code(2);
    assert!(broken.stderr.len() < 2_000, "{} bytes", broken.stderr.len());
}

#[test]
fn output_stays_short_with_many_objects_and_clients() {
    let write = |number: u32| {
        format!(
            "{{\"client\":{number},\"key\":\"k{number}\",\"f\":\"write\",\"arg\":1,\"call\":0,\"return\":9}}\n"
        )
    };
    let history: String = (0..20_000).map(write).collect();
    let output =
        anachron("check - --verify").stdin(history).run().assert_code(0).assert_stdout_has("20,000 objects");
    assert!(output.stdout.lines().count() < 60, "{}", output.stdout);
}

#[test]
fn large_counterexample_is_abbreviated() {
    let increment = |n: u32| {
        format!(
            "{{\"client\":{},\"f\":\"increment\",\"arg\":1,\"call\":{},\"return\":{}}}\n",
            n % 7,
            2 * n,
            2 * n + 1
        )
    };
    let mut history: String = (0..5_000).map(increment).collect();
    history += "{\"client\":9,\"f\":\"read\",\"ret\":4999,\"call\":20000,\"return\":20001}\n";
    let dir = TestDir::new();
    dir.write("counter.jsonl", history);
    let output = dir.anachron("check counter.jsonl --model counter --budget 5s").run().assert_code(1);
    assert!(
        output.stdout.starts_with("✗ NOT LINEARIZABLE") && output.stdout.lines().count() < 100,
        "{}",
        output.stdout
    );
}
