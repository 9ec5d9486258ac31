//! Enumerates the orders that are consistent with real time, each up to its first contradiction, as one would
//! when checking a history by hand.
//!
//! ```text
//! A writes 5 → A writes 10 → C reads 5 ✗      5 would be valid only after the first write
//! ```
//!
//! Valid reads are placed immediately because they do not change the state. Only writes are tried in every
//! order.

use anachron_checker::{
    Counterexample, Object, ObjectState, OperationForm, Specification as _, Start, SubhistoryVerdict, Verdict,
};
use anachron_history::{Record, Timestamp};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use crate::ReportInput;
use crate::phrases::{MAX_VALUE_WIDTH, Phrases};
use crate::text::{sanitize, truncate};

/// The maximum number of operations in a displayed order.
const MAX_LENGTH: usize = 10;
/// The search gives up after finding more orders than this.
const MAX_ORDERS: usize = 24;
/// The maximum number of search steps.
const SEARCH_BUDGET: usize = 5_000;
/// The maximum number of orders that are enumerated in order to count them.
const MAX_COUNTED: usize = 200;

/// Orders of a run's operations: a linearization of each object, or the invalid orders of a counterexample.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CandidateOrders {
    /// The orders.
    pub rows: Vec<CandidateOrder>,
    /// The number of orders that are consistent with real time, if known.
    pub(super) total: Option<usize>,
    /// The number of distinct sequences of writes in those orders, if known.
    pub(super) write_order_count: Option<usize>,
}

/// A candidate linearization.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CandidateOrder {
    /// The operations, up to and including the first invalid one.
    pub steps: Vec<OrderStep>,
    /// Whether the result of the last operation is invalid in this order.
    pub breaks: bool,
    /// The steps after which that result would be valid, counting from 1. Zero means before the first step.
    pub fits: Vec<usize>,
}

/// An operation in a candidate order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OrderStep {
    /// The operation.
    pub operation: OperationId,
    /// A description of the operation: `A writes 5`.
    pub text: String,
    /// The object's state after the operation: `X = 5`. For an invalid operation, the state before it.
    pub state: String,
}

/// An operation to be ordered, with the outcome that the counterexample assumes for it.
#[derive(Clone)]
struct Entry {
    id: OperationId,
    call: Timestamp,
    /// The return time. `None` if the outcome is unknown, in which case the operation need not take effect.
    returned: Option<Timestamp>,
    operation: Operation,
    reply: Option<Reply>,
}

impl Entry {
    fn precedes(&self, other: &Self) -> bool {
        self.returned.is_some_and(|end| end < other.call)
    }
}

pub(super) fn candidate_orders(input: &ReportInput<'_>, phrases: &Phrases<'_>) -> CandidateOrders {
    match input.violation() {
        Some((subhistory, counterexample)) => {
            invalid_orders(input, phrases, subhistory.key, counterexample).unwrap_or_default()
        }
        None => valid_orders(input, phrases),
    }
}

/// Returns a linearization of each linearizable object, skipping orders that are empty or too long.
fn valid_orders(input: &ReportInput<'_>, phrases: &Phrases<'_>) -> CandidateOrders {
    let rows = input.judgement.parts.iter().filter_map(|subhistory| {
        let Verdict::Linearizable(order) = &subhistory.verdict else { return None };
        if order.0.is_empty() || order.0.len() > MAX_LENGTH {
            return None;
        }
        let object = checked_object(input, subhistory);
        let mut state = object.initial();
        let steps = order.0.iter().map(|&id| {
            let entry = make_entry(input, id, OperationForm::AsItWas);
            state = object.step(&state, &entry.operation, entry.reply.as_ref())?;
            Some(phrases.order_step(id, subhistory.key, &state))
        });
        Some(CandidateOrder { steps: steps.collect::<Option<_>>()?, breaks: false, fits: Vec::new() })
    });
    CandidateOrders { rows: rows.collect(), total: None, write_order_count: None }
}

/// Returns the object against which a subhistory was checked.
fn checked_object(input: &ReportInput<'_>, subhistory: &SubhistoryVerdict) -> Object {
    let inferred = subhistory.initial.as_ref().map(|inferred| &inferred.value);
    let initial = inferred.unwrap_or(input.options.initial_of(subhistory.key)).clone();
    Object { model: input.options.model, initial }
}

