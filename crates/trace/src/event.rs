//! The events of a trace.

use std::fmt;

use anachron_node::{Change, Datum, Entry, StepFact, Summary, Version};
use anachron_vocabulary::{
    ClientId, Endpoint, Key, NodeId, Operation, OperationId, OperatorCommand, Outcome, VirtualTime,
};

/// Identifies a message in flight. A duplicate gets a new ID.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct MessageId(pub u64);

/// An event in a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The simulation time of the event, as opposed to a reading of a node's clock.
    pub time: VirtualTime,
    /// The simulation step: the number of deliveries, timers, faults and other inputs processed so far.
    pub step: u64,
    /// The kind of event and its data.
    pub what: EventKind,
}

impl Event {
    /// Estimates the memory needed to store this event, in bytes.
    pub(crate) fn estimated_size(&self) -> usize {
        // A growing `Vec` may have up to twice the capacity that it needs.
        let inline_size = 2 * size_of::<Self>();
        let datum_size = |datum: &Datum| match datum {
            Datum::Versions(versions) => versions.len() * (size_of::<Version>() + ALLOCATION_OVERHEAD),
            Datum::Entry(_) => size_of::<Entry>() + ALLOCATION_OVERHEAD,
            _ => 0,
        };
        inline_size
            + match &self.what {
                EventKind::Sent { label, summary, operations, .. } => {
                    let carried: usize = summary.carries.iter().map(|(_, carried)| datum_size(carried)).sum();
                    let lists = size_of_val(&*summary.carries)
                        + size_of_val(&*summary.requests)
                        + size_of_val(&**operations);
                    label.len() + lists + carried + ALLOCATION_OVERHEAD
                }
                EventKind::Facts { changed, .. } => {
                    let data: usize =
                        changed.iter().filter_map(|(_, changed)| changed.as_ref()).map(datum_size).sum();
                    size_of_val(&**changed) + data + ALLOCATION_OVERHEAD
                }
                // The lists and texts of a fact take about as much as two changes.
                EventKind::StepFact { .. } => 2 * size_of::<Change>() + ALLOCATION_OVERHEAD,
                _ => ALLOCATION_OVERHEAD,
            }
    }
}

/// An allowance for small heap allocations and allocator overhead, in bytes.
const ALLOCATION_OVERHEAD: usize = 64;

/// The reason a message was not delivered, determined at its arrival time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Loss {
    /// The link dropped the message at random.
    Dropped,
    /// The link was down when the message was due to arrive.
    Cut,
    /// The receiver was down.
    ReceiverDown,
}

impl fmt::Display for Loss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Dropped => "dropped",
            Self::Cut => "link cut",
            Self::ReceiverDown => "receiver down",
        })
    }
}

/// The kind of an [`Event`], with its data.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EventKind {
    /// A client called an operation.
    Call {
        /// The client.
        client: ClientId,
        /// The operation's index in the history.
        id: OperationId,
        /// The key of the object that the operation acts on.
        key: Key,
        /// The operation.
        operation: Operation,
    },
    /// A client received a result or gave up.
    Return {
        /// The client.
        client: ClientId,
        /// The operation's index in the history.
        id: OperationId,
        /// The outcome as known to the client.
        outcome: Outcome,
    },
    /// A message was sent.
    Sent {
        /// The message's ID.
        message: MessageId,
        /// The sender.
        from: Endpoint,
        /// The receiver.
        to: Endpoint,
        /// The message as text.
        label: String,
        /// The message as structured data.
        summary: Summary,
        /// The operations whose requests the message carries or responds to.
        operations: Vec<OperationId>,
    },
    /// A message was delivered.
    Delivered {
        /// The message's ID.
        message: MessageId,
    },
    /// A message was lost.
    Lost {
        /// The message's ID.
        message: MessageId,
        /// The reason.
        why: Loss,
    },
    /// A timer fired.
    Timer {
        /// The node.
        node: NodeId,
        /// The timer as text.
        label: String,
    },
    /// A node appended a record to its journal. The record is not yet durable.
    Appended {
        /// The node.
        node: NodeId,
        /// The record as text.
        label: String,
    },
    /// A sync completed.
    Synced {
        /// The node.
        node: NodeId,
        /// The position up to which the journal is durable. Positions also count records lost in crashes.
        records: u64,
    },
    /// A node crashed.
    Crashed {
        /// The node.
        node: NodeId,
        /// The number of journal records lost. These include synced records only if the disk was wiped or is
        /// faulty.
        lost_records: u64,
    },
    /// A node started.
    Booted {
        /// The node.
        node: NodeId,
        /// The number of times the node has booted, including this one.
        boot: u32,
    },
    /// A node was paused. Its inputs are queued until it resumes.
    Paused {
        /// The node.
        node: NodeId,
    },
    /// A paused node resumed.
    Resumed {
        /// The node.
        node: NodeId,
    },
    /// A node's role, term or commit index changed.
    Role {
        /// The node.
        node: NodeId,
        /// The role, such as `leader` or `follower`.
        role: &'static str,
        /// The term, epoch, view or ballot.
        term: u64,
        /// The number of log entries that the node knows to be committed.
        commit: u64,
        /// Whether this is a leader role, which at most one node may have in each term.
        leads: bool,
    },
    /// A node applied updates to its state machine. All nodes must apply the same updates in the same order.
    Applied {
        /// The node.
        node: NodeId,
        /// The total number of updates that the node has applied.
        changes: u64,
        /// An order-dependent digest of the updates.
        digest: u64,
    },
    /// Properties of a node's state changed, such as a stored value, its log, its version vector or a lease.
    Facts {
        /// The node.
        node: NodeId,
        /// The changed properties, with `None` for removed ones. A [`State`](anachron_node::State) can apply
        /// them.
        changed: Vec<Change>,
    },
    /// A replica stated a fact about its current step, for the explanation of the run.
    StepFact {
        /// The node.
        node: NodeId,
        /// The fact.
        fact: StepFact,
    },
    /// A replica emitted a note: a human-readable message that explains what it is doing.
    Note {
        /// The node.
        node: NodeId,
        /// The note.
        text: String,
    },
    /// A node reported an invariant violation.
    Broken {
        /// The node.
        node: NodeId,
        /// The invariant's name, such as `Election Safety`.
        invariant: &'static str,
        /// A description of the violation.
        text: String,
        /// The source position as `file:line:column`, if the violation is a panic.
        location: Option<String>,
    },
    /// A fault began. An instantaneous fault, such as a clock step, ends at the same time.
    FaultBegins {
        /// The fault's index in the schedule.
        fault: usize,
        /// A description of the fault.
        label: String,
        /// The affected nodes. Empty if the fault affects only clients.
        nodes: Vec<NodeId>,
        /// The nodes that the fault isolates from the rest, such as the smaller side of a partition.
        separates: Vec<NodeId>,
        /// The directed links between nodes that the fault takes down.
        cuts: Vec<(NodeId, NodeId)>,
    },
    /// A fault ended.
    FaultEnds {
        /// The fault's index in the schedule.
        fault: usize,
    },
    /// An operator sent a command to a node.
    Operator {
        /// The node.
        node: NodeId,
        /// The command as text.
        label: String,
        /// The command.
        command: OperatorCommand,
    },
}
