//! Judges a [`RelativeBound`] on two sets of runs.

use super::measured_runs::MeasuredRuns;
use super::paired_test::{Decision, are_equal, contrast_of};
use super::sides::Sides;
use super::verdict::{Change, ComparisonVerdict, WorstPair};
use crate::expect::{Aggregate, BASE, Comparator, DEFAULT_LEVEL, RelativeBound, Rule, Statistic, VerdictStatus};
use crate::metrics::{self, Direction, LOAD_OPERATIONS_MIN, Unit};
use crate::numbers::format_number;
use crate::statistics::paired::{Contrast, Side};
use crate::statistics::{Interval, share_interval};

/// The runs of one seed: its number, and its indices among the runs before and after.
pub type Pair = (u64, [usize; 2]);

/// What a check against a base compares if the scenario does not say. `mean_of` gives the means of a metric before and after.
pub fn headline_bounds(margin: f64, mean_of: &dyn Fn(&str) -> [Option<f64>; 2]) -> Vec<RelativeBound> {
    // Clients that wait for their answers ask more of a faster system, so its totals are higher.
    let metrics: &[&str] = match mean_of("ops.ok")[0].is_some_and(|ok| ok >= LOAD_OPERATIONS_MIN) {
        true => &["convergence.time", "op.latency", "op.latency_p99", "ops.ok", "messages.per_op", "bytes.per_op"],
        false => &["convergence.time", "op.latency", "messages.total", "bytes.total", "disk.forced_writes"],
    };
    let bound_on = |metric: &&str| {
        let (comparator, factor) = match metrics::direction(metric) {
            Direction::HigherIsBetter => (Comparator::AtLeast, (1.0 - margin).max(f64::EPSILON)),
            _ => (Comparator::AtMost, 1.0 + margin),
        };
        RelativeBound {
            name: metric.to_string(),
            text: format!("{metric} {comparator} {} * {BASE}", format_number(factor)),
            measure: metric.to_string(),
            reference_case: None,
            reference_measure: metric.to_string(),
            rule: Rule { comparator, factor, offset: 0.0, level: DEFAULT_LEVEL },
        }
    };
    metrics.iter().filter(|metric| !matches!(mean_of(metric), [None, _] | [Some(0.0), Some(0.0)])).map(bound_on).collect()
}

impl RelativeBound {
    /// The sides are the reference and the subject. `are_identical` says that each pair is the same run twice.
    pub fn judge(&self, sides: [&MeasuredRuns; 2], pairs: &[Pair], are_identical: bool) -> ComparisonVerdict {
        let [before, after] = sides;
        if before.measure.dimension != after.measure.dimension || before.measure.period() != after.measure.period() {
            return self.undecided(format!("{} and {} have different units", self.measure, self.reference_measure));
        }
        // Cases may define a name differently on purpose, but a base does so by accident.
        if self.reference_case.is_none() && self.measure == self.reference_measure && before.definition != after.definition {
            return self.undecided(format!("the base measured {}, and not {}", before.definition, after.definition));
        }
        let per_hour = after.measure.aggregate == Aggregate::EventRate;
        let rule = Rule { offset: self.rule.offset * if per_hour { 3_600.0 } else { 1.0 }, ..self.rule };
        let sample = Sample::of(sides, pairs);
        let mut result = ComparisonVerdict::new(self);
        (result.unit, result.pairs) = (after.measure.unit, pairs.len() as u64);
        result.period = after.measure.period().map_or("", |_| if per_hour { "/h" } else { "/s" });
        if let Some(Decision { verdict, contrast, pairs_needed }) = sample.decide(&rule, are_identical) {
            (result.verdict, result.values) = (verdict, Some(contrast.values()));
            result.seeds_needed = pairs_needed.map(|needed| needed * result.pairs / sample.pairs.len() as u64);
            let ratio = contrast.ratio_interval().filter(|_| rule.offset == 0.0 || rule.factor != 1.0);
            result.change = Some(ratio.map_or_else(|| Change::Difference(contrast.interval(1.0)), Change::Ratio));
        }
        let estimates = MeasuredRuns::sides(sides, pairs.iter().map(|(_, indices)| *indices));
        if !sample.weigh_missing_values(&rule, &mut result) {
            withhold_win(&rule, &estimates, &mut result);
        }
        result.estimates = Some(estimates);
        result.worst = sample.worst_pair(&rule, pairs).filter(|_| result.verdict == VerdictStatus::Failed);
        result
    }

