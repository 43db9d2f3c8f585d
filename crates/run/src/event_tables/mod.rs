//! Turns the event log of a run into tables. `docs/event-tables.md` defines every column.

mod faults;
mod fields;
mod messages;
mod operations;
mod replicas;
mod setting;
mod table;
mod updates;

pub use table::{Cell, Column, ColumnType, EventTable};

use crate::run::logged::LoggedRun;

/// In the order of [`event_tables`].
pub const EVENT_TABLES: [&str; 10] =
    ["messages", "operations", "facts", "faults", "syncs", "updates", "states", "nodes", "window", "run"];

/// Makes all tables. `with_fields` adds the contents of messages and facts.
///
/// # Errors
/// Fails if the tables would be incomplete.
pub fn event_tables(run: &LoggedRun<'_>, with_fields: bool) -> Result<[EventTable; 10], String> {
    let log = run.log().ok_or_else(|| format!("the traces of {} have no log of events", run.plan.protocol.name))?;
    Ok([
        messages::table(log, &run.outcome, with_fields)?,
        operations::table(log, run),
        replicas::facts(log, with_fields)?,
        faults::table(log),
        replicas::syncs(log),
        updates::table(log),
        replicas::states(log),
        setting::nodes(log, run.plan),
        setting::window(run),
        setting::run(log, run),
    ])
}
