//! What the crates of quorate share. Nothing here is offered to other programs.

pub use crate::event_log::{
    Datum, EventLog, FactField, LazyDatum, LogEntry, MessageBody, ReadFactField, SentMessage, StatedFact, request_event_log,
};

/// `None` unless the traced run had [`request_event_log`].
pub fn event_log(trace: &crate::trace::Trace) -> Option<&EventLog> {
    trace.event_log()
}
