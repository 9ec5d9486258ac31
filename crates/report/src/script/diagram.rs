//! The contents of a script's figure: a sequence diagram with one frame for each step.
//!
//! ```text
//!                               A        n1        n2        n3
//! 2  A writes X=10 reaching n1  ├─write 10─▶
//!                               │        ├╌╌Append X=10╌○╌╌╌╌○
//!                               │    [logs X=10]
//! ```

mod history;
mod stage;

use anachron_environment::script::{Script, StepAction};
use anachron_node::{Datum, Property};
use anachron_sorted::SortedSet;
use anachron_trace::{Endpoint, Loss};
use anachron_vocabulary::{ClientId, Value, VirtualTime};
pub use history::HistoryLine;

use super::rejections::term_of;
pub use super::states::{Cell, NodeState, StateTable};
use super::{Interval, StepAccount, StrategyTraits, states};
use crate::phrases::{Phrases, carried_entries, list};
use crate::trace_index::{Delivery, Message, grants_vote};
use crate::walkthrough::Walkthrough;
use crate::{ReportInput, Style};

/// The number of arrows above which a step only counts its messages. A wait has fewer, because it can have thousands.
const MAX_ARROWS: usize = 30;
const MAX_ARROWS_IN_WAIT: usize = 12;

/// The number of log indices in a frame's table.
const MAX_INDICES: usize = 40;

/// What a run of a script did, in a form that can be drawn.
#[derive(Clone, Debug)]
pub struct Diagram {
    /// The names of the clients, followed by those of the nodes. Each has a lane.
    pub lanes: Vec<String>,
    /// The number of clients.
    pub clients: usize,
    /// The state before the first step, followed by a frame for each step.
    pub frames: Vec<Frame>,
    /// The clients' operations, in the order of their IDs.
    pub history: Vec<HistoryLine>,
    /// The same frames as the steps of an animation.
    pub walkthrough: Walkthrough,
}

/// One step, and the state after it.
#[derive(Clone, Debug, Default)]
pub struct Frame {
    /// The step's line.
    pub line: String,
    /// The sentences that say what the step did.
    pub account: Vec<String>,
    /// Whether the result of the step's operation cannot be explained, or goes back in time.
    pub is_anomalous: bool,
    /// The messages, in causal order.
    pub arrows: Vec<Arrow>,
    /// A sentence that names the messages without an arrow, or an empty string.
    pub omitted: String,
    /// The messages of earlier steps that are still in flight after this one.
    pub waiting: Vec<Arrow>,
    /// How the step has changed each lane's node.
    pub changes: Vec<Vec<String>>,
    /// The condition of each lane after the step.
    pub conditions: Vec<Condition>,
    /// The directed links between nodes that are down after the step, as pairs of lanes.
    pub down_links: Vec<(usize, usize)>,
    /// The nodes' state after the step.
    pub table: StateTable,
    /// Whether the script asks to see that state.
    pub shows_table: bool,
}

/// What a lane's line shows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Condition {
    /// A client, or a node that runs and does not lead.
    Running,
    /// A node that believes that it leads.
    Leading,
    /// A node that is down or paused.
    Stopped,
}

/// Messages with the same label and fate, which have one sender or one receiver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Arrow {
    /// The lanes of the senders.
    pub senders: Vec<usize>,
    /// The lanes of the receivers.
    pub receivers: Vec<usize>,
    /// The type and the contents of the messages, and their fate unless they were simply delivered.
    pub label: String,
    /// The state of the messages at the end of the step.
    pub fate: Fate,
}

/// What has become of a message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// It has arrived.
    Delivered,
    /// It has arrived, and the step's account says why it was not accepted.
    Rejected,
    /// It waits for a later step.
    InFlight,
    /// It will never arrive.
    Lost,
}

