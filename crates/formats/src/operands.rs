//! Interprets the argument and the result of one operation, in any format.
//!
//! # Results that depend on the rest of the file
//!
//! - A word such as `"timeout"` or `"fail"` in the `ret` of a write, append or delete makes the outcome unknown, unless the
//!   history writes that word.
//! - `"fail"` in the `ret` of an `enqueue`, `push` or `insert` means that it failed, and `"timeout"` that its outcome is unknown,
//!   unless the word equals the argument.
//! - `"empty"`, `"none"`, `""` or -1 from a queue means that it was empty, if that value was never enqueued.
//! - `null` from an `acquire` is a denial if other acquires return `true`, `"OK"` or a fencing token.
//! - 1 and 0 from an `acquire` are a grant and a denial if the same number is returned more than once, and neither
//!   `--model fencing-lock` nor the name `token` makes it a fencing token.
//! - A result that repeats the argument of an `acquire` or `release` is a success. If other such operations return numbers,
//!   however, a repeated number is interpreted like theirs.
//! - An opaque token such as `"b7c9-4f"` from an `acquire` is a grant. A string, even of digits, is never a fencing token. An
//!   unrecognized message of several words, such as `"held by n2"`, is an error.
//! - A map from an `acquire` or `release` makes the outcome unknown if it contains an error. Otherwise it has the outcome that it
//!   states, as in `{"ok":false}`, or else is a success.
//!
//! A history from `anachron test -w unique-ids` records each ID as a `dequeue`, so it needs `--names generate=dequeue`.

use anachron_syntax::edn::map_entries;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::disambiguate::is_release;
use super::results::{self, OutcomeLookup};
use super::values::parse_digits;
use super::verb::{ArgumentShape, ResultShape, Verb};

/// Builds an operation on one object from its argument, which is at offset `at`.
#[inline]
pub(super) fn operation(verb: Verb, argument: Value, at: usize) -> ParseResult<Operation> {
    let amount = || match argument {
        Value::Null => Ok(1),
        Value::Integer(number) => Ok(number),
        _ => parse_digits(&argument).ok_or_else(|| RawError::expected(at, "an integer or `null`")),
    };
    Ok(match (verb, &argument) {
        _ if verb.argument_shape() == ArgumentShape::Value => verb.unary_operation(argument),
        _ if let Some(sign) = verb.sign() => {
            let signed = amount()?.checked_mul(sign);
            Operation::Increment(
                signed.ok_or_else(|| RawError::expected(at, "an amount whose negation fits in 64 bits"))?,
            )
        }
        (Verb::CompareAndSet | Verb::WriteIfVersion, _) => {
            let (expected, new) = pair(verb, &argument, at)?;
            Operation::CompareAndSet { expected: expected.clone(), new: new.clone() }
        }
        (Verb::Acquire, Value::Null) => Operation::Acquire,
        (Verb::Acquire, _) => Operation::AcquireAs(argument),
        (Verb::Release, Value::Null) => Operation::Release,
        (Verb::Release, Value::Integer(token)) => Operation::ReleaseToken(*token),
        (Verb::Release, _) => Operation::ReleaseAs(argument),
        (Verb::AcquirePermits, _) => Operation::AcquirePermits(amount()?),
        (Verb::ReleasePermits, _) => Operation::ReleasePermits(amount()?),
        _ => verb.nullary_operation(),
    })
}

/// Returns the expected value or version and the new value of a conditional write.
pub(super) fn pair(verb: Verb, argument: &Value, at: usize) -> ParseResult<(&Value, &Value)> {
    let is_cas = verb == Verb::CompareAndSet;
    let form = if is_cas { "[expected,new]" } else { "[value,version]" };
    let invalid = || RawError::expected(at, format!("`{form}` as the argument of `{verb}`"));
    let Value::List(values) = argument else { return Err(invalid()) };
    match &**values {
        [expected, new] if is_cas => Ok((expected, new)),
        [new, version] => Ok((version, new)),
        [] => Err(invalid().found("an empty list")),
        [_] => Err(invalid().found("one value")),
        _ => Err(invalid().found("more than two values")),
    }
}

/// Adds a hint to an error in a result that is a collection, which suggests an operation that no built-in model has.
#[cold]
fn suggest_custom_model(error: RawError, result: &Value) -> RawError {
    if !matches!(result, Value::List(_)) && map_entries(result).is_none() {
        return error;
    }
    error.note("no built-in model has such a result; write a custom model in Python, and pass it with `--model-file`")
}

/// Returns the outcome of an operation from its result, which is at offset `at`.
#[inline]
pub(super) fn outcome(
    verb: Verb,
    operation: &Operation,
    result: Value,
    at: usize,
    lookup: OutcomeLookup<'_>,
) -> ParseResult<Outcome> {
    let ok = |reply: Reply| Ok(Outcome::Ok(reply));
    let invalid = |expected: &str| RawError::expected(at, format!("{expected} as the result of `{verb}`"));
    let has_length = |length| matches!(&result, Value::List(values) if values.len() == length);
    match (verb.result_shape(), operation) {
        (_, Operation::MultiRead(names)) if !has_length(names.len()) => {
            Err(RawError::expected(at, "an array with one value per register").note(format!("the registers are {}", names.join(", "))))
        }
        (_, Operation::Transaction(steps)) if !has_length(steps.len()) => Err(RawError::expected(at, "an array with one value per step")),
        (ResultShape::Value | ResultShape::Values, _) => ok(Reply::Value(result)),
        (ResultShape::Bool, _) if verb == Verb::WriteIfVersion => {
            results::parse_versioned_put(&result, lookup).ok_or_else(|| invalid("`true`, `false` or `maybe`"))
        }
        (ResultShape::Bool, _) => results::parse_bool(&result, lookup).ok_or_else(|| match invalid("`true` or `false`") {
            error if verb == Verb::CompareAndSet => error.note(
                "if it is the value that the key had before, name its field with `--names cas.previous=FIELD`",
            ),
            error => error,
        }),
        (ResultShape::Ack, _) => ok(Reply::Done),
        _ if result == Value::Null => ok(Reply::Done),
        // An integer may be the number of elements added to a set or the new value of a counter.
        (ResultShape::OptionalBool, _) if matches!(result, Value::Integer(_)) => ok(Reply::Value(result)),
        (ResultShape::OptionalBool, _) if operation.arguments().contains(&result) => ok(Reply::Done),
        (ResultShape::OptionalBool, _) => results::parse_bool(&result, lookup).ok_or_else(|| suggest_custom_model(invalid("`true`, `false` or `null`"), &result)),
        (ResultShape::OptionalInteger, _) => {
            let amount = if let Operation::Increment(amount) = operation { *amount } else { 0 };
            let reply = results::parse_counter(&result, amount, verb.returns_previous_count());
            reply.map(Outcome::Ok).ok_or_else(|| suggest_custom_model(invalid("an integer or `null`"), &result))
        }
        (ResultShape::Lock, _) => match results::parse_lock(&result, operation, lookup) {
            Some(outcome) => Ok(outcome),
            // The result of a release matters only if it indicates a rejection.
            None if is_release(operation) => ok(Reply::Done),
            None => Err(invalid("`true`, `false`, a token or `null`")),
        },
    }
}
