//! Compares two sets of runs, from before and after a change, metric by metric. Both sets use the same seeds, so runs are
//! compared in pairs and the variation between seeds cancels out (common random numbers). A Bonferroni correction makes all
//! intervals hold jointly at [`LEVEL`]; without it, comparing fifty unchanged metrics would often report a regression.

pub mod doubt;
pub mod gate;
pub mod looks;
pub mod measured_runs;
mod paired_test;
pub mod relative;
pub mod sides;
pub mod stored;
pub mod verdict;

use paired_test::{contrast_of, with_enough_pairs};
use quorate_scenario::expect::{MetricRef, Statistic};
use quorate_scenario::metrics::{Direction, Meaning, Unit};
use quorate_scenario::numbers::format_value;
use quorate_scenario::statistics::paired::Contrast;
use quorate_scenario::statistics::{Interval, Moments, runs_to_bound, share_interval};
use serde_json::{Value, json};

/// The joint confidence level of all intervals.
pub const LEVEL: f64 = 0.95;

/// Settings that decide when a change counts as a regression.
#[derive(Clone, Debug)]
pub struct ComparisonRules {
    /// The largest regression to accept, relative to the old mean: 0.05 for 5 %.
    pub margin: f64,
    /// Metrics for which lower is better. Overrides the built-in directions.
    pub lower_is_better: Vec<String>,
    /// Metrics for which higher is better.
    pub higher_is_better: Vec<String>,
    /// Number of statistical tests in the whole comparison, at least 1. See [`tests_per_metric`].
    pub test_count: u64,
}

/// How a metric changed. The variants are ordered by increasing severity.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Finding {
    /// All pairs of runs are equal.
    Identical,
    /// The difference may be due to chance.
    NotSignificant,
    Better,
    /// The change is significant, but it is not known whether higher or lower is better.
    Changed,
    /// Significantly worse, but possibly within the margin.
    Worse,
    /// Worse by more than the margin.
    Regression,
}

impl Finding {
    pub fn name(self) -> &'static str {
        match self {
            Finding::Identical => "equal",
            Finding::NotSignificant => "same",
            Finding::Better => "better",
            Finding::Worse => "worse",
            Finding::Regression => "regression",
            Finding::Changed => "other",
        }
    }
}

/// A metric before and after a change.
#[derive(Clone, PartialEq, Debug)]
pub struct MetricComparison {
    pub name: String,
    pub unit: Unit,
    pub pairs: u64,
    /// The statistic before and after, by default the mean; `None` without pairs.
    pub means: Option<(f64, f64)>,
    /// The confidence interval of the difference, after minus before.
    pub change: Interval,
    /// Number of seeds that have a value only before the change.
    pub lost: u64,
    /// Number of seeds that have a value only after the change.
    pub gained: u64,
    /// Set if there are too few pairs for a reliable interval; holds the number of pairs needed.
    pub pairs_needed: Option<u64>,
    pub finding: Finding,
}

/// Returns the number of statistical tests for a metric. One test compares the values. A censored metric, whose event may never
/// happen in a run, needs a second test for how often the event happens.
pub fn tests_per_metric(meaning: Meaning) -> u64 {
    1 + u64::from(meaning.is_wait)
}

/// What a comparison needs to know of a metric.
#[derive(Clone, Copy)]
struct Compared<'a> {
    name: &'a str,
    unit: Unit,
    direction: Direction,
    is_censored: bool,
    statistic: Statistic,
}

impl ComparisonRules {
    /// Compares the values of a metric over the same seeds, in the same order.
    ///
    /// # Panics
    /// If the lists have different lengths.
    pub fn compare(&self, metric: &MetricRef, before: &[Option<f64>], after: &[Option<f64>]) -> MetricComparison {
        let MetricRef { ref name, unit, meaning, .. } = *metric;
        let direction = self.direction(name, meaning.better);
        let metric = Compared { name, unit, direction, is_censored: meaning.is_wait, statistic: Statistic::Mean };
        self.compare_values(metric, [before, after], None)
    }

    /// With fewer pairs, no interval has bounds, however large the change is.
    pub fn pairs_min(&self) -> u64 {
        runs_to_bound(0.5, self.level())
    }

    /// The level of each interval.
    fn level(&self) -> f64 {
        1.0 - (1.0 - LEVEL) / self.test_count.max(1) as f64
    }

