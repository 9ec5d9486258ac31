//! Indexes what the responses of an etcd history say about each revision.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use anachron_history::History;
use anachron_history::stores::etcd::{
    Body, Entry, EtcdHistory, Range, Rejection, Request, Response, Rows, Step, WatchEvent,
};
use anachron_history::stores::watch::Change;
use anachron_sorted::SortedMap;
use anachron_vocabulary::{OperationId, Value};

use crate::explain::AnomalyKind;
use crate::stores::revisions::{self, Stamp};
use crate::stores::{Anomaly, watches};

/// An entry that a response contains.
pub(super) struct Sighting<'h> {
    pub(super) id: OperationId,
    pub(super) entry: &'h Entry,
    pub(super) keys_only: bool,
    /// A revision up to which the entry had not been replaced.
    pub(super) until: i64,
}

#[derive(Default)]
pub(super) struct Evidence<'h> {
    stamps: Vec<Stamp>,
    pub(super) acknowledged: Vec<(OperationId, Change)>,
    /// The acknowledged transaction that created each revision.
    pub(super) creators: BTreeMap<i64, OperationId>,
    /// The reads of each revision that were served at a later one.
    pub(super) old_reads: BTreeMap<i64, Vec<(OperationId, &'h Range, &'h Rows)>>,
    /// The span of each watch.
    pub(super) spans: Vec<Option<RangeInclusive<i64>>>,
    /// The events of each watch and revision.
    pub(super) events: SortedMap<(usize, i64), &'h [WatchEvent]>,
    /// The latest sighting of each key and revision of its last put.
    pub(super) sightings: BTreeMap<(&'h str, i64), Sighting<'h>>,
    /// The keys of `sightings`, by revision.
    pub(super) sighted_keys: BTreeMap<i64, Vec<&'h str>>,
    /// For each key and value in a response, the revision of its put and that response.
    pub(super) values: BTreeMap<(&'h str, &'h Value), (i64, OperationId)>,
    /// The number of puts of each key and value.
    pub(super) puts: BTreeMap<(&'h str, &'h Value), usize>,
    /// No response depends on a revision above this one.
    pub(super) last_revision: i64,
    /// Whether the report records the versions of keys, as older ones do not.
    pub(super) has_versions: bool,
    /// The revisions up to which rejected requests show that the store was compacted.
    pub(super) compactions: BTreeSet<i64>,
    /// The leases that some put uses.
    pub(super) leases: BTreeSet<i64>,
    /// Whether some response may depend on a lease not existing.
    pub(super) needs_missing_lease: bool,
}

/// Returns the revision of a response if it must be the store's current one. Watches and maintenance requests may
/// report an earlier one.
pub(super) fn exact_revision(response: &Response) -> Option<i64> {
    let may_lag = matches!(
        response.body,
        Body::Events { .. } | Body::Compacted | Body::Defragmented | Body::Rejected(_)
    );
    response.revision.filter(|_| !may_lag)
}

impl<'h> Evidence<'h> {
    pub(super) fn new(etcd: &'h EtcdHistory) -> Self {
        let mut evidence = Self::default();
        for (index, (request, response)) in etcd.operations.iter().enumerate() {
            let body = response.as_ref().map(|response| &response.body);
            for step in request.steps() {
                if let Step::Put { key, value, lease } = step {
                    *evidence.puts.entry((key, value)).or_default() += 1;
                    evidence.leases.insert(*lease);
                    evidence.needs_missing_lease |= *lease != 0 && body == Some(&Body::Persisted);
                }
            }
            if let (Request::Compact(revision), None | Some(Body::Compacted | Body::Persisted)) =
                (request, body)
            {
                evidence.last_revision = evidence.last_revision.max(*revision);
            }
            if let Some(response) = response {
                evidence.add_response(OperationId::from_index(index), request, response);
            }
        }
        for (index, watch) in etcd.watches.iter().enumerate() {
            evidence.spans.push(watches::span(watch, None));
            for batch in &watch.batches {
                if let Some(Response { body: Body::Events { events, .. }, .. }) =
                    &etcd.operations[batch.id.index()].1
                {
                    for group in events.chunk_by(|left, right| left.change.revision == right.change.revision)
                    {
                        evidence.events.insert((index, group[0].change.revision.unwrap_or(0)), group);
                    }
                }
            }
        }
        for &(key, revision) in evidence.sightings.keys() {
            evidence.sighted_keys.entry(revision).or_default().push(key);
        }
        evidence
    }

