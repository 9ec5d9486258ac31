//! Tests that injected violations have small counterexamples, and that the verifier accepts only valid ones.
//!
//! These are the largest counterexamples seen in these tests and in
//! `cargo bench -p anachron-checker --bench counterexamples`, at concurrency 5 to 50 unless stated otherwise:
//!
//! - *Register, unique values*, 10^3 to 10^5 operations, 0, 1 and 5% unknown outcomes: 5 (3 seeds each).
//! - *Register and compare-and-set register, five values*, 10^3 operations, 0, 1 and 5% unknown
//!   outcomes: size 10 (30 seeds each; at concurrency 20 or more, most injections leave the history
//!   linearizable). With 10^4 and 10^5 operations: size 5 (3 seeds each).
//! - *Queue, unique values*, 10^3 to 10^5 operations, 0, 1 and 5% unknown outcomes: size 5
//!   (3 seeds each).
//! - *Key-value with appends*, one key, 300 to 3,000 operations, concurrency 4 to 10: a few dozen.
//! - *Mutex*: a counterexample lists the grants in an interval and the releases that may lie between them
//!   (see `minimize::lock_windows`). With a lost or duplicated operation among 10^5, the smallest had 58
//!   grants at concurrency 5, 325 at 10, and half of all operations at 50. With pending operations, no
//!   injection caused a violation.
//! - *Leader register*, 10^3 operations: usually 7, but up to 300, mostly at concurrency 20 (6 seeds each).
//! - *Sets, stacks, priority queues, multisets, lists and deques with unique values, multi-registers and
//!   fencing tokens*, 300 operations (60 for multi-registers): at most 10 in these tests.
//! - *Collections with repeated values, counters, releases without tokens, and multi-registers with 1,000
//!   operations*: up to 40 for sets and hundreds for the others. Except for locks, it is not known whether
//!   smaller ones exist.
//!
//! The `minimum` module compares counterexamples with the smallest that the verifier accepts, on histories
//! small enough to try every subset of up to four operations. Of 1,080 counterexamples, 17 were larger.

use anachron_checker::proof::{Flaw, verify, verify_counterexample};
use anachron_checker::testing::{self, Shape, TestRng};
use anachron_checker::{
    Budget, CheckOptions, Counterexample, CounterexampleOperation, Model, OperationForm, Start, Verdict,
    VerdictKind, check, partition,
};
use anachron_history::History;
use anachron_vocabulary::{Key, OperationId, Outcome, Reply, Value};

/// The maximum size of a small counterexample.
const SMALL: usize = 10;
/// Counterexamples above this size may exceed the verifier's limit.
const LARGE: usize = 25;

type Injector = fn(&mut History, u64) -> Option<OperationId>;

/// The kinds of injected violation.
const INJECTORS: [(&str, Injector); 3] = [
    ("stale", testing::inject_violation),
    ("lost", testing::inject_false_failure),
    ("duplicate", testing::inject_duplicate),
];

/// Returns why the model's counterexamples may be larger than [`SMALL`], or `None` if they must not be.
fn size_exemption(model: Model, repeated_values: bool) -> Option<&'static str> {
    match model {
        Model::Mutex => Some(
            "no smaller one exists: any operation between the lost one and its detection \
             can compensate for it, so the counterexample must outnumber those operations",
        ),
        // For the remaining models, smaller counterexamples may exist. `minimum` measures how often they do
        // on small histories.
        Model::Counter => Some("every increment that can take effect in the interval is included"),
        Model::FencingLock => Some("releases without a token are counted, as for a mutex"),
        Model::Queue | Model::Stack | Model::PriorityQueue | Model::Multiset if repeated_values => {
            Some("equal elements are indistinguishable, so all are counted from the start")
        }
        Model::KeyValue if repeated_values => {
            Some("a string with many derivations needs a search, which may give up")
        }
        Model::KeyValue => Some("every append that a read in the counterexample observed is kept"),
        Model::OwnedLock => Some(
            "a blocked acquire overlaps many releases, and any of them may be the one \
             that unblocks it",
        ),
        Model::ReentrantLock | Model::Semaphore | Model::Transactions => {
            Some("dependencies between operations are unknown, so every update since the start is kept")
        }
        Model::Set | Model::List if repeated_values => {
            Some("a read of the entire collection keeps the operations on all of its elements")
        }
        _ => None,
    }
}

