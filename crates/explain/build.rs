//! Locates `docs/`, from which the crate embeds the glossary.

use std::env;
use std::path::PathBuf;

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let root = embedded_root();
    println!("cargo:rustc-env=ANACHRON_EMBEDDED={}", root.display());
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
