//! Total order broadcast with Lamport timestamps and acknowledgements from every node (Lamport, *Time,
//! Clocks, and the Ordering of Events in a Distributed System*, CACM 1978, pp. 560–562; "communication
//! history" in Défago, Schiper and Urbán 2004). It is the request queue of the paper's mutual exclusion
//! algorithm:
//!
//! - Rule 1: A node timestamps its request, queues it, and sends it to every other node.
//! - Rule 2: A node that receives a request queues it and acknowledges it. Here the acknowledgement goes to
//!   all nodes, because all of them deliver the request.
//! - Rule 5: A node delivers a request when (i) it is first in the queue in timestamp order (the paper's
//!   `⇒`), and (ii) the node has received a message with a later timestamp from every other node. Those
//!   nodes' future requests have even later timestamps, so none can precede it.
//!
//! Rules 3 and 4, which release the resource, are unnecessary because delivery removes a request from the
//! queue.
//!
//! The safety properties of [`Broadcast`] always hold. Liveness requires every node: while one is
//! unreachable, no node delivers anything (p. 562: "the failure of a single process will make it impossible
//! for any other process to execute State Machine commands, thereby halting the system").
//!
//! The paper assumes reliable FIFO links and no failures. Here, sequence numbers and retransmission provide
//! such links (`link`), and persistence reduces a crash to a delay: a request is synced before it is sent,
//! and again at the receiver before it is acknowledged. An acknowledgement guarantees that the sender's
//! future timestamps are greater. That survives a restart, because the clock resumes above every timestamp in
//! the journal.
//!
//! A broadcast costs `n (n - 1)` messages and two message delays. The slowest node determines the
//! latency.
//!
//! An acknowledgement carries the clock without advancing it, because acknowledgements are never ordered. It
//! also carries the sender's request count, so it needs no sequence number. A lost acknowledgement is resent
//! only in response to `Ask` or to a retransmitted request.
//!
//! Removing failed nodes from the group, advancing the clock on acknowledgements, and timed batching are not
//! implemented.

mod link;
mod messages;

use std::collections::VecDeque;

use anachron_node::{Claim, Position, Property, Request, State, Summary, View};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::{Broadcast, Config, InjectedBug, MessageId, Output, Timer};
use crate::common::{LamportClock, LamportTimestamp, digest, majority};
use link::Peer;
pub use messages::{Message, Record, TimestampedRequest};

/// A request in the queue.
#[derive(Debug)]
struct Queued {
    number: u64,
    payload: Request,
    /// The journal position after the request's record.
    position: Position,
}

/// One node of the protocol.
#[derive(Debug)]
pub struct Lamport1978 {
    me: NodeId,
    resend_interval: VirtualDuration,
    /// Whether each peer's messages are processed in order. False only under `tob-lamport-no-fifo`.
    fifo: bool,
    /// The number of nodes, including this one, that must acknowledge a request. All of them, unless a bug is
    /// injected.
    acks_needed: usize,
    clock: LamportClock,
    peers: SortedMap<NodeId, Peer<Request>>,
    /// The number of requests that this node has broadcast.
    sent: u64,
    /// This node's most recent requests, starting with the first that some peer has not acknowledged.
    outgoing: VecDeque<TimestampedRequest<Request>>,
    /// The undelivered requests, in timestamp order (the paper's `⇒`).
    queue: SortedMap<LamportTimestamp, Queued>,
    /// The number of queued requests that originated at this node.
    local_queued: usize,
    synced: Position,
    /// The highest timestamp in the journal at boot. Requests up to it may have been delivered before the
    /// restart.
    recovery_target: Option<LamportTimestamp>,
    /// Whether the `Resend` timer is set.
    resend_timer_set: bool,
}

impl Lamport1978 {
    /// Sends a peer an acknowledgement with this node's current clock.
    fn acknowledge(&self, to: NodeId, out: &mut Output<'_, Self>) {
        let received = self.peers[&to].received();
        out.send(to, Message::Acknowledge { clock: self.clock.counter(), sent: self.sent, received });
    }

    /// Rules 1 and 2: persists a request and queues it.
    fn enqueue(&mut self, record: Record<Request>, out: &mut Output<'_, Self>) {
        out.note(|| format!("queues {:?} at {:?}", record.id(), record.stamp));
        let position = out.append(record.clone());
        self.insert_request(record, position, out);
    }

    fn insert_request(&mut self, record: Record<Request>, position: Position, out: &mut Output<'_, Self>) {
        self.clock.observe(record.stamp);
        self.local_queued += usize::from(record.origin() == self.me);
        let queued = Queued { number: record.number, payload: record.payload, position };
        if self.queue.insert(record.stamp, queued).is_some() {
            out.report_violation(
                "Timestamp Uniqueness",
                format!("has two requests with the timestamp {:?}", record.stamp),
            );
        }
    }

