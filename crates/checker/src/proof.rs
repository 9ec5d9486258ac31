//! The certificate verifier, which is independent of the algorithms that produce certificates.
//!
//! ```
//! use anachron_checker::proof::verify;
//! use anachron_checker::{CheckOptions, Model, check};
//! use anachron_history::History;
//!
//! let (history, options) = (History::default(), CheckOptions::new(Model::Register));
//! for verdict in check(&history, &options)?.parts {
//!     verify(&history, &options, &verdict).expect("every verdict has a valid certificate");
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! `Ok` means that the certificate proves its verdict for the given object and history. A counterexample that
//! is too expensive to verify is an error ([`Flaw::TooBig`]). The checking algorithms are heavily optimized,
//! so this module uses none of them: it depends only on the history, the model and the certificate.
//! `tests/it/boundary.rs` enforces this.
//!
//! A [`Linearization`] proves that an object is linearizable. It is verified by replaying its operations.
//!
//! A [`Counterexample`] proves that an object is not linearizable. The following rules justify omitting the
//! rest of the history, and each module contains the proof of its rule:
//!
//! | Rule | Argument | Models |
//! |---|---|---|
//! | `unobserved` | No included operation can observe an omitted one | Registers, keys, locks, sets, leader registers, transactions |
//! | `elements` | Operations on other elements are irrelevant | Queues, stacks, lists and other collections |
//! | `counting` | A quantity changed by more than the operations in an interval allow | Locks, counters, lists |
//! | `tokens` | Two fencing tokens are out of order | Fencing locks |
//! | `double_grant` | A lock was granted before its holder released it | Locks with owners |
//! | `stale_value` | A value was read after it was replaced, and nothing could have restored it | Registers, keys |
//! | `supply` | Reads need more writes of a value than can have happened | Registers, keys, multi-registers, transactions |
//! | `appends` | A string lost part of its value, and nothing could have overwritten it | Keys |
//! | `characters` | A string has more or fewer copies of a character than its appends allow | Keys |
//! | `splits` | No sequence of appends builds the string that a read returned | Keys |
//! | `sums` | The increments in flight cannot explain some reads, given the sum of the earlier ones | Counters |
//! | `lengths` | No omitted updates reconcile the lengths that appends returned with each other or with reads | Keys |
//! | `with_others` | No behaviour of the omitted operations explains the results | Registers, keys, leader registers |
//! | `commands` | Plain operations that allow more have no linearization either | Objects with conditions or additional results |
//! | `transactions` | The included transactions' reads of each other's writes allow no serial order | Transactions |
//!
//! The `unobserved` and `elements` rules only justify the omissions. After them, `search` confirms that the
//! counterexample has no linearization.

mod appends;
mod certificate;
mod characters;
mod commands;
mod counting;
mod dequeues;
mod double_grant;
mod elements;
mod initial_values;
mod lengths;
mod records;
mod replay;
mod search;
mod splits;
mod stale_value;
mod sums;
mod supply;
mod tokens;
mod transactions;
mod unobserved;
mod wanted_writes;
mod with_others;

use std::collections::BTreeSet;

use anachron_history::History;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Step, Value};

use crate::{CheckOptions, Model, SubhistoryVerdict, Verdict};
pub(crate) use appends::{is_violation as is_append_violation, need_overwrite};
pub use certificate::{Counterexample, CounterexampleOperation, Linearization, OperationForm, Start};
pub(crate) use characters::{find_miscount, miscounted_characters};
pub(crate) use commands::Relaxation;
pub(crate) use initial_values::initial_candidates;
pub(crate) use lengths::{is_length_counterexample, is_length_evidence, is_length_violation};
pub(crate) use records::ObjectRecords;
use replay::ReplayState;
use search::{SearchResult, find_linearization};
pub(crate) use sums::{SumWindow, verify_sums};
pub(crate) use supply::{MAX_COMBINED, Shortage, find_shortage};
pub(crate) use transactions::{TransactionVerifier, infer_initial_values};

/// The work limit for verifying a counterexample, in configurations times operations.
pub(crate) const MAX_EFFORT: usize = 50_000_000;

