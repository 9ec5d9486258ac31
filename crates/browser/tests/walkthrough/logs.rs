//! What the playground's captions say about a node's log and disk.

use serde_json::{Value as Json, json};

/// Plays a write at 1 s under some faults, and returns every caption and decision.
fn narrate(strategy: &Json, faults: &Json) -> String {
    let scenario = json!({
        "model": "register", "initial": 0, "duration": "2s", "afterwards": { "heal": false },
        "cluster": { "nodes": if strategy["name"] == "chain" { 4 } else { 3 }, "network": { "latency": "10ms" } },
        "clients": [{ "name": "Ann", "operations": [{ "at": "1s", "f": "write", "arg": 1, "node": "n1" }] }],
        "variants": [{ "name": "only", "strategy": strategy, "expect": { "verdict": "linearizable" } }],
        "faults": faults,
    });
    let request = json!({ "do": "play", "story": scenario.to_string() }).to_string();
    let played: Json =
        serde_json::from_slice(&anachron_browser::handle_request(request.as_bytes()).unwrap()).unwrap();
    format!("{} {}", played["decisions"], played["captions"])
}

#[test]
fn a_restart_discards_a_broadcast_only_with_the_disk() {
    for protocol in ["sequencer", "lamport-1978", "raft", "multi-paxos"] {
        let strategy = json!({ "name": "total-order", "options": { "protocol": protocol } });
        for (wipe, discards) in [(false, 0), (true, 3)] {
            let crash = json!({ "nodes": ["n1", "n2", "n3"], "restart": "1.6s", "wipe": wipe });
            let text = narrate(&strategy, &json!([{ "at": "1.5s", "crash": crash }]));
            assert_eq!(text.matches("discards the acknowledged").count(), discards, "{protocol}: {text}");
            assert!(!text.contains("from its log"), "{protocol}: {text}");
        }
    }
}

#[test]
fn a_follower_does_not_commit_before_its_leader() {
    let cut = json!([{ "at": "990ms", "cut": { "from": "n1", "to": "n3", "both_ways": true } }]);
    let text =
        narrate(&json!({ "name": "single-leader", "options": { "replication": "synchronous" } }), &cut);
    assert!(text.contains("applies entry 1") && !text.contains("commits entr"), "{text}");
    let text = narrate(&json!({ "name": "raft" }), &json!([]));
    assert!(text.contains("commits entr") && !text.contains("applies entr"), "{text}");
}

#[test]
fn a_restarted_node_reloads_its_entries() {
    let crash = json!([{ "at": "1.5s", "crash": { "nodes": "n2", "restart": "1.501s" } }]);
    let text = narrate(&json!({ "name": "chain" }), &crash);
    assert!(text.contains("reloads entry 1"), "{text}");
}
