//! Measures the empirical coverage of the confidence intervals: how often each contains the true value, in samples drawn from
//! known distributions. The seeds are fixed, so the result is reproducible.

use super::bisection::bisect;
use super::{
    ConfidenceSequence, Interval, Latencies, MeanMethod, Moments, PooledLatencies, Quantile, Support, quantile_interval,
    sequential_quantile_interval, share_interval, sorted,
};
use libm::{exp, log1p};
use quorate_engine::latency::normal_quantile;
use quorate_engine::random::{Purpose, RandomStreams, StreamKey};

/// The measured coverage of one interval method on one estimation problem.
#[derive(Clone, PartialEq, Debug)]
pub struct Coverage {
    /// Describes the estimated quantity, such as `p90 of 100 lognormal values`.
    pub question: String,
    pub family: Family,
    /// Number of samples drawn.
    pub repeats: u32,
    /// Number of samples whose interval contained the true value.
    pub covered: u32,
    /// Mean sample size. It is below the maximum for sequential tests, which stop early.
    pub values: f64,
    /// Number of samples for which a report would mark the interval as unreliable.
    pub flagged: u32,
}

/// The method that computed an interval.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Family {
    /// Order statistics for quantiles and Clopper-Pearson for shares. Coverage is at least the level for every distribution.
    Exact,
    /// Confidence sequences, stopped as soon as they exclude the bound. The level holds at every sample size at once.
    Sequential,
    /// Student's t. The level holds for normally distributed values only.
    Student,
    /// The mean of values between 0 and 1 as `with … confidence` judges it: by Student's t or, if the values are too skewed, by
    /// Hoeffding's inequality.
    Bounded,
    /// A latency quantile over the operations of many runs, where each run counts as one observation.
    Operations,
}

impl Coverage {
    /// The fraction of samples whose interval contained the true value.
    pub fn share(&self) -> f64 {
        f64::from(self.covered) / f64::from(self.repeats)
    }
}

#[derive(Clone, Copy, Debug)]
enum Distribution {
    Normal,
    Exponential,
    /// The logarithm of a value has a standard normal distribution.
    Lognormal,
    /// A discrete distribution, which produces many ties.
    Geometric,
}

impl Distribution {
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }

    /// The inverse of the cumulative distribution function. `probability` must lie strictly between 0 and 1.
    fn quantile(self, probability: f64) -> f64 {
        match self {
            Distribution::Normal => normal_quantile(probability),
            Distribution::Exponential => -log1p(-probability),
            Distribution::Lognormal => exp(normal_quantile(probability)),
            // This is the smallest n for which 0.8^n <= 1 - probability.
            Distribution::Geometric => libm::ceil(log1p(-probability) / log1p(-0.2)),
        }
    }

    fn mean(self) -> f64 {
        match self {
            Distribution::Normal => 0.0,
            Distribution::Exponential => 1.0,
            Distribution::Lognormal => exp(0.5),
            Distribution::Geometric => 5.0,
        }
    }
}

const LEVEL: f64 = 0.95;

