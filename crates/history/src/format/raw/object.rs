//! Decodes JSON objects so that no field can be overlooked: a field that the decoder leaves is an error.

use std::borrow::Cow;

use anachron_vocabulary::Value;

use super::{RawOperation, to_json};
use crate::format::Naming;
use crate::format::aliases::{
    OutcomeHint, names_failure, normalize_name, parse_outcome_hint, parse_outcome_word, ranks,
};
use crate::format::error::{ParseResult, RawError, quoted};
use crate::format::json::Json;
use crate::format::json_fields::{Field, ReportedOutcome, for_each_member};
use crate::format::verb::{ArgumentShape, Verb};

/// Returns whether a field with this name describes how an operation was run or logged, rather than what it did.
pub fn is_metadata(name: &str) -> bool {
    const NAMES: &str = "id uuid requestid reqid opid msgid traceid spanid correlationid node nodeid server serverid \
                         host hostname endpoint replica member memberid region zone thread threadid pid worker \
                         attempt attempts retries time timestamp ts comment note phase test run seed model term trace span";
    let name = normalize_name(name);
    NAMES.as_bytes().split(|&byte| byte == b' ').any(|known| known == name.as_bytes())
        || ["latency", "duration", "elapsed"].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns whether `null` in a field with this name says that a key was absent, rather than that the field is unused.
pub fn null_means_absent(name: &str) -> bool {
    let name = normalize_name(name);
    ["prev", "old", "prior", "expect", "ifvalue"].iter().any(|prefix| name.starts_with(prefix))
}

/// Returns what a built-in model would take one of an operation's other fields for, and the rule that declares it.
pub fn declaration_hint(
    operation: &RawOperation<'_>,
    name: &str,
    value: &Value,
) -> Option<(&'static str, String)> {
    let ranks = ranks(name).filter(|_| *value != Value::Null)?;
    let is_strong = |field: Field| ranks[field as usize].is_some_and(|rank| !rank.is_weak);
    let hint = ranks[Field::Outcome as usize]
        .map(|_| parse_outcome_hint(name, Json::new(&to_json(value), 0), parse_outcome_word));
    // A name such as `val` fits both an argument and a result.
    let needs_argument =
        Verb::from_alias(operation.f).is_some_and(|verb| verb.argument_shape() != ArgumentShape::Ignored);
    let may_be_argument = is_strong(Field::Arg) && *operation.arg == Value::Null && value != operation.ret;
    Some(match hint {
        Some(OutcomeHint::Outcome(outcome)) if outcome != ReportedOutcome::Ok => (
            "outcome",
            if names_failure(name) { format!("'unknown if {name}'") } else { format!("outcome={name}") },
        ),
        _ if is_strong(Field::Key) && *operation.key == Value::Null => ("key", format!("key={name}")),
        _ if is_strong(Field::Ret)
            && *operation.ret == Value::Null
            && value != operation.arg
            && !(may_be_argument && needs_argument) =>
        {
            ("result", format!("{}.ret={name}", operation.f))
        }
        _ if may_be_argument => ("argument", format!("{}.arg={name}", operation.f)),
        _ => return None,
    })
}

/// The fields of an object that have not been decoded yet. A field that is `null` counts as missing.
pub(in crate::format) struct Object<'a> {
    /// The offset of the object.
    pub(in crate::format) at: usize,
    members: Vec<(Cow<'a, str>, Json<'a>)>,
    /// The fields that the user ignores, or `None` if the object has already been validated.
    names: Option<&'a Naming>,
    /// Whether the object lacks a revision, which an unknown integer field may therefore hold.
    pub(in crate::format) lacks_revision: bool,
}

