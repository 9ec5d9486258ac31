//! Anti-entropy: pairs of nodes compare their data and exchange what is missing (Demers et al., *Epidemic
//! Algorithms for Replicated Database Maintenance*, PODC 1987; with Merkle trees: Dynamo §4.7).
//!
//! In the simplest form, a node pushes all of its data to a random peer. With Merkle trees, it sends the root
//! digest and the two nodes take turns descending the tree. The exchange is stateless, so a lost message only
//! postpones the repair until a later exchange. Only keys for which both nodes are preferred replicas are
//! compared.

use std::sync::Arc;

use anachron_node::Context;
use anachron_vocabulary::{Key, NodeId};

use super::merkle::{MerkleTree, Subtree, leaf_contains};
use super::{AntiEntropy, Leaderless, Message, Timer, VersionsOf};
use crate::common::Versioning;

impl<V: Versioning> Leaderless<V> {
    /// Sets the gossip timer if anti-entropy is enabled.
    pub(super) fn schedule_gossip(&mut self, cx: &mut Context<'_, Self>) {
        if let Some(interval) = self.config.gossip_interval
            && cx.nodes() > 1
        {
            cx.set_timer(Timer::Gossip, interval);
        }
    }

    /// Starts an anti-entropy exchange with a random peer, and schedules the next one.
    pub(super) fn gossip(&mut self, cx: &mut Context<'_, Self>) {
        self.schedule_gossip(cx);
        let peer_count = cx.nodes() as u64 - 1;
        let choice = cx.random().below(peer_count);
        let peer = cx.peers().nth(usize::try_from(choice).expect("a peer index fits in usize"));
        let peer = peer.expect("the index is below the peer count");
        let message = match self.config.anti_entropy {
            AntiEntropy::Everything => {
                let registers = self.shared_with(peer, cx);
                Message::Gossip {
                    registers: registers.map(|(key, versions)| (key, versions.clone())).collect(),
                }
            }
            AntiEntropy::MerkleTrees => {
                Message::Tree { digests: [MerkleTree::new(self.shared_with(peer, cx)).root()].into() }
            }
        };
        cx.send_after_sync(cx.appended(), peer, message);
    }

    /// Returns the registers for which both this node and `peer` are preferred replicas.
    fn shared_with(
        &self,
        peer: NodeId,
        cx: &Context<'_, Self>,
    ) -> impl Iterator<Item = (Key, &VersionsOf<V>)> {
        let (ring, me) = (self.ring, cx.me());
        let is_shared = move |key| ring.is_preferred(me, key) && ring.is_preferred(peer, key);
        self.registers.written().filter(move |(key, _)| is_shared(*key))
    }

    /// Merges the registers pushed by another node.
    pub(super) fn on_gossip(&mut self, registers: &[(Key, VersionsOf<V>)], cx: &mut Context<'_, Self>) {
        for (key, versions) in registers {
            self.receive(*key, versions, cx);
        }
    }

    /// Compares a peer's digests with the local tree. For each mismatch, responds with the digests of its
    /// children or, for a leaf, with its registers.
    pub(super) fn on_tree(&mut self, from: NodeId, digests: &[(Subtree, u64)], cx: &mut Context<'_, Self>) {
        let differences = MerkleTree::new(self.shared_with(from, cx)).compare(digests);
        if !differences.children.is_empty() {
            cx.send_after_sync(cx.appended(), from, Message::Tree { digests: differences.children.into() });
        }
        for leaf in differences.leaves {
            cx.note(|| format!("differs from {from} in {leaf:?}"));
            let registers = self.leaf_registers(leaf, from, cx);
            cx.send_after_sync(cx.appended(), from, Message::Leaf { leaf, registers, asks: true });
        }
    }

    fn leaf_registers(
        &self,
        leaf: Subtree,
        peer: NodeId,
        cx: &Context<'_, Self>,
    ) -> Arc<[(Key, VersionsOf<V>)]> {
        let registers = self.shared_with(peer, cx).filter(|(key, _)| leaf_contains(leaf, *key));
        registers.map(|(key, versions)| (key, versions.clone())).collect()
    }

    /// Merges a peer's registers for a mismatched leaf. If the peer wants a reply and the leaf still differs,
    /// sends the local registers back.
    pub(super) fn on_leaf(
        &mut self,
        from: NodeId,
        leaf: Subtree,
        (registers, wants_reply): (&[(Key, VersionsOf<V>)], bool),
        cx: &mut Context<'_, Self>,
    ) {
        self.on_gossip(registers, cx);
        if wants_reply {
            let local = self.leaf_registers(leaf, from, cx);
            if *local != *registers {
                cx.send_after_sync(
                    cx.appended(),
                    from,
                    Message::Leaf { leaf, registers: local, asks: false },
                );
            }
        }
    }
}
