//! Checks a file with porcupine-rs, which is a library and has no reader of its own.

use std::collections::BTreeMap;

use crate::history::Line;
use crate::model::{Operation, Reply, State};

#[derive(Clone)]
struct Object;

impl porcupine_rs::Model for Object {
    type State = State;
    /// The operation, and its reply if it returned.
    type Op = (Operation, Option<Reply>);
    type Metadata = ();

    fn init() -> State {
        State::default()
    }

    fn step(state: &State, (operation, recorded): &Self::Op) -> (bool, State) {
        let token = if let Some(Reply::Number(Some(token))) = recorded { *token } else { 0 };
        let mut next = state.clone();
        let reply = next.apply(operation, token);
        (recorded.is_none() || reply == *recorded, next)
    }
}

/// Checks the keys one after another, which takes less CPU time than the library's thread per key.
pub fn is_linearizable(model: &str, text: &str) -> serde_json::Result<bool> {
    let mut by_key: BTreeMap<usize, Vec<porcupine_rs::Operation<Object>>> = BTreeMap::new();
    for line in text.lines() {
        let Line { client, key, f, arg, ret, call, returned } = serde_json::from_str(line)?;
        // A read that timed out constrains nothing, and would only slow the search down.
        if returned.is_some() || !matches!(f, "read" | "contains") {
            by_key.entry(key).or_default().push(porcupine_rs::Operation {
                client_id: Some(client),
                call_time: call,
                return_time: returned.unwrap_or(i64::MAX),
                op: (Operation::parse(model, f, &arg), returned.map(|_| Reply::from_json(ret))),
                metadata: None,
            });
        }
    }
    Ok(by_key.values().all(|operations| porcupine_rs::check_operations(operations)))
}
