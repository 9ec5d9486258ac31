//! Uses small random histories to test that every level matches its definition, that the hierarchy holds and
//! that the evidence is valid.

use anachron_checker::levels::{Level, LevelResults, StalenessBound, State, classify};
use anachron_checker::testing::{self, Shape, TestRng};
use anachron_checker::{Budget, CheckOptions, Model};
use anachron_history::History;
use anachron_vocabulary::{Operation, Outcome, Reply};

use crate::evidence;
use crate::generate::{history_for_model, register_history};
use crate::oracle::Oracle;

const ROUNDS: u64 = 30_000;

/// Pairs of levels for which some random histories must satisfy the first and violate the second.
const SEPARATIONS: [(Level, Level); 19] = [
    (Level::Sequential, Level::Linearizable),
    (Level::CausalMemory, Level::Sequential),
    (Level::CausalMemory, Level::CausalConvergence),
    (Level::CausalConvergence, Level::CausalMemory),
    (Level::WeakCausal, Level::CausalMemory),
    (Level::Pram, Level::CausalMemory),
    (Level::Pram, Level::WeakCausal),
    (Level::WeakCausal, Level::Pram),
    (Level::FourSessionGuaranteesOneOrderEach, Level::FourSessionGuaranteesOneOrderForAll),
    (Level::WeakCausal, Level::FourSessionGuaranteesOneOrderEach),
    (Level::FourSessionGuaranteesOneOrderEach, Level::CausalMemory),
    (Level::FourSessionGuaranteesOneOrderForAll, Level::CausalConvergence),
    (Level::MonotonicReads, Level::FourSessionGuaranteesOneOrderEach),
    (Level::MonotonicReads, Level::MonotonicWrites),
    (Level::ReadYourWrites, Level::WritesFollowReads),
    (Level::MonotonicWrites, Level::ReadYourWrites),
    (Level::WritesFollowReads, Level::MonotonicReads),
    (Level::Regular, Level::Linearizable),
    (Level::Safe, Level::Regular),
];

fn state(holds: bool) -> State {
    if holds { State::Holds } else { State::Violated }
}

/// Asserts that every level matches the oracle. Returns the states of all levels except k- and Δ-atomicity.
pub(crate) fn check_against_definitions(
    oracle: &Oracle,
    results: &LevelResults,
    context: &dyn Fn() -> String,
) -> [State; 14] {
    let expected = [
        (Level::Linearizable, state(oracle.linearizable(Model::Register))),
        (Level::Sequential, state(oracle.sequential(Model::Register))),
        (Level::CausalMemory, state(oracle.causal_memory())),
        (Level::CausalConvergence, state(oracle.causal_convergence())),
        (Level::WeakCausal, state(oracle.weak_causal())),
        (Level::Pram, state(oracle.pram())),
        (Level::ReadYourWrites, state(oracle.read_your_writes())),
        (Level::MonotonicReads, state(oracle.monotonic_reads())),
        (Level::MonotonicWrites, state(oracle.monotonic_writes())),
        (Level::WritesFollowReads, state(oracle.writes_follow_reads())),
        (Level::FourSessionGuaranteesOneOrderEach, state(oracle.all_session_guarantees(false))),
        (Level::FourSessionGuaranteesOneOrderForAll, state(oracle.all_session_guarantees(true))),
        (Level::Regular, state(oracle.regular())),
        (Level::Safe, state(oracle.safe())),
    ];
    for (level, expected) in expected {
        assert_eq!(results.state(level), expected, "{level}\n{}", context());
    }
    for (level, bound, expected) in [
        (Level::KAtomicity, &results.k_atomicity, oracle.k_atomicity()),
        (Level::DeltaAtomicity, &results.delta, oracle.delta()),
    ] {
        assert_eq!(bound.value(), expected, "{level}\n{}", context());
        assert_eq!(matches!(bound, StalenessBound::Never(_)), expected.is_none(), "{level}\n{}", context());
    }
    expected.map(|(_, state)| state)
}

