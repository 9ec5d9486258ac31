//! The client state machine: node selection, timeouts and retries.
//!
//! A timeout has an *unknown* outcome, and a definite rejection is a *failure*. An attempt is *unresolved* if
//! it may still take effect without the client's knowledge. An operation with an unresolved attempt is never
//! reported as failed, even if later attempts are rejected.
//!
//! Histories use virtual nanoseconds, like timelines and explanations. The checker treats equal timestamps as concurrent, so a
//! client waits at least 1 ns between operations, and its own operations never overlap.

use anachron_environment::TIMEOUTS_PER_UPDATE;
use anachron_history::Record;
use anachron_node::{Answer, Random, Refusal, RequestId};
use anachron_vocabulary::{
    ClientId, Key, NodeId, Operation, OperationId, Outcome, VirtualDuration, VirtualTime,
};

use crate::network::Network;
use crate::queue::EventHandle;
use crate::simulation::ClientPause;
use crate::streams::Streams;
use crate::transaction::{NextStep, Transaction};
use crate::workload::{KeyTable, OperationSource};
use crate::{AfterTimeout, ClientPlan, NodeChoice, SimulationSettings};

mod circles;
mod contexts;
mod locks;

use circles::{Failure, Failures};
pub(crate) use contexts::Contexts;
pub(crate) use locks::Grant;
use locks::HeldLock;

/// A backoff that outlasts any run, but does not overflow the time.
const MAX_BACKOFF: VirtualDuration = VirtualDuration(u64::MAX / 2);

/// A simulated client.
pub(crate) struct Client<'w> {
    id: ClientId,
    /// The ID that nodes know this client by. It equals `id` in the first session and changes with each new
    /// one.
    pub(crate) session: ClientId,
    settings: &'w SimulationSettings,
    plan: &'w ClientPlan,
    source: OperationSource<'w>,
    selector: NodeSelector,
    /// If reads and updates are routed separately, the selector of the kind that the latest operation did not have.
    spare_selector: Option<Box<NodeSelector>>,
    /// Whether `selector` is the one for reads.
    is_reading: bool,
    /// Random stream for node selection and backoff. The workload has a separate stream so that retries do
    /// not change later operations.
    random: Random,
    phase: Phase,
    /// The pending wakeup event. There is at most one, because each new action cancels the previous wakeup.
    pub(crate) wakeup: Option<EventHandle>,
    /// The call time of the next operation, while the client is idle.
    pub(crate) next_call_at: Option<VirtualTime>,
    /// The number of active faults that keep this client down.
    pub(crate) crash_faults: u32,
    pub(crate) pause: ClientPause,
    /// The index of the pool that decides when this client calls, if it has a rate.
    pub(crate) pool: Option<usize>,
    /// The sequence number of the latest request ID.
    serial: u64,
    current: Option<PendingOperation>,
    pub(crate) contexts: Contexts,
    /// The nodes that hold leases on behalf of clients.
    workers: Vec<NodeId>,
    /// The locks that this client holds or may hold, in acquisition order.
    held_locks: Vec<HeldLock>,
    /// The grants that the client has just given up without releasing them. The simulator records their expiry.
    pub(crate) abandoned_grants: Vec<Grant>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// No operation is in progress.
    Idle,
    /// Waiting for the response to an attempt.
    Waiting,
    /// Waiting to retry.
    BackingOff,
}

/// The operation in progress.
struct PendingOperation {
    id: OperationId,
    key: Key,
    /// The operation to send to nodes. It changes as a transaction progresses.
    operation: Operation,
    transaction: Option<Transaction>,
    /// The node that a scripted workload specifies for the first attempt.
    first_node: Option<NodeId>,
    /// The node that the latest attempt was sent to.
    target: Option<NodeId>,
    deadline: VirtualTime,
    attempts: u32,
    /// The factor by which the next backoff is stretched.
    backoff_factor: f64,
    /// Whether an attempt may still take effect without the client's knowledge.
    unresolved: bool,
    /// Whether the last attempt was rejected for a reason that no other node would overturn.
    is_denied: bool,
}

