//! Parses operation results in the spellings that other tools use.
//!
//! ```text
//! cas → true, 1, "ok"              the swap succeeded
//! acquire → false, 0, "denied"     the lock was denied
//! acquire → 33, "b7c9-4f"          the lock was granted, with a token
//! ```
//!
//! The meaning of a result can depend on the rest of the file. Such results are resolved later, by
//! [`disambiguate`](super::disambiguate).

use anachron_syntax::edn::map_entries;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::aliases::normalize_name;
use super::disambiguate::is_release;
use super::json_fields::ReportedOutcome;
use super::values::parse_digits;

/// A function that maps a word in the file to the outcome that it denotes.
pub(super) type OutcomeLookup<'a> = &'a dyn Fn(&str) -> Option<ReportedOutcome>;

/// Parses a boolean result. A word such as `timeout` gives an unknown outcome. Returns `None` if the value is
/// not recognized.
pub(super) fn parse_bool(result: &Value, lookup: OutcomeLookup<'_>) -> Option<Outcome> {
    let text = match result {
        Value::Text(text) | Value::Literal(text) => text.trim_start_matches(':').to_owned(),
        Value::Integer(number) => number.to_string(),
        Value::Null | Value::List(_) => return None,
    };
    let ok = |succeeded: bool| Some(Outcome::Ok(Reply::Answer(succeeded)));
    match lookup(&text) {
        Some(ReportedOutcome::Ok) => ok(true),
        Some(ReportedOutcome::Fail | ReportedOutcome::NotOk | ReportedOutcome::Mismatch) => ok(false),
        Some(ReportedOutcome::Unknown | ReportedOutcome::Maybe | ReportedOutcome::Error) => {
            Some(Outcome::Unknown)
        }
        None => match &*normalize_name(&text) {
            "1" | "true" | "yes" => ok(true),
            "0" | "false" | "no" => ok(false),
            _ => None,
        },
    }
}

/// Parses the result of acquiring or releasing a lock, or returns `None` if it is not recognized. An integer
/// is preserved because it may be a fencing token.
pub(super) fn parse_lock(
    result: &Value,
    operation: &Operation,
    lookup: OutcomeLookup<'_>,
) -> Option<Outcome> {
    match result {
        Value::Null => Some(Outcome::Ok(Reply::Done)),
        // `true` means success, even if the owner is also named `true`.
        Value::Literal(text) if &**text == "true" => Some(Outcome::Ok(Reply::Answer(true))),
        Value::Integer(number) => match lookup(&number.to_string()) {
            None => Some(Outcome::Ok(Reply::Value(result.clone()))),
            Some(_) => parse_bool(result, lookup),
        },
        // Keep a result that echoes the argument, because its meaning depends on the other results.
        result if operation.arguments() == std::slice::from_ref(result) => {
            Some(Outcome::Ok(Reply::Value(result.clone())))
        }
        // Keep an integer that does not fit in `i64`, so that the fencing lock model does not ignore it.
        Value::Literal(text) if text.trim_start_matches('-').bytes().all(|byte| byte.is_ascii_digit()) => {
            Some(Outcome::Ok(Reply::Value(result.clone())))
        }
        Value::List(_) => None,
        Value::Literal(text) if text.starts_with('{') => parse_lock_map(result, operation, lookup),
        Value::Text(text) | Value::Literal(text) => parse_lock_word(result, lookup).or_else(|| {
            // An opaque, unordered token, such as a random ID. A string of several words is a message.
            let normalized = normalize_name(text.trim_start_matches(':'));
            let is_message = matches!(result, Value::Text(_)) && text.trim().contains(char::is_whitespace);
            let is_token = !is_message
                && normalized.len() > 5
                && normalized.contains(|c: char| c.is_ascii_digit())
                && !normalized.contains("false");
            is_token.then_some(Outcome::Ok(Reply::Answer(true)))
        }),
    }
}

/// Parses a boolean result, or a word with which a lock service rejects a request.
fn parse_lock_word(result: &Value, lookup: OutcomeLookup<'_>) -> Option<Outcome> {
    const DENIALS: &str = "held taken inuse occupied wouldblock alreadyheld alreadylocked notheld notowner";
    parse_bool(result, lookup).or_else(|| {
        let word = normalized_word(result)?;
        DENIALS.split(' ').any(|denial| denial == word).then_some(Outcome::Ok(Reply::Answer(false)))
    })
}

