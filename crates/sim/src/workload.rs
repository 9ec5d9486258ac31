//! Client workloads: scripted or randomly generated operations.

use std::rc::Rc;
use std::sync::Arc;

use anachron_environment::UNIQUE_VALUES_PER_CLIENT;
use anachron_history::Record;
use anachron_node::Random;
use anachron_vocabulary::{Clause, ClientId, Interactive, Key, NodeId, Operation, Step, Value, VirtualTime};

use crate::streams::derive_bits;
use crate::{Generated, OperationKind, ScriptedOperation, Values, Workload};

/// The keys that a generated workload chooses from.
#[derive(Clone)]
pub(crate) struct KeyTable<'w> {
    /// The names of all the environment's keys.
    names: &'w [String],
    weighted: &'w [(u32, Key)],
    /// The running totals of the weights, if there are too many to scan for each operation.
    totals: Option<Rc<[u64]>>,
}

impl<'w> KeyTable<'w> {
    const MAX_SCANNED: usize = 32;

    pub(crate) fn new(names: &'w [String]) -> Self {
        Self { names, weighted: &[], totals: None }
    }

    /// Switches to the keys of the next client, unless it shares those of an earlier one.
    pub(crate) fn select(&mut self, workload: &'w Workload) {
        let Workload::Generated(Generated { keys, .. }) = workload else { return };
        if keys.is_empty() || keys == self.weighted {
            return;
        }
        let totals = keys.iter().scan(0, |total, &(weight, _)| {
            *total += u64::from(weight);
            Some(*total)
        });
        self.totals = (keys.len() > Self::MAX_SCANNED).then(|| totals.collect());
        self.weighted = keys;
    }

    fn choose(&self, bits: u64) -> Key {
        let Some(totals @ [.., sum]) = self.totals.as_deref() else {
            return choose_weighted(self.weighted, bits);
        };
        let sample = below(*sum, bits).unsigned_abs();
        self.weighted[totals.partition_point(|&total| total <= sample)].1
    }
}

/// The source of a client's operations.
pub(crate) struct OperationSource<'w> {
    client: ClientId,
    workload: &'w Workload,
    keys: KeyTable<'w>,
    random: Random,
    /// The random words for the next operation. Every operation consumes eight, even if it needs fewer, so
    /// the k-th operation does not depend on the kinds of earlier ones.
    bits: [u64; 8],
    /// The number of operations issued so far.
    issued: usize,
    /// The number of unique values generated so far.
    unique_value_count: i64,
    /// The key of the current round of a repeated mix.
    round_key: Key,
}

impl<'w> OperationSource<'w> {
    pub(crate) fn new(client: ClientId, workload: &'w Workload, keys: KeyTable<'w>, random: Random) -> Self {
        Self {
            client,
            workload,
            keys,
            random,
            bits: [0; 8],
            issued: 0,
            unique_value_count: 0,
            round_key: Key(0),
        }
    }

    /// Returns the call time of the next operation, no earlier than `earliest`, or `None` if there are no
    /// more. If the client `must_release` a lock, a generated workload continues beyond its number of operations.
    pub(crate) fn next_call(&mut self, earliest: VirtualTime, must_release: bool) -> Option<VirtualTime> {
        match self.workload {
            Workload::Script(operations) => operations.get(self.issued).map(|next| next.at.max(earliest)),
            Workload::Generated(generated) => {
                if self.issued >= generated.operations as usize && !must_release {
                    return None;
                }
                self.draw();
                if generated.repeats_mix && !(self.issued as u64).is_multiple_of(total_weight(&generated.mix))
                {
                    return Some(earliest);
                }
                let think_time = generated.think_time.sample([self.bits[0], self.bits[1]]);
                Some(earliest.max(generated.start) + think_time)
            }
        }
    }

    /// Draws the random words for the next generated operation.
    pub(crate) fn draw(&mut self) {
        self.bits = self.random.block();
    }

    /// Takes the next operation. `held_lock` is a lock that the client may hold, and `known` has the operations whose values it
    /// may refer to, besides its own.
    pub(crate) fn take(&mut self, held_lock: Option<Key>, known: &[Record]) -> (Key, Operation) {
        self.issued += 1;
        match self.workload {
            Workload::Script(operations) => {
                let ScriptedOperation { key, operation, .. } = &operations[self.issued - 1];
                (*key, operation.clone())
            }
            Workload::Generated(generated) => self.generate(generated, held_lock, known),
        }
    }

    /// Returns the node that the script specifies for the current operation's first attempt, if any.
    pub(crate) fn scripted_node(&self) -> Option<NodeId> {
        match self.workload {
            Workload::Script(operations) => operations[self.issued - 1].node,
            Workload::Generated(_) => None,
        }
    }

    /// Returns the kind and the key of the operation that has just been issued.
    fn choose_kind_and_key(&mut self, generated: &Generated) -> (OperationKind, Key) {
        let [_, _, kind_bits, key_bits, ..] = self.bits;
        if !generated.repeats_mix {
            return (choose_weighted(&generated.mix, kind_bits), self.keys.choose(key_bits));
        }

        let position = (self.issued as u64 - 1) % total_weight(&generated.mix);
        if position == 0 {
            self.round_key = self.keys.choose(key_bits);
        }
        (at_weight(&generated.mix, position.into()), self.round_key)
    }

