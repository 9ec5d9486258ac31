//! Checks histories with known isolation levels. The data is stored outside the repository, and the tests are
//! skipped without it.

use std::path::{Path, PathBuf};
use std::time::Instant;

use anachron_checker::levels::State;
use anachron_checker::proof::verify;
use anachron_checker::transactions::{IsolationResults, Level, classify};
use anachron_checker::{Budget, CheckOptions, Model, VerdictKind, normalize, partition};
use anachron_formats::parse;
use anachron_history::History;

/// The levels that the table of cases lists, strongest first.
const TABLE_LEVELS: [Level; 5] = [
    Level::StrictSerializable,
    Level::SessionSerializable,
    Level::Serializable,
    Level::SnapshotIsolation,
    Level::ReadCommitted,
];

/// Cases that the table lists as read committed because it considers only the first access to each key. A later
/// read returns a value that was never written, or, in case 010, shows a G0 that Elle reports too.
const INVALID_LATER_READ: [&str; 4] = ["010", "041", "044", "077"];

fn data_dir() -> Option<PathBuf> {
    Some(test_support::shared_dir()?.join("transactions"))
}

fn read_history(file: &Path) -> History {
    let bytes = std::fs::read(file).expect("a readable file");
    let mut parsed = parse(&bytes, None).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    normalize(&mut parsed.history, Model::Transactions);
    parsed.history
}

/// Returns the weakest violated level and the strongest level that holds, as the table spells them.
fn level_bounds(results: &IsolationResults) -> (&'static str, &'static str) {
    let in_state = |state: State| move |level: &Level| results.state(*level) == state;
    let violated = TABLE_LEVELS.into_iter().rev().find(in_state(State::Violated));
    let holds = TABLE_LEVELS.into_iter().find(in_state(State::Holds));
    (violated.map_or("–", Level::title), holds.map_or("none of these", Level::title))
}

#[test]
fn cases_match_expected_levels() {
    let mut checked = 0;
    let Some(dir) = data_dir() else { return };
    let table = std::fs::read_to_string(dir.join("cases.tsv")).expect("the table");
    let mut mismatches = Vec::new();
    for line in table.lines().skip(1) {
        let cells: Vec<&str> = line.split('\t').collect();
        let history = read_history(&dir.join("cases").join(cells[0]));
        let options = CheckOptions::new(Model::Transactions);
        let with_any_initial =
            (!cells[7].is_empty()).then(|| cells[7].split_once(" / ").expect("two levels"));
        let expected =
            [(options.clone(), Some((cells[5], cells[6]))), (options.any_initial(), with_any_initial)];
        for (options, expected) in expected {
            let Some(expected) = expected.filter(|(violated, _)| *violated != "?") else { continue };
            checked += 1;
            let is_invalid = INVALID_LATER_READ.iter().any(|case| cells[0].starts_with(case));
            let expected = if is_invalid { ("read committed", "none of these") } else { expected };
            let results = classify(&history, &options, &mut Budget::default())
                .expect("no key is both a register and a list");
            let actual = level_bounds(&results);
            if actual != expected {
                mismatches.push(format!("{}: {actual:?} instead of {expected:?}", cells[0]));
            }
            for subhistory in partition(&history, &options).expect("transactions") {
                let result = subhistory.check(&mut Budget::default());
                assert_eq!(verify(&history, &options, &result), Ok(()), "{} {result:?}", cells[0]);
                assert_eq!(
                    result.verdict.kind() == VerdictKind::Linearizable,
                    expected.0 == "–",
                    "{}",
                    cells[0]
                );
            }
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
    assert!(checked > 0, "only {checked} cases were checked");
}

#[test]
fn recorded_histories_are_decided_and_verified() {
    let Some(dir) = data_dir() else { return };
    let options = CheckOptions::new(Model::Transactions);
    for (file, expected) in [
        ("raft-store-17185-valid.txt.gz", VerdictKind::Linearizable),
        ("one-large-component-10254-violated.edn.gz", VerdictKind::NotLinearizable),
    ] {
        let history = read_history(&dir.join("real").join(file));
        let subhistory = partition(&history, &options).expect("transactions").remove(0);
        let start = Instant::now();
        let result = subhistory.check(&mut Budget::default());
        println!("{file}: {} after {:?}", result.verdict.kind(), start.elapsed());
        assert_eq!(result.verdict.kind(), expected, "{file}");
        assert_eq!(verify(&history, &options, &result), Ok(()), "{file}");
    }
}
