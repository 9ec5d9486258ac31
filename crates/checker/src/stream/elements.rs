//! The incremental check of a queue, stack or priority queue with unique elements.
//!
//! ```text
//! enqueue a, enqueue b, dequeue → a     a is discarded: only b can affect a later verdict
//! ```
//!
//! Elements that have not been removed may be in any order, so a search frontier would grow exponentially.
//! The specialized checks of [`collections`] need no frontier, and [`retention`] decides which elements can
//! be discarded. Memory is proportional to the size of the collection plus the number of operations that
//! overlap the longest open removal. After a removal of unknown outcome, it can grow without bound.
//!
//! If an element that is still tracked is inserted again, the object falls back to the search with all
//! retained operations ([`Elements::into_frontier`]). It also does so after a peek or a drain, or if the
//! specialized check is inconclusive at the end of the stream.
//!
//! # Proof
//!
//! **Reported violations are certain.** Let the *cut* be a time such that every removal that is open or not
//! yet recorded was called at the cut or later. The check covers the values whose removal returned before the
//! cut, the values whose insertion returned before the cut and that have no known removal, and the removals
//! that found the collection empty (*empty* results) before the cut. If the complete history is linearizable,
//! so is this subhistory: values and *empty* results can be omitted (see [`collections`]), and a removal that
//! is called at the cut cannot affect anything before it. If a value was removed before the cut and its
//! insertion is not known, any insertion is called after that removal returned, which is a violation.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::frontier::Frontier;
use super::retention::{self, Lifetime, NEVER, Removal};
use super::{END, StreamOperation, Violation, ViolationKind, is_before, size, transactions};
use crate::collections::{self, Action, BuildError, Collection, CollectionVerdict, Event};
use crate::table::Interner;
use crate::{Budget, CheckOptions, Limit, Model, Specification};

/// The minimum number of new operations between two checks, unless a check is eager or the stream has ended.
const MIN_BATCH_SIZE: usize = 256;

/// The maximum number of configurations that a look-ahead may search if the specialized check is
/// inconclusive.
const LOOK_AHEAD_CONFIGURATIONS: u64 = 10_000;

/// A collection whose elements are unique. Also buffers a stream of transactions, which the `transactions`
/// module checks.
#[derive(Clone, Debug, Default)]
pub(super) struct Elements {
    /// The retained operations that succeeded or have an unknown outcome.
    ops: Vec<StreamOperation>,
    /// The operations whose outcome has not been recorded yet, by ID.
    open: BTreeMap<u64, StreamOperation>,
    /// The length of `ops` after the last check, less one for each operation that has failed since.
    /// Determines when the next check is due.
    checked: usize,
    /// The memory used by `ops`, in bytes.
    ops_bytes: usize,
}

/// The memory that a check needs per retained operation, in bytes.
const CHECK_BYTES_PER_OP: usize = 400;

/// The result of checking the retained operations.
pub(super) enum CheckResult {
    /// No violation so far.
    Passed,
    Violated(Violation),
    /// The check cannot decide these operations yet.
    Inconclusive,
    /// The specialized check no longer applies, because of a peek, a drain or a value that was inserted twice.
    Unsupported,
    /// The budget ran out.
    LimitReached(Limit),
}

/// Returns whether [`Elements`] supports the model.
pub(super) fn supports(model: Model) -> bool {
    matches!(model, Model::Queue | Model::Stack | Model::PriorityQueue | Model::Transactions)
}

/// Returns the element that an operation inserts, or `None` if it is not an insertion.
fn inserted(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Enqueue(element) | Operation::Push(element) | Operation::Insert(element) => Some(element),
        _ => None,
    }
}

/// Returns the result of a removal: the element, or `null` if the collection was empty. Returns `None` if the
/// operation did not return a value.
fn removed(op: &StreamOperation) -> Option<&Value> {
    match &op.answer {
        Some((_, Reply::Value(value))) => Some(value),
        _ => None,
    }
}

/// The indices in `Elements::ops` of a value's insertion and its first removal.
#[derive(Clone, Copy, Default)]
struct ElementOps {
    insert: Option<usize>,
    remove: Option<usize>,
}

impl Elements {
    pub(super) fn open(&mut self, op: StreamOperation) {
        let previous = self.open.insert(op.mark, op);
        assert!(previous.is_none(), "operation IDs are unique");
    }

    pub(super) fn get_open(&self, id: u64) -> &StreamOperation {
        self.open.get(&id).expect("the operation is open")
    }

    pub(super) fn close(&mut self, id: u64, end: i64, outcome: Outcome) {
        let op = self.open.remove(&id).expect("the operation is open");
        match op.with_outcome(end, outcome) {
            Some(op) => self.add(op),
            // The failed operation can no longer explain any result, so count it towards the next check.
            None => self.checked = self.checked.saturating_sub(1),
        }
    }

    pub(super) fn add(&mut self, op: StreamOperation) {
        self.ops_bytes += op.bytes();
        self.ops.push(op);
    }

    pub(super) fn mark_open_unknown(&mut self) {
        for op in std::mem::take(&mut self.open).into_values() {
            self.add(op);
        }
    }

