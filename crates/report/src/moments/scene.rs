//! What the trace shows of a run, so that it can be asked: what did a node hold at some time, who led, what led to what.

mod causes;

use anachron_node::{Datum, Property, RequestId};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Endpoint, Event, Happening};
use anachron_vocabulary::{Key, NodeId, Operation, OperationId, Outcome, Reply, Value, VirtualTime};

use super::lack::Lack;
use crate::cause::{Fate, Journey, Journeys};
use crate::knowledge::{clock_of, is_greater};
use crate::{Telling, clash};

pub(super) use causes::grants;

/// A node as its role and its process show it.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) struct Look {
    pub(super) role: &'static str,
    pub(super) term: u64,
    pub(super) commit: u64,
    pub(super) leads: bool,
    pub(super) down: bool,
}

/// What is known of one node, by time.
#[derive(Default)]
struct Server<'a> {
    looks: Vec<(VirtualTime, Look)>,
    /// Without a key: of all objects, where the node started anew.
    values: Vec<(VirtualTime, Option<Key>, Option<&'a Datum>)>,
    log: Log,
    /// What it has accepted for places of the log that are not decided yet.
    accepted: Log,
}

/// Where each operation stands in a log: the entry's place; `None` from when on it stands there no more.
#[derive(Default)]
struct Log(SortedMap<OperationId, Vec<(VirtualTime, Option<u64>)>>);

/// A node takes a role of its own: it begins to lead, or stands for election.
#[derive(Clone, Copy)]
pub(super) struct Turn {
    pub(super) at: VirtualTime,
    pub(super) step: u64,
    pub(super) node: NodeId,
    pub(super) role: &'static str,
    pub(super) term: u64,
}

/// A fault as it was scheduled.
pub(super) struct Disturbance<'a> {
    pub(super) at: VirtualTime,
    pub(super) until: Option<VirtualTime>,
    pub(super) label: &'a str,
    pub(super) nodes: &'a [NodeId],
    pub(super) separates: &'a [NodeId],
    pub(super) cuts: &'a [(NodeId, NodeId)],
    /// The nodes that it took down when it began.
    pub(super) crashed: Vec<NodeId>,
}

/// What is under way when a step of the run begins, so that its cause can be named.
#[derive(Default)]
struct Steps {
    /// The message that arrived in a step, by its place among the journeys.
    arrivals: SortedMap<u64, usize>,
    /// Steps that nothing else caused: timers, operators, boots.
    first: SortedSet<u64>,
    /// The steps in which each node wrote to its disk. What waits for the disk goes on in a step of its own.
    writes: Vec<Vec<u64>>,
}

pub(super) struct Scene<'a> {
    pub(super) telling: &'a Telling<'a>,
    pub(super) journeys: Journeys<'a>,
    /// When the story is over: with the last answer that it needs.
    pub(super) until: VirtualTime,
    /// The operations that are told of, by time of call.
    pub(super) told: Vec<OperationId>,
    pub(super) leaders: Vec<Turn>,
    pub(super) candidates: Vec<Turn>,
    pub(super) faults: Vec<Disturbance<'a>>,
    /// Nodes that started again.
    pub(super) restarts: Vec<(VirtualTime, NodeId)>,
    /// Who was told to take the lead.
    pub(super) commanded: SortedSet<(VirtualTime, NodeId)>,
    pub(super) requests: SortedMap<RequestId, OperationId>,
    servers: Vec<Server<'a>>,
    steps: Steps,
    /// The nodes that keep what clients write, or are sent it. Others only pass it on, or watch.
    keepers: SortedSet<NodeId>,
    /// Whether any node publishes its state to the trace.
    pub(super) has_state: bool,
}

/// A moment of the history in the trace's time.
pub(super) fn virtual_time(nanoseconds: i64) -> VirtualTime {
    VirtualTime(u64::try_from(nanoseconds).unwrap_or(0))
}

