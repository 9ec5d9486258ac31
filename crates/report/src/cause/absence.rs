//! Explains why an update had not reached a node.

use anachron_node::{Datum, Property};
use anachron_trace::Loss;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::faults::{Faults, loss_reasons};

use super::statement::absence::{Holdup, Transit};
use super::statement::faults::Hindrance;
use crate::trace_index::{Delivery, Message};

impl<'a> Chain<'a> {
    /// Adds the reason why an update had not reached a node by the step at index `last`.
    pub(super) fn add_absence(&mut self, id: OperationId, node: NodeId, last: usize) {
        let (trace, update, until) = (self.trace, self.trace.update(id), self.trace.steps[last].at);
        let all: Vec<_> =
            self.messages_between(0, last).filter(|message| update.is_carried_by(message)).collect();
        let carriers: Vec<_> =
            all.iter().copied().filter(|message| message.receiving_peer() == Some(node)).collect();
        let Some(&first) = carriers.first() else { return self.add_unsent(id, node, last, &all) };

        let holdup = holdup(&carriers, until);
        let faults = self.faults_before(&carriers, until);
        let relay = carriers.iter().find(|message| message.from != first.from);

        // A custom strategy may have sent the update again without saying so.
        let is_final = matches!(holdup, Holdup::Lost(_) | Holdup::AllLost(_)) && trace.trusts_summaries;
        let no_retry = (is_final && self.have_healed(&faults, until)).then(|| match carriers[..] {
            [_, .., latest] => Transit::LastAttempt(latest),
            _ => Transit::NotResent(until),
        });
        let hindrance = self.recent_pause(node, last).or_else(|| {
            no_retry.as_ref()?;
            self.silence(first.sender()?, node, self.first_step_after(&faults)?.min(last), last)
        });

        let clause = Clause::new(Transit::Undelivered { id, first, holdup, until }, faults)
            .and(relay.map(|&message| Transit::Relayed(message)))
            .and(no_retry)
            .and(hindrance)
            .and(self.restart_after(&carriers, node, last));
        self.add(Priority::Replication, trace.step_index(first.position), clause);
    }

    /// Returns the faults that held up messages by `until`. The fault that lost one later is not among them.
    fn faults_before(&self, messages: &[&Message<'_>], until: VirtualTime) -> Faults {
        let faults = messages.iter().flat_map(|message| {
            let is_lost_later = message.ended() > until && is_lost(message);
            if is_lost_later { self.delays_on(message) } else { self.faults_on(message) }
        });
        faults.collect()
    }

    fn have_healed(&self, faults: &Faults, time: VirtualTime) -> bool {
        let mut spans = faults.iter().filter_map(|&fault| self.trace.faults.get(fault));
        spans.all(|span| span.until.is_some_and(|end| end < time))
    }

    /// Returns the index of the first step after the last of these faults has ended.
    fn first_step_after(&self, faults: &Faults) -> Option<usize> {
        let healed = faults.iter().filter_map(|&fault| self.trace.faults.get(fault)?.until).max()?;
        Some(self.trace.steps.partition_point(|step| step.at <= healed))
    }

    /// Describes a pause that lasted until the step at index `last`, so that the node had no chance to catch up.
    fn recent_pause(&self, node: NodeId, last: usize) -> Option<Clause<'a>> {
        let now = self.trace.steps[last].at;
        let (index, step) = self.trace.steps_of(node, ..last).rfind(|(_, step)| step.at < now)?;
        if step.after.paused { self.outage(node, index, last) } else { None }
    }

