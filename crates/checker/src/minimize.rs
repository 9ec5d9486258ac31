//! Minimizes counterexamples: reduces a violation to a few operations that have no linearization, regardless
//! of the rest of the history.
//!
//! ```text
//! 100,000 operations that include   w(1), w(2), r→1   in sequence: these three are the counterexample
//! ```
//!
//! Each operation of a counterexample has one of three forms: unchanged, weakened to a blind write (ignoring
//! what it observed), or weakened to an unknown outcome. [`proof`](crate::proof) states and proves the rules
//! for omitting the remaining operations.
//!
//! | Module | Purpose |
//! |---|---|
//! | `proposals` | Proposes candidates to the certificate verifier |
//! | `greedy` | Removes or weakens one operation at a time |
//! | `scans`, `counters`, `lock_windows` | Find violations by scanning the history, without a search |
//! | `splits` | Finds the appends that are at fault in one read of a long string |
//! | `pairs` | Finds counterexamples of two operations that are close in time |
//! | `projection` | Restricts a collection to one or two elements |
//!
//! [`Minimizer`] tests candidates with the linearizability search instead of the verifier. It produces the
//! counterexamples of registers, key-value stores and custom specifications, and a starting point for
//! `proposals` in most other cases. It starts where the original search got stuck and extends a window
//! backwards until the window has no linearization, then applies delta debugging and `greedy`. Its work
//! is limited to a constant plus a multiple of the original search.

pub(crate) mod counters;
mod greedy;
pub(crate) mod lock_windows;
pub(crate) mod pairs;
pub(crate) mod projection;
pub(crate) mod proposals;
mod scans;
pub(crate) mod splits;

use anachron_sorted::SortedSet;
use anachron_vocabulary::OperationId;

use crate::OperationForm::{AsItWas, AsUnknown, AsWrite};
use crate::decide::call_order;
use crate::decide::reads_from::Unexplained;
use crate::machine::Machine;
use crate::search::instance::{Instance, TimedOperation};
use crate::search::{Reductions, SearchResult, Strategy, search};
use crate::{Budget, Counterexample, CounterexampleOperation, OperationForm, Start};
use greedy::CandidateTester;

/// The configuration budget for testing one candidate. A candidate that is still a violation rarely needs
/// more than 100.
const CANDIDATE_BUDGET: u64 = 3_000;
/// The work that each of the two phases, finding a window and reducing it, may do however cheap the search was.
/// The unit is one configuration of a register.
const MIN_PHASE_BUDGET: u64 = 100_000;
/// The additional work that a phase may do for each configuration of the search that found the violation.
const BUDGET_PER_CONFIGURATION: u64 = 4;
/// The work for one configuration of an opaque machine, which copies and stores entire states.
const OPAQUE_WORK: u64 = 8;
/// The largest counterexample that is reduced one operation at a time.
const MAX_GREEDY_SIZE: usize = 400;
/// The largest counterexample whose operations are weakened to unknown outcomes. Each such operation multiplies
/// the orders to search, and in a long counterexample it helps no reader.
const MAX_WEAKENED_SIZE: usize = 48;
/// The number of operations of unknown outcome at which weakening stops, unless the search can prune their orders.
const MAX_UNKNOWN: usize = 10;
/// The largest counterexample that is reduced at all. The limit is needed because each reduction step
/// examines all pairs of operations.
const MAX_REDUCIBLE_SIZE: usize = 10_000;
/// Delta debugging stops once the counterexample is this small.
const DELTA_TARGET_SIZE: usize = 24;
/// The maximum number of chunks in delta debugging.
const MAX_CHUNKS: usize = 64;

/// Minimizes a counterexample, using the linearizability search to test candidates.
pub(crate) struct Minimizer<'a, 'b> {
    machine: &'a mut dyn Machine,
    operations: &'a [TimedOperation],
    budget: &'a mut Budget<'b>,
    /// The form in which the candidate includes each operation, or `None` if it omits the operation.
    forms: Vec<Option<OperationForm>>,
    /// The indices of the operations in the current candidate.
    included: Vec<usize>,
    /// The indices of the mutators, sorted by call time.
    mutators: Vec<usize>,
    /// The latest return time in each prefix of `mutators`.
    latest_returns: Vec<i64>,
    /// The states that some operation produces, sorted.
    produced_states: Vec<u32>,
    /// Whether a counterexample must include every mutator that was called no later than its last return.
    /// This is the case if the machine is opaque and no operation overwrites the entire state.
    needs_all_mutators: bool,
    /// The work done in the current phase, and its limit.
    explored: u64,
    phase_budget: u64,
    /// The number of configurations explored by the last search that confirmed a violation.
    last_violation_cost: u64,
    longest_order: Vec<OperationId>,
    /// Whether a search has reached a limit since the last one that confirmed a violation.
    has_inconclusive_test: bool,
}

