//! Reconstructs a run from its trace, independently of the code that writes the walkthrough.

use std::cell::RefCell;
use std::collections::BTreeMap;

use anachron_history::Record;
use anachron_node::{Datum, Property, RequestId, State, StepFact, Summary};
use anachron_report::ReportInput;
use anachron_trace::{Endpoint, Event, EventKind};
use anachron_vocabulary::{NodeId, Operation, OperationId, Value, VirtualTime};

/// Whether a message arrived, and when.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Delivery {
    Arrived(VirtualTime),
    Lost(VirtualTime),
    Never,
}

pub(crate) struct Message<'a> {
    pub(crate) from: Endpoint,
    pub(crate) to: Endpoint,
    pub(crate) sent: VirtualTime,
    pub(crate) delivery: Delivery,
    pub(crate) operations: &'a [OperationId],
    pub(crate) summary: &'a Summary,
}

impl Message<'_> {
    pub(crate) fn arrived_by(&self, at: VirtualTime) -> bool {
        matches!(self.delivery, Delivery::Arrived(arrived) if arrived <= at)
    }

    /// Returns whether the message carries a value or a log entry.
    fn carries_data(&self) -> bool {
        let carried = &self.summary.carries;
        carried.iter().any(|(property, _)| matches!(property, Property::Value(_) | Property::Entry(_)))
    }
}

/// A node's role.
#[derive(Clone, Copy, Default)]
pub(crate) struct Role {
    pub(crate) name: &'static str,
    pub(crate) term: u64,
    pub(crate) leads: bool,
}

type Presence = Vec<(VirtualTime, bool)>;

pub(crate) struct Observer<'a> {
    pub(crate) input: &'a ReportInput<'a>,
    pub(crate) messages: Vec<Message<'a>>,
    requests: BTreeMap<RequestId, OperationId>,
    presence_cache: RefCell<BTreeMap<(NodeId, OperationId), Presence>>,
}

