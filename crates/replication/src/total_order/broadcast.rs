//! The total order broadcast abstraction, as a state machine that takes `broadcast(payload)` and emits
//! `deliver(payload)`.
//!
//! A service needs only four properties from the protocol (Défago, Schiper and Urbán, *Total Order Broadcast
//! and Multicast Algorithms: Taxonomy and Survey*, ACM Computing Surveys 2004; Hadzilacos and Toueg, *A
//! Modular Approach to Fault-Tolerant Broadcasts and Related Problems*, TR 94-1425, 1994). The protocols are
//! therefore independent of reads, writes and sessions, and the service is independent of sequencers and
//! timestamps.
//!
//! The properties are uniform, and a node that restarts with its disk intact counts as merely slow:
//! - *Validity*: a node eventually delivers every message that it broadcasts.
//! - *Uniform agreement*: if any node delivers a message, all nodes eventually deliver it.
//! - *Uniform integrity*: a node delivers a message at most once, and only if it was broadcast.
//! - *Uniform total order*: if two nodes deliver two messages, they do so in the same order. The guarantee
//!   here is stronger: of any two nodes' delivery sequences, one is a prefix of the other.
//!
//! The first two are liveness properties, and each protocol documents their preconditions. The last two
//! always hold.
//!
//! **Durability.** A message is sent only after all earlier journal records are durable. [`Effect::Send`]
//! enforces this for every protocol. A restarted node redelivers all messages from the start to a fresh
//! service. [`Broadcast::has_recovered`] reports when it has redelivered everything that it may have
//! delivered before the crash.

use std::fmt;
use std::hash::Hash;

use anachron_node::{
    AuditedLog, Claim, Context, ContextParts, Position, Random, Replica, State, StepClocks, StepFact,
    Summary, View,
};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::Config;
use crate::common::MessageId;

/// One node's instance of a total order broadcast protocol.
pub trait Broadcast: Sized {
    /// The payload of a broadcast.
    type Payload: Clone + Eq + Hash + fmt::Debug;
    /// A message between nodes.
    type Message: Clone + Hash + fmt::Debug;
    /// A journal record.
    type Record: Clone + Hash + fmt::Debug;
    /// The protocol's timers.
    type Timer: Copy + Eq + Hash + fmt::Debug;

    /// Whether all nodes deliver the messages in one order. Only the protocols that show why this matters do not.
    const IS_TOTAL: bool = true;

    /// Boots from the journal, which is empty on the first boot. The records count as durable only once
    /// [`Self::on_durable`] reports them.
    fn recover(config: &Config, records: &[Self::Record], out: &mut Output<'_, Self>) -> Self;

    /// Broadcasts a payload to all nodes, including this one, and returns its message ID.
    fn broadcast(&mut self, payload: Self::Payload, out: &mut Output<'_, Self>) -> MessageId;

    /// Handles a message, which may be delayed, duplicated or reordered.
    fn receive(&mut self, from: NodeId, message: Self::Message, out: &mut Output<'_, Self>);

    /// Handles a timer that has fired. It does not fire again unless it is set again.
    fn on_timer(&mut self, timer: Self::Timer, out: &mut Output<'_, Self>);

    /// Handles a completed sync: the journal is durable up to `position`.
    fn on_durable(&mut self, position: Position, out: &mut Output<'_, Self>);

    /// Returns whether the node has redelivered everything that it may have delivered before its last
    /// restart.
    fn has_recovered(&self) -> bool;

    /// Returns the number of messages that this node has broadcast but not yet delivered.
    fn undelivered(&self) -> usize;

    /// Returns the node's status for observers. The service fills in [`View::commit`] with the number of
    /// deliveries.
    fn view(&self) -> View;

    /// Reports additional state for traces.
    fn state(&self, state: &mut State) {
        let _ = state;
    }

    /// Returns a structured summary of a message, for traces.
    fn summary(message: &Self::Message) -> Summary {
        Summary::from_debug(message)
    }

    /// Reports what an outgoing message asserts (see [`Claim`]) to the invariant monitor.
    fn claims(&self, message: &Self::Message, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        let _ = (message, to, claim);
    }

    /// Returns whether the state still supports a message, like [`Replica::upholds`].
    fn upholds(&self, message: &Self::Message, to: NodeId) -> Option<bool> {
        let _ = (message, to);
        None
    }

    /// Returns the underlying log, if any, for the invariant monitor.
    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        None
    }
}

/// The timers of the protocols that do not run on a consensus log.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when unanswered messages should be resent.
    Resend,
    /// Fires when the sequencer has not been heard from within the suspicion timeout.
    Suspect,
}

/// An action that a protocol requests. Effects are applied in order.
pub enum Effect<B: Broadcast> {
    /// Sends a message once all records appended so far are durable. It is dropped if the node crashes first.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: B::Message,
    },
    /// Appends a record to the journal.
    Append(B::Record),
    /// Delivers the next message in the total order.
    Deliver {
        /// The message ID.
        id: MessageId,
        /// The payload.
        payload: B::Payload,
    },
    /// Sets a timer, replacing any earlier deadline.
    SetTimer {
        /// The timer.
        timer: B::Timer,
        /// The delay, by the local clock.
        after: VirtualDuration,
    },
    /// Cancels a timer.
    CancelTimer(B::Timer),
    /// Adds a note to the trace.
    Note(String),
    /// Reports an invariant violation.
    Broken {
        /// The name of the invariant.
        invariant: &'static str,
        /// A description of the violation.
        text: String,
    },
}

/// The context of one protocol step, which collects its effects in order.
pub struct Output<'a, B: Broadcast> {
    me: NodeId,
    nodes: u16,
    clocks: StepClocks<'a>,
    observed: bool,
    appended: Position,
    random: &'a mut Random,
    facts: Option<&'a mut Vec<StepFact>>,
    wants_reasons: bool,
    effects: Vec<Effect<B>>,
}

impl<'a, B: Broadcast> Output<'a, B> {
    /// Creates an output with no effects, for one step of one node.
    pub fn new<R: Replica>(cx: &'a mut Context<'_, R>) -> Self {
        let nodes = u16::try_from(cx.nodes()).expect("nodes are numbered with 16 bits");
        let (me, observed, appended) = (cx.me(), cx.observed(), cx.appended());
        let wants_reasons = cx.wants_reasons();
        let clocks = cx.step_clocks();
        let (random, facts, _) = cx.shared_parts();
        Self { me, nodes, clocks, observed, appended, random, facts, wants_reasons, effects: Vec::new() }
    }

