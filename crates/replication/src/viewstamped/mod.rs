//! Viewstamped Replication (Oki and Liskov 1988; Liskov and Cowling 2012, "Viewstamped Replication
//! Revisited").
//!
//! **Safety.** Unless reads are local, every operation is linearizable despite clock drift and dropped,
//! delayed, duplicated or reordered messages, provided that at most a minority of nodes is down or recovering
//! at any time. The log is kept only in memory, and a crashed node recovers it from the others. If a majority
//! is down or recovering at the same time, the cluster therefore stops permanently, whereas Raft and Paxos
//! would recover from disk.
//!
//! **Liveness.** With `check_quorum` (the default), the cluster makes progress while a majority of nodes can
//! all exchange timely messages, regardless of the other links.
//!
//! The main modules are:
//! - `normal`: normal operation, in which the primary orders, replicates and commits requests (section 4.1).
//! - `view_change`: switching to the next primary without losing committed operations (section 4.2).
//! - `connectivity`: pre-vote and check-quorum, which decide when to change views.
//! - `recovery`: rejoining after a crash (section 4.3).
//! - `state_transfer`: catching up after missed messages (section 5.2).
//! - `persistence`: the boot count and view number, which are the only state on disk.
//! - `injected_bugs`: bugs that can be injected to violate these rules.
//!
//! **Differences from the 2012 paper.** That version stores nothing on disk. Michael, Ports, Sharma and
//! Szekeres ("Recovering Shared Objects Without Stable Storage", DISC 2017) show that this loses acknowledged
//! operations: a replica promises to move to a new view, crashes, recovers in the old view and acknowledges
//! operations there, while its promise still counts. They fix this with crash vectors. This implementation
//! follows the 1988 paper instead: a node persists a view before it sends any message in it, and never
//! recovers into an earlier view. (Section 4.2 of the 2012 paper omits that disk write.) The bug
//! `vr-amnesiac-replica-counts` restores the 2012 behaviour.
//!
//! A node that is not the primary rejects requests, other than local reads. A primary that leaves its view
//! responds with *unknown* to requests that it has logged but not committed. The client table (section 4.1)
//! is part of the state machine.
//!
//! Reconfiguration (section 7), checkpoints (5.1), sending log suffixes in view changes (5.3), the read
//! optimizations of section 6.3, witnesses and batching are not implemented. A node that loses its disk must
//! not rejoin under the same ID, because it would not know that it has to recover.

mod audit;
mod config;
mod connectivity;
mod injected_bugs;
mod messages;
mod normal;
mod persistence;
mod recovery;
mod state_transfer;
mod view_change;

use std::fmt;

use anachron_node::{
    Applied, Claim, Context, Datum, Disk, Position, Property, Quorums, Replica, Request, RequestId, StepFact,
    Summary, View,
};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{Key, NodeId, Value, VirtualTime};

use crate::common::{Sessions, Settings, Store, majority};

pub use config::{Config, ConfigError, Reads};
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use messages::{Message, Requests, State};
pub use persistence::Record;

use connectivity::PreVoteState;
use recovery::Recovery;
use view_change::ViewChange;

/// A view number. Each view has one primary, assigned round-robin.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ViewNumber(pub u64);

impl ViewNumber {
    /// Returns the next view.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// Returns this view's primary in a cluster of `nodes` nodes, rotating in ID order.
    pub fn primary(self, nodes: usize) -> NodeId {
        let index = self.0 % nodes as u64;
        NodeId(u16::try_from(index).expect("a node index fits in u16"))
    }
}

/// Formats as a bare number, to keep traces short.
impl fmt::Debug for ViewNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for ViewNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The timers of a node. The primary uses `Heartbeat`, and all other nodes use `ViewChange`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when the primary has not been heard from, or when a view change or recovery has stalled.
    ViewChange,
    /// Fires when the primary should send heartbeats.
    Heartbeat,
}

/// A node's *status*: the paper's three, plus `Starting`.
#[derive(Debug)]
enum Status {
    /// Booting for the first time. The node does not participate until its boot record is durable.
    Starting,
    /// Normal operation (section 4.1).
    Normal,
    /// Changing to the current view.
    ViewChange(ViewChange),
    /// Recovering its log after a crash. The node does not participate in the meantime.
    Recovering(Recovery),
}

/// One node of a Viewstamped Replication cluster.
#[derive(Debug)]
pub struct Viewstamped {
    config: Settings<Config>,
    me: NodeId,
    nodes: usize,

