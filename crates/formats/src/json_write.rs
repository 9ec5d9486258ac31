//! Writes a history as native JSON Lines.
//!
//! Reading the output gives the same history, except that the format does not preserve time units other than
//! nanoseconds, names that no operation uses, or IDs that are not in order of first appearance. An empty
//! history becomes an empty file, which the reader rejects.
//!
//! A literal that is canonical JSON is written verbatim. Any other literal, such as the EDN keyword `:a`, is
//! written as `{"literal":":a"}`.

use std::io;

use anachron_history::{History, Record, TimeUnit};
use anachron_syntax::canonical::quote;
use anachron_syntax::json::{Json, LITERAL};
use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::details::boolean;
use super::disambiguate::is_acquire;

/// The number of bytes to buffer between writes.
const BUFFER_SIZE: usize = 1 << 16;

/// Writes a history as native JSON Lines, one operation per line, in record order.
///
/// # Errors
/// If writing to `out` fails.
///
/// # Panics
/// If a successful operation has no return time, which makes the history invalid.
pub fn write_json_lines(history: &History, out: impl io::Write) -> io::Result<()> {
    let has_token = |record: &Record| {
        is_acquire(&record.operation) && matches!(record.outcome, Outcome::Ok(Reply::Value(_)))
    };
    let explicit_grants = history.records.iter().any(has_token);
    // The first line states the format version and, if known, the time unit.
    let header = match history.time_unit {
        TimeUnit::Nanoseconds => "\"v\":1,\"time_unit\":\"ns\",",
        _ => "\"v\":1,",
    };
    write(history, header, explicit_grants, out)
}

/// Like [`write_json_lines`], but omits the format version and the time unit, and always writes `null` as the
/// result of a lock that was granted without a token. Equal operations produce equal output, regardless of
/// the time unit.
///
/// # Errors
/// If writing to `out` fails.
///
/// # Panics
/// If a successful operation has no return time, which makes the history invalid.
pub fn write_operations(history: &History, out: impl io::Write) -> io::Result<()> {
    write(history, "", false, out)
}

/// Writes the records, with `header` at the start of the first object.
///
/// With `explicit_grants`, a lock that was granted without a token has the result `true`. This is needed if
/// other grants have tokens, because the reader then treats a `null` result as a rejection.
fn write(history: &History, header: &str, explicit_grants: bool, mut out: impl io::Write) -> io::Result<()> {
    let mut text = String::with_capacity(BUFFER_SIZE + 1_024);
    for (index, record) in history.records.iter().enumerate() {
        text.push('{');
        text.push_str(if index == 0 { header } else { "" });
        write_fields(history, record, explicit_grants, &mut text);
        text.push_str("}\n");
        if text.len() >= BUFFER_SIZE {
            out.write_all(text.as_bytes())?;
            text.clear();
        }
    }
    out.write_all(text.as_bytes())?;
    out.flush()
}

fn write_fields(history: &History, record: &Record, explicit_grants: bool, out: &mut String) {
    out.push_str("\"client\":");
    write_name(history.client_name(record.client), out);
    let command = record.operation.as_command();
    let key = command.and_then(|command| command.entry.as_deref()).unwrap_or(history.key_name(record.key));
    if !key.is_empty() {
        out.push_str(",\"key\":");
        quote(key, out);
    }
    out.push_str(",\"f\":\"");
    out.push_str(match command {
        Some(Command { base: Operation::Append(_), is_batch: true, .. }) => "append-all",
        _ => record.operation.name(),
    });
    out.push_str("\",\"arg\":");
    write_argument(command.map_or(&record.operation, |command| &command.base), out);
    let outcome = command.and_then(|command| write_command_fields(command, &record.outcome, out));
    out.push_str(",\"ret\":");
    match outcome.as_ref().unwrap_or(&record.outcome) {
        Outcome::Ok(Reply::Value(value)) => write_value(value, out),
        Outcome::Ok(Reply::Answer(result)) => out.push_str(if *result { "true" } else { "false" }),
        Outcome::Ok(Reply::Done) if explicit_grants && is_acquire(&record.operation) => out.push_str("true"),
        Outcome::Ok(Reply::Done) | Outcome::Failed | Outcome::Unknown => out.push_str("null"),
    }
    push_fmt(out, format_args!(",\"call\":{},\"return\":", record.call.0));
    match record.end {
        Some(end) => push_fmt(out, format_args!("{}", end.0)),
        None => out.push_str("null"),
    }
    match record.outcome {
        Outcome::Ok(_) => assert!(record.end.is_some(), "a successful operation has a return time"),
        Outcome::Failed => out.push_str(",\"outcome\":\"fail\""),
        Outcome::Unknown if record.end.is_some() => out.push_str(",\"outcome\":\"unknown\""),
        Outcome::Unknown => {}
    }
}

