//! Hybrid logical clocks (Kulkarni, Demirbas, Madappa, Avva and Leone, *Logical Physical Clocks and Consistent
//! Snapshots in Globally Distributed Databases*, OPODIS 2014, figure 5).
//!
//! A hybrid timestamp stays close to the wall clock, but is greater than every timestamp that its node has
//! observed. `l` is the largest wall-clock reading observed, and `c` counts the events since `l` last
//! changed. The clock therefore satisfies Lamport's clock condition while tracking real time, and a wall
//! clock that is behind only increases the counter. A write from a node whose clock is ahead can still win
//! against a later write that has not observed it.

use std::fmt;

use anachron_node::{Clock, Datum};
use anachron_vocabulary::NodeId;

use super::wall_clock::format_millis;
use super::{Encoder, Timestamp, TimestampClock};

/// A hybrid logical timestamp `(l, c)` and the node that issued it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct HybridTimestamp {
    /// The paper's `l`: the largest wall-clock reading that the node had observed, in nanoseconds.
    pub wall: i64,
    /// The paper's `c`: the number of events since `l` last changed.
    pub logical: u64,
    /// The issuing node. A node never issues the same timestamp twice.
    pub node: NodeId,
}

/// The default timestamp precedes every write.
impl Default for HybridTimestamp {
    fn default() -> Self {
        Self { wall: i64::MIN, logical: 0, node: NodeId(0) }
    }
}

/// Formats as `140 ms+1@n3`, omitting a zero counter. The default timestamp is `0`.
impl fmt::Debug for HybridTimestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::default() {
            return f.write_str("0");
        }
        f.write_str(&format_millis(self.wall))?;
        if self.logical > 0 {
            write!(f, "+{}", self.logical)?;
        }
        write!(f, "@{}", self.node)
    }
}

impl Timestamp for HybridTimestamp {
    fn shows_more(self, other: Self) -> bool {
        (self.wall, self.logical) > (other.wall, other.logical)
    }

    fn node(self) -> NodeId {
        self.node
    }

    fn encode(self, encoder: &mut Encoder) {
        encoder.signed(self.wall);
        encoder.number(self.logical);
        encoder.number(u64::from(self.node.0));
    }

    fn clock(self) -> Clock {
        let Self { wall, logical, node } = self;
        match wall {
            i64::MIN => Clock::Stamp { counter: 0, node },
            nanoseconds => Clock::Wall { nanoseconds, counter: logical, node },
        }
    }
}

/// One node's hybrid clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct HybridClock {
    latest: HybridTimestamp,
}

impl TimestampClock for HybridClock {
    type Stamp = HybridTimestamp;

    /// Figure 5, "send or local event".
    fn stamp(&mut self, node: NodeId, wall_clock: i64) -> HybridTimestamp {
        let HybridTimestamp { wall, logical, .. } = self.latest;
        self.latest = if wall_clock > wall {
            HybridTimestamp { wall: wall_clock, logical: 0, node }
        } else {
            HybridTimestamp { wall, logical: logical + 1, node }
        };
        self.latest
    }

    /// Figure 5, "receive event", except that the receive event itself needs no timestamp here.
    fn observe(&mut self, timestamp: HybridTimestamp) {
        if timestamp.shows_more(self.latest) {
            self.latest = timestamp;
        }
    }

    fn shows(&self) -> Option<Datum> {
        Some(self.latest.clock().into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_node::Random;

    const MS: i64 = 1_000_000;

    /// As in DDIA figure 8-3, the second write happens later, but its wall clock reads 20 ms earlier.
    #[test]
    fn causally_later_write_has_greater_timestamp_despite_skew() {
        let (mut ahead, mut behind) = (HybridClock::default(), HybridClock::default());
        let first = ahead.stamp(NodeId(0), 140 * MS);
        behind.observe(first);
        let second = behind.stamp(NodeId(2), 120 * MS);
        assert!(second > first);
        assert_eq!(format!("{first:?} {second:?} {:?}", behind.latest), "140 ms@n1 140 ms+1@n3 140 ms+1@n3");
        // Once the wall clock catches up, the counter is reset.
        assert_eq!(format!("{:?}", behind.stamp(NodeId(2), 141 * MS)), "141 ms@n3");
    }

    /// Theorems 1 and 2 of the paper: causality is preserved, and `l` is bounded by the wall-clock readings.
    #[test]
    fn timestamps_preserve_causality_and_track_wall_clocks() {
        let mut random = Random::new(1, 0);
        let mut clocks = [HybridClock::default(); 3];
        let mut wall_clocks = [0_i64, 50 * MS, -20 * MS];
        let mut observed = [HybridTimestamp::default(); 3];
        let mut largest = i64::MIN;
        for _ in 0..20_000 {
            let sender = usize::try_from(random.below(3)).expect("the index fits in usize");
            let receiver = usize::try_from(random.below(3)).expect("the index fits in usize");
            // Wall clocks drift, stall and occasionally jump backwards.
            wall_clocks[sender] +=
                [0, MS, 3 * MS, -5 * MS][usize::try_from(random.below(4)).expect("the index fits in usize")];
            largest = largest.max(wall_clocks[sender]);
            let timestamp = clocks[sender].stamp(NodeId::from_index(sender), wall_clocks[sender]);
            assert!(timestamp > observed[sender], "{timestamp:?} after {:?}", observed[sender]);
            assert!(wall_clocks[sender] <= timestamp.wall && timestamp.wall <= largest);
            observed[sender] = timestamp;
            if random.below(2) == 0 {
                clocks[receiver].observe(timestamp);
                observed[receiver] = observed[receiver].max(timestamp);
            }
        }
    }
}
