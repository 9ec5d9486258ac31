//! Runs a [`Script`]: the same event handlers as a timed run, in the order that the steps dictate.
//!
//! The handlers still put their events in the simulation's queue. After each handler, this module takes them out and decides:
//!
//! ```text
//! a message that the step lets through   → the agenda, one hop later
//! any other message                      → in flight, until a step delivers or drops it
//! a sync that the step holds back        → pending, until a step completes it
//! a timer, or a client's timeout         → nowhere; only `wait`, `timeout` and `fire` fire timers
//! ```
//!
//! Every such run is one that an asynchronous network with late timers could produce.

mod outcomes;

use std::cmp::Reverse;

use anachron_environment::script::{
    Attempt, GivenLogs, Links, MAX_TICKS, Reach, Script, ScriptStep, StepAction, is_failure_timer,
};
use anachron_node::{Answer, Refusal, StepFact};
use anachron_trace::{Endpoint, EventKind, Loss, TraceLevel};
use anachron_vocabulary::{ClientId, NodeId, VirtualDuration, VirtualTime};

use self::outcomes::Outcomes;
use super::activity::Occasion;
use super::{SimEvent, Simulation};
use crate::Ending;
use crate::queue::Queue;
use crate::replicas::Replicas;
use crate::timers::Slot;

/// The latency of a message. It shrinks towards the end of a step's interval, so that any number of hops fit.
const HOP: VirtualDuration = VirtualDuration::micros(100);

/// The state of a running script.
struct Driver<'s, 'w> {
    simulation: &'s mut Simulation<'w>,
    replicas: &'s mut dyn Replicas,
    /// The events that will happen without a further step.
    agenda: Queue<SimEvent>,
    /// The messages that wait for a step, oldest first.
    in_flight: Vec<SimEvent>,
    /// The completions of the syncs that wait for a step, oldest first.
    pending_syncs: Vec<SimEvent>,
    /// Each client's latest attempt.
    attempts: Vec<Option<Attempt>>,
    /// The limits of the current step.
    reach: Reach,
    /// The nodes at which the current step has started, or to which it has redirected its client.
    origins: Vec<NodeId>,
    /// The time by which the current step is over.
    limit: VirtualTime,
    /// The indices in the history of the operations whose last attempt was rejected, and that a later step retries.
    refused: Vec<usize>,
    outcomes: Outcomes,
}

impl Simulation<'_> {
    /// Boots the nodes and performs each step.
    #[cold]
    pub(super) fn run_script(&mut self, replicas: &mut dyn Replicas, script: &Script) {
        let attempts = vec![None; self.clients.len()];
        let mut driver = Driver {
            simulation: self,
            replicas,
            agenda: Queue::new(),
            in_flight: Vec::new(),
            pending_syncs: Vec::new(),
            attempts,
            reach: Reach::default(),
            origins: Vec::new(),
            limit: VirtualTime(ScriptStep::LENGTH.0 - HOP.0),
            refused: Vec::new(),
            outcomes: Outcomes::default(),
        };

        driver.start(script);
        driver.check_state(script);
        for step in &script.steps {
            if step.at.0 > driver.simulation.env.duration.0 || driver.simulation.poll_stop() {
                break;
            }
            let before = driver.baseline(step);
            driver.remember_states(script, step);
            driver.perform(step);
            if driver.simulation.ending != Ending::TimeUp {
                break;
            }
            driver.record_outcome(script, step, &before);
            driver.check_state(script);
        }
        (self.activity.steps, self.step_outcomes) = driver.conclude(script);
    }
}

impl Driver<'_, '_> {
    fn start(&mut self, script: &Script) {
        if let Some(start) = &script.start {
            self.store_logs(start);
        }
        for node in self.nodes() {
            self.simulation.try_boot(self.replicas, node);
            if node == NodeId(0) {
                self.describe_script(node, script);
            }
        }
        self.simulation.find_workers(self.replicas);
        self.settle();

        if script.start.is_none() && !script.skips_election && self.simulation.leader(self.replicas).is_none()
        {
            self.time_out(NodeId(0));
            self.settle();
        }
    }

