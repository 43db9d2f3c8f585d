//! Quorum stores, shards, caches and stores across regions.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod adaptive;
mod cache;
mod caching;
mod client_calls;
mod conditions;
mod family;
mod log_claims;
mod multi_region;
pub mod quorum_store;
mod regions;
mod resending;
mod sharded;
mod staleness;
mod steps;
mod sums;
mod tao;
mod update_log;

pub use adaptive::PROTOCOL as ADAPTIVE_STORE;
pub use cache::PROTOCOL as CACHE;
pub use family::FAMILY;
pub use multi_region::PROTOCOL as MULTI_REGION;
pub use sharded::PROTOCOL as SHARDED_STORE;
pub use tao::PROTOCOL as TAO;
