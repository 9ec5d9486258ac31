//! A single-node harness for unit tests, which feeds inputs to a Raft node and collects its effects.

use anachron_node::{
    Answer, Context, ContextParts, Disk, Effect, Position, Random, Replica, Request, RequestId,
};
use anachron_vocabulary::{ClientId, Key, NodeId, Operation, VirtualDuration, VirtualTime};

use super::{
    AppendEntries, AppendOutcome, Command, Config, Entries, Entry, Index, InjectedBug, InjectedBugs, Message,
    Raft, Record, Round, Term, Timer,
};

/// Returns the settings of the original paper with `bug` injected.
pub(super) fn config_with_bug(bug: InjectedBug) -> Config {
    Config { weakenings: InjectedBugs::NONE.with(bug), ..Config::original() }
}

/// A Raft node and its journal. Syncs complete only when the test calls `sync`.
pub(super) struct TestNode {
    pub(super) raft: Raft,
    pub(super) journal: Vec<Record>,
    config: Config,
    me: NodeId,
    nodes: u16,
    appended: Position,
    random: Random,
    now: VirtualTime,
    awaiting_sync: Vec<(Position, Effect<Raft>)>,
    /// The messages sent since the last call to `take_sent`.
    sent: Vec<(NodeId, Message)>,
    responses: Vec<(RequestId, Answer)>,
}

impl TestNode {
    /// Boots node 0 of `nodes` from `journal`, and syncs the journal.
    pub(super) fn new(nodes: u16, config: Config, journal: Vec<Record>) -> Self {
        let mut node = Self::new_unsynced(nodes, config, journal);
        node.sync();
        node
    }

    /// Like [`Self::new`], but without syncing the recovered journal.
    pub(super) fn new_unsynced(nodes: u16, config: Config, journal: Vec<Record>) -> Self {
        let me = NodeId(0);
        let mut appended = Position(journal.len() as u64);
        let mut random = Random::new(0, 0);
        let mut effects = Vec::new();
        let mut cx = Context::new(ContextParts {
            node: me,
            nodes,
            now: VirtualTime::ZERO,
            wall_clock: 0,
            observed: false,
            appended: &mut appended,
            random: &mut random,
            effects: &mut effects,
        });
        let raft = Raft::boot(&config, Disk { records: &journal, torn_tail: false }, &mut cx);
        let (awaiting_sync, sent, responses) = (Vec::new(), Vec::new(), Vec::new());
        let now = VirtualTime::ZERO;
        let mut node =
            Self { raft, journal, config, me, nodes, appended, random, now, awaiting_sync, sent, responses };
        node.apply_effects(effects);
        node
    }

    /// Crashes the node and reboots it from the first `record_count` records of its journal.
    pub(super) fn restart(&mut self, record_count: usize) {
        let journal = self.journal[..record_count].to_vec();
        *self = Self::new(self.nodes, self.config.clone(), journal);
    }

