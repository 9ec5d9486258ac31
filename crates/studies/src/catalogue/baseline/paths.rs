//! Names scenario files relative to their baseline, so that neither the working directory nor the machine matters.
//!
//! Symbolic links are not resolved, because their targets may differ between machines.

use std::env;
use std::path::{self, Component, Path, PathBuf};

/// Returns the absolute form of a path, without `.` and `..`.
pub(super) fn normalize(path: &Path) -> PathBuf {
    let absolute = path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let mut normal = PathBuf::new();
    for component in absolute.components() {
        if component == Component::ParentDir {
            normal.pop();
        } else {
            normal.push(component);
        }
    }
    through_working_directory(normal)
}

/// Gives the working directory one spelling. The shell's `$PWD` may reach it through a link, but a relative path never does.
fn through_working_directory(path: PathBuf) -> PathBuf {
    let Ok(working) = env::current_dir() else { return path };
    let Ok(target) = working.canonicalize() else { return path };
    let alias = path.ancestors().find(|ancestor| ancestor.canonicalize().is_ok_and(|other| other == target));
    match alias.and_then(|alias| path.strip_prefix(alias).ok()) {
        Some(rest) => working.join(rest),
        None => path,
    }
}

/// Returns the path from the directory of `baseline` to `file`, with forward slashes.
pub(super) fn relative(file: &Path, baseline: &Path) -> String {
    let file = normalize(file);
    for (depth, directory) in normalize(baseline).ancestors().skip(1).enumerate() {
        if let Ok(rest) = file.strip_prefix(directory) {
            let names: Vec<_> = rest.iter().map(|name| name.to_string_lossy()).collect();
            return "../".repeat(depth) + &names.join("/");
        }
    }
    // The two are on different drives.
    file.display().to_string()
}

/// Returns the file for which [`relative`] has returned this path.
pub(super) fn resolve(relative: &str, baseline: &Path) -> PathBuf {
    normalize(&baseline.with_file_name(relative))
}
