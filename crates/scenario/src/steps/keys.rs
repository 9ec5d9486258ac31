//! Checks the keys of a script against each other, so that a stray word does not become a key of its own.

use std::collections::BTreeMap;

use super::operations::PROTOCOL_STATE;
use super::words::{LineError, Word, Words, quote};
use crate::suggest::{join_or, nearest};

/// The nouns that the grammar or its user may put before a key, or in place of one.
const KEY_NOUNS: [&str; 3] = ["key", "lock", "value"];

/// The nouns that refer to another key if they follow `the`.
const TYPE_NOUNS: [&str; 10] =
    ["register", "variable", "counter", "queue", "list", "set", "data", "object", "item", "result"];

/// The nouns that stand for a node if they follow `to`.
const NODE_NOUNS: [&str; 12] = [
    "leader",
    "primary",
    "follower",
    "followers",
    "backup",
    "backups",
    "replica",
    "replicas",
    "node",
    "nodes",
    "server",
    "servers",
];

/// The number of keys that a hint lists.
const MAX_LISTED: usize = 5;

/// What an operation does with a key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Access {
    /// It needs what another line has put there, as a read or a release does.
    Uses,
    Updates,
}

/// The place of a key in a line.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    BeforeEquals,
    AfterVerb,
    AfterPreposition,
}

/// One occurrence of a key.
#[derive(Clone, Copy)]
pub(super) struct KeyUse<'l> {
    pub(super) word: Word<'l>,
    pub(super) access: Access,
    pub(super) place: Place,
    pub(super) has_article: bool,
}

impl<'l> KeyUse<'l> {
    fn name(&self) -> &'l str {
        self.word.quoted().unwrap_or(self.word.text)
    }

    /// Returns whether the word can be nothing but a key.
    fn is_explicit(&self) -> bool {
        self.place == Place::BeforeEquals || self.word.quoted().is_some()
    }
}

/// How the whole script uses a key.
#[derive(Default)]
struct Usage {
    index: usize,
    count: usize,
    is_explicit: bool,
    is_updated: bool,
    occurs_without_article: bool,
}

/// The keys of a script. Spellings that differ only in letter case name the same key.
#[derive(Default)]
pub(super) struct Keys {
    /// The first spelling of each.
    pub(super) names: Vec<String>,
    usage: BTreeMap<String, Usage>,
}

impl Keys {
    pub(super) fn declare(&mut self, key: KeyUse<'_>) {
        let usage = self.usage.entry(key.name().to_ascii_lowercase()).or_insert_with(|| {
            self.names.push(key.name().to_owned());
            Usage { index: self.names.len() - 1, ..Usage::default() }
        });
        usage.count += 1;
        usage.is_explicit |= key.is_explicit();
        usage.is_updated |= key.access != Access::Uses;
        usage.occurs_without_article |= !key.has_article;
    }

    /// Returns the first spelling of a key, if the script has it.
    pub(super) fn find(&self, name: &str) -> Option<&str> {
        Some(&self.names[self.usage.get(&name.to_ascii_lowercase())?.index])
    }

    pub(super) fn is_updated(&self, name: &str) -> bool {
        self.usage.get(&name.to_ascii_lowercase()).is_some_and(|usage| usage.is_updated)
    }

    /// Returns whether some line has a key in quotes or before `=`.
    pub(super) fn is_explicit(&self, name: &str) -> bool {
        self.usage.get(&name.to_ascii_lowercase()).is_some_and(|usage| usage.is_explicit)
    }

    /// Returns the key of an operation that names none: the script's only one, or else the default.
    pub(super) fn implied(&self, verb: Word<'_>) -> Result<Option<&str>, LineError> {
        match &self.names[..] {
            [] => Ok(None),
            [only] => Ok(Some(only)),
            _ => Err(verb.error("the step does not say which key it is about").with_hints(self.hint(""))),
        }
    }

    /// Returns the name of a declared key, unless the word is more likely to mean something else.
    pub(super) fn resolve(
        &self,
        key: KeyUse<'_>,
        words: &Words<'_>,
        nodes: &[String],
    ) -> Result<&str, LineError> {
        let (word, name) = (key.word, key.name());
        let usage = &self.usage[&name.to_ascii_lowercase()];
        let is_node = nodes.iter().any(|node| node == name);
        if is_node && name.ends_with(|c: char| c.is_ascii_digit()) {
            return Err(word
                .error(format!("`{name}` is a node, not a key"))
                .with_hint(format!("name the key, and add `at {name}`")));
        }

        let has_others = self.names.len() > 1;
        let is_noun = word.is_any(&KEY_NOUNS) || word.is_any(&TYPE_NOUNS) && !usage.occurs_without_article;
        let problem = if usage.is_explicit {
            None
        } else if word.value().is_number() {
            Some("is a number, not a key")
        } else if key.place == Place::AfterPreposition && (is_node || word.is_any(&NODE_NOUNS)) {
            Some("stands for a node, not a key")
        } else if has_others && is_noun {
            Some("does not say which key it is")
        } else if word.may_be_adverb() && (usage.count == 1 || !usage.is_updated) {
            Some("looks like an adverb, and no other line updates such a key")
        } else if has_others && key.access == Access::Uses && usage.count == 1 && self.is_stray(name) {
            Some("is a key that no other line names")
        } else {
            None
        };
        let Some(problem) = problem else { return Ok(&self.names[usage.index]) };

        let excerpt = word.excerpt();
        let error = word
            .error(format!("`{excerpt}` {problem}"))
            .with_hints(self.hint(name))
            .with_hint(format!("if it is the name of a key, write it in quotes: `\"{excerpt}\"`"));
        let intended =
            if self.names.len() == 2 { self.others(name).next() } else { nearest(name, self.others(name)) };
        Err(error.with_repairs(intended.map(|intended| words.replaced(word, word, intended))))
    }

    /// Returns whether the only use of a name is more likely a mistake than a read of a key that was never written. That is so for
    /// a misspelling of another key, and for an English word among keys such as `X`, as in `B reads stale`.
    fn is_stray(&self, name: &str) -> bool {
        is_english_word(name)
            && (!self.others(name).any(is_english_word) || nearest(name, self.others(name)).is_some())
    }

    fn others(&self, name: &str) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str).filter(move |other| !other.eq_ignore_ascii_case(name))
    }

    /// Returns a hint that lists the keys other than `except`, if there are any.
    pub(super) fn hint(&self, except: &str) -> Option<String> {
        let others: Vec<&str> = self.others(except).take(MAX_LISTED).collect();
        (!others.is_empty()).then(|| format!("the script uses {}", join_or(others)))
    }
}

fn is_english_word(name: &str) -> bool {
    name.len() > 1 && name.bytes().all(|byte| byte.is_ascii_lowercase())
}

/// Formats a key for a place other than before `=`, so that it is read as the same key.
pub(super) fn echo(name: &str, key: Option<KeyUse<'_>>, nodes: &[String]) -> String {
    let word = Word::new(name);
    let is_ambiguous = [&KEY_NOUNS[..], &NODE_NOUNS, &PROTOCOL_STATE].iter().any(|nouns| word.is_any(nouns))
        || nodes.iter().any(|node| node == name);
    let needs_quotes =
        key.is_some_and(|key| key.word.quoted().is_some() || key.is_explicit() && is_ambiguous);
    if needs_quotes || !word.is_plain() { quote(name) } else { name.to_owned() }
}
