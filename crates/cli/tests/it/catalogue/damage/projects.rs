//! The law of an update: it lists every change under the paths that it names, and leaves every other entry as it is.
//!
//! Each seed draws a project of small scripts in three directories, and changes some of them. The changes that were drawn are the
//! oracle for the differences, after a partial update, with a file that does not load, and after a merge of two branches.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use super::super::random::Random;
use crate::harness::{TestDir, TestOutput, cases, report_skip};

const DIRECTORIES: [&str; 3] = ["a", "a/b", "c"];

fn seeds() -> u64 {
    cases(8, 20)
}

/// The value that each script writes, by path. Scripts with different values test different things.
type Project = BTreeMap<String, usize>;

/// Pairs of a path and `new`, `missing` or `changed`.
type Differences = BTreeSet<(String, String)>;

fn add_script(project: &mut Project, random: &mut Random) {
    let path = format!("{}/s{}.steps", random.choose(&DIRECTORIES), random.below(1000));
    project.insert(path, random.below(1 << 30));
}

/// Returns a project with some scripts that are never deleted, so that no directory is empty.
fn draw_project(random: &mut Random) -> Project {
    let mut project: Project =
        DIRECTORIES.iter().map(|name| format!("{name}/fixed.steps")).zip(0..).collect();
    (0..5).for_each(|_| add_script(&mut project, random));
    project
}

/// Deletes, edits and adds some scripts.
fn draw_changes(project: &Project, random: &mut Random) -> Project {
    let mut changed = project.clone();
    for path in project.keys().filter(|path| !path.ends_with("fixed.steps")) {
        match random.below(4) {
            0 => changed.remove(path),
            1 => changed.insert(path.clone(), random.below(1 << 30)),
            _ => None,
        };
    }
    (0..=random.below(2)).for_each(|_| add_script(&mut changed, random));
    changed
}

fn differences(old: &Project, new: &Project) -> Differences {
    let change = |path: &String| match (old.get(path), new.get(path)) {
        (Some(_), None) => Some((path.clone(), "missing".to_owned())),
        (None, Some(_)) => Some((path.clone(), "new".to_owned())),
        (before, after) => (before != after).then(|| (path.clone(), "changed".to_owned())),
    };
    old.keys().chain(new.keys()).filter_map(change).collect()
}

fn check_out(dir: &TestDir, project: &Project) {
    for name in ["a", "c"] {
        drop(fs::remove_dir_all(dir.path().join(name)));
    }
    for name in DIRECTORIES {
        fs::create_dir_all(dir.path().join(name)).expect("a directory");
    }
    for (path, value) in project {
        dir.write(path, format!("strategy abd\nA writes X={value}\nB reads X: returns {value}\n"));
    }
}

fn catalogue(dir: &TestDir, arguments: &str) -> TestOutput {
    dir.anachron(&format!("catalogue {arguments} --baseline baseline.txt --output jsonl")).run()
}

/// Checks out a project, and returns its baseline as if it had never had another.
fn record(dir: &TestDir, project: &Project) -> String {
    check_out(dir, project);
    dir.write("baseline.txt", "");
    catalogue(dir, "a c --update-baseline").assert_code(0);
    dir.read("baseline.txt")
}

/// Returns the exit code, and the differences that the output lists.
fn reported(output: &TestOutput) -> (i32, Differences) {
    let summary = output.json_objects().pop().unwrap_or_default();
    let listed = summary["baseline"]["differences"].as_array().into_iter().flatten();
    let text = |value: &serde_json::Value| value.as_str().expect("a string").to_owned();
    (
        output.code,
        listed.map(|difference| (text(&difference["scenario"]), text(&difference["change"]))).collect(),
    )
}

/// Runs `case` with every seed, and asserts that it finds nothing wrong.
fn assert_law(case: impl Fn(&TestDir, &mut Random) -> Result<(), String>) {
    let check =
        |seed| case(&TestDir::new(), &mut Random(seed)).err().map(|error| format!("seed {seed}: {error}"));
    let wrong: Vec<String> = (0..seeds()).filter_map(check).collect();
    assert!(wrong.is_empty(), "{} of {} wrong: {wrong:#?}", wrong.len(), seeds());
}

fn require<T: PartialEq + std::fmt::Debug>(what: &str, found: &T, expected: &T) -> Result<(), String> {
    if found == expected { Ok(()) } else { Err(format!("{what}: expected {expected:?}, found {found:?}")) }
}

#[test]
fn partial_update_lists_and_touches_only_its_paths() {
    assert_law(|dir, random| {
        let old = draw_project(random);
        let new = draw_changes(&old, random);
        let files: Vec<&str> = new.keys().map(String::as_str).collect();
        let path = *random.choose(if random.0 % 3 == 0 { &files } else { &DIRECTORIES[..] });
        let is_named = |file: &str| std::path::Path::new(file).starts_with(path);
        let (inside, outside): (Differences, Differences) =
            differences(&old, &new).into_iter().partition(|(file, _)| is_named(file));

        let mut mixed = old.clone();
        mixed.retain(|file, _| !is_named(file));
        mixed.extend(new.clone().into_iter().filter(|(file, _)| is_named(file)));
        let expected_baseline = record(dir, &mixed);

        record(dir, &old);
        check_out(dir, &new);
        require(
            "comparison",
            &reported(&catalogue(dir, path)),
            &(i32::from(!inside.is_empty()), inside.clone()),
        )?;
        require("update", &reported(&catalogue(dir, &format!("{path} --update-baseline"))), &(0, inside))?;
        require("file", &dir.read("baseline.txt"), &expected_baseline)?;
        require("full job", &reported(&catalogue(dir, "a c")), &(i32::from(!outside.is_empty()), outside))
    });
}

