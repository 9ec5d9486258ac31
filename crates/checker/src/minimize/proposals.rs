//! Finds small counterexamples by proposing candidates to the certificate verifier.
//!
//! The first candidate is a window of operations near the point where the search got stuck. Operations that
//! the verifier reports as missing are added. If the candidate is still linearizable, the window grows.
//! Otherwise `greedy` reduces it.
//!
//! This module has no omission rules of its own, so a bug here can make a counterexample larger but never
//! invalid. If nothing smaller is found, the known counterexample is kept. [`find_smaller`] applies to every
//! model except registers, CAS registers, key-value stores and mutexes.

use anachron_history::Record;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{OperationId, Outcome, Reply, Value};

use super::greedy::{self, CandidateTester};
use super::projection::{self, Projection};
use super::{MAX_UNKNOWN, lock_windows, scans};
use crate::decide::LARGE_OBJECT;
use crate::operations::element_of;
use crate::proof::{Flaw, ObjectRecords, verify_with_effort};
use crate::{
    Budget, CheckOptions, Counterexample, CounterexampleOperation, Model, OperationForm, Start, Subhistory,
};

/// The verifier's work limit per candidate, in configurations times operations.
const MAX_EFFORT: usize = 400_000;
/// The number of candidates after which a [`Proposer`] stops growing and reducing counterexamples.
const MAX_PROPOSALS: usize = 1_500;
/// The number of additional candidates that one counts for if it reaches the verifier's work limit.
const TOO_BIG_COST: usize = MAX_PROPOSALS / 2;
/// A candidate of `n` times this many operations counts for `n`² additional ones.
const CHEAP_SIZE: usize = 20;
/// The largest known counterexample that is used directly as the starting point.
const MAX_STARTING_SIZE: usize = 40;
/// The window stops growing once it has more operations than this. The number of operations that may be added
/// as dependencies is of the same order.
const MAX_WINDOW: usize = 200;
/// The number of latest reads that are tried before all of them are.
const RECENT_READS: usize = 8;

/// Builds candidates and submits them to the verifier.
pub(super) struct Proposer<'a, 'h, 'b> {
    subhistory: &'a Subhistory<'h>,
    /// All operations of the object, including those that the subhistory omits.
    object: ObjectRecords<'h>,
    options: CheckOptions,
    budget: &'a mut Budget<'b>,
    /// The number of candidates submitted so far, weighted by their cost.
    submitted: usize,
    /// Whether a candidate has been too large to verify since the last one was accepted.
    has_inconclusive_test: bool,
}

/// Returns whether this module minimizes the model's counterexamples. The other models use `Minimizer`.
fn supports_model(model: Model) -> bool {
    !matches!(model, Model::Register | Model::CasRegister | Model::KeyValue | Model::Mutex)
}

/// Returns whether a counterexample must include every mutation since the start, so that an earlier end makes
/// it smaller.
fn needs_full_prefix(model: Model) -> bool {
    matches!(model, Model::ReentrantLock | Model::Semaphore | Model::Transactions)
}

/// Returns whether the model is a collection that can be projected onto its elements.
pub(super) fn is_collection(model: Model) -> bool {
    matches!(
        model,
        Model::Queue
            | Model::Stack
            | Model::PriorityQueue
            | Model::Set
            | Model::Multiset
            | Model::List
            | Model::Deque
    )
}

/// Looks for a counterexample without a search, for the models where a scan is more effective: counters,
/// fencing locks and lists.
pub(crate) fn scan_for_counterexample(
    subhistory: &Subhistory<'_>,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if subhistory.model == Model::List && budget.minimize && subhistory.ids.len() >= LARGE_OBJECT {
        // A counterexample is built from the shortest prefix that has a violation, so the last reads show it.
        let record = |id: OperationId| subhistory.history.record(id);
        let (mut reads, mut ids): (Vec<_>, Vec<_>) =
            subhistory.ids.iter().partition(|&&id| record(id).operation.is_read());
        anachron_sorted::by_key(&mut reads, |&id| (record(id).returned(), id));
        ids.extend(reads.into_iter().rev().take(RECENT_READS));
        ids.sort_unstable();
        if let Some(counterexample) = Proposer::new(&subhistory.restrict(ids), budget).find_by_scan() {
            return Some(counterexample);
        }
    }
    let prefers_scan = matches!(subhistory.model, Model::Counter | Model::FencingLock | Model::List);
    prefers_scan.then(|| Proposer::new(subhistory, budget).find_by_scan()).flatten()
}

/// Returns a minimized counterexample, given operations that are known to have no linearization. Adds their
/// dependencies first, and returns `None` if that does not give a counterexample that the verifier accepts.
pub(crate) fn minimize_operations(
    subhistory: &Subhistory<'_>,
    operations: &[OperationId],
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    let candidate = Proposer::new(subhistory, budget).with_dependencies(operations)?;
    Some(reduce_projected(subhistory, candidate, budget))
}

