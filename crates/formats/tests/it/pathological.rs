//! Tests that huge lines, deep nesting and large collections quickly give the correct history or an error.

use std::fmt::Write as _;
use std::time::{Duration, Instant};

use anachron_formats::{ParseError, Parsed, parse};
use anachron_vocabulary::{Operation, Value};
use test_support::cases;

/// Far above the expected time (under a second without optimization), and far below that of a quadratic
/// parser.
const LIMIT: Duration = Duration::from_secs(20);

fn parse_timed(name: &str, input: &str) -> Result<Parsed, ParseError> {
    let start = Instant::now();
    let result = parse(input.as_bytes(), None);
    let elapsed = start.elapsed();
    println!("{name}: {} bytes in {elapsed:?}", input.len());
    assert!(elapsed < LIMIT, "{name} took {elapsed:?}");
    if let Ok(parsed) = &result {
        assert_eq!(parsed.history.validate(), Ok(()), "{name}");
    }
    result
}

fn first_written_value(parsed: &Parsed) -> &Value {
    match &parsed.history.records[0].operation {
        Operation::Write(value) => value,
        other => panic!("{other:?}"),
    }
}

/// Returns the length of a huge line. A quadratic parser would exceed [`LIMIT`] even with the shorter one.
fn huge() -> usize {
    cases(4_000_000, 100_000_000)
}

#[test]
fn handles_huge_line() {
    let long = "a".repeat(huge());
    let json = format!(r#"{{"client":0,"f":"write","arg":"{long}","call":1,"return":2}}"#);
    let parsed = parse_timed("a JSON string", &json).expect("a history");
    assert_eq!(*first_written_value(&parsed), Value::from(long.as_str()));
    drop((parsed, json));

    let edn = format!("{{:process 0 :type :invoke :f :write :value \"{long}\"}}");
    let parsed = parse_timed("an EDN string", &edn).expect("a history");
    assert_eq!(*first_written_value(&parsed), Value::from(long.as_str()));
    drop((parsed, edn));

    let noise = format!("{long}\nINFO jepsen.util - 0 :invoke :read nil\n");
    assert_eq!(parse_timed("a line of noise in a log", &noise).expect("a history").history.records.len(), 1);
    drop(noise);

    let error = parse_timed("letters", &long).expect_err("the input is not a history");
    assert!(error.to_string().len() < 300 && error.excerpt.len() < 300, "{error}");
    let error = parse_timed("an unterminated JSON string", &format!("{{\"{long}"))
        .expect_err("the string is unterminated");
    assert_eq!((error.line, error.column), (1, huge() + 3));
    let error = parse_timed("an unterminated EDN comment", &format!("[;{long}"))
        .expect_err("the input is incomplete");
    assert_eq!((error.line, error.column), (1, huge() + 3));
}

#[test]
fn handles_deep_nesting_and_repeated_tokens() {
    for (name, opener) in
        [("[", "["), ("{", "{"), ("(", "("), ("#{", "#{"), ("JSON", "{\"a\":"), ("EDN", "{:a ")]
    {
        let error = parse_timed(name, &opener.repeat(1_000_000)).expect_err("the brackets are never closed");
        assert_eq!(error.line, 1, "{error}");
    }
    assert!(parse_timed("blank lines", &"\n".repeat(huge())).is_err());
    assert!(parse_timed("discards", &format!("[{}", "#_ ".repeat(1_000_000))).is_err());
    assert!(parse_timed("tags", &format!("[{}", "#x ".repeat(1_000_000))).is_err());
    assert!(parse_timed("discarded discards", &"[#_".repeat(1_000_000)).is_err());
    let all_discarded = format!("[{}{}]", "#_ ".repeat(1_000_000), "1 ".repeat(1_000_000));
    assert!(
        parse_timed("a million discarded forms", &all_discarded)
            .expect("an empty history")
            .history
            .records
            .is_empty()
    );
    assert!(parse_timed("backslashes", &format!("[{{:a \"{}", "\\\\".repeat(1_000_000))).is_err());
    assert!(parse_timed("carriage returns", &format!("{{\"client\":0,{}", "\r".repeat(1_000_000))).is_err());
}

mod slow {
    use super::*;

    #[test]
    fn handles_many_keys_fields_elements_and_processes() {
        let count = cases(100_000, 200_000);
        let reversed = (0..count).rev();
        let entries: Vec<String> =
            reversed.clone().map(|n| format!("\"{n:06}\":{{\"b\":1,\"a\":[{n}]}}")).collect();
        let json =
            format!(r#"{{"client":0,"f":"write","arg":{{{}}},"call":1,"return":2}}"#, entries.join(","));
        let parsed = parse_timed("fields of an object", &json).expect("a history");
        assert!(
            matches!(first_written_value(&parsed), Value::Literal(text) if text.starts_with(r#"{"000000":{"a":[0],"b":1},"#))
        );

        let names: Vec<String> = reversed.clone().map(|n| format!("\"{n:06}\"")).collect();
        let json = format!(
            r#"{{"client":0,"f":"multi-read","arg":[{0}],"ret":[{0}],"call":1,"return":2}}"#,
            names.join(",")
        );
        assert!(parse_timed("names of registers", &json).is_ok());
        let json = format!(
            r#"{{"client":0,"f":"multi-write","arg":{{{}}},"call":1,"return":2}}"#,
            entries.join(",")
        );
        assert!(parse_timed("registers in one multi-write", &json).is_ok());

        let unknown: Vec<String> = (0..count).map(|n| format!("\"u{n}\":{n}")).collect();
        let json = format!(r#"{{{},"client":0,"f":"write","arg":1,"call":1,"return":2}}"#, unknown.join(","));
        assert!(parse_timed("unknown fields", &json).is_ok());

        let elements: Vec<String> = reversed.clone().map(|n| format!("#{{{n} :x}}")).collect();
        let edn = format!("{{:process 0 :type :invoke :f :write :value #{{{}}}}}", elements.join(" "));
        assert!(parse_timed("elements of a set", &edn).is_ok());

        let keys: Vec<String> = reversed.map(|n| format!(":k{n} {n}")).collect();
        let edn = format!("{{{} :process 0 :type :invoke :f :read}}", keys.join(" "));
        assert!(parse_timed("keys of an event", &edn).is_ok());
        let edn = format!("{{{} :k7 1 :process 0 :type :invoke :f :read}}", keys.join(" "));
        assert_eq!(
            parse_timed("a duplicate among many keys", &edn).expect_err("a duplicate key").expected,
            "unique map keys"
        );

        let mut edn = String::new();
        for kind in [":type :invoke", ":type :ok"] {
            for process in 0..count {
                writeln!(edn, "{{:process {process} {kind} :f :write :value 1 :key {process}}}")
                    .expect("writing to a String");
            }
        }
        let parsed = parse_timed("processes and keys", &edn).expect("a history");
        assert_eq!((parsed.history.clients.len(), parsed.history.keys.len()), (count, count));

        let json: String = (0..count)
            .rev()
            .map(|n| {
                format!("{{\"client\":0,\"f\":\"write\",\"arg\":1,\"call\":{n},\"return\":{}}}\n", n + 1)
            })
            .collect();
        assert!(parse_timed("one client, latest first", &json).is_ok());
        let result = parse_timed(
            "one overlap among many operations",
            &format!("{json}{}", json.lines().nth(7).expect("a line")),
        );
        let error = result.expect_err("overlapping operations of one client");
        assert!(error.line == count + 1 || error.line <= 9, "{error}");
    }
}
