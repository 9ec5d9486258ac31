//! Validation and queries for recorded traces.

use std::collections::BTreeMap;

use anachron_node::{Datum, Property, Summary};
use anachron_trace::{Endpoint, Event, EventKind, Loss, MessageId};
use anachron_vocabulary::{NodeId, VirtualTime};

/// A message and its delivery or loss.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct MessageRecord {
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
    pub(crate) label: String,
    /// The structured form of the message.
    pub(crate) summary: Summary,
    pub(crate) sent: VirtualTime,
    /// When the message was delivered or lost, or `None` if it is still in flight.
    pub(crate) end: Option<(VirtualTime, Result<(), Loss>)>,
}

impl MessageRecord {
    pub(crate) fn arrival(&self) -> Option<VirtualTime> {
        self.end.and_then(|(time, result)| result.is_ok().then_some(time))
    }

    pub(crate) fn loss(&self) -> Option<Loss> {
        self.end.and_then(|(_, result)| result.err())
    }
}

/// Asserts that time and step numbers never decrease.
fn assert_ordered(events: &[Event]) {
    for pair in events.windows(2) {
        assert!(pair[0].time <= pair[1].time && pair[0].step <= pair[1].step, "{pair:?} are out of order");
    }
}

pub(crate) struct Trace {
    pub(crate) events: Vec<Event>,
    pub(crate) messages: Vec<MessageRecord>,
}

impl Trace {
    /// Indexes a trace and asserts that it is well formed.
    ///
    /// Time and step numbers never decrease. A message is sent before it is delivered or lost, which happens
    /// at most once. Boots alternate with crashes, and pauses with resumptions. Every role or fact event
    /// reports a change.
    pub(crate) fn new(events: Vec<Event>) -> Self {
        let mut messages: BTreeMap<MessageId, MessageRecord> = BTreeMap::new();
        let mut up: BTreeMap<NodeId, bool> = BTreeMap::new();
        let mut boots: BTreeMap<NodeId, u32> = BTreeMap::new();
        let mut paused: BTreeMap<NodeId, bool> = BTreeMap::new();
        let mut roles: BTreeMap<NodeId, (&str, u64, u64)> = BTreeMap::new();
        let mut applied: BTreeMap<NodeId, u64> = BTreeMap::new();
        let mut facts: BTreeMap<(NodeId, Property), Option<Datum>> = BTreeMap::new();
        let mut faults: BTreeMap<usize, bool> = BTreeMap::new();
        let mut pending: BTreeMap<u32, u32> = BTreeMap::new();
        assert_ordered(&events);
        for Event { time, what, .. } in &events {
            let mut finish = |id: &MessageId, result| {
                let record = messages.get_mut(id).unwrap_or_else(|| panic!("{id:?} was never sent"));
                assert_eq!(record.end, None, "{id:?} is delivered or lost twice");
                record.end = Some((*time, result));
            };
            match what {
                EventKind::Sent { message, from, to, label, summary, .. } => {
                    let (from, to, label, summary) = (*from, *to, label.clone(), summary.clone());
                    let record = MessageRecord { from, to, label, summary, sent: *time, end: None };
                    let old = messages.insert(*message, record);
                    assert_eq!(old, None, "{message:?} is sent twice");
                }
                EventKind::Delivered { message } => finish(message, Ok(())),
                EventKind::Lost { message, why } => finish(message, Err(*why)),
                EventKind::Booted { node, boot } => {
                    assert_ne!(
                        up.insert(*node, true),
                        Some(true),
                        "{node} boots while it is already running"
                    );
                    assert_eq!(*boot, boots.get(node).unwrap_or(&0) + 1);
                    boots.insert(*node, *boot);
                    assert_ne!(paused.get(node), Some(&true), "{node} boots while it is paused");
                }
                EventKind::Crashed { node, .. } => {
                    assert_ne!(up.insert(*node, false), Some(false), "{node} crashes while it is down");
                    roles.remove(node);
                    applied.remove(node);
                    facts.retain(|(owner, _), _| owner != node);
                }
                EventKind::Paused { node } => {
                    assert_ne!(paused.insert(*node, true), Some(true), "{node} pauses twice");
                }
                EventKind::Resumed { node } => {
                    assert_eq!(paused.insert(*node, false), Some(true), "{node} resumes without a pause");
                }
                EventKind::Role { node, role, term, commit, .. } => {
                    let state = (*role, *term, *commit);
                    assert_ne!(roles.insert(*node, state), Some(state), "{node}: the role is unchanged");
                }
                EventKind::Applied { node, changes, .. } => {
                    assert_ne!(
                        applied.insert(*node, *changes),
                        Some(*changes),
                        "{node}: the count is unchanged"
                    );
                }
                EventKind::Facts { node, changed } => {
                    assert_eq!(up.get(node), Some(&true), "{node} is down at {time}: {what:?}");
                    assert!(!changed.is_empty(), "{node}: no fact has changed");
                    for (name, fact) in changed {
                        let before = facts.insert((*node, *name), fact.clone()).flatten();
                        assert_ne!(before, *fact, "{node}: the fact is unchanged");
                    }
                }
                EventKind::FaultBegins { fault, .. } => {
                    assert_eq!(faults.insert(*fault, true), None, "fault {fault} begins twice");
                }
                EventKind::FaultEnds { fault } => {
                    assert_eq!(
                        faults.insert(*fault, false),
                        Some(true),
                        "fault {fault} ends before it begins"
                    );
                }
                EventKind::Call { client, id, .. } => {
                    assert_eq!(pending.insert(client.0, id.0), None, "{client} already has a pending call");
                }
                EventKind::Return { client, id, .. } => {
                    assert_eq!(
                        pending.remove(&client.0),
                        Some(id.0),
                        "{client} returns from a call that is not pending"
                    );
                }
                EventKind::Timer { node, .. }
                | EventKind::Appended { node, .. }
                | EventKind::Synced { node, .. }
                | EventKind::StepFact { node, .. }
                | EventKind::Note { node, .. }
                | EventKind::Broken { node, .. }
                | EventKind::Operator { node, .. } => {
                    assert_eq!(up.get(node), Some(&true), "{node} is down at {time}: {what:?}");
                    assert_ne!(paused.get(node), Some(&true), "{node} is paused at {time}: {what:?}");
                }
            }
        }
        Self { events, messages: messages.into_values().collect() }
    }

