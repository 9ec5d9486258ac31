//! Describes what became of an update at the nodes whose copies a result was taken from.

use anachron_node::{Datum, Property};
use anachron_trace::Loss;
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Priority;
use super::chain::{Chain, Clause};
use super::faults::{Faults, loss_reasons};
use super::statement::faults::{Forgotten, Hindrance};
use super::statement::{Statement, is_lost_from_disk, proven_copies};
use crate::trace_index::{Delivery, Fate, Message, Observation, versions, virtual_time};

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
                let text = self.truncation(update, witness.node, step, index);
                let prefix = if step > observation.step && !self.trace.steps[observation.step].after.is_leader
                {
                    "in addition to this violation, a failover undid the update: "
                } else {
                    ""
                };
                self.add(Priority::Discarded, step, format!("{prefix}{text}"));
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
            let text = format!(
                "{} did not first write {} back to {}",
                self.short_label(read.id),
                self.short_label(update),
                self.phrases.nodes(&lacking)
            );
            self.add(Priority::Replication, read.step, text);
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

    fn truncation(&self, id: OperationId, node: NodeId, step: usize, index: u64) -> String {
        let sender = self.trace.delivered_in(&self.trace.steps[step]).and_then(Message::sender);
        let source =
            sender.map(|sender| format!(" on a message from {}", self.name(sender))).unwrap_or_default();

        // The entry that is decided for an index may replace a proposal that was never in the log.
        let mut changes = self.trace.steps[step].changes.iter();
        let was_logged =
            changes.any(|&(property, before, _)| property == Property::Entry(index) && before.is_some());
        let place = if was_logged { "log" } else { "accepted proposals" };
        format!(
            "{} removed {} from index {index} of its {place}{source}",
            self.name(node),
            self.short_label(id)
        )
    }

    /// Adds the restart that took a node's copy back to an earlier value, unless the update itself was lost in it.
    fn add_rollback(&mut self, update: OperationId, node: NodeId, last: usize) {
        let Some(rollback) = Statement::rollback(self.trace, update, node, last) else { return };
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
        let asked = self.messages_between(0, observation.step).filter(|message| involves_holder(message));
        let has_answered = |node| {
            let mut answers = self.trace.messages.for_operation(observation.id);
            answers.any(|answer| {
                (answer.sender(), answer.receiving_peer()) == (Some(node), Some(observation.node))
                    && answer.is_delivered_by(self.trace.steps[observation.step].number)
            })
        };
        let silent = asked
            .filter_map(Message::receiving_peer)
            .find(|&node| node != observation.node && !has_answered(node));
        let slow = || silent.map(|node| format!("{} did not answer in time", self.name(node)).into());
        let Some(reason) = self.obstruction(0, observation.step, involves_holder).or_else(slow) else {
            return;
        };

        // Unless the trace names the quorum, any answer that arrived in time may have been part of it.
        if observation.copies.len() == 1
            && let Some((step, answer)) =
                holders.iter().find_map(|&node| self.possible_answer(node, observation))
        {
            let text = format!(
                "{} received {} from {}, which had {}, before it answered {}",
                self.name(observation.node),
                self.phrases.quoted(&answer.summary.kind),
                self.phrases.endpoint(answer.from),
                self.short_label(update),
                self.short_label(observation.id)
            );
            return self.add(Priority::Replication, step, text);
        }
        if !self.trace.trusts_summaries && proven_copies(self.trace, observation).is_none() {
            return;
        }
        let text = format!(
            "{} consulted no node that had {}",
            self.short_label(observation.id),
            self.short_label(update)
        );
        self.add(Priority::Replication, observation.step, Clause::from(text).and(Some(reason)));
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
        let (trace, name) = (self.trace, self.name(node));
        match fate {
            Fate::Held | Fate::Unknown => {}
            Fate::Absent => self.add_absence(id, node, last),
            Fate::Outranked { step } => self.add_outranked(id, node, step),
            Fate::Overwritten { step }
                if trace.trusts_summaries || self.is_seen_overwritten(id, node, step) =>
            {
                self.add_overwrite(id, node, step, last);
            }
            // A protocol may apply an entry some time after it has committed or recovered it.
            Fate::Overwritten { step } if trace.steps[step].is_boot() => self.add_unrecovered(id, node, step),
            Fate::Overwritten { .. } => {
                if let Some(statement) = Statement::not_held(trace, id, node, last) {
                    self.add(Priority::Replication, last, statement);
                }
            }
            Fate::Unstored { step } => self.add_unstored(id, node, step, last),
            Fate::Unapplied { step, index } => {
                let Some(waiting) = Statement::waiting(trace, id, node, last) else { return };
                let commit = trace.status_after(node, last).commit_index;
                let sender = trace.delivered_in(&trace.steps[step]).and_then(Message::sender);
                let reason = match trace.steps_of(node, step..=last).rfind(|(_, step)| step.is_boot()) {
                    Some((boot, _)) => self.outage(node, boot.saturating_sub(1), boot).map(|outage| {
                        outage.and(self.obstruction(boot, last, |message| {
                            message.receiving_peer() == Some(node)
                                && message
                                    .summary
                                    .carries
                                    .iter()
                                    .any(|(property, _)| *property == Property::Committed)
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
                let rule =
                    is_uninformed.then(|| format!("no message had announced the commit to {name} yet"));
                self.add(Priority::Replication, last, Clause::from(waiting).and(rule).and(reason));
            }
            Fate::Truncated { step, index } => {
                self.add(Priority::Replication, step, self.truncation(id, node, step, index));
                if let Some(sender) = trace.delivered_in(&trace.steps[step]).and_then(Message::sender) {
                    self.add_fate(id, sender, step);
                }
            }
            Fate::LostInCrash { step }
                if !trace.trusts_summaries && !is_lost_from_disk(trace, id, node, step) =>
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
        if let Some(statement) = Statement::missing_at_restart(self.trace, id, node, boot) {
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
        let old_term =
            message.into_iter().flat_map(|message| &message.summary.carries).find_map(|fact| match *fact {
                (Property::Term, Datum::Number(term)) if term < current.before.term => Some(term),
                _ => None,
            });
        let is_held_back = current.change("updates held back".into()).is_some();
        let until = self.phrases.time(trace.steps[last].at);
        let outcome = match old_term {
            Some(term) => format!(
                "rejected it as a message of {}, having moved on to {}",
                self.phrases.term(term),
                self.phrases.term(current.before.term)
            ),
            None if current.change("hints pending".into()).is_some() => {
                "kept it only as a hint for another node".to_owned()
            }
            None if is_held_back => "held it back until the updates before it had arrived".to_owned(),
            None if trace.trusts_summaries => format!("had not applied it by {until}"),
            // The node may have applied and replaced it within one step.
            None => format!("had not shown it in its state by {until}"),
        };
        let (first, last) = if old_term.is_some() { (self.called(id), step) } else { (step, last) };
        let is_earlier = |other: &Message<'_>| {
            is_held_back && other.receiving_peer() == Some(node) && other.carries_data()
        };
        let reason = self
            .obstruction(first, last, is_earlier)
            .or_else(|| self.silence(message?.sender()?, node, first, last));
        let (name, label) = (self.name(node), self.short_label(id));
        let text = if trace.has_payloads {
            format!("{name} received {label} but {outcome}")
        } else {
            // The message may not have carried the update, and the node may have replaced it within one step.
            format!("{name} received a message about {label}, but had not shown its value by {until}")
        };
        self.add(Priority::Replication, step, Clause::from(text).and(reason));
    }

    /// Adds the step in which a node replaced an update, and follows the replacement if the node no longer had that either.
    fn add_overwrite(&mut self, id: OperationId, node: NodeId, step: usize, last: usize) {
        let (trace, key, name) = (self.trace, self.trace.history.record(id).key, self.name(node));
        let Some(stored) = trace.fact(node, Property::Value(key), step) else {
            let is_tombstone = trace.stamps_of(id).any(|stamp| stamp.version.value.is_none());
            let what = if is_tombstone { "purged the tombstone" } else { "removed the value" };
            return self.add(
                Priority::Replication,
                step,
                format!("{name} {what} of {}", self.short_label(id)),
            );
        };
        let (text, writer) = match (versions(Some(stored)), stored) {
            ([], Datum::Value(value)) => {
                let writer = trace.writer(id, value, (node, step));
                let new = writer.map_or_else(
                    || format!("the value {}", self.value(value)),
                    |writer| self.short_label(writer),
                );
                (format!("{name} overwrote {} with {new}", self.short_label(id)), writer)
            }
            (stored, _) => {
                let Some((own, rival)) = self.contest(id, stored, step) else { return };
                let text = format!(
                    "{name} replaced {} with {}",
                    self.version(own.version),
                    self.against(rival, own.version)
                );
                (text, trace.stamp(key, rival).map(|stamp| stamp.update))
            }
        };
        self.add(Priority::Replication, step, text);
        let Some(writer) = writer else { return };
        let update = trace.update(writer);
        let before = update.fate(node, step.saturating_sub(1));
        let discarded = trace.logs().nth(node.index()).is_some_and(|(_, log)| {
            log.discarded.iter().any(|&(at, other, _)| other == writer && at <= trace.steps[step].at)
        });
        if discarded && trace.log_index(node, writer, trace.steps[step].at).is_none() {
            self.add(
                Priority::Replication,
                step,
                format!(
                    "{name} had removed {} from its log, but reapplied it on top of the new entries",
                    self.short_label(writer)
                ),
            );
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

    /// Adds the reason why an update had not reached a node by the step at index `last`.
    fn add_absence(&mut self, id: OperationId, node: NodeId, last: usize) {
        let (trace, update, until) = (self.trace, self.trace.update(id), self.trace.steps[last].at);
        let all: Vec<_> =
            self.messages_between(0, last).filter(|message| update.is_carried_by(message)).collect();
        let carriers: Vec<_> =
            all.iter().copied().filter(|message| message.receiving_peer() == Some(node)).collect();
        let Some(first) = carriers.first() else { return self.add_unsent(id, node, last, &all) };
        let is_lost = |message: &&&Message<'_>| matches!(message.delivery, Delivery::Lost { .. });
        // If nothing had been lost yet, the update would have been late in any case.
        let losses = if loss_reasons(&carriers, until).is_empty() {
            0
        } else {
            carriers.iter().filter(is_lost).count()
        };
        let reasons = super::statement::faults::list_losses(&loss_reasons(
            &carriers,
            if losses == carriers.len() { VirtualTime::MAX } else { until },
        ));
        let fate = match (losses, carriers.len()) {
            (0, _) => match carriers.iter().filter_map(|message| message.arrived()).min() {
                Some(at) => format!("it did not arrive until {}", self.phrases.time(at)),
                None if carriers.iter().all(|message| is_lost(&message)) => format!(
                    "it was in flight at {}, and then lost ({})",
                    self.phrases.time(until),
                    super::statement::faults::list_losses(&loss_reasons(&carriers, VirtualTime::MAX))
                ),
                None => format!("it was still in flight at {}", self.phrases.time(until)),
            },
            // Messages that waited for a paused node are handled in order when it resumes.
            _ if carriers.iter().any(|message| message.arrived() == Some(until)) => format!(
                "it was lost at first ({reasons}), and a later attempt was still queued at {}",
                self.phrases.time(until)
            ),
            (1, 1) => format!("the message was lost ({reasons})"),
            (_, all) if losses == all => {
                format!("every attempt up to {} was lost ({reasons})", self.phrases.time(until))
            }
            _ => format!(
                "every attempt was lost ({reasons}) or still in flight at {}",
                self.phrases.time(until)
            ),
        };
        let text = format!(
            "{} sent {}{} to {}, but {fate}",
            self.phrases.endpoint(first.from),
            if trace.has_payloads { "" } else { "a message about " },
            self.short_label(id),
            self.name(node)
        );
        // A message that is lost only later was not held up by that fault.
        let faults: Faults = carriers
            .iter()
            .flat_map(|message| {
                if message.ended() > until && is_lost(&message) {
                    self.delays_on(message)
                } else {
                    self.faults_on(message)
                }
            })
            .collect();
        let spans = faults.iter().filter_map(|&fault| trace.faults.get(fault));
        let has_healed = spans.clone().all(|span| span.until.is_some_and(|end| end < until));
        let is_only_attempt = trace.trusts_summaries || !trace.possibly_informed(id, last).contains(&node);
        let no_retry =
            (has_healed && is_only_attempt && losses == carriers.len()).then(|| match &carriers[..] {
                [_, .., latest] => format!(
                    "the last was sent by {} at {}",
                    self.phrases.endpoint(latest.from),
                    self.phrases.time(latest.sent)
                ),
                _ => format!("it had not been sent again by {}", self.phrases.time(until)),
            });
        let sent = trace.step_index(first.position);
        let relay = carriers
            .iter()
            .find(|message| message.from != first.from)
            .map(|message| format!("{} also sent it", self.phrases.endpoint(message.from)));
        let healed = spans.filter_map(|span| span.until).max().filter(|_| no_retry.is_some());
        let hindrance = healed.and_then(|healed| {
            let since = trace.steps.partition_point(|step| step.at <= healed).min(last);
            self.silence(first.sender()?, node, since, last)
        });
        let restart = self.restart_after(&carriers, node, last);
        // A node that has just resumed has had no chance to catch up.
        let pause = trace
            .steps_of(node, ..last)
            .rfind(|(_, step)| step.at < until)
            .filter(|(_, step)| step.after.paused);
        self.add(
            Priority::Replication,
            sent,
            Clause::new(text, faults)
                .and(relay)
                .and(no_retry)
                .and(pause.and_then(|(step, _)| self.outage(node, step, last)).or(hindrance))
                .and(restart),
        );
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
            if messages
                .iter()
                .any(|message| matches!(message.delivery, Delivery::Lost { reason: Loss::ReceiverDown, .. }))
            {
                Some(Hindrance::Restarted(step).into())
            } else {
                self.outage(node, down, boot)
            }
        })
    }

    /// Says that a leader had sent a follower entries before step `first`, and had not heard from it since, by step `last`.
    fn backlog(&self, leader: NodeId, node: NodeId, first: usize, last: usize) -> Option<Clause<'a>> {
        let trace = self.trace;
        let mut steps = trace.steps_of(leader, ..=last);
        let (heard, _) = steps.rfind(|(_, step)| {
            !step.after.is_leader
                || trace.delivered_in(step).is_some_and(|message| message.sender() == Some(node))
        })?;
        let unanswered = trace.steps_of(leader, heard..first.max(heard)).find(|(_, step)| {
            step.sent().filter_map(|id| trace.messages.get(id)).any(|message| {
                message.receiving_peer() == Some(node)
                    && message.summary.carries.iter().any(|(_, datum)| matches!(datum, Datum::Entry(_)))
            })
        })?;
        let text = format!(
            "{} was still waiting for {} to acknowledge earlier entries",
            self.name(leader),
            self.name(node)
        );
        Some(Clause::from(text).and(self.silence(leader, node, unanswered.0, last)))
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
        let name = self.name(leader);
        let text = format!(
            "{name} had not yet sent {} to any follower, because of its replication delay",
            self.short_label(id)
        );
        let step = end.map_or(last, |(end, _)| end);
        let ending = self.outage(leader, logged, step).or_else(|| {
            end.map(|(_, step)| format!("{name} stepped down at {}", self.phrases.time(step.at)).into())
        });
        Some((step, Clause::from(text).and(ending)))
    }

    /// Adds the reason why no message had carried an update to a node. `carriers` took it to other nodes.
    fn add_unsent(&mut self, id: OperationId, node: NodeId, last: usize, carriers: &[&Message<'_>]) {
        let (trace, first) = (self.trace, self.called(id));
        let leader = if let Some(&Datum::Node(leader)) = trace.fact(node, Property::Follows, last) {
            Some(leader)
        } else {
            None
        };
        let holders = self.trace.reached(id, last).unwrap_or_default();
        let server = trace.messages.served_by(trace.history, id).map(|served| served.node);
        if carriers.is_empty()
            && let Some((step, clause)) = server.and_then(|server| self.replication_delay(id, server, last))
        {
            return self.add(Priority::Replication, step, clause);
        }
        let sources =
            leader.into_iter().chain(server).filter(|source| !trace.has_payloads || holders.contains(source));
        let mut sources = sources.chain(holders.iter().copied()).filter(|&source| source != node);
        let reason = sources.find_map(|source| {
            // Not every protocol waits for one acknowledgement before it sends more.
            let backlog = trace.trusts_summaries.then(|| self.backlog(source, node, first, last));
            backlog.flatten().or_else(|| self.silence(source, node, first, last))
        });
        let (name, label) = (self.name(node), self.short_label(id));
        let text = match Statement::absence(trace, id, node, last) {
            Some(absence) if absence.is_unreached() && (reason.is_some() || !carriers.is_empty()) => {
                format!("no node had sent {label} to {name}")
            }
            Some(absence) => super::statement::Wording::say(&absence, self),
            None => {
                let on_link = |message: &Message<'_>| {
                    (message.sender(), message.receiving_peer()) == (server, Some(node))
                };
                if let Some(obstruction) = self.obstruction(first, last, on_link) {
                    self.add(
                        Priority::Replication,
                        last,
                        Clause::new(
                            format!("since {label} was called, {}", self.text(&obstruction)),
                            obstruction.faults,
                        ),
                    );
                }
                return;
            }
        };
        // The update may have been held up on its way to the node that would have passed it on.
        let mut relays = carriers
            .iter()
            .filter_map(|message| message.receiving_peer())
            .filter(|relay| !holders.contains(relay));
        let relay = relays.next().filter(|_| reason.is_none());
        self.add(Priority::Replication, last, Clause::from(text).and(reason));
        if let Some(relay) = relay {
            self.add_fate(id, relay, last);
        }
    }
}
