//! The option `reclaim-space` of the protocols that write snapshots. The engine's disks read it.

use crate::options::conditions::custom;
use crate::options::schemas::{improve_default, mark_added};
use crate::options::{Field, OptionRules, OptionValue, Tuning, Value};
use crate::registry::Job;
use quorate_engine::disk::reclaim::RECLAIM_SPACE_OPTION;

pub const RECLAIM_SPACE: Field = Field::flag(
    RECLAIM_SPACE_OPTION,
    false,
    "If true, a durable snapshot frees the disk space of the log entries and the snapshots that it replaces.",
);

pub fn declare_reclaim_space(rules: &mut OptionRules) {
    mark_added(rules, RECLAIM_SPACE.name);
    improve_default(rules, RECLAIM_SPACE.name, OptionValue::Basic(Value::Flag(true)));
    rules.tunes(RECLAIM_SPACE.name, Tuning::FreesDisk);
    rules.require(RECLAIM_SPACE.name, custom("disks with a capacity", |scope| can_fill(scope.job)));
}

fn can_fill(job: &Job<'_>) -> bool {
    job.setup.disks.iter().any(|disks| disks.capacity_bytes.is_some())
}
