//! Workers, which serve clients by accessing the resource under a lock.
//!
//! To execute an update, a worker acquires the object's lock, reads the object, works for `work_time`, writes
//! the result and releases the lock. Without the lock, a concurrent read-modify-write would lose one of the
//! two updates.
//!
//! *There is a gap between the expiry check and the write.* A worker starts working only if its lock will
//! outlast the work. It does not check again before writing, because a later check would only move the gap
//! ("even if you check the expiry just before writing": Kleppmann 2016). If the worker pauses or the write is
//! delayed, only the resource can detect that the lock has expired.
//!
//! If the resource rejects a write, the client's request fails. If the lock is lost before the write is sent,
//! the worker starts again. Reads need no lock, because the resource is a single node. A worker that cannot
//! reach the resource for an entire TTL releases the lock, because other workers may be able to reach it.
//!
//! A client can also hold a lock itself, with the *acquire* and *release* operations. The worker renews the
//! lease in between (Redlock locks are not renewed). A client that holds a lock must release it before any
//! other operation. A client whose acquire times out may still hold the lock.
//! Renewals stop while the client's keep-alives are missing. If the initial value is an integer, an acquire
//! returns its fencing token, as in [`Store`].

use anachron_node::{
    Answer, Context, Holder, Property, Random, Refusal, Replica, Request, RequestId, State, StepFact,
};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, Reply, Value, VirtualDuration, VirtualTime};

use super::lease::LockRecord;
use super::lock::{Lock, LockContext, LockEvent, Session};
use super::{JobTimer, Layout, LockSystem, Message, ResourceRequest, Settings};
use crate::common::{Nonces, RequestStatus, Sessions, Store, waits};

/// The progress of a client's request.
#[derive(Debug)]
enum Stage {
    /// Waiting for the lock.
    Locking,
    /// Waiting for the resource to return the object.
    Reading(ResourceRequest),
    /// Working on the value that was read.
    Working(Value),
    /// Waiting for the resource to acknowledge the write.
    Writing { access: ResourceRequest, value: Value, answer: Answer },
    /// The client holds the lock.
    Holding,
    /// Waiting for the release to complete before starting the next request.
    Releasing,
}

/// A worker's state for one client's request that needs a lock.
#[derive(Debug)]
struct Job {
    request: Request,
    lock: Lock,
    stage: Stage,
    /// The time at which the lock was granted.
    granted_at: VirtualTime,
    /// The time at which the pending request to the resource was first sent.
    sent_at: VirtualTime,
    /// The request to start once the lock has been released.
    next_request: Option<Request>,
    /// Whether the client has missed its latest keep-alive.
    is_client_silent: bool,
}

impl Job {
    /// Returns the serial number of the client's latest request.
    fn latest_serial(&self) -> u64 {
        self.next_request.as_ref().unwrap_or(&self.request).id.serial
    }
}

/// A client's read, which needs no lock.
#[derive(Debug)]
struct PendingRead {
    key: Key,
    access: ResourceRequest,
}

/// A lock that a worker believes it holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HeldLock {
    /// The locked object.
    pub key: Key,
    /// The client on whose behalf the lock is held.
    pub client: ClientId,
    /// The time at which the lock was granted, by the worker's clock.
    pub since: VirtualTime,
    /// The time at which it expires, by the worker's clock.
    pub until: VirtualTime,
}

/// One worker.
#[derive(Debug)]
pub struct Worker {
    settings: Settings,
    layout: Layout,
    /// The lock node to contact, for algorithms that need only one.
    lock_node: NodeId,
    /// Whether a leader hint has been followed since the last timeout. At most one hint is followed per
    /// timeout, which prevents redirect loops.
    followed_hint: bool,
    /// The lock service session of each client.
    sessions: SortedMap<ClientId, Session>,
    nonces: Nonces,
    jobs: SortedMap<ClientId, Job>,
    /// The pending read of each client. Unlike a job, a read starts without waiting for the client's previous
    /// lock to be released.
    reads: SortedMap<ClientId, PendingRead>,
    /// The last response sent to each client since boot.
    responses: Sessions,
    /// The record of each lock that a cancelled job last read, and since when. The next job continues that wait, or else clients
    /// whose timeout is shorter than the TTL could never take over an expired lease.
    observed: SortedMap<Key, (LockRecord, VirtualTime)>,
}

