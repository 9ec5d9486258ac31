//! Decides long histories from a few numbers an operation: registers and queues whose values are unique.
//!
//! ```
//! use anachron_checker::Model;
//! use anachron_checker::bulk::{Bulk, Conclusion};
//! use anachron_history::{Plain, PlainEffect};
//!
//! let mut register = Bulk::new(Model::Register, 0, 1 << 20).expect("a model that it knows");
//! register.add(&[
//!     Plain { key: 0, effect: PlainEffect::Write(5), call: 10, returned: Some(20) },
//!     Plain { key: 0, effect: PlainEffect::Read(0), call: 30, returned: Some(40) },
//! ]);
//! // 5 was written before the read of 0 began.
//! assert_eq!(register.conclude(), Conclusion::Clash { object: 0, values: vec![0, 5] });
//! ```
//!
//! Ten million operations take gigabytes as a [`History`](anachron_history::History). Most of them are linearizable. To know that,
//! it is enough to keep the first return and the last call of each value. Operations may come in any order.
//!
//! There is no order and no core. But where a history is not linearizable, one or two values show it: the operations on them alone have
//! no order, and [`check`](crate::check()) proves that. What can't be told this way is left to a check of the whole history.

mod queues;
mod registers;
mod skim;

use std::rc::Rc;

use anachron_history::Plain;

use crate::Model;
use crate::memory::Memory;
use crate::table::{IndexTable, mix};
use queues::Queues;
use registers::Registers;

pub use skim::{Lines, Look, Progress, Skim};

/// The objects of a long history.
#[derive(Debug)]
pub struct Bulk {
    objects: Objects,
    /// False once there is something that it can't judge.
    can_tell: bool,
}

/// What is known of a long history.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Conclusion {
    /// Every object is linearizable.
    Linearizable,
    /// The operations of this object on these values have no order, whatever the others did.
    Clash {
        /// The object.
        object: u32,
        /// The values, ascending.
        values: Vec<u64>,
    },
    /// That can't be told this way.
    Unsaid,
}

impl Conclusion {
    fn clash(object: u32, mut values: Vec<u64>) -> Self {
        values.sort_unstable();
        Self::Clash { object, values }
    }
}

#[derive(Debug)]
enum Objects {
    Registers(Registers),
    Queues(Queues),
}

impl Bulk {
    /// Objects of this model, which may take so many bytes. `initial` is what a register holds at first. Nothing for other models.
    pub fn new(model: Model, initial: u64, memory: usize) -> Option<Self> {
        let memory = Memory::new(memory);
        let objects = match model {
            Model::Register | Model::CasRegister | Model::KeyValue => {
                Objects::Registers(Registers::new(initial, memory))
            }
            Model::Queue => Objects::Queues(Queues::new(memory)),
            _ => return None,
        };
        Some(Self { objects, can_tell: true })
    }

    /// Takes more operations. False if there is no use in going on.
    pub fn add(&mut self, operations: &[Plain]) -> bool {
        self.can_tell = self.can_tell
            && match &mut self.objects {
                Objects::Registers(registers) => operations.iter().all(|plain| registers.add(plain)),
                Objects::Queues(queues) => operations.iter().all(|plain| queues.add(plain)),
            };
        self.can_tell
    }

    /// What follows from all operations together.
    pub fn conclude(self) -> Conclusion {
        match self.objects {
            _ if !self.can_tell => Conclusion::Unsaid,
            Objects::Registers(registers) => registers.conclude(),
            Objects::Queues(queues) => queues.conclude(),
        }
    }
}

/// Entries by object and value, found by a hash.
#[derive(Debug)]
struct ByValue<T> {
    entries: Vec<T>,
    table: IndexTable,
    memory: Rc<Memory>,
}

/// An entry of [`ByValue`].
trait OfValue {
    /// The object and the value.
    fn place(&self) -> (u32, u64);
}

