//! Distributed locks on top of replication: a lock service, the workers that use it, and a shared resource.
//!
//! A lock is useful only if it protects the resource, so this module models the entire system (Kleppmann,
//! *How to do distributed locking*, 2016; *Designing Data-Intensive Applications*, chapter 8). Clients send
//! updates to *workers*. A worker acquires the object's lock from the *lock nodes*, reads the object from the
//! *resource*, computes the new value and writes it back. The checker sees only the clients' history. If two
//! workers both believe that they hold a lock, the history shows two holders when clients acquire and release
//! locks, or a lost update when they update objects.
//!
//! The modules:
//! - `layout`: the role of each node.
//! - `worker`: the work done under a lock.
//! - `lease`: a lock with a lease and fencing tokens, over any replicated register with compare-and-set. The
//!   lock nodes can run any strategy, including one from another crate.
//! - `redlock`: a lock held on a majority of independent nodes, each an [`Instance`].
//! - `resource`: the storage service, which optionally checks fencing tokens.
//! - `lock`: the worker's interface to both algorithms.
//! - `injected_bugs`: bugs that can be injected into these components.
//!
//! **Guarantees.**
//! - With leases over a linearizable register and a resource that checks tokens, every operation on the
//!   resource is linearizable despite restarts, pauses, clock errors, and dropped, delayed or duplicated
//!   messages. Two workers may act as if they held the lock, but once the resource has seen the newer token,
//!   it rejects the older one.
//! - Without the token check, this holds only if no worker pauses and no message is delayed between the
//!   expiry check and the write.
//! - With leases, at most one worker believes that it holds a lock, provided that clock rates differ by less
//!   than the drift allowance. Redlock also requires that no lock node's wall clock jumps forward and that no
//!   lock node loses its keys.
//!
//! Without fencing tokens, the expiry of a lease is not a release. If one client keeps a lock beyond its
//! lease and another acquires it, the checker correctly reports two holders, because the first client was
//! never notified.
//!
//! Not implemented: a queue of waiting workers, shared locks and multiple resources. Sets and multi-register
//! objects are unsupported, because they are not read and written as a single value.

mod config;
mod injected_bugs;
mod instance;
mod layout;
mod lease;
mod lock;
mod messages;
mod redlock;
mod resource;
mod worker;

use anachron_node::{
    Applied, AuditedLog, Claim, Context, Disk, Effect, IgnoredCommand, OperatorCommand, Position, Property,
    Refusal, Replica, Request, RequestId, State, StepFact, Summary, View,
};
use anachron_vocabulary::{Key, NodeId, Value, VirtualTime};

pub use config::{Config, LockAlgorithm, Settings};
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use instance::{Instance, InstanceConfig, InstanceRecord, Never, Restart};
pub use layout::{Layout, NodeRole};
pub use messages::{JobTimer, Message, Record, ResourceRequest, Timer};
pub use resource::Resource;
pub use worker::{HeldLock, Worker};

use crate::common::nested;

/// One node of a cluster whose lock nodes run the strategy `L`.
#[derive(Debug)]
pub struct LockSystem<L> {
    layout: Layout,
    role: Role<L>,
}

#[derive(Debug)]
enum Role<L> {
    LockNode(Box<L>),
    Resource(Resource),
    Worker(Worker),
}

impl<L: Replica> LockSystem<L> {
    /// Returns the lock service's replica if this is a lock node.
    pub fn lock_node(&self) -> Option<&L> {
        if let Role::LockNode(node) = &self.role { Some(node) } else { None }
    }

    /// Returns the resource if this node is the resource.
    pub fn resource(&self) -> Option<&Resource> {
        if let Role::Resource(resource) = &self.role { Some(resource) } else { None }
    }

    /// Returns the worker if this node is a worker.
    pub fn worker(&self) -> Option<&Worker> {
        if let Role::Worker(worker) = &self.role { Some(worker) } else { None }
    }

    fn waits(&self) -> Vec<StepFact> {
        if let Role::Worker(worker) = &self.role { worker.waits() } else { Vec::new() }
    }

    /// Runs one step of the lock service's replica. Does nothing unless this is a lock node.
    fn step_lock_node(&mut self, cx: &mut Context<'_, Self>, step: impl FnOnce(&mut L, &mut Context<'_, L>)) {
        let layout = self.layout;
        if let Role::LockNode(node) = &mut self.role {
            let ((), effects) = nested(cx, layout.lock_nodes, |inner| step(node, inner));
            cx.forwarding(|cx| apply_effects(layout, effects, cx));
        }
    }
}

