//! Compares the scenarios with the external reference catalogue, whose histories were classified by
//! exhaustive search.
//!
//! A scenario has *the same operations* as its entry if each client calls the same operations on the same
//! objects, up to the names of clients, objects and values. Times and results may differ: the entry's times
//! are only illustrative, and the results come from running the scenario. The first variant must then match
//! the entry on convergence and on every consistency level except `delta_ms`, which is a time. If the
//! operations differ, the test only prints them.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use anachron_checker::Budget;
use anachron_checker::levels::{Level, State, classify};
use anachron_experiment::Experiment;
use anachron_experiment::catalogue::has_reference_operations;
use anachron_scenario::{ClientPlan, Scenario};
use anachron_sim::Workload;
use serde_json::Value as Json;

use crate::{scenarios, single_threaded};

/// The name and key of each operation of a client.
type Script = Vec<(&'static str, String)>;

/// Parses the clients' operations from an entry's notation: `P: w x 1 @0-10; Q: r x 1 @20-25`.
fn entry_scripts(history: &str) -> Vec<Script> {
    let mut clients: Vec<(&str, Script)> = Vec::new();
    for item in history.split(';').map(str::trim) {
        let (client, rest) = item.split_once(':').expect("CLIENT: operation");
        let (body, _) = rest.rsplit_once('@').expect("operation @interval");
        let words: Vec<&str> = body.split_whitespace().collect();
        let name = match words[0] {
            "w" => "write",
            "r" | "get" | "lr" | "sr" => "read",
            "cas" => "cas",
            "acq" => "acquire",
            "rel" => "release",
            "app" => "append",
            "add" => "add",
            "inc" => "increment",
            "enq" => "enqueue",
            "deq" => "dequeue",
            other => panic!("unknown operation: {other}"),
        };
        let operation = (name, words[1].to_owned());
        match clients.iter_mut().find(|(name, _)| *name == client) {
            Some((_, script)) => script.push(operation),
            None => clients.push((client, vec![operation])),
        }
    }
    canonicalize(clients.into_iter().map(|(_, script)| script).collect())
}

/// Returns the clients' operations in a scenario, or `None` if any are random.
fn scenario_scripts(scenario: &Scenario) -> Option<Vec<Script>> {
    let client = |client: &ClientPlan| match &client.workload {
        Workload::Generated(_) => None,
        Workload::Script(script) => {
            let operations = script.iter().map(|scripted| {
                // Entries represent a deletion as a write: `w x del`.
                let name = scripted.operation.name();
                (if name == "delete" { "write" } else { name }, scenario.keys[scripted.key.index()].clone())
            });
            Some(operations.collect::<Script>())
        }
    };
    scenario.clients.iter().map(client).collect::<Option<Vec<Script>>>().map(canonicalize)
}

/// Returns a canonical form that ignores the names of clients and objects. No entry has more than two
/// objects, so this tries both numberings and picks the smaller result.
fn canonicalize(clients: Vec<Script>) -> Vec<Script> {
    let names: BTreeSet<String> = clients.iter().flatten().map(|(_, key)| key.clone()).collect();
    let names = Vec::from_iter(names);
    if names.len() > 2 {
        return clients;
    }
    let numbered = |names: &[String]| {
        let number =
            |key: &String| names.iter().position(|name| name == key).expect("every key is in the list");
        let renamed =
            |script: &Script| script.iter().map(|(name, key)| (*name, number(key).to_string())).collect();
        let mut clients: Vec<Script> = clients.iter().map(renamed).collect();
        clients.sort();
        clients
    };
    let reversed: Vec<String> = names.iter().rev().cloned().collect();
    numbered(&names).min(numbered(&reversed))
}

/// Describes how the first variant's consistency levels and convergence differ from the entry's.
fn differences(scenario: &Scenario, entry: &Json) -> Vec<String> {
    let variant = &scenario.variants[0];
    let experiment = Experiment::new(scenario, variant).expect("the strategy is built in");
    let result = experiment.run(variant.seed, single_threaded(), &AtomicBool::new(false));
    let level_results = classify(&result.run.history, &experiment.options, &mut Budget::default())
        .expect("the history matches its model");
    let mut differences = Vec::new();
    let Json::Object(expected_levels) = &entry["verdict"] else { panic!("`verdict` is not an object") };
    for (name, expected) in expected_levels {
        let level = Level::from_name(name).unwrap_or_else(|| panic!("unknown level: {name}"));
        let actual = match level {
            Level::DeltaAtomicity => continue,
            Level::KAtomicity => match level_results.k_atomicity.value() {
                Some(k) => Json::from(k),
                // A read of a value that was never written is not k-atomic for any k.
                None if level_results.state(level) == State::Violated => Json::from("Infinity"),
                None => Json::Null,
            },
            _ => match level_results.state(level) {
                State::Holds => Json::from(true),
                State::Violated => Json::from(false),
                State::NotDefined => Json::Null,
                State::Undecided => Json::from("undecided"),
            },
        };
        if actual != *expected {
            differences.push(format!("{name} is {actual}, the entry says {expected}"));
        }
    }
    let converges = entry["converges"].as_str().expect("`converges` is a string").to_lowercase();
    let expected = match converges.split_whitespace().next() {
        Some("yes" | "after") => Some(true),
        Some("no") => Some(false),
        Some("n/a") => None,
        other => panic!("unknown value of `converges`: {other:?}"),
    };
    let actual = result.run.rest.as_ref().map(|state| state.converged);
    if expected.is_some() && expected != actual {
        differences.push(format!("converges is {actual:?}, the entry says {expected:?}"));
    }
    differences
}

#[test]
fn scenarios_match_reference_levels() {
    let entries: Vec<Json> = serde_json::from_str(test_support::REFERENCE_CATALOGUE).expect("a JSON array");
    let mut failures = Vec::new();
    let (mut total, mut compared) = (0, 0);
    for scenario in scenarios() {
        let Some(number) = scenario.number else { continue };
        let index = usize::try_from(number).expect("the scenario number fits in usize") - 1;
        // Newer scenarios have no entry, and are tested only against their own expectations.
        let Some(entry) = entries.get(index) else {
            println!("{}: no entry {number}", scenario.id);
            assert!(!has_reference_operations(&scenario), "{} has no entry", scenario.id);
            continue;
        };
        assert_eq!(entry["id"], scenario.id.as_str(), "reference entry {number}");
        assert_eq!(entry["course"], scenario.course, "{}", scenario.id);
        total += 1;
        let in_entry = entry_scripts(entry["history"].as_str().expect("a history"));
        let in_scenario = scenario_scripts(&scenario);
        let is_same = in_scenario.as_ref() == Some(&in_entry);
        if is_same != has_reference_operations(&scenario) {
            failures.push(format!("{}: the list in catalogue/reference.rs is out of date", scenario.id));
        }
        if is_same {
            compared += 1;
            let differences = differences(&scenario, entry);
            failures.extend(differences.iter().map(|difference| format!("{}: {difference}", scenario.id)));
        } else {
            println!(
                "{}: operations differ\n  entry    {in_entry:?}\n  scenario {in_scenario:?}",
                scenario.id
            );
        }
    }
    println!("{compared} of {total} scenarios have the same operations as their entries");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