    /// Compares the statistic over the pairs, as the gate does. `pooled` takes its place for a statistic over operations.
    fn compare_values(
        &self,
        metric: Compared<'_>,
        [before, after]: [&[Option<f64>]; 2],
        pooled: Option<Contrast>,
    ) -> MetricComparison {
        let Compared { name, unit, direction, is_censored, statistic } = metric;
        assert_eq!(before.len(), after.len(), "both lists must have one entry per run");
        let pairs: Vec<[f64; 2]> = before.iter().zip(after).filter_map(|(before, after)| Some([(*before)?, (*after)?])).collect();
        let count_only_in = |values: &[Option<f64>], others: &[Option<f64>]| {
            values.iter().zip(others).filter(|(value, other)| value.is_some() && other.is_none()).count() as u64
        };
        let (lost, gained) = (count_only_in(before, after), count_only_in(after, before));
        let differences: Vec<f64> = pairs.iter().map(|[before, after]| after - before).collect();
        let level = self.level();
        let contrast = pooled.or_else(|| (!pairs.is_empty()).then(|| contrast_of(statistic, &pairs, level)));
        let is_mean_of_amounts = matches!(contrast, Some(Contrast::Means { .. }));
        let contrast = contrast.map(|contrast| with_enough_pairs(contrast, pairs.len() as u64, level));
        let means = contrast.as_ref().map(|contrast| <(f64, f64)>::from(contrast.values()));
        // The extremes of two samples nearly always differ, so no confidence can be claimed for their change.
        let is_extreme = matches!(statistic, Statistic::Min | Statistic::Max);
        let change = contrast.filter(|_| !is_extreme).map_or(Interval::UNBOUNDED, |contrast| contrast.interval(1.0));
        let is_unchanged = means.is_none_or(|(before, after)| before == after);
        let value_finding = match means {
            _ if is_unchanged && differences.iter().all(|difference| *difference == 0.0) => Finding::Identical,
            Some((before, _)) => classify_change(direction, change, self.margin * before.abs()),
            None => Finding::Identical,
        };
        // A missing value of a censored metric, as in a run that never converges, is worse than any measured value. Use a sign
        // test: among the seeds with a value on one side only, does the share with a value only before differ from one half?
        let presence_finding = match lost + gained {
            0 => Finding::Identical,
            differing_runs => {
                let Interval { low, high } = share_interval(lost, differing_runs, level);
                let change = Interval { low: low - 0.5, high: high - 0.5 };
                if is_censored { classify_change(direction, change, 0.0) } else { Finding::NotSignificant }
            }
        };
        MetricComparison {
            name: name.to_string(),
            unit,
            pairs: pairs.len() as u64,
            means,
            change,
            lost,
            gained,
            pairs_needed: (differences.len() > 1 && is_mean_of_amounts)
                .then(|| Moments::of(&differences).values_needed())
                .flatten(),
            finding: value_finding.max(presence_finding),
        }
    }

    /// Returns which direction is an improvement. The user's lists take precedence over the built-in directions.
    fn direction(&self, name: &str, built_in: Direction) -> Direction {
        let contains_name = |names: &[String]| names.iter().any(|known| known == name);
        if contains_name(&self.lower_is_better) {
            return Direction::LowerIsBetter;
        }
        if contains_name(&self.higher_is_better) { Direction::HigherIsBetter } else { built_in }
    }
}

/// Classifies a change by its confidence interval. A metric that is worse by at most `margin` is not a regression.
fn classify_change(direction: Direction, change: Interval, margin: f64) -> Finding {
    // Orient the interval so that positive values mean worse.
    let Interval { low, high } = match direction {
        Direction::LowerIsBetter => change,
        Direction::HigherIsBetter => Interval { low: -change.high, high: -change.low },
        Direction::Neutral if change.low > 0.0 || change.high < 0.0 => return Finding::Changed,
        Direction::Neutral => return Finding::NotSignificant,
    };
    match (low > margin, low > 0.0, high < 0.0) {
        (true, ..) => Finding::Regression,
        (_, true, _) => Finding::Worse,
        (.., true) => Finding::Better,
        _ => Finding::NotSignificant,
    }
}

impl MetricComparison {
    /// Formats the comparison like `1.31s -> 1.52s (+16.0 %), change 0.18s to 0.24s`, followed by any caveats.
    pub fn describe(&self) -> String {
        self.describe_with_marks(["", ""])
    }

    fn describe_with_marks(&self, [old_mark, new_mark]: [&str; 2]) -> String {
        let mut text = match self.means {
            None => "no run has this metric both before and after".to_string(),
            Some((before, after)) => {
                let Interval { low, high } = self.change;
                let interval = if low.is_finite() {
                    format!(", change {} to {}", format_value(low, self.unit), format_value(high, self.unit))
                } else {
                    String::new()
                };
                let percentage =
                    if before == 0.0 { String::new() } else { format!(" ({:+.1} %)", (after / before - 1.0) * 100.0) };
                format!(
                    "{}{old_mark} -> {}{new_mark}{percentage}{interval}",
                    format_value(before, self.unit),
                    format_value(after, self.unit)
                )
            }
        };
        if self.lost + self.gained > 0 {
            text += &format!("; runs with a value only before: {}, only after: {}", self.lost, self.gained);
        }
        if let (Some(needed), false) = (self.pairs_needed, self.finding == Finding::Identical) {
            text += &format!("; the values are skewed, so a reliable interval needs {needed} pairs");
        }
        text
    }

