//! Indexes a trace to determine what the nodes did and which writes they had.
//!
//! The cause of a violation, the explanation of another failure, the walkthrough and all captions query
//! [`TraceIndex`], so they cannot contradict each other.
//!
//! Free text, such as a label or a note, is never parsed. The index uses each message's sender, receiver,
//! type, operations and structured contents, and the role and state that each node published.

mod causality;
mod clocks;
mod durability;
mod fate;
mod log;
mod messages;
mod missing_write;
mod observation;
mod reach;
mod status;
mod steps;
mod terms;
mod writes;

use std::collections::BTreeMap;

use anachron_history::History;
use anachron_node::{Datum, Naming, Property, RequestId, StepFact};
use anachron_sorted::SortedSet;
use anachron_trace::{Endpoint, Event, EventKind};
use anachron_vocabulary::{Key, NodeId, OperationId, VirtualTime};

pub(crate) use causality::grants_vote;
pub(crate) use clocks::{Stamp, compare, is_tie, versions};
pub(crate) use fate::Fate;
pub(crate) use log::Log;
pub(crate) use messages::{Delivery, Message, Messages, ServedBy};
pub use missing_write::{MissingReason, ResultSource};
pub(crate) use observation::{Basis, Observation};
pub(crate) use status::{Status, statuses, subject};
pub(crate) use steps::{Change, Step};
pub use terms::Terms;
pub(crate) use terms::step_fact;

use crate::NodeName;
use crate::describe::Names;

/// The state of one node over time.
#[derive(Default)]
struct NodeHistory<'a> {
    /// The node's steps, as indices into [`TraceIndex::steps`].
    steps: Vec<usize>,
    /// The latest published state.
    facts: BTreeMap<Property, &'a Datum>,
    /// The stored values. An entry without a key clears all of them, and marks a restart.
    values: Vec<(VirtualTime, Option<Key>, Option<&'a Datum>)>,
    log: Log,
    /// The entries that the node accepted for log indices that are not decided yet.
    accepted: Log,
}

/// A node becoming a leader or a candidate.
#[derive(Clone, Copy)]
pub(crate) struct RoleChange {
    pub(crate) at: VirtualTime,
    pub(crate) step: u64,
    pub(crate) node: NodeId,
    pub(crate) role: &'static str,
    pub(crate) term: u64,
}

/// A fault and its duration. A crash that no fault caused has an empty label.
#[derive(Default)]
pub(crate) struct FaultSpan<'a> {
    /// The index in the schedule.
    pub(crate) number: Option<usize>,
    pub(crate) at: VirtualTime,
    pub(crate) until: Option<VirtualTime>,
    pub(crate) label: &'a str,
    pub(crate) nodes: &'a [NodeId],
    pub(crate) isolated: &'a [NodeId],
    pub(crate) down_links: &'a [(NodeId, NodeId)],
    /// The nodes that crashed when the fault began.
    pub(crate) crashed: Vec<NodeId>,
}

/// An index of a run's trace.
///
/// The lists of leaders, candidates, faults, restarts and operator commands contain only events at or before
/// `until`. Queries about a node's state cover the entire run.
#[allow(clippy::struct_excessive_bools)] // a protocol can report any subset of these
pub(crate) struct TraceIndex<'a> {
    pub(crate) history: &'a History,
    pub(crate) events: &'a [Event],
    pub(crate) messages: Messages<'a>,
    pub(crate) steps: Vec<Step<'a>>,
    /// The end of the period of interest.
    pub(crate) until: VirtualTime,
    /// The operations of interest, in the order of their calls.
    pub(crate) operations: Vec<OperationId>,
    pub(crate) leaders: Vec<RoleChange>,
    pub(crate) candidates: Vec<RoleChange>,
    pub(crate) faults: Vec<FaultSpan<'a>>,
    pub(crate) restarts: Vec<(VirtualTime, NodeId)>,
    /// When each node received an operator's command.
    pub(crate) operator_commands: SortedSet<(VirtualTime, NodeId)>,
    pub(crate) requests: Requests,
    nodes: Vec<NodeHistory<'a>>,
    pub(crate) names: &'a [NodeName],
    /// The nodes that store or are sent client writes, as opposed to proxies and observers.
    replicas: SortedSet<NodeId>,
    /// Whether any node publishes its state to the trace. A node program does so only through `@state` lines.
    pub(crate) has_state: bool,
    /// Whether the nodes replicate a log. If not, the commit index that they publish only counts updates.
    pub(crate) has_log: bool,
    /// Whether messages between nodes show the values or log entries that they carry.
    pub(crate) has_payloads: bool,
    /// Whether any node reports a commit index.
    pub(crate) has_commit_index: bool,
    /// Whether a summary that describes its message is taken to list all that the message carries.
    pub(crate) trusts_summaries: bool,
    pub(crate) terms: Terms,
    /// The times at which the steps of a script start. Empty for a timed run.
    pub(crate) script_steps: Vec<VirtualTime>,
    /// The script's names for the clients. Empty if they are those of the history.
    pub(crate) script_clients: Vec<String>,
    /// The value that each key has at a node that stores none, if a script gives one.
    pub(crate) initial_values: BTreeMap<Key, Datum>,
    stamps: Vec<Stamp<'a>>,
}

