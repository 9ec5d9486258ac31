//! Multi-Paxos (Lamport 1998, "The Part-Time Parliament"; Lamport 2001, "Paxos Made Simple"; van Renesse and
//! Altinbuken 2015, "Paxos Made Moderately Complex").
//!
//! **Safety.** Every operation is linearizable despite crashes, restarts, clock drift, and dropped, delayed,
//! duplicated or reordered messages, provided that disks do not lose synced data. The only exception is
//! [`Reads::Local`]. At most one value is chosen for each slot of the log, and it never changes.
//!
//! **Liveness.** The cluster makes progress while some node can exchange timely messages with a majority,
//! regardless of the other links.
//!
//! Every node plays all of the paper's roles. The modules:
//! - `ballot`: ballot and slot numbers.
//! - `acceptor`: promises and accepted values (Lamport 2001, section 2.2).
//! - `scout`: phase 1, which runs once for all slots. The new leader re-proposes accepted values and fills
//!   gaps with no-ops (section 3).
//! - `commander`: phase 2, which runs once per command to choose a value.
//! - `leadership`: election timeouts, heartbeats and preemption.
//! - `connectivity`: pre-vote and check-quorum.
//! - `log` and `learner`: learning chosen values and executing them in order.
//! - `persistence`: persistent state, and when it must be synced (section 2.5).
//! - `requests`: client requests. Reads go through the log, except for the non-linearizable [`Reads::Local`].
//! - `consensus_log`: the log as an interface for higher layers, without the state machine.
//! - `audit`: the claims reported to the invariant monitor.
//! - `injected_bugs`: bugs that can be injected to violate the protocol's rules.
//!
//! A node that is not the leader rejects requests, other than local reads, without proposing them. A
//! preempted leader responds with *unknown* to requests that it has proposed but does not know to be chosen.
//! The response to a chosen request comes from the state machine, which may reject it (for example, if a lock
//! is held).
//!
//! Membership changes (and with them the paper's window of slots), snapshots, flow control and leases are not
//! implemented. A node that loses its disk must not rejoin under the same ID, because it has lost its
//! promises.

mod acceptor;
mod audit;
mod ballot;
mod command;
mod commander;
mod config;
mod connectivity;
mod consensus_log;
mod injected_bugs;
mod leadership;
mod learner;
mod log;
mod messages;
mod persistence;
mod requests;
mod scout;

use anachron_node::{
    Applied, Claim, Context, Disk, IgnoredCommand, OperatorCommand, Position, Property, Quorums, Replica,
    Request, State, StepFact, Summary, View,
};
use anachron_vocabulary::{Key, NodeId, Value, VirtualDuration, VirtualTime};

use crate::common::{Sessions, Settings, Store, majority};

pub use acceptor::{Accepted, Acceptor};
pub use ballot::{Ballot, Slot};
pub use command::Command;
pub use config::{Config, ConfigError, Reads};
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use log::Log;
pub use messages::{Chosen, Message, Vote};
pub use persistence::Record;

use commander::LeaderState;
use connectivity::PreVoteState;
use scout::Scout;

/// The timers of a node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Timer {
    /// Fires when no leader has been heard from within the election timeout.
    Election,
    /// Fires when the leader should send heartbeats.
    Heartbeat,
}

/// A node's role. A candidate or leader has always promised its own ballot.
#[derive(Debug)]
enum Role {
    Follower,
    /// Running a pre-vote.
    PreCandidate(PreVoteState),
    Candidate(Scout),
    Leader(Box<LeaderState>),
}

/// One node of a Multi-Paxos cluster.
#[derive(Debug)]
pub struct MultiPaxos {
    config: Settings<Config>,
    nodes: u64,

    acceptor: Acceptor,
    role: Role,
    /// The node that this node believes is the leader.
    leader: Option<NodeId>,
    /// When this node last heard from a leader that it follows, by the local clock.
    last_leader_contact: Option<VirtualTime>,
    /// The highest ballot seen. This node's next ballot must exceed it.
    highest_seen: Ballot,

    log: Log,
    /// The last slot executed. At most `log.chosen_up_to()`.
    executed: Slot,
    store: Store,
    sessions: Sessions,

    /// The position up to which the journal is known to be durable.
    synced: Position,
    /// The position up to which the journal must become durable.
    sync_target: Position,
    /// The position up to which a sync has been requested.
    sync_requested: Position,
}

impl MultiPaxos {
    /// Returns this node's acceptor state.
    pub fn acceptor(&self) -> &Acceptor {
        &self.acceptor
    }

    /// Returns the values that this node knows to be chosen.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// Returns the last slot executed.
    pub fn executed(&self) -> Slot {
        self.executed
    }

    /// Returns this node's ballot if it believes that it is the leader.
    pub fn leader_ballot(&self) -> Option<Ballot> {
        match &self.role {
            Role::Leader(leader_state) => Some(leader_state.ballot),
            Role::Follower | Role::PreCandidate(_) | Role::Candidate(_) => None,
        }
    }

    fn has_bug(&self, bug: InjectedBug) -> bool {
        self.config.weakenings.contains(bug)
    }

    /// Finishes a step: executes newly chosen commands and syncs the journal.
    fn end_step(&mut self, cx: &mut Context<'_, Self>) {
        self.execute_chosen(cx);
        self.sync_journal(cx);
        cx.reasons(|cx| self.waits(cx));
    }
}

