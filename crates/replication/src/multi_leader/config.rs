//! The settings shared by all nodes of a multi-leader cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::{Key, Value, VirtualDuration};

use super::{Delivery, InjectedBug, InjectedBugs, Topology};
use crate::common::{ReadPolicy, ReceiveRule, StorePolicy, VersionOrder};

/// The settings of a cluster. Every node is a leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Config {
    /// The paths along which updates are sent.
    pub topology: Topology,
    /// The order in which updates are applied.
    pub delivery: Delivery,
    /// How conflicting updates are handled.
    pub conflicts: Conflicts,
    /// How a read resolves siblings.
    pub reading: ReadPolicy,
    /// How a Lamport clock treats a higher counter.
    pub receive_rule: ReceiveRule,
    /// How long a leader waits for a neighbour's acknowledgement before it resends the missing updates.
    pub resend_interval: VirtualDuration,
    /// The value of a register before its first write.
    pub initial_value: Value,
    /// Per-key overrides of `initial_value`.
    pub own_initial: BTreeMap<Key, Value>,
    /// The injected bugs.
    pub weakenings: InjectedBugs,
}

/// How conflicting updates are handled.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Conflicts {
    /// The greater timestamp wins, or concurrent versions are kept as siblings. All leaders converge.
    #[default]
    Resolved,
    /// The update applied last wins, regardless of version. Leaders that apply updates in different orders
    /// diverge permanently.
    LastApplied,
}

/// The default has an all-to-all topology, delivery in arrival order, conflict resolution, and no injected
/// bugs.
impl Default for Config {
    fn default() -> Self {
        Self {
            topology: Topology::AllToAll,
            delivery: Delivery::Arrival,
            conflicts: Conflicts::Resolved,
            reading: ReadPolicy::All,
            receive_rule: ReceiveRule::Maximum,
            resend_interval: VirtualDuration::millis(100),
            initial_value: Value::Null,
            own_initial: BTreeMap::new(),
            weakenings: InjectedBugs::NONE,
        }
    }
}

impl Config {
    /// Validates the settings for a cluster of `nodes` leaders.
    ///
    /// # Errors
    /// Returns a message that describes the first invalid setting.
    pub fn check(&self, nodes: usize) -> Result<(), &'static str> {
        if self.resend_interval == VirtualDuration::ZERO {
            return Err("`resend_interval` must be greater than zero");
        }
        match self.topology {
            Topology::Star { hub } if hub.index() >= nodes => Err("`hub` must be a node of the cluster"),
            _ => Ok(()),
        }
    }

    /// Returns the store policy, which depends on `conflicts` and on the injected bugs.
    pub(super) fn store_policy(&self) -> StorePolicy {
        match self.conflicts {
            Conflicts::LastApplied => StorePolicy::Always,
            Conflicts::Resolved if self.weakenings.contains(InjectedBug::NoTagTiebreak) => {
                StorePolicy::IfNewer(VersionOrder::CounterOnly)
            }
            Conflicts::Resolved if self.weakenings.contains(InjectedBug::ConcurrentDropped) => {
                StorePolicy::IfNewer(VersionOrder::GreatestOnly)
            }
            Conflicts::Resolved => StorePolicy::IfNewer(VersionOrder::Total),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_vocabulary::NodeId;

    #[test]
    fn rejects_invalid_settings() {
        assert_eq!(Config::default().check(1), Ok(()));
        let star = Config { topology: Topology::Star { hub: NodeId(2) }, ..Config::default() };
        assert_eq!(star.check(3), Ok(()));
        assert!(star.check(2).is_err());
        assert!(Config { resend_interval: VirtualDuration::ZERO, ..Config::default() }.check(2).is_err());
    }
}
