//! A key-value store built on [`omnipaxos`], adapted to run in Anachron's simulator.
//!
//! Reads and writes both go through the log. OmniPaxos assumes FIFO links that lose messages only when a session breaks, so the
//! adapter numbers its messages, drops any that arrive after a later one or were addressed to a previous incarnation, and reports
//! each gap as a reconnection.

mod storage;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::rc::Rc;

use anachron::strategy::{
    Answer, Applied, ClientId, Context, Disk, Key, NodeId, Operation, Refusal, Replica, Reply, Request,
    RequestId, Summary, Value, View, VirtualDuration,
};
use omnipaxos::messages::Message;
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, ServerConfig};

use storage::{Command, Log, Write};

const TICK: VirtualDuration = VirtualDuration::millis(25);
const ELECTION_TICKS: u64 = 4;
const RESEND_TICKS: u64 = 4;

/// The configuration of every node.
#[derive(Clone, Copy, Debug, Default)]
pub struct Config {
    /// Injects a bug: a restarted node accepts messages that were sent to its previous incarnation.
    pub accepts_old_sessions: bool,
}

/// Hashes a value by its `Debug` output, because OmniPaxos's types do not implement `Hash`.
#[derive(Clone, Debug)]
pub struct Hashed<T>(T);

impl<T: Debug> Hash for Hashed<T> {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        format!("{:?}", self.0).hash(hasher);
    }
}

/// An OmniPaxos message with the numbers that the receiver needs to detect losses, reordering and restarts.
#[derive(Clone, Hash, Debug)]
pub struct Packet {
    /// The sender's boot count, and a sequence number within that boot.
    position: (usize, u64),
    /// The receiver's boot count, as far as the sender knows.
    receiver_boot: usize,
    message: Hashed<Message<Command>>,
}

/// A record in a node's write-ahead log.
#[derive(Clone, Hash, Debug)]
pub enum Record {
    /// The node has booted.
    Boot,
    /// The writes of one step.
    Writes(Hashed<Vec<Write>>),
}

/// One node of the store.
pub struct Kv {
    config: Config,
    /// The number of times that this node has booted.
    boots: usize,
    paxos: OmniPaxos<Command, Log>,
    /// The storage writes that have not been appended to the disk yet. Shared with the `Log`.
    unwritten: Rc<RefCell<Vec<Write>>>,
    /// The position of the latest packet to each node.
    sent: Vec<(usize, u64)>,
    /// The position of the latest packet from each node.
    received: Vec<(usize, u64)>,
    values: BTreeMap<Key, Value>,
    /// The serial number of each client's latest write. A retried write can be in the log twice.
    sessions: BTreeMap<ClientId, u64>,
    applied: Applied,
    /// The requests that this node has appended and not yet responded to.
    pending: BTreeSet<RequestId>,
}

impl Replica for Kv {
    type Config = Config;
    type Message = Packet;
    type Timer = ();
    type Record = Record;

