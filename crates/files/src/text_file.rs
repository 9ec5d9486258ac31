//! Reads the files that people write by hand, in any encoding that an editor or a shell saves.

use std::path::Path;
use std::{fs, io};

use anachron_formats::Decoder;

/// Reads a file in UTF-8 or UTF-16, with or without a byte order mark.
///
/// # Errors
/// Fails if the file cannot be read, or is not Unicode text.
pub fn read(path: &Path) -> io::Result<String> {
    String::from_utf8(decode(fs::read(path)?))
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
