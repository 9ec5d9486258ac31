//! Tests that the verifier in `proof` does not depend on the code that produces certificates.

use std::fs;
use std::path::{Path, PathBuf};

/// The only items of the crate that the verifier may use: the options and the verdict types.
const ALLOWED_IMPORTS: [&str; 5] = ["CheckOptions", "Model", "SubhistoryVerdict", "Verdict", "proof"];

fn files(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).expect("a source directory").map(|entry| entry.expect("an entry").path());
    entries.flat_map(|path| if path.is_dir() { files(&path) } else { vec![path] }).collect()
}

/// Returns the first path segment of each `crate::` import, as in
/// `use crate::{Model, proof::Counterexample};`.
fn crate_imports(text: &str) -> Vec<String> {
    let uses = text.match_indices("crate::").map(|(at, path)| &text[at + path.len()..]);
    uses.flat_map(|rest| {
        let names = match rest.strip_prefix('{') {
            Some(list) => list.split('}').next().unwrap_or_default(),
            None => rest.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default(),
        };
        let first_segment = |name: &str| name.trim().split("::").next().unwrap_or_default().to_owned();
        names.split(',').map(first_segment).filter(|name| !name.is_empty()).collect::<Vec<_>>()
    })
    .collect()
}

#[test]
fn verifier_is_independent_of_checker() {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let files = files(&source.join("proof")).into_iter().chain([source.join("proof.rs")]);
    let mut imports = 0;
    for file in files {
        let text = fs::read_to_string(&file).expect("source text");
        // Ignore links in comments.
        let lines = text.lines().filter(|line| !line.trim_start().starts_with("//"));
        let code = lines.collect::<Vec<_>>().join("\n");
        for name in crate_imports(&code) {
            imports += 1;
            assert!(ALLOWED_IMPORTS.contains(&name.as_str()), "{} uses crate::{name}", file.display());
        }
    }
    assert!(imports > 10, "{imports} imports found; check the source directory");
}
