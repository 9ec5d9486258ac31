//! The replicated state machine.
//!
//! Any strategy that agrees on an order of operations can use it to provide a register, string, list, queue,
//! stack, priority queue, set, counter, multi-register, lock (with or without fencing tokens) or leader
//! election.
//!
//! This implementation is deliberately independent of the sequential specifications in `checker`. The two
//! share only the operation types, and a test in `experiment` compares them.
//!
//! Semantics:
//! - An object's first update determines its type. For example, an enqueue makes it a queue. Operations that
//!   the type does not support are rejected and have no effect. A write or delete replaces an object of
//!   any type with a register.
//! - An append adds an element if the object is a list, queue or stack. An object that has never been updated
//!   becomes a list if its initial value is a list, or if it is null and the appended value is not text. Any
//!   other append concatenates text or an integer to a text or null value, and yields text.
//! - Removing from an empty collection returns `null`.
//! - Locks are not re-entrant. If the initial value is an integer, a lock issues strictly increasing fencing
//!   tokens, starting with the next integer (Kleppmann, *How to do distributed locking*, 2016).

use std::collections::VecDeque;
use std::fmt::Write as _;
use std::sync::Arc;

use anachron_node::{Answer, Applied, Holder, Property, Refusal, State};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, End, Initial, Key, Operation, Reply, Value};

use super::digest;

/// A node's copy of the state machine: its objects and locks, by key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Store {
    /// The values of objects that have not been written.
    initial: Initial,
    /// The objects that have been updated.
    objects: SortedMap<Key, Object>,
    /// The locks that have been acquired at least once.
    locks: SortedMap<Key, Lock>,
    /// The count and digest of the updates applied so far, excluding rejected ones.
    applied: Applied,
}

/// The state of an object.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Object {
    /// A register, string, counter or elected leader.
    Value(Value),
    /// A list, queue (head first) or stack (bottom first).
    Sequence(VecDeque<Value>),
    /// A set or priority queue: each element with its multiplicity.
    Bag(SortedMap<Value, u64>),
    /// Several registers, by name.
    Registers(SortedMap<Arc<str>, Value>),
}

/// A lock that has been acquired at least once.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Lock {
    holder: Option<ClientId>,
    /// The latest fencing token, if the lock issues tokens.
    token: Option<i64>,
}

/// The object's type does not support the operation, or the result is not representable.
struct Mismatch;

type ApplyResult = Result<Reply, Mismatch>;

impl Store {
    /// Creates a store in which every object holds its initial value and every lock is free.
    pub fn new(initial: impl Into<Initial>) -> Self {
        let (initial, applied) = (initial.into(), Applied::default());
        Self { initial, objects: SortedMap::new(), locks: SortedMap::new(), applied }
    }

    /// Adds each lock's holder to `state` for display, and hides the raw client ID that
    /// [`contents`](Self::contents) reports for the lock.
    pub fn show(&self, state: &mut State) {
        for (&key, lock) in &self.locks {
            state.hide(Property::Value(key));
            let Lock { holder, token } = *lock;
            state.set_optional(
                Property::Holder(key),
                holder.map(|client| Holder { client, token, until: None }),
            );
        }
    }

    /// Returns the count and digest of the applied updates. Rejected operations are excluded, as are reads,
    /// which a node may serve locally.
    pub fn applied(&self) -> Applied {
        self.applied
    }

    /// Returns the value of an object. A collection is returned as a list of its elements, in order.
    pub fn read(&self, key: Key) -> Value {
        self.objects.get(&key).map_or_else(|| self.initial.get(key).clone(), Object::to_value)
    }

    /// Executes a read-only operation ([`Operation::is_read`]) and returns its response.
    pub fn observe(&self, key: Key, operation: &Operation) -> Answer {
        into_response(match (operation, self.objects.get(&key)) {
            (Operation::Read, _) => Ok(Reply::Value(self.read(key))),
            (Operation::Contains(_), None) => Ok(Reply::Answer(false)),
            (Operation::Contains(element), Some(Object::Bag(elements))) => {
                Ok(Reply::Answer(elements.contains_key(element)))
            }
            (Operation::MultiRead(names), None) => {
                Ok(Reply::Value(names.iter().map(|_| self.initial.get(key).clone()).collect()))
            }
            (Operation::MultiRead(names), Some(Object::Registers(registers))) => {
                let values =
                    names.iter().map(|name| registers.get(name).unwrap_or(self.initial.get(key)).clone());
                Ok(Reply::Value(values.collect()))
            }
            (Operation::PeekAt(end), object) => peek(object, self.initial.get(key), *end),
            _ => Err(Mismatch),
        })
    }

