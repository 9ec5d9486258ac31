//! The assignments: correct solutions get full marks, starters get none, and each mutant of a solution loses points.
//!
//! `tests/data/assignments` has the solutions and `mutate.py`, which generates the mutants. For each mutant, a `.mutants`
//! file names a case that it fails, or gives the reason why it is still correct.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value as Json;

use super::{PYTHON, run_or_skip};
use crate::harness::{TestCommand, TestDir, TestOutput};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// Runs a command on a Python program, whose path is relative to the repository.
fn run(command: &str, program: &Path, arguments: &str) -> Option<TestOutput> {
    // `-S` shortens each of the many starts of the interpreter.
    let command = TestCommand::in_dir(&root(), &format!("{command} --no-store --bin"))
        .env("PYTHONPATH", "assignments")
        .arg(&PYTHON)
        .arg("--")
        .arg("-S")
        .arg(&program.to_string_lossy());
    run_or_skip(arguments.split_whitespace().fold(command, TestCommand::arg))
}

/// Grades a program, and returns the records of the cases.
fn grade(assignment: &str, flags: &str, program: &Path, arguments: &str) -> Option<Vec<Json>> {
    let command = format!("grade assignments/{assignment}/suite.json --output jsonl --timeout 1h {flags}");
    let output = run(&command, program, arguments)?;
    let mut cases = output.json_objects();
    assert!(cases.pop().is_some_and(|total| total["kind"] == "grade"), "{}", output.stderr);
    Some(cases)
}

fn data(name: &str) -> PathBuf {
    root().join("crates/cli/tests/data/assignments").join(name.replace('-', "_"))
}

fn solution(assignment: &str) -> PathBuf {
    data(&format!("{assignment}_solution.py"))
}

fn assert_full_marks(assignment: &str, first_seed: u64, program: &Path, arguments: &str) {
    let Some(cases) = grade(assignment, &format!("--first-seed {first_seed}"), program, arguments) else {
        return;
    };
    assert!(cases.iter().all(|case| case["passed"] == true), "{}: {cases:#?}", program.display());
    assert_eq!(cases.iter().filter_map(|case| case["score"].as_u64()).sum::<u64>(), 100);
}

fn assert_full_marks_on_ten_seed_ranges(assignment: &str) {
    (0..10).for_each(|range| assert_full_marks(assignment, range * 100, &solution(assignment), ""));
}

/// A mutant, and its line of the `.mutants` file without the name.
struct Mutant {
    name: String,
    file: PathBuf,
    expectation: String,
}

/// Writes the mutants of a solution to `dir`. Panics unless the `.mutants` file lists exactly those.
fn mutants(assignment: &str, dir: &TestDir) -> Vec<Mutant> {
    let table = fs::read_to_string(data(&format!("{assignment}.mutants"))).expect("a list of mutants");
    let mut lines = table.lines().filter(|line| !line.starts_with('#'));
    let pattern = lines.next().and_then(|line| line.strip_prefix("pattern\t")).expect("a pattern");
    let mut command = Command::new(&*PYTHON);
    command.arg(data("mutate.py")).arg(solution(assignment)).arg(pattern).arg(dir.path());
    let generated = String::from_utf8(command.output().expect("Python runs").stdout).expect("text");
    let split = |line| str::split_once(line, '\t').expect("two columns");
    let (files, names): (Vec<&str>, Vec<&str>) = generated.lines().map(split).unzip();
    let (listed, expectations): (Vec<&str>, Vec<&str>) = lines.map(split).unzip();
    assert_eq!(listed, names, "the list is out of date");
    let mutant = |index: usize| Mutant {
        name: names[index].to_owned(),
        file: files[index].into(),
        expectation: expectations[index].to_owned(),
    };
    (0..names.len()).map(mutant).collect()
}

/// Asserts that each selected mutant fails its case. Students need not report their state, so neither does a mutant,
/// unless the list says so.
fn assert_mutants_lose_points(assignment: &str, is_selected: impl Fn(&str) -> bool) {
    let (dir, mut survivors) = (TestDir::new(), Vec::new());
    let mut selected = mutants(assignment, &dir);
    selected.retain(|mutant| is_selected(&mutant.name) && !mutant.expectation.starts_with("harmless: "));
    assert!(!selected.is_empty());
    for Mutant { name, file, expectation } in selected {
        let (case, arguments) =
            expectation.strip_suffix(", with state").map_or((&*expectation, "quiet"), |case| (case, ""));
        let Some(cases) = grade(assignment, &format!("--threads 1 --case {case}"), &file, arguments) else {
            return;
        };
        // A failure without a seed is not the result of a run.
        if cases[0]["seed"].is_null() {
            survivors.push(name);
        }
    }
    assert!(survivors.is_empty(), "these mutants pass their cases: {survivors:#?}");
}

