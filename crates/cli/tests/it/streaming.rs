//! `check -`: incremental checking of standard input.

use std::fmt::Write as _;
use std::io::Write as _;
use std::process::{Child, ChildStdin, Stdio};
use std::time::{Duration, Instant};

use crate::check::hard_history;
use crate::harness::anachron;
use crate::signals::{interrupt, wait_for_exit};

/// A pause that is long enough for the checker to process everything written so far.
const PAUSE: Duration = Duration::from_secs(2);

/// Formats a complete operation as one line.
fn line(client: i64, f: &str, value: i64, call: i64, end: i64) -> String {
    let (arg, ret) = match f {
        "write" => (value.to_string(), "null".to_owned()),
        _ => ("null".to_owned(), value.to_string()),
    };
    format!(
        r#"{{"client":{client},"key":"a long key whose PADDING makes the stream large: {:060}","f":"{f}","arg":{arg},"ret":{ret},"call":{call},"return":{end}}}"#,
        0
    ) + "\n"
}

/// Returns alternating writes and reads, too many to buffer and check as a file. The read in line 2n returns
/// n - 1.
fn large_history() -> String {
    let text: String = (0..60_000)
        .map(|time| {
            let f = if time % 2 == 0 { "write" } else { "read" };
            line(time % 3, f, time / 2, 2 * time, 2 * time + 1)
        })
        .collect();
    assert!(text.len() > 9 << 20, "{} bytes would be buffered and checked as a file", text.len());
    text
}

/// Starts a command and writes `text` to its standard input, which is left open.
pub(crate) fn spawn_streaming(args: &str, text: &str) -> (Child, ChildStdin) {
    let mut command = anachron(args).into_command();
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("the process starts");
    let mut input = child.stdin.take().expect("piped");
    input.write_all(text.as_bytes()).expect("the child is reading");
    input.flush().expect("the child is reading");
    (child, input)
}

