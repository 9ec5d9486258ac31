//! An echo node on tokio's default pool, which has a worker for each CPU. One worker blocks on the input.

use tokio::runtime::Runtime;

/// Edits the request as text, because a JSON library would double the time to build this.
async fn answer(request: String) {
    let mut response = request;
    for (old, new) in [
        ("src", "to"),
        ("dest", "src"),
        ("to", "dest"),
        ("msg_id", "in_reply_to"),
        (r#"type":"init"#, r#"type":"init_ok"#),
        (r#"type":"echo"#, r#"type":"echo_ok"#),
    ] {
        response = response.replace(&format!("\"{old}\""), &format!("\"{new}\""));
    }
    println!("{response}");
}

fn main() {
    let runtime = Runtime::new().unwrap();
    let (sender, requests) = std::sync::mpsc::channel();
    runtime.spawn(async move {
        for line in std::io::stdin().lines() {
            sender.send(line.unwrap()).unwrap();
        }
    });
    for request in requests {
        runtime.spawn(answer(request));
    }
}
