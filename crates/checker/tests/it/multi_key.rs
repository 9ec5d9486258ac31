//! Tests the algorithms that multi-registers and transactions share, and session order under a coarse clock.

use std::collections::BTreeSet;

use anachron_checker::testing::{TestRng, cases, format_history};
use anachron_checker::{
    Algorithm, Budget, CheckOptions, Model, Specification, VerdictKind, check_within, naive, proof,
};
use anachron_history::History;
use anachron_vocabulary::{Operation, Outcome, Reply, Value};

use crate::notation::check_and_verify;
use crate::store::{Fault, Store};

/// Tries every order that respects real time, and in which no transaction overtakes a committed one that its client
/// recorded earlier.
fn has_serial_order(history: &History, options: &CheckOptions) -> bool {
    let object = options.object();
    let records = &history.records;
    let mut seen = BTreeSet::new();
    let mut stack = vec![(0_u64, object.initial())];
    while let Some((placed, state)) = stack.pop() {
        let remaining = || records.iter().enumerate().filter(|(index, _)| placed >> index & 1 == 0);
        let required = || remaining().filter(|(_, record)| matches!(record.outcome, Outcome::Ok(_)));
        if required().next().is_none() {
            return true;
        }
        if !seen.insert((placed, state.clone())) {
            continue;
        }
        for (index, record) in remaining().filter(|(_, record)| record.outcome != Outcome::Failed) {
            if !required().any(|(position, other)| {
                other.precedes(record) || other.client == record.client && position < index
            }) {
                let reply = if let Outcome::Ok(reply) = &record.outcome { Some(reply) } else { None };
                stack.extend(
                    object.step(&state, &record.operation, reply).map(|next| (placed | 1 << index, next)),
                );
            }
        }
    }
    false
}

