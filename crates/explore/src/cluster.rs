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

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Write as _};
use std::hash::Hash as _;
use std::rc::Rc;

use anachron_node::machine::{Machine, Output};
use anachron_node::{Answer, Effect, OperatorCommand, Random, Replica, Request, RequestId};
use anachron_sim::PROMISE_KEEPING;
use anachron_sim::script::{MAX_TICKS, is_failure_timer};
use anachron_trace::FingerprintHasher;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::erased::{AnyReplica, DebugFn, ReplicaFactory, TypedFactory};
use crate::id_map::IdMap;
use crate::nodes::{Counts, Input, MessageId, NodeSummary, Nodes, StateId, Step};
use crate::observations::{Observation, Observations, Status};
use crate::report::Violation;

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

/// A function that receives the outputs of one event, with the node as that event has left it.
type OnEvent<'a> = &'a mut dyn FnMut(&Machine<AnyReplica>, Vec<Output<u32>>);

/// An implementation of [`Nodes`] that runs real replicas.
pub struct Cluster {
    factory: Rc<dyn ReplicaFactory>,
    setup: Setup,
    /// The offset of each wall clock, or empty if there are none.
    clock_offsets: Vec<i64>,
    states: Vec<StateEntry>,
    /// The sender, receiver and payload ID of each message.
    messages: Vec<(NodeId, NodeId, u32)>,
    /// The messages that promised something when they were sent.
    promises: BTreeSet<MessageId>,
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
            promises: BTreeSet::new(),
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
            self.apply_input(&mut instance, input, &mut |_, _| {});
        }
        instance
    }

    /// Applies `input` to a node, then handles any syncs and timers that are due immediately. Passes the
    /// outputs of each of these events to `on_event`.
    fn apply_input(&mut self, instance: &mut NodeInstance, input: Input, on_event: OnEvent<'_>) {
        self.steps += 1;
        let machine = &mut instance.machine;
        instance.boots += u64::from(input == Input::Boot);
        machine.wall_offset = self.clock_offsets.get(machine.node.index()).copied().unwrap_or(0);
        machine.random = Random::new(0, u64::from(machine.node.0) << 32 | instance.boots);
        let effects = match input {
            Input::Boot => machine.boot(&self.factory),
            Input::Crash => return machine.crash(0),
            Input::Sync => complete_sync(machine, on_event),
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
                return;
            }
            Input::Postpone(index) => {
                let elapsed = self.times[usize::from(index)].since(VirtualTime::ZERO);
                machine.now += elapsed;
                for (_, deadline) in &mut machine.timers {
                    *deadline += elapsed;
                }
                return;
            }
            Input::Suspect => {
                self.suspect(machine, on_event);
                Vec::new()
            }
        };
        apply_effects(machine, effects, on_event);
        // Syncs during the first boot complete immediately, because no fault can precede the initial state.
        let waits_for_disk = self.setup.slow_disks && !(instance.boots == 1 && input == Input::Boot);
        for _ in 0..MAX_IMMEDIATE_EVENTS {
            sort_by_deadline(&mut machine.timers);
            let effects = if !machine.syncing.is_empty() && !waits_for_disk {
                complete_sync(machine, on_event)
            } else if let Some(&(timer, deadline)) = machine.timers.first()
                && deadline <= machine.now
            {
                machine.fire(timer)
            } else {
                break;
            };
            apply_effects(machine, effects, on_event);
        }
    }

    /// Returns the position among a node's timers of the one that detects a failed leader.
    fn failure_timer(&self, machine: &Machine<AnyReplica>) -> Option<usize> {
        machine.timers.iter().position(|&(timer, _)| is_failure_timer(&self.factory.timer_name(timer)))
    }

    /// Fires a node's failure timer as a script's `timeout` does.
    fn suspect(&self, machine: &mut Machine<AnyReplica>, on_event: OnEvent<'_>) {
        let role =
            |machine: &Machine<AnyReplica>| machine.replica.as_ref().map(|replica| replica.view().role);
        let before = role(machine);
        if let Some(position) = self.failure_timer(machine) {
            machine.timers[position].1 = machine.now;
        }

        let mut has_sent = false;
        for _ in 0..MAX_TICKS {
            let Some(position) = self.failure_timer(machine) else { break };
            let effects = machine.fire(machine.timers[position].0);
            let waiting = machine.waiting.len();
            apply_effects(machine, effects, &mut |machine, outputs| {
                has_sent |= outputs.iter().any(|output| !messages_in(output, machine).is_empty());
                on_event(machine, outputs);
            });
            if has_sent || machine.waiting.len() > waiting || role(machine) != before {
                break;
            }
        }
    }

    /// Returns the hash that identifies a node's state. `origin` is the transition that led to it.
    fn state_hash(instance: &NodeInstance, origin: Option<(StateId, Input)>) -> u128 {
        let NodeInstance { machine, boots } = instance;
        let mut hasher = FingerprintHasher::default();
        (machine.node, boots, machine.now, machine.replica.is_some()).hash(&mut hasher);
        match machine.replica.as_ref().map(AnyReplica::debug_state) {
            None => {}
            Some(Some(state)) => hash_debug(state, &mut hasher),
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
            let machine = &instance.machine;
            let mut summary = summarize(machine, self.factory.leading_roles());
            summary.until_suspicion =
                self.failure_timer(machine).map(|position| machine.timers[position].1.since(machine.now));
            self.states.push(StateEntry { node: machine.node, origin, summary, cached: None });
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
        self.observed_step(state, input).0
    }

    fn observed_step(&mut self, state: StateId, input: Input) -> (Step, Observations) {
        let mut instance = self.restore(state);
        let from = instance.machine.node;
        let leading_roles = self.factory.leading_roles();
        let mut reported = Status::of(&instance.machine, leading_roles);
        let mut observations = Vec::from_iter((input == Input::Crash).then_some(Observation::Crash));
        let mut sends = Vec::new();
        let mut outputs = Vec::new();
        self.apply_input(&mut instance, input, &mut |machine, new_outputs| {
            let replica = machine.replica.as_ref().expect("a node that takes a step is up");
            for (to, message) in new_outputs.iter().flat_map(|output| messages_in(output, machine)) {
                replica.claims(&message, to, &mut |claim| observations.push(Observation::Claim(claim)));
                sends.push((to, message, replica.upholds(&message, to).is_some()));
            }
            outputs.extend(new_outputs);

            // A lease is checked in every step, because another node may have become the leader since the last one.
            let status = Status::of(machine, leading_roles);
            if status != reported || status.iter().flat_map(|status| &status.log).any(|log| log.has_lease) {
                observations.extend(status.clone().map(Observation::Status));
                reported = status;
            }
        });

        let next = self.intern_state(instance, Some((state, input)));
        let mut step = Step { next, sends: Vec::new(), answers: Vec::new(), broken: None };
        for (to, payload, is_promise) in sends {
            let message = self.intern_message(from, to, payload);
            step.sends.push(message);
            self.promises.extend(is_promise.then_some(message));
        }
        for output in outputs {
            match output {
                Output::Reply { to, answer } => {
                    step.answers.push((self.request_index(to), intern(&mut self.responses, answer)));
                }
                Output::Send { .. } | Output::Multicast { .. } | Output::Note(_) => {}
                Output::Broken { invariant, text } => {
                    step.broken.get_or_insert((invariant, text));
                }
            }
        }
        (step, Observations(observations.into_iter().map(|observation| (from, observation)).collect()))
    }

    fn broken_promise(&mut self, state: StateId, message: MessageId) -> Option<Violation> {
        if !self.promises.contains(&message) {
            return None;
        }
        let (_, to, payload) = self.messages[message.0 as usize];
        let instance = self.restore(state);
        let is_upheld = instance.machine.replica.as_ref().and_then(|replica| replica.upholds(&payload, to));
        self.states[state.0 as usize].cached = Some(instance);
        (is_upheld == Some(false))
            .then(|| Violation::Invariant { name: PROMISE_KEEPING.name, text: String::new() })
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
        intern(&mut self.times, time)
    }

    fn counts(&self) -> Counts {
        Counts { states: self.states.len(), messages: self.messages.len(), steps: self.steps }
    }

    fn set_clock_offsets(&mut self, offsets: &[i64]) -> bool {
        self.clock_offsets = offsets.to_vec();
        true
    }
}

