//! Collects the errors in a cluster file, with their positions.

use std::ops::Range;

use anachron_scenario::{ScenarioError, nearest, parse_duration};
use anachron_vocabulary::{Diagnostic, VirtualDuration};
use toml::Spanned;

const MAX_DURATION: VirtualDuration = VirtualDuration::secs(24 * 3_600);

/// Collects the errors in a file.
pub(super) struct Diagnostics<'a> {
    text: &'a str,
    errors: Vec<ScenarioError>,
}

impl<'a> Diagnostics<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        Self { text, errors: Vec::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.errors.is_empty()
    }

    /// Returns the errors in the order of the file.
    pub(super) fn finish(mut self) -> Vec<ScenarioError> {
        anachron_sorted::by_key(&mut self.errors, |error| (error.line, error.column));
        self.errors
    }

    pub(super) fn add(&mut self, span: Range<usize>, problem: impl Into<Diagnostic>) {
        let (before, after) = self.text.split_at(self.text.floor_char_boundary(span.start));
        let start_of_line = before.rsplit('\n').next().unwrap_or_default();
        self.errors.push(ScenarioError {
            line: before.matches('\n').count() + 1,
            column: start_of_line.chars().count() + 1,
            path: ".".to_owned(),
            diagnostic: problem.into(),
            source_line: start_of_line.to_owned() + after.lines().next().unwrap_or_default(),
        });
    }

    /// Converts a value, or records why it cannot be converted.
    pub(super) fn convert<T, U>(
        &mut self,
        value: Option<&Spanned<T>>,
        convert: impl FnOnce(&T) -> Result<U, Diagnostic>,
    ) -> Option<U> {
        let value = value?;
        convert(value.get_ref()).map_err(|message| self.add(value.span(), message)).ok()
    }

    pub(super) fn duration(
        &mut self,
        value: Option<&Spanned<String>>,
        minimum: VirtualDuration,
    ) -> Option<VirtualDuration> {
        self.convert(value, |text| match parse_duration(text)? {
            duration if (minimum..=MAX_DURATION).contains(&duration) => Ok(duration),
            _ => Err(format!("the duration must be between {minimum} and 24 hours").into()),
        })
    }
}

/// Returns the choice called `name`, or a message that lists the choices.
pub(super) fn choose<'a, T>(
    kind: &str,
    name: &str,
    choices: impl IntoIterator<Item = (&'a str, T)>,
) -> Result<T, Diagnostic> {
    let (names, values): (Vec<&str>, Vec<T>) = choices.into_iter().unzip();
    let found = names.iter().zip(values).find(|(choice, _)| **choice == name);
    found.map(|(_, value)| value).ok_or_else(|| {
        let suggestion = nearest(name, names.iter().copied()).map(|near| format!("did you mean `{near}`?"));
        Diagnostic::new(format!("unknown {kind} `{name}`"))
            .with_hints(suggestion)
            .with_hint(format!("the choices are: {}", names.join(", ")))
    })
}
