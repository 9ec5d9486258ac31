//! Simple Bipartisan Paxos (Whittaker et al. 2020): consensus without a leader or a single log.
//!
//! The node that receives a request creates an instance for it, collects the instance's dependencies from a majority,
//! and has both decided by one run of Paxos. Any node recovers an instance that stays undecided, with a no-op if it
//! finds no accepted command. Every node executes the dependency graph, one strongly connected component at a time.
//!
//! The instances that one node creates for one key form a *lane*, in which each depends on those before it. A set of
//! dependencies is therefore one prefix of each lane, and its size does not grow.
//!
//! Two majorities intersect, so of any two updates of a key, one depends on the other, and all nodes order them alike.
//! A node responds only after execution, when all that the instance depends on is decided. A later request can thus
//! never be ordered before it.

use std::collections::{BTreeMap, BTreeSet};

use anachron::strategy::*;

use crate::Config;
use crate::store::{Store, is_supported};

pub const MODE: Mode = Mode { goes_on: Some(RequiredLinks::Majority), ..Mode::BASE };
pub const DECLARED: Declared = Declared::new().checks(&[Check::CatchUp, Check::Completion]);

/// Bugs that were written without reading the fault generator or the checks, and without running the search.
pub const UNSEEN_BUGS: &[&str] = &[
    // One event or none.
    "last-reply-sets-dependencies",
    "sessions-shared-across-keys",
    "only-accepted-recovered",
    "noop-acknowledged",
    "write-acknowledged-at-commit",
    // Several events.
    "instance-sent-before-sync",
    "conflicts-not-replayed",
    "recovery-adds-dependencies",
    "owner-skips-prepare",
    "replay-in-journal-order",
    "accepted-loses-dependencies",
    "commit-keeps-accepted-command",
];

/// The number of decisions of one lane that a node sends in response to a `Status`.
const BATCH: usize = 32;

/// A round and its proposer. Round zero belongs to the instance's owner, and needs no first phase.
type Ballot = (u64, NodeId);

/// The length of a prefix of each lane of a key.
type Prefixes = Vec<usize>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Instance {
    key: Key,
    index: usize,
    owner: NodeId,
}

/// The value of an instance. Without a request, it is a no-op.
#[derive(Clone, PartialEq, Hash, Debug)]
pub struct Command {
    request: Option<Request>,
    dependencies: Prefixes,
}

#[derive(Clone, Hash, Debug)]
pub enum Message {
    Collect { instance: Instance, is_update: bool },
    Dependencies { instance: Instance, updates: Prefixes },
    Prepare { instance: Instance, ballot: Ballot },
    Promise { instance: Instance, ballot: Ballot, accepted: Option<(Ballot, Command)> },
    Accept { instance: Instance, ballot: Ballot, command: Command },
    Accepted { instance: Instance, ballot: Ballot },
    Rejected { instance: Instance, promised: Ballot },
    Commit(Vec<(Instance, Command)>),
    Status { decided: BTreeMap<Key, Prefixes> },
}

#[derive(Clone, Hash, Debug)]
pub enum Record {
    Created(Instance),
    Update(Instance),
    Promised(Instance, Ballot),
    Accepted(Instance, Ballot, Command),
    Decided(Instance, Command),
}

#[derive(Default)]
struct Slot {
    promised: Option<Ballot>,
    accepted: Option<(Ballot, Command)>,
    decided: Option<Command>,
}

/// The instances of one key.
struct Graph {
    lanes: Vec<Vec<Slot>>,
    /// Covers every update whose dependencies this node has reported. Only its owner evaluates a read, so no other
    /// instance has to depend on one.
    updates: Prefixes,
    executed: Prefixes,
}

enum Phase {
    Collecting(Command),
    Preparing(Ballot, Option<(Ballot, Command)>),
    Accepting(Ballot, Command),
}

/// The proposer's state for an instance that this node knows of, but has no decision for.
struct Undecided {
    /// The time at which to repeat the phase, or to start a recovery if there is none.
    due: VirtualTime,
    /// The highest round that this node has heard of.
    round: u64,
    phase: Option<Phase>,
    votes: BTreeSet<NodeId>,
}

