//! What quorate's own crates share. It is not offered, and may change in any release.

use crate::plan::Plan;
use quorate_harness::internal::Entry;

/// The entry of the plan's protocol.
pub fn entry_of(plan: &Plan) -> &Entry {
    plan.entry()
}

pub use crate::event_tables::{Cell, Column, ColumnType, EVENT_TABLES, EventTable, event_tables};
pub use crate::run::logged::{LoggedRun, log_seed};
