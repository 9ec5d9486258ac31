//! Tests that a serialized scenario parses to the same scenario.

use std::fs;

use anachron_environment::{Distribution, Fault, FaultKind, RandomEntry, RecurringFault, Scope, Topology};
use anachron_scenario::{ClientPlan, Scenario};
use anachron_vocabulary::{Endpoint, VirtualDuration, VirtualTime};

use crate::catalogue::catalogue_dir;

/// Loads every scenario in the catalogue, and the samples, which use every field.
fn load_scenarios() -> Vec<(String, Scenario)> {
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data").into();
    let mut scenarios = Vec::new();
    for dir in [catalogue_dir(), samples] {
        for entry in fs::read_dir(dir).expect("a directory") {
            let path = entry.expect("an entry").path();
            let is_json = path.extension().is_some_and(|extension| extension == "json");
            if is_json && !path.ends_with("schema.json") {
                let text = fs::read_to_string(&path).expect("a readable file");
                let scenario =
                    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{}: {errors}", path.display()));
                scenarios.push((path.display().to_string(), scenario));
            }
        }
    }
    scenarios
}

fn assert_round_trip(name: &str, scenario: &Scenario) -> String {
    let text = scenario.to_json().unwrap_or_else(|error| panic!("{name}: {error}"));
    assert_eq!(Scenario::parse(&text).as_ref(), Ok(scenario), "{name}");
    text
}

#[test]
fn every_scenario_round_trips() {
    let scenarios = load_scenarios();
    assert!(scenarios.len() > 60);
    for (name, scenario) in &scenarios {
        let text = assert_round_trip(name, scenario);
        let parsed = Scenario::parse(&text).expect("the round trip succeeded");
        assert_eq!(assert_round_trip(name, &parsed), text, "serialization is idempotent");
    }
}

#[test]
fn output_resembles_handwritten_file() {
    let text = fs::read_to_string(catalogue_dir().join("lost-acked-write-on-failover.json"))
        .expect("a readable file");
    let scenario = Scenario::parse(&text).expect("a valid scenario");
    let written = scenario.to_json().expect("a serializable scenario");
    // Ignore the schema reference, the explicit defaults and the captions, which the serializer omits.
    let ignored = ["\"$schema\"", "\"node\": { \"leader\": \"nodes\" }", "\"caption\""];
    let relevant_lines = |text: &str| -> Vec<String> {
        let lines = text.lines().filter(|line| !ignored.iter().any(|part| line.contains(part)));
        lines.map(str::to_owned).collect()
    };
    let (output, original) = (relevant_lines(&written), relevant_lines(&text));
    let same = original.iter().filter(|line| output.contains(line)).count();
    assert!(
        same * 10 >= original.len() * 8,
        "{same} of {} lines match the handwritten file:\n{written}",
        original.len()
    );
}

/// Generated faults of every kind can be serialized as scheduled faults.
#[test]
fn random_faults_round_trip() {
    let (_, mut scenario) =
        load_scenarios().into_iter().find(|(name, _)| name.ends_with("everything.json")).expect("the sample");
    let mut plan = std::mem::take(&mut scenario.fault_plan);
    let extra = Distribution::Uniform { low: VirtualDuration(1), high: VirtualDuration(12_345_678) };
    let extra_kinds = [FaultKind::Deaf, FaultKind::Rot, FaultKind::Busy(extra), FaultKind::Narrow(1_000)];
    let recurring =
        |kind| RecurringFault::new(kind, VirtualDuration::millis(100), VirtualDuration::micros(33_333));
    let faults = plan.recurring().cloned().chain(extra_kinds.map(recurring));
    plan.entries = faults.filter(|fault| !is_composite(fault)).map(RandomEntry::Recurring).collect();
    plan.from = VirtualTime::ZERO;
    let clients = ClientPlan::group_by_process(&scenario.clients);
    let mut fault_count = 0;
    for seed in 0..20 {
        let name = |endpoint| match endpoint {
            Endpoint::Node(node) => scenario.node_name(node).to_owned(),
            Endpoint::Client(client) => scenario.client_name(client).to_owned(),
        };
        let faults = plan
            .generate(seed, &Topology { nodes: 3, clients: &clients, regions: Vec::new(), name: &name })
            .faults;
        scenario.faults = faults;
        fault_count += scenario.faults.len();
        assert_round_trip(&format!("seed {seed}"), &scenario);
    }
    assert!(fault_count > 500, "{fault_count} faults are too few to cover every kind");
}

/// Returns whether the entry combines different faults or depends on which node is the leader.
fn is_composite(fault: &RecurringFault) -> bool {
    fault.scope == Scope::Leader
        || fault.scope.is_independent()
        || matches!(fault.kind, FaultKind::CrashAll(_))
}

#[test]
fn unrepresentable_scenario_is_an_error() {
    let (_, mut scenario) = load_scenarios().swap_remove(0);
    let fault = Fault::Together(Vec::new());
    scenario.faults = vec![anachron_scenario::ScheduledFault {
        at: VirtualTime::ZERO,
        until: None,
        fault,
        label: "nothing".into(),
    }];
    let error = scenario.to_json().expect_err("a fault that has no target");
    assert!(error.to_string().contains("has no target"), "{error}");
}

#[test]
fn large_fractional_bounds_round_trip() {
    let sample = include_str!("../data/everything.json");
    for bound in ["15001/3", "4294967295/2", "4294967295"] {
        let text = sample.replace(r#""most": "1" }"#, &format!(r#""most": "{bound}" }}"#));
        assert_ne!(text, sample);
        assert_round_trip(bound, &Scenario::parse(&text).expect("the bound is valid"));
    }
}

#[test]
fn one_shot_transaction_round_trips() {
    use anachron_vocabulary::{Operation, Step};

    let text = r#"{"model": "transactions", "strategy": "transactions", "clients": [{"name": "A",
        "operations": [{"f": "txn", "one_shot": true, "arg": [["r", "0"], ["append", "1", 2]]}]}]}"#;
    let scenario = Scenario::parse(text).unwrap();
    let anachron_environment::Workload::Script(script) = &scenario.clients[0].workload else {
        panic!("not a script")
    };
    let steps = [Step::Read("0".into()), Step::Append("1".into(), 2.into())];
    assert_eq!(script[0].operation, Operation::Transaction(steps.into()));
    assert_eq!(scenario.keys, ["database"]);
    assert_round_trip("one-shot", &scenario);
    let error = Scenario::parse(&text.replace("append", "add")).unwrap_err();
    assert!(error.to_string().contains("cannot use `if` or `add`"), "{error}");
}
