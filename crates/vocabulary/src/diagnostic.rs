//! A problem, and the hints that say what to do about it.

use std::fmt;

/// A message and its hints.
///
/// Code that escapes, wraps or replaces hints uses the fields. Text that is converted to a diagnostic becomes its message,
/// whatever it contains, so input that the message quotes cannot become a hint.
///
/// ```
/// use anachron_vocabulary::Diagnostic;
///
/// let error = Diagnostic::new("unknown node `n4`").with_hint("add it to `cluster.nodes`");
/// assert_eq!(error.within("line 3").to_string(), "line 3: unknown node `n4`\nhint: add it to `cluster.nodes`");
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Diagnostic {
    /// The problem, without a label such as `error:`.
    pub message: String,
    /// What to do about the problem, without labels.
    pub hints: Vec<String>,
}

impl Diagnostic {
    /// Creates a diagnostic without hints.
    pub fn new(message: impl Into<String>) -> Self {
        Self { message: message.into(), hints: Vec::new() }
    }

    /// Appends a hint.
    #[must_use]
    pub fn with_hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }

    /// Appends any number of hints, such as an optional one.
    #[must_use]
    pub fn with_hints(mut self, hints: impl IntoIterator<Item = String>) -> Self {
        self.hints.extend(hints);
        self
    }

    /// Puts `context` and a colon before the message.
    #[must_use]
    pub fn within(self, context: impl fmt::Display) -> Self {
        Self { message: format!("{context}: {}", self.message), ..self }
    }

    /// Continues the last line with the message of `next`, and appends its hints.
    #[must_use]
    pub fn followed_by(mut self, next: impl Into<Self>) -> Self {
        let next = next.into();
        self.hints.last_mut().unwrap_or(&mut self.message).push_str(&next.message);
        self.with_hints(next.hints)
    }

    /// Applies `change` to the message and to each hint, for example to escape them.
    #[must_use]
    pub fn map(&self, change: impl Fn(&str) -> String) -> Self {
        Self { message: change(&self.message), hints: self.hints.iter().map(|hint| change(hint)).collect() }
    }
}

/// Formats the message, followed by a line for each hint. A diagnostic without a message has only those lines.
impl fmt::Display for Diagnostic {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        for (index, hint) in self.hints.iter().enumerate() {
            let separator = if index == 0 && self.message.is_empty() { "" } else { "\n" };
            write!(f, "{separator}hint: {hint}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Diagnostic {}

impl From<String> for Diagnostic {
    fn from(message: String) -> Self {
        Self::new(message)
    }
}

impl From<&String> for Diagnostic {
    fn from(message: &String) -> Self {
        Self::new(message)
    }
}

impl From<&str> for Diagnostic {
    fn from(message: &str) -> Self {
        Self::new(message)
    }
}
