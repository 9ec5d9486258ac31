//! Replays operations on one object.
//!
//! This is a second specification of the models, independent of [`Object`](crate::Object). Tests check that
//! the two agree.

mod commands;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use anachron_history::Record;
use anachron_sorted::SortedSet;
use anachron_vocabulary::command::Command;
use anachron_vocabulary::{End, Operation, Outcome, Reply, Step, Value};

use crate::{CheckOptions, Model};

/// The state of an object during replay.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum ReplayState {
    /// A register value other than a string.
    Value(Value),
    /// A string value. Strings always use this variant, so that appends can modify them in place.
    Text(String),
    /// A value whose entity tag is known.
    Tagged { value: Value, tag: Value },
    /// The value and entity tag of each key that commands have accessed, and the value of all others.
    Map { slots: BTreeMap<Arc<str>, (Value, Option<Value>)>, others: Value },
    /// A mutex.
    Lock { held: bool },
    /// A fencing lock. The next grant's token must be at least `floor`.
    FencingLock { floor: i128, status: LockStatus },
    /// The current leader.
    Leader(Option<Value>),
    /// The registers that have been written, and the value of all others.
    Registers { written: BTreeMap<Arc<str>, Value>, others: Value },
    /// A queue, head first.
    Queue(VecDeque<Value>),
    /// A stack, top last.
    Stack(Vec<Value>),
    /// A deque, front first.
    Deque(VecDeque<Value>),
    /// A list.
    List(Vec<Value>),
    /// A set, multiset or priority queue, as a sorted vector with one entry per occurrence.
    Sorted { elements: Vec<Value>, duplicates: bool },
    /// A counter.
    Count(i64),
    /// A lock with its owner and hold count.
    OwnedLock { holder: Option<Value>, depth: u64, reentrant: bool },
    /// A semaphore with its available and total permits. A total of zero means that there is no upper limit.
    Permits { free: i64, total: i64 },
    /// The keys that transactions have accessed, and the value of all others.
    Store { accessed: BTreeMap<Arc<str>, Value>, others: Value },
}

/// The status of a fencing lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum LockStatus {
    Free,
    /// Held with this token.
    Token(i64),
    /// Held with an unknown token, which is at least `floor - 1`.
    UnknownToken,
}

impl ReplayState {
    pub(super) fn new(options: &CheckOptions) -> Self {
        match options.model {
            Model::Mutex => Self::Lock { held: false },
            Model::Register | Model::CasRegister | Model::KeyValue => Self::from_value(&options.initial),
            Model::FencingLock => Self::FencingLock { floor: i128::from(i64::MIN), status: LockStatus::Free },
            Model::LeaderRegister => Self::Leader(None),
            Model::MultiRegister => {
                Self::Registers { written: BTreeMap::new(), others: options.initial.clone() }
            }
            Model::OwnedLock | Model::ReentrantLock => {
                Self::OwnedLock { holder: None, depth: 0, reentrant: options.model == Model::ReentrantLock }
            }
            Model::Semaphore => {
                let total = if let Value::Integer(total) = options.initial { total } else { 0 };
                Self::Permits { free: total, total }
            }
            Model::Transactions => Self::Store { accessed: BTreeMap::new(), others: options.initial.clone() },
            Model::Queue => Self::Queue(VecDeque::new()),
            Model::Stack => Self::Stack(Vec::new()),
            Model::Deque => Self::Deque(VecDeque::new()),
            Model::Set => Self::Sorted { elements: Vec::new(), duplicates: false },
            Model::Multiset | Model::PriorityQueue => Self::Sorted { elements: Vec::new(), duplicates: true },
            Model::Counter => {
                Self::Count(if let Value::Integer(count) = options.initial { count } else { 0 })
            }
            Model::List => match &options.initial {
                Value::List(elements) => Self::List(elements.to_vec()),
                _ => Self::List(Vec::new()),
            },
        }
    }

