//! The law of the judges: `run`, `sweep`, `catalogue` and `shrink` agree on whether a run is wrong, and on its exit code.
//!
//! Every injectable bug goes into a generated scenario, and into the shipped one that exposes it if there is one. None of them
//! expects a failure, so each command has only the run to go by.

use std::collections::BTreeMap;

use anachron::scenarios::{Source, built_in};
use anachron::studies::Evaluator;
use anachron_scenario::canonical_json;
use serde_json::{Value as Json, json};

use super::random::Random;
use crate::harness::{TestDir, cases};

const NOTHING_TO_CHECK: i32 = 5;
const RUN_FAILURE: i32 = 6;

/// Returns a scenario with only its first variant.
fn first_variant_of(text: &str) -> Json {
    let mut scenario: Json = serde_json::from_str(&canonical_json(text)).expect("JSON");
    scenario["variants"].as_array_mut().expect("variants").truncate(1);
    scenario.as_object_mut().expect("an object").shift_remove("claims");
    scenario
}

/// Returns the scenarios that have a bug, each with the bug's name. They cover one in every `stride` bugs of each strategy.
fn scenarios_with_bugs(stride: usize) -> Vec<(&'static str, Json)> {
    let mut random = Random(0);
    let mut scenarios = Vec::new();
    for entry in Evaluator::default().strategies {
        for bug in entry.injectable_bugs().into_iter().step_by(stride) {
            if let Some(shipped) = built_in(bug.name) {
                let mut scenario = first_variant_of(shipped.text);
                scenario["variants"][0]["expect"] = json!({"verdict": "linearizable"});
                scenarios.push((bug.name, scenario.clone()));
                scenario["variants"][0]["seed"] = random.below(1000).into();
                scenarios.push((bug.name, scenario));
            }

            let id = format!("swarm-{}-{}", random.choose(entry.campaign_modes()).name, random.below(1000));
            let mut case = first_variant_of(Source::load(id).expect("a generated case").text());
            case["variants"][0]["strategy"]["injected_bugs"] = json!([bug.name]);
            // The case of a weak mode expects an anomaly, which is an expectation that only `catalogue` reads.
            if case["variants"][0]["expect"]["verdict"] == "not-linearizable" {
                case["variants"][0]["expect"] = json!({"verdict": "linearizable"});
            }
            scenarios.push((bug.name, case));
        }
    }
    scenarios
}

/// Returns a scenario that violates two invariants and also causes an anomaly.
fn anomaly_with_two_invariants(expect: &Json) -> String {
    let mut scenario = first_variant_of(built_in("figure-8-overwrite").expect("a shipped scenario").text);
    scenario["variants"][0]["expect"] = expect.clone();
    scenario.to_string()
}

#[test]
fn unlisted_invariant_fails_unless_an_anomaly_is_expected_and_none_is_listed() {
    let dir = TestDir::new();
    let both = ["Leader Completeness", "State Machine Safety"];
    let never = json!({"from": 1, "to": 2, "occurs": "never"});
    for (expect, code, has_note) in [
        (json!({"verdict": "not-linearizable"}), 0, true),
        (json!({"verdict": "not-linearizable", "violates": both}), 0, false),
        (json!({"verdict": "not-linearizable", "violates": both[..1]}), RUN_FAILURE, false),
        (json!({"verdict": "not-linearizable", "violates": both[1..]}), RUN_FAILURE, false),
        (json!({"verdict": "linearizable"}), 1, false),
        // This variant expects an anomaly not to occur, which excuses no invariant.
        (json!({"verdict": "not-linearizable", "anomaly": "write-skew", "seeds": never}), RUN_FAILURE, false),
    ] {
        dir.write("s.json", anomaly_with_two_invariants(&expect));
        let command = "catalogue s.json --baseline b.txt --update-baseline --output jsonl";
        let output = dir.anachron(command).run().assert_code(code);
        let notices = output.json_objects().pop().expect("a summary")["notices"].to_string();
        assert_eq!(notices.contains("unlisted-invariant"), has_note, "{expect}: {notices}");
        assert!(
            !has_note || both.iter().all(|title| dir.read("b.txt").contains(&format!("{title} in 1 run")))
        );
    }
}

