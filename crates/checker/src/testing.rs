//! Generates linearizable and faulty histories for tests and benchmarks.
//!
//! ```
//! use anachron_checker::Model;
//! use anachron_checker::testing::{Shape, inject_violation, linearizable};
//!
//! let shape = Shape {
//!     model: Model::Register,
//!     operations: 100,
//!     concurrency: 5,
//!     values: 0,
//!     keys: 1,
//!     unknown_permille: 10,
//!     seed: 7,
//! };
//! let mut history = linearizable(&shape);
//! inject_violation(&mut history, 7);
//! ```
//!
//! A simulated atomic object serves concurrent clients, so its history is linearizable by construction. The
//! `inject_*` functions then corrupt or duplicate one operation. Generation is deterministic, so the seed
//! reproduces a failing case.

// The generators are `#[inline]` so that only the crates that call them compile them. The command calls none.

mod events;
mod jepsen;
mod mvcc;
mod operations;

use anachron_history::{History, Names, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};

use crate::{Model, Object, Specification};

pub use events::events;
pub use jepsen::jepsen;
pub use mvcc::Mvcc;
pub use operations::{arbitrary_operation, arbitrary_reply, execute, has_small_counterexamples, random_text};

use operations::next_operation;

/// Returns the number of random cases that a test should run.
///
/// This is `full` if `ANACHRON_ALL_CASES` is set, as it is by `cargo xtask test --release`. Otherwise it is a
/// tenth of that, so that the tests finish sooner during development.
#[allow(clippy::disallowed_methods)] // tests may read their size from the environment
pub fn cases(full: u64) -> u64 {
    if std::env::var_os("ANACHRON_ALL_CASES").is_some() { full } else { full / 10 }
}

/// A small, portable random number generator: SplitMix64 (Steele, Lea and Flood 2014).
#[derive(Clone, Debug)]
pub struct TestRng(u64);

impl TestRng {
    /// Creates a generator from a seed.
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns 64 random bits.
    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// Returns a number in `0..bound`.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "the bound must be positive");
        self.next_u64() % bound
    }

    /// Returns an index in `0..length`.
    pub fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.below(length as u64)).expect("the index fits in a usize")
    }

    /// Returns a number in `0..bound` as an `i64`, the type of values and timestamps.
    pub fn below_i64(&mut self, bound: u64) -> i64 {
        i64::try_from(self.below(bound)).expect("the number fits in i64")
    }

    /// Returns a random element of `choices`.
    pub fn choose<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }

    /// Returns `true` with probability `permille / 1000`.
    pub fn permille(&mut self, permille: u64) -> bool {
        self.below(1000) < permille
    }
}

/// The parameters of a generated history.
#[derive(Clone, Debug)]
pub struct Shape {
    /// The model of the objects.
    pub model: Model,
    /// The number of operations.
    pub operations: usize,
    /// The number of concurrent clients. Each has an operation in progress almost all the time.
    pub concurrency: usize,
    /// The number of distinct values, or 0 to use a new value for each write.
    pub values: u64,
    /// The number of objects.
    pub keys: u64,
    /// The share of operations with an unknown outcome, in thousandths. About half of them take effect.
    pub unknown_permille: u64,
    /// The seed.
    pub seed: u64,
}

/// An operation in progress.
struct InFlight {
    id: usize,
    effect_time: u64,
    return_time: u64,
    applied: bool,
}