/// Asserts that whenever a level holds, so do the levels that it implies.
fn check_hierarchy(results: &LevelResults, back_to_back: bool, context: &dyn Fn() -> String) {
    use Level::{
        CausalConvergence, CausalMemory, DeltaAtomicity, FourSessionGuaranteesOneOrderEach,
        FourSessionGuaranteesOneOrderForAll, KAtomicity, Linearizable, MonotonicReads, MonotonicWrites, Pram,
        ReadYourWrites, Regular, Safe, Sequential, WeakCausal, WritesFollowReads,
    };
    let mut implications = vec![
        (Sequential, CausalMemory),
        (Sequential, CausalConvergence),
        (CausalMemory, WeakCausal),
        (CausalMemory, Pram),
        (CausalMemory, FourSessionGuaranteesOneOrderEach),
        (CausalConvergence, WeakCausal),
        (CausalConvergence, FourSessionGuaranteesOneOrderForAll),
        (FourSessionGuaranteesOneOrderForAll, FourSessionGuaranteesOneOrderEach),
        (FourSessionGuaranteesOneOrderEach, WeakCausal),
        (FourSessionGuaranteesOneOrderEach, ReadYourWrites),
        (FourSessionGuaranteesOneOrderEach, MonotonicReads),
        (FourSessionGuaranteesOneOrderEach, MonotonicWrites),
        (FourSessionGuaranteesOneOrderEach, WritesFollowReads),
        (Pram, ReadYourWrites),
        (Pram, MonotonicReads),
        (Pram, MonotonicWrites),
        (Linearizable, Regular),
        (Regular, Safe),
        (Linearizable, KAtomicity),
        (KAtomicity, DeltaAtomicity),
        (DeltaAtomicity, Linearizable),
    ];
    for weaker in Level::ALL {
        implications.extend(weaker.implied_by().iter().map(|&stronger| (stronger, weaker)));
    }
    implications.retain(|&implication| !back_to_back || implication != (Linearizable, Sequential));
    for (stronger, weaker) in implications {
        let is_defined = results.state(weaker) != State::NotDefined;
        if results.state(stronger) == State::Holds && is_defined {
            assert_eq!(results.state(weaker), State::Holds, "{stronger} without {weaker}\n{}", context());
        }
    }
}

/// Returns whether some client calls an operation at the same time as its previous one returns.
fn has_back_to_back_operations(history: &History) -> bool {
    let records = || history.records.iter().filter(|record| record.outcome != Outcome::Failed).enumerate();
    records()
        .any(|(i, a)| records().any(|(j, b)| i != j && a.client == b.client && a.returned() == Some(b.call)))
}

fn format_records(history: &History) -> String {
    format!("{:#?}", history.records)
}

/// Generates a register whose reads return any value that was being written or had been by then.
fn lagging_register(operations: usize, concurrency: usize, seed: u64) -> History {
    let shape = Shape {
        model: Model::Register,
        operations,
        concurrency,
        values: 0,
        keys: 1,
        unknown_permille: 50,
        seed,
    };
    let mut history = testing::linearizable(&shape);
    let mut rng = TestRng::new(seed);
    let mut written = vec![testing::initial(Model::Register)];
    for record in &mut history.records {
        match &record.operation {
            Operation::Write(value) => written.push(value.clone()),
            _ if record.returned().is_some() => {
                let age = rng.index(written.len().min(20));
                record.outcome = Outcome::Ok(Reply::Value(written[written.len() - 1 - age].clone()));
            }
            _ => {}
        }
    }
    history
}

#[test]
fn k_matches_oracle_if_reads_lag_far_behind() {
    let initial = testing::initial(Model::Register);
    let options = CheckOptions::new(Model::Register).initial(initial.clone());
    let mut high_k = 0;
    for seed in 0..testing::cases(2_000) {
        let history = lagging_register(10, if seed % 2 == 0 { 2 } else { 3 }, seed);
        let results = classify(&history, &options, &mut Budget::default()).expect("reads and writes");
        assert_eq!(results.k_atomicity.value(), Oracle::new(&history, &initial).k_atomicity(), "seed {seed}");
        evidence::validate(&history, &options, &results);
        high_k += u64::from(results.k_atomicity.value().is_some_and(|k| k > 2));
    }
    assert!(high_k > testing::cases(2_000) / 10, "{high_k} with k > 2");
}

#[test]
fn k_of_a_wide_history_takes_a_few_passes() {
    let options = CheckOptions::new(Model::Register).initial(testing::initial(Model::Register));
    for seed in 0..3 {
        let history = lagging_register(400, 20, seed);
        let results = classify(&history, &options, &mut Budget::default().configurations(20_000)).unwrap();
        assert!(results.k_atomicity.value() > Some(2), "seed {seed}: {:?}", results.k_atomicity);
    }
}

/// With an exhausted budget, each level is either undecided or the same as with an unlimited one.
#[test]
fn exhausted_budget_is_undecided() {
    let mut rng = TestRng::new(7);
    let options = CheckOptions::new(Model::Register).initial(0.into());
    let mut stop = || true;
    let mut undecided = 0;
    for _ in 0..2_000 {
        let history = register_history(&mut rng);
        let unlimited = classify(&history, &options, &mut Budget::default()).expect("reads and writes");
        let limited =
            classify(&history, &options, &mut Budget::with_stop(&mut stop).configurations(1).memory(64))
                .expect("reads and writes");
        for level in Level::ALL {
            let (unlimited, limited) = (unlimited.state(level), limited.state(level));
            assert!(
                limited == unlimited || limited == State::Undecided,
                "{level}: {limited}, not {unlimited}"
            );
            undecided += u64::from(limited == State::Undecided);
        }
    }
    assert!(undecided > 2_000, "{undecided}");
}

