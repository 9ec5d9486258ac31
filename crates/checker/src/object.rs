//! Sequential specifications of the built-in models.
//!
//! The `machine` module implements the same specifications as state machines over integer states, and `proof`
//! has an independent implementation. Tests check that all three agree.
//!
//! Where the literature leaves a choice, the semantics are:
//! - *String appends*: appending to `null` yields the suffix, and appending to a string concatenates the two.
//!   Appending to any other value is illegal. (Keys start as `""` in Porcupine's key-value store, and as
//!   `null` here.)
//! - *A dequeue, pop, extract-min or peek on an empty collection* returns `null`, which is not a valid
//!   element.
//! - *A mutex* does not track its holder. A fencing lock identifies the holder by its token, if the release
//!   specifies one.
//! - *A grant with an unknown token* is given the smallest possible token. A larger one allows fewer
//!   behaviours, so one state represents them all.
//! - *A semaphore* never has more permits than it starts with. If it starts with none, there is no upper
//!   bound and each release creates permits.
//! - *Draining a queue* removes all elements atomically. [`normalize`](crate::normalize()) splits a recorded
//!   drain into dequeues, which other operations may interleave with.
//! - *Overflow*: an update that would take a counter or semaphore outside the range of `i64` is illegal.
//! - *An append in a transaction* creates a list if the key is absent. An absent key reads as `null` or `[]`.
//! - *Leadership*: a claim by the current leader succeeds.

mod commands;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use anachron_vocabulary::{End, Operation, Reply, Step, Value};

use crate::memory::bytes;
use crate::{Model, Specification};

/// The state of an object.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ObjectState {
    /// The value of a register or key, the current leader, or the holder of an owned lock. It is `null` if
    /// there is no leader or holder.
    Holds(Value),
    /// A free mutex or reentrant lock.
    Free,
    /// A held mutex.
    Held,
    /// A lock with fencing tokens.
    Fenced(Grant),
    /// The registers that differ from the initial value, by name.
    Registers(BTreeMap<Arc<str>, Value>),
    /// The elements of a queue (head first), a stack (bottom first), a deque (front first) or a list.
    Sequence(Vec<Value>),
    /// The elements of a set, multiset or priority queue, each with its multiplicity (at least 1).
    Bag(BTreeMap<Value, usize>),
    /// The value of a counter, or the number of available permits of a semaphore.
    Count(i64),
    /// A held reentrant lock, with its owner and hold count.
    HeldBy(Value, u64),
}

impl ObjectState {
    /// Returns the estimated heap size in bytes, assuming that B-tree nodes are half full.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Registers(values) => 2 * values.len() * size_of::<(Arc<str>, Value)>(),
            Self::Sequence(elements) => bytes(elements),
            Self::Bag(elements) => 2 * elements.len() * size_of::<(Value, usize)>(),
            Self::Holds(Value::Text(text)) => text.len(),
            _ => 0,
        }
    }
}

/// Formats the state compactly: `5`, `free`, `held, token 7`, `a=1, b=2`, `[1, 2]`.
impl fmt::Display for ObjectState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let join = |items: Vec<String>| items.join(", ");
        match self {
            Self::Holds(value) => value.fmt(f),
            Self::Free => f.write_str("free"),
            Self::Held => f.write_str("held"),
            Self::Fenced(Grant { held, token, .. }) => {
                f.write_str(if *held { "held" } else { "free" })?;
                token.map_or(Ok(()), |token| write!(f, ", token {token}"))
            }
            Self::Registers(values) => {
                f.write_str(&join(values.iter().map(|(name, value)| format!("{name}={value}")).collect()))
            }
            Self::Sequence(elements) => {
                write!(f, "[{}]", join(elements.iter().map(ToString::to_string).collect()))
            }
            Self::Bag(elements) => {
                let items = elements.iter().flat_map(|(element, &count)| vec![element.to_string(); count]);
                write!(f, "{{{}}}", join(items.collect()))
            }
            Self::Count(count) => count.fmt(f),
            Self::HeldBy(owner, 1) => write!(f, "held by {owner}"),
            Self::HeldBy(owner, count) => write!(f, "held by {owner}, hold count {count}"),
        }
    }
}

/// The latest grant of a lock with fencing tokens.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Grant {
    /// Whether the lock is held.
    pub held: bool,
    /// The token of the latest grant, or a lower bound for it. `None` before the first grant.
    pub token: Option<i64>,
    /// Whether the lock is held with an unknown token, for which `token` is a lower bound.
    pub is_lower_bound: bool,
}

