//! The `[known]` tables of a cluster file: failures that are counted, but do not fail a run.

use std::collections::BTreeMap;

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
pub struct KnownFailure {
    /// The name of its table.
    pub name: String,
    /// A part of its description, in lowercase.
    failure: String,
    /// A part of a line that accompanies it.
    log: Option<String>,
}

impl KnownFailure {
    /// Returns whether this is the failure that has one of these `descriptions`, and for which these `lines` were logged.
    pub fn matches(&self, descriptions: &[&str], lines: &[&str]) -> bool {
        descriptions.iter().any(|text| text.to_lowercase().contains(&self.failure))
            && self.log.as_ref().is_none_or(|part| lines.iter().any(|line| line.contains(part)))
    }
}

pub(super) fn resolve(
    tables: &BTreeMap<String, RawKnown>,
    errors: &mut Diagnostics<'_>,
) -> Vec<KnownFailure> {
    let check = |text: &String| {
        let message =
            "an empty text would match every failure\nhint: copy some words from the failure's output";
        if text.trim().is_empty() { Err(message.to_owned()) } else { Ok(text.clone()) }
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
