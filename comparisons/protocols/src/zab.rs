//! Zab (Junqueira, Reed and Serafini, DSN 2011): discovery, synchronization and broadcast, over links that may drop,
//! duplicate and reorder.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use anachron::strategy::*;

use crate::Config;

pub const MODE: Mode = Mode { goes_on: Some(RequiredLinks::Majority), ..Mode::BASE };
pub const DECLARED: Declared = Declared::new().checks(&[Check::StableLeader, Check::CatchUp]);

pub const BUGS: &[&str] = &[
    "no-quorum-check",
    "truncate-in-memory",
    "no-late-join",
    "epoch-not-persisted",
    "epoch-acknowledged-twice",
    "current-before-history",
    "longest-history-wins",
    "ack-before-sync",
    "ack-from-old-epoch",
    "leader-counts-unsynced",
    "commit-beyond-adopted",
    "read-without-round",
    "no-loyalty",
    "gap-not-repaired",
];

/// Bugs that were written without reading the fault generator.
pub const BLIND_BUGS: &[&str] = &[
    // One event or none.
    "follower-serves-reads",
    "probe-not-retried",
    // Several events.
    "append-across-gap",
    "median-commits",
    "read-before-established",
    "current-not-persisted",
    "stale-ack-epoch-counted",
    "truncate-only-on-conflict",
    "history-adopted-twice",
    "acks-survive-reelection",
    "fenced-by-current-epoch",
    "retry-delivered-twice",
    "leader-stays-in-new-epoch",
    "adopt-one-batch",
];

/// Bugs that were written without reading the fault generator or the checks, and without running the search.
pub const UNSEEN_BUGS: &[&str] = &[
    // One event or none.
    "epoch-alone-picks-history",
    "ack-echoes-proposal",
    // Several events.
    "boot-delivers-history",
    "truncation-record-ignores-overlap",
    "nack-ignored",
    "late-joiner-keeps-old-epoch",
];

/// A transaction. Its zxid is its epoch and its place in the history.
#[derive(Clone, Hash, Debug)]
pub struct Txn {
    epoch: u64,
    request: Request,
}

#[derive(Clone, Hash, Debug)]
pub enum Message {
    Probe {
        nonce: u64,
    },
    CEpoch {
        nonce: u64,
        accepted: u64,
    },
    NewEpoch {
        epoch: u64,
        from: usize,
    },
    AckEpoch {
        epoch: u64,
        current: u64,
        len: usize,
        suffix: Vec<Txn>,
    },
    Join {
        epoch: u64,
        commit: usize,
    },
    NewLeader {
        epoch: u64,
        from: usize,
        txns: Vec<Txn>,
    },
    /// Without transactions, this is a ping.
    Propose {
        epoch: u64,
        from: usize,
        txns: Vec<Txn>,
        commit: usize,
        round: u64,
    },
    Ack {
        epoch: u64,
        len: usize,
        round: u64,
        gap: bool,
    },
    Nack {
        accepted: u64,
    },
}

