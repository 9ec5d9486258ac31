//! The acceptor (Lamport 2001, section 2.2; "Paxos Made Moderately Complex", section 3.1). Its promises and
//! accepted values are the only essential state in Paxos. Everything else can be reconstructed.
//!
//! Safety follows from majority quorums and two rules:
//! - An acceptor promises a ballot only if it has not promised a higher one, and reports its accepted values
//!   with the promise.
//! - It accepts a proposal only if it has not promised a higher ballot.
//!
//! A promise covers all slots, which turns single-decree Paxos into a log. Only the last accepted value is
//! kept for each slot, and a chosen value replaces it ("state reduction", section 4.2). The chosen value is
//! then reported in promises and sent instead of a vote when that slot is proposed again. Discarding the
//! accepted value without reporting the chosen one is the bug `paxos-state-pruned`.

use anachron_node::{Context, Position, StepFact};
use anachron_sorted::SortedMap;
use anachron_vocabulary::NodeId;

use super::injected_bugs::{InjectedBug, InjectedBugs};
use super::messages::{Chosen, Message, Vote};
use super::{Ballot, Command, MultiPaxos, Record, Slot};

/// One node's promised ballot and accepted values.
///
/// Invariants: `promised` never decreases, and no ballot in `accepted` exceeds it.
#[derive(Debug)]
pub struct Acceptor {
    /// The highest ballot that this node has promised, or in which it has accepted a value.
    promised: Ballot,
    /// The journal position after the promise or acceptance record that last set `promised`.
    promise_position: Position,
    /// The last accepted value for each slot, with its ballot.
    accepted: SortedMap<Slot, Accepted>,
}

/// A value accepted in a ballot (a "pvalue").
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Accepted {
    /// The ballot.
    pub ballot: Ballot,
    /// The value.
    pub command: Command,
    /// The journal position after the acceptance's record.
    pub(super) position: Position,
}

impl Acceptor {
    pub(super) fn new(position: Position) -> Self {
        Self { promised: Ballot::ZERO, promise_position: position, accepted: SortedMap::new() }
    }

    /// Returns the highest ballot that this node has promised, or in which it has accepted a value.
    pub fn promised(&self) -> Ballot {
        self.promised
    }

    /// Returns the last accepted value for each slot that is not known to be chosen.
    pub fn accepted(&self) -> &SortedMap<Slot, Accepted> {
        &self.accepted
    }

    pub(super) fn promise_position(&self) -> Position {
        self.promise_position
    }

    /// Promises to reject all lower ballots. `position` is the journal position after the promise's record.
    pub(super) fn promise(&mut self, ballot: Ballot, position: Position) {
        assert!(
            ballot >= self.promised,
            "promised ballot {} but accepted the lower ballot {ballot}",
            self.promised
        );
        (self.promised, self.promise_position) = (ballot, position);
    }

    /// Accepts a value, which also promises its ballot.
    ///
    /// Without that promise, n1 could accept A in ballot 2 and then accept a delayed proposal of B in
    /// ballot 1. The proposer of ballot 3 could then adopt B, although A was chosen.
    pub(super) fn accept(&mut self, slot: Slot, accepted: Accepted, bugs: InjectedBugs) {
        if !bugs.contains(InjectedBug::AcceptWithoutPromise) {
            self.promise(accepted.ballot, accepted.position);
        }
        self.accepted.insert(slot, accepted);
    }

    /// Discards the accepted value of a slot that has been decided.
    pub(super) fn discard_accepted(&mut self, slot: Slot) {
        self.accepted.remove(&slot);
    }

    /// Returns the accepted values that a promise must report, starting at slot `from`.
    pub(super) fn votes_from(&self, from: Slot) -> Vec<Vote> {
        let votes = self.accepted.range(from..);
        votes
            .map(|(&slot, Accepted { ballot, command, .. })| Vote {
                slot,
                ballot: *ballot,
                command: command.clone(),
            })
            .collect()
    }
}

