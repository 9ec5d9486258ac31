//! Finds the assertions that servers and clients have reported in their logs.
//!
//! ```text
//! anachron: assertion failed: NAME: DETAILS
//! {"antithesis_assert":{"assert_type":"always","message":"NAME","hit":true,"must_hit":true,"condition":false}}
//! ```
//!
//! A sanitizer's `log_path` file is redirected to standard error, and a server's report is found even if it has redirected that.
//! The `anachron:` line also counts after an unfinished line, unless it is quoted. A `run` client writes it to standard error. It
//! may then exit with any code; without the line, an exit code other than 0 or 75 is an error in the test.

mod record;

use std::collections::BTreeMap;

use anachron_report::Style;
use anachron_report::number::count;
use anachron_report::text::{sanitize, truncate};
use anachron_scenario::Scenario;
use anachron_vocabulary::{NodeId, VirtualTime};
use record::{Kind, Parsed, Record};

use super::run::{Breakage, log_lines};
use crate::hosts::{ACTION_PREFIX, Outcome, SDK_PREFIX, UNFINISHED_SDK_PREFIX};

const FAILURE_PREFIX: &str = "anachron: assertion failed: ";

/// A failure of an assertion.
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
    /// The time, host and name of each evaluation that counts as reaching an assertion.
    pub(super) hits: Vec<(VirtualTime, NodeId, String)>,
    /// The records that could not be read in full.
    malformed: Vec<MalformedRecord>,
    /// The first of those that has no result, although its program finished writing it.
    unreadable: Option<MalformedRecord>,
}

#[derive(Debug)]
struct MalformedRecord {
    node: NodeId,
    text: String,
}

/// Returns whether a log line is a record of an SDK.
pub(super) fn is_sdk_record(line: &str) -> bool {
    let line = line.strip_prefix(SDK_PREFIX).unwrap_or(line);
    line.strip_prefix('{').is_some_and(|rest| rest.trim_start().starts_with("\"antithesis_"))
}

/// Returns the text after [`FAILURE_PREFIX`], which may follow an unfinished line. A quotation does not count, nor does a
/// shell's trace of a command.
fn find_failure(line: &str) -> Option<&str> {
    let (before, report) = line.split_once(FAILURE_PREFIX)?;
    let is_quoted = before.ends_with(['\'', '`']) || before.matches('"').count() % 2 == 1;
    (!is_quoted && !before.starts_with("+ ")).then_some(report)
}

impl Assertions {
    pub(super) fn find(outcome: &Outcome) -> Self {
        let mut assertions = Self::default();
        for (time, node, line) in log_lines(outcome) {
            assertions.read(time, node, line);
        }
        assertions
    }

    fn read(&mut self, time: VirtualTime, node: NodeId, line: &str) {
        let line = line.strip_prefix(ACTION_PREFIX).unwrap_or(line);
        if let Some(report) = find_failure(line) {
            let (name, details) = report.split_once(": ").unwrap_or((report, ""));
            return self.failed.push(FailedAssertion {
                name: name.to_owned(),
                details: details.to_owned(),
                node,
                time,
            });
        }
        let unfinished = line.strip_prefix(UNFINISHED_SDK_PREFIX);
        // An SDK may also be configured to write to the log.
        let logged = || record::find_in_log(line);
        let Some(records) = line.strip_prefix(SDK_PREFIX).or(unfinished).or_else(logged) else { return };
        let records = record::split(records);
        for (index, text) in records.iter().enumerate().filter(|(_, text)| !text.trim().is_empty()) {
            let malformed = || MalformedRecord { node, text: (*text).to_owned() };
            let is_cut_off = unfinished.is_some() || index + 1 < records.len();
            match record::parse(text) {
                Parsed::Other => {}
                Parsed::Record(record) => self.evaluate(record, node, time),
                Parsed::Damaged(record) => {
                    self.malformed.push(malformed());
                    self.evaluate(record, node, time);
                }
                Parsed::Unreadable => {
                    self.malformed.push(malformed());
                    // A fault may kill a correct program while it writes a record.
                    if !is_cut_off {
                        self.unreadable.get_or_insert_with(malformed);
                    }
                }
            }
        }
    }

    fn evaluate(&mut self, record: Record, node: NodeId, time: VirtualTime) {
        let Record { kind, name, hit, must_hit, condition, details } = record;
        let is_reached = hit && (condition || kind != Kind::Sometimes);
        if hit || must_hit {
            *self.reached.entry(name.clone()).or_default() |= is_reached;
        }
        self.hits.extend(is_reached.then(|| (time, node, name.clone())));
        let has_failed = match kind {
            Kind::Always => !condition,
            Kind::Sometimes => false,
            Kind::Reachability => !must_hit,
        };
        if hit && has_failed {
            self.failed.push(FailedAssertion { name, details, node, time });
        }
    }

    /// Keeps only the first failure of each assertion.
    pub(super) fn keep_first(&mut self) {
        let mut names = std::collections::BTreeSet::new();
        self.failed.retain(|failed| names.insert(failed.name.clone()));
    }

