//! Detectors for strings with appends: lost appends, duplicate appends, incompatible orders, and reads of
//! garbage, stale or future values.
//!
//! ```text
//! append "a" ├──┤    append "b" ├──┤    r→"a" ├──┤     lost append: "b" had been appended
//! ```
//!
//! A lost append is reported only if no operation can have overwritten the string between the append and the
//! read. Incompatible orders and stale reads are reported only if no operation in the history can overwrite
//! it.

use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Operation, OperationId};

use super::candidate::{Candidate, step_after};
use super::fact::Fact;
use super::kind::AnomalyKind;
use super::render::Renderer;
use super::subject::{Subject, value_text};

/// The largest product of string length and number of distinct suffix lengths for which a split is attempted.
const MAX_SPLIT_COST: usize = 1_000_000_000;

/// The ways to split a string into one written base string and a sequence of appended suffixes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Split {
    /// No split exists.
    Impossible,
    /// Exactly one split exists: the written or initial string, followed by the appended suffixes.
    Unique(Vec<String>),
    /// There are several splits, or finding them is too expensive. Nothing can be concluded.
    Ambiguous,
}

/// Splits the value that `read` observed. Returns [`Split::Ambiguous`] if it observed no value.
pub(crate) fn split_read(subject: &Subject<'_>, read: OperationId) -> Split {
    let Some(value) = subject.observed_value(read) else { return Split::Ambiguous };
    let string = value_text(value);
    let (mut bases, mut suffixes) = (vec![value_text(subject.initial())], Vec::new());
    for id in subject.non_failed() {
        match &subject.record(id).operation {
            Operation::Write(value) | Operation::CompareAndSet { new: value, .. } => {
                bases.push(value_text(value));
            }
            Operation::Delete => {
                bases.push(String::new());
            }
            Operation::Append(suffix) => {
                suffixes.push(value_text(suffix));
            }
            _ => {}
        }
    }
    suffixes.retain(|suffix| !suffix.is_empty());
    split_string(&string, &bases.into_iter().collect(), &suffixes.into_iter().collect())
}

/// Splits `string` into one of `bases` and a sequence of `suffixes`, which must be non-empty strings.
fn split_string(string: &str, bases: &SortedSet<String>, suffixes: &SortedSet<String>) -> Split {
    let lengths: SortedSet<usize> = suffixes.iter().map(String::len).collect();
    if string.len().saturating_mul(lengths.len()) > MAX_SPLIT_COST {
        return Split::Ambiguous;
    }
    // For each prefix length, the number of splits of that prefix (saturating at 2) and the last suffix of
    // one such split.
    let mut splits: Vec<(u8, Option<&str>)> = vec![(0, None); string.len() + 1];
    for base in bases {
        if string.starts_with(base.as_str()) {
            splits[base.len()].0 = 1;
        }
    }
    for length in 0..string.len() {
        let ways = splits[length].0;
        if ways == 0 {
            continue;
        }
        for suffix in lengths.iter().filter_map(|extra| string.get(length..length + extra)) {
            if suffixes.contains(suffix) {
                let next = &mut splits[length + suffix.len()];
                next.0 = (next.0 + ways).min(2);
                next.1 = Some(suffix);
            }
        }
    }
    match splits[string.len()].0 {
        0 => Split::Impossible,
        1 => {
            let mut segments = Vec::new();
            let mut length = string.len();
            while let Some(suffix) = splits[length].1 {
                segments.push(suffix.to_owned());
                length -= suffix.len();
            }
            segments.push(string[..length].to_owned());
            segments.reverse();
            Split::Unique(segments)
        }
        _ => Split::Ambiguous,
    }
}

/// Groups the appends by suffix, except those that failed or that started after `read` returned.
pub(crate) fn appends_by_suffix(
    subject: &Subject<'_>,
    read: OperationId,
) -> SortedMap<String, Vec<OperationId>> {
    SortedMap::grouped(subject.non_failed().filter_map(|id| match &subject.record(id).operation {
        Operation::Append(suffix) if !subject.precedes(read, id) => Some((value_text(suffix), id)),
        _ => None,
    }))
}

/// Returns whether the object has any appends. If not, the register detectors are sufficient.
pub(crate) fn has_appends(subject: &Subject<'_>) -> bool {
    subject.non_failed().any(|id| matches!(subject.record(id).operation, Operation::Append(_)))
}

/// Finds a read of a value that no sequence of writes and appends can produce.
pub(crate) fn find_garbage_read(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    let impossible = |read: &OperationId| split_read(subject, *read) == Split::Impossible;
    subject
        .observers(ids)
        .into_iter()
        .find(impossible)
        .map(|read| {
            let value = subject.observed_value(read).expect("an observer has an observed value").clone();
            Candidate {
                kind: AnomalyKind::Phantom,
                headline: format!(
                    "{}, a value that no sequence of writes and appends can produce",
                    renderer.operation(read)
                ),
                sentences: vec![
                    vec![Fact::Did(read)],
                    vec![Fact::NoCut { read }],
                    vec![Fact::CannotSee { at: read, value, still: None }],
                ],
            }
        })
        .into_iter()
        .collect()
}

