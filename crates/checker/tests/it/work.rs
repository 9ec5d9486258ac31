//! Bounds the work on ordinary histories, passing and failing, by counting configurations and model steps.

use std::cell::Cell;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

use anachron_checker::explain::{AnomalyKind, explain_first};
use anachron_checker::testing::{self, Shape, TestRng};
use anachron_checker::{
    Budget, CheckOptions, Counterexample, CounterexampleOperation, Event, Model, Object, ObjectState,
    OperationForm, Specification, Start, VerdictKind, check_specification, check_within, naive, partition,
    proof,
};
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, End, Key, Operation, OperationId, Outcome, Reply, Value};

use crate::notation;

#[derive(Clone, Copy, Debug)]
struct Workload {
    model: Model,
    operations: u32,
    clients: u32,
    /// The number of distinct values, or 0 if each is new.
    values: u64,
    timeout_permille: u64,
}

impl Workload {
    fn new(model: Model, operations: u32, clients: u32, values: u64, timeout_permille: u64) -> Self {
        Self { model, operations, clients, values, timeout_permille }
    }

    fn operation(&self, step: u32, rng: &mut TestRng) -> Operation {
        let [number, other] =
            [(); 2].map(|()| if self.values == 0 { step.into() } else { 1 + rng.below_i64(self.values) });
        let (value, end) = (Value::Integer(number), rng.choose(&[End::Front, End::Back]));
        let mut choices = match self.model {
            Model::Counter => vec![Operation::Read, Operation::Increment(number)],
            Model::KeyValue => vec![Operation::Read, Operation::Append(format!("{number},").as_str().into())],
            Model::Queue => vec![Operation::Dequeue, Operation::Enqueue(value)],
            Model::Deque => vec![Operation::PopAt(end), Operation::PushAt(end, value)],
            Model::Set => vec![
                Operation::Read,
                Operation::Add(value.clone()),
                Operation::Remove(value.clone()),
                Operation::Contains(value),
            ],
            _ => vec![
                Operation::Read,
                Operation::Write(value.clone()),
                Operation::CompareAndSet { expected: other.into(), new: value },
            ],
        };
        choices.swap_remove(rng.index(choices.len()))
    }

    /// Records an atomic object. If it is faulty, it forgets 20 operations late in the history.
    fn history(&self, seed: u64, is_faulty: bool) -> History {
        let rng = &mut TestRng::new(seed);
        let delay =
            |rng: &mut TestRng| 1 + rng.below_i64(100) + 100 * i64::from(rng.next_u64().trailing_zeros());
        let object = CheckOptions::new(self.model).object();
        let (mut state, mut saved, mut records) = (object.initial(), object.initial(), Vec::new());
        let mut ready: BinaryHeap<_> = (0..self.clients).map(|_| Reverse((delay(rng), 0))).collect();
        for step in 0..self.operations {
            match self.operations - step {
                120 => saved = state.clone(),
                100 if is_faulty => state = saved.clone(),
                _ => {}
            }
            let Reverse((now, call)) = ready.pop().expect("every client is queued");
            let operation = self.operation(step, rng);
            let (after, reply) = testing::execute(&object, &state, &operation).expect("no operation blocks");
            let is_blind =
                matches!(operation, Operation::Increment(_) | Operation::Add(_) | Operation::Remove(_));
            let (end, returns) = (now + delay(rng), !rng.permille(self.timeout_permille));
            if returns || rng.permille(500) {
                state = after;
            }
            records.push(Record {
                client: ClientId(step),
                key: Key(0),
                operation,
                call: Timestamp(call),
                end: returns.then_some(Timestamp(end)),
                outcome: if returns {
                    Outcome::Ok(if is_blind { Reply::Done } else { reply })
                } else {
                    Outcome::Unknown
                },
            });
            ready.push(Reverse((end + 1 + delay(rng), end + 1)));
        }
        let clients = (0..self.operations).map(|client| format!("c{client}")).collect();
        History { records, clients, keys: ["x"].into_iter().collect(), ..History::default() }
    }
}

#[test]
fn a_queue_with_peeks_takes_linear_work() {
    for (values, timeout_permille, seed) in [(10, 0, 0), (10, 0, 1), (3, 0, 2), (10, 20, 3), (0, 20, 4)] {
        let mut history =
            Workload::new(Model::Queue, 1_000, 5, values, timeout_permille).history(seed, false);
        // A peek can always take effect just before a dequeue with the same times and result.
        let dequeues = history.records.iter().filter(|record| record.operation == Operation::Dequeue);
        let peeks: Vec<Record> = dequeues
            .step_by(2)
            .map(|dequeue| Record { operation: Operation::Peek, ..dequeue.clone() })
            .collect();
        history.records.extend(peeks);

        let options = CheckOptions::new(Model::Queue);
        let verdict =
            check_within(&history, &options, &mut Budget::default().configurations(50_000)).unwrap();
        assert_eq!(verdict.kind(), VerdictKind::Linearizable, "seed {seed}");
        assert_eq!(proof::verify(&history, &options, &verdict.parts[0]), Ok(()));
    }
}

