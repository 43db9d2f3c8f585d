//! Relates the durations in options to true time, for invariants and promises.

use crate::detection::drift_max;
pub(crate) use quorate::assumptions::round_trip;
use quorate::prelude::*;
use quorate_engine::time::MICROSECOND;

/// Checks allow for clocks that drift by this fraction.
pub(crate) const DRIFT_TOLERATED: f64 = 0.01;

/// Covers the tolerated drift in either direction, and rounding.
fn margin(duration: Nanos) -> Nanos {
    (duration as f64 * 2.0 * DRIFT_TOLERATED) as Nanos + MICROSECOND
}

/// A lower bound on a duration when another clock measures it.
pub(crate) fn at_least(duration: Nanos) -> Nanos {
    duration.saturating_sub(margin(duration))
}

/// An upper bound on a duration when another clock measures it.
pub(crate) fn at_most(duration: Nanos) -> Nanos {
    duration.saturating_add(margin(duration))
}

pub(crate) fn describe_drift(drift: f64) -> Option<String> {
    (drift > DRIFT_TOLERATED).then(|| format!("clocks drift by more than {} %", DRIFT_TOLERATED * 100.0))
}

/// Withdraws the promise of a check that uses [`at_least`] or [`at_most`], if the clocks were worse than those assume.
pub(crate) fn excuse_drift(check: &'static str, job: &Job<'_>, report: &mut Report) {
    report.excuse(&[check], describe_drift(drift_max(job.setup, &report.outcome)));
}
