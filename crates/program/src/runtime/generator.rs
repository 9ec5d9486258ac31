//! Generates the operations of a workload, in Maelstrom's proportions, except that `kafka` seeks twice as often.
//!
//! # Differences from Maelstrom
//!
//! The payloads of `echo` are unique, whereas Maelstrom's repeat. The requests of `lin-kv` differ too.
//!
//! **Maelstrom:** Values are 0 to 4. Half of the clients only read, and `--concurrency` must be a multiple of `2n`. A key is
//! retired only when more than 20 Jepsen processes would otherwise use it.
//!
//! **Anachron:** Values are unique per key, and are not written in increasing order. A `cas` expects a recently written value.
//! Each of the `--key-count` keys is retired after about 100 operations. `--concurrency` can have any value.

use anachron_node::Random;
use anachron_vocabulary::{Key, Operation, Step, Value};

use crate::runtime::{Test, Workload};

fn to_i64(number: usize) -> i64 {
    i64::try_from(number).expect("the number fits in an `i64`")
}

/// The base for `kafka` message values, which keeps them visibly distinct from offsets.
const MESSAGE_VALUE_BASE: i64 = 100_000;

/// A key that operations may use.
#[derive(Clone, Copy)]
struct ActiveKey {
    id: usize,
    /// The number of writes to it so far.
    writes: usize,
}

/// Generates random client operations.
#[derive(Clone)]
pub(crate) struct OperationGenerator<'t> {
    test: &'t Test,
    /// The number of unique values used so far.
    value_count: i64,
    active: Vec<ActiveKey>,
    /// The number of keys created so far.
    key_count: usize,
}

/// The approximate number of operations on a register before it is replaced, which bounds the size of each
/// check.
const OPERATIONS_PER_REGISTER: usize = 100;

/// Returns the value of the write with this `index` to a register: 0, 3, 1, 4, 2, then 5, 8, 6, 9, 7 and so on.
///
/// The values are unique, which keeps the check fast. They must not increase monotonically, or a node that keeps the
/// largest value instead of the latest would pass.
fn register_value(index: usize) -> Value {
    const BLOCK: [usize; 5] = [0, 3, 1, 4, 2];
    let position = index % BLOCK.len();
    Value::Integer(to_i64(index - position + BLOCK[position]))
}

impl<'t> OperationGenerator<'t> {
    pub(crate) fn new(test: &'t Test) -> Self {
        let active = (0..test.keys).map(|id| ActiveKey { id, writes: 0 }).collect();
        Self { test, value_count: 0, active, key_count: test.keys }
    }

    /// Returns the key names.
    pub(crate) fn keys(&self) -> Vec<String> {
        match self.test.workload {
            Workload::LinKv => (0..self.key_count).map(|number| number.to_string()).collect(),
            // Transactions treat all registers as one object.
            Workload::TxnListAppend | Workload::TxnRwRegister => vec!["database".to_owned()],
            other => vec![other.name().to_owned()],
        }
    }

    /// Generates an operation whose name is in `names`. At least one of the names must belong to the workload.
    pub(crate) fn generate_one_of(&mut self, names: &[&str], random: &mut Random) -> (Key, Operation) {
        if self.test.workload.operation_names().iter().all(|name| names.contains(name)) {
            return self.generate(random);
        }
        loop {
            // A discarded operation must not use up a value or retire a key.
            let mut next = self.clone();
            let (key, operation) = next.generate(random);
            if names.contains(&self.test.workload.operation_name(&operation)) {
                *self = next;
                return (key, operation);
            }
        }
    }

    fn generate(&mut self, random: &mut Random) -> (Key, Operation) {
        let mut below = |bound: usize| {
            usize::try_from(random.below(bound as u64)).expect("the result is less than `bound`")
        };
        let operation = match self.test.workload {
            Workload::LinKv => return self.register_operation(&mut below),
            Workload::Echo => {
                Operation::Contains(format!("Please echo {}", self.next_value()).as_str().into())
            }
            Workload::UniqueIds => Operation::Dequeue,
            Workload::Broadcast | Workload::GSet if below(2) == 0 => Operation::Add(self.next_value().into()),
            // Maelstrom's `g-counter` is `pn-counter` without the negative half of its additions, so one
            // operation in three is an addition.
            Workload::GCounter if below(3) == 0 => Operation::Increment(to_i64(below(5))),
            Workload::PnCounter if below(2) == 0 => Operation::Increment(to_i64(below(10)) - 5),
            Workload::TxnListAppend | Workload::TxnRwRegister => {
                let steps = 1 + below(self.test.steps);
                Operation::Transaction((0..steps).map(|_| self.transaction_step(&mut below)).collect())
            }
            Workload::Kafka => self.kafka_operation(&mut below),
            _ => Operation::Read,
        };
        (Key(0), operation)
    }