pub struct BPaxos {
    config: Config,
    graphs: BTreeMap<Key, Graph>,
    /// Nodes interleave keys differently, so each key has its own sessions.
    stores: BTreeMap<Key, Store>,
    undecided: BTreeMap<Instance, Undecided>,
    /// The requests that await a response from this node.
    pending: BTreeMap<Instance, Request>,
    executed: u64,
}

type Cx<'a> = Context<'a, BPaxos>;

fn merge(prefixes: &mut [usize], other: &[usize]) {
    for (length, other) in prefixes.iter_mut().zip(other) {
        *length = (*length).max(*other);
    }
}

/// Returns the time until which to leave an instance to its proposer. Later rounds wait longer, to end a duel.
fn recovery_time(config: &Config, round: u64, cx: &mut Cx<'_>) -> VirtualTime {
    cx.now() + cx.random().between(config.percent(100), config.percent(200 + 100 * round.min(4)))
}

impl Graph {
    /// Returns all that the next instance of a lane depends on, including itself, or `None` if any is undecided.
    fn closure(&self, lane: usize) -> Option<Prefixes> {
        let mut visited = self.executed.clone();
        let mut reached = self.executed.clone();
        reached[lane] += 1;
        while let Some(lane) = (0..reached.len()).find(|&lane| visited[lane] < reached[lane]) {
            merge(&mut reached, &self.lanes[lane].get(visited[lane])?.decided.as_ref()?.dependencies);
            visited[lane] += 1;
        }
        Some(reached)
    }

    /// Marks a component that depends only on executed instances as executed, and returns it in order.
    fn take_component(&mut self, key: Key) -> Option<BTreeSet<Instance>> {
        // Each instance reaches the first unexecuted one of its lane, so the smallest closure is strongly connected.
        let closures = (0..self.lanes.len()).filter_map(|lane| self.closure(lane));
        let smallest = closures.min_by_key(|closure| closure.iter().sum::<usize>())?;

        let mut component = BTreeSet::new();
        for (lane, (&start, &end)) in self.executed.iter().zip(&smallest).enumerate() {
            let owner = NodeId::from_index(lane);
            component.extend((start..end).map(|index| Instance { key, index, owner }));
        }
        self.executed = smallest;
        Some(component)
    }

    fn decided(&self) -> Prefixes {
        let lanes = self.lanes.iter().zip(&self.executed);
        lanes
            .map(|(lane, &start)| {
                start + lane[start..].iter().take_while(|slot| slot.decided.is_some()).count()
            })
            .collect()
    }
}

impl BPaxos {
    fn graph(&mut self, key: Key, nodes: usize) -> &mut Graph {
        self.graphs.entry(key).or_insert_with(|| Graph {
            lanes: (0..nodes).map(|_| Vec::new()).collect(),
            updates: vec![0; nodes],
            executed: vec![0; nodes],
        })
    }

    fn find(&self, instance: Instance) -> Option<&Slot> {
        self.graphs.get(&instance.key)?.lanes[instance.owner.index()].get(instance.index)
    }

    /// Returns the slot of an instance. A new instance, and those before it in its lane, start as undecided.
    fn slot(&mut self, instance: Instance, cx: &mut Cx<'_>) -> &mut Slot {
        let lane = instance.owner.index();
        for index in self.graph(instance.key, cx.nodes()).lanes[lane].len()..=instance.index {
            let due = recovery_time(&self.config, 0, cx);
            let undecided = Undecided { due, round: 0, phase: None, votes: BTreeSet::new() };
            self.undecided.insert(Instance { index, ..instance }, undecided);
            self.graph(instance.key, cx.nodes()).lanes[lane].push(Slot::default());
        }
        &mut self.graph(instance.key, cx.nodes()).lanes[lane][instance.index]
    }

    fn store(&mut self, key: Key) -> &mut Store {
        let key = if self.config.has("sessions-shared-across-keys") { Key(0) } else { key };
        self.stores.entry(key).or_default()
    }

    fn persist(&mut self, record: Record, cx: &mut Cx<'_>) {
        cx.append(record.clone());
        cx.sync();
        self.apply(record, cx);
    }

