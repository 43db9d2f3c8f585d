//! Decides when an [`Extension`](crate::setup::Extension) ends that waits for the open work.

use crate::base::time::Time;
use crate::config::extension::RestLimits;
use crate::measure::outcome::OpenWork;

#[derive(Clone, Copy)]
pub(super) struct RestWatch {
    limits: RestLimits,
    until: Time,
    operation_count: u32,
    progress_at: Time,
    /// Whether no replica has lagged at some time since the last operation ended. Later changes are then no progress, because some
    /// protocols change their states for ever.
    has_caught_up: bool,
}

impl RestWatch {
    pub(super) fn new(limits: RestLimits, start: Time, until: Time, work: OpenWork) -> RestWatch {
        RestWatch { limits, until, operation_count: work.operation_count, progress_at: start, has_caught_up: !work.has_lag }
    }

    /// The end of the extension, unless a later event makes progress.
    pub(super) fn end(&self) -> Time {
        Time(self.progress_at.0.saturating_add(self.limits.patience)).min(self.until)
    }

    /// Call this after each event. Returns whether the current instant is the last.
    pub(super) fn note(&mut self, now: Time, work: OpenWork, event_count: u64) -> bool {
        if work.operation_count < self.operation_count {
            self.operation_count = work.operation_count;
            self.progress_at = now;
            self.has_caught_up = false;
        }
        if !self.has_caught_up {
            self.progress_at = self.progress_at.max(work.changed_at);
            self.has_caught_up = !work.has_lag;
        }
        work.is_empty() || event_count >= self.limits.event_count_max
    }
}
