//! Differential tests of the JSON Lines parser against a simple reference built on `serde_json`. Both must
//! accept the same lines, valid or mutated, and produce the same records.

use std::collections::BTreeSet;
use std::sync::Arc;

use anachron_formats::{Format, parse};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};
use proptest::prelude::*;
use serde_json::Value as Json;

/// The fields of one parsed line.
#[derive(Debug, PartialEq)]
struct Line {
    client: String,
    key: String,
    operation: Operation,
    call: i64,
    end: Option<i64>,
    outcome: Outcome,
}

fn name(json: &Json) -> Option<String> {
    match json {
        Json::String(text) => Some(text.clone()),
        // Integers beyond 64 bits are tested elsewhere, because `serde_json` converts them to floats.
        Json::Number(number) => Some(canonical_number(number)).filter(|digits| !digits.contains(['.', 'e'])),
        _ => None,
    }
}

fn value(json: &Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::String(text) => Value::from(text.as_str()),
        Json::Number(number) => {
            let digits = canonical_number(number);
            digits.parse().map_or_else(|_| Value::Literal(digits.into()), Value::Integer)
        }
        Json::Array(values) => values.iter().map(value).collect(),
        Json::Object(fields) if fields.len() == 1 && fields.get("literal").is_some_and(Json::is_string) => {
            Value::Literal(fields["literal"].as_str().expect("a string").into())
        }
        other => Value::Literal(canonical(other).into()),
    }
}

