//! Tests that the JSON schema agrees with the parser.
//!
//! The schema is not generated, so that it can have its own descriptions. These tests take samples that use
//! every field and mutate each value, one at a time. The schema must reject every structural error and
//! nothing that the parser accepts, and whatever the parser accepts must be valid for the simulator. Both
//! must accept every scenario in the catalogue. Only the parser detects semantic errors, such as unknown
//! names or times that are out of order.

#![allow(clippy::disallowed_methods)] // these tests read the schema and the scenarios from disk

mod validator;

use std::collections::BTreeSet;
use std::fs;

use anachron_environment::{FAULTS, Scope};
use serde_json::{Value, json};

use self::validator::Validator;
use crate::Scenario;
use crate::resolve::parse_with_diagnostics;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

fn schema() -> Value {
    let text = fs::read_to_string(format!("{ROOT}/../../scenarios/schema.json")).expect("the schema");
    serde_json::from_str(&text).expect("the schema is JSON")
}

const SAMPLES: &str = "tests/data";
const CATALOGUE: &str = "../../scenarios";

/// Returns the path and text of each scenario file in these directories.
fn read_scenarios(dirs: &[&str]) -> Vec<(String, String)> {
    let mut texts = Vec::new();
    for dir in dirs {
        let entries = fs::read_dir(format!("{ROOT}/{dir}")).expect("a directory of scenarios");
        let mut paths: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
        paths.retain(|path| {
            path.extension().is_some_and(|extension| extension == "json") && !path.ends_with("schema.json")
        });
        paths.sort();
        for path in paths {
            texts.push((path.display().to_string(), fs::read_to_string(&path).expect("a readable file")));
        }
    }
    assert!(texts.len() > 3, "expected more than three scenario files");
    texts
}

/// Loads the samples. Adds the schema's example of each fault type to `everything.json`, so that a new type
/// needs no separate sample.
fn samples(schema: &Value) -> Vec<(String, Value)> {
    let mut samples: Vec<(String, Value)> = read_scenarios(&[SAMPLES])
        .into_iter()
        .map(|(path, text)| (path, serde_json::from_str(&text).expect("JSON")))
        .collect();
    let (_, everything) = samples
        .iter_mut()
        .find(|(path, _)| path.ends_with("everything.json"))
        .expect("a sample with every field");
    let examples = |pointer: &str| {
        let kinds = schema.pointer(pointer).and_then(Value::as_object).expect("the kinds of fault").clone();
        // The sample uses different node names from the schema's examples.
        let rename_nodes = |example: &Value| {
            let renames = [("n1", "a"), ("n2", "b"), ("n3", "c")];
            let text = renames.iter().fold(example.to_string(), |text, (old, new)| text.replace(old, new));
            serde_json::from_str(&text).expect("still JSON")
        };
        kinds
            .into_iter()
            .filter_map(move |(kind, rule)| Some((kind, rename_nodes(rule.get("examples")?.get(0)?))))
    };
    for (kind, example) in examples("/$defs/fault/properties") {
        let faults = everything["faults"].as_array_mut().expect("a list of faults");
        faults.push(json!({ "at": "10ms", kind: example }));
    }
    for (kind, example) in examples("/$defs/fault-plan/properties/kinds/properties") {
        everything["fault_plan"]["kinds"][kind] = example;
    }
    add_random_faults(&mut everything["fault_plan"]);
    everything["keep_fault_order"] = true.into();
    // A fault has either `every` or `uptime`, and this is the only one of its shape.
    let sessions = json!({
        "duration": "1s",
        "cluster": { "nodes": 3 },
        "clients": [{ "name": "A", "operations": [{ "at": "1ms", "f": "read", "key": "x" }] }],
        "fault_plan": { "at_clients": { "session-expiry": { "uptime": "1s" } } },
        "variants": [{ "name": "raft", "strategy": { "name": "raft" } }],
    });
    samples.insert(0, ("expiring sessions".to_owned(), sessions));
    samples
}

/// Adds every type of fault to each of its groups that lacks it. The independent ones use the optional fields.
fn add_random_faults(plan: &mut Value) {
    for fault in FAULTS {
        for scope in fault.scopes {
            let entry = &mut plan[scope.field()][fault.name];
            if !entry.is_null() {
                continue;
            }
            *entry = if scope.is_independent() {
                json!({"uptime": "1s", "nodes": "a"})
            } else {
                json!({"every": "1s"})
            };
            if !fault.is_instantaneous {
                entry["lasting"] = json!("5ms");
            }
            for (name, value) in fault.typical {
                entry[name] = crate::Change::new(name, value).value;
            }
            for (name, value) in [("messages", json!("Vote")), ("wipe", json!(true))] {
                if fault.parameters.contains(&name) {
                    entry[name] = value;
                }
            }
        }
    }
    plan["per_node"]["kill"]["lasting"] = json!({"constant": "5ms"});
}

