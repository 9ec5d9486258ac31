//! Writes down the mapping that the readers inferred for a file.
//!
//! Inference may depend on context that a rule cannot express. Each rule is therefore tested: it is printed as a rule only if
//! the file still yields the same history, and otherwise as a comment, which leaves that field to inference.

use std::fmt::Write as _;

use super::syntax::{quote_path, quote_value};
use crate::format::raw::RawModel;
use crate::format::verb::Verb;
use crate::format::{Note, ParseError, Parsed, ReadOptions, parse_with};

/// The rules that a reader has inferred. They are recorded only on request.
#[derive(Clone, Default, Debug)]
pub(in crate::format) struct Inferred(Option<Vec<(String, String)>>);

impl Inferred {
    pub(in crate::format) fn new(options: &ReadOptions) -> Self {
        Self(options.records_inference.then(Vec::new))
    }

    #[inline]
    pub(in crate::format) fn is_recording(&self) -> bool {
        self.0.is_some()
    }

    /// Records the left and the right side of a rule. An empty right side means that the left one is an entire rule.
    #[inline]
    fn push(&mut self, rule: impl FnOnce() -> (String, String)) {
        if let Some(rules) = &mut self.0 {
            let rule = rule();
            if !rules.contains(&rule) {
                rules.push(rule);
            }
        }
    }

    /// Records that `target` was found at `path`, for one kind of operation or for all.
    #[inline]
    pub(in crate::format) fn field(&mut self, verb: Option<Verb>, target: &str, path: &str) {
        self.push(|| {
            (verb.map_or_else(|| target.to_owned(), |verb| format!("{verb}.{target}")), quote_path(path))
        });
    }

    /// Records the operation that one of the file's words was taken for.
    #[inline]
    pub(in crate::format) fn operation(&mut self, verb: Verb, word: &str) {
        if self.is_recording() && verb.to_string() != word {
            self.push(|| (verb.to_string(), quote_value(word)));
        }
    }

    /// Records a rule that applies if the field at `path` passes `test`.
    #[inline]
    pub(in crate::format) fn condition(&mut self, rule: &str, path: &str, test: &str) {
        self.push(|| (format!("{rule} if {}{test}", quote_path(path)), String::new()));
    }

    pub(in crate::format) fn note(&self) -> Option<Note> {
        self.0.clone().map(Note::InferredRules)
    }
}

fn undeclared(parsed: &Parsed) -> impl Iterator<Item = &String> {
    parsed.notes.iter().flat_map(|note| if let Note::NotRead(paths) = note { &**paths } else { &[] })
}

/// Returns whether two readings of a file have the same verdict under any settings.
fn is_equivalent(a: &Parsed, b: &Parsed) -> bool {
    let decisive = |parsed: &Parsed| {
        let is_decisive = |note: &&Note| {
            matches!(note, Note::Unchecked(_) | Note::FailedCas(_) | Note::NoClock | Note::Bank)
        };
        parsed.notes.iter().filter(is_decisive).map(std::mem::discriminant).collect::<Vec<_>>()
    };
    a.history.records == b.history.records
        && a.history.keys.iter().eq(b.history.keys.iter())
        && a.initial_hint == b.initial_hint
        && decisive(a) == decisive(b)
}

/// Returns the text of a mapping that reads a file as `options` do, and declares every ignored field.
///
/// `unread` lists the fields that a custom model does not read.
///
/// # Errors
/// If the file cannot be read with `options`.
#[doc(hidden)]
pub fn propose_mapping(bytes: &[u8], options: &ReadOptions, unread: &[String]) -> Result<String, ParseError> {
    let options = ReadOptions { strict: false, ..options.clone() };
    let original = parse_with(bytes, &ReadOptions { records_inference: true, ..options.clone() })?;
    let mut rules: Vec<(&str, Vec<&str>)> = Vec::new();
    for (left, right) in original
        .notes
        .iter()
        .flat_map(|note| if let Note::InferredRules(rules) = note { &**rules } else { &[] })
    {
        match rules.iter_mut().find(|(known, _)| known == left) {
            Some((_, alternatives)) => alternatives.push(right),
            None => rules.push((left, vec![right])),
        }
    }
    let format = |(left, right): &(&str, Vec<&str>)| {
        if right == &[""] { format!("{left}\n") } else { format!("{left} = {}\n", right.join(" or ")) }
    };
    let rules: Vec<String> = rules.iter().map(format).collect();

    let mut paths: Vec<&String> = undeclared(&original).collect();
    paths.extend(unread.iter().filter(|path| !undeclared(&original).any(|known| known == *path)));
    let ignored =
        paths.iter().fold(String::new(), |text, path| text + "ignore = " + &quote_path(path) + "\n");
    let declared = options.names.to_string();
    // Raw operations include their ignored fields, so declaring those would make the histories differ.
    let is_raw = RawModel::of(&original.history).is_some();
    let holds = |inferred: &str| {
        let text = format!("{declared}{inferred}{}\n", if is_raw { "" } else { &ignored });
        let reread = text
            .parse()
            .ok()
            .and_then(|names| parse_with(bytes, &ReadOptions { names, ..options.clone() }).ok());
        reread.is_some_and(|reread| {
            is_equivalent(&original, &reread)
                && undeclared(&reread).all(|path| is_raw && paths.contains(&path))
        })
    };
    let (mut accepted, mut comments) = (rules.concat(), String::new());
    if !holds(&accepted) {
        accepted.clear();
        for rule in &rules {
            if holds(&format!("{accepted}{rule}")) {
                accepted += rule;
            } else {
                comments = comments + "# " + rule;
            }
        }
    }
    for note in original
        .notes
        .iter()
        .filter(|note| matches!(note, Note::ResultsAs { .. } | Note::Empty(_) | Note::OneAndZero))
    {
        writeln!(comments, "# {note}").expect("writing to a String cannot fail");
    }
    let sections = [
        ("Declared", declared),
        ("Inferred", accepted),
        ("Left to inference", comments),
        ("Not checked", ignored),
    ];
    let sections: Vec<String> = sections
        .iter()
        .filter(|(_, text)| !text.is_empty())
        .map(|(title, text)| format!("# {title}\n{text}"))
        .collect();
    Ok(if sections.is_empty() {
        "# The file has only standard names, and needs no mapping.\n".to_owned()
    } else {
        sections.join("\n")
    })
}
