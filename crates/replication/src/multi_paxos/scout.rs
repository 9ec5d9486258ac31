//! Phase 1 (Lamport 2001, section 2.2; the *scout* in "Paxos Made Moderately Complex", section 3.3). A
//! candidate collects promises for all slots from a majority, and learns which values those acceptors have
//! accepted.
//!
//! For each slot, the candidate must then propose the reported value with the highest ballot. If a value has
//! been chosen, some acceptor in this majority has accepted it, and every later ballot has proposed it too.
//! Any other choice is unsafe:
//! 1. In ballot 1, only n1 accepts A.
//! 2. Ballot 2 does not learn of A, and n2 and n3 choose B.
//! 3. Ballot 3 learns of A from n1 and of B from n2, and proposes A because it arrived first.
//! 4. n1 and n2 accept, so A is also chosen.
//!
//! A gap is a slot that has no reported value although a later slot does. It is left by a leader that failed
//! before a majority accepted its proposal. Gaps are filled with no-ops so that later slots can be executed
//! (Lamport 2001, section 3).

use anachron_node::Context;
use anachron_sorted::SortedMap;
use anachron_vocabulary::NodeId;

use crate::common::{Quorum, majority};

use super::injected_bugs::{InjectedBug, InjectedBugs};
use super::messages::{Chosen, Message, Vote};
use super::{Ballot, Command, MultiPaxos, Record, Role, Slot};

/// The state of phase 1.
#[derive(Debug)]
pub(super) struct Scout {
    pub(super) ballot: Ballot,
    /// The first slot that the candidate does not know to be chosen.
    from: Slot,
    promises: Quorum,
    /// The reported value with the highest ballot, for each slot.
    highest_votes: SortedMap<Slot, (Ballot, Command)>,
}

impl Scout {
    fn new(ballot: Ballot, from: Slot, nodes: usize) -> Self {
        Self { ballot, from, promises: Quorum::new(majority(nodes)), highest_votes: SortedMap::new() }
    }

    /// Records an acceptor's promise and the values that it has accepted.
    fn record_promise(&mut self, acceptor: NodeId, votes: &[Vote], bugs: InjectedBugs) {
        self.promises.insert(acceptor);
        for vote in votes {
            let known = self.highest_votes.get(&vote.slot).map(|(ballot, _)| *ballot);
            let supersedes = match known {
                None => true,
                Some(_) if bugs.contains(InjectedBug::AnyAcceptedValue) => false,
                Some(known) => vote.ballot > known,
            };
            if supersedes {
                self.highest_votes.insert(vote.slot, (vote.ballot, vote.command.clone()));
            }
        }
    }

    /// Returns the value to propose for a slot: the reported value with the highest ballot, or a no-op.
    fn proposal(&self, slot: Slot) -> Command {
        self.highest_votes.get(&slot).map_or(Command::NoOp, |(_, command)| command.clone())
    }
}

impl MultiPaxos {
    /// Starts phase 1 with a ballot higher than any that this node has seen.
    pub(super) fn start_phase_1(&mut self, cx: &mut Context<'_, Self>) {
        let ballot = self.next_ballot(cx.me());
        self.observe_ballot(ballot, None, cx);
        self.reset_election_timer(cx);
        if ballot < self.acceptor.promised() {
            // Reachable only under `paxos-ballot-reuse`. The next attempt continues from the promised ballot.
            self.highest_seen = self.acceptor.promised();
            return;
        }
        let from = self.log.first_unchosen();
        cx.note(|| format!("starts phase 1 of ballot {ballot} from slot {from}"));
        // The candidate's own promise prevents ballot reuse, so it must be durable before the ballot is sent.
        // Otherwise, n1 could have A accepted by n2 in ballot 1.n1, crash, and reuse 1.n1 to propose B to n3.
        // With two values in one ballot, the highest ballot would not identify a unique value.
        let position = if self.has_bug(InjectedBug::BallotReuse) {
            self.acceptor.promise_position()
        } else {
            self.persist(Record::Promise(ballot), cx)
        };
        self.acceptor.promise(ballot, position);
        self.highest_seen = self.highest_seen.max(ballot);
        self.role = Role::Candidate(Scout::new(ballot, from, cx.nodes()));
        for peer in cx.peers() {
            self.send_when_durable(peer, position, Message::Prepare { ballot, from }, cx);
        }
        self.count_local_promise(cx);
    }

    /// Returns this node's ballot in the round after the highest that it has seen or promised.
    pub(super) fn next_ballot(&self, me: NodeId) -> Ballot {
        let seen = if self.has_bug(InjectedBug::BallotReuse) {
            self.highest_seen
        } else {
            self.highest_seen.max(self.acceptor.promised())
        };
        seen.next_for(me)
    }

