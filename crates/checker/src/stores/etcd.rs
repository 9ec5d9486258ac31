//! The sequential specification of etcd: revisions, transactions, ranges, leases, compaction and watches.
//!
//! A state holds only the latest revision. Reads of old revisions and watch events are instead checked at the moment at
//! which the search creates their revision. Their own operations then only require that the revision exists.
//!
//! Any request with an unknown outcome could create the next revision, which would make the search exponential. Such a
//! request is rejected at once if some response shows that it did not create that revision. Requests that differ only
//! in values that no response contains are treated as equal. For long runs of such revisions, see [`gaps`].

mod evidence;
mod gaps;
mod store;

use std::cell::Cell;
use std::fmt;

use anachron_history::History;
use anachron_history::stores::etcd::{
    Body, Entry, EtcdHistory, Rejection, Request, Response, Rows, Step, WatchEvent,
};
use anachron_vocabulary::{OperationId, Value};

use super::watches::{Broken, batch_at};
use super::{Anomaly, Diagnose, event_of};
use crate::explain::AnomalyKind;
use crate::specification::StepFilter;
use crate::table::Interner;
use crate::{Budget, Event, Specification};
use evidence::{Evidence, exact_revision};
use store::{State, Store};

/// The specification for one history.
pub struct Etcd<'h> {
    history: &'h History,
    decoded: &'h EtcdHistory,
    store: Store,
    evidence: Evidence<'h>,
    /// The distinct requests with an unknown outcome.
    unknown: Interner<Request>,
    /// The operation of each record: its own index if it has a response, and otherwise an index into `unknown`.
    operations: Vec<u32>,
    /// Whether each record has ruled out a step.
    witnesses: Vec<Cell<bool>>,
}

impl fmt::Debug for Etcd<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Etcd").field("store", &self.store).finish_non_exhaustive()
    }
}

/// A response that contradicts a new revision.
enum Objection {
    /// A read of the revision, and the rows that it should have returned.
    Read(OperationId, Rows),
    /// The index of a watch.
    Watch(usize),
}

impl<'h> Etcd<'h> {
    /// Creates the specification for a history and its decoded requests.
    pub fn new(history: &'h History, decoded: &'h EtcdHistory) -> Self {
        let (evidence, mut unknown) = (Evidence::new(decoded), Interner::default());
        let operations = decoded.operations.iter().zip(0..).map(|((request, response), index)| {
            if response.is_some() {
                return index;
            }
            let mut request = request.clone();
            if let Request::Txn { branches, .. } = &mut request {
                for step in branches.iter_mut().flatten() {
                    if let Step::Put { key, value, .. } = step
                        && !evidence.values.contains_key(&(key, value))
                    {
                        *value = Value::Literal("<never read>".into());
                    }
                }
            }
            unknown.intern(request)
        });
        let operations = operations.collect();
        let store = Store::new(decoded.operations.iter().map(|(request, _)| request));
        Self {
            history,
            decoded,
            store,
            evidence,
            unknown,
            operations,
            witnesses: vec![Cell::new(false); history.records.len()],
        }
    }

    /// Returns whether any response shows that the store started empty, at revision 1.
    pub fn starts_empty(&self) -> bool {
        let responses = self.decoded.operations.iter().filter_map(|(_, response)| response.as_ref());
        let unanswered = self.decoded.operations.iter().filter(|(request, response)| {
            !request.is_read() && response.as_ref().is_none_or(|response| response.body == Body::Persisted)
        });
        let reachable = i64::try_from(unanswered.count()).unwrap_or(i64::MAX).saturating_add(1);
        let lowest = responses.filter_map(exact_revision).min();
        lowest.is_none_or(|lowest| {
            lowest <= reachable + i64::from(self.evidence.creators.contains_key(&lowest))
        })
    }

    fn entry_matches(&self, recorded: &Entry, actual: &Entry, keys_only: bool) -> bool {
        recorded.modified == actual.modified
            && (recorded.version == actual.version || !self.evidence.has_versions)
            && (recorded.value == actual.value || keys_only && recorded.value == "".into())
    }

