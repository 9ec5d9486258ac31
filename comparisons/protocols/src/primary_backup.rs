//! Primary-backup replication with a view service, as in Vertical Paxos (Lamport, Malkhi and Zhou 2009).
//!
//! The last node is the view service. It names a primary and at most one backup, and promotes the backup only if the
//! primary has confirmed that the backup has its log.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use anachron::strategy::*;

use crate::Config;
use crate::store::{Store, is_supported};

pub const MODE: Mode =
    Mode { at_rest: Convergence::MayDiffer, goes_on: Some(RequiredLinks::All), ..Mode::BASE };
pub const DECLARED: Declared = Declared::new();

pub const BUGS: &[&str] = &[
    "promote-unconfirmed",
    "confirm-before-transfer",
    "stale-confirmation",
    "service-forgets-view",
    "replica-forgets-view",
    "backup-accepts-old-view",
    "ack-from-old-view",
    "ack-before-sync",
    "send-before-sync",
    "read-without-backup",
    "duplicate-transfer",
    "only-latest-deduplicated",
    "acknowledged-survives-view",
];

/// Bugs that were written without reading the fault generator.
pub const BLIND_BUGS: &[&str] = &[
    // One event or none.
    "overlap-appended",
    "primary-drops-silent-backup",
    "transfer-sent-once",
    // Several events.
    "read-before-replay",
    "round-restarts-at-zero",
    "alone-commits-unsynced",
    "confirmation-survives-view",
    "view-announced-before-sync",
    "transfer-keeps-own-prefix",
    "transfer-not-persisted",
    "older-view-entered",
    "service-restarts-confirmed",
    "read-shares-round",
];

/// Bugs that were written without reading the fault generator or the checks, and without running the search.
pub const UNSEEN_BUGS: &[&str] = &[
    // Several events.
    "pending-retry-acknowledged",
    "spare-promoted",
    "transfer-keeps-longer-tail",
    "transfer-replayed-as-append",
    "skipped-view-ignored",
    "alone-until-transfer",
];

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Membership {
    number: u64,
    primary: NodeId,
    backup: Option<NodeId>,
}

#[derive(Clone, Hash, Debug)]
pub enum Message {
    /// To the view service. A primary confirms a view once its backup has the log.
    Ping {
        confirmed: u64,
    },
    NewView(Membership),
    /// A transfer of the whole log if `start` is `None`.
    Replicate {
        view: Membership,
        start: Option<usize>,
        entries: Vec<Request>,
        round: u64,
    },
    Ack {
        view: u64,
        length: usize,
        round: u64,
    },
}

#[derive(Clone, Hash, Debug)]
pub enum Record {
    View(Membership),
    Transfer(u64, Vec<Request>),
    Entry(Request),
}

pub struct PrimaryBackup {
    config: Config,
    me: NodeId,
    view: Membership,
    log: Vec<Request>,
    /// The view whose primary has sent this node its log.
    transferred: u64,
    // The state of a primary.
    store: Store,
    applied: Applied,
    durable: usize,
    syncing: Vec<(Position, usize)>,
    acknowledged: Option<usize>,
    /// The number of timer ticks since the backup last answered.
    silent_ticks: u64,
    /// The latest view in which this node has sent its whole log.
    transfer_sent: u64,
    round: u64,
    confirmed_round: u64,
    /// Each read, with its round and the length of the log when it arrived.
    reads: Vec<(u64, usize, Request)>,
    pending: BTreeSet<RequestId>,
    // The state of the view service.
    heard: Vec<VirtualTime>,
    is_confirmed: bool,
}

type Cx<'a> = Context<'a, PrimaryBackup>;

fn service(cx: &Cx<'_>) -> NodeId {
    NodeId::from_index(cx.nodes() - 1)
}

impl PrimaryBackup {
    fn sync(&mut self, cx: &mut Cx<'_>) {
        self.syncing.push((cx.appended(), self.log.len()));
        cx.sync();
    }

    fn enter(&mut self, view: Membership, cx: &mut Cx<'_>) {
        let is_outdated = view.number < self.view.number && !self.config.has("older-view-entered");
        let is_too_new = view.number > self.view.number + 1 && self.config.has("skipped-view-ignored");
        if view.number == self.view.number || is_outdated || is_too_new {
            return;
        }
        self.view = view;
        if !self.config.has(if self.me == service(cx) {
            "service-forgets-view"
        } else {
            "replica-forgets-view"
        }) {
            cx.append(Record::View(view));
        }
        self.sync(cx);

        self.silent_ticks = 0;
        if !self.config.has("confirmation-survives-view") {
            self.is_confirmed = false;
        }
        if !self.config.has("acknowledged-survives-view") {
            self.acknowledged = None;
        }
        if view.primary != self.me {
            self.reads.clear();
            self.pending.clear();
        }
    }

