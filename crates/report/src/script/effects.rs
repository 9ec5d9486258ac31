//! Says how a step changed the nodes and the network.

use anachron_node::{Datum, Property};
use anachron_sorted::SortedMap;
use anachron_trace::{Endpoint, EventKind, Loss};
use anachron_vocabulary::NodeId;
use anachron_world::script::StepAction;

use super::{Interval, StepAccount, states};
use crate::number::count;
use crate::phrases::list;
use crate::trace_index::{Delivery, Message};

impl<'a> Interval<'a> {
    pub(super) fn describe_effects(&self, account: &mut StepAccount) {
        let clauses = &mut account.clauses;
        match self.step.action {
            StepAction::Deliver(_) | StepAction::Drop(_) => clauses.insert(0, self.released()),
            StepAction::Fault => clauses.extend(self.network_change()),
            _ => {}
        }

        let nodes = || self.trace.nodes();
        clauses.extend(self.sentences(nodes().filter_map(|node| Some((node, self.status_change(node)?)))));

        let changes = self.inputs().iter().filter(|input| !input.is_boot()).flat_map(|input| &input.changes);
        let mut members = changes.filter_map(|&(property, before, after)| match property {
            Property::Members if before.is_some() && before != after => after,
            _ => None,
        });
        clauses.extend(
            members.next_back().map(|members| format!("the members are now {}", self.phrases.datum(members))),
        );

        // The clauses about an update already say where it is stored, and a restarted node only recovers its data.
        let is_update = self.operation().is_some_and(|(_, record)| !record.operation.is_read());
        if !is_update {
            let running = nodes().filter(|&node| !self.trace.status(node, self.before()).down);
            let changes = running
                .flat_map(|node| self.data_changes(node).into_iter().map(move |change| (node, change)));
            clauses.extend(self.sentences(changes));
        }

        if !matches!(self.step.action, StepAction::Wait(_)) {
            let is_held = |message: &&Message<'_>| {
                let is_queued = matches!(message.to, Endpoint::Node(node) if self.trace.status(node, self.after()).paused);
                message.ended() >= self.step.end && message.sender().is_some() && !is_queued
            };
            let is_cut = |message: &&Message<'_>| matches!(message.delivery, Delivery::Lost { at, reason: Loss::Cut } if self.contains(at));
            clauses.extend(
                self.receivers(self.sent().iter().filter(is_held)).map(|to| format!("in flight to {to}")),
            );
            clauses.extend(
                self.receivers(self.sent().iter().filter(is_cut)).map(|to| format!("cut off from {to}")),
            );
        }
    }

    fn receivers<'m>(&self, messages: impl Iterator<Item = &'m Message<'m>>) -> Option<String> {
        let mut receivers: Vec<Endpoint> = messages.map(|message| message.to).collect();
        anachron_sorted::by(&mut receivers, Ord::cmp);
        receivers.dedup();

        let names: Vec<String> =
            receivers.into_iter().map(|receiver| self.phrases.endpoint(receiver)).collect();
        (!names.is_empty()).then(|| list(&names))
    }

    /// Returns the earlier messages that the step has delivered or dropped.
    pub(super) fn released_messages(&self) -> impl Iterator<Item = &'a Message<'a>> {
        let ended = self.inputs().iter().filter_map(|input| self.trace.arriving_in(input));
        ended.filter(|message| message.sent < self.step.at)
    }

    /// Counts the earlier messages that the step has delivered or dropped.
    fn released(&self) -> String {
        let (arrived, lost): (Vec<&Message<'_>>, Vec<_>) =
            self.released_messages().partition(|message| message.arrived().is_some());

        let messages = |messages: &[&Message<'_>]| count(messages.len() as u64, "message");
        match (arrived.is_empty(), lost.is_empty()) {
            (true, true) => "no such message is in flight".to_owned(),
            (false, true) => format!("{} delivered", messages(&arrived)),
            (true, false) => format!("{} lost", messages(&lost)),
            (false, false) => format!("{} delivered, {} lost", messages(&arrived), lost.len()),
        }
    }

    /// Describes a fault that no node's status shows.
    fn network_change(&self) -> Option<String> {
        let begun = self.trace.faults.iter().find(|fault| self.contains(fault.at));
        let has_ended = self.has_event(|event| matches!(event, EventKind::FaultEnds { .. }));
        if self.trace.nodes().any(|node| self.outage_change(node).is_some()) {
            return None;
        }

        match begun {
            Some(fault) if fault.until == Some(fault.at) => Some(self.phrases.text(fault.label)),
            Some(fault) if fault.down_links.is_empty() => Some("the nodes are not affected".to_owned()),
            Some(fault)
                if fault.down_links.iter().any(|&(from, to)| !fault.down_links.contains(&(to, from))) =>
            {
                Some("messages in that direction are lost".to_owned())
            }
            Some(fault) => {
                let is_cut = |node: &NodeId| fault.down_links.iter().any(|(from, _)| from == node);
                let bridges: Vec<NodeId> = self.trace.nodes().filter(|node| !is_cut(node)).collect();
                let exception = if bridges.is_empty() {
                    String::new()
                } else {
                    format!("; this step cuts no link of {}", self.nodes(&bridges))
                };
                Some(format!("the sides cannot talk{exception}"))
            }
            None if !has_ended => None,
            None if self.script.heal_lines.contains(&self.step.line) => {
                Some("all links work; `wait` lets nodes resend".to_owned())
            }
            None => Some("the client runs again".to_owned()),
        }
    }

    fn outage_change(&self, node: NodeId) -> Option<&'static str> {
        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        match (before.down, after.down, before.paused, after.paused) {
            (false, true, ..) => Some("is down"),
            (true, false, ..) => Some("is up"),
            (.., false, true) => Some("is paused"),
            (.., true, false) => Some("runs again"),
            _ => None,
        }
    }

    /// Describes how a node's role has changed, or whether it runs.
    fn status_change(&self, node: NodeId) -> Option<String> {
        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        let term =
            if after.term == 0 { String::new() } else { format!(" in {}", self.phrases.term(after.term)) };

        let role = if after.is_leader && (!before.is_leader || before.term != after.term) {
            Some(format!("becomes {}{term}", after.role))
        } else {
            (before.is_leader && !after.is_leader && !after.down).then(|| "steps down".to_owned())
        };
        match (self.outage_change(node), role) {
            (Some(outage), Some(role)) => Some(format!("{outage} and {role}")),
            (outage, role) => role.or(outage.map(str::to_owned)),
        }
    }

    /// Describes the changes to a node's log or, without logs, to its values.
    pub(super) fn data_changes(&self, node: NodeId) -> Vec<String> {
        let mut changes: SortedMap<Property, (Option<&Datum>, Option<&Datum>)> = SortedMap::new();
        let inputs = self.inputs().iter().filter(|input| input.node() == Some(node));
        for &(property, before, after) in inputs.flat_map(|input| &input.changes) {
            changes.entry(property).or_insert((before, after)).1 = after;
        }
        changes.retain(|_, (before, after)| before != after);

        // A node of a chain forgets an entry once it has applied it, and a lock's resource has no log.
        let values = changes
            .iter()
            .filter_map(|(&property, &(_, after))| states::object(&self.phrases, property, after?));
        let values: Vec<String> = values.map(|value| format!("stores {value}")).collect();
        let has_logged =
            changes.keys().any(|property| matches!(property, Property::Entry(_) | Property::Accepted(_)));
        if !has_logged && !values.is_empty() && states::log_end(&self.phrases, node, self.after()).is_none() {
            return values;
        }

        let (mut added, mut discarded, mut accepted) = (Vec::new(), Vec::new(), Vec::new());
        for (&property, &(before, after)) in &changes {
            if let Property::Accepted(_) = property {
                accepted.extend(after.and_then(|entry| self.update_in(entry)));
            }
            let Property::Entry(index) = property else { continue };
            added.extend(after.and_then(|entry| self.update_in(entry)));
            // Compaction removes entries too, but only committed ones from the start of the log.
            let is_compacted = after.is_none() && index <= self.trace.status(node, self.after()).commit_index;
            discarded.extend(before.filter(|_| !is_compacted).and_then(|entry| self.update_in(entry)));
        }

        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        let is_delivery = matches!(self.step.action, StepAction::Deliver(_));
        // Without a log, the commit index only counts updates.
        let has_committed =
            self.trace.has_log && is_delivery && after.is_leader && after.commit_index > before.commit_index;
        let clauses = [
            (!discarded.is_empty()).then(|| format!("discards {}", list(&discarded))),
            (!added.is_empty()).then(|| format!("logs {}", list(&added))),
            (!accepted.is_empty()).then(|| format!("accepts {}", list(&accepted))),
            has_committed.then(|| format!("commits up to index {}", after.commit_index)),
        ];
        clauses.into_iter().flatten().collect()
    }

    /// Names the client's update in a log entry, if it has one.
    pub(super) fn update_in(&self, entry: &Datum) -> Option<String> {
        let record = states::record_in(&self.phrases, entry)?;
        (!record.operation.is_read()).then(|| states::command(&self.phrases, record))
    }
}