impl<'a, 'b> Minimizer<'a, 'b> {
    pub(crate) fn new(
        machine: &'a mut dyn Machine,
        operations: &'a [TimedOperation],
        budget: &'a mut Budget<'b>,
    ) -> Self {
        let mut mutators: Vec<usize> =
            (0..operations.len()).filter(|&index| !machine.is_observer(operations[index].class)).collect();
        anachron_sorted::by_key(&mut mutators, |&index| operations[index].call);
        let mut latest = i64::MIN;
        let latest_returns = mutators
            .iter()
            .map(|&index| {
                latest = latest.max(return_time(&operations[index]));
                latest
            })
            .collect();
        let mut produced_states: Vec<u32> =
            mutators.iter().filter_map(|&index| machine.resulting_state(operations[index].class)).collect();
        produced_states.sort_unstable();
        produced_states.dedup();
        let hides_mutations = |operation: &TimedOperation| {
            machine.is_blind_write(operation.class) || machine.as_write(operation.class).is_some()
        };
        let needs_all_mutators = machine.is_opaque() && !operations.iter().any(hides_mutations);
        Self {
            machine,
            operations,
            budget,
            forms: vec![None; operations.len()],
            included: Vec::new(),
            mutators,
            latest_returns,
            produced_states,
            needs_all_mutators,
            explored: 0,
            phase_budget: MIN_PHASE_BUDGET,
            last_violation_cost: 0,
            longest_order: Vec::new(),
            has_inconclusive_test: false,
        }
    }

    /// Returns a minimized counterexample, given operations that are known to have no linearization.
    pub(crate) fn minimize(self, operations: &[usize]) -> Counterexample {
        self.minimize_with_overwrites(operations, &[])
    }

    /// Like `minimize`, but also includes `overwrites`: mutators that hide the effects of earlier ones. They
    /// are weakened to blind writes where possible.
    pub(crate) fn minimize_with_overwrites(
        mut self,
        operations: &[usize],
        overwrites: &[usize],
    ) -> Counterexample {
        self.reset(overwrites.iter().copied());
        for &overwrite in overwrites {
            self.weaken_to_write(overwrite);
        }
        for &index in operations {
            self.include(index);
            self.undo_weakening(index);
        }
        self.add_dependencies();
        let violation = self.check_violation(CANDIDATE_BUDGET);
        assert_ne!(violation, Some(false), "the given operations must not be linearizable");
        self.reduce(violation.is_some())
    }

    /// Returns a minimized counterexample for an operation that observed a value which no write can explain.
    pub(crate) fn minimize_unexplained(mut self, read: Unexplained) -> Counterexample {
        self.reset([read.operation].into_iter().chain(read.overwrite));
        if let Some(mutator) = read.overwrite {
            self.weaken_to_write(mutator);
        }
        self.add_dependencies();
        let violation = self.check_violation(CANDIDATE_BUDGET);
        assert_ne!(violation, Some(false), "an unexplained read must not be linearizable");
        self.reduce(violation.is_some())
    }

