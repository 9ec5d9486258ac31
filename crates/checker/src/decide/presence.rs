//! Checks a key whose commands observe that it has a value, but not which one.
//!
//! ```text
//! write 1 ├──┤   delete → existed ├──┤   delete → existed ├──┤     the second delete cannot have found a value
//! ```
//!
//! The [`Relaxation`] treats these deletes as blind writes of null, so it accepts this history, and its linearization of a
//! correct one rarely satisfies them. A generic machine knows no better than to try every order of the concurrent writes.
//! Here the relaxation is given back the missing condition, as a [`Class::Replace`](crate::machine::Class::Replace). The key
//! is then a register, which the searches of [`registers`](super::registers) decide.
//!
//! # Proof
//!
//! An update that reported a value, or that applies only if there is one, takes effect only in a state other than null. A
//! query that reported a value is legal in exactly those states, as is a failed compare-and-set that expected null. With these
//! conditions, the proof in `proof/commands.rs` still turns a linearization of the key into one of the register. So a violation
//! of the register is one of the key. The converse may fail for other commands, so the caller must test a linearization.

use anachron_history::Record;
use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::registers::Registers;
use super::{Evidence, RawVerdict, versions};
use crate::machine::{Cells, compile_object, compile_register};
use crate::proof::Relaxation;
use crate::search::instance::Instance;
use crate::{Budget, Subhistory, Verdict};

/// The least cost, in configurations, that a violation reports to the minimizer, whose budget is proportional to it.
///
/// The minimizer runs on the generic machine, which needs far more configurations than the register's search has used. The value
/// is a compromise: it suffices for a few clients, and does not delay the verdict for long if there are many.
const MIN_MINIMIZATION_COST: u64 = 250_000;

/// Returns the verdict and the number of configurations explored, or `None` if the object is not such a key.
pub(crate) fn check(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Option<(Verdict, u64)> {
    let records = || subhistory.ids.iter().map(|&id| subhistory.history.record(id));
    if !subhistory.is_register() || !records().all(fits_register) || !records().any(needs_value) {
        return None;
    }

    let (mut result, explored) = search_as_register(subhistory, budget)?;
    if let RawVerdict::Violation(Evidence::Stuck { cost, .. }) = &mut result {
        *cost = MIN_MINIMIZATION_COST.max(*cost);
    }

    // The verifier accepts only evidence that holds for the commands as they were recorded, so minimize it on those.
    let (mut machine, operations) = compile_object(subhistory);
    Some((result.into_verdict(&mut machine, &operations, budget), explored))
}

/// Relaxes the key to a register that keeps the conditions on its presence, and searches that. Also returns the number of
/// configurations explored.
fn search_as_register(subhistory: &Subhistory<'_>, budget: &mut Budget<'_>) -> Option<(RawVerdict, u64)> {
    let record = |id: OperationId| subhistory.history.record(id);
    let records: Vec<Record> = subhistory.ids.iter().map(|&id| query_as_failed_cas(record(id))).collect();

    // The relaxed history numbers its operations afresh. `original_ids` maps each back to the recorded one.
    let Relaxation { history, ids: original_ids, model } =
        Relaxation::new(subhistory.ids.iter().copied().zip(&records), subhistory.model)?;
    let relaxed = Subhistory { model, ..subhistory.derived(&history) };
    let conditional = relaxed.ids.iter().copied().filter(|id| needs_value(record(original_ids[id.index()])));
    let (machine, mut operations) = compile_register(&relaxed, &conditional.collect::<Vec<_>>());
    for operation in &mut operations {
        operation.id = original_ids[operation.id.index()];
    }

    let cells = Cells::from_register(&machine);
    let instance = Instance::new(&machine, &operations);
    let mut registers = Registers::new(&cells, &instance);
    let result = registers.search_briefly(budget).unwrap_or_else(|| {
        let mut versions = versions::split_values(&machine, &operations).merge_unread();
        registers.search(None, &mut versions.machine, &versions.operations, budget)
    });
    Some((result, registers.explored))
}

/// Returns whether an operation neither appends nor uses an entity tag, of which a register knows nothing.
fn fits_register(record: &Record) -> bool {
    let command = Command::new(record.operation.clone());
    !matches!(command.base, Operation::Append(_)) && command.returns != Returns::Tag
}

/// Returns whether a command reported that the key had a value, or applies only if it has one.
fn needs_value(record: &Record) -> bool {
    record.operation.as_command().is_some_and(|Command { guard, returns, .. }| {
        *guard == Guard::Present
            || (*returns == Returns::Existed && record.outcome == Outcome::Ok(Reply::Answer(true)))
    })
}

/// Replaces a query that found a value, which the relaxation would omit, with a failed compare-and-set.
fn query_as_failed_cas(record: &Record) -> Record {
    let query = Command { returns: Returns::Existed, ..Command::new(Operation::Read) };
    if record.operation.as_command() != Some(&query) || !needs_value(record) {
        return record.clone();
    }
    let operation = Operation::CompareAndSet { expected: Value::Null, new: Value::Null };
    Record { operation, outcome: Outcome::Ok(Reply::Answer(false)), ..*record }
}
