//! A `serde::Deserializer` over the JSON tree that tracks source positions.
//!
//! It is stricter than `serde_json`: a struct cannot be written as an array, `null` does not mean a missing
//! field, and an enum must be a string. An error records the position of the innermost offending value.

use std::{fmt, slice};

use anachron_vocabulary::Diagnostic;
use serde::de::value::StrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Expected, MapAccess, SeqAccess, Unexpected, Visitor,
};

use super::{Kind, Member, Node, excerpt};
use crate::migrate::new_name;
use crate::path::{Path, Segment};
use crate::suggest::{join_or, nearest, similar_hint, unknown_field};

/// Decodes a value of type `T`.
pub(crate) fn decode<T: DeserializeOwned>(node: &Node) -> Result<T, DecodeError> {
    T::deserialize(node)
}

/// Converts a diagnostic with at most one hint to the error of a visitor.
///
/// `Error::custom` would flatten it to text. `Error::invalid_value` takes two texts, which [`DecodeError`] keeps apart.
pub(crate) fn reject<E: de::Error>(problem: impl Into<Diagnostic>) -> E {
    let Diagnostic { message, hints } = problem.into();
    debug_assert!(hints.len() <= 1, "a visitor's error has room for one hint");
    match hints.first() {
        Some(hint) => E::invalid_value(Unexpected::Other(hint), &message.as_str()),
        None => E::custom(message),
    }
}

/// A decoding error and its position.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{diagnostic}")]
pub(crate) struct DecodeError {
    pub(super) kind: DecodeErrorKind,
    diagnostic: Diagnostic,
    /// Whether ", found …" has yet to be appended to the message. The innermost node appends it.
    needs_found_suffix: bool,
    offset: Option<usize>,
    reversed_path: Vec<Segment>,
}

/// The category of a [`DecodeError`], which determines how decoding can continue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum DecodeErrorKind {
    /// An unknown field. `intended` is the known field with the most similar name, if one is close.
    UnknownField {
        intended: Option<&'static str>,
    },
    MissingField(&'static str),
    InvalidValue,
}

impl DecodeError {
    fn new(diagnostic: impl Into<Diagnostic>) -> Self {
        let kind = DecodeErrorKind::InvalidValue;
        Self {
            kind,
            diagnostic: diagnostic.into(),
            needs_found_suffix: false,
            offset: None,
            reversed_path: Vec::new(),
        }
    }

    fn mismatch(expected: &dyn Expected) -> Self {
        let expected = match expected.to_string().as_str() {
            "a boolean" => "`true` or `false`".to_owned(),
            "u8" => format!("an integer from 0 to {}", u8::MAX),
            "u16" => format!("an integer from 0 to {}", u16::MAX),
            "u32" => format!("an integer from 0 to {}", u32::MAX),
            "u64" | "usize" => format!("an integer from 0 to {}", u64::MAX),
            "i32" => format!("an integer from {} to {}", i32::MIN, i32::MAX),
            "i64" => "a 64-bit integer".to_owned(),
            "a sequence" => "an array".to_owned(),
            "a map" => "an object".to_owned(),
            other => other.to_owned(),
        };
        Self { needs_found_suffix: true, ..Self::new(format!("expected {expected}")) }
    }

    fn not_a_struct(node: &Node, fields: &[&'static str]) -> Self {
        let fields = join_or(fields.iter().copied());
        Self::new(
            Diagnostic::new(format!("expected an object, found {}", node.describe()))
                .with_hint(format!("its fields can be {fields}")),
        )
        .at(node)
    }

    /// Sets the position to that of `node`, unless a nested value has already set it. Also appends
    /// ", found …" to the message if it is still needed.
    fn at(mut self, node: &Node) -> Self {
        if self.offset.is_none() {
            self.offset = Some(node.start);
        }
        if self.needs_found_suffix {
            self.needs_found_suffix = false;
            self.diagnostic.message = format!("{}, found {}", self.diagnostic.message, node.describe());
        }
        self
    }

    fn with_parent(mut self, segment: Segment) -> Self {
        self.reversed_path.push(segment);
        self
    }

    /// Returns the byte offset, the path and the message.
    pub(crate) fn into_parts(self) -> (usize, Path, Diagnostic) {
        (self.offset.unwrap_or(0), Path::from_innermost(self.reversed_path), self.diagnostic)
    }
}

impl de::Error for DecodeError {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Self::new(message.to_string())
    }

    fn invalid_type(_: Unexpected<'_>, expected: &dyn Expected) -> Self {
        Self::mismatch(expected)
    }

    fn invalid_value(found: Unexpected<'_>, expected: &dyn Expected) -> Self {
        match found {
            // This is how `reject` passes a message and its hint.
            Unexpected::Other(hint) => Self::new(Diagnostic::new(expected.to_string()).with_hint(hint)),
            _ => Self::mismatch(expected),
        }
    }

