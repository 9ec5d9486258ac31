//! The sequential specification of a key-value store with watches or change feeds.
//!
//! The operations must have a linearization in which each watch delivers a contiguous part of the changes to its
//! keys, and delivers none before it happens. Revisions, where recorded, must increase, but may leave gaps.
//!
//! If values repeat or revisions are missing, it is ambiguous which event belongs to which write. A state therefore
//! has every revision that the store may have reached, and every position that each watch may have reached.

mod scan;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;

use anachron_history::History;
use anachron_history::stores::watch::{Access, Change, Watch, WatchHistory};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{OperationId, Value};

use super::shared_map::SharedMap;
use super::watches::{Broken, events, last_revision, span};
use super::{Anomaly, Diagnose, event_of};
use crate::explain::AnomalyKind;
use crate::{Event, Specification};

/// A key and the value that a change gives it.
type Update<'h> = (&'h str, &'h Value);

/// The number of a watch's events that have happened, or `None` if the watch may start later.
type Position = Option<usize>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct State {
    values: SharedMap<Value>,
    /// The lowest revisions that the latest change may have, for each way of matching changes to events.
    revisions: Vec<i64>,
    /// The possible positions of each watch that is not located by revisions, until all its events have happened.
    positions: SharedMap<Vec<Position>>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    /// An access to the key with this index.
    Access(usize, Access),
    /// A response, with which a watch has delivered `count` events and reached `revision`.
    Deliver { watch: usize, count: usize, revision: Option<i64> },
}

/// The specification for one history.
pub struct WatchedStore<'h> {
    history: &'h History,
    decoded: &'h WatchHistory,
    initial: Value,
    keys: Vec<&'h str>,
    actions: SortedMap<OperationId, Action>,
    /// The operations that may make each update.
    writers: BTreeMap<Update<'h>, Vec<OperationId>>,
    /// The changes that certainly happened.
    acknowledged: Vec<(OperationId, Change)>,
    /// The update at each known revision, and whether a writer reported that revision.
    log: BTreeMap<i64, (Update<'h>, bool)>,
    /// The revision of each delivered update that has only one writer.
    unique: BTreeMap<Update<'h>, i64>,
    spans: Vec<Option<RangeInclusive<i64>>>,
    feeds: Vec<Feed<'h>>,
}

/// The events of one watch.
struct Feed<'h> {
    events: Vec<(OperationId, &'h Change)>,
    /// The index of the last event with each update.
    indices: SortedMap<Update<'h>, usize>,
}

impl fmt::Debug for WatchedStore<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WatchedStore").field("keys", &self.keys).finish_non_exhaustive()
    }
}

/// The part of the state that rules out an action.
enum Obstacle {
    Value,
    Revision,
    Watch(usize),
}

fn update_of(change: &Change) -> Update<'_> {
    (&change.key, &change.value)
}

/// Returns the operation that established a watch before any event, unless the watch starts at a given revision.
fn opening(watch: &Watch) -> Option<OperationId> {
    let first = watch.batches.first()?;
    (watch.from.is_none() && first.changes.is_empty() && first.progress.is_none()).then_some(first.id)
}

impl<'h> WatchedStore<'h> {
    /// Creates the specification of a store whose keys all start with `initial`.
    pub fn new(history: &'h History, decoded: &'h WatchHistory, initial: Value) -> Self {
        let key_of = |id| history.key_name(history.record(id).key);
        let keys: SortedSet<&str> = decoded.accesses.iter().map(|&(id, _)| key_of(id)).collect();
        let mut store = Self {
            history,
            decoded,
            initial,
            keys: keys.into_iter().collect(),
            actions: SortedMap::new(),
            writers: BTreeMap::new(),
            acknowledged: Vec::new(),
            log: BTreeMap::new(),
            unique: BTreeMap::new(),
            spans: Vec::new(),
            feeds: Vec::new(),
        };
        for (id, Access { observed, written, is_delete, revision }) in &decoded.accesses {
            let (key, Some(value)) = (key_of(*id), written) else { continue };
            store.writers.entry((key, value)).or_default().push(*id);
            if history.record(*id).returned().is_some()
                && (!is_delete || matches!(observed, Some((_, false))))
            {
                store
                    .acknowledged
                    .push((*id, Change { key: key.to_owned(), value: value.clone(), revision: *revision }));
                store.log.extend(revision.map(|revision| (revision, ((key, value), true))));
            }
        }
        decoded.watches.iter().for_each(|watch| store.add_watch(watch));
        store.add_accesses();
        store
    }

