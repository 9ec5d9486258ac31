//! Reads the files that people write by hand, in any encoding that an editor or a shell saves.

use std::fs::File;
use std::io;
use std::path::Path;

use anachron_formats::{Decoder, read_whole};

/// The size of the largest such file.
const MAX_BYTES: u64 = 256 << 20;

/// Reads a file without decoding it.
///
/// # Errors
/// Fails if the file cannot be read, or has more than 256 MiB.
pub fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    read_whole(&file, file.metadata()?.len(), MAX_BYTES)
}

/// Reads a file in UTF-8 or UTF-16, with or without a byte order mark.
///
/// # Errors
/// Fails if the file cannot be read, or is not Unicode text.
pub fn read(path: &Path) -> io::Result<String> {
    String::from_utf8(decode(read_bytes(path)?))
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Converts UTF-16, which Windows PowerShell writes, to UTF-8, and removes a byte order mark. Bytes that cannot be
/// converted are returned unchanged, so the result may not be UTF-8.
pub fn decode(bytes: Vec<u8>) -> Vec<u8> {
    let mut decoder = Decoder::default();
    let Ok(mut text) = decoder.decode(&bytes).map(<[u8]>::to_vec) else { return bytes };
    let Ok(rest) = decoder.finish() else { return bytes };
    text.extend_from_slice(rest);
    text
}