/// Generates a linearizable history by simulating an atomic object.
#[inline]
pub fn linearizable(shape: &Shape) -> History {
    let mut rng = TestRng::new(shape.seed);
    let object = Object { model: shape.model, initial: initial(shape.model) };
    let mut states =
        vec![object.initial(); usize::try_from(shape.keys).expect("the number of keys fits in usize")];
    let mut records: Vec<Record> = Vec::with_capacity(shape.operations);
    let mut open: Vec<Option<InFlight>> = (0..shape.concurrency).map(|_| None).collect();
    let mut clients: Vec<u32> = (0..).take(shape.concurrency).collect();
    let mut next_client = u32::try_from(shape.concurrency).expect("the number of clients fits in u32");
    let mut time = 0;
    // In each time step, every client may call an operation, apply it or return.
    while records.len() < shape.operations || open.iter().any(Option::is_some) {
        time += 1;
        let first_slot = rng.index(shape.concurrency);
        for offset in 0..shape.concurrency {
            let slot = (first_slot + offset) % shape.concurrency;
            let Some(current) = &mut open[slot] else {
                if records.len() < shape.operations {
                    let effect_time = time + 1 + rng.below(4 * shape.concurrency as u64);
                    let return_time = effect_time + 1 + rng.below(4 * shape.concurrency as u64);
                    open[slot] =
                        Some(InFlight { id: records.len(), effect_time, return_time, applied: false });
                    let key = Key(u32::try_from(rng.below(shape.keys)).expect("the key fits in u32"));
                    records.push(Record {
                        client: ClientId(clients[slot]),
                        key,
                        operation: next_operation(shape, &mut rng, &states[key.index()]),
                        call: Timestamp(i64::try_from(time).expect("the time fits in i64")),
                        end: None,
                        outcome: Outcome::Unknown,
                    });
                    time += 1;
                }
                continue;
            };
            let record = &mut records[current.id];
            if !current.applied && current.effect_time <= time {
                let is_unknown = rng.permille(shape.unknown_permille);
                let takes_effect = !is_unknown || rng.permille(500);
                if takes_effect {
                    let state = &mut states[record.key.index()];
                    if let Some((after, reply)) = execute(&object, state, &record.operation) {
                        *state = after;
                        current.applied = true;
                        record.outcome = Outcome::Ok(reply);
                    } else if has_timed_out(&record.operation, time, current.effect_time) {
                        // The operation has been blocked for too long, so it fails without taking effect.
                        record.outcome = Outcome::Failed;
                        record.end = Some(Timestamp(i64::try_from(time).expect("the time fits in i64")));
                        open[slot] = None;
                        continue;
                    }
                }
                if is_unknown {
                    record.outcome = Outcome::Unknown;
                    open[slot] = None;
                    clients[slot] = next_client;
                    next_client += 1;
                    continue;
                }
            }
            if current.applied && current.return_time <= time {
                record.end = Some(Timestamp(i64::try_from(time).expect("the time fits in i64")));
                open[slot] = None;
                time += 1;
            }
        }
    }
    let keys: Names = (0..shape.keys).map(|key| format!("k{key}")).collect();
    let clients: Names = (0..next_client).map(|client| format!("c{client}")).collect();
    History { records, keys, clients, ..History::default() }
}

/// Returns whether `operation` is one that can block, and has been blocked for too long since `effect_time`.
fn has_timed_out(operation: &Operation, time: u64, effect_time: u64) -> bool {
    let can_block = matches!(
        operation,
        Operation::Acquire
            | Operation::Release
            | Operation::ReleaseToken(_)
            | Operation::AcquireAs(_)
            | Operation::ReleaseAs(_)
            | Operation::AcquirePermits(_)
            | Operation::ReleasePermits(_)
            | Operation::Transaction(_)
    );
    can_block && time > effect_time + 200
}

/// Returns the initial value that generated histories assume.
pub fn initial(model: Model) -> Value {
    match model {
        Model::KeyValue => "".into(),
        other => other.default_initial(),
    }
}

/// Replaces the result of a random operation in the middle half of the history with that of a similar
/// operation. Returns the modified operation's ID, or `None` if no suitable pair is found.
///
/// The history may remain linearizable, because concurrent operations can explain the new result.
#[inline]
pub fn inject_violation(history: &mut History, seed: u64) -> Option<OperationId> {
    let mut rng = TestRng::new(seed);
    let middle = history.records.len() / 4..history.records.len() * 3 / 4;
    let with_reply = |predicate: fn(&Reply) -> bool| -> Vec<usize> {
        let is_match = |&index: &usize| matches!(&history.records[index].outcome, Outcome::Ok(reply) if predicate(reply));
        middle.clone().filter(is_match).collect()
    };
    let mut candidates = with_reply(|reply| matches!(reply, Reply::Value(_)));
    if candidates.len() < 2 {
        candidates = with_reply(|reply| matches!(reply, Reply::Answer(_)));
    }
    if candidates.len() < 2 {
        return None;
    }
    for _ in 0..1000 {
        let (target, source) = (rng.choose(&candidates), rng.choose(&candidates));
        let (a, b) = (&history.records[target], &history.records[source]);
        let is_similar = match (&a.operation, &b.operation) {
            (Operation::MultiRead(names), Operation::MultiRead(others)) => names == others,
            (Operation::Transaction(steps), Operation::Transaction(others)) => steps == others,
            (left, right) => left.name() == right.name(),
        };
        if a.key == b.key && is_similar && a.outcome != b.outcome {
            history.records[target].outcome = history.records[source].outcome.clone();
            return Some(OperationId::from_index(target));
        }
    }
    None
}

