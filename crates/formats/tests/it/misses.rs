//! Tests that a missing key and a timeout are told apart, or that the doubt is reported.
//!
//! For example, a read with the error `not found` may show a lost write, but one with `leader not found` cannot.

use anachron_formats::{Note, ReadOptions, parse, parse_with, read};
use anachron_vocabulary::{Outcome, Reply, Value};

/// Writes consecutive operations. They are separated by `; `, and each has a name, a key and further fields.
fn flat(operations: &str) -> String {
    let lines = operations.split("; ").zip(1..).map(|(operation, step)| {
        let (name, rest) = operation.split_once(' ').unwrap();
        let (key, fields) = rest.split_once(' ').unwrap();
        let end = if fields.contains("'end'") { String::new() } else { format!(",'end':{}", 10 * step + 5) };
        format!("{{'client':{step},'op':'{name}','key':'{key}',{fields},'start':{}{end}}}\n", 10 * step)
    });
    lines.collect::<String>().replace('\'', "\"")
}

fn doubts_error(operations: &str, error: &str) -> bool {
    let text = flat(operations).replace("ERROR", &format!("{error:?}"));
    let reading = read(text.as_bytes(), &ReadOptions::default()).unwrap();
    reading.ambiguities.open.iter().any(|ambiguity| ambiguity.other.premise.contains("no value was found"))
}

fn outcomes(operations: &str) -> Vec<Outcome> {
    let parsed = parse(flat(operations).as_bytes(), None).unwrap();
    parsed.history.records.into_iter().map(|record| record.outcome).collect()
}

const LOST_WRITE: &str = "put k 'value':'a','err':''; get k 'value':'','err':ERROR";

#[test]
fn words_of_absence_count_beside_unrelated_trouble() {
    for error in [
        "404 Client Error: Not Found for url: http://kv.internal/v1/kv/k",
        "Get \"http://host:8080/kv/k\": 404 Not Found",
        "rpc error: code = Internal desc = not found",
        "not found in region 5",
        "primary key not found",
        "nil reply",
        "could not find key k",
        "cannot find k",
        "redis: nil",
        "KeeperErrorCode = NoNode for /k",
        "Response was of incompatible type (response was nil)",
        "open /data/k: no such file or directory",
    ] {
        assert!(doubts_error(LOST_WRITE, error), "{error}");
    }
}

#[test]
fn trouble_is_not_a_missing_key_even_before_the_first_write() {
    for error in [
        "No node was available to execute the query",
        "java.lang.NullPointerException",
        "empty response",
        "Empty reply from server",
        "timeout getting key k: no such host",
        "key k: leader not found",
        "leader for key k not found",
        "session does not exist",
        "too many requests",
        "LOADING Redis is loading the dataset in memory",
        "Server disconnected",
    ] {
        assert!(!doubts_error(&format!("get k 'value':'','err':ERROR; {LOST_WRITE}"), error), "{error}");
    }
}

#[test]
fn a_delete_may_report_a_missing_key() {
    let operations = "put k 'value':'a','err':''; delete k 'err':ERROR";
    assert!(doubts_error(operations, "leveldb: not found"));
    assert!(!doubts_error(operations, "leader not found"));

    let text = flat(&operations.replace("ERROR", "'leveldb: not found'"));
    let options = ReadOptions::default();
    let other = read(text.as_bytes(), &options).unwrap().ambiguities.open[0].other.options(&options);
    let known = flat(&operations.replace("ERROR", "'key not found'"));
    assert_eq!(
        parse_with(text.as_bytes(), &other).unwrap().history.records,
        parse(known.as_bytes(), None).unwrap().history.records
    );
}

#[test]
fn a_result_does_not_become_a_timeout() {
    for operations in [
        "put k 'value':'a','status':200; get k 'value':VALUE,'status':0",
        "put k 'value':'a','status':0; get k 'value':VALUE,'status':0; get k 'value':null,'status':203",
        "put k 'value':'a'; get k 'value':VALUE,'end':Infinity",
    ] {
        assert_eq!(outcomes(&operations.replace("VALUE", "null"))[1], Outcome::Unknown, "{operations}");

        let parsed = parse(flat(&operations.replace("VALUE", "'z'")).as_bytes(), None);
        let is_lost = parsed.is_ok_and(|parsed| parsed.history.records[1].outcome == Outcome::Unknown);
        assert!(!is_lost, "{operations}");
    }
}

