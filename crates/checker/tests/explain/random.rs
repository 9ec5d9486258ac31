//! Tests explanations on thousands of small random histories of every model except deques and transactions.
//! A linearizable history must have no explanation, and every violation must have a correct one.
//!
//! The histories come from [`testing::random_history`]. Each violation is explained twice, once from all
//! operations and once from the checker's counterexample. Both explanations must satisfy all [`PROPERTIES`].

use std::collections::BTreeMap;

use anachron_checker::explain::{AnomalyKind, Explanation, Fact, Subject};
use anachron_checker::testing::{self, TestRng};
use anachron_checker::{CheckOptions, Model, Verdict, VerdictKind, check};
use anachron_vocabulary::Key;

use crate::inference::refutes;
use crate::notation::{all_operations, explain_from_start};

/// A property that every explanation must satisfy.
type Property = fn(&Subject<'_>, &Explanation) -> bool;

const PROPERTIES: [(&str, Property); 3] = [
    ("every fact holds when it is checked again", |subject, explanation| explanation.holds(subject)),
    ("every sentence has text", |_, explanation| {
        !explanation.sentences.iter().any(|sentence| sentence.text.is_empty())
    }),
    ("the facts alone refute the history, unless the kind is NoOrder", |subject, explanation| {
        explanation.kind == AnomalyKind::NoOrder || refutes(subject.history(), explanation, subject.model())
    }),
];

/// The number of explanations of each kind, and the number that use a counting argument.
struct Stats {
    kinds: BTreeMap<AnomalyKind, usize>,
    counting: usize,
}

/// Explains `count` random histories and checks the explanations.
fn explain_random(model: Model, count: usize, seed: u64) -> Stats {
    let mut rng = TestRng::new(seed);
    let options = CheckOptions::new(model);
    let mut stats = Stats { kinds: BTreeMap::new(), counting: 0 };
    let mut linearizable = 0_usize;
    for _ in 0..count {
        let history = testing::random_history(model, &mut rng);
        let formatted = || testing::format_history(&history);
        let subject = Subject::new(&history, Key(0), model, options.initial.clone());
        let operations = all_operations(&history);
        let verdict = check(&history, &options).expect("the model supports every operation");
        if verdict.kind() == VerdictKind::Linearizable {
            linearizable += 1;
            let explanation = explain_from_start(&subject, &operations);
            assert!(
                explanation.is_none(),
                "{model} is linearizable but has an explanation:\n{}{}",
                formatted(),
                explanation.expect("an explanation")
            );
            continue;
        }
        let Verdict::NotLinearizable(counterexample) = &verdict.parts[0].verdict else {
            panic!("expected a violation")
        };
        for candidate in [&operations, &counterexample.operations] {
            let explanation = explain_from_start(&subject, candidate)
                .unwrap_or_else(|| panic!("{model} not explained: {candidate:?}\n{}", formatted()));
            for (description, holds) in PROPERTIES {
                assert!(
                    holds(&subject, &explanation),
                    "{model}: not true that {description}:\n{}{explanation}",
                    formatted()
                );
            }
            *stats.kinds.entry(explanation.kind).or_default() += 1;
            let mut facts = explanation.sentences.iter().flat_map(|sentence| &sentence.facts);
            stats.counting += usize::from(facts.any(|fact| matches!(fact, Fact::Count(_))));
        }
    }
    println!("{model}: {count} histories, {linearizable} linearizable, explained: {:?}", stats.kinds);
    assert!(linearizable > count / 50 && linearizable < count, "{model}: both verdicts must occur");
    stats
}

/// Explains random histories and asserts that each expected kind occurs: in the release tier, at least three times.
fn assert_kinds_occur(model: Model, count: usize, expected: &[AnomalyKind]) -> Stats {
    let stats = explain_random(model, count, 11);
    for kind in expected {
        let occurs = stats.kinds.get(kind).is_some_and(|count| *count >= test_support::cases(1, 3));
        assert!(occurs, "{model}: {kind} is too rare: {:?}", stats.kinds);
    }
    stats
}

mod slow {
    use super::*;

    #[test]
    fn random_registers() {
        use AnomalyKind::{Cycle, DoubleWinner, FalseRefusal, FlipFlop, FromTheFuture, Phantom, StaleRead};
        assert_kinds_occur(
            Model::Register,
            test_support::cases(8_000, 20_000),
            &[Phantom, FromTheFuture, StaleRead, FlipFlop],
        );
        let kinds = [Phantom, FromTheFuture, StaleRead, FlipFlop, DoubleWinner, FalseRefusal, Cycle];
        assert_kinds_occur(Model::CasRegister, test_support::cases(8_000, 20_000), &kinds);
    }

    #[test]
    fn random_strings() {
        use AnomalyKind::{AppendFork, DuplicateAppend, FromTheFuture, LostAppend, Phantom, StaleRead};
        let kinds = [Phantom, FromTheFuture, StaleRead, LostAppend, AppendFork, DuplicateAppend];
        assert_kinds_occur(Model::KeyValue, test_support::cases(8_000, 20_000), &kinds);
    }

    #[test]
    fn random_collections() {
        use AnomalyKind::{DeliveredTwice, FromTheFuture, OutOfOrder, Phantom, StaleRead, Vanished};
        let kinds: [(Model, &[AnomalyKind]); 5] = [
            (Model::Queue, &[Phantom, FromTheFuture, DeliveredTwice, Vanished, OutOfOrder]),
            (Model::Stack, &[Phantom, FromTheFuture, DeliveredTwice, Vanished, OutOfOrder]),
            (Model::PriorityQueue, &[Phantom, FromTheFuture, DeliveredTwice, Vanished, OutOfOrder]),
            (Model::Set, &[Phantom, FromTheFuture, Vanished, StaleRead]),
            (Model::Multiset, &[Phantom, FromTheFuture, Vanished]),
        ];
        for (model, kinds) in kinds {
            let stats = assert_kinds_occur(model, test_support::cases(2_000, 4_000), kinds);
            assert!(
                stats.counting >= test_support::cases(5, 10),
                "{model}: {} counting arguments",
                stats.counting
            );
        }
    }

    #[test]
    fn random_lists() {
        use AnomalyKind::{AppendFork, DuplicateAppend, FromTheFuture, LostAppend, Phantom, StaleRead};
        let kinds = [Phantom, FromTheFuture, DuplicateAppend, LostAppend, AppendFork, StaleRead];
        let stats = assert_kinds_occur(Model::List, 4_000, &kinds);
        assert!(stats.counting >= 10, "{} counting arguments", stats.counting);
    }

    #[test]
    fn random_counters_and_locks() {
        use AnomalyKind::{ImpossibleValue, ReleaseWithoutHold, TokenRegression, TooManyHolders, TwoHolders};
        let count = test_support::cases(2_000, 4_000);
        assert_kinds_occur(Model::Counter, count, &[ImpossibleValue]);
        assert_kinds_occur(Model::Mutex, count, &[TwoHolders, ReleaseWithoutHold]);
        assert_kinds_occur(Model::FencingLock, count, &[TokenRegression, TwoHolders]);
        assert_kinds_occur(Model::OwnedLock, count, &[TwoHolders, ReleaseWithoutHold]);
        assert_kinds_occur(Model::ReentrantLock, count, &[TwoHolders, ReleaseWithoutHold]);
        assert_kinds_occur(Model::Semaphore, count, &[TooManyHolders, ReleaseWithoutHold]);
    }

    #[test]
    fn random_leader_registers() {
        use AnomalyKind::{FalseRefusal, FromTheFuture, Phantom, StaleRead, TwoLeaders};
        assert_kinds_occur(
            Model::LeaderRegister,
            4_000,
            &[Phantom, FromTheFuture, TwoLeaders, StaleRead, FalseRefusal],
        );
    }

    #[test]
    fn random_multi_registers() {
        use AnomalyKind::{FracturedRead, FromTheFuture, Phantom, StaleRead};
        assert_kinds_occur(Model::MultiRegister, 4_000, &[Phantom, FromTheFuture, StaleRead, FracturedRead]);
    }
}