    /// Applies an operation from `client` and returns the response. This is deterministic, so equal stores
    /// remain equal.
    pub fn apply(&mut self, client: ClientId, key: Key, operation: &Operation) -> Answer {
        let response = self.execute(client, key, operation);
        if !operation.is_read() && !matches!(response, Answer::Refused(_)) {
            let Applied { changes, digest: before } = self.applied;
            self.applied =
                Applied { changes: changes + 1, digest: digest(&(before, client, key, operation)) };
        }
        response
    }

    fn execute(&mut self, client: ClientId, key: Key, operation: &Operation) -> Answer {
        match operation {
            Operation::Read | Operation::Contains(_) | Operation::MultiRead(_) | Operation::PeekAt(_) => {
                self.observe(key, operation)
            }
            Operation::Acquire => self.acquire(client, key),
            Operation::Release => self.release(key, |lock| lock.holder == Some(client)),
            Operation::ReleaseToken(token) => {
                self.release(key, |lock| lock.holder.is_some() && lock.token == Some(*token))
            }
            _ => into_response(self.update(key, operation)),
        }
    }

    fn update(&mut self, key: Key, operation: &Operation) -> ApplyResult {
        match operation {
            Operation::Write(value) => {
                self.set(key, value.clone());
                Ok(Reply::Done)
            }
            // A deleted key is null, regardless of its initial value.
            Operation::Delete => {
                self.set(key, Value::Null);
                Ok(Reply::Done)
            }
            Operation::CompareAndSet { expected, new } => {
                let swaps = self.value(key)? == expected;
                if swaps {
                    self.set(key, new.clone());
                }
                Ok(Reply::Answer(swaps))
            }
            Operation::Claim(candidate) => {
                let leader = self.value(key)?;
                let wins = *leader == Value::Null || leader == candidate;
                if wins {
                    self.set(key, candidate.clone());
                }
                Ok(Reply::Answer(wins))
            }
            Operation::Resign(candidate) => {
                let was_leader = self.value(key)? == candidate;
                if was_leader {
                    self.set(key, Value::Null);
                }
                Ok(Reply::Answer(was_leader))
            }
            Operation::Increment(amount) => {
                let count = match self.value(key)? {
                    Value::Null => 0,
                    Value::Integer(count) => *count,
                    _ => return Err(Mismatch),
                };
                let count = Value::Integer(count.checked_add(*amount).ok_or(Mismatch)?);
                self.set(key, count.clone());
                Ok(Reply::Value(count))
            }
            Operation::Append(tail) => self.append(key, tail),
            Operation::Enqueue(element) | Operation::Push(element) | Operation::PushAt(End::Back, element) => {
                self.sequence(key)?.push_back(element.clone());
                Ok(Reply::Done)
            }
            Operation::Dequeue | Operation::PopAt(End::Front) => {
                Ok(Reply::Value(self.sequence(key)?.pop_front().unwrap_or_default()))
            }
            Operation::Pop | Operation::PopAt(End::Back) => {
                Ok(Reply::Value(self.sequence(key)?.pop_back().unwrap_or_default()))
            }
            Operation::PushAt(End::Front, element) => {
                self.sequence(key)?.push_front(element.clone());
                Ok(Reply::Done)
            }
            Operation::Drain => Ok(Reply::Value(self.sequence(key)?.drain(..).collect())),
            Operation::Transaction(_)
            | Operation::Interactive(_) | Operation::Command(_) | Operation::Custom { .. } | Operation::Raw(_)
            | Operation::AcquireAs(_)
            | Operation::ReleaseAs(_)
            | Operation::AcquirePermits(_)
            // `Peek` is ambiguous: which end it reads depends on whether the object is a queue or a stack.
            | Operation::Peek
            | Operation::ReleasePermits(_) => Err(Mismatch),
            Operation::Add(element) => Ok(Reply::Answer(self.bag(key)?.insert(element.clone(), 1).is_none())),
            Operation::Remove(element) => Ok(Reply::Answer(self.bag(key)?.remove(element).is_some())),
            Operation::Insert(element) => {
                *self.bag(key)?.entry(element.clone()).or_insert(0) += 1;
                Ok(Reply::Done)
            }
            Operation::ExtractMin => {
                let elements = self.bag(key)?;
                let Some((element, copies)) = elements.iter_mut().next() else {
                    return Ok(Reply::Value(Value::Null));
                };
                let element = element.clone();
                *copies -= 1;
                if *copies == 0 {
                    elements.pop_first();
                }
                Ok(Reply::Value(element))
            }
            Operation::MultiWrite(pairs) => {
                let empty = Object::Registers(SortedMap::new());
                let Object::Registers(registers) = self.objects.entry(key).or_insert(empty) else {
                    return Err(Mismatch);
                };
                registers.extend(pairs.iter().cloned());
                Ok(Reply::Done)
            }
            Operation::Read
            | Operation::Contains(_)
            | Operation::MultiRead(_)
            | Operation::PeekAt(_)
            | Operation::Acquire
            | Operation::Release
            | Operation::ReleaseToken(_) => unreachable!("reads and lock operations are handled by the caller"),
        }
    }

