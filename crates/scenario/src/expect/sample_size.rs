//! Generates remarks about estimates from too few runs: why the estimate is unreliable, and how many runs would suffice.

use super::format::{format_metric, percent};
use super::verdict::{StoppingRule, VerdictStatus};
use super::{Comparator, Comparison, MetricRef, Statistic};
use crate::methods::*;
use crate::numbers::format_count;
use crate::statistics::{Moments, Quantile, Support, runs_to_bound, sequential_runs_to_bound, share_interval};

/// Below this number of runs, a sample of identical values gets a warning that other seeds may differ.
const IDENTICAL_RUNS_MIN: u64 = 100;

impl Comparison {
    pub(super) fn sample_size_remark(
        &self,
        statistic: Statistic,
        metric: &MetricRef,
        moments: &Moments,
        rule: StoppingRule,
        status: VerdictStatus,
    ) -> Option<String> {
        let support = metric.support();
        match statistic {
            Statistic::Mean if self.confidence.is_some() => {
                (status == VerdictStatus::Undecided).then(|| self.why_mean_is_undecided(moments, support, metric)).flatten()
            }
            Statistic::Mean | Statistic::StandardDeviation => self.why_unreliable(moments, support, statistic),
            Statistic::Quantile(quantile) => self.runs_needed_for_quantile(quantile, moments.count, rule, status),
            Statistic::Min | Statistic::Max => None,
        }
    }

    /// Explains why the confidence interval of the mean is inconclusive, and what the user can do about it.
    fn why_mean_is_undecided(&self, moments: &Moments, support: Support, metric: &MetricRef) -> Option<String> {
        if !moments.mean.is_finite() {
            return None;
        }
        if support == Support::Share {
            return self.runs_needed_for_share(moments.mean, StoppingRule::FixedSample);
        }
        if let Some(needed) = moments.values_needed() {
            return Some(format!("undecided: the values are so skewed that their mean needs {} runs", format_count(needed)));
        }
        moments.all_equal().then(|| {
            let rate = format!("rate({} {} {}) >= 99%", metric.name, self.comparator, format_metric(self.bound, metric));
            format!("undecided: all runs have the same value, which does not bound the true mean; write {rate} instead")
        })
    }

    /// If no run so far counts against a rate, returns a remark with the number of such runs needed to establish the bound.
    pub(super) fn runs_needed_for_share(&self, share: f64, rule: StoppingRule) -> Option<String> {
        let (best_share, required_share) =
            if self.comparator.is_upper_bound() { (0.0, 1.0 - self.bound) } else { (1.0, self.bound) };
        let runs_needed = match rule {
            StoppingRule::FixedSample => runs_to_bound,
            StoppingRule::Sequential { .. } => sequential_runs_to_bound,
        };
        let can_decide = self.comparator != Comparator::Equal && 0.0 < required_share && required_share < 1.0;
        (share == best_share && can_decide).then(|| {
            let runs = format_count(runs_needed(required_share, self.level()));
            format!("undecided: needs {runs} runs without a counterexample")
        })
    }

    /// Returns a remark if the sample is so small that the quantile is its minimum or maximum, or that the interval is unbounded.
    fn runs_needed_for_quantile(
        &self,
        quantile: Quantile,
        runs: u64,
        rule: StoppingRule,
        status: VerdictStatus,
    ) -> Option<String> {
        let level = self.level();
        // The more extreme the quantile, the more runs are needed to bound its interval on the side of the tail.
        let extreme_share = quantile.to_f64().max(1.0 - quantile.to_f64());
        let (planned_runs, needed_runs) = match rule {
            StoppingRule::FixedSample => (runs, runs_to_bound(extreme_share, level)),
            StoppingRule::Sequential { budget } => (budget, sequential_runs_to_bound(extreme_share, level)),
        };
        let fixed_runs = runs_to_bound(extreme_share, level);
        let mut advice = format!("a bounded {} % interval needs {} seeds", percent(level), format_count(fixed_runs));
        if needed_runs != fixed_runs {
            advice += &format!(" ({} with early stopping)", format_count(needed_runs));
        }
        let extreme = match quantile.rank(planned_runs) {
            rank if rank == planned_runs => "maximum",
            1 => "minimum",
            _ if self.confidence.is_some() && status == VerdictStatus::Undecided && planned_runs < needed_runs => {
                return Some(format!("undecided: {advice}"));
            }
            _ => return None,
        };
        let sample = if runs == 1 { "1 run is its value".to_string() } else { format!("{runs} runs is their {extreme}") };
        Some(format!("the {quantile} of {sample}; {advice}"))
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