    /// Changes the state as a record says, both when it is written and when it is replayed.
    fn apply(&mut self, record: Record, cx: &mut Cx<'_>) {
        match record {
            Record::Created(instance) => {
                self.slot(instance, cx);
            }
            Record::Update(instance) => {
                self.slot(instance, cx);
                self.graph(instance.key, cx.nodes()).updates[instance.owner.index()] = instance.index + 1;
            }
            Record::Promised(instance, ballot) => {
                self.slot(instance, cx).promised = Some(ballot);
                self.yield_to(instance, ballot, cx);
            }
            Record::Accepted(instance, ballot, command) => {
                let slot = self.slot(instance, cx);
                slot.promised = Some(ballot);
                slot.accepted = Some((ballot, command));
                self.yield_to(instance, ballot, cx);
            }
            Record::Decided(instance, command) => {
                // A dependency that this node has not heard of may need recovery too.
                for (lane, length) in command.dependencies.iter().enumerate() {
                    if let Some(index) = length.checked_sub(1) {
                        self.slot(Instance { index, owner: NodeId::from_index(lane), ..instance }, cx);
                    }
                }
                self.slot(instance, cx).decided = Some(command);
                self.undecided.remove(&instance);
                self.execute(instance.key, cx);
            }
        }
    }

    fn execute(&mut self, key: Key, cx: &mut Cx<'_>) {
        while let Some(component) = self.graph(key, cx.nodes()).take_component(key) {
            cx.sometimes("dependency cycle", component.len() > 1);
            for instance in component {
                self.executed += 1;
                let request = self.find(instance).and_then(|slot| slot.decided.as_ref()?.request.clone());
                let Some(request) = request else { continue };
                let reply = self.store(key).execute(&request, false);
                if self.pending.remove(&instance).is_some() {
                    cx.reply(request.id, reply.map_or(Answer::Unknown, Answer::Ok));
                }
            }
        }
    }

    /// Abandons this node's phase if another ballot has overtaken it, and gives that ballot time to finish.
    fn yield_to(&mut self, instance: Instance, ballot: Ballot, cx: &mut Cx<'_>) {
        let Some(undecided) = self.undecided.get_mut(&instance) else { return };
        let is_overtaken = match undecided.phase {
            Some(Phase::Preparing(own, _) | Phase::Accepting(own, _)) => ballot > own,
            // A repeated ballot must not postpone recovery, because its proposer may be unable to hear.
            Some(Phase::Collecting(_)) | None => ballot.0 > undecided.round,
        };
        undecided.round = undecided.round.max(ballot.0);
        if is_overtaken {
            undecided.phase = None;
            undecided.due = recovery_time(&self.config, undecided.round, cx);
        }
    }

    fn create(&mut self, request: Request, cx: &mut Cx<'_>) {
        let index = self.graph(request.key, cx.nodes()).lanes[cx.me().index()].len();
        let instance = Instance { key: request.key, index, owner: cx.me() };
        self.persist(Record::Created(instance), cx);
        self.pending.insert(instance, request.clone());

        let command = Command { request: Some(request), dependencies: vec![0; cx.nodes()] };
        self.start(instance, Phase::Collecting(command), cx);
    }

    fn recover(&mut self, instance: Instance, cx: &mut Cx<'_>) {
        let round = self.undecided[&instance].round;
        let accepted = self.slot(instance, cx).accepted.clone();
        if accepted.is_none() && self.config.has("only-accepted-recovered") {
            return;
        }
        if instance.owner == cx.me() && round == 0 && self.config.has("owner-skips-prepare") {
            return self.propose(instance, (0, cx.me()), accepted, cx);
        }

        // The durable promise keeps this node from using the ballot again after a restart.
        let ballot = (round + 1, cx.me());
        self.persist(Record::Promised(instance, ballot), cx);
        self.start(instance, Phase::Preparing(ballot, None), cx);
    }

