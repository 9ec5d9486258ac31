//! Type erasure for replicas. This is the only part of the simulator that is compiled once per strategy.
//!
//! The event loop passes an [`Input`] to a node, and this module applies the resulting effects to the
//! [`Simulation`]. Messages, records and timers have strategy-specific types, so they stay here and the loop
//! refers to them by index.
//!
//! ```text
//! loop:     deliver message 7 from n1 to n2 → replicas: hash it into the fingerprint, call on_message
//! replicas: n2 appended a record            → loop:     trigger any crash that waits for a write
//! replicas: n2 sends message 8 to n1        → loop:     schedule its arrival 3 ms later
//! ```

use std::cell::Cell;
use std::fmt::Debug;
use std::hash::Hash;

use anachron_node::{
    Answer, Applied, AuditedLog, Claim, ClockReads, Context, ContextParts, Disk, DiskError, DiskErrorAction,
    Effect, IgnoredCommand, LogOutline, Position, Quorums, Replica, Request, RequestId, State, Summary, View,
};
use anachron_trace::{FingerprintHasher, TraceLevel};
use anachron_vocabulary::{Key, NodeId, OperatorCommand, Value, VirtualTime};

use crate::bandwidth::message_size;
use crate::durability::{DurabilityCheck, RecordCounts, recoverable_index};
use crate::journal::Records;
use crate::process::Process;
use crate::simulation::Simulation;
use crate::timers::{Slot, Timers};

/// A handle to a message between nodes that is in flight or waiting to be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct MessageHandle(u32);

impl MessageHandle {
    pub(crate) fn index(self) -> usize {
        self.0 as usize
    }
}

/// The input for one step of a node.
#[derive(Clone, Copy)]
pub(crate) enum Input<'a> {
    /// The node boots from the records on its disk.
    Boot {
        /// Whether a partially written record follows the readable ones.
        torn_tail: bool,
    },
    Request(&'a Request),
    Message {
        from: NodeId,
        message: MessageHandle,
    },
    Timer(Slot),
    Synced(Position),
    /// A sync has failed, and the cell receives the replica's reaction. If it continues, the handler's effects
    /// are applied by the next step, which must be an `Inspect` of the same node.
    DiskError(DiskError, &'a Cell<DiskErrorAction>),
    /// The cell receives the reason why the replica ignores the command, if it does.
    Operator(&'a OperatorCommand, &'a Cell<Option<IgnoredCommand>>),
    /// Runs no handler. Used to refresh the node's [`Status`].
    Inspect,
}

/// A node's response, with the ID of the request that it is for.
pub(crate) type Response = (RequestId, Answer);

/// The type-erased replicas of a cluster, which all run the same strategy.
pub(crate) trait Replicas {
    /// Runs one step of `node` and applies its effects. Returns whether the node's [`Status`] changed, which is
    /// always false unless invariants are being traced.
    fn step(&mut self, node: NodeId, input: &Input<'_>, simulation: &mut Simulation<'_>) -> bool;

    /// Returns the node's status after its last traced step, and its log if the strategy exposes one. Returns
    /// `None` if the node is down or none of its steps has been traced since it booted.
    fn status(&self, node: NodeId) -> Option<(&Status, Option<&dyn AuditedLog>)>;

    /// Drops the replica of a crashed node. Returns its records so that the caller can discard the lost ones.
    fn stop(&mut self, node: NodeId) -> &mut dyn Records;

    /// Returns a node's journal records.
    fn records(&mut self, node: NodeId) -> &mut dyn Records;

    /// Gives a node that has not booted the records of [`Replica::journal_with_log`], and returns their number.
    fn store_log(&mut self, node: NodeId, term: u64, entry_terms: &[u64]) -> usize;
    /// Returns a node's replica for inspection, or `None` if the node is down.
    fn get(&self, node: NodeId) -> Option<&dyn InspectReplica>;

    /// Clones a message.
    fn clone_message(&mut self, message: MessageHandle) -> MessageHandle;

    /// Discards an undelivered message. Pass `hasher` to add a message that was lost in transit to the
    /// fingerprint.
    fn discard(&mut self, message: MessageHandle, hasher: Option<&mut FingerprintHasher>);

    /// Returns the size of a message in bytes.
    fn size(&self, message: MessageHandle) -> u64;

    /// Returns a structured summary of a message.
    fn summary(&self, message: MessageHandle) -> Summary;

    /// Returns a message for debug formatting.
    fn message(&self, message: MessageHandle) -> &dyn Debug;

    /// Returns the timer in a slot, for debug formatting.
    fn timer(&self, node: NodeId, timer: Slot) -> &dyn Debug;

    /// Returns the last record in a node's journal.
    fn last_record(&self, node: NodeId) -> &dyn Debug;

    /// Calls `on_claim` for each [`Claim`] that sending `message` implies, for the invariant monitor to check.
    fn claims(&self, from: NodeId, to: NodeId, message: MessageHandle, on_claim: &mut dyn FnMut(Claim));

    /// Calls [`Replica::upholds`], unless the sender is down.
    fn upholds(&self, from: NodeId, to: NodeId, message: MessageHandle) -> Option<bool>;

    /// Calls [`Replica::quorums`], unless the node is down.
    fn quorums(&self, node: NodeId) -> Option<Quorums>;

    /// Returns the names of the leader roles. At most one node may have such a role in a term.
    fn leader_roles(&self) -> &'static [&'static str];

    /// Returns the slot of a node's [`Replica::REELECTION_TIMER`], if the strategy has one.
    fn reelection_timer(&mut self, node: NodeId, timers: &mut Timers) -> Option<Slot>;

    /// Calls [`Replica::workers`].
    fn workers(&self) -> Vec<NodeId>;

    /// Calls [`Replica::on_keep_alive_due`], unless the node is down.
    fn on_keep_alive_due(
        &mut self,
        node: NodeId,
        acquire: RequestId,
        has_arrived: bool,
    ) -> Option<VirtualTime>;
}

