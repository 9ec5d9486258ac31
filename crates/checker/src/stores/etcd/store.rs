//! Executes etcd's requests one at a time, as its API documentation describes them.

use std::collections::BTreeSet;

use anachron_history::stores::etcd::{
    Body, Condition, Entry, Range, Rejection, Request, Rows, Step, WatchEvent,
};
use anachron_history::stores::watch::Change;
use anachron_vocabulary::Value;

use crate::stores::shared_map::SharedMap;

/// The contents of the store at its latest revision.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    pub(super) revision: i64,
    /// The oldest revision that can be read, or -1 before the first compaction.
    pub(super) compacted: i64,
    /// Each key's entry and lease.
    pub(super) entries: SharedMap<(Entry, i64)>,
    pub(super) leases: SharedMap<()>,
}

/// The keys and leases that a history may create, sorted. A [`State`] refers to them by index.
#[derive(Debug)]
pub(super) struct Store {
    pub(super) keys: Vec<String>,
    leases: Vec<i64>,
}

impl Store {
    pub(super) fn new<'a>(requests: impl Iterator<Item = &'a Request>) -> Self {
        let (mut keys, mut leases) = (BTreeSet::new(), BTreeSet::new());
        for request in requests {
            keys.extend(
                request
                    .steps()
                    .filter_map(|step| if let Step::Put { key, .. } = step { Some(key) } else { None }),
            );
            if let Request::Grant(lease) = request {
                leases.insert(*lease);
            }
        }
        // Lease 0 stands for a grant whose ID the client never learned.
        leases.remove(&0);
        Self { keys: keys.into_iter().cloned().collect(), leases: leases.into_iter().collect() }
    }

    pub(super) fn empty(&self) -> State {
        State {
            revision: 1,
            compacted: -1,
            entries: SharedMap::new(self.keys.len()),
            leases: SharedMap::new(self.leases.len()),
        }
    }

    /// Returns the index of the first key that is not below `key`.
    fn lower_bound(&self, key: &str) -> usize {
        self.keys.partition_point(|known| known.as_str() < key)
    }

    pub(super) fn entry<'s>(&self, state: &'s State, key: &str) -> Option<&'s Entry> {
        let index = self.keys.binary_search_by(|known| known.as_str().cmp(key)).ok()?;
        state.entries.get(index).map(|(entry, _)| entry)
    }

    pub(super) fn has_lease(&self, state: &State, lease: i64) -> bool {
        self.leases.binary_search(&lease).is_ok_and(|index| state.leases.get(index).is_some())
    }

    pub(super) fn read(&self, state: &State, range: &Range) -> Rows {
        let start = self.lower_bound(&range.start);
        let end = match &*range.end {
            "" => start + usize::from(self.keys.get(start) == Some(&range.start)),
            "\0" => self.keys.len(),
            end => self.lower_bound(end),
        };
        let (mut entries, mut count) = (Vec::new(), 0);
        for (index, (entry, _)) in (start..end).filter_map(|index| Some((index, state.entries.get(index)?))) {
            count += 1;
            if range.limit <= 0 || count <= range.limit {
                entries.push((self.keys[index].clone(), entry.clone()));
            }
        }
        Rows { entries, count: Some(count), deleted: Some(0) }
    }

    /// Returns the next state, the response and the events. A read of an old revision returns no rows.
    pub(super) fn execute(&self, before: &State, request: &Request) -> (State, Body, Vec<WatchEvent>) {
        let (mut state, mut events) = (before.clone(), Vec::new());
        let body = match *request {
            Request::Range(_, Some(revision)) | Request::Compact(revision) if revision > state.revision => {
                Body::Rejected(Rejection::FutureRevision)
            }
            Request::Range(_, Some(revision)) if revision < state.compacted => {
                Body::Rejected(Rejection::Compacted)
            }
            Request::Range(_, Some(revision)) if revision < state.revision => Body::Persisted,
            Request::Range(ref range, _) => Body::Range(self.read(&state, range)),
            Request::Compact(revision) if revision <= state.compacted => Body::Rejected(Rejection::Compacted),
            Request::Compact(revision) => {
                state.compacted = revision;
                Body::Compacted
            }
            Request::Txn { ref conditions, .. } => {
                let has_failed = !conditions.iter().all(|condition| self.holds(&state, condition));
                let steps = request.branch(has_failed);
                if steps.iter().any(|step| matches!(*step, Step::Put { lease, .. } if lease != 0 && !self.has_lease(&state, lease))) {
                    Body::Rejected(Rejection::LeaseNotFound)
                } else {
                    let results = steps.iter().map(|step| self.execute_step(&mut state, step, &mut events)).collect();
                    Body::Txn { has_failed, results }
                }
            }
            Request::Grant(lease) => {
                if let Ok(index) = self.leases.binary_search(&lease) {
                    state.leases.set(index, Some(()));
                }
                Body::Granted(lease)
            }
            Request::Revoke(lease) => {
                if self
                    .leases
                    .binary_search(&lease)
                    .is_ok_and(|index| state.leases.set(index, None).is_some())
                {
                    let attached = before.entries.iter().filter(|(_, (_, attached))| *attached == lease);
                    events.extend(attached.map(|(index, _)| self.change(&mut state, index, None)));
                }
                Body::Revoked
            }
            Request::Defragment => Body::Defragmented,
            Request::Watch => Body::Persisted,
        };
        state.revision += i64::from(!events.is_empty());
        (state, body, events)
    }

    fn holds(&self, state: &State, Condition { key, is_version, expected }: &Condition) -> bool {
        self.entry(state, key).map_or(0, |entry| if *is_version { entry.version } else { entry.modified })
            == *expected
    }

    fn execute_step(&self, state: &mut State, step: &Step, events: &mut Vec<WatchEvent>) -> Rows {
        let mut deleted = 0;
        match step {
            Step::Range(range) => return self.read(state, range),
            Step::Put { key, value, lease } => {
                let version = self.entry(state, key).map_or(0, |entry| entry.version) + 1;
                let entry = Entry { value: value.clone(), modified: state.revision + 1, version };
                events.push(self.change(state, self.lower_bound(key), Some((entry, *lease))));
            }
            Step::Delete(key) if self.entry(state, key).is_some() => {
                events.push(self.change(state, self.lower_bound(key), None));
                deleted = 1;
            }
            Step::Delete(_) => {}
        }
        Rows { entries: Vec::new(), count: Some(0), deleted: Some(deleted) }
    }

    fn change(&self, state: &mut State, index: usize, new: Option<(Entry, i64)>) -> WatchEvent {
        let value = new.as_ref().map_or(Value::Null, |(entry, _)| entry.value.clone());
        let previous = state.entries.set(index, new).map(|(entry, _)| entry);
        let change = Change { key: self.keys[index].clone(), value, revision: Some(state.revision + 1) };
        WatchEvent { change, is_create: previous.is_none(), previous }
    }
}
