//! Formats trace events for `run --trace FILE`: `{"v":1,"kind":"event","at_ns":…,"step":…,"what":…,…}`.
//!
//! Every event has those fields. The others depend on `what`:
//!
//! | `what` | fields |
//! |---|---|
//! | `call` | `client`, `operation` (its index in the history), `key`, `f`, `arg` |
//! | `return` | `client`, `operation`, `outcome` (`ok`, `fail`, `unknown`), `ret` |
//! | `sent` | `message` (its ID; a duplicate gets a new one), `from`, `to`, `label` (a description), `type` (such as `AppendEntries`), `operations` (those that it requests or responds to), `carries` (structured data) |
//! | `delivered` | `message` |
//! | `lost` | `message`, `why` |
//! | `timer`, `appended`, `operator` | `node`, `label` |
//! | `synced` | `node`, `records` (the position up to which the journal is durable) |
//! | `crashed` | `node`, `lost_records` |
//! | `booted` | `node`, `boot` (1 for the first boot) |
//! | `paused`, `resumed` | `node` |
//! | `role` | `node`, `role`, `term`, `commit`, `leads` (true for a role, such as leader, that at most one node may have in a term) |
//! | `applied` | `node`, `changes` (the number of replicated updates applied), `digest` |
//! | `facts` | `node`, `changed` (other state as text, by name; `log` is the last new entry, and `null` marks a removed property), `state` (the same changes as structured data) |
//! | `note` | `node`, `text` |
//! | `broken` | `node`, `invariant` (the violated invariant), `text` (what the node observed) |
//! | `fault-begins` | `fault` (its index in the schedule), `label`, `nodes`, `separates` (the nodes that it isolates from the rest), `cuts` (the directed links that it takes down) |
//! | `fault-ends` | `fault` |
//!
//! Structured data is a list of objects. Each has a `property` (`value`, `entry`, `voted for`, …), a `key`,
//! `index` or `of` if the property needs one, and either `is` (a value or an object) or `"gone":true`. For
//! example, a stored value is `{"property":"value","key":"x","is":5}` or, with timestamps or siblings,
//! `"is":[{"value":5,"at":"3@n1"}]`.
//!
//! Nodes and clients have the names from the scenario. Times are in nanoseconds of virtual time, not of a
//! node's local clock, and `step` counts the events taken from the queue. The liveness probes at the end of a
//! run have indices after the last operation of the history.

use std::borrow::Cow;

use anachron_history::History;
use anachron_node::{Naming, Property};
use anachron_trace::{Endpoint, Event, EventKind};
use anachron_vocabulary::{NodeId, Operation, Outcome};
use serde_json::{Value as Json, json};

use super::state::property_to_json;
use super::{argument_and_result, ids, line, merge_fields, outcome_name};
use crate::describe::{Names, with_node_names};

/// Formats an `event` record. `history` and `nodes` supply the names of clients, keys and nodes.
pub fn event(history: &History, nodes: &[String], event: &Event) -> String {
    let names = Names::new(history, |node: NodeId| nodes.get(node.index()).map(String::as_str));
    let (kind, details) = event_fields(&names, &event.what);
    let fields = json!({ "at_ns": event.time.0, "step": event.step, "what": kind });
    line("event", merge_fields(fields, details))
}

fn endpoint_name(names: &dyn Naming, endpoint: Endpoint) -> Cow<'_, str> {
    match endpoint {
        Endpoint::Node(node) => names.node(node),
        Endpoint::Client(client) => names.client(client),
    }
}

