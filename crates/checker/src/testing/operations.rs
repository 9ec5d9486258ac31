//! Random operations and replies for each model, shared by tests, benchmarks and the fuzzer.
//!
//! Linearizable histories use [`next_operation`] and [`execute`]. Small random ones, about half of which are
//! not linearizable, use [`arbitrary_operation`] and [`arbitrary_reply`].

use std::collections::BTreeMap;
use std::sync::Arc;

use anachron_vocabulary::{End, Operation, Reply, Step, Value};

use super::{Shape, TestRng};
use crate::{Model, Object, ObjectState, Specification};

/// Returns whether a counterexample for this model may omit most earlier operations. For each such model, the
/// verifier has a rule that justifies the omissions.
pub fn has_small_counterexamples(model: Model) -> bool {
    matches!(
        model,
        Model::Register
            | Model::CasRegister
            | Model::KeyValue
            | Model::MultiRegister
            | Model::Mutex
            | Model::OwnedLock
            | Model::FencingLock
            | Model::LeaderRegister
            | Model::Queue
            | Model::Stack
            | Model::PriorityQueue
            | Model::Set
            | Model::Multiset
            | Model::Counter
            | Model::List
    )
}

/// The register names of a multi-register.
const REGISTERS: [&str; 4] = ["a", "b", "c", "d"];

/// Returns one or two distinct register names.
#[inline]
fn random_registers(rng: &mut TestRng) -> Vec<Arc<str>> {
    let start = rng.index(REGISTERS.len());
    let count = 1 + rng.index(2);
    (start..start + count).map(|index| REGISTERS[index % REGISTERS.len()].into()).collect()
}

/// Generates a plausible next operation for an object in `state`.
#[inline]
pub(super) fn next_operation(shape: &Shape, rng: &mut TestRng, state: &ObjectState) -> Operation {
    let fresh = i64::try_from(rng.next_u64() >> 8).expect("56 bits fit in i64");
    let mut value = || {
        let number = if shape.values == 0 {
            fresh
        } else {
            i64::try_from(rng.below(shape.values)).expect("the value fits in i64")
        };
        Value::Integer(number)
    };
    let (first, second) = (value(), value());
    let text = |value: &Value| Value::Text(format!("{value},").into());
    // Half of the time, pick a value that the object contains at the time of the call.
    let pick = |rng: &mut TestRng, first: Value| match state {
        ObjectState::Holds(value) if rng.permille(500) && *value != Value::Null => value.clone(),
        ObjectState::Bag(elements) if rng.permille(500) => elements.keys().next().cloned().unwrap_or(first),
        _ => first,
    };
    match (shape.model, rng.below(3)) {
        (Model::Register, 0 | 1)
        | (Model::CasRegister | Model::KeyValue | Model::LeaderRegister | Model::Counter | Model::List, 0) => {
            Operation::Read
        }
        (Model::Register, _) | (Model::CasRegister, 1) => Operation::Write(first),
        (Model::CasRegister, _) => {
            // Half of the time, expect the value at the time of the call.
            let expected = match state {
                ObjectState::Holds(value) if rng.permille(500) => value.clone(),
                _ => first,
            };
            Operation::CompareAndSet { expected, new: second }
        }
        (Model::KeyValue, 1) if rng.permille(200) => Operation::Write(text(&first)),
        (Model::KeyValue, 1) if rng.permille(30) => Operation::Delete,
        (Model::KeyValue, _) => Operation::Append(text(&first)),
        (Model::MultiRegister, 0 | 1) => Operation::MultiRead(random_registers(rng).into()),
        (Model::MultiRegister, _) => {
            let values = [first, second].into_iter().cycle();
            Operation::MultiWrite(random_registers(rng).into_iter().zip(values).collect())
        }
        (Model::Mutex | Model::FencingLock, _) => match state {
            ObjectState::Fenced(grant) if rng.permille(400) => {
                grant.token.map_or(Operation::Acquire, Operation::ReleaseToken)
            }
            _ if rng.permille(500) => Operation::Acquire,
            _ => Operation::Release,
        },
        (Model::LeaderRegister, 1) => Operation::Claim(pick(rng, first)),
        (Model::LeaderRegister, _) => Operation::Resign(pick(rng, first)),
        (Model::Queue, _) if rng.permille(500) => Operation::Enqueue(first),
        (Model::Queue, _) => Operation::Dequeue,
        (Model::Stack, _) if rng.permille(500) => Operation::Push(first),
        (Model::Stack, _) => Operation::Pop,
        (Model::PriorityQueue, _) if rng.permille(500) => Operation::Insert(first),
        (Model::PriorityQueue, _) => Operation::ExtractMin,
        (Model::Set | Model::Multiset, 0) if rng.permille(20) => Operation::Read,
        (Model::Set | Model::Multiset, 0) => Operation::Contains(pick(rng, first)),
        (Model::Set | Model::Multiset, 1) => Operation::Add(first),
        (Model::Set | Model::Multiset, _) => Operation::Remove(pick(rng, first)),
        (Model::Counter, _) => Operation::Increment(if rng.permille(300) { rng.below_i64(5) - 2 } else { 1 }),
        (Model::List, _) => Operation::Append(first),
        (Model::OwnedLock, _) if rng.permille(500) => Operation::AcquireAs(first),
        (Model::OwnedLock, _) => Operation::ReleaseAs(pick(rng, first)),
        (Model::ReentrantLock, _) => match state {
            ObjectState::HeldBy(owner, _) if rng.permille(600) => Operation::ReleaseAs(owner.clone()),
            ObjectState::HeldBy(owner, _) if rng.permille(300) => Operation::AcquireAs(owner.clone()),
            _ => Operation::AcquireAs(first),
        },
        (Model::Semaphore, 0 | 1) => Operation::AcquirePermits(1),
        (Model::Semaphore, _) => Operation::ReleasePermits(1),
        (Model::Transactions, _) => {
            let (names, values) = (random_registers(rng), [first, second].into_iter().cycle());
            let step = |(name, value)| match rng.below(4) {
                0 => Step::Write(name, value),
                1 => Step::Append(name, value),
                _ => Step::Read(name),
            };
            Operation::Transaction(names.into_iter().zip(values).map(step).collect())
        }
        (model, _) => arbitrary_operation(model, rng, &mut |_| first.clone()),
    }
}