mod slow {
    use super::*;

    #[test]
    fn register_levels_match_oracle() {
        let mut rng = TestRng::new(0x1add_e500);
        let mut held = [0_u64; 14];
        let mut separations = [0_u64; SEPARATIONS.len()];
        let (mut links, mut high_k) = (0, 0);
        let options = CheckOptions::new(Model::Register).initial(0.into());
        let rounds = test_support::cases(ROUNDS / 4, ROUNDS);
        for _ in 0..rounds {
            let history = register_history(&mut rng);
            assert_eq!(history.validate(), Ok(()));
            let oracle = Oracle::new(&history, &0.into());
            assert!(oracle.has_unique_values(Model::Register));
            let results = classify(&history, &options, &mut Budget::default()).expect("reads and writes");
            let context = || format!("{}{results:?}", format_records(&history));
            let states = check_against_definitions(&oracle, &results, &context);
            for (held, state) in held.iter_mut().zip(states) {
                *held += u64::from(state == State::Holds);
            }
            for (count, (holds, violated)) in separations.iter_mut().zip(SEPARATIONS) {
                let [holds, violated] = [holds, violated].map(|level| results.state(level));
                *count += u64::from(holds == State::Holds && violated == State::Violated);
            }
            high_k += u64::from(results.k_atomicity.value().is_some_and(|k| k > 2));
            check_hierarchy(&results, has_back_to_back_operations(&history), &context);
            links += evidence::validate(&history, &options, &results);
        }
        println!("{rounds} histories; {links} links checked; {high_k} with k > 2; levels hold in {held:?}");
        for ((holds, violated), count) in SEPARATIONS.iter().zip(separations) {
            println!("  {holds} without {violated}: {count}");
        }
        assert!(
            separations.iter().all(|&count| count >= rounds / 1_500),
            "every pair of levels must be separated often"
        );
        let is_balanced = held.iter().all(|&held| held > rounds / 50 && held < rounds - rounds / 50);
        assert!(
            is_balanced && links > rounds && high_k > rounds / 300,
            "every level both holds and is violated often"
        );
    }

    #[test]
    fn sequential_matches_oracle_for_every_model() {
        let mut rng = TestRng::new(0x5e90);
        let rounds = anachron_checker::testing::cases(ROUNDS / 4);
        for model in Model::ALL {
            let initial = anachron_checker::testing::initial(model);
            let options = CheckOptions::new(model).initial(initial.clone());
            let (mut held, mut violated, mut undefined) = (0, 0, 0);
            for _ in 0..rounds {
                // A client's transactions are ordered even when their timestamps are equal, which this oracle
                // does not model. The oracle in `tests/transactions` covers that case.
                let is_comparable =
                    |history: &History| model != Model::Transactions || !has_back_to_back_operations(history);
                let history = std::iter::repeat_with(|| history_for_model(model, &mut rng))
                    .find(is_comparable)
                    .unwrap();
                assert_eq!(history.validate(), Ok(()));
                let oracle = Oracle::new(&history, &initial);
                let results =
                    classify(&history, &options, &mut Budget::default()).expect("supported operations");
                let context = || format!("{}{results:?}", format_records(&history));
                assert_eq!(
                    results.state(Level::Linearizable),
                    state(oracle.linearizable(model)),
                    "{}",
                    context()
                );
                assert_eq!(
                    results.state(Level::Sequential),
                    state(oracle.sequential(model)),
                    "{}",
                    context()
                );
                let is_defined = oracle.has_unique_values(model);
                assert_eq!(results.state(Level::Pram) != State::NotDefined, is_defined, "{}", context());
                if is_defined {
                    check_against_definitions(&oracle, &results, &context);
                }
                check_hierarchy(&results, has_back_to_back_operations(&history), &context);
                evidence::validate(&history, &options, &results);
                match results.state(Level::Sequential) {
                    State::Holds => held += 1,
                    _ => violated += 1,
                }
                undefined += u64::from(!is_defined);
            }
            println!(
                "{model}: {held} sequential, {violated} not; {undefined} with undefined register levels"
            );
            assert!(held.min(violated).min(undefined) > rounds / 15, "{model}");
        }
    }
}
