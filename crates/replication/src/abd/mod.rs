//! ABD: linearizable registers without a leader or consensus (Attiya, Bar-Noy and Dolev, *Sharing Memory
//! Robustly in Message-Passing Systems*, JACM 1995). This is the multi-writer version (Lynch and Shvartsman,
//! *Robust Emulation of Shared Memory Using Dynamic Quorum-Acknowledged Broadcasts*, FTCS 1997).
//!
//! ABD avoids the anomalies of last-writer-wins registers at the cost of two phases per operation, each of
//! which needs a majority. The rules are implemented in `coordinator` and `replica`:
//! - A *write* queries a majority for the highest timestamp, picks a greater one, and stores its value at a
//!   majority.
//! - A *read* queries a majority for the newest value, *writes it back* to a majority, and only then returns
//!   it.
//! - A replica stores a value only if its timestamp is greater than that of the stored value, comparing
//!   counters first and then node IDs.
//! - Unanswered messages are resent, so any live, connected majority makes progress.
//!
//! Reads and writes are linearizable despite crashes, restarts, and dropped, delayed, duplicated or reordered
//! messages. Any two majorities intersect, so an operation observes every write that completed before it
//! began. The write-back extends this to every value that an earlier read returned.
//!
//! The original algorithm keeps state in memory and tolerates the permanent failure of a minority. Here, a
//! replica syncs a value before acknowledging it, and a coordinator syncs a timestamp before revealing it, so
//! a restarted node is indistinguishable from a slow one.
//!
//! Only the coordinator that first accepted a request recognizes a retry, and only until it restarts. Any
//! other node treats the retry as a new write, which can restore a value that has since been overwritten.
//! Clients should therefore accept a timeout rather than retry.
//!
//! A delete writes a tombstone. Tombstones are never purged, because that requires knowing that every node
//! has one, not just a majority.
//!
//! Read-modify-write operations are not supported, because compare-and-set requires consensus (Herlihy 1991).
//! Membership changes, and skipping the write-back when all responders have the same version, are not
//! implemented.

mod config;
mod coordinator;
mod injected_bugs;
mod messages;
mod replica;

use anachron_node::{
    Claim, Context, Disk, Position, Property, Quorums, Refusal, Replica, Request, State, Summary, View,
};
use anachron_vocabulary::{Key, NodeId, Operation, Value};

pub use config::Config;
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use messages::{Message, Record, Timer};

use crate::common::{
    LamportClock, LamportTimestamp, PendingRequests, Registers, Settings, Timestamped, majority,
};
use coordinator::Work;

/// One node of an ABD cluster.
#[derive(Debug)]
pub struct Abd {
    config: Settings<Config>,
    /// The Lamport clock that timestamps this node's writes. It is at least the highest counter that the node
    /// has issued, so no timestamp is issued twice.
    clock: LamportClock,
    registers: Registers,
    /// The requests that this node coordinates.
    requests: PendingRequests<Work>,
}

impl Abd {
    /// Returns this node's copy of the registers.
    pub fn registers(&self) -> &Registers {
        &self.registers
    }

    fn has_bug(&self, bug: InjectedBug) -> bool {
        self.config.weakenings.contains(bug)
    }
}

impl Replica for Abd {
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;

    const RECORDS_STAND_ALONE: bool = true;

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        if let Err(error) = config.check() {
            panic!("invalid ABD configuration: {error}");
        }
        let mut node = Self {
            config: Settings(config.clone()),
            clock: LamportClock::default(),
            registers: Registers::new((&config.initial_value, &config.own_initial)),
            requests: PendingRequests::new(cx.appended()),
        };
        for record in disk.records {
            node.replay(record, cx.me());
        }
        if !disk.records.is_empty() {
            // The recovered records may have come from the page cache, so they are not necessarily durable.
            cx.sync();
        }
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        match request.operation {
            Operation::Read | Operation::Write(_) | Operation::Delete => self.coordinate(request, cx),
            // Other operations depend on the current value, which requires consensus.
            _ => cx.refuse(request.id, Refusal::Unsupported),
        }
        self.end_step(cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Query { id, key } => self.on_query(from, id, key, cx),
            Message::Found { id, stamped: version } => self.on_query_reply(from, id, version, cx),
            Message::Store { id, key, stamped: version } => self.on_store(from, id, key, &version, cx),
            Message::Stored { id, stamp: timestamp } => self.on_stored(from, id, timestamp, cx),
        }
        self.end_step(cx);
    }

    fn on_timer(&mut self, Timer::Resend: Timer, cx: &mut Context<'_, Self>) {
        self.resend(cx);
        self.end_step(cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.requests.on_synced(synced);
        self.count_local_stores(cx);
        self.end_step(cx);
    }

    fn view(&self) -> View {
        // ABD has no log, so report the number of written registers as the commit index.
        let commit = self.registers.written().count() as u64;
        View { role: "replica", term: 0, commit, facts: Vec::new() }
    }

    fn state(&self, state: &mut State) {
        state.set(Property::Clock, self.clock.counter());
        self.registers.show(state);
    }

    fn summary(message: &Message) -> Summary {
        message.summary()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.registers.contents()
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        // Only a write with a greater timestamp may replace the version. A response does not name its key.
        let has_any_since = |stamp| self.registers.written().any(|(_, version)| version.stamp >= stamp);
        match message {
            Message::Store { key, stamped, .. } => Some(self.registers.get(*key).stamp >= stamped.stamp),
            Message::Found { stamped: Timestamped { stamp, .. }, .. } | Message::Stored { stamp, .. } => {
                (*stamp != LamportTimestamp::ZERO).then(|| has_any_since(*stamp))
            }
            Message::Query { .. } => None,
        }
    }

    fn quorums(&self, _: &Config, nodes: usize) -> Quorums {
        // A replica that has a newer value acknowledges a write without storing it.
        Quorums::NONE.with_read(majority(nodes))
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        message.claims(claim);
    }
}