#[test]
fn a_response_code_of_zero_is_a_timeout() {
    let outcomes = outcomes("put k 'value':'a','responseCode':200; put k 'value':'b','responseCode':0");
    assert!(matches!(outcomes[..], [Outcome::Ok(_), Outcome::Unknown]), "{outcomes:?}");
}

#[test]
fn a_zero_that_was_found_stays_a_value() {
    for update in ["put k 'value':'a'", "delete k 'node':'n1'"] {
        let text = flat(&format!("get k 'value':'','found':true; get b 'value':''; {update}"));
        let parsed = parse(text.as_bytes(), None).unwrap();
        assert_eq!(parsed.initial_hint, None);
        assert!(!parsed.notes.contains(&Note::ZeroIsAbsent("".into())));
    }
}

#[test]
fn only_an_empty_text_in_the_same_key_explains_one() {
    for (update, result) in [
        ("put b 'value':0", Value::Null),
        ("incr n 'value':1", Value::Null),
        ("put b 'value':''", Value::Null),
        ("put k 'value':''", Value::from("")),
    ] {
        let outcomes = outcomes(&format!("get k 'value':''; put k 'value':'a'; {update}"));
        assert_eq!(outcomes[0], Outcome::Ok(Reply::Value(result)), "{update}");
    }
}

#[test]
fn a_response_code_that_is_always_zero_is_a_success() {
    let outcomes = outcomes("put k 'value':'a','responseCode':0; get k 'value':'a','responseCode':0");
    assert!(matches!(outcomes[..], [Outcome::Ok(_), Outcome::Ok(_)]), "{outcomes:?}");
}

#[test]
fn an_opaque_error_may_be_a_miss_unless_the_file_has_another_way_to_say_that() {
    for (rest, is_doubted) in [
        ("get k 'value':'a','err':''", true),
        ("get k 'value':'','err':'connection refused'", true),
        ("get b 'value':'','err':''", false),
        ("get b 'value':null,'err':''", false),
        ("put k 'value':'b','err':ERROR", false),
    ] {
        assert_eq!(doubts_error(&format!("{LOST_WRITE}; {rest}"), "E1042"), is_doubted, "{rest}");
    }
}

#[test]
fn events_doubt_an_opaque_error_too() {
    for (error, is_doubted) in [("E1042", true), ("timeout", false)] {
        let events = [("write", "1", ""), ("read", "null", error)].map(|(name, value, error)| {
            let fields = format!("'process':0,'f':'{name}','value':{value}");
            format!("{{'event':'invoke',{fields}}}\n{{'event':'return',{fields},'error':'{error}'}}\n")
        });
        let reading = read(events.concat().replace('\'', "\"").as_bytes(), &ReadOptions::default()).unwrap();
        assert_eq!(reading.ambiguities.open.len(), usize::from(is_doubted), "{error}");
    }
}

#[test]
fn a_code_or_a_message_may_be_the_only_mark_of_a_timeout() {
    for (field, success, timeout, rule) in [
        ("code", "0", "4", "unknown if code is 4"),
        ("code", "200", "0", "unknown if code is 0"),
        ("rc", "0", "-1", "unknown if rc is -1"),
        ("code", "null", "'ECONNRESET'", "unknown if code is ECONNRESET"),
        ("error_msg", "''", "'EOF'", "unknown if error_msg is EOF"),
        ("message", "'fine'", "'timeout'", "unknown if message is timeout"),
        ("errors", "[]", "['timeout']", "unknown if errors is [timeout]"),
        ("errors", "null", "[ 'EOF','retry' ]", "unknown if errors is \"[EOF, retry]\""),
        ("errors", "[]", "[{'message':'timeout','code':'X'}]", "unknown if errors is"),
        ("meta", "null", "{'error_msg':'EOF'}", "unknown if meta.error_msg is EOF"),
        ("meta", "[]", "{'error_msg':'EOF'}", "unknown if meta.error_msg is EOF"),
        ("e", "null", "'context deadline exceeded'", "unknown if e is \"context"),
        ("e", "[]", "['permission denied']", "unknown if e is"),
    ] {
        let operations = format!("put k 'value':'a','{field}':{success}; get k 'value':null,'{field}':MARK");
        let read_with =
            |mark| read(flat(&operations.replace("MARK", mark)).as_bytes(), &ReadOptions::default()).unwrap();
        assert!(read_with(success).ambiguities.open.is_empty(), "{operations}");

        let open = read_with(timeout).ambiguities.open;
        assert!(open.iter().any(|field| field.other.rules.starts_with(rule)), "{open:?}");
    }
}

