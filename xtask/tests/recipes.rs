//! The recipes of CONTRIBUTING.md against the code: who follows them finds every place, and no name leads nowhere.

use std::fs;
use std::path::{Path, PathBuf};

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("xtask lies in the workspace").to_owned()
}

fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// What stands between backticks.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.lines().flat_map(|line| line.split('`').skip(1).step_by(2))
}

#[test]
fn every_path_leads_somewhere() {
    let mut found = 0;
    for page in ["CONTRIBUTING.md", "ARCHITECTURE.md"] {
        let text = read(page);
        let is_path = |word: &&str| {
            let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "/._-".contains(c);
            word.chars().all(is_plain)
                && word.split_once('/').is_some_and(|(folder, _)| root().join(folder).is_dir())
        };
        for path in quoted(&text).filter(is_path) {
            assert!(root().join(path).exists(), "{page} names {path}, and there is no such file");
            found += 1;
        }
    }
    assert!(found > 50, "{found} paths");
}

/// The variants of an enum.
fn variants(source: &str, name: &str) -> Vec<String> {
    let start = format!("pub enum {name} {{");
    let inside = source.lines().skip_while(|line| *line != start).skip(1).take_while(|line| *line != "}");
    let first_word = |line: &str| {
        let line = line.strip_prefix("    ").filter(|line| line.starts_with(char::is_uppercase))?;
        Some(line.split(|c: char| !c.is_alphanumeric()).next()?.to_owned())
    };
    inside.filter_map(first_word).collect()
}

/// Every Rust file below a folder, as a path from the root.
fn sources(folder: &Path, into: &mut Vec<String>) {
    for entry in fs::read_dir(folder).expect("a folder") {
        let path = entry.expect("an entry").path();
        if path.is_dir() {
            sources(&path, into);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let path = path.strip_prefix(root()).expect("below the root");
            into.push(path.to_string_lossy().replace('\\', "/"));
        }
    }
}

/// A file that names every kind has to know a new one: the recipe names that file.
#[test]
fn a_recipe_names_every_file_that_knows_all_kinds() {
    let recipes = read("CONTRIBUTING.md");
    let mut files = Vec::new();
    sources(&root().join("crates"), &mut files);
    for (heading, home, name, least) in [
        ("## Add a model", "crates/checker/src/model.rs", "Model", 5),
        ("## Add an operation", "crates/vocabulary/src/operation.rs", "Operation", 5),
        ("## Add a kind of fault", "crates/world/src/fault.rs", "Fault", 4),
    ] {
        let recipe =
            recipes.split("\n## ").find(|part| heading.ends_with(part.lines().next().unwrap_or_default()));
        let recipe = recipe.unwrap_or_else(|| panic!("CONTRIBUTING.md has {heading}"));
        let kinds = variants(&read(home), name);
        assert!(kinds.len() > 10, "{kinds:?}");
        let knows_all = |path: &&String| {
            let text = read(path);
            let is_its_own = text.contains(&format!("impl {name} {{"));
            kinds.iter().all(|kind| {
                text.contains(&format!("{name}::{kind}"))
                    || is_its_own && text.contains(&format!("Self::{kind}"))
            })
        };
        let knowing: Vec<&String> = files.iter().filter(knows_all).collect();
        assert!(knowing.len() >= least, "{name}: {knowing:?}");
        for path in knowing {
            let file = path.rsplit('/').next().expect("a name");
            let is_named = quoted(recipe).any(|word| word == path || word == file);
            assert!(
                is_named,
                "`{heading}` in CONTRIBUTING.md does not name {path}, which knows every {name}"
            );
        }
    }
}