/// The read-only methods of [`Replica`], as a dyn-compatible trait.
pub(crate) trait InspectReplica {
    fn view(&self) -> View;
    fn state(&self, state: &mut State);
    fn contents(&self) -> Vec<(Key, Value)>;
    fn is_replica_for(&self, key: Key) -> bool;
    fn has_member(&self, node: NodeId) -> bool;
    fn may_promote(&self, node: NodeId) -> bool;
    fn log_length(&self) -> Option<u64>;
}

impl<R: Replica> InspectReplica for R {
    fn view(&self) -> View {
        Replica::view(self)
    }

    fn state(&self, state: &mut State) {
        Replica::state(self, state);
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Replica::contents(self)
    }

    fn has_member(&self, node: NodeId) -> bool {
        Replica::has_member(self, node)
    }

    fn may_promote(&self, node: NodeId) -> bool {
        Replica::may_promote(self, node)
    }

    fn log_length(&self) -> Option<u64> {
        Replica::log_length(self)
    }

    fn is_replica_for(&self, key: Key) -> bool {
        Replica::keeps(self, key)
    }
}

/// The room that the buffers of a run start with. A sweep has many short runs, in which growing them from nothing is measurable.
const INITIAL_CAPACITY: usize = 64;

/// The replicas of one strategy, with all other state that has strategy-specific types.
pub(crate) struct TypedReplicas<'w, R: Replica> {
    config: &'w R::Config,
    node_count: u16,
    nodes: Vec<Node<R>>,
    /// The messages in flight.
    messages: MessageSlab<R::Message>,
    /// Reusable buffer for the effects of a step.
    effects: Vec<Effect<R>>,
    /// Reusable buffer for the coverage points that a step reports with [`Context::sometimes`].
    coverage: Vec<(&'static str, bool)>,
    /// Absent if the replicas drive processes, which have their own time limits.
    pub(crate) progress: Option<crate::progress::Progress>,
}

struct Node<R: Replica> {
    /// The state machine; `None` while the node is down.
    replica: Option<R>,
    records: Vec<R::Record>,
    /// The replica's timer values, indexed by slot.
    timers: Vec<R::Timer>,
    /// The status after the last traced step.
    status: Option<Status>,
    durability: DurabilityCheck,
}