/// Applies the effects of a lock node's replica, turning its client replies into messages to workers.
fn apply_effects<L: Replica>(layout: Layout, effects: Vec<Effect<L>>, cx: &mut Context<'_, LockSystem<L>>) {
    let to_worker = |id: RequestId, answer| {
        let (_, worker) = layout.decode_client(id.client);
        (worker, Message::Told { id, answer })
    };
    for effect in effects {
        match effect {
            Effect::Send { to, message } => cx.send(to, Message::Among(message)),
            Effect::Multicast { message } => {
                let me = cx.me();
                for to in layout.lock_nodes().filter(|&to| to != me) {
                    cx.send(to, Message::Among(message.clone()));
                }
            }
            Effect::SendAfterSync { position, to, message } => {
                cx.send_after_sync(position, to, Message::Among(message));
            }
            Effect::Reply { to, answer } => {
                let (worker, message) = to_worker(to, answer);
                cx.send(worker, message);
            }
            Effect::ReplyAfterSync { position, to, answer } => {
                let (worker, message) = to_worker(to, answer);
                cx.send_after_sync(position, worker, message);
            }
            Effect::SetTimer { timer, after } => cx.set_timer(Timer::Lock(timer), after),
            Effect::CancelTimer { timer } => cx.cancel_timer(Timer::Lock(timer)),
            Effect::Append(record) => {
                cx.append(Record::Lock(record));
            }
            Effect::Sync => cx.sync(),
            Effect::Note(text) => cx.note(|| text),
            Effect::Broken { invariant, text } => cx.report_violation(invariant, text),
        }
    }
}

impl<L: Replica> Replica for LockSystem<L> {
    type Config = Config<L::Config>;
    type Message = Message<L::Message>;
    type Timer = Timer<L::Timer>;
    type Record = Record<L::Record>;

    fn boot(config: &Self::Config, disk: Disk<'_, Self::Record>, cx: &mut Context<'_, Self>) -> Self {
        let Config { settings, lock_service } = config;
        if let Err((setting, error)) = settings.check(cx.nodes()) {
            panic!("invalid lock configuration: {setting}: {error}");
        }
        let nodes = u16::try_from(cx.nodes()).expect("nodes are numbered with 16 bits");
        let layout = Layout { lock_nodes: settings.lock_nodes, nodes };
        let role = match layout.role(cx.me()) {
            NodeRole::LockNode => {
                let records: Vec<L::Record> = disk
                    .records
                    .iter()
                    .map(|record| match record {
                        Record::Lock(record) => record.clone(),
                        Record::Fence { .. } | Record::Written { .. } => {
                            unreachable!("only the resource writes these records")
                        }
                    })
                    .collect();
                let disk = Disk { records: &records, torn_tail: disk.torn_tail };
                let (node, effects) =
                    nested(cx, layout.lock_nodes, |inner| L::boot(lock_service, disk, inner));
                cx.forwarding(|cx| apply_effects(layout, effects, cx));
                Role::LockNode(Box::new(node))
            }
            NodeRole::Resource => Role::Resource(Resource::boot(settings, &disk, cx)),
            NodeRole::Worker => Role::Worker(Worker::new(settings.clone(), layout, cx.random())),
        };
        Self { layout, role }
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        match &mut self.role {
            Role::Worker(worker) => worker.on_client(request, cx),
            Role::LockNode(_) | Role::Resource(_) => {
                cx.refuse(request.id, Refusal::NotLeader { leader: Some(self.layout.first_worker()) });
            }
        }
        cx.reasons(|_| self.waits());
    }

