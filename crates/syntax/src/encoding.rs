//! Decodes a file to UTF-8. The input may be gzip-compressed, and encoded in UTF-8, UTF-16 or UTF-32.
//!
//! ```
//! use anachron_syntax::encoding::Decoder;
//!
//! let utf16 = [0xff, 0xfe, b'{', 0, b'}', 0]; // `{}` in UTF-16LE with a byte order mark
//! assert_eq!(Decoder::default().decode(&utf16)?, b"{}");
//! # Ok::<(), anachron_syntax::error::ParseError>(())
//! ```
//!
//! The encoding is detected from a byte order mark, or from the zero bytes that pad ASCII characters in
//! UTF-16 and UTF-32. [`Decoder`] passes UTF-8 through without validating it.

use std::borrow::Cow;
use std::io::{self, Read};

use super::error::{ParseError, ParseResult, RawError, binary_format_error, not_utf8};
use super::gzip::Decompressor;

/// The number of input bytes to decode at a time.
const CHUNK_SIZE: usize = 1 << 15;
/// The number of input bytes to decode at a time for a block. Compressed data can expand a thousandfold, and overfill it.
const BLOCK_CHUNK_SIZE: usize = 512;
/// The number of leading bytes from which the encoding is detected.
const DETECTION_LEN: usize = 4;

/// The decoded contents of a file.
#[allow(missing_docs)] // the names document the fields
pub struct Text<'a> {
    pub text: Cow<'a, str>,
    /// Whether the file is a truncated gzip stream.
    pub truncated: bool,
}

/// Decodes an entire file. Uncompressed UTF-8 is borrowed, not copied.
pub fn decode_file(bytes: &[u8]) -> Result<Text<'_>, ParseError> {
    decode_verbatim(bytes).map(|file| Text { text: remove_inner_marks(file.text), ..file })
}

/// Removes the byte order marks at the starts of lines, which concatenating files leaves behind.
pub fn remove_inner_marks(text: Cow<'_, str>) -> Cow<'_, str> {
    const MARK: char = '\u{feff}';
    if text.is_ascii() || !text.contains(MARK) {
        return text;
    }
    text.split_inclusive(['\n', '\r']).map(|line| line.trim_start_matches(MARK)).collect::<String>().into()
}

/// Reads a whole input of about `length` bytes. One that starts with zeros is no text, so its start is enough for an error.
///
/// # Errors
/// Fails with `FileTooLarge` if it has more than `limit` bytes.
pub fn read_whole(mut input: impl Read, length: u64, limit: u64) -> io::Result<Vec<u8>> {
    const START_BYTES: u64 = 64;
    let too_large = || {
        io::Error::new(io::ErrorKind::FileTooLarge, format!("it exceeds the limit of {} MiB", limit >> 20))
    };
    let mut bytes = Vec::new();
    input.by_ref().take(START_BYTES).read_to_end(&mut bytes)?;
    if bytes.iter().all(|&byte| byte == 0) {
        return Ok(bytes);
    }
    if length > limit {
        return Err(too_large());
    }

    bytes.try_reserve_exact(usize::try_from(length).unwrap_or(usize::MAX))?;
    input.take(limit).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit { Err(too_large()) } else { Ok(bytes) }
}

fn decode_verbatim(bytes: &[u8]) -> Result<Text<'_>, ParseError> {
    if let Some(error) = binary_format_error(bytes) {
        return Err(error);
    }
    let encoding = Encoding::detect(bytes);
    if encoding.unit_size == 1 && !bytes.starts_with(&super::gzip::MAGIC) {
        let bytes = &bytes[encoding.bom_len..];
        return match std::str::from_utf8(bytes) {
            Ok(text) => Ok(Text { text: Cow::Borrowed(text), truncated: false }),
            Err(error) => Err(not_utf8(bytes, error.valid_up_to())),
        };
    }
    let mut decoder = Decoder::default();
    let mut out = Vec::new();
    let result = bytes.chunks(CHUNK_SIZE).try_for_each(|chunk| decoder.feed(chunk, &mut out));
    let truncated = result.and_then(|()| decoder.flush(&mut out));
    let text = String::from_utf8(out);
    match (truncated, text) {
        (Ok(truncated), Ok(text)) => Ok(Text { text: Cow::Owned(text), truncated }),
        (Err(error), text) => Err(error.locate(&text.unwrap_or_default())),
        (Ok(truncated), Err(error)) => {
            let (valid_len, mid_character) =
                (error.utf8_error().valid_up_to(), error.utf8_error().error_len().is_none());
            let mut out = error.into_bytes();
            if !(truncated && mid_character) {
                return Err(not_utf8(&out, valid_len));
            }
            out.truncate(valid_len);
            let text = String::from_utf8(out).expect("the prefix before the first invalid byte is UTF-8");
            Ok(Text { text: Cow::Owned(text), truncated })
        }
    }
}