    /// Returns a minimized counterexample for a search that got stuck at the required operation with index
    /// `furthest` in return order. `search_cost` is the number of configurations that the search explored,
    /// and `longest` is the longest partial linearization that it found.
    pub(crate) fn minimize_prefix(
        mut self,
        furthest: u32,
        search_cost: u64,
        longest: Vec<OperationId>,
    ) -> Counterexample {
        let by_return = indices_by_return(self.operations);
        let end = (furthest as usize + 1).min(by_return.len());
        self.phase_budget += search_cost * BUDGET_PER_CONFIGURATION;
        let window_budget = self.phase_budget / self.work_per_configuration() / 2;
        let mut span = 6;
        while self.explored < self.phase_budget && !self.budget.stopped() {
            let start = end.saturating_sub(span);
            // Also extend the window forwards, because lookahead may have pruned the search before it reached
            // the violation.
            for window_end in [end, (end + span).min(by_return.len())] {
                let window = &by_return[start..window_end];
                let write = self.write_before(window);
                self.reset(window.iter().copied().chain(write));
                if let Some(write) = write {
                    self.weaken_to_write(write);
                }
                self.add_dependencies();
                match self.check_violation(window_budget) {
                    Some(true) => return self.reduce(true),
                    Some(false) => {}
                    None => break,
                }
            }
            if start == 0 {
                break;
            }
            span *= 2;
        }
        // Fall back to the entire history. It is known to be a violation, but the search must confirm that
        // before the candidate is reduced.
        self.reset(0..self.operations.len());
        let violation = self.check_violation(window_budget.max(search_cost));
        assert_ne!(
            violation,
            Some(false),
            "the search found a linearization of a history that it had rejected"
        );
        if violation.is_none() {
            self.longest_order = longest;
        }
        self.reduce(violation.is_some())
    }

    /// Replaces the candidate with these operations, unchanged.
    fn reset(&mut self, operations: impl Iterator<Item = usize>) {
        for index in self.included.drain(..) {
            self.forms[index] = None;
        }
        for index in operations {
            self.include(index);
        }
    }

    /// Replaces the candidate with these operations in the given forms.
    fn restore(&mut self, entries: &[(usize, OperationForm)]) {
        self.reset(std::iter::empty());
        for &(index, form) in entries {
            self.forms[index] = Some(form);
            self.included.push(index);
        }
    }

    fn snapshot(&self) -> Vec<(usize, OperationForm)> {
        self.included.iter().map(|&index| (index, self.form(index))).collect()
    }

    fn form(&self, index: usize) -> OperationForm {
        self.forms[index].expect("the operation is included")
    }

    /// Reduces the candidate, first by delta debugging and then one operation at a time. A stage is skipped
    /// if the candidate is too large for it, and both are skipped unless a search has confirmed the
    /// violation.
    fn reduce(mut self, is_confirmed: bool) -> Counterexample {
        if is_confirmed && self.included.len() <= MAX_REDUCIBLE_SIZE {
            self.explored = 0;
            self.delta_debug();
        }
        let counterexample = self.build_counterexample();
        if !is_confirmed
            || counterexample.operations.len() > MAX_GREEDY_SIZE.min(self.budget.max_minimized_size)
        {
            return counterexample;
        }
        let counterexample = greedy::reduce(&mut self, counterexample);
        Counterexample { longest_order: self.longest_order, ..counterexample }
    }

    /// Removes chunks of consecutive operations, largest first (delta debugging: Zeller and Hildebrandt 2002,
    /// section 3). The operations of a violation may be far apart, so a window can contain many irrelevant
    /// ones. For example, a pending write that could explain one read may be needed by a much later read.
    fn delta_debug(&mut self) {
        let mut chunks = 2;
        while self.included.len() > DELTA_TARGET_SIZE && chunks <= MAX_CHUNKS {
            let mut by_call = self.included.clone();
            anachron_sorted::by_key(&mut by_call, |&index| (self.operations[index].call, index));
            for chunk in by_call.chunks(by_call.len().div_ceil(chunks)) {
                if self.is_exhausted() {
                    return;
                }
                self.try_remove(chunk);
            }
            chunks *= 2;
        }
    }

    /// Removes `chunk` if the result, with its dependencies added back, is smaller and still a violation.
    fn try_remove(&mut self, chunk: &[usize]) {
        let before = self.snapshot();
        let chunk: SortedSet<usize> = chunk.iter().copied().collect();
        let rest: Vec<(usize, OperationForm)> =
            before.iter().copied().filter(|(index, _)| !chunk.contains(index)).collect();
        // Charge the budget for computing the dependencies.
        self.explored += (before.len() * before.len() / 100) as u64;
        self.restore(&rest);
        self.add_dependencies();
        if self.included.len() >= before.len() || self.check_violation(self.candidate_budget()) != Some(true)
        {
            self.restore(&before);
        }
    }

