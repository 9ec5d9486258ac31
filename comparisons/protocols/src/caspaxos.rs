//! CASPaxos (Rystsov 2018): every node proposes, and each key is one instance of Paxos whose value is the whole state.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use anachron::strategy::*;

use crate::Config;
use crate::store::{Store, is_supported};

pub const MODE: Mode =
    Mode { at_rest: Convergence::MayDiffer, goes_on: Some(RequiredLinks::Hub), ..Mode::BASE };
pub const DECLARED: Declared = Declared::new();

pub const BUGS: &[&str] = &[
    "promise-not-persisted",
    "promise-before-sync",
    "accepted-before-sync",
    "accept-does-not-promise",
    "round-reused-after-restart",
    "stale-promise-counted",
    "stale-accepted-counted",
    "duplicate-counted",
    "first-value-wins",
    "read-skips-accept",
    "half-is-majority",
    "ballot-ignores-node",
    "no-retry-after-loss",
];

/// Bugs that were written without reading the fault generator.
pub const BLIND_BUGS: &[&str] = &[
    // One event or none.
    "promise-reports-last-promise",
    "promise-counted-as-accepted",
    "no-retry-after-rejection",
    "accept-ignores-promise",
    "read-joins-second-phase",
    // Several events.
    "sessions-not-persisted",
    "same-state-keeps-ballot",
    "replayed-promise-erases-state",
    "replayed-promise-raises-accepted",
    "best-compares-rounds",
    "promises-survive-retry",
    "retry-skips-prepare",
    "retry-answered-by-acceptor",
];

/// Bugs that were written without reading the fault generator or the checks, and without running the search.
pub const UNSEEN_BUGS: &[&str] = &[
    // One event or none.
    "proposer-counts-itself",
    "timeout-refuses-requests",
    // Several events.
    "rejection-lowers-round",
    "tied-promise-not-persisted",
    "duplicate-accept-answered-early",
    "equal-states-skip-accept",
];

type Ballot = (u64, NodeId);

#[derive(Clone, Hash, Debug)]
pub enum Message {
    Prepare { key: Key, ballot: Ballot },
    Promise { key: Key, ballot: Ballot, accepted: Option<Ballot>, state: Store },
    Accept { key: Key, ballot: Ballot, state: Store },
    Accepted { key: Key, ballot: Ballot },
    Rejected { key: Key, ballot: Ballot, round: u64 },
}

#[derive(Clone, Hash, Debug)]
pub enum Record {
    Round(u64),
    Promised(Key, Ballot),
    Accepted(Key, Ballot, Store),
}

#[derive(Default)]
struct Acceptor {
    promised: Option<Ballot>,
    accepted: Option<Ballot>,
    state: Store,
}

/// An attempt to execute the requests that were waiting when its promises arrived.
struct Attempt {
    ballot: Ballot,
    votes: Vec<NodeId>,
    best: Option<(Option<Ballot>, Store)>,
    /// Whether the promises so far have reported different states.
    states_differ: bool,
    /// The replies, once the attempt is in its second phase.
    replies: Option<Vec<(RequestId, Option<Reply>)>>,
    /// The state that the second phase proposes.
    proposed: Option<Store>,
}

pub struct CasPaxos {
    config: Config,
    round: u64,
    acceptors: BTreeMap<Key, Acceptor>,
    waiting: BTreeMap<Key, VecDeque<Request>>,
    attempts: BTreeMap<Key, Attempt>,
}

type Cx<'a> = Context<'a, CasPaxos>;

impl CasPaxos {
    fn send_to_all(message: &Message, cx: &mut Cx<'_>) {
        for node in (0..cx.nodes()).map(NodeId::from_index) {
            cx.send_after_sync(cx.appended(), node, message.clone());
        }
    }

    fn prepare(&mut self, key: Key, cx: &mut Cx<'_>) {
        let previous = self.attempts.remove(&key);
        if self.waiting.get(&key).is_none_or(VecDeque::is_empty) {
            return cx.cancel_timer(key);
        }

        self.round += 1;
        if !self.config.has("round-reused-after-restart") {
            cx.append(Record::Round(self.round));
            cx.sync();
        }
        let ballot = (self.round, cx.me());
        let attempt = match previous {
            Some(old) if old.replies.is_none() && self.config.has("promises-survive-retry") => {
                Attempt { ballot, ..old }
            }
            Some(old) if old.replies.is_some() && self.config.has("retry-skips-prepare") => {
                Attempt { ballot, votes: Vec::new(), ..old }
            }
            _ => Attempt {
                ballot,
                votes: Vec::new(),
                best: None,
                states_differ: false,
                replies: None,
                proposed: None,
            },
        };
        let message = match attempt.proposed.clone() {
            Some(state) => Message::Accept { key, ballot, state },
            None => Message::Prepare { key, ballot },
        };
        self.attempts.insert(key, attempt);
        Self::send_to_all(&message, cx);
        if !self.config.has("no-retry-after-loss") {
            let timeout = cx.random().between(self.config.percent(70), self.config.percent(140));
            cx.set_timer(key, timeout);
        }
    }

