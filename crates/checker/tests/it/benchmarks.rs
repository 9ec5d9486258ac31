//! Bounds the work of every benchmark family by counted steps, and tests the explanations of Jepsen's usual faults.

#[allow(dead_code, unreachable_pub)]
#[path = "../../../../comparisons/checkers/src/family.rs"]
mod family;

use std::fmt::Write;

use anachron_checker::explain::{AnomalyKind, explain_first};
use anachron_checker::{
    Budget, CheckOptions, Counterexample, CounterexampleOperation, Model, OperationForm, Start, VerdictKind,
    check_within, naive, proof, testing,
};
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply, Value};
use expect_test::{expect, expect_file};

use crate::notation::check_and_verify;
use family::{Family, all_families, find_family};

/// Returns the verdict, the configurations explored and the polls of the budget, which also count minimization.
fn measure(family: &Family, clients: usize, operations: usize) -> (VerdictKind, u64, u64) {
    let history = family.history(clients, operations, 1);
    let options = CheckOptions::new(family.model).initial(testing::initial(family.model));
    let mut polls = 0;
    let mut stop = || {
        polls += 1;
        polls > 2_000
    };
    let budget = &mut Budget::with_stop(&mut stop).configurations(60_000);
    let verdict = check_within(&history, &options, budget).expect("operations of the model");
    let verifier = proof::Verifier::new(&history);
    for part in &verdict.parts {
        // The verifier is slow to give up on a long counterexample from a search.
        if matches!(part.verdict.kind(), VerdictKind::Linearizable) {
            assert_eq!(verifier.verify(&options, part), Ok(()), "{}, {clients} clients", family.name);
        }
    }
    (verdict.kind(), verdict.parts.iter().map(|part| part.configurations).sum(), polls)
}

#[test]
fn many_pending_compare_and_sets_take_linear_work() {
    let (verdict, configurations, _) = measure(find_family("cas-30-lost").expect("a family"), 20, 10_000);
    assert!(verdict == VerdictKind::Linearizable && configurations < 30_000, "{verdict:?} {configurations}");
}

/// Returns a history in which reads alternate ten times between a new value and 3, after some writes of 3 time out.
fn alternating_reads(timeouts: usize) -> History {
    let mut operations: Vec<String> = (0..timeouts).map(|client| format!("T{client}: w x 3 @0-?")).collect();
    for step in 1..=60 {
        let action = if step % 6 == 0 { "r x 3".to_owned() } else { format!("w x {}", step % 2) };
        operations.push(format!("A: {action} @{step}0-{step}5"));
    }
    crate::notation::history(&operations.join(";")).expect("register operations")
}

