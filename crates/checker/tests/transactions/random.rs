//! Compares every level with the axiomatic oracle on small random histories, and checks the evidence.

use std::ops::Range;

use anachron_checker::explain::{AnomalyKind, Subject, explain_counterexample};
use anachron_checker::levels::State;
use anachron_checker::proof::verify;
use anachron_checker::testing::{Dice, table};
use anachron_checker::transactions::{IsolationChecker, IsolationLevel, grade};
use anachron_checker::{Budget, CheckOptions, Decision, Model, partition};
use anachron_vocabulary::Key;

use crate::generator::random_history;
use crate::oracle::{LEVELS, holds};

/// Returns the seeds to try. `ANACHRON_TRANSACTIONS` sets a count or a range: `1000000`, `200000..400000`.
fn seeds() -> Range<u64> {
    let Ok(setting) = std::env::var("ANACHRON_TRANSACTIONS") else { return 0..5_000 };
    let (first, end) = setting.split_once("..").unwrap_or(("0", &setting));
    let number = |text: &str| text.parse().expect("ANACHRON_TRANSACTIONS is a number or a range");
    number(first)..number(end)
}

#[test]
fn every_level_agrees_with_the_oracle() {
    let budget = &mut Budget::default();
    let mut answers = vec![[0; 2]; LEVELS.len()];
    for seed in seeds() {
        let (history, initial) = random_history(&mut Dice::new(seed));
        if history.observes_nothing() {
            continue;
        }
        let context = || format!("seed {seed}, initial {initial}\n{}", table(&history));
        let options = CheckOptions::new(Model::Transactions).initial(initial.clone());
        let grades = grade(&history, &options, budget).expect("no key is both a register and a list");
        for (name, answers) in LEVELS.iter().zip(&mut answers) {
            let level = IsolationLevel::from_name(name).expect(name);
            let expected = if holds(&history, &initial, name) { State::Holds } else { State::Violated };
            // A fresh checker cannot infer the level from another one.
            let alone = IsolationChecker::new(&history, &options).unwrap().decide(level, budget);
            assert_eq!(alone, expected, "{level}, {}", context());
            if IsolationLevel::STANDARD.contains(&level) {
                assert_eq!(grades.state_of(level), expected, "{level} among all, {}", context());
            }
            answers[usize::from(expected == State::Holds)] += 1;
        }

        let subject = Subject::new(&history, Key(0), Model::Transactions, initial.clone());
        for counterexample in grades.counterexamples() {
            let explanation = explain_counterexample(&history, &options, counterexample);
            assert_ne!(counterexample.kind(), AnomalyKind::NoOrder, "{explanation}{}", context());
            assert!(explanation.holds(&subject), "{explanation}{}", context());
        }

        let verdict = partition(&history, &options).expect("transactions")[0].check(budget);
        let is_strict = grades.state_of(IsolationLevel::STRICT_SERIALIZABLE) == State::Holds;
        let expected = if is_strict { Decision::Linearizable } else { Decision::NotLinearizable };
        assert_eq!(verdict.verdict.decision(), expected, "{}", context());
        assert_eq!(verify(&history, &options, &verdict), Ok(()), "{verdict:?}, {}", context());
    }
    assert!(answers.iter().flatten().all(|&times| times > 20), "every level holds and fails: {answers:?}");
}
