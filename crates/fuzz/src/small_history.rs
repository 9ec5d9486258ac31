//! Decodes fuzzer input into a small history for any model.
//!
//! Brute force can handle only six or seven operations. Operations and arbitrary replies come from the
//! checker's test generators (`testing/operations.rs`). Timestamps are close together so that operations
//! overlap. About half of the replies come from executing the operations sequentially, so that linearizable
//! histories are common.
//!
//! The history is always valid, and the model supports all of its operations and replies.

use anachron_checker::testing::{TestRng, arbitrary_operation, arbitrary_reply, execute, random_text};
use anachron_checker::{Model, Object, Specification};
use anachron_history::{History, Names, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use crate::cursor::Cursor;

/// A decoded history with its model and initial value.
pub(crate) struct SmallHistory {
    pub(crate) model: Model,
    pub(crate) initial: Value,
    pub(crate) history: History,
}

/// The number of clients. Each client has at most one pending operation.
const CLIENTS: usize = 4;

/// Boundary values for integers.
const BOUNDARY_VALUES: [i64; 4] = [i64::MAX, i64::MAX - 1, i64::MIN, 0];

/// Decodes an operation with small arguments. Occasionally, a numeric argument is a boundary value.
fn decode_operation(model: Model, bytes: &mut Cursor<'_>) -> Operation {
    let mut rng = TestRng::new(bytes.byte().into());
    let operation = arbitrary_operation(model, &mut rng, &mut |rng| random_value(model, rng));
    if bytes.below(8) != 0 {
        return operation;
    }
    let boundary = bytes.choose(&BOUNDARY_VALUES);
    match operation {
        Operation::Increment(_) => Operation::Increment(boundary),
        Operation::ReleaseToken(_) => Operation::ReleaseToken(boundary),
        Operation::AcquirePermits(_) if boundary > 0 => Operation::AcquirePermits(boundary),
        Operation::ReleasePermits(_) if boundary > 0 => Operation::ReleasePermits(boundary),
        other => other,
    }
}

/// Returns a value from a small domain. Models with lock owners or transactions use only two values, so that
/// collisions are frequent.
fn random_value(model: Model, rng: &mut TestRng) -> Value {
    match model {
        Model::KeyValue => random_text(rng),
        Model::OwnedLock | Model::ReentrantLock | Model::Transactions => Value::Integer(rng.below_i64(2)),
        _ => Value::Integer(rng.below_i64(4)),
    }
}

/// Decodes an arbitrary, possibly incorrect reply. A numeric reply may be a boundary value.
fn decode_reply(model: Model, operation: &Operation, bytes: &mut Cursor<'_>) -> Reply {
    let mut rng = TestRng::new(bytes.byte().into());
    let reply = arbitrary_reply(model, operation, &mut rng, &mut |rng| random_value(model, rng));
    let is_numeric = matches!(model, Model::Counter | Model::FencingLock);
    match reply {
        Reply::Value(Value::Integer(_)) if is_numeric && bytes.below(4) == 0 => {
            Reply::Value(Value::Integer(bytes.choose(&BOUNDARY_VALUES)))
        }
        other => other,
    }
}

impl SmallHistory {
    /// Decodes a history of at most `max_operations` operations. The first byte selects one of `models`.
    pub(crate) fn new(models: &[Model], max_operations: usize, bytes: &[u8]) -> Self {
        let mut bytes = Cursor::new(bytes);
        let model = bytes.choose(models);
        let initial = match model {
            Model::KeyValue => bytes.choose(&[Value::Null, "".into(), "a".into()]),
            Model::Semaphore => Value::Integer(bytes.choose(&[1, 2, 3, i64::MAX])),
            other => other.default_initial(),
        };
        let object = Object { model, initial: initial.clone() };
        let mut state = object.initial();
        let mut idle_from = [0; CLIENTS];
        let mut records = Vec::new();
        while records.len() < max_operations && !bytes.is_empty() {
            let client = bytes.below(CLIENTS);
            let operation = decode_operation(model, &mut bytes);
            // A client's transactions are ordered even if one is called at the instant that the previous one
            // returns. The brute-force search does not model this, so leave a gap.
            let gap = i64::from(model == Model::Transactions);
            let call = idle_from[client] + gap + i64::from(bytes.byte() % 8);
            let end = call + i64::from(bytes.byte() % 12);
            let sequential = execute(&object, &state, &operation);
            let outcome = match (bytes.below(16), &sequential) {
                (0, _) => Outcome::Unknown,
                (1, _) => Outcome::Failed,
                (2..=9, Some((_, reply))) => Outcome::Ok(reply.clone()),
                _ => Outcome::Ok(decode_reply(model, &operation, &mut bytes)),
            };
            // A client that never receives a response sends no more requests.
            idle_from[client] = if outcome == Outcome::Unknown { 1_000 } else { end };
            if call >= 1_000 {
                continue;
            }
            if outcome != Outcome::Failed
                && let Some((next_state, _)) = sequential
            {
                state = next_state;
            }
            records.push(Record {
                client: ClientId::from_index(client),
                key: Key(0),
                operation,
                call: Timestamp(call),
                end: (outcome != Outcome::Unknown).then_some(Timestamp(end)),
                outcome,
            });
        }
        let clients: Names = (0..CLIENTS).map(|client| format!("c{client}")).collect();
        let history = History { records, keys: ["x"].into_iter().collect(), clients, ..History::default() };
        assert_eq!(history.validate(), Ok(()), "generated histories are valid");
        Self { model, initial, history }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::brute_force::is_linearizable;

    /// The differential tests are meaningful only if both verdicts occur.
    #[test]
    fn generates_both_verdicts_for_every_model() {
        for model in Model::ALL {
            let mut rng = TestRng::new(1);
            let linearizable = (0..1_000).filter(|_| {
                let bytes: Vec<u8> = (0..60).map(|_| rng.next_u64().to_le_bytes()[0]).collect();
                let small = SmallHistory::new(&[model], 6, &bytes);
                is_linearizable(&Object { model, initial: small.initial }, &small.history)
            });
            let linearizable = linearizable.count();
            println!("{model}: {linearizable} of 1000 are linearizable");
            assert!((20..=980).contains(&linearizable), "{model}: {linearizable}");
        }
    }

    #[test]
    fn skipped_operations_do_not_change_the_state() {
        for seed in 0..=u8::MAX {
            // The bytes select a client, an operation, its times and its outcome: 0 is unknown and 2 is correct.
            let operation = |client, seed, outcome| [client, seed, 1, 1, 1, outcome];
            let decode = |skipped: &[u8]| {
                let last: Vec<u8> = (0..5).flat_map(|seed| operation(1, seed, 2)).collect();
                let bytes = [&[0], &operation(0, 0, 0)[..], skipped, &last].concat();
                SmallHistory::new(&[Model::Counter], 6, &bytes).history.records
            };
            assert_eq!(decode(&operation(0, seed, 2)), decode(&[]), "{seed}");
        }
    }
}
