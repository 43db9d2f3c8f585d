//! The latency distributions of scenarios: parameters, quantiles and means.
//!
//! To add a continuous distribution, add a variant here, its validation in `parts.rs` and its formulas in `continuous.rs`.
//! Sampling tables, truncation, shifts and mixtures need no changes. A discrete distribution needs its own `Shape`.
//!
//! Sampling is in `sampler.rs`. This file uses floating point only on parameters, never on a random draw.

use libm::exp;
use std::sync::Arc;

use super::invalid::InvalidDistribution;
use super::parts::{self, Part, Shape};

/// A distribution of latencies in nanoseconds. Its parameters may be invalid: see [`Distribution::validate`].
#[derive(Debug, Clone, PartialEq)]
pub enum Distribution {
    Constant {
        /// May be 0.
        ns: u64,
    },
    /// Every whole nanosecond between the bounds is equally likely.
    Uniform {
        low_ns: u64,
        /// Inclusive.
        high_ns: u64,
    },
    /// Defined by its median and 99th percentile, which are commonly measured. If both are equal, the latency is constant.
    Lognormal {
        /// Must be at least 1.
        median_ns: u64,
        /// Must be at least the median.
        p99_ns: u64,
    },
    Exponential {
        /// Must be at least 1.
        mean_ns: u64,
    },
    /// A normal distribution truncated at 0, as if negative values were redrawn. Truncation raises [`Distribution::mean`], but by
    /// less than 0.2 % if `mean_ns` is at least three standard deviations.
    Normal {
        /// The mean before truncation.
        mean_ns: u64,
        /// The standard deviation before truncation; 0 makes the latency constant.
        stddev_ns: u64,
    },
    /// The latency exceeds `x` with probability (scale/x)^shape. For shapes up to 1, the mean is infinite. Samples are always
    /// finite, because they are capped at the 1 - 2^-48 quantile and at `u64::MAX`.
    Pareto {
        /// The minimum latency. Must be at least 1.
        scale_ns: u64,
        /// The tail index, often called alpha. Must be positive. Lower values give a heavier tail.
        shape: f64,
    },
    /// Each latency comes from one of the components, chosen by weight.
    Mixture {
        /// Must not be empty. A component may itself be a mixture.
        components: Arc<[Component]>,
    },
    /// Each sample is equally likely, and no other values occur. [`Distribution::empirical`] sorts the samples.
    Empirical {
        /// 1 to [`Distribution::SAMPLES_MAX`] samples in ascending order. A repeated value is drawn more often.
        samples_ns: Arc<[u64]>,
    },
    /// Another distribution plus a constant.
    Shifted { by_ns: u64, latency: Arc<Distribution> },
    /// Another distribution restricted to the bounds, as if values outside were redrawn. At least one bound is required, and the
    /// bounds must retain a probability mass of at least [`Distribution::INSIDE_MIN`].
    Truncated {
        latency: Arc<Distribution>,
        /// Inclusive.
        low_ns: Option<u64>,
        /// Inclusive.
        high_ns: Option<u64>,
    },
}

/// One weighted component of a [`Distribution::Mixture`].
#[derive(Debug, Clone, PartialEq)]
pub struct Component {
    /// How often this component is chosen, relative to the other weights. Must be positive.
    pub weight: f64,
    pub latency: Distribution,
}

impl Component {
    /// The largest allowed weight, chosen so that sums of weights cannot overflow.
    pub const WEIGHT_MAX: f64 = 1e300;

    /// Checks only this weight. [`Distribution::validate`] also checks that it is not too small compared to the other weights.
    ///
    /// # Errors
    /// Returns an error if the weight is not positive or exceeds [`Component::WEIGHT_MAX`].
    pub fn validate_weight(&self) -> Result<(), InvalidDistribution> {
        // This check also rejects NaN.
        if !(f64::MIN_POSITIVE..=Component::WEIGHT_MAX).contains(&self.weight) {
            return Err(InvalidDistribution::WeightOutOfRange { weight: self.weight });
        }
        Ok(())
    }
}

/// The 0.99 quantile of the standard normal distribution.
pub(super) const NORMAL_QUANTILE_99: f64 = 2.326_347_874_040_841;

