//! The [`Explanation`] type and its steps.

use std::fmt;

use anachron_history::History;
use anachron_vocabulary::OperationId;

use super::fact::Fact;
use super::kind::AnomalyKind;
use super::subject::Subject;
use crate::{CheckOptions, Extent, HistoryVerdict, extent_of};

/// One step of an explanation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Sentence {
    /// The facts that the step states.
    pub facts: Vec<Fact>,
    /// The facts as text. Operations are labelled `op1`, `op2` and so on.
    pub text: String,
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// An explanation of why an object's operations have no linearization.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explanation {
    /// The kind of anomaly.
    pub kind: AnomalyKind,
    /// A one-line summary without operation labels: `Stale read: client c3 read x=1 after the write of x=2
    /// had completed`.
    pub headline: String,
    /// The title, if the history identifies a more specific anomaly than the kind does.
    own_title: Option<String>,
    /// The headline without its title.
    summary: String,
    /// The steps of the argument.
    pub sentences: Vec<Sentence>,
    /// The operations that the sentences refer to, by call time, except that an anomalous read may come last.
    /// The first is `op1`, the second `op2`.
    pub numbered: Vec<OperationId>,
    /// The number and time span of the anomalous results in the entire history, if
    /// [requested](Self::with_extent).
    pub extent: Option<Extent>,
}

impl Explanation {
    /// Creates an explanation under the title of its kind.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    pub fn new(
        kind: AnomalyKind,
        summary: String,
        sentences: Vec<Sentence>,
        numbered: Vec<OperationId>,
    ) -> Self {
        let headline = format!("{}: {summary}", kind.title());
        Self { kind, headline, own_title: None, summary, sentences, numbered, extent: None }
    }

    /// Replaces the title of the kind with a more specific one.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn with_title(self, title: &str) -> Self {
        Self { headline: format!("{title}: {}", self.summary), own_title: Some(title.to_owned()), ..self }
    }

    /// Replaces the part of the headline that follows the title.
    #[doc(hidden)] // internal, but `anachron` re-exports the type
    #[must_use]
    pub fn with_summary(self, summary: String) -> Self {
        Self { headline: format!("{}: {summary}", self.title()), summary, ..self }
    }

    /// Checks every fact again, in order, and returns whether all hold.
    pub fn holds(&self, subject: &Subject<'_>) -> bool {
        all_hold(subject, self.sentences.iter().map(|sentence| &sentence.facts))
    }

    /// Returns the anomaly title that starts the headline, such as `Stale read`.
    ///
    /// This is the [title of the kind](AnomalyKind::title), unless the history identifies a more specific
    /// anomaly, such as a Kafka poll that skips messages.
    pub fn title(&self) -> &str {
        self.own_title.as_deref().unwrap_or(self.kind.title())
    }

    /// Returns the part of the headline that follows the title.
    pub fn summary(&self) -> &str {
        &self.summary
    }

    /// Returns whether the explanation names an anomaly, and does not only say that no order exists.
    pub fn names_anomaly(&self) -> bool {
        self.kind != AnomalyKind::NoOrder || self.own_title.is_some()
    }

    /// Computes and attaches the [`Extent`] of the violation.
    #[must_use]
    pub fn with_extent(self, history: &History, options: &CheckOptions, verdict: &HistoryVerdict) -> Self {
        Self { extent: extent_of(history, options, verdict), ..self }
    }

    /// Returns the 1-based number in an operation's label, or `None` if the sentences do not refer to it.
    pub fn number(&self, id: OperationId) -> Option<usize> {
        self.numbered.iter().position(|&numbered| numbered == id).map(|index| index + 1)
    }
}

/// Formats the headline, followed by the numbered sentences.
impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.headline)?;
        for (index, sentence) in self.sentences.iter().enumerate() {
            writeln!(f, "{:>3}. {sentence}", index + 1)?;
        }
        Ok(())
    }
}

/// Returns whether every fact holds, given the facts before it.
pub(super) fn all_hold<'a>(subject: &Subject<'_>, sentences: impl Iterator<Item = &'a Vec<Fact>>) -> bool {
    let mut earlier: Vec<Fact> = Vec::new();
    for fact in sentences.flatten() {
        if !fact.holds(subject, &earlier) {
            return false;
        }
        earlier.push(fact.clone());
    }
    true
}
