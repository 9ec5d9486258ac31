//! The standard fields of an event in an EDN history: their keys, and the interpretation of their values.

use std::borrow::Cow;

use anachron_vocabulary::Value;

use super::edn::Edn;
use super::error::{ParseResult, RawError};
use super::keys;
use super::naming::Naming;
use super::pairing::Process;

/// The meaning of a key in an event map.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldName<'a> {
    Process,
    Type,
    F,
    Key,
    Value,
    Index,
    Time,
    Reason,
    /// Any other keyword, without its colon.
    Other(&'a str),
    Ignored,
}

impl<'a> FieldName<'a> {
    /// Consumes one of the keys that nearly every event has, if a space follows it. This is faster than reading a token.
    #[inline]
    pub(super) fn take_common(edn: &mut Edn<'_>) -> Option<Self> {
        let mut take = |key: &str, name: Self| edn.take(key).then_some(name);
        let name = take(":f ", Self::F)
            .or_else(|| take(":type ", Self::Type))
            .or_else(|| take(":time ", Self::Time))
            .or_else(|| take(":index ", Self::Index))
            .or_else(|| take(":value ", Self::Value))
            .or_else(|| take(":process ", Self::Process))?;
        // The space is not part of the key.
        edn.at -= 1;
        Some(name)
    }

    /// Returns the meaning of a map key, after applying the user's mappings.
    pub(super) fn of(key: &'a str, names: &Naming) -> Self {
        const FIELDS: [&str; 8] = ["process", "type", "f", "key", "value", "index", "time", "error"];
        let Some(key) = key.strip_prefix(':') else { return Self::Ignored };
        let name = if names.is_empty() {
            key
        } else if let Some(field) = FIELDS.into_iter().find(|field| names.field(field) == Some(key)) {
            field
        } else if FIELDS.contains(&key) && names.field(key).is_some() {
            // The user mapped this field to another key.
            return Self::Ignored;
        } else {
            key
        };
        match name {
            "process" => Self::Process,
            "type" => Self::Type,
            "f" => Self::F,
            "key" => Self::Key,
            "value" => Self::Value,
            "index" => Self::Index,
            "time" => Self::Time,
            "error" | "exception" => Self::Reason,
            "" => Self::Ignored,
            _ => Self::Other(name),
        }
    }
}

/// A well-formed value in an event. Most are small integers or keywords, which are read only once.
#[derive(Clone, Copy)]
pub(super) struct Field {
    pub(super) at: usize,
    end: usize,
    integer: Option<i64>,
}

impl Field {
    /// Consumes a value of any kind.
    #[inline(always)]
    #[allow(clippy::inline_always)] // returning the field costs as much as reading it
    pub(super) fn read(edn: &mut Edn<'_>) -> ParseResult<Self> {
        let at = edn.at;
        let integer = edn.short_integer();
        if integer.is_none() {
            edn.skip()?;
        }
        Ok(Self { at, end: edn.at, integer })
    }

    /// Parses an event's process: an integer or `:nemesis`.
    #[inline]
    pub(super) fn process(self, text: &str) -> ParseResult<Process<'_>> {
        let source = &text[self.at..self.end];
        if self.integer.is_some() {
            return Ok(Process::Client(Cow::Borrowed(source)));
        }
        if source == ":nemesis" {
            return Ok(Process::Nemesis);
        }
        // `+1` and `1` are the same process.
        let number = self
            .integer(text)
            .ok_or_else(|| RawError::expected(self.at, "a process (an integer or `:nemesis`)"))?;
        Ok(Process::Client(Cow::Owned(number.to_string())))
    }

    #[inline]
    pub(super) fn integer(self, text: &str) -> Option<i64> {
        self.integer.or_else(|| {
            let source = &text[self.at..self.end];
            source.strip_suffix('N').unwrap_or(source).parse().ok()
        })
    }

    /// Parses a keyword or string as a name.
    #[inline]
    pub(super) fn name(self, text: &str) -> ParseResult<Option<Cow<'_, str>>> {
        Ok(match text.as_bytes()[self.at..self.end] {
            [b':', b':', ..] => Some(Cow::Borrowed(text[self.at..self.end].trim_start_matches(':'))),
            [b':', ..] => Some(Cow::Borrowed(&text[self.at + 1..self.end])),
            [b'"', ..] => Some(Edn::new(text, self.at).string()?),
            _ => None,
        })
    }

    /// Parses the name of an object. `nil` means that there is none.
    pub(super) fn key(self, text: &str) -> ParseResult<Option<Cow<'_, str>>> {
        let key = Edn::new(text, self.at).value()?;
        Ok((key != Value::Null).then(|| Cow::Owned(keys::key_name(&key))))
    }
}