/// Builds the counterexample of an object that is known not to be linearizable, given the operations that revealed it. If
/// the verifier cannot confirm those, the counterexample is the entire object.
pub(crate) fn from_suspects(
    subhistory: &Subhistory<'_>,
    suspects: &[OperationId],
    budget: &mut Budget<'_>,
) -> Counterexample {
    let ids = if budget.minimize {
        if let Some(counterexample) = minimize_operations(subhistory, suspects, budget) {
            return counterexample;
        }
        &subhistory.ids
    } else {
        suspects
    };
    let mut operations: Vec<_> =
        ids.iter().map(|&id| strongest_form(id, subhistory.history.record(id))).collect();
    anachron_sorted::by_key(&mut operations, |entry| (subhistory.history.record(entry.id).call, entry.id));
    Counterexample { operations, ..Counterexample::default() }
}

/// Looks for a counterexample of a collection among the elements that were accessed shortly before `stuck`
/// returned.
pub(super) fn find_in_window(
    subhistory: &Subhistory<'_>,
    stuck: OperationId,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    let operations = vec![strongest_form(stuck, subhistory.history.record(stuck))];
    let known = Counterexample { operations, ..Counterexample::default() };
    // A window must grow even if the result is not to be minimized, because it may be the only proof.
    let minimize = std::mem::replace(&mut budget.minimize, true);
    let candidate = Proposer::new(subhistory, budget).grow_window(&known);
    budget.minimize = minimize;
    Some(if minimize { reduce_projected(subhistory, candidate?, budget) } else { candidate? })
}

/// Extends a counterexample found in a portion of the history to one that is valid for the entire subhistory,
/// by adding the operations that the verifier requires. `form` selects the form of each added operation.
///
/// A candidate that is too large to verify is returned unverified. Returns `None` if the verifier rejects the
/// candidate for another reason, too many operations are missing, or the check is stopped.
pub(crate) fn extend_to_subhistory(
    subhistory: &Subhistory<'_>,
    mut candidate: Counterexample,
    form: impl Fn(OperationId) -> OperationForm,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    let mut proposer = Proposer::new(subhistory, budget);
    let original_len = candidate.operations.len();
    loop {
        match proposer.verify(&candidate) {
            Ok(()) if candidate.operations.len() == original_len => return Some(candidate),
            Ok(()) => return Some(proposer.reduce(candidate)),
            // The candidate is too large to verify.
            Err(Flaw::TooBig) => return Some(candidate),
            Err(Flaw::Needed(id))
                if candidate.operations.len() < original_len + MAX_WINDOW && !proposer.is_stopped() =>
            {
                candidate.operations.push(CounterexampleOperation { id, kept: form(id) });
            }
            Err(_) => return None,
        }
    }
}

/// Reduces a counterexample. A collection is first projected onto the elements that the counterexample
/// mentions.
fn reduce_projected(
    subhistory: &Subhistory<'_>,
    candidate: Counterexample,
    budget: &mut Budget<'_>,
) -> Counterexample {
    if budget.stopped() {
        return candidate;
    }
    if is_collection(subhistory.model)
        && let Some(reduced) =
            Projection::for_counterexample(subhistory, &candidate).reduce(&candidate, budget)
        && Proposer::new(subhistory, budget).accepts(&reduced)
    {
        return reduced;
    }
    Proposer::new(subhistory, budget).reduce(candidate)
}

/// Looks for a smaller counterexample than `known`. The result is valid for the original object, but is not
/// guaranteed to be smaller.
pub(crate) fn find_smaller(
    subhistory: &Subhistory<'_>,
    known: &Counterexample,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if !supports_model(subhistory.model) || budget.stopped() {
        return None;
    }
    // A fencing lock must also satisfy the specification of a mutex.
    let as_mutex = (subhistory.model == Model::FencingLock)
        .then(|| lock_windows::find_counterexample(subhistory))
        .flatten();
    let found = find_by_proposals(subhistory, known, as_mutex.is_none(), budget);
    let size = |candidate: &Counterexample| candidate.operations.len();
    match (found, as_mutex) {
        (Some(found), Some(as_mutex)) if size(&found) <= size(&as_mutex) => Some(found),
        (found, as_mutex) => as_mutex.or(found),
    }
}

