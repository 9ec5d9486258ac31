//! Splits a history into one subhistory per object, and checks them.
//!
//! ```text
//! w x 1, w y 2, r x 1     subhistories: x (w 1, r 1) and y (w 2)
//! ```
//!
//! Linearizability is local (Herlihy and Wing 1990, theorem 1; Horn and Kroening 2015): a history is
//! linearizable if and only if each subhistory is. A [`Subhistory`] borrows the history and is independent of
//! the others, so callers may check them in parallel and [`combine`] the verdicts.

mod commands;
mod failed_cas;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use anachron_history::{History, Kinds, Record};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use crate::explain::render::list;
use crate::object::{Object, elements};
use crate::proof::ObjectRecords;
use crate::{Budget, HistoryVerdict, Model, SubhistoryVerdict, combine};

/// The model and initial values to check a history against.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CheckOptions {
    /// The data type of every object.
    pub model: Model,
    /// The initial value of every object. It is ignored unless the model [has one](Model::has_initial).
    ///
    /// Porcupine's key-value files start every key as `""`; Jepsen's registers start as `null`.
    pub initial: Value,
    /// Initial values of individual objects, which override `initial`.
    pub own_initial: BTreeMap<Key, Value>,
    /// Whether each object may start with any value, regardless of `initial` and `own_initial`. Applies to
    /// registers, key-value stores, lists, counters, semaphores and transactions.
    pub any_initial: bool,
}

impl CheckOptions {
    /// Creates options with the model's default initial value.
    pub fn new(model: Model) -> Self {
        Self { model, initial: model.default_initial(), own_initial: BTreeMap::new(), any_initial: false }
    }

    /// Sets the initial value of every object, clearing any overrides.
    #[must_use]
    pub fn initial(mut self, initial: Value) -> Self {
        self.initial = initial;
        self.own_initial.clear();
        self.any_initial = false;
        self
    }

    /// Allows any initial value: an object is linearizable if some initial value explains its operations.
    #[must_use]
    pub fn any_initial(mut self) -> Self {
        self.any_initial = true;
        self
    }

    /// Returns the sequential specification of objects whose initial value is not overridden.
    pub fn object(&self) -> Object {
        Object { model: self.model, initial: self.initial.clone() }
    }

    /// Returns the initial value of the object `key`.
    pub fn initial_of(&self, key: Key) -> &Value {
        self.own_initial.get(&key).unwrap_or(&self.initial)
    }

    /// Returns the sequential specification of the object `key`.
    pub fn object_of(&self, key: Key) -> Object {
        Object { model: self.model, initial: self.initial_of(key).clone() }
    }

    /// Returns these options with `initial` set to the initial value of the object `key`, and no overrides.
    pub(crate) fn for_key(&self, key: Key) -> Cow<'_, Self> {
        if self.own_initial.is_empty() {
            return Cow::Borrowed(self);
        }
        Cow::Owned(Self { initial: self.initial_of(key).clone(), own_initial: BTreeMap::new(), ..*self })
    }
}

/// The reason an operation is invalid for a model.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Problem {
    /// The model does not support the operation.
    Unknown,
    /// The result has the wrong type, such as a read that reports success instead of returning a value.
    Reply,
    /// The argument is invalid, such as a number appended to a string.
    Argument,
}

/// The error for an operation that is invalid for the model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct InvalidOperation {
    /// The operation's ID.
    pub id: OperationId,
    /// The operation's name.
    pub name: &'static str,
    /// The model it was checked against.
    pub model: Model,
    /// The reason the operation is invalid.
    pub problem: Problem,
}

impl fmt::Display for InvalidOperation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, name, model, problem } = self;
        match problem {
            Problem::Unknown => write!(
                f,
                "the `{model}` model does not support `{name}` (operation {})\nhint: supported operations \
                 are {}",
                id.0,
                list(&model.operations().iter().map(|name| format!("`{name}`")).collect::<Vec<_>>())
            ),
            Problem::Reply => {
                let hint = match (model, *name) {
                    (Model::Counter, "read") => {
                        "\nhint: a counter is read as an integer, or as null before its first update"
                    }
                    (Model::List | Model::Set | Model::Multiset, "read") => {
                        "\nhint: a collection is read as a list"
                    }
                    _ => "",
                };
                write!(f, "invalid result for `{name}` (operation {}){hint}", id.0)
            }
            Problem::Argument => {
                let hint = match model {
                    Model::PriorityQueue => {
                        "\nhint: an element must not be null, and its numbers must be 64-bit integers"
                    }
                    Model::Semaphore => "\nhint: the number of permits must be a positive 64-bit integer",
                    _ => "",
                };
                write!(f, "invalid argument for `{name}` (operation {}){hint}", id.0)
            }
        }
    }
}

impl std::error::Error for InvalidOperation {}

