//! Tests that facts are checked against the entire history, not only the counterexample.

use std::fmt::Write as _;

use anachron_checker::explain::{AnomalyKind, Fact, circled, explain_first};
use anachron_checker::transactions::{Dependency, DependencyKind, Misread, MisreadKind};
use anachron_checker::{CheckOptions, CounterexampleOperation, Model, OperationForm, check};
use anachron_formats::parse;
use anachron_history::TimeUnit::{EventIndex, Nanoseconds, Unstated};

use crate::notation::{all_operations, explain_from_start, history, id, subject, value};

const STALE: &str = "A: w x 1 @0-10; A: w x 2 @20-30; B: r x 1 @40-50";

#[test]
fn another_write_invalidates_explanation() {
    let stale = history(STALE, Nanoseconds);
    let stale_subject = subject(&stale, Model::Register, "0");
    let explanation = explain_from_start(&stale_subject, &all_operations(&stale)).expect("an explanation");
    assert!(explanation.holds(&stale_subject));
    // Another write of 1 invalidates the explanation, whether it succeeded or timed out.
    for extra_write in ["C: w x 1 @25-35", "C: w x 1 @25-?"] {
        let extended = history(&format!("{STALE}; {extra_write}"), Nanoseconds);
        let extended = subject(&extended, Model::Register, "0");
        assert!(!explanation.holds(&extended), "{extra_write}");
    }
    // A failed write does not.
    let failed = history(&format!("{STALE}; C: w x 1 @25-35!"), Nanoseconds);
    assert!(explanation.holds(&subject(&failed, Model::Register, "0")));
    // If the initial value is 1, the first write is not the read's only possible source.
    assert!(!explanation.holds(&subject(&stale, Model::Register, "1")));
}

#[test]
fn omitted_write_is_not_a_garbage_read() {
    // On its own the read looks like a garbage read, but the history contains its write.
    let valid = history("A: w x 1 @0-10; B: r x 1 @20-30", Nanoseconds);
    let subject = subject(&valid, Model::Register, "0");
    let lone_read = [CounterexampleOperation { id: id(1), kept: OperationForm::AsItWas }];
    let explanation = explain_from_start(&subject, &lone_read).expect("the read alone is not linearizable");
    assert_eq!(explanation.kind, AnomalyKind::NoOrder);
}

#[test]
fn empty_or_linearizable_input_has_no_explanation() {
    let valid = history("A: w x 1 @0-10; B: r x 1 @20-30", Nanoseconds);
    let subject = subject(&valid, Model::Register, "0");
    assert_eq!(explain_from_start(&subject, &all_operations(&valid)), None);
    assert_eq!(explain_from_start(&subject, &[]), None);
}

#[test]
fn conclusions_need_their_premises() {
    let stale = history(STALE, Nanoseconds);
    let subject = subject(&stale, Model::Register, "0");
    let conclusion = Fact::CannotSee { at: id(2), value: value("1"), still: Some(id(1)) };
    let premise = Fact::FinishedBefore { earlier: id(1), later: id(2) };
    assert!(!conclusion.holds(&subject, &[]));
    assert!(conclusion.holds(&subject, &[premise]));
    assert!(!Fact::FinishedBefore { earlier: id(2), later: id(1) }.holds(&subject, &[]));
    assert!(!Fact::Ring(vec![Some(id(0)), Some(id(1))]).holds(&subject, &[]));
    let flip_flop = Fact::BackAndForth { value: value("1"), middle: Some(value("2")), once: true };
    assert!(!flip_flop.holds(&subject, &[]));
}

#[test]
fn touching_operations_are_concurrent() {
    // The read starts at the same time as the second write returns.
    let touching = history("A: w x 1 @0-10; A: w x 2 @20-40; B: r x 1 @40-50", Nanoseconds);
    assert_eq!(
        explain_from_start(&subject(&touching, Model::Register, "0"), &all_operations(&touching)),
        None
    );
}

#[test]
fn explanation_uses_outcomes_from_history() {
    let stale = history(STALE, Nanoseconds);
    let mut operations = all_operations(&stale);
    operations[0].kept = OperationForm::AsUnknown;
    let explanation =
        explain_from_start(&subject(&stale, Model::Register, "0"), &operations).expect("an explanation");
    assert_eq!(explanation.kind, AnomalyKind::StaleRead);
}

#[test]
fn numbers_operations_by_time_and_formats_units() {
    let texts: Vec<String> = [Nanoseconds, EventIndex, Unstated]
        .into_iter()
        .map(|unit| {
            let stale = history(STALE, unit);
            let explanation =
                explain_from_start(&subject(&stale, Model::Register, "0"), &all_operations(&stale))
                    .expect("an explanation");
            assert_eq!(explanation.numbered, [id(0), id(1), id(2)]);
            assert_eq!(explanation.number(id(1)), Some(2));
            explanation.to_string()
        })
        .collect();
    assert!(texts[0].contains("op2 returned (30 ms) before op3 started (40 ms)."), "{}", texts[0]);
    assert!(texts[1].contains("op2 returned (event 30) before op3 started (event 40)."), "{}", texts[1]);
    assert!(texts[2].contains("op2 returned (t=30) before op3 started (t=40)."), "{}", texts[2]);
}

