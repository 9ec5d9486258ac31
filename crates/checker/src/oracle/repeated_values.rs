//! Compares counting, its verifier and the on-demand search with the naive search.

use anachron_history::{History, Timestamp};
use anachron_vocabulary::{Key, OperationId, Outcome};

use crate::decide::supply;
use crate::machine::{Cells, Compiled, compile};
use crate::proof::{verify_counterexample, verify_linearization};
use crate::schedule::Turn;
use crate::search::SearchResult;
use crate::search::instance::Instance;
use crate::search::on_demand::OnDemand;
use crate::testing::{self, Shape, TestRng, format_history};
use crate::{
    Budget, CheckOptions, Counterexample, CounterexampleOperation, Linearization, Model, OperationForm,
    Start, naive, partition,
};

const MODELS: [Model; 4] = [Model::CasRegister, Model::KeyValue, Model::MultiRegister, Model::Transactions];

/// Generates an arbitrary history, or a legal one with a few wrong results and many equal timestamps.
fn generate(model: Model, rng: &mut TestRng) -> History {
    if model == Model::KeyValue || rng.permille(300) {
        return testing::random_history(model, rng);
    }
    let shape = Shape {
        model,
        operations: 8 + rng.index(10),
        concurrency: 2 + rng.index(2),
        values: 2 + rng.below(2),
        keys: 1,
        unknown_permille: rng.choose(&[0, 100, 200]),
        seed: rng.next_u64(),
    };
    let mut history = if model == Model::Transactions {
        testing::jepsen(&shape, false, true)
    } else {
        testing::linearizable(&shape)
    };
    for _ in 0..rng.below(3) {
        testing::inject_violation(&mut history, rng.next_u64());
    }
    let tick = if model == Model::Transactions { 1 } else { rng.choose(&[1, 4]) };
    for record in &mut history.records {
        let round = |time: Timestamp| Timestamp(time.0 / tick);
        (record.call, record.end) = (round(record.call), record.end.map(round));
    }
    history
}

/// Returns what each algorithm finds, or `None` if they do not apply.
fn run(history: &History, options: &CheckOptions) -> Option<(Option<Counterexample>, Option<Linearization>)> {
    let subhistory = partition(history, options).expect("operations of the model").pop()?;
    let (cells, instance) = match compile(&subhistory) {
        (Compiled::Register(machine), operations) => {
            (Cells::from_register(&machine), Instance::new(&machine, &operations))
        }
        (Compiled::Object(machine), operations) => {
            (Cells::from_object(&subhistory, &operations)?, Instance::new(&machine, &operations))
        }
        (Compiled::Text(_), _) => return None,
    };
    let order = match OnDemand::new(&cells, &instance)?.run(200, &mut Budget::default()).0 {
        Turn::Decided(SearchResult::Linearizable(order)) => Some(Linearization(order)),
        _ => None,
    };
    Some((supply::refute(&subhistory, &cells, &instance), order))
}

#[test]
fn both_algorithms_agree_with_the_naive_search() {
    let rng = &mut TestRng::new(82);
    for model in MODELS {
        let options = CheckOptions::new(model);
        let [mut refuted, mut found, mut missed] = [0; 3];
        for _ in 0..testing::cases(8_000) {
            let history = generate(model, rng);
            let Some((counterexample, order)) = run(&history, &options) else { continue };
            let is_legal = naive::linearization(&history, &options).is_some();
            if let Some(counterexample) = &counterexample {
                let verified = verify_counterexample(&history, &options, Key(0), counterexample);
                assert!(!is_legal && verified.is_ok(), "{counterexample:?}\n{}", format_history(&history));
                refuted += 1;
            }
            if let Some(order) = &order {
                let verified = verify_linearization(&history, &options, Key(0), order);
                assert!(is_legal && verified.is_ok(), "{order:?}\n{}", format_history(&history));
                found += 1;
            }
            missed += u32::from(is_legal && order.is_none());
        }
        assert!(refuted > 5 && found > 20 + 50 * missed, "{model}: {refuted} {found} {missed}");
    }
}

#[test]
fn verifier_accepts_no_selection_from_a_linearizable_history() {
    let rng = &mut TestRng::new(83);
    for model in MODELS {
        let options = CheckOptions::new(model);
        let mut accepted = 0;
        for _ in 0..testing::cases(4_000) {
            let history = generate(model, rng);
            let is_accepted = (0..20).any(|_| {
                let end = 1 + rng.index(history.records.len());
                let operations = (rng.index(end)..end).map(OperationId::from_index).filter_map(|id| {
                    let kept = if rng.permille(50) { OperationForm::AsWrite } else { OperationForm::AsItWas };
                    let is_included =
                        matches!(history.record(id).outcome, Outcome::Ok(_)) && rng.permille(800);
                    is_included.then_some(CounterexampleOperation { id, kept })
                });
                let forged = Counterexample {
                    operations: operations.collect(),
                    start: Start::Any,
                    ..Counterexample::default()
                };
                verify_counterexample(&history, &options, Key(0), &forged).is_ok()
            });
            if is_accepted {
                accepted += 1;
                assert_eq!(naive::linearization(&history, &options), None, "{}", format_history(&history));
            }
        }
        assert!(accepted > 3, "{model}: {accepted}");
    }
}

#[test]
fn more_clients_than_slots_still_give_a_valid_order() {
    let shape = Shape {
        model: Model::CasRegister,
        operations: 800,
        concurrency: 300,
        values: 5,
        keys: 1,
        unknown_permille: 20,
        seed: 1,
    };
    let history = testing::jepsen(&shape, false, false);
    let options = CheckOptions::new(shape.model);
    let order = run(&history, &options).and_then(|(_, order)| order).expect("a linearization");
    assert_eq!(verify_linearization(&history, &options, Key(0), &order), Ok(()));
}
