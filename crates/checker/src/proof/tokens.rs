//! Verifies a counterexample of two fencing tokens that are out of order.
//!
//! ```text
//! acquire → 7 ├──┤
//! acquire → 6        ├──┤     not linearizable: tokens only grow
//! ```
//!
//! # Proof
//!
//! Rank the operations with known tokens by token, and each grant below its release. Every grant has a
//! greater token than all earlier grants, and a release with a token releases the latest grant. So in a
//! linearization, these operations appear in strictly ascending order of rank. This remains true when all
//! other operations are removed. Two operations are therefore a counterexample if they have the same rank, or
//! if the higher-ranked one returned before the other was called.

use anachron_history::Record;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::records::ObjectRecords;
use super::{CounterexampleOperation, OperationForm};
use crate::{CheckOptions, Model};

/// Returns an operation's rank in token order: its token, and whether it is a release.
fn token_rank(record: &Record) -> Option<(i64, bool)> {
    match (&record.operation, &record.outcome) {
        (Operation::Acquire, Outcome::Ok(Reply::Value(Value::Integer(token)))) => Some((*token, false)),
        (Operation::ReleaseToken(token), Outcome::Ok(_)) => Some((*token, true)),
        _ => None,
    }
}

/// Returns whether the counterexample is two operations whose tokens cannot be in ascending order.
pub(super) fn is_violation(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> bool {
    let [first, second] = operations else { return false };
    let (first_record, second_record) = (object.record(first.id), object.record(second.id));
    let (Some(first_rank), Some(second_rank)) = (token_rank(first_record), token_rank(second_record)) else {
        return false;
    };
    options.model == Model::FencingLock
        && first.kept == OperationForm::AsItWas
        && second.kept == OperationForm::AsItWas
        && (first_rank == second_rank
            || (first_rank > second_rank && first_record.precedes(second_record))
            || (second_rank > first_rank && second_record.precedes(first_record)))
}