    fn add_watch(&mut self, watch: &'h Watch) {
        let mut count = 0;
        for responses in watch.batches.chunk_by(|left, right| left.id == right.id) {
            count += responses.iter().map(|batch| batch.changes.len()).sum::<usize>();
            let revision = responses.iter().filter_map(last_revision).max();
            self.actions
                .insert(responses[0].id, Action::Deliver { watch: self.feeds.len(), count, revision });
        }
        for (update, revision) in
            events(watch).filter_map(|(_, change)| Some((update_of(change), change.revision?)))
        {
            self.log.entry(revision).or_insert((update, false));
            if self.only_writer(update).is_some() {
                self.unique.insert(update, revision);
            }
        }
        let established = opening(watch).and_then(|open| {
            let later = self.acknowledged.iter().filter(|(id, _)| self.precedes(open, *id));
            later.filter_map(|(_, change)| change.revision).min()
        });
        self.spans.push(span(watch, established));
        let indices =
            events(watch).enumerate().map(|(index, (_, change))| (update_of(change), index)).collect();
        self.feeds.push(Feed { events: events(watch).collect(), indices });
    }

    /// Adds the accesses. A write with an unknown outcome whose value nobody saw can only explain a delete or a failed
    /// compare-and-set. Such writes are made equal, or omitted if there is nothing to explain.
    fn add_accesses(&mut self) {
        let (history, decoded) = (self.history, self.decoded);
        let key_of = |id| history.key_name(history.record(id).key);
        let mut seen: BTreeSet<_> = anachron_sorted::insert_all(
            decoded.watches.iter().flat_map(events).map(|(_, change)| update_of(change)),
        );
        let mut tested = BTreeSet::new();
        for (id, access) in &decoded.accesses {
            seen.extend(access.observed.as_ref().map(|(value, _)| (key_of(*id), value)));
            if access.is_delete || matches!(access.observed, Some((_, false))) {
                tested.insert(key_of(*id));
            }
        }
        for (id, access) in &decoded.accesses {
            let (key, mut access) = (key_of(*id), access.clone());
            let is_unseen = access
                .written
                .as_ref()
                .is_some_and(|value| *value != Value::Null && !seen.contains(&(key, value)));
            if is_unseen && history.record(*id).returned().is_none() {
                if !tested.contains(key) {
                    continue;
                }
                access.written = Some(Value::Literal("<never read>".into()));
            }
            self.actions.insert(*id, Action::Access(self.keys.partition_point(|known| *known < key), access));
        }
    }

    /// Returns the operations that the search must consider.
    pub fn operations(&self) -> Vec<OperationId> {
        self.actions.keys().copied().collect()
    }

    fn precedes(&self, earlier: OperationId, later: OperationId) -> bool {
        self.history.record(earlier).precedes(self.history.record(later))
    }

    fn only_writer(&self, update: Update<'_>) -> Option<OperationId> {
        self.writers.get(&update).filter(|writers| writers.len() == 1).map(|writers| writers[0])
    }

    /// Returns whether every known change up to `revision` has happened once the store has reached `current`.
    fn has_reached(&self, current: i64, revision: i64) -> bool {
        self.log.range(current + 1..).next().is_none_or(|(&next, _)| next > revision)
    }

    /// Returns the lowest revision from `revision` on at which no watch would have seen a change to `key`.
    fn first_unwatched(&self, key: &str, mut revision: i64) -> i64 {
        let spans = self.spans.iter().zip(&self.decoded.watches).filter(|(_, watch)| watch.covers(key));
        while let Some(span) =
            spans.clone().filter_map(|(span, _)| span.as_ref()).find(|span| span.contains(&revision))
        {
            revision = span.end() + 1;
        }
        revision
    }

    /// Returns the revisions that a change may have after `current`: the next known one, and the first unknown one.
    fn next_revisions(
        &self,
        current: i64,
        update: Update<'_>,
        reported: Option<i64>,
    ) -> impl Iterator<Item = i64> + use<> {
        let required = reported.or_else(|| self.unique.get(&update).copied());
        let next = self.log.range(current + 1..).next();
        let known =
            next.filter(|(_, (logged, is_taken))| *logged == update && (!is_taken || reported.is_some()));
        let unknown = self.first_unwatched(update.0, required.unwrap_or(0).max(current + 1));
        let unknown = (unknown < next.map_or(i64::MAX, |(&revision, _)| revision)).then_some(unknown);
        let candidates = known.map(|(&revision, _)| revision).into_iter().chain(unknown);
        candidates.filter(move |&revision| required.is_none_or(|required| required == revision))
    }

    /// Returns the positions of a watch after a change to one of its keys.
    fn advance(&self, feed: &Feed<'_>, positions: &[Position], update: Update<'_>) -> Vec<Position> {
        let mut next = Vec::new();
        for &position in positions {
            match position {
                None => next.extend([None, Some(0)]),
                Some(index) if update_of(feed.events[index].1) == update => next.push(Some(index + 1)),
                Some(_) => {}
            }
        }
        if let Some(index) = feed.indices.get(&update).filter(|_| self.only_writer(update).is_some()) {
            next.retain(|&position| position == Some(index + 1));
        }
        next
    }