/// Returns the `what` value of an event and its specific fields.
fn event_fields(names: &dyn Naming, kind: &EventKind) -> (&'static str, Json) {
    let rename_nodes = |text: &str| with_node_names(text, names);
    let labelled = |node, label: &str| json!({ "node": names.node(node), "label": label });
    let node_only = |node| json!({ "node": names.node(node) });
    match kind {
        EventKind::Call { client, id, key, operation } => {
            let (arg, _) = argument_and_result(operation, &Outcome::Unknown);
            let fields = json!({
                "client": names.client(*client),
                "operation": id.0,
                "key": names.key(*key),
                "f": operation.name(),
                "arg": arg,
            });
            ("call", fields)
        }
        EventKind::Return { client, id, outcome } => {
            // The result does not depend on the operation.
            let (_, ret) = argument_and_result(&Operation::Read, outcome);
            let fields = json!({
                "client": names.client(*client),
                "operation": id.0,
                "outcome": outcome_name(outcome),
                "ret": ret,
            });
            ("return", fields)
        }
        EventKind::Sent { message, from, to, label, summary, operations } => {
            let fields = json!({
                "message": message.0,
                "from": endpoint_name(names, *from),
                "to": endpoint_name(names, *to),
                "label": rename_nodes(label),
                "type": summary.kind,
                "operations": ids(operations),
                "carries": summary.carries.iter().map(|(property, datum)| property_to_json(names, *property, Some(datum))).collect::<Json>(),
            });
            ("sent", fields)
        }
        EventKind::Delivered { message } => ("delivered", json!({ "message": message.0 })),
        EventKind::Lost { message, why: reason } => {
            ("lost", json!({ "message": message.0, "why": reason.to_string() }))
        }
        EventKind::Timer { node, label } => ("timer", labelled(*node, &rename_nodes(label))),
        EventKind::Appended { node, label } => ("appended", labelled(*node, &rename_nodes(label))),
        EventKind::Operator { node, label, .. } => ("operator", labelled(*node, label)),
        EventKind::Synced { node, records } => {
            ("synced", json!({ "node": names.node(*node), "records": records }))
        }
        EventKind::Crashed { node, lost_records } => {
            ("crashed", json!({ "node": names.node(*node), "lost_records": lost_records }))
        }
        EventKind::Booted { node, boot } => ("booted", json!({ "node": names.node(*node), "boot": boot })),
        EventKind::Paused { node } => ("paused", node_only(*node)),
        EventKind::Resumed { node } => ("resumed", node_only(*node)),
        EventKind::Role { node, role, term, commit, leads } => {
            let fields = json!({ "node": names.node(*node), "role": role, "term": term, "commit": commit, "leads": leads });
            ("role", fields)
        }
        EventKind::Applied { node, changes, digest } => {
            let digest = format!("{digest:016x}");
            ("applied", json!({ "node": names.node(*node), "changes": changes, "digest": digest }))
        }
        EventKind::StepFact { node, fact } => {
            let (property, datum) = fact.clone().into_property();
            ("step-fact", merge_fields(property_to_json(names, property, Some(&datum)), node_only(*node)))
        }
        EventKind::Facts { node, changed } => {
            let mut facts = serde_json::Map::new();
            for (property, datum) in changed {
                let text = datum.as_ref().map(|datum| datum.format(names));
                // The text form includes only the last new log entry.
                if let Property::Entry(index) = property {
                    let last = facts.entry("log").or_insert(Json::Null);
                    *last = text.map_or_else(|| last.take(), |text| json!(format!("{index}: {text}")));
                } else {
                    facts.insert(property.format(names), json!(text));
                }
            }
            let state: Json = changed
                .iter()
                .map(|(property, datum)| property_to_json(names, *property, datum.as_ref()))
                .collect();
            ("facts", json!({ "node": names.node(*node), "changed": facts, "state": state }))
        }
        EventKind::Note { node, text } => {
            ("note", json!({ "node": names.node(*node), "text": rename_nodes(text) }))
        }
        EventKind::Broken { node, invariant, text, .. } => (
            "broken",
            json!({ "node": names.node(*node), "invariant": invariant, "text": rename_nodes(text) }),
        ),
        EventKind::FaultBegins { fault, label, nodes, separates, cuts } => {
            let [nodes, separates] = [nodes, separates]
                .map(|nodes| nodes.iter().map(|&node| names.node(node)).collect::<Vec<_>>());
            let cuts: Vec<_> = cuts.iter().map(|&(from, to)| [names.node(from), names.node(to)]).collect();
            let fields = json!({
                "fault": fault, "label": label, "nodes": nodes, "separates": separates, "cuts": cuts,
            });
            ("fault-begins", fields)
        }
        EventKind::FaultEnds { fault } => ("fault-ends", json!({ "fault": fault })),
    }
}
