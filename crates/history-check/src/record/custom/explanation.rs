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

use std::collections::BTreeSet;

use anachron_checker::explain::{AnomalyKind, Explanation, Sentence};
use anachron_checker::stores::{Anomaly, Diagnose};
use anachron_checker::{Counterexample, Event, OperationForm, Specification};
use anachron_history::History;
use anachron_report::number::count;
use anachron_report::{Style, custom, text};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{OperationId, Outcome, Reply};

/// The minimum number of state changes that are shown, if there are that many.
const MIN_CHANGES: usize = 2;
/// The maximum number of state changes that are shown.
const MAX_CHANGES: usize = 6;
/// In an order longer than this, the changes are shown from the first one that overlaps a blocked operation.
const LONG_ORDER: usize = 100;
/// The maximum number of operations that are shown as unable to come next.
const MAX_BLOCKED: usize = 4;
/// Operations, replies and states are truncated to this many columns.
const MAX_COLUMNS: usize = 120;

/// An explanation, and the [`caveat`](Anomaly::caveat) of its anomaly.
pub(crate) struct Explained {
    pub explanation: Explanation,
    pub caveat: Option<&'static str>,
}

/// A valid order of some of a counterexample's operations.
struct Prefix<'a, S: Specification> {
    specification: &'a S,
    events: &'a SortedMap<OperationId, Event<S>>,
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

/// Returns `None` if the counterexample has a linearization after all, which means that `step` is not a pure function.
pub(crate) fn explain<S: Specification>(
    specification: &S,
    details: &impl Diagnose<S>,
    history: &History,
    counterexample: &Counterexample,
) -> Option<Explained> {
    let events: SortedMap<_, _> = counterexample
        .operations
        .iter()
        .map(|operation| (operation.id, details.event(operation.id)))
        .collect();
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
    anachron_sorted::by_key(&mut blocked, |&id| (details.rank(id), events[&id].returned));
    let omitted = blocked.len().saturating_sub(MAX_BLOCKED);
    blocked.truncate(MAX_BLOCKED);
    blocked.reverse();
    let &anomaly = blocked.last()?;
    let is_concurrent =
        |change: &Change<_>| blocked.iter().any(|id| events[id].call <= events[&change.id].returned);
    if order.placed > LONG_ORDER {
        order.changes.drain(..order.changes.iter().position(is_concurrent).unwrap_or(0));
    } else if !counterexample.minimal {
        // Minimization stopped early, so the earlier changes are not known to be essential.
        let first = order.changes.iter().position(is_concurrent).unwrap_or(0);
        order.changes.drain(..first.min(order.changes.len().saturating_sub(MIN_CHANGES)));
    }

    let labels = Labels {
        history,
        shows_keys: events.keys().any(|&id| history.record(id).key != history.record(anomaly).key),
    };
    let state = |state| shorten(&details.describe(state));
    let (earlier, start) =
        order.changes.first().map_or((order.placed, &order.state), |first| (first.index, &first.before));
    let mut lines = vec![match earlier {
        0 => format!("The longest valid order found starts in state {}.", state(start)),
        _ => format!(
            "The longest valid order found reaches state {} after {}.",
            state(start),
            count(earlier as u64, "earlier operation")
        ),
    }];
    for (Change { id, after, .. }, number) in order.changes.iter().zip(1..) {
        lines.push(format!("{} The state becomes {}.", labels.called(number, *id), state(after)));
    }
    for (&id, number) in blocked.iter().zip(order.changes.len() + 1..) {
        let (client, operation, reply) = (labels.client(id), labels.operation(id), labels.reply(id)?);
        lines.push(format!(
            "op{number} cannot come next: {client}'s {operation} cannot return {reply} in state {}.",
            state(&order.state)
        ));
    }
    let mut numbered: Vec<_> = order.changes.iter().map(|change| change.id).chain(blocked).collect();
    let states: Vec<_> =
        [&order.state].into_iter().chain(order.changes.iter().rev().map(|change| &change.before)).collect();
    let reason = details.diagnose(&states, anomaly);
    if let Some(reason) = &reason {
        for &id in &reason.operations {
            if !numbered.contains(&id) {
                numbered.push(id);
                lines.push(labels.called(numbered.len(), id));
            }
        }
        lines.push(sentence(&reason.text));
    }
    if omitted > 0 {
        lines.push(format!(
            "{} cannot come next either.",
            count(omitted as u64, "other concurrent operation")
        ));
    }
    lines.push("No other order satisfies both the specification and real-time order.".to_owned());

    let reason = reason.filter(|reason| !reason.title.is_empty()).unwrap_or_else(|| {
        let object = if labels.shows_keys { String::new() } else { labels.object(anomaly) };
        let text = format!(
            "the longest valid order found{object} stops before {}'s {}",
            labels.client(anomaly),
            labels.describe(anomaly)
        );
        Anomaly::new(AnomalyKind::NoOrder, AnomalyKind::NoOrder.title(), text, [])
    });
    Some(build(&reason, lines, numbered))
}

