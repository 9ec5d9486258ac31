//! Tests that the verifier rejects invalid certificates.

use anachron_checker::certificate::{Claim, Evidence, VerifyError};
use anachron_checker::proof::{Flaw, verify, verify_counterexample, verify_linearization};
use anachron_checker::testing::{self, Shape, TestRng};
use anachron_checker::{
    CheckOptions, Counterexample, CounterexampleOperation, Linearization, Model, OperationForm, Start,
    VerdictKind, check,
};
use anachron_history::History;
use anachron_vocabulary::{Key, OperationId, Outcome, Value};

use crate::notation::history;

const KEY: Key = Key(0);

fn id(position: u32) -> OperationId {
    OperationId(position)
}

fn verify_order(text: &str, order: &[u32]) -> Result<(), Flaw> {
    let history = history(text).expect("the notation supports these operations");
    let options = CheckOptions::new(Model::CasRegister).initial(0.into());
    verify_linearization(
        &history,
        &options,
        KEY,
        &Linearization(order.iter().map(|&position| id(position)).collect()),
    )
}

fn verify_from_initial(model: Model, text: &str, kept: &[(u32, OperationForm)]) -> Result<(), Flaw> {
    let history = history(text).expect("the notation supports these operations");
    let operations =
        kept.iter().map(|&(position, kept)| CounterexampleOperation { id: id(position), kept }).collect();
    let options = CheckOptions::new(model).initial(0.into());
    verify_counterexample(
        &history,
        &options,
        KEY,
        &Counterexample { operations, ..Counterexample::default() },
    )
}

#[test]
fn linearization_must_be_complete_valid_and_in_real_time_order() {
    let text = "A: w x 1 @0-10; B: r x 1 @5-15; C: w x 2 @20-30; D: w x 3 @0-9!; E: cas x 2 4 ok @25-?";
    assert_eq!(verify_order(text, &[0, 1, 2]), Ok(()));
    assert_eq!(verify_order(text, &[0, 1, 2, 4]), Ok(()));
    assert_eq!(verify_order(text, &[0, 2]), Err(Flaw::Missing(id(1))));
    assert_eq!(verify_order(text, &[1, 0, 2]), Err(Flaw::Refused(id(1))));
    assert_eq!(verify_order(text, &[2, 0, 1]), Err(Flaw::RealTime(id(2), id(0))));
    assert_eq!(verify_order(text, &[0, 0, 1, 2]), Err(Flaw::Twice(id(0))));
    assert_eq!(verify_order(text, &[0, 1, 2, 3]), Err(Flaw::DidNotHappen(id(3))));
    assert_eq!(verify_order(text, &[0, 1, 2, 9]), Err(Flaw::NoSuchOperation(id(9))));
    assert_eq!(verify_order(&text.replace("w x 2", "w y 2"), &[0, 1, 2]), Err(Flaw::OtherObject(id(2))));
}

#[test]
fn counterexample_must_include_source_write() {
    let text = "A: w x 1 @0-10; B: w x 2 @20-30; C: r x 1 @40-50";
    let unchanged = |positions: &[u32]| -> Vec<(u32, OperationForm)> {
        positions.iter().map(|&position| (position, OperationForm::AsItWas)).collect()
    };
    assert_eq!(verify_from_initial(Model::Register, text, &unchanged(&[0, 1, 2])), Ok(()));
    assert_eq!(verify_from_initial(Model::Register, text, &unchanged(&[1, 2])), Err(Flaw::Needed(id(0))));
    assert_eq!(verify_from_initial(Model::Register, text, &unchanged(&[2])), Err(Flaw::Needed(id(0))));
    assert!(matches!(
        verify_from_initial(Model::Register, text, &unchanged(&[0, 2])),
        Err(Flaw::Linearizable(_))
    ));
    // A second write of 1 that may take effect after the write of 2 can justify the read.
    let justified = format!("{text}; D: w x 1 @35-?");
    assert_eq!(
        verify_from_initial(Model::Register, &justified, &unchanged(&[0, 1, 2])),
        Err(Flaw::Needed(id(3)))
    );
}

