//! Suggests causes of a violation that lie in the test setup rather than in the system.
//!
//! | Symptom | Hint |
//! |---|---|
//! | `read → 50` before any write | The initial value is 50 |
//! | `write 83`, `read → "83"` | The types differ |
//! | One client acquires a lock twice | The lock is reentrant |
//! | `write 1`, `write 2`, `read → 1` | The first write was retried |
//!
//! Every hint that names a setting is tested before it is shown: following it makes the history linearizable or changes its first
//! violation.

use std::borrow::Cow;
use std::cell::Cell;

use anachron_checker::{
    Budget, CheckOptions, HistoryVerdict, Model, SubhistoryVerdict, VerdictKind, combine, normalize,
    partition,
};
use anachron_history::{History, Record, Timestamp};
use anachron_report::jsonl::json_value;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use super::analysis::OptionalChecks;
use super::inference::alternatives;
use super::{Setting, Syntax};
use crate::record::is_lock_operation;

/// The maximum number of updates that a hint assumes to have taken effect twice.
const MAX_RETRIES: usize = 20;
/// If a counterexample has more than [`MAX_RETRIES`] updates, only this many of the last ones are tested as possible
/// retries, because each test checks the object again.
const LATEST_UPDATES: usize = 4;
/// The number of violated objects on which a change to the history is tried first.
const SAMPLED_OBJECTS: usize = 4;
/// No retry is tested if the verdict needed more than this many configurations per operation, counting at least 1,000.
const COSTLY_SEARCH: u64 = 30;

/// The settings that the caller left at their defaults.
#[derive(Clone, Copy)]
pub(super) struct Assumptions {
    /// The model was inferred.
    pub(super) model: bool,
    /// Neither the caller nor the file format gave an initial value.
    pub(super) initial: bool,
}

/// A search for hints about a history that is not linearizable.
pub(super) struct Hints<'a> {
    pub(super) history: &'a History,
    pub(super) options: &'a CheckOptions,
    pub(super) verdict: &'a HistoryVerdict,
    pub(super) assumed: Assumptions,
    /// Whether the history is in a textbook's notation.
    pub(super) is_exercise: bool,
    /// Whether the history is in one of Jepsen's own formats.
    pub(super) is_jepsen: bool,
    pub(super) checks: OptionalChecks<'a>,
    /// The configurations that may still be explored to test whether updates were retried.
    pub(super) retry_steps: Cell<u64>,
    pub(super) syntax: Syntax,
}

