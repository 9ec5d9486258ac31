//! Error collection and shared validation helpers.

use anachron_vocabulary::{Diagnostic, VirtualDuration, VirtualTime};

use crate::ScenarioError;
use crate::error::MAX_ERRORS;
use crate::json::{self, DecodeError, Kind, Member, Node, excerpt};
use crate::path::Path;
use crate::suggest::unknown_field;

/// The parsed file and the errors found in it so far.
pub(crate) struct Context<'a> {
    text: &'a str,
    tree: &'a Node,
    diagnostics: Vec<ClassifiedError>,
    /// The number of errors, including those beyond [`MAX_DIAGNOSTICS`].
    count: usize,
}

/// The number of errors that are kept. It exceeds the number that are shown, because some may be duplicates.
pub(crate) const MAX_DIAGNOSTICS: usize = 2 * MAX_ERRORS;

/// An error, and whether the JSON schema also rejects the file for it.
pub(crate) type ClassifiedError = (ScenarioError, bool);

impl<'a> Context<'a> {
    pub(crate) fn new(text: &'a str, tree: &'a Node) -> Self {
        Self { text, tree, diagnostics: Vec::new(), count: 0 }
    }

    /// Returns the recorded errors.
    pub(crate) fn finish(self) -> Vec<ClassifiedError> {
        self.diagnostics
    }

    /// Returns the number of errors recorded so far.
    pub(crate) fn error_count(&self) -> usize {
        self.count
    }

    /// Discards all but the first `count` errors.
    pub(crate) fn truncate_errors(&mut self, count: usize) {
        self.diagnostics.truncate(count);
        self.count = self.count.min(count);
    }

    /// Records a semantic error at `path`: one that the schema need not detect, such as an unknown name.
    pub(crate) fn error(&mut self, path: &Path, message: impl Into<Diagnostic>) {
        self.report(path, message.into(), false);
    }

    /// Records an error at byte offset `at` within the string at `path`.
    pub(crate) fn error_in_string(&mut self, path: &Path, at: usize, message: Diagnostic) {
        let offset = json::offset_in_string(self.text, self.tree.locate(path).0, at);
        self.push(offset, path, message, false);
    }

    /// Records an error at `path` that the JSON schema also detects.
    pub(crate) fn schema_error(&mut self, path: &Path, message: impl Into<Diagnostic>) {
        self.report(path, message.into(), true);
    }

    /// Records that the value at `path` failed to decode.
    pub(crate) fn decode_error(&mut self, path: &Path, error: DecodeError) {
        let (offset, inner, message) = error.into_parts();
        self.push(offset, &path.join(inner), message, true);
    }

    /// Records an unknown field.
    pub(crate) fn unknown_field(&mut self, path: &Path, member: &Member, known: &[&str]) {
        self.push(member.key_start, &path.field(&member.key), unknown_field(&member.key, known), true);
    }

    /// Records an error at `path`, unless that value or one of its children failed to decode. This avoids
    /// cascading errors.
    fn report(&mut self, path: &Path, message: Diagnostic, is_schema_error: bool) {
        if self.count >= MAX_DIAGNOSTICS {
            self.count += 1;
        } else if !self.tree.get(path).is_some_and(|node| node.rejected || node.has_rejected_child()) {
            self.push(self.tree.locate(path).0, path, message, is_schema_error);
        }
    }

    fn push(&mut self, offset: usize, path: &Path, message: Diagnostic, is_schema_error: bool) {
        self.count += 1;
        if self.count > MAX_DIAGNOSTICS {
            return;
        }
        let (_, source_path) = self.tree.locate(path);
        self.diagnostics.push((ScenarioError::at(self.text, offset, &source_path, message), is_schema_error));
    }

    /// Returns whether a top-level field, or any value inside it, failed to decode.
    pub(crate) fn is_incomplete(&self, field: &str) -> bool {
        self.root_field(field).is_some_and(Node::has_rejections)
    }

    /// Returns whether the source text has this top-level field.
    pub(crate) fn is_explicit(&self, field: &str) -> bool {
        self.tree.has_explicit_field(field)
    }

    /// Returns the value of a top-level field.
    pub(crate) fn root_field(&self, field: &str) -> Option<&'a Node> {
        self.tree.field(field)
    }

    /// Returns the elements of an array. For any other value, records an error and returns an empty slice.
    pub(crate) fn expect_array(&mut self, path: &Path, node: &'a Node) -> &'a [Node] {
        if let Kind::Array(items) = &node.kind {
            return items;
        }
        self.schema_error(path, format!("expected an array, found {}", node.describe()));
        &[]
    }

    /// Checks that a string is not blank.
    pub(crate) fn check_not_blank(&mut self, path: &Path, text: &str) {
        if text.trim().is_empty() {
            self.schema_error(path, "the string must not be blank");
        }
    }

    /// Checks that a name is in kebab-case, like `stale-read-2`, because it appears in commands and file names.
    pub(crate) fn check_kebab_case(&mut self, path: &Path, name: &str) {
        if !is_kebab_case(name) {
            self.schema_error(
                path,
                Diagnostic::new(format!("invalid name `{}`", excerpt(name)))
                    .with_hint("use kebab-case: up to 80 lowercase letters, digits and single hyphens"),
            );
        }
    }

    /// Checks that the name of a node, client or key is short and needs no quoting in a diagram.
    pub(crate) fn check_name(&mut self, path: &Path, name: &str) {
        let is_valid = !name.is_empty()
            && name.chars().count() <= 40
            && name.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c));
        if !is_valid {
            let name = excerpt(name);
            self.error(
                path,
                Diagnostic::new(format!("invalid name `{name}`"))
                    .with_hint("use up to 40 letters, digits, `-`, `_` and `.`"),
            );
        }
    }

    /// Checks that `number` is in `min..=max`.
    pub(crate) fn check_range(&mut self, path: &Path, number: i32, min: i32, max: i32) {
        if number < min || number > max {
            self.schema_error(path, format!("expected an integer from {min} to {max}, found {number}"));
        }
    }

    /// Checks that a duration is greater than zero.
    pub(crate) fn check_positive(&mut self, path: &Path, duration: VirtualDuration) {
        if duration == VirtualDuration::ZERO {
            self.schema_error(path, "the duration must be greater than zero");
        }
    }

    /// Checks that `at` is before the end of the scenario.
    pub(crate) fn check_before_end(&mut self, path: &Path, at: VirtualTime, duration: VirtualDuration) {
        if at.0 >= duration.0 && duration > VirtualDuration::ZERO {
            self.error(
                path,
                Diagnostic::new(format!("{at} is not before the end of the scenario at {duration}"))
                    .with_hint("use an earlier time or increase `duration`"),
            );
        }
    }

    /// Checks that `end` is after the start time `at` and no later than the end of the scenario.
    pub(crate) fn check_end_time(
        &mut self,
        path: &Path,
        at: VirtualTime,
        end: VirtualTime,
        duration: VirtualDuration,
    ) {
        if end <= at {
            self.error(path, format!("the end time ({end}) must be after the start time ({at})"));
        } else if end.0 > duration.0 && duration > VirtualDuration::ZERO {
            self.error(
                path,
                Diagnostic::new(format!("{end} is after the end of the scenario at {duration}"))
                    .with_hint("use an earlier time or increase `duration`"),
            );
        }
    }
}

/// Returns whether `name` is in kebab-case, like `stale-read-2`, and is at most 80 bytes long.
pub(crate) fn is_kebab_case(name: &str) -> bool {
    let is_word =
        |word: &str| !word.is_empty() && word.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit());
    name.split('-').all(is_word) && name.len() <= 80
}
