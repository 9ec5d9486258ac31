//! Tests the eventual guarantee of sets against its definition.

use anachron_checker::levels::State;
use anachron_checker::testing::{TestRng, cases};
use anachron_checker::{Budget, CheckOptions, Guarantee, GuaranteeResult, Model, VerdictKind, check_within};
use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, Outcome, Reply, Value};

const ELEMENTS: i64 = 3;

fn check(history: &History) -> GuaranteeResult {
    Guarantee::EVENTUAL.check(history, &CheckOptions::new(Model::Set), None, &mut Budget::default()).unwrap()
}

/// Generates adds and reads with repeated elements, equal timestamps and every outcome.
fn random_history(rng: &mut TestRng) -> History {
    let mut history = History::default();
    let key = Key(history.keys.intern(""));
    for index in 0..2 + rng.below_i64(8) {
        let (operation, reply) = if index == 0 || rng.permille(350) {
            (Operation::Add(rng.below_i64(ELEMENTS.unsigned_abs()).into()), Reply::Done)
        } else {
            let is_added = |value: &Value| {
                history.records.iter().any(|record| record.operation == Operation::Add(value.clone()))
            };
            let mut values: Vec<Value> = (0..ELEMENTS).map(Value::from).collect();
            values.retain(|value| rng.permille(if is_added(value) { 700 } else { 20 }));
            if rng.permille(500) {
                values.reverse();
            }
            (Operation::Read, Reply::Value(values.into_iter().collect()))
        };
        let outcome = match rng.below(10) {
            0 => Outcome::Failed,
            1 => Outcome::Unknown,
            _ => Outcome::Ok(reply),
        };
        let call = Timestamp(index + rng.below_i64(3));
        let end = Some(Timestamp(call.0 + rng.choose(&[0, 1, 1, 6])));
        let client = ClientId(history.clients.intern(&index.to_string()));
        history.records.push(Record { client, key, operation, call, end, outcome });
    }
    history
}

/// Returns the words that apply to an element, by comparing all pairs of operations.
fn classify(history: &History, element: &Value) -> Vec<&'static str> {
    let all = || history.records.iter();
    let is_ok = |record: &&Record| matches!(record.outcome, Outcome::Ok(_));
    let has = |read: &Record| matches!(&read.outcome, Outcome::Ok(Reply::Value(Value::List(values))) if values.contains(element));
    let adds = || all().filter(|record| record.operation == Operation::Add(element.clone()));
    let is_early = |read: &Record| adds().all(|add| read.precedes(add));
    let reads =
        || all().filter(is_ok).filter(|record| record.operation == Operation::Read && !is_early(record));
    let witnesses = || adds().filter(is_ok).chain(reads().filter(|read| has(read)));
    let misses = |read: &Record| !has(read) && witnesses().any(|witness| witness.precedes(read));
    let is_stable = reads().any(|from| reads().all(|read| read.call < from.call || has(read)));
    let last_reads = || reads().filter(|last| reads().all(|read| read.call <= last.call));
    let words = [
        ("stable", is_stable),
        ("late", is_stable && reads().any(misses)),
        ("lost", last_reads().any(misses) && !last_reads().any(has)),
        ("only some", last_reads().any(misses) && last_reads().any(has)),
        ("invented", all().any(|read| has(read) && is_early(read))),
    ];
    words.into_iter().filter_map(|(word, applies)| applies.then_some(word)).collect()
}

#[test]
fn verdicts_and_elements_match_the_definition() {
    let mut rng = TestRng::new(0x5e7);
    let mut seen = Vec::new();
    for _ in 0..cases(20_000) {
        let history = random_history(&mut rng);
        let result = check(&history);
        let elements = |word| {
            let values =
                (0..ELEMENTS).map(Value::from).filter(|value| classify(&history, value).contains(&word));
            values.map(|value| value.to_string()).collect::<Vec<_>>().join(", ")
        };
        for word in ["lost", "invented", "late", "only some"] {
            let mut lists = result.evidence.iter().filter_map(|line| line.split_once(": "));
            let listed =
                lists.find(|(label, _)| label.contains(word)).map(|(_, list)| list.trim_end_matches('.'));
            assert_eq!(listed.unwrap_or_default(), elements(word), "{word}: {history:#?}");
            seen.extend(listed.and(Some(word)));
        }
        let expected = match ["lost", "invented", "stable"].map(|word| elements(word).is_empty()) {
            [true, true, false] if elements("only some").is_empty() => State::Holds,
            [true, true, _] => State::Undecided,
            _ => State::Violated,
        };
        assert_eq!(result.state, expected, "{history:#?}");
        seen.push(expected.name());
        if expected == State::Violated {
            // The adds and the reported operations alone must refute linearizability, which is stronger.
            let kept = history
                .iter()
                .filter(|(id, record)| result.operations.contains(id) || record.operation != Operation::Read);
            let core =
                History { records: kept.map(|(_, record)| record.clone()).collect(), ..history.clone() };
            let verdict =
                check_within(&core, &CheckOptions::new(Model::Set), &mut Budget::default()).unwrap();
            assert_eq!(verdict.kind(), VerdictKind::NotLinearizable, "{history:#?}");
        }
    }
    for word in ["lost", "invented", "late", "holds", "violated", "undecided"] {
        assert!(seen.iter().filter(|&&other| other == word).count() > 50, "{word}");
    }
}

#[test]
fn each_set_is_checked_separately_and_only_if_it_grows() {
    for (operations, state) in [
        ("t.add(2) @4-5 t.read():{2,2} @6-7", State::Holds),
        ("t.add(2) @4-5 t.read():NIL @6-7", State::Violated),
        ("t.read():{1} @4-5", State::Violated),
        ("s.read():{} @5-5 s.read():{1} @5-6", State::Undecided),
        ("s.read():{} @5-5 s.read():{} @5-6", State::Violated),
        ("t.add(2) @4-5", State::Undecided),
        ("s.remove(1) @4-5 s.read():{} @6-7", State::Undecided),
    ] {
        let text = format!("A: s.add(1) @0-1 s.read():{{1}} @2-3 {operations}");
        assert_eq!(
            check(&anachron_formats::parse(text.as_bytes(), None).unwrap().history).state,
            state,
            "{text}"
        );
    }
}