impl Worker {
    pub(super) fn new(settings: Settings, layout: Layout, random: &mut Random) -> Self {
        Self {
            settings,
            layout,
            lock_node: NodeId(0),
            followed_hint: false,
            sessions: SortedMap::new(),
            nonces: Nonces::new(random),
            jobs: SortedMap::new(),
            reads: SortedMap::new(),
            responses: Sessions::default(),
            observed: SortedMap::new(),
        }
    }

    /// Returns the locks that this worker believes it holds.
    pub fn held_locks(&self) -> impl Iterator<Item = HeldLock> {
        let granted =
            |job: &Job| !matches!(job.stage, Stage::Locking) && job.lock.valid_until() > VirtualTime::ZERO;
        self.jobs.iter().filter(move |(_, job)| granted(job)).map(|(&client, job)| HeldLock {
            key: job.request.key,
            client,
            since: job.granted_at,
            until: job.lock.valid_until(),
        })
    }

    /// Adds the locks that this worker believes it holds to `state`, for display.
    pub(super) fn show(&self, state: &mut State) {
        for HeldLock { key, client, until, .. } in self.held_locks() {
            let token = self.jobs.get(&client).and_then(|job| job.lock.token());
            state.set(Property::Holder(key), Holder { client, token, until: Some(until) });
        }
    }

    /// Says what each open request waits for.
    pub(super) fn waits(&self) -> Vec<StepFact> {
        let for_resource =
            |request| waits::for_node(request, self.layout.resource(), "the resource stores the object");
        let jobs = self.jobs.values().filter_map(|job| {
            let reason = match (&job.stage, &job.lock) {
                (Stage::Reading(_) | Stage::Writing { .. }, _) => return Some(for_resource(job.request.id)),
                (Stage::Working(_), _) => "its work under the lock takes time",
                (Stage::Locking, Lock::Lease(lease)) if lease.waits_for_holder() => "the lease is taken",
                _ => return None,
            };
            Some(StepFact::Waits {
                request: job.request.id,
                nodes: Vec::new(),
                needed: 0,
                reason: reason.to_owned(),
            })
        });
        jobs.chain(self.reads.values().map(|read| for_resource(read.access.request))).collect()
    }

    /// Handles a client's request.
    pub(super) fn on_client<L: Replica>(&mut self, request: Request, cx: &mut Context<'_, LockSystem<L>>) {
        let RequestId { client, serial } = request.id;
        match self.responses.status(request.id) {
            RequestStatus::New => {}
            RequestStatus::Before(answer) => return cx.reply(request.id, answer),
            RequestStatus::Outdated => return,
        }
        let job = self.jobs.get(&client);
        let read_serial = self.reads.get(&client).map(|read| read.access.request.serial);
        if job.map(Job::latest_serial).max(read_serial).is_some_and(|latest| latest >= serial) {
            // A retry of a pending request waits for the original.
            return;
        }
        let key = request.key;
        let holding = job.filter(|job| matches!(job.stage, Stage::Holding));
        let holding = holding.map(|job| (job.request.key, job.lock.valid_until() > cx.now()));
        match (&request.operation, holding) {
            (Operation::Release, Some((locked_key, is_valid))) if locked_key == key => {
                let expired = Answer::Refused(Refusal::LockState);
                self.respond(request.id, if is_valid { Answer::Ok(Reply::Done) } else { expired }, cx);
                self.release(client, None, cx);
            }
            (Operation::Release, _) | (_, Some((_, true))) => {
                self.respond(request.id, Answer::Refused(Refusal::LockState), cx);
            }
            (Operation::Read, _) => {
                // The client has abandoned its previous request.
                if self.jobs.contains_key(&client) {
                    self.release(client, None, cx);
                }
                self.start_read(&request, cx);
            }
            (operation, _) if is_supported(operation) => {
                self.reads.remove(&client);
                if self.jobs.contains_key(&client) {
                    self.release(client, Some(request), cx);
                } else {
                    self.start_job(request, cx);
                }
            }
            _ => self.respond(request.id, Answer::Refused(Refusal::Unsupported), cx),
        }
    }

