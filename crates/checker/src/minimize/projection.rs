//! Looks for a violation among the operations on one or two elements of a collection.
//!
//! ```text
//! a queue of 10,000 elements, one of them dequeued twice: the operations on that element suffice
//! ```
//!
//! A linearization remains legal when all operations on other elements are removed. So a violation among the
//! operations on a few elements is a violation of the entire history, and searching them is cheap.

use anachron_history::{History, Record};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::proposals::{self, Proposer};
use crate::decide::SMALL_OBJECT;
use crate::operations::{element_of, element_to_insert, removes_next};
use crate::{Budget, CheckOptions, Counterexample, Model, Subhistory, Verdict, partition};

/// The maximum number of search configurations to visit when checking one projection.
const PROJECTION_BUDGET: u64 = 3_000;
/// The number of successively smaller counterexamples after which the search stops.
const MAX_IMPROVEMENTS: usize = 4;
/// The search stops as soon as it finds a counterexample of at most this size.
const TARGET_SIZE: usize = 4;
/// The maximum number of neighbouring full reads to examine when looking for one that lacks an element.
const MAX_NEARBY_READS: usize = 4;
/// The maximum number of element pairs to try.
const MAX_PAIRS: usize = 200;

/// A subset of an object's operations, as a separate history.
pub(super) struct Projection {
    history: History,
    options: CheckOptions,
    /// The ID of each operation in the original history, in ascending order.
    ids: Vec<OperationId>,
}

/// Returns the collection's contents as observed by a full read, or by a removal that found it empty.
fn observed_contents(record: &Record) -> Option<&[Value]> {
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(Value::List(elements)))) => Some(elements),
        (operation, Outcome::Ok(Reply::Value(Value::Null)))
            if *operation == Operation::Read || removes_next(operation) =>
        {
            Some(&[])
        }
        _ => None,
    }
}

/// Returns whether the operation is a removal of unknown outcome.
fn is_unknown_removal(record: &Record) -> bool {
    removes_next(&record.operation) && record.outcome == Outcome::Unknown
}

impl Projection {
    /// Projects onto the given operations. Any list that they return, and the initial value if it is a list,
    /// is restricted to `elements`.
    fn new(subhistory: &Subhistory<'_>, mut ids: Vec<OperationId>, elements: &SortedSet<&Value>) -> Self {
        ids.sort_unstable();
        ids.dedup();
        let restrict =
            |list: &[Value]| -> Value { list.iter().filter(|e| elements.contains(e)).cloned().collect() };
        let records = ids.iter().map(|&id| {
            let record = subhistory.history.record(id);
            let mut record = Record { key: Key(0), ..record.clone() };
            if let Outcome::Ok(Reply::Value(Value::List(list))) = &record.outcome {
                let list = restrict(list);
                record.outcome = Outcome::Ok(Reply::Value(list));
            }
            record
        });
        let initial = match &subhistory.initial {
            Value::List(list) => restrict(list),
            other => other.clone(),
        };
        let history = History { records: records.collect(), ..History::default() };
        Self { history, options: CheckOptions::new(subhistory.model).initial(initial), ids }
    }

    /// Projects onto a counterexample's operations, all other operations on its elements, and all removals of
    /// unknown outcome.
    pub(super) fn for_counterexample(subhistory: &Subhistory<'_>, candidate: &Counterexample) -> Self {
        let included = || candidate.operations.iter().map(|entry| subhistory.history.record(entry.id));
        let elements: SortedSet<&Value> = included().filter_map(element_of).collect();
        let is_relevant = |id: &&OperationId| {
            let record = subhistory.history.record(**id);
            is_unknown_removal(record) || element_of(record).is_some_and(|element| elements.contains(element))
        };
        let ids = subhistory.ids.iter().filter(is_relevant).copied();
        Self::new(
            subhistory,
            ids.chain(candidate.operations.iter().map(|entry| entry.id)).collect(),
            &elements,
        )
    }

