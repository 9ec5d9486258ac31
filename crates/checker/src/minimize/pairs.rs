//! Finds counterexamples of two operations that are close in time.
//!
//! ```text
//! w(1), w(2), … and a minute later   r→2, r→1      the two reads are a counterexample
//! acquire by A, acquire by B                       a counterexample if A did not release in between
//! ```
//!
//! A register's counterexample usually includes the write of the stale value and the write that replaced it.
//! That is more informative if the writes are recent. Otherwise two nearby operations are reported instead
//! (`proof/stale_value.rs`).
//!
//! For a lock with owners, the two operations identify the holder and the second acquirer
//! (`proof/double_grant.rs`). For a string, they show a lost append without the appends before it
//! (`proof/appends.rs`).

use anachron_history::{Record, Timestamp};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::proposals::Proposer;
use super::scans::build_candidate;
use crate::decide::SMALL_OBJECT;
use crate::operations::result_of;
use crate::proof::need_overwrite;
use crate::{Budget, Counterexample, Model, OperationForm, Start, Subhistory};

/// A pair is preferred if the original counterexample's time span is at least this many times the pair's.
const MIN_DURATION_RATIO: i64 = 10;
/// The number of earlier operations to try, latest first.
const MAX_CANDIDATES: usize = 8;
/// The number of recent updates to look for in a read.
const MAX_RECENT_UPDATES: usize = 256;
/// The number of bytes of a string to scan for older updates. Beyond that, `splits` is faster.
const MAX_SCANNED_BYTES: usize = 20_000_000;

/// Looks for a two-operation counterexample for a register that spans much less time than `original`: the
/// read that ends `original`, and an earlier operation that wrote or read a different value.
pub(crate) fn find_stale_read(
    subhistory: &Subhistory<'_>,
    original: &Counterexample,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if !matches!(subhistory.model, Model::Register | Model::CasRegister | Model::KeyValue) {
        return None;
    }
    let record = |id: OperationId| subhistory.history.record(id);
    let required = original
        .operations
        .iter()
        .filter(|entry| entry.kept != OperationForm::AsUnknown)
        .map(|entry| entry.id);
    let read = required.max_by_key(|&id| (record(id).returned(), id))?;
    let value = read_value(record(read))?;
    let start = original.operations.iter().map(|entry| record(entry.id).call.0).min()?;
    let end = record(read).returned()?.0;
    let cutoff = end.saturating_sub(end.saturating_sub(start) / MIN_DURATION_RATIO);
    let is_witness = |&id: &OperationId| {
        let other = record(id);
        other.call.0 > cutoff && other.precedes(record(read)) && implies_other_value(other, value)
    };
    let mut witnesses: Vec<OperationId> = subhistory.ids.iter().copied().filter(is_witness).collect();
    anachron_sorted::by_key(&mut witnesses, |&id| std::cmp::Reverse((record(id).call, id)));
    let mut proposer = Proposer::new(subhistory, budget);
    witnesses
        .into_iter()
        .take(MAX_CANDIDATES)
        .map(|witness| pair_counterexample(witness, read))
        .find(|candidate| proposer.accepts(candidate))
}

/// Looks for a counterexample of two grants of a lock with owners: the one that returned at `time` and an
/// earlier one.
pub(crate) fn find_double_grant(
    subhistory: &Subhistory<'_>,
    time: Timestamp,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if !matches!(subhistory.model, Model::OwnedLock | Model::ReentrantLock) {
        return None;
    }
    let record = |id: OperationId| subhistory.history.record(id);
    let is_grant = |id: &OperationId| {
        matches!(record(*id).operation, Operation::AcquireAs(_)) && record(*id).returned().is_some()
    };
    let acquirer =
        subhistory.ids.iter().copied().find(|id| is_grant(id) && record(*id).returned() == Some(time))?;
    let mut holders: Vec<OperationId> = subhistory
        .ids
        .iter()
        .copied()
        .filter(|id| is_grant(id) && record(*id).precedes(record(acquirer)))
        .collect();
    anachron_sorted::by_key(&mut holders, |&id| std::cmp::Reverse((record(id).call, id)));
    let mut proposer = Proposer::new(subhistory, budget);
    holders
        .into_iter()
        .take(MAX_CANDIDATES)
        .map(|holder| pair_counterexample(holder, acquirer))
        .find(|candidate| proposer.accepts(candidate))
}

