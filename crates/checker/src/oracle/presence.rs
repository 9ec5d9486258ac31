//! Tests keys whose commands say that they existed against the naive search, and bounds the work on them.

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::command::{Command, Guard, Returns};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};

use super::{histories_per_model, naive_search, reduction_sets};
use crate::decide::{presence, versions};
use crate::explain::explain_first;
use crate::machine::compile_register;
use crate::search::instance::Instance;
use crate::search::{SearchResult, Strategy, search};
use crate::testing::{self, TestRng, format_history};
use crate::{
    Budget, CheckOptions, Model, ObjectState, Specification, Verdict, VerdictKind, check, check_within,
    partition, proof,
};

/// The first operations of [`operation`] are reads, writes and deletes that say whether the key existed.
const BASIC_KINDS: u64 = 10;
const ALL_KINDS: u64 = 17;

struct Workload {
    operations: u32,
    /// The first so many kinds of [`operation`] occur.
    kinds: u64,
    /// The number of distinct values, or 0 if each is new.
    values: u64,
    /// The average number of operations in progress.
    overlap: u64,
    timeout_permille: u64,
}

fn operation(kind: u64, value: Value, other: Value) -> Operation {
    let command = |base, guard, returns| Command { guard, returns, ..Command::new(base) }.into();
    match kind {
        0..5 => Operation::Read,
        5..8 => Operation::Write(value),
        8 | 9 => command(Operation::Delete, Guard::Always, Returns::Existed),
        10 => command(Operation::Read, Guard::Always, Returns::Existed),
        11 => command(Operation::Write(value), Guard::Always, Returns::Existed),
        12 => command(Operation::Write(value), Guard::Present, Returns::Plain),
        13 => command(Operation::Write(value), Guard::Absent, Returns::Plain),
        14 => command(Operation::Delete, Guard::Present, Returns::Plain),
        15 => Operation::Delete,
        _ => Operation::CompareAndSet { expected: other, new: value },
    }
}

impl Workload {
    /// Records an atomic key whose operations take effect 10 ticks apart.
    fn record(&self, options: &CheckOptions, rng: &mut TestRng) -> History {
        let object = options.object();
        let mut state = object.initial();
        let mut records = Vec::new();
        for index in 0..self.operations {
            let [value, other] =
                [(); 2].map(|()| if self.values == 0 { index.into() } else { rng.below_i64(self.values) });
            let operation = operation(rng.below(self.kinds), value.into(), other.into());
            let reply = match operation.as_command() {
                Some(command) => {
                    let is_present = state != ObjectState::Holds(Value::Null);
                    Reply::Answer(is_present != (command.guard == Guard::Absent))
                }
                None => testing::execute(&object, &state, &operation).expect("no operation blocks").1,
            };
            let times_out = rng.permille(self.timeout_permille);
            if !times_out || rng.permille(500) {
                state = object.step(&state, &operation, Some(&reply)).expect("the reply is correct");
            }

            let now = 10 * i64::from(index);
            let call = Timestamp(now - rng.below_i64(10 * self.overlap));
            let end = (!times_out).then(|| Timestamp(now + rng.below_i64(10 * self.overlap)));
            let outcome = if times_out { Outcome::Unknown } else { Outcome::Ok(reply) };
            records.push(Record { client: ClientId(index), key: Key(0), operation, call, end, outcome });
        }
        let clients = (0..records.len()).map(|client| format!("c{client}")).collect();
        History { records, clients, keys: [""].into_iter().collect(), ..History::default() }
    }
}

/// Returns a small history and its options. A few of its results may be wrong.
fn small_history(kinds: u64, rng: &mut TestRng) -> (History, CheckOptions) {
    let initial = if rng.permille(200) { 1.into() } else { Value::Null };
    let options = CheckOptions::new(Model::KeyValue).initial(initial);
    let workload = Workload {
        operations: 12,
        kinds,
        values: rng.choose(&[0, 0, 1, 3]),
        overlap: rng.choose(&[1, 3, 6]),
        timeout_permille: rng.choose(&[0, 0, 150, 400]),
    };
    let mut history = workload.record(&options, rng);
    for _ in 0..rng.below(8) {
        match &mut history.records[rng.index(12)].outcome {
            Outcome::Ok(Reply::Answer(answer)) => *answer = !*answer,
            Outcome::Ok(Reply::Value(value)) if rng.permille(300) => *value = Value::Null,
            _ => {}
        }
    }
    (history, options)
}

