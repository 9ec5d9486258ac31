//! Specifications of entire stores, whose keys share one order of changes: etcd, and a key-value store with watches.
//!
//! Both run on the generic search. Before it, each scans the history for a few operations that contradict each other,
//! which gives the most common violations a small counterexample.

mod etcd;
mod revisions;
mod shared_map;
mod watched;
mod watches;

use anachron_history::History;
use anachron_vocabulary::OperationId;

pub use etcd::Etcd;
pub use watched::WatchedStore;

use crate::explain::AnomalyKind;
use crate::{Event, Specification};

/// The reason why an operation's result is impossible.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Anomaly {
    pub kind: AnomalyKind,
    /// The anomaly's name, or empty if `text` only adds detail and cannot serve as a headline.
    pub title: &'static str,
    /// A sentence without a leading capital or a full stop.
    pub text: String,
    /// The operations that it concerns, ending with the anomalous one.
    pub operations: Vec<OperationId>,
    /// A note on how an incomplete recording could also cause it.
    pub caveat: Option<&'static str>,
}

impl Anomaly {
    /// Creates an anomaly without a caveat.
    pub fn new(
        kind: AnomalyKind,
        title: &'static str,
        text: String,
        ids: impl IntoIterator<Item = OperationId>,
    ) -> Self {
        let mut operations = Vec::new();
        for id in ids {
            operations.retain(|&other| other != id);
            operations.push(id);
        }
        Self { kind, title, text, operations, caveat: None }
    }
}

/// Applies a specification to one history, and explains why it rejects an operation.
pub trait Diagnose<S: Specification = Self> {
    /// Returns an operation in the form that the specification takes.
    fn event(&self, id: OperationId) -> Event<S>;

    /// Describes a state.
    fn describe(&self, state: &S::State) -> String;

    /// Explains why a successful operation cannot come next. `states` are the last few states, the current one first.
    fn diagnose(&self, _states: &[&S::State], _id: OperationId) -> Option<Anomaly> {
        None
    }

    /// Ranks the operations that cannot come next. The lowest is reported as the anomaly.
    fn rank(&self, _id: OperationId) -> i64 {
        0
    }

    /// Returns a violation that is evident without a search.
    fn contradiction(&self) -> Option<Anomaly> {
        None
    }

    /// Returns the operations whose results have made the specification reject another operation. A counterexample
    /// must include them.
    fn witnesses(&self) -> Vec<OperationId> {
        Vec::new()
    }
}

/// Returns the event of an operation that did not fail, for a specification whose operations include their results.
pub fn event_of<S: Specification<Reply = ()>>(
    history: &History,
    id: OperationId,
    operation: S::Operation,
) -> Event<S> {
    let record = history.record(id);
    let returned = record.returned().map(|time| time.0);
    Event {
        operation,
        reply: returned.map(drop),
        call: record.call.0,
        returned: returned.unwrap_or(i64::MAX),
    }
}
