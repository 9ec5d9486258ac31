//! The members of the chain and their order (van Renesse and Schneider 2004, section 3). As in Corfu, each
//! configuration is numbered with an epoch.

use std::fmt;
use std::sync::Arc;

use anachron_vocabulary::NodeId;

/// A configuration number. A node's epoch never decreases.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Epoch(pub u64);

/// A chain configuration, issued by the master.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// The configuration's epoch.
    pub epoch: Epoch,
    /// The members from head to tail. Never empty.
    pub chain: Arc<[NodeId]>,
    /// The member that is waiting for a state transfer, if any. It is always last in the chain.
    pub joining: Option<NodeId>,
}

impl Configuration {
    /// Returns the initial configuration: every node except the master, in ID order.
    pub fn first(nodes: usize, master: NodeId) -> Self {
        let chain = (0..nodes).map(NodeId::from_index).filter(|&node| node != master).collect();
        Self { epoch: Epoch(0), chain, joining: None }
    }

    /// Returns the configuration for the next epoch. If `joining` is set, it must be the last of at least two
    /// members.
    #[must_use]
    pub fn next(&self, chain: Vec<NodeId>, joining: Option<NodeId>) -> Self {
        assert!(!chain.is_empty(), "a chain must have at least one member");
        assert!(joining.is_none_or(|node| chain.len() > 1 && chain.last() == Some(&node)));
        Self { epoch: Epoch(self.epoch.0 + 1), chain: chain.into(), joining }
    }

    /// Returns the head, which orders updates.
    pub fn head(&self) -> NodeId {
        self.chain[0]
    }

    /// Returns the tail, which commits updates.
    pub fn tail(&self) -> NodeId {
        *self.chain.last().expect("a chain has a member")
    }

    /// Returns whether `node` is a member.
    pub fn contains(&self, node: NodeId) -> bool {
        self.chain.contains(&node)
    }

    fn position(&self, node: NodeId) -> Option<usize> {
        self.chain.iter().position(|&member| member == node)
    }

    /// Returns the next member towards the tail.
    pub fn successor(&self, node: NodeId) -> Option<NodeId> {
        self.chain.get(self.position(node)? + 1).copied()
    }

    /// Returns the next member towards the head.
    pub fn predecessor(&self, node: NodeId) -> Option<NodeId> {
        Some(self.chain[self.position(node)?.checked_sub(1)?])
    }
}

/// Formats as `epoch 3: n1-n2-n4`, with a `+` before a joining member.
impl fmt::Debug for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "epoch {}: ", self.epoch.0)?;
        for (position, node) in self.chain.iter().enumerate() {
            let dash = if position == 0 { "" } else { "-" };
            let plus = if self.joining == Some(*node) { "+" } else { "" };
            write!(f, "{dash}{plus}{node}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn initial_chain_excludes_master() {
        let first = Configuration::first(4, NodeId(1));
        assert_eq!(format!("{first:?}"), "epoch 0: n1-n3-n4");
        assert_eq!((first.head(), first.tail()), (NodeId(0), NodeId(3)));
        assert_eq!(first.successor(NodeId(0)), Some(NodeId(2)));
        assert_eq!(first.successor(NodeId(3)), None);
        assert_eq!(first.predecessor(NodeId(2)), Some(NodeId(0)));
        assert_eq!((first.predecessor(NodeId(0)), first.predecessor(NodeId(1))), (None, None));
        let next = first.next(vec![NodeId(0), NodeId(3)], Some(NodeId(3)));
        assert_eq!(format!("{next:?}"), "epoch 1: n1-+n4");
        assert!(!next.contains(NodeId(2)));
    }
}
