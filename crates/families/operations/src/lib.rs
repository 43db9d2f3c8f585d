//! Archives, rollouts and recovery.
//!
//! Once the reads of a key have switched to the archive, there is no rollback, and the replicas keep only a reference. A delete
//! creates a tombstone, which is archived in turn. The archive orders the copies of a key by version number, not by timestamp. A
//! new version replaces the old one before any backup has it. If copies can rot, the primary therefore stores it twice, and
//! drops the spare with one more forced write when all backups have confirmed.
//!
//! This crate is a part of quorate, and promises nothing: any name may change. `quorate-test` lists the interface for users.

// The derive macros generate paths that start with `quorate::`.
extern crate quorate_harness as quorate;

mod archive;
mod family;
mod group_size;
mod policy;
mod recovery;
mod verdicts;

pub use archive::ARCHIVE;
pub use family::FAMILY;
pub use policy::POLICY_ROLLOUT;
pub use recovery::RECOVERY;
