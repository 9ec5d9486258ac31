//! Compares the outputs of `catalogue` from two releases, scenario by scenario.
//!
//! A later release has more built-in scenarios, which a filter may select, and may run more seeds of each. Only the result of each
//! recorded scenario or variant is therefore compared, and no total.

use std::collections::BTreeSet;

use serde_json::Value as Json;

/// Returns whether every recorded result is among the reproduced ones. Both are text, JSON Lines or JUnit.
pub(super) fn has_recorded_results(recorded: &str, reproduced: &str) -> bool {
    let recorded = results(recorded);
    // Finding no result means that the format is unknown.
    !recorded.is_empty() && recorded.is_subset(&results(reproduced))
}

/// Returns the name and the result of each scenario or variant.
fn results(text: &str) -> BTreeSet<(String, String)> {
    let lines: Vec<&str> = text.lines().chain([""]).collect();
    let results = lines.windows(2).filter_map(|pair| {
        json_result(pair[0]).or_else(|| junit_result(pair[0], pair[1])).or_else(|| text_result(pair[0]))
    });
    results.collect()
}

fn json_result(line: &str) -> Option<(String, String)> {
    let record: Json = serde_json::from_str(line).ok()?;
    let name = format!("{} {}", record["scenario"], record["variant"]);
    (record["kind"] == "expectation").then(|| (name, record["result"].to_string()))
}

fn junit_result(line: &str, next: &str) -> Option<(String, String)> {
    let attributes = line.trim().strip_prefix("<testcase ")?.trim_end_matches(['/', '>']);
    let names = attributes.split_once(" time=").map_or(attributes, |(names, _)| names);
    let mut outcomes = ["<failure", "<error", "<skipped"].into_iter();
    let outcome = outcomes.find(|element| next.trim().starts_with(element)).unwrap_or_default();
    Some((names.to_owned(), outcome.to_owned()))
}

/// Reads a row such as `✓  lamport-1-5-1  2 variants, 2 runs`.
fn text_result(line: &str) -> Option<(String, String)> {
    let is_row =
        !line.starts_with(' ') && line.contains("  ") && line.contains(" variant") && line.contains(" run");
    let mut words = line.split_whitespace();
    let (mark, name) = (words.next()?, words.next()?);
    is_row.then(|| (name.to_owned(), mark.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_results_of_the_recorded_scenarios_count() {
        let text =
            |name: &str, passes| format!("{}  {name}  1 variant, 1 run\n", if passes { "✓" } else { "✗" });
        let json = |name: &str, passes| {
            let result = if passes { "met" } else { "missed" };
            format!(
                "{{\"kind\":\"expectation\",\"scenario\":\"{name}\",\"variant\":\"v\",\"result\":\"{result}\"}}\n"
            )
        };
        let junit = |name: &str, passes| {
            let content = if passes { "" } else { "<failure message=\"\"/>\n" };
            format!("<testcase name=\"v\" classname=\"{name}\" time=\"0\">\n{content}</testcase>\n")
        };
        for row in [text, json, junit] {
            let recorded = row("b", true);
            assert!(has_recorded_results(&recorded, &(row("a", true) + &row("b", true))), "{recorded}");
            assert!(!has_recorded_results(&recorded, &(row("a", true) + &row("b", false))), "{recorded}");
            assert!(!has_recorded_results(&recorded, &row("a", true)), "{recorded}");
        }
        assert!(!has_recorded_results("unknown", "unknown"));
    }
}
