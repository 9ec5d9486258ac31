//! A 128-bit incremental hash of a run.
//!
//! The state has two 64-bit lanes. Each word is combined with the first lane by XOR, and the result is
//! multiplied by an odd constant. The upper half of the 128-bit product is mixed into the second lane, the
//! lower half plus a constant replaces the first, and the lanes are swapped. For a given word this is a
//! bijection on states, so two states that differ still differ after hashing the same word.
//!
//! Integers are widened to 64 bits, so the hash does not depend on the width of `usize` or on byte order. It
//! detects accidental divergence and is not cryptographic.

use std::fmt;
use std::hash::Hasher;
use std::str::FromStr;

/// A hash that identifies a run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Fingerprint(pub u128);

/// Formats the fingerprint as 32 hexadecimal digits.
impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The error returned when parsing an invalid fingerprint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FingerprintError;

impl fmt::Display for FingerprintError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("expected a fingerprint of 32 hexadecimal digits, as printed by `anachron run`")
    }
}

impl std::error::Error for FingerprintError {}

impl FromStr for Fingerprint {
    type Err = FingerprintError;

    fn from_str(text: &str) -> Result<Self, FingerprintError> {
        if text.len() != 32 || !text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(FingerprintError);
        }
        u128::from_str_radix(text, 16).map(Self).map_err(|_| FingerprintError)
    }
}

/// Computes a run's fingerprint. It implements [`Hasher`], so it accepts any `Hash` value.
#[derive(Clone, Debug)]
pub struct FingerprintHasher {
    lanes: [u64; 2],
}

const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;
const INCREMENT: u64 = 0xD6E8_FEB8_6659_FD93;

impl Default for FingerprintHasher {
    fn default() -> Self {
        Self { lanes: [0x243F_6A88_85A3_08D3, 0x1319_8A2E_0370_7344] }
    }
}

impl FingerprintHasher {
    /// Mixes in one word.
    #[inline]
    pub fn word(&mut self, word: u64) {
        let product = u128::from(self.lanes[0] ^ word) * u128::from(MULTIPLIER);
        #[allow(clippy::cast_possible_truncation)] // both halves are used
        let (upper, lower) = ((product >> 64) as u64, product as u64);
        self.lanes = [self.lanes[1] ^ upper, lower.wrapping_add(INCREMENT)];
    }

    /// Returns the fingerprint of the input so far. More input may follow.
    pub fn fingerprint(&self) -> Fingerprint {
        let mut hasher = self.clone();
        // Four more rounds diffuse every bit of the last word into every bit of both lanes.
        for word in [0x5EED, 0xF1A9, 0x5EED, 0xF1A9] {
            hasher.word(word);
        }
        Fingerprint(u128::from(hasher.lanes[0]) << 64 | u128::from(hasher.lanes[1]))
    }
}

/// Implements `Hasher` methods that widen an integer to 64 bits and mix it in as one word.
macro_rules! widened {
    ($($method:ident: $integer:ty),*) => {
        $(
            #[inline]
            #[allow(clippy::cast_sign_loss, clippy::cast_lossless, clippy::cast_possible_truncation)] // widening
            fn $method(&mut self, number: $integer) {
                self.word(number as u64);
            }
        )*
    };
}

impl Hasher for FingerprintHasher {
    fn finish(&self) -> u64 {
        self.lanes[0] ^ self.lanes[1]
    }

    /// Mixes in the bytes, eight at a time, followed by their length.
    fn write(&mut self, bytes: &[u8]) {
        let mut chunks = bytes.chunks_exact(8);
        for chunk in &mut chunks {
            self.word(u64::from_le_bytes(chunk.try_into().expect("eight bytes")));
        }
        let mut last = [0; 8];
        last[..chunks.remainder().len()].copy_from_slice(chunks.remainder());
        self.word(u64::from_le_bytes(last));
        self.word(bytes.len() as u64);
    }

    widened!(write_u8: u8, write_u16: u16, write_u32: u32, write_u64: u64, write_usize: usize);
    widened!(write_i8: i8, write_i16: i16, write_i32: i32, write_i64: i64, write_isize: isize);

    #[allow(clippy::cast_possible_truncation)] // both halves are used
    fn write_u128(&mut self, number: u128) {
        self.word(number as u64);
        self.word((number >> 64) as u64);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    fn hash_words(words: &[u64]) -> Fingerprint {
        let mut hasher = FingerprintHasher::default();
        for &word in words {
            hasher.word(word);
        }
        hasher.fingerprint()
    }

    #[test]
    fn fingerprint_is_stable() {
        // Changing these values invalidates all saved replay commands and requires a new engine version.
        assert_eq!(hash_words(&[]).to_string(), "a87fed697bf8dce7dd5a0513ce51df23");
        assert_eq!(hash_words(&[1, 2, 3]).to_string(), "98f2c8183eee852aa06b071a28b2f2a4");
    }

    #[test]
    fn depends_on_order_length_and_every_bit() {
        let mut seen = BTreeSet::new();
        for bit in 0..64 {
            for index in 0..8 {
                let mut words = [0_u64; 8];
                words[index] = 1 << bit;
                assert!(seen.insert(hash_words(&words)), "bit {bit} of word {index}");
            }
        }
        for length in 0..32 {
            assert!(length == 8 || seen.insert(hash_words(&vec![0; length])), "{length} zeros");
        }
    }

    #[test]
    fn one_flipped_bit_changes_about_half_the_output() {
        let (mut total, mut trials) = (0, 0);
        for bit in 0..64 {
            for later_words in [1_usize, 3] {
                let mut words = vec![7_u64; 1 + later_words];
                let before = hash_words(&words);
                words[0] ^= 1 << bit;
                let changed = (before.0 ^ hash_words(&words).0).count_ones();
                assert!((24..=104).contains(&changed), "bit {bit} changed {changed} of 128");
                total += changed;
                trials += 1;
            }
        }
        let mean = total / trials;
        assert!((58..=70).contains(&mean), "mean {mean} of 128");
    }

    #[test]
    fn round_trips_and_rejects_invalid_text() {
        let fingerprint = hash_words(&[42]);
        assert_eq!(fingerprint.to_string().parse(), Ok(fingerprint));
        for text in ["", "6f1c9e20", "+6f1c9e206f1c9e206f1c9e206f1c9e2", "zz1c9e206f1c9e206f1c9e206f1c9e20"] {
            assert_eq!(text.parse::<Fingerprint>(), Err(FingerprintError));
        }
    }
}