/// Executes an operation and returns the new state and the reply, or `None` if the operation cannot take
/// effect in `state`, for example because it would block.
#[inline]
pub fn execute(object: &Object, state: &ObjectState, operation: &Operation) -> Option<(ObjectState, Reply)> {
    let element = |element: Option<&Value>| Reply::Value(element.cloned().unwrap_or_default());
    let reply = match (operation, state) {
        (Operation::Read, ObjectState::Holds(value)) => Reply::Value(value.clone()),
        (Operation::Read, ObjectState::Sequence(elements)) => {
            Reply::Value(elements.iter().cloned().collect())
        }
        (Operation::Read, ObjectState::Bag(elements)) => {
            Reply::Value(elements.iter().flat_map(|(element, &times)| vec![element.clone(); times]).collect())
        }
        (Operation::Read, ObjectState::Count(count)) => Reply::Value(Value::Integer(*count)),
        (Operation::CompareAndSet { expected, .. }, ObjectState::Holds(value)) => {
            Reply::Answer(value == expected)
        }
        (Operation::Claim(candidate), ObjectState::Holds(leader)) => {
            Reply::Answer(leader == candidate || *leader == Value::Null)
        }
        (Operation::Resign(candidate), ObjectState::Holds(leader)) => Reply::Answer(leader == candidate),
        (Operation::MultiRead(names), ObjectState::Registers(values)) => {
            let lookup = |name| values.get(name).unwrap_or(&object.initial).clone();
            Reply::Value(names.iter().map(lookup).collect())
        }
        (Operation::Acquire, ObjectState::Fenced(grant)) => {
            Reply::Value(Value::Integer(grant.token.map_or(1, |token| token.saturating_add(1))))
        }
        (
            Operation::Dequeue | Operation::PopAt(End::Front) | Operation::PeekAt(End::Front),
            ObjectState::Sequence(elements),
        ) => element(elements.first()),
        (Operation::Transaction(steps), ObjectState::Registers(values)) => {
            return transaction_reply(object, values, steps)
                .map(|reply| Some((object.step(state, operation, Some(&reply))?, reply)))?;
        }
        (
            Operation::Pop | Operation::PopAt(End::Back) | Operation::PeekAt(End::Back),
            ObjectState::Sequence(elements),
        ) => element(elements.last()),
        (Operation::ExtractMin, ObjectState::Bag(elements)) => element(elements.keys().next()),
        (Operation::Contains(element) | Operation::Remove(element), ObjectState::Bag(elements)) => {
            Reply::Answer(elements.contains_key(element))
        }
        (Operation::Add(element), ObjectState::Bag(elements)) => {
            Reply::Answer(object.model == Model::Multiset || !elements.contains_key(element))
        }
        (Operation::Increment(amount), ObjectState::Count(count)) if amount % 2 == 0 => {
            // On overflow, `step` rejects every reply.
            Reply::Value(Value::Integer(count.wrapping_add(*amount)))
        }
        _ => Reply::Done,
    };
    Some((object.step(state, operation, Some(&reply))?, reply))
}

