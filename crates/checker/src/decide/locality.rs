//! Splits an object into subhistories that can be checked independently.
//!
//! ```text
//! add(1)   contains(2)   remove(1)   add(2)      in a set, operations on 1 do not affect 2
//! ```
//!
//! Linearizability is local (Herlihy and Wing 1990, theorem 1; Horn and Kroening 2015): a history is
//! linearizable if and only if the subhistory of each object is. A single key may consist of several
//! independent objects:
//! - A set or multiset has one object per element, unless an operation reads the entire collection.
//! - A multi-register has one object per connected component of registers that are accessed together.
//! - A custom specification assigns each operation to an object ([`Specification::part`]).
//!
//! A violation in one subhistory is a violation of the entire object. If all are linearizable, [`combine`]
//! merges their linearizations.
//!
//! # Proof
//!
//! Assign each operation a time: the latest call among it and its predecessors in its subhistory's
//! linearization. This time is not before the operation's call. Nor is it after the operation's return,
//! because no predecessor was called after that return. Sorting all operations by these times therefore
//! respects real time and preserves the order within each subhistory.

use std::sync::Arc;

use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, OperationId, Value};

use super::versions::UnionFind;
use crate::table::Interner;
use crate::{Event, Linearization, Model, Specification, Subhistory, Verdict};

/// Returns the independent subhistories, or `None` if the object cannot be split.
pub(crate) fn split<'h>(subhistory: &'h Subhistory<'_>) -> Option<Vec<Subhistory<'h>>> {
    let groups = match subhistory.model {
        Model::Set | Model::Multiset => group_by_element(subhistory),
        Model::MultiRegister | Model::Transactions => group_by_component(subhistory),
        _ => None,
    };
    let groups = groups.filter(|groups| groups.len() > 1)?;
    Some(groups.into_iter().map(|ids| subhistory.restrict(ids)).collect())
}

/// Returns the element that a set operation acts on, or `None` if it does not act on a single element.
pub(crate) fn element(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Add(element) | Operation::Remove(element) | Operation::Contains(element) => Some(element),
        _ => None,
    }
}

/// Groups the operations by element. Returns `None` if one of them reads the entire collection.
fn group_by_element(subhistory: &Subhistory<'_>) -> Option<Vec<Vec<OperationId>>> {
    let mut elements: Interner<&Value> = Interner::default();
    let mut groups: Vec<Vec<OperationId>> = Vec::new();
    for &id in &subhistory.ids {
        let index = elements.intern(element(&subhistory.history.record(id).operation)?) as usize;
        if index == groups.len() {
            groups.push(Vec::new());
        }
        groups[index].push(id);
    }
    Some(groups)
}

/// Groups the operations by connected component of the registers that they access. Returns `None` if an
/// operation is not a multi-read, multi-write or transaction, or if the operations access no register at all.
fn group_by_component(subhistory: &Subhistory<'_>) -> Option<Vec<Vec<OperationId>>> {
    let mut names: Interner<&Arc<str>> = Interner::default();
    let mut components = UnionFind(Vec::new());
    let mut first_registers = Vec::with_capacity(subhistory.ids.len());
    for &id in &subhistory.ids {
        let mut first = None;
        let mut join = |name| {
            let index = names.intern(name);
            if index as usize == components.0.len() {
                components.0.push(index);
            }
            components.union(*first.get_or_insert(index), index);
        };
        match &subhistory.history.record(id).operation {
            Operation::MultiRead(names) => names.iter().for_each(&mut join),
            Operation::MultiWrite(pairs) => pairs.iter().for_each(|(name, _)| join(name)),
            Operation::Transaction(steps) => steps.iter().for_each(|step| join(step.register())),
            _ => return None,
        }
        first_registers.push(first);
    }
    let mut groups: Vec<Vec<OperationId>> = vec![Vec::new(); names.len()];
    for (&id, first) in subhistory.ids.iter().zip(first_registers) {
        // An operation that accesses no register has no constraints, so any group will do.
        let group = first.map_or(0, |first| components.find(first) as usize);
        groups.get_mut(group)?.push(id);
    }
    groups.retain(|group| !group.is_empty());
    Some(groups)
}

/// Like [`split`], for a custom specification. Returns the indices of the events in each subhistory.
pub(crate) fn split_events<S: Specification>(
    specification: &S,
    events: &[Event<S>],
) -> Option<Vec<Vec<usize>>> {
    let keyed = |(index, event): (usize, &Event<S>)| Some((specification.part(&event.operation)?, index));
    let partitions = SortedMap::grouped(events.iter().enumerate().map(keyed).collect::<Option<Vec<_>>>()?);
    (partitions.len() > 1).then(|| partitions.into_values().collect())
}

/// Combines the verdicts on independent subhistories. Returns the first violation, or else the first
/// undecided verdict, or else the merged linearization. `call` returns an operation's call time.
pub(crate) fn combine(verdicts: impl Iterator<Item = Verdict>, call: impl Fn(OperationId) -> i64) -> Verdict {
    let mut undecided = None;
    let mut timed: Vec<(i64, OperationId)> = Vec::new();
    for verdict in verdicts {
        match verdict {
            Verdict::NotLinearizable(_) => return verdict,
            Verdict::Undecided(_) => undecided = undecided.or(Some(verdict)),
            Verdict::Linearizable(Linearization(order)) => {
                let mut time = i64::MIN;
                for id in order {
                    time = time.max(call(id));
                    timed.push((time, id));
                }
            }
        }
    }
    undecided.unwrap_or_else(|| {
        // The sort is stable and times never decrease within a subhistory, so each one keeps its order.
        anachron_sorted::by_cached_key(&mut timed, |&(time, _)| time);
        Verdict::Linearizable(Linearization(timed.into_iter().map(|(_, id)| id).collect()))
    })
}
