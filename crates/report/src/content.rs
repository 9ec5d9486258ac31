//! The content of a report, computed once and shared by all output formats.
//!
//! ```text
//! ReportInput ─▶ ReportContent ─▶ terminal, JSON Lines, HTML
//! ```

use anachron_checker::VerdictKind;
use anachron_vocabulary::Outcome;

use crate::contradiction::Tone;
use crate::text::{format_value, truncate};
use crate::walkthrough::{Walkthrough, build_walkthrough};
use crate::{CauseLine, ReportInput, Style};

/// The width at which values are truncated. It must match the HTML timeline.
const MAX_VALUE_WIDTH: usize = 200;

/// A fragment of a sentence, with its highlight.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Span {
    /// The text.
    pub text: String,
    /// The highlight.
    pub tone: Tone,
}

impl Span {
    /// Creates a span with no highlight.
    pub fn plain(text: impl Into<String>) -> Self {
        Self { text: text.into(), tone: Tone::Plain }
    }
}

/// Concatenates the text of `spans`, discarding their highlights.
pub fn plain_text(spans: &[Span]) -> String {
    spans.iter().map(|span| span.text.as_str()).collect()
}

/// Splits a sentence at the first occurrence of `separator` within a span, and drops the separator.
pub(crate) fn split_spans(spans: &[Span], separator: &str) -> Option<[Vec<Span>; 2]> {
    let (index, (before, after)) =
        spans.iter().enumerate().find_map(|(index, span)| Some((index, span.text.split_once(separator)?)))?;
    let half = |text: &str| Span { text: text.to_owned(), ..spans[index].clone() };
    let first = spans[..index].iter().cloned().chain([half(before)]);
    let second = [half(after)].into_iter().chain(spans[index + 1..].iter().cloned());
    Some([first.collect(), second.collect()])
}

/// The content of a report on a run or a checked history.
#[derive(Clone, Debug)]
pub struct ReportContent {
    /// A one-line summary of the result.
    pub headline: Vec<Span>,
    /// The walkthrough of the run. Empty without a trace.
    pub moments: Walkthrough,
    /// The trace events that led to a violation, or that prevented one.
    pub causes: Vec<CauseLine>,
    /// The explanation: the sentences that show why no linearization exists. Empty without a violation.
    pub proof: Vec<String>,
    /// The number and time range of the anomalous results, if there is more than one.
    pub extent: Option<String>,
}

impl ReportContent {
    pub(crate) fn new(input: &ReportInput<'_>, causes: Vec<CauseLine>, style: Style) -> Self {
        let headline = headline(input, style);
        Self {
            moments: build_walkthrough(input, &headline, style),
            headline,
            causes,
            proof: input.sentences(),
            extent: input.extent(style),
        }
    }
}

/// Returns the headline, with values highlighted as in the timeline.
fn headline(input: &ReportInput<'_>, style: Style) -> Vec<Span> {
    let any_succeeded = input.history.records.iter().any(|record| matches!(record.outcome, Outcome::Ok(_)));
    let plain = |text: &str| vec![Span::plain(text)];
    match (input.judgement.kind(), input.explanation) {
        _ if !any_succeeded => plain("No operation succeeded"),
        (VerdictKind::Linearizable, _) => plain("The history is linearizable"),
        (VerdictKind::Undecided, _) => plain("Undecided: the history may or may not be linearizable"),
        (VerdictKind::NotLinearizable, None) => plain("The history is not linearizable"),
        (VerdictKind::NotLinearizable, Some(explanation)) => {
            let contradiction = input.contradiction();
            let show = |raw| truncate(&format_value(raw, style), MAX_VALUE_WIDTH, style);
            let values = [(contradiction.got, Tone::Got), (contradiction.due, contradiction.expected_tone())];
            let values = values.map(|(value, tone)| (value.map(show).unwrap_or_default(), tone));
            violation_headline(explanation.summary(), &values)
        }
    }
}

/// Shortens a violation's summary by removing a leading "client" (unless the client's name starts
/// with a digit), then highlights `values` in it: `C read X=5 after X=10 had been written`.
fn violation_headline(summary: &str, values: &[(String, Tone); 2]) -> Vec<Span> {
    let sentence = summary
        .strip_prefix("client ")
        .filter(|rest| !rest.starts_with(|c: char| c.is_ascii_digit()))
        .unwrap_or(summary);
    let mut highlights: Vec<(usize, usize, Tone)> = Vec::new();
    for (value, tone) in values {
        highlights
            .extend(value_offsets(sentence, value).into_iter().map(|from| (from, from + value.len(), *tone)));
    }
    anachron_sorted::by_key(&mut highlights, |&(from, ..)| from);
    let mut spans = Vec::new();
    let mut cursor = 0;
    for (from, to, tone) in highlights {
        if from < cursor {
            continue;
        }
        spans.push(Span::plain(&sentence[cursor..from]));
        spans.push(Span { text: sentence[from..to].to_owned(), tone });
        cursor = to;
    }
    spans.push(Span::plain(&sentence[cursor..]));
    spans.retain(|span| !span.text.is_empty());
    if let Some(first) = spans.first_mut() {
        first.text = capitalize_word(&first.text);
    }
    spans
}

/// Capitalizes the first word if it consists of two or more lowercase letters. Names such as `c3` are left
/// unchanged.
pub(crate) fn capitalize_word(sentence: &str) -> String {
    let word = sentence.split(' ').next().unwrap_or_default();
    let is_word = word.len() > 1 && word.chars().all(|c| c.is_ascii_lowercase());
    let mut letters = sentence.chars();
    match letters.next().filter(|_| is_word) {
        Some(first) => first.to_uppercase().chain(letters).collect(),
        None => sentence.to_owned(),
    }
}

/// Returns the byte offsets at which `value` appears as a complete word. If any of them follow `=`, returns
/// only those.
fn value_offsets(sentence: &str, value: &str) -> Vec<usize> {
    let is_word = |from: usize| {
        let (before, after) =
            (sentence[..from].chars().next_back(), sentence[from + value.len()..].chars().next());
        let is_alphanumeric = |c: Option<char>| c.is_some_and(char::is_alphanumeric);
        !is_alphanumeric(before) && !is_alphanumeric(after)
    };
    if value.is_empty() {
        return Vec::new();
    }
    let all: Vec<usize> =
        sentence.match_indices(value).map(|(from, _)| from).filter(|&from| is_word(from)).collect();
    let assigned: Vec<usize> = all.iter().copied().filter(|&from| sentence[..from].ends_with('=')).collect();
    if assigned.is_empty() { all } else { assigned }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_matches_only_complete_words() {
        let sentence = "C read X=5 after X=15 had been written";
        assert_eq!(
            (value_offsets(sentence, "5"), value_offsets(sentence, "15"), value_offsets(sentence, "1")),
            (vec![9], vec![19], vec![])
        );
        assert_eq!(value_offsets("x would hold b2 before a3 and a3 before b2", "a3"), [23, 30]);
    }

    #[test]
    fn capitalizes_words_but_not_names() {
        assert_eq!(capitalize_word("client 3 read x=1"), "Client 3 read x=1");
        assert_eq!(capitalize_word("c3 read x=1"), "c3 read x=1");
    }
}
