//! Gives a replica further settings and a timer, without changing the runs that do not use them.
//!
//! A run's fingerprint hashes its messages, timers and records, so a change to those types could change the fingerprint of every
//! saved run. A strategy runs as an [`Extended`] only if one of the further settings is used.

use anachron_node::{
    Applied, AuditedLog, Claim, ClientContext, Context, Disk, DiskError, DiskErrorAction, OperatorCommand,
    Position, Quorums, Replica, Request, RequestId, State, Summary, View,
};
use anachron_vocabulary::{Key, NodeId, Value, VirtualTime};

use super::delegate;

/// A replica that has further settings when it runs as an [`Extended`].
pub trait Extensible: Replica {
    /// The further settings.
    type Extension: Copy;

    /// Applies the settings after each boot.
    fn extend(&mut self, extension: Self::Extension);

    /// Returns the local time at which [`on_deadline`](Self::on_deadline) is due.
    fn deadline(&self) -> Option<VirtualTime> {
        None
    }

    /// Handles the deadline.
    fn on_deadline(&mut self, _: &mut Context<'_, Self>) {}
}

/// A replica together with its [extension](Extensible::Extension).
#[derive(Debug)]
pub struct Extended<R> {
    inner: R,
    /// The time for which the `Delay` timer is set.
    deadline: Option<VirtualTime>,
}

/// The timers of an [`Extended`] replica.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ExtendedTimer<T> {
    /// One of the replica's own timers.
    Own(T),
    /// Fires at the replica's [deadline](Extensible::deadline).
    Delay,
}

impl<T> From<T> for ExtendedTimer<T> {
    fn from(timer: T) -> Self {
        Self::Own(timer)
    }
}

impl<R: Extensible> Extended<R> {
    fn step(&mut self, cx: &mut Context<'_, Self>, handler: impl FnOnce(&mut R, &mut Context<'_, R>)) {
        delegate::<R, Self, ()>(cx, |cx| handler(&mut self.inner, cx));
        let deadline = self.inner.deadline();
        if deadline != self.deadline {
            self.deadline = deadline;
            match deadline {
                Some(time) => cx.set_timer(ExtendedTimer::Delay, time.max(cx.now()).since(cx.now())),
                None => cx.cancel_timer(ExtendedTimer::Delay),
            }
        }
    }
}

// The lint fails if `Replica` gains a method that is not forwarded.
#[warn(clippy::missing_trait_methods)]
impl<R: Extensible> Replica for Extended<R> {
    type Config = (R::Config, R::Extension);
    type Message = R::Message;
    type Timer = ExtendedTimer<R::Timer>;
    type Record = R::Record;

    const LEADING_ROLES: &'static [&'static str] = R::LEADING_ROLES;
    const RECORDS_STAND_ALONE: bool = R::RECORDS_STAND_ALONE;
    const TOLERATES_DISK_LOSS: bool = R::TOLERATES_DISK_LOSS;
    const SOMETIMES: &'static [&'static str] = R::SOMETIMES;
    const USES_CLIENT_CONTEXTS: bool = R::USES_CLIENT_CONTEXTS;

    fn boot(
        (config, extension): &Self::Config,
        disk: Disk<'_, R::Record>,
        cx: &mut Context<'_, Self>,
    ) -> Self {
        let mut inner = delegate::<R, Self, R>(cx, |cx| R::boot(config, disk, cx));
        inner.extend(*extension);
        Self { inner, deadline: None }
    }

    fn journal_with_log(term: u64, entry_terms: &[u64]) -> Option<Vec<R::Record>> {
        R::journal_with_log(term, entry_terms)
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        self.step(cx, |inner, cx| inner.on_client(request, cx));
    }

    fn on_message(&mut self, from: NodeId, message: R::Message, cx: &mut Context<'_, Self>) {
        self.step(cx, |inner, cx| inner.on_message(from, message, cx));
    }

    fn on_timer(&mut self, timer: Self::Timer, cx: &mut Context<'_, Self>) {
        match timer {
            ExtendedTimer::Own(timer) => self.step(cx, |inner, cx| inner.on_timer(timer, cx)),
            ExtendedTimer::Delay => {
                self.deadline = None;
                self.step(cx, R::on_deadline);
            }
        }
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.step(cx, |inner, cx| inner.on_synced(synced, cx));
    }

    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        self.step(cx, |inner, cx| inner.on_operator(command, cx));
    }

    fn on_disk_error(&mut self, error: DiskError, cx: &mut Context<'_, Self>) -> DiskErrorAction {
        delegate::<R, Self, DiskErrorAction>(cx, |cx| self.inner.on_disk_error(error, cx))
    }

    fn workers((config, _): &Self::Config, nodes: u16) -> Vec<NodeId> {
        R::workers(config, nodes)
    }

    fn on_keep_alive_due(&mut self, acquire: RequestId, has_arrived: bool) -> Option<VirtualTime> {
        self.inner.on_keep_alive_due(acquire, has_arrived)
    }

    fn cancel_superseded(&mut self, request: &Request, cx: &mut Context<'_, Self>) {
        self.step(cx, |inner, cx| inner.cancel_superseded(request, cx));
    }

    fn has_member(&self, node: NodeId) -> bool {
        self.inner.has_member(node)
    }

    fn context_for_client(&self, request: RequestId) -> Option<ClientContext> {
        self.inner.context_for_client(request)
    }

    fn on_client_context(&mut self, request: &Request, context: Option<&ClientContext>) {
        self.inner.on_client_context(request, context);
    }

    fn view(&self) -> View {
        self.inner.view()
    }

    fn state(&self, state: &mut State) {
        self.inner.state(state);
    }

    fn whole_state(&self) -> Option<&dyn std::fmt::Debug> {
        // The inner replica's state would omit the deadline.
        None
    }

    fn summary(message: &R::Message) -> Summary {
        R::summary(message)
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.inner.contents()
    }

    fn keeps(&self, key: Key) -> bool {
        self.inner.keeps(key)
    }

    fn applied(&self) -> Option<Applied> {
        self.inner.applied()
    }

    fn upholds(&self, message: &R::Message, to: NodeId) -> Option<bool> {
        self.inner.upholds(message, to)
    }

    fn quorums(&self, (config, _): &Self::Config, nodes: usize) -> Quorums {
        self.inner.quorums(config, nodes)
    }

    fn may_promote(&self, node: NodeId) -> bool {
        self.inner.may_promote(node)
    }

    fn log_length(&self) -> Option<u64> {
        self.inner.log_length()
    }

    fn claims(&self, message: &R::Message, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        self.inner.claims(message, to, claim);
    }

    fn audited_log(&self) -> Option<&dyn AuditedLog> {
        self.inner.audited_log()
    }
}
