//! Records what each node stores during a run, so that a write can be shown to be lost.
//!
//! This needs the nodes' state after every step, so only a run that asks for lost writes is observed.

use std::collections::BTreeMap;

use anachron_node::{Change, Command, Datum, Property, VersionFact};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_trace::{Event, EventKind, Observer, TraceLevel};
use anachron_vocabulary::{Key, NodeId, Operation, Value, VirtualTime};

/// What a node stores for a key from some time on.
#[derive(Clone, Debug)]
pub struct StoredValues {
    /// The time of the change.
    pub since: VirtualTime,
    /// The value, or several siblings. A tombstone is null. Empty if the node stores nothing, as when it has just booted.
    pub values: Vec<Value>,
}

/// A log entry. It is `None` unless it has a client's operation.
type LoggedOperation = Option<(Key, Operation)>;

#[derive(Clone, Default)]
struct NodeStorage {
    values: SortedMap<Key, Vec<StoredValues>>,
    log: BTreeMap<u64, LoggedOperation>,
    has_had_log: bool,
    /// The proposals that the node has accepted, by slot.
    accepted: BTreeMap<u64, LoggedOperation>,
    /// The keys for which the node keeps a hint.
    hints: SortedSet<Key>,
}

/// An observer of the nodes' values and logs. A node that is down keeps what it had when it crashed.
pub struct StorageRecorder {
    nodes: Vec<NodeStorage>,
    /// The operations that any log has had at each index.
    logged: BTreeMap<u64, Vec<(Key, Operation)>>,
    /// Whether a log has named a request without its operation.
    has_opaque_entries: bool,
    has_versions: bool,
    /// The keys that have ever had a hint.
    hinted: SortedSet<Key>,
}

impl StorageRecorder {
    /// Creates a recorder for a cluster of this size.
    pub fn new(nodes: u16) -> Self {
        Self {
            nodes: vec![NodeStorage::default(); nodes.into()],
            logged: BTreeMap::new(),
            has_opaque_entries: false,
            has_versions: false,
            hinted: SortedSet::new(),
        }
    }

    /// Returns, for each node, every change to what it stores for a key.
    pub fn changes(&self, key: Key) -> impl Iterator<Item = &[StoredValues]> + Clone {
        self.nodes.iter().map(move |node| node.values.get(&key).map_or(&[][..], Vec::as_slice))
    }

    /// Returns whether the nodes compare versions to decide which write they keep.
    pub fn has_versions(&self) -> bool {
        self.has_versions
    }

    /// Returns whether a node has ever kept a key's write for another node. Such a hint is not among its values.
    pub fn has_had_hint(&self, key: Key) -> bool {
        self.hinted.contains(&key)
    }

    /// Returns whether a node may still have an operation in its log or in a hint.
    pub fn may_retain(&self, key: Key, operation: &Operation) -> bool {
        self.nodes.iter().any(|node| {
            let mut entries = node.log.values().chain(node.accepted.values()).flatten();
            node.hints.contains(&key) || entries.any(|entry| entry.0 == key && entry.1 == *operation)
        })
    }

    /// Returns whether an operation was logged, and every log now has something else at its indices or ends before them.
    /// An index that a log has compacted may still have the operation in a snapshot.
    pub fn is_truncated(&self, key: Key, operation: &Operation) -> bool {
        let is_same = |entry: &(Key, Operation)| entry.0 == key && entry.1 == *operation;
        let is_replaced = |index: u64| {
            self.nodes.iter().filter(|node| node.has_had_log).all(|node| match node.log.get(&index) {
                Some(entry) => !entry.as_ref().is_some_and(is_same),
                None => node.log.last_key_value().is_some_and(|(&last, _)| last < index),
            })
        };

        let logged = self.logged.iter().filter(|(_, entries)| entries.iter().any(is_same));
        let mut indices = logged.map(|(&index, _)| index).peekable();
        !self.has_opaque_entries && indices.peek().is_some() && indices.all(is_replaced)
    }

    fn apply(&mut self, since: VirtualTime, node: NodeId, (property, datum): Change) {
        let storage = &mut self.nodes[node.index()];
        let operation = match &datum {
            Some(Datum::Entry(entry)) => match &entry.command {
                Command::Request(request) => Some((request.key, request.operation.clone())),
                Command::Named(_) => {
                    self.has_opaque_entries = true;
                    None
                }
                Command::Own(_) => None,
            },
            _ => None,
        };

        match (property, datum) {
            (Property::Value(key), datum) => {
                let values = match datum {
                    Some(Datum::Value(value)) => vec![value],
                    Some(Datum::Versions(versions)) => {
                        versions.into_iter().map(|version| version.value.unwrap_or_default()).collect()
                    }
                    _ => Vec::new(),
                };
                storage.values.entry(key).or_default().push(StoredValues { since, values });
            }
            (Property::Entry(index), Some(_)) => {
                let seen = self.logged.entry(index).or_default();
                if let Some(operation) = operation.as_ref().filter(|operation| !seen.contains(operation)) {
                    seen.push(operation.clone());
                }
                storage.log.insert(index, operation);
                storage.has_had_log = true;
            }
            (Property::Entry(index), None) => _ = storage.log.remove(&index),
            (Property::Accepted(slot), _) => _ = storage.accepted.insert(slot, operation),
            _ => {}
        }
    }
}

impl Observer for StorageRecorder {
    fn attention(&self) -> TraceLevel {
        TraceLevel::State
    }

    fn reads(&self) -> bool {
        false
    }

    fn wants_faults(&self) -> bool {
        false
    }

    fn observe(&mut self, event: Event) {
        match event.what {
            EventKind::Facts { node, changed } => {
                for change in changed {
                    self.apply(event.time, node, change);
                }
            }
            // After a restart, a node publishes everything that it has recovered.
            EventKind::Booted { node, .. } => {
                let storage = &mut self.nodes[node.index()];
                storage.log.clear();
                storage.accepted.clear();
                for changes in storage.values.values_mut() {
                    changes.push(StoredValues { since: event.time, values: Vec::new() });
                }
            }
            _ => {}
        }
    }

    fn wants_version_facts(&self) -> bool {
        true
    }

    fn on_version_fact(&mut self, _: VirtualTime, node: NodeId, fact: &VersionFact) {
        if let VersionFact::Stores(versions) = fact {
            let hints = versions.iter().filter(|(_, replica, _)| replica.is_some()).map(|&(key, ..)| key);
            self.nodes[node.index()].hints = hints.clone().collect();
            self.hinted.extend(hints);
            self.has_versions = true;
        }
    }
}
