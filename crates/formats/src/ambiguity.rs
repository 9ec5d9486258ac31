//! The fields of a file that have two possible meanings.
//!
//! ```text
//! {"op":"get","value":"","ok":false}      the read timed out, or it found no value
//! ```
//!
//! A reader does not decide which meaning is right. It reads the file with one, and proposes the rules of a mapping for both in an
//! [`Ambiguity`]. The caller reads the file again with the other rules, and has a verdict only if the two agree.

use anachron_syntax::error::quoted;

use super::ReadOptions;
use super::naming::quote_path;
use super::verb::Verb;

/// If a field has a zero value in this many operations of one kind and no other value, that kind does not use it.
pub(super) const ENOUGH_ZEROS: usize = 8;

/// One way to read a field.
#[derive(Clone, Debug)]
pub struct Interpretation {
    /// A clause that states the meaning.
    pub premise: String,
    /// The rules of a mapping that declare the meaning.
    pub rules: String,
}

impl Interpretation {
    pub(super) fn new(premise: String, rules: String) -> Self {
        Self { premise, rules }
    }

    /// Returns the interpretation that one kind of operation does not use the field at `path`.
    pub(super) fn unset(verb: Verb, path: &str) -> Self {
        Self::new(
            format!("`{verb}` leaves {} unset", quoted(path)),
            format!("{verb}.ignore={}", quote_path(path)),
        )
    }

    /// Returns the options that read a file with this interpretation.
    pub fn options(&self, original: &ReadOptions) -> ReadOptions {
        let names = original.names.clone().merge(&self.rules.parse().unwrap_or_default());
        ReadOptions { names, strict: false, ..original.clone() }
    }
}

/// How the other interpretation of an [`Ambiguity`] compares with the assumed one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect {
    /// It adds constraints, so it can only turn a pass into a violation.
    Stricter,
    /// It can only turn a violation into a pass.
    Weaker,
    /// It can change the verdict in both directions.
    Either,
    /// It would break almost any pass, as dividing a history by an arbitrary field does, so only a violation is in doubt.
    Disruptive,
}

impl Effect {
    /// Returns whether the other interpretation may change a verdict that `is_violation`, or else is a pass.
    pub fn may_change(self, is_violation: bool) -> bool {
        self == Self::Either || is_violation != (self == Self::Stricter)
    }
}

/// A field for which the file rules out neither of two interpretations.
#[derive(Clone, Debug)]
pub struct Ambiguity {
    /// The path of the field.
    pub field: String,
    /// The interpretation with which the history was read.
    pub assumed: Interpretation,
    /// The interpretation that needs another check.
    pub other: Interpretation,
    /// Which verdicts `other` can change.
    pub effect: Effect,
}

/// What an entire file says about the fields that one record leaves in doubt.
#[derive(Clone, Default, Debug)]
pub struct Ambiguities {
    /// The interpretations that the file establishes, where a single record would suggest another. It is read again with their rules.
    pub(super) settled: Vec<Interpretation>,
    /// The fields that remain ambiguous.
    pub open: Vec<Ambiguity>,
}

impl Ambiguities {
    /// Returns both rules for each open field, as comments of a mapping.
    pub(super) fn choices(&self) -> String {
        let choices = self.open.iter().flat_map(|field| [&field.assumed, &field.other]);
        choices.fold(String::new(), |text, choice| {
            text + "# " + &choice.rules + "  # if " + &choice.premise + "\n"
        })
    }
}