pub(crate) fn script_steps(events: &[Event]) -> Vec<VirtualTime> {
    let starts = first_facts(events).find_map(|fact| match fact {
        StepFact::ScriptSteps(starts) => Some(starts),
        _ => None,
    });
    starts.unwrap_or_default()
}

pub(crate) fn script_clients(events: &[Event]) -> Vec<String> {
    let names = first_facts(events).find_map(|fact| match fact {
        StepFact::ScriptClients(names) => Some(names),
        _ => None,
    });
    names.unwrap_or_default()
}

fn first_facts(events: &[Event]) -> impl Iterator<Item = StepFact> {
    events.iter().take_while(|event| event.time.0 == 0).filter_map(step_fact)
}

/// Converts a timestamp of a simulated history to virtual time.
pub(crate) fn virtual_time(nanoseconds: i64) -> VirtualTime {
    VirtualTime(u64::try_from(nanoseconds).unwrap_or(0))
}

impl<'a> TraceIndex<'a> {
    pub(crate) fn new(
        history: &'a History,
        events: &'a [Event],
        names: &'a [NodeName],
        operations: Vec<OperationId>,
        until: VirtualTime,
    ) -> Self {
        let mut trace = Self {
            history,
            events,
            messages: Messages::new(events),
            until,
            operations,
            leaders: Vec::new(),
            candidates: Vec::new(),
            faults: Vec::new(),
            restarts: Vec::new(),
            operator_commands: SortedSet::new(),
            requests: requests(history, events),
            nodes: names.iter().map(|_| NodeHistory::default()).collect(),
            names,
            steps: Vec::new(),
            replicas: SortedSet::new(),
            has_log: false,
            has_payloads: false,
            has_commit_index: false,
            trusts_summaries: true,
            terms: Terms::new(events),
            script_steps: script_steps(events),
            script_clients: script_clients(events),
            initial_values: BTreeMap::new(),
            stamps: Vec::new(),
            has_state: events
                .iter()
                .any(|event| matches!(event.what, EventKind::Facts { .. } | EventKind::StepFact { .. })),
        };
        for (position, event) in events.iter().enumerate() {
            if event.time <= until || matches!(event.what, EventKind::FaultEnds { .. }) {
                trace.record_event(event);
            }
            trace.add_to_steps(position);
            trace.update_node(event);
        }
        let is_entry = |property| matches!(property, Property::Entry(_));
        trace.has_log = trace.steps.iter().any(|step| step.changes(is_entry));
        trace.has_commit_index = trace.steps.iter().any(|step| step.after.commit_index > 0);
        let with_data = trace.messages.all.iter().filter(|message| message.carries_data());
        trace.replicas = with_data.filter_map(Message::receiving_peer).collect();
        trace.has_payloads = !trace.replicas.is_empty();
        trace.stamps = trace.find_stamps();
        for (node, state) in trace.nodes.iter().enumerate() {
            if !state.values.is_empty() || trace.operations.iter().any(|&id| state.log.ever_contained(id)) {
                trace.replicas.insert(NodeId::from_index(node));
            }
        }
        trace
    }

    /// Adds an event to the lists of leaders, candidates, faults, restarts and operator commands.
    fn record_event(&mut self, event: &'a Event) {
        let at = event.time;
        match &event.what {
            &EventKind::Role { node, role, term, leads, .. } => {
                let before = self.status(node, at);
                let change = RoleChange { at, step: event.step, node, role, term };
                if leads && !before.is_leader {
                    self.leaders.push(change);
                }
                if role.ends_with("candidate") && !before.role.ends_with("candidate") {
                    self.candidates.push(change);
                }
            }
            EventKind::Crashed { node, .. } => {
                match self.faults.iter_mut().rfind(|fault| fault.at == at && fault.nodes.contains(node)) {
                    Some(fault) => fault.crashed.push(*node),
                    None => self.faults.push(FaultSpan { at, crashed: vec![*node], ..FaultSpan::default() }),
                }
            }
            EventKind::Booted { node, boot: 2.. } => self.restarts.push((at, *node)),
            EventKind::Operator { node, .. } => drop(self.operator_commands.insert((at, *node))),
            EventKind::FaultBegins { fault, label, nodes, separates, cuts } => {
                self.faults.push(FaultSpan {
                    number: Some(*fault),
                    at,
                    label,
                    nodes,
                    isolated: separates,
                    down_links: cuts,
                    ..FaultSpan::default()
                });
            }
            EventKind::FaultEnds { fault } => {
                if let Some(span) = self.faults.iter_mut().rfind(|span| span.number == Some(*fault)) {
                    span.until.get_or_insert(at);
                }
            }
            _ => {}
        }
    }