/// The reason a certificate does not prove its verdict.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Flaw {
    /// The certificate lists an operation that is not in the history.
    #[error("operation {} does not exist in the history", .0.0)]
    NoSuchOperation(OperationId),
    /// The certificate lists an operation of another object.
    #[error("operation {} belongs to a different object", .0.0)]
    OtherObject(OperationId),
    /// The certificate lists an operation twice.
    #[error("operation {} is listed twice", .0.0)]
    Twice(OperationId),
    /// The certificate lists a failed operation.
    #[error("operation {} is listed, but it failed and had no effect", .0.0)]
    DidNotHappen(OperationId),
    /// The linearization omits a successful operation.
    #[error("operation {} succeeded but is missing from the linearization", .0.0)]
    Missing(OperationId),
    /// The linearization puts the first operation before the second, although the second returned before the
    /// first was called, or is an earlier transaction of the same client.
    #[error("operation {} is ordered before operation {}, which violates real-time order", .0.0, .1.0)]
    RealTime(OperationId, OperationId),
    /// The specification does not allow this operation at its position in the linearization.
    #[error("operation {} is invalid at its position in the linearization", .0.0)]
    Refused(OperationId),
    /// The counterexample includes an operation in a form that its outcome does not allow.
    #[error("the `kept` form of operation {} is inconsistent with its outcome", .0.0)]
    NotOk(OperationId),
    /// The counterexample omits an operation that an included one could observe.
    #[error("operation {} is omitted from the counterexample but could affect an operation in it", .0.0)]
    Needed(OperationId),
    /// The counterexample uses [`Start::Any`], but the operations in its interval could explain its results.
    /// Also returned if no rule applies to its model, its operations and its [`Start`].
    #[error(
        "no verification rule applies to the counterexample, or the omitted operations in its interval could \
         account for its results"
    )]
    NoWindow,
    /// The counterexample uses [`Start::WithOthers`], but the omitted operations could explain its results.
    #[error("operations omitted from the counterexample could account for its results")]
    Excused,
    /// The counterexample has this linearization, so it is not a violation.
    #[error("the counterexample is linearizable in the order {}", join_ids(.0))]
    Linearizable(Vec<OperationId>),
    /// Verifying the counterexample would exceed the work limit.
    #[error("the counterexample is too large to verify")]
    TooBig,
    /// The initial value is unknown, and the certificate has no counterexample for this candidate value.
    #[error("the certificate has no counterexample for the initial value {0}")]
    OtherInitial(Value),
    /// The verdict is undecided, so there is no certificate.
    #[error("an undecided verdict has no certificate")]
    Undecided,
    /// The initial value is unknown, and the linearization starts from a value that is not allowed.
    #[error("the linearization starts from the invalid initial value {0}")]
    InvalidInitial(Value),
}

fn join_ids(ids: &[OperationId]) -> String {
    ids.iter().map(|id| id.0.to_string()).collect::<Vec<_>>().join(", ")
}

/// Verifies the certificate of one object's verdict.
///
/// This scans the entire history. Use [`Verifier`] to verify many objects.
///
/// # Errors
/// Returns the first flaw found.
pub fn verify(history: &History, options: &CheckOptions, result: &SubhistoryVerdict) -> Result<(), Flaw> {
    verify_verdict(&ObjectRecords::for_key(history, result.key), options, result)
}

/// Verifies that a linearization contains every successful operation of the object, respects real-time order
/// and satisfies the specification. Takes O(n log n) time in the size of the history, including its strings.
/// In addition, an update of a set, multiset or priority queue, or an append in a transaction, can take time
/// linear in the size of the value that it changes.
///
/// # Errors
/// Returns the first flaw found.
pub fn verify_linearization(
    history: &History,
    options: &CheckOptions,
    key: Key,
    linearization: &Linearization,
) -> Result<(), Flaw> {
    replay_linearization(&ObjectRecords::for_key(history, key), &options.for_key(key), linearization)
}

/// Verifies that a counterexample omits only what the rules of this module allow, and that it has no
/// linearization.
///
/// Except for transactions, this considers only the initial value in `options`. To rule out every initial
/// value, use `Verifier::verify_counterexamples`.
///
/// # Errors
/// Returns the first flaw found.
pub fn verify_counterexample(
    history: &History,
    options: &CheckOptions,
    key: Key,
    counterexample: &Counterexample,
) -> Result<(), Flaw> {
    verify_with_effort(
        &ObjectRecords::for_key(history, key),
        &options.for_key(key),
        counterexample,
        MAX_EFFORT,
    )
}

