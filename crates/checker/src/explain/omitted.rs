//! Explains why the operations that a counterexample omits cannot change the verdict.
//!
//! ```text
//! The other 40 operations cannot change this: a linearization of all 43 would imply a linearization of these 3 operations.
//! ```
//!
//! The statement holds if the [verifier](crate::proof) accepts the counterexample.

use anachron_vocabulary::OperationId;

use super::candidate::Candidate;
use super::fact::Fact;
use super::kind::AnomalyKind;
use super::render::{Renderer, count_of, these_operations};
use super::subject::Subject;
use crate::proof::verify_counterexample;
use crate::{CheckOptions, Counterexample, CounterexampleOperation, OperationForm, Start};

/// The largest counterexample whose operations are described individually.
pub(super) const MAX_LISTED: usize = 12;

/// Returns whether the verifier accepts `counterexample`.
pub(super) fn is_verified(subject: &Subject<'_>, counterexample: &Counterexample) -> bool {
    let options = CheckOptions::new(subject.model()).initial(subject.initial().clone());
    verify_counterexample(subject.history(), &options, subject.key(), counterexample).is_ok()
}

fn count_omitted(subject: &Subject<'_>, counterexample: &[CounterexampleOperation]) -> usize {
    subject.non_failed().filter(|id| counterexample.iter().all(|op| op.id != *id)).count()
}

/// Returns the fact that `operations` are a sufficient counterexample. Returns `None` if they include every
/// operation on the object that did not fail, or if the verifier rejects them.
pub(super) fn sufficiency_fact(
    subject: &Subject<'_>,
    operations: &[CounterexampleOperation],
) -> Option<Fact> {
    let counterexample = Counterexample { operations: operations.to_vec(), ..Counterexample::default() };
    (count_omitted(subject, operations) > 0 && is_verified(subject, &counterexample))
        .then_some(Fact::Verified(counterexample))
}

/// Returns the step that lists the successful operations that were weakened to `form`, if there are any.
pub(crate) fn weakened_operations_step(
    subject: &Subject<'_>,
    counterexample: &[CounterexampleOperation],
    form: OperationForm,
) -> Option<Vec<Fact>> {
    let ids = counterexample.iter().filter(|op| op.kept == form && subject.is_ok(op.id)).map(|op| op.id);
    let ids: Vec<OperationId> = ids.collect();
    (!ids.is_empty()).then(|| match form {
        OperationForm::AsWrite => vec![Fact::TakenForWrites(ids)],
        OperationForm::AsItWas | OperationForm::AsUnknown => vec![Fact::NotNeeded(ids)],
    })
}

/// Explains a counterexample whose start is not `Start::Initial`. It cannot be replayed on its own from the
/// initial state, so there is no partial linearization to show. Returns `None` if the verifier rejects the
/// counterexample.
pub(super) fn explain(
    subject: &Subject<'_>,
    mut operations: Vec<CounterexampleOperation>,
    start: Start,
) -> Option<Candidate> {
    anachron_sorted::by_key(&mut operations, |op| subject.call_order(op.id));
    let headline = format!(
        "{} on {} cannot be linearized, regardless of the other {}",
        these_operations(operations.len()),
        Renderer::new(subject).object(),
        other_operations(count_omitted(subject, &operations)),
    );
    let mut sentences = Vec::new();
    if operations.len() <= MAX_LISTED {
        sentences.extend(operations.iter().map(|op| vec![Fact::Did(op.id)]));
    }
    sentences.extend(weakened_operations_step(subject, &operations, OperationForm::AsWrite));
    let counterexample = Counterexample { operations, start, ..Counterexample::default() };
    is_verified(subject, &counterexample).then(|| {
        sentences.push(vec![Fact::Verified(counterexample)]);
        Candidate { kind: AnomalyKind::NoOrder, headline, sentences }
    })
}

/// Formats the words that follow "the other": `operation`, `2 operations`.
fn other_operations(count: usize) -> String {
    if count == 1 { "operation".to_owned() } else { count_of(count, "operation") }
}

/// Returns the sentence for [`Fact::Verified`].
pub(super) fn describe(subject: &Subject<'_>, counterexample: &Counterexample) -> String {
    let (count, omitted) =
        (counterexample.operations.len(), count_omitted(subject, &counterexample.operations));
    let (these, others) = (these_operations(count), other_operations(omitted));
    if counterexample.start == Start::Initial {
        format!(
            "The other {others} cannot change this: a linearization of all {} would imply a linearization \
             of {these}.",
            count + omitted
        )
    } else {
        format!(
            "Regardless of the other {others}, {these} cannot be linearized. `anachron verify` can confirm this."
        )
    }
}
