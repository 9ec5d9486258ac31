//! Says how a step changed the nodes and the network.

use anachron_environment::script::StepAction;
use anachron_node::{Datum, Property};
use anachron_sorted::SortedMap;
use anachron_trace::{Endpoint, EventKind, Loss};
use anachron_vocabulary::NodeId;

use super::statement::{Act, Action, Statement};
use super::{Interval, StepAccount, states};
use crate::trace_index::{Delivery, Message, Step};

fn is_sync(event: &EventKind) -> bool {
    matches!(event, EventKind::Synced { .. })
}

impl<'a> Interval<'a> {
    pub(super) fn describe_effects(&self, account: &mut StepAccount) {
        let clauses = &mut account.clauses;
        match self.step.action {
            StepAction::Deliver(_) | StepAction::Drop(_) => {
                clauses.insert(0, self.say(&Statement::Released(self.released_messages().collect())));
            }
            StepAction::Duplicate(_) => clauses.push(self.say(&Statement::Copied(self.sent_where(|_| true)))),
            StepAction::Sync(_) => {
                let first = self.inputs().first().filter(|input| input.has(is_sync));
                clauses.splice(..0, first.map(|input| self.say(&Statement::Synced(input))));
            }
            StepAction::Fault => clauses.extend(self.network_change().map(|change| self.say(&change))),
            _ => {}
        }

        let nodes = || self.trace.nodes();
        let statuses: Vec<_> = nodes().filter_map(|node| self.status_change(node)).collect();
        clauses.extend(self.say_acts(&statuses));

        let changes = self.inputs().iter().filter(|input| !input.is_boot()).flat_map(|input| &input.changes);
        let mut members = changes.filter_map(|&(property, before, after)| match property {
            Property::Members if before.is_some() && before != after => after,
            _ => None,
        });
        clauses.extend(members.next_back().map(|members| self.say(&Statement::Members(members))));

        // The clauses about an update already say where it is stored, and a restarted node only recovers its data.
        let is_update = self.operation().is_some_and(|(_, record)| !record.operation.is_read());
        if !is_update {
            let running = nodes().filter(|&node| !self.trace.status(node, self.before()).down);
            let changes: Vec<_> = running.flat_map(|node| self.data_changes(node)).collect();
            clauses.extend(self.say_acts(&changes));
        }

        if self.step.reach.without_sync {
            let unsynced: Vec<_> = nodes().filter_map(|node| self.unsynced_write(node)).collect();
            clauses.extend((!unsynced.is_empty()).then(|| self.say(&Statement::Unsynced(unsynced))));
        }

        if !matches!(self.step.action, StepAction::Wait(_)) {
            let held = self.sent_where(|message| self.is_held(message));
            clauses.extend((!held.is_empty()).then(|| self.say(&Statement::InFlight(held))));
            self.describe_cuts(account);
        }
    }

    /// Returns the last input of this step in which a node has written to its journal.
    fn unsynced_write(&self, node: NodeId) -> Option<&'a Step<'a>> {
        let is_write = |event: &EventKind| matches!(event, EventKind::Appended { .. });
        self.inputs().iter().rfind(|input| input.node() == Some(node) && input.has(is_write))
    }

    fn describe_cuts(&self, account: &mut StepAccount) {
        let cut = self.sent_where(|message| self.is_cut(message));
        let (missing, unreached): (Vec<_>, Vec<_>) = cut.into_iter().partition(|message| {
            let input = message.receiving_peer().and_then(|node| self.latest_input(node));
            input.is_some_and(|input| self.contains(input.at))
        });

        if !missing.is_empty() {
            account.clauses.push(self.say(&Statement::Missing(missing)));
        }
        account.clauses.extend((!unreached.is_empty()).then(|| self.say(&Statement::CutOff(unreached))));
    }

    /// Describes a step about which there is nothing else to say. A node with a log may still have applied an entry.
    pub(super) fn describe_quiet_step(&self) -> Vec<String> {
        let values: Vec<_> = self.trace.nodes().flat_map(|node| self.value_changes(node)).collect();
        if values.is_empty() {
            let is_idle = self.trace.nodes().all(|node| self.net_changes(node).is_empty());
            return vec![if is_idle { "nothing changes" } else { "no value or leader changes" }.to_owned()];
        }
        self.say_acts(&values)
    }

    fn is_held(&self, message: &Message<'_>) -> bool {
        let is_queued =
            matches!(message.to, Endpoint::Node(node) if self.trace.status(node, self.after()).paused);
        message.ended() >= self.step.end && message.sender().is_some() && !is_queued
    }

    fn is_cut(&self, message: &Message<'_>) -> bool {
        matches!(message.delivery, Delivery::Lost { at, reason: Loss::Cut } if self.contains(at))
    }

    /// Returns the earlier messages that the step has delivered or dropped.
    pub(super) fn released_messages(&self) -> impl Iterator<Item = &'a Message<'a>> {
        let ended = self.inputs().iter().filter_map(|input| self.trace.arriving_in(input));
        ended.filter(|message| message.sent < self.step.at)
    }