/// Returns the canonical text of a number: all digits of an integer, or else the shortest text that
/// round-trips.
fn canonical_number(number: &serde_json::Number) -> String {
    let Some(float) = number.as_f64().filter(|_| number.is_f64()) else { return number.to_string() };
    let shortest = format!("{float:e}");
    let (mantissa, exponent) = shortest.split_once('e').expect("an exponent");
    let (sign, mantissa) = mantissa.strip_prefix('-').map_or(("", mantissa), |rest| ("-", rest));
    let (integral, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let exponent: i32 = exponent.parse().expect("a number");
    match usize::try_from(exponent).ok().and_then(|exponent| exponent.checked_sub(fraction.len())) {
        _ if float == 0.0 => "0".to_owned(),
        Some(zeros) => format!("{sign}{integral}{fraction}{}", "0".repeat(zeros)),
        None => format!("{float:?}"),
    }
}

fn canonical(json: &Json) -> String {
    match json {
        Json::Array(values) => format!("[{}]", values.iter().map(canonical).collect::<Vec<_>>().join(",")),
        Json::Object(fields) => {
            let mut fields: Vec<_> = fields
                .iter()
                .map(|(name, json)| (Json::from(name.as_str()).to_string(), canonical(json)))
                .collect();
            fields.sort();
            let fields: Vec<_> = fields.into_iter().map(|(name, json)| format!("{name}:{json}")).collect();
            format!("{{{}}}", fields.join(","))
        }
        Json::Number(number) => canonical_number(number),
        other => other.to_string(),
    }
}

/// The error for a value that is neither an integer nor `null`.
struct NotAnInteger;

fn integer(json: &Json) -> Option<i64> {
    if let Value::Integer(number) = value(json) { Some(number) } else { None }
}

/// Parses an integer, or returns `None` if the field is absent or `null`.
fn optional_integer(json: Option<&Json>) -> Result<Option<i64>, NotAnInteger> {
    match json {
        None | Some(Json::Null) => Ok(None),
        Some(json) => integer(json).map(Some).ok_or(NotAnInteger),
    }
}

fn operation(f: &str, arg: Option<&Json>) -> Option<Operation> {
    let written = || arg.map(value);
    // Case and separators are ignored.
    let f = f.to_lowercase().replace(['_', '-', ' '], "");
    Some(match &*f {
        "read" | "get" => Operation::Read,
        "write" | "put" | "set" => Operation::Write(written()?),
        "append" => Operation::Append(written()?),
        "claim" => Operation::Claim(written()?),
        "resign" => Operation::Resign(written()?),
        "enqueue" => Operation::Enqueue(written()?),
        "push" => Operation::Push(written()?),
        "add" => Operation::Add(written()?),
        "remove" => Operation::Remove(written()?),
        "contains" => Operation::Contains(written()?),
        "insert" => Operation::Insert(written()?),
        "cas" => match arg?.as_array()?.as_slice() {
            [expected, new] => Operation::CompareAndSet { expected: value(expected), new: value(new) },
            _ => return None,
        },
        "multiread" => {
            let names: Vec<Arc<str>> =
                arg?.as_array()?.iter().map(|name| name.as_str().map(Arc::from)).collect::<Option<_>>()?;
            let distinct = names.iter().collect::<BTreeSet<_>>().len() == names.len();
            (distinct && !names.is_empty()).then(|| Operation::MultiRead(names.into()))?
        }
        "multiwrite" => {
            let fields = arg?.as_object()?;
            let pairs = fields.iter().map(|(name, json)| (Arc::from(name.as_str()), value(json)));
            (!fields.is_empty()).then(|| Operation::MultiWrite(pairs.collect()))?
        }
        "increment" => Operation::Increment(optional_integer(arg).ok()?.unwrap_or(1)),
        "decrement" => Operation::Increment(optional_integer(arg).ok()?.unwrap_or(1).checked_neg()?),
        "release" => match arg.map(value) {
            None | Some(Value::Null) => Operation::Release,
            Some(Value::Integer(token)) => Operation::ReleaseToken(token),
            Some(owner) => Operation::ReleaseAs(owner),
        },
        "delete" => Operation::Delete,
        "acquire" => match arg.map(value) {
            None | Some(Value::Null) => Operation::Acquire,
            Some(owner) => Operation::AcquireAs(owner),
        },
        "dequeue" => Operation::Dequeue,
        "pop" => Operation::Pop,
        "extractmin" => Operation::ExtractMin,
        _ => return None,
    })
}

fn reply(operation: &Operation, ret: Option<&Json>) -> Option<Reply> {
    Some(match operation {
        Operation::Read | Operation::Dequeue | Operation::Pop | Operation::ExtractMin => {
            Reply::Value(value(ret?))
        }
        Operation::MultiRead(names) => match value(ret?) {
            Value::List(values) if values.len() == names.len() => Reply::Value(Value::List(values)),
            _ => return None,
        },
        Operation::CompareAndSet { .. }
        | Operation::Claim(_)
        | Operation::Resign(_)
        | Operation::Contains(_) => Reply::Answer(ret?.as_bool()?),
        Operation::Add(_) | Operation::Remove(_) => match ret {
            None | Some(Json::Null) => Reply::Done,
            Some(result) => Reply::Answer(result.as_bool()?),
        },
        Operation::Increment(_) | Operation::Acquire | Operation::AcquireAs(_)
            if ret == Some(&Json::Bool(true)) =>
        {
            Reply::Done
        }
        Operation::Increment(_) | Operation::Acquire | Operation::AcquireAs(_) => {
            optional_integer(ret).ok()?.map_or(Reply::Done, |number| Reply::Value(Value::Integer(number)))
        }
        _ if ret == Some(&Json::Bool(false)) => return None,
        _ => Reply::Done,
    })
}

fn parse_reference(text: &str) -> Option<Line> {
    let json: Json = serde_json::from_str(text).ok()?;
    let fields = json.as_object()?;
    let get = |field: &str| fields.get(field).filter(|json| !json.is_null());
    let operation = operation(fields.get("f")?.as_str()?, fields.get("arg"))?;
    let call = integer(fields.get("call")?)?;
    let outcome_name = match get("outcome") {
        Some(json) => Some(json.as_str()?.to_lowercase().replace(['_', '-', ' '], "")),
        None => None,
    };
    let end = match fields.get("return") {
        Some(Json::Null) => None,
        Some(json) => Some(integer(json)?),
        None if matches!(outcome_name.as_deref(), Some("fail" | "unknown")) => None,
        None => return None,
    };
    if end.is_some_and(|end| end < call) {
        return None;
    }
    let outcome = match (outcome_name.as_deref(), end) {
        (Some("fail"), _) => Outcome::Failed,
        (Some("unknown"), _) | (None, None) => Outcome::Unknown,
        (None | Some("ok"), Some(_)) => Outcome::Ok(reply(&operation, fields.get("ret"))?),
        _ => return None,
    };
    let key = get("key").map_or(Some(String::new()), name)?;
    Some(Line { client: name(fields.get("client")?)?, key, operation, call, end, outcome })
}

/// Returns whether the parsers may legitimately differ, because `serde_json` loses information or is
/// stricter: integers beyond 64 bits, negative zero, and out-of-range floats (which it rejects even in unused
/// fields).
fn is_unsupported_by_reference(text: &str) -> bool {
    let all_digits = |bytes: &[u8]| bytes.iter().all(u8::is_ascii_digit);
    let long_number = text.as_bytes().windows(16).any(all_digits);
    let large_exponent = text.match_indices(['e', 'E']).any(|(at, _)| {
        let exponent = text[at + 1..].trim_start_matches(['+', '-']).trim_start_matches('0').as_bytes();
        exponent.len() >= 3 && all_digits(&exponent[..3])
    });
    long_number || large_exponent || text.contains("-0")
}

/// Returns whether a timestamp is fractional, which changes the unit of all timestamps. `timestamp.rs` tests
/// that case.
fn has_fractional_timestamp(text: &str) -> bool {
    let Ok(json) = serde_json::from_str::<Json>(text) else { return false };
    ["call", "return"].iter().any(|field| json[field].is_f64() && integer(&json[field]).is_none())
}

/// Returns whether a field has a non-native name, which may be an alias. `aliases.rs` tests that case.
fn has_non_native_field(text: &str) -> bool {
    const NAMES: [&str; 10] =
        ["client", "key", "f", "arg", "ret", "call", "return", "outcome", "event", "debug"];
    let Ok(Json::Object(fields)) = serde_json::from_str::<Json>(text) else { return false };
    fields.keys().any(|name| !NAMES.contains(&name.as_str()))
}

/// Returns whether the result has a form that the native format does not define for the operation.
/// `spellings.rs` tests that case.
fn has_non_native_result(text: &str) -> bool {
    let Ok(json) = serde_json::from_str::<Json>(text) else { return false };
    let f = json["f"].as_str().unwrap_or_default().to_lowercase().replace(['_', '-', ' '], "");
    let ret = &json["ret"];
    let is_null_or_true = ret.is_null() || *ret == Json::Bool(true);
    match &*f {
        "remove" | "contains" if json.get("arg").is_none() => true,
        "dequeue" | "pop" | "extractmin" => ret.is_string() || value(ret) == Value::Integer(-1),
        "cas" | "claim" | "resign" | "contains" => ret.is_number() || ret.is_string(),
        "add" | "remove" => !(ret.is_null() || ret.is_boolean()),
        "increment" | "decrement" => ret.is_array(),
        "delete" => !ret.is_null() || !json["arg"].is_null(),
        "acquire" => !is_null_or_true && (integer(ret).is_none() || ret == &json["arg"]),
        "release" | "push" | "enqueue" | "insert" | "append" | "write" | "put" | "set" | "multiwrite" => {
            !is_null_or_true
        }
        _ => false,
    }
}

fn assert_parsers_agree(text: &str) {
    // Arrays of operations are tested in `aliases.rs` and `json_events.rs`.
    if has_fractional_timestamp(text)
        || has_non_native_field(text)
        || has_non_native_result(text)
        || text.trim_start().starts_with('[')
    {
        return;
    }
    let ours = parse(text.as_bytes(), Some(Format::JsonLines));
    let reference = parse_reference(text);
    match (&ours, reference) {
        (Ok(parsed), Some(line)) => {
            let history = &parsed.history;
            assert_eq!(history.records.len(), 1, "{text}");
            let record = &history.records[0];
            let actual = Line {
                client: history.client_name(record.client).to_owned(),
                key: history.key_name(record.key).to_owned(),
                operation: record.operation.clone(),
                call: record.call.0,
                end: record.end.map(|end| end.0),
                outcome: record.outcome.clone(),
            };
            assert_eq!(actual, line, "{text}");
        }
        (Err(_), None) => {}
        // `serde_json` accepts duplicate fields at any depth and keeps the last one.
        (Err(error), Some(_))
            if error.expected == "unique field names" || error.expected == "unique register names" => {}
        (ours, reference) => panic!("{text}\nours: {ours:?}\nreference: {reference:?}"),
    }
}

/// Generates arbitrary JSON with irregular whitespace.
fn any_json() -> impl Strategy<Value = String> {
    let leaf = prop_oneof![
        Just("null".to_owned()),
        Just("true".to_owned()),
        Just("false".to_owned()),
        (-20_i64..20).prop_map(|number| number.to_string()),
        any::<i32>().prop_map(|number| number.to_string()),
        (-50_i32..50, 0_u32..100)
            .prop_map(|(integral, fraction)| format!("{integral}.{fraction}").replace("-0.", "0.")),
        (1_i32..50, -9_i32..9).prop_map(|(integral, exponent)| format!("{integral}e{exponent}")),
        "[a-z\"\\\\é😀\u{1}\n/ ]{0,6}".prop_map(|text| Json::from(text).to_string()),
        Just(r#""\u00e9\ud83d\ude00\/\b\f\t""#.to_owned()),
        Just(r#"{"literal":":a"}"#.to_owned()),
    ];
    leaf.prop_recursive(3, 16, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4)
                .prop_map(|values| format!("[ {}]", values.join(" , "))),
            prop::collection::vec(("[a-c]{1,2}", inner), 0..4).prop_map(|fields| {
                let fields: Vec<_> =
                    fields.iter().map(|(name, json)| format!("\"{name}\" :{json}")).collect();
                format!("{{{} }}", fields.join(","))
            }),
        ]
    })
}

