//! Zipf's law: the k-th most popular of `n` keys has the probability `k^-s / H(n, s)`, where `H(n, s)` is the sum of `k^-s` over
//! all keys (Knuth, The Art of Computer Programming 3, §6.1).
//!
//! Up to [`TABLE_KEYS_MAX`] keys, a table stores the cumulative probabilities, multiplied by 2^64. For more keys,
//! rejection-inversion (Hörmann and Derflinger, "Rejection-Inversion to Generate Variates from Monotone Discrete Distributions",
//! ACM TOMACS 6(3), 1996) needs no table and on average fewer than 1.1 attempts. Both use the floating-point functions of `libm`,
//! so that all platforms draw the same keys.

use crate::base::random::lane;
use std::sync::{Arc, OnceLock};

/// The largest number of keys for which a table is used. Building the table takes a millisecond or two.
const TABLE_KEYS_MAX: u32 = 1 << 14;

/// A distribution of keys by Zipf's law. Clones share the lazily built table.
#[derive(Clone, Debug)]
pub struct Zipf {
    keys: u32,
    skew: f64,
    method: Arc<OnceLock<SamplingMethod>>,
}

#[derive(Debug)]
enum SamplingMethod {
    /// The cumulative probability of each key except the last, multiplied by 2^64. The probability of each key has an absolute
    /// error of at most 2^-64 and a relative error of at most 2^-50.
    Table(Box<[u64]>),
    RejectionInversion(RejectionInversion),
}

impl Zipf {
    /// # Panics
    /// If there are no keys, or if the skew is not a positive finite number.
    pub fn new(keys: u32, skew: f64) -> Zipf {
        assert!(keys > 0 && skew > 0.0 && skew.is_finite(), "invalid Zipf distribution: {keys} keys, skew {skew}");
        Zipf { keys, skew, method: Arc::default() }
    }

    pub fn keys(&self) -> u32 {
        self.keys
    }

    /// The exponent `s`.
    pub fn skew(&self) -> f64 {
        self.skew
    }

    /// Returns the key for a random draw. Key 0 is the most frequent.
    #[inline]
    pub fn key(&self, draw: u64) -> u32 {
        let build_method = || match self.keys {
            ..=TABLE_KEYS_MAX => SamplingMethod::Table(cumulative_probabilities(self.keys, self.skew)),
            _ => SamplingMethod::RejectionInversion(RejectionInversion::new(self.keys, self.skew)),
        };
        match self.method.get_or_init(build_method) {
            SamplingMethod::Table(cumulative) => cumulative.partition_point(|end| *end <= draw) as u32,
            SamplingMethod::RejectionInversion(rejection) => rejection.key(draw),
        }
    }
}

impl PartialEq for Zipf {
    fn eq(&self, other: &Zipf) -> bool {
        (self.keys, self.skew) == (other.keys, other.skew)
    }
}

/// The first key's weight in fixed point. The sum of 2^14 weights stays below 2^96, so shifting it by 32 bits cannot overflow.
const FIRST_WEIGHT: f64 = (1u128 << 79) as f64;

/// The cumulative probabilities of all keys except the last, multiplied by 2^64.
fn cumulative_probabilities(keys: u32, skew: f64) -> Box<[u64]> {
    // Sum integers, because a sum of floats would accumulate rounding errors.
    let weight = |key: u32| (libm::pow(f64::from(key), -skew) * FIRST_WEIGHT) as u128;
    let total: u128 = (1..=keys).map(weight).sum();
    let mut sum = 0;
    let next_cumulative = |key| {
        sum += weight(key);
        // Compute sum * 2^64 / total by long division in two 32-bit steps.
        let (high, remainder) = ((sum << 32) / total, (sum << 32) % total);
        // The weights of the last keys may be 0. Their cumulative probability of 1 is 2^64, which saturates.
        u64::try_from((high << 32) + (remainder << 32) / total).unwrap_or(u64::MAX)
    };
    (1..keys).map(next_cumulative).collect()
}

/// Rejection-inversion sampling. A uniform random point under the curve `x^-s`, for x from 1/2, selects the nearest integer as
/// the key. The curve is convex, so the area around each key is at least the key's weight; points in the excess area are
/// rejected.
#[derive(Clone, Copy, PartialEq, Debug)]
struct RejectionInversion {
    keys: f64,
    skew: f64,
    /// The values of `integral` that bound the sampled area. `lower` is chosen so that the first key has no excess area.
    lower: f64,
    upper: f64,
    /// The squeeze test: points at most this far below their key are accepted without evaluating the integral.
    accepted_distance: f64,
}