    /// Returns the value of a register.
    fn value(&self, key: Key) -> Result<&Value, Mismatch> {
        match self.objects.get(&key) {
            None => Ok(self.initial.get(key)),
            Some(Object::Value(value)) => Ok(value),
            Some(_) => Err(Mismatch),
        }
    }

    fn set(&mut self, key: Key, value: Value) {
        self.objects.insert(key, Object::Value(value));
    }

    /// Returns the elements of a sequence, creating it if the object has never been updated.
    fn sequence(&mut self, key: Key) -> Result<&mut VecDeque<Value>, Mismatch> {
        let create = || {
            Object::Sequence(match self.initial.get(key) {
                Value::List(elements) => elements.iter().cloned().collect(),
                _ => VecDeque::new(),
            })
        };
        match self.objects.entry(key).or_insert_with(create) {
            Object::Sequence(elements) => Ok(elements),
            _ => Err(Mismatch),
        }
    }

    /// Returns the elements of a bag, creating it if the object has never been updated.
    fn bag(&mut self, key: Key) -> Result<&mut SortedMap<Value, u64>, Mismatch> {
        match self.objects.entry(key).or_insert(Object::Bag(SortedMap::new())) {
            Object::Bag(elements) => Ok(elements),
            _ => Err(Mismatch),
        }
    }

    fn append(&mut self, key: Key, tail: &Value) -> ApplyResult {
        let initial = self.initial.get(key);
        let new_text = match (self.objects.get(&key), tail) {
            (Some(Object::Sequence(_)), _) => None,
            (None, _) if matches!(initial, Value::List(_)) => None,
            (None, tail) if *initial == Value::Null && !matches!(tail, Value::Text(_)) => None,
            (Some(Object::Value(value)), tail) => Some(concat_text(value, tail).ok_or(Mismatch)?),
            (None, tail) => Some(concat_text(initial, tail).ok_or(Mismatch)?),
            (Some(_), _) => return Err(Mismatch),
        };
        match new_text {
            Some(text) => self.set(key, text),
            None => self.sequence(key)?.push_back(tail.clone()),
        }
        Ok(Reply::Done)
    }

    /// Acquires the lock if it is free. A second acquire by the holder is also rejected, which exposes
    /// requests that are executed twice.
    fn acquire(&mut self, client: ClientId, key: Key) -> Answer {
        let initial_token = match self.initial.get(key) {
            Value::Integer(number) => Some(*number),
            _ => None,
        };
        let lock = self.locks.entry(key).or_insert(Lock { holder: None, token: initial_token });
        if lock.holder.is_some() {
            return Answer::Refused(Refusal::LockState);
        }
        let Some(last_token) = lock.token else {
            lock.holder = Some(client);
            return Answer::Ok(Reply::Done);
        };
        // A lock that has run out of tokens can never be acquired again.
        let Some(token) = last_token.checked_add(1) else { return Answer::Refused(Refusal::LockState) };
        *lock = Lock { holder: Some(client), token: Some(token) };
        Answer::Ok(Reply::Value(Value::Integer(token)))
    }

