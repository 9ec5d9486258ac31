//! Finds where the fields of an operation stand in a JSON object.
//!
//! `{"client":0,"f":"read"}` has `client` at byte 10 and `f` at byte 16. Values are read later, since `f` decides what
//! `arg` means and may come last. Fields with other names are left to [`Dialect`].

use std::borrow::Cow;
use std::sync::Arc;

use anachron_vocabulary::{Step, Value};

use super::dialect::{Dialect, Other};
use super::error::{Fault, Read};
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
    /// The first value of a compare-and-set, where it stands by itself.
    Expected,
    /// The second.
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

    /// The field whose name stands here in quotes, without escapes.
    #[inline]
    fn next(json: &mut Json<'_>) -> Option<Self> {
        // The first letter leaves one name or two.
        match *json.rest().get(1)? {
            b'c' if json.word("\"client\"") => Some(Self::Client),
            b'c' if json.word("\"call\"") => Some(Self::Call),
            b'k' if json.word("\"key\"") => Some(Self::Key),
            b'f' if json.word("\"f\"") => Some(Self::F),
            b'a' if json.word("\"arg\"") => Some(Self::Arg),
            b'r' if json.word("\"ret\"") => Some(Self::Ret),
            b'r' if json.word("\"return\"") => Some(Self::Return),
            b'o' if json.word("\"outcome\"") => Some(Self::Outcome),
            b'e' if json.word("\"event\"") => Some(Self::Event),
            _ => None,
        }
    }

    /// The field with this name, which may have been written with escapes.
    fn named(name: &str) -> Option<Self> {
        Self::ALL[..Self::Expected as usize].iter().copied().find(|field| field.name() == name)
    }

    /// Its name in the native format.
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

    /// What it tells, in words.
    pub(super) fn meaning(self) -> &'static str {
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

/// What is told of an operation's end in other words than `outcome`, weakest first: of two that agree that it did not
/// succeed, the later counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum OutcomeWord {
    /// `"ok":true`
    Ok,
    /// `"ok":false`: it did not succeed, or it answered *no*.
    NotOk,
    /// `"error":"timeout"`: it did not succeed, for a reason that may leave everything open.
    Error,
    /// `"status":"fail"`: it certainly did not happen.
    Fail,
    /// `"err":"ErrVersion"`: the store held something else than was expected.
    No,
    /// `"status":"timeout"`: nobody knows.
    Unknown,
    /// `"err":"ErrMaybe"`: it happened, or the answer is *no*.
    Maybe,
}

/// Where each field's value stands in the text.
#[derive(Default)]
pub(super) struct Fields {
    places: [Option<usize>; Field::COUNT],
    /// What other fields than `outcome` say of it.
    pub(super) told: Option<OutcomeWord>,
    /// Whether there was something to be found, where a field of its own says so.
    pub(super) found: Option<bool>,
    /// True if an object of its own says what was asked, as in Porcupine's operations.
    pub(super) is_go: bool,
    /// Where the version stands that was asked for, and the one that was answered.
    pub(super) versions: [Option<usize>; 2],
    /// True if this is a fault that somebody injected.
    pub(super) is_fault: bool,
    /// Positions of values that are named like the call time and the return time but are not times.
    pub(super) invalid_times: [Option<usize>; 2],
    /// The parsed `arg` and `ret` of a transaction whose `f` precedes them. Parsing them at once avoids a second pass.
    pub(super) steps: Option<Arc<[Step]>>,
    pub(super) results: Option<Arc<[Value]>>,
}

impl Fields {
    #[inline]
    pub(super) fn at(&self, field: Field) -> Option<usize> {
        self.places[field as usize]
    }

    #[inline]
    pub(super) fn set(&mut self, field: Field, place: Option<usize>) {
        self.places[field as usize] = place;
    }

