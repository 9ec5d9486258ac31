//! Converts a subhistory to a [`Collection`] and runs the algorithm for its model.

use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::duplicates::{self, RemovalOrder};
use super::peeks;
use super::{Action, BuildError, CheckFn, Collection, Event};
use crate::table::{Interner, to_u32};
use crate::{Budget, Model, Subhistory};

/// The result of checking one object, in terms of operation IDs.
pub(crate) enum ObjectVerdict {
    /// A linearization.
    Linearizable(Vec<OperationId>),
    /// Operations that are not linearizable, regardless of what the rest of the history contains.
    Contradiction(Vec<OperationId>),
}

/// Checks a queue, stack or priority queue. Returns `None` if the model is a different one, the subhistory
/// contains a `drain`, the specialized algorithm is inconclusive, a peek cannot be placed, or matching
/// duplicate values reaches a limit or exhausts the budget.
pub(crate) fn decide(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Option<ObjectVerdict> {
    let (check, removal_order): (CheckFn, RemovalOrder) = match subhistory.model {
        Model::Queue => (super::queue, RemovalOrder::Fifo),
        Model::Stack => (super::stack, RemovalOrder::Lifo),
        Model::PriorityQueue => (super::priority_queue, RemovalOrder::Any),
        _ => return None,
    };
    let contains = |operation: Operation| {
        subhistory.ids.iter().any(|&id| subhistory.history.record(id).operation == operation)
    };
    if contains(Operation::Drain) {
        return None;
    }
    if contains(Operation::Peek) {
        let is_peek = |id: &OperationId| subhistory.history.record(*id).operation == Operation::Peek;
        let without_peeks =
            subhistory.restrict(subhistory.ids.iter().copied().filter(|id| !is_peek(id)).collect());
        return match decide(&without_peeks, budget)? {
            ObjectVerdict::Linearizable(order) => {
                peeks::insert_peeks(subhistory, &order).map(ObjectVerdict::Linearizable)
            }
            contradiction @ ObjectVerdict::Contradiction(_) => Some(contradiction),
        };
    }
    let events = events(subhistory);
    let collection = match Collection::from_events(&events) {
        Ok(collection) => collection,
        Err(BuildError::Clash(contradiction)) => return Some(ObjectVerdict::Contradiction(contradiction)),
        Err(BuildError::NotUnique) => return duplicates::decide(&events, removal_order, check, budget),
    };
    Some(match check(&collection)? {
        super::CollectionVerdict::Order(order) => ObjectVerdict::Linearizable(order),
        super::CollectionVerdict::Clash(contradiction) => {
            ObjectVerdict::Contradiction(contradiction.operations(&collection))
        }
    })
}

/// Converts the operations to events with interned values. For a priority queue, ranks the values in
/// ascending order.
fn events(subhistory: &Subhistory<'_>) -> Vec<Event> {
    let mut elements: Interner<&Value> = Interner::default();
    let mut events: Vec<Event> = Vec::with_capacity(subhistory.ids.len());
    for &id in &subhistory.ids {
        let record = subhistory.history.record(id);
        let action = match (&record.operation, &record.outcome) {
            (Operation::Enqueue(element) | Operation::Push(element) | Operation::Insert(element), _) => {
                Action::Insert { value: elements.intern(element), rank: 0 }
            }
            (_, Outcome::Ok(Reply::Value(Value::Null))) => Action::Empty,
            (_, Outcome::Ok(Reply::Value(element))) => Action::Remove { value: elements.intern(element) },
            _ => Action::Pending,
        };
        let returned = record.returned().map(|returned| returned.0);
        events.push(Event { id, action, call: record.call.0, returned });
    }
    if subhistory.model == Model::PriorityQueue {
        assign_ranks(&mut events, &elements);
    }
    events
}

/// Sets the rank of each insert to the position of its element among the sorted `elements`.
pub(crate) fn assign_ranks(events: &mut [Event], elements: &Interner<&Value>) {
    let mut ascending: Vec<u32> = (0..to_u32(elements.len())).collect();
    anachron_sorted::by_key(&mut ascending, |&value_id| *elements.get(value_id));
    let mut ranks = vec![0; elements.len()];
    for (rank, &value_id) in (0..).zip(&ascending) {
        ranks[value_id as usize] = rank;
    }
    for event in events {
        if let Action::Insert { value, rank } = &mut event.action {
            *rank = ranks[*value as usize];
        }
    }
}