#[derive(Clone, Hash, Debug)]
pub enum Record {
    Accepted(u64, NodeId),
    Truncate(usize),
    Txn(Txn),
    Current(u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Timer {
    Election,
    Ping,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    Looking,
    Probing,
    Discovering,
    Leading,
    Following,
}

#[derive(Clone, Default)]
struct Peer {
    next: usize,
    acked: Option<usize>,
    round: u64,
    heard: bool,
}

pub struct Zab {
    config: Config,
    // Durable.
    accepted: u64,
    accepted_from: NodeId,
    current: u64,
    history: Vec<Txn>,
    // Volatile.
    phase: Phase,
    leader: Option<(NodeId, VirtualTime)>,
    commit: usize,
    values: BTreeMap<Key, Value>,
    sessions: BTreeMap<ClientId, (u64, Reply)>,
    digest: u64,
    // Of a prospective or established leader.
    nonce: u64,
    highest: u64,
    supporters: BTreeSet<NodeId>,
    best: (u64, usize, Vec<Txn>),
    peers: Vec<Peer>,
    unsynced: Vec<(Position, usize)>,
    established: bool,
    round: u64,
    reads: Vec<(u64, Request)>,
    pending: BTreeSet<RequestId>,
}

type Cx<'a> = Context<'a, Zab>;
const BATCH: usize = 64;

impl Zab {
    fn arm(&self, cx: &mut Cx<'_>) {
        let after = cx.random().between(self.config.percent(100), self.config.percent(200));
        cx.set_timer(Timer::Election, after);
    }

    fn enter(&mut self, phase: Phase, cx: &mut Cx<'_>) {
        if phase != self.phase {
            cx.note(|| format!("{:?} -> {phase:?} in epoch {}", self.phase, self.accepted));
        }
        self.phase = phase;
        self.leader = None;
        self.established = false;
        self.supporters.clear();
        self.unsynced.clear();
        self.reads.clear();
        self.pending.clear();
        self.arm(cx);
    }

    fn accept_epoch(&mut self, epoch: u64, from: NodeId, cx: &mut Cx<'_>) {
        (self.accepted, self.accepted_from) = (epoch, from);
        if !self.config.has("epoch-not-persisted") {
            cx.append(Record::Accepted(epoch, from));
        }
        cx.sync();
    }

    /// Replaces the history after `from`, and only then records the epoch that it belongs to.
    fn adopt(&mut self, epoch: u64, from: usize, txns: Vec<Txn>, cx: &mut Cx<'_>) {
        if self.config.has("current-before-history") {
            cx.append(Record::Current(epoch));
        }
        let same = self.history[from..].iter().zip(&txns).take_while(|(a, b)| a.epoch == b.epoch).count();
        let keeps_tail = same == txns.len() && self.config.has("truncate-only-on-conflict");
        if from + same < self.history.len() && !keeps_tail {
            cx.sometimes("history truncated", true);
            self.history.truncate(from + same);
            if !self.config.has("truncate-in-memory") {
                let overlap = if self.config.has("truncation-record-ignores-overlap") { 0 } else { same };
                cx.append(Record::Truncate(from + overlap));
            }
        }
        for txn in txns.into_iter().skip(same) {
            cx.append(Record::Txn(txn.clone()));
            self.history.push(txn);
        }
        self.current = epoch;
        if !self.config.has("current-not-persisted") {
            cx.append(Record::Current(epoch));
        }
        cx.sync();
    }

    fn supported(&mut self, by: NodeId, cx: &mut Cx<'_>) -> bool {
        self.supporters.insert(by);
        self.supporters.len() > cx.nodes() / 2
    }

    fn on_cepoch(&mut self, from: NodeId, accepted: u64, cx: &mut Cx<'_>) {
        self.highest = self.highest.max(accepted).max(self.accepted);
        if self.supported(from, cx) {
            self.accept_epoch(self.highest + 1, cx.me(), cx);
            self.enter(Phase::Discovering, cx);
            self.best = (0, 0, Vec::new());
            for node in (0..cx.nodes()).map(|n| NodeId(n as u16)) {
                cx.send_after_sync(
                    cx.appended(),
                    node,
                    Message::NewEpoch { epoch: self.accepted, from: self.commit },
                );
            }
        }
    }

    fn lead(&mut self, cx: &mut Cx<'_>) {
        let suffix = std::mem::take(&mut self.best.2);
        self.adopt(self.accepted, self.commit, suffix, cx);
        self.enter(Phase::Leading, cx);
        let mut peers = vec![Peer { next: self.history.len(), ..Peer::default() }; cx.nodes()];
        if self.config.has("acks-survive-reelection") {
            for (peer, old) in peers.iter_mut().zip(&self.peers) {
                peer.acked = old.acked;
            }
        }
        self.peers = peers;
        self.unsynced.push((cx.appended(), self.history.len()));
        self.ping(cx);
    }

    fn propose(&mut self, to: NodeId, cx: &mut Cx<'_>) {
        let from = self.peers[to.0 as usize].next;
        let txns: Vec<Txn> = self.history[from..].iter().take(BATCH).cloned().collect();
        self.peers[to.0 as usize].next += txns.len();
        cx.send(
            to,
            Message::Propose { epoch: self.accepted, from, txns, commit: self.commit, round: self.round },
        );
    }

    fn ping(&mut self, cx: &mut Cx<'_>) {
        for peer in cx.peers() {
            self.propose(peer, cx);
        }
        cx.set_timer(Timer::Ping, self.config.percent(25));
    }

    fn deliver(&mut self, up_to: usize, cx: &mut Cx<'_>) {
        while self.commit < up_to {
            let request = self.history[self.commit].request.clone();
            self.commit += 1;
            let mut hasher = DefaultHasher::new();
            (self.digest, &request).hash(&mut hasher);
            self.digest = hasher.finish();
            let last = self.sessions.get(&request.id.client).map_or(0, |session| session.0);
            if request.id.serial > last || self.config.has("retry-delivered-twice") {
                let value = self.values.entry(request.key).or_default();
                let reply = match request.operation {
                    Operation::Write(new) => {
                        *value = new;
                        Reply::Done
                    }
                    Operation::CompareAndSet { expected, new } => {
                        let equal = *value == expected;
                        if equal {
                            *value = new;
                        }
                        Reply::Answer(equal)
                    }
                    _ => unreachable!("only updates are proposed"),
                };
                self.sessions.insert(request.id.client, (request.id.serial, reply));
            }
            let (serial, reply) = self.sessions[&request.id.client].clone();
            if self.pending.remove(&request.id) && serial == request.id.serial {
                cx.reply(request.id, Answer::Ok(reply));
            }
        }
    }

    /// On the leader: commits what a quorum has, and serves the reads that a quorum has confirmed.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        let me = cx.me().0 as usize;
        self.peers[me].round = self.round;
        if self.config.has("leader-counts-unsynced") {
            self.peers[me].acked = Some(self.history.len());
        }
        let rank = cx.nodes() - (cx.nodes() / 2 + 1);
        let mut acked: Vec<_> = self.peers.iter().map(|peer| peer.acked).collect();
        acked.sort();
        let commit_rank = if self.config.has("median-commits") { cx.nodes() / 2 } else { rank };
        if let Some(len) = acked[commit_rank] {
            self.established = true;
            self.deliver(len.min(self.history.len()), cx);
        }
        let mut rounds: Vec<_> = self.peers.iter().map(|peer| peer.round).collect();
        rounds.sort();
        if self.established || self.config.has("read-before-established") {
            let confirmed = if self.config.has("read-without-round") { self.round } else { rounds[rank] };
            let ready = self.reads.iter().take_while(|(round, _)| *round <= confirmed).count();
            for (_, read) in self.reads.drain(..ready) {
                cx.reply(
                    read.id,
                    Answer::Ok(Reply::Value(self.values.get(&read.key).cloned().unwrap_or_default())),
                );
            }
        }
    }

    /// Returns whether to follow the sender of a leader's message.
    fn follow(&mut self, leader: NodeId, epoch: u64, cx: &mut Cx<'_>) -> bool {
        let fence = if self.config.has("fenced-by-current-epoch") { self.current } else { self.accepted };
        if epoch < fence {
            cx.send(leader, Message::Nack { accepted: self.accepted });
            return false;
        }
        if epoch > self.accepted && !self.config.has("late-joiner-keeps-old-epoch") {
            self.accept_epoch(epoch, leader, cx);
        }
        self.enter(Phase::Following, cx);
        self.leader = Some((leader, cx.now()));
        true
    }

    fn ack(&self, leader: NodeId, len: usize, round: u64, gap: bool, cx: &mut Cx<'_>) {
        let ack = Message::Ack { epoch: self.current, len, round, gap };
        if self.config.has("ack-before-sync") {
            cx.send(leader, ack);
        } else {
            cx.send_after_sync(cx.appended(), leader, ack);
        }
    }
}

impl Replica for Zab {
    type Config = Config;
    type Message = Message;
    type Timer = Timer;
    type Record = Record;

