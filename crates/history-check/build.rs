//! Locates the Python package, whose server for models the crate embeds.

use std::path::Path;

fn main() {
    println!("cargo:rerun-if-changed=build.rs");
    // `cargo package` replaces the symbolic link with a copy. On Windows, Git checks it out as a plain file.
    let directory = if Path::new("embedded/python").is_dir() { "embedded/python" } else { "../../python" };
    println!("cargo:rustc-env=ANACHRON_PYTHON_SOURCES={directory}");
}
