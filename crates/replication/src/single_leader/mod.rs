//! Single-leader replication with a replication log (Kleppmann, *Designing Data-Intensive Applications*,
//! chapter 5).
//!
//! This is the design of most databases. The leader accepts all writes and orders them in its log. The
//! followers copy the log and apply it in the same order.
//!
//! Each rule has its own module:
//! - `requests`: the leader accepts writes, and other nodes redirect clients to it (§5 Leaders and
//!   followers).
//! - `replication`: log shipping and retransmission. A write is acknowledged once the configured number of
//!   followers have it (§5 Synchronous versus asynchronous replication).
//! - `delay`: an optional replication delay, during which only the leader has a write.
//! - `failover`: manual promotion and elections (§5 Handling node outages; §8 The truth is defined by the
//!   majority), and fencing of the old leader (§8 Fencing tokens).
//! - `rejoin`: the handling of writes that the new leader is missing.
//! - `recovery`: restart from the journal.
//! - [`in_sync`]: a separate, Kafka-style protocol with an in-sync set, a high watermark and a controller. It
//!   shares the log, epoch and state machine types.
//!
//! **Guarantees.**
//! - *Asynchronous*: an acknowledged write may be lost if its leader fails.
//! - *Semi-synchronous with k followers*: an acknowledged write is on k + 1 disks (with
//!   `Durability::SyncThenAcknowledge`), so it survives a failover whose election quorum includes one of
//!   those nodes. With majority quorums for both writes and elections, automatic failover, fencing and reads
//!   at the leader, no acknowledged write is lost. A connected majority makes progress regardless of the
//!   other links. Reads may still be stale, because a partitioned leader serves them until it learns that it
//!   was deposed. Consensus protocols prevent this by confirming leadership or holding a lease.
//! - *Synchronous*: no write is acknowledged while any node is unreachable.
//! - *Reads at any node* are only eventually consistent.
//!
//! Not implemented: snapshots (simulated logs are short), cascading replication, and catch-up by copying
//! files.

mod config;
mod delay;
mod durable;
mod epoch;
mod failover;
pub mod in_sync;
mod injected_bugs;
mod log;
mod messages;
mod recovery;
mod rejoin;
mod replication;
mod requests;
mod state;

use std::collections::VecDeque;

use anachron_node::{
    Answer, Claim, Context, Disk, IgnoredCommand, OperatorCommand, Position, Property, Quorums, Replica,
    Request, RequestId, Summary, View,
};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration, VirtualTime};

use crate::common::Settings;

pub use config::{AfterPromotion, Config, Durability, Failover, Fencing, Reads, Rejoin, Replication};
pub use epoch::Epoch;
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use log::{Command, Entry, EntryId, Index, Log};
pub use messages::{Message, Record, Timer};

use delay::DelayedEntry;
use durable::DurablePrefix;
use replication::Progress;
use state::StateMachine;

/// A node's current role.
#[derive(Debug)]
enum Role {
    Follower,
    /// Collecting pre-votes, because no leader has been heard from.
    PreCandidate {
        votes: SortedSet<NodeId>,
    },
    /// Collecting votes for the epoch number `SingleLeader::latest_epoch`.
    Candidate {
        votes: SortedSet<NodeId>,
    },
    Leader(Box<LeaderState>),
}

/// The state that only a leader has.
#[derive(Debug)]
struct LeaderState {
    /// The index of the no-op that started this epoch. Zero in the first epoch, which inherits no entries.
    epoch_start: Index,
    /// The journal position of the record that started this epoch. Nothing is shipped until it is durable, so
    /// that a restarted node knows that it led the epoch.
    epoch_position: Position,
    followers: SortedMap<NodeId, Progress>,
    /// The highest index that the leader and the required number of followers have stored. Never decreases.
    commit_index: Index,
    /// The writes that are waiting to commit, oldest first.
    pending_writes: VecDeque<PendingWrite>,
    /// The entries whose replication delay has not passed, oldest first.
    delayed: VecDeque<DelayedEntry>,
    /// The reads that arrived before the epoch's no-op committed.
    pending_reads: Vec<Request>,
    /// Whether the `Resend` timer is set.
    resend_timer_set: bool,
    /// Whether the leader commits without its followers until they have caught up: after [`AfterPromotion::ServeAlone`], or with an
    /// injected bug.
    async_fallback: bool,
}