#[test]
fn an_unwritten_zero_is_a_miss_whatever_the_store_holds() {
    for stored in ["'a'", "1", "1.5"] {
        let outcomes = outcomes(&format!("put k 'value':{stored}; delete k 'node':'n1'; get k 'value':0"));
        assert_eq!(outcomes[2], Outcome::Ok(Reply::Value(Value::Null)), "{stored}");
    }
}

#[test]
fn a_response_that_has_only_an_error_is_not_the_value() {
    for (response, outcome) in
        [("{'Err':'timeout'}", Outcome::Unknown), ("{'Code':0}", Outcome::Ok(Reply::Value(Value::Null)))]
    {
        let operations = format!("put k 'value':'a','Output':{{}}; get k 'Output':{response}");
        assert_eq!(outcomes(&operations)[1], outcome, "{response}");
    }
}

#[test]
fn a_false_flag_beside_an_error_is_no_miss() {
    let mut options = ReadOptions::default();
    options.names = "read.false-means=absent".parse().unwrap();
    for (fields, is_miss) in [
        ("'value':0,'ok':false,'error_msg':'TimeoutError()'", false),
        ("'value':0,'ok':false,'error_msg':''", true),
        ("'Output':{'Value':0,'Ok':false,'Code':4}", false),
        ("'Output':{'Value':0,'Ok':false,'Code':0}", true),
    ] {
        let parsed = parse_with(flat(&format!("get k {fields}")).as_bytes(), &options).unwrap();
        let expected = if is_miss { Outcome::Ok(Reply::Value(Value::Null)) } else { Outcome::Unknown };
        assert_eq!(parsed.history.records[0].outcome, expected, "{fields}");
    }

    // A code that means a missing key must not turn a declared miss into a timeout.
    let parsed = parse_with(flat("get k 'Output':{'Value':0,'Ok':false,'Code':5}").as_bytes(), &options);
    assert!(!parsed.is_ok_and(|parsed| parsed.history.records[0].outcome == Outcome::Unknown));
}

#[test]
fn the_other_reading_of_an_unfamiliar_error_covers_only_the_marked_write() {
    for (success, error) in
        [("null", "'context deadline exceeded'"), ("'<nil>'", "'EOF'"), ("[]", "['timeout']")]
    {
        let text = flat(&format!(
            "put k 'value':'a','e':{success}; put k 'value':'b','e':{error}; get k 'value':'a','e':{success}"
        ));
        let options = ReadOptions::default();
        let reading = read(text.as_bytes(), &options).unwrap();
        assert!(reading.history().records.iter().all(|record| record.outcome != Outcome::Unknown), "{error}");

        let other =
            parse_with(text.as_bytes(), &reading.ambiguities.open[0].other.options(&options)).unwrap();
        let unknown: Vec<bool> =
            other.history.records.iter().map(|record| record.outcome == Outcome::Unknown).collect();
        assert_eq!(unknown, [false, true, false], "{error}");
    }
}

#[test]
fn metadata_with_words_of_trouble_marks_no_timeout() {
    for operations in [
        "put k 'value':'a','x':'leader'; put k 'value':'b','x':'leader'; get k 'value':'a'",
        "put k 'value':'a'; put k 'value':'b','x':'leader'; get k 'value':'a','x':'leader'",
        "put k 'value':'a'; put k 'value':'b','role':'leader'; get k 'value':'a'",
        "put k 'value':'a'; put k 'value':'b','x':'c-498'; put k 'value':'c','x':'c-499'; put k 'value':'d','x':'c-500'",
    ] {
        let reading = read(flat(operations).as_bytes(), &ReadOptions::default()).unwrap();
        assert!(reading.ambiguities.open.is_empty(), "{operations}");
    }
}