/// Finds a read that contains a suffix more often than it can have been appended by the time the read
/// returned. If no append of the suffix had started, this is a read of a future value.
pub(crate) fn find_duplicate_append(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    for read in subject.observers(ids) {
        let Split::Unique(segments) = split_read(subject, read) else { continue };
        let by_suffix = appends_by_suffix(subject, read);
        for (suffix, copies) in SortedMap::grouped(segments.iter().skip(1).map(|segment| (segment, ()))) {
            let count = copies.len();
            let appends = by_suffix.get(suffix).cloned().unwrap_or_default();
            if appends.len() >= count {
                continue;
            }
            let quoted = renderer.quoted(suffix);
            let (kind, headline) = if appends.is_empty() {
                let headline =
                    format!("{} before any append of {quoted} had started", renderer.operation(read));
                (AnomalyKind::FromTheFuture, headline)
            } else {
                let headline = format!(
                    "{}, which contains {quoted} {}, but it had been appended only {}",
                    renderer.operation(read),
                    super::render::format_occurrences(count),
                    super::render::format_occurrences(appends.len())
                );
                (AnomalyKind::DuplicateAppend, headline)
            };
            let mut sentences: Vec<Vec<Fact>> = appends.iter().map(|&id| vec![Fact::Did(id)]).collect();
            sentences.push(vec![Fact::Did(read)]);
            sentences.push(vec![Fact::OneCut { read, pieces: segments.clone() }]);
            sentences.push(vec![Fact::TooManyPieces { read, piece: suffix.clone(), times: count, appends }]);
            return vec![Candidate { kind, headline, sentences }];
        }
    }
    Vec::new()
}

/// Finds an acknowledged append that is missing from a later read.
pub(crate) fn find_lost_append(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    let renderer = Renderer::new(subject);
    for read in subject.observers(ids) {
        for &append in ids {
            let Operation::Append(suffix) = &subject.record(append).operation else { continue };
            let missing = subject.is_ok(append)
                && subject.precedes(append, read)
                && subject
                    .observed_value(read)
                    .is_some_and(|value| !value_text(value).contains(&value_text(suffix)));
            let not_overwritten = Fact::NothingReplaced { append, read };
            if missing && not_overwritten.holds(subject, &[]) {
                let headline = format!(
                    "{}, which is missing the acknowledged append of {}",
                    renderer.operation(read),
                    renderer.quoted(&value_text(suffix))
                );
                let sentences = vec![
                    vec![Fact::Did(append)],
                    vec![Fact::Did(read), Fact::FinishedBefore { earlier: append, later: read }],
                    vec![not_overwritten],
                    vec![Fact::LacksPiece { append, read }],
                ];
                let seen = subject.observed_value(read).map(value_text).unwrap_or_default();
                let has_suffix = |other| {
                    subject
                        .observed_value(other)
                        .map(value_text)
                        .is_some_and(|text| text.starts_with(&seen) && text.contains(&value_text(suffix)))
                };
                return vec![Candidate {
                    kind: subject.missed_append(read, has_suffix),
                    headline,
                    sentences,
                }];
            }
        }
    }
    Vec::new()
}

/// Finds two reads of an append-only string such that neither result is a prefix of the other (incompatible
/// order), or the later result is a proper prefix of the earlier one (stale read).
pub(crate) fn find_prefix_violation(subject: &Subject<'_>, ids: &[OperationId]) -> Vec<Candidate> {
    if !Fact::OnlyGrows.holds(subject, &[]) {
        return Vec::new();
    }
    let renderer = Renderer::new(subject);
    let reads = subject.observers(ids);
    let result =
        |id: OperationId| value_text(subject.observed_value(id).expect("an observer has an observed value"));
    for (index, &second) in reads.iter().enumerate() {
        for &first in &reads[..index] {
            let conclusion = Fact::NotBeginning { first, second };
            if !conclusion.holds(subject, &[Fact::OnlyGrows]) {
                continue;
            }
            let shrank = result(first).starts_with(&result(second));
            let (kind, headline) = diverging_reads(&renderer, first, second, shrank);
            let second_step = step_after(subject, Some(first), second);
            let sentences =
                vec![vec![Fact::Did(first)], second_step, vec![Fact::OnlyGrows], vec![conclusion]];
            return vec![Candidate { kind, headline, sentences }];
        }
    }
    Vec::new()
}

/// Returns the kind and headline for two reads of which the second does not extend the first. `shrank` says
/// whether it is a prefix of the first.
pub(super) fn diverging_reads(
    renderer: &Renderer<'_>,
    first: OperationId,
    second: OperationId,
    shrank: bool,
) -> (AnomalyKind, String) {
    let later = renderer.operation(second);
    if shrank {
        (AnomalyKind::StaleRead, format!("{later} after {} had read a longer value", renderer.client(first)))
    } else {
        let earlier = renderer.operation(first);
        (AnomalyKind::AppendFork, format!("{earlier} and {later}, but neither is a prefix of the other"))
    }
}
