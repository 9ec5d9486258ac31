//! Other views of a parsed history, which its notes make possible.

use anachron_checker::explain::{Explanation, Sentence};
use anachron_history::{History, Note, Parsed, Timestamp};
use anachron_vocabulary::{Operation, OperationId, Outcome};

/// Replaces the rank of each event with its `:index`, by which the user can find it in the file. The order is the same.
pub(super) fn number_events(parsed: &mut Parsed) {
    let Some(position) = parsed.notes.iter().position(|note| matches!(note, Note::EventIndices(_))) else {
        return;
    };
    let Note::EventIndices(indices) = parsed.notes.remove(position) else { return };
    let last = indices.len() - 1;
    let number = |time: &mut Timestamp| {
        if let Ok(rank) = usize::try_from(time.0) {
            time.0 = indices[rank.min(last)]
                .saturating_add(i64::try_from(rank.saturating_sub(last)).unwrap_or(i64::MAX));
        }
    };
    let counters = parsed
        .notes
        .iter_mut()
        .flat_map(|note| if let Note::VersionCounters(records) = note { &mut **records } else { &mut [] });
    for record in parsed.history.records.iter_mut().chain(counters) {
        number(&mut record.call);
        record.end.iter_mut().for_each(number);
    }
    parsed.faults.iter_mut().for_each(|fault| number(&mut fault.at));
}

/// Returns the history as counters of its registers' versions, and a note that says so, if the versions look wrong.
pub(super) fn version_counters(parsed: &Parsed) -> Option<(Parsed, String)> {
    let (note, records) = parsed.notes.iter().find_map(|note| {
        if let Note::VersionCounters(records) = note { Some((note, records)) } else { None }
    })?;
    let mut counters = parsed.clone();
    counters.history.records.clone_from(records);
    counters.notes.retain(|note| !matches!(note, Note::FailedCas(_)));
    Some((counters, note.to_string()))
}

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
    Explanation {
        headline: format!("Duplicate ID: the ID {id} was generated twice"),
        sentences: sentences.map(|text| Sentence { facts: Vec::new(), text }).into(),
        ..explanation
    }
}
