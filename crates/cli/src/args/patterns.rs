//! Expands patterns in lists of files, which the shells of Windows leave to each program.

use std::path::{Path, PathBuf};

use super::Command;

/// Replaces each pattern among a command's files with the paths that match it. Other arguments are left alone, because
/// PowerShell offers no way to keep a `*` from being expanded.
pub(super) fn expand_files(command: &mut Command) {
    match command {
        Command::Check(args) => expand(&mut args.files),
        Command::Merge(args) => expand(&mut args.files),
        Command::Catalogue(args) => expand(&mut args.filter),
        _ => {}
    }
}

/// A pattern that matches nothing stays, as in a POSIX shell.
fn expand<T: AsRef<Path> + From<PathBuf>>(files: &mut Vec<T>) {
    for file in std::mem::take(files) {
        match find_matches(file.as_ref()) {
            Some(paths) if !paths.is_empty() => files.extend(paths.into_iter().map(T::from)),
            _ => files.push(file),
        }
    }
}

/// Only `*` and `?` are special, because no file name can contain them. Brackets are ordinary characters.
fn find_matches(pattern: &Path) -> Option<Vec<PathBuf>> {
    let pattern = pattern.to_str().filter(|pattern| pattern.contains(['*', '?']))?.replace('[', "[[]");
    let options = glob::MatchOptions { case_sensitive: false, ..glob::MatchOptions::new() };
    // An unreadable directory leaves the pattern in place, so that the command fails instead of skipping files.
    glob::glob_with(&pattern, options).ok()?.collect::<Result<_, _>>().ok()
}
