//! Counts and records every message of a run, including those of clients and services.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use anachron_node::{RequestId, Summary};
use anachron_program_output::{JournalEntry, MessageCounts, NetStats};
use anachron_sorted::SortedMap;
use anachron_trace::{Endpoint, Event, EventKind, MessageId};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use crate::runtime::SharedState;
use crate::runtime::json::Raw;
use crate::runtime::message::Envelope;
use crate::runtime::service::Services;

/// Returns the first pair of messages that differ between two runs, or `None` if the runs sent the same messages
/// at the same times. If one run has no more messages, its side of the pair is `None`.
pub(crate) fn first_difference<'a>(
    first: &'a [JournalEntry],
    second: &'a [JournalEntry],
) -> Option<(Option<&'a JournalEntry>, Option<&'a JournalEntry>)> {
    let key = |entry: &'a JournalEntry| (entry.sent, &entry.sender, &entry.src, &entry.dest, &entry.body);
    let mut pairs = (0..first.len().max(second.len())).map(|index| (first.get(index), second.get(index)));
    pairs.find(|(first, second)| first.map(key) != second.map(key))
}

/// Adds the messages from and to services to the trace of the same run, and removes all timer events
/// except the programs' own timeouts. `nodes` holds the node names.
///
/// Also returns the names of the services that were used. The one at index `i` appears in the trace as the
/// node with index `nodes.len() + i`.
pub(crate) fn with_service_messages(
    events: Vec<Event>,
    journal: &[JournalEntry],
    nodes: &[String],
) -> (Vec<Event>, Vec<String>) {
    let is_used = |name: &&str| journal.iter().any(|entry| *entry.dest == **name);
    let services: Vec<String> = Services::NAMES.into_iter().filter(is_used).map(str::to_owned).collect();
    let index = |name: &str| nodes.iter().chain(&services).position(|other| other == name);
    let is_internal =
        |event: &Event| matches!(&event.what, EventKind::Timer { label, .. } if label != "Wake");
    // Within a step, a delivery comes first and the messages that it causes come last.
    let mut ranked: Vec<(u8, Event)> =
        events.into_iter().filter(|event| !is_internal(event)).map(|event| (1, event)).collect();
    let ids = ranked.iter().filter_map(|(_, event)| match event.what {
        EventKind::Sent { message, .. } => Some(message.0),
        _ => None,
    });
    let mut last_id = ids.max().unwrap_or_default();
    for entry in journal {
        let (Some(from), Some(to)) = (index(&entry.sender), index(&entry.dest)) else { continue };
        if from.max(to) < nodes.len() {
            continue;
        }
        last_id += 1;
        let message = MessageId(last_id);
        let [from, to] = [from, to].map(|index| Endpoint::Node(NodeId::from_index(index)));
        let (label, summary) = (entry.body.to_string(), Summary::new(entry.kind.to_string()));
        let what = EventKind::Sent { message, from, to, label, summary, operations: Vec::new() };
        ranked.push((2, Event { time: entry.sent, step: entry.steps.0, what }));
        if let Some(time) = entry.received {
            ranked.push((0, Event { time, step: entry.steps.1, what: EventKind::Delivered { message } }));
        }
    }
    anachron_sorted::by_key(&mut ranked, |(rank, event)| (event.time, event.step, *rank));
    (ranked.into_iter().map(|(_, event)| event).collect(), services)
}

/// Identifies a message that has been sent, so that its reception can be recorded.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JournalRef {
    /// The index in the journal, if the message is recorded.
    pub(crate) index: Option<usize>,
    involves_client: bool,
}

/// The sender and causes of a message.
pub(crate) struct Origin<'a> {
    pub(crate) sender: &'a Arc<str>,
    pub(crate) causes: &'a [JournalRef],
    pub(crate) involves_client: bool,
}

/// The messages of a run.
#[derive(Default)]
pub(crate) struct Journal {
    /// The counts of all messages so far.
    pub(crate) stats: NetStats,
    /// The counts when the latest operation ended. Maelstrom stops the nodes after the last operation, whereas
    /// they keep running here.
    pub(crate) stats_at_last_return: Option<NetStats>,
    pub(crate) entries: Vec<JournalEntry>,
    /// The remaining memory budget for entries, in bytes. Recording stops when it reaches zero.
    pub(crate) free_bytes: usize,
    /// The simulator's global time and step, which nodes cannot see. May be stale if messages are not recorded.
    now: (VirtualTime, u64),
    operations: BTreeMap<RequestId, OperationId>,
    /// The index of each message that is in flight between nodes.
    in_flight: BTreeMap<MessageId, usize>,
    /// The last state that each running node reported.
    states: SortedMap<NodeId, Arc<str>>,
    state_changes: Vec<StateChange>,
}

