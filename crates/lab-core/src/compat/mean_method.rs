//! [`Summary`] and [`MetricSummary`] have only public fields, so the method of their interval is recognised by its result.

use crate::statistics::{Interval, MeanMethod, Moments, Summary, hoeffding_interval, is_binary, share_interval};
use crate::sweep::MetricSummary;

impl Summary {
    pub(crate) fn method(&self) -> Option<MeanMethod> {
        recognise(self.ci95, self.count + self.censored, self.mean, [self.min, self.max], self.runs_needed.is_some())
    }
}

impl MetricSummary {
    /// The method of `interval`. A summary lacks the third moment, so the two extreme runs stand in for it.
    pub(crate) fn method(&self) -> Option<MeanMethod> {
        let MetricSummary { values: count, mean, min, max, .. } = *self;
        let sum_of_squares = self.stddev.map_or(0.0, |stddev| stddev * stddev * (count as f64 - 1.0));
        let sum_of_cubes = [min - mean, max - mean].map(|deviation| deviation * deviation * deviation).iter().sum();
        let moments = Moments { count, mean, sum_of_squares, sum_of_cubes, min, max, is_binary: false };
        recognise(self.interval, count, mean, [min, max], moments.rough_below().is_some())
    }
}

/// `is_rough` says whether Student's t would be rough. Returns `None` for a single value or an infinite mean.
fn recognise(interval: Interval, count: u64, mean: f64, [min, max]: [f64; 2], is_rough: bool) -> Option<MeanMethod> {
    if count < 2 || !mean.is_finite() {
        return None;
    }
    let hits = libm::round(mean * count as f64) as u64;
    Some(if is_binary(min) && is_binary(max) && interval == share_interval(hits, count, 0.95) {
        MeanMethod::Exact
    } else if min == max {
        MeanMethod::EqualValues
    } else if min >= 0.0 && max <= 1.0 && interval == hoeffding_interval(mean, count, 0.95) {
        MeanMethod::Hoeffding
    } else if is_rough {
        MeanMethod::RoughStudent
    } else {
        MeanMethod::Student
    })
}
