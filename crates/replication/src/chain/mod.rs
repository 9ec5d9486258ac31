//! Chain replication (van Renesse and Schneider, *Chain Replication for Supporting High Throughput and
//! Availability*, OSDI 2004) and CRAQ (Terrace and Freedman, *Object Storage on CRAQ*, USENIX ATC 2009).
//!
//! Chain replication achieves linearizability without majorities or elections, even with two replicas,
//! because a separate master decides which nodes belong to the chain.
//!
//! - `configuration`: the chain's order and epoch.
//! - `master`: failure detection and reconfiguration (section 3).
//! - `member`: update propagation, acknowledgements, failure handling and joining (sections 2.3, 3.1 to 3.4).
//! - `history`: a member's committed state and pending updates.
//! - `reads`: reads at the tail, fenced by the epoch.
//! - `craq`: reads at any member.
//! - `injected_bugs`: bugs that can be injected to violate these rules.
//!
//! **Safety.** Every operation is linearizable despite dropped, delayed, duplicated or reordered messages,
//! false suspicions, and crashes and restarts of any node including the master, provided that disks do not
//! lose synced data.
//!
//! **Liveness.** The chain makes progress while the master and one member that has the state are up and can
//! reach each other and the clients. Any other link may fail, in one or both directions, because the other
//! members are removed after the suspicion timeout. The master is a single point of failure: while it is
//! down, no member is replaced and no read is confirmed. (The paper replicates it with Paxos.)
//!
//! The paper assumes fail-stop servers and perfect failure detection. Here, nodes restart and the master can
//! be wrong, so messages carry epochs, state is persisted and reads are fenced. A removed node rejoins at the
//! tail like a new one, with a full state transfer.
//!
//! An update costs one message to the head (if the client contacted another node), `n - 1` messages down the
//! chain, and `n - 1` acknowledgements, which do not delay the tail's response. A read at the tail costs one
//! round trip to the master, plus one message to the tail if the client contacted another node.
//!
//! Clients may contact any node. A non-member rejects the request and redirects the client to a member, and a
//! member forwards updates to the head. The *tail* responds, as in the paper.
//!
//! Multiple chains, journal compaction, and serving updates during a state transfer are not implemented.

mod config;
mod configuration;
mod craq;
mod history;
mod injected_bugs;
mod master;
mod member;
mod messages;
mod reads;

use anachron_node::{
    Applied, Claim, Context, Disk, Position, Property, Quorums, Refusal, Replica, Request, RequestId,
    StepFact, Summary, View,
};
use anachron_sorted::SortedMap;
use anachron_vocabulary::{ClientId, Key, NodeId, Value};

pub use config::{Config, Reads};
pub use configuration::{Configuration, Epoch};
pub use history::State;
pub use injected_bugs::{InjectedBug, InjectedBugs};
pub use messages::{Message, Record, Timer};

use crate::common::{FailureDetector, Nonces, Settings};
use history::History;
use master::Master;
use reads::PendingRead;

/// The neighbours that this node has heard from in the current epoch.
#[derive(Clone, Copy, Debug, Default)]
struct HeardFrom {
    successor: bool,
    /// Read only by the injected bug `chain-gap-not-noticed`.
    predecessor: bool,
}

/// One node: the master, a chain member, or a node that is waiting to join.
#[derive(Debug)]
pub struct Chain {
    config: Settings<Config>,
    me: NodeId,
    master: NodeId,
    /// The master's state, or `None` on other nodes.
    master_state: Option<Master>,
    /// The newest configuration that this node knows of.
    configuration: Configuration,
    history: History,
    /// Whether `history` is complete. False for a removed or joining node until it receives a state transfer.
    complete: bool,
    heard_from: HeardFrom,
    /// Updates that arrived out of order, by sequence number.
    out_of_order: SortedMap<u64, Request>,
    /// The position up to which the journal is durable.
    synced: Position,
    /// The sequence number of the last update restored from the journal or a state transfer. When a restored
    /// update is committed, a response is sent only if a client of this node is waiting for it.
    restored_up_to: u64,
    /// The updates for which this node's clients are waiting.
    client_updates: SortedMap<ClientId, Request>,
    reads: Vec<PendingRead>,
    detector: FailureDetector,
    nonces: Nonces,
    resend_timer_set: bool,
    /// The position up to which a sync has been requested.
    sync_requested: Position,
}