impl PendingOperation {
    /// Describes the failure of the latest attempt.
    fn failure(&self, at: VirtualTime, max_attempts: u32) -> Failure {
        Failure { target: self.target, at, attempts_left: max_attempts.saturating_sub(self.attempts) }
    }
}

/// An action that the simulator performs for a client.
pub(crate) enum Action {
    /// Wake the client at the given time.
    WakeAt(VirtualTime),
    /// Send a request, and wake the client at `timeout` if no response has arrived.
    Send { node: NodeId, request: RequestId, timeout: VirtualTime },
    /// Complete an operation.
    Complete {
        id: OperationId,
        outcome: Outcome,
        /// The call time of the next operation, if there is one.
        next: Option<VirtualTime>,
    },
    /// Do nothing, and keep any pending wakeup.
    Nothing,
}

/// The result of waking a client.
pub(crate) enum Wakeup {
    /// Call the next operation.
    Call(Key, Operation),
    /// Continue the current operation after a timeout or backoff.
    Continue(Action),
}

impl<'w> Client<'w> {
    /// Creates a client.
    pub(crate) fn new(
        id: ClientId,
        plan: &'w ClientPlan,
        settings: &'w SimulationSettings,
        keys: KeyTable<'w>,
        network: &Network,
        streams: Streams,
    ) -> Self {
        let source = OperationSource::new(id, &plan.workload, keys, streams.workload(id));
        let mut random = streams.client(id);
        let selector = NodeSelector::new(&plan.choice, || network.nodes_by_latency(id), &mut random);
        let first_read_node = settings.first_read_nodes.get(id.index());
        let spare_selector = first_read_node.and_then(|&node| selector.starting_at(node)).map(Box::new);
        Self {
            id,
            session: id,
            settings,
            plan,
            source,
            selector,
            spare_selector,
            is_reading: false,
            random,
            phase: Phase::Idle,
            wakeup: None,
            next_call_at: None,
            crash_faults: 0,
            pause: ClientPause::default(),
            pool: None,
            serial: 0,
            current: None,
            contexts: Contexts::default(),
            workers: Vec::new(),
            held_locks: Vec::new(),
            abandoned_grants: Vec::new(),
        }
    }

    /// Returns a new, idle client that follows `plan` and keeps this one's ID, session and request counter.
    pub(crate) fn with_plan(
        &self,
        plan: &'w ClientPlan,
        keys: &'w [String],
        network: &Network,
        streams: Streams,
    ) -> Self {
        let new = Self::new(self.id, plan, self.settings, KeyTable::new(keys), network, streams);
        Self { session: self.session, serial: self.serial, ..new }
    }

    /// Returns the call time of the first operation, if there is one.
    pub(crate) fn start(&mut self) -> Option<VirtualTime> {
        self.next_call_at = self.source.next_call(VirtualTime::ZERO, false);
        self.next_call_at
    }

    /// Makes an idle stream call an operation at `time`.
    pub(crate) fn assign_call(&mut self, time: VirtualTime) {
        self.source.draw();
        self.next_call_at = Some(time);
    }

    /// Handles the pending wakeup. `history` has the operations that have been called so far.
    pub(crate) fn wake(&mut self, now: VirtualTime, history: &[Record]) -> Wakeup {
        match self.phase {
            Phase::Idle => {
                self.next_call_at = None;
                // A stream calls so few operations that its own values are hardly ever current.
                let known = if self.settings.standard_clients { history } else { &[] };
                let (key, operation) = self.source.take(self.held_locks.first().map(|lock| lock.key), known);
                Wakeup::Call(key, operation)
            }
            Phase::Waiting => Wakeup::Continue(self.on_unresolved(now)),
            Phase::BackingOff => Wakeup::Continue(self.retry(now)),
        }
    }