impl<'a> Scene<'a> {
    pub(super) fn new(telling: &'a Telling<'a>, told: Vec<OperationId>, until: VirtualTime) -> Self {
        let journeys = Journeys::new(telling.events);
        let nodes = telling.nodes.len();
        let arrivals = journeys.all.iter().enumerate().filter_map(|(place, journey)| match journey.fate {
            Fate::Delivered { step, .. } => Some((step, place)),
            Fate::Lost { .. } | Fate::OnItsWay => None,
        });
        let steps =
            Steps { arrivals: arrivals.collect(), first: SortedSet::new(), writes: vec![Vec::new(); nodes] };
        let requests = requests(telling.events, &told);
        let mut scene = Self {
            telling,
            journeys,
            until,
            told,
            leaders: Vec::new(),
            candidates: Vec::new(),
            faults: Vec::new(),
            restarts: Vec::new(),
            commanded: SortedSet::new(),
            requests,
            servers: (0..nodes).map(|_| Server::default()).collect(),
            steps,
            keepers: SortedSet::new(),
            has_state: telling.events.iter().any(|event| matches!(event.what, Happening::Facts { .. })),
        };
        let mut open = SortedMap::new();
        let told = telling.events.partition_point(|event| event.time <= until);
        for event in &telling.events[..told] {
            scene.take(event, &mut open);
        }
        // Whether a node gets later what it lacks.
        for event in &telling.events[told..] {
            scene.keep(event);
        }
        let sent = scene.journeys.all.iter().filter(|journey| journey.brings_content());
        scene.keepers = sent.filter_map(Journey::receiver).collect();
        let servers = scene.servers.iter().enumerate();
        let kept = servers.filter(|(_, server)| !server.values.is_empty() || !server.log.0.is_empty());
        scene.keepers.extend(kept.map(|(node, _)| NodeId::from_index(node)));
        scene
    }

    fn take(&mut self, event: &'a Event, open: &mut SortedMap<usize, usize>) {
        let (at, step) = (event.time, event.step);
        match &event.what {
            Happening::Role { node, role, term, commit, leads } => {
                let before = self.look(*node, at);
                let turn = Turn { at, step, node: *node, role, term: *term };
                let stood = |look: Look| look.role.ends_with("candidate");
                let look = Look { role, term: *term, commit: *commit, leads: *leads, down: before.down };
                if *leads && !before.leads {
                    self.leaders.push(turn);
                }
                if stood(look) && !stood(before) {
                    self.candidates.push(turn);
                }
                self.show(*node, at, look);
            }
            Happening::Facts { .. } => self.keep(event),
            Happening::Crashed { node, .. } => {
                let before = self.look(*node, at);
                self.show(*node, at, Look { role: "", leads: false, down: true, ..before });
                match self.faults.iter_mut().rfind(|fault| fault.at == at && fault.nodes.contains(node)) {
                    Some(fault) => fault.crashed.push(*node),
                    None => self.faults.push(Disturbance {
                        at,
                        until: None,
                        label: "",
                        nodes: &[],
                        separates: &[],
                        cuts: &[],
                        crashed: vec![*node],
                    }),
                }
            }
            Happening::Booted { node, boot } => {
                self.steps.first.insert(step);
                let before = self.look(*node, at);
                self.show(*node, at, Look { down: false, ..before });
                if *boot > 1 {
                    self.restarts.push((at, *node));
                }
                self.keep(event);
            }
            Happening::Timer { .. } => drop(self.steps.first.insert(step)),
            Happening::Operator { node, .. } => {
                self.steps.first.insert(step);
                self.commanded.insert((at, *node));
            }
            Happening::Appended { node, .. } => {
                if let Some(writes) = self.steps.writes.get_mut(node.index()) {
                    writes.push(step);
                }
            }
            Happening::FaultBegins { fault, label, nodes, separates, cuts } => {
                open.insert(*fault, self.faults.len());
                self.faults.push(Disturbance {
                    at,
                    until: None,
                    label,
                    nodes,
                    separates,
                    cuts,
                    crashed: Vec::new(),
                });
            }
            Happening::FaultEnds { fault } => {
                if let Some(place) = open.remove(fault) {
                    self.faults[place].until = Some(at);
                }
            }
            _ => {}
        }
    }

