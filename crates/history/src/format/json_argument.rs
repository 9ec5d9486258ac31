//! Reads what a client asks from the fields of a JSON object: `"f":"cas","arg":[1,2]`.

use std::collections::BTreeSet;
use std::sync::Arc;

use anachron_vocabulary::{Operation, Value};

use super::error::{Fault, Read};
use super::json::Json;
use super::json_fields::{Field, Fields, members};
use super::json_steps::StepReader;
use super::lookalikes::ranks;
use super::verb::{Argument, Verb};

/// The name of a register and its new value.
type Assignment = (Arc<str>, Value);

/// The operation that the fields of an object ask for; the object ends at `end`.
pub(super) fn operation(
    text: &str,
    verb: Verb,
    fields: &mut Fields,
    end: usize,
    step_reader: &mut StepReader,
) -> Read<Operation> {
    let arg = fields.at(Field::Arg);
    let argument = || {
        arg.map(|place| Json::new(text, place)).ok_or_else(|| {
            Fault::expected(end, format!("a field `arg` for `{verb}` before the end of the object"))
        })
    };
    let kind = verb.argument();
    if let Some(sign) = verb.sign() {
        let signed = amount(text, arg)?.unwrap_or(1).checked_mul(sign);
        let out_of_range = || Fault::expected(arg.unwrap_or(end), "an amount whose negation fits in 64 bits");
        return signed.map(Operation::Increment).ok_or_else(out_of_range);
    }
    if kind == Argument::Value {
        return Ok(verb.of(argument()?.value()?));
    }
    Ok(match verb {
        Verb::WriteIfVersion => {
            let (new, expected) = match fields.versions[0] {
                Some(version) => (argument()?.value()?, Json::new(text, version).value()?),
                None => pair(argument()?)?,
            };
            if !matches!(expected, Value::Integer(_)) {
                let place = fields.versions[0].or(arg).unwrap_or(end);
                return Err(Fault::expected(place, "a value and an integer version, such as `[\"a\",0]`"));
            }
            Operation::CompareAndSet { expected, new }
        }
        Verb::CompareAndSet => {
            let (expected, new) = match (fields.at(Field::Expected), fields.at(Field::New)) {
                (Some(expected), Some(new)) => {
                    (Json::new(text, expected).value()?, Json::new(text, new).value()?)
                }
                _ => pair(argument()?)?,
            };
            Operation::CompareAndSet { expected, new }
        }
        Verb::MultiRead => Operation::MultiRead(names(argument()?)?),
        Verb::MultiWrite => Operation::MultiWrite(assignments(argument()?)?),
        Verb::Release => match named(text, arg)? {
            Some(Value::Integer(token)) => Operation::ReleaseToken(token),
            owner => owner.map_or(Operation::Release, Operation::ReleaseAs),
        },
        Verb::Acquire => named(text, arg)?.map_or(Operation::Acquire, Operation::AcquireAs),
        Verb::Transaction => Operation::Transaction(match fields.steps.take() {
            Some(steps) => steps,
            None => step_reader.steps(&mut argument()?)?,
        }),
        Verb::AcquirePermits => Operation::AcquirePermits(amount(text, arg)?.unwrap_or(1)),
        Verb::ReleasePermits => Operation::ReleasePermits(amount(text, arg)?.unwrap_or(1)),
        _ => verb.alone(),
    })
}

/// What a lock is taken or given back with: its owner, a token, how many permits.
fn named(text: &str, arg: Option<usize>) -> Read<Option<Value>> {
    let value = arg.map(|place| Json::new(text, place).value()).transpose()?;
    Ok(value.filter(|value| *value != Value::Null))
}

/// A whole number, unless nothing stands there.
fn amount(text: &str, arg: Option<usize>) -> Read<Option<i64>> {
    let Some(place) = arg else { return Ok(None) };
    let mut json = Json::new(text, place);
    if json.word("null") { Ok(None) } else { json.integer("an integer or `null`").map(Some) }
}

/// The registers that are read at once.
fn names(json: Json<'_>) -> Read<Arc<[Arc<str>]>> {
    let array = Brackets { open: b'[', close: b']', next: "`,` or `]`", start: "the array starts" };
    registers(json, array, "an array of register names", |_, name| Ok(name))
}

/// The registers that are written at once, with their new values.
fn assignments(json: Json<'_>) -> Read<Arc<[Assignment]>> {
    let object = Brackets { open: b'{', close: b'}', next: "`,` or `}`", start: "the object starts" };
    registers(
        json,
        object,
        "an object of register names and values, such as `{\"x\":1,\"y\":2}`",
        |json, name| {
            json.skip_space();
            json.eat(b':', "`:`")?;
            json.skip_space();
            Ok((name, json.value()?))
        },
    )
}

/// What an array or an object stands between, and how its mistakes are told.
#[derive(Clone, Copy)]
struct Brackets {
    open: u8,
    close: u8,
    next: &'static str,
    start: &'static str,
}

/// Names of registers, each once, with what `rest` makes of a name and what follows it.
fn registers<'t, T>(
    mut json: Json<'t>,
    brackets: Brackets,
    expected: &'static str,
    rest: impl Fn(&mut Json<'t>, Arc<str>) -> Read<T>,
) -> Read<Arc<[T]>> {
    let mut items = Vec::new();
    let mut known: BTreeSet<Arc<str>> = BTreeSet::new();
    let open = json.at;
    json.eat(brackets.open, expected)?;
    loop {
        json.skip_space();
        let at = json.at;
        let name: Arc<str> = json.string(expected)?.into();
        if !known.insert(Arc::clone(&name)) {
            return Err(Fault::expected(at, "unique register names"));
        }
        items.push(rest(&mut json, name)?);
        json.skip_space();
        match json.peek() {
            Some(b',') => json.at += 1,
            Some(end) if end == brackets.close => return Ok(items.into()),
            _ => return Err(Fault::expected(json.at, brackets.next).note_line(brackets.start, open)),
        }
    }
}

/// The argument of a compare-and-set.
fn pair(mut json: Json<'_>) -> Read<(Value, Value)> {
    let at = json.at;
    let wrong = || Fault::expected(at, "`[expected,new]` as the argument of `cas`");
    if json.peek() == Some(b'{') {
        return named_pair(json).and_then(|pair| pair.ok_or_else(wrong));
    }
    json.eat(b'[', "`[expected,new]` as the argument of `cas`")?;
    json.skip_space();
    if json.peek() == Some(b']') {
        return Err(wrong().found("an empty array"));
    }
    let expected = json.value()?;
    json.skip_space();
    if json.peek() == Some(b']') {
        return Err(wrong().found("an array with one value"));
    }
    json.eat(b',', "`,`")?;
    json.skip_space();
    let new = json.value()?;
    json.skip_space();
    if json.peek() != Some(b']') {
        return Err(wrong().found("an array with more than two values"));
    }
    Ok((expected, new))
}

/// The same with names: `{"old":1,"new":2}`.
fn named_pair(mut json: Json<'_>) -> Read<Option<(Value, Value)>> {
    let (mut expected, mut new, place) = (None, None, json.clone());
    members(&mut json, |_, name, at| {
        let ranks = ranks(&name).unwrap_or_default();
        let slot = if ranks[Field::Expected as usize].is_some() { &mut expected } else { &mut new };
        if ranks[Field::Expected as usize].or(ranks[Field::New as usize]).is_some() {
            *slot = Some(place.moved_to(at).value()?);
        }
        Ok(())
    })?;
    Ok(expected.zip(new))
}
