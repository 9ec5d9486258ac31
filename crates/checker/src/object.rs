//! Defines what each operation does to each kind of object, one clause an operation.
//!
//! The methods of `decide` compile this definition to integers, `proof` replays operations in its own way, and tests
//! hold all three together.
//!
//! Where the literature leaves a choice:
//! - *Appends to texts*: an append to `null` leaves the appended text, and an append to a text leaves the two joined.
//!   An append to any other value can't take effect. (Porcupine's key-value store starts every key as `""`,
//!   Anachron's as `null`.)
//! - *Taking from an empty collection* answers `null`, and `null` is no element.
//! - *A mutex* does not know its holder. A lock with fencing tokens knows it by the token, if a release names one.
//! - *A grant whose token is not known* got the smallest token possible. Any larger one allows less, so one state
//!   stands for all.
//! - *A semaphore* never has more permits than at the start. One that starts without any only counts: whoever gives a permit makes
//!   it.
//! - *Draining a queue* takes all that is there at one moment.
//! - *An append within a transaction* begins a list where nothing is. Nothing is read as `null` or `[]`.
//! - *Leadership*: a claim by the present leader is granted again.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use anachron_vocabulary::{End, Operation, Reply, Step, Value};

use crate::memory::bytes;
use crate::{Model, Specification};

/// What an object holds.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ObjectState {
    /// A register, a key's value, or the leader (`null` if there is none).
    Holds(Value),
    /// A lock that is free.
    Free,
    /// A lock that is held.
    Held,
    /// A lock with fencing tokens.
    Fenced(Grant),
    /// Registers that were written, by name.
    Registers(BTreeMap<Arc<str>, Value>),
    /// The elements of a queue (head first), a stack (bottom first), a deque (front first) or a list.
    Sequence(Vec<Value>),
    /// The elements of a set, a multiset or a priority queue, and how often each is there (at least once).
    Bag(BTreeMap<Value, usize>),
    /// A counter, or the permits of a semaphore that are free.
    Count(i64),
    /// A reentrant lock that this owner holds, and how often it was taken.
    HeldBy(Value, u64),
}

impl ObjectState {
    /// Bytes that it takes beside its own size. Half of a tree's places may be empty.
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

/// The state in a few characters: `5`, `free`, `held, token 7`, `a=1, b=2`, `[1, 2]`.
impl fmt::Display for ObjectState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |shown: Vec<String>| shown.join(", ");
        match self {
            Self::Holds(value) => value.fmt(f),
            Self::Free => f.write_str("free"),
            Self::Held => f.write_str("held"),
            Self::Fenced(Grant { held, token, .. }) => {
                f.write_str(if *held { "held" } else { "free" })?;
                token.map_or(Ok(()), |token| write!(f, ", token {token}"))
            }
            Self::Registers(values) => {
                f.write_str(&list(values.iter().map(|(name, value)| format!("{name}={value}")).collect()))
            }
            Self::Sequence(elements) => {
                write!(f, "[{}]", list(elements.iter().map(ToString::to_string).collect()))
            }
            Self::Bag(elements) => {
                let shown = elements.iter().flat_map(|(element, &times)| vec![element.to_string(); times]);
                write!(f, "{{{}}}", list(shown.collect()))
            }
            Self::Count(count) => count.fmt(f),
            Self::HeldBy(owner, 1) => write!(f, "held by {owner}"),
            Self::HeldBy(owner, times) => write!(f, "held by {owner}, hold count {times}"),
        }
    }
}

/// The latest grant of a lock with fencing tokens.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Grant {
    /// True if the lock is held.
    pub held: bool,
    /// The token of the latest grant, or the least that it can have been. `None` before the first.
    pub token: Option<i64>,
    /// True if the lock is held with a token that is not known: at least `token`.
    pub at_least: bool,
}

