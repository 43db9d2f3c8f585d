//! Majority-based consensus protocols. A decision is never undone, even if nodes crash or the network partitions.

pub(crate) mod liveness;
pub mod paxos;
pub mod raft;
mod reads;
