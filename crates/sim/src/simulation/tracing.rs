//! Reports trace events to the observer. An event is built only if the trace level includes it.

use std::collections::BTreeMap;
use std::fmt;

use anachron_node::CallLog;
use anachron_node::{
    Answer, Applied, AuditedLog, IgnoredCommand, Names, Naming, Property, Refusal, Request, RequestId, State,
    StepFact, Summary,
};
use anachron_trace::{Audit, Endpoint, Event, EventKind, MessageId, Observer, TraceLevel};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, OperationId, Reply, VirtualTime};

use super::Simulation;
use crate::Environment;
use crate::process::Process;
use crate::replicas::{Input, MessageHandle, Replicas, Status};
use crate::timers::Slot;

/// The state last reported to the observer, and the names used in event labels.
pub(super) struct TraceState {
    /// The last reported status of each node.
    statuses: Vec<ReportedStatus>,
    /// The highest term that has had a leader.
    latest_leader_term: u64,
    /// The last reported values and other properties of each node. Unused below [`TraceLevel::State`].
    states: Vec<State>,
    names: Names,
    /// Whether the observer wants text labels for messages, timers and records.
    pub(super) wants_labels: bool,
    /// The operation and key of each request. Empty below [`TraceLevel::Everything`].
    operations: BTreeMap<RequestId, (OperationId, Key)>,
}

/// A node's role, term, commit index and applied updates.
#[derive(Clone, Default)]
struct ReportedStatus {
    role: &'static str,
    /// Whether `role` is one of the strategy's leader roles.
    is_leader: bool,
    term: u64,
    commit: u64,
    applied: Applied,
}

/// Returns the names of the keys and clients, with those of the final probes, if the trace has any text.
fn names<'a>(env: &Environment, level: TraceLevel, clients: impl Iterator<Item = &'a str>) -> Names {
    if level < TraceLevel::Nodes {
        return Names::default();
    }
    // One further key is for the probe during the faults, and one for that of each client.
    let further: Vec<String> = (2..env.clients.len() + 3).map(|number| format!("probe{number}")).collect();
    let probe_keys = ["probe"].into_iter().chain(further.iter().map(String::as_str));
    Names::new(env.keys.iter().map(|key| &**key).chain(probe_keys), clients.chain(["probe"]))
}

impl TraceState {
    /// Gives the client of the final probes the name that it has in the history.
    pub(super) fn name_prober(&mut self, name: &str) {
        self.names.rename_last_client(name);
    }

    /// Gives the clients the names that a script uses.
    pub(super) fn name_clients(&mut self, env: &Environment, level: TraceLevel, clients: &[String]) {
        self.names = names(env, level, clients.iter().map(String::as_str));
    }

    pub(super) fn new(env: &Environment, level: TraceLevel, wants_labels: bool) -> Self {
        let nodes = usize::from(env.nodes);
        Self {
            statuses: vec![ReportedStatus::default(); nodes],
            latest_leader_term: 0,
            states: vec![State::default(); nodes],
            names: names(env, level, env.clients.iter().map(|plan| &*plan.name)),
            wants_labels,
            operations: BTreeMap::new(),
        }
    }

    /// Turns a strategy's debug output into a readable label, or an empty string if the observer wants no
    /// labels.
    fn label(&self, debug: fmt::Arguments<'_>) -> String {
        if self.wants_labels { self.names.readable(&debug.to_string()) } else { String::new() }
    }

    /// Registers a new session ID for a client.
    pub(super) fn new_session(&mut self, client: ClientId, session: ClientId) {
        self.names.new_session(client, session);
    }

    /// Returns the distinct operations that `requests` belong to. Requests that were not traced are skipped.
    fn operations(&self, requests: &[RequestId]) -> Vec<OperationId> {
        let mut operations: Vec<OperationId> =
            requests.iter().filter_map(|id| Some(self.operations.get(id)?.0)).collect();
        anachron_sorted::ascending(&mut operations);
        operations.dedup();
        operations
    }
}

