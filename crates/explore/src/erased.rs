//! Type-erased replicas, so that the model checker is compiled only once.
//!
//! ```text
//! a Raft replica sends RequestVote { term: 2, … }   → AnyReplica sends message 17
//! ```
//!
//! Outside this file, messages, timers and records are integer IDs. The code here is instantiated for each
//! replica type, so keep it small.

use std::cell::RefCell;
use std::fmt::Debug;
use std::hash::Hash;
use std::rc::Rc;

use anachron_node::{
    Applied, AuditedLog, Claim, Context, ContextParts, Disk, Effect, OperatorCommand, Position, Replica,
    Request, View,
};
use anachron_trace::FingerprintHasher;
use anachron_vocabulary::{Key, NodeId, Value};

use crate::id_map::IdMap;

/// A function that exposes the entire state of a replica through `Debug`.
pub type DebugFn<R> = fn(&R) -> &dyn Debug;

/// A type-erased replica.
pub(crate) struct AnyReplica(Box<dyn DynReplica>);

impl AnyReplica {
    /// Returns the entire state, if the replica type exposes it.
    pub(crate) fn debug_state(&self) -> Option<&dyn Debug> {
        self.0.debug_state()
    }
}

/// An input to a running replica.
enum ReplicaInput {
    Request(Request),
    Message(NodeId, u32),
    Timer(u16),
    Synced(Position),
    Command(OperatorCommand),
}

trait DynReplica {
    fn handle(&mut self, input: ReplicaInput, cx: &mut Context<'_, AnyReplica>);
    fn debug_state(&self) -> Option<&dyn Debug>;
    fn view(&self) -> View;
    fn applied(&self) -> Option<Applied>;
    fn audited_log(&self) -> Option<&dyn AuditedLog>;
    fn claims(&self, message: u32, to: NodeId, claim: &mut dyn FnMut(Claim));
    fn upholds(&self, message: u32, to: NodeId) -> Option<bool>;
    fn may_promote(&self, node: NodeId) -> bool;
    fn log_length(&self) -> Option<u64>;
}

/// A type-erased replica type and its configuration.
pub(crate) trait ReplicaFactory {
    fn boot(self: Rc<Self>, disk: Disk<'_, u32>, cx: &mut Context<'_, AnyReplica>) -> AnyReplica;

    /// Returns a short name for the kind of `message`.
    fn message_kind(&self, message: u32) -> String;

    fn timer_name(&self, timer: u16) -> String;

    fn leading_roles(&self) -> &'static [&'static str];
}

impl Replica for AnyReplica {
    type Config = Rc<dyn ReplicaFactory>;
    type Message = u32;
    type Timer = u16;
    type Record = u32;

    fn boot(factory: &Rc<dyn ReplicaFactory>, disk: Disk<'_, u32>, cx: &mut Context<'_, Self>) -> Self {
        Rc::clone(factory).boot(disk, cx)
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        self.0.handle(ReplicaInput::Request(request), cx);
    }

    fn on_message(&mut self, from: NodeId, message: u32, cx: &mut Context<'_, Self>) {
        self.0.handle(ReplicaInput::Message(from, message), cx);
    }

    fn on_timer(&mut self, timer: u16, cx: &mut Context<'_, Self>) {
        self.0.handle(ReplicaInput::Timer(timer), cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.0.handle(ReplicaInput::Synced(synced), cx);
    }

    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        self.0.handle(ReplicaInput::Command(command), cx);
    }

    fn view(&self) -> View {
        self.0.view()
    }

    /// Unused: the model checker distinguishes states by [`debug_state`](AnyReplica::debug_state).
    fn contents(&self) -> Vec<(Key, Value)> {
        Vec::new()
    }

