//! Sequential specifications, which both the generator and the peer use.

use std::fmt::Debug;
use std::hash::Hash;

use serde_json::Value;

/// The registers of a multi-register or a transaction.
pub const REGISTERS: [&str; 4] = ["a", "b", "c", "d"];
/// The capacity of a semaphore.
pub const PERMITS: i64 = 3;

/// The state of one kind of object. Values are positive, and 0 stands for `null`.
pub trait Object: Clone + Eq + Hash + Debug + Default + Send + Sync + 'static {
    /// Applies an operation and returns its reply, or `None` if it blocks. A fencing lock grants `token`.
    fn apply(&mut self, operation: &Operation, token: i64) -> Option<Reply>;
}

/// A register, a counter, a lock or a leader register.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Scalar {
    /// The value, the count, the last fencing token, the owner or the leader.
    pub value: i64,
    /// The number of times that a lock is held.
    pub holds: i64,
}

/// The state of any object, for the generator. The peer has only the part that its model needs.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct State {
    pub scalar: Scalar,
    /// The elements of a collection, or the values of the registers.
    elements: Vec<i64>,
    text: String,
}

/// The part of a [`State`] that a model uses.
#[derive(Clone, Copy)]
pub enum Part {
    Scalar,
    Elements,
    Text,
}

impl Part {
    pub fn of(model: &str) -> Self {
        match model {
            "key-value" => Self::Text,
            "set" | "multiset" | "list" | "queue" | "stack" | "priority-queue" | "deque"
            | "multi-register" | "transactions" => Self::Elements,
            _ => Self::Scalar,
        }
    }
}

#[derive(Clone, PartialEq, Debug)]
pub enum Reply {
    /// A number, or `null` if there is none.
    Number(Option<i64>),
    Bool(bool),
    Text(String),
    List(Vec<i64>),
}

const DONE: Reply = Reply::Number(None);

fn nullable(value: i64) -> Option<i64> {
    (value != 0).then_some(value)
}

fn number(value: &Value) -> i64 {
    value.as_i64().unwrap_or(0)
}

impl Reply {
    pub fn from_json(value: Value) -> Self {
        match value {
            Value::Bool(answer) => Self::Bool(answer),
            Value::String(text) => Self::Text(text),
            Value::Array(values) => Self::List(values.iter().map(number).collect()),
            other => Self::Number(other.as_i64()),
        }
    }

    pub fn into_json(self) -> Value {
        match self {
            Self::Number(number) => number.into(),
            Self::Bool(answer) => answer.into(),
            Self::Text(text) => text.into(),
            Self::List(values) => values.into_iter().map(nullable).collect(),
        }
    }
}

#[derive(Clone, Debug)]
pub enum Operation {
    Read,
    ReadCount,
    ReadText,
    ReadElements,
    Write(i64),
    Cas(i64, i64),
    Increment(i64),
    Put(String),
    Append(String),
    PushFront(i64),
    PushBack(i64),
    PopFront,
    PopBack,
    Add(i64),
    AddCopy(i64),
    Remove(i64),
    Contains(i64),
    Acquire {
        owner: i64,
        limit: i64,
    },
    AcquireToken,
    Release(i64),
    Claim(i64),
    Resign(i64),
    /// Each step reads a register, or writes the given value to it.
    Transaction {
        steps: Vec<(usize, Option<i64>)>,
        has_result: bool,
    },
}

impl Operation {
    pub fn parse(model: &str, name: &str, argument: &Value) -> Self {
        let value = number(argument);
        let text = || argument.as_str().expect("a string").to_owned();
        let list = || argument.as_array().expect("a list").iter();
        let register =
            |name: Option<&str>| REGISTERS.iter().position(|&known| Some(known) == name).expect("a register");
        let transaction = |steps| Self::Transaction { steps, has_result: name != "multi-write" };
        match (name, model) {
            ("read", "counter") => Self::ReadCount,
            ("read", "key-value") => Self::ReadText,
            ("read", "set" | "multiset" | "list") => Self::ReadElements,
            ("read", _) => Self::Read,
            ("write", "key-value") => Self::Put(text()),
            ("write", _) => Self::Write(value),
            ("cas", _) => Self::Cas(number(&argument[0]), number(&argument[1])),
            ("increment", _) => Self::Increment(value),
            ("append", "key-value") => Self::Append(text()),
            ("push-front", _) => Self::PushFront(value),
            ("append" | "enqueue" | "push" | "push-back", _) => Self::PushBack(value),
            ("dequeue" | "extract-min" | "pop-front", _) => Self::PopFront,
            ("pop" | "pop-back", _) => Self::PopBack,
            ("add", "set") => Self::Add(value),
            ("add" | "insert", _) => Self::AddCopy(value),
            ("remove", _) => Self::Remove(value),
            ("contains", _) => Self::Contains(value),
            ("acquire", "fencing-lock") => Self::AcquireToken,
            ("acquire", "semaphore") => Self::Acquire { owner: value, limit: PERMITS },
            ("acquire", "reentrant-lock") => Self::Acquire { owner: value, limit: i64::MAX },
            ("acquire", _) => Self::Acquire { owner: value, limit: 1 },
            ("release", _) => Self::Release(value),
            ("claim", _) => Self::Claim(value),
            ("resign", _) => Self::Resign(value),
            ("multi-read", _) => transaction(list().map(|name| (register(name.as_str()), None)).collect()),
            ("multi-write", _) => {
                let pairs = argument.as_object().expect("a map").iter();
                transaction(pairs.map(|(name, value)| (register(Some(name)), value.as_i64())).collect())
            }
            ("txn", _) => {
                transaction(list().map(|step| (register(step[1].as_str()), step[2].as_i64())).collect())
            }
            _ => panic!("unknown operation `{name}`"),
        }
    }
}

