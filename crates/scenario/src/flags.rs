//! The command-line flags that stand for a field of a scenario, and what a sweep file records of their values.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// The name of each such flag, or of a common guess at one, with the path of its field.
const PATHS: &[(&str, &str)] = &[
    ("nodes", "cluster.nodes"),
    ("clients", "clients.*.count"),
    ("operations", "clients.*.workload.operations"),
    ("keys", "clients.*.workload.keys"),
    ("model", "model"),
    ("duration", "duration"),
    ("latency", "cluster.network.latency"),
    ("jitter", "cluster.network.jitter"),
    ("loss", "cluster.network.drop"),
    ("clock-skew", "cluster.clock_skew"),
    ("clock-drift", "cluster.clock_drift_ppm"),
    ("duplication", "cluster.network.duplicate"),
    ("reordering", "cluster.network.reorder"),
    ("client-timeout", "clients.*.timeout"),
    ("think", "clients.*.workload.think_time"),
    ("read-quorum", "strategy.options.r"),
    ("write-quorum", "strategy.options.w"),
    ("replication-factor", "strategy.options.n"),
];

/// Returns the path of the field that a flag sets. The last segment of the path is accepted as a name too.
pub fn path_of_flag(name: &str) -> Option<&'static str> {
    let name = name.replace('-', "_");
    let suffix = format!(".{name}");
    let found = PATHS.iter().find(|(flag, path)| flag.replace('-', "_") == name || path.ends_with(&suffix));
    found.map(|&(_, path)| path)
}

/// A flag with several values.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct FlagList {
    /// The name of the flag, without its dashes.
    pub flag: String,
    /// The values. Numbers are not quoted.
    pub values: Vec<Json>,
}

/// The contents of some delay files, by the name with which an override refers to each.
pub type Delays = BTreeMap<String, Vec<String>>;
