//! The operations of a key-value store, and the changes that its watches deliver.

use std::fmt;

use anachron_vocabulary::{OperationId, Value};

/// A change to one key.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Change {
    pub key: String,
    /// The new value, or `null` if the key was deleted.
    pub value: Value,
    /// The change's position in the store's order of changes, if it was recorded.
    pub revision: Option<i64>,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&*self.key, &self.value) {
            ("", value) => write!(f, "{value}")?,
            (key, Value::Null) => write!(f, "the deletion of {key}")?,
            (key, value) => write!(f, "{key}={value}")?,
        }
        self.revision.map_or(Ok(()), |revision| write!(f, " at revision {revision}"))
    }
}

/// The events of one response to a watch.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Batch {
    /// The operation that returned the events.
    pub id: OperationId,
    pub changes: Vec<Change>,
    /// A revision up to which the watch has received every change, including those of this batch.
    pub progress: Option<i64>,
}

/// A subscription to changes, and what it delivered.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Watch {
    pub key: String,
    pub is_prefix: bool,
    /// The first revision that the client asked for.
    pub from: Option<i64>,
    pub batches: Vec<Batch>,
}

impl Watch {
    /// Returns whether the watch subscribes to a key.
    pub fn covers(&self, key: &str) -> bool {
        if self.is_prefix { key.starts_with(&self.key) } else { key == self.key }
    }
}

/// An operation on one key.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
#[allow(missing_docs)] // the names document the fields
pub struct Access {
    /// A value, and whether the key had it (`true`) or had any other (`false`).
    pub observed: Option<(Value, bool)>,
    pub written: Option<Value>,
    /// Whether the operation changes nothing if the key is absent.
    pub is_delete: bool,
    /// The revision that the store reported.
    pub revision: Option<i64>,
}

/// The operations of a key-value history with watches, except those that certainly had no effect.
#[derive(Debug, Default)]
#[allow(missing_docs)] // the names document the fields
pub struct WatchHistory {
    pub accesses: Vec<(OperationId, Access)>,
    pub watches: Vec<Watch>,
}