/// An incremental decoder that converts a byte stream to UTF-8.
#[derive(Default)]
pub struct Decoder {
    decompressor: Decompressor,
    /// The encoding, once it has been detected.
    encoding: Option<Encoding>,
    /// Bytes that cannot be decoded yet: the start of the stream, or an incomplete character.
    pending: Vec<u8>,
    /// The output for the current chunk.
    out: Vec<u8>,
    is_truncated: bool,
}

impl Decoder {
    /// Decodes the next chunk and returns the newly decoded text. Output may be delayed until the first four
    /// bytes have arrived.
    ///
    /// # Errors
    /// If the input is corrupt. The error has no meaningful position.
    pub fn decode(&mut self, chunk: &[u8]) -> Result<&[u8], ParseError> {
        let mut out = std::mem::take(&mut self.out);
        out.clear();
        let result = self.feed(chunk, &mut out);
        self.out = out;
        result.map_err(|error| error.locate(""))?;
        Ok(&self.out)
    }

    /// Ends the stream and returns any buffered text. A truncated gzip stream is not an error.
    ///
    /// # Errors
    /// If the remaining input is corrupt, or if UTF-16 or UTF-32 text ends in the middle of a character.
    pub fn finish(&mut self) -> Result<&[u8], ParseError> {
        let mut out = Vec::new();
        let result = self.flush(&mut out);
        self.out = out;
        self.is_truncated = result.map_err(|error| error.locate(""))?;
        Ok(&self.out)
    }

    /// Returns whether [`finish`](Self::finish) has found a gzip stream to be truncated.
    pub fn is_truncated(&self) -> bool {
        self.is_truncated
    }

    /// Appends at least `length` bytes of text to `out`, unless the input ends first. Returns whether it has ended, or
    /// `None` if it is unreadable, corrupt or truncated.
    pub fn read_block(&mut self, input: &mut dyn Read, length: usize, out: &mut Vec<u8>) -> Option<bool> {
        let end = out.len() + length;
        let mut chunk = Vec::new();
        while out.len() < end {
            let missing = end - out.len();
            let count = if self.is_plain() {
                input.take(missing as u64).read_to_end(out).ok()?
            } else {
                chunk.clear();
                input.take(missing.min(BLOCK_CHUNK_SIZE) as u64).read_to_end(&mut chunk).ok()?;
                self.feed(&chunk, out).ok()?;
                chunk.len()
            };
            if count == 0 {
                let is_truncated = self.flush(out).ok()?;
                return if is_truncated { None } else { Some(true) };
            }
        }
        Some(false)
    }

    /// Returns whether the rest of the input is known to be uncompressed UTF-8.
    fn is_plain(&self) -> bool {
        matches!(self.decompressor, Decompressor::Uncompressed)
            && self.encoding.is_some_and(|encoding| encoding.unit_size == 1)
    }

    fn feed(&mut self, chunk: &[u8], out: &mut Vec<u8>) -> ParseResult<()> {
        if self.is_plain() {
            out.extend_from_slice(chunk);
            return Ok(());
        }
        self.decompressor.feed(chunk, &mut self.pending)?;
        if self.encoding.is_none() && self.pending.len() < DETECTION_LEN {
            return Ok(());
        }
        self.transcode(out)
    }

