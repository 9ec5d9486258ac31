//! Epochs, which identify and order periods of leadership.

use std::fmt;

use anachron_vocabulary::NodeId;

/// One leader's period of leadership. A greater epoch is newer.
///
/// A number alone would not be unique. Two operators may promote two nodes concurrently, so the epoch
/// includes the leader. A restarted leader may also have lost the end of its log, and could then write a
/// different entry with the same epoch and index. Each restart therefore starts a new incarnation, whose
/// epoch is newer than the previous incarnation's but older than any epoch with a higher number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Epoch {
    /// Increases with each change of leader.
    pub number: u64,
    /// The leader of this epoch.
    pub leader: NodeId,
    /// Starts at 1 and increases each time the leader restarts. In `in_sync`, it is the leader's boot count
    /// at the time of its election.
    pub incarnation: u32,
}

impl Epoch {
    /// Returns a cluster's initial epoch.
    pub fn first(leader: NodeId) -> Self {
        Self { number: 1, leader, incarnation: 1 }
    }

    /// Returns the same leader's epoch after a restart.
    pub(super) fn next_incarnation(self) -> Self {
        Self { incarnation: self.incarnation + 1, ..self }
    }
}

/// Formats as `2@n3`, or `2@n3+1` after the leader's first restart.
impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.number, self.leader)?;
        if self.incarnation > 1 {
            write!(f, "+{}", self.incarnation - 1)?;
        }
        Ok(())
    }
}

impl fmt::Debug for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epochs_are_ordered_by_number_then_leader_then_incarnation() {
        let first = Epoch::first(NodeId(1));
        let restarted = first.next_incarnation();
        let other_leader = Epoch { number: 1, leader: NodeId(2), incarnation: 1 };
        let next = Epoch { number: 2, leader: NodeId(0), incarnation: 1 };
        assert!(first < restarted && restarted < other_leader && other_leader < next);
        assert_eq!(format!("{first} {restarted} {next:?}"), "1@n2 1@n2+1 2@n1");
    }
}
