//! Accounts for the fields that a check leaves out.

use std::collections::BTreeMap;

use anachron_syntax::error::{ParseResult, RawError};

use super::details::MAX_NAMES;
use super::naming::{Naming, is_inside, names_option, quote_path};
use super::note::{Note, quote_list};

/// The start of the path of a field that stands beside the array of operations, rather than in one of them.
pub(super) const WRAPPER: &str = "$.";

/// Returns whether a list with this name holds the operations of a file that is one object.
pub(super) fn names_history(name: &str) -> bool {
    ["history", "operations", "ops", "events", "entries", "records"]
        .contains(&&*super::aliases::normalize_name(name))
}

/// What a reader did with a field. The greatest over all records describes the field.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Usage {
    /// The field may hold a condition or a result, but had a zero value.
    Unset,
    Unread,
    Used,
}

/// The usage of the fields that a reader has examined, by path.
#[derive(Default, Debug)]
pub(super) struct Ledger(BTreeMap<String, Usage>);

impl Ledger {
    pub(super) fn record(&mut self, path: &str, usage: Usage) {
        if let Some(known) = self.0.get_mut(path) {
            *known = usage.max(*known);
        } else if self.0.len() < 2 * MAX_NAMES {
            self.0.insert(path.to_owned(), usage);
        }
    }

    /// Returns the note on the fields that are neither used nor declared as ignored. `unused` lists those that are not
    /// standard fields. An object that is ignored entirely stands for its members.
    pub(super) fn note<'a>(&'a self, unused: impl Iterator<Item = &'a str>, naming: &Naming) -> Option<Note> {
        let unread = self.0.iter().filter(|(_, usage)| **usage == Usage::Unread).map(|(path, _)| &**path);
        let is_examined = |path: &str| {
            let mut others = self
                .0
                .range::<str, _>((std::ops::Bound::Included(path), std::ops::Bound::Unbounded))
                .take_while(|(other, _)| other.starts_with(path));
            others.any(|(other, usage)| *usage != Usage::Unread && (other == path || is_inside(other, path)))
        };
        let mut paths: Vec<String> = Vec::new();
        for path in unused.chain(unread) {
            let is_declared = naming.ignores(path)
                || naming.has_field_under(path)
                || naming.role(path).is_some()
                || naming.is_standard_field(path);
            if paths.len() < MAX_NAMES
                && !is_declared
                && !is_examined(path)
                && !paths.iter().any(|outer| outer == path || is_inside(path, outer))
            {
                paths.push(path.to_owned());
            }
        }
        (!paths.is_empty()).then_some(Note::NotRead(paths))
    }
}

/// Adds the fields of a [`Note::NotRead`] to the one in `notes`.
pub(super) fn add_ignored(notes: &mut Vec<Note>, note: Option<Note>) {
    let known =
        notes.iter_mut().find_map(|note| if let Note::NotRead(paths) = note { Some(paths) } else { None });
    match (known, note) {
        (Some(known), Some(Note::NotRead(mut paths))) => {
            paths.retain(|path| !known.contains(path));
            known.append(&mut paths);
        }
        (_, note) => notes.extend(note),
    }
}

/// Adds a path to a bounded list of ignored fields.
pub(super) fn note_ignored(ignored: &mut Vec<String>, path: String) {
    if ignored.len() < MAX_NAMES && !ignored.contains(&path) {
        ignored.push(path);
    }
}

/// Joins the notes on ignored fields into one, without the fields that the mapping declares as ignored.
pub(super) fn consolidate(notes: &mut Vec<Note>, naming: &Naming) {
    for mut note in std::mem::take(notes) {
        if let Note::NotRead(paths) = &mut note {
            paths.retain(|path| !naming.ignores(path));
            paths.truncate(MAX_NAMES);
        }
        if note != Note::NotRead(Vec::new()) {
            add_ignored(notes, Some(note));
        }
    }
}

/// Returns the rule that ignores the fields at `paths`.
fn ignore_rule(paths: &[String]) -> String {
    paths.iter().map(|path| format!("ignore={}", quote_path(path))).collect::<Vec<_>>().join(",")
}

/// Returns the advice for undeclared fields in strict mode.
pub fn strict_hint(paths: &[String]) -> String {
    const MAX_SHOWN: usize = 12;
    let rule = ignore_rule(&paths[..paths.len().min(MAX_SHOWN)]);
    let option = names_option(&rule);
    format!(
        "if a field holds a key, a condition, a result or an outcome, map it; otherwise pass {option}, or save the \
         output of `--print-mapping` and pass it with `--mapping`"
    )
}

/// Rejects the undeclared fields in `notes` if `is_strict` is set. The error points to the first of them in `text`.
pub(super) fn require_declared(notes: &[Note], is_strict: bool, text: &str) -> ParseResult<()> {
    let Some(Note::NotRead(paths)) = notes.iter().find(|note| is_strict && matches!(note, Note::NotRead(_)))
    else {
        return Ok(());
    };
    let name = paths[0].rsplit('.').next().and_then(|name| name.split('[').next()).unwrap_or_default();
    let at = [format!("\"{name}\":"), format!(":{name} "), name.to_owned()]
        .iter()
        .find_map(|spelling| text.find(spelling));
    Err(RawError::expected(at.unwrap_or(0), "every field to be used or declared as ignored")
        .found(quote_list(paths))
        .note(strict_hint(paths)))
}
