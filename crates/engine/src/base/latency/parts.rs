//! The normal form of a distribution: a flat mixture of simple shapes, called parts. Most distributions have a single part.
//!
//! Truncating a mixture truncates each part and scales its weight by the probability mass that the part retains. Each sampling
//! table therefore represents a single continuous distribution with exact quantiles.

use libm::log;
use std::sync::Arc;

use super::continuous::ContinuousDistribution;
use super::distribution::{Component, Distribution, NORMAL_QUANTILE_99, Tail};
use super::invalid::InvalidDistribution;
use super::truncated::TruncatedDistribution;

/// A shape and its share of all draws. The shares of a mixture add up to 1.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Part {
    pub(super) share: f64,
    pub(super) shape: Shape,
}

/// A simple distribution with valid parameters.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Shape {
    /// Every whole nanosecond between the bounds, both included, is equally likely.
    Uniform { low_ns: u64, high_ns: u64 },
    /// An empirical distribution of equally likely samples in ns. The list is sorted and non-empty.
    Samples(Arc<[u64]>),
    /// A continuous distribution, whose samples are rounded to nanoseconds.
    Continuous(TruncatedDistribution),
}

// The following functions validate the parameters of a `Distribution` variant and convert it to the normal form.

pub(super) fn uniform(low_ns: u64, high_ns: u64) -> Result<Shape, InvalidDistribution> {
    if low_ns > high_ns {
        return Err(InvalidDistribution::LowAboveHigh { low_ns, high_ns });
    }
    Ok(Shape::Uniform { low_ns, high_ns })
}

pub(super) fn lognormal(median_ns: u64, p99_ns: u64) -> Result<Shape, InvalidDistribution> {
    if median_ns == 0 {
        return Err(InvalidDistribution::ZeroMedian);
    }
    if p99_ns < median_ns {
        return Err(InvalidDistribution::P99BelowMedian { median_ns, p99_ns });
    }
    // The standard deviation of the logarithm.
    let sigma = log(p99_ns as f64 / median_ns as f64) / NORMAL_QUANTILE_99;
    Ok(match sigma {
        0.0 => Shape::constant(median_ns),
        _ => Shape::continuous(ContinuousDistribution::Lognormal { median: median_ns as f64, sigma }),
    })
}

pub(super) fn exponential(mean_ns: u64) -> Result<Shape, InvalidDistribution> {
    if mean_ns == 0 {
        return Err(InvalidDistribution::ZeroMean);
    }
    Ok(Shape::continuous(ContinuousDistribution::Exponential { mean: mean_ns as f64 }))
}

pub(super) fn normal(mean_ns: u64, stddev_ns: u64) -> Shape {
    match stddev_ns {
        0 => Shape::constant(mean_ns),
        _ => Shape::continuous(ContinuousDistribution::Normal { mean: mean_ns as f64, stddev: stddev_ns as f64 }),
    }
}

pub(super) fn pareto(scale_ns: u64, shape: f64) -> Result<Shape, InvalidDistribution> {
    if scale_ns == 0 {
        return Err(InvalidDistribution::ZeroScale);
    }
    // The negated form also rejects NaN.
    if !(shape > 0.0 && shape.is_finite()) {
        return Err(InvalidDistribution::ShapeOutOfRange { shape });
    }
    Ok(Shape::continuous(ContinuousDistribution::Pareto { scale: scale_ns as f64, shape }))
}

pub(super) fn empirical(samples_ns: &Arc<[u64]>) -> Result<Shape, InvalidDistribution> {
    if samples_ns.is_empty() {
        return Err(InvalidDistribution::NoSamples);
    }
    if samples_ns.len() > Distribution::SAMPLES_MAX {
        return Err(InvalidDistribution::TooManySamples { count: samples_ns.len() });
    }
    if let Some(index) = samples_ns.windows(2).position(|pair| pair[0] > pair[1]) {
        return Err(InvalidDistribution::UnsortedSamples { index: index + 1 });
    }
    Ok(Shape::Samples(samples_ns.clone()))
}

