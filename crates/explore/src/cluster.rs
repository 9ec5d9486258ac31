//! Computes the transitions of individual nodes by running their replicas.
//!
//! Replicas need not implement `Clone`. Each state therefore records its predecessor and the input that led
//! to it, and is rebuilt by replaying those inputs. To save replays, each state caches the node instance
//! that reached it last, until a step from that state consumes the instance.
//!
//! A state's identity covers everything that later steps can depend on: the replica's `Debug` output, its
//! timers, its disk, the outputs that await a sync, and its clock. A replica without a [`DebugFn`] is
//! identified by its sequence of inputs.
//!
//! Randomness is fixed. Each incarnation of a node has its own random number stream, which is rewound before
//! every step. Each client request uses a separate part of that stream, so that IDs generated for different
//! requests differ.

use std::fmt::{self, Write as _};
use std::hash::Hash as _;
use std::rc::Rc;

use anachron_node::machine::{Machine, Output};
use anachron_node::{Answer, Effect, OperatorCommand, Random, Replica, Request, RequestId};
use anachron_trace::FingerprintHasher;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::erased::{AnyReplica, DebugFn, ReplicaFactory, TypedFactory};
use crate::id_map::IdMap;
use crate::nodes::{Counts, Input, MessageId, NodeSummary, Nodes, StateId, Step};

/// The configuration of a [`Cluster`] and its external inputs.
#[derive(Clone, Debug)]
pub struct Setup {
    /// The number of nodes.
    pub nodes: u16,
    /// The client requests, indexed by [`Input::Request`].
    pub requests: Vec<Request>,
    /// The operator commands, indexed by [`Input::Command`].
    pub commands: Vec<OperatorCommand>,
    /// Whether a sync completes in a separate step, so that a crash can precede it.
    pub slow_disks: bool,
}

/// The maximum number of sync completions and expired timers handled within one step. Only a livelocked node
/// reaches it.
const MAX_IMMEDIATE_EVENTS: usize = 1_000;

/// An implementation of [`Nodes`] that runs real replicas.
pub struct Cluster {
    factory: Rc<dyn ReplicaFactory>,
    setup: Setup,
    /// The offset of each wall clock, or empty if there are none.
    clock_offsets: Vec<i64>,
    states: Vec<StateEntry>,
    /// The sender, receiver and payload ID of each message.
    messages: Vec<(NodeId, NodeId, u32)>,
    state_ids: IdMap,
    message_ids: IdMap,
    responses: Vec<Answer>,
    times: Vec<VirtualTime>,
    steps: u64,
}

/// A discovered state of one node.
struct StateEntry {
    node: NodeId,
    /// The predecessor state and the input that led here. `None` for a node that has never run.
    origin: Option<(StateId, Input)>,
    summary: NodeSummary,
    /// A node instance in this state, if one is available.
    cached: Option<NodeInstance>,
}

/// A node that can execute steps.
struct NodeInstance {
    machine: Machine<AnyReplica>,
    boots: u64,
}