/// Returns the receiver and the payload of each message that an output of `sender` stands for.
fn messages_in(output: &Output<u32>, sender: &Machine<AnyReplica>) -> Vec<(NodeId, u32)> {
    match *output {
        Output::Send { to, message } => vec![(to, message)],
        Output::Multicast { message } => {
            (0..sender.nodes).map(NodeId).filter(|&to| to != sender.node).map(|to| (to, message)).collect()
        }
        _ => Vec::new(),
    }
}

pub(crate) fn hash_debug(value: &dyn Debug, hasher: &mut FingerprintHasher) {
    write!(HashWriter(hasher), "{value:?}").expect("hashing cannot fail");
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

/// Returns the index of `value` in a short list, to which it is added if it is new.
fn intern<T: PartialEq>(values: &mut Vec<T>, value: T) -> u16 {
    to_u16(values.iter().position(|existing| *existing == value).unwrap_or_else(|| {
        values.push(value);
        values.len() - 1
    }))
}

fn to_u16(number: usize) -> u16 {
    u16::try_from(number).expect("indices in a bounded model fit in 16 bits")
}

/// Completes a node's oldest sync and notifies its replica.
fn complete_sync(machine: &mut Machine<AnyReplica>, on_event: OnEvent<'_>) -> Vec<Effect<AnyReplica>> {
    let position = *machine.syncing.first().expect("a sync is pending");
    let released = machine.complete_sync(position);
    on_event(machine, released);
    machine.step(|replica, cx| replica.on_synced(position, cx))
}

fn apply_effects(machine: &mut Machine<AnyReplica>, effects: Vec<Effect<AnyReplica>>, on_event: OnEvent<'_>) {
    let outputs = effects.into_iter().filter_map(|effect| machine.apply_effect(effect)).collect();
    on_event(machine, outputs);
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