/// Writes a solution with one passage replaced.
fn edited(assignment: &str, dir: &TestDir, old: &str, new: &str) -> PathBuf {
    let source = fs::read_to_string(solution(assignment)).expect("the solution");
    assert_eq!(source.matches(old).count(), 1, "{old}");
    dir.write("node.py", source.replace(old, new)).path().join("node.py")
}

#[test]
fn each_assignment_has_a_copy_of_the_runtime() {
    let original = fs::read(root().join("assignments/runtime.py")).expect("the runtime");
    for assignment in ["primary-backup", "abd", "raft"] {
        let copy = root().join("assignments").join(assignment).join("runtime.py");
        // Git for Windows checks out a symbolic link as a file that holds the link's target.
        assert!(!copy.is_symlink(), "{assignment}");
        assert!(fs::read(copy).expect("a copy") == original, "copy assignments/runtime.py to {assignment}");
    }
}

#[test]
fn starters_run_but_score_nothing() {
    for assignment in ["primary-backup", "abd", "raft"] {
        let starter = format!("assignments/{assignment}/{}.py", assignment.replace('-', "_"));
        let Some(cases) = grade(assignment, "--threads 1", Path::new(&starter), "") else { return };
        // A node that crashes gets no hint.
        assert!(cases.iter().all(|case| case["score"] == 0 && case["hint"].is_string()), "{cases:#?}");
    }
}

#[test]
fn primary_backup_solutions_get_full_marks() {
    assert_full_marks_on_ten_seed_ranges("primary-backup");
    assert_full_marks("primary-backup", 0, &solution("primary-backup"), "one-at-a-time");
}

#[test]
fn abd_solutions_get_full_marks() {
    assert_full_marks_on_ten_seed_ranges("abd");
    assert_full_marks("abd", 0, &solution("abd"), "messages-to-self fast-reads");
}

#[test]
fn raft_solutions_get_full_marks() {
    assert_full_marks_on_ten_seed_ranges("raft");
    assert_full_marks("raft", 0, Path::new("examples/nodes/raft.py"), "");
}

#[test]
fn primary_backup_mutants_lose_points() {
    assert_mutants_lose_points("primary-backup", |_| true);
}

#[test]
fn abd_mutants_lose_points() {
    assert_mutants_lose_points("abd", |_| true);
}

#[test]
fn raft_mutants_lose_points() {
    assert_mutants_lose_points("raft", |_| true);
}

#[test]
fn every_mutant_is_listed() {
    for assignment in ["primary-backup", "abd"] {
        assert!(mutants(assignment, &TestDir::new()).len() > 10);
    }
    assert_mutants_lose_points("raft", |name| name == "on_request: self.persist() => None");
}

#[test]
fn follower_that_saves_only_a_longer_log_loses_points() {
    let dir = TestDir::new();
    let old = "self.log[position:] = entries[offset:]\n                self.persist()";
    let new = "self.log[position:] = entries[offset:]\n                \
               len(self.log) > len(self.load()['log']) and self.persist()";
    let program = edited("raft", &dir, old, new);
    let Some(cases) = grade("raft", "--case repaired-follower", &program, "quiet") else { return };
    assert!(cases[0]["message"].as_str().is_some_and(|text| text.contains("Stale read")), "{cases:#?}");
}

#[test]
fn backup_that_acknowledges_a_buffered_update_loses_points() {
    let dir = TestDir::new();
    let broken =
        edited("primary-backup", &dir, r#""number": self.applied}"#, r#""number": update.body["number"]}"#);
    for (program, passes) in [(broken, false), (solution("primary-backup"), true)] {
        let Some(cases) = grade("primary-backup", "--case missing-update", &program, "") else { return };
        assert_eq!((cases[0]["passed"] == true, cases[0]["seed"].is_null()), (passes, passes), "{cases:#?}");
    }
}

#[test]
fn broken_invariant_replaces_the_hint_and_names_the_step() {
    let dir = TestDir::new();
    let old = "        if index >= len(self.log) or";
    let new = format!("        self.commit(min(append.body['commit'], len(self.log) - 1))\n{old}");
    let command = "grade assignments/raft/suite.json --threads 1 --case conflicting-logs";
    let Some(output) = run(command, &edited("raft", &dir, old, &new), "") else { return };
    let text = output.assert_code(1).stdout.split_whitespace().collect::<Vec<_>>().join(" ");
    let parts = [
        "violates State Machine Safety. Step: n3 handles a message from n2: {\"type\":\"append\"",
        "Before: role=follower",
        "commit=2",
        "After: role=follower",
        "commit=3",
        "hint: State Machine Safety",
    ];
    assert!(parts.iter().all(|part| text.contains(part)) && !text.contains("This case"), "{text}");
}