    /// Records in the trace what its explanations need from the script.
    fn describe_script(&mut self, node: NodeId, script: &Script) {
        let mut facts = vec![StepFact::ScriptSteps(script.steps.iter().map(|step| step.at).collect())];
        if self.simulation.env.clients.iter().zip(&script.clients).any(|(plan, name)| *plan.name != **name) {
            facts.push(StepFact::ScriptClients(script.clients.clone()));
            let Simulation { trace_state, env, trace_level, .. } = &mut *self.simulation;
            trace_state.name_clients(env, *trace_level, &script.clients);
        }

        for fact in facts {
            self.simulation.observe_at(TraceLevel::State, || EventKind::StepFact { node, fact });
        }
    }

    fn store_logs(&mut self, start: &GivenLogs) {
        for (node, log) in self.nodes().zip(&start.logs) {
            let journal = &mut self.simulation.processes[node.index()].journal;
            for _ in 0..self.replicas.store_log(node, start.term, log) {
                journal.append();
            }
            journal.make_durable(journal.appended());
        }
    }

    fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (0..self.simulation.env.nodes).map(NodeId)
    }

    fn perform(&mut self, step: &ScriptStep) {
        self.simulation.now = step.at;
        self.limit = VirtualTime(step.end.0 - HOP.0);
        self.reach = step.reach.clone();
        self.origins.clear();

        match &step.action {
            StepAction::Call(attempt) => self.call(*attempt),
            StepAction::Retry(attempt) => {
                let node = self.route(*attempt);
                self.resend(attempt.client, node);
            }
            StepAction::Promote(node) => self.promote(*node),
            StepAction::Timeout(node) => {
                self.origins.push(*node);
                if !self.seek_reelection(*node) {
                    self.time_out(*node);
                }
            }
            StepAction::Deliver(links) => self.deliver(links),
            StepAction::Drop(links) => self.drop_messages(links),
            StepAction::Duplicate(links) => self.duplicate(links),
            StepAction::Sync(node) => self.complete_syncs(*node),
            StepAction::Fire(node, name) => self.fire_named(*node, name),
            StepAction::Wait(duration) => self.wait(step.at + *duration),
            StepAction::Fault | StepAction::Show => {}
        }
        self.settle();
    }

    /// Processes events until nothing more can happen without a timer.
    fn settle(&mut self) {
        self.collect();
        while self.process_next(self.limit) {}
    }

    /// Processes the next event of the agenda if it is due by `end`, and returns whether there was one.
    fn process_next(&mut self, end: VirtualTime) -> bool {
        if self.simulation.poll_stop() {
            return false;
        }
        let Some((time, event)) = self.agenda.pop_until(end) else { return false };
        let response = match &event {
            SimEvent::Response { response, .. } => Some((**response).clone()),
            _ => None,
        };

        self.simulation.now = self.simulation.now.max(time);
        self.simulation.dispatch(self.replicas, event);
        self.collect();

        if let Some((request, answer)) = response {
            self.after_response(self.simulation.client_of(request.client), &answer);
            self.collect();
        }
        true
    }

    /// Takes the events that a handler has queued.
    fn collect(&mut self) {
        let now = self.simulation.now;
        let mut queued = std::mem::replace(&mut self.simulation.queue, Queue::new());

        while let Some((time, event)) = queued.pop_until(VirtualTime::MAX) {
            match (self.link(&event), &event) {
                (Some((from, to)), _) if from == to => _ = self.agenda.push(now, event),
                (Some((from, to)), _) if self.holds_back(from, to) => self.in_flight.push(event),
                (Some(_), _) => self.transmit(event),
                (None, SimEvent::Client(client)) => self.simulation.clients[client.index()].wakeup = None,
                // A disk completes its syncs in order.
                (None, SimEvent::Synced { node, .. })
                    if self.reach.without_sync || self.has_pending_sync(*node) =>
                {
                    self.pending_syncs.push(event);
                }
                (None, SimEvent::Timer { node, timer, .. }) if time > now => {
                    self.simulation.processes[node.index()].timers.dequeue(*timer);
                }
                (None, _) => _ = self.agenda.push(time, event),
            }
        }
    }

    fn transmit(&mut self, message: SimEvent) {
        let now = self.simulation.now;
        let latency = HOP.min(VirtualDuration(self.limit.since(now).0 / 8));
        self.agenda.push(now + latency, message);
    }

    /// Returns the sender and the receiver of an event that is a message.
    fn link(&self, event: &SimEvent) -> Option<(Endpoint, Endpoint)> {
        let client = |session| Endpoint::Client(self.simulation.client_of(session));
        match event {
            SimEvent::Message { from, to, .. } => Some((Endpoint::Node(*from), Endpoint::Node(*to))),
            SimEvent::Request { to, request, .. } => Some((client(request.id.client), Endpoint::Node(*to))),
            SimEvent::Response { from, response, .. } => {
                Some((Endpoint::Node(*from), client(response.0.client)))
            }
            _ => None,
        }
    }

    /// Returns whether a message that is sent now stays in flight.
    fn holds_back(&self, from: Endpoint, to: Endpoint) -> bool {
        let Endpoint::Node(sender) = from else { return false };
        if matches!(to, Endpoint::Client(_)) {
            return self.reach.without_reply;
        }

        let is_queued = self.simulation.env.network.fifo
            && self.in_flight.iter().any(|earlier| self.link(earlier) == Some((from, to)));
        is_queued
            || !self.reaches(to)
            || self.reach.once && !self.origins.contains(&sender)
            || self.reach.until_elected && self.leader_term(sender).is_some()
    }

    /// Returns the term in which a node believes that it leads.
    fn leader_term(&self, node: NodeId) -> Option<u64> {
        let view = self.replicas.get(node)?.view();
        self.replicas.leader_roles().contains(&view.role).then_some(view.term)
    }

    fn reaches(&self, receiver: Endpoint) -> bool {
        match (receiver, &self.reach.nodes) {
            (Endpoint::Node(node), Some(nodes)) => nodes.contains(&node) || self.origins.contains(&node),
            _ => true,
        }
    }

    /// Returns the positions in `in_flight` of the messages that a step means, in order.
    fn select(&self, links: &Links, reach: &Reach) -> Vec<usize> {
        let is_reached = |to| match (to, &reach.nodes) {
            (Endpoint::Node(node), Some(nodes)) => nodes.contains(&node) || links.to.contains(&to),
            _ => true,
        };
        let is_on_links = |&position: &usize| {
            let link = self.link(&self.in_flight[position]);
            link.is_some_and(|(from, to)| links.contains(from, to) && is_reached(to))
        };
        let positions = (0..self.in_flight.len()).filter(is_on_links);
        let Some(choice) = &links.message else { return positions.collect() };

        let has_kind = |&position: &usize| match (&choice.kind, &self.in_flight[position]) {
            (None, _) => true,
            (Some(kind), SimEvent::Message { message, .. }) => {
                self.replicas.summary(*message).kind.eq_ignore_ascii_case(kind)
            }
            (Some(_), _) => false,
        };
        positions.filter(has_kind).nth(choice.older).into_iter().collect()
    }

    /// Removes and returns the messages in flight that the current step means.
    fn take_messages(&mut self, links: &Links) -> Vec<SimEvent> {
        let selected = self.select(links, &self.reach);
        let mut positions = 0..;
        self.in_flight.extract_if(.., |_| positions.next().is_some_and(|at| selected.contains(&at))).collect()
    }

    fn deliver(&mut self, links: &Links) {
        self.origins = self.nodes().filter(|&node| links.to.contains(&Endpoint::Node(node))).collect();
        for message in self.take_messages(links) {
            self.transmit(message);
        }
    }

    /// Puts a copy of each selected message between nodes behind the messages in flight.
    fn duplicate(&mut self, links: &Links) {
        for position in self.select(links, &self.reach) {
            let SimEvent::Message { from, to, drop_sample, deferred, message: original, .. } =
                self.in_flight[position]
            else {
                continue;
            };
            let id = self.simulation.next_message_id();
            self.simulation.statistics.duplicated += 1;
            self.simulation.trace_message(self.replicas, id, from, to, original, " (duplicate)");

            let message = self.replicas.clone_message(original);
            if let Some(obligations) = &mut self.simulation.obligations {
                obligations.copy_stamp(original, message);
            }
            self.in_flight.push(SimEvent::Message { from, to, drop_sample, deferred, id, message });
        }
    }

    fn drop_messages(&mut self, links: &Links) {
        for event in self.take_messages(links) {
            let (SimEvent::Message { id, .. } | SimEvent::Request { id, .. } | SimEvent::Response { id, .. }) =
                event
            else {
                continue;
            };
            if let SimEvent::Message { message, .. } = event {
                self.replicas.discard(message, Some(&mut self.simulation.hasher));
            }
            self.simulation.hasher.word(id.0);
            self.simulation.statistics.dropped += 1;
            self.simulation.observe(|| EventKind::Lost { message: id, why: Loss::Dropped });
        }
    }
}