/// The part of a replica's state that invariants depend on.
#[derive(Clone, Copy)]
pub(crate) struct Status {
    pub(crate) role: &'static str,
    pub(crate) term: u64,
    pub(crate) commit: u64,
    pub(crate) applied: Option<Applied>,
    pub(crate) log: Option<LogOutline>,
    is_durable: bool,
    /// The last log index that is on disk, if `log` or `is_durable` overstates it.
    pub(crate) corrected_durable: Option<u64>,
}

impl Status {
    /// Returns whether two statuses are equal. Roles are compared by address for speed, so equal roles may
    /// occasionally be reported as different.
    #[inline]
    fn same_as(&self, other: &Self) -> bool {
        let Self { role, term, commit, applied, log, is_durable, corrected_durable: _ } = *self;
        std::ptr::eq(role, other.role)
            && term == other.term
            && commit == other.commit
            && is_durable == other.is_durable
            && log == other.log
            && applied == other.applied
    }
}

impl<'w, R: Replica> TypedReplicas<'w, R> {
    pub(crate) fn new(config: &'w R::Config, nodes: u16) -> Self {
        let node = |_| Node {
            replica: None,
            records: Vec::with_capacity(INITIAL_CAPACITY),
            timers: Vec::new(),
            status: None,
            durability: DurabilityCheck::default(),
        };
        Self {
            config,
            node_count: nodes,
            nodes: (0..nodes).map(node).collect(),
            messages: MessageSlab {
                entries: Vec::with_capacity(INITIAL_CAPACITY),
                free: Vec::with_capacity(INITIAL_CAPACITY),
            },
            effects: Vec::with_capacity(INITIAL_CAPACITY),
            coverage: Vec::new(),
            progress: None,
        }
    }
}

/// A slab of messages, indexed by [`MessageHandle`].
struct MessageSlab<M> {
    entries: Vec<Option<M>>,
    /// Handles available for reuse.
    free: Vec<MessageHandle>,
}

impl<M> MessageSlab<M> {
    #[inline]
    fn insert(&mut self, message: M) -> MessageHandle {
        let handle = self.free.pop().unwrap_or_else(|| self.grow());
        // The old entry is always `None`, so skip its drop glue.
        std::mem::forget(self.entries[handle.0 as usize].replace(message));
        handle
    }

    #[cold]
    fn grow(&mut self) -> MessageHandle {
        self.entries.push(None);
        MessageHandle(u32::try_from(self.entries.len() - 1).expect("fewer than 2^32 messages are in flight"))
    }

    #[inline]
    fn take(&mut self, handle: MessageHandle) -> M {
        self.free.push(handle);
        self.entries[handle.0 as usize].take().expect("a message is taken once")
    }

    fn get(&self, handle: MessageHandle) -> &M {
        self.entries[handle.0 as usize].as_ref().expect("the message is in flight")
    }
}

impl<R: Replica> Node<R> {
    /// Returns the slot of a timer, allocating one if necessary.
    #[inline]
    fn find_or_allocate_slot(&mut self, timer: R::Timer, timers: &mut Timers) -> Slot {
        self.find_slot(timer).unwrap_or_else(|| self.allocate_slot(timer, timers))
    }

    #[cold]
    fn allocate_slot(&mut self, timer: R::Timer, timers: &mut Timers) -> Slot {
        let slot = timers.allocate();
        match self.timers.get_mut(slot.index()) {
            Some(entry) => *entry = timer,
            None => self.timers.push(timer),
        }
        slot
    }

    #[inline]
    fn find_slot(&self, timer: R::Timer) -> Option<Slot> {
        self.timers.iter().position(|other| *other == timer).map(Slot::new)
    }

    /// Updates the cached status and returns whether it changed. `is_durable` is true if all of the node's
    /// records are synced.
    #[inline]
    fn refresh_status(&mut self, is_durable: bool) -> bool {
        let Some(replica) = &self.replica else { return false };
        let View { role, term, commit, .. } = replica.view();
        let (applied, log) = (replica.applied(), replica.audited_log().map(AuditedLog::outline));
        let status = Status { role, term, commit, applied, log, is_durable, corrected_durable: None };
        // An overstated durable index is checked after every step, because a sync may have made it true.
        let is_same = |before: &Status| before.same_as(&status) && before.corrected_durable.is_none();
        let changed = !self.status.as_ref().is_some_and(is_same);
        if changed {
            self.status = Some(status);
        }
        changed
    }