impl Chain {
    /// Returns the newest configuration that this node knows of.
    pub fn configuration(&self) -> &Configuration {
        self.master_state.as_ref().map_or(&self.configuration, |master| &master.current)
    }

    /// Returns whether this node is a chain member with complete state.
    pub fn is_complete(&self) -> bool {
        self.is_active()
    }

    /// Returns the state that this node knows to be committed, for invariant checks.
    pub fn committed(&self) -> &State {
        self.history.clean_state()
    }

    /// Returns the IDs of the updates that are not known to be committed, in order.
    pub fn pending(&self) -> Vec<RequestId> {
        self.history.pending_ids().collect()
    }

    fn has_bug(&self, bug: InjectedBug) -> bool {
        self.config.has_bug(bug)
    }

    fn replay(&mut self, record: &Record, position: Position) {
        match record {
            Record::Configured(configuration) => self.apply_configuration(configuration.clone()),
            Record::Update(request) => self.history.push(request.clone(), position),
            Record::Transferred { state, updates } => {
                self.history.replace(state, updates, position);
                self.complete = true;
            }
        }
    }

    /// Finishes a member's step: serves ready reads, updates the resend timer and syncs the journal.
    fn end_step(&mut self, cx: &mut Context<'_, Self>) {
        self.serve_ready_reads(cx);
        let waiting = self.needs_resend();
        if waiting && !self.resend_timer_set {
            cx.set_timer(Timer::Resend, self.config.resend_interval);
        } else if !waiting && self.resend_timer_set {
            cx.cancel_timer(Timer::Resend);
        }
        self.resend_timer_set = waiting;
        if cx.appended() > self.sync_requested {
            self.sync_requested = cx.appended();
            cx.sync();
        }
        cx.reasons(|_| self.waits_of_updates().chain(self.waits_of_reads()));
    }
}

