//! Reads the fields of a JSON object, and collects a message for every problem instead of stopping at the first.

use std::cell::RefCell;
use std::fmt::Display;
use std::ops::RangeInclusive;

use anachron_report::Style;
use anachron_report::text::sanitize;
use anachron_scenario::nearest;
use serde_json::{Map, Value as Json};

/// The maximum number of characters of an invalid value that a message quotes.
const MAX_QUOTED: usize = 40;

/// The problems found in one file.
pub(super) struct Problems {
    file: String,
    messages: RefCell<Vec<String>>,
}

impl Problems {
    pub(super) fn new(file: String) -> Self {
        Self { file, messages: RefCell::default() }
    }

    /// Records a problem with the value at `path`. The message may end with hints.
    pub(super) fn add(&self, path: &str, message: impl Display) {
        let location = if path.is_empty() { self.file.clone() } else { format!("{}: {path}", self.file) };
        self.messages.borrow_mut().push(format!("{location}: {message}"));
    }

    pub(super) fn into_messages(self) -> Vec<String> {
        self.messages.into_inner()
    }
}

/// A JSON object. Each getter returns `None` if the field is absent or invalid, and reports the latter.
pub(super) struct Fields<'a> {
    object: &'a Map<String, Json>,
    path: String,
    problems: &'a Problems,
}

impl<'a> Fields<'a> {
    /// Wraps the object at `path`, and reports each field that is not in `known`. If `value` is not an object,
    /// reports that and returns `None`.
    pub(super) fn new(value: &'a Json, path: String, known: &[&str], problems: &'a Problems) -> Option<Self> {
        let Some(object) = value.as_object() else {
            problems.add(&path, mismatch("an object", value));
            return None;
        };
        for name in object.keys().filter(|name| !known.contains(&name.as_str())) {
            let hint = match nearest(name, known.iter().copied()) {
                Some(intended) => format!("did you mean `{intended}`?"),
                None if ["bin", "program", "command", "args", "arguments"].contains(&name.as_str()) => {
                    "a suite cannot set the program or its arguments; pass them on the command line, with `--bin`".to_owned()
                }
                None => format!("valid fields are {}", known.join(", ")),
            };
            problems.add(&path, format!("unknown field `{}`\nhint: {hint}", excerpt(name)));
        }
        Some(Self { object, path, problems })
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.object.contains_key(name)
    }

    /// Reports each of these fields that is absent.
    pub(super) fn require(&self, names: &[&str]) {
        for name in names.iter().filter(|name| !self.has(name)) {
            self.reject_object(format!("missing field `{name}`"));
        }
    }

    /// Reports a problem with the object as a whole.
    pub(super) fn reject_object(&self, message: impl Display) {
        self.problems.add(&self.path, message);
    }

    /// Reports a problem with a field.
    pub(super) fn reject(&self, name: &str, message: impl Display) {
        self.problems.add(&self.path_of(name), message);
    }

    fn path_of(&self, name: &str) -> String {
        if self.path.is_empty() { name.to_owned() } else { format!("{}.{name}", self.path) }
    }

    /// Returns a field if `convert` accepts it. `expected` describes the values that it accepts.
    pub(super) fn get<T>(
        &self,
        name: &str,
        expected: &str,
        convert: impl FnOnce(&'a Json) -> Option<T>,
    ) -> Option<T> {
        let value = self.object.get(name)?;
        let converted = convert(value);
        if converted.is_none() {
            self.reject(name, mismatch(expected, value));
        }
        converted
    }

    pub(super) fn object(&self, name: &str, known: &[&str]) -> Option<Self> {
        Self::new(self.object.get(name)?, self.path_of(name), known, self.problems)
    }

    pub(super) fn text(&self, name: &str) -> Option<&'a str> {
        self.get(name, "a non-empty string", |value| value.as_str().filter(|text| !text.is_empty()))
    }

    pub(super) fn texts(&self, name: &str) -> Option<Vec<&'a str>> {
        self.get(name, "an array of strings", |value| value.as_array()?.iter().map(Json::as_str).collect())
    }

    pub(super) fn integer(&self, name: &str, range: RangeInclusive<u32>) -> Option<u32> {
        let expected = format!("an integer from {} to {}", range.start(), range.end());
        self.get(name, &expected, |value| {
            u32::try_from(value.as_u64()?).ok().filter(|number| range.contains(number))
        })
    }

    pub(super) fn number(&self, name: &str, range: RangeInclusive<f64>) -> Option<f64> {
        let expected = format!("a number from {} to {}", range.start(), range.end());
        self.get(name, &expected, |value| value.as_f64().filter(|number| range.contains(number)))
    }

    /// Returns the entry of `table` that a field names.
    pub(super) fn choice<T: Copy>(
        &self,
        name: &str,
        table: &[(&'static str, T)],
    ) -> Option<(&'static str, T)> {
        self.look_up(name, self.text(name)?, table)
    }

    /// Returns the entry of `table` for `word`. If there is none, reports a problem with the field `name`.
    pub(super) fn look_up<T: Copy>(
        &self,
        name: &str,
        word: &str,
        table: &[(&'static str, T)],
    ) -> Option<(&'static str, T)> {
        let entry = table.iter().find(|(known, _)| *known == word).copied();
        if entry.is_none() {
            let known: Vec<&str> = table.iter().map(|(known, _)| *known).collect();
            self.reject(
                name,
                format!("unknown value `{}`\nhint: choose from {}", excerpt(word), known.join(", ")),
            );
        }
        entry
    }
}

fn mismatch(expected: &str, found: &Json) -> String {
    format!("expected {expected}, found `{}`", excerpt(&found.to_string()))
}

fn excerpt(text: &str) -> String {
    let start: String = text.chars().take(MAX_QUOTED).collect();
    let ellipsis = if start.len() < text.len() { "…" } else { "" };
    sanitize(&start, Style::default()) + ellipsis
}