/// The time, the node, the name of a field and its new value, unless the field was removed.
type StateChange = (VirtualTime, NodeId, String, Option<String>);

/// The number of changes to reported state after which no more are recorded.
const MAX_STATE_CHANGES: usize = 200_000;
/// The number of characters that are kept at each end of a long value of a reported state.
const STATE_VALUE_END_CHARS: usize = 120;

impl SharedState {
    /// Returns the changes to the fields of the nodes' `@state` reports, in order of time, for as long as messages were
    /// recorded. Each has the time, the node, the field and its new value as JSON, or `None` if it was removed.
    ///
    /// A field that holds an object, or an array of arrays or objects, changes element by element, as in `store.x` and
    /// `log[3]`. A crash removes all fields.
    pub(crate) fn state_changes(&self) -> Vec<(VirtualTime, NodeId, String, Option<String>)> {
        self.lock().journal.state_changes.clone()
    }
}

/// Returns the parts in which a field is displayed. An element of an array has its position from 1, a field of an object has
/// its name, and an undivided value has neither.
fn state_parts(field: Raw<'_>) -> SortedMap<(usize, Option<Cow<'_, str>>), Raw<'_>> {
    let is_nested = field.is_array()
        && field.elements().next().is_some_and(|first| first.is_array() || first.is_object());
    if is_nested {
        field.elements().enumerate().map(|(index, element)| ((index + 1, None), element)).collect()
    } else if field.is_object() && field.0 != "{}" {
        field.fields().map(|(name, value)| ((0, Some(name)), value)).collect()
    } else {
        SortedMap::from([((0, None), field)])
    }
}

/// Omits the middle of a long value, since lists usually change at their end.
fn abbreviate(value: &str) -> String {
    let start = value.char_indices().nth(STATE_VALUE_END_CHARS).map(|(index, _)| index);
    let end = value.char_indices().nth_back(STATE_VALUE_END_CHARS).map(|(index, _)| index);
    match start.zip(end) {
        Some((start, end)) if start < end => format!("{}…{}", &value[..start], &value[end..]),
        _ => value.to_owned(),
    }
}

impl Journal {
    fn count(&mut self, journal_ref: JournalRef, counter: fn(&mut MessageCounts) -> &mut u64) {
        let NetStats { all, clients, servers } = &mut self.stats;
        for counts in [all, if journal_ref.involves_client { clients } else { servers }] {
            *counter(counts) += 1;
        }
    }

    fn entry(&mut self, index: Option<usize>) -> Option<&mut JournalEntry> {
        self.entries.get_mut(index?)
    }

    pub(crate) fn send(&mut self, envelope: &Envelope, origin: &Origin<'_>) -> JournalRef {
        self.free_bytes = self
            .free_bytes
            .saturating_sub(size_of::<JournalEntry>() + envelope.body.0.len() + size_of_val(origin.causes));
        let index = (self.free_bytes > 0).then_some(self.entries.len());
        let journal_ref = JournalRef { index, involves_client: origin.involves_client };
        self.count(journal_ref, |counts| &mut counts.sent);
        if index.is_some() {
            self.entries.push(JournalEntry {
                src: Arc::clone(&envelope.src),
                dest: Arc::clone(&envelope.dest),
                sender: Arc::clone(origin.sender),
                kind: Arc::from(&*envelope.body.kind()),
                body: Arc::clone(&envelope.body.0),
                sent: self.now.0,
                received: None,
                loss: None,
                causes: origin.causes.iter().filter_map(|cause| cause.index).collect(),
                operation: None,
                trace_id: None,
                steps: (self.now.1, 0),
            });
        }
        journal_ref
    }

