//! Tests that reading a stream line by line gives the same operations and errors as parsing the entire file.

use std::collections::BTreeMap;

use anachron_formats::{Format, LineReader, ParsedLine, parse};
use anachron_vocabulary::{Operation, Outcome, Reply};

const STREAM: &str = r#"{"event":"call","client":0,"key":"x","f":"write","arg":1,"call":10}
{"event":"call","client":"b","key":"x","f":"read","call":12}

{"event":"return","client":0,"ret":null,"return":20}
{"event":"call","client":0,"key":"y","f":"cas","arg":[1,2],"call":21}
{"event":"return","client":"b","ret":1,"return":25}
{"client":7,"key":"x","f":"read","ret":1,"call":15,"return":26,"event":"return"}
{"event":"call","client":"b","key":"x","f":"write","arg":3,"call":30}
{"event":"return","client":0,"ret":false,"return":31}
{"event":"return","client":"b","outcome":"fail","return":32}
{"event":"call","client":"b","key":"x","f":"write","arg":4,"call":40}
"#;

/// The call time, end time, operation and outcome of each operation, keyed by the number of its first line.
type Operations = BTreeMap<u64, (i64, Option<i64>, Operation, Outcome)>;

fn read_line_by_line(text: &str) -> Operations {
    let mut reader = LineReader::default();
    let mut operations = Operations::new();
    for line in text.lines() {
        match reader.read(line.as_bytes()).expect("a line of a stream") {
            ParsedLine::Nothing => {}
            ParsedLine::Operation { operation, call, end, outcome, .. } => {
                operations.insert(reader.lines(), (call, end, operation, outcome));
            }
            ParsedLine::Called { mark, operation, call, .. } => {
                operations.insert(mark, (call, None, operation, Outcome::Unknown));
            }
            ParsedLine::Ended { mark, end, outcome, .. } => {
                let entry = operations.get_mut(&mark).expect("a matching call");
                (entry.1, entry.3) = (end, outcome);
            }
        }
    }
    operations
}

#[test]
fn stream_matches_file() {
    let history = parse(STREAM.as_bytes(), None).expect("a history").history;
    let file: Vec<_> = history
        .records
        .iter()
        .map(|record| {
            (record.call.0, record.end.map(|end| end.0), record.operation.clone(), record.outcome.clone())
        })
        .collect();
    let stream: Vec<_> = read_line_by_line(STREAM).into_values().collect();
    assert_eq!(file, stream);
    assert_eq!(file[0], (10, Some(20), Operation::Write(1.into()), Outcome::Ok(Reply::Done)));
    assert_eq!(file[2].3, Outcome::Ok(Reply::Answer(false)));
    assert_eq!(file[4].3, Outcome::Failed);
    assert_eq!(file[5].3, Outcome::Unknown, "the last operation is still pending");
}