    /// Notes what a node holds.
    fn keep(&mut self, event: &'a Event) {
        let at = event.time;
        match &event.what {
            Happening::Booted { node, boot } if *boot > 1 => self.servers[node.index()].forget(at),
            Happening::Facts { node, changed } => {
                let Some(server) = self.servers.get_mut(node.index()) else { return };
                for (property, datum) in changed {
                    match property {
                        Property::Value(key) => server.values.push((at, Some(*key), datum.as_ref())),
                        Property::Entry(place) => {
                            server.log.note(at, *place, datum.as_ref(), &self.requests);
                        }
                        Property::Accepted(place) => {
                            server.accepted.note(at, *place, datum.as_ref(), &self.requests);
                        }
                        _ => {}
                    }
                }
            }
            _ => {}
        }
    }

    fn show(&mut self, node: NodeId, at: VirtualTime, look: Look) {
        if let Some(server) = self.servers.get_mut(node.index()) {
            server.looks.push((at, look));
        }
    }

    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<'a> {
        (0..self.telling.nodes.len()).map(NodeId::from_index)
    }

    pub(super) fn look(&self, node: NodeId, at: VirtualTime) -> Look {
        let looks = self.servers.get(node.index()).map_or(&[][..], |server| &server.looks);
        looks.iter().rfind(|(since, _)| *since <= at).map(|(_, look)| *look).unwrap_or_default()
    }

    /// What a node holds for an object. A node that is down has what it had.
    pub(super) fn value(&self, node: NodeId, key: Key, at: VirtualTime) -> Option<&'a Datum> {
        let values = &self.servers.get(node.index())?.values;
        values.iter().rfind(|(since, of, _)| *since <= at && of.is_none_or(|of| of == key))?.2
    }

    /// True for a node that keeps an object: it shows a value of it at any time, or is sent one without having asked.
    pub(super) fn stores(&self, node: NodeId, key: Key) -> bool {
        let values = self.servers.get(node.index()).map_or(&[][..], |server| &server.values);
        let is_unasked = |journey: &Journey<'_>| match journey.from {
            Endpoint::Node(other) => {
                let cause = self.cause(other, journey.step);
                cause.is_none_or(|asked| self.journeys.all[asked].from != Endpoint::Node(node))
            }
            Endpoint::Client(_) => false,
        };
        let is_sent = |journey: &Journey<'_>| {
            let mut carried = journey.summary.carries.iter();
            journey.receiver() == Some(node)
                && carried.any(|(property, _)| *property == Property::Value(key))
                && is_unasked(journey)
        };
        values.iter().any(|(_, of, held)| *of == Some(key) && held.is_some())
            || self.journeys.all.iter().any(is_sent)
    }

    /// The place of an operation in a node's log, decided or not.
    pub(super) fn place(&self, node: NodeId, id: OperationId, at: VirtualTime) -> Option<u64> {
        let server = self.servers.get(node.index())?;
        server.log.place(id, at).or_else(|| server.accepted.place(id, at))
    }

    /// True if a node has what an operation did: in its log, or in the value that it holds.
    pub(super) fn has(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.place(node, id, at).is_some() || self.shows(node, id, at)
    }

    /// Returns whether the value that a node stores includes the operation's write. An entry that is only in its log does not count.
    pub(super) fn shows(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.value(node, self.telling.history.record(id).key, at).is_some_and(|held| {
            left(self.telling, id).is_some_and(|value| held.values().into_iter().any(|of| shows(of, value)))
        })
    }

    /// When what a node has of an operation may have changed.
    fn times(&self, node: NodeId, id: OperationId) -> impl Iterator<Item = VirtualTime> {
        self.servers.get(node.index()).into_iter().flat_map(move |server| {
            let values = server.values.iter().map(|(since, ..)| *since);
            values.chain(server.log.times(id)).chain(server.accepted.times(id))
        })
    }

    /// True if a node has had it at any time up to then.
    pub(super) fn had(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.times(node, id).filter(|since| *since <= at).any(|since| self.has(node, id, since))
    }

    /// True if a node will have it at any time after that.
    pub(super) fn has_later(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        self.times(node, id).filter(|since| *since > at).any(|since| self.has(node, id, since))
    }

    /// True if what an operation did has reached a node by some time: in another node's copy, or in a request that the node did not
    /// refuse.
    pub(super) fn is_reached(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        let client = self.telling.history.record(id).client;
        let refuses = |(of, answer): (NodeId, &Journey<'_>)| of == node && answer.summary.kind == "refused";
        if self.journeys.requests(client, id).any(|(of, asked)| of == node && asked <= at)
            && !self.journeys.answers(client, id).any(refuses)
        {
            return true;
        }
        let copies = self
            .journeys
            .all
            .iter()
            .filter(|journey| journey.receiver() == Some(node) && self.is_copy(journey, id));
        copies.filter_map(Journey::arrived).any(|arrived| arrived <= at)
    }

    /// True for a message that carries what an operation did: its entry of a log, or the value that it left.
    fn is_copy(&self, journey: &Journey<'_>, id: OperationId) -> bool {
        let key = Property::Value(self.telling.history.record(id).key);
        let carries = |value| {
            let mut carried = journey.summary.carries.iter();
            carried.any(|(property, datum)| *property == key && datum.values().contains(&value))
        };
        journey.operations.contains(&id) && journey.brings_content()
            || left(self.telling, id).is_some_and(carries)
    }

    /// True if a node prefers what it shows to what an operation left: it counts as newer, or came at the same time.
    pub(super) fn is_outdone(&self, node: NodeId, id: OperationId, at: VirtualTime) -> bool {
        let history = self.telling.history;
        let key = history.record(id).key;
        let own = left(self.telling, id).and_then(|value| clock_of(self.telling.events, key, value));
        let is_newer = match (self.value(node, key, at), own) {
            (Some(Datum::Versions(versions)), Some(own)) => {
                versions.iter().any(|version| is_greater(&version.clock, own))
            }
            _ => false,
        };
        let rivals = self.told.iter().map(|&other| (other, history.record(other)));
        is_newer
            || rivals.into_iter().any(|(other, record)| {
                other != id
                    && record.key == key
                    && left(self.telling, other).is_some()
                    && self.has(node, other, at)
                    && !record.precedes(history.record(id))
            })
    }

    /// The nodes that have what an operation did.
    pub(super) fn holders(&self, id: OperationId, at: VirtualTime) -> Vec<NodeId> {
        self.nodes().filter(|&node| self.has(node, id, at)).collect()
    }

    /// The changes that clients know to have happened and that nothing has replaced since.
    pub(super) fn confirmed(&self, at: VirtualTime) -> Vec<OperationId> {
        let record = |id: OperationId| self.telling.history.record(id);
        let done = |&id: &OperationId| {
            let record = record(id);
            !record.operation.is_read()
                && matches!(record.outcome, Outcome::Ok(ref reply) if *reply != Reply::Answer(false))
                && record.returned().is_some_and(|end| virtual_time(end.0) <= at)
        };
        let all: Vec<OperationId> = self.told.iter().copied().filter(done).collect();
        let replaces = |later: OperationId, id: OperationId| {
            let replacing = !matches!(
                record(later).operation,
                Operation::Append(_) | Operation::Add(_) | Operation::Enqueue(_) | Operation::Push(_)
            );
            replacing && record(later).key == record(id).key && record(id).precedes(record(later))
        };
        all.iter().copied().filter(|&id| !all.iter().any(|&later| replaces(later, id))).collect()
    }

    /// True if what an operation did was somewhere, and is nowhere from some time on.
    pub(super) fn is_forgotten(&self, id: OperationId, at: VirtualTime) -> bool {
        self.nodes().any(|node| self.had(node, id, at))
            && !self.nodes().any(|node| self.has(node, id, at) || self.has_later(node, id, at))
    }

    /// A confirmed change that these nodes had before they crashed, and that no node has since they started again.
    pub(super) fn forgotten(&self, nodes: &[NodeId], at: VirtualTime) -> Option<OperationId> {
        let lost =
            |&id: &OperationId| nodes.iter().any(|&node| self.had(node, id, at)) && self.is_forgotten(id, at);
        self.confirmed(at).into_iter().find(lost)
    }

    /// A confirmed change that a node had before it crashed, and that it has no more when it starts again.
    pub(super) fn lost_with(&self, node: NodeId, at: VirtualTime) -> Option<OperationId> {
        let lost = |&id: &OperationId| self.keeps(node) && self.lack(node, id, at) == Some(Lack::Lost);
        self.confirmed(at).into_iter().find(lost)
    }

    /// True for a node that leads, votes or answers after some time.
    pub(super) fn acts_after(&self, node: NodeId, at: VirtualTime) -> bool {
        let answers = |&id: &OperationId| {
            let service = self.journeys.service(self.telling.history, id);
            service.is_some_and(|of| of.node == node && of.answered.is_some_and(|answered| answered > at))
        };
        self.leaders
            .iter()
            .any(|leader| leader.at > at && (leader.node == node || self.voters(leader).contains(&node)))
            || self.told.iter().any(answers)
    }

    /// A confirmed change that no node has but these, which crash. No copy of it is under way either.
    pub(super) fn only_copy(&self, nodes: &[NodeId], at: VirtualTime) -> Option<OperationId> {
        let is_copy = |journey: &&Journey<'_>| journey.sent <= at && journey.arrived().is_some();
        let is_only = |&id: &OperationId| {
            let holders = self.holders(id, at);
            let copies = self.journeys.all.iter().filter(is_copy).filter(|journey| {
                self.is_copy(journey, id) && journey.receiver().is_some_and(|node| !nodes.contains(&node))
            });
            left(self.telling, id).is_some()
                && !holders.is_empty()
                && holders.iter().all(|node| nodes.contains(node))
                && copies.count() == 0
        };
        self.confirmed(at).into_iter().find(is_only).filter(|_| nodes.len() < self.telling.nodes.len())
    }

    /// True for a node that keeps what clients write, and not only passes it on or watches.
    pub(super) fn keeps(&self, node: NodeId) -> bool {
        self.keepers.contains(&node)
    }
}

