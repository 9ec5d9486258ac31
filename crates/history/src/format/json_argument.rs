//! Parses an operation and its argument from the fields of a JSON object: `"f":"cas","arg":[1,2]`.

use std::collections::BTreeSet;
use std::sync::Arc;

use anachron_vocabulary::{Operation, Value};

use super::aliases::ranks;
use super::conditions::Condition;
use super::error::{ParseResult, RawError, quoted};
use super::json::Json;
use super::json_fields::{Field, Fields, for_each_member};
use super::json_steps::StepReader;
use super::verb::{ArgumentShape, Verb};

/// The name of a register and its new value.
type Assignment = (Arc<str>, Value);

/// Builds the operation that `fields` describe. `end` is the offset of the end of the object.
pub(super) fn parse_operation(
    text: &str,
    verb: Verb,
    fields: &mut Fields,
    end: usize,
    step_reader: &mut StepReader,
) -> ParseResult<Operation> {
    let arg = fields.at(Field::Arg);
    let argument = || {
        arg.map(|offset| Json::new(text, offset)).ok_or_else(|| {
            let rule = if verb == Verb::CompareAndSet {
                "expected=FIELD or null,cas.new=FIELD"
            } else {
                "arg=FIELD or 0"
            };
            RawError::expected(end, format!("a field `arg` for `{verb}` before the end of the object")).note(
                format!(
                    "name the field and the value that it has if omitted, as in `--names '{verb}.{rule}'`"
                ),
            )
        })
    };
    let shape = verb.argument_shape();
    if let Some(sign) = verb.sign() {
        let signed = parse_amount(text, arg)?.unwrap_or(1).checked_mul(sign);
        let out_of_range =
            || RawError::expected(arg.unwrap_or(end), "an amount whose negation fits in 64 bits");
        return signed.map(Operation::Increment).ok_or_else(out_of_range);
    }
    if shape == ArgumentShape::Value {
        return Ok(verb.unary_operation(argument()?.value()?));
    }
    Ok(match verb {
        Verb::WriteIfVersion => {
            let (new, expected) = if let Some(version) = fields.versions[0] {
                (argument()?.value()?, Json::new(text, version).value()?)
            } else {
                // The array form is `[value,version]`, the reverse of a compare-and-set's `[expected,new]`.
                // For the object form, `parse_pair` always returns the expected version first.
                let is_object = argument()?.peek() == Some(b'{');
                let (first, second) =
                    parse_pair(argument()?, "`[value,version]` as the argument of a versioned put")?;
                if is_object { (second, first) } else { (first, second) }
            };
            if !matches!(expected, Value::Integer(_)) {
                let offset = fields.versions[0].or(arg).unwrap_or(end);
                return Err(RawError::expected(
                    offset,
                    "a value and an integer version, such as `[\"a\",0]`",
                ));
            }
            Operation::CompareAndSet { expected, new }
        }
        Verb::CompareAndSet => {
            let (expected, new) = match (fields.at(Field::Expected), fields.at(Field::New)) {
                (Some(expected), Some(new)) => {
                    (Json::new(text, expected).value()?, Json::new(text, new).value()?)
                }
                _ => parse_pair(argument()?, "`[expected,new]` as the argument of `cas`")?,
            };
            Operation::CompareAndSet { expected, new }
        }
        Verb::MultiRead => Operation::MultiRead(parse_names(argument()?)?),
        Verb::MultiWrite => Operation::MultiWrite(parse_assignments(argument()?)?),
        Verb::Release => match optional_argument(text, arg)? {
            Some(Value::Integer(token)) => Operation::ReleaseToken(token),
            owner => owner.map_or(Operation::Release, Operation::ReleaseAs),
        },
        Verb::Acquire => optional_argument(text, arg)?.map_or(Operation::Acquire, Operation::AcquireAs),
        Verb::Transaction => Operation::Transaction(match fields.steps.take() {
            Some(steps) => steps,
            None => step_reader.steps(&mut argument()?)?,
        }),
        Verb::AcquirePermits => Operation::AcquirePermits(parse_amount(text, arg)?.unwrap_or(1)),
        Verb::ReleasePermits => Operation::ReleasePermits(parse_amount(text, arg)?.unwrap_or(1)),
        _ => verb.nullary_operation(),
    })
}

/// Parses the optional argument of a lock operation, which is an owner or a fencing token.
fn optional_argument(text: &str, arg: Option<usize>) -> ParseResult<Option<Value>> {
    let value = arg.map(|offset| Json::new(text, offset).value()).transpose()?;
    Ok(value.filter(|value| *value != Value::Null))
}

