//! Suggests rules that a mapping lacks, and corrections to those that it has.

use std::collections::BTreeMap;

use anachron_history::Record;
use anachron_syntax::encoding;
use anachron_syntax::error::RawError;
use anachron_vocabulary::{Outcome, Reply, Value};

use super::Naming;
use super::rule::{IGNORE, Rule};
use super::syntax::{names_option, quote_path, quote_value};
use super::translate::word_at;
use crate::aliases::{parse_outcome_word, ranks};
use crate::details::{is_failure_word, is_typical_of_metadata, names_origin};
use crate::ignored::WRAPPER;
use crate::json_fields::{Field, ReportedOutcome};
use crate::source::Source;
use crate::verb::Verb;
use crate::{Ambiguity, Detected, Effect, Interpretation, Note, Parsed, ReadOptions, detect};

/// The number of fields, and of values of a field, that are tried in a rule.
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

/// A rule that gives a field another meaning, and may thereby explain a violation.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the names document the fields
pub struct Alternative {
    pub ambiguity: Ambiguity,
    pub kind: AlternativeKind,
}

/// The meaning that an [`Alternative`] gives to its field.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum AlternativeKind {
    Key,
    /// Like `Key`, but the name is typical of metadata, so the field may identify a client's replica instead.
    UnlikelyKey,
    /// Some values make the outcome unknown.
    Outcome,
    /// The field holds the results, which are all `null` without it.
    Result,
}

/// Returns the rules that are worth trying for the undeclared fields of a file, which `options` read as `parsed`.
///
/// A field that names a server or a request is never the key, because one register per replica would hide any stale read.
/// Likewise, a setting such as `"durable":false` is never the outcome.
pub fn alternatives(bytes: &[u8], options: &ReadOptions, parsed: &Parsed) -> Vec<Alternative> {
    let Ok(decoded) = encoding::decode_file(bytes) else { return Vec::new() };
    let fields = parsed.notes.iter().flat_map(Note::unread_fields);
    let fields: Vec<&String> = fields
        .filter(|field| !names_origin(field) && !field.starts_with(WRAPPER) && !options.names.reads(field))
        .take(MAX_TRIED)
        .collect();
    let Ok(Detected::Records(syntax)) = detect(&decoded.text, options) else { return Vec::new() };
    let source = Source { files: &[(0, syntax)], is_plain: true, ..Source::default() };
    let has_result = |record: &Record| matches!(&record.outcome, Outcome::Ok(Reply::Value(value)) if *value != Value::Null);
    let lacks_results =
        !parsed.history.records.iter().any(has_result) && options.names.result_field().is_none();
    let mut alternatives = Vec::new();
    for field in fields {
        let path = quote_path(field);
        let mut add = |rule: String, kind| {
            let meaning = match kind {
                AlternativeKind::Key | AlternativeKind::UnlikelyKey => "names the object",
                AlternativeKind::Outcome => "reports errors",
                AlternativeKind::Result => "holds the results",
            };
            let assumed = Interpretation::new(format!("`{field}` is metadata"), format!("{IGNORE}={path}"));
            let other = Interpretation::new(format!("the ignored field `{field}` {meaning}"), rule);
            let ambiguity = Ambiguity { field: field.clone(), assumed, other, effect: Effect::Either };
            alternatives.push(Alternative { ambiguity, kind });
        };
        if parsed.history.keys.iter().eq([""]) {
            let is_argument = ranks(field).is_some_and(|ranks| ranks[Field::Arg as usize].is_some());
            let rule = if is_argument {
                format!("key={path}[0] or {path},arg={path}[1]")
            } else {
                format!("key={path}")
            };
            let is_typical = is_typical_of_metadata(field);
            add(rule, if is_typical { AlternativeKind::UnlikelyKey } else { AlternativeKind::Key });
        }
        if lacks_results && !is_typical_of_metadata(field) {
            add(format!("ret={path} or null"), AlternativeKind::Result);
        }
        let mut counts: BTreeMap<String, usize> = BTreeMap::new();
        source.find_map(|row| {
            *counts.entry(word_at(row, field)?).or_default() += 1;
            (counts.len() > MAX_TRIED).then_some(())
        });
        if counts.len() > MAX_TRIED || ranks(field).is_some_and(|ranks| ranks[Field::Ret as usize].is_some())
        {
            continue;
        }
        let unset = parsed.history.records.len().saturating_sub(counts.values().sum());
        let usual = counts.iter().rev().max_by_key(|(_, count)| **count).filter(|(_, count)| **count > unset);
        let usual = usual.map_or("", |(word, _)| word);
        let is_success = |word: &str| {
            matches!(word, "" | "0" | "null" | "200")
                || parse_outcome_word(word) == Some(ReportedOutcome::Ok)
                || matches!(word, "true" | "false") && word == usual
        };
        // A field of error codes is usually unset. A word such as `timeout` needs no such evidence.
        let codes = counts.iter().filter(|(word, _)| !is_success(word));
        let has_codes = !is_typical_of_metadata(field) && is_success(usual);
        // Any other word, as in `"cache":"miss"`, may well describe the cause of a real violation.
        let has_ok = counts.keys().any(|word| parse_outcome_word(word) == Some(ReportedOutcome::Ok));
        let is_code = |word: &str| has_ok || matches!(word, "true" | "false") || word.parse::<i64>().is_ok();
        let failures: Vec<String> = codes
            .filter(|(word, _)| has_codes && is_code(word) || is_failure_word(word))
            .map(|(word, _)| quote_value(word))
            .collect();
        let all = (failures.len() > 1).then(|| failures.join(" or "));
        failures
            .into_iter()
            .chain(all)
            .for_each(|values| add(format!("unknown if {path} is {values}"), AlternativeKind::Outcome));
    }
    alternatives
}