    /// Flushes buffered input. Returns whether a compressed stream was truncated.
    fn flush(&mut self, out: &mut Vec<u8>) -> ParseResult<bool> {
        let truncated = self.decompressor.finish(&mut self.pending)?;
        self.transcode(out)?;
        if !self.pending.is_empty() && !truncated {
            return Err(RawError::expected(usize::MAX, "a complete character").found("the end of the file"));
        }
        Ok(truncated)
    }

    /// Converts the complete characters in `pending` and appends them to `out`.
    fn transcode(&mut self, out: &mut Vec<u8>) -> ParseResult<()> {
        let mut start = 0;
        let encoding = *self.encoding.get_or_insert_with(|| {
            let encoding = Encoding::detect(&self.pending);
            start = encoding.bom_len;
            encoding
        });
        let rest = &self.pending[start..];
        let consumed = match encoding.unit_size {
            1 => {
                out.extend_from_slice(rest);
                rest.len()
            }
            2 => encoding.decode_utf16(rest, out)?,
            _ => encoding.decode_utf32(rest, out)?,
        };
        self.pending.drain(..start + consumed);
        Ok(())
    }
}

/// A Unicode encoding and the length of its byte order mark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Encoding {
    /// The size of a code unit in bytes: 1 for UTF-8, 2 for UTF-16, 4 for UTF-32.
    unit_size: usize,
    is_big_endian: bool,
    /// The length of the byte order mark, or 0 if there is none.
    bom_len: usize,
}

impl Encoding {
    /// Detects the encoding from the first bytes of the text.
    fn detect(start: &[u8]) -> Self {
        let (unit_size, is_big_endian, bom_len) = match start {
            [0xff, 0xfe, 0, 0, ..] => (4, false, 4),
            [0, 0, 0xfe, 0xff, ..] => (4, true, 4),
            [0xff, 0xfe, ..] => (2, false, 2),
            [0xfe, 0xff, ..] => (2, true, 2),
            [0xef, 0xbb, 0xbf, ..] => (1, false, 3),
            [1..=0x7f, 0, 0, 0, ..] => (4, false, 0),
            [0, 0, 0, 1..=0x7f, ..] => (4, true, 0),
            [1..=0x7f, 0, 1..=0x7f, 0, ..] => (2, false, 0),
            [0, 1..=0x7f, 0, 1..=0x7f, ..] => (2, true, 0),
            _ => (1, false, 0),
        };
        Self { unit_size, is_big_endian, bom_len }
    }

    /// Appends the complete characters to `out` and returns the number of input bytes consumed.
    fn decode_utf16(self, text: &[u8], out: &mut Vec<u8>) -> ParseResult<usize> {
        let unit = |pair: &[u8]| {
            let pair = [pair[0], pair[1]];
            if self.is_big_endian { u16::from_be_bytes(pair) } else { u16::from_le_bytes(pair) }
        };
        let mut consumed = text.len() & !1;
        // Hold back a high surrogate until its low surrogate arrives.
        if consumed >= 2 && (0xd800..0xdc00).contains(&unit(&text[consumed - 2..])) {
            consumed -= 2;
        }
        for c in char::decode_utf16(text[..consumed].chunks_exact(2).map(unit)) {
            push_char(c.ok(), "UTF-16", out)?;
        }
        Ok(consumed)
    }

    fn decode_utf32(self, text: &[u8], out: &mut Vec<u8>) -> ParseResult<usize> {
        for unit in text.chunks_exact(4) {
            let unit = unit.try_into().expect("four bytes");
            let code = if self.is_big_endian { u32::from_be_bytes(unit) } else { u32::from_le_bytes(unit) };
            push_char(char::from_u32(code), "UTF-32", out)?;
        }
        Ok(text.len() & !3)
    }
}

