//! Combines the conditions and results of one operation into a [`Command`] and its reply.

use anachron_history::Record;
use anachron_syntax::error::{ParseResult, RawError, quoted};
use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::meaning::{Meaning, as_applied};
use super::{Entry, is_ok};
use crate::conditions::Condition;
use crate::details::{Detail, Flag, Role, Side, as_bool, is_zero_value, word};
use crate::verb::Verb;

/// What the fields of a completed operation say.
#[derive(Default)]
struct Results {
    applied: Option<bool>,
    existed: Option<bool>,
    value: Option<(Returns, Value)>,
}

/// Stores `value` in an empty slot. Returns whether the slot then holds `value`.
fn agree<T: PartialEq + Clone>(slot: &mut Option<T>, value: &T) -> bool {
    slot.get_or_insert_with(|| value.clone()) == value
}

/// Returns the value of an HTTP header, which Go writes as a list.
pub(super) fn header_value(value: &Value) -> &Value {
    match value {
        Value::List(values) if values.len() == 1 => &values[0],
        value => value,
    }
}

/// Rewrites a record. `has_tags` is whether any operation of the history is conditional on an entity tag.
pub(super) fn rewrite(
    record: &mut Record,
    entry: &Entry,
    meaning: Meaning,
    has_tags: bool,
) -> ParseResult<()> {
    let verb = entry.verb;
    if matches!(verb, Verb::Read | Verb::Size | Verb::Exists) && record.operation == Operation::Read {
        return rewrite_read(record, entry);
    }
    if let Some(tag) = entry.find(Role::Tag).filter(|tag| tag.side == Side::Line && !has_tags) {
        return Err(Condition::Version.reject(&tag.path, tag.at, verb, false));
    }
    if verb == Verb::CompareAndSet
        && let Some(stored) = entry.find(Role::Previous).or(entry.find(Role::Current))
    {
        return rewrite_cas(record, entry, stored);
    }
    let guard = parse_guard(entry)?;
    let mut returns = Returns::Plain;
    if guard != Guard::Always && entry.find(Role::Rejected).is_some() && record.end.is_some() {
        record.outcome = Outcome::Ok(Reply::Answer(false));
    } else if let (Meaning::Offset, Some(offset), true) = (meaning, entry.result(), is_ok(record)) {
        record.outcome = Outcome::Ok(Reply::Value(offset.clone()));
    } else if is_ok(record) {
        let results = Results::collect(entry, meaning, &guard)?;
        let is_supported = |returns: &Returns| match returns {
            Returns::Plain => true,
            Returns::Tag => matches!(record.operation, Operation::Write(_)),
            Returns::Previous | Returns::Current | Returns::Existed => verb.takes_conditions(),
            Returns::Size | Returns::FirstIndex | Returns::LastIndex => verb.adds_elements(),
        };
        let combined = results.combine(&guard, &record.outcome).filter(|(returns, _)| is_supported(returns));
        (returns, record.outcome) = combined.ok_or_else(|| unchecked(entry))?;
    }
    let is_batch = verb == Verb::AppendAll;
    if is_batch && !matches!(record.operation, Operation::Append(Value::List(_))) {
        return Err(RawError::expected(entry.at, format!("a list as the argument of `{verb}`")));
    }
    if guard != Guard::Always || returns != Returns::Plain || is_batch {
        record.operation =
            Command { base: record.operation.clone(), is_batch, guard, returns, entry: None }.into();
    }
    Ok(())
}

/// Returns the error for results that contradict each other or cannot be checked together.
fn unchecked(entry: &Entry) -> RawError {
    match entry.details.fields.iter().rfind(|detail| !detail.role.is_condition()) {
        Some(detail) => detail.unchecked(entry.verb),
        None => RawError::expected(entry.at, format!("the same kind of result from every `{}`", entry.verb)),
    }
}