impl Distribution {
    pub const SAMPLES_MAX: usize = 100_000;
    /// The maximum number of components of a mixture, including those of nested mixtures. Each needs a sampling table.
    pub const COMPONENTS_MAX: usize = 64;
    /// The smallest share of all draws that a mixture component may have. A rarer component would never be chosen.
    pub const SHARE_MIN: f64 = 1e-12;
    /// The smallest probability mass that a truncation must retain. Less mass suggests that the bounds are a mistake.
    pub const INSIDE_MIN: f64 = 1e-6;

    /// A lognormal distribution, given by the mean `mu` and the standard deviation `sigma` of the logarithm of nanoseconds.
    /// Median and 99th percentile are rounded to whole nanoseconds.
    ///
    /// # Errors
    /// If `sigma` is negative, if `mu` or `sigma` is not finite, or if the quantiles are not between 1 and `u64::MAX`
    /// nanoseconds.
    pub fn lognormal_of_logarithm(mu: f64, sigma: f64) -> Result<Distribution, InvalidDistribution> {
        let (median, p99) = (exp(mu), exp(mu + NORMAL_QUANTILE_99 * sigma));
        let is_valid = |quantile: f64| (0.5..u64::MAX as f64).contains(&quantile);
        // The negated form also rejects NaN.
        if !(sigma >= 0.0 && is_valid(median) && is_valid(p99)) {
            return Err(InvalidDistribution::LogarithmOutOfRange);
        }
        Ok(Distribution::Lognormal { median_ns: round_to_ns(median), p99_ns: round_to_ns(p99) })
    }

    /// Builds an empirical distribution from samples in any order.
    pub fn empirical(mut samples_ns: Vec<u64>) -> Distribution {
        samples_ns.sort_unstable();
        Distribution::Empirical { samples_ns: samples_ns.into() }
    }

    pub fn mixture(components: impl IntoIterator<Item = (f64, Distribution)>) -> Distribution {
        let components = components.into_iter().map(|(weight, latency)| Component { weight, latency });
        Distribution::Mixture { components: components.collect() }
    }

    pub fn shifted(self, by_ns: u64) -> Distribution {
        Distribution::Shifted { by_ns, latency: Arc::new(self) }
    }

    /// Restricts the distribution to the given bounds, both inclusive.
    pub fn truncated(self, low_ns: Option<u64>, high_ns: Option<u64>) -> Distribution {
        Distribution::Truncated { latency: Arc::new(self), low_ns, high_ns }
    }

    /// Checks the parameters.
    ///
    /// # Errors
    /// Returns the first invalid parameter.
    pub fn validate(&self) -> Result<(), InvalidDistribution> {
        self.parts().map(|_| ())
    }

    /// The `p`-quantile in nanoseconds. For an unbounded distribution, the quantile at 1 is infinite. Reports show these exact
    /// values, and the sampler's tables are built from them. Quantiles of mixtures are found by bisection.
    ///
    /// # Panics
    /// If `p` is not between 0 and 1, or if the distribution is invalid.
    pub fn quantile(&self, p: f64) -> f64 {
        assert!((0.0..=1.0).contains(&p), "a quantile needs a probability between 0 and 1, not {p}");
        let parts = self.valid_parts();
        // `1.0 - p` is exact for `p >= 0.5` (Sterbenz lemma).
        if p <= 0.5 { parts::tail_quantile(&parts, Tail::Lower, p) } else { parts::tail_quantile(&parts, Tail::Upper, 1.0 - p) }
    }

    /// In ns.
    pub(crate) fn median(&self) -> u64 {
        libm::round(self.quantile(0.5)) as u64
    }

    /// The exact mean in nanoseconds, without rounding or saturation. May be infinite for a Pareto distribution.
    ///
    /// # Panics
    /// If the distribution is invalid.
    pub fn mean(&self) -> f64 {
        parts::mean(&self.valid_parts())
    }

    /// Like [`Distribution::parts`], for a distribution that has been validated.
    ///
    /// # Panics
    /// If the distribution is invalid. Callers must use [`Distribution::validate`] for input from users.
    pub(super) fn valid_parts(&self) -> Vec<Part> {
        self.parts().unwrap_or_else(|error| panic!("{self:?} is invalid: {error}"))
    }