    /// Records when the faults end that outlast the indexed events.
    pub(crate) fn end_faults(&mut self, later: &'a [Event]) {
        for event in later.iter().filter(|event| matches!(event.what, EventKind::FaultEnds { .. })) {
            self.record_event(event);
        }
    }

    fn update_node(&mut self, event: &'a Event) {
        let at = event.time;
        let Some(state) = status::subject(&event.what).and_then(|node| self.nodes.get_mut(node.index()))
        else {
            return;
        };
        if let EventKind::Facts { changed, .. } = &event.what {
            return state.apply(at, changed, &self.requests);
        }
        // After a restart, a node publishes everything that it recovered.
        if let EventKind::Booted { boot: 2.., .. } = event.what {
            state.values.push((at, None, None));
            state.log.clear(at);
            state.accepted.clear(at);
        }
    }

    pub(crate) fn nodes(&self) -> impl ExactSizeIterator<Item = NodeId> + use<> {
        (0..self.nodes.len()).map(NodeId::from_index)
    }

    pub(crate) fn names(&self) -> impl Naming + use<'_, 'a> {
        let names = self.names;
        Names::new(self.history, move |node: NodeId| names.get(node.index()).map(|node| &*node.name))
            .with_probe_key()
            .with_clients(&self.script_clients)
    }

    pub(crate) fn status(&self, node: NodeId, at: VirtualTime) -> Status {
        self.steps_back(node, |step| step.at <= at).next().map(|(_, step)| step.after).unwrap_or_default()
    }

    /// Returns what a node stores for a key. For a crashed node, this is the last value before the crash.
    pub(crate) fn value(&self, node: NodeId, key: Key, at: VirtualTime) -> Option<&'a Datum> {
        let values = &self.nodes.get(node.index())?.values;
        let earlier = &values[..values.partition_point(|&(since, ..)| since <= at)];
        earlier
            .iter()
            .rfind(|(_, changed_key, _)| changed_key.is_none_or(|changed_key| changed_key == key))?
            .2
    }

    /// Returns every change to what a node stores for a key.
    pub(crate) fn values(
        &self,
        node: NodeId,
        key: Key,
    ) -> impl Iterator<Item = (VirtualTime, Option<&'a Datum>)> {
        let values = self.nodes.get(node.index()).into_iter().flat_map(|state| &state.values);
        values
            .filter(move |(_, changed_key, _)| changed_key.is_none_or(|changed_key| changed_key == key))
            .map(|&(at, _, datum)| (at, datum))
    }

    /// Returns each node's log.
    pub(crate) fn logs(&self) -> impl Iterator<Item = (NodeId, &Log)> {
        self.nodes().zip(self.nodes.iter().map(|state| &state.log))
    }

    /// Returns whether the logs show where an update is. A protocol may report no log, or entries that name no request.
    pub(crate) fn is_ever_logged(&self, id: OperationId) -> bool {
        self.nodes.iter().any(|state| state.log.ever_contained(id))
    }

    /// Returns whether a node's commit index is a position in a log. With versions, it only counts updates.
    pub(crate) fn commits_entries(&self) -> bool {
        self.has_log || self.stamps.is_empty()
    }

    /// Returns whether a node stores client writes, as opposed to forwarding or observing them.
    pub(crate) fn is_replica(&self, node: NodeId) -> bool {
        self.replicas.contains(&node)
    }
}

impl<'a> NodeHistory<'a> {
    fn apply(&mut self, at: VirtualTime, changes: &'a [anachron_node::Change], requests: &Requests) {
        let operation = |datum: Option<&Datum>| match datum? {
            Datum::Entry(entry) => requests.get(&entry.command.request()?).copied(),
            _ => None,
        };
        let mut removed = Vec::new();
        for (property, datum) in changes {
            match (*property, datum.as_ref()) {
                (Property::Value(key), datum) => self.values.push((at, Some(key), datum)),
                (Property::Entry(index), None) => removed.push(index),
                (Property::Entry(index), datum) => self.log.set(at, index, operation(datum)),
                (Property::Accepted(index), datum) => self.accepted.set(at, index, operation(datum)),
                _ => {}
            }
        }
        self.log.remove(at, &removed);
    }
}

/// A map from each client request to the operation that it belongs to.
pub(crate) type Requests = BTreeMap<RequestId, OperationId>;

/// Maps requests to operations. A transaction's request for a snapshot has no effect, so it is left out.
pub(crate) fn requests(history: &History, events: &[Event]) -> Requests {
    let requests = events.iter().filter_map(|event| match &event.what {
        EventKind::Sent { from: Endpoint::Client(_), summary, operations, .. }
            if summary.kind != "snapshot" =>
        {
            Some((*summary.requests.first()?, *operations.first()?))
        }
        _ => None,
    });
    // Liveness probes are not part of the history.
    requests.filter(|(_, id)| id.index() < history.records.len()).collect()
}