#[test]
fn violation_is_reported_before_end_of_input() {
    let line = |client: u32, fields: &str| format!("{{\"client\":{client},{fields}}}\n");
    let lines = [
        line(0, r#""event":"call","f":"write","arg":1,"call":1"#),
        line(0, r#""event":"return","ret":null,"return":2"#),
        line(1, r#""event":"call","f":"read","arg":null,"call":3"#),
        line(2, r#""event":"call","f":"write","arg":7,"call":4"#),
        line(1, r#""event":"return","ret":9,"return":5"#),
        line(1, r#""event":"call","f":"read","arg":null,"call":6"#),
    ];
    let (child, input) = spawn_streaming("check - --model register --output jsonl", &lines.concat());
    // The input is still open, and one write is still pending.
    let (code, stdout, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(1), "{stdout}{stderr}");
    assert!(stdout.contains(r#""verdict":"not-linearizable""#), "{stdout}");
    assert!(stderr.contains("found a violation in the first 6 lines"), "{stderr}");
    drop(input);
}

/// When lines are sorted by call time, a violation is certain as soon as an operation is called after the
/// offending one returned.
#[test]
fn operations_in_call_order_are_checked_immediately() {
    let lines = [
        line(0, "write", 1, 1, 2),
        line(1, "read", 1, 3, 9),
        line(0, "write", 2, 4, 5),
        line(0, "read", 1, 6, 7),
        // A later line could still explain this read, so it is not reported.
        line(2, "read", 9, 8, 20),
    ];
    let (child, input) = spawn_streaming("check - --model register --lag 0", &lines.concat());
    let (code, stdout, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(1), "{stdout}{stderr}");
    assert!(stderr.contains("found a violation in the first 5 lines"), "{stderr}");
    assert!(stdout.contains("NOT LINEARIZABLE: stale read"), "{stdout}");
    assert!(!stdout.to_lowercase().contains("garbage"), "{stdout}");
    drop(input);
}

/// A line that arrives later than `--lag` allows is an error, unless the stream is still buffered and can be
/// checked as a file.
#[test]
fn line_exceeding_lag_is_reported() {
    let late = line(7, "write", -1, 5, 6);
    let output =
        anachron("check - --model register --lag 3").stdin(large_history() + &late).run().assert_code(2);
    output
        .assert_stderr_has("-:60001:1: operation called at 5 is out of order")
        .assert_stderr_has("logged more than 3 lines earlier")
        .assert_stderr_has("`--lag`");
    let short: String = large_history().lines().take(50).fold(String::new(), |mut text, line| {
        writeln!(text, "{line}").expect("writing to a String cannot fail");
        text
    });
    // Short input that arrives without a pause is checked as a file, so `--lag` does not apply.
    let output =
        anachron("check - --model register --lag 3").stdin(short.clone() + &late).run().assert_code(0);
    assert_eq!(output.assert_stdout_has("51 operations").stderr, "");
    let (child, mut input) = spawn_streaming("check - --model register --lag 3", &short);
    std::thread::sleep(PAUSE);
    input.write_all(late.as_bytes()).expect("the child is reading");
    std::thread::sleep(PAUSE);
    drop(input);
    let (code, stdout, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(0), "{stderr}");
    assert!(
        stdout.contains("51 operations") && stderr.contains("reading the entire input"),
        "{stdout}{stderr}"
    );
    assert!(stderr.contains("-:51: operation called at 5 is out of order"), "{stderr}");
    // When lines are sorted by return time, the lag must cover the lines logged during the slowest operation.
    let by_return: String = (0..2000)
        .flat_map(|time| {
            let slow = (time % 100 == 0).then(|| line(1, "read", time - 90, 10 * (time - 90) - 2, 10 * time));
            [Some(line(0, "write", time, 10 * time + 1, 10 * time + 2)), slow].into_iter().flatten()
        })
        .skip(2)
        .collect();
    for (lag, is_enough) in [(100, true), (50, false)] {
        let (child, input) = spawn_streaming(&format!("check - --model register --lag {lag}"), &by_return);
        std::thread::sleep(PAUSE);
        drop(input);
        let (code, _, stderr) = wait_for_exit(child);
        assert_eq!((code, stderr.contains("called at")), (Some(0), !is_enough), "{stderr}");
    }
}

/// Each key holds an intractable history that is searched separately. `--budget` limits the total time for
/// all of them.
#[test]
fn budget_is_shared_across_the_stream() {
    const HARD_KEYS: i64 = 24;
    let padding = "padding that makes the stream too large to buffer;  ".repeat(200);
    let prefix =
        (0..1_000).map(|time| line(0, "write", time, 2 * time, 2 * time + 1).replace("PADDING", &padding));
    let mut text: String = prefix.collect();
    for key_index in 0..HARD_KEYS {
        let (start, line_start) =
            (10_000 * (key_index + 1), format!("{{\"key\":\"puzzle {key_index}\",\"client\""));
        let at = |call, end| format!("\"call\":{},\"return\":{}", start + call, start + end);
        let replacements = [("\"call\":0,\"return\":1", at(0, 1)), ("\"call\":2,\"return\":9", at(2, 9))];
        let lines = replacements.iter().fold(hard_history(), |lines, (from, to)| lines.replace(from, to));
        text += &lines.replace("{\"client\"", &line_start);
        // Add enough returns to trigger a check of this key.
        for time in 5..500 {
            writeln!(text, "{line_start}:0,\"f\":\"write\",\"arg\":7,{}}}", at(2 * time, 2 * time + 1))
                .expect("writing to a String cannot fail");
        }
    }
    let started = Instant::now();
    let output =
        anachron("check - --model cas-register --lag 0 --budget 1s").stdin(text).run().assert_code(3);
    let elapsed = started.elapsed();
    for key_index in [1, 23] {
        let mentions = output.stderr.matches(&format!("\"puzzle {key_index}\" is undecided")).count();
        assert_eq!(mentions, 1, "puzzle {key_index}: {}", output.stderr);
    }
    assert!(elapsed < Duration::from_secs(HARD_KEYS.unsigned_abs() / 3), "{elapsed:?}");
}

#[test]
fn interrupted_stream_reports_progress() {
    let (child, input) = spawn_streaming("check - --model register --lag 0", &large_history());
    std::thread::sleep(Duration::from_millis(1500));
    interrupt(&child);
    let (code, stdout, stderr) = wait_for_exit(child);
    assert_eq!(code, Some(130), "{stdout}{stderr}");
    assert!(stdout.contains("interrupted after 60,000 lines"), "{stdout}");
    assert!(stdout.contains("no violation before time 119998"), "{stdout}");
    drop(input);
}

mod slow {
    use super::*;

    #[test]
    fn large_stream_is_checked_incrementally() {
        let text = large_history();
        let output = anachron("check - --model register").stdin(text.clone()).run().assert_code(0);
        assert!(output.stdout.contains("60,000 operations, checked incrementally"), "{}", output.stdout);
        // A read of a recently overwritten value gets a full explanation.
        let stale = text.replace(r#""arg":null,"ret":29990,"#, r#""arg":null,"ret":29989,"#);
        assert_ne!(stale, text);
        let output = anachron("check - --model register --lag 0").stdin(stale).run().assert_code(1);
        output
            .assert_stderr_has("found a violation in the first 59,983 lines")
            .assert_stdout_has("in line 59,982")
            .assert_stdout_has("NOT LINEARIZABLE: stale read");
        // A read of a value that was overwritten long before the retained window.
        let very_stale = text.replace(r#""arg":null,"ret":29990,"#, r#""arg":null,"ret":3,"#);
        let output = anachron("check - --model register").stdin(very_stale.clone()).run().assert_code(1);
        output.assert_stdout_has("NOT LINEARIZABLE").assert_stdout_has("no operation wrote it since");
        let objects =
            anachron("check - --model register --output jsonl").stdin(very_stale).run().json_objects();
        let kinds: Vec<&str> = objects.iter().filter_map(|object| object["kind"].as_str()).collect();
        assert_eq!(kinds, ["violation", "verdict"]);
        assert_eq!(objects[0]["line"], 59_982);
        assert_eq!(objects[1]["verdict"], "not-linearizable");
    }

    #[test]
    fn malformed_line_stops_the_stream() {
        for (malformed, message) in [
            ("{\"client\":0,\n", "-:60001:13: expected"),
            ("\u{1b}[31m\n", "-:60001:1: expected a JSON object"),
            ("{\"client\":0,\"f\":\"acquire\",\"call\":1,\"return\":2}\n", "the model does not support"),
            ("{\"client\":0,\"f\":\"read\",\"ret\":1,\"call\":9,\"return\":2}\n", "-:60001:"),
            ("{\"event\":\"return\",\"client\":0,\"ret\":1,\"return\":2}\n", "-:60001:"),
        ] {
            let output = anachron("check - --model register --lag 0")
                .stdin(large_history() + malformed)
                .run()
                .assert_code(2);
            output.assert_stderr_has(message);
            let early = line(0, "write", 1, 1, 2) + malformed;
            let output = anachron("check - --model register --lag 0").stdin(early).run();
            // As in a file, a truncated last line of a short stream is ignored.
            assert!(output.code == 2 || output.stderr.contains("truncated last line"), "{}", output.stderr);
            assert!(
                !output.stderr.contains('\u{1b}') && !output.stderr.contains("panic"),
                "{}",
                output.stderr
            );
        }
        // An unterminated line is not buffered indefinitely.
        let endless = large_history() + "{" + &" ".repeat(17 << 20);
        let args = "check - --model register --memory 128MB";
        anachron(args).stdin(endless).run().assert_code(2).assert_stderr_has("longer than 16 MiB");
    }
}