    /// Starts the second phase of a recovery, with the latest command that the first has found.
    fn propose(
        &mut self,
        instance: Instance,
        ballot: Ballot,
        best: Option<(Ballot, Command)>,
        cx: &mut Cx<'_>,
    ) {
        cx.sometimes("command recovered", best.is_some());
        cx.sometimes("no-op proposed", best.is_none());
        let noop = Command { request: None, dependencies: vec![0; cx.nodes()] };
        let mut command = best.map_or(noop, |(_, command)| command);
        if command.request.is_some() && self.config.has("recovery-adds-dependencies") {
            merge(&mut command.dependencies, &self.graphs[&instance.key].updates);
        }
        self.start(instance, Phase::Accepting(ballot, command), cx);
    }

    fn start(&mut self, instance: Instance, phase: Phase, cx: &mut Cx<'_>) {
        let Some(undecided) = self.undecided.get_mut(&instance) else { return };
        undecided.phase = Some(phase);
        undecided.votes.clear();
        self.drive(instance, cx);
    }

    /// Sends the message of an instance's phase to the nodes that have not answered it, or starts a recovery.
    fn drive(&mut self, instance: Instance, cx: &mut Cx<'_>) {
        let Some(undecided) = self.undecided.get_mut(&instance) else { return };
        let message = match &undecided.phase {
            Some(Phase::Collecting(command)) => {
                let is_update = command.request.as_ref().is_some_and(|request| !request.operation.is_read());
                Message::Collect { instance, is_update }
            }
            Some(Phase::Preparing(ballot, _)) => Message::Prepare { instance, ballot: *ballot },
            Some(Phase::Accepting(ballot, command)) => {
                Message::Accept { instance, ballot: *ballot, command: command.clone() }
            }
            None => return self.recover(instance, cx),
        };

        undecided.due = cx.now() + self.config.percent(50);
        for node in (0..cx.nodes()).map(NodeId::from_index).filter(|node| !undecided.votes.contains(node)) {
            if undecided.round == 0 && self.config.has("instance-sent-before-sync") {
                cx.send(node, message.clone());
            } else {
                cx.send_after_sync(cx.appended(), node, message.clone());
            }
        }
    }

    /// Returns whether to vote on a proposer's message. If not, tells the proposer of the decision or the higher ballot.
    fn admit(&mut self, instance: Instance, ballot: Ballot, from: NodeId, cx: &mut Cx<'_>) -> bool {
        let slot = self.slot(instance, cx);
        match (&slot.decided, slot.promised) {
            (Some(command), _) => cx.send(from, Message::Commit(vec![(instance, command.clone())])),
            (None, Some(promised)) if promised > ballot => {
                cx.send(from, Message::Rejected { instance, promised })
            }
            (None, _) => return true,
        }
        false
    }

    /// Counts a response to the current phase of an instance, and ends the phase once a majority has responded.
    fn count(&mut self, instance: Instance, from: NodeId, response: Message, cx: &mut Cx<'_>) {
        let Some(undecided) = self.undecided.get_mut(&instance) else { return };
        match (&mut undecided.phase, response) {
            (Some(Phase::Collecting(command)), Message::Dependencies { updates, .. }) => {
                if self.config.has("last-reply-sets-dependencies") {
                    command.dependencies.fill(0);
                }
                merge(&mut command.dependencies, &updates);
            }
            (Some(Phase::Preparing(own, best)), Message::Promise { ballot, accepted, .. })
                if ballot == *own =>
            {
                if accepted.as_ref().map(|(ballot, _)| ballot) > best.as_ref().map(|(ballot, _)| ballot) {
                    *best = accepted;
                }
            }
            (Some(Phase::Accepting(own, _)), Message::Accepted { ballot, .. }) if ballot == *own => {}
            _ => return,
        }
        undecided.votes.insert(from);
        if undecided.votes.len() <= cx.nodes() / 2 {
            return;
        }

        match undecided.phase.take().expect("the response has matched a phase") {
            Phase::Collecting(command) => self.start(instance, Phase::Accepting((0, cx.me()), command), cx),
            Phase::Preparing(ballot, best) => self.propose(instance, ballot, best, cx),
            Phase::Accepting(_, command) => {
                cx.multicast(Message::Commit(vec![(instance, command.clone())]));
                self.decide(instance, command, cx);
            }
        }
    }