/// Explains a violation that its operations show by themselves.
pub(crate) fn explain_contradiction(history: &History, anomaly: &Anomaly) -> Explained {
    let labels = Labels { history, shows_keys: true };
    let calls = anomaly.operations.iter().zip(1..).map(|(&id, number)| labels.called(number, id));
    build(anomaly, calls.chain([sentence(&anomaly.text)]).collect(), anomaly.operations.clone())
}

fn build(anomaly: &Anomaly, lines: Vec<String>, numbered: Vec<OperationId>) -> Explained {
    // The report would take a leading "a" for the name of a key, and not capitalize it.
    let summary = text::sanitize(&anomaly.text, Style::default());
    let summary = summary.strip_prefix("a ").map_or_else(|| summary.clone(), |rest| format!("A {rest}"));
    let sentences = lines.into_iter().map(|text| Sentence { facts: Vec::new(), text }).collect();
    let explanation = Explanation::new(anomaly.kind, summary, sentences, numbered).with_title(anomaly.title);
    Explained { explanation, caveat: anomaly.caveat }
}

/// Describes custom operations by their labels in a history.
struct Labels<'a> {
    history: &'a History,
    shows_keys: bool,
}

impl Labels<'_> {
    fn client(&self, id: OperationId) -> String {
        let name = self.history.client_name(self.history.record(id).client);
        if name.parse::<u64>().is_ok() { format!("c{name}") } else { shorten(name) }
    }

    fn object(&self, id: OperationId) -> String {
        let key = text::escape(self.history.key_name(self.history.record(id).key), Style::default());
        if key.is_empty() { key } else { format!(" on {key}") }
    }

    fn operation(&self, id: OperationId) -> String {
        let label =
            custom::label(&self.history.record(id).operation).expect("a custom operation has a label");
        shorten(&label.to_string()) + &if self.shows_keys { self.object(id) } else { String::new() }
    }

    fn reply(&self, id: OperationId) -> Option<String> {
        match &self.history.record(id).outcome {
            Outcome::Ok(Reply::Value(reply)) => Some(shorten(&reply.to_string())),
            Outcome::Ok(_) => Some("()".to_owned()),
            Outcome::Failed | Outcome::Unknown => None,
        }
    }

    fn describe(&self, id: OperationId) -> String {
        match self.reply(id) {
            Some(reply) => format!("{} → {reply}", self.operation(id)),
            None => format!("{}, whose outcome is unknown", self.operation(id)),
        }
    }

    fn called(&self, number: usize, id: OperationId) -> String {
        format!("op{number}: {} called {}.", self.client(id), self.describe(id))
    }
}

fn sentence(clause: &str) -> String {
    let mut text = text::sanitize(clause, Style::default()) + ".";
    if let Some(first) = text.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    text
}

fn shorten(value: &str) -> String {
    let style = Style::default();
    text::truncate(&text::sanitize(value, style), MAX_COLUMNS, style)
}
