//! The simulator's state for one node: its clock, journal, timers, active faults and deferred events.

use std::collections::VecDeque;

use anachron_node::{Position, Random};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use crate::clock::Clock;
use crate::journal::Journal;
use crate::replicas::{MessageHandle, Response};
use crate::simulation::{BusyState, NodeFaults, SimEvent};
use crate::timers::Timers;

/// The strategy-independent state of one node.
pub(crate) struct Process {
    /// Whether the replica is running.
    pub(crate) is_up: bool,
    /// The incarnation number, incremented at each boot. Events for an earlier incarnation are ignored.
    pub(crate) incarnation: u32,
    /// The number of active pause faults, plus one while the node is busy with an input.
    pub(crate) pause_count: u32,
    /// The number of this incarnation's syncs whose completion is scheduled.
    pub(crate) pending_syncs: usize,
    /// The number of those syncs, oldest first, that a disk error has cancelled.
    pub(crate) cancelled_syncs: usize,
    /// The end of the journal when the process was last killed, unless the node has crashed since.
    pub(crate) killed_at: Option<Position>,
    pub(crate) faults: NodeFaults,
    pub(crate) clock: Clock,
    pub(crate) journal: Journal,
    pub(crate) timers: Timers,
    pub(crate) random: Random,
    /// Effects that wait for the journal to be durable up to a position, sorted by position and then by
    /// request order.
    pub(crate) after_sync: VecDeque<(Position, AfterSync)>,
    /// The total latency of the writes since the last sync request.
    pub(crate) write_latency: VirtualDuration,
    /// The completion time of the latest sync. Syncs complete in order.
    pub(crate) last_sync: VirtualTime,
    /// The last position reported to the replica as durable.
    pub(crate) synced: Position,
    /// Events that arrived while the node was paused, with their arrival times.
    pub(crate) deferred: VecDeque<(VirtualTime, SimEvent)>,
    /// Processing-time state, present once a busy fault has affected the node.
    pub(crate) busy: Option<Box<BusyState>>,
}

impl Process {
    /// Ends the processing of the current input and decrements `pause_count`. Returns whether the node was
    /// processing an input.
    pub(crate) fn finish_processing(&mut self) -> bool {
        let was_processing = self.is_processing();
        if let Some(busy) = &mut self.busy
            && was_processing
        {
            busy.is_processing = false;
            self.pause_count -= 1;
        }
        was_processing
    }

    fn is_processing(&self) -> bool {
        self.busy.as_ref().is_some_and(|busy| busy.is_processing)
    }

    /// Returns the number of active pause faults.
    pub(crate) fn pause_faults(&self) -> u32 {
        self.pause_count - u32::from(self.is_processing())
    }
}

/// An effect that waits for a sync.
pub(crate) enum AfterSync {
    Send(NodeId, MessageHandle),
    Reply(Box<Response>),
}