impl Cluster {
    /// Creates a cluster whose nodes have not booted. Without `debug_fn`, states are identified by the inputs
    /// that led to them.
    pub fn new<R: Replica + 'static>(config: R::Config, setup: Setup, debug_fn: Option<DebugFn<R>>) -> Self {
        Self {
            factory: Rc::new(TypedFactory::new(config, debug_fn)),
            setup,
            clock_offsets: Vec::new(),
            states: Vec::new(),
            messages: Vec::new(),
            state_ids: IdMap::default(),
            message_ids: IdMap::default(),
            responses: Vec::new(),
            times: Vec::new(),
            steps: 0,
        }
    }

    /// Returns a node in `state`, replaying inputs from the nearest cached ancestor if necessary.
    fn restore(&mut self, state: StateId) -> NodeInstance {
        let mut inputs = Vec::new();
        let mut current = state;
        let mut instance = loop {
            let entry = &mut self.states[current.0 as usize];
            if let Some(instance) = entry.cached.take() {
                break instance;
            }
            let Some((previous, input)) = entry.origin else {
                let machine = Machine::new(entry.node, self.setup.nodes, Random::new(0, 0));
                break NodeInstance { machine, boots: 0 };
            };
            inputs.push(input);
            current = previous;
        };
        for input in inputs.into_iter().rev() {
            self.apply_input(&mut instance, input);
        }
        instance
    }

    /// Applies `input` to a node, then handles any syncs and timers that are due immediately. Returns the
    /// outputs of all these events.
    fn apply_input(&mut self, instance: &mut NodeInstance, input: Input) -> Vec<Output<u32>> {
        self.steps += 1;
        let machine = &mut instance.machine;
        instance.boots += u64::from(input == Input::Boot);
        machine.wall_offset = self.clock_offsets.get(machine.node.index()).copied().unwrap_or(0);
        machine.random = Random::new(0, u64::from(machine.node.0) << 32 | instance.boots);
        let mut outputs = Vec::new();
        let effects = match input {
            Input::Boot => machine.boot(&self.factory),
            Input::Crash => {
                machine.crash(0);
                return outputs;
            }
            Input::Sync => complete_sync(machine, &mut outputs),
            Input::Timer => {
                let next = machine.timers.first().expect("a timer is pending").0;
                machine.fire(next)
            }
            Input::Message(MessageId(id)) => {
                let (from, _, payload) = self.messages[id as usize];
                machine.step(|replica, cx| replica.on_message(from, payload, cx))
            }
            Input::Request(index) => {
                machine.random.seek_block(1 + u64::from(index));
                let request = self.setup.requests[usize::from(index)].clone();
                machine.step(|replica, cx| replica.on_client(request, cx))
            }
            Input::Command(index) => {
                let command = self.setup.commands[usize::from(index)].clone();
                machine.step(|replica, cx| replica.on_operator(command, cx))
            }
            Input::Wait(index) => {
                machine.now = machine.now.max(self.times[usize::from(index)]);
                return outputs;
            }
        };
        apply_effects(machine, effects, &mut outputs);
        // Syncs during the first boot complete immediately, because no fault can precede the initial state.
        let waits_for_disk = self.setup.slow_disks && !(instance.boots == 1 && input == Input::Boot);
        for _ in 0..MAX_IMMEDIATE_EVENTS {
            sort_by_deadline(&mut machine.timers);
            let effects = if !machine.syncing.is_empty() && !waits_for_disk {
                complete_sync(machine, &mut outputs)
            } else if let Some(&(timer, deadline)) = machine.timers.first()
                && deadline <= machine.now
            {
                machine.fire(timer)
            } else {
                break;
            };
            apply_effects(machine, effects, &mut outputs);
        }
        outputs
    }

    /// Returns the hash that identifies a node's state. `origin` is the transition that led to it.
    fn state_hash(instance: &NodeInstance, origin: Option<(StateId, Input)>) -> u128 {
        let NodeInstance { machine, boots } = instance;
        let mut hasher = FingerprintHasher::default();
        (machine.node, boots, machine.now, machine.replica.is_some()).hash(&mut hasher);
        match machine.replica.as_ref().map(AnyReplica::debug_state) {
            None => {}
            Some(Some(state)) => {
                write!(HashWriter(&mut hasher), "{state:?}").expect("hashing cannot fail");
            }
            Some(None) => origin.hash(&mut hasher),
        }
        (&machine.timers, &machine.syncing, &machine.waiting).hash(&mut hasher);
        (&machine.journal, machine.written, machine.synced).hash(&mut hasher);
        hasher.fingerprint().0
    }

    /// Returns the ID of the instance's current state, and caches the instance under that ID.
    fn intern_state(&mut self, instance: NodeInstance, origin: Option<(StateId, Input)>) -> StateId {
        let hash = Self::state_hash(&instance, origin);
        let (id, is_new) = self.state_ids.intern(hash);
        if is_new {
            let (node, summary) =
                (instance.machine.node, summarize(&instance.machine, self.factory.leading_roles()));
            self.states.push(StateEntry { node, origin, summary, cached: None });
        }
        self.states[id as usize].cached = Some(instance);
        StateId(id)
    }

    fn intern_message(&mut self, from: NodeId, to: NodeId, payload: u32) -> MessageId {
        let endpoints = u128::from(from.0) << 16 | u128::from(to.0);
        let (id, is_new) = self.message_ids.intern(endpoints << 32 | u128::from(payload));
        if is_new {
            self.messages.push((from, to, payload));
        }
        MessageId(id)
    }

    fn request_index(&self, id: RequestId) -> u16 {
        let index = self.setup.requests.iter().position(|request| request.id == id);
        to_u16(index.expect("a node responds only to known requests"))
    }
}

impl Nodes for Cluster {
    fn off(&mut self, node: NodeId) -> StateId {
        let machine = Machine::new(node, self.setup.nodes, Random::new(0, 0));
        self.intern_state(NodeInstance { machine, boots: 0 }, None)
    }