    /// Compares the durable index in the cached status with the disk.
    fn check_durability(&mut self, config: &R::Config, cluster: (NodeId, u16), counts: RecordCounts) {
        let (Some(replica), Some(status)) = (&self.replica, &mut self.status) else { return };
        let (Some(log), Some(outline)) = (replica.audited_log(), &status.log) else { return };
        // The monitor assumes that a fully synced journal contains the entire log. That is not checked for a log
        // that claims no durability, because a protocol may keep it in memory by design.
        let claimed = if status.is_durable && outline.durable > 0 { outline.last } else { outline.durable };
        let recover = || recoverable_index::<R>(config, cluster, self.records.get(..counts.synced)?, log);
        status.corrected_durable =
            self.durability.find_overstatement((log, outline), claimed, counts, &recover);
    }
}

impl<R: Replica> TypedReplicas<'_, R> {
    /// Applies a node's effects, stopping early if it crashes. `local` is the node's monotonic time.
    #[inline]
    fn apply_effects(&mut self, node: NodeId, local: VirtualTime, simulation: &mut Simulation<'_>) {
        let index = node.index();
        let mut effects = std::mem::take(&mut self.effects);
        for effect in effects.drain(..) {
            if R::USES_CLIENT_CONTEXTS
                && let Effect::Reply { to, .. } | Effect::ReplyAfterSync { to, .. } = &effect
                && let Some(replica) = &self.nodes[index].replica
                && let Some(context) = replica.context_for_client(*to)
            {
                simulation.contexts_of(to.client).attach(node, *to, context);
            }
            match effect {
                Effect::Send { to, message } => {
                    let message = self.messages.insert(message);
                    if simulation.trace_level >= TraceLevel::Invariants
                        && let Some(replica) = &self.nodes[index].replica
                    {
                        let (observer, now) = (&mut *simulation.observer, simulation.now);
                        let on_claim = &mut |claim| observer.hear(now, node, claim);
                        replica.claims(self.messages.get(message), to, on_claim);
                    }
                    simulation.transmit(self, node, to, message);
                }
                Effect::Multicast { message } => {
                    let message = self.messages.insert(message);
                    simulation.multicast(self, node, message);
                }
                Effect::Reply { to, answer } => {
                    let response = simulation.spare_responses.fill((to, answer));
                    simulation.respond(node, response);
                }
                Effect::SendAfterSync { position, to, message } => {
                    let message = self.messages.insert(message);
                    simulation.send_after_sync(self, (node, to), position, message);
                }
                Effect::ReplyAfterSync { position, to, answer } => {
                    let response = simulation.spare_responses.fill((to, answer));
                    simulation.respond_after_sync(node, position, response);
                }
                Effect::SetTimer { timer, after } => {
                    if simulation.trace_level == TraceLevel::Everything {
                        simulation.trace_timer_set(node, &timer, Some(local + after));
                    }
                    let Process { clock, timers, .. } = &mut simulation.processes[index];
                    let slot = self.nodes[index].find_or_allocate_slot(timer, timers);
                    if let Some(fire_at) = timers.set(slot, local + after, simulation.now, clock) {
                        simulation.schedule_timer(node, slot, fire_at);
                    }
                }
                Effect::CancelTimer { timer } => {
                    if simulation.trace_level == TraceLevel::Everything {
                        simulation.trace_timer_set(node, &timer, None);
                    }
                    if let Some(slot) = self.nodes[index].find_slot(timer) {
                        simulation.processes[index].timers.cancel(slot);
                    }
                }
                Effect::Append(record) => {
                    record.hash(&mut simulation.hasher);
                    self.nodes[index].records.push(record);
                    if !simulation.on_append(self, node) {
                        break;
                    }
                }
                Effect::Sync => simulation.sync(node),
                Effect::Note(text) => simulation.trace_note(node, &text),
                Effect::Broken { invariant, text } => simulation.trace_violation(node, invariant, &text),
            }
        }
        // Dropping the placeholder, which is nearly always empty, would cost a call in every step.
        let placeholder = std::mem::replace(&mut self.effects, effects);
        if placeholder.capacity() == 0 {
            std::mem::forget(placeholder);
        }
    }

    /// Implements [`Replicas::step`], apart from publishing its progress.
    fn take_step(&mut self, node: NodeId, input: &Input<'_>, simulation: &mut Simulation<'_>) -> bool {
        let (index, wants_notes) = (node.index(), simulation.wants_notes());
        let clock_reads = simulation.is_watching_clocks().then(ClockReads::default);
        if R::USES_CLIENT_CONTEXTS
            && let (Input::Request(request), Some(replica)) = (*input, &mut self.nodes[index].replica)
        {
            replica.on_client_context(request, simulation.contexts_of(request.id.client).sent_with(request));
        }
        let Process { clock, random, journal, synced, .. } = &mut simulation.processes[index];
        let (local, mut appended) = (clock.local(simulation.now), journal.appended());
        let parts = ContextParts {
            node,
            nodes: self.node_count,
            now: local,
            wall_clock: clock.wall(local),
            observed: wants_notes,
            appended: &mut appended,
            random,
            effects: &mut self.effects,
        };
        let facts = (simulation.trace_level >= TraceLevel::State).then_some(&mut simulation.step_facts);
        let cx = &mut Context::new(parts)
            .with_coverage(&mut self.coverage)
            .with_facts(facts)
            .with_reasons(simulation.settings.script.is_some())
            .with_version_facts(simulation.version_facts.as_mut())
            .in_step((simulation.step, simulation.calls.as_ref()))
            .with_clock_reads(clock_reads.as_ref());
        let state = &mut self.nodes[index];
        match (*input, &mut state.replica) {
            (Input::Message { from, message }, Some(replica)) => {
                self.messages.get(message).hash(&mut simulation.hasher);
                replica.on_message(from, self.messages.take(message), cx);
            }
            (Input::Request(request), Some(replica)) => {
                if simulation.settings.release_locks {
                    replica.cancel_superseded(request, cx);
                }
                replica.on_client(request.clone(), cx);
            }
            (Input::Timer(slot), Some(replica)) => {
                let timer = state.timers[slot.index()];
                timer.hash(&mut simulation.hasher);
                replica.on_timer(timer, cx);
            }
            (Input::Synced(position), Some(replica)) => replica.on_synced(position, cx),
            (Input::Operator(command, ignored), Some(replica)) => {
                replica.on_operator(command.clone(), cx);
                ignored.set(cx.ignored_command());
            }
            (Input::DiskError(error, action), Some(replica)) => {
                action.set(replica.on_disk_error(error, cx));
                if action.get() == DiskErrorAction::Stop {
                    self.effects.clear();
                    simulation.calls.iter().for_each(|calls| drop(calls.take()));
                } else {
                    (state.status, state.durability) = Default::default();
                }
                return false;
            }
            (Input::Inspect, _) => {}
            (Input::Boot { torn_tail }, replica) => {
                *replica = Some(R::boot(self.config, Disk { records: &state.records, torn_tail }, cx));
            }
            (_, None) => unreachable!("only a node that is up takes steps"),
        }
        let is_durable = journal.durable() == appended;
        let changed = simulation.trace_level >= TraceLevel::Invariants && state.refresh_status(is_durable);
        if changed {
            let [after, synced] = [appended, *synced].map(|position| journal.count_up_to(position));
            let counts = RecordCounts { before: state.records.len(), after, synced };
            state.check_durability(self.config, (node, self.node_count), counts);
        }
        if simulation.version_facts.as_ref().is_some_and(|facts| !facts.is_empty()) {
            simulation.check_versions(node, input, appended);
        }
        if !self.coverage.is_empty() {
            self.coverage
                .drain(..)
                .for_each(|(point, is_reached)| simulation.observer.sometimes(point, is_reached));
        }
        if !self.effects.is_empty() {
            if simulation.calls.is_some() {
                simulation.trace_calls(node);
            }
            self.apply_effects(node, local, simulation);
        }
        if let Some(reads) = &clock_reads {
            simulation.note_clock_reads(node, reads);
        }
        changed
    }
}

