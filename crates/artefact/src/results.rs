//! Compares the JSON of two releases: every recorded field, except prose and metadata.

use anachron_scenario::Scenario;
use serde_json::{Deserializer, Value as Json};

use super::migrate;

/// JSON fields that hold prose, describe the checker's work, or depend on the release.
const IGNORED_FIELDS: [&str; 16] = [
    "title",
    "theme",
    "story",
    "setup",
    "notice",
    "source",
    "sentences",
    "said",
    "text",
    "version",
    "build",
    "metric_version",
    "checksum",
    "check_ms",
    "road",
    "configurations",
];

/// Returns the values of a JSON or JSON Lines text, or `None` if it is empty or any other text.
pub(super) fn parse(text: &str) -> Option<Vec<Json>> {
    let mut values: Vec<Json> = Deserializer::from_str(text).into_iter().collect::<Result<_, _>>().ok()?;
    // Ignore the steps of a walkthrough, which are prose.
    values.retain(|value| value["kind"] != "moment");
    (!values.is_empty()).then_some(values)
}

/// Returns whether two JSON or JSON Lines texts have the same results, or `None` if the recorded text is not JSON.
pub(super) fn is_same_json(recorded: &str, reproduced: &str) -> Option<bool> {
    let recorded = Json::Array(parse(recorded)?);
    Some(parse(reproduced).is_some_and(|reproduced| is_same_value(&recorded, &Json::Array(reproduced))))
}

/// Returns whether the records of `catalogue` have the recorded result for each recorded variant.
///
/// A later release has more built-in scenarios, which a filter may select, and may run more seeds of each.
pub(super) fn has_recorded_expectations(recorded: &str, reproduced: &str) -> bool {
    let expectations = |text| -> Vec<[Json; 3]> {
        let records = parse(text).into_iter().flatten().filter(|record| record["kind"] == "expectation");
        records.map(|record| ["scenario", "variant", "result"].map(|field| record[field].clone())).collect()
    };
    let [recorded, reproduced] = [recorded, reproduced].map(expectations);
    !recorded.is_empty() && recorded.iter().all(|expectation| reproduced.contains(expectation))
}

fn is_same_value(recorded: &Json, reproduced: &Json) -> bool {
    match (recorded, reproduced) {
        (Json::Object(_), Json::Object(_)) => {
            match normalize_scenario(recorded).zip(normalize_scenario(reproduced)) {
                // A scenario omits default values, so an added field is a difference too.
                Some((mut old, mut new)) => {
                    migrate::omit_implied_checks(&mut old, &mut new);
                    has_same_fields(&old, &new) && has_same_fields(&new, &old)
                }
                None => has_same_fields(recorded, reproduced),
            }
        }
        (Json::Array(old), Json::Array(new)) => {
            old.len() == new.len() && old.iter().zip(new).all(|(old, new)| is_same_value(old, new))
        }
        // Strings with spaces are prose, which may be reworded. Names and enumerated values have no spaces.
        (Json::String(old), Json::String(new)) => old == new || old.contains(' ') && new.contains(' '),
        _ => recorded == reproduced,
    }
}

/// Returns whether each field of `recorded` matches in `reproduced`, which may have extra fields from a later release.
fn has_same_fields(recorded: &Json, reproduced: &Json) -> bool {
    recorded.as_object().into_iter().flatten().all(|(name, value)| {
        // A sweep's header hashes the scenario's text, including its descriptions.
        let is_scenario_hash = name == "digest" && recorded["kind"] == "header";
        let is_ignored = IGNORED_FIELDS.contains(&name.as_str()) && !value.is_object();
        // These only qualify the results. The warnings of a coverage object follow from its counts.
        let is_context = name.starts_with('#')
            || ["assumptions", "caveats", "notices", "notes"].contains(&name.as_str())
            || name == "warnings" && recorded.get("random_faults").is_some();
        // A state file has the length and the checksum of its CSV file, which may gain columns and is compared by itself.
        let is_csv_prefix = name == "table" && value.get("checksum").is_some();
        let is_estimate = recorded.get("value").is_some() || recorded.get("rate").is_some();
        is_scenario_hash
            || is_estimate && migrate::is_interval_bound(name)
            || is_csv_prefix
            || is_context
            || is_ignored
            || is_same_value(value, &reproduced[name])
    })
}

/// Rewrites a scenario with this release's field names. Returns `None` for any other value.
fn normalize_scenario(value: &Json) -> Option<Json> {
    value.get("cluster")?;
    serde_json::from_str(&Scenario::from_json(value)?.to_json().ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_recorded_variants_of_a_catalogue_count() {
        let row = |name: &str, result: &str| {
            format!(r#"{{"kind":"expectation","scenario":"{name}","variant":"v","result":"{result}"}}"#)
        };
        let recorded = row("b", "met");
        assert!(has_recorded_expectations(&recorded, &(row("a", "met") + &row("b", "met"))));
        assert!(!has_recorded_expectations(&recorded, &(row("a", "met") + &row("b", "missed"))));
        assert!(!has_recorded_expectations(&recorded, &row("a", "met")));
    }

    #[test]
    fn a_state_file_may_cover_a_longer_table() {
        let state =
            |bytes, seed| format!(r#"{{"next_seed":{seed},"table":{{"bytes":{bytes},"checksum":"a"}}}}"#);
        assert_eq!(is_same_json(&state(10, 4), &state(20, 4)), Some(true));
        assert_eq!(is_same_json(&state(10, 4), &state(10, 5)), Some(false));
    }

    #[test]
    fn an_interval_may_differ_but_its_estimate_may_not() {
        let recorded = r#"{"rate":1,"rate_low":2,"metric":{"value":3,"high":4},"uniform":{"low":5}}"#;
        for (digit, is_same) in [('1', false), ('2', true), ('3', false), ('4', true), ('5', false)] {
            assert_eq!(is_same_json(recorded, &recorded.replace(digit, "9")), Some(is_same), "{digit}");
        }
    }

    #[test]
    fn json_comparison_ignores_prose() {
        let recorded = r#"{"verdict":"linearizable","seed":1,"headline":"all is well"}"#;
        for (from, to, is_same) in [
            ("all is well", "no violations found", true),
            ("\"seed\"", "\"added\":2,\"seed\"", true),
            ("linearizable", "undecided", false),
            (":1", ":2", false),
            ("\"seed\":1,", "", false),
            ("}", "}{}", false),
        ] {
            assert_eq!(is_same_json(recorded, &recorded.replace(from, to)), Some(is_same), "{to}");
        }
        assert_eq!(is_same_json("variant  seeds", recorded), None);
    }
}