#[test]
fn names_are_readable_and_escaped() {
    let unusual_names = history("3: w 7 1 @0-10; 4: w 7 2 @20-30; <b>\u{1b}: r 7 1 @40-50", Nanoseconds);
    let text =
        explain_from_start(&subject(&unusual_names, Model::Register, "0"), &all_operations(&unusual_names))
            .expect("an explanation")
            .to_string();
    assert!(text.contains("client 4 wrote key[7]=2"), "{text}");
    assert!(!text.contains('\u{1b}'), "{text}");
    let unnamed_key = history("c1: w . 1 @0-10; c1: w . 2 @20-30; c2: r . 1 @40-50", Nanoseconds);
    let text =
        explain_from_start(&subject(&unnamed_key, Model::Register, "0"), &all_operations(&unnamed_key))
            .expect("an explanation")
            .to_string();
    assert!(text.contains("c1 wrote 2.") && text.contains("the register must be 2"), "{text}");
}

#[test]
fn circled_numbers_go_up_to_fifty() {
    assert_eq!([1, 20, 21, 35, 36, 50, 51].map(circled), ["①", "⑳", "㉑", "㉟", "㊱", "㊿", "(51)"]);
}

#[test]
fn large_counterexample_takes_bounded_work() {
    // Fifty concurrent compare-and-sets on a few values have too many orders to search, so the explanation
    // must give up early.
    let mut text = String::new();
    for client in 0..50 {
        let (from, to) = (client % 3, (client + 1) % 3);
        let _ = write!(text, "c{client}: cas x {from} {to} ok @0-1000;");
    }
    text += "r: r x 5 @2000-2010; w: w x 5 @0-?; v: w x 1 @1500-1600; s: r x 2 @2020-2030";
    let big = history(&text, Nanoseconds);
    let explanation = explain_from_start(&subject(&big, Model::CasRegister, "0"), &all_operations(&big));
    assert!(explanation.is_none_or(|explanation| explanation.sentences.len() < 100));
}

#[test]
fn a_long_result_is_abbreviated() {
    let elements: Vec<String> = (1..=1500).map(|element| element.to_string()).collect();
    let long = history(&format!("A: lr l {} @0-10", elements.join(" ")), Nanoseconds);
    let explanation = explain_from_start(&subject(&long, Model::List, "null"), &all_operations(&long))
        .expect("a garbage read");
    let text = explanation.to_string();
    assert!(text.contains("(1,490 more)") && text.len() < 500, "{text}");
}

