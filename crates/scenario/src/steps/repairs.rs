//! Suggests a line in place of one that is refused. A suggestion is offered only if the script accepts it.

use anachron_vocabulary::Diagnostic;

use super::compile::Compiler;
use super::operations::VERBS;
use super::sentence::{KEYWORDS, first_word};
use super::setup;
use super::words::{LineError, Word, Words};
use crate::suggest::nearest;

/// The words of clauses and outcomes that are worth correcting.
const OTHER_WORDS: [&str; 12] = [
    "retries",
    "reaching",
    "except",
    "without",
    "reply",
    "until",
    "elected",
    "returns",
    "stays",
    "acknowledged",
    "refused",
    "leads",
];

/// Returns the keyword or verb that a word may be a misspelling of.
pub(super) fn nearest_keyword(word: Word<'_>) -> Option<&'static str> {
    let keywords = setup::KEYWORDS.into_iter().chain(KEYWORDS).map(|(keyword, _)| keyword);
    nearest(word.text, keywords.chain(VERBS.iter().map(|verb| verb.names[0])).chain(OTHER_WORDS))
}

/// Describes the error in the line at `index`, with a suggestion if one works.
pub(super) fn diagnostic(lines: &[&str], nodes: &[String], index: usize, error: &LineError) -> Diagnostic {
    let mut candidates = error.repairs.iter().cloned().chain(respellings(lines[index], error.offset));
    let suggestion = candidates.find_map(|candidate| accepted_form(lines, nodes, index, &candidate));

    let hint = match (suggestion, error.example) {
        (Some(line), _) => Some(format!("did you mean `{line}`?")),
        (None, Some(example)) if error.hints.is_empty() => {
            Some(format!("for example, `{}`", with_own_nodes(example, nodes)))
        }
        (None, _) => None,
    };
    error.diagnostic(hint)
}

/// Returns lines in which the word at `offset` is a keyword, in its place or at the start.
fn respellings(line: &str, offset: usize) -> Vec<String> {
    let Ok(mut words) = Words::new(line) else { return Vec::new() };
    first_word(&mut words);
    let Some(word) = words.rest().iter().copied().find(|word| word.offset == offset) else {
        return Vec::new();
    };
    if word.is("<->") {
        return vec![words.replaced(word, word, " ")];
    }
    let Some(keyword) = nearest_keyword(word) else { return Vec::new() };

    let mut candidates = vec![words.replaced(word, word, keyword)];
    if KEYWORDS.iter().any(|(other, _)| *other == keyword) && word.offset > words.rest()[0].offset {
        let subject = line[words.rest()[0].offset..word.offset].trim_end().trim_end_matches("'s");
        let rest = words.after(word);
        candidates.push(format!("{keyword} {subject} {rest}"));
        match keyword {
            "drop" | "deliver" => candidates.push(format!("{keyword} to {subject}")),
            "wait" => candidates.push(format!("{keyword} {rest}")),
            _ => {}
        }
    }
    candidates
}

/// Returns a candidate as it is understood in place of the line at `index`, if it is accepted there.
fn accepted_form(lines: &[&str], nodes: &[String], index: usize, candidate: &str) -> Option<String> {
    let mut edited = lines.to_vec();
    edited[index] = candidate;
    let compiler = Compiler::run(edited.into_iter(), nodes);
    if compiler.errors.iter().any(|(line, _)| *line == index) {
        return None;
    }

    let script = &compiler.script;
    let step = script.steps.iter().find(|step| step.line == index);
    let stated = script.expectations.iter().find(|expectation| expectation.line == index);
    Some(match (step, stated) {
        (Some(step), Some(outcome)) => format!("{}: {}", step.text, outcome.text),
        (Some(step), None) => step.text.clone(),
        (None, Some(expectation)) => format!("expect {}", expectation.text),
        (None, None) => candidate.to_owned(),
    })
}

/// Replaces `n1`, `n2` and `n3` in an example with the script's nodes, if it has enough.
fn with_own_nodes(example: &str, nodes: &[String]) -> String {
    let rename = |word: &str| {
        let index = ["n1", "n2", "n3"].iter().position(|name| *name == word);
        index.and_then(|index| nodes.get(index)).map_or(word, String::as_str).to_owned()
    };
    example.split(' ').map(rename).collect::<Vec<_>>().join(" ")
}
