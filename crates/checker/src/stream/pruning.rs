//! Prunes states that contradict the result of an operation that is not linearized yet.
//!
//! ```text
//! counter: read → 5 is not linearized, and the state is 6     a dead end if the counter only grows
//! ```
//!
//! Without pruning, the search would notice the contradiction only at that operation's return, after
//! exploring everything that can happen in between. Pruning applies to objects whose state is monotonic:
//! - *A lock with fencing tokens*: tokens increase, so a grant follows all grants with a smaller token.
//! - *A list*: it only grows, so each state is a prefix or an extension of the longest list that was read.
//! - *A counter* that only grows: no step may skip a value that is observed. Only results before the
//!   watermark count, because a later operation may decrease the counter. Operations that are already
//!   linearized do not count either, because they may have preceded a decrease.

use std::collections::BTreeSet;

use anachron_vocabulary::{Operation, Reply, Value};

use super::{StreamOperation, is_before};
use crate::object::elements;
use crate::{Model, Object, ObjectState, Specification};

/// An object's specification, restricted by the results in the current window.
#[derive(Clone, Debug)]
pub(super) struct PrunedObject {
    object: Object,
    /// The granted fencing tokens, in ascending order.
    tokens: Vec<i64>,
    /// The longest list that was read.
    longest_list: Vec<Value>,
    /// The observed counter values, in ascending order. Empty if the counter can decrease.
    counts: Vec<i64>,
}

impl PrunedObject {
    /// Collects the constraints of one window.
    ///
    /// Every `completed` operation must be linearized; `linearized` holds the indices of those that may
    /// already be. The `unknown` operations are optional. No other operation was called before the watermark.
    pub(super) fn new<'o>(
        object: Object,
        completed: &'o [StreamOperation],
        linearized: &BTreeSet<u32>,
        unknown: impl Iterator<Item = &'o Operation>,
        watermark: i64,
    ) -> Self {
        let replies = || completed.iter().filter_map(|op| op.answer.as_ref().map(|(_, reply)| reply));
        let mut tokens: Vec<i64> = completed.iter().filter_map(returned_token).collect();
        tokens.sort_unstable();
        let lists = replies().filter(|_| object.model == Model::List).filter_map(|reply| match reply {
            Reply::Value(value) => elements(value),
            _ => None,
        });
        let longest_list = lists.max_by_key(Vec::len).unwrap_or_default();
        let decreases =
            |operation: &Operation| matches!(operation, Operation::Increment(amount) if *amount < 0);
        let is_monotonic = !completed.iter().map(|op| &op.operation).chain(unknown).any(decreases);
        let observed_count = |op: &StreamOperation| match &op.answer {
            Some((end, Reply::Value(Value::Integer(count)))) => is_before(*end, watermark).then_some(*count),
            _ => None,
        };
        let prunes_counts = object.model == Model::Counter && is_monotonic;
        let mut counts: Vec<i64> = (0..)
            .zip(completed)
            .filter(|(position, _)| prunes_counts && !linearized.contains(position))
            .filter_map(|(_, op)| observed_count(op))
            .collect();
        anachron_sorted::ascending(&mut counts);
        Self { object, tokens, longest_list, counts }
    }
}

fn returned_token(op: &StreamOperation) -> Option<i64> {
    let (_, reply) = op.answer.as_ref()?;
    granted_token(&op.operation, Some(reply))
}

fn granted_token(operation: &Operation, reply: Option<&Reply>) -> Option<i64> {
    match (operation, reply) {
        (Operation::Acquire, Some(Reply::Value(Value::Integer(token)))) => Some(*token),
        _ => None,
    }
}

impl Specification for PrunedObject {
    type State = ObjectState;
    type Operation = Operation;
    type Reply = Reply;

    fn initial(&self) -> ObjectState {
        self.object.initial()
    }