#[test]
fn poll_anomalies_are_not_titled_garbage_reads() {
    let explain_polls = |[first, second]: [u8; 2]| {
        let mut lines = String::new();
        for offset in 0..3 {
            let times = format!(r#""call":{},"return":{}"#, offset * 10, offset * 10 + 5);
            let _ =
                writeln!(lines, r#"{{"client":0,"f":"send","key":1,"arg":{offset},"ret":{offset},{times}}}"#);
        }
        let polled = format!(r#"{{"1":[[{first},{first}],[{second},{second}]]}}"#);
        let _ = writeln!(lines, r#"{{"client":2,"f":"poll","ret":{polled},"call":40,"return":45}}"#);
        let history = parse(lines.as_bytes(), None).expect("a Kafka history").history;
        let options = CheckOptions::new(Model::CasRegister);
        let verdict = check(&history, &options).expect("supported operations");
        explain_first(&history, &options, &verdict).expect("a violation")
    };
    let skip = explain_polls([0, 2]);
    assert_eq!(skip.kind, AnomalyKind::Phantom);
    assert_eq!(
        skip.headline,
        "Skipped message: client 2 polled offset 2 of log 1 directly after offset 0 (int-poll-skip)"
    );
    assert_eq!(explain_polls([2, 1]).title(), "Non-monotonic poll");
}

#[test]
fn read_of_several_written_values_is_a_sibling_read() {
    let explain_read = |result: &str| {
        let lines = format!(
            r#"{{"client":0,"f":"write","arg":1,"call":0,"return":10}}
               {{"client":1,"f":"write","arg":2,"call":5,"return":15}}
               {{"client":0,"f":"write","arg":4,"call":11,"return":15}}
               {{"client":2,"f":"read","ret":{result},"call":20,"return":25}}
               {{"client":0,"f":"write","arg":3,"call":30,"return":35}}"#
        );
        let history = parse(lines.as_bytes(), None).expect("a history").history;
        let options = CheckOptions::new(Model::Register);
        let verdict = check(&history, &options).expect("supported operations");
        explain_first(&history, &options, &verdict).expect("a violation")
    };
    let siblings = explain_read("[1,2]");
    assert_eq!((siblings.kind, siblings.title()), (AnomalyKind::Phantom, "Sibling read"));
    let text = siblings.to_string();
    assert!(text.contains("2 concurrent versions") && !text.contains("never written"), "{text}");
    let ordered = explain_read("[1,4]").headline;
    assert!(ordered.ends_with("2 versions instead of one value"), "{ordered}");
    // An invented version, a future one, a repeated one, and too few.
    for garbage in ["[1,7]", "[1,3]", "[1,1]", "[1]", "[]"] {
        assert_eq!(explain_read(garbage).title(), "Garbage read", "{garbage}");
    }
}

#[test]
fn group_of_owned_lock_acquires_is_described_as_acquired() {
    // Ten acquires and seven releases are too many to list individually.
    let mut lines = String::new();
    for client in 0..17 {
        let name = if client < 10 { "acquire-as" } else { "release-as" };
        let end = 100 + client;
        let _ =
            writeln!(lines, r#"{{"client":{client},"f":"{name}","arg":1,"call":{client},"return":{end}}}"#);
    }
    let history = parse(lines.as_bytes(), None).expect("a lock history").history;
    let options = CheckOptions::new(Model::OwnedLock);
    let verdict = check(&history, &options).expect("supported operations");
    let text = explain_first(&history, &options, &verdict).expect("a violation").to_string();
    assert!(text.contains("acquired the lock 9 times"), "{text}");
}

#[test]
fn reading_a_newer_value_is_not_an_antidependency() {
    let misses = |read: &str, writer, written: &str| {
        let text = format!("A: txn . w:x:1 @0-10; B: txn . w:x:2 @20-30; C: txn . {read} @40-50");
        let shown = DependencyKind::Missed { register: "x".to_owned(), value: value(written) };
        Dependency { earlier: id(2), later: id(writer), shown }.holds(&history(&text, Nanoseconds), &[])
    };
    assert!(!misses("v:x:2", 0, "1"));
    assert!(misses("v:x:1", 1, "2"));
    assert!(misses("v:x", 0, "1"));
}

/// The counts are within bounds in every time window of this history, yet it is not linearizable.
#[test]
fn explains_lock_violation_that_counting_misses() {
    let lock = history(
        "A: acq l @0-1; B: acq l @0-100; C: rel l @0-100; D: rel l @2-3; E: rel l @4-5; F: acq l @6-7
         G: acq l @8-9; H: rel l @10-11; I: rel l @12-13; J: acq l @50-51",
        Unstated,
    );
    for model in [Model::Mutex, Model::FencingLock] {
        let options = CheckOptions::new(model);
        let subhistories = anachron_checker::partition(&lock, &options).expect("a lock history");
        let verdict = subhistories[0].check(&mut anachron_checker::Budget::default()).verdict;
        let anachron_checker::Verdict::NotLinearizable(counterexample) = verdict else { panic!("{model:?}") };
        let explanation = anachron_checker::explain::explain(&subject(&lock, model, "null"), &counterexample);
        let text = explanation.expect("an explanation").to_string();
        assert!(!text.contains("latest token") && !text.contains("other 1 operation"), "{text}");
    }
}

#[test]
fn reentrant_lock_need_not_alternate() {
    let text = r#"{"client":0,"f":"acquire-as","arg":"a","call":0,"return":1}
        {"client":0,"f":"acquire-as","arg":"a","call":2,"return":3}
        {"client":0,"f":"release-as","arg":"a","call":4,"return":5}
        {"client":0,"f":"release-as","arg":"a","call":6,"return":7}
        {"client":0,"f":"release-as","arg":"a","call":8,"return":9}"#;
    let lock = parse(text.as_bytes(), None).expect("a valid history").history;
    let explanation =
        explain_from_start(&subject(&lock, Model::ReentrantLock, "null"), &all_operations(&lock));
    let text = explanation.expect("an explanation").to_string();
    assert!(text.contains("Every release needs its own earlier acquire"), "{text}");
}

#[test]
fn misreads_cover_null_repeated_and_interleaved_values() {
    // Two transactions append to `x`, and a third reads it.
    let holds = |wrong, second: u8, read: &str, claimed: &str, initial: &str| {
        let text = [
            (r#"["append","x",1],["append","x",2]"#.to_owned(), "null,null"),
            (format!(r#"["append","x",{second}]"#), "null"),
            (r#"["r","x",null]"#.to_owned(), read),
        ]
        .map(|(steps, results)| {
            format!(r#"{{"client":0,"f":"txn","arg":[{steps}],"ret":[{results}],"call":0,"return":0}}"#)
        })
        .join("\n");
        let history = parse(text.as_bytes(), None).expect("a valid history").history;
        Misread { wrong, reader: id(2), other: Some(id(1)), register: "x".to_owned(), value: value(claimed) }
            .holds(&history, &value(initial))
    };
    assert!(holds(MisreadKind::Unwritten, 3, "null", "null", "0"));
    assert!(!holds(MisreadKind::Unwritten, 3, "null", "null", "null"));
    assert!(holds(MisreadKind::Repeated, 1, "[1,1,1]", "1", "null"));
    assert!(!holds(MisreadKind::Repeated, 1, "[1,1,2]", "1", "null"));
    assert!(holds(MisreadKind::Disordered, 3, "[1,3,2]", "3", "null"));
    assert!(!holds(MisreadKind::Disordered, 3, "[1,2,3]", "3", "null"));
}