    fn subhistory(&self) -> Subhistory<'_> {
        let subhistories =
            partition(&self.history, &self.options).expect("the model supports these operations");
        subhistories.into_iter().next().expect("a projection has operations")
    }

    /// Reduces a counterexample within the projection. The argument and the result use the original history's
    /// IDs. Returns `None` if the verifier rejects `candidate` for the projection.
    pub(super) fn reduce(
        &self,
        candidate: &Counterexample,
        budget: &mut Budget<'_>,
    ) -> Option<Counterexample> {
        let position = |id| self.ids.binary_search(&id).expect("the projection contains the candidate");
        let order = candidate.longest_order.iter().filter(|id| self.ids.binary_search(id).is_ok());
        let candidate = Counterexample { longest_order: order.copied().collect(), ..candidate.clone() };
        let projected = candidate.with_ids(|id| OperationId::from_index(position(id)));
        let subhistory = self.subhistory();
        let mut proposer = Proposer::new(&subhistory, budget);
        proposer.accepts(&projected).then(|| self.map_to_original(&proposer.reduce(projected)))
    }

    fn map_to_original(&self, candidate: &Counterexample) -> Counterexample {
        candidate.with_ids(|id| self.ids[id.index()])
    }

    /// Checks the projection and returns its counterexample, if any, with the original history's IDs.
    fn find_counterexample(&self, budget: &mut Budget<'_>) -> Option<Counterexample> {
        let subhistory = self.subhistory();
        let (minimize, max_minimized_size) = (budget.minimize, budget.max_minimized_size);
        let mut stop = || budget.stopped();
        let mut limited = Budget::with_stop(&mut stop).configurations(PROJECTION_BUDGET);
        limited.minimize = minimize;
        limited.max_minimized_size = max_minimized_size;
        match subhistory.check_without_scans(&mut limited).verdict {
            Verdict::NotLinearizable(candidate) => Some(self.map_to_original(&candidate)),
            _ => None,
        }
    }
}

/// An object's operations, indexed by the elements they access.
struct ElementIndex<'h> {
    /// The operations that access or return each element, sorted by ID.
    by_element: SortedMap<&'h Value, Vec<OperationId>>,
    /// The removals of unknown outcome.
    unknown_removals: Vec<OperationId>,
    /// The observations of the entire collection, sorted by call time and by return time.
    by_call: Vec<(OperationId, &'h Record)>,
    by_return: Vec<(OperationId, &'h Record)>,
}

impl<'h> ElementIndex<'h> {
    fn new(subhistory: &Subhistory<'h>) -> Self {
        let (mut by_element, mut unknown, mut by_call) = (Vec::new(), Vec::new(), Vec::new());
        for &id in &subhistory.ids {
            let record = subhistory.history.record(id);
            if let Some(element) = element_of(record) {
                by_element.push((element, id));
            } else if is_unknown_removal(record) {
                unknown.push(id);
            } else if let Some(contents) = observed_contents(record) {
                by_call.push((id, record));
                by_element.extend(contents.chunk_by(Value::eq).map(|copies| (&copies[0], id)));
            }
        }
        let mut by_element = SortedMap::grouped(by_element);
        // A read that returned an element twice may appear twice in that element's list.
        by_element.values_mut().for_each(Vec::dedup);
        anachron_sorted::by_key(&mut by_call, |(id, record)| (record.call, *id));
        let mut by_return = by_call.clone();
        anachron_sorted::by_key(&mut by_return, |(id, record)| (record.returned(), *id));
        Self { by_element, unknown_removals: unknown, by_call, by_return }
    }

    /// Returns the operations on an element, the removals of unknown outcome, and the nearest reads that
    /// lack the element.
    fn related_operations(&self, subhistory: &Subhistory<'_>, element: &Value) -> Vec<OperationId> {
        let mut ids = self.unknown_removals.clone();
        let accesses = &self.by_element[element];
        for &id in accesses {
            ids.push(id);
            let record = subhistory.history.record(id);
            let lacks = |(id, _): &&(OperationId, &Record)| accesses.binary_search(id).is_err();
            for time in [Some(record.call), record.returned()].into_iter().flatten() {
                let after = self.by_call.partition_point(|(_, read)| read.call <= time);
                let before = self.by_return.partition_point(|(_, read)| read.returned() < Some(time));
                ids.extend(
                    self.by_call[after..].iter().take(MAX_NEARBY_READS).find(lacks).map(|(id, _)| *id),
                );
                ids.extend(
                    self.by_return[..before]
                        .iter()
                        .rev()
                        .take(MAX_NEARBY_READS)
                        .find(lacks)
                        .map(|(id, _)| *id),
                );
            }
        }
        ids
    }
}

/// Tracks the smallest counterexample that the verifier accepts for the entire subhistory.
struct BestCounterexample<'a, 'h> {
    subhistory: &'a Subhistory<'h>,
    counterexample: Option<Counterexample>,
    improvements: usize,
}

impl BestCounterexample<'_, '_> {
    /// Keeps `candidate` if it is valid and the smallest so far. Returns whether the search should stop.
    fn offer(&mut self, candidate: Option<Counterexample>, budget: &mut Budget<'_>) -> bool {
        let size = |candidate: &Counterexample| candidate.operations.len();
        if let Some(candidate) = candidate
            && self.counterexample.as_ref().is_none_or(|best| size(&candidate) < size(best))
            && Proposer::new(self.subhistory, budget).accepts(&candidate)
        {
            self.improvements += 1;
            self.counterexample = Some(candidate);
        }
        budget.stopped()
            || self.counterexample.is_some() && !budget.minimize
            || self.improvements >= MAX_IMPROVEMENTS
            || self.counterexample.as_ref().is_some_and(|best| size(best) <= TARGET_SIZE)
    }
}

/// Looks for a counterexample of a few elements or reads, given the operation at which a search got stuck.
pub(crate) fn find_near(
    subhistory: &Subhistory<'_>,
    stuck: OperationId,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if subhistory.model == Model::Counter && subhistory.ids.len() >= SMALL_OBJECT {
        return super::counters::find_window(
            subhistory,
            subhistory.history.record(stuck).returned()?,
            budget,
        );
    }
    let is_sequence = matches!(subhistory.model, Model::Queue | Model::Stack | Model::Deque);
    let nearby = is_sequence.then(|| proposals::find_in_window(subhistory, stuck, budget));
    nearby
        .flatten()
        .or_else(|| {
            super::pairs::find_missed_update(subhistory, subhistory.history.record(stuck).returned()?, budget)
        })
        .or_else(|| find_for_one_element(subhistory, budget))
}

/// Looks for a counterexample that involves a single element.
pub(crate) fn find_for_one_element(
    subhistory: &Subhistory<'_>,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if !proposals::is_collection(subhistory.model) || budget.stopped() {
        return None;
    }
    let index = ElementIndex::new(subhistory);
    if index.by_element.len() < 2 {
        return None;
    }
    let mut best = BestCounterexample { subhistory, counterexample: None, improvements: 0 };
    for &element in index.by_element.keys() {
        let projection = Projection::new(
            subhistory,
            index.related_operations(subhistory, element),
            &SortedSet::from([element]),
        );
        let candidate = projection.find_counterexample(budget);
        // The verifier rejects evidence that was not minimized. But the elements of a multiset are independent, so a
        // projection's violation is that of the object. `earliest` builds the certificate later.
        if candidate.is_some()
            && !budget.minimize
            && subhistory.model == Model::Multiset
            && !subhistory.has_commands()
        {
            return candidate;
        }
        if best.offer(candidate, budget) {
            break;
        }
    }
    best.counterexample
}

