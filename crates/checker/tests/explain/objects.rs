//! Tests explanations for collections, lists, counters and fencing locks against the verifier.
//!
//! The facts of an explanation mention elements, intervals or tokens. A counterexample is built from those
//! alone: every operation on the elements, or the increments in the interval. The verifier, which shares no
//! code with the explanations, must accept it.

use std::collections::BTreeSet;

use anachron_checker::explain::{
    AnomalyKind, CountFact, ElementFact, Fact, Interval, IntervalEnd, IntervalStart, Quantity, Subject,
};
use anachron_checker::testing::{self, TestRng};
use anachron_checker::{Counterexample, CounterexampleOperation, Model, OperationForm, Start};
use anachron_history::{History, Record, TimeUnit};
use anachron_vocabulary::{Key, Operation, OperationId, Outcome, Reply, Value};

use crate::notation::{all_operations, explain_from_start, history, id, subject, value};

/// Returns the elements in an operation's arguments and, unless it is a read, in its result.
fn elements_of(record: &Record) -> Vec<Value> {
    let returned = match (&record.operation, &record.outcome) {
        (Operation::Read, _) => None,
        (_, Outcome::Ok(Reply::Value(value))) => Some(value.clone()),
        _ => None,
    };
    record.operation.arguments().into_iter().chain(returned).collect()
}

/// Builds a counterexample from the facts, or returns `None` if this module does not handle their kind.
pub(crate) fn counterexample(history: &History, facts: &[&Fact], model: Model) -> Option<Counterexample> {
    let mut elements: BTreeSet<Value> = BTreeSet::new();
    let mut ids: BTreeSet<OperationId> = BTreeSet::new();
    let mut handled = false;
    for fact in facts {
        match fact {
            Fact::TokensFall { first, second } => {
                let unchanged = |id| CounterexampleOperation { id, kept: OperationForm::AsItWas };
                let operations = vec![unchanged(*first), unchanged(*second)];
                return Some(Counterexample { operations, start: Start::Any, ..Counterexample::default() });
            }
            Fact::Count(CountFact::Impossible {
                quantity: Quantity::Count,
                stretch: interval,
                certain,
                ..
            }) => {
                let mentioned = fact.operations().into_iter().collect::<BTreeSet<OperationId>>();
                let possible = facts.iter().find_map(|fact| match fact {
                    Fact::Count(CountFact::Possible { operations, .. }) => Some(operations.clone()),
                    _ => None,
                });
                let others =
                    possible?.into_iter().filter(|id| !mentioned.contains(id) && !certain.contains(id));
                let operations = mentioned
                    .iter()
                    .map(|&id| CounterexampleOperation { id, kept: OperationForm::AsItWas })
                    .chain(others.map(|id| CounterexampleOperation { id, kept: OperationForm::AsUnknown }))
                    .collect();
                let start = if interval.from == IntervalStart::Start { Start::Initial } else { Start::Any };
                return Some(Counterexample { operations, start, ..Counterexample::default() });
            }
            Fact::Element(fact) => {
                handled = true;
                match fact {
                    ElementFact::Inserts { element, .. }
                    | ElementFact::TooOften { element, .. }
                    | ElementFact::AllTaken { element, .. }
                    | ElementFact::NoneBetween { element, .. }
                    | ElementFact::MustBeInside { element, .. } => {
                        elements.insert(element.clone());
                    }
                    ElementFact::Overtook { taken, inside, .. } => {
                        elements.extend([taken.clone(), inside.clone()]);
                    }
                    ElementFact::Refused(add) => elements.extend(history.record(*add).operation.arguments()),
                    ElementFact::Lacks { append, .. } => {
                        elements.extend(history.record(*append).operation.arguments());
                    }
                    ElementFact::Disagree { .. } => {
                        elements
                            .extend(history.records.iter().flat_map(|record| record.operation.arguments()));
                    }
                    ElementFact::WrongOrder { first, second, .. } => {
                        elements.extend(history.record(*first).operation.arguments());
                        elements.extend(history.record(*second).operation.arguments());
                    }
                }
            }
            Fact::Count(
                CountFact::Possible { quantity: Quantity::Copies(element), .. }
                | CountFact::Impossible { quantity: Quantity::Copies(element), .. },
            ) => {
                handled = true;
                elements.extend(fact.operations().into_iter().flat_map(|id| elements_of(history.record(id))));
                match element {
                    Some(element) => elements.extend([element.clone()]),
                    None => elements.extend(history.records.iter().flat_map(elements_of)),
                }
            }
            Fact::Did(id) => {
                ids.insert(*id);
            }
            _ => {}
        }
    }
    let is_relevant = |id: OperationId, record: &Record| {
        let unknown_remove = record.outcome == Outcome::Unknown
            && matches!(record.operation, Operation::Dequeue | Operation::Pop | Operation::ExtractMin);
        let uses_element = elements_of(record).iter().any(|element| elements.contains(element));
        record.outcome != Outcome::Failed && (unknown_remove || uses_element || ids.contains(&id))
    };
    let listed = history.iter().filter(|&(id, record)| is_relevant(id, record)).map(|(id, record)| {
        CounterexampleOperation {
            id,
            kept: if matches!(record.outcome, Outcome::Ok(_)) {
                OperationForm::AsItWas
            } else {
                OperationForm::AsUnknown
            },
        }
    });
    let is_other_model =
        matches!(model, Model::KeyValue | Model::Register | Model::CasRegister | Model::Mutex);
    (handled && !is_other_model)
        .then(|| Counterexample { operations: listed.collect(), ..Counterexample::default() })
}

