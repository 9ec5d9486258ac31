//! The operations of one object, and what each implies about the object's state.
//!
//! ```text
//! cas 1→2 that succeeded     state before: 1; state after: 2
//! ```
//!
//! A statement such as "only op1 wrote 1" is about the entire history of an object, so facts are checked
//! against a [`Subject`].
//!
//! `Subject::writers` may include an operation that cannot in fact have produced a value (an append whose
//! string happens to be a suffix of it), but never misses one that can. All queries are linear scans without
//! an index, so that they are easy to verify.

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use crate::proof::ObjectRecords;
use crate::{Model, Subhistory};

/// The object that an explanation is about: its operations, model and initial value.
#[derive(Clone, Debug)]
pub struct Subject<'a> {
    history: &'a History,
    key: Key,
    model: Model,
    initial: Value,
    operations: Vec<OperationId>,
    origin: Timestamp,
    /// Whether the sentences of an explanation need their text.
    pub(super) needs_text: bool,
}

/// What an operation implies about the object's state at one instant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Observed<'a> {
    /// The state was this value.
    Is(&'a Value),
    /// The state was not this value.
    IsNot(&'a Value),
    /// A candidate other than this one was leader, as a rejected claim implies.
    OtherLeader(&'a Value),
    /// The operation implies nothing about the state.
    Unknown,
}

impl Observed<'_> {
    /// Returns whether the state was definitely `value`.
    pub(crate) fn is(self, value: &Value) -> bool {
        self == Observed::Is(value)
    }

    /// Returns whether the state was definitely not `value`.
    pub(crate) fn is_not(self, value: &Value) -> bool {
        match self {
            Observed::Is(other) => other != value,
            Observed::IsNot(other) => other == value,
            Observed::OtherLeader(candidate) => candidate == value || *value == Value::Null,
            Observed::Unknown => false,
        }
    }
}

/// The work limit of a search that scans the object's operations once for each pair of candidates: the
/// approximate total number of operations that those scans may visit.
const MAX_COMPARISONS: usize = 50_000_000;

/// The state of a deleted key, or of a leader register with no leader.
static NULL: Value = Value::Null;

impl<'a> Subject<'a> {
    /// Creates a subject for the object `key` of `history`.
    ///
    /// `initial` is the value before the first operation. It is ignored for a mutex, which starts free, and
    /// for a leader register, which starts with no leader.
    pub fn new(history: &'a History, key: Key, model: Model, initial: Value) -> Self {
        let operations = history.iter().filter(|(_, record)| record.key == key).map(|(id, _)| id).collect();
        Self::with_operations(history, key, model, initial, operations)
    }

    /// Like [`Self::new`], but does not scan the other objects.
    pub(crate) fn of(object: &Subhistory<'a>) -> Self {
        Self::with_operations(
            object.history,
            object.key,
            object.model,
            object.initial.clone(),
            object.object_ids(),
        )
    }

    pub(super) fn with_operations(
        history: &'a History,
        key: Key,
        model: Model,
        initial: Value,
        operations: Vec<OperationId>,
    ) -> Self {
        let initial = if model == Model::LeaderRegister { Value::Null } else { initial };
        Self { history, key, model, initial, operations, origin: Timestamp(0), needs_text: true }
    }

    /// Sets the instant that printed times are relative to.
    #[must_use]
    pub(crate) fn with_origin(self, origin: Timestamp) -> Self {
        Self { origin, ..self }
    }

    /// Returns the instant that printed times are relative to.
    pub(crate) fn origin(&self) -> Timestamp {
        self.origin
    }

    /// Classifies a read that misses an append. It is merely stale if the last read of all `extends` it with that append.
    pub(crate) fn missed_append(
        &self,
        read: OperationId,
        extends: impl Fn(OperationId) -> bool,
    ) -> super::AnomalyKind {
        let later = self
            .non_failed()
            .filter(|&id| self.record(id).operation.is_read() && self.is_ok(id) && self.precedes(read, id));
        let survives = later.max_by_key(|&id| self.record(id).call).is_some_and(extends);
        if survives { super::AnomalyKind::StaleRead } else { super::AnomalyKind::LostAppend }
    }

    /// Returns the history that contains the object.
    pub fn history(&self) -> &'a History {
        self.history
    }

    /// Returns the object's records for the verifier.
    pub(crate) fn records(&self) -> ObjectRecords<'a> {
        ObjectRecords::new(self.history, self.key, self.operations.clone())
    }

    /// Returns the object's key.
    pub fn key(&self) -> Key {
        self.key
    }

    /// Returns the object's model.
    pub fn model(&self) -> Model {
        self.model
    }

    /// Returns the object's value before the first operation.
    pub fn initial(&self) -> &Value {
        &self.initial
    }

    /// Returns the record of an operation.
    pub fn record(&self, id: OperationId) -> &'a Record {
        self.history.record(id)
    }

    /// Returns whether `earlier` returned strictly before `later` was called.
    pub(crate) fn precedes(&self, earlier: OperationId, later: OperationId) -> bool {
        self.record(earlier).precedes(self.record(later))
    }

    /// Returns whether the operation's outcome is `Ok`, whatever result it returned.
    pub(crate) fn is_ok(&self, id: OperationId) -> bool {
        matches!(self.record(id).outcome, Outcome::Ok(_))
    }

    /// Returns a key that sorts operations by call time, and then by return time.
    pub(crate) fn call_order(&self, id: OperationId) -> (Timestamp, Option<Timestamp>, OperationId) {
        (self.record(id).call, self.record(id).returned(), id)
    }

    /// Returns the successful operations among `ids`, sorted by return time.
    pub(crate) fn ok_by_return(&self, ids: &[OperationId]) -> Vec<OperationId> {
        let mut ids: Vec<OperationId> = ids.iter().copied().filter(|&id| self.is_ok(id)).collect();
        anachron_sorted::by_key(&mut ids, |&id| (self.record(id).returned(), id));
        ids
    }

    /// Returns the operations among `ids` that observed a value, sorted by return time.
    pub(crate) fn observers(&self, ids: &[OperationId]) -> Vec<OperationId> {
        self.ok_by_return(ids).into_iter().filter(|&id| self.observed_value(id).is_some()).collect()
    }

    /// Returns the object's operations whose outcome is ok or unknown, in history order.
    pub(crate) fn non_failed(&self) -> impl Iterator<Item = OperationId> + '_ {
        self.operations.iter().copied().filter(|&id| self.record(id).outcome != Outcome::Failed)
    }

    /// Returns the number of operations that can be compared pairwise within the work limit, if each pair
    /// requires a scan of all of the object's operations. The result is raised to 8 if it is smaller, and
    /// then capped at `max`.
    pub(crate) fn pairwise_limit(&self, max: usize) -> usize {
        let affordable = (MAX_COMPARISONS / self.operations.len().max(1)).isqrt();
        max.min(affordable.max(8))
    }

    /// Returns whether the operation belongs to the object and did not fail.
    pub(crate) fn includes(&self, id: OperationId) -> bool {
        self.history
            .records
            .get(id.index())
            .is_some_and(|record| record.key == self.key && record.outcome != Outcome::Failed)
    }

    /// Returns the state that the operation implies just before it takes effect. An operation with an unknown
    /// outcome implies nothing.
    pub(crate) fn state_before(&self, id: OperationId) -> Observed<'a> {
        let record = self.record(id);
        match (&record.operation, &record.outcome) {
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => Observed::Is(value),
            (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(true))) => {
                Observed::Is(expected)
            }
            (Operation::CompareAndSet { expected, .. }, Outcome::Ok(Reply::Answer(false))) => {
                Observed::IsNot(expected)
            }
            (Operation::Claim(candidate), Outcome::Ok(Reply::Answer(false))) => {
                Observed::OtherLeader(candidate)
            }
            (Operation::Resign(leader), Outcome::Ok(Reply::Answer(true))) => Observed::Is(leader),
            (Operation::Resign(leader), Outcome::Ok(Reply::Answer(false))) => Observed::IsNot(leader),
            _ => Observed::Unknown,
        }
    }

    /// Returns the state that the operation implies just after it takes effect.
    pub(crate) fn state_after(&self, id: OperationId) -> Observed<'a> {
        let record = self.record(id);
        match (&record.operation, &record.outcome) {
            (Operation::Write(value), Outcome::Ok(_)) => Observed::Is(value),
            (Operation::CompareAndSet { new, .. }, Outcome::Ok(Reply::Answer(true))) => Observed::Is(new),
            (Operation::Claim(leader), Outcome::Ok(Reply::Answer(true))) => Observed::Is(leader),
            (Operation::Resign(_), Outcome::Ok(Reply::Answer(true)))
            | (Operation::Delete, Outcome::Ok(_)) => Observed::Is(&NULL),
            _ => self.state_before(id),
        }
    }

    /// Returns whether the state is definitely `value` just before or just after the operation.
    pub(crate) fn implies_value(&self, id: OperationId, value: &Value) -> bool {
        self.state_before(id).is(value) || self.state_after(id).is(value)
    }

    /// Returns whether the state is definitely not `value` just before or just after the operation.
    pub(crate) fn implies_other_value(&self, id: OperationId, value: &Value) -> bool {
        self.state_before(id).is_not(value) || self.state_after(id).is_not(value)
    }

    /// Returns the value that the operation observed, such as the result of a read or the expected value of a
    /// successful compare-and-set.
    pub(crate) fn observed_value(&self, id: OperationId) -> Option<&'a Value> {
        match self.state_before(id) {
            Observed::Is(value) => Some(value),
            _ => None,
        }
    }

    /// Returns whether the operation, if it takes effect, can change the state to `value`.
    pub(crate) fn may_write(&self, id: OperationId, value: &Value) -> bool {
        let record = self.record(id);
        match &record.operation {
            _ if had_no_effect(record) => false,
            Operation::Write(written) => written == value,
            // A compare-and-set that replaces a value with itself is only a read.
            Operation::CompareAndSet { expected, new } => new == value && expected != new,
            Operation::Append(suffix) => match (value, suffix) {
                // Avoid copying a long string once per append.
                (Value::Text(text), Value::Text(suffix)) => text.ends_with(&**suffix),
                _ => value_text(value).ends_with(&value_text(suffix)),
            },
            Operation::Claim(candidate) => candidate == value,
            Operation::Delete | Operation::Resign(_) => *value == Value::Null,
            _ => false,
        }
    }

    /// Returns every operation that could have changed the state to `value`, including those of unknown
    /// outcome.
    pub(crate) fn writers(&self, value: &Value) -> Vec<OperationId> {
        self.non_failed().filter(|&id| self.may_write(id, value)).collect()
    }

    /// Returns the writes, compare-and-sets and claims that tried to change the state to `value`, but failed
    /// or returned false.
    pub(crate) fn failed_writers(&self, value: &Value) -> Vec<OperationId> {
        let is_failed_write = |id: &OperationId| {
            let record = self.record(*id);
            had_no_effect(record)
                && match &record.operation {
                    Operation::Write(written) => written == value,
                    Operation::CompareAndSet { expected, new } => new == value && expected != new,
                    Operation::Claim(candidate) => candidate == value,
                    _ => false,
                }
        };
        self.operations.iter().copied().filter(is_failed_write).collect()
    }

    /// Returns the failed operations that tried to insert `element` into a collection.
    pub(crate) fn failed_insertions(&self, element: &Value) -> Vec<OperationId> {
        let has_failed = |id: &OperationId| self.record(*id).outcome == Outcome::Failed;
        let failed = self.operations.iter().copied().filter(has_failed);
        failed.filter(|&id| super::elements::inserted_element(self, id) == Some(element)).collect()
    }

    /// Returns whether the operation may change the state. Only a `Read`, a compare-and-set of a value to
    /// itself, and an operation that failed or returned false are known not to.
    pub(crate) fn may_change(&self, id: OperationId) -> bool {
        let record = self.record(id);
        let is_read_only = match &record.operation {
            Operation::Read => true,
            Operation::CompareAndSet { expected, new } => expected == new,
            _ => false,
        };
        !had_no_effect(record) && !is_read_only
    }

    /// Returns whether the operation can replace the entire value, as opposed to appending to it.
    pub(crate) fn may_overwrite(&self, id: OperationId) -> bool {
        self.may_change(id)
            && matches!(
                self.record(id).operation,
                Operation::Write(_) | Operation::Delete | Operation::CompareAndSet { .. }
            )
    }
}

/// Returns whether the operation failed or returned false, and so changed nothing.
fn had_no_effect(record: &Record) -> bool {
    matches!(record.outcome, Outcome::Failed | Outcome::Ok(Reply::Answer(false)))
}

/// Converts a value to the string that an append extends. Null is the empty string, and an integer is its
/// digits.
pub(crate) fn value_text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Text(text) | Value::Literal(text) => text.to_string(),
        Value::Integer(number) => number.to_string(),
        list @ Value::List(_) => list.to_string(),
    }
}

/// Returns whether the operation acquires a lock or semaphore permits.
pub(crate) fn is_acquire(operation: &Operation) -> bool {
    matches!(operation, Operation::Acquire | Operation::AcquireAs(_) | Operation::AcquirePermits(_))
}