/// Verifies the certificates of many objects with a single scan of the history.
#[derive(Debug)]
pub struct Verifier<'h> {
    history: &'h History,
    /// The operations of each object.
    ids_by_key: SortedMap<Key, Vec<OperationId>>,
}

impl<'h> Verifier<'h> {
    /// Indexes the history by object.
    pub fn new(history: &'h History) -> Self {
        Self { history, ids_by_key: SortedMap::grouped(history.iter().map(|(id, record)| (record.key, id))) }
    }

    fn records(&self, key: Key) -> ObjectRecords<'h> {
        ObjectRecords::new(self.history, key, self.ids_by_key.get(&key).cloned().unwrap_or_default())
    }

    /// Verifies the certificate of one object's verdict.
    ///
    /// # Errors
    /// Returns the first flaw found.
    pub fn verify(&self, options: &CheckOptions, result: &SubhistoryVerdict) -> Result<(), Flaw> {
        verify_verdict(&self.records(result.key), options, result)
    }

    /// Verifies the counterexamples of an object whose initial value is unknown. There must be one for each
    /// relevant initial value.
    ///
    /// # Errors
    /// Returns the first flaw found.
    pub(crate) fn verify_counterexamples(
        &self,
        options: &CheckOptions,
        key: Key,
        counterexamples: &[(&Value, &Counterexample)],
    ) -> Result<(), Flaw> {
        verify_for_each_initial(&self.records(key), &options.for_key(key), counterexamples)
    }

    /// Verifies a linearization, like [`verify_linearization`]. The cost depends only on the object's
    /// operations, not on the rest of the history.
    ///
    /// # Errors
    /// Returns the first flaw found.
    pub fn verify_linearization(
        &self,
        options: &CheckOptions,
        key: Key,
        linearization: &Linearization,
    ) -> Result<(), Flaw> {
        replay_linearization(&self.records(key), &options.for_key(key), linearization)
    }

    /// Verifies a counterexample, like [`verify_counterexample`].
    ///
    /// # Errors
    /// Returns the first flaw found.
    pub fn verify_counterexample(
        &self,
        options: &CheckOptions,
        key: Key,
        counterexample: &Counterexample,
    ) -> Result<(), Flaw> {
        verify_with_effort(&self.records(key), &options.for_key(key), counterexample, MAX_EFFORT)
    }
}

/// Returns the options for replaying a linearization from the initial value that a certificate chose, or
/// [`Flaw::InvalidInitial`] if the model does not allow that value.
pub(crate) fn with_chosen_initial(options: &CheckOptions, initial: &Value) -> Result<CheckOptions, Flaw> {
    // Zero permits would remove a semaphore's upper limit.
    if options.model == Model::Semaphore && !matches!(initial, Value::Integer(1..)) {
        return Err(Flaw::InvalidInitial(initial.clone()));
    }
    Ok(options.clone().initial(initial.clone()))
}

fn verify_verdict(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    result: &SubhistoryVerdict,
) -> Result<(), Flaw> {
    let options = &*options.for_key(result.key);
    match (&result.verdict, &result.initial) {
        (Verdict::Undecided(_), _) => Err(Flaw::Undecided),
        (Verdict::Linearizable(linearization), Some(inferred))
            if options.any_initial && options.model != Model::Transactions =>
        {
            replay_linearization(object, &with_chosen_initial(options, &inferred.value)?, linearization)
        }
        (Verdict::Linearizable(linearization), _) => replay_linearization(object, options, linearization),
        (Verdict::NotLinearizable(counterexample), Some(inferred)) if options.any_initial => {
            let counterexamples = std::iter::once((&inferred.value, counterexample));
            let counterexamples: Vec<(&Value, &Counterexample)> = counterexamples
                .chain(inferred.others.iter().map(|(value, counterexample)| (value, counterexample)))
                .collect();
            verify_for_each_initial(object, options, &counterexamples)
        }
        (Verdict::NotLinearizable(counterexample), None) if options.any_initial => {
            verify_for_each_initial(object, options, &[(&options.initial, counterexample)])
        }
        (Verdict::NotLinearizable(counterexample), _) => {
            verify_with_effort(object, options, counterexample, MAX_EFFORT)
        }
    }
}

