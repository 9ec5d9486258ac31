//! Finds the few records that show which kinds of operation a history has.

use std::mem::{Discriminant, discriminant};

use anachron_vocabulary::{Operation, Outcome};

use crate::{History, Record};

/// The variants of [`Operation`] that have been seen, each with whether it succeeded.
#[derive(Default)]
pub struct Kinds(Vec<(Discriminant<Operation>, bool)>);

impl Kinds {
    /// Adds a record. Returns `false` only if an earlier one had the same variant and name, and both or neither succeeded.
    #[inline]
    pub fn insert(&mut self, record: &Record) -> bool {
        let variant = discriminant(&record.operation);
        let is_ok = matches!(record.outcome, Outcome::Ok(_));
        // Kinds alternate at random, so stopping at the match would cost a mispredicted branch.
        if self.0.iter().filter(|&&known| known == (variant, is_ok)).count() > 0 {
            return false;
        }

        let has_several_names = matches!(
            record.operation,
            Operation::Interactive(_)
                | Operation::Command(_)
                | Operation::Custom { .. }
                | Operation::Raw(_)
                | Operation::PushAt(..)
                | Operation::PopAt(_)
                | Operation::PeekAt(_)
        );
        if !has_several_names {
            self.0.push((variant, is_ok));
        }
        true
    }
}

impl History {
    /// Returns records that include the first of each kind, and the first of each kind that succeeded.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn examples(&self) -> Vec<&Record> {
        let mut kinds = Kinds::default();
        // Most large histories have only these two kinds, which a mask recognizes without a branch.
        let mut seen = 0;
        let is_new = |record: &&Record| {
            let access = u8::from(matches!(record.operation, Operation::Read))
                | u8::from(matches!(record.operation, Operation::Write(_))) << 1;
            let kind = access * u8::from(matches!(record.outcome, Outcome::Ok(_)));
            let is_repeated = seen & kind != 0;
            seen |= kind;
            !is_repeated && kinds.insert(record)
        };
        self.records.iter().filter(is_new).collect()
    }
}

/// Returns whether the operation returns one element of a collection, or reports that it is empty.
pub fn returns_element(operation: &Operation) -> bool {
    matches!(
        operation,
        Operation::Dequeue
            | Operation::Pop
            | Operation::ExtractMin
            | Operation::Peek
            | Operation::PopAt(_)
            | Operation::PeekAt(_)
    )
}

/// Returns whether an operation's standard result already shows what it found.
pub fn is_observer(operation: &Operation) -> bool {
    operation.is_read() || returns_element(operation)
}