    /// Describes a fault that no node's status shows.
    fn network_change(&self) -> Option<Statement<'a>> {
        if self.trace.nodes().any(|node| self.outage_change(node).is_some()) {
            return None;
        }

        let begun = self.trace.faults.iter().find(|fault| self.contains(fault.at));
        let ended = self
            .inputs()
            .iter()
            .find(|input| input.has(|event| matches!(event, EventKind::FaultEnds { .. })));
        begun.map(Statement::FaultBegins).or(ended.map(Statement::FaultEnds))
    }

    fn outage_change(&self, node: NodeId) -> Option<Action<'a>> {
        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        match (before.down, after.down, before.paused, after.paused) {
            (false, true, ..) => Some(Action::Crashes),
            (true, false, ..) => Some(Action::Restarts),
            (.., false, true) => Some(Action::Pauses),
            (.., true, false) => Some(Action::Resumes),
            _ => None,
        }
    }

    /// Describes how a node's role has changed, or whether it runs.
    fn status_change(&self, node: NodeId) -> Option<Act<'a>> {
        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        let role = if after.is_leader && (!before.is_leader || before.term != after.term) {
            Some(Action::Leads)
        } else {
            (before.is_leader && !after.is_leader && !after.down).then_some(Action::StepsDown)
        };
        let action = match (self.outage_change(node), role) {
            (Some(outage), Some(role)) => Action::Both(Box::new([outage, role])),
            (outage, role) => role.or(outage)?,
        };
        Some(Act { input: self.latest_input(node)?, action })
    }

    /// Returns the properties of a node that differ after the step, each with its old and new value.
    fn net_changes(&self, node: NodeId) -> SortedMap<Property, (Option<&'a Datum>, Option<&'a Datum>)> {
        let mut changes = SortedMap::new();
        let inputs = self.inputs().iter().filter(|input| input.node() == Some(node));
        for &(property, before, after) in inputs.flat_map(|input| &input.changes) {
            changes.entry(property).or_insert((before, after)).1 = after;
        }
        changes.retain(|_, (before, after)| before != after);
        changes
    }

    fn value_changes(&self, node: NodeId) -> Vec<Act<'a>> {
        let Some(input) = self.latest_input(node) else { return Vec::new() };
        self.net_changes(node)
            .iter()
            .filter_map(|(&property, &(_, after))| Some((property, after?)))
            .filter(|&(property, datum)| states::object(&self.phrases, property, datum).is_some())
            .map(|(property, datum)| Act { input, action: Action::Stores(property, datum) })
            .collect()
    }

    /// Describes the changes to a node's log or, without logs, to its values.
    pub(super) fn data_changes(&self, node: NodeId) -> Vec<Act<'a>> {
        let Some(input) = self.latest_input(node) else { return Vec::new() };
        let changes = self.net_changes(node);

        // A node of a chain forgets an entry once it has applied it, and a lock's resource has no log.
        let values = self.value_changes(node);
        let has_logged =
            changes.keys().any(|property| matches!(property, Property::Entry(_) | Property::Accepted(_)));
        if !has_logged && !values.is_empty() && !states::has_entries(&self.phrases, node, self.after()) {
            return values;
        }

        let (mut added, mut discarded, mut accepted) = (Vec::new(), Vec::new(), Vec::new());
        for (&property, &(before, after)) in &changes {
            if let Property::Accepted(_) = property {
                accepted.extend(after.filter(|entry| self.update_in(entry).is_some()));
            }
            let Property::Entry(index) = property else { continue };
            added.extend(after.filter(|entry| self.update_in(entry).is_some()));
            // Compaction removes entries too, but only committed ones from the start of the log.
            let is_compacted = after.is_none() && index <= self.trace.status(node, self.after()).commit_index;
            discarded.extend(before.filter(|entry| !is_compacted && self.update_in(entry).is_some()));
        }

        let [before, after] = [self.before(), self.after()].map(|at| self.trace.status(node, at));
        let is_delivery = matches!(self.step.action, StepAction::Deliver(_));
        // Without a log, the commit index only counts updates.
        let has_committed =
            self.trace.has_log && is_delivery && after.is_leader && after.commit_index > before.commit_index;
        let actions = [
            (!discarded.is_empty()).then_some(Action::Discards(discarded)),
            (!added.is_empty()).then_some(Action::Logs(added)),
            (!accepted.is_empty()).then_some(Action::Accepts(accepted)),
            has_committed.then_some(Action::Commits),
        ];
        actions.into_iter().flatten().map(|action| Act { input, action }).collect()
    }

    /// Names the client's update in a log entry, if it has one.
    pub(super) fn update_in(&self, entry: &Datum) -> Option<String> {
        let record = states::record_in(&self.phrases, entry)?;
        (!record.operation.is_read()).then(|| states::command(&self.phrases, record))
    }
}
