//! Quantiles, probabilities and means of continuous distributions, in floating point and accurate in both tails.
//!
//! All maths goes through `libm`, so the results are identical on every platform. Bounds, rounding and validation are in
//! [`super::truncated`] and [`super::Distribution`].

use super::distribution::Tail;
use super::normal::{normal_density, normal_probability, normal_quantile, normal_upper_tail};
use libm::{exp, expm1, log, log1p};

/// An untruncated distribution. Callers guarantee that all parameters are finite and positive, except that a normal distribution
/// may have mean 0. Only a normal distribution has negative values. `sigma` is the standard deviation of the logarithm.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum ContinuousDistribution {
    Lognormal { median: f64, sigma: f64 },
    Exponential { mean: f64 },
    Normal { mean: f64, stddev: f64 },
    Pareto { scale: f64, shape: f64 },
}

impl ContinuousDistribution {
    /// The value `x` for which [`Self::tail_probability`] is `p`.
    pub(super) fn tail_quantile(&self, tail: Tail, p: f64) -> f64 {
        match (*self, tail) {
            (ContinuousDistribution::Lognormal { median, sigma }, Tail::Lower) => median * exp(sigma * normal_quantile(p)),
            (ContinuousDistribution::Lognormal { median, sigma }, Tail::Upper) => median * exp(-sigma * normal_quantile(p)),
            (ContinuousDistribution::Exponential { mean }, Tail::Lower) => mean * -log1p(-p),
            (ContinuousDistribution::Exponential { mean }, Tail::Upper) => mean * -log(p),
            (ContinuousDistribution::Normal { mean, stddev }, Tail::Lower) => mean + stddev * normal_quantile(p),
            (ContinuousDistribution::Normal { mean, stddev }, Tail::Upper) => mean - stddev * normal_quantile(p),
            (ContinuousDistribution::Pareto { scale, shape }, Tail::Lower) => scale * exp(-log1p(-p) / shape),
            (ContinuousDistribution::Pareto { scale, shape }, Tail::Upper) => scale * exp(-log(p) / shape),
        }
    }

    /// The probability of values below `x` (lower tail) or above `x` (upper tail). `x` may be infinite.
    pub(super) fn tail_probability(&self, tail: Tail, x: f64) -> f64 {
        match (*self, tail) {
            (ContinuousDistribution::Lognormal { median, sigma }, Tail::Lower) => normal_upper_tail(-log(x / median) / sigma),
            (ContinuousDistribution::Lognormal { median, sigma }, Tail::Upper) => normal_upper_tail(log(x / median) / sigma),
            (ContinuousDistribution::Exponential { mean }, Tail::Lower) => -expm1(-x / mean),
            (ContinuousDistribution::Exponential { mean }, Tail::Upper) => exp(-x / mean),
            (ContinuousDistribution::Normal { mean, stddev }, Tail::Lower) => normal_upper_tail((mean - x) / stddev),
            (ContinuousDistribution::Normal { mean, stddev }, Tail::Upper) => normal_upper_tail((x - mean) / stddev),
            (ContinuousDistribution::Pareto { scale, shape }, Tail::Lower) => -expm1(-shape * log(x.max(scale) / scale)),
            (ContinuousDistribution::Pareto { scale, shape }, Tail::Upper) => exp(-shape * log(x.max(scale) / scale)),
        }
    }

    /// The probability of values between the bounds. `high` may be infinite.
    pub(super) fn probability_between(&self, low: f64, high: f64) -> f64 {
        let (below, above) = (self.tail_probability(Tail::Lower, low), self.tail_probability(Tail::Upper, high));
        // Subtract the smaller probabilities to limit cancellation error.
        if below > 0.5 {
            self.tail_probability(Tail::Upper, low) - above
        } else if above > 0.5 {
            self.tail_probability(Tail::Lower, high) - below
        } else {
            1.0 - below - above
        }
    }

    /// The conditional mean of the values between `low` and `high`. Both `high` and the result may be infinite.
    pub(super) fn mean_within(&self, low: f64, high: f64) -> f64 {
        let mean = match *self {
            ContinuousDistribution::Lognormal { median, sigma } => {
                let (z_low, z_high) = (log(low / median) / sigma, log(high / median) / sigma);
                median
                    * exp(sigma * sigma / 2.0)
                    * (normal_probability(z_low - sigma, z_high - sigma) / normal_probability(z_low, z_high))
            }
            ContinuousDistribution::Exponential { mean } => exponential_mean(mean, low, high),
            ContinuousDistribution::Normal { mean, stddev } => {
                let (z_low, z_high) = ((low - mean) / stddev, (high - mean) / stddev);
                mean + stddev * (normal_density(z_low) - normal_density(z_high)) / normal_probability(z_low, z_high)
            }
            ContinuousDistribution::Pareto { scale, shape } => pareto_mean(shape, low.max(scale), high),
        };
        // Cancellation error can push the result outside narrow bounds.
        mean.clamp(low, high)
    }
}

