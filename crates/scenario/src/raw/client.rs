//! The raw form of clients.

use anachron_environment::{AfterTimeout, OperationKind, Values};
use anachron_vocabulary::Value;
use serde::Deserialize;
use serde::de::{self, MapAccess, SeqAccess};

use super::{Argument, CountOrNames, Keyword, LatencyText, NodeChoice};
use crate::json::union::{Union, deserialize_unions, elements};
use crate::quantity::DurationText;

deserialize_unions!(KeyChoice, ValuesText);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Client {
    pub(crate) name: String,
    pub(crate) count: Option<u32>,
    pub(crate) streams: Option<u32>,
    pub(crate) node: Option<NodeChoice>,
    pub(crate) timeout: Option<DurationText>,
    #[serde(default)]
    pub(crate) retry: Retry,
    pub(crate) operations: Option<Vec<Operation>>,
    pub(crate) workload: Option<Workload>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Retry {
    pub(crate) attempts: Option<u32>,
    pub(crate) backoff: Option<LatencyText>,
    pub(crate) backoff_multiplier: Option<f64>,
    pub(crate) max_backoff: Option<DurationText>,
    pub(crate) after_timeout: Option<Keyword<AfterTimeout>>,
    /// The interval at which to retry an acquire while another client holds the lock. A scenario may also
    /// call it `lock_retry_interval`.
    pub(crate) lock_retry_interval: Option<DurationText>,
    pub(crate) deadline: Option<DurationText>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Operation {
    pub(crate) at: Option<DurationText>,
    pub(crate) f: Keyword<OperationKind>,
    pub(crate) key: Option<String>,
    #[serde(default)]
    pub(crate) arg: Argument,
    pub(crate) node: Option<String>,
    pub(crate) one_shot: Option<bool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Workload {
    pub(crate) operations: Option<u32>,
    pub(crate) rate: Option<f64>,
    pub(crate) start: Option<DurationText>,
    pub(crate) mix: Option<Mix>,
    pub(crate) sequence: Option<Vec<Keyword<OperationKind>>>,
    pub(crate) keys: Option<CountOrNames>,
    pub(crate) key_choice: Option<KeyChoice>,
    pub(crate) values: Option<ValuesText>,
    pub(crate) think_time: Option<LatencyText>,
}

/// Weights by kind of operation.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Mix {
    pub(crate) read: Option<u32>,
    pub(crate) write: Option<u32>,
    pub(crate) cas: Option<u32>,
    pub(crate) append: Option<u32>,
    pub(crate) enqueue: Option<u32>,
    pub(crate) dequeue: Option<u32>,
    pub(crate) add: Option<u32>,
    pub(crate) remove: Option<u32>,
    pub(crate) contains: Option<u32>,
    pub(crate) increment: Option<u32>,
    pub(crate) delete: Option<u32>,
    pub(crate) claim: Option<u32>,
    pub(crate) resign: Option<u32>,
}

impl Mix {
    /// Returns the weights that the file specifies.
    pub(crate) fn weights(&self) -> impl Iterator<Item = (u32, OperationKind)> {
        let weights = [
            (OperationKind::Read, self.read),
            (OperationKind::Write, self.write),
            (OperationKind::CompareAndSet, self.cas),
            (OperationKind::Append, self.append),
            (OperationKind::Delete, self.delete),
            (OperationKind::Enqueue, self.enqueue),
            (OperationKind::Dequeue, self.dequeue),
            (OperationKind::Add, self.add),
            (OperationKind::Remove, self.remove),
            (OperationKind::Contains, self.contains),
            (OperationKind::Increment, self.increment),
            (OperationKind::Claim, self.claim),
            (OperationKind::Resign, self.resign),
        ];
        weights.into_iter().filter_map(|(kind, weight)| Some((weight?, kind)))
    }
}

/// A named distribution over keys, or an explicit weight for each key.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum KeyChoice {
    /// A Zipf distribution with this exponent.
    Zipf(f64),
    /// The Zipf distribution that the word `zipf` names.
    Harmonic,
    Uniform,
    Weights(Vec<u32>),
}

impl Union for KeyChoice {
    const EXPECTED: &'static str = "`uniform`, `zipf`, an exponent such as {\"zipf\": 0.99}, or an array with one integer weight per key";

    fn from_scalar(value: Value) -> Option<Self> {
        match value {
            Value::Text(word) if &*word == "uniform" => Some(Self::Uniform),
            Value::Text(word) if &*word == "zipf" => Some(Self::Harmonic),
            _ => None,
        }
    }

    fn from_object<'de, A: MapAccess<'de>>(fields: A) -> Result<Self, A::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Exponent {
            zipf: f64,
        }

        Ok(Self::Zipf(Exponent::deserialize(de::value::MapAccessDeserializer::new(fields))?.zipf))
    }

    fn from_array<'de, A: SeqAccess<'de>>(items: A) -> Result<Self, A::Error> {
        elements(items).map(Self::Weights)
    }
}

/// The source of written values: `"unique"`, or a number of distinct values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ValuesText(pub(crate) Values);

impl Union for ValuesText {
    const EXPECTED: &'static str = "`unique` or a number of distinct values (at most 4294967295)";

    fn from_scalar(value: Value) -> Option<Self> {
        match value {
            Value::Text(word) if &*word == "unique" => Some(Self(Values::Unique)),
            Value::Integer(count) => Some(Self(Values::Below(count.try_into().ok()?))),
            _ => None,
        }
    }
}