#[test]
fn inconsistent_events_are_rejected_with_line_number() {
    let call = r#"{"event":"call","client":0,"f":"write","arg":1,"call":10}"#;
    for (second, message) in [
        (r#"{"event":"return","client":1,"return":20}"#, "expected a preceding call by client `1`"),
        (r#"{"event":"call","client":0,"f":"read","call":11}"#, "before the previous operation returned"),
        (r#"{"event":"return","client":0,"return":9}"#, "a return time no earlier than the call time (10)"),
        (r#"{"event":"return","client":0}"#, "a field `return`"),
        ("oops", "a JSON object"),
    ] {
        let file =
            parse(format!("{call}\n{second}\n").as_bytes(), Some(Format::JsonLines)).expect_err(message);
        let mut reader = LineReader::default();
        reader.read(call.as_bytes()).expect("a call");
        let stream = reader.read(second.as_bytes()).expect_err(message);
        for error in [file, stream] {
            assert_eq!(error.line, 2, "{error}");
            assert!(error.to_string().contains(message), "{error}");
        }
    }
}

#[test]
fn early_return_error_omits_scaled_call_time() {
    let line = br#"{"client":0,"f":"write","arg":1,"call":1.5,"return":1.25}"#;
    let error = parse(line, Some(Format::JsonLines)).expect_err("the return precedes the call");
    assert!(error.to_string().contains("no earlier than the call time, found"), "{error}");
}

/// The verbs that insert an element and return it, for each kind of collection.
const COLLECTION_VERBS: [(&str, &str); 7] = [
    ("enqueue", "dequeue"),
    ("enqueue", "peek"),
    ("push", "pop"),
    ("insert", "extract-min"),
    ("push-back", "pop-front"),
    ("push-front", "pop-back"),
    ("push-back", "peek-front"),
];

#[test]
fn inserted_empty_marker_is_an_element() {
    for (insert, take) in COLLECTION_VERBS {
        let text = format!(
            "{{\"client\":0,\"f\":\"{insert}\",\"arg\":-1,\"call\":1,\"return\":2}}\n\
             {{\"client\":0,\"f\":\"{take}\",\"ret\":-1,\"call\":3,\"return\":4}}"
        );
        assert_eq!(read_line_by_line(&text)[&2].3, Outcome::Ok(Reply::Value((-1).into())), "{take}");
    }
}

#[test]
fn inserting_an_earlier_empty_marker_is_an_error() {
    for (insert, take) in COLLECTION_VERBS {
        let mut reader = LineReader::default();
        let first = format!(r#"{{"client":0,"f":"{take}","ret":-1,"call":1,"return":4}}"#);
        reader.read(first.as_bytes()).expect("a valid line");
        let second = format!(r#"{{"client":1,"f":"{insert}","arg":-1,"call":2,"return":5}}"#);
        let error = reader.read(second.as_bytes()).expect_err(insert).to_string();
        assert!(error.contains("already interpreted"), "{error}");
    }
}

#[test]
fn acquire_that_returns_its_argument_is_granted() {
    let second = r#"{"client":1,"f":"acquire","arg":2,"ret":2,"call":3,"return":4}"#;
    for (first_result, expected) in [("1", Reply::Value(2.into())), ("true", Reply::Done), ("7", Reply::Done)]
    {
        let first =
            format!(r#"{{"client":0,"f":"acquire","arg":7,"ret":{first_result},"call":1,"return":2}}"#);
        assert_eq!(read_line_by_line(&format!("{first}\n{second}"))[&2].3, Outcome::Ok(expected), "{first}");
    }
}

#[test]
fn first_fractional_time_can_be_on_a_return_line() {
    let lines = [
        r#"{"client":0,"f":"write","arg":1,"call":1,"return":5}"#,
        r#"{"event":"call","client":1,"f":"read","call":6}"#,
        r#"{"event":"return","client":1,"ret":1,"return":6.5}"#,
        r#"{"client":2,"f":"read","ret":null,"call":2,"return":3}"#,
    ];
    let records = parse(lines.join("\n").as_bytes(), None).expect("a history").history.records;
    assert!(records[2].precedes(&records[1]) && !records[0].precedes(&records[2]));
    // A stream cannot rescale the lines that it has already returned.
    let mut reader = LineReader::default();
    assert_eq!(lines.iter().position(|line| reader.read(line.as_bytes()).is_err()), Some(2));
}

#[test]
fn compact_reader_leaves_a_write_without_argument_to_the_parser() {
    let line = br#"{"client":0,"f":"write","call":0,"return":1}"#;
    assert!(anachron_history::CompactReader::default().read(line).is_none());
    assert!(parse(line, None).is_err());
}

#[test]
fn a_strict_stream_accepts_an_ignored_field_that_looks_like_a_result() {
    let mut options = anachron_formats::ReadOptions::default();
    (options.names, options.strict) = ("outcome=state or ok,ignore=result".parse().unwrap(), true);
    let mut reader = LineReader::with_options(&options);
    for state in ["ok", "unknown", "ok"] {
        let line = format!(r#"{{"f":"write","arg":1,"call":1,"return":2,"state":"{state}","result":"go"}}"#);
        reader.read(line.as_bytes()).unwrap();
    }
    reader.require_metadata().unwrap();
}
