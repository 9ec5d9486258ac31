//! Decides the levels below sequential consistency for small histories that write a value twice, or write the initial one.
//!
//! Such a history has a level if some choice of a write for each read does. Each choice is checked as a history with unique values.

use anachron_checker::levels::{Level, State};
use anachron_checker::{CheckOptions, GuaranteeResult, Limit};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply};

use super::{MAX_OPERATIONS, Question, wording};
use crate::check::{Error, Model, Value};

/// The limit on the number of choices times the number of operations.
const MAX_WORK: usize = 50_000;

/// A read, and the renamed values that it may have returned.
struct Read {
    id: OperationId,
    sources: Vec<Value>,
}

/// Returns `None` if there are too many choices, or operations other than reads and writes.
pub(super) fn try_all(question: Question<'_>, level: Level) -> Result<Option<GuaranteeResult>, Error> {
    let Question { history, deadline, .. } = question;
    if history.records.len() > MAX_OPERATIONS {
        return Ok(None);
    }
    let mut renamed = history.clone();
    let mut reads = Vec::new();
    for (id, record) in history.iter() {
        match (&record.operation, &record.outcome) {
            (Operation::Write(_), _) => {
                renamed.records[id.index()].operation = Operation::Write(unique_value(id));
            }
            (Operation::Read, Outcome::Ok(Reply::Value(value))) => {
                reads.push(Read { id, sources: sources(question, id, value) });
            }
            (Operation::Read, _) => {}
            _ => return Ok(None),
        }
    }
    let choices = reads.iter().fold(1_usize, |product, read| product.saturating_mul(read.sources.len()));
    if choices.saturating_mul(history.records.len()) > MAX_WORK {
        return Ok(None);
    }
    let options = &CheckOptions::new(Model::Register);
    let mut violation = None;
    for mut choice in 0..choices {
        if deadline.has_passed() {
            return Ok(Some(GuaranteeResult::undecided(Limit::Stopped)));
        }
        for Read { id, sources } in &reads {
            renamed.records[id.index()].outcome =
                Outcome::Ok(Reply::Value(sources[choice % sources.len()].clone()));
            choice /= sources.len();
        }
        let mut result = Question { history: &renamed, options, ..question }.check(level, u64::MAX)?;
        wording::explain(&mut result, level, history);
        if result.state != State::Violated {
            return Ok(Some(result));
        }
        violation.get_or_insert(result);
    }
    if let Some(result) = &mut violation
        && choices > 1
    {
        let preface = format!(
            "Values repeat, and each of the {choices} ways to match reads with writes fails. For example:"
        );
        result.evidence.insert(0, preface);
    }
    Ok(violation)
}

fn unique_value(id: OperationId) -> Value {
    Value::Integer(id.0.into())
}

/// Returns the new names of the `value` that `read` returned. The initial value becomes `null`.
fn sources(Question { history, options, .. }: Question<'_>, read: OperationId, value: &Value) -> Vec<Value> {
    let key = history.record(read).key;
    let write = Operation::Write(value.clone());
    let writes = history.iter().filter(|(_, record)| record.key == key && record.operation == write);
    let mut sources: Vec<Value> = writes.map(|(id, _)| unique_value(id)).collect();
    if options.initial_of(key) == value {
        sources.push(Value::Null);
    }
    if sources.is_empty() {
        // No write has this name, so the value remains one that was never written.
        sources.push(unique_value(read));
    }
    sources
}
