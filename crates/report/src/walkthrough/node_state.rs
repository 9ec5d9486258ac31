//! The state of each node during a walkthrough: its role, stored values and log.

use anachron_checker::{Model, ObjectState, Specification as _};
use anachron_node::{Datum, Property, State, Version};
use anachron_trace::{Event, EventKind};
use anachron_vocabulary::{Key, NodeId, Value, VirtualTime};

use super::Walkthrough;
use super::node_facts::{Disk, OptionalFacts, facts, is_slow_sync, lease};
use crate::phrases::{MAX_VALUE_WIDTH, Phrases};
use crate::text::{sanitize, truncate};
use crate::trace_index::{Message, TraceIndex, subject};
use crate::{ReportInput, Style};

/// The number of most recent log entries that are shown.
const MAX_LOG_ENTRIES: usize = 8;
/// The same for a script, whose logs may be what it is about.
const MAX_SCRIPT_LOG_ENTRIES: usize = 16;
/// The maximum number of objects that are shown for a node.
const MAX_OBJECTS: usize = 3;

/// The text that is added to a node's facts during a slow sync.
const WAITING_FOR_DISK: &str = "waiting for disk";

/// A snapshot of a node, valid until the next one.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeState {
    /// The time of the snapshot.
    pub at: VirtualTime,
    /// The role, such as `leader` or `follower`. Empty while the node is down.
    pub role: String,
    /// The term, epoch or view.
    pub term: u64,
    /// Whether the node is a leader.
    pub leads: bool,
    /// Whether the node is down. If so, its values and log are those from before the crash.
    pub down: bool,
    /// Whether the node is paused.
    pub paused: bool,
    /// The key, value and timestamp of each stored object. The timestamp may be empty, and a lock
    /// (`held by C1`) has no key.
    pub holds: Vec<(Option<Key>, String, String)>,
    /// The index and label of each log entry.
    pub log: Vec<(u64, String)>,
    /// The commit index.
    pub committed: u64,
}

/// A [`NodeState`] with the details that explain a strategy's decisions.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct NodeSnapshot {
    /// The role, values and log.
    pub state: NodeState,
    /// The term of each entry of the log, or zero if the log has no terms.
    pub terms: Vec<u64>,
    /// The indices of the log entries whose sync has not completed.
    pub unsynced: Vec<u64>,
    /// The expiry of the node's lease, by its local clock.
    pub lease: Option<VirtualTime>,
    /// Short descriptions of other state, most important first: `token 2`, `voted for n1`.
    pub facts: Vec<String>,
}

/// Returns the states of each node, in order of time.
pub fn node_states(input: &ReportInput<'_>, walkthrough: &Walkthrough, style: Style) -> Vec<Vec<NodeState>> {
    let states = |snapshots: Vec<NodeSnapshot>| {
        let mut states: Vec<NodeState> = snapshots.into_iter().map(|snapshot| snapshot.state).collect();
        states.dedup_by(|next, last| NodeState { at: last.at, ..next.clone() } == *last);
        states
    };
    node_snapshots(input, walkthrough, style).into_iter().map(states).collect()
}

/// Returns the snapshots of each node, in order of time.
pub fn node_snapshots(
    input: &ReportInput<'_>,
    walkthrough: &Walkthrough,
    style: Style,
) -> Vec<Vec<NodeSnapshot>> {
    let history = input.history;
    let mut keys: Vec<Key> = walkthrough.operations.iter().map(|&id| history.record(id).key).collect();
    anachron_sorted::ascending(&mut keys);
    keys.dedup();
    // A transaction names its registers in its steps. Its own key represents the entire database.
    if input.options.model == Model::Transactions {
        keys = (0..history.keys.len()).map(Key::from_index).filter(|key| !keys.contains(key)).collect();
    }
    keys.truncate(MAX_OBJECTS);
    let is_worker = |event: &Event| matches!(event.what, EventKind::Role { role: "worker", .. });
    let serves_workers = input.events.iter().any(is_worker);
    let until = walkthrough.all.last().map_or(VirtualTime::ZERO, |step| step.to);
    let events = &input.events[..input.events.partition_point(|event| event.time <= until)];
    let trace = TraceIndex::new(history, events, input.nodes, walkthrough.operations.clone(), until);
    let builder = SnapshotBuilder {
        optional_facts: OptionalFacts::new(events),
        input,
        walkthrough,
        phrases: Phrases::new(&trace, style),
        keys,
        serves_workers,
    };
    (0..input.nodes.len()).map(|node| builder.snapshots(NodeId::from_index(node))).collect()
}

