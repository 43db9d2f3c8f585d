//! What `saga`, `workflow` and `outbox` share: the log and the timers of a service, and the view of all disks for their checks.

mod disks;
mod runtime;
pub(crate) mod verdicts;

pub(crate) use disks::Disks;
pub(crate) use runtime::{Deadline, Runtime};