/// A counting fact holds only if every part of it is true.
#[test]
fn counting_facts_are_validated() {
    let history = history(
        "A: add m x @0-10; B: add m x @0-10; C: rem m x yes @20-30; D: has m x no @40-50; E: rem m x @5-?",
        TimeUnit::Nanoseconds,
    );
    let subject = subject(&history, Model::Multiset, "null");
    let quantity = Quantity::Copies(Some(value("x")));
    let interval = Interval { from: IntervalStart::Start, until: IntervalEnd::Before(id(3)) };
    let possible_removes = |operations: Vec<OperationId>| {
        Fact::Count(CountFact::Possible {
            quantity: quantity.clone(),
            stretch: interval,
            raises: false,
            operations,
        })
    };
    assert!(!possible_removes(vec![id(2)]).holds(&subject, &[]), "the remove that timed out counts");
    assert!(possible_removes(vec![id(2), id(4)]).holds(&subject, &[]));
    let certain = vec![id(0), id(1)];
    let conclusion = Fact::Count(CountFact::Impossible {
        quantity: quantity.clone(),
        stretch: interval,
        raises: false,
        certain,
    });
    assert!(!conclusion.holds(&subject, &[]), "no premise lists the possible removes");
    assert!(
        !conclusion.holds(&subject, &[possible_removes(vec![id(2), id(4)])]),
        "two removes can cancel two adds"
    );
}

mod slow {
    use super::*;

    /// Uses histories that are linearizable by construction, have repeated values and are too large for brute
    /// force.
    #[test]
    fn linearizable_histories_have_no_anomaly() {
        const MODELS: [Model; 7] = [
            Model::KeyValue,
            Model::List,
            Model::Queue,
            Model::Stack,
            Model::PriorityQueue,
            Model::Set,
            Model::Multiset,
        ];
        for seed in 0..60 {
            for model in MODELS {
                let mut rng = TestRng::new(seed);
                let shape = testing::Shape {
                    model,
                    operations: 24,
                    concurrency: 2 + rng.index(4),
                    values: 1 + rng.below(3),
                    keys: 1,
                    unknown_permille: rng.choose(&[0, 100]),
                    seed,
                };
                let history = testing::linearizable(&shape);
                let subject = Subject::new(&history, Key(0), model, testing::initial(model));
                // Ignore `NoOrder`, which may only mean that the search gave up before it found a
                // linearization.
                let explanation = explain_from_start(&subject, &all_operations(&history))
                    .filter(|explanation| explanation.kind != AnomalyKind::NoOrder);
                assert!(
                    explanation.is_none(),
                    "{model}:\n{}{}",
                    testing::format_history(&history),
                    explanation.expect("an explanation")
                );
            }
        }
    }
}
