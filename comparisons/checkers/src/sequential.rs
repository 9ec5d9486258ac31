//! Sequential specifications for the third-party checkers.
//!
//! They are written for speed, with small states and interned values. `tests/agreement.rs` checks that they are
//! equivalent to Anachron's models.
//!
//! An operation with an unknown outcome has no reply and is valid in every state: it takes effect if it can, and otherwise
//! leaves the state unchanged. It can therefore always be linearized last, which is equivalent to having no effect.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Debug;
use std::hash::Hash;

use anachron_vocabulary::{Operation, Outcome, Reply, Step, Value};

/// A sequential specification, in a form that can be adapted to each third-party checker.
pub trait SequentialModel: Debug + 'static {
    /// The object's state.
    type State: Clone + Eq + Hash + Debug + Send + Sync;
    /// An operation and its arguments.
    type Operation: Clone + Debug + Send + Sync;
    /// The result of an operation.
    type Reply: Clone + PartialEq + Debug + Send + Sync;

    /// Returns the state before the first operation.
    fn initial() -> Self::State;

    /// Returns the state after the operation, or `None` if the operation cannot return `reply` in this state.
    fn step(
        state: &Self::State,
        operation: &Self::Operation,
        reply: Option<&Self::Reply>,
    ) -> Option<Self::State>;

    /// Converts an Anachron operation, and its reply if known. Returns `None` if the specification does not support them.
    fn translate(
        values: &mut ValueInterner,
        operation: &Operation,
        outcome: &Outcome,
    ) -> Option<(Self::Operation, Option<Self::Reply>)>;
}

/// Maps values to integers, since only equality matters. The initial value maps to 0.
#[derive(Debug)]
pub struct ValueInterner(BTreeMap<Value, u32>);

impl ValueInterner {
    /// Creates an interner that maps `initial` to 0.
    pub fn new(initial: Value) -> Self {
        Self(BTreeMap::from([(initial, 0)]))
    }

    fn intern(&mut self, value: &Value) -> u32 {
        let next = u32::try_from(self.0.len()).expect("the number of values fits in `u32`");
        if let Some(&number) = self.0.get(value) {
            return number;
        }
        self.0.insert(value.clone(), next);
        next
    }
}

/// Transactions on the registers `x`, `y` and `z`.
#[derive(Debug)]
pub struct ThreeRegisters;

impl SequentialModel for ThreeRegisters {
    type State = [u32; 3];
    /// The values written.
    type Operation = [Option<u32>; 3];
    /// The values read.
    type Reply = [Option<u32>; 3];

    fn initial() -> [u32; 3] {
        [0; 3]
    }

    fn step(state: &[u32; 3], writes: &Self::Operation, reads: Option<&Self::Reply>) -> Option<[u32; 3]> {
        let is_legal =
            reads.is_none_or(|reads| (0..3).all(|key| reads[key].is_none_or(|read| read == state[key])));
        is_legal.then(|| std::array::from_fn(|key| writes[key].unwrap_or(state[key])))
    }

    fn translate(
        values: &mut ValueInterner,
        operation: &Operation,
        outcome: &Outcome,
    ) -> Option<(Self::Operation, Option<Self::Reply>)> {
        let Operation::Transaction(steps) = operation else { return None };
        let results =
            if let Outcome::Ok(Reply::Value(Value::List(list))) = outcome { Some(list) } else { None };
        let [mut writes, mut reads] = [[None; 3]; 2];
        for (index, step) in steps.iter().enumerate() {
            let key = ["x", "y", "z"].iter().position(|&name| *name == **step.register())?;
            match step {
                Step::Write(_, value) => writes[key] = Some(values.intern(value)),
                Step::Read(_) if writes[key].or(reads[key]).is_none() => {
                    reads[key] = results.map(|results| values.intern(&results[index]));
                }
                _ => return None,
            }
        }
        Some((writes, results.map(|_| reads)))
    }
}

/// A register with compare-and-set.
#[derive(Debug)]
pub struct Register;

/// An operation on a register.
#[derive(Clone, Copy, Debug)]
pub enum RegisterOperation {
    /// Reads the value.
    Read,
    /// Writes a value.
    Write(u32),
    /// Writes the second value if the current value equals the first.
    CompareAndSet(u32, u32),
}