/// The parts of a mixture. Nested mixtures are flattened.
pub(super) fn mixture(components: &[Component]) -> Result<Vec<Part>, InvalidDistribution> {
    components.iter().try_for_each(Component::validate_weight)?;
    let weights = || components.iter().map(|component| component.weight);
    let sum = weights().sum();
    if let Some(weight) = weights().find(|weight| weight / sum < Distribution::SHARE_MIN) {
        return Err(InvalidDistribution::WeightTooSmall { weight, sum });
    }
    let mut mixture = Vec::with_capacity(components.len());
    for Component { weight, latency } in components {
        let scale_share = |part: Part| Part { share: part.share * (weight / sum), ..part };
        mixture.extend(latency.parts()?.into_iter().map(scale_share));
    }
    match mixture.len() {
        0 => Err(InvalidDistribution::NoComponents),
        count if count > Distribution::COMPONENTS_MAX => Err(InvalidDistribution::TooManyComponents { count }),
        _ => Ok(mixture),
    }
}

pub(super) fn shifted(parts: Vec<Part>, by_ns: u64) -> Result<Vec<Part>, InvalidDistribution> {
    let shift = |part: Part| Ok(Part { shape: part.shape.shifted(by_ns)?, ..part });
    parts.into_iter().map(shift).collect()
}

/// Restricts the latency to these bounds, as if values outside were drawn again.
pub(super) fn truncated(parts: Vec<Part>, low_ns: Option<u64>, high_ns: Option<u64>) -> Result<Vec<Part>, InvalidDistribution> {
    match (low_ns, high_ns) {
        (None, None) => return Err(InvalidDistribution::NoBounds),
        (Some(low_ns), Some(high_ns)) if low_ns > high_ns => return Err(InvalidDistribution::LowAboveHigh { low_ns, high_ns }),
        _ => {}
    }
    let truncate = |part: Part| {
        let (retained_mass, shape) = part.shape.truncated(low_ns.unwrap_or(0), high_ns)?;
        Some(Part { share: part.share * retained_mass, shape })
    };
    let mut retained: Vec<Part> = parts.into_iter().filter_map(truncate).collect();
    let inside: f64 = retained.iter().map(|part| part.share).sum();
    if inside < Distribution::INSIDE_MIN {
        return Err(InvalidDistribution::TruncatedTooMuch { low_ns, high_ns, inside });
    }
    retained.iter_mut().for_each(|part| part.share /= inside);
    Ok(retained)
}

/// The latency whose `tail` has probability `p`. `p` must be at most 1/2.
pub(super) fn tail_quantile(parts: &[Part], tail: Tail, p: f64) -> f64 {
    if let [part] = parts {
        return part.shape.tail_quantile(tail, p);
    }
    let tail_probability = |x| parts.iter().map(|part| part.share * part.shape.tail_probability(tail, x)).sum::<f64>();
    let is_at_or_above_quantile = |bits| match tail {
        Tail::Lower => tail_probability(f64::from_bits(bits)) >= p,
        Tail::Upper => tail_probability(f64::from_bits(bits)) <= p,
    };
    // The quantile of a mixture lies between the quantiles of its parts. Non-negative floats sort like their bit patterns, so
    // bisecting the bit patterns finds the exact float.
    let part_quantiles = || parts.iter().map(|part| part.shape.tail_quantile(tail, p).abs().to_bits());
    let (mut low, mut high) = (part_quantiles().min().unwrap_or(0), part_quantiles().max().unwrap_or(0));
    while low < high {
        let middle = low + (high - low) / 2;
        if is_at_or_above_quantile(middle) { high = middle } else { low = middle + 1 }
    }
    f64::from_bits(high)
}

/// The mean of the mixture, which is infinite if any part has an infinite mean.
pub(super) fn mean(parts: &[Part]) -> f64 {
    match parts {
        [part] => part.shape.mean(),
        parts => parts.iter().map(|part| part.share * part.shape.mean()).sum(),
    }
}

impl Shape {
    pub(super) fn constant(ns: u64) -> Shape {
        Shape::Uniform { low_ns: ns, high_ns: ns }
    }

    /// A continuous distribution, truncated at 0.
    pub(super) fn continuous(distribution: ContinuousDistribution) -> Shape {
        Shape::Continuous(TruncatedDistribution::new(distribution))
    }

