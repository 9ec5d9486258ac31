//! Tests that the default campaign still finds the injected bugs that it found before. Otherwise, a clean campaign would mean little.
//!
//! For each bug that is not exempt, `data/injected_bugs.txt` lists a mode and a seed that expose it. The test
//! repeats each run.
//! `UPDATE_EXPECT=1 cargo test --release -p anachron-experiment --test it injected_bugs` searches again for the entries that
//! are missing or no longer hold. `reports/injected-bugs.md` reports how quickly each bug is found.

use std::sync::atomic::AtomicBool;

use anachron_experiment::campaign::Generator;
use anachron_experiment::check::Limits;
use anachron_experiment::mutants::{Mutant, MutantSearch, exposing_run};

use crate::single_threaded;

const RECORD_PATH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/injected_bugs.txt");

/// The number of seeds to search per mode.
const MAX_SEEDS: u64 = 8_000;

#[test]
fn recorded_seeds_still_expose_their_bugs() {
    let mut checked = 0;
    let recorded = std::fs::read_to_string(RECORD_PATH).unwrap_or_default();
    let updates = std::env::var_os("UPDATE_EXPECT").is_some();
    let mut rows = String::new();
    for mutant in Mutant::all().into_iter().filter(|mutant| mutant.exemption().is_none()) {
        checked += 1;
        let id = mutant.id();
        let row = match recorded.lines().find(|row| exposes(row, &mutant)) {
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

/// Returns whether a row names this bug and a run that fails with it and passes without it.
fn exposes(row: &str, mutant: &Mutant) -> bool {
    let [id, mode, seed] = row.split(' ').collect::<Vec<_>>()[..] else { return false };
    id == mutant.id()
        && mutant.runners(Generator::Full).any(|(other, runner)| {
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
    let search = MutantSearch::new(Limits::default(), &interrupted);
    let found = search.investigate_undetected(mutant, 0, MAX_SEEDS).later;
    let found = found.unwrap_or_else(|| panic!("the campaign misses {} in {MAX_SEEDS} seeds", mutant.id()));
    format!("{} {} {}", mutant.id(), found.mode.name, found.seed)
}

#[test]
fn bugs_that_are_exempt_as_unreachable_change_no_run() {
    let mut checked = 0;
    let interrupted = AtomicBool::new(false);
    let search = MutantSearch::new(Limits::default(), &interrupted);
    let is_unreachable =
        |mutant: &Mutant| mutant.exemption().is_some_and(|exemption| exemption.name() == "not-executed");
    for mutant in Mutant::all().into_iter().filter(is_unreachable) {
        checked += 1;
        let undetected = search.investigate_undetected(&mutant, 8, 8);
        assert!(undetected.runs > 0 && undetected.changed == 0, "{}: {undetected}", mutant.id());
    }
    assert!(checked > 0, "only {checked} cases were checked");
}
