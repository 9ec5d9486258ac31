//! A saved case states its checks and its failure, so that only its contents decide its result.

use std::fs::{self, File};
use std::time::{Duration, SystemTime};

use anachron::Scenario;
use serde_json::{Value as Json, json};

use super::record;
use crate::harness::{TestDir, cases};

/// The options that select each generator. The one with `--nodes` draws runs around a user's own values.
const GENERATORS: [&str; 5] =
    ["--generator full", "--generator swarm", "--chaos=3 --nodes 3", "--generator classic", "--chaos=3"];

/// An ordinary ID, and one of each form from which an earlier release derived checks.
const IDS: [&str; 7] = [
    "my-regression",
    "campaign-raft-log",
    "full-abd-0",
    "swarm-raft-log-3-reduced",
    "full-raft-log-0-smallest",
    "chaos1-abd-1",
    "drawn-raft-log-2",
];

/// Returns the exit codes of `run` and `catalogue --strict` for a file, and what `run` finds.
fn results(dir: &TestDir, file: &str) -> Json {
    let run = dir.anachron(&format!("run {file} --output jsonl")).run();
    let catalogue = dir.anachron(&format!("catalogue {file} --strict")).run();
    let mut fields = record(&run, "run");
    fields.as_object_mut().unwrap().retain(|name, _| name != "scenario" && name != "replay");
    json!({"run": run.code, "catalogue": catalogue.code, "record": fields})
}

/// Copies a case with another ID, name, directory, date and line ends, which `seed` chooses. Returns the path of the copy.
fn disguise(dir: &TestDir, case: &Json, seed: usize) -> String {
    let mut copy = case.clone();
    copy["id"] = json!(IDS[seed % IDS.len()]);
    let line_end = ["\r\n", "\n"][seed % 2];
    let text = serde_json::to_string_pretty(&copy).unwrap().replace('\n', line_end);

    let path = format!("moved-{seed}/{}.json", IDS[(seed / 2 + 3) % IDS.len()]);
    fs::create_dir_all(dir.path().join(format!("moved-{seed}"))).unwrap();
    dir.write(&path, text);
    let date = SystemTime::UNIX_EPOCH + Duration::from_secs(400_000_000 * (1 + seed as u64 % 6));
    File::options().write(true).open(dir.path().join(&path)).unwrap().set_modified(date).unwrap();
    path
}

/// Checks a case whose failure is due to an injected bug.
fn check_case(dir: &TestDir, file: &str, seed: usize) {
    let text = dir.read(file);
    let case: Json = serde_json::from_str(&text).unwrap();
    assert!(case["checks"]["against"].is_string(), "{text}");
    let expected = results(dir, file);
    assert!(expected["run"] == 1 || expected["run"] == 6, "{expected}\n{text}");
    assert_eq!(expected["catalogue"], 0, "{text}");

    for seed in [0, seed + 1, seed + 4] {
        let copy = disguise(dir, &case, seed);
        assert_eq!(results(dir, &copy), expected, "{}", dir.read(&copy));
    }

    let mut fixed = Scenario::parse(&text).unwrap();
    fixed.variants[0].strategy.weakenings.clear();
    dir.write("fixed.json", fixed.to_json().unwrap());
    dir.anachron("run fixed.json").run().assert_code(0);
    dir.anachron("catalogue fixed.json").run().assert_code(1);
}

#[test]
fn the_id_of_an_older_case_still_implies_its_checks() {
    for (run, id) in [
        ("full-raft-log-0+raft-vote-not-persisted --seed 0", "full-raft-log-0-smallest"),
        ("swarm-raft-read-index-4+raft-no-no-op --seed 4", "swarm-raft-read-index-4-reduced"),
    ] {
        let dir = TestDir::new();
        dir.anachron(&format!("shrink {run} --max-runs 10 --threads 1 --out {id}.json")).run().assert_code(0);
        let expected = results(&dir, &format!("{id}.json"));
        assert_eq!(expected["run"], 6);

        let mut older: Json = serde_json::from_str(&dir.read(&format!("{id}.json"))).unwrap();
        older.as_object_mut().unwrap().remove("checks").unwrap();
        dir.write("older.json", older.to_string());
        assert_eq!(results(&dir, "older.json"), expected);
    }
}

