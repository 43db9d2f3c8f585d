//! [`Summary`] and the summary of a sweep have only public fields, so the method of their interval is recognised by its result.

use crate::statistics::{Interval, MeanMethod, Summary, hoeffding_interval, is_binary, share_interval};

impl Summary {
    pub fn method(&self) -> Option<MeanMethod> {
        recognise_method(self.ci95, self.count + self.censored, self.mean, [self.min, self.max], self.runs_needed.is_some())
    }
}

/// `is_rough` says whether Student's t would be rough. Returns `None` for a single value or an infinite mean.
pub fn recognise_method(interval: Interval, count: u64, mean: f64, [min, max]: [f64; 2], is_rough: bool) -> Option<MeanMethod> {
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
