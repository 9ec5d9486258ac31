//! A cache of node transitions, so that each is computed only once.
//!
//! A replica's panic becomes a step that leaves the state unchanged and violates [`PANIC_INVARIANT`].

use std::collections::BTreeSet;

use anachron_sim::{PANIC_INVARIANT, catch_panic};
use anachron_vocabulary::NodeId;

use crate::monitors::Monitors;
use crate::nodes::{Input, MessageId, NodeSummary, Nodes, StateId, Step};
use crate::observations::Observations;
use crate::report::Violation;
use crate::table::{BitMatrix, PairMap};

/// All node transitions computed so far, by state and input.
pub(crate) struct StepCache<'a> {
    pub(crate) nodes: &'a mut dyn Nodes,
    pub(crate) monitors: Monitors,
    /// The pairs of a node state and a message that it is known to uphold.
    upheld: BitMatrix,
    ids: PairMap,
    compact: Vec<CompactStep>,
    /// The messages sent by all steps, stored contiguously.
    sends: Vec<u32>,
    /// The full result of each step, which is rarely needed.
    details: Vec<Step>,
    /// The summary of each node state.
    summaries: Vec<NodeSummary>,
    /// The frequently accessed part of each summary.
    flags: Vec<NodeFlags>,
    /// The sender and receiver of each message.
    endpoints: Vec<(u16, u16)>,
}

/// A compact summary of a node state, which determines the local steps that are enabled.
#[derive(Clone, Copy)]
pub(crate) struct NodeFlags {
    pub(crate) is_up: bool,
    pub(crate) has_pending_sync: bool,
    pub(crate) has_timer: bool,
}

/// The parts of a step that the search needs on its hot path.
#[derive(Clone, Copy)]
#[allow(clippy::struct_excessive_bools)] // flags keep the struct small
pub(crate) struct CompactStep {
    /// The node's resulting state.
    pub(crate) next: u32,
    sends: (u32, u32),
    /// Whether the step responds to a client or reports an invariant violation.
    pub(crate) is_observable: bool,
    /// Whether the step has no effect apart from any responses to clients.
    pub(crate) only_responds: bool,
    /// The ID of the step's observations in [`Monitors`].
    pub(crate) observations: u32,
    /// Whether the step changes the node's committed log.
    pub(crate) commits: bool,
    /// Whether the step was taken in a global state, rather than only computed speculatively.
    is_taken: bool,
}

impl CompactStep {
    /// Returns whether the step has no effect at all.
    #[inline]
    pub(crate) fn is_noop(self) -> bool {
        self.only_responds && !self.is_observable
    }
}

impl<'a> StepCache<'a> {
    pub(crate) fn new(nodes: &'a mut dyn Nodes, node_count: usize) -> Self {
        Self {
            nodes,
            monitors: Monitors::new(node_count),
            upheld: BitMatrix::default(),
            ids: PairMap::default(),
            compact: Vec::new(),
            sends: Vec::new(),
            details: Vec::new(),
            summaries: Vec::new(),
            flags: Vec::new(),
            endpoints: Vec::new(),
        }
    }

    /// Returns the state of a node that has never run.
    pub(crate) fn unbooted_state(&mut self, node: usize) -> u32 {
        let state = self.nodes.off(NodeId::from_index(node)).0;
        self.refresh();
        state
    }

    /// Caches the summaries and endpoints of newly discovered states and messages.
    fn refresh(&mut self) {
        let nodes = &*self.nodes;
        let (states, messages) =
            (self.summaries.len()..nodes.counts().states, self.endpoints.len()..nodes.counts().messages);
        self.summaries.extend(states.map(|state| nodes.glance(StateId(to_u32(state))).clone()));
        self.flags.extend(self.summaries[self.flags.len()..].iter().map(|summary| NodeFlags {
            is_up: summary.is_up,
            has_pending_sync: summary.syncs > 0,
            has_timer: summary.due.is_some(),
        }));
        self.endpoints.extend(messages.map(|message| {
            let (from, to) = nodes.ends(MessageId(to_u32(message)));
            (from.0, to.0)
        }));
    }