/// Asserts that no operation of the counterexample can be removed or have its outcome made unknown.
fn assert_minimal(history: &History, options: &CheckOptions, counterexample: &Counterexample) {
    for (position, operation) in counterexample.operations.iter().enumerate() {
        let mut reduced = counterexample.clone();
        reduced.operations.remove(position);
        assert!(
            verify_counterexample(history, options, Key(0), &reduced).is_err(),
            "{operation:?} is removable: {counterexample:?}"
        );
        // With `Start::Any`, only the number of operations is minimized.
        if operation.kept == OperationForm::AsItWas && counterexample.start != Start::Any {
            let record = history.record(operation.id);
            let is_read_only = record.operation.is_read()
                || matches!(record.outcome, Outcome::Ok(Reply::Answer(false) | Reply::Value(Value::Null)));
            let mut reduced = counterexample.clone();
            reduced.operations[position].kept = OperationForm::AsUnknown;
            assert!(
                is_read_only || verify_counterexample(history, options, Key(0), &reduced).is_err(),
                "{operation:?} can be unknown: {counterexample:?}"
            );
        }
    }
}

/// Injects a violation into each of `runs` histories, verifies the counterexamples and returns their sorted
/// sizes.
fn counterexample_sizes(shape: &Shape, (name, inject): (&str, Injector), runs: u64) -> Vec<usize> {
    let mut sizes = Vec::new();
    for seed in 0..runs {
        let shape = Shape { seed, ..shape.clone() };
        let mut history = testing::linearizable(&shape);
        if inject(&mut history, seed).is_none() {
            continue;
        }
        let options = CheckOptions::new(shape.model).initial(testing::initial(shape.model));
        let subhistories = partition(&history, &options).expect("operations of the model");
        let result = subhistories[0].check(&mut Budget::default().configurations(50_000));
        if let Verdict::NotLinearizable(counterexample) = &result.verdict {
            let verified = verify(&history, &options, &result);
            let size = counterexample.operations.len();
            // A counterexample that could not be minimized may exceed the verifier's limit.
            let too_big = size > LARGE && verified == Err(Flaw::TooBig);
            assert!(too_big || verified == Ok(()), "{verified:?} {shape:?} {name} {counterexample:?}");
            let exemption = size_exemption(shape.model, shape.values > 0);
            let is_small = size <= SMALL && counterexample.minimal;
            assert!(
                is_small || exemption.is_some(),
                "{size} operations: {shape:?} {name} {counterexample:?}"
            );
            if counterexample.minimal && size <= SMALL {
                assert_minimal(&history, &options, counterexample);
            }
            sizes.push(size);
        }
    }
    sizes.sort_unstable();
    sizes
}

/// When one append among thousands is lost, the counterexample must not include every later operation.
#[test]
fn lost_append_has_small_counterexample() {
    let mut violations = 0;
    for seed in 0..6 {
        let shape = Shape {
            model: Model::KeyValue,
            operations: 3_000,
            concurrency: 10,
            values: 0,
            keys: 1,
            unknown_permille: 0,
            seed,
        };
        let mut history = testing::linearizable(&shape);
        testing::inject_false_failure(&mut history, seed);
        let options = CheckOptions::new(Model::KeyValue).initial(testing::initial(Model::KeyValue));
        let verdict = check(&history, &options).expect("operations of the model");
        let Some((result, counterexample)) = verdict.first_violation(&history) else { continue };
        assert_eq!(verify(&history, &options, result), Ok(()));
        // The appends that the reads observed are kept too, but only those near the violation.
        assert!(counterexample.operations.len() <= 40 && counterexample.minimal, "{counterexample:?}");
        violations += 1;
    }
    assert!(violations > 2, "{violations} lost appends detected");
}

mod slow {
    use super::*;