impl Arrow {
    /// Adds the single message of `other` if it shares the sender or the receiver, and returns whether it does.
    fn absorb(&mut self, other: &Self) -> bool {
        if (&self.label, self.fate) != (&other.label, other.fate) {
            return false;
        }
        if self.senders == other.senders && !self.receivers.contains(&other.receivers[0]) {
            self.receivers.push(other.receivers[0]);
        } else if self.receivers == other.receivers && !self.senders.contains(&other.senders[0]) {
            self.senders.push(other.senders[0]);
        } else {
            return false;
        }
        true
    }
}

impl ReportInput<'_> {
    /// Returns the contents of the figure of the script that this run has followed.
    pub fn diagram(&self, script: &Script, accounts: &[StepAccount]) -> Diagram {
        let trace = &self.whole_trace();
        let phrases = Phrases::new(trace, Style::default());
        let clients = self.history.clients.len();
        let client_names = (0..clients).map(|index| phrases.client(ClientId::from_index(index)));
        let lanes = client_names.chain(trace.nodes().map(|node| phrases.node(node))).collect();

        let start = VirtualTime(script.steps.first().map_or(0, |step| step.at.0 - 1));
        let traits = StrategyTraits::default();
        let intervals: Vec<Interval<'_>> =
            script.steps.iter().map(|step| Interval { phrases, trace, script, step, traits }).collect();

        let history = self.history_lines(&phrases, script);
        let mut frames = vec![self.first_frame(&phrases, script, start)];
        frames.extend(
            intervals.iter().zip(accounts).map(|(interval, account)| interval.frame(account, &history)),
        );

        // Beside `1:X=5`, a bare term would look like a value. Given logs have only terms, as in the Raft paper.
        let cells =
            frames.iter_mut().flat_map(|frame| &mut frame.table.nodes).flat_map(|node| &mut node.cells);
        for cell in cells.flatten() {
            if script.start.is_none() && cell.term > 0 && !cell.has_operation && !cell.is_proposal {
                cell.text += ":no-op";
            }
        }

        let walkthrough = stage::walkthrough(trace, start, &intervals, &frames);
        Diagram { lanes, clients, frames, history, walkthrough }
    }

    /// Returns the frame of the start. It has only what the script has given, and what tells the nodes apart.
    fn first_frame(&self, phrases: &Phrases<'_>, script: &Script, start: VirtualTime) -> Frame {
        let mut frame = Frame { line: "At the start".to_owned(), ..state(phrases, start) };
        frame.shows_table = script.start.is_some();
        if frame.shows_table {
            return frame;
        }

        let roles: Vec<String> =
            phrases.trace.nodes().map(|node| states::role(phrases, node, start)).collect();
        let has_roles = roles.iter().any(|role| *role != roles[0]);
        let has_values = self.options.initial != Value::Null || !self.options.own_initial.is_empty();

        let changes = &mut frame.changes[self.history.clients.len()..];
        for ((changes, role), node) in changes.iter_mut().zip(roles).zip(&frame.table.nodes) {
            if has_roles {
                changes.push(role);
            }
            if has_values && !node.values.is_empty() {
                changes.push(node.values.clone());
            }
        }
        frame
    }
}

/// Returns a frame with only the state at a time.
fn state(phrases: &Phrases<'_>, at: VirtualTime) -> Frame {
    let clients = phrases.history.clients.len();
    let mut conditions = vec![Condition::Running; clients];
    conditions.extend(phrases.trace.nodes().map(|node| match phrases.trace.status(node, at) {
        status if status.down || status.paused => Condition::Stopped,
        status if status.is_leader => Condition::Leading,
        _ => Condition::Running,
    }));

    let faults = phrases.trace.faults.iter();
    let active = faults.filter(|fault| fault.at <= at && fault.until.is_none_or(|until| at < until));
    let links = active.flat_map(|fault| fault.down_links);
    let lanes: SortedSet<_> =
        links.map(|(from, to)| (clients + from.index(), clients + to.index())).collect();

    // Without terms, a role that every node has says nothing.
    let mut table = StateTable::new(phrases, at, MAX_INDICES);
    let is_uniform = table.nodes.iter().all(|node| node.role == table.nodes[0].role)
        && conditions.iter().all(|&condition| condition == Condition::Running)
        && phrases.trace.nodes().all(|node| phrases.trace.status(node, at).term == 0);
    if is_uniform {
        for node in &mut table.nodes {
            node.role.clear();
        }
    }

    let changes = vec![Vec::new(); conditions.len()];
    Frame { changes, conditions, down_links: Vec::from_iter(lanes), table, ..Frame::default() }
}

