//! Turns the bytes of a file into UTF-8 text, whether they are packed with gzip or written in UTF-16 or UTF-32.
//!
//! ```
//! use anachron_history::Decoder;
//!
//! let windows = [0xff, 0xfe, b'{', 0, b'}', 0]; // `{}` as Windows saves it
//! assert_eq!(Decoder::default().decode(&windows)?, b"{}");
//! # Ok::<(), anachron_history::ParseError>(())
//! ```
//!
//! The first bytes tell how text is written: a byte-order mark, or the zeros that UTF-16 and UTF-32 have beside plain
//! characters. Text in UTF-8 is passed on as it is; whether it is valid is left to its reader.

use std::borrow::Cow;

use super::error::{Fault, Read, known_binary, not_utf8};
use super::gzip::Unpacker;
use crate::ParseError;

/// How much of a file is decoded at a time, if it has to be.
const PIECE: usize = 1 << 15;
/// How many bytes tell how text is written.
const MARK: usize = 4;

/// Text of a whole file.
pub(super) struct Text<'a> {
    pub(super) text: Cow<'a, str>,
    /// True if the file was packed and ends in the middle.
    pub(super) was_cut: bool,
}

/// Reads the text of a whole file. Only text that has to be changed is copied.
pub(super) fn read(bytes: &[u8]) -> Result<Text<'_>, ParseError> {
    if let Some(error) = known_binary(bytes) {
        return Err(error);
    }
    let width = Width::of(bytes);
    if width.bytes == 1 && !bytes.starts_with(&super::gzip::MAGIC) {
        let bytes = &bytes[width.mark..];
        return match std::str::from_utf8(bytes) {
            Ok(text) => Ok(Text { text: Cow::Borrowed(text), was_cut: false }),
            Err(wrong) => Err(not_utf8(bytes, wrong.valid_up_to())),
        };
    }
    let mut decoder = Decoder::default();
    let mut out = Vec::new();
    let taken = bytes.chunks(PIECE).try_for_each(|piece| decoder.take(piece, &mut out));
    let was_cut = taken.and_then(|()| decoder.end(&mut out));
    let text = String::from_utf8(out);
    match (was_cut, text) {
        (Ok(was_cut), Ok(text)) => Ok(Text { text: Cow::Owned(text), was_cut }),
        (Err(fault), text) => Err(fault.locate(&text.unwrap_or_default())),
        (Ok(was_cut), Err(wrong)) => {
            let (valid, in_a_character) =
                (wrong.utf8_error().valid_up_to(), wrong.utf8_error().error_len().is_none());
            let mut out = wrong.into_bytes();
            if !(was_cut && in_a_character) {
                return Err(not_utf8(&out, valid));
            }
            out.truncate(valid);
            let text = String::from_utf8(out).expect("what comes before the first wrong byte is UTF-8");
            Ok(Text { text: Cow::Owned(text), was_cut })
        }
    }
}

/// Turns the bytes of a stream into UTF-8 text, piece by piece.
#[derive(Default)]
pub struct Decoder {
    unpacker: Unpacker,
    /// How the text is written, once that is known.
    width: Option<Width>,
    /// Bytes that wait for more: the first ones, or part of a character.
    rest: Vec<u8>,
    /// The text of the piece at hand.
    out: Vec<u8>,
}

impl Decoder {
    /// The text that the next bytes of the stream add. The first three may wait for the fourth.
    ///
    /// # Errors
    /// When the bytes are damaged; the place is not told.
    pub fn decode(&mut self, piece: &[u8]) -> Result<&[u8], ParseError> {
        let mut out = std::mem::take(&mut self.out);
        out.clear();
        let taken = self.take(piece, &mut out);
        self.out = out;
        taken.map_err(|fault| fault.locate(""))?;
        Ok(&self.out)
    }

