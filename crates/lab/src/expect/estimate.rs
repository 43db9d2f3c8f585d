//! Judges an expectation over several runs: estimates its statistic, rate or pooled quantile, and compares that with the bound.

use super::format::{describe_interval, format_number, format_value};
use super::judge::NO_ANSWERED_OPERATION;
use super::verdict::{ExpectationVerdict, RunResults, StoppingRule, VerdictStatus};
use super::{Comparator, Comparison, MetricRef, Statistic, Subject};
use crate::metrics::{self, Unit};
use crate::report::text::numbers::count_with_noun;
use crate::statistics::{
    ConfidenceSequence, Interval, Latencies, Moments, PooledLatencies, Quantile, mean, quantile_interval,
    sequential_quantile_interval, share_interval, sorted, standard_deviation,
};
use std::borrow::Cow;

impl Comparison {
    /// Judges several runs as a sample. `per_run` holds the result of judging each run individually.
    pub(super) fn judge_runs<S: RunResults>(
        &self,
        runs: &[S],
        rule: StoppingRule,
        per_run: ExpectationVerdict,
    ) -> ExpectationVerdict {
        let values: Vec<f64> = runs.iter().map(|run| self.value_of(run)).collect();
        let (worst, worst_run_value) = self.worst_run(&values);
        let estimate = match &self.subject {
            Subject::EachRun(_) => return ExpectationVerdict { value: Some(worst_run_value), worst: Some(worst), ..per_run },
            // A run either counts against a rate or does not, so the first failed run in `per_run.worst` is already the worst.
            Subject::Rate(_) => return self.judge_rate(runs.len() as u64, rule, per_run),
            Subject::Operations(quantile) => self.judge_operations(*quantile, runs),
            Subject::Statistic(statistic, metric) => {
                let mut verdict = self.judge_statistic(*statistic, metric, &values, rule);
                let missing_count = runs.iter().filter(|run| run.metric(&metric.name).is_none()).count();
                if missing_count > 0 {
                    let missing_runs = count_with_noun(missing_count as u64, "run");
                    verdict.add_remark(format!("{missing_runs} without {} counted as the worst case", metric.name));
                }
                verdict
            }
        };
        estimate.with_run_counts(ExpectationVerdict { worst: Some(worst), ..per_run })
    }

    /// Returns the index and value of the run that violates the bound the most or satisfies it the least. Ties go to the earliest
    /// run.
    fn worst_run(&self, values: &[f64]) -> (usize, f64) {
        let badness = |value: f64| match self.comparator {
            Comparator::Equal => (value - self.bound).abs(),
            Comparator::Less | Comparator::AtMost => value,
            Comparator::Greater | Comparator::AtLeast => -value,
        };
        let worse = |worst: (usize, f64), candidate: (usize, f64)| {
            if badness(candidate.1) > badness(worst.1) { candidate } else { worst }
        };
        values.iter().copied().enumerate().reduce(worse).unwrap_or((0, f64::NAN))
    }

    /// Compares a statistic over the values of the runs with the bound.
    fn judge_statistic(
        &self,
        statistic: Statistic,
        metric: &MetricRef,
        values: &[f64],
        rule: StoppingRule,
    ) -> ExpectationVerdict {
        let sorted_values = sorted(values);
        let level = self.level();
        let (moments, support) = (Moments::of(values), metrics::support(&metric.name, metric.unit));
        let (value, interval) = match (statistic, rule) {
            (Statistic::Mean, _) if self.confidence.is_some() => {
                (mean(values), Some(moments.conservative_interval(support, level)))
            }
            (Statistic::Mean, _) => (mean(values), Some(moments.interval(support, level))),
            (Statistic::Min, _) => (sorted_values[0], None),
            (Statistic::Max, _) => (sorted_values[sorted_values.len() - 1], None),
            (Statistic::StandardDeviation, _) => {
                (standard_deviation(values).filter(|value| !value.is_nan()).unwrap_or(f64::INFINITY), None)
            }
            (Statistic::Quantile(quantile), StoppingRule::FixedSample) => {
                (quantile.of(&sorted_values), Some(quantile_interval(&sorted_values, quantile, level)))
            }
            (Statistic::Quantile(quantile), StoppingRule::Sequential { .. }) => {
                (quantile.of(&sorted_values), Some(sequential_quantile_interval(&sorted_values, quantile, level)))
            }
        };
        let observed = format!("{statistic} is {} over {} runs", format_value(value, metric.unit), values.len());
        let mut verdict = self.compare_with_bound(value, interval, observed, metric.unit);
        let remark = self.sample_size_remark(statistic, metric, &moments, rule, verdict.standing);
        remark.into_iter().for_each(|remark| verdict.add_remark(remark));
        verdict
    }

