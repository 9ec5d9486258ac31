//! Generates histories for tests and benches: some that a real object might have shown, and some that it never could.
//!
//! ```
//! use anachron_checker::Model;
//! use anachron_checker::testing::{Shape, linearizable, plant_violation};
//!
//! let shape = Shape { model: Model::Register, operations: 100, concurrency: 5, values: 0, keys: 1, unknown_permille: 10, seed: 7 };
//! let mut history = linearizable(&shape);
//! plant_violation(&mut history, 7);
//! ```
//!
//! A simulated atomic object serves clients whose operations overlap as much as asked for, so its history is
//! linearizable by construction. A planted violation makes one answer wrong. Everything follows from the seed, so a
//! failing case is one number.

mod events;
mod mvcc;
mod operations;

use anachron_history::{History, Names, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};

use crate::{Model, Object, Specification};

pub use events::events;
#[doc(hidden)]
pub use mvcc::Mvcc;
pub use operations::{any_operation, any_reply, has_small_cores, some_text, take_effect};

use operations::operation;

/// How many random cases a test tries: all of them if the environment has `ANACHRON_WHOLE`, as `cargo xtask test` sets it, and else a
/// tenth, so that a changed line is tested within a minute.
#[allow(clippy::disallowed_methods)] // a test may be asked to do more
pub fn cases(all: u64) -> u64 {
    if std::env::var_os("ANACHRON_WHOLE").is_some() { all } else { all / 10 }
}

/// SplitMix64 (Steele, Lea and Flood 2014): small, and the same everywhere.
#[derive(Clone, Debug)]
pub struct Dice(u64);

impl Dice {
    /// Dice that fall the same way for the same seed.
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// 64 random bits.
    pub fn bits(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number below `bound`.
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "there is a number below the bound");
        self.bits() % bound
    }

    /// An index below `length`.
    pub fn index(&mut self, length: usize) -> usize {
        usize::try_from(self.below(length as u64)).expect("it is below a usize")
    }

    /// A number below `bound`, as values and times are kept.
    pub fn number(&mut self, bound: u64) -> i64 {
        i64::try_from(self.below(bound)).expect("a small bound")
    }

    /// One of these.
    pub fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.index(choices.len())]
    }

    /// True about once in `permille` of a thousand throws.
    pub fn permille(&mut self, permille: u64) -> bool {
        self.below(1000) < permille
    }
}

/// What a generated history is to look like.
#[derive(Clone, Debug)]
pub struct Shape {
    /// The object.
    pub model: Model,
    /// How many operations.
    pub operations: usize,
    /// How many clients, each with one operation open at almost all times.
    pub concurrency: usize,
    /// How many different values are written; 0 for a fresh one with each write.
    pub values: u64,
    /// How many objects the operations are spread over.
    pub keys: u64,
    /// How many operations in a thousand end with an unknown outcome. About half of them take effect.
    pub unknown_permille: u64,
    /// The seed.
    pub seed: u64,
}

/// An operation on its way.
struct Open {
    id: usize,
    effect: u64,
    returns: u64,
    applied: bool,
}

/// A history that an atomic object showed its clients: linearizable, whatever the shape.
pub fn linearizable(shape: &Shape) -> History {
    let mut dice = Dice::new(shape.seed);
    let object = Object { model: shape.model, initial: initial(shape.model) };
    let mut states = vec![object.initial(); usize::try_from(shape.keys).expect("a few keys")];
    let mut records: Vec<Record> = Vec::with_capacity(shape.operations);
    let mut open: Vec<Option<Open>> = (0..shape.concurrency).map(|_| None).collect();
    let mut clients: Vec<u32> = (0..).take(shape.concurrency).collect();
    let mut next_client = u32::try_from(shape.concurrency).expect("a few clients");
    let mut time = 0;
    // Time goes in steps. At each, every client may call, let its operation take effect, or return.
    while records.len() < shape.operations || open.iter().any(Option::is_some) {
        time += 1;
        let turn = dice.index(shape.concurrency);
        for offset in 0..shape.concurrency {
            let slot = (turn + offset) % shape.concurrency;
            let Some(current) = &mut open[slot] else {
                if records.len() < shape.operations {
                    let effect = time + 1 + dice.below(4 * shape.concurrency as u64);
                    let returns = effect + 1 + dice.below(4 * shape.concurrency as u64);
                    open[slot] = Some(Open { id: records.len(), effect, returns, applied: false });
                    let key = Key(u32::try_from(dice.below(shape.keys)).expect("a few keys"));
                    records.push(Record {
                        client: ClientId(clients[slot]),
                        key,
                        operation: operation(shape, &mut dice, &states[key.index()]),
                        call: Timestamp(i64::try_from(time).expect("a short history")),
                        end: None,
                        outcome: Outcome::Unknown,
                    });
                    time += 1;
                }
                continue;
            };
            let record = &mut records[current.id];
            if !current.applied && current.effect <= time {
                let lost = dice.permille(shape.unknown_permille);
                let takes_effect = !lost || dice.permille(500);
                if takes_effect {
                    let state = &mut states[record.key.index()];
                    if let Some((after, reply)) = take_effect(&object, state, &record.operation) {
                        *state = after;
                        current.applied = true;
                        record.outcome = Outcome::Ok(reply);
                    } else if records_are_stuck(&record.operation, time, current.effect) {
                        // The lock is never given back: the client gives up, and nothing happened.
                        record.outcome = Outcome::Failed;
                        record.end = Some(Timestamp(i64::try_from(time).expect("a short history")));
                        open[slot] = None;
                        continue;
                    }
                }
                if lost {
                    record.outcome = Outcome::Unknown;
                    open[slot] = None;
                    clients[slot] = next_client;
                    next_client += 1;
                    continue;
                }
            }
            if current.applied && current.returns <= time {
                record.end = Some(Timestamp(i64::try_from(time).expect("a short history")));
                open[slot] = None;
                time += 1;
            }
        }
    }
    let keys: Names = (0..shape.keys).map(|key| format!("k{key}")).collect();
    let clients: Names = (0..next_client).map(|client| format!("c{client}")).collect();
    History { records, keys, clients, ..History::default() }
}

