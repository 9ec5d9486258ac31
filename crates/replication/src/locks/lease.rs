//! A lock with a lease and fencing tokens, over any strategy that replicates a register with compare-and-set.
//!
//! The lock is a single register that stores `[token, owner, renewals]`. A worker reads it and, if it has no
//! owner, uses compare-and-set to write `[token + 1, me, 0]`. The holder renews the lease by incrementing
//! `renewals`, and releases it by clearing `owner`. Compare-and-set is linearizable, so only one contender
//! wins and tokens always increase (Kleppmann, *How to do distributed locking*, 2016).
//!
//! **Expiry** (Gray and Cheriton, *Leases*, SOSP 1989). In systems where the lock service itself expires
//! leases, a new leader must know or estimate their age (Chubby, section 2.9), or extend them all, as etcd
//! does. This implementation instead never compares the clocks of two nodes. A contender remembers the record
//! that it read, and takes over if the record is still unchanged one TTL later *by its own clock* (as in
//! Kubernetes' `leaderelection` and the DynamoDB lock client). The holder subtracts a drift allowance and
//! measures its lease from *before* it sent the request, so the lease expires for the holder first. Safety
//! therefore requires only that two clocks drift apart by less than the allowance during one TTL.
//!
//! The takeover is a compare-and-set on the observed record. It fails if the holder has renewed in the
//! meantime, even if the contender was paused after its wait or acted on a stale read.
//!
//! There is no queue of waiters. Contenders poll the register.

use anachron_node::{Answer, Context, Replica, StepFact};
use anachron_vocabulary::{Operation, Reply, Value, VirtualDuration, VirtualTime};

use super::lock::{LockContext, LockEvent, Session};
use super::{InjectedBug, JobTimer, LockSystem};
use crate::common::Nonce;

/// The contents of the lock register.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct LockRecord {
    token: i64,
    /// The ID of the acquisition attempt that holds the lock.
    owner: Option<i64>,
    /// The number of renewals. With `lock-expiry-by-wall-clock`, the lease's expiry time instead.
    renewals: i64,
}

impl LockRecord {
    fn to_value(self) -> Value {
        [self.token.into(), self.owner.map_or(Value::Null, Value::from), self.renewals.into()]
            .into_iter()
            .collect()
    }

    /// Decodes a register value. An unwritten register is a lock that has never been held.
    fn from_value(value: &Value) -> Self {
        if let Value::List(fields) = value
            && let [Value::Integer(token), owner, Value::Integer(renewals)] = &fields[..]
        {
            let owner = if let Value::Integer(owner) = owner { Some(*owner) } else { None };
            return Self { token: *token, owner, renewals: *renewals };
        }
        Self { token: 0, owner: None, renewals: 0 }
    }
}

/// The purpose of a request to the lock service.
#[derive(Debug)]
enum RequestKind {
    /// Read the lock record.
    Read,
    /// Acquire the lock by writing this record.
    Acquire(LockRecord),
    /// Extend the lease by writing this record.
    Renew(LockRecord),
    /// Release the lock.
    Release,
}

/// A request to the lock service that is awaiting a response.
#[derive(Debug)]
struct LeaseRequest {
    id: Nonce,
    kind: RequestKind,
    /// The time at which the request was first sent.
    sent_at: VirtualTime,
    operation: Operation,
}

/// A worker's attempt to acquire and keep one lock.
#[derive(Debug)]
pub(super) struct Lease {
    /// An ID that is unique among all attempts in the lifetime of the cluster.
    owner: i64,
    /// The pending request, if any.
    pending: Option<LeaseRequest>,
    /// The last record read, and the local time at which it was first seen.
    pub(super) observed: Option<(LockRecord, VirtualTime)>,
    /// The current record, while this attempt holds the lock.
    held: Option<LockRecord>,
    /// The local time until which the lease is valid.
    pub(super) valid_until: VirtualTime,
    /// Whether the lock is being released.
    is_releasing: bool,
}

impl Lease {
    pub(super) fn new(owner: Nonce) -> Self {
        let valid_until = VirtualTime::ZERO;
        Self {
            owner: owner.into(),
            pending: None,
            observed: None,
            held: None,
            valid_until,
            is_releasing: false,
        }
    }

    /// Returns the fencing token if the lock is held.
    pub(super) fn token(&self) -> Option<i64> {
        self.held.map(|record| record.token)
    }

    /// Returns whether the last record had another owner, and this attempt waits to read it again.
    pub(super) fn waits_for_holder(&self) -> bool {
        self.pending.is_none() && self.observed.is_some_and(|(record, _)| record.owner.is_some())
    }

