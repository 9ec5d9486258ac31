//! Checks that nodes apply writes in FIFO or causal order (Birman, Schiper and Stephenson 1991).
//!
//! A write's dependencies are taken from what its coordinator has written or stores, and not from the vector that the coordinator sends.

use anachron_environment::DeliveryOrder;
use anachron_vocabulary::{Key, NodeId};

use super::lineage::VersionIndex;
use super::{Breach, DELIVERY_ORDER, VersionAudit};

impl VersionAudit {
    /// Returns the versions that every node must apply before the next write of `coordinator`.
    pub(super) fn dependencies_at(&self, coordinator: NodeId) -> Vec<(Key, VersionIndex)> {
        let node = &self.nodes[coordinator.index()];
        let mut dependencies = Vec::new();
        match self.rules.delivery {
            DeliveryOrder::Any => {}
            DeliveryOrder::Fifo => dependencies.extend(node.last_writes.clone()),
            DeliveryOrder::Causal => {
                for &key in self.keys.keys() {
                    dependencies.extend(node.storage.register(key).iter().map(|&index| (key, index)));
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
