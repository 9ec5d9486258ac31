//! Explains reads that need more writes of a value than can have happened.
//!
//! ```text
//! Too few writes: 7 reads of x=3 would need 7 writes of that value, but at most 6 can have happened in time
//! ```
//!
//! The numbers come from the verifier (`proof/supply.rs`).

use anachron_vocabulary::OperationId;

use super::explanation::{Explanation, Sentence};
use super::fact::Fact;
use super::kind::AnomalyKind;
use super::render::{Renderer, alternatives, count_of, format_assignment, format_name, format_value, list};
use super::subject::Subject;
use crate::proof::{Shortage, find_shortage};
use crate::{CheckOptions, Counterexample, CounterexampleOperation, Start};

/// Returns `None` unless `operations` are a counterexample by that argument.
pub(super) fn explain(subject: &Subject<'_>, operations: &[CounterexampleOperation]) -> Option<Explanation> {
    let options = CheckOptions::new(subject.model());
    let object = subject.records();
    let Shortage { condition, readers, replacing, writers, is_initial } =
        find_shortage(&object, &options, operations)?;
    let mut numbered: Vec<OperationId> = operations.iter().map(|entry| entry.id).collect();
    anachron_sorted::by_key(&mut numbered, |&id| subject.call_order(id));
    let renderer = Renderer::numbered(subject, &numbered);
    let describe = |&(register, value): &(&str, _)| {
        if register.is_empty() {
            return (renderer.object(), renderer.assignment(value));
        }
        let name = format_name(register, "key");
        let assignment = format_assignment(&name, format_value(value));
        (name, assignment)
    };
    let (names, assignments): (Vec<String>, Vec<String>) = condition.iter().map(describe).unzip();
    let name = alternatives(&names);
    let assignment = list(&assignments);
    let (written, briefly) = if condition.len() == 1 {
        (format!("of {assignment}"), "of that value")
    } else {
        (format!("that can make {assignment} hold together"), "that can make those values hold together")
    };
    let (reads, separators): (Vec<_>, Vec<_>) = readers.into_iter().unzip();
    let mut separators: Vec<OperationId> = separators.into_iter().flatten().collect();
    anachron_sorted::ascending(&mut separators);
    separators.dedup();
    let needed = count_of(reads.len() - usize::from(is_initial), "write");
    let possible = if writers.is_empty() { "none".to_owned() } else { format!("at most {}", writers.len()) };
    let step =
        |ids: &[OperationId], text| Sentence { facts: ids.iter().copied().map(Fact::Did).collect(), text };
    let mut sentences = vec![step(&reads, format!("{} observed {assignment}.", renderer.labels(&reads)))];
    if !replacing.is_empty() {
        let replaced = if condition.len() == 1 { "that value" } else { "one of those values" };
        sentences
            .push(step(&replacing, format!("{} also replaced {replaced}.", renderer.labels(&replacing))));
    }
    if !separators.is_empty() {
        let when = if reads.len() == 1 { "Earlier" } else { "Before or between them" };
        let text = format!("{when}, {name} had another value after {}.", renderer.labels(&separators));
        sentences.push(step(&separators, text));
    }
    let unknown = writers.iter().filter(|&&id| !subject.is_ok(id)).count();
    let outcomes =
        if unknown == 0 { String::new() } else { format!(", including {unknown} of unknown outcome") };
    let besides = if is_initial { " besides the initial value" } else { "" };
    let counterexample =
        Counterexample { operations: operations.to_vec(), start: Start::Any, ..Counterexample::default() };
    sentences.push(Sentence {
        facts: vec![Fact::Verified(counterexample)],
        text: format!(
            "That takes {needed} {written}{besides}, but {possible} can have taken effect at those times{outcomes}."
        ),
    });
    let summary = format!(
        "{} of {assignment} would need {needed} {briefly}, but {possible} can have happened in time",
        count_of(reads.len(), "read")
    );
    Some(Explanation::new(AnomalyKind::NoOrder, summary, sentences, numbered).with_title("Too few writes"))
}
