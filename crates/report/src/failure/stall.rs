//! Explains a stall: where the stuck nodes last made progress, which of their activities ceased, and which repeat.
//!
//! Steps are alike if they handle the same type of input in the same role, and react in the same way. A kind of step that still
//! occurs in the second half of the stall belongs to the cycle. Any other kind has ceased, and its last step shows how.

use std::collections::BTreeSet;

use anachron_node::Property;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, EventKind};
use anachron_vocabulary::{NodeId, OperationId, VirtualTime};

use super::Derivation;
use super::slice::{DIRECT, INDIRECT, IRREGULAR};
use super::statement::{Remark, Statement};
use crate::trace_index::{Message, Step};

/// The maximum number of steps of the cycle, and of those among them that stem from the request.
const MAX_CYCLE_STEPS: usize = 6;
const MAX_REQUEST_STEPS: usize = 3;
/// The maximum number of stuck nodes whose state is traced back, and of ceased activities.
const MAX_TRACED: usize = 3;

/// What makes steps alike.
#[derive(PartialEq, Eq, PartialOrd, Ord, Clone)]
struct Behaviour<'a> {
    input: String,
    roles: [&'a str; 2],
    sent: SortedSet<&'a str>,
    /// The lines of code that the step's calls are on.
    lines: SortedSet<u32>,
    is_for_request: bool,
}

/// The steps of one behaviour during the stall, in order.
struct Activity {
    steps: Vec<usize>,
    is_for_request: bool,
    /// Whether the behaviour did not occur before the stall.
    is_new: bool,
}

impl Activity {
    fn last(&self) -> usize {
        self.steps[self.steps.len() - 1]
    }
}

impl<'a> Derivation<'a> {
    /// Explains why `stuck` nodes make no progress, or why a request gets no result. If no node is given, the stuck ones are those
    /// that have made no progress since the request.
    pub(super) fn explain_stall(&mut self, mut stuck: Vec<NodeId>, request: Option<OperationId>) {
        let trace = self.trace;
        let is_call =
            |step: &Step<'_>| matches!(step.input, Some(EventKind::Call { id, .. }) if Some(*id) == request);
        let call = trace.steps.iter().position(is_call);
        self.chosen.extend(call);
        if stuck.is_empty() {
            stuck = trace.nodes().filter(|&node| call.is_none() || self.last_progress(node) < call).collect();
        }
        // A node that was not asked may merely have nothing to do.
        let is_asked = |node: NodeId| {
            let mut messages = request.into_iter().flat_map(|id| trace.messages.for_operation(id));
            messages.any(|message| message.sender().is_none() && message.to == Endpoint::Node(node))
        };
        let holder = request.and_then(|id| self.find_holder(id));
        stuck.extend(holder.filter(|holder| !stuck.contains(holder)));
        anachron_sorted::by_key(&mut stuck, |&node| (Some(node) != holder, !is_asked(node)));
        let first = if holder.is_some() { &stuck[..1] } else { &stuck[..] };
        let start = self.add_last_progress(first).or(call).unwrap_or(0);

        let quiet = self.calm_since().max(trace.steps.get(start).map_or(VirtualTime::ZERO, |step| step.at));
        let midpoint = VirtualTime(quiet.0.midpoint(self.end.0));
        let is_current =
            |activity: &Activity| activity.is_for_request || trace.steps[activity.last()].at >= midpoint;
        let (cycle, ceased): (Vec<_>, Vec<_>) =
            self.activities(&stuck, request, start).into_iter().partition(is_current);
        self.add_cycle(cycle, quiet, holder);
        self.add_ceased(ceased);
        self.add_present_state(&stuck);
        self.add_missing_entry(&stuck);
        self.mention_losses(midpoint);
        if !stuck.is_empty() {
            self.nodes =
                stuck.iter().copied().chain(trace.nodes().filter(|node| !stuck.contains(node))).collect();
        }
    }