/// Looks for a counterexample that involves two elements, one of which an operation of `known` accesses. The
/// operations that returned last are tried first.
pub(super) fn find_for_two_elements(
    subhistory: &Subhistory<'_>,
    known: &Counterexample,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if !matches!(subhistory.model, Model::Queue | Model::Stack | Model::PriorityQueue | Model::Deque) {
        return None;
    }
    let index = ElementIndex::new(subhistory);
    // Projections are checked recursively, so stop if this is already a pair.
    if index.by_element.len() < 3 {
        return None;
    }
    let record = |id: OperationId| subhistory.history.record(id);
    let mut latest_first: Vec<&Record> = known.operations.iter().map(|entry| record(entry.id)).collect();
    latest_first.retain(|record| record.returned().is_some() && element_of(record).is_some());
    anachron_sorted::by_key(&mut latest_first, |record| std::cmp::Reverse(record.returned()));
    let mut best = BestCounterexample { subhistory, counterexample: None, improvements: 0 };
    let mut tried: SortedSet<SortedSet<&Value>> = SortedSet::new();
    for access in latest_first {
        if budget.stopped() {
            break;
        }
        let Some(element) = element_of(access) else { continue };
        // Pair this element with each element that is definitely present when `access` takes effect.
        let is_present = |ids: &[OperationId]| {
            let records = || ids.iter().map(|&id| record(id));
            let is_insert = |other: &Record| element_to_insert(&other.operation).is_some();
            let inserts = records().filter(|other| is_insert(other) && other.precedes(access));
            let removes = records().filter(|other| {
                observed_contents(other).is_none() && !is_insert(other) && !access.precedes(other)
            });
            inserts.count() > removes.count()
        };
        let present = index.by_element.iter().filter(|(other, ids)| **other != element && is_present(ids));
        for (other, _) in present {
            let pair = SortedSet::from([element, *other]);
            if !tried.insert(pair.clone()) {
                continue;
            }
            if tried.len() > MAX_PAIRS {
                return best.counterexample;
            }
            let ids = pair
                .iter()
                .flat_map(|element| index.by_element[element].iter())
                .chain(&index.unknown_removals);
            let candidate =
                Projection::new(subhistory, ids.copied().collect(), &pair).find_counterexample(budget);
            if best.offer(candidate, budget) {
                return best.counterexample;
            }
        }
    }
    best.counterexample
}
