//! Operations with a condition or an additional result, such as put-if-absent, get-and-set and size.
//!
//! # Add an operation
//!
//! A new operation is an `Operation::Command`: a plain operation with a `Guard` and a kind of result (`Returns`). A new variant
//! of either also needs a tag in `crates/vocabulary/src/bytes.rs`.
//!
//! | File | Change |
//! |-|-|
//! | `crates/formats/src/updates/meaning.rs`, `crates/formats/src/updates/build.rs` | How it is read |
//! | `crates/formats/src/json_write.rs` | How it is written |
//! | `crates/checker/src/object/commands.rs` | Its sequential specification |
//! | `crates/checker/src/proof/commands.rs`, `crates/checker/src/proof/replay/commands.rs` | A second specification for the verifier, written independently of the first |
//! | `crates/checker/src/explain/commands.rs` | Its description in explanations |

use std::sync::Arc;

use crate::{Operation, Value};

/// A plain operation, the condition under which it applies, and the meaning of its result.
///
/// A boolean reply says whether the condition held, except with [`Returns::Existed`]. A bare acknowledgement
/// means that it held.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Command {
    /// A read, write, delete, append, increment or insertion.
    pub base: Operation,
    /// Whether the argument of `base` is a list of elements, which are added atomically.
    pub is_batch: bool,
    /// The condition under which `base` applies.
    pub guard: Guard,
    /// The meaning of the result.
    pub returns: Returns,
    /// The key that the command accesses, if the object is an entire map. It is never empty.
    pub entry: Option<Arc<str>>,
}

/// The condition under which a command applies.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Guard {
    /// No condition.
    Always,
    /// The key has no value.
    Absent,
    /// The key has a value.
    Present,
    /// The key has this value.
    Equals(Value),
    /// The key has an entity tag.
    Tag {
        /// The tag.
        tag: Value,
        /// The value that the tag identifies, or null if that is unknown.
        value: Value,
    },
}

/// The meaning of a command's result.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Returns {
    /// The result of the plain operation.
    Plain,
    /// The value before the command.
    Previous,
    /// The value after the command.
    Current,
    /// Whether the key had a value before the command.
    Existed,
    /// The number of elements, keys or bytes after the command.
    Size,
    /// The number of elements before the command.
    FirstIndex,
    /// The index of the last element after the command.
    LastIndex,
    /// The entity tag of the written value or, for a read, `[value, tag]`.
    Tag,
}

impl From<Command> for Operation {
    fn from(command: Command) -> Self {
        Self::Command(Arc::new(command))
    }
}

impl Command {
    /// Creates a command that behaves like `operation`.
    pub fn new(operation: Operation) -> Self {
        let (base, guard) = match operation {
            Operation::Command(command) => return Arc::unwrap_or_clone(command),
            Operation::CompareAndSet { expected, new } => (Operation::Write(new), Guard::Equals(expected)),
            other => (other, Guard::Always),
        };
        Self { base, is_batch: false, guard, returns: Returns::Plain, entry: None }
    }

    /// Returns the argument of the plain operation, or null if it has none.
    pub fn argument(&self) -> Value {
        self.base.arguments().pop().unwrap_or_default()
    }

    /// Returns the plain operations that the command executes if its condition holds.
    pub fn steps(&self) -> Vec<Operation> {
        let (true, Value::List(elements)) = (self.is_batch, self.argument()) else {
            return vec![self.base.clone()];
        };
        let step = |element| match self.base {
            Operation::Enqueue(_) => Operation::Enqueue(element),
            Operation::Push(_) => Operation::Push(element),
            Operation::Insert(_) => Operation::Insert(element),
            Operation::PushAt(end, _) => Operation::PushAt(end, element),
            _ => Operation::Append(element),
        };
        elements.iter().cloned().map(step).collect()
    }

    /// Returns the command's name in history files.
    pub fn name(&self) -> &'static str {
        match (&self.base, &self.guard, self.returns) {
            (Operation::Read, _, Returns::Size) => "size",
            (Operation::Read, _, Returns::Existed) => "exists",
            (Operation::Write(_), Guard::Absent, _) => "put-if-absent",
            (base, ..) => base.name(),
        }
    }

    /// Returns the argument, followed by descriptions of the key and the condition, for display.
    pub(crate) fn arguments(&self) -> Vec<Value> {
        let guard = match &self.guard {
            Guard::Always => None,
            Guard::Absent if matches!(self.base, Operation::Write(_)) => None,
            Guard::Absent => Some("if absent".to_owned()),
            Guard::Present => Some("if present".to_owned()),
            Guard::Equals(value) => Some(format!("if {value}")),
            Guard::Tag { tag, .. } => Some(format!("if-match {tag}")),
        };
        let words = self.entry.iter().map(|key| format!("on {key}")).chain(guard);
        self.base.arguments().into_iter().chain(words.map(|text| Value::Literal(text.into()))).collect()
    }
}
