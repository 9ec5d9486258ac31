//! `anachron catalogue`: testing the fixes and causes that scenarios claim.

use anachron::scenarios::CATALOGUE;
use anachron_scenario::{Claims, Document, Scenario, Variant};
use serde_json::{Value as Json, json};

use crate::harness::{TestDir, anachron, cases};

/// The end of the title of a variant that passes its run although it is not a fix.
const PARTIAL_FIX: &str = "; not linearizable in general";

/// Writes a built-in scenario to `s.json`, with other claims.
fn with_claims(id: &str, claims: Json) -> TestDir {
    let built_in = CATALOGUE.iter().find(|scenario| scenario.id == id).expect("a built-in scenario");
    let mut scenario: Json = serde_json::from_str(built_in.text).expect("JSON");
    scenario["claims"] = claims;
    let dir = TestDir::new();
    dir.write("s.json", scenario.to_string());
    dir
}

/// Tests the claims of `s.json`, and returns their JSON records.
fn test_claims(dir: &TestDir, code: i32) -> Vec<Json> {
    let output =
        dir.anachron("catalogue s.json --claims --max-seeds 2 --output jsonl").run().assert_code(code);
    output.json_objects().into_iter().filter(|object| object["kind"] == "claim").collect()
}

fn catalogue() -> impl Iterator<Item = (Scenario, Claims)> {
    CATALOGUE.iter().map(|built_in| {
        let (document, scenario) = Document::parse(built_in.text, built_in.id).expect("a valid scenario");
        (scenario, document.claims().unwrap_or_else(|| panic!("{} has no claims", built_in.id)))
    })
}

fn is_partial_fix(variant: &Variant) -> bool {
    variant.title.ends_with(PARTIAL_FIX)
}

#[test]
fn true_claims_pass_with_their_evidence() {
    anachron("catalogue harvest-partial-sum --max-seeds 2")
        .run()
        .assert_code(0)
        .assert_stdout_has("cause `shard S1 is isolated`: no anomaly without it")
        .assert_stdout_has("fix `only-the-shard`: 6 runs, ")
        .assert_stdout_has("2 claims: 2 passed, 0 failed");
}

#[test]
fn fix_that_passes_by_luck_is_refuted_with_a_command() {
    for (id, fix, command) in
        [("lamport-1-5-1", "lamport-r2-w2", "explore "), ("multi-leader-overtake", "lamport-stamps", "")]
    {
        let dir = with_claims(id, json!({ "fixes": [fix] }));
        let claims = test_claims(&dir, 1);
        assert_eq!((claims.len(), &claims[0]["result"]), (1, &"refuted".into()));
        let replay = claims[0]["replay"].as_str().and_then(|replay| replay.strip_prefix("anachron "));
        let replay = replay.expect("a command");
        assert!(replay.starts_with(command), "{replay}");
        dir.anachron(replay).run().assert_code(1);
    }
}

