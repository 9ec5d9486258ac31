//! Tests that no result depends on the wording of a sentence.
//!
//! The test builds a copy of the workspace in which the sentences are in capitals, except where code searches for them. Code that
//! reads a sentence therefore no longer recognizes it. Both binaries must give the same exit codes, fingerprints and JSON values.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value as Json;

use crate::harness::{report_skip, runs_all_cases};

/// The parts of the repository that the binary is built from.
const COPIED: [&str; 6] = ["Cargo.toml", "Cargo.lock", "README.md", "crates", "examples", "xtask"];

/// The starts of the paths under `crates/` whose sentences are reworded.
const REWORDED: [&str; 13] = [
    "run/src/",
    "run-output/src/",
    "checker/src/explain/",
    "experiment/src/assess/",
    "findings/src/coverage/",
    "experiment/src/result.rs",
    "findings/src/evidence.rs",
    "report/src/cause/",
    "report/src/failure/",
    "report/src/phrases",
    "report/src/script/",
    "report/src/verdict",
    "report/src/walkthrough/",
];

/// More such paths. They also name rules and states in several words, so only a literal with a placeholder is reworded.
const REWORDED_BESIDE_NAMES: [&str; 4] = [
    "sim/src/simulation/ambush",
    "sim/src/simulation/obligations",
    "sim/src/simulation/script/",
    "monitor/src/",
];

/// The code before a literal that is searched for.
const SEARCHES: [&str; 10] = [
    "contains(",
    "_with(",
    "_prefix(",
    "_suffix(",
    "_once(",
    "_matches(",
    "find(",
    "replace(",
    "replacen(",
    "==",
];

/// The number of words from which a literal is a sentence. A shorter one may be a name, such as that of a role.
const MIN_WORDS: usize = 3;

/// Searches whose results include ambushes, observations, warnings and violated invariants.
const SEARCH_COMMANDS: [&str; 5] = [
    "sweep --strategy abd --chaos --seed-count 60",
    "sweep --strategy raft --inject-bug raft-keep-conflicting-tail --chaos --seed-count 10",
    "campaign single-leader --set strategy.options.replication=synchronous --set strategy.options.fencing=false --chaos --seed-count 20",
    "sweep lost-acked-write-on-failover --seed-count 10",
    "shrink lost-acked-write-on-failover",
];

/// Capitalizes a literal, apart from its placeholders, escapes and quoted code.
fn capitalize(literal: &str) -> String {
    let mut capitalized = String::new();
    let mut closing = None;
    let mut is_escaped = false;
    for character in literal.chars() {
        let is_kept = is_escaped || closing.is_some();
        capitalized.push(if is_kept { character } else { character.to_ascii_uppercase() });

        is_escaped = character == '\\' && !is_escaped;
        closing = match (closing, character) {
            (None, '{') => Some('}'),
            (None, '`') => Some('`'),
            (closing, _) => closing.filter(|&closing| closing != character),
        };
    }
    capitalized
}

/// Rewords the sentences in a line of Rust. A line stays as it is if its quotes may not delimit literals.
fn reword(line: &str, has_names: bool) -> String {
    let parts: Vec<&str> = line.split('"').collect();
    if parts.len().is_multiple_of(2) || ["\\\"", "'\"'", "#\""].iter().any(|quote| line.contains(quote)) {
        return line.to_owned();
    }

    let mut reworded = Vec::new();
    for (index, &part) in parts.iter().enumerate() {
        let is_sentence =
            index % 2 == 1 && part.split_whitespace().count() >= MIN_WORDS && !part.contains("--");
        let may_be_name = has_names && !part.contains('{');
        let is_written = is_sentence
            && !may_be_name
            && !SEARCHES.iter().any(|search| parts[index - 1].trim_end().ends_with(search));
        reworded.push(if is_written { capitalize(part) } else { part.to_owned() });
    }
    reworded.join("\"")
}

/// Lists the files in and under `path`, without build products.
fn list_files(path: &Path) -> Vec<PathBuf> {
    if path.is_file() {
        return vec![path.to_owned()];
    }
    let entries = fs::read_dir(path).into_iter().flatten().map(|entry| entry.unwrap().path());
    let sources =
        entries.filter(|entry| !["target", "node_modules", ".venv"].iter().any(|name| entry.ends_with(name)));
    sources.flat_map(|entry| list_files(&entry)).collect()
}

fn is_listed(path: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| path.starts_with(&format!("crates/{start}")))
}

