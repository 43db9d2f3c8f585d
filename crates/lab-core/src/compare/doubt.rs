//! Tells a change that lies within the margin from one that the runs cannot bound.

use super::paired_test::pairs_to_decide;
use super::{Finding, MetricComparison};
use quorate_scenario::statistics::Interval;

/// The interval of a change reaches beyond the margin, although the change is no regression.
#[derive(Clone, Copy, Debug)]
pub struct Doubt {
    pub seeds_needed: Option<u64>,
}

impl Doubt {
    pub fn about(metric: &MetricComparison, margin: f64) -> Option<Doubt> {
        if !matches!(metric.finding, Finding::NotSignificant | Finding::Worse) {
            return None;
        }
        let Some((before, after)) = metric.means else { return Some(Doubt { seeds_needed: None }) };
        let (allowed, Interval { low, high }) = (margin * before.abs(), metric.change);
        // Unfinished runs have kept a clear change from counting, and further seeds would have those too.
        if metric.finding == Finding::NotSignificant && (low > 0.0 || high < 0.0) {
            return Some(Doubt { seeds_needed: None });
        }
        if -allowed <= low && high <= allowed && metric.lost == metric.gained {
            return None;
        }
        let edge = allowed.copysign(after - before);
        let interval = Interval { low: low - edge, high: high - edge };
        Some(Doubt { seeds_needed: pairs_to_decide(metric.pairs, after - before - edge, interval) })
    }
}
