//! Tests that a field has one role in a file, that no argument is dropped silently, and that the hints for both work.

use anachron_formats::{Keys, Note, ReadOptions, parse, parse_with};

use crate::jepsen::summarize;

/// Requires an error, and returns the history that its first suggested mapping gives.
fn follow_hint(text: &str) -> Vec<String> {
    let hint = parse(text.as_bytes(), None).expect_err(text).hints.remove(0);
    let rules = hint.split("`--names ").nth(1).and_then(|rest| rest.split('`').next()).expect("a mapping");
    let mut options = ReadOptions::default();
    options.names = rules.trim_matches('\'').parse().unwrap_or_else(|error| panic!("{error}: {hint}"));
    summarize(
        &parse_with(text.as_bytes(), &options).unwrap_or_else(|error| panic!("{error}: {hint}")).history,
    )
}

#[test]
fn a_status_field_is_never_the_value_of_a_read() {
    for (field, success, failure) in [("result", "\"ok\"", "\"not_leader\""), ("result", "\"OK\"", "17")] {
        let read = |client: u8, value: &str, status: &str| {
            format!(
                r#"{{"client":{client},"op":"get","value":{value},"call":0,"return":1,"{field}":{status}}}"#
            ) + "\n"
        };
        let (good, bad) = (read(0, "\"a\"", success), read(1, "null", failure));
        for text in [good.clone() + &bad, bad.clone() + &good] {
            let error = parse(text.as_bytes(), None).expect_err(&text).to_string();
            assert!(error.contains(failure.trim_matches('"')), "{error}");
            let reads = follow_hint(&text);
            assert_eq!(
                reads.iter().filter(|read| read.contains('→')).collect::<Vec<_>>(),
                ["0 : read → a"],
                "{reads:?}"
            );
        }

        // Here the field is what each operation returned.
        let twin = read(0, "\"a\"", success).replace("get", "put") + &bad;
        assert!(parse(twin.as_bytes(), None).is_ok(), "{twin}");
    }
}

#[test]
fn the_argument_of_a_read_is_a_key_or_is_reported() {
    let history = |argument: &str, written: &str| {
        format!(
            "[0 :invoke :write {written}] [0 :ok :write {written}] [0 :invoke :read {argument}] [0 :ok :read {written}]"
        )
    };
    let keyed = ["0 a: write 1", "0 a: read → 1"];
    let parsed = parse(history("[\"a\"]", "[\"a\" 1]").as_bytes(), None).expect("a lone key");
    assert_eq!(summarize(&parsed.history), keyed);

    let bare = history("\"a\"", "[\"a\" 1]");
    assert!(parse(bare.as_bytes(), None).is_err_and(|error| error.to_string().contains("`--keys tuples`")));
    let mut options = ReadOptions::default();
    options.keys = Keys::Tuples;
    assert_eq!(summarize(&parse_with(bare.as_bytes(), &options).expect("a bare key").history), keyed);
    assert!(parse(history("{:key \"a\"}", "{:key \"a\", :value 1}").as_bytes(), None).is_err());

    for (argument, is_reported) in [("\"a\"", true), ("nil", false), ("0", false)] {
        let notes = parse(history(argument, "1").as_bytes(), None).expect(argument).notes;
        assert_eq!(
            notes.contains(&Note::LeftOut { count: 1, what: "arguments of reads" }),
            is_reported,
            "{argument}"
        );
    }
}

#[test]
fn results_under_other_names_are_read_or_suggested() {
    let observed = r#"{"process":1,"kind":"read","observed":4,"invoke_ns":30,"complete_ns":40,"host":"a"}"#;
    assert_eq!(follow_hint(observed), ["1 : read → 4"]);
    for swapped in [true, false] {
        let line = format!(
            r#"{{"client":0,"op":"cas","expect":1,"value":2,"call":2,"return":3,"result":{{"swapped":{swapped}}}}}"#
        );
        let parsed = parse(line.as_bytes(), None).expect(&line);
        assert_eq!(summarize(&parsed.history), [format!("0 : cas 1 2 → {swapped}")]);
    }
}