    /// Returns the acceptor of a key, or rejects a ballot that is below its promise.
    fn admit(&mut self, key: Key, ballot: Ballot, from: NodeId, cx: &mut Cx<'_>) -> Option<&mut Acceptor> {
        let ignores_node = self.config.has("ballot-ignores-node");
        let acceptor = self.acceptors.entry(key).or_default();
        match acceptor.promised {
            Some(promised) if promised.0 > ballot.0 || promised > ballot && !ignores_node => {
                cx.send(from, Message::Rejected { key, ballot, round: promised.0 });
                None
            }
            _ => Some(acceptor),
        }
    }

    /// Counts a vote, and returns whether the attempt has a quorum.
    fn count(config: &Config, attempt: &mut Attempt, from: NodeId, nodes: usize) -> bool {
        if !attempt.votes.contains(&from) || config.has("duplicate-counted") {
            attempt.votes.push(from);
        }
        attempt.votes.len() >= if config.has("half-is-majority") { nodes.div_ceil(2) } else { nodes / 2 + 1 }
    }

    fn on_promise(&mut self, key: Key, from: NodeId, promise: (Option<Ballot>, Store), cx: &mut Cx<'_>) {
        let Some(attempt) = self.attempts.get_mut(&key).filter(|attempt| attempt.replies.is_none()) else {
            return;
        };
        attempt.states_differ |= attempt.best.as_ref().is_some_and(|best| best.1 != promise.1);
        let keeps_first = self.config.has("first-value-wins");
        let breaks_ties = !self.config.has("best-compares-rounds");
        let rank = |ballot: Option<Ballot>| ballot.map(|(round, node)| (round, breaks_ties.then_some(node)));
        if attempt
            .best
            .as_ref()
            .is_none_or(|best| rank(promise.0) > rank(best.0) && !(keeps_first && best.0.is_some()))
        {
            attempt.best = Some(promise);
        }
        if !Self::count(&self.config, attempt, from, cx.nodes()) {
            return;
        }

        let (_, mut state) = attempt.best.take().expect("a promise has arrived");
        let requests = &self.waiting[&key];
        attempt.replies =
            Some(requests.iter().map(|request| (request.id, state.execute(request, false))).collect());
        attempt.votes.clear();
        let skips_accept = self.config.has("read-skips-accept")
            || !attempt.states_differ && self.config.has("equal-states-skip-accept");
        if skips_accept && requests.iter().all(|request| request.operation.is_read()) {
            return self.finish(key, cx);
        }
        if self.config.has("proposer-counts-itself") {
            attempt.votes.push(cx.me());
        }
        attempt.proposed = Some(state.clone());
        Self::send_to_all(&Message::Accept { key, ballot: attempt.ballot, state }, cx);
    }

    fn finish(&mut self, key: Key, cx: &mut Cx<'_>) {
        let replies = self.attempts.remove(&key).and_then(|attempt| attempt.replies).unwrap_or_default();
        let done: BTreeSet<RequestId> = replies.iter().map(|(id, _)| *id).collect();
        self.waiting.entry(key).or_default().retain(|request| !done.contains(&request.id));
        for (id, reply) in replies {
            cx.reply(id, reply.map_or(Answer::Unknown, Answer::Ok));
        }
        self.prepare(key, cx);
    }
}

