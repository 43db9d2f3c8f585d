//! The plain data of a run: a protocol's options, the job, and the report.

pub mod check_info;
pub mod delivery_order;
pub(crate) mod findings;
pub mod hosted;
pub mod job;
pub mod laws;
pub mod metric_info;
pub mod mistakes;
pub mod options;
pub(crate) mod paused;
