//! The settings shared by all nodes of an ABD cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Value, VirtualDuration};

use super::{InjectedBug, InjectedBugs};
use crate::common::{StorePolicy, VersionOrder, majority};

/// The settings of a cluster. The quorum size is not configurable: a quorum is a majority.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// How long a coordinator waits for a majority before it resends to the nodes that have not responded.
    pub resend_interval: VirtualDuration,
    /// The value of a register before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            resend_interval: VirtualDuration::millis(100),
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            weakenings: InjectedBugs::NONE,
        }
    }
}

impl Config {
    /// Validates the settings.
    ///
    /// # Errors
    /// Returns a sentence that describes the problem.
    pub fn check(&self) -> Result<(), &'static str> {
        if self.resend_interval == VirtualDuration::ZERO {
            return Err("`resend_interval` must be greater than zero");
        }
        Ok(())
    }

    /// Returns the order of timestamps, which an injected bug can change.
    pub(super) fn version_order(&self) -> VersionOrder {
        if self.weakenings.contains(InjectedBug::NoTagTiebreak) {
            VersionOrder::CounterOnly
        } else {
            VersionOrder::Total
        }
    }

    /// Returns the quorum size, which an injected bug can reduce.
    pub(super) fn quorum_size(&self, nodes: usize) -> usize {
        if self.weakenings.contains(InjectedBug::HalfIsMajority) {
            nodes.div_ceil(2)
        } else {
            majority(nodes)
        }
    }

    /// Returns the policy for storing incoming versions, which an injected bug can change.
    pub(super) fn store_policy(&self) -> StorePolicy {
        let always = self.weakenings.contains(InjectedBug::StoreWithoutCompare);
        if always { StorePolicy::Always } else { StorePolicy::IfNewer(self.version_order()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_invalid_settings() {
        assert_eq!(Config::default().check(), Ok(()));
        assert!(Config { resend_interval: VirtualDuration::ZERO, ..Config::default() }.check().is_err());
    }
}