    fn replicate(&mut self, cx: &mut Cx<'_>) {
        let Some(backup) = self.view.backup.filter(|_| self.view.primary == self.me) else { return };
        let start = self.acknowledged.map(|length| length.min(self.log.len()));
        if start.is_none() {
            if self.transfer_sent == self.view.number && self.config.has("transfer-sent-once") {
                return;
            }
            self.transfer_sent = self.view.number;
        }
        let entries = self.log[start.unwrap_or(0)..].to_vec();
        let message = Message::Replicate { view: self.view, start, entries, round: self.round };
        if self.config.has("send-before-sync") {
            cx.send(backup, message);
        } else {
            cx.send_after_sync(cx.appended(), backup, message);
        }
    }

    /// On the primary: executes what both nodes have stored, and serves the reads that the backup has confirmed.
    fn advance(&mut self, cx: &mut Cx<'_>) {
        if self.view.primary != self.me {
            return;
        }
        let gives_up = self.silent_ticks > 5 && self.config.has("primary-drops-silent-backup");
        let skips_wait = self.acknowledged.is_none() && self.config.has("alone-until-transfer");
        let is_alone = self.view.backup.is_none() || gives_up || skips_wait;
        let stored = if self.config.has("alone-commits-unsynced") { self.log.len() } else { self.durable };
        let committed = if is_alone { stored } else { self.durable.min(self.acknowledged.unwrap_or(0)) };
        for request in self.log.iter().take(committed).skip(self.applied.changes as usize) {
            let mut hasher = DefaultHasher::new();
            (self.applied.digest, request).hash(&mut hasher);
            self.applied = Applied { changes: self.applied.changes + 1, digest: hasher.finish() };
            let reply = self.store.execute(request, self.config.has("only-latest-deduplicated"));
            if self.pending.remove(&request.id) {
                cx.reply(request.id, reply.map_or(Answer::Unknown, Answer::Ok));
            }
        }

        let needs_no_round = is_alone || self.config.has("read-without-backup");
        self.reads.retain(|(round, length, read)| {
            let is_applied = *length as u64 <= self.applied.changes || self.config.has("read-before-replay");
            let is_ready = (needs_no_round || *round <= self.confirmed_round) && is_applied;
            if is_ready {
                cx.reply(read.id, Answer::Ok(self.store.read(read.key)));
            }
            !is_ready
        });
    }

    fn store_entries(&mut self, view: u64, start: Option<usize>, mut entries: Vec<Request>, cx: &mut Cx<'_>) {
        match start {
            None if self.transferred < view || self.config.has("duplicate-transfer") => {
                if self.config.has("transfer-keeps-own-prefix") {
                    let shared = self.log.len().min(entries.len());
                    entries[..shared].clone_from_slice(&self.log[..shared]);
                }
                if self.config.has("transfer-keeps-longer-tail") {
                    entries.extend_from_slice(self.log.get(entries.len()..).unwrap_or_default());
                }
                if !self.config.has("transfer-not-persisted") {
                    cx.append(Record::Transfer(view, entries.clone()));
                }
                self.transferred = view;
                self.log = entries;
                self.durable = 0;
                self.syncing.clear();
            }
            _ => {
                let Some(known) = self.log.len().checked_sub(start.unwrap_or(0)) else { return };
                let known = if self.config.has("overlap-appended") { 0 } else { known };
                for entry in entries.into_iter().skip(known) {
                    cx.append(Record::Entry(entry.clone()));
                    self.log.push(entry);
                }
            }
        }
        self.sync(cx);
    }

    /// On the view service: replaces a node that has been silent for too long.
    fn review(&mut self, cx: &mut Cx<'_>) {
        let now = cx.now();
        let is_alive = |node: &NodeId| now < self.heard[node.index()] + self.config.percent(130);
        let spare = |primary: NodeId| cx.peers().find(|node| *node != primary && is_alive(node));

        let Membership { number, primary, backup } = self.view;
        let may_promote = self.is_confirmed || self.config.has("promote-unconfirmed");
        let (primary, backup) = match backup.filter(is_alive) {
            Some(backup) if !is_alive(&primary) && may_promote => (backup, spare(backup)),
            None if is_alive(&primary) => (primary, spare(primary)),
            None if self.config.has("spare-promoted") => {
                let Some(successor) = spare(primary) else { return };
                (successor, spare(successor))
            }
            _ => return,
        };
        if (primary, backup) != (self.view.primary, self.view.backup) {
            self.enter(Membership { number: number + 1, primary, backup }, cx);
        }
    }
}