impl Simulation<'_> {
    /// Returns whether the observer wants the notes that nodes emit.
    #[inline]
    pub(crate) fn wants_notes(&self) -> bool {
        self.trace_level >= TraceLevel::Nodes && self.trace_state.wants_labels
    }

    /// Reports an event if the trace level is [`TraceLevel::Everything`].
    #[inline]
    pub(super) fn observe(&mut self, make_event: impl FnOnce() -> EventKind) {
        self.observe_at(TraceLevel::Everything, make_event);
    }

    /// Reports an event if the trace level is at least `level`.
    #[inline]
    pub(super) fn observe_at(&mut self, level: TraceLevel, make_event: impl FnOnce() -> EventKind) {
        if self.trace_level >= level {
            self.observer.observe(Event { time: self.now, step: self.step, what: make_event() });
        }
    }

    /// Reports the [`Claim`](anachron_node::Claim)s in a message, such as votes, if invariants are traced.
    pub(super) fn trace_claims(
        &mut self,
        replicas: &mut dyn Replicas,
        from: NodeId,
        to: NodeId,
        message: MessageHandle,
    ) {
        if self.trace_level >= TraceLevel::Invariants {
            let (observer, now) = (&mut *self.observer, self.now);
            replicas.claims(from, to, message, &mut |claim| observer.hear(now, from, claim));
        }
    }

    /// Reports that a message was sent between nodes. `suffix` follows its label.
    #[inline]
    pub(super) fn trace_message(
        &mut self,
        replicas: &mut dyn Replicas,
        id: MessageId,
        from: NodeId,
        to: NodeId,
        message: MessageHandle,
        suffix: &str,
    ) {
        if self.trace_level != TraceLevel::Everything {
            return;
        }
        let summary = replicas.summary(message);
        let payload = replicas.message(message);
        let event = EventKind::Sent {
            message: id,
            from: Endpoint::Node(from),
            to: Endpoint::Node(to),
            label: self.trace_state.label(format_args!("{payload:?}{suffix}")),
            operations: self.trace_state.operations(&summary.requests),
            summary,
        };
        self.observe(|| event);
    }

    /// Reports that a client sent a request.
    #[inline]
    pub(super) fn trace_request(&mut self, id: MessageId, to: NodeId, request: &Request) {
        if self.trace_level < TraceLevel::Invariants {
            return;
        }
        let Request { id: request_id, key, operation } = request;
        let client = self.client_of(request_id.client);
        let current = self.clients[client.index()].current_operation();
        let (operation_id, ..) = current.expect("a request has an operation");
        self.observer.ask(self.now, operation_id, to);
        if self.trace_level < TraceLevel::Everything {
            return;
        }
        self.trace_state.operations.insert(*request_id, (operation_id, *key));
        let mut summary = Summary::new(operation.name()).about(*request_id);
        if let Operation::Write(value) = operation {
            summary = summary.with(Property::Value(*key), value.clone());
        }
        let names = &self.trace_state.names;
        let label = if self.trace_state.wants_labels {
            format!("{} ({})", names.operation(*key, operation), names.request(*request_id))
        } else {
            String::new()
        };
        let from = Endpoint::Client(client);
        let operations = vec![operation_id];
        self.observe(|| EventKind::Sent {
            message: id,
            from,
            to: Endpoint::Node(to),
            label,
            summary,
            operations,
        });
    }

    /// Reports that a node sent a response to a client.
    #[inline]
    pub(super) fn trace_response(
        &mut self,
        id: MessageId,
        from: NodeId,
        request_id: RequestId,
        response: &Answer,
    ) {
        if self.trace_level < TraceLevel::Everything {
            return;
        }
        let kind = match response {
            Answer::Ok(_) => "ok",
            Answer::Refused(_) => "refused",
            Answer::Unknown => "unknown",
        };
        let label = if self.trace_state.wants_labels {
            format!("{} ({})", response_label(response), self.trace_state.names.request(request_id))
        } else {
            String::new()
        };
        let mut summary = Summary::new(kind).about(request_id);
        if let (Answer::Refused(reason), Some(_)) = (response, &self.settings.script) {
            let reason = match reason {
                Refusal::NotLeader { .. } => "it is not the leader".to_owned(),
                other => other.to_string(),
            };
            summary = summary.with("reason", reason);
        }
        if let (Answer::Ok(Reply::Value(value)), Some((_, key))) =
            (response, self.trace_state.operations.get(&request_id))
        {
            summary = summary.with(Property::Value(*key), value.clone());
        }
        let event = EventKind::Sent {
            message: id,
            from: Endpoint::Node(from),
            to: Endpoint::Client(self.client_of(request_id.client)),
            label,
            operations: self.trace_state.operations(&[request_id]),
            summary,
        };
        self.observe(|| event);
    }

    /// Reports that a timer was set to `deadline` on the node's monotonic clock, or cancelled.
    #[cold]
    pub(crate) fn trace_timer_set(
        &mut self,
        node: NodeId,
        timer: &dyn fmt::Debug,
        deadline: Option<VirtualTime>,
    ) {
        let due = deadline.and_then(|deadline| self.processes[node.index()].clock.true_time_of(deadline));
        self.observer.on_timer_set(self.now, node, timer, due);
    }

    /// Reports that a timer fired.
    #[inline]
    pub(super) fn trace_timer(&mut self, replicas: &mut dyn Replicas, node: NodeId, timer: Slot) {
        if self.trace_level == TraceLevel::Everything {
            let label = self.trace_state.label(format_args!("{:?}", replicas.timer(node, timer)));
            self.observe(|| EventKind::Timer { node, label });
        }
    }

    /// Reports that a record was appended to a journal.
    #[inline]
    pub(super) fn trace_append(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        if self.trace_level == TraceLevel::Everything {
            let label = self.trace_state.label(format_args!("{:?}", replicas.last_record(node)));
            self.observe(|| EventKind::Appended { node, label });
        }
    }

    /// Reports why a node has ignored a script's command.
    pub(super) fn trace_ignored_command(&mut self, node: NodeId, reason: IgnoredCommand) {
        let reason = match reason {
            IgnoredCommand::Because(reason) => reason,
            IgnoredCommand::NotLeader => "the node is not the leader",
            _ => "this strategy has no such command",
        };
        self.observe_at(TraceLevel::State, || EventKind::StepFact {
            node,
            fact: StepFact::CommandIgnored(reason.to_owned()),
        });
    }

    /// Reports a note from a replica.
    pub(crate) fn trace_note(&mut self, node: NodeId, text: &str) {
        if self.trace_level >= TraceLevel::Nodes {
            let text = self.trace_state.names.readable(text);
            self.observe_at(TraceLevel::Nodes, || EventKind::Note { node, text });
        }
    }

    /// Reports the calls that a node has made in this step.
    #[cold]
    pub(crate) fn trace_calls(&mut self, node: NodeId) {
        let calls = self.calls.as_ref().map(CallLog::take).unwrap_or_default();
        for mut call in calls.into_iter().filter(|_| self.trace_level == TraceLevel::Everything) {
            call.subject = self.trace_state.names.readable(&call.subject);
            self.observer.on_call(node, call);
        }
    }

    /// Reports an invariant violation that a replica detected.
    pub(crate) fn trace_violation(&mut self, node: NodeId, invariant: &'static str, text: &str) {
        if self.trace_level >= TraceLevel::Invariants {
            let text = self.trace_state.names.readable(text);
            self.observe_at(TraceLevel::Invariants, || EventKind::Broken {
                node,
                invariant,
                text,
                location: None,
            });
        }
    }

    /// Starts tracing partway through the run, and reports the current state of every node.
    pub(super) fn start_tracing(&mut self, replicas: &mut dyn Replicas) {
        self.trace_level = self.observer.attention();
        self.trace_state = TraceState::new(self.env, self.trace_level, self.trace_state.wants_labels);
        for (index, client) in self.clients.iter().enumerate() {
            let id = ClientId::from_index(index);
            if client.session != id {
                self.trace_state.new_session(id, client.session);
            }
        }
        self.trace_state.states.fill(State::mid_run());
        for node in (0..self.env.nodes).map(NodeId) {
            let journal = &self.processes[node.index()].journal;
            let (durable, appended) = (journal.durable().0, journal.appended().0);
            self.observe(|| EventKind::Synced { node, records: durable });
            for _ in durable..appended {
                self.observe(|| EventKind::Appended { node, label: String::new() });
            }
            if replicas.step(node, &Input::Inspect, self) {
                self.trace_changes(replicas, node);
            }
        }
    }

    /// Clears the reported state of a node that has crashed.
    pub(super) fn clear_trace_state(&mut self, node: NodeId) {
        let node = node.index();
        self.trace_state.statuses[node] = ReportedStatus::default();
        self.trace_state.states[node] = State::default();
        self.step_facts.clear();
    }

    /// Reports changes to a node's role, term, commit index, applied updates and other state after a step.
    ///
    /// At [`TraceLevel::Invariants`], a step is reported only if the node's status changed or its term is
    /// older than the latest leader's. The second condition lets the monitor detect a deposed leader that
    /// still considers its lease valid.
    #[inline]
    pub(super) fn trace_step(&mut self, replicas: &mut dyn Replicas, node: NodeId, changed: bool) {
        let must_report =
            changed || self.trace_state.statuses[node.index()].term < self.trace_state.latest_leader_term;
        if must_report || self.trace_level > TraceLevel::Invariants {
            self.trace_changes(replicas, node);
        }
    }

    /// Reports a node's log just before it crashes. A crash can occur mid-step, before `trace_step` has run.
    pub(super) fn trace_log(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        if self.trace_level >= TraceLevel::Invariants
            && let Some((status, log)) = replicas.status(node)
        {
            report_log(self.observer, self.now, node, &self.processes[node.index()], status, log);
        }
    }

    #[inline(never)]
    fn trace_changes(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        let Some((status, log)) = replicas.status(node) else { return };
        report_log(self.observer, self.now, node, &self.processes[node.index()], status, log);
        let Status { role, term, commit, applied, .. } = *status;
        let before = &self.trace_state.statuses[node.index()];
        let newly_applied = applied.filter(|applied| before.applied != *applied);
        if !std::ptr::eq(before.role, role) || (before.term, before.commit) != (term, commit) {
            self.trace_role(replicas, node, role, (term, commit));
        }
        if let Some(applied) = newly_applied {
            self.trace_state.statuses[node.index()].applied = applied;
            let Applied { changes, digest } = applied;
            self.observe_at(TraceLevel::Invariants, || EventKind::Applied { node, changes, digest });
        }
        if self.trace_level >= TraceLevel::State {
            self.trace_state_changes(replicas, node);
        }
    }

    #[inline(never)]
    fn trace_role(
        &mut self,
        replicas: &dyn Replicas,
        node: NodeId,
        role: &'static str,
        (term, commit): (u64, u64),
    ) {
        let reported = &mut self.trace_state.statuses[node.index()];
        // Roles are constants, so equal roles nearly always have the same address.
        if !std::ptr::eq(reported.role, role) {
            let is_same = reported.role == role && (reported.term, reported.commit) == (term, commit);
            (reported.role, reported.is_leader) = (role, replicas.leader_roles().contains(&role));
            if is_same {
                return;
            }
        }
        (reported.term, reported.commit) = (term, commit);
        let is_leader = reported.is_leader;
        if is_leader {
            self.trace_state.latest_leader_term = self.trace_state.latest_leader_term.max(term);
        }
        self.observe_at(TraceLevel::Invariants, || EventKind::Role {
            node,
            role,
            term,
            commit,
            leads: is_leader,
        });
    }

    /// Reports the changes to a node's stored values and other properties.
    #[cold]
    fn trace_state_changes(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        let Some(replica) = replicas.get(node) else { return };
        let mut contents = replica.contents();
        self.restore_initial_contents(&mut contents);
        let changed = self.trace_state.states[node.index()].update(|state| {
            for (key, value) in contents {
                state.set(Property::Value(key), value);
            }
            for (name, fact) in replica.view().facts {
                state.set(name, fact);
            }
            replica.state(state);
        });
        if !changed.is_empty() {
            self.observe_at(TraceLevel::State, || EventKind::Facts { node, changed });
        }
        for fact in std::mem::take(&mut self.step_facts) {
            self.observe_at(TraceLevel::State, || EventKind::StepFact { node, fact });
        }
    }
}

/// Returns the label for a response.
fn response_label(response: &Answer) -> String {
    match response {
        Answer::Ok(Reply::Done) => "ok".to_owned(),
        Answer::Ok(Reply::Value(value)) => format!("ok {value}"),
        Answer::Ok(Reply::Answer(result)) => format!("ok {result}"),
        Answer::Refused(reason) => format!("rejected: {reason}"),
        Answer::Unknown => "outcome unknown".to_owned(),
    }
}

/// Passes a replica's log, if it has one, to the observer.
#[inline]
fn report_log(
    observer: &mut dyn Observer,
    time: VirtualTime,
    node: NodeId,
    process: &Process,
    &Status { term, log: outline, corrected_durable, .. }: &Status,
    log: Option<&dyn AuditedLog>,
) {
    if let (Some(log), Some(mut outline)) = (log, outline) {
        outline.durable = corrected_durable.unwrap_or(outline.durable);
        let clock = process.clock.local(time);
        let wall_clock = process.clock.wall(clock);
        let is_durable =
            corrected_durable.is_none() && process.journal.durable() == process.journal.appended();
        observer.audit(&Audit { time, node, clock, wall_clock, term, is_durable, outline, log });
    }
}
