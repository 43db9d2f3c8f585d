//! How many runs a statistic needs, and the remarks on an estimate from too few.

use super::format::format_metric;
use super::verdict::{ExpectationVerdict, VerdictStatus};
use super::{Claim, Comparator, Comparison, Expectation, MetricRef, Statistic, Subject};
use crate::numbers::format_count;
use crate::statistics::{Interval, Moments, Support, runs_to_bound, share_interval};
use quorate_engine::time::Nanos;

/// A scenario gets at most this many seeds without asking for them.
pub const DEFAULT_SEEDS_MAX: u32 = 10_000;

/// Below this number of runs, a sample of identical values gets a warning that other seeds may differ.
const IDENTICAL_RUNS_MIN: u64 = 100;

impl Expectation {
    /// The fewest runs of this duration that can show the expectation.
    pub fn runs_needed(&self, duration: Nanos) -> u64 {
        match (&self.claim, self.claim.event_rate()) {
            (_, Some(comparison)) => comparison.runs_to_bound_events(quorate_engine::time::seconds(duration)),
            (Claim::Compare(comparison), None) => comparison.runs_needed(),
            (Claim::Check(_), None) => 1,
        }
    }

    /// Whether the interval of a quantile or a rate reaches both sides of the bound, so that further runs may turn the verdict.
    pub fn is_close(&self, verdict: &ExpectationVerdict) -> bool {
        let Claim::Compare(comparison) = &self.claim else { return false };
        let is_open = |interval: Interval| comparison.judge(interval.into()) == VerdictStatus::Undecided;
        (2..=DEFAULT_SEEDS_MAX.into()).contains(&comparison.runs_needed()) && verdict.interval.is_some_and(is_open)
    }
}

impl Comparison {
    /// The fewest runs with which the interval of a quantile or a rate can have an end that meets the bound.
    pub fn runs_needed(&self) -> u64 {
        let (below, above) = match &self.subject {
            Subject::Rate(_) => (1.0 - self.bound, self.bound),
            Subject::Operations(quantile, _) | Subject::Statistic(Statistic::Quantile(quantile), _) => {
                (quantile.to_f64(), 1.0 - quantile.to_f64())
            }
            Subject::Statistic(Statistic::StandardDeviation, _) => return 2,
            Subject::EachRun(_) | Subject::Statistic(..) => return 1,
        };
        // The share of the runs that must be on the good side of the bound.
        let share = match self.comparator {
            Comparator::Less | Comparator::AtMost => below,
            Comparator::Greater | Comparator::AtLeast => above,
            Comparator::Equal => below.max(above),
        };
        // A rate of 0 or 100 % is a claim about each run, which no number of runs can prove.
        if 0.0 < share && share < 1.0 { runs_to_bound(share, self.level()) } else { 1 }
    }

    /// Leaves the verdict on fewer runs than `needed` undecided, unless they already refute the bound.
    pub fn withhold(&self, verdict: &mut ExpectationVerdict, needed: u64) {
        if verdict.interval.is_some_and(|interval| self.judge(interval.into()) == VerdictStatus::Failed) {
            return;
        }
        verdict.standing = VerdictStatus::Undecided;
        verdict.add_remark(format!("too few seeds: this takes {}", format_count(needed)));
    }

    pub fn sample_size_remark(
        &self,
        statistic: Statistic,
        metric: &MetricRef,
        moments: &Moments,
        status: VerdictStatus,
    ) -> Option<String> {
        let support = metric.support();
        match statistic {
            Statistic::Mean if self.confidence.is_some() => {
                (status == VerdictStatus::Undecided).then(|| self.why_mean_is_undecided(moments, support, metric)).flatten()
            }
            Statistic::Mean | Statistic::StandardDeviation => self.why_unreliable(moments, support, statistic),
            Statistic::Quantile(_) | Statistic::Min | Statistic::Max => None,
        }
    }

    /// Explains why the confidence interval of the mean is inconclusive, and what the user can do about it.
    fn why_mean_is_undecided(&self, moments: &Moments, support: Support, metric: &MetricRef) -> Option<String> {
        if !moments.mean.is_finite() {
            return None;
        }
        if support == Support::Share {
            return self.runs_needed_for_share(moments.mean);
        }
        if let Some(needed) = moments.values_needed() {
            return Some(format!("undecided: the values are so skewed that their mean needs {} runs", format_count(needed)));
        }
        moments.all_equal().then(|| {
            let rate = format!("rate({} {} {}) >= 99%", metric.name, self.comparator, format_metric(self.bound, metric));
            format!("undecided: all runs have the same value, which does not bound the true mean; write {rate} instead")
        })
    }

    /// If no run so far counts against a share, returns a remark with the number of such runs needed to establish the bound.
    fn runs_needed_for_share(&self, share: f64) -> Option<String> {
        let (best_share, required_share) =
            if self.comparator.is_upper_bound() { (0.0, 1.0 - self.bound) } else { (1.0, self.bound) };
        let can_decide = self.comparator != Comparator::Equal && 0.0 < required_share && required_share < 1.0;
        (share == best_share && can_decide).then(|| {
            let runs = format_count(runs_to_bound(required_share, self.level()));
            format!("undecided: needs {runs} runs without a counterexample")
        })
    }

    /// Returns a remark if the values are all equal, or too skewed for a reliable interval.
    fn why_unreliable(&self, moments: &Moments, support: Support, statistic: Statistic) -> Option<String> {
        let runs = moments.count;
        if moments.all_equal() && moments.mean.is_finite() && (2..IDENTICAL_RUNS_MIN).contains(&runs) {
            let percent_max = libm::ceil(share_interval(0, runs, self.level()).high * 100.0);
            return Some(format!("all runs have the same value, but up to {percent_max} % of other runs may differ"));
        }
        let needed = moments.values_needed().filter(|_| support != Support::Share && statistic == Statistic::Mean)?;
        Some(format!("the values are so skewed that the interval of the mean is unreliable below {needed} runs"))
    }
}