    /// Starts the operation returned in [`Wakeup::Call`]. `id` is its index in the history.
    pub(crate) fn call(
        &mut self,
        now: VirtualTime,
        id: OperationId,
        key: Key,
        operation: Operation,
    ) -> Action {
        let deadline = self.plan.retry.deadline.map_or(VirtualTime::MAX, |limit| now + limit);
        let first_node = self.source.scripted_node();
        // A retry goes to the following node, as in the run that such a script repeats.
        if let Some(node) = first_node
            && self.settings.standard_clients
        {
            self.selector.continue_after(node);
        }
        if let Some(spare) = self.spare_selector.as_deref_mut()
            && operation.is_read() != self.is_reading
        {
            std::mem::swap(&mut self.selector, spare);
            self.is_reading = !self.is_reading;
        }
        self.serial += 1;
        let transaction = Transaction::from_operation(&operation);
        let operation = transaction.as_ref().map_or(operation, Transaction::snapshot_request);
        self.current = Some(PendingOperation {
            id,
            key,
            operation,
            transaction,
            first_node,
            target: None,
            deadline,
            attempts: 0,
            backoff_factor: 1.0,
            unresolved: false,
            is_denied: false,
        });
        self.attempt(now)
    }

    /// Replaces the client's session. Any operation in progress completes with an unknown outcome.
    pub(crate) fn begin_session(&mut self, now: VirtualTime, session: ClientId) -> Action {
        self.session = session;
        let action =
            if self.current.is_some() { self.complete(now, Outcome::Unknown) } else { Action::Nothing };
        self.forget_locks();
        action
    }

    /// Stops the client at the end of the run. Later responses are ignored, and the outcome of an operation
    /// in progress stays unknown.
    pub(crate) fn stop(&mut self) {
        self.phase = Phase::Idle;
        self.current = None;
        self.held_locks.clear();
    }

    /// Makes a client that takes the nodes in turn continue as if it had sent `turn` requests.
    pub(crate) fn rotate_to(&mut self, turn: usize) {
        if let Policy::RoundRobin { next, .. } = &mut self.selector.policy {
            *next = turn;
        }
    }

    /// Sends all further requests to `node`.
    pub(crate) fn route_to(&mut self, node: NodeId) {
        self.selector.policy = Policy::Fixed(node);
        self.spare_selector = None;
    }

    /// Returns whether the client waits to retry.
    pub(crate) fn is_backing_off(&self) -> bool {
        self.phase == Phase::BackingOff
    }

    /// Sends the request of any operation in progress again, with the same ID.
    pub(crate) fn resend(&mut self, now: VirtualTime, node: NodeId) -> Action {
        let Some(current) = &mut self.current else { return Action::Nothing };
        current.unresolved |= self.phase == Phase::Waiting;
        self.route_to(node);
        self.send_attempt(now, Some(node))
    }

    /// Ends any operation in progress without a result.
    pub(crate) fn give_up(&mut self, now: VirtualTime) -> Action {
        let Some(current) = &self.current else { return Action::Nothing };
        let may_take_effect = current.unresolved || self.phase == Phase::Waiting;
        self.complete(now, if may_take_effect { Outcome::Unknown } else { Outcome::Failed })
    }

    /// Returns whether a client that has started has no operations left and holds no lock.
    pub(crate) fn is_finished(&self) -> bool {
        self.current.is_none()
            && self.next_call_at.is_none()
            && self.pool.is_none()
            && self.held_locks.is_empty()
    }

    /// Returns the ID, key and next request of the operation in progress.
    pub(crate) fn current_operation(&self) -> Option<(OperationId, Key, &Operation)> {
        self.current.as_ref().map(|current| (current.id, current.key, &current.operation))
    }

    /// Returns the node that the latest request of the operation in progress was sent to.
    pub(crate) fn target(&self) -> Option<NodeId> {
        self.current.as_ref()?.target
    }

