//! Errors in the parameters of a distribution. The caller adds the location in the scenario file.

use super::Distribution;
use crate::base::time::format_duration;
use std::fmt;

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum InvalidDistribution {
    LowAboveHigh { low_ns: u64, high_ns: u64 },
    ZeroMedian,
    P99BelowMedian { median_ns: u64, p99_ns: u64 },
    LogarithmOutOfRange,
    ZeroMean,
    ZeroScale,
    ShapeOutOfRange { shape: f64 },
    NoComponents,
    TooManyComponents { count: usize },
    WeightOutOfRange { weight: f64 },
    WeightTooSmall { weight: f64, sum: f64 },
    NoSamples,
    TooManySamples { count: usize },
    UnsortedSamples { index: usize },
    ShiftOverflow { by_ns: u64, max_ns: u64 },
    NoBounds,
    TruncatedTooMuch { low_ns: Option<u64>, high_ns: Option<u64>, inside: f64 },
}

impl fmt::Display for InvalidDistribution {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        use InvalidDistribution::*;
        formatter.write_str(&match *self {
            LowAboveHigh { low_ns, high_ns } => {
                format!("the lower bound, {}, is above the upper bound, {}", format_duration(low_ns), format_duration(high_ns))
            }
            ZeroMedian => "the median of a lognormal latency must be at least 1ns".to_string(),
            P99BelowMedian { median_ns, p99_ns } => {
                format!("the 99th percentile, {}, is below the median, {}", format_duration(p99_ns), format_duration(median_ns))
            }
            LogarithmOutOfRange => {
                "the standard deviation of the logarithm must not be negative, and the median and p99 must be 1ns to 584 years"
                    .to_string()
            }
            ZeroMean => "the mean of an exponential latency must be at least 1ns; raise it or use a constant latency".to_string(),
            ZeroScale => "the scale of a Pareto latency, which is its minimum, must be at least 1ns".to_string(),
            ShapeOutOfRange { shape } => {
                format!("the shape of a Pareto latency must be above 0, not {shape} (a finite mean needs a shape above 1)")
            }
            NoComponents => "a mixture needs at least one component".to_string(),
            TooManyComponents { count } => format!(
                "a mixture has {count} components, including those of nested mixtures; the maximum is {}",
                Distribution::COMPONENTS_MAX
            ),
            WeightOutOfRange { weight } => {
                format!("the weight of a component must be above 0 and at most 1e300, not {weight}")
            }
            WeightTooSmall { weight, sum } => format!(
                "the weight {weight} is too small: write at least {:e} of the sum of all weights, {sum}, or remove the component",
                Distribution::SHARE_MIN
            ),
            NoSamples => "an empirical latency needs at least one sample".to_string(),
            TooManySamples { count } => {
                format!("an empirical latency has {count} samples; it can have at most {}", Distribution::SAMPLES_MAX)
            }
            UnsortedSamples { index } => {
                format!("sample {index} is less than the previous sample; sort the samples")
            }
            ShiftOverflow { by_ns, max_ns } => format!(
                "a shift by {} exceeds 584 years, the maximum, when added to a latency of up to {}",
                format_duration(by_ns),
                format_duration(max_ns)
            ),
            NoBounds => "a truncation needs a bound: low, high or both".to_string(),
            TruncatedTooMuch { low_ns, high_ns, inside } => {
                let bounds = describe_bounds(low_ns, high_ns);
                let share = match inside {
                    0.0 => "no latency is".to_string(),
                    _ => format!("only a fraction of {inside:.1e} of the latencies is"),
                };
                let min = Distribution::INSIDE_MIN;
                format!("{share} {bounds}; a truncation must keep a fraction of at least {min:e}: widen the bounds")
            }
        })
    }
}

fn describe_bounds(low_ns: Option<u64>, high_ns: Option<u64>) -> String {
    match (low_ns, high_ns) {
        (Some(low_ns), Some(high_ns)) => format!("between {} and {}", format_duration(low_ns), format_duration(high_ns)),
        (Some(low_ns), None) => format!("at least {}", format_duration(low_ns)),
        (None, Some(high_ns)) => format!("at most {}", format_duration(high_ns)),
        (None, None) => "unbounded".to_string(),
    }
}

impl std::error::Error for InvalidDistribution {}