    /// Reads one object and notes where its fields stand.
    pub(super) fn read<'a>(text: &'a str, json: &mut Json<'a>, dialect: &mut Dialect) -> Read<Self> {
        let (start, known) = (json.at, dialect.names());
        let mut fields = Self::default();
        // No memory is taken for it unless a name is not known.
        let mut others: Vec<Other> = Vec::new();
        let mut version = None;
        let name = |json: &mut Json<'a>| match Field::next(json) {
            Some(field) => Ok(Name::Known(field)),
            None => json.string(NAME).map(|name| Field::named(&name).map_or(Name::Other(name), Name::Known)),
        };
        let mut is_transaction = false;
        members_by(json, name, |name_at, name, json| {
            let at = json.at;
            match name {
                Name::Known(field) => {
                    fields.is_fault |= field == Field::Event && text[at..].starts_with("\"fault\"");
                    if fields.places[field as usize].replace(at).is_some() {
                        return Err(Fault::expected(name_at, "unique field names")
                            .note("this field appears more than once"));
                    }
                    match field {
                        Field::F => is_transaction = !dialect.has_naming() && json.word("\"txn\""),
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
                Name::Other(name) => others.extend(dialect.meet(&name, name_at, at)),
            }
            if json.at == at {
                json.skip()?;
            }
            Ok(())
        })?;
        if let Some((name_at, at)) = version {
            // In other programs' files `v` may be a value.
            let is_native =
                [Field::Arg, Field::Ret, Field::Event].iter().any(|&field| fields.at(field).is_some());
            let is_named =
                Field::ALL.iter().any(|field| dialect.naming().field(field.name()) == Some(VERSION));
            if is_native && !is_named && json.moved_to(at).peek().is_some_and(|first| first.is_ascii_digit())
            {
                of_this_version(&text[at..], at)?;
            } else {
                others.extend(dialect.meet(VERSION, name_at, at));
            }
        }
        if fields.is_fault {
            dialect.forget_from(known);
        } else if !others.is_empty() || dialect.has_naming() {
            dialect.resolve(text, start, &mut fields, others)?;
        }
        Ok(fields)
    }
}

/// The field that says which version of the format a line has, if it is the first.
const VERSION: &str = "v";

/// Refuses a line whose fields may mean something else than here.
fn of_this_version(text: &str, at: usize) -> Read<()> {
    let number = text.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
    if number == "1" {
        return Ok(());
    }
    Err(Fault::expected(at, "format version 1")
        .note("the file may have been written by a newer version of Anachron"))
}

/// What stands where the name of a field should.
const NAME: &str = "a quoted field name";

/// The name of a field.
enum Name<'a> {
    Known(Field),
    Other(Cow<'a, str>),
}

/// Reads an object and tells of each member: where its name stands, the name, and where its value stands.
pub(super) fn members<'a>(
    json: &mut Json<'a>,
    mut tell: impl FnMut(usize, Cow<'a, str>, usize) -> Read<()>,
) -> Read<()> {
    members_by(
        json,
        |json| json.string(NAME),
        |name_at, name, json| tell(name_at, name, json.at).and_then(|()| json.skip()),
    )
}

/// Reads an object by calling `member` with each name and the parser at its value, which it must consume.
pub(super) fn read_members<'a>(
    json: &mut Json<'a>,
    mut member: impl FnMut(&str, &mut Json<'a>) -> Read<()>,
) -> Read<()> {
    members_by(json, |json| json.string(NAME), |_, name, json| member(&name, json))
}

/// Reads an object with a custom parser for names. `member` receives the position of each name and must consume its value.
#[inline]
fn members_by<'a, N>(
    json: &mut Json<'a>,
    read_name: impl Fn(&mut Json<'a>) -> Read<N>,
    mut member: impl FnMut(usize, N, &mut Json<'a>) -> Read<()>,
) -> Read<()> {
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
        json.eat(b':', "`:`")?;
        json.skip_space();
        member(name_at, name, json)?;
        json.skip_space();
        match json.peek() {
            Some(b',') => json.at += 1,
            Some(b'}') => {
                json.at += 1;
                return Ok(());
            }
            _ => return Err(Fault::expected(json.at, "`,` or `}`")),
        }
    }
}

/// The place of the value at the end of a path such as `input.value`; a name with a dot in it is tried first.
pub(super) fn find(mut json: Json<'_>, path: &str) -> Read<Option<usize>> {
    if path.is_empty() || json.peek() != Some(b'{') {
        return Ok(None);
    }
    let (mut whole, mut inner) = (None, None);
    let text = json.clone();
    members(&mut json, |_, name, at| {
        if name == path {
            whole = Some(at);
        } else if let Some(rest) = path.strip_prefix(&*name).and_then(|rest| rest.strip_prefix('.')) {
            inner = Some((at, rest));
        }
        Ok(())
    })?;
    match (whole, inner) {
        (None, Some((at, rest))) => find(text.moved_to(at), rest),
        (whole, _) => Ok(whole),
    }
}
