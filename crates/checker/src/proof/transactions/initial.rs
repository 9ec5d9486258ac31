//! Finds initial values that transactions also write, for histories whose initial state is unknown.

use std::collections::{BTreeMap, BTreeSet};

use anachron_history::Record;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{OperationId, Step, Value};

use super::{plain, session_rank, steps};
use crate::proof::records::Records;

/// For each register, returns the first value that was read before any other transaction that writes it was called.
///
/// Only the initial state explains such a read. A register has no entry if a read of null, or of a value that was never
/// written, shows its initial state already.
pub(super) fn premature_reads<'r: 'h, 'h>(
    object: &Records<'r>,
    registers: &SortedSet<&'h str>,
) -> BTreeMap<&'h str, &'h Value> {
    let mut records: Vec<(OperationId, &'h Record)> = object.iter().collect();
    records.sort_by_key(|&record| session_rank(record));
    // The writers of each value, in the order of their calls.
    let mut writers: BTreeMap<(&str, &Value), Vec<(OperationId, &Record)>> = BTreeMap::new();
    let mut reads = Vec::new();
    for &(id, record) in &records {
        for (step, result) in steps(record).filter(|(step, _)| registers.contains(&&**step.register())) {
            let register = &**step.register();
            let Some(value) = step.value().or(result).map(plain) else { continue };
            let writers = writers.entry((register, value)).or_default();
            if writers.last().is_some_and(|&(writer, _)| writer == id) {
                continue;
            }
            match step {
                Step::Read(_) => reads.push((id, record, register, value)),
                Step::Write(..) | Step::Append(..) => writers.push((id, record)),
            }
        }
    }
    let (mut premature, mut is_known) = (BTreeMap::new(), BTreeSet::new());
    for (id, record, register, value) in reads {
        let writers = &writers[&(register, value)];
        if *value == Value::Null || writers.is_empty() {
            is_known.insert(register);
        } else if writers
            .iter()
            .find(|&&(writer, _)| writer != id)
            .is_none_or(|(_, one)| record.precedes(one))
        {
            premature.entry(register).or_insert(value);
        }
    }
    premature.retain(|register, _| !is_known.contains(register));
    premature
}
