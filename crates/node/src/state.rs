//! A node's state as structured data, which timelines, explanations and invariants can read for any strategy.
//!
//! ```
//! use anachron_node::{Datum, Names, Property, State};
//! use anachron_vocabulary::{Key, NodeId, Value};
//!
//! let (x, mut state) = (Property::Value(Key(0)), State::default());
//! state.update(|state| {
//!     state.set(x, Value::Integer(5));
//!     state.set(Property::Follows, NodeId(1));
//! });
//! let changes = state.update(|state| state.set(x, Value::Integer(6)));
//! assert_eq!(changes, [(x, Some(Datum::Value(6.into()))), (Property::Follows, None)]);
//! assert_eq!(changes[0].0.format(&Names::new(["x"], ["A"])), "x");
//! ```
//!
//! A replica fills in its state only while it is being traced, and the trace records only the changes.

use anachron_sorted::SortedMap;

use crate::{Datum, Property};

/// A property and its new value, or `None` if it was removed.
pub type Change = (Property, Option<Datum>);

/// An observer's copy of a node's state.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct State {
    facts: SortedMap<Property, Datum>,
    /// The facts before the current update. Empty between updates, but retained to reuse its allocation.
    previous: SortedMap<Property, Datum>,
    log: SortedMap<u64, Datum>,
    log_generation: u64,
    /// Whether the replica has reported its log during the current update.
    log_reported: bool,
    /// Whether observation started mid-run and the log has not been reported yet.
    joined_mid_run: bool,
    /// The first log index that is tracked.
    log_start: u64,
    /// The changes to the log during the current update.
    log_changes: Vec<Change>,
}

/// The maximum number of existing log entries to include when observation starts mid-run.
const MAX_BACKFILL_ENTRIES: u64 = 100;

impl State {
    /// Creates the state for an observer that starts mid-run. It includes only the tail of a long log.
    pub fn mid_run() -> Self {
        Self { joined_mid_run: true, ..Self::default() }
    }

    /// Sets a property, replacing any earlier value.
    pub fn set(&mut self, property: impl Into<Property>, datum: impl Into<Datum>) {
        self.facts.insert(property.into(), datum.into());
    }

    /// Sets a property if `datum` is `Some`.
    pub fn set_optional(&mut self, property: impl Into<Property>, datum: Option<impl Into<Datum>>) {
        if let Some(datum) = datum {
            self.set(property, datum);
        }
    }

    /// Removes a property, for example to hide an object that [`contents`](crate::Replica::contents)
    /// represents in a strategy-specific way.
    pub fn hide(&mut self, property: Property) {
        self.facts.remove(&property);
    }

    /// Reports the log as `(index, entry)` pairs, oldest first.
    ///
    /// Entries are compared with the previous report, starting from the end. If `generation` is the same as
    /// last time, the comparison stops at the first unchanged entry, so the caller must change `generation`
    /// whenever an entry before an unchanged one may differ. Log Matching rules that out, so a Raft replica
    /// can pass a constant.
    pub fn log(&mut self, generation: u64, entries: impl DoubleEndedIterator<Item = (u64, Datum)>) {
        let same_generation = std::mem::replace(&mut self.log_generation, generation) == generation;
        let mut entries = entries.peekable();
        let Some(&(first, _)) = entries.peek() else { return };
        self.log_reported = true;
        let mut last = None;
        let mut changed = Vec::new();
        for (index, entry) in entries.rev() {
            if last.is_none() && std::mem::take(&mut self.joined_mid_run) {
                self.log_start = (index + 1).saturating_sub(MAX_BACKFILL_ENTRIES);
            }
            if index < self.log_start {
                break;
            }
            last = last.or(Some(index));
            if self.log.get(&index) != Some(&entry) {
                changed.push((index, entry));
            } else if same_generation {
                break;
            }
        }
        let truncated = self.log.split_off(&(last.unwrap_or(first) + 1));
        // Removing a prefix copies the remaining entries, so do it only if the log was compacted.
        let compacted = if self.log.first_key_value().is_some_and(|(index, _)| *index < first) {
            let retained = self.log.split_off(&first);
            std::mem::replace(&mut self.log, retained)
        } else {
            SortedMap::new()
        };
        let removed = compacted.into_keys().chain(truncated.into_keys());
        self.log_changes.extend(removed.map(|index| (Property::Entry(index), None)));
        for (index, entry) in changed.into_iter().rev() {
            self.log_changes.push((Property::Entry(index), Some(entry.clone())));
            self.log.insert(index, entry);
        }
    }