/// Looks for a smaller counterexample by proposing candidates to the verifier.
///
/// If `known` is small and valid, it is reduced directly. Otherwise the scans are tried and then, if
/// `thorough` is set, projections onto two elements and a growing window.
fn find_by_proposals(
    subhistory: &Subhistory<'_>,
    known: &Counterexample,
    thorough: bool,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    let mut proposer = Proposer::new(subhistory, budget);
    if known.operations.len() <= MAX_STARTING_SIZE && proposer.accepts(known) {
        let reduced = reduce_projected(subhistory, known.clone(), proposer.budget);
        // Only an unchanged operation can be weakened to a blind write. If some are already weakened to an
        // unknown outcome, starting again from the unchanged operations may give a smaller counterexample.
        let retry = (subhistory.model == Model::OwnedLock
            || subhistory.model == Model::LeaderRegister && reduced.operations.len() > MAX_UNKNOWN
            || needs_full_prefix(subhistory.model))
            && reduced.operations.iter().any(|entry| entry.kept == OperationForm::AsUnknown);
        let other = if retry { proposer.grow_window(known) } else { None };
        let other = other.map(|candidate| reduce_projected(subhistory, candidate, proposer.budget));
        return other.into_iter().chain([reduced]).min_by_key(|candidate| candidate.operations.len());
    }
    if let Some(candidate) = proposer.find_by_scan() {
        return Some(candidate);
    }
    if !thorough || proposer.is_stopped() {
        return None;
    }
    // If elements have many copies, two of them account for too many operations to make a better counterexample.
    if known.operations.len() <= proposer.budget.max_minimized_size.max(MAX_WINDOW)
        && let Some(candidate) = projection::find_for_two_elements(subhistory, known, proposer.budget)
    {
        return Some(candidate);
    }
    let ids: Vec<OperationId> = known.operations.iter().map(|entry| entry.id).collect();
    let candidate = if ids.len() <= MAX_STARTING_SIZE { proposer.with_dependencies(&ids) } else { None };
    let candidate = candidate.or_else(|| proposer.grow_window(known))?;
    let reduced = reduce_projected(subhistory, candidate, proposer.budget);
    let larger = reduced.operations.len() > known.operations.len();
    if larger && proposer.accepts(known) { None } else { Some(reduced) }
}

/// Returns an operation unchanged if it succeeded, and otherwise with an unknown outcome.
pub(super) fn strongest_form(id: OperationId, record: &Record) -> CounterexampleOperation {
    let form = if matches!(record.outcome, Outcome::Ok(_)) {
        OperationForm::AsItWas
    } else {
        OperationForm::AsUnknown
    };
    CounterexampleOperation { id, kept: form }
}

impl<'a, 'h, 'b> Proposer<'a, 'h, 'b> {
    pub(super) fn new(subhistory: &'a Subhistory<'h>, budget: &'a mut Budget<'b>) -> Self {
        let options = CheckOptions::new(subhistory.model).initial(subhistory.initial.clone());
        Self {
            subhistory,
            object: subhistory.records(),
            options,
            budget,
            submitted: 0,
            has_inconclusive_test: false,
        }
    }

