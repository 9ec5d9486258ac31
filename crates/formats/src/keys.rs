//! Detects Jepsen's independent keys, where each value is a `[key value]` tuple that addresses one of many
//! objects.
//!
//! ```text
//! 0  :invoke  :write  [7 3]      write 3 to key 7
//! 1  :invoke  :read   [7 nil]    read key 7
//! ```
//!
//! Tuples are not marked, and a register may also store vectors. The two cases are distinguished by
//! invocations: a keyed read must name its key, so its value is `[7 nil]` rather than `nil`. A history has
//! keys if some invocation is valid only with a key, and none is valid only without one.
//!
//! | Invocation | Evidence |
//! |---|---|
//! | `:read [7 nil]`, and likewise any operation without an argument; `:cas [7 1 2]`; `:increment [7 1]`; `:txn [7 [[:r 1 nil]]]` | keys |
//! | `:cas [7 [1 2]]` | keys, unless another invocation has no key (it could also mean a change from `7` to `[1 2]`) |
//! | `:read [7]` | the same (it could also be the result) |
//! | `:write [7 3]` | ambiguous |
//! | `:read nil`, `:write 3`, `:cas [1 2]`, an event with a `:key` | no keys |
//!
//! If every invocation is ambiguous, the choice matters only if some result depends on the object's state.
//! In that case, the user must pass `--keys`. The same holds if a read has any other argument, which may be a key, and
//! every write has a list or a map, which may include one.

use std::fmt;
use std::str::FromStr;

use anachron_history::Names;
use anachron_syntax::error::{ParseResult, RawError};
use anachron_vocabulary::Value;

use super::arguments::{EventOffsets, is_keyword_transaction};
use super::details::is_zero_value;
use super::offsets::is_log_transaction;
use super::pairing::{ClientEvent, EventType, Payload};
use super::steps::is_transaction;
use super::verb::{ArgumentShape, ResultShape, Verb};

/// Whether event values are `[key value]` tuples.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Keys {
    /// Infer it from the invocations.
    #[default]
    Auto,
    /// Values are tuples.
    Tuples,
    /// Vectors are ordinary values.
    None,
}

impl Keys {
    /// All choices.
    pub const ALL: [Self; 3] = [Self::Auto, Self::Tuples, Self::None];

    /// The choice's name on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Auto => "auto",
            Self::Tuples => "tuples",
            Self::None => "none",
        }
    }
}

impl fmt::Display for Keys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The error for an unrecognized name of a [`Keys`] choice.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected `auto`, `tuples` or `none`")]
pub struct UnknownKeys;

impl FromStr for Keys {
    type Err = UnknownKeys;

    fn from_str(name: &str) -> Result<Self, UnknownKeys> {
        Self::ALL.into_iter().find(|keys| keys.name() == name).ok_or(UnknownKeys)
    }
}

/// What an invocation reveals about whether values are tuples.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Evidence {
    /// The invocation is valid with or without a key.
    Ambiguous,
    /// The invocation probably has a key.
    Likely,
    /// The invocation has a key.
    Keys,
    /// The invocation has no key.
    NoKeys,
}

/// The first invocation of a test run with each kind of [`Evidence`].
#[derive(Default)]
pub(super) struct KeyEvidence {
    keyed: Option<EventOffsets>,
    unkeyed: Option<EventOffsets>,
    likely: Option<EventOffsets>,
    ambiguous: Option<EventOffsets>,
    /// The first read without a key that has an argument.
    read_argument: Option<EventOffsets>,
    /// Whether every write has had a list or a map as its value, or `None` before the first write.
    are_writes_compound: Option<bool>,
}

impl KeyEvidence {
    pub(super) fn of(events: &[ClientEvent]) -> Self {
        let mut evidence = Self::default();
        for event in events {
            evidence.add(event);
        }
        evidence
    }

    #[inline]
    pub(super) fn add(&mut self, event: &ClientEvent) {
        if event.kind != EventType::Invoke {
            return;
        }
        // Such a pair is never evidence against keys.
        if self.keyed.is_some()
            && event.key.is_none()
            && event.tuple_key.is_some()
            && matches!(event.verb, Verb::Read | Verb::Write)
        {
            return;
        }
        self.add_invocation(event);
    }

