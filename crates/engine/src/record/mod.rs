//! What a traced run records.

pub mod event_log;
pub mod trace;
pub mod waits;