    status: Status,
    /// The latest view entered. It never decreases, and is persisted before any message is sent in it.
    view: ViewNumber,
    /// The latest view in which the status was normal, which is the view that `log` is from.
    last_normal: ViewNumber,
    /// The requests in order. The first has operation number 1.
    log: Vec<Request>,
    /// The number of committed operations (the paper's *commit-number*). At most the length of the log.
    commit_number: usize,
    /// The number of executed operations.
    executed: usize,
    store: Store,
    /// The client table.
    sessions: Sessions,

    /// On the primary, the highest operation number that each node has acknowledged in this view.
    acked_ops: Vec<usize>,
    /// When each node last responded, by the primary's clock. Initially the start of the view.
    last_response: Vec<VirtualTime>,
    /// When this node last heard from the current primary, by the local clock.
    last_primary_contact: Option<VirtualTime>,
    /// The pre-vote in progress, if any.
    pre_vote: Option<PreVoteState>,
    /// On the primary, the client requests waiting for a response, by operation number.
    waiters: SortedMap<usize, RequestId>,

    /// The journal position after the record of the latest view.
    view_position: Position,
    synced: Position,
}

impl Viewstamped {
    /// Returns the latest view entered.
    pub fn view_number(&self) -> ViewNumber {
        self.view
    }

    /// Returns the logged requests, including uncommitted ones.
    pub fn log(&self) -> &[Request] {
        &self.log
    }

    /// Returns the number of operations that this node knows to be committed.
    pub fn commit_number(&self) -> usize {
        self.commit_number
    }

    /// Returns whether this node is in normal operation.
    pub fn is_normal(&self) -> bool {
        matches!(self.status, Status::Normal)
    }

    /// Returns whether this node is the primary of its view and in normal operation.
    pub fn is_primary(&self) -> bool {
        self.is_normal() && self.primary() == self.me
    }

    /// Returns whether this node is starting or recovering, and therefore does not participate in the
    /// protocol.
    pub fn is_inactive(&self) -> bool {
        matches!(self.status, Status::Starting | Status::Recovering(_))
    }

    fn primary(&self) -> NodeId {
        self.view.primary(self.nodes)
    }

    fn majority(&self) -> usize {
        majority(self.nodes)
    }

    fn has_bug(&self, bug: InjectedBug) -> bool {
        self.config.weakenings.contains(bug)
    }

    /// Returns the log and commit number, as sent in messages.
    fn log_state(&self) -> State {
        State { log: Requests::new(&self.log), commit: self.commit_number }
    }

    /// Restarts the view change timer with a new random timeout.
    fn reset_view_change_timer(&self, cx: &mut Context<'_, Self>) {
        let (min, max) = (self.config.view_change_timeout_min, self.config.view_change_timeout_max);
        let timeout = cx.random().between(min, max);
        cx.set_timer(Timer::ViewChange, timeout);
    }

    /// Sends `message` once the current view is durable.
    fn send(&self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if self.view_position <= self.synced {
            cx.send(to, message);
        } else {
            cx.send_after_sync(self.view_position, to, message);
        }
    }

    fn multicast(&self, message: &Message, cx: &mut Context<'_, Self>) {
        for peer in cx.peers() {
            self.send(peer, message.clone(), cx);
        }
    }
}

