//! Shows the observer what happens: nothing here is built unless it looks.

use std::collections::BTreeMap;
use std::fmt;

use anachron_node::{
    Answer, Applied, AuditedLog, Names, Naming, Property, Request, RequestId, State, Summary,
};
use anachron_trace::{Attention, Audit, Endpoint, Event, Happening, MessageId, Observer};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, OperationId, Reply, VirtualTime};

use super::Simulation;
use crate::World;
use crate::process::Process;
use crate::replicas::{Input, Outline, Payload, Replicas};
use crate::timers::Slot;

/// What the observer was shown last, and what it is told by name.
pub(super) struct Shown {
    /// How each node stands.
    standing: Vec<Standing>,
    /// The latest term that a node was seen to lead.
    latest_term: u64,
    /// What else each node holds; empty unless the observer looks at it.
    states: Vec<State>,
    names: Names,
    /// True if the observer reads what messages, timers and records say in words.
    pub(super) in_words: bool,
    /// Which operation each request is for, and of which object; empty unless the observer looks at everything.
    operations: BTreeMap<RequestId, (OperationId, Key)>,
}

/// A node's role, term and commit point, and what it has applied.
#[derive(Clone, Default)]
struct Standing {
    role: &'static str,
    /// True if that is a role that one node has in a term.
    leads: bool,
    term: u64,
    commit: u64,
    applied: Applied,
}

impl Shown {
    pub(super) fn new(world: &World, attention: Attention, in_words: bool) -> Self {
        let nodes = usize::from(world.nodes);
        let names = if attention < Attention::Nodes {
            Names::default()
        } else {
            // What is asked of the cluster at the very end has a name as well.
            let clients = world.clients.iter().map(|plan| &*plan.name).chain(["probe"]);
            Names::new(world.keys.iter().map(|key| &**key).chain(["probe"]), clients)
        };
        Self {
            standing: vec![Standing::default(); nodes],
            latest_term: 0,
            states: vec![State::default(); nodes],
            names,
            in_words,
            operations: BTreeMap::new(),
        }
    }

    /// What a strategy's own type says of itself, as people read it; nothing if the observer reads no such texts.
    fn words(&self, debug: fmt::Arguments<'_>) -> String {
        if self.in_words { self.names.readable(&debug.to_string()) } else { String::new() }
    }

    /// A client is known to nodes by one more id.
    pub(super) fn new_session(&mut self, client: ClientId, session: ClientId) {
        self.names.new_session(client, session);
    }

    /// The operations that these requests are for, each once.
    fn operations(&self, requests: &[RequestId]) -> Vec<OperationId> {
        let mut found: Vec<OperationId> =
            requests.iter().filter_map(|id| Some(self.operations.get(id)?.0)).collect();
        found.sort_unstable();
        found.dedup();
        found
    }
}