    fn from_value(value: &Value) -> Self {
        match value {
            Value::Text(text) => Self::Text(String::from(&**text)),
            other => Self::Value(other.clone()),
        }
    }

    fn has_value(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::Text(current), Value::Text(text)) => **current == **text,
            (Self::Value(current), value) => current == value,
            _ => false,
        }
    }

    /// Applies an operation. Returns whether it is legal and consistent with `reply`, if that is known. The
    /// state is unspecified if this returns `false`.
    pub(super) fn apply(&mut self, operation: &Operation, reply: Option<&Reply>) -> bool {
        if let Some(command) = operation.as_command() {
            return self.apply_command(command, reply);
        }
        match self {
            Self::Tagged { .. } => self.apply_command(&Command::new(operation.clone()), reply),
            Self::Map { .. } => false,
            Self::Value(_) | Self::Text(_) => self.apply_to_value(operation, reply),
            Self::Lock { held } => match operation {
                Operation::Acquire => !std::mem::replace(held, true),
                Operation::Release | Operation::ReleaseToken(_) => std::mem::replace(held, false),
                _ => false,
            },
            Self::FencingLock { floor, status } => apply_to_fencing_lock(floor, status, operation, reply),
            Self::Leader(leader) => apply_to_leader(leader, operation, reply),
            Self::Registers { written, others } => match operation {
                Operation::MultiRead(names) => {
                    let Some(Reply::Value(Value::List(seen))) = reply else { return reply.is_none() };
                    seen.len() == names.len()
                        && names
                            .iter()
                            .zip(seen.iter())
                            .all(|(name, seen)| written.get(name).unwrap_or(others) == seen)
                }
                Operation::MultiWrite(pairs) => {
                    written.extend(pairs.iter().cloned());
                    matches!(reply, None | Some(Reply::Done))
                }
                _ => false,
            },
            Self::Queue(elements) => match operation {
                Operation::Enqueue(element) => {
                    elements.push_back(element.clone());
                    true
                }
                Operation::Dequeue => matches_element(elements.pop_front(), reply),
                Operation::Peek => matches_element(elements.front().cloned(), reply),
                Operation::Drain => {
                    let taken = std::mem::take(elements);
                    match reply {
                        None => true,
                        Some(Reply::Value(Value::Null)) => taken.is_empty(),
                        Some(Reply::Value(Value::List(seen))) => taken.iter().eq(seen.iter()),
                        Some(_) => false,
                    }
                }
                _ => false,
            },
            Self::Stack(elements) => match operation {
                Operation::Push(element) => {
                    elements.push(element.clone());
                    true
                }
                Operation::Pop => matches_element(elements.pop(), reply),
                Operation::Peek => matches_element(elements.last().cloned(), reply),
                _ => false,
            },
            Self::Deque(elements) => apply_to_deque(elements, operation, reply),
            Self::List(elements) => match operation {
                Operation::Append(element) => {
                    elements.push(element.clone());
                    true
                }
                Operation::Read => match reply {
                    None => true,
                    Some(Reply::Value(Value::Null)) => elements.is_empty(),
                    Some(Reply::Value(Value::List(seen))) => *elements == **seen,
                    Some(_) => false,
                },
                _ => false,
            },
            Self::Sorted { elements, duplicates } => apply_to_sorted(elements, *duplicates, operation, reply),
            Self::OwnedLock { holder, depth, reentrant } => {
                apply_to_owned_lock(holder, depth, *reentrant, operation)
            }
            Self::Permits { free, total } => {
                let after = match operation {
                    Operation::AcquirePermits(count) => free.checked_sub(*count),
                    Operation::ReleasePermits(count) => free.checked_add(*count),
                    _ => None,
                };
                let Some(after) = after else { return false };
                *free = after;
                0 <= *free && (free <= total || *total == 0)
            }
            Self::Store { accessed, others } => apply_transaction(accessed, others, operation, reply),
            Self::Count(count) => match (operation, reply) {
                (Operation::Increment(amount), reply) => {
                    let Some(after) = count.checked_add(*amount) else { return false };
                    *count = after;
                    matches!(reply, None | Some(Reply::Done))
                        || reply == Some(&Reply::Value(Value::Integer(after)))
                }
                (Operation::Read, None) => true,
                (Operation::Read, Some(Reply::Value(Value::Integer(seen)))) => seen == count,
                _ => false,
            },
        }
    }

    fn apply_to_value(&mut self, operation: &Operation, reply: Option<&Reply>) -> bool {
        match operation {
            Operation::Read => match reply {
                None => true,
                Some(Reply::Value(seen)) => self.has_value(seen),
                Some(_) => false,
            },
            Operation::Write(_) | Operation::Delete => {
                *self = match operation {
                    Operation::Write(value) => Self::from_value(value),
                    _ => Self::Value(Value::Null),
                };
                matches!(reply, None | Some(Reply::Done))
            }
            Operation::CompareAndSet { expected, new } => {
                let equal = self.has_value(expected);
                if equal {
                    *self = Self::from_value(new);
                }
                reply.is_none_or(|reply| *reply == Reply::Answer(equal))
            }
            Operation::Append(Value::Text(suffix)) => match self {
                Self::Value(Value::Null) => {
                    *self = Self::Text(String::from(&**suffix));
                    true
                }
                Self::Text(text) => {
                    text.push_str(suffix);
                    true
                }
                _ => false,
            },
            _ => false,
        }
    }

    /// Sets each key's initial value to the result of its first read in `order`, minus any elements appended
    /// before that read. A key that is written before it is read starts as `null`. Only the state of the
    /// transactions model is affected.
    pub(super) fn infer_initial_state<'h>(&mut self, order: impl Iterator<Item = &'h Record>) {
        let Self::Store { accessed, .. } = self else { return };
        // The number of appends to each key so far, or `None` once its initial value is determined.
        let mut appended: BTreeMap<&str, Option<usize>> = BTreeMap::new();
        for record in order {
            let Operation::Transaction(steps) = &record.operation else { continue };
            let results = match &record.outcome {
                Outcome::Ok(Reply::Value(Value::List(results))) => &**results,
                _ => &[],
            };
            for (index, step) in steps.iter().enumerate() {
                let appended = appended.entry(&**step.register()).or_insert(Some(0));
                let Some(count) = *appended else { continue };
                let initial = match (step, results.get(index)) {
                    (Step::Append(..), _) => {
                        *appended = Some(count + 1);
                        continue;
                    }
                    (Step::Read(_), None) => continue,
                    (Step::Read(_), Some(Value::List(seen))) => {
                        seen[..seen.len().saturating_sub(count)].iter().cloned().collect()
                    }
                    (Step::Read(_), Some(seen)) if count == 0 => seen.clone(),
                    _ => Value::Null,
                };
                *appended = None;
                if initial != Value::from_iter([]) {
                    accessed.insert(Arc::clone(step.register()), initial);
                }
            }
        }
    }

    /// Applies an operation as a blind write of its resulting value. Returns `false` if that value depends on
    /// the current state. Called only for operations that `has_allowed_form` accepts as writes.
    pub(super) fn overwrite(&mut self, operation: &Operation) -> bool {
        if let (
            Self::Sorted { elements, duplicates: false },
            Operation::Add(element) | Operation::Remove(element),
        ) = (&mut *self, operation)
        {
            elements.retain(|other| other != element);
            if matches!(operation, Operation::Add(_)) {
                elements.insert(elements.partition_point(|other| other < element), element.clone());
            }
            return true;
        }
        *self = match operation {
            Operation::Claim(candidate) => Self::Leader(Some(candidate.clone())),
            Operation::Resign(_) => Self::Leader(None),
            Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => Self::from_value(value),
            Operation::Delete => Self::Value(Value::Null),
            Operation::AcquireAs(owner) => {
                Self::OwnedLock { holder: Some(owner.clone()), depth: 1, reentrant: false }
            }
            Operation::ReleaseAs(_) => Self::OwnedLock { holder: None, depth: 0, reentrant: false },
            Operation::Acquire => Self::Lock { held: true },
            Operation::Release => Self::Lock { held: false },
            _ => return false,
        };
        true
    }

    /// Removes from a list all elements that are not in `relevant`.
    pub(super) fn restrict(&mut self, relevant: &SortedSet<Value>) {
        if let Self::List(elements) = self {
            elements.retain(|element| relevant.contains(element));
        }
    }

    /// Returns whether this is a string or list that appends cannot turn into `value`.
    pub(super) fn cannot_grow_into(&self, value: &Value) -> bool {
        match (self, value) {
            (Self::Text(current), Value::Text(text)) => !text.starts_with(&**current),
            (Self::List(current), Value::List(elements)) => !elements.starts_with(current),
            (Self::List(current), _) => !current.is_empty(),
            (Self::Text(_), _) => true,
            _ => false,
        }
    }
}