/// Verifies that there is a valid counterexample for each relevant initial value.
fn verify_for_each_initial(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    counterexamples: &[(&Value, &Counterexample)],
) -> Result<(), Flaw> {
    if object.has_commands {
        return commands::verify_any_initial(object, options, counterexamples);
    }
    if let (Model::Transactions, [(_, counterexample)]) = (options.model, counterexamples) {
        return verify_with_effort(object, options, counterexample, MAX_EFFORT);
    }
    for value in initial_candidates(object, options).ok_or(Flaw::TooBig)? {
        let (_, counterexample) = counterexamples
            .iter()
            .find(|(initial, _)| **initial == value)
            .ok_or_else(|| Flaw::OtherInitial(value.clone()))?;
        verify_with_effort(object, &options.clone().initial(value), counterexample, MAX_EFFORT)?;
    }
    Ok(())
}

/// Verifies that the IDs are distinct and refer to operations of this object that did not fail.
fn verify_ids(
    object: &ObjectRecords<'_>,
    ids: impl Iterator<Item = OperationId>,
) -> Result<BTreeSet<OperationId>, Flaw> {
    let mut seen = BTreeSet::new();
    for id in ids {
        let record = object.get(id).ok_or(Flaw::NoSuchOperation(id))?;
        if record.key != object.key {
            return Err(Flaw::OtherObject(id));
        }
        if record.outcome == Outcome::Failed {
            return Err(Flaw::DidNotHappen(id));
        }
        if !seen.insert(id) {
            return Err(Flaw::Twice(id));
        }
    }
    Ok(seen)
}

fn replay_linearization(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    linearization: &Linearization,
) -> Result<(), Flaw> {
    let Linearization(order) = linearization;
    let included = verify_ids(object, order.iter().copied())?;
    for (id, record) in object.iter() {
        if matches!(record.outcome, Outcome::Ok(_)) && !included.contains(&id) {
            return Err(Flaw::Missing(id));
        }
    }
    // No operation may follow one that was called after it returned. It suffices to compare each operation
    // with whichever earlier operation in the order has the latest call time.
    let mut latest: Option<OperationId> = None;
    for &id in order {
        let record = object.record(id);
        if let Some(before) = latest
            && record.precedes(object.record(before))
        {
            return Err(Flaw::RealTime(before, id));
        }
        if latest.is_none_or(|before| object.record(before).call < record.call) {
            latest = Some(id);
        }
    }
    if options.model == Model::Transactions {
        // A client's transactions are ordered even if their timestamps are equal.
        let mut latest = SortedMap::new();
        for &id in order {
            let (current, latest) =
                ((id, object.record(id)), latest.entry(object.record(id).client).or_insert(id));
            if transactions::precedes_in_session(current, (*latest, object.record(*latest))) {
                return Err(Flaw::RealTime(*latest, id));
            }
            if transactions::session_rank(current)
                > transactions::session_rank((*latest, object.record(*latest)))
            {
                *latest = id;
            }
        }
    }
    let mut state = ReplayState::new(options);
    if options.any_initial && options.model == Model::Transactions {
        state.infer_initial_state(order.iter().map(|&id| object.record(id)));
    }
    for &id in order {
        let record = object.record(id);
        let reply = match &record.outcome {
            Outcome::Ok(reply) => Some(reply),
            Outcome::Unknown | Outcome::Failed => None,
        };
        if !state.apply(&record.operation, reply) {
            return Err(Flaw::Refused(id));
        }
    }
    Ok(())
}