#[test]
fn counterexample_forms_must_match_outcomes() {
    let text = "A: cas x 0 1 ok @0-5; B: cas x 0 2 ok @10-15; C: w x 3 @0-?";
    let forms = |first, third| [(0, first), (1, OperationForm::AsItWas), (2, third)];
    let verify = |kept: &[(u32, OperationForm)]| verify_from_initial(Model::CasRegister, text, kept);
    assert!(matches!(verify(&forms(OperationForm::AsItWas, OperationForm::AsItWas)), Err(Flaw::NotOk(_))));
    assert!(matches!(verify(&forms(OperationForm::AsItWas, OperationForm::AsWrite)), Err(Flaw::NotOk(_))));
    assert_eq!(verify(&forms(OperationForm::AsItWas, OperationForm::AsUnknown)), Ok(()));
    assert_eq!(verify(&forms(OperationForm::AsWrite, OperationForm::AsUnknown)), Ok(()));
    assert!(matches!(
        verify(&forms(OperationForm::AsUnknown, OperationForm::AsUnknown)),
        Err(Flaw::Linearizable(_))
    ));
}

/// A compare-and-set can change a string arbitrarily, so the verifier's pruning for appends must not apply.
#[test]
fn register_strings_are_not_append_only() {
    let text = "A: cas x Aa B ok @0-5; B: r x B @10-15";
    let history = history(text).expect("the notation supports these operations");
    let operations = [0, 1]
        .map(|position| CounterexampleOperation { id: id(position), kept: OperationForm::AsItWas })
        .to_vec();
    let options = CheckOptions::new(Model::CasRegister).initial("Aa".into());
    let result = verify_counterexample(
        &history,
        &options,
        KEY,
        &Counterexample { operations, ..Counterexample::default() },
    );
    assert!(matches!(result, Err(Flaw::Linearizable(_))), "{result:?}");
}

#[test]
fn lock_counterexample_must_include_releases() {
    let text = "A: acq L @0-10; B: acq L @20-30; A: rel L @12-?";
    let acquires = [(0, OperationForm::AsItWas), (1, OperationForm::AsItWas)];
    assert_eq!(verify_from_initial(Model::Mutex, text, &acquires), Err(Flaw::Needed(id(2))));
    assert_eq!(verify_from_initial(Model::Mutex, &text.replace("@12-?", "@31-40"), &acquires), Ok(()));
}

fn verify_from_any_state(model: Model, text: &str, kept: &[(u32, OperationForm)]) -> Result<(), Flaw> {
    let history = history(text).expect("the notation supports these operations");
    let operations =
        kept.iter().map(|&(position, kept)| CounterexampleOperation { id: id(position), kept }).collect();
    let counterexample = Counterexample { operations, start: Start::Any, ..Counterexample::default() };
    verify_counterexample(&history, &CheckOptions::new(model).initial(0.into()), KEY, &counterexample)
}

/// Two concurrent acquires violate mutual exclusion from any state, so operations that returned before the
/// window can be omitted.
#[test]
fn window_omits_only_operations_outside_it() {
    use OperationForm::{AsItWas, AsUnknown, AsWrite};
    let text =
        "A: acq L @0-10; A: rel L @11-19; B: acq L @20-30; C: acq L @21-31; B: rel L @32-40; D: acq L @5-?";
    let acquires = [(2, AsItWas), (3, AsItWas)];
    assert_eq!(verify_from_any_state(Model::Mutex, text, &acquires), Ok(()));
    // From the initial state, the same operations are rejected, because the first release may be needed.
    assert!(verify_from_initial(Model::Mutex, text, &acquires).is_err());
    // A release that can take effect in the window (at either edge, or with an unknown outcome) justifies the
    // second acquire.
    for interval in ["@11-20", "@31-40", "@11-?"] {
        let text = text.replacen(if interval == "@31-40" { "@32-40" } else { "@11-19" }, interval, 1);
        let release = if interval == "@31-40" { 4 } else { 1 };
        for kept in [&acquires[..], &[acquires[0], acquires[1], (release, AsUnknown)]] {
            assert_eq!(verify_from_any_state(Model::Mutex, &text, kept), Err(Flaw::NoWindow), "{interval}");
        }
    }
    // Malformed windows: a single acquire, a release outside the window, an acquire kept as a write, and no
    // operations.
    for kept in [&acquires[..1], &[acquires[0], acquires[1], (1, AsItWas)], &[acquires[0], (3, AsWrite)], &[]]
    {
        assert_eq!(verify_from_any_state(Model::Mutex, text, kept), Err(Flaw::NoWindow), "{kept:?}");
    }
    let register = "A: w x 1 @0-10; B: r x 1 @20-30";
    assert_eq!(verify_from_any_state(Model::Register, register, &[(1, AsItWas)]), Err(Flaw::NoWindow));
}

/// Parses a sequential history from the fields of its JSON lines.
fn sequential(operations: &[&str]) -> History {
    let line = |(number, fields): (usize, &&str)| {
        format!("{{\"client\":0,{fields},\"call\":{},\"return\":{}}}\n", 2 * number, 2 * number + 1)
    };
    let text: String = operations.iter().enumerate().map(line).collect();
    anachron_formats::parse(text.as_bytes(), None).expect("a valid history").history
}