/// Picks a random successful update in the middle half of the history whose reply satisfies `predicate`.
#[inline]
fn pick_update(history: &History, seed: u64, predicate: fn(&Reply) -> bool) -> Option<usize> {
    let updates: Vec<usize> = (history.records.len() / 4..history.records.len() * 3 / 4)
        .filter(|&index| {
            let record = &history.records[index];
            !record.operation.is_read() && matches!(&record.outcome, Outcome::Ok(reply) if predicate(reply))
        })
        .collect();
    (!updates.is_empty()).then(|| TestRng::new(seed).choose(&updates))
}

/// Marks a random successful update in the middle half of the history as failed, so that later operations may
/// observe an update that supposedly had no effect.
///
/// Returns the update's ID, or `None` if there is no suitable update. The history may remain linearizable.
#[inline]
pub fn inject_false_failure(history: &mut History, seed: u64) -> Option<OperationId> {
    let target = pick_update(history, seed, |reply| matches!(reply, Reply::Done | Reply::Answer(true)))?;
    history.records[target].outcome = Outcome::Failed;
    Some(OperationId::from_index(target))
}

/// Duplicates a random update in the middle half of the history, with the same timestamps and result but
/// another client. Returns the duplicate's ID, or `None` if there is no suitable update.
///
/// This simulates a store that grants a lock, or delivers an element, twice. The history may remain
/// linearizable.
#[inline]
pub fn inject_duplicate(history: &mut History, seed: u64) -> Option<OperationId> {
    let has_effect = |reply: &Reply| !matches!(reply, Reply::Answer(false) | Reply::Value(Value::Null));
    let target = pick_update(history, seed, has_effect)?;
    let client = ClientId(history.clients.intern("twin"));
    history.records.push(Record { client, ..history.records[target].clone() });
    Some(OperationId::from_index(history.records.len() - 1))
}

/// Generates a small history with random operations and results, for comparing optimized algorithms with
/// naive ones.
#[inline]
pub fn random_history(model: Model, rng: &mut TestRng) -> History {
    let operations = 1 + rng.index(8);
    // The number of distinct values. 100 is a special case, which mixes unique values with repeated ones.
    let values = rng.choose(&[1, 2, 3, 100]);
    let span = rng.choose(&[4, 8, 16, 40]);
    let unknown_permille = rng.choose(&[0, 100, 400]);
    let mut fresh = 0;
    let mut value = |rng: &mut TestRng| match rng.below(12) {
        0 => Value::Null,
        _ if values == 100 => {
            fresh += 1;
            Value::Integer(if rng.permille(500) { fresh } else { rng.below_i64(6) })
        }
        _ => Value::Integer(rng.below_i64(values)),
    };
    let records = (0..operations)
        .map(|index| {
            let operation = arbitrary_operation(model, rng, &mut value);
            let call = rng.below_i64(span);
            let end = call + rng.below_i64(span / 2);
            let outcome = if rng.permille(unknown_permille) {
                Outcome::Unknown
            } else if rng.permille(30) {
                Outcome::Failed
            } else {
                Outcome::Ok(arbitrary_reply(model, &operation, rng, &mut value))
            };
            Record {
                client: ClientId::from_index(index),
                key: Key(0),
                operation,
                call: Timestamp(call),
                end: (outcome != Outcome::Unknown).then_some(Timestamp(end)),
                outcome,
            }
        })
        .collect();
    let clients: Names = (0..operations).map(|client| format!("c{client}")).collect();
    History { records, keys: ["x"].into_iter().collect(), clients, ..History::default() }
}

/// Formats a history with one operation per line, for test failure messages.
#[inline]
pub fn format_history(history: &History) -> String {
    let line = |(id, record): (OperationId, &Record)| {
        let end = record.returned().map_or("?".into(), |end| end.0.to_string());
        format!("{:3} {:?} @{}-{end} {:?}\n", id.0, record.operation, record.call.0, record.outcome)
    };
    history.iter().map(line).collect()
}
