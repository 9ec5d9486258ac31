//! Replays a trace's raw events, without the index from which reports are written.

use std::collections::BTreeMap;

use anachron_node::{Clock, Datum, Property, RequestId, Summary};
use anachron_trace::{Endpoint, Event, EventKind, Loss};
use anachron_vocabulary::{Value, VirtualTime};

#[derive(Clone, Default, PartialEq)]
pub(super) struct Node<'a> {
    pub(super) role: &'a str,
    pub(super) term: u64,
    pub(super) commit: u64,
    pub(super) leads: bool,
    pub(super) is_down: bool,
    pub(super) facts: BTreeMap<Property, &'a Datum>,
}

impl Node<'_> {
    /// Returns the term of an entry.
    pub(super) fn term_at(&self, index: u64) -> Option<u64> {
        if let Datum::Entry(entry) = self.facts.get(&Property::Entry(index))? {
            Some(entry.term)
        } else {
            None
        }
    }

    /// Returns the term and the index of the last entry, by which Raft orders logs.
    pub(super) fn log_end(&self) -> Option<(u64, u64)> {
        self.facts.keys().rev().find_map(|property| match *property {
            Property::Entry(index) => Some((self.term_at(index)?, index)),
            _ => None,
        })
    }
}

pub(super) struct Message<'a> {
    pub(super) from: Endpoint,
    pub(super) to: Endpoint,
    pub(super) summary: &'a Summary,
    pub(super) sent: VirtualTime,
    /// The time of its arrival or loss.
    pub(super) ended: Option<VirtualTime>,
    pub(super) loss: Option<Loss>,
    /// The state of the sender when it sent the message, and that of the receiver just before it arrived.
    pub(super) sender: Node<'a>,
    pub(super) receiver: Node<'a>,
}

impl<'a> Message<'a> {
    pub(super) fn is_between_nodes(&self) -> bool {
        matches!((self.from, self.to), (Endpoint::Node(from), Endpoint::Node(to)) if from != to)
    }

    pub(super) fn carried(&self, property: Property) -> Option<&'a Datum> {
        self.summary.carries.iter().find(|(other, _)| *other == property).map(|(_, datum)| datum)
    }

    pub(super) fn has_term(&self, term: &str) -> bool {
        self.carried(Property::Term).is_some_and(|datum| is_term(datum, term))
    }

    pub(super) fn grants(&self) -> Option<bool> {
        self.carried(Property::Own("granted")).map(|granted| *granted == Datum::Flag(true))
    }
}

/// Returns whether a term or ballot is the one that a phrase such as `view 2` or `ballot 2.n3` names.
pub(super) fn is_term(datum: &Datum, phrase: &str) -> bool {
    let number = match datum {
        Datum::Number(term) => term.to_string(),
        Datum::Clock(Clock::Ballot { round, node }) => format!("{round}.n{}", node.index() + 1),
        _ => return false,
    };
    phrase.split_once(' ').is_some_and(|(_, named)| named == number)
}

pub(super) struct Replay<'a> {
    pub(super) events: &'a [Event],
    pub(super) messages: Vec<Message<'a>>,
    /// Each node's states, with the times from which they hold.
    pub(super) states: Vec<Vec<(VirtualTime, Node<'a>)>>,
    /// The value that each request writes.
    writes: BTreeMap<RequestId, &'a Value>,
}

impl<'a> Replay<'a> {
    pub(super) fn new(events: &'a [Event], nodes: usize) -> Self {
        let states = vec![vec![(VirtualTime::ZERO, Node::default())]; nodes];
        let mut replay = Self { events, messages: Vec::new(), states, writes: BTreeMap::new() };
        let mut indices = BTreeMap::new();
        for Event { time, what, .. } in events {
            match what {
                &EventKind::Sent { message, from, to, ref summary, .. } => {
                    if let (Endpoint::Client(_), [(_, Datum::Value(value))]) = (from, &summary.carries[..]) {
                        replay.writes.insert(summary.requests[0], value);
                    }
                    indices.insert(message, replay.messages.len());
                    let (sender, receiver) = (replay.latest(from), Node::default());
                    replay.messages.push(Message {
                        from,
                        to,
                        summary,
                        sent: *time,
                        ended: None,
                        loss: None,
                        sender,
                        receiver,
                    });
                }
                EventKind::Delivered { message } | EventKind::Lost { message, .. } => {
                    let receiver = replay.latest(replay.messages[indices[message]].to);
                    let message = &mut replay.messages[indices[message]];
                    message.receiver = receiver;
                    message.ended = Some(*time);
                    message.loss = if let EventKind::Lost { why, .. } = what { Some(*why) } else { None };
                }
                _ => replay.apply(*time, what),
            }
        }
        replay
    }

    fn latest(&self, endpoint: Endpoint) -> Node<'a> {
        let Endpoint::Node(node) = endpoint else { return Node::default() };
        self.states[node.index()].last().expect("an initial state").1.clone()
    }

    fn apply(&mut self, time: VirtualTime, event: &'a EventKind) {
        let (EventKind::Role { node, .. }
        | EventKind::Facts { node, .. }
        | EventKind::Crashed { node, .. }
        | EventKind::Booted { node, .. }) = *event
        else {
            return;
        };
        let mut state = self.latest(Endpoint::Node(node));
        match event {
            &EventKind::Role { role, term, commit, leads, .. } => {
                state = Node { role, term, commit, leads, ..state }
            }
            EventKind::Crashed { .. } => state = Node { role: "", leads: false, is_down: true, ..state },
            EventKind::Facts { changed, .. } => {
                for (property, datum) in changed {
                    match datum {
                        Some(datum) => state.facts.insert(*property, datum),
                        None => state.facts.remove(property),
                    };
                }
            }
            _ => state = Node { is_down: false, facts: BTreeMap::new(), ..state },
        }
        self.states[node.index()].push((time, state));
    }

    /// Returns a node's state just before a time.
    pub(super) fn before(&self, node: usize, time: VirtualTime) -> &Node<'a> {
        &self.states[node].iter().rfind(|(since, _)| *since < time).expect("an initial state").1
    }

    /// Returns whether a stored value or a log entry has a written value, such as `5`.
    pub(super) fn has_value(&self, datum: &Datum, value: &str) -> bool {
        let values = match datum {
            Datum::Entry(entry) => {
                entry.command.request().and_then(|id| self.writes.get(&id).copied()).into_iter().collect()
            }
            other => other.values(),
        };
        value.parse().is_ok_and(|value| values.contains(&&Value::Integer(value)))
    }
}
