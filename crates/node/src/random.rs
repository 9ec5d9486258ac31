//! Deterministic random number streams.

use anachron_vocabulary::VirtualDuration;
use rand_chacha::ChaCha8Rng;
use rand_core::{Rng, SeedableRng};

/// A random number stream that is dedicated to one entity and one purpose.
///
/// Different streams of the same seed are independent (ChaCha8 with the stream number as the nonce), so
/// consuming more of one never affects another.
#[derive(Clone, Debug)]
pub struct Random(ChaCha8Rng);

impl Random {
    /// Creates stream number `stream` of `seed`.
    pub fn new(seed: u64, stream: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        rng.set_stream(stream);
        Self(rng)
    }

    /// Seeks to the start of block number `block`. A block is eight 64-bit words.
    ///
    /// This lets the k-th event use the k-th block, regardless of how many words earlier events consumed.
    pub fn seek_block(&mut self, block: u64) {
        self.0.set_word_pos(u128::from(block) * 16);
    }

    /// Returns the next eight words. Equivalent to calling [`bits`](Self::bits) eight times.
    #[inline]
    pub fn block(&mut self) -> [u64; 8] {
        let mut bytes = [[0; 8]; 8];
        self.0.fill_bytes(bytes.as_flattened_mut());
        bytes.map(u64::from_le_bytes)
    }

    /// Returns the next 32 words, which is the generator's internal batch size. Equivalent to calling
    /// [`bits`](Self::bits) 32 times.
    pub fn batch(&mut self) -> [u64; 32] {
        let mut bytes = [[0; 8]; 32];
        self.fill(bytes.as_flattened_mut());
        bytes.map(u64::from_le_bytes)
    }

    /// Fills `bytes` with the next words in little-endian order.
    pub fn fill(&mut self, bytes: &mut [u8]) {
        self.0.fill_bytes(bytes);
    }

    /// Returns 64 uniformly random bits.
    #[inline]
    pub fn bits(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// Returns a uniformly random number less than `bound`.
    ///
    /// This uses multiply-and-shift without rejection (Lemire 2019). It consumes exactly one word for any
    /// bound, so streams stay aligned. The bias is less than `bound / 2^64`.
    ///
    /// # Panics
    /// Panics if `bound` is zero.
    #[inline]
    pub fn below(&mut self, bound: u64) -> u64 {
        assert!(bound > 0, "the upper bound must be greater than zero");
        u64::try_from((u128::from(self.bits()) * u128::from(bound)) >> 64).expect("the result fits in u64")
    }

    /// Returns a uniformly random duration in `[low, high]`, or `low` if the range is empty.
    #[inline]
    pub fn between(&mut self, low: VirtualDuration, high: VirtualDuration) -> VirtualDuration {
        let width = (high - low).0.saturating_add(1);
        low + VirtualDuration(self.below(width))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seek_block_matches_sequential_reads() {
        let mut sequential = Random::new(3, 9);
        let expected: Vec<u64> = (0..80).map(|_| sequential.bits()).collect();
        let mut seeking = Random::new(3, 9);
        for block in [7_u64, 2, 2, 9, 0] {
            seeking.seek_block(block);
            let first = usize::try_from(block).expect("the block number fits in usize") * 8;
            let actual: Vec<u64> = (0..8).map(|_| seeking.bits()).collect();
            assert_eq!(actual, expected[first..first + 8]);
            seeking.seek_block(block);
            assert_eq!(seeking.block(), expected[first..first + 8]);
            if block < 7 {
                seeking.seek_block(block);
                assert_eq!(seeking.batch(), expected[first..first + 32]);
            }
        }
    }

    #[test]
    fn streams_are_deterministic_and_distinct() {
        let first = |seed, stream| Random::new(seed, stream).bits();
        assert_eq!(first(1, 2), first(1, 2));
        assert_ne!(first(1, 2), first(1, 3));
        assert_ne!(first(1, 2), first(2, 2));
        assert!((0..1_000).all(|seed| Random::new(seed, 0).below(6) < 6));
    }
}
