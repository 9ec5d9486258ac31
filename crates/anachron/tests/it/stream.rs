//! Tests of `anachron::stream`: events, verdicts and input errors.

use std::io::{self, Cursor, Read};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Sender, channel};

use anachron::check::{AnomalyKind, Checker, Model, OperationId, Verdict};
use anachron::stream::{Error, Event, Stream, Summary};

fn write(value: i64, call: i64) -> String {
    format!(r#"{{"client":0,"f":"write","arg":{value},"ret":null,"call":{call},"return":{}}}"#, call + 1)
}

fn read(value: i64, call: i64) -> String {
    format!(r#"{{"client":1,"f":"read","arg":null,"ret":{value},"call":{call},"return":{}}}"#, call + 1)
}

/// Returns lines that write and then read each of `values`.
fn sequential(values: std::ops::Range<i64>) -> String {
    values
        .flat_map(|value| [write(value, 10 * value), read(value, 10 * value + 5)])
        .map(|line| line + "\n")
        .collect()
}

/// Returns a checker whose stream buffer holds less than 1 MiB.
fn small_buffer() -> Checker {
    Checker::new().memory(4 << 20)
}

/// Starts checking eight reads of a value that was never written, and leaves the input open.
fn garbage_reads(checker: Checker, lag: usize) -> (Sender<String>, Stream) {
    let (sender, lines) = channel();
    (1..=8).for_each(|index| sender.send(read(12, 10 * index)).unwrap());
    (sender, checker.model(Model::Register).check_lines(lines).lag(lag))
}

fn next_finding(stream: &mut Stream) -> Option<Event> {
    stream.find(|event| !matches!(event, Event::Progress(_)))
}

#[test]
fn a_short_stream_is_checked_like_a_file() {
    let text = [read(1, 40), write(2, 20), write(1, 0)].join("\n");
    let summary = Checker::new().check_stream(Cursor::new(text)).finish().unwrap();
    assert_eq!((summary.verdict, summary.progress.operations), (Verdict::Violation, 3));
    assert_eq!(summary.report.unwrap().anomaly(), Some(AnomalyKind::StaleRead));
    assert!(matches!(Checker::new().check_stream(io::empty()).finish(), Err(Error::Check(_))));
}

#[test]
fn a_large_stream_reports_progress_and_passes_without_a_report() {
    let mut stream = small_buffer().check_stream(Cursor::new(sequential(0..12_000))).lag(10);
    let checked = stream.by_ref().filter_map(|event| match event {
        Event::Progress(progress) => Some(progress.lines),
        _ => None,
    });
    assert_eq!(checked.last(), Some(24_000));
    let summary = stream.finish().unwrap();
    summary.assert();
    assert!(summary.report.is_none());
    assert_eq!(summary.to_string(), "linearizable: 24,000 operations, checked incrementally\n");
}

#[test]
fn a_setting_that_needs_the_entire_history_buffers_the_stream() {
    let checker = small_buffer().certify(true);
    let summary = checker.check_stream(Cursor::new(sequential(0..12_000))).finish().unwrap();
    assert!(summary.report.unwrap().certificate().is_some());
}

#[test]
fn a_late_timeout_retracts_a_provisional_violation() {
    let (sender, mut stream) = garbage_reads(Checker::new(), 2);
    assert!(matches!(next_finding(&mut stream), Some(Event::Provisional(violation)) if violation.line == 1));
    sender.send(r#"{"client":9,"f":"write","arg":12,"ret":null,"call":3,"return":null}"#.to_owned()).unwrap();
    assert!(matches!(next_finding(&mut stream), Some(Event::Retracted { line: 1, .. })));
    drop(sender);
    stream.finish().unwrap().assert();
}

#[test]
fn with_zero_lag_a_violation_ends_the_check_while_the_input_is_open() {
    let (_sender, mut stream) = garbage_reads(Checker::new(), 0);
    assert!(stream.any(|event| matches!(event, Event::Violation(violation) if violation.line == 1)));
    assert_eq!(stream.finish().unwrap().verdict, Verdict::Violation);
}

#[test]
fn an_interrupted_stream_is_undecided() {
    static INTERRUPT: AtomicBool = AtomicBool::new(false);
    let (_sender, mut stream) = garbage_reads(Checker::new().interrupt(&INTERRUPT), 2);
    assert!(matches!(next_finding(&mut stream), Some(Event::Provisional(_))));
    INTERRUPT.store(true, Ordering::Relaxed);
    let summary = stream.finish().unwrap();
    assert!(summary.interrupted && summary.verdict == Verdict::Undecided, "{summary}");
}

#[test]
fn a_line_out_of_order_in_a_large_stream_is_an_error() {
    let text = sequential(1..12_000) + &write(-1, 0) + "\n";
    let Err(Error::Line(error)) = small_buffer().check_stream(Cursor::new(text)).lag(3).finish() else {
        panic!("the line was accepted")
    };
    assert!(error.line == 23_999 && error.to_string().contains("increase `.lag(..)`"), "{error}");
}

#[test]
fn a_peek_in_a_large_stream_is_reported_at_its_line() {
    let line = |f: &str, field: &str, value: i64, call: i64| {
        format!(r#"{{"client":0,"f":"{f}","{field}":{value},"call":{call},"return":{}}}"#, call + 1) + "\n"
    };
    let mut text: String = (0..12_000)
        .flat_map(|value| {
            [line("enqueue", "arg", value, 10 * value), line("dequeue", "ret", value, 10 * value + 5)]
        })
        .collect();
    text += &line("peek", "ret", 0, 120_000);
    let stream = small_buffer().model(Model::Queue).check_stream(Cursor::new(text));
    let Err(Error::Line(error)) = stream.lag(3).finish() else { panic!("the line was accepted") };
    assert!(error.line == 24_001 && error.to_string().contains("`peek`"), "{error}");
}

/// An empty reader that blocks long enough for the preceding lines to be parsed.
struct Pause;

impl Read for Pause {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        std::thread::sleep(std::time::Duration::from_millis(80));
        Ok(0)
    }
}

#[test]
fn lines_that_were_parsed_before_the_prefilter_started_are_not_checked_twice() {
    let rest = sequential(5..15_000) + &read(14_998, 150_000) + "\n";
    let input = Cursor::new(sequential(0..5)).chain(Pause).chain(Cursor::new(rest));
    let summary = small_buffer().check_stream(input).lag(10).finish().unwrap();
    assert_eq!(summary.violation.unwrap().line, 30_001);
}

#[test]
fn a_panic_in_the_reader_is_a_read_error() {
    let lines =
        (0..3).map(|value| if value < 2 { write(value, 10 * value) } else { panic!("broken source") });
    assert!(matches!(Checker::new().check_lines(lines).finish(), Err(Error::Read(_))));
}

#[test]
fn an_operation_that_only_files_support_does_not_end_the_stream() {
    let lines = [
        r#"{"client":1,"f":"increment","arg":1,"call":0,"return":1}"#,
        r#"{"client":1,"f":"add","arg":1,"call":2,"return":3}"#,
        r#"{"client":1,"f":"read","ret":99,"call":4,"return":5}"#,
    ];
    // A stream is checked whenever its writer pauses.
    let slow = lines.into_iter().inspect(|_| std::thread::sleep(std::time::Duration::from_millis(500)));
    let summary = Checker::new().model(Model::Counter).check_lines(slow).finish().unwrap();
    assert_eq!((summary.verdict, summary.progress.operations), (Verdict::Violation, 3));
}

/// Checks `lines` with a long pause after the first `before_pause` of them.
fn check_with_pause(model: Model, lines: &'static [&'static str], before_pause: usize) -> Summary {
    let slow = lines.iter().enumerate().map(move |(index, line)| {
        if index == before_pause {
            std::thread::sleep(std::time::Duration::from_millis(600));
        }
        *line
    });
    Checker::new().model(model).check_lines(slow).lag(0).finish().unwrap()
}

#[test]
fn a_call_after_a_pause_can_explain_a_return_with_the_same_timestamp() {
    let lines = &[
        r#"{"event":"call","client":0,"f":"read","call":0}"#,
        r#"{"event":"return","client":0,"ret":1,"return":10}"#,
        r#"{"event":"call","client":1,"f":"write","arg":1,"call":10}"#,
        r#"{"event":"return","client":1,"ret":null,"return":20}"#,
    ];
    check_with_pause(Model::Register, lines, 2).assert();
}

/// Only lock `a` is violated. The second acquire of `b` is explained by a release that has not been read.
#[test]
fn a_report_does_not_blame_an_acquire_that_returns_after_the_watermark() {
    let lines = &[
        r#"{"client":1,"key":"b","f":"acquire","call":0,"return":1}"#,
        r#"{"client":2,"key":"b","f":"acquire","call":2,"return":100}"#,
        r#"{"client":3,"key":"a","f":"acquire","call":3,"return":4}"#,
        r#"{"client":4,"key":"a","f":"acquire","call":5,"return":6}"#,
        r#"{"client":5,"key":"c","f":"acquire","call":20,"return":21}"#,
        r#"{"client":1,"key":"b","f":"release","call":50,"return":51}"#,
    ];
    let report = check_with_pause(Model::Mutex, lines, 5).report.unwrap();
    assert_eq!(report.counterexample(), Some([2, 3].map(OperationId).to_vec()), "{report}");
}

/// Checks sequential operations, given without their client and times, with little memory. With `is_split`, calls and returns
/// are on separate lines.
fn check_crowded(
    model: Model,
    is_split: bool,
    operations: impl Iterator<Item = (String, &'static str)>,
) -> Summary {
    let lines = operations.zip((0..).step_by(2)).map(|((fields, result), time)| {
        let (call, end) = (
            format!(r#""client":0,{fields},"call":{time}"#),
            format!(r#""ret":{result},"return":{}"#, time + 1),
        );
        if is_split {
            format!("{{\"event\":\"call\",{call}}}\n{{\"event\":\"return\",\"client\":0,{end}}}")
        } else {
            format!("{{{call},{end}}}")
        }
    });
    small_buffer().model(model).check_lines(lines.collect::<Vec<_>>()).lag(10).finish().unwrap()
}

/// Writes 1 to each of `keys` registers, and then reads one of them.
fn read_among(keys: usize, is_split: bool, key: usize, result: &'static str) -> Summary {
    let writes = (0..keys).map(|key| (format!(r#""key":{key},"f":"write","arg":1"#), "null"));
    check_crowded(Model::Register, is_split, writes.chain([(format!(r#""key":{key},"f":"read""#), result)]))
}

#[test]
fn keys_beyond_the_memory_limit_are_undecided_and_the_others_are_checked() {
    for is_split in [false, true] {
        assert_eq!(read_among(12_000, is_split, 0, "null").verdict, Verdict::Violation);
        // The write was skipped, so neither result can be judged.
        for result in ["1", "null"] {
            let summary = read_among(12_000, is_split, 11_000, result);
            assert_eq!((summary.verdict, summary.progress.operations), (Verdict::Undecided, 12_001));
            assert!(summary.undecided.last().unwrap().contains("all keys that are new after"), "{summary}");
        }
    }
}

#[test]
fn a_violation_that_the_prefilter_finds_is_not_skipped() {
    read_among(5_000, false, 4_900, "1").assert();
    assert_eq!(read_among(5_000, false, 4_900, "null").verdict, Verdict::Violation);
}

#[test]
fn a_set_that_outgrows_the_memory_limit_does_not_affect_another() {
    for (key, result, verdict) in [
        ("large", "true", Verdict::Undecided),
        ("small", "false", Verdict::Undecided),
        ("small", "true", Verdict::Violation),
    ] {
        let adds = (0..8_000).map(|element| (format!(r#""key":"large","f":"add","arg":{element}"#), "null"));
        let contains = (format!(r#""key":"{key}","f":"contains","arg":5"#), result);
        assert_eq!(
            check_crowded(Model::Set, true, adds.chain([contains])).verdict,
            verdict,
            "{key} {result}"
        );
    }
}

#[test]
fn endless_input_that_cannot_be_discarded_is_refused() {
    let calls =
        (0..u64::MAX).map(|n| format!(r#"{{"event":"call","client":{n},"f":"write","arg":{n},"call":{n}}}"#));
    let value = Cursor::new(r#"{"client":0,"f":"write","arg":""#).chain(io::repeat(b'x'));
    let error = small_buffer().model(Model::Register).check_lines(calls).finish().unwrap_err();
    assert!(matches!(error, Error::Check(anachron::check::Error::TooLarge)), "{error}");
    let error = small_buffer().check_stream(value).finish().unwrap_err();
    assert!(error.to_string().starts_with("line 1, column 1: line is longer than"), "{error}");
}

#[test]
fn a_long_stream_with_inferred_names_is_checked_like_a_file() {
    let line = |time: i64, fields: &str| {
        format!("{{{fields},\"start\":{time},\"end\":{time},\"note\":\"{}\"}}\n", "x".repeat(1_000))
    };
    let writes: String =
        (0..9_000).map(|time| line(time, &format!(r#""op":"put","value":{time},"ok":true"#))).collect();
    // Either reading of the flag passes, but a stream can try only one.
    let text = line(-1, r#""op":"get","value":null,"ok":false"#)
        + &writes
        + &line(9_000, r#""op":"get","value":8999,"ok":true"#);
    assert_eq!(Checker::new().check_stream(Cursor::new(text)).finish().unwrap().verdict, Verdict::Pass);
}

mod slow {
    use super::*;

    #[test]
    fn a_stream_without_its_buffer_does_not_pass_if_it_loses_the_order_of_a_client() {
        let other = |line: String| line.replace(r#""client":0"#, r#""client":2"#);
        let own = |line: String| line.replace(r#""client":1"#, r#""client":0"#);
        let events = |line: String| {
            let (call, end) = line.split_once(r#","return""#).unwrap();
            let (start, rest) =
                (call.replacen('{', r#"{"event":"call","#, 1), &call[..call.find(r#","call""#).unwrap()]);
            format!("{start}}}\n{rest},\"event\":\"return\",\"return\"{end}")
        };
        let stale = own(read(19_999, 200_001));
        for (tail, expected) in [
            (vec![write(-1, 200_000), stale.clone()], Verdict::Violation),
            (vec![write(-1, 200_000), other(write(-2, 200_000)), stale.clone()], Verdict::Undecided),
            (vec![stale.clone(), write(-1, 200_000)], Verdict::Undecided),
            (vec![events(write(-1, 200_000)), events(stale)], Verdict::Undecided),
        ] {
            let text = sequential(0..20_000) + &tail.join("\n") + "\n";
            assert_eq!(Checker::new().check_str(&text).unwrap().verdict(), Verdict::Violation, "{tail:?}");
            let summary = small_buffer().check_stream(Cursor::new(text)).lag(10).finish().unwrap();
            assert_eq!(summary.verdict, expected, "{tail:?}");
        }
    }
}
