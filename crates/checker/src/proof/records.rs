//! The records of one object, shared by all verification rules.
//!
//! A history may have as many objects as operations, so the rules must not scan the entire history.

use std::cell::OnceCell;

use anachron_history::{History, Record};
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::CounterexampleOperation;
use super::unobserved::Mutations;
use crate::CheckOptions;

/// The records of one object.
#[derive(Debug)]
pub(crate) struct ObjectRecords<'h> {
    history: &'h History,
    pub(super) key: Key,
    /// Whether any operation that did not fail is a `Command`.
    pub(super) has_commands: bool,
    /// The object's operations, including failed ones.
    ids: Vec<OperationId>,
    mutations: OnceCell<Mutations<'h>>,
}

impl<'h> ObjectRecords<'h> {
    pub(crate) fn new(history: &'h History, key: Key, ids: Vec<OperationId>) -> Self {
        let has_commands = ids
            .iter()
            .map(|&id| history.record(id))
            .any(|record| record.operation.is_command() && record.outcome != Outcome::Failed);
        Self { history, key, has_commands, ids, mutations: OnceCell::new() }
    }

    /// Collects the records of one object by scanning the history. The algorithms cannot call this, because they
    /// run once for each object.
    pub(super) fn for_key(history: &'h History, key: Key) -> Self {
        Self::new(
            history,
            key,
            history.iter().filter(|(_, record)| record.key == key).map(|(id, _)| id).collect(),
        )
    }

    /// Iterates over the records in history order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (OperationId, &'h Record)> + use<'h, '_> {
        let history = self.history;
        self.ids.iter().map(move |&id| (id, history.record(id)))
    }

    /// Returns the record with the given ID.
    pub(super) fn record(&self, id: OperationId) -> &'h Record {
        self.history.record(id)
    }

    /// Returns the record with the given ID, if it exists. It may belong to another object.
    pub(super) fn get(&self, id: OperationId) -> Option<&'h Record> {
        self.history.records.get(id.index())
    }

    /// Returns the object's mutations, grouped by the register or set element that they write (a *cell* in
    /// `unobserved`). They are computed once, with the options of the first call.
    pub(super) fn mutations(&self, options: &CheckOptions) -> &Mutations<'h> {
        self.mutations.get_or_init(|| Mutations::new(self, options))
    }
}

/// Returns the IDs of a counterexample's operations.
pub(super) fn included_ids(operations: &[CounterexampleOperation]) -> SortedSet<OperationId> {
    operations.iter().map(|entry| entry.id).collect()
}

/// Returns the elements returned by a successful read of an entire collection.
pub(super) fn read_elements(record: &Record) -> Option<&[Value]> {
    match (&record.operation, &record.outcome) {
        (Operation::Read, Outcome::Ok(Reply::Value(Value::List(elements)))) => Some(elements),
        (Operation::Read, Outcome::Ok(Reply::Value(_))) => Some(&[]),
        _ => None,
    }
}