    fn rows_match(&self, recorded: &Rows, actual: &Rows, keys_only: bool) -> bool {
        recorded.count.or(actual.count) == actual.count
            && recorded.deleted.or(actual.deleted) == actual.deleted
            && recorded.entries.len() == actual.entries.len()
            && (recorded.entries.iter().zip(&actual.entries)).all(|(recorded, actual)| {
                recorded.0 == actual.0 && self.entry_matches(&recorded.1, &actual.1, keys_only)
            })
    }

    fn body_matches(&self, before: &State, request: &Request, response: &Response, actual: &Body) -> bool {
        match (request, &response.body, actual) {
            (_, Body::Persisted, _) | (_, Body::Granted(0), Body::Granted(_)) => true,
            (Request::Range(range, _), Body::Range(recorded), Body::Range(actual)) => {
                self.rows_match(recorded, actual, range.keys_only)
            }
            // Every revision but the first was checked when it was created.
            (Request::Range(range, revision), Body::Range(recorded), Body::Persisted) => {
                *revision > Some(1)
                    || self.rows_match(recorded, &self.store.read(&self.store.empty(), range), false)
            }
            (_, Body::Events { events, .. }, _) => {
                let existing = Some(2)..=Some(response.revision.unwrap_or(before.revision));
                events.iter().all(|event| existing.contains(&event.change.revision))
            }
            (_, Body::Txn { has_failed, results }, Body::Txn { has_failed: must_fail, results: actual }) => {
                has_failed == must_fail
                    && results.len() == actual.len()
                    && request.branch(*has_failed).iter().zip(results.iter().zip(actual)).all(
                        |(step, (recorded, actual))| {
                            self.rows_match(
                                recorded,
                                actual,
                                matches!(step, Step::Range(range) if range.keys_only),
                            )
                        },
                    )
            }
            (Request::Revoke(lease), Body::Rejected(Rejection::LeaseNotFound), _) => {
                !self.store.has_lease(before, *lease)
            }
            (_, recorded, actual) => recorded == actual,
        }
    }

    /// Executes a request. Returns the correct response if the recorded one differs from it.
    fn answer(
        &self,
        before: &State,
        request: &Request,
        response: &Response,
    ) -> Result<(State, Vec<WatchEvent>), Response> {
        let (after, body, events) = self.store.execute(before, request);
        let revision = Some(after.revision);
        let is_revision_valid =
            response.revision <= revision && exact_revision(response).or(revision) == revision;
        if is_revision_valid && self.body_matches(before, request, response, &body) {
            Ok((after, events))
        } else {
            Err(Response { body, revision })
        }
    }

    fn delivered(&self, watch: usize, revision: i64) -> &[WatchEvent] {
        self.evidence.events.get(&(watch, revision)).copied().unwrap_or_default()
    }

    /// Checks a new revision against the reads of it and the watches that passed it.
    fn objection(&self, state: &State, events: &[WatchEvent]) -> Option<Objection> {
        events.first()?;
        for &(id, range, recorded) in self.evidence.old_reads.get(&state.revision).into_iter().flatten() {
            let actual = self.store.read(state, range);
            if !self.rows_match(recorded, &actual, range.keys_only) {
                return Some(Objection::Read(id, actual));
            }
        }
        // A previous value may be missing, because it may have been compacted.
        let matches = |recorded: &WatchEvent, actual: &WatchEvent| {
            (&recorded.change, recorded.is_create) == (&actual.change, actual.is_create)
                && recorded.previous.as_ref().is_none_or(|recorded| {
                    actual.previous.as_ref().is_some_and(|actual| self.entry_matches(recorded, actual, false))
                })
        };
        let agrees = |watch: usize| {
            let mut due = events.iter().filter(|event| self.decoded.watches[watch].covers(&event.change.key));
            self.delivered(watch, state.revision)
                .iter()
                .all(|recorded| due.next().is_some_and(|actual| matches(recorded, actual)))
                && due.next().is_none()
        };
        let mut spans = self.evidence.spans.iter().enumerate();
        spans
            .position(|(watch, span)| {
                span.as_ref().is_some_and(|span| span.contains(&state.revision)) && !agrees(watch)
            })
            .map(Objection::Watch)
    }

    fn objector(&self, objection: &Objection, revision: i64) -> OperationId {
        match *objection {
            Objection::Read(id, _) => id,
            Objection::Watch(index) => {
                let watch = &self.decoded.watches[index];
                watch.batches[batch_at(watch, revision)].id
            }
        }
    }