/// The operations on one object, which can be checked independently of all others.
#[derive(Clone, Debug)]
pub struct Subhistory<'h> {
    pub(crate) history: &'h History,
    pub(crate) model: Model,
    pub(crate) initial: Value,
    pub(crate) any_initial: bool,
    pub(crate) key: Key,
    /// The operations that may have taken effect, in history order. Failed operations are omitted.
    pub(crate) ids: Vec<OperationId>,
    /// The failed operations, in history order.
    pub(crate) failed: Vec<OperationId>,
    /// The entire object, if this subhistory has only some of its operations.
    pub(crate) whole: Option<&'h Subhistory<'h>>,
}

impl<'h> Subhistory<'h> {
    /// Returns the object's key.
    pub fn key(&self) -> Key {
        self.key
    }

    /// Returns a subhistory of the same object that contains only `ids`.
    pub(crate) fn restrict(&self, ids: Vec<OperationId>) -> Subhistory<'_> {
        let whole = Some(self.whole.unwrap_or(self));
        Subhistory { ids, failed: Vec::new(), whole, initial: self.initial.clone(), ..*self }
    }

    /// Returns the subhistory of all of `history`, which has been derived from this object and has no failed operations.
    pub(crate) fn derived<'d>(&self, history: &'d History) -> Subhistory<'d> {
        Subhistory {
            history,
            model: self.model,
            initial: self.initial.clone(),
            any_initial: self.any_initial,
            key: self.key,
            ids: (0..history.records.len()).map(OperationId::from_index).collect(),
            failed: Vec::new(),
            whole: None,
        }
    }

    /// Returns all operations of the object in history order, including those that this subhistory omits.
    pub(crate) fn object_ids(&self) -> Vec<OperationId> {
        let whole = self.whole.unwrap_or(self);
        let mut ids = [&whole.ids[..], &whole.failed[..]].concat();
        if !whole.failed.is_empty() {
            anachron_sorted::ascending(&mut ids);
        }
        ids
    }

    /// Returns the object's records for the verifier.
    pub(crate) fn records(&self) -> ObjectRecords<'h> {
        ObjectRecords::new(self.history, self.key, self.object_ids())
    }

    /// Returns the number of operations, including failed ones.
    pub fn len(&self) -> usize {
        self.ids.len() + self.failed.len()
    }

    /// Returns whether there are no operations.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Splits a history into one subhistory per object, in key order.
///
/// The history must be well-formed ([`History::validate`]). Checking a malformed history may fail an
/// assertion.
///
/// # Errors
/// Returns the first operation that is invalid for the model, even if that operation failed.
pub fn partition<'h>(
    history: &'h History,
    options: &CheckOptions,
) -> Result<Vec<Subhistory<'h>>, InvalidOperation> {
    partition_keys(history, options, |_| true)
}

/// Like [`partition`], for only some of the objects. `is_wanted` sees each record once, and must decide by its key.
pub(crate) fn partition_keys<'h>(
    history: &'h History,
    options: &CheckOptions,
    mut is_wanted: impl FnMut(&Record) -> bool,
) -> Result<Vec<Subhistory<'h>>, InvalidOperation> {
    let mut subhistories: Vec<Option<Subhistory<'h>>> = Vec::new();
    let mut kinds = Kinds::default();
    let is_register = matches!(options.model, Model::Register | Model::CasRegister | Model::KeyValue);
    for (id, record) in history.iter().filter(|(_, record)| is_wanted(record)) {
        let problem = if is_register && is_successful_access(record) {
            None
        } else if kinds.insert(record) {
            find_problem(options.model, &record.operation, &record.outcome)
        } else {
            find_invalid_value(options.model, &record.operation, &record.outcome)
        };
        if let Some(problem) = problem {
            return Err(InvalidOperation {
                id,
                name: record.operation.name(),
                model: options.model,
                problem,
            });
        }
        let index = record.key.index();
        if index >= subhistories.len() {
            subhistories.resize_with(index + 1, || None);
        }
        let subhistory = subhistories[index].get_or_insert_with(|| Subhistory {
            history,
            model: options.model,
            initial: options.initial_of(record.key).clone(),
            any_initial: options.any_initial,
            key: record.key,
            ids: Vec::new(),
            failed: Vec::new(),
            whole: None,
        });
        if matches!(record.outcome, Outcome::Failed) {
            subhistory.failed.push(id);
        } else {
            subhistory.ids.push(id);
        }
    }
    Ok(subhistories.into_iter().flatten().collect())
}

/// Returns whether a record is a read with a value or an acknowledged write.
#[allow(clippy::needless_bitwise_bool)] // the two alternate at random, so a branch would be mispredicted
fn is_successful_access(record: &Record) -> bool {
    let is_read = matches!(record.operation, Operation::Read);
    let is_write = matches!(record.operation, Operation::Write(_));
    let Outcome::Ok(reply) = &record.outcome else { return false };
    (is_read & matches!(reply, Reply::Value(_))) | (is_write & matches!(reply, Reply::Done))
}

