//! Values that have several JSON forms: `"n1"` or `["n1", "n2"]`, `3` or `["a", "b", "c"]`.

use std::fmt;
use std::marker::PhantomData;

use anachron_vocabulary::Value;
use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Unexpected, Visitor};

/// A stored value: null, an integer or a string.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Scalar(pub(crate) Value);

/// A type that can be deserialized from a scalar. Implementations may also accept an array or an object.
trait FromScalar: Sized {
    const EXPECTED: &'static str;

    fn from_scalar(value: Value) -> Self;

    fn from_array<'de, A: SeqAccess<'de>>(_: A) -> Result<Self, A::Error> {
        Err(de::Error::invalid_type(Unexpected::Seq, &Self::EXPECTED))
    }

    fn from_object<'de, A: MapAccess<'de>>(_: A) -> Result<Self, A::Error> {
        Err(de::Error::invalid_type(Unexpected::Map, &Self::EXPECTED))
    }
}

struct ScalarVisitor<T>(PhantomData<T>);

impl<'de, T: FromScalar> Visitor<'de> for ScalarVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::EXPECTED)
    }

    fn visit_unit<E: de::Error>(self) -> Result<T, E> {
        Ok(T::from_scalar(Value::Null))
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<T, E> {
        Ok(T::from_scalar(number.into()))
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<T, E> {
        let too_large = |_| E::invalid_value(Unexpected::Unsigned(number), &Scalar::EXPECTED);
        self.visit_i64(i64::try_from(number).map_err(too_large)?)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<T, E> {
        Ok(T::from_scalar(text.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<T, A::Error> {
        T::from_array(items)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<T, A::Error> {
        T::from_object(fields)
    }
}

macro_rules! deserialize_from_scalar {
    ($($name:ty),*) => {$(
        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                deserializer.deserialize_any(ScalarVisitor(PhantomData))
            }
        }
    )*};
}

deserialize_from_scalar!(Scalar, Initial, Item, Argument);

impl FromScalar for Scalar {
    const EXPECTED: &'static str = "a 64-bit integer, a string or null";

    fn from_scalar(value: Value) -> Self {
        Self(value)
    }
}

/// Initial values: one for all keys, or one per key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Initial {
    Shared(Value),
    PerKey(Vec<(String, Value)>),
}

impl FromScalar for Initial {
    const EXPECTED: &'static str = "a 64-bit integer, a string, null, or an object with one value per key";

    fn from_scalar(value: Value) -> Self {
        Self::Shared(value)
    }

    fn from_object<'de, A: MapAccess<'de>>(mut fields: A) -> Result<Self, A::Error> {
        let mut per_key = Vec::new();
        while let Some((key, Scalar(value))) = fields.next_entry()? {
            per_key.push((key, value));
        }
        Ok(Self::PerKey(per_key))
    }
}

/// The argument of an operation: none, one value, two for a compare-and-set, or the steps of a transaction.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Argument {
    #[default]
    Missing,
    One(Value),
    Pair(Value, Value),
    Steps(Vec<Vec<Value>>),
}

/// An element of an array argument.
enum Item {
    Scalar(Value),
    Step(Vec<Value>),
}

impl FromScalar for Item {
    const EXPECTED: &'static str = "a value, or a transaction step such as [\"r\", \"x\"]";

    fn from_scalar(value: Value) -> Self {
        Self::Scalar(value)
    }

    fn from_array<'de, A: SeqAccess<'de>>(mut items: A) -> Result<Self, A::Error> {
        let mut parts = Vec::new();
        while let Some(Scalar(part)) = items.next_element()? {
            parts.push(part);
        }
        Ok(Self::Step(parts))
    }
}

impl FromScalar for Argument {
    const EXPECTED: &'static str = "a 64-bit integer, a string, null, or an array (for `cas` and `txn`)";

    fn from_scalar(value: Value) -> Self {
        Self::One(value)
    }

    fn from_array<'de, A: SeqAccess<'de>>(mut items: A) -> Result<Self, A::Error> {
        let (mut values, mut steps) = (Vec::new(), Vec::new());
        while let Some(item) = items.next_element()? {
            match item {
                Item::Scalar(value) => values.push(value),
                Item::Step(parts) => steps.push(parts),
            }
        }
        match <[Value; 2]>::try_from(values) {
            Ok([expected, new]) if steps.is_empty() => Ok(Self::Pair(expected, new)),
            Err(values) if values.is_empty() && !steps.is_empty() => Ok(Self::Steps(steps)),
            _ => Err(de::Error::custom(
                "invalid array argument\nhint: `cas` takes [expected, new], and `txn` takes steps such as [[\"r\", \"x\"], [\"w\", \"y\", 1]]",
            )),
        }
    }
}

/// One name or a list of names.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Names {
    pub(crate) names: Vec<String>,
    /// Whether the names were written as an array, in which case their paths include an index.
    pub(crate) is_array: bool,
}

pub(crate) struct NamesVisitor;

impl<'de> Visitor<'de> for NamesVisitor {
    type Value = Names;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a name or an array of names")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<Names, E> {
        Ok(Names { names: vec![name.to_owned()], is_array: false })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Names, A::Error> {
        let mut names = Vec::new();
        while let Some(name) = items.next_element()? {
            names.push(name);
        }
        Ok(Names { names, is_array: true })
    }
}

impl<'de> Deserialize<'de> for Names {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NamesVisitor)
    }
}