    /// The text that was still waiting when the stream ended.
    ///
    /// # Errors
    /// When the stream ended within a character.
    pub fn finish(&mut self) -> Result<&[u8], ParseError> {
        let mut out = Vec::new();
        let ended = self.end(&mut out);
        self.out = out;
        ended.map_err(|fault| fault.locate(""))?;
        Ok(&self.out)
    }

    fn take(&mut self, piece: &[u8], out: &mut Vec<u8>) -> Read<()> {
        if let (Unpacker::Plain, Some(Width { bytes: 1, .. })) = (&self.unpacker, self.width) {
            out.extend_from_slice(piece);
            return Ok(());
        }
        self.unpacker.take(piece, &mut self.rest)?;
        if self.width.is_none() && self.rest.len() < MARK {
            return Ok(());
        }
        self.write(out)
    }

    /// Returns whether a packed stream was cut off in the middle.
    fn end(&mut self, out: &mut Vec<u8>) -> Read<bool> {
        let was_cut = self.unpacker.end(&mut self.rest)?;
        self.write(out)?;
        if !self.rest.is_empty() && !was_cut {
            return Err(Fault::expected(usize::MAX, "a complete character").found("the end of the file"));
        }
        Ok(was_cut)
    }

    /// Writes the characters that are whole.
    fn write(&mut self, out: &mut Vec<u8>) -> Read<()> {
        let mut start = 0;
        let width = *self.width.get_or_insert_with(|| {
            let width = Width::of(&self.rest);
            start = width.mark;
            width
        });
        let rest = &self.rest[start..];
        let whole = match width.bytes {
            1 => {
                out.extend_from_slice(rest);
                rest.len()
            }
            2 => width.write_utf_16(rest, out)?,
            _ => width.write_utf_32(rest, out)?,
        };
        self.rest.drain(..start + whole);
        Ok(())
    }
}

/// How text is written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Width {
    /// Bytes in a unit: 1 for UTF-8, 2 for UTF-16, 4 for UTF-32.
    bytes: usize,
    is_big_endian: bool,
    /// How many bytes the byte-order mark takes.
    mark: usize,
}