    /// Sends a request to read the lock record.
    pub(super) fn read_record<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        self.send_request(RequestKind::Read, Operation::Read, lock_cx, cx);
    }

    /// Reads the record again, unless the lock is held or a request is pending.
    pub(super) fn retry<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        if self.held.is_none() && self.pending.is_none() {
            self.read_record(lock_cx, cx);
        }
    }

    /// Returns whether a request is awaiting a response.
    pub(super) fn has_pending_request(&self) -> bool {
        self.pending.is_some()
    }

    /// Sends a request that increments the lease's renewal count, which prevents a takeover. Does nothing if
    /// the lock is not held or another request is pending.
    pub(super) fn renew<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let Some(held) = self.held else { return };
        if self.pending.is_none() {
            let renewals = Self::next_renewals(Some(held), lock_cx, cx);
            let next = LockRecord { renewals, ..held };
            self.compare_and_set(held.to_value(), RequestKind::Renew(next), next, lock_cx, cx);
        }
    }

    /// Releases the lock. It stops counting as held immediately, whether or not the release succeeds.
    ///
    /// If a request is pending, the release waits for its response. That request may still acquire or renew
    /// the lock, so a release sent now could compare against the wrong record and leave contenders waiting
    /// for the lease to expire.
    pub(super) fn release<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        self.valid_until = VirtualTime::ZERO;
        self.is_releasing = true;
        let held = self.held.take();
        if let (Some(held), None) = (held, &self.pending) {
            self.send_release(held, lock_cx, cx);
        }
    }

    fn send_release<L: Replica>(
        &mut self,
        held: LockRecord,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) -> LockEvent {
        let free = LockRecord { owner: None, renewals: 0, ..held };
        self.compare_and_set(held.to_value(), RequestKind::Release, free, lock_cx, cx);
        LockEvent::Unchanged
    }

    /// Resends the pending request with the same ID.
    ///
    /// A request with no response within one TTL may never get one, because the lock service may have
    /// seen a later request in this session or forgotten the session. After that long, this method instead
    /// starts a new session and reads the record to learn the outcome. It is harmless if the old request
    /// still executes: no record is written twice, so each compare-and-set succeeds at most once.
    pub(super) fn resend<L: Replica>(
        &mut self,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let Some(request) = &self.pending else { return };
        if cx.now().since(request.sent_at) >= lock_cx.settings.ttl {
            *lock_cx.session = Session::generate(lock_cx.layout, cx.random());
            return self.read_record(lock_cx, cx);
        }
        lock_cx.send(request.id, request.operation.clone(), cx);
        cx.set_timer(lock_cx.timer(JobTimer::Again), lock_cx.settings.resend_interval);
    }

    /// Handles a response from the lock service.
    pub(super) fn on_response<L: Replica>(
        &mut self,
        request_id: u64,
        response: &Answer,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) -> LockEvent {
        let Some(request) = self.pending.take_if(|request| request.id.number() == request_id) else {
            return LockEvent::Unchanged;
        };
        match (request.kind, response) {
            (RequestKind::Read, Answer::Ok(Reply::Value(value))) if self.is_releasing => {
                let record = LockRecord::from_value(value);
                if record.owner == Some(self.owner) {
                    return self.send_release(record, lock_cx, cx);
                }
                LockEvent::Released
            }
            (RequestKind::Acquire(record) | RequestKind::Renew(record), Answer::Ok(Reply::Answer(true)))
                if self.is_releasing =>
            {
                self.send_release(record, lock_cx, cx)
            }
            (_, Answer::Ok(_)) if self.is_releasing => LockEvent::Released,
            (RequestKind::Read, Answer::Ok(Reply::Value(value))) => self.on_record(value, lock_cx, cx),
            (RequestKind::Acquire(record) | RequestKind::Renew(record), Answer::Ok(Reply::Answer(true))) => {
                self.start_lease(record, request.sent_at, lock_cx, cx);
                if self.valid_until > cx.now() {
                    return LockEvent::Granted;
                }
                // The lease expired before the response arrived, but it may still be renewable.
                self.renew(lock_cx, cx);
                LockEvent::Unchanged
            }
            (RequestKind::Renew(_), Answer::Ok(_)) => self.mark_lost(cx),
            // The record has changed since it was read, for example because another worker acquired the lock.
            (RequestKind::Acquire(_), Answer::Ok(_)) => {
                Self::schedule_retry(lock_cx, cx);
                LockEvent::Unchanged
            }
            // A rejected request had no effect, so keep it pending for the next lock node.
            (kind, Answer::Refused(_)) => {
                self.pending = Some(LeaseRequest { kind, ..request });
                LockEvent::Rejected
            }
            // The outcome is unknown, so read the record to determine it.
            _ => {
                self.read_record(lock_cx, cx);
                LockEvent::Unchanged
            }
        }
    }

    /// Acts on a freshly read record: acquires the lock if it is free or has expired, and otherwise waits. If
    /// this attempt has already acquired the lock, renews the lease or reports that it was lost.
    fn on_record<L: Replica>(
        &mut self,
        value: &Value,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) -> LockEvent {
        let record = LockRecord::from_value(value);
        let (now, owner) = (cx.now(), self.owner);
        if record.owner == Some(owner) {
            // An earlier request succeeded without a response. The lease's start is unknown, so renew it
            // before use.
            self.held = Some(record);
            self.renew(lock_cx, cx);
            return LockEvent::Unchanged;
        }
        if self.held.is_some() {
            return self.mark_lost(cx);
        }
        let observed = match self.observed {
            Some(observed) if observed.0 == record => observed,
            // The bug keeps the old start time even though the record has changed.
            Some((_, since)) if lock_cx.settings.has_bug(InjectedBug::TakeoverUnwatched) => (record, since),
            _ => (record, now),
        };
        self.observed = Some(observed);
        let is_expired = if lock_cx.settings.has_bug(InjectedBug::WallClockExpiry) {
            record.renewals <= cx.wall_clock()
        } else {
            now.since(observed.1) >= lock_cx.settings.ttl
        };
        if record.owner.is_some() && !is_expired {
            Self::schedule_retry(lock_cx, cx);
            return LockEvent::Unchanged;
        }
        let takes_over = record.owner.is_some();
        if takes_over {
            cx.fact(|| StepFact::LockExpired(value.clone(), lock_cx.settings.ttl));
            cx.note(|| "finds an expired lease and takes over the lock".to_owned());
        }
        let keeps_token = takes_over && lock_cx.settings.has_bug(InjectedBug::TokenReused);
        let token = if keeps_token {
            record.token
        } else {
            record.token.max(lock_cx.initial_token).saturating_add(1)
        };
        let renewals = Self::next_renewals(None, lock_cx, cx);
        let next = LockRecord { token, owner: Some(owner), renewals };
        self.compare_and_set(value.clone(), RequestKind::Acquire(next), next, lock_cx, cx);
        LockEvent::Unchanged
    }

    fn start_lease<L: Replica>(
        &mut self,
        record: LockRecord,
        sent_at: VirtualTime,
        lock_cx: &LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let since = if lock_cx.settings.has_bug(InjectedBug::LeaseFromAnswer) { cx.now() } else { sent_at };
        self.held = Some(record);
        self.valid_until = since + (lock_cx.settings.ttl - lock_cx.settings.drift_allowance());
        let (token, until) = (record.token, self.valid_until);
        cx.set_timer(lock_cx.timer(JobTimer::Renew), VirtualDuration(lock_cx.settings.ttl.0 / 3));
        cx.note(|| format!("holds the lock until {until} local time, with token {token}"));
    }

    /// Returns the `renewals` field of the next record.
    fn next_renewals<L: Replica>(
        held: Option<LockRecord>,
        lock_cx: &LockContext<'_>,
        cx: &Context<'_, LockSystem<L>>,
    ) -> i64 {
        if lock_cx.settings.has_bug(InjectedBug::WallClockExpiry) {
            let ttl = i64::try_from(lock_cx.settings.ttl.0).expect("the time to live fits in i64");
            return cx.wall_clock().saturating_add(ttl);
        }
        held.map_or(0, |held| held.renewals + 1)
    }

    fn mark_lost<L: Replica>(&mut self, cx: &mut Context<'_, LockSystem<L>>) -> LockEvent {
        self.held = None;
        self.valid_until = VirtualTime::ZERO;
        cx.note(|| "has lost its lease to another worker".to_owned());
        LockEvent::Lost
    }

    fn schedule_retry<L: Replica>(lock_cx: &LockContext<'_>, cx: &mut Context<'_, LockSystem<L>>) {
        cx.set_timer(lock_cx.timer(JobTimer::Retry), lock_cx.settings.retry_delay);
    }

    fn compare_and_set<L: Replica>(
        &mut self,
        expected: Value,
        kind: RequestKind,
        next: LockRecord,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        if next.owner.is_some() {
            cx.fact(|| StepFact::LockRequested(lock_cx.client, next.to_value()));
        }
        self.send_request(kind, Operation::CompareAndSet { expected, new: next.to_value() }, lock_cx, cx);
    }

    fn send_request<L: Replica>(
        &mut self,
        kind: RequestKind,
        operation: Operation,
        lock_cx: &mut LockContext<'_>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let id = lock_cx.nonces.fresh();
        lock_cx.send(id, operation.clone(), cx);
        self.pending = Some(LeaseRequest { id, kind, sent_at: cx.now(), operation });
        cx.set_timer(lock_cx.timer(JobTimer::Again), lock_cx.settings.resend_interval);
    }
}