impl<'a> Observer<'a> {
    pub(crate) fn new(input: &'a ReportInput<'a>) -> Self {
        let (mut messages, mut indices) = (Vec::new(), BTreeMap::new());
        let mut requests = BTreeMap::new();
        for event in input.events {
            match &event.what {
                EventKind::Sent { message, from, to, operations, summary, .. } => {
                    if let (Endpoint::Client(_), Some(request), Some(id)) =
                        (from, summary.requests.first(), operations.first())
                        && summary.kind != "snapshot"
                    {
                        requests.insert(*request, *id);
                    }
                    indices.insert(*message, messages.len());
                    let (from, to, sent) = (*from, *to, event.time);
                    messages.push(Message { from, to, sent, delivery: Delivery::Never, operations, summary });
                }
                EventKind::Delivered { message } => {
                    messages[indices[message]].delivery = Delivery::Arrived(event.time);
                }
                EventKind::Lost { message, .. } => {
                    messages[indices[message]].delivery = Delivery::Lost(event.time);
                }
                _ => {}
            }
        }
        Self { input, messages, requests, presence_cache: RefCell::default() }
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.input.nodes.len()).map(NodeId::from_index)
    }

    pub(crate) fn record(&self, id: OperationId) -> &'a Record {
        self.input.history.record(id)
    }

    pub(crate) fn events_at(&self, at: VirtualTime) -> impl Iterator<Item = &'a EventKind> {
        self.input.events.iter().filter(move |event| event.time == at).map(|event| &event.what)
    }

    /// Calls `visit` with a node's state after each change.
    fn for_each_state(&self, node: NodeId, mut visit: impl FnMut(VirtualTime, &State)) {
        let mut state = State::default();
        for Event { time, what, .. } in self.input.events {
            match what {
                EventKind::Booted { node: subject, .. } if *subject == node => state = State::default(),
                EventKind::Facts { node: subject, changed } if *subject == node => state.apply(changed),
                _ => continue,
            }
            visit(*time, &state);
        }
    }

    /// Returns a node's state after all events at time `at`. For a crashed node, this is its last state.
    pub(crate) fn state(&self, node: NodeId, at: VirtualTime) -> State {
        let mut latest = State::default();
        self.for_each_state(node, |time, state| {
            if time <= at {
                latest.clone_from(state);
            }
        });
        latest
    }

    fn reflects(&self, state: &State, id: OperationId) -> bool {
        let record = self.record(id);
        let is_entry = |datum: &Datum| match datum {
            Datum::Entry(entry) => {
                entry.command.request().and_then(|request| self.requests.get(&request)) == Some(&id)
            }
            _ => false,
        };
        state.entries().any(|(_, entry)| is_entry(entry))
            || state.facts().any(|(property, datum)| {
                is_entry(datum)
                    || property == Property::Value(record.key)
                        && written_value(&record.operation).is_some_and(|value| contains(datum, value))
            })
    }

    fn presence(&self, node: NodeId, id: OperationId) -> Presence {
        let mut cache = self.presence_cache.borrow_mut();
        let presence = cache.entry((node, id)).or_insert_with(|| {
            let mut times = Vec::new();
            self.for_each_state(node, |at, state| times.push((at, self.reflects(state, id))));
            times
        });
        presence.clone()
    }

    /// Returns whether a node has an operation's effect in its log or its stored value.
    pub(crate) fn has(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.presence(node, id).iter().rfind(|(since, _)| *since <= at).is_some_and(|(_, has)| *has)
    }

    pub(crate) fn had_before(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.presence(node, id).iter().any(|(since, has)| *has && *since < at)
    }

    pub(crate) fn has_after(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.presence(node, id).iter().any(|(since, has)| *has && *since > at)
    }

    /// Returns whether a node's value for an operation's key is `value`. A missing value matches null and the
    /// initial value.
    pub(crate) fn has_value(&self, node: NodeId, id: OperationId, value: &Value, at: VirtualTime) -> bool {
        match self.state(node, at).get(Property::Value(self.record(id).key)) {
            Some(datum) if !datum.values().is_empty() => contains(datum, value),
            _ => *value == Value::Null || *value == self.input.options.initial,
        }
    }

    /// Returns whether an operation's update has reached a node by time `at`.
    pub(crate) fn has_received(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        let record = self.record(id);
        let carries_value = |message: &Message<'_>| {
            let mut carried = message.summary.carries.iter();
            let value = written_value(&record.operation);
            carried.any(|(property, datum)| {
                *property == Property::Value(record.key) && value.is_some_and(|value| contains(datum, value))
            })
        };
        self.messages.iter().any(|message| {
            message.to == Endpoint::Node(node)
                && (message.operations.contains(&id) && message.carries_data() || carries_value(message))
                && message.arrived_by(at)
        })
    }

    /// Returns whether a node is a replica of an operation's key: it stores a value at some time, or is sent
    /// one that it did not request.
    pub(crate) fn is_replica(&self, node: NodeId, id: OperationId) -> bool {
        let (mut stores, key) = (false, Property::Value(self.record(id).key));
        self.for_each_state(node, |_, state| stores |= state.get(key).is_some());
        let was_requested = |reply: &Message<'_>| {
            let is_earlier_reverse_message = |message: &&Message<'_>| {
                message.from == reply.to && message.to == reply.from && message.sent < reply.sent
            };
            let mut requests = self.messages.iter().filter(is_earlier_reverse_message);
            requests.any(|message| message.operations.iter().any(|id| reply.operations.contains(id)))
        };
        let is_unrequested_value = |message: &Message<'_>| {
            message.to == Endpoint::Node(node)
                && matches!(message.from, Endpoint::Node(_))
                && message.summary.carries.iter().any(|(property, _)| *property == key)
                && !was_requested(message)
        };
        stores || self.messages.iter().any(is_unrequested_value)
    }

    /// Returns the responses sent to an operation's client, with their senders.
    pub(crate) fn responses(&self, id: OperationId) -> impl Iterator<Item = (NodeId, &Message<'a>)> {
        let client = Endpoint::Client(self.record(id).client);
        let is_response =
            move |message: &&Message<'a>| message.to == client && message.operations.contains(&id);
        self.messages.iter().filter(is_response).filter_map(|message| match message.from {
            Endpoint::Node(node) => Some((node, message)),
            Endpoint::Client(_) => None,
        })
    }

    pub(crate) fn role(&self, node: NodeId, at: VirtualTime) -> Role {
        let mut latest = Role::default();
        for event in self.input.events.iter().take_while(|event| event.time <= at) {
            match &event.what {
                EventKind::Role { node: subject, role, term, leads, .. } if *subject == node => {
                    latest = Role { name: role, term: *term, leads: *leads };
                }
                EventKind::Crashed { node: subject, .. } if *subject == node => latest = Role::default(),
                _ => {}
            }
        }
        latest
    }

    /// Returns when a node last became a candidate.
    pub(crate) fn candidate_since(&self, node: NodeId, at: VirtualTime) -> VirtualTime {
        let (mut since, mut is_candidate) = (VirtualTime::ZERO, false);
        for event in self.input.events.iter().take_while(|event| event.time <= at) {
            if let EventKind::Role { node: subject, role, .. } = &event.what
                && *subject == node
            {
                let was_candidate = std::mem::replace(&mut is_candidate, role.ends_with("candidate"));
                since = if is_candidate && !was_candidate { event.time } else { since };
            }
        }
        since
    }

    /// Returns when a node last restarted, or `None` if it never did or is down.
    pub(crate) fn restarted_at(&self, node: NodeId, at: VirtualTime) -> Option<VirtualTime> {
        let mut since = None;
        for event in self.input.events.iter().take_while(|event| event.time <= at) {
            match &event.what {
                EventKind::Booted { node: subject, boot } if *subject == node && *boot > 1 => {
                    since = Some(event.time);
                }
                EventKind::Crashed { node: subject, .. } if *subject == node => since = None,
                _ => {}
            }
        }
        since
    }

    /// Returns the links that are down after all events at time `at`.
    pub(crate) fn down_links(&self, at: VirtualTime) -> Vec<(NodeId, NodeId)> {
        let mut active: BTreeMap<usize, &[(NodeId, NodeId)]> = BTreeMap::new();
        for event in self.input.events.iter().take_while(|event| event.time <= at) {
            match &event.what {
                EventKind::FaultBegins { fault, cuts, .. } => drop(active.insert(*fault, cuts)),
                EventKind::FaultEnds { fault } => drop(active.remove(fault)),
                _ => {}
            }
        }
        active.into_values().flatten().copied().collect()
    }
}

