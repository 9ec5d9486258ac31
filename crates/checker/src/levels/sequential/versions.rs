//! Decides sequential consistency for keys and lists whose values reveal which update each operation observed.
//!
//! ```text
//! c1: append a, append b    c2: read → "ba"     a was appended to "b", but c1 ordered it before b
//! ```
//!
//! [`append_recovery`] turns an append into a compare-and-set if its result was observed, and into a write otherwise.
//! If no value is then written twice, each operation is a transaction whose read has a known writer. The algorithm for
//! serializability orders those by their dependencies, instead of trying the interleavings of all clients.

use anachron_history::History;
use anachron_sorted::SortedMap;
use anachron_vocabulary::OperationId;

use crate::decide::append_recovery::{self, RecoveredRegister};
use crate::levels::process_order::Sessions;
use crate::levels::{Evidence, LevelResult};
use crate::machine::{Class, Compiled, compile};
use crate::search::instance::TimedOperation;
use crate::transactions::accesses::{Access, Serialization, Source, serialize};
use crate::{Budget, Subhistory};

/// An operation on a register, with the values that it needs and leaves.
struct Step {
    id: OperationId,
    register: u32,
    /// The value that the register starts with.
    initial: u32,
    read: Option<u32>,
    written: Option<u32>,
    /// For an append, the operation whose result shows which value it extended.
    witness: Option<OperationId>,
}

/// Decides sequential consistency, or returns `None` if the values do not reveal every read's writer.
pub(super) fn check(
    history: &History,
    subhistories: &[Subhistory<'_>],
    budget: &mut Budget<'_>,
) -> Option<LevelResult> {
    let mut steps = Vec::new();
    for (subhistory, register) in subhistories.iter().zip(0..) {
        let RecoveredRegister { machine, operations, witnesses, .. } = match as_register(subhistory)? {
            Ok(register) => register,
            Err(conflicting) => return Some(LevelResult::Violated(Evidence::Clash(conflicting))),
        };
        for (&TimedOperation { id, class, .. }, witness) in operations.iter().zip(witnesses) {
            let (read, written) = match machine.classes[class as usize] {
                Class::Read(value) => (Some(value), None),
                Class::Write(value) => (None, Some(value)),
                Class::Swap(expected, new) => (Some(expected), Some(new)),
                Class::FailedSwap(_) | Class::Replace(..) => return None,
            };
            let witness = witness.map(|index| operations[index].id);
            steps.push(Step { id, register, initial: machine.initial, read, written, witness });
        }
    }

    let writers = index_writers(&steps)?;
    let mut steps = match find_effective(history, &steps, &writers) {
        Ok(steps) => steps,
        Err(read) => return Some(LevelResult::Violated(Evidence::ThinAir { read })),
    };
    // This is process order within each session.
    anachron_sorted::by_key(&mut steps, |step| {
        let record = history.record(step.id);
        (record.call, record.end.unwrap_or(record.call), step.id)
    });

    Some(match serialize(history, &to_accesses(history, &steps), budget) {
        Ok(Serialization::Order(order)) => LevelResult::Holds(Evidence::Order(order)),
        Ok(Serialization::Impossible(operations)) => {
            LevelResult::Violated(Evidence::Clash(with_witnesses(operations, &steps)))
        }
        Err(limit) => LevelResult::Undecided(limit),
    })
}

/// Adds the operations that show what the appends among `operations` extended.
fn with_witnesses(mut operations: Vec<OperationId>, steps: &[&Step]) -> Vec<OperationId> {
    let witnesses: Vec<OperationId> =
        steps.iter().filter(|step| operations.contains(&step.id)).filter_map(|step| step.witness).collect();
    operations.extend(witnesses);
    anachron_sorted::ascending(&mut operations);
    operations.dedup();
    operations
}

/// Returns a register with the same legal orders as the object, or operations that show two results of one append.
fn as_register(subhistory: &Subhistory<'_>) -> Option<Result<RecoveredRegister, Vec<OperationId>>> {
    let (compiled, mut operations) = compile(subhistory);
    let machine = match compiled {
        Compiled::Register(machine) => {
            return Some(Ok(RecoveredRegister::without_appends(machine, operations)));
        }
        Compiled::Text(machine) => machine,
        Compiled::Object(_) => return None,
    };

    // If all operations are concurrent, the recovery cannot rely on real time.
    for operation in &mut operations {
        operation.call = 0;
        operation.returned = operation.returned.map(|_| 0);
    }
    let recovered = append_recovery::as_register(&machine, &operations)?;
    Some(recovered.map_err(|indices| indices.iter().map(|&index| operations[index].id).collect()))
}

/// The index of the step that writes each value of each register.
type Writers = SortedMap<(u32, u32), usize>;

/// Returns `None` if a value has two writers, or if an initial value has one.
fn index_writers(steps: &[Step]) -> Option<Writers> {
    let entries =
        steps.iter().enumerate().filter_map(|(index, step)| Some(((step.register, step.written?), index)));
    let writers: Writers = entries.clone().collect();
    let rewrites_initial = steps.iter().any(|step| step.written == Some(step.initial));
    (writers.len() == entries.count() && !rewrites_initial).then_some(writers)
}

/// Returns the steps that must take effect: the successful ones, and the writers of what those read. Any valid order
/// remains valid without the others. Fails with an operation that needs a value which nothing writes.
fn find_effective<'s>(
    history: &History,
    steps: &'s [Step],
    writers: &Writers,
) -> Result<Vec<&'s Step>, OperationId> {
    let mut is_effective = vec![false; steps.len()];
    let mut pending: Vec<usize> =
        (0..steps.len()).filter(|&index| history.record(steps[index].id).returned().is_some()).collect();
    while let Some(index) = pending.pop() {
        let step = &steps[index];
        if !std::mem::replace(&mut is_effective[index], true)
            && let Some(value) = step.read.filter(|&value| value != step.initial)
        {
            pending.push(*writers.get(&(step.register, value)).ok_or(step.id)?);
        }
    }
    Ok(steps
        .iter()
        .zip(is_effective)
        .filter_map(|(step, is_effective)| is_effective.then_some(step))
        .collect())
}

