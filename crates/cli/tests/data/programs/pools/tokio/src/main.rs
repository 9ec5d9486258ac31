//! An echo node on tokio's default pool, which has a worker for each CPU. One worker blocks on the input.

use serde_json::{Value, json};
use tokio::runtime::Runtime;

async fn answer(request: Value) {
    let mut body = request["body"].clone();
    body["type"] = format!("{}_ok", body["type"].as_str().unwrap()).into();
    body["in_reply_to"] = body["msg_id"].clone();
    println!("{}", json!({"src": request["dest"], "dest": request["src"], "body": body}));
}

fn main() {
    let runtime = Runtime::new().unwrap();
    let (sender, requests) = std::sync::mpsc::channel();
    runtime.spawn(async move {
        for line in std::io::stdin().lines() {
            sender.send(serde_json::from_str(&line.unwrap()).unwrap()).unwrap();
        }
    });
    for request in requests {
        runtime.spawn(answer(request));
    }
}
