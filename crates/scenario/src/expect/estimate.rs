//! Judges an expectation over several runs: estimates its statistic, rate or pooled quantile, and compares that with the bound.

use super::format::{describe_interval, format_metric, format_number, format_value};
use super::judge::{ANSWERS_MISS_BOUND, NO_ANSWERED_OPERATION, explain_unanswered};
use super::verdict::{ExpectationVerdict, StoppingRule, VerdictStatus};
use super::{Comparator, Comparison, Estimator, MetricRef, Rigour, Statistic, Subject};
use crate::metrics::Unit;
use crate::numbers::count_with_noun;
use crate::statistics::{ConfidenceSequence, Interval, Latencies, MeanMethod, MergedLatencies, Quantile, share_interval};
use std::borrow::Cow;

impl Comparison {
    /// Compares a statistic over the values of the runs with the bound. Each clone of `values` is one pass over the runs.
    pub(super) fn judge_statistic(
        &self,
        statistic: Statistic,
        metric: &MetricRef,
        values: impl Iterator<Item = f64> + Clone,
        rule: StoppingRule,
    ) -> ExpectationVerdict {
        let support = metric.support();
        let estimator = Estimator::new(values, support);
        let is_sequential = rule != StoppingRule::FixedSample;
        let rigour = Rigour { level: self.level(), is_decisive: self.confidence.is_some(), is_sequential };
        let ((value, interval), moments) = (estimator.estimate(statistic, rigour), estimator.moments);
        let observed = format!("{statistic} is {} over {}", format_metric(value, metric), count_with_noun(moments.count, "run"));
        let mut verdict = self.compare_with_bound(value, interval, observed, metric.unit);
        if statistic == Statistic::Mean && self.confidence.is_none() {
            verdict.observed += match moments.method(support) {
                Some(MeanMethod::RoughStudent) => " (rough)",
                Some(MeanMethod::Hoeffding) => " (Hoeffding)",
                _ => "",
            };
        }
        let remark = self.sample_size_remark(statistic, metric, &moments, verdict.standing);
        remark.into_iter().for_each(|remark| verdict.add_remark(remark));
        verdict
    }

    /// Compares a quantile over the operations of all runs with the bound.
    pub(super) fn judge_operations<'r>(
        &self,
        quantile: Quantile,
        latencies: impl Iterator<Item = Cow<'r, Latencies>> + Clone,
        runs: u64,
    ) -> ExpectationVerdict {
        let ranked = self.judge_quantile(quantile, latencies.clone().map(|run| Latencies::against_bound(run, self.bound)), runs);
        let may_hold_by_rank = ranked.standing == VerdictStatus::Held && !self.comparator.is_upper_bound();
        if !may_hold_by_rank || latencies.clone().all(|run| run.unserved().is_none()) {
            return ranked;
        }
        let mut known = self.judge_quantile(quantile, latencies.map(|run| Latencies::known_against_bound(run, self.bound)), runs);
        if known.standing == VerdictStatus::Failed {
            known.standing = VerdictStatus::Undecided;
            known.add_remark(ANSWERS_MISS_BOUND.to_string());
        }
        known
    }

    fn judge_quantile<'r>(
        &self,
        quantile: Quantile,
        latencies: impl Iterator<Item = Cow<'r, Latencies>> + Clone,
        runs: u64,
    ) -> ExpectationVerdict {
        let merged = MergedLatencies::of(latencies.clone());
        let Some(value) = merged.all.quantile(quantile) else {
            return self.compare_with_bound(self.worst_value(), None, NO_ANSWERED_OPERATION.to_string(), Unit::Seconds);
        };
        let operations = format!("{} from {}", count_with_noun(merged.all.count(), "operation"), count_with_noun(runs, "run"));
        let observed = format!("{quantile} is {} over {operations}", format_value(value, Unit::Seconds));
        let interval = merged.interval(latencies, quantile, self.level());
        let mut verdict = self.compare_with_bound(value, Some(interval), observed, Unit::Seconds);
        if let Some(remark) = explain_unanswered(&merged.all).filter(|_| verdict.standing != VerdictStatus::Held) {
            verdict.add_remark(remark);
        }
        verdict
    }

    /// Compares the share of runs that satisfy the condition with the bound.
    pub(super) fn judge_rate(&self, runs: u64, rule: StoppingRule, per_run: ExpectationVerdict) -> ExpectationVerdict {
        // Undecided runs count against the rate.
        let unfavourable_runs = per_run.failed + per_run.undecided;
        let matching_runs = if self.comparator.is_upper_bound() { unfavourable_runs } else { runs - unfavourable_runs };
        let (share, level) = (matching_runs as f64 / runs as f64, self.level());
        let interval = match rule {
            StoppingRule::SingleRun | StoppingRule::FixedSample => share_interval(matching_runs, runs, level),
            StoppingRule::Sequential { .. } => ConfidenceSequence::tuned_for(self.bound).interval(matching_runs, runs, level),
        };
        let observed = format!("{matching_runs} of {runs} runs, a rate of {}", format_number(share));
        self.compare_with_bound(share, Some(interval), observed, Unit::Ratio).with_run_counts(per_run)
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
        let period = if let Subject::Statistic(_, metric) = &self.subject { metric.period_suffix() } else { "" };
        let observed = observed + &describe_interval(interval, self.level(), |end| format_value(end, unit) + period);
        ExpectationVerdict { standing: status, value: Some(value), interval, observed, ..ExpectationVerdict::default() }
    }

    /// Holds if every value in the interval satisfies the bound, and fails if none does.
    pub(super) fn judge_interval(&self, Interval { low, high }: Interval) -> VerdictStatus {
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
