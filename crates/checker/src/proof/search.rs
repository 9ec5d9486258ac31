//! Searches for a linearization of a counterexample's operations. The counterexample is valid if there is
//! none.
//!
//! This is the search of Wing and Gong (1993) with memoization: at each step it tries every operation that no
//! remaining operation must precede. It has few optimizations. An observer is linearized as soon as it
//! is legal, equal operations of unknown outcome are used in call order and as rarely as possible, and an append-only string or list is
//! pruned once it is no longer a prefix of the values still to be read. `wanted_writes` prunes a multi-register, and `dequeues` a queue.
//!
//! # Proof
//!
//! **Observers first.** An observer does not change the state. So if it can come next, it can be moved to the
//! front of any linearization of the remaining operations, and all other operations stay legal.
//!
//! **Equal operations.** Neither has to take effect by any time, or at all. So the one that was called first can
//! take the place of the other, unless it must wait for an earlier transaction of its session.
//!
//! **Fewer optional operations.** If two configurations have the same state and the same required operations, and the first has
//! used a subset of the second's optional ones, then whatever completes the second also completes the first.
//!
//! **Append-only values.** A string only grows until the next write. Without writes, it must be a prefix of
//! every remaining read. With writes but no compare-and-set, an append of unknown outcome can be skipped
//! unless its result is a prefix of some read: only appends follow until the next write, and they remain
//! legal without it.

use std::collections::BTreeMap;

use anachron_history::Record;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::dequeues::Dequeues;
use super::records::ObjectRecords;
use super::replay::ReplayState;
use super::wanted_writes::WantedWrites;
use super::{CounterexampleOperation, OperationForm, transactions, unobserved};

/// The number of earlier operations of unknown outcome among which an equal one is looked for.
const MAX_TWIN_DISTANCE: usize = 64;

/// The result of the search.
pub(super) enum SearchResult {
    NotLinearizable,
    Linearizable(Vec<OperationId>),
    /// The search exceeded its work limit.
    LimitExceeded,
}

/// A set of operations, with one bit for each.
type Bits = Vec<u64>;

/// The configurations that the search has reached.
struct Visited {
    required: Bits,
    /// For the required operations and the state of a configuration, the minimal sets of optional operations.
    optional_sets: BTreeMap<(Bits, ReplayState), Vec<Bits>>,
    /// Whether any set has been replaced by a subset.
    has_superseded: bool,
    /// The number of operations per expanded configuration, plus the number of sets that have been compared.
    work: usize,
}

fn is_subset(first: &Bits, second: &Bits) -> bool {
    first.iter().zip(second).all(|(first, second)| first & !second == 0)
}

fn to_bits(flags: &[bool]) -> Bits {
    flags.chunks(64).map(|word| word.iter().rfold(0, |bits, &flag| bits << 1 | u64::from(flag))).collect()
}

impl Visited {
    fn new(entries: &[CounterexampleOperation]) -> Self {
        let is_required: Vec<bool> =
            entries.iter().map(|entry| entry.kept != OperationForm::AsUnknown).collect();
        Self {
            required: to_bits(&is_required),
            optional_sets: BTreeMap::new(),
            has_superseded: false,
            work: 0,
        }
    }

    /// Returns the optional and the required operations among the `linearized` ones.
    fn split(&self, linearized: &[bool]) -> [Bits; 2] {
        let mut optional = to_bits(linearized);
        let required = optional.iter().zip(&self.required).map(|(word, mask)| word & mask).collect();
        optional.iter_mut().zip(&self.required).for_each(|(word, mask)| *word &= !mask);
        [optional, required]
    }

    /// Adds a configuration, and returns `false` instead if an equal or a better one is known.
    fn insert(&mut self, linearized: &[bool], state: &ReplayState) -> bool {
        let [optional, required] = self.split(linearized);
        let sets = self.optional_sets.entry((required, state.clone())).or_default();
        self.work += sets.len().saturating_sub(linearized.len()) / 64;
        if sets.iter().any(|known| is_subset(known, &optional)) {
            return false;
        }
        let count = sets.len();
        sets.retain(|known| !is_subset(&optional, known));
        self.has_superseded |= sets.len() < count;
        sets.push(optional);
        true
    }

