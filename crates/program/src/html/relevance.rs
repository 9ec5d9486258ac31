//! Selects the messages that explain a counterexample.

use std::collections::BTreeSet;

use anachron_history::History;
use anachron_report::jsonl::json_value;
use anachron_sorted::{SortedMap, SortedSet};
use anachron_vocabulary::{Operation, OperationId, Outcome, Reply, Value, VirtualTime};
use serde_json::Value as Json;

use crate::runtime::{JournalEntry, causal_messages};

/// The number of copies of a write that are selected at the start and at the end of its transmissions on a link.
const COPIES_AT_EACH_END: usize = 2;

/// Returns the indices of the messages that caused the responses to `operations`, that spread `value`, or that replicated a
/// value that those operations wrote or read.
pub(super) fn relevant_messages(
    journal: &[JournalEntry],
    history: &History,
    operations: &[OperationId],
    value: Option<&Value>,
) -> BTreeSet<usize> {
    let mut selected: BTreeSet<usize> = causal_messages(journal, operations, value).into_iter().collect();
    let records = || operations.iter().map(|&id| history.record(id));
    let end = records().map(|record| record.end.unwrap_or(record.call).0).max().unwrap_or(0);
    let values = records().filter_map(|record| match (&record.operation, &record.outcome) {
        (Operation::Write(value) | Operation::CompareAndSet { new: value, .. }, _)
        | (Operation::Read, Outcome::Ok(Reply::Value(value @ (Value::Integer(_) | Value::Text(_))))) => {
            Some((history.key_name(record.key), value))
        }
        _ => None,
    });
    for (key, value) in values.collect::<SortedSet<_>>() {
        selected.extend(copies(journal, key, &json_value(value), VirtualTime(end.unsigned_abs())));
    }
    selected
}

/// Returns the first and last delivered copies of a write on each link, and the first lost one. A receiver may reject
/// the first copies, and a later one may overwrite something else.
fn copies(journal: &[JournalEntry], key: &str, value: &Json, until: VirtualTime) -> Vec<usize> {
    let text = value.to_string();
    let mut links: SortedMap<_, Vec<usize>> = SortedMap::new();
    for (index, entry) in journal.iter().enumerate().take_while(|(_, entry)| entry.sent <= until) {
        let is_copy = || serde_json::from_str(&entry.body).is_ok_and(|body| holds(&body, key, value));
        if entry.trace_id.is_some() && entry.body.contains(&text) && entry.body.contains(key) && is_copy() {
            links.entry((&entry.sender, &entry.dest, entry.received.is_some())).or_default().push(index);
        }
    }
    let ends = links.into_iter().flat_map(|((.., is_delivered), mut indices)| {
        let count = indices.len();
        match is_delivered {
            true if count > 2 * COPIES_AT_EACH_END => {
                drop(indices.drain(COPIES_AT_EACH_END..count - COPIES_AT_EACH_END));
            }
            true => {}
            false => indices.truncate(1),
        }
        indices
    });
    ends.collect()
}

/// Returns whether `json` maps the key to the value, or has both in one object or array.
fn holds(json: &Json, key: &str, value: &Json) -> bool {
    let items: Vec<&Json> = match json {
        Json::Object(fields) if fields.get(key) == Some(value) => return true,
        Json::Object(fields) => {
            let is_data = |name: &str| !matches!(name, "msg_id" | "in_reply_to" | "term");
            fields.iter().filter(|(name, _)| is_data(name)).map(|(_, field)| field).collect()
        }
        Json::Array(items) => items.iter().collect(),
        _ => return false,
    };
    let is_key = |item: &&Json| {
        item.as_str() == Some(key) || item.as_i64().is_some_and(|item| key.parse() == Ok(item))
    };
    let has_value_beside =
        |position| items.iter().enumerate().any(|(other, item)| other != position && *item == value);
    items.iter().position(is_key).is_some_and(has_value_beside)
        || items.iter().any(|item| holds(item, key, value))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::holds;

    #[test]
    fn a_write_needs_its_key_and_value_side_by_side() {
        let is_copy = |body| holds(&body, "3", &json!(3));
        assert!(is_copy(json!({ "entries": [{ "body": { "key": 3, "value": 3 } }] })));
        assert!(is_copy(json!({ "store": { "3": 3 } })) && is_copy(json!({ "log": [["w", 3, 3]] })));
        assert!(!is_copy(json!({ "commit": 3, "entries": [{ "key": 3, "value": 4, "msg_id": 3 }] })));
    }
}
