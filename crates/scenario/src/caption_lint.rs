//! Finds run-dependent values that are hard-coded in captions, such as `acknowledged at 82 ms` or
//! `C reads 5`.
//!
//! Another seed would make such a caption wrong. Times that the file itself sets are allowed:
//! `n1 crashes at 35 ms`.

use std::collections::BTreeSet;
use std::ops::Range;

use anachron_environment::Workload;
use anachron_sorted::SortedSet;
use anachron_vocabulary::{CaptionSegment, Diagnostic, Value};
use serde_json::Value as Json;

use crate::caption::split_caption;
use crate::error::MAX_ERRORS;
use crate::json::{self, Node};
use crate::{Document, Scenario, ScenarioError, parse_duration};

/// Verbs that introduce the result of an operation.
const RESULT_VERBS: [&str; 12] =
    ["read", "reads", "sees", "saw", "get", "gets", "got", "find", "finds", "found", "returns", "answers"];
/// Words that may appear between such a verb and the value.
const FILLER_WORDS: [&str; 6] = ["again", "back", "only", "still", "then", "="];

/// Returns an error for each run-dependent value that a caption hard-codes. `document` is the source of
/// `scenario`.
pub(crate) fn lint(document: &Document, scenario: &Scenario) -> Vec<ScenarioError> {
    let Some(linter) = Linter::new(document.fields(), scenario) else { return Vec::new() };
    let mut found = Vec::new();
    for (path, caption) in scenario.captions() {
        for (range, segment) in split_caption(caption, scenario) {
            if matches!(segment, Ok(CaptionSegment::Text(_))) {
                let problems =
                    linter.lint_text(&caption[range.clone()]).into_iter().take(MAX_ERRORS - found.len());
                found.extend(
                    problems.map(|(span, message)| (path.clone(), range.start + span.start, message)),
                );
            }
        }
    }
    if found.is_empty() {
        return Vec::new();
    }

    let text = document.text();
    let Ok(mut tree) = json::parse(text) else { return Vec::new() };
    crate::canonical::canonicalize(&mut tree);
    let locate = |(path, at, message)| {
        let (start, path) = tree.locate(&path);
        ScenarioError::at(text, json::offset_in_string(text, start, at), &path, message)
    };
    found.into_iter().map(locate).collect()
}

/// Returns a test of whether a text without placeholders would pass [`lint`] as a caption of `scenario`.
pub(crate) fn text_validator(scenario: &Scenario) -> impl Fn(&str) -> bool + use<> {
    let linter = crate::serialize::exact_file(scenario).and_then(|file| Linter::new(&file, scenario));
    move |text| {
        !text.contains(['{', '}']) && linter.as_ref().is_none_or(|linter| linter.lint_text(text).is_empty())
    }
}

/// The durations, keys and string arguments that a scenario defines, against which its captions are checked.
struct Linter {
    durations: BTreeSet<u64>,
    keys: Vec<String>,
    strings: SortedSet<String>,
}

impl Linter {
    /// Returns `None` if `file` is nested too deeply to be valid.
    fn new(file: &Json, scenario: &Scenario) -> Option<Self> {
        let mut durations = BTreeSet::new();
        collect_durations(&json::from_value(file)?, &mut durations);
        let strings = scenario.clients.iter().filter_map(|client| match &client.workload {
            Workload::Script(operations) => Some(operations),
            Workload::Generated(_) => None,
        });
        let strings = strings.flatten().flat_map(|operation| operation.operation.arguments());
        let strings = strings.filter_map(|value| match value {
            // Skip single letters, which could be mistaken for the article "a".
            Value::Text(text) if text.chars().count() > 1 => Some(text.to_string()),
            _ => None,
        });
        Some(Self { durations, keys: scenario.keys.clone(), strings: strings.collect() })
    }

