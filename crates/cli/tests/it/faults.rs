//! The faults, delays and clocks that flags select.

use serde_json::{Value as Json, json};

use crate::harness::{TestDir, anachron};

const CACHE: &str = r#"{"engine": 4, "duration": "3s", "cluster": {"nodes": 1, "disk": {"sync": "50ms"}},
    "strategy": {"name": "single-leader", "options": {"durability": "acknowledge-then-sync"}},
    "clients": [{"name": "A", "workload": {"operations": 100, "think_time": "20ms"}}]}"#;

fn run(dir: &TestDir, arguments: &str) -> Json {
    let output = dir.anachron(&format!("run {arguments} --output jsonl")).run();
    output.json_objects().into_iter().find(|object| object["kind"] == "run").expect(&output.stderr)
}

#[test]
fn a_kill_keeps_the_writes_that_a_crash_loses() {
    let dir = TestDir::new();
    dir.write("cache.json", CACHE);
    for (faults, code) in
        [("crash", 1), ("kill", 0), ("leader-crash", 1), ("kill-leader", 0), ("client-pause", 0)]
    {
        dir.anachron(&format!("sweep cache.json --faults {faults} --seed-count 10 --strict"))
            .run()
            .assert_code(code);
    }
}

#[test]
fn a_clock_fault_counts_only_if_its_clock_is_read() {
    for (flags, is_read) in [
        ("raft --clock-skew 1s", false),
        ("lamport --clock-skew 1s", false),
        ("version-vectors --clock-skew 1s", false),
        ("total-order-raft --clock-skew 1s", false),
        ("lease-lock --clock-skew 1s", false),
        ("multi-leader-wall-clock --clock-skew 1us", true),
        ("redlock --clock-skew 1s", true),
        ("raft --clock-drift 1%", true),
    ] {
        let output =
            anachron(&format!("run --strategy {flags} --faults none --operations 10 --strict")).run();
        output.assert_code(if is_read { 0 } else { 5 });
    }
    let output =
        anachron("sweep --strategy raft,lamport --faults none --clock-skew 50ms --seed-count 1").run();
    assert!(!output.stderr.contains("viewstamped"), "{}", output.stderr);
}

#[test]
fn jitter_exposes_replication_lag() {
    let sweep = |flags: &str| anachron(&format!("sweep --faults none --seed-count 5 {flags}")).run();
    sweep("--strategy lamport").assert_code(0);
    sweep("--strategy abd --jitter 10ms").assert_code(0);
    let output = sweep("--strategy lamport --jitter 10ms").assert_code(1);
    anachron(output.find_line("Replay: ").rsplit("anachron ").next().unwrap()).run().assert_code(1);
}

#[test]
fn all_is_every_tolerated_fault() {
    let dir = TestDir::new();
    let types = anachron("list faults --output jsonl").run().json_objects();
    for (strategy, excluded) in [
        ("raft", "lying-sync slow-messages"),
        ("raft-lease", "clock-freeze lying-sync slow-messages"),
        ("viewstamped", "lying-sync crash-all slow-messages"),
    ] {
        dir.anachron(&format!("new {strategy} --strategy {strategy} --faults all")).run().assert_code(0);
        let file = dir.read(&format!("{strategy}.json"));
        let missing = types.iter().filter(|fault| !file.contains(&fault["name"].to_string()));
        assert_eq!(
            missing.map(|fault| fault["name"].as_str().unwrap()).collect::<Vec<_>>().join(" "),
            excluded
        );
        dir.anachron(&format!("sweep {strategy}.json --seed-count 10 --strict")).run().assert_code(0);
    }
}

#[test]
fn timeouts_leases_and_faults_share_a_time_scale() {
    for flags in [
        "lease-lock --latency 20ms --faults none",
        "raft --latency 200ms",
        "total-order-lamport-1978 --latency 250ms",
    ] {
        anachron(&format!("sweep --strategy {flags} --seed-count 3 --strict")).run().assert_code(0);
    }
}

#[test]
fn a_file_accepts_the_names_that_the_flag_does() {
    let dir = TestDir::new();
    let write = |name: &str, strategy: Json| {
        let clients = json!([{"name": "c", "workload": {"operations": 5}}]);
        dir.write(
            name,
            json!({"strategy": strategy, "cluster": {"nodes": ["a", "b", "d"]}, "clients": clients})
                .to_string(),
        );
    };
    write("other.json", json!("abd"));
    for name in ["version-vectors", "paxos", "raft-lease", "quorum", "primary-backup", "chain-replication"] {
        dir.anachron(&format!("new {name} --strategy {name} --operations 10")).run().assert_code(0);
        let mut file: Json =
            serde_json::from_str(&anachron_scenario::canonical_json(&dir.read(&format!("{name}.json"))))
                .unwrap();
        // Flags add this option to those of the mode.
        file["variants"][0]["strategy"]["options"].as_object_mut().unwrap().remove("pipelining");
        dir.write(&format!("{name}.json"), file.to_string());
        file["variants"][0]["strategy"] = name.into();
        dir.write("named.json", file.to_string());
        assert_eq!(
            run(&dir, "named.json")["fingerprint"],
            run(&dir, &format!("{name}.json"))["fingerprint"],
            "{name}"
        );
    }
    write("named.json", json!({"name": "quorum", "options": {"r": 1}}));
    let overridden = run(&dir, "other.json --strategy quorum --set strategy.options.r=1");
    assert_eq!(run(&dir, "named.json")["fingerprint"], overridden["fingerprint"]);
}

#[test]
fn reference_has_the_table_of_faults() {
    let code = |items: &Json| {
        items
            .as_array()
            .unwrap()
            .iter()
            .map(|item| format!("`{}`", item.as_str().unwrap()))
            .collect::<Vec<_>>()
            .join(", ")
    };
    let header = "| Type | Targets | Parameters | Effect |\n|---|---|---|---|\n";
    let mut rows = Vec::new();
    for fault in anachron("list faults --output jsonl").run().json_objects() {
        let [name, targets, summary] =
            ["name", "targets", "summary"].map(|field| fault[field].as_str().unwrap());
        rows.push(format!("| `{name}` | {targets} | {} | {summary} |", code(&fault["parameters"])));
    }
    rows.sort();
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/scenarios.md");
    let text = std::fs::read_to_string(path).unwrap();
    let (before, rest) = text.split_once(header).unwrap();
    let (_, after) = rest.split_once("\n\n").unwrap();
    expect_test::expect_file![path].assert_eq(&format!("{before}{header}{}\n\n{after}", rows.join("\n")));
}

#[test]
fn drift_breaks_a_lease_but_not_a_read_index() {
    let sweep = |mode: &str| {
        anachron(&format!(
            "sweep --strategy {mode} --clock-drift 80% --faults leader-isolate --seed-count 60 -v"
        ))
        .run()
    };
    sweep("raft-lease").assert_code(1).assert_stdout_has("stale-read");
    sweep("raft-read-index").assert_code(0);
}

mod slow {
    use super::*;

    #[test]
    fn quorum_availability_is_binomial() {
        let output = anachron("reproduce availability --seeds 6").run().assert_code(0);
        assert_eq!(output.stdout.matches(": agrees").count(), 9, "{}", output.stdout);
    }
}
