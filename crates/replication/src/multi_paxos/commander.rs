//! Phase 2 (Lamport 2001, section 2.2; the *commander* in "Paxos Made Moderately Complex", section 3.2). The
//! leader proposes a value for a slot, and the value is chosen once a majority has accepted it in the
//! leader's ballot.
//!
//! Until it is preempted, a leader needs only phase 2: one round trip per command, with any number of slots
//! in flight. The leader syncs its disk in parallel with the followers, and counts its own acceptance only
//! once it is durable. Unacknowledged proposals are resent with every heartbeat.

use anachron_node::{Context, Position, RequestId, StepFact};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{NodeId, VirtualTime};

use crate::common::{Quorum, majority, waits};

use super::injected_bugs::InjectedBug;
use super::messages::{Chosen, Message};
use super::{Ballot, Command, MultiPaxos, Role, Slot};

/// A leader's volatile state, discarded when it steps down.
#[derive(Debug)]
pub(super) struct LeaderState {
    pub(super) ballot: Ballot,
    /// The first slot for which nothing has been proposed yet.
    next_slot: Slot,
    /// The slots that have been proposed but are not known to be chosen.
    commanders: SortedMap<Slot, Commander>,
    /// The acceptances counted for each slot decided since the last heartbeat, for the invariant monitor.
    recent_quorums: Vec<(Slot, Quorum)>,
    /// The client requests waiting for their slots to be executed.
    pub(super) waiters: SortedMap<Slot, RequestId>,
    /// When each node last responded, by the leader's clock. Initially the time at which this node became
    /// leader.
    pub(super) last_response: Vec<VirtualTime>,
}

/// The state of phase 2 for one slot.
#[derive(Debug)]
struct Commander {
    command: Command,
    accepted: Quorum,
    /// The journal position after the leader's own acceptance.
    local_position: Position,
}

impl LeaderState {
    pub(super) fn new(ballot: Ballot, next_slot: Slot, last_response: Vec<VirtualTime>) -> Self {
        Self {
            ballot,
            next_slot,
            commanders: SortedMap::new(),
            recent_quorums: Vec::new(),
            waiters: SortedMap::new(),
            last_response,
        }
    }

    /// Allocates the next free slot.
    pub(super) fn allocate_slot(&mut self) -> Slot {
        let slot = self.next_slot;
        self.next_slot = slot.next();
        slot
    }

    /// Ends phase 2 for a slot that has been decided, in this ballot or another.
    pub(super) fn finish_slot(&mut self, slot: Slot) {
        if let Some(commander) = self.commanders.remove(&slot) {
            self.recent_quorums.push((slot, commander.accepted));
        }
        self.next_slot = self.next_slot.max(slot.next());
    }
}

impl LeaderState {
    /// Returns whether the acceptance from `node` was counted for the recently decided `slot`.
    pub(super) fn has_counted(&self, node: NodeId, slot: Slot) -> bool {
        let decided = self.recent_quorums.iter().rev().find(|(decided, _)| *decided == slot);
        decided.is_some_and(|(_, accepted)| accepted.contains(node))
    }
}

impl MultiPaxos {
    /// Says which acceptors each open request waits for.
    #[cold]
    pub(super) fn waits(&self, cx: &Context<'_, Self>) -> Vec<StepFact> {
        let Role::Leader(leader_state) = &self.role else { return Vec::new() };
        let facts = leader_state.waiters.iter().filter_map(|(&slot, &request)| {
            // Slots are executed in order, so a chosen one waits for those before it.
            let (&open, Commander { accepted, .. }) = leader_state.commanders.range(..=slot).next_back()?;
            let reason = if open == slot {
                "a majority must accept the operation first"
            } else {
                "a majority has yet to accept an earlier slot"
            };
            waits::for_quorum(
                request,
                accepted.needed() - 1,
                cx.peers(),
                |peer| accepted.contains(peer),
                reason,
            )
        });
        facts.collect()
    }

    /// Proposes a value for a slot. The leader accepts it locally and then sends it to its peers.
    pub(super) fn propose(&mut self, slot: Slot, command: Command, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let ballot = leader_state.ballot;
        let local_position = self.accept(ballot, slot, command.clone(), cx);
        for peer in cx.peers() {
            cx.send(peer, Message::Accept { ballot, slot, command: command.clone() });
        }
        let Role::Leader(leader_state) = &mut self.role else { return };
        let accepted = Quorum::new(majority(cx.nodes()));
        leader_state.commanders.insert(slot, Commander { command, accepted, local_position });
    }

    /// Resends each undecided proposal to the nodes that have not accepted it, and clears `recent_quorums`.
    pub(super) fn resend_proposals(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &mut self.role else { return };
        leader_state.recent_quorums.clear();
        let ballot = leader_state.ballot;
        for (&slot, Commander { command, accepted, .. }) in &leader_state.commanders {
            for peer in cx.peers().filter(|&peer| !accepted.contains(peer)) {
                cx.send(peer, Message::Accept { ballot, slot, command: command.clone() });
            }
        }
    }

    /// Handles an acceptance. Only acceptances in the current ballot count. Once a majority has accepted,
    /// the leader learns the value and broadcasts the decision.
    pub(super) fn on_accepted(
        &mut self,
        acceptor: NodeId,
        ballot: Ballot,
        slot: Slot,
        cx: &mut Context<'_, Self>,
    ) {
        self.record_response(acceptor, ballot, cx);
        let any_ballot = self.has_bug(InjectedBug::BallotsCountedTogether);
        let Role::Leader(leader_state) = &mut self.role else { return };
        if ballot != leader_state.ballot && !any_ballot {
            return;
        }
        let Some(commander) = leader_state.commanders.get_mut(&slot) else { return };
        commander.accepted.insert(acceptor);
        if commander.accepted.is_reached() {
            let command = commander.command.clone();
            self.learn(slot, command.clone(), cx);
            for peer in cx.peers() {
                cx.send(peer, Message::Decision(Chosen { slot, command: command.clone() }));
            }
        }
    }

    /// Counts the leader's own acceptances that have become durable.
    pub(super) fn count_local_acceptances(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leader(leader_state) = &self.role else { return };
        let (me, ballot) = (cx.me(), leader_state.ballot);
        let is_newly_durable = |commander: &Commander| {
            commander.local_position <= self.synced && !commander.accepted.contains(me)
        };
        let slots: Vec<Slot> = leader_state
            .commanders
            .iter()
            .filter(|(_, commander)| is_newly_durable(commander))
            .map(|(&slot, _)| slot)
            .collect();
        for slot in slots {
            self.on_accepted(me, ballot, slot, cx);
        }
    }
}