    fn decide(&mut self, instance: Instance, command: Command, cx: &mut Cx<'_>) {
        if self.slot(instance, cx).decided.is_some() {
            return;
        }

        let mut displaced = None;
        if let Some(request) = self.pending.remove(&instance) {
            let is_chosen = command.request.as_ref() == Some(&request);
            let bug = if is_chosen { "write-acknowledged-at-commit" } else { "noop-acknowledged" };
            if matches!(request.operation, Operation::Write(_)) && self.config.has(bug) {
                cx.reply(request.id, Answer::Ok(Reply::Done));
            } else if is_chosen {
                self.pending.insert(instance, request);
            } else {
                displaced = Some(request);
            }
        }
        self.persist(Record::Decided(instance, command), cx);

        // A request that a recovery has replaced with a no-op needs another instance.
        if let Some(request) = displaced {
            self.create(request, cx);
        }
    }

    /// Sends a node the decisions that follow the prefixes which it has.
    fn catch_up(&self, node: NodeId, decided: &BTreeMap<Key, Prefixes>, cx: &mut Cx<'_>) {
        let mut missing = Vec::new();
        for (&key, graph) in &self.graphs {
            for (lane, slots) in graph.lanes.iter().enumerate() {
                let owner = NodeId::from_index(lane);
                let start = decided.get(&key).map_or(0, |prefixes| prefixes[lane]);
                for (index, slot) in slots.iter().enumerate().skip(start).take(BATCH) {
                    missing.extend(
                        slot.decided.clone().map(|command| (Instance { key, index, owner }, command)),
                    );
                }
            }
        }
        if !missing.is_empty() {
            cx.send(node, Message::Commit(missing));
        }
    }

    /// Rebuilds the stores in the order in which the decisions arrived, which is a bug.
    fn execute_in_journal_order(&mut self, records: &[Record]) {
        self.stores.clear();
        for record in records {
            if let Record::Decided(instance, Command { request: Some(request), .. }) = record
                && instance.index < self.graphs[&instance.key].executed[instance.owner.index()]
            {
                self.store(instance.key).execute(request, false);
            }
        }
    }
}

impl Replica for BPaxos {
    type Config = Config;
    type Message = Message;
    type Timer = ();
    type Record = Record;

