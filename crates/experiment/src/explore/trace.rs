//! Converts a counterexample from the model checker into the events that a simulated run would record.
//!
//! A path has no times, so each event only has the number of its step. The events say who sent and received what, which is all that a
//! script needs.

use anachron_explore::{Input, MessageId, Nodes, PathStep};
use anachron_node::{Answer, Summary};
use anachron_trace::{self as trace, Event, EventKind};
use anachron_vocabulary::{ClientId, Endpoint, NodeId, OperationId, OperatorCommand, Outcome, VirtualTime};

use super::ClientCall;

/// The name of the timer that stands for a script's `timeout`.
const FAILURE_TIMER: &str = "Suspicion";

/// Records the events of a path.
pub(super) struct PathTracer<'a> {
    nodes: &'a dyn Nodes,
    calls: &'a [ClientCall],
    commands: &'a [(NodeId, OperatorCommand)],
    /// The names of the timers that have yet to fire.
    timers: std::slice::Iter<'a, Option<String>>,
    /// The messages that have been sent and not delivered, oldest first, each with its ID in the trace.
    in_flight: Vec<(MessageId, trace::MessageId)>,
    /// The indices of the calls so far.
    called: Vec<u16>,
    step: u64,
    events: Vec<Event>,
}

impl<'a> PathTracer<'a> {
    pub(super) fn new(
        nodes: &'a dyn Nodes,
        calls: &'a [ClientCall],
        commands: &'a [(NodeId, OperatorCommand)],
        timers: &'a [Option<String>],
    ) -> Self {
        let (in_flight, called, events) = (Vec::new(), Vec::new(), Vec::new());
        Self { nodes, calls, commands, timers: timers.iter(), in_flight, called, step: 0, events }
    }

    /// Returns the events of the steps. The delivery of a message that was sent before them is left out.
    pub(super) fn trace(mut self, steps: &[PathStep]) -> Vec<Event> {
        for step in steps {
            self.step += 1;
            self.add_input(step.node, step.input);
            for &message in &step.sends {
                let (from, to) = self.nodes.ends(message);
                let link = (Endpoint::Node(from), Endpoint::Node(to));
                let id = self.send(link, self.nodes.kind(message), Vec::new());
                self.in_flight.push((message, id));
            }
            for (call, answer) in &step.answers {
                self.add_response(step.node, *call, answer);
            }
        }
        self.events
    }

    fn record(&mut self, what: EventKind) {
        self.events.push(Event { time: VirtualTime(self.step), step: self.step, what });
    }

    fn send(
        &mut self,
        (from, to): (Endpoint, Endpoint),
        kind: String,
        operations: Vec<OperationId>,
    ) -> trace::MessageId {
        let message = trace::MessageId(self.events.len() as u64);
        let summary = Summary::new(kind);
        self.record(EventKind::Sent { message, from, to, label: String::new(), summary, operations });
        message
    }

    fn add_input(&mut self, node: NodeId, input: Input) {
        let what = match input {
            Input::Boot => EventKind::Booted { node, boot: 2 },
            Input::Crash => EventKind::Crashed { node, lost_records: 0 },
            Input::Sync => EventKind::Synced { node, records: 0 },
            Input::Timer => {
                EventKind::Timer { node, label: self.timers.next().cloned().flatten().unwrap_or_default() }
            }
            Input::Suspect => EventKind::Timer { node, label: FAILURE_TIMER.to_owned() },
            Input::Command(index) => {
                let command = self.commands[usize::from(index)].1.clone();
                EventKind::Operator { node, label: String::new(), command }
            }
            Input::Message(message) => {
                let Some(position) = self.in_flight.iter().position(|&(sent, _)| sent == message) else {
                    return;
                };
                EventKind::Delivered { message: self.in_flight.remove(position).1 }
            }
            Input::Request(index) => {
                let ClientCall { client, request, .. } = &self.calls[usize::from(index)];
                let (client, id) =
                    (ClientId::from_index(*client), OperationId::from_index(self.called.len()));
                self.called.push(index);
                self.record(EventKind::Call {
                    client,
                    id,
                    key: request.key,
                    operation: request.operation.clone(),
                });
                let link = (Endpoint::Client(client), Endpoint::Node(node));
                EventKind::Delivered { message: self.send(link, String::new(), vec![id]) }
            }
            Input::Wait(_) | Input::Postpone(_) => return,
        };
        self.record(what);
    }

    fn add_response(&mut self, node: NodeId, call: u16, answer: &Answer) {
        let Some(position) = self.called.iter().position(|&called| called == call) else { return };
        let id = OperationId::from_index(position);
        let client = ClientId::from_index(self.calls[usize::from(call)].client);
        let message = self.send((Endpoint::Node(node), Endpoint::Client(client)), String::new(), vec![id]);
        self.record(EventKind::Delivered { message });

        let outcome = match answer {
            Answer::Ok(reply) => Outcome::Ok(reply.clone()),
            Answer::Refused(_) => Outcome::Failed,
            Answer::Unknown => Outcome::Unknown,
        };
        self.record(EventKind::Return { client, id, outcome });
    }
}