    fn add_invocation(&mut self, event: &ClientEvent) {
        let evidence = evidence(event);
        match (event.verb, &event.payload) {
            (Verb::Write, payload) => {
                let is_compound = match payload {
                    _ if event.tuple_key.is_some() => true,
                    Payload::Value(Some(Value::List(_))) => true,
                    Payload::Value(Some(Value::Literal(text))) => text.starts_with('{'),
                    _ => false,
                };
                *self.are_writes_compound.get_or_insert(true) &= is_compound;
            }
            (Verb::Read, Payload::Value(Some(value)))
                if evidence == Evidence::NoKeys && event.key.is_none() && is_argument(value) =>
            {
                self.read_argument.get_or_insert(event.offsets);
            }
            _ => {}
        }
        let first = match evidence {
            Evidence::Keys => &mut self.keyed,
            Evidence::NoKeys => &mut self.unkeyed,
            Evidence::Likely => &mut self.likely,
            Evidence::Ambiguous if is_key_agnostic(event.verb) => return,
            Evidence::Ambiguous => &mut self.ambiguous,
        };
        first.get_or_insert(event.offsets);
    }

    /// Returns whether the values so far are `[key value]` tuples.
    ///
    /// # Errors
    /// If only some invocations have a key, or if all are ambiguous and the choice can affect the verdict.
    pub(super) fn shows_tuples(&self, choice: Keys) -> ParseResult<bool> {
        if choice != Keys::Auto {
            return Ok(choice == Keys::Tuples);
        }
        if let (Some(read), Some(true)) = (self.read_argument, self.are_writes_compound) {
            return Err(RawError::expected(read.value, "no argument for `read`, or a `[key value]` tuple").note(
                "if it is the key, pass `--keys tuples`, or for a map `--names key=value.FIELD,value=value.FIELD`; \
                 pass `--keys none` to ignore it",
            ));
        }
        match (self.keyed, self.unkeyed, self.likely, self.ambiguous) {
            (Some(keyed), Some(unkeyed), _, _) => {
                Err(RawError::expected(keyed.value, "a value without a key, as in other operations")
                    .found("a `[key value]` tuple")
                    .note_line(
                        "pass `--keys tuples` or `--keys none`; an operation without a key is",
                        unkeyed.event,
                    ))
            }
            (Some(_), _, _, _) | (None, None, Some(_), _) => Ok(true),
            (None, None, None, Some(offsets)) => Err(RawError::expected(
                offsets.value,
                "an operation that shows whether values are `[key value]` tuples",
            )
            .found("an ambiguous value")
            .note("pass `--keys tuples` if they are, or `--keys none` if the pairs are ordinary values")),
            _ => Ok(false),
        }
    }

    /// Returns whether further events can only confirm the answer or cause an error.
    pub(super) fn is_decisive(&self, choice: Keys) -> bool {
        choice != Keys::Auto || self.keyed.is_some() || self.unkeyed.is_some()
    }
}

/// Moves the key out of an event's value if that is a tuple.
#[inline(always)]
#[allow(clippy::inline_always)] // runs for each event, and the call costs as much as the work
pub(super) fn separate_key(event: &mut ClientEvent, is_tuple: bool, names: &mut Names) -> ParseResult<()> {
    match (event.tuple_key.take(), is_tuple) {
        (Some(key), true) => event.key = Some(anachron_vocabulary::Key(names.intern_integer(key))),
        (Some(first), false) => {
            event.payload = Payload::Value(Some(pair(first, event).into_iter().collect()));
        }
        (None, true) => extract_key(event, names)?,
        (None, false) => {}
    }
    Ok(())
}

/// Returns the parts of the value of an event whose [`tuple_key`](ClientEvent::tuple_key) is `first`.
fn pair(first: i64, event: &ClientEvent) -> [Value; 2] {
    [Value::Integer(first), event.value().cloned().unwrap_or_default()]
}

/// Returns whether reading this verb's argument `[1 2]` as one value gives the same verdict as reading it as
/// the value 2 of key 1, provided that no other operation observes the object. This holds for set operations,
/// for example, because the elements of a set are independent of each other.
fn is_key_agnostic(verb: Verb) -> bool {
    verb.result_shape() == ResultShape::Ack && !verb.is_command()
        || matches!(verb, Verb::Add | Verb::Remove | Verb::Contains)
        || matches!(verb, Verb::Release | Verb::ReleaseAs | Verb::AcquirePermits | Verb::ReleasePermits)
}

