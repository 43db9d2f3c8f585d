//! Estimates a statistic over the values of many runs. The caller has already left out or replaced the missing values.

use super::{Interval, Moments, OrderStatistics, Support, interval_between, quantile_ranks, sequential_quantile_ranks};
use crate::metrics::Statistic;

/// What an interval must withstand.
#[derive(Clone, Copy)]
pub struct Rigour {
    pub level: f64,
    /// Whether a verdict rests on the interval, so that it must hold for skewed values too.
    pub is_decisive: bool,
    /// If the interval is tested after every run: the bound against which it is.
    pub sequential_bound: Option<f64>,
}

impl Rigour {
    /// The intervals that reports show.
    pub const REPORTED: Rigour = Rigour { level: 0.95, is_decisive: false, sequential_bound: None };

    /// An interval on which a verdict rests, after a fixed number of runs.
    pub fn decisive(level: f64) -> Rigour {
        Rigour { level, is_decisive: true, sequential_bound: None }
    }
}

/// A sample that is not empty. Each clone of `values` is one pass over it.
pub struct Estimator<V> {
    values: V,
    support: Support,
    mean: f64,
    pub moments: Moments,
}

impl<V: Iterator<Item = f64> + Clone> Estimator<V> {
    pub fn new(values: V, support: Support) -> Estimator<V> {
        let (mean, moments) = Moments::in_passes(values.clone());
        // Equal values have their own mean only without the rounding errors of a sum. An infinity needs the sum.
        Estimator { values, support, mean: if moments.mean.is_finite() { moments.mean } else { mean }, moments }
    }

    /// The value of the statistic, and its interval if it has one.
    pub fn estimate(&self, statistic: Statistic, rigour: Rigour) -> (f64, Option<Interval>) {
        let (moments, runs, level) = (&self.moments, self.moments.count, rigour.level);
        match statistic {
            Statistic::Mean if rigour.is_decisive => (self.mean, Some(moments.conservative_interval(self.support, level))),
            Statistic::Mean => (self.mean, Some(moments.interval(self.support, level))),
            Statistic::Min => (moments.min, None),
            Statistic::Max => (moments.max, None),
            Statistic::StandardDeviation if self.mean.is_finite() => (moments.standard_deviation().unwrap_or(0.0), None),
            Statistic::StandardDeviation => (f64::INFINITY, None),
            Statistic::Quantile(quantile) => {
                let ranks = if rigour.sequential_bound.is_some() { sequential_quantile_ranks } else { quantile_ranks };
                let (rank, (lower, upper)) = (quantile.rank(runs), ranks(runs, quantile, level));
                let found = OrderStatistics::of(self.values.clone(), runs, [lower, Some(rank), upper].into_iter().flatten());
                (found.at(rank), Some(interval_between((lower, upper), |rank| found.at(rank))))
            }
        }
    }
}