/// Returns whether the reply is unknown or equal to `element`, where `None` corresponds to null.
fn matches_element(element: Option<Value>, reply: Option<&Reply>) -> bool {
    match reply {
        None => true,
        Some(Reply::Value(seen)) => *seen == element.unwrap_or_default(),
        Some(_) => false,
    }
}

fn apply_to_fencing_lock(
    floor: &mut i128,
    status: &mut LockStatus,
    operation: &Operation,
    reply: Option<&Reply>,
) -> bool {
    match (operation, *status, reply) {
        (Operation::Acquire, LockStatus::Free, Some(Reply::Value(Value::Integer(token)))) => {
            *status = LockStatus::Token(*token);
            let is_valid = i128::from(*token) >= *floor;
            *floor = i128::from(*token) + 1;
            is_valid
        }
        // Assume the smallest possible token, which constrains later grants the least.
        (Operation::Acquire, LockStatus::Free, None | Some(Reply::Done)) => {
            *status = LockStatus::UnknownToken;
            *floor += 1;
            *floor <= i128::from(i64::MAX) + 1
        }
        (Operation::Release, LockStatus::Token(_) | LockStatus::UnknownToken, None | Some(Reply::Done)) => {
            *status = LockStatus::Free;
            true
        }
        (Operation::ReleaseToken(token), previous_status, None | Some(Reply::Done)) => {
            *status = LockStatus::Free;
            let is_valid = match previous_status {
                LockStatus::Free => false,
                LockStatus::Token(granted) => granted == *token,
                LockStatus::UnknownToken => i128::from(*token) + 1 >= *floor,
            };
            *floor = i128::from(*token) + 1;
            is_valid
        }
        _ => false,
    }
}

