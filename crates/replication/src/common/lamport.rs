//! Lamport clocks and timestamps (Lamport, *Time, Clocks, and the Ordering of Events in a Distributed
//! System*, CACM 1978).

use std::fmt;

use anachron_vocabulary::NodeId;

/// A Lamport timestamp, totally ordered by counter and then by node (the paper's `⇒`).
///
/// Timestamps order writes, but cannot show whether two writes are concurrent.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LamportTimestamp {
    /// The value of the logical clock.
    pub counter: u64,
    /// The issuing node. A node never reuses a counter, so timestamps are unique.
    pub node: NodeId,
}

impl LamportTimestamp {
    /// The timestamp that precedes every write.
    pub const ZERO: Self = Self { counter: 0, node: NodeId(0) };
}

impl Default for LamportTimestamp {
    fn default() -> Self {
        Self::ZERO
    }
}

/// Formats as `2@n1`, or `0` for [`Self::ZERO`].
impl fmt::Debug for LamportTimestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::ZERO { f.write_str("0") } else { write!(f, "{}@{}", self.counter, self.node) }
    }
}

/// What a Lamport clock does when its node receives a higher counter. Both rules order a receipt before the node's next write.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum ReceiveRule {
    /// It takes that counter, so only writes count as events.
    #[default]
    Maximum,
    /// It takes that counter plus one, so the receipt counts as an event too.
    MaximumPlusOne,
}

/// One node's logical clock.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct LamportClock {
    counter: u64,
}

impl LamportClock {
    /// Returns the current value of the clock.
    pub fn counter(self) -> u64 {
        self.counter
    }

    /// Advances the clock for a local event and returns the event's timestamp (rule IR1).
    pub fn tick(&mut self, node: NodeId) -> LamportTimestamp {
        self.counter += 1;
        LamportTimestamp { counter: self.counter, node }
    }

    /// Advances the clock so that later events are ordered after `timestamp` (rule IR2). The paper also
    /// timestamps the receive event itself, which [`receive`](Self::receive) can do.
    pub fn observe(&mut self, timestamp: LamportTimestamp) {
        self.counter = self.counter.max(timestamp.counter);
    }

    /// Advances the clock past a timestamp from another node, by one of the two rules.
    pub fn receive(&mut self, timestamp: LamportTimestamp, rule: ReceiveRule) {
        if timestamp.counter > self.counter {
            self.counter = timestamp.counter + u64::from(rule == ReceiveRule::MaximumPlusOne);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_after_receive_has_greater_timestamp() {
        let (mut sender, mut receiver) = (LamportClock::default(), LamportClock::default());
        sender.tick(NodeId(1));
        let sent = sender.tick(NodeId(1));
        receiver.observe(sent);
        let after = receiver.tick(NodeId(0));
        assert!(after > sent);
        assert_eq!(format!("{sent:?} {after:?} {:?}", LamportTimestamp::ZERO), "2@n2 3@n1 0");
        // An old message does not turn the clock back.
        receiver.observe(LamportTimestamp { counter: 1, node: NodeId(1) });
        assert_eq!(receiver.counter(), 3);
    }

    #[test]
    fn equal_counters_are_ordered_by_node() {
        let timestamp = |counter, node| LamportTimestamp { counter, node: NodeId(node) };
        assert!(timestamp(1, 1) > timestamp(1, 0) && timestamp(2, 0) > timestamp(1, 1));
    }
}
