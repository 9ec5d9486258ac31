//! Compares counting, its verifier, the on-demand search and the local search with the naive search.

use anachron_history::{History, Record, Timestamp};
use anachron_vocabulary::{ClientId, Key, Operation, OperationId, Outcome, Reply};

use crate::decide::supply::{self, Combinations};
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

/// What each algorithm finds.
struct Findings {
    /// By counting single registers, and combinations of them.
    counterexamples: [Option<Counterexample>; 2],
    /// By the beam, and by the local search.
    orders: [Option<Linearization>; 2],
}

/// Returns `None` if the algorithms do not apply. The local search gets `slice` configurations.
fn run(history: &History, options: &CheckOptions, slice: u64) -> Option<Findings> {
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
    let budget = &mut Budget::default();
    let mut search = OnDemand::new(&cells, &instance)?;
    let orders = [search.run(200, budget).0, search.repair(slice, budget).0].map(|turn| match turn {
        Turn::Decided(SearchResult::Linearizable(order)) => Some(Linearization(order)),
        _ => None,
    });
    let suspects: Vec<u32> = (0..instance.len()).rev().collect();
    let combined =
        Combinations::default().refute(&subhistory, (&cells, &instance), &suspects, usize::MAX, budget);
    Some(Findings { counterexamples: [supply::refute(&subhistory, &cells, &instance), combined], orders })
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
    for order in run(&history, &options, 100_000).expect("a register").orders {
        assert_eq!(
            verify_linearization(&history, &options, Key(0), &order.expect("a linearization")),
            Ok(())
        );
    }
}

#[test]
fn local_search_explains_a_rejection_by_a_pending_write() {
    let record = |operation, call, outcome: Outcome| Record {
        client: ClientId::from_index(usize::from(outcome == Outcome::Unknown)),
        key: Key(0),
        operation,
        call: Timestamp(call),
        end: (outcome != Outcome::Unknown).then_some(Timestamp(call + 1)),
        outcome,
    };
    let rejected = Operation::CompareAndSet { expected: 1.into(), new: 3.into() };
    let records = vec![
        record(Operation::Write(1.into()), 0, Outcome::Ok(Reply::Done)),
        record(Operation::Write(2.into()), 0, Outcome::Unknown),
        record(rejected, 2, Outcome::Ok(Reply::Answer(false))),
    ];
    let history = History { records, ..History::default() };
    let findings = run(&history, &CheckOptions::new(Model::CasRegister), 400).expect("a register");
    assert_eq!(findings.orders[1], Some(Linearization([0, 1, 2].map(OperationId).to_vec())));
}

mod slow {
    use super::*;

    #[test]
    fn all_algorithms_agree_with_the_naive_search() {
        let rng = &mut TestRng::new(82);
        let mut only_combined = 0;
        for model in MODELS {
            let options = CheckOptions::new(model);
            let mut refuted = 0;
            let mut found = [0; 2];
            let mut legal = 0;
            for _ in 0..testing::cases(8_000) {
                let history = generate(model, rng);
                let Some(Findings { counterexamples, orders }) = run(&history, &options, 400) else {
                    continue;
                };
                let is_legal = naive::linearization(&history, &options).is_some();
                for counterexample in counterexamples.iter().flatten() {
                    let verified = verify_counterexample(&history, &options, Key(0), counterexample);
                    assert!(
                        !is_legal && verified.is_ok(),
                        "{counterexample:?}\n{}",
                        format_history(&history)
                    );
                }
                for (order, found) in orders.iter().zip(&mut found) {
                    let Some(order) = order else { continue };
                    let verified = verify_linearization(&history, &options, Key(0), order);
                    assert!(is_legal && verified.is_ok(), "{order:?}\n{}", format_history(&history));
                    *found += 1;
                }
                legal += u32::from(is_legal);
                refuted += u32::from(counterexamples[0].is_some());
                only_combined += u32::from(matches!(counterexamples, [None, Some(_)]));
            }
            assert!(refuted > 5, "{model}: {refuted}");
            assert!(
                found.iter().all(|&found| found > 20 + 50 * (legal - found)),
                "{model}: {found:?} of {legal}"
            );
        }
        assert!(only_combined > 3, "{only_combined}");
    }
}