#[test]
fn known_failure_excuses_no_other_invariant() {
    let dir = TestDir::new();
    let both = ["Leader Completeness", "State Machine Safety"];
    for verdict in ["linearizable", "not-linearizable"] {
        for (known, other) in [(both[0], both[1]), (both[1], both[0])] {
            for (listed, code) in [(json!([]), RUN_FAILURE), (json!([other]), 0)] {
                let expect = json!({"verdict": verdict, "violates": listed});
                let mut scenario: Json = serde_json::from_str(&anomaly_with_two_invariants(&expect)).unwrap();
                let name = scenario["variants"][0]["name"].as_str().unwrap().to_owned();
                let rules =
                    if verdict == "linearizable" { json!([known, "Linearizability"]) } else { json!(known) };
                scenario["known_failures"] = json!({name: rules});
                dir.write("s.json", scenario.to_string());

                let output = dir.anachron("catalogue s.json --width 300").run().assert_code(code);
                let hint = format!("add [\"{other}\"] to `expect.violates`");
                assert_eq!(output.stdout.contains(&hint), code != 0, "{}", output.stdout);
                dir.anachron("run s.json").run().assert_code(1);
            }
        }
    }
}

#[test]
fn saved_failure_lists_every_invariant_that_it_violates() {
    for run in
        ["raft-half-is-majority", "paxos-own-value", "swarm-raft-log-46+raft-vote-not-persisted --seed 46"]
    {
        let dir = TestDir::new();
        dir.anachron(&format!("shrink {run} --max-runs 3 --threads 1 --out s.json")).run().assert_code(0);
        dir.anachron("catalogue s.json").run().assert_code(0);
        dir.anachron("run s.json").run().assert_code(RUN_FAILURE);

        // Earlier releases saved only the known failure.
        let mut older = anachron::Scenario::parse(&dir.read("s.json")).unwrap();
        older.variants[0].expect.violates.clear();
        dir.write("s.json", older.to_json().unwrap());
        dir.anachron("catalogue s.json")
            .run()
            .assert_code(RUN_FAILURE)
            .assert_stdout_has("`expect.violates`");
        dir.anachron("run s.json").run().assert_code(RUN_FAILURE);
    }
}

mod slow {
    use super::*;

    #[test]
    fn commands_agree_on_every_injected_bug() {
        let dir = TestDir::new();
        let mut runs_by_code: BTreeMap<i32, usize> = BTreeMap::new();
        let mut disagreements = Vec::new();
        let stride = cases(10, 1);
        for (bug, scenario) in scenarios_with_bugs(stride) {
            dir.write("s.json", scenario.to_string());
            let seed = scenario["variants"][0]["seed"].as_u64().unwrap_or(1);
            let sweep = format!("sweep --seeds {seed}..={seed}");
            let commands = ["run", &sweep, "catalogue --max-seeds 1 --output jsonl", "shrink --max-runs 3"];
            let outputs =
                commands.map(|command| dir.anachron(&format!("{command} s.json --threads 1")).run());
            let is_idle = outputs[2].json_objects().iter().any(|object| object["result"] == "not-exercised");
            let codes = outputs.map(|output| output.code);
            let [run, sweep, catalogue, shrink] = codes;

            let is_agreed = match run {
                // Only `catalogue` fails for an idle part.
                0 if is_idle => (sweep, catalogue, shrink) == (0, NOTHING_TO_CHECK, NOTHING_TO_CHECK),
                // `shrink` succeeds exactly if there is a failure to shrink.
                0 => (sweep, catalogue, shrink) == (0, 0, NOTHING_TO_CHECK),
                // If no operation succeeds, `run` has nothing to check, but a search may also report the stall.
                NOTHING_TO_CHECK => {
                    catalogue == run && [run, RUN_FAILURE].contains(&sweep) && [0, run].contains(&shrink)
                }
                _ => (sweep, catalogue, shrink) == (run, run, 0),
            };
            *runs_by_code.entry(run).or_default() += 1;
            if !is_agreed {
                disagreements.push(format!("{bug} in {}, seed {seed}: {codes:?}", scenario["id"]));
            }
        }

        println!(
            "{} disagreements; scenarios by the exit code of `run`: {runs_by_code:?}",
            disagreements.len()
        );
        assert!(
            disagreements.is_empty(),
            "exit codes of run, sweep, catalogue and shrink: {disagreements:#?}"
        );
        assert!([0, 1, RUN_FAILURE].iter().all(|code| runs_by_code[code] >= 30 / stride), "{runs_by_code:?}");
    }
}