/// Writes the condition of a command, and a result that has a field of its own. In that case, returns the outcome
/// that remains to be written.
fn write_command_fields(command: &Command, outcome: &Outcome, out: &mut String) -> Option<Outcome> {
    let mut field = |object: &str, name: &str, value: &Value| {
        push_fmt(out, format_args!(",\"{object}\":{{\"{name}\":"));
        write_value(value, out);
        out.push('}');
    };
    match &command.guard {
        Guard::Always => {}
        Guard::Absent | Guard::Equals(Value::Null) => field("options", "if_absent", &boolean(true)),
        Guard::Present => field("options", "if_present", &boolean(true)),
        Guard::Equals(value) => field("options", "if_value", value),
        Guard::Tag { tag, .. } => field("options", "if_match", tag),
    }
    let Outcome::Ok(reply) = outcome else { return None };
    match (&command.base, command.returns, reply) {
        (Operation::Read, Returns::Tag, Reply::Value(Value::List(pair))) if pair.len() == 2 => {
            field("output", "etag", &pair[1]);
            return Some(Outcome::Ok(Reply::Value(pair[0].clone())));
        }
        (Operation::Read, ..) => return None,
        (_, Returns::Previous, Reply::Value(value)) => field("output", "previous", value),
        (_, Returns::Size, Reply::Value(value)) => field("output", "length", value),
        (_, Returns::Tag, Reply::Value(value)) => field("output", "etag", value),
        (_, Returns::Existed, Reply::Answer(flag)) => field("output", "existed", &boolean(*flag)),
        (_, _, Reply::Answer(flag)) => field("output", "applied", &boolean(*flag)),
        _ => return None,
    }
    Some(Outcome::Ok(Reply::Done))
}

fn write_argument(operation: &Operation, out: &mut String) {
    match operation {
        Operation::Transaction(_)
        | Operation::Interactive(_)
        | Operation::Command(_)
        | Operation::CompareAndSet { .. }
        | Operation::MultiRead(_) => write_list(out, "[]", &operation.arguments(), write_value),
        Operation::MultiWrite(pairs) => write_list(out, "{}", pairs.iter(), |(name, value), out| {
            quote(name, out);
            out.push(':');
            write_value(value, out);
        }),
        _ => write_value(operation.arguments().first().unwrap_or(&Value::Null), out),
    }
}

/// Writes comma-separated items between the two characters of `brackets`.
fn write_list<T>(
    out: &mut String,
    brackets: &str,
    items: impl IntoIterator<Item = T>,
    write: impl Fn(T, &mut String),
) {
    out.push_str(&brackets[..1]);
    for (index, item) in items.into_iter().enumerate() {
        if index > 0 {
            out.push(',');
        }
        write(item, out);
    }
    out.push_str(&brackets[1..]);
}

/// Writes a client name, as a JSON integer if possible.
fn write_name(name: &str, out: &mut String) {
    let is_integer = name.len() <= 20 && name.parse::<i64>().is_ok_and(|number| number.to_string() == name);
    if is_integer {
        out.push_str(name);
    } else {
        quote(name, out);
    }
}

fn write_value(value: &Value, out: &mut String) {
    match value {
        Value::Null => out.push_str("null"),
        Value::Integer(number) => push_fmt(out, format_args!("{number}")),
        Value::Text(text) => quote(text, out),
        Value::List(values) => write_list(out, "[]", values.iter(), write_value),
        Value::Literal(text) if is_canonical_json(text) => out.push_str(text),
        Value::Literal(text) => {
            out.push_str("{\"");
            out.push_str(LITERAL);
            out.push_str("\":");
            quote(text, out);
            out.push('}');
        }
    }
}

/// Returns whether `text`, written verbatim, parses back to the same literal.
fn is_canonical_json(text: &str) -> bool {
    let mut json = Json::new(text, 0);
    json.value().is_ok_and(|value| matches!(value, Value::Literal(parsed) if *parsed == *text))
        && json.at == text.len()
}

fn push_fmt(out: &mut String, text: std::fmt::Arguments<'_>) {
    std::fmt::Write::write_fmt(out, text).expect("writing to a String cannot fail");
}
