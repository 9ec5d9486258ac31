//! Finds the assertions that servers and clients have reported in their logs.
//!
//! ```text
//! anachron: assertion failed: NAME: DETAILS
//! {"antithesis_assert":{"assert_type":"always","message":"NAME","hit":true,"must_hit":true,"condition":false}}
//! ```

use std::collections::BTreeMap;

use anachron_cluster::Outcome;
use anachron_vocabulary::{NodeId, VirtualTime};
use serde::Deserialize;
use serde_json::Value as Json;

use super::run::log_lines;

const FAILURE_PREFIX: &str = "anachron: assertion failed: ";

/// The first failure of an assertion.
#[derive(Clone, Debug)]
pub(super) struct FailedAssertion {
    /// Identifies the assertion across runs.
    pub(super) name: String,
    pub(super) details: String,
    pub(super) node: NodeId,
    pub(super) time: VirtualTime,
}

/// The assertions of one run.
#[derive(Debug, Default)]
pub(super) struct Assertions {
    /// In order of time.
    pub(super) failed: Vec<FailedAssertion>,
    /// For each assertion that was evaluated or has to be, whether it was. A `sometimes` must also have been true.
    pub(super) reached: BTreeMap<String, bool>,
}

#[derive(Deserialize)]
struct SdkLine {
    antithesis_assert: SdkRecord,
}

/// A declaration of an assertion or, if `hit` is set, an evaluation.
#[derive(Deserialize)]
struct SdkRecord {
    assert_type: SdkType,
    #[serde(default)]
    message: String,
    #[serde(default)]
    id: String,
    hit: bool,
    must_hit: bool,
    #[serde(default)]
    condition: bool,
    #[serde(default)]
    details: Json,
}

#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum SdkType {
    Always,
    Sometimes,
    /// `reachable` if `must_hit` is set, and otherwise `unreachable`.
    Reachability,
}

/// Returns whether a log line is a record of an SDK.
pub(super) fn is_sdk_record(line: &str) -> bool {
    line.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with("\"antithesis_"))
}

impl Assertions {
    pub(super) fn find(outcome: &Outcome) -> Self {
        let mut assertions = Self::default();
        for (time, node, line) in log_lines(outcome) {
            if let Some((name, details)) = assertions.read(line)
                && assertions.failed.iter().all(|failed| failed.name != name)
            {
                assertions.failed.push(FailedAssertion { name, details, node, time });
            }
        }
        assertions
    }

    /// Reads a log line. Returns the name and the details of the assertion that it reports as failed, if any.
    fn read(&mut self, line: &str) -> Option<(String, String)> {
        if let Some(report) = line.strip_prefix("[action] ").unwrap_or(line).strip_prefix(FAILURE_PREFIX) {
            let (name, details) = report.split_once(": ").unwrap_or((report, ""));
            return Some((name.to_owned(), details.to_owned()));
        }
        let record = serde_json::from_str::<SdkLine>(line).ok()?.antithesis_assert;
        let name = if record.message.is_empty() { record.id } else { record.message };
        if record.hit || record.must_hit {
            *self.reached.entry(name.clone()).or_default() |=
                record.hit && (record.condition || record.assert_type != SdkType::Sometimes);
        }
        let has_failed = match record.assert_type {
            SdkType::Always => !record.condition,
            SdkType::Sometimes => false,
            SdkType::Reachability => !record.must_hit,
        };
        let is_empty =
            record.details.is_null() || record.details.as_object().is_some_and(serde_json::Map::is_empty);
        (record.hit && has_failed)
            .then(|| (name, if is_empty { String::new() } else { record.details.to_string() }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_false_always_and_a_reached_unreachable_fail() {
        for (kind, must_hit, hit, condition, fails, reached) in [
            ("always", true, false, false, false, Some(false)),
            ("always", true, true, true, false, Some(true)),
            ("always", true, true, false, true, Some(true)),
            ("always", false, false, false, false, None),
            ("always", false, true, false, true, Some(true)),
            ("sometimes", true, true, false, false, Some(false)),
            ("sometimes", true, true, true, false, Some(true)),
            ("reachability", true, false, true, false, Some(false)),
            ("reachability", true, true, true, false, Some(true)),
            ("reachability", false, false, false, false, None),
            ("reachability", false, true, false, true, Some(true)),
        ] {
            let line = serde_json::json!({ "antithesis_assert": {
                "assert_type": kind, "message": "a", "must_hit": must_hit, "hit": hit, "condition": condition,
            } });
            let mut assertions = Assertions::default();
            assert_eq!(assertions.read(&line.to_string()).is_some(), fails, "{line}");
            assert_eq!(assertions.reached.get("a").copied(), reached, "{line}");
        }
    }
}
