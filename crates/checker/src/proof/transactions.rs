//! Verifies a transactional counterexample by showing that no serial order explains its reads.
//!
//! ```text
//! T1: append x 1, r y → []
//! T2: append y 1, r x → []      each missed the other's append, so neither can come first
//! ```
//!
//! A counterexample may omit any transaction. The effects of omitted transactions are projected out of its
//! reads:
//! - A list read is restricted to the elements that no omitted transaction appended.
//! - A register read is kept if no omitted transaction wrote the value it returned. Otherwise it is ignored.
//!
//! The counterexample is valid if the projected transactions have no serial order that respects real-time and
//! session order.
//!
//! # Proof
//!
//! Take a legal serial order of all transactions and remove the omitted ones. For a list, this removes their
//! elements, which are exactly those projected out of the reads. For a register, take a read that is kept.
//! Either the last write before it wrote the value it returned, or there was no write and the value is the
//! initial one. That write is in the counterexample, so it is still the last write before the read. The order
//! is therefore legal for the counterexample.

mod initial;

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Step, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, Flaw, OperationForm};
use crate::CheckOptions;
pub(crate) use initial::infer_initial_values;

/// The maximum size of a counterexample, because sets of transactions are `u64` bitmasks.
const MAX_TRANSACTIONS: usize = 64;

static NULL: Value = Value::Null;

/// An index of a counterexample's transactions, for verifying it or any subset of it.
#[derive(Debug)]
pub(crate) struct TransactionVerifier<'h> {
    /// The initial value of every register. `None` if each register that is not in `inferred` may start with
    /// any value that no transaction wrote.
    initial: Option<&'h Value>,
    /// Initial values that transactions also write; see [`infer_initial_values`].
    inferred: SortedMap<&'h str, &'h Value>,
    records: SortedMap<OperationId, &'h Record>,
    /// The writers of each (register, value) pair that the counterexample reads or writes. `None` represents
    /// an omitted transaction.
    writers: SortedMap<(&'h str, &'h Value), Vec<Option<OperationId>>>,
    /// The values in `writers` that an aborted transaction wrote.
    aborted: BTreeSet<(&'h str, &'h Value)>,
    /// Registers that are appended to.
    lists: SortedSet<&'h str>,
    /// Registers that are appended to, but are also written or start as something other than a list or null.
    /// All steps on them are ignored.
    mixed: SortedSet<&'h str>,
}

/// A transaction step that remains after projection.
#[derive(Debug)]
enum Action<'h> {
    Write(&'h str, &'h Value),
    Append(&'h str, &'h Value),
    /// A read that must return these list elements, or this single value.
    Read(&'h str, Vec<&'h Value>),
}

/// A projected transaction.
struct ProjectedTransaction<'h> {
    id: OperationId,
    actions: Vec<Action<'h>>,
    call: i64,
    returned: Option<i64>,
    is_required: bool,
    /// The required transactions that precede it in its session, as a bitmask.
    session_predecessors: u64,
}

/// The contents of the registers that have been accessed.
type State<'h> = SortedMap<&'h str, Vec<&'h Value>>;