    fn generate(
        &mut self,
        generated: &Generated,
        held_lock: Option<Key>,
        known: &[Record],
    ) -> (Key, Operation) {
        let [_, _, _, _, value_bits, existing_bits, ..] = self.bits;
        let (kind, key) = self.choose_kind_and_key(generated);
        let mut existing_value = || {
            recent_value(known, key, existing_bits)
                .filter(|_| generated.values == Values::Unique)
                .unwrap_or_else(|| self.existing_value(generated.values, existing_bits))
        };
        match kind {
            OperationKind::Read => (key, Operation::Read),
            OperationKind::Write => {
                (key, Operation::Write(self.generate_value(generated.values, value_bits)))
            }
            OperationKind::Append => {
                (key, Operation::Append(self.generate_value(generated.values, value_bits)))
            }
            OperationKind::Delete => (key, Operation::Delete),
            OperationKind::Enqueue => {
                (key, Operation::Enqueue(self.generate_value(generated.values, value_bits)))
            }
            OperationKind::Dequeue => (key, Operation::Dequeue),
            OperationKind::Add => (key, Operation::Add(self.generate_value(generated.values, value_bits))),
            OperationKind::Remove => (key, Operation::Remove(existing_value())),
            OperationKind::Contains => (key, Operation::Contains(existing_value())),
            OperationKind::Increment => (key, Operation::Increment(1)),
            OperationKind::Claim => {
                (key, Operation::Claim(self.generate_value(generated.values, value_bits)))
            }
            OperationKind::Resign => (key, Operation::Resign(existing_value())),
            OperationKind::Transaction => (self.keys.weighted[0].1, self.transaction(generated)),
            OperationKind::CompareAndSet => {
                let expected = existing_value();
                (
                    key,
                    Operation::CompareAndSet {
                        expected,
                        new: self.generate_value(generated.values, value_bits),
                    },
                )
            }
            OperationKind::Acquire | OperationKind::Release | OperationKind::Lock => match held_lock {
                Some(lock) => (lock, Operation::Release),
                None => (key, Operation::Acquire),
            },
        }
    }

    /// Generates a transaction of one to four register reads and writes.
    fn transaction(&mut self, generated: &Generated) -> Operation {
        let [.., first, second] = self.bits;
        let step_count = 1 + usize::try_from(first % 4).expect("below 4");
        let plan = (1..=step_count).map(|step| {
            let [register_bits, bits] = derive_bits([first, second], step);
            let register: Arc<str> = self.keys.names[self.keys.choose(register_bits).index()].as_str().into();
            Clause::Take(if bits % 2 == 0 {
                Step::Read(register)
            } else {
                Step::Write(register, self.generate_value(generated.values, bits))
            })
        });
        Operation::Interactive(Interactive::Plan(plan.collect()))
    }

    /// Picks a value that the object may contain. With unique values, a fresh value would never match, so the
    /// candidates are the values that this client has already generated, plus one that is never written.
    fn existing_value(&mut self, values: Values, bits: u64) -> Value {
        match values {
            Values::Unique => {
                let offset = below(self.unique_value_count.unsigned_abs() + 1, bits);
                Value::Integer(self.unique_base() + offset)
            }
            Values::Below(_) => self.generate_value(values, bits),
        }
    }

    fn unique_base(&self) -> i64 {
        (i64::from(self.client.0) + 1) * i64::from(UNIQUE_VALUES_PER_CLIENT)
    }

    fn generate_value(&mut self, values: Values, bits: u64) -> Value {
        match values {
            Values::Unique => {
                self.unique_value_count += 1;
                Value::Integer(self.unique_base() + self.unique_value_count)
            }
            Values::Below(count) => Value::Integer(below(u64::from(count.max(1)), bits)),
        }
    }
}

/// Picks one of the last three values that `records` have offered to an object.
fn recent_value(records: &[Record], key: Key, bits: u64) -> Option<Value> {
    /// The number of records to search, which bounds the cost if there are many keys.
    const WINDOW: usize = 256;

    let of_key = records.iter().rev().take(WINDOW).filter(|record| record.key == key);
    let values = of_key.filter_map(|record| match &record.operation {
        Operation::Write(value)
        | Operation::Add(value)
        | Operation::Claim(value)
        | Operation::CompareAndSet { new: value, .. } => Some(value),
        _ => None,
    });
    values.take(usize::try_from(below(3, bits)).expect("below 3") + 1).last().cloned()
}

/// Maps `bits` to the range `0..bound`.
fn below(bound: u64, bits: u64) -> i64 {
    i64::try_from((u128::from(bits) * u128::from(bound)) >> 64).expect("a bound within 63 bits")
}

/// Picks one of `choices` with probability proportional to its weight.
fn choose_weighted<T: Copy>(choices: &[(u32, T)], bits: u64) -> T {
    at_weight(choices, (u128::from(bits) * u128::from(total_weight(choices))) >> 64)
}

fn total_weight<T>(choices: &[(u32, T)]) -> u64 {
    choices.iter().map(|(weight, _)| u64::from(*weight)).sum()
}

/// Returns the choice at a position, if each takes as many positions as its weight.
fn at_weight<T: Copy>(choices: &[(u32, T)], position: u128) -> T {
    let mut remaining = position;
    for &(weight, choice) in choices {
        if remaining < u128::from(weight) {
            return choice;
        }
        remaining -= u128::from(weight);
    }
    unreachable!("the sample is below the sum of the weights")
}