    fn add_response(&mut self, id: OperationId, request: &'h Request, response: &'h Response) {
        let (revision, known_changes) = (response.revision.unwrap_or(0), self.acknowledged.len());
        self.last_revision = self.last_revision.max(revision);
        match (request, &response.body) {
            (Request::Range(range, requested), Body::Range(rows)) => {
                let until = requested.unwrap_or(revision);
                if until < revision {
                    self.old_reads.entry(until).or_default().push((id, range, rows));
                }
                for (key, entry) in &rows.entries {
                    self.add_sighting(key, Sighting { id, entry, keys_only: range.keys_only, until });
                }
            }
            (_, Body::Txn { has_failed, results }) => {
                let change =
                    |key: &String, value| (id, Change { key: key.clone(), value, revision: Some(revision) });
                for (step, rows) in request.branch(*has_failed).iter().zip(results) {
                    match step {
                        Step::Put { key, value, .. } => self.acknowledged.push(change(key, value.clone())),
                        Step::Delete(key) if rows.deleted > Some(0) => {
                            self.acknowledged.push(change(key, Value::Null));
                        }
                        Step::Delete(_) => {}
                        // The transaction itself may replace what it read.
                        Step::Range(range) => {
                            for (key, entry) in &rows.entries {
                                let until = revision.saturating_sub(1);
                                self.add_sighting(
                                    key,
                                    Sighting { id, entry, keys_only: range.keys_only, until },
                                );
                            }
                        }
                    }
                }
            }
            (_, Body::Events { events, .. }) => {
                for WatchEvent { change, previous, .. } in events {
                    let revision = change.revision.unwrap_or(0);
                    self.last_revision = self.last_revision.max(revision);
                    self.values.entry((&change.key, &change.value)).or_insert((revision, id));
                    if let Some(entry) = previous {
                        self.add_sighting(
                            &change.key,
                            Sighting { id, entry, keys_only: false, until: revision.saturating_sub(1) },
                        );
                    }
                }
            }
            (Request::Compact(revision), Body::Rejected(Rejection::Compacted)) => {
                self.compactions.insert(*revision);
            }
            (Request::Range(_, Some(revision)), Body::Rejected(Rejection::Compacted)) => {
                self.compactions.insert(revision.saturating_add(1));
            }
            (_, Body::Rejected(Rejection::LeaseNotFound)) => self.needs_missing_lease = true,
            _ => {}
        }
        let is_change = self.acknowledged.len() > known_changes;
        if is_change {
            self.creators.insert(revision, id);
        }
        self.stamps.extend(exact_revision(response).map(|revision| Stamp { id, revision, is_change }));
    }

    fn add_sighting(&mut self, key: &'h str, sighting: Sighting<'h>) {
        let Entry { value, modified, version } = sighting.entry;
        self.has_versions |= *version != 0;
        if !sighting.keys_only || *value != "".into() {
            self.values.entry((key, value)).or_insert((*modified, sighting.id));
        }
        if self.sightings.get(&(key, *modified)).is_none_or(|known| known.until < sighting.until) {
            self.sightings.insert((key, *modified), sighting);
        }
    }

    /// Returns a sighting which shows that `key` did not change at `revision`.
    pub(super) fn unchanged_at<'a>(&'a self, key: &'a str, revision: i64) -> Option<&'a Sighting<'a>> {
        let (_, sighting) = self.sightings.range((key, i64::MIN)..(key, revision)).next_back()?;
        (sighting.until >= revision).then_some(sighting)
    }

    /// Checks the responses against each other.
    pub(super) fn check(&self, history: &History, etcd: &EtcdHistory) -> Result<(), Anomaly> {
        revisions::check(history, self.stamps.clone())?;
        for (writer, change) in &self.acknowledged {
            if let Some(Sighting { id, entry, until, .. }) =
                self.unchanged_at(&change.key, change.revision.unwrap_or(0))
            {
                let text = format!(
                    "a response shows {}={entry} as of revision {until}, despite {change}",
                    change.key
                );
                return Err(Anomaly::new(AnomalyKind::StaleRead, "Stale read", text, [*writer, *id]));
            }
        }
        watches::check(&etcd.watches, &self.spans, &self.acknowledged)
    }
}