impl<'h> TransactionVerifier<'h> {
    /// Scans the object's history once to find the writers of each value.
    pub(crate) fn new<'r: 'h>(
        object: &ObjectRecords<'r>,
        options: &'h CheckOptions,
        entries: &[CounterexampleOperation],
    ) -> Self {
        let records: SortedMap<OperationId, &'h Record> =
            entries.iter().map(|entry| (entry.id, object.record(entry.id))).collect();
        let mut values = Vec::new();
        for (step, result) in records.values().flat_map(|record| steps(record)) {
            let register = &**step.register();
            let elements = result.map_or(&[][..], elements);
            let mentioned = elements.iter().chain(result).chain(step.value()).chain([&NULL]);
            values.extend(mentioned.map(|value| ((register, canonical(value)), Vec::new())));
        }
        let mut writers: SortedMap<(&'h str, &'h Value), Vec<Option<OperationId>>> =
            values.into_iter().collect();
        let registers: SortedSet<&'h str> = writers.keys().map(|&(register, _)| register).collect();
        let mut aborted = BTreeSet::new();
        let (mut lists, mut written) = (SortedSet::new(), SortedSet::new());
        for (id, record) in object.iter() {
            for (step, _) in steps(record) {
                let (Some(value), register) = (step.value(), &**step.register()) else { continue };
                if !registers.contains(&register) {
                    continue;
                }
                let register_set = if matches!(step, Step::Append(..)) { &mut lists } else { &mut written };
                register_set.insert(register);
                let Some(writers) = writers.get_mut(&(register, canonical(value))) else { continue };
                if record.outcome == Outcome::Failed {
                    aborted.insert((register, canonical(value)));
                } else {
                    writers.push(records.contains_key(&id).then_some(id));
                }
            }
        }
        let initial = (!options.any_initial).then_some(&options.initial);
        let starts_as_list = matches!(initial, None | Some(Value::Null | Value::List(_)));
        let is_mixed = |register: &&&str| written.contains(*register) || !starts_as_list;
        let mixed = lists.iter().filter(is_mixed).copied().collect();
        let inferred = match initial {
            Some(_) => SortedMap::new(),
            None => infer_initial_values(
                object.iter().map(|(id, record)| -> (_, &'h Record) { (id, record) }),
                |register| registers.contains(&register),
            ),
        };
        Self { initial, inferred, records, writers, aborted, lists, mixed }
    }

    /// Returns the initial value of a register, if it is given or inferred.
    fn initial(&self, register: &str) -> Option<&'h Value> {
        self.initial.or_else(|| self.inferred.get(register).copied())
    }

    /// Returns whether no transaction, not even an aborted one, wrote `value`. The counterexample must
    /// mention the value.
    fn is_unwritten(&self, register: &'h str, value: &'h Value) -> bool {
        self.writers[&(register, value)].is_empty() && !self.aborted.contains(&(register, value))
    }

    /// Verifies that `entries` have no serial order. They must be a subset of those passed to `new`.
    ///
    /// Fails with [`Flaw::TooBig`] if the number of visited states times the number of transactions exceeds
    /// `max_work`.
    pub(crate) fn verify(&self, entries: &[CounterexampleOperation], max_work: usize) -> Result<(), Flaw> {
        if entries.len() > MAX_TRANSACTIONS {
            return Err(Flaw::TooBig);
        }
        let ids: SortedSet<OperationId> = entries.iter().map(|entry| entry.id).collect();
        let is_relevant = |register: &'h str, value: &'h Value| {
            let writers = self.writers.get(&(register, canonical(value)));
            writers.is_some_and(|writers| {
                writers.iter().all(|writer| writer.is_some_and(|id| ids.contains(&id)))
            })
        };
        if self.reads_disagree_on_initial_list(entries) {
            return Ok(());
        }
        let transactions: Vec<ProjectedTransaction<'h>> = entries
            .iter()
            .map(|entry| {
                let record = self.records[&entry.id];
                ProjectedTransaction {
                    id: entry.id,
                    actions: steps(record)
                        .filter_map(|(step, result)| self.project(step, result, &is_relevant))
                        .collect(),
                    call: record.call.0,
                    returned: record.returned().map(|returned| returned.0),
                    is_required: entry.kept != OperationForm::AsUnknown,
                    session_predecessors: bitmask(entries, |earlier| {
                        earlier.kept != OperationForm::AsUnknown
                            && precedes_in_session(
                                (earlier.id, self.records[&earlier.id]),
                                (entry.id, record),
                            )
                    }),
                }
            })
            .collect();
        let mut start = State::new();
        for register in self.lists.iter().filter(|register| !self.mixed.contains(*register)) {
            let initial_elements = self
                .initial(register)
                .map_or(&[][..], elements)
                .iter()
                .filter(|element| is_relevant(register, element));
            start.insert(register, initial_elements.collect());
        }
        self.search(&transactions, start, max_work)
    }

    /// Splits a list into its leading elements that no transaction wrote, which must come from an unknown
    /// initial value, and the rest. If the register's initial value is known, the first part is always empty.
    fn split_initial(&self, register: &'h str, list: &'h Value) -> (&'h [Value], &'h [Value]) {
        let is_initial = |element: &&'h Value| {
            self.initial(register).is_none() && self.is_unwritten(register, canonical(element))
        };
        elements(list).split_at(elements(list).iter().take_while(is_initial).count())
    }

