//! The search's interface to nodes, in which states, messages and responses are integer IDs.
//!
//! ```text
//! nodes.step(state 7, message 12)   → state 9, sending messages 14 and 15
//! ```
//!
//! A million global states typically contain only hundreds or thousands of distinct node states. Each node
//! transition is therefore computed once by the replica and then cached.

use anachron_node::Answer;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::observations::Observations;
use crate::report::Violation;

/// Identifies a state of one node, including its disk and timers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct StateId(pub u32);

/// Identifies a message between two nodes. Messages with the same sender, receiver and payload share an ID.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MessageId(pub u32);

/// The event that triggers a node's step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Input {
    /// The node boots from the contents of its disk.
    Boot,
    /// The node crashes and loses its unsynced data.
    Crash,
    /// The node's oldest pending sync completes.
    Sync,
    /// The node's earliest timer fires.
    Timer,
    /// A message arrives.
    Message(MessageId),
    /// The client request with this index in the plan arrives.
    Request(u16),
    /// The operator command with this index in the plan arrives.
    Command(u16),
    /// The clock advances to the time with this ID. Nothing else happens.
    Wait(u16),
    /// The clock advances by the time with this ID, and every timer becomes that much later.
    Postpone(u16),
    /// The node's failure timer fires at once, until the node sends a message or changes its role.
    Suspect,
}

impl Input {
    /// Encodes the input as a non-zero word for use as a table key. The top four bits hold the variant.
    #[inline]
    pub(crate) fn encode(self) -> u32 {
        let (tag, index) = match self {
            Self::Boot => (1, 0),
            Self::Crash => (2, 0),
            Self::Sync => (3, 0),
            Self::Timer => (4, 0),
            Self::Message(MessageId(index)) => (5, index),
            Self::Request(index) => (6, u32::from(index)),
            Self::Command(index) => (7, u32::from(index)),
            Self::Wait(index) => (8, u32::from(index)),
            Self::Postpone(index) => (9, u32::from(index)),
            Self::Suspect => (10, 0),
        };
        assert!(index < 1 << 28, "too many distinct messages to encode");
        tag << 28 | index
    }
}

/// The result of one node's step.
#[derive(Clone, Debug)]
pub struct Step {
    /// The resulting state.
    pub next: StateId,
    /// The messages sent.
    pub sends: Vec<MessageId>,
    /// The responses sent, as pairs of a call index and a response ID.
    pub answers: Vec<(u16, u16)>,
    /// The name and description of an invariant violation that the replica reported.
    pub broken: Option<(&'static str, String)>,
}

/// The properties of a node state that are available without running its replica.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeSummary {
    /// Whether the node is running.
    pub is_up: bool,
    /// The number of pending syncs.
    pub syncs: usize,
    /// The deadline of the earliest timer, on the node's local clock.
    pub due: Option<VirtualTime>,
    /// The time until the timer that detects a failed leader is due, if one is set.
    pub until_suspicion: Option<VirtualDuration>,
    /// The node's local time.
    pub now: VirtualTime,
    /// The term in which the node is the leader, or `None` if it is not a leader.
    pub leads: Option<u64>,
    /// The number of updates applied and their digest, if the strategy applies the same sequence on all
    /// nodes.
    pub applied: Option<(u64, u64)>,
    /// A digest of each prefix of the committed log. Empty if the replica exposes no log or has compacted it.
    pub committed: Vec<u64>,
}

/// The transition function of a cluster's nodes, independent of their strategy.
pub trait Nodes {
    /// Returns the state of a node that has never run.
    fn off(&mut self, node: NodeId) -> StateId;

    /// Applies `input` to a node in `state`.
    fn step(&mut self, state: StateId, input: Input) -> Step;

    /// Like [`step`](Self::step), but also returns what the step shows to the checks of invariants.
    fn observed_step(&mut self, state: StateId, input: Input) -> (Step, Observations) {
        (self.step(state, input), Observations::default())
    }

    /// Returns the violation if a node in `state` does not [uphold](anachron_node::Replica::upholds) a message that it has sent.
    fn broken_promise(&mut self, state: StateId, message: MessageId) -> Option<Violation> {
        let _ = (state, message);
        None
    }

    /// Returns the summary of `state`.
    fn glance(&self, state: StateId) -> &NodeSummary;

    /// Returns the sender and receiver of `message`.
    fn ends(&self, message: MessageId) -> (NodeId, NodeId);

    /// Returns a short name for the kind of `message`, such as `RequestVote`.
    fn kind(&self, message: MessageId) -> String;

    /// Returns the name of the timer that fires next in `state`, if it is known.
    fn next_timer(&mut self, state: StateId) -> Option<String> {
        let _ = state;
        None
    }

    /// Returns the response with the given ID.
    fn answer(&self, id: u16) -> &Answer;

    /// Returns the ID of `time`, for use in [`Input::Wait`] and [`Input::Postpone`].
    fn moment(&mut self, time: VirtualTime) -> u16;

    /// Returns the number of states, messages and steps so far.
    fn counts(&self) -> Counts;

    /// Offsets each node's wall clock by a number of nanoseconds, and returns whether that is supported. Call it before any
    /// other method.
    fn set_clock_offsets(&mut self, offsets: &[i64]) -> bool {
        offsets.iter().all(|&offset| offset == 0)
    }
}

/// The numbers of node states, messages and steps in a search, across all nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Counts {
    /// The number of distinct node states.
    pub states: usize,
    /// The number of distinct messages.
    pub messages: usize,
    /// The number of steps that replicas executed, including replays.
    pub steps: u64,
}