    fn step(&mut self, state: StateId, input: Input) -> Step {
        let mut instance = self.restore(state);
        let from = instance.machine.node;
        let outputs = self.apply_input(&mut instance, input);
        let next = self.intern_state(instance, Some((state, input)));
        let mut step = Step { next, sends: Vec::new(), answers: Vec::new(), broken: None };
        for output in outputs {
            match output {
                Output::Send { to, message } => step.sends.push(self.intern_message(from, to, message)),
                Output::Multicast { message } => {
                    for to in (0..self.setup.nodes).map(NodeId).filter(|&to| to != from) {
                        step.sends.push(self.intern_message(from, to, message));
                    }
                }
                Output::Reply { to, answer } => {
                    let existing = self.responses.iter().position(|existing| *existing == answer);
                    let id = existing.unwrap_or_else(|| {
                        self.responses.push(answer);
                        self.responses.len() - 1
                    });
                    step.answers.push((self.request_index(to), to_u16(id)));
                }
                Output::Note(_) => {}
                Output::Broken { invariant, text } => {
                    step.broken.get_or_insert((invariant, text));
                }
            }
        }
        step
    }

    fn glance(&self, state: StateId) -> &NodeSummary {
        &self.states[state.0 as usize].summary
    }

    fn ends(&self, message: MessageId) -> (NodeId, NodeId) {
        let (from, to, _) = self.messages[message.0 as usize];
        (from, to)
    }

    fn kind(&self, message: MessageId) -> String {
        self.factory.message_kind(self.messages[message.0 as usize].2)
    }

    fn next_timer(&mut self, state: StateId) -> Option<String> {
        let &(timer, _) = self.restore(state).machine.timers.first()?;
        Some(self.factory.timer_name(timer))
    }

    fn answer(&self, id: u16) -> &Answer {
        &self.responses[usize::from(id)]
    }

    fn moment(&mut self, time: VirtualTime) -> u16 {
        let existing = self.times.iter().position(|existing| *existing == time);
        to_u16(existing.unwrap_or_else(|| {
            self.times.push(time);
            self.times.len() - 1
        }))
    }

    fn counts(&self) -> Counts {
        Counts { states: self.states.len(), messages: self.messages.len(), steps: self.steps }
    }

    fn set_clock_offsets(&mut self, offsets: &[i64]) -> bool {
        self.clock_offsets = offsets.to_vec();
        true
    }
}

/// Hashes `Debug` output without buffering it. The hash depends on how the text is split into pieces, which
/// is the same for equal values of one type.
struct HashWriter<'a>(&'a mut FingerprintHasher);

impl fmt::Write for HashWriter<'_> {
    #[inline]
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        let (words, rest) = piece.as_bytes().as_chunks::<8>();
        for &word in words {
            self.0.word(u64::from_le_bytes(word));
        }
        // Pack the length and the remaining bytes, at most seven, into one word.
        self.0.word(rest.iter().fold(piece.len() as u64, |word, &byte| word << 8 | u64::from(byte)));
        Ok(())
    }
}

fn to_u16(number: usize) -> u16 {
    u16::try_from(number).expect("indices in a bounded model fit in 16 bits")
}

/// Completes a node's oldest sync and notifies its replica.
fn complete_sync(
    machine: &mut Machine<AnyReplica>,
    outputs: &mut Vec<Output<u32>>,
) -> Vec<Effect<AnyReplica>> {
    let position = *machine.syncing.first().expect("a sync is pending");
    outputs.extend(machine.complete_sync(position));
    machine.step(|replica, cx| replica.on_synced(position, cx))
}

fn apply_effects(
    machine: &mut Machine<AnyReplica>,
    effects: Vec<Effect<AnyReplica>>,
    outputs: &mut Vec<Output<u32>>,
) {
    for effect in effects {
        outputs.extend(machine.apply_effect(effect));
    }
}

/// Sorts timers by deadline. The sort is stable, so ties fire in the order in which they were set.
fn sort_by_deadline<T>(timers: &mut [(T, VirtualTime)]) {
    for end in 1..timers.len() {
        let mut index = end;
        while index > 0 && timers[index - 1].1 > timers[index].1 {
            timers.swap(index - 1, index);
            index -= 1;
        }
    }
}

fn summarize(machine: &Machine<AnyReplica>, leading_roles: &[&str]) -> NodeSummary {
    let mut summary = NodeSummary {
        is_up: machine.replica.is_some(),
        syncs: machine.syncing.len(),
        due: machine.timers.first().map(|(_, deadline)| *deadline),
        now: machine.now,
        ..NodeSummary::default()
    };
    if let Some(replica) = &machine.replica {
        let view = replica.view();
        // Term 0 precedes the first election, so it has no leader.
        summary.leads = (leading_roles.contains(&view.role) && view.term > 0).then_some(view.term);
        summary.applied = replica.applied().map(|applied| (applied.changes, applied.digest));
        if let Some(log) = replica.audited_log().filter(|log| log.base() == 0) {
            let mut hasher = FingerprintHasher::default();
            summary.committed.extend((1..=log.committed()).map(|index| {
                (log.term(index), log.digest(index)).hash(&mut hasher);
                std::hash::Hasher::finish(&hasher)
            }));
        }
    }
    summary
}