/// A count or a list of names, for the nodes of a cluster or the keys of a workload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum CountOrNames {
    Count(u32),
    Named(Vec<String>),
}

impl<'de> Deserialize<'de> for CountOrNames {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct CountOrNamesVisitor;

        impl<'de> Visitor<'de> for CountOrNamesVisitor {
            type Value = CountOrNames;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a count (at most 4294967295) or an array of names")
            }

            fn visit_i64<E: de::Error>(self, number: i64) -> Result<CountOrNames, E> {
                let out_of_range = |_| E::invalid_value(Unexpected::Signed(number), &self);
                u32::try_from(number).map(CountOrNames::Count).map_err(out_of_range)
            }

            fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<CountOrNames, A::Error> {
                NamesVisitor.visit_seq(items).map(|names| CountOrNames::Named(names.names))
            }
        }

        deserializer.deserialize_any(CountOrNamesVisitor)
    }
}

/// A client's node selection: a policy name, a node name, or a policy with a list of nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum NodeChoice {
    /// `"leader"`, `"nearest"`, `"sticky"`, `"round-robin"` or a node's name.
    Name(String),
    Sticky(Names),
    RoundRobin(Names),
    Leader(Names),
}

impl<'de> Deserialize<'de> for NodeChoice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(serde::Deserialize)]
        #[serde(rename_all = "kebab-case")]
        enum Kind {
            Sticky,
            RoundRobin,
            Leader,
        }

        struct ChoiceVisitor;

        impl<'de> Visitor<'de> for ChoiceVisitor {
            type Value = NodeChoice;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "a node name, `leader`, `nearest`, `sticky`, `round-robin`, or an object such as {\"round-robin\": [\"n2\", \"n3\"]}",
                )
            }

            fn visit_str<E: de::Error>(self, word: &str) -> Result<NodeChoice, E> {
                Ok(NodeChoice::Name(word.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<NodeChoice, A::Error> {
                let choice = match only_key(&mut map)? {
                    Kind::Sticky => NodeChoice::Sticky(map.next_value()?),
                    Kind::RoundRobin => NodeChoice::RoundRobin(map.next_value()?),
                    Kind::Leader => NodeChoice::Leader(map.next_value()?),
                };
                expect_end(&mut map)?;
                Ok(choice)
            }
        }

        deserializer.deserialize_any(ChoiceVisitor)
    }
}

/// Reads the first key of an object that must have exactly one field.
pub(crate) fn only_key<'de, K: Deserialize<'de>, A: MapAccess<'de>>(map: &mut A) -> Result<K, A::Error> {
    map.next_key()?
        .ok_or_else(|| de::Error::custom("expected an object with exactly one field, found an empty object"))
}

/// Checks that the object has no further fields.
pub(crate) fn expect_end<'de, A: MapAccess<'de>>(map: &mut A) -> Result<(), A::Error> {
    match map.next_key::<String>()? {
        None => Ok(()),
        Some(_) => Err(de::Error::custom("expected an object with exactly one field, found several")),
    }
}