impl Log {
    fn place(&self, id: OperationId, at: VirtualTime) -> Option<u64> {
        self.0.get(&id)?.iter().rfind(|(since, _)| *since <= at)?.1
    }

    /// When the place of an operation changed.
    fn times(&self, id: OperationId) -> impl Iterator<Item = VirtualTime> {
        self.0.get(&id).into_iter().flatten().map(|(since, _)| *since)
    }

    fn note(
        &mut self,
        at: VirtualTime,
        place: u64,
        datum: Option<&Datum>,
        requests: &SortedMap<RequestId, OperationId>,
    ) {
        // Whatever stood at this place gives way.
        for places in self.0.values_mut() {
            if places.last().is_some_and(|(_, last)| *last == Some(place)) {
                places.push((at, None));
            }
        }
        let Some(Datum::Entry(entry)) = datum else { return };
        if let Some(&id) = entry.command.request().and_then(|request| requests.get(&request)) {
            self.0.entry(id).or_default().push((at, Some(place)));
        }
    }

    fn forget(&mut self, at: VirtualTime) {
        self.0.values_mut().for_each(|places| places.push((at, None)));
    }
}

impl Server<'_> {
    /// A node that starts shows anew what it has kept.
    fn forget(&mut self, at: VirtualTime) {
        self.values.push((at, None, None));
        self.log.forget(at);
        self.accepted.forget(at);
    }
}

/// The operation of each request, of those that are told of.
pub(super) fn requests(events: &[Event], told: &[OperationId]) -> SortedMap<RequestId, OperationId> {
    let asked = events.iter().filter_map(|event| match &event.what {
        // To ask for a snapshot is not yet what a transaction does.
        Happening::Sent { from: Endpoint::Client(_), summary, operations, .. }
            if summary.kind != "snapshot" =>
        {
            Some((*summary.requests.first()?, *operations.first()?))
        }
        _ => None,
    });
    asked.filter(|(_, id)| told.contains(id)).collect()
}

/// The value that an operation leaves where it changes something.
pub(super) fn left<'a>(telling: &Telling<'a>, id: OperationId) -> Option<&'a Value> {
    clash::left(&telling.history.record(id).operation)
}

/// True if a value that is held is this one, or has it among its elements.
fn shows(held: &Value, value: &Value) -> bool {
    held == value || matches!(held, Value::List(elements) if elements.contains(value))
}