    fn on_message(&mut self, from: NodeId, message: Self::Message, cx: &mut Context<'_, Self>) {
        match (&mut self.role, message) {
            (Role::LockNode(_), Message::Among(message)) => {
                self.step_lock_node(cx, |node, inner| node.on_message(from, message, inner));
            }
            (Role::LockNode(_), Message::Ask(request)) => {
                self.step_lock_node(cx, |node, inner| node.on_client(request, inner));
            }
            (Role::Resource(resource), Message::Read { visit, key }) => resource.read(from, visit, key, cx),
            (Role::Resource(resource), Message::Write { visit, key, value, answer }) => {
                resource.write(from, visit, (key, value, answer), cx);
            }
            (Role::Worker(worker), Message::Told { id, answer }) => {
                worker.on_lock_response(from, id, &answer, cx);
            }
            (Role::Worker(worker), Message::Holds { visit, value, .. }) => {
                worker.on_value(visit, value, cx);
            }
            (Role::Worker(worker), Message::Done { visit, answer }) => worker.on_done(visit, answer, cx),
            (Role::Worker(worker), Message::Rejected { visit }) => worker.on_rejected(visit, cx),
            (Role::Worker(worker), Message::Outdated { visit }) => worker.on_outdated(visit, cx),
            (_, message) => unreachable!("{message:?} was sent to a node with the wrong role"),
        }
        cx.reasons(|_| self.waits());
    }

    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Context<'_, Self>) {
        match (&mut self.role, timer) {
            (Role::LockNode(_), Timer::Lock(timer)) => {
                self.step_lock_node(cx, |node, inner| node.on_timer(timer, inner));
            }
            (Role::Worker(worker), Timer::Job(client, timer)) => worker.on_timer(client, timer, cx),
            (_, timer) => unreachable!("{timer:?} fired on a node with the wrong role"),
        }
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.step_lock_node(cx, |node, inner| node.on_synced(synced, inner));
    }

    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        if !matches!(self.role, Role::LockNode(_)) {
            cx.ignore_command(IgnoredCommand::Unsupported);
        }
        self.step_lock_node(cx, |node, inner| node.on_operator(command, inner));
    }

    fn workers(config: &Self::Config, nodes: u16) -> Vec<NodeId> {
        let layout = Layout { lock_nodes: config.settings.lock_nodes, nodes };
        (layout.first_worker().0..nodes).map(NodeId).collect()
    }

    fn on_keep_alive_due(&mut self, acquire: RequestId, has_arrived: bool) -> Option<VirtualTime> {
        let Role::Worker(worker) = &mut self.role else { return None };
        worker.on_keep_alive_due(acquire, has_arrived)
    }

    fn cancel_superseded(&mut self, request: &Request, cx: &mut Context<'_, Self>) {
        if let Role::Worker(worker) = &mut self.role {
            worker.cancel_superseded(request, cx);
        }
    }

    fn view(&self) -> View {
        match &self.role {
            Role::LockNode(node) => node.view(),
            Role::Resource(_) => View { role: "resource", ..View::default() },
            Role::Worker(_) => View { role: "worker", ..View::default() },
        }
    }

    fn state(&self, state: &mut State) {
        match &self.role {
            Role::LockNode(node) => {
                for (key, value) in node.contents() {
                    state.set(Property::Grant(key), value);
                }
                node.state(state);
            }
            Role::Resource(resource) => resource.show(state),
            Role::Worker(worker) => worker.show(state),
        }
    }

    fn summary(message: &Self::Message) -> Summary {
        message.summary(L::summary)
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.resource().map(|resource| resource.objects().collect()).unwrap_or_default()
    }

    /// Returns a summary of the updates that the lock service has applied, if this is a lock node.
    fn applied(&self) -> Option<Applied> {
        self.lock_node().and_then(Replica::applied)
    }

    fn claims(&self, message: &Self::Message, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        match (&self.role, message) {
            (Role::LockNode(node), Message::Among(message)) => node.claims(message, to, claim),
            (Role::Worker(_), Message::Read { visit, key } | Message::Write { visit, key, .. }) => {
                if let Some(token) = visit.token {
                    claim(Claim::Locks { lock: *key, token, client: visit.request.client });
                }
            }
            (Role::Resource(resource), Message::Holds { visit, key, .. }) if resource.checks_token() => {
                if let Some(token) = visit.token {
                    claim(Claim::Admits { key: *key, token });
                }
            }
            _ => {}
        }
    }

    fn upholds(&self, message: &Self::Message, to: NodeId) -> Option<bool> {
        let Message::Among(message) = message else { return None };
        self.lock_node()?.upholds(message, to)
    }

    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        self.lock_node().and_then(Replica::audited_log)
    }

    /// Only the resource stores the objects. Lock nodes store only locks.
    fn keeps(&self, _: Key) -> bool {
        self.resource().is_some()
    }
}
