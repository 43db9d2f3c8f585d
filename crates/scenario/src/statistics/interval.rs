//! Confidence intervals: Student's t for means (used by [`super::moments`]), and distribution-free intervals from order
//! statistics for quantiles. Intervals for proportions are in [`super::share`]. An end that the sample cannot bound is infinite.

use super::share::ConfidenceSequence;
use super::special::t_quantile;
use super::{Moments, Quantile};
use libm::{exp, lgamma, log, log1p, sqrt};

/// A closed interval, whose ends may be infinite.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Interval {
    pub low: f64,
    pub high: f64,
}

impl From<Interval> for crate::metrics::Range {
    fn from(Interval { low, high }: Interval) -> crate::metrics::Range {
        crate::metrics::Range { low, high }
    }
}

impl Interval {
    pub const UNBOUNDED: Interval = Interval { low: f64::NEG_INFINITY, high: f64::INFINITY };

    /// Clamps `value` to the interval.
    pub fn nearest(self, value: f64) -> f64 {
        value.max(self.low).min(self.high)
    }
}

/// Returns the sample standard deviation, or `None` for fewer than two values.
pub fn standard_deviation(values: &[f64]) -> Option<f64> {
    Moments::of(values).standard_deviation()
}

/// Returns the standard error of the mean, or `None` for fewer than two values.
pub fn standard_error(values: &[f64]) -> Option<f64> {
    standard_deviation(values).map(|deviation| deviation / sqrt(values.len() as f64))
}

/// Returns Student's t interval for the mean of `count` values. `count` must be at least 2.
pub fn student_interval(mean: f64, standard_error: f64, count: f64, level: f64) -> Interval {
    let half_width = t_quantile(1.0 - level, count - 1.0) * standard_error;
    // An infinite value in the sample makes the standard error infinite or NaN.
    if half_width.is_finite() { Interval { low: mean - half_width, high: mean + half_width } } else { Interval::UNBOUNDED }
}

/// The confidence interval of a quantile, from values in ascending order. Its ends are two order statistics, chosen because the
/// number of values below the true quantile is binomial (David and Nagaraja, *Order Statistics*, 7.1). The coverage is at least
/// `level`.
pub fn quantile_interval(sorted: &[f64], quantile: Quantile, level: f64) -> Interval {
    interval_between(quantile_ranks(sorted.len() as u64, quantile, level), |rank| sorted[rank as usize - 1])
}

/// Returns the 1-based ranks of the two order statistics that bound a quantile of `count` values. A rank is `None` if the sample
/// is too small to bound that side.
pub fn quantile_ranks(count: u64, quantile: Quantile, level: f64) -> (Option<u64>, Option<u64>) {
    let probability = quantile.to_f64();
    let tail = (1.0 - level) / 2.0;
    // B, the number of values below the true quantile, is binomially distributed. The lower rank l satisfies P(B < l) <= tail,
    // and the upper rank u satisfies P(B >= u) <= tail.
    let (mut lower, mut upper) = (0, count + 1);
    let mut cumulative = 0.0;
    for successes in first_relevant_successes(count, probability)..=count {
        // Invariant: `cumulative` is P(B < successes).
        if cumulative <= tail {
            lower = successes;
        }
        if 1.0 - cumulative <= tail {
            upper = successes;
            break;
        }
        cumulative += binomial_probability(count, successes, probability);
    }
    ((lower > 0).then_some(lower), (upper <= count).then_some(upper))
}

/// A confidence interval of a quantile that stays valid when it is recomputed after every value (Howard and Ramdas, Bernoulli 28,
/// 2022, with a different confidence sequence). It contains the values whose rank is plausible for the quantile.
pub fn sequential_quantile_interval(sorted: &[f64], quantile: Quantile, level: f64) -> Interval {
    interval_between(sequential_quantile_ranks(sorted.len() as u64, quantile, level), |rank| sorted[rank as usize - 1])
}

/// Like [`quantile_ranks`], for [`sequential_quantile_interval`].
pub(crate) fn sequential_quantile_ranks(count: u64, quantile: Quantile, level: f64) -> (Option<u64>, Option<u64>) {
    let probability = quantile.to_f64();
    let (min_hits, max_hits) = ConfidenceSequence::tuned_for(probability).plausible_hits(probability, count, level);
    ((min_hits > 0).then_some(min_hits), (max_hits < count).then_some(max_hits + 1))
}

/// Returns how many runs without a failure show, at confidence `level`, that the success probability is at least `share`
/// (strictly between 0 and 1). This is also the smallest sample for which [`quantile_interval`] has a finite upper end for the
/// quantile `share`.
pub fn runs_to_bound(share: f64, level: f64) -> u64 {
    libm::ceil(log((1.0 - level) / 2.0) / log(share)) as u64
}

/// Returns the interval between the values at two 1-based ranks. A missing rank gives an infinite end.
pub(crate) fn interval_between((lower, upper): (Option<u64>, Option<u64>), value_at: impl Fn(u64) -> f64) -> Interval {
    Interval { low: lower.map_or(f64::NEG_INFINITY, &value_at), high: upper.map_or(f64::INFINITY, &value_at) }
}

/// Returns a number of successes below which the binomial tail is less than 1e-30 and can be skipped in sums.
fn first_relevant_successes(count: u64, probability: f64) -> u64 {
    let mean = count as f64 * probability;
    (mean - 12.0 * sqrt(mean * (1.0 - probability)) - 140.0).max(0.0) as u64
}