/// The result of a register operation.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum RegisterReply {
    /// The value that was read.
    Value(u32),
    /// The write completed.
    Done,
    /// Whether the compare-and-set succeeded.
    Swapped(bool),
}

impl SequentialModel for Register {
    type State = u32;
    type Operation = RegisterOperation;
    type Reply = RegisterReply;

    fn initial() -> u32 {
        0
    }

    fn step(&state: &u32, operation: &RegisterOperation, reply: Option<&RegisterReply>) -> Option<u32> {
        match *operation {
            RegisterOperation::Read => {
                reply.is_none_or(|reply| *reply == RegisterReply::Value(state)).then_some(state)
            }
            RegisterOperation::Write(value) => Some(value),
            RegisterOperation::CompareAndSet(expected, new) => {
                let swapped = state == expected;
                let next = if swapped { new } else { state };
                reply.is_none_or(|reply| *reply == RegisterReply::Swapped(swapped)).then_some(next)
            }
        }
    }

    fn translate(
        values: &mut ValueInterner,
        operation: &Operation,
        outcome: &Outcome,
    ) -> Option<(RegisterOperation, Option<RegisterReply>)> {
        let translated = match operation {
            Operation::Read => RegisterOperation::Read,
            Operation::Write(value) => RegisterOperation::Write(values.intern(value)),
            Operation::CompareAndSet { expected, new } => {
                RegisterOperation::CompareAndSet(values.intern(expected), values.intern(new))
            }
            _ => return None,
        };
        let reply = match outcome {
            Outcome::Unknown => None,
            Outcome::Ok(Reply::Value(value)) => Some(RegisterReply::Value(values.intern(value))),
            Outcome::Ok(Reply::Done) => Some(RegisterReply::Done),
            Outcome::Ok(Reply::Answer(swapped)) => Some(RegisterReply::Swapped(*swapped)),
            Outcome::Failed => return None,
        };
        Some((translated, reply))
    }
}

/// One key of a key-value store: a string that supports get, put, append, delete and compare-and-set. It is
/// initially empty.
#[derive(Debug)]
pub struct Text;

/// An operation on one key.
#[derive(Clone, Debug)]
pub enum TextOperation {
    /// Reads the string.
    Get,
    /// Replaces the string.
    Put(String),
    /// Appends to the string.
    Append(String),
    /// Deletes the key.
    Delete,
    /// Writes the second value if the current value equals the first.
    CompareAndSet(Option<String>, String),
}

/// The result of an operation on one key.
#[derive(Clone, PartialEq, Debug)]
pub enum TextReply {
    /// The string that was read, or `None` if the key was deleted.
    Text(Option<String>),
    /// The update completed.
    Done,
    /// Whether the compare-and-set succeeded.
    Swapped(bool),
}

impl SequentialModel for Text {
    type State = Option<String>;
    type Operation = TextOperation;
    type Reply = TextReply;

    fn initial() -> Option<String> {
        Some(String::new())
    }

    fn step(
        state: &Option<String>,
        operation: &TextOperation,
        reply: Option<&TextReply>,
    ) -> Option<Option<String>> {
        match operation {
            TextOperation::Get => match reply {
                Some(TextReply::Text(observed)) => (observed == state).then(|| state.clone()),
                _ => Some(state.clone()),
            },
            TextOperation::Put(text) => Some(Some(text.clone())),
            TextOperation::Append(text) => {
                let current = state.as_deref().unwrap_or_default();
                let mut next = String::with_capacity(current.len() + text.len());
                next.push_str(current);
                next.push_str(text);
                Some(Some(next))
            }
            TextOperation::Delete => Some(None),
            TextOperation::CompareAndSet(expected, new) => {
                let swapped = state == expected;
                reply
                    .is_none_or(|reply| *reply == TextReply::Swapped(swapped))
                    .then(|| if swapped { Some(new.clone()) } else { state.clone() })
            }
        }
    }