// Disks.
impl Driver<'_, '_> {
    /// Returns whether a sync of the node's current incarnation waits for a step.
    fn has_pending_sync(&self, node: NodeId) -> bool {
        let process = &self.simulation.processes[node.index()];
        let is_current = |event: &SimEvent| {
            matches!(*event, SimEvent::Synced { node: owner, incarnation, .. }
                if owner == node && incarnation == process.incarnation)
        };
        process.is_up && self.pending_syncs.iter().any(is_current)
    }

    fn complete_syncs(&mut self, node: NodeId) {
        self.origins.push(node);
        let is_own =
            |event: &mut SimEvent| matches!(event, SimEvent::Synced { node: owner, .. } if *owner == node);
        for event in self.pending_syncs.extract_if(.., is_own) {
            self.agenda.push(self.simulation.now, event);
        }
    }
}

// Clients.
impl Driver<'_, '_> {
    fn call(&mut self, attempt: Attempt) {
        self.route(attempt);
        // A client has one operation at a time, so it stops waiting for an open one.
        self.give_up(attempt.client);
        self.collect();
        self.simulation.on_client_wakeup(attempt.client);
    }

    /// Chooses the receiver of an attempt: the given node, a worker, the leader, or the first node that is up.
    fn route(&mut self, attempt: Attempt) -> NodeId {
        let index = attempt.client.index();
        let workers = self.replicas.workers();
        let worker = index.checked_rem(workers.len()).map(|position| workers[position]);
        let running = self.nodes().find(|node| self.simulation.processes[node.index()].is_up);
        let leaders = self.nodes().filter_map(|node| Some((Reverse(self.leader_term(node)?), node)));
        let leader = leaders.min().map(|(_, node)| node);
        let node = attempt.node.or(worker).or(leader).or(running).unwrap_or(NodeId(0));

        self.attempts[index] = Some(attempt);
        self.simulation.clients[index].route_to(node);
        self.origins.push(node);
        node
    }

