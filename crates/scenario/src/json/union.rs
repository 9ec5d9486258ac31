//! Deserializes values that have several JSON forms, such as `"n1"` and `["n1", "n2"]`.
//!
//! Serde's untagged enums would hide why a form is invalid, and where.

use std::fmt;
use std::marker::PhantomData;

use anachron_vocabulary::Value;
use serde::de::{self, MapAccess, SeqAccess, Unexpected, Visitor};

/// Describes what a [`Value`] in a file can be.
pub(crate) const EXPECTED_VALUE: &str = "a 64-bit integer, a string or null";

/// A type that accepts each form whose method it implements.
pub(crate) trait Union: Sized {
    /// Describes those forms.
    const EXPECTED: &'static str;

    /// Converts null, an integer or a string, unless the type has no such form.
    fn from_scalar(_: Value) -> Option<Self> {
        None
    }

    /// Converts a string. A type that parses it can say here what is wrong with it.
    fn from_text<E: de::Error>(text: &str) -> Result<Self, E> {
        Self::from_scalar(text.into()).ok_or_else(|| E::invalid_value(Unexpected::Str(text), &Self::EXPECTED))
    }

    fn from_array<'de, A: SeqAccess<'de>>(_: A) -> Result<Self, A::Error> {
        Err(de::Error::invalid_type(Unexpected::Seq, &Self::EXPECTED))
    }

    fn from_object<'de, A: MapAccess<'de>>(_: A) -> Result<Self, A::Error> {
        Err(de::Error::invalid_type(Unexpected::Map, &Self::EXPECTED))
    }
}

pub(crate) struct UnionVisitor<T>(pub(crate) PhantomData<T>);

impl<'de, T: Union> Visitor<'de> for UnionVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::EXPECTED)
    }

    fn visit_unit<E: de::Error>(self) -> Result<T, E> {
        T::from_scalar(Value::Null).ok_or_else(|| E::invalid_type(Unexpected::Unit, &self))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<T, E> {
        T::from_scalar(number.into()).ok_or_else(|| E::invalid_value(Unexpected::Signed(number), &self))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<T, E> {
        // A type that takes any value may not mention the range of integers.
        let expected = if T::from_scalar(Value::Null).is_some() { EXPECTED_VALUE } else { T::EXPECTED };
        let too_large = |_| E::invalid_value(Unexpected::Unsigned(number), &expected);
        self.visit_i64(i64::try_from(number).map_err(too_large)?)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        T::from_text(text)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<T, A::Error> {
        T::from_array(items)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<T, A::Error> {
        T::from_object(fields)
    }
}

/// Implements `Deserialize` for types that implement [`Union`].
macro_rules! deserialize_unions {
    ($($name:ty),*) => {$(
        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                deserializer.deserialize_any($crate::json::union::UnionVisitor(std::marker::PhantomData))
            }
        }
    )*};
}
pub(crate) use deserialize_unions;

/// Deserializes the elements of an array.
pub(crate) fn elements<'de, T: de::Deserialize<'de>, A: SeqAccess<'de>>(
    mut items: A,
) -> Result<Vec<T>, A::Error> {
    std::iter::from_fn(|| items.next_element().transpose()).collect()
}
