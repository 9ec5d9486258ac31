//! A fixed sequencer with failover. This is the *unicast–broadcast* variant of Défago, Schiper and Urbán
//! 2004, as in Amoeba's group communication (Kaashoek and Tanenbaum 1991): the origin sends to the sequencer,
//! and the sequencer sends to all nodes.
//!
//! - A node persists each message that it broadcasts, and resubmits it to the sequencer until it has
//!   delivered it.
//! - The sequencer appends the message to its log, persists it and sends it to all nodes. It appends each
//!   origin's messages in sequence number order, so that it and any later sequencer can detect duplicates by
//!   number.
//! - A node stores the log without gaps, buffering entries that arrive out of order, and acknowledges the
//!   durable prefix.
//! - An entry that is durable on a majority is *stable*. A node delivers entries that are stable and locally
//!   durable.
//! - If the sequencer stops responding, the next epoch's sequencer takes over (see `epoch.rs`).
//!
//! Waiting for a majority makes delivery uniform. Otherwise, a node could deliver a message, and respond to a
//! client, although no other node ever receives that message (`tob-deliver-before-stable`).
//!
//! The safety properties of [`Broadcast`] always hold. Liveness requires a live, connected majority. Without
//! a suspicion timeout there is no failover, so the first sequencer must also be up. An epoch never has two
//! sequencers, because it belongs to a fixed node. A restarted node resumes its epoch, which is safe because
//! it persisted everything that it sent.
//!
//! A broadcast costs `1 + 3 (n - 1)` messages. Its origin delivers it after four message delays, or two if
//! the origin is the sequencer.
//!
//! An idle cluster sends no messages. Only a node that is waiting can suspect the sequencer, so a failure is
//! detected when the sequencer is next needed. With `check_quorum`, one node's suspicion does not depose the
//! sequencer (see `suspicion.rs`), so a fully connected majority makes progress regardless of the other
//! links.
//!
//! Compaction, batching and moving sequencers are not implemented. A new sequencer sends its entire log.

mod epoch;
mod log;
mod messages;
mod suspicion;

use std::collections::VecDeque;

use anachron_node::{Claim, Datum, Position, Request, State, StepFact, Summary, View};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::{Broadcast, Config, InjectedBug, InjectedBugs, MessageId, Output, Timer};
use crate::common::{digest, majority, waits};
use epoch::PromisedLog;
use log::Log;
pub use messages::{Body, Entry, Epoch, Message, Record};
use suspicion::{QuorumCheck, Suspicions};

/// A node's role in its current epoch.
#[derive(Debug)]
enum Role {
    Follower,
    /// The epoch's sequencer, waiting for promises from a majority.
    Candidate {
        promises: SortedMap<NodeId, PromisedLog>,
    },
    /// The epoch's active sequencer.
    Leader {
        /// The length of this epoch's log that each node has persisted, or `None` until it reports that.
        acknowledged: Vec<Option<u64>>,
    },
}

/// One node of the protocol.
#[derive(Debug)]
pub struct Sequencer {
    me: NodeId,
    nodes: u16,
    resend_interval: VirtualDuration,
    suspicion_timeout: Option<VirtualDuration>,
    /// The number of nodes, including this one, that must suspect the sequencer to replace it.
    suspicions_needed: usize,
    bugs: InjectedBugs,
    /// The current epoch. The node rejects all earlier ones.
    epoch: Epoch,
    /// The epoch whose sequencer produced `log`. At most `epoch`.
    log_epoch: Epoch,
    role: Role,
    log: Log<Request>,
    /// Entries of this epoch that arrived out of order, by index.
    out_of_order: SortedMap<u64, Entry<Request>>,
    /// The highest index known to be durable on a majority.
    stable: u64,
    /// The highest index delivered. Unless a bug is injected, it is at most `stable` and locally durable.
    delivered: u64,
    /// The highest index that this node may have delivered before it restarted.
    recovery_target: u64,
    /// The number of messages that this node has broadcast.
    sent: u64,
    /// This node's undelivered messages.
    undelivered: VecDeque<Request>,
    synced: Position,
    resend_timer_set: bool,
    suspect_timer_set: bool,
    /// The nodes that suspect this epoch's sequencer.
    suspicions: Suspicions,
    /// The sequencer's check that it can still reach a majority.
    quorum_check: QuorumCheck,
}