#[test]
fn file_that_does_not_load_is_not_compared() {
    assert_law(|dir, random| {
        let old = draw_project(random);
        let new = draw_changes(&old, random);
        let baseline = record(dir, &old);
        check_out(dir, &new);
        let broken = *random.choose(&new.keys().collect::<Vec<_>>());
        let texts: [&[u8]; 5] =
            [b"A wirtes X=1", b"", b"A \xc3(", b"strategy nothing\nA reads X", b"<<<<<<< HEAD\n"];
        dir.write(broken, random.choose(&texts));

        let mut others = differences(&old, &new);
        others.retain(|(file, _)| file != broken);
        for arguments in ["a c", "a c --update-baseline"] {
            let output = catalogue(dir, arguments);
            require(arguments, &reported(&output), &(2, others.clone()))?;
            require("advice to update", &output.stdout.contains("--update-baseline"), &false)?;
        }
        require("file", &dir.read("baseline.txt"), &baseline)
    });
}

#[test]
fn file_that_is_lost_with_the_renaming_of_its_directory_is_missing() {
    let dir = TestDir::new();
    check_out(&dir, &[("a/x.steps".to_owned(), 1), ("a/b/y.steps".to_owned(), 2)].into());
    catalogue(&dir, "a --update-baseline").assert_code(0);
    fs::rename(dir.path().join("a"), dir.path().join("renamed")).unwrap();
    catalogue(&dir, "renamed").assert_code(0);
    fs::remove_file(dir.path().join("renamed/b/y.steps")).unwrap();
    catalogue(&dir, "renamed").assert_code(1).assert_stdout_has("a/b/y.steps");
}

#[test]
fn renamed_file_does_not_take_the_entry_of_its_twin_in_another_directory() {
    let dir = TestDir::new();
    let paths = ["a/fixed.steps", "a/twin.steps", "c/twin.steps"];
    check_out(&dir, &paths.map(str::to_owned).into_iter().zip([1, 2, 2]).collect());
    catalogue(&dir, "a c --update-baseline").assert_code(0);
    fs::remove_file(dir.path().join("a/twin.steps")).unwrap();
    fs::rename(dir.path().join("c/twin.steps"), dir.path().join("c/renamed.steps")).unwrap();
    catalogue(&dir, "c").assert_code(0);
    catalogue(&dir, "c --update-baseline").assert_code(0);
    catalogue(&dir, "a c").assert_code(1).assert_stdout_has("a/twin.steps");
}

mod slow {
    use super::*;

    #[test]
    fn merge_of_two_branches_is_clean_or_is_repaired_without_loss() {
        if Command::new("git").arg("--version").output().is_err() {
            return report_skip("git not found");
        }
        let conflicts = std::cell::Cell::new(0);
        assert_law(|dir, random| {
            let base = draw_project(random);
            let mut merged = base.clone();
            for name in ["ours", "theirs"] {
                // Neighbouring entries are those that Git cannot merge.
                let added = (format!("c/new-{name}.steps"), random.below(1 << 30));
                let mut branch = base.clone();
                branch.extend([added.clone()]);
                merged.extend([added]);
                dir.write(name, record(dir, &branch));
            }
            let intact = record(dir, &merged);
            dir.write("base", record(dir, &base));

            let style = *random.choose(&["--no-diff3", "--diff3", "--union"]);
            let mut git = Command::new("git");
            let git = git.current_dir(dir.path()).args(["merge-file", "-p", style, "ours", "base", "theirs"]);
            let merge = git.output().expect("git runs");
            conflicts.set(conflicts.get() + usize::from(!merge.status.success()));
            dir.write("baseline.txt", merge.stdout);

            // The repair of one directory must not accept a loss, neither there nor in another.
            let lost = *random
                .choose(&base.keys().filter(|path| !path.ends_with("fixed.steps")).collect::<Vec<_>>());
            let mut rest = merged.clone();
            rest.remove(lost);
            check_out(dir, &rest);
            let (code, mut listed) = reported(&catalogue(dir, "c --update-baseline"));
            listed.extend(reported(&catalogue(dir, "a c")).1);
            // Keeping the lines of both sides leaves an entry without the lines that they share.
            listed.retain(|(file, _)| style != "--union" || !file.starts_with("c/new-"));
            require(style, &(code, listed), &(0, differences(&merged, &rest)))?;

            check_out(dir, &merged);
            catalogue(dir, "c --update-baseline").assert_code(0);
            require("file", &dir.read("baseline.txt"), &intact)
        });
        assert!(conflicts.get() >= cases(2, 5), "only {} merges had a conflict", conflicts.get());
    }
}
