//! A continuous distribution with bounds and a shift, from which sampling tables are built.
//!
//! Truncation behaves as if values outside the bounds were redrawn: a probability `p` is rescaled to the mass within the bounds,
//! measured from the nearer tail. Clamping would instead pile up the tails' mass at the bounds.

use super::continuous::ContinuousDistribution;
use super::distribution::{Tail, round_to_ns};

/// Invariant: the probability of the interval between the bounds is positive.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct TruncatedDistribution {
    distribution: ContinuousDistribution,
    /// The bounds, both included, before the shift. 0 means no lower bound, because latencies are not negative.
    low_ns: u64,
    high_ns: Option<u64>,
    /// Invariant: adding the shift to either bound does not overflow.
    shift_ns: u64,
    /// The probability mass below the lower bound, above the upper bound, and between the bounds.
    mass_below: f64,
    mass_above: f64,
    mass_inside: f64,
}

impl TruncatedDistribution {
    /// The distribution truncated at 0.
    pub(super) fn new(distribution: ContinuousDistribution) -> TruncatedDistribution {
        TruncatedDistribution::with_bounds(distribution, 0, None, 0)
    }

    fn with_bounds(
        distribution: ContinuousDistribution,
        low_ns: u64,
        high_ns: Option<u64>,
        shift_ns: u64,
    ) -> TruncatedDistribution {
        let (low, high) = (low_ns as f64, upper_bound_or_infinity(high_ns));
        let (mass_below, mass_above) =
            (distribution.tail_probability(Tail::Lower, low), distribution.tail_probability(Tail::Upper, high));
        let mass_inside = distribution.probability_between(low, high);
        TruncatedDistribution { distribution, low_ns, high_ns, shift_ns, mass_below, mass_above, mass_inside }
    }

    /// The caller must ensure that `by_ns` plus [`TruncatedDistribution::max_finite_bound_ns`] does not overflow.
    pub(super) fn shifted(self, by_ns: u64) -> TruncatedDistribution {
        TruncatedDistribution { shift_ns: self.shift_ns + by_ns, ..self }
    }

    /// Truncates further. Returns the fraction of the mass that remains and the new distribution, or `None` if no mass remains.
    pub(super) fn truncated(&self, low_ns: u64, high_ns: Option<u64>) -> Option<(f64, TruncatedDistribution)> {
        let low_ns = low_ns.saturating_sub(self.shift_ns).max(self.low_ns);
        let high_ns = match high_ns {
            Some(high_ns) => Some(high_ns.checked_sub(self.shift_ns)?.min(self.high_ns.unwrap_or(u64::MAX))),
            None => self.high_ns,
        };
        if high_ns.is_some_and(|high_ns| high_ns < low_ns) {
            return None;
        }
        let truncated = TruncatedDistribution::with_bounds(self.distribution, low_ns, high_ns, self.shift_ns);
        (truncated.mass_inside > 0.0).then(|| (truncated.mass_inside / self.mass_inside, truncated))
    }

    /// The largest finite bound after the shift: the upper bound if there is one, otherwise the lower bound.
    pub(super) fn max_finite_bound_ns(&self) -> u64 {
        self.shift_ns + self.high_ns.unwrap_or(self.low_ns)
    }

    /// The latency `x` for which [`Self::tail_probability`] is `p`.
    pub(super) fn tail_quantile(&self, tail: Tail, p: f64) -> f64 {
        self.shift_ns as f64 + self.unshifted_quantile(tail, p)
    }

    /// As [`Self::tail_quantile`], rounded to the nearest nanosecond. Saturates.
    pub(super) fn tail_quantile_ns(&self, tail: Tail, p: f64) -> u64 {
        // Clamp again, because bounds above 2^53 are not exact as floats.
        let ns = round_to_ns(self.unshifted_quantile(tail, p)).clamp(self.low_ns, self.high_ns.unwrap_or(u64::MAX));
        ns.saturating_add(self.shift_ns)
    }

    /// The quantile before the shift, computed from the nearer tail of the untruncated distribution for accuracy.
    fn unshifted_quantile(&self, tail: Tail, p: f64) -> f64 {
        let (excluded_near_tail, excluded_far_tail, opposite_tail) = match tail {
            Tail::Lower => (self.mass_below, self.mass_above, Tail::Upper),
            Tail::Upper => (self.mass_above, self.mass_below, Tail::Lower),
        };
        let near_probability = excluded_near_tail + p * self.mass_inside;
        let latency = if near_probability <= 0.5 {
            self.distribution.tail_quantile(tail, near_probability)
        } else {
            self.distribution.tail_quantile(opposite_tail, (excluded_far_tail + (1.0 - p) * self.mass_inside).min(1.0))
        };
        latency.clamp(self.low_ns as f64, upper_bound_or_infinity(self.high_ns))
    }

    /// The probability of latencies below `x` (lower tail) or above `x` (upper tail).
    pub(super) fn tail_probability(&self, tail: Tail, x: f64) -> f64 {
        let (low, high) = (self.low_ns as f64, upper_bound_or_infinity(self.high_ns));
        let x = (x - self.shift_ns as f64).clamp(low, high);
        let probability = match tail {
            Tail::Lower => self.distribution.probability_between(low, x),
            Tail::Upper => self.distribution.probability_between(x, high),
        };
        probability / self.mass_inside
    }

    pub(super) fn mean(&self) -> f64 {
        self.shift_ns as f64 + self.distribution.mean_within(self.low_ns as f64, upper_bound_or_infinity(self.high_ns))
    }
}

fn upper_bound_or_infinity(high_ns: Option<u64>) -> f64 {
    high_ns.map_or(f64::INFINITY, |high_ns| high_ns as f64)
}
