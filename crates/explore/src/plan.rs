//! The definition of a bounded model: its clients' calls and its limits on faults.

use anachron_node::Answer;
use anachron_vocabulary::NodeId;

/// A bounded model to explore.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The number of nodes.
    pub nodes: u16,
    /// The clients' calls, indexed by [`Input::Request`](crate::Input::Request). Each client makes its calls
    /// in this order, one at a time.
    pub calls: Vec<Call>,
    /// The target of each operator command, in order.
    pub commands: Vec<NodeId>,
    /// What may happen once, at any time and in any order. There are at most [`MAX_INCIDENTS`], and none beside `commands`.
    pub incidents: Vec<(NodeId, Incident)>,
    /// The limits on timeouts and crashes.
    pub bounds: Bounds,
    /// The clock model.
    pub clocks: Clocks,
    /// Whether links deliver messages in FIFO order.
    pub links_keep_order: bool,
    /// Whether the search also stops at a violation of a protocol invariant.
    pub invariants: bool,
}

/// The maximum length of [`Plan::incidents`].
pub const MAX_INCIDENTS: usize = 16;

/// Something that a step of a script does to a node. It does not count towards the [`Bounds`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Incident {
    /// The operator command with this index arrives.
    Command(u16),
    /// The node's failure timer fires, after so long that no node trusts the old leader.
    Timeout,
    /// The node crashes. It may restart at any time.
    Crash,
}

/// One call by a client.
#[derive(Clone, Debug)]
pub struct Call {
    /// The index of the client.
    pub client: usize,
    /// The nodes to which the client may send the call.
    pub nodes: Vec<NodeId>,
}

/// Limits on the number of timeouts and crashes along one path.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Bounds {
    /// The maximum number of timeouts, across all nodes. Timers that are already due at the end of a step fire
    /// within that step and do not count.
    pub timeouts: u8,
    /// The maximum number of crashes.
    pub crashes: u8,
}

/// The relationship between the nodes' clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Clocks {
    /// Clocks run at arbitrary rates, so any node's next timer can fire at any point.
    Own,
    /// Clocks are synchronized, so timers fire in deadline order across all nodes. Leases require this.
    Shared,
}

/// A state machine that checks the history that clients observe. State 0 is the empty history.
pub trait ResponseChecker {
    /// Returns the state after `call` is made.
    fn call(&mut self, state: u32, call: u16) -> u32;

    /// Returns the state after `call` receives `answer`, or `None` if no correct object could have responded
    /// that way.
    fn answer(&mut self, state: u32, call: u16, answer: &Answer) -> Option<u32>;
}