fn to_accesses(history: &History, steps: &[&Step]) -> Vec<Access> {
    let ids: Vec<OperationId> = steps.iter().map(|step| step.id).collect();
    let sessions = Sessions::with_split_operations(history, &ids);
    let writers: Writers = (steps.iter().enumerate())
        .filter_map(|(index, step)| Some(((step.register, step.written?), index)))
        .collect();

    let accesses = steps.iter().zip(&sessions.locations).map(|(step, location)| Access {
        id: step.id,
        session: location.session,
        register: step.register,
        source: step.read.map(|value| {
            writers.get(&(step.register, value)).map_or(Source::Initial, |&writer| Source::Access(writer))
        }),
        writes: step.written.is_some(),
    });
    accesses.collect()
}

#[cfg(test)]
mod tests {
    use anachron_history::Timestamp;
    use anachron_vocabulary::Key;

    use super::super::Search;
    use super::*;
    use crate::levels::State;
    use crate::testing::{self, Shape, TestRng, format_history};
    use crate::{CheckOptions, Model, naive, partition};

    /// Generates a linearizable history, and exchanges the results of some reads.
    fn near_miss(model: Model, rng: &mut TestRng) -> History {
        let mut history = testing::linearizable(&Shape {
            model,
            operations: 4 + rng.index(10),
            concurrency: 2 + rng.index(3),
            values: 0,
            keys: 1 + rng.below(2),
            unknown_permille: rng.choose(&[0, 200]),
            seed: rng.next_u64(),
        });
        let reads: Vec<usize> = (0..history.records.len())
            .filter(|&index| history.records[index].operation.is_read())
            .filter(|&index| history.records[index].returned().is_some())
            .collect();
        for &read in &reads {
            let other = history.records[rng.choose(&reads)].clone();
            if other.key == history.records[read].key && rng.permille(500) {
                history.records[read].outcome = other.outcome;
            }
        }
        history
    }

    /// Returns whether the naive checker accepts the operations when they run one after another in this order.
    fn is_legal(history: &History, options: &CheckOptions, order: &[OperationId]) -> bool {
        let mut serial = History { records: Vec::new(), ..history.clone() };
        for (&id, time) in order.iter().zip((0..).step_by(2)) {
            let mut record = history.record(id).clone();
            record.call = Timestamp(time);
            record.end = record.end.map(|_| Timestamp(time + 1));
            serial.records.push(record);
        }
        (0..2).map(Key).all(|key| {
            let mut object = serial.clone();
            object.records.retain(|record| record.key == key);
            naive::linearization(&object, options).is_some()
        })
    }

    /// Returns whether an order has every successful operation, and keeps each client's order.
    fn keeps_sessions(history: &History, order: &[OperationId]) -> bool {
        let mut successful = history.iter().filter(|(_, record)| record.returned().is_some());
        successful.all(|(id, record)| {
            let Some(position) = order.iter().position(|&other| other == id) else { return false };
            let mut earlier = order[..position].iter().map(|&other| history.record(other));
            !earlier.any(|other| other.client == record.client && record.precedes(other))
        })
    }

    mod slow {
        use super::*;

        /// The exhaustive search is itself compared with the definition, in `tests/levels`.
        #[test]
        fn agrees_with_the_exhaustive_search() {
            let mut rng = TestRng::new(3);
            for model in [Model::KeyValue, Model::List, Model::CasRegister] {
                let options = CheckOptions::new(model).initial(testing::initial(model));
                let (mut held, mut violated) = (0, 0);
                for _ in 0..testing::cases(20_000) {
                    let history = near_miss(model, &mut rng);
                    let objects = partition(&history, &options).expect("operations of the model");
                    let Some(result) = check(&history, &objects, &mut Budget::default()) else { continue };

                    let expected = Search::new(&history, &objects, None).run(&mut Budget::default());
                    assert_eq!(result.state(), expected.state(), "{result:?}\n{}", format_history(&history));
                    if let LevelResult::Holds(Evidence::Order(order)) = &result {
                        let is_valid = is_legal(&history, &options, order) && keeps_sessions(&history, order);
                        assert!(is_valid, "{order:?}\n{}", format_history(&history));
                    }
                    held += usize::from(result.state() == State::Holds);
                    violated += usize::from(result.state() == State::Violated);
                }
                assert!(held > 50 && violated > 20, "{model}: {held} hold and {violated} do not");
            }
        }
    }
}
