//! A minimal node that takes its time from the lockstep protocol. It answers each `echo` request after 100 ms.
//!
//! ```sh
//! rustc --edition 2024 examples/nodes/lockstep.rs
//! anachron test -w echo --lockstep --bin ./lockstep
//! ```
//!
//! A real node would use a JSON library. This one relies on the compact JSON that Anachron writes.

use std::collections::VecDeque;
use std::{env, io};

const DELAY_NS: u64 = 100_000_000;

/// Returns the JSON text of a field that holds a number, or a string without commas and braces.
fn field<'a>(message: &'a str, name: &str) -> &'a str {
    let (_, rest) = message.split_once(&format!("\"{name}\":")).expect("the field exists");
    rest.split([',', '}']).next().unwrap_or_default()
}

fn response(request: &str, content: &str) -> String {
    let [src, dest, id] = ["src", "dest", "msg_id"].map(|name| field(request, name));
    format!(r#"{{"src":{dest},"dest":{src},"body":{{{content},"in_reply_to":{id}}}}}"#)
}

/// Returns the monotonic time, which is the second word of both the environment variable and a `@time` line.
fn monotonic_time(words: &str) -> u64 {
    words.split(' ').nth(1).and_then(|word| word.parse().ok()).expect("a time")
}

fn main() {
    let mut now = monotonic_time(&env::var("ANACHRON_LOCKSTEP").expect("run with `--lockstep`"));
    let mut delayed: VecDeque<(u64, String)> = VecDeque::new();
    // Rust flushes standard output after each line.
    println!("@lockstep");
    for line in io::stdin().lines().map_while(Result::ok) {
        if line.starts_with("@time") {
            now = monotonic_time(&line);
        } else if line.starts_with("@step") {
            while delayed.front().is_some_and(|(due, _)| *due <= now) {
                println!("{}", delayed.pop_front().expect("not empty").1);
            }
            match delayed.front() {
                Some((due, _)) => println!("@idle {due}"),
                None => println!("@idle"),
            }
        } else if field(&line, "type") == r#""init""# {
            println!("{}", response(&line, r#""type":"init_ok""#));
        } else {
            eprintln!("echoing at {now}");
            let content = format!(r#""type":"echo_ok","echo":{}"#, field(&line, "echo"));
            delayed.push_back((now + DELAY_NS, response(&line, &content)));
        }
    }
}
