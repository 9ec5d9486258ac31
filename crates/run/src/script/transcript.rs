//! Reads a trace as a list of inputs, each with the earlier input that has caused it.

use std::collections::BTreeMap;

use anachron_sim::{Fault, ScheduledFault};
use anachron_trace::{Event, EventKind, Loss, MessageId};
use anachron_vocabulary::{Endpoint, NodeId, Operation, OperationId, OperatorCommand, Outcome, VirtualTime};

use super::draft::{Action, Outage};

/// What has happened in a run, without its times and contents.
#[derive(Default)]
pub(super) struct Transcript {
    pub(super) moments: Vec<Moment>,
    /// The messages between nodes. The copies that the network makes of a message count as that message.
    pub(super) messages: Vec<Message>,
    pub(super) calls: BTreeMap<OperationId, Call>,
}

/// One input of a node or one fault, with all that the node does at once.
pub(super) struct Moment {
    pub(super) time: VirtualTime,
    pub(super) input: Input,
    /// The node that acts.
    pub(super) node: Option<NodeId>,
    /// The index of the moment without which this one cannot happen.
    pub(super) parent: Option<usize>,
    /// The indices of the messages that the node sends.
    pub(super) sends: Vec<usize>,
    /// The operations to which it responds.
    pub(super) responses: Vec<OperationId>,
    /// Whether a client never gets its response.
    pub(super) loses_response: bool,
    /// Whether it appends to its journal.
    pub(super) appends: bool,
    /// Whether it becomes a leader.
    pub(super) is_elected: bool,
}

pub(super) enum Input {
    /// The first boot, which a script does not mention.
    Boot,
    Request(OperationId),
    /// The message with this index arrives, or is lost.
    Message(usize, Option<Loss>),
    Timer(String),
    Sync,
    /// The steps for the start of a network fault.
    Cut(Vec<Action>),
    /// The end of the network fault that is its parent.
    Mend,
    Other(Action),
}

pub(super) struct Message {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) kind: String,
    sent_at: Option<usize>,
}

pub(super) struct Call {
    pub(super) client: usize,
    pub(super) key: String,
    pub(super) operation: Operation,
    pub(super) has_failed: bool,
    /// The times at which the client calls the operation, and learns its result.
    pub(super) start: VirtualTime,
    pub(super) end: Option<VirtualTime>,
}

/// The meaning of a message's ID.
#[derive(Clone, Copy)]
enum Packet {
    Between(usize),
    Request(OperationId, NodeId),
    /// A response, with the moment at which it was sent.
    Response(usize),
}

struct Reader<'a> {
    transcript: Transcript,
    keys: &'a [String],
    faults: &'a [ScheduledFault],
    packets: BTreeMap<MessageId, Packet>,
    /// The latest moment of each node.
    latest: Vec<Option<usize>>,
    /// The latest moment at which each node has appended a record since it booted.
    appender: Vec<Option<usize>>,
    /// The term in which each node leads.
    terms: Vec<Option<u64>>,
    /// The moments at which the current outages began.
    outages: Vec<(Outage, NodeId, usize)>,
    /// The network faults and frozen clocks that have begun: the index of each in the schedule, and its moment.
    begun: Vec<(usize, usize)>,
    time: VirtualTime,
}

impl Transcript {
    /// Reads the events of a run. Unless `has_copies`, equal messages are taken to be sent separately.
    pub(super) fn new(
        events: &[Event],
        nodes: usize,
        keys: &[String],
        faults: &[ScheduledFault],
        has_copies: bool,
    ) -> Self {
        let mut reader = Reader {
            transcript: Self::default(),
            keys,
            faults,
            packets: BTreeMap::new(),
            latest: vec![None; nodes],
            appender: vec![None; nodes],
            terms: vec![None; nodes],
            outages: Vec::new(),
            begun: Vec::new(),
            time: VirtualTime::ZERO,
        };
        for (index, event) in events.iter().enumerate() {
            reader.time = event.time;
            let earlier = events[..index].iter().rev().take_while(|earlier| earlier.step == event.step);
            match earlier.filter(|_| has_copies).find_map(|earlier| copied(&earlier.what, &event.what)) {
                Some((original, copy)) => {
                    let packet = reader.packets.get(&original).copied();
                    reader.packets.extend(packet.map(|packet| (copy, packet)));
                }
                None => reader.read(&event.what),
            }
        }
        reader.transcript
    }