    /// Returns the index in the history of a client's open operation.
    fn open_operation(&self, client: ClientId) -> Option<usize> {
        self.simulation.clients[client.index()].current_operation().map(|(id, ..)| id.index())
    }

    fn resend(&mut self, client: ClientId, node: NodeId) {
        let operation = self.open_operation(client);
        self.refused.retain(|&refused| Some(refused) != operation);
        let action = self.simulation.clients[client.index()].resend(self.simulation.now, node);
        self.simulation.apply_client_action(client.index(), action);
    }

    fn give_up(&mut self, client: ClientId) {
        let action = self.simulation.clients[client.index()].give_up(self.simulation.now);
        self.simulation.apply_client_action(client.index(), action);
    }

    /// Decides for a client that has received no result, in place of its retry policy.
    fn after_response(&mut self, client: ClientId, answer: &Answer) {
        let Some(attempt) = self.attempts[client.index()] else { return };
        if !self.simulation.clients[client.index()].is_backing_off() {
            return;
        }

        match *answer {
            Answer::Refused(Refusal::NotLeader { leader: Some(leader) })
                if attempt.node.is_none() && !self.origins.contains(&leader) =>
            {
                self.origins.push(leader);
                self.resend(client, leader);
            }
            Answer::Refused(_) if attempt.is_retried => self.refused.extend(self.open_operation(client)),
            _ if attempt.is_retried => {}
            _ => self.give_up(client),
        }
    }
}

// Timers.
impl Driver<'_, '_> {
    /// Returns the timers that are set at a node, each with the time at which it is due.
    fn timers(&self, node: NodeId) -> impl Iterator<Item = (VirtualTime, Slot)> {
        let process = &self.simulation.processes[node.index()];
        process
            .timers
            .deadlines()
            .filter_map(|(deadline, slot)| Some((process.clock.true_time_of(deadline)?, slot)))
    }

    fn is_running(&self, node: NodeId) -> bool {
        let process = &self.simulation.processes[node.index()];
        process.is_up && process.pause_count == 0
    }

    fn timer_name(&self, node: NodeId, slot: Slot) -> String {
        format!("{:?}", self.replicas.timer(node, slot)).to_lowercase()
    }

    fn fire(&mut self, node: NodeId, slot: Slot) {
        self.simulation.processes[node.index()].timers.cancel(slot);
        self.simulation.fire_timer(self.replicas, node, slot);
        self.collect();
    }