fn push_char(c: Option<char>, encoding: &str, out: &mut Vec<u8>) -> ParseResult<()> {
    let invalid =
        || RawError::expected(usize::MAX, format!("{encoding} text")).found("an invalid byte sequence");
    out.extend_from_slice(c.ok_or_else(invalid)?.encode_utf8(&mut [0; 4]).as_bytes());
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    const TEXT: &str = "{\"client\":\"हिन्दी\",\"arg\":\"😀\"}\n";

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        encoder.write_all(bytes).expect("writing to a Vec cannot fail");
        encoder.finish().expect("writing to a Vec cannot fail")
    }

    /// Returns `TEXT` in every encoding, with and without a byte order mark and compression.
    fn encoded() -> Vec<(String, Vec<u8>)> {
        let mut all = Vec::new();
        for bom in ["\u{feff}", ""] {
            let text = format!("{bom}{TEXT}");
            all.push((format!("UTF-8 {bom:?}"), text.clone().into_bytes()));
            all.push((format!("UTF-16LE {bom:?}"), text.encode_utf16().flat_map(u16::to_le_bytes).collect()));
            all.push((format!("UTF-16BE {bom:?}"), text.encode_utf16().flat_map(u16::to_be_bytes).collect()));
            all.push((
                format!("UTF-32LE {bom:?}"),
                text.chars().flat_map(|c| u32::from(c).to_le_bytes()).collect(),
            ));
            all.push((
                format!("UTF-32BE {bom:?}"),
                text.chars().flat_map(|c| u32::from(c).to_be_bytes()).collect(),
            ));
        }
        let gzipped: Vec<_> =
            all.iter().map(|(name, bytes)| (format!("{name}, gzipped"), gzip(bytes))).collect();
        all.extend(gzipped);
        all
    }

    #[test]
    fn decodes_every_encoding_with_any_chunk_size() {
        for (name, bytes) in encoded() {
            let file = decode_file(&bytes).unwrap_or_else(|error| panic!("{name}: {error}"));
            assert_eq!((&*file.text, file.truncated), (TEXT, false), "{name}");
            for length in 1..7 {
                let mut decoder = Decoder::default();
                let mut text = Vec::new();
                for chunk in bytes.chunks(length) {
                    text.extend_from_slice(decoder.decode(chunk).expect("a valid chunk"));
                }
                text.extend_from_slice(decoder.finish().expect("a complete stream"));
                assert_eq!(String::from_utf8(text).expect("UTF-8"), TEXT, "{name} in chunks of {length}");
            }
        }
    }

    #[test]
    fn truncated_gzip_yields_prefix() {
        let text: String = (0..5_000_u64)
            .flat_map(|n| [n.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_string(), "é\n".to_owned()])
            .collect();
        let compressed = gzip(text.as_bytes());
        for end in [compressed.len() / 2, compressed.len() - 9, compressed.len() - 1] {
            let decoded = decode_file(&compressed[..end]).expect("a decodable prefix");
            assert!(decoded.truncated && text.starts_with(&*decoded.text), "truncated at {end}");
            assert!(decoded.text.len() > text.len() / 3, "{} of {}", decoded.text.len(), text.len());
        }
    }

    #[test]
    fn decodes_concatenated_gzip_members() {
        let both = [gzip(b"one\n"), gzip(b"two\n")].concat();
        assert_eq!(decode_file(&both).expect("two valid gzip members").text, "one\ntwo\n");
    }

    #[test]
    fn rejects_decompression_bomb() {
        let bomb = gzip(&vec![b' '; 100 << 20]);
        let error = decode_file(&bomb)
            .map(|decoded| decoded.text.len())
            .expect_err("the compression ratio is too high")
            .to_string();
        assert!(
            error.contains("expected a gzip file with a plausible compression ratio, found 8"),
            "{error}"
        );
    }

    #[test]
    fn rejects_corrupt_input() {
        let mut corrupt = gzip(TEXT.as_bytes());
        let middle = corrupt.len() / 2;
        corrupt[middle] ^= 0x55;
        assert!(decode_file(&corrupt).is_err_and(|error| error.to_string().contains("gzip")));
        for (bytes, expected) in [
            (&b"\xff\xfe{\x00\x00\xdc"[..], "expected UTF-16 text"),
            (b"\xff\xfe{\x00}", "expected a complete character"),
            (b"\xff\xfe\x00\x00\x00\x00\x11\x00", "expected UTF-32 text"),
        ] {
            let error =
                decode_file(bytes).map(|decoded| decoded.text.into_owned()).expect_err(expected).to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
