//! Marks for the outputs that would otherwise look like a user's own files. No reader of the format notices them.
//!
//! | File | Mark |
//! |-|-|
//! | A simulated history | A tab at the end of its first line |
//! | A shrunk cluster file | A comment in its first line |
//! | An image | A comment near its end, with the checksums of the data files that were written beside it |

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use super::Kind;
use super::ownership::Checksum;

/// The first line of a cluster file that shrinking has saved.
pub const SHRUNK_CLUSTER: &str = "# Saved by `anachron cluster --shrink`, which may replace this file.";

/// Returns the start of the comment in an image, which the checksums and `]` follow.
fn image_comment(kind: Kind) -> String {
    format!("Anachron drew {} from the data [", kind.noun())
}

/// The distance from the end of an image within which its comment starts.
const IMAGE_TAIL_BYTES: u64 = 1 << 10;

/// Marks a history in JSON Lines. Any other format is left alone, because a tab might change its meaning.
pub(super) fn mark_simulated(history: &mut Vec<u8>) {
    let Some(end) = history.iter().position(|&byte| byte == b'\n') else { return };
    if history[..end].ends_with(b"}") {
        history.insert(end, b'\t');
    }
}

pub(super) fn is_simulated(first_line: &str) -> bool {
    first_line.ends_with("}\t")
}

/// The format of an image.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[allow(missing_docs)] // the names document the variants
pub enum ImageFormat {
    Svg,
    Pdf,
    Png,
}

impl ImageFormat {
    /// Adds the comment to a complete image.
    pub fn mark(self, image: &mut Vec<u8>, kind: Kind, data: &[Checksum]) {
        let checksums: Vec<&str> = data.iter().map(Checksum::as_str).collect();
        let comment = format!("{}{}]", image_comment(kind), checksums.join(" "));
        let (before, mark): (&[u8], Vec<u8>) = match self {
            // The root element already identifies the image.
            Self::Svg if data.is_empty() => return,
            Self::Svg => (b"</svg>", format!("<!-- {comment} -->\n").into()),
            // Nothing refers to the offset of what follows the table of objects.
            Self::Pdf => (b"startxref", format!("% {comment}\n").into()),
            Self::Png => (b"\0\0\0\0IEND", png_text_chunk(&comment)),
        };
        if let Some(end) = image.windows(before.len()).rposition(|window| window == before) {
            image.splice(end..end, mark);
        }
    }
}

/// Returns a `tEXt` chunk: its length, its type, its data, and the CRC-32 of the last two (PNG specification, section 5.3).
fn png_text_chunk(comment: &str) -> Vec<u8> {
    const REVERSED_POLYNOMIAL: u32 = 0xedb8_8320;
    let data = format!("Comment\0{comment}");
    let length = u32::try_from(data.len()).expect("the comment is short");
    let body = [b"tEXt", data.as_bytes()].concat();

    let mut crc = u32::MAX;
    for &byte in &body {
        crc ^= u32::from(byte);
        for _ in 0..8 {
            crc = (crc >> 1) ^ (REVERSED_POLYNOMIAL * (crc & 1));
        }
    }
    [&length.to_be_bytes(), &*body, &(!crc).to_be_bytes()].concat()
}

/// Returns the checksums in the comment of an image, or `None` if the file has no such comment.
pub fn data_checksums(image: &Path, kind: Kind) -> Option<Vec<Checksum>> {
    // Opening a pipe would block.
    if !image.is_file() {
        return None;
    }
    let mut file = File::open(image).ok()?;
    file.seek(SeekFrom::Start(file.metadata().ok()?.len().saturating_sub(IMAGE_TAIL_BYTES))).ok()?;
    let mut tail = Vec::new();
    file.read_to_end(&mut tail).ok()?;

    let tail = String::from_utf8_lossy(&tail);
    let (checksums, _) = tail.rsplit_once(&image_comment(kind))?.1.split_once(']')?;
    Some(checksums.split_whitespace().map(Checksum::from_hex).collect())
}

/// Reads at most `limit` bytes of a file. Text is converted to UTF-8.
pub(super) fn read_start(path: &Path, limit: u64) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    File::open(path)?.take(limit).read_to_end(&mut start)?;
    Ok(crate::text_file::decode(start))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn png_chunk_has_the_crc_that_zlib_computes() {
        assert_eq!(png_text_chunk("a"), b"\0\0\0\x09tEXtComment\0a\xb3\x9f\xdc\xc8");
    }

    #[test]
    fn only_json_lines_are_marked() {
        for (history, expected) in [("{}\n{}\n", "{}\t\n{}\n"), ("client,f\n", "client,f\n"), ("", "")] {
            let mut bytes = history.as_bytes().to_vec();
            mark_simulated(&mut bytes);
            assert_eq!(bytes, expected.as_bytes());
        }
    }
}