#[test]
fn too_few_writes_are_counted() {
    let options = CheckOptions::new(Model::CasRegister);
    assert_eq!(check_and_verify(&alternating_reads(10), &options).kind(), VerdictKind::Linearizable);
    let history = alternating_reads(9);
    let verdict = check_and_verify(&history, &options);
    expect![[r"
        Too few writes: 10 reads of x=3 would need 10 writes of that value, but at most 9 can have happened in time
          1. op2, op4, op6, op8, op10, op12, op14, op16, op18 and op20 observed x=3.
          2. Before or between them, x had another value after op1, op3, op5, op7, op9, op11, op13, op15, op17 and op19.
          3. That takes 10 writes of x=3, but at most 9 can have taken effect at those times, including 9 of unknown outcome.
    "]].assert_eq(&explain_first(&history, &options, &verdict).expect("a violation").to_string());
}

#[test]
fn verifier_rejects_an_altered_count() {
    let options = CheckOptions::new(Model::CasRegister);
    let history = alternating_reads(9);
    let verdict = check_and_verify(&history, &options);
    let (_, counterexample) = verdict.violation().expect("a violation");
    assert_eq!(counterexample.operations.len(), 20);
    for position in 0..20 {
        let mut altered = counterexample.clone();
        altered.operations.remove(position);
        assert!(proof::verify_counterexample(&history, &options, Key(0), &altered).is_err(), "{position}");
    }
    // One more write helps if and only if it can fall between a separator and its read.
    for (call, end, helps) in [(605, 606, true), (606, 607, false), (40, 50, true), (66, 109, false)] {
        let mut altered = history.clone();
        let write = Record {
            call: Timestamp(call),
            end: Some(Timestamp(end)),
            outcome: Outcome::Ok(Reply::Done),
            ..history.records[0].clone()
        };
        altered.records.push(write);
        assert_eq!(
            proof::verify_counterexample(&altered, &options, Key(0), counterexample).is_err(),
            helps,
            "{call}"
        );
    }
}

/// Returns a history in which three reads see x=1 and y=1 together, each after both were reset. `pending` are the writes that
/// time out. Each register alone has enough writes of 1, even without them.
fn joint_reads(pending: &[&[(&str, i64)]]) -> History {
    let record = |client: usize, operation, call: i64, reply: Option<Reply>| Record {
        client: ClientId::from_index(client),
        key: Key(0),
        operation,
        call: Timestamp(call),
        end: reply.is_some().then_some(Timestamp(call + 5)),
        outcome: reply.map_or(Outcome::Unknown, Outcome::Ok),
    };
    let write = |pairs: &[(&str, i64)]| {
        Operation::MultiWrite(pairs.iter().map(|&(name, value)| (name.into(), value.into())).collect())
    };
    let crossed: [&[_]; 2] = [&[("x", 1), ("y", 2)], &[("x", 2), ("y", 1)]];
    let timeouts = pending.iter().chain(crossed.iter().cycle().take(6));
    let mut records: Vec<Record> =
        timeouts.zip(1..).map(|(pairs, id)| record(id, write(pairs), 0, None)).collect();
    let clients = (0..=records.len()).map(|client| format!("c{client}")).collect();
    for call in [10, 30, 50] {
        records.push(record(0, write(&[("x", 0), ("y", 0)]), call, Some(Reply::Done)));
        let read = Operation::MultiRead(["x".into(), "y".into()].into());
        let result = Reply::Value([1, 1].map(Value::from).into_iter().collect());
        records.push(record(0, read, call + 10, Some(result)));
    }
    History { records, clients, keys: ["x"].into_iter().collect(), ..History::default() }
}

#[test]
fn verifier_counts_only_writes_that_agree_with_all_registers() {
    let options = CheckOptions::new(Model::MultiRegister);
    let agreeing: &[_] = &[("x", 1)];
    for (last, helps) in [
        (agreeing, true),
        (&[("y", 1), ("z", 2)], true),
        (&[("x", 1), ("y", 1)], true),
        (&[("x", 1), ("y", 0)], false),
        (&[("z", 1)], false),
    ] {
        let history = joint_reads(&[agreeing, agreeing, last]);
        let required = history.iter().filter(|(_, record)| record.end.is_some());
        let operations: Vec<_> =
            required.map(|(id, _)| CounterexampleOperation { id, kept: OperationForm::AsItWas }).collect();
        let verify = |operations: Vec<_>| {
            let counterexample =
                Counterexample { operations, start: Start::Any, ..Counterexample::default() };
            proof::verify_counterexample(&history, &options, Key(0), &counterexample)
        };
        assert_eq!(naive::linearization(&history, &options).is_some(), helps, "{last:?}");
        assert_eq!(verify(operations.clone()).is_err(), helps, "{last:?}");
        for skipped in 0..operations.len() {
            assert!(
                verify([&operations[..skipped], &operations[skipped + 1..]].concat()).is_err(),
                "{skipped}"
            );
        }
    }
}

#[test]
fn an_append_voids_a_count_only_if_it_overlaps_a_window() {
    let options = CheckOptions::new(Model::KeyValue);
    for (times, overlaps) in [("12-13", true), ("1-10", true), ("15-16", true), ("1-?", true), ("1-9", false)]
    {
        let text = format!("A: w x a, @10-11; B: app x b @{times}; C: lr x a,b @14-15");
        let history = crate::notation::history(&text).expect("operations on a key");
        let operations =
            [0, 2].map(|id| CounterexampleOperation { id: OperationId(id), kept: OperationForm::AsItWas });
        let counterexample = Counterexample {
            operations: operations.to_vec(),
            start: Start::Any,
            ..Counterexample::default()
        };
        assert_eq!(naive::linearization(&history, &options).is_some(), overlaps, "{times}");
        let verified = proof::verify_counterexample(&history, &options, Key(0), &counterexample);
        assert_eq!(verified.is_err(), overlaps, "{times}");
    }
}

/// The first read overlaps the lost update but shows a later one, so it is already a violation.
#[test]
fn a_lost_update_is_shown_by_the_read_that_follows_it() {
    for (model, kind) in [(Model::KeyValue, AnomalyKind::LostAppend), (Model::Set, AnomalyKind::Vanished)] {
        for lost in [None, Some(159)] {
            let kept: Vec<String> = (100..=160).filter(|&n| Some(n) != lost).map(|n| n.to_string()).collect();
            let mut lines: Vec<String> = (100..=160).map(|n| format!("A: app x {n} @{n}0-{n}5")).collect();
            lines.extend(
                ["1589-1607", "1610-1615"].map(|times| format!("B: lr x {} @{times}", kept.join(","))),
            );
            let mut history = crate::notation::history(&lines.join(";")).expect("appends and reads");
            if model == Model::Set {
                for record in &mut history.records {
                    if let Operation::Append(element) = &record.operation {
                        record.operation = Operation::Add(element.clone());
                    } else {
                        let elements = kept.iter().map(|n| crate::notation::value(&format!("{n},")));
                        record.outcome = Outcome::Ok(Reply::Value(elements.collect()));
                    }
                }
            }
            let options = CheckOptions::new(model);
            let explanation = explain_first(&history, &options, &check_and_verify(&history, &options));
            assert_eq!(explanation.map(|found| (found.kind, found.numbered.len())), lost.map(|_| (kind, 2)));
        }
    }
}

mod slow {
    use super::*;

    /// A figure that rises in this snapshot, or a verdict that is lost, is a regression.
    #[test]
    fn work_of_each_family() {
        let mut table = String::from("family clients verdict configurations polls\n");
        for family in all_families() {
            for clients in [5, 20] {
                let operations = if family.grid.is_some() { 500 } else { family.sizes[0] };
                let (verdict, configurations, polls) = measure(family, clients, operations);
                let _ = writeln!(table, "{} {clients} {verdict:?} {configurations} {polls}", family.name);
            }
        }
        expect_file!["../golden/benchmark-work.txt"].assert_eq(&table);
    }

    /// Only the local search and the count of several registers decide these.
    #[test]
    fn hardest_cells_of_the_grid_take_bounded_work() {
        for (name, clients, expected) in [
            ("jepsen-multi-30-even-0", 50, VerdictKind::Linearizable),
            ("jepsen-multi-30-bursts-5", 50, VerdictKind::Linearizable),
            ("jepsen-multi-5-even-5-stale", 20, VerdictKind::NotLinearizable),
            ("jepsen-multi-5-bursts-5-stale", 20, VerdictKind::NotLinearizable),
        ] {
            let family = find_family(name).expect("a family");
            let history = family.history(clients, 2_000, 23);
            let options = CheckOptions::new(family.model).initial(testing::initial(family.model));
            let budget = &mut Budget::default().configurations(500_000);
            let verdict = check_within(&history, &options, budget).expect("operations of the model");
            assert_eq!(verdict.kind(), expected, "{name}");
            assert_eq!(proof::verify(&history, &options, &verdict.parts[0]), Ok(()), "{name}");
        }
    }

    #[test]
    fn too_few_writes_of_several_registers_are_explained() {
        let history = find_family("jepsen-multi-5-even-5-stale").expect("a family").history(20, 2_000, 23);
        let options = CheckOptions::new(Model::Transactions);
        let verdict = check_and_verify(&history, &options);
        expect![[r"
        Too few writes: 1 read of x=0 and z=1 would need 1 write that can make those values hold together, but none can have happened in time
          1. op2 observed x=0 and z=1.
          2. Earlier, x or z had another value after op1.
          3. That takes 1 write that can make x=0 and z=1 hold together, but none can have taken effect at those times.
    "]].assert_eq(&explain_first(&history, &options, &verdict).expect("a violation").to_string());
    }
}
