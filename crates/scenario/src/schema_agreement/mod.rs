//! The published schema and the program say the same.
//!
//! The schema is written by hand, for its descriptions; here it is held to the program. Samples that use every field are
//! changed in every place, one change at a time. The schema must refuse every mistake of form, and nothing that the
//! program takes; and what the program takes, the simulator can run. The stories of the catalogue must be right by both.
//! What no schema can see (names that exist, times in order) is a mistake of sense; the program alone refuses it.

#![allow(clippy::disallowed_methods)] // a test reads the files that it is about

mod validator;

use std::collections::BTreeSet;
use std::fs;

use serde_json::{Value, json};

use self::validator::Validator;
use crate::Scenario;
use crate::resolve::read;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

fn schema() -> Value {
    let text = fs::read_to_string(format!("{ROOT}/../../scenarios/schema.json")).expect("the schema");
    serde_json::from_str(&text).expect("the schema is JSON")
}

const SAMPLES: &str = "tests/data";
const CATALOGUE: &str = "../../scenarios";

/// The scenarios of some folders.
fn texts(folders: &[&str]) -> Vec<(String, String)> {
    let mut texts = Vec::new();
    for folder in folders {
        let entries = fs::read_dir(format!("{ROOT}/{folder}")).expect("a folder of scenarios");
        let mut paths: Vec<_> = entries.map(|entry| entry.expect("an entry").path()).collect();
        paths.retain(|path| {
            path.extension().is_some_and(|extension| extension == "json") && !path.ends_with("schema.json")
        });
        paths.sort();
        for path in paths {
            texts.push((path.display().to_string(), fs::read_to_string(&path).expect("a readable file")));
        }
    }
    assert!(texts.len() > 3, "three samples at least");
    texts
}

/// The samples, as JSON. The one with every field has the faults, too, that the schema gives examples of: so a new kind
/// needs no sample.
fn samples(schema: &Value) -> Vec<(String, Value)> {
    let mut samples: Vec<(String, Value)> = texts(&[SAMPLES])
        .into_iter()
        .map(|(path, text)| (path, serde_json::from_str(&text).expect("JSON")))
        .collect();
    let (_, everything) = samples
        .iter_mut()
        .find(|(path, _)| path.ends_with("everything.json"))
        .expect("a sample with every field");
    let examples = |pointer: &str| {
        let kinds = schema.pointer(pointer).and_then(Value::as_object).expect("the kinds of fault").clone();
        // The sample's nodes have other names.
        let here = |example: &Value| {
            let named = [("n1", "a"), ("n2", "b"), ("n3", "c")];
            let text =
                named.iter().fold(example.to_string(), |text, (there, here)| text.replace(there, here));
            serde_json::from_str(&text).expect("still JSON")
        };
        kinds.into_iter().filter_map(move |(kind, rule)| Some((kind, here(rule.get("examples")?.get(0)?))))
    };
    for (kind, example) in examples("/$defs/fault/properties") {
        let faults = everything["faults"].as_array_mut().expect("a list of faults");
        faults.push(json!({ "at": "10ms", kind: example }));
    }
    for (kind, example) in examples("/$defs/fault-plan/properties/kinds/properties") {
        everything["fault_plan"]["kinds"][kind] = example;
    }
    samples
}

/// The fields that an object may have, if the mistake is that it has another.
fn allowed_fields(mistake: &str) -> Option<Vec<String>> {
    let (_, listed) = mistake.split_once("valid fields are ")?;
    let mut fields: Vec<String> = listed.split('`').skip(1).step_by(2).map(str::to_owned).collect();
    fields.sort();
    Some(fields)
}

/// Every place in a value, as a JSON pointer.
fn places(value: &Value, here: &str, into: &mut Vec<String>) {
    into.push(here.to_owned());
    match value {
        Value::Object(fields) => {
            for (name, field) in fields {
                places(field, &format!("{here}/{name}"), into);
            }
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                places(item, &format!("{here}/{index}"), into);
            }
        }
        _ => {}
    }
}

/// A sample in parts, and the place in each in which changes are tried: each fault and each kind of drawn fault has a small
/// scenario of its own. In one large one every change would be tried beside all others.
fn parts(mut sample: Value) -> Vec<(Value, String)> {
    let mut taken = |list: &str| sample.as_object_mut().and_then(|fields| fields.remove(list));
    let (faults, plan) = (taken("faults"), taken("fault_plan"));
    let mut small = sample.clone();
    let mut parts = vec![(sample, String::new())];
    let fields = small.as_object_mut().expect("a scenario");
    fields.retain(|name, _| !matches!(name.as_str(), "operator" | "in_practice"));
    if let Some(Value::Array(variants)) = fields.get_mut("variants") {
        variants.truncate(1);
    }
    for fault in faults.iter().filter_map(Value::as_array).flatten() {
        let mut part = small.clone();
        part["faults"] = json!([fault]);
        parts.push((part, "/faults".to_owned()));
    }
    for groups in ["kinds", "at_leader", "at_clients"] {
        let kinds = plan.as_ref().and_then(|plan| plan.get(groups)).and_then(Value::as_object);
        for (number, (kind, rhythm)) in kinds.into_iter().flatten().enumerate() {
            let mut part = small.clone();
            let mut plan = plan.clone().expect("there are kinds");
            for others in ["kinds", "at_leader", "at_clients"] {
                plan.as_object_mut().expect("a plan").remove(others);
            }
            plan[groups] = json!({ kind: rhythm });
            part["fault_plan"] = plan;
            let under = if number == 0 { String::new() } else { format!("/{groups}") };
            parts.push((part, format!("/fault_plan{under}")));
        }
    }
    parts
}

