//! The delays, faults and times with which a simulation follows a path of a search.

use crate::base::id::{NodeId, NodeSet};
use crate::base::operation_status::OperationStatus;
use crate::base::time::{Nanos, Time};
use crate::config::fault::ScheduledFault;
use crate::config::script::{Outcomes, Script};
use crate::config::workload::ListedOperation;
use std::collections::BTreeMap;

/// A path as the inputs of a simulation.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Timetable {
    /// The number of steps.
    pub steps: usize,
    /// All steps are before this time. The messages that are still in flight arrive at it.
    pub end: Time,
    /// A little after `end`. No timer that is still armed fires before this time.
    pub resumption: Time,
    pub script: Script,
    /// See [`crate::setup::Settings::late_timers`].
    pub late_timers: BTreeMap<NodeId, Outcomes<Nanos>>,
    /// The crashes and restarts.
    pub faults: Vec<ScheduledFault>,
    /// The nodes that are down at the end.
    pub down: NodeSet,
    /// The times of the planned operations that have started.
    pub planned_starts: Vec<Time>,
    /// The generated operations, each with the index of its population.
    pub generated_operations: Vec<(u32, ListedOperation)>,
    /// A simulation that follows the path until `end` has this many deliveries and timers.
    pub events: u64,
    /// And its operations have these statuses.
    pub statuses: Vec<OperationStatus>,
}