    /// Returns the configuration budget for the next candidate, based on the cost of the last confirmed one.
    fn candidate_budget(&self) -> u64 {
        CANDIDATE_BUDGET.max(2 * self.last_violation_cost)
    }

    fn work_per_configuration(&self) -> u64 {
        if self.machine.is_opaque() { OPAQUE_WORK } else { 1 }
    }

    fn include(&mut self, index: usize) {
        let form = if self.operations[index].returned.is_some() { AsItWas } else { AsUnknown };
        if self.forms[index].replace(form).is_none() {
            self.included.push(index);
        }
    }

    /// Adds omitted operations until the candidate satisfies the omission rules.
    ///
    /// Operations are added as blind writes where possible, because those have no dependencies and hide
    /// earlier mutations. If the check has been stopped, every operation is added unchanged instead, because
    /// computing dependencies gets slower as the candidate grows.
    fn add_dependencies(&mut self) {
        let mut next = 0;
        loop {
            if self.budget.stopped() {
                self.reset(0..self.operations.len());
                return;
            }
            if self.needs_all_mutators {
                let missing = self.missing_dependencies(usize::MAX);
                if missing.is_empty() {
                    return;
                }
                for mutator in missing {
                    self.include(mutator);
                }
                continue;
            }
            let mut missing = Vec::new();
            match self.included.get(next) {
                Some(&index) => self.collect_missing_dependencies(index, self.time_range(), 1, &mut missing),
                // An added operation may have moved the start or end of the time range.
                None => missing = self.missing_dependencies(1),
            }
            if let Some(&mutator) = missing.first() {
                self.include(mutator);
                self.weaken_to_write(mutator);
            } else if next < self.included.len() {
                next += 1;
            } else {
                break;
            }
        }
    }

    fn index_of(&self, id: OperationId) -> usize {
        self.operations
            .binary_search_by_key(&id, |operation| operation.id)
            .expect("an operation of this object")
    }

    fn as_write(&self, index: usize) -> Option<u32> {
        self.machine.as_write(self.operations[index].class)
    }

    /// Weakens an operation to a blind write, if possible.
    fn weaken_to_write(&mut self, index: usize) {
        if self.forms[index] == Some(AsItWas) && self.as_write(index).is_some() {
            self.forms[index] = Some(AsWrite);
        }
    }

    /// Reverts `weaken_to_write`.
    fn undo_weakening(&mut self, index: usize) {
        if self.forms[index] == Some(AsWrite) {
            self.forms[index] = Some(AsItWas);
        }
    }

    /// Returns the class of an operation in its current form.
    fn class(&self, index: usize) -> u32 {
        let class = self.operations[index].class;
        match self.forms[index] {
            Some(AsWrite) => self.machine.as_write(class).expect("the operation has a write form"),
            _ => class,
        }
    }

    /// Returns an operation's return time in its current form, or `i64::MAX` if it is not required.
    fn effective_return(&self, index: usize) -> i64 {
        match self.forms[index] {
            Some(AsItWas | AsWrite) => return_time(&self.operations[index]),
            Some(AsUnknown) | None => i64::MAX,
        }
    }

    /// Returns up to `limit` omitted operations that the candidate depends on.
    fn missing_dependencies(&self, limit: usize) -> Vec<usize> {
        let mut missing = Vec::new();
        let time_range = self.time_range();
        if self.needs_all_mutators {
            // The dependencies of the operation that returned last include those of all the others.
            let required = self.included.iter().filter(|&&index| self.forms[index] != Some(AsUnknown));
            if let Some(&last) = required.max_by_key(|&&index| self.effective_return(index)) {
                self.collect_missing_dependencies(last, time_range, limit, &mut missing);
            }
            return missing;
        }
        for &index in &self.included {
            self.collect_missing_dependencies(index, time_range, limit, &mut missing);
            if missing.len() >= limit {
                break;
            }
        }
        missing
    }

