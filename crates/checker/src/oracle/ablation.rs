//! Measures the benefit of each reduction by comparing the search with and without it.

use super::{Reductions, reduction_sets};
use crate::machine::{Compiled, Machine, compile};
use crate::search::instance::{Instance, TimedOperation};
use crate::search::{Strategy, search};
use crate::testing::{self, Shape};
use crate::{Budget, CheckOptions, Model, partition};

/// The budget of each search. A search that needs more configurations counts as this many.
const MAX_CONFIGURATIONS: u64 = 100_000;

const REDUCTION_NAMES: [&str; 7] = [
    "observers first",
    "earliest of class",
    "lazy pending",
    "dominance",
    "dead ends",
    "preserve needed state",
    "write clusters",
];

fn count_configurations(
    machine: &mut dyn Machine,
    operations: &[TimedOperation],
    reductions: Reductions,
) -> u64 {
    let instance = Instance::new(machine, operations);
    let mut budget = Budget::default();
    budget.configurations = MAX_CONFIGURATIONS;
    search(&instance, machine, Strategy::Alternating, reductions, &mut budget).1
}

/// Returns the total configurations explored for histories of this shape: first with all reductions, then
/// without each one.
fn measure(shape: &Shape) -> Vec<u64> {
    // The sets from index 9 on each disable one reduction.
    let sets: Vec<Reductions> =
        [Reductions::ALL].into_iter().chain(reduction_sets().into_iter().skip(9)).collect();
    let mut sums = vec![0; sets.len()];
    for seed in 0..4 {
        let valid = testing::linearizable(&Shape { seed, ..shape.clone() });
        let (mut wrong_result, mut false_failure) = (valid.clone(), valid.clone());
        testing::inject_violation(&mut wrong_result, seed);
        testing::inject_false_failure(&mut false_failure, seed);
        for history in [valid, wrong_result, false_failure] {
            let options = CheckOptions::new(shape.model).initial(testing::initial(shape.model));
            let subhistories = partition(&history, &options).expect("operations match the model");
            for (sum, &reductions) in sums.iter_mut().zip(&sets) {
                let (compiled, operations) = compile(&subhistories[0]);
                *sum += match compiled {
                    Compiled::Register(mut machine) => {
                        count_configurations(&mut machine, &operations, reductions)
                    }
                    Compiled::Text(mut machine) => {
                        count_configurations(&mut machine, &operations, reductions)
                    }
                    Compiled::Object(mut machine) => {
                        count_configurations(&mut machine, &operations, reductions)
                    }
                };
            }
        }
    }
    sums
}

mod slow {
    use super::*;

    #[test]
    fn every_reduction_saves_configurations() {
        let shape = |model, operations, concurrency, values, unknown_permille| Shape {
            model,
            operations,
            concurrency,
            values,
            keys: 1,
            unknown_permille,
            seed: 0,
        };
        let mut max_ratios = [0.0_f64; 7];
        for (name, shape) in [
            ("register, 5 values", shape(Model::Register, 200, 10, 5, 10)),
            ("register, 5 values, 10 % unknown", shape(Model::Register, 100, 8, 5, 100)),
            ("register, 30 values, 5 % unknown", shape(Model::Register, 200, 12, 30, 50)),
            ("register, 30 values, 20 % unknown", shape(Model::Register, 100, 5, 30, 200)),
            ("compare-and-set, 5 values", shape(Model::CasRegister, 200, 10, 5, 10)),
            ("compare-and-set, 5 values, 10 % unknown", shape(Model::CasRegister, 100, 8, 5, 100)),
            ("compare-and-set, 30 values, 5 % unknown", shape(Model::CasRegister, 200, 12, 30, 50)),
            ("compare-and-set, 30 values, 20 % unknown", shape(Model::CasRegister, 100, 5, 30, 200)),
            ("key with appends", shape(Model::KeyValue, 60, 5, 0, 100)),
            ("counter", shape(Model::Counter, 100, 5, 5, 10)),
            ("leader register", shape(Model::LeaderRegister, 200, 10, 3, 10)),
        ] {
            let sums = measure(&shape);
            print!("{name:42}");
            for (index, &without) in sums[1..].iter().enumerate() {
                #[allow(clippy::cast_precision_loss)] // the ratio only needs to be approximate
                let ratio = without as f64 / sums[0] as f64;
                max_ratios[index] = max_ratios[index].max(ratio);
                print!(" {ratio:8.2}");
            }
            println!("  of {}", sums[0]);
        }
        for (name, ratio) in REDUCTION_NAMES.iter().zip(max_ratios) {
            println!("{name:26} up to {ratio:.1} times");
            assert!(ratio > 1.2, "{name} saves too little to justify its code");
        }
    }
}