    fn release(&mut self, key: Key, is_holder: impl Fn(&Lock) -> bool) -> Answer {
        match self.locks.get_mut(&key).filter(|lock| is_holder(lock)) {
            Some(lock) => {
                lock.holder = None;
                Answer::Ok(Reply::Done)
            }
            None => Answer::Refused(Refusal::LockState),
        }
    }

    /// Returns the value of every updated object, by key. A held lock's value is its holder's client ID.
    pub fn contents(&self) -> Vec<(Key, Value)> {
        let mut contents: SortedMap<Key, Value> =
            self.objects.iter().map(|(&key, object)| (key, object.to_value())).collect();
        for (&key, lock) in &self.locks {
            if let Some(holder) = lock.holder {
                contents.insert(key, Value::Integer(i64::from(holder.0)));
            }
        }
        contents.into_iter().collect()
    }
}

impl Object {
    /// Returns the value that a read sees.
    fn to_value(&self) -> Value {
        match self {
            Self::Value(value) => value.clone(),
            Self::Sequence(elements) => elements.iter().cloned().collect(),
            Self::Bag(elements) => {
                let to_usize = |count: u64| usize::try_from(count).expect("the element count fits in usize");
                elements
                    .iter()
                    .flat_map(|(element, &count)| std::iter::repeat_n(element.clone(), to_usize(count)))
                    .collect()
            }
            Self::Registers(registers) => {
                let pair = |(name, value): (&Arc<str>, &Value)| {
                    Value::from_iter([Value::Text(Arc::clone(name)), value.clone()])
                };
                registers.iter().map(pair).collect()
            }
        }
    }
}

fn into_response(result: ApplyResult) -> Answer {
    match result {
        Ok(reply) => Answer::Ok(reply),
        Err(Mismatch) => Answer::Refused(Refusal::Unsupported),
    }
}

/// Returns the element at one end of a sequence without removing it.
fn peek(object: Option<&Object>, initial: &Value, end: End) -> ApplyResult {
    let (front, back) = match (object, initial) {
        (Some(Object::Sequence(elements)), _) => (elements.front(), elements.back()),
        (None, Value::List(elements)) => (elements.first(), elements.last()),
        (None, _) => (None, None),
        (Some(_), _) => return Err(Mismatch),
    };
    let element = if end == End::Front { front } else { back };
    Ok(Reply::Value(element.cloned().unwrap_or_default()))
}