    /// Returns for each moment whether it remains without those that `is_removed` selects, and without their consequences.
    pub(super) fn without(&self, is_removed: &dyn Fn(usize, &Moment) -> bool) -> Vec<bool> {
        let mut kept: Vec<bool> = Vec::with_capacity(self.moments.len());
        for (index, moment) in self.moments.iter().enumerate() {
            kept.push(!is_removed(index, moment) && moment.parent.is_none_or(|parent| kept[parent]));
        }
        kept
    }
}

/// Returns the IDs of two messages that one step sends on one link, if they have the same summary.
fn copied(earlier: &EventKind, later: &EventKind) -> Option<(MessageId, MessageId)> {
    let EventKind::Sent { message: original, from, to, summary, .. } = earlier else { return None };
    let EventKind::Sent { message: copy, from: sender, to: receiver, summary: other, .. } = later else {
        return None;
    };
    ((from, to, summary) == (sender, receiver, other)).then_some((*original, *copy))
}

/// Returns the simple faults of which a settled fault consists.
pub(super) fn parts(fault: &Fault) -> Vec<&Fault> {
    match fault {
        Fault::Together(faults) => faults.iter().flat_map(parts).collect(),
        Fault::Acknowledged { fault, .. } | Fault::AtRandom { fault, .. } => parts(fault),
        simple => vec![simple],
    }
}

