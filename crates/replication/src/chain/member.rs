//! A chain member. Updates flow towards the tail and acknowledgements towards the head (sections 2.3 and 3).
//!
//! - The head assigns each update a sequence number. Every member syncs the update to disk before forwarding
//!   it.
//! - An update is committed once it is durable at the tail, because every member then has it. The tail
//!   responds to the client and sends an acknowledgement up the chain.
//! - A member keeps unacknowledged updates (the paper's `Sent`). It resends them periodically, and
//!   immediately when it has a new successor.
//! - A member accepts updates and acknowledgements only from its neighbours *in the same epoch*.
//! - A joining member receives the old tail's entire history before it participates. Updates block during the
//!   transfer, whereas the paper lets the old tail keep serving them.

use std::sync::Arc;

use anachron_node::{Answer, Context, Refusal, Request, RequestId, StepFact};
use anachron_vocabulary::NodeId;

use super::{Chain, Configuration, Epoch, InjectedBug, Message, Record, Timer};
use crate::common::{RequestStatus, waits};

/// The maximum number of updates in one message.
const UPDATES_PER_MESSAGE: usize = 64;

impl Chain {
    /// Returns whether this node is a chain member with complete state.
    pub(super) fn is_active(&self) -> bool {
        self.complete && self.configuration.contains(self.me)
    }

    pub(super) fn is_tail(&self) -> bool {
        self.configuration.tail() == self.me
    }

    /// Returns whether `epoch` is this node's current epoch.
    pub(super) fn is_current_epoch(&self, epoch: Epoch) -> bool {
        epoch == self.configuration.epoch
    }

    /// Sends a message once the entire journal is durable.
    pub(super) fn send_when_durable(to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        cx.send_after_sync(cx.appended(), to, message);
    }

    /// Sends updates or an acknowledgement to a neighbour once the journal is durable.
    fn propagate(&self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if self.has_bug(InjectedBug::ForwardBeforeSync) {
            cx.send(to, message);
        } else {
            Self::send_when_durable(to, message, cx);
        }
    }

    /// Returns whether the failure detector considers this node connected to `node`.
    pub(super) fn is_connected_to(&self, node: NodeId, cx: &Context<'_, Self>) -> bool {
        self.detector.are_connected(self.me, node, cx.now())
    }

    // --- configurations ---

    /// Switches to `configuration` if it is newer than the current one.
    pub(super) fn on_configure(&mut self, configuration: Configuration, cx: &mut Context<'_, Self>) {
        if configuration.epoch <= self.configuration.epoch {
            return;
        }
        cx.note(|| format!("receives the configuration {configuration:?}"));
        cx.append(Record::Configured(configuration.clone()));
        self.apply_configuration(configuration);
        if !self.configuration.contains(self.me) {
            self.leave_chain(cx);
        }
        if self.is_active() {
            if !self.has_bug(InjectedBug::SentListNotResent) {
                self.catch_up_successor(cx);
            }
            self.commit_at_tail(cx);
            self.acknowledge(cx);
        }
        self.retry_client_requests(cx);
    }

    /// Updates the local state for a new configuration. Also used when replaying the journal.
    pub(super) fn apply_configuration(&mut self, configuration: Configuration) {
        self.out_of_order.clear();
        self.heard_from = super::HeardFrom::default();
        if configuration.joining == Some(self.me) {
            self.complete = self.has_bug(InjectedBug::JoinWithoutTransfer);
        } else if !configuration.contains(self.me) {
            self.complete = false;
        }
        self.configuration = configuration;
    }

    /// Fails the waiting client requests after removal from the chain. Updates have an unknown outcome, and
    /// reads are rejected.
    fn leave_chain(&mut self, cx: &mut Context<'_, Self>) {
        for request in std::mem::take(&mut self.client_updates).into_values() {
            cx.reply(request.id, Answer::Unknown);
        }
        self.reject_reads(cx);
    }

    // --- updates ---

    /// Handles a client's update.
    pub(super) fn on_client_update(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let head = self.configuration.head();
        let redirect = Refusal::NotLeader { leader: Some(head) };
        if !self.configuration.contains(self.me) {
            return cx.refuse(request.id, redirect);
        }
        if !self.admit_update(request.id, cx) {
            return;
        }
        if !self.is_connected_to(head, cx) {
            return cx.refuse(request.id, redirect);
        }
        let head_successor = self.configuration.successor(self.me).filter(|_| head == self.me);
        if head_successor.is_some_and(|next| !self.is_connected_to(next, cx)) {
            return cx.refuse(request.id, Refusal::NoQuorum);
        }
        self.client_updates.insert(request.id.client, request.clone());
        self.submit(request, cx);
    }

    /// Returns whether an update should be submitted. A retry of a committed update is sent the cached
    /// response instead, and an outdated request is ignored.
    fn admit_update(&self, id: RequestId, cx: &mut Context<'_, Self>) -> bool {
        if self.has_bug(InjectedBug::NoDedup) || !self.is_active() {
            return true;
        }
        match self.history.clean_state().sessions.status(id) {
            RequestStatus::New => true,
            RequestStatus::Before(response) => {
                cx.reply(id, response);
                false
            }
            RequestStatus::Outdated => false,
        }
    }

