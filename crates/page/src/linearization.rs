//! A legal order of an object's operations, with the linearization point of each and the states around it.
//!
//! ```text
//! write 1, write 2, read 2 │ read 1      the order ends in the state 2, before the first anomalous result
//! ```
//!
//! For a violation, the order is a linearization of the history as it was just before that result. The operations that were in
//! progress then count as having an unknown outcome.

use anachron_checker::{
    Budget, Object, ObjectState, Specification as _, SubhistoryVerdict, Verdict, check_within,
};
use anachron_history::{History, Record, Timestamp};
use anachron_report::{ReportInput, Style, text};
use anachron_vocabulary::{Operation, OperationId, Outcome, Step};
use serde_json::{Value as Json, json};

use crate::data::{Timebase, object};
use crate::objects::last_required;
use crate::operations::Operations;
use crate::source::is_custom;

/// The number of records that the checks of prefixes may scan in total.
const MAX_SCANNED: usize = 5_000_000;
/// The number of times that those checks may poll their budget in total. It stands in for a clock, which would make reports differ.
const MAX_POLLS: usize = 20_000;
const MAX_CONFIGURATIONS: u64 = 200_000;
/// The number of ever shorter prefixes to try for one object.
const MAX_PREFIXES: usize = 4;
/// The number of bytes of state that may be copied in total. Each step copies the state, which is quadratic for a growing set.
const MAX_STATE_BYTES: usize = 200 << 20;
const MAX_STATE_CHARACTERS: usize = 120;

/// A legal order of some operations.
#[derive(Default)]
struct Order {
    operations: Vec<OperationId>,
    /// The operation before whose return the order ends.
    anomaly: Option<OperationId>,
}

/// Builds the orders of a view's objects, within limits that they share.
pub(crate) struct Linearizer<'a> {
    input: &'a ReportInput<'a>,
    shown: &'a Operations<'a>,
    timebase: Timebase,
    scanned: usize,
    polls: usize,
    state_bytes: usize,
}

impl<'a> Linearizer<'a> {
    pub(crate) fn new(input: &'a ReportInput<'a>, shown: &'a Operations<'a>, timebase: Timebase) -> Self {
        Self { input, shown, timebase, scanned: 0, polls: 0, state_bytes: 0 }
    }

    /// Returns the shown steps of an object's order. `anomaly` is its first known anomalous result.
    pub(crate) fn json(&mut self, part: &SubhistoryVerdict, anomaly: Option<OperationId>) -> Json {
        let history = self.input.history;
        let mut specification = self.input.options.object_of(part.key);
        if let Some(initial) = &part.initial {
            specification.initial = initial.value.clone();
        }
        let order = match &part.verdict {
            Verdict::Linearizable(order) => Order { operations: order.0.clone(), anomaly: None },
            Verdict::Undecided(progress) => {
                Order { operations: progress.longest_order.clone(), anomaly: None }
            }
            Verdict::NotLinearizable(counterexample) => anomaly
                .and_then(|anomaly| self.order_before(anomaly, &specification))
                .unwrap_or_else(|| Order { operations: counterexample.longest_order.clone(), anomaly: None }),
        };
        let end = order.anomaly.and_then(|id| history.record(id).returned());
        let points = linearization_points(history, &order.operations, end, self.timebase);
        let mut state = self.initial_state(&specification);
        let mut steps = Vec::new();
        for (position, (&id, point)) in order.operations.iter().zip(points).enumerate() {
            let record = history.record(id);
            let next = state.as_ref().and_then(|state| self.apply(&specification, state, record, end));
            if let Some(index) = self.shown.find(id) {
                let [before, after] = [&state, &next]
                    .map(|state| state.as_ref().map(|state| format_state(state, record, &specification)));
                steps.push(object([
                    ("operation", index.into()),
                    ("position", position.into()),
                    ("point", point.into()),
                    ("before", before.into()),
                    ("after", after.into()),
                ]));
            }
            state = next;
        }
        let blocked = order.anomaly.and_then(|id| {
            let state = state.map(|state| format_state(&state, history.record(id), &specification));
            Some(json!({ "operation": self.shown.find(id)?, "state": state }))
        });
        object([
            ("steps", steps.into()),
            ("length", order.operations.len().into()),
            ("blocked", blocked.into()),
        ])
    }

    /// Returns the initial state, unless the specification is custom or the verdict does not say which state it assumes.
    fn initial_state(&self, specification: &Object) -> Option<ObjectState> {
        let state = specification.initial();
        let is_unknown = self.input.options.any_initial && matches!(state, ObjectState::Registers(_));
        (!is_unknown && !is_custom(self.input.history)).then_some(state)
    }

    fn apply(
        &mut self,
        specification: &Object,
        state: &ObjectState,
        record: &Record,
        end: Option<Timestamp>,
    ) -> Option<ObjectState> {
        if self.state_bytes > MAX_STATE_BYTES {
            return None;
        }
        self.state_bytes += specification.bytes(state);
        let reply = match &record.outcome {
            Outcome::Ok(reply) if end.is_none() || record.end < end => Some(reply),
            _ => None,
        };
        specification.step(state, &record.operation, reply)
    }

