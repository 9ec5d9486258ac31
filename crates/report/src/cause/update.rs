//! Describes what became of an update at the nodes whose copies a result was taken from.

use anachron_node::{Datum, Property, StepFact};
use anachron_vocabulary::{NodeId, OperationId};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::faults::Forgotten;
use super::statement::ranking::Ranking;
use super::statement::update::{Handling, Receipt};
use super::statement::{Statement, proven_copies};
use crate::phrases::carried;
use crate::trace_index::{Fate, Message, Observation, virtual_time};

impl<'a> Chain<'a> {
    /// Explains why `observation` does not reflect an update that `witness` has made visible.
    pub(super) fn follow(&mut self, update: OperationId, witness: &Observation, observation: &Observation) {
        if !self.trace.is_traced(update) {
            return;
        }
        let is_lacking = self.lacks(observation, update);
        for &(node, step) in &observation.copies {
            // If one copy has seen the update and it lost all the same, its absence from another explains nothing.
            if !is_lacking && self.trace.update(update).fate(node, step) == Fate::Absent {
                continue;
            }
            self.add_leadership(update, witness, (node, step));
            self.add_fate(update, node, step);
            self.add_rollback(update, node, step);
        }
        if is_lacking {
            self.add_unheard_holders(update, observation);
            self.add_missing_write_back(update, witness);
            // If the node that made the update visible drops it too, it is lost rather than late.
            let end = self.trace.steps.len() - 1;
            if let Fate::Truncated { step, index } = self.trace.update(update).fate(witness.node, end) {
                let is_failover =
                    step > observation.step && !self.trace.steps[observation.step].after.is_leader;
                let removal =
                    Handling::Truncated { id: update, step: &self.trace.steps[step], index, is_failover };
                self.add(Priority::Discarded, step, removal);
            }
        } else {
            self.add_discarding_member(update, witness);
            self.add_winner(update, observation);
        }
    }

    /// Adds the members of a read's quorum that still lacked an update when the read returned it.
    fn add_missing_write_back(&mut self, update: OperationId, read: &Observation) {
        let followed = self.trace.update(update);
        let members = read.copies.iter().map(|&(node, _)| node);
        let lacking: Vec<NodeId> =
            members.filter(|&node| followed.fate(node, read.step) == Fate::Absent).collect();
        if read.id != update && read.copies.len() > 1 && !lacking.is_empty() {
            self.add(
                Priority::Replication,
                read.step,
                Handling::NotWrittenBack { update, read: read.id, lacking },
            );
        }
    }

    /// Adds a node that had discarded an update when it was acknowledged, unless the cause already has one.
    fn add_discarding_member(&mut self, update: OperationId, witness: &Observation) {
        let is_discarded = |fate| matches!(fate, Fate::Outranked { .. });
        if self.followed.iter().any(|&(id, _, fate)| id == update && is_discarded(fate)) {
            return;
        }
        let followed = self.trace.update(update);
        if let Some(node) = self.trace.nodes().find(|&node| is_discarded(followed.fate(node, witness.step))) {
            self.add_fate(update, node, witness.step);
        }
    }

    /// Adds the restart that took a node's copy back to an earlier value, unless the update itself was lost in it.
    fn add_rollback(&mut self, update: OperationId, node: NodeId, last: usize) {
        let Some(rollback) = self.about(update, node).rollback(last) else { return };
        if !matches!(self.trace.update(update).fate(node, last), Fate::LostInCrash { .. }) {
            self.add_at_restart(node, rollback);
        }
    }

    /// Adds a statement about a node's restart, with the faults that took the node down.
    fn add_at_restart(&mut self, node: NodeId, statement: Statement<'a>) {
        let boot = statement.step();
        let faults = self.outage(node, boot.saturating_sub(1), boot).unwrap_or_default().faults;
        self.add(Priority::Replication, boot, Clause::new(statement, faults));
    }

    /// Adds the reason why the nodes that had an update were not part of a read's quorum.
    fn add_unheard_holders(&mut self, update: OperationId, observation: &Observation) {
        let followed = self.trace.update(update);
        let is_unheard = |&node: &NodeId| {
            observation.copies.iter().all(|copy| copy.0 != node)
                && matches!(
                    followed.fate(node, self.called(observation.id)),
                    Fate::Held | Fate::Overwritten { .. }
                )
        };
        let holders: Vec<NodeId> = self.trace.nodes().filter(is_unheard).collect();
        let involves_holder = |message: &Message<'_>| {
            let Some((from, to)) = message.sender().zip(message.receiving_peer()) else { return false };
            message.operations.contains(&observation.id)
                && holders.contains(if from == observation.node { &to } else { &from })
        };
        let mut asked = self.messages_between(0, observation.step).filter(|message| involves_holder(message));
        let has_answered = |node| {
            let mut answers = self.trace.messages.for_operation(observation.id);
            answers.any(|answer| {
                (answer.sender(), answer.receiving_peer()) == (Some(node), Some(observation.node))
                    && answer.is_delivered_by(self.trace.steps[observation.step].number)
            })
        };
        let silent = asked.find(|request| {
            request.receiving_peer().is_some_and(|node| node != observation.node && !has_answered(node))
        });
        let slow = || silent.map(|request| Handling::Unanswered(request).into());
        let Some(reason) = self.obstruction(0, observation.step, involves_holder).or_else(slow) else {
            return;
        };

