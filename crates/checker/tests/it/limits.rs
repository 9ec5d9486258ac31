//! Tests that a search stops when its budget runs out, and reports its progress.

use anachron_checker::testing::{Shape, initial, inject_violation, linearizable};
use anachron_checker::{
    Budget, CheckOptions, Limit, Model, Verdict, VerdictKind, check_within, combine, partition,
};
use anachron_history::History;

fn hard_case() -> (History, CheckOptions) {
    let shape = Shape {
        model: Model::CasRegister,
        operations: 2_000,
        concurrency: 20,
        values: 5,
        keys: 1,
        unknown_permille: 0,
        seed: 1,
    };
    (linearizable(&shape), CheckOptions::new(Model::CasRegister).initial(initial(Model::CasRegister)))
}

/// Runs a check that must end undecided. Returns the limit that it hit, and the numbers of linearized and
/// required operations.
fn undecided_progress(budget: &mut Budget<'_>) -> (Limit, usize, usize) {
    let (history, options) = hard_case();
    let verdict = check_within(&history, &options, budget).expect("supported operations");
    assert_eq!(verdict.kind(), VerdictKind::Undecided);
    match &verdict.parts[0].verdict {
        Verdict::Undecided(progress) => {
            assert!(progress.longest_order.len() >= progress.placed);
            (progress.limit, progress.placed, progress.required)
        }
        other => panic!("{other:?}"),
    }
}

#[test]
fn configuration_limit_reports_progress() {
    let (limit, placed, required) = undecided_progress(&mut Budget::default().configurations(100));
    assert_eq!(limit, Limit::Configurations);
    assert!(placed > 50 && placed < required, "{placed} of {required}");
}

#[test]
fn memory_limit_is_enforced() {
    assert_eq!(undecided_progress(&mut Budget::default().memory(1)).0, Limit::Memory);
}

#[test]
fn callback_stops_search() {
    let mut polls = 0;
    let mut stop = || {
        polls += 1;
        polls > 1
    };
    assert_eq!(undecided_progress(&mut Budget::with_stop(&mut stop)).0, Limit::Stopped);
    assert_eq!(polls, 2);
}

#[test]
fn check_is_deterministic() {
    let (history, options) = hard_case();
    let run = || {
        let subhistories = partition(&history, &options).expect("supported operations");
        combine(subhistories.iter().map(|subhistory| subhistory.check(&mut Budget::default())).collect())
    };
    assert_eq!(run(), run());
}

mod slow {
    use super::*;

    /// A memory limit may make the result undecided, but a search that continues after freeing memory must reach
    /// the same verdict.
    #[test]
    fn memory_limit_never_flips_verdict() {
        let (mut same, mut undecided) = (0, 0);
        for seed in 0..300 {
            let model = [Model::Queue, Model::Stack, Model::CasRegister, Model::KeyValue, Model::Counter]
                [usize::try_from(seed % 5).expect("the index fits in usize")];
            let shape = Shape {
                model,
                operations: 24,
                concurrency: 6,
                values: 3,
                keys: 1,
                unknown_permille: 100,
                seed,
            };
            let mut history = linearizable(&shape);
            if seed % 2 == 0 {
                inject_violation(&mut history, seed);
            }
            let options = CheckOptions::new(model).initial(initial(model));
            let check_kind = |budget: &mut Budget<'_>| {
                check_within(&history, &options, budget).expect("supported operations").kind()
            };
            let without_limit = check_kind(&mut Budget::default());
            for memory in (9..17).map(|size| 3 << size) {
                match check_kind(&mut Budget::default().memory(memory)) {
                    VerdictKind::Undecided => undecided += 1,
                    decided => {
                        assert_eq!(decided, without_limit, "{memory} bytes, {shape:?}");
                        same += 1;
                    }
                }
            }
        }
        assert!(same > 500 && undecided > 200, "{same} the same, {undecided} undecided");
    }
}