impl<T: OfValue> ByValue<T> {
    fn new(memory: Rc<Memory>) -> Self {
        Self { entries: Vec::new(), table: IndexTable::default(), memory }
    }

    /// The entry of this object and value, which is `new` if there was none. Nothing if there is no room.
    #[inline]
    fn entry(&mut self, new: T) -> Option<&mut T> {
        if !self.memory.room(&mut self.entries, 1) || !self.table.make_room(&self.memory) {
            return None;
        }
        let next = u32::try_from(self.entries.len()).ok()?;
        let place = new.place();
        let hash = hash(place);
        let entries = &self.entries;
        let (index, known) =
            self.table.find_or_insert(hash, next, |index| entries[index as usize].place() == place);
        if !known {
            self.entries.push(new);
        }
        Some(&mut self.entries[index as usize])
    }
}

/// A hash by which neighbours lie together: most values were written just before, and their neighbours with them.
#[inline]
fn hash((object, value): (u32, u64)) -> u64 {
    const NEIGHBOURS: u32 = 6;
    // The lowest bits tell kinds of values apart.
    let value = value >> 3;
    let group = mix(u64::from(object) + 1, value >> NEIGHBOURS);
    (group << NEIGHBOURS | value & ((1 << NEIGHBOURS) - 1)) << 32
}

#[cfg(test)]
mod tests {
    use anachron_history::{History, PlainEffect};
    use anachron_vocabulary::{Operation, Outcome, Reply, Value};

    use super::*;
    use crate::testing::{
        Dice, Shape, do_a_change_twice, initial, linearizable, lose_a_change, plant_violation,
    };
    use crate::{CheckOptions, Decision, check};

    fn number(value: &Value) -> u64 {
        match value {
            Value::Null => 0,
            Value::Integer(number) => 1 + number.cast_unsigned(),
            other => panic!("{other} is not drawn"),
        }
    }

    fn judge(history: &History, model: Model) -> Conclusion {
        let mut bulk = Bulk::new(model, number(&initial(model)), usize::MAX).expect("a model that it knows");
        for record in &history.records {
            let effect = match (&record.operation, &record.outcome) {
                (_, Outcome::Failed) | (Operation::Read, Outcome::Unknown) => PlainEffect::Nothing,
                (Operation::Write(value), _) => PlainEffect::Write(number(value)),
                (Operation::Read, Outcome::Ok(Reply::Value(value))) => PlainEffect::Read(number(value)),
                (Operation::Enqueue(value), _) => PlainEffect::Enqueue(number(value)),
                (Operation::Dequeue, Outcome::Ok(Reply::Value(Value::Null)) | Outcome::Unknown) => {
                    PlainEffect::FoundEmpty
                }
                (Operation::Dequeue, Outcome::Ok(Reply::Value(value))) => PlainEffect::Dequeue(number(value)),
                other => panic!("{other:?} is not drawn"),
            };
            let returned = record.returned().map(|returned| returned.0);
            bulk.add(&[Plain { key: record.key.0, effect, call: record.call.0, returned }]);
        }
        bulk.conclude()
    }

    /// The operations on these values of an object.
    fn only(history: &History, object: u32, values: &[u64]) -> History {
        let is_listed = |value: &Value| values.contains(&number(value));
        let mut part = history.clone();
        part.records.retain(|record| {
            record.key.0 == object
                && match (&record.operation, &record.outcome) {
                    (Operation::Write(value) | Operation::Enqueue(value), _)
                    | (_, Outcome::Ok(Reply::Value(value))) => is_listed(value),
                    _ => false,
                }
        });
        part
    }

