//! Compares every level with the axiomatic oracle on small random histories, and verifies the counterexamples
//! and certificates.

use std::ops::Range;

use anachron_checker::explain::{Subject, explain_counterexample};
use anachron_checker::levels::State;
use anachron_checker::proof::verify;
use anachron_checker::testing::{TestRng, format_history};
use anachron_checker::transactions::{IsolationChecker, IsolationLevel, classify};
use anachron_checker::{Budget, CheckOptions, Model, VerdictKind, partition};
use anachron_vocabulary::Key;

use crate::generator::random_history;
use crate::oracle::{LEVELS, holds};

/// Returns the seeds to try. `ANACHRON_TRANSACTIONS` sets a count or a range: `1000000`, `200000..400000`.
fn seeds() -> Range<u64> {
    let Ok(setting) = std::env::var("ANACHRON_TRANSACTIONS") else {
        return 0..test_support::cases(1_500, 5_000);
    };
    let (first, end) = setting.split_once("..").unwrap_or(("0", &setting));
    let number = |text: &str| text.parse().expect("ANACHRON_TRANSACTIONS is a number or a range");
    number(first)..number(end)
}

mod slow {
    use super::*;

    #[test]
    fn every_level_agrees_with_the_oracle() {
        let budget = &mut Budget::default();
        let mut counts = vec![[0; 2]; LEVELS.len()];
        for seed in seeds() {
            let (history, initial) = random_history(&mut TestRng::new(seed));
            if history.is_vacuous() {
                continue;
            }
            let context = || format!("seed {seed}, initial {initial}\n{}", format_history(&history));
            let options = CheckOptions::new(Model::Transactions).initial(initial.clone());
            let results = classify(&history, &options, budget).expect("no key is both a register and a list");
            for (name, counts) in LEVELS.iter().zip(&mut counts) {
                let level = IsolationLevel::from_name(name).expect(name);
                let expected = if holds(&history, &initial, name) { State::Holds } else { State::Violated };
                // A fresh checker cannot infer the level from another one.
                let fresh_result = IsolationChecker::new(&history, &options).unwrap().decide(level, budget);
                assert_eq!(fresh_result, expected, "{level}, {}", context());
                if IsolationLevel::STANDARD.contains(&level) {
                    assert_eq!(results.state_of(level), expected, "{level} from `classify`, {}", context());
                }
                counts[usize::from(expected == State::Holds)] += 1;
            }

            let subject = Subject::new(&history, Key(0), Model::Transactions, initial.clone());
            for counterexample in results.counterexamples() {
                let explanation = explain_counterexample(&history, &options, counterexample);
                let has_proof = !explanation.to_string().contains("It did not find a short proof");
                assert!(has_proof, "{explanation}{}", context());
                assert!(explanation.holds(&subject), "{explanation}{}", context());
            }

            let verdict =
                partition(&history, &options).expect("the history consists of transactions")[0].check(budget);
            let is_strict = results.state_of(IsolationLevel::STRICT_SERIALIZABLE) == State::Holds;
            let expected = if is_strict { VerdictKind::Linearizable } else { VerdictKind::NotLinearizable };
            assert_eq!(verdict.verdict.kind(), expected, "{}", context());
            assert_eq!(verify(&history, &options, &verdict), Ok(()), "{verdict:?}, {}", context());
        }
        let minimum = test_support::cases(5, 20);
        assert!(
            counts.iter().flatten().all(|&count| count > minimum),
            "each level must both hold and be violated more than {minimum} times: {counts:?}"
        );
    }
}