    fn shifted(self, by_ns: u64) -> Result<Shape, InvalidDistribution> {
        let max_ns = match &self {
            Shape::Uniform { high_ns, .. } => *high_ns,
            Shape::Samples(samples_ns) => samples_ns[samples_ns.len() - 1],
            Shape::Continuous(truncated) => truncated.max_finite_bound_ns(),
        };
        if by_ns.checked_add(max_ns).is_none() {
            return Err(InvalidDistribution::ShiftOverflow { by_ns, max_ns });
        }
        Ok(match self {
            Shape::Uniform { low_ns, high_ns } => Shape::Uniform { low_ns: low_ns + by_ns, high_ns: high_ns + by_ns },
            Shape::Samples(samples_ns) => Shape::Samples(samples_ns.iter().map(|ns| ns + by_ns).collect()),
            Shape::Continuous(truncated) => Shape::Continuous(truncated.shifted(by_ns)),
        })
    }

    /// Returns the probability mass within the bounds and the truncated shape, or `None` if that mass is 0.
    fn truncated(&self, low_ns: u64, high_ns: Option<u64>) -> Option<(f64, Shape)> {
        match self {
            Shape::Uniform { low_ns: min, high_ns: max } => {
                let (low_ns, high_ns) = (low_ns.max(*min), high_ns.map_or(*max, |high_ns| high_ns.min(*max)));
                let count = |low: u64, high: u64| (high - low) as f64 + 1.0;
                (low_ns <= high_ns).then(|| (count(low_ns, high_ns) / count(*min, *max), Shape::Uniform { low_ns, high_ns }))
            }
            Shape::Samples(samples_ns) => {
                let from = samples_ns.partition_point(|&ns| ns < low_ns);
                let to = high_ns.map_or(samples_ns.len(), |high_ns| samples_ns.partition_point(|&ns| ns <= high_ns));
                let retained = samples_ns.get(from..to).filter(|retained| !retained.is_empty())?;
                Some((retained.len() as f64 / samples_ns.len() as f64, Shape::Samples(retained.into())))
            }
            Shape::Continuous(truncated) => {
                truncated.truncated(low_ns, high_ns).map(|(share, retained)| (share, Shape::Continuous(retained)))
            }
        }
    }

    /// The latency `x` for which [`Shape::tail_probability`] is `p`.
    pub(super) fn tail_quantile(&self, tail: Tail, p: f64) -> f64 {
        match (self, tail) {
            (Shape::Uniform { low_ns, high_ns }, Tail::Lower) => *low_ns as f64 + (high_ns - low_ns) as f64 * p,
            (Shape::Uniform { low_ns, high_ns }, Tail::Upper) => *high_ns as f64 - (high_ns - low_ns) as f64 * p,
            (Shape::Samples(samples_ns), tail) => {
                let (count, last) = (samples_ns.len() as f64, samples_ns.len() - 1);
                let index = match tail {
                    Tail::Lower => (libm::ceil(count * p) as usize).saturating_sub(1),
                    Tail::Upper => last.saturating_sub((count * p) as usize),
                };
                samples_ns[index.min(last)] as f64
            }
            (Shape::Continuous(truncated), tail) => truncated.tail_quantile(tail, p),
        }
    }

    /// The probability of latencies up to `x` (lower tail) or above `x` (upper tail).
    pub(super) fn tail_probability(&self, tail: Tail, x: f64) -> f64 {
        match self {
            Shape::Continuous(truncated) => truncated.tail_probability(tail, x),
            Shape::Uniform { low_ns, high_ns } => {
                let (low, high) = (*low_ns as f64, *high_ns as f64);
                match tail {
                    Tail::Lower if x >= high => 1.0,
                    Tail::Upper if x >= high => 0.0,
                    Tail::Lower => ((x - low) / (high - low)).max(0.0),
                    Tail::Upper => ((high - x) / (high - low)).min(1.0),
                }
            }
            Shape::Samples(samples_ns) => {
                let count_up_to = samples_ns.partition_point(|&ns| ns as f64 <= x);
                let count = if tail == Tail::Lower { count_up_to } else { samples_ns.len() - count_up_to };
                count as f64 / samples_ns.len() as f64
            }
        }
    }

    fn mean(&self) -> f64 {
        match self {
            Shape::Uniform { low_ns, high_ns } => (*low_ns as f64 + *high_ns as f64) / 2.0,
            Shape::Samples(samples_ns) => {
                samples_ns.iter().map(|&ns| u128::from(ns)).sum::<u128>() as f64 / samples_ns.len() as f64
            }
            Shape::Continuous(truncated) => truncated.mean(),
        }
    }
}
