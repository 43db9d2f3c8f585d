//! Computes confidence intervals for a mean from the sample's moments, so that the individual values need not be kept.
//!
//! Reports use Student's t, and mark it as rough if the runs are few for their skewness. Verdicts at a stated confidence derive
//! the interval of a skewed sample from the metric's range instead: Hoeffding's inequality bounds values between 0 and 1 on both
//! sides, while counts and times get only a lower bound.
//!
//! With a skewness of g, a sample of at most 25 g² runs is *skewed* (Cochran). For a share, reports cut Student's t to the range
//! from 0 to 1. They use Hoeffding's interval (JASA 58, 1963) instead if the values are skewed, differ by at least 0.5, and
//! Student's t would leave that range.

use super::bisection::bisect;
use super::interval::{Interval, student_interval};
use super::method::MeanMethod;
use super::share::share_interval;
use crate::metrics::Unit;
use libm::{log, pow, sqrt};

/// The runs that Student's t needs beyond Cochran's rule. Fewer runs often lack the rare values that would reveal a skew.
const SYMMETRIC_RUNS_MIN: f64 = 28.0;
/// Shares that differ by less than this never get Hoeffding's interval, whose width ignores how close together they lie.
const HOEFFDING_SPREAD_MIN: f64 = 0.5;

/// The range of values that a metric can take.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Support {
    /// Values lie between 0 and 1.
    Share,
    /// Values are at least 0 and have no upper limit.
    NonNegative,
    Real,
}

/// The sums over a sample that determine the confidence interval of its mean.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Moments {
    pub count: u64,
    pub mean: f64,
    /// The sum of the squared deviations from the mean.
    pub sum_of_squares: f64,
    /// The sum of the cubed deviations from the mean.
    pub sum_of_cubes: f64,
    pub min: f64,
    pub max: f64,
    /// Whether every value is 0 or 1.
    pub is_binary: bool,
}

impl Support {
    /// That of a metric.
    pub fn of(unit: Unit, is_signed: bool) -> Support {
        match unit {
            Unit::Ratio => Support::Share,
            _ if is_signed => Support::Real,
            Unit::Seconds | Unit::Bytes | Unit::Count => Support::NonNegative,
        }
    }
}

impl Moments {
    /// Computes the moments of a sample, which must not be empty.
    pub fn of(values: &[f64]) -> Moments {
        assert!(!values.is_empty(), "the moments of an empty sample are undefined");
        Moments::in_passes(values.iter().copied()).1
    }

    /// Computes the moments in two passes over `values`. Also returns the mean as [`super::mean`] computes it, which keeps its
    /// rounding error if all values are equal.
    pub fn in_passes(values: impl Iterator<Item = f64> + Clone) -> (f64, Moments) {
        let (mut count, mut min, mut max, mut all_binary) = (0, f64::INFINITY, f64::NEG_INFINITY, true);
        let observe = |value: &f64| {
            (count, min, max) = (count + 1, value.min(min), value.max(max));
            all_binary &= is_binary(*value);
        };
        let mean = values.clone().inspect(observe).sum::<f64>() / count as f64;
        let add_powers = |(squares, cubes): (f64, f64), deviation: f64| {
            (squares + deviation * deviation, cubes + deviation * deviation * deviation)
        };
        let (sum_of_squares, sum_of_cubes) = values.map(|value| value - mean).fold((0.0, 0.0), add_powers);
        // If all values are equal, use that value: the computed mean may have a rounding error.
        let exact_mean = if min == max { min } else { mean };
        (mean, Moments { count, mean: exact_mean, sum_of_squares, sum_of_cubes, min, max, is_binary: all_binary })
    }

    pub fn all_equal(&self) -> bool {
        self.min == self.max
    }

    /// Returns the sample size that Student's t needs, or `None` if this sample is large enough. Cochran's rule asks for more
    /// than 25 times the squared skewness (*Sampling Techniques*, 2.15). Smaller samples have less than nominal coverage.
    pub fn values_needed(&self) -> Option<u64> {
        self.size_beyond_cochran(0.0)
    }

    fn size_beyond_cochran(&self, margin: f64) -> Option<u64> {
        let count = self.count as f64;
        let (second_moment, third_moment) = (self.sum_of_squares / count, self.sum_of_cubes / count);
        // The squared skewness is third² / second³.
        let needed = margin + 25.0 * third_moment * third_moment / (second_moment * second_moment * second_moment);
        (!self.all_equal() && second_moment > 0.0 && needed.is_finite() && needed >= count).then(|| needed as u64 + 1)
    }