    /// Stops waiting for a lock that the client is about to release, and remembers how long any superseded job has waited.
    pub(super) fn cancel_superseded<L: Replica>(
        &mut self,
        request: &Request,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let Some(job) = self.jobs.get(&request.id.client) else { return };
        if job.latest_serial() >= request.id.serial || matches!(job.stage, Stage::Holding) {
            return;
        }
        if let (Stage::Locking, Lock::Lease(lease)) = (&job.stage, &job.lock)
            && let Some(observed) = lease.observed
        {
            self.observed.insert(job.request.key, observed);
        }
        if request.operation == Operation::Release {
            self.release(request.id.client, None, cx);
        }
    }

    /// Records whether a holder is responsive, and returns the end of its lease.
    pub(super) fn on_keep_alive_due(&mut self, acquire: RequestId, has_arrived: bool) -> Option<VirtualTime> {
        let job = self.jobs.get_mut(&acquire.client)?;
        if job.request.id != acquire || !matches!(job.stage, Stage::Holding) {
            return None;
        }
        job.is_client_silent = !has_arrived;
        Some(job.lock.valid_until())
    }

    /// Handles a response from a lock node.
    pub(super) fn on_lock_response<L: Replica>(
        &mut self,
        from: NodeId,
        id: RequestId,
        response: &Answer,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let (session, _) = self.layout.decode_client(id.client);
        let session_owner = |(&client, &other): (&ClientId, &Session)| (other == session).then_some(client);
        let Some(client) = self.sessions.iter().find_map(session_owner) else { return };
        let Some(event) = self.with_lock(client, cx, |lock, lock_cx, cx| {
            lock.on_response(from, (id.serial, response), lock_cx, cx)
        }) else {
            return;
        };
        match event {
            LockEvent::Unchanged => {}
            LockEvent::Granted => self.on_lock_granted(client, cx),
            LockEvent::Lost => self.on_lock_lost(client, cx),
            LockEvent::Released => {
                if matches!(self.jobs[&client].stage, Stage::Releasing) {
                    self.finish_job(client, cx);
                }
            }
            LockEvent::Rejected => {
                let hint = match response {
                    Answer::Refused(Refusal::NotLeader { leader }) => *leader,
                    _ => None,
                };
                match hint {
                    Some(leader) if !self.followed_hint => {
                        self.followed_hint = true;
                        self.lock_node = leader;
                        self.with_lock(client, cx, |lock, lock_cx, cx| {
                            lock.on_timer(JobTimer::Again, lock_cx, cx);
                        });
                    }
                    // The resend timer will fire soon and retry the request.
                    _ => self.lock_node = self.layout.next_lock_node(from),
                }
            }
        }
    }

