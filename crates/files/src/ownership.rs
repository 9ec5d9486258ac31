//! Decides whether an output may replace the file at its path.
//!
//! | Name of the output | It replaces |
//! |-|-|
//! | Given by the user | An earlier output of the same [`Kind`] |
//! | Chosen by Anachron | A file that is exactly as Anachron wrote it |
//!
//! People repeat their commands, so a named output has to replace the previous one. A user does not see a chosen name in the
//! command, and so cannot know that an edit is at risk.

use std::fs;
use std::io;
use std::path::Path;

use super::{Kind, Rejection};
use crate::sha256::sha256;

/// The SHA-256 hash of a file's content, without the carriage returns that Git may add on Windows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Checksum(String);

impl Checksum {
    /// Hashes a file's content, whatever its line ends.
    pub fn of(content: &[u8]) -> Self {
        let content: Vec<u8> = content.iter().copied().filter(|&byte| byte != b'\r').collect();
        Self(sha256(&content))
    }

    pub(super) fn from_hex(hex: &str) -> Self {
        Self(hex.to_owned())
    }

    pub(super) fn as_str(&self) -> &str {
        &self.0
    }
}

/// The existing files that an output may replace.
#[derive(Clone, Debug)]
pub enum Replaces {
    /// None.
    Nothing,
    /// An earlier output of this kind.
    Kind(Kind),
    /// A file with one of these checksums.
    Unedited(Vec<Checksum>),
}

impl Replaces {
    /// Checks that writing to `path`, which is a regular file if it exists, loses nothing of the user's.
    pub(crate) fn check(&self, path: &Path) -> Result<(), Rejection> {
        let length = match fs::metadata(path) {
            Ok(metadata) => metadata.len(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            Err(error) => return Err(Rejection::Inaccessible(error)),
        };
        match self {
            Self::Nothing => Err(Rejection::Inaccessible(io::ErrorKind::AlreadyExists.into())),
            _ if length == 0 => Ok(()),
            Self::Kind(kind) if kind.recognizes(path) => Ok(()),
            Self::Kind(kind) => Err(Rejection::OtherKind(*kind)),
            Self::Unedited(checksums) => {
                let content = fs::read(path).map_err(Rejection::Inaccessible)?;
                if checksums.contains(&Checksum::of(&content)) { Ok(()) } else { Err(Rejection::Edited) }
            }
        }
    }
}