    /// Describes the outage of a node that was down at the end of one of `messages`, and had restarted by the step at index `last`.
    fn restart_after(&self, messages: &[&Message<'_>], node: NodeId, last: usize) -> Option<Clause<'a>> {
        let trace = self.trace;
        messages.iter().rev().find_map(|message| {
            let (down, _) = trace
                .steps_of(node, ..=last)
                .rfind(|(_, step)| step.at <= message.ended())
                .filter(|(_, step)| step.after.down)?;
            let (boot, step) = trace.steps_of(node, down..=last).find(|(_, step)| step.is_boot())?;
            if loss_reasons(messages, VirtualTime::MAX).contains(&Loss::ReceiverDown) {
                Some(Hindrance::Restarted(step).into())
            } else {
                self.outage(node, down, boot)
            }
        })
    }

    /// Describes the losses between a leader and a follower, from the first entries that were unanswered at step `first` to step `last`.
    fn losses_since_unanswered(
        &self,
        leader: NodeId,
        node: NodeId,
        first: usize,
        last: usize,
    ) -> Option<Clause<'a>> {
        let trace = self.trace;
        let mut steps = trace.steps_of(leader, ..=last);
        let (heard, _) = steps.rfind(|(_, step)| {
            !step.after.is_leader
                || trace.delivered_in(step).is_some_and(|message| message.sender() == Some(node))
        })?;
        let (unanswered, _) = trace.steps_of(leader, heard..first.max(heard)).find(|(_, step)| {
            step.sent().filter_map(|id| trace.messages.get(id)).any(|message| {
                message.receiving_peer() == Some(node)
                    && message.summary.carries.iter().any(|(_, datum)| matches!(datum, Datum::Entry(_)))
            })
        })?;
        self.silence(leader, node, unanswered, last)
    }

    /// Says that a leader's replication delay held an update back until the step at index `last`, or until it left office.
    fn replication_delay(&self, id: OperationId, leader: NodeId, last: usize) -> Option<(usize, Clause<'a>)> {
        let trace = self.trace;
        let &(logged, _) = trace.update(id).fates(leader, last).first()?;
        let index = trace.steps[logged].changes.iter().find_map(|change| match change.0 {
            Property::Entry(index) => Some(index),
            _ => None,
        })?;
        let end =
            trace.steps_of(leader, logged..=last).find(|(_, step)| step.after.down || !step.after.is_leader);
        let in_office = end.map_or(last, |(end, _)| end.saturating_sub(1));
        let first_delayed = trace.fact(leader, Property::FIRST_DELAYED_ENTRY, in_office)?;
        if !matches!(*first_delayed, Datum::Number(first) if first <= index) {
            return None;
        }
        let step = end.map_or(last, |(end, _)| end);
        let ending = self
            .outage(leader, logged, step)
            .or_else(|| end.map(|(_, step)| Transit::SteppedDown(step).into()));
        Some((step, Clause::from(Transit::Delayed(id, &trace.steps[logged])).and(ending)))
    }

    /// Returns the node that served an operation.
    pub(super) fn server(&self, id: OperationId) -> Option<NodeId> {
        Some(self.trace.messages.served_by(self.trace.history, id)?.node)
    }

    /// Adds the reason why no message had carried an update to a node. `carriers` took it to other nodes.
    fn add_unsent(&mut self, id: OperationId, node: NodeId, last: usize, carriers: &[&Message<'_>]) {
        let trace = self.trace;

        if carriers.is_empty()
            && let Some((step, clause)) =
                self.server(id).and_then(|server| self.replication_delay(id, server, last))
        {
            return self.add(Priority::Replication, step, clause);
        }
        let Some(mut absence) = self.about(id, node).absence(last) else {
            return self.add_obstruction_since_call(id, node, last);
        };

        let reason = self.unsent_reason(id, node, last);
        let is_explained = reason.is_some();
        if is_explained || !carriers.is_empty() {
            absence = absence.into_unsent(trace);
        }
        self.add(Priority::Replication, last, Clause::from(absence).and(reason));

        // The update may have been held up on its way to the node that would have passed it on.
        let holders = trace.reached(id, last).unwrap_or_default();
        let mut receivers = carriers.iter().filter_map(|message| message.receiving_peer());
        if !is_explained && let Some(relay) = receivers.find(|receiver| !holders.contains(receiver)) {
            self.add_fate(id, relay, last);
        }
    }

    /// Returns what kept a node's leader, the update's server or another of its holders from sending it to that node.
    fn unsent_reason(&self, id: OperationId, node: NodeId, last: usize) -> Option<Clause<'a>> {
        let (trace, first) = (self.trace, self.called(id));
        let leader = match trace.fact(node, Property::Follows, last) {
            Some(&Datum::Node(leader)) => Some(leader),
            _ => None,
        };
        let holders = trace.reached(id, last).unwrap_or_default();
        let preferred = leader.into_iter().chain(self.server(id));
        let preferred = preferred.filter(|source| !trace.has_payloads || holders.contains(source));

        let mut sources = preferred.chain(holders.iter().copied()).filter(|&source| source != node);
        sources.find_map(|source| {
            // A leader may wait for one acknowledgement before it sends more, so a replay must also test the earlier faults.
            let losses =
                trace.trusts_summaries.then(|| self.losses_since_unanswered(source, node, first, last));
            losses.flatten().or_else(|| self.silence(source, node, first, last))
        })
    }

    /// Adds any loss or delay on the link from an update's server to a node, between its call and the step at index `last`.
    fn add_obstruction_since_call(&mut self, id: OperationId, node: NodeId, last: usize) {
        let link = (self.server(id), Some(node));
        let is_on_link = |message: &Message<'_>| (message.sender(), message.receiving_peer()) == link;
        if let Some(obstruction) = self.obstruction(self.called(id), last, is_on_link) {
            let faults = obstruction.faults.clone();
            self.add(Priority::Replication, last, Clause::new(Transit::SinceCall(id, obstruction), faults));
        }
    }
}

/// Returns what had become of the messages that carried an update to a node, of which none had been handled by `until`.
fn holdup(carriers: &[&Message<'_>], until: VirtualTime) -> Holdup {
    let are_all_lost = carriers.iter().all(|message| is_lost(message));
    let reasons = loss_reasons(carriers, if are_all_lost { VirtualTime::MAX } else { until });

    // If nothing had been lost yet, the update would have been late in any case.
    if loss_reasons(carriers, until).is_empty() {
        return match carriers.iter().filter_map(|message| message.arrived()).min() {
            Some(at) => Holdup::Late(at),
            None if are_all_lost => Holdup::LostLater(reasons),
            None => Holdup::InFlight,
        };
    }

    // Messages that waited for a paused node are handled in order when it resumes.
    match carriers {
        _ if carriers.iter().any(|message| message.arrived() == Some(until)) => Holdup::Queued(reasons),
        [_] => Holdup::Lost(reasons),
        _ if are_all_lost => Holdup::AllLost(reasons),
        _ => Holdup::LostOrInFlight(reasons),
    }
}

fn is_lost(message: &Message<'_>) -> bool {
    matches!(message.delivery, Delivery::Lost { .. })
}