/// One object of the vocabulary.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Object {
    /// What kind of object.
    pub model: Model,
    /// What it holds before the first operation, where [`Model::has_initial`] says that this makes sense.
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
            Model::FencingLock => ObjectState::Fenced(Grant { held: false, token: None, at_least: false }),
            Model::Queue | Model::Stack | Model::Deque => ObjectState::Sequence(Vec::new()),
            Model::List => ObjectState::Sequence(elements(&self.initial).unwrap_or_default()),
            Model::Set | Model::Multiset | Model::PriorityQueue => ObjectState::Bag(BTreeMap::new()),
            Model::Counter | Model::Semaphore => ObjectState::Count(number(&self.initial)),
        }
    }

    fn step(&self, state: &ObjectState, operation: &Operation, reply: Option<&Reply>) -> Option<ObjectState> {
        use ObjectState::{Bag, Count, Fenced, Free, Held, HeldBy, Holds, Registers, Sequence};
        match state {
            Holds(value) if self.model == Model::LeaderRegister => {
                leadership(value, operation, reply).map(Holds)
            }
            Holds(owner) if self.model == Model::OwnedLock => owned(owner, operation, reply).map(Holds),
            Holds(value) => register(value, operation, reply).map(Holds),
            Free | HeldBy(..) if self.model == Model::ReentrantLock => reentrant(state, operation, reply),
            HeldBy(..) => None,
            Free => (*operation == Operation::Acquire && is_done(reply)).then_some(Held),
            Held => (*operation == Operation::Release && is_done(reply)).then_some(Free),
            Fenced(grant) => fenced(*grant, operation, reply).map(Fenced),
            Registers(values) if self.model == Model::Transactions => {
                transaction(&self.initial, values, operation, reply).map(Registers)
            }
            Registers(values) => registers(&self.initial, values, operation, reply).map(Registers),
            Sequence(elements) => sequence(self.model, elements, operation, reply).map(Sequence),
            Bag(elements) if self.model == Model::PriorityQueue => {
                priority_queue(elements, operation, reply).map(Bag)
            }
            Bag(elements) => bag(self.model == Model::Multiset, elements, operation, reply).map(Bag),
            Count(free) if self.model == Model::Semaphore => {
                semaphore(number(&self.initial), *free, operation, reply).map(Count)
            }
            Count(count) => counter(*count, operation, reply).map(Count),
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
            _ => false,
        }
    }

    fn bytes(&self, state: &ObjectState) -> usize {
        state.bytes()
    }
}

/// True if an operation that tells nothing may have answered this.
fn is_done(reply: Option<&Reply>) -> bool {
    matches!(reply, None | Some(Reply::Done))
}

/// True if a question may have been answered like this.
fn answers(reply: Option<&Reply>, truth: bool) -> bool {
    reply.is_none_or(|reply| *reply == Reply::Answer(truth))
}

/// True if a value may have been answered like this.
fn shows(reply: Option<&Reply>, value: &Value) -> bool {
    match reply {
        None => true,
        Some(Reply::Value(shown)) => shown == value,
        Some(_) => false,
    }
}

/// The number that a counter or a semaphore starts with.
fn number(initial: &Value) -> i64 {
    if let Value::Integer(number) = initial { *number } else { 0 }
}

/// The elements that a value lists; nothing is an empty list.
pub(crate) fn elements(value: &Value) -> Option<Vec<Value>> {
    match value {
        Value::Null => Some(Vec::new()),
        Value::List(elements) => Some(elements.to_vec()),
        _ => None,
    }
}

fn register(value: &Value, operation: &Operation, reply: Option<&Reply>) -> Option<Value> {
    match operation {
        Operation::Read => shows(reply, value).then(|| value.clone()),
        Operation::Write(new) => is_done(reply).then(|| new.clone()),
        Operation::Delete => is_done(reply).then_some(Value::Null),
        Operation::CompareAndSet { expected, new } => {
            let swapped = value == expected;
            answers(reply, swapped).then(|| if swapped { new.clone() } else { value.clone() })
        }
        Operation::Append(suffix) if is_done(reply) => match (value, suffix) {
            (Value::Null, Value::Text(_)) => Some(suffix.clone()),
            (Value::Text(text), Value::Text(suffix)) => Some(Value::Text([&**text, suffix].concat().into())),
            _ => None,
        },
        _ => None,
    }
}

fn leadership(leader: &Value, operation: &Operation, reply: Option<&Reply>) -> Option<Value> {
    match operation {
        Operation::Read => shows(reply, leader).then(|| leader.clone()),
        Operation::Claim(candidate) => {
            let won = *leader == Value::Null || leader == candidate;
            answers(reply, won).then(|| if won { candidate.clone() } else { leader.clone() })
        }
        Operation::Resign(candidate) => {
            let was_leader = leader == candidate;
            answers(reply, was_leader).then(|| if was_leader { Value::Null } else { leader.clone() })
        }
        _ => None,
    }
}