impl<'a> Interval<'a> {
    fn frame(&self, account: &StepAccount, history: &[HistoryLine]) -> Frame {
        let mut frame = state(&self.phrases, self.after());
        frame.line.clone_from(&account.text);
        frame.account.clone_from(&account.details);
        if !account.clauses.is_empty() {
            frame.account.insert(0, account.clauses.join("; "));
        }
        frame.is_anomalous = self.operation().is_some_and(|(id, _)| history[id.index()].is_anomalous);
        frame.shows_table = self.step.action == StepAction::Show;
        (frame.arrows, frame.omitted) = self.arrows();
        frame.waiting = self.waiting_arrows();

        let clients = self.trace.history.clients.len();
        for (lane, node) in (clients..).zip(self.trace.nodes()) {
            let [before, after] =
                [self.before(), self.after()].map(|at| states::role(&self.phrases, node, at));
            if before != after {
                frame.changes[lane].push(after);
            }
            let data = self.data_changes(node);
            frame.changes[lane]
                .extend(data.iter().map(|act| self.predicate(act.input, &act.action).singular));
        }
        frame
    }

    fn lane(&self, endpoint: Endpoint) -> Option<usize> {
        let clients = self.trace.history.clients.len();
        match endpoint {
            Endpoint::Client(client) => Some(client.index()).filter(|&index| index < clients),
            Endpoint::Node(node) => Some(clients + node.index()),
        }
    }

    /// Returns the arrows of the messages that the step has sent, delivered or lost, and a sentence about any others.
    fn arrows(&self) -> (Vec<Arrow>, String) {
        let released = self.released_messages().map(|message| (message.ended(), message));
        let mut messages: Vec<_> =
            released.chain(self.sent().iter().map(|message| (message.sent, message))).collect();
        messages.retain(|(_, message)| message.from != message.to);
        anachron_sorted::by_key(&mut messages, |&(at, message)| (at, message.position));

        let rejected: Vec<_> = self.rejections().iter().map(|rejection| rejection.message.id).collect();
        let is_wait = matches!(self.step.action, StepAction::Wait(_));
        let limit = if is_wait { MAX_ARROWS_IN_WAIT } else { MAX_ARROWS };
        let mut arrows: Vec<(VirtualTime, Arrow)> = Vec::new();
        let mut omitted: Vec<(String, u64)> = Vec::new();
        for (at, message) in messages {
            let is_rejected = rejected.contains(&message.id);
            let Some(arrow) = self.arrow(message, is_rejected) else { continue };
            let is_routine = is_wait && !is_rejected && self.is_routine(message);
            if !is_routine && arrows.iter_mut().any(|(time, other)| *time == at && other.absorb(&arrow)) {
                continue;
            }

            let is_repeated =
                is_wait && arrows.iter().any(|(_, other)| other.clone().absorb(&arrow) || *other == arrow);
            if !is_routine && !is_repeated && arrows.len() < limit {
                arrows.push((at, arrow));
                continue;
            }
            let kind = self.kind(message);
            match omitted.iter_mut().find(|(other, _)| *other == kind) {
                Some((_, total)) => *total += 1,
                None => omitted.push((kind, 1)),
            }
        }

        let kinds: Vec<String> = omitted.iter().map(|(kind, total)| format!("{total} {kind}")).collect();
        let sentence = if kinds.is_empty() { String::new() } else { format!("Not drawn: {}", list(&kinds)) };
        (arrows.into_iter().map(|(_, arrow)| arrow).collect(), sentence)
    }

