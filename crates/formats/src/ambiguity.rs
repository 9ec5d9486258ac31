//! The fields of a file that have two possible meanings.
//!
//! ```text
//! {"op":"get","value":"","ok":false}      the read timed out, or it found no value
//! ```
//!
//! A reader assumes one meaning, and records the other in an [`Ambiguity`]. The caller reads the file again with
//! [`Ambiguities::options`] to find out whether the verdict depends on the assumption.

use anachron_syntax::error::quoted;

use super::guesses::Meaning;
use super::naming::{names_option, quote_path};
use super::verb::Verb;
use super::{Note, ReadOptions};

/// If a field has a zero value in this many operations of one kind and no other value, that kind does not use it.
pub(super) const ENOUGH_ZEROS: usize = 8;

/// One way to read a field.
#[derive(Clone, Debug)]
pub struct Interpretation {
    /// A clause that states the meaning.
    pub premise: String,
    /// The rules of a mapping that declare the meaning.
    pub(super) rules: String,
    /// What the reader needs for the same result without a mapping, which would be several times slower.
    pub(super) meanings: Vec<Meaning>,
}

impl Interpretation {
    pub(super) fn new(premise: String, rules: String) -> Self {
        Self { premise, rules, meanings: Vec::new() }
    }

    /// Returns the interpretation that one kind of operation does not use the field at `path`.
    pub(super) fn unset(verb: Verb, path: &str) -> Self {
        Self::new(
            format!("`{verb}` leaves {} unset", quoted(path)),
            format!("{verb}.ignore={}", quote_path(path)),
        )
    }

    pub(super) fn with(mut self, meanings: impl IntoIterator<Item = Meaning>) -> Self {
        self.meanings.extend(meanings);
        self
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

impl Ambiguity {
    /// Returns the ambiguity in which the other interpretation is assumed.
    pub(super) fn reversed(self) -> Self {
        let effect = match self.effect {
            Effect::Stricter => Effect::Weaker,
            Effect::Weaker => Effect::Stricter,
            Effect::Either => Effect::Either,
        };
        Self { field: self.field, assumed: self.other, other: self.assumed, effect }
    }

    /// Returns the note for a stream, which cannot be read again.
    pub(super) fn stream_note(&self) -> Note {
        let Self { assumed, other, .. } = self;
        Note::UntestedReading(format!(
            "assumed that {} ({}), and a stream cannot also be checked for the case that {} ({})",
            assumed.premise,
            names_option(&assumed.rules),
            other.premise,
            names_option(&other.rules)
        ))
    }
}

/// What an entire file says about the fields that one record leaves in doubt.
#[derive(Clone, Default, Debug)]
pub struct Ambiguities {
    /// The interpretations that the file establishes, where a single record would suggest another.
    pub(super) settled: Vec<Interpretation>,
    /// The fields that remain ambiguous.
    pub open: Vec<Ambiguity>,
}

impl Ambiguities {
    pub(super) fn append(&mut self, mut other: Self) {
        self.settled.append(&mut other.settled);
        self.open.append(&mut other.open);
    }

    /// Iterates over one interpretation of each open field: the other one if its index is in `switched`.
    fn choose<'a>(&'a self, switched: &'a [usize]) -> impl Iterator<Item = &'a Interpretation> {
        let open = self.open.iter().enumerate();
        open.map(|(index, field)| if switched.contains(&index) { &field.other } else { &field.assumed })
    }

    pub(super) fn meanings(&self, switched: &[usize]) -> Vec<Meaning> {
        self.settled.iter().chain(self.choose(switched)).flat_map(|chosen| chosen.meanings.clone()).collect()
    }

    /// Iterates over the rules that declare what the file establishes.
    pub(super) fn settled_rules(&self) -> impl Iterator<Item = &str> {
        self.settled.iter().map(|settled| &*settled.rules)
    }

    /// Returns both rules for each open field, as comments of a mapping.
    pub(super) fn choices(&self) -> String {
        let choices = self.open.iter().flat_map(|field| [&field.assumed, &field.other]);
        choices.fold(String::new(), |text, choice| {
            text + "# " + &choice.rules + "  # if " + &choice.premise + "\n"
        })
    }

    pub(super) fn notes(&self) -> impl Iterator<Item = Note> {
        self.settled.iter().map(|settled| Note::Settled(settled.premise.clone()))
    }

    /// Formats the option that declares every open field, with the other interpretation for those in `switched`.
    pub fn names_option(&self, switched: &[usize]) -> String {
        let rules = self.choose(switched).map(|chosen| &*chosen.rules).filter(|rules| !rules.is_empty());
        names_option(&rules.collect::<Vec<_>>().join(","))
    }

    /// Returns the options that read the file with the other interpretation of the open fields in `switched`.
    pub fn options(&self, original: &ReadOptions, switched: &[usize]) -> ReadOptions {
        let mut options =
            ReadOptions { strict: false, meanings: Some(self.meanings(switched)), ..original.clone() };
        for Ambiguity { assumed, other, .. } in switched.iter().map(|&index| &self.open[index]) {
            let needs_mapping = assumed.meanings.is_empty() && other.meanings.is_empty();
            if needs_mapping && let Ok(rules) = other.rules.parse() {
                options.names = options.names.merge(&rules);
            }
        }
        options
    }
}