impl Simulation<'_> {
    /// True if the observer reads the notes of nodes.
    #[inline]
    pub(crate) fn reads_notes(&self) -> bool {
        self.attention >= Attention::Nodes && self.shown.in_words
    }

    /// Shows the observer what happens, if it looks at everything.
    #[inline]
    pub(super) fn observe(&mut self, what: impl FnOnce() -> Happening) {
        self.observe_at(Attention::Everything, what);
    }

    /// Shows the observer what happens, if it pays this much attention or more.
    #[inline]
    pub(super) fn observe_at(&mut self, attention: Attention, what: impl FnOnce() -> Happening) {
        if self.attention >= attention {
            self.observer.observe(Event { time: self.now, step: self.step, what: what() });
        }
    }

    /// A message between nodes leaves.
    #[inline]
    pub(super) fn show_sent(
        &mut self,
        replicas: &mut dyn Replicas,
        id: MessageId,
        from: NodeId,
        to: NodeId,
        message: Payload,
    ) {
        if self.attention == Attention::Everything {
            self.show_message(replicas, id, from, to, message, "");
        }
    }

    /// What a message between nodes commits its sender to, if anybody watches.
    pub(super) fn show_claims(
        &mut self,
        replicas: &mut dyn Replicas,
        from: NodeId,
        to: NodeId,
        message: Payload,
    ) {
        if self.attention >= Attention::Invariants {
            let (observer, now) = (&mut *self.observer, self.now);
            replicas.claims(from, to, message, &mut |claim| observer.hear(now, from, claim));
        }
    }

    /// The network makes a second message of one that leaves.
    #[inline]
    pub(super) fn show_duplicate(
        &mut self,
        replicas: &mut dyn Replicas,
        id: MessageId,
        from: NodeId,
        to: NodeId,
        message: Payload,
    ) {
        if self.attention == Attention::Everything {
            self.show_message(replicas, id, from, to, message, " (duplicate)");
        }
    }

    fn show_message(
        &mut self,
        replicas: &mut dyn Replicas,
        id: MessageId,
        from: NodeId,
        to: NodeId,
        message: Payload,
        more: &str,
    ) {
        let summary = replicas.summary(message);
        let text = replicas.message(message);
        let what = Happening::Sent {
            message: id,
            from: Endpoint::Node(from),
            to: Endpoint::Node(to),
            label: self.shown.words(format_args!("{text:?}{more}")),
            operations: self.shown.operations(&summary.requests),
            summary,
        };
        self.observe(|| what);
    }

    /// A client's request leaves.
    #[inline]
    pub(super) fn show_request(&mut self, id: MessageId, to: NodeId, request: &Request) {
        if self.attention < Attention::Invariants {
            return;
        }
        let Request { id: name, key, operation } = request;
        let client = self.client_of(name.client);
        let open = self.clients[client.index()].open_operation();
        let (of, ..) = open.expect("a request has an operation");
        self.observer.ask(self.now, of, to);
        if self.attention < Attention::Everything {
            return;
        }
        self.shown.operations.insert(*name, (of, *key));
        let mut summary = Summary::new(operation.name()).about(*name);
        if let Operation::Write(value) = operation {
            summary = summary.with(Property::Value(*key), value.clone());
        }
        let names = &self.shown.names;
        let label = if self.shown.in_words {
            format!("{} ({})", names.operation(*key, operation), names.request(*name))
        } else {
            String::new()
        };
        let from = Endpoint::Client(client);
        let operations = vec![of];
        self.observe(|| Happening::Sent {
            message: id,
            from,
            to: Endpoint::Node(to),
            label,
            summary,
            operations,
        });
    }

    /// A node's answer to a client leaves.
    #[inline]
    pub(super) fn show_answer(&mut self, id: MessageId, from: NodeId, to: RequestId, answer: &Answer) {
        if self.attention < Attention::Everything {
            return;
        }
        let kind = match answer {
            Answer::Ok(_) => "ok",
            Answer::Refused(_) => "refused",
            Answer::Unknown => "unknown",
        };
        let label = if self.shown.in_words {
            format!("{} ({})", said(answer), self.shown.names.request(to))
        } else {
            String::new()
        };
        let mut summary = Summary::new(kind).about(to);
        if let (Answer::Ok(Reply::Value(value)), Some((_, key))) = (answer, self.shown.operations.get(&to)) {
            summary = summary.with(Property::Value(*key), value.clone());
        }
        let what = Happening::Sent {
            message: id,
            from: Endpoint::Node(from),
            to: Endpoint::Client(self.client_of(to.client)),
            label,
            operations: self.shown.operations(&[to]),
            summary,
        };
        self.observe(|| what);
    }

    /// A timer goes off.
    #[inline]
    pub(super) fn show_timer(&mut self, replicas: &mut dyn Replicas, node: NodeId, timer: Slot) {
        if self.attention == Attention::Everything {
            let label = self.shown.words(format_args!("{:?}", replicas.timer(node, timer)));
            self.observe(|| Happening::Timer { node, label });
        }
    }

    /// A record goes into a journal.
    #[inline]
    pub(super) fn show_appended(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        if self.attention == Attention::Everything {
            let label = self.shown.words(format_args!("{:?}", replicas.last_record(node)));
            self.observe(|| Happening::Appended { node, label });
        }
    }

    /// A replica says something of itself.
    pub(crate) fn show_note(&mut self, node: NodeId, text: &str) {
        if self.attention >= Attention::Nodes {
            let text = self.shown.names.readable(text);
            self.observe_at(Attention::Nodes, || Happening::Note { node, text });
        }
    }

    /// A replica has met what its protocol rules out.
    pub(crate) fn show_broken(&mut self, node: NodeId, invariant: &'static str, text: &str) {
        if self.attention >= Attention::Invariants {
            let text = self.shown.names.readable(text);
            self.observe_at(Attention::Invariants, || Happening::Broken { node, invariant, text });
        }
    }

    /// The observer begins to look in the midst of the run: it is shown what nodes hold by now.
    pub(super) fn begin_to_show(&mut self, replicas: &mut dyn Replicas) {
        self.attention = self.observer.attention();
        self.shown = Shown::new(self.world, self.attention, self.shown.in_words);
        for (number, client) in self.clients.iter().enumerate() {
            let id = ClientId::from_index(number);
            if client.session != id {
                self.shown.new_session(id, client.session);
            }
        }
        self.shown.states.fill(State::midway());
        for node in (0..self.world.nodes).map(NodeId) {
            let journal = &self.processes[node.index()].journal;
            let (durable, appended) = (journal.durable().0, journal.appended().0);
            self.observe(|| Happening::Synced { node, records: durable });
            for _ in durable..appended {
                self.observe(|| Happening::Appended { node, label: String::new() });
            }
            if replicas.step(node, &Input::Look, self) {
                self.show_changes(replicas, node);
            }
        }
    }

    /// Forgets what was shown of a node, which is down.
    pub(super) fn forget_shown(&mut self, node: NodeId) {
        let node = node.index();
        self.shown.standing[node] = Standing::default();
        self.shown.states[node] = State::default();
    }

    /// Tells the observer a node's role, term and commit point if one of them has changed, what it has applied, and what
    /// has changed of all else that it holds. If only invariants are looked at, that is for steps with news, and for those of a
    /// node in an earlier term than the latest: it may have a lease that it should not have.
    #[inline]
    pub(super) fn show_step(&mut self, replicas: &mut dyn Replicas, node: NodeId, is_news: bool) {
        let is_due = is_news || self.shown.standing[node.index()].term < self.shown.latest_term;
        if is_due || self.attention > Attention::Invariants {
            self.show_changes(replicas, node);
        }
    }

    /// Shows a node's log to an auditor: after each step, and as a crash finds it, which may come before a step has ended.
    pub(super) fn show_log(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        if self.attention >= Attention::Invariants
            && let Some((outline, log)) = replicas.outline(node)
        {
            audit(self.observer, self.now, node, &self.processes[node.index()], outline, log);
        }
    }

    #[inline(never)]
    fn show_changes(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        let Some((outline, log)) = replicas.outline(node) else { return };
        audit(self.observer, self.now, node, &self.processes[node.index()], outline, log);
        let Outline { role, term, commit, applied, .. } = *outline;
        let before = &self.shown.standing[node.index()];
        let has_applied = applied.filter(|applied| before.applied != *applied);
        if !std::ptr::eq(before.role, role) || (before.term, before.commit) != (term, commit) {
            self.show_role(replicas, node, role, (term, commit));
        }
        if let Some(applied) = has_applied {
            self.shown.standing[node.index()].applied = applied;
            let Applied { changes, digest } = applied;
            self.observe_at(Attention::Invariants, || Happening::Applied { node, changes, digest });
        }
        if self.attention >= Attention::State {
            self.show_state(replicas, node);
        }
    }

    #[inline(never)]
    fn show_role(
        &mut self,
        replicas: &dyn Replicas,
        node: NodeId,
        role: &'static str,
        (term, commit): (u64, u64),
    ) {
        let before = &mut self.shown.standing[node.index()];
        // Roles are constants: nearly always it is the very same one.
        if !std::ptr::eq(before.role, role) {
            let is_same = before.role == role && (before.term, before.commit) == (term, commit);
            (before.role, before.leads) = (role, replicas.leading_roles().contains(&role));
            if is_same {
                return;
            }
        }
        (before.term, before.commit) = (term, commit);
        let leads = before.leads;
        if leads {
            self.shown.latest_term = self.shown.latest_term.max(term);
        }
        self.observe_at(Attention::Invariants, || Happening::Role { node, role, term, commit, leads });
    }

    /// Shows what has changed of all that a node holds.
    #[cold]
    fn show_state(&mut self, replicas: &mut dyn Replicas, node: NodeId) {
        let Some(replica) = replicas.get(node) else { return };
        let changed = self.shown.states[node.index()].update(|state| {
            for (key, value) in replica.contents() {
                state.set(Property::Value(key), value);
            }
            for (name, fact) in replica.view().facts {
                state.set(name, fact);
            }
            replica.state(state);
        });
        if !changed.is_empty() {
            self.observe_at(Attention::State, || Happening::Facts { node, changed });
        }
    }
}

/// What an answer says, in words.
fn said(answer: &Answer) -> String {
    match answer {
        Answer::Ok(Reply::Done) => "ok".to_owned(),
        Answer::Ok(Reply::Value(value)) => format!("ok {value}"),
        Answer::Ok(Reply::Answer(yes)) => format!("ok {yes}"),
        Answer::Refused(why) => format!("rejected: {why}"),
        Answer::Unknown => "outcome unknown".to_owned(),
    }
}

/// Shows the log of a replica, if it has one.
#[inline]
fn audit(
    observer: &mut dyn Observer,
    time: VirtualTime,
    node: NodeId,
    process: &Process,
    &Outline { term, log: outline, .. }: &Outline,
    log: Option<&dyn AuditedLog>,
) {
    if let (Some(log), Some(outline)) = (log, outline) {
        let clock = process.clock.local(time);
        let wall_clock = process.clock.wall(clock);
        let is_durable = process.journal.durable() == process.journal.appended();
        observer.audit(&Audit { time, node, clock, wall_clock, term, is_durable, outline, log });
    }
}