    /// Forwards an update to the head. If this node is the head, appends the update unless it is already
    /// pending.
    pub(super) fn submit(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let head = self.configuration.head();
        if head != self.me {
            let epoch = self.configuration.epoch;
            return Self::send_when_durable(head, Message::Submit { epoch, request }, cx);
        }
        if !self.is_active() {
            return;
        }
        let is_pending = self.history.pending_ids().any(|id| id == request.id);
        if is_pending && !self.has_bug(InjectedBug::NoDedup) {
            return;
        }
        let id = request.id;
        self.append_updates(vec![request], cx);
        if self.has_bug(InjectedBug::AckAtHead)
            && !self.is_tail()
            && let RequestStatus::Before(response) = self.history.dirty_state().sessions.status(id)
        {
            cx.reply_after_sync(cx.appended(), id, response);
        }
    }

    pub(super) fn on_submit(&mut self, (epoch, request): (Epoch, Request), cx: &mut Context<'_, Self>) {
        if self.is_current_epoch(epoch)
            && self.configuration.head() == self.me
            && self.admit_update(request.id, cx)
        {
            self.submit(request, cx);
        }
    }

    /// Appends updates to the history and forwards them to the successor.
    fn append_updates(&mut self, updates: Vec<Request>, cx: &mut Context<'_, Self>) {
        let first = self.history.last() + 1;
        for request in &updates {
            let position = cx.append(Record::Update(request.clone()));
            self.history.push(request.clone(), position);
        }
        if let Some(successor) = self.configuration.successor(self.me) {
            let epoch = self.configuration.epoch;
            self.propagate(successor, Message::Forward { epoch, first, updates: updates.into() }, cx);
        }
        self.commit_at_tail(cx);
    }

    pub(super) fn on_forward(
        &mut self,
        from: NodeId,
        (epoch, first, updates): (Epoch, u64, &[Request]),
        cx: &mut Context<'_, Self>,
    ) {
        let is_predecessor = self.configuration.predecessor(self.me) == Some(from);
        if !self.is_current_epoch(epoch) || !is_predecessor || !self.is_active() {
            return;
        }
        for (number, request) in (first..).zip(updates) {
            if number > self.history.last() {
                self.out_of_order.insert(number, request.clone());
            }
        }
        let mut next = self.history.last() + 1;
        if self.has_bug(InjectedBug::GapNotNoticed) && !self.heard_from.predecessor {
            next = self.out_of_order.keys().next().copied().unwrap_or(next);
            self.history.skip_to(next - 1);
        }
        self.heard_from.predecessor = true;
        let mut in_order = Vec::new();
        while let Some(request) = self.out_of_order.remove(&next) {
            in_order.push(request);
            next += 1;
        }
        if in_order.is_empty() {
            // The predecessor may be resending because an acknowledgement was lost.
            self.acknowledge(cx);
        } else {
            self.append_updates(in_order, cx);
        }
    }

    /// Sends the successor what it may be missing: the entire state if it is joining, and otherwise the
    /// oldest pending updates, up to `UPDATES_PER_MESSAGE`.
    pub(super) fn catch_up_successor(&mut self, cx: &mut Context<'_, Self>) {
        let Some(successor) = self.configuration.successor(self.me).filter(|_| self.is_active()) else {
            return;
        };
        let epoch = self.configuration.epoch;
        if self.configuration.joining == Some(successor) && !self.heard_from.successor {
            let state = Arc::new(self.history.clean_state().clone());
            let updates = self.history.pending(usize::MAX);
            return Self::send_when_durable(successor, Message::Transfer { epoch, state, updates }, cx);
        }
        let updates = self.history.pending(UPDATES_PER_MESSAGE);
        if !updates.is_empty() {
            let first = self.history.committed() + 1;
            self.propagate(successor, Message::Forward { epoch, first, updates }, cx);
        }
    }

    pub(super) fn on_transfer(
        &mut self,
        from: NodeId,
        message: (Epoch, Arc<super::State>, Arc<[Request]>),
        cx: &mut Context<'_, Self>,
    ) {
        let (epoch, state, updates) = message;
        let is_expected = epoch == self.configuration.epoch
            && self.configuration.joining == Some(self.me)
            && self.configuration.predecessor(self.me) == Some(from);
        if !is_expected {
            return;
        }
        if self.complete {
            return self.acknowledge(cx);
        }
        cx.note(|| format!("installs {state:?} and {} more updates", updates.len()));
        let record = Record::Transferred { state: Arc::clone(&state), updates: Arc::clone(&updates) };
        let position = cx.append(record);
        self.history.replace(&state, &updates, position);
        self.restored_up_to = self.history.last();
        self.complete = true;
        self.send_heartbeats(cx);
        self.acknowledge(cx);
        self.retry_client_requests(cx);
    }

    // --- commit ---