/// Appends `tail`, which may be text or an integer, to the text `value`. Null counts as empty text. Returns
/// `None` for other types.
fn concat_text(value: &Value, tail: &Value) -> Option<Value> {
    let head = match value {
        Value::Null => "",
        Value::Text(text) => text,
        Value::Integer(_) | Value::Literal(_) | Value::List(_) => return None,
    };
    let mut joined = String::from(head);
    match tail {
        Value::Text(text) => joined.push_str(text),
        Value::Integer(number) => write!(joined, "{number}").expect("writing to a string"),
        Value::Null | Value::Literal(_) | Value::List(_) => return None,
    }
    Some(Value::Text(joined.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: Key = Key(0);
    const ALICE: ClientId = ClientId(0);
    const BOB: ClientId = ClientId(1);

    #[test]
    fn lock_is_exclusive_and_only_holder_can_release() {
        let mut store = Store::default();
        let done = Answer::Ok(Reply::Done);
        let rejected = Answer::Refused(Refusal::LockState);
        assert_eq!(store.apply(ALICE, KEY, &Operation::Acquire), done);
        assert_eq!(store.apply(ALICE, KEY, &Operation::Acquire), rejected);
        assert_eq!(store.apply(BOB, KEY, &Operation::Acquire), rejected);
        assert_eq!(store.apply(BOB, KEY, &Operation::Release), rejected);
        assert_eq!(store.apply(ALICE, KEY, &Operation::Release), done);
        assert_eq!(store.apply(BOB, KEY, &Operation::Acquire), done);
        assert_eq!(store.contents(), vec![(KEY, Value::Integer(1))]);
    }

    #[test]
    fn compare_and_set_uses_initial_value() {
        let mut store = Store::new(Value::Integer(0));
        let cas =
            |expected: i64, new: i64| Operation::CompareAndSet { expected: expected.into(), new: new.into() };
        assert_eq!(store.apply(ALICE, KEY, &cas(1, 2)), Answer::Ok(Reply::Answer(false)));
        assert_eq!(store.apply(ALICE, KEY, &cas(0, 2)), Answer::Ok(Reply::Answer(true)));
        assert_eq!(store.read(KEY), Value::Integer(2));
    }

    #[test]
    fn append_concatenates_text_and_rejects_other_types() {
        let mut store = Store::default();
        assert_eq!(store.apply(ALICE, KEY, &Operation::Append("a".into())), Answer::Ok(Reply::Done));
        assert_eq!(store.apply(ALICE, KEY, &Operation::Append("b".into())), Answer::Ok(Reply::Done));
        assert_eq!(store.read(KEY), Value::from("ab"));
        store.apply(ALICE, KEY, &Operation::Write(1.into()));
        let response = store.apply(ALICE, KEY, &Operation::Append("c".into()));
        assert_eq!(response, Answer::Refused(Refusal::Unsupported));
    }

    #[test]
    fn tokens_increase_and_only_latest_can_release() {
        let mut store = Store::new(Value::Integer(33));
        let token = |number: i64| Answer::Ok(Reply::Value(number.into()));
        let rejected = Answer::Refused(Refusal::LockState);
        assert_eq!(store.apply(ALICE, KEY, &Operation::Acquire), token(34));
        assert_eq!(store.apply(ALICE, KEY, &Operation::ReleaseToken(33)), rejected);
        assert_eq!(store.apply(ALICE, KEY, &Operation::ReleaseToken(34)), Answer::Ok(Reply::Done));
        assert_eq!(store.apply(ALICE, KEY, &Operation::ReleaseToken(34)), rejected);
        assert_eq!(store.apply(BOB, KEY, &Operation::Acquire), token(35));
        assert_eq!(store.apply(ALICE, KEY, &Operation::ReleaseToken(34)), rejected);
        assert_eq!(store.apply(BOB, KEY, &Operation::Release), Answer::Ok(Reply::Done));
        let mut exhausted = Store::new(Value::Integer(i64::MAX));
        assert_eq!(exhausted.apply(ALICE, KEY, &Operation::Acquire), rejected);
    }

    #[test]
    fn unsupported_operation_is_rejected_without_effect() {
        let mut store = Store::default();
        let element = || Value::Integer(1);
        let rejected = Answer::Refused(Refusal::Unsupported);
        let updates =
            [Operation::Enqueue(element()), Operation::Add(element()), Operation::Increment(i64::MAX)];
        for (key, first) in (0..).map(Key).zip(&updates) {
            store.apply(ALICE, key, first);
            let before = store.clone();
            for (other, operation) in (0..).map(Key).zip(&updates) {
                if other != key {
                    assert_eq!(store.apply(ALICE, key, operation), rejected, "{operation:?} after {first:?}");
                }
            }
            assert_eq!(store, before);
        }
        assert_eq!(store.apply(ALICE, Key(2), &Operation::Increment(1)), rejected, "the counter overflows");
    }

    #[test]
    fn append_yields_list_for_numbers_or_initial_list() {
        let mut store = Store::default();
        for number in [7, 8] {
            store.apply(ALICE, KEY, &Operation::Append(number.into()));
        }
        assert_eq!(store.read(KEY), [7, 8].map(Value::Integer).into_iter().collect());
        let mut store = Store::new(Value::from_iter([Value::from("a")]));
        store.apply(ALICE, KEY, &Operation::Append("b".into()));
        assert_eq!(store.read(KEY), ["a", "b"].map(Value::from).into_iter().collect());
    }
}