impl Hints<'_> {
    /// Returns the hints that apply.
    pub(super) fn find(&self) -> Vec<String> {
        if self.options.model == Model::Transactions {
            return self.transaction_initial_value().into_iter().collect();
        }
        let initial = self.initial_value().or_else(|| self.initial_value_revealing_another_violation());
        let hints = [self.type_mismatch(), initial, self.other_model(), self.read_of_nil()];
        let hints: Vec<String> = hints.into_iter().flatten().collect();
        if hints.is_empty() { self.retries().into_iter().collect() } else { hints }
    }

    fn initial_setting(&self, value: &impl ToString) -> String {
        self.syntax.quote(Setting::Initial, &value.to_string())
    }

    /// Checks `history`, and returns the verdict only if it is linearizable.
    fn passing_verdict(&self, history: &History, options: &CheckOptions) -> Option<HistoryVerdict> {
        // Most guesses do not help, which one object shows at a fraction of the cost.
        if self.verdict.parts.len() > 1 {
            let objects = partition(history, options).ok()?;
            let suspects = objects.iter().zip(&self.verdict.parts).filter(|(_, before)| is_violation(before));
            for (object, _) in suspects {
                self.checks.remaining()?;
                if is_violation(&self.checks.run(|budget| object.check(budget))) {
                    return None;
                }
            }
        }
        let result = self.checks.check(history, options)?;
        (result.kind() == VerdictKind::Linearizable).then_some(result)
    }

    /// Suggests an initial value for a transaction that read a value which no other transaction wrote.
    fn transaction_initial_value(&self) -> Option<String> {
        let (_, counterexample) = self.verdict.violation().filter(|_| self.assumed.initial)?;
        let [operation] = counterexample.operations[..] else { return None };
        let Outcome::Ok(Reply::Value(Value::List(results))) = &self.history.record(operation.id).outcome
        else {
            return None;
        };
        if results.iter().any(|value| self.is_unlikely_initial(value)) {
            return None;
        }
        let explains = |value: &&Value| {
            let options = self.options.clone().initial((*value).clone());
            !matches!(value, Value::Null | Value::List(_))
                && self.passing_verdict(self.history, &options).is_some()
        };
        let value = results.iter().find(explains).map(json_value);
        let value = if let Some(value) = value {
            value.to_string()
        } else {
            self.passing_verdict(self.history, &self.options.clone().any_initial())?;
            "any".to_owned()
        };
        Some(format!(
            "the database may not have started empty; with {}, the check passes",
            self.initial_setting(&value)
        ))
    }

    /// Returns whether `value` is too easily explained otherwise to suggest that it is the initial value.
    ///
    /// If a failed operation tried to store it or one of its elements, reading it is far more likely to be an aborted read,
    /// unless it is 0. And an exercise would state an initial value that it also writes.
    fn is_unlikely_initial(&self, value: &Value) -> bool {
        let elements = if let Value::List(elements) = value { &**elements } else { &[] };
        let stores = |record: &Record| match &record.operation {
            Operation::Write(_) | Operation::Transaction(_) => {
                written_values(&record.operation).contains(value)
            }
            Operation::CompareAndSet { new, .. } => self.is_exercise && new == value,
            Operation::Append(part) => part == value || elements.contains(part),
            _ => false,
        };
        let mut records = self.history.records.iter();
        records.any(|record| {
            (self.is_exercise || record.outcome == Outcome::Failed && *value != Value::Integer(0))
                && stores(record)
        })
    }

    /// Returns whether the counterexample holds from any state, or starts after a write or a read had completed.
    fn is_initial_irrelevant(&self) -> bool {
        let Some((subhistory, counterexample)) = self.verdict.first_violation(self.history) else {
            return false;
        };
        if counterexample.start == anachron_checker::Start::Any {
            return true;
        }
        let is_write = |record: &&Record| matches!(record.operation, Operation::Write(_));
        let records = counterexample.operations.iter().map(|operation| self.history.record(operation.id));
        let first = records.filter(|record| !is_write(record)).min_by_key(|record| record.call);
        let fixes_state = |record: &&Record| is_write(record) || record.operation == Operation::Read;
        let mut earlier = self.history.records.iter().filter(fixes_state);
        first.is_some_and(|first| earlier.any(|other| other.key == subhistory.key && other.precedes(first)))
    }

    /// Suggests an initial value that makes the history linearizable.
    fn initial_value(&self) -> Option<String> {
        let model = self.options.model;
        let is_supported =
            model.has_initial() && !matches!(model, Model::MultiRegister | Model::Transactions);
        if !self.assumed.initial || !is_supported || self.is_initial_irrelevant() {
            return None;
        }
        let result = self.passing_verdict(self.history, &self.options.clone().any_initial())?;
        let (subhistory, _) = self.verdict.first_violation(self.history)?;
        let initial = result.parts.iter().find(|other| other.key == subhistory.key)?.initial.as_ref()?;
        if self.is_unlikely_initial(&initial.value) {
            return None;
        }
        let is_mentioned = self.history.records.iter().any(|record| {
            let is_read =
                matches!(&record.outcome, Outcome::Ok(Reply::Value(observed)) if *observed == initial.value);
            is_read || record.operation.arguments().contains(&initial.value)
        });
        let name = self.history.key_name(subhistory.key);
        let object = if name.is_empty() { "the object".to_owned() } else { format!("{name:?}") };
        let value = json_value(&initial.value);
        let suits_all_objects = is_mentioned
            && self
                .passing_verdict(self.history, &self.options.clone().initial(initial.value.clone()))
                .is_some();
        Some(if suits_all_objects {
            format!(
                "{object} may have started with the value {value}; with {}, the history is linearizable",
                self.initial_setting(&value)
            )
        } else {
            format!(
                "{object} may have started with a different value; with {}, the history is linearizable",
                self.initial_setting(&"any")
            )
        })
    }

    /// Suggests an initial value that explains the first anomalous read, although another violation remains.
    fn initial_value_revealing_another_violation(&self) -> Option<String> {
        if !self.assumed.initial || !self.options.model.has_initial() {
            return None;
        }
        let (subhistory, counterexample) = self.verdict.first_violation(self.history)?;
        // A later write of the same value may also be part of the counterexample.
        let records = counterexample.operations.iter().map(|operation| self.history.record(operation.id));
        let read = records.filter(|record| record.operation.is_read()).min_by_key(|record| record.call)?;
        let Outcome::Ok(Reply::Value(observed)) = &read.outcome else { return None };
        let is_earlier_update = |other: &Record| {
            other.key == subhistory.key && !other.operation.is_read() && other.precedes(read)
        };
        if read.operation.is_command()
            || self.history.records.iter().any(is_earlier_update)
            || self.is_unlikely_initial(observed)
        {
            return None;
        }
        let result = self.checks.check(self.history, &self.options.clone().initial(observed.clone()))?;
        let (_, other) = result.first_violation(self.history)?;
        let value = json_value(observed);
        (other.operations != counterexample.operations).then(|| {
            format!(
                "the initial value may have been {value}; {} removes this violation but reveals another",
                self.initial_setting(&value)
            )
        })
    }

    /// Suggests another model under which the history is linearizable, if the model was inferred.
    fn other_model(&self) -> Option<String> {
        if !self.assumed.model {
            return None;
        }
        let inferred = self.options.model;
        let accepts = |model: &Model| {
            let Some(mut history) = self.checks.copyable(self.history).cloned() else { return false };
            normalize(&mut history, *model);
            self.passing_verdict(&history, &CheckOptions::new(*model)).is_some()
        };
        let other = alternatives(self.history, inferred).into_iter().find(accepts)?;
        Some(format!(
            "the `{inferred}` model was inferred, but the history is linearizable as `{other}`; pass {} or {} to choose",
            self.syntax.quote(Setting::Model, other.name()),
            self.syntax.quote(Setting::Model, inferred.name())
        ))
    }

    /// States the difference from Knossos, if its models would accept the history.
    fn read_of_nil(&self) -> Option<String> {
        let is_nil_read = |record: &Record| {
            record.operation == Operation::Read && record.outcome == Outcome::Ok(Reply::Value(Value::Null))
        };
        let (_, counterexample) = self.verdict.first_violation(self.history)?;
        if !self.is_jepsen
            || !matches!(self.options.model, Model::Register | Model::CasRegister)
            || !counterexample
                .operations
                .iter()
                .any(|operation| is_nil_read(self.history.record(operation.id)))
        {
            return None;
        }
        let history = self.checks.copyable(self.history)?;
        let accepts = |is_wanted: &dyn Fn(Key) -> bool| {
            let records =
                history.records.iter().filter(|record| is_wanted(record.key) && !is_nil_read(record));
            let lenient = History { records: records.cloned().collect(), ..History::default() };
            self.checks
                .check(&lenient, self.options)
                .is_some_and(|verdict| verdict.kind() == VerdictKind::Linearizable)
        };
        // Usually, a few of the violated objects show that this does not help.
        let violated = self.verdict.parts.iter().filter(|part| is_violation(part));
        let sample: Vec<Key> = violated.map(|part| part.key).take(SAMPLED_OBJECTS).collect();
        if self.verdict.parts.len() > SAMPLED_OBJECTS && !accepts(&|key| sample.contains(&key))
            || !accepts(&|_| true)
        {
            return None;
        }
        Some("a read of `nil` means that the register had no value; Knossos's register models allow it in any state, and would accept this history".to_owned())
    }

    /// Suggests that retried updates took effect twice.
    fn retries(&self) -> Option<String> {
        self.checks.remaining()?;
        let violated = || self.verdict.parts.iter().filter(|part| is_violation(part)).map(|part| part.key);
        if self.verdict.configurations() > COSTLY_SEARCH * self.history.records.len().max(1_000) as u64
            || violated().count() > MAX_RETRIES
        {
            return None;
        }
        let first = self.verdict.first_violation(self.history)?.0.key;
        let mut retried: Vec<Record> = Vec::new();
        for key in std::iter::once(first).chain(violated().filter(|&key| key != first)) {
            retried.extend(self.retries_of(key, MAX_RETRIES - retried.len())?);
        }
        if self.verdict.parts.iter().any(|part| part.verdict.kind() == VerdictKind::Undecided) {
            let mut extended = self.checks.copyable(self.history)?.clone();
            extended.records.extend_from_slice(&retried);
            self.passing_verdict(&extended, self.options)?;
        }

        let record = retried.first()?;
        let client = self.history.client_name(record.client);
        let update =
            format!("{}{}", record.operation.name(), record.operation.format_arguments(ToString::to_string));
        let others = match retried.len() - 1 {
            0 => String::new(),
            1 => " and one other update".to_owned(),
            others => format!(" and {others} other updates"),
        };
        Some(format!(
            "the history is linearizable if client {client}'s `{update}`{others} took effect twice; check whether your client \
             library retries requests after a timeout"
        ))
    }

    /// Returns at most `limit` updates whose repetition makes one object linearizable.
    ///
    /// Removes the violations one at a time. For each, it looks for an update in the counterexample that resolves the
    /// violation when duplicated with the same call and return times.
    fn retries_of(&self, key: Key, limit: usize) -> Option<Vec<Record>> {
        let records = self.checks.copyable(self.history)?.records.iter().filter(|record| record.key == key);
        let mut history = History { records: records.cloned().collect(), ..History::default() };
        let mut verdict = match self.verdict.parts.len() {
            1 => Cow::Borrowed(self.verdict),
            _ => Cow::Owned(self.checks.check(&history, self.options)?),
        };
        let mut retried: Vec<OperationId> = Vec::new();
        while let Some((_, counterexample)) = verdict.first_violation(&history) {
            let certain_at = counterexample.certain_at(&history);
            let mut updates: Vec<OperationId> =
                counterexample.operations.iter().map(|operation| operation.id).collect();
            updates.retain(|&id| {
                let Record { operation, outcome, .. } = history.record(id);
                is_blind_update(operation, outcome) && !retried.contains(&id)
            });
            if updates.len() > MAX_RETRIES {
                updates.drain(..updates.len() - LATEST_UPDATES);
            }
            let (id, result) = updates.into_iter().take_while(|_| retried.len() < limit).find_map(|id| {
                history.records.push(history.record(id).clone());
                let result = self.check_beyond(&history, certain_at?);
                if result.is_none() {
                    history.records.pop();
                }
                Some((id, result?))
            })?;
            retried.push(id);
            verdict = Cow::Owned(result);
        }
        Some(retried.into_iter().map(|id| history.record(id).clone()).collect())
    }

    /// Returns the verdict on a history of one object, unless it has a violation that is certain at `time`.
    fn check_beyond(&self, history: &History, time: Timestamp) -> Option<HistoryVerdict> {
        self.checks.remaining()?;
        // Most candidates do not help, which shows without building a counterexample.
        let object = partition(history, self.options).ok()?.pop()?;
        if self.with_retry_steps(|budget| object.is_violated_by(time, budget))? {
            return None;
        }

        let part = self.with_retry_steps(|budget| object.check(budget))?;
        self.retry_steps.update(|steps| steps.saturating_sub(part.configurations));
        let result = combine(vec![part]);
        // If time has run out, the counterexample may not belong to the first violation.
        if result.kind() == VerdictKind::Undecided || self.checks.remaining().is_none() {
            return None;
        }
        let first =
            result.first_violation(history).map(|(_, counterexample)| counterexample.certain_at(history));
        first.is_none_or(|first| first > Some(time)).then_some(result)
    }

    /// Runs `work` with the steps that are left for retries, if there are any.
    fn with_retry_steps<T>(&self, work: impl FnOnce(&mut Budget<'_>) -> T) -> Option<T> {
        if self.retry_steps.get() == 0 {
            return None;
        }
        self.checks.run(|budget| {
            budget.configurations = self.retry_steps.get();
            let result = work(budget);
            self.retry_steps.set(budget.configurations);
            Some(result)
        })
    }

    /// Points out a value that was read and differs from a written value only in its type.
    fn type_mismatch(&self) -> Option<String> {
        let (subhistory, counterexample) = self.verdict.first_violation(self.history)?;
        self.checks.remaining()?;
        let ids = || counterexample.operations.iter().map(|operation| operation.id);
        let written_by = |records: &mut dyn Iterator<Item = &Record>| -> SortedSet<Value> {
            records
                .filter(|record| !record.operation.is_read())
                .flat_map(|record| written_values(&record.operation))
                .collect()
        };
        // The counterexample usually has the writes of its values, which spares a pass over the history.
        let explained = written_by(&mut ids().map(|id| self.history.record(id)));
        let observed = ids().flat_map(|id| observed_values(self.history, id));
        let mut values =
            observed.filter(|value| !explained.contains(value) && *value != Value::Null).peekable();
        values.peek()?;

        let written =
            written_by(&mut self.history.records.iter().filter(|record| record.key == subhistory.key));
        let mut unwritten = values.filter(|value| !written.contains(value));
        let (observed, similar) = unwritten.find_map(|observed| {
            self.checks.remaining()?;
            let similar = written.iter().find(|value| untyped(value) == untyped(&observed))?;
            Some((observed, similar.clone()))
        })?;
        let describe = |value: &Value| match value {
            Value::Text(text) => format!("the string {text:?}"),
            Value::Integer(number) => format!("the number {number}"),
            other => other.to_string(),
        };
        Some(format!(
            "{} was read, but {} was written, and these are different values; if your database returns strings, \
             convert them before recording the history",
            describe(&observed),
            describe(&similar)
        ))
    }
}