    /// Runs a step of an inner replica that shares this node's clocks, random stream and journal. Returns the
    /// step's result and its effects, in order, which the protocol must apply.
    pub fn nested<I: Replica, T>(
        &mut self,
        step: impl FnOnce(&mut Context<'_, I>) -> T,
    ) -> (T, Vec<anachron_node::Effect<I>>) {
        let mut effects = Vec::new();
        // Advance a copy of the position, because the records are appended only when the effects are applied.
        let mut appended = self.appended;
        let result = step(
            &mut Context::new(ContextParts {
                node: self.me,
                nodes: self.nodes,
                now: self.clocks.monotonic,
                wall_clock: self.clocks.wall,
                observed: self.observed,
                appended: &mut appended,
                random: self.random,
                effects: &mut effects,
            })
            .with_facts(self.facts.as_deref_mut())
            .with_reasons(self.wants_reasons)
            .with_clock_reads(self.clocks.reads),
        );
        (result, effects)
    }

    /// Like [`Context::fact`].
    pub(super) fn fact(&mut self, fact: impl FnOnce() -> StepFact) {
        if let Some(facts) = &mut self.facts {
            facts.push(fact());
        }
    }

    /// Like [`Context::reasons`].
    pub(super) fn reasons<I: IntoIterator<Item = StepFact>>(&mut self, reasons: impl FnOnce() -> I) {
        if self.wants_reasons
            && let Some(facts) = &mut self.facts
        {
            facts.extend(reasons());
        }
    }

    /// Returns the collected effects.
    pub(crate) fn into_effects(self) -> Vec<Effect<B>> {
        self.effects
    }

    /// Returns this node's ID.
    pub fn me(&self) -> NodeId {
        self.me
    }

    /// Returns the size of the cluster.
    pub fn nodes(&self) -> u16 {
        self.nodes
    }

    /// Iterates over the other nodes.
    pub fn peers(&self) -> impl Iterator<Item = NodeId> + use<'a, B> {
        let me = self.me;
        (0..self.nodes).map(NodeId).filter(move |&node| node != me)
    }

    /// Returns the time on the node's monotonic clock.
    pub fn now(&self) -> VirtualTime {
        self.clocks.read_monotonic()
    }

    /// Returns the journal position after the last appended record.
    pub fn appended(&self) -> Position {
        self.appended
    }

    /// Sends a message once all records appended so far are durable.
    pub fn send(&mut self, to: NodeId, message: B::Message) {
        self.effects.push(Effect::Send { to, message });
    }

    /// Sends a message to every peer, like [`Self::send`].
    pub fn multicast(&mut self, message: &B::Message) {
        for to in self.peers() {
            self.send(to, message.clone());
        }
    }

    /// Appends a record and returns the journal position after it.
    pub fn append(&mut self, record: B::Record) -> Position {
        self.appended.0 += 1;
        self.effects.push(Effect::Append(record));
        self.appended
    }

    /// Delivers the next message of the total order.
    pub fn deliver(&mut self, id: MessageId, payload: B::Payload) {
        self.effects.push(Effect::Deliver { id, payload });
    }

    /// Sets a timer.
    pub fn set_timer(&mut self, timer: B::Timer, after: VirtualDuration) {
        self.effects.push(Effect::SetTimer { timer, after });
    }

    /// Cancels a timer.
    pub fn cancel_timer(&mut self, timer: B::Timer) {
        self.effects.push(Effect::CancelTimer(timer));
    }

    /// Returns whether notes are being recorded.
    pub fn observed(&self) -> bool {
        self.observed
    }

    /// Adds a note to the trace. `text` is called only if notes are being recorded.
    pub fn note(&mut self, text: impl FnOnce() -> String) {
        if self.observed {
            self.effects.push(Effect::Note(text()));
        }
    }

    /// Reports an invariant violation.
    pub fn report_violation(&mut self, invariant: &'static str, text: impl Into<String>) {
        self.effects.push(Effect::Broken { invariant, text: text.into() });
    }
}
