//! The option `reclaim-space` of the protocols that write snapshots. Without it, their
//! [`retention`](quorate_engine::Actor::retention) keeps all records.

use crate::jobs::job::Job;
use crate::jobs::options::conditions::custom;
use crate::jobs::options::{Field, OptionRules, Tuning};

pub const RECLAIM_SPACE: Field = Field::flag(
    "reclaim-space",
    true,
    "If true, a durable snapshot frees the disk space of the log entries and the snapshots that it replaces.",
);

pub fn declare_reclaim_space(rules: &mut OptionRules) {
    rules.tunes(RECLAIM_SPACE.name, Tuning::FreesDisk);
    rules.require(RECLAIM_SPACE.name, custom("disks with a capacity", |scope| can_fill(scope.job)));
}

fn can_fill(job: &Job<'_>) -> bool {
    job.setup.disks.iter().any(|disks| disks.capacity_bytes.is_some())
}
