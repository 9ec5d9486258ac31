//! Finds the kinds of operation that never succeeded.

use anachron_vocabulary::{Operation, Outcome};

use crate::{History, Record, is_observer};

/// The number of kinds that are kept.
const MAX_KINDS: usize = 1_024;

/// For each kind of operation: its name, whether it observes the state, and whether one has succeeded.
#[derive(Clone, Default, Debug)]
pub struct Successes(Vec<(String, bool, bool)>);

impl Successes {
    /// Finds the kinds of operation in a history, and whether each has succeeded.
    pub fn of(history: &History) -> Self {
        Self::of_examples(&history.examples())
    }

    /// Like [`Self::of`], given [`History::examples`].
    pub fn of_examples(examples: &[&Record]) -> Self {
        let mut successes = Self::default();
        for record in examples {
            successes.add(&record.operation, &record.outcome);
        }
        successes
    }

    /// Adds one operation.
    pub fn add(&mut self, operation: &Operation, outcome: &Outcome) {
        let name = operation.as_raw().map_or_else(|| operation.name(), |raw| &*raw.f);
        self.add_kind(name, || is_observer(operation), matches!(outcome, Outcome::Ok(_)));
    }

    /// Adds the operations of another part of the history.
    pub fn merge(&mut self, other: &Self) {
        other.0.iter().for_each(|(name, observes, is_ok)| self.add_kind(name, || *observes, *is_ok));
    }

    pub(crate) fn add_kind(&mut self, name: &str, observes: impl FnOnce() -> bool, is_ok: bool) {
        if let Some(kind) = self.0.iter_mut().find(|kind| kind.0 == name) {
            kind.2 |= is_ok;
        } else if self.0.len() < MAX_KINDS {
            self.0.push((name.to_owned(), observes(), is_ok));
        }
    }

    /// Returns whether an operation with this name has succeeded.
    pub fn contains(&self, name: &str) -> bool {
        self.0.iter().any(|(kind, _, is_ok)| kind == name && *is_ok)
    }

    /// Returns the kinds of operation that never succeeded, if there are any and another kind did succeed.
    pub fn never_succeeded(&self) -> Option<Vec<String>> {
        let kinds: Vec<String> =
            self.0.iter().filter(|(.., is_ok)| !is_ok).map(|(name, ..)| name.clone()).collect();
        (1..self.0.len()).contains(&kinds.len()).then_some(kinds)
    }

    /// Returns whether operations tried to observe the state, and none of them succeeded.
    pub fn lacks_observation(&self) -> bool {
        self.failed_observer().is_some() && !self.0.iter().any(|(_, observes, is_ok)| *observes && *is_ok)
    }

    /// Returns a kind of operation that observes the state and never succeeded.
    pub fn failed_observer(&self) -> Option<&str> {
        self.0.iter().find(|(_, observes, is_ok)| *observes && !is_ok).map(|(name, ..)| &**name)
    }
}
