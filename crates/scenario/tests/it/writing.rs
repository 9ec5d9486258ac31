//! What is written reads as the same scenario.

use std::fs;

use anachron_scenario::{FaultPlan, Scenario};
use anachron_vocabulary::{Endpoint, VirtualDuration, VirtualTime};
use anachron_world::{Distribution, Fault, FaultKind, PlannedFault};

use crate::catalogue::folder;

/// Every story of the catalogue, and the samples, which use every field.
fn stories() -> Vec<(String, Scenario)> {
    let samples = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data").into();
    let mut stories = Vec::new();
    for folder in [folder(), samples] {
        for entry in fs::read_dir(folder).expect("a folder") {
            let path = entry.expect("an entry").path();
            let is_story = path.extension().is_some_and(|extension| extension == "json");
            if is_story && !path.ends_with("schema.json") {
                let text = fs::read_to_string(&path).expect("a readable file");
                let scenario =
                    Scenario::parse(&text).unwrap_or_else(|errors| panic!("{}: {errors}", path.display()));
                stories.push((path.display().to_string(), scenario));
            }
        }
    }
    stories
}

fn again(name: &str, scenario: &Scenario) -> String {
    let text = scenario.to_json().unwrap_or_else(|error| panic!("{name}: {error}"));
    assert_eq!(Scenario::parse(&text).as_ref(), Ok(scenario), "{name}");
    text
}

#[test]
fn every_story_reads_back() {
    let stories = stories();
    assert!(stories.len() > 60);
    for (name, scenario) in &stories {
        let text = again(name, scenario);
        let read = Scenario::parse(&text).expect("it was read before");
        assert_eq!(again(name, &read), text, "written twice is written once");
    }
}

#[test]
fn a_story_is_written_as_a_person_would() {
    let text = fs::read_to_string(folder().join("lost-acked-write-on-failover.json")).expect("a story");
    let scenario = Scenario::parse(&text).expect("a story");
    let written = scenario.to_json().expect("a file can say it");
    // Lines that the writer does not choose as the author did: defaults that were spelt out.
    let spelt_out = ["\"$schema\"", "\"node\": { \"leader\": \"nodes\" }"];
    let kept = |text: &str| -> Vec<String> {
        let lines = text.lines().filter(|line| !spelt_out.iter().any(|part| line.contains(part)));
        lines.map(str::to_owned).collect()
    };
    let (ours, theirs) = (kept(&written), kept(&text));
    let same = theirs.iter().filter(|line| ours.contains(line)).count();
    assert!(same * 10 >= theirs.len() * 8, "{same} of {} lines are as in the file:\n{written}", theirs.len());
}

/// Faults of every kind, drawn: what one cluster can suffer, a file can say.
#[test]
fn drawn_faults_can_be_written_out() {
    let (_, mut scenario) =
        stories().into_iter().find(|(name, _)| name.ends_with("everything.json")).expect("the sample");
    let plan = scenario.fault_plan.take().expect("it has a plan");
    let extra = Distribution::Uniform { low: VirtualDuration(1), high: VirtualDuration(12_345_678) };
    let more = [FaultKind::Deaf, FaultKind::Rot, FaultKind::Busy(extra), FaultKind::Narrow(1_000)];
    let of = |kind| PlannedFault {
        kind,
        mean_interval: VirtualDuration::millis(100),
        mean_duration: VirtualDuration::micros(33_333),
    };
    let kinds = plan.kinds.into_iter().chain(more.map(of)).filter(|planned| !is_of_several(&planned.kind));
    let plan = FaultPlan { kinds: kinds.collect(), from: VirtualTime::ZERO, ..plan };
    let mut written = 0;
    for seed in 0..20 {
        let name = |end| match end {
            Endpoint::Node(node) => scenario.node_name(node).to_owned(),
            Endpoint::Client(client) => scenario.client_name(client).to_owned(),
        };
        let faults = plan.draw_for(seed, 3, scenario.clients.len(), &name);
        scenario.faults = faults;
        written += scenario.faults.len();
        again(&format!("seed {seed}"), &scenario);
    }
    assert!(written > 500, "{written} faults are enough to see each kind");
}

/// True for faults that are different ones at once, or another one for each node that may lead.
fn is_of_several(kind: &FaultKind) -> bool {
    match kind {
        FaultKind::Sometimes(_, kind) => is_of_several(kind),
        FaultKind::AtLeader(_) | FaultKind::CrashAll(_) => true,
        _ => false,
    }
}

#[test]
fn what_no_file_can_say_is_an_error() {
    let (_, mut scenario) = stories().swap_remove(0);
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