struct SnapshotBuilder<'a> {
    optional_facts: OptionalFacts,
    input: &'a ReportInput<'a>,
    walkthrough: &'a Walkthrough,
    phrases: Phrases<'a>,
    /// The objects to show.
    keys: Vec<Key>,
    /// Whether workers use a lock service.
    serves_workers: bool,
}

impl SnapshotBuilder<'_> {
    fn snapshots(&self, node: NodeId) -> Vec<NodeSnapshot> {
        let mut snapshots = Vec::<NodeSnapshot>::new();
        let (mut state, mut disk, mut grantee) = (State::default(), Disk::default(), None);
        let (trace, events, mut is_waiting) = (self.phrases.trace, self.input.events, false);
        for (index, event) in trace.events.iter().enumerate() {
            match event.what {
                EventKind::Appended { node: writer, .. } if writer == node => {
                    disk.append(event.step);
                    is_waiting = is_waiting || is_slow_sync(&events[index..], node);
                }
                EventKind::Synced { node: writer, records } if writer == node => {
                    disk.sync(records);
                    is_waiting = false;
                }
                _ => {}
            }
            let is_sync = matches!(event.what, EventKind::Synced { node: writer, .. } if writer == node);
            if !is_sync && subject(&event.what) != Some(node) {
                continue;
            }
            let step = trace.step_of(index);
            let status = step.after;
            let mut next = snapshots.last().cloned().unwrap_or_default();
            match &event.what {
                // After a restart, a node publishes everything that it recovered.
                EventKind::Booted { .. } => {
                    (state, next) = Default::default();
                    disk.restart();
                }
                EventKind::Facts { changed, .. } => {
                    state.apply(changed);
                    disk.log_changed(event.step, changed);
                    if changed.iter().any(|(property, _)| matches!(property, Property::Grant(_))) {
                        grantee = trace
                            .delivered_in(step)
                            .and_then(Message::sender)
                            .filter(|_| self.serves_workers);
                    }
                    self.fill_snapshot(&state, status.role, grantee, &mut next);
                }
                EventKind::StepFact { .. } => self.fill_snapshot(&state, status.role, grantee, &mut next),
                _ => {}
            }
            next.state = NodeState {
                at: event.time,
                role: status.role.to_owned(),
                term: status.term,
                leads: status.is_leader,
                down: status.down,
                paused: status.paused,
                committed: status.commit_index,
                ..next.state
            };
            let indices = next.state.log.iter().map(|&(index, _)| index);
            next.unsynced = indices.filter(|&index| disk.is_unsynced(index)).collect();
            next.facts.retain(|fact| fact != WAITING_FOR_DISK);
            if is_waiting {
                next.facts.insert(0, WAITING_FOR_DISK.to_owned());
            }
            // A lock service replicates only its locks, not the objects that they protect.
            let stores_objects = !self.serves_workers || status.role == "resource";
            if stores_objects && self.walkthrough.keepers.contains(&node) {
                self.add_initial_values(&mut next.state);
            }
            push_if_changed(&mut snapshots, next);
        }
        snapshots
    }

    /// Copies a node's published state to a snapshot. `grantee` is the worker whose request last changed a
    /// grant.
    fn fill_snapshot(&self, state: &State, role: &str, grantee: Option<NodeId>, snapshot: &mut NodeSnapshot) {
        let Self { input, phrases, keys, .. } = self;
        // Lock servers identify workers by IDs that are not the history's client IDs.
        let knows_clients = !self.serves_workers || role == "worker";
        let stored = |&key: &Key| match state.get(Property::Holder(key)) {
            // A restarted client has a new ID in each later session.
            Some(Datum::Holder(holder))
                if !knows_clients || holder.client.index() >= input.history.clients.len() =>
            {
                Some((None, "held".to_owned(), String::new()))
            }
            Some(Datum::Holder(holder)) if role == "worker" => {
                Some((None, format!("locked for {}", phrases.client(holder.client)), String::new()))
            }
            None if role == "instance" && state.get(Property::Grant(key)).is_some() => {
                let grantee = grantee.map(|worker| format!(" to {}", phrases.node(worker)));
                Some((None, format!("granted{}", grantee.unwrap_or_default()), String::new()))
            }
            _ => match state.get(Property::Grant(key)) {
                Some(Datum::Value(Value::List(record))) => {
                    lease_label(record).map(|label| (None, label, String::new()))
                }
                _ => phrases.stored_value(state, key),
            },
        };
        snapshot.state.holds = keys.iter().filter_map(stored).collect();
        let limit =
            if phrases.trace.script_steps.is_empty() { MAX_LOG_ENTRIES } else { MAX_SCRIPT_LOG_ENTRIES };
        let mut log: Vec<(u64, &Datum)> = state.entries().rev().take(limit).collect();
        log.reverse();
        let term = |entry: &Datum| if let Datum::Entry(entry) = entry { entry.term } else { 0 };
        snapshot.terms = log.iter().map(|(_, entry)| term(entry)).collect();
        snapshot.state.log = log.iter().map(|&(index, entry)| (index, phrases.entry_label(entry))).collect();
        let facts = facts(state, keys, &phrases.trace.names(), self.optional_facts);
        snapshot.facts = facts.iter().map(|fact| sanitize(fact, phrases.style)).collect();
        snapshot.lease = lease(state, keys);
    }

    /// Adds the initial value of each object that a replica has not published.
    fn add_initial_values(&self, state: &mut NodeState) {
        let options = self.input.options;
        for &key in &self.keys {
            let initial = match options.object_of(key).initial() {
                ObjectState::Holds(value) => value,
                ObjectState::Registers(_) => options.initial_of(key).clone(),
                _ => Value::Null,
            };
            if initial != Value::Null && !state.holds.iter().any(|(stored, ..)| *stored == Some(key)) {
                state.holds.push((Some(key), self.phrases.value(&initial), String::new()));
            }
        }
        anachron_sorted::by_key(&mut state.holds, |(key, ..)| *key);
    }
}