/// The sequential specification of an object with a built-in model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Object {
    /// The object's data type.
    pub model: Model,
    /// The initial value. Used only if [`Model::has_initial`] is true.
    pub initial: Value,
}

impl Specification for Object {
    type State = ObjectState;
    type Operation = Operation;
    type Reply = Reply;

    fn initial(&self) -> ObjectState {
        match self.model {
            Model::Register | Model::CasRegister | Model::KeyValue => {
                ObjectState::Holds(self.initial.clone())
            }
            Model::LeaderRegister | Model::OwnedLock => ObjectState::Holds(Value::Null),
            Model::MultiRegister | Model::Transactions => ObjectState::Registers(BTreeMap::new()),
            Model::Mutex | Model::ReentrantLock => ObjectState::Free,
            Model::FencingLock => {
                ObjectState::Fenced(Grant { held: false, token: None, is_lower_bound: false })
            }
            Model::Queue | Model::Stack | Model::Deque => ObjectState::Sequence(Vec::new()),
            Model::List => ObjectState::Sequence(elements(&self.initial).unwrap_or_default()),
            Model::Set | Model::Multiset | Model::PriorityQueue => ObjectState::Bag(BTreeMap::new()),
            Model::Counter | Model::Semaphore => ObjectState::Count(initial_count(&self.initial)),
        }
    }

    fn step(&self, state: &ObjectState, operation: &Operation, reply: Option<&Reply>) -> Option<ObjectState> {
        use ObjectState::{Bag, Count, Fenced, Free, Held, HeldBy, Holds, Registers, Sequence};
        if let Some(command) = operation.as_command() {
            return commands::step(self, state, command, reply);
        }
        match state {
            Holds(value) if self.model == Model::LeaderRegister => {
                step_leader(value, operation, reply).map(Holds)
            }
            Holds(owner) if self.model == Model::OwnedLock => {
                step_owned_lock(owner, operation, reply).map(Holds)
            }
            Holds(value) if commands::split_tag(value).1.is_some() => {
                commands::step_tagged(value, operation, reply).map(Holds)
            }
            Holds(value) => step_register(value, operation, reply).map(Holds),
            Free | HeldBy(..) if self.model == Model::ReentrantLock => {
                step_reentrant_lock(state, operation, reply)
            }
            HeldBy(..) => None,
            Free => (*operation == Operation::Acquire && matches_done(reply)).then_some(Held),
            Held => (*operation == Operation::Release && matches_done(reply)).then_some(Free),
            Fenced(grant) => step_fencing_lock(*grant, operation, reply).map(Fenced),
            Registers(values) if self.model == Model::Transactions => {
                step_transaction(&self.initial, values, operation, reply).map(Registers)
            }
            Registers(values) => step_multi_register(&self.initial, values, operation, reply).map(Registers),
            Sequence(elements) => step_sequence(self.model, elements, operation, reply).map(Sequence),
            Bag(elements) if self.model == Model::PriorityQueue => {
                step_priority_queue(elements, operation, reply).map(Bag)
            }
            Bag(elements) => step_bag(self.model == Model::Multiset, elements, operation, reply).map(Bag),
            Count(free) if self.model == Model::Semaphore => {
                step_semaphore(initial_count(&self.initial), *free, operation, reply).map(Count)
            }
            Count(count) => step_counter(*count, operation, reply).map(Count),
        }
    }

    fn is_observer(&self, operation: &Operation, reply: Option<&Reply>) -> bool {
        match operation {
            Operation::Read
            | Operation::MultiRead(_)
            | Operation::Contains(_)
            | Operation::Peek
            | Operation::PeekAt(_) => true,
            Operation::CompareAndSet { .. }
            | Operation::Claim(_)
            | Operation::Resign(_)
            | Operation::Remove(_) => reply == Some(&Reply::Answer(false)),
            Operation::Transaction(_) => operation.is_read(),
            Operation::Drain => reply == Some(&Reply::Value(Value::from_iter([]))),
            Operation::Add(_) => self.model == Model::Set && reply == Some(&Reply::Answer(false)),
            Operation::Dequeue | Operation::Pop | Operation::ExtractMin | Operation::PopAt(_) => {
                reply == Some(&Reply::Value(Value::Null))
            }
            other => other.as_command().is_some_and(|command| commands::is_observer(command, reply)),
        }
    }