/// Creates the entry for an operation. If the counterexample treats the operation as a blind write, the entry
/// still uses the operation and result that the client observed, because the history is not linearizable with
/// those either.
fn make_entry(input: &ReportInput<'_>, id: OperationId, form: OperationForm) -> Entry {
    let record = input.history.record(id);
    let reply = if let Outcome::Ok(reply) = &record.outcome { Some(reply.clone()) } else { None };
    let returned = record.returned().filter(|_| form != OperationForm::AsUnknown);
    Entry { id, call: record.call, returned, operation: record.operation.clone(), reply }
}

/// Returns the operations to order. If the counterexample does not start from the initial state, other
/// operations may matter, so this includes all of the object's operations that did not fail and were called
/// no later than the counterexample's last return.
fn collect_entries(input: &ReportInput<'_>, key: Key, counterexample: &Counterexample) -> Vec<Entry> {
    // A read of siblings is a counterexample on its own. Without the script's writes, it would seem to follow the initial state.
    let lacks_writes = input.has_script() && counterexample.operations.len() == 1;
    if counterexample.start == Start::Initial && !lacks_writes {
        return counterexample
            .operations
            .iter()
            .map(|member| make_entry(input, member.id, member.kept))
            .collect();
    }
    let history = input.history;
    let last_return =
        counterexample.operations.iter().filter_map(|member| history.record(member.id).returned()).max();
    let was_called_in_time =
        |record: &Record| last_return.is_some_and(|last_return| record.call <= last_return);
    let has_returned = |record: &Record| record.returned().is_some_and(|end| Some(end) <= last_return);
    let relevant = history.iter().filter(|(_, record)| {
        record.key == key && record.outcome != Outcome::Failed && was_called_in_time(record)
    });
    let entries = relevant.map(|(id, record)| {
        let form = if has_returned(record) { OperationForm::AsItWas } else { OperationForm::AsUnknown };
        make_entry(input, id, form)
    });
    entries.collect()
}

/// Returns the orders of a counterexample, each up to its first invalid operation, or `None` if there are too
/// many operations or orders to show, the search budget runs out, or an order turns out to be valid.
fn invalid_orders(
    input: &ReportInput<'_>,
    phrases: &Phrases<'_>,
    key: Key,
    counterexample: &Counterexample,
) -> Option<CandidateOrders> {
    let mut entries = collect_entries(input, key, counterexample);
    if entries.len() > MAX_LENGTH {
        return None;
    }
    let subhistory = input.judgement.parts.iter().find(|subhistory| subhistory.key == key)?;
    let object = checked_object(input, subhistory);
    // Omit read-only operations with unknown outcomes.
    entries.retain(|entry| entry.returned.is_some() || !is_observer(&object, entry));
    let mut search = Search { object: &object, phrases, key, rows: Vec::new(), budget: SEARCH_BUDGET };
    let start = object.initial();
    search.extend(&[], &start, &entries)?;
    let all_returned = entries.iter().all(|entry| entry.returned.is_some());
    let all = if all_returned { linear_extensions(&entries) } else { None };
    let write_order_count = all.as_ref().map(|all| {
        let is_write = |&&index: &&usize| !is_observer(&object, &entries[index]);
        let mut orders: Vec<Vec<usize>> =
            all.iter().map(|order| order.iter().filter(is_write).copied().collect()).collect();
        anachron_sorted::ascending(&mut orders);
        orders.dedup();
        orders.len()
    });
    Some(CandidateOrders { rows: search.rows, total: all.map(|all| all.len()), write_order_count })
}

fn is_observer(object: &Object, entry: &Entry) -> bool {
    object.is_observer(&entry.operation, entry.reply.as_ref())
}

/// Returns all orders that are consistent with real time, or `None` if there are too many.
fn linear_extensions(entries: &[Entry]) -> Option<Vec<Vec<usize>>> {
    let mut orders: Vec<Vec<usize>> = vec![Vec::new()];
    for _ in entries {
        orders = orders
            .iter()
            .flat_map(|order| {
                let remaining = || (0..entries.len()).filter(|index| !order.contains(index));
                let is_next =
                    move |next: &usize| !remaining().any(|other| entries[other].precedes(&entries[*next]));
                let extended = |next| order.iter().copied().chain([next]).collect::<Vec<_>>();
                remaining().filter(is_next).map(extended).collect::<Vec<_>>()
            })
            .collect();
        if orders.len() > MAX_COUNTED {
            return None;
        }
    }
    Some(orders)
}