/// Measures the coverage of each method, with `repeats` samples per question.
pub fn measure_coverages(repeats: u32) -> Vec<Coverage> {
    let mut coverages = Vec::new();
    let mut measure =
        |question: String, family: Family, true_value: f64, run_experiment: &dyn Fn(&mut UniformDraws) -> Experiment| {
            coverages.push(measure_coverage(question, family, true_value, repeats, &mut |draws| run_experiment(draws)));
        };
    let quantile_of = |digits: &str| Quantile::of_percent_digits(digits).unwrap_or(Quantile::P50);
    for (distribution, digits, size) in [
        (Distribution::Normal, "50", 20),
        (Distribution::Exponential, "50", 101),
        (Distribution::Lognormal, "90", 100),
        (Distribution::Geometric, "90", 200),
        (Distribution::Exponential, "99", 1_000),
    ] {
        let quantile = quantile_of(digits);
        let question = format!("{quantile} of {size} {} values", distribution.name());
        measure(question, Family::Exact, distribution.quantile(quantile.to_f64()), &|draws| {
            let values = sorted(&draws.values(distribution, size));
            Experiment { interval: quantile_interval(&values, quantile, LEVEL), size, is_unreliable: false }
        });
    }
    for (share, size) in [(0.5, 30), (0.1, 100), (0.001, 1_000), (0.99, 300)] {
        measure(format!("share {share} in {size} trials"), Family::Exact, share, &|draws| {
            let hits = (0..size).filter(|_| draws.next() < share).count() as u64;
            Experiment { interval: share_interval(hits, size as u64, LEVEL), size, is_unreliable: false }
        });
    }
    // In the first two cases the bound equals the true share, so every early stop is an error. In the other cases the two differ,
    // so stopping early saves trials.
    for (share, bound) in [(0.99, 0.99), (0.5, 0.5), (0.999, 0.99), (0.97, 0.99), (0.2, 0.1)] {
        measure(format!("share {share} against {bound}, up to 2000 trials"), Family::Sequential, share, &|draws| {
            let sequence = ConfidenceSequence::tuned_for(bound);
            let (mut hits, mut count) = (0, 0);
            while count < 2_000 && !sequence.rules_out(bound, hits, count, LEVEL) {
                hits += u64::from(draws.next() < share);
                count += 1;
            }
            Experiment { interval: sequence.interval(hits, count, LEVEL), size: count as usize, is_unreliable: false }
        });
    }
    for (distribution, digits, bound) in
        [(Distribution::Exponential, "90", 0.9), (Distribution::Geometric, "90", 0.9), (Distribution::Lognormal, "99", 0.995)]
    {
        let quantile = quantile_of(digits);
        let question = format!("{quantile} of {} values against {bound}, up to 1000", distribution.name());
        let (probability, bound) = (quantile.to_f64(), distribution.quantile(bound));
        measure(question, Family::Sequential, distribution.quantile(probability), &|draws| {
            let sequence = ConfidenceSequence::tuned_for(probability);
            let (mut values, mut below) = (Vec::new(), 0);
            while values.len() < 1_000 && !sequence.rules_out(probability, below, values.len() as u64, LEVEL) {
                let value = distribution.quantile(draws.next());
                below += u64::from(value <= bound);
                values.push(value);
            }
            let interval = sequential_quantile_interval(&sorted(&values), quantile, LEVEL);
            Experiment { interval, size: values.len(), is_unreliable: false }
        });
    }
    for distribution in [Distribution::Normal, Distribution::Exponential, Distribution::Lognormal] {
        for size in [10, 100, 1_000] {
            let question = format!("mean of {size} {} values", distribution.name());
            measure(question, Family::Student, distribution.mean(), &|draws| {
                Experiment::of_mean(&draws.values(distribution, size), Support::Real)
            });
        }
    }
    // These values resemble availability: most are exactly 1, and the rest are uniform between 0 and 1.
    for (perfect_share, size) in [(0.9, 30), (0.99, 100), (0.5, 100)] {
        let question = format!("verdict on mean of {size} shares, {perfect_share} of them 1");
        measure(question, Family::Bounded, perfect_share + (1.0 - perfect_share) / 2.0, &|draws| {
            let values: Vec<f64> = (0..size).map(|_| if draws.next() < perfect_share { 1.0 } else { draws.next() }).collect();
            Experiment { interval: Moments::of(&values).conservative_interval(Support::Share, LEVEL), size, is_unreliable: false }
        });
    }
    for (digits, runs) in [("50", 20), ("90", 40)] {
        let quantile = quantile_of(digits);
        let question = format!("{quantile} of operations, {runs} runs of 1 to 20, some slow");
        // The mixture's unit is 1 ms, the mean latency of a run that is not slow. Divide by 1,000 to get seconds.
        measure(question, Family::Operations, slow_mixture_quantile(quantile.to_f64()) / 1e3, &|draws| {
            let latencies_of_run = |_| {
                let (slowdown, count) = (if draws.next() < SLOW_SHARE { 3.0 } else { 1.0 }, 1 + (draws.next() * 20.0) as u32);
                Latencies::of((0..count).map(|_| (Distribution::Exponential.quantile(draws.next()) * slowdown * 1e6) as u64))
            };
            let latencies: Vec<Latencies> = (0..runs).map(latencies_of_run).collect();
            let interval = PooledLatencies::of(&latencies).interval(quantile, LEVEL);
            Experiment { interval, size: runs, is_unreliable: interval.high.is_infinite() }
        });
    }
    coverages
}

