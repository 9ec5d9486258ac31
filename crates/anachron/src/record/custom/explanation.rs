//! Explains a violation of a custom specification by replaying the longest valid order that the search found.
//!
//! ```text
//! 1. The longest valid order found starts in state 0.
//! 2. op1: t1 called Deposit(100) → Done. The state becomes 100.
//! 3. op2: t1 called Withdraw(80) → Done. The state becomes 20.
//! 4. op3 cannot come next: t2's Withdraw(80) cannot return Done in state 20.
//! ```
//!
//! The checker cannot omit an update of a custom type from a counterexample. It can only show that the update's outcome is
//! irrelevant. The explanation therefore shows the last few updates, and summarizes the earlier ones as a state.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;

use anachron_checker::explain::{AnomalyKind, Explanation, Sentence};
use anachron_checker::{Counterexample, Event, OperationForm, Specification};
use anachron_history::History;
use anachron_report::number::count;
use anachron_report::{Style, text};
use anachron_vocabulary::OperationId;

/// The minimum number of state changes that are shown, if there are that many.
const MIN_CHANGES: usize = 2;
/// The maximum number of state changes that are shown.
const MAX_CHANGES: usize = 6;
/// The maximum number of operations that are shown as unable to come next.
const MAX_BLOCKED: usize = 4;
/// Operations, replies and states are truncated to this many columns.
const MAX_COLUMNS: usize = 120;

/// A valid order of some of a counterexample's operations.
struct Prefix<'a, S: Specification> {
    specification: &'a S,
    events: &'a BTreeMap<OperationId, Event<S>>,
    /// The successful operations that must still be placed, ordered by call time.
    by_call: BTreeSet<(i64, OperationId)>,
    /// The same operations, ordered by return time.
    by_return: BTreeSet<(i64, OperationId)>,
    state: S::State,
    /// The length of the order.
    placed: usize,
    /// The last [`MAX_CHANGES`] operations that changed the state.
    changes: Vec<Change<S::State>>,
}

struct Change<T> {
    id: OperationId,
    /// The operation's index in the order.
    index: usize,
    before: T,
    after: T,
}

impl<S: Specification> Prefix<'_, S> {
    /// Returns the latest time at which the next operation may have been called: the earliest return among the
    /// operations that must still be placed.
    fn earliest_return(&self) -> i64 {
        self.by_return.first().map_or(i64::MAX, |&(returned, _)| returned)
    }

    /// Returns the unplaced successful operations that real-time order allows to come next.
    fn candidates(&self) -> Vec<OperationId> {
        self.by_call
            .iter()
            .take_while(|(call, _)| *call <= self.earliest_return())
            .map(|&(_, id)| id)
            .collect()
    }

    /// Appends an operation to the order. Returns false if real-time order or the specification forbids it.
    fn place(&mut self, id: OperationId) -> bool {
        let Some(event) = self.events.get(&id).filter(|event| event.call <= self.earliest_return()) else {
            return false;
        };
        let Some(after) = self.specification.step(&self.state, &event.operation, event.reply.as_ref()) else {
            return false;
        };
        self.by_call.remove(&(event.call, id));
        self.by_return.remove(&(event.returned, id));
        if after != self.state {
            let before = std::mem::replace(&mut self.state, after.clone());
            self.changes.push(Change { id, index: self.placed, before, after });
            self.changes.drain(..self.changes.len().saturating_sub(MAX_CHANGES));
        }
        self.placed += 1;
        true
    }
}

