//! Tests that a missing key and a timeout are told apart, or that the doubt is reported.
//!
//! For example, a read with the error `not found` may show a lost write, but one with `leader not found` cannot.

use anachron_history::{Note, ReadOptions, parse, parse_with, read};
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
    let other = read(text.as_bytes(), &options).unwrap().ambiguities.options(&options, &[0]);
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
fn only_a_stored_empty_text_explains_one() {
    for (update, result) in [
        ("put b 'value':0", Value::Null),
        ("incr n 'value':1", Value::Null),
        ("put b 'value':''", Value::from("")),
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
