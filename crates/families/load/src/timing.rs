//! Relates the durations in options to true time, for invariants and promises.

pub(crate) use quorate::assumptions::round_trip;
use quorate::liveness::drift_ppb_max;
use quorate::prelude::*;
use quorate_engine::time::MICROSECOND;

/// [`at_least`] allows for clocks that drift by this much.
pub(crate) const DRIFT_TOLERATED_PERCENT: u64 = 1;

/// A lower bound on a duration when another clock measures it, with a margin for rounding.
pub(crate) fn at_least(duration: Nanos) -> Nanos {
    duration.saturating_sub(duration / 100 * 2 * DRIFT_TOLERATED_PERCENT + MICROSECOND)
}

/// Withdraws the promise of these checks if a clock drifted by more than they allow for.
pub(crate) fn excuse_drift(checks: &[&'static str], tolerated_percent: u64, job: &Job<'_>, report: &mut Report) {
    const PPB_PER_PERCENT: u64 = 10_000_000;
    let is_excessive =
        drift_ppb_max(job.setup, &report.outcome, Time::NEVER).unsigned_abs() > tolerated_percent * PPB_PER_PERCENT;
    report.excuse(checks, is_excessive.then(|| format!("clocks drift by more than {tolerated_percent} %")));
}
