//! Kafka-style replication with an in-sync replica set and a high watermark (Kafka's documentation, 4.7
//! Replication; KIP-101 and KIP-595 for truncation, KIP-207 and KIP-392 for reads, KIP-497 for changes to the
//! set, KIP-966 for its minimum size).
//!
//! In the parent module, the leader waits for a fixed *number* of followers and is promoted manually or
//! elected by a majority. Here the leader waits for *all* in-sync replicas, and a separate controller
//! maintains that set. Two replicas can therefore tolerate a failure without data loss, where majority
//! quorums need three.
//!
//! Each rule has its own module:
//! - `controller`: the choice of the leader and the in-sync set, which together form a `configuration`.
//! - `leader`: the high watermark, and proposals to shrink or expand the in-sync set.
//! - `follower`: fetching, and truncation by epoch instead of by high watermark (KIP-101).
//! - `clients`: writes wait for the high watermark, and reads see nothing above it.
//! - `member`: a replica's state, recovery and role changes.
//! - `kafka`: a controller that, like Kafka's, keeps a leader that is cut off from its followers.
//! - `injected_bugs`: bugs that can be injected to violate these rules.
//!
//! **Guarantees.** An acknowledged write is in the log of every later leader, and no read returns a write
//! that can be lost. Reads *confirmed* by the controller are linearizable. Reads *at the leader* can be stale
//! until a deposed leader learns that it was replaced. Reads *at any replica* are as stale as that replica.
//!
//! **Fault model.** Messages may be dropped, delayed, duplicated and reordered. Nodes may crash and restart
//! with their durable data, failure detection may be wrong, and clocks may run at any rate.
//!
//! The *controller is a single node with a single disk*. It may crash, but must restart with that disk.
//! (Kafka stores this state in ZooKeeper or in a Raft quorum, KRaft.) While the controller is down, the
//! leader and the in-sync set cannot change and no read is confirmed, but writes and unconfirmed reads
//! continue if all in-sync replicas are up. The cluster makes progress while the controller and `min_in_sync`
//! in-sync replicas can communicate, regardless of the other links.
//!
//! Lost disks and syncs that lose data are outside the model, because the controller trusts each replica to
//! keep what it has acknowledged. With `Durability::AcknowledgeThenSync`, which is how Kafka runs, a crash
//! may lose acknowledged writes (KIP-966 describes the case of the last in-sync replica).
//!
//! Not implemented: multiple partitions, snapshots and log retention, transactions, preferred leaders, and
//! observers that never join the in-sync set.

mod clients;
mod config;
mod configuration;
mod controller;
mod follower;
mod injected_bugs;
mod kafka;
mod leader;
mod member;
mod messages;

use anachron_node::{
    Claim, Context, Disk, Position, Property, Quorums, Refusal, Replica, Request, State, StepFact, Summary,
    View,
};
use anachron_vocabulary::{Key, NodeId, Value};

pub use config::{Config, Reads};
pub use configuration::Configuration;
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use kafka::KafkaInSync;
pub use messages::{Message, Record, Timer};

use super::log::claim_entries;
use super::{Index, Log};
use controller::Controller;
use member::Member;

/// One node: the controller, or a replica.
#[derive(Debug)]
pub struct InSync(Role);

#[derive(Debug)]
enum Role {
    Controller(Controller),
    Replica(Box<Member>),
}

impl InSync {
    /// Returns the newest configuration that this node knows. The controller's is always the newest.
    pub fn configuration(&self) -> &Configuration {
        match &self.0 {
            Role::Controller(controller) => &controller.current,
            Role::Replica(member) => &member.configuration,
        }
    }

    /// Returns whether this node believes that it is the leader.
    pub fn is_leader(&self) -> bool {
        matches!(&self.0, Role::Replica(member) if member.is_leader())
    }

    /// Returns the log and its commit index, for checking invariants. Returns `None` on the controller.
    pub fn log(&self) -> Option<(&Log, Index)> {
        match &self.0 {
            Role::Controller(_) => None,
            Role::Replica(member) => Some((&member.log, member.committed())),
        }
    }
}

