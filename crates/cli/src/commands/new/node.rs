//! A key-value store for the `lin-kv` workload. The first node is the primary and
//! stores all data in memory; the other nodes forward requests to it.
//! Messages use the Maelstrom protocol: one JSON object per line on stdin and stdout.

use std::collections::HashMap;

use serde_json::{Value, json};

fn send(src: &Value, dest: &Value, body: &Value) {
    println!("{}", json!({"src": src, "dest": dest, "body": body}));
}

fn handle(store: &mut HashMap<String, Value>, body: &Value) -> Value {
    let key = body["key"].to_string();
    match (body["type"].as_str(), store.get(&key)) {
        (Some("write"), _) => {
            store.insert(key, body["value"].clone());
            json!({"type": "write_ok"})
        }
        (_, None) => json!({"type": "error", "code": 20, "text": "key not found"}),
        (Some("read"), Some(value)) => json!({"type": "read_ok", "value": value}),
        (_, Some(value)) if *value != body["from"] => {
            json!({"type": "error", "code": 22, "text": format!("current value is {value}")})
        }
        _ => {
            store.insert(key, body["to"].clone());
            json!({"type": "cas_ok"})
        }
    }
}

fn main() {
    let mut store = HashMap::new();
    let (mut me, mut primary) = (Value::Null, Value::Null);
    // In lockstep, as on macOS, Windows and Arm, the node says when it has finished a step.
    // To add timers, see Anachron's docs/node-runtime.md#lockstep.
    if std::env::var_os("ANACHRON_LOCKSTEP").is_some() {
        println!("@lockstep");
    }
    for line in std::io::stdin().lines() {
        let line = line.expect("stdin is valid UTF-8");
        if line == "@step" {
            println!("@idle");
        }
        if line.starts_with('@') {
            continue;
        }
        let message: Value = serde_json::from_str(&line).expect("each line is a JSON message");
        let (client, body) = (&message["src"], &message["body"]);
        if body["type"] == "init" {
            (me, primary) = (body["node_id"].clone(), body["node_ids"][0].clone());
            send(&me, client, &json!({"type": "init_ok", "in_reply_to": body["msg_id"]}));
        } else if me == primary {
            let mut reply = handle(&mut store, body);
            reply["in_reply_to"] = body["msg_id"].clone();
            send(&me, client, &reply);
        } else {
            // Keep the client as the sender, so that the primary replies to it directly.
            send(client, &primary, body);
        }
    }
}