    fn on_lock_granted<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let job = self.jobs.get_mut(&client).expect("a granted lock belongs to a job");
        if !matches!(job.stage, Stage::Locking) {
            return;
        }
        job.granted_at = cx.now();
        if job.request.operation == Operation::Acquire {
            job.stage = Stage::Holding;
            let id = job.request.id;
            let reply = match (job.lock.token(), &self.settings.initial_value) {
                (Some(token), Value::Integer(_)) => Reply::Value(token.into()),
                _ => Reply::Done,
            };
            self.respond(id, Answer::Ok(reply), cx);
        } else {
            self.read_object(client, cx);
        }
    }

    fn on_lock_lost<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        match self.jobs[&client].stage {
            Stage::Locking | Stage::Reading(_) | Stage::Working(_) => self.restart_job(client, cx),
            // The write is already in flight, so the resource will either accept or reject it.
            Stage::Writing { .. } => {}
            Stage::Holding | Stage::Releasing => self.finish_job(client, cx),
        }
    }

    /// Handles the resource's response to a read.
    pub(super) fn on_value<L: Replica>(
        &mut self,
        access: ResourceRequest,
        value: Value,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let client = access.request.client;
        if self.reads.get(&client).is_some_and(|read| read.access == access) {
            self.reads.remove(&client);
            return self.respond(access.request, Answer::Ok(Reply::Value(value)), cx);
        }
        let Some(job) = self.reading_job(access) else { return };
        if cx.now() + self.settings.work_time < job.lock.valid_until() {
            self.job(client).stage = Stage::Working(value);
            if self.settings.work_time == VirtualDuration::ZERO {
                self.write_object(client, cx);
            } else {
                cx.set_timer(super::Timer::Job(client, JobTimer::Work), self.settings.work_time);
            }
        } else {
            cx.note(|| "has too little time left on its lease to do the work".to_owned());
            self.release_and_restart(client, cx);
        }
    }

    /// Handles the resource's confirmation that a client's request was executed, by this attempt or an
    /// earlier one.
    pub(super) fn on_done<L: Replica>(
        &mut self,
        access: ResourceRequest,
        answer: Answer,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        if self.reading_job(access).is_some() || self.writing_job(access).is_some() {
            self.respond(access.request, answer, cx);
            self.release(access.request.client, None, cx);
        }
    }

    /// Handles the resource's rejection of a stale fencing token.
    pub(super) fn on_rejected<L: Replica>(
        &mut self,
        access: ResourceRequest,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let client = access.request.client;
        if self.reading_job(access).is_some() {
            self.release_and_restart(client, cx);
        } else if self.writing_job(access).is_some() {
            self.respond(access.request, Answer::Refused(Refusal::LockState), cx);
            self.release(client, None, cx);
        }
    }

    /// Abandons a request because its client has since completed a later request through another worker.
    /// Otherwise this worker would renew the lock forever.
    pub(super) fn on_outdated<L: Replica>(
        &mut self,
        access: ResourceRequest,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let client = access.request.client;
        if self.reads.get(&client).is_some_and(|read| read.access == access) {
            self.reads.remove(&client);
        } else if self.reading_job(access).is_some() || self.writing_job(access).is_some() {
            self.release(client, None, cx);
        }
    }

    /// Handles one of a client's timers.
    pub(super) fn on_timer<L: Replica>(
        &mut self,
        client: ClientId,
        kind: JobTimer,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        if kind == JobTimer::Look {
            return self.send_read(client, cx);
        }
        let Some(job) = self.jobs.get(&client) else { return };
        match kind {
            JobTimer::Work => return self.write_object(client, cx),
            JobTimer::Again => {
                if job.lock.has_pending_request() {
                    self.followed_hint = false;
                    self.lock_node = self.layout.next_lock_node(self.lock_node);
                }
                self.resend_to_resource(client, cx);
            }
            JobTimer::Renew if job.is_client_silent && matches!(job.stage, Stage::Holding) => {
                if cx.now() < job.lock.valid_until() {
                    return cx.set_timer(
                        super::Timer::Job(client, kind),
                        VirtualDuration(self.settings.ttl.0 / 10),
                    );
                }
                cx.note(|| "lets the lease of an unresponsive client expire".to_owned());
                return self.finish_job(client, cx);
            }
            // Each renewal restarts the `Again` timer, which never fires if renewals are more frequent.
            JobTimer::Renew
                if self.settings.resend_interval.0 > self.settings.ttl.0 / 3
                    && cx.now().since(job.sent_at) >= self.settings.resend_interval =>
            {
                self.with_lock(client, cx, |lock, lock_cx, cx| lock.on_timer(kind, lock_cx, cx));
                return self.resend_to_resource(client, cx);
            }
            JobTimer::Retry | JobTimer::Renew | JobTimer::Look => {}
        }
        self.with_lock(client, cx, |lock, lock_cx, cx| lock.on_timer(kind, lock_cx, cx));
    }

    // State transitions.

    fn acquire_lock<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        self.with_lock(client, cx, Lock::acquire);
    }

    fn start_job<L: Replica>(&mut self, request: Request, cx: &mut Context<'_, LockSystem<L>>) {
        let client = request.id.client;
        let mut lock = Lock::new(self.settings.method, &mut self.nonces);
        if let Lock::Lease(lease) = &mut lock {
            lease.observed = self.observed.get(&request.key).copied();
        }
        let job = Job {
            request,
            lock,
            stage: Stage::Locking,
            granted_at: cx.now(),
            sent_at: cx.now(),
            next_request: None,
            is_client_silent: false,
        };
        self.jobs.insert(client, job);
        self.acquire_lock(client, cx);
    }

    fn start_read<L: Replica>(&mut self, request: &Request, cx: &mut Context<'_, LockSystem<L>>) {
        let access = ResourceRequest { request: request.id, name: self.nonces.fresh(), token: None };
        self.reads.insert(request.id.client, PendingRead { key: request.key, access });
        self.send_read(request.id.client, cx);
    }

    /// Sends or resends a client's read to the resource.
    fn send_read<L: Replica>(&self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let Some(PendingRead { key, access }) = self.reads.get(&client) else { return };
        cx.send(self.layout.resource(), Message::Read { visit: *access, key: *key });
        cx.set_timer(super::Timer::Job(client, JobTimer::Look), self.settings.resend_interval);
    }

    /// Restarts a job with a new lock attempt, so that responses for the old attempt are ignored.
    fn restart_job<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let lock = Lock::new(self.settings.method, &mut self.nonces);
        let job = self.job(client);
        job.lock = lock;
        job.stage = Stage::Locking;
        self.acquire_lock(client, cx);
    }

    fn release_and_restart<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let request = self.job(client).request.clone();
        self.release(client, Some(request), cx);
    }

    /// Reads the object from the resource under the lock.
    fn read_object<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let nonce = self.nonces.fresh();
        let job = self.job(client);
        job.sent_at = cx.now();
        job.stage =
            Stage::Reading(ResourceRequest { request: job.request.id, name: nonce, token: job.lock.token() });
        self.send_to_resource(client, cx);
    }

    /// Applies the operation to the value that was read, and writes the result to the resource.
    fn write_object<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let nonce = self.nonces.fresh();
        let job = self.job(client);
        let Stage::Working(value) = &job.stage else { return };
        job.sent_at = cx.now();
        let Request { id, key, operation } = &job.request;
        let mut object = Store::new(value.clone());
        let answer = object.apply(id.client, *key, operation);
        let access = ResourceRequest { request: *id, name: nonce, token: job.lock.token() };
        job.stage = Stage::Writing { access, value: object.read(*key), answer };
        self.send_to_resource(client, cx);
    }

    /// Sends or resends the job's pending request to the resource.
    fn send_to_resource<L: Replica>(&self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let Job { request: Request { key, .. }, stage, .. } = &self.jobs[&client];
        let message = match stage {
            Stage::Reading(access) => Message::Read { visit: *access, key: *key },
            Stage::Writing { access, value, answer } => {
                Message::Write { visit: *access, key: *key, value: value.clone(), answer: answer.clone() }
            }
            _ => return,
        };
        cx.send(self.layout.resource(), message);
        cx.set_timer(super::Timer::Job(client, JobTimer::Again), self.settings.resend_interval);
    }

    /// Resends the job's pending request to the resource, if it has one, or gives up after an entire TTL.
    fn resend_to_resource<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        if cx.now().since(self.jobs[&client].sent_at) >= self.settings.ttl {
            self.on_resource_timeout(client, cx);
        } else {
            self.send_to_resource(client, cx);
        }
    }

    /// Abandons a job after the resource has not responded for an entire TTL. The client's request is
    /// rejected if the job was still reading, and has an unknown outcome if it was writing. The response is
    /// not cached, so a retry with the same request ID starts a new job.
    fn on_resource_timeout<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        let job = self.job(client);
        let id = job.request.id;
        match job.stage {
            Stage::Reading(_) => cx.refuse(id, Refusal::NoQuorum),
            Stage::Writing { .. } => cx.reply(id, Answer::Unknown),
            _ => return,
        }
        cx.note(|| "cannot reach the resource and releases the lock".to_owned());
        self.release(client, None, cx);
    }

    fn respond<L: Replica>(&mut self, id: RequestId, response: Answer, cx: &mut Context<'_, LockSystem<L>>) {
        self.responses.record(id, response.clone());
        cx.reply(id, response);
    }

    /// Releases the lock, then starts `next_request` if there is one. The release must complete first,
    /// because the lock service would ignore the release after seeing a later request in the same session.
    fn release<L: Replica>(
        &mut self,
        client: ClientId,
        next_request: Option<Request>,
        cx: &mut Context<'_, LockSystem<L>>,
    ) {
        let job = self.job(client);
        job.next_request = next_request;
        if !matches!(job.stage, Stage::Releasing) {
            job.stage = Stage::Releasing;
            self.with_lock(client, cx, Lock::release);
        }
        if !self.job(client).lock.has_pending_request() {
            self.finish_job(client, cx);
        }
    }

    fn finish_job<L: Replica>(&mut self, client: ClientId, cx: &mut Context<'_, LockSystem<L>>) {
        for kind in [JobTimer::Again, JobTimer::Retry, JobTimer::Renew, JobTimer::Work] {
            cx.cancel_timer(super::Timer::Job(client, kind));
        }
        if let Some(request) = self.jobs.remove(&client).and_then(|job| job.next_request) {
            self.start_job(request, cx);
        }
    }

    // Lookups.

    fn job(&mut self, client: ClientId) -> &mut Job {
        self.jobs.get_mut(&client).expect("there is a job for this client")
    }

    /// Returns the job that is waiting for the response to this read, if any.
    fn reading_job(&self, access: ResourceRequest) -> Option<&Job> {
        let job = self.jobs.get(&access.request.client)?;
        matches!(job.stage, Stage::Reading(pending) if pending == access).then_some(job)
    }

    /// Returns the job that is waiting for the response to this write, if any.
    fn writing_job(&self, access: ResourceRequest) -> Option<&Job> {
        let job = self.jobs.get(&access.request.client)?;
        matches!(job.stage, Stage::Writing { access: pending, .. } if pending == access).then_some(job)
    }

    /// Runs `action` on the lock of the client's job, creating a lock service session if necessary. Returns
    /// `None` if the client has no job.
    fn with_lock<L: Replica, T>(
        &mut self,
        client: ClientId,
        cx: &mut Context<'_, LockSystem<L>>,
        action: impl FnOnce(&mut Lock, &mut LockContext<'_>, &mut Context<'_, LockSystem<L>>) -> T,
    ) -> Option<T> {
        let job = self.jobs.get_mut(&client)?;
        while !self.sessions.contains_key(&client) {
            let session = Session::generate(self.layout, cx.random());
            if self.sessions.values().all(|&other| other != session) {
                self.sessions.insert(client, session);
            }
        }
        let mut lock_cx = LockContext {
            settings: &self.settings,
            layout: self.layout,
            client,
            key: job.request.key,
            initial_token: match (&job.request.operation, &self.settings.initial_value) {
                (Operation::Acquire, Value::Integer(token)) => *token,
                _ => 0,
            },
            lock_node: self.lock_node,
            session: self.sessions.get_mut(&client).expect("the session was created above"),
            nonces: &mut self.nonces,
        };
        Some(action(&mut job.lock, &mut lock_cx, cx))
    }
}

