//! Compares the checker's counterexamples with the smallest ones, found by brute force.
//!
//! On small histories, every subset of operations is passed to the verifier in every allowed form, in order
//! of increasing size. "Smallest" therefore means the smallest that `proof` accepts.
//!
//! Only counterexamples for the first violation count. In a run of 1,080 histories (60 for each of 18
//! models), 17 counterexamples were larger than the smallest, by at most five operations. Set
//! `ANACHRON_COUNTEREXAMPLE_HISTORIES=1000` for a longer run, and pass `--nocapture` to print the table.

use anachron_checker::proof::Verifier;
use anachron_checker::testing::{self, Shape, TestRng};
use anachron_checker::{
    CheckOptions, Counterexample, CounterexampleOperation, Model, OperationForm, Start, Verdict, check,
};
use anachron_history::{History, Timestamp};
use anachron_vocabulary::{Key, OperationId, Outcome};

/// The maximum size of a brute-force candidate.
const MAX_SIZE: usize = 4;

/// Returns the candidate forms of an operation. The verifier decides which of them are valid.
fn forms(history: &History, id: OperationId) -> &'static [OperationForm] {
    match history.record(id).outcome {
        Outcome::Ok(_) => &[OperationForm::AsItWas, OperationForm::AsUnknown, OperationForm::AsWrite],
        Outcome::Unknown => &[OperationForm::AsUnknown],
        Outcome::Failed => &[],
    }
}

/// The inputs of the search. The timestamp is the time by which the violation must be certain.
type SearchContext<'a> = (&'a Verifier<'a>, &'a History, &'a CheckOptions, Option<Timestamp>);

/// Finds a counterexample of exactly `size` operations by extending `chosen` with operations from index
/// `next` onwards.
fn find_of_size(
    context @ (verifier, history, options, deadline): SearchContext<'_>,
    size: usize,
    next: usize,
    chosen: &mut Vec<CounterexampleOperation>,
) -> Option<Counterexample> {
    if chosen.len() == size {
        return [Start::Initial, Start::Any].into_iter().find_map(|start| {
            let counterexample =
                Counterexample { operations: chosen.clone(), start, ..Counterexample::default() };
            let is_in_time = counterexample.certain_at(history) <= deadline;
            (is_in_time && verifier.verify_counterexample(options, Key(0), &counterexample).is_ok())
                .then_some(counterexample)
        });
    }
    for index in next..history.records.len() {
        let id = OperationId::from_index(index);
        for &form in forms(history, id) {
            chosen.push(CounterexampleOperation { id, kept: form });
            let found = find_of_size(context, size, index + 1, chosen);
            chosen.pop();
            if found.is_some() {
                return found;
            }
        }
    }
    None
}

/// Finds a smallest counterexample for the first violation that is smaller than `known` and has at most
/// [`MAX_SIZE`] operations.
fn find_smaller(history: &History, options: &CheckOptions, known: &Counterexample) -> Option<Counterexample> {
    let verifier = Verifier::new(history);
    let context = (&verifier, history, options, known.certain_at(history));
    (1..known.operations.len().min(MAX_SIZE + 1))
        .find_map(|size| find_of_size(context, size, 0, &mut Vec::new()))
}

/// Generates a small history with repeated values that is probably not linearizable.
fn likely_violation(model: Model, seed: u64) -> Option<History> {
    let mut rng = TestRng::new(seed);
    if rng.permille(500) {
        return Some(testing::random_history(model, &mut rng));
    }
    let shape = Shape {
        model,
        operations: 12,
        concurrency: 3,
        values: 2,
        keys: 1,
        unknown_permille: rng.choose(&[0, 100]),
        seed,
    };
    let mut history = testing::linearizable(&shape);
    let inject =
        rng.choose(&[testing::inject_violation, testing::inject_false_failure, testing::inject_duplicate]);
    inject(&mut history, seed).map(|_| history)
}

mod slow {
    use super::*;

    #[test]
    fn counterexamples_are_nearly_smallest() {
        let count_override = std::env::var("ANACHRON_COUNTEREXAMPLE_HISTORIES").ok();
        let count: usize =
            count_override.map_or(test_support::cases(15, 60), |number| number.parse().expect("a number"));
        for model in Model::ALL {
            let options = CheckOptions::new(model).initial(testing::initial(model));
            let (mut violations, mut larger, mut max_excess) = (0, 0, 0);
            for seed in 0.. {
                if violations == count {
                    break;
                }
                let Some(history) = likely_violation(model, seed) else { continue };
                let verdict = check(&history, &options).expect("the model supports the generated operations");
                let Verdict::NotLinearizable(counterexample) = &verdict.parts[0].verdict else { continue };
                violations += 1;
                let size = counterexample.operations.len();
                if let Some(smallest) = find_smaller(&history, &options, counterexample) {
                    larger += 1;
                    let excess = size - smallest.operations.len();
                    max_excess = max_excess.max(excess);
                }
            }
            println!(
                "{model}: {violations} counterexamples, {larger} larger than the smallest, by at most {max_excess}"
            );
            // If there are several violations, the checker need not find the one with the smallest
            // counterexample.
            assert!(
                larger * 5 <= violations && max_excess <= 5,
                "{model}: {larger} of {violations}, by {max_excess}"
            );
        }
    }
}
