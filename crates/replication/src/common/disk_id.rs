//! Disk IDs, which distinguish a node's original disk from its replacements.
//!
//! A node that has lost its disk restarts its write counter at 1. If it kept its old actor ID, other nodes
//! would mistake its new writes for ones that they have already seen (`riak_kv#679`).

use anachron_node::{Context, Position, Replica};

use super::{Nonce, Nonces};

/// The ID of a node's disk, and whether that ID has been persisted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskId {
    id: Option<Nonce>,
    is_persisted: bool,
}

impl DiskId {
    /// Determines the disk's ID at boot. `stored_id` is the ID found among the `record_count` recovered
    /// records, if any.
    ///
    /// A disk without an ID is the original if the journal position shows that no record is missing.
    /// Otherwise the ID may have been among the lost records, so a new one is generated.
    pub(crate) fn at_boot<R: Replica>(
        stored_id: Option<Nonce>,
        record_count: usize,
        cx: &mut Context<'_, R>,
    ) -> Self {
        let needs_new_id = stored_id.is_none() && cx.appended() > Position(record_count as u64);
        let id = if needs_new_id { Some(Nonces::new(cx.random()).fresh()) } else { stored_id };
        Self { id, is_persisted: !needs_new_id }
    }

    /// The original disk. The injected bug `vv-actor-reuse` uses this even after a disk loss.
    pub const FIRST: Self = Self { id: None, is_persisted: true };

    /// Returns the ID, or `None` for a node's original disk.
    pub fn id(self) -> Option<Nonce> {
        self.id
    }

    /// Returns the ID if it has not been persisted yet, and marks it as persisted. The caller must append it
    /// to the journal before any other record.
    pub(crate) fn take_unwritten(&mut self) -> Option<Nonce> {
        let was_persisted = std::mem::replace(&mut self.is_persisted, true);
        self.id.filter(|_| !was_persisted)
    }
}
