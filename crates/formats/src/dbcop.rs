//! Reads dbcop's JSON: an array of sessions, each of which is an array of transactions. The outer array is
//! either the entire file or the `data` field of an object.
//!
//! ```json
//! [[{"events":[{"Write":{"variable":0,"version":1}}],"committed":true}]]
//! [[{"events":[["w",0,1]],"committed":true}]]
//! [[{"events":[{"write":true,"variable":0,"value":1,"success":true}],"success":true}]]
//! ```
//!
//! In every variant, a read of `null` returns the initial state, and so does a read of 0 unless a transaction
//! writes 0 to that variable. An event with `"success":false` did not happen: such a read is dropped, and
//! such a write must never be visible.

use std::collections::BTreeSet;
use std::sync::Arc;

use anachron_history::History;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::json::Json;
use anachron_vocabulary::{ClientId, Operation, Outcome, Reply, Step, Value};

use super::clockless::{self, TransactionBuilder};
use super::registers::Registers;
use super::{Note, Reading};

/// The number of leading bytes from which the format is detected.
const DETECTION_PREFIX_LEN: usize = 4096;

const ZERO: Value = Value::Integer(0);

/// Returns whether the text begins with nested arrays of dbcop transactions.
pub(super) fn is_dbcop(text: &str) -> bool {
    // Most files are ruled out by a search, which is much faster than removing the spaces.
    if !text[..text.floor_char_boundary(DETECTION_PREFIX_LEN * size_of::<char>())].contains("events") {
        return false;
    }

    let prefix: String = text.chars().take(DETECTION_PREFIX_LEN).filter(|c| !c.is_whitespace()).collect();
    let sessions = match prefix.split_once(r#""data":[["#) {
        Some((before, sessions)) if before.starts_with('{') => Some(sessions),
        _ => prefix.strip_prefix("[["),
    };
    let first = sessions.and_then(|sessions| sessions.trim_start_matches(['[', ']', ',']).strip_prefix('{'));
    first.is_some_and(|first| first.contains(r#""events":["#))
}

/// Reads an entire file.
pub(super) fn parse(text: &str) -> ParseResult<Reading> {
    // `Json` ends a record at a line feed but treats a carriage return as white space.
    let text = text.replace('\n', "\r");
    let mut json = Json::new(&text, 0);
    let mut reader = Reader::default();
    json.skip_space();
    if json.peek() == Some(b'{') {
        json.members(|_, name, json| if name == "data" { reader.read_sessions(json) } else { json.skip() })?;
    } else {
        reader.read_sessions(&mut json)?;
    }
    json.skip_space();
    if json.peek().is_some() {
        return Err(RawError::expected(json.at, "the end of the file").note("a dbcop file holds one history"));
    }
    if reader.history.records.is_empty() {
        return Err(RawError::expected(json.at, "at least one transaction with an event"));
    }
    let initial = unify_initial_reads(&mut reader.history);
    Ok(clockless::from_sessions(reader.history, super::Notation::Dbcop, vec![Note::Dbcop], initial))
}

/// A read or write of a variable.
struct Event {
    is_write: bool,
    register: Arc<str>,
    value: Value,
    succeeded: bool,
}

#[derive(Default)]
struct Reader {
    history: History,
    registers: Registers,
    builder: TransactionBuilder,
    failed_writes: TransactionBuilder,
}

impl Reader {
    fn read_sessions(&mut self, json: &mut Json<'_>) -> ParseResult<()> {
        json.elements("an array of sessions", |json| {
            // dbcop numbers sessions from 1.
            let name = (self.history.clients.len() + 1).to_string();
            let client = ClientId(self.history.clients.intern(&name));
            json.elements("a session (an array of transactions)", |json| self.read_transaction(json, client))
        })
    }

    fn read_transaction(&mut self, json: &mut Json<'_>, client: ClientId) -> ParseResult<()> {
        let start = json.at;
        let (mut has_events, mut is_committed) = (false, None);
        read_object(json, "a transaction (an object with `events`)", |name, json| match name {
            "events" => {
                has_events = true;
                json.elements("an array of events", |json| {
                    let Event { is_write, register, value, succeeded } = self.read_event(json)?;
                    if succeeded {
                        self.builder.push(is_write, register, value);
                    } else if is_write {
                        self.failed_writes.push(is_write, register, value);
                    }
                    Ok(())
                })
            }
            "committed" | "success" => read_bool(json).map(|committed| is_committed = Some(committed)),
            _ => json.skip(),
        })?;
        let is_committed = is_committed.filter(|_| has_events).ok_or_else(|| {
            RawError::expected(start, "a transaction with `events` and either `committed` or `success`")
                .found("an object with a missing field")
        })?;
        for (builder, is_committed) in [(&mut self.failed_writes, false), (&mut self.builder, is_committed)] {
            if !builder.is_empty() {
                self.history.records.push(builder.finish(client, is_committed));
            }
        }
        Ok(())
    }

    fn read_event(&mut self, json: &mut Json<'_>) -> ParseResult<Event> {
        const EXPECTED: &str = "a read or write event with a variable and a value or version";
        let start = json.at;
        let (mut is_write, mut variable, mut value, mut succeeded) = (None, None, None, true);
        if json.peek() == Some(b'[') {
            if let Value::List(parts) = json.value()?
                && let [Value::Text(kind), name, version] = &*parts
                && matches!(&**kind, "r" | "w")
            {
                (is_write, variable, value) =
                    (Some(&**kind == "w"), Some(name.clone()), Some(version.clone()));
            }
        } else {
            let mut read_field = |name: &str, json: &mut Json<'_>| match name {
                "variable" | "key" => json.value().map(|name| variable = Some(name)),
                "version" | "value" => json.value().map(|version| value = Some(version)),
                "success" => read_bool(json).map(|success| succeeded = success),
                _ => json.skip(),
            };
            read_object(json, EXPECTED, |name, json| match name {
                "Read" | "Write" => {
                    is_write = Some(name == "Write");
                    read_object(json, EXPECTED, &mut read_field)
                }
                "write" => read_bool(json).map(|write| is_write = Some(write)),
                _ => read_field(name, json),
            })?;
        }
        let register = match variable {
            Some(Value::Integer(number)) => Some(self.registers.intern_integer(number)),
            Some(Value::Text(name) | Value::Literal(name)) => Some(self.registers.intern(&name)),
            _ => None,
        };
        match (is_write, register, value) {
            (Some(is_write), Some(register), Some(value)) if !(is_write && value == Value::Null) => {
                Ok(Event { is_write, register, value, succeeded })
            }
            _ => Err(RawError::expected(start, EXPECTED).found("an incomplete or unknown event")),
        }
    }
}

fn read_object<'a>(
    json: &mut Json<'a>,
    expected: &'static str,
    mut member: impl FnMut(&str, &mut Json<'a>) -> ParseResult<()>,
) -> ParseResult<()> {
    if json.peek() != Some(b'{') {
        return Err(RawError::expected(json.at, expected));
    }
    json.members(|_, name, json| member(&name, json))
}

fn read_bool(json: &mut Json<'_>) -> ParseResult<bool> {
    if json.token("true") {
        Ok(true)
    } else if json.token("false") {
        Ok(false)
    } else {
        Err(RawError::expected(json.at, "`true` or `false`"))
    }
}

/// Makes all reads of the initial state return the same value. Returns `Some(0)` if that value is 0, or
/// `None` if it is `null`.
fn unify_initial_reads(history: &mut History) -> Option<Value> {
    let mut set_to_zero: BTreeSet<Arc<str>> = BTreeSet::new();
    let mut reads_null = false;
    for record in &history.records {
        let Operation::Transaction(steps) = &record.operation else { continue };
        let zeros = steps.iter().filter(|step| matches!(step, Step::Write(_, value) if *value == ZERO));
        set_to_zero.extend(zeros.map(|step| Arc::clone(step.register())));
        reads_null |= clockless::reads(record).any(|(_, value)| *value == Value::Null);
    }
    if set_to_zero.is_empty() && !reads_null {
        return Some(ZERO);
    }
    for record in &mut history.records {
        let (Operation::Transaction(steps), Outcome::Ok(Reply::Value(Value::List(results)))) =
            (&record.operation, &mut record.outcome)
        else {
            continue;
        };
        for (step, result) in steps.iter().zip(Arc::make_mut(results)) {
            if *result == ZERO && !set_to_zero.contains(step.register()) {
                *result = Value::Null;
            }
        }
    }
    None
}