#[test]
fn evidence_for_the_wrong_verdict_is_rejected() {
    let violation = |ids: &[u32]| {
        let operation =
            |&position: &u32| CounterexampleOperation { id: id(position), kept: OperationForm::AsItWas };
        let counterexample =
            Counterexample { operations: ids.iter().map(operation).collect(), ..Counterexample::default() };
        (VerdictKind::NotLinearizable, Evidence::Counterexamples(vec![(Some(Value::Null), counterexample)]))
    };
    let without_permits = Evidence::Linearization(Linearization(vec![id(0), id(1)]), Some(0.into()));
    for (options, operations, (verdict, evidence)) in [
        (
            CheckOptions::new(Model::Transactions).any_initial(),
            &[r#""f":"txn","arg":[["r","x",null]],"ret":[5]"#][..],
            violation(&[0]),
        ),
        (
            CheckOptions::new(Model::Queue),
            &[r#""f":"enqueue","arg":[1,2]"#, r#""f":"dequeue","ret":[1,2]"#],
            violation(&[0, 1]),
        ),
        (
            CheckOptions::new(Model::Transactions),
            &[
                r#""f":"txn","arg":[["w","x",1]],"ret":[null]"#,
                r#""f":"txn","arg":[["w","x",[]]],"ret":[null]"#,
                r#""f":"txn","arg":[["r","x",null]],"ret":[null]"#,
            ],
            violation(&[0, 2]),
        ),
        (
            CheckOptions::new(Model::Semaphore).any_initial(),
            &[r#""f":"release-permits","arg":1"#, r#""f":"acquire-permits","arg":1"#],
            (VerdictKind::Linearizable, without_permits),
        ),
    ] {
        let history = sequential(operations);
        let honest =
            Claim::new(&history, &options, &check(&history, &options).expect("supported operations"));
        assert!(honest.verdict != verdict && honest.verify(&history).is_ok(), "{honest:?}");
        let result = Claim { options, verdict, objects: vec![(String::new(), evidence)] }.verify(&history);
        assert!(matches!(result, Err(VerifyError::Rejected(_))), "{operations:?}: {result:?}");
    }
}

#[test]
fn violation_from_one_initial_value_does_not_rule_out_the_others() {
    let (history, options) = (sequential(&[r#""f":"read","ret":7"#]), CheckOptions::new(Model::Register));
    let verdict = check(&history, &options).expect("supported operations");
    assert_eq!(
        verify(&history, &options.any_initial(), &verdict.parts[0]),
        Err(Flaw::OtherInitial(7.into()))
    );
}

#[test]
fn unknown_initial_value_overrides_that_of_an_object() {
    let history = sequential(&[r#""f":"read","ret":7"#]);
    let own_initial = [(KEY, 1.into())].into();
    let options = CheckOptions { own_initial, ..CheckOptions::new(Model::Register).any_initial() };
    assert_eq!(crate::notation::check_and_verify(&history, &options).kind(), VerdictKind::Linearizable);
}

/// The search's prunings must neither hide a linearization nor invent one.
#[test]
fn an_entire_history_is_a_counterexample_exactly_if_it_has_no_linearization() {
    let mut rng = TestRng::new(0xd0e);
    for model in [Model::Queue, Model::CasRegister] {
        let mut counts = [0; 2];
        for seed in 0..testing::cases(3_000) {
            let shape = Shape {
                model,
                operations: 12,
                concurrency: 4,
                values: 3,
                keys: 1,
                unknown_permille: 300,
                seed,
            };
            let mut history = testing::linearizable(&shape);
            testing::inject_violation(&mut history, rng.next_u64());
            let options = CheckOptions::new(model).initial(testing::initial(model));

            let operations = history.iter().filter_map(|(id, record)| match record.outcome {
                Outcome::Ok(_) => Some(CounterexampleOperation { id, kept: OperationForm::AsItWas }),
                Outcome::Unknown => Some(CounterexampleOperation { id, kept: OperationForm::AsUnknown }),
                Outcome::Failed => None,
            });
            let counterexample =
                Counterexample { operations: operations.collect(), ..Counterexample::default() };
            let result = verify_counterexample(&history, &options, KEY, &counterexample);
            let is_linearizable = anachron_checker::naive::linearization(&history, &options).is_some();
            assert_eq!(result.is_err(), is_linearizable, "{result:?}\n{}", testing::format_history(&history));
            counts[usize::from(is_linearizable)] += 1;
        }
        assert!(counts.iter().all(|&count| count > 10), "{model}: {counts:?}");
    }
}
