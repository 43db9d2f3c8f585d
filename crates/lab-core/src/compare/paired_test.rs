//! Decides whether a statistic of some runs keeps a bound in terms of other runs of the same seeds.

use quorate_scenario::expect::{Comparator, Rule, Statistic, VerdictStatus};
use quorate_scenario::statistics::paired::{Contrast, Side, column};
use quorate_scenario::statistics::{Interval, Moments, Quantile, is_binary, runs_to_bound};

/// Differences below this share of the values are rounding errors.
const TOLERANCE: f64 = 1e-10;

/// A value that was read from JSON may differ in its last bit.
pub(super) fn are_equal(one: f64, other: f64) -> bool {
    one == other || (one / other - 1.0).abs() <= TOLERANCE
}

pub(super) struct Decision {
    pub(super) verdict: VerdictStatus,
    pub(super) contrast: Contrast,
    /// If undecided: about how many pairs would decide.
    pub(super) pairs_needed: Option<u64>,
}

/// The contrast of one statistic on both sides. `pairs` is not empty.
pub(super) fn contrast_of(statistic: Statistic, pairs: &[[f64; 2]], level: f64) -> Contrast {
    let exact = |of: fn(Moments) -> f64| Contrast::Estimates {
        sides: [0, 1].map(|side| Side::exact(of(Moments::of(&column(pairs, side))))),
        correlation: 0.0,
    };
    match statistic {
        Statistic::Mean if pairs.iter().flatten().all(|value| is_binary(*value)) => Contrast::of_shares(pairs, level),
        Statistic::Mean => Contrast::Means { pairs: pairs.to_vec(), level },
        Statistic::Quantile(quantile) => Contrast::of_quantiles(pairs, quantile, level),
        Statistic::StandardDeviation => Contrast::of_deviations(pairs, level),
        Statistic::Min => exact(|moments| moments.min),
        Statistic::Max => exact(|moments| moments.max),
    }
}

/// Takes the intervals from a contrast of so few pairs that they cannot even show which side is larger in most seeds.
pub(super) fn with_enough_pairs(contrast: Contrast, count: u64, level: f64) -> Contrast {
    if count >= runs_to_bound(0.5, level) {
        return contrast;
    }
    Contrast::Estimates { sides: contrast.values().map(|value| Side { value, interval: Interval::UNBOUNDED }), correlation: 0.0 }
}

/// `is_exact` says that no pair shows any chance: the sides are equal in each pair, or all pairs are equal. `quantile` is the
/// quantile over runs that the contrast compares, if any.
pub(super) fn decide(rule: &Rule, mut contrast: Contrast, count: u64, is_exact: bool, quantile: Option<Quantile>) -> Decision {
    let values @ [before, after] = contrast.values();
    if is_exact {
        contrast = Contrast::Estimates { sides: values.map(Side::exact), correlation: 0.0 };
    }
    let contrast = with_enough_pairs(contrast, count, rule.level);
    let scale = values.into_iter().filter(|value| value.is_finite()).map(f64::abs).fold(0.0, f64::max);
    let excess = |difference: f64| Some(difference - rule.offset).filter(|it| it.abs() > TOLERANCE * scale).unwrap_or(0.0);
    let interval = contrast.interval(rule.factor);
    let [low, estimate, high] = [interval.low, after - rule.factor * before, interval.high].map(excess);
    let verdict = match [low, high].map(|end| rule.comparator.holds(end, 0.0)) {
        [true, true] => VerdictStatus::Held,
        [false, false] if rule.comparator != Comparator::Equal || low > 0.0 || high < 0.0 => VerdictStatus::Failed,
        _ => VerdictStatus::Undecided,
    };
    let for_tail =
        quantile.filter(|_| !is_exact || count == 1).map(Quantile::to_f64).map(|it| runs_to_bound(it.max(1.0 - it), rule.level));
    let least = Some(runs_to_bound(0.5, rule.level).max(for_tail.unwrap_or(0))).filter(|least| *least > count);
    let needed = pairs_to_decide(count, estimate, Interval { low, high }).or(least);
    Decision { verdict, contrast, pairs_needed: needed.filter(|_| verdict == VerdictStatus::Undecided) }
}

/// The pairs that decide a comparison of shares if all have these values. Such intervals shrink faster than with the root.
pub(super) fn pairs_to_bound_shares(rule: &Rule, [before, after]: [f64; 2]) -> Option<u64> {
    let slack = (after - rule.factor * before - rule.offset).abs();
    let reach = if before == after { rule.factor.max(1.0) } else { libm::hypot(rule.factor, 1.0) };
    (slack > 0.0 && slack < reach).then(|| runs_to_bound(1.0 - slack / reach, rule.level).max(runs_to_bound(0.5, rule.level)))
}

/// The number of pairs with which an interval would exclude 0 in four of five attempts, if `estimate` were the truth. An interval
/// shrinks with the root of the pairs, and that power takes twice the pairs with which it just touches 0.
pub(super) fn pairs_to_decide(count: u64, estimate: f64, interval: Interval) -> Option<u64> {
    let reach = (estimate - if estimate < 0.0 { interval.high } else { interval.low }) / estimate;
    let needed = Some(2.0 * count as f64 * reach * reach).filter(|needed| (count as f64..1e9).contains(needed))?;
    let step = libm::pow(10.0, libm::floor(libm::log10(needed)) - 1.0).max(1.0);
    Some((libm::ceil(needed / step) * step) as u64)
}

#[cfg(test)]
mod tests;