impl Replica for MultiPaxos {
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;

    /// Each record is self-contained, and no message depends on a record that is not yet durable.
    const RECORDS_STAND_ALONE: bool = true;
    const REELECTION_TIMER: Option<Timer> = Some(Timer::Election);

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        let proposers = cx.nodes() as u64;
        cx.fact(|| StepFact::Ballots(proposers));
        if let Err(error) = config.check() {
            panic!("invalid Multi-Paxos configuration: {error}");
        }
        let first_boot = disk.records.is_empty() && !disk.torn_tail;
        let position = cx.appended();
        let (acceptor, log) = persistence::replay(&disk, position, config.weakenings);
        let mut node = Self {
            config: Settings(config.clone()),
            nodes: cx.nodes() as u64,
            acceptor,
            role: Role::Follower,
            leader: None,
            last_leader_contact: None,
            highest_seen: Ballot::ZERO,
            log,
            executed: Slot::ZERO,
            store: Store::new((&config.initial_value, &config.own_initial)),
            sessions: Sessions::default(),
            synced: Position(0),
            sync_target: position,
            sync_requested: Position(0),
        };
        if first_boot && config.initial_leader == Some(cx.me()) {
            cx.set_timer(Timer::Election, VirtualDuration::ZERO);
        } else {
            node.reset_election_timer(cx);
        }
        if !first_boot {
            let (promised, chosen) = (node.acceptor.promised(), node.log.chosen_up_to());
            cx.note(|| format!("restarts with promised ballot {promised}; slots up to {chosen} are chosen"));
        }
        // The recovered records may have come from the page cache, so sync them before relying on them.
        node.end_step(cx);
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        self.on_request(request, cx);
        self.end_step(cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Prepare { ballot, from: slot } => self.on_prepare(from, (ballot, slot), cx),
            Message::Promise { ballot, accepted, chosen } => {
                self.on_promise(from, ballot, (&accepted, &chosen), cx);
            }
            Message::Accept { ballot, slot, command } => self.on_accept(from, (ballot, slot, command), cx),
            Message::Accepted { ballot, slot } => self.on_accepted(from, ballot, slot, cx),
            Message::Preempted { ballot } => self.on_preempted(ballot, cx),
            Message::Decision(Chosen { slot, command }) => self.learn(slot, command, cx),
            Message::RequestPreVote { ballot } => self.on_request_pre_vote(from, ballot, cx),
            Message::PreVote { ballot, granted } => self.on_pre_vote(from, ballot, granted, cx),
            Message::Following { ballot } => self.record_response(from, ballot, cx),
            Message::Heartbeat { ballot, chosen } => self.on_heartbeat(from, ballot, chosen, cx),
            Message::Missing { from: slot } => self.on_missing(from, slot, cx),
            Message::Decisions { chosen, up_to } => self.on_decisions(from, &chosen, up_to, cx),
        }
        self.end_step(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match timer {
            Timer::Election => self.on_election_timeout(cx),
            Timer::Heartbeat => self.on_heartbeat_timer(cx),
        }
        self.end_step(cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.synced = self.synced.max(synced);
        self.count_local_promise(cx);
        self.count_local_acceptances(cx);
        self.end_step(cx);
    }

    fn on_operator(&mut self, command: OperatorCommand, cx: &mut Context<'_, Self>) {
        // Only `Promote` is supported: membership is fixed, and promoting a node preempts the leader without
        // a transfer.
        if command != OperatorCommand::Promote {
            cx.ignore_command(IgnoredCommand::Unsupported);
        } else if self.leader_ballot().is_some() {
            cx.ignore_command(IgnoredCommand::Because("the node is already the leader"));
        } else {
            self.start_phase_1(cx);
        }
        self.end_step(cx);
    }

    fn view(&self) -> View {
        let role = match self.role {
            Role::Follower => "follower",
            Role::PreCandidate(_) => "pre-candidate",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        };
        let term = self.acceptor.promised().number(self.nodes);
        View { role, term, commit: self.log.chosen_up_to().0, facts: Vec::new() }
    }

    fn state(&self, state: &mut State) {
        state.set(Property::Promised, self.acceptor.promised().to_clock());
        state.set_optional(Property::Follows, self.leader);
        for (slot, accepted) in self.acceptor.accepted() {
            state.set(Property::Accepted(slot.0), accepted.command.to_datum(accepted.ballot.round));
        }
        // Show only the prefix without gaps, so that the displayed log is append-only.
        let chosen = self.log.all().range(..=self.log.chosen_up_to());
        state.log(0, chosen.map(|(slot, command)| (slot.0, command.to_datum(0))));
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
        match *message {
            Message::Promise { ballot, ref accepted, ref chosen } => {
                Some(self.keeps_promise(ballot, accepted, chosen))
            }
            Message::Accepted { ballot, slot } => {
                let has_vote = self.acceptor.accepted().get(&slot).is_some_and(|vote| vote.ballot >= ballot);
                Some(self.acceptor.promised() >= ballot && (has_vote || self.log.chosen(slot).is_some()))
            }
            _ => None,
        }
    }

    fn quorums(&self, config: &Config, nodes: usize) -> Quorums {
        let read = if config.reads == Reads::Local { 0 } else { majority(nodes) };
        Quorums::NONE.with_read(read).with_durable(majority(nodes))
    }

    fn claims(&self, message: &Message, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        self.report_claims(message, to, claim);
    }
}