/// Describes a lock service's record of a lease, which starts with the token and the holder.
fn lease_label(record: &[Value]) -> Option<String> {
    match record {
        [_, Value::Null, ..] => Some("lock free".to_owned()),
        [Value::Integer(token), ..] => Some(format!("granted token {token}")),
        _ => None,
    }
}

/// Adds a snapshot unless it shows nothing new. It replaces an earlier snapshot with the same time.
fn push_if_changed(snapshots: &mut Vec<NodeSnapshot>, mut next: NodeSnapshot) {
    let at = next.state.at;
    snapshots.pop_if(|last| last.state.at == at);
    if let Some(last) = snapshots.last() {
        next.state.at = last.state.at;
        if next == *last {
            return;
        }
        next.state.at = at;
    }
    snapshots.push(next);
}

impl Phrases<'_> {
    /// Returns the key, value and timestamp that a node stores for an object.
    fn stored_value(&self, state: &State, key: Key) -> Option<(Option<Key>, String, String)> {
        let names = self.trace.names();
        if let Some(Datum::Holder(holder)) = state.get(Property::Holder(key)) {
            return Some((None, format!("held by {}", self.client(holder.client)), String::new()));
        }
        match state.get(Property::Value(key))? {
            Datum::Versions(versions) => {
                let value = |version: &Version| {
                    version.value.as_ref().map_or_else(|| "deleted".to_owned(), |value| self.value(value))
                };
                let values: Vec<String> = versions.iter().map(value).collect();
                let timestamp = match versions.as_slice() {
                    [only] => truncate(&only.clock.format(&names), MAX_VALUE_WIDTH, self.style),
                    _ => String::new(),
                };
                Some((Some(key), values.join(" | "), timestamp))
            }
            Datum::Value(value) => Some((Some(key), self.value(value), String::new())),
            other => {
                let text = sanitize(&other.format(&names), self.style);
                Some((Some(key), truncate(&text, MAX_VALUE_WIDTH, self.style), String::new()))
            }
        }
    }
}