/// Returns whether `value` is or contains a number that is not an `i64`. Such numbers are stored and ordered
/// as text.
pub(crate) fn has_numeric_literal(value: &Value) -> bool {
    match value {
        Value::Literal(text) => text.trim_start_matches('-').starts_with(|c: char| c.is_ascii_digit()),
        Value::List(values) => values.iter().any(has_numeric_literal),
        Value::Null | Value::Integer(_) | Value::Text(_) => false,
    }
}

/// Returns why an operation and its outcome are invalid for `model`, or `None` if they are valid.
pub(crate) fn find_problem(model: Model, operation: &Operation, outcome: &Outcome) -> Option<Problem> {
    if !model.supports(operation) {
        return Some(Problem::Unknown);
    }
    if let Some(command) = operation.as_command() {
        // Any reply is well-formed. One of the wrong type is illegal in every state.
        let is_invalid =
            |step: &Operation| find_problem(model, step, &Outcome::Unknown) == Some(Problem::Argument);
        return command.steps().iter().any(is_invalid).then_some(Problem::Argument);
    }
    find_invalid_value(model, operation, outcome)
}

/// Like [`find_problem`], for a plain operation that the model supports.
#[inline]
fn find_invalid_value(model: Model, operation: &Operation, outcome: &Outcome) -> Option<Problem> {
    let argument_is_valid = match operation {
        Operation::Insert(element) if has_numeric_literal(element) => false,
        // `null` cannot be an element, because removing from an empty collection returns it.
        Operation::Enqueue(element)
        | Operation::Push(element)
        | Operation::Insert(element)
        | Operation::PushAt(_, element) => *element != Value::Null,
        Operation::Claim(candidate) | Operation::Resign(candidate) => *candidate != Value::Null,
        Operation::AcquireAs(owner) | Operation::ReleaseAs(owner) => *owner != Value::Null,
        Operation::AcquirePermits(number) | Operation::ReleasePermits(number) => *number > 0,
        Operation::Append(tail) if model == Model::KeyValue => matches!(tail, Value::Text(_)),
        _ => true,
    };
    if !argument_is_valid {
        return Some(Problem::Argument);
    }
    let Outcome::Ok(reply) = outcome else { return None };
    let reply_is_valid = match operation {
        Operation::Read => match (model, reply) {
            (Model::Counter, Reply::Value(value)) => matches!(value, Value::Integer(_)),
            (Model::List | Model::Set | Model::Multiset, Reply::Value(value)) => {
                matches!(value, Value::Null | Value::List(_))
            }
            (_, reply) => matches!(reply, Reply::Value(_)),
        },
        Operation::Dequeue
        | Operation::Pop
        | Operation::ExtractMin
        | Operation::Peek
        | Operation::PopAt(_)
        | Operation::PeekAt(_) => matches!(reply, Reply::Value(_)),
        Operation::Drain => matches!(reply, Reply::Value(result) if elements(result).is_some()),
        Operation::Transaction(steps) => {
            matches!(reply, Reply::Value(Value::List(result)) if result.len() == steps.len())
        }
        Operation::MultiRead(names) => {
            matches!(reply, Reply::Value(Value::List(values)) if values.len() == names.len())
        }
        Operation::CompareAndSet { .. }
        | Operation::Claim(_)
        | Operation::Resign(_)
        | Operation::Contains(_) => matches!(reply, Reply::Answer(_)),
        Operation::Add(_) | Operation::Remove(_) => matches!(reply, Reply::Done | Reply::Answer(_)),
        Operation::Increment(_) => matches!(reply, Reply::Done | Reply::Value(Value::Integer(_))),
        Operation::Acquire => match reply {
            Reply::Value(Value::Integer(_)) => model == Model::FencingLock,
            reply => *reply == Reply::Done,
        },
        _ => matches!(reply, Reply::Done),
    };
    (!reply_is_valid).then_some(Problem::Reply)
}

/// Checks an entire history on the current thread, with no time limit.
///
/// # Errors
/// Returns the first operation that is invalid for the model.
pub fn check(history: &History, options: &CheckOptions) -> Result<HistoryVerdict, InvalidOperation> {
    check_within(history, options, &mut Budget::default())
}

/// Checks an entire history on the current thread. The budget's limits apply to each object separately.
///
/// # Errors
/// Returns the first operation that is invalid for the model.
pub fn check_within(
    history: &History,
    options: &CheckOptions,
    budget: &mut Budget<'_>,
) -> Result<HistoryVerdict, InvalidOperation> {
    let subhistories = partition(history, options)?;
    Ok(combine(
        subhistories.iter().map(|subhistory| subhistory.check(budget)).collect::<Vec<SubhistoryVerdict>>(),
    ))
}
