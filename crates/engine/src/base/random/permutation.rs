//! A seed-dependent permutation of nodes that breaks ties between simultaneous events: the node with the lower rank goes first.
//!
//! The rank is a bijection of the 32-bit node id: three multiply-xorshift rounds with keys from the seed, and a final XOR. No
//! table is needed, and the inverse maps a rank back to its node. The final XOR makes both orders of any two nodes equally likely
//! across seeds, and the rounds make the order of many nodes nearly uniform. Ranks are spread over all of `u32`.

use super::StreamKey;
use super::mixer::mix;

/// A bijection between node ids and ranks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Permutation {
    /// Added before the multiplications, which would otherwise map id 0 to 0 for every seed.
    offset: u32,
    /// Invariant: odd, and therefore invertible modulo 2^32.
    factors: [u32; ROUNDS],
    /// Invariant: `factors[i] * inverses[i] == 1` modulo 2^32.
    inverses: [u32; ROUNDS],
    /// The mask of the xorshift step: 0xffff normally, and 0 for the identity permutation.
    xorshift_mask: u32,
    /// XORed into the result.
    final_xor: u32,
}

const ROUNDS: usize = 3;

impl Permutation {
    pub fn new(key: StreamKey) -> Permutation {
        let word = |number| mix(mix(key.low, key.high), number);
        let factors = [word(0) as u32 | 1, (word(0) >> 32) as u32 | 1, word(1) as u32 | 1];
        Permutation {
            offset: (word(1) >> 32) as u32,
            factors,
            inverses: factors.map(inverse),
            xorshift_mask: 0xffff,
            final_xor: (word(2) >> 32) as u32,
        }
    }

    /// The permutation that orders nodes by id: `rank(id) == id`.
    pub const fn identity() -> Permutation {
        Permutation { offset: 0, factors: [1; ROUNDS], inverses: [1; ROUNDS], xorshift_mask: 0, final_xor: 0 }
    }

    /// The rank of a node. No two nodes have the same rank.
    #[inline]
    pub const fn rank(&self, id: u32) -> u32 {
        let [first, second, third] = self.factors;
        let mixed = id.wrapping_add(self.offset).wrapping_mul(first);
        let mixed = self.xorshift(mixed).wrapping_mul(second);
        self.xorshift(mixed).wrapping_mul(third) ^ self.final_xor
    }

    /// The inverse of [`Permutation::rank`].
    #[inline]
    pub const fn id(&self, rank: u32) -> u32 {
        let [first, second, third] = self.inverses;
        let mixed = self.xorshift((rank ^ self.final_xor).wrapping_mul(third));
        let mixed = self.xorshift(mixed.wrapping_mul(second));
        mixed.wrapping_mul(first).wrapping_sub(self.offset)
    }

    /// XORs the high half into the low half. This function is its own inverse, because the high half does not change.
    #[inline]
    const fn xorshift(&self, value: u32) -> u32 {
        value ^ (value >> 16 & self.xorshift_mask)
    }
}

