//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::describe::defaults::{key_schema_note, option_schema_note, rules_of_topic};
pub use crate::scenario::schemas::{ChangedDefault, changed_defaults, changed_defaults_of};

use crate::plan::Plan;
use crate::report::cases::Case;
use crate::run::MultiRunReport;
use quorate_harness::internal::Entry;

/// The entry of the plan's protocol.
pub fn entry_of(plan: &Plan) -> &Entry {
    plan.entry()
}

/// The cases as a page shows them.
pub fn cases_for_page(report: &MultiRunReport<'_>) -> Vec<Case> {
    report.cases_for_page()
}
pub use crate::event_tables::{Cell, Column, ColumnType, EVENT_TABLES, EventTable, event_tables};
pub use crate::run::logged::{LoggedRun, log_seed};