impl Replica for Chain {
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        cx.fact(|| StepFact::TermName("epoch".to_owned()));
        if let Err(error) = config.check(cx.nodes()) {
            panic!("invalid chain replication configuration: {error}");
        }
        let master = config.master(cx.nodes());
        let mut node = Self {
            config: Settings(config.clone()),
            me: cx.me(),
            master,
            master_state: None,
            configuration: Configuration::first(cx.nodes(), master),
            history: History::new(
                (&config.initial_value, &config.own_initial),
                !config.has_bug(InjectedBug::NoDedup),
            ),
            complete: true,
            heard_from: HeardFrom::default(),
            out_of_order: SortedMap::new(),
            synced: Position(0),
            restored_up_to: 0,
            client_updates: SortedMap::new(),
            reads: Vec::new(),
            detector: FailureDetector::new(config.suspicion_timeout, cx),
            nonces: Nonces::new(cx.random()),
            resend_timer_set: false,
            sync_requested: Position(0),
        };
        for record in disk.records {
            node.replay(record, cx.appended());
        }
        node.restored_up_to = node.history.last();
        if node.me == master {
            node.master_state = Some(Master::boot(node.configuration.clone(), config, cx));
            return node;
        }
        if !disk.records.is_empty() {
            cx.note(|| format!("restarts in {:?}", node.configuration));
        }
        // The recovered records may have come from the page cache. Like new records, they are synced before
        // any message is sent.
        node.send_heartbeats(cx);
        node.end_step(cx);
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if let Some(master) = &self.master_state {
            let chain = &master.current;
            let leader = if request.operation.is_read() { chain.tail() } else { chain.head() };
            return cx.refuse(request.id, Refusal::NotLeader { leader: Some(leader) });
        }
        if request.operation.is_read() {
            self.on_client_read(request, cx);
        } else {
            self.on_client_update(request, cx);
        }
        self.end_step(cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if let Message::Heartbeat { hears, .. } = &message {
            self.detector.record_heartbeat(from, hears, cx.now());
        }
        if let Some(master) = &mut self.master_state {
            return master.on_message(from, &message, &self.detector, cx);
        }
        match message {
            Message::Heartbeat { epoch, hears, .. } => self.on_heartbeat(from, epoch, &hears, cx),
            Message::Configure(configuration) => self.on_configure(configuration, cx),
            Message::Submit { epoch, request } => self.on_submit((epoch, request), cx),
            Message::Forward { epoch, first, updates } => self.on_forward(from, (epoch, first, &updates), cx),
            Message::Acknowledge { epoch, upto } => self.on_acknowledge(from, (epoch, upto), cx),
            Message::Transfer { epoch, state, updates } => {
                self.on_transfer(from, (epoch, state, updates), cx);
            }
            Message::Read { epoch, request } => self.on_read((epoch, request), cx),
            Message::Confirmed { epoch, ticket } => self.on_confirmed((epoch, ticket)),
            Message::VersionQuery { epoch, ticket, .. } => self.on_version_query(from, (epoch, ticket), cx),
            Message::Version { epoch, ticket, upto } => self.on_version((epoch, ticket, upto), cx),
            // Only the master handles this.
            Message::Confirm { .. } => {}
        }
        self.end_step(cx);
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        if let Some(master) = &mut self.master_state {
            return master.check_chain(&self.detector, cx);
        }
        match timer {
            Timer::Heartbeat | Timer::Check => self.send_heartbeats(cx),
            Timer::Resend => {
                self.resend_timer_set = false;
                self.resend(cx);
            }
        }
        self.end_step(cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Context<'_, Self>) {
        self.synced = self.synced.max(synced);
        if self.master_state.is_none() {
            self.commit_at_tail(cx);
            self.end_step(cx);
        }
    }

    fn view(&self) -> View {
        let configuration = self.configuration();
        let role = match () {
            () if self.master_state.is_some() => "master",
            () if !configuration.contains(self.me) => "outside",
            () if !self.complete => "joining",
            () if configuration.head() == self.me => "head",
            () if configuration.tail() == self.me => "tail",
            () => "middle",
        };
        View { role, term: configuration.epoch.0, commit: self.history.committed(), facts: Vec::new() }
    }

    fn state(&self, state: &mut anachron_node::State) {
        let configuration = self.configuration();
        state.set(Property::Members, configuration.chain.to_vec());
        state.set_optional("joining", configuration.joining);
        state.set("last update", self.history.last());
        // Only uncommitted updates are kept in the log (the paper's `Sent`).
        state.log(configuration.epoch.0, self.history.pending_entries());
        self.history.clean_state().store.show(state);
    }

    fn summary(message: &Message) -> Summary {
        message.summary()
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.history.clean_state().store.contents()
    }

    fn applied(&self) -> Option<Applied> {
        Some(self.history.clean_state().store.applied())
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        let current = self.configuration();
        match message {
            Message::Configure(sent) => Some(current.epoch > sent.epoch || current == sent),
            // These updates are committed, so no later configuration may lose them.
            Message::Acknowledge { epoch, upto } => {
                Some(current.epoch >= *epoch && self.history.last() >= *upto)
            }
            Message::Forward { epoch, first, updates } => {
                // A member that leaves the chain and joins it again gets another's pending updates.
                let has_updates = || {
                    (*first..)
                        .zip(updates.iter())
                        .all(|(number, update)| self.history.may_contain(number, update))
                };
                Some(current.epoch > *epoch || current.epoch == *epoch && has_updates())
            }
            _ => None,
        }
    }

    fn quorums(&self, _: &Config, _: usize) -> Quorums {
        // The master confirms each read, and a chain may shrink to one member.
        Quorums::NONE.with_read(2).with_durable(1)
    }

    fn may_promote(&self, node: NodeId) -> bool {
        let current = self.configuration();
        self.master_state.is_some() && current.contains(node) && current.joining != Some(node)
    }

    fn log_length(&self) -> Option<u64> {
        Some(self.history.last())
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        message.claims(claim);
    }

    /// The master stores no keys.
    fn keeps(&self, _: Key) -> bool {
        self.master_state.is_none()
    }
}
