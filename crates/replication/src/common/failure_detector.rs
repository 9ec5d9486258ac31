//! A failure detector that tracks two-way connectivity between nodes.
//!
//! ```text
//! n1 hears from n2 and n3.    n2 hears from n1 and n3.    n3 hears from no node.
//! n1 and n2 are connected. n1 and n3 are not, although n1 receives n3's heartbeats.
//! ```
//!
//! Partitions can be asymmetric or partial, and a node that can send but not receive looks healthy to a
//! simple heartbeat detector. Each node therefore periodically broadcasts the set of nodes that it has
//! recently heard from. Two nodes are *connected* if each hears from the other, and decisions about leaders
//! and membership count only connected nodes (Alfatafta et al., *Toward a Generic Fault Tolerance Technique
//! for Partial Network Partitioning*, OSDI 2020, section 5; Ng, Haridi and Carbone, *Omni-Paxos*, EuroSys
//! 2023, section 4).
//!
//! A node that has just booted has not exchanged any heartbeats yet, so it assumes that all peers are
//! reachable until the first timeout expires.

use std::sync::Arc;

use anachron_node::{Context, Replica};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

/// One node's view of the connectivity of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FailureDetector {
    me: NodeId,
    /// A peer is suspected after this long without a heartbeat.
    timeout: VirtualDuration,
    booted_at: VirtualTime,
    peers: SortedMap<NodeId, Peer>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Peer {
    /// When the peer's last heartbeat arrived, by the local clock.
    last_heard: VirtualTime,
    /// The nodes that the peer hears from, or `None` before its first heartbeat.
    hears: Option<Arc<[NodeId]>>,
}

impl FailureDetector {
    /// Creates a failure detector at boot.
    pub fn new<R: Replica>(timeout: VirtualDuration, cx: &Context<'_, R>) -> Self {
        let booted_at = cx.now();
        let peers = cx.peers().map(|peer| (peer, Peer { last_heard: booted_at, hears: None })).collect();
        Self { me: cx.me(), timeout, booted_at, peers }
    }

    /// Records a heartbeat, in which `from` lists the nodes that it hears from.
    pub(crate) fn record_heartbeat(&mut self, from: NodeId, hears: &Arc<[NodeId]>, now: VirtualTime) {
        self.peers.insert(from, Peer { last_heard: now, hears: Some(Arc::clone(hears)) });
    }

    /// Returns the peers that this node has recently heard from, to be included in its heartbeats.
    pub(crate) fn live_peers(&self, now: VirtualTime) -> Arc<[NodeId]> {
        self.peers.keys().copied().filter(|&peer| self.is_live(peer, now)).collect()
    }

    /// Returns whether the two nodes hear from each other, as far as this node knows.
    pub fn are_connected(&self, first: NodeId, second: NodeId, now: VirtualTime) -> bool {
        first == second || self.hears_from(first, second, now) && self.hears_from(second, first, now)
    }

    /// Returns whether a peer has reported that it hears from this node. Just after a boot, a connection is merely assumed.
    pub(crate) fn has_confirmed(&self, peer: NodeId) -> bool {
        let hears = self.peers.get(&peer).and_then(|peer| peer.hears.as_ref());
        hears.is_some_and(|hears| hears.contains(&self.me))
    }

    fn is_live(&self, peer: NodeId, now: VirtualTime) -> bool {
        self.peers.get(&peer).is_some_and(|peer| now.since(peer.last_heard) <= self.timeout)
    }

    fn hears_from(&self, receiver: NodeId, sender: NodeId, now: VirtualTime) -> bool {
        if receiver == self.me {
            return self.is_live(sender, now);
        }
        // Peers cannot have heard from this node while it was down, so allow a grace period after boot.
        let in_grace_period = sender == self.me && now.since(self.booted_at) <= self.timeout;
        let reports_sender = |peer: &Peer| peer.hears.as_ref().is_none_or(|hears| hears.contains(&sender));
        self.is_live(receiver, now)
            && (in_grace_period || self.peers.get(&receiver).is_some_and(reports_sender))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    fn node(number: u16) -> NodeId {
        NodeId(number - 1)
    }

    /// Returns the detector of n4, which booted at 0 ms and received a heartbeat from every peer at 90 ms.
    fn detector(reports: [&[u16]; 3]) -> FailureDetector {
        let peer = |hears: &[u16]| Peer {
            last_heard: VirtualTime(90 * MS),
            hears: Some(hears.iter().copied().map(node).collect()),
        };
        FailureDetector {
            me: node(4),
            timeout: VirtualDuration::millis(50),
            booted_at: VirtualTime::ZERO,
            peers: (1..).map(node).zip(reports.map(peer)).collect(),
        }
    }

    #[test]
    fn connectivity_requires_both_directions() {
        // n3 hears only from n1. n2 hears from n1, but n1 does not hear from n2.
        let detector = detector([&[3, 4], &[1, 3, 4], &[1]]);
        let now = VirtualTime(100 * MS);
        let connected = |first, second| detector.are_connected(node(first), node(second), now);
        assert!(connected(1, 3) && connected(3, 1) && connected(1, 4) && connected(4, 2));
        assert!(!connected(1, 2) && !connected(2, 3) && !connected(3, 4) && !connected(4, 3));
        // After the timeout, every peer is suspected.
        let later = VirtualTime(200 * MS);
        assert!(!detector.are_connected(node(1), node(4), later) && detector.live_peers(later).is_empty());
        assert_eq!(detector.live_peers(now).len(), 3);
    }

    #[test]
    fn restarted_node_has_grace_period() {
        let mut detector = detector([&[2, 3], &[1, 3], &[1, 2]]);
        let now = VirtualTime(100 * MS);
        assert!(!detector.are_connected(node(4), node(1), now));
        detector.booted_at = VirtualTime(80 * MS);
        assert!(detector.are_connected(node(4), node(1), now));
    }
}