/// Extracts the list of valid fields from an unknown-field error.
fn allowed_fields(message: &str) -> Option<Vec<String>> {
    let (_, listed) = message.split_once("valid fields are ")?;
    let mut fields: Vec<String> = listed.split('`').skip(1).step_by(2).map(str::to_owned).collect();
    fields.sort();
    Some(fields)
}

/// Collects the JSON pointer of `value` and of every value inside it.
fn collect_pointers(value: &Value, pointer: &str, out: &mut Vec<String>) {
    out.push(pointer.to_owned());
    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                collect_pointers(field, &format!("{pointer}/{name}"), out);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                collect_pointers(item, &format!("{pointer}/{index}"), out);
            }
        }
        _ => {}
    }
}

/// Splits a sample into smaller scenarios, each with the JSON pointer of the subtree to mutate.
///
/// Each scheduled fault and each random fault kind gets its own scenario, so that mutating one fault does not
/// require validating all the other faults again.
fn split_sample(mut sample: Value) -> Vec<(Value, String)> {
    let mut take = |list: &str| sample.as_object_mut().and_then(|fields| fields.remove(list));
    let (faults, plan) = (take("faults"), take("fault_plan"));
    let mut reduced = sample.clone();
    let mut parts = vec![(sample, String::new())];
    let fields = reduced.as_object_mut().expect("a scenario");
    fields.retain(|name, _| !matches!(name.as_str(), "operator" | "in_practice"));
    if let Some(Value::Array(variants)) = fields.get_mut("variants") {
        variants.truncate(1);
    }
    for fault in faults.iter().filter_map(Value::as_array).flatten() {
        let mut part = reduced.clone();
        part["faults"] = json!([fault]);
        parts.push((part, "/faults".to_owned()));
    }
    for group in Scope::ALL.map(Scope::field) {
        let kinds = plan.as_ref().and_then(|plan| plan.get(group)).and_then(Value::as_object);
        for (number, (kind, settings)) in kinds.into_iter().flatten().enumerate() {
            let mut part = reduced.clone();
            let mut plan = plan.clone().expect("the fault kinds came from this plan");
            for other in Scope::ALL.map(Scope::field) {
                plan.as_object_mut().expect("a plan").remove(other);
            }
            plan[group] = json!({ kind: settings });
            part["fault_plan"] = plan;
            let subtree = if number == 0 { String::new() } else { format!("/{group}") };
            parts.push((part, format!("/fault_plan{subtree}")));
        }
    }
    parts
}

/// Returns the distance between the replacements that one value gets. Each value starts at another offset.
fn replacement_step() -> usize {
    test_support::cases(4, 1)
}

/// Calls `check` with single mutations of `value` within `subtree`, and a description of each.
fn for_each_mutation(value: &Value, subtree: &str, mut check: impl FnMut(&Value, &str)) {
    let replacements = [
        json!(null),
        json!(true),
        json!(7),
        json!(-7),
        json!(7.0),
        json!(0.5),
        json!(1.5),
        json!(99_999_999_999_u64),
        json!("zzz"),
        json!("5ms"),
        json!("9223372036s"),
        json!("-5ms"),
        json!("1/2"),
        json!("2.5"),
        json!("leader"),
        json!([]),
        json!(["zzz"]),
        json!([1, 2]),
        json!({}),
        json!({ "zzz": 1 }),
        json!({ "constant": "1ms", "exponential": { "mean": "1ms" } }),
    ];
    let mut pointers = Vec::new();
    collect_pointers(value.pointer(subtree).expect("a valid pointer"), subtree, &mut pointers);
    let step = replacement_step();
    for (number, pointer) in pointers.into_iter().enumerate() {
        let mut mutated = value.clone();
        let target = mutated.pointer_mut(&pointer).expect("a valid pointer");
        let original = target.clone();
        for replacement in replacements.iter().skip(number % step).step_by(step) {
            *mutated.pointer_mut(&pointer).expect("a valid pointer") = replacement.clone();
            check(&mutated, &format!("{pointer} = {replacement}"));
        }
        if let Value::Object(fields) = original {
            for name in fields.keys() {
                let mut fewer = fields.clone();
                fewer.remove(name);
                *mutated.pointer_mut(&pointer).expect("a valid pointer") = Value::Object(fewer);
                check(&mutated, &format!("{pointer} without {name}"));
            }
            let mut more = fields;
            more.insert("zzz".into(), json!(1));
            *mutated.pointer_mut(&pointer).expect("a valid pointer") = Value::Object(more);
            check(&mutated, &format!("{pointer} with zzz"));
        }
    }
}

