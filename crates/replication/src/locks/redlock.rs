//! Redlock: a lock held on a majority of independent nodes (Redis documentation, *Distributed Locks with
//! Redis*; the critique: Kleppmann 2016; the reply: antirez, *Is Redlock safe?*, 2016).
//!
//! The steps, as numbered in the documentation:
//! 1. Get the current time.
//! 2. Try to set the key to one random value on all nodes, with a timeout that is short compared with the
//!    time to live. The requests are concurrent here, as the documentation recommends ("ideally … at the same
//!    time using multiplexing").
//! 3. Compute the elapsed time. The lock is acquired if a majority set the key within the time to live.
//! 4. If so, it is valid for the time to live minus the elapsed time and a clock drift allowance.
//! 5. Otherwise, unlock all nodes, including those where the attempt seemed to fail, and retry after a random
//!    delay.
//!
//! Redlock has two weaknesses. If nodes lose a key early (through a forward clock jump, or a crash without
//! persistence), a second majority can form while the first lock is still valid. It also has no fencing
//! token, so the resource cannot distinguish an old holder from a new one. A pause between the expiry check
//! and the write then violates safety even with perfect clocks.
//!
//! Lock extension is not implemented.

use anachron_node::{Answer, Context, Replica, StepFact};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{NodeId, Operation, Reply, VirtualDuration, VirtualTime};

use super::lock::{LockContext, LockEvent};
use super::{InjectedBug, JobTimer, LockSystem};
use crate::common::{Nonce, majority};

/// One round of requests to set the key on all nodes.
#[derive(Debug)]
struct Round {
    id: Nonce,
    /// The start time (step 1).
    started_at: VirtualTime,
    /// The nodes that set the key.
    granted: SortedSet<NodeId>,
    /// The nodes that responded without setting the key.
    denied: SortedSet<NodeId>,
}

/// A worker's attempt to acquire one lock.
#[derive(Debug)]
pub(super) struct Redlock {
    /// The value written by the latest round. It must be "unique across all clients and all lock requests".
    /// Otherwise a delayed unlock from an earlier round could delete the keys that this round has set.
    value: Option<Nonce>,
    round: Option<Round>,
    /// The local time until which the lock is valid.
    pub(super) valid_until: VirtualTime,
}

impl Redlock {
    pub(super) fn new() -> Self {
        Self { value: None, round: None, valid_until: VirtualTime::ZERO }
    }

    /// Starts a round (steps 1 and 2).
    pub(super) fn acquire<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let id = lock_cx.nonces.fresh();
        let started_at = cx.now();
        self.value = Some(id);
        cx.fact(|| StepFact::LockRequested(lock_cx.client, id.into()));
        self.round = Some(Round { id, started_at, granted: SortedSet::new(), denied: SortedSet::new() });
        for node in lock_cx.layout.lock_nodes() {
            lock_cx.send_to(node, id, Operation::Claim(id.into()), cx);
        }
        cx.set_timer(lock_cx.timer(JobTimer::Again), lock_cx.settings.resend_interval);
    }

    /// Handles a node's response (steps 3 to 5).
    pub(super) fn on_response<L: Replica>(
        &mut self,
        from: NodeId,
        request_id: u64,
        response: &Answer,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) -> LockEvent {
        let Some(round) = self.round.as_mut().filter(|round| round.id.number() == request_id) else {
            return LockEvent::Unchanged;
        };
        let granted = *response == Answer::Ok(Reply::Answer(true));
        if granted { &mut round.granted } else { &mut round.denied }.insert(from);
        let nodes = usize::from(lock_cx.layout.lock_nodes);
        if round.granted.len() >= majority(nodes) {
            let started_at = if lock_cx.settings.has_bug(InjectedBug::ElapsedIgnored) {
                cx.now()
            } else {
                round.started_at
            };
            let until = started_at + (lock_cx.settings.ttl - lock_cx.settings.drift_allowance());
            if until > cx.now() {
                let count = round.granted.len();
                cx.note(|| format!("holds the lock on {count} of {nodes} nodes until {until} local time"));
                self.round = None;
                self.valid_until = until;
                return LockEvent::Granted;
            }
            self.abort_round(lock_cx, cx);
        } else if round.denied.len() > nodes - majority(nodes) {
            self.abort_round(lock_cx, cx);
        }
        LockEvent::Unchanged
    }

    /// Aborts the current round, if any, and schedules a retry (step 5).
    pub(super) fn abort_round<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        if self.round.take().is_some() {
            self.unlock(lock_cx, cx);
            let delay = cx.random().between(VirtualDuration::ZERO, lock_cx.settings.retry_delay);
            cx.set_timer(lock_cx.timer(JobTimer::Retry), delay);
        }
    }

    /// Handles the retry timer: starts a new round, unless one is in progress or the lock has been acquired.
    pub(super) fn retry<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        if self.round.is_none() && self.valid_until == VirtualTime::ZERO {
            self.acquire(lock_cx, cx);
        }
    }

    /// Releases the lock or abandons the current round. The unlock requests are not resent, because the keys
    /// expire anyway.
    pub(super) fn release<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let is_held = self.valid_until > VirtualTime::ZERO;
        self.valid_until = VirtualTime::ZERO;
        if self.round.take().is_some() || is_held {
            self.unlock(lock_cx, cx);
        }
    }

    fn unlock<L: Replica>(&self, lock_cx: &mut LockContext<'_>, cx: &mut Context<'_, LockSystem<L>>) {
        let Some(value) = self.value else { return };
        let id = lock_cx.nonces.fresh();
        for node in lock_cx.layout.lock_nodes() {
            let operation = if lock_cx.settings.has_bug(InjectedBug::DeleteAny) {
                Operation::Delete
            } else {
                Operation::Resign(value.into())
            };
            lock_cx.send_to(node, id, operation, cx);
        }
    }
}
