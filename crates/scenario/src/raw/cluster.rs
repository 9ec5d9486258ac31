//! The raw form of the cluster.

use std::collections::BTreeMap;

use anachron_vocabulary::Diagnostic;
use serde::Deserialize;
use serde::de::{self, MapAccess};

use super::{CountOrNames, LatencyText, Names};
use crate::json::union::{Union, deserialize_unions};
use crate::quantity::{DurationText, RatioText, SignedDurationText};

deserialize_unions!(RoundTrips, Offset);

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

impl Union for RoundTrips {
    const EXPECTED: &'static str =
        "the name of a published table, or round-trip times such as {\"east\": {\"west\": \"70ms\"}}";

    fn from_text<E: de::Error>(name: &str) -> Result<Self, E> {
        Ok(Self::Published(name.to_owned()))
    }

    fn from_object<'de, A: MapAccess<'de>>(fields: A) -> Result<Self, A::Error> {
        CustomRoundTrips::deserialize(de::value::MapAccessDeserializer::new(fields)).map(Self::Custom)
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

impl Union for Offset {
    const EXPECTED: &'static str = SignedDurationText::EXPECTED;

    fn from_text<E: de::Error>(text: &str) -> Result<Self, E> {
        SignedDurationText::from_text(text).map(|offset| Self(offset.0))
    }

    fn from_object<'de, A: MapAccess<'de>>(_: A) -> Result<Self, A::Error> {
        Err(crate::json::reject(
            Diagnostic::new("an offset is a fixed duration, not a distribution").with_hint(
                "to draw every node's offset from the seed, set `cluster.clock_skew` to the largest offset",
            ),
        ))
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
