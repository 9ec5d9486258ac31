//! `anachron new NAME --node LANGUAGE`: starter node programs.

use std::path::{Path, PathBuf};

use crate::args::Language;

/// The files of a node program and the commands that build and test it.
pub(super) struct Node {
    pub(super) files: Vec<(PathBuf, String)>,
    pub(super) commands: Vec<String>,
}

/// Returns the starter program for a language. All of them implement the same single-primary key-value store.
pub(super) fn node(language: Language, name: &Path) -> Node {
    let shown = name.display();
    let (ending, text, commands) = match language {
        Language::Python => (
            "py",
            include_str!("node.py"),
            vec![format!("anachron test -w lin-kv --bin python3 -- {shown}.py")],
        ),
        Language::Javascript => {
            ("js", include_str!("node.js"), vec![format!("anachron test -w lin-kv --bin node -- {shown}.js")])
        }
        Language::Go => {
            let build = format!("go build -o {shown} {shown}.go");
            ("go", include_str!("node.go"), vec![build, format!("anachron test -w lin-kv --bin ./{shown}")])
        }
        Language::Rust => return rust(name),
    };
    Node { files: vec![(name.with_extension(ending), text.to_owned())], commands }
}

/// Returns a Cargo package, because the Rust program depends on `serde_json`.
fn rust(name: &Path) -> Node {
    let package = name.file_name().unwrap_or_default().to_string_lossy();
    let manifest = format!(
        "[package]\nname = \"{package}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n[dependencies]\nserde_json = \"1\"\n\n\
         # Keeps this package out of any enclosing workspace.\n[workspace]\n"
    );
    let shown = name.display();
    Node {
        files: vec![
            (name.join("Cargo.toml"), manifest),
            (name.join("src/main.rs"), include_str!("node.rs").to_owned()),
        ],
        commands: vec![
            format!("cargo build --manifest-path {shown}/Cargo.toml"),
            format!("anachron test -w lin-kv --bin {shown}/target/debug/{package}"),
        ],
    }
}
