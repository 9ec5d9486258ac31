//! A key-value store built on TiKV's [`raft`] crate, adapted to run in Anachron's simulator.
//!
//! Writes go through the leader's log, and any node serves reads with `ReadIndex`. Disk writes are asynchronous. Nodes compact
//! their logs into snapshots, and follow the operator's commands to transfer leadership and change the membership.

mod membership;
mod proto;
mod ready;
mod storage;
mod store;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use anachron::strategy::{
    Answer, Claim, Context, Disk, Key, NodeId, Operation, OperatorCommand, Position, Refusal, Replica, Reply,
    Request, RequestId, Summary, Value, View, VirtualDuration,
};
use raft::StateRole;
use raft::prelude::{ConfState, Message, MessageType, RawNode};

use proto::Proto;
use storage::{Record, Storage};
use store::Store;

const TICK: VirtualDuration = VirtualDuration::millis(20);
const HEARTBEAT_TICKS: usize = 2;
const ELECTION_TICKS: usize = 8;

/// The configuration of every node. The default uses `raft` as its documentation describes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Config {
    /// Starts the cluster in term 1. This avoids a panic in `raft` that can follow a crash in term 0.
    pub starts_in_term_one: bool,
    /// Drops a forwarded read that this node has seen before. A duplicate can cause a stale read.
    pub drops_duplicate_reads: bool,
    /// The injected bug, if any.
    pub bug: Option<Bug>,
}

impl Config {
    /// Avoids the failures that `reports/libraries.md` describes.
    pub const WITH_WORKAROUNDS: Self =
        Self { starts_in_term_one: true, drops_duplicate_reads: true, bug: None };
}

/// Mistakes that an application can make when it integrates `raft`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bug {
    /// Acknowledges a write when it is proposed, before it is committed.
    ReplyBeforeCommit,
    /// Sends votes and append responses before the state that they describe is durable.
    SendBeforeSync,
    /// Keeps the election timeouts that `raft` samples from `thread_rng`, which makes runs non-deterministic.
    ThreadRng,
}

/// One node of the store.
pub struct Kv {
    config: Config,
    node: RawNode<Storage>,
    store: Store,
    /// The index of the last entry that was applied.
    applied: u64,
    /// The cluster membership as of the last applied entry.
    members: ConfState,
    /// The election timeout in ticks, and the term for which it was sampled.
    election_timeout: Option<(usize, u64)>,
    /// The sequence number of each `Ready` that is not yet durable, with the disk position that must be synced.
    unsynced: VecDeque<(u64, Position)>,
    /// The writes that this node has proposed and not yet acknowledged.
    pending_writes: BTreeSet<RequestId>,
    /// The reads that are waiting for a quorum to confirm leadership, by their `ReadIndex` context.
    unconfirmed_reads: BTreeMap<Vec<u8>, Request>,
    /// The confirmed reads, each with the log index that must be applied before it is served.
    confirmed_reads: Vec<(u64, Request)>,
    /// The contexts of the reads that other nodes have forwarded. A real store would keep a sequence number per node.
    forwarded_reads: BTreeSet<Vec<u8>>,
}

impl Replica for Kv {
    type Config = Config;
    type Message = Proto<Message>;
    type Timer = ();
    type Record = Record;

