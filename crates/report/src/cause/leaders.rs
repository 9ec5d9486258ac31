//! Describes the changes of leader that lie between an update and a result that misses it.

use anachron_node::{Datum, Property, StepFact};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::statement::faults::Forgotten;
use super::statement::leaders::Leadership;
use crate::trace_index::{Fate, Observation, RoleChange};

impl<'a> Chain<'a> {
    /// Returns the latest matching election by the step at index `last`, with the index of its own step.
    pub(super) fn election(
        &self,
        last: usize,
        is_match: impl Fn(&RoleChange) -> bool,
    ) -> Option<(&'a RoleChange, usize)> {
        let trace = self.trace;
        trace.leaders.iter().rev().filter(|leader| is_match(leader)).find_map(|leader| {
            let mut steps = trace.steps_of(leader.node, ..=last).filter(|(_, step)| step.after.is_leader);
            let (index, _) = steps.find(|(_, step)| (step.at, step.number) == (leader.at, leader.step))?;
            Some((leader, index))
        })
    }

    /// Adds the elections that put a copy under another leader than the response that made an update visible.
    pub(super) fn add_leadership(
        &mut self,
        update: OperationId,
        witness: &Observation,
        (node, last): (NodeId, usize),
    ) {
        let trace = self.trace;
        let reign = |node: NodeId, step: usize| {
            let status = trace.status_after(node, step);
            self.election(step, |leader| {
                // A leader that resumes its role when it restarts has not been elected again.
                let is_new =
                    leader.at == trace.leaders[0].at || !trace.restarts.contains(&(leader.at, leader.node));
                is_new
                    && (leader.term > 0 || leader.at == trace.leaders[0].at)
                    && if status.is_leader { leader.node == node } else { leader.term <= status.term }
            })
        };
        let (Some(first), Some(second)) = (reign(witness.node, witness.step), reign(node, last)) else {
            return;
        };
        if first.0.at == second.0.at {
            return;
        }
        let is_leader = trace.status_after(node, last).is_leader;
        for (node, last, elected) in [(witness.node, witness.step, first.1), (node, last, second.1)] {
            let resumption = self.election(last, |leader| leader.node == node);
            if let Some((leader, step)) =
                resumption.filter(|&(_, step)| step > elected && trace.status_after(node, last).is_leader)
            {
                let successor = self.election(last, |other| other.term > leader.term);
                // It was still the rightful leader, so its restart explains nothing.
                if successor.is_some_and(|(_, elected)| elected > step) {
                    continue;
                }
                let ignorance = successor.and_then(|(other, _)| self.silence(other.node, node, step, last));
                self.add(
                    Priority::Leadership,
                    step,
                    Clause::from(Leadership::Resumed(leader)).and(ignorance),
                );
            }
        }
        if first.1 > second.1 && is_leader {
            self.add_election(first, None);
            // An election's line says why the old leader was replaced, but that of a promotion does not.
            if trace.operator_commands.contains(&(first.0.at, first.0.node))
                && first.1 < last
                && trace.status_after(node, last).term < first.0.term
            {
                let reason = self.silence(first.0.node, node, first.1, last);
                self.add(
                    Priority::Leadership,
                    first.1,
                    Clause::from(Leadership::Uninformed(node)).and(reason),
                );
            }
        } else if first.1 < second.1 {
            let lacks = |node| {
                !matches!(
                    trace.update(update).fate(node, second.1),
                    Fate::Held | Fate::Unknown | Fate::Unapplied { .. } | Fate::Overwritten { .. }
                )
            };
            let is_shown = trace.has_payloads && (trace.trusts_summaries || trace.is_ever_logged(update));
            let is_missing = is_shown && lacks(second.0.node);
            let is_waiting = matches!(trace.update(update).fate(node, last), Fate::Unapplied { .. });
            if is_missing || is_leader || is_waiting {
                self.add_election(
                    second,
                    Some(update).filter(|_| is_missing && self.called(update) < second.1),
                );
            }
            if is_missing {
                self.add_fate(update, second.0.node, last);
                for voter in trace.voters(second.0) {
                    if matches!(
                        trace.update(update).fate(voter, second.1),
                        Fate::LostInCrash { .. } | Fate::Truncated { .. }
                    ) {
                        self.add_fate(update, voter, second.1);
                    }
                }
            }
        }
    }