/// The inverse of an odd number modulo 2^32, by Newton's method. An odd number is its own inverse modulo 8, and each step doubles
/// the number of correct bits.
const fn inverse(odd: u32) -> u32 {
    let mut inverse = odd;
    let mut correct_bits = 3;
    while correct_bits < 32 {
        inverse = inverse.wrapping_mul(2_u32.wrapping_sub(odd.wrapping_mul(inverse)));
        correct_bits *= 2;
    }
    inverse
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::random::{Purpose, RandomStreams};
    use proptest::prelude::*;
    use quorate_effort::effort;

    fn from_seed(seed: u64) -> Permutation {
        Permutation::new(RandomStreams::from_seed(seed).stream(Purpose::Order))
    }

    #[test]
    fn ranks_match_golden_values() {
        let permutation = from_seed(42);
        assert_eq!([0, 1, 2, 999_999, u32::MAX].map(|id| permutation.rank(id)), GOLDEN);
    }

    const GOLDEN: [u32; 5] = [4_000_694_133, 3_174_702_479, 2_814_340_916, 4_180_804_878, 3_794_406_556];

    #[test]
    fn ranks_are_distinct() {
        for seed in [0, 1, 42] {
            let permutation = from_seed(seed);
            let mut ranks: Vec<u32> = (0..1 << 16).map(|id| permutation.rank(id)).collect();
            ranks.sort_unstable();
            assert!(ranks.windows(2).all(|pair| pair[0] < pair[1]), "seed {seed}");
        }
    }

    #[test]
    fn the_identity_changes_nothing() {
        for id in (0..1 << 16).chain([1 << 31, u32::MAX - 1, u32::MAX]) {
            assert_eq!((Permutation::identity().rank(id), Permutation::identity().id(id)), (id, id));
        }
    }

    proptest! {
        #[test]
        fn ranks_can_be_inverted(low: u64, high: u64, id: u32) {
            let permutation = Permutation::new(StreamKey::new(low, high));
            prop_assert_eq!(permutation.id(permutation.rank(id)), id);
            prop_assert_eq!(permutation.rank(permutation.id(id)), id);
        }

        #[test]
        fn odd_numbers_times_their_inverses_are_one(number: u32) {
            let odd = number | 1;
            prop_assert_eq!(odd.wrapping_mul(inverse(odd)), 1);
        }
    }

    /// Asserts that a binomial count is within 5.5 standard deviations: significance level 1e-6 for a few dozen counts.
    fn assert_near(count: u32, trials: u32, p: f64, subject: &str) {
        let (expected, deviation) = (f64::from(trials) * p, (f64::from(trials) * p * (1.0 - p)).sqrt());
        assert!((f64::from(count) - expected).abs() < 5.5 * deviation, "{subject}: {count} of {trials}, expected {expected}");
    }

    #[test]
    fn each_node_is_first_and_last_equally_often() {
        let key_count: u32 = effort(4_000, 200_000);
        let id_sets: [[u32; 8]; 3] = [
            [0, 1, 2, 3, 4, 5, 6, 7],
            [0, 1 << 16, 2 << 16, 3 << 16, 4 << 16, 5 << 16, 6 << 16, 7 << 16],
            [5, 1_000, 99, 65_536, 1_000_000, 4_096, 12_345, u32::MAX],
        ];
        for ids in id_sets {
            let (mut firsts, mut lasts, mut before_counts) = ([0; 8], [0; 8], [[0; 8]; 8]);
            for number in 0..key_count {
                let key = StreamKey::new(u64::from(number), 0);
                let ranks = ids.map(|id| Permutation::new(key).rank(id));
                firsts[index_of(&ranks, ranks.iter().min())] += 1;
                lasts[index_of(&ranks, ranks.iter().max())] += 1;
                for (one, other) in pairs() {
                    before_counts[one][other] += u32::from(ranks[one] < ranks[other]);
                }
            }
            for index in 0..8 {
                assert_near(firsts[index], key_count, 1.0 / 8.0, &format!("node {} is first", ids[index]));
                assert_near(lasts[index], key_count, 1.0 / 8.0, &format!("node {} is last", ids[index]));
            }
            for (one, other) in pairs() {
                assert_near(before_counts[one][other], key_count, 0.5, &format!("node {} before {}", ids[one], ids[other]));
            }
        }
    }

    fn pairs() -> impl Iterator<Item = (usize, usize)> {
        (0..8).flat_map(|one| (one + 1..8).map(move |other| (one, other)))
    }

    fn index_of(ranks: &[u32; 8], wanted: Option<&u32>) -> usize {
        ranks.iter().position(|rank| Some(rank) == wanted).unwrap()
    }

    #[test]
    fn all_orders_of_four_nodes_are_equally_likely() {
        const KEYS: u32 = 240_000;
        let mut orders = crate::base::collections::ChunkMap::new();
        for number in 0..KEYS {
            let permutation = Permutation::new(StreamKey::new(u64::from(number), 1));
            let mut order = [0_u32, 1, 2, 3];
            order.sort_unstable_by_key(|&id| permutation.rank(id));
            *orders.entry(order).or_insert(0) += 1;
        }
        assert_eq!(orders.len(), 24);
        for (order, count) in orders {
            assert_near(count, KEYS, 1.0 / 24.0, &format!("order {order:?}"));
        }
    }
}
