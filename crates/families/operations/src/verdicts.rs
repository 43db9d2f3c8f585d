//! What the checks of the three protocols share.

use quorate::assumptions::planned_drift_ppb_max;
use quorate::options::conditions::{Condition, custom};
use quorate::prelude::*;
use std::fmt::Display;

pub(crate) const WRITES_KEPT: CheckInfo =
    CheckInfo::new("writes-kept", "at the end, the nodes in charge of a key hold its acknowledged writes, or what replaced them");

/// A check of a duration allows for clocks that drift by one part in this many.
const DRIFT_DIVISOR: u64 = 1_000;

/// The drift at which a slow clock uses up that allowance.
pub(crate) const DRIFT_PPB_MAX: i64 = 1_000_000_000 / (DRIFT_DIVISOR as i64 + 1);

pub(crate) fn bounded_drift() -> Condition {
    custom("clocks that drift by less than 0.1 %", |scope| planned_drift_ppb_max(scope.job.setup) <= DRIFT_PPB_MAX)
}

/// A clause of an invariant. `flaw` completes the sentence "n1 sends MESSAGE to n2, but …".
pub(crate) fn require(holds: bool, flaw: impl Display) -> Result<(), String> {
    if holds { Ok(()) } else { Err(flaw.to_string()) }
}

/// Whether the true time `elapsed` is less than a node can have measured as `duration`.
pub(crate) fn falls_short(elapsed: Nanos, duration: Nanos) -> bool {
    elapsed < duration - duration / DRIFT_DIVISOR
}

/// Whether `at` is more than a node's `duration` after `start`.
pub(crate) fn is_overdue(at: Time, start: Time, duration: Nanos) -> bool {
    at > start && at.since(start) > duration + duration / DRIFT_DIVISOR
}