fn owned(holder: &Value, operation: &Operation, reply: Option<&Reply>) -> Option<Value> {
    match operation {
        Operation::AcquireAs(owner) if *holder == Value::Null && is_done(reply) => Some(owner.clone()),
        Operation::ReleaseAs(owner) if holder == owner && is_done(reply) => Some(Value::Null),
        _ => None,
    }
}

fn reentrant(state: &ObjectState, operation: &Operation, reply: Option<&Reply>) -> Option<ObjectState> {
    use ObjectState::{Free, HeldBy};
    if !is_done(reply) {
        return None;
    }
    match (state, operation) {
        (Free, Operation::AcquireAs(owner)) => Some(HeldBy(owner.clone(), 1)),
        (HeldBy(holder, times), Operation::AcquireAs(owner)) if holder == owner => {
            Some(HeldBy(holder.clone(), times + 1))
        }
        (HeldBy(holder, 1), Operation::ReleaseAs(owner)) if holder == owner => Some(Free),
        (HeldBy(holder, times), Operation::ReleaseAs(owner)) if holder == owner => {
            Some(HeldBy(holder.clone(), times - 1))
        }
        _ => None,
    }
}

fn semaphore(permits: i64, free: i64, operation: &Operation, reply: Option<&Reply>) -> Option<i64> {
    let after = match operation {
        Operation::AcquirePermits(taken) => free.checked_sub(*taken)?,
        Operation::ReleasePermits(given) => free.checked_add(*given)?,
        _ => return None,
    };
    (is_done(reply) && 0 <= after && (after <= permits || permits == 0)).then_some(after)
}

