//! Checks that the paths in the contributor docs exist, and that the recipes list every file to change. A recipe is a
//! section of `CONTRIBUTING.md`, or the comment at the top of a file that its index names.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The number of source files that may name one fault. Other code asks the fault's row for its properties.
const MAX_FILES_PER_FAULT: usize = 8;

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask is inside the workspace").to_owned()
}

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Returns the spans of `text` that are in backticks.
fn code_spans(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('`').skip(1).step_by(2))
}

/// Returns the comment at the top of a Rust file or a workflow.
fn header(path: &str) -> String {
    let text = read(path);
    let lines = text.lines().map_while(|line| line.strip_prefix("//!").or(line.strip_prefix('#')));
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns each recipe by its title: the sections of `CONTRIBUTING.md`, and the headers of the files in its index.
fn recipes() -> BTreeMap<String, String> {
    let contributing = read("CONTRIBUTING.md");
    let sections = contributing.split("\n## ").filter_map(|section| section.split_once('\n'));
    let mut recipes: BTreeMap<String, String> =
        sections.map(|(title, text)| (title.to_owned(), text.to_owned())).collect();

    let index = recipes["Make another change"].clone();
    for (title, path) in index.lines().filter_map(|row| row.strip_prefix("| ")?.split_once(" | `")) {
        recipes.insert(title.to_owned(), header(path.trim_end_matches("` |")));
    }
    recipes
}

#[test]
fn documented_paths_exist() {
    let mut docs = recipes();
    docs.insert("ARCHITECTURE.md".to_owned(), read("ARCHITECTURE.md"));

    let mut count = 0;
    for (doc, text) in &docs {
        let is_path = |word: &&str| {
            let is_path_char = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "/._-".contains(c);
            word.chars().all(is_path_char)
                && word.split_once('/').is_some_and(|(dir, _)| !dir.is_empty() && root().join(dir).is_dir())
        };
        for path in code_spans(text).filter(is_path) {
            assert!(root().join(path).exists(), "`{doc}` names {path}, which does not exist");
            count += 1;
        }
    }
    assert!(count > 50, "{count} paths");
}

/// Appends the path of every Rust file under `dir`, relative to the workspace root.
fn collect_sources(dir: &Path, paths: &mut Vec<String>) {
    for entry in fs::read_dir(dir).expect("a directory") {
        let path = entry.expect("an entry").path();
        if path.is_dir() && !path.ends_with("node_modules") {
            collect_sources(&path, paths);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let path = path.strip_prefix(root()).expect("below the root");
            paths.push(path.to_string_lossy().replace('\\', "/"));
        }
    }
}

/// A file that handles an existing example must also handle a new one, so the checklist must list that file.
#[test]
fn checklists_name_every_file_that_handles_an_example() {
    let recipes = recipes();
    let mut files = Vec::new();
    collect_sources(&root().join("crates"), &mut files);
    files.retain(|path| path.contains("/src/") && !path.ends_with("/tests.rs"));
    for (heading, example) in [
        ("Add a setting", "retry_reads"),
        ("Add a kind of fault", "ClockFreeze"),
        ("Add a verb to scripts", "StepAction::Timeout"),
        ("Add a model", "RawModel::Watch"),
        ("Add an operation", "Returns::Previous"),
    ] {
        let checklist = recipes.get(heading).unwrap_or_else(|| panic!("there is no recipe `{heading}`"));
        let matching: Vec<&String> = files.iter().filter(|path| read(path).contains(example)).collect();
        assert!(matching.len() >= 3, "{example}: {matching:?}");
        assert!(example != "ClockFreeze" || matching.len() <= MAX_FILES_PER_FAULT, "{example}: {matching:?}");
        for path in matching {
            let is_listed = code_spans(checklist).any(|listed| path.starts_with(listed));
            assert!(is_listed, "the recipe `{heading}` does not name {path}, which handles `{example}`");
        }
    }
}
