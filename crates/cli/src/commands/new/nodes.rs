//! Starter node programs for `anachron new --node`.

use std::path::{Path, PathBuf};

use crate::args::Language;

/// The files of a node program and the commands that build and test it.
pub(super) struct StarterProgram {
    pub(super) files: Vec<(PathBuf, String)>,
    pub(super) commands: Vec<String>,
}

/// Returns the starter program for a language. All of them implement the same single-primary key-value store.
pub(super) fn starter_program(language: Language, name: &Path) -> StarterProgram {
    let path = name.display();
    let (extension, text, commands) = match language {
        Language::Python => (
            "py",
            include_str!("node.py"),
            vec![format!("anachron test -w lin-kv --bin python3 -- {path}.py")],
        ),
        Language::Javascript => {
            ("js", include_str!("node.js"), vec![format!("anachron test -w lin-kv --bin node -- {path}.js")])
        }
        Language::Go => {
            let build = format!("go build -o {path} {path}.go");
            let prefix = if name.has_root() { "" } else { "./" };
            let test = format!("anachron test -w lin-kv --bin {prefix}{path}");
            ("go", include_str!("node.go"), vec![build, test])
        }
        Language::Rust => return rust_package(name),
    };
    StarterProgram { files: vec![(name.with_extension(extension), text.to_owned())], commands }
}

/// Returns the Rust starter program. It is a Cargo package, not a single file, because it depends on `serde_json`.
fn rust_package(name: &Path) -> StarterProgram {
    let package = name.file_name().unwrap_or_default().to_string_lossy();
    let manifest = format!(
        "[package]\nname = \"{package}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n[dependencies]\nserde_json = \"1\"\n\n\
         # Keeps this package out of any enclosing workspace.\n[workspace]\n"
    );
    let path = name.display();
    StarterProgram {
        files: vec![
            (name.join("Cargo.toml"), manifest),
            (name.join("src/main.rs"), include_str!("node.rs").to_owned()),
        ],
        commands: vec![
            format!("cargo build --manifest-path {path}/Cargo.toml"),
            format!("anachron test -w lin-kv --bin {path}/target/debug/{package}"),
        ],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn go_command_prefixes_only_relative_paths() {
        for (name, binary) in [("x", "./x"), ("/tmp/x", "/tmp/x")] {
            let commands = starter_program(Language::Go, Path::new(name)).commands;
            assert_eq!(commands[1], format!("anachron test -w lin-kv --bin {binary}"));
        }
    }
}