    /// Runs one step. Use `take_sent` and `take_responses` to inspect its output.
    pub(super) fn step(&mut self, input: impl FnOnce(&mut Raft, &mut Context<'_, Raft>)) {
        let mut effects = Vec::new();
        let mut cx = Context::new(ContextParts {
            node: self.me,
            nodes: self.nodes,
            now: self.now,
            wall_clock: 0,
            observed: true,
            appended: &mut self.appended,
            random: &mut self.random,
            effects: &mut effects,
        });
        input(&mut self.raft, &mut cx);
        self.apply_effects(effects);
    }

    fn apply_effects(&mut self, effects: Vec<Effect<Raft>>) {
        for effect in effects {
            match effect {
                Effect::Send { to, message } => self.sent.push((to, message)),
                Effect::Reply { to, answer: response } => self.responses.push((to, response)),
                Effect::SendAfterSync { position, .. } => self.awaiting_sync.push((position, effect)),
                Effect::Append(record) => self.journal.push(record),
                Effect::Multicast { .. } | Effect::ReplyAfterSync { .. } => {
                    panic!("Raft does not use these effects")
                }
                Effect::Broken { .. }
                | Effect::SetTimer { .. }
                | Effect::CancelTimer { .. }
                | Effect::Sync
                | Effect::Note(_) => {}
            }
        }
    }

    /// Advances the node's clock.
    pub(super) fn advance(&mut self, by: VirtualDuration) {
        self.now += by;
    }

    /// Makes every record appended so far durable, and releases the messages that were waiting for a sync.
    pub(super) fn sync(&mut self) {
        let position = self.appended;
        for (_, effect) in std::mem::take(&mut self.awaiting_sync) {
            let Effect::SendAfterSync { to, message, .. } = effect else {
                unreachable!("only `SendAfterSync` effects wait for a sync")
            };
            self.sent.push((to, message));
        }
        self.step(|raft, cx| raft.on_synced(position, cx));
    }

    pub(super) fn receive(&mut self, from: u16, message: Message) {
        self.step(|raft, cx| raft.on_message(NodeId(from), message, cx));
    }

    /// Fires a timer. For the heartbeat timer, first advances the clock by one interval.
    pub(super) fn fire_timer(&mut self, timer: Timer) {
        if timer == Timer::Heartbeat {
            self.advance(self.config.heartbeat_interval);
        }
        self.step(|raft, cx| raft.on_timer(timer, cx));
    }

    pub(super) fn request(&mut self, serial: u64, operation: Operation) {
        let request = Request { id: id(serial), key: Key(0), operation };
        self.step(|raft, cx| raft.on_client(request, cx));
    }

    /// Starts an election and delivers votes from node 1 onwards until the node is the leader.
    pub(super) fn elect(&mut self) {
        self.fire_timer(Timer::Election);
        self.sync();
        let term = self.raft.term();
        for voter in 1..self.nodes {
            if !self.raft.is_leader() {
                self.receive(voter, Message::Vote { term, granted: true });
            }
        }
        assert!(self.raft.is_leader());
        self.sync();
        self.take_sent();
    }

    /// Takes the messages sent since the last call.
    pub(super) fn take_sent(&mut self) -> Vec<(NodeId, Message)> {
        std::mem::take(&mut self.sent)
    }

    /// Takes the client responses sent since the last call, with their serial numbers.
    pub(super) fn take_responses(&mut self) -> Vec<(u64, Answer)> {
        std::mem::take(&mut self.responses).into_iter().map(|(id, response)| (id.serial, response)).collect()
    }

    /// Returns the term of each log entry.
    pub(super) fn terms(&self) -> Vec<u64> {
        self.raft.log().entries().iter().map(|entry| entry.term.0).collect()
    }

    /// Takes the sent messages and returns the outcome of the `AppendReply`, or `None` if nothing was sent.
    /// Panics if anything other than a single `AppendReply` was sent.
    pub(super) fn take_append_outcome(&mut self) -> Option<AppendOutcome> {
        match self.take_sent().as_slice() {
            [(_, Message::AppendReply { outcome, .. })] => Some(*outcome),
            [] => None,
            other => panic!("expected at most one AppendReply: {other:?}"),
        }
    }
}

/// Returns a request ID for client 0.
pub(super) fn id(serial: u64) -> RequestId {
    RequestId { client: ClientId(0), serial }
}

/// Returns a journal with the current term `term` and one entry for each of `terms`.
pub(super) fn journal(term: u64, terms: &[u64]) -> Vec<Record> {
    let mut journal = vec![Record::Vote { term: Term(term), voted_for: None }];
    journal.extend(terms.iter().map(|&term| Record::Append(no_op(term))));
    journal
}

/// Returns a no-op entry.
pub(super) fn no_op(term: u64) -> Entry {
    Entry { term: Term(term), command: Command::NoOp }
}

/// Returns an `AppendEntries` from the leader of `term`, with entries of the given terms after `previous`
/// (index, term).
pub(super) fn append(term: u64, previous: (u64, u64), entries: &[u64], commit: u64) -> Message {
    let entries: Vec<_> = entries.iter().map(|&term| no_op(term)).collect();
    Message::AppendEntries(AppendEntries {
        term: Term(term),
        previous_index: Index(previous.0),
        previous_term: Term(previous.1),
        entries: Entries::new(&entries),
        commit: Index(commit),
        round: Round(0),
    })
}

/// Returns a follower's acknowledgement of the entries up to `index`.
pub(super) fn matched(term: u64, index: u64) -> Message {
    let outcome = AppendOutcome::Matched { index: Index(index) };
    Message::AppendReply { term: Term(term), round: Round(0), outcome }
}