impl Replica for Viewstamped {
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        cx.fact(|| StepFact::TermName("view".to_owned()));
        if let Err(error) = config.check() {
            panic!("invalid Viewstamped Replication configuration: {error}");
        }
        let recovered = persistence::replay(&disk);
        let mut node = Self {
            config: Settings(config.clone()),
            me: cx.me(),
            nodes: cx.nodes(),
            status: Status::Starting,
            view: recovered.view,
            last_normal: ViewNumber(0),
            log: Vec::new(),
            commit_number: 0,
            executed: 0,
            store: Store::new((&config.initial_value, &config.own_initial)),
            sessions: Sessions::default(),
            acked_ops: vec![0; cx.nodes()],
            last_response: vec![cx.now(); cx.nodes()],
            last_primary_contact: None,
            pre_vote: None,
            waiters: SortedMap::new(),
            view_position: Position(0),
            synced: Position(0),
        };
        node.view_position = cx.append(Record::Boot);
        cx.sync();
        node.reset_view_change_timer(cx);
        if recovered.boots > 0 || disk.torn_tail {
            node.start_recovery(recovered.boots, cx);
        }
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        self.on_request(request, cx);
        cx.reasons(|cx| self.waits(cx));
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if let Message::RecoveryResponse { view, nonce, state } = message {
            return self.on_recovery_response(from, (view, nonce), state, cx);
        }
        if self.is_inactive() {
            return;
        }
        match message {
            Message::Prepare { view, op, request, commit } => {
                self.on_prepare(from, view, (op, request), commit, cx);
            }
            Message::PrepareOk { view, op } => self.on_prepare_ok(from, view, op, cx),
            Message::Commit { view, commit } => self.on_commit(from, view, commit, cx),
            Message::RequestPreVote { view } => self.on_request_pre_vote(from, view, cx),
            Message::PreVote { view, granted } => self.on_pre_vote(from, view, granted, cx),
            Message::StartViewChange { view } => self.on_start_view_change(from, view, cx),
            Message::DoViewChange { view, last_normal, state } => {
                self.on_do_view_change(from, view, (last_normal, state), cx);
            }
            Message::StartView { view, state } => self.on_start_view(view, &state, cx),
            Message::Recovery { view, nonce } => self.on_recovery(from, view, nonce, cx),
            Message::RecoveryResponse { .. } => {}
            Message::GetState { view, op } => self.on_get_state(from, view, op, cx),
            Message::NewState { view, after, state } => self.on_new_state(view, after, &state, cx),
        }
        cx.reasons(|cx| self.waits(cx));
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match timer {
            Timer::ViewChange => match self.status {
                Status::Starting => self.reset_view_change_timer(cx),
                Status::Recovering(_) => self.send_recovery_requests(cx),
                Status::Normal if self.is_primary() => {}
                Status::Normal | Status::ViewChange(_) => self.on_view_change_timeout(cx),
            },
            Timer::Heartbeat => self.on_heartbeat_timer(cx),
        }
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.synced = self.synced.max(synced);
        if matches!(self.status, Status::Starting) && self.view_position <= self.synced {
            self.status = Status::Normal;
            if self.is_primary() {
                self.become_primary(cx);
            }
        }
    }

    fn view(&self) -> View {
        let role = match self.status {
            Status::Starting => "starting",
            Status::Normal if self.is_primary() => "primary",
            Status::Normal => "backup",
            Status::ViewChange(_) => "view change",
            Status::Recovering(_) => "recovering",
        };
        View { role, term: self.view.0, commit: self.commit_number as u64, facts: Vec::new() }
    }

    fn state(&self, state: &mut anachron_node::State) {
        state.set_optional(Property::Follows, (!self.is_primary()).then(|| self.primary()));
        state.set("last normal view", self.last_normal.0);
        let entries = self.log.iter().enumerate();
        state.log(
            self.last_normal.0,
            entries.map(|(offset, entry)| (offset as u64 + 1, Datum::request(0, entry))),
        );
        self.store.show(state);
    }

    fn summary(message: &Message) -> Summary {
        message.summary()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.store.contents()
    }

    fn applied(&self) -> Option<Applied> {
        Some(self.store.applied())
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        // A later view may replace only what was not committed.
        let has_committed =
            |state: &messages::State| self.log.starts_with(&state.log[..state.commit.min(state.log.len())]);
        match *message {
            // A crash erases the log, but not the promise to leave the earlier views, on which a view change may still rely.
            Message::StartViewChange { view } => Some(self.view >= view),
            Message::DoViewChange { view, .. } if self.view < view => Some(false),
            _ if matches!(self.status, Status::Recovering(_)) => None,
            Message::Prepare { view, op, ref request, commit } => {
                let has_request = self.last_normal > view || self.log.get(op - 1) == Some(request);
                Some(has_request && self.log.len() >= commit)
            }
            Message::PrepareOk { view, op } => Some((self.last_normal, self.log.len()) >= (view, op)),
            // The new primary chooses among these logs, so the sender may accept nothing more from an earlier view.
            Message::DoViewChange { view, last_normal, ref state } => {
                let is_unchanged = self.last_normal == last_normal && self.log[..] == state.log[..];
                Some((self.last_normal >= view || is_unchanged) && has_committed(state))
            }
            Message::StartView { view, ref state } => {
                Some((self.last_normal > view || self.log.starts_with(&state.log)) && has_committed(state))
            }
            _ => None,
        }
    }

    fn quorums(&self, config: &Config, nodes: usize) -> Quorums {
        Quorums::NONE.with_read(if config.reads == Reads::Local { 0 } else { majority(nodes) })
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        self.report_claims(message, claim);
    }
}