    fn step(&self, state: &ObjectState, operation: &Operation, reply: Option<&Reply>) -> Option<ObjectState> {
        let after = self.object.step(state, operation, reply)?;
        let is_viable = match (state, &after) {
            (ObjectState::Fenced(before), _) => granted_token(operation, reply).is_none_or(|token| {
                let smaller = self.tokens.partition_point(|&other| other < token);
                smaller.checked_sub(1).is_none_or(|last| before.token >= Some(self.tokens[last]))
            }),
            (_, ObjectState::Sequence(list)) => {
                list.iter().zip(&self.longest_list).all(|(actual, expected)| actual == expected)
            }
            (ObjectState::Count(before), ObjectState::Count(after)) => {
                let next = self.counts.partition_point(|count| count <= before);
                self.counts.get(next).is_none_or(|count| after <= count)
            }
            _ => true,
        };
        is_viable.then_some(after)
    }

    fn is_observer(&self, operation: &Operation, reply: Option<&Reply>) -> bool {
        self.object.is_observer(operation, reply)
    }

    fn bytes(&self, state: &ObjectState) -> usize {
        state.bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::super::END;
    use super::*;

    fn completed_op(operation: Operation, reply: Reply) -> StreamOperation {
        StreamOperation { mark: 0, client: "c".into(), operation, call: 0, answer: Some((1, reply)) }
    }

    #[test]
    fn grants_follow_token_order() {
        let grant = |token: i64| Reply::Value(Value::Integer(token));
        let object = Object { model: Model::FencingLock, initial: Value::Null };
        let lock = PrunedObject::new(
            object,
            &[completed_op(Operation::Acquire, grant(3)), completed_op(Operation::Acquire, grant(7))],
            &BTreeSet::new(),
            [].into_iter(),
            END,
        );
        let free = lock.initial();
        assert_eq!(lock.step(&free, &Operation::Acquire, Some(&grant(7))), None);
        let held = lock.step(&free, &Operation::Acquire, Some(&grant(3))).expect("the smallest token");
        let free = lock.step(&held, &Operation::Release, Some(&Reply::Done)).expect("the lock is held");
        assert!(lock.step(&free, &Operation::Acquire, Some(&grant(7))).is_some());
    }

    #[test]
    fn list_must_match_longest_read() {
        let object = Object { model: Model::List, initial: Value::from_iter([]) };
        let reply = Reply::Value([Value::Integer(1), Value::Integer(2)].into_iter().collect());
        let list = PrunedObject::new(
            object,
            &[completed_op(Operation::Read, reply)],
            &BTreeSet::new(),
            [].into_iter(),
            END,
        );
        let append = |element: i64| Operation::Append(element.into());
        let done = Some(&Reply::Done);
        assert_eq!(list.step(&list.initial(), &append(2), done), None);
        let one = list.step(&list.initial(), &append(1), done).expect("a prefix of the read");
        assert_eq!(list.step(&one, &append(3), done), None);
        let two = list.step(&one, &append(2), done).expect("equal to the read");
        assert!(list.step(&two, &append(3), done).is_some());
    }

    #[test]
    fn counter_cannot_skip_observed_value() {
        let object = Object { model: Model::Counter, initial: Value::Integer(0) };
        let read = [completed_op(Operation::Read, Reply::Value(Value::Integer(3)))];
        let done = Some(&Reply::Done);
        let add = Operation::Increment;
        let counter = PrunedObject::new(object.clone(), &read, &BTreeSet::new(), [&add(2)].into_iter(), END);
        assert_eq!(counter.step(&ObjectState::Count(2), &add(2), done), None);
        assert!(counter.step(&ObjectState::Count(1), &add(2), done).is_some());
        assert!(counter.step(&ObjectState::Count(3), &add(2), done).is_some());
        let decreasing =
            PrunedObject::new(object.clone(), &read, &BTreeSet::new(), [&add(-1)].into_iter(), END);
        assert!(
            decreasing.step(&ObjectState::Count(2), &add(2), done).is_some(),
            "a decrement can return to 3"
        );
        let already_linearized =
            PrunedObject::new(object, &read, &BTreeSet::from([0]), [&add(2)].into_iter(), END);
        assert!(
            already_linearized.step(&ObjectState::Count(2), &add(2), done).is_some(),
            "the read is already linearized"
        );
    }
}