impl RejectionInversion {
    fn new(keys: u32, skew: f64) -> RejectionInversion {
        let mut zipf = RejectionInversion { keys: f64::from(keys), skew, lower: 0.0, upper: 0.0, accepted_distance: 0.0 };
        zipf.lower = zipf.integral(1.5) - 1.0;
        zipf.upper = zipf.integral(zipf.keys + 0.5);
        zipf.accepted_distance = 2.0 - zipf.inverse_integral(zipf.integral(2.5) - zipf.weight(2.0));
        zipf
    }

    fn key(&self, draw: u64) -> u32 {
        for attempt in 0.. {
            // 53 random bits, plus half a step to exclude 0 and 1.
            let uniform = ((lane(draw, attempt) >> 11) as f64 + 0.5) / (1u64 << 53) as f64;
            let area = self.upper + uniform * (self.lower - self.upper);
            let point = self.inverse_integral(area);
            let key = libm::floor(point + 0.5).clamp(1.0, self.keys);
            if key - point <= self.accepted_distance || area >= self.integral(key + 0.5) - self.weight(key) {
                return key as u32 - 1;
            }
        }
        unreachable!("the loop ends only by accepting a point")
    }

    fn weight(&self, x: f64) -> f64 {
        libm::pow(x, -self.skew)
    }

    /// `(x^(1-s) - 1) / (1 - s)`, and its limit `ln x` at `s = 1`.
    fn integral(&self, x: f64) -> f64 {
        let log = libm::log(x);
        let exponent = (1.0 - self.skew) * log;
        // Near 0, the quotient would lose precision, so a series replaces it.
        if exponent.abs() > 1e-8 { libm::expm1(exponent) / (1.0 - self.skew) } else { log * (1.0 + exponent / 2.0) }
    }

