//! The raw form of the cluster.

use std::collections::BTreeMap;
use std::fmt;

use serde::Deserialize;
use serde::de::{self, Deserializer, MapAccess, Visitor};

use super::{CountOrNames, LatencyText, Names};
use crate::quantity::{DurationText, RatioText, SignedDurationText};

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Cluster {
    pub(crate) nodes: Option<CountOrNames>,
    #[serde(default)]
    pub(crate) regions: BTreeMap<String, Names>,
    #[serde(default)]
    pub(crate) network: Network,
    #[serde(default)]
    pub(crate) clocks: BTreeMap<String, Clock>,
    pub(crate) clock_skew: Option<DurationText>,
    pub(crate) clock_drift_ppm: Option<i32>,
    #[serde(default)]
    pub(crate) disk: Disk,
}

/// The settings for links between nodes and for client links, and per-link overrides.
#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Network {
    pub(crate) latency: Option<LatencyText>,
    pub(crate) drop: Option<RatioText>,
    pub(crate) duplicate: Option<RatioText>,
    pub(crate) reorder: Option<RatioText>,
    pub(crate) fifo: Option<bool>,
    pub(crate) round_trips: Option<RoundTrips>,
    pub(crate) jitter: Option<LatencyText>,
    #[serde(default)]
    pub(crate) clients: ClientLinks,
    #[serde(default)]
    pub(crate) links: Vec<LinkOverride>,
}

/// Round-trip times between regions: the name of a published table, or a custom table.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum RoundTrips {
    Published(String),
    Custom(CustomRoundTrips),
}

/// Round-trip times, indexed by the names of both regions.
pub(crate) type CustomRoundTrips = BTreeMap<String, BTreeMap<String, DurationText>>;

impl<'de> Deserialize<'de> for RoundTrips {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct RoundTripsVisitor;

        impl<'de> Visitor<'de> for RoundTripsVisitor {
            type Value = RoundTrips;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(
                    "the name of a published table, or round-trip times such as {\"east\": {\"west\": \"70ms\"}}",
                )
            }

            fn visit_str<E: de::Error>(self, name: &str) -> Result<RoundTrips, E> {
                Ok(RoundTrips::Published(name.to_owned()))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<RoundTrips, A::Error> {
                let mut table = CustomRoundTrips::new();
                while let Some((region, others)) = map.next_entry()? {
                    table.insert(region, others);
                }
                Ok(RoundTrips::Custom(table))
            }
        }

        deserializer.deserialize_any(RoundTripsVisitor)
    }
}

/// The settings for client links, which never duplicate messages.
#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClientLinks {
    pub(crate) latency: Option<LatencyText>,
    pub(crate) drop: Option<RatioText>,
    pub(crate) reorder: Option<RatioText>,
    pub(crate) fifo: Option<bool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LinkOverride {
    pub(crate) from: Names,
    pub(crate) to: Names,
    #[serde(default)]
    pub(crate) both_ways: bool,
    pub(crate) latency: Option<LatencyText>,
    pub(crate) drop: Option<RatioText>,
    pub(crate) duplicate: Option<RatioText>,
    pub(crate) reorder: Option<RatioText>,
    pub(crate) fifo: Option<bool>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Clock {
    pub(crate) offset: Option<Offset>,
    pub(crate) drift_ppm: Option<i32>,
}

/// A clock's fixed offset in nanoseconds.
#[derive(Clone, Copy)]
pub(crate) struct Offset(pub(crate) i64);

impl<'de> Deserialize<'de> for Offset {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OffsetVisitor;

        impl<'de> Visitor<'de> for OffsetVisitor {
            type Value = Offset;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a signed duration such as \"25ms\" or \"-25ms\"")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Offset, E> {
                text.parse().map(|SignedDurationText(offset)| Offset(offset)).map_err(E::custom)
            }

            fn visit_map<A: MapAccess<'de>>(self, _: A) -> Result<Offset, A::Error> {
                Err(de::Error::custom(
                    "an offset is a fixed duration, not a distribution\n\
                     hint: to draw every node's offset from the seed, set `cluster.clock_skew` to the largest offset",
                ))
            }
        }

        deserializer.deserialize_any(OffsetVisitor)
    }
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Disk {
    pub(crate) write: Option<LatencyText>,
    pub(crate) sync: Option<LatencyText>,
    #[serde(default)]
    pub(crate) nodes: BTreeMap<String, DiskOverride>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct DiskOverride {
    pub(crate) write: Option<LatencyText>,
    pub(crate) sync: Option<LatencyText>,
}