    pub(super) fn into_open(self) -> BTreeMap<u64, StreamOperation> {
        self.open
    }

    pub(super) fn shrink(&mut self) {
        self.ops.shrink_to(2 * self.ops.len());
        if self.open.is_empty() {
            self.open = BTreeMap::new();
        }
    }

    pub(super) fn bytes(&self) -> usize {
        let spare = self.ops.capacity() - self.ops.len();
        self.ops_bytes
            + spare * size_of::<StreamOperation>()
            + size::tree::<(u64, StreamOperation)>(self.open.len())
            + self.open.values().map(StreamOperation::heap_bytes).sum::<usize>()
    }

    /// Converts this collection into a search frontier.
    pub(super) fn into_frontier(self, options: &CheckOptions) -> Frontier {
        let mut frontier = Frontier::starting_at(options.object().initial(), None);
        self.ops.into_iter().for_each(|op| frontier.add(op, false));
        self.open.into_values().for_each(|op| frontier.open(op));
        frontier
    }

    /// Checks the operations up to the watermark or the first open removal, then discards those that no
    /// longer matter. Unless `eager` is set or the stream has ended, waits for a full batch of new
    /// operations. Transactions are never discarded.
    pub(super) fn advance(
        &mut self,
        key: Key,
        options: &CheckOptions,
        watermark: i64,
        eager: bool,
        budget: &mut Budget<'_>,
    ) -> CheckResult {
        let threshold =
            if eager { self.checked + 1 } else { self.checked + MIN_BATCH_SIZE.max(self.checked) };
        if self.ops.len() < threshold && watermark != END {
            return CheckResult::Passed;
        }
        // The dependency graph grows with the steps of the transactions.
        let graph_bytes = if options.model == Model::Transactions { 2 * self.ops_bytes } else { 0 };
        if self.ops.len() * CHECK_BYTES_PER_OP + graph_bytes > budget.memory {
            return CheckResult::LimitReached(Limit::Memory);
        }
        if options.model == Model::Transactions {
            self.checked = self.ops.len();
            let all: Vec<&StreamOperation> = self.ops.iter().chain(self.open.values()).collect();
            return transactions::check(all, key, options, watermark, budget);
        }
        let removes = self.open.values().filter(|op| inserted(&op.operation).is_none());
        let cut = removes.map(|op| op.call).fold(watermark, i64::min);
        let inserts = self.open.values().filter(|op| inserted(&op.operation).is_some());
        let result = self.check(key, options, cut, inserts.collect());
        if matches!(result, CheckResult::Passed) && watermark != END {
            self.discard(options.model, cut);
        }
        self.checked = self.ops.len();
        result
    }

    /// Returns a violation before the watermark that is certain regardless of the open operations. Always
    /// returns `None` for transactions.
    pub(super) fn look_ahead(
        &self,
        key: Key,
        options: &CheckOptions,
        watermark: i64,
        memory: usize,
    ) -> Option<Violation> {
        if options.model == Model::Transactions {
            // Checking all transactions at every return would be too slow.
            return None;
        }
        let memory = memory.checked_sub(self.ops.len() * CHECK_BYTES_PER_OP)?;
        let open: Vec<&StreamOperation> =
            self.open.values().filter(|op| is_before(op.call, watermark)).collect();
        match self.check(key, options, watermark, open) {
            CheckResult::Violated(violation) => Some(violation),
            CheckResult::Passed => None,
            CheckResult::Inconclusive | CheckResult::Unsupported | CheckResult::LimitReached(_) => {
                let budget = &mut Budget::default().configurations(LOOK_AHEAD_CONFIGURATIONS).memory(memory);
                self.clone().into_frontier(options).look_ahead(key, options, watermark, budget)
            }
        }
    }

    /// Returns the insertion and removal of each element, or `None` if an element was inserted twice.
    fn ops_by_element(&self) -> Option<BTreeMap<&Value, ElementOps>> {
        let mut values: BTreeMap<&Value, ElementOps> = BTreeMap::new();
        for (position, op) in self.ops.iter().enumerate() {
            if let Some(element) = inserted(&op.operation) {
                if values.entry(element).or_default().insert.replace(position).is_some() {
                    return None;
                }
            } else if let Some(element) = removed(op).filter(|element| **element != Value::Null) {
                let remove = &mut values.entry(element).or_default().remove;
                if remove.is_none_or(|other| op.returned() < self.ops[other].returned()) {
                    *remove = Some(position);
                }
            }
        }
        Some(values)
    }