fn apply_to_owned_lock(
    holder: &mut Option<Value>,
    depth: &mut u64,
    reentrant: bool,
    operation: &Operation,
) -> bool {
    match operation {
        Operation::AcquireAs(owner) => {
            let is_valid = holder.is_none() || reentrant && holder.as_ref() == Some(owner);
            *holder = Some(owner.clone());
            *depth += 1;
            is_valid
        }
        Operation::ReleaseAs(owner) => {
            let is_valid = holder.as_ref() == Some(owner);
            *depth = depth.saturating_sub(1);
            if *depth == 0 {
                *holder = None;
            }
            is_valid
        }
        _ => false,
    }
}

/// Applies the steps of a transaction in order.
fn apply_transaction(
    accessed: &mut BTreeMap<Arc<str>, Value>,
    others: &Value,
    operation: &Operation,
    reply: Option<&Reply>,
) -> bool {
    let Operation::Transaction(steps) = operation else { return false };
    let mut results = match reply {
        None => None,
        Some(Reply::Value(Value::List(results))) if results.len() == steps.len() => Some(results.iter()),
        Some(_) => return false,
    };
    steps.iter().all(|step| {
        let result = results.as_mut().and_then(Iterator::next);
        let register = accessed.entry(Arc::clone(step.register())).or_insert_with(|| others.clone());
        match step {
            Step::Read(_) => match (result, &*register) {
                (None, _) => true,
                (Some(Value::List(list)), Value::Null) | (Some(Value::Null), Value::List(list)) => {
                    list.is_empty()
                }
                (Some(seen), current) => seen == current,
            },
            Step::Write(_, value) => {
                *register = value.clone();
                true
            }
            Step::Append(_, tail) => {
                *register = match (&*register, tail) {
                    (Value::Null, tail) => Value::List([tail.clone()].into()),
                    (Value::List(list), tail) => {
                        Value::List([&**list, std::slice::from_ref(tail)].concat().into())
                    }
                    (Value::Text(text), Value::Text(tail)) => Value::Text([&**text, &**tail].concat().into()),
                    _ => return false,
                };
                true
            }
        }
    })
}