/// The probability of exactly `successes` successes in `count` trials.
pub(super) fn binomial_probability(count: u64, successes: u64, probability: f64) -> f64 {
    let (n, k) = (count as f64, successes as f64);
    let log_combinations = lgamma(n + 1.0) - lgamma(k + 1.0) - lgamma(n - k + 1.0);
    exp(log_combinations + k * log(probability) + (n - k) * log1p(-probability))
}

#[cfg(test)]
mod tests {
    use super::super::Support;
    use super::*;

    #[test]
    fn mean_interval_matches_a_textbook_example() {
        // The mean is 5, the standard error 2.5820 / sqrt(4), and t(0.975, 3) = 3.1824.
        let mean_interval = |values: &[f64]| Moments::of(values).interval(Support::Real, 0.95);
        let interval = mean_interval(&[2.0, 4.0, 6.0, 8.0]);
        assert!((interval.low - 0.891_5).abs() < 1e-3 && (interval.high - 9.108_5).abs() < 1e-3, "{interval:?}");
        assert_eq!(mean_interval(&[7.0; 5]), Interval::UNBOUNDED);
        assert_eq!(mean_interval(&[1.0, f64::INFINITY]), Interval::UNBOUNDED);
    }

    #[test]
    fn runs_to_bound_is_the_smallest_sample_with_a_finite_interval() {
        for (digits, level, fixed) in
            [("99", 0.95, 368), ("99", 0.99, 528), ("50", 0.95, 6), ("5", 0.95, 72), ("999", 0.95, 3_688)]
        {
            let quantile = Quantile::of_percent_digits(digits).unwrap();
            let share = quantile.to_f64().max(1.0 - quantile.to_f64());
            assert_eq!(runs_to_bound(share, level), fixed, "{quantile}");
            let is_bounded = |count: u64, interval: fn(&[f64], Quantile, f64) -> Interval| {
                let Interval { low, high } = interval(&(0..count).map(|value| value as f64).collect::<Vec<_>>(), quantile, level);
                low.is_finite() && high.is_finite()
            };
            assert!(is_bounded(fixed, quantile_interval) && !is_bounded(fixed - 1, quantile_interval), "{quantile}");
            // Looking after every run costs more runs.
            assert!(!is_bounded(fixed, sequential_quantile_interval) && is_bounded(4 * fixed, sequential_quantile_interval));
        }
    }

    #[test]
    fn quantile_ranks_match_published_tables() {
        let one_to = |count: u64| (1..=count).map(|value| value as f64).collect::<Vec<_>>();
        // The expected ranks are those of the exact 95 % interval of the median in Conover, table A3.
        for (count, low, high) in [(6, 1.0, 6.0), (10, 2.0, 9.0), (20, 6.0, 15.0), (100, 40.0, 61.0)] {
            assert_eq!(quantile_interval(&one_to(count), Quantile::P50, 0.95), Interval { low, high }, "{count}");
        }
        let few = quantile_interval(&one_to(100), Quantile::P99, 0.95);
        assert_eq!((few.low, few.high), (97.0, f64::INFINITY), "100 runs are too few for an upper bound of the p99");
        assert_eq!(quantile_interval(&one_to(3), Quantile::P50, 0.95), Interval::UNBOUNDED);
        let many = quantile_interval(&one_to(100_000), Quantile::P99, 0.99);
        assert!((98_910.0..98_930.0).contains(&many.low) && (99_070.0..99_090.0).contains(&many.high), "{many:?}");
    }

    #[test]
    fn sequential_intervals_are_wider() {
        let values: Vec<f64> = (1..=1_000).map(f64::from).collect();
        for quantile in [Quantile::P50, Quantile::P90, Quantile::P99] {
            let (fixed, sequential) =
                (quantile_interval(&values, quantile, 0.95), sequential_quantile_interval(&values, quantile, 0.95));
            assert!(sequential.low < fixed.low && fixed.high < sequential.high, "{quantile}: {fixed:?}, {sequential:?}");
            let width_ratio = (sequential.high.min(1_000.0) - sequential.low) / (fixed.high.min(1_000.0) - fixed.low);
            assert!(width_ratio < 2.0, "{quantile}: {width_ratio} times");
        }
        assert_eq!(sequential_quantile_interval(&[1.0], Quantile::P50, 0.95), Interval::UNBOUNDED);
    }

    #[test]
    fn skewed_values_need_a_larger_sample() {
        // One of 100 values is 1: the skewness is 98 / sqrt(99) = 9.85, and 25 times its square is 2,425.
        let rare: Vec<f64> = (0..100).map(|index| f64::from(index == 0)).collect();
        assert_eq!(Moments::of(&rare).values_needed(), Some(2_426));
        let even: Vec<f64> = (0..100).map(f64::from).collect();
        assert_eq!([&even[..], &[3.0; 10]].map(|values| Moments::of(values).values_needed()), [None, None]);
        assert_eq!(standard_deviation(&[3.0]), None);
        assert!((standard_deviation(&[2.0, 4.0, 6.0, 8.0]).unwrap() - 2.582).abs() < 1e-3);
    }

    #[test]
    fn quantile_intervals_cover_at_least_their_level() {
        // Compute the exact coverage by summing the binomial probabilities between the two ranks.
        for count in [5u64, 17, 60, 333] {
            for quantile in [Quantile::P50, Quantile::P90, Quantile::P99] {
                let values: Vec<f64> = (1..=count).map(|value| value as f64).collect();
                let interval = quantile_interval(&values, quantile, 0.95);
                let (low, high) = (interval.low.max(0.0) as u64, interval.high.min(count as f64 + 1.0) as u64);
                let covered: f64 = (low..high).map(|below| binomial_probability(count, below, quantile.to_f64())).sum();
                assert!(covered >= 0.95 - 1e-12, "{quantile} of {count}: {covered}");
            }
        }
    }
}