    fn bytes(&self, state: &ObjectState) -> usize {
        state.bytes()
    }
}

/// Returns whether the reply is unknown or a bare acknowledgement.
fn matches_done(reply: Option<&Reply>) -> bool {
    matches!(reply, None | Some(Reply::Done))
}

/// Returns whether the reply is unknown or the given boolean.
fn matches_bool(reply: Option<&Reply>, expected: bool) -> bool {
    reply.is_none_or(|reply| *reply == Reply::Answer(expected))
}

/// Returns whether the reply is unknown or the given value.
fn matches_value(reply: Option<&Reply>, value: &Value) -> bool {
    match reply {
        None => true,
        Some(Reply::Value(result)) => result == value,
        Some(_) => false,
    }
}

/// Returns the initial value of a counter or semaphore.
fn initial_count(initial: &Value) -> i64 {
    if let Value::Integer(number) = initial { *number } else { 0 }
}

/// Returns the elements of a list, or `None` if the value is not a list. `null` counts as an empty list.
pub(crate) fn elements(value: &Value) -> Option<Vec<Value>> {
    match value {
        Value::Null => Some(Vec::new()),
        Value::List(elements) => Some(elements.to_vec()),
        _ => None,
    }
}

fn step_register(value: &Value, operation: &Operation, reply: Option<&Reply>) -> Option<Value> {
    match operation {
        Operation::Read => matches_value(reply, value).then(|| value.clone()),
        Operation::Write(new) => matches_done(reply).then(|| new.clone()),
        Operation::Delete => matches_done(reply).then_some(Value::Null),
        Operation::CompareAndSet { expected, new } => {
            let swapped = value == expected;
            matches_bool(reply, swapped).then(|| if swapped { new.clone() } else { value.clone() })
        }
        Operation::Append(suffix) if matches_done(reply) => match (value, suffix) {
            (Value::Null, Value::Text(_)) => Some(suffix.clone()),
            (Value::Text(text), Value::Text(suffix)) => Some(Value::Text([&**text, suffix].concat().into())),
            _ => None,
        },
        _ => None,
    }
}

fn step_leader(leader: &Value, operation: &Operation, reply: Option<&Reply>) -> Option<Value> {
    match operation {
        Operation::Read => matches_value(reply, leader).then(|| leader.clone()),
        Operation::Claim(candidate) => {
            let won = *leader == Value::Null || leader == candidate;
            matches_bool(reply, won).then(|| if won { candidate.clone() } else { leader.clone() })
        }
        Operation::Resign(candidate) => {
            let was_leader = leader == candidate;
            matches_bool(reply, was_leader).then(|| if was_leader { Value::Null } else { leader.clone() })
        }
        _ => None,
    }
}

fn step_owned_lock(holder: &Value, operation: &Operation, reply: Option<&Reply>) -> Option<Value> {
    match operation {
        Operation::AcquireAs(owner) if *holder == Value::Null && matches_done(reply) => Some(owner.clone()),
        Operation::ReleaseAs(owner) if holder == owner && matches_done(reply) => Some(Value::Null),
        _ => None,
    }
}