    fn translate(
        _: &mut ValueInterner,
        operation: &Operation,
        outcome: &Outcome,
    ) -> Option<(TextOperation, Option<TextReply>)> {
        let text = |value: &Value| match value {
            Value::Text(text) => Some(text.to_string()),
            _ => None,
        };
        let optional_text = |value: &Value| match value {
            Value::Null => Some(None),
            other => text(other).map(Some),
        };
        let translated = match operation {
            Operation::Read => TextOperation::Get,
            Operation::Write(value) => TextOperation::Put(text(value)?),
            Operation::Append(value) => TextOperation::Append(text(value)?),
            Operation::Delete => TextOperation::Delete,
            Operation::CompareAndSet { expected, new } => {
                TextOperation::CompareAndSet(optional_text(expected)?, text(new)?)
            }
            _ => return None,
        };
        let reply = match outcome {
            Outcome::Unknown => None,
            Outcome::Ok(Reply::Value(value)) => Some(TextReply::Text(optional_text(value)?)),
            Outcome::Ok(Reply::Done) => Some(TextReply::Done),
            Outcome::Ok(Reply::Answer(swapped)) => Some(TextReply::Swapped(*swapped)),
            Outcome::Failed => return None,
        };
        Some((translated, reply))
    }
}

/// A lock that does not track its owner.
#[derive(Debug)]
pub struct Lock;

/// An operation on a lock.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum LockOperation {
    /// Acquires the lock.
    Acquire,
    /// Releases the lock.
    Release,
}

impl SequentialModel for Lock {
    /// Whether the lock is held.
    type State = bool;
    type Operation = LockOperation;
    type Reply = ();

    fn initial() -> bool {
        false
    }

    fn step(&held: &bool, operation: &LockOperation, reply: Option<&()>) -> Option<bool> {
        let next = *operation == LockOperation::Acquire;
        (held != next || reply.is_none()).then_some(next)
    }

    fn translate(
        _: &mut ValueInterner,
        operation: &Operation,
        outcome: &Outcome,
    ) -> Option<(LockOperation, Option<()>)> {
        let translated = match operation {
            Operation::Acquire => LockOperation::Acquire,
            Operation::Release => LockOperation::Release,
            _ => return None,
        };
        match outcome {
            Outcome::Ok(Reply::Done) => Some((translated, Some(()))),
            Outcome::Unknown => Some((translated, None)),
            _ => None,
        }
    }
}

/// A FIFO queue.
#[derive(Debug)]
pub struct Queue;

/// An operation on a queue.
#[derive(Clone, Copy, Debug)]
pub enum QueueOperation {
    /// Adds an element at the tail.
    Enqueue(u32),
    /// Removes and returns the head.
    Dequeue,
}

impl SequentialModel for Queue {
    type State = VecDeque<u32>;
    type Operation = QueueOperation;
    /// The dequeued element. It is 0 if the queue was empty, and for an enqueue.
    type Reply = u32;

    fn initial() -> VecDeque<u32> {
        VecDeque::new()
    }

    fn step(state: &VecDeque<u32>, operation: &QueueOperation, reply: Option<&u32>) -> Option<VecDeque<u32>> {
        match *operation {
            QueueOperation::Enqueue(element) => {
                let mut next = state.clone();
                next.push_back(element);
                Some(next)
            }
            QueueOperation::Dequeue => {
                let head = state.front().copied().unwrap_or(0);
                reply.is_none_or(|&dequeued| dequeued == head).then(|| {
                    let mut next = state.clone();
                    next.pop_front();
                    next
                })
            }
        }
    }

    fn translate(
        values: &mut ValueInterner,
        operation: &Operation,
        outcome: &Outcome,
    ) -> Option<(QueueOperation, Option<u32>)> {
        let translated = match operation {
            // A dequeue returns null if the queue is empty, so a null element would be ambiguous.
            Operation::Enqueue(Value::Null) => return None,
            Operation::Enqueue(element) => QueueOperation::Enqueue(values.intern(element)),
            Operation::Dequeue => QueueOperation::Dequeue,
            _ => return None,
        };
        let reply = match outcome {
            Outcome::Unknown => None,
            Outcome::Ok(Reply::Value(dequeued)) => Some(values.intern(dequeued)),
            Outcome::Ok(Reply::Done) => Some(0),
            _ => return None,
        };
        Some((translated, reply))
    }
}