    /// It may only decide as the whole check does, and must decide unless a value comes twice or a dequeue is lost.
    #[test]
    fn it_agrees_with_the_whole_check() {
        let mut dice = Dice::new(1);
        let (mut yes, mut no, mut unsaid) = (0, 0, 0);
        for seed in 0..4_000 {
            let model = dice.one_of(&[Model::Register, Model::Queue]);
            let shape = Shape {
                model,
                operations: 4 + dice.index(30),
                concurrency: 2 + dice.index(4),
                values: dice.one_of(&[0, 0, 0, 6]),
                keys: dice.one_of(&[1, 3]),
                unknown_permille: dice.one_of(&[0, 0, 150]),
                seed,
            };
            let mut history = linearizable(&shape);
            match dice.below(5) {
                0 => drop(plant_violation(&mut history, seed)),
                1 => drop(lose_a_change(&mut history, seed)),
                2 => drop(do_a_change_twice(&mut history, seed)),
                _ => {}
            }
            let options = CheckOptions::new(model).initial(initial(model));
            let decide = |history: &History| {
                check(history, &options).expect("operations that the model knows").decision()
            };
            let judged = decide(&history);
            match judge(&history, model) {
                Conclusion::Linearizable => {
                    assert_eq!(judged, Decision::Linearizable, "{shape:?} {:?}", history.records);
                    yes += 1;
                }
                Conclusion::Clash { object, values } => {
                    let clash = only(&history, object, &values);
                    assert_eq!(decide(&clash), Decision::NotLinearizable, "{shape:?} {:?}", clash.records);
                    no += 1;
                }
                Conclusion::Unsaid => unsaid += 1,
            }
        }
        assert!(yes > 1_000 && no > 300 && unsaid < 1_800, "{yes} yes, {no} no, {unsaid} unsaid");
    }

    #[test]
    fn an_answer_empty_needs_a_gap() {
        let queue = |operations: &[(PlainEffect, i64, i64)]| {
            let mut bulk = Bulk::new(Model::Queue, 0, usize::MAX).expect("a model that it knows");
            let plain = |&(effect, call, returned)| Plain { key: 0, effect, call, returned: Some(returned) };
            bulk.add(&operations.iter().map(plain).collect::<Vec<_>>())
                && bulk.conclude() == Conclusion::Linearizable
        };
        let (came, went) = ((PlainEffect::Enqueue(1), 0, 10), (PlainEffect::Dequeue(1), 20, 30));
        assert!(!queue(&[came, went, (PlainEffect::FoundEmpty, 12, 18)]));
        assert!(queue(&[came, went, (PlainEffect::FoundEmpty, 12, 20)]));
        assert!(!queue(&[came, went, (PlainEffect::Enqueue(2), 12, 19), (PlainEffect::FoundEmpty, 13, 25)]));
    }

    #[test]
    fn extreme_timestamps_do_not_hide_a_violation() {
        let register = |operations: &[(PlainEffect, i64, i64)]| {
            let mut bulk = Bulk::new(Model::Register, 0, usize::MAX).expect("a supported model");
            let plain = |&(effect, call, returned)| Plain { key: 0, effect, call, returned: Some(returned) };
            bulk.add(&operations.iter().map(plain).collect::<Vec<_>>());
            bulk.conclude()
        };
        assert_eq!(register(&[(PlainEffect::Read(4), 0, i64::MAX)]), Conclusion::clash(0, vec![4]));
        let slow = [(PlainEffect::Write(4), 7, i64::MAX), (PlainEffect::Read(4), 0, i64::MAX)];
        assert_eq!(register(&slow), Conclusion::Linearizable);
        let stale = [(PlainEffect::Write(4), i64::MIN, i64::MIN), (PlainEffect::Read(0), 0, 1)];
        assert_ne!(register(&stale), Conclusion::Linearizable);
    }

    #[test]
    fn too_little_memory_is_no_answer() {
        let mut bulk = Bulk::new(Model::Register, 0, 1_000).expect("a model that it knows");
        let writes: Vec<Plain> = (1..100)
            .map(|value| Plain { key: 0, effect: PlainEffect::Write(value), call: 0, returned: Some(1) })
            .collect();
        assert!(!bulk.add(&writes) && bulk.conclude() == Conclusion::Unsaid);
    }
}