/// The search on demand finds most linearizations first, and would hide a rule that prunes them.
#[test]
fn no_reduction_loses_a_linearization_with_conditional_deletes() {
    let rng = &mut TestRng::new(72);
    let sets = reduction_sets();
    let histories = 4 * histories_per_model();
    let mut verdicts = [0; 2];
    for _ in 0..histories {
        let (history, options) = small_history(BASIC_KINDS, rng);
        let expected = naive_search(&history, &options);
        verdicts[usize::from(expected)] += 1;

        let mut plain = history.clone();
        let mut conditional = Vec::new();
        for (index, record) in plain.records.iter_mut().enumerate() {
            if !record.operation.is_command() {
                continue;
            }
            (record.operation, record.outcome) = match record.outcome {
                Outcome::Ok(Reply::Answer(false)) => {
                    (Operation::Read, Outcome::Ok(Reply::Value(Value::Null)))
                }
                Outcome::Ok(_) => (Operation::Delete, Outcome::Ok(Reply::Done)),
                _ => (Operation::Delete, Outcome::Unknown),
            };
            // A delete of unknown outcome means the same with and without the condition.
            if record.outcome != Outcome::Unknown || rng.permille(500) {
                conditional.push(OperationId::from_index(index));
            }
        }
        let object = &partition(&plain, &options).expect("supported operations")[0];
        let (machine, operations) = compile_register(object, &conditional);
        let split = versions::split_values(&machine, &operations).merge_unread();
        for (mut machine, operations) in [(machine, operations), (split.machine, split.operations)] {
            let instance = Instance::new(&machine, &operations);
            for strategy in [Strategy::DepthFirst, Strategy::BreadthFirst] {
                for reductions in [sets[0], rng.choose(&sets)] {
                    let (result, _) =
                        search(&instance, &mut machine, strategy, reductions, &mut Budget::default());
                    let found = matches!(result, SearchResult::Linearizable(_));
                    assert_eq!(found, expected, "{strategy:?} {reductions:?}\n{}", format_history(&history));
                }
            }
        }
    }
    assert!(verdicts.iter().all(|&count| count > histories / 8), "{verdicts:?}");
}

#[test]
fn deletes_take_linear_work() {
    let options = CheckOptions::new(Model::KeyValue);
    let rng = &mut TestRng::new(73);
    for kinds in [BASIC_KINDS, ALL_KINDS] {
        for (values, timeout_permille) in [(0, 0), (0, 30), (5, 0), (5, 30)] {
            let workload = Workload { operations: 1_000, kinds, values, overlap: 26, timeout_permille };
            let history = workload.record(&options, rng);
            let verdict =
                check_within(&history, &options, &mut Budget::default().configurations(50_000)).unwrap();
            assert_eq!(verdict.kind(), VerdictKind::Linearizable, "{kinds} {values} {timeout_permille}");
            assert_eq!(proof::verify(&history, &options, &verdict.parts[0]), Ok(()));
        }
    }
}

#[test]
fn a_key_that_is_deleted_twice_is_reported_without_the_later_operations() {
    let options = CheckOptions::new(Model::KeyValue);
    let workload =
        Workload { operations: 400, kinds: BASIC_KINDS, values: 0, overlap: 3, timeout_permille: 0 };
    let mut history = workload.record(&options, &mut TestRng::new(74));
    // Each of these deletes needs a write of its own, and too few overlap them.
    for record in &mut history.records[100..120] {
        record.operation = operation(8, Value::Null, Value::Null);
        record.outcome = Outcome::Ok(Reply::Answer(true));
    }
    history.records.retain(|record| record.operation != Operation::Read);

    let verdict = check(&history, &options).unwrap();
    let (result, counterexample) = verdict.violation().expect("there are too few writes");
    assert_eq!(proof::verify(&history, &options, result), Ok(()));
    assert!(counterexample.certain_at(&history) < Some(Timestamp(2_000)), "{counterexample:?}");
    let explanation = explain_first(&history, &options, &verdict).expect("an explanation").to_string();
    assert!(explanation.contains("the key") && !explanation.contains("the string"), "{explanation}");
}

mod slow {
    use super::*;

    #[test]
    fn presence_agrees_with_the_naive_search() {
        let rng = &mut TestRng::new(71);
        let histories = 4 * histories_per_model();
        let mut verdicts = [0; 2];
        for _ in 0..histories {
            let (history, options) = small_history(rng.choose(&[BASIC_KINDS, ALL_KINDS]), rng);
            let object = &partition(&history, &options).expect("supported operations")[0];
            let Some((verdict, _)) = presence::check(object, &mut Budget::default()) else { continue };

            let case = || format!("{options:?}\n{}", format_history(&history));
            let expected = naive_search(&history, &options);
            let verified = match &verdict {
                Verdict::Linearizable(order) => {
                    proof::verify_linearization(&history, &options, Key(0), order)
                }
                Verdict::NotLinearizable(found) => {
                    proof::verify_counterexample(&history, &options, Key(0), found)
                }
                Verdict::Undecided(_) => panic!("no limit was set"),
            };
            assert_eq!(
                (verdict.kind() == VerdictKind::Linearizable, verified),
                (expected, Ok(())),
                "{}",
                case()
            );
            verdicts[usize::from(expected)] += 1;
        }
        assert!(verdicts.iter().all(|&count| count > histories / 8), "{verdicts:?}");
    }
}