struct Search<'a> {
    object: &'a Object,
    phrases: &'a Phrases<'a>,
    key: Key,
    rows: Vec<CandidateOrder>,
    budget: usize,
}

impl Search<'_> {
    fn step(&self, state: &ObjectState, entry: &Entry) -> Option<ObjectState> {
        self.object.step(state, &entry.operation, entry.reply.as_ref())
    }

    /// Extends the order `placed` in every possible way. Returns `None` if a limit is exceeded or an order
    /// turns out to be valid.
    fn extend(
        &mut self,
        placed: &[(Entry, ObjectState)],
        state: &ObjectState,
        remaining: &[Entry],
    ) -> Option<()> {
        self.budget = self.budget.checked_sub(1)?;
        if remaining.iter().all(|entry| entry.returned.is_none()) || self.rows.len() > MAX_ORDERS {
            return None;
        }
        let next: Vec<&Entry> =
            remaining.iter().filter(|entry| !remaining.iter().any(|other| other.precedes(entry))).collect();
        let append = |search: &mut Self, entry: &Entry, after: &ObjectState| {
            let mut placed = placed.to_vec();
            placed.push((entry.clone(), after.clone()));
            let remaining: Vec<Entry> =
                remaining.iter().filter(|other| other.id != entry.id).cloned().collect();
            search.extend(&placed, after, &remaining)
        };
        let valid_read =
            next.iter().find(|entry| is_observer(self.object, entry) && self.step(state, entry).is_some());
        if let Some(entry) = valid_read {
            return append(self, entry, state);
        }
        // Look for an invalid result that no remaining operation can make valid.
        let can_affect = |before: &Entry, entry: &Entry| {
            before.id != entry.id && !is_observer(self.object, before) && !entry.precedes(before)
        };
        let stuck = remaining.iter().filter(|entry| entry.returned.is_some()).find(|entry| {
            self.step(state, entry).is_none() && !remaining.iter().any(|other| can_affect(other, entry))
        });
        let legal: Vec<(&Entry, ObjectState)> =
            next.iter().filter_map(|&entry| Some((entry, self.step(state, entry)?))).collect();
        if stuck.is_some() || legal.is_empty() {
            let entry = stuck.or(next.iter().copied().find(|entry| entry.returned.is_some()))?;
            self.record_invalid(placed, state, entry);
            return Some(());
        }
        for (entry, after) in legal {
            append(self, entry, &after)?;
        }
        Some(())
    }

    fn record_invalid(&mut self, placed: &[(Entry, ObjectState)], state: &ObjectState, invalid: &Entry) {
        let start = self.object.initial();
        let states = std::iter::once(&start).chain(placed.iter().map(|(_, state)| state));
        let valid_after = states.enumerate().filter(|(_, state)| self.step(state, invalid).is_some());
        let valid_after = valid_after.map(|(index, _)| index).collect();
        let steps = placed.iter().map(|(entry, state)| (entry.id, state)).chain([(invalid.id, state)]);
        let steps = steps.map(|(id, state)| self.phrases.order_step(id, self.key, state)).collect();
        self.rows.push(CandidateOrder { steps, breaks: true, fits: valid_after });
    }
}

impl Phrases<'_> {
    fn order_step(&self, operation: OperationId, key: Key, state: &ObjectState) -> OrderStep {
        OrderStep { operation, text: self.operation(operation, None), state: self.state(key, state) }
    }

    /// Formats an object's state: `X = 5`, `held`, `queue = [1]`.
    pub(super) fn state(&self, key: Key, state: &ObjectState) -> String {
        let text = match state {
            ObjectState::Holds(Value::Null) => "nothing".to_owned(),
            ObjectState::Holds(value) => self.value(value),
            ObjectState::Sequence(elements) if elements.is_empty() => "empty".to_owned(),
            ObjectState::Bag(elements) if elements.is_empty() => "empty".to_owned(),
            other => truncate(&sanitize(&other.to_string(), self.style), MAX_VALUE_WIDTH, self.style),
        };
        match state {
            ObjectState::Free | ObjectState::Held | ObjectState::Fenced(_) | ObjectState::Registers(_) => {
                text
            }
            ObjectState::HeldBy(..) => text,
            _ => match self.history.key_name(key) {
                "" => text,
                _ => format!("{} = {text}", self.object(key, "register")),
            },
        }
    }
}
