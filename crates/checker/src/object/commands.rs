//! The sequential specification of [`Command`]s.
//!
//! - An empty string as a previous value also matches an absent key.
//! - An increment of an absent key starts from 0.
//! - The size of a string is its length in UTF-8 bytes.
//! - An update replaces a key's entity tag. Until a response reveals the new tag, `If-Match` may succeed for any tag
//!   that identifies the current value, and may fail for any tag.

use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, Reply, Value};

use super::{Object, ObjectState, matches_done, step_register};
use crate::Specification;

/// Separates a value from its entity tag in a state. No literal of a history has this form.
const TAG_MARKER: &str = "with ETag";

/// Splits the state of a key into its value and, if known, its entity tag.
pub(super) fn split_tag(state: &Value) -> (&Value, Option<&Value>) {
    if let Value::List(parts) = state
        && let [value, Value::Literal(marker), tag] = &**parts
        && &**marker == TAG_MARKER
    {
        return (value, Some(tag));
    }
    (state, None)
}

fn with_tag(value: Value, tag: &Value) -> Value {
    Value::from_iter([value, Value::Literal(TAG_MARKER.into()), tag.clone()])
}

pub(super) fn step(
    object: &Object,
    state: &ObjectState,
    command: &Command,
    reply: Option<&Reply>,
) -> Option<ObjectState> {
    match (state, &command.entry) {
        (ObjectState::Holds(value), None) => step_key(value, command, reply).map(ObjectState::Holds),
        (ObjectState::Registers(values), Some(key)) => {
            let value = step_key(values.get(key).unwrap_or(&object.initial), command, reply)?;
            let mut after = values.clone();
            if value == object.initial {
                after.remove(key)
            } else {
                after.insert(key.clone(), value)
            };
            Some(ObjectState::Registers(after))
        }
        _ if command.returns == Returns::Plain && !command.is_batch => {
            object.step(state, &command.base, reply)
        }
        _ => {
            let mut updates = command.steps().into_iter().filter(|step| *step != Operation::Read);
            let after = updates.try_fold(state.clone(), |state, step| object.step(&state, &step, None))?;
            let Some(Reply::Value(result)) = reply else { return matches_done(reply).then_some(after) };
            let is_valid = match command.returns {
                Returns::Size => *result == size(&after)?.into(),
                Returns::FirstIndex => *result == size(state)?.into(),
                Returns::LastIndex => *result == (size(&after)? - 1).into(),
                Returns::Previous => object.step(state, &Operation::Read, reply).is_some(),
                Returns::Current => object.step(&after, &Operation::Read, reply).is_some(),
                Returns::Plain | Returns::Existed | Returns::Tag => false,
            };
            is_valid.then_some(after)
        }
    }
}

fn size(state: &ObjectState) -> Option<i64> {
    let size = match state {
        ObjectState::Sequence(elements) => elements.len(),
        ObjectState::Bag(elements) => elements.values().sum(),
        ObjectState::Registers(values) => {
            values.values().filter(|value| *split_tag(value).0 != Value::Null).count()
        }
        _ => return None,
    };
    size.try_into().ok()
}

fn step_key(state: &Value, command: &Command, reply: Option<&Reply>) -> Option<Value> {
    let (value, known_tag) = split_tag(state);
    let is_present = *value != Value::Null;
    let applies = match &command.guard {
        Guard::Always => true,
        Guard::Absent => !is_present,
        Guard::Present => is_present,
        Guard::Equals(expected) => value == expected,
        Guard::Tag { tag, value: expected } => {
            is_present
                && (*expected == Value::Null || value == expected)
                && known_tag.map_or(reply != Some(&Reply::Answer(false)), |known| known == tag)
        }
    };
    let after = match (&command.base, value) {
        _ if !applies => state.clone(),
        (Operation::Read, _) => state.clone(),
        (Operation::Increment(amount), Value::Null) => Value::Integer(*amount),
        (Operation::Increment(amount), Value::Integer(count)) => count.checked_add(*amount)?.into(),
        (update, _) => step_register(value, update, None)?,
    };
    let is_valid = match (reply, command.returns) {
        (None, _) => true,
        (Some(Reply::Done), _) => applies,
        (Some(Reply::Answer(existed)), Returns::Existed) => *existed == is_present,
        (Some(Reply::Answer(answer)), _) => *answer == applies,
        (Some(Reply::Value(result)), Returns::Previous) => {
            result == value || !is_present && *result == "".into()
        }
        (Some(Reply::Value(result)), Returns::Plain | Returns::Current) => result == split_tag(&after).0,
        (Some(Reply::Value(Value::Integer(length))), Returns::Size) => {
            applies && matches!(&after, Value::Text(text) if usize::try_from(*length) == Ok(text.len()))
        }
        (Some(Reply::Value(result)), Returns::Tag) if command.base == Operation::Read => {
            let Value::List(pair) = result else { return None };
            let [seen, tag] = &**pair else { return None };
            return (seen == value && known_tag.is_none_or(|known| known == tag))
                .then(|| with_tag(seen.clone(), tag));
        }
        (Some(Reply::Value(tag)), Returns::Tag) => return applies.then(|| with_tag(after, tag)),
        (Some(Reply::Value(_)), _) => false,
    };
    is_valid.then_some(after)
}

/// Applies a plain operation to a key that has an entity tag.
pub(super) fn step_tagged(state: &Value, operation: &Operation, reply: Option<&Reply>) -> Option<Value> {
    step_key(state, &Command::new(operation.clone()), reply)
}

pub(super) fn is_observer(command: &Command, reply: Option<&Reply>) -> bool {
    match (&command.base, command.returns, reply) {
        // Such a read may reveal the tag.
        (Operation::Read, Returns::Tag, Some(_)) => false,
        (Operation::Read, ..) => true,
        (base, returns, Some(Reply::Answer(false))) => {
            returns != Returns::Existed || *base == Operation::Delete
        }
        _ => false,
    }
}