/// Parses a map that a lock operation returned. A map that states neither an outcome nor an error describes
/// the granted lock.
fn parse_lock_map(map: &Value, operation: &Operation, lookup: OutcomeLookup<'_>) -> Option<Outcome> {
    let success = Outcome::Ok(Reply::Answer(true));
    let mut stated = Vec::new();
    for (name, value) in map_entries(map)?.iter().filter(|(_, value)| *value != Value::Null) {
        let word = || parse_lock_word(value, lookup);
        let is_word = |words: &[&str]| normalized_word(value).is_some_and(|word| words.contains(&&*word));
        stated.push(match normalized_word(name).unwrap_or_default().trim_end_matches('?') {
            "error" | "err" | "exception" | "failed" | "failure" => {
                let is_empty = matches!(value, Value::Integer(0))
                    || is_word(&["", "false", "no", "nil", "<nil>", "none", "null", "ok", "{}"]);
                Some(if is_empty { success.clone() } else { Outcome::Unknown })
            }
            "timeout" | "timedout" | "unknown" if is_word(&["true"]) => Some(Outcome::Unknown),
            "ok" | "success" | "succeeded" | "successful" => word(),
            "acquired" | "granted" | "locked" if !is_release(operation) => word(),
            "released" | "unlocked" if is_release(operation) => word(),
            "status" | "outcome" => match value {
                // A status of 0 means success in some systems and failure in others.
                Value::Integer(code) if lookup(&code.to_string()).is_none() => {
                    is_http_success(*code).then(|| success.clone())
                }
                _ => word(),
            },
            // `result` and `type` often hold something other than an outcome, so an unrecognized value counts
            // as success.
            "result" | "type" if !matches!(value, Value::Integer(_)) && !is_word(&["held", "taken"]) => {
                word().or_else(|| Some(success.clone()))
            }
            _ => continue,
        });
    }
    // If the fields disagree, the order of precedence is: unknown, rejected, unrecognized, success.
    [Some(Outcome::Unknown), Some(Outcome::Ok(Reply::Answer(false))), None]
        .into_iter()
        .find(|outcome| stated.contains(outcome))
        .unwrap_or(Some(success))
}

/// Returns whether `code` is an HTTP status that reports success.
pub(super) fn is_http_success(code: i64) -> bool {
    (200..300).contains(&code)
}

/// Returns a string or keyword in the form that [`normalize_name`] returns.
fn normalized_word(value: &Value) -> Option<String> {
    let (Value::Text(text) | Value::Literal(text)) = value else { return None };
    Some(normalize_name(text.trim_start_matches(':')))
}

/// Parses the result of a put that is conditional on a version. A result of "maybe" (the put either succeeded
/// or found another version) becomes [`Reply::Done`].
pub(super) fn parse_versioned_put(result: &Value, lookup: OutcomeLookup<'_>) -> Option<Outcome> {
    let (Value::Text(text) | Value::Literal(text)) = result else { return parse_bool(result, lookup) };
    match lookup(text.trim_start_matches(':')) {
        Some(ReportedOutcome::Maybe) => Some(Outcome::Ok(Reply::Done)),
        _ => parse_bool(result, lookup),
    }
}

/// Parses the result of an increment: the new count, alone or as `[amount count]`. If `returns_old` is set,
/// the count is the value before the increment. Returns `None` if the result is not recognized.
pub(super) fn parse_counter(result: &Value, amount: i64, returns_old: bool) -> Option<Reply> {
    let new_count = |count: i64| {
        let count = if returns_old { count.checked_add(amount)? } else { count };
        Some(Reply::Value(count.into()))
    };
    match result {
        Value::Null => Some(Reply::Done),
        Value::Literal(text) if &**text == "true" => Some(Reply::Done),
        Value::Integer(count) => new_count(*count),
        Value::List(pair) => match &**pair {
            [Value::Integer(delta), Value::Integer(count)]
                if delta.unsigned_abs() == amount.unsigned_abs() =>
            {
                new_count(*count)
            }
            _ => None,
        },
        Value::Literal(_) | Value::Text(_) => new_count(parse_digits(result)?),
    }
}
