//! The operations that etcd's robustness tests record become registers, one for each key.

use anachron_history::{Note, Parsed, parse, write_operations};

/// A request with its response, as the tests write them.
fn operation(client: u8, time: u16, input: &str, output: &str) -> String {
    let end = time + 5;
    format!(r#"{{"ClientId":{client},"Input":{input},"Call":{time},"Output":{output},"Return":{end}}}"#)
        + "\n"
}

fn range(key: &str, end: &str) -> String {
    format!(
        r#"{{"Type":"range","Txn":null,"Range":{{"Start":"{key}","End":"{end}","Limit":0,"Revision":0}}}}"#
    )
}

fn step(key: &str, value: Option<&str>, lease: u8) -> String {
    match value {
        Some(value) => format!(
            r#"{{"Type":"put-operation","Put":{{"Key":"{key}","Value":{{"Value":"{value}","Hash":0}},"LeaseID":{lease}}}}}"#
        ),
        None => format!(r#"{{"Type":"delete-operation","Delete":{{"Key":"{key}"}}}}"#),
    }
}

fn transaction(conditions: &str, then: &str, otherwise: &str) -> String {
    format!(
        r#"{{"Type":"txn","Range":null,"Txn":{{"Conditions":{conditions},"OperationsOnSuccess":[{then}],"OperationsOnFailure":{otherwise}}}}}"#
    )
}

fn found(key: &str, value: &str, revision: u8) -> String {
    format!(r#"[{{"Key":"{key}","Value":{{"Value":"{value}"}},"ModRevision":{revision}}}]"#)
}

fn done(revision: u8) -> String {
    format!(
        r#"{{"Txn":{{"Failure":false,"Results":[{{"KVs":null,"Deleted":0}}]}},"Revision":{revision},"Error":""}}"#
    )
}

fn read_as(kvs: &str) -> String {
    format!(r#"{{"Txn":null,"Range":{{"KVs":{kvs},"Count":1}},"Error":""}}"#)
}

fn read(text: &str) -> Parsed {
    parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{text}\n{error}"))
}

fn native(parsed: &Parsed) -> Vec<String> {
    let mut lines = Vec::new();
    write_operations(&parsed.history, &mut lines).expect("memory takes everything");
    String::from_utf8(lines).expect("JSON is UTF-8").lines().map(str::to_owned).collect()
}

#[test]
fn requests_become_reads_writes_and_swaps() {
    let has_revision = |revision: u8| format!(r#"[{{"Key":"a","ExpectedRevision":{revision}}}]"#);
    let refused = |results: &str| {
        format!(r#"{{"Txn":{{"Failure":true,"Results":{results}}},"Revision":4,"Error":""}}"#)
    };
    let put = |value| step("a", Some(value), 0);
    let other_branch = r#"[{"Type":"range-operation","Range":{"Start":"a","End":""}}]"#;
    let text = [
        operation(0, 10, &range("a", ""), &read_as("[]")),
        operation(0, 20, &transaction("null", &put("1"), "null"), &done(2)),
        operation(0, 30, &transaction(&has_revision(2), &put("2"), "null"), &done(3)),
        operation(0, 40, &transaction(&has_revision(2), &put("3"), "null"), &refused("[]")),
        operation(
            0,
            50,
            &transaction(&has_revision(2), &put("4"), other_branch),
            &refused(&format!(r#"[{{"KVs":{}}}]"#, found("a", "2", 3))),
        ),
        operation(0, 60, &transaction("[]", &step("a", None, 0), "[]"), &done(4)),
        operation(0, 70, &transaction(&has_revision(0), &put("5"), "null"), r#"{"Error":"timed out"}"#),
        operation(1, 80, &range("a", ""), &read_as(&found("a", "5", 5))),
        operation(1, 90, &range("a", ""), r#"{"Error":"timed out"}"#),
        operation(1, 99, r#"{"Type":"defragment","Defragment":{}}"#, r#"{"Defragment":{},"Revision":5}"#),
    ]
    .concat();
    let parsed = read(&text);
    let line = |client: u8, f: &str, arg: &str, ret: &str, call: u8, more: &str| {
        let end = call + 5;
        format!(
            r#"{{"client":{client},"key":"a","f":"{f}","arg":{arg},"ret":{ret},"call":{call},"return":{end}{more}}}"#
        )
    };
    let expected = [
        line(0, "read", "null", "null", 10, ""),
        line(0, "write", r#""1""#, "null", 20, ""),
        line(0, "cas", r#"["1","2"]"#, "true", 30, ""),
        line(0, "cas", r#"["1","3"]"#, "false", 40, ""),
        line(0, "read", "null", r#""2""#, 50, ""),
        line(0, "write", "null", "null", 60, ""),
        line(0, "cas", r#"[null,"5"]"#, "null", 70, r#","outcome":"unknown""#),
        line(1, "read", "null", r#""5""#, 80, ""),
        line(1, "read", "null", "null", 90, r#","outcome":"fail""#),
    ];
    assert_eq!(native(&parsed), expected);
    assert_eq!(parsed.notes, []);
    // The newer files spread each operation over several lines.
    let spread = text.replace('{', "{\n  ").replace(',', ",\n  ");
    assert_eq!(native(&read(&spread)), expected);
}

#[test]
fn what_a_register_can_not_follow_is_left_out_with_a_note() {
    let old = r#"{"Type":"range","Range":{"Start":"a","End":"","Revision":2}}"#;
    let text = [
        operation(0, 10, &transaction("null", &step("a", Some("1"), 0), "null"), &done(2)),
        operation(0, 20, &transaction("null", &step("leased", Some("2"), 7), "null"), &done(3)),
        operation(0, 30, &range("leased", ""), &read_as("[]")),
        operation(0, 40, old, &read_as("[]")),
    ]
    .concat();
    let parsed = read(&text);
    assert_eq!(parsed.history.records.len(), 1);
    let notes: Vec<String> = parsed.notes.iter().map(Note::to_string).collect();
    assert_eq!(notes, ["ignored reads of an old revision: 1", "ignored keys with a lease: 1"]);
}

/// Each line as `client key f arg ret`.
fn told(parsed: &Parsed) -> Vec<String> {
    let line = |line: &String| {
        let json: serde_json::Value = serde_json::from_str(line).expect("JSON");
        format!("{} {} {} {} {}", json["client"], json["key"], json["f"], json["arg"], json["ret"])
            .replace('"', "")
    };
    native(parsed).iter().map(line).collect()
}

#[test]
fn requests_for_several_keys_are_told_key_by_key() {
    let both = [step("a", Some("1"), 0), step("b", Some("2"), 0)].join(",");
    let text = [
        operation(0, 10, &transaction("null", &both, "null"), &done(2)),
        operation(1, 20, &range("a", "c"), &read_as(&found("a", "1", 2))),
        operation(1, 30, &transaction("null", &both, "null"), r#"{"Error":"timed out"}"#),
    ]
    .concat();
    let parsed = read(&text);
    let expected = [
        "0 on a a write 1 null",
        "0 on b b write 2 null",
        "1 on a a read null 1",
        // The range has b in it, and did not show it.
        "1 on b b read null null",
        "1 on a a write 1 null",
        "1 on b b write 2 null",
    ];
    assert_eq!(told(&parsed), expected);
    assert_eq!(parsed.notes, [Note::KeyByKey(3)]);
}

#[test]
fn a_read_without_values_saw_the_one_of_its_revision() {
    let keys_only = r#"{"Type":"range","Range":{"Start":"a","End":"","KeysOnly":true}}"#;
    let at = |revision: u8| read_as(&format!(r#"[{{"Key":"a","Value":{{}},"ModRevision":{revision}}}]"#));
    let text = [
        operation(0, 10, &transaction("null", &step("a", Some("1"), 0), "null"), &done(2)),
        operation(0, 20, keys_only, &at(2)),
        // Nobody knows what it was at this revision.
        operation(0, 30, keys_only, &at(5)),
        operation(0, 40, keys_only, &read_as("[]")),
    ]
    .concat();
    assert_eq!(told(&read(&text)), ["0 a write 1 null", "0 a read null 1", "0 a read null null"]);
}

#[test]
fn a_revision_that_goes_back_is_told() {
    let put = |time, key, revision| {
        operation(0, time, &transaction("null", &step(key, Some("1"), 0), "null"), &done(revision))
    };
    assert_eq!(read(&[put(10, "a", 12), put(20, "b", 13)].concat()).notes, []);
    let notes = read(&[put(10, "a", 12), put(20, "b", 9)].concat()).notes;
    assert_eq!(notes, [Note::RevisionBack { from: 12, to: 9 }]);
}