    /// Handles a response.
    pub(crate) fn on_response(
        &mut self,
        now: VirtualTime,
        from: NodeId,
        request: RequestId,
        response: Answer,
    ) -> Action {
        let Some(current) = &mut self.current else { return Action::Nothing };
        if request.serial != self.serial || request.client != self.session {
            return Action::Nothing;
        }
        // A node program may forward a request to another node, which then responds to the client directly. If
        // the client never retries, that response must belong to its only attempt.
        let is_forwarded_error = self.plan.retry.attempts == 1
            && matches!(response, Answer::Unknown | Answer::Refused(Refusal::Unsupported));
        let is_current = current.target == Some(from) || is_forwarded_error;
        if matches!(response, Answer::Ok(_) | Answer::Refused(Refusal::LockState | Refusal::Conflict)) {
            self.selector.failures.on_result(now);
        }
        match response {
            Answer::Ok(reply) => match &mut current.transaction {
                None => {
                    self.contexts.accept(from, request, current.key);
                    self.complete(now, Outcome::Ok(reply))
                }
                Some(transaction) => match transaction.on_reply(&current.operation, &reply) {
                    NextStep::Complete(reply) => self.complete(now, Outcome::Ok(reply)),
                    NextStep::Send(operation) => {
                        // Send a read-only commit to the node that served the snapshot.
                        let pinned = operation.is_read().then_some(from);
                        self.set_next_request(operation);
                        self.send_attempt(now, pinned)
                    }
                },
            },
            // Ignore a late rejection or unknown outcome from an earlier attempt.
            _ if self.phase == Phase::BackingOff || !is_current => Action::Nothing,
            Answer::Refused(reason) => self.on_rejection(now, reason),
            Answer::Unknown => {
                current.unresolved = true;
                self.on_unresolved(now)
            }
        }
    }

    /// Moves to the next request of a transaction. The previous request must be resolved.
    fn set_next_request(&mut self, operation: Operation) {
        let current = self.current.as_mut().expect("a transaction is in progress");
        current.operation = operation;
        current.unresolved = false;
        self.serial += 1;
    }

    /// Handles the end of a backoff: retries, or completes the operation if its deadline has passed.
    fn retry(&mut self, now: VirtualTime) -> Action {
        let current = self.current.as_ref().expect("an operation is in progress");
        if now < current.deadline {
            return self.attempt(now);
        }
        let outcome = if current.unresolved { Outcome::Unknown } else { Outcome::Failed };
        self.complete(now, outcome)
    }

    fn attempt(&mut self, now: VirtualTime) -> Action {
        let current = self.current.as_ref().expect("an operation is in progress");
        let pinned = if current.attempts == 0 { current.first_node } else { None };
        self.send_attempt(now, pinned.or_else(|| self.lock_worker(current)))
    }

    /// Sends an attempt to `pinned`, or to the selector's choice if that is `None`.
    fn send_attempt(&mut self, now: VirtualTime, pinned: Option<NodeId>) -> Action {
        let current = self.current.as_mut().expect("an operation is in progress");
        current.attempts += 1;
        let deadline = current.deadline;
        let node = pinned.unwrap_or_else(|| self.selector.choose());
        current.target = Some(node);
        self.phase = Phase::Waiting;
        let request = RequestId { client: self.session, serial: self.serial };
        Action::Send { node, request, timeout: (now + self.patience()).min(deadline) }
    }

    /// Returns how long the client waits for a response to the current request.
    fn patience(&self) -> VirtualDuration {
        let ClientPlan { timeout, retry, .. } = self.plan;
        let is_only_attempt = self.settings.standard_clients
            && retry.after_timeout == AfterTimeout::GiveUp
            && retry.deadline.is_some()
            && self.current.as_ref().is_some_and(|current| !current.operation.is_read());
        if is_only_attempt { timeout.saturating_mul(TIMEOUTS_PER_UPDATE.into()) } else { *timeout }
    }