impl Sequencer {
    fn has_bug(&self, bug: InjectedBug) -> bool {
        self.bugs.contains(bug)
    }

    /// Returns whether delivered entries always survive an epoch change. Some injected bugs can lose them.
    fn preserves_delivered(&self) -> bool {
        use InjectedBug::{DeliverBeforeStable, LongestOrder, NoTransfer};
        ![DeliverBeforeStable, LongestOrder, NoTransfer].into_iter().any(|bug| self.has_bug(bug))
    }

    /// Returns the sequencer of the current epoch.
    fn sequencer(&self) -> NodeId {
        let node = self.epoch.0 % u64::from(self.nodes);
        NodeId(u16::try_from(node).expect("a node index fits in u16"))
    }

    fn send(&self, to: NodeId, body: Body<Request>, out: &mut Output<'_, Self>) {
        out.send(to, Message { epoch: self.epoch, body });
    }

    fn multicast(&self, body: Body<Request>, out: &mut Output<'_, Self>) {
        out.multicast(&Message { epoch: self.epoch, body });
    }

    // --- origin ---

    /// Returns this node's messages that are not in its log yet, and the sequence number of the first.
    fn unsequenced_messages(&self) -> (u64, Vec<Request>) {
        let first_undelivered = self.sent + 1 - self.undelivered.len() as u64;
        // Earlier messages have been delivered, so they are in the log unless an injected bug has lost them.
        let first = first_undelivered.max(self.log.next_number(self.me));
        let skip = usize::try_from(first - first_undelivered).expect("a queue offset fits in usize");
        (first, self.undelivered.iter().skip(skip).cloned().collect())
    }

    /// Sends the sequencer this node's messages that have not been ordered yet.
    fn submit(&self, out: &mut Output<'_, Self>) {
        let (first, payloads) = self.unsequenced_messages();
        if !payloads.is_empty() {
            self.send(self.sequencer(), Body::Submit { first, payloads }, out);
        }
    }

    // --- sequencer ---

    /// Appends and replicates an origin's messages, skipping duplicates and any that follow a gap.
    fn order_messages(
        &mut self,
        origin: NodeId,
        first: u64,
        payloads: Vec<Request>,
        out: &mut Output<'_, Self>,
    ) {
        let old_len = self.log.len();
        for (number, payload) in (first..).zip(payloads) {
            if number == self.log.next_number(origin) {
                self.append(Entry { id: MessageId { origin, number }, payload }, out);
            }
        }
        if self.log.len() > old_len {
            self.replicate(old_len, out);
        } else if origin != self.me {
            // Nothing was appended. The origin may be retrying because it missed the stable index.
            self.send(origin, Body::Stable { upto: self.stable }, out);
        }
    }

    /// Sends every peer the entries after index `after`.
    fn replicate(&self, after: u64, out: &mut Output<'_, Self>) {
        out.peers().for_each(|peer| self.replicate_to(peer, after, out));
    }

    fn replicate_to(&self, to: NodeId, after: u64, out: &mut Output<'_, Self>) {
        let entries = self.log.entries_after(after);
        self.send(to, Body::Ordered { first: after + 1, entries, stable: self.stable }, out);
    }

    /// Orders the sequencer's own messages directly.
    fn order_local_messages(&mut self, out: &mut Output<'_, Self>) {
        let (first, payloads) = self.unsequenced_messages();
        if !payloads.is_empty() {
            self.order_messages(self.me, first, payloads, out);
        }
    }

    /// Handles a node's report that it has persisted this epoch's log up to `upto`.
    fn on_acknowledge(&mut self, from: NodeId, upto: u64, out: &mut Output<'_, Self>) {
        let Role::Leader { acknowledged } = &mut self.role else { return };
        let peer_acknowledged = &mut acknowledged[from.index()];
        let previous = *peer_acknowledged;
        *peer_acknowledged = previous.max(Some(upto));
        if previous.is_none() && upto < self.log.len() {
            self.replicate_to(from, upto, out);
        }
        let advanced = self.advance_stable(out);
        if !advanced && previous.is_none_or(|previous| previous >= upto) {
            // The sender's first acknowledgement, or a retry: it may have missed the last `Stable` message.
            self.send(from, Body::Stable { upto: self.stable }, out);
        }
    }

