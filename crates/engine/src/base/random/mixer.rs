//! The counter-based generator behind nearly all random draws: maps (key, node, counter) to 64 random bits without any state.
//!
//! The building block is the folded multiplication of wyhash and wyrand (Wang Yi, "wyhash final version 3", released into the
//! public domain): the XOR of the two halves of a 64×64→128-bit product. A draw takes three rounds. The first two each XOR in
//! half of the key and multiply by a constant, so that every bit of key, node and counter affects the whole word. The third
//! multiplies the result by itself, which removes the lattice structure that constants cause. With only two rounds, the key's low
//! bits biased the draw's low bits, although dieharder passed.
//!
//! `scripts/dieharder` tests randomness across nodes, counters and lanes, and `quality.rs` tests the avalanche effect. The mixer
//! is not a cipher: the key can be recovered from draws.

use super::Draw;

/// Odd constants with 32 bits set, from wyhash. Any fixed irregular constants would do.
const C0: u64 = 0xa076_1d64_78bd_642f;
const C1: u64 = 0xe703_7ed1_a0b4_28db;
const C2: u64 = 0x8ebc_6af0_9c88_c6e3;
const C3: u64 = 0x5899_65cc_7537_4cc3;

/// The 128-bit product. WebAssembly has no instruction for it, and would call a slow function for full 128-bit factors.
#[inline(always)]
pub(crate) const fn wide_multiply(a: u64, b: u64) -> u128 {
    if cfg!(target_family = "wasm") { multiply_by_halves(a, b) } else { a as u128 * b as u128 }
}

#[inline(always)]
const fn multiply_by_halves(a: u64, b: u64) -> u128 {
    const LOW_HALF: u64 = u32::MAX as u64;
    let (a_low, a_high, b_low, b_high) = (a & LOW_HALF, a >> 32, b & LOW_HALF, b >> 32);
    let (low, first_cross) = (a.wrapping_mul(b), a_high * b_low);
    // The sum cannot overflow, because a product of two halves leaves room for two more halves.
    let middle = a_low * b_high + (first_cross & LOW_HALF);
    // The carry is inferred from `low`. LLVM would recognise the textbook method, and replace it with the slow call.
    let carry = ((low >> 32) < (middle & LOW_HALF)) as u64;
    let high = a_high * b_high + (first_cross >> 32) + (middle >> 32) + carry;
    (high as u128) << 64 | low as u128
}

/// The exclusive or of the two halves of the 128-bit product.
#[inline(always)]
const fn folded_multiply(a: u64, b: u64) -> u64 {
    let product = wide_multiply(a, b);
    product as u64 ^ (product >> 64) as u64
}

/// The 128-bit key of one random stream (see [`super::Purpose`]), from which all draws of that stream are derived.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct StreamKey {
    pub(super) low: u64,
    pub(super) high: u64,
}

impl StreamKey {
    /// Builds a key directly, for tests and tools. The engine gets its keys from [`super::RandomStreams::stream`].
    pub const fn new(low: u64, high: u64) -> StreamKey {
        StreamKey { low, high }
    }

    /// The draw of `node` at `counter`: 64 random bits that depend on nothing but the key, the node and the counter.
    ///
    /// The caller must advance the counter, because the same counter yields the same bits.
    #[inline]
    pub const fn draw(&self, node: u32, counter: u32) -> u64 {
        let position = (node as u64) << 32 | counter as u64;
        finish_mix(folded_multiply(position ^ self.low, C0), self.high)
    }

    /// A number in `0..bound`, with all values equally likely. Uses only one value of the counter.
    ///
    /// # Panics
    /// If `bound` is 0.
    #[inline]
    pub const fn below(&self, node: u32, counter: u32, bound: u64) -> u64 {
        Draw(self.draw(node, counter)).below(bound)
    }

    /// Shorthand for `lane(self.draw(node, counter), number)`; see [`lane`].
    #[inline]
    pub const fn draw_lane(&self, node: u32, counter: u32, number: u32) -> u64 {
        lane(self.draw(node, counter), number)
    }
}

