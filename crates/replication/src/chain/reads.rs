//! Reads at a single member (section 2.3: "the tail replies"), fenced by the epoch.
//!
//! The paper assumes that a removed server has stopped, but it may only be partitioned. Suppose that n3, the
//! tail of n1-n2-n3, can reach only one client. The master reconfigures the chain to n1-n2, and n2 commits a
//! write of 1. Without a fence, the client still reads 0 from n3 (`chain-no-epoch-check`).
//!
//! A member therefore serves a read only after the master confirms that the member's epoch was current *when
//! the confirmation request arrived*. The member's history then contains every update that was committed
//! before the read began, because no configuration up to this one commits an update that one of its members
//! is missing. The tail responds once all the updates that it had at that point are durable, so it returns
//! only committed data.
//!
//! A lease would save the round trip but require bounded clock drift. Leases are not implemented.

use anachron_node::{Answer, Context, Refusal, Request, StepFact};
use anachron_vocabulary::{Key, NodeId};

use super::{Chain, Epoch, InjectedBug, Message, Reads};
use crate::common::{Nonce, waits};

/// The origin of a read.
#[derive(Clone, Debug)]
pub(super) enum ReadRequester {
    /// A client.
    Client(Request),
    /// CRAQ: another member that has sent a version query.
    Member {
        /// The member.
        node: NodeId,
        /// That member's ID for the read.
        ticket: Nonce,
    },
}

/// A read in progress.
#[derive(Clone, Debug)]
pub(super) struct PendingRead {
    /// This node's ID for the read. It is a nonce, so a response to a request from before a restart cannot
    /// match.
    pub(super) ticket: Nonce,
    pub(super) requester: ReadRequester,
    /// Whether the master has confirmed the epoch.
    pub(super) confirmed: bool,
    /// The sequence number of the update that must be committed before the read is served, or `None` until
    /// the tail has responded to a version query.
    pub(super) read_index: Option<u64>,
}

impl Chain {
    /// Handles a client's read.
    pub(super) fn on_client_read(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let tail = self.configuration.tail();
        if !self.configuration.contains(self.me) || !self.is_connected_to(tail, cx) {
            return cx.refuse(request.id, Refusal::NotLeader { leader: Some(tail) });
        }
        if self.config.reads == Reads::Tail && tail != self.me {
            let epoch = self.configuration.epoch;
            cx.reasons(|_| [waits::for_node(request.id, tail, "only the tail serves reads")]);
            return Self::send_when_durable(tail, Message::Read { epoch, request }, cx);
        }
        if !self.is_connected_to(self.master, cx) && !self.has_bug(InjectedBug::NoEpochCheck) {
            return cx.refuse(request.id, Refusal::NoQuorum);
        }
        // A client has at most one pending request.
        let client = request.id.client;
        self.reads
            .retain(|pending| !matches!(&pending.requester, ReadRequester::Client(other) if other.id.client == client));
        self.start_read(ReadRequester::Client(request), cx);
    }

    pub(super) fn on_read(&mut self, (epoch, request): (Epoch, Request), cx: &mut Context<'_, Self>) {
        if self.is_current_epoch(epoch) && self.is_tail() {
            self.on_client_read(request, cx);
        }
    }

    pub(super) fn start_read(&mut self, requester: ReadRequester, cx: &mut Context<'_, Self>) {
        let pending =
            PendingRead { ticket: self.nonces.fresh(), requester, confirmed: false, read_index: None };
        self.enqueue_read(pending, cx);
    }

