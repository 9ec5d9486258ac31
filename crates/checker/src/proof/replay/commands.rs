//! Replays [`Command`]s, independently of their specification in `object`.

use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, Reply, Value};

use super::ReplayState;

/// A key's value and, if a response has revealed it, its entity tag.
type Slot = (Value, Option<Value>);

impl ReplayState {
    pub(super) fn apply_command(&mut self, command: &Command, reply: Option<&Reply>) -> bool {
        if let (Self::Registers { written, others }, Some(_)) = (&*self, &command.entry) {
            let slots = anachron_sorted::insert_all(
                written.iter().map(|(key, value)| (key.clone(), (value.clone(), None))),
            );
            *self = Self::Map { slots, others: others.clone() };
        }
        let mut slot = match (&mut *self, &command.entry) {
            (Self::Map { slots, others }, Some(key)) => {
                return apply_to_slot(
                    slots.entry(key.clone()).or_insert((others.clone(), None)),
                    command,
                    reply,
                );
            }
            (Self::Value(value), None) => (value.clone(), None),
            (Self::Text(text), None) => (text.as_str().into(), None),
            (Self::Tagged { value, tag }, None) => (value.clone(), Some(tag.clone())),
            _ => return self.apply_to_collection(command, reply),
        };
        let is_legal = apply_to_slot(&mut slot, command, reply);
        *self = match slot {
            (value, Some(tag)) => Self::Tagged { value, tag },
            (value, None) => Self::from_value(&value),
        };
        is_legal
    }

    fn apply_to_collection(&mut self, command: &Command, reply: Option<&Reply>) -> bool {
        let has_size = |state: &Self, offset: i64| match reply {
            Some(Reply::Value(Value::Integer(number))) => {
                usize::try_from(number.saturating_add(offset)).is_ok_and(|size| state.size() == Some(size))
            }
            other => other.is_none(),
        };
        let holds_before = match command.returns {
            Returns::FirstIndex => has_size(self, 0),
            Returns::Previous => self.apply(&Operation::Read, reply),
            _ => true,
        };
        let is_read = command.base == Operation::Read;
        holds_before
            && (is_read || command.steps().iter().all(|step| self.apply(step, None)))
            && match command.returns {
                Returns::Size => has_size(self, 0),
                Returns::LastIndex => has_size(self, 1),
                Returns::Plain if !is_read => matches!(reply, None | Some(Reply::Done)),
                Returns::Plain | Returns::Current => self.apply(&Operation::Read, reply),
                Returns::FirstIndex | Returns::Previous => true,
                Returns::Existed | Returns::Tag => false,
            }
    }

    fn size(&self) -> Option<usize> {
        Some(match self {
            Self::Queue(elements) | Self::Deque(elements) => elements.len(),
            Self::Stack(elements) | Self::List(elements) | Self::Sorted { elements, .. } => elements.len(),
            Self::Registers { written, others } => {
                written.values().filter(|value| **value != Value::Null && *value != others).count()
            }
            Self::Map { slots, others } => {
                slots.values().filter(|(value, _)| *value != Value::Null && value != others).count()
            }
            _ => return None,
        })
    }
}

fn apply_to_slot((value, tag): &mut Slot, command: &Command, reply: Option<&Reply>) -> bool {
    let before = value.clone();
    let was_absent = before == Value::Null;
    let is_rejected = match (&command.guard, &*tag) {
        (Guard::Always, _) => false,
        (Guard::Absent, _) => !was_absent,
        (Guard::Equals(expected), _) => *expected != before,
        _ if was_absent => true,
        (Guard::Present, _) => false,
        (Guard::Tag { value: expected, .. }, _) if ![&Value::Null, &before].contains(&expected) => true,
        (Guard::Tag { tag: required, .. }, Some(current)) => required != current,
        (Guard::Tag { .. }, None) => matches!(reply, Some(Reply::Answer(false))),
    };
    if !is_rejected && command.base != Operation::Read {
        *tag = None;
        *value = match (&command.base, &before) {
            (Operation::Write(new), _) | (Operation::Append(new @ Value::Text(_)), Value::Null) => {
                new.clone()
            }
            (Operation::Delete, _) => Value::Null,
            (Operation::Append(Value::Text(suffix)), Value::Text(text)) => {
                format!("{text}{suffix}").as_str().into()
            }
            (Operation::Increment(amount), Value::Null) => (*amount).into(),
            (Operation::Increment(amount), Value::Integer(count))
                if let Some(sum) = count.checked_add(*amount) =>
            {
                sum.into()
            }
            _ => return false,
        };
    }
    let result = match reply {
        None => return true,
        Some(Reply::Done) => return !is_rejected,
        Some(Reply::Answer(answer)) => {
            return *answer != if command.returns == Returns::Existed { was_absent } else { is_rejected };
        }
        Some(Reply::Value(result)) => result,
    };
    match (command.returns, result, &*value) {
        (Returns::Previous, Value::Text(text), _) if was_absent => text.is_empty(),
        (Returns::Previous, ..) => *result == before,
        (Returns::Plain | Returns::Current, ..) => result == value,
        (Returns::Size, Value::Integer(length), Value::Text(text)) => {
            !is_rejected && i64::try_from(text.len()) == Ok(*length)
        }
        (Returns::Tag, ..) if command.base != Operation::Read => {
            *tag = Some(result.clone());
            !is_rejected
        }
        (Returns::Tag, Value::List(pair), _) if pair.len() == 2 => {
            pair[0] == before && *tag.get_or_insert_with(|| pair[1].clone()) == pair[1]
        }
        _ => false,
    }
}
