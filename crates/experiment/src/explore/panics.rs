//! Reports a replica's panic to the model checker as an invariant violation.

use anachron_explore::{
    Counts, Input, MessageId, NodeSummary, Nodes, Observations, StateId, Step, Violation,
};
use anachron_node::Answer;
use anachron_sim::{PANIC_INVARIANT, catch_panic};
use anachron_vocabulary::{NodeId, VirtualTime};

/// A wrapper around [`Nodes`] that turns a panic into a step that leaves the state unchanged and violates
/// [`PANIC_INVARIANT`].
///
/// The search can continue after a panic: a step consumes the replica that it runs on, so later steps use a
/// rebuilt replica rather than the one that panicked.
pub(super) struct CatchPanics {
    nodes: Box<dyn Nodes>,
    /// The states of nodes that have never run.
    initial_states: Vec<StateId>,
    /// A panic during a node's first boot, which precedes the steps that the search checks.
    pub(super) startup_panic: Option<Violation>,
}

impl CatchPanics {
    pub(super) fn new(nodes: Box<dyn Nodes>) -> Self {
        Self { nodes, initial_states: Vec::new(), startup_panic: None }
    }
}

impl Nodes for CatchPanics {
    fn off(&mut self, node: NodeId) -> StateId {
        let state = self.nodes.off(node);
        self.initial_states.push(state);
        state
    }

    fn step(&mut self, state: StateId, input: Input) -> Step {
        self.observed_step(state, input).0
    }

    fn observed_step(&mut self, state: StateId, input: Input) -> (Step, Observations) {
        catch_panic(|| self.nodes.observed_step(state, input)).unwrap_or_else(|panic| {
            let text = panic.to_string();
            if input == Input::Boot && self.initial_states.contains(&state) {
                self.startup_panic = Some(Violation::Invariant { name: PANIC_INVARIANT, text: text.clone() });
            }
            let broken = Some((PANIC_INVARIANT, text));
            (Step { next: state, sends: Vec::new(), answers: Vec::new(), broken }, Observations::default())
        })
    }

    fn broken_promise(&mut self, state: StateId, message: MessageId) -> Option<Violation> {
        catch_panic(|| self.nodes.broken_promise(state, message)).unwrap_or_else(|panic| {
            Some(Violation::Invariant { name: PANIC_INVARIANT, text: panic.to_string() })
        })
    }

    fn glance(&self, state: StateId) -> &NodeSummary {
        self.nodes.glance(state)
    }

    fn ends(&self, message: MessageId) -> (NodeId, NodeId) {
        self.nodes.ends(message)
    }

    fn kind(&self, message: MessageId) -> String {
        self.nodes.kind(message)
    }

    fn next_timer(&mut self, state: StateId) -> Option<String> {
        self.nodes.next_timer(state)
    }

    fn answer(&self, index: u16) -> &Answer {
        self.nodes.answer(index)
    }

    fn moment(&mut self, time: VirtualTime) -> u16 {
        self.nodes.moment(time)
    }

    fn counts(&self) -> Counts {
        self.nodes.counts()
    }
}
