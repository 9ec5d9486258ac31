//! Collects the errors that operations ended with, and finds those that may mean "the key has no value".
//!
//! ```text
//! get → "redis: nil"              its words suggest a missing key
//! get → "E1042"                   so does its pattern, if only reads have it, and one of them had nothing to find
//! get → "connection refused"      an unknown outcome
//! ```
//!
//! Many client libraries report a missing key as an error, and no list of their texts is complete. If such an error counted
//! only as an unknown outcome, a lost write would pass. It is therefore an [`Ambiguity`]. All other errors are quoted in a note.

use anachron_sorted::SortedMap;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use super::Note;
use super::ambiguity::{Ambiguity, Effect, Interpretation};
use super::disambiguate::returns_element;
use super::error_words::{suggests_absence, suggests_trouble};
use super::naming::{NOT_FOUND, Naming, quote_value};
use super::node::Node;
use crate::{History, Record};

/// The number of distinct errors that are remembered. As many again are admitted if their words suggest a missing key.
const MAX_ERRORS: usize = 128;

/// The number of characters of an error that are examined.
const MAX_LENGTH: usize = 200;

/// The number of keys for which the first lookup with an error is remembered. Each costs a pass over the history.
const MAX_KEYS: usize = 64;

/// The kind of an operation that ended with an error.
#[derive(Clone, Copy)]
pub(super) enum OperationKind {
    /// A lookup that returned, with its call time if the reader knows it.
    Lookup {
        call: Option<i64>,
    },
    /// A delete that returned. Some stores report an error if its key does not exist.
    Delete,
    /// An update that does not need its key to exist.
    Write,
    Other,
}

/// What a file has shown about one error.
#[derive(Default, Debug)]
#[allow(clippy::struct_excessive_bools)] // each is a separate observation
struct Evidence {
    /// The name of the field and the text, where the error first appeared.
    field: String,
    text: String,
    has_words_of_absence: bool,
    /// Whether it was the longest of an operation's texts. The others may only name a class of errors.
    is_message: bool,
    is_on_write: bool,
    is_on_delete: bool,
    /// For each key, the call time of the first lookup that had it.
    first_lookups: SortedMap<String, Option<i64>>,
}

/// The distinct errors of a file, by their patterns.
#[derive(Default, Debug)]
pub(super) struct ErrorTexts(SortedMap<String, Evidence>);

impl ErrorTexts {
    /// Records the errors among the `members` of an operation on `key` that did not succeed. Returns whether it is a lookup
    /// that found nothing, according to the mapping.
    pub(super) fn observe(
        &mut self,
        members: &[Node<'_>],
        key: &str,
        kind: OperationKind,
        naming: &Naming,
    ) -> bool {
        let mut errors = Vec::new();
        find_errors(members, "", &mut errors);
        if errors.iter().any(|(_, node)| naming.is_not_found(&node.word())) {
            match kind {
                OperationKind::Lookup { .. } => return true,
                OperationKind::Delete => return false,
                OperationKind::Write | OperationKind::Other => {}
            }
        }

        errors.retain(|(path, _)| !naming.ignores(path));
        let longest = errors.iter().map(|(_, node)| node.word().len()).max();
        for (field, node) in errors {
            let text = node.word();
            let pattern = to_pattern(&text, key);
            let is_declared = naming.outcome(&pattern) != pattern;
            if is_declared || !self.has_room_for(&pattern) {
                continue;
            }

            let evidence =
                self.0.entry(pattern.clone()).or_insert_with(|| Evidence::new(field, &text, &pattern));
            evidence.is_message |= Some(text.len()) == longest && describes_error(&evidence.field);
            evidence.add_operation(key, kind);
        }
        false
    }

    fn has_room_for(&self, pattern: &str) -> bool {
        self.0.len() < MAX_ERRORS
            || self.0.contains_key(pattern)
            || self.0.len() < 2 * MAX_ERRORS && suggests_absence(pattern)
    }

    /// Returns the note that quotes the errors.
    pub(super) fn note(&self) -> Option<Note> {
        let messages = self.0.values().filter(|evidence| evidence.is_message);
        let texts: Vec<String> = messages.map(|evidence| evidence.text.clone()).collect();
        (!texts.is_empty()).then_some(Note::UnknownErrors(texts))
    }

    /// Returns the two readings of the errors that may mean a missing key. A stream has no `history`.
    pub(super) fn ambiguity(&self, history: Option<&History>, naming: &Naming) -> Option<Ambiguity> {
        let is_suspect = |(pattern, evidence): &(&String, &Evidence)| {
            let occurs_like_a_miss = || history.is_some_and(|history| evidence.occurs_like_a_miss(history));
            evidence.reads_like_a_miss() || !suggests_trouble(pattern) && occurs_like_a_miss()
        };
        let suspects: Vec<(&String, &Evidence)> = self.0.iter().filter(is_suspect).collect();
        // With `unknown = *`, the user has declared every error.
        let (_, first) = suspects.first().filter(|_| naming.other_outcome().is_none())?;

        let patterns: Vec<String> = suspects.iter().map(|(pattern, _)| quote_value(pattern)).collect();
        let interpretation = |meaning: &str, target: &str| {
            let premise = format!("the error {:?} means {meaning}", first.text);
            Interpretation::new(premise, format!("{target}={}", patterns.join(" or ")))
        };
        Some(Ambiguity {
            field: first.field.clone(),
            assumed: interpretation("an unknown outcome", "unknown"),
            other: interpretation("that no value was found", NOT_FOUND),
            effect: Effect::Stricter,
        })
    }
}

impl Evidence {
    fn new(field: String, text: &str, pattern: &str) -> Self {
        Self {
            field,
            text: text.chars().take(MAX_LENGTH).collect(),
            has_words_of_absence: suggests_absence(pattern),
            ..Self::default()
        }
    }

