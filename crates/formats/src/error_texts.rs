//! Collects the errors that operations ended with, and finds those that may mean "the key has no value".
//!
//! ```text
//! get → "redis: nil"              its words suggest a missing key
//! get → "E1042"                   it is opaque: only reads have it, and its words say nothing
//! get → "connection refused"      an unknown outcome
//! ```
//!
//! Many client libraries report a missing key as an error, and no list of their texts is complete. If such an error counted
//! only as an unknown outcome, a lost write would pass. It is therefore an [`Ambiguity`]. So is an opaque error, if the
//! file has no other way to report a missing key. Every error is quoted in a note.

use anachron_sorted::SortedMap;
use anachron_syntax::node::Node;

use super::Note;
use super::ambiguity::{Ambiguity, Effect, Interpretation};
use super::error_words::{suggests_absence, suggests_trouble};
use super::naming::{NOT_FOUND, Naming, quote_value};
use super::verb::{ResultShape, Verb};

/// The number of distinct errors that are remembered. As many again are admitted if their words suggest a missing key.
const MAX_ERRORS: usize = 128;

/// Up to this many errors are separate ambiguities. More share one, because each takes a check of its own.
const MAX_SEPARATE: usize = 3;

/// The number of characters of an error that are examined.
const MAX_LENGTH: usize = 200;

/// What a file has shown about one error.
#[derive(Clone, Default, Debug)]
#[allow(clippy::struct_excessive_bools)] // each is a separate observation
struct Evidence {
    /// The name of the field and the text, where the error first appeared.
    field: String,
    text: String,
    /// Whether it was the longest of an operation's texts. The others may only name a class of errors.
    is_message: bool,
    /// Whether a lookup or a delete has had it. Some stores report an error if the key of a delete does not exist.
    may_need_key: bool,
    /// Whether an update that does not need its key to exist may have had it.
    may_be_on_write: bool,
}

/// The distinct errors of a file, by their patterns.
#[derive(Clone, Default, Debug)]
pub(super) struct ErrorTexts(SortedMap<String, Evidence>);

impl ErrorTexts {
    /// Records the errors among the `members` of a response that did not succeed. Its `verb` is `None` if it does not name its
    /// operation. Returns whether it is a lookup that found nothing, according to the mapping.
    pub(super) fn observe(
        &mut self,
        members: &[Node<'_>],
        key: &str,
        verb: Option<Verb>,
        has_returned: bool,
        naming: &Naming,
    ) -> bool {
        let is_delete = verb == Some(Verb::Delete);
        let may_need_key = has_returned && (is_delete || verb.is_none_or(Verb::is_lookup));
        let mut errors = Vec::new();
        find_errors(members, "", &mut errors);
        if may_need_key && errors.iter().any(|(_, node)| naming.is_not_found(&node.word())) {
            return !is_delete;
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

            let evidence = self.0.entry(pattern).or_insert_with(|| Evidence {
                field,
                text: text.chars().take(MAX_LENGTH).collect(),
                ..Evidence::default()
            });
            evidence.is_message |= Some(text.len()) == longest && describes_error(&evidence.field);
            evidence.may_need_key |= may_need_key;
            evidence.may_be_on_write |=
                !is_delete && verb.is_none_or(|verb| verb.result_shape() == ResultShape::Ack);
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

    /// Returns the readings of the errors whose words suggest a missing key, or else of the opaque ones, unless the file
    /// `reports_misses` in another way.
    pub(super) fn ambiguities(
        &self,
        reports_misses: impl FnOnce() -> bool,
        naming: &Naming,
    ) -> Vec<Ambiguity> {
        // With `unknown = *`, the user has declared every error.
        let errors = self.0.iter().filter(|_| naming.other_outcome().is_none());
        let mut suspects: Vec<_> = errors.clone().filter(|&error| reads_like_a_miss(error)).collect();
        if suspects.is_empty() && errors.clone().any(is_opaque) && !reports_misses() {
            suspects.extend(errors.filter(|&error| is_opaque(error)));
        }

        let groups = suspects.chunks(if suspects.len() > MAX_SEPARATE { suspects.len() } else { 1 });
        let describe = |group: &[(&String, &Evidence)]| {
            let first = group[0].1;
            let patterns: Vec<String> = group.iter().map(|(pattern, _)| quote_value(pattern)).collect();
            let interpretation = |meaning: &str, target: &str| {
                let premise = format!("the error {:?} means {meaning}", first.text);
                Interpretation::new(premise, format!("{target}={}", patterns.join(" or ")))
            };
            Ambiguity {
                field: first.field.clone(),
                assumed: interpretation("an unknown outcome", "unknown"),
                other: interpretation("that no value was found", NOT_FOUND),
                effect: Effect::Stricter,
            }
        };
        groups.map(describe).collect()
    }
}

/// Returns whether the words of an error suggest a missing key, and an operation that needs its key had it.
fn reads_like_a_miss((pattern, evidence): (&String, &Evidence)) -> bool {
    evidence.may_need_key && suggests_absence(pattern)
}

/// Returns whether only lookups and deletes have an error, and its words say nothing.
fn is_opaque((pattern, evidence): (&String, &Evidence)) -> bool {
    evidence.is_message && evidence.may_need_key && !evidence.may_be_on_write && !suggests_trouble(pattern)
}

/// Returns whether a field is named like an error, its code or its message, or lies in one that is.
pub(super) fn describes_error(path: &str) -> bool {
    const ENDINGS: [&str; 6] = ["error", "exception", "failure", "message", "msg", "reason"];
    let path = path.to_ascii_lowercase();
    path.split('.').any(|name| {
        name == "code" || name.starts_with("err") || ENDINGS.iter().any(|ending| name.ends_with(ending))
    })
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
pub(super) fn to_pattern(text: &str, key: &str) -> String {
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