    /// The verdict if the runs cannot be compared.
    pub fn undecided(&self, reason: String) -> ComparisonVerdict {
        ComparisonVerdict { remarks: vec![reason], ..ComparisonVerdict::new(self) }
    }
}

struct Sample<'r> {
    sides: [&'r MeasuredRuns; 2],
    /// The pairs that have a value on both sides, and those values.
    pairs: Vec<Pair>,
    values: Vec<[f64; 2]>,
    /// The runs without a value on each side, and the pairs without any.
    missing: [u64; 2],
    missing_both: u64,
    /// Whether a missing value means that the event never happened.
    is_censored: bool,
    /// Whether `values` has such runs as infinite. That would leave nothing of a mean.
    counts_missing: bool,
}

impl<'r> Sample<'r> {
    fn of(sides: [&'r MeasuredRuns; 2], all: &[Pair]) -> Sample<'r> {
        let is_censored = sides.iter().all(|side| side.is_censored && side.direction == Direction::LowerIsBetter);
        let is_rank =
            |aggregate| matches!(aggregate, Aggregate::Statistic(Statistic::Quantile(_) | Statistic::Min | Statistic::Max));
        let counts_missing = is_censored && common_aggregate(sides).is_some_and(is_rank);
        let (pairs, values) = Default::default();
        let mut sample = Sample { sides, pairs, values, missing: [0; 2], missing_both: 0, is_censored, counts_missing };
        for pair in all {
            let values = [0, 1].map(|side| sides[side].value(pair.1[side]));
            (0..2).for_each(|side| sample.missing[side] += u64::from(values[side].is_none()));
            sample.missing_both += u64::from(values == [None; 2]);
            if counts_missing || !values.contains(&None) {
                sample.pairs.push(*pair);
                sample.values.push(values.map(|value| value.unwrap_or(f64::INFINITY)));
            }
        }
        sample
    }

    fn decide(&self, rule: &Rule, are_identical: bool) -> Option<Decision> {
        let (first, count) = (self.values.first()?, self.values.len() as u64);
        let aggregate = common_aggregate(self.sides);
        let are_sides_equal = aggregate.is_some() && self.values.iter().all(|[before, after]| are_equal(*before, *after));
        // Yes or no often agree by chance, and a rate is about the runs in which they do not.
        let is_exact = match self.sides.iter().any(|side| side.measure.formula.is_condition) {
            true => are_identical && are_sides_equal,
            false => are_sides_equal || self.values.iter().all(|values| values == first),
        };
        if let Some(Aggregate::Statistic(_) | Aggregate::Share) = aggregate {
            let statistic = self.sides[1].measure.statistic();
            let quantile = if let Statistic::Quantile(quantile) = statistic { Some(quantile) } else { None };
            let mut decision = rule.decide(contrast_of(statistic, &self.values, rule.level), count, is_exact, quantile);
            if !is_exact && self.values.iter().all(|values| values == first) {
                decision.pairs_needed = decision.pairs_needed.and(rule.pairs_to_bound_shares(*first));
            }
            return Some(decision);
        }
        let estimate = |side: usize| {
            let (value, interval) = self.sides[side].estimate(self.pairs.iter().map(|(_, indices)| indices[side]), rule.level)?;
            let is_extreme = matches!(self.sides[side].measure.statistic(), Statistic::Min | Statistic::Max);
            Some(if is_extreme { Side::exact(value) } else { Side { value, interval } })
        };
        Some(rule.decide(Contrast::Estimates { sides: [estimate(0)?, estimate(1)?], correlation: 0.0 }, count, is_exact, None))
    }

    /// The pairs that were left out must not flatter a side. A sign test asks whether one side lacks its value more often.
    /// Returns whether one clearly does.
    fn weigh_missing_values(&self, rule: &Rule, result: &mut ComparisonVerdict) -> bool {
        let [before, after] = self.missing;
        if before + after == 0 {
            return false;
        }
        let treatment = if self.counts_missing { "they count as infinite" } else { "their seeds are left out" };
        result.remarks.push(format!("runs without a value: {before} before, {after} after; {treatment}"));
        if self.counts_missing || before == after {
            return false;
        }
        let (gained, lost) = (before - self.missing_both, after - self.missing_both);
        let Interval { low, high } = share_interval(lost, lost + gained, rule.level);
        let is_significant = low > 0.5 || high < 0.5;
        let of_missing = VerdictStatus::from_bool(rule.comparator.holds(lost as f64, gained as f64));
        let verdict = match (self.is_censored, is_significant) {
            (true, true) if of_missing == VerdictStatus::Failed || result.verdict != VerdictStatus::Failed => of_missing,
            (true, false) if of_missing == result.verdict => of_missing,
            (false, false) => result.verdict,
            _ => VerdictStatus::Undecided,
        };
        if verdict != result.verdict {
            let effect = if verdict == VerdictStatus::Undecided { "leave the comparison open" } else { "decide the comparison" };
            result.remarks.push(format!("these runs {effect}"));
            (result.verdict, result.seeds_needed) = (verdict, None);
        }
        is_significant
    }

    /// The pair that misses the bound by the most.
    fn worst_pair(&self, rule: &Rule, all: &[Pair]) -> Option<WorstPair> {
        let [before, after] = self.sides;
        let miss_of = |(seed, [old, new]): &Pair| {
            let bound = rule.factor * before.value(*old)? + rule.offset;
            let value = after.value(*new).or(self.is_censored.then_some(f64::INFINITY))?;
            (!rule.comparator.holds(value, bound)).then_some(((value - bound).abs(), *seed, bound))
        };
        let (_, seed, bound) = all.iter().rev().filter_map(miss_of).max_by(|one, other| one.0.total_cmp(&other.0))?;
        let literal = match after.measure.unit {
            Unit::Seconds => format!("{}s", libm::round(bound * 1e9) / 1e9),
            Unit::Bytes => format!("{} * 1B", libm::round(bound * 1e6) / 1e6),
            Unit::Count | Unit::Ratio => format!("{}", libm::round(bound * 1e6) / 1e6),
        };
        let measure = &after.measure;
        let is_value_of_run =
            measure.period().is_none() && !measure.formula.is_condition && measure.aggregate != Aggregate::Combined;
        Some(WorstPair {
            seed,
            bound: is_value_of_run.then(|| format!("{} {} {literal}", measure.formula.text, rule.comparator)),
        })
    }
}

fn common_aggregate([before, after]: [&MeasuredRuns; 2]) -> Option<Aggregate> {
    Some(after.measure.aggregate).filter(|aggregate| *aggregate == before.measure.aggregate)
}

/// A mean of only the finished runs cannot show that its side is faster. It can still keep a margin, or equal the other.
fn withhold_win(rule: &Rule, Sides([before, after]): &Sides, result: &mut ComparisonVerdict) {
    let is_flattered = match rule.comparator {
        Comparator::Less | Comparator::AtMost => rule.factor <= 1.0 && rule.offset <= 0.0 && after.omits_unfinished(),
        Comparator::Greater | Comparator::AtLeast => rule.factor >= 1.0 && rule.offset >= 0.0 && before.omits_unfinished(),
        Comparator::Equal => false,
    };
    if is_flattered
        && result.verdict == VerdictStatus::Held
        && result.values.is_some_and(|[before, after]| !are_equal(before, after))
    {
        result.verdict = VerdictStatus::Undecided;
        result
            .remarks
            .push("a mean of only the finished runs wins no comparison; compare a quantile, or lengthen the runs".to_string());
    }
}
