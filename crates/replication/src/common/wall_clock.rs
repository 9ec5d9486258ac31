//! Wall-clock timestamps, which Cassandra and many other databases use to order writes.
//!
//! They need no state and no messages, but are unreliable. Clocks are skewed, drift and jump, so a causally
//! later write may get a smaller timestamp and be silently lost (Kyle Kingsbury, *The trouble with
//! timestamps*; DDIA §8, figure 8-3).

use std::fmt;

use anachron_node::{Clock, Datum};
use anachron_vocabulary::NodeId;

use super::{Encoder, Timestamp, TimestampClock};

/// A wall-clock timestamp. A node may issue the same one twice if its clock stalls or jumps backwards. Of
/// two writes with the same timestamp, the one with the greater value wins, as in Cassandra.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WallTimestamp {
    /// The clock reading in nanoseconds. It can be negative if the clock is behind.
    pub nanoseconds: i64,
    /// The issuing node.
    pub node: NodeId,
}

/// The default timestamp precedes every write.
impl Default for WallTimestamp {
    fn default() -> Self {
        Self { nanoseconds: i64::MIN, node: NodeId(0) }
    }
}

/// Formats as `25.4 ms@n1`. The default timestamp is `0`.
impl fmt::Debug for WallTimestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::default() {
            return f.write_str("0");
        }
        write!(f, "{}@{}", format_millis(self.nanoseconds), self.node)
    }
}

/// Formats a clock reading in milliseconds, without rounding.
pub(super) fn format_millis(nanoseconds: i64) -> String {
    let sign = if nanoseconds < 0 { "-" } else { "" };
    let (millis, nanos) = (nanoseconds.unsigned_abs() / 1_000_000, nanoseconds.unsigned_abs() % 1_000_000);
    let decimals = format!("{nanos:06}");
    match decimals.trim_end_matches('0') {
        "" => format!("{sign}{millis} ms"),
        decimals => format!("{sign}{millis}.{decimals} ms"),
    }
}

impl Timestamp for WallTimestamp {
    const IS_UNIQUE: bool = false;

    fn shows_more(self, other: Self) -> bool {
        self.nanoseconds > other.nanoseconds
    }

    fn node(self) -> NodeId {
        self.node
    }

    fn encode(self, encoder: &mut Encoder) {
        encoder.signed(self.nanoseconds);
        encoder.number(u64::from(self.node.0));
    }

    fn clock(self) -> Clock {
        match self.nanoseconds {
            i64::MIN => Clock::Stamp { counter: 0, node: self.node },
            nanoseconds => Clock::Wall { nanoseconds, counter: 0, node: self.node },
        }
    }
}

/// A stateless clock that timestamps writes with the node's wall-clock time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct WallClock;

impl TimestampClock for WallClock {
    type Stamp = WallTimestamp;

    fn stamp(&mut self, node: NodeId, wall_clock: i64) -> WallTimestamp {
        WallTimestamp { nanoseconds: wall_clock, node }
    }

    fn observe(&mut self, _: WallTimestamp) {}

    fn shows(&self) -> Option<Datum> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_write_can_have_smaller_timestamp() {
        let mut clock = WallClock;
        let first = clock.stamp(NodeId(0), 140_000_000);
        clock.observe(first);
        let second = clock.stamp(NodeId(2), 120_500_000);
        assert!(second < first && WallTimestamp::default() < second);
        assert_eq!(format!("{first:?} {second:?} {:?}", WallTimestamp::default()), "140 ms@n1 120.5 ms@n3 0");
        assert_eq!(format_millis(-1), "-0.000001 ms");
    }
}