impl State {
    /// Like [`Object::apply`], for an object of `model`.
    pub fn apply(&mut self, model: &str, operation: &Operation, token: i64) -> Option<Reply> {
        match Part::of(model) {
            Part::Scalar => self.scalar.apply(operation, token),
            Part::Elements => self.elements.apply(operation, token),
            Part::Text => self.text.apply(operation, token),
        }
    }
}

impl Object for Scalar {
    fn apply(&mut self, operation: &Operation, token: i64) -> Option<Reply> {
        let Self { value, holds } = self;
        let mut set_if = |condition: fn(i64, i64) -> bool, operand, new| {
            let is_met = condition(*value, operand);
            *value = if is_met { new } else { *value };
            Some(Reply::Bool(is_met))
        };
        match *operation {
            Operation::Cas(expected, new) => return set_if(|a, b| a == b, expected, new),
            Operation::Claim(leader) => return set_if(|a, b| a == b || a == 0, leader, leader),
            Operation::Resign(leader) => return set_if(|a, b| a == b, leader, 0),
            Operation::Read => return Some(Reply::Number(nullable(*value))),
            Operation::ReadCount => return Some(Reply::Number(Some(*value))),
            Operation::Write(new) => *value = new,
            Operation::Increment(amount) => *value += amount,
            Operation::Acquire { owner, limit } if *holds == 0 || *holds < limit && *value == owner => {
                (*value, *holds) = (owner, *holds + 1);
            }
            Operation::AcquireToken if *holds == 0 && token > *value => {
                (*value, *holds) = (token, 1);
                return Some(Reply::Number(Some(token)));
            }
            Operation::Release(owner) if *holds > 0 && *value == owner => *holds -= 1,
            Operation::Acquire { .. } | Operation::AcquireToken | Operation::Release(_) => return None,
            _ => panic!("{operation:?} is not an operation on a scalar"),
        }
        Some(DONE)
    }
}

impl Object for String {
    fn apply(&mut self, operation: &Operation, _: i64) -> Option<Reply> {
        match operation {
            Operation::ReadText if self.is_empty() => {}
            Operation::ReadText => return Some(Reply::Text(self.clone())),
            Operation::Put(new) => self.clone_from(new),
            Operation::Append(suffix) => self.push_str(suffix),
            _ => panic!("{operation:?} is not an operation on a string"),
        }
        Some(DONE)
    }
}

impl Object for Vec<i64> {
    fn apply(&mut self, operation: &Operation, _: i64) -> Option<Reply> {
        match *operation {
            Operation::ReadElements => return Some(Reply::List(self.clone())),
            Operation::PushFront(element) => self.insert(0, element),
            Operation::PushBack(element) => self.push(element),
            Operation::PopFront => return Some(Reply::Number((!self.is_empty()).then(|| self.remove(0)))),
            Operation::PopBack => return Some(Reply::Number(self.pop())),
            Operation::Add(element) if self.binary_search(&element).is_ok() => {}
            Operation::Add(element) | Operation::AddCopy(element) => {
                self.insert(self.partition_point(|&other| other < element), element);
            }
            Operation::Remove(element) => {
                if let Ok(position) = self.binary_search(&element) {
                    self.remove(position);
                }
            }
            Operation::Contains(element) => return Some(Reply::Bool(self.binary_search(&element).is_ok())),
            Operation::Transaction { ref steps, has_result } => {
                self.resize(REGISTERS.len(), 0);
                let results = steps.iter().map(|&(register, written)| {
                    self[register] = written.unwrap_or(self[register]);
                    if written.is_some() { 0 } else { self[register] }
                });
                let results = Reply::List(results.collect());
                return Some(if has_result { results } else { DONE });
            }
            _ => panic!("{operation:?} is not an operation on a collection"),
        }
        Some(DONE)
    }
}
