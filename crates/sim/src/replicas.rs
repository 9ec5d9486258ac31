//! The replicas of a run, whatever their strategy: the only part of the simulator that is compiled for each of them.
//!
//! The loop gives a node an [`Input`]; what the replica then wants, the replicas ask of the [`Simulation`]. It sees no type of the
//! strategy: messages, records and timers stay here, and the loop knows them by number.
//!
//! ```text
//! loop: n2, here is message 7 from n1     → replicas: on_message, hashed into the fingerprint
//! replicas: n2 has written a record       → loop: a fault may have waited for that
//! replicas: n2 sends message 8 to n1      → loop: it arrives 3 ms later
//! ```

use std::fmt::Debug;
use std::hash::Hash;

use anachron_node::{
    Answer, Applied, AuditedLog, Claim, Context, Disk, Effect, LogOutline, Position, Replica, Request,
    RequestId, State, Summary, Surroundings, View,
};
use anachron_trace::{Attention, FingerprintHasher};
use anachron_vocabulary::{Key, NodeId, OperatorCommand, Value, VirtualTime};

use crate::bandwidth::size;
use crate::journal::Records;
use crate::process::Process;
use crate::simulation::Simulation;
use crate::timers::{Slot, Timers};

/// A message between nodes that is on its way, or waits to leave, by its number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Payload(u32);

/// Why a node takes a step.
#[derive(Clone, Copy)]
pub(crate) enum Input<'a> {
    /// It starts, with what its disk has kept.
    Boot {
        /// Whether a half-written record lies behind those that can be read.
        torn_tail: bool,
    },
    Request(&'a Request),
    Message {
        from: NodeId,
        message: Payload,
    },
    Timer(Slot),
    Synced(Position),
    Operator(&'a OperatorCommand),
    /// Nothing: the node is only looked at.
    Look,
}

/// A node's answer, with the request that it is for.
pub(crate) type Addressed = (RequestId, Answer);

/// The replicas of a cluster, all of one strategy.
pub(crate) trait Replicas {
    /// Lets a node take a step, and has carried out what it wants. True if that step is watched and anything has changed that
    /// invariants are about.
    fn step(&mut self, node: NodeId, input: &Input<'_>, simulation: &mut Simulation<'_>) -> bool;

    /// What invariants are about, as it was after the node's last step that was watched, and the node's log.
    fn outline(&self, node: NodeId) -> Option<(&Outline, Option<&dyn AuditedLog>)>;

    /// A node goes down. Returns its journal, to lose what the crash takes.
    fn stop(&mut self, node: NodeId) -> &mut dyn Records;

    /// A node's journal.
    fn records(&mut self, node: NodeId) -> &mut dyn Records;

    /// A node that is up, for those who look at it.
    fn get(&self, node: NodeId) -> Option<&dyn Visible>;

    /// Makes a second message that says the same.
    fn copy(&mut self, message: Payload) -> Payload;

    /// A message arrives nowhere. What it said goes into the fingerprint if it was lost on its way.
    fn lose(&mut self, message: Payload, hasher: Option<&mut FingerprintHasher>);

    /// How many bytes a message has.
    fn size(&self, message: Payload) -> u64;

    /// What a message says, as data.
    fn summary(&self, message: Payload) -> Summary;

    /// A message as its strategy writes it.
    fn message(&self, message: Payload) -> &dyn Debug;

    /// The name of a node's timer.
    fn timer(&self, node: NodeId, timer: Slot) -> &dyn Debug;

    /// The last record of a node's journal.
    fn last_record(&self, node: NodeId) -> &dyn Debug;

    /// What a message that leaves commits its sender to.
    fn claims(&self, from: NodeId, to: NodeId, message: Payload, claim: &mut dyn FnMut(Claim));

    /// The roles that at most one node has in a term.
    fn leading_roles(&self) -> &'static [&'static str];
}

/// What can be seen of a replica: the methods of [`Replica`] that only tell something.
pub(crate) trait Visible {
    fn view(&self) -> View;
    fn state(&self, state: &mut State);
    fn contents(&self) -> Vec<(Key, Value)>;
    fn keeps(&self, key: Key) -> bool;
}

impl<R: Replica> Visible for R {
    fn view(&self) -> View {
        Replica::view(self)
    }

    fn state(&self, state: &mut State) {
        Replica::state(self, state);
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        Replica::contents(self)
    }

    fn keeps(&self, key: Key) -> bool {
        Replica::keeps(self, key)
    }
}

/// The replicas of one type, with all that has the strategy's own types.
pub(crate) struct Typed<'w, R: Replica> {
    config: &'w R::Config,
    /// How many nodes there are.
    count: u16,
    nodes: Vec<Node<R>>,
    /// What the messages say that are on their way.
    messages: Messages<R::Message>,
    /// Room for what a step wants done.
    effects: Vec<Effect<R>>,
}

struct Node<R: Replica> {
    /// The state machine; `None` while the node is down.
    replica: Option<R>,
    records: Vec<R::Record>,
    /// The names of its timers, by slot.
    timers: Vec<R::Timer>,
    /// What invariants were last told of it.
    outline: Option<Outline>,
}

