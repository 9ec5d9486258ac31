//! Finds what a caption says outright though only a run can say it: `acknowledged at 82 ms`, `C reads 5`.
//!
//! Another seed would make it wrong. Times that the file itself sets may stand: `n1 dies at 35 ms`.

use std::collections::BTreeSet;
use std::ops::Range;

use anachron_vocabulary::{Piece, Value};
use anachron_world::Workload;

use crate::caption::pieces;
use crate::json::{self, Kind, Node};
use crate::path::Path;
use crate::{Scenario, ScenarioError, parse_duration};

/// After these words stands what a run answers.
const ANSWERS: [&str; 12] =
    ["read", "reads", "sees", "saw", "get", "gets", "got", "find", "finds", "found", "returns", "answers"];
/// May stand between such a word and the value.
const BETWEEN: [&str; 6] = ["again", "back", "only", "still", "then", "="];

/// What the captions of a story say outright though a run has to say it, each with its place in `text`, from which the
/// story was read. Empty for a good story.
pub(crate) fn literals(text: &str, scenario: &Scenario) -> Vec<ScenarioError> {
    let Ok(mut tree) = json::parse(text) else { return Vec::new() };
    crate::canonical::canonicalize(&mut tree);
    let known = Known::new(&tree, scenario);
    let mut captions = vec![(Path::default().field("story"), &scenario.story)];
    captions.push((Path::default().field("notice"), &scenario.notice));
    for (index, variant) in scenario.variants.iter().enumerate() {
        let path = Path::default().field("variants").index(index).field("notice");
        captions.extend(variant.notice.as_ref().map(|notice| (path, notice)));
    }
    let cast = scenario.cast();
    let mut found = Vec::new();
    for (path, caption) in captions {
        let (start, path) = tree.find(&path);
        for (range, _) in
            pieces(caption, cast).iter().filter(|(_, piece)| matches!(piece, Ok(Piece::Text(_))))
        {
            for (place, message) in known.literals_in(&caption[range.clone()]) {
                let offset = json::offset_in_string(text, start, range.start + place.start);
                found.push(ScenarioError::at(text, offset, &path, message));
            }
        }
    }
    found
}

/// What the file sets, so that its captions may say it.
struct Known {
    durations: BTreeSet<u64>,
    keys: Vec<String>,
    texts: BTreeSet<String>,
}

impl Known {
    fn new(tree: &Node, scenario: &Scenario) -> Self {
        let mut durations = BTreeSet::new();
        collect(tree, &mut durations);
        let texts = scenario.clients.iter().filter_map(|client| match &client.workload {
            Workload::Script(operations) => Some(operations),
            Workload::Generated(_) => None,
        });
        let texts = texts.flatten().flat_map(|operation| operation.operation.arguments());
        let texts = texts.filter_map(|value| match value {
            // A single letter may be an article.
            Value::Text(text) if text.chars().count() > 1 => Some(text.to_string()),
            _ => None,
        });
        Self { durations, keys: scenario.keys.clone(), texts: texts.collect() }
    }

    fn literals_in(&self, text: &str) -> Vec<(Range<usize>, String)> {
        let words: Vec<Range<usize>> = words(text);
        let mut found = Vec::new();
        // True behind a word such as `reads`, to the end of the sentence.
        let mut answered = false;
        let mut due = false;
        for (index, range) in words.iter().enumerate() {
            let word = &text[range.clone()];
            let bare = word.trim_matches(|c: char| !c.is_alphanumeric() && c != '-');
            if let Some(nanoseconds) = time(bare, words.get(index + 1).map(|next| &text[next.clone()])) {
                if !self.durations.contains(&nanoseconds) {
                    let said = format!(
                        "the text mentions {}, which is not a time set in this file\n\
                         hint: for a time that depends on the run, use a placeholder such as `{{A#1 when}}` or `{{A#1 took}}`",
                        anachron_vocabulary::VirtualDuration(nanoseconds)
                    );
                    found.push((range.clone(), said));
                }
                due = false;
            } else if is_clock(word) {
                let said = "the text hard-codes a timestamp that depends on the run\n\
                     hint: use a placeholder such as `{A#1 stamp}`, the timestamp of client A's first operation";
                found.push((range.clone(), said.to_owned()));
            } else if due && self.is_value(word) {
                let said = format!(
                    "the text hard-codes the result `{bare}`, which depends on the run\n\
                     hint: use a placeholder such as `{{A#1}}`, the result of client A's first operation"
                );
                found.push((range.clone(), said));
            }
            let is_answer = ANSWERS.contains(&bare);
            answered = (answered || is_answer) && !word.ends_with(['.', '!', '?']);
            let goes_on = due && (BETWEEN.contains(&word) || self.keys.iter().any(|key| key == word));
            due = answered && (is_answer || goes_on || word.ends_with(':'));
        }
        found
    }

    fn is_value(&self, word: &str) -> bool {
        let bare = word.trim_matches(|c: char| matches!(c, '.' | ',' | ';' | ':' | '?' | '!' | ')' | '('));
        let quoted = bare.starts_with('"');
        quoted || bare.parse::<i64>().is_ok() || self.texts.contains(bare)
    }
}

/// Each word with its place.
fn words(text: &str) -> Vec<Range<usize>> {
    let start = |word: &str| word.as_ptr() as usize - text.as_ptr() as usize;
    text.split_whitespace().map(|word| start(word)..start(word) + word.len()).collect()
}

/// The time that `82 ms` or `82ms` stands for, in nanoseconds.
fn time(word: &str, next: Option<&str>) -> Option<u64> {
    if !word.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let unit = next.map(|next| next.trim_matches(|c: char| !c.is_alphanumeric())).unwrap_or_default();
    let unit = match unit {
        "second" | "seconds" => "s",
        "millisecond" | "milliseconds" => "ms",
        unit => unit,
    };
    parse_duration(word).or_else(|_| parse_duration(&format!("{word}{unit}"))).ok().map(|found| found.0)
}

/// True for `2@n1` and `[3,1]`.
fn is_clock(word: &str) -> bool {
    let stamp =
        word.split_once('@').is_some_and(|(counter, _)| counter.ends_with(|c: char| c.is_ascii_digit()));
    stamp || word.split_once('[').is_some_and(|(_, rest)| rest.starts_with(|c: char| c.is_ascii_digit()))
}

/// Every duration of the file, and how long after its beginning each fault changes or ends.
fn collect(node: &Node, durations: &mut BTreeSet<u64>) {
    let read = |node: &Node| match &node.kind {
        Kind::String(text) => parse_duration(text.trim_start_matches('-')).ok().map(|found| found.0),
        _ => None,
    };
    durations.extend(read(node));
    match &node.kind {
        Kind::Array(items) => items.iter().for_each(|item| collect(item, durations)),
        Kind::Object(members) => {
            for member in members {
                collect(&member.value, durations);
            }
            if let Some(begin) = node.field("at").and_then(read) {
                let mut within = BTreeSet::new();
                for member in members {
                    collect(&member.value, &mut within);
                }
                durations.extend(within.into_iter().map(|time| time.abs_diff(begin)));
            }
        }
        _ => {}
    }
}
