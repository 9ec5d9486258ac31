//! Carries messages between a node and the other nodes, the services and the clients.
//!
//! A node's messages to itself have the same latency as its messages to a service.
//!
//! # Differences from Maelstrom
//!
//! Maelstrom's latency is in whole milliseconds, and 0 means immediate delivery. Here, with latency 0 or a `constant`
//! distribution, messages among nodes and services take an extra 50 to 500 µs, and each link delivers them in order. A node may
//! take up to 250 µs to read a message.
//!
//! - Queueing
//!   - Maelstrom: A delayed message holds up later ones to the same node, including client requests.
//!   - Anachron: Delays are independent, so latencies can be lower.
//! - A service request with another node's `src`
//!   - Maelstrom: The service responds to that node directly.
//!   - Anachron: The response is subject to any network faults between the sender and the node named in `src`.
//! - Cut links
//!   - Maelstrom: Drop a message when it leaves the receiver's queue.
//!   - Anachron: Drop it when it arrives.

use std::sync::Arc;

use anachron_node::{Context, Refusal, Request, RequestId};
use anachron_vocabulary::{ClientId, NodeId, Operation, VirtualDuration, VirtualTime};

use super::setup::{Phase, SETUP_CLIENT};
use super::{Message, Program, Timer};
use crate::runtime::Workload;
use crate::runtime::client::ClientAction;
use crate::runtime::consumer::{FINAL_POLL_LIMIT, REQUEST_TIMEOUT};
use crate::runtime::journal::{JournalRef, Origin};
use crate::runtime::message::{Body, Envelope, truncate};
use crate::runtime::process::Process;
use crate::runtime::service::Services;
use crate::runtime::storm::growth::MessageKey;

/// The chain depth beyond which messages are not batched. The cause of a batch's output is ambiguous, so
/// storm detection would otherwise join unrelated chains.
pub(super) const MAX_BATCHED_DEPTH: u64 = 32;

/// The time for which a node's threads are not stalled after a message that must not be batched. A stall batches
/// the messages that arrive during it, and so would hide a loop.
const STALL_FREE_TIME: VirtualDuration = VirtualDuration::millis(50);

/// The number of messages whose types are collected, which covers a protocol's first election.
const SAMPLED_MESSAGES: u64 = 5_000;

/// The highest mean latency at which chains of messages are tracked for storm detection. A slower network limits
/// the rate of a message loop, as a timer would.
const MAX_LOOP_LATENCY_NS: f64 = 2e6;

/// Work that is due when a timer fires.
pub(super) enum Task {
    /// A request reaches its service.
    Serve(Message),
    /// A service's response reaches this node.
    Deliver(Message),
    /// A message that this node has sent to itself arrives.
    Loop(Message),
    /// A client sends the next request of its operation, after the given response.
    FollowUp(RequestId, Body, JournalRef),
    /// A final poll's request with this `msg_id` times out, and is sent again if it is still unanswered.
    Resend(RequestId, u64),
    /// A final poll reaches its time limit.
    EndFinalPoll(RequestId),
}

/// A link that has the same latency as the links between nodes, but none of their faults.
#[derive(Clone, Copy)]
pub(super) enum LocalLink {
    ToService,
    FromService,
    Loopback,
}

/// The sender or receiver that a name refers to.
#[derive(Clone, Copy)]
enum Address {
    Node(NodeId),
    Service,
    SetupClient,
    Client(ClientId),
}

impl Address {
    fn is_client(self) -> bool {
        matches!(self, Self::SetupClient | Self::Client(_))
    }
}

pub(super) fn parse_client(name: &str) -> Option<ClientId> {
    let digits = name.strip_prefix('c').filter(|digits| !digits.starts_with(['+', '0']))?;
    let number: u32 = digits.parse().ok()?;
    number.checked_sub(1).map(ClientId)
}

impl Program {
    fn resolve(&self, name: &str) -> Option<Address> {
        if let Some(index) = self.config.nodes.iter().position(|node| node == name) {
            Some(Address::Node(NodeId::from_index(index)))
        } else if Services::NAMES.contains(&name) {
            Some(Address::Service)
        } else if name == SETUP_CLIENT {
            Some(Address::SetupClient)
        } else {
            parse_client(name).map(Address::Client)
        }
    }

