//! Messages leave, and are lost or arrive.

use anachron_node::{Answer, Refusal, Request};
use anachron_trace::{Attention, Endpoint, Happening, Loss, MessageId};
use anachron_vocabulary::{Interactive, NodeId, Operation, VirtualTime};
use std::hash::Hash;

use super::{Simulation, Waiting};
use crate::bandwidth::size;
use crate::network::{Fate, Transit};
use crate::replicas::{Addressed, Input, Payload, Replicas};

impl Simulation<'_> {
    /// A message between nodes arrives, or is lost. `held` if it had arrived already and waited for a paused node.
    pub(super) fn message_arrives(
        &mut self,
        replicas: &mut dyn Replicas,
        (from, to): (NodeId, NodeId),
        fate: Fate,
        held: bool,
        id: MessageId,
        message: Payload,
    ) {
        if !held && self.is_lost(Endpoint::Node(from), Endpoint::Node(to), fate, id) {
            replicas.lose(message, Some(&mut self.hasher));
            return;
        }
        if self.processes[to.index()].paused_by > 0 {
            self.hold(to, Waiting::Message { from, to, fate, held: true, id, message });
            return;
        }
        self.deliver(replicas, (from, to), id, message);
    }

    /// True if nothing stands between a message that arrives now and its receiver, as with most.
    #[inline]
    pub(super) fn takes_at_once(&self, from: NodeId, to: NodeId) -> bool {
        let process = &self.processes[to.index()];
        process.is_up
            && process.paused_by == 0
            && self.network.is_safe(Endpoint::Node(from), Endpoint::Node(to))
    }

    /// A node deals with a message.
    #[inline(always)]
    #[allow(clippy::inline_always)] // nearly every step comes through here
    pub(super) fn deliver(
        &mut self,
        replicas: &mut dyn Replicas,
        (from, to): (NodeId, NodeId),
        id: MessageId,
        message: Payload,
    ) {
        self.identify(1, u64::from(from.0), u64::from(to.0));
        self.statistics.delivered += 1;
        self.observe(|| Happening::Delivered { message: id });
        self.take_step(replicas, to, &Input::Message { from, message });
    }

    /// A client's request arrives, or is lost.
    pub(super) fn request_arrives(
        &mut self,
        replicas: &mut dyn Replicas,
        to: NodeId,
        fate: Fate,
        held: bool,
        id: MessageId,
        request: Box<Request>,
    ) {
        let client = Endpoint::Client(self.client_of(request.id.client));
        if !held && self.is_lost(client, Endpoint::Node(to), fate, id) {
            request.hash(&mut self.hasher);
            return;
        }
        if self.processes[to.index()].paused_by > 0 {
            self.hold(to, Waiting::Request { to, fate, held: true, id, request });
            return;
        }
        self.identify(2, u64::from(request.id.client.0), u64::from(to.0));
        request.hash(&mut self.hasher);
        self.statistics.delivered += 1;
        self.observe(|| Happening::Delivered { message: id });
        self.take_step(replicas, to, &Input::Request(&request));
    }

    /// A node's answer to a client arrives, or is lost.
    pub(super) fn answer_arrives(&mut self, from: NodeId, fate: Fate, id: MessageId, reply: Addressed) {
        let client = self.client_of(reply.0.client);
        if self.is_lost(Endpoint::Node(from), Endpoint::Client(client), fate, id) {
            reply.hash(&mut self.hasher);
            return;
        }
        self.identify(3, u64::from(from.0), u64::from(reply.0.client.0));
        reply.hash(&mut self.hasher);
        self.statistics.delivered += 1;
        self.observe(|| Happening::Delivered { message: id });
        let number = client.index();
        let (to, answer) = reply;
        let next = self.clients[number].answered(self.now, from, to, answer);
        self.client_move(number, next);
    }

    /// Decides, at its arrival, whether a message is lost. A loss is no step, but it is in the fingerprint; the caller
    /// adds what the message said.
    pub(super) fn is_lost(&mut self, from: Endpoint, to: Endpoint, fate: Fate, id: MessageId) -> bool {
        let is_down = matches!(to, Endpoint::Node(node) if !self.processes[node.index()].is_up);
        if !is_down && self.network.is_safe(from, to) {
            return false;
        }
        let (sender, receiver) = (self.network.endpoint(from), self.network.endpoint(to));
        let why = if self.network.is_cut(self.now, sender, receiver) {
            self.statistics.cut += 1;
            Loss::Cut
        } else if self.network.drops(sender, receiver, fate) {
            self.statistics.dropped += 1;
            Loss::Dropped
        } else if is_down {
            self.statistics.receiver_down += 1;
            Loss::ReceiverDown
        } else {
            return false;
        };
        self.hasher.word(self.now.0);
        self.hasher.word(10 << 56 | (why as u64) << 48 | (sender as u64) << 24 | receiver as u64);
        self.observe(|| Happening::Lost { message: id, why });
        true
    }

    /// A message between a client and a node leaves.
    pub(super) fn leave(
        &mut self,
        from: Endpoint,
        to: Endpoint,
        message: &impl Hash,
    ) -> (MessageId, Transit) {
        let (sender, receiver) = (self.network.endpoint(from), self.network.endpoint(to));
        let departure = self.departure(sender, receiver, || size(message));
        let transit = self.network.send(departure, sender, receiver);
        (self.new_message(), transit)
    }

    /// When a message that is sent now is on its way: at once, unless its link is narrow.
    #[inline]
    fn departure(&mut self, sender: usize, receiver: usize, size: impl FnOnce() -> u64) -> VirtualTime {
        if self.lines.is_empty() {
            return self.now;
        }
        self.lines.departure(self.now, (sender, receiver), size())
    }

    #[inline]
    pub(super) fn new_message(&mut self) -> MessageId {
        self.statistics.sent += 1;
        MessageId(self.statistics.sent)
    }

    /// A message from node to node leaves.
    pub(super) fn send(&mut self, replicas: &mut dyn Replicas, from: NodeId, to: NodeId, message: Payload) {
        self.show_claims(replicas, from, to, message);
        self.send_silently(replicas, from, to, message);
    }

    /// A message leaves for every other node.
    pub(crate) fn multicast(&mut self, replicas: &mut dyn Replicas, from: NodeId, message: Payload) {
        let mut peers = (0..self.world.nodes).map(NodeId).filter(|&peer| peer != from).peekable();
        if peers.peek().is_none() {
            replicas.lose(message, None);
        }
        while let Some(peer) = peers.next() {
            let is_last = peers.peek().is_none();
            let message = if is_last { message } else { replicas.copy(message) };
            self.send(replicas, from, peer, message);
        }
    }

    /// A message leaves, and the observer was told already what it claims.
    pub(crate) fn send_silently(
        &mut self,
        replicas: &mut dyn Replicas,
        from: NodeId,
        to: NodeId,
        message: Payload,
    ) {
        assert!(to.0 < self.world.nodes, "{from} sends to {to}, which is not in the cluster");
        let is_special = self.weighs
            || !self.lines.is_empty()
            || self.slow_messages > 0
            || self.attention == Attention::Everything;
        if !is_special && let Some(Transit { arrival, fate }) = self.network.send_quickly(self.now, from, to)
        {
            let id = self.new_message();
            self.queue.push_with(arrival, || Waiting::Message { from, to, fate, held: false, id, message });
        } else {
            self.send_in_full(replicas, from, to, message);
        }
    }

    /// A message leaves that may be weighed, shown, slowed or doubled.
    #[inline(never)]
    fn send_in_full(&mut self, replicas: &mut dyn Replicas, from: NodeId, to: NodeId, message: Payload) {
        if self.weighs {
            self.observer.weigh(self.now, replicas.size(message));
        }
        let departure = self.departure(from.index(), to.index(), || replicas.size(message));
        let departure = if self.slow_messages == 0 {
            departure
        } else {
            departure + self.slowed(from, to, &replicas.summary(message).kind)
        };
        let transit = self.network.send(departure, from.index(), to.index());
        if let Some(Transit { arrival, fate }) = self.network.duplicate.take() {
            let id = self.new_message();
            self.statistics.duplicated += 1;
            self.show_duplicate(replicas, id, from, to, message);
            let message = replicas.copy(message);
            self.queue.push(arrival, Waiting::Message { from, to, fate, held: false, id, message });
        }
        let id = self.new_message();
        self.show_sent(replicas, id, from, to, message);
        let Transit { arrival, fate } = transit;
        self.queue.push_with(arrival, || Waiting::Message { from, to, fate, held: false, id, message });
    }

    pub(crate) fn answer(&mut self, from: NodeId, reply: Box<Addressed>) {
        let (to, answer) = &*reply;
        let client = self.client_of(to.client);
        assert!(client.index() < self.clients.len(), "{from} responds to the unknown client {}", to.client);
        if let Answer::Refused(Refusal::NotLeader { leader: Some(leader) }) = *answer {
            assert!(
                leader.0 < self.world.nodes,
                "{from} redirects a client to {leader}, which is not in the cluster"
            );
        }
        if self.counts_writes && matches!(answer, Answer::Ok(_)) {
            let open = self.clients[client.index()].open_operation();
            let asks = |operation: &Operation| {
                matches!(operation, Operation::Read | Operation::Interactive(Interactive::Snapshot(_)))
            };
            if open.is_some_and(|(_, _, operation)| !asks(operation)) {
                self.acknowledged();
            }
        }
        let (id, transit) = self.leave(Endpoint::Node(from), Endpoint::Client(client), answer);
        self.show_answer(id, from, *to, answer);
        let Transit { arrival, fate } = transit;
        self.queue.push(arrival, Waiting::Answer { from, fate, id, reply });
    }
}