    fn record(&self, id: OperationId) -> &'h Record {
        self.subhistory.history.record(id)
    }

    fn verify(&mut self, candidate: &Counterexample) -> Result<(), Flaw> {
        self.submitted += 1 + (candidate.operations.len() / CHEAP_SIZE).pow(2);
        let result = verify_with_effort(&self.object, &self.options, candidate, MAX_EFFORT);
        match result {
            Ok(()) => self.has_inconclusive_test = false,
            Err(Flaw::TooBig) => {
                self.has_inconclusive_test = true;
                self.submitted += TOO_BIG_COST;
            }
            Err(_) => {}
        }
        result
    }

    pub(super) fn accepts(&mut self, candidate: &Counterexample) -> bool {
        self.verify(candidate).is_ok()
    }

    /// Returns the first candidate from `scans` that the verifier accepts, after reducing it.
    fn find_by_scan(&mut self) -> Option<Counterexample> {
        scans::find_candidates(self.subhistory, self.budget).into_iter().find_map(|candidate| {
            self.budget.poll().ok()?;
            if !is_collection(self.subhistory.model) || candidate.start == Start::Any {
                return self.accepts(&candidate).then(|| self.reduce(candidate));
            }
            // A candidate in which no operation names an element is a read of a value that was never
            // inserted. There is then nothing to project onto.
            if candidate.operations.iter().all(|entry| element_of(self.record(entry.id)).is_none()) {
                return self.accepts(&candidate).then(|| self.reduce(candidate));
            }
            let reduced = Projection::for_counterexample(self.subhistory, &candidate)
                .reduce(&candidate, self.budget)?;
            self.accepts(&reduced).then_some(reduced)
        })
    }

    /// Grows a window backwards from the end of `known` until it contains a violation.
    fn grow_window(&mut self, known: &Counterexample) -> Option<Counterexample> {
        let required = known.operations.iter().filter(|entry| entry.kept != OperationForm::AsUnknown);
        let end = required.filter_map(|entry| self.record(entry.id).returned()).max()?;
        let has_returned =
            |id: &OperationId| self.record(*id).returned().is_some_and(|returned| returned <= end);
        let mut by_return: Vec<OperationId> =
            self.subhistory.ids.iter().copied().filter(has_returned).collect();
        anachron_sorted::by_key(&mut by_return, |&id| (self.record(id).returned(), id));
        let mut window_size = 1;
        while !by_return.is_empty() && !self.is_exhausted() {
            let first = by_return.len().saturating_sub(window_size);
            if let Some(candidate) = self.with_dependencies(&by_return[first..]) {
                return Some(candidate);
            }
            if first == 0 || window_size > MAX_WINDOW {
                return None;
            }
            window_size *= 2;
        }
        None
    }

    /// Extends a window with the operations that the verifier requires. Returns `None` if the result is not a
    /// valid counterexample or is too large, or if the budget is exhausted.
    fn with_dependencies(&mut self, window: &[OperationId]) -> Option<Counterexample> {
        let mut included: SortedSet<OperationId> = window.iter().copied().collect();
        let mut candidate = Counterexample::default();
        for &id in window {
            candidate.operations.push(strongest_form(id, self.record(id)));
        }
        let last = window.iter().filter_map(|&id| self.record(id).returned()).max();
        while candidate.operations.len() <= 2 * MAX_WINDOW && !self.is_exhausted() {
            let needed = match self.verify(&candidate) {
                Ok(()) => return Some(candidate),
                Err(Flaw::Needed(needed)) => needed,
                Err(_) => return None,
            };
            // Also add the other operations on the same element that were called before the window's last
            // return.
            let mut additions = vec![needed];
            if let Some(element) = element_of(self.record(needed)) {
                additions.extend(self.subhistory.ids.iter().copied().filter(|&id| {
                    let record = self.record(id);
                    element_of(record) == Some(element) && Some(record.call) <= last
                }));
            }
            for id in additions {
                if included.insert(id) {
                    let record = self.record(id);
                    let is_leader_update = record.outcome == Outcome::Ok(Reply::Answer(true))
                        && self.subhistory.model == Model::LeaderRegister;
                    let is_lock_update =
                        record.returned().is_some() && self.subhistory.model == Model::OwnedLock;
                    let form = if is_leader_update || is_lock_update {
                        OperationForm::AsWrite
                    } else {
                        strongest_form(id, record).kept
                    };
                    candidate.operations.push(CounterexampleOperation { id, kept: form });
                }
            }
        }
        None
    }

    /// Reduces a counterexample as far as the budget allows.
    pub(super) fn reduce(&mut self, mut candidate: Counterexample) -> Counterexample {
        self.drop_elements(&mut candidate);
        if candidate.operations.len() > self.budget.max_minimized_size {
            anachron_sorted::by_key(&mut candidate.operations, |entry| (self.call_time(entry.id), entry.id));
            return Counterexample { minimal: false, ..candidate };
        }
        greedy::reduce(self, candidate)
    }

    /// Tries to remove all operations on each element in turn.
    fn drop_elements(&mut self, candidate: &mut Counterexample) {
        let elements: SortedSet<&Value> = candidate
            .operations
            .iter()
            .filter_map(|entry| element_of(self.subhistory.history.record(entry.id)))
            .collect();
        for element in elements {
            if self.is_exhausted() {
                return;
            }
            let mut reduced = candidate.clone();
            reduced.operations.retain(|entry| element_of(self.record(entry.id)) != Some(element));
            if reduced.operations.len() < candidate.operations.len() && self.accepts(&reduced) {
                *candidate = reduced;
            }
        }
    }
}

impl CandidateTester for Proposer<'_, '_, '_> {
    fn test(&mut self, candidate: &Counterexample) -> Result<(), Option<OperationId>> {
        self.verify(candidate).map_err(|flaw| if let Flaw::Needed(id) = flaw { Some(id) } else { None })
    }

    fn has_inconclusive_test(&self) -> bool {
        self.has_inconclusive_test
    }

    fn is_exhausted(&mut self) -> bool {
        self.submitted > MAX_PROPOSALS || !self.budget.minimize || self.budget.stopped()
    }

    fn is_stopped(&mut self) -> bool {
        self.budget.stopped()
    }

    fn call_time(&self, id: OperationId) -> i64 {
        self.record(id).call.0
    }

    fn is_mutator(&self, id: OperationId) -> bool {
        let record = self.record(id);
        !record.operation.is_read()
            && !matches!(record.outcome, Outcome::Ok(Reply::Answer(false) | Reply::Value(Value::Null)))
    }

    fn needs_full_prefix(&self) -> bool {
        needs_full_prefix(self.subhistory.model)
    }
}
