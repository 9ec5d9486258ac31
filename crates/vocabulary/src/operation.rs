//! Operations, and their values, replies and outcomes.

use std::fmt;
use std::sync::Arc;

use crate::RawOperation;
use crate::command::Command;
use crate::unicode::{extends_previous, quote};
use crate::{Interactive, Step};

/// A value that a client writes or reads. The checker compares values only for equality, except for the
/// elements of priority queues and for fencing tokens, which are ordered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Value {
    /// No value. This is a register's initial value unless the scenario specifies another.
    #[default]
    Null,
    /// An integer.
    Integer(i64),
    /// A string.
    Text(Arc<str>),
    /// Any other literal in a history file (`1.5`, `true`, `:keyword`, `#{1 2}`), stored and compared as
    /// canonical text. The string `"1.5"` and the number `1.5` are different values.
    Literal(Arc<str>),
    /// A sequence of values, as returned by reading a list, a set or several registers.
    List(Arc<[Value]>),
}

impl FromIterator<Value> for Value {
    fn from_iter<I: IntoIterator<Item = Value>>(values: I) -> Self {
        Self::List(values.into_iter().collect())
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Integer(number)
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.into())
    }
}

/// A string is quoted unless it is a single word that cannot be mistaken for a number or `null`.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Integer(number) => number.fmt(f),
            Self::Text(text) => {
                let is_bare_word = !text.is_empty()
                    && &**text != "null"
                    && text.chars().all(|c| c.is_alphanumeric() || "_-.".contains(c) || extends_previous(c))
                    && !text.starts_with(|c: char| {
                        c.is_ascii_digit() || c == '-' || c == '.' || extends_previous(c)
                    });
                if is_bare_word { f.write_str(text) } else { f.write_str(&quote(text)) }
            }
            Self::Literal(text) => f.write_str(text),
            Self::List(values) => {
                f.write_str("[")?;
                for (index, value) in values.iter().enumerate() {
                    let comma = if index == 0 { "" } else { ", " };
                    write!(f, "{comma}{value}")?;
                }
                f.write_str("]")
            }
        }
    }
}

/// A client's operation on one object. Key-value `get` and `put` are [`Read`](Self::Read) and
/// [`Write`](Self::Write).
///
/// The order of the variants affects fingerprints, so add new ones at the end.
///
/// The checker's `object.rs` has the sequential specification for each kind of object.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Operation {
    /// Returns the object's value.
    Read,
    /// Replaces the object's value.
    Write(Value),
    /// Replaces the value with `new` if the current value equals `expected`. Returns whether it was replaced.
    CompareAndSet {
        /// The required current value.
        expected: Value,
        /// The new value.
        new: Value,
    },
    /// Appends text to a string, or an element to a list.
    Append(Value),
    /// Acquires the lock. Returns once it is held, with a fencing token if the lock issues them.
    Acquire,
    /// Releases the lock.
    Release,
    /// Removes a key, so that later reads find no value.
    Delete,
    /// Reads several registers atomically. The reply lists their values in the same order.
    MultiRead(Arc<[Arc<str>]>),
    /// Writes several registers atomically.
    MultiWrite(Arc<[(Arc<str>, Value)]>),
    /// Releases the lock that was acquired with this fencing token.
    ReleaseToken(i64),
    /// Makes the given candidate the leader, unless another candidate already is. Returns whether the given
    /// candidate is the leader afterwards.
    Claim(Value),
    /// Makes the given candidate give up leadership. Returns whether that candidate was the leader.
    Resign(Value),
    /// Adds an element at the tail of a queue.
    Enqueue(Value),
    /// Removes and returns the head of a queue, or [`Value::Null`] if it is empty.
    Dequeue,
    /// Pushes an element onto a stack.
    Push(Value),
    /// Removes and returns the top of a stack, or [`Value::Null`] if it is empty.
    Pop,
    /// Adds an element to a set or multiset. The reply may say whether the element was new.
    Add(Value),
    /// Removes one occurrence of an element. The reply may say whether the element was present.
    Remove(Value),
    /// Returns whether an element is present.
    Contains(Value),
    /// Adds a number to a counter. The reply may contain the new value.
    Increment(i64),
    /// Inserts an element into a priority queue. Smaller values come first.
    Insert(Value),
    /// Removes and returns the smallest element of a priority queue, or [`Value::Null`] if it is empty.
    ExtractMin,
    /// Removes all elements of a queue and returns them, head first.
    Drain,
    /// Executes a sequence of reads, writes and appends on several registers atomically. The reply has one
    /// value per step: the value read, or [`Value::Null`] for a write or an append.
    Transaction(Arc<[Step]>),
    /// Acquires the lock with an argument, which the model interprets as the owner or, for a semaphore, the
    /// number of permits.
    AcquireAs(Value),
    /// Releases a lock that was acquired with [`AcquireAs`](Self::AcquireAs).
    ReleaseAs(Value),
    /// Acquires this many permits of a semaphore atomically.
    AcquirePermits(i64),
    /// Releases this many permits of a semaphore.
    ReleasePermits(i64),
    /// One phase of an interactive transaction. This never appears in a history, which records the executed
    /// steps as a [`Transaction`](Self::Transaction).
    Interactive(Interactive),
    /// Returns the next element without removing it, or [`Value::Null`] if there is none.
    Peek,
    /// Adds an element at one end of a deque.
    PushAt(End, Value),
    /// Removes and returns the element at one end of a deque, or [`Value::Null`] if it is empty.
    PopAt(End),
    /// Returns the element at one end of a deque without removing it, or [`Value::Null`] if it is empty.
    PeekAt(End),
    /// An operation with a condition or an additional result. Only recorded histories have these.
    Command(Arc<Command>),
    /// An operation of a custom specification. It is for display only, and no built-in model can check it.
    Custom {
        /// The text that reports show, such as `Withdraw(80)`.
        label: Arc<str>,
        /// Whether the operation is read-only.
        is_read: bool,
    },
    /// An operation of etcd, a watch or a model file, as it was recorded.
    Raw(Arc<RawOperation>),
}

