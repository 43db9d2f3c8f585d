//! A simulation that has stopped, and can go on.

use crate::jobs::job::{Job, JobError, Report};
use std::fmt;

/// See [`Pause`](quorate_engine::setup::Pause).
pub trait PausedRun {
    /// A copy that judges no invariants.
    fn fork(&self) -> Box<dyn PausedRun>;

    /// Returns what [`Protocol::run`](crate::registry::Protocol::run) would. The job may differ from the one that has paused only in
    /// further extensions, in when it pauses, and in what it judges and keeps.
    fn resume(self: Box<Self>, job: &Job<'_>) -> Result<Report, JobError>;
}

impl fmt::Debug for dyn PausedRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PausedRun")
    }
}