    /// Compares a quantile over the operations of all runs with the bound.
    fn judge_operations<S: RunResults>(&self, quantile: Quantile, runs: &[S]) -> ExpectationVerdict {
        let latencies: Vec<Cow<'_, Latencies>> = runs.iter().map(RunResults::latencies).collect();
        let pooled = PooledLatencies::of(latencies.iter().map(|run| &**run));
        let Some(value) = pooled.all().quantile(quantile) else {
            return self.compare_with_bound(self.worst_value(), None, NO_ANSWERED_OPERATION.to_string(), Unit::Seconds);
        };
        let operations = format!("{} from {} runs", count_with_noun(pooled.all().count(), "operation"), runs.len());
        let observed = format!("{quantile} is {} over {operations}", format_value(value, Unit::Seconds));
        self.compare_with_bound(value, Some(pooled.interval(quantile, self.level())), observed, Unit::Seconds)
    }

    /// Compares the share of runs that satisfy the condition with the bound.
    fn judge_rate(&self, runs: u64, rule: StoppingRule, per_run: ExpectationVerdict) -> ExpectationVerdict {
        // Undecided runs count against the rate.
        let unfavourable_runs = per_run.failed + per_run.undecided;
        let matching_runs = if self.comparator.is_upper_bound() { unfavourable_runs } else { runs - unfavourable_runs };
        let (share, level) = (matching_runs as f64 / runs as f64, self.level());
        let interval = match rule {
            StoppingRule::FixedSample => share_interval(matching_runs, runs, level),
            StoppingRule::Sequential { .. } => ConfidenceSequence::tuned_for(self.bound).interval(matching_runs, runs, level),
        };
        let observed = format!("{matching_runs} of {runs} runs, a rate of {}", format_number(share));
        let mut verdict = self.compare_with_bound(share, Some(interval), observed, Unit::Ratio);
        if per_run.undecided > 0 {
            verdict.add_remark(format!("{} counted against the rate", count_with_noun(per_run.undecided, "undecided run")));
        }
        if verdict.standing == VerdictStatus::Undecided
            && let Some(remark) = self.runs_needed_for_share(share, rule)
        {
            verdict.add_remark(remark);
        }
        verdict.with_run_counts(per_run)
    }

    /// Returns the confidence level that the expectation states, or 95 % by default.
    pub(super) fn level(&self) -> f64 {
        self.confidence.unwrap_or(0.95)
    }

    /// Decides by the interval if the expectation states a confidence level, and by the point estimate otherwise. Appends the
    /// interval to `observed`, which describes the estimate.
    fn compare_with_bound(&self, value: f64, interval: Option<Interval>, observed: String, unit: Unit) -> ExpectationVerdict {
        let status = match (self.confidence, interval) {
            (Some(_), Some(interval)) => self.judge_interval(interval),
            _ => VerdictStatus::from_bool(self.accepts(value)),
        };
        let observed = observed + &describe_interval(interval, self.level(), unit);
        ExpectationVerdict { standing: status, value: Some(value), interval, observed, ..ExpectationVerdict::default() }
    }

    /// Holds if every value in the interval satisfies the bound, and fails if none does.
    fn judge_interval(&self, Interval { low, high }: Interval) -> VerdictStatus {
        match (self.accepts(low), self.accepts(high)) {
            // For `==`, both ends can fail while the interval still contains the bound.
            (false, false) if self.comparator == Comparator::Equal && low <= self.bound && self.bound <= high => {
                VerdictStatus::Undecided
            }
            (low_holds, high_holds) if low_holds == high_holds => VerdictStatus::from_bool(low_holds),
            _ => VerdictStatus::Undecided,
        }
    }
}