    /// Returns the ID of a step for use with [`get`](Self::get), computing the step if necessary.
    #[inline]
    pub(crate) fn step_id(&mut self, state: u32, input: Input) -> usize {
        match self.ids.get(state, input.encode()) {
            Some(id) => id as usize,
            None => self.compute(state, input),
        }
    }

    #[cold]
    fn compute(&mut self, state: u32, input: Input) -> usize {
        // The search can continue after a panic, because a step consumes the replica that it runs on.
        let (step, observations) = catch_panic(|| self.nodes.observed_step(StateId(state), input))
            .unwrap_or_else(|panic| {
                let broken = Some((PANIC_INVARIANT, panic.to_string()));
                (
                    Step { next: StateId(state), sends: Vec::new(), answers: Vec::new(), broken },
                    Observations::default(),
                )
            });
        self.refresh();
        let unchanged = step.next.0 == state;
        let first = to_u32(self.sends.len());
        self.sends.extend(step.sends.iter().map(|message| message.0));
        self.compact.push(CompactStep {
            next: step.next.0,
            sends: (first, to_u32(self.sends.len())),
            is_observable: !step.answers.is_empty() || step.broken.is_some(),
            only_responds: unchanged && step.sends.is_empty() && step.broken.is_none(),
            observations: self.monitors.intern(observations),
            commits: self.summary(state).committed != self.summary(step.next.0).committed,
            is_taken: false,
        });
        self.details.push(step);
        let id = self.compact.len() - 1;
        self.ids.set(state, input.encode(), to_u32(id));
        id
    }

    #[inline]
    pub(crate) fn get(&self, id: usize) -> CompactStep {
        self.compact[id]
    }

    /// Returns the messages that `step` sends.
    #[inline]
    pub(crate) fn sends(&self, step: CompactStep) -> &[u32] {
        &self.sends[step.sends.0 as usize..step.sends.1 as usize]
    }

    /// Returns the full result of a step.
    pub(crate) fn details(&self, id: usize) -> &Step {
        &self.details[id]
    }

    /// Returns whether [`broken_promise`](Self::broken_promise) has already found no violation for this state and message.
    #[inline]
    pub(crate) fn is_known_to_uphold(&self, state: u32, message: u32) -> bool {
        self.upheld.contains(state, message)
    }

    /// Returns the violation if a node in `state` does not uphold a message that it has sent.
    pub(crate) fn broken_promise(&mut self, state: u32, message: u32) -> Option<Violation> {
        let violation = catch_panic(|| self.nodes.broken_promise(StateId(state), MessageId(message)))
            .unwrap_or_else(|panic| {
                Some(Violation::Invariant { name: PANIC_INVARIANT, text: panic.to_string() })
            });
        if violation.is_none() {
            self.upheld.insert(state, message);
        }
        violation
    }

    /// Marks a step as taken. Returns true the first time.
    #[inline]
    pub(crate) fn mark_taken(&mut self, id: usize) -> bool {
        !std::mem::replace(&mut self.compact[id].is_taken, true)
    }

    /// Returns the number of node states reached by steps that were taken.
    pub(crate) fn reached_states(&self) -> usize {
        let taken = self.compact.iter().filter(|step| step.is_taken);
        taken.map(|step| step.next).collect::<BTreeSet<u32>>().len()
    }

    #[inline]
    pub(crate) fn flags(&self, state: u32) -> NodeFlags {
        self.flags[state as usize]
    }

    #[inline]
    pub(crate) fn summary(&self, state: u32) -> &NodeSummary {
        &self.summaries[state as usize]
    }

    /// Returns the node indices of a message's sender and receiver.
    #[inline]
    pub(crate) fn endpoints(&self, message: u32) -> (usize, usize) {
        let (from, to) = self.endpoints[message as usize];
        (from.into(), to.into())
    }
}

fn to_u32(index: usize) -> u32 {
    u32::try_from(index).expect("indices fit in 32 bits")
}
