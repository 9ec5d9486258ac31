//! Measures, for each model, how many violations are explained as a specific anomaly.
//!
//! `NoOrder` is always true but not very informative, so these tests limit its share. Only the first
//! violation is explained, even if a later one has a simpler explanation. This raises the share for lists and
//! leader registers with five repeated values.
//!
//! Each cell of the table combines a model, a value range (unique values or five repeated ones), a kind of
//! injected violation, and 5 or 20 clients. To print it, run `ANACHRON_FUZZ=6 cargo test --profile ci -p anachron-checker
//! --test explain specificity -- --nocapture`.
//!
//! - `ANACHRON_FUZZ=N` multiplies the number of histories by N.
//! - `ANACHRON_OPERATIONS=1000` sets the size of each history.
//! - `ANACHRON_SHOW=list` prints the `NoOrder` explanations of that model in full.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anachron_checker::explain::{AnomalyKind, Fact, Subject, explain};
use anachron_checker::testing::{self, Shape};
use anachron_checker::{Budget, CheckOptions, Model, Start, Verdict, check_within};
use anachron_history::History;
use anachron_vocabulary::{Key, OperationId};

/// The number of histories per cell.
const SEEDS: u64 = 2;

/// The budget of one check. Histories that exceed it are skipped.
const MAX_CONFIGURATIONS: u64 = 20_000;

type Injector = fn(&mut History, u64) -> Option<OperationId>;

/// The kinds of injected violation: an incorrect result, a successful update that is reported as failed, and
/// a duplicated update.
const INJECTORS: [(&str, Injector); 3] = [
    ("stale", testing::inject_violation),
    ("lost", testing::inject_false_failure),
    ("duplicate", testing::inject_duplicate),
];

fn env_var(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

/// Generates a history and injects a violation. Returns the anomaly kind if the checker finds it.
fn explain_injected(shape: &Shape, inject: Injector) -> Option<AnomalyKind> {
    let mut history = testing::linearizable(shape);
    inject(&mut history, shape.seed)?;
    let options = CheckOptions::new(shape.model).initial(testing::initial(shape.model));
    let mut budget = Budget::default().configurations(MAX_CONFIGURATIONS).memory(256 << 20);
    let verdict = check_within(&history, &options, &mut budget).expect("the model supports every operation");
    let Verdict::NotLinearizable(counterexample) = &verdict.parts.first()?.verdict else { return None };
    let subject = Subject::new(&history, Key(0), shape.model, options.initial.clone());
    let explanation = explain(&subject, counterexample).expect("a violation is explained");
    let is_search_fact =
        |fact: &Fact| matches!(fact, Fact::LongestOrder { .. } | Fact::Blocked { .. } | Fact::Tried { .. });
    assert!(
        counterexample.start == Start::Initial
            || !explanation.sentences.iter().flat_map(|sentence| &sentence.facts).any(is_search_fact),
        "{explanation}"
    );
    // Skip `holds` for `NoOrder`, because it would repeat the search.
    let is_specific = explanation.kind != AnomalyKind::NoOrder;
    assert!(!is_specific || explanation.holds(&subject), "{explanation}");
    if !is_specific && env_var("ANACHRON_SHOW").is_some_and(|model| model == shape.model.name()) {
        println!("{shape:?}\ncounterexample of size {}", counterexample.operations.len());
        for operation in counterexample.operations.iter().take(30) {
            let record = history.record(operation.id);
            let end = record.returned().map_or("?".to_owned(), |end| end.0.to_string());
            println!(
                "{:3} {:?} {:?} @{}-{end} {:?}",
                operation.id.0, operation.kept, record.operation, record.call.0, record.outcome
            );
        }
        println!("{explanation}");
    }
    Some(explanation.kind)
}

/// Asserts that at most `max_percent` of the model's violations are explained as `NoOrder`.
fn assert_no_order_share(model: Model, max_percent: usize) {
    let scale: u64 =
        env_var("ANACHRON_FUZZ").map_or(1, |scale| scale.parse().expect("ANACHRON_FUZZ is a number"));
    let operations = env_var("ANACHRON_OPERATIONS")
        .map_or(100, |number| number.parse().expect("ANACHRON_OPERATIONS is a number"));
    let mut kinds: BTreeMap<AnomalyKind, usize> = BTreeMap::new();
    for (values, values_name) in [(0, "unique"), (5, "five")] {
        let mut row = format!("{:16} {values_name:6}", model.name());
        for (injector_name, inject) in INJECTORS {
            for concurrency in [5, 20] {
                let (mut total, mut no_order) = (0, 0);
                for seed in 0..SEEDS * scale {
                    let unknown_permille = [0, 20][usize::try_from(seed % 2).expect("0 and 1 fit in usize")];
                    let shape =
                        Shape { model, operations, concurrency, values, keys: 1, unknown_permille, seed };
                    if let Some(kind) = explain_injected(&shape, inject) {
                        *kinds.entry(kind).or_default() += 1;
                        total += 1;
                        no_order += usize::from(kind == AnomalyKind::NoOrder);
                    }
                }
                let _ = write!(row, "  {injector_name}/{concurrency} {no_order:3}/{total:<3}");
            }
        }
        println!("{row}");
    }
    let total: usize = kinds.values().sum();
    let no_order = kinds.get(&AnomalyKind::NoOrder).copied().unwrap_or(0);
    println!("{:16} {total:4} violations, {no_order:3} without a specific anomaly: {kinds:?}", model.name());
    assert!(total >= 5, "{model}: {total} violations");
    assert!(no_order * 100 <= total * max_percent, "{model}: {no_order} of {total} have no specific anomaly");
}

#[test]
fn registers() {
    assert_no_order_share(Model::Register, 5);
}

#[test]
fn cas_registers() {
    assert_no_order_share(Model::CasRegister, 15);
}

#[test]
fn multi_registers() {
    assert_no_order_share(Model::MultiRegister, 15);
}

#[test]
fn locks() {
    assert_no_order_share(Model::Mutex, 5);
}

#[test]
fn fencing_locks() {
    assert_no_order_share(Model::FencingLock, 15);
}

#[test]
fn counters() {
    assert_no_order_share(Model::Counter, 20);
}

#[test]
fn queues() {
    // No specific argument covers duplicate elements that are dequeued out of order.
    assert_no_order_share(Model::Queue, 30);
}

#[test]
fn priority_queues() {
    assert_no_order_share(Model::PriorityQueue, 10);
}

#[test]
fn sets() {
    assert_no_order_share(Model::Set, 5);
}

#[test]
fn multisets() {
    assert_no_order_share(Model::Multiset, 10);
}

mod slow {
    use super::*;

    #[test]
    fn leader_registers() {
        assert_no_order_share(Model::LeaderRegister, 15);
    }

    #[test]
    fn strings() {
        assert_no_order_share(Model::KeyValue, 25);
    }

    #[test]
    fn lists() {
        assert_no_order_share(Model::List, 15);
    }

    #[test]
    fn stacks() {
        assert_no_order_share(Model::Stack, 15);
    }
}