/// Generates a line with its fields in any order, each of which is usually valid.
fn any_line() -> impl Strategy<Value = String> {
    let one_of = |texts: &'static [&'static str]| prop::sample::select(texts).prop_map(str::to_owned);
    let verbs = "read write cas append delete multi-read multi-write acquire release claim resign enqueue dequeue push \
                 pop add remove contains increment decrement insert extract-min get put teleport";
    let verbs: Vec<String> = verbs.split_whitespace().map(|verb| format!("\"{verb}\"")).collect();
    let f = prop_oneof![12 => prop::sample::select(verbs), 1 => one_of(&["\"\\u0072ead\"", "1"])];
    let client = prop_oneof![8 => (-3_i64..9).prop_map(|n| n.to_string()), 4 => one_of(&["\"a\"", "\"é\\n\""]), 1 => any_json()];
    let pair = (any_json(), any_json()).prop_map(|(a, b)| format!("[{a} ,{b}]"));
    let number = || prop_oneof![(-9_i64..99).prop_map(|n| n.to_string()), one_of(&["9007199254", "null"])];
    let registers = prop::collection::vec("[a-c]", 0..3)
        .prop_map(|names| Json::from(names).to_string().replace(',', " , "));
    let assignments = prop::collection::vec(("[a-c]", any_json()), 0..3).prop_map(|pairs| {
        let pairs: Vec<_> = pairs.iter().map(|(name, json)| format!("\"{name}\" :{json}")).collect();
        format!("{{{} }}", pairs.join(","))
    });
    let list = prop::collection::vec(any_json(), 0..3).prop_map(|values| format!("[ {} ]", values.join(",")));
    let time = || prop_oneof![9 => (-5_i64..100).prop_map(|n| n.to_string()), 1 => any_json()];
    let fields = (
        client.clone(),
        prop::option::of(client),
        f,
        prop::option::weighted(
            0.95,
            prop_oneof![3 => any_json(), 1 => pair, 2 => number(), 1 => registers, 1 => assignments],
        ),
        prop::option::weighted(
            0.95,
            prop_oneof![2 => any_json(), 3 => one_of(&["true", "false"]), 2 => number(), 1 => list],
        ),
        time(),
        prop::option::weighted(
            0.95,
            prop_oneof![4 => (90_i64..200).prop_map(|n| n.to_string()), 1 => time(), 1 => Just("null".to_owned())],
        ),
        prop::option::of(one_of(&["\"ok\"", "\"fail\"", "\"unknown\"", "null", "\"?\""])),
        prop::option::of(any_json()),
    );
    let named = fields.prop_map(|(client, key, f, arg, ret, call, end, outcome, debug)| {
        [
            ("client", Some(client)),
            ("key", key),
            ("f", Some(f)),
            ("arg", arg),
            ("ret", ret),
            ("call", Some(call)),
            ("return", end),
            ("outcome", outcome),
            ("debug", debug),
        ]
        .into_iter()
        .filter_map(|(name, value)| Some(format!("\"{name}\":{}", value?)))
        .collect::<Vec<_>>()
    });
    named.prop_shuffle().prop_map(|fields| format!("{{{}}}", fields.join(",")))
}

