//! Values that have several JSON forms: `"n1"` or `["n1", "n2"]`, `3` or `["a", "b", "c"]`.

use anachron_vocabulary::{Diagnostic, Value};
use serde::de::{self, Deserialize, MapAccess, SeqAccess};

use crate::json::union::{EXPECTED_VALUE, Union, deserialize_unions, elements};

deserialize_unions!(Scalar, Initial, Item, Argument, Names, CountOrNames, NodeChoice);

/// A stored value: null, an integer or a string.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Scalar(pub(crate) Value);

impl Union for Scalar {
    const EXPECTED: &'static str = EXPECTED_VALUE;

    fn from_scalar(value: Value) -> Option<Self> {
        Some(Self(value))
    }
}

/// Initial values: one for all keys, or one per key.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Initial {
    Shared(Value),
    PerKey(Vec<(String, Value)>),
}

impl Union for Initial {
    const EXPECTED: &'static str = "a 64-bit integer, a string, null, or an object with one value per key";

    fn from_scalar(value: Value) -> Option<Self> {
        Some(Self::Shared(value))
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

impl Union for Item {
    const EXPECTED: &'static str = "a value, or a transaction step such as [\"r\", \"x\"]";

    fn from_scalar(value: Value) -> Option<Self> {
        Some(Self::Scalar(value))
    }

    fn from_array<'de, A: SeqAccess<'de>>(items: A) -> Result<Self, A::Error> {
        Ok(Self::Step(elements(items)?.into_iter().map(|Scalar(part)| part).collect()))
    }
}

impl Union for Argument {
    const EXPECTED: &'static str = "a 64-bit integer, a string, null, or an array (for `cas` and `txn`)";

    fn from_scalar(value: Value) -> Option<Self> {
        Some(Self::One(value))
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
            _ => Err(crate::json::reject(Diagnostic::new("invalid array argument").with_hint("`cas` takes [expected, new], and `txn` takes steps such as [[\"r\", \"x\"], [\"w\", \"y\", 1]]"),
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

impl Union for Names {
    const EXPECTED: &'static str = "a name or an array of names";

    fn from_text<E: de::Error>(name: &str) -> Result<Self, E> {
        Ok(Self { names: vec![name.to_owned()], is_array: false })
    }

    fn from_array<'de, A: SeqAccess<'de>>(items: A) -> Result<Self, A::Error> {
        Ok(Self { names: elements(items)?, is_array: true })
    }
}

/// A count or a list of names, for the nodes of a cluster or the keys of a workload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum CountOrNames {
    Count(u32),
    Named(Vec<String>),
}

impl Union for CountOrNames {
    const EXPECTED: &'static str = "a count (at most 4294967295) or an array of names";

    fn from_scalar(value: Value) -> Option<Self> {
        if let Value::Integer(count) = value { count.try_into().ok().map(Self::Count) } else { None }
    }

    fn from_array<'de, A: SeqAccess<'de>>(items: A) -> Result<Self, A::Error> {
        elements(items).map(Self::Named)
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

impl Union for NodeChoice {
    const EXPECTED: &'static str = "a node name, `leader`, `nearest`, `sticky`, `round-robin`, or an object such as {\"round-robin\": [\"n2\", \"n3\"]}";

    fn from_text<E: de::Error>(word: &str) -> Result<Self, E> {
        Ok(Self::Name(word.to_owned()))
    }

    fn from_object<'de, A: MapAccess<'de>>(mut map: A) -> Result<Self, A::Error> {
        #[derive(serde::Deserialize)]
        #[serde(rename_all = "kebab-case")]
        enum Kind {
            Sticky,
            RoundRobin,
            Leader,
        }

        let choice = match only_key(&mut map)? {
            Kind::Sticky => Self::Sticky(map.next_value()?),
            Kind::RoundRobin => Self::RoundRobin(map.next_value()?),
            Kind::Leader => Self::Leader(map.next_value()?),
        };
        expect_end(&mut map)?;
        Ok(choice)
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