fn step_reentrant_lock(
    state: &ObjectState,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<ObjectState> {
    use ObjectState::{Free, HeldBy};
    if !matches_done(reply) {
        return None;
    }
    match (state, operation) {
        (Free, Operation::AcquireAs(owner)) => Some(HeldBy(owner.clone(), 1)),
        (HeldBy(holder, count), Operation::AcquireAs(owner)) if holder == owner => {
            Some(HeldBy(holder.clone(), count + 1))
        }
        (HeldBy(holder, 1), Operation::ReleaseAs(owner)) if holder == owner => Some(Free),
        (HeldBy(holder, count), Operation::ReleaseAs(owner)) if holder == owner => {
            Some(HeldBy(holder.clone(), count - 1))
        }
        _ => None,
    }
}

fn step_semaphore(permits: i64, free: i64, operation: &Operation, reply: Option<&Reply>) -> Option<i64> {
    let after = match operation {
        Operation::AcquirePermits(acquired) => free.checked_sub(*acquired)?,
        Operation::ReleasePermits(released) => free.checked_add(*released)?,
        _ => return None,
    };
    (matches_done(reply) && 0 <= after && (after <= permits || permits == 0)).then_some(after)
}

fn step_transaction(
    initial: &Value,
    before: &BTreeMap<Arc<str>, Value>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Arc<str>, Value>> {
    let Operation::Transaction(steps) = operation else { return None };
    let results = match reply {
        None => None,
        Some(Reply::Value(Value::List(results))) if results.len() == steps.len() => Some(results),
        Some(_) => return None,
    };
    let mut after = before.clone();
    for (index, step) in steps.iter().enumerate() {
        let current = after.get(step.register()).unwrap_or(initial);
        let value = match step {
            Step::Read(_) => {
                let is_empty = |value: &Value| *value == Value::Null || *value == Value::from_iter([]);
                let is_valid = |result: &Value| result == current || is_empty(current) && is_empty(result);
                if results.is_some_and(|results| !is_valid(&results[index])) {
                    return None;
                }
                continue;
            }
            Step::Write(_, value) => value.clone(),
            Step::Append(_, tail) => match (current, tail) {
                (Value::Null, _) => Value::from_iter([tail.clone()]),
                (Value::List(elements), _) => elements.iter().chain([tail]).cloned().collect(),
                (Value::Text(text), Value::Text(tail)) => Value::Text([&**text, tail].concat().into()),
                _ => return None,
            },
        };
        if value == *initial {
            after.remove(step.register());
        } else {
            after.insert(Arc::clone(step.register()), value);
        }
    }
    Some(after)
}

fn step_fencing_lock(grant: Grant, operation: &Operation, reply: Option<&Reply>) -> Option<Grant> {
    match operation {
        Operation::Acquire if !grant.held => match reply {
            Some(Reply::Value(Value::Integer(token))) => {
                let greater = grant.token.is_none_or(|before| *token > before);
                greater.then_some(Grant { held: true, token: Some(*token), is_lower_bound: false })
            }
            None | Some(Reply::Done) => {
                let min_token = grant.token.map_or(Some(i64::MIN), |before| before.checked_add(1));
                min_token.map(|min_token| Grant { held: true, token: Some(min_token), is_lower_bound: true })
            }
            Some(_) => None,
        },
        Operation::Release if grant.held && matches_done(reply) => {
            Some(Grant { held: false, is_lower_bound: false, ..grant })
        }
        Operation::ReleaseToken(token) if grant.held && matches_done(reply) => {
            let is_valid = grant.token.is_some_and(|granted| {
                if grant.is_lower_bound { *token >= granted } else { *token == granted }
            });
            is_valid.then_some(Grant { held: false, token: Some(*token), is_lower_bound: false })
        }
        _ => None,
    }
}

fn step_multi_register(
    initial: &Value,
    values: &BTreeMap<Arc<str>, Value>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Arc<str>, Value>> {
    match operation {
        Operation::MultiRead(names) => {
            let current = || names.iter().map(|name| values.get(name).unwrap_or(initial));
            let is_valid = match reply {
                None => true,
                Some(Reply::Value(Value::List(result))) => result.iter().eq(current()),
                Some(_) => false,
            };
            is_valid.then(|| values.clone())
        }
        Operation::MultiWrite(pairs) if matches_done(reply) => {
            let mut after = values.clone();
            for (name, value) in pairs.iter() {
                if value == initial {
                    after.remove(name);
                } else {
                    after.insert(Arc::clone(name), value.clone());
                }
            }
            Some(after)
        }
        _ => None,
    }
}

fn step_sequence(
    model: Model,
    before: &[Value],
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<Vec<Value>> {
    let appended = |element: &Value| {
        let mut after = Vec::with_capacity(before.len() + 1);
        after.extend_from_slice(before);
        after.push(element.clone());
        after
    };
    match (model, operation) {
        (Model::Queue, Operation::Enqueue(element))
        | (Model::Stack, Operation::Push(element))
        | (Model::List, Operation::Append(element))
        | (Model::Deque, Operation::PushAt(End::Back, element)) => {
            matches_done(reply).then(|| appended(element))
        }
        (Model::Queue, Operation::Dequeue) | (Model::Deque, Operation::PopAt(End::Front)) => {
            let (head, rest) = before.split_first().unwrap_or((&Value::Null, &[]));
            matches_value(reply, head).then(|| rest.to_vec())
        }
        (Model::Queue, Operation::Peek) | (Model::Deque, Operation::PeekAt(End::Front)) => {
            matches_value(reply, before.first().unwrap_or(&Value::Null)).then(|| before.to_vec())
        }
        (Model::Stack, Operation::Peek) | (Model::Deque, Operation::PeekAt(End::Back)) => {
            matches_value(reply, before.last().unwrap_or(&Value::Null)).then(|| before.to_vec())
        }
        (Model::Deque, Operation::PushAt(End::Front, element)) => {
            matches_done(reply).then(|| [element].into_iter().chain(before).cloned().collect())
        }
        (Model::Queue, Operation::Drain) => {
            let is_valid = match reply {
                None => true,
                Some(Reply::Value(result)) => elements(result).is_some_and(|result| result == before),
                Some(_) => false,
            };
            is_valid.then(Vec::new)
        }
        (Model::Stack, Operation::Pop) | (Model::Deque, Operation::PopAt(End::Back)) => {
            let (top, rest) = before.split_last().unwrap_or((&Value::Null, &[]));
            matches_value(reply, top).then(|| rest.to_vec())
        }
        (Model::List, Operation::Read) => {
            let is_valid = match reply {
                None => true,
                Some(Reply::Value(Value::Null)) => before.is_empty(),
                Some(Reply::Value(Value::List(result))) => **result == *before,
                Some(_) => false,
            };
            is_valid.then(|| before.to_vec())
        }
        _ => None,
    }
}

fn step_bag(
    is_multiset: bool,
    before: &BTreeMap<Value, usize>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Value, usize>> {
    let matches_reply = |expected| matches_done(reply) || matches_bool(reply, expected);
    match operation {
        Operation::Add(element) => {
            let count = before.get(element).copied().unwrap_or(0);
            let mut after = before.clone();
            after.insert(element.clone(), if is_multiset { count + 1 } else { 1 });
            matches_reply(is_multiset || count == 0).then_some(after)
        }
        Operation::Remove(element) => {
            let mut after = before.clone();
            let was_present = remove_one(&mut after, element);
            matches_reply(was_present).then_some(after)
        }
        Operation::Contains(element) => {
            matches_bool(reply, before.contains_key(element)).then(|| before.clone())
        }
        Operation::Read => {
            let is_valid = match reply {
                None => true,
                Some(Reply::Value(Value::Null)) => before.is_empty(),
                Some(Reply::Value(Value::List(result))) => has_same_elements(before, result),
                Some(_) => false,
            };
            is_valid.then(|| before.clone())
        }
        _ => None,
    }
}

/// Returns whether a list has exactly the elements of a bag, in any order.
fn has_same_elements(bag: &BTreeMap<Value, usize>, list: &[Value]) -> bool {
    // A search tries a read in many states, and most of them have another size.
    if bag.values().sum::<usize>() != list.len() {
        return false;
    }
    let mut sorted: Vec<&Value> = list.iter().collect();
    sorted.sort_unstable();
    sorted.into_iter().eq(bag.iter().flat_map(|(element, &count)| std::iter::repeat_n(element, count)))
}

/// Removes one occurrence of an element. Returns whether it was present.
fn remove_one(elements: &mut BTreeMap<Value, usize>, element: &Value) -> bool {
    match elements.get_mut(element) {
        None => false,
        Some(1) => elements.remove(element).is_some(),
        Some(count) => {
            *count -= 1;
            true
        }
    }
}

fn step_priority_queue(
    before: &BTreeMap<Value, usize>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Value, usize>> {
    let mut after = before.clone();
    match operation {
        Operation::Insert(element) => {
            *after.entry(element.clone()).or_insert(0) += 1;
            matches_done(reply).then_some(after)
        }
        Operation::Peek => {
            matches_value(reply, before.keys().next().unwrap_or(&Value::Null)).then_some(after)
        }
        Operation::ExtractMin => {
            let smallest = before.keys().next().cloned().unwrap_or_default();
            remove_one(&mut after, &smallest);
            matches_value(reply, &smallest).then_some(after)
        }
        _ => None,
    }
}

fn step_counter(count: i64, operation: &Operation, reply: Option<&Reply>) -> Option<i64> {
    match operation {
        Operation::Read => matches_value(reply, &Value::Integer(count)).then_some(count),
        Operation::Increment(amount) => {
            let after = count.checked_add(*amount)?;
            (matches_done(reply) || matches_value(reply, &Value::Integer(after))).then_some(after)
        }
        _ => None,
    }
}