    /// Checks the operations that returned before `cut`, together with the given `open` operations.
    fn check(&self, key: Key, options: &CheckOptions, cut: i64, open: Vec<&StreamOperation>) -> CheckResult {
        let is_unsupported =
            |op: &StreamOperation| matches!(op.operation, Operation::Peek | Operation::Drain);
        if self.ops.iter().chain(self.open.values()).any(is_unsupported) {
            return CheckResult::Unsupported;
        }
        let Some(values) = self.ops_by_element() else { return CheckResult::Unsupported };
        let mut subhistory = open;
        for op in &self.ops {
            let is_included = match (inserted(&op.operation), removed(op)) {
                // Include an insertion with its removal or, if there is none, once it has returned.
                (Some(element), _) => match values[element].remove {
                    Some(remove) => self.ops[remove].returned_before(cut),
                    None => op.returned_before(cut),
                },
                (None, Some(_)) => op.returned_before(cut),
                (None, None) => is_before(op.call, cut),
            };
            if is_included {
                subhistory.push(op);
            }
        }
        let Some(verdict) = check_collection(options.model, &subhistory) else {
            return CheckResult::Inconclusive;
        };
        let Err(contradiction) = verdict else { return CheckResult::Passed };
        let mut window: Vec<StreamOperation> =
            contradiction.into_iter().map(|id| subhistory[id.index()].clone()).collect();
        anachron_sorted::by_key(&mut window, |op| (op.returned().unwrap_or(i64::MAX), op.mark));
        let last = window
            .iter()
            .rfind(|op| op.answer.is_some())
            .expect("a violation includes an operation that returned")
            .mark;
        CheckResult::Violated(Violation { key, at: last, window, why: ViolationKind::Alone })
    }

    /// Discards the operations that can no longer affect the verdict. Everything before the cut must have
    /// been checked.
    fn discard(&mut self, model: Model, cut: i64) {
        // The values are in ascending order, as `cutoff` requires for a priority queue.
        let values = self.ops_by_element().expect("the values were checked");
        let with_lifetime = |pair: ElementOps| {
            let (insert, remove) = (&self.ops[pair.insert?], pair.remove.map(|remove| &self.ops[remove]));
            let lifetime = Lifetime {
                insert_call: insert.call,
                insert_return: insert.returned().unwrap_or(NEVER),
                remove_call: remove.map_or(NEVER, |remove| remove.call),
                remove_return: remove.and_then(StreamOperation::returned).unwrap_or(NEVER),
            };
            is_before(lifetime.present_from(), cut).then_some((pair, lifetime))
        };
        let (pairs, lifetimes): (Vec<ElementOps>, Vec<Lifetime>) =
            values.into_values().filter_map(with_lifetime).unzip();
        let removes = self.ops.iter().filter(|remove| inserted(&remove.operation).is_none());
        let has_unknown_removal = removes.clone().any(|remove| remove.answer.is_none());
        let removals: Vec<Removal> = removes
            .filter_map(|remove| {
                Some(Removal {
                    call: remove.call,
                    returned: remove.returned()?,
                    found_empty: found_empty(remove),
                })
            })
            .collect();
        let cutoff = retention::cutoff(model, &lifetimes, &removals, has_unknown_removal, cut);
        let is_finished_empty =
            |remove: &StreamOperation| found_empty(remove) && remove.returned_before(cutoff);
        let mut is_discarded: Vec<bool> = self.ops.iter().map(is_finished_empty).collect();
        for pair in retention::discardable(model, &lifetimes, cutoff).into_iter().map(|index| pairs[index]) {
            pair.insert.into_iter().chain(pair.remove).for_each(|position| is_discarded[position] = true);
        }
        let mut is_discarded = is_discarded.into_iter();
        self.ops.retain(|_| is_discarded.next() == Some(false));
        self.ops_bytes = self.ops.iter().map(StreamOperation::bytes).sum();
    }
}

fn found_empty(op: &StreamOperation) -> bool {
    inserted(&op.operation).is_none() && removed(op) == Some(&Value::Null)
}

/// Runs the specialized check. Returns `None` if it is inconclusive, and `Some(Err(_))` with the
/// contradicting operations on a violation.
fn check_collection(model: Model, subhistory: &[&StreamOperation]) -> Option<Result<(), Vec<OperationId>>> {
    let mut elements: Interner<&Value> = Interner::default();
    let mut events: Vec<Event> = Vec::with_capacity(subhistory.len());
    for (index, op) in subhistory.iter().enumerate() {
        let action = match (inserted(&op.operation), removed(op)) {
            (Some(element), _) => Action::Insert { value: elements.intern(element), rank: 0 },
            (None, Some(Value::Null)) => Action::Empty,
            (None, Some(element)) => Action::Remove { value: elements.intern(element) },
            (None, None) => Action::Pending,
        };
        events.push(Event {
            id: OperationId::from_index(index),
            action,
            call: op.call,
            returned: op.returned(),
        });
    }
    collections::assign_ranks(&mut events, &elements);
    let collection = match Collection::from_events(&events) {
        Ok(collection) => collection,
        Err(BuildError::Clash(contradiction)) => return Some(Err(contradiction)),
        Err(BuildError::NotUnique) => return None,
    };
    let check = match model {
        Model::Queue => collections::queue,
        Model::Stack => collections::stack,
        _ => collections::priority_queue,
    };
    Some(match check(&collection)? {
        CollectionVerdict::Order(_) => Ok(()),
        CollectionVerdict::Clash(contradiction) => Err(contradiction.operations(&collection)),
    })
}
