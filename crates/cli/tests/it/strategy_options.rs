//! The options of the built-in strategies, and what follows from them.

mod false_alarms;
mod other_names;
mod situations;

use crate::harness::TestDir;

#[test]
fn kafka_rule_lets_an_unclean_election_lose_a_write() {
    let scenario = r#"{
      "cluster": {"nodes": 4},
      "strategy": {"name": "in-sync-replicas", "injected_bugs": ["isr-unclean-election"]},
      "clients": [
        {"name": "A", "timeout": "1s", "operations": [{"at": "1s", "f": "write", "arg": 1}]},
        {"name": "B", "node": "n2", "operations": [{"at": "4s", "f": "read"}]}
      ],
      "faults": [{"at": "500ms", "partition": [["n1"], ["n2", "n3"]]}, {"at": "3s", "isolate": "n1"}]
    }"#;
    let dir = TestDir::new();
    dir.write("s.json", scenario);
    let kafka = "run s.json --set strategy.options.shrink_rule=kafka";
    dir.anachron("run s.json").run().assert_code(0);
    dir.anachron(kafka).run().assert_code(1);
    dir.anachron(&format!("{kafka} --set strategy.options.min_in_sync=2")).run().assert_code(0);
}

#[test]
fn quorum_and_all_count_the_replicas_of_a_key() {
    let dir = TestDir::new();
    let fingerprint = |options: &str| {
        let common = r#""cluster": {"nodes": 6, "network": {"latency": {"exponential": {"mean": "2ms"}}}},
            "clients": [{"name": "A", "workload": {"operations": 20}}]"#;
        dir.write(
            "s.json",
            format!(r#"{{{common}, "strategy": {{"name": "lamport", "options": {options}}}}}"#),
        );
        dir.anachron("run s.json").run().find_line("Replay").to_owned()
    };
    assert_eq!(fingerprint(r#"{"r": "quorum", "w": "all"}"#), fingerprint(r#"{"r": 4, "w": 6}"#));
    assert_eq!(
        fingerprint(r#"{"n": 3, "r": "all", "w": "quorum"}"#),
        fingerprint(r#"{"n": 3, "r": 3, "w": 2}"#)
    );
    assert_ne!(fingerprint(r#"{"r": "quorum", "w": "all"}"#), fingerprint(r#"{"r": 3, "w": 6}"#));
}