        // Unless the trace names the quorum, any answer that arrived in time may have been part of it.
        if observation.copies.len() == 1
            && let Some((step, answer)) =
                holders.iter().find_map(|&node| self.possible_answer(node, observation))
        {
            let statement = Handling::HolderAnswered { update, read: observation.id, answer };
            return self.add(Priority::Replication, step, statement);
        }
        if !self.trace.trusts_summaries && proven_copies(self.trace, observation).is_none() {
            return;
        }
        let statement = Handling::NoHolderConsulted { update, read: observation.id };
        self.add(Priority::Replication, observation.step, Clause::from(statement).and(Some(reason)));
    }

    /// Returns the first message that may be a peer's answer for an operation, and the step in which it arrived in time. A summary
    /// need not name the request that its message is for.
    fn possible_answer(&self, peer: NodeId, observation: &Observation) -> Option<(usize, &'a Message<'a>)> {
        let trace = self.trace;
        let (asked, _) = trace.receipts(observation.id, peer, observation.step).next()?;
        trace.steps_of(observation.node, asked..=observation.step).find_map(|(index, step)| {
            let message = trace.delivered_in(step).filter(|message| message.sender() == Some(peer))?;
            let may_answer = message.operations.is_empty() || message.operations.contains(&observation.id);
            (may_answer && trace.step_index(message.position) >= asked).then_some((index, message))
        })
    }

    /// Adds what had happened to an update at a node by the step at index `last`.
    pub(super) fn add_fate(&mut self, id: OperationId, node: NodeId, last: usize) {
        let fate = self.trace.update(id).fate(node, last);
        if self.followed.contains(&(id, node, fate)) || !self.trace.is_traced(id) {
            return;
        }
        self.followed.push((id, node, fate));
        let trace = self.trace;
        match fate {
            Fate::Held | Fate::Unknown => {}
            Fate::Absent => self.add_absence(id, node, last),
            Fate::Outranked { step } => {
                if let Some(contest) = self.contest(id, node, step) {
                    self.add(Priority::Contest, step, Ranking::Kept(contest));
                }
            }
            Fate::Overwritten { step }
                if trace.trusts_summaries || self.is_seen_overwritten(id, node, step) =>
            {
                self.add_overwrite(id, node, step, last);
            }
            // A protocol may apply an entry some time after it has committed or recovered it.
            Fate::Overwritten { step } if trace.steps[step].is_boot() => self.add_unrecovered(id, node, step),
            Fate::Overwritten { .. } => {
                if let Some(statement) = self.about(id, node).not_held(last) {
                    self.add(Priority::Replication, last, statement);
                }
            }
            Fate::Unstored { step } => self.add_unstored(id, node, step, last),
            Fate::Unapplied { step, index } => {
                let Some(waiting) = self.about(id, node).waiting(last) else { return };
                let commit = trace.status_after(node, last).commit_index;
                let sender = trace.delivered_in(&trace.steps[step]).and_then(Message::sender);
                let reason = match trace.steps_of(node, step..=last).rfind(|(_, step)| step.is_boot()) {
                    Some((boot, _)) => self.outage(node, boot.saturating_sub(1), boot).map(|outage| {
                        outage.and(self.obstruction(boot, last, |message| {
                            message.receiving_peer() == Some(node)
                                && carried(message, Property::Committed).is_some()
                        }))
                    }),
                    None => sender.and_then(|sender| self.silence(sender, node, step, last)),
                };
                let announces = |fact: &(Property, Datum)| matches!(*fact, (Property::Committed, Datum::Number(commit)) if commit >= index);
                let mut received =
                    trace.steps_of(node, step..=last).filter_map(|(_, step)| trace.delivered_in(step));
                let is_uninformed = commit < index
                    && trace.trusts_summaries
                    && trace.status_after(node, last).role == "follower"
                    && !received.any(|message| message.summary.carries.iter().any(announces));
                let rule = is_uninformed.then_some(Handling::CommitUnannounced(node));
                self.add(Priority::Replication, last, Clause::from(waiting).and(rule).and(reason));
            }
            Fate::Truncated { step, index } => {
                let removal = Handling::Truncated { id, step: &trace.steps[step], index, is_failover: false };
                self.add(Priority::Replication, step, removal);
                if let Some(sender) = trace.delivered_in(&trace.steps[step]).and_then(Message::sender) {
                    self.add_fate(id, sender, step);
                }
            }
            Fate::LostInCrash { step }
                if !trace.trusts_summaries && !self.about(id, node).is_lost_from_disk(step) =>
            {
                self.add_unrecovered(id, node, step);
            }
            Fate::LostInCrash { step } => {
                let clause = self.restart_without(node, step, Forgotten::Update(id), self.called(id));
                let update = trace.update(id);
                let is_resend = |message: &Message<'_>| {
                    message.receiving_peer() == Some(node)
                        && message.sent >= trace.steps[step].at
                        && update.is_carried_by(message)
                };
                self.add(Priority::Replication, step, clause.and(self.obstruction(step, last, is_resend)));
            }
        }
    }

    /// Returns whether a running node's copy held an update until the step at index `step` changed it.
    fn is_seen_overwritten(&self, id: OperationId, node: NodeId, step: usize) -> bool {
        !self.trace.steps[step].is_boot()
            && self.trace.update(id).fate(node, step.saturating_sub(1)) == Fate::Held
    }

    /// Adds that a node's state lacked an update after a restart, without saying what was on its disk.
    fn add_unrecovered(&mut self, id: OperationId, node: NodeId, boot: usize) {
        if let Some(statement) = self.about(id, node).missing_at_restart(boot) {
            self.add_at_restart(node, statement);
        }
    }

    /// Returns the index of the first step since an operation was called.
    pub(super) fn called(&self, id: OperationId) -> usize {
        let at = virtual_time(self.trace.history.record(id).call.0);
        self.trace.steps.partition_point(|step| step.at < at).min(self.trace.steps.len() - 1)
    }

    /// Adds an update that arrived and was neither logged nor stored.
    fn add_unstored(&mut self, id: OperationId, node: NodeId, step: usize, last: usize) {
        let (trace, current) = (self.trace, &self.trace.steps[step]);
        let message = trace.delivered_in(current);
        let term = message.and_then(|message| carried(message, Property::Term));
        let has_old_term = matches!(term, Some(&Datum::Number(term)) if term < current.before.term);
        let is_held_back = current.change("updates held back".into()).is_some();
        let rejection = current.facts().find_map(|fact| match fact {
            StepFact::OutdatedTerm => Some(Receipt::Outdated),
            StepFact::LogMismatch => Some(Receipt::Mismatched),
            _ => None,
        });
        let outcome = if let Some(rejection) = rejection {
            rejection
        } else if !trace.has_payloads {
            // The message may not have carried the update, and the node may have replaced it within one step.
            Receipt::Mentioned
        } else if current.change("hints pending".into()).is_some() {
            Receipt::Hinted
        } else if is_held_back {
            Receipt::HeldBack
        } else if trace.trusts_summaries {
            Receipt::Unapplied
        } else {
            // The node may have applied and replaced it within one step.
            Receipt::Unshown
        };
        let statement = Handling::Unstored { id, step: current, outcome, until: trace.steps[last].at };
        let (first, last) = if has_old_term { (self.called(id), step) } else { (step, last) };
        let is_earlier = |other: &Message<'_>| {
            is_held_back && other.receiving_peer() == Some(node) && other.carries_data()
        };
        let reason = self
            .obstruction(first, last, is_earlier)
            .or_else(|| self.silence(message?.sender()?, node, first, last));
        self.add(Priority::Replication, step, Clause::from(statement).and(reason));
    }

    /// Adds the step in which a node replaced an update, and follows the replacement if the node no longer had that either.
    fn add_overwrite(&mut self, id: OperationId, node: NodeId, step: usize, last: usize) {
        let (trace, key) = (self.trace, self.trace.history.record(id).key);
        let current = &trace.steps[step];
        let Some(stored) = trace.fact(node, Property::Value(key), step) else {
            let is_tombstone = trace.stamps_of(id).any(|stamp| stamp.version.value.is_none());
            return self.add(
                Priority::Replication,
                step,
                Handling::Removed { id, step: current, is_tombstone },
            );
        };
        let (clause, writer) = if let Datum::Value(value) = stored {
            let writer = trace.writer(id, value, (node, step));
            (Clause::from(Handling::Overwrote { id, step: current, value, writer }), writer)
        } else {
            let Some(contest) = self.contest(id, node, step) else { return };
            (Ranking::Replaced(contest).into(), trace.stamp(key, contest.winner).map(|stamp| stamp.update))
        };
        self.add(Priority::Replication, step, clause);
        let Some(writer) = writer else { return };
        let update = trace.update(writer);
        let before = update.fate(node, step.saturating_sub(1));
        let discarded = trace.logs().nth(node.index()).is_some_and(|(_, log)| {
            log.discarded.iter().any(|&(at, other, _)| other == writer && at <= trace.steps[step].at)
        });
        if discarded && trace.log_index(node, writer, trace.steps[step].at).is_none() {
            self.add(Priority::Replication, step, Handling::Reapplied(writer, current));
        } else if matches!(before, Fate::Overwritten { .. }) {
            self.add_retry(writer);
        } else if before == Fate::Absent && writer < id && !self.has_greater_clock(writer, id) {
            // The older update has won by arriving later.
            self.add_fate(writer, node, step.saturating_sub(1));
        }
        if matches!(update.fate(node, last), Fate::LostInCrash { .. } | Fate::Truncated { .. }) {
            self.add_fate(writer, node, last);
        }
    }
}
