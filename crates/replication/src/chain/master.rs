//! The master, which monitors the other nodes and reconfigures the chain (van Renesse and Schneider 2004,
//! section 3: "a service, called the *master*, that detects failures of servers, informs each server in the
//! chain of its new predecessor or successor").
//!
//! - A chain is healthy if each member is connected to the master and to its neighbours
//!   ([`FailureDetector`]). Otherwise, the master replaces it with its longest healthy subsequence. This
//!   removes members that are down or cannot send or receive, and one of any two neighbours that are
//!   disconnected.
//! - A member that is connected to the master is removed only after three consecutive failed checks.
//! - At least one member that has the state (one that is not still joining) is always kept. If none is
//!   connected to the master, the master waits.
//! - A non-member that is connected to both the master and the tail is appended to the chain. Only one node
//!   joins at a time: the next waits until the state transfer is complete.
//! - A configuration is synced to the master's disk before it is announced.
//!
//! The paper removes only failed servers and assumes reliable links. Any subsequence of a chain is a valid
//! chain because of the Update Propagation Invariant: every member has the updates that the tail has
//! committed.
//!
//! A false suspicion costs a reconfiguration but does not affect safety, even if the removed member never
//! learns of it. That member cannot commit an update without the remaining members, or serve a read without
//! the master's confirmation.

use anachron_node::Context;
use anachron_vocabulary::{NodeId, VirtualDuration};

use super::{Chain, Configuration, Epoch, Message, Record, Timer};
use crate::common::FailureDetector;

/// The master's state.
#[derive(Debug)]
pub(super) struct Master {
    pub(super) current: Configuration,
    /// The number of consecutive checks that would have removed a member that is connected to the master.
    failed_checks: u32,
    interval: VirtualDuration,
}

/// The number of consecutive failed checks before the master removes a member that is connected to it. When
/// two neighbours appear disconnected, the cause may be that one of them has stopped receiving messages. That
/// node reports the problem only in its next heartbeat, so the master waits before it chooses which to remove.
const MAX_FAILED_CHECKS: u32 = 3;

impl Master {
    pub(super) fn boot(current: Configuration, config: &super::Config, cx: &mut Context<'_, Chain>) -> Self {
        cx.set_timer(Timer::Check, config.heartbeat_interval);
        if cx.appended().0 > 0 {
            // The recovered records may have come from the page cache, so they are not necessarily durable.
            cx.sync();
        }
        Self { current, failed_checks: 0, interval: config.heartbeat_interval }
    }

    pub(super) fn on_message(
        &mut self,
        from: NodeId,
        message: &Message,
        detector: &FailureDetector,
        cx: &mut Context<'_, Chain>,
    ) {
        match *message {
            Message::Heartbeat { epoch, complete, .. } => {
                self.on_heartbeat(from, (epoch, complete), detector, cx);
            }
            Message::Confirm { epoch, ticket } if epoch == self.current.epoch => {
                cx.send_after_sync(cx.appended(), from, Message::Confirmed { epoch, ticket });
            }
            Message::Confirm { .. } => self.send_configuration(from, cx),
            // Other messages are exchanged only between members.
            _ => {}
        }
    }

    fn on_heartbeat(
        &mut self,
        from: NodeId,
        (epoch, complete): (Epoch, bool),
        detector: &FailureDetector,
        cx: &mut Context<'_, Chain>,
    ) {
        let current = &self.current;
        let connected_to = |node| detector.are_connected(from, node, cx.now());
        if !current.contains(from)
            && current.joining.is_none()
            && connected_to(cx.me())
            && connected_to(current.tail())
        {
            let mut chain = current.chain.to_vec();
            chain.push(from);
            self.reconfigure(chain, Some(from), cx);
        } else if current.joining == Some(from) && epoch == current.epoch && complete {
            self.reconfigure(current.chain.to_vec(), None, cx);
        } else if epoch < current.epoch {
            self.send_configuration(from, cx);
        }
    }

    /// Sends heartbeats, and reconfigures the chain if it is unhealthy.
    pub(super) fn check_chain(&mut self, detector: &FailureDetector, cx: &mut Context<'_, Chain>) {
        cx.set_timer(Timer::Check, self.interval);
        let live_peers = detector.live_peers(cx.now());
        for peer in cx.peers() {
            let heartbeat =
                Message::Heartbeat { epoch: self.current.epoch, complete: false, hears: live_peers.clone() };
            cx.send_after_sync(cx.appended(), peer, heartbeat);
        }
        let healthy = self.longest_healthy_chain(detector, cx);
        let is_live = |member: &NodeId| detector.are_connected(cx.me(), *member, cx.now());
        let drops_live_member =
            self.current.chain.iter().any(|member| !healthy.contains(member) && is_live(member));
        // A master that has just booted takes every member to be live, and could keep only the failed ones.
        let is_confirmed =
            |&member: &NodeId| self.current.joining != Some(member) && detector.has_confirmed(member);
        let keeps_confirmed_member = healthy.iter().any(is_confirmed);
        self.failed_checks = if drops_live_member { self.failed_checks + 1 } else { 0 };
        if drops_live_member && (self.failed_checks < MAX_FAILED_CHECKS || !keeps_confirmed_member) {
            return;
        }
        if !healthy.is_empty() && healthy.len() < self.current.chain.len() {
            let joining = self.current.joining.filter(|node| healthy.contains(node));
            self.reconfigure(healthy, joining, cx);
        }
    }

    /// Returns the longest healthy subsequence of the chain in which some member has the state, or an empty
    /// chain if there is none.
    fn longest_healthy_chain(&self, detector: &FailureDetector, cx: &Context<'_, Chain>) -> Vec<NodeId> {
        let connected = |first, second| detector.are_connected(first, second, cx.now());
        let reachable = self.current.chain.iter().copied().filter(|&member| connected(cx.me(), member));
        // For each member, the longest healthy subsequence that ends with it.
        let mut subchains: Vec<Vec<NodeId>> = Vec::new();
        for member in reachable {
            let extendable = subchains
                .iter()
                .filter(|subchain| subchain.last().is_some_and(|&last| connected(last, member)));
            // Break ties in favour of the subsequence that ends earliest.
            let longest = extendable.rev().max_by_key(|subchain| subchain.len()).cloned();
            let mut subchain = longest.unwrap_or_default();
            subchain.push(member);
            subchains.push(subchain);
        }
        // A joining member is last, so a subsequence that starts with it contains no member with the state.
        let has_state = |subchain: &Vec<NodeId>| self.current.joining != Some(subchain[0]);
        subchains.into_iter().rev().filter(has_state).max_by_key(Vec::len).unwrap_or_default()
    }

    fn reconfigure(&mut self, chain: Vec<NodeId>, joining: Option<NodeId>, cx: &mut Context<'_, Chain>) {
        self.current = self.current.next(chain, joining);
        cx.append(Record::Configured(self.current.clone()));
        cx.sync();
        cx.sometimes("chain reconfigured", true);
        cx.note(|| format!("reconfigures the chain to {:?}", self.current));
        for peer in cx.peers() {
            self.send_configuration(peer, cx);
        }
    }

    fn send_configuration(&self, node: NodeId, cx: &mut Context<'_, Chain>) {
        cx.send_after_sync(cx.appended(), node, Message::Configure(self.current.clone()));
    }
}
