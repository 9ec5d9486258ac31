//! A workload with a `sequence` repeats its operations in order.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value as Json, json};

use super::figures::{Random, number, records};
use crate::harness::TestDir;

fn scenario(workload: &Json) -> String {
    json!({"strategy": "raft", "duration": "3s", "clients": [{"name": "c", "count": 2, "workload": workload}]}).to_string()
}

#[test]
fn every_stream_repeats_the_sequence_with_one_key_per_round() {
    let dir = TestDir::new();
    for seed in 0..9 {
        let mut random = Random::new(seed);
        let sequence: Vec<&str> =
            (0..2 + random.below(3)).map(|_| ["read", "write", "cas"][random.below(3)]).collect();
        let mut workload = json!({"operations": 24, "keys": 9, "sequence": sequence});
        if seed % 3 == 1 {
            workload["rate"] = json!(100);
        }
        dir.write("s.json", scenario(&workload));
        let chaos = if seed % 3 == 2 { "--chaos" } else { "" };
        let output = dir.anachron(&format!("run s.json --seed {seed} {chaos} --output jsonl")).run();

        let mut by_stream: BTreeMap<String, Vec<Json>> = BTreeMap::new();
        for operation in output.json_objects().into_iter().filter(|record| record["kind"] == "operation") {
            by_stream
                .entry(operation["client"].as_str().expect("a name").to_owned())
                .or_default()
                .push(operation);
        }
        by_stream.retain(|name, _| name.starts_with("c1") || name.starts_with("c2"));
        let mut keys = BTreeSet::new();
        for round in by_stream.values().flat_map(|operations| operations.chunks(sequence.len())) {
            let kinds: Vec<&str> = round.iter().filter_map(|operation| operation["f"].as_str()).collect();
            assert_eq!(kinds, sequence[..round.len()], "seed {seed}");
            assert!(round.iter().all(|operation| operation["key"] == round[0]["key"]), "seed {seed}");
            keys.insert(round[0]["key"].to_string());
        }
        assert!(keys.len() > 1, "seed {seed}: {}", output.stderr);
    }
}

#[test]
fn invalid_sequences_are_refused() {
    let dir = TestDir::new();
    for (fields, options, message) in [
        (json!({"operations": 4, "sequence": []}), "", "at least one operation"),
        (json!({"operations": 4, "sequence": ["raed"]}), "", "did you mean `read`"),
        (json!({"operations": 4, "sequence": ["read"], "mix": {"read": 1}}), "", "found both"),
        (json!({"operations": 4, "sequence": ["cas"]}), "--set model=register", "cannot generate `cas`"),
        (json!({"operations": 4, "sequence": ["acquire", "release"]}), "", "its own order"),
    ] {
        dir.write("s.json", scenario(&fields));
        dir.anachron(&format!("run s.json {options}")).run().assert_code(2).assert_stderr_has(message);
    }
}

/// Almeida et al. (2014): if two clients take turns, per-server vectors keep every write, and dotted ones keep two.
#[test]
fn siblings_grow_with_the_writes_unless_versions_are_dotted() {
    let dir = TestDir::new();
    dir.write("s.json", include_str!("../../../../../docs/sweeps/siblings.json"));
    dir.anachron(
        "sweep s.json --vary clients.*.workload.operations=4,30 --metric siblings.max --seed 0 --plot p.svg",
    )
    .run();
    let siblings: Vec<f64> =
        records(&dir, "siblings.max").iter().map(|record| number(record, "value")).collect();
    assert_eq!(siblings, [4.0, 30.0, 2.0, 2.0]);

    dir.anachron("sweep s.json --variant server --metric every-1s:siblings.max --seed 0 --plot p.svg").run();
    let [first, second] = ["0s..1s", "1s..2s"]
        .map(|window| number(&records(&dir, &format!("{window}:siblings.max"))[0], "value"));
    assert!(1.0 < first && first < second && second < 100.0, "{first}, {second}");
}
