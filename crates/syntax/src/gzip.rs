//! Decompresses gzip input, which is recognized by its first two bytes, and passes other input through.
//!
//! A truncated file, such as one left by a killed test, yields the data before the truncation. The output
//! size is bounded by [`max_output_size`]: histories expand by a factor of 5 to 50, whereas a decompression
//! bomb expands by a factor of about 1,000.

use std::io::Write as _;

use flate2::write::GzDecoder;

use super::error::{ParseResult, RawError};

/// The first bytes of a gzip file.
pub(super) const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// Returns the maximum decompressed size for `compressed` bytes of input.
fn max_output_size(compressed: usize) -> usize {
    (64 << 20) + compressed.saturating_mul(200)
}

/// An incremental decompressor.
pub(super) enum Decompressor {
    /// The input so far, which is shorter than the magic number.
    Undetected(Vec<u8>),
    Uncompressed,
    Gzip(Box<Gzip>),
}

/// The state of a gzip stream, which may consist of several members.
pub(super) struct Gzip {
    member: GzDecoder<Vec<u8>>,
    /// Whether one member has ended and the next has not begun. Tapes and block devices pad this gap with
    /// zeros.
    between_members: bool,
    bytes_in: usize,
    bytes_out: usize,
}

impl Default for Decompressor {
    fn default() -> Self {
        Self::Undetected(Vec::new())
    }
}

impl Decompressor {
    /// Decompresses the next chunk of input and appends the result to `out`.
    pub(super) fn feed(&mut self, mut chunk: &[u8], out: &mut Vec<u8>) -> ParseResult<()> {
        if let Self::Undetected(start) = self {
            start.extend_from_slice(chunk);
            if start.len() < MAGIC.len() {
                return Ok(());
            }
            let start = std::mem::take(start);
            *self = if start.starts_with(&MAGIC) { Self::gzip() } else { Self::Uncompressed };
            return self.feed(&start, out);
        }
        let Self::Gzip(gzip) = self else {
            out.extend_from_slice(chunk);
            return Ok(());
        };
        while !chunk.is_empty() {
            if gzip.between_members {
                let padding = chunk.iter().take_while(|byte| **byte == 0).count();
                chunk = &chunk[padding..];
                gzip.between_members = chunk.is_empty();
                continue;
            }
            let consumed = gzip.member.write(chunk).map_err(|error| corrupt_error(&error))?;
            if consumed == 0 {
                gzip.finish_member(out)?;
                gzip.member = GzDecoder::new(Vec::new());
                gzip.between_members = true;
            }
            gzip.bytes_in += consumed;
            chunk = &chunk[consumed..];
            gzip.drain_output(out)?;
        }
        Ok(())
    }

    fn gzip() -> Self {
        Self::Gzip(Box::new(Gzip {
            member: GzDecoder::new(Vec::new()),
            between_members: false,
            bytes_in: 0,
            bytes_out: 0,
        }))
    }

    /// Appends the remaining output to `out`. Returns whether the input was truncated.
    pub(super) fn finish(&mut self, out: &mut Vec<u8>) -> ParseResult<bool> {
        match self {
            Self::Uncompressed => Ok(false),
            Self::Undetected(start) => {
                out.append(start);
                Ok(false)
            }
            Self::Gzip(gzip) if gzip.between_members => Ok(false),
            Self::Gzip(gzip) => {
                gzip.member.flush().map_err(|error| corrupt_error(&error))?;
                gzip.drain_output(out)?;
                // The decoder accepts no more input once a member is complete.
                let is_complete = matches!(gzip.member.write(&[0]), Ok(0));
                if is_complete {
                    gzip.finish_member(out)?;
                }
                Ok(!is_complete)
            }
        }
    }
}

impl Gzip {
    /// Verifies the member's checksum and flushes its output.
    fn finish_member(&mut self, out: &mut Vec<u8>) -> ParseResult<()> {
        self.member.try_finish().map_err(|error| corrupt_error(&error))?;
        self.drain_output(out)
    }

    fn drain_output(&mut self, out: &mut Vec<u8>) -> ParseResult<()> {
        let buffer = self.member.get_mut();
        self.bytes_out += buffer.len();
        if self.bytes_out > max_output_size(self.bytes_in) {
            return Err(RawError::expected(0, "a gzip file with a plausible compression ratio")
                .found(format!(
                    "{} MB of data compressed to {} bytes",
                    self.bytes_out / 1_000_000,
                    self.bytes_in
                ))
                .note("if the file is valid, decompress it first with `gzip -d FILE`"));
        }
        out.append(buffer);
        Ok(())
    }
}

#[cold]
fn corrupt_error(cause: &dyn std::fmt::Display) -> RawError {
    RawError::expected(0, "a valid gzip file").found(format!("corrupt data ({cause})"))
}
