//! Machine-checkable claims about which variants fix a scenario's anomaly and which faults cause it.

use serde::Deserialize;

use crate::canonical_json;

/// The variants that a scenario presents as fixes, and the faults that it presents as causes.
///
/// Claims summarize the scenario's descriptive text and do not affect a run. They are not part of a
/// [`Scenario`](crate::Scenario), and the names in them are not validated, so a file remains valid when a
/// fault or a variant is removed from it.
///
/// ```
/// let claims = anachron_scenario::Claims::parse(r#"{"claims": {"fixes": ["raft"]}}"#).unwrap();
/// assert_eq!(claims.fixes, ["raft"]);
/// assert!(claims.causes.is_empty());
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Claims {
    /// The names of the variants that are linearizable in every run of the scenario's operations.
    #[serde(default)]
    pub fixes: Vec<String>,
    /// The labels of the faults without which the first variant's anomaly does not occur.
    #[serde(default)]
    pub causes: Vec<String>,
}

impl Claims {
    /// Returns the `claims` field of a valid scenario file, if it has one.
    pub fn parse(text: &str) -> Option<Self> {
        let file: serde_json::Value = serde_json::from_str(&canonical_json(text)).ok()?;
        Self::deserialize(file.get("claims")?).ok()
    }
}