    /// Returns the arrows of the latest messages that earlier steps have sent, and that this step leaves in flight.
    fn waiting_arrows(&self) -> Vec<Arrow> {
        let all = &self.trace.messages.all;
        let earlier = all[..all.partition_point(|message| message.sent < self.step.at)].iter().rev();
        let waiting = earlier.filter(|message| message.ended() > self.after() && message.from != message.to);

        let mut arrows: Vec<Arrow> = Vec::new();
        for arrow in waiting.take(MAX_ARROWS).filter_map(|message| self.arrow(message, false)) {
            if !arrows.iter_mut().any(|other| other.absorb(&arrow)) {
                arrows.insert(0, arrow);
            }
        }
        arrows
    }

    /// Returns whether a message only keeps the cluster running, as heartbeats and the renewals of a lease do.
    fn is_routine(&self, message: &'a Message<'a>) -> bool {
        let has_entries = carried_entries(message).next().is_some();
        self.phrases.is_background(message) || has_entries && self.updates_in(message).is_empty()
    }

    fn arrow(&self, message: &'a Message<'a>, is_rejected: bool) -> Option<Arrow> {
        let (fate, remark) = match message.delivery {
            _ if !self.contains(message.ended()) => (Fate::InFlight, Some("in flight")),
            Delivery::Lost { reason: Loss::Cut, .. } => (Fate::Lost, Some("cut off")),
            Delivery::Lost { .. } => (Fate::Lost, Some("lost")),
            _ if is_rejected => (Fate::Rejected, Some("not accepted")),
            _ => (Fate::Delivered, None),
        };
        let origin =
            (message.sent < self.step.at).then(|| format!("from {}", self.phrases.time(message.sent)));
        let remarks: Vec<&str> = origin.as_deref().into_iter().chain(remark).collect();

        let mut label = self.message_label(message);
        if !remarks.is_empty() {
            label = format!("{label} ({})", remarks.join(", "));
        }
        Some(Arrow {
            senders: vec![self.lane(message.from)?],
            receivers: vec![self.lane(message.to)?],
            label,
            fate,
        })
    }

    /// Names a message by its type and contents: `write 5`, `Accept 2.n5 X=1` or `Vote: no`.
    fn message_label(&self, message: &'a Message<'a>) -> String {
        if message.receiving_peer().is_none() {
            let verb = if message.is_result() && message.carries_data() { "returns " } else { "" };
            return format!("{verb}{}", self.phrases.label(message));
        }
        let kind = self.kind(message);
        if let Some(is_granted) = grants_vote(message) {
            return format!("{kind}: {}", if is_granted { "yes" } else { "no" });
        }

        let mut contents = self.updates_in(message);
        let entries = carried_entries(message).count();
        for (property, datum) in &message.summary.carries {
            match property {
                Property::Accepted(_) => contents.extend(self.update_in(datum)),
                Property::Own("holds") => contents.push(states::copy(&self.phrases, datum)),
                Property::Own("token") => contents.push(format!("token {}", self.phrases.datum(datum))),
                _ => contents.extend(states::object(&self.phrases, *property, datum)),
            }
        }
        if contents.is_empty() && entries > 0 {
            contents.push(if entries == 1 { "1 entry".to_owned() } else { format!("{entries} entries") });
        }

        // A term matters only where it is at issue. A ballot always is.
        let is_contested = message.operations.is_empty() && message.summary.carries.len() == 1
            || self.trace.step_of(message.position).after.role.ends_with("candidate");
        match term_of(message) {
            Some(ballot @ Datum::Clock(_)) => contents.insert(0, self.phrases.datum(ballot)),
            Some(term) if is_contested => contents.insert(0, self.term(term)),
            _ => {}
        }
        if contents.is_empty() {
            kind
        } else {
            format!("{kind}: {}", self.phrases.text(&contents.join(", ")))
        }
    }
}