/// The number of cases per property: `ANACHRON_INPUTS`, if that is set.
fn cases() -> u32 {
    std::env::var("ANACHRON_INPUTS").map_or(test_support::cases(2_000, 5_000), |number| {
        number.parse().expect("ANACHRON_INPUTS is a number")
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn generated_lines_match_reference(line in any_line()) {
        prop_assume!(!is_unsupported_by_reference(&line));
        assert_parsers_agree(&line);
    }

    #[test]
    fn mutated_lines_match_reference(
        line in any_line(),
        edits in prop::collection::vec((any::<prop::sample::Index>(), 0..3_u8, "[\\]{}\\[\",:0-9a-z\\\\ .eE+-]"), 1..4),
    ) {
        let mut chars: Vec<char> = line.chars().collect();
        for (at, edit, character) in edits {
            if chars.is_empty() {
                break;
            }
            let at = at.index(chars.len());
            let character = character.chars().next().expect("one character");
            match edit {
                0 => { chars.remove(at); }
                1 => chars[at] = character,
                _ => chars.insert(at, character),
            }
        }
        let line: String = chars.into_iter().collect();
        prop_assume!(!is_unsupported_by_reference(&line));
        assert_parsers_agree(&line);
    }
}

/// The boolean result of a set operation must not be mistaken for an echo of a boolean element.
#[test]
fn set_elements_can_be_booleans() {
    for verb in ["add", "remove"] {
        for (element, result) in [(true, true), (true, false), (false, true), (false, false)] {
            assert_parsers_agree(&format!(
                r#"{{"client":7,"f":"{verb}","arg":{element},"ret":{result},"call":60,"return":94}}"#
            ));
        }
    }
}

/// Both parsers must round to the nearest float.
#[test]
fn floats_are_rounded_identically() {
    assert_parsers_agree(
        r#"{"return":95,"client":7,"ret":true,"arg":[17,19e-79],"key":0,"f":"put","call":30}"#,
    );
}