    /// Normalizes the distribution into a flat mixture of simple shapes. Truncations and shifts are pushed down into the shapes,
    /// where they are exact.
    pub(super) fn parts(&self) -> Result<Vec<Part>, InvalidDistribution> {
        let shape = match *self {
            Distribution::Mixture { ref components } => return parts::mixture(components),
            Distribution::Shifted { by_ns, ref latency } => return parts::shifted(latency.parts()?, by_ns),
            Distribution::Truncated { ref latency, low_ns, high_ns } => {
                return parts::truncated(latency.parts()?, low_ns, high_ns);
            }
            Distribution::Constant { ns } => Shape::constant(ns),
            Distribution::Uniform { low_ns, high_ns } => parts::uniform(low_ns, high_ns)?,
            Distribution::Lognormal { median_ns, p99_ns } => parts::lognormal(median_ns, p99_ns)?,
            Distribution::Exponential { mean_ns } => parts::exponential(mean_ns)?,
            Distribution::Normal { mean_ns, stddev_ns } => parts::normal(mean_ns, stddev_ns),
            Distribution::Pareto { scale_ns, shape } => parts::pareto(scale_ns, shape)?,
            Distribution::Empirical { ref samples_ns } => parts::empirical(samples_ns)?,
        };
        Ok(vec![Part { share: 1.0, shape }])
    }
}

/// The end of a distribution from which a probability is measured. Measuring from the nearer end keeps upper quantiles accurate,
/// where `1 - p` would lose precision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tail {
    Lower,
    Upper,
}

/// Rounds to the nearest nanosecond. Large values, including infinity, saturate.
pub(super) fn round_to_ns(quantile: f64) -> u64 {
    // Floats of 2^53 and above are already integers, and adding 0.5 could round them up.
    if quantile < 9_007_199_254_740_992.0 { (quantile + 0.5) as u64 } else { quantile as u64 }
}

#[cfg(test)]
mod tests {
    use super::*;

    use InvalidDistribution as Invalid;
    use libm::log;

    const MS: u64 = 1_000_000;

    fn constant(ns: u64) -> Distribution {
        Distribution::Constant { ns }
    }

    /// Builds `count` nested mixtures of two components each.
    fn nested(count: usize) -> Distribution {
        (0..count).fold(constant(1), |inner, ns| Distribution::mixture([(1.0, inner), (1.0, constant(ns as u64))]))
    }

    #[test]
    fn invalid_parameters_are_explained() {
        let uniform = |low_ns, high_ns| Distribution::Uniform { low_ns, high_ns };
        let lognormal = |median_ns, p99_ns| Distribution::Lognormal { median_ns, p99_ns };
        let pareto = |scale_ns, shape| Distribution::Pareto { scale_ns, shape };
        let pair =
            |first_weight, second_weight| Distribution::mixture([(first_weight, constant(1)), (second_weight, constant(2))]);
        let cases = [
            (uniform(3, 2), Invalid::LowAboveHigh { low_ns: 3, high_ns: 2 }, "3ns, is above the upper bound, 2ns"),
            (lognormal(0, 2), Invalid::ZeroMedian, "must be at least 1ns"),
            (lognormal(3, 2), Invalid::P99BelowMedian { median_ns: 3, p99_ns: 2 }, "2ns, is below the median, 3ns"),
            (Distribution::Exponential { mean_ns: 0 }, Invalid::ZeroMean, "or use a constant latency"),
            (pareto(0, 1.0), Invalid::ZeroScale, "must be at least 1ns"),
            (pareto(1, 0.0), Invalid::ShapeOutOfRange { shape: 0.0 }, "must be above 0, not 0"),
            (pareto(1, -1.5), Invalid::ShapeOutOfRange { shape: -1.5 }, "not -1.5"),
            (pareto(1, f64::INFINITY), Invalid::ShapeOutOfRange { shape: f64::INFINITY }, "not inf"),
            (Distribution::mixture([]), Invalid::NoComponents, "at least one component"),
            (nested(64), Invalid::TooManyComponents { count: 65 }, "65 components, including those of nested mixtures"),
            (pair(1.0, 0.0), Invalid::WeightOutOfRange { weight: 0.0 }, "must be above 0"),
            (pair(-2.0, 1.0), Invalid::WeightOutOfRange { weight: -2.0 }, "not -2"),
            (pair(1e301, 1.0), Invalid::WeightOutOfRange { weight: 1e301 }, "at most 1e300"),
            (pair(1.0, 1e-13), Invalid::WeightTooSmall { weight: 1e-13, sum: 1.0 + 1e-13 }, "at least 1e-12 of the sum"),
            (Distribution::empirical(vec![]), Invalid::NoSamples, "at least one"),
            (Distribution::empirical(vec![0; 100_001]), Invalid::TooManySamples { count: 100_001 }, "at most 100000"),
            (
                Distribution::Empirical { samples_ns: [1, 3, 2].into() },
                Invalid::UnsortedSamples { index: 2 },
                "sample 2 is less than",
            ),
            (constant(2).shifted(u64::MAX - 1), Invalid::ShiftOverflow { by_ns: u64::MAX - 1, max_ns: 2 }, "up to 2ns"),
            (
                pareto(2, 1.0).shifted(1).shifted(u64::MAX),
                Invalid::ShiftOverflow { by_ns: u64::MAX, max_ns: 1 },
                "exceeds 584 years",
            ),
            (constant(2).truncated(None, None), Invalid::NoBounds, "low, high or both"),
            (constant(2).truncated(Some(3), Some(1)), Invalid::LowAboveHigh { low_ns: 3, high_ns: 1 }, "above the upper"),
            (
                constant(2).truncated(Some(3), None),
                Invalid::TruncatedTooMuch { low_ns: Some(3), high_ns: None, inside: 0.0 },
                "no latency is at least 3ns",
            ),
            (
                uniform(1, MS).shifted(MS).truncated(None, Some(MS)),
                Invalid::TruncatedTooMuch { low_ns: None, high_ns: Some(MS), inside: 0.0 },
                "is at most 1ms; a truncation must keep a fraction of at least 1e-6: widen the bounds",
            ),
            (nested(3).truncated(None, None).shifted(1), Invalid::NoBounds, "needs a bound"),
            (Distribution::mixture([(1.0, uniform(3, 2))]), Invalid::LowAboveHigh { low_ns: 3, high_ns: 2 }, "3ns"),
        ];
        for (distribution, expected, message_part) in cases {
            assert_eq!(distribution.validate(), Err(expected), "{distribution:?}");
            assert!(expected.to_string().contains(message_part), "{expected}");
        }
        // NaN is not equal to itself, so these errors cannot be compared.
        let message = pareto(1, f64::NAN).validate().unwrap_err().to_string();
        assert!(message.contains("not NaN"), "{message}");
        let message = pair(1.0, f64::NAN).validate().unwrap_err().to_string();
        assert!(message.contains("not NaN"), "{message}");
    }

