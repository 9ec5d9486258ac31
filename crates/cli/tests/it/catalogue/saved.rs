//! The law of saved scenarios: whatever `new`, `shrink` or the page saves passes `catalogue`, and keeps its run.

use anachron::scenarios::CATALOGUE;
use anachron_scenario::canonical_json;
use serde_json::{Value as Json, json};

use super::random::Random;
use crate::harness::{TestDir, runs_all_cases};

const STRATEGIES: [&str; 9] = [
    "raft",
    "abd",
    "single-leader",
    "single-leader,raft",
    "lamport,abd",
    "multi-leader-wall-clock",
    "version-vectors",
    "raft --inject-bug raft-vote-not-persisted",
    "abd --inject-bug abd-writer-skips-query",
];
const FAULTS: [&str; 6] =
    ["none", "partition", "crash,clock-step", "leader-crash", "lying-sync,crash-all", "all"];
const SETTINGS: [&str; 6] =
    ["", "--nodes 5", "--loss 20%", "--jitter 8ms", "--clock-skew 20ms", "--set seed=12"];

fn seeds(usual: u64) -> std::ops::Range<u64> {
    0..if runs_all_cases() { 10 * usual } else { usual }
}

/// Returns the flags of a short random workload.
fn random_flags(random: &mut Random) -> String {
    let (strategy, faults, setting) =
        (random.choose(&STRATEGIES), random.choose(&FAULTS), random.choose(&SETTINGS));
    format!("--strategy {strategy} --faults {faults} {setting} --operations 8")
}

/// Returns the fingerprint of a run, given the arguments of `run`.
fn fingerprint(dir: &TestDir, arguments: &str) -> Json {
    let objects = dir.anachron(&format!("run {arguments} --output jsonl")).run().json_objects();
    objects.into_iter().find(|object| object["kind"] == "run").expect("a run")["fingerprint"].clone()
}

#[track_caller]
fn assert_passes(dir: &TestDir, file: &str, origin: &str) {
    let output = dir.anachron(&format!("catalogue {file}")).run();
    assert_eq!(output.code, 0, "{origin}\n{}{}{}", output.stdout, output.stderr, dir.read(file));
}

#[test]
fn every_template_passes() {
    let dir = TestDir::new();
    for (file, options) in [
        ("plain.json", "--schema"),
        ("script.steps", ""),
        ("regions.json", "--regions"),
        ("fixed.json", "--set strategy.options.reads=leader"),
        ("late.json", "--set faults.0.at=80ms"),
        ("weak.json", "--regions --strategy lamport --operations 5"),
        ("large.json", "--strategy abd --faults none --operations 1200"),
    ] {
        dir.anachron(&format!("new {file} {options}")).run().assert_code(0);
        assert_passes(&dir, file, options);
    }
}

#[test]
fn new_changes_only_what_would_fail() {
    let dir = TestDir::new();
    dir.anachron("new safe --strategy abd --operations 8").run().assert_code(0);
    assert!(!dir.read("safe.json").contains("expect") && !dir.read("safe.json").contains("allow_idle"));

    let flags = "--strategy single-leader,abd --faults partition,clock-step --operations 20";
    dir.anachron(&format!("new lucky {flags}"))
        .run()
        .assert_stderr_has("covers one seed")
        .assert_stderr_has("remove `clock-step` from `allow_idle`");

    // The user's own statement is never corrected.
    dir.anachron("new wrong --set expect.anomaly=phantom").run().assert_code(0);
    dir.anachron("catalogue wrong.json").run().assert_code(1);
}

#[test]
fn new_scenario_from_any_flags_passes() {
    for seed in seeds(8) {
        let dir = TestDir::new();
        let flags = random_flags(&mut Random(seed));
        dir.anachron(&format!("new s {flags}")).run().assert_code(0);
        assert_passes(&dir, "s.json", &flags);

        let file: Json = serde_json::from_str(&dir.read("s.json")).expect("JSON");
        let variant = format!("--variant {}", file["variants"][0]["name"].as_str().expect("a name"));
        let runs = [&flags, "s.json"].map(|subject| fingerprint(&dir, &format!("{subject} {variant}")));
        assert_eq!(runs[0], runs[1], "{flags}");
    }
}

fn send(request: &Json) -> Json {
    let response = anachron_browser::handle_request(request.to_string().as_bytes()).expect("a valid request");
    serde_json::from_slice(&response).expect("JSON")
}

/// Completes a scenario as the page does before it downloads one.
fn save(mut file: Json) -> Json {
    let response = send(&json!({"do": "save", "story": file.to_string()}));
    let changes: serde_json::Map<String, Json> =
        serde_json::from_str(response["changes"].as_str().expect("text")).expect("an object");
    for (path, value) in changes {
        let pointer = format!("/{path}");
        let (parent, name) = pointer.rsplit_once('/').expect("a path");
        file.pointer_mut(parent).expect("an object")[name] = value;
    }
    file
}

