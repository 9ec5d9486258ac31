//! Says what may be wrong with the question, where a history is not linearizable.
//!
//! ```text
//! read → 50, and nothing wrote it before      --initial 50
//! write 83, read → "83"                       83 and "83" are different values
//! acquire twice by one client                 --model reentrant-lock
//! write 1, write 2, read → 1                  the first write took effect twice
//! ```
//!
//! Each hint was tried: with what it names, the history is linearizable, or its first wrong answer another one. Only that two
//! values look alike is said because they do.

use std::borrow::Cow;

use anachron_checker::{CheckOptions, Decision, Judgement, Model, fit};
use anachron_history::{History, Record};
use anachron_report::jsonl::json_value;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::deadline::OptionalChecks;
use super::guess::others;

/// So many changes may have taken effect twice.
const MOST_RESENT: usize = 20;
/// Each candidate for a repeated change costs a check, so of a large counterexample only this many, the latest, are tried.
const LATEST_CHANGES: usize = 4;

/// What the reader left open.
#[derive(Clone, Copy)]
pub(super) struct Assumed {
    /// The model was guessed.
    pub(super) model: bool,
    /// Nobody said what objects hold at first.
    pub(super) initial: bool,
}

/// A history that is not linearizable, and how it was judged.
pub(super) struct Refuted<'a> {
    pub(super) history: &'a History,
    pub(super) options: &'a CheckOptions,
    pub(super) judgement: &'a Judgement,
    pub(super) assumed: Assumed,
    pub(super) checks: OptionalChecks<'a>,
}