/// What invariants are about, in a few words.
#[derive(Clone, Copy)]
pub(crate) struct Outline {
    pub(crate) role: &'static str,
    pub(crate) term: u64,
    pub(crate) commit: u64,
    pub(crate) applied: Option<Applied>,
    pub(crate) log: Option<LogOutline>,
    is_durable: bool,
}

impl Outline {
    /// True if this is the same. Roles are constants: it is enough to see where their names stand.
    #[inline]
    fn is(&self, other: &Self) -> bool {
        let Self { role, term, commit, applied, log, is_durable } = *self;
        std::ptr::eq(role, other.role)
            && term == other.term
            && commit == other.commit
            && is_durable == other.is_durable
            && log == other.log
            && applied == other.applied
    }
}

impl<'w, R: Replica> Typed<'w, R> {
    pub(crate) fn new(config: &'w R::Config, nodes: u16) -> Self {
        let node = |_| Node { replica: None, records: Vec::new(), timers: Vec::new(), outline: None };
        Self {
            config,
            count: nodes,
            nodes: (0..nodes).map(node).collect(),
            messages: Messages { said: Vec::new(), free: Vec::new() },
            effects: Vec::new(),
        }
    }
}

/// Messages by number.
struct Messages<M> {
    said: Vec<Option<M>>,
    /// The numbers that are free.
    free: Vec<Payload>,
}

impl<M> Messages<M> {
    #[inline]
    fn keep(&mut self, message: M) -> Payload {
        let number = self.free.pop().unwrap_or_else(|| self.one_more());
        // The place is empty, and what is empty need not be dropped.
        std::mem::forget(self.said[number.0 as usize].replace(message));
        number
    }

    #[cold]
    fn one_more(&mut self) -> Payload {
        self.said.push(None);
        Payload(u32::try_from(self.said.len() - 1).expect("fewer than 2^32 messages on their way"))
    }

    #[inline]
    fn take(&mut self, number: Payload) -> M {
        self.free.push(number);
        self.said[number.0 as usize].take().expect("a message is taken once")
    }

    fn get(&self, number: Payload) -> &M {
        self.said[number.0 as usize].as_ref().expect("a message that is on its way")
    }
}

impl<R: Replica> Node<R> {
    /// The slot of a timer; a free one, if it has none yet.
    #[inline]
    fn slot_for(&mut self, timer: R::Timer, timers: &mut Timers) -> Slot {
        self.slot_of(timer).unwrap_or_else(|| self.new_slot(timer, timers))
    }

    #[cold]
    fn new_slot(&mut self, timer: R::Timer, timers: &mut Timers) -> Slot {
        let slot = timers.free();
        match self.timers.get_mut(slot.index()) {
            Some(name) => *name = timer,
            None => self.timers.push(timer),
        }
        slot
    }

    #[inline]
    fn slot_of(&self, timer: R::Timer) -> Option<Slot> {
        self.timers.iter().position(|name| *name == timer).map(Slot::new)
    }

    /// True if anything has changed that invariants are about since this was last asked. `is_durable` tells whether all that the
    /// node has written is on its disk.
    #[inline]
    fn has_news(&mut self, is_durable: bool) -> bool {
        let Some(replica) = &self.replica else { return false };
        let View { role, term, commit, .. } = replica.view();
        let (applied, log) = (replica.applied(), replica.audited_log().map(AuditedLog::outline));
        let outline = Outline { role, term, commit, applied, log, is_durable };
        let is_news = !self.outline.as_ref().is_some_and(|before| before.is(&outline));
        if is_news {
            self.outline = Some(outline);
        }
        is_news
    }
}

impl<R: Replica> Typed<'_, R> {
    /// Carries out what a node wants, up to a crash. `local` is what its clock shows.
    #[inline]
    fn carry_out(&mut self, node: NodeId, local: VirtualTime, simulation: &mut Simulation<'_>) {
        let at = node.index();
        let mut effects = std::mem::take(&mut self.effects);
        for effect in effects.drain(..) {
            match effect {
                Effect::Send { to, message } => {
                    let message = self.messages.keep(message);
                    if simulation.attention >= Attention::Invariants
                        && let Some(replica) = &self.nodes[at].replica
                    {
                        let (observer, now) = (&mut *simulation.observer, simulation.now);
                        let claim = &mut |claim| observer.hear(now, node, claim);
                        replica.claims(self.messages.get(message), to, claim);
                    }
                    simulation.send_silently(self, node, to, message);
                }
                Effect::Multicast { message } => {
                    let message = self.messages.keep(message);
                    simulation.multicast(self, node, message);
                }
                Effect::Reply { to, answer } => simulation.answer(node, Box::new((to, answer))),
                Effect::SendAfterSync { position, to, message } => {
                    let message = self.messages.keep(message);
                    simulation.send_after_sync(self, (node, to), position, message);
                }
                Effect::ReplyAfterSync { position, to, answer } => {
                    simulation.answer_after_sync(node, position, Box::new((to, answer)));
                }
                Effect::SetTimer { timer, after } => {
                    let Process { clock, timers, .. } = &mut simulation.processes[at];
                    let slot = self.nodes[at].slot_for(timer, timers);
                    if let Some(due) = timers.set(slot, local + after, simulation.now, clock) {
                        simulation.wake(node, slot, due);
                    }
                }
                Effect::CancelTimer { timer } => {
                    if let Some(slot) = self.nodes[at].slot_of(timer) {
                        simulation.processes[at].timers.cancel(slot);
                    }
                }
                Effect::Append(record) => {
                    record.hash(&mut simulation.hasher);
                    self.nodes[at].records.push(record);
                    if !simulation.appended(self, node) {
                        break;
                    }
                }
                Effect::Sync => simulation.sync(node),
                Effect::Note(text) => simulation.show_note(node, &text),
                Effect::Broken { invariant, text } => simulation.show_broken(node, invariant, &text),
            }
        }
        self.effects = effects;
    }
}

