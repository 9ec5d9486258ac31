//! Tests that a campaign with the `full` generator still finds the injected bugs that it found before. Otherwise, a clean campaign would mean little.
//!
//! For each bug that is not exempt, `data/injected_bugs.txt` lists a mode and a seed that expose it. The test
//! repeats each run.
//! `UPDATE_EXPECT=1 cargo test --release -p anachron-experiment --test it injected_bugs` searches again for the entries that
//! are missing or no longer hold. `reports/injected-bugs.md` reports how quickly each bug is found.

use std::sync::atomic::AtomicBool;

use anachron_experiment::campaign::Generator;
use anachron_experiment::check::Limits;
use anachron_experiment::mutants::{Exemption, Mutant, MutantSearch, exposing_run};
use test_support::cases;

use crate::single_threaded;

const RECORD_PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/injected_bugs.txt");

/// The number of seeds to search per mode.
const MAX_SEEDS: u64 = 8_000;

/// A mode and a seed for each bug that only chaos can expose. `anachron campaign MODE --inject-bug BUG --fail-fast` finds one.
const CHAOS_RUNS: [&str; 9] = [
    "sl-promote-any single-leader-semi-synchronous 13",
    "dynamo-sloppy-quorum-in-lamport lamport-majorities 2",
    "tombstone-gc-early-in-lamport lamport-majorities 34",
    "leaderless-unknown-reported-as-failed-in-lamport lamport-majorities 389",
    "leaderless-repair-before-sync-in-lamport lamport-majorities 56",
    "dynamo-sloppy-quorum-in-leaderless leaderless-majorities 33",
    "tombstone-gc-early-in-leaderless leaderless-majorities 10",
    "leaderless-unknown-reported-as-failed-in-leaderless leaderless-majorities 266",
    "leaderless-repair-before-sync-in-leaderless leaderless-majorities 39",
];

/// Returns whether a row names this bug and a run that fails with it and passes without it.
fn exposes(row: &str, mutant: &Mutant, generator: Generator) -> bool {
    let [id, mode, seed] = row.split(' ').collect::<Vec<_>>()[..] else { return false };
    id == mutant.id()
        && mutant.runners(generator).any(|(other, runner)| {
            other.name == mode
                && exposing_run(
                    &runner,
                    &runner.case(seed.parse().unwrap()),
                    single_threaded(),
                    &AtomicBool::new(false),
                )
                .is_some()
        })
}

fn search(mutant: &Mutant) -> String {
    let interrupted = AtomicBool::new(false);
    let mut search = MutantSearch::new(Limits::default(), &interrupted);
    search.generator = Generator::Full;
    let found = search.investigate_undetected(mutant, 0, MAX_SEEDS).later;
    let found = found.unwrap_or_else(|| panic!("the campaign misses {} in {MAX_SEEDS} seeds", mutant.id()));
    format!("{} {} {}", mutant.id(), found.mode.name, found.seed)
}

#[test]
fn bugs_that_are_exempt_as_unreachable_change_no_run() {
    let interrupted = AtomicBool::new(false);
    let mut search = MutantSearch::new(single_threaded(), &interrupted);
    for (name, generator) in Generator::NAMED {
        search.generator = generator;
        // The options that chaos draws decide which code runs, so it needs more seeds than the others.
        let seeds = cases(if generator.is_chaos() { 8 } else { 1 }, 40);
        let is_unreachable =
            |mutant: &Mutant| matches!(mutant.exemption(generator), Some(Exemption::NotExecuted(_)));
        let mut checked = 0;
        for mutant in Mutant::all().into_iter().filter(is_unreachable) {
            checked += 1;
            let undetected = search.investigate_undetected(&mutant, seeds, seeds);
            assert!(
                undetected.runs > 0 && undetected.changed == 0,
                "{} under {name}: {undetected}",
                mutant.id()
            );
        }
        assert!(checked > 0, "no bug is exempt under {name}");
    }
}

#[test]
fn chaos_exposes_the_bugs_that_only_other_generators_exempt() {
    let needs_chaos = |mutant: &Mutant| {
        mutant.exemption(Generator::Full).is_some() && mutant.exemption(Generator::Chaos).is_none()
    };
    let mutants: Vec<Mutant> = Mutant::all().into_iter().filter(needs_chaos).collect();
    assert_eq!(mutants.len(), CHAOS_RUNS.len());
    for (mutant, row) in mutants.iter().zip(CHAOS_RUNS) {
        assert!(exposes(row, mutant, Generator::Chaos), "{row} does not expose {}", mutant.id());
    }
}

mod slow {
    use super::*;

    #[test]
    fn recorded_seeds_still_expose_their_bugs() {
        let mut checked = 0;
        let recorded = std::fs::read_to_string(RECORD_PATH).unwrap_or_default();
        let updates = std::env::var_os("UPDATE_EXPECT").is_some();
        let mut rows = String::new();
        for mutant in Mutant::all().into_iter().filter(|mutant| mutant.exemption(Generator::Full).is_none()) {
            checked += 1;
            let id = mutant.id();
            let row = match recorded.lines().find(|row| exposes(row, &mutant, Generator::Full)) {
                Some(row) => row.to_owned(),
                None if updates => search(&mutant),
                None => panic!("no recorded seed exposes {id}; UPDATE_EXPECT=1 searches for one"),
            };
            rows.extend([&row, "\n"]);
        }
        if updates {
            std::fs::write(RECORD_PATH, rows).unwrap();
        } else {
            assert_eq!(recorded, rows);
        }
        assert!(checked >= 50, "only {checked} cases were checked");
    }
}