/// Rewrites a compare-and-set that returned the `stored` value from before or after it as a conditional write.
fn rewrite_cas(record: &mut Record, entry: &Entry, stored: &Detail) -> ParseResult<()> {
    let Operation::CompareAndSet { expected, new } = &record.operation else { return Ok(()) };
    let value = &stored.value;
    let is_previous = stored.role == Role::Previous;
    if is_previous
        && entry
            .find(Role::Current)
            .is_some_and(|current| current.value != *if value == expected { new } else { value })
    {
        return Err(unchecked(entry));
    }
    let returns = match record.outcome {
        // Some clients report the value only if the comparison fails.
        Outcome::Ok(Reply::Answer(true))
            if value == if is_previous { expected } else { new } || *value == Value::Null =>
        {
            return Ok(());
        }
        Outcome::Ok(Reply::Answer(answer)) if answer || value == expected => {
            return Err(RawError::expected(stored.at, "a stored value that agrees with the result of `cas`")
                .found(format!("{} beside `{answer}`", quoted(&value.to_string())))
                .note("this is a bug in the store, unless the field means something else"));
        }
        Outcome::Ok(Reply::Done) if !is_previous => Returns::Current,
        Outcome::Ok(_) => Returns::Previous,
        Outcome::Failed if record.end.is_some() && value != expected && !is_zero_value(value) => {
            Returns::Previous
        }
        Outcome::Failed | Outcome::Unknown => return Ok(()),
    };
    let guard = Guard::Equals(expected.clone());
    record.operation = Command { guard, returns, ..Command::new(Operation::Write(new.clone())) }.into();
    record.outcome = Outcome::Ok(Reply::Value(value.clone()));
    Ok(())
}

fn rewrite_read(record: &mut Record, entry: &Entry) -> ParseResult<()> {
    let returns = match entry.verb {
        Verb::Size => Returns::Size,
        Verb::Exists => Returns::Existed,
        _ if entry.find(Role::Tag).is_some() => Returns::Tag,
        _ => return Ok(()),
    };
    if let Outcome::Ok(Reply::Value(value)) = &record.outcome {
        let invalid = |expected| {
            RawError::expected(entry.at, format!("{expected} as the result of `{}`", entry.verb))
                .found(value.to_string())
        };
        record.outcome = Outcome::Ok(match (entry.find(Role::Tag), returns, value) {
            (Some(tag), ..) => {
                Reply::Value(Value::from_iter([value.clone(), header_value(&tag.value).clone()]))
            }
            (_, Returns::Size, Value::Integer(_)) => Reply::Value(value.clone()),
            (_, Returns::Size, _) => return Err(invalid("an integer")),
            (.., Value::Null) => Reply::Answer(false),
            _ => Reply::Answer(as_bool(value).ok_or_else(|| invalid("`true` or `false`"))?),
        });
    }
    record.operation = Command { returns, ..Command::new(Operation::Read) }.into();
    Ok(())
}

fn parse_guard(entry: &Entry) -> ParseResult<Guard> {
    let mut found = (entry.verb == Verb::PutIfAbsent).then_some(Guard::Absent);
    for detail in entry.details.fields.iter().filter(|detail| detail.role.is_condition()) {
        let value = header_value(&detail.value);
        let (is_true, is_wildcard) = (as_bool(value) == Some(true), word(value) == Some("*"));
        let guard = match detail.role {
            Role::IfAbsent if is_true => Some(Guard::Absent),
            Role::IfPresent if is_true => Some(Guard::Present),
            Role::IfNoneMatch if is_wildcard => Some(Guard::Absent),
            Role::IfMatch if is_wildcard => Some(Guard::Present),
            Role::IfMatch => Some(Guard::Tag { tag: value.clone(), value: Value::Null }),
            Role::IfValue => Some(Guard::Equals(detail.value.clone())),
            _ => None,
        };
        if !guard.is_some_and(|guard| agree(&mut found, &guard)) {
            return Err(Condition::Other.reject(&detail.path, detail.at, entry.verb, false));
        }
    }
    Ok(found.unwrap_or(Guard::Always))
}

impl Results {
    fn collect(entry: &Entry, meaning: Meaning, guard: &Guard) -> ParseResult<Self> {
        let mut results = Self::default();
        match (meaning, entry.result()) {
            (Meaning::Applied { is_null_false }, Some(Value::Null)) => results.applied = Some(!is_null_false),
            (Meaning::Applied { .. }, Some(result)) => results.applied = as_applied(result).or(Some(true)),
            (Meaning::Command(Returns::Existed), Some(result)) => results.existed = as_bool(result),
            (Meaning::Command(Returns::Tag), Some(result))
                if !matches!(result, Value::Integer(_)) && as_applied(result).is_some() =>
            {
                results.applied = as_applied(result);
            }
            // A conditional write that returns no tag may or may not have been applied.
            (Meaning::Command(Returns::Tag), Some(Value::Null)) if *guard != Guard::Always => {
                let has_flag = entry.details.fields.iter().any(|detail| matches!(detail.role, Role::Flag(_)));
                if !has_flag {
                    return Err(unchecked(entry).found("a conditional write that returned no ETag"));
                }
            }
            (Meaning::Command(returns), Some(result))
                if returns == Returns::Previous || *result != Value::Null =>
            {
                results.value = Some((returns, result.clone()));
            }
            _ => {}
        }
        match entry.details.fields.iter().find(|detail| !results.add(entry, detail, guard)) {
            Some(detail) => Err(detail.unchecked(entry.verb)),
            None => Ok(results),
        }
    }

