//! Locates the fields of an operation in a record. Non-standard field names are handled by [`Dialect`].

use anachron_syntax::error::{ParseResult, RawError};
use anachron_syntax::node::{Node, Row};

use super::details::is_zero_value;
use super::dialect::{Dialect, ExtraField};
use super::guesses::Look;
use super::response::SuccessFlag;

/// A field of an operation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Field {
    Client,
    Key,
    F,
    Arg,
    Ret,
    Call,
    Return,
    Outcome,
    Event,
    /// The expected value of a compare-and-set, if it is a separate field.
    Expected,
    /// The new value of a compare-and-set, if it is a separate field.
    New,
}

impl Field {
    pub(super) const COUNT: usize = 11;

    pub(super) const ALL: [Self; Self::COUNT] = [
        Self::Client,
        Self::Key,
        Self::F,
        Self::Arg,
        Self::Ret,
        Self::Call,
        Self::Return,
        Self::Outcome,
        Self::Event,
        Self::Expected,
        Self::New,
    ];

    /// Looks up a standard field by its name.
    #[inline]
    fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "client" => Self::Client,
            "key" => Self::Key,
            "f" => Self::F,
            "arg" => Self::Arg,
            "ret" => Self::Ret,
            "call" => Self::Call,
            "return" => Self::Return,
            "outcome" => Self::Outcome,
            "event" => Self::Event,
            _ => return None,
        })
    }

    /// Returns the field's name in the native format.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Client => "client",
            Self::Key => "key",
            Self::F => "f",
            Self::Arg | Self::Expected | Self::New => "arg",
            Self::Ret => "ret",
            Self::Call => "call",
            Self::Return => "return",
            Self::Outcome => "outcome",
            Self::Event => "event",
        }
    }

    /// Returns a description of the field for error messages.
    pub(super) fn description(self) -> &'static str {
        match self {
            Self::F => "operation",
            Self::Arg | Self::Expected | Self::New => "argument",
            Self::Ret => "result",
            Self::Call => "call time",
            Self::Return => "return time",
            _ => self.name(),
        }
    }
}

/// An outcome as reported in a file. Variants are in order of increasing precedence: if two fields both
/// indicate that an operation did not succeed, the variant that is declared later applies.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum ReportedOutcome {
    /// `"ok":true`
    Ok,
    /// `"ok":false`: the operation failed or returned `false`.
    NotOk,
    /// `"error":"timeout"`: the operation reported an error, but may have taken effect.
    Error,
    /// `"status":"fail"`: the operation certainly did not take effect.
    Fail,
    /// `"err":"ErrVersion"`: the stored value or version was not the expected one.
    Mismatch,
    /// `"status":"timeout"`: the outcome is unknown.
    Unknown,
    /// `"err":"ErrMaybe"`: the operation either took effect or found a mismatch.
    Maybe,
}

/// The member of a record that holds each field, and what the other members imply.
#[derive(Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Fields<'r> {
    nodes: [Option<&'r Node<'r>>; Field::COUNT],
    /// The outcome implied by fields other than `outcome`.
    pub(super) implied_outcome: Option<ReportedOutcome>,
    /// The inferred boolean that implies the outcome.
    pub(super) flag: Option<SuccessFlag>,
    /// What the inferred fields for the outcome show, and the index of the name of the one that shows it.
    pub(super) look: Option<(Look, u32)>,
    /// Whether the declared outcome is not a word, and has been interpreted like an inferred one.
    pub(super) is_outcome_implied: bool,
    /// Whether the key or element existed, if a field such as `found` reports it.
    pub(super) found: Option<bool>,
    /// Whether the response is a nested object without any fields, except perhaps for an error.
    pub(super) is_response_empty: bool,
    /// Whether the request is a nested object, as in Porcupine's operations.
    pub(super) has_nested_input: bool,
    /// The expected version and the returned version.
    pub(super) versions: [Option<&'r Node<'r>>; 2],
    /// Whether the object describes an injected fault.
    pub(super) is_fault: bool,
    /// For the call time and the return time, the offset of a value whose field name matches but which is not
    /// a valid time.
    pub(super) invalid_times: [Option<usize>; 2],
    /// The server that responded.
    pub(super) server: Option<&'r Node<'r>>,
    /// The members that may be conditions or results, or contain some.
    pub(super) remaining: Vec<ExtraField<'r>>,
}

impl<'r> Fields<'r> {
    #[inline]
    pub(super) fn at(&self, field: Field) -> Option<&'r Node<'r>> {
        self.nodes[field as usize]
    }

    #[inline]
    pub(super) fn set(&mut self, field: Field, node: Option<&'r Node<'r>>) {
        self.nodes[field as usize] = node;
    }

    /// Returns whether the result is more than a zero value, which shows that a response came.
    pub(super) fn has_result(&self) -> bool {
        self.at(Field::Ret).is_some_and(|node| node.value().is_ok_and(|value| !is_zero_value(&value)))
    }

    /// Returns whether a member is one of the fields.
    pub(super) fn holds(&self, member: &Node<'_>) -> bool {
        self.nodes.iter().any(|&node| member.is(node))
    }

    /// Finds the fields of a record.
    #[inline]
    pub(super) fn locate(&mut self, row: &'r Row<'r>, dialect: &mut Dialect) -> ParseResult<()> {
        dialect.start_line();
        let mut first_other = row.members.len();
        for (index, member) in row.members.iter().enumerate() {
            match Field::from_name(&member.name) {
                Some(field) if self.at(field).is_some() => return Err(row.duplicate(member)),
                Some(field) => self.set(field, Some(member)),
                None => first_other = first_other.min(index),
            }
        }
        self.is_fault = self.at(Field::Event).and_then(Node::text) == Some("fault");
        let mut extras = Vec::new();
        for member in &row.members[first_other..] {
            match &*member.name {
                "time_unit" if member.text() == Some("ns") => dialect.is_in_nanoseconds = true,
                // Other tools may use `v` for a value.
                VERSION
                    if member.is(row.members.first())
                        && member.is_number()
                        && [Field::Arg, Field::Ret, Field::Event]
                            .iter()
                            .any(|&field| self.at(field).is_some())
                        && !dialect.naming().is_standard_field(VERSION) =>
                {
                    validate_format_version(&member.word(), member.at)?;
                }
                name if self.is_fault || Field::from_name(name).is_some() => {}
                _ => extras.extend(dialect.record_field(member, self)),
            }
        }
        if !self.is_fault && (!extras.is_empty() || dialect.has_naming()) {
            dialect.resolve(row, self, extras)?;
        }
        Ok(())
    }
}

/// The name of the field that holds the format version. It is recognized as such only if it is the first
/// field of an object.
const VERSION: &str = "v";

/// Rejects a line in an unsupported format version, because its fields may have other meanings.
fn validate_format_version(text: &str, at: usize) -> ParseResult<()> {
    let number = text.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
    if number == "1" {
        return Ok(());
    }
    Err(RawError::expected(at, "format version 1")
        .note("the file may have been written by a newer version of Anachron"))
}