impl Replica for PrimaryBackup {
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Record = Record;

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Cx<'_>) -> Self {
        let mut node = Self {
            config: *config,
            me: cx.me(),
            view: Membership { number: 1, primary: NodeId(0), backup: Some(NodeId(1)) },
            log: Vec::new(),
            transferred: 0,
            store: Store::default(),
            applied: Applied::default(),
            durable: 0,
            syncing: Vec::new(),
            acknowledged: None,
            silent_ticks: 0,
            transfer_sent: 0,
            // The rounds of an earlier boot must not confirm a read.
            round: if config.has("round-restarts-at-zero") { 0 } else { cx.random().bits() >> 1 },
            confirmed_round: 0,
            reads: Vec::new(),
            pending: BTreeSet::new(),
            heard: vec![cx.now(); cx.nodes()],
            is_confirmed: false,
        };
        for record in disk.records {
            match record.clone() {
                Record::View(view) => node.view = view,
                Record::Transfer(view, log) if config.has("transfer-replayed-as-append") => {
                    node.transferred = view;
                    node.log.extend(log);
                }
                Record::Transfer(view, log) => (node.transferred, node.log) = (view, log),
                Record::Entry(entry) => node.log.push(entry),
            }
        }
        if config.has("service-restarts-confirmed") && node.me == service(cx) {
            node.is_confirmed = !disk.records.is_empty();
        }
        node.sync(cx);
        cx.set_timer((), config.percent(25));
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Cx<'_>) {
        if !is_supported(&request) {
            return cx.refuse(request.id, Refusal::Unsupported);
        }
        if self.view.primary != self.me {
            return cx.refuse(request.id, Refusal::NotLeader { leader: Some(self.view.primary) });
        }
        if request.operation.is_read() {
            if self.reads.is_empty() || !self.config.has("read-shares-round") {
                self.round += 1;
            }
            self.reads.push((self.round, self.log.len(), request));
        } else if self.pending.insert(request.id) {
            cx.append(Record::Entry(request.clone()));
            self.log.push(request);
            self.sync(cx);
        } else if matches!(request.operation, Operation::Write(_))
            && self.config.has("pending-retry-acknowledged")
        {
            self.pending.remove(&request.id);
            cx.reply(request.id, Answer::Ok(Reply::Done));
        }
        self.replicate(cx);
        self.advance(cx);
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Ping { confirmed } => {
                self.heard[from.index()] = cx.now();
                let is_current =
                    confirmed == self.view.number || confirmed > 0 && self.config.has("stale-confirmation");
                self.is_confirmed |= from == self.view.primary && is_current;
                if self.config.has("view-announced-before-sync") {
                    cx.send(from, Message::NewView(self.view));
                } else {
                    cx.send_after_sync(cx.appended(), from, Message::NewView(self.view));
                }
            }
            Message::NewView(view) => self.enter(view, cx),
            Message::Replicate { view, start, entries, round } => {
                self.enter(view, cx);
                if view != self.view && !self.config.has("backup-accepts-old-view") {
                    return;
                }
                let before = cx.appended();
                self.store_entries(view.number, start, entries, cx);
                let position = if self.config.has("ack-before-sync") { before } else { cx.appended() };
                cx.send_after_sync(
                    position,
                    from,
                    Message::Ack { view: view.number, length: self.log.len(), round },
                );
            }
            Message::Ack { view, length, round } => {
                if view == self.view.number || self.config.has("ack-from-old-view") {
                    self.silent_ticks = 0;
                    self.acknowledged = self.acknowledged.max(Some(length));
                    if round <= self.round && self.round - round < 1 << 32 {
                        self.confirmed_round = self.confirmed_round.max(round);
                    }
                    self.advance(cx);
                }
            }
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        cx.set_timer((), self.config.percent(25));
        if self.me == service(cx) {
            return self.review(cx);
        }
        self.silent_ticks += 1;
        let is_ready = self.acknowledged.is_some() || self.config.has("confirm-before-transfer");
        let confirmed = if is_ready { self.view.number } else { 0 };
        cx.send_after_sync(cx.appended(), service(cx), Message::Ping { confirmed });
        self.replicate(cx);
    }

    fn on_synced(&mut self, synced: Position, cx: &mut Cx<'_>) {
        let done = self.syncing.iter().take_while(|(position, _)| *position <= synced).count();
        if let Some((_, length)) = self.syncing.drain(..done).next_back() {
            self.durable = length;
        }
        self.advance(cx);
    }

    fn view(&self) -> View {
        let role = if self.view.primary == self.me { "primary" } else { "other" };
        View { role, term: self.view.number, commit: self.applied.changes, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.store.values.clone().into_iter().collect()
    }

    fn applied(&self) -> Option<Applied> {
        self.config.is_declared.then_some(self.applied)
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        if !self.config.is_declared {
            return None;
        }
        let Message::Ack { view, length, .. } = *message else { return None };
        Some((self.transferred, self.log.len()) >= (view, length))
    }

    fn quorums(&self, config: &Config, _: usize) -> Quorums {
        let members = if self.view.backup.is_some() { 2 } else { 1 };
        config.quorums(members)
    }

    fn may_promote(&self, node: NodeId) -> bool {
        self.config.is_declared && self.is_confirmed && self.view.backup == Some(node)
    }

    fn log_length(&self) -> Option<u64> {
        self.config.is_declared.then_some(self.log.len() as u64)
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        if !self.config.is_declared {
            return;
        }
        match message {
            Message::Ack { view, length, .. } => claim(Claim::Holds { term: *view, up_to: *length as u64 }),
            Message::NewView(view) => claim(Claim::Holds { term: view.number, up_to: 0 }),
            Message::Ping { .. } | Message::Replicate { .. } => {}
        }
    }
}