fn transaction(
    initial: &Value,
    before: &BTreeMap<Arc<str>, Value>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Arc<str>, Value>> {
    let Operation::Transaction(steps) = operation else { return None };
    let shown = match reply {
        None => None,
        Some(Reply::Value(Value::List(shown))) if shown.len() == steps.len() => Some(shown),
        Some(_) => return None,
    };
    let mut after = before.clone();
    for (index, step) in steps.iter().enumerate() {
        let held = after.get(step.register()).unwrap_or(initial);
        let value = match step {
            Step::Read(_) => {
                let is_empty = |value: &Value| *value == Value::Null || *value == Value::from_iter([]);
                let fits = |shown: &Value| shown == held || is_empty(held) && is_empty(shown);
                if shown.is_some_and(|shown| !fits(&shown[index])) {
                    return None;
                }
                continue;
            }
            Step::Write(_, value) => value.clone(),
            Step::Append(_, tail) => match (held, tail) {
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

fn fenced(grant: Grant, operation: &Operation, reply: Option<&Reply>) -> Option<Grant> {
    match operation {
        Operation::Acquire if !grant.held => match reply {
            Some(Reply::Value(Value::Integer(token))) => {
                let greater = grant.token.is_none_or(|before| *token > before);
                greater.then_some(Grant { held: true, token: Some(*token), at_least: false })
            }
            None | Some(Reply::Done) => {
                let least = grant.token.map_or(Some(i64::MIN), |before| before.checked_add(1));
                least.map(|least| Grant { held: true, token: Some(least), at_least: true })
            }
            Some(_) => None,
        },
        Operation::Release if grant.held && is_done(reply) => {
            Some(Grant { held: false, at_least: false, ..grant })
        }
        Operation::ReleaseToken(token) if grant.held && is_done(reply) => {
            let fits =
                grant.token.is_some_and(|held| if grant.at_least { *token >= held } else { *token == held });
            fits.then_some(Grant { held: false, token: Some(*token), at_least: false })
        }
        _ => None,
    }
}

fn registers(
    initial: &Value,
    values: &BTreeMap<Arc<str>, Value>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Arc<str>, Value>> {
    match operation {
        Operation::MultiRead(names) => {
            let held = || names.iter().map(|name| values.get(name).unwrap_or(initial));
            let fits = match reply {
                None => true,
                Some(Reply::Value(Value::List(shown))) => shown.iter().eq(held()),
                Some(_) => false,
            };
            fits.then(|| values.clone())
        }
        Operation::MultiWrite(pairs) if is_done(reply) => {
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

fn sequence(
    model: Model,
    before: &[Value],
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<Vec<Value>> {
    let with = |element: &Value| {
        let mut after = Vec::with_capacity(before.len() + 1);
        after.extend_from_slice(before);
        after.push(element.clone());
        after
    };
    match (model, operation) {
        (Model::Queue, Operation::Enqueue(element))
        | (Model::Stack, Operation::Push(element))
        | (Model::List, Operation::Append(element))
        | (Model::Deque, Operation::PushAt(End::Back, element)) => is_done(reply).then(|| with(element)),
        (Model::Queue, Operation::Dequeue) | (Model::Deque, Operation::PopAt(End::Front)) => {
            let (head, rest) = before.split_first().unwrap_or((&Value::Null, &[]));
            shows(reply, head).then(|| rest.to_vec())
        }
        (Model::Queue, Operation::Peek) | (Model::Deque, Operation::PeekAt(End::Front)) => {
            shows(reply, before.first().unwrap_or(&Value::Null)).then(|| before.to_vec())
        }
        (Model::Stack, Operation::Peek) | (Model::Deque, Operation::PeekAt(End::Back)) => {
            shows(reply, before.last().unwrap_or(&Value::Null)).then(|| before.to_vec())
        }
        (Model::Deque, Operation::PushAt(End::Front, element)) => {
            is_done(reply).then(|| [element].into_iter().chain(before).cloned().collect())
        }
        (Model::Queue, Operation::Drain) => {
            let fits = match reply {
                None => true,
                Some(Reply::Value(shown)) => elements(shown).is_some_and(|shown| shown == before),
                Some(_) => false,
            };
            fits.then(Vec::new)
        }
        (Model::Stack, Operation::Pop) | (Model::Deque, Operation::PopAt(End::Back)) => {
            let (top, rest) = before.split_last().unwrap_or((&Value::Null, &[]));
            shows(reply, top).then(|| rest.to_vec())
        }
        (Model::List, Operation::Read) => {
            let fits = match reply {
                None => true,
                Some(Reply::Value(Value::Null)) => before.is_empty(),
                Some(Reply::Value(Value::List(shown))) => **shown == *before,
                Some(_) => false,
            };
            fits.then(|| before.to_vec())
        }
        _ => None,
    }
}

fn bag(
    counts: bool,
    before: &BTreeMap<Value, usize>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Value, usize>> {
    let tells = |truth| is_done(reply) || answers(reply, truth);
    match operation {
        Operation::Add(element) => {
            let times = before.get(element).copied().unwrap_or(0);
            let mut after = before.clone();
            after.insert(element.clone(), if counts { times + 1 } else { 1 });
            tells(counts || times == 0).then_some(after)
        }
        Operation::Remove(element) => {
            let mut after = before.clone();
            let was_there = take(&mut after, element);
            tells(was_there).then_some(after)
        }
        Operation::Contains(element) => answers(reply, before.contains_key(element)).then(|| before.clone()),
        Operation::Read => {
            let fits = match reply {
                None => true,
                Some(Reply::Value(shown)) => elements(shown).is_some_and(|mut shown| {
                    shown.sort_unstable();
                    let held =
                        before.iter().flat_map(|(element, times)| std::iter::repeat_n(element, *times));
                    shown.iter().eq(held)
                }),
                Some(_) => false,
            };
            fits.then(|| before.clone())
        }
        _ => None,
    }
}

/// Takes an element out once, and says whether it was there.
fn take(elements: &mut BTreeMap<Value, usize>, element: &Value) -> bool {
    match elements.get_mut(element) {
        None => false,
        Some(1) => elements.remove(element).is_some(),
        Some(times) => {
            *times -= 1;
            true
        }
    }
}

fn priority_queue(
    before: &BTreeMap<Value, usize>,
    operation: &Operation,
    reply: Option<&Reply>,
) -> Option<BTreeMap<Value, usize>> {
    let mut after = before.clone();
    match operation {
        Operation::Insert(element) => {
            *after.entry(element.clone()).or_insert(0) += 1;
            is_done(reply).then_some(after)
        }
        Operation::Peek => shows(reply, before.keys().next().unwrap_or(&Value::Null)).then_some(after),
        Operation::ExtractMin => {
            let smallest = before.keys().next().cloned().unwrap_or_default();
            take(&mut after, &smallest);
            shows(reply, &smallest).then_some(after)
        }
        _ => None,
    }
}

fn counter(count: i64, operation: &Operation, reply: Option<&Reply>) -> Option<i64> {
    match operation {
        Operation::Read => shows(reply, &Value::Integer(count)).then_some(count),
        Operation::Increment(amount) => {
            let after = count.checked_add(*amount)?;
            (is_done(reply) || shows(reply, &Value::Integer(after))).then_some(after)
        }
        _ => None,
    }
}