/// Each register alone has an order, but each client's read would have to overtake its write.
#[test]
fn sessions_connect_independent_registers() {
    for (seen, expected) in [("null", VerdictKind::NotLinearizable), ("1", VerdictKind::Linearizable)] {
        // A key with both writes and appends leaves only the search over states.
        let lines = [
            (0, r#"["w","x",1]"#, "null"),
            (0, r#"["r","y",null]"#, "null"),
            (1, r#"["w","y",1]"#, "null"),
            (1, r#"["r","x",null]"#, seen),
            (2, r#"["w","z",[1]]"#, "null"),
            (2, r#"["append","z",2]"#, "null"),
        ];
        let lines = lines.map(|(client, step, result)| {
            format!(r#"{{"client":{client},"f":"txn","arg":[{step}],"ret":[{result}],"call":5,"return":5}}"#)
        });
        let history =
            anachron_formats::parse(lines.join("\n").as_bytes(), None).expect("transactions").history;
        assert_eq!(check_and_verify(&history, &CheckOptions::new(Model::Transactions)).kind(), expected);
    }
}

#[test]
fn a_multi_register_distinguishes_null_from_the_empty_list() {
    for (value, expected) in
        [(Value::Null, VerdictKind::Linearizable), (Value::from_iter([]), VerdictKind::NotLinearizable)]
    {
        let mut history = Store::new(Model::MultiRegister, 100, 3).history(1);
        let first_read =
            history.records.iter_mut().find(|record| record.operation.is_read()).expect("a read");
        first_read.operation = Operation::MultiRead(["r0".into()].into());
        first_read.outcome = Outcome::Ok(Reply::Value(Value::from_iter([value])));
        first_read.call.0 = -2;
        first_read.end = Some(first_read.call);
        assert_eq!(check_and_verify(&history, &CheckOptions::new(Model::MultiRegister)).kind(), expected);
    }
}

/// Checks a history within a number of polls of the budget, which count the work of all algorithms, and verifies the result.
fn check_with_little_work(store: Store, seed: u64) -> VerdictKind {
    let history = store.history(seed);
    let options = CheckOptions::new(store.model);
    let mut polls = 0;
    let mut stop = || {
        polls += 1;
        polls > 500
    };
    let verdict =
        check_within(&history, &options, &mut Budget::with_stop(&mut stop)).expect("a valid history");
    assert_eq!(proof::verify(&history, &options, &verdict.parts[0]), Ok(()), "{store:?}, seed {seed}");
    verdict.kind()
}

#[test]
fn a_coarse_clock_takes_little_work() {
    for (clients, tick, timeout_permille) in
        [(5, 2, 0), (5, 100, 0), (5, 300, 20), (20, 20, 50), (20, 1_000, 50)]
    {
        let store =
            Store { values: 5, tick, timeout_permille, ..Store::new(Model::Transactions, 1_000, clients) };
        assert_eq!(check_with_little_work(store, 1), VerdictKind::Linearizable);
    }
}

#[test]
fn unique_values_take_little_work_under_either_model() {
    for model in [Model::MultiRegister, Model::Transactions] {
        let store = Store { registers: 10, timeout_permille: 50, ..Store::new(model, 2_000, 20) };
        assert_eq!(check_with_little_work(store, 1), VerdictKind::Linearizable);
        let faulty = Store { fault: Some(Fault::Invented), ..store };
        assert!((0..8).any(|seed| check_with_little_work(faulty, seed) == VerdictKind::NotLinearizable));
    }
}

mod slow {
    use super::*;

    #[test]
    fn search_with_sessions_agrees_with_brute_force() {
        let rng = &mut TestRng::new(1);
        let options = CheckOptions::new(Model::Transactions);
        let mut searched = 0;
        let mut only_sessions = 0;
        for seed in 0..cases(1_500) {
            // So few values make the search over states run first.
            let store = Store {
                values: 2,
                registers: rng.choose(&[1, 2, 4]),
                tick: rng.choose(&[20, 100]),
                ..Store::random(Model::Transactions, 56, rng)
            };
            let mut history = store.history(seed);
            if rng.permille(500) {
                // The order of the records then says nothing about equal timestamps of different clients.
                history.records.sort_by_key(|record| record.client);
            }
            let verdict = check_and_verify(&history, &options);
            let holds = has_serial_order(&history, &options);
            assert_eq!(verdict.kind() == VerdictKind::Linearizable, holds, "{store:?}, seed {seed}");
            searched += u64::from(holds && verdict.parts[0].road == Algorithm::Search);
            only_sessions += u64::from(!holds && naive::linearization(&history, &options).is_some());
        }
        assert!(searched > cases(700) && only_sessions > cases(20), "{searched} {only_sessions}");
    }

    #[test]
    fn dependencies_of_a_multi_register_agree_with_brute_force() {
        let rng = &mut TestRng::new(2);
        let options = CheckOptions::new(Model::MultiRegister);
        let mut analysed = [0, 0];
        for seed in 0..cases(3_000) {
            let mut history =
                Store::random(Model::MultiRegister, rng.choose(&[20, 20, 52]), rng).history(seed);
            if rng.permille(200) {
                anachron_checker::testing::inject_violation(&mut history, seed);
            }
            let verdict = check_and_verify(&history, &options);
            let holds = naive::linearization(&history, &options).is_some();
            assert_eq!(verdict.kind() == VerdictKind::Linearizable, holds, "{}", format_history(&history));
            analysed[usize::from(holds)] += u64::from(verdict.parts[0].road == Algorithm::Dependencies);
        }
        assert!(analysed.iter().all(|&count| count > cases(100)), "{analysed:?}");
    }

    /// The verifier must try the orders of the pending writes, so the counterexample may keep only a few.
    #[test]
    fn a_violation_among_many_timeouts_is_verified() {
        let store = Store {
            registers: 4,
            values: 12,
            timeout_permille: 300,
            ..Store::new(Model::MultiRegister, 60, 5)
        };
        let options = CheckOptions::new(store.model);
        let verdicts = (0..40).map(|seed| {
            check_and_verify(&Store { fault: Some(Fault::Lost), ..store }.history(seed), &options)
        });
        assert!(verdicts.filter(|verdict| verdict.violation().is_some()).count() >= 2);
    }
}