    fn applied(&self) -> Option<Applied> {
        self.0.applied()
    }

    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        self.0.audited_log()
    }

    fn claims(&self, message: &u32, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        self.0.claims(*message, to, claim);
    }

    fn upholds(&self, message: &u32, to: NodeId) -> Option<bool> {
        self.0.upholds(*message, to)
    }

    fn may_promote(&self, node: NodeId) -> bool {
        self.0.may_promote(node)
    }

    fn log_length(&self) -> Option<u64> {
        self.0.log_length()
    }
}

/// The factory for replicas of type `R`, which also interns their messages, records and timers.
pub(crate) struct TypedFactory<R: Replica> {
    config: R::Config,
    debug_fn: Option<DebugFn<R>>,
    messages: RefCell<Interner<R::Message>>,
    records: RefCell<Interner<R::Record>>,
    timers: RefCell<Interner<R::Timer>>,
}

/// A running replica of type `R`.
struct TypedReplica<R: Replica> {
    replica: R,
    factory: Rc<TypedFactory<R>>,
}

/// Maps values to integer IDs and back.
struct Interner<T> {
    values: Vec<T>,
    ids: IdMap,
}

impl<T: Hash> Interner<T> {
    fn new() -> RefCell<Self> {
        RefCell::new(Self { values: Vec::new(), ids: IdMap::default() })
    }

    fn intern(&mut self, value: T) -> u32 {
        let mut hasher = FingerprintHasher::default();
        value.hash(&mut hasher);
        let (id, is_new) = self.ids.intern(hasher.fingerprint().0);
        if is_new {
            self.values.push(value);
        }
        id
    }
}

impl<R: Replica + 'static> TypedFactory<R> {
    pub(crate) fn new(config: R::Config, debug_fn: Option<DebugFn<R>>) -> Self {
        Self {
            config,
            debug_fn,
            messages: Interner::new(),
            records: Interner::new(),
            timers: Interner::new(),
        }
    }

    fn intern_timer(&self, timer: R::Timer) -> u16 {
        u16::try_from(self.timers.borrow_mut().intern(timer)).expect("fewer than 2^16 distinct timers")
    }

    /// Runs `handler` with a typed context, then forwards its effects to `cx` with their payloads interned.
    fn with_typed_context(
        &self,
        cx: &mut Context<'_, AnyReplica>,
        handler: &mut dyn FnMut(&mut Context<'_, R>),
    ) {
        let mut effects = Vec::new();
        let mut appended = cx.appended();
        handler(&mut Context::new(ContextParts {
            node: cx.me(),
            nodes: u16::try_from(cx.nodes()).expect("node IDs have 16 bits"),
            now: cx.now(),
            wall_clock: cx.wall_clock(),
            observed: cx.observed(),
            appended: &mut appended,
            random: cx.random(),
            effects: &mut effects,
        }));
        let intern = |message| self.messages.borrow_mut().intern(message);
        for effect in effects {
            let erased = match effect {
                Effect::Send { to, message } => Effect::Send { to, message: intern(message) },
                Effect::Multicast { message } => Effect::Multicast { message: intern(message) },
                Effect::Reply { to, answer } => Effect::Reply { to, answer },
                Effect::SendAfterSync { position, to, message } => {
                    Effect::SendAfterSync { position, to, message: intern(message) }
                }
                Effect::ReplyAfterSync { position, to, answer } => {
                    Effect::ReplyAfterSync { position, to, answer }
                }
                Effect::SetTimer { timer, after } => {
                    Effect::SetTimer { timer: self.intern_timer(timer), after }
                }
                Effect::CancelTimer { timer } => Effect::CancelTimer { timer: self.intern_timer(timer) },
                Effect::Append(record) => Effect::Append(self.records.borrow_mut().intern(record)),
                Effect::Sync => Effect::Sync,
                Effect::Note(text) => Effect::Note(text),
                Effect::Broken { invariant, text } => Effect::Broken { invariant, text },
            };
            forward(erased, cx);
        }
    }
}