    /// Returns the inputs of a scripted replica, each prefixed with the true time in milliseconds and without
    /// its local clocks.
    pub(crate) fn inputs(&self, node: u16) -> Vec<String> {
        let timed = |(time, text): (VirtualTime, &str)| {
            let (text, _) = text.split_once(" @").expect("a note from a scripted replica");
            format!("{} {text}", time.as_millis_f64())
        };
        self.notes(node).map(timed).collect()
    }

    /// Returns a node's notes with their true times.
    pub(crate) fn notes(&self, node: u16) -> impl Iterator<Item = (VirtualTime, &str)> {
        self.events.iter().filter_map(move |event| match &event.what {
            EventKind::Note { node: owner, text } if owner.0 == node => Some((event.time, text.as_str())),
            _ => None,
        })
    }

    /// Returns the messages on a directed link, in the order in which they were sent.
    pub(crate) fn link(&self, from: Endpoint, to: Endpoint) -> impl Iterator<Item = &MessageRecord> {
        self.messages.iter().filter(move |message| message.from == from && message.to == to)
    }

    /// Returns the true time in nanoseconds and the name of each timer that fired on a node.
    pub(crate) fn timers(&self, node: u16) -> Vec<(u64, String)> {
        let fired = |event: &Event| match &event.what {
            EventKind::Timer { node: owner, label } if owner.0 == node => {
                Some((event.time.0, label.trim_matches('"').to_owned()))
            }
            _ => None,
        };
        self.events.iter().filter_map(fired).collect()
    }

    /// Counts the events that match a predicate.
    pub(crate) fn count(&self, predicate: impl Fn(&EventKind) -> bool) -> usize {
        self.events.iter().filter(|event| predicate(&event.what)).count()
    }
}
