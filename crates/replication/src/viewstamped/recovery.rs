//! Recovery (section 4.3): a node that has lost its log in a crash fetches it from the others.
//!
//! It does not participate until a majority of nodes in normal operation has responded, including the primary
//! of the latest view. That primary's log contains every operation that this node may have acknowledged
//! before the crash. A nonce, here the boot count, distinguishes these responses from those to an earlier
//! recovery.
//!
//! The latest view among the responses must not be earlier than the view that the recovering node had entered
//! (`mod.rs` explains why). A node that receives a recovery request from a later view therefore enters that
//! view instead of responding.

use anachron_node::Context;
use anachron_sorted::SortedMap;
use anachron_vocabulary::NodeId;

use super::messages::{Message, State};
use super::{Status, ViewNumber, Viewstamped};

/// A recovery in progress.
#[derive(Debug)]
pub(super) struct Recovery {
    nonce: u64,
    /// Each node's response: its view and, if it is the primary, its log.
    responses: SortedMap<NodeId, (ViewNumber, Option<State>)>,
}

impl Recovery {
    /// Returns the latest view and takes its primary's log, if a majority including that primary has
    /// responded and the view is at least `entered`, the view that this node had entered before the crash.
    fn try_complete(
        &mut self,
        entered: ViewNumber,
        (nodes, majority): (usize, usize),
    ) -> Option<(ViewNumber, State)> {
        if self.responses.len() < majority {
            return None;
        }
        let latest = self.responses.values().map(|(view, _)| *view).max()?;
        let (view, state) = self.responses.get_mut(&latest.primary(nodes))?;
        if *view == latest && latest >= entered { state.take().map(|state| (latest, state)) } else { None }
    }
}

impl Viewstamped {
    pub(super) fn start_recovery(&mut self, nonce: u64, cx: &mut Context<'_, Self>) {
        let view = self.view;
        cx.note(|| format!("starts recovery after losing its in-memory state; its last view was {view}"));
        self.status = Status::Recovering(Recovery { nonce, responses: SortedMap::new() });
        self.send_recovery_requests(cx);
    }

    pub(super) fn send_recovery_requests(&self, cx: &mut Context<'_, Self>) {
        let Status::Recovering(recovery) = &self.status else { return };
        self.reset_view_change_timer(cx);
        self.multicast(&Message::Recovery { view: self.view, nonce: recovery.nonce }, cx);
    }

    /// Handles a recovering node's request.
    pub(super) fn on_recovery(
        &mut self,
        from: NodeId,
        view: ViewNumber,
        nonce: u64,
        cx: &mut Context<'_, Self>,
    ) {
        if view > self.view {
            return self.enter_view(view, cx);
        }
        if self.is_normal() {
            let state = self.is_primary().then(|| self.log_state());
            self.send(from, Message::RecoveryResponse { view: self.view, nonce, state }, cx);
        }
    }

    /// Records a response, and completes recovery if the responses are sufficient.
    pub(super) fn on_recovery_response(
        &mut self,
        from: NodeId,
        (view, nonce): (ViewNumber, u64),
        state: Option<State>,
        cx: &mut Context<'_, Self>,
    ) {
        let (entered, sizes) = (self.view, (self.nodes, self.majority()));
        let Status::Recovering(recovery) = &mut self.status else { return };
        if nonce != recovery.nonce {
            return;
        }
        let previous = recovery.responses.get(&from);
        if previous.is_none_or(|(previous_view, _)| *previous_view <= view) {
            recovery.responses.insert(from, (view, state));
        }
        if let Some((view, state)) = recovery.try_complete(entered, sizes) {
            self.save_view(view, cx);
            self.adopt_log(&state, cx);
            self.record_primary_contact(cx);
            cx.note(|| format!("completes recovery as a backup in view {view}"));
            self.acknowledge_all(cx);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::messages::Requests;
    use super::*;

    #[test]
    fn recovery_needs_majority_including_latest_primary() {
        let mut recovery = Recovery { nonce: 1, responses: SortedMap::new() };
        let log = || Some(State { log: Requests::new(&[]), commit: 0 });
        let sizes = (5, 3);
        // Node 0 is the primary of view 0, and node 1 is the primary of view 1.
        recovery.responses.insert(NodeId(0), (ViewNumber(0), log()));
        recovery.responses.insert(NodeId(2), (ViewNumber(0), None));
        assert_eq!(recovery.try_complete(ViewNumber(0), sizes), None, "two of five nodes are not a majority");
        recovery.responses.insert(NodeId(3), (ViewNumber(1), None));
        assert_eq!(
            recovery.try_complete(ViewNumber(0), sizes),
            None,
            "the primary of view 1 has not responded"
        );
        recovery.responses.insert(NodeId(1), (ViewNumber(1), log()));
        assert_eq!(recovery.try_complete(ViewNumber(2), sizes), None, "the node had already entered view 2");
        assert_eq!(recovery.try_complete(ViewNumber(1), sizes), log().map(|log| (ViewNumber(1), log)));
    }
}