/// Verifies a counterexample within the given work limit. The minimizer passes a lower limit, because most of
/// its candidates are rejected.
pub(crate) fn verify_with_effort(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    counterexample: &Counterexample,
    effort: usize,
) -> Result<(), Flaw> {
    if object.has_commands {
        return commands::verify(object, options, counterexample, effort);
    }
    let operations = &counterexample.operations;
    verify_ids(object, operations.iter().map(|entry| entry.id))?;
    if let Some(entry) = operations.iter().find(|entry| !has_allowed_form(object, options.model, **entry)) {
        return Err(Flaw::NotOk(entry.id));
    }
    let by_counting = counting::verify(object, options, operations, counterexample.start);
    match counterexample.start {
        _ if by_counting.is_ok() => Ok(()),
        Start::WithOthers if options.model == Model::Counter => {
            verify_sums(object, options, operations, effort).map(drop)
        }
        Start::WithOthers if splits::is_violation(object, options, operations) => Ok(()),
        Start::WithOthers if find_miscount(object, options, operations).is_some() => Ok(()),
        Start::WithOthers => with_others::verify(object, options, operations, effort),
        Start::Any if tokens::is_violation(object, options, operations) => Ok(()),
        Start::Any if stale_value::is_violation(object, options, operations) => Ok(()),
        Start::Any if double_grant::is_violation(object, options, operations) => Ok(()),
        Start::Any if appends::is_violation(object, options, operations) => Ok(()),
        Start::Any if find_shortage(object, options, operations).is_some() => Ok(()),
        Start::Any => by_counting,
        // The general search below starts every key at `options.initial`. If it finds no linearization, that
        // proves nothing about other initial values, so it cannot be a fallback here.
        Start::Initial if options.model == Model::Transactions && options.any_initial => {
            TransactionVerifier::new(object, options, operations).verify(operations, effort)
        }
        Start::Initial
            if options.model == Model::Transactions
                && TransactionVerifier::new(object, options, operations)
                    .verify(operations, effort)
                    .is_ok() =>
        {
            Ok(())
        }
        Start::Initial => {
            let relevant = verify_omissions(object, options, operations)?;
            match find_linearization(object, ReplayState::new(options), operations, relevant.as_ref(), effort)
            {
                SearchResult::NotLinearizable => Ok(()),
                SearchResult::Linearizable(order) => Err(Flaw::Linearizable(order)),
                SearchResult::LimitExceeded => Err(Flaw::TooBig),
            }
        }
    }
}

/// Returns whether the operation's outcome allows the form in which the counterexample includes it.
fn has_allowed_form(object: &ObjectRecords<'_>, model: Model, entry: CounterexampleOperation) -> bool {
    let record = object.record(entry.id);
    match (entry.kept, &record.outcome) {
        (OperationForm::AsUnknown, _) => true,
        (OperationForm::AsItWas, outcome) => matches!(outcome, Outcome::Ok(_)),
        // The operation must be a successful conditional update.
        (OperationForm::AsWrite, Outcome::Ok(reply)) => match record.operation {
            Operation::CompareAndSet { .. } | Operation::Claim(_) | Operation::Resign(_) => {
                *reply == Reply::Answer(true)
            }
            Operation::Add(_) | Operation::Remove(_) => model == Model::Set && *reply == Reply::Answer(true),
            Operation::Acquire | Operation::Release => model == Model::Mutex,
            Operation::AcquireAs(_) | Operation::ReleaseAs(_) => model == Model::OwnedLock,
            _ => false,
        },
        (OperationForm::AsWrite, _) => false,
    }
}

/// Verifies that the omitted operations are irrelevant. For a collection, returns the elements to which full
/// reads are restricted. Returns `Ok(None)` if reads are not restricted.
fn verify_omissions(
    object: &ObjectRecords<'_>,
    options: &CheckOptions,
    operations: &[CounterexampleOperation],
) -> Result<Option<SortedSet<Value>>, Flaw> {
    let has_no_rule = |operation: &Operation| match operation {
        Operation::Drain => true,
        Operation::Transaction(steps) => steps.iter().any(|step| matches!(step, Step::Append(..))),
        _ => false,
    };
    if object.iter().any(|(_, record)| has_no_rule(&record.operation)) {
        return unobserved::verify_only_late_omitted(object, operations).map(|()| None);
    }
    match options.model {
        Model::Queue | Model::Stack | Model::PriorityQueue | Model::Deque | Model::Multiset | Model::List => {
            elements::verify_omissions(object, options, operations).map(Some)
        }
        Model::Set => unobserved::verify_omissions(object, options, operations).map(Some),
        Model::Register
        | Model::CasRegister
        | Model::KeyValue
        | Model::Mutex
        | Model::OwnedLock
        | Model::LeaderRegister
        | Model::MultiRegister
        | Model::Transactions => unobserved::verify_omissions(object, options, operations).map(|_| None),
        // These models have no omission rule of their own, so an update may be omitted only if it was called
        // after every required operation had returned.
        _ => unobserved::verify_only_late_omitted(object, operations).map(|()| None),
    }
}