/// Returns a built-in scenario after one of the edits that the page offers, or a random workload with some seed.
fn edited_in_page(random: &mut Random) -> Json {
    let mut file: Json = serde_json::from_str(&canonical_json(random.choose(CATALOGUE).text)).expect("JSON");
    file.as_object_mut().expect("an object").remove("claims");
    let mut faults = file["faults"].as_array().cloned().unwrap_or_default();
    match random.below(5) {
        0 => drop(faults.pop()),
        1 => faults.push(json!({"at": "1ms", "until": "2ms", "pause": "nodes"})),
        2 => file["cluster"]["network"]["latency"] = json!({"exponential": {"mean": "3ms"}}),
        3 => {
            let fork = send(&json!({"do": "fork", "story": file.to_string()}));
            return serde_json::from_str(fork["scenario"].as_str().expect("a scenario")).expect("JSON");
        }
        _ => {
            return json!({
                "engine": 4, "duration": "1s",
                "clients": [{"name": "c", "count": 3, "node": "round-robin", "workload": {"operations": 8, "think_time": "40ms"}}],
                "fault_plan": {"kinds": {"partition": {"every": "500ms", "lasting": "300ms"}}},
                "variants": [{"strategy": random.choose(&["single-leader", "lamport", "raft"]), "seed": random.below(100)}],
            });
        }
    }
    file["faults"] = faults.into();
    file
}

#[test]
fn page_leaves_a_passing_scenario_as_it_is() {
    let file: Json = serde_json::from_str(&canonical_json(CATALOGUE[0].text)).expect("JSON");
    assert_eq!(save(file.clone()), file);
}

#[test]
fn scenario_in_which_nothing_succeeds_is_not_saved() {
    let dir = TestDir::new();
    let new =
        |duration| dir.anachron(&format!("new a --strategy raft --operations 2 --duration {duration}")).run();
    new("1ms").assert_code(2).assert_stderr_has("would not pass `catalogue`");
    assert!(!dir.path().join("a.json").exists());
    new("2s").assert_code(0);
    dir.anachron("catalogue a.json --max-seeds 2").run().assert_code(0);
}

mod slow {
    use super::*;

    #[test]
    fn shrunk_failure_of_any_search_passes() {
        const NOTHING_TO_SHRINK: i32 = 5;
        const SUBJECTS: [&str; 9] = [
            "--strategy lamport --jitter 8ms --operations 10",
            "--strategy abd --inject-bug abd-writer-skips-query --jitter 8ms --operations 10",
            "--strategy raft --faults partition --set strategy.options.heartbeat_interval=2s --loss 60% --operations 10",
            "--strategy lamport --chaos",
            "--strategy abd --inject-bug abd-writer-skips-query --chaos",
            "--strategy raft --inject-bug raft-half-is-majority --nodes 4 --chaos",
            "swarm-abd-SEED+abd-writer-skips-query",
            "swarm-raft-read-index-SEED+raft-no-no-op",
            "full-raft-log-SEED+raft-vote-not-persisted",
        ];
        let mut saved = 0;
        for seed in seeds(3 * SUBJECTS.len() as u64) {
            let mut random = Random(seed);
            let run = random.below(60).to_string();
            let subject =
                SUBJECTS[usize::try_from(seed).expect("a small seed") % SUBJECTS.len()].replace("SEED", &run);
            let command =
                format!("shrink {subject} --seed {run} --max-runs {} --out s.json", random.choose(&[3, 30]));

            let dir = TestDir::new();
            let output = dir.anachron(&command).run();
            if output.code != NOTHING_TO_SHRINK {
                output.assert_code(0);
                assert_passes(&dir, "s.json", &command);
                saved += 1;
            }
        }
        assert!(saved >= 8, "only {saved} runs failed");
    }

    #[test]
    fn scenario_from_the_page_passes() {
        let mut completed = 0;
        for seed in seeds(8) {
            let edited = edited_in_page(&mut Random(seed));
            let saved = save(edited.clone());
            completed += usize::from(saved != edited);

            let dir = TestDir::new();
            dir.write("edited.json", edited.to_string()).write("saved.json", saved.to_string());
            assert_passes(&dir, "saved.json", &format!("seed {seed}"));
            assert_eq!(fingerprint(&dir, "saved.json"), fingerprint(&dir, "edited.json"), "seed {seed}");
        }
        assert!(completed >= 2, "only {completed} scenarios needed a change");
    }
}