    /// Returns whether two reads of a list require different initial values.
    fn reads_disagree_on_initial_list(&self, entries: &[CounterexampleOperation]) -> bool {
        let required = entries.iter().filter(|entry| entry.kept != OperationForm::AsUnknown);
        let mut starts = BTreeMap::new();
        required.flat_map(|entry| steps(self.records[&entry.id])).any(|(step, result)| match (step, result) {
            (Step::Read(register), Some(list))
                if self.lists.contains(&&**register) && !self.mixed.contains(&&**register) =>
            {
                let (start, _) = self.split_initial(register, list);
                *starts.entry(&**register).or_insert(start) != start
            }
            _ => false,
        })
    }

    /// Projects a step onto the counterexample. Returns `None` if the step is ignored.
    fn project(
        &self,
        step: &'h Step,
        result: Option<&'h Value>,
        is_relevant: &impl Fn(&'h str, &'h Value) -> bool,
    ) -> Option<Action<'h>> {
        let register = &**step.register();
        if self.mixed.contains(&register) {
            return None;
        }
        match step {
            Step::Write(_, value) => Some(Action::Write(register, value)),
            Step::Append(_, value) => is_relevant(register, value).then_some(Action::Append(register, value)),
            Step::Read(_) if self.lists.contains(&register) => {
                let (_, appended) = self.split_initial(register, result?);
                let elements = appended.iter().filter(|element| is_relevant(register, element));
                Some(Action::Read(register, elements.collect()))
            }
            Step::Read(_) => {
                let value = canonical(result?);
                is_relevant(register, value).then(|| Action::Read(register, vec![value]))
            }
        }
    }

    /// Tries every order that respects real-time and session order, and succeeds if none is legal.
    fn search(
        &self,
        transactions: &[ProjectedTransaction<'h>],
        start: State<'h>,
        max_work: usize,
    ) -> Result<(), Flaw> {
        let required = bitmask(transactions, |transaction| transaction.is_required);
        let mut visited: BTreeSet<(u64, State<'h>)> = BTreeSet::new();
        let mut stack = vec![(0_u64, start, Vec::new())];
        while let Some((done, state, order)) = stack.pop() {
            if done & required == required {
                return Err(Flaw::Linearizable(order));
            }
            if !visited.insert((done, state.clone())) {
                continue;
            }
            if visited.len() * transactions.len() > max_work {
                return Err(Flaw::TooBig);
            }
            let is_remaining = |index: usize| done & (1 << index) == 0;
            let remaining = transactions.iter().enumerate().filter(|&(index, _)| is_remaining(index));
            let first_return = remaining
                .clone()
                .filter(|(_, other)| other.is_required)
                .filter_map(|(_, other)| other.returned)
                .min();
            for (index, transaction) in remaining.clone() {
                if first_return.is_some_and(|returned| transaction.call > returned)
                    || transaction.session_predecessors & !done != 0
                {
                    continue;
                }
                let Some(after) = self.apply(&state, transaction) else { continue };
                let others =
                    || remaining.clone().filter(|&(other, _)| other != index).map(|(_, other)| other);
                let is_blocked =
                    |other: &ProjectedTransaction<'h>| self.is_unsatisfiable(&after, other, others());
                if !others().any(|other| other.is_required && is_blocked(other)) {
                    let mut order = order.clone();
                    order.push(transaction.id);
                    stack.push((done | 1 << index, after, order));
                }
            }
        }
        Ok(())
    }

    /// Returns whether the transaction starts with a read that no continuation of the order can satisfy. That
    /// is the case if the current list is not a prefix of the read's result, or if the register has another
    /// value and no remaining transaction writes the expected one.
    fn is_unsatisfiable<'a>(
        &self,
        state: &State<'h>,
        transaction: &ProjectedTransaction<'h>,
        mut remaining: impl Iterator<Item = &'a ProjectedTransaction<'h>>,
    ) -> bool
    where
        'h: 'a,
    {
        let Some(Action::Read(register, expected)) = transaction.actions.first() else { return false };
        let Some(current) = state.get(register) else { return false };
        if self.lists.contains(register) {
            return !expected.starts_with(current);
        }
        let writes = |action: &Action<'h>| matches!(action, Action::Write(other, value) if other == register && canonical(value) == expected[0]);
        current != expected && !remaining.any(|other| other.actions.iter().any(writes))
    }

    /// Returns the state after a transaction, or `None` if its reads do not match.
    fn apply(&self, state: &State<'h>, transaction: &ProjectedTransaction<'h>) -> Option<State<'h>> {
        let mut after = state.clone();
        for action in &transaction.actions {
            match action {
                Action::Write(register, value) => {
                    after.insert(register, vec![canonical(value)]);
                }
                Action::Append(register, value) => after.entry(register).or_default().push(value),
                Action::Read(register, expected) => {
                    let current = match (after.get(register), self.initial(register)) {
                        (Some(current), _) => current.clone(),
                        (None, Some(initial)) => vec![canonical(initial)],
                        // The first read determines the initial value, unless a transaction wrote the value
                        // that was read. In that case, the register starts as null.
                        (None, None) if self.is_unwritten(register, expected[0]) => expected.clone(),
                        (None, None) => vec![&NULL],
                    };
                    if current != *expected {
                        return None;
                    }
                    after.insert(register, current);
                }
            }
        }
        Some(after)
    }
}

