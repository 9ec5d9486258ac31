//! Synthesizes the invocations of a history that records only completions, a form that Elle accepts.
//!
//! Such a history gives the order of each process's operations but no real-time order. See
//! [`clockless`](super::clockless).

use anachron_vocabulary::Value;

use super::order::Order;
use super::pairing::{ClientEvent, EventType, Payload};
use super::steps::is_transaction;
use super::verb::{ArgumentShape, Verb};

/// Sorts the completions by `order` and inserts an invocation immediately before each one.
pub(super) fn with_invocations(completions: Vec<ClientEvent>, order: Order) -> Vec<ClientEvent> {
    let mut sorted: Vec<(i64, ClientEvent)> = match order {
        Order::File => (0..).zip(completions).collect(),
        Order::Index(ranks) | Order::Time(ranks) => ranks.into_iter().zip(completions).collect(),
    };
    anachron_sorted::by_cached_key(&mut sorted, |(rank, _)| *rank);
    let pair = |(_, completion): (i64, ClientEvent)| {
        let invocation = ClientEvent {
            kind: EventType::Invoke,
            payload: Payload::Value(argument(&completion)),
            ..completion.clone()
        };
        [invocation, completion]
    };
    sorted.into_iter().flat_map(pair).collect()
}

/// Infers the invocation's value from the completion.
fn argument(completion: &ClientEvent) -> Option<Value> {
    match completion.value() {
        Some(Value::List(steps)) if is_transaction(steps) => completion.value().cloned(),
        // `[1 2]` may be a list or a key-value pair. The ambiguity is resolved later, from the other
        // invocations.
        Some(Value::List(pair))
            if completion.verb == Verb::Read && pair.len() == 2 && completion.key.is_none() =>
        {
            completion.value().cloned()
        }
        _ if completion.verb.argument_shape() == ArgumentShape::Ignored => None,
        _ => completion.value().cloned(),
    }
}