    const SOMETIMES: &[&str] = &[
        "follower read",
        "joint consensus",
        "leader change with uncommitted entries",
        "leader removed",
        "snapshot installed",
    ];

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        let voters = (0..cx.nodes()).map(NodeId::from_index).map(raft_id).collect();
        let mut storage = Storage::new(voters, config.starts_in_term_one.into());
        disk.records.iter().for_each(|record| storage.add(record));
        // Records that survived a crash may still be only in the page cache.
        cx.sync();
        let snapshot = storage.latest_snapshot();
        let (store, applied) = (Store::from_bytes(&snapshot.data), storage.snapshot_index());
        let members = snapshot.get_metadata().get_conf_state().clone();
        let settings = raft::Config {
            id: raft_id(cx.me()),
            applied,
            heartbeat_tick: HEARTBEAT_TICKS,
            election_tick: ELECTION_TICKS,
            check_quorum: true,
            pre_vote: true,
            max_size_per_msg: raft::NO_LIMIT,
            ..raft::Config::default()
        };
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        cx.set_timer((), TICK);
        let mut kv = Self {
            config: *config,
            node: RawNode::new(&settings, storage, &logger).expect("the settings are valid"),
            store,
            applied,
            members,
            election_timeout: None,
            unsynced: VecDeque::new(),
            pending_writes: BTreeSet::new(),
            unconfirmed_reads: BTreeMap::new(),
            confirmed_reads: Vec::new(),
            forwarded_reads: BTreeSet::new(),
        };
        kv.process_ready(cx);
        kv
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        let leader = self.node.raft.leader_id.checked_sub(1).map(|index| NodeId::from_index(index as usize));
        match request.operation {
            Operation::Read if leader.is_some() => {
                // A retry needs a new context, or a delayed heartbeat response could confirm it.
                let context = cx.random().bits().to_le_bytes().to_vec();
                self.node.read_index(context.clone());
                self.unconfirmed_reads.insert(context, request);
            }
            Operation::Write(_) if leader == Some(cx.me()) => {
                match self.node.propose(Vec::new(), request.to_bytes()) {
                    Ok(()) if self.config.bug == Some(Bug::ReplyBeforeCommit) => {
                        cx.reply(request.id, Answer::Ok(Reply::Done))
                    }
                    Ok(()) => _ = self.pending_writes.insert(request.id),
                    Err(_) => cx.refuse(request.id, Refusal::NotLeader { leader: None }),
                }
            }
            Operation::Read | Operation::Write(_) => cx.refuse(request.id, Refusal::NotLeader { leader }),
            _ => cx.refuse(request.id, Refusal::Unsupported),
        }
        self.process_ready(cx);
    }

    fn on_message(&mut self, _: NodeId, Proto(message): Proto<Message>, cx: &mut Context<'_, Self>) {
        let checks_duplicate =
            self.config.drops_duplicate_reads && message.msg_type == MessageType::MsgReadIndex;
        if message.msg_type == MessageType::MsgTimeoutNow && !self.may_campaign() {
            return;
        }
        if checks_duplicate && !self.forwarded_reads.insert(message.entries[0].data.to_vec()) {
            return;
        }
        let was_leader = self.is_leader();
        let has_uncommitted = self.node.raft.raft_log.last_index() > self.node.raft.raft_log.committed;
        // Errors are expected: `raft` rejects a response from a node that is no longer a member.
        let _ = self.node.step(message);
        cx.sometimes(
            "leader change with uncommitted entries",
            self.is_leader() && !was_leader && has_uncommitted,
        );
        self.process_ready(cx);
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.set_timer((), TICK);
        if self.config.bug != Some(Bug::ThreadRng) {
            self.override_election_timeout(cx);
        }
        if self.is_leader() || self.may_campaign() {
            self.node.tick();
        }
        self.process_ready(cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        while let Some((number, _)) = self.unsynced.pop_front_if(|(_, position)| *position <= synced) {
            self.node.on_persist_ready(number);
        }
        self.report_applied();
        self.process_ready(cx);
    }

    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        // Errors are ignored: `raft` rejects a command that it cannot execute now, and the operator can retry.
        match command {
            OperatorCommand::Promote if self.node.raft.promotable() && self.may_campaign() => {
                _ = self.node.campaign()
            }
            _ if !self.is_leader() => {}
            OperatorCommand::TransferLeadership { to } => self.node.transfer_leader(raft_id(to)),
            _ => {
                if let Some(change) = membership::conf_change(&command, &self.members) {
                    let _ = self.node.propose_conf_change(Vec::new(), change);
                }
            }
        }
        self.process_ready(cx);
    }

    fn view(&self) -> View {
        let raft = &self.node.raft;
        let role = match raft.state {
            StateRole::Leader => "leader",
            StateRole::Follower => "follower",
            StateRole::Candidate | StateRole::PreCandidate => "candidate",
        };
        View { role, term: raft.term, commit: raft.raft_log.committed, ..View::default() }
    }

    fn summary(Proto(message): &Proto<Message>) -> Summary {
        Summary::new(format!("{:?}", message.msg_type)).term(message.term)
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.store.contents()
    }

    /// Lets the invariant monitor detect a second vote in one term before any client is affected.
    fn claims(&self, Proto(message): &Proto<Message>, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        match message.msg_type {
            MessageType::MsgRequestVote => claim(Claim::Stands { term: message.term }),
            MessageType::MsgRequestVoteResponse if !message.reject => {
                claim(Claim::Votes { term: message.term, candidate: to });
            }
            _ => {}
        }
    }
}

impl Kv {
    fn is_leader(&self) -> bool {
        self.node.raft.state == StateRole::Leader
    }

    /// Returns whether this node may start an election. It may not until an installed snapshot is durable, because `raft`
    /// would look for entries that the snapshot has replaced.
    fn may_campaign(&self) -> bool {
        self.node.raft.raft_log.applied >= self.applied
    }

    /// Replaces the timeout that `raft` sampled from `thread_rng` with one from the simulator. Only `RawNode::tick` reads the
    /// timeout, so it is enough to do this before each tick.
    fn override_election_timeout(&mut self, cx: &mut Context<'_, Self>) {
        let term = self.node.raft.term;
        let ticks = match self.election_timeout {
            Some((ticks, sampled_in)) if sampled_in == term => ticks,
            _ => ELECTION_TICKS + cx.random().below(ELECTION_TICKS as u64) as usize,
        };
        self.election_timeout = Some((ticks, term));
        self.node.raft.set_randomized_election_timeout(ticks);
    }
}

/// Converts a node ID to `raft`'s numbering, which starts at 1.
fn raft_id(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}