#[test]
fn a_reentrant_lock_with_timeouts_takes_linear_work() {
    let model = Model::ReentrantLock;
    for seed in 0..5 {
        let shape = Shape {
            model,
            operations: 1_000,
            concurrency: 5,
            values: 5,
            keys: 1,
            unknown_permille: 100,
            seed,
        };
        let (history, options) = (testing::linearizable(&shape), CheckOptions::new(model));
        let verdict =
            check_within(&history, &options, &mut Budget::default().configurations(10_000)).unwrap();
        assert_eq!(verdict.kind(), VerdictKind::Linearizable, "seed {seed}");
        assert_eq!(proof::verify(&history, &options, &verdict.parts[0]), Ok(()));
    }
}

/// The callback is polled for every candidate and every 1,024 configurations, so it measures both.
#[test]
fn a_rollback_is_explained_with_little_work() {
    for (model, max_size, max_polls) in [(Model::KeyValue, 2, 50), (Model::Deque, 8, 1_000)] {
        for seed in 0..4 {
            let (history, options) =
                (Workload::new(model, 1_000, 3, 0, 0).history(seed, true), CheckOptions::new(model));
            let mut polls = 0;
            let mut stop = || {
                polls += 1;
                polls > max_polls
            };
            let verdict =
                check_within(&history, &options, &mut Budget::with_stop(&mut stop)).expect("a valid history");
            let (result, counterexample) = verdict.violation().expect("the rollback is observed");
            assert!(
                counterexample.minimal && counterexample.operations.len() <= max_size,
                "{model}, seed {seed}"
            );
            assert_eq!(proof::verify(&history, &options, result), Ok(()));
            let explanation = explain_first(&history, &options, &verdict).expect("an explanation");
            assert!(model == Model::Deque || explanation.kind != AnomalyKind::NoOrder, "{explanation}");

            let object = &partition(&history, &options).expect("a valid history")[0];
            let Timestamp(time) = counterexample.certain_at(&history).expect("a required operation");
            let is_violated =
                [time - 1, time].map(|time| object.is_violated_by(Timestamp(time), &mut Budget::default()));
            assert_eq!(is_violated, [false, true], "{model}, seed {seed}");
        }
    }
}

/// A custom specification that counts its steps.
struct Metered(Object, Cell<u64>);

impl Specification for Metered {
    type State = ObjectState;
    type Operation = Operation;
    type Reply = Reply;

    fn initial(&self) -> ObjectState {
        self.0.initial()
    }

    fn step(&self, state: &ObjectState, operation: &Operation, reply: Option<&Reply>) -> Option<ObjectState> {
        self.1.set(self.1.get() + 1);
        self.0.step(state, operation, reply)
    }
}

fn metered_event(record: &Record) -> Event<Metered> {
    Event {
        operation: record.operation.clone(),
        reply: if let Outcome::Ok(reply) = &record.outcome { Some(reply.clone()) } else { None },
        call: record.call.0,
        returned: record.end.map_or(0, |end| end.0),
    }
}

#[test]
fn minimizing_for_a_custom_specification_is_bounded() {
    let history = Workload::new(Model::Deque, 300, 2, 0, 0).history(1, true);
    let events: Vec<_> = history.records.iter().map(metered_event).collect();
    let deque = Metered(CheckOptions::new(Model::Deque).object(), Cell::new(0));
    assert_eq!(
        check_specification(&deque, &events, &mut Budget::default()).kind(),
        VerdictKind::NotLinearizable
    );
    assert!(deque.1.get() < 30_000, "{} steps", deque.1.get());
}

/// Each weakened append multiplies the orders to search, until a valid candidate exceeds the budget.
#[test]
fn inconclusive_candidate_does_not_prove_minimality() {
    let text = "A: app x a @1-5; A: app x b @7-11; B: cas x a,b,c,d, c, ok @13-62; A: app x d @20-26; \
                A: lr x a,b,c,d @28-35; E: app x e @21-41; C: app x f @7-50; D: app x g @13-57; \
                F: app x h @22-62";
    let history = notation::history(text).expect("the notation supports these operations");
    let verdict =
        notation::check_and_verify(&history, &CheckOptions::new(Model::KeyValue).initial("z".into()));
    let (_, counterexample) = verdict.first_violation(&history).expect("no operation appends c");
    assert!(!counterexample.minimal, "{counterexample:?}");
}

#[test]
fn accepted_pair_on_a_string_implies_violation() {
    let (mut rng, mut accepted) = (TestRng::new(3), 0);
    let options = CheckOptions::new(Model::KeyValue).initial("".into());
    for seed in 0..1_000 {
        let shape = testing::Shape {
            model: Model::KeyValue,
            operations: 10,
            concurrency: 1 + rng.index(3),
            values: 3,
            keys: 1,
            unknown_permille: 100,
            seed,
        };
        let mut history = testing::linearizable(&shape);
        testing::inject_violation(&mut history, seed);
        let mut pairs = (0..10).flat_map(|second| (0..second).map(move |first| [first, second]));
        let has_accepted_pair = pairs.any(|pair| {
            let operations =
                pair.map(|id| CounterexampleOperation { id: OperationId(id), kept: OperationForm::AsItWas });
            let candidate = Counterexample {
                operations: operations.to_vec(),
                start: Start::Any,
                ..Counterexample::default()
            };
            proof::verify_counterexample(&history, &options, Key(0), &candidate).is_ok()
        });
        if has_accepted_pair {
            accepted += 1;
            assert_eq!(
                naive::linearization(&history, &options),
                None,
                "{}",
                testing::format_history(&history)
            );
        }
    }
    assert!(accepted > 30, "{accepted}");
}