/// Parses an optional integer argument.
fn parse_amount(text: &str, arg: Option<usize>) -> ParseResult<Option<i64>> {
    let Some(offset) = arg else { return Ok(None) };
    let mut json = Json::new(text, offset);
    if json.token("null") { Ok(None) } else { json.integer("an integer or `null`").map(Some) }
}

/// Parses the register names of a multi-read.
fn parse_names(json: Json<'_>) -> ParseResult<Arc<[Arc<str>]>> {
    let array = Brackets {
        open: b'[',
        close: b']',
        expected_after_item: "`,` or `]`",
        start_note: "the array starts",
    };
    parse_registers(json, array, "a non-empty array of register names", |_, name| Ok(name))
}

/// Parses the registers and new values of a multi-write.
fn parse_assignments(json: Json<'_>) -> ParseResult<Arc<[Assignment]>> {
    let object = Brackets {
        open: b'{',
        close: b'}',
        expected_after_item: "`,` or `}`",
        start_note: "the object starts",
    };
    parse_registers(
        json,
        object,
        "an object of register names and values, such as `{\"x\":1,\"y\":2}`",
        |json, name| {
            json.skip_space();
            json.expect_byte(b':', "`:`")?;
            json.skip_space();
            Ok((name, json.value()?))
        },
    )
}

/// The delimiters of an array or object, and the text for its error messages.
#[derive(Clone, Copy)]
struct Brackets {
    open: u8,
    close: u8,
    expected_after_item: &'static str,
    start_note: &'static str,
}

/// Parses one or more items that each start with a distinct register name. `parse_item` receives the name
/// and reads the rest of the item.
fn parse_registers<'t, T>(
    mut json: Json<'t>,
    brackets: Brackets,
    expected: &'static str,
    parse_item: impl Fn(&mut Json<'t>, Arc<str>) -> ParseResult<T>,
) -> ParseResult<Arc<[T]>> {
    let mut items = Vec::new();
    let mut seen: BTreeSet<Arc<str>> = BTreeSet::new();
    let open = json.at;
    json.expect_byte(brackets.open, expected)?;
    loop {
        json.skip_space();
        let at = json.at;
        let name: Arc<str> = json.string(expected)?.into();
        if !seen.insert(Arc::clone(&name)) {
            return Err(RawError::expected(at, "unique register names"));
        }
        items.push(parse_item(&mut json, name)?);
        json.skip_space();
        match json.peek() {
            Some(b',') => json.at += 1,
            Some(end) if end == brackets.close => return Ok(items.into()),
            _ => {
                return Err(RawError::expected(json.at, brackets.expected_after_item)
                    .note_line(brackets.start_note, open));
            }
        }
    }
}

/// Parses the two values of a compare-and-set or a versioned put, from an array or an object. `expected`
/// describes the argument in error messages.
fn parse_pair(mut json: Json<'_>, expected: &'static str) -> ParseResult<(Value, Value)> {
    let at = json.at;
    let error = || RawError::expected(at, expected);
    if json.peek() == Some(b'{') {
        return parse_named_pair(json).and_then(|pair| pair.ok_or_else(error));
    }
    json.expect_byte(b'[', expected)?;
    json.skip_space();
    if json.peek() == Some(b']') {
        return Err(error().found("an empty array"));
    }
    let first = json.value()?;
    json.skip_space();
    if json.peek() == Some(b']') {
        return Err(error().found("an array with one value"));
    }
    json.expect_byte(b',', "`,`")?;
    json.skip_space();
    let second = json.value()?;
    json.skip_space();
    if json.peek() != Some(b']') {
        return Err(error().found("an array with more than two values"));
    }
    Ok((first, second))
}

/// Parses the argument of a compare-and-set from an object such as `{"old":1,"new":2}`. Returns the expected
/// value and the new value, or `None` if either is missing.
fn parse_named_pair(mut json: Json<'_>) -> ParseResult<Option<(Value, Value)>> {
    let (mut expected, mut new, object) = (None, None, json.clone());
    for_each_member(&mut json, |_, name, at| {
        let ranks = ranks(&name).unwrap_or_default();
        let slot = if ranks[Field::Expected as usize].is_some() { &mut expected } else { &mut new };
        if ranks[Field::Expected as usize].or(ranks[Field::New as usize]).is_some() {
            *slot = Some(object.moved_to(at).value()?);
        } else if let Some(condition) = Condition::from_name(&name)
            && condition.affects(Verb::CompareAndSet, &object.moved_to(at).value()?)
        {
            return Err(RawError::expected(at, "only the expected value and the new value")
                .found(format!("the condition {}", quoted(&name))));
        }
        Ok(())
    })?;
    Ok(expected.zip(new))
}
