//! The raw file format: one type for each JSON object, with names still unresolved.
//!
//! `scenarios/schema.json` describes these types field by field, and a test checks that the two agree. Field
//! names use snake_case, and keywords (faults, distributions, models) use kebab-case.

mod client;
mod cluster;
mod keyword;
mod latency;
mod unions;
mod variant;

pub(crate) use client::{Client, KeyChoice, Mix, Operation, Retry, ValuesText, Workload};
pub(crate) use cluster::{Cluster, CustomRoundTrips, Disk, Network, RoundTrips};
pub(crate) use keyword::{Keyword, Keywords};
pub(crate) use latency::LatencyText;
pub(crate) use unions::{Argument, CountOrNames, Initial, Names, NodeChoice, Scalar};
pub(crate) use variant::{Available, Bounds, Expect, OperatorAction, QuantityText, Variant};

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::quantity::DurationText;
use crate::{Claims, InPractice, Model, SimulationOverrides};

/// The top-level object of a scenario file.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct File {
    /// The location of the JSON schema, for editors.
    #[serde(rename = "$schema", default)]
    pub(crate) _schema: Option<String>,
    pub(crate) id: Option<String>,
    pub(crate) engine: Option<u32>,
    #[serde(default)]
    pub(crate) simulation: SimulationOverrides,
    #[serde(default)]
    pub(crate) measurement: Measurement,
    #[serde(default)]
    pub(crate) allow_idle: BTreeMap<String, String>,
    #[serde(default)]
    pub(crate) known_failures: BTreeMap<String, Names>,
    pub(crate) checks: Option<crate::Checks>,
    pub(crate) number: Option<u32>,
    pub(crate) title: Option<String>,
    #[serde(default)]
    pub(crate) course: bool,
    pub(crate) theme: Option<String>,
    pub(crate) lesson: Option<String>,
    pub(crate) setup: Option<String>,
    pub(crate) result: Option<String>,
    pub(crate) why: Option<String>,
    pub(crate) rule: Option<String>,
    pub(crate) fix: Option<String>,
    /// Decoded here only to validate it. [`Document::claims`](crate::Document::claims) reads the value.
    #[serde(rename = "claims", default)]
    pub(crate) _claims: Claims,
    #[serde(default)]
    pub(crate) in_practice: Vec<InPractice>,
    pub(crate) question: Option<String>,
    pub(crate) answer: Option<String>,
    pub(crate) source: Option<String>,
    pub(crate) model: Option<Keyword<Model>>,
    pub(crate) initial: Option<Initial>,
    #[serde(default)]
    pub(crate) keys: Vec<String>,
    #[serde(default)]
    pub(crate) cluster: Cluster,
    /// Expanded to other fields before decoding: see `steps/mod.rs`.
    pub(crate) steps: Option<Vec<String>>,
    pub(crate) clients: Option<Vec<Client>>,
    /// Decoded separately, because the fields depend on the fault type: see `resolve/fields.rs`.
    #[serde(rename = "faults", default)]
    pub(crate) _faults: Option<IgnoredAny>,
    /// Whether the faults keep the file's order instead of being sorted by time.
    #[serde(default)]
    pub(crate) keep_fault_order: bool,
    /// Decoded separately, like `faults`.
    #[serde(rename = "fault_plan", default)]
    pub(crate) _fault_plan: Option<IgnoredAny>,
    #[serde(default)]
    pub(crate) operator: Vec<OperatorAction>,
    pub(crate) duration: Option<DurationText>,
    #[serde(default)]
    pub(crate) recovery: Recovery,
    /// Moved into `variants` before decoding, like `seed` and `expect`: see `canonical.rs`.
    #[serde(rename = "strategy", default)]
    pub(crate) _strategy: Option<IgnoredAny>,
    #[serde(rename = "seed", default)]
    pub(crate) _seed: Option<IgnoredAny>,
    #[serde(rename = "expect", default)]
    pub(crate) _expect: Option<IgnoredAny>,
    pub(crate) variants: Option<Vec<Variant>>,
    #[serde(default)]
    pub(crate) settings: serde_json::Map<String, serde_json::Value>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Measurement {
    pub(crate) warm_up: Option<DurationText>,
    pub(crate) max_wait: Option<DurationText>,
}

#[derive(Deserialize, Default)]
#[serde(deny_unknown_fields)]
pub(crate) struct Recovery {
    pub(crate) heal: Option<bool>,
    pub(crate) settle: Option<DurationText>,
}