impl<R: Replica> Replicas for Typed<'_, R> {
    fn step(&mut self, node: NodeId, input: &Input<'_>, simulation: &mut Simulation<'_>) -> bool {
        let (at, observed) = (node.index(), simulation.reads_notes());
        let Process { clock, random, journal, .. } = &mut simulation.processes[at];
        let (local, mut appended) = (clock.local(simulation.now), journal.appended());
        let surroundings = Surroundings {
            node,
            nodes: self.count,
            now: local,
            wall_clock: clock.wall(local),
            observed,
            appended: &mut appended,
            random,
            effects: &mut self.effects,
        };
        let cx = &mut Context::new(surroundings);
        let stepping = &mut self.nodes[at];
        match (*input, &mut stepping.replica) {
            (Input::Message { from, message }, Some(replica)) => {
                self.messages.get(message).hash(&mut simulation.hasher);
                replica.on_message(from, self.messages.take(message), cx);
            }
            (Input::Request(request), Some(replica)) => replica.on_client(request.clone(), cx),
            (Input::Timer(slot), Some(replica)) => {
                let timer = stepping.timers[slot.index()];
                timer.hash(&mut simulation.hasher);
                replica.on_timer(timer, cx);
            }
            (Input::Synced(position), Some(replica)) => replica.on_synced(position, cx),
            (Input::Operator(command), Some(replica)) => replica.on_operator(command.clone(), cx),
            (Input::Look, _) => {}
            (Input::Boot { torn_tail }, replica) => {
                *replica = Some(R::boot(self.config, Disk { records: &stepping.records, torn_tail }, cx));
            }
            (_, None) => unreachable!("only a node that is up takes steps"),
        }
        let is_durable = journal.durable() == appended;
        let is_news = simulation.attention >= Attention::Invariants && stepping.has_news(is_durable);
        if !self.effects.is_empty() {
            self.carry_out(node, local, simulation);
        }
        is_news
    }

    fn outline(&self, node: NodeId) -> Option<(&Outline, Option<&dyn AuditedLog>)> {
        let Node { replica, outline, .. } = &self.nodes[node.index()];
        Some((outline.as_ref()?, replica.as_ref()?.audited_log()))
    }

    fn stop(&mut self, node: NodeId) -> &mut dyn Records {
        let node = &mut self.nodes[node.index()];
        (node.replica, node.outline) = (None, None);
        node.timers.clear();
        &mut node.records
    }

    fn records(&mut self, node: NodeId) -> &mut dyn Records {
        &mut self.nodes[node.index()].records
    }

    fn get(&self, node: NodeId) -> Option<&dyn Visible> {
        self.nodes[node.index()].replica.as_ref().map(|replica| replica as &dyn Visible)
    }

    fn copy(&mut self, message: Payload) -> Payload {
        let copy = self.messages.get(message).clone();
        self.messages.keep(copy)
    }

    fn lose(&mut self, message: Payload, hasher: Option<&mut FingerprintHasher>) {
        let message = self.messages.take(message);
        if let Some(hasher) = hasher {
            message.hash(hasher);
        }
    }

    fn size(&self, message: Payload) -> u64 {
        size(self.messages.get(message))
    }

    fn summary(&self, message: Payload) -> Summary {
        R::summary(self.messages.get(message))
    }

    fn message(&self, message: Payload) -> &dyn Debug {
        self.messages.get(message)
    }

    fn timer(&self, node: NodeId, timer: Slot) -> &dyn Debug {
        &self.nodes[node.index()].timers[timer.index()]
    }

    fn last_record(&self, node: NodeId) -> &dyn Debug {
        self.nodes[node.index()].records.last().expect("a record was appended")
    }

    fn claims(&self, from: NodeId, to: NodeId, message: Payload, claim: &mut dyn FnMut(Claim)) {
        if let Some(replica) = &self.nodes[from.index()].replica {
            replica.claims(self.messages.get(message), to, claim);
        }
    }

    fn leading_roles(&self) -> &'static [&'static str] {
        R::LEADING_ROLES
    }
}