/// A client's write that is waiting for the entry at `index` to commit.
#[derive(Debug)]
struct PendingWrite {
    index: Index,
    id: RequestId,
    /// Set when the entry is applied.
    response: Option<Answer>,
}

/// One node of a single-leader cluster.
#[derive(Debug)]
pub struct SingleLeader {
    config: Settings<Config>,
    /// The number of followers that must have a write before it is acknowledged.
    required_acks: usize,
    replication_delay: Option<VirtualDuration>,
    role: Role,
    /// The epoch that this node leads or follows. Never decreases.
    epoch: Epoch,
    /// The highest epoch number that this node has seen. Never decreases, and is at least `epoch.number`.
    latest_epoch: u64,
    /// The candidate that this node voted for in `latest_epoch`.
    voted_for: Option<NodeId>,
    /// The node to redirect clients to. `None` if the leader is unknown or is suspected of having failed.
    leader: Option<NodeId>,
    /// The local time of the last message from the leader.
    last_leader_contact: Option<VirtualTime>,
    log: Log,
    state: StateMachine,
    /// Truncated writes that are waiting to be merged, ordered by truncation and then by index.
    to_merge: Vec<Request>,
    durable: DurablePrefix,
    /// The journal position at the start of this step. If it has advanced by the end, a sync is needed.
    step_start_position: Position,
}

impl SingleLeader {
    /// Returns the epoch that this node leads or follows.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Returns whether this node believes that it is the leader.
    pub fn is_leader(&self) -> bool {
        matches!(self.role, Role::Leader(_))
    }

    /// Returns the log, for checking invariants.
    pub fn log(&self) -> &Log {
        &self.log
    }

    fn has_bug(&self, bug: InjectedBug) -> bool {
        self.config.weakenings.contains(bug)
    }

    fn syncs_before_ack(&self) -> bool {
        self.config.durability == Durability::SyncThenAcknowledge
    }

    /// Adds an entry to the log and the journal.
    fn append(&mut self, entry: Entry, cx: &mut Context<'_, Self>) -> Index {
        let position = cx.append(Record::Entry(entry.clone()));
        let index = self.log.push(entry);
        self.durable.on_appended(position, index);
        index
    }

    /// Finishes a step by syncing any new journal records.
    fn end_step(&mut self, cx: &mut Context<'_, Self>) {
        if cx.appended() != self.step_start_position {
            self.step_start_position = cx.appended();
            cx.sync();
        }
        cx.reasons(|cx| self.waits(cx));
    }
}

