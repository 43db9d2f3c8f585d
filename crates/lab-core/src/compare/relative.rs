//! Judges a [`RelativeBound`] on two sets of runs.

use super::measured_runs::MeasuredRuns;
use super::paired_test::{Decision, are_equal, contrast_of, decide, pairs_to_bound_shares};
use super::sides::Sides;
use super::verdict::{Change, ComparisonVerdict, WorstPair};
use quorate_scenario::expect::{Aggregate, Comparator, RelativeBound, Rule, Statistic, VerdictStatus};
use quorate_scenario::metrics::{Direction, Unit};
use quorate_scenario::numbers::format_value;
use quorate_scenario::statistics::paired::{Contrast, column};
use quorate_scenario::statistics::{Interval, Moments, share_interval};

/// The runs of one seed: its number, and its indices among the runs before and after.
pub type Pair = (u64, [usize; 2]);

/// The gate ignores a rise of one part in so many of the standard deviation between seeds. So about a thousand seeds decide any
/// comparison without a change, however much its runs vary.
const DEVIATION_DIVISOR: f64 = 5.0;
/// A measure is rare if under one in so many runs of the base has it.
const RARITY: usize = 10;

/// What a comparison tolerates, and how it guards against chance, beyond what its text says.
#[derive(Clone, Copy, Default, Debug)]
pub struct Terms {
    /// A mean may rise by this much, even if that exceeds the bound's factor.
    pub(super) resolution: f64,
    /// Likewise, if the measure is a time.
    pub(super) resolution_of_times: f64,
    /// Only the gate has one. A failure needs this confidence, because any one of many comparisons fails it.
    pub(super) level_of_failure: Option<f64>,
    /// The question is whether anything got worse, so more finished runs make up for nothing.
    pub is_against_base: bool,
}

/// The sides are the reference and the subject. `are_identical` says that each pair is the same run twice.
pub fn judge(
    bound: &RelativeBound,
    sides: [&MeasuredRuns; 2],
    pairs: &[Pair],
    are_identical: bool,
    terms: Terms,
) -> ComparisonVerdict {
    let [before, after] = sides;
    if before.measure.dimension != after.measure.dimension || before.measure.period() != after.measure.period() {
        return undecided(bound, format!("{} and {} have different units", bound.measure, bound.reference_measure));
    }
    // Cases may define a name differently on purpose, but a base does so by accident.
    if bound.reference_case.is_none() && bound.measure == bound.reference_measure && before.definition != after.definition {
        return undecided(bound, format!("the base measured {}, and not {}", before.definition, after.definition));
    }
    let per_hour = after.measure.aggregate == Aggregate::EventRate;
    let rule = Rule { offset: bound.rule.offset * if per_hour { 3_600.0 } else { 1.0 }, ..bound.rule };
    let is_gate = terms.level_of_failure.is_some();
    let mut sample = if is_gate { Sample::of_finished(sides, pairs) } else { Sample::of(sides, pairs) };
    if are_identical && terms.is_against_base {
        sample.identical_count = pairs.len() as u64;
    }
    let mut result = ComparisonVerdict::new(bound);
    (result.unit, result.pairs) = (after.measure.unit, pairs.len() as u64);
    result.period = after.measure.period().map_or("", |_| if per_hour { "/h" } else { "/s" });
    if let Some(Decision { verdict, contrast, pairs_needed }) = sample.decide(&rule, are_identical) {
        (result.verdict, result.values) = (verdict, Some(contrast.values()));
        result.seeds_needed = pairs_needed.map(|needed| needed * result.pairs / sample.pairs.len() as u64);
        let ratio = contrast.ratio_interval().filter(|_| rule.offset == 0.0 || rule.factor != 1.0);
        result.change = Some(ratio.map_or_else(|| Change::Difference(contrast.interval(1.0)), Change::Ratio));
    }
    let of_runs = if is_gate { before.mean_resolution().max(sample.deviation_before() / DEVIATION_DIVISOR) } else { 0.0 };
    let of_times = if result.unit == Unit::Seconds { terms.resolution_of_times } else { 0.0 };
    let resolution = terms.resolution.max(of_times).max(of_runs);
    let floor = tolerating(&rule, resolution);
    if let Some(decision) =
        floor.filter(|_| result.verdict != VerdictStatus::Held).and_then(|floor| sample.decide(&floor, are_identical))
    {
        let within = format!("within the resolution of {}{}", format_value(resolution, result.unit), result.period);
        match (result.verdict, decision.verdict) {
            (_, VerdictStatus::Held) => result.excuse(within),
            (VerdictStatus::Failed, VerdictStatus::Undecided) => {
                (result.verdict, result.seeds_needed) = (VerdictStatus::Undecided, decision.pairs_needed);
                result.remarks.push(format!("beyond the margin, but perhaps {within}"));
            }
            _ => result.seeds_needed = result.seeds_needed.into_iter().chain(decision.pairs_needed).min(),
        }
    }
    let estimates = MeasuredRuns::sides(sides, pairs.iter().map(|(_, indices)| *indices));
    if let Some(level) = terms.level_of_failure {
        let is_clear = |rule: Rule| sample.clearly_misses(&Rule { level, ..rule });
        if result.verdict == VerdictStatus::Failed && !(is_clear(rule) && floor.is_none_or(is_clear)) {
            result.verdict = VerdictStatus::Undecided;
            result
                .remarks
                .push("beyond the margin, but one of so many comparisons may be by chance; more seeds decide".to_string());
        }
        // So few values may never decide. Only a mean that seems worse is worth more seeds.
        let is_rare = pairs.iter().filter(|(_, [index, _])| before.value(*index).is_some()).count() * RARITY < pairs.len();
        let seems_worse = result.values.is_some_and(|[before, after]| after > (before * rule.factor).max(before + resolution));
        if is_rare && !seems_worse {
            result.excuse("no worse on average, but under a tenth of the base's runs have it".to_string());
        }
        sample.weigh_unfinished(&rule, level, &mut result);
    } else if !sample.weigh_missing_values(&rule, terms, &mut result) {
        withhold_win(&rule, &estimates, &mut result);
    }
    result.estimates = Some(estimates);
    result.worst = sample.worst_pair(&rule, pairs).filter(|_| result.verdict == VerdictStatus::Failed);
    result
}