    /// Queues a read, and sends an epoch confirmation request and a version query if the read needs them. A
    /// node without complete state sends neither.
    fn enqueue_read(&mut self, mut pending: PendingRead, cx: &mut Context<'_, Self>) {
        if self.is_active() {
            let epoch = self.configuration.epoch;
            let ticket = pending.ticket;
            pending.read_index = self.read_index(&pending.requester);
            if pending.read_index.is_none() {
                let key = pending.requester.key().expect("only client reads need a version query");
                let query = Message::VersionQuery { epoch, ticket, key };
                Self::send_when_durable(self.configuration.tail(), query, cx);
            }
            // For a version query, the requesting member confirms the epoch itself.
            pending.confirmed = matches!(pending.requester, ReadRequester::Member { .. })
                || self.has_bug(InjectedBug::NoEpochCheck);
            if !pending.confirmed {
                Self::send_when_durable(self.master, Message::Confirm { epoch, ticket }, cx);
            }
        }
        self.reads.push(pending);
    }

    pub(super) fn on_confirmed(&mut self, (epoch, ticket): (Epoch, Nonce)) {
        if epoch == self.configuration.epoch {
            for pending in self.reads.iter_mut().filter(|pending| pending.ticket == ticket) {
                pending.confirmed = true;
            }
        }
    }

    /// Serves the reads that are ready. Called at the end of every step.
    pub(super) fn serve_ready_reads(&mut self, cx: &mut Context<'_, Self>) {
        if !self.is_active() {
            return;
        }
        let committed = self.history.committed();
        let is_ready = |pending: &PendingRead| {
            pending.confirmed && pending.read_index.is_some_and(|index| index <= committed)
        };
        let (ready, rest): (Vec<_>, Vec<_>) = std::mem::take(&mut self.reads).into_iter().partition(is_ready);
        self.reads = rest;
        for pending in ready {
            match pending.requester {
                ReadRequester::Client(request) => {
                    let response = self.read_local(&request);
                    cx.reply(request.id, response);
                }
                ReadRequester::Member { node, ticket } => {
                    let (epoch, upto) = (self.configuration.epoch, committed);
                    Self::send_when_durable(node, Message::Version { epoch, ticket, upto }, cx);
                }
            }
        }
    }

    /// Says what keeps each client's read from being ready.
    pub(super) fn waits_of_reads(&self) -> impl Iterator<Item = StepFact> {
        self.reads.iter().filter(|_| self.is_active()).filter_map(|pending| {
            let ReadRequester::Client(request) = &pending.requester else { return None };
            let (node, reason) = match (pending.confirmed, pending.read_index) {
                (false, _) => (self.master, "the master must confirm that the chain has not changed"),
                (true, None) => (self.configuration.tail(), "only the tail knows which version is committed"),
                (true, Some(_)) => {
                    (self.configuration.successor(self.me)?, "an earlier update must be acknowledged first")
                }
            };
            Some(waits::for_node(request.id, node, reason))
        })
    }

    fn read_local(&self, request: &Request) -> Answer {
        let Request { key, operation, .. } = request;
        if self.serves_dirty_reads() {
            return self.history.dirty_state().store.observe(*key, operation);
        }
        self.history.clean_state().store.observe(*key, operation)
    }

    /// Restarts the pending client reads and drops the pending version queries, after an epoch change or a
    /// possible message loss.
    pub(super) fn restart_reads(&mut self, cx: &mut Context<'_, Self>) {
        for pending in std::mem::take(&mut self.reads) {
            match pending.requester {
                ReadRequester::Client(request) => self.on_client_read(request, cx),
                // The requesting member will retry.
                ReadRequester::Member { .. } => {}
            }
        }
    }

    /// Rejects the pending client reads and drops the pending version queries. This is safe because reads
    /// have no effect.
    pub(super) fn reject_reads(&mut self, cx: &mut Context<'_, Self>) {
        let tail = self.configuration.tail();
        for pending in std::mem::take(&mut self.reads) {
            if let ReadRequester::Client(request) = pending.requester {
                cx.refuse(request.id, Refusal::NotLeader { leader: Some(tail) });
            }
        }
    }

    pub(super) fn has_reads(&self) -> bool {
        !self.reads.is_empty()
    }
}

impl ReadRequester {
    /// Returns the key of a client's read.
    pub(super) fn key(&self) -> Option<Key> {
        match self {
            Self::Client(request) => Some(request.key),
            Self::Member { .. } => None,
        }
    }
}
