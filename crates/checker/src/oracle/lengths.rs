//! Tests the check of appends that return lengths against brute force, and bounds its work.

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::command::{Command, Returns};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};

use super::{histories_per_model, oracle, reduction_sets, search_and_verify};
use crate::decide::lengths;
use crate::explain::explain_first;
use crate::machine::LengthMachine;
use crate::proof::{self, ObjectRecords, is_length_counterexample, is_length_evidence};
use crate::search::Strategy;
use crate::search::instance::Instance;
use crate::testing::{self, TestRng, format_history};
use crate::{
    Budget, CheckOptions, CounterexampleOperation, Model, Object, ObjectState, OperationForm, Specification,
    Start, Verdict, VerdictKind, check_within, partition,
};

fn append(suffix: Value) -> Operation {
    Command { returns: Returns::Size, ..Command::new(Operation::Append(suffix)) }.into()
}

/// Records an atomic key whose operations take effect 10 ticks apart, and last up to `spread` ticks on either side.
fn record(operations: Vec<Operation>, spread: u64, timeout_permille: u64, rng: &mut TestRng) -> History {
    let object = Object { model: Model::KeyValue, initial: Value::Null };
    let (mut state, mut records) = (object.initial(), Vec::new());
    for (operation, index) in operations.into_iter().zip(0_u32..) {
        let result = match object.step(&state, &operation, None) {
            Some(ObjectState::Holds(Value::Text(text))) if operation.is_command() => {
                let length = i64::try_from(text.len()).expect("a short string");
                Some((ObjectState::Holds(Value::Text(text)), Reply::Value(length.into())))
            }
            _ => testing::execute(&object, &state, &operation),
        };
        let mut outcome = Outcome::Unknown;
        if let Some((after, reply)) = result {
            let times_out = rng.permille(timeout_permille);
            state = if !times_out || rng.permille(500) { after } else { state };
            outcome = if times_out { outcome } else { Outcome::Ok(reply) };
        }
        let now = 10 * i64::from(index);
        let (call, end) = (Timestamp(now - rng.below_i64(spread)), Timestamp(now + rng.below_i64(spread)));
        let end = (outcome != Outcome::Unknown).then_some(end);
        records.push(Record { client: ClientId(index), key: Key(0), operation, call, end, outcome });
    }
    let clients = (0..records.len()).map(|client| format!("c{client}")).collect();
    History { records, clients, keys: ["x"].into_iter().collect(), ..History::default() }
}

fn small_history(rng: &mut TestRng) -> History {
    let text =
        |rng: &mut TestRng| Value::from(rng.choose(&["a", "b", "c", "ab", "ba", "é", "dd", "eee", ""]));
    let kinds = rng.choose(&[6, 8, 10, 12]);
    let operation = |_| match rng.below(kinds) {
        0..4 => append(text(rng)),
        4 | 5 => Operation::Read,
        6 | 7 => Operation::Write(text(rng)),
        8 => Operation::Append(text(rng)),
        9 if rng.permille(700) => Operation::Delete,
        9 => Operation::Write(7.into()),
        _ => Operation::CompareAndSet { expected: text(rng), new: text(rng) },
    };
    let mut operations: Vec<Operation> = (0..8).map(operation).collect();
    // Without an append that returns a length, a key has another check, and other rules for its counterexamples.
    if !operations.iter().any(Operation::is_command) {
        operations[0] = append("a".into());
    }
    let mut history = record(operations, rng.choose(&[5, 20, 40]), rng.choose(&[0, 200, 500]), rng);
    for _ in 0..rng.below(5) {
        match &mut history.records[rng.index(8)].outcome {
            Outcome::Ok(Reply::Value(Value::Integer(length))) => *length += rng.below_i64(7) - 3,
            Outcome::Ok(Reply::Value(value)) => {
                *value = format!("{}b", rng.choose(&["", "a", "ab", "c"])).as_str().into();
            }
            Outcome::Ok(Reply::Answer(answer)) => *answer = !*answer,
            _ => {}
        }
    }
    history
}