/// Looks for a counterexample of two operations on a string: a read that returned at `time`, and an append
/// that it lacks or another read that it contradicts.
pub(crate) fn find_lost_append(
    subhistory: &Subhistory<'_>,
    time: Timestamp,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    let record = |id: OperationId| subhistory.history.record(id);
    let is_append = |id: OperationId| matches!(record(id).operation, Operation::Append(_));
    if subhistory.model != Model::KeyValue || !subhistory.ids.iter().copied().any(is_append) {
        return None;
    }
    let has_returned = |id: &OperationId| record(*id).returned().is_some_and(|returned| returned <= time);
    let mut latest_first: Vec<OperationId> = subhistory.ids.iter().copied().filter(has_returned).collect();
    anachron_sorted::by_key(&mut latest_first, |&id| std::cmp::Reverse((record(id).call, id)));
    let is_last_read =
        |id: &OperationId| record(*id).returned() == Some(time) && read_value(record(*id)).is_some();
    let mut proposer = Proposer::new(subhistory, budget);
    for read in latest_first.iter().copied().filter(is_last_read).take(MAX_CANDIDATES) {
        let length = if let Some(Value::Text(text)) = read_value(record(read)) { text.len() } else { 0 };
        let max_witnesses = MAX_RECENT_UPDATES.max(MAX_SCANNED_BYTES / length.max(1));
        // An append makes the better witness, because it names what was lost.
        for wants_append in [true, false] {
            let is_witness = |id: &OperationId| {
                is_append(*id) == wants_append && need_overwrite(record(*id), record(read))
            };
            let Some(witness) = latest_first.iter().copied().take(max_witnesses).find(is_witness) else {
                continue;
            };
            let mut candidate = pair_counterexample(witness, read);
            anachron_sorted::by_key(&mut candidate.operations, |entry| (record(entry.id).call, entry.id));
            if proposer.accepts(&candidate) {
                return Some(candidate);
            }
        }
    }
    None
}

/// Looks for an append or an add that had returned by `time`, and that is missing both from the next read to return and
/// from the first read that follows it.
///
/// A read that overlaps a lost update can already be a violation, if it shows a later update. In a large object, the
/// read that follows is much easier to find and to explain.
pub(crate) fn find_missed_update(
    subhistory: &Subhistory<'_>,
    time: Timestamp,
    budget: &mut Budget<'_>,
) -> Option<Counterexample> {
    if !matches!(subhistory.model, Model::KeyValue | Model::Set) || subhistory.ids.len() < SMALL_OBJECT {
        return None;
    }
    let record = |id: OperationId| subhistory.history.record(id);
    let lacks = |read, update| match (&record(update).operation, read_value(record(read))) {
        (Operation::Append(Value::Text(suffix)), Some(Value::Text(text))) => !text.contains(&**suffix),
        (Operation::Add(element), Some(Value::List(elements))) => !elements.contains(element),
        _ => false,
    };
    let mut by_return = subhistory.ids.clone();
    by_return.retain(|&id| record(id).returned().is_some());
    anachron_sorted::by_key(&mut by_return, |&id| (record(id).returned(), id));
    let (updates, mut reads): (Vec<_>, Vec<_>) =
        by_return.into_iter().partition(|&id| read_value(record(id)).is_none());
    reads.retain(|&id| record(id).returned() >= Some(time));
    let next = *reads.first()?;
    let recent = updates.into_iter().rev().skip_while(|&id| record(id).returned() > Some(time));
    let mut pairs: Vec<(OperationId, OperationId)> = recent
        .take(MAX_RECENT_UPDATES)
        .filter(|&update| lacks(next, update))
        .filter_map(|update| {
            Some((update, *reads.iter().find(|&&read| record(update).precedes(record(read)))?))
        })
        .filter(|&(update, read)| lacks(read, update))
        .collect();
    // A proposer scans the entire history, which may have many other objects.
    if pairs.is_empty() {
        return None;
    }
    anachron_sorted::by_key(&mut pairs, |&(_, read)| (record(read).returned(), read));
    let start = if subhistory.model == Model::Set { Start::Initial } else { Start::Any };
    let mut proposer = Proposer::new(subhistory, budget);
    let pair = pairs
        .into_iter()
        .take(MAX_CANDIDATES)
        .map(|(update, read)| Counterexample { start, ..pair_counterexample(update, read) })
        .find(|candidate| proposer.accepts(candidate))?;
    Some(if start == Start::Any { pair } else { proposer.reduce(Counterexample { minimal: false, ..pair }) })
}

/// Builds a counterexample of two unchanged operations that holds from any state.
fn pair_counterexample(first: OperationId, second: OperationId) -> Counterexample {
    let operations = [first, second].map(|id| (id, OperationForm::AsItWas));
    Counterexample { minimal: true, ..build_candidate(Start::Any, operations) }
}

fn read_value(record: &Record) -> Option<&Value> {
    if record.operation == Operation::Read { result_of(record) } else { None }
}

/// Returns whether the operation is a successful write or read of a value other than `value`.
fn implies_other_value(record: &Record, value: &Value) -> bool {
    match &record.operation {
        Operation::Write(written) => record.outcome == Outcome::Ok(Reply::Done) && written != value,
        _ => read_value(record).is_some_and(|seen| seen != value),
    }
}
