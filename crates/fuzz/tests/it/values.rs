//! Puts boundary values in every field of a scenario. Each resulting scenario must either run or be rejected
//! with an error that has a location.
//!
//! Random byte mutations rarely produce another well-formed number, so these tests keep the scenario's
//! structure and replace one value at a time. Each field gets every 18th value, or every sixth in the release tier,
//! starting at a different offset. `ANACHRON_FUZZ=18` tries them all.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::{env, fs};

use anachron_experiment::campaign::{builtin_scenario_id, builtin_scenario_text};
use anachron_fuzz::target;
use anachron_strategies::modes;
use serde_json::{Value, json};

use crate::corpus::root;

/// Returns boundary values for every type of field.
fn boundary_values() -> Vec<Value> {
    let numbers = [
        json!(0),
        json!(1),
        json!(2),
        json!(-1),
        json!(1_000),
        json!(u32::MAX),
        json!(i64::MAX),
        json!(u64::MAX),
        json!(0.5),
    ];
    let texts = [
        "",
        "0",
        "1",
        "0ns",
        "1ns",
        "1ms",
        "9223372036s",
        "-9223372036s",
        "1/4294967295",
        "4294967295",
        "leader",
        "nodes",
        "clients",
        "append",
        "zzz",
    ];
    let max_duration = "9223372036s";
    let others = [
        json!(null),
        json!(true),
        json!(false),
        json!([]),
        json!({}),
        json!(["leader"]),
        json!({"exponential": {"mean": max_duration}}),
        json!({"uniform": {"low": "0ns", "high": max_duration}}),
        json!({"pareto": {"minimum": max_duration, "shape": "1/4294967295"}}),
        json!({"log-normal": {"median": max_duration, "sigma": "4294967295"}}),
        json!({"shifted": {"by": max_duration, "latency": max_duration}}),
    ];
    numbers.into_iter().chain(texts.map(Value::from)).chain(others).collect()
}

/// Collects the JSON pointers of `value`, which is at `pointer`, and of everything nested in it.
fn collect_pointers(value: &Value, pointer: &str, pointers: &mut Vec<String>) {
    pointers.push(pointer.to_owned());
    match value {
        Value::Object(fields) => {
            fields
                .iter()
                .for_each(|(name, field)| collect_pointers(field, &format!("{pointer}/{name}"), pointers));
        }
        Value::Array(items) => {
            items
                .iter()
                .enumerate()
                .for_each(|(index, item)| collect_pointers(item, &format!("{pointer}/{index}"), pointers));
        }
        _ => {}
    }
}

/// Tries boundary values in every field under the JSON pointer `subtree`. `offset` varies the choice of values.
/// Returns each panic message with the first substitution that caused it.
fn failures(document: &Value, subtree: &str, offset: usize) -> BTreeMap<String, String> {
    let fuzz_target = target("scenario").expect("the fuzz target exists");
    let mut pointers = Vec::new();
    collect_pointers(document.pointer(subtree).expect("the subtree exists"), subtree, &mut pointers);
    let (mut failures, values) = (BTreeMap::new(), boundary_values());
    let multiplier = env::var("ANACHRON_FUZZ")
        .map_or(1, |multiplier| multiplier.parse().expect("ANACHRON_FUZZ is a number"));
    let step = (test_support::cases(18, 6) / multiplier).max(1);
    for (number, pointer) in pointers.into_iter().enumerate() {
        for value in values.iter().skip((offset + number) % step).step_by(step) {
            let mut changed = document.clone();
            *changed.pointer_mut(&pointer).expect("the pointer is valid") = value.clone();
            let text = changed.to_string();
            let Err(panic) = catch_unwind(AssertUnwindSafe(|| (fuzz_target.run)(text.as_bytes()))) else {
                continue;
            };
            let message = panic.downcast_ref::<String>().cloned();
            let message = message.or_else(|| panic.downcast_ref::<&str>().map(|&text| text.to_owned()));
            failures.entry(message.unwrap_or_default()).or_insert_with(|| format!("{pointer} = {value}"));
        }
    }
    failures
}

#[test]
fn boundary_values_in_every_strategy_option() {
    let mut all_failures = BTreeMap::new();
    for (index, (_, mode)) in modes().enumerate() {
        let text = builtin_scenario_text(&builtin_scenario_id(mode, 1)).expect("each mode has a scenario");
        let document: Value = serde_json::from_str(&text).expect("the scenario is valid JSON");
        for (message, change) in failures(&document, "/variants/0/strategy", index) {
            all_failures.entry(message).or_insert_with(|| format!("{}: {change}", mode.name));
        }
    }
    assert!(all_failures.is_empty(), "{all_failures:#?}");
}

mod slow {
    use super::*;

    #[test]
    #[allow(clippy::disallowed_methods)] // reads the sample scenario
    fn boundary_values_in_every_field() {
        let path = root().join("crates/scenario/tests/data/everything.json");
        let mut document: Value =
            serde_json::from_slice(&fs::read(path).expect("the sample scenario is readable"))
                .expect("the sample scenario is valid JSON");
        // Replace the sample's variants with one that can run.
        document["variants"] = json!([{
            "name": "v", "title": "t", "strategy": {"name": "raft"}, "seed": 1,
            "client_nodes": {"one": "nearest"}, "expect": {"verdict": "linearizable"},
        }]);
        let failures = failures(&document, "", 0);
        assert!(failures.is_empty(), "{failures:#?}");
    }
}
