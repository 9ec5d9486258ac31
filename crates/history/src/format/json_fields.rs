//! Locates the fields of an operation in a JSON object.
//!
//! For example, in `{"client":0,"f":"read"}`, the value of `client` is at byte 10 and that of `f` at byte 16.
//! Values are parsed later, because `f` determines the meaning of `arg` and may come last. Non-standard field
//! names are handled by [`Dialect`].

use std::borrow::Cow;
use std::sync::Arc;

use anachron_vocabulary::{Step, Value};

use super::dialect::{Dialect, ExtraField};
use super::error::{ParseResult, RawError};
use super::json::Json;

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

    /// Consumes a quoted standard field name without escapes, if the input starts with one.
    #[inline]
    fn eat_name(json: &mut Json<'_>) -> Option<Self> {
        // The first letter narrows the choice to at most two names.
        match *json.rest().get(1)? {
            b'c' if json.token("\"client\"") => Some(Self::Client),
            b'c' if json.token("\"call\"") => Some(Self::Call),
            b'k' if json.token("\"key\"") => Some(Self::Key),
            b'f' if json.token("\"f\"") => Some(Self::F),
            b'a' if json.token("\"arg\"") => Some(Self::Arg),
            b'r' if json.token("\"ret\"") => Some(Self::Ret),
            b'r' if json.token("\"return\"") => Some(Self::Return),
            b'o' if json.token("\"outcome\"") => Some(Self::Outcome),
            b'e' if json.token("\"event\"") => Some(Self::Event),
            _ => None,
        }
    }

    /// Looks up a standard field by its unescaped name.
    fn from_name(name: &str) -> Option<Self> {
        Self::ALL[..Self::Expected as usize].iter().copied().find(|field| field.name() == name)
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
            Self::Client => "client",
            Self::Key => "key",
            Self::F => "operation",
            Self::Arg | Self::Expected | Self::New => "argument",
            Self::Ret => "result",
            Self::Call => "call time",
            Self::Return => "return time",
            Self::Outcome => "outcome",
            Self::Event => "event",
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

/// The offset of each field's value in the text, and other information gathered while reading an object.
#[derive(Default)]
#[allow(clippy::struct_excessive_bools)] // the flags are independent
pub(super) struct Fields {
    offsets: [Option<usize>; Field::COUNT],
    /// The outcome implied by fields other than `outcome`.
    pub(super) implied_outcome: Option<ReportedOutcome>,
    /// Whether the declared outcome is not a word, and has been interpreted like an inferred one.
    pub(super) is_outcome_implied: bool,
    /// Whether the key or element existed, if a field such as `found` reports it.
    pub(super) found: Option<bool>,
    /// Whether the response is a nested object without any fields.
    pub(super) is_response_empty: bool,
    /// Whether the request is a nested object, as in Porcupine's operations.
    pub(super) has_nested_input: bool,
    /// The offsets of the expected version and the returned version.
    pub(super) versions: [Option<usize>; 2],
    /// Whether the object describes an injected fault.
    pub(super) is_fault: bool,
    /// For the call time and the return time, the offset of a value whose field name matches but which is not
    /// a valid time.
    pub(super) invalid_times: [Option<usize>; 2],
    /// The parsed `arg` of a transaction, if `f` precedes it. Parsing it immediately avoids a second pass.
    pub(super) steps: Option<Arc<[Step]>>,
    /// The parsed `ret` of a transaction, if `f` precedes it.
    pub(super) results: Option<Arc<[Value]>>,
}

impl Fields {
    #[inline]
    pub(super) fn at(&self, field: Field) -> Option<usize> {
        self.offsets[field as usize]
    }

    #[inline]
    pub(super) fn set(&mut self, field: Field, offset: Option<usize>) {
        self.offsets[field as usize] = offset;
    }

    /// Reads one object and records the offsets of its fields.
    pub(super) fn read<'a>(text: &'a str, json: &mut Json<'a>, dialect: &mut Dialect) -> ParseResult<Self> {
        let (start, name_count) = (json.at, dialect.name_count());
        dialect.start_line();
        let mut fields = Self::default();
        // This does not allocate unless a name is non-standard.
        let mut extra_fields: Vec<ExtraField> = Vec::new();
        let mut version = None;
        let read_name = |json: &mut Json<'a>| match Field::eat_name(json) {
            Some(field) => Ok(Name::Known(field)),
            None => json
                .string(EXPECTED_NAME)
                .map(|name| Field::from_name(&name).map_or(Name::Other(name), Name::Known)),
        };
        let mut is_transaction = false;
        read_members_with(json, read_name, |name_at, name, json| {
            let at = json.at;
            match name {
                Name::Known(field) => {
                    fields.is_fault |= field == Field::Event && text[at..].starts_with("\"fault\"");
                    if fields.offsets[field as usize].replace(at).is_some() {
                        return Err(RawError::expected(name_at, "unique field names")
                            .note("this field appears more than once"));
                    }
                    match field {
                        Field::F => is_transaction = !dialect.has_naming() && json.token("\"txn\""),
                        Field::Arg if is_transaction && json.peek() == Some(b'[') => {
                            fields.steps = Some(dialect.step_reader.steps(json)?);
                        }
                        Field::Ret if is_transaction && json.peek() == Some(b'[') => {
                            fields.results = Some(dialect.step_reader.results(json)?);
                        }
                        _ => {}
                    }
                }
                Name::Other(name) if name == "time_unit" && text[at..].starts_with("\"ns\"") => {
                    dialect.is_in_nanoseconds = true;
                }
                Name::Other(_) if fields.is_fault => {}
                Name::Other(name) if name == VERSION && text[start + 1..name_at].trim().is_empty() => {
                    version = Some((name_at, at));
                }
                Name::Other(name) => extra_fields.extend(dialect.record_field(text, &name, name_at, at)),
            }
            if json.at == at {
                json.skip()?;
            }
            Ok(())
        })?;
        if let Some((name_at, at)) = version {
            // Other tools may use `v` for a value.
            let is_native =
                [Field::Arg, Field::Ret, Field::Event].iter().any(|&field| fields.at(field).is_some());
            let is_mapped =
                Field::ALL.iter().any(|field| dialect.naming().field(field.name()) == Some(VERSION));
            if is_native && !is_mapped && json.moved_to(at).peek().is_some_and(|first| first.is_ascii_digit())
            {
                validate_format_version(&text[at..], at)?;
            } else {
                extra_fields.extend(dialect.record_field(text, VERSION, name_at, at));
            }
        }
        if fields.is_fault {
            dialect.suppress_notes_from(name_count);
        } else if !extra_fields.is_empty() || dialect.has_naming() {
            dialect.resolve(text, start, &mut fields, extra_fields)?;
        }
        Ok(fields)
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

/// The description of a field name in error messages.
const EXPECTED_NAME: &str = "a quoted field name";

/// The name of a field.
enum Name<'a> {
    Known(Field),
    Other(Cow<'a, str>),
}

/// Reads an object and calls `visit` with each member's name offset, name and value offset.
pub(super) fn for_each_member<'a>(
    json: &mut Json<'a>,
    mut visit: impl FnMut(usize, Cow<'a, str>, usize) -> ParseResult<()>,
) -> ParseResult<()> {
    read_members_with(
        json,
        |json| json.string(EXPECTED_NAME),
        |name_at, name, json| visit(name_at, name, json.at).and_then(|()| json.skip()),
    )
}

/// Reads an object by calling `member` with each name and the parser positioned at its value. `member` must
/// consume the value.
pub(super) fn read_members<'a>(
    json: &mut Json<'a>,
    mut member: impl FnMut(&str, &mut Json<'a>) -> ParseResult<()>,
) -> ParseResult<()> {
    read_members_with(json, |json| json.string(EXPECTED_NAME), |_, name, json| member(&name, json))
}

/// Reads an object with a custom parser for names. `member` receives the offset of each name, the parsed name
/// and the parser positioned at the value, which it must consume.
#[inline]
pub(super) fn read_members_with<'a, N>(
    json: &mut Json<'a>,
    read_name: impl Fn(&mut Json<'a>) -> ParseResult<N>,
    mut member: impl FnMut(usize, N, &mut Json<'a>) -> ParseResult<()>,
) -> ParseResult<()> {
    json.at += 1;
    json.skip_space();
    if json.peek() == Some(b'}') {
        json.at += 1;
        return Ok(());
    }
    loop {
        json.skip_space();
        let name_at = json.at;
        let name = read_name(json)?;
        json.skip_space();
        json.expect_byte(b':', "`:`")?;
        json.skip_space();
        member(name_at, name, json)?;
        json.skip_space();
        match json.peek() {
            Some(b',') => json.at += 1,
            Some(b'}') => {
                json.at += 1;
                return Ok(());
            }
            _ => return Err(RawError::expected(json.at, "`,` or `}`")),
        }
    }
}

/// Returns the offset of the value at a dotted path such as `input.value`. A member whose name is the entire
/// path takes precedence.
pub(super) fn find(mut json: Json<'_>, path: &str) -> ParseResult<Option<usize>> {
    if path.is_empty() || json.peek() != Some(b'{') {
        return Ok(None);
    }
    let (mut exact, mut inner) = (None, None);
    let object = json.clone();
    for_each_member(&mut json, |_, name, at| {
        if name == path {
            exact = Some(at);
        } else if let Some(rest) = path.strip_prefix(&*name).and_then(|rest| rest.strip_prefix('.')) {
            inner = Some((at, rest));
        }
        Ok(())
    })?;
    match (exact, inner) {
        (None, Some((at, rest))) => find(object.moved_to(at), rest),
        (exact, _) => Ok(exact),
    }
}