impl Replica for InSync {
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        cx.fact(|| StepFact::TermName("epoch".to_owned()));
        if let Err(error) = config.check(cx.nodes()) {
            panic!("invalid in-sync replica configuration: {error}");
        }
        let controller = config.controller(cx.nodes());
        let initial = Configuration::initial(cx.nodes(), controller, config.initial_leader(cx.nodes()));
        if cx.me() == controller {
            return Self(Role::Controller(Controller::boot(initial, disk.records, config, cx)));
        }
        Self(Role::Replica(Box::new(Member::boot(config, controller, initial, disk.records, cx))))
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        match &mut self.0 {
            Role::Controller(controller) => {
                cx.refuse(request.id, Refusal::NotLeader { leader: controller.current.leader() });
            }
            Role::Replica(member) => member.step(cx, |member, cx| member.handle_request(request, cx)),
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match &mut self.0 {
            Role::Controller(controller) => controller.on_message(from, message, cx),
            Role::Replica(member) => member.step(cx, |member, cx| member.on_message(from, message, cx)),
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match (&mut self.0, timer) {
            (Role::Controller(controller), Timer::Session(node)) => controller.mark_failed(node, cx),
            (Role::Controller(controller), Timer::Heartbeat) => controller.send_heartbeats(cx),
            (Role::Controller(_), _) => unreachable!("the controller sets no other timers"),
            (Role::Replica(member), timer) => member.step(cx, |member, cx| member.on_timer(timer, cx)),
        }
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        if let Role::Replica(member) = &mut self.0 {
            member.step(cx, |member, cx| member.on_synced(synced, cx));
        }
    }

    fn view(&self) -> View {
        let term = self.configuration().epoch.number;
        let (role, commit) = match &self.0 {
            Role::Controller(_) => ("controller", 0),
            Role::Replica(member) => {
                let role = if member.is_leader() { "leader" } else { "follower" };
                (role, member.committed().0)
            }
        };
        View { role, term, commit, facts: Vec::new() }
    }

    fn state(&self, state: &mut State) {
        let configuration = self.configuration();
        state.set(Property::InSync, configuration.in_sync.to_vec());
        state.set("version", configuration.version);
        state.set_optional(Property::Follows, configuration.leader());
        if let Role::Replica(member) = &self.0 {
            state.log(0, member.log.display_entries());
            member.state.show(state);
        }
    }

    fn summary(message: &Message) -> Summary {
        message.summary()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        match &self.0 {
            Role::Controller(_) => Vec::new(),
            Role::Replica(member) => member.state.contents(),
        }
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        let current = self.configuration();
        match (message, &self.0) {
            (Message::Configure(sent), _) => Some(current.version > sent.version || current == sent),
            // The entries up to the high watermark are committed, so no later epoch may truncate them.
            (Message::Fetch { epoch, high_watermark, .. }, Role::Replica(member))
                if member.config.syncs_before_ack() =>
            {
                Some(current.epoch.number >= epoch.number && member.log.end() >= *high_watermark)
            }
            (Message::Fetch { epoch, .. } | Message::Fetched { epoch, .. }, _) => {
                Some(current.epoch.number >= epoch.number)
            }
            (Message::Heartbeat { incarnation, version, .. }, Role::Replica(member)) => {
                Some(member.incarnation >= *incarnation && current.version >= *version)
            }
            _ => None,
        }
    }

    fn quorums(&self, config: &Config, _: usize) -> Quorums {
        // The controller confirms the leader's reads.
        let read = if config.reads == Reads::Confirmed { 2 } else { 0 };
        let durable = if config.syncs_before_ack() { config.min_in_sync } else { 0 };
        Quorums::NONE.with_read(read).with_durable(durable)
    }

    fn may_promote(&self, node: NodeId) -> bool {
        matches!(&self.0, Role::Controller(controller) if controller.current.is_in_sync(node))
    }

    fn log_length(&self) -> Option<u64> {
        match &self.0 {
            Role::Replica(member) if member.config.syncs_before_ack() => Some(member.log.end().0),
            _ => None,
        }
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        match message {
            Message::Fetched { previous, entries, .. } => claim_entries(previous.index, entries, claim),
            Message::Fetch { epoch, end, .. } => {
                claim(Claim::Holds { term: epoch.number, up_to: end.index.0 });
            }
            Message::Configure(configuration) => {
                claim(Claim::Holds { term: configuration.epoch.number, up_to: 0 });
            }
            _ => {}
        }
    }

    fn keeps(&self, _: Key) -> bool {
        matches!(self.0, Role::Replica(_))
    }
}