    /// Advances the stable index to the highest one that is durable on a majority, and announces it. Returns
    /// whether it advanced.
    fn advance_stable(&mut self, out: &mut Output<'_, Self>) -> bool {
        let local_durable = self.log.durable_len(self.synced);
        let Role::Leader { acknowledged } = &mut self.role else { return false };
        acknowledged[self.me.index()] = Some(local_durable);
        let mut lengths: Vec<u64> = acknowledged.iter().map(|known| known.unwrap_or(0)).collect();
        anachron_sorted::by(&mut lengths, |a, b| b.cmp(a));
        let stable = lengths[majority(lengths.len()) - 1];
        let advanced = stable > self.stable;
        if advanced {
            self.stable = stable;
            self.multicast(Body::Stable { upto: stable }, out);
        }
        advanced
    }

    // --- all nodes ---

    fn append(&mut self, entry: Entry<Request>, out: &mut Output<'_, Self>) {
        if entry.id.number != self.log.next_number(entry.id.origin) {
            out.report_violation(
                "FIFO Order",
                format!("logs the message {:?} twice or after a gap", entry.id),
            );
        }
        let position = out.append(Record::Ordered(entry.clone()));
        self.log.push(entry, position);
    }

    /// Handles log entries from the sequencer.
    fn on_ordered(&mut self, first: u64, entries: Vec<Entry<Request>>, out: &mut Output<'_, Self>) {
        if first > self.log.len() + 1 {
            out.reasons(|| [StepFact::LogMismatch]);
        }
        for (index, entry) in (first..).zip(entries) {
            if index > self.log.len() {
                self.out_of_order.insert(index, entry);
            }
        }
        while let Some(entry) = self.out_of_order.remove(&(self.log.len() + 1)) {
            self.append(entry, out);
        }
        self.acknowledge(out);
    }

    fn acknowledge(&self, out: &mut Output<'_, Self>) {
        let body = Body::Acknowledge { upto: self.log.len() };
        self.send(self.sequencer(), body, out);
    }

    fn learn_stable(&mut self, upto: u64) {
        self.stable = self.stable.max(upto);
    }

    fn deliver(&mut self, out: &mut Output<'_, Self>) {
        let upto = if self.has_bug(InjectedBug::DeliverBeforeStable) {
            self.log.len()
        } else {
            self.stable.min(self.log.durable_len(self.synced))
        };
        while self.delivered < upto {
            self.delivered += 1;
            let Entry { id, payload } = self.log.get(self.delivered).clone();
            if id.origin == self.me && self.sent - (self.undelivered.len() as u64) < id.number {
                self.undelivered.pop_front();
            }
            out.deliver(id, payload);
        }
    }

    /// Returns whether this node has unfinished work: an epoch change, entries that are not yet acknowledged
    /// or delivered, or an unresolved suspicion of the sequencer.
    fn is_waiting(&self) -> bool {
        let awaits_peer = match &self.role {
            Role::Follower => self.log_epoch < self.epoch,
            Role::Candidate { .. } => true,
            Role::Leader { acknowledged } => {
                acknowledged.iter().any(|&known| known.is_none_or(|upto| upto < self.log.len()))
                    && self.log.len() > 0
            }
        };
        awaits_peer
            || !self.undelivered.is_empty()
            || self.delivered < self.log.len()
            || self.suspicions.any()
    }

