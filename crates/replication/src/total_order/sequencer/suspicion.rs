//! Failure detection: the sequencer is replaced when a majority suspects it.
//!
//! 1. A node that has waited for the sequencer for the suspicion timeout suspects it and announces that.
//! 2. Each receiver asks the sequencer to confirm that it can reach a majority, and starts its own suspicion
//!    timer. The sequencer pings all nodes, and confirms once a majority has responded.
//! 3. A node starts the next epoch (see `epoch.rs`) once a majority that includes itself suspects the
//!    sequencer. Without the `check_quorum` option, its own suspicion is enough.
//!
//! A suspicion is cleared by that confirmation, by an advance of the stable index, or by a new sequencer's
//! log. A sequencer that can send but cannot hear from a majority produces none of these, so it is suspected
//! as if it had crashed. If only one node cannot hear from the sequencer, the others receive a confirmation
//! and do not join its suspicion.
//!
//! Whenever a node's own suspicion timer fires, it discards the suspicions that have not been repeated for
//! twice the timeout.

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{NodeId, VirtualDuration, VirtualTime};

use super::super::{Output, Timer};
use super::messages::{Body, Epoch};
use super::{Role, Sequencer};
use crate::common::{Quorum, majority};

/// The nodes that suspect the sequencer, and when each last reported that, by the local clock.
#[derive(Debug, Default)]
pub(super) struct Suspicions {
    by_node: SortedMap<NodeId, VirtualTime>,
}

impl Suspicions {
    /// Returns whether any node currently suspects the sequencer.
    pub(super) fn any(&self) -> bool {
        !self.by_node.is_empty()
    }

    /// Discards the suspicions last reported before `cutoff`.
    fn expire_before(&mut self, cutoff: VirtualTime) {
        self.by_node.retain(|_, reported_at| *reported_at >= cutoff);
    }
}

/// The sequencer's check that it can exchange messages with a majority.
#[derive(Debug)]
pub(super) struct QuorumCheck {
    round: u64,
    responders: Quorum,
    /// The nodes waiting for the result.
    requesters: SortedSet<NodeId>,
}

impl QuorumCheck {
    pub(super) fn new(nodes: usize) -> Self {
        Self { round: 0, responders: Quorum::new(majority(nodes)), requesters: SortedSet::new() }
    }
}

impl Sequencer {
    /// Starts or continues a quorum check on behalf of `requester`, if this node is the active sequencer.
    pub(super) fn check_quorum(&mut self, requester: NodeId, out: &mut Output<'_, Self>) {
        if !matches!(self.role, Role::Leader { .. }) {
            return;
        }
        if self.quorum_check.requesters.is_empty() {
            let round = self.quorum_check.round + 1;
            self.quorum_check = QuorumCheck { round, ..QuorumCheck::new(usize::from(self.nodes)) };
            self.quorum_check.responders.insert(self.me);
        }
        self.quorum_check.requesters.insert(requester);
        self.multicast(Body::Ping { round: self.quorum_check.round }, out);
    }

    /// Counts a response to the quorum check, and notifies the requesters once a majority has responded.
    pub(super) fn on_pong(&mut self, from: NodeId, round: u64, out: &mut Output<'_, Self>) {
        if round != self.quorum_check.round || !matches!(self.role, Role::Leader { .. }) {
            return;
        }
        self.quorum_check.responders.insert(from);
        if self.quorum_check.responders.is_reached() {
            for requester in std::mem::take(&mut self.quorum_check.requesters) {
                self.send(requester, Body::Alive, out);
            }
        }
    }

    /// Suspects the sequencer after a timeout, and announces that.
    pub(super) fn suspect(&mut self, timeout: VirtualDuration, out: &mut Output<'_, Self>) {
        out.note(|| format!("suspects {}, the sequencer of epoch {}", self.sequencer(), self.epoch.0));
        self.suspicions.expire_before(VirtualTime(out.now().0.saturating_sub(2 * timeout.0)));
        self.suspicions.by_node.insert(out.me(), out.now());
        self.multicast(Body::Suspect, out);
        self.maybe_start_next_epoch(out);
    }

    /// Handles another node's suspicion of the sequencer.
    pub(super) fn on_suspect(&mut self, from: NodeId, out: &mut Output<'_, Self>) {
        if self.sequencer() == self.me {
            return self.check_quorum(from, out);
        }
        if self.suspicion_timeout.is_some() {
            if !self.suspicions.any() {
                self.send(self.sequencer(), Body::Doubt, out);
            }
            self.suspicions.by_node.insert(from, out.now());
            self.maybe_start_next_epoch(out);
        }
    }

    fn maybe_start_next_epoch(&mut self, out: &mut Output<'_, Self>) {
        let suspicions = &self.suspicions.by_node;
        if suspicions.contains_key(&self.me) && suspicions.len() >= self.suspicions_needed {
            self.enter_epoch(Epoch(self.epoch.0 + 1), out);
            if self.sequencer() != self.me {
                self.multicast(Body::NewEpoch, out);
            }
        }
    }

    /// Restarts the suspicion timer if this node is waiting for the sequencer.
    pub(super) fn reset_suspect_timer(&mut self, out: &mut Output<'_, Self>) {
        if let Some(timeout) = self.suspicion_timeout
            && self.sequencer() != self.me
            && self.is_waiting()
        {
            out.set_timer(Timer::Suspect, timeout);
            self.suspect_timer_set = true;
        }
    }
}
