//! Ballot and slot numbers.

use std::fmt;

use anachron_node::Clock;
use anachron_vocabulary::NodeId;

/// A ballot number, which identifies one node's attempt to lead.
///
/// Ballots are ordered by round and then by node, so two nodes never share one (Lamport 2001, section 2.5).
/// A node must also never reuse one of its ballots, even after a restart (see the `persistence` module).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot {
    /// The round number. A candidate chooses a higher round than any that it has seen.
    pub round: u64,
    /// The node that owns the ballot.
    pub node: NodeId,
}

/// An index in the replicated log, starting at 1. Each slot is one instance of the Synod protocol.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct Slot(pub u64);

impl Ballot {
    /// A ballot lower than any that is used.
    pub const ZERO: Self = Self { round: 0, node: NodeId(0) };

    /// Returns the ballot of `node` in the next round.
    #[must_use]
    pub(crate) fn next_for(self, node: NodeId) -> Self {
        Self { round: self.round + 1, node }
    }

    /// Converts the ballot for display.
    pub(super) fn to_clock(self) -> Clock {
        Clock::Ballot { round: self.round, node: self.node }
    }

    /// Encodes the ballot as an order-preserving integer, for a cluster of `nodes` nodes.
    pub fn number(self, nodes: u64) -> u64 {
        if self == Self::ZERO { 0 } else { self.round * nodes + u64::from(self.node.0) }
    }
}

impl Slot {
    /// The position before the first slot.
    pub const ZERO: Self = Self(0);

    /// Returns the next slot.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// Formats as round and node: `2.n1`.
impl fmt::Debug for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.round, self.node)
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
    }
}

/// Formats as a bare number, to keep traces short.
impl fmt::Debug for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ballots_are_ordered_by_round_then_node() {
        let ballot = |round, node| Ballot { round, node: NodeId(node) };
        let ascending = [Ballot::ZERO, ballot(1, 0), ballot(1, 2), ballot(2, 0), ballot(2, 1)];
        assert!(ascending.is_sorted() && ascending.windows(2).all(|pair| pair[0] != pair[1]));
        assert!(ascending.map(|ballot| ballot.number(3)).windows(2).all(|pair| pair[0] < pair[1]));
        assert_eq!(ballot(1, 2).next_for(NodeId(0)), ballot(2, 0));
    }
}