impl MultiPaxos {
    /// Phase 1: handles a request for a promise.
    pub(super) fn on_prepare(
        &mut self,
        candidate: NodeId,
        (ballot, from): (Ballot, Slot),
        cx: &mut Context<'_, Self>,
    ) {
        let promised = self.acceptor.promised();
        if ballot < promised {
            cx.fact(|| StepFact::OutdatedTerm);
            return cx.send(candidate, Message::Preempted { ballot: promised });
        }
        if ballot > promised {
            self.observe_ballot(ballot, None, cx);
            self.promise(ballot, cx);
            cx.note(|| format!("promises ballot {ballot} to {candidate}"));
        }
        // Give the candidate time to finish phase 1.
        self.reset_election_timer(cx);
        let chosen = if self.has_bug(InjectedBug::StatePruned) { Vec::new() } else { self.chosen_from(from) };
        let promise = Message::Promise {
            ballot,
            accepted: self.acceptor.votes_from(from).into(),
            chosen: chosen.into(),
        };
        self.send_when_durable(candidate, self.acceptor.promise_position(), promise, cx);
    }

    /// Promises another node's ballot and persists the promise.
    fn promise(&mut self, ballot: Ballot, cx: &mut Context<'_, Self>) {
        let position = if self.has_bug(InjectedBug::PromiseNotPersisted) {
            self.acceptor.promise_position()
        } else {
            self.persist(Record::Promise(ballot), cx)
        };
        self.acceptor.promise(ballot, position);
    }

    /// Phase 2: handles a leader's proposal.
    pub(super) fn on_accept(
        &mut self,
        leader: NodeId,
        (ballot, slot, command): (Ballot, Slot, Command),
        cx: &mut Context<'_, Self>,
    ) {
        let promised = self.acceptor.promised();
        if ballot < promised {
            cx.fact(|| StepFact::OutdatedTerm);
            return cx.send(leader, Message::Preempted { ballot: promised });
        }
        self.follow_leader(leader, ballot, cx);
        if !self.has_bug(InjectedBug::StatePruned)
            && let Some(chosen) = self.log.chosen(slot)
        {
            // The slot is already decided, so report the chosen value instead of voting.
            let decision = Message::Decision(Chosen { slot, command: chosen.clone() });
            return cx.send(leader, decision);
        }
        let previous = self.acceptor.accepted().get(&slot);
        let position = match previous {
            Some(previous) if previous.ballot == ballot && previous.command == command => previous.position,
            _ => self.accept(ballot, slot, command, cx),
        };
        self.send_when_durable(leader, position, Message::Accepted { ballot, slot }, cx);
    }

    /// Accepts a value and persists it. Returns the journal position after the record.
    pub(super) fn accept(
        &mut self,
        ballot: Ballot,
        slot: Slot,
        command: Command,
        cx: &mut Context<'_, Self>,
    ) -> Position {
        let vote = Vote { slot, ballot, command };
        let position = self.persist(Record::Accept(vote.clone()), cx);
        let accepted = Accepted { ballot, command: vote.command, position };
        self.acceptor.accept(slot, accepted, self.config.weakenings);
        position
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ballot(round: u64) -> Ballot {
        Ballot { round, node: NodeId(0) }
    }

    fn accepted(round: u64) -> Accepted {
        Accepted { ballot: ballot(round), command: Command::NoOp, position: Position(round) }
    }

    #[test]
    fn reports_last_accepted_value_until_slot_is_chosen() {
        let mut acceptor = Acceptor::new(Position(0));
        acceptor.accept(Slot(1), accepted(1), InjectedBugs::NONE);
        acceptor.accept(Slot(3), accepted(1), InjectedBugs::NONE);
        acceptor.accept(Slot(3), accepted(2), InjectedBugs::NONE);
        let reported: Vec<_> =
            acceptor.votes_from(Slot(1)).iter().map(|vote| (vote.slot, vote.ballot)).collect();
        assert_eq!(reported, [(Slot(1), ballot(1)), (Slot(3), ballot(2))]);
        assert_eq!(acceptor.votes_from(Slot(2)).len(), 1);
        acceptor.discard_accepted(Slot(3));
        assert_eq!((acceptor.votes_from(Slot(2)).len(), acceptor.promised()), (0, ballot(2)));
    }

    #[test]
    #[should_panic(expected = "promised ballot 2.n1 but accepted the lower ballot 1.n1")]
    fn accepting_below_promised_ballot_panics() {
        let mut acceptor = Acceptor::new(Position(0));
        acceptor.promise(ballot(2), Position(1));
        acceptor.accept(Slot(1), accepted(1), InjectedBugs::NONE);
    }
}