impl Replica for CasPaxos {
    type Config = Config;
    type Message = Message;
    type Timer = Key;
    type Record = Record;

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Cx<'_>) -> Self {
        let mut round = 0;
        let mut acceptors: BTreeMap<Key, Acceptor> = BTreeMap::new();
        for record in disk.records {
            match record.clone() {
                Record::Round(used) => round = used,
                Record::Promised(key, ballot) => {
                    let acceptor = acceptors.entry(key).or_default();
                    if config.has("replayed-promise-erases-state") {
                        *acceptor = Acceptor::default();
                    }
                    if config.has("replayed-promise-raises-accepted") {
                        acceptor.accepted = Some(ballot);
                    }
                    acceptor.promised = Some(ballot);
                }
                Record::Accepted(key, ballot, state) => {
                    acceptors.insert(key, Acceptor { promised: Some(ballot), accepted: Some(ballot), state });
                }
            }
        }
        cx.sync();
        Self { config: *config, round, acceptors, waiting: BTreeMap::new(), attempts: BTreeMap::new() }
    }

    fn on_client(&mut self, request: Request, cx: &mut Cx<'_>) {
        if !is_supported(&request) {
            return cx.refuse(request.id, Refusal::Unsupported);
        }
        let key = request.key;
        if self.config.has("retry-answered-by-acceptor")
            && let Some(acceptor) = self.acceptors.get(&key)
            && let Some((serial, reply)) = acceptor.state.sessions.get(&request.id.client)
            && *serial == request.id.serial
        {
            return cx.reply(request.id, Answer::Ok(reply.clone()));
        }
        if self.config.has("read-joins-second-phase")
            && request.operation.is_read()
            && let Some(Attempt { replies: Some(replies), proposed: Some(state), .. }) =
                self.attempts.get_mut(&key)
            && replies.iter().all(|(id, _)| *id != request.id)
        {
            replies.push((request.id, Some(state.read(key))));
        }

        let waiting = self.waiting.entry(key).or_default();
        if waiting.iter().all(|other| other.id != request.id) {
            waiting.push_back(request);
        }
        if waiting.len() == 1 && !self.attempts.contains_key(&key) {
            self.prepare(key, cx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        let config = self.config;
        let current = |key: &Key| self.attempts.get(key).map(|attempt| attempt.ballot);
        match message {
            Message::Prepare { key, ballot } => {
                let Some(acceptor) = self.admit(key, ballot, from, cx) else { return };
                let accepted = if config.has("promise-reports-last-promise") {
                    acceptor.promised
                } else {
                    acceptor.accepted
                };
                let is_tied = acceptor.promised.is_some_and(|promised| promised.0 == ballot.0);
                let skips_record = config.has("promise-not-persisted")
                    || is_tied && config.has("tied-promise-not-persisted");
                acceptor.promised = Some(ballot);
                let before = cx.appended();
                if !skips_record {
                    cx.append(Record::Promised(key, ballot));
                    cx.sync();
                }
                let position = if config.has("promise-before-sync") { before } else { cx.appended() };
                let state = acceptor.state.clone();
                cx.send_after_sync(position, from, Message::Promise { key, ballot, accepted, state });
            }
            Message::Accept { key, ballot, mut state } => {
                let acceptor = if config.has("accept-ignores-promise") {
                    Some(self.acceptors.entry(key).or_default())
                        .filter(|acceptor| acceptor.accepted <= Some(ballot))
                } else {
                    self.admit(key, ballot, from, cx)
                };
                let Some(acceptor) = acceptor else { return };
                if acceptor.accepted == Some(ballot) && config.has("duplicate-accept-answered-early") {
                    return cx.send(from, Message::Accepted { key, ballot });
                }
                if !config.has("accept-does-not-promise") {
                    acceptor.promised = Some(ballot);
                }
                if config.has("same-state-keeps-ballot") && acceptor.state == state {
                    return cx.send_after_sync(cx.appended(), from, Message::Accepted { key, ballot });
                }
                acceptor.accepted = Some(ballot);
                acceptor.state = state.clone();
                if config.has("sessions-not-persisted") {
                    state.sessions.clear();
                }
                let before = cx.appended();
                cx.append(Record::Accepted(key, ballot, state));
                cx.sync();
                let position = if config.has("accepted-before-sync") { before } else { cx.appended() };
                cx.send_after_sync(position, from, Message::Accepted { key, ballot });
            }
            Message::Promise { key, ballot, .. }
                if config.has("promise-counted-as-accepted")
                    && self.attempts.get(&key).is_some_and(|attempt| attempt.replies.is_some()) =>
            {
                self.on_message(from, Message::Accepted { key, ballot }, cx);
            }
            Message::Promise { key, ballot, accepted, state } => {
                if current(&key) == Some(ballot) || config.has("stale-promise-counted") {
                    self.on_promise(key, from, (accepted, state), cx);
                }
            }
            Message::Accepted { key, ballot } => {
                if let Some(attempt) = self.attempts.get_mut(&key)
                    && attempt.replies.is_some()
                    && (attempt.ballot == ballot || config.has("stale-accepted-counted"))
                    && Self::count(&config, attempt, from, cx.nodes())
                {
                    self.finish(key, cx);
                }
            }
            Message::Rejected { key, ballot, round } => {
                if current(&key) == Some(ballot) {
                    self.attempts.remove(&key);
                    let backoff = cx.random().between(config.percent(1), config.percent(40));
                    if config.has("no-retry-after-rejection") {
                        cx.cancel_timer(key);
                    } else {
                        cx.set_timer(key, backoff);
                    }
                }
                self.round = if config.has("rejection-lowers-round") { round } else { self.round.max(round) };
            }
        }
    }

    fn on_timer(&mut self, key: Key, cx: &mut Cx<'_>) {
        if self.config.has("timeout-refuses-requests") && self.attempts.contains_key(&key) {
            for request in self.waiting.remove(&key).unwrap_or_default() {
                cx.refuse(request.id, Refusal::NoQuorum);
            }
        }
        self.prepare(key, cx);
    }

    fn view(&self) -> View {
        View { role: "replica", ..View::default() }
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        if !self.config.is_declared {
            return None;
        }
        let promised = |key| self.acceptors.get(&key).and_then(|acceptor| acceptor.promised);
        let accepted = |key| self.acceptors.get(&key).and_then(|acceptor| acceptor.accepted);
        match *message {
            Message::Prepare { ballot, .. } => Some(self.round >= ballot.0),
            Message::Promise { key, ballot, .. } => Some(promised(key) >= Some(ballot)),
            Message::Accepted { key, ballot } => Some(promised(key).min(accepted(key)) >= Some(ballot)),
            Message::Accept { .. } | Message::Rejected { .. } => None,
        }
    }

    fn quorums(&self, config: &Config, nodes: usize) -> Quorums {
        config.quorums(nodes / 2 + 1)
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.acceptors.values().flat_map(|acceptor| acceptor.state.values.clone()).collect()
    }
}
