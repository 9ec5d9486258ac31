//! Tests the short arguments for sets, counters and appends, whose reads depend on every earlier update.

use anachron_checker::explain::{AnomalyKind, Explanation, Subject, explain_first};
use anachron_checker::testing::{TestRng, cases, format_history, inject_violation};
use anachron_checker::{
    CheckOptions, Counterexample, CounterexampleOperation, Model, OperationForm, Start, Verdict, VerdictKind,
    naive, proof,
};
use anachron_history::History;
use anachron_vocabulary::{Key, Operation, Value};
use expect_test::expect;

use crate::notation::check_and_verify;
use crate::store::{FAULTS, Fault, Store};

/// Returns the explanation of a violation, after checking its certificate and its facts, and that both are short.
fn explain(history: &History, model: Model) -> Option<Explanation> {
    let options = CheckOptions::new(model);
    let verdict = check_and_verify(history, &options);
    let (_, counterexample) = verdict.violation()?;
    let explanation = explain_first(history, &options, &verdict).expect("a violation is explained");
    assert!(explanation.holds(&Subject::new(history, Key(0), model, options.initial)), "{explanation}");
    let max_size = if model == Model::Counter { 24 } else { 4 };
    assert!(counterexample.operations.len().max(explanation.numbered.len()) <= max_size, "{explanation}");
    Some(explanation)
}

