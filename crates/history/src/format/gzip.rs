//! Unpacks gzip, which is known by its first two bytes, and leaves anything else as it is.
//!
//! A file that ends in the middle, as a killed test leaves it, gives what was packed before. What n bytes may unpack to
//! is bounded by [`limit`]: histories grow by a factor of 5 to 50, a file that was made to fill the memory by 1,000.

use std::io::Write as _;

use flate2::write::GzDecoder;

use super::error::{Fault, Read};

/// The first bytes of a gzip file.
pub(super) const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// How many bytes a gzip file of `packed` bytes may unpack to.
fn limit(packed: usize) -> usize {
    (64 << 20) + packed.saturating_mul(200)
}

/// Unpacks a file piece by piece.
#[derive(Default)]
pub(super) enum Unpacker {
    /// Nothing came, or only the first byte of the magic number.
    #[default]
    Start,
    FirstByte,
    Plain,
    Gzip(Box<Gzip>),
}

/// A gzip file being unpacked: one member after another.
pub(super) struct Gzip {
    member: GzDecoder<Vec<u8>>,
    /// The last member is over, and no other has begun: tapes and blocks are filled up with zeros.
    is_between: bool,
    packed: usize,
    unpacked: usize,
}

impl Unpacker {
    /// Takes the next bytes and adds what they hold to `out`.
    pub(super) fn take(&mut self, mut piece: &[u8], out: &mut Vec<u8>) -> Read<()> {
        if let Self::Start = self {
            match piece {
                [] => return Ok(()),
                [only] if *only == MAGIC[0] => {
                    *self = Self::FirstByte;
                    return Ok(());
                }
                _ if piece.starts_with(&MAGIC) => *self = Self::gzip(),
                _ => *self = Self::Plain,
            }
        } else if let Self::FirstByte = self {
            match piece.first() {
                None => return Ok(()),
                Some(&second) if second == MAGIC[1] => {
                    *self = Self::gzip();
                    self.take(&MAGIC[..1], out)?;
                }
                Some(_) => {
                    *self = Self::Plain;
                    out.push(MAGIC[0]);
                }
            }
        }
        let Self::Gzip(gzip) = self else {
            out.extend_from_slice(piece);
            return Ok(());
        };
        while !piece.is_empty() {
            if gzip.is_between {
                let padding = piece.iter().take_while(|byte| **byte == 0).count();
                piece = &piece[padding..];
                gzip.is_between = piece.is_empty();
                continue;
            }
            let taken = gzip.member.write(piece).map_err(|error| damaged(&error))?;
            if taken == 0 {
                gzip.end_member(out)?;
                gzip.member = GzDecoder::new(Vec::new());
                gzip.is_between = true;
            }
            gzip.packed += taken;
            piece = &piece[taken..];
            gzip.hand_out(out)?;
        }
        Ok(())
    }

    fn gzip() -> Self {
        Self::Gzip(Box::new(Gzip {
            member: GzDecoder::new(Vec::new()),
            is_between: false,
            packed: 0,
            unpacked: 0,
        }))
    }

    /// Adds what is left to `out`, and says whether the file was cut off in the middle.
    pub(super) fn end(&mut self, out: &mut Vec<u8>) -> Read<bool> {
        match self {
            Self::Start | Self::Plain => Ok(false),
            Self::FirstByte => {
                out.push(MAGIC[0]);
                Ok(false)
            }
            Self::Gzip(gzip) if gzip.is_between => Ok(false),
            Self::Gzip(gzip) => {
                gzip.member.flush().map_err(|error| damaged(&error))?;
                gzip.hand_out(out)?;
                // A member that is whole takes nothing more.
                let is_whole = matches!(gzip.member.write(&[0]), Ok(0));
                if is_whole {
                    gzip.end_member(out)?;
                }
                Ok(!is_whole)
            }
        }
    }
}

impl Gzip {
    /// Compares the member's checksum.
    fn end_member(&mut self, out: &mut Vec<u8>) -> Read<()> {
        self.member.try_finish().map_err(|error| damaged(&error))?;
        self.hand_out(out)
    }

    fn hand_out(&mut self, out: &mut Vec<u8>) -> Read<()> {
        let unpacked = self.member.get_mut();
        self.unpacked += unpacked.len();
        if self.unpacked > limit(self.packed) {
            return Err(Fault::expected(0, "a gzip file with a plausible compression ratio")
                .found(format!(
                    "{} MB of data compressed to {} bytes",
                    self.unpacked / 1_000_000,
                    self.packed
                ))
                .note("if the file is valid, decompress it first with `gzip -d FILE`"));
        }
        out.append(unpacked);
        Ok(())
    }
}

#[cold]
fn damaged(why: &dyn std::fmt::Display) -> Fault {
    Fault::expected(0, "a valid gzip file").found(format!("corrupt data ({why})"))
}