impl<R: Replica> Replicas for TypedReplicas<'_, R> {
    fn step(&mut self, node: NodeId, input: &Input<'_>, simulation: &mut Simulation<'_>) -> bool {
        if let Some(progress) = &self.progress {
            progress.enter(simulation.step, node);
        }
        let has_run = self.take_step(node, input, simulation);
        if let Some(progress) = &self.progress {
            progress.leave();
        }
        has_run
    }

    fn status(&self, node: NodeId) -> Option<(&Status, Option<&dyn AuditedLog>)> {
        let Node { replica, status, .. } = &self.nodes[node.index()];
        Some((status.as_ref()?, replica.as_ref()?.audited_log()))
    }

    fn stop(&mut self, node: NodeId) -> &mut dyn Records {
        let node = &mut self.nodes[node.index()];
        (node.replica, node.status, node.durability) = Default::default();
        node.timers.clear();
        &mut node.records
    }

    fn records(&mut self, node: NodeId) -> &mut dyn Records {
        &mut self.nodes[node.index()].records
    }

    fn store_log(&mut self, node: NodeId, term: u64, entry_terms: &[u64]) -> usize {
        let records = &mut self.nodes[node.index()].records;
        *records = R::journal_with_log(term, entry_terms).expect("the strategy can start from given logs");
        records.len()
    }

    fn get(&self, node: NodeId) -> Option<&dyn InspectReplica> {
        self.nodes[node.index()].replica.as_ref().map(|replica| replica as &dyn InspectReplica)
    }

    fn clone_message(&mut self, message: MessageHandle) -> MessageHandle {
        let copy = self.messages.get(message).clone();
        self.messages.insert(copy)
    }

    fn discard(&mut self, message: MessageHandle, hasher: Option<&mut FingerprintHasher>) {
        let message = self.messages.take(message);
        if let Some(hasher) = hasher {
            message.hash(hasher);
        }
    }

    fn size(&self, message: MessageHandle) -> u64 {
        message_size(self.messages.get(message))
    }

    fn summary(&self, message: MessageHandle) -> Summary {
        R::summary(self.messages.get(message))
    }

    fn message(&self, message: MessageHandle) -> &dyn Debug {
        self.messages.get(message)
    }

    fn timer(&self, node: NodeId, timer: Slot) -> &dyn Debug {
        &self.nodes[node.index()].timers[timer.index()]
    }

    fn last_record(&self, node: NodeId) -> &dyn Debug {
        self.nodes[node.index()].records.last().expect("a record was appended")
    }

    fn claims(&self, from: NodeId, to: NodeId, message: MessageHandle, on_claim: &mut dyn FnMut(Claim)) {
        if let Some(replica) = &self.nodes[from.index()].replica {
            replica.claims(self.messages.get(message), to, on_claim);
        }
    }

    fn upholds(&self, from: NodeId, to: NodeId, message: MessageHandle) -> Option<bool> {
        self.nodes[from.index()].replica.as_ref()?.upholds(self.messages.get(message), to)
    }

    fn quorums(&self, node: NodeId) -> Option<Quorums> {
        Some(self.nodes[node.index()].replica.as_ref()?.quorums(self.config, self.nodes.len()))
    }

    fn leader_roles(&self) -> &'static [&'static str] {
        R::LEADING_ROLES
    }

    fn reelection_timer(&mut self, node: NodeId, timers: &mut Timers) -> Option<Slot> {
        Some(self.nodes[node.index()].find_or_allocate_slot(R::REELECTION_TIMER?, timers))
    }

    fn workers(&self) -> Vec<NodeId> {
        R::workers(self.config, self.node_count)
    }

    fn on_keep_alive_due(
        &mut self,
        node: NodeId,
        acquire: RequestId,
        has_arrived: bool,
    ) -> Option<VirtualTime> {
        self.nodes[node.index()].replica.as_mut()?.on_keep_alive_due(acquire, has_arrived)
    }
}
