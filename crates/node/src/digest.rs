//! A 64-bit hash that is platform-independent, except for slices of integers.
//!
//! Merkle trees compare digests instead of data, and acknowledgements use them to identify versions. Every
//! integer is widened to 64 bits before it is mixed in (with wyhash's mixing step), so the result depends on
//! neither byte order nor the width of `usize`. Two different values collide with a probability of about 1 in
//! 2^64. The hash is not cryptographic. Slices of integers are platform-dependent because `std`
//! hashes them as native-endian bytes, without widening.

use std::hash::{Hash, Hasher};

/// Returns the digest of a value.
pub fn digest<T: Hash + ?Sized>(value: &T) -> u64 {
    let mut hasher = DigestHasher(0x243F_6A88_85A3_08D3);
    value.hash(&mut hasher);
    hasher.finish()
}

struct DigestHasher(u64);

impl DigestHasher {
    #[inline]
    fn mix(&mut self, input: u64) {
        let product = u128::from(self.0 ^ input) * u128::from(0x9E37_79B9_7F4A_7C15_u64);
        let [low, high] = [product & u128::from(u64::MAX), product >> 64];
        let narrow = |half: u128| u64::try_from(half).expect("each half fits in 64 bits");
        self.0 = (narrow(low) ^ narrow(high)).wrapping_add(0xD6E8_FEB8_6659_FD93);
    }
}

macro_rules! write_widened {
    ($($method:ident($integer:ty) => $widen:expr;)*) => {
        $(#[inline]
        fn $method(&mut self, number: $integer) {
            let widen: fn($integer) -> u64 = $widen;
            self.mix(widen(number));
        })*
    };
}

impl Hasher for DigestHasher {
    fn finish(&self) -> u64 {
        let mut finalizer = Self(self.0);
        finalizer.mix(0x5EED);
        finalizer.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.mix(u64::from_le_bytes(word));
        }
        self.mix(bytes.len() as u64);
    }

    write_widened! {
        write_u8(u8) => u64::from;
        write_u16(u16) => u64::from;
        write_u32(u32) => u64::from;
        write_u64(u64) => u64::from;
        write_usize(usize) => |number| number as u64;
        write_i8(i8) => |number| i64::from(number).cast_unsigned();
        write_i16(i16) => |number| i64::from(number).cast_unsigned();
        write_i32(i32) => |number| i64::from(number).cast_unsigned();
        write_i64(i64) => i64::cast_unsigned;
        write_isize(isize) => |number| (number as i64).cast_unsigned();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use anachron_vocabulary::Value;

    /// The value is pinned because a platform-dependent digest would make runs platform-dependent.
    #[test]
    fn digest_is_platform_independent() {
        assert_eq!(digest(&7_u8), digest(&7_u64));
        assert_eq!(digest(&-1_i8), digest(&-1_i64));
        assert_ne!(digest(&Value::from("ab")), digest(&Value::from("ba")));
        assert_ne!(digest(&[1_u64, 2][..]), digest(&[2_u64, 1][..]));
        assert_eq!(digest(&(1_u64, Value::from("abc"))), 6_120_931_904_498_676_354);
    }
}