    /// Returns a response which shows that a request with an unknown outcome did not create this revision.
    fn refutation(&self, state: &State, events: &[WatchEvent]) -> Option<OperationId> {
        let (evidence, revision) = (&self.evidence, events.first().map(|_| state.revision)?);
        for &key in evidence.sighted_keys.get(&revision).into_iter().flatten() {
            let sighting = &evidence.sightings[&(key, revision)];
            if !self
                .store
                .entry(state, key)
                .is_some_and(|actual| self.entry_matches(sighting.entry, actual, sighting.keys_only))
            {
                return Some(sighting.id);
            }
        }
        let by_event = events.iter().find_map(|WatchEvent { change, .. }| {
            let put = (&*change.key, &change.value);
            let elsewhere = evidence
                .values
                .get(&put)
                .filter(|(at, _)| *at != revision && evidence.puts.get(&put) == Some(&1));
            elsewhere.map(|&(_, id)| id).or_else(|| Some(evidence.unchanged_at(&change.key, revision)?.id))
        });
        by_event.or_else(|| evidence.creators.get(&revision).copied())
    }

    fn unless_refuted<T>(&self, witness: Option<OperationId>, result: T) -> Option<T> {
        let Some(witness) = witness else { return Some(result) };
        self.witnesses[witness.index()].set(true);
        None
    }

    /// Executes a request with an unknown outcome, unless that cannot help to explain any response.
    fn guess(&self, before: &State, request: &Request) -> Option<(State, Vec<WatchEvent>)> {
        let evidence = &self.evidence;
        let must_create_revision = match request {
            Request::Compact(revision)
                if evidence.compactions.range(..=revision).next_back() <= Some(&before.compacted) =>
            {
                return None;
            }
            Request::Grant(lease) if !evidence.leases.contains(lease) => return None,
            Request::Compact(_) | Request::Grant(_) => false,
            Request::Revoke(_) => !evidence.needs_missing_lease,
            _ => true,
        };
        if must_create_revision {
            if before.revision >= evidence.last_revision && !evidence.needs_missing_lease {
                return None;
            }
            self.unless_refuted(evidence.creators.get(&(before.revision + 1)).copied(), ())?;
        }
        let (after, _, events) = self.store.execute(before, request);
        if must_create_revision && events.is_empty() {
            return None;
        }
        self.unless_refuted(self.refutation(&after, &events), (after, events))
    }

    fn answered(&self, index: usize) -> (&Request, &Response) {
        let (request, response) = &self.decoded.operations[index];
        (request, response.as_ref().expect("an operation with a reply has a response"))
    }

    fn explain_objection(&self, state: &State, events: &[WatchEvent]) -> Option<Anomaly> {
        let (objection, revision) = (self.objection(state, events)?, state.revision);
        let id = self.objector(&objection, revision);
        Some(match objection {
            Objection::Read(_, rows) => {
                let text = format!("a read of revision {revision} should have returned {rows}");
                Anomaly::new(AnomalyKind::NoOrder, "Wrong read of an old revision", text, [id])
            }
            Objection::Watch(watch) => {
                let due = events.iter().filter(|event| self.decoded.watches[watch].covers(&event.change.key));
                let due: Vec<String> = due.map(ToString::to_string).collect();
                let broken = if self.delivered(watch, revision).len() < due.len() {
                    Broken::Completeness
                } else {
                    Broken::Accuracy
                };
                broken.anomaly(
                    format!("for revision {revision}, a watch should have delivered [{}]", due.join(", ")),
                    [id],
                )
            }
        })
    }
}