    /// The inverse function of `integral`.
    fn inverse_integral(&self, area: f64) -> f64 {
        let scaled = ((1.0 - self.skew) * area).max(-1.0);
        libm::exp(if scaled.abs() > 1e-8 { libm::log1p(scaled) / (1.0 - self.skew) } else { area * (1.0 - scaled / 2.0) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::random::StreamKey;
    use quorate_effort::effort;

    /// Reference probabilities from the definition. The weights are summed smallest first for accuracy.
    fn probabilities(keys: u32, skew: f64) -> Vec<f64> {
        let weights: Vec<f64> = (1..=keys).map(|key| libm::pow(f64::from(key), -skew)).collect();
        let total: f64 = weights.iter().rev().sum();
        weights.into_iter().map(|weight| weight / total).collect()
    }

    /// The chi-square statistic and its degrees of freedom. Adjacent keys are pooled to an expected count of `EXPECTED_MIN`.
    fn chi_square(probabilities: &[f64], counts: &[u64], draws: f64) -> (f64, f64) {
        const EXPECTED_MIN: f64 = 20.0;
        let (mut statistic, mut cells) = (0.0, 0.0);
        let (mut expected, mut observed) = (0.0, 0.0);
        let (mut rest_expected, mut rest_observed) = (draws, draws);
        for (share, count) in probabilities.iter().zip(counts) {
            expected += share * draws;
            observed += *count as f64;
            if expected >= EXPECTED_MIN && rest_expected - expected >= EXPECTED_MIN {
                statistic += (observed - expected) * (observed - expected) / expected;
                cells += 1.0;
                (rest_expected, rest_observed) = (rest_expected - expected, rest_observed - observed);
                (expected, observed) = (0.0, 0.0);
            }
        }
        if rest_expected > 0.0 {
            statistic += (rest_observed - rest_expected) * (rest_observed - rest_expected) / rest_expected;
            cells += 1.0;
        }
        (statistic, cells - 1.0)
    }

    /// The 1 - 1e-6 quantile of the chi-square distribution, by the approximation of Wilson and Hilferty. The corresponding
    /// quantile of the normal distribution is 4.7534.
    fn critical_value(degrees_of_freedom: f64) -> f64 {
        let variance = 2.0 / (9.0 * degrees_of_freedom);
        let cube_root = 1.0 - variance + 4.7534 * libm::sqrt(variance);
        degrees_of_freedom * cube_root * cube_root * cube_root
    }

    fn assert_follows_zipf(keys: u32, skew: f64, zipf: &Zipf) {
        let draws: u32 = effort(4_000, 400_000);
        let stream = StreamKey::new(u64::from(keys), skew.to_bits());
        let mut counts = vec![0; keys as usize];
        (0..draws).for_each(|counter| counts[zipf.key(stream.draw(1, counter)) as usize] += 1);
        let (statistic, degrees_of_freedom) = chi_square(&probabilities(keys, skew), &counts, f64::from(draws));
        assert!(
            degrees_of_freedom >= 1.0 && statistic < critical_value(degrees_of_freedom),
            "{keys} keys, skew {skew}: chi-square {statistic}"
        );
    }

    const SKEWS: [f64; 7] = [0.01, 0.5, 0.99, 1.0, 1.01, 1.5, 3.0];

    #[test]
    fn keys_follow_the_distribution() {
        for keys in [2, 3, 10, 100, 1_000, TABLE_KEYS_MAX, TABLE_KEYS_MAX + 1, effort(30_000, 1_000_000)] {
            for skew in SKEWS {
                assert_follows_zipf(keys, skew, &Zipf::new(keys, skew));
            }
        }
    }

    #[test]
    fn rejection_inversion_gives_the_same_distribution_as_the_table() {
        for keys in [2, 3, 10, 1_000] {
            for skew in SKEWS {
                let method = SamplingMethod::RejectionInversion(RejectionInversion::new(keys, skew));
                assert_follows_zipf(keys, skew, &Zipf { keys, skew, method: Arc::new(OnceLock::from(method)) });
            }
        }
    }

    #[test]
    fn the_table_agrees_with_a_sum_of_floats() {
        for keys in [1, 2, 10, 1_000, TABLE_KEYS_MAX] {
            for skew in SKEWS {
                let cumulative = cumulative_probabilities(keys, skew);
                assert_eq!(cumulative.len() as u32, keys - 1);
                let mut previous = 0;
                for (end, share) in cumulative.iter().zip(probabilities(keys, skew)) {
                    let probability = (end - previous) as f64 / libm::exp2(64.0);
                    assert!(
                        (probability - share).abs() <= share * libm::exp2(-45.0) + libm::exp2(-63.0),
                        "{keys} keys, skew {skew}: {probability}, expected {share}"
                    );
                    previous = *end;
                }
            }
        }
        // The weights are 1, 1/2 and 1/3, with a sum of 11/6. The error comes from 1/3, which is not exact as a float.
        for (end, elevenths) in cumulative_probabilities(3, 1.0).iter().zip([6u128, 9]) {
            assert!(u128::from(*end).abs_diff((elevenths << 64) / 11) < 1 << 12, "{end}");
        }
    }

    #[test]
    fn extreme_draws_give_valid_keys() {
        for (keys, skew) in [(1, 1.0), (5, 40.0), (1_000, 300.0), (u32::MAX, 0.2), (u32::MAX, 1.0), (u32::MAX, 5.0)] {
            let zipf = Zipf::new(keys, skew);
            for draw in [0, 1, u64::MAX / 2, u64::MAX - 1, u64::MAX] {
                assert!(zipf.key(draw) < keys, "{keys} {skew} {draw}");
            }
        }
    }

    #[test]
    fn draws_match_golden_values() {
        let stream = StreamKey::new(1, 2);
        for (keys, skew, golden) in GOLDEN {
            let zipf = Zipf::new(keys, skew);
            let drawn_keys: Vec<u32> = (0..8).map(|counter| zipf.key(stream.draw(0, counter))).collect();
            assert_eq!(drawn_keys, golden, "{keys} {skew}");
        }
    }

    const GOLDEN: [(u32, f64, [u32; 8]); 4] = [
        (10, 0.5, [9, 6, 2, 3, 3, 1, 7, 0]),
        (1_000, 0.99, [726, 158, 16, 35, 20, 2, 372, 0]),
        (1_000_000, 1.0, [2_540, 1_751, 3_016, 18, 9_501, 116, 23, 5]),
        (1_000_000, 1.2, [30, 23, 35, 1, 90, 4, 1, 0]),
    ];
}
