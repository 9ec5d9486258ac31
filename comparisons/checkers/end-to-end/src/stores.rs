//! Turns the reads and writes of registers into the history of a store with revisions and a watch on every key.
//!
//! Each function takes the operations in the order of their effects, and the positions of those that a rollback lost.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use serde_json::{Value, json};

use crate::history::Line;

/// Returns a history for the `watch` model. The watch skips the lost writes.
pub fn watch(lines: &[Line<'_>], lost: &Range<usize>) -> Vec<Value> {
    let (mut history, mut events) = (Vec::new(), Vec::new());
    for (position, line) in lines.iter().enumerate() {
        let (key, revision) = (format!("k{}", line.key), position + 1);
        let mut operation = json!(line);
        operation["key"] = json!(key);
        if line.f == "write" {
            operation["revision"] = json!(revision);
            if !lost.contains(&position) {
                events.push(json!({"key": key, "value": line.arg, "revision": revision}));
            }
        }
        history.push(operation);
    }
    history.sort_by_key(|operation| operation["call"].as_i64());
    let end = lines.iter().filter_map(|line| line.returned).max();
    history.push(
        json!({"client": "watcher", "f": "watch", "arg": {"from": 1}, "ret": events, "call": 0, "return": end}),
    );
    history
}

/// Returns a report of etcd's robustness tests. The rollback also rewinds the revision.
pub fn etcd(lines: &[Line<'_>], lost: &Range<usize>) -> Vec<Value> {
    let (mut history, mut events) = (Vec::new(), Vec::new());
    let (mut revision, mut revision_by_value) = (1, BTreeMap::new());
    let mut keys = BTreeSet::new();
    for (position, line) in lines.iter().enumerate() {
        if position == lost.end {
            revision = 1 + events.len();
        }
        let key = format!("k{}", line.key);
        let (input, output) = if line.f == "write" {
            let value = json!({"Value": line.arg.to_string()});
            revision += 1;
            revision_by_value.insert(line.arg.as_i64(), revision);
            if !lost.contains(&position) {
                let is_new = keys.insert(line.key);
                events.push(
                    json!({"Type": "put-operation", "Key": key, "Value": value, "Revision": revision, "IsCreate": is_new}),
                );
            }
            let put = json!({"Type": "put-operation", "Put": {"Key": key, "Value": value}});
            (
                json!({"Type": "txn", "Txn": {"OperationsOnSuccess": [put]}}),
                json!({"Txn": {"Results": [{}]}, "Revision": revision}),
            )
        } else {
            let entry = |modified| json!({"Key": key, "Value": {"Value": line.ret.to_string()}, "ModRevision": modified});
            let entries: Vec<Value> =
                revision_by_value.get(&line.ret.as_i64()).map(entry).into_iter().collect();
            (
                json!({"Type": "range", "Range": {"Start": key}}),
                json!({"Range": {"Count": entries.len(), "KVs": entries}, "Revision": revision}),
            )
        };
        history.push(
            json!({"ClientId": line.client, "Input": input, "Output": output, "Call": line.call, "Return": line.returned}),
        );
    }
    history.sort_by_key(|operation| operation["Call"].as_i64());
    let end = lines.iter().filter_map(|line| line.returned).max();
    let response = json!({"Events": events, "Revision": revision, "Time": end});
    history.push(json!({"Request": {"Key": "", "WithPrefix": true, "Revision": 2}, "Responses": [response]}));
    history
}