    /// Rebuilds the state by calling `fill`, and returns the changes: new or modified properties in order,
    /// then changes to the log, then removed properties.
    pub fn update(&mut self, fill: impl FnOnce(&mut Self)) -> Vec<Change> {
        std::mem::swap(&mut self.facts, &mut self.previous);
        self.facts.clear();
        self.log_reported = false;
        fill(self);
        if !self.log_reported {
            let removed = std::mem::take(&mut self.log).into_keys();
            self.log_changes.extend(removed.map(|index| (Property::Entry(index), None)));
        }
        let (mut changes, mut removed) = (Vec::new(), Vec::new());
        // Most steps leave the reported state unchanged.
        if self.facts != self.previous {
            let mut previous = self.previous.iter().peekable();
            for (property, datum) in &self.facts {
                while let Some((old, _)) = previous.next_if(|(old, _)| *old < property) {
                    removed.push((*old, None));
                }
                if previous.next_if(|(old, _)| *old == property).is_none_or(|(_, old)| old != datum) {
                    changes.push((*property, Some(datum.clone())));
                }
            }
            removed.extend(previous.map(|(property, _)| (*property, None)));
        }
        changes.append(&mut self.log_changes);
        changes.append(&mut removed);
        self.previous.clear();
        changes
    }

    /// Applies changes from a trace, to reconstruct a node's state at any time.
    pub fn apply(&mut self, changes: &[Change]) {
        for (property, datum) in changes {
            match (property, datum) {
                (Property::Entry(index), Some(entry)) => drop(self.log.insert(*index, entry.clone())),
                (Property::Entry(index), None) => drop(self.log.remove(index)),
                (property, Some(datum)) => drop(self.facts.insert(*property, datum.clone())),
                (property, None) => drop(self.facts.remove(property)),
            }
        }
    }

    /// Returns the value of a property.
    pub fn get(&self, property: Property) -> Option<&Datum> {
        match property {
            Property::Entry(index) => self.log.get(&index),
            property => self.facts.get(&property),
        }
    }

    /// Returns all facts except log entries.
    pub fn facts(&self) -> impl Iterator<Item = (Property, &Datum)> {
        self.facts.iter().map(|(property, datum)| (*property, datum))
    }

    /// Returns the log as `(index, entry)` pairs, oldest first.
    pub fn entries(&self) -> impl DoubleEndedIterator<Item = (u64, &Datum)> {
        self.log.iter().map(|(index, entry)| (*index, entry))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(term: u64) -> Datum {
        Datum::custom(term, "nothing")
    }

    #[test]
    fn log_reports_only_changes() {
        let mut state = State::default();
        let mut reconstructed = State::default();
        let mut log = |generation, first: u64, terms: &[u64]| {
            let entries = (first..).zip(terms).map(|(index, &term)| (index, entry(term)));
            let entries: Vec<_> = entries.collect();
            let changes = state.update(|state| state.log(generation, entries.into_iter()));
            reconstructed.apply(&changes);
            assert!(reconstructed.entries().eq(state.entries()));
            changes
                .into_iter()
                .map(|(property, datum)| (property.to_string(), datum.map(|datum| datum.to_string())))
                .collect::<Vec<_>>()
        };
        let change = |index: u64, term: Option<u64>| {
            (format!("entry {index}"), term.map(|term| format!("nothing, term {term}")))
        };
        assert_eq!(log(0, 1, &[1, 1]), [change(1, Some(1)), change(2, Some(1))]);
        assert_eq!(log(0, 1, &[1, 1]), []);
        assert_eq!(log(0, 1, &[1, 1, 1]), [change(3, Some(1))]);
        assert_eq!(log(0, 1, &[1, 2]), [change(3, None), change(2, Some(2))]);
        assert_eq!(log(0, 2, &[2]), [change(1, None)]);
        assert_eq!(log(1, 2, &[3, 2]), [change(2, Some(3)), change(3, Some(2))]);
        assert_eq!(log(2, 2, &[4, 2]), [change(2, Some(4))]);
        assert_eq!(log(2, 2, &[]), [change(2, None), change(3, None)]);
    }

    #[test]
    fn mid_run_state_includes_only_log_tail() {
        let mut state = State::mid_run();
        let mut log = |length: u64| {
            let entries = (1..=length).map(|index| (index, entry(1)));
            state.update(|state| state.log(length, entries)).len()
        };
        assert_eq!((log(10_000), log(10_000), log(10_001)), (100, 0, 1));
    }
}
