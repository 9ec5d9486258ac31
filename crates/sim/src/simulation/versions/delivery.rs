//! Checks that nodes apply writes in FIFO or causal order (Birman, Schiper and Stephenson 1991).
//!
//! A write's dependencies are taken from what its coordinator stores, and not from the vector that the coordinator sends.

use anachron_vocabulary::{Key, NodeId};
use anachron_world::DeliveryOrder;

use super::lineage::VersionIndex;
use super::{Breach, DELIVERY_ORDER, VersionAudit};

impl VersionAudit {
    /// Returns the versions that every node must apply before the next write of `coordinator`.
    pub(super) fn dependencies_at(&self, coordinator: NodeId) -> Vec<(Key, VersionIndex)> {
        let mut dependencies = Vec::new();
        if self.rules.delivery == DeliveryOrder::Any {
            return dependencies;
        }

        for (&key, history) in &self.keys {
            for &index in self.nodes[coordinator.index()].storage.register(key) {
                let is_own_write = history.lineage.origin(index).coordinator == coordinator;
                if is_own_write || self.rules.delivery == DeliveryOrder::Causal {
                    dependencies.push((key, index));
                }
            }
        }
        dependencies
    }

    /// Checks that a node which has just stored a version also stores each of its dependencies, or something that supersedes it.
    pub(super) fn check_delivery_order(
        &self,
        node: NodeId,
        key: Key,
        index: VersionIndex,
    ) -> Result<(), Breach> {
        let origin = self.keys[&key].lineage.origin(index);
        for &(other_key, dependency) in &origin.dependencies {
            let lineage = &self.keys[&other_key].lineage;
            if !lineage.covers(self.nodes[node.index()].storage.register(other_key), &[dependency]) {
                let text = format!(
                    "applies {:?} without {:?}, which {:?} had applied before it",
                    origin.request,
                    lineage.request(dependency),
                    origin.coordinator
                );
                return Err((DELIVERY_ORDER, text));
            }
        }
        Ok(())
    }
}