    /// Returns the node that last received a request from its client, unless it has responded since.
    fn find_holder(&self, request: OperationId) -> Option<NodeId> {
        let messages = &self.trace.messages;
        let client = self.phrases.history.records.get(request.index())?.client;
        let (node, received) = messages.requests(client, request).max_by_key(|&(_, at)| at)?;
        let mut replies = messages.replies(client, request);
        (!replies.any(|(sender, reply)| sender == node && reply.sent >= received)).then_some(node)
    }

    /// Returns the last step in which a node committed or applied an update.
    fn last_progress(&self, node: NodeId) -> Option<usize> {
        let is_progress = |step: &Step<'_>| {
            let has_advanced = step.after.commit_index > step.before.commit_index;
            !step.is_boot()
                && (has_advanced || step.changes(|property| matches!(property, Property::Value(_))))
        };
        self.trace.last_step(node, self.trace.steps.len(), is_progress)
    }

    /// Adds the earliest and the latest of the stuck nodes' last progress, and returns the earliest.
    fn add_last_progress(&mut self, stuck: &[NodeId]) -> Option<usize> {
        let steps = &self.trace.steps;
        let progress: SortedSet<usize> = stuck.iter().filter_map(|&node| self.last_progress(node)).collect();
        let (Some(&earliest), Some(&latest)) = (progress.first(), progress.last()) else {
            return (!stuck.is_empty()).then_some(0);
        };
        let is_behind = steps[earliest].after.commit_index < steps[latest].after.commit_index;
        for index in [Some(latest), is_behind.then_some(earliest)].into_iter().flatten() {
            self.chosen.insert(index);
            self.remarks.insert(index, Remark::LastProgress);
        }
        Some(if is_behind { earliest } else { latest })
    }

    /// Adds the last entry of the stuck node with the shortest log, and what became of the next one, if another node has had that.
    fn add_missing_entry(&mut self, stuck: &[NodeId]) {
        let trace = self.trace;
        let last_entry = |node| {
            let indices = trace.facts(node).filter_map(|(property, _)| {
                if let Property::Entry(index) = property { Some(index) } else { None }
            });
            indices.max()
        };
        let Some((last, node)) = stuck.iter().filter_map(|&node| Some((last_entry(node)?, node))).min()
        else {
            return;
        };
        if trace.nodes().filter_map(last_entry).all(|other| other <= last) {
            return;
        }

        let written =
            trace.steps_of(node, ..).rfind(|(_, step)| step.change(Property::Entry(last)).is_some());
        self.summary.extend(written.map(|(_, written)| Statement::ShortLog { last_index: last, written }));
        self.slice.add_writer(node, Property::Entry(last), trace.steps.len(), 0);
        self.slice.add_state(node, Property::Entry(last + 1), trace.steps.len());
        let first_append =
            trace.steps.iter().position(|step| step.change(Property::Entry(last + 1)).is_some());
        self.slice.add_step(first_append, 0);
    }

    /// Returns the time at which a fault last began or ended.
    fn calm_since(&self) -> VirtualTime {
        let changes = self.trace.faults.iter().flat_map(|fault| [Some(fault.at), fault.until]);
        changes.flatten().filter(|&at| at < self.end).max().unwrap_or_default()
    }

    /// Groups the steps after `start` that involve a stuck node or stem from the request.
    fn activities(&self, stuck: &[NodeId], request: Option<OperationId>, start: usize) -> Vec<Activity> {
        let is_stuck = |endpoint| matches!(endpoint, Endpoint::Node(node) if stuck.contains(&node));
        let mut descendants = BTreeSet::new();
        let mut earlier = BTreeSet::new();
        let mut activities: SortedMap<Behaviour<'_>, Activity> = SortedMap::new();
        for (index, step) in self.trace.steps.iter().enumerate() {
            let message = self.trace.arriving_in(step);
            let is_own = |message: &Message<'_>| request.is_some_and(|id| message.operations.contains(&id));
            let is_for_request =
                message.is_some_and(|message| is_own(message) || descendants.contains(&message.id));
            // What follows from a reaction to the request is soon ordinary traffic.
            if message.is_some_and(is_own) {
                descendants.extend(step.sent());
            }
            let Some(behaviour) = self.behaviour(step, is_for_request) else { continue };
            let mut sent = step.sent().filter_map(|id| self.trace.messages.get(id));
            let is_involved = step.actor.is_some_and(is_stuck)
                || message.is_some_and(|message| is_stuck(message.from) || is_stuck(message.to))
                || sent.any(|message| is_stuck(message.to));
            if !is_for_request && index <= start {
                earlier.insert(behaviour);
            } else if is_for_request || is_involved {
                let is_new = !earlier.contains(&behaviour);
                let activity = Activity { steps: Vec::new(), is_for_request, is_new };
                activities.entry(behaviour).or_insert(activity).steps.push(index);
            }
        }
        activities.into_values().collect()
    }

    /// Classifies a node's handling of a message, a timer or a command, or the loss of a message.
    fn behaviour(&self, step: &Step<'a>, is_for_request: bool) -> Option<Behaviour<'a>> {
        let message = self.trace.arriving_in(step);
        // The other clients' requests are not what the nodes are waiting for.
        if !is_for_request && message.is_some_and(|message| message.receiving_peer().is_none()) {
            return None;
        }
        let input = match step.input? {
            EventKind::Delivered { .. } if step.node().is_some() => message?.summary.kind.to_string(),
            EventKind::Lost { why, .. } => format!("{} {why}", message?.summary.kind),
            EventKind::Timer { label, .. } => label.chars().filter(|c| !c.is_ascii_digit()).collect(),
            EventKind::Operator { label, .. } => label.clone(),
            _ => return None,
        };
        let sent = step.sent().filter_map(|id| Some(&*self.trace.messages.get(id)?.summary.kind));
        let calls = step.node().into_iter().flat_map(|node| self.investigation.calls_in(node, step.number));
        Some(Behaviour {
            input,
            roles: [step.before.role, step.after.role],
            sent: sent.collect(),
            lines: calls.map(|call| call.location.line()).collect(),
            is_for_request,
        })
    }

    /// Adds one step of each activity that goes on, from a single round, and says how often it recurs. The timers of the node that
    /// holds the request come first.
    fn add_cycle(&mut self, cycle: Vec<Activity>, calm: VirtualTime, holder: Option<NodeId>) {
        let steps = &self.trace.steps;
        // A rejection says less than a request that is accepted and then goes nowhere.
        let is_rejection = |activity: &Activity| {
            let mut sent = steps[activity.steps[0]].sent().filter_map(|id| self.trace.messages.get(id));
            sent.any(|message| message.summary.kind == "refused")
        };
        let (mut for_request, mut others): (Vec<_>, Vec<_>) =
            cycle.into_iter().partition(|activity| activity.is_for_request);
        anachron_sorted::by_key(&mut for_request, |activity| (is_rejection(activity), activity.steps[0]));
        anachron_sorted::by_key(&mut others, |activity| {
            let is_loss = steps[activity.steps[0]].actor.is_none();
            let last = &steps[activity.last()];
            let is_holders_timer = holder.is_some()
                && last.node() == holder
                && matches!(last.input, Some(EventKind::Timer { .. }));
            (!is_holders_timer, !activity.is_new, is_loss, activity.steps.len() < 3, activity.steps[0])
        });
        for_request.truncate(MAX_REQUEST_STEPS);
        others.truncate(MAX_CYCLE_STEPS - for_request.len());

        // A round starts with a timer, once all of its activities have begun.
        let calm = steps.partition_point(|step| step.at < calm);
        let repeating = others.iter().filter(|activity| activity.steps.len() >= 3);
        let begun = repeating.map(|activity| activity.steps[0]).fold(calm, usize::max);
        let timers = others.iter().flat_map(|activity| &activity.steps).copied();
        let timers = timers.filter(|&index| matches!(steps[index].input, Some(EventKind::Timer { .. })));
        let round = timers.filter(|&index| index >= begun).min().unwrap_or(begun);
        for activity in for_request.iter().chain(&others) {
            let skipped = activity.steps.partition_point(|&index| index < round && !activity.is_for_request);
            let shown = &activity.steps[skipped.min(activity.steps.len() - 1)..];
            self.chosen.insert(shown[0]);
            if activity.is_for_request || activity.is_new {
                self.slice.add_step([shown[0]], INDIRECT);
            }
            if shown.len() > 1 {
                let later = shown[1..].iter().map(|&index| &steps[index]).collect();
                self.remarks.insert(shown[0], Remark::Recurs(later));
            }
        }
    }

    /// Adds the ends of the activities that nothing has taken up again: a lost or ignored message, or a timer's last firing.
    fn add_ceased(&mut self, mut ceased: Vec<Activity>) {
        let trace = self.trace;
        let is_final = |index: usize| {
            let (step, later) = (&trace.steps[index], &trace.steps[index + 1..]);
            match trace.arriving_in(step) {
                Some(last) => !later.iter().filter_map(|step| trace.delivered_in(step)).any(|message| {
                    (message.from, message.to, &message.summary.kind)
                        == (last.from, last.to, &last.summary.kind)
                }),
                None => !later.iter().any(|other| other.input == step.input),
            }
        };
        // A node that has changed its role since then is no longer waiting for the same thing.
        let is_in_present_role = |index: usize| {
            let step = &trace.steps[index];
            let ends = trace.arriving_in(step).map(|message| [message.sender(), message.receiving_peer()]);
            let mut nodes = ends.unwrap_or([step.node(), None]).into_iter().flatten();
            nodes.all(|node| {
                !trace.steps_of(node, index + 1..).any(|(_, step)| step.changes_role() && !step.is_boot())
            })
        };
        ceased.retain(|activity| is_final(activity.last()) && is_in_present_role(activity.last()));
        anachron_sorted::by_key(&mut ceased, |activity| std::cmp::Reverse(activity.last()));
        self.slice.add_step(ceased.iter().take(MAX_TRACED).map(Activity::last), DIRECT);
    }

    /// Adds the steps that gave the stuck nodes their present roles, unless those keep changing. Leaders come first.
    fn add_present_state(&mut self, stuck: &[NodeId]) {
        let (trace, end) = (self.trace, self.trace.steps.len());
        let mut nodes = stuck.to_vec();
        anachron_sorted::by_key(&mut nodes, |&node| {
            (!trace.status(node, self.end).is_leader, self.last_progress(node))
        });
        for (rank, node) in nodes.into_iter().take(MAX_TRACED).enumerate() {
            let distance = if rank == 0 { IRREGULAR } else { DIRECT + 1 };
            let round = self
                .chosen
                .iter()
                .copied()
                .find(|&index| trace.steps[index].changes_role() && self.remarks.contains_key(&index));
            self.slice.add_step(trace.last_step(node, round.unwrap_or(end), Step::changes_role), distance);
            let is_crash = |step: &Step<'_>| !step.before.down && step.after.down;
            let outage = trace.last_step(node, end, |step| step.is_boot() || is_crash(step));
            // A restart may have undone the last progress.
            let follows_progress =
                rank == 0 && self.last_progress(node).is_some_and(|progress| Some(progress) < outage);
            self.slice.add_step(outage, if follows_progress { 0 } else { DIRECT + 1 });
        }
    }

    /// Says so if the network was still dropping messages at the end.
    fn mention_losses(&mut self, since: VirtualTime) {
        let all = self.trace.messages.all.iter();
        let exchanged: Vec<_> =
            all.filter(|message| message.sent >= since && message.receiving_peer().is_some()).collect();
        if exchanged.iter().any(|message| message.is_dropped()) {
            self.summary.push(Statement::Losses { exchanged, period: [since, self.end] });
        }
    }
}
