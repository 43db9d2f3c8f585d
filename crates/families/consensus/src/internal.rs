//! What quorate's own crates share. It is not offered, and may change in any release.

pub use crate::raft::host_options::LogOptions;
pub use crate::raft::snapshots::retention as raft_retention;