    /// Rule 5: delivers requests from the front of the queue.
    fn deliver(&mut self, out: &mut Output<'_, Self>) {
        while let Some((&timestamp, first)) = self.queue.first_key_value() {
            // Rule 5 (ii). A peer's future requests have counters above its watermark, so a watermark equal
            // to this request's counter is sufficient.
            let acks = 1 + self.peers.values().filter(|peer| peer.watermark() >= timestamp.counter).count();
            if acks < self.acks_needed || first.position > self.synced {
                break;
            }
            let (_, Queued { number, payload, .. }) = self.queue.pop_first().expect("the queue is not empty");
            self.local_queued -= usize::from(timestamp.node == self.me);
            out.deliver(MessageId { origin: timestamp.node, number }, payload);
        }
    }

    /// Returns the first queued request and the peers that are blocking it under rule 5 (ii), for traces.
    fn blocked_request(&self) -> Option<(MessageId, LamportTimestamp, Vec<NodeId>)> {
        let (&timestamp, &Queued { number, .. }) = self.queue.first_key_value()?;
        let lagging = self.peers.iter().filter(|(_, peer)| peer.watermark() < timestamp.counter);
        let blockers: Vec<NodeId> = lagging.map(|(&node, _)| node).collect();
        let id = MessageId { origin: timestamp.node, number };
        (!blockers.is_empty()).then_some((id, timestamp, blockers))
    }

    /// Runs a step, and adds a trace note if the blocked request or its blockers have changed.
    fn step<T>(
        &mut self,
        out: &mut Output<'_, Self>,
        action: impl FnOnce(&mut Self, &mut Output<'_, Self>) -> T,
    ) -> T {
        let before = if out.observed() { self.blocked_request() } else { None };
        let result = action(self, out);
        self.end_step(out);
        if out.observed()
            && let Some(blocked) = self.blocked_request().filter(|blocked| before.as_ref() != Some(blocked))
        {
            let (id, timestamp, blockers) = blocked;
            let blockers: Vec<String> = blockers.iter().map(ToString::to_string).collect();
            out.note(|| {
                format!(
                    "waits to hear from {} before it delivers {id:?} at {timestamp:?}",
                    blockers.join(", ")
                )
            });
        }
        result
    }

    /// Discards the outgoing requests that every peer has acknowledged.
    fn prune(&mut self) {
        let min_acknowledged = self.peers.values().map(|peer| peer.acknowledged.unwrap_or(0)).min();
        let min_acknowledged = min_acknowledged.unwrap_or(self.sent);
        while self.sent - (self.outgoing.len() as u64) < min_acknowledged
            && self.outgoing.pop_front().is_some()
        {}
    }

    /// Resends to a peer the requests whose sequence numbers are greater than `after`.
    fn resend(&self, to: NodeId, after: u64, out: &mut Output<'_, Self>) {
        let pruned = self.sent - self.outgoing.len() as u64;
        let skip = usize::try_from(after - pruned).expect("a queue offset fits in usize");
        let requests: Vec<_> = self.outgoing.iter().skip(skip).cloned().collect();
        out.send(to, Message::Requests { first: after + 1, requests });
    }

    /// Rule 1: timestamps a payload and broadcasts it.
    fn send_request(&mut self, payload: Request, out: &mut Output<'_, Self>) -> MessageId {
        let timestamp = self.clock.tick(self.me);
        self.sent += 1;
        let id = MessageId { origin: self.me, number: self.sent };
        let request = TimestampedRequest { counter: timestamp.counter, payload: payload.clone() };
        self.outgoing.push_back(request.clone());
        self.enqueue(Record { stamp: timestamp, number: id.number, payload }, out);
        out.multicast(&Message::Requests { first: id.number, requests: vec![request] });
        self.prune();
        id
    }

    /// Handles a peer's message, including rule 2.
    fn on_message(&mut self, from: NodeId, message: Message<Request>, out: &mut Output<'_, Self>) {
        let fifo = self.fifo;
        let peer = self.peers.get_mut(&from).expect("messages come from other nodes");
        match message {
            Message::Requests { first, requests } => {
                let ready = peer.receive(first, requests, fifo);
                if ready.is_empty() {
                    self.acknowledge(from, out);
                } else {
                    for (number, TimestampedRequest { counter, payload }) in ready {
                        let timestamp = LamportTimestamp { counter, node: from };
                        self.enqueue(Record { stamp: timestamp, number, payload }, out);
                    }
                    out.peers().for_each(|to| self.acknowledge(to, out));
                }
            }
            Message::Acknowledge { clock, sent, received } => {
                peer.record_ack(sent, clock, fifo);
                peer.acknowledged = peer.acknowledged.max(Some(received));
                self.prune();
            }
            Message::Ask => self.acknowledge(from, out),
        }
    }

    /// Resends unacknowledged requests, and sends `Ask` to the peers whose acknowledgements are missing.
    fn on_resend_timer(&mut self, out: &mut Output<'_, Self>) {
        self.resend_timer_set = false;
        let last_counter = self.queue.last_key_value().map_or(0, |(timestamp, _)| timestamp.counter);
        for (&to, peer) in &self.peers {
            if let Some(acknowledged) = peer.acknowledged.filter(|&known| known < self.sent) {
                self.resend(to, acknowledged, out);
            }
            if peer.acknowledged.is_none() || peer.watermark() < last_counter {
                out.send(to, Message::Ask);
            }
        }
    }

    /// Finishes a step: delivers requests and updates the resend timer.
    fn end_step(&mut self, out: &mut Output<'_, Self>) {
        self.deliver(out);
        let unacknowledged = self.peers.values().any(|peer| peer.acknowledged != Some(self.sent));
        let waiting = !self.queue.is_empty() || (unacknowledged && self.sent > 0);
        if waiting && !self.resend_timer_set {
            out.set_timer(Timer::Resend, self.resend_interval);
        } else if !waiting && self.resend_timer_set {
            out.cancel_timer(Timer::Resend);
        }
        self.resend_timer_set = waiting;
    }
}

impl Broadcast for Lamport1978 {
    type Payload = Request;
    type Message = Message<Request>;
    type Record = Record<Request>;
    type Timer = Timer;

