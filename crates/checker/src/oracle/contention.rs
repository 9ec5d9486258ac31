//! Tests highly contended registers, whose histories have very few linearizations.
//!
//! A random history usually has several linearizations, so an unsound reduction that prunes one of them goes
//! unnoticed. Here, the histories are short and their operations compete for a few values, which leaves few
//! legal orders.

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

use super::{
    Stats, assert_algorithms_agree, histories_per_model, naive_search, reduction_sets, search_and_verify,
};
use crate::machine::{Compiled, compile};
use crate::search::instance::Instance;
use crate::search::{Reductions, Strategy};
use crate::testing::{self, TestRng};
use crate::{CheckOptions, Model, ObjectState, Specification, partition};

/// Generates a contended register history with few values. It has many writes, some with an unknown outcome
/// and some that rewrite the current value.
///
/// The history is linearizable unless `corrupt` is set, in which case one result may be changed.
fn contended_history(model: Model, options: &CheckOptions, corrupt: bool, rng: &mut TestRng) -> History {
    let operations = 3 + rng.index(8);
    let values = 2 + rng.below(3);
    let (unknown_permille, spread) = (rng.choose(&[100, 200, 400]), rng.choose(&[1, 2, 4, 8]));
    let read_permille = rng.choose(&[100, 300, 600]);
    let object = options.object();
    let mut state = object.initial();
    let mut records: Vec<Record> = Vec::new();
    for time in 1..=i64::try_from(operations).expect("the number is small") {
        let value = |rng: &mut TestRng| Value::Integer(rng.below_i64(values));
        let ObjectState::Holds(current) = &state else { panic!("a register holds a value") };
        let operation = match rng.below(5) {
            _ if rng.permille(read_permille) => Operation::Read,
            0..=2 if model == Model::CasRegister => {
                let expected = if rng.permille(700) { current.clone() } else { value(rng) };
                Operation::CompareAndSet { expected, new: value(rng) }
            }
            _ => Operation::Write(value(rng)),
        };
        let reply = match &operation {
            Operation::Read => Reply::Value(current.clone()),
            Operation::CompareAndSet { expected, .. } => Reply::Answer(current == expected),
            _ => Reply::Done,
        };
        let takes_effect = rng.permille(950);
        if let Some(after) = object.step(&state, &operation, Some(&reply)).filter(|_| takes_effect) {
            state = after;
        }
        let is_unknown = !takes_effect || rng.permille(unknown_permille);
        let outcome = if is_unknown { Outcome::Unknown } else { Outcome::Ok(reply) };
        let (call, end) = (10 * time - rng.below_i64(10 * spread), 10 * time + rng.below_i64(10 * spread));
        let end = (!is_unknown).then_some(Timestamp(end));
        let client = ClientId::from_index(records.len());
        records.push(Record { client, key: Key(0), operation, call: Timestamp(call), end, outcome });
    }
    if corrupt && rng.permille(600) {
        let target = rng.index(records.len());
        if let Outcome::Ok(Reply::Value(result)) = &mut records[target].outcome {
            *result = Value::Integer(rng.below_i64(values));
        }
    }
    History { records, ..History::default() }
}

/// Every set of reductions must accept histories that are linearizable by construction. A rejection means
/// that an unsound reduction has pruned every linearization.
#[test]
fn reductions_preserve_linearizations() {
    let mut rng = TestRng::new(23);
    let sets = reduction_sets();
    for index in 0..20 * histories_per_model() {
        let model = rng.choose(&[Model::Register, Model::CasRegister, Model::CasRegister]);
        let options = CheckOptions::new(model).initial(Value::Integer(rng.below_i64(2)));
        let history = contended_history(model, &options, false, &mut rng);
        let subhistories = partition(&history, &options).expect("operations of a register");
        let (Compiled::Register(mut machine), operations) = compile(&subhistories[0]) else {
            panic!("expected a register machine")
        };
        let instance = Instance::new(&machine, &operations);
        let reductions = if index % 4 == 0 { rng.choose(&sets) } else { Reductions::ALL };
        for strategy in [Strategy::DepthFirst, Strategy::BreadthFirst] {
            let found = search_and_verify(&history, &options, &mut machine, &instance, strategy, reductions);
            assert!(found, "{strategy:?} {reductions:?} {options:?}\n{}", testing::format_history(&history));
        }
    }
}

#[test]
fn contended_registers_agree_with_naive_search() {
    let mut rng = TestRng::new(19);
    for model in [Model::Register, Model::CasRegister] {
        let mut stats = Stats::default();
        for index in 0..histories_per_model() {
            let options = CheckOptions::new(model).initial(Value::Integer(rng.below_i64(2)));
            let history = contended_history(model, &options, true, &mut rng);
            assert_algorithms_agree(
                &history,
                &options,
                naive_search(&history, &options),
                index % 50 == 0,
                &mut stats,
            );
        }
        println!("{model}: {stats:?}");
        assert!(stats.violations * 50 > stats.histories, "violations should be common: {stats:?}");
    }
}