    /// Adds a field. Returns whether it can be checked together with the earlier ones.
    fn add(&mut self, entry: &Entry, detail: &Detail, guard: &Guard) -> bool {
        let is_delete = matches!(entry.verb, Verb::Delete | Verb::GetAndDelete);
        let value = detail.value.clone();
        match (detail.role, as_bool(&value)) {
            (Role::Result, _) => entry.result() == Some(&value),
            (Role::Previous, _) => agree(&mut self.value, &(Returns::Previous, value)),
            (Role::Current, _) => agree(&mut self.value, &(Returns::Current, value)),
            (Role::Tag, _) => agree(&mut self.value, &(Returns::Tag, header_value(&value).clone())),
            (Role::Size | Role::Flag(Flag::Removed | Flag::Swapped), Some(flag)) if is_delete => {
                agree(if *guard == Guard::Always { &mut self.existed } else { &mut self.applied }, &flag)
            }
            (Role::Size, _) => agree(&mut self.value, &(Returns::Size, value)),
            // Without a condition, `false` is either a rejection or a field that only other operations set.
            (Role::Flag(Flag::Applied | Flag::Swapped), Some(false)) if *guard == Guard::Always => {
                // A transaction that changed no rows has still committed, so its reads count.
                entry.verb == Verb::Transaction
                    && (detail.role == Role::Flag(Flag::Swapped) || agree(&mut self.applied, &false))
            }
            (Role::Flag(Flag::Applied | Flag::Swapped), Some(flag)) => agree(&mut self.applied, &flag),
            (Role::Flag(Flag::Existed), Some(flag)) => agree(&mut self.existed, &flag),
            (Role::Flag(Flag::Created), Some(flag)) if entry.verb.adds_elements() => flag,
            (Role::Flag(Flag::Created), Some(flag)) => agree(&mut self.existed, &!flag),
            (Role::Flag(_), flag) => flag == Some(false),
            _ => true,
        }
    }

    /// Returns a single result that implies all others, or `None` if there is none.
    fn combine(self, guard: &Guard, outcome: &Outcome) -> Option<(Returns, Outcome)> {
        let Self { mut applied, mut existed, mut value } = self;
        if let Some((Returns::Previous, previous)) = &mut value {
            if existed == Some(false) && is_zero_value(previous) {
                *previous = Value::Null;
            }
            // An empty string may stand for an absent key.
            if word(previous) != Some("") {
                agree(&mut existed, &(*previous != Value::Null)).then_some(())?;
            }
            if let Guard::Equals(expected) = guard {
                agree(&mut applied, &(previous == expected)).then_some(())?;
            }
        }
        if let (Guard::Absent | Guard::Present, Some(was_present)) = (guard, existed) {
            agree(&mut applied, &(was_present == (*guard == Guard::Present))).then_some(())?;
            existed = None;
        }
        let (returns, reply) = match (value, existed) {
            _ if *guard == Guard::Always && applied == Some(false) => {
                return Some((Returns::Plain, Outcome::Failed));
            }
            (Some((Returns::Previous, previous)), _) if !matches!(guard, Guard::Tag { .. }) => {
                (Returns::Previous, Reply::Value(previous))
            }
            // The value that prevented an update is the previous one.
            (Some((Returns::Current, current)), None)
                if applied == Some(false) && *guard == Guard::Absent =>
            {
                (Returns::Previous, Reply::Value(Some(current).filter(|value| *value != Value::Null)?))
            }
            (Some((Returns::Current, _)), None) if applied == Some(true) && *guard != Guard::Always => {
                return None;
            }
            (Some((returns, value)), None) if applied != Some(false) && returns != Returns::Previous => {
                (returns, Reply::Value(value))
            }
            (None, Some(existed)) if *guard == Guard::Always => (Returns::Existed, Reply::Answer(existed)),
            (None, None) if *guard == Guard::Always => return Some((Returns::Plain, outcome.clone())),
            (None, None) => (Returns::Plain, applied.map_or(Reply::Done, Reply::Answer)),
            _ => return None,
        };
        Some((returns, Outcome::Ok(reply)))
    }
}