impl Reader<'_> {
    fn add(&mut self, input: Input, node: Option<NodeId>, parent: Option<usize>) -> usize {
        let moments = &mut self.transcript.moments;
        if let Some(node) = node {
            self.latest[node.index()] = Some(moments.len());
        }
        moments.push(Moment {
            time: self.time,
            input,
            node,
            parent,
            sends: Vec::new(),
            responses: Vec::new(),
            loses_response: false,
            appends: false,
            is_elected: false,
        });
        moments.len() - 1
    }

    fn current(&mut self, node: NodeId) -> Option<&mut Moment> {
        Some(&mut self.transcript.moments[self.latest[node.index()]?])
    }

    fn read(&mut self, event: &EventKind) {
        match *event {
            EventKind::Call { client, id, key, ref operation } => {
                let key = self.keys.get(key.index()).cloned().unwrap_or_default();
                let call = Call {
                    client: client.index(),
                    key,
                    operation: operation.clone(),
                    has_failed: false,
                    start: self.time,
                    end: None,
                };
                self.transcript.calls.insert(id, call);
            }
            EventKind::Return { id, ref outcome, .. } => {
                if let Some(call) =
                    self.transcript.calls.get_mut(&id).filter(|_| *outcome != Outcome::Unknown)
                {
                    (call.has_failed, call.end) = (*outcome == Outcome::Failed, Some(self.time));
                }
            }
            EventKind::Sent { message, from, to, ref summary, ref operations, .. } => {
                let packet = self.send((from, to), &summary.kind, operations);
                self.packets.extend(packet.map(|packet| (message, packet)));
            }
            EventKind::Delivered { message } => self.receive(message, None),
            EventKind::Lost { message, why } => self.receive(message, Some(why)),
            EventKind::Timer { node, ref label } => {
                _ = self.add(Input::Timer(label.clone()), Some(node), None);
            }
            EventKind::Appended { node, .. } => {
                self.appender[node.index()] = self.latest[node.index()];
                self.current(node).into_iter().for_each(|moment| moment.appends = true);
            }
            EventKind::Synced { node, .. } => {
                let parent = self.appender[node.index()].or(self.latest[node.index()]);
                self.add(Input::Sync, Some(node), parent);
            }
            EventKind::Crashed { node, .. } => {
                let wipes = |fault: &Fault| matches!(*fault, Fault::Crash { node: own, wipe: true, .. } if own == node);
                let is_wiped = self.faults.iter().any(|it| it.at == self.time && it.fault.any_part(&wipes));
                (self.appender[node.index()], self.terms[node.index()]) = (None, None);
                self.begin(if is_wiped { Outage::Wipe } else { Outage::Crash }, node);
            }
            EventKind::Booted { node, boot: 1 } => _ = self.add(Input::Boot, Some(node), None),
            EventKind::Booted { node, .. } => self.end(&[Outage::Crash, Outage::Wipe], node),
            EventKind::Paused { node } => self.begin(Outage::Pause, node),
            EventKind::Resumed { node } => self.end(&[Outage::Pause], node),
            EventKind::Role { node, term, leads, .. } => {
                let before = std::mem::replace(&mut self.terms[node.index()], leads.then_some(term));
                self.current(node)
                    .into_iter()
                    .for_each(|moment| moment.is_elected |= leads && before != Some(term));
            }
            EventKind::FaultBegins { fault, ref separates, ref cuts, .. } => {
                self.begin_fault(fault, separates, cuts);
            }
            EventKind::FaultEnds { fault } => self.end_fault(fault),
            EventKind::Operator { node, ref command, .. } => {
                let action = match *command {
                    OperatorCommand::Promote => Action::Promote(node),
                    OperatorCommand::TransferLeadership { to } => Action::Timeout(to),
                    _ => return,
                };
                self.add(Input::Other(action), Some(node), None);
            }
            _ => {}
        }
    }

    fn send(&mut self, link: (Endpoint, Endpoint), kind: &str, operations: &[OperationId]) -> Option<Packet> {
        match link {
            (Endpoint::Client(_), Endpoint::Node(node)) => Some(Packet::Request(*operations.first()?, node)),
            (Endpoint::Node(from), Endpoint::Node(to)) => {
                let index = self.transcript.messages.len();
                let sent_at = self.latest[from.index()];
                self.transcript.messages.push(Message { from, to, kind: kind.to_owned(), sent_at });
                self.current(from)?.sends.push(index);
                Some(Packet::Between(index))
            }
            (Endpoint::Node(node), Endpoint::Client(_)) => {
                let moment = self.current(node)?;
                moment.responses.extend(operations);
                moment.loses_response = true;
                self.latest[node.index()].map(Packet::Response)
            }
            (Endpoint::Client(_), Endpoint::Client(_)) => None,
        }
    }

    fn receive(&mut self, message: MessageId, loss: Option<Loss>) {
        match (self.packets.get(&message).copied(), loss) {
            (Some(Packet::Between(index)), _) => {
                let Message { to, sent_at, .. } = self.transcript.messages[index];
                self.add(Input::Message(index, loss), loss.is_none().then_some(to), sent_at);
            }
            (Some(Packet::Request(operation, node)), None) => {
                _ = self.add(Input::Request(operation), Some(node), None);
            }
            (Some(Packet::Response(moment)), None) => self.transcript.moments[moment].loses_response = false,
            _ => {}
        }
    }

    fn begin(&mut self, outage: Outage, node: NodeId) {
        let moment = self.add(Input::Other(Action::Begin(outage, node)), None, None);
        self.outages.push((outage, node, moment));
    }

    fn end(&mut self, kinds: &[Outage], node: NodeId) {
        let ended =
            self.outages.extract_if(.., |(outage, own, _)| *own == node && kinds.contains(outage)).last();
        self.add(Input::Other(Action::End(kinds[0], node)), Some(node), ended.map(|(.., moment)| moment));
    }

    fn begin_fault(&mut self, index: usize, separates: &[NodeId], cuts: &[(NodeId, NodeId)]) {
        let faults = self.faults.get(index).map(|scheduled| parts(&scheduled.fault)).unwrap_or_default();
        for fault in &faults {
            let action = match **fault {
                Fault::ClockStep { node, by } => Action::Clock(node, by),
                // A clock that stands still is the slowest one that a script has.
                Fault::ClockFreeze { node } | Fault::ClockDrift { node, ppm: ..0 } => {
                    Action::Begin(Outage::Freeze, node)
                }
                _ => continue,
            };
            let moment = self.add(Input::Other(action), None, None);
            self.begun.push((index, moment));
        }
        if cuts.is_empty() || faults.iter().any(|fault| matches!(fault, Fault::Flapping { .. })) {
            return;
        }

        let nodes = || (0..self.latest.len()).map(NodeId::from_index);
        let is_as_cut = |from: NodeId, to: NodeId| {
            cuts.contains(&(from, to)) == (separates.contains(&from) != separates.contains(&to))
        };
        let actions = if nodes().all(|from| nodes().all(|to| is_as_cut(from, to))) {
            vec![Action::Isolate(separates.to_vec())]
        } else {
            let receivers = |from| nodes().filter(|&to| cuts.contains(&(from, to))).collect::<Vec<_>>();
            let senders = nodes().map(|from| (from, receivers(from))).filter(|(_, to)| !to.is_empty());
            senders.map(|(from, to)| Action::Cut(from, to)).collect()
        };
        let moment = self.add(Input::Cut(actions), None, None);
        self.begun.push((index, moment));
    }

    fn end_fault(&mut self, index: usize) {
        let ended: Vec<(usize, usize)> = self.begun.extract_if(.., |(fault, _)| *fault == index).collect();
        for (_, moment) in ended {
            let input = match self.transcript.moments[moment].input {
                Input::Cut(_) => Input::Mend,
                Input::Other(Action::Begin(outage, node)) => Input::Other(Action::End(outage, node)),
                _ => continue,
            };
            self.add(input, None, Some(moment));
        }
    }
}
