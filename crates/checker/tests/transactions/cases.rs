//! Histories whose levels are known, where they lie beside the repository.

use std::path::{Path, PathBuf};
use std::time::Instant;

use anachron_checker::levels::State;
use anachron_checker::proof::verify;
use anachron_checker::transactions::{Grades, Level, grade};
use anachron_checker::{Budget, CheckOptions, Decision, Model, fit, partition};
use anachron_history::{History, parse};

/// The levels that the cases tell, from the top down.
const TOLD: [Level; 5] = [
    Level::StrictSerializable,
    Level::SessionSerializable,
    Level::Serializable,
    Level::SnapshotIsolation,
    Level::ReadCommitted,
];

/// Cases that the table lists as read committed because it considers only the first access to each key. A later
/// read returns a value that was never written, or, in case 010, shows a G0 that Elle reports too.
const INVALID_LATER_READ: [&str; 4] = ["010", "041", "044", "077"];

fn shared() -> Option<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/transactions");
    if !folder.is_dir() {
        println!("skipped: there is no {}", folder.display());
        return None;
    }
    Some(folder)
}

fn read(file: &Path) -> History {
    let bytes = std::fs::read(file).expect("a readable file");
    let mut parsed = parse(&bytes, None).unwrap_or_else(|error| panic!("{}: {error}", file.display()));
    fit(&mut parsed.history, Model::Transactions);
    parsed.history
}

/// The lowest level that is violated and the highest that holds, in the words of the table.
fn found(grades: &Grades) -> (&'static str, &'static str) {
    let in_state = |wanted: State| move |level: &Level| grades.state(*level) == wanted;
    let violated = TOLD.into_iter().rev().find(in_state(State::Violated));
    let holds = TOLD.into_iter().find(in_state(State::Holds));
    (violated.map_or("–", Level::title), holds.map_or("none of these", Level::title))
}

#[test]
fn cases_have_the_levels_that_are_known() {
    let Some(folder) = shared() else { return };
    let table = std::fs::read_to_string(folder.join("cases.tsv")).expect("the table");
    let mut wrong = Vec::new();
    for line in table.lines().skip(1) {
        let cells: Vec<&str> = line.split('\t').collect();
        let history = read(&folder.join("cases").join(cells[0]));
        let options = CheckOptions::new(Model::Transactions);
        let from_any = (!cells[7].is_empty()).then(|| cells[7].split_once(" / ").expect("two levels"));
        let expected = [(options.clone(), Some((cells[5], cells[6]))), (options.any_initial(), from_any)];
        for (options, expected) in expected {
            let Some(expected) = expected.filter(|(violated, _)| *violated != "?") else { continue };
            let is_invalid = INVALID_LATER_READ.iter().any(|case| cells[0].starts_with(case));
            let expected = if is_invalid { ("read committed", "none of these") } else { expected };
            let grades =
                grade(&history, &options, &mut Budget::default()).expect("it is told who wrote what");
            let found = found(&grades);
            if found != expected {
                wrong.push(format!("{}: {found:?} instead of {expected:?}", cells[0]));
            }
            for part in partition(&history, &options).expect("transactions") {
                let judged = part.check(&mut Budget::default());
                assert_eq!(verify(&history, &options, &judged), Ok(()), "{} {judged:?}", cells[0]);
                assert_eq!(
                    judged.verdict.decision() == Decision::Linearizable,
                    expected.0 == "–",
                    "{}",
                    cells[0]
                );
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn recordings_are_decided_and_proven() {
    let Some(folder) = shared() else { return };
    let options = CheckOptions::new(Model::Transactions);
    for (file, expected) in [
        ("raft-store-17185-valid.txt.gz", Decision::Linearizable),
        ("one-large-component-10254-violated.edn.gz", Decision::NotLinearizable),
    ] {
        let history = read(&folder.join("real").join(file));
        let part = partition(&history, &options).expect("transactions").remove(0);
        let start = Instant::now();
        let judged = part.check(&mut Budget::default());
        println!("{file}: {} after {:?}", judged.verdict.decision(), start.elapsed());
        assert_eq!(judged.verdict.decision(), expected, "{file}");
        assert_eq!(verify(&history, &options, &judged), Ok(()), "{file}");
    }
}
