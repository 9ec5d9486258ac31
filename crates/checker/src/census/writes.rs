//! Decides whether a stored value lacks an acknowledged write.
//!
//! ```text
//! w(1) ├──┤  w(2) ├────┤          a replica with 1 lacks the write of 2
//!              w(3) ├────┤        a replica with 3 does not, because 3 may have overwritten 2
//! ```
//!
//! A register lacks a write if every operation that can have produced its value returned before that write started. A list or a set
//! lacks an element that it does not contain and that nothing can have removed. In either case, a read that returned the value after
//! the write would not be linearizable.

use anachron_history::{History, Record};
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Key, Operation, Outcome, Reply, Value};

use super::registers::{return_time, written_value};
use crate::{CheckOptions, Model};

/// Returns whether an operation updates one object, and has told its client that it did.
pub fn is_acknowledged_write(record: &Record) -> bool {
    let is_update = written_value(record).is_some()
        || matches!(record.operation, Operation::Append(_) | Operation::Add(_) | Operation::Enqueue(_));
    is_update && matches!(&record.outcome, Outcome::Ok(reply) if *reply != Reply::Answer(false))
}

/// The updates of a history, indexed by what they store.
pub struct Writes<'a> {
    options: &'a CheckOptions,
    /// The return times of the operations that may have written each value of a register.
    returns: SortedMap<(Key, &'a Value), Vec<i64>>,
    /// The return times of the operations that may have removed each element of a set.
    removals: SortedMap<(Key, &'a Value), Vec<i64>>,
    /// The objects whose state is not just that of their last write, or else the sum of their insertions and removals.
    mixed: SortedSet<Key>,
}

impl<'a> Writes<'a> {
    /// Returns whether a model's [acknowledged writes](is_acknowledged_write) can be told apart. A counter's increments cannot.
    pub fn supports(model: Model) -> bool {
        use Model::{CasRegister, KeyValue, List, Queue, Register, Set};
        matches!(model, Register | CasRegister | KeyValue | List | Set | Queue)
    }

    /// Indexes the updates of a history.
    pub fn new(history: &'a History, options: &'a CheckOptions) -> Self {
        let records = || history.records.iter().filter(|record| record.outcome != Outcome::Failed);
        let writes =
            records().filter_map(|record| Some(((record.key, written_value(record)?), return_time(record))));
        let removals = records().filter_map(|record| match &record.operation {
            Operation::Remove(element) => Some(((record.key, element), return_time(record))),
            _ => None,
        });

        let is_register = matches!(options.model, Model::Register | Model::CasRegister | Model::KeyValue);
        let is_mixed = |record: &&Record| match record.operation {
            Operation::Write(_) | Operation::CompareAndSet { .. } | Operation::Delete => !is_register,
            Operation::Append(_) => options.model != Model::List,
            Operation::Add(_) | Operation::Remove(_) => options.model != Model::Set,
            _ => !record.operation.is_read(),
        };
        Self {
            options,
            returns: SortedMap::grouped(writes),
            removals: SortedMap::grouped(removals),
            mixed: records().filter(is_mixed).map(|record| record.key).collect(),
        }
    }

    /// Returns whether `stored`, a value of the write's object, certainly has neither that write nor anything that replaces it.
    pub fn is_missing_from(&self, write: &Record, stored: &Value) -> bool {
        if self.mixed.contains(&write.key) {
            return false;
        }
        let (Operation::Append(element) | Operation::Add(element)) = &write.operation else {
            return written_value(write).is_some() && self.written_until(write.key, stored) < write.call.0;
        };

        let mut removals = self.removals.get(&(write.key, element)).into_iter().flatten();
        let is_absent = match stored {
            Value::List(elements) => !elements.contains(element),
            other => *other == Value::Null,
        };
        is_absent && removals.all(|&returned| returned < write.call.0)
    }

    /// Returns the value of a register's write, if a replica can have it from nowhere else.
    pub fn unique_value<'r>(&self, write: &'r Record) -> Option<&'r Value> {
        let value = written_value(write)?;
        let writers = self.returns.get(&(write.key, value)).map_or(0, Vec::len);
        (writers == 1 && !self.is_default(write.key, value)).then_some(value)
    }

    /// Returns whether a replica may show a value both for a register that was never written and for one that was deleted.
    fn is_default(&self, key: Key, value: &Value) -> bool {
        *value == Value::Null || value == self.options.initial_of(key)
    }

    /// Returns the latest time at which a register can have been given a value.
    fn written_until(&self, key: Key, value: &Value) -> i64 {
        let last_return = |value: &Value| self.returns.get(&(key, value))?.iter().copied().max();
        if self.is_default(key, value) {
            return last_return(&Value::Null)
                .max(last_return(self.options.initial_of(key)))
                .unwrap_or(i64::MIN);
        }

        // A list may be a value of its own, or several siblings.
        let of_siblings = match value {
            Value::List(siblings) => siblings.iter().map(|sibling| self.written_until(key, sibling)).max(),
            _ => None,
        };
        last_return(value).max(of_siblings).unwrap_or(i64::MAX)
    }
}