/// An end of a deque.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum End {
    /// The front, where the first element is.
    Front,
    /// The back, where the last element is.
    Back,
}

impl Operation {
    /// Returns the operation's name in history and scenario files, such as `read`, `write`, `cas` or
    /// `enqueue`.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write(_) | Self::Custom { is_read: false, .. } => "write",
            Self::CompareAndSet { .. } => "cas",
            Self::Append(_) => "append",
            Self::Delete => "delete",
            Self::MultiRead(_) => "multi-read",
            Self::MultiWrite(_) => "multi-write",
            Self::Acquire => "acquire",
            Self::Release | Self::ReleaseToken(_) => "release",
            Self::Claim(_) => "claim",
            Self::Resign(_) => "resign",
            Self::Enqueue(_) => "enqueue",
            Self::Dequeue => "dequeue",
            Self::Push(_) => "push",
            Self::Pop => "pop",
            Self::Add(_) => "add",
            Self::Remove(_) => "remove",
            Self::Contains(_) | Self::Custom { is_read: true, .. } => "contains",
            Self::Increment(_) => "increment",
            Self::Insert(_) => "insert",
            Self::ExtractMin => "extract-min",
            Self::Drain => "drain",
            Self::Transaction(_) => "txn",
            Self::AcquireAs(_) => "acquire-as",
            Self::ReleaseAs(_) => "release-as",
            Self::AcquirePermits(_) => "acquire-permits",
            Self::ReleasePermits(_) => "release-permits",
            Self::Interactive(interactive) => interactive.name(),
            Self::Peek => "peek",
            Self::PushAt(End::Front, _) => "push-front",
            Self::PushAt(End::Back, _) => "push-back",
            Self::PopAt(End::Front) => "pop-front",
            Self::PopAt(End::Back) => "pop-back",
            Self::PeekAt(End::Front) => "peek-front",
            Self::PeekAt(End::Back) => "peek-back",
            Self::Command(command) => command.name(),
            Self::Raw(_) => "raw",
        }
    }

    /// Returns the arguments as values, for traces and timelines that treat all operations uniformly.
    pub fn arguments(&self) -> Vec<Value> {
        match self {
            Self::Read
            | Self::Delete
            | Self::Acquire
            | Self::Release
            | Self::Dequeue
            | Self::Pop
            | Self::ExtractMin
            | Self::Drain
            | Self::Peek
            | Self::PopAt(_)
            | Self::PeekAt(_) => Vec::new(),
            Self::Write(value)
            | Self::Append(value)
            | Self::Claim(value)
            | Self::Resign(value)
            | Self::Enqueue(value)
            | Self::Push(value)
            | Self::Add(value)
            | Self::Remove(value)
            | Self::Contains(value)
            | Self::Insert(value)
            | Self::AcquireAs(value)
            | Self::ReleaseAs(value)
            | Self::PushAt(_, value) => vec![value.clone()],
            Self::CompareAndSet { expected, new } => vec![expected.clone(), new.clone()],
            Self::Increment(number)
            | Self::ReleaseToken(number)
            | Self::AcquirePermits(number)
            | Self::ReleasePermits(number) => vec![Value::Integer(*number)],
            Self::Transaction(steps) => steps
                .iter()
                .map(|step| {
                    let (name, register) = (step.name().into(), Value::Text(Arc::clone(step.register())));
                    Value::from_iter([name, register, step.value().cloned().unwrap_or_default()])
                })
                .collect(),
            Self::MultiRead(names) => names.iter().map(|name| Value::Text(Arc::clone(name))).collect(),
            Self::MultiWrite(pairs) => pairs
                .iter()
                .map(|(name, value)| Value::from_iter([Value::Text(Arc::clone(name)), value.clone()]))
                .collect(),
            Self::Interactive(interactive) => interactive.arguments(),
            Self::Command(command) => command.arguments(),
            Self::Raw(raw) => vec![raw.arg.clone()],
            // No history file can express an empty literal, so JSON output cannot be mistaken for a built-in operation.
            Self::Custom { label, .. } => {
                vec![Value::from_iter([Value::Literal("".into()), Value::Literal(Arc::clone(label))])]
            }
        }
    }

    /// Formats the arguments, each preceded by a space.
    pub fn format_arguments(&self, format_value: impl Fn(&Value) -> String) -> String {
        self.arguments().iter().fold(String::new(), |mut text, argument| {
            text.push(' ');
            text.push_str(&format_value(argument));
            text
        })
    }

    /// Returns whether the operation is read-only, regardless of its result.
    #[inline]
    pub fn is_read(&self) -> bool {
        // Reads and writes alternate at random, so a branch between them would be mispredicted.
        if matches!(self, Self::Read | Self::Write(_) | Self::Append(_)) {
            return matches!(self, Self::Read);
        }
        self.is_other_read()
    }

    fn is_other_read(&self) -> bool {
        match self {
            Self::MultiRead(_) | Self::Contains(_) | Self::Peek | Self::PeekAt(_) => true,
            Self::Transaction(steps) => steps.iter().all(|step| matches!(step, Step::Read(_))),
            Self::Interactive(interactive) => interactive.is_read(),
            Self::Command(command) => command.base.is_read(),
            Self::Custom { is_read, .. } => *is_read,
            Self::Raw(raw) => raw.is_read,
            _ => false,
        }
    }

    /// Returns the command, if the operation is one.
    #[inline]
    pub fn as_command(&self) -> Option<&Command> {
        if let Self::Command(command) = self { Some(command) } else { None }
    }

    /// Returns the operation as it was recorded, if it is a raw one.
    pub fn as_raw(&self) -> Option<&RawOperation> {
        if let Self::Raw(raw) = self { Some(raw) } else { None }
    }

    /// Returns whether the operation is a command.
    #[inline]
    pub fn is_command(&self) -> bool {
        matches!(self, Self::Command(_))
    }
}

/// The result of an operation that took effect.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Reply {
    /// An acknowledgement with no value, as for a write, an append or an acquire.
    Done,
    /// A value, such as the result of a read or dequeue, a fencing token, or a counter after an increment.
    Value(Value),
    /// A boolean, such as whether a compare-and-set succeeded or an element was present. `false` does not
    /// mean that the operation failed: the operation ran, and the reply constrains the object's state.
    Answer(bool),
}

/// The outcome of an operation, as known to its client.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Outcome {
    /// The operation took effect between its call and its return, with this reply.
    Ok(Reply),
    /// The operation has had no effect and never will.
    Failed,
    /// The operation may take effect at any time after its call, or never. A timeout is always `Unknown`, not
    /// `Failed`.
    Unknown,
}