impl Refuted<'_> {
    /// All hints, each a sentence or two.
    pub(super) fn hints(&self) -> Vec<String> {
        if self.options.model == Model::Transactions {
            return self.initial_of_registers().into_iter().collect();
        }
        let initial = self.initial().or_else(|| self.initial_of_a_broken_store());
        let hints = [self.look_alike(), initial, self.model()];
        let hints: Vec<String> = hints.into_iter().flatten().collect();
        if hints.is_empty() { self.resent().into_iter().collect() } else { hints }
    }

    fn is_linearizable(&self, history: &History, options: &CheckOptions) -> Option<Judgement> {
        let judged = self.checks.check(history, options)?;
        (judged.decision() == Decision::Linearizable).then_some(judged)
    }

    /// A transaction read a value that no other wrote: registers may have held it at first.
    fn initial_of_registers(&self) -> Option<String> {
        let (_, core) = self.judgement.violation().filter(|_| self.assumed.initial)?;
        let [kept] = core.operations[..] else { return None };
        let Outcome::Ok(Reply::Value(Value::List(read))) = &self.history.record(kept.id).outcome else {
            return None;
        };
        let explains = |value: &&Value| {
            let options = self.options.clone().initial((*value).clone());
            !matches!(value, Value::Null | Value::List(_))
                && self.is_linearizable(self.history, &options).is_some()
        };
        let value = read.iter().find(explains).map(json_value);
        let value = if let Some(value) = value {
            value.to_string()
        } else {
            self.is_linearizable(self.history, &self.options.clone().any_initial())?;
            "any".to_owned()
        };
        Some(format!(
            "the database may not have started empty; with `--initial {value}`, the history is linearizable"
        ))
    }

    /// Returns whether a write had completed before anything in the counterexample could observe the initial value.
    fn is_initial_overwritten(&self) -> bool {
        let Some((part, core)) = self.judgement.first_violation(self.history) else { return false };
        let is_write = |record: &&Record| matches!(record.operation, Operation::Write(_));
        let records = core.operations.iter().map(|kept| self.history.record(kept.id));
        let first = records.filter(|record| !is_write(record)).min_by_key(|record| record.call);
        let mut writes = self.history.records.iter().filter(is_write);
        first.is_some_and(|first| writes.any(|write| write.key == part.key && write.precedes(first)))
    }

    /// Another initial value explains it.
    fn initial(&self) -> Option<String> {
        let model = self.options.model;
        let has_one = model.has_initial() && !matches!(model, Model::MultiRegister | Model::Transactions);
        if !self.assumed.initial || !has_one || self.is_initial_overwritten() {
            return None;
        }
        let judged = self.is_linearizable(self.history, &self.options.clone().any_initial())?;
        let (part, _) = self.judgement.first_violation(self.history)?;
        let found = judged.parts.iter().find(|other| other.key == part.key)?.initial.as_ref()?;
        let is_named = self.history.records.iter().any(|record| {
            let read = matches!(&record.outcome, Outcome::Ok(Reply::Value(seen)) if *seen == found.value);
            read || record.operation.arguments().contains(&found.value)
        });
        let name = self.history.key_name(part.key);
        let object = if name.is_empty() { "the object".to_owned() } else { format!("{name:?}") };
        let value = json_value(&found.value);
        let alike = is_named
            && self
                .is_linearizable(self.history, &self.options.clone().initial(found.value.clone()))
                .is_some();
        Some(if alike {
            format!(
                "{object} may have started with the value {value}; with `--initial {value}`, the history is linearizable"
            )
        } else {
            format!(
                "{object} may have started with a different value; with `--initial any`, the history is linearizable"
            )
        })
    }

    /// The first answer that is told as wrong may show what was there before the first write. Something else is wrong, too, and
    /// would be told with that value.
    fn initial_of_a_broken_store(&self) -> Option<String> {
        if !self.assumed.initial || !self.options.model.has_initial() {
            return None;
        }
        let (part, core) = self.judgement.first_violation(self.history)?;
        let [only] = core.operations.as_slice() else { return None };
        let read = self.history.record(only.id);
        let Outcome::Ok(Reply::Value(seen)) = &read.outcome else { return None };
        let is_written =
            |other: &Record| other.key == part.key && !other.operation.is_read() && other.precedes(read);
        if !read.operation.is_read() || self.history.records.iter().any(is_written) {
            return None;
        }
        let judged = self.checks.check(self.history, &self.options.clone().initial(seen.clone()))?;
        let (_, other) = judged.first_violation(self.history)?;
        let value = json_value(seen);
        (other.operations != core.operations).then(|| {
            format!(
                "the initial value may have been {value}; `--initial {value}` removes this violation but reveals another"
            )
        })
    }

    /// The model was a guess, and another one accepts the history.
    fn model(&self) -> Option<String> {
        if !self.assumed.model {
            return None;
        }
        let guessed = self.options.model;
        let accepts = |model: &Model| {
            if self.checks.remaining().is_none() {
                return false;
            }
            let mut history = self.history.clone();
            fit(&mut history, *model);
            self.is_linearizable(&history, &CheckOptions::new(*model)).is_some()
        };
        let other = others(self.history, guessed).into_iter().find(accepts)?;
        Some(format!(
            "the `{guessed}` model was inferred, but the history is linearizable as `{other}`; pass `--model {other}` or \
             `--model {guessed}` to choose"
        ))
    }

    /// Changes that took effect twice explain it: something between the test and the store sent them again.
    ///
    /// Each violation is taken away, one after the other, by a change of its core that is there twice, both times between its call
    /// and its return.
    fn resent(&self) -> Option<String> {
        self.checks.remaining()?;
        let mut history = self.history.clone();
        let mut judgement = Cow::Borrowed(self.judgement);
        let mut twice: Vec<OperationId> = Vec::new();
        while let Some((_, core)) = judgement.first_violation(&history) {
            let certain_at = core.certain_at(&history);
            let mut changes: Vec<OperationId> = core.operations.iter().map(|kept| kept.id).collect();
            changes.retain(|&id| is_plain_change(history.record(id)) && !twice.contains(&id));
            if changes.len() > MOST_RESENT {
                changes.drain(..changes.len() - LATEST_CHANGES);
            }
            let found = changes.into_iter().find_map(|id| {
                self.checks.remaining()?;
                let mut again = history.clone();
                again.records.push(history.record(id).clone());
                let judged = self.checks.check(&again, self.options)?;
                let first = judged.first_violation(&again).map(|(_, core)| core.certain_at(&again));
                let helps = first.map_or(judged.decision() == Decision::Linearizable, |at| at > certain_at);
                helps.then_some((id, again, judged))
            });
            let (id, again, judged) = found.filter(|_| twice.len() < MOST_RESENT)?;
            twice.push(id);
            history = again;
            judgement = Cow::Owned(judged);
        }
        let record = self.history.record(*twice.first()?);
        let client = self.history.client_name(record.client);
        let change =
            format!("{}{}", record.operation.name(), record.operation.arguments_shown(ToString::to_string));
        let others = match twice.len() - 1 {
            0 => String::new(),
            1 => " and one other update".to_owned(),
            others => format!(" and {others} other updates"),
        };
        Some(format!(
            "the history is linearizable if client {client}'s `{change}`{others} took effect twice; check whether your client \
             library retries requests after a timeout"
        ))
    }

    /// What was found looks like what was written, and is another value.
    fn look_alike(&self) -> Option<String> {
        let (part, core) = self.judgement.first_violation(self.history)?;
        self.checks.remaining()?;
        let of_object = || self.history.records.iter().filter(|record| record.key == part.key);
        let written: SortedSet<Value> = of_object()
            .filter(|record| !record.operation.is_read())
            .flat_map(|record| written(&record.operation))
            .collect();
        let found = core.operations.iter().flat_map(|kept| found(self.history, kept.id));
        let mut odd = found.filter(|value| !written.contains(value) && *value != Value::Null);
        let (seen, meant) = odd.find_map(|seen| {
            self.checks.remaining()?;
            let meant = written.iter().find(|value| bare(value) == bare(&seen))?;
            Some((seen, meant.clone()))
        })?;
        let kind = |value: &Value| match value {
            Value::Text(text) => format!("the string {text:?}"),
            Value::Integer(number) => format!("the number {number}"),
            other => other.to_string(),
        };
        Some(format!(
            "{} was read, but {} was written, and these are different values; if your database returns strings, \
             convert them before recording the history",
            kind(&seen),
            kind(&meant)
        ))
    }
}