#[test]
fn fault_that_makes_no_difference_is_not_a_cause() {
    let causes = ["n1 is partitioned from n2 and n3", "n1 crashes"];
    let dir = with_claims("lost-acked-write-on-failover", json!({ "causes": causes }));
    let results: Vec<Json> = test_claims(&dir, 1).iter().map(|claim| claim["result"].clone()).collect();
    assert_eq!(results, ["holds", "refuted"]);

    dir.anachron("catalogue s.json --max-seeds 0 --junit out.xml").run().assert_code(1);
    assert!(dir.read("out.xml").contains(r#"tests="5" failures="1""#));

    let twin = with_claims("lost-acked-write-on-failover", json!({ "causes": causes[..1] }));
    twin.anachron("catalogue s.json --max-seeds 0")
        .run()
        .assert_code(0)
        .assert_stdout_has("1 claim: 1 passed");
}

#[test]
fn claims_about_an_absent_anomaly_are_untested() {
    let claims = json!({ "fixes": ["raft"], "causes": ["n1 is partitioned from n2 and n3"] });
    let dir = with_claims("lost-acked-write-on-failover", claims);
    // The partition starts after the last write has been replicated.
    let mut scenario: Json = serde_json::from_str(&dir.read("s.json")).expect("JSON");
    scenario["faults"][0]["at"] = "30ms".into();
    dir.write("s.json", scenario.to_string());
    let results: Vec<Json> = test_claims(&dir, 1).iter().map(|claim| claim["result"].clone()).collect();
    assert_eq!(results, ["untested", "untested"]);

    // Even if every expectation is met, an untested claim is not a pass.
    scenario["variants"][0]["expect"] =
        json!({ "verdict": "not-linearizable", "seeds": { "from": 0, "to": 1, "occurs": "never" } });
    scenario["claims"] = json!({ "fixes": ["raft"] });
    dir.write("s.json", scenario.to_string());
    dir.anachron("catalogue s.json --max-seeds 0")
        .run()
        .assert_code(3)
        .assert_stdout_has("1 claim: 0 passed, 0 failed, 1 untested");
}

#[test]
fn claims_must_name_a_passing_variant_or_a_fault() {
    let dir =
        with_claims("lamport-1-5-1", json!({ "fixes": ["adb", "lamport-r1-w1"], "causes": ["a crash"] }));
    dir.anachron("catalogue s.json")
        .run()
        .assert_code(2)
        .assert_stderr_has("no variant has the name `adb`")
        .assert_stderr_has("no fault has the label `a crash`");
    dir.anachron("run s.json --variant abd").run().assert_code(0);

    let dir = with_claims("lamport-1-5-1", json!({ "fixs": [] }));
    dir.anachron("catalogue s.json").run().assert_code(2).assert_stderr_has("fixes");
    let dir = with_claims("lamport-1-5-1", json!({ "fixes": ["lamport-r1-w1"] }));
    assert_eq!(test_claims(&dir, 1)[0]["text"], "the variant is expected to fail");
}

#[test]
fn only_a_limit_shortens_the_model_checking_of_a_named_scenario() {
    let evidence = |options: &str| {
        let output =
            anachron(&format!("catalogue lamport-1-5-1/abd {options} --output jsonl")).run().assert_code(0);
        let claim =
            output.json_objects().into_iter().find(|object| object["kind"] == "claim").expect("a claim");
        let (runs, states) =
            claim["text"].as_str().and_then(|text| text.split_once(", ")).expect("two counts");
        (runs.to_owned(), states.to_owned())
    };
    let (runs, states) = evidence("");
    assert_eq!(runs, "402 runs");
    assert_ne!(evidence("--max-seeds 1").1, states);
    assert_eq!(evidence("--max-seeds 1 --claims"), ("4 runs".to_owned(), states));
}

#[test]
fn run_suggests_only_claimed_fixes() {
    anachron("run lamport-1-5-1").run().assert_stdout_has("Try `--variant abd` for a fix,");
    anachron("run multi-leader-overtake")
        .run()
        .assert_stdout_has("`--variant lamport-stamps` for a partial fix");
}

#[test]
fn passing_variants_are_claimed_as_fixes_or_titled_as_partial() {
    let mut checked = 0;
    for (scenario, claims) in catalogue() {
        for variant in scenario.variants[1..].iter().filter(|variant| !variant.expect.is_anomaly()) {
            checked += 1;
            assert_ne!(
                claims.fixes.contains(&variant.name),
                is_partial_fix(variant),
                "{}/{}",
                scenario.id,
                variant.name
            );
        }
    }
    assert!(checked >= 50, "only {checked} cases were checked");
}

/// The converse of the test above: a variant or fault is left out of the claims only because the claim would be false.
#[test]
fn built_in_scenarios_omit_only_false_claims() {
    for (scenario, claims) in catalogue() {
        let partial = scenario.variants.iter().filter(|variant| is_partial_fix(variant));
        let fixes: Vec<&String> = partial.map(|variant| &variant.name).collect();
        let labels = scenario.faults.iter().map(|fault| &fault.label);
        let causes: Vec<&String> = labels.filter(|label| !claims.causes.contains(label)).collect();
        if !fixes.is_empty() || !causes.is_empty() {
            let results =
                test_claims(&with_claims(&scenario.id, json!({ "fixes": fixes, "causes": causes })), 1);
            assert!(results.iter().all(|claim| claim["result"] == "refuted"), "{results:?}");
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn built_in_claims_hold() {
        // Without `--claims`, the limit also shortens model checking. Scenarios that are not named would get only two seeds.
        let ids: Vec<&str> = CATALOGUE.iter().map(|built_in| built_in.id).collect();
        let options = cases(format!("{} --max-seeds 8", ids.join(" ")), "--claims --max-seeds 20".to_owned());
        let output = anachron(&format!("catalogue {options} --output jsonl")).run().assert_code(0);
        let holding = output.json_objects().into_iter().filter(|object| object["result"] == "holds");
        let claimed: usize = catalogue().map(|(_, claims)| claims.fixes.len() + claims.causes.len()).sum();
        assert_eq!(holding.count(), claimed);
    }
}