    /// Returns whether a better configuration has been added since this one. Otherwise, counts the work of expanding it.
    fn is_superseded(&mut self, linearized: &[bool], state: &ReplayState) -> bool {
        let is_superseded = self.has_superseded && {
            let [optional, required] = self.split(linearized);
            self.optional_sets.get(&(required, state.clone())).is_some_and(|sets| !sets.contains(&optional))
        };
        self.work += if is_superseded { 0 } else { linearized.len() };
        is_superseded
    }
}

/// Returns, for each transaction, the index of the last required one that precedes it in its session but not in real
/// time.
fn session_predecessors(
    object: &ObjectRecords<'_>,
    entries: &[CounterexampleOperation],
) -> Vec<Option<usize>> {
    let entry = |index: usize| (entries[index].id, object.record(entries[index].id));
    let mut order: Vec<usize> = (0..entries.len()).collect();
    order.retain(|&index| {
        !object.has_commands && matches!(entry(index).1.operation, Operation::Transaction(_))
    });
    anachron_sorted::by_key(&mut order, |&index| {
        (entry(index).1.client, transactions::session_rank(entry(index)))
    });
    let mut predecessors = vec![None; entries.len()];
    let mut last_required = None;
    for index in order {
        predecessors[index] = last_required.filter(|&last| {
            transactions::precedes_in_session(entry(last), entry(index))
                && !entry(last).1.precedes(entry(index).1)
        });
        if entries[index].kept != OperationForm::AsUnknown {
            last_required = Some(index);
        }
    }
    predecessors
}

/// Returns, for each operation of unknown outcome, the index of the equal one that was called just before it.
fn earlier_twins(
    object: &ObjectRecords<'_>,
    entries: &[CounterexampleOperation],
    blockers: &[Option<usize>],
) -> Vec<Option<usize>> {
    let record = |index: usize| object.record(entries[index].id);
    let mut optional: Vec<usize> =
        (0..entries.len()).filter(|&index| entries[index].kept == OperationForm::AsUnknown).collect();
    anachron_sorted::by_key(&mut optional, |&index| (record(index).call, index));
    let mut twins = vec![None; entries.len()];
    for (position, &index) in optional.iter().enumerate() {
        twins[index] =
            optional[position.saturating_sub(MAX_TWIN_DISTANCE)..position].iter().copied().rfind(|&other| {
                record(other).operation == record(index).operation
                    && record(other).outcome == record(index).outcome
                    && blockers[other].is_none()
            });
    }
    twins
}

fn restricted_reply(record: &Record, relevant: Option<&SortedSet<Value>>) -> Option<Reply> {
    match (&record.outcome, relevant) {
        // Restrict only reads. If a dequeue or a peek returns a list, that list is a single element.
        (Outcome::Ok(Reply::Value(Value::List(list))), Some(relevant))
            if record.operation == Operation::Read =>
        {
            Some(Reply::Value(list.iter().filter(|element| relevant.contains(element)).cloned().collect()))
        }
        (Outcome::Ok(reply), _) => Some(reply.clone()),
        (Outcome::Unknown | Outcome::Failed, _) => None,
    }
}

