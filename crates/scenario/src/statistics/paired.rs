//! Confidence intervals for `after - factor * before`, where both statistics come from runs of the same seeds.

use super::bisection::bisect;
use super::{Interval, Moments, Quantile, quantile_interval, share_interval, sorted};
use libm::{pow, sqrt};

/// A statistic of one side, with its own confidence interval.
#[derive(Clone, Copy, Debug)]
pub struct Side {
    pub value: f64,
    pub interval: Interval,
}

impl Side {
    pub fn exact(value: f64) -> Side {
        Side { value, interval: Interval { low: value, high: value } }
    }
}

/// Every pair is in the order before, after.
#[derive(Clone, Debug)]
pub enum Contrast {
    Means {
        pairs: Vec<[f64; 2]>,
        level: f64,
    },
    /// A correlation of 0 is safe unless the two estimates err in opposite directions.
    Estimates {
        sides: [Side; 2],
        correlation: f64,
    },
}

pub fn column(pairs: &[[f64; 2]], side: usize) -> Vec<f64> {
    pairs.iter().map(|pair| pair[side]).collect()
}

impl Contrast {
    pub fn of_quantiles(pairs: &[[f64; 2]], quantile: Quantile, level: f64) -> Contrast {
        let columns = [0, 1].map(|side| sorted(&column(pairs, side)));
        let sides =
            columns.each_ref().map(|all| Side { value: quantile.of(all), interval: quantile_interval(all, quantile, level) });
        // With ties, a quantile jumps between a few values, and the two sides need not jump together.
        let has_ties = (0..2).any(|side| columns[side].iter().filter(|value| **value == sides[side].value).count() > 1);
        let correlation = if has_ties { 0.0 } else { correlation_above(pairs, sides.map(|side| side.value)) };
        Contrast::Estimates { sides, correlation }
    }

    /// Each value is 0 or 1.
    pub fn of_shares(pairs: &[[f64; 2]], level: f64) -> Contrast {
        let sides = [0, 1].map(|side| {
            let (hits, count) = (pairs.iter().filter(|pair| pair[side] > 0.5).count() as u64, pairs.len() as u64);
            Side { value: hits as f64 / count as f64, interval: share_interval(hits, count, level) }
        });
        Contrast::Estimates { sides, correlation: correlation_above(pairs, [0.5; 2]) }
    }

    /// A variance is the mean of the squared deviations.
    pub fn of_deviations(pairs: &[[f64; 2]], level: f64) -> Contrast {
        let bessel = pairs.len() as f64 / (pairs.len() as f64 - 1.0).max(1.0);
        let sides = [0, 1].map(|side| {
            let values = column(pairs, side);
            let mean = Moments::of(&values).mean;
            let squares = Moments::of(&values.iter().map(|value| pow(value - mean, 2.0) * bessel).collect::<Vec<_>>());
            let Interval { low, high } = interval_of_mean(&squares, level);
            Side { value: sqrt(squares.mean), interval: Interval { low: sqrt(low.max(0.0)), high: sqrt(high) } }
        });
        Contrast::Estimates { sides, correlation: 0.0 }
    }

    pub fn values(&self) -> [f64; 2] {
        match self {
            Contrast::Means { pairs, .. } => [0, 1].map(|side| Moments::of(&column(pairs, side)).mean),
            Contrast::Estimates { sides, .. } => sides.map(|side| side.value),
        }
    }

    /// The interval of `after - factor * before`, for a positive factor.
    pub fn interval(&self, factor: f64) -> Interval {
        match self {
            Contrast::Means { pairs, level } => {
                let differences: Vec<f64> = pairs.iter().map(|[before, after]| after - factor * before).collect();
                interval_of_mean(&Moments::of(&differences), *level)
            }
            // The method of variance estimates recovery (MOVER): each end combines the ends of the sides that push it outwards.
            Contrast::Estimates { sides: [before, after], correlation } => {
                let end = |of_after: f64, of_before: f64, sign: f64| {
                    let (one, other) = ((of_after - after.value).abs(), factor * (of_before - before.value).abs());
                    let combined = sqrt(one * one + other * other - 2.0 * correlation * one * other);
                    let end = after.value - factor * before.value + sign * combined;
                    // If a value is infinite, only the ends themselves are left.
                    [end, of_after - factor * of_before].into_iter().find(|end| !end.is_nan()).unwrap_or(sign * f64::INFINITY)
                };
                Interval {
                    low: end(after.interval.low, before.interval.high, -1.0),
                    high: end(after.interval.high, before.interval.low, 1.0),
                }
            }
        }
    }

    /// The interval of `after / before`: the factors that the runs do not refute, as in Fieller's method. So it agrees with the verdict
    /// on any factor. `None` unless both values are positive and finite.
    pub fn ratio_interval(&self) -> Option<Interval> {
        /// An end that is this many times the estimate counts as open.
        const REACH: f64 = 1e3;
        let [before, after] =
            Some(self.values()).filter(|values| values.iter().all(|value| value.is_finite() && *value > 0.0))?;
        let ratio = after / before;
        let (is_too_low, is_too_high) = (|factor| self.interval(factor).low > 0.0, |factor| self.interval(factor).high < 0.0);
        let (least, most) = (ratio / REACH, ratio * REACH);
        Some(Interval {
            low: if is_too_low(least) { bisect(least, ratio, is_too_low).1 } else { f64::NEG_INFINITY },
            high: if is_too_high(most) { bisect(most, ratio, is_too_high).1 } else { f64::INFINITY },
        })
    }
}

/// Student's interval. The end on the side of a long tail moves outwards by the first term of the Cornish-Fisher expansion.
fn interval_of_mean(moments: &Moments, level: f64) -> Interval {
    if moments.count < 2 {
        return Interval::UNBOUNDED;
    }
    if moments.all_equal() || moments.sum_of_squares <= 0.0 {
        return Interval { low: moments.min, high: moments.max };
    }
    let (count, Interval { low, high }) = (moments.count as f64, moments.student_interval(level));
    let standard_error = sqrt(moments.sum_of_squares / (count - 1.0) / count);
    let skewness = moments.sum_of_cubes / count / pow(moments.sum_of_squares / count, 1.5);
    let critical = (high - low) / 2.0 / standard_error;
    let shift = standard_error * skewness * (2.0 * critical * critical + 1.0) / (6.0 * sqrt(count));
    Interval { low: low + shift.min(0.0), high: high + shift.max(0.0) }
}

/// The correlation between "before exceeds its threshold" and "after exceeds its threshold". A positive one is reduced by one pair,
/// because the few pairs in a tail often all agree by chance.
fn correlation_above(pairs: &[[f64; 2]], thresholds: [f64; 2]) -> f64 {
    let count_above =
        |sides: &[usize]| pairs.iter().filter(|pair| sides.iter().all(|side| pair[*side] > thresholds[*side])).count();
    let [count, before, after, both] = [&[][..], &[0], &[1], &[0, 1]].map(|sides| count_above(sides) as f64);
    let (covariance, scale) = (both * count - before * after, sqrt(before * (count - before) * after * (count - after)));
    if scale > 0.0 { covariance.min((covariance - count).max(0.0)) / scale } else { 0.0 }
}