impl<'a> Object<'a> {
    /// Consumes an object or `null`, and decodes it.
    pub(in crate::format) fn read<T>(
        json: &mut Json<'a>,
        names: Option<&'a Naming>,
        decode: impl FnOnce(&mut Self) -> ParseResult<T>,
    ) -> ParseResult<T> {
        let mut object = Self { at: json.at, members: Vec::new(), names, lacks_revision: false };
        if !json.token("null") {
            object.members = members(json)?;
        }
        let decoded = decode(&mut object)?;
        object.members.retain(|(name, value)| value.peek() != Some(b'n') || null_means_absent(name));
        match object.members.iter().find(|(name, _)| names.is_some_and(|names| !names.ignores(name))) {
            None => Ok(decoded),
            Some((name, value)) => {
                let option = |role: &str| quoted(&format!("--names {role}={name}"));
                let ignore =
                    format!("if this field is neither a condition nor a result, pass {}", option("ignore"));
                let may_be_revision = object.lacks_revision && matches!(value.peek(), Some(b'0'..=b'9'));
                Err(RawError::expected(value.at, "only fields that the model checks")
                    .found(format!("the field {}", quoted(name)))
                    .note(if may_be_revision {
                        format!("if it is the revision, pass {}; {ignore}", option("revision"))
                    } else {
                        ignore
                    }))
            }
        }
    }

    pub(in crate::format) fn skip_metadata(&mut self) {
        self.members.retain(|(name, _)| !is_metadata(name));
    }

    /// Removes a field. As in Go, its name is case-insensitive.
    pub(in crate::format) fn take(&mut self, name: &str) -> Option<Json<'a>> {
        let index = self.members.iter().position(|(member, _)| member.eq_ignore_ascii_case(name))?;
        Some(self.members.remove(index).1).filter(|value| value.peek() != Some(b'n'))
    }

    /// Returns an error at the start of the object.
    pub(in crate::format) fn expected(&self, expected: &str) -> RawError {
        RawError::expected(self.at, expected)
    }

    pub(in crate::format) fn value(&mut self, name: &str) -> ParseResult<Value> {
        self.take(name).map_or(Ok(Value::Null), |mut json| json.value())
    }

    pub(in crate::format) fn text(&mut self, name: &str) -> ParseResult<String> {
        self.take(name).map_or(Ok(String::new()), |mut json| json.string("a string").map(Cow::into_owned))
    }

    pub(in crate::format) fn optional_integer(&mut self, name: &str) -> ParseResult<Option<i64>> {
        self.take(name).map(|mut json| json.integer("an integer")).transpose()
    }

    pub(in crate::format) fn integer(&mut self, name: &str) -> ParseResult<i64> {
        self.optional_integer(name).map(Option::unwrap_or_default)
    }

    pub(in crate::format) fn boolean(&mut self, name: &str) -> ParseResult<bool> {
        let Some(json) = self.take(name) else { return Ok(false) };
        match json.peek() {
            Some(first @ (b't' | b'f')) => Ok(first == b't'),
            _ => Err(RawError::expected(json.at, "`true` or `false`")),
        }
    }

    pub(in crate::format) fn object<T>(
        &mut self,
        name: &str,
        decode: impl FnOnce(&mut Self) -> ParseResult<T>,
    ) -> ParseResult<Option<T>> {
        self.take(name).map(|mut json| Self::read(&mut json, self.names, decode)).transpose()
    }

    pub(in crate::format) fn list<T>(
        &mut self,
        name: &str,
        mut decode: impl FnMut(&mut Self) -> ParseResult<T>,
    ) -> ParseResult<Vec<T>> {
        let mut list = Vec::new();
        if let Some(mut json) = self.take(name) {
            json.elements("an array", |json| {
                Self::read(json, self.names, &mut decode).map(|item| list.push(item))
            })?;
        }
        Ok(list)
    }
}

/// Consumes an object, and returns the name and the value of each field.
pub(super) fn members<'a>(json: &mut Json<'a>) -> ParseResult<Vec<(Cow<'a, str>, Json<'a>)>> {
    if json.peek() != Some(b'{') {
        return Err(RawError::expected(json.at, "an object"));
    }
    let (start, mut members) = (json.clone(), Vec::new());
    for_each_member(json, |_, name, at| {
        members.push((name, start.moved_to(at)));
        Ok(())
    })?;
    members.sort_by(|left, right| left.0.cmp(&right.0));
    match members.windows(2).find(|pair| pair[0].0 == pair[1].0) {
        Some(pair) => Err(RawError::expected(pair[1].1.at, "unique field names")),
        None => Ok(members),
    }
}
