//! Lists the modules of the Python package, which a cluster's client imports.

use std::path::{Path, PathBuf};
use std::{env, fs};

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    let root = embedded_root();
    write_python_package(&root.join("python"));
}

/// Returns the directory that contains `python/`.
///
/// In the repository, `embedded/` holds a symbolic link to it, which `cargo package` replaces with a copy.
/// Git checks out symbolic links as plain files on Windows, where the repository's root is used instead.
fn embedded_root() -> PathBuf {
    // Read at run time, because a path from `env!` would be stale if the checkout moved.
    let package = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets CARGO_MANIFEST_DIR"));
    let embedded = package.join("embedded");
    if embedded.join("python").is_dir() { embedded } else { package.join("../..") }
}

/// Writes the list of the Python package's modules, with their contents, to `OUT_DIR`.
fn write_python_package(root: &Path) {
    let mut modules = Vec::new();
    for package in ["anachron", "anachron/_lab"] {
        for entry in fs::read_dir(root.join(package)).expect("the directory is readable") {
            let path = entry.expect("the directory is readable").path();
            if let Some(name) =
                path.file_name().filter(|_| path.extension().is_some_and(|extension| extension == "py"))
            {
                // Watching the directory would rebuild the crate whenever Python writes its bytecode cache. A new module
                // is noticed through the change to the module that imports it.
                println!("cargo:rerun-if-changed={}", path.display());
                let name = format!("{package}/{}", name.display());
                modules.push(format!("({name:?}, include_str!({:?})),\n", path.display().to_string()));
            }
        }
    }
    modules.sort();
    let out_dir = env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    fs::write(Path::new(&out_dir).join("python.rs"), format!("&[\n{}]", modules.concat()))
        .expect("OUT_DIR is writable");
}