    /// The confidence interval shown in reports: exact for a share that is 0 or 1 in each run, and otherwise Student's t. Shares
    /// get Hoeffding's interval only if a few runs lie so far from the others that Student's would reach beyond 0 or 1.
    pub fn interval(&self, support: Support, level: f64) -> Interval {
        self.interval_and_method(support, level).0
    }

    fn interval_and_method(&self, support: Support, level: f64) -> (Interval, MeanMethod) {
        let interval = self.interval_ignoring_skew(support, level);
        let is_share = support == Support::Share && self.min >= 0.0 && self.max <= 1.0;
        let method = match self.rough_below() {
            _ if is_share && self.is_binary => MeanMethod::Exact,
            _ if self.all_equal() => MeanMethod::EqualValues,
            Some(_) => MeanMethod::RoughStudent,
            None => MeanMethod::Student,
        };
        if !is_share || self.count < 2 || (interval.low >= 0.0 && interval.high <= 1.0) {
            (interval, method)
        } else if self.values_needed().is_some() && self.max - self.min >= HOEFFDING_SPREAD_MIN {
            (hoeffding_interval(self.mean, self.count, level), MeanMethod::Hoeffding)
        } else {
            (Interval { low: interval.low.max(0.0), high: interval.high.min(1.0) }, method)
        }
    }

    /// The confidence interval used for verdicts. Falls back to a distribution-free interval if the sample is too skewed for
    /// Student's t.
    pub fn conservative_interval(&self, support: Support, level: f64) -> Interval {
        let is_too_skewed = self.count > 1 && self.mean.is_finite() && self.values_needed().is_some();
        if is_too_skewed && !(support == Support::Share && self.is_binary) {
            self.distribution_free_interval(support, level)
        } else {
            self.interval_ignoring_skew(support, level)
        }
    }

    /// Like [`Moments::conservative_interval`] for shares, but a skewed sample gets Hoeffding's interval for the range of its own
    /// values. A few values often look skewed by chance, and the range from 0 to 1 would ignore how close together they lie.
    pub(super) fn interval_within_range(&self, level: f64) -> Interval {
        let student = self.interval_ignoring_skew(Support::Share, level);
        if self.values_needed().is_none() {
            return student;
        }
        let range = self.max - self.min;
        let Interval { low, high } = hoeffding_interval((self.mean - self.min) / range, self.count, level);
        Interval { low: student.low.min(self.min + low * range), high: student.high.max(self.min + high * range) }
    }

    fn interval_ignoring_skew(&self, support: Support, level: f64) -> Interval {
        match support {
            _ if self.count < 2 || !self.mean.is_finite() => Interval::UNBOUNDED,
            Support::Share if self.is_binary => {
                share_interval(libm::round(self.mean * self.count as f64) as u64, self.count, level)
            }
            _ if self.all_equal() => self.distribution_free_interval(support, level),
            _ => self.student_interval(level),
        }
    }

    /// The sample must have at least two values.
    pub(super) fn student_interval(&self, level: f64) -> Interval {
        let count = self.count as f64;
        student_interval(self.mean, sqrt(self.sum_of_squares / (count - 1.0) / count), count, level)
    }

    /// An interval that is valid for every distribution within `support`.
    fn distribution_free_interval(&self, support: Support, level: f64) -> Interval {
        match support {
            Support::Share => hoeffding_interval(self.mean, self.count, level),
            // With confidence `level`, at least `fraction` of the population is no smaller than the sample minimum. The remaining
            // values are at least 0, which gives a lower bound on the mean.
            Support::NonNegative if self.min >= 0.0 => {
                let fraction = pow((1.0 - level) / 2.0, 1.0 / self.count as f64);
                Interval { low: self.min * fraction, high: f64::INFINITY }
            }
            Support::NonNegative | Support::Real => Interval::UNBOUNDED,
        }
    }

    /// Returns the sample standard deviation, or `None` for fewer than two values.
    pub fn standard_deviation(&self) -> Option<f64> {
        (self.count > 1).then(|| sqrt(self.sum_of_squares / (self.count as f64 - 1.0)))
    }