/// Repeats the call that produced an effect. This is not generic, so all strategies share its code.
fn forward(effect: Effect<AnyReplica>, cx: &mut Context<'_, AnyReplica>) {
    match effect {
        Effect::Send { to, message } => cx.send(to, message),
        Effect::Multicast { message } => cx.multicast(message),
        Effect::Reply { to, answer } => cx.reply(to, answer),
        Effect::SendAfterSync { position, to, message } => cx.send_after_sync(position, to, message),
        Effect::ReplyAfterSync { position, to, answer } => cx.reply_after_sync(position, to, answer),
        Effect::SetTimer { timer, after } => cx.set_timer(timer, after),
        Effect::CancelTimer { timer } => cx.cancel_timer(timer),
        Effect::Append(record) => _ = cx.append(record),
        Effect::Sync => cx.sync(),
        Effect::Note(text) => cx.note(|| text),
        Effect::Broken { invariant, text } => cx.report_violation(invariant, text),
    }
}

impl<R: Replica + 'static> ReplicaFactory for TypedFactory<R> {
    fn boot(self: Rc<Self>, disk: Disk<'_, u32>, cx: &mut Context<'_, AnyReplica>) -> AnyReplica {
        let records: Vec<R::Record> = {
            let interner = self.records.borrow();
            disk.records.iter().map(|&record| interner.values[record as usize].clone()).collect()
        };
        let mut replica = None;
        self.with_typed_context(cx, &mut |cx| {
            let disk = Disk { records: &records, torn_tail: disk.torn_tail };
            replica = Some(R::boot(&self.config, disk, cx));
        });
        AnyReplica(Box::new(TypedReplica { replica: replica.expect("the handler has run"), factory: self }))
    }

    fn message_kind(&self, message: u32) -> String {
        R::summary(&self.messages.borrow().values[message as usize]).kind.into_owned()
    }

    fn timer_name(&self, timer: u16) -> String {
        format!("{:?}", self.timers.borrow().values[usize::from(timer)])
    }

    fn leading_roles(&self) -> &'static [&'static str] {
        R::LEADING_ROLES
    }
}

impl<R: Replica + 'static> DynReplica for TypedReplica<R> {
    fn handle(&mut self, input: ReplicaInput, cx: &mut Context<'_, AnyReplica>) {
        let Self { replica, factory } = self;
        let mut input = Some(input);
        factory.with_typed_context(cx, &mut |cx| match input.take().expect("the handler runs once") {
            ReplicaInput::Request(request) => replica.on_client(request, cx),
            ReplicaInput::Message(from, message) => {
                let message = factory.messages.borrow().values[message as usize].clone();
                replica.on_message(from, message, cx);
            }
            ReplicaInput::Timer(timer) => {
                let timer = factory.timers.borrow().values[usize::from(timer)];
                replica.on_timer(timer, cx);
            }
            ReplicaInput::Synced(synced) => replica.on_synced(synced, cx),
            ReplicaInput::Command(command) => replica.on_operator(command, cx),
        });
    }

    fn debug_state(&self) -> Option<&dyn Debug> {
        self.factory.debug_fn.map(|debug_fn| debug_fn(&self.replica)).or_else(|| self.replica.whole_state())
    }

    fn view(&self) -> View {
        self.replica.view()
    }

    fn applied(&self) -> Option<Applied> {
        self.replica.applied()
    }

    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        self.replica.audited_log()
    }

    fn claims(&self, message: u32, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        self.replica.claims(&self.factory.messages.borrow().values[message as usize], to, claim);
    }

    fn upholds(&self, message: u32, to: NodeId) -> Option<bool> {
        self.replica.upholds(&self.factory.messages.borrow().values[message as usize], to)
    }

    fn may_promote(&self, node: NodeId) -> bool {
        self.replica.may_promote(node)
    }

    fn log_length(&self) -> Option<u64> {
        self.replica.log_length()
    }
}
