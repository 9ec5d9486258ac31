//! Parses the result of an operation from the `ret` field of a JSON object.

use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

use super::details::word;
use super::dialect::Dialect;
use super::disambiguate::is_release;
use super::error::{ParseResult, RawError};
use super::json::Json;
use super::results;
use super::verb::{ResultShape, Verb};

#[cold]
pub(super) fn missing_result_error(end: usize, verb: Verb) -> RawError {
    let default = if verb.result_shape() == ResultShape::Bool { "false" } else { "null" };
    RawError::expected(end, format!("a field `ret` for `{verb}` before the end of the object")).note(format!(
        "name the field and the value that it has if omitted, as in `--names '{verb}.ret=FIELD or {default}'`"
    ))
}

/// Parses the result of `operation`. `ret` is the offset of the field's value, and `end` is the end of the
/// object.
pub(super) fn parse_outcome(
    text: &str,
    verb: Verb,
    operation: &Operation,
    ret: Option<usize>,
    end: usize,
    dialect: &mut Dialect,
) -> ParseResult<Outcome> {
    let required_result =
        || ret.map(|offset| Json::new(text, offset)).ok_or_else(|| missing_result_error(end, verb));
    let value = |offset: usize| Json::new(text, offset).value();
    let ok = |reply: Reply| Ok(Outcome::Ok(reply));
    match (verb.result_shape(), ret) {
        (ResultShape::Value, _) => ok(Reply::Value(required_result()?.value()?)),
        (ResultShape::Values, _) => {
            let mut json = required_result()?;
            let at = json.at;
            let (length, expected) = match operation {
                Operation::MultiRead(names) => (names.len(), "an array with one value per register"),
                Operation::Transaction(steps) => (steps.len(), "an array with one value per step"),
                _ => unreachable!("{verb} has no list of values"),
            };
            match json.value()? {
                Value::List(values) if values.len() == length => ok(Reply::Value(Value::List(values))),
                _ => Err(match operation {
                    Operation::MultiRead(names) => RawError::expected(at, expected)
                        .note(format!("the registers are {}", names.join(", "))),
                    _ => RawError::expected(at, expected),
                }),
            }
        }
        (ResultShape::Bool, _) => {
            let json = required_result()?;
            let at = json.at;
            if let Some(flag) = parse_json_bool(json) {
                return ok(Reply::Answer(flag));
            }
            if verb == Verb::WriteIfVersion
                && let Some(outcome) =
                    results::parse_versioned_put(&value(at)?, &|word| dialect.outcome(word))
            {
                return Ok(outcome);
            }
            let outcome = results::parse_bool(&value(at)?, &|word| dialect.outcome(word));
            outcome
                .ok_or_else(|| RawError::expected(at, format!("`true` or `false` as the result of `{verb}`")))
        }
        (_, None) => ok(Reply::Done),
        (ResultShape::Ack, Some(offset)) => {
            dialect.add_result(value(offset)?, offset);
            ok(Reply::Done)
        }
        (_, Some(offset)) if Json::new(text, offset).token("null") => ok(Reply::Done),
        (ResultShape::OptionalBool, Some(offset)) => {
            // A boolean is the result, even if the element is a boolean too.
            if let Some(flag) = parse_json_bool(Json::new(text, offset)) {
                return ok(Reply::Answer(flag));
            }
            let result = value(offset)?;
            // Some clients echo the argument. An integer is never treated as an echo, because it may be the
            // number of elements added to a set or the new value of a counter.
            if operation.arguments().contains(&result) && !matches!(result, Value::Integer(_)) {
                return ok(Reply::Done);
            }
            match (results::parse_bool(&result, &|word| dialect.outcome(word)), result) {
                (_, result @ Value::Integer(_)) => ok(Reply::Value(result)),
                (Some(outcome), _) => Ok(outcome),
                (None, _) => Err(RawError::expected(
                    offset,
                    format!("`true`, `false` or `null` as the result of `{verb}`"),
                )),
            }
        }
        (ResultShape::OptionalInteger, Some(offset)) => {
            let amount = if let Operation::Increment(amount) = operation { *amount } else { 0 };
            let reply = results::parse_counter(&value(offset)?, amount, verb.returns_previous_count());
            reply.map(Outcome::Ok).ok_or_else(|| RawError::expected(offset, "an integer or `null`"))
        }
        (ResultShape::Lock, Some(offset)) => {
            let outcome = results::parse_lock(&value(offset)?, operation, &|word| dialect.outcome(word));
            // The result of a release matters only if it indicates a rejection.
            let outcome = outcome.or_else(|| is_release(operation).then_some(Outcome::Ok(Reply::Done)));
            outcome.ok_or_else(|| {
                let expected = format!("`true`, `false`, a token or `null` as the result of `{verb}`");
                RawError::expected(offset, expected)
                    .note("map other results with `--names ok=WORD,fail=WORD`")
            })
        }
    }
}

/// Records the results of a transaction's writes that are more than acknowledgements. No model checks them.
#[inline]
pub(super) fn add_write_results(operation: &Operation, outcome: &Outcome, at: usize, dialect: &mut Dialect) {
    let (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(results)))) =
        (operation, outcome)
    else {
        return;
    };
    for (step, result) in steps.iter().zip(results.iter()) {
        if let Step::Write(_, value) | Step::Append(_, value) = step
            && *result != Value::Null
            && result != value
            && word(result) != Some("true")
        {
            dialect.add_result(result.clone(), at);
        }
    }
}

fn parse_json_bool(mut json: Json<'_>) -> Option<bool> {
    if json.token("true") {
        Some(true)
    } else if json.token("false") {
        Some(false)
    } else {
        None
    }
}