impl Replica for SingleLeader {
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        if let Err(error) = config.check(cx.nodes()) {
            panic!("invalid single-leader configuration: {error}");
        }
        let first_boot = disk.records.is_empty() && !disk.torn_tail;
        let mut node = Self::recover(config, disk.records, cx);
        if node.epoch.leader == cx.me() && node.latest_epoch == node.epoch.number {
            if first_boot {
                node.become_initial_leader(cx);
            } else {
                cx.note(|| format!("resumes as leader of epoch {}", node.epoch.number));
                node.become_leader(node.epoch.next_incarnation(), cx);
            }
        } else {
            node.reset_suspicion_timer(cx);
        }
        node.end_step(cx);
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        self.handle_request(request, cx);
        self.end_step(cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Append { epoch, previous, entries, end } => {
                self.on_append(from, epoch, previous, &entries, end, cx);
            }
            Message::Appended { epoch, upto } => self.on_appended(from, epoch, upto, cx),
            Message::Lacking { epoch, perhaps: hint } => self.on_append_rejected(from, epoch, hint, cx),
            Message::Fenced { number, follows } => self.on_fenced(number, follows, cx),
            Message::PreVoteRequest { number, last } => self.on_pre_vote_request(from, number, last, cx),
            Message::PreVote { number, granted } => self.on_pre_vote(from, number, granted, cx),
            Message::VoteRequest { number, last } => self.on_vote_request(from, number, last, cx),
            Message::Vote { number, granted } => self.on_vote(from, number, granted, cx),
        }
        self.end_step(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match timer {
            Timer::Resend => self.resend(cx),
            Timer::Heartbeat => self.on_heartbeat_timer(cx),
            Timer::Suspicion => self.start_pre_vote(cx),
            Timer::Fallback => self.fall_back_to_async(cx),
        }
        self.end_step(cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.durable.on_synced(synced);
        self.advance_commit(cx);
        self.end_step(cx);
    }

    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        if command == OperatorCommand::Promote {
            self.promote(cx);
            self.end_step(cx);
        } else {
            cx.ignore_command(IgnoredCommand::Unsupported);
        }
    }

    fn view(&self) -> View {
        let role = match self.role {
            Role::Follower | Role::PreCandidate { .. } => "follower",
            Role::Candidate { .. } => "candidate",
            Role::Leader(_) => "leader",
        };
        View { role, term: self.latest_epoch, commit: self.state.applied().0, facts: Vec::new() }
    }

    fn state(&self, state: &mut anachron_node::State) {
        state.set_optional(Property::Follows, self.leader.filter(|_| !self.is_leader()));
        state.set_optional(Property::FIRST_DELAYED_ENTRY, self.first_delayed().map(|entry| entry.index.0));
        state.set_optional("vote", self.voted_for);
        state.set_optional(
            "followed epoch",
            (self.epoch.number != self.latest_epoch).then_some(self.epoch.number),
        );
        state.log(0, self.log.display_entries());
        self.state.show(state);
    }

    fn summary(message: &Message) -> Summary {
        message.summary()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.state.contents()
    }

    fn upholds(&self, message: &Message, to: NodeId) -> Option<bool> {
        match *message {
            // The voters compare their logs with this one, so the candidate may accept nothing more from an earlier epoch.
            Message::VoteRequest { number, last } => {
                let may_have_changed = self.epoch.number >= number || !self.config.fencing_enabled();
                Some(self.latest_epoch >= number && (may_have_changed || self.log.last() == last))
            }
            Message::Vote { number, granted: true } => {
                Some(self.latest_epoch > number || self.latest_epoch == number && self.voted_for == Some(to))
            }
            Message::Appended { epoch, upto }
                if self.config.durability == Durability::SyncThenAcknowledge
                    && self.config.fencing == Fencing::ByEpoch =>
            {
                Some((self.epoch, self.log.end()) >= (epoch, upto))
            }
            _ => None,
        }
    }

    fn quorums(&self, config: &Config, nodes: usize) -> Quorums {
        let may_serve_alone =
            config.after_promotion == AfterPromotion::ServeAlone && config.failover == Failover::Manual;
        match config.durability {
            Durability::SyncThenAcknowledge if may_serve_alone => Quorums::NONE.with_durable(1),
            Durability::SyncThenAcknowledge => {
                Quorums::NONE.with_durable(1 + config.replication.followers(nodes))
            }
            Durability::AcknowledgeThenSync => Quorums::NONE,
        }
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        match message {
            Message::Append { previous, entries, .. } => log::claim_entries(previous.index, entries, claim),
            Message::VoteRequest { number, .. } | Message::Vote { number, granted: true } => {
                claim(Claim::Holds { term: *number, up_to: 0 });
            }
            _ => {}
        }
    }
}