#[test]
fn explanations_state_the_sum_and_the_order() {
    let text = |store: Store| explain(&store.history(1), store.model).expect("a violation").to_string();
    expect![[r"
        Impossible counter value: c4 read x=2338, which the increments in flight cannot explain
          1. op3: c4 read x=2338.
          2. Before op3 started, 773 increments had returned, which alone would bring x to 2332.
          3. From then until op3 returned, the only other increments in flight were op1 (+4) and op2 (+5).
          4. So x needs a further change of +6 before op3, but no order of these operations that respects real time gives that.
    "]].assert_eq(&text(Store {
        values: 5,
        fault: Some(Fault::Duplicated),
        ..Store::new(Model::Counter, 2_000, 5)
    }));
    expect![[r#"
        Reordered elements: c0 read x="0,1,5,10,11,12,15,16,18,20,22,24,26,30,…32,334,335,336,337,338,339,333,340,341,", which has "339," before "333,", against the real-time order of the appends
          1. op1: c0 appended "333," to x.
          2. op2: c1 appended "339," to x. op1 returned (t=16793) before op2 started (t=17033).
          3. op3: c0 read x="0,1,5,10,11,12,15,16,18,20,22,24,26,30,…32,334,335,336,337,338,339,333,340,341,".
          4. The result of op3 can only have been built as "0," + "1," + "5," + "10," + "11," + (179 more) + "338," + "339," + "333," + "340," + "341,".
          5. That has "339," before "333,", and no other operation could have appended either.
    "#]].assert_eq(&text(Store { fault: Some(Fault::Late), ..Store::new(Model::KeyValue, 500, 2) }));
}

#[test]
fn a_lost_append_is_found_although_a_later_one_contains_it() {
    for lost in [None, Some(7)] {
        let kept: Vec<String> = (1..100).filter(|&n| Some(n) != lost).map(|n| n.to_string()).collect();
        let mut lines: Vec<String> = (1..100).map(|n| format!("A: app x {n} @{n}0-{n}5")).collect();
        lines.push(format!("B: lr x {} @1000-1005", kept.join(",")));
        let history = crate::notation::history(&lines.join(";")).expect("appends and a read");
        let found = explain(&history, Model::KeyValue);
        assert_eq!(found.map(|explanation| explanation.kind), lost.map(|_| AnomalyKind::LostAppend));
    }
}

#[test]
fn indistinguishable_appends_are_counted() {
    let options = CheckOptions::new(Model::KeyValue);
    let store = Store { values: 3, ..Store::new(Model::KeyValue, 600, 2) };
    for seed in 0..cases(30) {
        let correct = store.history(seed);
        assert_eq!(explain(&correct, Model::KeyValue), None);
        let duplicated = Store { fault: Some(Fault::Duplicated), ..store }.history(seed);
        assert_eq!(explain(&duplicated, Model::KeyValue).unwrap().kind, AnomalyKind::DuplicateAppend);
        let lost = Store { fault: Some(Fault::Lost), ..store }.history(seed);
        assert!(explain(&lost, Model::KeyValue).unwrap().headline.contains("1 too few"));
        for broken in [duplicated, lost] {
            let verdict = check_and_verify(&broken, &options);
            assert!(proof::verify(&correct, &options, &verdict.parts[0]).is_err());
        }
    }
}

#[test]
fn diverging_reads_are_named_although_the_string_is_overwritten_later() {
    for (result, kind) in [("1,2,1,2", None), ("2,1,2,1", Some(AnomalyKind::AppendFork))] {
        let text = format!(
            "A: app x 1 @0-9; B: app x 2 @0-9; E: app x 1 @0-9; F: app x 2 @0-9; \
             D: lr x 1,2,1,2 @10-13; C: lr x {result} @12-13; A: app x 3 @20-21"
        );
        let mut history = crate::notation::history(&text).expect("appends and reads");
        history.records[6].operation = Operation::Delete;
        assert_eq!(explain(&history, Model::KeyValue).map(|explanation| explanation.kind), kind);
    }
}

#[test]
fn no_pair_of_operations_refutes_a_linearizable_string() {
    let rng = &mut TestRng::new(4);
    let options = CheckOptions::new(Model::KeyValue);
    let mut refuted = 0;
    for seed in 0..cases(2_000) {
        let history = Store { values: 2, ..Store::random(Model::KeyValue, 9, rng) }.history(seed);
        let holds = naive::linearization(&history, &options).is_some();
        let mut claim = check_and_verify(&history, &options).parts.remove(0);
        let ids: Vec<_> = history.iter().map(|(id, _)| id).collect();
        let is_refuted =
            ids.iter().flat_map(|&first| ids.iter().map(move |&second| [first, second])).any(|pair| {
                let operations =
                    pair.map(|id| CounterexampleOperation { id, kept: OperationForm::AsItWas }).to_vec();
                claim.verdict = Verdict::NotLinearizable(Counterexample {
                    operations,
                    start: Start::WithOthers,
                    ..Counterexample::default()
                });
                proof::verify(&history, &options, &claim).is_ok()
            });
        assert!(!(holds && is_refuted), "{}", format_history(&history));
        refuted += u64::from(is_refuted);
    }
    assert!(refuted > cases(200), "{refuted}");
}

/// The certificate omits the earlier updates, but the verifier must still take them into account.
#[test]
fn certificate_of_a_duplicate_is_rejected_if_an_omitted_update_explains_it() {
    for model in [Model::Counter, Model::KeyValue] {
        let options = CheckOptions::new(model);
        let mut history = Store { fault: Some(Fault::Duplicated), ..Store::new(model, 300, 4) }.history(1);
        let verdict = check_and_verify(&history, &options);
        let argument: Value = if model == Model::Counter { 200.into() } else { "200,".into() };
        let update = history.records.iter().find(|record| record.operation.arguments().contains(&argument));
        history.records.push(update.expect("the duplicated update").clone());
        assert_eq!(check_and_verify(&history, &options).kind(), VerdictKind::Linearizable);
        assert!(proof::verify(&history, &options, &verdict.parts[0]).is_err(), "{model}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn each_fault_is_named_at_any_length() {
        use AnomalyKind::{DuplicateAppend, ImpossibleValue, LostAppend, OutOfOrder, Phantom, Vanished};
        let appends = [LostAppend, OutOfOrder, DuplicateAppend, Phantom].map(Some);
        for (model, kinds) in [
            (Model::KeyValue, appends),
            (Model::List, appends),
            // Updates that commute may be late if no read notices, and adds are idempotent.
            (Model::Set, [Some(Vanished), None, None, Some(Phantom)]),
            (Model::Counter, [Some(ImpossibleValue), None, Some(ImpossibleValue), Some(ImpossibleValue)]),
        ] {
            for operations in [150, if model == Model::KeyValue { 3_000 } else { 600 }] {
                let store = Store {
                    values: if model == Model::Counter { 5 } else { 0 },
                    ..Store::new(model, operations, 4)
                };
                for seed in 0..cases(20) {
                    assert_eq!(explain(&store.history(seed), model), None);
                    for (fault, kind) in FAULTS.into_iter().zip(kinds) {
                        let found = explain(&Store { fault: Some(fault), ..store }.history(seed), model);
                        assert_eq!(
                            found.map(|explanation| explanation.kind),
                            kind,
                            "{store:?}, {fault:?}, seed {seed}"
                        );
                    }
                }
            }
        }
    }

    #[test]
    fn verdicts_agree_with_brute_force() {
        let rng = &mut TestRng::new(3);
        for (model, operations) in
            [(Model::Set, 54), (Model::Multiset, 54), (Model::Counter, 54), (Model::KeyValue, 24)]
        {
            let options = CheckOptions::new(model);
            let mut violations = 0;
            let mut with_others = 0;
            for seed in 0..cases(1_000) {
                let mut store = Store::random(model, operations, rng);
                if matches!(model, Model::KeyValue | Model::Multiset) {
                    store = Store { values: 20 * store.values, clients: 2, ..store };
                }
                let mut history = store.history(seed);
                if rng.permille(200) {
                    inject_violation(&mut history, seed);
                }
                let verdict = check_and_verify(&history, &options);
                let holds = naive::linearization(&history, &options).is_some();
                assert_eq!(
                    verdict.kind() == VerdictKind::Linearizable,
                    holds,
                    "{}",
                    format_history(&history)
                );
                violations += u64::from(!holds);
                with_others +=
                    u64::from(verdict.violation().is_some_and(|(_, found)| found.start == Start::WithOthers));
            }
            assert!((cases(200)..cases(900)).contains(&violations), "{model}: {violations}");
            assert!(
                matches!(model, Model::Set | Model::Multiset) || with_others > cases(50),
                "{model}: {with_others}"
            );
        }
    }
}
