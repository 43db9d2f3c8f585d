//! What the crates of quorate share. Nothing here is offered to other programs.

pub use crate::events::{
    EventQueries, EventSource, EventStatus, EventValues, NETWORK_FAULT_KINDS, NODE_FAULT_KINDS, NodeFilter, Query, Selection,
    event_answers, event_queries, set_event_queries,
};