    /// Says what each undelivered request waits for.
    #[cold]
    fn waits(&self) -> Vec<StepFact> {
        let nodes = || (0..self.nodes).map(NodeId);
        let quorum = majority(self.nodes.into());
        let own = self.undelivered.iter().map(|request| request.id);
        match &self.role {
            Role::Follower => own
                .map(|request| {
                    waits::for_node(request, self.sequencer(), "the sequencer orders every operation")
                })
                .collect(),
            Role::Candidate { promises } => {
                let has_promised = |node| node == self.me || promises.contains_key(&node);
                let reason = "a new sequencer needs the promises of a majority";
                own.filter_map(|request| waits::for_quorum(request, quorum, nodes(), has_promised, reason))
                    .collect()
            }
            Role::Leader { acknowledged } => {
                let facts = (self.stable + 1..=self.log.len()).filter_map(|index| {
                    let has_logged =
                        |node: NodeId| node == self.me || acknowledged[node.index()] >= Some(index);
                    waits::for_quorum(
                        self.log.get(index).payload.id,
                        quorum,
                        nodes(),
                        has_logged,
                        waits::MAJORITY_LOGS,
                    )
                });
                facts.collect()
            }
        }
    }

    /// Finishes a step: advances the stable index, delivers messages and updates the timers.
    fn end_step(&mut self, out: &mut Output<'_, Self>) {
        self.advance_stable(out);
        self.deliver(out);
        out.reasons(|| self.waits());
        let waiting = self.is_waiting();
        if waiting && !self.resend_timer_set {
            out.set_timer(Timer::Resend, self.resend_interval);
        } else if !waiting && self.resend_timer_set {
            out.cancel_timer(Timer::Resend);
        }
        self.resend_timer_set = waiting;
        let awaits_sequencer = waiting && self.sequencer() != self.me;
        if awaits_sequencer && !self.suspect_timer_set {
            self.reset_suspect_timer(out);
        } else if !awaits_sequencer && self.suspect_timer_set {
            out.cancel_timer(Timer::Suspect);
            self.suspect_timer_set = false;
        }
    }

    fn resend(&mut self, out: &mut Output<'_, Self>) {
        match &self.role {
            Role::Candidate { .. } => self.multicast(Body::NewEpoch, out),
            Role::Follower if self.log_epoch < self.epoch => self.send_promise(out),
            Role::Follower => {
                self.submit(out);
                if self.delivered < self.log.len() {
                    self.acknowledge(out);
                }
                if self.suspicions.any() {
                    self.send(self.sequencer(), Body::Doubt, out);
                }
            }
            Role::Leader { acknowledged } => {
                for peer in out.peers() {
                    match acknowledged[peer.index()] {
                        None => self.send(peer, Body::Probe, out),
                        Some(upto) if upto < self.log.len() => self.replicate_to(peer, upto, out),
                        Some(_) => {}
                    }
                }
            }
        }
    }
}

impl Broadcast for Sequencer {
    type Payload = Request;
    type Message = Message<Request>;
    type Record = Record<Request>;
    type Timer = Timer;

    fn recover(config: &Config, records: &[Record<Request>], out: &mut Output<'_, Self>) -> Self {
        out.fact(|| StepFact::TermName("epoch".to_owned()));
        let mut node = Self {
            me: out.me(),
            nodes: out.nodes(),
            resend_interval: config.resend_interval,
            suspicion_timeout: config.suspicion_timeout,
            suspicions_needed: if config.check_quorum { majority(usize::from(out.nodes())) } else { 1 },
            bugs: config.weakenings,
            epoch: Epoch(0),
            log_epoch: Epoch(0),
            role: Role::Follower,
            log: Log::new(),
            out_of_order: SortedMap::new(),
            stable: 0,
            delivered: 0,
            recovery_target: 0,
            sent: 0,
            undelivered: VecDeque::new(),
            synced: Position(0),
            resend_timer_set: false,
            suspect_timer_set: false,
            suspicions: Suspicions::default(),
            quorum_check: QuorumCheck::new(usize::from(out.nodes())),
        };
        for record in records {
            match record {
                Record::Broadcast(payload) => {
                    node.sent += 1;
                    node.undelivered.push_back(payload.clone());
                }
                Record::Ordered(entry) => node.log.push(entry.clone(), out.appended()),
                Record::Promise(epoch) => node.epoch = *epoch,
                Record::Adopt { epoch, log } => {
                    node.log_epoch = *epoch;
                    node.log.replace(log, out.appended());
                }
            }
        }
        node.recovery_target = node.log.len();
        if node.log_epoch < node.epoch {
            node.start_epoch_change(out);
        } else if node.sequencer() == node.me {
            let initial = if records.is_empty() { Some(0) } else { None };
            node.role = Role::Leader { acknowledged: vec![initial; usize::from(node.nodes)] };
            if !records.is_empty() {
                node.multicast(Body::Probe, out);
                node.order_local_messages(out);
            }
        } else if !records.is_empty() {
            node.submit(out);
            node.acknowledge(out);
        }
        node.end_step(out);
        node
    }