    const SOMETIMES: &'static [&'static str] = &["dependency cycle", "command recovered", "no-op proposed"];

    fn boot(config: &Config, disk: Disk<'_, Record>, cx: &mut Cx<'_>) -> Self {
        let mut node = Self {
            config: *config,
            graphs: BTreeMap::new(),
            stores: BTreeMap::new(),
            undecided: BTreeMap::new(),
            pending: BTreeMap::new(),
            executed: 0,
        };
        for record in disk.records {
            let mut record = record.clone();
            match &mut record {
                Record::Update(_) if config.has("conflicts-not-replayed") => continue,
                Record::Accepted(_, _, command) if config.has("accepted-loses-dependencies") => {
                    command.dependencies.fill(0);
                }
                _ => {}
            }
            node.apply(record, cx);
        }
        if config.has("replay-in-journal-order") {
            node.execute_in_journal_order(disk.records);
        }
        cx.sync();
        cx.set_timer((), config.percent(50));
        node
    }

    fn on_client(&mut self, request: Request, cx: &mut Cx<'_>) {
        if !is_supported(&request) {
            return cx.refuse(request.id, Refusal::Unsupported);
        }
        if self.pending.values().all(|other| other.id != request.id) {
            self.create(request, cx);
        }
    }

    fn on_message(&mut self, from: NodeId, message: Message, cx: &mut Cx<'_>) {
        match message {
            Message::Collect { instance, is_update } => {
                if !self.admit(instance, (0, from), from, cx) {
                    return;
                }
                if is_update && self.graphs[&instance.key].updates[from.index()] <= instance.index {
                    self.persist(Record::Update(instance), cx);
                }
                let updates = self.graphs[&instance.key].updates.clone();
                cx.send_after_sync(cx.appended(), from, Message::Dependencies { instance, updates });
            }
            Message::Prepare { instance, ballot } => {
                if !self.admit(instance, ballot, from, cx) {
                    return;
                }
                if self.slot(instance, cx).promised < Some(ballot) {
                    self.persist(Record::Promised(instance, ballot), cx);
                }
                let accepted = self.slot(instance, cx).accepted.clone();
                cx.send_after_sync(cx.appended(), from, Message::Promise { instance, ballot, accepted });
            }
            Message::Accept { instance, ballot, command } => {
                if self.admit(instance, ballot, from, cx) {
                    self.persist(Record::Accepted(instance, ballot, command), cx);
                    cx.send_after_sync(cx.appended(), from, Message::Accepted { instance, ballot });
                }
            }
            Message::Dependencies { instance, .. }
            | Message::Promise { instance, .. }
            | Message::Accepted { instance, .. } => self.count(instance, from, message, cx),
            Message::Rejected { instance, promised } => self.yield_to(instance, promised, cx),
            Message::Commit(decisions) => {
                for (instance, mut command) in decisions {
                    if self.config.has("commit-keeps-accepted-command")
                        && let Some((_, accepted)) = &self.slot(instance, cx).accepted
                    {
                        command = accepted.clone();
                    }
                    self.decide(instance, command, cx);
                }
            }
            Message::Status { decided } => self.catch_up(from, &decided, cx),
        }
    }

    fn on_timer(&mut self, (): (), cx: &mut Cx<'_>) {
        cx.set_timer((), self.config.percent(50));
        let decided = self.graphs.iter().map(|(&key, graph)| (key, graph.decided())).collect();
        cx.multicast(Message::Status { decided });

        let now = cx.now();
        let overdue = self.undecided.iter().filter(|(_, undecided)| undecided.due <= now);
        let overdue: Vec<Instance> = overdue.map(|(&instance, _)| instance).collect();
        for instance in overdue {
            self.drive(instance, cx);
        }
    }

    fn view(&self) -> View {
        View { role: "replica", commit: self.executed, ..View::default() }
    }

    fn contents(&self) -> Vec<(Key, Value)> {
        self.stores.values().flat_map(|store| store.values.clone()).collect()
    }

    fn claims(&self, message: &Message, _: NodeId, claim: &mut dyn FnMut(Claim)) {
        if !self.config.is_declared {
            return;
        }
        match message {
            Message::Accept { instance, ballot, command } => {
                claim(Claim::decides(&(instance, ballot), command))
            }
            Message::Commit(decisions) => {
                for (instance, command) in decisions {
                    claim(Claim::decides(instance, command));
                }
            }
            _ => {}
        }
    }

    fn upholds(&self, message: &Message, _: NodeId) -> Option<bool> {
        if !self.config.is_declared {
            return None;
        }
        let promised = |instance| self.find(instance).and_then(|slot| slot.promised);
        let accepted = |instance| self.find(instance).and_then(|slot| slot.accepted.as_ref());
        let has_accepted = |instance, ballot| accepted(instance).is_some_and(|(latest, _)| *latest >= ballot);
        match *message {
            // The owner never creates this instance again.
            Message::Collect { instance, .. } => Some(self.find(instance).is_some()),
            // Every later report includes these updates.
            Message::Dependencies { instance, ref updates } => {
                let current = self.graphs.get(&instance.key).map(|graph| &graph.updates);
                let length = |lane: usize| current.map_or(0, |current| current[lane]);
                Some(updates.iter().enumerate().all(|(lane, &reported)| length(lane) >= reported))
            }
            Message::Prepare { instance, ballot } => Some(promised(instance) >= Some(ballot)),
            // The reported command stays until this ballot or a later one replaces it.
            Message::Promise { instance, ballot, accepted: ref reported } => {
                let is_kept = accepted(instance) == reported.as_ref() || has_accepted(instance, ballot);
                Some(promised(instance) >= Some(ballot) && is_kept)
            }
            Message::Accepted { instance, ballot } => Some(has_accepted(instance, ballot)),
            _ => None,
        }
    }

    fn quorums(&self, config: &Config, nodes: usize) -> Quorums {
        config.quorums(nodes / 2 + 1)
    }
}