    const SOMETIMES: &[&str] = &["session broken", "write deduplicated"];

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Context<'_, Self>) -> Self {
        let (mut log, mut boots) = (Log::default(), 1);
        for record in disk.records {
            match record {
                Record::Boot => boots += 1,
                Record::Writes(Hashed(writes)) => writes.iter().for_each(|write| log.apply(write)),
            }
        }
        cx.append(Record::Boot);
        cx.sync();
        cx.set_timer((), TICK);
        let cluster = ClusterConfig {
            configuration_id: 1,
            nodes: (1..=cx.nodes() as u64).collect(),
            flexible_quorum: None,
        };
        let server = ServerConfig {
            pid: pid(cx.me()),
            election_tick_timeout: ELECTION_TICKS,
            resend_message_tick_timeout: RESEND_TICKS,
            buffer_size: 16,
            ..ServerConfig::default()
        };
        let mut kv = Self {
            config: *config,
            boots,
            unwritten: Rc::clone(&log.unwritten),
            paxos: cluster.build_for_server(server, log).expect("the settings are valid"),
            sent: vec![(boots, 0); cx.nodes()],
            received: vec![(1, 0); cx.nodes()],
            values: BTreeMap::new(),
            sessions: BTreeMap::new(),
            applied: Applied::default(),
            pending: BTreeSet::new(),
        };
        kv.flush(cx);
        kv
    }

    fn on_client(&mut self, request: Request, cx: &mut Context<'_, Self>) {
        if !matches!(request.operation, Operation::Read | Operation::Write(_)) {
            return cx.refuse(request.id, Refusal::Unsupported);
        }
        // A follower forwards the entry to the leader.
        self.pending.insert(request.id);
        self.paxos.append(Command(request)).expect("the cluster is never reconfigured");
        self.flush(cx);
    }

    fn on_message(
        &mut self,
        from: NodeId,
        Packet { position, receiver_boot, message }: Packet,
        cx: &mut Context<'_, Self>,
    ) {
        let (boot, sequence) = self.received[from.index()];
        if position <= (boot, sequence) {
            return;
        }
        self.received[from.index()] = position;
        let is_old_session = receiver_boot != self.boots && !self.config.accepts_old_sessions;
        if is_old_session || position != (boot, sequence + 1) {
            cx.sometimes("session broken", true);
            self.paxos.reconnected(pid(from));
        }
        if !is_old_session {
            self.paxos.handle_incoming(message.0);
        }
        self.flush(cx);
    }

    fn on_timer(&mut self, (): (), cx: &mut Context<'_, Self>) {
        cx.set_timer((), TICK);
        self.paxos.tick();
        self.flush(cx);
    }

    fn view(&self) -> View {
        let ballot = self.paxos.get_promise();
        let role = if self.paxos.get_current_leader() == Some((self.paxos.get_pid(), true)) {
            "leader"
        } else {
            "follower"
        };
        // Ballots are ordered by their round, and then by node.
        let term = u64::from(ballot.n) * (self.sent.len() as u64 + 1) + ballot.pid;
        View { role, term, commit: self.paxos.get_decided_idx() as u64, ..View::default() }
    }

    fn summary(packet: &Packet) -> Summary {
        match &packet.message.0 {
            Message::SequencePaxos(message) => Summary::from_debug(&message.msg),
            Message::BLE(_) => Summary::new("Heartbeat"),
        }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.values.clone().into_iter().collect()
    }

    fn applied(&self) -> Option<Applied> {
        Some(self.applied)
    }
}

impl Kv {
    /// Writes the step's changes to disk and applies newly decided entries. Messages and responses are sent once the changes
    /// are durable.
    fn flush(&mut self, cx: &mut Context<'_, Self>) {
        let writes = self.unwritten.take();
        if !writes.is_empty() {
            cx.append(Record::Writes(Hashed(writes)));
            cx.sync();
        }
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        for message in messages {
            let to = NodeId::from_index(message.get_receiver() as usize - 1);
            self.sent[to.index()].1 += 1;
            let (position, receiver_boot) = (self.sent[to.index()], self.received[to.index()].0);
            cx.send_after_sync(
                cx.appended(),
                to,
                Packet { position, receiver_boot, message: Hashed(message) },
            );
        }
        if self.paxos.get_decided_idx() > self.applied.changes as usize {
            for entry in self.paxos.read_decided_suffix(self.applied.changes as usize).unwrap_or_default() {
                let LogEntry::Decided(Command(request)) = entry else {
                    unreachable!("the log is never compacted")
                };
                self.apply(request, cx);
            }
        }
    }

    fn apply(&mut self, Request { id, key, operation }: Request, cx: &mut Context<'_, Self>) {
        self.applied.changes += 1;
        self.applied.digest =
            (self.applied.digest ^ (u64::from(id.client.0) << 32 | id.serial)).wrapping_mul(0x100_0000_01b3);
        let reply = match operation {
            Operation::Write(value) => {
                let is_new = self.sessions.get(&id.client).is_none_or(|&latest| latest < id.serial);
                cx.sometimes("write deduplicated", !is_new);
                if is_new {
                    self.sessions.insert(id.client, id.serial);
                    self.values.insert(key, value);
                }
                Reply::Done
            }
            _ => Reply::Value(self.values.get(&key).cloned().unwrap_or_default()),
        };
        if self.pending.remove(&id) {
            cx.reply_after_sync(cx.appended(), id, Answer::Ok(reply));
        }
    }
}

/// Converts a node ID to OmniPaxos's numbering, which starts at 1.
fn pid(node: NodeId) -> u64 {
    u64::from(node.0) + 1
}
