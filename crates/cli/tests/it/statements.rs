//! Tests that the notes, counts and hints of `check` are true.

use std::fmt::Write as _;

use anachron::check::{Checker, Guarantee, Model, Report, Verdict};

fn check(text: &str) -> Report {
    Checker::new().check_str(text).unwrap_or_else(|error| panic!("{text}\n{error}"))
}

struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// An operation on a register that starts with 0.
#[derive(Clone, Copy)]
struct Access {
    client: u64,
    is_write: bool,
    value: u64,
    call: u64,
    end: u64,
}

/// Returns whether the accesses, each client's in order, have a legal order that respects real time and those orders.
fn has_order(accesses: &[Access], value: u64) -> bool {
    let can_be_first = |(index, first): (usize, &Access)| {
        let rest = [&accesses[..index], &accesses[index + 1..]].concat();
        accesses[..index].iter().all(|earlier| earlier.client != first.client)
            && rest.iter().all(|other| other.end >= first.call)
            && (first.is_write || first.value == value)
            && has_order(&rest, first.value)
    };
    accesses.is_empty() || accesses.iter().enumerate().any(can_be_first)
}

#[test]
fn a_history_passes_exactly_if_a_linearization_keeps_the_order_of_each_client() {
    let mut random = Random(7);
    let mut counts = [0; 2];
    for _ in 0..1_200 {
        let mut clocks = [1; 3];
        let accesses = [(); 8].map(|()| {
            let client = random.below(3);
            let clock = &mut clocks[usize::try_from(client).unwrap()];
            let call = *clock;
            *clock += random.below(4) / 3;
            Access { client, is_write: random.below(2) == 0, value: random.below(3), call, end: *clock }
        });
        let rows = accesses.map(|Access { client, is_write, value, call, end }| {
            let operation = if is_write { format!("write,{value},") } else { format!("read,,{value}") };
            format!("{client},{operation},{call},{end}\n")
        });
        let text = format!("client,f,arg,ret,call,return\n{}", rows.concat());
        let report = Checker::new().model(Model::Register).initial(0).check_str(&text).unwrap();
        let is_legal = has_order(&accesses, 0);
        assert_eq!(report.verdict(), if is_legal { Verdict::Pass } else { Verdict::Violation }, "{text}");
        counts[usize::from(is_legal)] += 1;
    }
    assert!(counts.iter().all(|&count| count > 50), "{counts:?}");
}

#[test]
fn reads_and_writes_without_times_have_the_same_verdicts_as_on_a_whiteboard() {
    let mut random = Random(8);
    let mut violations = 0;
    for _ in 0..60 {
        let mut table = "client,key,f,value\n".to_owned();
        let mut whiteboard = String::new();
        for step in 0..7 {
            let (verb, value) =
                if step % 2 == 0 { ("write", step + 1) } else { ("read", 1 + 2 * random.below(4)) };
            let (client, key) = (random.below(3), value % 3 / 2);
            writeln!(table, "P{client},x{key},{verb},{value}").unwrap();
            writeln!(whiteboard, "P{client}: {verb} x{key}={value}").unwrap();
        }
        for name in [
            "sequential",
            "pram",
            "read-your-writes",
            "monotonic-reads",
            "monotonic-writes",
            "writes-follow-reads",
        ] {
            let checker = Checker::new().expect(Guarantee::from_name(name).unwrap());
            let [recorded, typed] =
                [&table, &whiteboard].map(|text| checker.check_str(text).unwrap().verdict());
            assert_eq!(recorded, typed, "{name}\n{whiteboard}");
            assert_ne!(recorded, Verdict::Undecided, "{name}\n{whiteboard}");
            violations += usize::from(recorded == Verdict::Violation);
        }
    }
    assert!((30..330).contains(&violations), "{violations}");
}

#[test]
fn an_insertion_is_not_counted_as_an_anomalous_result() {
    for (insert, remove) in [("enq", "deq"), ("push", "pop"), ("insert", "extractMin")] {
        let report = check(&format!("A: q.{insert}(a) @5-8\nB: q.{remove}():a @0-3"));
        let text = report.to_string();
        assert!(text.contains("future read") && !text.contains("results were anomalous"), "{text}");
    }
}

#[test]
fn an_exercise_gets_no_hint_to_start_with_a_value_that_it_writes() {
    assert!(check("A: W(x)3 @0-8 W(x)8 @11-27\nB: R(x)8 @5-21\nC: R(x)3 @23-31").hints().is_empty());
    assert!(check("A: R(x)8 @0-8 W(x)3 @11-27").hints()[0].contains("may have started with the value 8"));
}

#[test]
fn a_counterexample_names_the_key_whose_operations_it_counts() {
    let text = check("A: W(x)1 @0-1 W(y)1 @2-3 W(x)2 @4-5 R(x)1 @6-7").to_string();
    assert!(text.contains("Counterexample (3 of 3 operations on x)"), "{text}");
}

#[test]
fn a_failed_insertion_is_named() {
    for (model, history) in [
        (Model::List, "A,append,7,,0,1,fail|B,read,,[7],2,3,ok"),
        (Model::Queue, "A,enqueue,7,,0,1,fail|B,dequeue,,7,2,3,ok"),
        (Model::Set, "A,add,7,,0,1,fail|B,contains,7,true,2,3,ok"),
    ] {
        let text = format!("client,f,arg,ret,call,return,outcome\n{}", history.replace('|', "\n"));
        let report = Checker::new().model(model).check_str(&text).unwrap();
        let explanation = report.to_string();
        assert!(
            explanation.contains("A tried to insert 7") && !explanation.contains("never"),
            "{explanation}"
        );
        assert!(report.hints().is_empty(), "{report}");
    }
}