    /// The method of [`Moments::interval`] at 95 %. `None` for a single value or an infinite mean.
    pub fn method(&self, support: Support) -> Option<MeanMethod> {
        (self.count > 1 && self.mean.is_finite()).then(|| self.interval_and_method(support, 0.95).1)
    }

    /// Returns the sample size below which Student's t is marked as rough, or `None` if this sample is large enough.
    pub fn rough_below(&self) -> Option<u64> {
        self.size_beyond_cochran(SYMMETRIC_RUNS_MIN)
    }
}

/// Whether the value is exactly 0 or 1, like the outcome of a Bernoulli trial.
pub fn is_binary(value: f64) -> bool {
    value == 0.0 || value == 1.0
}

/// A distribution-free confidence interval for the mean of values between 0 and 1 (Hoeffding, JASA 58, 1963, theorem 1). It
/// contains every candidate mean whose Kullback-Leibler divergence from the observed mean is small enough. If all values are 0 or
/// all are 1, it equals the Clopper-Pearson interval.
pub fn hoeffding_interval(mean: f64, count: u64, level: f64) -> Interval {
    let mean = mean.clamp(0.0, 1.0);
    let max_divergence = -log((1.0 - level) / 2.0) / count as f64;
    let kl_term = |observed: f64, candidate: f64| if observed > 0.0 { observed * log(observed / candidate) } else { 0.0 };
    let is_excluded = |candidate: f64| kl_term(mean, candidate) + kl_term(1.0 - mean, 1.0 - candidate) > max_divergence;
    let end_towards = |limit: f64| if mean == limit { limit } else { bisect(limit, mean, is_excluded).1 };
    Interval { low: end_towards(0.0), high: end_towards(1.0) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_near(interval: Interval, low: f64, high: f64) -> bool {
        let same = |one: f64, other: f64| one == other || (one - other).abs() < 1e-4;
        same(interval.low, low) && same(interval.high, high)
    }

    #[test]
    fn equal_values_bound_their_mean_only_by_the_range_of_the_metric() {
        let infinity = f64::INFINITY;
        for (value, support, low, high) in [
            // The upper end is 1 - 0.005^(1/200), the same as for a share with 0 successes in 200 runs.
            (0.0, Support::Share, 0.0, 0.026_143),
            (1.0, Support::Share, 0.973_856, 1.0),
            (0.0, Support::NonNegative, 0.0, infinity),
            (7.0, Support::NonNegative, 6.816_99, infinity),
            (7.0, Support::Real, -infinity, infinity),
        ] {
            let interval = Moments::of(&[value; 200]).interval(support, 0.99);
            assert!(is_near(interval, low, high), "{value}: {interval:?}");
            assert_eq!(Moments::of(&[value; 200]).conservative_interval(support, 0.99), interval);
        }
        let half = Moments::of(&[0.5; 200]).interval(Support::Share, 0.99);
        assert!(half.low < 0.39 && half.high > 0.61 && half.low > 0.35, "{half:?}");
    }

    #[test]
    fn one_differing_value_does_not_narrow_the_interval() {
        let mut values = vec![0.0; 200];
        values[7] = 1.0;
        let moments = Moments::of(&values);
        assert_eq!(moments.interval(Support::Share, 0.95), share_interval(1, 200, 0.95));
        assert_eq!(moments.conservative_interval(Support::NonNegative, 0.95).high, f64::INFINITY);
        assert!(moments.interval(Support::NonNegative, 0.95).high < 0.02 && moments.values_needed().is_some());
        values[7] = 0.5;
        let (moments, share_high) = (Moments::of(&values), share_interval(0, 200, 0.95).high);
        assert!(
            moments.interval(Support::Share, 0.95).high > share_high,
            "one value slightly above 0 must not narrow the interval"
        );
    }

    #[test]
    fn hoeffding_interval_equals_the_share_interval_at_0_and_1_and_is_wider_between() {
        for count in [1, 7, 200] {
            for (mean, hits) in [(0.0, 0), (1.0, count)] {
                let (hoeffding, share) = (hoeffding_interval(mean, count, 0.95), share_interval(hits, count, 0.95));
                assert!(is_near(hoeffding, share.low, share.high), "{mean} of {count}: {hoeffding:?}, {share:?}");
            }
        }
        let (hoeffding, share) = (hoeffding_interval(0.3, 100, 0.95), share_interval(30, 100, 0.95));
        assert!(hoeffding.low < share.low && hoeffding.high > share.high, "{hoeffding:?}, {share:?}");
    }
}
