//! Prunes the verifier's search of a queue whose contents the remaining dequeues cannot return.
//!
//! # Proof
//!
//! In a linearization, the next dequeues remove the current elements in order. This module ignores all enqueues, and lets
//! an optional dequeue remove any element, which only allows more. It then matches elements with dequeues greedily. If a
//! required dequeue can take the next element, it may swap places with an optional one, which has no deadline, or with an
//! equal one that returns later. Of the optional dequeues, the one that was called first can replace any other.

use anachron_history::{Record, Timestamp};
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::records::ObjectRecords;
use super::replay::ReplayState;
use super::{CounterexampleOperation, OperationForm};

/// A larger counterexample is not pruned, because that takes quadratic time for each configuration.
const MAX_OPERATIONS: usize = 256;

/// A required dequeue, which is identified by its index in the counterexample.
struct Required<'h> {
    index: usize,
    call: Timestamp,
    returned: Timestamp,
    element: &'h Value,
}

#[derive(Default)]
pub(super) struct Dequeues<'h> {
    /// In return order.
    required: Vec<Required<'h>>,
    /// The call and the index of each other dequeue, in call order.
    optional: Vec<(Timestamp, usize)>,
}

impl<'h> Dequeues<'h> {
    /// The result prunes nothing unless every operation is an `enqueue` or a `dequeue`.
    pub(super) fn new(object: &ObjectRecords<'h>, entries: &[CounterexampleOperation]) -> Self {
        let mut dequeues = Self::default();
        if object.has_commands || entries.len() > MAX_OPERATIONS {
            return dequeues;
        }

        for (index, entry) in entries.iter().enumerate() {
            let &Record { ref operation, ref outcome, call, end, .. } = object.record(entry.id);
            match (operation, entry.kept, outcome, end) {
                (Operation::Enqueue(_), ..) => {}
                (Operation::Dequeue, OperationForm::AsUnknown, ..) => dequeues.optional.push((call, index)),
                (Operation::Dequeue, _, Outcome::Ok(Reply::Value(element)), Some(returned)) => {
                    dequeues.required.push(Required { index, call, returned, element });
                }
                _ => return Self::default(),
            }
        }
        anachron_sorted::by_key(&mut dequeues.required, |dequeue| dequeue.returned);
        anachron_sorted::ascending(&mut dequeues.optional);
        dequeues
    }

    /// Returns whether the dequeues that are not `linearized` contradict the contents of the queue.
    pub(super) fn contradict(&self, linearized: &[bool], state: &ReplayState) -> bool {
        let ReplayState::Queue(elements) = state else { return false };
        let mut required: Vec<&Required<'_>> =
            self.required.iter().filter(|dequeue| !linearized[dequeue.index]).collect();
        let mut optional = self.optional.iter().filter(|&&(_, index)| !linearized[index]);

        for element in elements {
            let Some(deadline) = required.first().map(|dequeue| dequeue.returned) else { break };
            match required.iter().position(|dequeue| dequeue.call <= deadline && dequeue.element == element) {
                Some(position) => drop(required.remove(position)),
                None if optional.next().is_some_and(|&(call, _)| call <= deadline) => {}
                None => return true,
            }
        }
        false
    }
}