/// The verdict if the runs cannot be compared.
pub fn undecided(bound: &RelativeBound, reason: String) -> ComparisonVerdict {
    ComparisonVerdict { remarks: vec![reason], ..ComparisonVerdict::new(bound) }
}

/// The rule that tolerates a rise by `resolution`. `None` unless this one is a plain margin for getting worse.
fn tolerating(rule: &Rule, resolution: f64) -> Option<Rule> {
    let allows_no_change = rule.comparator.holds(1.0, rule.factor);
    let is_margin = matches!(rule.comparator, Comparator::AtMost | Comparator::Less) && allows_no_change && rule.offset == 0.0;
    (is_margin && resolution > 0.0).then_some(Rule { factor: 1.0, offset: resolution, ..*rule })
}

struct Sample<'r> {
    sides: [&'r MeasuredRuns; 2],
    /// The pairs that have a value on both sides, and those values.
    pairs: Vec<Pair>,
    values: Vec<[f64; 2]>,
    /// If each run is identical to that of the base: their number. Those without a value also show that nothing has changed.
    identical_count: u64,
    /// The runs without a value on each side, and the pairs without any.
    missing: [u64; 2],
    missing_both: u64,
    /// For the gate: 1 for each run that did not finish, and else 0.
    unfinished: Vec<[f64; 2]>,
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
        let (pairs, values, unfinished, identical_count) = Default::default();
        let mut sample = Sample {
            sides,
            pairs,
            values,
            identical_count,
            missing: [0; 2],
            missing_both: 0,
            unfinished,
            is_censored,
            counts_missing,
        };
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

    /// Only an unfinished wait counts as missing. Leaves out the pairs in which a run had nothing to measure.
    fn of_finished(sides: [&'r MeasuredRuns; 2], all: &[Pair]) -> Sample<'r> {
        let mut sample = Sample { is_censored: true, ..Sample::of(sides, &[]) };
        for pair in all {
            if let [Some(before), Some(after)] = [0, 1].map(|side| sides[side].value(pair.1[side])) {
                sample.pairs.push(*pair);
                sample.values.push([before, after]);
            }
            let unfinished = [0, 1].map(|side| sides[side].is_unfinished(pair.1[side]));
            (0..2).for_each(|side| sample.missing[side] += u64::from(unfinished[side]));
            sample.missing_both += u64::from(unfinished == [true; 2]);
            sample.unfinished.push(unfinished.map(f64::from));
        }
        sample
    }

    fn deviation_before(&self) -> f64 {
        if self.values.len() < 2 {
            return 0.0;
        }
        libm::sqrt(Moments::of(&column(&self.values, 0)).sum_of_squares / (self.values.len() - 1) as f64)
    }

    /// Whether the whole interval of the means misses the rule.
    fn clearly_misses(&self, rule: &Rule) -> bool {
        let Interval { low, high } = contrast_of(Statistic::Mean, &self.values, rule.level).interval(rule.factor);
        [low, high].iter().all(|end| !rule.comparator.holds(*end, rule.offset))
    }

    /// The share of unfinished runs has the margin and the resolution of any measure. A sign test asks whether it has risen.
    fn weigh_unfinished(&self, rule: &Rule, level_of_failure: f64, result: &mut ComparisonVerdict) {
        let [before, after] = self.missing;
        if before + after > 0 {
            result.remarks.push(format!("unfinished runs: {before} before, {after} after; the values are of the other seeds"));
        }
        let share = before as f64 / self.unfinished.len().max(1) as f64;
        let tolerated = (libm::sqrt(share * (1.0 - share)) / DEVIATION_DIVISOR).max((rule.factor - 1.0) * share);
        let may_rise_more = || contrast_of(Statistic::Mean, &self.unfinished, rule.level).interval(1.0).high > tolerated;
        if after > before && may_rise_more() {
            let (gained, lost) = (before - self.missing_both, after - self.missing_both);
            let has_risen = share_interval(lost, lost + gained, level_of_failure).low > 0.5;
            let verdict = if has_risen { VerdictStatus::Failed } else { VerdictStatus::Undecided };
            if verdict > result.verdict {
                (result.verdict, result.seeds_needed) = (verdict, None);
            }
        }
        if self.values.is_empty() {
            result.remarks.push("no seed has a value on both sides".to_string());
        }
    }

    fn decide(&self, rule: &Rule, are_identical: bool) -> Option<Decision> {
        let (first, count) = (self.values.first()?, self.values.len() as u64);
        let aggregate = common_aggregate(self.sides);
        let are_sides_equal = aggregate.is_some() && self.values.iter().all(|[before, after]| are_equal(*before, *after));
        let count = if are_sides_equal { count.max(self.identical_count) } else { count };
        // Yes or no often agree by chance, and a rate is about the runs in which they do not.
        let is_exact = match self.sides.iter().any(|side| side.measure.formula.is_condition) {
            true => are_identical && are_sides_equal,
            false => are_sides_equal || self.values.iter().all(|values| values == first),
        };
        if let Some(Aggregate::Statistic(_) | Aggregate::Share) = aggregate {
            let statistic = self.sides[1].measure.statistic();
            let quantile = if let Statistic::Quantile(quantile) = statistic { Some(quantile) } else { None };
            let mut decision = decide(rule, contrast_of(statistic, &self.values, rule.level), count, is_exact, quantile);
            if !is_exact && self.values.iter().all(|values| values == first) {
                decision.pairs_needed = decision.pairs_needed.and(pairs_to_bound_shares(rule, *first));
            }
            return Some(decision);
        }
        let estimate = |side: usize| self.sides[side].side(self.pairs.iter().map(|(_, indices)| indices[side]), rule.level);
        Some(decide(rule, Contrast::Estimates { sides: [estimate(0)?, estimate(1)?], correlation: 0.0 }, count, is_exact, None))
    }

    /// The pairs that were left out must not flatter a side. A sign test asks whether one side lacks its value more often.
    /// Returns whether one clearly does.
    fn weigh_missing_values(&self, rule: &Rule, terms: Terms, result: &mut ComparisonVerdict) -> bool {
        let [before, after] = self.missing;
        if before + after == 0 {
            return false;
        }
        let treatment = if self.counts_missing { "they count as infinite" } else { "their seeds are left out" };
        result.remarks.push(format!("runs without a value: {before} before, {after} after; {treatment}"));
        let finishes_more = terms.is_against_base && self.is_censored && after < before && !self.values.is_empty();
        if self.counts_missing || before == after || finishes_more {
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
        let literal = if measure.period().is_some() { format!("{literal} / 1s") } else { literal };
        let is_value_of_run =
            !measure.formula.is_condition && !matches!(measure.aggregate, Aggregate::Combined | Aggregate::EventRate);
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
