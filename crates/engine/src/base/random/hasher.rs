//! A stable hasher: the same bytes give the same hash in every process, in every version and on every platform.
//!
//! Used for run digests (over wire encodings) and for hash maps ([`StableHasherBuilder`]). Transforming a word, combining it with
//! the state and finalizing are all bijections. Two inputs that differ in a single word therefore never collide, and other inputs
//! collide only by chance. Hashers based on folded multiplication, in contrast, slowly lose entropy.
//!
//! The hasher is not collision-resistant against an adversary. Nor does it make a derived `Hash` portable, because the standard
//! library hashes integer slices in native byte order. For hashes that leave the process, encode the data first and pass it to
//! [`Hasher64::write`] or [`Hasher64::write_u64`].

use std::hash::{BuildHasher, Hasher};

/// Arbitrary odd multipliers with irregular bits: the golden ratio, and two from improved finalizers of murmur hashes (Pelle
/// Evensen, "moremur", 2019).
const WORD_MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;
const STATE_MULTIPLIER: u64 = 0x3c79_ac49_2ba7_b653;
const FINISH_MULTIPLIER: u64 = 0x1c69_b3f7_4ac4_ae35;

/// A streaming 64-bit hasher with stable results.
///
/// Integers of every width count as one word (`u128` as two). `usize` is converted to `u64`, and signed integers are
/// sign-extended. So the result does not depend on the word size or byte order of the machine. A byte string is hashed as
/// little-endian words followed by its length, so two calls of [`Hasher::write`] differ from one call with the joined strings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hasher64 {
    state: u64,
}

impl Hasher64 {
    pub const fn new() -> Hasher64 {
        // The initial state must not be 0, because hashing the word 0 would leave that state unchanged.
        Hasher64 { state: FINISH_MULTIPLIER }
    }

    /// Hashes a word. This method and [`Hasher64::finish64`] work without importing the `Hasher` trait.
    #[inline]
    pub const fn write_u64(&mut self, word: u64) {
        let scrambled = word.wrapping_mul(WORD_MULTIPLIER);
        self.state = (self.state.rotate_left(26) ^ scrambled ^ scrambled >> 32).wrapping_mul(STATE_MULTIPLIER);
    }

    /// The hash of everything written so far.
    #[inline]
    pub const fn finish64(&self) -> u64 {
        let mixed = (self.state ^ self.state >> 32).wrapping_mul(FINISH_MULTIPLIER);
        mixed ^ mixed >> 29
    }
}

impl Default for Hasher64 {
    fn default() -> Hasher64 {
        Hasher64::new()
    }
}

/// Defines methods that hash an integer as one word. Signed integers are sign-extended.
macro_rules! write_as_word {
    ($($method:ident: $integer:ty),*) => {
        $(#[inline]
        fn $method(&mut self, value: $integer) {
            Hasher64::write_u64(self, value as u64);
        })*
    };
}

impl Hasher for Hasher64 {
    #[inline]
    fn finish(&self) -> u64 {
        self.finish64()
    }

    #[inline]
    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks::<8>();
        for &word in words {
            self.write_u64(u64::from_le_bytes(word));
        }
        if !rest.is_empty() {
            let mut word = [0; 8];
            word[..rest.len()].copy_from_slice(rest);
            self.write_u64(u64::from_le_bytes(word));
        }
        self.write_u64(bytes.len() as u64);
    }

    #[inline]
    fn write_u128(&mut self, value: u128) {
        self.write_u64(value as u64);
        self.write_u64((value >> 64) as u64);
    }

    #[inline]
    fn write_i128(&mut self, value: i128) {
        self.write_u128(value as u128);
    }

    write_as_word!(write_u8: u8, write_u16: u16, write_u32: u32, write_u64: u64, write_usize: usize);
    write_as_word!(write_i8: i8, write_i16: i16, write_i32: i32, write_i64: i64, write_isize: isize);
}

/// Creates a [`Hasher64`] for hash maps, so that a map behaves identically in every run.
///
/// Do not rely on the order of entries: sort them before they affect results.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StableHasherBuilder;

impl BuildHasher for StableHasherBuilder {
    type Hasher = Hasher64;