/// Searches for a linearization. If `relevant` is given, full reads of a collection are restricted to its
/// elements.
pub(super) fn find_linearization(
    object: &ObjectRecords<'_>,
    mut start: ReplayState,
    entries: &[CounterexampleOperation],
    relevant: Option<&SortedSet<Value>>,
    work_limit: usize,
) -> SearchResult {
    if let Some(relevant) = relevant {
        start.restrict(relevant);
    }
    let replies: Vec<Option<Reply>> =
        entries.iter().map(|entry| restricted_reply(object.record(entry.id), relevant)).collect();
    let is_required = |index: usize| entries[index].kept != OperationForm::AsUnknown;
    let has_any = |predicate: fn(&Operation) -> bool| {
        entries.iter().map(|entry| &object.record(entry.id).operation).any(predicate)
    };
    let append_only = !has_any(|operation| !matches!(operation, Operation::Read | Operation::Append(_)));
    // A compare-and-set may depend on an append that no read observes.
    let has_cas =
        object.has_commands || has_any(|operation| matches!(operation, Operation::CompareAndSet { .. }));
    let can_prune = |linearized: &[bool], state: &ReplayState, next: usize| {
        let mut reads = (0..entries.len())
            .filter(|&index| !linearized[index] && is_required(index))
            .filter_map(|index| match (&object.record(entries[index].id).operation, &replies[index]) {
                (Operation::Read, Some(Reply::Value(seen))) => Some(seen),
                _ => None,
            });
        let is_append = matches!(object.record(entries[next].id).operation, Operation::Append(_));
        if append_only {
            reads.any(|seen| state.cannot_grow_into(seen))
        } else {
            !has_cas && is_append && !is_required(next) && reads.all(|seen| state.cannot_grow_into(seen))
        }
    };
    let wanted = WantedWrites::new(object, entries);
    let dequeues = Dequeues::new(object, entries);
    let blockers = session_predecessors(object, entries);
    let twins = earlier_twins(object, entries, &blockers);
    let calls: Vec<_> = entries.iter().map(|entry| object.record(entry.id).call).collect();
    let returned = |index: usize| object.record(entries[index].id).returned();
    let mut by_return: Vec<usize> = (0..entries.len()).filter(|&index| is_required(index)).collect();
    anachron_sorted::by_key(&mut by_return, |&index| (returned(index).is_none(), returned(index)));
    let mut visited = Visited::new(entries);
    let mut stack = vec![(vec![false; entries.len()], start, Vec::new())];
    let mut enabled = Vec::new();
    while let Some((linearized, state, order)) = stack.pop() {
        let Some(&first) = by_return.iter().find(|&&index| !linearized[index]) else {
            return SearchResult::Linearizable(order);
        };
        if visited.is_superseded(&linearized, &state) {
            continue;
        }
        if visited.work > work_limit {
            return SearchResult::LimitExceeded;
        }
        // The remaining operation that returned first must precede all that were called after its return.
        let first_return = returned(first);
        enabled.clear();
        enabled.extend((0..entries.len()).filter(|&next| {
            !linearized[next]
                && first_return.is_none_or(|returned| calls[next] <= returned)
                && [twins[next], blockers[next]].into_iter().flatten().all(|earlier| linearized[earlier])
        }));
        // The stack then yields the required operations first, which spares the optional ones.
        anachron_sorted::by_key(&mut enabled, |&next| is_required(next));
        let apply = |next: usize| {
            let mut after = state.clone();
            let operation = &object.record(entries[next].id).operation;
            let is_legal = match entries[next].kept {
                OperationForm::AsWrite => after.overwrite(operation),
                OperationForm::AsItWas | OperationForm::AsUnknown => {
                    after.apply(operation, replies[next].as_ref())
                }
            };
            is_legal.then_some(after)
        };
        let observer = enabled.iter().find(|&&next| {
            entries[next].kept == OperationForm::AsItWas
                && !unobserved::may_mutate(object.record(entries[next].id))
                && apply(next).is_some()
        });
        for &next in observer.map_or(&enabled[..], std::slice::from_ref) {
            if !wanted.can_skip(&linearized, next)
                && let Some(after) = apply(next)
            {
                let mut linearized = linearized.clone();
                linearized[next] = true;
                if !can_prune(&linearized, &after, next)
                    && !dequeues.contradict(&linearized, &after)
                    && visited.insert(&linearized, &after)
                {
                    stack.push((linearized, after, [&order[..], &[entries[next].id]].concat()));
                }
            }
        }
    }
    SearchResult::NotLinearizable
}