#[test]
fn lengths_agree_with_brute_force() {
    let (rng, sets) = (&mut TestRng::new(70), reduction_sets());
    let (histories, mut legal, mut by_rule, mut by_prefix) = (2 * histories_per_model(), 0, 0, 0);
    for round in 0..histories {
        let history = small_history(rng);
        let options =
            CheckOptions::new(Model::KeyValue).initial(if round % 9 == 0 { "a".into() } else { Value::Null });
        let (expected, case) =
            (oracle(&history, &options), || format!("{options:?}\n{}", format_history(&history)));
        let object = &partition(&history, &options).expect("supported operations")[0];
        let Some((mut machine, operations)) = LengthMachine::compile(object) else { panic!("{}", case()) };
        let instance = Instance::new(&machine, &operations);
        for strategy in [Strategy::DepthFirst, Strategy::BreadthFirst, Strategy::BestFirst] {
            for reductions in [sets[0], rng.choose(&sets)] {
                let found =
                    search_and_verify(&history, &options, &mut machine, &instance, strategy, reductions);
                assert_eq!(found, expected, "{strategy:?} {reductions:?}\n{}", case());
            }
        }
        let (verdict, _) = lengths::check(object, &mut Budget::default()).expect("the object compiles");
        assert_eq!(verdict.kind() == VerdictKind::Linearizable, expected, "{}", case());
        if let Verdict::NotLinearizable(counterexample) = verdict {
            let verified = proof::verify_counterexample(&history, &options, Key(0), &counterexample);
            assert_eq!(verified, Ok(()), "{counterexample:?}\n{}", case());
            *(if counterexample.start == Start::Any { &mut by_rule } else { &mut by_prefix }) += 1;
            continue;
        }
        legal += 1;
        // The verifier must reject every counterexample for a linearizable history.
        let records = ObjectRecords::new(&history, Key(0), history.iter().map(|(id, _)| id).collect());
        for permille in [300, 500, 700, 900, 1_000] {
            let entries = history.iter().filter(|_| rng.permille(permille)).filter_map(|(id, record)| {
                let is_pending = record.outcome == Outcome::Unknown;
                let kept = if is_pending { OperationForm::AsUnknown } else { OperationForm::AsItWas };
                (is_pending || is_length_evidence(record)).then_some(CounterexampleOperation { id, kept })
            });
            let mut entries: Vec<_> = entries.collect();
            assert!(!is_length_counterexample(&records, &entries), "{entries:?}\n{}", case());
            entries.retain(|entry| entry.kept == OperationForm::AsItWas);
            assert!(!is_length_counterexample(&records, &entries), "{entries:?}\n{}", case());
        }
    }
    assert!(
        [legal, by_rule, 10 * by_prefix].iter().all(|&count| count > histories / 10),
        "{legal} {by_rule} {by_prefix}"
    );
}

#[test]
fn a_pending_append_explains_only_one_length() {
    let mut operations: Vec<Operation> =
        (0..60).map(|index| append(format!("{index:04}").as_str().into())).collect();
    operations[5] = append("x".into());
    let mut history = record(operations, 1, 0, &mut TestRng::new(0));
    (history.records[5].outcome, history.records[5].end) = (Outcome::Unknown, None);
    let options = CheckOptions::new(Model::KeyValue);
    let check = |history: &History| {
        check_within(history, &options, &mut Budget::default()).expect("valid operations")
    };
    assert_eq!(check(&history).kind(), VerdictKind::Linearizable);
    history.records[59].outcome = Outcome::Ok(Reply::Value((59 * 4 + 2).into()));
    let verdict = check(&history);
    let (result, counterexample) = verdict.violation().expect("there is only one odd byte");
    let ids: Vec<u32> = counterexample.operations.iter().map(|entry| entry.id.0).collect();
    assert!(ids.len() == 5 && ids.contains(&5) && ids.contains(&59), "{ids:?}");
    assert_eq!(proof::verify(&history, &options, result), Ok(()));
}

#[test]
fn lengths_with_timeouts_take_linear_work() {
    for (seed, kinds) in [(0, 4), (1, 4), (2, 3)] {
        let rng = &mut TestRng::new(seed);
        let operation = |index: usize| match (rng.below(kinds), format!("v{index},").as_str().into()) {
            (0, _) => Operation::Read,
            (3, value) => Operation::Write(value),
            (_, suffix) => append(suffix),
        };
        let mut history = record((0..1_500).map(operation).collect(), 60, 40, rng);
        let options = CheckOptions::new(Model::KeyValue);
        let check = |history: &History| {
            let verdict = check_within(history, &options, &mut Budget::default().configurations(60_000));
            let verdict = verdict.expect("supported operations");
            assert_eq!(proof::verify(history, &options, &verdict.parts[0]), Ok(()), "seed {seed}");
            verdict
        };
        assert_eq!(check(&history).kind(), VerdictKind::Linearizable);

        // Change a length that the next read contradicts.
        let is_observed = |pair: &[Record]| {
            pair[0].operation.is_command()
                && pair[1].operation == Operation::Read
                && pair.iter().all(|record| record.end.is_some())
        };
        let wrong = history.records.windows(2).rposition(is_observed).expect("an append is read");
        let Outcome::Ok(Reply::Value(Value::Integer(length))) = &mut history.records[wrong].outcome else {
            panic!("an append returns a length")
        };
        *length += 1;
        let verdict = check(&history);
        let (_, counterexample) = verdict.violation().expect("the length is wrong");
        assert!(counterexample.minimal && counterexample.operations.len() <= 4, "{counterexample:?}");
        let explanation = explain_first(&history, &options, &verdict).expect("an explanation");
        assert!(explanation.numbered.contains(&OperationId::from_index(wrong)), "{explanation}");
    }
}