    fn broadcast(&mut self, payload: Request, out: &mut Output<'_, Self>) -> MessageId {
        out.append(Record::Broadcast(payload.clone()));
        self.sent += 1;
        self.undelivered.push_back(payload.clone());
        let id = MessageId { origin: self.me, number: self.sent };
        match self.role {
            Role::Leader { .. } => self.order_local_messages(out),
            Role::Follower if self.log_epoch == self.epoch => {
                let body = Body::Submit { first: id.number, payloads: vec![payload] };
                self.send(self.sequencer(), body, out);
            }
            // This node has not adopted the epoch's log yet. It submits the message once it has.
            Role::Follower | Role::Candidate { .. } => {}
        }
        self.end_step(out);
        id
    }

    fn receive(&mut self, from: NodeId, message: Message<Request>, out: &mut Output<'_, Self>) {
        let Message { epoch, body } = message;
        if epoch < self.epoch {
            out.reasons(|| [StepFact::OutdatedTerm]);
            return self.send(from, Body::NewEpoch, out);
        }
        if epoch > self.epoch {
            self.enter_epoch(epoch, out);
        }
        let has_current_log = self.log_epoch == self.epoch;
        // These messages show that the sequencer can reach a majority, which clears any suspicion of it.
        let proves_quorum = match body {
            Body::Adopt { .. } | Body::Alive => true,
            Body::Stable { upto } | Body::Ordered { stable: upto, .. } => {
                has_current_log && upto > self.stable
            }
            _ => false,
        };
        match body {
            Body::Suspect => self.on_suspect(from, out),
            Body::Doubt => self.check_quorum(from, out),
            Body::Ping { round } => self.send(from, Body::Pong { round }, out),
            Body::Pong { round } => self.on_pong(from, round, out),
            Body::Alive => {}
            Body::Promise { accepted, log } => self.on_promise(from, (accepted, log), out),
            Body::Adopt { log, stable } => self.on_adopt(&log, stable, out),
            Body::Submit { first, payloads } => {
                if matches!(self.role, Role::Leader { .. }) {
                    self.order_messages(from, first, payloads, out);
                }
            }
            Body::Acknowledge { upto } => self.on_acknowledge(from, upto, out),
            // The remaining messages apply only once this node has adopted the sequencer's log. Until then,
            // it responds to those from the sequencer by resending its promise.
            Body::Ordered { first, entries, stable } if has_current_log => {
                self.on_ordered(first, entries, out);
                self.learn_stable(stable);
            }
            Body::Stable { upto } if has_current_log => self.learn_stable(upto),
            Body::Probe if has_current_log => self.acknowledge(out),
            Body::NewEpoch if has_current_log => {}
            Body::Ordered { .. } | Body::Stable { .. } | Body::Probe | Body::NewEpoch => {
                if from == self.sequencer() {
                    self.send_promise(out);
                }
            }
        }
        if from == self.sequencer() && proves_quorum {
            self.suspicions = Suspicions::default();
            self.reset_suspect_timer(out);
        }
        self.end_step(out);
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_, Self>) {
        match timer {
            Timer::Resend => {
                self.resend_timer_set = false;
                self.resend(out);
            }
            Timer::Suspect => {
                self.suspect_timer_set = false;
                if let Some(timeout) = self.suspicion_timeout {
                    self.suspect(timeout, out);
                }
            }
        }
        self.end_step(out);
    }

    fn on_durable(&mut self, position: Position, out: &mut Output<'_, Self>) {
        self.synced = self.synced.max(position);
        self.end_step(out);
    }

    fn has_recovered(&self) -> bool {
        self.delivered >= self.recovery_target
    }