#[test]
fn checks_that_would_not_apply_are_refused() {
    for (checks, message) in [
        (json!({"faults_end": "1s"}), "missing field `mode`"),
        (json!({"mode": "abd"}), "missing field `faults_end`"),
        (json!({"against": "expect", "mode": "abd"}), "`mode` does not apply"),
        (json!({"against": "mode", "mode": "abd", "require": ["catch-up"]}), "\"catch-up\" does not apply"),
        (json!({"against": "mode", "mode": "abc"}), "unknown mode `abc`"),
    ] {
        let clients = json!([{"name": "A", "workload": {"operations": 2}}]);
        let dir = TestDir::new();
        dir.write("s.json", json!({"strategy": "abd", "clients": clients, "checks": checks}).to_string());
        dir.anachron("run s.json").run().assert_code(2).assert_stderr_has(message);
    }
}

#[test]
fn a_lost_write_is_found_whatever_the_initial_value() {
    let options = json!({"versions": "lamport", "n": 2, "r": 1, "w": 2, "quorums": "sloppy", "hint_after": "20ms",
        "gossip_interval": "50ms"});
    let scenario = json!({
        "engine": 4,
        "cluster": {"nodes": 3, "disk": {"nodes": {"n1": {"sync": "50ms"}, "n2": {"sync": "50ms"}}}},
        "strategy": {"name": "leaderless", "options": options},
        "clients": [{"name": "A", "node": "n3", "operations": [{"at": "1ms", "f": "read"}, {"at": "10ms", "f": "write", "arg": 1}]}],
        "faults": [{"at": "30ms", "until": "100ms", "crash-all": {"unsynced": "lose"}}],
        "duration": "200ms",
        "checks": {"mode": "leaderless-siblings", "faults_end": "100ms"},
    });
    let dir = TestDir::new();
    dir.write("s.json", scenario.to_string());
    for initial in ["null", "0", "7"] {
        let run = format!("run s.json --set initial={initial}");
        dir.anachron(&run).run().assert_code(0);
        let buggy = dir.anachron(&format!("{run} --inject-bug leaderless-ack-before-sync")).run();
        buggy.assert_code(1).assert_stdout_has("Write Durability");
    }
}

#[test]
fn every_campaign_prints_the_same_columns() {
    let dir = TestDir::new();
    for subject in ["abd", "abd --chaos", "--strategy abd --chaos --nodes 3"] {
        let output = dir.anachron(&format!("campaign {subject} --seed-count 2")).run().assert_code(0);
        let heading = output.stdout.lines().find(|line| line.contains("  seeds  ")).unwrap();
        let columns: Vec<&str> = heading.split_whitespace().skip(1).collect();
        assert_eq!(columns, ["seeds", "result"]);
    }
}

mod slow {
    use super::*;

    #[test]
    fn only_its_contents_decide_the_result_of_a_case_from_any_generator() {
        let mut checked = 0;
        // Saving a case takes seconds. The sample of the journeys has the other generators.
        let generators = cases(&GENERATORS[..3], &GENERATORS);
        for generator in generators {
            let dir = TestDir::new();
            let search =
                "campaign abd --inject-bug abd-writer-skips-query --seeds 0..40 --fail-fast --cases cases";
            dir.anachron(&format!("{search} {generator}")).run().assert_code(1);
            for entry in fs::read_dir(dir.path().join("cases")).unwrap() {
                check_case(&dir, &format!("cases/{}", entry.unwrap().file_name().display()), checked);
                checked += 1;
            }
        }
        assert_eq!(checked, generators.len());
    }

    #[test]
    fn a_shrunk_case_keeps_the_check_that_only_a_campaign_applies() {
        // These break a promise, stall after healing, and violate an invariant in a mode that is not linearizable.
        let runs = [
            "full-raft-log-0+raft-vote-not-persisted --seed 0",
            "swarm-raft-log-46+raft-vote-not-persisted --seed 46",
            "--strategy raft --inject-bug raft-vote-not-persisted --chaos --seed 4",
            "swarm-raft-read-index-4+raft-no-no-op --seed 4",
            "full-leaderless-siblings-56+vv-actor-reuse --seed 56",
        ];
        for (seed, run) in runs.into_iter().enumerate() {
            let dir = TestDir::new();
            dir.anachron(&format!("shrink {run} --max-runs 40 --threads 1 --out case.json"))
                .run()
                .assert_code(0);
            check_case(&dir, "case.json", seed);
        }
    }
}
