//! Total order broadcast, and a replicated state machine built on it.
//!
//! The [`Broadcast`] trait defines the abstraction, several protocols implement it, and a service applies the
//! delivered requests to objects. A total order alone does not make the objects linearizable: reads must be
//! ordered too.
//!
//! - `broadcast`: the abstraction and its four properties (Défago, Schiper and Urbán 2004; Hadzilacos and
//!   Toueg 1994).
//! - [`Sequencer`]: one node assigns sequence numbers. If it fails, the next epoch's sequencer recovers the
//!   log from a majority.
//! - [`Lamport1978`]: requests are ordered by Lamport timestamp, and every node must acknowledge them.
//! - [`Consensus`]: the order is the log of a consensus protocol, either Raft or Multi-Paxos.
//! - `reliable`: FIFO and causal broadcast, for comparison. Their replicas may diverge.
//! - `service`: the objects, client sessions and responses.
//!
//! *Writes* are broadcast, so every node applies them in the same order. *Broadcast reads* are linearizable,
//! because a read is ordered after every operation that completed before it began. *Local reads* are not,
//! because a node cannot know how far it lags. They are sequentially consistent for clients that stay with
//! one node, even across crashes: a restarted node serves none until it has caught up with its previous
//! state.
//!
//! All protocols tolerate dropped, delayed, duplicated or reordered messages, and crashes and restarts,
//! provided that disks do not lose synced data. [`Sequencer`] and [`Consensus`] make progress while a
//! majority is up and connected. [`Lamport1978`] blocks while any node is unreachable.
//!
//! Log compaction, membership changes, and privilege-based and moving-sequencer protocols are not
//! implemented.

mod broadcast;
mod config;
pub mod consensus;
mod injected_bugs;
pub mod lamport;
pub mod reliable;
pub mod sequencer;
mod service;

use anachron_node::{
    Applied, AuditedLog, Claim, Context, Disk, Position, Replica, Request, State, Summary, View,
};
use anachron_vocabulary::{Key, NodeId, Value};

pub use broadcast::{Broadcast, Effect, Output, Timer};
pub use config::{Config, Reads};
pub use consensus::Consensus;
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use lamport::Lamport1978;
pub use sequencer::Sequencer;
pub use service::Delivery;

pub use crate::common::MessageId;

use service::{Action, Service};

/// One node: a total order broadcast protocol and the service that consumes its deliveries.
#[derive(Debug)]
pub struct TotalOrder<B: Broadcast<Payload = Request>> {
    reads: Reads,
    broadcast: B,
    service: Service,
    /// The position up to which a sync has been requested.
    sync_requested: Position,
}

impl<B: Broadcast<Payload = Request>> TotalOrder<B> {
    /// Returns the messages delivered since boot, in order.
    pub fn delivered(&self) -> &[Delivery] {
        self.service.delivered()
    }

    /// Returns the underlying broadcast protocol.
    pub fn broadcast(&self) -> &B {
        &self.broadcast
    }

    /// Runs one step of the protocol and applies its effects.
    fn step(&mut self, cx: &mut Context<'_, Self>, step: impl FnOnce(&mut B, &mut Output<'_, B>)) {
        let mut out = Output::new(cx);
        step(&mut self.broadcast, &mut out);
        let effects = out.into_effects();
        self.apply_effects(effects, cx);
    }

    /// Applies the protocol's effects, serves pending local reads and syncs the journal.
    fn apply_effects(&mut self, effects: Vec<Effect<B>>, cx: &mut Context<'_, Self>) {
        for effect in effects {
            match effect {
                Effect::Send { to, message } => cx.send_after_sync(cx.appended(), to, message),
                Effect::Append(record) => {
                    cx.append(record);
                }
                Effect::Deliver { id, payload } => {
                    let index = self.service.delivered().len() + 1;
                    cx.note(|| format!("delivers {index}: {id:?}, {:?}", payload.id));
                    if !B::IS_TOTAL {
                        self.service.apply_if_overtaken(&payload);
                    }
                    if let Some(response) = self.service.deliver(id, &payload) {
                        cx.reply(payload.id, response);
                    }
                }
                Effect::SetTimer { timer, after } => cx.set_timer(timer, after),
                Effect::CancelTimer(timer) => cx.cancel_timer(timer),
                Effect::Note(text) => cx.note(|| text),
                Effect::Broken { invariant, text } => cx.report_violation(invariant, text),
            }
        }
        if self.broadcast.has_recovered() {
            for (id, response) in self.service.serve_reads() {
                cx.reply(id, response);
            }
        }
        if cx.appended() > self.sync_requested {
            self.sync_requested = cx.appended();
            cx.sync();
        }
    }
}

impl<B: Broadcast<Payload = Request>> Replica for TotalOrder<B> {
    type Config = Config;
    type Message = B::Message;
    type Timer = B::Timer;
    type Record = B::Record;

    fn boot(config: &Config, disk: Disk<'_, B::Record>, cx: &mut Context<'_, Self>) -> Self {
        if let Err(error) = config.check() {
            panic!("invalid total order broadcast configuration: {error}");
        }
        let mut out = Output::new(cx);
        let broadcast = B::recover(config, disk.records, &mut out);
        let effects = out.into_effects();
        // The recovered records may have come from the page cache. Like new records, they are synced before
        // any message is sent.
        let sync_requested = Position(0);
        let mut node = Self { reads: config.reads, broadcast, service: Service::new(config), sync_requested };
        node.apply_effects(effects, cx);
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if request.operation.is_read() && self.reads == Reads::Local {
            self.service.enqueue_read(request);
            return self.apply_effects(Vec::new(), cx);
        }
        match self.service.admit(request.id) {
            Action::Respond(response) => cx.reply(request.id, response),
            Action::Ignore => {}
            Action::Broadcast => self.step(cx, |broadcast, out| {
                broadcast.broadcast(request, out);
            }),
        }
    }

    fn on_message(&mut self, from: NodeId, message: B::Message, cx: &mut Context<'_, Self>) {
        self.step(cx, |broadcast, out| broadcast.receive(from, message, out));
    }

    fn on_timer(&mut self, timer: B::Timer, cx: &mut Context<'_, Self>) {
        self.step(cx, |broadcast, out| broadcast.on_timer(timer, out));
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.step(cx, |broadcast, out| broadcast.on_durable(synced, out));
    }

    fn view(&self) -> View {
        View { commit: self.delivered().len() as u64, ..self.broadcast.view() }
    }

    /// The displayed log is the sequence of delivered messages.
    fn state(&self, state: &mut State) {
        self.broadcast.state(state);
        self.service.show(state);
    }

    fn summary(message: &B::Message) -> Summary {
        B::summary(message)
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.service.contents()
    }

    fn applied(&self) -> Option<Applied> {
        B::IS_TOTAL.then(|| self.service.applied())
    }

    fn upholds(&self, message: &B::Message, to: NodeId) -> Option<bool> {
        self.broadcast.upholds(message, to)
    }

    fn claims(&self, message: &B::Message, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        self.broadcast.claims(message, to, claim);
    }

    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        self.broadcast.audited_log()
    }
}
