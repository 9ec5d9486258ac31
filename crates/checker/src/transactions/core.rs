//! Turns a counterexample into the [`Core`] of a certificate that strict serializability is violated.
//!
//! The independent verifier decides which transactions the core needs.

use anachron_vocabulary::{OperationId, Outcome, Step, Value};

use super::counterexample::{Counterexample, Evidence};
use super::dependency::{answered, shown, steps};
use super::index::{Index, normalized};
use crate::proof::{Flaw, Records, Transactions};
use crate::{Budget, CheckOptions, Core, CoreOperation, Kept, Part, Start};

/// The verifier's effort for one candidate.
const EFFORT: usize = 1_000_000;

/// The size up to which an entire history is tried as a core.
const MAX_TRANSACTIONS: usize = 20;

/// The most elements of one read whose writers are considered.
const MAX_ELEMENTS: usize = 20;

/// Returns a core, or `None` if the verifier finds a serial order for the counterexample's transactions.
///
/// A core that is too large for the verifier is returned as it is, and is not marked as minimal.
pub(super) fn core(
    part: &Part<'_>,
    index: &Index<'_>,
    counterexample: &Counterexample,
    budget: &mut Budget<'_>,
) -> Option<Core> {
    let members = &counterexample.transactions;
    let mut attempt = |ids| verified(part, operations(part, ids), budget);
    attempt(members.clone())
        .or_else(|| attempt(members.iter().copied().chain(writers(index, counterexample)).collect()))
        // With repeated elements, the writers may in turn depend on other writers.
        .or_else(|| (part.ids.len() <= MAX_TRANSACTIONS).then(|| attempt(part.ids.clone()))?)
}

/// Returns a counterexample's transactions as a core, without asking the verifier.
pub(super) fn unverified(part: &Part<'_>, counterexample: &Counterexample) -> Core {
    let operations = operations(part, counterexample.transactions.clone());
    Core { operations, longest_order: Vec::new(), minimal: false, start: Start::Initial }
}

fn operations(part: &Part<'_>, mut ids: Vec<OperationId>) -> Vec<CoreOperation> {
    ids.sort_unstable_by_key(|&id| (part.history.record(id).call, id));
    ids.dedup();
    let operation = |id| match part.history.record(id).outcome {
        Outcome::Ok(_) => Some(CoreOperation { id, kept: Kept::AsItWas }),
        Outcome::Unknown => Some(CoreOperation { id, kept: Kept::AsUnknown }),
        Outcome::Failed => None,
    };
    ids.into_iter().filter_map(operation).collect()
}

fn options(part: &Part<'_>) -> CheckOptions {
    let options = CheckOptions::new(part.model).initial(part.initial.clone());
    if part.any_initial { options.any_initial() } else { options }
}

/// Minimizes a core with the verifier.
fn verified(part: &Part<'_>, mut operations: Vec<CoreOperation>, budget: &mut Budget<'_>) -> Option<Core> {
    let options = options(part);
    let finish = |operations, minimal| {
        Some(Core { operations, longest_order: Vec::new(), minimal, start: Start::Initial })
    };
    if budget.stopped() {
        return finish(operations, false);
    }
    let verifier = Transactions::new(&Records::of(part.history, part.key), &options, &operations);
    match verifier.check(&operations, EFFORT) {
        Ok(()) => {}
        Err(Flaw::TooBig) => return finish(operations, false),
        Err(_) => return None,
    }
    let mut is_smaller = true;
    while std::mem::take(&mut is_smaller) {
        for position in (0..operations.len()).rev() {
            if budget.stopped() {
                return finish(operations, false);
            }
            let mut fewer = operations.clone();
            fewer.remove(position);
            if verifier.check(&fewer, EFFORT).is_ok() {
                (operations, is_smaller) = (fewer, true);
            }
        }
    }
    for position in 0..operations.len() {
        let mut weaker = operations.clone();
        weaker[position].kept = Kept::AsUnknown;
        let is_read = part.history.record(weaker[position].id).operation.is_read();
        if !is_read && !budget.stopped() && verifier.check(&weaker, EFFORT).is_ok() {
            operations = weaker;
        }
    }
    finish(operations, true)
}

/// Returns the writers of the values that the counterexample's reads are about. The verifier ignores a value unless
/// all of its writers are in the core.
fn writers(index: &Index<'_>, counterexample: &Counterexample) -> Vec<OperationId> {
    let invalid = match &counterexample.evidence {
        Evidence::Read(read) if !counterexample.is_ambiguous => Some(read),
        _ => None,
    };
    let mut reads: Vec<(&str, &[Value])> = Vec::new();
    for &id in &counterexample.transactions {
        for (step, result) in steps(index.history.record(id)) {
            if let (Step::Append(name, value), None) = (step, invalid) {
                reads.push((name, std::slice::from_ref(value)));
            }
            if let (Step::Read(name), Some(result)) = (step, result)
                && invalid.is_none_or(|read| read.key == **name)
            {
                reads.push((
                    name,
                    if result == &Value::Null { std::slice::from_ref(result) } else { shown(result) },
                ));
            }
        }
    }
    let mut ids = Vec::new();
    for (key, number) in index.keys.iter().zip(0..) {
        let lists = || reads.iter().filter(|(name, _)| *name == key.name).map(|&(_, list)| list);
        let Some(first) = lists().next() else { continue };
        let shared = |list: &[Value]| list.iter().zip(first).take_while(|(one, other)| one == other).count();
        let agreed = invalid.and_then(|_| lists().map(shared).min()).unwrap_or(0).saturating_sub(2);
        let values = lists().flat_map(|list| list.iter().skip(agreed).take(MAX_ELEMENTS));
        for value in values.chain(invalid.map(|read| &read.value)) {
            ids.extend(index.writes_of(number, value).take(MAX_ELEMENTS).map(|write| index.writer(write).id));
        }
        // If the key may start with any value, another read shows which one it was.
        if key.initial.is_none() && key.is_list {
            let longest = |&id: &OperationId| {
                answered(index.history.record(id), key.name).map(|list| shown(list).len()).max()
            };
            ids.extend(index.transactions.iter().rev().map(|one| one.id).max_by_key(longest));
        } else if key.initial.is_none() {
            let is_initial = |value: &Value| {
                *normalized(value) != Value::Null && index.writes_of(number, value).next().is_none()
            };
            let shows_initial =
                |&id: &OperationId| answered(index.history.record(id), key.name).any(is_initial);
            ids.extend(index.transactions.iter().map(|one| one.id).find(shows_initial));
        }
    }
    ids
}