    /// Routes a message that the program wrote.
    pub(super) fn route(&mut self, envelope: Envelope, cx: &mut Context<'_, Self>) {
        let Some(dest) = self.resolve(&envelope.dest) else {
            let text = format!("sent a message to {}, which does not exist", truncate(&envelope.dest));
            return cx.report_violation("messages have a receiver", text);
        };
        let Some(src) = self.resolve(&envelope.src) else {
            let text = format!(
                "sent a message whose `src` is \"{}\", which does not exist",
                truncate(&envelope.src)
            );
            return cx.report_violation("messages have a sender", text);
        };
        if matches!(src, Address::SetupClient)
            && envelope.dest == self.me
            && self.phase == Phase::AwaitingInit
        {
            return self.reject_echoed_init(cx);
        }
        if matches!(dest, Address::Service) && self.shared.lock().forbids_services {
            let text = format!("used the `{}` service, which this test does not allow.", envelope.dest);
            cx.report_violation("nodes use no services", text);
        }
        let is_fast = self.config.latency.mean() <= MAX_LOOP_LATENCY_NS;
        let cause_depth = self.depth.max(self.stalled_depths.pop().unwrap_or(0));
        let depth = if is_fast { cause_depth + 1 } else { 0 };
        if !dest.is_client() {
            let mut shared = self.shared.lock();
            if shared.journal.stats.servers.sent < SAMPLED_MESSAGES {
                shared.message_types.insert(envelope.body.kind().into_owned());
            }
        }
        // A live run needs no storm detection, because real time bounds its number of messages.
        let mut key = None;
        if !dest.is_client() && !self.is_live() {
            key = matches!(dest, Address::Node(_)).then(|| MessageKey::new(&envelope));
            self.storm_step.outputs.extend(key);
            let window = (&mut self.storm_window, cx.now());
            let verdict = {
                let shared = &mut *self.shared.lock();
                let nodes = cx.nodes() as u64;
                let verdict = shared.storms.on_message(&envelope, depth, window, nodes, &shared.disruptions);
                verdict.and(key.map_or(Ok(()), |key| shared.storms.growth.on_send(key, &envelope, cx.now())))
            };
            if let Err(text) = verdict {
                self.shared.lock().is_aborted = true;
                self.shared.lock().has_storm = true;
                return self.fail("no message storm", text, cx);
            }
        }
        self.shared.lock().messages_between_nodes += u64::from(matches!(dest, Address::Node(_)));
        let involves_client = src.is_client() || dest.is_client();
        let origin = Origin { sender: &self.me, causes: &self.inputs, involves_client };
        let journal_ref = self.shared.lock().journal.send(&envelope, &origin);
        self.transmit(dest, Message { envelope, journal_ref, depth, key }, cx);
    }

    fn transmit(&mut self, dest: Address, message: Message, cx: &mut Context<'_, Self>) {
        match dest {
            // The simulator's own loopback link has no latency, but Maelstrom's does.
            Address::Node(node) if node == self.id => {
                let latency = self.local_latency(LocalLink::Loopback, cx);
                self.schedule(Task::Loop(message), latency, cx);
            }
            Address::Node(node) => {
                self.has_contacted_peers = true;
                cx.send(node, message);
            }
            Address::Service => {
                let latency = self.local_latency(LocalLink::ToService, cx);
                self.schedule(Task::Serve(message), latency, cx);
            }
            Address::SetupClient => {
                self.shared.lock().journal.receive(message.journal_ref);
                self.on_setup_response(&message.envelope.body, cx);
            }
            Address::Client(client) => self.on_client_response(client, &message, cx),
        }
    }

    fn local_latency(&mut self, link: LocalLink, cx: &mut Context<'_, Self>) -> VirtualDuration {
        let mut arrival = cx.now() + self.config.latency.sample([cx.random().bits(), cx.random().bits()]);
        if self.shared.lock().keeps_order {
            let last = &mut self.local_arrivals[link as usize];
            arrival = arrival.max(*last + VirtualDuration::nanos(1));
            *last = arrival;
        }
        arrival.since(cx.now())
    }

    fn schedule(&mut self, task: Task, delay: VirtualDuration, cx: &mut Context<'_, Self>) {
        if let Some((timer, _)) = self.first_timer() {
            cx.cancel_timer(timer);
        }
        self.last_task += 1;
        self.tasks.insert((cx.now() + delay, self.last_task), task);
        self.set_first_timer(cx);
    }

    /// Returns the timer of the first task, and its due time.
    fn first_timer(&self) -> Option<(Timer, VirtualTime)> {
        let (&(due, id), task) = self.tasks.first_key_value()?;
        Some((if matches!(task, Task::Serve(_)) { Timer::Asked(id) } else { Timer::Answered(id) }, due))
    }

    fn set_first_timer(&self, cx: &mut Context<'_, Self>) {
        if let Some((timer, due)) = self.first_timer() {
            // A task can be overdue after a pause.
            cx.set_timer(timer, VirtualDuration(due.0.saturating_sub(cx.now().0)));
        }
    }

    pub(super) fn run_first_task(&mut self, cx: &mut Context<'_, Self>) {
        let task = self.tasks.pop_first().map(|(_, task)| task);
        self.set_first_timer(cx);
        match task {
            Some(Task::Serve(request)) => self.serve(&request, cx),
            Some(Task::Deliver(response)) => self.deliver(response, cx),
            Some(Task::Loop(message)) => cx.send(self.id, message),
            Some(Task::FollowUp(request, body, cause)) => {
                self.write_client_message(request, body, &[cause], cx);
                self.read_input(false, cx);
            }
            Some(Task::Resend(request, msg_id)) => {
                let body = self.shared.lock().clients.resend(request, msg_id);
                if let Some(body) = body {
                    self.write_client_message(request, body, &[], cx);
                    self.read_input(false, cx);
                }
            }
            Some(Task::EndFinalPoll(request)) => {
                if let Some(answer) = self.shared.lock().clients.end_final_poll(request) {
                    cx.reply(request, answer);
                }
            }
            None => {}
        }
    }

