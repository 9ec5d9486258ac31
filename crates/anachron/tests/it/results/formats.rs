//! Writes a sequential history in each supported format.

use serde_json::{Value as Json, json};

use super::stores::Op;

pub(crate) const FORMATS: [&str; 10] =
    ["jsonl", "split", "porcupine", "porcupine-events", "csv", "json-events", "edn", "log", "plume", "dbcop"];

fn verb(op: &Op) -> &str {
    op.f.split('/').next().unwrap()
}

/// Adds the operation's condition to a request.
fn conditional(op: &Op, mut request: Json) -> Json {
    if let Some(tag) = &op.if_match {
        request["headers"] = json!({ "If-Match": tag });
    }
    request
}

pub(crate) fn json_line(op: &Op, client: usize, call: usize, end: Option<usize>) -> String {
    let line = json!({ "client": client, "f": verb(op), "key": op.key, "arg": op.arg, "ret": op.ret, "call": call, "return": end, "node": "n1", "latency_ms": 3 });
    conditional(op, line).to_string()
}

fn edn(value: &Json) -> String {
    value.to_string().replace("null", "nil")
}

/// Returns the history as text, or `None` if the format cannot express it.
pub(crate) fn write(format: &str, ops: &[Op]) -> Option<String> {
    let lines: Option<Vec<String>> =
        ops.iter().enumerate().map(|(index, op)| write_operation(format, index, op)).collect();
    Some(match format {
        "csv" => format!("client,op,key,value,if_match,result,start,end\n{}\n", lines?.join("\n")),
        "dbcop" => format!("[[{}]]", lines?.join(",")),
        _ => lines?.join("\n") + "\n",
    })
}

fn write_operation(format: &str, index: usize, op: &Op) -> Option<String> {
    let (client, call, end, f) = (index % 3, 10 * index, 10 * index + 5, verb(op));
    let Op { key, arg, .. } = op;
    let ret = json!(op.ret);
    let input = conditional(op, json!({ "Op": f, "Key": key, "Value": arg }));
    let output = json!({ "Value": ret, "RequestId": index });
    let completion =
        if f == "txn" { json!([["r", 7, ret[0]], arg[1]]) } else { op.ret.clone().unwrap_or(arg.clone()) };
    let events = [("invoke", arg), ("ok", &completion)];
    let read = ret[0].as_i64().unwrap_or(0);
    Some(match format {
        "jsonl" => json_line(op, client, call, Some(end)),
        "split" => format!(
            "{}\n{}",
            conditional(
                op,
                json!({ "event": "call", "client": client, "f": f, "key": key, "arg": arg, "call": call })
            ),
            json!({ "event": "return", "client": client, "ret": ret, "return": end })
        ),
        "porcupine" => {
            json!({ "ClientId": client, "Input": input, "Call": call, "Output": output, "Return": end })
                .to_string()
        }
        "porcupine-events" => format!(
            "{}\n{}",
            json!({ "Kind": false, "Value": input, "Id": index }),
            json!({ "Kind": true, "Value": output, "Id": index })
        ),
        "csv" => {
            let [arg, tag, ret] = [arg, &json!(op.if_match), &ret].map(|value| match value {
                Json::Null => String::new(),
                Json::String(text) => text.clone(),
                Json::Bool(_) | Json::Number(_) => value.to_string(),
                _ => format!("\"{}\"", value.to_string().replace('"', "\"\"")),
            });
            format!("{client},{f},{key},{arg},{tag},{ret},{call},{end}")
        }
        _ if f.starts_with("multi") => return None,
        "json-events" => events
            .map(|(kind, value)| {
                conditional(
                    op,
                    json!({ "type": kind, "process": client, "f": f, "key": key, "value": value }),
                )
                .to_string()
            })
            .join("\n"),
        "edn" => events
            .map(|(kind, value)| {
                format!(
                    "{{:type :{kind} :process {client} :f :{f} :key {key:?} :value {} :if-match {}}}",
                    edn(value),
                    edn(&json!(op.if_match))
                )
            })
            .join("\n"),
        "log" if *key == "k" && op.if_match.is_none() => events
            .map(|(kind, value)| format!("INFO  jepsen.util - {client}\t:{kind}\t:{f}\t{}", edn(value)))
            .join("\n"),
        "plume" if f == "txn" => format!("r(7,{read},0,{index})\nw(7,{},0,{index})", arg[1][2]),
        "dbcop" if f == "txn" => json!({ "events": [["r", 7, read], arg[1]], "committed": true }).to_string(),
        _ => return None,
    })
}