    /// Returns the error for a record that may hide a failure, if there is one.
    pub(super) fn breakage(&self, scenario: &Scenario) -> Option<Breakage> {
        let MalformedRecord { node, text } = self.unreadable.as_ref()?;
        Some(Breakage {
            problem: format!("{} wrote an assertion record that cannot be read", scenario.node_name(*node)),
            details: format!(
                "  {}\nhint: a record is a JSON object on one line, and an assertion needs `assert_type`, `hit` and `must_hit`",
                quote(text)
            ),
        })
    }

    /// Returns the number of records that could not be read in full.
    pub(super) fn malformed_count(&self) -> u64 {
        self.malformed.len() as u64
    }

    /// Returns a warning if any record was malformed.
    pub(super) fn warning(&self, scenario: &Scenario) -> Option<String> {
        let MalformedRecord { node, text } = self.malformed.first()?;
        Some(format!(
            "{} could not be read in full; the first is from {}: {}",
            count(self.malformed_count(), "assertion record"),
            scenario.node_name(*node),
            quote(text)
        ))
    }
}

fn quote(record: &str) -> String {
    truncate(&sanitize(record, Style::default()), 200, Style::default())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Assertions {
        let mut assertions = Assertions::default();
        assertions.read(VirtualTime::ZERO, NodeId(0), line);
        assertions
    }

    /// Returns a record as Python's `json.dumps` writes it.
    fn always(condition: &str, details: &str) -> String {
        let fields = r#""must_hit": true, "hit": true, "message": "a\udcff", "assert_type": "always""#;
        format!(r#"{{"antithesis_assert": {{"condition": {condition}, {fields}, "details": {details}}}}}"#)
    }

    /// Returns the numbers of failures and of malformed records, and whether one of those breaks the test.
    fn results(line: &str) -> (usize, usize, bool) {
        let assertions = read(line);
        (assertions.failed.len(), assertions.malformed.len(), assertions.unreadable.is_some())
    }

    #[test]
    fn a_condition_is_as_true_as_in_python() {
        let huge = "9".repeat(400);
        let falsy = ["false", "null", "0", "0.0", "-0.0", "\"\"", "[]", "{}"];
        let truthy = [
            "true",
            "1",
            "-1",
            "1e-300",
            &huge,
            "NaN",
            "-Infinity",
            "\"0\"",
            "[0]",
            "[[]]",
            r#"{"a": null}"#,
        ];
        for (conditions, failures) in [(&falsy[..], 1), (&truthy[..], 0)] {
            for condition in conditions {
                assert_eq!(results(&always(condition, "{}")), (failures, 0, false), "{condition}");
            }
        }
    }

    #[test]
    fn details_do_not_affect_the_result() {
        let (huge, deep) = ("9".repeat(400), "[".repeat(5_000) + &"]".repeat(5_000));
        let nested = always("true", "null");
        for details in
            [r#"{"key": "\udcff"}"#, r#"{"a\"}": "\\"}"#, r#"{"rate": NaN}"#, &huge, &deep, &nested]
        {
            assert_eq!(results(&always("false", details)), (1, 0, false), "{details}");
            assert_eq!(results(&always("true", details)), (0, 0, false), "{details}");
        }
    }

    #[test]
    fn a_failure_may_follow_an_unfinished_line_but_not_be_quoted() {
        for report in ["anachron: assertion failed: one leader", &always("false", "{}")] {
            assert_eq!(results(&format!("electing... {report}")), (1, 0, false), "{report}");
            assert_eq!(results(&format!("waiting for `{report}`")), (0, 0, false), "{report}");
            assert_eq!(
                results(&serde_json::json!({ "text": report }).to_string()),
                (0, 0, false),
                "{report}"
            );
        }
    }

    #[test]
    fn a_malformed_record_is_never_dropped() {
        let (failure, pass) = (always("false", "{}"), always("true", "{}"));
        for (line, expected) in [
            (format!("{SDK_PREFIX}{}", always("false", "[")), (1, 1, false)),
            (format!("{SDK_PREFIX}{}", always("maybe", "{}")), (0, 1, true)),
            (format!("{SDK_PREFIX}{}", pass.replace("always", "eventually")), (0, 1, true)),
            (format!("{SDK_PREFIX}not JSON"), (0, 1, true)),
            (format!("{SDK_PREFIX}{pass}{failure}"), (1, 0, false)),
            (format!("{SDK_PREFIX}{}{failure}", &pass[..40]), (1, 1, false)),
            (format!("{UNFINISHED_SDK_PREFIX}{failure}"), (1, 0, false)),
            (format!(r#"{SDK_PREFIX}{{"elected": {{"term": 3}}}}"#), (0, 0, false)),
            (r#"{"level": "info", "text": "antithesis_assert is off"#.to_owned(), (0, 0, false)),
        ] {
            assert_eq!(results(&line), expected, "{line}");
        }
        for length in 1..pass.len() {
            assert_eq!(
                results(&format!("{UNFINISHED_SDK_PREFIX}{}", &pass[..length])),
                (0, 1, false),
                "{length}"
            );
        }
    }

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
            let assertions = read(&line.to_string());
            assert_eq!(!assertions.failed.is_empty(), fails, "{line}");
            assert_eq!(assertions.reached.get("a").copied(), reached, "{line}");
        }
    }
}