/// Returns whether one transaction precedes another of the same client. Ties between equal timestamps are
/// broken by position in the history.
pub(super) fn precedes_in_session(earlier: (OperationId, &Record), later: (OperationId, &Record)) -> bool {
    earlier.1.client == later.1.client
        && earlier.1.returned().is_some_and(|returned| returned <= later.1.call)
        && session_rank(earlier) < session_rank(later)
}

/// Returns a sort key that puts the transactions of one client in session order.
pub(super) fn session_rank((id, record): (OperationId, &Record)) -> (i64, bool, OperationId) {
    (record.call.0, record.end > Some(record.call), id)
}

fn bitmask<T>(items: &[T], predicate: impl Fn(&T) -> bool) -> u64 {
    items.iter().enumerate().filter(|(_, item)| predicate(item)).fold(0, |bits, (index, _)| bits | 1 << index)
}

/// Returns the steps of a transaction, each with its result if that is known.
fn steps(record: &Record) -> impl Iterator<Item = (&Step, Option<&Value>)> {
    let steps = if let Operation::Transaction(steps) = &record.operation { &**steps } else { &[] };
    let results = match &record.outcome {
        Outcome::Ok(Reply::Value(Value::List(results))) => Some(results),
        _ => None,
    };
    steps.iter().enumerate().map(move |(index, step)| (step, results.and_then(|results| results.get(index))))
}

/// Returns the elements of a list. Null is an empty list, and any other value is a single element.
fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::List(elements) => elements,
        other => std::slice::from_ref(other),
    }
}

/// Maps the empty list to null, because both represent an absent value.
fn canonical(value: &Value) -> &Value {
    match value {
        Value::List(elements) if elements.is_empty() => &NULL,
        other => other,
    }
}
