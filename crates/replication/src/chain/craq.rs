//! Apportioned queries, which let any member serve reads (Terrace and Freedman, *Object Storage on CRAQ*,
//! USENIX ATC 2009, section 2.3).
//!
//! - An object is *clean* at a member if all its versions there are known to be committed, and *dirty*
//!   otherwise.
//! - A member serves a clean object as soon as the epoch is confirmed (see `reads`).
//! - For a dirty object, it queries the tail for the committed version number and returns that version.
//!
//! The paper numbers versions per object and keeps several of them. Here, a version is an update's global
//! sequence number. The tail's response therefore identifies the committed version of every object, and also
//! acts as an acknowledgement: the member commits up to it.
//!
//! Eventual and bounded-staleness reads (section 2.4), chains across data centres and multicast updates are
//! not implemented.

use anachron_node::Context;
use anachron_vocabulary::NodeId;

use super::reads::ReadRequester;
use super::{Chain, Epoch, InjectedBug, Reads};
use crate::common::Nonce;

impl Chain {
    /// Returns the sequence number of the update that must be committed before the read is served, or `None`
    /// if the tail must be queried.
    pub(super) fn read_index(&self, requester: &ReadRequester) -> Option<u64> {
        if self.is_tail() {
            // An earlier tail may have committed updates that are still pending here.
            return Some(self.history.last());
        }
        let is_dirty = requester.key().is_some_and(|key| self.history.is_dirty(key));
        if is_dirty && !self.serves_dirty_reads() { None } else { Some(self.history.committed()) }
    }

    /// Returns whether the `chain-dirty-read` bug applies to this node.
    pub(super) fn serves_dirty_reads(&self) -> bool {
        self.has_bug(InjectedBug::DirtyRead) && self.config.reads == Reads::Apportioned && !self.is_tail()
    }

    pub(super) fn on_version_query(
        &mut self,
        from: NodeId,
        (epoch, ticket): (Epoch, Nonce),
        cx: &mut Context<'_, Self>,
    ) {
        if self.is_current_epoch(epoch) && self.is_tail() {
            self.start_read(ReadRequester::Member { node: from, ticket }, cx);
        }
    }

    /// Handles the tail's response to a version query.
    pub(super) fn on_version(
        &mut self,
        (epoch, ticket, upto): (Epoch, Nonce, u64),
        cx: &mut Context<'_, Self>,
    ) {
        if !self.is_current_epoch(epoch) || !self.is_active() {
            return;
        }
        for read in self.reads.iter_mut().filter(|read| read.ticket == ticket) {
            read.read_index = Some(upto);
        }
        if upto > self.history.committed() {
            self.commit(upto, cx);
        }
    }
}