/// Builds the reworded copy, and returns its binary.
fn build_reworded(root: &Path) -> PathBuf {
    let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join("reworded");
    for file in COPIED.iter().flat_map(|name| list_files(&root.join(name))) {
        let name = file.strip_prefix(root).unwrap().to_str().unwrap().replace('\\', "/");
        let mut contents = fs::read(&file).unwrap();
        let has_names = is_listed(&name, &REWORDED_BESIDE_NAMES);
        if has_names || is_listed(&name, &REWORDED) {
            let lines = str::from_utf8(&contents).unwrap().split_inclusive('\n');
            contents = lines.map(|line| reword(line, has_names)).collect::<String>().into_bytes();
        }

        // An unchanged file keeps its time, so that Cargo does not compile it again.
        let destination = copy.join(name);
        if fs::read(&destination).ok().as_ref() != Some(&contents) {
            fs::create_dir_all(destination.parent().unwrap()).unwrap();
            fs::write(destination, contents).unwrap();
        }
    }

    // More jobs would starve the tests that have time limits.
    let arguments = "build --quiet --locked --jobs 1 --profile quick --target-dir target".split(' ');
    assert!(Command::new(env!("CARGO")).current_dir(&copy).args(arguments).status().unwrap().success());
    copy.join("target/quick/anachron")
}

/// Adds the paths at which two values differ in more than text or wall-clock time.
fn compare(path: &str, original: &Json, reworded: &Json, differences: &mut Vec<String>) {
    match (original, reworded) {
        (Json::Object(fields), Json::Object(others)) if fields.len() == others.len() => {
            for (name, value) in
                fields.iter().filter(|(name, _)| *name != "seconds" && !name.ends_with("_ms"))
            {
                compare(&format!("{path}.{name}"), value, &reworded[name], differences);
            }
        }
        (Json::Array(items), Json::Array(others)) if items.len() == others.len() => {
            for (item, other) in items.iter().zip(others) {
                compare(path, item, other, differences);
            }
        }
        // Even a text may differ only by its capitals.
        (Json::String(text), Json::String(other))
            if text.contains(' ') && text.eq_ignore_ascii_case(other) => {}
        _ if original == reworded => {}
        _ => differences.push(format!(
            "{path}: {:.300} became {:.300}",
            original.to_string(),
            reworded.to_string()
        )),
    }
}

/// Returns the exit code and the records of a command.
fn run(program: &Path, root: &Path, command: &str) -> Json {
    let arguments = command.split(' ').chain(["--output", "jsonl"]);
    let output = Command::new(program).current_dir(root).env_clear().args(arguments).output().unwrap();
    let lines = str::from_utf8(&output.stdout).unwrap().lines();
    let records: Vec<Json> = lines.map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(
        !records.is_empty(),
        "`{command}` printed no record: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    serde_json::json!({ "exit": output.status.code(), "records": records })
}

#[test]
fn reworded_sentences_change_no_result() {
    if !runs_all_cases() {
        return report_skip("only the release tier builds a reworded binary");
    }
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let programs = [PathBuf::from(env!("CARGO_BIN_EXE_anachron")), build_reworded(&root)];

    let mut commands = SEARCH_COMMANDS.map(str::to_owned).to_vec();
    for file in
        ["scenarios/steps", "scenarios/weakenings"].iter().flat_map(|name| list_files(&root.join(name)))
    {
        if file.extension().is_some_and(|extension| extension == "json" || extension == "steps") {
            commands.push(format!("run {} --strict", file.strip_prefix(&root).unwrap().display()));
        }
    }

    let mut differences = Vec::new();
    let mut changed = 0;
    for command in &commands {
        let [original, reworded] = programs.each_ref().map(|program| run(program, &root, command));
        let [before, after] =
            [&original, &reworded].map(|output| output.to_string().matches(char::is_uppercase).count());
        changed += usize::from(after > before);
        compare(&format!("`{command}` "), &original, &reworded, &mut differences);
    }
    println!("{changed} of {} commands printed reworded text", commands.len());
    assert!(differences.is_empty(), "{} differences:\n{}", differences.len(), differences.join("\n"));
    assert!(changed >= 100, "the rewording reaches too few commands");
}

#[test]
fn rewording_separates_a_sentence_from_the_code_that_reads_it() {
    assert_eq!(
        reword(r#"format!("{label} after\nthe `cue`", "a name")"#, false),
        r#"format!("{label} AFTER\nTHE `cue`", "a name")"#
    );
    let search = r#"text.starts_with("No fault is needed")"#;
    assert_eq!(reword(search, false), search);
}