    pub(crate) fn receive(&mut self, journal_ref: JournalRef) {
        self.count(journal_ref, |counts| &mut counts.received);
        let (time, step) = self.now;
        // Only the first copy of a duplicated message is recorded.
        if let Some(entry) = self.entry(journal_ref.index).filter(|entry| entry.received.is_none()) {
            (entry.received, entry.steps.1, entry.loss) = (Some(time), step, None);
        }
    }

    /// Records how a node's `@state` report, a compact JSON object, differs from its previous one.
    pub(crate) fn report_state(&mut self, node: NodeId, state: &str) {
        if self.free_bytes == 0 || self.state_changes.len() >= MAX_STATE_CHANGES {
            return;
        }
        let previous = self.states.insert(node, state.into());
        let mut old: SortedMap<_, _> = Raw(previous.as_deref().unwrap_or("{}")).fields().collect();
        let mut fields: Vec<_> =
            Raw(state).fields().map(|(name, value)| (old.remove(&name), Some(value), name)).collect();
        fields.extend(old.into_iter().map(|(name, value)| (Some(value), None, name)));
        for (before, after, field) in fields.into_iter().filter(|(before, after, _)| before != after) {
            let [before, after] = [before, after].map(|value| value.map(state_parts).unwrap_or_default());
            let removed = before.keys().filter(|part| !after.contains_key(part)).map(|part| (part, None));
            let changed = after.iter().filter(|(part, value)| before.get(part) != Some(value));
            for (part, value) in removed.chain(changed.map(|(part, value)| (part, Some(abbreviate(value.0)))))
            {
                let name = match part {
                    (_, Some(name)) => format!("{field}.{name}"),
                    (0, None) => field.to_string(),
                    (position, None) => format!("{field}[{}]", position - 1),
                };
                self.state_changes.push((self.now.0, node, name, value));
            }
        }
    }

    /// Associates a message with the operation of a client's request.
    pub(crate) fn set_request(&mut self, journal_ref: JournalRef, request: RequestId) {
        let operation = self.operations.get(&request).copied();
        if let Some(entry) = self.entry(journal_ref.index) {
            entry.operation = operation;
        }
    }

    /// Updates the journal from a trace event. `index` is the message's index in the journal if `event` is the
    /// sending of a message between nodes.
    pub(crate) fn observe(&mut self, event: &Event, index: Option<usize>) {
        self.now = (event.time, event.step);
        match &event.what {
            EventKind::Crashed { node, .. } => self.report_state(*node, "{}"),
            EventKind::Return { .. } => self.stats_at_last_return = Some(self.stats),
            EventKind::Sent { from: Endpoint::Client(_), summary, operations, .. } => {
                self.operations.extend(summary.requests.iter().copied().zip(operations.iter().copied()));
            }
            EventKind::Sent { message, .. } => {
                self.in_flight.extend(index.map(|index| (*message, index)));
                if let Some(entry) = self.entry(index) {
                    entry.trace_id = Some(*message);
                }
            }
            EventKind::Delivered { message } => {
                self.in_flight.remove(message);
            }
            EventKind::Lost { message, why } => {
                let index = self.in_flight.remove(message);
                if let Some(entry) = self.entry(index).filter(|entry| entry.received.is_none()) {
                    entry.loss = Some(*why);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reported_state_changes_element_by_element() {
        let mut journal = Journal { free_bytes: 1, ..Journal::default() };
        let mut report = |state: &str| {
            journal.report_state(NodeId(0), state);
            let changes = journal.state_changes.drain(..);
            changes
                .map(|(.., name, value)| format!("{name}={}", value.as_deref().unwrap_or("-")))
                .collect::<Vec<_>>()
        };
        assert_eq!(report(r#"{"log":[],"seen":[1,2],"vote":null}"#), ["log=[]", "seen=[1,2]", "vote=null"]);
        assert_eq!(
            report(r#"{"log":[[1,"a"],[1,"b"]],"seen":[1,2],"store":{"x":1}}"#),
            ["log=-", r#"log[0]=[1,"a"]"#, r#"log[1]=[1,"b"]"#, "store.x=1", "vote=-"]
        );
        assert_eq!(
            report(r#"{"log":[[2,"c"]],"seen":[1,2],"store":{"x":1}}"#),
            ["log[1]=-", r#"log[0]=[2,"c"]"#]
        );
        assert_eq!(report("{}"), ["log[0]=-", "seen=-", "store.x=-"]);
    }
}
