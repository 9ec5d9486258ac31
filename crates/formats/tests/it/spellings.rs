//! Tests that outcomes and results in other tools' spellings are parsed, or rejected with a specific error.

use anachron_formats::{Note, Parsed, parse};
use anachron_vocabulary::{Outcome, Reply, Value};

use crate::jepsen::{edn, log, summarize};

#[track_caller]
fn read(text: &str) -> Parsed {
    let parsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
    assert_eq!(parsed.history.validate(), Ok(()));
    parsed
}

/// Builds sequential operations from their fields, each with a different client.
fn lines(operations: &[&str]) -> String {
    let line = |(number, fields): (usize, &&str)| {
        format!("{{\"client\":{number},{fields},\"call\":{},\"return\":{}}}\n", 10 * number, 10 * number + 5)
    };
    operations.iter().enumerate().map(line).collect()
}

/// Parses a history and summarizes each outcome in one word.
fn outcomes(text: &str) -> Vec<&'static str> {
    let word = |outcome: &Outcome| match outcome {
        Outcome::Ok(Reply::Value(Value::Null)) => "nothing",
        Outcome::Ok(Reply::Value(_)) => "value",
        Outcome::Ok(Reply::Answer(false)) => "no",
        Outcome::Ok(_) => "ok",
        Outcome::Failed => "failed",
        Outcome::Unknown => "unknown",
    };
    read(text).history.records.iter().map(|record| word(&record.outcome)).collect()
}

