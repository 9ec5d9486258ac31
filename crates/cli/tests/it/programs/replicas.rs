//! The invariants of ABD and of primary-backup replication, checked against the states that nodes report.

use serde_json::{Value as Json, json};

use super::PYTHON;
use crate::harness::TestDir;

/// A node that plays its part of `script.json`, which lists times in milliseconds, nodes and the states that they report.
/// It answers each request after 50 ms, and a read with the value in `read.json`.
const NODE: &str = r"
import json, time
from runtime import Node
class Scripted(Node):
    def start(self):
        now = time.time() % 60
        for at, node, state in json.load(open('script.json')):
            if node == self.id:
                self.after(at / 1000 - now, lambda state=state: self.show(**state))
    def on_write(self, m):
        self.after(0.05, lambda: self.reply(m, {'type': 'write_ok'}))
    def on_read(self, m):
        self.after(0.05, lambda: self.reply(m, {'type': 'read_ok', 'value': json.load(open('read.json'))}))
Scripted().run()
";

/// Runs three nodes. A client writes the `values` to x at 100 ms, 200 ms and so on, and then reads the last. Asserts that the
/// test fails with `text` if that names an invariant, and that it passes with `text` otherwise.
#[track_caller]
fn assert_result(values: &[u64], script: &[Json], faults: &Json, text: &str) {
    let at = |index: usize| format!("{}ms", 100 * (index + 1));
    let write = |(index, value)| json!({ "at": at(index), "f": "write", "key": "x", "arg": value });
    let mut operations: Vec<Json> = values.iter().enumerate().map(write).collect();
    operations.push(json!({ "at": at(values.len()), "f": "read", "key": "x" }));
    let scenario = json!({
        "strategy": "program", "duration": "1s", "recovery": { "heal": false }, "faults": faults,
        "cluster": { "nodes": 3, "network": { "clients": { "latency": "0ms" } } },
        "clients": [{ "name": "c1", "node": "n2", "operations": operations }],
    });
    let dir = TestDir::new();
    dir.write("node.py", NODE).write("script.json", json!(script).to_string());
    dir.write("s.json", scenario.to_string()).write("read.json", json!(values.last()).to_string());
    let command = dir.anachron("test --no-store --lockstep --scenario s.json --bin").arg(&PYTHON);
    let runtime = concat!(env!("CARGO_MANIFEST_DIR"), "/../../assignments");
    let output = command.env("PYTHONPATH", runtime).arg("--").arg("-S").arg("node.py").run();
    let stdout = output.assert_code(if text.contains("violates") { 6 } else { 0 }).stdout;
    let unwrapped = stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(unwrapped.contains(text), "{unwrapped}");
    assert_eq!(unwrapped.contains("not checked"), text.contains("not checked"), "{unwrapped}");
}

/// Returns the reports of nodes, such as "12", that store a value.
fn stores(at: u64, nodes: &str, timestamp: &Json, value: u64) -> Vec<Json> {
    let state =
        json!({ "protocol": "abd", "registers": { "x": { "timestamp": timestamp, "value": value } } });
    nodes.chars().map(|node| json!([at, format!("n{node}"), state])).collect()
}

#[track_caller]
fn assert_abd(values: &[u64], script: &[Vec<Json>], text: &str) {
    assert_result(values, &script.concat(), &json!([]), text);
}

#[test]
fn abd_response_needs_a_majority() {
    let (first, second) = (json!([9, "n2"]), json!([10, "n1"]));
    let script =
        |at| [stores(120, "123", &first, 1), stores(220, "2", &second, 2), stores(at, "3", &second, 2)];
    assert_abd(&[1, 2], &script(240), "LINEARIZABLE");
    assert_abd(
        &[1, 2],
        &script(260),
        "write of 2 to key x is acknowledged, but no majority stores that write or a later one, which violates",
    );
    // An earlier write of the same value does not stand in for the latest.
    let repeated =
        [stores(120, "123", &json!(1), 1), stores(220, "13", &json!(2), 2), stores(320, "1", &json!(3), 1)];
    assert_abd(&[1, 2, 1], &repeated, "violates Majority Before Response");
}

#[test]
fn abd_timestamps_rise_and_are_unique() {
    let (low, high) = (json!([1, "n1"]), json!([1, "n2"]));
    let then = |nodes, timestamp| [stores(120, "12", &high, 1), stores(220, nodes, timestamp, 2)];
    assert_abd(
        &[1, 2],
        &then("2", &low),
        "n2 lowers its timestamp of key x, which violates Timestamp Monotonicity",
    );
    assert_abd(&[1, 2], &then("3", &high), "violates Timestamp Uniqueness");
    assert_abd(&[1, 2], &then("3", &low), "violates Timestamp Freshness");
}

#[test]
fn abd_timestamps_of_other_forms_raise_no_false_alarm() {
    let script = |first, second| [stores(120, "12", &first, 1), stores(220, "23", &second, 2)];
    assert_abd(&[1, 2], &script(json!("9-n1"), json!("10-n1")), "LINEARIZABLE");
    assert_abd(&[1, 2], &script(json!({ "counter": 2 }), json!({ "counter": 1 })), "were not checked");
}

#[test]
fn primary_backup_response_needs_every_node_that_is_up() {
    let state = |at: u64, node: &str, primary: &str, value: u64| json!([at, node, { "protocol": "primary-backup", "primary": primary, "store": { "x": value } }]);
    let first = ["n1", "n2", "n3"].map(|node| state(120, node, "n1", 1));
    let script = |rest: &[Json]| [&first[..], rest].concat();
    let (none, crash) = (json!([]), json!([{ "at": "200ms", "crash": "n1" }]));
    let lagging = script(&[state(220, "n1", "n1", 2), state(220, "n2", "n1", 2), state(260, "n3", "n1", 2)]);
    assert_result(&[1, 2], &lagging, &none, "n3 is up and does not have that write, which violates");
    let takeover = script(&[state(220, "n2", "n2", 2), state(230, "n3", "n2", 2)]);
    assert_result(&[1, 2], &takeover, &crash, "LINEARIZABLE");
    assert_result(
        &[1, 2],
        &takeover,
        &none,
        "while n1 is still up and the primary, which violates Single Primary",
    );
}