    /// Linearizes what happened to an object before `anomaly` returned, or before an earlier violation if that turns up.
    fn order_before(&mut self, mut anomaly: OperationId, specification: &Object) -> Option<Order> {
        let history = self.input.history;
        self.initial_state(specification)?;
        let options = self.input.options.clone().initial(specification.initial.clone());
        for _ in 0..MAX_PREFIXES {
            if self.scanned > MAX_SCANNED || self.polls > MAX_POLLS {
                break;
            }
            self.scanned += history.records.len() + history.keys.len();
            let (ids, prefix) = prefix_before(history, history.record(anomaly))?;
            let mut stop = || {
                self.polls += 1;
                self.polls > MAX_POLLS
            };
            let mut budget = Budget::with_stop(&mut stop).configurations(MAX_CONFIGURATIONS);
            let verdict = check_within(&prefix, &options, &mut budget).ok()?;
            let operations = match verdict.parts.first().map(|part| &part.verdict) {
                None => Vec::new(),
                Some(Verdict::Linearizable(order)) => order.0.iter().map(|id| ids[id.index()]).collect(),
                Some(_) => {
                    anomaly = ids[last_required(&prefix, &verdict.parts[0])?.index()];
                    continue;
                }
            };
            return Some(Order { operations, anomaly: Some(anomaly) });
        }
        None
    }
}

/// Returns the history of `last`'s object just before `last` returned, and the original ID of each of its operations.
fn prefix_before(history: &History, last: &Record) -> Option<(Vec<OperationId>, History)> {
    let end = last.returned()?;
    // Events with equal timestamps have no order, so no prefix ends between them.
    let tied = history
        .records
        .iter()
        .filter(|record| record.key == last.key && (record.call == end || record.returned() == Some(end)));
    if tied.count() > 1 {
        return None;
    }
    let mut ids = Vec::new();
    let mut records = Vec::new();
    for (id, record) in history.iter().filter(|(_, record)| record.key == last.key && record.call < end) {
        let has_returned = record.returned().is_some_and(|returned| returned < end);
        if record.outcome == Outcome::Failed || !has_returned && record.operation.is_read() {
            continue;
        }
        let outcome = if has_returned { record.outcome.clone() } else { Outcome::Unknown };
        ids.push(id);
        records.push(Record { outcome, ..record.clone() });
    }
    let keys = history.keys.clone();
    Some((ids, History { records, keys, clients: history.clients.clone(), ..*history }))
}

/// Formats a state, without the middle of a long one. Of a database, it shows only the keys that `record` accesses.
fn format_state(state: &ObjectState, record: &Record, specification: &Object) -> String {
    let full = match (state, &record.operation) {
        (ObjectState::Registers(values), Operation::Transaction(steps)) => {
            let mut names: Vec<_> = steps.iter().map(Step::register).collect();
            anachron_sorted::ascending(&mut names);
            names.dedup();
            let entries = names
                .into_iter()
                .map(|name| format!("{name}={}", values.get(name).unwrap_or(&specification.initial)));
            entries.collect::<Vec<_>>().join(", ")
        }
        (ObjectState::Registers(values), _) if values.is_empty() => format!("all {}", specification.initial),
        _ => state.to_string(),
    };
    let mut characters: Vec<char> = full.chars().collect();
    if characters.len() > MAX_STATE_CHARACTERS {
        let half = MAX_STATE_CHARACTERS / 2;
        characters.splice(half..characters.len() - half, ['…']);
    }
    text::sanitize(&String::from_iter(characters), Style::default())
}

/// Returns a point for each operation of a legal order: within the operation, before `end`, and not before the previous point.
#[allow(clippy::cast_precision_loss)] // The browser has the same precision.
pub(crate) fn linearization_points(
    history: &History,
    order: &[OperationId],
    end: Option<Timestamp>,
    timebase: Timebase,
) -> Vec<f64> {
    let last_event =
        order.iter().map(|&id| history.record(id)).map(|record| record.end.unwrap_or(record.call)).max();
    let Some(mut bound) = end.or(last_event) else { return Vec::new() };
    // An operation must take effect before every later one in the order returns.
    let mut deadlines = Vec::with_capacity(order.len());
    for &id in order.iter().rev() {
        bound = history.record(id).returned().map_or(bound, |returned| returned.min(bound));
        deadlines.push(bound);
    }
    deadlines.reverse();
    let mut points = Vec::with_capacity(order.len());
    let mut previous = f64::MIN;
    // Operations with the same deadline share the time that is left, so that their order is visible.
    for group in deadlines.chunk_by(|a, b| a == b) {
        let deadline = timebase.offset(group[0].0) as f64;
        for waiting in (1..=group.len()).rev() {
            let earliest = previous.max(timebase.offset(history.record(order[points.len()]).call.0) as f64);
            previous = earliest + (deadline - earliest).max(0.0) / (waiting + 1) as f64;
            // Further digits would only enlarge the report.
            points.push((previous * 100.0).round() / 100.0);
        }
    }
    points
}

#[cfg(test)]
mod tests {
    use anachron_history::{History, Record, Timestamp};
    use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply};

    use super::{Timebase, json, linearization_points, prefix_before};

    fn history_of(intervals: &[[i64; 2]]) -> History {
        let records = intervals.iter().zip(0..).map(|(&[call, end], client)| Record {
            client: ClientId(client),
            key: Key(0),
            operation: Operation::Read,
            call: Timestamp(call),
            end: Some(Timestamp(end)),
            outcome: Outcome::Ok(Reply::Done),
        });
        History { records: records.collect(), ..History::default() }
    }

    #[test]
    fn points_of_tied_operations_stay_ordered_and_within_their_intervals() {
        let history = history_of(&[[0, 6], [0, 6], [8, 10], [6, 8]]);
        let order: Vec<OperationId> = history.iter().map(|(id, _)| id).collect();
        let points = linearization_points(&history, &order, None, Timebase::default());
        assert_eq!(json!(points), json!([2.0, 4.0, 8.0, 8.0]));
    }

    #[test]
    fn no_prefix_ends_at_a_tie() {
        for (other, has_prefix) in [([3, 5], false), ([5, 7], false), ([3, 4], true)] {
            let history = history_of(&[[2, 5], other]);
            assert_eq!(prefix_before(&history, &history.records[0]).is_some(), has_prefix, "{other:?}");
        }
    }
}
