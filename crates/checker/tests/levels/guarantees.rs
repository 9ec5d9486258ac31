//! Tests of `Guarantee`: its names, and its verdicts against the definitions.

use anachron_checker::explain::AnomalyKind;
use anachron_checker::levels::{Level, State, classify};
use anachron_checker::testing::TestRng;
use anachron_checker::transactions::IsolationLevel;
use anachron_checker::{Budget, CheckOptions, Guarantee, GuaranteeResult, Model};
use anachron_history::History;

use crate::generate::register_history;
use crate::notation::history;
use crate::oracle::Oracle;
use crate::random::check_against_definitions;

fn check(name: &str, history: &History, options: &CheckOptions) -> GuaranteeResult {
    let guarantee = Guarantee::from_name(name).expect(name);
    guarantee.check(history, options, None, &mut Budget::default()).unwrap()
}

#[test]
fn every_spelling_names_one_guarantee() {
    for name in ["causal_memory", "causal-memory", "Causal Memory", ":causal-memory"] {
        assert_eq!(Guarantee::from_name(name), Some(Level::CausalMemory.into()), "{name}");
    }
    for guarantee in Guarantee::standard() {
        assert_eq!(Guarantee::from_name(&guarantee.to_string()), Some(guarantee));
    }
    for level in IsolationLevel::all() {
        assert_eq!(Guarantee::from_name(level.name()).unwrap().isolation_level(), Some(level));
    }
    for (name, consistency, isolation) in [
        ("causal", Some(Level::WeakCausal), Some(IsolationLevel::CAUSAL)),
        ("sequential", Some(Level::Sequential), Some(IsolationLevel::SESSION_SERIALIZABLE)),
        ("session-serializable", None, Some(IsolationLevel::SESSION_SERIALIZABLE)),
        ("weak_causal", Some(Level::WeakCausal), None),
    ] {
        let guarantee = Guarantee::from_name(name).unwrap();
        assert_eq!((guarantee.consistency_level(), guarantee.isolation_level()), (consistency, isolation));
    }
    for name in ["quiescent", "0-atomic", "k-atomic", "delta_ms", ""] {
        assert_eq!(Guarantee::from_name(name), None, "{name}");
    }
}

#[test]
fn an_unknown_initial_value_is_not_a_garbage_read() {
    let options = CheckOptions::new(Model::Register).any_initial();
    let state = |text| check("causal", &history(text), &options).state;
    assert_eq!(state("P: w x 1 @0-10; Q: r x 7 @20-25; Q: r y 8 @30-35"), State::Holds);
    assert_eq!(state("P: w x 1 @0-10; P: r x 7 @20-25"), State::Violated);
    assert_eq!(state("P: r x 7 @0-10; Q: r x 8 @20-25"), State::Violated);
}

#[test]
fn a_level_without_reads_from_holds_only_if_it_is_implied() {
    let options = CheckOptions::new(Model::Register).initial(0.into());
    let state = |text| check("pram", &history(text), &options).state;
    assert_eq!(state("P: w x 1 @0-10; P: w x 1 @20-30; Q: r x 1 @40-45"), State::Holds);
    assert_eq!(state("P: w x 1 @0-10; P: w x 1 @20-30; Q: r x 0 @40-45"), State::NotDefined);
}

/// Checks sequential operations: `+1` enqueues, `-1` dequeues, `-` finds nothing, and `?` and `!` mark an unknown
/// outcome and a failure.
fn check_delivery(operations: &str) -> (State, Option<AnomalyKind>) {
    let line = |(index, word): (usize, &str)| {
        let value = word.trim_matches(['+', '-', '?', '!']).parse::<i64>().ok();
        let (f, field) = if word.starts_with('+') { ("enqueue", "arg") } else { ("dequeue", "ret") };
        let outcome = match word.chars().last() {
            Some('?') => "unknown",
            Some('!') => "fail",
            _ => "ok",
        };
        let (call, end) = (2 * index, 2 * index + 1);
        serde_json::json!({ "client": index, "f": f, field: value, "outcome": outcome, "call": call, "return": end }).to_string() + "\n"
    };
    let text: String = operations.split(' ').enumerate().map(line).collect();
    let history = anachron_formats::parse(text.as_bytes(), None).unwrap().history;
    let result = check("at-least-once", &history, &CheckOptions::new(Model::Queue));
    (result.state, result.anomaly)
}

#[test]
fn at_least_once_allows_everything_but_lost_and_invented_messages() {
    for passing in ["+1 +2 - -2 -1 -2", "+1? -", "+1? -1 -", "+1 -? -", "+1! -"] {
        assert_eq!(check_delivery(passing), (State::Holds, None), "{passing}");
    }
    for lost in ["+1 -", "+1 +2 -? -", "+1 -! -"] {
        assert_eq!(check_delivery(lost), (State::Violated, Some(AnomalyKind::Vanished)), "{lost}");
    }
    for invented in ["+1 -2", "+1! -1", "-1 +1"] {
        assert_eq!(check_delivery(invented), (State::Violated, Some(AnomalyKind::Phantom)), "{invented}");
    }
    for undrained in ["- +1", "+1 +2 - -2"] {
        assert_eq!(check_delivery(undrained), (State::Undecided, None), "{undrained}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn each_level_alone_matches_its_definition() {
        let mut rng = TestRng::new(0x6a7a);
        let options = CheckOptions::new(Model::Register).initial(0.into());
        for _ in 0..300 {
            let history = register_history(&mut rng);
            let (oracle, context) = (Oracle::new(&history, &0.into()), || format!("{:#?}", history.records));
            let results = classify(&history, &options, &mut Budget::default()).unwrap();
            let states = check_against_definitions(&oracle, &results, &context);
            for (level, state) in Level::ALL.into_iter().zip(states) {
                assert_eq!(check(level.name(), &history, &options).state, state, "{level}\n{}", context());
            }
            for k in 1..4 {
                let holds = check(&format!("{k}-atomic"), &history, &options).state == State::Holds;
                assert_eq!(holds, oracle.k_atomicity().is_some_and(|least| least <= k), "{k}\n{}", context());
            }
        }
    }
}
