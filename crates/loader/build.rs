//! Locates `scenarios/`, and lists the built-in scenarios.
//!
//! Each directory becomes a Rust slice in `OUT_DIR`, so a scenario is added by creating its file. Scenarios are ordered by number and
//! then by name.

use std::path::{Path, PathBuf};
use std::{env, fs};

/// JSON files in `scenarios/` that are not scenarios.
const OTHER_FILES: [&str; 2] = ["schema", "figures"];

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let root = embedded_root();
    println!("cargo:rustc-env=ANACHRON_EMBEDDED={}", root.display());
    for (dir, file) in
        [("", "catalogue.rs"), ("weakenings", "injected_bugs.rs"), ("published", "published.rs")]
    {
        write_scenarios(&root.join("scenarios").join(dir), file);
    }
}

/// Returns the directory that contains `scenarios/`.
///
/// In the repository, `embedded/` holds a symbolic link to it, which `cargo package` replaces with a copy.
/// Git checks out symbolic links as plain files on Windows, where the repository's root is used instead.
fn embedded_root() -> PathBuf {
    // Read at run time, because a path from `env!` would be stale if the checkout moved.
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    let embedded = package.join("embedded");
    if embedded.join("scenarios").is_dir() { embedded } else { package.join("../..") }
}

/// Writes the list of the scenarios in `dir` to `file` in `OUT_DIR`.
fn write_scenarios(dir: &Path, file: &str) {
    println!("cargo:rerun-if-changed={}", dir.display());
    let mut scenarios = Vec::new();
    for entry in fs::read_dir(dir).expect("the directory is readable") {
        let path = entry.expect("the directory is readable").path();
        let id = path.file_stem().and_then(|stem| stem.to_str()).expect("file names are UTF-8").to_owned();
        if path.extension().is_some_and(|extension| extension == "json") && !OTHER_FILES.contains(&&*id) {
            let text = fs::read_to_string(&path).expect("the scenario is readable");
            scenarios.push((scenario_number(&text).unwrap_or(u32::MAX), id, path.display().to_string()));
        }
    }
    scenarios.sort();
    let item = |(_, id, path)| format!("BuiltIn {{ id: {id:?}, text: include_str!({path:?}) }}");
    write_slice(file, scenarios.into_iter().map(item));
}

/// Writes a slice expression to a file in `OUT_DIR`.
fn write_slice(file: &str, items: impl Iterator<Item = String>) {
    let list = format!("&[\n{}\n]", items.collect::<Vec<_>>().join(",\n"));
    let out_dir = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    fs::write(Path::new(&out_dir).join(file), list).expect("OUT_DIR is writable");
}

/// Extracts the `number` field without a JSON parser. The result only determines the order of the scenarios, and a test
/// checks that order against the parsed scenarios.
fn scenario_number(text: &str) -> Option<u32> {
    let line = text.lines().find_map(|line| line.trim().strip_prefix("\"number\":"))?;
    line.trim().trim_end_matches(',').parse().ok()
}
