//! The raw form of clients.

use std::fmt;

use anachron_world::{AfterTimeout, OperationKind, Values};
use serde::Deserialize;
use serde::de::{self, Deserializer, MapAccess, SeqAccess, Visitor};

use super::{Argument, CountOrNames, Keyword, LatencyText, NodeChoice};
use crate::quantity::DurationText;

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
    pub(crate) ask_again_for_lock: Option<DurationText>,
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
    Named(KeyDistribution),
    Weights(Vec<u32>),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum KeyDistribution {
    Uniform,
    Zipf,
}

impl<'de> Deserialize<'de> for KeyChoice {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ChoiceVisitor;

        impl<'de> Visitor<'de> for ChoiceVisitor {
            type Value = KeyChoice;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`uniform`, `zipf`, an exponent such as {\"zipf\": 0.99}, or an array with one integer weight per key")
            }

            fn visit_str<E: de::Error>(self, word: &str) -> Result<KeyChoice, E> {
                match word {
                    "uniform" => Ok(KeyChoice::Named(KeyDistribution::Uniform)),
                    "zipf" => Ok(KeyChoice::Named(KeyDistribution::Zipf)),
                    _ => Err(E::invalid_value(de::Unexpected::Str(word), &self)),
                }
            }

            fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<KeyChoice, A::Error> {
                #[derive(Deserialize)]
                #[serde(deny_unknown_fields)]
                struct Exponent {
                    zipf: f64,
                }
                Ok(KeyChoice::Zipf(
                    Exponent::deserialize(de::value::MapAccessDeserializer::new(fields))?.zipf,
                ))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<KeyChoice, A::Error> {
                let mut weights = Vec::new();
                while let Some(weight) = items.next_element()? {
                    weights.push(weight);
                }
                Ok(KeyChoice::Weights(weights))
            }
        }

        deserializer.deserialize_any(ChoiceVisitor)
    }
}

/// The source of written values: `"unique"`, or a number of distinct values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ValuesText(pub(crate) Values);

impl<'de> Deserialize<'de> for ValuesText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ValuesVisitor;

        impl Visitor<'_> for ValuesVisitor {
            type Value = ValuesText;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`unique` or a number of distinct values (at most 4294967295)")
            }

            fn visit_str<E: de::Error>(self, word: &str) -> Result<ValuesText, E> {
                if word == "unique" {
                    return Ok(ValuesText(Values::Unique));
                }
                Err(E::invalid_value(de::Unexpected::Str(word), &self))
            }

            fn visit_i64<E: de::Error>(self, number: i64) -> Result<ValuesText, E> {
                let out_of_range = |_| E::invalid_value(de::Unexpected::Signed(number), &self);
                u32::try_from(number).map(|count| ValuesText(Values::Below(count))).map_err(out_of_range)
            }
        }

        deserializer.deserialize_any(ValuesVisitor)
    }
}