    #[test]
    fn a_truncation_must_retain_a_millionth_of_the_mass() {
        let exponential = || Distribution::Exponential { mean_ns: MS };
        assert_eq!(exponential().truncated(Some(13_800_000), None).validate(), Ok(()));
        let error = exponential().truncated(Some(13_900_000), None).validate().unwrap_err();
        assert!(error.to_string().starts_with("only a fraction of 9.2e-7 of the latencies is at least 13.9ms"), "{error}");
        assert_eq!(exponential().truncated(None, Some(2)).validate(), Ok(()));
        assert!(exponential().truncated(None, Some(0)).validate().is_err());
        // The minimum mass applies to each truncation separately, relative to the already truncated distribution.
        let truncated_twice = exponential().truncated(Some(13 * MS), None).truncated(Some(26 * MS), None);
        assert_eq!((truncated_twice.validate(), truncated_twice.quantile(0.0)), (Ok(()), 26.0 * MS as f64));
        assert!((truncated_twice.mean() / (27.0 * MS as f64) - 1.0).abs() < 1e-12, "{}", truncated_twice.mean());
    }

    #[test]
    fn extreme_parameters_are_valid() {
        for distribution in [
            Distribution::Constant { ns: 0 },
            Distribution::Uniform { low_ns: 0, high_ns: 0 },
            Distribution::Uniform { low_ns: 0, high_ns: u64::MAX },
            Distribution::Lognormal { median_ns: 1, p99_ns: 1 },
            Distribution::Lognormal { median_ns: 1, p99_ns: u64::MAX },
            Distribution::Exponential { mean_ns: 1 },
            Distribution::Normal { mean_ns: 0, stddev_ns: 0 },
            Distribution::Normal { mean_ns: 0, stddev_ns: u64::MAX },
            Distribution::Normal { mean_ns: u64::MAX, stddev_ns: u64::MAX },
            Distribution::Pareto { scale_ns: 1, shape: f64::MIN_POSITIVE },
            Distribution::Pareto { scale_ns: u64::MAX, shape: f64::MAX },
            Distribution::mixture([(1e300, constant(0))]),
            Distribution::mixture([(1.0, constant(0)), (9e11, constant(1))]),
            nested(63),
            Distribution::empirical(vec![0]),
            Distribution::empirical(vec![u64::MAX; 100_000]),
            constant(0).shifted(u64::MAX),
            Distribution::Exponential { mean_ns: u64::MAX }.shifted(u64::MAX),
            constant(0).truncated(None, Some(0)),
            constant(u64::MAX).truncated(Some(u64::MAX), None),
            Distribution::Uniform { low_ns: 0, high_ns: 999_999 }.truncated(Some(7), Some(7)),
        ] {
            assert_eq!(distribution.validate(), Ok(()), "{distribution:?}");
        }
    }