    fn unknown_field(field: &str, expected: &'static [&'static str]) -> Self {
        // An earlier name reaches the decoder only if the object also has the field under today's name.
        let message = match new_name(field).filter(|name| expected.contains(name)) {
            Some(name) => Diagnostic::new(format!("`{name}` and `{field}` are two names for the same field"))
                .with_hint(format!("remove `{field}`")),
            None => unknown_field(field, expected),
        };
        let intended = nearest(field, expected.iter().copied());
        Self { kind: DecodeErrorKind::UnknownField { intended }, ..Self::new(message) }
    }

    fn unknown_variant(variant: &str, expected: &'static [&'static str]) -> Self {
        let hint = similar_hint(variant, expected.iter().copied());
        let allowed = join_or(expected.iter().copied());
        Self::new(
            Diagnostic::new(format!("expected {allowed}, found `{}`", excerpt(variant))).with_hints(hint),
        )
    }

    fn missing_field(field: &'static str) -> Self {
        Self { kind: DecodeErrorKind::MissingField(field), ..Self::new(format!("missing field `{field}`")) }
    }
}

impl<'de> de::Deserializer<'de> for &Node {
    type Error = DecodeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let result = match &self.kind {
            Kind::Null => visitor.visit_unit(),
            Kind::Boolean(value) => visitor.visit_bool(*value),
            Kind::Number(number) => match (number.as_i64(), number.as_u64()) {
                (Some(number), _) => visitor.visit_i64(number),
                (None, Some(number)) => visitor.visit_u64(number),
                (None, None) => visitor.visit_f64(number.as_f64().expect("a JSON number converts to f64")),
            },
            Kind::String(text) => visitor.visit_str(text),
            Kind::Array(items) => visitor.visit_seq(Items { items: items.iter(), next: 0 }),
            Kind::Object(members) => visitor.visit_map(Members { members: members.iter(), current: None }),
        };
        result.map_err(|error| error.at(self))
    }

    /// Treats any field that is present as `Some`, so `null` is rejected unless the inner type accepts it.
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        visitor.visit_some(self)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        if matches!(self.kind, Kind::Object(_)) {
            return self.deserialize_map(visitor);
        }
        Err(DecodeError::not_a_struct(self, fields))
    }

    /// Accepts only an object. `serde_json::Map` would otherwise accept `null` as an empty map.
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DecodeError> {
        let Kind::Object(members) = &self.kind else {
            return Err(DecodeError::mismatch(&"an object").at(self));
        };
        visitor.visit_map(Members { members: members.iter(), current: None }).map_err(|error| error.at(self))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DecodeError> {
        let Kind::String(variant_name) = &self.kind else {
            let variants = join_or(variants.iter().copied());
            let message = format!("expected {variants}, found {}", self.describe());
            return Err(DecodeError::new(message).at(self));
        };
        visitor.visit_enum(StrDeserializer::<DecodeError>::new(variant_name)).map_err(|error| error.at(self))
    }

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 i128 u8 u16 u32 u64 u128 f32 f64 char str string bytes byte_buf unit unit_struct
        newtype_struct seq tuple tuple_struct identifier ignored_any
    }
}

/// Sequence access to the elements of an array.
struct Items<'a> {
    items: slice::Iter<'a, Node>,
    next: usize,
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = DecodeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, DecodeError> {
        let index = self.next;
        let Some(item) = self.items.find(|item| !item.rejected) else { return Ok(None) };
        self.next += 1;
        seed.deserialize(item).map(Some).map_err(|error| error.at(item).with_parent(Segment::Index(index)))
    }
}

/// Map access to the fields of an object. Each successful `next_key` must be followed by `next_value`.
struct Members<'a> {
    members: slice::Iter<'a, Member>,
    current: Option<&'a Member>,
}

impl<'de> MapAccess<'de> for Members<'_> {
    type Error = DecodeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, DecodeError> {
        self.current = self.members.find(|member| !member.value.rejected);
        let Some(member) = self.current else { return Ok(None) };
        let key = Node::new(member.key_start, Kind::String(member.key.clone()));
        seed.deserialize(&key)
            .map(Some)
            .map_err(|error| error.at(&key).with_parent(Segment::Field(member.key.clone())))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, DecodeError> {
        let member = self.current.expect("serde reads a key before its value");
        seed.deserialize(&member.value)
            .map_err(|error| error.at(&member.value).with_parent(Segment::Field(member.key.clone())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integer_types_are_described_by_their_range() {
        assert_eq!(DecodeError::mismatch(&"u8").to_string(), "expected an integer from 0 to 255");
        assert_eq!(DecodeError::mismatch(&"u16").to_string(), "expected an integer from 0 to 65535");
    }
}