    #[inline]
    fn build_hasher(&self) -> Hasher64 {
        Hasher64::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::collections::ChunkSet;
    use proptest::prelude::*;

    fn hash_words(words: &[u64]) -> u64 {
        let mut hasher = Hasher64::default();
        words.iter().for_each(|&word| hasher.write_u64(word));
        hasher.finish()
    }

    fn hash_bytes(bytes: &[u8]) -> u64 {
        let mut hasher = Hasher64::default();
        hasher.write(bytes);
        hasher.finish()
    }

    #[test]
    fn hashes_match_golden_values() {
        for (input, expected) in GOLDEN_WORDS {
            assert_eq!(hash_words(input), expected, "{input:?}: {:#x}", hash_words(input));
        }
        for (input, expected) in GOLDEN_TEXTS {
            assert_eq!(hash_bytes(input.as_bytes()), expected, "{input:?}: {:#x}", hash_bytes(input.as_bytes()));
        }
        assert_eq!(StableHasherBuilder.hash_one(7_u64), hash_words(&[7]));
    }

    const GOLDEN_WORDS: [(&[u64], u64); 4] = [
        (&[], 0x1c09_2271_98d0_16a1),
        (&[0], 0xfad4_92c8_c76b_09e0),
        (&[1, 2, 3], 0x6736_70b1_bfc2_4a53),
        (&[u64::MAX], 0xf6a5_9bf8_61ba_ea94),
    ];
    const GOLDEN_TEXTS: [(&str, u64); 4] = [
        ("", 0xfad4_92c8_c76b_09e0),
        ("quorate", 0x48f7_c6b8_b545_7937),
        ("quorate!", 0x051b_8d6c_188f_690e),
        ("seventeen letters", 0xed4f_6f47_208c_0ab9),
    ];

    #[test]
    fn integers_are_hashed_by_value_and_not_by_width() {
        let hash_with = |write: &dyn Fn(&mut Hasher64)| {
            let mut hasher = Hasher64::default();
            write(&mut hasher);
            hasher.finish()
        };
        let minus_two = hash_words(&[-2_i64 as u64]);
        assert_eq!(hash_with(&|hasher| hasher.write_usize(9)), hash_words(&[9]));
        assert_eq!(hash_with(&|hasher| hasher.write_u8(9)), hash_words(&[9]));
        assert_eq!(hash_with(&|hasher| hasher.write_u32(9)), hash_words(&[9]));
        assert_eq!(hash_with(&|hasher| hasher.write_u128(9 << 64 | 8)), hash_words(&[8, 9]));
        assert_eq!(hash_with(&|hasher| hasher.write_i8(-2)), minus_two);
        assert_eq!(hash_with(&|hasher| hasher.write_isize(-2)), minus_two);
    }

    #[test]
    fn lengths_order_and_zeros_affect_the_hash() {
        let mut two_writes = Hasher64::default();
        two_writes.write(b"ab");
        two_writes.write(b"c");
        let hashes = [
            two_writes.finish(),
            hash_bytes(b"abc"),
            hash_bytes(b"acb"),
            hash_bytes(b""),
            hash_bytes(b"\0"),
            hash_bytes(b"\0\0"),
            hash_words(&[]),
            hash_words(&[0, 0]),
            hash_words(&[0, 0, 0]),
            hash_words(&[1, 2]),
            hash_words(&[2, 1]),
        ];
        assert_eq!(ChunkSet::from(hashes).len(), hashes.len(), "{hashes:#x?}");
    }

    #[test]
    fn hashes_of_small_integers_have_uniform_low_and_high_bits() {
        // Hash maps use the low bits for the bucket and the high bits for the tag.
        let mut low = vec![0_u32; 1 << 12];
        let mut high = vec![0_u32; 1 << 12];
        for value in 0..1_u64 << 18 {
            let hash = hash_words(&[value]);
            low[hash as usize & 0xfff] += 1;
            high[(hash >> 52) as usize] += 1;
        }
        // Each count has mean 64 and standard deviation 8. At significance level 1e-6, all 4,096 are within 6.5 deviations.
        for counts in [low, high] {
            let (min, max) = (counts.iter().min().unwrap(), counts.iter().max().unwrap());
            assert!(*min >= 64 - 52 && *max <= 64 + 56, "{min} to {max}");
        }
    }

    proptest! {
        #[test]
        fn inputs_that_differ_in_one_word_never_collide(
            mut words in proptest::collection::vec(any::<u64>(), 1..20), position in any::<prop::sample::Index>(), change in 1_u64..,
        ) {
            let original = hash_words(&words);
            let index = position.index(words.len());
            words[index] ^= change;
            prop_assert_ne!(original, hash_words(&words));
        }
    }
}