    /// Handles a timeout, or a response with an unknown outcome.
    fn on_unresolved(&mut self, now: VirtualTime) -> Action {
        let retry = &self.plan.retry;
        let current = self.current.as_mut().expect("an operation is in progress");
        current.unresolved = true;
        self.selector.on_failure(current.failure(now, retry.attempts), None);
        let exhausted = current.attempts >= retry.attempts || now >= current.deadline;
        let tries_another_node = self.settings.retry_reads
            && current.operation.is_read()
            && !matches!(self.plan.choice, NodeChoice::Fixed(node) if current.target == Some(node));
        match retry.after_timeout {
            AfterTimeout::GiveUp if tries_another_node && !exhausted => self.back_off(now),
            AfterTimeout::GiveUp => self.complete(now, Outcome::Unknown),
            _ if exhausted => self.complete(now, Outcome::Unknown),
            AfterTimeout::SameRequest => self.back_off(now),
            AfterTimeout::NewRequest => {
                self.serial += 1;
                self.back_off(now)
            }
        }
    }

    fn on_rejection(&mut self, now: VirtualTime, reason: Refusal) -> Action {
        let retry = &self.plan.retry;
        let current = self.current.as_mut().expect("an operation is in progress");
        let in_time = now < current.deadline;
        let attempts_left = current.attempts < retry.attempts;
        // Attempts with the same request ID have the same result, so a conflict also resolves earlier ones.
        if reason == Refusal::Conflict && retry.after_timeout == AfterTimeout::SameRequest {
            current.unresolved = false;
        }
        match (reason, retry.lock_retry_interval) {
            (Refusal::Conflict, _) if attempts_left && in_time && !current.unresolved => {
                if let Some(snapshot) = current.transaction.as_ref().map(Transaction::snapshot_request) {
                    self.set_next_request(snapshot);
                }
                self.back_off(now)
            }
            (Refusal::LockState, Some(delay)) if current.operation == Operation::Acquire && in_time => {
                // The rejected request is resolved. Use a new ID so that the next attempt is not
                // deduplicated.
                self.serial += 1;
                self.retry_after(now, delay)
            }
            (Refusal::NotLeader { leader }, _) if attempts_left && in_time => {
                self.selector.on_failure(current.failure(now, retry.attempts), leader);
                if leader.is_some() {
                    self.retry_after(now, VirtualDuration::ZERO)
                } else {
                    self.back_off(now)
                }
            }
            (Refusal::NoQuorum, _) if attempts_left && in_time => {
                self.selector.on_failure(current.failure(now, retry.attempts), None);
                self.back_off(now)
            }
            _ => {
                current.is_denied = matches!(reason, Refusal::LockState | Refusal::Unsupported);
                let outcome = if current.unresolved { Outcome::Unknown } else { Outcome::Failed };
                self.complete(now, outcome)
            }
        }
    }

    fn back_off(&mut self, now: VirtualTime) -> Action {
        let retry = &self.plan.retry;
        let mut delay = retry.backoff.sample([self.random.bits(), self.random.bits()]);
        if retry.backoff_multiplier.is_some() || retry.max_backoff.is_some() {
            let current = self.current.as_mut().expect("an operation is in progress");
            #[allow(clippy::cast_possible_truncation, clippy::cast_precision_loss, clippy::cast_sign_loss)]
            // saturates
            let stretched = VirtualDuration((delay.0 as f64 * current.backoff_factor) as u64);
            delay = stretched.min(retry.max_backoff.unwrap_or(MAX_BACKOFF));
            current.backoff_factor *= retry.backoff_multiplier.unwrap_or(1.0);
        }
        self.retry_after(now, delay)
    }

    fn retry_after(&mut self, now: VirtualTime, delay: VirtualDuration) -> Action {
        self.phase = Phase::BackingOff;
        let deadline = self.current.as_ref().map_or(VirtualTime::MAX, |current| current.deadline);
        Action::WakeAt((now + delay).min(deadline.max(now)))
    }