    fn lint_text(&self, text: &str) -> Vec<(Range<usize>, Diagnostic)> {
        let words: Vec<Range<usize>> = word_ranges(text);
        let mut errors = Vec::new();
        // Whether a verb such as `reads` has occurred earlier in the current sentence.
        let mut after_verb = false;
        let mut expects_value = false;
        for (index, range) in words.iter().enumerate() {
            let word = &text[range.clone()];
            let bare = word.trim_matches(|c: char| !c.is_alphanumeric() && c != '-');
            if let Some(nanoseconds) = parse_time(bare, words.get(index + 1).map(|next| &text[next.clone()]))
            {
                if !self.durations.contains(&nanoseconds) {
                    let message = Diagnostic::new(format!("the text mentions {}, which is not a time set in this file", anachron_vocabulary::VirtualDuration(nanoseconds))).with_hint("for a time that depends on the run, use a placeholder such as `{A#1 when}` or `{A#1 took}`");
                    errors.push((range.clone(), message));
                }
                expects_value = false;
            } else if is_timestamp(word) {
                let message = Diagnostic::new("the text hard-codes a timestamp that depends on the run").with_hint("use a placeholder such as `{A#1 stamp}`, the timestamp of client A's first operation");
                errors.push((range.clone(), message));
            } else if expects_value && self.is_value(word) {
                let message = Diagnostic::new(format!(
                    "the text hard-codes the result `{bare}`, which depends on the run"
                ))
                .with_hint("use a placeholder such as `{A#1}`, the result of client A's first operation");
                errors.push((range.clone(), message));
            }
            let is_verb = RESULT_VERBS.contains(&bare);
            after_verb = (after_verb || is_verb) && !word.ends_with(['.', '!', '?']);
            let is_filler =
                expects_value && (FILLER_WORDS.contains(&word) || self.keys.iter().any(|key| key == word));
            expects_value = after_verb && (is_verb || is_filler || word.ends_with(':'));
        }
        errors
    }

    fn is_value(&self, word: &str) -> bool {
        let bare = word.trim_matches(|c: char| matches!(c, '.' | ',' | ';' | ':' | '?' | '!' | ')' | '('));
        // A quoted placeholder leaves only its quotes.
        let quoted = bare.starts_with('"') && bare.contains(char::is_alphanumeric);
        quoted || bare.parse::<i64>().is_ok() || self.strings.contains(bare)
    }
}

/// Returns the byte range of each word.
fn word_ranges(text: &str) -> Vec<Range<usize>> {
    let start = |word: &str| word.as_ptr() as usize - text.as_ptr() as usize;
    text.split_whitespace().map(|word| start(word)..start(word) + word.len()).collect()
}

/// Parses a time such as `82 ms` or `82ms` into nanoseconds.
fn parse_time(word: &str, next: Option<&str>) -> Option<u64> {
    if !word.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let unit = next.map(|next| next.trim_matches(|c: char| !c.is_alphanumeric())).unwrap_or_default();
    let unit = match unit {
        "second" | "seconds" => "s",
        "millisecond" | "milliseconds" => "ms",
        unit => unit,
    };
    parse_duration(word).or_else(|_| parse_duration(&format!("{word}{unit}"))).ok().map(|duration| duration.0)
}

/// Returns whether `word` is a Lamport timestamp (`2@n1`) or a vector clock (`[3,1]`).
fn is_timestamp(word: &str) -> bool {
    let is_lamport =
        word.split_once('@').is_some_and(|(counter, _)| counter.ends_with(|c: char| c.is_ascii_digit()));
    is_lamport || word.split_once('[').is_some_and(|(_, rest)| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// Collects every duration in the file and, for objects with an `at` field, each duration's distance from
/// that start time.
fn collect_durations(node: &Node, durations: &mut BTreeSet<u64>) {
    let parse = |node: &Node| Some(parse_duration(node.as_str()?.trim_start_matches('-')).ok()?.0);
    let mut nested = BTreeSet::new();
    for child in node.children() {
        collect_durations(child, &mut nested);
    }
    if let Some(start) = node.field("at").and_then(parse) {
        durations.extend(nested.iter().map(|time| time.abs_diff(start)));
    }
    durations.extend(nested.into_iter().chain(parse(node)));
}
