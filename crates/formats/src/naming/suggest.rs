//! Suggests rules that a mapping lacks, and corrections to those that it has.

use anachron_syntax::error::RawError;

use super::Naming;
use super::rule::{IGNORE, Rule};
use super::syntax::{names_option, quote_path};
use crate::verb::Verb;
use crate::{Note, ReadOptions};

/// The number of fields that are tried in a rule.
const MAX_TRIED: usize = 8;

/// Returns the candidate that differs from a mistyped word in at most a third of its characters.
pub(super) fn nearest<'a>(word: &str, candidates: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let word: String = word.to_lowercase().chars().take(64).collect();
    let distances = candidates
        .filter(|name| name.len() <= 256)
        .map(|name| (strsim::osa_distance(&word, &name.to_lowercase()), name));
    distances
        .filter(|&(distance, _)| distance <= word.len() / 3)
        .min_by_key(|&(distance, _)| distance)
        .map(|(_, name)| name)
}

/// Iterates over the words at the start of a file that are in the place of a field's name.
fn field_names(text: &str) -> impl Iterator<Item = &str> {
    let is_table = !text.contains('{');
    let text = if is_table { text.lines().next().unwrap_or_default() } else { text };
    let is_name = move |word: &&str| {
        let at = word.as_ptr().addr() - text.as_ptr().addr();
        let (before, after) = (&text[..at], &text[at + word.len()..]);
        is_table || after.starts_with("\":") || before.ends_with(':') && !before.ends_with("\":")
    };
    text.split(is_separator).filter(|word| !word.is_empty()).take(10_000).filter(is_name)
}

fn is_separator(c: char) -> bool {
    !c.is_alphanumeric() && !matches!(c, '_' | '-')
}

/// Describes the first rule that names a field or a kind of operation which the file never mentions. `notes` are those of
/// the file, if it could be read.
pub(crate) fn unmatched_rule(naming: &Naming, text: &str, notes: &[Note]) -> Option<String> {
    fn names(rule: &Rule) -> impl Iterator<Item = &str> {
        rule.paths().flat_map(|path| path.split(['.', '[', ']']))
    }
    let is_missing =
        |name: &&str| !name.contains(is_separator) && name.parse::<usize>().is_err() && !text.contains(*name);
    let is_constant = |kind: &str| {
        naming.words.iter().any(|word| word.meaning == kind)
            || naming.rules.iter().any(|other| other.target == "f" && other.text.contains(kind))
    };
    let is_free = |name: &&str| !naming.rules.iter().flat_map(names).any(|used| used == *name);
    let ignored = || notes.iter().flat_map(Note::unread_fields).filter_map(|path| path.rsplit('.').next());
    let describe = |rule: &Rule| {
        let kind = rule
            .kind
            .as_deref()
            .filter(|kind| Verb::from_alias(kind).is_none() && !is_constant(kind))
            .filter(is_missing);
        let misspelled = kind.and_then(|kind| Some((kind, Some(nearest(kind, Verb::names())?))));
        let (name, correction) = misspelled.or_else(|| {
            // Porcupine's events get these two fields when they are converted.
            let name = names(rule).filter(|name| !matches!(*name, "Input" | "Output")).find(is_missing)?;
            let correction = nearest(name, ignored().filter(is_free))
                .or_else(|| nearest(name, field_names(text).filter(is_free)));
            // A file may well omit any other field, for example if no operation failed.
            let is_required = matches!(
                rule.target,
                "f" | "client" | "process" | "key" | "call" | "return" | "event" | "type" | "id"
            ) && rule.is_general()
                && rule.sources.len() == 1;
            (is_required || correction.is_some() && name.len() > 3).then_some((name, correction))
        })?;
        let line = rule.line.map_or_else(String::new, |line| format!(" on line {line} of the mapping"));
        let correction =
            correction.map_or_else(String::new, |correction| format!("; did you mean `{correction}`?"));
        Some(format!(
            "the rule `{}`{line} names `{name}`, which the file does not have{correction}",
            rule.text
        ))
    };
    naming.rules.iter().filter(|rule| rule.target != IGNORE).find_map(describe)
}

/// Explains an error in pairing events that name no process. `reads` tests whether the file is valid with other options.
#[cold]
pub(crate) fn suggest_process(
    error: &RawError,
    fields: &[String],
    options: &ReadOptions,
    reads: impl Fn(&ReadOptions) -> bool,
) -> RawError {
    let works = |rule: &String| {
        rule.parse().is_ok_and(|rule: Naming| {
            let mut names = options.names.clone();
            names.fields.extend(rule.fields);
            reads(&ReadOptions { names, ..options.clone() })
        })
    };
    let rules = fields.iter().take(MAX_TRIED).map(|field| format!("process={}", quote_path(field)));
    let rule = rules.filter(|_| options.names.field("process").is_none()).find(works);
    RawError::expected(error.at(), "a field that names the process, because operations overlap")
        .found("none in any event")
        .note(format!("pass {}", names_option(rule.as_deref().unwrap_or("process=FIELD"))))
}