    /// Counts the candidate's own promise once it is durable.
    pub(super) fn count_local_promise(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Candidate(scout) = &self.role else { return };
        if scout.promises.contains(cx.me()) || self.acceptor.promise_position() > self.synced {
            return;
        }
        let votes = self.acceptor.votes_from(scout.from);
        self.count_promise(cx.me(), &votes, cx);
    }

    /// Learns the decisions in a promise, and counts the promise if it is for the current ballot.
    pub(super) fn on_promise(
        &mut self,
        acceptor: NodeId,
        ballot: Ballot,
        (votes, chosen): (&[Vote], &[Chosen]),
        cx: &mut Context<'_, Self>,
    ) {
        for Chosen { slot, command } in chosen {
            self.learn(*slot, command.clone(), cx);
        }
        let Role::Candidate(scout) = &self.role else { return };
        if ballot == scout.ballot || ballot < scout.ballot && self.has_bug(InjectedBug::StalePromiseCounted) {
            self.count_promise(acceptor, votes, cx);
        }
    }

    /// Counts a promise, and becomes the leader once a majority has promised.
    fn count_promise(&mut self, acceptor: NodeId, votes: &[Vote], cx: &mut Context<'_, Self>) {
        let Role::Candidate(scout) = &mut self.role else { return };
        scout.record_promise(acceptor, votes, self.config.weakenings);
        if !scout.promises.is_reached() {
            return;
        }
        let Role::Candidate(mut scout) = std::mem::replace(&mut self.role, Role::Follower) else {
            unreachable!("the role was checked above")
        };
        if self.has_bug(InjectedBug::OwnValue) {
            scout.highest_votes.clear();
        }
        self.complete_phase_1(&scout, cx);
    }

    /// Completes phase 1: re-proposes every value that may have been chosen, and fills the gaps with no-ops.
    fn complete_phase_1(&mut self, scout: &Scout, cx: &mut Context<'_, Self>) {
        let first = self.log.first_unchosen();
        let last = scout.highest_votes.keys().next_back().copied().max(self.log.last_chosen());
        let last = last.unwrap_or(Slot::ZERO);
        let mut slots = Vec::new();
        let mut slot = first;
        while slot <= last {
            if self.log.chosen(slot).is_none() {
                slots.push(slot);
            }
            slot = slot.next();
        }
        let gaps = slots.iter().filter(|slot| !scout.highest_votes.contains_key(slot)).count();
        cx.note(|| {
            let details = match (slots.len(), gaps) {
                (0, _) => String::new(),
                (total, 0) => format!("; re-proposed values: {total}"),
                (total, gaps) => format!("; re-proposed values: {}, no-ops for gaps: {gaps}", total - gaps),
            };
            format!("becomes leader in ballot {} with promises from a majority{details}", scout.ballot)
        });
        self.start_leading(scout.ballot, slot, cx);
        for slot in slots {
            self.propose(slot, scout.proposal(slot), cx);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_node::{Request, RequestId};
    use anachron_vocabulary::{ClientId, Key, Operation};

    fn command(serial: u64) -> Command {
        let id = RequestId { client: ClientId(0), serial };
        Command::Client(Request { id, key: Key(0), operation: Operation::Read })
    }

    fn vote(slot: u64, round: u64, serial: u64) -> Vote {
        let ballot = Ballot { round, node: NodeId(0) };
        Vote { slot: Slot(slot), ballot, command: command(serial) }
    }

    #[test]
    fn proposes_highest_ballot_value_and_fills_gaps() {
        let proposals = |bugs| {
            let mut scout = Scout::new(Ballot { round: 9, node: NodeId(0) }, Slot(1), 5);
            scout.record_promise(NodeId(0), &[vote(1, 1, 10), vote(3, 4, 30)], bugs);
            scout.record_promise(NodeId(1), &[vote(1, 2, 11), vote(3, 3, 31)], bugs);
            assert!(!scout.promises.is_reached());
            scout.record_promise(NodeId(2), &[], bugs);
            assert!(scout.promises.is_reached());
            [1, 2, 3].map(|slot| scout.proposal(Slot(slot)))
        };
        assert_eq!(proposals(InjectedBugs::NONE), [command(11), Command::NoOp, command(30)]);
        let buggy = InjectedBugs::NONE.with(InjectedBug::AnyAcceptedValue);
        assert_eq!(proposals(buggy), [command(10), Command::NoOp, command(30)]);
    }
}