/// The mean of a truncated exponential distribution. The distribution is memoryless, so `low` merely shifts it.
fn exponential_mean(mean: f64, low: f64, high: f64) -> f64 {
    let width = high - low;
    if width.is_infinite() { low + mean } else { low + mean - width / expm1(width / mean) }
}

/// The mean of a truncated Pareto distribution. Conditioned on exceeding `low`, the distribution is Pareto with scale `low`.
fn pareto_mean(shape: f64, low: f64, high: f64) -> f64 {
    let (log_ratio, one_minus_shape) = (log(high / low), 1.0 - shape);
    if log_ratio.is_infinite() {
        return if shape > 1.0 { low * (shape / (shape - 1.0)) } else { f64::INFINITY };
    }
    // The integral of x^-shape from 1 to `high / low`. For shape 1, the integral is the logarithm.
    let integral = if one_minus_shape == 0.0 { log_ratio } else { expm1(one_minus_shape * log_ratio) / one_minus_shape };
    low * (shape * integral / -expm1(-shape * log_ratio))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cases() -> Vec<ContinuousDistribution> {
        let mut cases = vec![
            ContinuousDistribution::Lognormal { median: 5e6, sigma: 0.894 },
            ContinuousDistribution::Lognormal { median: 1.0, sigma: 8.0 },
            ContinuousDistribution::Exponential { mean: 5e6 },
            ContinuousDistribution::Normal { mean: 5e6, stddev: 1e6 },
            ContinuousDistribution::Normal { mean: 0.0, stddev: 1.0 },
        ];
        cases.extend([0.3, 1.0, 1.51, 3.35, 10.0].map(|shape| ContinuousDistribution::Pareto { scale: 235_000.0, shape }));
        cases
    }

    /// Quantiles and probabilities are implemented separately, so check that they are inverses in both tails.
    #[test]
    fn quantiles_and_probabilities_are_inverse() {
        for case in cases() {
            for k in 1..=48 {
                let p = 1.0 / (1_u64 << k) as f64;
                for tail in [Tail::Lower, Tail::Upper] {
                    let x = case.tail_quantile(tail, p);
                    let recovered = case.tail_probability(tail, x);
                    // Allow for rounding error in `x`, which matters for small probabilities near a positive minimum.
                    let tolerance = match (case, tail) {
                        (ContinuousDistribution::Pareto { shape, .. }, Tail::Lower) => shape * 1e-15 / p,
                        (ContinuousDistribution::Normal { mean, stddev }, _) => mean / stddev * 1e-14,
                        _ => 0.0,
                    };
                    assert!(
                        (recovered / p - 1.0).abs() < 1e-12 + tolerance,
                        "{case:?} {tail:?} 2^-{k}: {x}, recovered {recovered}"
                    );
                    let total = case.probability_between(minimum(&case), x) + case.tail_probability(Tail::Upper, x);
                    assert!((total - 1.0).abs() < 1e-15);
                }
            }
        }
    }

    /// The lower end of the distribution's support.
    fn minimum(case: &ContinuousDistribution) -> f64 {
        if let ContinuousDistribution::Normal { .. } = case { f64::NEG_INFINITY } else { 0.0 }
    }

    /// The reference value is the average of the quantiles at evenly spaced probabilities.
    #[test]
    fn means_match_averages_of_quantiles() {
        const POINTS: u32 = 1 << 14;
        for case in cases() {
            for (from, to) in [(0.0, 0.9), (0.1, 0.2), (0.6, 0.99), (0.99, 0.999)] {
                let lower_quantile = |p: f64| case.tail_quantile(Tail::Lower, p);
                let quantile_at = |p: f64| if p <= 0.5 { lower_quantile(p) } else { case.tail_quantile(Tail::Upper, 1.0 - p) };
                let (low, high) = (if from == 0.0 { minimum(&case).max(-1e7) } else { quantile_at(from) }, quantile_at(to));
                let from = case.tail_probability(Tail::Lower, low);
                let midpoint_quantile = |n: u32| quantile_at(from + (to - from) * (f64::from(n) + 0.5) / f64::from(POINTS));
                let sum: f64 = (0..POINTS).map(midpoint_quantile).sum();
                let (mean, expected) = (case.mean_within(low, high), sum / f64::from(POINTS));
                assert!((mean - expected).abs() < 1e-4 * (high - low), "{case:?} {low} to {high}: {mean}, expected {expected}");
            }
        }
    }

    #[test]
    fn probabilities_are_exact_at_the_ends_of_the_support() {
        for case in cases() {
            assert_eq!(case.tail_probability(Tail::Lower, minimum(&case)), 0.0, "{case:?}");
            assert_eq!(case.tail_probability(Tail::Upper, f64::INFINITY), 0.0, "{case:?}");
            assert_eq!(case.probability_between(minimum(&case), f64::INFINITY), 1.0, "{case:?}");
            assert_eq!(case.tail_quantile(Tail::Upper, 0.0), f64::INFINITY, "{case:?}");
        }
    }
}