/// Executes a transaction step by step and returns its reply: the value of each read, and null for each write
/// or append. Returns `None` if a step cannot be applied.
#[inline]
fn transaction_reply(object: &Object, values: &BTreeMap<Arc<str>, Value>, steps: &[Step]) -> Option<Reply> {
    let mut state = ObjectState::Registers(values.clone());
    let mut results = Vec::new();
    for step in steps {
        let ObjectState::Registers(values) = &state else { return None };
        results.push(match step {
            Step::Read(name) => values.get(name).unwrap_or(&object.initial).clone(),
            Step::Write(..) | Step::Append(..) => Value::Null,
        });
        state = object.step(&state, &Operation::Transaction([step.clone()].into()), None)?;
    }
    Some(Reply::Value(results.into_iter().collect()))
}

/// Generates a push, pop or peek at either end of a deque.
#[inline]
fn deque_operation(rng: &mut TestRng, element: Value) -> Operation {
    let end = if rng.permille(500) { End::Front } else { End::Back };
    match rng.below(5) {
        0 | 1 => Operation::PushAt(end, element),
        2 | 3 => Operation::PopAt(end),
        _ => Operation::PeekAt(end),
    }
}

/// Generates a string of up to two letters.
#[inline]
pub fn random_text(rng: &mut TestRng) -> Value {
    let text: String = (0..rng.below(3)).map(|_| if rng.permille(500) { 'a' } else { 'b' }).collect();
    Value::Text(text.into())
}

