//! Explains violations in the terms of the file, if the reader has rewritten its operations.

use anachron_checker::explain::{Explanation, Sentence};
use anachron_history::History;
use anachron_vocabulary::{Operation, OperationId, Outcome};

/// Restates the explanation of a violation among generated IDs, which are checked as insertions into a set.
pub(super) fn explain_duplicate_id(history: &History, explanation: Explanation) -> Explanation {
    let id = |operation: OperationId| match history.record(operation) {
        record if let (Operation::Add(id), Outcome::Ok(_)) = (&record.operation, &record.outcome) => Some(id),
        _ => None,
    };
    let numbered = &explanation.numbered;
    let pair = (0..numbered.len()).find_map(|second| {
        let duplicate = id(numbered[second])?;
        Some(((0..second).find(|&first| id(numbered[first]) == Some(duplicate))?, second, duplicate))
    });
    let Some((first, second, id)) = pair else { return explanation };
    let generated = |index: usize| {
        format!(
            "op{}: client {} generated the ID {id}.",
            index + 1,
            history.client_name(history.record(numbered[index]).client)
        )
    };
    let sentences = [generated(first), generated(second), "Every generated ID must be unique.".to_owned()];
    let mut explanation =
        explanation.with_title("Duplicate ID").with_summary(format!("the ID {id} was generated twice"));
    explanation.sentences = sentences.map(|text| Sentence { facts: Vec::new(), text }).into();
    explanation
}