    #[test]
    fn quantiles_match_known_values() {
        let assert_near =
            |value: f64, expected: f64| assert!((value - expected).abs() <= 1e-12 * expected, "{value}, expected {expected}");
        let lognormal = Distribution::Lognormal { median_ns: 5_000_000, p99_ns: 40_000_000 };
        assert_near(lognormal.quantile(0.5), 5e6);
        assert_near(lognormal.quantile(0.99), 4e7);
        assert_near(lognormal.quantile(0.01), 25e12 / 4e7);
        assert_eq!((lognormal.quantile(0.0), lognormal.quantile(1.0)), (0.0, f64::INFINITY));
        let exponential = Distribution::Exponential { mean_ns: 1_000 };
        assert_near(exponential.quantile(0.5), 1_000.0 * std::f64::consts::LN_2);
        assert_near(exponential.quantile(0.75), 2_000.0 * std::f64::consts::LN_2);
        assert_eq!((exponential.quantile(0.0), exponential.quantile(1.0)), (0.0, f64::INFINITY));
        let uniform = Distribution::Uniform { low_ns: 100, high_ns: 200 };
        assert_eq!([0.0, 0.25, 0.75, 1.0].map(|p| uniform.quantile(p)), [100.0, 125.0, 175.0, 200.0]);
        let constant = Distribution::Lognormal { median_ns: 7, p99_ns: 7 };
        assert_eq!([0.0, 0.1, 0.9, 1.0].map(|p| constant.quantile(p)), [7.0; 4]);
        let pareto = Distribution::Pareto { scale_ns: 100, shape: 2.0 };
        assert_eq!((pareto.quantile(0.0), pareto.quantile(1.0)), (100.0, f64::INFINITY));
        assert_near(pareto.quantile(0.75), 200.0);
        assert_near(pareto.quantile(0.99), 1_000.0);
        let empirical = Distribution::empirical(vec![30, 10, 20, 10]);
        assert_eq!([0.0, 0.5, 0.51, 0.75, 0.76, 1.0].map(|p| empirical.quantile(p)), [10.0, 10.0, 20.0, 20.0, 30.0, 30.0]);
        assert_eq!((empirical.mean(), empirical.shifted(5).mean()), (17.5, 22.5));
        let ratio = Distribution::Normal { mean_ns: 3 * MS, stddev_ns: MS }.mean() / (3 * MS) as f64;
        assert!((1.0..1.002).contains(&ratio), "{ratio}");
    }

    #[test]
    fn lognormal_distributions_can_be_defined_by_their_logarithm() {
        let distribution = Distribution::lognormal_of_logarithm(log(5e6), 0.5).unwrap();
        assert_eq!(distribution, Distribution::Lognormal { median_ns: 5_000_000, p99_ns: 16_000_370 });
        assert!((distribution.mean() / (5e6 * exp(0.125)) - 1.0).abs() < 1e-6);
        for (mu, sigma) in [(f64::NAN, 1.0), (1.0, f64::NAN), (10.0, -0.1), (-5.0, 1.0), (44.0, 1.0), (f64::INFINITY, 0.0)] {
            let result = Distribution::lognormal_of_logarithm(mu, sigma);
            assert_eq!(result, Err(InvalidDistribution::LogarithmOutOfRange), "mu {mu}, sigma {sigma}");
        }
    }

    #[test]
    fn rounding_is_to_the_nearest_nanosecond_and_saturates() {
        let cases = [
            (0.0, 0),
            (0.49, 0),
            (0.5, 1),
            (2.5, 3),
            (9_007_199_254_740_993.0, 9_007_199_254_740_992),
            (1e30, u64::MAX),
            (f64::INFINITY, u64::MAX),
        ];
        for (quantile, expected) in cases {
            assert_eq!(round_to_ns(quantile), expected, "{quantile}");
        }
    }
}
