//! The machine for a key whose appends return the new length.
//!
//! ```text
//! reads return "ab" and "ac"      states  "", "a", "ab", "ac", and "any other string of n bytes" for each n
//! ```
//!
//! A string is *observed* if a read returns it or a compare-and-set expects it. Once a value is not a prefix of an observed
//! string, only its length can matter until the next write. A state is therefore a length, and the observed strings that
//! the value is a prefix of. For the same reason, pending appends of equally long suffixes that occur in no observed
//! string are one class, as are writes of equally long values that no observed string starts with. This leaves a few pending
//! classes where the history has hundreds.

use std::rc::Rc;
use std::sync::Arc;

use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::compiled::timed_operations;
use super::{ILLEGAL, Machine};
use crate::memory::{Memory, bytes};
use crate::search::instance::TimedOperation;
use crate::table::Interner;
use crate::{Model, Subhistory};

/// A string's length, and the range of the sorted observed strings that start with it. An empty range is `0..0`.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Text {
    length: usize,
    start: usize,
    end: usize,
}

#[derive(Clone, PartialEq, Eq, Hash)]
enum State {
    Text(Text),
    Other(Value),
}

/// The effect of an operation, given its reply. Values are state IDs.
#[derive(Clone, PartialEq, Eq, Hash)]
enum Class {
    Read(u32),
    FailedSwap(u32),
    Swap(u32, u32),
    Write(u32),
    /// An append of `size` bytes. `suffix` is `None` if it occurs in no observed string.
    Append {
        suffix: Option<Arc<str>>,
        size: usize,
        result: Option<usize>,
    },
}

/// The machine for a key with plain operations and appends that return the length.
pub(crate) struct LengthMachine {
    /// The observed strings, sorted.
    observed: Vec<Arc<str>>,
    states: Interner<State>,
    classes: Interner<Class>,
    has_cas: bool,
    memory: Rc<Memory>,
}

/// Returns the suffix of an unconditional append, whether or not it returns the length.
fn suffix_of(operation: &Operation) -> Option<Arc<str>> {
    match (operation, operation.as_command()) {
        (Operation::Append(Value::Text(suffix)), _)
        | (
            _,
            Some(Command {
                base: Operation::Append(Value::Text(suffix)),
                guard: Guard::Always,
                returns: Returns::Size,
                ..
            }),
        ) => Some(Arc::clone(suffix)),
        _ => None,
    }
}

impl LengthMachine {
    /// Returns the machine and the operations of a key, or `None` if it has any other command.
    pub(crate) fn compile(subhistory: &Subhistory<'_>) -> Option<(Self, Vec<TimedOperation>)> {
        if subhistory.model != Model::KeyValue {
            return None;
        }
        let mut observed = Vec::new();
        for record in subhistory.ids.iter().map(|&id| subhistory.history.record(id)) {
            match (&record.operation, &record.outcome) {
                (Operation::Read, Outcome::Ok(Reply::Value(Value::Text(text))))
                | (Operation::CompareAndSet { expected: Value::Text(text), .. }, _) => {
                    observed.push(Arc::clone(text));
                }
                (operation, _) if !operation.is_command() => {}
                (
                    operation,
                    Outcome::Unknown | Outcome::Ok(Reply::Done | Reply::Value(Value::Integer(_))),
                ) => {
                    suffix_of(operation)?;
                }
                _ => return None,
            }
        }
        anachron_sorted::by(&mut observed, Ord::cmp);
        observed.dedup();
        // A string that is a prefix of the next one has no substring of its own.
        let is_longest = |&(index, text): &(usize, &Arc<str>)| {
            observed.get(index + 1).is_none_or(|next| !next.starts_with(&**text))
        };
        let all_text: String =
            observed.iter().enumerate().filter(is_longest).map(|(_, text)| &**text).collect();
        let mut machine = Self {
            observed,
            states: Interner::default(),
            classes: Interner::default(),
            has_cas: false,
            memory: Memory::new(usize::MAX),
        };
        machine.intern(&subhistory.initial);
        let operations = timed_operations(subhistory, |operation, reply| {
            let class = machine.classify(operation, reply, &all_text)?;
            machine.has_cas |= matches!(class, Class::Swap(..) | Class::FailedSwap(_));
            Some(machine.classes.intern(class))
        });
        Some((machine, operations))
    }