    pub fn to_json(&self) -> Value {
        let finite = |value: f64| value.is_finite().then_some(value);
        json!({
            "metric": self.name,
            "finding": self.finding.name(),
            "pairs": self.pairs,
            "before": self.means.map(|(before, _)| before),
            "after": self.means.map(|(_, after)| after),
            "change": [finite(self.change.low), finite(self.change.high)],
            "lost": self.lost,
            "gained": self.gained,
            "doubtful_below": self.pairs_needed,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use Finding::*;

    fn rules() -> ComparisonRules {
        ComparisonRules { margin: 0.05, lower_is_better: vec!["mine".to_string()], higher_is_better: Vec::new(), test_count: 50 }
    }

    fn metric(name: &str) -> MetricRef {
        MetricRef::stored(name, Unit::Count, quorate_scenario::metrics::stored::meaning_of(name, None))
    }

    /// A negative number stands for a missing value.
    fn finding_of(name: &str, before: &[f64], after: &[f64]) -> Finding {
        let with_missing = |values: &[f64]| values.iter().map(|value| (*value >= 0.0).then_some(*value)).collect::<Vec<_>>();
        rules().compare(&metric(name), &with_missing(before), &with_missing(after)).finding
    }

    #[test]
    fn paired_runs_reveal_small_changes() {
        // The seeds differ far more than the two versions do, so an unpaired comparison would find nothing.
        let before: Vec<f64> = (0..50).map(|seed| 1.0 + f64::from(seed)).collect();
        let scaled_by = |factor: f64| {
            before.iter().enumerate().map(|(seed, value)| value * factor + (seed % 3) as f64 * 0.01).collect::<Vec<_>>()
        };
        for (name, after, expected) in [
            ("op.latency", before.clone(), Identical),
            ("op.latency", scaled_by(1.2), Regression),
            ("op.latency", scaled_by(1.03), Worse),
            ("op.latency", scaled_by(0.8), Better),
            ("ops.ok", scaled_by(1.2), Better),
            ("ops.ok", scaled_by(0.8), Regression),
            ("events.total", scaled_by(1.2), Changed),
            ("raft.terms", scaled_by(0.8), Changed),
            ("mine", scaled_by(1.2), Regression),
        ] {
            assert_eq!(finding_of(name, &before, &after), expected, "{name}");
        }
        let noise: Vec<f64> =
            before.iter().enumerate().map(|(seed, value)| value + if seed % 2 == 0 { 1.0 } else { -1.0 }).collect();
        assert_eq!(finding_of("op.latency", &before, &noise), NotSignificant);
        assert_eq!(finding_of("op.latency", &[1.0], &[2.0]), NotSignificant, "a single pair proves nothing");
    }

    #[test]
    fn few_pairs_and_rare_failures_are_not_regressions() {
        let zeros_and_ones = |count: usize, ones: usize| (0..count).map(|index| f64::from(index < ones)).collect::<Vec<_>>();
        for (name, before, after, expected) in [
            ("messages.total", vec![14.0; 3], vec![15.0; 3], NotSignificant),
            ("messages.total", vec![14.0; 40], vec![15.0; 40], Regression),
            ("raft.split_votes", zeros_and_ones(200, 0), zeros_and_ones(200, 0), Identical),
            ("mine", zeros_and_ones(200, 0), zeros_and_ones(200, 1), NotSignificant),
            ("mine", zeros_and_ones(200, 0), zeros_and_ones(200, 30), Regression),
            ("mine", zeros_and_ones(200, 30), zeros_and_ones(200, 0), Better),
            ("availability", vec![1.0; 5], vec![0.9; 5], NotSignificant),
            ("availability", vec![1.0; 2_000], vec![0.7; 2_000], Regression),
        ] {
            assert_eq!(finding_of(name, &before, &after), expected, "{name}, {} pairs", before.len());
        }
        let single_test = ComparisonRules { test_count: 1, ..rules() };
        let change_with_ones = |after: usize| {
            let some = |values: Vec<f64>| values.into_iter().map(Some).collect::<Vec<_>>();
            single_test
                .compare(&metric("raft.split_votes"), &some(zeros_and_ones(200, 0)), &some(zeros_and_ones(200, after)))
                .change
        };
        let (none, ten) = (change_with_ones(0), change_with_ones(10));
        assert!(none.low < -0.01 && none.high > 0.01, "200 equal pairs do not prove that there is no change: {none:?}");
        assert!(ten.low > 0.0 && ten.low < 0.05 && ten.high > 0.05 && ten.high < 0.12, "{ten:?}");
    }

    #[test]
    fn runs_that_no_longer_converge_are_a_regression() {
        let before = vec![1.0; 40];
        let mut after = before.clone();
        after[..30].fill(-1.0);
        assert_eq!(finding_of("convergence.time", &before, &after), Regression);
        assert_eq!(finding_of("convergence.time", &after, &before), Better);
        after[1..].fill(1.0);
        assert_eq!(finding_of("convergence.time", &before, &after), NotSignificant, "a single run may be chance");
        assert_eq!(
            finding_of("availability.minority", &before, &after),
            NotSignificant,
            "for this metric a missing value is not a failure"
        );
    }
}
