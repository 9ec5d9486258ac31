//! Names the build that runs a sweep.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use anachron_files::sha256::sha256;

/// The length of the start of an executable in which linkers put its unique identifier.
const HEADER_BYTES: u64 = 1 << 16;

/// The number of hexadecimal digits that are kept of a commit or a hash.
const DIGITS: usize = 12;

/// Returns the version, followed by the commit if it is known. A custom strategy is part of neither, so the executable identifies it.
pub(super) fn build_id(commit: Option<&str>, has_custom_strategy: bool) -> String {
    let executable = if has_custom_strategy { executable_hash() } else { None };
    let hashes = commit.into_iter().chain(executable.as_deref());
    hashes.fold(env!("CARGO_PKG_VERSION").to_owned(), |id, hash| format!("{id}+{hash:.DIGITS$}"))
}

/// Returns whether a file was last written after the running executable was.
pub(super) fn is_newer_than_executable(path: &Path) -> bool {
    let modified = |path: &Path| path.metadata().and_then(|metadata| metadata.modified()).ok();
    let built = std::env::current_exe().ok().and_then(|executable| modified(&executable));
    built.zip(modified(path)).is_some_and(|(built, written)| built < written)
}

/// Hashes only the header and the length, because an unoptimized executable would take seconds to hash itself in full.
fn executable_hash() -> Option<String> {
    let file = File::open(std::env::current_exe().ok()?).ok()?;
    let mut bytes = file.metadata().ok()?.len().to_le_bytes().to_vec();
    file.take(HEADER_BYTES).read_to_end(&mut bytes).ok()?;
    Some(sha256(&bytes))
}
