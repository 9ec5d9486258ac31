//! The reader of reports, on the output of GCC 12's sanitizers, Python 3.11, Node.js 20, OpenJDK 17, Rust and Go in `tests/logs`.

use std::fs;

use anachron_supervisor::diagnostics::ReportKind::{DataRace, Sanitizer, Traceback, Uncaught};
use anachron_supervisor::diagnostics::{ReportKind, find_reports, strip_colors};

/// Each sample, with its kind, the start of the report, a part that it must keep, and the start of its last line.
const SAMPLES: [(&str, ReportKind, &str, &str, &str); 17] = [
    ("asan-color", Sanitizer, "==address==", "freed by thread", "SUMMARY: AddressSanitizer"),
    ("lsan", Sanitizer, "==", "in main bugs.c:9", "SUMMARY: AddressSanitizer: 8 byte"),
    ("tsan-color", DataRace, "WARNING: ThreadSanitizer", "#0 work bugs.c:7", "SUMMARY: ThreadSanitizer"),
    ("ubsan", Sanitizer, "bugs.c:11:71", "signed integer overflow", "bugs.c"),
    ("ubsan-color", Sanitizer, "bugs.c:13:24", "in main bugs.c:13", "SUMMARY: Undefined"),
    ("go-race", DataRace, "WARNING: DATA RACE", "Previous write", "main.go:9"),
    ("go-panic", Uncaught, "panic: assignment", "main.go:12", "./main.go:9"),
    ("java", Uncaught, "Exception in thread", "votes: 1\n    at Crash.descend(Crash.java:4)", "... 42 more"),
    ("node-crash", Uncaught, "crash.js:1", "TypeError", "Node.js v"),
    ("node-reject", Uncaught, "node:internal", "code: 'ENOENT'", "Node.js v"),
    ("node-string", Uncaught, "string.js:1", "\nno leader", "Node.js v"),
    ("node-logged", Traceback, "RangeError", "logged.js:1", "at process"),
    ("python-chain", Uncaught, "Exception in thread", "KeyError: 'cached'", "TypeError"),
    ("python-group", Traceback, "  + Exception Group", "TypeError: 2", "+---"),
    ("python-task", Uncaught, "Task exception", "line 3, in work", "ZeroDivisionError"),
    ("rust", Uncaught, "thread '<unnamed>'", "no quorum", "votes: 1"),
    ("rust-backtrace", Uncaught, "thread '<unnamed>'", "votes: 1", "1: panic::main"),
];

fn sample(name: &str) -> String {
    fs::read_to_string(format!("{}/tests/logs/{name}.txt", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn find(log: &str) -> Vec<(ReportKind, String)> {
    let reports = find_reports(&log.lines().collect::<Vec<_>>());
    reports.into_iter().map(|report| (report.kind, report.lines.join("\n"))).collect()
}

#[test]
fn finds_the_extent_of_each_report() {
    for (name, kind, first, part, last) in SAMPLES {
        let found = find(&format!("started\n{}\nstill running", sample(name)));
        let [(found_kind, text)] = &found[..] else { panic!("{name}: {found:#?}") };
        assert!(*found_kind == kind && text.starts_with(first) && text.contains(part), "{name}: {text}");
        assert!(text.lines().last().unwrap().trim_start().starts_with(last), "{name}: {text}");
        assert!(text.lines().count() <= 31 && !text.contains('\x1b'), "{name}: {text}");
    }
}

#[test]
fn a_report_may_follow_an_unfinished_line_or_another_report() {
    for (name, kind, ..) in SAMPLES {
        let found = find(&format!("got a request {}", sample(name)));
        assert_eq!(found.iter().map(|(kind, _)| *kind).collect::<Vec<_>>(), [kind], "{name}");
        for (other, ..) in SAMPLES {
            let found = find(&(sample(other) + &sample(name)));
            assert_eq!((found.len(), found[found.len() - 1].0), (2, kind), "{other}, then {name}");
        }
    }
}

#[test]
fn a_sanitizer_is_found_in_a_log_with_prefixes_or_inside_a_stack() {
    let mut checked = 0;
    for (name, kind, ..) in SAMPLES.into_iter().filter(|(_, kind, ..)| kind.is_bug()) {
        checked += 1;
        let prefixed: Vec<String> =
            sample(name).lines().map(|line| format!("12:30:01 db | {line}")).collect();
        assert_eq!(find(&prefixed.join("\n"))[0].0, kind, "{name}");
        let nested = format!("Traceback (most recent call last):\n  File \"a.py\"\n{}", sample(name));
        assert_eq!(find(&nested).last().unwrap().0, kind, "{name}");
    }
    assert!(checked > 0, "only {checked} cases were checked");
}

#[test]
fn undefined_behaviour_may_have_any_location() {
    for location in [
        "my lab/a.c:1:2",
        "C:\\a b\\a.cu:1",
        "/usr/include/c++/12/optional:4:5",
        "a.f90:1:2",
        "<unknown>",
        "(node+0x1f)",
    ] {
        let line = format!("{location}: runtime error: shift exponent 32 is too large for 32-bit type 'int'");
        assert_eq!(find(&line), [(Sanitizer, line)]);
    }
    for file in ["my lab/a.c", "d.C", "a.ipp", "<stdin>", "/usr/include/c++/12.2/chrono"] {
        assert_eq!(find(&format!("wait... {file}:1:2: runtime error: division by zero")).len(), 1, "{file}");
    }
}

#[test]
fn a_mention_is_not_a_report() {
    for line in [
        "fatal error: no leader",
        "WARNING: data race avoided",
        "the detector would print WARNING: DATA RACE",
        "ERROR: InputSanitizer: bad key",
        "WARNING: ThreadSanitizer: not enabled in this build",
        "built with AddressSanitizer: yes",
        "==7==WARNING: AddressSanitizer failed to allocate 0x10 bytes",
        "searching for ==7==ERROR: AddressSanitizer: heap-use-after-free",
        "at 12:30:01: runtime error: signed integer overflow",
        "main.go:12: runtime error: integer overflow",
        "recovered: runtime error: index out of range [5] with length 3",
        "query.cc:42:7: runtime error: unknown variable x",
        "handler.go:42: runtime error: execution reached the deadline",
        "query.sql:3:5: runtime error: division by zero",
        r#"received {"echo":"a.c:1:2: runtime error: signed integer overflow"}"#,
        "Exception in thread handling is enabled",
        "Traceback (most recent call last):",
    ] {
        assert_eq!(find(&format!("{line}\nstill running")), [], "{line}");
    }
}

#[test]
fn a_long_stack_keeps_its_causes_and_its_innermost_frames() {
    assert!(find(&sample("java"))[0].1.contains("Caused by: java.io.IOException: closed\nby peer"));
    let frames = "  frame\n".repeat(2_000);
    let found = find(&format!("Traceback (most recent call last):\n{frames}  last frame\nRecursionError"));
    assert!(found[0].1.ends_with("  last frame\nRecursionError") && found[0].1.lines().count() <= 30);
}

#[test]
fn only_colours_are_stripped() {
    assert_eq!(strip_colors("\x1b[2ma\x1b[38;5;9mb\x1b[m\x1b[Kc"), "abc");
    assert_eq!(strip_colors("\x1b[2Jé\x1b"), "\x1b[2Jé\x1b");
}
