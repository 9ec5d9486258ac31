//! A notebook of mistakes.

use std::fmt::Display;

use anachron_vocabulary::{VirtualDuration, VirtualTime};

use crate::ScenarioError;
use crate::json::{self, DecodeError, Kind, Member, Node, shortened};
use crate::nearest::unknown_field;
use crate::path::Path;

/// Collects what is wrong, each with its place.
pub(crate) struct Check<'a> {
    text: &'a str,
    tree: &'a Node,
    mistakes: Vec<Mistake>,
}

/// What is wrong, and whether the published schema says so too.
pub(crate) type Mistake = (ScenarioError, bool);

impl<'a> Check<'a> {
    pub(crate) fn new(text: &'a str, tree: &'a Node) -> Self {
        Self { text, tree, mistakes: Vec::new() }
    }

    /// All mistakes.
    pub(crate) fn finish(self) -> Vec<Mistake> {
        self.mistakes
    }

    /// How many mistakes were noted so far.
    pub(crate) fn count(&self) -> usize {
        self.mistakes.len()
    }

    /// Forgets the mistakes noted after the first so many.
    pub(crate) fn forget_after(&mut self, count: usize) {
        self.mistakes.truncate(count);
    }

    /// Notes a mistake of sense at the value that `path` names: one that no schema can see, such as an unknown name.
    pub(crate) fn error(&mut self, path: &Path, message: impl Display) {
        self.report(path, &message, false);
    }

    /// Notes a mistake within the text that `path` names, so many bytes behind its beginning.
    pub(crate) fn error_within(&mut self, path: &Path, at: usize, message: String) {
        let offset = json::offset_in_string(self.text, self.tree.find(path).0, at);
        self.note(offset, path, message, false);
    }

    /// Notes a mistake of form at the value that `path` names. The published schema refuses it, too.
    pub(crate) fn form(&mut self, path: &Path, message: impl Display) {
        self.report(path, &message, true);
    }

    /// Notes why the value at `path` is not of its type.
    pub(crate) fn misread(&mut self, path: &Path, error: DecodeError) {
        let (offset, inner, message) = error.into_parts();
        self.note(offset, &path.join(inner), message, true);
    }

    /// Notes a field that does not belong here.
    pub(crate) fn unknown_field(&mut self, path: &Path, member: &Member, known: &[&str]) {
        self.note(member.key_start, &path.field(&member.key), unknown_field(&member.key, known), true);
    }

    /// Records an error at `path`, unless it may only be the consequence of a value that failed to decode.
    fn report(&mut self, path: &Path, message: &dyn Display, of_form: bool) {
        if !self.tree.get(path).is_some_and(|node| node.rejected || node.has_rejected_child()) {
            self.note(self.tree.find(path).0, path, message.to_string(), of_form);
        }
    }

    fn note(&mut self, offset: usize, path: &Path, message: String, of_form: bool) {
        let (_, written) = self.tree.find(path);
        self.mistakes.push((ScenarioError::at(self.text, offset, &written, message), of_form));
    }

    /// Returns whether a top-level field, or any value inside it, failed to decode.
    pub(crate) fn is_incomplete(&self, field: &str) -> bool {
        self.top(field).is_some_and(Node::has_rejections)
    }

    /// Returns whether the source text has this top-level field.
    pub(crate) fn is_explicit(&self, field: &str) -> bool {
        self.tree.has_explicit_field(field)
    }

    /// The value of a field at the top, if it is there.
    pub(crate) fn top(&self, field: &str) -> Option<&'a Node> {
        self.tree.field(field)
    }

    /// The items of a list.
    pub(crate) fn items(&mut self, path: &Path, node: &'a Node) -> &'a [Node] {
        if let Kind::Array(items) = &node.kind {
            return items;
        }
        self.form(path, format!("expected an array, found {}", node.describe()));
        &[]
    }

    /// A text must say something.
    pub(crate) fn not_blank(&mut self, path: &Path, text: &str) {
        if text.trim().is_empty() {
            self.form(path, "the string must not be blank");
        }
    }

    /// A name such as `stale-read-2`: it is typed in commands and is part of file names.
    pub(crate) fn kebab_case(&mut self, path: &Path, name: &str) {
        if !is_kebab_case(name) {
            self.form(
                path,
                format!(
                    "invalid name `{}`\nhint: use kebab-case: up to 80 lowercase letters, digits and single hyphens",
                    shortened(name)
                ),
            );
        }
    }

    /// A name of a node, a client or an object: short and without anything that would need quotes in a picture.
    pub(crate) fn plain_name(&mut self, path: &Path, name: &str) {
        let plain = !name.is_empty()
            && name.chars().count() <= 40
            && name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
        if !plain {
            let name = shortened(name);
            self.error(
                path,
                format!("invalid name `{name}`\nhint: use up to 40 letters, digits, `-`, `_` and `.`"),
            );
        }
    }

    /// A whole number must lie within bounds.
    pub(crate) fn between(&mut self, path: &Path, number: i32, least: i32, most: i32) {
        if number < least || number > most {
            self.form(path, format!("expected an integer from {least} to {most}, found {number}"));
        }
    }

    /// A duration must be above zero.
    pub(crate) fn positive(&mut self, path: &Path, duration: VirtualDuration) {
        if duration == VirtualDuration::ZERO {
            self.form(path, "the duration must be greater than zero");
        }
    }

    /// A moment must come before the story's end.
    pub(crate) fn before_end(&mut self, path: &Path, at: VirtualTime, duration: VirtualDuration) {
        if at.0 >= duration.0 && duration > VirtualDuration::ZERO {
            self.error(path, format!("{at} is not before the end of the scenario at {duration}\nhint: use an earlier time or increase `duration`"));
        }
    }

    /// An end must come after its beginning and not after the story's end.
    pub(crate) fn ends_after(
        &mut self,
        path: &Path,
        at: VirtualTime,
        end: VirtualTime,
        duration: VirtualDuration,
    ) {
        if end <= at {
            self.error(path, format!("the end time ({end}) must be after the start time ({at})"));
        } else if end.0 > duration.0 && duration > VirtualDuration::ZERO {
            self.error(path, format!("{end} is after the end of the scenario at {duration}\nhint: use an earlier time or increase `duration`"));
        }
    }
}

/// Returns whether `name` has the form `stale-read-2` and is at most 80 bytes long.
pub(crate) fn is_kebab_case(name: &str) -> bool {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    name.split('-').all(is_word) && name.len() <= 80
}
