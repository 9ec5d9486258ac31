//! The server that responded to each operation, from the optional `node` field of a recorded history.
//!
//! This never affects the verdict. Reports use it to show which server returned an anomalous result.

use anachron_vocabulary::{NodeId, OperationId};

use crate::Names;

/// The server that responded to each operation, where known.
#[derive(Clone, Debug, Default)]
pub struct Servers {
    names: Names,
    /// The server of each operation, indexed by operation ID. Operations beyond the end have no recorded
    /// server.
    by_operation: Vec<Option<NodeId>>,
}

impl Servers {
    /// Returns the server that responded to an operation.
    pub fn get(&self, id: OperationId) -> Option<NodeId> {
        self.by_operation.get(id.index()).copied().flatten()
    }

    /// Returns the name of the server that responded to an operation.
    pub fn name_of(&self, id: OperationId) -> Option<&str> {
        self.get(id).map(|node| self.names.name(u32::from(node.0)))
    }

    /// Returns the names of the servers, indexed by ID.
    pub fn names(&self) -> &Names {
        &self.names
    }

    /// Removes the operations for which `keep` returns `false`, and renumbers the rest.
    pub fn retain(&mut self, keep: impl Fn(OperationId) -> bool) {
        let mut ids = (0..).map(OperationId::from_index);
        self.by_operation.retain(|_| ids.next().is_some_and(&keep));
    }

    /// Records the server that answered an operation.
    pub fn set(&mut self, id: OperationId, name: &str) {
        // If there are more names than fit in a `u16`, the field probably does not identify a server.
        if let Ok(node) = u16::try_from(self.names.intern(name)) {
            self.by_operation.resize(self.by_operation.len().max(id.index() + 1), None);
            self.by_operation[id.index()] = Some(NodeId(node));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retain_renumbers_operations() {
        let mut servers = Servers::default();
        for (id, name) in [(0, "n1"), (2, "n2"), (3, "n1")] {
            servers.set(OperationId(id), name);
        }
        servers.retain(|id| id != OperationId(0));
        let names: Vec<_> = (0..4).map(|id| servers.name_of(OperationId(id))).collect();
        assert_eq!(names, [None, Some("n2"), Some("n1"), None]);
    }
}