    /// Tests the soundness of the verifier's rules for omitting operations, using random candidate
    /// counterexamples.
    #[test]
    fn accepted_counterexample_implies_violation() {
        let mut rng = TestRng::new(42);
        let divisor = test_support::cases(4, 1);
        for model in Model::ALL {
            let (mut accepted, mut much_smaller) = (0, 0);
            let options = CheckOptions::new(model).initial(testing::initial(model));
            for _ in 0..4_000 / divisor {
                let history = testing::random_history(model, &mut rng);
                let mut verdict = None;
                for _ in 0..12 {
                    let omit_permille = rng.choose(&[200, 500, 700]);
                    let mut operations = Vec::new();
                    for (id, _) in history.iter() {
                        let kept = rng.choose(&[
                            OperationForm::AsItWas,
                            OperationForm::AsItWas,
                            OperationForm::AsUnknown,
                            OperationForm::AsWrite,
                        ]);
                        let kept =
                            if history.record(id).end.is_none() { OperationForm::AsUnknown } else { kept };
                        if !rng.permille(omit_permille) {
                            operations.push(CounterexampleOperation { id, kept });
                        }
                    }
                    let start = rng.choose(&[Start::Initial, Start::Initial, Start::Any, Start::WithOthers]);
                    let counterexample = Counterexample { operations, start, ..Counterexample::default() };
                    if verify_counterexample(&history, &options, Key(0), &counterexample).is_err() {
                        continue;
                    }
                    accepted += 1;
                    much_smaller += usize::from(counterexample.operations.len() + 2 < history.records.len());
                    let verdict = *verdict.get_or_insert_with(|| {
                        check(&history, &options).expect("supported operations").kind()
                    });
                    assert_eq!(
                        verdict,
                        VerdictKind::NotLinearizable,
                        "{model} {counterexample:?}\n{}",
                        testing::format_history(&history)
                    );
                }
            }
            println!("{model}: {accepted} accepted, {much_smaller} of them much smaller");
            let threshold = if testing::has_small_counterexamples(model) { 100 } else { 10 };
            assert!(
                accepted > 300 / divisor && much_smaller > threshold / divisor,
                "{model}: {accepted} {much_smaller}"
            );
        }
    }

    /// For a longer run, set `ANACHRON_COUNTEREXAMPLE_OPERATIONS=10000`. `ANACHRON_COUNTEREXAMPLE_MODEL=deque`
    /// selects one model, and `--nocapture` prints the table.
    #[test]
    fn injected_violations_have_small_counterexamples() {
        let size_override = std::env::var("ANACHRON_COUNTEREXAMPLE_OPERATIONS").ok();
        let size_override: Option<usize> = size_override.map(|number| number.parse().expect("a number"));
        let model_filter = std::env::var("ANACHRON_COUNTEREXAMPLE_MODEL").ok();
        let is_selected = |model: &Model| model_filter.as_ref().is_none_or(|name| *name == model.to_string());
        // Other models' counterexamples are valid but not minimized, because each candidate would need its own
        // search.
        let is_minimized = |model: &Model| {
            testing::has_small_counterexamples(*model)
                || matches!(model, Model::ReentrantLock | Model::Semaphore | Model::Transactions)
        };
        for model in Model::ALL.into_iter().filter(is_minimized).filter(is_selected) {
            // Models that write no values cannot have repeated ones.
            let has_values =
                !matches!(model, Model::Mutex | Model::FencingLock | Model::Counter | Model::Semaphore);
            for &values in if has_values { &[0, 5][..] } else { &[0] } {
                let mut violations = 0;
                // Use smaller histories if large counterexamples make verification slow, and for multi-registers,
                // which are slow to minimize.
                let (default_size, runs) = match size_exemption(model, values > 0) {
                    Some(_) if model == Model::KeyValue && values == 0 => (300, 4),
                    Some(_) => (60, 3),
                    None if model == Model::MultiRegister => (60, 4),
                    None => (300, 4),
                };
                // Another release often justifies a blocking acquire, so most injections cause no violation.
                let is_blocking = matches!(model, Model::OwnedLock | Model::ReentrantLock | Model::Semaphore);
                let runs = if is_blocking { 3 * runs } else { runs };
                let operations = size_override.unwrap_or(default_size);
                for injector in INJECTORS {
                    let shape = Shape {
                        model,
                        operations,
                        concurrency: 4,
                        values,
                        keys: 1,
                        // For a mutex, a single pending operation can compensate for a lost one.
                        unknown_permille: if model == Model::Mutex { 0 } else { 5 },
                        seed: 0,
                    };
                    let sizes = counterexample_sizes(&shape, injector, runs);
                    violations += sizes.len();
                    if let Some(worst) = sizes.last() {
                        let (median, name) = (sizes[sizes.len() / 2], injector.0);
                        let exemption = if *worst > SMALL { size_exemption(model, values > 0) } else { None };
                        println!(
                            "{model}, {values} values, {name}: {} found, median {median}, worst {worst} {}",
                            sizes.len(),
                            exemption.unwrap_or_default()
                        );
                    }
                }
                assert!(violations >= 3, "{model}: too few violations");
            }
        }
    }
}