/// Returns whether the value of a read's invocation is more than a placeholder for its result.
pub(super) fn is_argument(value: &Value) -> bool {
    match value {
        Value::List(parts) => !is_transaction(parts) && parts.iter().any(is_argument),
        _ => !is_zero_value(value),
    }
}

/// Returns whether the value of an operation can be its key alone, as in `:read [7]`.
fn is_lone_key(verb: Verb, key: &Value) -> bool {
    matches!(verb, Verb::Read | Verb::Delete) && !matches!(key, Value::Null | Value::List(_))
}

fn evidence(event: &ClientEvent) -> Evidence {
    let parts: &[Value] = match &event.payload {
        _ if event.key.is_some() => return Evidence::NoKeys,
        _ if let Some(first) = event.tuple_key => &pair(first, event),
        Payload::Value(Some(Value::List(parts))) => parts,
        _ => return Evidence::NoKeys,
    };
    let (key, value) = match parts {
        [Value::Null, ..] => return Evidence::NoKeys,
        [key] if is_lone_key(event.verb, key) => return Evidence::Likely,
        [key, value] => (key, value),
        [_, _, _] if event.verb.argument_shape() == ArgumentShape::Pair => return Evidence::Keys,
        _ => return Evidence::NoKeys,
    };
    let keys_if = |has_keys: bool| if has_keys { Evidence::Keys } else { Evidence::NoKeys };
    match event.verb.argument_shape() {
        _ if is_transaction(parts) || is_log_transaction(parts) => Evidence::NoKeys,
        _ if matches!(event.verb, Verb::Read | Verb::Write)
            && matches!(value, Value::List(steps) if is_keyword_transaction(steps)) =>
        {
            Evidence::Keys
        }
        ArgumentShape::Steps => keys_if(matches!(value, Value::List(steps) if is_transaction(steps))),
        ArgumentShape::Amount => keys_if(matches!(value, Value::Integer(_) | Value::Null)),
        ArgumentShape::Ignored | ArgumentShape::Token => match value {
            Value::Null => Evidence::Keys,
            // A versioned register: `[7 [nil nil]]`.
            Value::List(values) if !values.is_empty() && values.iter().all(|v| *v == Value::Null) => {
                Evidence::Keys
            }
            _ => Evidence::Ambiguous,
        },
        ArgumentShape::Pair => match (key, value) {
            (Value::List(_), Value::List(pair)) if pair.len() == 2 => Evidence::Ambiguous,
            (_, Value::List(pair)) if pair.len() == 2 => Evidence::Likely,
            _ => Evidence::NoKeys,
        },
        ArgumentShape::Value => Evidence::Ambiguous,
        ArgumentShape::Names | ArgumentShape::Assignments => Evidence::NoKeys,
    }
}

/// Moves the key from an event's value to its `key` field.
///
/// # Errors
/// If an invocation or a successful read has no key, or if a list is not a valid tuple.
fn extract_key(event: &mut ClientEvent, names: &mut Names) -> ParseResult<()> {
    let error = |event: &ClientEvent| {
        RawError::expected(event.offsets.value, "a `[key value]` tuple")
            .note("other operations have a key; pass `--keys none` to read all values literally")
    };
    let has_result = event.kind == EventType::Ok && event.verb.result_shape() == ResultShape::Value;
    let (key, value) = match event.value() {
        _ if !matches!(event.payload, Payload::Value(_)) => return Err(error(event)),
        Some(Value::List(parts)) => match &**parts {
            [key, value] if *key != Value::Null => (key_name(key), value.clone()),
            [key] if is_lone_key(event.verb, key) && !has_result => (key_name(key), Value::Null),
            [key, expected, new]
                if event.verb.argument_shape() == ArgumentShape::Pair && *key != Value::Null =>
            {
                (key_name(key), [expected.clone(), new.clone()].into_iter().collect())
            }
            _ => return Err(error(event)),
        },
        Some(key) if event.kind == EventType::Invoke && is_lone_key(event.verb, key) => {
            (key_name(key), Value::Null)
        }
        _ if event.kind == EventType::Invoke || has_result => return Err(error(event)),
        _ => return Ok(()),
    };
    event.key = Some(anachron_vocabulary::Key(names.intern(&key)));
    event.payload = Payload::Value(Some(value));
    Ok(())
}

/// Returns the object name for a key: the contents of a string, or the canonical text of any other value.
pub(super) fn key_name(key: &Value) -> String {
    match key {
        Value::Text(name) | Value::Literal(name) => name.to_string(),
        other => other.to_string(),
    }
}