impl Width {
    /// How text that starts so is written.
    fn of(start: &[u8]) -> Self {
        let (bytes, is_big_endian, mark) = match start {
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
        Self { bytes, is_big_endian, mark }
    }

    /// Writes the whole characters and returns how many bytes they took.
    fn write_utf_16(self, text: &[u8], out: &mut Vec<u8>) -> Read<usize> {
        let unit = |pair: &[u8]| {
            let pair = [pair[0], pair[1]];
            if self.is_big_endian { u16::from_be_bytes(pair) } else { u16::from_le_bytes(pair) }
        };
        let mut whole = text.len() & !1;
        // The first half of a surrogate pair waits for the second.
        if whole >= 2 && (0xd800..0xdc00).contains(&unit(&text[whole - 2..])) {
            whole -= 2;
        }
        for c in char::decode_utf16(text[..whole].chunks_exact(2).map(unit)) {
            push(c.ok(), "UTF-16", out)?;
        }
        Ok(whole)
    }

    fn write_utf_32(self, text: &[u8], out: &mut Vec<u8>) -> Read<usize> {
        for four in text.chunks_exact(4) {
            let four = four.try_into().expect("four bytes");
            let code = if self.is_big_endian { u32::from_be_bytes(four) } else { u32::from_le_bytes(four) };
            push(char::from_u32(code), "UTF-32", out)?;
        }
        Ok(text.len() & !3)
    }
}

fn push(c: Option<char>, encoding: &str, out: &mut Vec<u8>) -> Read<()> {
    let wrong = || Fault::expected(usize::MAX, format!("{encoding} text")).found("an invalid byte sequence");
    out.extend_from_slice(c.ok_or_else(wrong)?.encode_utf8(&mut [0; 4]).as_bytes());
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;

    const TEXT: &str = "{\"client\":\"हिन्दी\",\"arg\":\"😀\"}\n";

    fn packed(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        encoder.write_all(bytes).expect("memory takes everything");
        encoder.finish().expect("memory takes everything")
    }

    /// The text in every encoding, with a byte-order mark and without.
    fn encoded() -> Vec<(String, Vec<u8>)> {
        let mut all = Vec::new();
        for mark in ["\u{feff}", ""] {
            let text = format!("{mark}{TEXT}");
            all.push((format!("UTF-8 {mark:?}"), text.clone().into_bytes()));
            all.push((
                format!("UTF-16LE {mark:?}"),
                text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            ));
            all.push((
                format!("UTF-16BE {mark:?}"),
                text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            ));
            all.push((
                format!("UTF-32LE {mark:?}"),
                text.chars().flat_map(|c| u32::from(c).to_le_bytes()).collect(),
            ));
            all.push((
                format!("UTF-32BE {mark:?}"),
                text.chars().flat_map(|c| u32::from(c).to_be_bytes()).collect(),
            ));
        }
        let gzipped: Vec<_> =
            all.iter().map(|(name, bytes)| (format!("{name}, packed"), packed(bytes))).collect();
        all.extend(gzipped);
        all
    }

    #[test]
    fn every_encoding_gives_the_text_whole_and_in_pieces() {
        for (name, bytes) in encoded() {
            let read = read(&bytes).unwrap_or_else(|error| panic!("{name}: {error}"));
            assert_eq!((&*read.text, read.was_cut), (TEXT, false), "{name}");
            for length in 1..7 {
                let mut decoder = Decoder::default();
                let mut text = Vec::new();
                for piece in bytes.chunks(length) {
                    text.extend_from_slice(decoder.decode(piece).expect("a piece"));
                }
                text.extend_from_slice(decoder.finish().expect("the end"));
                assert_eq!(String::from_utf8(text).expect("UTF-8"), TEXT, "{name} in pieces of {length}");
            }
        }
    }

    #[test]
    fn a_packed_file_that_was_cut_gives_its_beginning() {
        let text: String = (0..5_000_u64)
            .flat_map(|n| [n.wrapping_mul(0x9e37_79b9_7f4a_7c15).to_string(), "é\n".to_owned()])
            .collect();
        let whole = packed(text.as_bytes());
        for end in [whole.len() / 2, whole.len() - 9, whole.len() - 1] {
            let read = read(&whole[..end]).expect("a beginning");
            assert!(read.was_cut && text.starts_with(&*read.text), "cut at {end}");
            assert!(read.text.len() > text.len() / 3, "{} of {}", read.text.len(), text.len());
        }
    }

    #[test]
    fn two_packed_files_in_one_are_read_one_after_another() {
        let both = [packed(b"one\n"), packed(b"two\n")].concat();
        assert_eq!(read(&both).expect("both").text, "one\ntwo\n");
    }

    #[test]
    fn a_small_file_can_not_fill_the_memory() {
        let bomb = packed(&vec![b' '; 100 << 20]);
        let error = read(&bomb).map(|read| read.text.len()).expect_err("too much").to_string();
        assert!(
            error.contains("expected a gzip file with a plausible compression ratio, found 8"),
            "{error}"
        );
    }

    #[test]
    fn damaged_bytes_are_refused() {
        let mut wrong = packed(TEXT.as_bytes());
        let middle = wrong.len() / 2;
        wrong[middle] ^= 0x55;
        assert!(read(&wrong).is_err_and(|error| error.to_string().contains("gzip")));
        for (bytes, said) in [
            (&b"\xff\xfe{\x00\x00\xdc"[..], "expected UTF-16 text"),
            (b"\xff\xfe{\x00}", "expected a complete character"),
            (b"\xff\xfe\x00\x00\x00\x00\x11\x00", "expected UTF-32 text"),
        ] {
            let error = read(bytes).map(|read| read.text.into_owned()).expect_err(said).to_string();
            assert!(error.contains(said), "{error}");
        }
    }
}
