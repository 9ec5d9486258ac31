//! Property tests: a written history parses back unchanged, and no input makes a parser panic.

use std::sync::Arc;

use anachron_formats::{Format, parse, write_json_lines};
use anachron_history::{History, Record, TimeUnit, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Step, Value};
use proptest::prelude::*;

/// Generates values other than lists, including literals whose text looks like a list.
fn any_atom() -> impl Strategy<Value = Value> {
    prop_oneof![
        Just(Value::Null),
        any::<i64>().prop_map(Value::Integer),
        "\\PC{0,5}|[\"\\\\\n\t\u{0}-\u{1f}]{0,3}".prop_map(|text| Value::from(text.as_str())),
        prop::sample::select(vec![
            "true",
            "1.5",
            "1e300",
            "{\"a\":1}",
            "{\"a\":[1,2]}",
            "[1,2]",
            "[1, 2]",
            "[1 ,2",
            ":keyword",
            "[1 2]",
            "#{1 2}",
            "2/3",
            "",
            "null",
            "5",
            "\"x\"",
            "{\"literal\":\"x\"}",
            "1.50",
            "{\"b\":1,\"a\":2}",
            "99999999999999999999",
            "a\nb",
            "1 ",
        ])
        .prop_map(|text| Value::Literal(text.into())),
    ]
}

fn any_value() -> impl Strategy<Value = Value> {
    any_atom().prop_recursive(3, 8, 3, |inner| {
        prop::collection::vec(inner, 0..4).prop_map(|values| values.into_iter().collect())
    })
}

fn any_names() -> impl Strategy<Value = Vec<Arc<str>>> {
    prop::sample::subsequence(vec!["a", "", "é\"", "b c"], 1..4)
        .prop_shuffle()
        .prop_map(|names| names.into_iter().map(Arc::from).collect())
}

fn any_operation() -> impl Strategy<Value = (Operation, Outcome)> {
    let unary = prop_oneof![
        Just(Operation::Write as fn(Value) -> Operation),
        Just(Operation::Append as fn(Value) -> Operation),
        Just(Operation::Claim as fn(Value) -> Operation),
        Just(Operation::Resign as fn(Value) -> Operation),
        Just(Operation::Enqueue as fn(Value) -> Operation),
        Just(Operation::Push as fn(Value) -> Operation),
        Just(Operation::Add as fn(Value) -> Operation),
        Just(Operation::Remove as fn(Value) -> Operation),
        Just(Operation::Contains as fn(Value) -> Operation),
        Just(Operation::Insert as fn(Value) -> Operation),
        Just(Operation::AcquireAs as fn(Value) -> Operation),
        Just(Operation::ReleaseAs as fn(Value) -> Operation),
    ];
    let nullary = prop::sample::select(vec![
        Operation::Read,
        Operation::Delete,
        Operation::Acquire,
        Operation::Release,
        Operation::Dequeue,
        Operation::Pop,
        Operation::ExtractMin,
        Operation::Drain,
    ]);
    let operation = prop_oneof![
        6 => nullary,
        6 => (unary, any_value()).prop_map(|(operation, value)| operation(value)),
        2 => (any_value(), any_value()).prop_map(|(expected, new)| Operation::CompareAndSet { expected, new }),
        1 => any_names().prop_map(|names| Operation::MultiRead(names.into())),
        1 => (any_names(), any_value(), any_value()).prop_map(|(names, first, second)| {
            Operation::MultiWrite(names.into_iter().zip([first, second].into_iter().cycle()).collect())
        }),
        1 => any::<i64>().prop_map(Operation::Increment),
        1 => any::<i64>().prop_map(Operation::ReleaseToken),
        1 => any::<i64>().prop_map(Operation::AcquirePermits),
        1 => any::<i64>().prop_map(Operation::ReleasePermits),
        1 => (any_names(), any_value()).prop_map(|(names, value)| {
            let steps = names.into_iter().flat_map(|name| {
                let (read, write) = (Step::Read(name.clone()), Step::Write(name.clone(), value.clone()));
                [read, write, Step::Append(name, value.clone())]
            });
            Operation::Transaction(steps.collect())
        }),
    ];
    (operation, any_value(), any::<bool>(), any::<bool>(), any::<i64>(), 0..5_u8).prop_map(
        |(operation, read_value, flag, has_result, number, outcome)| {
            let reply = match &operation {
                Operation::Read | Operation::Drain => Reply::Value(read_value),
                // Wrap the value in a list, because on its own it could be a marker for an empty collection.
                Operation::Dequeue | Operation::Pop | Operation::ExtractMin => {
                    Reply::Value(Value::from_iter([read_value]))
                }
                Operation::Transaction(steps) => {
                    let result = |step: &Step| step.value().map_or(read_value.clone(), |_| Value::Null);
                    Reply::Value(steps.iter().map(result).collect())
                }
                Operation::MultiRead(names) => {
                    Reply::Value(names.iter().map(|_| read_value.clone()).collect())
                }
                Operation::CompareAndSet { .. }
                | Operation::Claim(_)
                | Operation::Resign(_)
                | Operation::Contains(_) => Reply::Answer(flag),
                Operation::Add(_) | Operation::Remove(_) if has_result => Reply::Answer(flag),
                Operation::Increment(_) | Operation::Acquire if has_result => {
                    Reply::Value(Value::Integer(number))
                }
                _ => Reply::Done,
            };
            let outcome = match outcome {
                0 => Outcome::Failed,
                1 => Outcome::Unknown,
                _ => Outcome::Ok(reply),
            };
            (operation, outcome)
        },
    )
}