/// Returns the value that an update writes.
pub(crate) fn written_value(operation: &Operation) -> Option<&Value> {
    match operation {
        Operation::Write(value)
        | Operation::CompareAndSet { new: value, .. }
        | Operation::Append(value)
        | Operation::Enqueue(value)
        | Operation::Add(value)
        | Operation::Claim(value) => Some(value),
        _ => None,
    }
}

fn contains(datum: &Datum, value: &Value) -> bool {
    datum.values().into_iter().any(|stored| match stored {
        Value::List(elements) => stored == value || elements.contains(value),
        stored => stored == value,
    })
}

/// Names a term in the words that the nodes have stated: `term 2`, `view 2` or `ballot 2.n3`.
pub(crate) fn term_name(input: &ReportInput<'_>, term: u64) -> String {
    let name = input.events.iter().take_while(|event| event.time.0 == 0).find_map(|event| {
        let EventKind::StepFact { fact, .. } = &event.what else { return None };
        match fact {
            StepFact::TermName(name) => Some(format!("{name} {term}")),
            StepFact::Ballots(_) if term == 0 => Some("ballot 0".to_owned()),
            StepFact::Ballots(proposers) => Some(format!(
                "ballot {}.{}",
                term / proposers,
                input.nodes[usize::try_from(term % proposers).ok()?].name
            )),
            _ => None,
        }
    });
    name.unwrap_or_else(|| format!("term {term}"))
}