fn is_violation(object: &SubhistoryVerdict) -> bool {
    object.verdict.kind() == VerdictKind::NotLinearizable
}

/// Returns whether an operation is a successful update that reveals nothing about the previous state. Lock operations
/// do not count.
pub(super) fn is_blind_update(operation: &Operation, outcome: &Outcome) -> bool {
    *outcome == Outcome::Ok(Reply::Done) && !is_lock_operation(operation) && !operation.is_command()
}

/// Returns the values that an operation writes.
fn written_values(operation: &Operation) -> Vec<Value> {
    match operation {
        Operation::CompareAndSet { new, .. } => vec![new.clone()],
        Operation::MultiWrite(pairs) => pairs.iter().map(|(_, value)| value.clone()).collect(),
        Operation::Transaction(steps) => steps.iter().filter_map(|step| step.value().cloned()).collect(),
        other => other.arguments(),
    }
}

/// Returns the value that an operation observed, or its elements if it is a list.
fn observed_values(history: &History, id: OperationId) -> Vec<Value> {
    match &history.record(id).outcome {
        Outcome::Ok(Reply::Value(Value::List(elements))) => elements.to_vec(),
        Outcome::Ok(Reply::Value(value)) => vec![value.clone()],
        _ => Vec::new(),
    }
}

/// Formats a value without the syntax that distinguishes numbers, strings and keywords.
fn untyped(value: &Value) -> String {
    match value {
        Value::Text(text) => text.to_string(),
        other => other.to_string().trim_start_matches(':').to_owned(),
    }
}
