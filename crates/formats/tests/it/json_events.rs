//! Tests that Jepsen events in JSON give the same history as in EDN.

use anachron_formats::{Note, Parsed, ReadOptions, parse, write_json_lines};
use anachron_vocabulary::OperationId;

const EDN: &str = "{:process 0, :type :invoke, :f :write, :value 4}
{:process 1, :type :invoke, :f :read, :value nil}
{:process :nemesis, :type :info, :f :start, :value \"n1\"}
{:process 0, :type :ok, :f :write, :value 4}
{:process 1, :type :ok, :f :read, :value 4}
{:process 1, :type :invoke, :f :cas, :value [4 5]}
{:process 1, :type :fail, :f :cas, :value [4 5]}
{:process 0, :type :invoke, :f :write, :value 6}
{:process 0, :type :info, :f :write, :value 6, :error :timeout}
";

const LINES: &str = r#"{"process":0,"type":"invoke","f":"write","value":4,"time":11,"index":0}
{"process":1,"type":"invoke","f":"read","value":null,"time":12,"index":1}
{"process":"nemesis","type":"info","f":"start","value":"n1","time":13,"index":2}
{"process":0,"type":"ok","f":"write","value":4,"time":14,"index":3}
{"process":1,"type":"ok","f":"read","value":4,"time":15,"index":4}
{"process":1,"type":"invoke","f":"cas","value":[4,5],"time":16,"index":5}
{"process":1,"type":"fail","f":"cas","value":[4,5],"time":17,"index":6}
{"process":0,"type":"invoke","f":"write","value":6,"time":18,"index":7}
{"process":0,"type":"info","f":"write","value":6,"time":19,"index":8,"error":"timeout"}
"#;

fn read(text: &str) -> Parsed {
    parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{text}\n{error}"))
}

fn native(parsed: &Parsed) -> String {
    let mut lines = Vec::new();
    write_json_lines(&parsed.history, &mut lines).expect("writing to a Vec");
    String::from_utf8(lines).expect("JSON is UTF-8")
}

#[test]
fn json_events_match_edn() {
    let edn = read(EDN);
    assert_eq!(edn.history.records.len(), 4);
    let array = format!("[{}]", LINES.trim().replace('\n', ",\n "));
    let uppercase = LINES
        .replace("\"invoke\"", "\"INVOKE\"")
        .replace("\"ok\"", "\"OK\"")
        .replace("\"write\"", "\"WRITE\"");
    let renamed = LINES
        .replace("\"type\"", "\"event\"")
        .replace("\"process\"", "\"client\"")
        .replace("\"f\"", "\"op\"");
    let scientific = LINES.replace("\"time\":", "\"time\":1.65E12,\"node\":");
    for text in [LINES, &array, &uppercase, &renamed, &scientific] {
        let parsed = read(text);
        assert_eq!(native(&parsed), native(&edn), "{text}");
        assert_eq!(parsed.faults, edn.faults, "{text}");
        assert_eq!(parsed.history.time_unit, edn.history.time_unit);
    }
    assert_eq!(read(LINES).facts.failed_cas, [OperationId(2)]);
    let mut reading = anachron_formats::read(LINES.as_bytes(), &ReadOptions::default()).expect("a history");
    reading.number_events();
    assert!(reading.history().records.iter().map(|record| record.call.0).eq([0, 1, 5, 7]));
    let errors = Note::UnknownErrors(vec!["timeout".to_owned()]);
    assert_eq!(read(&scientific).notes, [Note::NotRead(vec!["node".to_owned()]), errors.clone()]);
    assert_eq!(read(LINES).notes, [errors]);
}

#[test]
fn truncated_last_event_is_ignored() {
    let truncated = &LINES[..LINES.len() - 20];
    let parsed = read(truncated);
    assert_eq!(parsed.notes, [Note::LastLineCut { line: 9 }]);
    assert_eq!(parsed.history.records.len(), 4);
    assert_eq!(parsed.history.records[3].end, None, "the last operation is still pending");
    let error = parse(truncated.replacen("\"f\":\"read\"", "\"f\"", 1).as_bytes(), None)
        .expect_err("damaged in the middle");
    assert_eq!(error.line, 2, "{error}");
}

#[test]
fn malformed_events_are_rejected() {
    for (text, message) in [
        (r#"{"process":0,"type":"invoke","value":4}"#, "expected a field `f` before the end of the object"),
        (r#"{"type":"invoke","process":3}"#, "expected a field `f`"),
        (
            r#"{"process":0,"type":"invoke","f":"teleport"}"#,
            "an operation name such as `read`, `write` or `cas`",
        ),
        (
            r#"[{"process":0,"type":"ok","f":"read","value":1},{"process":1,"type":"invoke","f":"read"}]"#,
            "expected a preceding `:invoke` by process `0`",
        ),
    ] {
        let error = parse(text.as_bytes(), None).expect_err(message).to_string();
        assert!(error.contains(message), "{error}");
    }
}

#[test]
fn a_cas_event_may_have_a_field_for_each_value() {
    let read = |invocation: &str, completion: &str| {
        let event =
            |kind: &str, fields: &str| format!(r#"{{"process":1,"type":"{kind}","f":"cas",{fields}}}"#);
        anachron_formats::parse(
            [event("invoke", invocation), event("ok", completion)].join("\n").as_bytes(),
            None,
        )
    };
    let [swapped, refused] = ["true", "false"]
        .map(|answer| read(r#""value":[1,0]"#, &format!(r#""value":{answer}"#)).unwrap().history.records);
    for invocation in [r#""expect":1,"value":0"#, r#""old":1,"new":0"#, r#""value":{"from":1,"to":0}"#] {
        for (completion, expected) in
            [(invocation, &swapped), (r#""swapped":true"#, &swapped), (r#""swapped":false"#, &refused)]
        {
            let parsed = read(invocation, completion)
                .unwrap_or_else(|error| panic!("{invocation} {completion}: {error}"));
            assert_eq!(
                (&parsed.history.records, &*parsed.notes),
                (expected, &[][..]),
                "{invocation} {completion}"
            );
        }
    }
    let error = read(r#""expect":1,"value":0"#, r#""value":0"#).unwrap_err();
    assert!(error.to_string().contains("could also be the new value"), "{error}");
}