/// Collects the set of field names of each object in a schema.
fn collect_field_sets(schema: &Value, out: &mut BTreeSet<Vec<String>>) {
    match schema {
        Value::Object(members) => {
            if let Some(Value::Object(fields)) = members.get("properties") {
                // Error messages list only the documented name of a field.
                let documented = fields.iter().filter(|(_, field)| field.get("doNotSuggest").is_none());
                let mut names: Vec<String> = documented.map(|(name, _)| name.clone()).collect();
                names.sort();
                out.insert(names);
            }
            members.values().for_each(|member| collect_field_sets(member, out));
        }
        Value::Array(items) => items.iter().for_each(|item| collect_field_sets(item, out)),
        _ => {}
    }
}

#[test]
fn schema_and_parser_accept_samples_and_catalogue() {
    let schema = schema();
    for (path, text) in read_scenarios(&[SAMPLES, CATALOGUE]) {
        Scenario::parse(&text).unwrap_or_else(|errors| panic!("{path}:{errors}"));
        let value: Value = serde_json::from_str(&text).expect("JSON");
        assert!(Validator::new(&schema).accepts(&value), "the schema rejects {path}");
    }
}

#[test]
fn samples_cover_every_schema_field() {
    let schema = schema();
    let mut used = BTreeSet::new();
    for (_, value) in samples(&schema) {
        let mut validator = Validator::new(&schema);
        assert!(validator.accepts(&value));
        used.extend(validator.into_used());
    }
    let mut all = BTreeSet::new();
    validator::collect_properties(&schema, "#", &mut all);
    // Every random fault has the field `nodes`, but only so that a fault on clients can explain why it is refused.
    all.remove("#/$defs/recurring-moment/properties/nodes");
    let unused: Vec<_> = all.difference(&used).collect();
    assert!(unused.is_empty(), "no sample uses {unused:?}");
}

mod slow {
    use super::*;

    #[test]
    fn schema_and_parser_agree_on_mutated_samples() {
        let schema = schema();
        let mut reported_field_sets = BTreeSet::new();
        let mut known_field_sets = BTreeSet::new();
        collect_field_sets(&schema, &mut known_field_sets);
        let (mut accepted, mut rejected) = (0, 0);
        let parts = |(path, sample)| {
            split_sample(sample).into_iter().map(move |(part, subtree)| (String::clone(&path), part, subtree))
        };
        for (path, value, subtree) in samples(&schema).into_iter().flat_map(parts) {
            let errors = parse_with_diagnostics(&value.to_string(), "sample", None).err();
            assert_eq!(errors, None, "{path}: the part with {subtree}");
            for_each_mutation(&value, &subtree, |mutated, mutation| {
                let errors = match parse_with_diagnostics(&mutated.to_string(), "sample", None) {
                    Ok(scenario) => {
                        // Any scenario that parses must be runnable.
                        for variant in &scenario.variants {
                            assert_eq!(
                                scenario.environment(variant).validate(),
                                Ok(()),
                                "{path}: {mutation}"
                            );
                        }
                        Vec::new()
                    }
                    Err(errors) => errors,
                };
                let schema_accepts = Validator::new(&schema).accepts(mutated);
                if schema_accepts {
                    let structural = errors.iter().find(|(_, structural)| *structural);
                    assert!(
                        structural.is_none(),
                        "{path}: {mutation}\nthe parser reports {structural:?}, but the schema accepts it"
                    );
                } else {
                    assert!(
                        !errors.is_empty(),
                        "{path}: {mutation}\nthe schema rejects what the parser accepts"
                    );
                }
                *(if schema_accepts { &mut accepted } else { &mut rejected }) += 1;
                reported_field_sets.extend(
                    errors.iter().filter_map(|(error, _)| allowed_fields(&error.diagnostic.to_string())),
                );
            });
        }
        println!("the schema accepted {accepted} mutations and rejected {rejected}");
        assert!(accepted > 200 / replacement_step() && rejected > 5_000 / replacement_step());
        for fields in &reported_field_sets {
            assert!(
                known_field_sets.contains(fields),
                "no object of the schema has exactly these fields: {fields:?}"
            );
        }
        assert!(
            reported_field_sets.len() > 30,
            "too few distinct field sets were reported: {}",
            reported_field_sets.len()
        );
    }
}