    /// Returns the time range from the first call to the last return of the candidate's required operations.
    /// The range starts at `i64::MIN` instead if one of them can observe the state from before the first
    /// call.
    fn time_range(&self) -> (i64, i64) {
        let required =
            || self.included.iter().copied().filter(|&index| self.effective_return(index) < i64::MAX);
        let is_blind_write = |index: usize| self.machine.is_blind_write(self.class(index));
        let first_write_return =
            required().filter(|&index| is_blind_write(index)).map(|index| self.effective_return(index)).min();
        let can_truncate = required().all(|index| {
            is_blind_write(index)
                || first_write_return.is_some_and(|written| written < self.operations[index].call)
        });
        let start = required().map(|index| self.operations[index].call).min().filter(|_| can_truncate);
        let last = required().map(|index| self.effective_return(index)).max();
        (start.unwrap_or(i64::MIN), last.unwrap_or(i64::MIN))
    }

    /// Returns the last-called operation that precedes the window and can be included as a blind write. It
    /// hides all earlier mutations from the window.
    fn write_before(&self, window: &[usize]) -> Option<usize> {
        let first = window.iter().map(|&index| self.operations[index].call).min()?;
        let called = self.mutators.partition_point(|&mutator| self.operations[mutator].call < first);
        self.mutators[..called].iter().rev().copied().find(|&mutator| {
            let operation = &self.operations[mutator];
            return_time(operation) < first
                && (self.machine.is_blind_write(operation.class)
                    || self.machine.as_write(operation.class).is_some())
        })
    }

    /// Appends to `missing` the omitted mutators that the included operation `index` may observe, stopping
    /// once `missing` has `limit` entries. If the operation requires a non-initial state that no included
    /// operation produces, also appends one mutator that produces it.
    fn collect_missing_dependencies(
        &self,
        index: usize,
        (start, last): (i64, i64),
        limit: usize,
        missing: &mut Vec<usize>,
    ) {
        let opaque = self.machine.is_opaque();
        if opaque && self.forms[index] == Some(AsUnknown) {
            return;
        }
        let call = self.operations[index].call;
        let class = self.class(index);
        // Ignore mutators that were called after this operation returned, or after every required operation
        // had returned.
        let end = self.effective_return(index).min(last);
        let earlier = || self.included.iter().copied().filter(|&other| self.effective_return(other) < call);
        // `cutoff` is the latest call time of an included write that returned before this operation was
        // called. A mutator that returned before then has been overwritten.
        let is_write = |other: usize| {
            let class = self.class(other);
            !opaque && (self.machine.is_blind_write(class) || self.machine.resulting_state(class).is_some())
        };
        let cutoff =
            earlier().filter(|&other| is_write(other)).map(|other| self.operations[other].call).max();
        let cutoff = cutoff.unwrap_or(i64::MIN).max(start);
        // The included observers that precede this operation.
        let reads: Vec<usize> =
            earlier().filter(|&other| !opaque && self.machine.is_observer(self.class(other))).collect();
        let is_hidden_by_read = |mutator: &TimedOperation| {
            reads.iter().any(|&read| {
                return_time(mutator) < self.operations[read].call
                    && !self.machine.may_observe(self.class(read), mutator.class)
            })
        };
        let called_in_time = self.mutators.partition_point(|&mutator| self.operations[mutator].call <= end);
        let mut producer = None;
        for position in (0..called_in_time).rev() {
            if self.latest_returns[position] < cutoff {
                break;
            }
            let mutator = self.mutators[position];
            let operation = &self.operations[mutator];
            if self.forms[mutator].is_none()
                && return_time(operation) >= cutoff
                && (opaque || self.machine.may_observe(class, operation.class))
                && !is_hidden_by_read(operation)
            {
                missing.push(mutator);
                if missing.len() >= limit {
                    return;
                }
            }
        }
        // Include one write of the required state, preferring the last one that was called by `end`.
        if let Some(state) = self.machine.required_state(class)
            && !opaque
            && state != self.machine.initial()
            && self.produced_states.binary_search(&state).is_ok()
            && !self
                .included
                .iter()
                .any(|&other| self.machine.resulting_state(self.operations[other].class) == Some(state))
        {
            for (position, &mutator) in self.mutators.iter().enumerate().rev() {
                if self.machine.resulting_state(self.operations[mutator].class) == Some(state) {
                    producer = Some(mutator);
                    if position < called_in_time {
                        break;
                    }
                }
            }
            missing.extend(producer);
        }
    }