/// Derives another random value (a *lane*) from a draw. Lanes are independent of each other and of the draw.
///
/// The draw seeds a wyrand sequence, and `number` is the position in that sequence. One multiplication suffices because a draw is
/// already random; for non-random words such as counters, use [`mix`]. Each decision about a draw needs its own lane number.
#[inline]
pub const fn lane(draw: u64, number: u32) -> u64 {
    let position = draw.wrapping_add((number as u64 + 1).wrapping_mul(C0));
    folded_multiply(position, position ^ C1)
}

/// The replacement for a draw that was rejected `attempt` + 1 times. Computed like a lane but with other constants, so that
/// redraws and lanes are independent.
#[inline]
pub(super) const fn redraw(draw: u64, attempt: u32) -> u64 {
    let position = draw.wrapping_add((attempt as u64 + 1).wrapping_mul(C2));
    folded_multiply(position, position ^ C3)
}

/// Combines two words into one. The order of the words matters, and each bit of both affects all bits of the result.
///
/// Used to combine hashes and to derive keys. Collisions are rare, but can be constructed.
#[inline]
pub const fn mix(a: u64, b: u64) -> u64 {
    finish_mix(folded_multiply(a ^ C0, C2), b)
}

/// The last two rounds of [`mix`] and of a draw. With one round, the low bits of `b` would bias the low bits of the result.
#[inline(always)]
const fn finish_mix(mixed_a: u64, b: u64) -> u64 {
    let combined = folded_multiply(mixed_a ^ b, C3);
    folded_multiply(combined, combined ^ C1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn multiplying_by_halves_gives_the_full_product() {
        let edge_cases = [0, 1, u32::MAX.into(), 1 << 32, u64::MAX - 1, u64::MAX];
        let factors: Vec<u64> = (0..200).map(|index| mix(index, 1)).chain(edge_cases).collect();
        for (&a, &b) in factors.iter().flat_map(|a| factors.iter().map(move |b| (a, b))) {
            assert_eq!(multiply_by_halves(a, b), u128::from(a) * u128::from(b), "{a} * {b}");
        }
    }

    #[test]
    fn results_match_golden_values() {
        let key = StreamKey::new(0x0123_4567_89ab_cdef, 0xfedc_ba98_7654_3210);
        for (node, counter, expected) in DRAWS {
            assert_eq!(key.draw(node, counter), expected, "draw of node {node}, counter {counter}");
        }
        for (draw, number, expected_lane, expected_redraw) in LANES {
            assert_eq!(lane(draw, number), expected_lane, "lane {number} of {draw:#x}");
            assert_eq!(redraw(draw, number), expected_redraw, "redraw {number} of {draw:#x}");
        }
        for (a, b, expected) in MIXES {
            assert_eq!(mix(a, b), expected, "mix of {a:#x} and {b:#x}");
        }
        assert_eq!(key.draw_lane(7, 9, 2), lane(key.draw(7, 9), 2));
        assert_eq!(key.below(7, 9, 1_000), Draw(key.draw(7, 9)).below(1_000));
    }

    const DRAWS: [(u32, u32, u64); 5] = [
        (0, 0, 0xc881_3bef_68b3_74df),
        (0, 1, 0x3ef5_b37a_c624_6c1d),
        (1, 0, 0xc9d9_e7c0_33c1_f53a),
        (999_999, 123_456, 0xf04e_9059_dd01_1bb5),
        (u32::MAX, u32::MAX, 0x2e6a_de06_49cb_001b),
    ];
    const LANES: [(u64, u32, u64, u64); 4] = [
        (0, 0, 0x111c_b3a7_8f59_a58e, 0x12d3_68a5_d2ce_52e3),
        (0, 1, 0xceab_d938_ff4e_856d, 0x5385_3ecd_d5ff_a3c0),
        (0x0123_4567_89ab_cdef, 3, 0x159c_6469_d427_95c0, 0x1a48_66ec_9de5_ae3d),
        (u64::MAX, u32::MAX, 0x7f9b_3e19_9913_b52e, 0x3986_3227_f812_f5b7),
    ];
    const MIXES: [(u64, u64, u64); 4] = [
        (0, 0, 0x58aa_fbc8_9327_7748),
        (0, 1, 0x0d0b_fb52_3ed3_45ae),
        (1, 0, 0xc57c_ef47_5a9a_3ae3),
        (u64::MAX, 0x0123_4567_89ab_cdef, 0xcc7e_c984_b656_cd1d),
    ];
}