    fn classify(&mut self, operation: &Operation, reply: Option<&Reply>, all_text: &str) -> Option<Class> {
        Some(match (operation, reply) {
            (Operation::Read, Some(Reply::Value(value))) => Class::Read(self.intern(value)),
            (Operation::Read, _) => return None,
            (Operation::Write(value), _) => Class::Write(self.intern(value)),
            (Operation::Delete, _) => Class::Write(self.intern(&Value::Null)),
            (Operation::CompareAndSet { expected, .. }, Some(Reply::Answer(false))) => {
                Class::FailedSwap(self.intern(expected))
            }
            (Operation::CompareAndSet { expected, new }, _) => {
                Class::Swap(self.intern(expected), self.intern(new))
            }
            _ => {
                let suffix = suffix_of(operation).expect("a key's other operations are appends");
                let result = match reply {
                    // No string has a negative length, or this one.
                    Some(&Reply::Value(Value::Integer(length))) => {
                        Some(usize::try_from(length).unwrap_or(usize::MAX))
                    }
                    _ => None,
                };
                let may_be_observed = reply.is_some() || all_text.contains(&*suffix);
                Class::Append { size: suffix.len(), suffix: may_be_observed.then_some(suffix), result }
            }
        })
    }

    fn intern(&mut self, value: &Value) -> u32 {
        let state = match value {
            Value::Text(text) => State::Text(self.extend(self.empty(), text)),
            other => State::Other(other.clone()),
        };
        self.states.intern(state)
    }

    fn empty(&self) -> Text {
        Text { length: 0, start: 0, end: self.observed.len() }
    }

    /// Returns the string that an append extends, or `None` if the state cannot be appended to.
    fn text(&self, state: u32) -> Option<Text> {
        match self.states.get(state) {
            State::Text(text) => Some(*text),
            State::Other(value) => (*value == Value::Null).then(|| self.empty()),
        }
    }

    fn extend(&self, text: Text, suffix: &str) -> Text {
        let (candidates, suffix) = (&self.observed[text.start..text.end], suffix.as_bytes());
        let skipped = candidates.partition_point(|other| other.as_bytes()[text.length..] < *suffix);
        let count = candidates[skipped..]
            .partition_point(|other| other.as_bytes()[text.length..].starts_with(suffix));
        let start = if count == 0 { 0 } else { text.start + skipped };
        Text { length: text.length + suffix.len(), start, end: start + count }
    }
}

impl Machine for LengthMachine {
    fn initial(&self) -> u32 {
        0
    }

    fn step(&mut self, state: u32, class: u32) -> u32 {
        let after = match *self.classes.get(class) {
            Class::Read(value) if value == state => return state,
            Class::FailedSwap(value) if value != state => return state,
            Class::Swap(expected, new) if expected == state => return new,
            Class::Read(_) | Class::FailedSwap(_) | Class::Swap(..) => return ILLEGAL,
            Class::Write(value) => return value,
            Class::Append { ref suffix, size, result } => match (self.text(state), suffix) {
                (Some(text), _) if result.is_some_and(|length| length != text.length + size) => {
                    return ILLEGAL;
                }
                (Some(text), Some(suffix)) => self.extend(text, suffix),
                (Some(text), None) => Text { length: text.length + size, start: 0, end: 0 },
                (None, _) => return ILLEGAL,
            },
        };
        if self.states.reserve_one(&self.memory) { self.states.intern(State::Text(after)) } else { ILLEGAL }
    }

    fn is_observer(&self, class: u32) -> bool {
        matches!(self.classes.get(class), Class::Read(_) | Class::FailedSwap(_))
    }

    fn required_state(&self, class: u32) -> Option<u32> {
        match *self.classes.get(class) {
            Class::Read(value) | Class::Swap(value, _) => Some(value),
            _ => None,
        }
    }

    fn resulting_state(&self, class: u32) -> Option<u32> {
        match *self.classes.get(class) {
            Class::Write(value) | Class::Swap(_, value) => Some(value),
            _ => None,
        }
    }

    fn is_unreachable(&mut self, state: u32, class: u32) -> bool {
        match *self.classes.get(class) {
            Class::Read(value) if value == state => false,
            Class::Read(value) => match (self.text(state), self.states.get(value)) {
                // An observed string is the first of those that start with it.
                (Some(text), State::Text(read)) => !(text.start..text.end).contains(&read.start),
                _ => true,
            },
            Class::Append { size, result: Some(length), .. } => {
                self.text(state).is_none_or(|text| text.length + size > length)
            }
            _ => false,
        }
    }

    fn is_lookahead_read(&self, class: u32) -> bool {
        !self.has_cas
            && matches!(self.classes.get(class), Class::Read(_) | Class::Append { result: Some(_), .. })
    }

    fn is_blind_write(&self, class: u32) -> bool {
        matches!(self.classes.get(class), Class::Write(_))
    }

    fn is_opaque(&self) -> bool {
        true
    }

    fn bytes(&self) -> usize {
        bytes(&self.observed) + self.states.bytes() + self.classes.bytes()
    }

    fn set_memory(&mut self, memory: &Rc<Memory>) {
        self.memory = Rc::clone(memory);
    }
}
