//! Scenario errors and their source locations.

use anachron_vocabulary::Diagnostic;

use crate::path::Path;

/// The number of errors that are reported. Each holds a copy of its line, which may be the whole file.
pub(crate) const MAX_ERRORS: usize = 20;

/// An error in a scenario file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
#[error("{line}:{column} {path}: {diagnostic}")]
pub struct ScenarioError {
    /// The line number, starting at 1.
    pub line: usize,
    /// The column in characters, starting at 1.
    pub column: usize,
    /// The path of the offending value, such as `variants[1].strategy.name`, or `.` for the root.
    pub path: String,
    /// The problem, and any advice.
    pub diagnostic: Diagnostic,
    /// The text of the line.
    pub source_line: String,
}

impl ScenarioError {
    /// Creates an error for a field of a variant, for callers that validate strategies or anomaly names.
    ///
    /// `text` is a file that [`Scenario::parse`](crate::Scenario::parse) has accepted, and `subpath` is
    /// relative to the variant. If the field is absent, the error points to the closest enclosing value.
    pub fn in_variant(text: &str, variant: usize, subpath: &[&str], message: impl Into<Diagnostic>) -> Self {
        let variant = Path::default().field("variants").index(variant);
        let path = subpath.iter().fold(variant, |path, field| path.field(field));
        let Ok(mut tree) = crate::json::parse(text) else { return Self::at(text, 0, &path, message) };
        crate::canonical::canonicalize(&mut tree);
        let (offset, path) = tree.locate(&path);
        Self::at(text, offset, &path, message)
    }

    /// Creates an error at a byte offset of `text`.
    pub(crate) fn at(text: &str, offset: usize, path: &Path, message: impl Into<Diagnostic>) -> Self {
        let (line, column) = line_and_column(text, offset);
        let source_line = text.lines().nth(line - 1).unwrap_or_default().to_owned();
        Self { line, column, path: path.to_string(), diagnostic: message.into(), source_line }
    }
}

/// The errors in a scenario file, in source order. Never empty. If there are very many, the last has a hint that others are omitted.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{}", self.diagnostic())]
pub struct ScenarioErrors(Vec<ScenarioError>);

impl ScenarioErrors {
    /// Creates a list of errors.
    ///
    /// # Panics
    /// Panics if `errors` is empty.
    pub(crate) fn new(mut errors: Vec<ScenarioError>) -> Self {
        assert!(!errors.is_empty(), "a scenario was rejected without an error");
        anachron_sorted::by(&mut errors, Ord::cmp);
        errors.dedup();
        if errors.len() > MAX_ERRORS {
            errors.truncate(MAX_ERRORS);
            errors[MAX_ERRORS - 1].diagnostic.hints.push("further errors are not shown".to_owned());
        }
        Self(errors)
    }

    /// Iterates over the errors in source order.
    pub fn iter(&self) -> impl Iterator<Item = &ScenarioError> {
        self.0.iter()
    }

    /// Returns all errors with their positions, each of which starts a line.
    pub fn diagnostic(&self) -> Diagnostic {
        let located = self.iter().map(|ScenarioError { line, column, path, diagnostic, .. }| {
            diagnostic.clone().within(format_args!("{line}:{column} {path}"))
        });
        located.reduce(|all, next| all.followed_by("\n").followed_by(next)).unwrap_or_default()
    }

    /// Returns the first error.
    pub fn first(&self) -> &ScenarioError {
        &self.0[0]
    }
}

/// Converts a byte offset to a 1-based line and column (in characters). Lines end with `\n`, as in
/// [`str::lines`].
pub(crate) fn line_and_column(text: &str, offset: usize) -> (usize, usize) {
    let before = &text[..offset.min(text.len())];
    let line = before.matches('\n').count() + 1;
    let line_start = before.rfind('\n').map_or(0, |newline| newline + 1);
    (line, before[line_start..].chars().count() + 1)
}
