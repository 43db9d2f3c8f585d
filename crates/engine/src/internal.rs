//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::additions::{FindingAdditions, HasAdditions, OutcomeAdditions};
pub use crate::disk::reclaim::RECLAIM_SPACE_OPTION;
pub use crate::event_log::{
    Datum, EventLog, FactField, LazyDatum, LogEntry, MessageBody, ReadFactField, SentMessage, StatedFact, request_event_log,
};
pub use crate::events::{
    EventQueries, EventSource, EventStatus, EventValues, NETWORK_FAULT_KINDS, NODE_FAULT_KINDS, NodeFilter, Query, Selection,
    event_queries, set_event_queries,
};
pub use crate::trace::programs::{ProgramDetails, sent_message, stated_fact};

/// `None` unless the traced run had [`request_event_log`].
pub fn event_log(trace: &crate::trace::Trace) -> Option<&EventLog> {
    trace.event_log()
}