    /// Returns whether the candidate has no linearization, or `None` if the search is stopped or reaches a
    /// limit.
    fn check_violation(&mut self, limit: u64) -> Option<bool> {
        if self.budget.stopped() {
            return None;
        }
        let mut candidate: Vec<TimedOperation> = Vec::with_capacity(self.included.len());
        let mut included = self.included.clone();
        included.sort_unstable();
        for index in included {
            let returned = if self.form(index) == AsUnknown { None } else { self.operations[index].returned };
            candidate.push(TimedOperation { returned, class: self.class(index), ..self.operations[index] });
        }
        // Most candidates are linearizable, and a register's steps are much cheaper than setting up a search.
        if self.machine.has_fixed_results() && call_order::is_legal(self.machine, &candidate) {
            self.explored += candidate.len() as u64 * (self.work_per_configuration() + 1);
            return Some(false);
        }
        let instance = Instance::new(self.machine, &candidate);
        let memory = self.budget.memory;
        let mut stop = || self.budget.stopped();
        let mut budget = Budget::with_stop(&mut stop).configurations(limit).memory(memory);
        let (result, explored) =
            search(&instance, self.machine, Strategy::Alternating, Reductions::ALL, &mut budget);
        // Each configuration tries every pending class.
        self.explored += explored * (self.work_per_configuration() + instance.pending.len() as u64 / 2)
            + candidate.len() as u64;
        match result {
            SearchResult::Linearizable(_) => Some(false),
            SearchResult::NotLinearizable { longest, .. } => {
                self.last_violation_cost = explored;
                self.longest_order = longest;
                self.has_inconclusive_test = false;
                Some(true)
            }
            SearchResult::LimitReached { .. } => {
                self.has_inconclusive_test = true;
                None
            }
        }
    }

    fn build_counterexample(&mut self) -> Counterexample {
        anachron_sorted::by_key(&mut self.included, |&index| {
            (self.operations[index].call, self.operations[index].id)
        });
        let operations = self
            .included
            .iter()
            .map(|&index| CounterexampleOperation { id: self.operations[index].id, kept: self.form(index) })
            .collect();
        Counterexample {
            operations,
            longest_order: self.longest_order.clone(),
            minimal: false,
            start: Start::Initial,
        }
    }
}

impl CandidateTester for Minimizer<'_, '_> {
    fn test(&mut self, counterexample: &Counterexample) -> Result<(), Option<OperationId>> {
        let entries: Vec<(usize, OperationForm)> =
            counterexample.operations.iter().map(|entry| (self.index_of(entry.id), entry.kept)).collect();
        if entries.iter().any(|&(index, form)| form == AsWrite && self.as_write(index).is_none()) {
            return Err(None);
        }
        self.restore(&entries);
        // Charge the budget for computing the dependencies.
        self.explored += (entries.len() * entries.len() / 100) as u64;
        if let Some(&missing) = self.missing_dependencies(1).first() {
            return Err(Some(self.operations[missing].id));
        }
        if self.check_violation(self.candidate_budget()) == Some(true) { Ok(()) } else { Err(None) }
    }

    fn has_inconclusive_test(&self) -> bool {
        self.has_inconclusive_test
    }

    fn is_exhausted(&mut self) -> bool {
        self.explored > self.phase_budget || self.budget.stopped()
    }

    fn prunes_unknown_operations(&self) -> bool {
        !self.needs_all_mutators
    }

    fn is_stopped(&mut self) -> bool {
        self.budget.stopped()
    }

    fn call_time(&self, id: OperationId) -> i64 {
        self.operations[self.index_of(id)].call
    }

    fn is_mutator(&self, id: OperationId) -> bool {
        !self.machine.is_observer(self.operations[self.index_of(id)].class)
    }
}

/// Returns an operation's return time, or `i64::MAX` if it never returned.
fn return_time(operation: &TimedOperation) -> i64 {
    operation.returned.unwrap_or(i64::MAX)
}

/// Returns the indices of the operations that returned, in order of return.
pub(crate) fn indices_by_return(operations: &[TimedOperation]) -> Vec<usize> {
    let mut by_return: Vec<usize> =
        (0..operations.len()).filter(|&index| operations[index].returned.is_some()).collect();
    anachron_sorted::by_key(&mut by_return, |&index| (operations[index].returned, operations[index].id));
    by_return
}