/// Generates histories in which each client's operations are sequential, with clients interleaved
/// arbitrarily.
fn any_history() -> impl Strategy<Value = History> {
    let name =
        || prop::sample::select(vec!["0", "7", "-3", "007", "", "x", "é\"\n", "9223372036854775808", "-0"]);
    let step = (name(), name(), any_operation(), 0..50_i64, prop::option::of(0..50_i64));
    prop::collection::vec(step, 1..20).prop_shuffle().prop_map(|steps| {
        let mut history = History { time_unit: TimeUnit::Unstated, ..History::default() };
        let mut client_clocks: Vec<i64> = Vec::new();
        for (client, key, (operation, outcome), wait, duration) in steps {
            let client = ClientId(history.clients.intern(client));
            let key = Key(history.keys.intern(key));
            client_clocks.resize(history.clients.len(), -100);
            let call = client_clocks[client.index()] + wait;
            let duration = match outcome {
                Outcome::Ok(_) => Some(duration.unwrap_or(3)),
                _ => duration,
            };
            let end = duration.map(|duration| call + duration);
            client_clocks[client.index()] = end.unwrap_or(call);
            let (call, end) = (Timestamp(call), end.map(Timestamp));
            history.records.push(Record { client, key, operation, call, end, outcome });
        }
        history
    })
}

/// The prefix of the first line of a written history.
const VERSION_PREFIX: &str = "{\"v\":1,";

fn serialize(history: &History) -> String {
    let mut out = Vec::new();
    write_json_lines(history, &mut out).expect("writing to a Vec");
    String::from_utf8(out).expect("JSON is UTF-8")
}

proptest! {
    #![proptest_config(ProptestConfig { cases: test_support::cases(500, 2_000), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn history_round_trips(history in any_history(), rotation in any::<prop::sample::Index>()) {
        let text = serialize(&history);
        prop_assert_eq!(text.lines().count(), history.records.len());
        let reparsed = parse(text.as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}")).history;
        // Increments of written keys, and batches, are deliberately read as commands.
        let mut commands = reparsed.records.iter().filter_map(|record| record.operation.as_command());
        prop_assume!(!commands.any(|command| command.is_batch || command.name() == "increment"));
        prop_assert_eq!(&reparsed.records, &history.records);
        prop_assert!(reparsed.keys.iter().eq(history.keys.iter()) && reparsed.clients.iter().eq(history.clients.iter()));
        prop_assert_eq!(serialize(&reparsed), text.clone());

        // Reordering the lines must give the same operations.
        let text = text.replacen(VERSION_PREFIX, "{", 1);
        let mut lines: Vec<&str> = text.lines().collect();
        let middle = rotation.index(lines.len());
        lines.rotate_left(middle);
        let rotated = parse(lines.join("\n").as_bytes(), None).unwrap_or_else(|error| panic!("{error}\n{text}"));
        let mut rewritten = serialize(&rotated.history).replacen(VERSION_PREFIX, "{", 1).lines().map(str::to_owned).collect::<Vec<_>>();
        rewritten.sort();
        lines.sort_unstable();
        prop_assert_eq!(rewritten, lines);
    }

    #[test]
    fn arbitrary_text_does_not_panic(
        text in "([\\[\\](){}\"\\\\#;:_,. \n\t\r0-9a-zN/M+-]|:process 1|:type :(invoke|ok|fail|info)|:f :(read|cas)|:value|jepsen.util - |\\PC){0,40}",
    ) {
        for format in [None, Some(Format::JsonLines), Some(Format::JepsenLog), Some(Format::Edn)] {
            match parse(text.as_bytes(), format) {
                Ok(parsed) => prop_assert_eq!(parsed.history.validate(), Ok(())),
                Err(error) => {
                    let line = text.split('\n').nth(error.line - 1).expect("a line of the text");
                    prop_assert!(error.column <= line.chars().count() + 1, "{}", error);
                }
            }
        }
    }

    #[test]
    fn arbitrary_bytes_do_not_panic(bytes in prop::collection::vec(any::<u8>(), 0..60)) {
        for format in [None, Some(Format::JsonLines), Some(Format::JepsenLog), Some(Format::Edn)] {
            if let Ok(parsed) = parse(&bytes, format) {
                prop_assert_eq!(parsed.history.validate(), Ok(()));
            }
        }
    }
}

#[test]
fn version_field_is_validated() {
    let line = |version: &str| {
        format!("{{\"v\":{version},\"client\":0,\"f\":\"read\",\"ret\":1,\"call\":1,\"return\":2}}\n")
    };
    let parsed = parse(line("1").as_bytes(), None).expect("the current version");
    assert_eq!((parsed.history.records.len(), parsed.notes.len()), (1, 0), "{:?}", parsed.notes);
    let error = parse(line("2").as_bytes(), None).expect_err("an unsupported version");
    assert!(error.to_string().contains("format version 1"), "{error}");
    // A `v` that is not a number or not the first field belongs to another tool, and is not a version.
    assert!(parse(line("\"x\"").as_bytes(), None).is_ok());
    let last = "{\"client\":0,\"f\":\"read\",\"ret\":1,\"call\":1,\"return\":2,\"v\":2}";
    assert!(parse(last.as_bytes(), None).is_ok());
}
