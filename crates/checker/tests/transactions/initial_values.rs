//! Histories whose initial state is unknown, as with `--initial any`.

use anachron_checker::levels::State;
use anachron_checker::proof::verify;
use anachron_checker::testing::{TestRng, events, format_history};
use anachron_checker::transactions::{IsolationLevel, classify};
use anachron_checker::{Budget, CheckOptions, Model, VerdictKind, partition};
use anachron_formats::parse;
use anachron_history::History;

use crate::generator::random_history;

/// Checks the history and returns the verdict. Asserts that its certificate is valid and that it agrees with
/// `classify` on strict serializability.
fn verdict(history: &History, options: &CheckOptions) -> VerdictKind {
    let budget = &mut Budget::default();
    let verdict = partition(history, options).expect("the history consists of transactions")[0].check(budget);
    assert_eq!(verify(history, options, &verdict), Ok(()), "{verdict:?}\n{}", format_history(history));
    let state = classify(history, options, budget).unwrap().state_of(IsolationLevel::STRICT_SERIALIZABLE);
    let kind = verdict.verdict.kind();
    assert_eq!(state == State::Holds, kind == VerdictKind::Linearizable, "{}", format_history(history));
    kind
}

fn history(transactions: &str) -> History {
    parse(events(transactions).as_bytes(), None).expect("a history").history
}

fn any_initial() -> CheckOptions {
    CheckOptions::new(Model::Transactions).any_initial()
}

#[test]
fn serial_executions_may_rewrite_initial_values() {
    for seed in 0..500 {
        let mut rng = TestRng::new(seed);
        let mut store = [rng.below(3), rng.below(3), rng.below(3)];
        let mut lines = Vec::new();
        for number in 0..8 {
            let step = |_| {
                let key = usize::try_from(rng.below(3)).unwrap();
                if rng.permille(500) {
                    return format!("[:r k{key} {}]", store[key]);
                }
                store[key] = rng.below(3);
                format!("[:w k{key} {}]", store[key])
            };
            let steps: Vec<String> = (0..3).map(step).collect();
            lines.push(format!("{} {} {} :ok [{}]", number % 3, 2 * number, 2 * number + 1, steps.join(" ")));
        }
        let text = lines.join("\n");
        assert_eq!(verdict(&history(&text), &any_initial()), VerdictKind::Linearizable, "{text}");
    }
}

#[test]
fn infers_initial_value_from_unexplained_read() {
    for transactions in [
        "1 0 1 :ok [[:r x 1] [:w x nil]]\n1 2 3 :ok [[:r x nil] [:w x 1]]",
        "1 0 9 :ok [[:r x 100] [:w x 90]]\n2 1 8 :ok [[:r x 90] [:w x 100]]",
        "1 0 1 :ok [[:r x 100]]\n1 1 2 :ok [[:w x 100]]",
        "1 0 1 :ok [[:r x [1]]]\n1 2 3 :ok [[:append x 1]]\n1 4 5 :ok [[:r x [1 1]]]",
    ] {
        assert_eq!(
            verdict(&history(transactions), &any_initial()),
            VerdictKind::Linearizable,
            "{transactions}"
        );
    }
}

#[test]
fn rejects_two_initial_values_for_one_key() {
    for transactions in [
        "1 0 1 :ok [[:r x 1]]\n1 2 3 :ok [[:r x 2]]\n2 4 5 :ok [[:w x 1]]\n2 6 7 :ok [[:w x 2]]",
        "1 0 1 :ok [[:r x 7]]\n1 2 3 :ok [[:r x 1]]\n2 4 5 :ok [[:w x 1]]",
        "1 0 1 :ok [[:r x nil]]\n1 2 3 :ok [[:r x 1]]\n2 4 5 :ok [[:w x 1]]",
        "1 0 1 :ok [[:r x 1] [:w x 2]]\n2 2 3 :ok [[:r x 1]]\n3 4 5 :ok [[:w x 1]]",
    ] {
        assert_eq!(
            verdict(&history(transactions), &any_initial()),
            VerdictKind::NotLinearizable,
            "{transactions}"
        );
    }
}

#[test]
fn empty_list_equals_null() {
    let history = history("1 0 1 :ok [[:w x []]]\n2 2 3 :ok [[:r x nil]]");
    assert_eq!(verdict(&history, &CheckOptions::new(Model::Transactions)), VerdictKind::Linearizable);
}

mod slow {
    use super::*;

    #[test]
    fn random_verdicts_have_valid_certificates() {
        for seed in 0..5_000 {
            let (history, _) = random_history(&mut TestRng::new(seed));
            if !history.is_vacuous() {
                assert_ne!(
                    verdict(&history, &any_initial()),
                    VerdictKind::Undecided,
                    "{}",
                    format_history(&history)
                );
            }
        }
    }
}