    /// Records that an operation on `key` had the error.
    fn add_operation(&mut self, key: &str, kind: OperationKind) {
        match kind {
            OperationKind::Lookup { call } if self.first_lookups.len() < MAX_KEYS => {
                self.first_lookups.entry(key.to_owned()).or_insert(call);
            }
            OperationKind::Delete => self.is_on_delete = true,
            OperationKind::Write => self.is_on_write = true,
            OperationKind::Lookup { .. } | OperationKind::Other => {}
        }
    }

    /// Returns whether the words of the error suggest a missing key, and an operation that needs its key had it.
    fn reads_like_a_miss(&self) -> bool {
        let needed_key = self.is_on_delete || !self.first_lookups.is_empty();
        self.has_words_of_absence && needed_key
    }

    /// Returns whether no write has the error, a lookup with it had nothing to find, and the file has no other way of
    /// saying so.
    fn occurs_like_a_miss(&self, history: &History) -> bool {
        let found_nothing = |record: &Record| record.outcome == Outcome::Ok(Reply::Value(Value::Null));
        if !self.is_message || self.is_on_write || history.records.iter().any(found_nothing) {
            return false;
        }
        self.first_lookups.iter().any(|(key, call)| call.is_some_and(|call| may_be_empty(history, key, call)))
    }
}

/// Returns whether no operation on `key` returned before `time`, or the last one to do so removed a value.
fn may_be_empty(history: &History, key: &str, time: i64) -> bool {
    let key = history.keys.find(key);
    let earlier = history
        .records
        .iter()
        .filter(|record| Some(record.key.0) == key && record.returned().is_some_and(|end| end.0 < time));
    let previous = earlier.max_by_key(|record| record.end).map(|record| &record.operation);
    previous.is_none_or(|operation| *operation == Operation::Delete || returns_element(operation))
}

/// Returns whether a field is named like an error or its message, or lies in one that is.
pub(super) fn describes_error(path: &str) -> bool {
    const ENDINGS: [&str; 6] = ["error", "exception", "failure", "message", "msg", "reason"];
    let path = path.to_ascii_lowercase();
    path.split('.').any(|name| name.starts_with("err") || ENDINGS.iter().any(|ending| name.ends_with(ending)))
}

/// Adds the paths and the nodes of the members that may say why an operation did not succeed.
fn find_errors<'r>(members: &'r [Node<'r>], prefix: &str, errors: &mut Vec<(String, &'r Node<'r>)>) {
    for member in members.iter().filter(|member| member.flag().is_none() && !member.is_null()) {
        let path = [prefix, &member.name].concat();
        let is_error = describes_error(&path);
        let is_status =
            ["status", "outcome", "result"].iter().any(|name| member.name.eq_ignore_ascii_case(name));
        // An error with one member is kept whole, because serde writes the variant of an enum as that member's name.
        if member.children().len() > usize::from(is_error) {
            find_errors(member.children(), &(path + "."), errors);
        } else if (is_error || is_status) && !matches!(&*member.word(), "" | "0" | "{}") {
            errors.push((path, member));
        }
    }
}

/// Replaces with `*` what differs between occurrences of one error: the key, and words such as addresses and request IDs.
fn to_pattern(text: &str, key: &str) -> String {
    const MAX_DIGITS: usize = 4;
    let mut pattern: String = text.chars().take(MAX_LENGTH).collect();
    pattern.extend((pattern.len() < text.len()).then_some('*'));
    for (at, _) in pattern.clone().rmatch_indices(key).filter(|_| !key.is_empty()) {
        let is_in_word = pattern[..at].ends_with(char::is_alphanumeric)
            || pattern[at + key.len()..].starts_with(char::is_alphanumeric);
        if !is_in_word {
            pattern.replace_range(at..at + key.len(), "*");
        }
    }

    let is_id = |word: &str| word.bytes().filter(u8::is_ascii_digit).count() > MAX_DIGITS;
    let pattern =
        pattern.split(' ').map(|word| if is_id(word) { "*" } else { word }).collect::<Vec<_>>().join(" ");
    // A lone `*` would match every error.
    if pattern == "*" { text.to_owned() } else { pattern }
}