    fn complete(&mut self, now: VirtualTime, outcome: Outcome) -> Action {
        let current = self.current.take().expect("an operation is in progress");
        self.update_locks(&current, &outcome);
        let must_release = self.settings.release_locks && !self.held_locks.is_empty();
        self.phase = Phase::Idle;
        if self.pool.is_none() {
            // Wait at least 1 ns so that the client's operations are also ordered in real time.
            self.next_call_at = self.source.next_call(now + VirtualDuration::nanos(1), must_release);
        }
        Action::Complete { id: current.id, outcome, next: self.next_call_at }
    }
}

/// Selects the node for each attempt.
struct NodeSelector {
    policy: Policy,
    failures: Failures,
}

enum Policy {
    Fixed(NodeId),
    /// Uses the next node for each attempt.
    RoundRobin {
        nodes: Vec<NodeId>,
        next: usize,
    },
    /// Uses one node until an attempt fails. With `follow_redirects`, switches to the leader named in a
    /// rejection.
    Sticky {
        nodes: Vec<NodeId>,
        current: usize,
        follow_redirects: bool,
    },
}

impl NodeSelector {
    fn new(choice: &NodeChoice, by_latency: impl FnOnce() -> Vec<NodeId>, random: &mut Random) -> Self {
        let policy = match choice {
            NodeChoice::Fixed(node) => Policy::Fixed(*node),
            NodeChoice::RoundRobin(list) => Policy::RoundRobin { nodes: list.clone(), next: 0 },
            NodeChoice::Sticky(list) => {
                let current =
                    usize::try_from(random.below(list.len() as u64)).expect("a list index fits in usize");
                Policy::Sticky { nodes: list.clone(), current, follow_redirects: false }
            }
            NodeChoice::Nearest => {
                Policy::Sticky { nodes: by_latency(), current: 0, follow_redirects: false }
            }
            NodeChoice::Leader(list) => {
                Policy::Sticky { nodes: list.clone(), current: 0, follow_redirects: true }
            }
        };
        Self { policy, failures: Failures::default() }
    }

    /// Returns a selector like this one that starts at `node`, if this one follows redirects and knows that node.
    fn starting_at(&self, node: NodeId) -> Option<Self> {
        let Policy::Sticky { nodes, follow_redirects: true, .. } = &self.policy else { return None };
        let current = nodes.iter().position(|&other| other == node)?;
        let policy = Policy::Sticky { nodes: nodes.clone(), current, follow_redirects: true };
        Some(Self { policy, failures: Failures::default() })
    }

    /// Makes a selector that takes the nodes in turn continue as if it had just chosen `node`.
    fn continue_after(&mut self, node: NodeId) {
        if let Policy::RoundRobin { nodes, next } = &mut self.policy
            && let Some(position) = nodes.iter().position(|&other| other == node)
        {
            *next = position + 1;
        }
    }

    fn choose(&mut self) -> NodeId {
        match &mut self.policy {
            Policy::Fixed(node) => *node,
            Policy::RoundRobin { nodes, next } => {
                let node = nodes[*next % nodes.len()];
                *next += 1;
                node
            }
            Policy::Sticky { nodes, current, .. } => nodes[*current],
        }
    }

    /// Records that an attempt failed, possibly with a redirect to `leader`. Without a redirect,
    /// a failure at a node that the selector did not choose leaves its choice unchanged.
    fn on_failure(&mut self, failure: Failure, leader: Option<NodeId>) {
        if let Policy::Sticky { nodes, current, follow_redirects } = &mut self.policy {
            match leader {
                Some(leader) if *follow_redirects => {
                    *current = nodes.iter().position(|&node| node == leader).unwrap_or_else(|| {
                        nodes.push(leader);
                        nodes.len() - 1
                    });
                }
                _ if failure.target == Some(nodes[*current]) => *current = (*current + 1) % nodes.len(),
                _ => return,
            }
            *current = self.failures.steer(failure, nodes, *current);
        }
    }
}