    /// Adds an election or promotion, the update that its winner lacked, and why the previous leader was replaced.
    pub(super) fn add_election(
        &mut self,
        (leader, step): (&'a RoleChange, usize),
        missing: Option<OperationId>,
    ) {
        let (trace, &RoleChange { at, node, term, .. }) = (self.trace, leader);
        if self.elections.contains(&step) {
            return;
        }
        self.elections.push(step);
        let is_promoted = trace.operator_commands.contains(&(at, node));
        let voters = trace.voters(leader);
        let election = Leadership::Elected { leader, is_promoted, voters: voters.clone(), missing };
        let previous = self.election(step.saturating_sub(1), |_| true);
        let reason = previous.filter(|_| !is_promoted).and_then(|(previous, since)| {
            if previous.node == node {
                return self.outage(node, since, step);
            }
            let is_from_leader = |message: &crate::trace_index::Message<'_>| {
                message.sender() == Some(previous.node) && trace.step_of(message.position).after.is_leader
            };
            let contact = trace
                .steps_of(node, since..step)
                .rfind(|(_, step)| trace.delivered_in(step).is_some_and(is_from_leader));
            let contact = contact.map_or(since, |(index, _)| index);
            self.late_heartbeat(previous.node, contact, step)
                .or_else(|| self.silence(previous.node, node, contact, step))
        });
        self.add(Priority::Leadership, step, Clause::from(election).and(reason));
        let Some((rival, since)) =
            previous.filter(|(previous, _)| previous.term == term && previous.node != node)
        else {
            return;
        };
        for voter in trace.voters(rival).into_iter().filter(|voter| voters.contains(voter)) {
            let mut boots = trace.steps_of(voter, ..step).filter(|(_, step)| step.is_boot());
            if let Some((boot, _)) = boots.rfind(|(_, step)| step.change(Property::VotedFor) == Some(None)) {
                self.add(
                    Priority::Leadership,
                    boot,
                    self.restart_without(voter, boot, Forgotten::Vote, since),
                );
            }
        }
    }

    /// Says that a running leader with a deviating clock sent nothing between two steps, if that is so.
    fn late_heartbeat(&self, leader: NodeId, first: usize, last: usize) -> Option<Clause<'a>> {
        let latest = self.messages_between(0, last).rfind(|message| message.sender() == Some(leader))?;
        if latest.sent > self.trace.steps[first].at || self.outage(leader, first, last).is_some() {
            return None;
        }
        let rate = self.clock_rate(leader, &(latest.sent..=self.trace.steps[last].at), false)?;
        Some(Clause::from(Leadership::SilentSince(latest)).and(Some(rate)))
    }

    /// Says that another node had taken over when a leader, or a member of a chain, responded.
    pub(super) fn newer_leader(
        &self,
        &Observation { node, step, .. }: &Observation,
    ) -> Option<Leadership<'a>> {
        let (trace, own) = (self.trace, self.trace.steps[step].after);
        let is_in_chain = matches!(trace.fact(node, Property::Members, step), Some(Datum::Nodes(_)));
        let others = trace
            .nodes()
            .filter(|&other| other != node)
            .map(|other| (other, trace.status_after(other, step)));
        let rivals = others.filter(|(_, other)| {
            own.is_leader && other.is_leader && other.term >= own.term.max(1)
                || is_in_chain && other.term > own.term && (other.is_leader || other.role == own.role)
        });
        let (other, status) = rivals.max_by_key(|(_, status)| (status.term, status.role == own.role))?;
        Some(Leadership::Rival { node: other, status, own_term: own.term })
    }

    /// Says that a leader acknowledged an entry of an earlier term, if it did.
    pub(super) fn inherited_entry(
        &self,
        &Observation { id, node, step, .. }: &Observation,
    ) -> Option<Leadership<'a>> {
        let (trace, current) = (self.trace, &self.trace.steps[step]);
        let Datum::Entry(entry) =
            trace.fact(node, Property::Entry(trace.log_index(node, id, current.at)?), step)?
        else {
            return None;
        };
        (1..current.after.term).contains(&entry.term).then_some(Leadership::Inherited(entry))
    }

    /// Names the replicas that a node counted on when it responded, if they have changed during the run.
    pub(super) fn configuration(
        &self,
        &Observation { node, step, .. }: &Observation,
    ) -> Option<Leadership<'a>> {
        [Property::InSync, Property::Members].into_iter().find_map(|property| {
            let mut steps = self.trace.steps_of(node, ..=step).filter(|(_, step)| !step.is_boot());
            let datum = self
                .trace
                .fact(node, property, step)
                .filter(|_| steps.any(|(_, step)| step.change(property).is_some()))?;
            Some(Leadership::Replicas(node, property, datum))
        })
    }

    /// Says that a deposed leader relied on its lease, if it did.
    pub(super) fn lease(&self, &Observation { node, step, .. }: &Observation) -> Option<Clause<'a>> {
        let trace = self.trace;
        let left = trace.steps[step]
            .facts()
            .find_map(|fact| if let StepFact::LeaseRead(left) = fact { Some(left.0) } else { None })?;
        self.election(step, |leader| leader.term > trace.steps[step].after.term)?;
        let renewal = trace.steps_of(node, ..=step).rfind(|(_, step)| step.change(Property::Lease).is_some());
        let renewed = renewal.map_or(VirtualTime::ZERO, |(_, step)| step.at);
        // Leases are normally measured by the monotonic clock.
        let clock = |is_wall| self.clock_rate(node, &(renewed..=trace.steps[step].at), is_wall);
        let lease = Leadership::TrustedLease { node, renewed, left };
        Some(Clause::from(lease).and(clock(false).or_else(|| clock(true))))
    }
}
