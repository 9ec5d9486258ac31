//! Traits shared by Lamport, wall-clock and hybrid logical timestamps.
//!
//! A timestamp decides which of two writes wins, in space that is independent of the cluster size. The clocks
//! differ in whether a later write gets a greater timestamp. Lamport and hybrid clocks guarantee it if the
//! later writer has observed the earlier write. Wall clocks guarantee it only if they are synchronized.

use std::fmt::Debug;
use std::hash::Hash;

use anachron_node::{Clock, Datum};
use anachron_vocabulary::NodeId;

use super::{Encoder, LamportClock, LamportTimestamp, ReceiveRule};

/// A totally ordered timestamp of a write.
pub trait Timestamp: Copy + Ord + Hash + Debug + Default {
    /// Whether distinct writes always have distinct timestamps.
    const IS_UNIQUE: bool = true;

    /// Returns whether this timestamp is greater than `other` when the node IDs are ignored.
    fn shows_more(self, other: Self) -> bool;

    /// Returns the node that issued the timestamp.
    fn node(self) -> NodeId;

    /// Encodes the timestamp.
    fn encode(self, encoder: &mut Encoder);

    /// Converts the timestamp for display.
    fn clock(self) -> Clock;
}

/// A clock that timestamps the writes of one node.
pub trait TimestampClock: Debug + Default {
    /// The timestamp type. Its default value precedes every write.
    type Stamp: Timestamp;

    /// Whether timestamps depend on the wall clock.
    const READS_WALL_CLOCK: bool = true;

    /// Issues a timestamp for a new write.
    fn stamp(&mut self, node: NodeId, wall_clock: i64) -> Self::Stamp;

    /// Observes a received timestamp, so that later local writes can be ordered after it.
    fn observe(&mut self, timestamp: Self::Stamp);

    /// Like [`observe`](Self::observe), under a rule that only a Lamport clock has.
    fn receive(&mut self, timestamp: Self::Stamp, _: ReceiveRule) {
        self.observe(timestamp);
    }

    /// Returns the clock's state for display, or `None` if it has none beyond the node's wall clock.
    fn shows(&self) -> Option<Datum>;
}

impl Timestamp for LamportTimestamp {
    fn shows_more(self, other: Self) -> bool {
        self.counter > other.counter
    }

    fn node(self) -> NodeId {
        self.node
    }

    fn encode(self, encoder: &mut Encoder) {
        encoder.number(self.counter);
        encoder.number(u64::from(self.node.0));
    }

    fn clock(self) -> Clock {
        Clock::Stamp { counter: self.counter, node: self.node }
    }
}

impl TimestampClock for LamportClock {
    type Stamp = LamportTimestamp;

    const READS_WALL_CLOCK: bool = false;

    fn stamp(&mut self, node: NodeId, _: i64) -> LamportTimestamp {
        self.tick(node)
    }

    fn observe(&mut self, timestamp: LamportTimestamp) {
        Self::observe(self, timestamp);
    }

    fn receive(&mut self, timestamp: LamportTimestamp, rule: ReceiveRule) {
        Self::receive(self, timestamp, rule);
    }

    fn shows(&self) -> Option<Datum> {
        Some(self.counter().into())
    }
}
