//! Hooks for simulation events.

use std::fmt::Debug;

use anachron_node::{AuditedLog, Call, Claim, LogOutline};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use crate::{Activity, Event, MessageId};

/// Receives the events of a run in order. An observer cannot affect the run.
pub trait Observer {
    /// Returns the trace level. Events above this level are not constructed.
    ///
    /// This is polled periodically. The level may decrease during a run, but must never increase.
    fn attention(&self) -> TraceLevel {
        TraceLevel::Everything
    }

    /// Returns the time at which to start observing. Earlier events are skipped, and the nodes' state at that
    /// time is reported immediately. Called once, at the start of the run.
    fn since(&self) -> VirtualTime {
        VirtualTime::ZERO
    }

    /// Returns whether the observer wants notes, and text labels for messages, timers and records. If not,
    /// the labels are empty. Called once, at the start of the run.
    fn reads(&self) -> bool {
        true
    }

    /// Returns whether the observer wants the start and end of each fault, which are costly to describe.
    fn wants_faults(&self) -> bool {
        true
    }

    /// Handles an event.
    fn observe(&mut self, event: Event);

    /// Handles a [`Claim`]: a commitment that `sender` makes by sending a message. Called at
    /// [`TraceLevel::Invariants`] and above.
    fn hear(&mut self, time: VirtualTime, sender: NodeId, claim: Claim) {
        let _ = (time, sender, claim);
    }

    /// Called each time a client sends a request to a node, including retries. Called at
    /// [`TraceLevel::Invariants`] and above.
    fn ask(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        let _ = (time, operation, node);
    }

    /// Called when an operation is ended by another node than the one that its last request was sent to. That is a late
    /// response to an earlier request, or the response to one that was forwarded. Called at [`TraceLevel::Invariants`] and above.
    fn on_other_responder(&mut self, time: VirtualTime, operation: OperationId, node: NodeId) {
        let _ = (time, operation, node);
    }

    /// Called when a node sets or cancels a timer. `due` is the time at which the timer fires if nothing
    /// intervenes, or `None` if it is cancelled or the node's clock is frozen. Called at [`TraceLevel::Everything`].
    fn on_timer_set(&mut self, time: VirtualTime, node: NodeId, timer: &dyn Debug, due: Option<VirtualTime>) {
        let _ = (time, node, timer, due);
    }

    /// Called when a message reaches a paused or busy node, where it waits to be delivered. Called at
    /// [`TraceLevel::Everything`].
    fn on_message_queued(&mut self, time: VirtualTime, message: MessageId) {
        let _ = (time, message);
    }

    /// Returns whether the observer wants message sizes. Called once, at the start of the run.
    fn weighs(&self) -> bool {
        false
    }

    /// Handles the payload size, in bytes, of a message sent between nodes. Called only if
    /// [`weighs`](Self::weighs) returns `true`.
    fn weigh(&mut self, time: VirtualTime, bytes: u64) {
        let _ = (time, bytes);
    }

    /// Like [`weigh`](Self::weigh), but with the sender and the receiver. The size is computed only on demand.
    fn on_traffic(&mut self, time: VirtualTime, link: (NodeId, NodeId), bytes: &dyn Fn() -> u64) {
        let _ = link;
        self.weigh(time, bytes());
    }

    /// Called when an operation ends, if [`weighs`](Self::weighs) returns `true`.
    fn on_return(&mut self, time: VirtualTime) {
        let _ = time;
    }

    /// Handles a coverage point: a named state that runs should
    /// [sometimes](anachron_node::Context::sometimes) reach. `is_reached` is false if the replica has only
    /// declared the state, or if its condition did not hold.
    fn sometimes(&mut self, state: &'static str, is_reached: bool) {
        let _ = (state, is_reached);
    }

    /// Called for each fault with which an ambush reacts to a cue, as opposed to those that prepare for one.
    fn on_cued_fault(&mut self, begins: VirtualTime) {
        let _ = begins;
    }

    /// Returns whether the observer wants [`on_version_fact`](Self::on_version_fact). Called once, at the start of the run.
    fn wants_version_facts(&self) -> bool {
        false
    }

    /// Handles what a node has done with versions.
    fn on_version_fact(&mut self, time: VirtualTime, node: NodeId, fact: &anachron_node::VersionFact) {
        let _ = (time, node, fact);
    }

    /// Receives the record of which faults and commands have acted. Called once, at the end of the run.
    fn on_activity(&mut self, activity: Activity) {
        let _ = activity;
    }

    /// Returns whether the observer wants [`on_call`](Self::on_call). The answer must not change during a run.
    fn wants_calls(&self) -> bool {
        false
    }

    /// Handles a call that a node has made in the current step. Called at [`TraceLevel::Everything`].
    fn on_call(&mut self, node: NodeId, call: Call) {
        let _ = (node, call);
    }

    /// Follows the report that a node has broken a promise. It made the promise in the step numbered `made`, and has not upheld it
    /// since the step numbered `broken`, which is exact only if the observer [wants calls](Self::wants_calls).
    fn on_broken_promise(&mut self, node: NodeId, made: u64, broken: u64) {
        let _ = (node, made, broken);
    }

    /// Called when the replicas' values are compared, after the faults have healed.
    fn on_convergence_check(&mut self, time: VirtualTime) {
        let _ = time;
    }

    /// Inspects a node's log, if it has one, after a step and just before a crash. Called at
    /// [`TraceLevel::Invariants`] and above. At that lowest level, a step is skipped if the node's status is
    /// unchanged, unless its term is older than the latest leader's.
    fn audit(&mut self, audit: &Audit<'_>) {
        let _ = audit;
    }
}

/// A node's log and clocks after a step.
#[derive(Clone, Copy)]
pub struct Audit<'a> {
    /// The simulation time of the step.
    pub time: VirtualTime,
    /// The node.
    pub node: NodeId,
    /// The node's monotonic clock.
    pub clock: VirtualTime,
    /// The node's wall clock, in nanoseconds.
    pub wall_clock: i64,
    /// The node's term.
    pub term: u64,
    /// Whether everything that the node has written is durable.
    pub is_durable: bool,
    /// A summary of the log.
    pub outline: LogOutline,
    /// The log.
    pub log: &'a dyn AuditedLog,
}

/// The level of detail that an observer receives. Each level includes the ones before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum TraceLevel {
    /// No events.
    Nothing,
    /// The events needed for invariants and metrics: faults, crashes, pauses, roles, terms, committed and
    /// applied entries, and reported violations.
    ///
    /// There are no notes and no events for messages, timers or journal records, but message sizes are
    /// available through [`Observer::weigh`].
    Invariants,
    /// Adds the nodes' structured state.
    State,
    /// Adds the nodes' notes.
    Nodes,
    /// All events, most of which are messages.
    Everything,
}

/// An observer that ignores all events.
#[derive(Clone, Copy, Debug, Default)]
pub struct NoopObserver;

impl Observer for NoopObserver {
    fn attention(&self) -> TraceLevel {
        TraceLevel::Nothing
    }

    fn observe(&mut self, _: Event) {}
}