/// True if the operation certainly changed something, and told nothing of what was there before.
fn is_plain_change(record: &Record) -> bool {
    let is_turn = matches!(
        record.operation,
        Operation::Acquire
            | Operation::AcquireAs(_)
            | Operation::AcquirePermits(_)
            | Operation::Release
            | Operation::ReleaseAs(_)
            | Operation::ReleasePermits(_)
            | Operation::ReleaseToken(_)
    );
    record.outcome == Outcome::Ok(Reply::Done) && !is_turn
}

/// The values that an operation puts in.
fn written(operation: &Operation) -> Vec<Value> {
    match operation {
        Operation::CompareAndSet { new, .. } => vec![new.clone()],
        Operation::MultiWrite(pairs) => pairs.iter().map(|(_, value)| value.clone()).collect(),
        Operation::Transaction(steps) => steps.iter().filter_map(|step| step.value().cloned()).collect(),
        other => other.arguments(),
    }
}

/// The values that an operation found, one by one.
fn found(history: &History, id: OperationId) -> Vec<Value> {
    match &history.record(id).outcome {
        Outcome::Ok(Reply::Value(Value::List(elements))) => elements.to_vec(),
        Outcome::Ok(Reply::Value(value)) => vec![value.clone()],
        _ => Vec::new(),
    }
}

/// A value without what tells a number, a text and a keyword apart.
fn bare(value: &Value) -> String {
    match value {
        Value::Text(text) => text.to_string(),
        other => other.to_string().trim_start_matches(':').to_owned(),
    }
}
