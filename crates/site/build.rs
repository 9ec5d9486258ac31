//! Locates `docs/`, parts of which the crate embeds, and lists the course's diagrams.

use std::path::{Path, PathBuf};
use std::{env, fs};

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let root = embedded_root();
    println!("cargo:rustc-env=ANACHRON_EMBEDDED={}", root.display());
    write_diagrams(&root.join("docs/course"));
}

/// Returns the directory that contains `docs/`.
///
/// In the repository, `embedded/` holds a symbolic link to it, which `cargo package` replaces with a copy.
/// Git checks out symbolic links as plain files on Windows, where the repository's root is used instead.
fn embedded_root() -> PathBuf {
    // Read at run time, because a path from `env!` would be stale if the checkout moved.
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    let embedded = package.join("embedded");
    if embedded.join("docs").is_dir() { embedded } else { package.join("../..") }
}

/// Writes the list of the SVG files in the course's `figures/` directory, which need not exist, to `OUT_DIR`.
fn write_diagrams(course: &Path) {
    let dir = course.join("figures");
    // Cargo would rerun this script on every build if the watched path were missing.
    println!("cargo:rerun-if-changed={}", if dir.is_dir() { &dir } else { course }.display());
    let mut diagrams = Vec::new();
    for entry in fs::read_dir(&dir).into_iter().flatten() {
        let path = entry.expect("the directory is readable").path();
        if path.extension().is_some_and(|extension| extension == "svg") {
            let name = path.file_name().and_then(|name| name.to_str()).expect("file names are UTF-8");
            diagrams.push((format!("course/figures/{name}"), path.display().to_string()));
        }
    }
    diagrams.sort();
    let item = |(name, path)| format!("({name:?}, include_str!({path:?}))");
    let list = diagrams.into_iter().map(item).collect::<Vec<_>>().join(",\n");
    let out_dir = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    fs::write(Path::new(&out_dir).join("diagrams.rs"), format!("&[{list}]")).expect("OUT_DIR is writable");
}