    fn undelivered(&self) -> usize {
        self.undelivered.len()
    }

    fn view(&self) -> View {
        let role = match self.role {
            Role::Follower => "follower",
            Role::Candidate { .. } => "candidate",
            Role::Leader { .. } => "sequencer",
        };
        View { role, term: self.epoch.0, commit: 0, facts: Vec::new() }
    }

    fn state(&self, state: &mut State) {
        state.set("ordered", self.log.len());
        state.set("stable", self.stable);
    }

    fn upholds(&self, message: &Self::Message, _: NodeId) -> Option<bool> {
        let epoch = message.epoch;
        // A later epoch may replace only the entries that were not stable.
        let holds = |first: u64, entries: &[Entry<Request>], stable: u64| {
            let mut binding =
                (first..).zip(entries).filter(|&(index, _)| self.log_epoch == epoch || index <= stable);
            self.log_epoch >= epoch
                && binding.all(|(index, entry)| index <= self.log.len() && self.log.get(index) == entry)
        };
        match &message.body {
            Body::Submit { first, payloads } => Some(self.sent + 1 >= first + payloads.len() as u64),
            Body::Ordered { first, entries, stable } => Some(holds(*first, entries, *stable)),
            Body::Adopt { log, stable } => Some(holds(1, log, *stable)),
            Body::Acknowledge { upto } => Some((self.log_epoch, self.log.len()) >= (epoch, *upto)),
            Body::Stable { upto } => Some(self.log.len() >= *upto),
            // The new sequencer chooses among these logs, so the sender may accept nothing more from an earlier epoch.
            Body::Promise { accepted, log } => {
                let is_unchanged = || {
                    (self.log_epoch, self.log.len()) == (*accepted, log.len() as u64)
                        && (1..).zip(log.iter()).all(|(index, entry)| self.log.get(index) == entry)
                };
                Some(self.epoch >= epoch && (self.log_epoch >= epoch || is_unchanged()))
            }
            _ => None,
        }
    }

    /// Claims that each message ID identifies one payload, and that each log index identifies one message
    /// within an epoch.
    fn claims(&self, message: &Self::Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        let term = message.epoch.0;
        match &message.body {
            Body::Submit { first, payloads } => {
                for (number, payload) in (*first..).zip(payloads) {
                    let id = MessageId { origin: self.me, number };
                    claim(Claim::Names { name: digest(&("message", id)), what: digest(payload) });
                }
            }
            Body::Ordered { first, entries, .. } => {
                for (index, entry) in (*first..).zip(entries) {
                    let name = digest(&("place", message.epoch, index));
                    claim(Claim::Names { name, what: digest(&entry.id) });
                }
            }
            Body::Promise { .. } => claim(Claim::Holds { term, up_to: 0 }),
            Body::Acknowledge { upto } => claim(Claim::Holds { term, up_to: *upto }),
            Body::Adopt { log, .. } => claim(Claim::Holds { term, up_to: log.len() as u64 }),
            Body::Stable { upto } => claim(Claim::Commits { term, up_to: *upto, holders: self.nodes.into() }),
            _ => {}
        }
    }

    fn summary(message: &Self::Message) -> Summary {
        let summary = Summary::from_debug(&message.body).term(message.epoch.0);
        let entries = |first: u64, entries: &[Entry<Request>]| {
            let entries: Vec<_> = entries.iter().map(|entry| Datum::request(0, &entry.payload)).collect();
            (first..).zip(entries)
        };
        match &message.body {
            Body::Submit { payloads, .. } => {
                payloads.iter().fold(summary, |summary, request| summary.about(request.id))
            }
            Body::Ordered { first, entries: batch, .. } => summary.entries(entries(*first, batch)),
            Body::Promise { log, .. } | Body::Adopt { log, .. } => summary.entries(entries(1, log)),
            Body::Acknowledge { upto } | Body::Stable { upto } => summary.with("up to", *upto),
            Body::Ping { round } | Body::Pong { round } => summary.with("round", *round),
            Body::Probe | Body::Suspect | Body::Doubt | Body::Alive | Body::NewEpoch => summary,
        }
    }
}