    const SOMETIMES: &'static [&'static str] = &["history truncated"];

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Cx<'_>) -> Self {
        let mut node = Self {
            config: *config,
            accepted: 0,
            accepted_from: cx.me(),
            current: 0,
            history: Vec::new(),
            phase: Phase::Looking,
            leader: None,
            commit: 0,
            values: BTreeMap::new(),
            sessions: BTreeMap::new(),
            digest: 0,
            nonce: 0,
            highest: 0,
            supporters: BTreeSet::new(),
            best: (0, 0, Vec::new()),
            peers: Vec::new(),
            unsynced: Vec::new(),
            established: false,
            round: 0,
            reads: Vec::new(),
            pending: BTreeSet::new(),
        };
        for record in disk.records {
            match record.clone() {
                Record::Accepted(epoch, from) => (node.accepted, node.accepted_from) = (epoch, from),
                Record::Truncate(len) => node.history.truncate(len),
                Record::Txn(txn) => node.history.push(txn),
                Record::Current(epoch) => node.current = epoch,
            }
        }
        if !disk.records.is_empty() {
            cx.sync();
        }
        if config.has("boot-delivers-history") {
            node.deliver(node.history.len(), cx);
        }
        node.arm(cx);
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Cx<'_>) {
        if !matches!(
            request.operation,
            Operation::Read | Operation::Write(_) | Operation::CompareAndSet { .. }
        ) {
            return cx.refuse(request.id, Refusal::Unsupported);
        }
        if self.config.has("follower-serves-reads")
            && self.phase == Phase::Following
            && request.operation.is_read()
        {
            let value = self.values.get(&request.key).cloned().unwrap_or_default();
            return cx.reply(request.id, Answer::Ok(Reply::Value(value)));
        }
        if self.phase != Phase::Leading {
            return cx.refuse(request.id, Refusal::NotLeader { leader: self.leader.map(|leader| leader.0) });
        }
        if request.operation == Operation::Read {
            self.round += 1;
            self.reads.push((self.round, request));
        } else {
            match self.sessions.get(&request.id.client) {
                Some((serial, reply)) if *serial == request.id.serial => {
                    return cx.reply(request.id, Answer::Ok(reply.clone()));
                }
                Some((serial, _)) if *serial > request.id.serial => return,
                _ => {}
            }
            if !self.pending.insert(request.id) {
                return;
            }
            let txn = Txn { epoch: self.accepted, request };
            self.history.push(txn.clone());
            self.unsynced.push((cx.append(Record::Txn(txn)), self.history.len()));
            cx.sync();
        }
        self.ping(cx);
        self.advance(cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Probe { nonce } => {
                let loyal = self.phase == Phase::Leading
                    || self.leader.is_some_and(|(_, heard)| cx.now() < heard + self.config.percent(100));
                if !loyal || self.config.has("no-loyalty") {
                    cx.send(from, Message::CEpoch { nonce, accepted: self.accepted });
                }
            }
            Message::CEpoch { nonce, accepted } => {
                if self.phase == Phase::Probing && nonce == self.nonce {
                    self.on_cepoch(from, accepted, cx);
                }
            }
            Message::NewEpoch { epoch, from: start } => {
                if epoch > self.accepted {
                    self.accept_epoch(epoch, from, cx);
                    if !(self.phase == Phase::Leading && self.config.has("leader-stays-in-new-epoch")) {
                        self.enter(Phase::Looking, cx);
                    }
                }
                if epoch == self.accepted
                    && (from == self.accepted_from || self.config.has("epoch-acknowledged-twice"))
                {
                    let suffix = self.history.get(start..).unwrap_or_default().to_vec();
                    let ack =
                        Message::AckEpoch { epoch, current: self.current, len: self.history.len(), suffix };
                    cx.send_after_sync(cx.appended(), from, ack);
                }
            }
            Message::AckEpoch { epoch, current, len, suffix } => {
                if self.phase == Phase::Discovering
                    && (epoch == self.accepted || self.config.has("stale-ack-epoch-counted"))
                {
                    let is_longer = len > self.best.1;
                    let is_tied = current == self.best.0 && self.config.has("epoch-alone-picks-history");
                    let is_newer = (current, len) > (self.best.0, self.best.1) && !is_tied;
                    let is_better =
                        if self.config.has("longest-history-wins") { is_longer } else { is_newer };
                    if is_better {
                        self.best = (current, len, suffix);
                    }
                    if self.supported(from, cx) {
                        self.lead(cx);
                    }
                }
            }
            Message::Join { epoch, commit } => {
                if self.phase == Phase::Leading
                    && epoch == self.accepted
                    && !(self.established && self.config.has("no-late-join"))
                {
                    let mut txns = self.history[commit..].to_vec();
                    if self.config.has("adopt-one-batch") {
                        txns.truncate(BATCH);
                    }
                    cx.send(from, Message::NewLeader { epoch, from: commit, txns });
                }
            }
            Message::NewLeader { epoch, from: start, txns } => {
                let is_new = self.current < epoch || self.config.has("history-adopted-twice");
                if self.follow(from, epoch, cx) && is_new && start == self.commit {
                    self.adopt(epoch, start, txns, cx);
                    self.ack(from, self.history.len(), 0, false, cx);
                }
            }
            Message::Propose { epoch, from: start, txns, commit, round } => {
                if !self.follow(from, epoch, cx) {
                    return;
                }
                if self.current < epoch {
                    if self.config.has("commit-beyond-adopted") {
                        self.deliver(commit.min(self.history.len()), cx);
                    }
                    return cx.send(from, Message::Join { epoch, commit: self.commit });
                }
                let start = if self.config.has("append-across-gap") && !txns.is_empty() {
                    start.min(self.history.len())
                } else {
                    start
                };
                let gap = start > self.history.len();
                let end = start + txns.len();
                if !gap && end > self.history.len() {
                    for txn in txns.into_iter().skip(self.history.len() - start) {
                        cx.append(Record::Txn(txn.clone()));
                        self.history.push(txn);
                    }
                    cx.sync();
                }
                self.deliver(commit.min(self.history.len()), cx);
                let len = if self.config.has("ack-echoes-proposal") { end } else { self.history.len() };
                self.ack(from, len, round, gap, cx);
            }
            Message::Ack { epoch, len, round, gap } => {
                if self.phase == Phase::Leading
                    && (epoch == self.accepted || self.config.has("ack-from-old-epoch"))
                {
                    let len = len.min(self.history.len());
                    let peer = &mut self.peers[from.0 as usize];
                    let progressed = Some(len) > peer.acked;
                    peer.heard = true;
                    peer.acked = peer.acked.max(Some(len));
                    peer.round = peer.round.max(round);
                    peer.next = if gap && !self.config.has("gap-not-repaired") {
                        peer.acked.unwrap_or(0)
                    } else {
                        peer.next.max(len)
                    };
                    if progressed && !gap && peer.next < self.history.len() {
                        self.propose(from, cx);
                    }
                    self.advance(cx);
                }
            }
            Message::Nack { accepted } => {
                if self.phase == Phase::Leading
                    && accepted > self.accepted
                    && !self.config.has("nack-ignored")
                {
                    self.enter(Phase::Looking, cx);
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, cx: &mut Cx<'_>) {
        match (timer, self.phase) {
            (Timer::Ping, Phase::Leading) => self.ping(cx),
            (Timer::Ping, _) => {}
            (Timer::Election, Phase::Leading) => {
                let heard = self
                    .peers
                    .iter_mut()
                    .filter_map(|peer| std::mem::take(&mut peer.heard).then_some(()))
                    .count();
                if heard + 1 > cx.nodes() / 2 || self.config.has("no-quorum-check") {
                    self.arm(cx);
                } else {
                    self.enter(Phase::Looking, cx);
                }
            }
            (Timer::Election, Phase::Probing) if self.config.has("probe-not-retried") => {}
            (Timer::Election, _) => {
                self.enter(Phase::Probing, cx);
                self.nonce = cx.random().bits();
                cx.multicast(Message::Probe { nonce: self.nonce });
                self.on_cepoch(cx.me(), self.accepted, cx);
            }
        }
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Cx<'_>) {
        if self.phase == Phase::Leading {
            let done = self.unsynced.iter().take_while(|(position, _)| *position <= synced).count();
            if let Some((_, len)) = self.unsynced.drain(..done).next_back() {
                self.peers[cx.me().0 as usize].acked = Some(len);
            }
            self.advance(cx);
        }
    }

    fn view(&self) -> View {
        let role = match self.phase {
            Phase::Leading => "leader",
            Phase::Following => "follower",
            Phase::Looking => "looking",
            Phase::Probing | Phase::Discovering => "candidate",
        };
        View { role, term: self.accepted, commit: self.commit as u64, ..View::default() }
    }

    fn state(&self, state: &mut State) {
        state.set("current epoch", self.current);
        let log = self.history.iter().enumerate();
        state.log(0, log.map(|(index, txn)| (index as u64 + 1, Datum::request(txn.epoch, &txn.request))));
    }

    fn summary(message: &Message) -> Summary {
        let summary = Summary::from_debug(message);
        match message {
            Message::Propose { epoch, from, txns, .. } | Message::NewLeader { epoch, from, txns } => {
                let entries = txns.iter().map(|txn| Datum::request(txn.epoch, &txn.request));
                summary.term(*epoch).entries((*from as u64 + 1..).zip(entries))
            }
            Message::Ack { epoch, len, .. } => summary.term(*epoch).with("up to", *len as u64),
            _ => summary,
        }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.values.iter().map(|(&key, value)| (key, value.clone())).collect()
    }

    fn claims(&self, message: &Message, to: NodeId, claim: &mut dyn FnMut(Claim)) {
        if !self.config.is_declared {
            return;
        }
        match *message {
            Message::AckEpoch { epoch, .. } => claim(Claim::Votes { term: epoch, candidate: to }),
            Message::Ack { epoch, len, .. } => claim(Claim::Holds { term: epoch, up_to: len as u64 }),
            Message::NewLeader { epoch, from, ref txns } => {
                claim(Claim::Holds { term: epoch, up_to: (from + txns.len()) as u64 })
            }
            Message::Propose { epoch, commit, .. } => {
                claim(Claim::Commits { term: epoch, up_to: commit as u64, holders: self.peers.len() });
            }
            _ => {}
        }
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        if !self.config.is_declared {
            return None;
        }
        match *message {
            Message::NewEpoch { epoch, .. } | Message::AckEpoch { epoch, .. } => Some(self.accepted >= epoch),
            Message::Ack { epoch, len, .. } => Some((self.current, self.history.len()) >= (epoch, len)),
            _ => None,
        }
    }

    fn quorums(&self, config: &Config, nodes: usize) -> Quorums {
        config.quorums(nodes / 2 + 1)
    }

    fn applied(&self) -> Option<Applied> {
        self.config.is_declared.then_some(Applied { changes: self.commit as u64, digest: self.digest })
    }
}