/// Checks a history against a model that gives the search no hints. Returns the verdict and the number of steps.
fn check_as_custom(history: &History, model: Model) -> (VerdictKind, u64) {
    let specification = Metered(CheckOptions::new(model).object(), Cell::new(0));
    let events: Vec<_> = history.records.iter().map(metered_event).collect();
    let budget = &mut Budget::default().configurations(100 * events.len() as u64);
    (check_specification(&specification, &events, budget).kind(), specification.1.get())
}

mod slow {
    use super::*;

    #[test]
    fn ordinary_histories_take_linear_work() {
        for workload in [
            Workload::new(Model::Counter, 3_000, 10, 5, 50),
            Workload::new(Model::Counter, 1_000, 10, 0, 50),
            Workload::new(Model::Set, 2_000, 10, 20, 50),
            Workload::new(Model::Queue, 2_000, 5, 5, 0),
            Workload::new(Model::Queue, 1_000, 5, 3, 50),
            Workload::new(Model::Deque, 2_000, 5, 0, 0),
            Workload::new(Model::CasRegister, 4_000, 50, 5, 0),
        ] {
            for seed in 0..3 {
                let (history, options) = (workload.history(seed, false), CheckOptions::new(workload.model));
                let mut budget = Budget::default().configurations(50 * u64::from(workload.operations));
                let verdict = check_within(&history, &options, &mut budget).expect("operations of the model");
                assert_eq!(verdict.kind(), VerdictKind::Linearizable, "{workload:?}, seed {seed}");
                assert_eq!(proof::verify(&history, &options, &verdict.parts[0]), Ok(()));
            }
        }
    }

    #[test]
    fn locks_with_many_timeouts_agree_with_the_naive_search() {
        for model in [Model::OwnedLock, Model::ReentrantLock] {
            let options = CheckOptions::new(model);
            let mut verdicts = [0; 2];
            for seed in 0..testing::cases(3_000) {
                let shape = Shape {
                    model,
                    operations: 16,
                    concurrency: 2,
                    values: 2 + seed % 4,
                    keys: 1,
                    unknown_permille: 300,
                    seed,
                };
                let mut history = testing::linearizable(&shape);
                testing::inject_false_failure(&mut history, seed);
                testing::inject_duplicate(&mut history, seed);

                let passes = naive::linearization(&history, &options).is_some();
                let verdict = check_within(&history, &options, &mut Budget::default()).unwrap();
                assert_eq!(verdict.kind() == VerdictKind::Linearizable, passes, "{shape:?}");
                for part in &verdict.parts {
                    assert_eq!(proof::verify(&history, &options, part), Ok(()), "{shape:?}");
                }
                verdicts[usize::from(passes)] += 1;
            }
            assert!(verdicts.iter().all(|&count| count > 20), "{model}: {verdicts:?}");
        }
    }

    #[test]
    fn timeouts_do_not_multiply_the_steps_of_a_custom_specification() {
        for (model, values) in
            [(Model::CasRegister, 0), (Model::CasRegister, 5), (Model::Counter, 5), (Model::Set, 20)]
        {
            for (operations, timeout_permille) in [(1_000, 20), (6_000, 20), (3_000, 100)] {
                let workload = Workload::new(model, operations, 5, values, timeout_permille);
                let (verdict, steps) = check_as_custom(&workload.history(1, false), model);
                assert_eq!(verdict, VerdictKind::Linearizable, "{workload:?}");
                assert!(steps < 20 * u64::from(operations), "{workload:?}: {steps} steps");
            }
        }
    }

    #[test]
    fn custom_specification_finds_a_timeout_that_takes_effect_much_later() {
        let mut history = Workload::new(Model::CasRegister, 1_500, 5, 0, 50).history(2, false);
        let records = &mut history.records;
        let last = records.iter().filter_map(|record| record.end).max().expect("an operation returns");
        let read = Outcome::Ok(Reply::Value("late".into()));
        let (call, end) = (Timestamp(last.0 + 1), Some(Timestamp(last.0 + 2)));
        records.push(Record { operation: Operation::Read, call, end, outcome: read, ..records[0].clone() });
        let write = Operation::Write("late".into());
        records.push(Record { operation: write, end: None, outcome: Outcome::Unknown, ..records[0].clone() });
        let (verdict, steps) = check_as_custom(&history, Model::CasRegister);
        assert!(verdict == VerdictKind::Linearizable && steps < 30_000, "{verdict:?} after {steps} steps");
        history.records.pop();
        assert_eq!(check_as_custom(&history, Model::CasRegister).0, VerdictKind::NotLinearizable);
    }
}
