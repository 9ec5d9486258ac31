//! Tests that JSON with other tools' field names is parsed like the equivalent native line, or rejected with
//! an error that names the field.

use anachron_formats::{Parsed, parse, write_operations};

fn read(text: &str) -> Parsed {
    parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{text}\n{error}"))
}

/// Parses `text` and writes it as native JSON Lines.
fn native(text: &str) -> String {
    let mut lines = Vec::new();
    write_operations(&read(text).history, &mut lines).expect("writing to a Vec");
    String::from_utf8(lines).expect("JSON is UTF-8")
}

fn parse_error(text: &str) -> String {
    match parse(text.as_bytes(), None) {
        Ok(parsed) => panic!("{text}\nwas parsed as {:?}", parsed.history.records),
        Err(error) => error.to_string(),
    }
}

#[test]
fn accepts_field_aliases() {
    let write = r#"{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":10,"return":20}"#;
    let read = r#"{"client":0,"key":"x","f":"read","arg":null,"ret":1,"call":10,"return":20}"#;
    let cas =
        |ret| format!(r#"{{"client":0,"key":"x","f":"cas","arg":[1,2],"ret":{ret},"call":10,"return":20}}"#);
    let (swapped, not_swapped) = (cas("true"), cas("false"));
    for (line, expected) in [
        (r#"{"Client":0,"Key":"x","F":"WRITE","Arg":1,"Call":10,"Return":20}"#, write),
        (r#"{"clientId":0,"object":"x","op":"Write","value":1,"start":10,"end":20}"#, write),
        (r#"{"process":0,"register":"x","type":"write","input":1,"start_time":10,"end_time":20}"#, write),
        (
            r#"{"worker":0,"key":"x","operation":"put","args":1,"invoked_at":10,"completed_at":20,"result":"ok"}"#,
            write,
        ),
        (
            r#"{"client":0,"key":"x","f":"write","arg":1,"ret":null,"call":10,"return":20,"error":null}"#,
            write,
        ),
        (r#"{"client":0,"key":"x","f":"write","arg":1,"call":1e1,"return":20.0,"ok":true,"err":""}"#, write),
        (r#"{"thread":0,"object":"x","method":"get","result":1,"begin":10,"finish":20}"#, read),
        (r#"{"client":0,"key":"x","f":"read","value":1,"call":10,"return":20,"status":"success"}"#, read),
        (r#"{"client":0,"key":"x","f":"cas","old":1,"new":2,"ok":true,"call":10,"return":20}"#, &swapped),
        (
            r#"{"client":0,"key":"x","f":"cas","arg":{"from":1,"to":2},"result":false,"call":10,"return":20}"#,
            &not_swapped,
        ),
        (
            r#"{"client":0,"key":"x","f":"cas","expected":1,"value":2,"ok":false,"call":10,"return":20}"#,
            &not_swapped,
        ),
    ] {
        assert_eq!(native(line), format!("{expected}\n"), "{line}");
    }
}

/// A generic field name is an alias only if the native field is absent.
#[test]
fn native_fields_override_generic_names() {
    let native_line = r#"{"client":0,"key":"x","f":"write","arg":5,"ret":null,"call":10,"return":20}"#;
    let extra =
        r#""v":1,"kind":"operation","token":"t","item":7,"queue":3,"response":200,"thread":"T-1","start":9"#;
    assert_eq!(native(&native_line.replace('}', &format!(",{extra}}}"))), format!("{native_line}\n"));
    let lock = r#"{"client":0,"f":"acquire","lock":"L","call":1,"return":2}"#;
    assert!(native(lock).contains(r#""key":"L""#));
    let read = r#"{"client":0,"type":"read","value":null,"result":3,"call":3,"return":4}"#;
    assert!(native(read).contains(r#""ret":3"#), "a non-null result takes precedence");
}

#[test]
fn accepts_outcome_aliases() {
    let outcome = |fields: &str| {
        let line = format!(r#"{{"client":0,"f":"write","arg":1,"call":1,"return":2,{fields}}}"#);
        let line = native(&line);
        line.split_once(r#""outcome":""#)
            .map_or("ok", |(_, rest)| &rest[..rest.find('"').unwrap_or(0)])
            .to_owned()
    };
    for (fields, expected) in [
        (r#""status":"fail""#, "fail"),
        (r#""Outcome":"FAILED""#, "fail"),
        (r#""type":"fail""#, "fail"),
        (r#""result":"aborted""#, "fail"),
        (r#""status":"fail","ok":false,"error":"conflict""#, "fail"),
        (r#""outcome":"fail","error":"conflict""#, "fail"),
        // These show that the operation did not succeed, but it may still have taken effect.
        (r#""ok":false"#, "unknown"),
        (r#""success":false"#, "unknown"),
        (r#""error":"timeout""#, "unknown"),
        (r#""status":"timeout""#, "unknown"),
        (r#""timedOut":true"#, "unknown"),
        (r#""type":"info""#, "unknown"),
        (r#""ok":true"#, "ok"),
        (r#""failed":false"#, "ok"),
        (r#""error":0"#, "ok"),
        (r#""type":"register""#, "ok"),
    ] {
        assert_eq!(outcome(fields), expected, "{fields}");
    }
}

#[test]
fn rejects_contradictory_fields() {
    let line =
        |extra: &str| format!(r#"{{"client":0,"key":"x","f":"write","arg":1,"call":1,"return":2,{extra}}}"#);
    for (extra, message) in [
        (
            r#""Key":"y""#,
            "expected a single field for the key, found a second one, `Key` (if it is the key, pass `--names key=Key`; \
             otherwise pass `--names ignore=Key`)",
        ),
        (r#""object":"users""#, "for the key, found a second one, `object`"),
        (r#""value":2"#, "for the argument, found a second one, `value`"),
        (r#""status":"leader""#, "expected a valid outcome in `status`, found `\"leader\"`"),
        (r#""status":7"#, "pass `--names ignore=status`"),
        (
            r#""ok":true,"error":"timeout""#,
            "expected a single outcome, found `\"ok\":true` and `\"error\":\"timeout\"`",
        ),
        (r#""outcome":"ok","success":false"#, "expected a single outcome"),
    ] {
        let error = parse_error(&line(extra));
        assert!(error.contains(message), "{extra}: {error}");
    }
    // Fields that repeat the same value, and unrelated fields, are accepted.
    for extra in [
        r#""object":"x""#,
        r#""value":1"#,
        r#""Client":0"#,
        r#""node":"n1","unit":"ns""#,
        r#""process":4711"#,
    ] {
        assert_eq!(native(&line(extra)), native(&line(r#""node":1"#)), "{extra}");
    }
}

#[test]
fn parses_porcupine_operations() {
    let text = r#"
{"ClientId":0,"Input":{"Op":"put","Key":"a","Value":"1"},"Call":10,"Output":{"Value":""},"Return":20}
{"ClientId":1,"Input":{"Op":"get","Key":"a","Value":""},"Call":30,"Output":{"Value":"1"},"Return":40}
{"ClientId":1,"Input":{"Op":"get","Key":"b","Value":""},"Call":50,"Output":{"Value":""},"Return":60}
"#;
    let expected = r#"{"client":0,"key":"a","f":"write","arg":"1","ret":null,"call":10,"return":20}
{"client":1,"key":"a","f":"read","arg":null,"ret":"1","call":30,"return":40}
{"client":1,"key":"b","f":"read","arg":null,"ret":"","call":50,"return":60}
"#;
    assert_eq!(native(text), expected);
    assert_eq!(read(text).initial_hint, Some("".into()), "Go's strings start empty");
    let array = format!("[{}]", text.trim().replace('\n', ",\n"));
    assert_eq!(native(&array), expected);
}

#[test]
fn pairs_porcupine_events_by_id() {
    let text = r#"
{"ClientId":0,"Kind":false,"Value":{"Op":"put","Key":"a","Value":"1"},"Id":7}
{"ClientId":0,"Kind":false,"Value":{"Op":"get","Key":"a","Value":""},"Id":8}
{"ClientId":0,"Kind":true,"Value":{"Value":"1"},"Id":8}
{"ClientId":0,"Kind":true,"Value":{"Value":""},"Id":7}
"#;
    let expected = r#"{"client":0,"key":"a","f":"write","arg":"1","ret":null,"call":0,"return":3}
{"client":1,"key":"a","f":"read","arg":null,"ret":"1","call":1,"return":2}
"#;
    assert_eq!(native(text), expected);
    assert_eq!(native(&format!("[{}]", text.trim().replace('\n', ",\n"))), expected);
    let error = parse_error(&text.replace("\"get\"", "\"gte\""));
    assert!(error.starts_with("line 3, column 42: expected an operation name"), "{error}");
}

/// Porcupine does not use client IDs for checking, so many programs omit them or leave them at 0.
#[test]
fn overlapping_operations_get_separate_clients() {
    for client in [r#""ClientId":0,"#, ""] {
        let line = |f: &str, value: &str, call: i64, end: i64| {
            format!(
                r#"{{{client}"Input":{{"Op":"{f}","Key":"a","Value":"{value}"}},"Call":{call},"Output":{{"Value":"{value}"}},"Return":{end}}}"#
            )
        };
        let text = [line("put", "1", 10, 30), line("get", "1", 20, 40), line("get", "1", 30, 50)].join("\n");
        let history = read(&text).history;
        let clients: Vec<_> =
            history.records.iter().map(|record| history.client_name(record.client)).collect();
        assert_eq!(clients, ["0", "1", "0"]);
        assert_eq!(history.validate(), Ok(()));
    }
}

#[test]
fn parses_fractional_and_date_timestamps() {
    let line = |client: u8, call: &str, end: &str| {
        format!(r#"{{"client":{client},"f":"write","arg":{client},"call":{call},"return":{end}}}"#)
    };
    let times = |text: &str| -> Vec<(i64, Option<i64>)> {
        read(text).history.records.iter().map(|record| (record.call.0, record.end.map(|end| end.0))).collect()
    };
    let seconds = [line(0, "1700000000", "1700000001"), line(1, "1700000001.25", "1700000001.5")].join("\n");
    assert_eq!(
        times(&seconds),
        [
            (1_700_000_000_000_000_000, Some(1_700_000_001_000_000_000)),
            (1_700_000_001_250_000_000, Some(1_700_000_001_500_000_000))
        ]
    );
    let dates = line(0, r#""1970-01-01T00:00:01Z""#, r#""1970-01-01T00:00:01.5Z""#);
    assert_eq!(times(&dates), [(1_000_000_000, Some(1_500_000_000))]);
    let mixed = [line(0, "5", "6"), line(1, r#""1970-01-01T00:00:01Z""#, "null")].join("\n");
    assert!(parse_error(&mixed).contains("earlier timestamps are numbers"));
}

#[test]
fn truncated_last_line_is_ignored() {
    let line = r#"{"client":0,"f":"write","arg":1,"ret":null,"call":1,"return":2}"#;
    for truncated in
        [r#"{"client":1,"f":"read","arg":null,"ret":1,"call":3,"ret"#, r#"{"client":1,"f":nul"#, "{", "{\n"]
    {
        assert_eq!(native(&format!("{line}\n{truncated}")), format!("{line}\n"), "{truncated}");
        assert_eq!(native(&format!("[{line},\n{truncated}")), format!("{line}\n"), "{truncated} in an array");
        let error = parse_error(&format!("{line}\n{truncated}\n{line}"));
        assert!(
            error.starts_with("line 2") || error.starts_with("line 3"),
            "{truncated} in the middle: {error}"
        );
    }
    assert!(parse_error(r#"{"client":0,"f":"wri"#).starts_with("line 1"), "the only line is truncated");
}
