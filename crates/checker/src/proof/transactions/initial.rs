//! Infers initial values that transactions also write, for histories whose initial state is unknown.
//!
//! A value that is read but never written must be an initial value. This module covers the other case: a key
//! whose reads cannot all be traced back to writes. The result is part of the problem statement, so the
//! checker and the verifier share this code.
//!
//! ```text
//! [r x 100, w x 90]  [r x 90, w x 100]     each read depends on the other, so x starts as 100
//! ```

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{OperationId, Step, Value};

use super::{canonical, precedes_in_session, session_rank, steps};

/// The maximum number of initial values tried per register.
const MAX_CANDIDATES: usize = 8;

type Transaction<'h> = (OperationId, &'h Record);

/// An external read: one that precedes the transaction's first write to the key.
struct Read<'h> {
    reader: Transaction<'h>,
    value: &'h Value,
}

struct Write<'h> {
    writer: Transaction<'h>,
    value: &'h Value,
    /// The index in `Accesses::reads` of the transaction's last external read of the key, if it has one.
    preceding_read: Option<usize>,
}

/// The accesses to one key, in the order in which their transactions were called.
#[derive(Default)]
struct Accesses<'h> {
    reads: Vec<Read<'h>>,
    writes: Vec<Write<'h>>,
    is_list: bool,
}

/// Infers the initial values of the selected keys. A register is left out if it can start as null, or if it
/// was read with a value that no transaction wrote. A list is included only if it was read before any append.
pub(crate) fn infer_initial_values<'h>(
    transactions: impl Iterator<Item = Transaction<'h>>,
    is_selected: impl Fn(&'h str) -> bool,
) -> SortedMap<&'h str, &'h Value> {
    let mut transactions: Vec<Transaction<'h>> = transactions.collect();
    anachron_sorted::by_key(&mut transactions, |&transaction| session_rank(transaction));
    let mut by_key: BTreeMap<&'h str, Accesses<'h>> = BTreeMap::new();
    for transaction in transactions {
        for (step, result) in steps(transaction.1).filter(|(step, _)| is_selected(step.register())) {
            let accesses = by_key.entry(step.register()).or_default();
            accesses.is_list |= matches!(step, Step::Append(..));
            let has_written = accesses.writes.last().is_some_and(|write| write.writer.0 == transaction.0);
            match (step.value(), result) {
                (Some(value), _) => {
                    let preceding_read = accesses
                        .reads
                        .len()
                        .checked_sub(1)
                        .filter(|&last| accesses.reads[last].reader.0 == transaction.0);
                    accesses.writes.push(Write {
                        writer: transaction,
                        value: canonical(value),
                        preceding_read,
                    });
                }
                (None, Some(value)) if !has_written => {
                    accesses.reads.push(Read { reader: transaction, value: canonical(value) });
                }
                (None, _) => {}
            }
        }
    }
    let initial = |accesses: &Accesses<'h>| {
        if accesses.is_list { accesses.initial_list() } else { accesses.initial_value() }
    };
    by_key.into_iter().filter_map(|(name, accesses)| Some((name, initial(&accesses)?))).collect()
}

impl<'h> Accesses<'h> {
    /// Returns the result of the first read, if it is a list and that read cannot have seen any update.
    fn initial_list(&self) -> Option<&'h Value> {
        let read = self.reads.first().filter(|read| matches!(read.value, Value::List(_)))?;
        self.writes.iter().all(|write| !can_see(read.reader, write.writer)).then_some(read.value)
    }

    /// Infers a register's initial value.
    ///
    /// The candidates are the values that are [untraceable](Self::untraceable) if the register starts as
    /// null. Returns the first candidate that leaves no read untraceable. Failing that, returns the earliest
    /// candidate, unless a read returned null. Returns `None` if there are no candidates, or if a read
    /// returned a non-null value that no transaction wrote.
    fn initial_value(&self) -> Option<&'h Value> {
        let written: SortedSet<&Value> = self.writes.iter().map(|write| write.value).collect();
        if self.reads.iter().any(|read| *read.value != Value::Null && !written.contains(read.value)) {
            return None;
        }
        let mut seen = BTreeSet::new();
        let mut candidates = self.untraceable(&Value::Null);
        candidates.retain(|&value| seen.insert(value));
        let consistent_candidate =
            candidates.iter().take(MAX_CANDIDATES).find(|value| self.untraceable(value).is_empty());
        // If no candidate explains every read, there is a violation whichever is chosen. Prefer the earliest,
        // because the violation is more likely to involve the later reads.
        let reads_null = self.reads.iter().any(|read| *read.value == Value::Null);
        consistent_candidate.or(candidates.first().filter(|_| !reads_null)).copied()
    }

    /// Returns the values of the reads that no chain of writes and reads connects to `initial` or to a blind
    /// write.
    fn untraceable(&self, initial: &Value) -> Vec<&'h Value> {
        let mut is_traced: Vec<bool> = self.reads.iter().map(|read| read.value == initial).collect();
        // The untraced reads of each value, with the latest return last.
        let mut waiting: BTreeMap<&Value, Vec<usize>> = BTreeMap::new();
        for (index, read) in self.reads.iter().enumerate().filter(|&(index, _)| !is_traced[index]) {
            waiting.entry(read.value).or_default().push(index);
        }
        for reads in waiting.values_mut() {
            anachron_sorted::by_key(reads, |&index| self.reads[index].reader.1.returned());
        }
        let (mut worklist, mut blocked) = (Vec::new(), vec![Vec::new(); self.reads.len()]);
        for write in self.writes.iter().rev() {
            match write.preceding_read {
                Some(read) if !is_traced[read] => blocked[read].push(write),
                _ => worklist.push(write),
            }
        }
        while let Some(write) = worklist.pop() {
            let Some(reads) = waiting.get_mut(write.value) else { continue };
            let too_early =
                reads.partition_point(|&index| self.reads[index].reader.1.precedes(write.writer.1));
            for index in
                reads.extract_if(too_early.., |&mut index| can_see(self.reads[index].reader, write.writer))
            {
                is_traced[index] = true;
                worklist.append(&mut blocked[index]);
            }
        }
        self.reads
            .iter()
            .zip(is_traced)
            .filter(|&(_, is_traced)| !is_traced)
            .map(|(read, _)| read.value)
            .collect()
    }
}

/// Returns whether real time and session order allow one transaction to see the writes of another.
fn can_see(reader: Transaction<'_>, writer: Transaction<'_>) -> bool {
    reader.0 != writer.0 && !reader.1.precedes(writer.1) && !precedes_in_session(reader, writer)
}