    fn recover(config: &Config, records: &[Record<Request>], out: &mut Output<'_, Self>) -> Self {
        let nodes = usize::from(out.nodes());
        let majority_only = config.has_bug(InjectedBug::MajorityAcknowledges);
        let mut node = Self {
            me: out.me(),
            resend_interval: config.resend_interval,
            fifo: !config.has_bug(InjectedBug::NoFifo),
            acks_needed: if majority_only { majority(nodes) } else { nodes },
            clock: LamportClock::default(),
            peers: out.peers().map(|peer| (peer, Peer::new())).collect(),
            sent: 0,
            outgoing: VecDeque::new(),
            queue: SortedMap::new(),
            local_queued: 0,
            synced: Position(0),
            recovery_target: None,
            resend_timer_set: false,
        };
        for record in records {
            if let Some(peer) = node.peers.get_mut(&record.origin()) {
                peer.mark_received(record.number, record.stamp.counter);
            } else {
                node.sent = record.number;
                let payload = record.payload.clone();
                node.outgoing.push_back(TimestampedRequest { counter: record.stamp.counter, payload });
            }
            node.insert_request(record.clone(), out.appended(), out);
        }
        node.recovery_target = node.queue.last_key_value().map(|(&timestamp, _)| timestamp);
        if records.is_empty() {
            // An empty journal means that this node has never sent a request.
            node.peers.values_mut().for_each(|peer| peer.acknowledged = Some(0));
        } else {
            out.multicast(&Message::Ask);
        }
        node.end_step(out);
        node
    }

    fn broadcast(&mut self, payload: Request, out: &mut Output<'_, Self>) -> MessageId {
        self.step(out, |node, out| node.send_request(payload, out))
    }

    fn receive(&mut self, from: NodeId, message: Message<Request>, out: &mut Output<'_, Self>) {
        self.step(out, |node, out| node.on_message(from, message, out));
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_, Self>) {
        assert_eq!(timer, Timer::Resend, "this protocol sets only the resend timer");
        self.step(out, Self::on_resend_timer);
    }

    fn on_durable(&mut self, position: Position, out: &mut Output<'_, Self>) {
        self.step(out, |node, _| node.synced = node.synced.max(position));
    }

    fn has_recovered(&self) -> bool {
        self.recovery_target.is_none_or(|last| self.queue.range(..=last).next().is_none())
    }

    fn undelivered(&self) -> usize {
        self.local_queued
    }

    fn view(&self) -> View {
        View { role: "peer", ..View::default() }
    }

    fn state(&self, state: &mut State) {
        state.set(Property::Clock, self.clock.counter());
        state.set("requests queued", self.queue.len());
    }

    fn upholds(&self, message: &Self::Message, _: NodeId) -> Option<bool> {
        // The receiver delivers on the assumption that every later request has a greater timestamp.
        let Message::Acknowledge { clock, sent, .. } = *message else { return None };
        Some(self.clock.counter() >= clock && self.sent >= sent)
    }

    /// Claims that each timestamp identifies one request.
    fn claims(&self, message: &Self::Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        if let Message::Requests { requests, .. } = message {
            for TimestampedRequest { counter, payload } in requests {
                let timestamp = LamportTimestamp { counter: *counter, node: self.me };
                claim(Claim::Names { name: digest(&timestamp), what: digest(payload) });
            }
        }
    }

    fn summary(message: &Self::Message) -> Summary {
        let summary = Summary::from_debug(message);
        match message {
            Message::Requests { requests, .. } => requests.iter().fold(summary, |summary, request| {
                summary.about(request.payload.id).with(Property::Clock, request.counter)
            }),
            Message::Acknowledge { clock, .. } => summary.with(Property::Clock, *clock),
            Message::Ask => summary,
        }
    }
}
