//! The checksums of files.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anachron_files::sha256::sha256;

use super::{Error, migrate};

/// Returns whether `bytes` matches a recorded checksum.
pub(super) fn matches(recorded: &str, bytes: &[u8]) -> bool {
    migrate::matches_short_checksum(recorded, bytes) || sha256(bytes) == recorded
}

/// Returns the SHA-256 hash of every file under `root`, by relative path.
pub(super) fn hash_directory(root: &Path) -> Result<BTreeMap<String, String>, Error> {
    let mut sums = BTreeMap::new();
    let mut directories = vec![root.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(&directory).map_err(Error::reading(&directory))? {
            let path = entry.map_err(Error::reading(&directory))?.path();
            if path.is_dir() {
                directories.push(path);
            } else {
                let name = path.strip_prefix(root).unwrap_or(&path).to_string_lossy().replace('\\', "/");
                sums.insert(name, sha256(&fs::read(&path).map_err(Error::reading(&path))?));
            }
        }
    }
    Ok(sums)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sha256_agrees_with_the_fips_180_example() {
        let expected = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert!(matches(expected, b"abc") && !matches(expected, b"abd") && !matches(&expected[..32], b"abc"));
    }
}