/// Generates an operation that the model supports. Most arguments come from `value`.
#[inline]
pub fn arbitrary_operation(
    model: Model,
    rng: &mut TestRng,
    value: &mut impl FnMut(&mut TestRng) -> Value,
) -> Operation {
    let mut element = |rng: &mut TestRng| match value(rng) {
        Value::Null => Value::Integer(7),
        other => other,
    };
    match (model, rng.below(4)) {
        (Model::Register | Model::Counter | Model::List, 0 | 1)
        | (Model::CasRegister | Model::KeyValue | Model::LeaderRegister, 0) => Operation::Read,
        (Model::Register, _) | (Model::CasRegister, 1) => Operation::Write(value(rng)),
        (Model::CasRegister, _) => Operation::CompareAndSet { expected: value(rng), new: value(rng) },
        (Model::KeyValue, 1) if rng.permille(200) => Operation::Write(value(rng)),
        (Model::KeyValue, 1) if rng.permille(150) => Operation::Delete,
        (Model::KeyValue, 1) if rng.permille(200) => {
            Operation::CompareAndSet { expected: random_text(rng), new: random_text(rng) }
        }
        (Model::KeyValue, 1) => Operation::Write(random_text(rng)),
        (Model::KeyValue, _) => Operation::Append(random_text(rng)),
        (Model::MultiRegister, 0 | 1) => Operation::MultiRead(random_registers(rng).into()),
        (Model::MultiRegister, _) => {
            Operation::MultiWrite(random_registers(rng).into_iter().map(|name| (name, value(rng))).collect())
        }
        (Model::Mutex, 0 | 1) | (Model::FencingLock, 0..=2) => Operation::Acquire,
        (Model::FencingLock, _) if rng.permille(600) => Operation::ReleaseToken(rng.below_i64(6)),
        (Model::Mutex | Model::FencingLock, _) => Operation::Release,
        (Model::LeaderRegister, 1 | 2) => Operation::Claim(element(rng)),
        (Model::LeaderRegister, _) => Operation::Resign(element(rng)),
        (Model::Queue, 0 | 1) => Operation::Enqueue(element(rng)),
        (Model::Queue, _) => Operation::Dequeue,
        (Model::Stack, 0 | 1) => Operation::Push(element(rng)),
        (Model::Stack, _) => Operation::Pop,
        (Model::PriorityQueue, 0 | 1) => Operation::Insert(element(rng)),
        (Model::PriorityQueue, _) => Operation::ExtractMin,
        (Model::Deque, _) => {
            let argument = element(rng);
            deque_operation(rng, argument)
        }
        (Model::Set | Model::Multiset, 0) if rng.permille(200) => Operation::Read,
        (Model::Set | Model::Multiset, 0) => Operation::Contains(value(rng)),
        (Model::Set | Model::Multiset, 1 | 2) => Operation::Add(value(rng)),
        (Model::Set | Model::Multiset, _) => Operation::Remove(value(rng)),
        (Model::Counter, _) => Operation::Increment(rng.below_i64(4) - 1),
        (Model::List, _) => Operation::Append(value(rng)),
        (Model::OwnedLock | Model::ReentrantLock, 0 | 1) => Operation::AcquireAs(element(rng)),
        (Model::OwnedLock | Model::ReentrantLock, _) => Operation::ReleaseAs(element(rng)),
        (Model::Semaphore, 0 | 1) => Operation::AcquirePermits(1 + rng.below_i64(2)),
        (Model::Semaphore, _) => Operation::ReleasePermits(1 + rng.below_i64(2)),
        (Model::Transactions, _) => {
            let names = random_registers(rng);
            let step = |name| match rng.below(4) {
                0 => Step::Write(name, value(rng)),
                1 => Step::Append(name, value(rng)),
                _ => Step::Read(name),
            };
            Operation::Transaction(names.into_iter().map(step).collect())
        }
    }
}

/// Generates a reply of the right type for the operation. It need not be correct.
#[inline]
pub fn arbitrary_reply(
    model: Model,
    operation: &Operation,
    rng: &mut TestRng,
    value: &mut impl FnMut(&mut TestRng) -> Value,
) -> Reply {
    match operation {
        Operation::Read => Reply::Value(match model {
            Model::KeyValue => {
                let parts: Vec<String> = (0..rng.below(3))
                    .map(|_| match random_text(rng) {
                        Value::Text(text) => text.to_string(),
                        other => unreachable!("{other} is not a string"),
                    })
                    .collect();
                Value::Text(parts.concat().into())
            }
            Model::Counter => Value::Integer(rng.below_i64(5) - 1),
            Model::List | Model::Set | Model::Multiset => (0..rng.below(4)).map(|_| value(rng)).collect(),
            _ => value(rng),
        }),
        Operation::MultiRead(names) => Reply::Value(names.iter().map(|_| value(rng)).collect()),
        Operation::Transaction(steps) => {
            let result = |step: &Step| match step {
                Step::Read(_) if rng.permille(500) => (0..rng.below(3)).map(|_| value(rng)).collect(),
                Step::Read(_) => value(rng),
                Step::Write(..) | Step::Append(..) => Value::Null,
            };
            Reply::Value(steps.iter().map(result).collect())
        }
        Operation::Dequeue
        | Operation::Pop
        | Operation::ExtractMin
        | Operation::Peek
        | Operation::PopAt(_)
        | Operation::PeekAt(_) => Reply::Value(value(rng)),
        Operation::CompareAndSet { .. }
        | Operation::Claim(_)
        | Operation::Resign(_)
        | Operation::Contains(_) => Reply::Answer(rng.permille(500)),
        Operation::Add(_) | Operation::Remove(_) if rng.permille(700) => Reply::Answer(rng.permille(500)),
        Operation::Acquire if model == Model::FencingLock && rng.permille(800) => {
            Reply::Value(Value::Integer(rng.below_i64(6)))
        }
        Operation::Increment(_) if rng.permille(300) => Reply::Value(Value::Integer(rng.below_i64(5) - 1)),
        _ => Reply::Done,
    }
}