pub(super) fn explain<S: Specification<State: Debug, Operation: Debug, Reply: Debug>>(
    specification: &S,
    history: &History,
    counterexample: &Counterexample,
    event: impl Fn(OperationId) -> Event<S>,
) -> Explanation {
    let events: BTreeMap<_, _> =
        counterexample.operations.iter().map(|operation| (operation.id, event(operation.id))).collect();
    let required = events.iter().filter(|(_, event)| event.reply.is_some());
    let mut order = Prefix {
        specification,
        events: &events,
        by_call: required.clone().map(|(&id, event)| (event.call, id)).collect(),
        by_return: required.map(|(&id, event)| (event.returned, id)).collect(),
        state: specification.initial(),
        placed: 0,
        changes: Vec::new(),
    };
    // Because the search prunes, its order may not be maximal. Extend it, so that no remaining candidate can come next.
    let _ = counterexample.longest_order.iter().all(|&id| order.place(id));
    while order.candidates().into_iter().any(|id| order.place(id)) {}

    // Start at the first change whose outcome the counterexample depends on, but keep at least `MIN_CHANGES`.
    let is_essential = |id| {
        counterexample
            .operations
            .iter()
            .any(|operation| operation.id == id && operation.kept != OperationForm::AsUnknown)
    };
    while order.changes.len() > MIN_CHANGES && !is_essential(order.changes[0].id) {
        order.changes.remove(0);
    }

    // The report marks the last numbered operation as the anomaly, so put the one that returned first at the end.
    let mut blocked = order.candidates();
    blocked.sort_by_key(|id| events[id].returned);
    let omitted = blocked.len().saturating_sub(MAX_BLOCKED);
    blocked.truncate(MAX_BLOCKED);
    blocked.reverse();
    let &anomaly =
        blocked.last().expect("a counterexample has no linearization if `step` is a pure function");

    let client = |id: OperationId| history.client_name(history.record(id).client);
    let describe = |id: OperationId| match &events[&id] {
        Event { operation, reply: Some(reply), .. } => {
            format!("{} → {}", format_debug(operation), format_debug(reply))
        }
        Event { operation, .. } => format!("{}, whose outcome is unknown", format_debug(operation)),
    };
    let (earlier, start) =
        order.changes.first().map_or((order.placed, &order.state), |first| (first.index, &first.before));
    let mut lines = vec![match earlier {
        0 => format!("The longest valid order found starts in state {}.", format_debug(start)),
        _ => format!(
            "The longest valid order found reaches state {} after {}.",
            format_debug(start),
            count(earlier as u64, "earlier operation")
        ),
    }];
    for (Change { id, after, .. }, number) in order.changes.iter().zip(1..) {
        lines.push(format!(
            "op{number}: {} called {}. The state becomes {}.",
            client(*id),
            describe(*id),
            format_debug(after)
        ));
    }
    for (&id, number) in blocked.iter().zip(order.changes.len() + 1..) {
        let Event { operation, reply, .. } = &events[&id];
        let reply = reply.as_ref().expect("a required operation has a reply");
        let (operation, reply, state) =
            (format_debug(operation), format_debug(reply), format_debug(&order.state));
        lines.push(format!(
            "op{number} cannot come next: {}'s {operation} cannot return {reply} in state {state}.",
            client(id)
        ));
    }
    if omitted > 0 {
        lines.push(format!("The same is true of {}.", count(omitted as u64, "other concurrent operation")));
    }
    lines.push("No other order satisfies both the specification and real-time order.".to_owned());

    let key = text::escape(history.key_name(history.record(anomaly).key), Style::default());
    let object = if key.is_empty() { key } else { format!(" on {key}") };
    let kind = AnomalyKind::NoOrder;
    Explanation {
        kind,
        headline: format!(
            "{}: the longest valid order found{object} stops before {}'s {}",
            kind.title(),
            client(anomaly),
            describe(anomaly)
        ),
        sentences: lines.into_iter().map(|text| Sentence { facts: Vec::new(), text }).collect(),
        numbered: order.changes.iter().map(|change| change.id).chain(blocked).collect(),
        extent: None,
    }
}

fn format_debug(value: &impl Debug) -> String {
    let style = Style::default();
    text::truncate(&text::sanitize(&format!("{value:?}"), style), MAX_COLUMNS, style)
}