    /// Returns 0, 1, 2 and so on.
    fn next_value(&mut self) -> i64 {
        self.value_count += 1;
        self.value_count - 1
    }

    /// Chooses an index into `active`. Each index is twice as likely as the one before it, so a few keys are contended.
    fn skewed_slot(&self, below: &mut impl FnMut(usize) -> usize) -> usize {
        let mut slots = (0..self.active.len()).rev().cycle();
        slots.find(|_| below(2) == 0).expect("there is at least one key")
    }

    /// Generates a send, a poll or, occasionally, a seek to the committed offsets.
    fn kafka_operation(&mut self, below: &mut impl FnMut(usize) -> usize) -> Operation {
        if below(32) == 0 {
            return Operation::Peek;
        }
        if below(2) == 0 {
            return Operation::Dequeue;
        }
        let slot = self.skewed_slot(below);
        let log = self.active[slot].id.to_string();
        self.count_write(slot, self.test.writes);
        Operation::Enqueue(Value::from_iter([
            Value::from(&*log),
            (MESSAGE_VALUE_BASE + self.next_value()).into(),
        ]))
    }

    fn register_operation(&mut self, below: &mut impl FnMut(usize) -> usize) -> (Key, Operation) {
        let slot = below(self.active.len());
        let ActiveKey { id: number, writes: written } = self.active[slot];
        let (key, new) = (Key::from_index(number), register_value(written));
        let operation = match below(6) {
            0..3 => return (key, Operation::Read),
            // Prefer a write for a new key, because a compare-and-set cannot create one.
            kind if kind == 3 || written == 0 && below(4) > 0 => Operation::Write(new),
            // Expect a recently written value, so that the compare-and-set is likely to succeed.
            _ => Operation::CompareAndSet {
                expected: register_value(written.saturating_sub(1 + below(2))),
                new,
            },
        };
        // Only writes are counted, and they are half of all operations.
        self.count_write(slot, OPERATIONS_PER_REGISTER / 2);
        (key, operation)
    }

    fn transaction_step(&mut self, below: &mut impl FnMut(usize) -> usize) -> Step {
        loop {
            let slot = self.skewed_slot(below);
            let ActiveKey { id, writes } = self.active[slot];
            let (name, value) = (id.to_string().into(), to_i64(writes + 1).into());
            if below(2) == 0 {
                return Step::Read(name);
            }
            // As in Elle, a key that has reached its write limit stays active until another write selects it,
            // so that its last write can be read.
            if writes >= self.test.writes.max(1) {
                self.retire(slot);
                continue;
            }
            self.active[slot].writes += 1;
            return match self.test.workload {
                Workload::TxnListAppend => Step::Append(name, value),
                _ => Step::Write(name, value),
            };
        }
    }

    /// Counts a write to an active key, and retires the key after `limit` writes.
    fn count_write(&mut self, slot: usize, limit: usize) {
        self.active[slot].writes += 1;
        if self.active[slot].writes >= limit {
            self.retire(slot);
        }
    }

    /// Replaces an active key with a new one.
    fn retire(&mut self, slot: usize) {
        self.active[slot] = ActiveKey { id: self.key_count, writes: 0 };
        self.key_count += 1;
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use anachron_sim::Distribution;
    use anachron_vocabulary::{Ratio, VirtualDuration};

    use super::*;

    fn generate(workload: Workload, names: &[&str]) -> Vec<Operation> {
        let test = Test {
            workload,
            nodes: vec!["n0".to_owned()],
            clients: 1,
            pause: None,
            time: VirtualDuration::secs(1),
            latency: Distribution::ZERO,
            loss: Ratio::ZERO,
            nemeses: Vec::new(),
            nemesis_interval: VirtualDuration::secs(1),
            keys: 1,
            steps: 2,
            writes: 16,
        };
        let (mut generator, mut random) = (OperationGenerator::new(&test), Random::new(1, 1));
        (0..300).map(|_| generator.generate_one_of(names, &mut random).1).collect()
    }

    #[test]
    fn generates_exactly_the_chosen_operations() {
        for workload in Workload::ALL {
            let all = workload.operation_names();
            for chosen in all.chunks(1).chain(all.windows(2)).chain([all]) {
                let generated: BTreeSet<&str> = generate(workload, chosen)
                    .iter()
                    .map(|operation| workload.operation_name(operation))
                    .collect();
                assert_eq!(generated, chosen.iter().copied().collect(), "{workload}");
            }
        }
    }

    #[test]
    fn register_values_are_unique() {
        let values: BTreeSet<Value> = (0..50).map(register_value).collect();
        assert_eq!(values, (0..50).map(Value::Integer).collect());
    }

    #[test]
    fn discarded_operations_use_no_values() {
        let writes = [0, 3, 1, 4, 2].map(|value| Operation::Write(Value::Integer(value)));
        assert_eq!(generate(Workload::LinKv, &["write"])[..5], writes);
    }
}