/// Returns whether a worker supports an operation: `Acquire`, or one of those that it executes by reading and
/// writing the object as a single value. `Release` is handled separately.
fn is_supported(operation: &Operation) -> bool {
    match operation {
        Operation::Read
        | Operation::Write(_)
        | Operation::CompareAndSet { .. }
        | Operation::Append(_)
        | Operation::Increment(_)
        | Operation::Delete
        | Operation::Claim(_)
        | Operation::Resign(_)
        | Operation::Enqueue(_)
        | Operation::Dequeue
        | Operation::Push(_)
        | Operation::Pop
        | Operation::Acquire => true,
        Operation::Release
        | Operation::ReleaseToken(_)
        | Operation::MultiRead(_)
        | Operation::MultiWrite(_)
        | Operation::Contains(_)
        | Operation::Add(_)
        | Operation::Remove(_)
        | Operation::Insert(_)
        | Operation::ExtractMin
        | Operation::Drain
        | Operation::Peek
        | Operation::PushAt(..)
        | Operation::PopAt(_)
        | Operation::PeekAt(_)
        | Operation::Transaction(_)
        | Operation::Interactive(_)
        | Operation::Command(_)
        | Operation::Custom { .. }
        | Operation::Raw(_)
        | Operation::AcquireAs(_)
        | Operation::ReleaseAs(_)
        | Operation::AcquirePermits(_)
        | Operation::ReleasePermits(_) => false,
    }
}
