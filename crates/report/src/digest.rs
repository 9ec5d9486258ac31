//! The hash that ties a certificate to its history.
//!
//! The hash is part of the certificate format and must never change, or existing certificates would no longer
//! match their histories. It is therefore independent of the run fingerprint, which changes with the engine
//! version.

use std::io::{self, Write};

use anachron_formats::write_operations;
use anachron_history::History;
use anachron_trace::Fingerprint;

const MULTIPLIERS: [u64; 2] = [0x9E37_79B9_7F4A_7C15, 0xC2B2_AE3D_27D4_EB4F];
const INCREMENTS: [u64; 2] = [0xD6E8_FEB8_6659_FD93, 0xA076_1D64_78BD_642F];

/// The hash state: two 64-bit lanes and a buffer for the current partial word.
struct Digest {
    lanes: [u64; 2],
    buffer: [u8; 8],
    length: u64,
}

impl Digest {
    fn absorb(&mut self, word: u64) {
        let mix = |lane: u64, index: usize| {
            let product = u128::from(lane ^ word) * u128::from(MULTIPLIERS[index]);
            #[allow(clippy::cast_possible_truncation)] // the two halves are folded together
            let folded = (product as u64) ^ ((product >> 64) as u64);
            folded.wrapping_add(INCREMENTS[index])
        };
        self.lanes = [mix(self.lanes[0], 0), mix(self.lanes[1].rotate_left(29), 1)];
    }
}

impl Write for Digest {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let mut remaining = bytes;
        while let Some((&byte, rest)) = remaining.split_first() {
            let offset = usize::try_from(self.length % 8).expect("less than eight");
            if let (0, Some((word, rest))) = (offset, remaining.split_first_chunk()) {
                self.absorb(u64::from_le_bytes(*word));
                self.length += 8;
                remaining = rest;
                continue;
            }
            self.buffer[offset] = byte;
            self.length += 1;
            if offset == 7 {
                let word = std::mem::take(&mut self.buffer);
                self.absorb(u64::from_le_bytes(word));
            }
            remaining = rest;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the hash of a history's operations.
pub(crate) fn digest(history: &History) -> Fingerprint {
    let lanes = [0x243F_6A88_85A3_08D3, 0x1319_8A2E_0370_7344];
    let mut digest = Digest { lanes, buffer: [0; 8], length: 0 };
    write_operations(history, &mut digest).expect("writing to a hasher cannot fail");
    let (word, length) = (digest.buffer, digest.length);
    for word in [u64::from_le_bytes(word), length, 0x5EED, 0xF1A9] {
        digest.absorb(word);
    }
    Fingerprint(u128::from(digest.lanes[0]) << 64 | u128::from(digest.lanes[1]))
}

#[cfg(test)]
mod tests {
    use anachron_formats::{ReadOptions, parse_with};
    use anachron_history::TimeUnit;

    use super::*;

    /// The expected value is the hash in `docs/course/proof.json`.
    #[test]
    fn digest_is_stable() {
        let text = include_bytes!("../../../docs/course/overlap.jsonl");
        let mut history = parse_with(text, &ReadOptions::default()).expect("a history").history;
        let expected = "86975cc4ce5ec1bfe95815a7866c1b4f";
        assert_eq!(digest(&history).to_string(), expected);
        history.time_unit = TimeUnit::Nanoseconds;
        assert_eq!(digest(&history).to_string(), expected, "the time unit is not hashed");
    }
}
