//! Generates histories in the shape of Jepsen's register workloads: few values, uneven latencies and timeouts.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::sync::Arc;

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Step, Value};

use super::{Shape, TestRng, execute};
use crate::{CheckOptions, Model, Specification};

/// The share of operations that time out during a partition, in thousandths.
const PARTITION_TIMEOUTS: u64 = 800;
/// The additional time that a client waits before it gives up.
const TIMEOUT: i64 = 3_000;

/// Returns a roughly log-normal delay, with a median of 400 and a factor of 2 per standard deviation.
fn delay(rng: &mut TestRng) -> i64 {
    let exponent = (rng.next_u64() & 0xf_ffff_ffff).count_ones();
    (((560 + rng.below_i64(140)) * [100, 126, 159][exponent as usize % 3]) << (exponent / 3)) / 10_000
}

#[inline]
fn operation(shape: &Shape, client: usize, names: &[Arc<str>], rng: &mut TestRng) -> Operation {
    let value = |rng: &mut TestRng| Value::Integer(rng.below_i64(shape.values));
    if shape.model == Model::CasRegister {
        return match rng.below(3) {
            0 => Operation::Read,
            1 => Operation::Write(value(rng)),
            _ => Operation::CompareAndSet { expected: value(rng), new: value(rng) },
        };
    }
    let mut names = names.to_vec();
    for _ in 0..rng.index(names.len()) {
        names.remove(rng.index(names.len()));
    }
    let step = |name| if client % 2 == 1 { Step::Read(name) } else { Step::Write(name, value(rng)) };
    Operation::Transaction(names.into_iter().map(step).collect())
}

/// Records a CAS register, or transactions on three registers. A rejected compare-and-set is recorded as failed.
///
/// With `has_bursts`, all timeouts happen during four partitions. With `has_stale_replica`, two clients in five read
/// from an isolated replica between 60% and 80% of the history, which other operations may hide. Otherwise the history
/// is linearizable.
#[inline]
pub fn jepsen(shape: &Shape, has_bursts: bool, has_stale_replica: bool) -> History {
    let rng = &mut TestRng::new(shape.seed);
    let names = ["x", "y", "z"].map(Arc::from);
    let object = CheckOptions::new(shape.model).object();
    let mut state = object.initial();
    let mut replica = object.initial();
    let mut records = Vec::new();
    let mut clients = shape.concurrency;
    // The effect time, call time, position and name of each client's next operation.
    let mut ready: BinaryHeap<_> = (0..clients).map(|slot| Reverse((delay(rng), 0, slot, slot))).collect();
    for step in 0..shape.operations as u64 {
        let Reverse((now, call, slot, mut client)) = ready.pop().expect("every client is queued");
        let progress = 4_000 * step / shape.operations as u64;
        let is_partitioned = (progress + 500) % 1_000 * PARTITION_TIMEOUTS < 1_000 * shape.unknown_permille;
        let times_out = if has_bursts {
            is_partitioned && rng.permille(PARTITION_TIMEOUTS)
        } else {
            rng.permille(shape.unknown_permille)
        };
        if progress < 2_400 {
            replica = state.clone();
        }
        let operation = operation(shape, slot, &names, rng);
        let is_stale = has_stale_replica && progress < 3_200 && slot % 5 < 2 && operation.is_read();
        let (after, reply) = execute(&object, if is_stale { &replica } else { &state }, &operation)
            .expect("no operation blocks");
        if !is_stale && (!times_out || rng.permille(500)) {
            state = after;
        }
        let end = now + delay(rng);
        records.push(Record {
            client: ClientId::from_index(client),
            key: Key(0),
            operation,
            call: Timestamp(call),
            end: (!times_out).then_some(Timestamp(end)),
            outcome: match reply {
                _ if times_out => Outcome::Unknown,
                Reply::Answer(false) => Outcome::Failed,
                reply => Outcome::Ok(reply),
            },
        });
        let mut next = end + 1 + delay(rng) / 4;
        if times_out {
            next += TIMEOUT;
            client = clients;
            clients += 1;
        }
        ready.push(Reverse((next + delay(rng), next, slot, client)));
    }
    // The order of the records must not reveal the linearization.
    anachron_sorted::by_key(&mut records, |record| (record.call, record.client));
    let clients = (0..clients).map(|client| format!("c{client}")).collect();
    History { records, clients, keys: ["x"].into_iter().collect(), ..History::default() }
}