fn records_are_stuck(operation: &Operation, time: u64, effect: u64) -> bool {
    let waits = matches!(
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
    waits && time > effect + 200
}

/// The initial value that generated histories assume.
pub fn initial(model: Model) -> Value {
    match model {
        Model::KeyValue => "".into(),
        other => other.default_initial(),
    }
}

/// Makes one answer wrong at a random place of the middle half, and says whose: it answers what another operation of
/// its kind was told. The history may happen to stay linearizable: a stale answer can be excused by what overlaps it.
pub fn plant_violation(history: &mut History, seed: u64) -> Option<OperationId> {
    let mut dice = Dice::new(seed);
    let middle = history.records.len() / 4..history.records.len() * 3 / 4;
    let answered = |wanted: fn(&Reply) -> bool| -> Vec<usize> {
        let fits =
            |&index: &usize| matches!(&history.records[index].outcome, Outcome::Ok(reply) if wanted(reply));
        middle.clone().filter(fits).collect()
    };
    let mut told = answered(|reply| matches!(reply, Reply::Value(_)));
    if told.len() < 2 {
        told = answered(|reply| matches!(reply, Reply::Answer(_)));
    }
    if told.len() < 2 {
        return None;
    }
    for _ in 0..1000 {
        let (victim, source) = (dice.one_of(&told), dice.one_of(&told));
        let (one, other) = (&history.records[victim], &history.records[source]);
        let alike = match (&one.operation, &other.operation) {
            (Operation::MultiRead(names), Operation::MultiRead(others)) => names == others,
            (Operation::Transaction(steps), Operation::Transaction(others)) => steps == others,
            (one, other) => one.name() == other.name(),
        };
        if one.key == other.key && alike && one.outcome != other.outcome {
            history.records[victim].outcome = history.records[source].outcome.clone();
            return Some(OperationId::from_index(victim));
        }
    }
    None
}

/// A change that is ok and whose answer is one of these, at a random place of the middle half.
fn some_change(history: &History, seed: u64, wanted: fn(&Reply) -> bool) -> Option<usize> {
    let changes: Vec<usize> = (history.records.len() / 4..history.records.len() * 3 / 4)
        .filter(|&index| {
            let record = &history.records[index];
            !record.operation.is_read() && matches!(&record.outcome, Outcome::Ok(reply) if wanted(reply))
        })
        .collect();
    (!changes.is_empty()).then(|| Dice::new(seed).one_of(&changes))
}

/// Takes one change away at a random place of the middle half, as if it had failed: what a store shows that loses an
/// acknowledged write. The history may happen to stay linearizable.
pub fn lose_a_change(history: &mut History, seed: u64) -> Option<OperationId> {
    let victim = some_change(history, seed, |reply| matches!(reply, Reply::Done | Reply::Answer(true)))?;
    history.records[victim].outcome = Outcome::Failed;
    Some(OperationId::from_index(victim))
}

/// Has one change answered twice at a random place of the middle half, as if another client had asked for the same at
/// the same time: what a store shows that grants a lock, or hands out an element, to two. The history may happen to
/// stay linearizable.
pub fn do_a_change_twice(history: &mut History, seed: u64) -> Option<OperationId> {
    let changes = |reply: &Reply| !matches!(reply, Reply::Answer(false) | Reply::Value(Value::Null));
    let victim = some_change(history, seed, changes)?;
    let client = ClientId(history.clients.number("twin"));
    history.records.push(Record { client, ..history.records[victim].clone() });
    Some(OperationId::from_index(history.records.len() - 1))
}

/// A small history without any sense to it: for holding fast methods against slow ones.
pub fn scramble(model: Model, dice: &mut Dice) -> History {
    let operations = 1 + dice.index(8);
    let values = dice.one_of(&[1, 2, 3, 100]);
    let span = dice.one_of(&[4, 8, 16, 40]);
    let unknown = dice.one_of(&[0, 100, 400]);
    let mut fresh = 0;
    let mut value = |dice: &mut Dice| match dice.below(12) {
        0 => Value::Null,
        _ if values == 100 => {
            fresh += 1;
            Value::Integer(if dice.permille(500) { fresh } else { dice.number(6) })
        }
        _ => Value::Integer(dice.number(values)),
    };
    let records = (0..operations)
        .map(|index| {
            let operation = any_operation(model, dice, &mut value);
            let call = dice.number(span);
            let end = call + dice.number(span / 2);
            let outcome = if dice.permille(unknown) {
                Outcome::Unknown
            } else if dice.permille(30) {
                Outcome::Failed
            } else {
                Outcome::Ok(any_reply(model, &operation, dice, &mut value))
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

/// A history as lines of text, for the message of a test that failed.
pub fn table(history: &History) -> String {
    let line = |(id, record): (OperationId, &Record)| {
        let end = record.returned().map_or("?".into(), |end| end.0.to_string());
        format!("{:3} {:?} @{}-{end} {:?}\n", id.0, record.operation, record.call.0, record.outcome)
    };
    history.iter().map(line).collect()
}