impl Specification for Etcd<'_> {
    type State = State;
    type Operation = u32;
    type Reply = ();

    fn initial(&self) -> State {
        self.store.empty()
    }

    fn step(&self, before: &State, &operation: &u32, reply: Option<&()>) -> Option<State> {
        let (after, events) = if reply.is_some() {
            let (request, response) = self.answered(operation as usize);
            if exact_revision(response)
                .is_some_and(|revision| !(before.revision..before.revision + 2).contains(&revision))
            {
                return None;
            }
            self.answer(before, request, response).ok()?
        } else {
            self.guess(before, self.unknown.get(operation))?
        };
        let objector =
            self.objection(&after, &events).map(|objection| self.objector(&objection, after.revision));
        self.unless_refuted(objector, after)
    }

    fn is_observer(&self, &operation: &u32, reply: Option<&()>) -> bool {
        if reply.is_none() {
            return self.unknown.get(operation).is_read();
        }
        let (request, response) = self.answered(operation as usize);
        match &response.body {
            Body::Rejected(_) => true,
            Body::Txn { has_failed, results } => {
                request.branch(*has_failed).iter().zip(results).all(|(step, rows)| {
                    matches!((step, rows.deleted), (Step::Range(_), _) | (Step::Delete(_), Some(0)))
                })
            }
            _ => request.is_read(),
        }
    }

    fn guess_unknown(&self, tries: u64, budget: &mut Budget<'_>) -> Option<StepFilter<'_, Self>> {
        let creators = gaps::fill(self, tries, budget)?;
        Some(Box::new(move |before: &State, &operation: &u32| {
            !matches!(self.unknown.get(operation), Request::Txn { .. })
                || creators.get(&(before.revision + 1)).is_none_or(|&creator| creator == operation)
        }))
    }

    fn bytes(&self, state: &State) -> usize {
        state.entries.bytes() + state.leases.bytes()
    }
}

impl Diagnose for Etcd<'_> {
    fn event(&self, id: OperationId) -> Event<Self> {
        event_of(self.history, id, self.operations[id.index()])
    }

    fn describe(&self, state: &State) -> String {
        let mut entries: Vec<_> = state.entries.iter().collect();
        // A long description is truncated, so start with the latest changes.
        anachron_sorted::by_key(&mut entries, |(_, (entry, _))| -entry.modified);
        let entries =
            entries.into_iter().map(|(key, (entry, _))| format!("{}={}", self.store.keys[key], entry.value));
        let compacted = (state.compacted >= 0).then(|| format!("compacted {}", state.compacted));
        let parts: Vec<_> =
            [format!("rev {}", state.revision)].into_iter().chain(compacted).chain(entries).collect();
        format!("{{{}}}", parts.join(", "))
    }

    fn diagnose(&self, states: &[&State], id: OperationId) -> Option<Anomaly> {
        let (request, response) = self.answered(id.index());
        let explain = |state: &State| {
            let correct = match self.answer(state, request, response) {
                Ok((after, events)) => return self.explain_objection(&after, &events),
                Err(correct) => correct,
            };
            let revision = state.revision;
            if response.revision > correct.revision && self.rank(id) > revision {
                let text = format!(
                    "no request can have created revision {} in a way that agrees with all responses",
                    revision + 1
                );
                let caveat = Some(
                    "a revision is also unexplained if a client's requests are missing; check the report's entire directory",
                );
                return Some(Anomaly {
                    caveat,
                    ..Anomaly::new(AnomalyKind::NoOrder, "Unexplained revision", text, [id])
                });
            }
            let (title, text) = match (&response.body, &correct.body) {
                (_, Body::Persisted) => return None,
                (Body::Txn { has_failed, .. }, Body::Txn { has_failed: must_fail, .. })
                    if has_failed != must_fail =>
                {
                    let (holds, branch) =
                        if *has_failed { ("holds", "failure") } else { ("does not hold", "success") };
                    (
                        "Wrong branch",
                        format!(
                            "at revision {revision}, the condition of {request} {holds}, but its {branch} branch ran"
                        ),
                    )
                }
                _ => (
                    "Wrong response",
                    format!("at revision {revision}, {request} should return {}", correct.describe(request)),
                ),
            };
            Some(Anomaly::new(AnomalyKind::NoOrder, title, text, [id]))
        };
        let own = states.iter().find(|state| state.revision == self.rank(id));
        own.and_then(|state| explain(state)).or_else(|| explain(states[0]))
    }

    /// Returns the revision at which the operation claims to have run.
    fn rank(&self, id: OperationId) -> i64 {
        let revision = self.answered(id.index()).1.revision.unwrap_or(i64::MAX);
        revision.saturating_sub(i64::from(self.evidence.creators.get(&revision) == Some(&id)))
    }

    fn contradiction(&self) -> Option<Anomaly> {
        self.evidence.check(self.history, self.decoded).err()
    }

    fn witnesses(&self) -> Vec<OperationId> {
        self.history.iter().map(|(id, _)| id).filter(|id| self.witnesses[id.index()].get()).collect()
    }
}