    /// Returns the next timer of a running node whose name contains a text.
    fn named_timer(&self, node: NodeId, name: &str) -> Option<(VirtualTime, Slot)> {
        let name = name.to_lowercase();
        let named = self.timers(node).filter(|&(_, slot)| self.timer_name(node, slot).contains(&name));
        if self.is_running(node) { named.min_by_key(|&(due, _)| due) } else { None }
    }

    /// Advances all clocks until a timer is due, and fires only that one.
    fn fire_named(&mut self, node: NodeId, name: &str) {
        self.origins.push(node);
        if let Some((due, slot)) = self.named_timer(node, name) {
            self.advance_clocks(due.since(self.simulation.now));
            self.fire(node, slot);
        }
    }

    /// Lets time pass until `end`.
    fn wait(&mut self, end: VirtualTime) {
        // A pause that keeps a timer from firing has acted.
        for node in self.nodes() {
            if !self.is_running(node) && self.timers(node).any(|(due, _)| due <= end) {
                self.simulation.note(Occasion::Deferred(node));
            }
        }

        while !self.simulation.poll_stop() {
            let running = self.nodes().filter(|&node| self.is_running(node));
            let timers = running.flat_map(|node| self.timers(node).map(move |(due, slot)| (due, node, slot)));
            let next = timers.filter(|&(due, ..)| due <= end).min_by_key(|&(due, ..)| due);

            if self.process_next(next.map_or(end, |(due, ..)| due.max(self.simulation.now))) {
                continue;
            }
            let Some((due, node, slot)) = next else { return };
            self.simulation.now = self.simulation.now.max(due);
            self.fire(node, slot);
        }
    }

    /// Lets the operator's command arrive. If the strategy has no such command, the node starts an election instead.
    fn promote(&mut self, node: NodeId) {
        let sent = self.simulation.statistics.sent;
        let has_led = self.leader_term(node).is_some();
        self.origins.push(node);
        self.settle();

        if has_led {
            self.seek_reelection(node);
        } else if self.simulation.statistics.sent == sent && self.leader_term(node).is_none() {
            self.time_out(node);
        }
    }

    /// Makes a leader start a new election, and returns whether its strategy allows that.
    fn seek_reelection(&mut self, node: NodeId) -> bool {
        if !self.is_running(node) || self.leader_term(node).is_none() {
            return false;
        }
        let timers = &mut self.simulation.processes[node.index()].timers;
        let Some(slot) = self.replicas.reelection_timer(node, timers) else { return false };

        self.fire(node, slot);
        let candidacy = self.replicas.get(node).map(|replica| replica.view().role);
        self.settle();

        // A deposed leader learns of its successor's ballot only by being rejected, and then exceeds it.
        let role = self.replicas.get(node).map(|replica| replica.view().role);
        if role != candidacy && self.leader_term(node).is_none() {
            self.time_out(node);
        }
        true
    }

    /// Fires a node's failure timer, until the node sends a message or changes its role.
    fn time_out(&mut self, node: NodeId) {
        let progress = |driver: &Self| {
            (driver.simulation.statistics.sent, driver.replicas.get(node).map(|replica| replica.view().role))
        };
        let before = progress(self);

        for _ in 0..MAX_TICKS {
            if !self.is_running(node) || progress(self) != before {
                return;
            }
            let detects_failures =
                |&(_, slot): &(VirtualTime, Slot)| is_failure_timer(&self.timer_name(node, slot));
            let Some((_, slot)) = self.timers(node).find(detects_failures) else { return };

            self.advance_clocks_past(&self.timer_name(node, slot));
            self.fire(node, slot);
            self.settle();
        }
    }

    /// Advances all clocks until every timer with this name is due, so that no node still trusts the leader that it last heard
    /// from.
    fn advance_clocks_past(&mut self, name: &str) {
        let timers =
            self.nodes().flat_map(|node| self.timers(node).map(move |(due, slot)| (due, node, slot)));
        let named = timers.filter(|&(_, node, slot)| self.timer_name(node, slot) == name);
        let elapsed = named.map(|(due, ..)| due.since(self.simulation.now)).max().unwrap_or_default();
        self.advance_clocks(elapsed);
    }

    /// Advances the clocks together, as leases require.
    fn advance_clocks(&mut self, elapsed: VirtualDuration) {
        for process in &mut self.simulation.processes {
            process.clock.advance(elapsed);
        }
        if let Some(obligations) = &mut self.simulation.obligations {
            obligations.skip(elapsed);
        }
    }
}