    /// Commits all durable updates if this node is the tail.
    pub(super) fn commit_at_tail(&mut self, cx: &mut Context<'_, Self>) {
        if !self.is_tail() || !self.is_active() {
            return;
        }
        let skip_sync = self.has_bug(InjectedBug::ForwardBeforeSync);
        let upto = if skip_sync { self.history.last() } else { self.history.last_durable(self.synced) };
        if upto > self.history.committed() {
            self.commit(upto, cx);
            self.acknowledge(cx);
        }
    }

    pub(super) fn on_acknowledge(
        &mut self,
        from: NodeId,
        (epoch, upto): (Epoch, u64),
        cx: &mut Context<'_, Self>,
    ) {
        let is_successor = self.configuration.successor(self.me) == Some(from);
        if !self.is_current_epoch(epoch) || !is_successor || !self.is_active() {
            return;
        }
        self.heard_from.successor = true;
        if upto > self.history.committed() {
            self.commit(upto, cx);
            self.acknowledge(cx);
        }
    }

    /// Sends the predecessor the sequence number of the last committed update.
    fn acknowledge(&self, cx: &mut Context<'_, Self>) {
        if let Some(predecessor) = self.configuration.predecessor(self.me) {
            let (epoch, upto) = (self.configuration.epoch, self.history.committed());
            self.propagate(predecessor, Message::Acknowledge { epoch, upto }, cx);
        }
    }

    /// Commits the updates up to `upto` and responds to clients. The tail sends successful responses. A
    /// rejection is sent by the node that the client contacted, because the client expects it from that node.
    pub(super) fn commit(&mut self, upto: u64, cx: &mut Context<'_, Self>) {
        let is_tail = self.is_tail();
        for (number, id, response) in self.history.commit(upto) {
            let is_local = self.client_updates.get(&id.client).is_some_and(|request| request.id == id);
            if is_local {
                self.client_updates.remove(&id.client);
            }
            let Some(response) = response else { continue };
            let should_respond = match response {
                Answer::Ok(_) => is_tail && (is_local || number > self.restored_up_to),
                Answer::Refused(_) | Answer::Unknown => is_local,
            };
            if should_respond {
                cx.reply(id, response);
            }
        }
    }

    /// Says which neighbour each open update waits for.
    pub(super) fn waits_of_updates(&self) -> impl Iterator<Item = StepFact> {
        let head = self.configuration.head();
        let is_on_its_way =
            move |id: &RequestId| head != self.me && self.history.pending_ids().all(|pending| pending != *id);
        let submitted = self.client_updates.values().map(|request| request.id).filter(is_on_its_way);
        let forwarded = self.history.pending_ids().filter_map(|id| {
            Some(waits::for_node(
                id,
                self.configuration.successor(self.me)?,
                "an update must reach the tail first",
            ))
        });
        submitted
            .map(move |id| waits::for_node(id, head, "an update enters the chain at the head"))
            .chain(forwarded)
    }

    // --- retransmission ---

    /// Retries the updates and reads for which this node's clients are waiting.
    pub(super) fn retry_client_requests(&mut self, cx: &mut Context<'_, Self>) {
        for request in self.client_updates.values().cloned().collect::<Vec<_>>() {
            if self.admit_update(request.id, cx) {
                self.submit(request, cx);
            } else {
                self.client_updates.remove(&request.id.client);
            }
        }
        self.restart_reads(cx);
    }

    pub(super) fn resend(&mut self, cx: &mut Context<'_, Self>) {
        if !self.has_bug(InjectedBug::SentListNotResent) {
            self.catch_up_successor(cx);
        }
        self.retry_client_requests(cx);
    }

    /// Returns whether a state transfer, an update or a read is still outstanding at this node.
    pub(super) fn needs_resend(&self) -> bool {
        let successor = self.configuration.successor(self.me).filter(|_| self.is_active());
        let awaits_successor = successor.is_some_and(|successor| {
            let awaits_transfer = self.configuration.joining == Some(successor) && !self.heard_from.successor;
            awaits_transfer || self.history.last() > self.history.committed()
        });
        awaits_successor || !self.client_updates.is_empty() || self.has_reads()
    }

    /// Sends a heartbeat to every peer and schedules the next one.
    pub(super) fn send_heartbeats(&mut self, cx: &mut Context<'_, Self>) {
        let hears = self.detector.live_peers(cx.now());
        for peer in cx.peers() {
            let (epoch, complete) = (self.configuration.epoch, self.is_active());
            Self::send_when_durable(
                peer,
                Message::Heartbeat { epoch, complete, hears: Arc::clone(&hears) },
                cx,
            );
        }
        cx.set_timer(Timer::Heartbeat, self.config.heartbeat_interval);
    }

    /// Handles a heartbeat. If the sender has an old epoch and does not hear from the master, this node
    /// relays the current configuration.
    pub(super) fn on_heartbeat(
        &mut self,
        from: NodeId,
        epoch: Epoch,
        hears: &[NodeId],
        cx: &mut Context<'_, Self>,
    ) {
        if epoch < self.configuration.epoch && !hears.contains(&self.master) {
            Self::send_when_durable(from, Message::Configure(self.configuration.clone()), cx);
        }
    }
}