    /// Hands a request to its service, which responds to the request's `src`.
    fn serve(&mut self, request: &Message, cx: &mut Context<'_, Self>) {
        let Envelope { src, dest: service, body } = &request.envelope;
        let requester = self.resolve(src).expect("the sender was resolved when the request was routed");
        let mut shared = self.shared.lock();
        shared.journal.receive(request.journal_ref);
        if Services::is_response(body) {
            return;
        }
        let body = shared.services.handle(service, src, body, cx.random());
        let envelope = Envelope { src: Arc::clone(service), dest: Arc::clone(src), body };
        let origin = Origin {
            sender: service,
            causes: &[request.journal_ref],
            involves_client: requester.is_client(),
        };
        let response = Message {
            journal_ref: shared.journal.send(&envelope, &origin),
            envelope,
            depth: request.depth + 1,
            key: None,
        };
        drop(shared);
        match requester {
            Address::Node(node) if node == self.id => {
                let latency = self.local_latency(LocalLink::FromService, cx);
                self.schedule(Task::Deliver(response), latency, cx);
            }
            // Services would otherwise keep responding to each other.
            Address::Service => {}
            _ => self.transmit(requester, response, cx),
        }
    }

    /// Gives the program a message from a node or service.
    pub(super) fn deliver(&mut self, message: Message, cx: &mut Context<'_, Self>) {
        let is_probe =
            message.key.is_some_and(|key| self.shared.lock().storms.take_probe(key, &self.storm_window));
        if self.phase == Phase::Booted {
            self.held_messages.push(message);
        } else if is_probe || !self.probes.messages.is_empty() {
            self.probes.messages.push_back(message);
            self.deliver_probes(cx);
        } else if message.depth > MAX_BATCHED_DEPTH {
            self.end_batch(cx);
            self.write(&message);
            self.run(cx);
        } else {
            self.write(&message);
            self.read_input(false, cx);
        }
    }

    /// Lets the program read its pending input, and keeps stalls from batching the next input.
    pub(super) fn end_batch(&mut self, cx: &mut Context<'_, Self>) {
        let now = self.clocks(cx);
        if let Some(supervisor) = self.process.as_mut().and_then(Process::supervisor) {
            supervisor.suppress_stalls(now.monotonic.saturating_add(STALL_FREE_TIME.0));
        }
        if self.is_read_scheduled {
            self.run(cx);
        }
    }

    /// Builds a message from a client to this node and records it in the journal. The caller writes it to the program.
    pub(super) fn client_message(&self, client: &str, body: Body, causes: &[JournalRef]) -> Message {
        let envelope = Envelope { src: client.into(), dest: Arc::clone(&self.me), body };
        let origin = Origin { sender: &envelope.src, causes, involves_client: true };
        let journal_ref = self.shared.lock().journal.send(&envelope, &origin);
        Message { envelope, journal_ref, depth: 0, key: None }
    }

    fn write_client_message(
        &mut self,
        request: RequestId,
        body: Body,
        causes: &[JournalRef],
        cx: &mut Context<'_, Self>,
    ) {
        let message = self.client_message(&request.client.to_string(), body, causes);
        self.shared.lock().journal.set_request(message.journal_ref, request);
        self.write(&message);
        let msg_id = self.shared.lock().clients.final_poll_msg_id(request);
        if let Some(msg_id) = msg_id {
            self.schedule(Task::Resend(request, msg_id), REQUEST_TIMEOUT, cx);
        }
    }

    /// Writes the first request of an operation to the program.
    pub(super) fn write_request(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let (id, is_drain) = (request.id, request.operation == Operation::Drain);
        let body = self.shared.lock().clients.start_operation(&self.config, request);
        let Some(body) = body else { return cx.refuse(id, Refusal::Unsupported) };
        self.shared.lock().storms.on_request();
        self.shared.lock().adaptation.contacted.insert(id.client, self.id);
        self.write_client_message(id, body, &[], cx);
        if is_drain && self.config.workload == Workload::Kafka {
            self.schedule(Task::EndFinalPoll(id), FINAL_POLL_LIMIT, cx);
        }
    }

    fn on_client_response(&mut self, client: ClientId, response: &Message, cx: &mut Context<'_, Self>) {
        let mut shared = self.shared.lock();
        shared.journal.receive(response.journal_ref);
        let handled =
            shared.clients.handle_response(&self.config, (self.id, client), &response.envelope.body);
        let Some((request, action)) = handled else { return };
        shared.journal.set_request(response.journal_ref, request);
        shared.storms.on_response(response.depth);
        drop(shared);
        self.depth = 0;
        match action {
            ClientAction::Complete(answer) => {
                let body = &response.envelope.body;
                cx.reply(request, self.shared.lock().adaptation.answer(self.id, client, body, answer));
            }
            ClientAction::Send(body, delay) => {
                self.schedule(Task::FollowUp(request, body, response.journal_ref), delay, cx);
            }
        }
    }
}