#[test]
fn denied_acquire_is_not_a_grant() {
    for (results, expected) in [
        (["true", "false", "true"], ["ok", "failed", "ok"]),
        // If grants have an explicit result, `null` is a denial.
        (["true", "null", "true"], ["ok", "failed", "ok"]),
        (["\"OK\"", "null", "\"OK\""], ["ok", "failed", "ok"]),
        (["33", "null", "34"], ["value", "failed", "value"]),
        (["\"granted\"", "\"denied\"", "\"timeout\""], ["ok", "failed", "unknown"]),
        (["1", "0", "1"], ["ok", "failed", "ok"]),
        (["\"5f3c-91aa\"", "null", "\"77b0-02de\""], ["ok", "failed", "ok"]),
        // If all results are `null`, they are grants. Increasing integers are fencing tokens.
        (["null", "null", "null"], ["ok", "ok", "ok"]),
        (["0", "1", "2"], ["value", "value", "value"]),
    ] {
        let acquires = results.map(|result| format!("\"f\":\"acquire\",\"ret\":{result}"));
        let acquires: Vec<&str> = acquires.iter().map(String::as_str).collect();
        assert_eq!(outcomes(&lines(&acquires)), expected, "{results:?}");
        let events: Vec<String> = results
            .iter()
            .enumerate()
            .flat_map(|(client, result)| {
                let result = if *result == "null" { "nil" } else { result };
                [format!("{client} invoke acquire nil"), format!("{client} ok acquire {result}")]
            })
            .collect();
        let events: Vec<&str> = events.iter().map(String::as_str).collect();
        assert_eq!(outcomes(&edn(&events)), expected, "{results:?} in EDN");
        assert_eq!(outcomes(&log(&events)), expected, "{results:?} in a log");
    }
    // `true` is a grant even if it equals the owner argument.
    let owners = [r#""f":"acquire","ret":0"#, r#""f":"acquire","arg":true,"ret":true"#];
    assert_eq!(outcomes(&lines(&owners)), ["value", "ok"]);
    let denied = read(&lines(&[r#""f":"acquire","ret":true"#, r#""f":"acquire","ret":false"#]));
    assert_eq!(denied.notes, [Note::Refused(1)]);
    let unrecognized = lines(&[r#""f":"acquire","ret":"perhaps""#]);
    let error = parse(unrecognized.as_bytes(), None).expect_err("an unrecognized result").to_string();
    assert!(
        error.contains("the result of `acquire`") && error.contains("--names ok=WORD,fail=WORD"),
        "{error}"
    );
}

#[test]
fn rejected_release_is_a_failure() {
    let text =
        lines(&[r#""f":"release","ret":true"#, r#""f":"release","ret":false"#, r#""f":"release","ret":"x""#]);
    assert_eq!(outcomes(&text), ["ok", "failed", "ok"]);
    let numbers = lines(&[r#""f":"release","ret":1"#, r#""f":"release","ret":0"#]);
    assert_eq!(outcomes(&numbers), ["ok", "failed"]);
}

#[test]
fn flag_fields_determine_outcome() {
    let porcupine_line = |op: &str, output: &str| {
        format!(
            r#"{{"ClientId":0,"Input":{{"Op":"{op}","Key":"k","Value":"v"}},"Call":1,"Output":{{{output}}},"Return":2}}"#
        )
    };
    for (op, output, expected) in [
        ("put", r#""Value":"","Unknown":true"#, "unknown"),
        ("put", r#""Value":"","Unknown":false"#, "ok"),
        ("get", r#""Value":"v","Unknown":false"#, "value"),
        ("get", r#""Value":"","Unknown":true"#, "unknown"),
        // These Go records set `Ok` only for a compare-and-set.
        ("get", r#""Ok":false,"Exists":true,"Value":"v","Unknown":false"#, "value"),
        ("get", r#""Ok":false,"Exists":false,"Value":"","Unknown":false"#, "nothing"),
        ("get", r#""Err":"ErrNoKey","Value":"""#, "nothing"),
        ("get", r#""Err":"ErrWrongLeader","Value":"""#, "unknown"),
        ("put", r#""Err":"OK""#, "ok"),
        ("put", r#""Err":"<nil>""#, "ok"),
        ("put", r#""Err":"ErrMaybe""#, "unknown"),
    ] {
        assert_eq!(outcomes(&porcupine_line(op, output)), [expected], "{op} {output}");
    }
    for (fields, expected) in [
        (r#""f":"read","output":{"value":"","found":false}"#, "nothing"),
        (r#""f":"read","value":"","output":{"value":"x","found":true}"#, "value"),
        (r#""f":"write","value":"x","output":{"value":"","found":false}"#, "ok"),
        (r#""f":"read","ret":null,"missing":true"#, "nothing"),
        (r#""f":"dequeue","ret":0,"empty":true"#, "nothing"),
        (r#""f":"contains","arg":1,"found":false"#, "no"),
        (r#""f":"contains","arg":1,"exists":true"#, "ok"),
        (r#""f":"cas","arg":[1,2],"ret":0"#, "no"),
        (r#""f":"cas","arg":[1,2],"ok":"true""#, "ok"),
        (r#""f":"write","arg":1,"ok":0"#, "unknown"),
        (r#""f":"write","arg":1,"status":"denied""#, "failed"),
        (r#""f":"write","arg":1,"timeout":500"#, "ok"),
        (r#""f":"write","arg":1,"ok":false,"timeout":false"#, "unknown"),
        (r#""f":"write","arg":1,"Ok":false,"Unknown":false"#, "ok"),
        (r#""f":"acquire","Ok":false,"Unknown":false"#, "unknown"),
        (r#""f":"write","arg":1,"success":"no""#, "unknown"),
        (r#""f":"write","arg":1,"success":"yes""#, "ok"),
    ] {
        assert_eq!(outcomes(&lines(&[fields])), [expected], "{fields}");
    }
}

#[test]
fn marker_means_empty_unless_enqueued() {
    let enqueue = r#""f":"enqueue","arg":"a""#;
    for marker in [r#""empty""#, r#""none""#, "-1", r#""""#] {
        let dequeue = format!(r#""f":"dequeue","ret":{marker}"#);
        let parsed = read(&lines(&[enqueue, r#""f":"dequeue","ret":"a""#, &dequeue]));
        assert_eq!(summarize(&parsed.history)[2], "2 : dequeue → null", "{marker}");
        assert!(matches!(&*parsed.notes, [Note::Empty(_)]), "{:?}", parsed.notes);
        let enqueue_marker = format!(r#""f":"enqueue","arg":{marker}"#);
        let parsed = read(&lines(&[&enqueue_marker, &dequeue]));
        assert_ne!(summarize(&parsed.history)[1], "1 : dequeue → null", "{marker} is an element here");
    }
}

#[test]
fn increment_results_are_totals_unless_echoed() {
    let summary = |parsed: Parsed| summarize(&parsed.history);
    let pairs = edn(&["0 invoke inc 2", "0 ok inc [2 2]", "1 invoke inc 3", "1 ok inc [3 3]"]);
    assert_eq!(summary(read(&pairs)), ["0 : increment 2 → 2", "1 : increment 3 → 3"]);
    let numbers = edn(&["0 invoke inc 2", "0 ok inc 2", "1 invoke inc 3", "1 ok inc 5"]);
    assert_eq!(summary(read(&numbers)), ["0 : increment 2 → 2", "1 : increment 3 → 5"]);
    // Every result only echoes the amount.
    let echo = edn(&["0 invoke inc 2", "0 ok inc 2", "1 invoke inc 3", "1 ok inc 3"]);
    assert_eq!(summary(read(&echo)), ["0 : increment 2", "1 : increment 3"]);
}

#[test]
fn accepts_timestamp_aliases() {
    for name in
        ["time", "time_ns", "t_ns", "ts", "timestamp", "timestamp_ms", "event_time", "@timestamp", "t"]
    {
        let event = |time: i64, rest: &str| format!("{{\"{name}\":{time},{rest}}}\n");
        // The read is first in the file but last in time.
        let text = [
            event(41, r#""process":1,"type":"invoke","f":"read""#),
            event(47, r#""process":1,"type":"ok","f":"read","value":8"#),
            event(12, r#""process":0,"type":"invoke","f":"write","value":8"#),
            event(25, r#""process":0,"type":"ok","f":"write","value":8"#),
        ]
        .concat();
        assert_eq!(summarize(&read(&text).history), ["0 : write 8", "1 : read → 8"], "{name}");
        let edn_name = name.replace('_', "-");
        let event = |time: i64, rest: &str| edn(&[rest]).replacen('{', &format!("{{:{edn_name} {time}, "), 1);
        let text = [
            event(41, "1 invoke read nil"),
            event(47, "1 ok read 8"),
            event(12, "0 invoke write 8"),
            event(25, "0 ok write 8"),
        ]
        .concat();
        if name != "@timestamp" {
            assert_eq!(summarize(&read(&text).history), ["0 : write 8", "1 : read → 8"], "{name} in EDN");
        }
    }
}

#[test]
fn lines_without_process_or_operation_are_skipped() {
    let json = r#"{"time":5,"type":"info","event":"phase","phase":"warm-up"}
{"time":10,"process":0,"type":"invoke","f":"write","value":8}
{"time":15,"event":"phase","phase":"heal"}
{"time":17,"process":null,"type":"info","f":"kill","value":"n1"}
{"time":20,"process":0,"type":"ok","f":"write","value":8}
"#;
    let edn = "{:type :info, :event :phase}
{:type :invoke, :process 0, :f :write, :value 8}
{:event :phase}
{:type :info, :f :kill, :value \"n1\"}
{:type :ok, :process 0, :f :write, :value 8}
";
    let operations = r#"{"msg":"begins","at":1}
{"client":0,"f":"write","arg":8,"call":2,"return":3}
{"phase":"heal","at":3}
"#;
    for (text, skipped) in [(json, 3), (edn, 3), (operations, 2)] {
        let parsed = read(text);
        assert_eq!(summarize(&parsed.history), ["0 : write 8"], "{text}");
        assert!(parsed.notes.contains(&Note::Remarks(skipped)), "{:?}\n{text}", parsed.notes);
    }
    for text in ["{\"type\":\"info\"}\n", "{:type :info}", "{\"who\":1,\"did\":\"write\"}"] {
        assert!(parse(text.as_bytes(), None).is_err(), "no operation at all: {text}");
    }
}

#[test]
fn missing_clients_are_assigned_per_operation() {
    let text = r#"{"start":1,"end":3,"op":"put","key":"k","value":"7"}
{"start":2,"end":6,"op":"put","key":"k","value":"8"}
{"start":7,"end":9,"op":"get","key":"k","value":"8"}
"#;
    let parsed = read(text);
    assert_eq!(summarize(&parsed.history), ["1 k: write \"7\"", "2 k: write \"8\"", "3 k: read → \"8\""]);
    assert!(parsed.notes.contains(&Note::NoClients));
    let mixed = text.replacen("\"end\":6", "\"end\":6,\"client\":3", 1);
    let error = parse(mixed.as_bytes(), None).expect_err("only some lines have a client").to_string();
    assert!(error.starts_with("line 2") && error.contains("no client"), "{error}");
}

#[test]
fn all_jepsen_formats_give_the_same_history() {
    let events = [
        "0 invoke write 1",
        "0 ok write 1",
        "1 invoke cas [1 2]",
        "1 fail cas [1 2]",
        "0 invoke read nil",
        "0 ok read 1",
    ];
    let json = |event: &&str| {
        let parts: Vec<&str> = event.splitn(4, ' ').collect();
        let value = parts[3].replace("nil", "null").replace(' ', ",");
        format!(r#"{{"process":{},"type":"{}","f":"{}","value":{value}}}"#, parts[0], parts[1], parts[2])
            + "\n"
    };
    let json_log = |event: &&str| {
        let parts = event.splitn(4, ' ').collect::<Vec<_>>().join("\\t:");
        let (head, value) = parts.rsplit_once("\\t:").expect("a value");
        format!(
            r#"{{"@timestamp":"2026-09-01T10:00:01Z","message":"{head}\t{value}","logger_name":"jepsen.print"}}"#
        ) + "\n"
    };
    let failed = [anachron_vocabulary::OperationId(1)];
    let noise = "{\"message\":\"Relative time begins now\",\"logger_name\":\"jepsen.util\"}\n";
    for text in [
        edn(&events),
        log(&events),
        events.iter().map(json).collect(),
        format!("{noise}{}", events.iter().map(json_log).collect::<String>()),
    ] {
        let parsed = read(&text);
        assert_eq!(
            summarize(&parsed.history),
            ["0 : write 1", "1 : cas 1 2 failed", "0 : read → 1"],
            "{text}"
        );
        assert_eq!((&*parsed.notes, &*parsed.facts.failed_cas), (&[][..], &failed[..]), "{text}");
    }
}

#[test]
fn transactions_can_omit_f() {
    let text = "{:type :invoke, :value [[:append 2 1]], :process 1}
{:type :ok, :value [[:append 2 1]], :process 1}
{:type :invoke, :value [[:r 2 nil]], :process 2}
{:type :fail, :process 2}
";
    let expected = ["1 : txn [append, \"2\", 1] → [null]", "2 : txn [r, \"2\", null] failed"];
    assert_eq!(summarize(&read(text).history), expected);
    let json = r#"{"type":"invoke","value":[["append",2,1]],"process":1}
{"type":"ok","value":[["append",2,1]],"process":1}
{"type":"invoke","value":[["r",2,null]],"process":2}
{"type":"fail","process":2}
"#;
    assert_eq!(summarize(&read(json).history), expected);
}

#[test]
fn accepts_non_edn_clojure_forms() {
    for form in [r#"#"ab\d+\"""#, "#<Object a<b> c>", "#'jepsen.core/run!", "#object[a.B 0x1f \"x\"]"] {
        let text = edn(&["0 invoke write 1", "0 info write 1", "1 invoke read nil", "1 ok read 1"]).replacen(
            ":info,",
            &format!(":info, :error {{:pattern {form}}},"),
            1,
        );
        assert_eq!(summarize(&read(&text).history), ["0 : write 1 unknown", "1 : read → 1"], "{form}");
    }
}

#[test]
fn unchecked_results_are_errors() {
    let text = lines(&[
        r#""f":"write","arg":1,"ret":7"#,
        r#""f":"write","arg":2,"ret":"OK""#,
        r#""f":"write","arg":3,"ret":1"#,
    ]);
    let error = parse(text.as_bytes(), None).expect_err("an unchecked result");
    assert_eq!(error.found, "`7` in the field `ret`");
}

#[test]
fn lock_messages_and_maps_are_not_tokens() {
    for (f, result, expected) in [
        ("acquire", r#""held by n2""#, None),
        ("acquire", r#""HTTP 503""#, None),
        ("acquire", r#"{"status":503}"#, None),
        ("acquire", r#""already held""#, Some("failed")),
        ("acquire", r#"{"ok":false}"#, Some("failed")),
        ("acquire", r#"{"error":null,"status":"denied"}"#, Some("failed")),
        ("acquire", r#"{"ok":true,"acquired":false}"#, Some("failed")),
        ("release", r#"{"ok":false}"#, Some("failed")),
        ("acquire", r#"{"error":"no quorum"}"#, Some("unknown")),
        ("release", r#"{"ok":false,"error":"timeout"}"#, Some("unknown")),
        ("acquire", r#""dG9rZW4+/w9z==""#, Some("ok")),
        ("acquire", r#""01ARZ3NDEKTSV4RRFFQ69G5FAV""#, Some("ok")),
        ("acquire", r#""token-123456""#, Some("ok")),
        ("acquire", r#"{"token":"a b","type":"lease","timeout":1,"released":false}"#, Some("ok")),
        ("acquire", r#"{"status":200,"error":""}"#, Some("ok")),
        ("release", r#"{"locked":false}"#, Some("ok")),
    ] {
        let text = lines(&[&format!(r#""f":"{f}","ret":{result}"#)]);
        match expected {
            Some(expected) => assert_eq!(outcomes(&text), [expected], "{text}"),
            None => assert!(parse(text.as_bytes(), None).is_err(), "{text}"),
        }
    }
    for (result, expected) in [
        ("{:ok false}", "failed"),
        ("{:acquired? false}", "failed"),
        ("{:lease 7}", "ok"),
        (r#"#uuid "f81d4fae-7dec-11d0-a765-00a0c91e6bf6""#, "ok"),
    ] {
        let text = edn(&["0 invoke acquire nil", &format!("0 ok acquire {result}")]);
        assert_eq!(outcomes(&text), [expected], "{text}");
    }
}

#[test]
fn lock_result_that_equals_the_argument_is_not_a_rejection() {
    for (f, calls, expected) in [
        ("acquire", [("1", "1"), ("1", "0"), ("1", "1")], ["ok", "failed", "ok"]),
        ("release", [("1", "1"), ("1", "0"), ("1", "1")], ["ok", "failed", "ok"]),
        ("acquire", [("7", "1"), ("2", "2"), ("7", "3")], ["value", "value", "value"]),
        ("acquire", [("1", "1"), ("2", "2"), ("1", "1")], ["ok", "ok", "ok"]),
        ("acquire", [("7", "true"), (r#""a""#, r#""a""#), ("7", "null")], ["ok", "ok", "failed"]),
    ] {
        let fields = calls.map(|(arg, ret)| format!(r#""f":"{f}","arg":{arg},"ret":{ret}"#));
        let text = lines(&fields.each_ref().map(String::as_str));
        assert_eq!(outcomes(&text), expected, "{text}");
    }
}

#[test]
fn logger_name_in_an_event_is_not_a_prefix() {
    for prefix in ["", "INFO jepsen.util - ", "INFO jepsen.print: "] {
        let events = [
            "0 :invoke :write 2",
            "0 :fail :write 2\tat jepsen.util timeout",
            "0 :invoke :read nil",
            "0 :ok :read \"jepsen.util x\"",
        ];
        let text: String = events.iter().map(|event| format!("{prefix}{event}\n")).collect();
        assert_eq!(outcomes(&text), ["failed", "value"], "{text}");
    }
}

#[test]
fn other_fields_of_a_json_log_record_do_not_hide_its_message() {
    let start = r#"{"message":"0 :invoke :read nil"}"#;
    let names = ["message", "@message", "msg", "log", "text"];
    for (event_field, other_field) in names.iter().flat_map(|first| names.map(|second| (first, second))) {
        for value in [r#"{"level":"info"}"#, r#""stdout""#, r#""""#, "null"] {
            let event = format!(r#""{event_field}":"0 :ok :read 9""#);
            let other = format!(r#""{other_field}":{value}"#);
            for fields in [format!("{event},{other}"), format!("{other},{event}")] {
                assert_eq!(outcomes(&format!("{start}\n{{{fields}}}\n")), ["value"], "{fields}");
            }
        }
    }
}

#[test]
fn invalid_json_log_record_is_not_dropped_silently() {
    let start = "{\"message\":\"0 :invoke :read nil\"}\n";
    let next = r#"{"message":"1 :invoke :read nil"}"#;
    for (record, rest) in [
        (r#"{"message":"0 :ok :read 9",}"#, next),
        (r#"{"message":"0 :ok :read 9",}"#, ""),
        (r#"{"logger":"jepsen.util","message":"0\t:ok\t:read\t9"#, next),
    ] {
        let text = format!("{start}{record}\n{rest}");
        assert_eq!(parse(text.as_bytes(), None).expect_err(&text).line, 2, "{text}");
    }
    let truncated = format!("{start}not JSON\n{{\"other\":\"0 :ok :read 9\"}}\n{{\"message\":\"0 :ok :re");
    assert!(read(&truncated).notes.contains(&Note::LastLineCut { line: 4 }));
}

#[test]
fn unclosed_string_before_other_events_is_not_truncation() {
    let start = "[[0 :invoke :write 1]\n [0 :ok :write 1]\n [1 :invoke :write \"2";
    assert!(read(start).notes.contains(&Note::LastLineCut { line: 3 }));
    for separator in ["\n ", " "] {
        let text = format!("{start}]{separator}[1 :ok :write 2]]\n");
        assert!(parse(text.as_bytes(), None).is_err(), "{text}");
    }
}

#[test]
fn return_event_takes_its_outcome_from_status_and_error() {
    let write = |fields: &str| {
        let operation = r#""f":"write","value":1,"process":0"#;
        format!("{{\"event\":\"invoke\",{operation}}}\n{{{fields},{operation}}}\n")
    };
    for (fields, expected) in [
        (r#""event":"return","status":"fail""#, "failed"),
        (r#""event":"return","error":"full","Outcome":"rejected""#, "failed"),
        (r#""event":"return","status":"timeout""#, "unknown"),
        (r#""event":"return","error":"timeout""#, "unknown"),
        (r#""event":"return","error":"no leader""#, "unknown"),
        (r#""event":"return","status":"ok","error":null"#, "ok"),
        (r#""event":"return","status":200,"error":"""#, "ok"),
        (r#""event":"ok","error":"retried""#, "ok"),
    ] {
        assert_eq!(outcomes(&write(fields)), [expected], "{fields}");
    }
    let error = parse(write(r#""event":"return","status":7"#).as_bytes(), None).expect_err("a status");
    assert!(error.to_string().contains("--names fail=7"), "{error}");
}

#[test]
fn fractional_keys_of_events_are_distinct() {
    let text = r#"{"type":"invoke","f":"write","value":1,"process":0,"key":1.5}
{"type":"ok","f":"write","value":1,"process":0,"key":1.50}
{"type":"invoke","f":"read","value":null,"process":0,"key":2.5}
{"type":"ok","f":"read","value":null,"process":0,"key":2.5}
"#;
    assert_eq!(read(text).history.keys.iter().count(), 2);
}

#[test]
fn big_integer_times_order_events() {
    let text = "{:process 0 :type :invoke :f :read :time 3N}
{:process 0 :type :ok :f :read :value 1 :time 4N}
{:process 1 :type :invoke :f :write :value 1 :time 1N}
{:process 1 :type :ok :f :write :value 1 :time 2N}
";
    assert_eq!(summarize(&read(text).history), ["1 : write 1", "0 : read → 1"]);
}

#[test]
fn error_word_as_a_result_is_not_an_acknowledgement() {
    for (fields, expected) in [
        (r#""f":"write","arg":1,"ret":"timeout""#, "unknown"),
        (r#""f":"enqueue","arg":1,"ret":"timeout""#, "unknown"),
        (r#""f":"enqueue","arg":1,"ret":"fail""#, "failed"),
        // This may be the previous value.
        (r#""f":"write","arg":"running","ret":"failed""#, "unknown"),
        (r#""f":"write","arg":"timeout","ret":"timeout""#, "ok"),
    ] {
        assert_eq!(outcomes(&lines(&[fields])), [expected], "{fields}");
    }
}

#[test]
fn not_found_error_is_the_result_of_a_read() {
    for field in ["error", "status", "result", "outcome"] {
        for word in ["ErrNoKey", "ErrorNotFound", "ERROR_NO_SUCH_KEY"] {
            let text = lines(&[&format!(r#""f":"read","{field}":"{word}""#)]);
            assert_eq!(outcomes(&text), ["nothing"], "{field}: {word}");
        }
    }
    assert_eq!(outcomes(&lines(&[r#""f":"write","arg":1,"status":"ErrNoKey""#])), ["unknown"]);
    assert_eq!(outcomes(&lines(&[r#""f":"read","status":"ErrWrongLeader""#])), ["unknown"]);
    for field in ["error", "status"] {
        for value in ["null", "0", r#""""#] {
            let events = format!(
                r#"{{"process":0,"type":"invoke","f":"read"}}
{{"process":0,"type":"return","f":"read","value":{value},"{field}":"ErrNoKey"}}"#
            );
            assert_eq!(outcomes(&events), ["nothing"], "{field}: {value}");
        }
    }
}
