//! Statistics over the values of many runs: summaries, quantiles and confidence intervals. Transcendental functions come from
//! `libm`, and sums are taken in a fixed order, so that reports are byte-identical on every platform.

mod bisection;
pub mod coverage;
mod estimator;
mod exponent;
mod interval;
mod method;
pub(crate) mod moments;
pub(crate) mod operations;
mod order_statistics;
pub mod paired;
mod poisson;
pub mod select;
mod share;
mod special;
pub use crate::metrics::{LatencyScope, Quantile, gcd, mean};
pub(crate) use special::beta_cdf;

pub use estimator::{Estimator, Rigour};
pub use exponent::fit_exponent;
pub use interval::quantile_ranks;
pub use interval::{
    Interval, quantile_interval, runs_to_bound, sequential_quantile_interval, standard_deviation, standard_error,
    student_interval,
};
use interval::{interval_between, sequential_quantile_ranks};
pub use method::MeanMethod;
pub use moments::is_binary;
pub use moments::{Moments, Support, hoeffding_interval};
pub use operations::{BoundMet, End, Latencies, PooledLatencies};
pub use operations::{MergedLatencies, Unserved};
pub(crate) use order_statistics::OrderStatistics;
pub(crate) use poisson::poisson_interval;
pub use share::{ConfidenceSequence, share_interval};

use std::iter;

/// Summary statistics of one metric over many runs.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Summary {
    /// Number of runs with a value.
    pub count: u64,
    /// Number of runs in which the measured event never happened. The statistics below count each as an infinite value.
    pub censored: u64,
    pub mean: f64,
    /// The median. All percentiles use the nearest-rank method.
    pub p50: f64,
    pub p90: f64,
    pub p99: f64,
    pub min: f64,
    pub max: f64,
    /// The 95 % confidence interval of the mean; unbounded for a single value.
    pub ci95: Interval,
    /// The method of `ci95`; `None` for a single value or an infinite mean.
    pub method: Option<MeanMethod>,
    /// If the sample is too small for `ci95` to be reliable, the sample size that would be needed.
    pub runs_needed: Option<u64>,
}

impl Summary {
    /// Summarises the values, which must be in seed order. Returns `None` if there are none.
    pub fn of(values: &[f64], support: Support) -> Option<Summary> {
        Summary::in_passes(values.iter().copied(), values.len() as u64, 0, support)
    }

    /// Summarises `count` observed values, and `censored` more that count as infinite, in bounded memory. `None` if `count` is 0.
    /// Each clone of `observed` is one pass.
    pub fn in_passes(
        observed: impl Iterator<Item = f64> + Clone,
        count: u64,
        censored: u64,
        support: Support,
    ) -> Option<Summary> {
        if count == 0 {
            return None;
        }
        let (values, total) = (observed.chain(iter::repeat_n(f64::INFINITY, censored as usize)), count + censored);
        let ranks = [1, Quantile::P50.rank(total), Quantile::P90.rank(total), Quantile::P99.rank(total), total];
        let order_statistics = OrderStatistics::of(values.clone(), total, ranks);
        let [min, p50, p90, p99, max] = ranks.map(|rank| order_statistics.at(rank));
        let (mean, moments) = Moments::in_passes(values);
        let ci95 = moments.interval(support, 0.95);
        let method = moments.method(support);
        let is_student = support != Support::Share || method == Some(MeanMethod::RoughStudent);
        let runs_needed = moments.rough_below().filter(|_| is_student);
        Some(Summary { count, censored, mean, p50, p90, p99, min, max, ci95, method, runs_needed })
    }
}

pub fn sorted(values: &[f64]) -> Vec<f64> {
    let mut sorted = values.to_vec();
    sorted.sort_unstable_by(f64::total_cmp);
    sorted
}

/// Converts an interval to an error bar, whose finite ends lie within `support`. Returns `None` if both ends are infinite.
pub fn error_bar(interval: Interval, support: Support) -> Option<(f64, f64)> {
    let range = match support {
        Support::Share => Interval { low: 0.0, high: 1.0 },
        Support::NonNegative => Interval { low: 0.0, high: f64::INFINITY },
        Support::Real => Interval::UNBOUNDED,
    };
    let limit = |end: f64| if end.is_finite() { range.nearest(end) } else { end };
    (interval != Interval::UNBOUNDED).then(|| (limit(interval.low), limit(interval.high)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_parsed_from_names() {
        for (digits, expected, name) in [
            ("50", 0.5, "p50"),
            ("99", 0.99, "p99"),
            ("999", 0.999, "p99.9"),
            ("99.9", 0.999, "p99.9"),
            ("5", 0.05, "p5"),
            ("05", 0.05, "p5"),
            ("9999", 0.9999, "p99.99"),
        ] {
            let quantile = Quantile::of_percent_digits(digits).unwrap();
            assert_eq!((quantile.to_f64(), quantile.to_string().as_str()), (expected, name), "{digits}");
        }
        for digits in ["", "0", "00", "100", "x", "9x", "99.", ".9", "100.0", "9999999999999999999999", "-5", "é"] {
            assert_eq!(Quantile::of_percent_digits(digits), None, "{digits}");
        }
    }

    #[test]
    fn quantiles_agree_with_the_definition_of_nearest_rank() {
        for count in 1..=40usize {
            let values: Vec<f64> = (1..=count).map(|value| value as f64).collect();
            for percent in 1..=99u64 {
                let quantile = Quantile::of_percent_digits(&format!("{percent:02}")).unwrap();
                let reaches_percentile =
                    |value: &&f64| values.iter().filter(|other| other <= value).count() as u64 * 100 >= percent * count as u64;
                assert_eq!(quantile.of(&values), *values.iter().find(reaches_percentile).unwrap(), "p{percent} of {count}");
            }
        }
    }

    #[test]
    fn summaries_handle_single_and_infinite_values() {
        assert_eq!(Summary::of(&[], Support::Real), None);
        let one = Summary::of(&[3.0], Support::Real).unwrap();
        assert_eq!((one.mean, one.p99, one.ci95.low, one.ci95.high), (3.0, 3.0, f64::NEG_INFINITY, f64::INFINITY));
        let five = Summary::of(&[5.0, 1.0, 3.0, 2.0, 4.0], Support::Real).unwrap();
        assert_eq!((five.mean, five.p50, five.p90, five.min, five.max), (3.0, 3.0, 5.0, 1.0, 5.0));
        let never = Summary::in_passes(iter::once(1.0), 1, 1, Support::Real).unwrap();
        assert_eq!((never.count, never.mean, never.p50, never.max), (1, f64::INFINITY, 1.0, f64::INFINITY));
        assert_eq!(Summary::in_passes(iter::empty(), 0, 3, Support::Real), None);
    }
}