/// The coverage of the interval that reports show for a mean.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct MeanCoverage {
    pub coverage: Coverage,
    /// Number of samples whose interval missed the true mean and was not marked as rough.
    pub missed_unmarked: u32,
    /// The median of the interval's width divided by that of Student's t, over the samples whose values are not all equal.
    pub width_ratio: Option<f64>,
}

/// A name, the range, the true mean, and the function that turns a uniform draw into a value.
type Population = (&'static str, Support, f64, fn(f64) -> f64);

/// Measures the reported interval of a mean for several shapes of values, at 3, 10 and 100 runs.
pub fn measure_mean_coverages(repeats: u32) -> Vec<MeanCoverage> {
    let populations: [Population; 7] = [
        ("normal shares", Support::Share, 0.57, |draw| 0.57 + 0.02 * normal_quantile(draw)),
        ("skewed times (exponential)", Support::NonNegative, 1.0, |draw| Distribution::Exponential.quantile(draw)),
        ("skewed times (lognormal)", Support::NonNegative, exp(0.5), |draw| Distribution::Lognormal.quantile(draw)),
        ("skewed shares (9 in 10 are 1)", Support::Share, 0.95, |draw| (draw * 10.0).min(1.0)),
        ("0-or-1 values (3 in 10 are 1)", Support::Share, 0.3, |draw| f64::from(draw < 0.3)),
        ("nearly constant shares (ties)", Support::Share, 0.9995, |draw| if draw < 0.05 { 0.99 } else { 1.0 }),
        ("nearly constant times (outliers)", Support::NonNegative, 1.055, |draw| 1.0 + draw / 100.0 + f64::from(draw < 0.05)),
    ];
    let measure = |(name, support, mean, value): Population, size: usize| {
        let (mut missed_unmarked, mut ratios) = (0, Vec::new());
        let question = format!("mean of {size} {name}");
        let coverage = measure_coverage(question, Family::Student, mean, repeats, &mut |draws| {
            let values: Vec<f64> = (0..size).map(|_| value(draws.next())).collect();
            let (experiment, moments) = (Experiment::of_mean(&values, support), Moments::of(&values));
            missed_unmarked += u32::from(!experiment.covers(mean) && !experiment.is_unreliable);
            let width = |interval: Interval| interval.high - interval.low;
            ratios.extend((!moments.all_equal()).then(|| width(experiment.interval) / width(moments.student_interval(LEVEL))));
            experiment
        });
        MeanCoverage { coverage, missed_unmarked, width_ratio: (!ratios.is_empty()).then(|| Quantile::P50.of(&sorted(&ratios))) }
    };
    populations.into_iter().flat_map(|population| [3, 10, 100].map(|size| measure(population, size))).collect()
}

/// The fraction of runs that are slow: their operations take three times as long.
const SLOW_SHARE: f64 = 0.2;

/// Returns a quantile of a mixture of two exponential distributions: mean 3 with probability `SLOW_SHARE`, and mean 1 otherwise.
fn slow_mixture_quantile(probability: f64) -> f64 {
    let cumulative = |value: f64| 1.0 - (1.0 - SLOW_SHARE) * exp(-value) - SLOW_SHARE * exp(-value / 3.0);
    bisect(0.0, 100.0, |value| cumulative(value) < probability).0
}

/// The result of one simulated experiment.
struct Experiment {
    interval: Interval,
    size: usize,
    /// Whether a report would mark the interval as unreliable.
    is_unreliable: bool,
}

impl Experiment {
    /// Some interval ends are found by bisection and are slightly inexact.
    fn covers(&self, true_value: f64) -> bool {
        self.interval.low - 1e-12 <= true_value && true_value <= self.interval.high + 1e-12
    }

    fn of_mean(values: &[f64], support: Support) -> Experiment {
        let moments = Moments::of(values);
        let is_unreliable = moments.method(support) == Some(MeanMethod::RoughStudent);
        Experiment { interval: moments.interval(support, LEVEL), size: values.len(), is_unreliable }
    }
}

/// Repeats one simulated experiment with fresh random numbers each time, and counts the intervals that contain the true value.
fn measure_coverage(
    question: String,
    family: Family,
    true_value: f64,
    repeats: u32,
    run_experiment: &mut dyn FnMut(&mut UniformDraws) -> Experiment,
) -> Coverage {
    let mut coverage = Coverage { question, family, repeats, covered: 0, values: 0.0, flagged: 0 };
    for repeat in 0..repeats {
        let key = RandomStreams::from_seed(u64::from(repeat)).stream(Purpose::Workload);
        let experiment = run_experiment(&mut UniformDraws { key, next: 0 });
        coverage.covered += u32::from(experiment.covers(true_value));
        coverage.values += experiment.size as f64;
        coverage.flagged += u32::from(experiment.is_unreliable);
    }
    coverage.values /= f64::from(repeats);
    coverage
}

struct UniformDraws {
    key: StreamKey,
    next: u32,
}

impl UniformDraws {
    /// Returns a uniformly distributed value strictly between 0 and 1.
    fn next(&mut self) -> f64 {
        self.next += 1;
        let bits = self.key.draw(0, self.next);
        ((bits >> 11) as f64 + 0.5) / (1u64 << 53) as f64
    }

    fn values(&mut self, distribution: Distribution, count: usize) -> Vec<f64> {
        (0..count).map(|_| distribution.quantile(self.next())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use quorate_effort::effort;

    #[test]
    #[ignore = "slow: only thousands of samples tell a coverage of 95 % from one of 93 %"]
    fn intervals_reach_their_nominal_coverage() {
        for coverage in measure_coverages(2_000) {
            // For skewed values, Student's t may cover less, but then most intervals must be flagged as unreliable.
            let is_skewed = coverage.family == Family::Student && !coverage.question.contains(" normal values");
            let is_flagged = coverage.flagged > coverage.repeats / 2;
            assert!(coverage.share() >= if is_skewed { 0.92 } else { 0.94 } || is_skewed && is_flagged, "{coverage:?}");
        }
    }

    #[test]
    #[ignore = "slow: only thousands of samples tell a coverage of 95 % from one of 93 %"]
    fn reported_means_are_covered_or_marked_and_no_wider_than_needed() {
        for mean in measure_mean_coverages(2_000) {
            assert!(mean.missed_unmarked <= 140, "{mean:?}");
            assert!(mean.coverage.flagged < 20 || mean.coverage.question != "mean of 100 normal shares", "{mean:?}");
            let may_be_wider = ["skewed shares", "0-or-1"].iter().any(|name| mean.coverage.question.contains(name));
            assert!(may_be_wider || mean.width_ratio <= Some(1.0), "{mean:?}");
        }
    }

    #[test]
    fn stopping_early_saves_runs() {
        let clear_case = measure_coverages(effort(10, 50))
            .into_iter()
            .find(|coverage| coverage.question.starts_with("share 0.97 against"))
            .unwrap();
        assert!(clear_case.values < 1_000.0, "{clear_case:?}");
    }
}
