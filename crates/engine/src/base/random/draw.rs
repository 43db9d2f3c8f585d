//! Unbiased choices among `bound` alternatives from a single draw (64 random bits).
//!
//! Uses Lemire's method: multiply the draw by the bound, take the high word, and reject the few draws that would bias the result
//! (Daniel Lemire, "Fast Random Integer Generation in an Interval", ACM TOMACS 29(1), 2019). A rejected draw is replaced by a
//! value derived from that draw and the attempt number, so every choice consumes exactly one draw of its random stream.

use super::mixer::{redraw, wide_multiply};

/// 64 random bits from which to make a choice. Stateless: the same draw always gives the same choice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Draw(pub u64);

impl Draw {
    /// Returns a uniformly distributed number in `0..bound`.
    ///
    /// # Panics
    /// If `bound` is 0.
    #[inline]
    pub const fn below(self, bound: u64) -> u64 {
        assert!(bound != 0, "a choice needs at least one alternative");
        let product = wide_multiply(self.0, bound);
        // The rejection threshold, 2^64 mod `bound`, is less than `bound`, so this test avoids the division for nearly all draws.
        if product as u64 >= bound {
            return (product >> 64) as u64;
        }
        below_with_rejection(self.0, bound)
    }
}

/// The slow path of [`Draw::below`], kept separate so that only the common case is inlined.
#[cold]
const fn below_with_rejection(draw: u64, bound: u64) -> u64 {
    let rejection_threshold = bound.wrapping_neg() % bound;
    let mut product = draw as u128 * bound as u128;
    let mut attempt = 0;
    // Each attempt is rejected with a probability of at most 1/2, so 2^32 rejections in a row do not happen.
    while (product as u64) < rejection_threshold {
        product = redraw(draw, attempt) as u128 * bound as u128;
        attempt += 1;
    }
    (product >> 64) as u64
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::random::StreamKey;

    #[test]
    fn choices_are_uniform() {
        let key = StreamKey::new(1, 2);
        for bound in [1, 2, 3, 5, 7, 10, 64, 1_000] {
            let mut counts = vec![0_u64; bound as usize];
            let draws = 200 * bound.max(50);
            for counter in 0..draws {
                counts[Draw(key.draw(bound as u32, counter as u32)).below(bound) as usize] += 1;
            }
            let expected = draws as f64 / bound as f64;
            let chi_square: f64 =
                counts.iter().map(|&count| (count as f64 - expected) * (count as f64 - expected) / expected).sum();
            // The mean is `bound` - 1 and the standard deviation sqrt(2 (`bound` - 1)). Allow 7 deviations, plus 25 for skewness.
            let degrees_of_freedom = (bound - 1) as f64;
            assert!(
                chi_square <= degrees_of_freedom + 7.0 * (2.0 * degrees_of_freedom).sqrt() + 25.0,
                "bound {bound}: chi-square {chi_square}"
            );
        }
    }

    #[test]
    fn choices_are_unbiased_when_many_draws_are_rejected() {
        // With three quarters of 2^64 as the bound, a quarter of all draws is rejected. Without rejections, every third value
        // would be twice as likely as the others.
        let bound = 3 << 62;
        let key = StreamKey::new(3, 4);
        let mut residue_counts = [0_i64; 3];
        let draws = 300_000;
        for counter in 0..draws {
            residue_counts[(Draw(key.draw(0, counter)).below(bound) % 3) as usize] += 1;
        }
        // The standard deviation is 258. At a significance level of 1e-6, the limit is 4.9 deviations.
        for (residue, count) in residue_counts.into_iter().enumerate() {
            assert!((count - i64::from(draws) / 3).abs() < 1_265, "residue {residue}: {count}");
        }
    }

    #[test]
    fn choices_match_golden_values() {
        for (draw, bound, expected) in GOLDEN {
            assert_eq!(Draw(draw).below(bound), expected, "{draw:#x} below {bound}");
        }
    }

    /// (draw, bound, expected choice)
    const GOLDEN: [(u64, u64, u64); 6] = [
        (0, 1, 0),
        (u64::MAX, 10, 9),
        (1 << 63 | 1, 10, 5),
        // These draws are rejected: the low word of the product is below the rejection threshold.
        (1 << 63, 10, 8),
        (0, 10, 0),
        (0, 3 << 62, 1_017_407_230_638_210_602),
    ];

    #[test]
    #[should_panic(expected = "a choice needs at least one alternative")]
    fn a_bound_of_zero_panics() {
        Draw(1).below(0);
    }
}
