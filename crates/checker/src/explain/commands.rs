//! Explains violations of objects with `Command`s.
//!
//! The detectors know only plain operations, so they run on the object's [`Relaxation`]. The facts of such an
//! explanation are about the relaxation, and its text describes each operation as it was recorded.

use anachron_history::History;
use anachron_vocabulary::command::{Guard, Returns};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value};

use super::render::{Renderer, format_assignment, format_name, format_value};
use super::{Explanation, MAX_DETECTOR_INPUT, Subject, explain_within, no_order, omitted};
use crate::proof::{Flaw, Relaxation, verify_counterexample};
use crate::{Budget, CheckOptions, Counterexample, Start};

pub(super) fn has_commands(subject: &Subject<'_>) -> bool {
    subject.non_failed().any(|id| subject.record(id).operation.is_command())
}

pub(super) fn explain(
    subject: &Subject<'_>,
    counterexample: &Counterexample,
    budget: &mut Budget<'_>,
) -> Option<Explanation> {
    explain_relaxation(subject, counterexample, budget).or_else(|| {
        let operations = &counterexample.operations;
        let candidate = if operations.len() > MAX_DETECTOR_INPUT || budget.stopped() {
            no_order::summary(subject, operations)
        } else if counterexample.start == Start::Any {
            omitted::explain(subject, operations.clone(), Start::Any)?
        } else {
            no_order::explain(subject, operations, budget)?
        };
        Some(candidate.into_explanation(subject))
    })
}

fn explain_relaxation(
    subject: &Subject<'_>,
    counterexample: &Counterexample,
    budget: &mut Budget<'_>,
) -> Option<Explanation> {
    let mut ids: Vec<OperationId> = subject.non_failed().collect();
    ids.sort_unstable();
    let relaxation = Relaxation::new(ids.iter().map(|&id| (id, subject.record(id))), subject.model())?;
    let mut history: History = subject.history().clone();
    for record in history.records.iter_mut().filter(|record| record.operation.is_command()) {
        (record.operation, record.outcome) = (Operation::Read, Outcome::Failed);
    }
    for (id, record) in relaxation.ids.iter().zip(relaxation.history.records) {
        history.records[id.index()] = record;
    }
    let options = CheckOptions::new(relaxation.model).initial(subject.initial().clone());
    if !matches!(
        verify_counterexample(&history, &options, subject.key(), counterexample),
        Ok(()) | Err(Flaw::TooBig)
    ) {
        return None;
    }
    let relaxed =
        Subject::new(&history, subject.key(), options.model, options.initial).with_origin(subject.origin());
    let mut explanation = explain_within(&relaxed, counterexample, budget)?;
    let (plain, recorded) = (Renderer::new(&relaxed), Renderer::new(subject));
    let has_cas =
        ids.iter().any(|&id| matches!(subject.record(id).operation, Operation::CompareAndSet { .. }));
    let reword = |text: &str| if has_cas { text.to_owned() } else { without_cas(text) };
    for sentence in &mut explanation.sentences {
        for (number, &id) in (1..).zip(&explanation.numbered) {
            let label = format!("op{number}: ");
            if sentence.text.contains(&label) {
                sentence.text = sentence
                    .text
                    .replace(&(label.clone() + &plain.operation(id)), &(label + &recorded.operation(id)));
            }
        }
        sentence.text = reword(&sentence.text);
    }
    let summary = reword(explanation.summary());
    Some(explanation.with_summary(summary))
}

/// Rewords a sentence about the compare-and-sets that stand for commands.
fn without_cas(text: &str) -> String {
    [(" CAS operations", " updates"), (" a CAS", " an update"), (" CAS", " update")]
        .into_iter()
        .fold(text.to_owned(), |text, (from, to)| text.replace(from, to))
}

/// Formats a command and its result, as in `c1's write of x=2 returned the previous value 1`. Returns `None` for a
/// plain operation.
pub(super) fn describe(renderer: &Renderer<'_>, id: OperationId) -> Option<String> {
    let record = renderer.subject.record(id);
    let command = record.operation.as_command()?;
    let object = command.entry.as_ref().map_or_else(|| renderer.object(), |key| format_name(key, "key"));
    let (name, argument) = (command.name(), format_value(&command.argument()));
    let action = match (&command.base, &command.entry) {
        (Operation::Write(value), None) => format!("{name} of {}", renderer.assignment(value)),
        (Operation::Write(_), Some(_)) => format!("{name} of {}", format_assignment(&object, argument)),
        (Operation::Increment(_), _) => format!("{name} of {object} by {argument}"),
        (Operation::Read, _) if name != "read" => format!("{name} query on {object}"),
        (Operation::Read | Operation::Delete, _) => format!("{name} of {object}"),
        _ => format!("{name} of {argument} to {object}"),
    };
    let guard = match &command.guard {
        Guard::Absent if !matches!(command.base, Operation::Write(_)) => " (if absent)".to_owned(),
        Guard::Always | Guard::Absent => String::new(),
        Guard::Present => " (if present)".to_owned(),
        Guard::Equals(value) => format!(" (if its value is {})", format_value(value)),
        Guard::Tag { tag, .. } => format!(" (if its ETag is {tag})"),
    };
    let result = match (&record.outcome, command.returns) {
        (Outcome::Failed | Outcome::Unknown, _) => String::new(),
        (Outcome::Ok(Reply::Answer(true)), Returns::Existed) => " found a value".to_owned(),
        (Outcome::Ok(Reply::Answer(false)), Returns::Existed) => " found no value".to_owned(),
        (Outcome::Ok(Reply::Answer(false)), _) => " was rejected".to_owned(),
        (Outcome::Ok(Reply::Answer(true) | Reply::Done), _) => " succeeded".to_owned(),
        (Outcome::Ok(Reply::Value(Value::List(pair))), Returns::Tag) if pair.len() == 2 => {
            format!(" returned {} with the ETag {}", format_value(&pair[0]), pair[1])
        }
        (Outcome::Ok(Reply::Value(value)), returns) => {
            let noun = match returns {
                Returns::Previous => "the previous value ",
                Returns::Size if command.base != Operation::Read => "the length ",
                Returns::FirstIndex | Returns::LastIndex => "the index ",
                Returns::Tag => "the ETag ",
                _ => "",
            };
            format!(" returned {noun}{}", format_value(value))
        }
    };
    Some(format!("{}'s {action}{guard}{result}", renderer.client(id)))
}
