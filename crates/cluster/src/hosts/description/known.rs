//! The `[known]` tables of a cluster file: failures that are counted, but do not fail a run.
//!
//! The text of `log` must occur in a line since the server last started if the failure is an exit, in a line of its host for an
//! assertion, in a line of its report for a sanitizer, and otherwise in any line. The name of a failed test matches only if the
//! test runner exits with code 1. A search lists the number of runs and the first seed of each known failure.

use std::collections::BTreeMap;

use anachron_vocabulary::Diagnostic;
use serde::Deserialize;
use toml::Spanned;

use super::errors::Diagnostics;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawKnown {
    failure: Spanned<String>,
    log: Option<Spanned<String>>,
}

/// A failure that a cluster file has marked as known.
#[derive(Clone, Debug)]
pub(crate) struct KnownFailure {
    /// The name of its table.
    pub name: String,
    /// Some words of its description, in lowercase.
    failure: String,
    /// A part of a line that accompanies it.
    log: Option<String>,
}

impl KnownFailure {
    /// Returns whether this is the failure that has one of these `descriptions`, and for which these `lines` were logged.
    pub(crate) fn matches(&self, descriptions: &[&str], lines: &[&str]) -> bool {
        descriptions.iter().any(|text| contains_words(&text.to_lowercase(), &self.failure))
            && self.log.as_ref().is_none_or(|part| lines.iter().any(|line| line.contains(part)))
    }
}

/// Returns whether `part` occurs in `text` without splitting a word, so that `code 1` does not match `code 139`.
fn contains_words(text: &str, part: &str) -> bool {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let splits_word = |at: usize| text[..at].ends_with(is_word) && text[at..].starts_with(is_word);
    text.match_indices(part).any(|(at, _)| !splits_word(at) && !splits_word(at + part.len()))
}

pub(super) fn resolve(
    tables: &BTreeMap<String, RawKnown>,
    errors: &mut Diagnostics<'_>,
) -> Vec<KnownFailure> {
    let check = |text: &String| {
        let message = Diagnostic::new("an empty text would match every failure")
            .with_hint("copy some words from the failure's output");
        if text.trim().is_empty() { Err(message.clone()) } else { Ok(text.clone()) }
    };
    let resolve = |(name, raw): (&String, &RawKnown)| {
        let log = errors.convert(raw.log.as_ref(), check);
        Some(KnownFailure {
            name: name.clone(),
            failure: errors.convert(Some(&raw.failure), check)?.to_lowercase(),
            log,
        })
    };
    tables.iter().filter_map(resolve).collect()
}