/// The value with one change in this place, and the change in words; every change that is tried.
fn changes(value: &Value, under: &str, mut check: impl FnMut(&Value, &str)) {
    let replacements = [
        json!(null),
        json!(true),
        json!(7),
        json!(-7),
        json!(7.0),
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
    places(value.pointer(under).expect("a place in the value"), under, &mut pointers);
    for pointer in pointers {
        let mut changed = value.clone();
        let place = changed.pointer_mut(&pointer).expect("a place in the value");
        let original = place.clone();
        for replacement in &replacements {
            *changed.pointer_mut(&pointer).expect("the same place") = replacement.clone();
            check(&changed, &format!("{pointer} = {replacement}"));
        }
        if let Value::Object(fields) = original {
            for name in fields.keys() {
                let mut fewer = fields.clone();
                fewer.remove(name);
                *changed.pointer_mut(&pointer).expect("the same place") = Value::Object(fewer);
                check(&changed, &format!("{pointer} without {name}"));
            }
            let mut more = fields;
            more.insert("zzz".into(), json!(1));
            *changed.pointer_mut(&pointer).expect("the same place") = Value::Object(more);
            check(&changed, &format!("{pointer} with zzz"));
        }
    }
}

/// The sets of field names of all objects in a schema.
fn field_sets(schema: &Value, into: &mut BTreeSet<Vec<String>>) {
    match schema {
        Value::Object(members) => {
            if let Some(Value::Object(fields)) = members.get("properties") {
                // Error messages list only the documented name of a field.
                let documented = fields.iter().filter(|(_, field)| field.get("doNotSuggest").is_none());
                let mut names: Vec<String> = documented.map(|(name, _)| name.clone()).collect();
                names.sort();
                into.insert(names);
            }
            members.values().for_each(|member| field_sets(member, into));
        }
        Value::Array(items) => items.iter().for_each(|item| field_sets(item, into)),
        _ => {}
    }
}

#[test]
fn every_sample_and_story_is_right_by_the_schema_and_by_the_types() {
    let schema = schema();
    for (path, text) in texts(&[SAMPLES, CATALOGUE]) {
        Scenario::parse(&text).unwrap_or_else(|errors| panic!("{path}:{errors}"));
        let value: Value = serde_json::from_str(&text).expect("JSON");
        assert!(Validator::new(&schema).accepts(&value), "the schema refuses {path}");
    }
}

#[test]
fn the_schema_refuses_every_mistake_of_form_and_nothing_that_is_right() {
    let schema = schema();
    let mut field_lists = BTreeSet::new();
    let mut known_field_sets = BTreeSet::new();
    field_sets(&schema, &mut known_field_sets);
    let (mut accepted, mut refused) = (0, 0);
    let parts = |(path, sample)| {
        parts(sample).into_iter().map(move |(part, under)| (String::clone(&path), part, under))
    };
    for (path, value, under) in samples(&schema).into_iter().flat_map(parts) {
        let mistakes = read(&value.to_string(), "sample").err();
        assert_eq!(mistakes, None, "{path}: the part with {under}");
        changes(&value, &under, |changed, change| {
            let mistakes = match read(&changed.to_string(), "sample") {
                Ok(scenario) => {
                    // What the program takes can be run.
                    for variant in &scenario.variants {
                        assert_eq!(scenario.world(variant).check(), Ok(()), "{path}: {change}");
                    }
                    Vec::new()
                }
                Err(mistakes) => mistakes,
            };
            let by_schema = Validator::new(&schema).accepts(changed);
            if by_schema {
                let of_form = mistakes.iter().find(|(_, of_form)| *of_form);
                assert!(
                    of_form.is_none(),
                    "{path}: {change}\nthe program says {of_form:?}, the schema nothing"
                );
            } else {
                assert!(!mistakes.is_empty(), "{path}: {change}\nthe schema refuses what the program takes");
            }
            *(if by_schema { &mut accepted } else { &mut refused }) += 1;
            field_lists.extend(mistakes.iter().filter_map(|(mistake, _)| allowed_fields(&mistake.message)));
        });
    }
    println!("{accepted} changes accepted and {refused} refused, alike");
    assert!(accepted > 200 && refused > 5_000);
    for fields in &field_lists {
        assert!(
            known_field_sets.contains(fields),
            "no object of the schema has exactly these fields: {fields:?}"
        );
    }
    assert!(field_lists.len() > 30, "the types have more objects than {}", field_lists.len());
}

#[test]
fn the_samples_use_every_field_of_the_schema() {
    let schema = schema();
    let mut used = BTreeSet::new();
    for (_, value) in samples(&schema) {
        let mut validator = Validator::new(&schema);
        assert!(validator.accepts(&value));
        used.extend(validator.into_used());
    }
    let mut all = BTreeSet::new();
    validator::properties(&schema, "#", &mut all);
    let unused: Vec<_> = all.difference(&used).collect();
    assert!(unused.is_empty(), "no sample uses {unused:?}");
}