fn apply_to_leader(leader: &mut Option<Value>, operation: &Operation, reply: Option<&Reply>) -> bool {
    let succeeded = match operation {
        Operation::Read => {
            return match reply {
                None => true,
                Some(Reply::Value(Value::Null)) => leader.is_none(),
                Some(Reply::Value(seen)) => leader.as_ref() == Some(seen),
                Some(_) => false,
            };
        }
        Operation::Claim(candidate) => *leader.get_or_insert_with(|| candidate.clone()) == *candidate,
        Operation::Resign(candidate) => leader.take_if(|leader| leader == candidate).is_some(),
        _ => return false,
    };
    reply.is_none_or(|reply| *reply == Reply::Answer(succeeded))
}

fn apply_to_deque(elements: &mut VecDeque<Value>, operation: &Operation, reply: Option<&Reply>) -> bool {
    match operation {
        Operation::PushAt(end, element) => {
            match end {
                End::Front => elements.push_front(element.clone()),
                End::Back => elements.push_back(element.clone()),
            }
            true
        }
        Operation::PopAt(End::Front) => matches_element(elements.pop_front(), reply),
        Operation::PopAt(End::Back) => matches_element(elements.pop_back(), reply),
        Operation::PeekAt(End::Front) => matches_element(elements.front().cloned(), reply),
        Operation::PeekAt(End::Back) => matches_element(elements.back().cloned(), reply),
        _ => false,
    }
}

fn apply_to_sorted(
    elements: &mut Vec<Value>,
    duplicates: bool,
    operation: &Operation,
    reply: Option<&Reply>,
) -> bool {
    let position = |elements: &[Value], element: &Value| elements.partition_point(|other| other < element);
    let matches_reply = |expected: bool| match reply {
        None | Some(Reply::Done) => true,
        Some(reply) => *reply == Reply::Answer(expected),
    };
    match operation {
        Operation::Add(element) | Operation::Insert(element) => {
            let index = position(elements, element);
            let present = elements.get(index) == Some(element);
            if duplicates || !present {
                elements.insert(index, element.clone());
            }
            matches_reply(duplicates || !present)
        }
        Operation::Remove(element) => {
            let index = position(elements, element);
            let present = elements.get(index) == Some(element);
            if present {
                elements.remove(index);
            }
            matches_reply(present)
        }
        Operation::Contains(element) => {
            let present = elements.get(position(elements, element)) == Some(element);
            reply.is_none_or(|reply| *reply == Reply::Answer(present))
        }
        Operation::Read => match reply {
            None => true,
            Some(Reply::Value(Value::Null)) => elements.is_empty(),
            Some(Reply::Value(Value::List(seen))) => {
                let mut seen = seen.to_vec();
                anachron_sorted::by(&mut seen, Ord::cmp);
                seen == *elements
            }
            Some(_) => false,
        },
        Operation::Peek => matches_element(elements.first().cloned(), reply),
        Operation::ExtractMin => {
            let min = (!elements.is_empty()).then(|| elements.remove(0));
            matches_element(min, reply)
        }
        _ => false,
    }
}
