//! Checks that only the account of a command can print a warning or a note.
//!
//! A remark that is printed directly reaches the terminal, but not JSON, JUnit or a report. `Notice::lines` adds the prefix, so
//! no other code of the command needs one.

use std::fs;
use std::path::{Path, PathBuf};

/// What a file of the command must not contain, and the files that may. A progress line may note that the build is slow.
const FORBIDDEN: [(&str, &[&str]); 7] = [
    ("\"warning: ", &[]),
    ("\"note: ", &["progress.rs"]),
    ("\"Note: ", &[]),
    ("\"! ", &[]),
    ("eprint", &[]),
    ("io::stderr()", &["output.rs", "ci.rs", "progress.rs"]),
    ("write_stderr(", &["output.rs", "output/notices.rs"]),
];

fn sources(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] }).collect()
}

/// Returns the forbidden texts that the file with this path has.
fn breaches(name: &str, text: &str) -> Vec<&'static str> {
    let code: Vec<&str> = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let is_breached = |(pattern, allowed): &&(&str, &[&str])| {
        !allowed.contains(&name) && code.iter().any(|line| line.contains(pattern))
    };
    FORBIDDEN.iter().filter(is_breached).map(|(pattern, _)| *pattern).collect()
}

#[test]
fn the_command_prints_remarks_only_from_its_account() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../crates/cli/src");
    let files = sources(&root);
    assert!(files.len() > 50, "the sources have moved");
    for path in files {
        let name = path.strip_prefix(&root).unwrap().to_string_lossy().replace('\\', "/");
        let found = breaches(&name, &fs::read_to_string(&path).unwrap());
        assert!(found.is_empty(), "`{name}` contains {found:?}; add a `Notice` to the account instead");
    }
}

#[test]
fn a_remark_that_is_printed_directly_is_found() {
    assert_eq!(breaches("commands/run.rs", "status(\"warning: late\");"), ["\"warning: "]);
    assert!(breaches("output.rs", "let stderr = io::stderr();").is_empty());
}
