//! Failure detection, membership, discovery, distributed hash tables and aggregation.
//!
//! Phi accrual never estimates the mean gap between heartbeats below half an interval. Zave's corrections to Chord assume that a
//! timeout means a crash, so a partition could split the ring for good. That is why `chord` merges rings.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod aggregation;
mod call_log;
mod chord;
mod conditions;
mod config_sync;
mod detection;
mod dht;
mod discovery;
mod family;
mod heartbeat;
mod kademlia;
mod rpc;
mod swim;
mod timing;

pub use aggregation::AGGREGATION;
pub use chord::CHORD;
pub use config_sync::CONFIG_SYNC;
pub use discovery::SERVICE_DISCOVERY;
pub use family::FAMILY;
pub use heartbeat::HEARTBEAT_DETECTOR;
pub use kademlia::KADEMLIA;
pub use swim::{SWIM, SWIM_WAN};