    fn apply_access(&self, before: &State, key: usize, access: &Access) -> Result<State, Obstacle> {
        let current = before.values.get(key).unwrap_or(&self.initial);
        if access.observed.as_ref().is_some_and(|(value, is_equal)| (value == current) != *is_equal) {
            return Err(Obstacle::Value);
        }
        let mut state = before.clone();
        let Some(value) = access.written.as_ref().filter(|_| !access.is_delete || *current != Value::Null)
        else {
            state.revisions.retain(|&at| {
                access.revision.is_none_or(|revision| at <= revision && self.has_reached(at, revision))
            });
            return Ok(state);
        };
        let update = (self.keys[key], value);
        state.values.set(key, Some(value.clone()));
        state.revisions = before
            .revisions
            .iter()
            .flat_map(|&at| self.next_revisions(at, update, access.revision))
            .collect();
        anachron_sorted::ascending(&mut state.revisions);
        state.revisions.dedup();
        for (watch, positions) in
            before.positions.iter().filter(|(watch, _)| self.decoded.watches[*watch].covers(update.0))
        {
            let next = self.advance(&self.feeds[watch], positions, update);
            let is_complete =
                *next.last().ok_or(Obstacle::Watch(watch))? == Some(self.feeds[watch].events.len());
            state.positions.set(watch, (!is_complete).then_some(next));
        }
        Ok(state)
    }

    fn apply(&self, before: &State, action: &Action) -> Result<State, Obstacle> {
        let state = match *action {
            Action::Access(key, ref access) => self.apply_access(before, key, access)?,
            Action::Deliver { watch, count, revision } => {
                let mut state = before.clone();
                state.revisions.retain(|&at| revision.is_none_or(|revision| self.has_reached(at, revision)));
                if let Some(positions) = before.positions.get(watch) {
                    let next: Vec<Position> =
                        positions.iter().copied().filter(|&at| at >= Some(count)).collect();
                    next.first().ok_or(Obstacle::Watch(watch))?;
                    state.positions.set(watch, Some(next));
                }
                state
            }
        };
        if state.revisions.is_empty() { Err(Obstacle::Revision) } else { Ok(state) }
    }
}

impl Specification for WatchedStore<'_> {
    type State = State;
    type Operation = Action;
    type Reply = ();

    fn initial(&self) -> State {
        let mut positions = SharedMap::new(self.feeds.len());
        for (index, (watch, feed)) in self.decoded.watches.iter().zip(&self.feeds).enumerate() {
            if feed
                .events
                .first()
                .is_some_and(|(_, change)| change.revision.is_none() || opening(watch).is_some())
            {
                positions
                    .set(index, Some(if watch.from.is_some() { vec![Some(0)] } else { vec![None, Some(0)] }));
            }
        }
        // Revisions start at 1, unless the history shows that they start at 0.
        State {
            values: SharedMap::new(self.keys.len()),
            revisions: vec![-i64::from(self.log.contains_key(&0))],
            positions,
        }
    }

    fn step(&self, state: &State, action: &Action, _: Option<&()>) -> Option<State> {
        self.apply(state, action).ok()
    }

    fn is_observer(&self, action: &Action, _: Option<&()>) -> bool {
        matches!(action, Action::Access(_, Access { written: None, revision: None, .. }))
    }

    fn bytes(&self, state: &State) -> usize {
        state.values.bytes() + 2 * state.positions.bytes() + size_of_val(&*state.revisions)
    }
}

impl Diagnose for WatchedStore<'_> {
    fn event(&self, id: OperationId) -> Event<Self> {
        let mut event: Event<Self> = event_of(self.history, id, self.actions[&id].clone());
        // A response that is valid at some time is valid at any later time, so only its return matters.
        if matches!(event.operation, Action::Deliver { .. }) {
            event.call = event.returned;
        }
        event
    }

    fn describe(&self, state: &State) -> String {
        let values = state.values.iter().map(|(key, value)| match self.keys[key] {
            "" => value.to_string(),
            key => format!("{key}={value}"),
        });
        format!("{{{}}}", values.collect::<Vec<_>>().join(", "))
    }

    fn diagnose(&self, states: &[&State], id: OperationId) -> Option<Anomaly> {
        let (state, action) = (states[0], &self.actions[&id]);
        let unexplained =
            |title, text: &str| Some(Anomaly::new(AnomalyKind::NoOrder, title, text.to_owned(), [id]));
        match (self.apply(state, action).err()?, action) {
            (Obstacle::Value, _) => None,
            (_, Action::Deliver { .. }) => unexplained(
                "Unexplained events",
                "no order of the writes produces a watch's events by the time that they arrived",
            ),
            (Obstacle::Revision, _) => unexplained(
                "Unexplained revision",
                "an operation has no revision that agrees with the watches and the other writes",
            ),
            (Obstacle::Watch(watch), _) => {
                let (response, change) = self.feeds[watch].events[(*state.positions.get(watch)?.last()?)?];
                let text = format!("a watch continued with {change}, but another change came first");
                Some(Broken::Order.anomaly(text, [response]))
            }
        }
    }

    fn contradiction(&self) -> Option<Anomaly> {
        self.scan().err()
    }

    fn witnesses(&self) -> Vec<OperationId> {
        let constraining = self
            .actions
            .iter()
            .filter(|(_, action)| !matches!(action, Action::Access(_, Access { revision: None, .. })));
        constraining.map(|(&id, _)| id).collect()
    }
}
